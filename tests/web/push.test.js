// Push notifications, from a node to Firefox, Chromium and ntfy. SAMIRA_TEST_SCREENSHOTS names a directory for pictures.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";

import { PASSWORD, PHONE, look, message, passwordHash, run, signUp, start, startBrowser, startCluster, startFirefox, temporaryDirectory, waitFor } from "./harness.js";
import { installed } from "./support/process.js";
import { startPushService } from "./support/push.js";

const button = (page, name) => page.getByRole("button", { name });
const shown = (page) => page.evaluate(async () => (await (await navigator.serviceWorker.ready).getNotifications()).map(({ title, body }) => `${title}: ${body}`));
const subscriptions = (node, count) => waitFor(`${count} subscriptions`, async () => (await node.command("push")).subscriptions === count);

/** Starts a cluster whose times for push are shorter by the factor `speed`. */
async function startSite(t, { nodes = 1, speed = 1 } = {}) {
  const cluster = await startCluster(t, { nodes, env: { SAMIRA_LOG_FILTER: "debug", SAMIRA_TEST_PUSH_DELAY_MS: 3000 / speed } });
  const [service, bob] = [await startPushService(t, cluster.nodes[0]), await cluster.user("bob")];
  const last = await service.subscribe(await cluster.user("last"));
  /** Waits until the first push for everything so far would have arrived. */
  const settle = async () => {
    for (let round = 0; round < 2; round++) await bob.send(await bob.createRoom("marker", [{ id: bob.id + 1 }], { public: false }), "end").then(last.next);
  };
  return { cluster, node: cluster.nodes[0], service, bob, settle };
}

async function openSetting(page, name) {
  await button(page, "Settings").click();
  await button(page, name).click();
}

test("Firefox shows a direct message while its page is closed, and a logout unsubscribes", async (t) => {
  const { cluster, node, service, bob } = await startSite(t);
  const page = await (await startFirefox(t, { firefoxUserPrefs: service.firefoxUserPrefs })).open(cluster.url);
  await signUp(page, "ann");
  await subscriptions(node, 2);
  await page.goto(`${cluster.url}/trust/style.css`);
  const sentMs = await bob.send("ann", "Grüße 🎉").then(Date.now);
  await waitFor("the notification", async () => (await shown(page)).includes("bob: Grüße 🎉"));
  t.diagnostic(`shown after ${Date.now() - sentMs} ms`);

  await page.goto(cluster.url);
  await openSetting(page, "Locked phone");
  await button(page, "Send a test").click();
  await waitFor("the test", async () => (await shown(page)).includes("Samira: Notifications work on this device."));
  await node.command("account", "suspend", "ann");
  await waitFor("Firefox to unsubscribe", () => service.channels.size === 1);
});

test("Chromium shows any push, opens its conversation without a tab, and closes it when that is read", async (t) => {
  const { cluster, bob } = await startSite(t);
  const browser = await startBrowser(t, { ...PHONE, permissions: ["notifications"] });
  const page = await browser.open(cluster.url);
  await signUp(page, "ann");
  await openSetting(page, "Locked phone");
  // With the internet, it subscribes at Google.
  await page.getByText(/cannot reach its push service|even while it is locked/).waitFor();
  await look(page, "offline");
  await page.goto("about:blank");
  const [{ conversation, number }, devtools, [worker]] = [await bob.send("ann", "hello"), await browser.context.newCDPSession(page), browser.context.serviceWorkers()];
  await devtools.send("ServiceWorker.enable");
  const count = (expected) => waitFor(`${expected} notifications`, () => worker.evaluate(async (it) => (await registration.getNotifications()).length === it, expected));
  for (const [at, data] of ["{", JSON.stringify({ conversation, number, title: "bob", body: "hello" })].entries()) {
    await devtools.send("ServiceWorker.deliverPushMessage", { origin: cluster.url, registrationId: "0", data });
    await count(at + 1);
  }
  // Only a real click may open a window.
  const url = await worker.evaluate((tag) => new Promise((resolve) => ((clients.openWindow = resolve), open({ tag }))), conversation);
  await page.goto(cluster.url + url);
  await message(page, "hello").waitFor();
  await count(1);
});

test("a real ntfy gets a push with its token, and names and text only on request", async (t) => {
  const [cluster, place, probe] = [await startCluster(t), await temporaryDirectory(t), createServer()];
  // ntfy does not report a port that the system has assigned.
  await once(probe.listen(0, "127.0.0.1"), "listening");
  const [address, token, [node]] = [`127.0.0.1:${probe.address().port}`, `tk_${"a".repeat(29)}`, cluster.nodes];
  await once(probe.close(), "close");
  const ntfy = installed("ntfy", "SAMIRA_TEST_NTFY");
  const [hash] = (await run(ntfy, ["user", "hash"], { input: "secret\nsecret\n" })).match(/\$\S+/);
  const env = { NTFY_AUTH_FILE: join(place, "auth"), NTFY_AUTH_DEFAULT_ACCESS: "read-only", NTFY_AUTH_USERS: `chat:${hash}:admin`, NTFY_AUTH_TOKENS: `chat:${token}` };
  start(t, ntfy, ["serve", "--listen-http", address, "--visitor-request-limit-exempt-hosts", "127.0.0.1"], { env });
  await waitFor("ntfy", () => fetch(`http://${address}/v1/health`).catch(() => {}));
  await node.command("push", "ntfy", `http://${address}/`);

  const [bob, page] = [await cluster.user("bob"), await (await startBrowser(t, PHONE)).open(cluster.url)];
  await signUp(page, "ann");
  await openSetting(page, "Locked phone");
  await page.getByRole("switch", { name: "Use the ntfy app" }).click();
  const topic = await page.getByText(/^[a-z2-7]{26}$/).textContent();
  await button(page, "Send a test").click();
  await page.getByText("403 Forbidden").waitFor();
  await look(page, "ntfy");
  await page.close();

  await writeFile(join(place, "token"), token);
  for (const [flags, title, text] of [[[], "Samira", "New message"], [["--with-text"], "bob", "hello"]]) {
    await node.command("push", "ntfy", `http://${address}`, "--token-file", join(place, "token"), ...flags);
    const [{ conversation }, sentMs] = [await bob.send("ann", "hello"), Date.now()];
    const poll = async () => (await fetch(`http://${address}/${topic}/json?poll=1&since=latest&title=${title}`)).json().catch(() => {});
    const push = await waitFor("the push", poll);
    t.diagnostic(`published after ${Date.now() - sentMs} ms`);
    assert.deepEqual([push.message, push.click, push.sequence_id], [text, `${cluster.url}/?c=${conversation}`, `${conversation}`]);
  }
  assert.ok(![topic, token].some((secret) => node.log.includes(secret)));
});

test("an idle desktop suppresses no push, but reading, deleting, muting, blocking and quiet hours do", async (t) => {
  const { cluster, service, bob, settle } = await startSite(t, { speed: 2 });
  const minute = Math.floor(Date.now() / 60_000);
  const cases = {
    idle: [true, () => {}],
    read: [false, (desktop, { conversation, number }) => desktop.ask("mark", { marks: [{ conversation, read: number }] })],
    deleted: [false, (_, { conversation, number }) => bob.write("delete", { conversation, numbers: [number] })],
    muted: [false, (desktop, { conversation }) => desktop.write("notify", { conversation, until_ms: Date.now() + 60_000 })],
    unmuted: [true, (desktop, { conversation }) => desktop.write("notify", { conversation, until_ms: 1 })],
    blocking: [false, (desktop) => desktop.write("block", { user: bob.id, on: true })],
    removed: [false, ({ id }, { conversation }) => bob.write("set_role", { conversation, users: [id], role: 2 })],
    quiet: [false, (desktop) => desktop.write("quiet_hours", { start: (minute + 60) % 1440, end: (minute + 70) % 1440, offset: 60 })],
    // The offset is outdated, as after a clock change. India is 330 minutes ahead of UTC all year.
    zoned: [false, (desktop) => desktop.write("quiet_hours", { start: (minute + 330) % 1440, end: (minute + 340) % 1440, offset: 270, zone: "Asia/Kolkata" })],
    selective: [false, (desktop, { conversation }) => desktop.write("notify", { conversation, notify: 1 })],
    mentioned: [true, (desktop, sent) => cases.selective[1](desktop, sent).then(() => bob.write("edit", { ...sent, text: "hello", mentions: [desktop.id] }))],
    paused: [false, (_, __, phone, { request }) => phone.ask("set_push", { ...request, paused: true })],
    logout: [false, (_, __, phone) => phone.ask("logout")],
    revoked: [false, async (desktop) => desktop.ask("revoke", (await desktop.ask("devices")).devices.find(({ own }) => !own))],
    changed: [false, (desktop) => desktop.ask("password", { password: passwordHash(PASSWORD), new_password: passwordHash("tram lemon quilt") })],
    suspended: [false, () => cluster.nodes[0].command("account", "suspend", "suspended")],
  };
  const [received, expected] = [{ own: (await service.subscribe(bob)).received }, { own: [] }];
  for (const [name, [isPushed, act]] of Object.entries(cases)) {
    const [desktop, phone] = [await cluster.user(name), await cluster.device(name)];
    const channel = await service.subscribe(phone);
    const { conversation, number } = await bob.send(await bob.createRoom(name, [desktop]), "hello");
    await act(desktop, { conversation, number }, phone, channel);
    [received[name], expected[name]] = [channel.received, isPushed ? [{ conversation, number, title: `#${name}`, body: "bob: hello", silent: false }] : []];
  }
  await settle();
  assert.deepEqual(received, expected);
});

test("a new leader sends what the killed one has not, and an idle cluster appends nothing", async (t) => {
  const { cluster, node, service, bob, settle } = await startSite(t, { nodes: 3, speed: 3 });
  const phone = await service.subscribe(await cluster.user("ann"));
  assert.equal((await node.command("status")).role, "leader");
  await bob.send("ann", "hello");
  await node.kill();
  await settle();
  assert.ok([1, 2].includes(phone.received.length));
  let [last, since] = [];
  await waitFor("three intervals of the cursor without an entry", async () => {
    const { last_log } = await cluster.nodes[1].command("status");
    if (last_log !== last) [last, since] = [last_log, Date.now()];
    return Date.now() - since > 5000;
  });
});

test("bad subscriptions, redirects, expiry and outages affect nobody else", async (t) => {
  const { cluster, node, service, bob, settle } = await startSite(t, { speed: 100 });
  const ann = await cluster.user("ann");
  const [phone, hidden] = [await service.subscribe(ann), await service.subscribe(await cluster.device("ann"), { hide_text: true })];
  for (const host of ["127.0.0.1", "169.254.169.254", "[::ffff:127.0.0.1]"]) {
    await assert.rejects(ann.ask("set_push", { ...phone.request, endpoint: `https://${host}/` }), { code: 234 });
  }
  for (const key of ["endpoint", "p256dh", "auth"]) await assert.rejects(ann.ask("set_push", { ...phone.request, [key]: `B${"A".repeat(86)}` }), new RegExp(`${key} must`));
  for (const [text, body] of [["🎉".repeat(16_384), `${"🎉".repeat(63)}…`], ["a secret\n\ntext", "a secret text"]]) {
    await bob.send("ann", text);
    assert.deepEqual([(await phone.next()).body, (await hidden.next()).body, phone.sizes.size], [body, "New message", 1]);
  }

  const note = await bob.send("bob", "forwarded");
  await bob.write("forward", { source: note.conversation, number: note.number, user: ann.id });
  assert.deepEqual([(await phone.next()).body, (await hidden.next()).body], ["[Forwarded] forwarded", "New message"]);

  phone.failure = [307, { location: hidden.request.endpoint }];
  await assert.rejects(ann.ask("push", { test: true }), /307 Temporary/);
  assert.equal(hidden.attempts, 3);
  [phone.failure, hidden.failure, phone.attempts] = [[503], [410], 0];
  await bob.send("ann", "first");
  await subscriptions(node, 2);
  // After so many attempts, more than ten minutes have passed at this speed.
  await waitFor("the retries", () => phone.attempts > 17);
  assert.match((await node.command("status")).warnings.join(), /503 Service Unavailable/);
  await bob.send("ann", "second").then(settle);
  phone.failure = undefined;
  assert.equal((await phone.next()).body, "second");
  await waitFor("an empty queue", async () => (await node.command("push")).queued === 0);
  assert.deepEqual(phone.received, []);
  assert.ok(![phone.request.endpoint.slice(-36), phone.request.auth, "a secret"].some((secret) => node.log.includes(secret)));
});

test("quiet hours are set in local time, and an iPhone is told to install the app", async (t) => {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t, { ...PHONE, timezoneId: "America/Bogota", colorScheme: "light" });
  await browser.context.addInitScript(() => ((navigator.standalone = false), delete window.PushManager, delete window.Notification));
  const page = await browser.open(cluster.url);
  await signUp(page, "ann");
  await (await cluster.user("bob")).send("ann", "hello");
  await page.getByText("Add to Home Screen").waitFor();
  await look(page, "iphone");
  await openSetting(page, "Quiet hours");
  await page.getByLabel("From").fill("9:30 pm");
  await button(page, "Turn on").click();
  await button(page, "Turn off").waitFor();
  await look(page, "quiet");
  const { records } = await (await cluster.device("ann")).ask("sync");
  const zone = 1 + (Buffer.from("America/Bogota").reduce((hash, byte) => Math.imul(hash ^ byte, 0x01000193) >>> 0, 0x811c9dc5) % 2_999_999);
  assert.equal(records.find(({ table }) => table === "quiet").value, ((zone * 1440 + 21 * 60 + 30) * 1440 + 7 * 60) * 1440 + 19 * 60);
});
