// Where keys go, what is sent, and what a returning user sees (docs/user/messages.md).

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  composer,
  conversations,
  logIn,
  look,
  message,
  messages,
  openConversation,
  send,
  signUp,
  startBrowser,
  startCluster,
  waitFor,
} from "./harness.js";
import { numbered } from "./support/device.js";
import { button, chooseMenuItem, openTab, panel } from "./support/tour.js";

/** Number of the role on the wire. */
const OWNER = 5;

/** The highest view limit, which stands for none. */
const NO_VIEW_LIMIT = 100_000;

test("a backlog without a view limit", async (t) => {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const bob = await cluster.user("bob");
  const cyd = await cluster.user("cyd");
  await ann.write("view_limit", { view_limit: NO_VIEW_LIMIT });
  await bob.sendAll("ann", numbered("b", 15));
  await cyd.sendAll("ann", numbered("c", 200));
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");

  await t.test("the list previews the newest message", async () => {
    for (const text of ["b15", "c200"]) await conversations(page).getByText(text, { exact: true }).waitFor();
  });

  await t.test("a live message appears", async () => {
    await openConversation(page, "bob");
    await bob.send("ann", "live");
    await message(page, "live").waitFor();
    await waitFor("all before it", async () => (await messages(page).locator(".text").count()) === 16);
  });

  await t.test("scrolling shows later messages, and the jump to the newest clears the badge", async () => {
    await openConversation(page, "cyd");
    await message(page, "c1").waitFor();
    await waitFor("later messages", async () => {
      await page.getByRole("log").evaluate((log) => log.scrollBy(0, 200));
      return message(page, "c70").count();
    });
    const badge = conversations(page).getByRole("button", { name: /cyd.*unread/ });
    assert.equal(await badge.count(), 1);
    await button(page, "Jump to newest").click();
    await badge.waitFor({ state: "detached" });
    await cyd.send("ann", "live again");
    await message(page, "live again").waitFor();
  });
});

test("a view limit shows missed messages step by step", async (t) => {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const bob = await cluster.user("bob");
  await ann.write("view_limit", { view_limit: 3 });
  await bob.sendAll("ann", numbered("b", 10));
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "bob");
  const shown = () => messages(page).locator(".text").allTextContents();

  await button(page, "Show 3 more (7 waiting)").waitFor();
  await bob.send("ann", "live");
  await message(page, "live").waitFor();
  assert.deepEqual(await shown(), [...numbered("b", 3), "live"]);
  await look(page, "backlog");

  await button(page, "Show 3 more (7 waiting)").press("Enter");
  await button(page, "Show 3 more (4 waiting)").waitFor();
  await page.keyboard.press("Enter");
  await button(page, "Show 1 more (1 waiting)").click();
  await message(page, "b10").waitFor();
  assert.deepEqual(await shown(), [...numbered("b", 10), "live"]);
});

test("nothing is sent or dropped against the user's intent", async (t) => {
  const cluster = await startCluster(t);
  const [matt, joanna, ann] = [await cluster.user("matt"), await cluster.user("joanna"), await cluster.user("ann")];
  const page = await (await startBrowser(t)).open(cluster.url);
  await signUp(page, "zoe");
  const [{ user: id }] = (await matt.ask("users", { pattern: "zoe" })).people;
  const room = await matt.createRoom("lab", [{ id }, joanna, ann]);
  // The node closes a connection after an idle minute.
  t.beforeEach(() => Promise.all([matt, joanna, ann].map((client) => client.ask("ping"))));
  const attach = async (...names) => {
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Attach files").click()]);
    await chooser.setFiles(names.map((name) => ({ name, mimeType: "text/plain", buffer: Buffer.from(name) })));
  };
  /** Reading a file ends with a write to IndexedDB, which waits for this transaction. */
  const holdReading = () =>
    page.evaluate(async () => {
      globalThis.isReleased = false;
      const request = indexedDB.open("samira-files");
      request.onupgradeneeded = () => request.result.createObjectStore("files");
      await new Promise((opened) => (request.onsuccess = opened));
      const store = request.result.transaction("files", "readwrite").objectStore("files");
      const hold = () => globalThis.isReleased || (store.count().onsuccess = hold);
      hold();
    });
  const releaseReading = () => page.evaluate(() => (globalThis.isReleased = true));

  await t.test("a new account has no view limit", async () => {
    await waitFor("the setting", async () => {
      await button(page, "Settings").click();
      return (await page.getByLabel("Unread messages at a time").inputValue()) === "";
    });
  });

  await t.test("a conversation is not listed before its first message", async () => {
    await joanna.ask("open", { username: "zoe" });
    await matt.send("zoe", "hello");
    await openConversation(page, "matt");
    assert.equal(await conversations(page).getByText("joanna", { exact: true }).count(), 0);
  });

  await t.test("typing after a click beside a message writes a new one", async () => {
    await send(page, "Meeting at 10");
    await matt.waitForText("zoe", "Meeting at 10");
    for (const text of ["hello team", "everybody", "all ready"]) {
      await message(page, "Meeting at 10").click({ position: { x: 4, y: 20 } });
      await page.keyboard.type(`${text}\n`);
      assert.ok((await matt.waitForText("zoe", text)).includes("Meeting at 10"));
    }
  });

  await t.test("a message that was selected with the keyboard still has its shortcuts", async () => {
    await matt.send("zoe", "fine");
    await message(page, "fine").click();
    await composer(page).press("Shift+Tab");
    await page.keyboard.press("r");
    await page.getByText("Replying to matt").waitFor();
    await page.keyboard.press("Escape");
  });

  await t.test("People, a name and Enter open that person", async () => {
    await button(page, "People").click();
    await page.keyboard.type("ann\n");
    await page.getByRole("heading", { name: "ann", exact: true }).waitFor();
  });

  await t.test("a name is completed at the caret, and an exact match comes first", async () => {
    await openTab(page, "Chats");
    await joanna.send(room, "hi");
    await openConversation(page, "lab");
    for (const [name, rest] of [["matt", ""], ["ann", ""], ["matt", "tomorrow"]]) {
      await composer(page).fill(`😀 ${rest}`);
      await composer(page).evaluate((field) => field.setSelectionRange(3, 3));
      await page.keyboard.type(`@${name}`);
      await button(page, `@${name}`).waitFor();
      await page.keyboard.press("Tab");
      assert.equal(await composer(page).inputValue(), `😀 @${name} ${rest}`);
    }
  });

  await t.test("Enter while a file is read sends what stood in the composer", async () => {
    await openConversation(page, "matt");
    await composer(page).fill("the caption");
    await holdReading();
    await attach("slow.txt");
    await page.getByText("Reading…").waitFor();
    await composer(page).press("Enter");
    await page.keyboard.type("private");
    await openConversation(page, "lab");
    await releaseReading();
    await matt.waitForText("zoe", "[file: slow.txt, 8 B]\nthe caption");
    await openConversation(page, "matt");
    assert.equal(await composer(page).inputValue(), "private");
  });

  await t.test("a text that waits behind a file can be sent first", async () => {
    await composer(page).fill("");
    await holdReading();
    await attach("late.txt");
    await composer(page).press("Enter");
    await page.keyboard.type("urgent\n");
    await button(page, "Send text first").waitFor();
    await look(page, "offer");
    assert.ok(!(await matt.texts("zoe")).includes("urgent"));
    await button(page, "Send text first").click();
    await matt.waitForText("zoe", "urgent");
    await releaseReading();
    assert.equal((await matt.waitForText("zoe", "[file: late.txt, 8 B]")).at(-2), "urgent");
  });

  await t.test("Cancel drops one file, and the caption of the last returns to the composer", async (t) => {
    await ann.send("zoe", "files?");
    await openConversation(page, "ann");
    cluster.nodes[0].freeze();
    t.after(() => cluster.nodes[0].thaw());
    for (const [caption, ...names] of [["two", "a.txt", "b.txt"], ["one", "c.txt"]]) {
      await attach(...names);
      await send(page, caption);
      await button(message(page, caption), "Cancel").first().click();
      await messages(page).getByText(names[0]).waitFor({ state: "detached" });
    }
    cluster.nodes[0].thaw();
    assert.equal((await ann.waitForText("zoe", "[file: b.txt, 5 B]\ntwo")).length, 2);
    // The next key begins a line of its own.
    assert.equal(await composer(page).inputValue(), "one\n");
  });

  await t.test("leaving changed room settings asks whether to save them", async () => {
    await matt.write("set_role", { conversation: room, users: [id], role: OWNER });
    await matt.send(room, "it is yours");
    await openConversation(page, "lab");
    await message(page, "it is yours").waitFor();
    await button(page, "Conversation menu").click();
    await chooseMenuItem(page, "Room settings");
    await (await panel(page, "Room settings")).getByText("Announcements only").click();
    await page.keyboard.press("Escape");
    await button(page.getByRole("alertdialog", { name: "Save your changes?" }), "Save").click();
    await waitFor("the setting", async () => {
      return (await matt.ask("conversations", { conversation: room })).conversations[0].room.announce;
    });
  });
});
