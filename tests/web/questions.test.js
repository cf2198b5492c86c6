// What the user has entered is never dropped without a question (docs/user/browser.md).

import assert from "node:assert/strict";
import { test } from "node:test";

import { composer, logIn, look, message, openConversation, send, startBrowser, startCluster, waitFor } from "./harness.js";
import { button, chooseInMenu, openTab, panel } from "./support/tour.js";

test("unsaved input", async (t) => {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const room = await ann.createRoom("lab");
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "lab");
  const dialog = page.getByRole("alertdialog");
  const displayName = page.getByLabel("Display name");
  const entry = () => page.evaluate(() => `${history.state} ${location.search}`);
  /** The page ignores a confirmation that comes faster than anybody can read. */
  const discard = () =>
    waitFor("the input to be discarded", async () => {
      await button(dialog, "Discard changes").evaluateAll((buttons) => buttons[0]?.click());
      return dialog.isHidden();
    });

  await t.test("Escape on a changed edit asks, and Enter keeps it", async () => {
    await send(page, "at ten");
    await message(page, "at ten").and(page.locator(":not(:has(.receipt))")).waitFor();
    await page.keyboard.press("ArrowUp");
    await page.keyboard.type(" past");
    await page.keyboard.press("Escape");
    await dialog.waitFor();
    await look(page, "discard-edit");
    await page.keyboard.type("\n two");
    assert.equal(await composer(page).inputValue(), "at ten past two");
    await page.keyboard.press("Escape");
    await discard();
    assert.equal(await composer(page).inputValue(), "");
    assert.deepEqual(await ann.texts(room), ["at ten"]);
  });

  await t.test("a reply gets the keys while the panel is open beside it", async () => {
    await button(page, "Members").click();
    await panel(page, "Members");
    await chooseInMenu(page, message(page, "at ten"), "Reply");
    await page.keyboard.type("sharp\n");
    await ann.waitForText(room, "sharp");
    await button(page, "Close").click();
  });

  await t.test("the history matches the screen after a Back that is cancelled", async () => {
    await openTab(page, "Settings");
    await displayName.fill("Ann Berg");
    const before = await entry();
    await page.evaluate(() => history.back());
    await dialog.waitFor();
    await look(page, "save-changes");
    // A sentence that is typed ahead neither answers the question nor reaches the form.
    await page.keyboard.type("my private note\n");
    await button(dialog, "Keep editing").click();
    await waitFor("the entry of the settings", async () => (await entry()) === before);
    assert.equal(await displayName.inputValue(), "Ann Berg");

    await page.evaluate(() => history.back());
    await discard();
    await composer(page).waitFor();
    await waitFor("the entry of the room", async () => new URL(page.url()).search === `?c=${room}`);
  });

  await t.test("a reload asks", async () => {
    await openTab(page, "Settings");
    await displayName.fill("Ann Berg");
    const asked = page.waitForEvent("dialog");
    await page.evaluate(() => void setTimeout(() => location.reload()));
    assert.equal((await asked).type(), "beforeunload");
    await (await asked).dismiss();
    assert.equal(await displayName.inputValue(), "Ann Berg");
  });
});
