// What the tests of directories, providers and second factors share.

import { program, run } from "./process.js";
import { Client } from "./client.js";
import { temporaryDirectory } from "./scope.js";
import { SECRET } from "./sources.js";

export const WRONG = { code: 101 };
export const NOT_CHECKED = { code: 228 };
export const PASSWORD_NEEDED = { code: 232 };
export const OTP_NEEDED = { code: 236 };
export const ENROLMENT_NEEDED = { code: 237 };

export const button = (page, name) => page.getByRole("button", { name, exact: true });

/** The one-time code for a base32 `secret`, now or some `steps` of 30 seconds later. */
export const otp = async (secret, steps = 0) => (await run("oathtool", ["--totp", "--base32", `--now=${steps * 30} seconds`, secret])).trim();

/** An account as `node account list` shows it. */
export const account = async (node, name) => (await node.command("account", "list")).accounts.find(({ username }) => username === name);

/** Logs in on a new connection, from the loopback address `from`. Returns the client, with the keys of its session. */
export async function signIn(t, node, { from, ...content }, how = "sign_in") {
  const client = await Client.connect(t, node, from);
  return Object.assign(client, await client.ask(how, content));
}

/** Logs in with a directory password, by default the right one. */
export const bind = (t, node, username, more) => signIn(t, node, { method: 1, username, password: SECRET, ...more });

/** Logs in at the provider of `startProvider`, from the login page. `meanwhile` runs while its form is open. */
export async function authorize(page, name, meanwhile) {
  await button(page, "Log in").click();
  await page.locator("[name=login]").fill(name);
  await meanwhile?.();
  await page.locator("[name=password]").fill("x");
  await button(page, "Sign-in").click();
  await button(page, "Continue").click();
}

/** Returns a function that runs `chat` with a new profile. */
export async function newChat(t, link) {
  const profile = await temporaryDirectory(t);
  return async (words, input) => JSON.parse(await run(program("chat"), ["--data-dir", profile, "--connect", link, "--json", "--password-stdin", ...words], { input }));
}

/** Types into the field with this label, and presses Enter. */
export async function enter(page, label, text) {
  await page.getByLabel(label, { exact: true }).and(page.locator("input")).fill(text);
  await page.keyboard.press("Enter");
}
