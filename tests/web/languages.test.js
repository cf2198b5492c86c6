// The client in other languages and regions (docs/adr/0081-translations.md).

import assert from "node:assert/strict";
import { X509Certificate, createHash } from "node:crypto";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import {
  PHONE,
  WEB_FILES,
  composer,
  conversations,
  look,
  message,
  openConversation,
  send,
  signUp,
  startBrowser,
  startCluster,
  temporaryDirectory,
  waitFor,
} from "./harness.js";
import { installed } from "./support/device.js";
import { BUNDLED, expectLanguage, named, poPath, readCatalogue, translation, useLanguage } from "./support/language.js";
import { layoutFaults, plainWords } from "./support/legibility.js";
import { button, choose, chooseFiles, openTab, panel, seed, tour } from "./support/tour.js";

const NARROW_PHONE = { ...PHONE, viewport: { width: 320, height: 568 }, deviceScaleFactor: 1 };

const offer = (page) => page.locator(".language-offer");
const acceptOffer = (page) => offer(page).locator("button[lang=de]").click();
const waitForLanguage = (page, tag) => page.locator(`html[lang="${tag}"] .app`).waitFor();

/** The names of the catalogues that the service worker has cached. */
function cachedCatalogues(page) {
  return page.evaluate(async () => {
    const requests = await Promise.all((await caches.keys()).map(async (name) => (await caches.open(name)).keys()));
    return requests.flat().map(({ url }) => new URL(url).pathname).filter((path) => path.endsWith(".po"));
  });
}

async function openLanguages(page) {
  await openTab(page, "Settings");
  await choose(page, "Language");
  return panel(page, "Language");
}

test("in the accented language, no page has plain English or cuts anything off at 320 px", async (t) => {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t, NARROW_PHONE);
  await useLanguage(browser, "en-XA");
  const page = await browser.open("about:blank");
  const link = await seed(cluster, page);
  const faults = new Map();
  await tour(cluster, link, page, async (name) => {
    for (const fault of [...(await plainWords(page)), ...(await layoutFaults(page))]) {
      if (!faults.has(fault)) faults.set(fault, `${name}: ${fault}`);
    }
  });
  assert.deepEqual([...faults.values()], []);
});

test("a pupil with a German phone gets from an invitation to a first message with one choice", async (t) => {
  const cluster = await startCluster(t, { args: ["--web-name", "chat.test", "--web-network", "127.0.0.0/8"] });
  const [node] = cluster.nodes;
  await waitFor("a certificate", async () => (await node.command("web", "show")).expires_ms);
  const teacher = await cluster.user("teacher");
  const room = await teacher.createRoom("7b");
  const { link } = await node.command("invite", "create", "--room", "7b");
  const browser = await startBrowser(t, { ...PHONE, locale: "de-AT", args: ["--host-resolver-rules=MAP * 127.0.0.1"] });
  const trustPage = `${cluster.url}/trust${new URL(link).hash}`;
  const instructions = await browser.open(trustPage);
  await instructions.getByRole("heading", { name: translation("de", "Set up this device", "trust page") }).waitFor();

  // The pupil installs the certificate, and the trust page then passes the invitation on.
  const root = new X509Certificate(Buffer.from(await (await fetch(`${cluster.url}/root.crt`)).arrayBuffer()));
  const rootFile = join(await temporaryDirectory(t), "root.pem");
  await writeFile(rootFile, root.toString());
  await browser.close();
  await browser.trust(rootFile);
  await browser.start();
  const page = await browser.open(trustPage);
  await offer(page).getByText("Samira is available in German").waitFor();
  await look(page, "language-offer");
  await page.getByLabel("Username", { exact: true }).fill("pupil");
  await acceptOffer(page);
  await waitForLanguage(page, "de");
  expectLanguage(browser, "de");
  const username = page.getByLabel(translation("de", "Username"), { exact: true });
  await waitFor("the name that was typed before the reload", async () => (await username.inputValue()) === "pupil");
  await signUp(page, "pupil");
  await send(page, "Guten Morgen");
  await teacher.waitForText(room, "Guten Morgen");
  assert.equal(await offer(page).count(), 0);
});

test("a user who keeps English", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const browser = await startBrowser(t, { locale: "de-DE" });
  const requested = [];
  browser.context.on("request", (request) => requested.push(request.url()));
  const page = await browser.open(cluster.url);

  await t.test("is not asked again, and downloads no catalogue", async () => {
    await button(page, "Keep English").click();
    await signUp(page, "ann");
    await installed(page);
    await page.reload();
    await conversations(page).waitFor();
    assert.equal(await offer(page).count(), 0);
    assert.deepEqual(requested.filter((url) => url.endsWith(".po")), []);
    assert.deepEqual(await cachedCatalogues(page), []);
  });

  await t.test("keeps a draft when choosing a language later", async () => {
    await bob.send("ann", "hello");
    await openConversation(page, "bob");
    await composer(page).fill("half a thought");
    await (await openLanguages(page)).getByText(/^Deutsch/).click();
    await waitForLanguage(page, "de");
    expectLanguage(browser, "de");
    await openTab(page, "Chats");
    await openConversation(page, "bob");
    assert.equal(await composer(page).inputValue(), "half a thought");
  });

  await t.test("sees the question before a logout in English too", async () => {
    await openTab(page, "Settings");
    await button(page.getByRole("group", { name: named(page, "Account") }), "Log out").click();
    await page.getByRole("alertdialog").locator("[lang=en]").getByText(/log out/i).waitFor();
    await button(page.getByRole("alertdialog"), "Cancel").click();
  });

  await t.test("saves the translation, and tries another file", async () => {
    await openLanguages(page);
    const [download] = await Promise.all([page.waitForEvent("download"), choose(page, "Save the translation file")]);
    assert.equal(download.suggestedFilename(), "de.po");
    assert.match(await readFile(await download.path(), "utf8"), /Language: de/);

    await chooseFiles(page, "Try a translation file…", { "notes.po": Buffer.from("no catalogue") });
    await page.getByRole("alert").getByText("PO-Format").waitFor();

    const wrongValue = (await readFile(poPath("de"), "utf8")).replace('"Nachricht an {title}"', '"Schreib an {wen}"');
    await Promise.all([page.waitForEvent("load"), chooseFiles(page, "Try a translation file…", { "de.po": Buffer.from(wrongValue) })]);
    await (await openLanguages(page)).getByText("Message {title}").waitFor();
    await chooseFiles(page, "Try a translation file…", { "ar-XB.po": await readFile(poPath("ar-XB")) });
    await waitForLanguage(page, "ar-XB");
    assert.equal(await page.locator("html").getAttribute("dir"), "rtl");
  });
});

test("on a shared computer, the login page changes its language at once, but a login is not ended for that", async (t) => {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t);
  const page = await browser.open(cluster.url);
  await page.getByLabel("This is a shared computer").check();
  await page.getByRole("combobox", { name: "Language" }).selectOption("de");
  await waitForLanguage(page, "de");
  expectLanguage(browser, "de");
  await signUp(page, "ann");
  await (await openLanguages(page)).getByText("English", { exact: true }).click();
  await page.getByText(translation("de", "The language changes the next time that you start Samira.")).waitFor();
  await openTab(page, "Chats");
  await conversations(page).waitFor();
});

test("the service worker of a German page", async (t) => {
  const webFiles = await temporaryDirectory(t);
  await cp(WEB_FILES, webFiles, { recursive: true });
  const read = (name) => readFile(join(WEB_FILES, name), "utf8");
  const [base] = (await read("index.html")).match(/\/v\/\w+/);
  const cluster = await startCluster(t, { webFiles });
  const browser = await startBrowser(t, { locale: "de-DE", permissions: ["notifications"] });
  const page = await browser.open(cluster.url);
  await acceptOffer(page);
  await waitForLanguage(page, "de");
  expectLanguage(browser, "de");
  await signUp(page, "ann");
  const waitForCached = (path) => waitFor(`only ${path} to be cached`, async () => `${await cachedCatalogues(page)}` === path);
  await waitForCached(`${base}/po/de.po`);
  // The cache is filled during the installation, and only an active service worker gets pushes.
  await installed(page);

  await t.test("words a push in German, and inserts a name literally", async () => {
    const devtools = await browser.context.newCDPSession(page);
    await devtools.send("ServiceWorker.enable");
    const name = "$& {name}";
    const push = { title: `Drill in ${name}`, title_wording: { template: "Drill in {name}", name }, body: "New message", body_wording: null };
    await devtools.send("ServiceWorker.deliverPushMessage", { origin: cluster.url, registrationId: "0", data: JSON.stringify(push) });
    const shown = async () => (await (await navigator.serviceWorker.ready).getNotifications()).map(({ title, body }) => ({ title, body }))[0];
    // Without a wording, the body is what somebody has written.
    const expected = { title: translation("de", "Drill in {name}", "push").split("{name}").join(name), body: "New message" };
    assert.deepEqual(await waitFor("a notification", () => page.evaluate(shown)), expected);
  });

  await t.test("stays in German if another language cannot be downloaded", async () => {
    const languages = await openLanguages(page);
    await cluster.nodes[0].kill();
    await languages.getByText("Українська").click();
    await page.getByRole("alert").getByText(translation("de", "The translation file did not load. Check the connection, then try again.")).waitFor();
    await page.reload();
    await waitForLanguage(page, "de");
    await cluster.nodes[0].start();
    await openTab(page, "Chats");
  });

  await t.test("starts a newer build offline in German", async () => {
    const rebase = (text) => text.replaceAll(base, "/v/newer");
    const sha256 = (text) => createHash("sha256").update(text).digest("hex");
    const replace = async (path, text) => {
      for (const suffix of [".br", ".gz"]) await rm(join(webFiles, path + suffix), { force: true });
      await writeFile(join(webFiles, path), rebase(text));
    };
    await cp(join(WEB_FILES, base), join(webFiles, "v/newer"), { recursive: true });
    let worker = await read("sw.js");
    for (const path of [`${base}/main.js`, "index.html"]) {
      const text = await read(path);
      await replace(rebase(path), text);
      worker = worker.replace(sha256(text), sha256(rebase(text)));
    }
    await replace("sw.js", worker);
    await waitFor("the node to serve it", async () => (await (await fetch(`${cluster.url}/sw.js`)).text()).includes("/v/newer"));
    await page.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()));
    await waitForCached("/v/newer/po/de.po");

    await cluster.nodes[0].kill();
    await page.reload();
    await waitForLanguage(page, "de");
    assert.match(await page.content(), /\/v\/newer\//);
    await conversations(page).waitFor();
  });
});

test("a damaged or missing catalogue gives English, and a missing module is explained in the last language", async (t) => {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t, { serviceWorkers: "block" });
  await useLanguage(browser, "de");
  const page = await browser.open(cluster.url);
  await waitForLanguage(page, "de");
  await page.route("**/*.wasm", (route) => route.abort(), { times: 1 });
  await page.reload();
  await page.getByText(translation("de", "Samira did not load. Check the connection, then reload.")).waitFor();

  for (const response of [{ body: 'msgid "unfinished' }, { status: 404 }]) {
    await page.route("**/*.po", (route) => route.fulfill(response), { times: 1 });
    await page.reload();
    await waitForLanguage(page, "en");
    await page.getByLabel("Username").waitFor();
  }
});

test("an American sees times with a 12-hour clock", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const page = await (await startBrowser(t, { locale: "en-US" })).open(cluster.url);
  await signUp(page, "ann");
  await bob.send("ann", "hello");
  await openConversation(page, "bob");
  await message(page, "hello").getByText(/^[1-9]\d?:\d\d\s[AP]M$/).waitFor();
});

for (const tag of BUNDLED) {
  test(`the plural rule of ${tag} agrees with Intl.PluralRules`, () => {
    const [, expression] = readCatalogue(tag)[0].forms[0].match(/plural=([^;\n]+)/);
    // The expression is in C, which JavaScript reads alike.
    const formOf = new Function("n", `return Number(${expression})`);
    const rules = new Intl.PluralRules(tag);
    const counts = Array.from({ length: 1001 }, (_, count) => count);
    // The two name their forms differently, so compare the smallest count that has the same form.
    const firstAlike = (forms) => forms.map((form) => forms.indexOf(form));
    assert.deepEqual(firstAlike(counts.map(formOf)), firstAlike(counts.map((count) => rules.select(count))));
  });
}
