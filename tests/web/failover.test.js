// The browser client keeps the product's guarantees when nodes, engines and tabs fail.

import assert from "node:assert/strict";
import { test } from "node:test";

import { composer, logIn, message, messages, openConversation, signUp, startBrowser, startCluster, waitFor } from "./harness.js";
import { inWorker, installed, numbered, openTab, startDevice, type, withStatus } from "./support/device.js";

test("150 messages are stored once and in order through node kills and a browser restart", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const [, second, third] = cluster.nodes;
  let bob = await cluster.user("bob");
  let { browser, page } = await startDevice(t, cluster, "ann", bob);
  await installed(page);
  const texts = numbered("m", 150);
  const isStoredUpTo = async (count) => {
    assert.deepEqual(await bob.waitForText("ann", texts[count - 1]), ["hello", ...texts.slice(0, count)]);
  };

  await t.test("the page's own node is killed during 40 sends, and a reload works without it", async () => {
    const killed = bob.waitForText("ann", "m5").then(() => cluster.nodes[0].kill());
    await Promise.all([killed, type(page, texts.slice(0, 40))]);
    await isStoredUpTo(40);
    await page.reload();
    await openConversation(page, "bob");
    await message(page, "m40").waitFor();
  });

  await t.test("two tabs alternate", async () => {
    const tabs = [page, await openTab(browser, cluster.url)];
    for (let at = 40; at < 140; at += 5) {
      const tab = tabs[at % 2];
      await type(tab, texts.slice(at, at + 5));
      await tab.getByRole("log").getByText(texts[at + 4], { exact: true }).waitFor();
    }
    await isStoredUpTo(140);
    for (const tab of tabs) await message(tab, "m140").waitFor();
  });

  await t.test("with every node down, the browser starts again with its history and its outbox", async () => {
    await Promise.all([second.kill(), third.kill()]);
    await type(page, texts.slice(140));
    await withStatus(page, "queued").filter({ hasText: "m150" }).waitFor();
    await browser.restart();
    page = await openTab(browser, cluster.url);
    await message(page, "m140").waitFor();
    await waitFor("10 queued messages", async () => (await withStatus(page, "queued").count()) === 10);
  });

  await t.test("two nodes return", async () => {
    await Promise.all([second.start(), third.start()]);
    await withStatus(page, "queued").first().waitFor({ state: "detached" });
    bob = await cluster.device("bob");
    await isStoredUpTo(150);
  });
});

test("the client leaves a node that is alive but useless", { concurrency: true }, async (t) => {
  const check = (what, fail) =>
    t.test(what, async (t) => {
      const cluster = await startCluster(t, { nodes: 3, partitionable: true });
      const bob = await cluster.user("bob");
      const { page } = await startDevice(t, cluster, "ann", bob);
      await installed(page);
      fail(cluster.nodes[0]);
      await type(page, ["a1", "a2"]);
      // Bob's node may have to elect a leader before it can read.
      await withStatus(page, "sent").filter({ hasText: "a2" }).waitFor();
      assert.deepEqual(await bob.waitForText("ann", "a2"), ["hello", "a1", "a2"]);
      await bob.send("ann", "still here");
      await message(page, "still here").waitFor();
    });
  await Promise.all([check("frozen", (node) => node.freeze()), check("partitioned", (node) => node.partition())]);
});

test("a sign-up on a shared computer works after the page's node has died", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const page = await (await startBrowser(t)).open((await cluster.nodes[0].command("invite", "create")).link);
  await page.getByText("You are invited").waitFor();
  await installed(page);
  await cluster.nodes[0].kill();
  await page.getByLabel("This is a shared computer").check();
  await signUp(page, "ann");
});

test("engines that die or meet", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");

  /** Queues five messages, and kills the engine at the moment in which it has sent them. Returns what is stored. */
  async function dieAfterSend(t, name, { losesCommit }) {
    const { page } = await startDevice(t, cluster, name, bob, { dedicated: true });
    await inWorker(page, disconnect);
    await type(page, numbered("fatal", 5));
    await withStatus(page, "queued").filter({ hasText: "fatal5" }).waitFor();
    await inWorker(page, reconnectAndDie, losesCommit);
    await bob.waitForText(name, "fatal5");
    await page.reload();
    await openConversation(page, "bob");
    await type(page, ["last"]);
    return (await bob.waitForText(name, "last")).slice(1, -1);
  }

  await t.test("an engine that dies right after a send stores each message once", async (t) => {
    assert.deepEqual(await dieAfterSend(t, "ann", { losesCommit: false }), numbered("fatal", 5));
  });

  await t.test("control: if it had sent before the commit, each would be stored twice", async (t) => {
    const twice = [...numbered("fatal", 5), ...numbered("fatal", 5)];
    assert.deepEqual(await dieAfterSend(t, "cat", { losesCommit: true }), twice);
  });

  await t.test("of two engines on one profile the older stops, keeps the user's text, and can take over", async (t) => {
    const { browser, page: older } = await startDevice(t, cluster, "dan", bob, { dedicated: true });
    // It would otherwise notice at its next ping.
    await inWorker(older, disconnect);
    const newer = await openTab(browser, cluster.url);
    await type(older, ["too late"]);
    await older.getByText("open in another tab").first().waitFor();
    await type(newer, numbered("new", 4));
    assert.deepEqual(await bob.waitForText("dan", "new4"), ["hello", ...numbered("new", 4)]);

    await older.getByRole("button", { name: "Use here" }).click();
    await message(older, "new4").waitFor();
    assert.equal(await composer(older).inputValue(), "too late\n");
    // This one only sends, and stores nothing.
    await newer.getByRole("button", { name: "Use here" }).waitFor();
  });

  await t.test("control: without fencing, the two engines lose messages", async (t) => {
    const { browser, page: older } = await startDevice(t, cluster, "eve", bob, { dedicated: true });
    await inWorker(older, ignoreEpoch);
    const newer = await openTab(browser, cluster.url);
    await type(newer, ["first"]);
    await bob.waitForText("eve", "first");
    for (const text of numbered("m", 4)) await Promise.all([type(older, [`old ${text}`]), type(newer, [`new ${text}`])]);
    const isHarmed = async (page) => (await page.getByText(/not sent|log in again/i).count()) > 0;
    await waitFor("a refused message or a logout", async () => (await isHarmed(older)) || isHarmed(newer));
    assert.equal(await older.getByRole("button", { name: "Use here" }).count(), 0);
  });

  await t.test("a worker that has died is replaced without a reload", async (t) => {
    const { page } = await startDevice(t, cluster, "fay", bob, { dedicated: true });
    await inWorker(page, () => void setTimeout(() => close()));
    await bob.send("fay", "anybody there?");
    await message(page, "anybody there?").waitFor();
  });
});

test("a frozen tab catches up, and keeps its draft", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const bob = await cluster.user("bob");
  const { browser, page } = await startDevice(t, cluster, "ann", bob, { proxy: true });
  const conversation = await bob.createRoom("Lab", [await cluster.device("ann")]);
  const { number } = await bob.send(conversation, "regretted");
  await openConversation(page, "Lab");
  await message(page, "regretted").waitFor();
  await composer(page).fill("half a thought");

  browser.proxy.drop();
  browser.freeze();
  await bob.sendAll(conversation, numbered("m", 300));
  await bob.write("delete", { conversation, numbers: [number] });
  await cluster.nodes[0].kill();
  browser.proxy.restore();
  browser.thaw();

  const thawed = performance.now();
  await page.getByRole("navigation").getByText("m300").waitFor();
  await message(page, "regretted").waitFor({ state: "detached" });
  const seconds = (performance.now() - thawed) / 1000;
  t.diagnostic(`caught up after ${seconds.toFixed(1)} s`);
  assert.equal(await composer(page).inputValue(), "half a thought");

  const fresh = await (await startBrowser(t)).open(cluster.nodes[1].url);
  await logIn(fresh, "ann");
  await openConversation(fresh, "Lab");
  for (const tab of [page, fresh]) assert.deepEqual(await readAll(tab), numbered("m", 300));
});

/** Scrolls through the open conversation, and returns the numbered texts and any "regretted" that it has shown. */
async function readAll(page) {
  const seen = new Set();
  await waitFor("the whole conversation", async () => {
    const shown = await messages(page).locator(".text").allTextContents();
    shown.forEach((text) => seen.add(text));
    const edge = seen.has("m300") ? messages(page).first() : messages(page).last();
    await edge.evaluate((row) => row.scrollIntoView());
    return seen.has("m1") && seen.size >= 300;
  });
  return [...seen].sort((a, b) => a.slice(1) - b.slice(1));
}

// ---- faults, which run in a worker ---------------------------------------------------------------------------

/** Closes the engine's socket at its next ping or send, and fails all probes, until `reconnectAndDie`. */
async function disconnect() {
  const { send } = WebSocket.prototype;
  globalThis.original = { fetch, send };
  globalThis.fetch = () => Promise.reject(new TypeError("injected"));
  await new Promise((resolve) => {
    WebSocket.prototype.send = function () {
      this.addEventListener("close", resolve);
      this.close();
    };
  });
}

/**
 * Lets the engine connect, and do nothing more once it has sent a "fatal" message. With `losesCommit`, the sequence
 * numbers of those messages are not stored, which is the state that an engine leaves if it sends before it commits.
 */
function reconnectAndDie(losesCommit) {
  const { fetch, send } = globalThis.original;
  const { put } = IDBObjectStore.prototype;
  IDBObjectStore.prototype.put = function (value, key) {
    return losesCommit && key.startsWith("data/outbox/") ? this.get(key) : put.call(this, value, key);
  };
  WebSocket.prototype.send = function (bytes) {
    send.call(this, bytes);
    if (!new TextDecoder().decode(bytes).includes("fatal")) return;
    IDBDatabase.prototype.transaction = () => {
      throw new DOMException("injected", "InvalidStateError");
    };
    // The engine must not close the socket before the node has read it.
    this.close = () => {};
  };
  globalThis.fetch = fetch;
}

/** Makes the engine always read its own epoch, which is the first. */
function ignoreEpoch() {
  const { get } = IDBObjectStore.prototype;
  IDBObjectStore.prototype.get = function (key) {
    const request = get.call(this, key);
    return key === "epoch" ? Object.defineProperty(request, "result", { value: 1 }) : request;
  };
}

test("an administrator sees a banner for a dead server", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const { page } = await startDevice(t, cluster, "ann", await cluster.user("bob"));
  await cluster.nodes[2].kill();
  await waitFor("the loss to be noticed", async () => (await cluster.nodes[0].command("status")).reached === 2);
  await cluster.nodes[0].command("account", "promote", "ann");
  await page.getByText(/^Server \S+ is down\.$/).waitFor();
  await page.getByRole("button", { name: "Details", exact: true }).click();
  await page.getByText("If another server fails, nobody can send").waitFor();
});

test("the peer stays online during a failover", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const bob = await cluster.user("bob");
  const { page } = await startDevice(t, cluster, "ann", bob);
  await installed(page);
  const header = page.locator(".conversation .identity");
  await header.getByText("online").waitFor();
  const shown = await header.evaluateHandle((header) => {
    const texts = new Set([header.textContent]);
    new MutationObserver(() => texts.add(header.textContent)).observe(header, { subtree: true, childList: true, characterData: true });
    return texts;
  });
  await cluster.nodes[0].kill();
  await bob.send("ann", "still here");
  await message(page, "still here").waitFor();
  await header.getByText("online").waitFor();
  assert.deepEqual(await shown.evaluate((texts) => [...texts]), [await header.textContent()]);
});
