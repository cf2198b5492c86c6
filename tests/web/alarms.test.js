// Alarms in the browser (docs/adr/0079-alarms.md). Their pushes are tested in push.test.js.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";

import { PHONE, composer, logIn, look, message, openConversation, startBrowser, startCluster, waitFor } from "./harness.js";
import { FIRST_ANSWER, NEEDS_HELP, SAFE, createAlarmRoom } from "./support/alarms.js";
import { installed } from "./support/device.js";
import { sendPhotos } from "./support/media.js";
import { button, choose, chooseInMenu, confirm, panel } from "./support/tour.js";

/** The roles with which `set_role` adds somebody to a room, and promotes them. */
const MEMBER = 3;
const MODERATOR = 4;
const OWNER = 5;

const banners = (page) => page.getByRole("region", { name: "Alarms", exact: true }).and(page.locator(".alarms"));
const banner = (page, text) => banners(page).locator(".alarm").filter({ hasText: text });
const notifications = (page) => page.evaluate(async () => (await (await navigator.serviceWorker.ready).getNotifications()).map(({ title }) => title));

/** Presses an answer once it has stopped ignoring presses. */
const answer = (page, name) => button(banners(page), name).and(page.locator("[aria-disabled=false]")).click();

/** Starts a browser whose tabs count their sounds, and logs in. */
async function startDevice(t, cluster, name, options) {
  const browser = await startBrowser(t, { permissions: ["notifications"], ...options });
  await browser.context.addInitScript(() => {
    const sounds = (globalThis.sounds = { looping: 0, started: 0 });
    const count = (prototype, method, change) => {
      const real = prototype[method];
      prototype[method] = function (...args) {
        change(this);
        return real.apply(this, args);
      };
    };
    count(AudioBufferSourceNode.prototype, "start", (source) => (sounds.started++, (sounds.looping += source.loop)));
    count(AudioScheduledSourceNode.prototype, "start", () => sounds.started++);
    count(AudioScheduledSourceNode.prototype, "stop", (source) => (sounds.looping -= source.loop === true));
  });
  const page = await browser.open(cluster.url);
  await logIn(page, name);
  await installed(page);
  return { browser, page };
}

/** Waits until exactly so many of the tabs are looping the sound. */
function waitForRinging(tabs, expected) {
  return waitFor(`${expected} tabs to ring`, async () => {
    const counts = await Promise.all(tabs.map((tab) => tab.evaluate(() => sounds.looping)));
    return counts.reduce((sum, count) => sum + count) === expected;
  });
}

/** Whether a tap in the middle of an element would reach it, without any scrolling. */
function isInReach(locator) {
  return locator.evaluate((element) => {
    const { x, y, width, height } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });
}

/** Checks a screen on a phone in the dark theme, and on a desktop in the light one. */
async function lookEverywhere(page, name) {
  const original = page.viewportSize();
  for (const [theme, viewport] of [["dark", PHONE.viewport], ["light", { width: 1280, height: 800 }]]) {
    await page.emulateMedia({ colorScheme: theme });
    await page.setViewportSize(viewport);
    await page.locator(`html[data-theme=${theme}]`).waitFor();
    await look(page, `${name}-${viewport.width}`);
  }
  await page.emulateMedia({ colorScheme: "dark" });
  await page.setViewportSize(original);
  await page.locator("html[data-theme=dark]").waitFor();
}

test("a teacher sets up a room, raises an alarm, follows the roll call and ends it, on slow links", async (t) => {
  const cluster = await startCluster(t);
  const teacher = await cluster.user("teacher", undefined, { nickname: "Mira Kovac" });
  await cluster.nodes[0].command("account", "promote", "teacher");
  const pupils = [];
  for (const first of ["Aya", "Jonas", "Priya", "Sam", "Lena", "Mucyo", "Omar"]) {
    for (const last of ["Berg", "Nair", "Okafor", "Tanaka"]) {
      pupils.push(await cluster.user(`${first}_${last}`.toLowerCase(), undefined, { nickname: `${first} ${last}` }));
    }
  }
  const room = await teacher.createRoom("Class 7b", [...pupils, await cluster.user("ann")], { public: false });
  const { page, browser } = await startDevice(t, cluster, "teacher", { ...PHONE, proxy: true });
  const ann = await startDevice(t, cluster, "ann", { ...PHONE, proxy: true });

  await openConversation(page, "Class 7b");
  await chooseInMenu(page, "Conversation menu", "Room settings");
  await choose(page, "Alarms");
  await page.getByRole("radio", { name: "Roll call" }).click();
  await lookEverywhere(page, "settings");
  await button(page, "Save").click();
  await page.getByText("Saved").waitFor();
  await page.goto(`${cluster.url}/?c=${room}`);
  await button(page, "Raise alarm").waitFor();
  await lookEverywhere(page, "header");
  await page.getByRole("heading", { name: "Class 7b" }).click();
  await page.getByText("notify you until you answer").waitFor();
  await lookEverywhere(page, "details");
  await page.keyboard.press("Escape");
  for (const { proxy } of [browser, ann.browser]) proxy.setDelay(500);

  await button(page, "Raise alarm").dblclick();
  const question = await panel(page, "Raise alarm");
  await question.getByText("Alert 29 people now?").waitFor();
  await page.getByLabel("What is happening?").fill("Fire in the gym. Meet on the field.");
  await lookEverywhere(page, "raise");
  // This is what the on-screen keyboard leaves of a small phone.
  await page.setViewportSize({ width: 375, height: 330 });
  assert.ok(await isInReach(button(question, "Raise alarm")));
  await page.setViewportSize(PHONE.viewport);
  await confirm(question, "Raise alarm");
  await banner(page, "Sending…").waitFor();

  await banners(ann.page).getByRole("alert").getByText("Fire in the gym. Meet on the field.").waitFor();
  assert.match(await ann.page.title(), /^Alarm in Class 7b/);
  await waitForRinging([ann.page], 1);
  assert.equal(await page.evaluate(() => sounds.looping), 0, "an alarm does not ring for its sender");
  await lookEverywhere(ann.page, "banner");
  await answer(ann.page, "I need help");
  await waitForRinging([ann.page], 0);
  await banners(ann.page).getByRole("status").getByText("You are marked as needing help.").waitFor();
  assert.equal(await banners(ann.page).getByRole("button", { pressed: true }).innerText(), "I need help");
  await lookEverywhere(ann.page, "answered");

  const { number } = await teacher.ask("roll_call", { conversation: room });
  for (const [index, pupil] of pupils.slice(3).entries()) {
    await pupil.write("answer", { conversation: room, number, answer: index === 7 ? NEEDS_HELP : SAFE });
  }
  pupils[0].close();
  await answer(page, "I’m safe");
  await banners(page).getByRole("alert").getByText("2 need help").waitFor();
  await waitForRinging([page], 1);
  await lookEverywhere(page, "help");
  await button(banners(page), "Roll call").click();
  await waitForRinging([page], 0);
  const list = await panel(page, "Roll call");
  await list.getByText(/27 of 30 answered.*2 need help/).waitFor();
  await list.getByRole("button", { name: /Aya Berg.*Not reachable/ }).waitFor();
  assert.ok(await isInReach(list.getByRole("button", { name: "Aya Okafor" })), "all who are missing are in sight");
  await lookEverywhere(page, "roll-call");
  await choose(page, "Aya Berg");
  await lookEverywhere(page, "answer-for");
  await button(page, "Mark as safe").click();
  await list.getByText("28 of 30 answered").waitFor();

  browser.proxy.cut();
  await list.getByText("may be out of date").waitFor();
  // This notice moves the page down, and must not appear while a button is held.
  await page.getByText("No connection since").waitFor();
  await lookEverywhere(page, "stale");
  await choose(page, "End alarm…");
  await lookEverywhere(page, "end");
  await confirm(page, "End alarm");
  browser.proxy.restore();
  await banner(ann.page, "The alarm in Class 7b has ended").waitFor();
  await lookEverywhere(ann.page, "ended");
  await button(banners(ann.page), "Dismiss").click();
  await banners(ann.page).waitFor({ state: "hidden" });

  await list.getByText(/Ended/).waitFor();
  await lookEverywhere(page, "record");
  const [download] = await Promise.all([page.waitForEvent("download"), choose(page, "Save as CSV")]);
  assert.match(download.suggestedFilename(), /\.csv$/);
  const lines = (await readFile(await download.path(), "utf8")).trimEnd().split("\r\n");
  assert.equal(lines.length, 31);
  assert.match(lines[0], /^\ufeffkind,room,/);
  assert.match(lines[1], /,ann,needs_help,/);
});

test("a member's browser", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const phone = await cluster.user("ann");
  const { browser, page } = await startDevice(t, cluster, "ann", { proxy: true });
  const room = await createAlarmRoom(cluster, bob, "School", [phone]);
  await openConversation(page, "School");

  let senders = 0;
  /** Raises an alarm as a new moderator, because each may raise only three. */
  async function raise(text, { conversation = room, drill = false } = {}) {
    const sender = await cluster.user(`staff${++senders}`);
    for (const role of [MEMBER, MODERATOR]) await bob.write("set_role", { conversation, users: [sender.id], role });
    const { number } = await sender.write("alarm", { conversation, text, drill });
    return { conversation, number };
  }
  async function end(alarm) {
    await bob.write("end_alarm", alarm);
    await button(banners(page), "Dismiss").click();
  }

  await t.test("neither answers nor raises an alarm by typing, and announces it once", async () => {
    await composer(page).click();
    const alarm = await raise("Leave the building");
    const safe = button(banners(page), "I’m safe");
    await safe.and(page.locator("[aria-disabled=false]")).waitFor();
    await page.keyboard.type("still typing\n \n");
    await bob.waitForText(room, "still typing");
    const { number, count = 0 } = await bob.ask("roll_call", { conversation: room });
    assert.deepEqual({ number, count }, { number: alarm.number, count: 0 });

    await banners(page).getByRole("alert").first().evaluate((alert) => {
      globalThis.announced = alert;
      new MutationObserver(() => (globalThis.announced = undefined)).observe(alert, { subtree: true, childList: true, characterData: true });
    });
    const hasFocus = () => safe.evaluate((button) => button === document.activeElement);
    for (let presses = 0; !(await hasFocus()); presses++) {
      assert.ok(presses < 25, "the keyboard reaches the banner");
      await page.keyboard.press("Shift+Tab");
    }
    await page.keyboard.press("Enter");
    await banner(page, "You are marked as safe.").waitFor();
    assert.ok(await hasFocus());
    assert.ok(await page.evaluate(() => announced?.isConnected));
    await end(alarm);
  });

  await t.test("rings in one tab, and stops at an answer from another tab or device", async () => {
    const tabs = [await browser.open(cluster.url), await browser.open(cluster.url)];
    for (const tab of tabs) await openConversation(tab, "School");
    await raise("First");
    for (const tab of [page, ...tabs]) await banner(tab, "First").waitFor();
    await waitForRinging([page, ...tabs], 1);
    await waitFor("the notification", async () => (await notifications(page)).includes("Alarm in School"));
    await waitForRinging([page, ...tabs], 1);
    await answer(tabs.at(-1), "I’m safe");
    await waitForRinging([page, ...tabs], 0);
    await waitFor("its withdrawal", async () => !(await notifications(page)).includes("Alarm in School"));

    const alarm = await raise("Second");
    await waitForRinging([page, ...tabs], 1);
    for (const tab of tabs) await tab.close();
    await waitForRinging([page], 1);
    await phone.write("answer", { ...alarm, answer: SAFE });
    await waitForRinging([page], 0);
    await end(alarm);
  });

  await t.test("rings when it returns during an alarm, but not after the end", async () => {
    const whileOffline = async (act) => {
      browser.proxy.cut();
      await act();
      browser.proxy.restore();
      await page.evaluate(() => dispatchEvent(new Event("online")));
    };
    let alarm;
    await whileOffline(async () => (alarm = await raise("Missed")));
    await waitForRinging([page], 1);
    await end(alarm);

    const started = await page.evaluate(() => sounds.started);
    await whileOffline(async () => bob.write("end_alarm", await raise("Over")));
    await message(page, "🚨 Over").waitFor();
    await bob.send(room, "all is well");
    await message(page, "all is well").waitFor();
    assert.equal(await page.evaluate(() => sounds.started), started);
    await banner(page, "has ended").waitFor();
    await button(banners(page), "Dismiss").click();
  });

  await t.test("shows an alarm in place of a dialog, and takes an answer beside a later one", async () => {
    await sendPhotos(page, bob, room, "The way out", 1);
    const view = async () => {
      await page.getByRole("log").locator(".visual").last().click();
      await page.getByRole("dialog", { name: "Picture" }).waitFor();
    };
    await view();
    const alarm = await raise("Use the stairs");
    await page.getByRole("dialog").waitFor({ state: "hidden" });
    await button(banners(page), "I need help").and(page.locator("[aria-disabled=false]")).waitFor();
    await view();
    await look(page, "viewer");
    const { x, y } = await button(banners(page), "I need help").boundingBox();
    await page.mouse.click(x + 20, y + 20);
    await banner(page, "You are marked as needing help.").waitFor();
    await end(alarm);
  });

  await t.test("keeps the answers in reach below long texts and several banners", async () => {
    const freezer = await createAlarmRoom(cluster, bob, "Freezer", [phone], { mode: FIRST_ANSWER });
    await raise("Freezer 3 is at -9 °C", { conversation: freezer, drill: true });
    const alarm = await raise("Smoke on the second floor, do not use the lift. ".repeat(10).trim());
    await banner(page, "Smoke").waitFor();
    await lookEverywhere(page, "several");
    await page.evaluate(() => (document.documentElement.dataset.theme = "contrast"));
    for (const [width, height] of [[320, 568], [640, 400], [320, 256], [1280, 800]]) {
      await page.setViewportSize({ width, height });
      await look(page, `several-${width}x${height}`);
      for (const name of ["I’m safe", "I need help"]) assert.ok(await isInReach(button(banners(page), name)), `${name} at ${width} by ${height}`);
    }
    await end(alarm);
    await answer(page, "I’m on it");
    await button(banner(page, "You are on it."), "Dismiss").click();
    assert.equal((await bob.ask("roll_call", { conversation: freezer })).count, 1);
  });

  await t.test("makes no sound at all during a silent alarm", async () => {
    const lockdown = await createAlarmRoom(cluster, bob, "Lockdown", [phone], { silent: true });
    const started = await page.evaluate(() => sounds.started);
    await raise("Hide", { conversation: lockdown });
    await banner(page, "Silent alarm in Lockdown").waitFor();
    await raise("Loud");
    await bob.send("ann", "where are you?");
    await waitFor("the message's notification", async () => (await notifications(page)).includes("bob"));
    const isSilent = await page.evaluate(async () => (await (await navigator.serviceWorker.ready).getNotifications()).every(({ silent }) => silent));
    assert.ok(isSilent);
    assert.equal(await page.evaluate(() => sounds.started), started);
  });
});

test("without a majority the sender is warned after five seconds", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const bob = await cluster.user("bob");
  await createAlarmRoom(cluster, bob, "School", [await cluster.user("ann")]);
  const { page } = await startDevice(t, cluster, "ann", PHONE);
  await openConversation(page, "School");
  await button(page, "Raise alarm").click();
  const question = await panel(page, "Raise alarm");
  for (const node of cluster.nodes.slice(1)) await node.kill();

  await confirm(question, "Raise alarm");
  const raisedMs = performance.now();
  await banners(page).getByRole("alert").getByText("Not sent. Warn people another way.").waitFor();
  const delayMs = Math.round(performance.now() - raisedMs);
  t.diagnostic(`warned after ${delayMs} ms`);
  // The view model's own test has the exact time. This one leaves a margin for a loaded machine.
  assert.ok(delayMs < 8_000);
  await lookEverywhere(page, "not-sent");
});

test("on a screen of 320 px, every alert is seen and answered, and the record stays", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob", undefined, { nickname: "Bob Lindqvist" });
  const ann = await cluster.user("ann");
  const sam = await cluster.user("sam", undefined, { nickname: "Sam Okafor" });
  const school = await createAlarmRoom(cluster, bob, "School", [ann, sam]);
  const freezers = await createAlarmRoom(cluster, bob, "Freezers", [ann, sam], { mode: FIRST_ANSWER });
  await bob.write("set_role", { conversation: school, users: [ann.id], role: OWNER });
  const { page, browser } = await startDevice(t, cluster, "ann", { ...PHONE, viewport: { width: 320, height: 568 }, proxy: true });
  await openConversation(page, "School");

  await sam.write("alarm", { conversation: freezers, text: "Freezer 1 is warm" });
  await sam.write("alarm", { conversation: freezers, text: "Freezer 2 is on fire" });
  await banner(page, /Freezer 2 is on fire.*Freezer 1 is warm.*2 alerts/s).waitFor();
  await look(page, "two-alerts");

  const { number } = await bob.write("alarm", { conversation: school, text: "Leave the building" });
  await banner(page, "Leave the building").waitFor();
  browser.proxy.cut();
  await answer(page, "I need help");
  await waitFor("the unanswered alarm to come first", () => isInReach(button(banners(page), "I’m on it")));
  await look(page, "unanswered-first");
  browser.proxy.restore();
  await page.evaluate(() => dispatchEvent(new Event("online")));
  await answer(page, "I’m on it");
  await banner(page, "You are on it.").waitFor();
  await look(page, "on-it");
  await button(banners(page), "Dismiss").click();

  await sam.write("answer", { conversation: school, number, answer: NEEDS_HELP });
  await waitFor("the notification", async () => (await notifications(page)).includes("Help needed in School"));
  await look(page, "call-for-help");
  await button(banners(page), "Roll call").click();
  const list = await panel(page, "Roll call");
  const top = async (name) => (await list.getByRole("button", { name }).boundingBox()).y;
  assert.ok((await top(/Sam Okafor/)) < (await top("End alarm…")));
  await look(page, "small-roll-call");

  await bob.write("end_alarm", { conversation: school, number });
  await banner(page, "has ended").waitFor();
  await page.goto(`${cluster.url}/?c=${school}`);
  await banner(page, /has ended.*2 need help/s).waitFor();
  await look(page, "all-clear-after-reload");
  await button(banners(page), "Dismiss").click();

  await chooseInMenu(page, "Conversation menu", "Past alarms");
  await page.getByText("2 of 3 answered · 2 need help").waitFor();
  await look(page, "past-alarms");
  await page.getByRole("button", { name: /Leave the building/ }).click();
  await page.getByText("Erase roll call…").waitFor();
  await look(page, "past-roll-call");
  await choose(page, "Erase roll call…");
  await look(page, "erase");
  await confirm(page, "Erase roll call");
  await page.getByText("This room has had no alarm.").waitFor();

  await page.reload();
  await message(page, "🚨 Leave the building").waitFor();
  assert.ok(await banners(page).isHidden());
});
