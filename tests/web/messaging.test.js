// Replies, edits, reactions, mentions, formatting, search and notifications (docs/user/messages.md).

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  composer,
  conversations,
  logIn,
  message,
  messages,
  openConversation,
  send,
  startBrowser,
  startCluster,
  waitFor,
} from "./harness.js";
import { installed, numbered } from "./support/device.js";
import { button, chooseInMenu, openTab, panel } from "./support/tour.js";

test("everyday messaging in a room", async (t) => {
  const cluster = await startCluster(t);
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const conversation = await bob.createRoom("lab", [ann]);
  const oldest = await bob.send(conversation, "The spare key is in drawer POL-358");
  await bob.sendAll(conversation, numbered("filler ", 300));
  const browser = await startBrowser(t, { permissions: ["notifications", "clipboard-read", "clipboard-write"] });
  const page = await browser.open(cluster.url);
  await logIn(page, "ann");
  await ann.ask("mark", { marks: [{ conversation, read: oldest.number + 300 }] });
  await openConversation(page, "lab");
  const newest = async () => (await bob.ask("history", { conversation, limit: 1 })).messages[0];
  const choose = (text, item) => chooseInMenu(page, message(page, text).last(), item);

  await t.test("a quote says that its original was deleted, and no longer shows the text", async () => {
    const { number } = await bob.send(conversation, "code 4711");
    await choose("code 4711", "Reply");
    await send(page, "thanks");
    await message(page, "thanks").getByText("code 4711").waitFor();
    await waitFor("the reply", async () => (await newest()).reply_to === number);
    await bob.write("delete", { conversation, numbers: [number] });
    await message(page, "thanks").getByText("This message was deleted.").waitFor();
    assert.doesNotMatch(await page.locator("body").textContent(), /4711/);
  });

  await t.test("the Up arrow edits the last message, and @ completes a name", async () => {
    await composer(page).press("ArrowUp");
    await composer(page).pressSequentially(", @b");
    await button(page, "@bob").waitFor();
    await composer(page).press("Tab");
    await composer(page).press("Enter");
    await messages(page).getByText("edited", { exact: true }).waitFor();
    const { text, mentions } = await newest();
    assert.deepEqual([text.trim(), mentions], ["thanks, @bob", [bob.id]]);
  });

  await t.test("a reaction is chosen by name or from the menu, counted, listed and taken back", async () => {
    const { number } = await bob.send(conversation, "it works");
    await choose("it works", "React…");
    await page.getByRole("dialog", { name: "Add a reaction" }).getByLabel("Search emoji").fill("party pop");
    await page.keyboard.press("Enter");
    await bob.write("react", { conversation, number, emoji: "🎉", on: true });
    const chip = (count, pressed) => page.getByRole("button", { name: new RegExp(`^🎉 ?${count}$`), pressed });
    await chip(2, true).click({ button: "right" });
    await (await panel(page, "Who reacted")).getByText("bob", { exact: true }).waitFor();
    await page.keyboard.press("Escape");
    await chip(2, true).click();
    await chip(1, false).waitFor();
    await choose("it works", "👍");
    await page.getByRole("button", { name: /^👍 ?1$/, pressed: true }).waitFor();
  });

  await t.test("code is copied, a link shows its target, and no image is loaded", async () => {
    await bob.send(conversation, "**bold** [bank](https://evil.example/) ![x](https://evil.example/x.png)\n```\nls *\n```");
    const last = messages(page).filter({ hasText: "ls *" });
    await button(last, "Copy").click();
    await waitFor("the code", async () => (await page.evaluate(() => navigator.clipboard.readText())).trim() === "ls *");
    assert.match(await last.textContent(), /bold bank.*https:\/\/evil\.example\//);
    assert.equal(await last.locator("img").count(), 0);
  });

  await t.test("a search jumps to an old message, and its hits stay unless the window is narrow", async () => {
    await bob.send("ann", "hello");
    await openConversation(page, "bob");
    await page.keyboard.press("Control+f");
    await (await panel(page, "Search here")).getByText("Search all conversations").click();
    const search = await panel(page, "Search messages");
    await search.getByLabel("Words to find").fill("pol-358 from:bob");
    await search.getByText("POL-358", { exact: true }).click();
    const found = message(page, "The spare key is in drawer POL-358");
    await waitFor("it to be in view", async () => (await found.count()) && (await found.boundingBox())?.y > 0);
    assert.equal(await search.locator(":focus").count(), 1);
    const wide = page.viewportSize();
    await page.setViewportSize({ width: 900, height: wide.height });
    await found.waitFor({ state: "hidden" });
    await search.getByText("POL-358", { exact: true }).click();
    await search.waitFor({ state: "hidden" });
    await page.setViewportSize(wide);
  });

  await t.test("only a mention notifies after that is chosen, until it is read elsewhere", async () => {
    await button(page, "Conversation menu").click();
    await page.getByRole("menuitem", { name: "Notifications…" }).click();
    const level = (await panel(page, "Notifications")).getByRole("radio", { name: "Mentions only" });
    await level.click();
    await waitFor("the choice", () => level.isChecked());
    await openConversation(page, "bob");
    await installed(page);
    await page.waitForFunction(() => !document.title.startsWith("("));
    await page.evaluate(() => {
      globalThis.shown = [];
      globalThis.listings = 0;
      const { prototype } = ServiceWorkerRegistration;
      prototype.showNotification = async (title, { body, tag }) => shown.push({ body, tag, close: () => shown.pop() });
      prototype.getNotifications = async () => (listings++, [...shown]);
    });
    const { number } = await bob.write("send", { conversation, text: "@ann look", mentions: [ann.id] });
    await bob.send(conversation, "plain");
    await conversations(page).getByText("@1").waitFor();
    await page.waitForFunction(() => shown.length === 1 && shown[0].body === "bob: @ann look");
    assert.equal(await page.evaluate(() => listings), 0, "Chromium would lose track of a notification that appears meanwhile");
    await ann.ask("mark", { marks: [{ conversation, read: number + 1 }] });
    await page.waitForFunction(() => shown.length === 0);
    await conversations(page).getByText("@1").waitFor({ state: "detached" });
  });
});

test("People shows who is online, also without a direct conversation", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  await bob.createRoom("lab", [await cluster.user("ann")]);
  await bob.ask("sync");
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openTab(page, "People");
  const dot = page.getByRole("button", { name: "@bob" }).locator(".online");
  await dot.waitFor();
  bob.close();
  await dot.waitFor({ state: "detached" });
});
