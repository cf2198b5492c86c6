// Push notifications, from a node to Firefox, Chromium and ntfy. SAMIRA_TEST_SCREENSHOTS names a directory for pictures.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { PASSWORD, PHONE, look, message, passwordHash, run, signUp, startBrowser, startCluster, startFirefox, temporaryDirectory, waitFor } from "./harness.js";
import { NEEDS_HELP, SAFE, createAlarmRoom } from "./support/alarms.js";
import { startNtfy } from "./support/ntfy.js";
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
  const url = await worker.evaluate((tag) => new Promise((resolve) => ((clients.openWindow = resolve), open({ tag }))), `${conversation}`);
  await page.goto(cluster.url + url);
  await message(page, "hello").waitFor();
  await count(1);
});

test("a real ntfy gets a push with its token, and names and text only on request", async (t) => {
  const cluster = await startCluster(t);
  const place = await temporaryDirectory(t);
  const token = `tk_${"a".repeat(29)}`;
  const [node] = cluster.nodes;
  const ntfy = installed("ntfy", "SAMIRA_TEST_NTFY");
  const [hash] = (await run(ntfy, ["user", "hash"], { input: "secret\nsecret\n" })).match(/\$\S+/);
  const env = { NTFY_AUTH_FILE: join(place, "auth"), NTFY_AUTH_DEFAULT_ACCESS: "read-only", NTFY_AUTH_USERS: `chat:${hash}:admin`, NTFY_AUTH_TOKENS: `chat:${token}` };
  const address = await startNtfy(t, { env });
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

test("a real ntfy gets an alarm until each person has answered, whatever their settings, and across a failover", async (t) => {
  // With this delay, an alarm is repeated every second.
  const cluster = await startCluster(t, { nodes: 3, env: { SAMIRA_TEST_PUSH_DELAY_MS: 50 } });
  const [leader] = cluster.nodes;
  const address = await startNtfy(t);
  await leader.command("push", "ntfy", `http://${address}`, "--with-text");
  const head = await cluster.user("head");
  const users = {};
  const topics = {};
  for (const name of ["plain", "quiet", "paused", "blocking"]) {
    users[name] = await cluster.user(name);
    const { topic } = await users[name].ask("set_push", { ntfy: true, paused: name === "paused" });
    topics[name] = topic;
  }
  const names = Object.keys(users);
  const room = await createAlarmRoom(cluster, head, "School", Object.values(users));
  const silentRoom = await createAlarmRoom(cluster, head, "Lockdown", Object.values(users), { silent: true });
  const minute = Math.floor(Date.now() / 60_000);
  await users.quiet.write("quiet_hours", { start: (minute + 1439) % 1440, end: (minute + 60) % 1440, offset: 0 });
  await users.blocking.write("block", { user: head.id, on: true });

  const RINGING = "5 🚨 Alarm in #School: head: Fire";
  const ENDED = "4 Alarm ended in #School: Ended by head.";
  const SILENT = "2 🚨 Alarm in #Lockdown: head: Hide";
  const pushes = async (name) => {
    const lines = (await (await fetch(`${topics[name]}/json?poll=1`)).text()).split("\n").filter(Boolean);
    const messages = lines.map((line) => JSON.parse(line)).filter(({ event }) => event === "message");
    return messages.map(({ priority, title, message }) => `${priority} ${title}: ${message}`);
  };
  const count = async (name, push) => (await pushes(name)).filter((it) => it === push).length;
  const waitForMore = async (name, push, more) => {
    const before = await count(name, push);
    await waitFor(`${more} more pushes to ${name}`, async () => (await count(name, push)) >= before + more);
  };

  const { number } = await head.write("alarm", { conversation: room, text: "Fire" });
  for (const name of names) await waitFor(`the push to ${name}`, () => count(name, RINGING));
  await users.plain.write("answer", { conversation: room, number, answer: SAFE });
  // A push that was on its way may arrive after the answer.
  await waitForMore("quiet", RINGING, 2);
  const pushesUntilAnswer = await count("plain", RINGING);

  assert.equal((await leader.command("status")).role, "leader");
  await leader.kill();
  for (const name of ["quiet", "paused", "blocking"]) await waitForMore(name, RINGING, 2);
  assert.equal(await count("plain", RINGING), pushesUntilAnswer);

  await head.write("end_alarm", { conversation: room, number });
  for (const name of names) await waitFor(`the end at ${name}`, () => count(name, ENDED));
  // The rounds of the next alarm show that enough time has passed for a repeat of the end.
  await head.write("alarm", { conversation: silentRoom, text: "Hide" });
  await waitForMore("plain", SILENT, 3);
  for (const name of names) {
    const all = await pushes(name);
    assert.deepEqual([...new Set(all)], [RINGING, ENDED, SILENT], `${name} gets no push for the mention`);
    assert.equal(all.filter((push) => push === ENDED).length, 1);
  }
});

test("a real ntfy gets each further alert, and a call for help only for those in charge", async (t) => {
  const cluster = await startCluster(t, { env: { SAMIRA_TEST_PUSH_DELAY_MS: 50 } });
  await cluster.nodes[0].command("push", "ntfy", `http://${await startNtfy(t)}`, "--with-text");
  const [head, ann, ben] = [await cluster.user("head"), await cluster.user("ann"), await cluster.user("ben")];
  const pushesTo = async (user) => {
    const { topic } = await user.ask("set_push", { ntfy: true });
    return async () => (await fetch(`${topic}/json?poll=1`)).text();
  };
  const [ofHead, ofBen] = [await pushesTo(head), await pushesTo(ben)];
  const conversation = await createAlarmRoom(cluster, head, "School", [ann, ben]);

  const { number } = await head.write("alarm", { conversation, text: "Fire" });
  await ben.write("answer", { conversation, number, answer: SAFE });
  await ann.write("answer", { conversation, number, answer: NEEDS_HELP });
  await waitFor("the call for help", async () => /Help needed in #School.*"message":"ann"/.test(await ofHead()));
  await head.write("alarm", { conversation, text: "Gas" });
  await waitFor("the second alert", async () => (await ofBen()).includes("head: Gas"));
  assert.doesNotMatch(await ofBen(), /help/i);
});

test("Firefox shows an alarm while its page is closed, and then its end in its place", async (t) => {
  const { cluster, node, service, bob } = await startSite(t);
  const page = await (await startFirefox(t, { firefoxUserPrefs: service.firefoxUserPrefs })).open(cluster.url);
  await signUp(page, "ann");
  await subscriptions(node, 2);
  await page.goto(`${cluster.url}/trust/style.css`);
  const room = await createAlarmRoom(cluster, bob, "School", [await cluster.device("ann")]);
  const waitForOnly = (text) => waitFor(text, async () => (await shown(page)).join() === text);

  const { number } = await bob.write("alarm", { conversation: room, text: "Fire" });
  const raisedMs = Date.now();
  await waitForOnly("🚨 Alarm in #School: bob: Fire");
  t.diagnostic(`shown after ${Date.now() - raisedMs} ms`);
  await bob.write("end_alarm", { conversation: room, number });
  await waitForOnly("Alarm ended in #School: Ended by bob.");
});

test("Chromium keeps a pushed alarm on the screen until it is answered, and vibrates unless it is silent", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const browser = await startBrowser(t, { ...PHONE, permissions: ["notifications"] });
  const page = await browser.open(cluster.url);
  await signUp(page, "ann");
  await page.waitForFunction(() => navigator.serviceWorker.controller);
  await page.goto(`${cluster.url}/trust/style.css`);
  const ann = await cluster.device("ann");
  const conversation = await createAlarmRoom(cluster, bob, "School", [ann]);
  const { number } = await bob.write("alarm", { conversation });
  const devtools = await browser.context.newCDPSession(page);
  await devtools.send("ServiceWorker.enable");
  const [worker] = browser.context.serviceWorkers();

  const push = async (title, more) => {
    const data = JSON.stringify({ conversation, number, title, ...more });
    await devtools.send("ServiceWorker.deliverPushMessage", { origin: cluster.url, registrationId: "0", data });
    const find = async (title) => {
      const found = (await registration.getNotifications()).find((it) => it.title === title);
      return found && { stays: found.requireInteraction, alerts: found.renotify, vibrates: found.vibrate.length > 0 };
    };
    return waitFor(title, () => worker.evaluate(find, title));
  };
  assert.deepEqual(await push("silent", { alarm: "ringing", silent: true }), { stays: true, alerts: true, vibrates: false });
  assert.deepEqual(await push("ended", { alarm: "ended", silent: false }), { stays: false, alerts: true, vibrates: false });
  assert.deepEqual(await push("ended again", { alarm: "ended", silent: false }), { stays: false, alerts: false, vibrates: false });
  for (const title of ["first", "repeat"]) {
    assert.deepEqual(await push(title, { alarm: "ringing", silent: false }), { stays: true, alerts: true, vibrates: true });
  }
  await push("message", { alarm: null });
  assert.deepEqual((await shown(page)).sort(), ["message: New message", "repeat: New message"]);

  await page.goto("about:blank");
  // Only a real click may open a window.
  const url = await worker.evaluate((tag) => new Promise((resolve) => ((clients.openWindow = resolve), open({ tag }))), `alarm-${conversation}`);
  assert.equal(url, `/?c=${conversation}`);
  await ann.write("answer", { conversation, number, answer: SAFE });
  await page.goto(cluster.url + url);
  await waitFor("the page to close the notification", async () => !(await shown(page)).includes("repeat: New message"));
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
    const texts = { title: `#${name}`, title_wording: null, body: "bob: hello", body_wording: null };
    received[name] = channel.received;
    expected[name] = isPushed ? [{ conversation, number, ...texts, silent: false, alarm: null }] : [];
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

test("a push that Edge's service has throttled is retried", async (t) => {
  const { cluster, service, bob } = await startSite(t, { speed: 100 });
  const phone = await service.subscribe(await cluster.user("ann"));
  for (const failure of [[406], [200, { "x-wns-status": "channelthrottled" }], [201, { "x-wns-notificationstatus": "channelThrottled" }]]) {
    Object.assign(phone, { failure, attempts: 0 });
    await bob.send("ann", `after ${failure[0]}`);
    await waitFor("an attempt", () => phone.attempts > 0);
    phone.failure = undefined;
    assert.equal((await phone.next()).body, `after ${failure[0]}`);
  }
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
