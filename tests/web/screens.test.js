// Threads, the emoji picker, menus, the header and the gestures of a phone (docs/user/messages.md).

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE, composer, conversations, logIn, look, message, messages, openConversation, startBrowser, startCluster, waitFor } from "./harness.js";
import { numbered } from "./support/device.js";
import { button, choose, chooseInMenu, panel } from "./support/tour.js";

const ROUND_TRIP_MS = 1000;

/** Ann and Bob are in the room "lab". Ann has not logged in yet. */
async function startScene(t, options) {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const bob = await cluster.user("bob");
  const topic = `${"Boards, probes and the cold room. ".repeat(4)}The rota is at https://example.org/rota`;
  const conversation = await bob.createRoom("lab", [ann], { topic });
  const browser = await startBrowser(t, { permissions: ["clipboard-read", "clipboard-write"], ...options });
  const page = await browser.open(cluster.url);
  const newest = async () => (await bob.ask("history", { conversation, limit: 1 })).messages[0];
  const waitForNewest = (text) => waitFor(`"${text}" to be stored`, async () => (await newest()).text === text && newest());
  return { cluster, ann, bob, conversation, browser, page, waitForNewest };
}

test("on a slow link, an old pin leads to a thread whose replies are far apart", async (t) => {
  const { ann, bob, conversation, browser, page, waitForNewest } = await startScene(t, { proxy: true });
  const { number: original } = await bob.send(conversation, "Who has the spare probe?");
  await bob.write("pin_message", { conversation, number: original, pinned: true });
  const reply = (user, text, number) => user.write("send", { conversation, text, reply_to: number });
  const { number: first } = await reply(ann, "Not **me**", original);
  await bob.sendAll(conversation, numbered("filler ", 400));
  await reply(bob, "Are you sure?", first);
  const { number: last } = await bob.sendAll(conversation, numbered("more filler ", 300));
  await ann.ask("mark", { marks: [{ conversation, read: last }] });
  await logIn(page, "ann");
  browser.proxy.setDelay(ROUND_TRIP_MS / 2);
  await openConversation(page, "lab");

  await page.getByRole("button", { name: "Pinned message Who has the spare probe?" }).click();
  await button(page, "2 replies").first().click();
  await page.getByRole("heading", { name: "Thread" }).waitFor();
  await page.keyboard.type("Found it");
  await page.keyboard.press("Enter");
  const thread = page.locator(".conversation");
  await messages(thread).filter({ hasText: "Are you sure?" }).waitFor();
  assert.equal((await waitForNewest("Found it")).reply_to, original);
  await thread.getByRole("log").getByText("3 replies").waitFor();
  assert.equal(await messages(thread).count(), 4);
  await look(page, "thread");

  await page.keyboard.type("half a thought");
  await page.goBack();
  await page.getByText("Replying to bob").waitFor();
  assert.equal(await composer(page).inputValue(), "half a thought");
  await message(page, "filler 1").waitFor();
});

test("emoji, menus and the header", async (t) => {
  const { cluster, bob, conversation, page, waitForNewest } = await startScene(t);
  await cluster.user("cyd");
  await logIn(page, "ann");
  await openConversation(page, "lab");

  await t.test("the picker stays open while the user writes, and keeps the skin tone", async () => {
    await button(page, "Emoji").click();
    const picker = page.getByRole("dialog", { name: "Emoji" });
    await button(picker, "Skin tone: Default").click();
    await button(picker, "Skin tone: Medium").click();
    await button(picker, "thumbs up").first().click();
    await page.keyboard.type(" from ");
    await button(picker, "Flags").click();
    await button(picker, "flag: Sweden").click();
    await look(page, "emoji");
    await page.keyboard.press("Enter");
    await waitForNewest("👍🏽 from 🇸🇪");
    await picker.waitFor({ state: "detached" });

    await page.reload();
    await button(page, "Emoji").press("Enter");
    await page.keyboard.type("waving");
    for (const key of ["ArrowDown", "Enter", "Escape", "Enter"]) await page.keyboard.press(key);
    await waitForNewest("👋🏽");
  });

  await t.test("a copied link is confirmed, and is on the second page of the menu", async () => {
    const { number } = await bob.send(conversation, "one");
    await message(page, "one").click({ button: "right" });
    await look(page, "message-menu");
    assert.ok((await page.locator(".items [role=menuitem]:visible").count()) <= 7);
    await page.getByRole("menuitem", { name: "More" }).press("ArrowRight");
    await page.getByRole("menuitem", { name: "Copy link" }).press("Enter");
    await page.getByRole("status").getByText("Link copied").waitFor();
    assert.ok((await page.evaluate(() => navigator.clipboard.readText())).endsWith(`m=${number}`));
  });

  await t.test("a conversation is marked as unread from a message on, and opens there", async () => {
    await bob.sendAll(conversation, ["two", "three"]);
    await chooseInMenu(page, message(page, "two"), "Mark unread from here");
    await conversations(page).getByText("2 unread").waitFor({ state: "attached" });
    await page.reload();
    await openConversation(page, "lab");
    await message(page, "two").getByText("2 new").waitFor();
  });

  await t.test("a selection is forwarded in its order", async () => {
    await chooseInMenu(page, message(page, "three"), "Select");
    await message(page, "one").click();
    await button(page, "Forward…").click();
    await (await panel(page, "Forward to")).getByLabel("Search people and rooms").fill("bob");
    await choose(page, "@bob");
    await button(await panel(page, "Forward to"), "Send").click();
    assert.deepEqual(await bob.waitForText("ann", "three"), ["one", "three"]);
    await button(page, "Done").click();
  });

  await t.test("the header leads to the whole topic, and a room is told of an unpinned message", async () => {
    await page.getByRole("heading", { name: "lab" }).click();
    await button(await panel(page, "Topic"), "https://example.org/rota").waitFor();
    await chooseInMenu(page, message(page, "one"), "Pin");
    await page.getByRole("button", { name: "Pinned message one" }).waitFor();
    await chooseInMenu(page, message(page, "one"), "Unpin");
    await page.getByRole("log").getByText(/unpinned a message/).waitFor();
    await button(page, "Pinned messages").waitFor({ state: "detached" });
    await composer(page).pressSequentially("thanks @zed, see you");
    await page.getByText(/will not notify anybody/).waitFor();
    await look(page, "topic");
  });
});

test("on a phone, a swipe replies and a long press opens a menu", async (t) => {
  const { bob, conversation, browser, page } = await startScene(t, PHONE);
  await bob.send(conversation, "Lunch at noon?");
  await logIn(page, "ann");
  const devtools = await browser.context.newCDPSession(page);
  const touch = (type, ...touchPoints) => devtools.send("Input.dispatchTouchEvent", { type, touchPoints });
  const middleOf = async (locator) => {
    const { x, y, width, height } = await locator.boundingBox();
    return { x: x + width / 2, y: y + height / 2 };
  };
  // An iPhone sends no such event.
  await page.evaluate(() => addEventListener("contextmenu", (event) => (event.preventDefault(), event.stopPropagation()), true));

  const row = conversations(page).getByText("Lunch at noon?");
  await row.waitFor();
  await touch("touchStart", await middleOf(row));
  await page.getByRole("menuitem", { name: "Pin conversation" }).waitFor();
  await touch("touchEnd");
  await page.getByRole("menuitem", { name: "Pin conversation" }).tap();
  await conversations(page).getByRole("button", { name: /pinned/ }).tap();

  const bubble = message(page, "Lunch at noon?").getByText("Lunch at noon?");
  await bubble.waitFor();
  const { x, y } = await middleOf(bubble);
  await touch("touchStart", { x, y });
  for (const right of [20, 50, 90]) await touch("touchMove", { x: x + right, y });
  await look(page, "swipe");
  await touch("touchEnd");
  await page.getByText("Replying to bob").waitFor();
  assert.equal(await page.getByRole("menu").count(), 0);
});
