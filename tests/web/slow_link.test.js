// The browser client on a link with a round trip of one second, which is sometimes cut.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { PASSWORD, composer, logIn, look, message, messages, openConversation, program, startBrowser, startCluster, temporaryDirectory } from "./harness.js";
import { account, enter } from "./support/sign_in.js";
import { button, choose, chooseInMenu, confirm, openTab } from "./support/tour.js";

const ROUND_TRIP_MS = 1000;

/**
 * Bob has written "hello" to Ann. She logs in over the slow `link`, and opens that conversation in `page`. Bob is scripted,
 * and reaches the node directly.
 */
async function startScene(t) {
  const cluster = await startCluster(t);
  await cluster.user("ann");
  const bob = await cluster.user("bob");
  await bob.send("ann", "hello");

  const browser = await startBrowser(t, { proxy: true });
  const link = browser.proxy;
  link.setDelay(ROUND_TRIP_MS / 2);
  const page = await browser.open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "bob");
  return { cluster, bob, browser, link, page };
}

/** Types a text into whatever has the focus, and presses Enter. It waits for nothing. */
async function say(page, text) {
  await page.keyboard.type(text);
  await page.keyboard.press("Enter");
}

/** Locator of Ann's message with this text, once the node has confirmed it. */
const confirmed = (page, text) => message(page, text).filter({ has: page.getByText("sent", { exact: true }) });

/** Sends a text, and checks that its confirmation takes a round trip. It would not if the client had left the proxy. */
async function sayAndAssertSlow(page, text) {
  await page.keyboard.type(text);
  const started = performance.now();
  await page.keyboard.press("Enter");
  await confirmed(page, text).waitFor();
  const elapsedMs = performance.now() - started;
  assert.ok(elapsedMs >= ROUND_TRIP_MS, `"${text}" was confirmed after ${elapsedMs} ms`);
}

test("messages arrive once and in order over a slow link that is cut", async (t) => {
  const { bob, link, page } = await startScene(t);

  await composer(page).focus();
  await say(page, "one");
  await say(page, "two");
  await confirmed(page, "two").waitFor();
  await bob.send("ann", "three");
  await message(page, "three").waitFor();
  await sayAndAssertSlow(page, "before the cut");

  link.cut();
  await say(page, "during the cut");
  await message(page, "during the cut").filter({ hasText: "queued" }).waitFor();
  // A client that knew a way around the proxy would use it in this time.
  await sleep(2 * ROUND_TRIP_MS);
  assert.deepEqual(await bob.texts("ann"), ["hello", "one", "two", "three", "before the cut"]);

  link.restore();
  await confirmed(page, "during the cut").waitFor();
  await sayAndAssertSlow(page, "after the cut");

  const expected = ["hello", "one", "two", "three", "before the cut", "during the cut", "after the cut"];
  assert.deepEqual(await bob.texts("ann"), expected);
  const shown = await messages(page).allTextContents();
  assert.deepEqual(shown.map((row) => expected.find((text) => row.includes(text))), expected);
});

test("every key of a fast typist goes where it was aimed", async (t) => {
  const { cluster, bob, page } = await startScene(t);

  for (const [name, width] of [["cyd", 1280], ["dan", 390]]) {
    await t.test(`a first message is complete, in a window of ${width} px`, async () => {
      const other = await cluster.user(name);
      await page.setViewportSize({ width, height: 800 });
      await page.keyboard.press("Control+k");
      await say(page, name);
      await say(page, "do not open the valve");
      await page.keyboard.type("until noon");
      await page.keyboard.press("Home");
      // The conversation has its real id by then, and the field must have kept its text, its caret and focus.
      await confirmed(page, "do not open the valve").waitFor();
      await say(page, "not ");
      assert.deepEqual(await other.waitForText("ann", "not until noon"), ["do not open the valve", "not until noon"]);
    });
  }

  await t.test("a forward reaches only the person who was named", async () => {
    const zoe = await cluster.user("zoe");
    await page.setViewportSize({ width: 1280, height: 800 });
    await openConversation(page, "bob");
    await chooseInMenu(page, message(page, "hello"), "Forward…");
    await say(page, "zoe");
    await page.keyboard.press("Enter");
    await button(page, "Done").click();
    assert.deepEqual(await zoe.waitForText("ann", "hello"), ["hello"]);
    assert.deepEqual(await bob.texts("ann"), ["hello"]);
  });
});

test("an administrator's password releases her own change, and none that a pupil has left behind", async (t) => {
  const clock = join(await temporaryDirectory(t), "clock");
  await writeFile(clock, new BigInt64Array(1));
  const cluster = await startCluster(t, { env: { LD_PRELOAD: program("libclockfaults.so"), CLOCKFAULTS_FILE: clock } });
  const [node] = cluster.nodes;
  for (const name of ["ann", "eve"]) await cluster.user(name);
  await node.command("account", "promote", "ann");
  const browser = await startBrowser(t, { proxy: true });
  const page = await browser.open(cluster.url);
  const main = page.getByRole("main");
  await logIn(page, "ann");
  await openTab(page, "Admin");
  await choose(page, "People");
  await main.getByRole("button", { name: "eve @eve" }).click();

  // Eleven minutes pass on the server.
  await writeFile(clock, BigInt64Array.of(660n * 10n ** 9n), { flag: "r+" });
  browser.proxy.setDelay(ROUND_TRIP_MS);
  await choose(page, "Make administrator…");
  await confirm(main, "Make administrator");
  await openTab(page, "Chats");
  await page.getByText("Not saved: Make @eve an administrator").waitFor();

  browser.proxy.setDelay(ROUND_TRIP_MS / 2);
  await openTab(page, "Admin");
  await choose(page, "Invite people");
  await button(page, "Create link").click();
  await enter(page, "Your password", "wrong");
  await page.getByText("Incorrect password.").waitFor();
  await look(page, "confirm-password");
  await enter(page, "Your password", PASSWORD);
  await page.getByRole("region", { name: "Invitation link" }).waitFor();
  assert.equal((await account(node, "eve")).admin, false);
});
