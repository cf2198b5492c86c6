// Files and pictures (docs/user/files.md). SAMIRA_TEST_SCREENSHOTS names a directory for pictures of the pages.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { deflateSync, gzipSync } from "node:zlib";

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
  startFirefox,
  waitFor,
} from "./harness.js";
import { temporaryDirectory } from "./support/scope.js";
import { button } from "./support/tour.js";

const LOCATION = "52 31 N 13 24 E";
const SCRIPT = "<script>localStorage.attacked = 1</script>";
const SENDING = /queued|Waiting|Cancel/;

/** A JPEG of 800 by 400 pixels, white in its first corner, whose Exif data has a location and this orientation. */
async function photo(page, orientation) {
  const url = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 800, height: 400 });
    Object.assign(canvas.getContext("2d"), { fillStyle: "white" }).fillRect(0, 0, 400, 200);
    return canvas.toDataURL("image/jpeg");
  });
  const tag = `\x12\x01\x03\0\x01\0\0\0${String.fromCharCode(orientation)}\0\0\0`;
  const exif = Buffer.from(`Exif\0\0II*\0\x08\0\0\0\x01\0${tag}\0\0\0\0${LOCATION}`, "latin1");
  const head = Buffer.from([0xff, 0xd8, 0xff, 0xe1, 0, exif.length + 2]);
  return Buffer.concat([head, exif, Buffer.from(url.split(",")[1], "base64").subarray(2)]);
}

/** Like `photo`, as a WebP file. */
async function webpPhoto(page, orientation) {
  const url = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 800, height: 400 });
    const context = canvas.getContext("2d");
    context.fillRect(0, 0, 800, 400);
    Object.assign(context, { fillStyle: "white" }).fillRect(0, 0, 400, 200);
    return canvas.toDataURL("image/webp");
  });
  const tag = `\x12\x01\x03\0\x01\0\0\0${String.fromCharCode(orientation)}\0\0\0`;
  const exif = Buffer.from(`EXIF\x1a\0\0\0II*\0\x08\0\0\0\x01\0${tag}\0\0\0\0`, "latin1");
  const webp = Buffer.concat([Buffer.from(url.split(",")[1], "base64"), exif]);
  webp.writeUInt32LE(webp.length - 8, 4);
  // This flag in the VP8X chunk announces the Exif data.
  assert.equal(webp.toString("latin1", 12, 16), "VP8X");
  webp[20] |= 0x08;
  return webp;
}

/** Runs in the page. Returns the width of a picture, and its white corner. */
async function describe(bytes) {
  const bitmap = await createImageBitmap(new Blob([new Uint8Array(bytes)]));
  const context = new OffscreenCanvas(2, 2).getContext("2d");
  context.drawImage(bitmap, 0, 0, 2, 2);
  const { data } = context.getImageData(0, 0, 2, 2);
  return `${bitmap.width} ${["top left", "top right", "bottom left", "bottom right"].filter((_, at) => data[4 * at] > 128)}`;
}

/** A black PNG of 20,000 by 20,000 pixels, which has 49 kB. */
function hugePng() {
  const word = (number) => Buffer.from(number.toString(16).padStart(8, "0"), "hex");
  const chunk = (type, ...parts) => {
    const body = Buffer.concat([Buffer.from(type), ...parts]);
    // The trailer of gzip has the same CRC-32, which Node.js 18 offers nowhere else.
    return Buffer.concat([word(body.length - 4), body, gzipSync(body).subarray(-8, -4).reverse()]);
  };
  const header = chunk("IHDR", word(20_000), word(20_000), Buffer.from([1, 0, 0, 0, 0]));
  const pixels = chunk("IDAT", deflateSync(Buffer.alloc(20_000 * 2501)));
  return Buffer.concat([Buffer.from("\x89PNG\r\n\x1a\n", "latin1"), header, pixels, chunk("IEND")]);
}

/** Pastes or drops a file, as the browser reports it. */
function offer(page, how, name, bytes) {
  const dispatch = (field, [how, name, bytes]) => {
    const data = new DataTransfer();
    data.items.add(new File([new Uint8Array(bytes)], name));
    const options = { clipboardData: data, dataTransfer: data, bubbles: true };
    field.dispatchEvent(how === "paste" ? new ClipboardEvent(how, options) : new DragEvent(how, options));
  };
  return composer(page).evaluate(dispatch, [how, name, Array.from(bytes)]);
}

async function attach(page, name, content, mimeType = "application/octet-stream") {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, "Attach files").click()]);
  await chooser.setFiles(Buffer.isBuffer(content) ? { name, mimeType, buffer: content } : content);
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

/** Runs in the page. */
async function countStoredFiles() {
  const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
  const database = await result(indexedDB.open("samira-files"));
  return database.objectStoreNames.length && result(database.transaction("files").objectStore("files").count());
}

/** Runs in the page. */
function clearPreviews() {
  return new Promise((resolve) => {
    indexedDB.open("samira-files").onsuccess = ({ target }) => {
      Object.assign(target.result.transaction("previews", "readwrite"), { oncomplete: resolve }).objectStore("previews").clear();
    };
  });
}

test("files and pictures", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const conversation = await bob.createRoom("lab", [ann]);
  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "lab");
  const jpeg = await photo(page, 6);
  const stored = (caption) => message(page, caption).filter({ hasNotText: SENDING });
  const viewer = page.getByRole("dialog", { name: "Picture" });

  await t.test("a file arrives byte for byte, and other clients see a line for it", async () => {
    const bytes = randomBytes(3_000_000);
    await attach(page, "要求.txt", bytes);
    await send(page, "the request");
    const [name, saved] = await save(page, stored("the request"));
    assert.ok(name === "要求.txt" && saved.equals(bytes));
    const [{ text }] = (await bob.ask("history", { conversation, limit: 1 })).messages;
    assert.equal(text, "[file: 要求.txt, 3.0 MB]\nthe request");
  });

  await t.test("a pasted photo opens in the viewer, and its box is there before its preview", async () => {
    await offer(page, "paste", "gel.jpg", jpeg);
    await page.getByLabel("Send original files").waitFor();
    await screenshot(page, "staged");
    await send(page, "the gel");
    await stored("the gel").getByRole("img", { name: "gel.jpg" }).click();
    await waitFor("the whole picture", () => viewer.locator("img").evaluate((it) => it.naturalWidth === 400 && it.naturalHeight === 800));
    await screenshot(page, "viewer");
    await page.keyboard.press("Escape");
    await viewer.waitFor({ state: "hidden" });
    await page.route("**/f/*", () => {});
    await page.evaluate(clearPreviews);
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

  await t.test("huge pictures and a page that claims to be a picture are only files", async () => {
    const huge = Buffer.from(jpeg);
    huge.writeUInt32BE(20_000 * 65_537, huge.indexOf(Buffer.from([0xff, 0xc0])) + 5);
    await attach(page, "huge.jpg", huge, "image/jpeg");
    await attach(page, "huge.png", hugePng(), "image/png");
    await attach(page, "a.png", Buffer.from(SCRIPT), "image/png");
    await send(page, "no pictures");
    await waitFor("three cards", async () => (await button(stored("no pictures"), "Save").count()) === 3);
    assert.equal(await stored("no pictures").locator(".thumbnail").count(), 0);
  });

  await t.test("a shortened name shows its extension", async () => {
    const names = ["Timetable for the spring term of all classes.pdf.exe", `a.pdf${"\u2003".repeat(60)}.exe`, `${"דוח ".repeat(20)}.pdf.דוח.exe`];
    for (const name of names) {
      await bob.sendFile("ann", { name }, Buffer.from("MZ"));
      await openConversation(page, "bob");
      const isShown = (label) => {
        const texts = document.createTreeWalker(label, NodeFilter.SHOW_TEXT);
        while (!texts.nextNode().data.endsWith(".exe"));
        const range = new Range();
        range.selectNodeContents(texts.currentNode);
        range.setStart(texts.currentNode, range.endOffset - 4);
        const [inner, outer] = [range, label].map((it) => it.getBoundingClientRect());
        return inner.left >= outer.left && inner.right <= outer.right + 1;
      };
      assert.ok(await page.locator(".file-label", { hasText: name }).evaluate(isShown), name);
    }
    await page.locator(".preview", { hasText: "EXE file: " }).waitFor();
    await screenshot(page, "names");
    await openConversation(page, "lab");
  });

  await t.test("no script runs when an uploaded page is opened in a tab", async () => {
    const svg = `<svg xmlns="http://www.w3.org/2000/svg">${SCRIPT}</svg>`;
    for (const [name, type, text] of [["a.svg", "image/svg+xml", svg], ["a.png", "image/png", SCRIPT], ["a.html", "text/html", SCRIPT]]) {
      const tab = await page.context().newPage();
      const url = await bob.sendFile("bob", { name, media_type: type }, Buffer.from(text));
      // Each is either downloaded or shown as a broken picture.
      await Promise.any([tab.waitForEvent("download", { timeout: 0 }), tab.goto(url)]);
      await tab.close();
    }
    assert.equal(await page.evaluate(() => localStorage.attacked), undefined);
  });

  await t.test("a dropped photo is upright and has no location, in each orientation", async () => {
    await bob.send("ann", "photos, please");
    await openConversation(page, "bob");
    const outline = () => page.locator(".composer").evaluate((box) => getComputedStyle(box).outlineStyle);
    await offer(page, "dragover", "1.jpg", []);
    assert.equal(await outline(), "dashed");
    await offer(page, "dragleave", "1.jpg", []);
    assert.equal(await outline(), "none");
    const corners = ["top left", "top right", "bottom right", "bottom left"];
    for (let orientation = 1; orientation <= 8; orientation++) {
      await offer(page, "drop", `${orientation}.jpg`, await photo(page, orientation));
      await send(page, `orientation ${orientation}`);
      await stored(`orientation ${orientation}`).getByRole("img").click();
      const [, bytes] = await save(page, viewer);
      await page.keyboard.press("Escape");
      assert.ok(!bytes.includes(LOCATION));
      const expected = `${orientation <= 4 ? 800 : 400} ${corners[(orientation - 1) % 4]}`;
      assert.equal(await page.evaluate(describe, Array.from(bytes)), expected);
    }
    await openConversation(page, "lab");
  });

  await t.test("a login on a shared computer sends files, and stores none", async (t) => {
    const shared = await (await startBrowser(t)).open(cluster.url);
    await shared.getByLabel("This is a shared computer").check();
    await logIn(shared, "bob");
    await openConversation(shared, "ann");
    await attach(shared, "raw.bin", jpeg.subarray(1));
    assert.equal(await shared.evaluate(countStoredFiles), 0);
    await send(shared, "from the library");
    const [, saved] = await save(shared, message(shared, "from the library").filter({ hasNotText: SENDING }));
    assert.ok(saved.equals(jpeg.subarray(1)));
  });

  await t.test("a click on Cancel may take longer than a step of the progress bar", async () => {
    // Playwright would pass a buffer to the page as text, which takes very long at this size.
    const path = join(await temporaryDirectory(t), "long.bin");
    writeFileSync(path, Buffer.alloc(48 << 20));
    await attach(page, "long.bin", path);
    await send(page, "long");
    const progress = () => message(page, "long.bin").locator("progress").getAttribute("value");
    const before = await progress();
    await button(message(page, "long.bin"), "Cancel").hover();
    await page.mouse.down();
    const pressed = await progress();
    await waitFor("progress", async () => ![before, pressed].includes(await progress()));
    await page.mouse.up();
    await message(page, "long.bin").waitFor({ state: "detached" });
    assert.equal(await page.locator(".staged-file").count(), 0);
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

test("pictures are sent without re-encoding, also by a Firefox that resists fingerprinting", async (t) => {
  const cluster = await startCluster(t);
  const [ann, bob] = [await cluster.user("ann"), await cluster.user("bob")];
  const conversation = await bob.createRoom("lab", [ann]);
  const chromium = await (await startBrowser(t)).open(cluster.url);
  const firefox = await (await startFirefox(t, { firefoxUserPrefs: { "privacy.resistFingerprinting": true } })).open(cluster.url);
  const download = async ({ file }) => Buffer.from(await (await fetch(new URL((await bob.ask("fetch", { file })).url, cluster.url))).arrayBuffer());

  for (const [browser, page] of Object.entries({ chromium, firefox })) {
    await t.test(browser, async () => {
      await logIn(page, "ann");
      await openConversation(page, "lab");
      const sent = async (name, bytes) => {
        await offer(page, "drop", name, bytes);
        await page.getByLabel("Send original files").waitFor();
        await send(page, browser + name);
        const { content, preview } = await waitFor(name, async () => {
          const [{ text, files }] = (await bob.ask("history", { conversation, limit: 1 })).messages;
          return text.endsWith(browser + name) && files[0];
        });
        await message(page, browser + name).getByRole("img", { name }).waitFor();
        return Promise.all([content, preview].map(download));
      };
      const jpeg = await photo(chromium, 6);
      const [content, preview] = await sent("a.jpg", jpeg);
      assert.equal(await chromium.evaluate(describe, Array.from(content)), "400 top right");
      assert.equal(await chromium.evaluate(describe, Array.from(preview)), "320 top right");
      assert.equal(content.length, jpeg.length - LOCATION.length);
      const webp = readFileSync(new URL("../fuzz/pictures/animated.webp", import.meta.url));
      assert.deepEqual((await sent("a.webp", webp))[0], webp);

      const [, rotatedPreview] = await sent("b.webp", await webpPhoto(chromium, 6));
      assert.equal(await chromium.evaluate(describe, Array.from(rotatedPreview)), "320 top right");
      if (browser === "chromium") {
        await message(page, `${browser}b.webp`).getByRole("img", { name: "b.webp" }).click();
        await page.waitForFunction(() => Array.from(document.images).some((image) => image.naturalWidth === 400 && image.naturalHeight === 800));
        await page.keyboard.press("Escape");
      }
    });
  }
});
