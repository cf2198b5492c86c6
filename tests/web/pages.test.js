// The pages around the conversation: login, list, settings, rooms and administration, banners and notifications.

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  PASSWORD,
  PHONE,
  accessibilityViolations,
  composer,
  conversations,
  message,
  openConversation,
  send,
  signUp,
  startBrowser,
  startCluster,
  waitFor,
} from "./harness.js";
import { button, choose, chooseInMenu, chooseMenuItem, openTab, panel, seed, tour } from "./support/tour.js";

const field = (page, label) => page.getByLabel(label, { exact: true });

test("an invited user writes in a room on a phone, and goes on after the page's node is killed", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const [first] = cluster.nodes;
  const teacher = await cluster.user("teacher");
  const room = await teacher.createRoom("Class 7b");
  const { link } = await first.command("invite", "create", "--room", "Class 7b");
  const page = await (await startBrowser(t, PHONE)).open(first.url + "/" + new URL(link).hash);

  await page.getByText("You are invited").waitFor();
  await page.reload();
  await page.getByText("You are invited").waitFor();
  await signUp(page, "pupil");
  assert.equal(new URL(page.url()).hash, "", "the code stays in the address bar");
  await send(page, "Good morning");
  await teacher.waitForText(room, "Good morning");

  // The reload below needs the service worker, which can be installed only from the page's own node. It need not
  // control this page: Chromium does not let it claim one that was loading while it became active.
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => true));
  await first.kill();
  await send(page, "Still here");
  assert.deepEqual(await teacher.waitForText(room, "Still here"), ["Good morning", "Still here"]);
  await teacher.send(room, "So am I");
  await message(page, "So am I").waitFor();

  await t.test("a reload keeps the conversation open", async () => {
    await page.reload();
    await message(page, "So am I").waitFor();
  });

  await t.test("the browser's Back button leaves one layer at a time", async () => {
    await chooseInMenu(page, "Conversation menu", "Search this conversation");
    await page.getByRole("region", { name: /^Search/ }).waitFor();
    await page.goBack();
    await message(page, "So am I").getByText("So am I").tap();
    await page.getByRole("menu").waitFor();
    await page.goBack();
    await page.getByRole("menu").waitFor({ state: "detached" });
    await conversations(page).waitFor();
    const entry = await page.evaluate(() => history.state);
    await openConversation(page, "Class 7b");
    await button(page, "Back").click();
    await waitFor("the page's own button to leave the history entry", () => page.evaluate((entry) => history.state === entry, entry));
  });
});

test("no page has a serious accessibility violation", async (t) => {
  const cluster = await startCluster(t);
  const page = await (await startBrowser(t)).open("about:blank");
  const link = await seed(cluster, page);
  // The pages share their widgets, so taking turns covers each theme at a third of the cost.
  const themes = ["dark", "light", "contrast"];
  const violations = [];
  await tour(cluster, link, page, async (name) => {
    themes.push(themes.shift());
    await page.evaluate((theme) => (document.documentElement.dataset.theme = theme), themes[0]);
    violations.push(...(await accessibilityViolations(page)).map((line) => `${name}, ${themes[0]}: ${line}`));
  });
  assert.deepEqual(violations, []);
});

test("a user's session", async (t) => {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t, { permissions: ["notifications", "clipboard-read", "clipboard-write"] });
  const page = await browser.open(cluster.url);
  await signUp(page, "ann");
  const ann = await cluster.device("ann");
  const bob = await cluster.user("bob");

  await t.test("markup in names, topics and texts appears as text", async () => {
    const [nickname, name] = ["<img src=x onerror=alert`1`>", "<b>room</b>"];
    const [topic, text] = ['"><svg onload=alert(2)>', "<script>alert(3)</script> &amp; <i>x</i>"];
    const eve = await cluster.user("eve", undefined, { nickname });
    const room = await eve.createRoom(name, [ann], { topic });
    await conversations(page).getByText(`${nickname} added you`, { exact: true }).waitFor();
    await eve.send(room, text);
    await openConversation(page, name);
    await conversations(page).getByText(`${nickname}: ${text}`, { exact: true }).waitFor();
    await message(page, text).getByText(nickname, { exact: true }).waitFor();
    await button(page, "Members").click();
    const members = await panel(page, "Members");
    await members.getByText(topic).waitFor();
    await members.getByText(nickname, { exact: true }).waitFor();
    assert.equal(await page.locator("body :is(img, b, i, script, [onload])").count(), 0);
  });

  await t.test("a message in the background is counted in the title, and raises a notification and a sound", async () => {
    await page.evaluate(async () => {
      await navigator.serviceWorker.ready;
      globalThis.alerts = [];
      ServiceWorkerRegistration.prototype.showNotification = async (title, { body }) => alerts.push(`${title}: ${body}`);
      OscillatorNode.prototype.start = function (...args) {
        globalThis.hasSounded = true;
        AudioScheduledSourceNode.prototype.start.apply(this, args);
      };
      // Playwright makes every page believe that it has focus.
      document.hasFocus = () => false;
      dispatchEvent(new Event("blur"));
    });
    await bob.sendAll("ann", ["one", "two"]);
    await page.waitForFunction(() => document.title.startsWith("(2) ") && alerts.at(-1) === "bob: two" && hasSounded);
    await page.evaluate(() => (delete document.hasFocus, dispatchEvent(new Event("focus"))));
    await openConversation(page, "bob");
    await waitFor("the count to go", async () => (await page.title()) === "bob – Samira");
  });

  await t.test("the keyboard searches, opens and pins", async () => {
    await page.keyboard.press("Control+k");
    await page.keyboard.type("eve");
    await conversations(page).getByText("@eve").waitFor();
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    await waitFor("the conversation to open", async () => (await page.title()).startsWith("<img"));
    // A new conversation opens at once, but can be pinned only after a server has created it.
    const pin = page.getByRole("menuitem", { name: "Pin conversation" });
    await waitFor("the menu to offer the pin", async () => {
      await button(page, "Conversation menu").press("Enter");
      await page.getByRole("menu").waitFor();
      const more = page.getByRole("menuitem", { name: "More", exact: true });
      if (await more.isVisible()) await more.press("ArrowRight");
      return (await pin.isVisible()) || page.keyboard.press("Escape");
    });
    await pin.press("Enter");
    await conversations(page).getByRole("button", { name: /^<img.* pinned/ }).waitFor();
  });

  await t.test("an administrator creates an invitation and changes the policy", async () => {
    await cluster.nodes[0].command("account", "promote", "ann");
    await openTab(page, "Admin");
    await choose(page, "Invitations");
    await choose(page, "Invite people");
    await field(page, "Number of people").fill("0");
    await page.keyboard.press("Enter");
    await page.getByText(/^Enter a number from 1/).waitFor();
    await field(page, "Number of people").fill("2");
    await button(page, "Create link").click();
    await page.getByRole("img", { name: "QR code of the link" }).waitFor();
    await button(page, "Copy link").click();
    await button(page, "Copied").waitFor();
    const link = new URL(await page.evaluate(() => navigator.clipboard.readText()));
    assert.equal(link.origin, cluster.url);
    assert.match(link.hash, /^#\w{26}\/\w{26}$/, "other clients need the pin");

    await openTab(page, "Admin");
    await choose(page, "Policy");
    await page.getByRole("radio", { name: /^By invitation/ }).click();
    await page.getByRole("radio", { name: /^By invitation/, checked: true }).waitFor();
    await assert.rejects(cluster.user("uninvited"), /invitation/);
    await cluster.user("invited", undefined, { invitation: link.hash.split("/").at(-1) });
  });

  await t.test("settings are saved, and the theme survives a reload", async () => {
    await openTab(page, "Settings");
    await field(page, "Display name").fill("Ann Lee");
    await page.keyboard.press("Enter");
    await page.getByText("Saved.").waitFor();
    assert.equal((await bob.ask("users", { pattern: "ann" })).people[0].nickname, "Ann Lee");
    await page.getByRole("radio", { name: "Light" }).check();
    await page.reload();
    await conversations(page).getByRole("heading", { name: "Ann Lee" }).waitFor();
    assert.equal(await page.evaluate(() => getComputedStyle(document.body).backgroundColor), "rgb(255, 255, 255)");

    await openTab(page, "Settings");
    const revoke = button(page.getByRole("group", { name: "Devices" }), "Log out");
    await revoke.click();
    await revoke.waitFor({ state: "detached" });
    await button(page, "Change password…").click();
    await field(page, "Current password").fill(PASSWORD);
    await field(page, "New password").fill("another one");
    await field(page, "Confirm new password").fill("another one");
    await button(page, "Change password").click();
    await page.getByText(/^Changed\./).waitFor();
    assert.equal(await page.locator("input[type=password]").count(), 0);
    await assert.rejects(cluster.device("ann"));
  });

  await t.test("logging out asks first, and leaves no message in the page", async () => {
    await openConversation(page, "bob");
    await composer(page).fill("a draft for bob");
    await openTab(page, "Settings");
    await button(page.getByRole("group", { name: "Account" }), "Log out").click();
    const prompt = page.getByRole("alertdialog");
    // A click right after the prompt has appeared is ignored, as the second half of a double click.
    await waitFor("the logout", () => prompt.evaluateAll((all) => all.map((one) => one.querySelector(".danger").click()).length === 0));
    await field(page, "Username").waitFor();
    assert.doesNotMatch(await page.locator("body").textContent(), /bob|alert/);
    assert.equal(await page.locator("textarea").inputValue(), "");
  });

  await t.test("a reset link sets a new password", async () => {
    await page.goto((await cluster.nodes[0].command("account", "reset", "bob")).link);
    await page.getByText("Choose a new password for bob").waitFor();
    await field(page, "New password").fill("a third one");
    await button(page, "Set password").click();
    await conversations(page).getByText("Ann Lee").waitFor();
  });

  await t.test("a browser without WebAssembly is told so", async () => {
    const old = await browser.context.newPage();
    await old.addInitScript(() => delete globalThis.WebAssembly);
    await old.goto(cluster.url);
    await old.getByRole("alert").getByText("This browser cannot run Samira.").waitFor();
  });
});

test("a pupil who was insulted and removed reports it, and the teacher sees that it was edited", async (t) => {
  const cluster = await startCluster(t);
  const [node] = cluster.nodes;
  const enter = async (name) => {
    const page = await (await startBrowser(t)).open(node.url);
    await signUp(page, name);
    return page;
  };
  const [pupil, teacher, bully] = [await enter("pupil"), await enter("teacher"), await cluster.user("bully")];
  await node.command("account", "promote", "teacher");
  const { user_id: id } = await node.command("account", "show", "pupil");
  const conversation = await bully.createRoom("Trap", [{ id }], { public: false });
  const { number } = await bully.send(conversation, "You are stupid");
  await bully.write("edit", { conversation, number, text: "You are nice" });
  await openConversation(pupil, "Trap");
  await message(pupil, "You are nice").waitFor();
  await bully.write("set_role", { conversation, users: [id], role: 2 });
  await conversations(pupil).getByText("not a member").waitFor();

  await message(pupil, "You are nice").getByText("You are nice").click({ button: "right" });
  await chooseMenuItem(pupil, "Report…");
  await button(pupil, "Send report").click();
  await panel(pupil, "Report sent");
  await openTab(teacher, "Admin");
  await choose(teacher, "Reports");
  await choose(teacher, "@bully in Trap");
  await teacher.getByText("The message was edited before it was reported.").waitFor();
});
