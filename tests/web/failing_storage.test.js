// No failure of IndexedDB hides an alarm, or harms the profile.

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  composer,
  look,
  message,
  openConversation,
  PHONE,
  send,
  signUp,
  startBrowser,
  startCluster,
  waitFor,
} from "./harness.js";
import { createAlarmRoom, NEEDS_HELP } from "./support/alarms.js";
import { inWorker, startDevice, type, withStatus } from "./support/device.js";
import { breakStorage, fillStorage, loseNextCommit, trackConnections } from "./support/indexed_db.js";
import { button, chooseFiles } from "./support/tour.js";
import { withWorkerScripts } from "./support/worker_scripts.js";

const SMALL_PHONE = { ...PHONE, viewport: { width: 320, height: 568 } };

/** More than the number of a token's unused successors that stay valid (docs/wire.md, section 17). */
const RECONNECTS = 6;

const alarmBanner = (page) => page.locator(".alarm").filter({ hasText: "Fire" });
const storageBanner = (page) => page.locator(".banner").filter({ hasText: "storage is full" });
const askForHelp = (page) => button(page, "I need help").and(page.locator("[aria-disabled=false]")).click();

/** Starts a cluster in which ann has an engine that the test can reach, and is in an alarm room of bob. */
async function startSchool(t, options) {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const { browser, page } = await startDevice(t, cluster, "ann", bob, { dedicated: true, ...options });
  const room = await createAlarmRoom(cluster, bob, "School", [await cluster.device("ann")]);
  await send(page, "ready");
  await withStatus(page, "sent").waitFor();
  const raise = () => bob.write("alarm", { conversation: room, text: "Fire" });
  const waitForHelp = () =>
    waitFor("the call for help", async () => {
      const { people } = await bob.ask("roll_call", { conversation: room });
      return people.some(({ answer }) => answer === NEEDS_HELP);
    });
  return { cluster, bob, browser, page, raise, waitForHelp };
}

test("closed connections are opened again", async (t) => {
  const { bob, page, raise } = await startSchool(t);
  const { conversation } = await bob.ask("open", { username: "ann" });
  async function sendFile(name) {
    await chooseFiles(page, "Attach files", { [name]: Buffer.from(name) });
    await page.locator(".staged-file").getByText(name).waitFor();
    await button(page, "Send").click();
    await waitFor(name, async () => {
      const [newest] = (await bob.ask("history", { conversation, limit: 1 })).messages;
      return newest.files?.[0].name === name;
    });
  }
  await page.evaluate(trackConnections);
  await inWorker(page, trackConnections);
  await sendFile("before.txt");
  assert.equal(await page.evaluate(() => closeConnections()), 1);
  assert.equal(await inWorker(page, () => closeConnections()), 2);

  await raise();
  await alarmBanner(page).waitFor();
  await sendFile("after.txt");
  await inWorker(page, loseNextCommit);
  await type(page, ["once", "last"]);
  assert.deepEqual((await bob.waitForText("ann", "last")).slice(-3), ["[file: after.txt, 9 B]", "once", "last"]);
  assert.equal(await storageBanner(page).count(), 0);
});

for (const [what, fault] of Object.entries({ full: fillStorage, unreadable: breakStorage })) {
  test(`an alarm is shown and answered while the storage is ${what}, and the login survives that`, async (t) => {
    const { bob, browser, page, raise, waitForHelp } = await startSchool(t, { ...SMALL_PHONE, proxy: true });
    const reconnect = async () => {
      browser.proxy.restore();
      await page.evaluate(() => dispatchEvent(new Event("online")));
    };
    browser.proxy.cut();
    await send(page, "queued");
    await page.getByText("No connection since").waitFor();
    await inWorker(page, fault);
    await type(page, ["refused"]);
    await waitFor("the text to return", async () => (await composer(page).inputValue()).includes("refused"));
    await reconnect();
    await raise();
    await alarmBanner(page).waitFor();
    await storageBanner(page).waitFor();
    await look(page, `storage-${what}`);
    await askForHelp(page);
    await waitForHelp();

    for (let round = 0; round < RECONNECTS; round++) {
      browser.proxy.cut();
      await bob.send("ann", `round ${round}`);
      await reconnect();
      await message(page, `round ${round}`).waitFor();
    }

    // This starts a new worker, which does not have the fault.
    await button(storageBanner(page), "Try again").click();
    await bob.waitForText("ann", "queued");
    assert.match(await composer(page).inputValue(), /refused/);
    await send(page, "last");
    const texts = (await bob.waitForText("ann", "last")).filter((text) => !text.startsWith("round"));
    assert.deepEqual(texts, ["hello", "ready", "queued", "last"]);
  });
}

test("a call for help is sent although its own commit fails", async (t) => {
  const { page, raise, waitForHelp } = await startSchool(t);
  await raise();
  await alarmBanner(page).waitFor();
  await inWorker(page, () => {
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function (value, key) {
      if (key.startsWith("data/outbox/")) this.transaction.commit = this.transaction.abort;
      return put.call(this, value, key);
    };
  });
  await askForHelp(page);
  await waitForHelp();
  await storageBanner(page).waitFor();
});

/** Runs in the engine's worker. A broadcast says whether the storage is full. */
function fillOnRequest() {
  let isFull = false;
  const { commit, abort } = IDBTransaction.prototype;
  IDBTransaction.prototype.commit = function () {
    return isFull ? abort.call(this) : commit.call(this);
  };
  globalThis.faults = new BroadcastChannel("faults");
  faults.onmessage = ({ data }) => {
    isFull = data.isFull;
    faults.postMessage("done");
  };
}

test("tabs that share a worker see an alarm when one of them opens a full storage, and recover together", async (t) => {
  const cluster = await startCluster(t, { webFiles: await withWorkerScripts(t, [fillOnRequest]) });
  const bob = await cluster.user("bob");
  const browser = await startBrowser(t);
  const first = await browser.open(cluster.url);
  await signUp(first, "ann");
  const room = await createAlarmRoom(cluster, bob, "School", [await cluster.device("ann")]);
  await openConversation(first, "School");
  const setFull = (isFull) =>
    first.evaluate(async (isFull) => {
      const faults = new BroadcastChannel("faults");
      faults.postMessage({ isFull });
      await new Promise((resolve) => faults.addEventListener("message", resolve));
      faults.close();
    }, isFull);

  await setFull(true);
  await bob.write("alarm", { conversation: room, text: "Fire" });
  await storageBanner(first).waitFor();
  const second = await browser.open(cluster.url);
  for (const tab of [second, first]) {
    await alarmBanner(tab).waitFor();
    await storageBanner(tab).waitFor();
  }

  await setFull(false);
  await button(storageBanner(second), "Try again").click();
  await storageBanner(first).waitFor({ state: "detached" });
  await send(first, "recovered");
  await bob.waitForText(room, "recovered");
});
