// Every mode of docs/operations/web.md, with the manual's own settings, from an invitation to a delivered photo.
// No browser ignores certificate errors. SAMIRA_TEST_SCREENSHOTS names a directory for pictures of the pages.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import {
  PASSWORD,
  composer,
  message,
  openConversation,
  program,
  run,
  send,
  signUp,
  startBrowser,
  startFirefox,
  temporaryDirectory,
  waitFor,
} from "./harness.js";
import { enterLan, setNames, startServers } from "./support/lan.js";

await enterLan();

const MANUAL = await readFile(new URL("../../docs/operations/web.md", import.meta.url), "utf8");
const BROWSERS = { Chromium: startBrowser, Firefox: startFirefox };

const link = (page, name) => page.getByRole("link", { name });
const isCached = (page) => page.evaluate(() => navigator.serviceWorker.ready.then(() => true));

async function screenshot(page, name) {
  const directory = process.env.SAMIRA_TEST_SCREENSHOTS;
  // In Firefox, Playwright adds a style for a screenshot, which violates the CSP.
  if (directory && !name.startsWith("Firefox")) await page.screenshot({ path: `${directory}/access-${name}.png` });
}

/** A CA that stands for a public one. `issue` writes the files that the manual names; after -1 days they have expired. */
async function publicCa(t) {
  const directory = await temporaryDirectory(t);
  const [root, rootKey, chain, key] = ["ca.pem", "ca.key", "fullchain.pem", "privkey.pem"].map((name) => join(directory, name));
  const request = (...args) => run("openssl", ["req", "-config", "/dev/null", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", ...args]);
  await request("-x509", "-subj", "/CN=public CA", "-addext", "basicConstraints=critical,CA:true", "-keyout", rootKey, "-out", root);
  const input = await request("-subj", "/CN=chat", "-addext", "subjectAltName=DNS:chat.example.org,DNS:*.chat.example.org", "-keyout", key);
  const issue = (days) => run("openssl", ["x509", "-req", "-CA", root, "-CAkey", rootKey, "-copy_extensions", "copy", "-days", `${days}`, "-out", chain], { input });
  await issue(1);
  return { directory, root, issue };
}

/** Starts servers as a section of the manual says. Only the certificate's directory and each server's name are replaced. */
async function followManual(t, heading, count, editNginx = (block) => block) {
  const ca = await publicCa(t);
  const section = MANUAL.split("\n## ").find((text) => text.startsWith(heading));
  const block = (language, { name }) =>
    section.split("```" + language)[1]?.split("```")[0].replaceAll("/etc/samira", ca.directory).replaceAll("n1.", `${name}.`);
  const servers = await startServers(t, count, (server) => block("toml", server));
  for (const server of servers) if (block("nginx", server)) await server.startNginx(editNginx(block("nginx", server)));
  await setNames(servers.map((server) => [server, `${server.name}.chat.example.org`]));
  return { servers, ca };
}

/** Makes the cluster's `.local` name resolve, as multicast DNS would. */
async function resolveSharedName(servers) {
  const { hostname } = new URL((await servers[0].command("web", "show")).url);
  await setNames(servers.map((server) => [server, hostname]));
  return hostname;
}

/** Signs up bob in `chat`, with an invitation that has another use. */
async function invite(t, [server]) {
  const [{ link: invitation }, directory] = [await server.command("invite", "create", "--uses", "2"), await temporaryDirectory(t)];
  const chat = async (...words) => {
    const output = await run(program("chat"), ["--data-dir", join(directory, "bob"), "--json", ...words], { env: { SAMIRA_PASSWORD: PASSWORD } });
    return output.split("\n").filter(Boolean).map((line) => JSON.parse(line));
  };
  await chat("--connect", invitation, "signup", "bob");
  const receive = (text) => waitFor(`bob to get "${text}"`, async () => (await chat("history", "room:General")).find((it) => it.text?.endsWith(text)));
  const download = async (caption) => (await chat("get", "room:General", `${(await receive(caption)).number}`, "-o", directory))[0];
  return { invitation, bob: { chat, receive, download } };
}

/** Clicks through the browser's own warning. */
async function acceptWarning(page) {
  await page.locator("#details-button, #advanced-button, #advancedButton").filter({ visible: true }).click();
  await page.locator("#proceed-link, #exception-button button, #exceptionDialogButton").filter({ visible: true }).click();
}

async function enterGeneral(page) {
  await page.getByText("You are invited").waitFor();
  await signUp(page, "ann");
  await openConversation(page, "General");
}

/** Sends a photo of noise, which has about 3 MB with the default side in pixels. */
async function sendPhoto(page, caption, side = 1900) {
  await composer(page).evaluate(async (field, side) => {
    const [canvas, image, dataTransfer] = [new OffscreenCanvas(side, side), new ImageData(side, side), new DataTransfer()];
    const pixels = new Uint32Array(image.data.buffer);
    for (let at = 0; at < pixels.length; at++) pixels[at] = 0xff000000 | (Math.random() * 2 ** 24);
    canvas.getContext("2d").putImageData(image, 0, 0);
    dataTransfer.items.add(new File([await canvas.convertToBlob({ type: "image/jpeg", quality: 0.88 })], "photo.jpg"));
    field.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
  }, side);
  await page.getByLabel("Send original files").waitFor();
  await send(page, caption);
}

/** Exchanges messages with bob, and sends him a photo, whose preview comes back from the server. */
async function converse(page, bob, topic) {
  await send(page, topic);
  await bob.receive(topic);
  await sendPhoto(page, `photo ${topic}`);
  assert.ok((await bob.download(`photo ${topic}`)).size > 2 << 20);
  await bob.chat("send", "room:General", `thanks ${topic}`);
  await message(page, `thanks ${topic}`).waitFor();
  await message(page, `photo ${topic}`).getByRole("img", { name: "photo.jpg" }).waitFor();
}

for (const [name, launch] of Object.entries(BROWSERS)) {
  test(`${name}: a guest without multicast DNS accepts the warning of a default server`, async (t) => {
    const { invitation, bob } = await invite(t, await startServers(t, 1));
    const page = await (await launch(t)).open(invitation);
    await screenshot(page, `${name}-trust`);
    await link(page, "Continue as a guest").click();
    await acceptWarning(page);
    await enterGeneral(page);
    await page.reload();
    await converse(page, bob, "as a guest");
    await screenshot(page, `${name}-guest`);
  });

  test(`${name}: a new user installs the root of a default server, which is later replaced`, async (t) => {
    const servers = await startServers(t, 1);
    const [[server], { invitation, bob }, hostname] = [servers, await invite(t, servers), await resolveSharedName(servers)];
    const browser = await launch(t);
    await link(await browser.open(invitation), "Download certificate").waitFor();
    await browser.close();
    await browser.trust(await server.root());
    await browser.start();
    const page = await browser.open(invitation);
    await enterGeneral(page);
    assert.equal(new URL(page.url()).hostname, hostname);
    await converse(page, bob, "with the root");

    await isCached(page);
    const { root_sha256 } = await server.command("web", "rotate", "--yes");
    // This commits the state. Otherwise the node would restart with the old certificate for a moment.
    await server.command("status");
    await server.kill();
    await server.start();
    await page.reload();
    await page.getByText(name === "Chromium" ? "refuses its certificate" : "Check certificate").waitFor();
    await send(page, "after the change");
    await screenshot(page, `${name}-replaced`);
    const [check] = await Promise.all([name === "Chromium" ? page : browser.context.waitForEvent("page"), link(page, "Check certificate").click()]);
    await acceptWarning(check);
    await check.getByText(root_sha256.replaceAll(":", " ")).waitFor();
    await link(check, "Open Samira").click();
    await bob.receive("after the change");
  });
}

/** How to set up the rows of the manual's table. */
const MODES = {
  "Your own certificate": (t) => followManual(t, "Use your own certificate", 3),
  "Web root installed": async (t) => {
    const servers = await startServers(t, 3);
    return { servers, ca: { root: await servers[0].root() } };
  },
  "Reverse proxy": (t) => followManual(t, "Reverse proxy", 3),
  "Warning accepted": async (t) => {
    const servers = await startServers(t, 3);
    await resolveSharedName(servers);
    return { servers, isGuest: true };
  },
  "Plain HTTP": async (t) => ({ servers: await startServers(t, 3, ({ ip }) => `plaintext = "any"\nweb_url = "http://${ip}:5555"`) }),
};

for (const row of MANUAL.match(/^\| .*/gm).slice(1)) {
  const [, title, , startsOffline] = row.split("|").map((cell) => cell.trim());
  const mode = Object.keys(MODES).find((mode) => title.includes(mode));
  test(`mode: ${mode ?? title}`, async (t) => {
    const { servers, ca, isGuest } = await MODES[mode](t);
    const { invitation, bob } = await invite(t, servers);
    const browser = await startBrowser(t, { roots: ca ? [ca.root] : [] });
    const page = await browser.open(invitation);
    if (isGuest) await link(page, "Open Samira").click().then(() => acceptWarning(page));
    await enterGeneral(page);
    await converse(page, bob, "before");

    await servers[0].command("account", "promote", "bob");
    const [{ link: fromClient }] = await bob.chat("admin", "invite", "create");
    const form = (url) => [new URL(url).protocol, new URL(url).pathname];
    assert.deepEqual(form(fromClient), form(invitation));

    if (startsOffline === "Yes") await isCached(page);
    await servers[0].kill();
    await converse(page, bob, "after a failover");

    for (const server of servers) await server.kill();
    if (startsOffline === "Yes") await page.reload().then(() => message(page, "thanks before").waitFor());
    else await assert.rejects(page.reload());
  });
}

test("an expired certificate is named, and works again when it is renewed or its warning accepted", async (t) => {
  const { servers, ca } = await followManual(t, "Use your own certificate", 1);
  const [[server], { invitation, bob }] = [servers, await invite(t, servers)];
  const browser = await startBrowser(t, { roots: [ca.root] });
  const page = await browser.open(invitation);
  await enterGeneral(page);
  await isCached(page);
  const sendWhileExpired = async (text) => {
    await server.kill();
    await ca.issue(-1);
    await server.start();
    await page.reload();
    await page.getByText("refuses its certificate").waitFor();
    await send(page, text);
  };

  await sendWhileExpired("until the renewal");
  await ca.issue(1);
  await server.command("reload");
  await bob.receive("until the renewal");
  await link(page, "Check certificate").waitFor({ state: "hidden" });

  await sendWhileExpired("despite the warning");
  await link(page, "Check certificate").click();
  await page.getByText("ERR_CERT_DATE_INVALID").waitFor();
  await acceptWarning(page);
  await bob.receive("despite the warning");
});

test("a file that a proxy refuses says so, and holds up no other", async (t) => {
  const { servers, ca } = await followManual(t, "Reverse proxy", 3, (block) => `client_max_body_size 200k; ${block}`);
  const { invitation, bob } = await invite(t, servers);
  const page = await (await startBrowser(t, { roots: [ca.root] })).open(invitation);
  await enterGeneral(page);
  // The browser hides the status of another server's proxy, whose error page has no CORS header.
  for (const [proxy, reason] of [["own", "refuses files of this size"], ["other", "could not be uploaded"]]) {
    if (proxy === "other") await servers[0].kill();
    await sendPhoto(page, `large, ${proxy}`, 800);
    await page.getByText(reason).first().waitFor({ timeout: 60_000 });
    await sendPhoto(page, `small, ${proxy}`, 100);
    await message(page, `large, ${proxy}`).getByText("not sent").waitFor();
    await bob.download(`small, ${proxy}`);
    await screenshot(page, `refused-${proxy}`);
  }
});
