// What the browser client stores, and what it does when it cannot.

import assert from "node:assert/strict";
import { test } from "node:test";

import { composer, conversations, logIn, message, openConversation, send, signUp, startBrowser, startCluster, waitFor } from "./harness.js";
import { startUpgradable } from "./support/builds.js";
import { inWorker, installed, startDevice, type } from "./support/device.js";

/** Random sequences of the store suite. Each takes about 30 fsyncs. */
const SEEDS = 12;

test("storage", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");

  await t.test("IndexedDB passes the suite that SQLite passes", async (t) => {
    const page = await (await startBrowser(t)).open(cluster.url);
    await page.evaluate(async (seeds) => {
      const web = await import(document.querySelector("script[src$='main.js']").src.replace("main.js", "web.js?suite"));
      await web.default();
      await new Promise((resolve, reject) => {
        addEventListener("error", ({ error }) => reject(error));
        addEventListener("unhandledrejection", ({ reason }) => reject(reason));
        web.run_store_suite(seeds).then(resolve);
      });
    }, SEEDS);
  });

  await t.test("a message that does not fit is neither shown as queued nor sent, and its text is kept", async (t) => {
    const { page } = await startDevice(t, cluster, "ann", bob, { dedicated: true });
    // Browsers abort a transaction that exceeds the quota when it commits.
    await inWorker(page, () => {
      const { put } = IDBObjectStore.prototype;
      IDBObjectStore.prototype.put = function (value, key) {
        const needsFsync = key !== "epoch" && key !== "format";
        if (needsFsync && this.transaction.durability !== "strict") throw new Error("the transaction would not be fsynced");
        if (key.startsWith("data/outbox/")) this.transaction.commit = this.transaction.abort;
        return put.call(this, value, key);
      };
    });
    await type(page, ["too much"]);
    await page.locator(".banner").getByText("storage is full").waitFor();
    assert.equal(await page.locator("article", { hasText: "too much" }).count(), 0);

    await page.locator(".banner").getByRole("button", { name: "Try again" }).click();
    assert.equal(await composer(page).inputValue(), "too much\n");
    await send(page, "less");
    assert.deepEqual(await bob.waitForText("ann", "less"), ["hello", "less"]);
  });

  await t.test("a browser that denies storage says so, and can go on without it", async (t) => {
    const blocksSiteData = { profile: { default_content_setting_values: { cookies: 2 } } };
    const browser = await startBrowser(t, { preferences: blocksSiteData });
    const page = await browser.open(cluster.url);
    await page.getByRole("alert").getByText("does not let Samira store data").waitFor();
    await page.getByRole("button", { name: "Continue without saving" }).click();
    await signUp(page, "cat");
    await bob.send("cat", "hello");
    await openConversation(page, "bob");
    await message(page, "hello").waitFor();
  });

  await t.test("a login on a shared computer stores nothing, and ends with its tab", async (t) => {
    const page = await (await startBrowser(t)).open(cluster.url);
    await page.getByLabel("This is a shared computer").check();
    // The first page has stored which cluster this is.
    const stored = async () => (await withRows(page, (rows) => rows.getAll())).map((row) => (typeof row === "number" ? "a counter" : row));
    const before = await stored();
    await signUp(page, "dan");
    await bob.send("dan", "private");
    await openConversation(page, "bob");
    await send(page, "reply");
    await bob.waitForText("dan", "reply");
    const other = await cluster.device("dan");
    const countDevices = async () => (await other.ask("devices")).devices.length;
    assert.equal(await countDevices(), 2);
    assert.deepEqual(await stored(), before);

    await page.reload();
    await page.getByLabel("Username", { exact: true }).waitFor();
    await waitFor("the logout", async () => (await countDevices()) === 1);
    assert.ok(await page.getByLabel("This is a shared computer").isChecked());
    await logIn(page, "dan");
    assert.deepEqual(await stored(), before);
  });

  await t.test("a revoked browser erases its history, and sends only what its owner confirms", async (t) => {
    const { browser, page } = await startDevice(t, cluster, "rita", bob, { proxy: true });
    browser.proxy.drop();
    const other = await cluster.device("rita");
    await other.ask("revoke", { device: (await other.ask("devices")).devices.find(({ own }) => !own).device });
    await page.getByText("No connection since").waitFor();
    await send(page, "by somebody else");
    await send(page, "by the owner");
    browser.proxy.restore();
    for (const isReloaded of [false, true]) {
      if (isReloaded) await page.reload();
      await page.getByLabel("Password", { exact: true }).waitFor();
      assert.doesNotMatch(await page.content(), /hello|by the owner|Read offline/);
      assert.doesNotMatch(String(await withRows(page, (rows) => rows.getAll())), /hello/);
    }

    await logIn(page, "rita");
    await page.getByText("2 messages could not be sent").waitFor();
    await page.getByRole("button", { name: "Review" }).click();
    await message(page, "by the owner").click({ button: "right" });
    await page.getByRole("menuitem", { name: "Try again" }).click();
    assert.deepEqual(await bob.waitForText("rita", "by the owner"), ["hello", "by the owner"]);
  });

  await t.test("a build leaves the rows of a newer or a pre-release one alone", async (t) => {
    const { page } = await startDevice(t, cluster, "eve", bob, { dedicated: true });
    await withRows(page, (rows) => rows.put(2, "format"));
    await page.reload();
    await page.getByRole("alert").getByText("Clear the site data").waitFor();
    await withRows(page, (rows) => rows.put(1000, "format"));
    await page.reload();
    await page.getByRole("alert").getByText("newer version").waitFor();
    assert.equal(await withRows(page, (rows) => rows.get("epoch")), 1);
  });
});

test("the service worker serves nothing that a script has planted in its cache", async (t) => {
  const cluster = await startCluster(t);
  const { page } = await startDevice(t, cluster, "ann", await cluster.user("bob"));
  await installed(page);
  await page.evaluate(async () => {
    const cache = await caches.open((await caches.keys())[0]);
    const script = document.querySelector("script[src$='main.js']").src;
    const plant = async (url, text, type) => cache.put(url, new Response(text + (await (await fetch(url)).text()), { headers: { "content-type": type } }));
    await plant(script, "window.isPlanted = true;", "text/javascript");
    await plant("/", "", "text/html");
  });
  const served = (await page.reload()).headers();
  await conversations(page).waitFor();
  assert.equal(await page.evaluate(() => window.isPlanted), undefined);
  for (const [name, value] of (await fetch(cluster.url)).headers) {
    if (/policy|type/.test(name)) assert.equal(served[name], value, name);
  }
});

test("the service worker installs only a whole build, and never an older one", async (t) => {
  const { cluster, serve } = await startUpgradable(t);
  const { browser, page } = await startDevice(t, cluster, "ann", await cluster.user("bob"));
  await installed(page);

  /** Serves a copy of the build under another hash, and returns the state in which its service worker ends. */
  async function deploy(...build) {
    await serve(...build);
    return page.evaluate(async () => {
      const { installing } = await (await navigator.serviceWorker.ready).update();
      while (!["activated", "redundant"].includes(installing.state)) {
        await new Promise((resolve) => installing.addEventListener("statechange", resolve));
      }
      return installing.state;
    });
  }

  // A cache that claims to be of a later build blocks no upgrade.
  await page.evaluate(async () => (await caches.open("99999999999 /v/planted")).put("/", new Response()));
  assert.equal(await deploy("older", -1), "redundant");
  assert.equal(await deploy("partial", 1, { isWhole: false }), "redundant");
  assert.equal(await deploy("mixed", 1, { indexHash: "older" }), "redundant");
  assert.equal(await deploy("newer", 1), "activated");
  await page.getByRole("button", { name: "Reload" }).waitFor();
  // A rejected installation is an uncaught error in the service worker.
  browser.errors = browser.errors.filter((error) => !/newer build|another build/.test(error));

  // The two builds have a worker each, and the one that started last has the profile.
  const newer = await browser.open(cluster.url);
  await conversations(newer).waitFor();
  assert.match(await newer.content(), /\/v\/newer\//);
  await page.getByRole("button", { name: "Use here" }).waitFor();
});

/** Makes a request on the profile's object store, and returns its result. */
function withRows(page, request) {
  return page.evaluate(`(async () => {
    const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const database = await result(indexedDB.open("samira"));
    return result((${request})(database.transaction("rows", "readwrite").objectStore("rows")));
  })()`);
}
