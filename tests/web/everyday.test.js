// The list, threads, search, files and the pages of an administrator, in a wide window and on the smallest phone.
// SAMIRA_TEST_SCREENSHOTS names a directory for pictures of them, dark and light.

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
  PHONE,
  startBrowser,
  startCluster,
  waitFor,
} from "./harness.js";
import { startUpgradable } from "./support/builds.js";
import { SIGNAL } from "./support/calls.js";
import { installed, startDevice } from "./support/device.js";
import { silence } from "./support/media.js";
import { button, choose, chooseInMenu, openTab, panel, seed } from "./support/tour.js";

const SCREENS = {
  1280: { viewport: { width: 1280, height: 800 } },
  320: { ...PHONE, viewport: { width: 320, height: 640 } },
};

for (const [width, screen] of Object.entries(SCREENS)) {
  test(`everyday use at ${width} px`, async (t) => {
    const isWide = !screen.isMobile;
    const cluster = await startCluster(t, { nodes: 3 });
    const browser = await startBrowser(t, screen);
    const page = await browser.open(cluster.url);
    await seed(cluster, page);
    await logIn(page, "mira");

    const visit = async (name) => {
      for (const theme of ["light", "dark"]) {
        await page.evaluate((theme) => (document.documentElement.dataset.theme = theme), theme);
        await look(page, `${width}-${name}-${theme}`);
      }
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
    };
    const start = async (conversation) => {
      await page.goto(cluster.url);
      await conversations(page).waitFor();
      if (conversation) await openConversation(page, conversation);
    };
    const listed = (name) => conversations(page).getByText(name, { exact: true });

    await t.test("a section folds and stays folded, and the filter leaves what is unread", async () => {
      await listed("Sensor lab").waitFor();
      await visit("list");
      await chooseInMenu(page, listed("Sensor lab"), "Mark as read");
      await button(page, "Favourites").click();
      await listed("Sensor lab").waitFor({ state: "detached" });
      await start();
      await page.getByRole("button", { name: "Favourites", expanded: false }).click();
      await button(page, "Show only unread").click();
      await listed("Sensor lab").waitFor({ state: "detached" });
      await listed("Grant 2027").waitFor();
      await visit("unread");
      await conversations(page).getByRole("searchbox").fill("nair priya");
      await listed("@priya").waitFor();
    });

    await t.test("a thread is beside its conversation if there is space", async () => {
      await start("Field trip");
      await button(page, "2 replies").click();
      const thread = page.locator(".conversation");
      await composer(page).fill("The one with the mast");
      await button(page, "Send").click();
      await messages(thread).filter({ hasText: "The one with the mast" }).waitFor();
      const beside = page.getByRole("region", { name: "Field trip" });
      assert.equal(await beside.isVisible(), isWide);
      await visit("thread");
      if (!isWide) return;
      await button(beside, "3 replies").waitFor();
      await beside.getByText("Beautiful!").click();
      await page.keyboard.type("a");
      assert.equal(await composer(page).inputValue(), "a");
      await page.keyboard.press("Backspace");
      await button(beside, "Message Field trip").click();
      await beside.waitFor({ state: "hidden" });
    });

    await t.test("search has pickers, and shows files as files", async () => {
      await start("Field trip");
      await page.keyboard.press("Control+Shift+F");
      await page.getByRole("checkbox", { name: "Sender" }).click();
      await panel(page, "Sender");
      await visit("sender");
      await page.locator(".panel").getByText("@aya").click();
      await page.locator(".panel .file", { hasText: "wind" }).waitFor();
      await visit("search");
    });

    await t.test("a picture in the grid leads to its message", async () => {
      await start("Field trip");
      await chooseInMenu(page, "Conversation menu", "Files");
      const files = await panel(page, "Files");
      await waitFor("all previews", async () => (await files.locator(".cell img").count()) === 5);
      await visit("files");
      await files.locator(".cell").first().click();
      await button(page.getByRole("dialog"), "Show in conversation").click();
      await message(page, "All five stations are up.").waitFor();
    });

    await t.test("Send stays in view below the recipients of a forward", async () => {
      await start("Lunch");
      await chooseInMenu(page, message(page, "Always.").locator(".bubble"), "Forward…");
      await page.locator(".panel").getByText("Sensor lab").click();
      const send = await button(page.locator(".panel"), "Send").boundingBox();
      assert.ok(send.y + send.height <= screen.viewport.height);
      await visit("forward");
    });

    await t.test("audio plays on in a bar after the user has left its conversation", async () => {
      const aya = await cluster.device("aya");
      const { content } = await aya.upload(silence(120));
      await aya.write("send", {
        username: "mira",
        text: "the talk",
        files: [{ name: "talk.mp3", media_type: "audio/mpeg", content }],
      });
      await start();
      await conversations(page).getByText("the talk").click();
      await button(page, "Play").click();
      const position = () => page.locator("audio").evaluate(({ currentTime }) => currentTime);
      await waitFor("playback", async () => (await position()) > 0);
      await page.goBack();
      const bar = page.getByRole("region", { name: "Now playing" });
      await bar.getByText("talk.mp3").waitFor();
      const left = await position();
      await waitFor("further playback", async () => (await position()) > left + 0.2);
      await visit("playing");
      await button(bar, "Stop playing").click();
      await bar.waitFor({ state: "hidden" });
    });

    await t.test("an incoming call fills a phone's screen", async () => {
      const aya = await cluster.device("aya");
      const { conversation } = await aya.ask("open", { username: "mira" });
      await aya.ask("signal", { conversation, call: 7, kind: SIGNAL.ring, from_endpoint: 1 });
      const card = page.getByRole("region", { name: "Incoming call" });
      await card.waitFor();
      assert.equal((await card.boundingBox()).height >= screen.viewport.height - 1, !isWide);
      await visit("call");
      await aya.ask("signal", { conversation, call: 7, kind: SIGNAL.end, from_endpoint: 1 });
    });

    await t.test("devices, the audit log and the servers", async () => {
      await start();
      await openTab(page, "Settings");
      await page
        .getByText(/^added /)
        .last()
        .scrollIntoViewIfNeeded();
      await visit("devices");
      await openTab(page, "Admin");
      await choose(page, "Audit log");
      await (await panel(page, "Audit log")).getByRole("searchbox").fill("invitation");
      await page.locator(".panel .row", { hasText: "administrator" }).waitFor({ state: "detached" });
      await page.locator(".panel .row", { hasText: "invitation" }).waitFor();
      await visit("audit");
      await page.goBack();
      await cluster.nodes[2].kill();
      await choose(page, "Servers");
      await page.locator(".state.bad").waitFor();
      assert.equal(await page.locator(".state").count(), 3);
      await visit("servers");
    });
  });
}

const STILL_HANGS = {
  todo: "after a reload during its installation, Chromium can leave the new service worker waiting",
};

test("the browser's own reload works at every moment of an upgrade", STILL_HANGS, async (t) => {
  const { cluster, upgrade } = await startUpgradable(t);
  const { page } = await startDevice(t, cluster, "ann", await cluster.user("bob"));
  await installed(page);

  for (const [index, state] of ["unknown", "installing", "installed", "activating", "activated"].entries()) {
    await upgrade(state, index + 1);
    if (state !== "unknown") await page.evaluate(waitForUpdate, state);
    await page.reload();
    await message(page, "hello").waitFor();
    const isNew = async () => (await page.locator(`script[src^="/v/${state}/"]`).count()) > 0;
    await waitFor(
      `the build "${state}" or its offer`,
      async () => (await isNew()) || button(page, "Reload").isVisible(),
    );
    await page.reload();
    await message(page, "hello").waitFor();
    assert.ok(await isNew(), state);
  }
});

test("a page that the previous service worker has served at the last moment starts again", async (t) => {
  const cluster = await startCluster(t);
  const { page } = await startDevice(t, cluster, "ann", await cluster.user("bob"));
  await installed(page);

  const script = await page.evaluate(async () => (await fetch("/v/previous/main.js")).text());
  await Promise.all([page.waitForEvent("load"), page.evaluate(script)]);
  await message(page, "hello").waitFor();
});

/** Runs in the page. Looks for a new service worker, and waits until that has reached a state. */
async function waitForUpdate(state) {
  const STATES = ["installing", "installed", "activating", "activated"];
  const { installing } = await (await navigator.serviceWorker.ready).update();
  while (installing && STATES.indexOf(installing.state) < STATES.indexOf(state)) {
    await new Promise((resolve) => installing.addEventListener("statechange", resolve));
  }
}
