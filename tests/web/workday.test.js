// Media, profiles, pins, links and unread handling (docs/user/conversations.md and files.md).

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";

import { composer, conversations, logIn, message, messages, openConversation, send, startBrowser, startCluster, waitFor } from "./harness.js";
import { landscape, sendPhotos, silence } from "./support/media.js";
import { button, choose, chooseFiles, chooseInMenu, panel } from "./support/tour.js";

const PDF = `%PDF-1.1
1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj
3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 200]>>endobj
trailer<</Root 1 0 R>>`;

test("a working day", async (t) => {
  const cluster = await startCluster(t, { nodes: 2 });
  const user = (name, nickname) => cluster.user(name, undefined, { nickname });
  const [ann, bob, cyd] = [await user("ann", "Ann Berg"), await user("bob", "Bob Diaz"), await user("cyd", "Cyd Eze")];
  const lab = await bob.createRoom("lab", [ann]);
  await bob.send("ann", "hello");
  await cyd.send("ann", "good morning");
  const permissions = ["clipboard-read", "clipboard-write"];
  const browser = await startBrowser(t, { permissions, args: ["--use-fake-device-for-media-stream"] });
  const page = await browser.open(cluster.url);
  await logIn(page, "ann");
  // The node closes a connection after an idle minute.
  t.beforeEach(() => Promise.all([ann, bob, cyd].map((client) => client.ask("ping"))));
  const newest = async (conversation) => (await ann.ask("history", { conversation })).messages[0];
  const listed = (name) => conversations(page).getByRole("button").filter({ has: page.getByText(name, { exact: true }) });
  const inView = (text) =>
    waitFor(`"${text}" to be in view`, () => message(page, text).evaluate((row) => row.getBoundingClientRect().y > 0 && row.getBoundingClientRect().y < innerHeight));

  await t.test("a draft keeps its reply, mention, emoji and photo through a reload", async () => {
    await openConversation(page, "lab");
    const { number } = await bob.send(lab, "Any pictures?");
    await message(page, "Any pictures?").hover();
    await button(message(page, "Any pictures?"), "Reply").click();
    await composer(page).pressSequentially("@cyd ");
    await page.getByText(/Cyd Eze.* is not in this room/).waitFor();
    await composer(page).fill("");
    await composer(page).pressSequentially("at 10:30:15 :tada: @Di\n:thumbsu\n");
    await chooseFiles(page, "Attach files", { "large.jpg": await landscape(page, 1, 4000, 3000) });
    await page.locator(".staged-file img").waitFor();
    await page.reload();
    await page.locator(".staged-file img").waitFor();
    await composer(page).press("Enter");
    await button(page, "1 reply").waitFor();
    const { text, reply_to, mentions, files } = await newest(lab);
    assert.deepEqual([text.split("\n")[1], reply_to, mentions, files[0].width], ["at 10:30:15 🎉 @Bob Diaz 👍", number, [bob.id], 2560]);
  });

  await t.test("the viewer steps, zooms and copies, and a forward shares the files", async () => {
    await sendPhotos(page, bob, lab, "five", 5);
    await message(page, "five").locator(".thumbnail img").nth(3).click();
    const viewer = page.getByRole("dialog", { name: "Picture" });
    await viewer.getByText("IMG_2043").waitFor();
    await page.keyboard.press("ArrowRight");
    await viewer.getByText("IMG_2044").waitFor();
    await viewer.locator(".stage").dragTo(viewer.locator(".stage"), { targetPosition: { x: 900, y: 300 } });
    await viewer.getByText("IMG_2043").waitFor();
    await button(viewer, "Copy picture").click();
    await viewer.getByText("Copied", { exact: true }).waitFor();
    await waitFor("the zoom", async () => (await page.keyboard.press("+"), (await viewer.locator("img").boundingBox()).width > 1280));
    await page.goBack();
    await chooseInMenu(page, message(page, "five"), "Forward…");
    await choose(page, "Cyd Eze");
    await button(await panel(page, "Forward to"), "Send").click();
    await listed("Cyd Eze").getByText(/5 photos/).waitFor();
    const ids = async (conversation) => (await newest(conversation)).files.map(({ content }) => content.file);
    assert.deepEqual(await ids((await ann.ask("open", { username: "cyd" })).conversation), await ids(lab));
    await button(page, "Done").click();
  });

  await t.test("a pin goes with its message", async () => {
    const { number } = await bob.send(lab, "the door code");
    await chooseInMenu(page, message(page, "the door code"), "Pin");
    await button(page, "Pinned messages").click();
    await (await panel(page, "Pinned messages")).getByText("the door code").waitFor();
    await bob.write("delete", { conversation: lab, numbers: [number] });
    await page.getByText("Nothing is pinned yet").waitFor();
    await page.goto(`${cluster.url}/?c=${lab}&m=${number}`);
    await page.getByText("That message was deleted.").waitFor();
  });

  await t.test("audio seeks with a range request, and other media explain themselves", async () => {
    await openConversation(page, "Bob Diaz");
    await bob.sendFile("ann", { name: "talk.mp3", media_type: "audio/mpeg" }, silence(900));
    await button(page, "Play").click();
    const audio = page.locator("audio");
    await waitFor("playback", () => audio.evaluate(({ currentTime }) => currentTime > 0));
    const range = page.waitForRequest((request) => /^bytes=3\d{7}-/.test(request.headers().range));
    await audio.evaluate((audio) => (audio.currentTime = 800));
    await range;
    await waitFor("playback after the seek", () => audio.evaluate(({ currentTime }) => currentTime > 800));
    await bob.sendFile("ann", { name: "broken.mp4", media_type: "video/mp4" }, randomBytes(9000));
    await button(message(page, "broken"), "Play").click();
    await page.getByText(/cannot play it/).waitFor();
  });

  await t.test("a PDF opens outside our origin", async () => {
    await bob.sendFile("ann", { name: "plan.pdf", media_type: "application/pdf" }, Buffer.from(PDF));
    const [tab] = await Promise.all([browser.context.waitForEvent("page"), button(page, "Open").click()]);
    await waitFor("the browser's viewer", () => tab.frames().some((frame) => frame.url().startsWith("chrome-extension:")));
    await tab.close();
  });

  await t.test("a voice message needs the microphone", async () => {
    await button(page, "Record a voice message").click();
    await page.getByText("The microphone is blocked").waitFor();
    await browser.context.grantPermissions([...permissions, "microphone"]);
    await button(page, "Record a voice message").click();
    await page.getByText(/Recording 0:0[1-9]/).waitFor();
    await button(page, "Send").click();
    const voice = messages(page).filter({ hasText: "Voice message" });
    await button(voice, "Play").click();
    await voice.locator("audio").waitFor({ state: "attached" });
    await voice.locator("audio").waitFor({ state: "detached" });
    await button(voice, "Play").waitFor();
  });

  await t.test("a recording waits for its conversation when the user leaves", async () => {
    await button(page, "Record a voice message").click();
    await page.getByText(/Recording 0:0[1-9]/).waitFor();
    await openConversation(page, "lab");
    await page.getByText("Recording stopped").waitFor();
    assert.equal(await page.locator(".staged-file").count(), 0);
    await openConversation(page, "Bob Diaz");
    await button(page.locator(".staged-file").filter({ hasText: "Voice message" }), "Remove").click();
  });

  await t.test("an overlong text is sent as a file", async () => {
    await composer(page).fill("log ".repeat(20_000));
    await composer(page).press("Enter");
    await button(page, "Send as a file").click();
    await bob.waitForText("ann", "[file: message.txt, 80.0 kB]");
    assert.equal(await composer(page).inputValue(), "");
  });

  await t.test("links work on every node, and Back, Forward and reload keep the place", async () => {
    const long = await bob.createRoom("long", [ann]);
    const { number } = await ann.sendAll(long, Array.from({ length: 300 }, (_, at) => `line ${at}`));
    await ann.ask("mark", { marks: [{ conversation: long, read: number }] });
    await bob.write("send", { conversation: long, text: "see above", reply_to: number - 279 });
    await openConversation(page, "long");
    await message(page, "see above").locator(".quoted").click();
    await inView("line 21");
    await page.goBack();
    await inView("see above");
    await page.goForward();
    await inView("line 21");
    await page.reload();
    await inView("line 21");
    await openConversation(page, "lab");
    await openConversation(page, "long");
    await inView("line 21");

    await page.keyboard.press("Control+f");
    await page.getByLabel("Words to find").fill('"line 150"');
    await page.locator(".match").click();
    await inView("line 150");
    await page.reload();
    await page.locator(".match").waitFor();
    await page.goBack();
    await inView("line 21");

    await chooseInMenu(page, message(page, "line 21"), "Copy link");
    const { search } = new URL(await page.evaluate(() => navigator.clipboard.readText()));
    const other = await browser.open(`${cluster.nodes[1].url}/${search}`);
    await logIn(other, "ann");
    await other.locator(".selected").getByText("line 21", { exact: true }).waitFor();
    await other.goto(`${cluster.nodes[1].url}/?c=${await bob.createRoom("secret", [], { public: false })}&m=1`);
    await other.getByText("You are not in that conversation").locator("visible=true").waitFor();
    await other.close();
  });

  await t.test("conversations are marked, hidden, started and previewed", async () => {
    await chooseInMenu(page, listed("lab"), "Mark as unread");
    await listed("lab").locator(".badge").waitFor();
    await chooseInMenu(page, "Menu", "Mark all as read");
    await conversations(page).locator(".badge").first().waitFor({ state: "detached" });
    await chooseInMenu(page, listed("Cyd Eze"), "Hide conversation");
    await listed("Cyd Eze").waitFor({ state: "detached" });
    await cyd.send("ann", "one more thing");
    await listed("Cyd Eze").waitFor();

    await chooseInMenu(page, "New conversation", "Notes to self");
    await page.getByRole("heading", { name: "Notes to self" }).waitFor();
    await send(page, "buy probes");
    await ann.waitForText("ann", "buy probes");
    await chooseInMenu(page, "New conversation", "New group");
    for (const label of ["Bob Diaz", "Cyd Eze", "Start conversation"]) await choose(page, label);
    await page.getByRole("heading", { name: "Ann, Bob, Cyd" }).waitFor();

    await cyd.send(await cyd.createRoom("chess"), "e4");
    await page.keyboard.press("Control+k");
    await page.locator("input[type=search]:focus").waitFor();
    await page.keyboard.type("ches\n");
    await (await panel(page, "chess")).getByText("e4").waitFor();
    await button(page, "Join").click();
    await message(page, "e4").waitFor();
  });

  await t.test("a profile picture and previews are shown without a connection", async () => {
    await chooseInMenu(page, "Menu", "Picture and status");
    await chooseFiles(page, "Choose a picture…", { "me.jpg": randomBytes(500) });
    await page.getByText("That picture cannot be read").waitFor();
    await chooseFiles(page, "Choose a picture…", { "me.jpg": await landscape(page, 2, 1200, 900) });
    await page.locator(".portrait img").waitFor();
    await openConversation(page, "lab");
    await page.evaluate(() => navigator.serviceWorker.ready.then(() => true));
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await page.reload();
    await message(page, "five").locator(".thumbnail img").nth(4).waitFor();
    await page.locator("samira-avatar img").first().waitFor();
  });
});
