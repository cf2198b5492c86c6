// Every mode of docs/operations/web.md, with the manual's own settings, from an invitation to a delivered photo.
// No browser ignores certificate errors. SAMIRA_TEST_SCREENSHOTS names a directory for pictures of the pages.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { message, send, startBrowser, startFirefox, waitFor } from "./harness.js";
import { enterLan, setNames, startServers } from "./support/lan.js";
import { converse, enterGeneral, invite, publicCa, sendPhoto } from "./support/site.js";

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

/** Starts servers as a section of the manual says. Only the certificate's directory and each server's name are replaced. */
async function followManual(t, heading, count, proxy = "nginx", edit = (block) => block) {
  const ca = await publicCa(t);
  const section = MANUAL.split("\n## ").find((text) => text.startsWith(heading));
  const block = (language, { name }) =>
    section.split("```" + language)[1]?.split("```")[0].replaceAll("/etc/samira", ca.directory).replaceAll("n1.", `${name}.`);
  const servers = await startServers(t, count, { settings: (server) => block("toml", server) });
  for (const server of servers) if (block(proxy, server)) await server.startProxy(proxy, edit(block(proxy, server)));
  await setNames(servers.flatMap((server) => [[server, `${server.name}.chat.example.org`], [server, "chat.example.org"]]));
  return { servers, ca };
}

/** Makes the cluster's `.local` name resolve, as multicast DNS would. */
async function resolveSharedName(servers) {
  const { hostname } = new URL((await servers[0].command("web", "show")).url);
  await setNames(servers.map((server) => [server, hostname]));
  return hostname;
}

/** Clicks through the browser's own warning. */
async function acceptWarning(page) {
  await page.locator("#details-button, #advanced-button, #advancedButton").filter({ visible: true }).click();
  await page.locator("#proceed-link, #exception-button button, #exceptionDialogButton").filter({ visible: true }).click();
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
  "Plain HTTP": async (t) => ({ servers: await startServers(t, 3, { settings: ({ ip }) => `plaintext = "any"\nweb_url = "http://${ip}:5555"` }) }),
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
  await bob.receive("until the renewal");
  await link(page, "Check certificate").waitFor({ state: "hidden" });

  await sendWhileExpired("despite the warning");
  await link(page, "Check certificate").click();
  await page.getByText("ERR_CERT_DATE_INVALID").waitFor();
  await acceptWarning(page);
  await bob.receive("despite the warning");
});

test("a file that a proxy refuses says so, and holds up no other", async (t) => {
  const { servers, ca } = await followManual(t, "Reverse proxy", 3, "nginx", (block) => `client_max_body_size 200k; ${block}`);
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

for (const proxy of ["nginx", "caddyfile"]) {
  test(`${proxy}: the manual's configuration logs no secret URL`, async (t) => {
    const { servers, ca } = await followManual(t, "Reverse proxy", 1, proxy);
    const { invitation, bob } = await invite(t, servers);
    const page = await (await startBrowser(t, { roots: [ca.root] })).open(invitation);
    await enterGeneral(page);
    await converse(page, bob, "through the proxy");
    await servers[0].kill();
    assert.equal(await page.evaluate(async () => (await fetch("/hooks/secret", { method: "POST" })).status), 502);
    await waitFor("the failure to be logged", async () => /POST.*502/.test(await servers[0].proxyLog()));
    assert.doesNotMatch(await servers[0].proxyLog(), /secret|\?t=/);
  });
}

test("files pass a balancer that sends each request to another server", async (t) => {
  const ca = await publicCa(t);
  const servers = await startServers(t, 3, { settings: () => 'web_proxy = ["192.168.77.0/24"]\nweb_url = "https://chat.example.org"' });
  const upstreams = servers.map(({ ip }) => `${ip}:5555`).join(" ");
  await servers[0].startProxy("caddyfile", `chat.example.org {\nlog\ntls ${ca.chain} ${ca.key}\nreverse_proxy ${upstreams} {\nlb_policy round_robin\n}\n}`);
  await setNames([[servers[0], "chat.example.org"]]);
  const { invitation, bob } = await invite(t, servers);
  const page = await (await startBrowser(t, { roots: [ca.root] })).open(invitation);
  await enterGeneral(page);
  for (const topic of ["one", "two"]) await converse(page, bob, topic);
  const transfers = (await servers[0].proxyLog()).split("\n").filter((line) => line.includes('"uri":"/f/'));
  assert.deepEqual(new Set(transfers.map((line) => JSON.parse(line).status)), new Set([200, 204]));
});
