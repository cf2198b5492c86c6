// Files and pictures (docs/user/files.md). SAMIRA_TEST_SCREENSHOTS names a directory for pictures of the pages.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import {
  accessibilityViolations,
  composer,
  logIn,
  message,
  messages,
  openConversation,
  send,
  startBrowser,
  startCluster,
  waitFor,
} from "./harness.js";
import { button } from "./support/tour.js";

const LOCATION = "52 31 N 13 24 E";

/** A JPEG of 800 by 400 pixels whose Exif data has a location, and says that it has to be turned right. */
async function photo(page) {
  const url = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 800, height: 400 });
    Object.assign(canvas.getContext("2d"), { fillStyle: "orange" }).fillRect(0, 0, 400, 400);
    return canvas.toDataURL("image/jpeg");
  });
  const exif = Buffer.from(`Exif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0${LOCATION}`, "latin1");
  const head = Buffer.from([0xff, 0xd8, 0xff, 0xe1, 0, exif.length + 2]);
  return Buffer.concat([head, exif, Buffer.from(url.split(",")[1], "base64").subarray(2)]);
}

async function attach(page, name, buffer, mimeType = "application/octet-stream") {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Attach files").click()]);
  await chooser.setFiles({ name, mimeType, buffer });
  await page.locator(".staged-file").getByText(name).waitFor();
}

/** Presses a button that saves a file, and returns the name and the bytes. */
async function save(page, scope) {
  const [download] = await Promise.all([page.waitForEvent("download"), button(scope, "Save").click()]);
  return [download.suggestedFilename(), readFileSync(await download.path())];
}

async function screenshot(page, name) {
  const directory = process.env.SAMIRA_TEST_SCREENSHOTS;
  if (directory) await page.screenshot({ path: `${directory}/files-${name}.png` });
}

test("files and pictures", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const conversation = await bob.createRoom("lab", [ann]);
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "lab");
  const jpeg = await photo(page);
  const stored = (caption) => message(page, caption).filter({ hasNotText: /queued|Waiting|Cancel/ });

  await t.test("a file arrives byte for byte, and other clients see a line for it", async () => {
    const bytes = randomBytes(3_000_000);
    await attach(page, "要求.txt", bytes);
    await send(page, "the request");
    const [name, saved] = await save(page, stored("the request"));
    assert.ok(name === "要求.txt" && saved.equals(bytes));
    const [{ text }] = (await bob.ask("history", { conversation, limit: 1 })).messages;
    assert.equal(text, "[file: 要求.txt, 3.0 MB]\nthe request");
  });

  await t.test("a pasted photo is upright and has no location, and its box is there before its preview", async () => {
    await composer(page).evaluate((field, bytes) => {
      const clipboardData = new DataTransfer();
      clipboardData.items.add(new File([new Uint8Array(bytes)], "gel.jpg", { type: "image/jpeg" }));
      field.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
    }, Array.from(jpeg));
    await page.getByLabel("Send original files").waitFor();
    await screenshot(page, "staged");
    await send(page, "the gel");
    await stored("the gel").getByRole("img", { name: "gel.jpg" }).click();
    const viewer = page.getByRole("dialog", { name: "Picture" });
    await waitFor("the whole picture", () => viewer.locator("img").evaluate((it) => it.naturalWidth === 400 && it.naturalHeight === 800));
    await screenshot(page, "viewer");
    assert.ok(!(await save(page, viewer))[1].includes(LOCATION));
    await page.keyboard.press("Escape");
    await viewer.waitFor({ state: "hidden" });
    await page.route("**/f/*", () => {});
    await page.reload();
    await waitFor("its box", async () => (await page.locator(".thumbnail:not(:has(img))").boundingBox())?.height === 240);
    await page.unrouteAll();
    await page.reload();
    await stored("the gel").getByRole("img").waitFor();
    assert.deepEqual(await accessibilityViolations(page), []);
  });

  await t.test("the original of a photo is sent on request", async () => {
    await attach(page, "raw.jpg", jpeg, "image/jpeg");
    await page.getByLabel("Send original files").check();
    await send(page, "the original");
    assert.ok((await save(page, stored("the original")))[1].equals(jpeg));
  });

  await t.test("a huge picture and a page that claims to be one are only files, and run no script", async () => {
    const huge = Buffer.from(jpeg);
    huge.writeUInt32BE(20_000 * 65_537, huge.indexOf(Buffer.from([0xff, 0xc0])) + 5);
    await attach(page, "huge.jpg", huge, "image/jpeg");
    await attach(page, "a.png", Buffer.from("<script>localStorage.attacked = 1</script>"), "image/png");
    await send(page, "no pictures");
    await waitFor("two cards", async () => (await button(stored("no pictures"), "Save").count()) === 2);
    assert.equal(await stored("no pictures").locator(".thumbnail").count(), 0);
  });

  await t.test("a file waits through a reload and a failover, and can be cancelled", async () => {
    await Promise.all(cluster.nodes.slice(1).map((node) => node.kill()));
    const bytes = randomBytes(100_000);
    for (const name of ["cancelled", "kept"]) {
      await attach(page, `${name}.bin`, bytes);
      await send(page, name);
    }
    await screenshot(page, "timeline");
    await button(message(page, "cancelled"), "Cancel").click();
    await message(page, "cancelled").waitFor({ state: "detached" });
    await page.reload();
    await message(page, "kept").waitFor();
    await cluster.nodes[0].kill();
    await Promise.all(cluster.nodes.slice(1).map((node) => node.start()));
    assert.ok((await save(page, stored("kept")))[1].equals(bytes));
    await waitFor("each message once", async () => (await messages(page).count()) === 5);
  });
});
