// Harness for the browser tests: real nodes, real browsers, and the actions that most tests begin with.
//
//     test("a message arrives", async (t) => {
//       const cluster = await startCluster(t);
//       const bob = await cluster.user("bob");
//       const page = await (await startBrowser(t)).open(cluster.url);
//       await signUp(page, "ann");
//       await bob.send("ann", "hello");
//       await openConversation(page, "bob");
//       await message(page, "hello").waitFor();
//     });
//
// Whatever is started with `t` ends with that test. CONTRIBUTING.md explains how to run a single file.

import assert from "node:assert/strict";
import { createRequire } from "node:module";

import { PASSWORD } from "./support/client.js";
import { named } from "./support/language.js";

export { PHONE, startBrowser, startFirefox } from "./support/browser.js";
export { Client, PASSWORD, passwordHash } from "./support/client.js";
export { startCluster } from "./support/cluster.js";
export { WEB_FILES } from "./support/files.js";
export { program, run, start } from "./support/process.js";
export { defer, scoped, temporaryDirectory, waitFor } from "./support/scope.js";

/** Creates an account on the first page of the client, and waits for the list of conversations. */
export const signUp = (page, name) => enter(page, "Sign up", name);

/** Logs in on the first page of the client, and waits for the list of conversations. */
export const logIn = (page, name, password) => enter(page, "Log in", name, password);

async function enter(page, action, name, password = PASSWORD) {
  // This button either submits the form, or switches to the one that it submits.
  const button = page.getByRole("button", { name: named(page, action), exact: true });
  if (await button.evaluate(({ form }) => !form)) await button.click();
  await page.locator("form").filter({ has: button }).waitFor();
  await page.getByLabel(named(page, "Username"), { exact: true }).fill(name);
  await page.getByLabel(named(page, "Password"), { exact: true }).fill(password);
  await button.click();
  await conversations(page).or(composer(page)).first().waitFor();
}

/** Locator of the list of conversations. */
export const conversations = (page) => page.getByRole("navigation", { name: named(page, "Conversations") });

/** Locator of the field in which messages are typed. */
export const composer = (page) => page.getByRole("textbox", { name: named(page, "Message"), exact: true });

/** Locator of all messages that the open conversation has in the DOM. */
export const messages = (page) => page.getByRole("log").getByRole("article");

/** Locator of the messages that contain an element with exactly this text. */
export const message = (page, text) => messages(page).filter({ has: page.getByText(text, { exact: true }) });

/** Opens a conversation that is in the list, or soon will be. */
export async function openConversation(page, name) {
  await conversations(page).getByText(name, { exact: true }).first().click();
  await composer(page).waitFor();
}

/** Sends a text in the open conversation. It returns when the page shows the message, which may still be queued. */
export async function send(page, text) {
  await composer(page).fill(text);
  await page.getByRole("button", { name: named(page, "Send"), exact: true }).click();
  await message(page, text).last().waitFor();
}

/** The serious and critical findings of axe-core on the page as it is now, one line for each element. */
export async function accessibilityViolations(page) {
  // Unlike a script element, `evaluate` is exempt from the page's CSP.
  await page.evaluate(createRequire(import.meta.url)("axe-core").source);
  // By default axe-core also preloads imported style sheets as inline styles, which the CSP forbids. Only an experimental rule reads them.
  const options = { resultTypes: ["violations"], preload: { assets: ["media"] } };
  const { violations } = await page.evaluate((options) => globalThis.axe.run(options), options);
  return violations
    .filter(({ impact }) => impact === "serious" || impact === "critical")
    .flatMap(({ id, nodes }) => nodes.map(({ target, failureSummary }) => `${id} at ${target}: ${failureSummary}`));
}

/** Checks the accessibility of a page, and saves a picture of it if SAMIRA_TEST_SCREENSHOTS names a directory. */
export async function look(page, name) {
  assert.deepEqual(await accessibilityViolations(page), []);
  const directory = process.env.SAMIRA_TEST_SCREENSHOTS;
  if (directory) await page.screenshot({ path: `${directory}/${name}.png` });
}
