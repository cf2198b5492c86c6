// The open conversation: input, scrolling, selection and receipts (docs/user/browser.md).

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  PHONE,
  accessibilityViolations,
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
import { sendPhotos } from "./support/media.js";
import { chooseMenuItem } from "./support/tour.js";

const button = (page, name) => page.getByRole("button", { name, exact: true });
const menuItem = (page, name) => page.getByRole("menuitem", { name, exact: true });
const numbered = (count) => Array.from({ length: count }, (_, at) => `message ${at + 1}`);

/** Confirms a deletion. The page ignores a confirmation that comes faster than anybody can read. */
function confirmDeletion(page) {
  return waitFor("the deletion to be confirmed", async () => {
    await button(page, "Delete").evaluateAll((buttons) => buttons[0]?.click());
    return page.getByRole("alertdialog").isHidden();
  });
}

/** Scrolls by `pixels` in each frame until the message `text` is in the DOM. Returns the most rows that it saw there. */
function scrollTo(page, text, pixels) {
  return page.getByRole("log").evaluate(
    async (log, { text, pixels }) => {
      const deadline = performance.now() + 30_000;
      let rowsMax = 0;
      while (![...log.querySelectorAll(".text")].some((one) => one.textContent === text)) {
        if (performance.now() > deadline) throw new Error(`"${text}" did not appear`);
        log.scrollBy(0, pixels);
        await new Promise(requestAnimationFrame);
        rowsMax = Math.max(rowsMax, log.querySelectorAll("article").length);
      }
      return rowsMax;
    },
    { text, pixels },
  );
}

test("a conversation with a mouse and a keyboard", async (t) => {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const browser = await startBrowser(t);
  const page = await browser.open(cluster.url);
  await logIn(page, "ann");

  /** Opens a conversation with a new user, who has written "hello". */
  async function meet(name) {
    const other = await cluster.user(name);
    await other.send("ann", "hello");
    await openConversation(page, name);
    await message(page, "hello").waitFor();
    await page.getByRole("heading", { name }).waitFor();
    return other;
  }

  await t.test("Enter that confirms an IME candidate sends nothing, in Chrome's order and in Safari's", async () => {
    const bob = await meet("bob");
    const devtools = await browser.context.newCDPSession(page);
    await devtools.send("Input.imeSetComposition", { text: "にほん", selectionStart: 3, selectionEnd: 3 });
    // Chrome reports the key while the composition lasts.
    await devtools.send("Input.dispatchKeyEvent", { type: "rawKeyDown", key: "Enter", windowsVirtualKeyCode: 13 });
    await devtools.send("Input.insertText", { text: "日本" });
    // Safari ends the composition first, and then reports the key with the code 229.
    await devtools.send("Input.imeSetComposition", { text: "ご", selectionStart: 1, selectionEnd: 1 });
    await devtools.send("Input.insertText", { text: "語" });
    await devtools.send("Input.dispatchKeyEvent", { type: "rawKeyDown", key: "Enter", windowsVirtualKeyCode: 229 });
    assert.equal(await composer(page).inputValue(), "日本語");

    await page.keyboard.press("Shift+Enter");
    await page.keyboard.type("two");
    await page.keyboard.press("Enter");
    assert.deepEqual(await bob.waitForText("ann", "日本語\ntwo"), ["hello", "日本語\ntwo"]);
    assert.equal(await composer(page).inputValue(), "");
  });

  await t.test("selected messages are deleted for everybody, except those of others", async () => {
    const cyd = await meet("cyd");
    for (const text of ["one", "two", "three", "four"]) await send(page, text);
    await message(page, "four").getByText("sent", { exact: true }).waitFor();
    await message(page, "one").getByText("one").click({ button: "right" });
    await chooseMenuItem(page, "Select");
    await message(page, "three").click();
    await message(page, "hello").click();
    await page.getByRole("heading", { name: "3 messages selected" }).waitFor();
    assert.deepEqual(await accessibilityViolations(page), []);
    await button(page, "Delete…").click();
    await page.getByRole("alertdialog", { name: "Delete 2 messages for everybody?" }).waitFor();
    await confirmDeletion(page);
    await message(page, "one").waitFor({ state: "detached" });
    assert.deepEqual(await cyd.texts("ann"), ["hello", "two", "four"]);

    // The same without a mouse.
    await composer(page).press("Shift+Tab");
    await page.keyboard.press("ArrowUp");
    await page.keyboard.press("Delete");
    await page.getByRole("alertdialog").waitFor();
    await confirmDeletion(page);
    await message(page, "two").waitFor({ state: "detached" });
    assert.deepEqual(await cyd.texts("ann"), ["hello", "four"]);
  });

  await t.test("consecutive messages of one sender are joined at their corners", async () => {
    const hal = await meet("hal");
    const corners = (text) =>
      message(page, text)
        .locator(".bubble")
        .evaluate((bubble) => {
          const { borderTopLeftRadius, borderBottomLeftRadius, borderTopRightRadius } = getComputedStyle(bubble);
          return [borderTopLeftRadius, borderBottomLeftRadius].map((radius) => radius !== borderTopRightRadius);
        });
    assert.deepEqual(await corners("hello"), [false, false]);
    await hal.send("ann", "again");
    await message(page, "again").waitFor();
    assert.deepEqual(await corners("hello"), [false, true]);
    assert.deepEqual(await corners("again"), [true, false]);
  });

  await t.test("each conversation keeps its draft, also across a reload", async () => {
    await meet("dan");
    await composer(page).fill("for dan\nlater");
    await meet("eve");
    assert.equal(await composer(page).inputValue(), "");
    // The worker handles commands in order, so the draft is stored once this message is shown.
    await send(page, "for eve");
    await page.reload();
    await openConversation(page, "dan");
    assert.equal(await composer(page).inputValue(), "for dan\nlater");
  });

  await t.test("messages are marked as read only while the tab has focus", async () => {
    const fay = await meet("fay");
    const receipts = async () => {
      const { members } = await fay.ask("open", { username: "ann" });
      return members.find(({ person }) => person.user === ann.id);
    };
    // Playwright makes every page believe that it has focus.
    const setFocus = (has) =>
      page.evaluate((has) => {
        document.hasFocus = () => has;
        dispatchEvent(new Event(has ? "focus" : "blur"));
      }, has);
    await waitFor("the first receipt", async () => (await receipts()).read === 1);
    await setFocus(false);
    await fay.send("ann", "unseen");
    await message(page, "unseen").waitFor();
    await page.locator("[aria-live=polite]").getByText("fay: unseen").waitFor();
    // A read receipt would leave together with the delivery receipt.
    await waitFor("the delivery receipt", async () => (await receipts()).delivered === 2);
    assert.equal((await receipts()).read, 1);
    await setFocus(true);
    await waitFor("the second receipt", async () => (await receipts()).read === 2);

    await send(page, "mine");
    const { conversation } = await fay.ask("open", { username: "ann" });
    await fay.waitForText("ann", "mine");
    await fay.ask("mark", { marks: [{ conversation, read: 3 }] });
    await message(page, "mine").getByText("read", { exact: true }).waitFor();
  });

  await t.test("a text that is too long for one message is sent in parts where files are off", async () => {
    await cluster.nodes[0].command("policy", "set", "file-max-mb", "0");
    await page.reload();
    const gus = await meet("gus");
    const parts = ["a", "b"].map((letter) => `${letter.repeat(99)} `.repeat(400).trim());
    await composer(page).fill(parts.join("\n"));
    await composer(page).press("Enter");
    await button(page, "Send in parts").click();
    assert.deepEqual(await gus.waitForText("ann", parts[1]), ["hello", ...parts]);
  });
});

test("a long conversation on a phone", async (t) => {
  const cluster = await startCluster(t);
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const room = await bob.createRoom("lab", [ann]);
  const { number } = await bob.sendAll(room, numbered(1000));
  await ann.ask("mark", { marks: [{ conversation: room, read: number }] });
  const page = await (await startBrowser(t, PHONE)).open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "lab");
  await message(page, "message 1000").waitFor();
  const top = async (text) => (await message(page, text).getByText(text).boundingBox()).y;

  await t.test("loading older history moves the visible message by 0 px", async () => {
    // Without the node, scrolling ends where the device's history does.
    cluster.nodes[0].freeze();
    await waitFor("the end of the local history", async () => {
      await page.getByRole("log").evaluate((log) => log.scrollBy(0, -log.scrollHeight));
      return page.getByRole("log").getByText("Loading…").isVisible();
    });
    await page.getByRole("log").evaluate((log) => log.scrollBy(0, -log.scrollHeight));
    const oldest = await messages(page).first().locator(".text").textContent();
    const before = await top(oldest);
    assert.ok(before > 0 && before < PHONE.viewport.height);
    cluster.nodes[0].thaw();
    await message(page, `message ${Number(oldest.split(" ")[1]) - 24}`).waitFor();
    assert.equal(await top(oldest), before);
  });

  await t.test("the DOM holds at most 128 rows, however far the user scrolls", async () => {
    assert.ok((await scrollTo(page, "message 1", -1000)) <= 128);
    assert.equal(await message(page, "message 1000").count(), 0);
    assert.ok((await scrollTo(page, "message 1000", 1000)) <= 128);
  });

  await t.test("a new message does not move the view of somebody who reads older ones", async () => {
    await message(page, "message 975").scrollIntoViewIfNeeded();
    await button(page, "Jump to newest").waitFor();
    const before = await top("message 975");
    await bob.send(room, "news");
    await message(page, "news").waitFor();
    assert.equal(await top("message 975"), before);
    await button(page, "Jump to newest").tap();
    await button(page, "Jump to newest").waitFor({ state: "detached" });
    assert.ok((await top("news")) < PHONE.viewport.height);
  });

  await t.test("Enter begins a line, the button sends and keeps focus, and a tap opens the menu", async () => {
    await composer(page).tap();
    await page.keyboard.type("one\ntwo");
    await button(page, "Send").tap();
    await bob.waitForText(room, "one\ntwo");
    assert.ok(await composer(page).evaluate((field) => field === document.activeElement));
    await message(page, "news").getByText("news").tap();
    await menuItem(page, "Reply").waitFor();
  });

  await t.test("after a reload, the list has focus without a frame", async () => {
    await page.reload();
    await page.locator(".log:focus-visible").waitFor();
    assert.equal(await page.getByRole("log").evaluate((log) => getComputedStyle(log).outlineStyle), "none");
  });
});

test("conversations in a small window", async (t) => {
  const cluster = await startCluster(t);
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const page = await (await startBrowser(t, { viewport: { width: 724, height: 520 } })).open(cluster.url);
  const name = "Sensors, boards and the cold room";
  await ann.createRoom(name, [bob]);
  await bob.createRoom("quiet", [ann]);
  await bob.send(await bob.createRoom("lunch", [ann]), "Noodles?");
  const { conversation } = await ann.send("bob", "Where are you?");
  await sendPhotos(page, bob, conversation, "On my way", 1);
  await logIn(page, "ann");
  const scrollTop = () => page.getByRole("log").evaluate((log) => log.scrollTop);

  await t.test("an unopened room is previewed and ranked by its new message, if it has one", async () => {
    await conversations(page).getByText("bob added you").first().waitFor();
    assert.match(await conversations(page).textContent(), /quiet.*bob added you.*On my way.*lunch.*bob: Noodles/s);
  });

  await t.test("an unread photo that just fits opens at the end, and is read", async () => {
    await openConversation(page, "bob");
    await message(page, "On my way").locator(".thumbnail img").waitFor();
    assert.equal(await scrollTop(), 0);
    await waitFor("the receipt", async () => {
      const { members } = await bob.ask("open", { username: "ann" });
      return members.find(({ person }) => person.user === ann.id).read === 2;
    });
    await bob.send("ann", "Here");
    await message(page, "Here").waitFor();
    assert.equal(await scrollTop(), 0);
  });

  await t.test("the jump button appears as soon as the view stops following", async () => {
    await page.getByRole("log").evaluate((log) => log.scrollTo(0, -20));
    await button(page, "Jump to newest").waitFor();
  });

  await t.test("a notice calls the user You", async () => {
    await openConversation(page, name);
    assert.match(await page.getByRole("log").getByText("created the room").textContent(), /^You created/);
  });

  await t.test("a long placeholder ends in an ellipsis", async () => {
    await page.setViewportSize({ width: 320, height: 568 });
    const picture = () => composer(page).screenshot({ animations: "disabled" });
    const before = await picture();
    await page.evaluate(() => {
      const sheet = new CSSStyleSheet();
      sheet.replaceSync("::after, ::placeholder { text-overflow: clip !important; }");
      document.adoptedStyleSheets = [sheet];
    });
    assert.ok(!before.equals(await picture()));
  });
});
