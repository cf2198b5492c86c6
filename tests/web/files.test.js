// Files and pictures (docs/user/files.md). SAMIRA_TEST_SCREENSHOTS names a directory for pictures of the pages.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { crc32, deflateSync } from "node:zlib";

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
import { clip, silence } from "./support/media.js";
import { temporaryDirectory } from "./support/scope.js";
import { button, panel } from "./support/tour.js";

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
    return Buffer.concat([word(body.length - 4), body, word(crc32(body))]);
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

  await t.test("videos and other photos lose their position, unless the original is asked for", async () => {
    const sample = (path) => readFileSync(new URL(`../geotags/${path}`, import.meta.url));
    for (const name of ["photo.heic", "iphone.mov", "panasonic.rw2"]) {
      for (const expected of ["blank", "tagged"]) {
        const caption = `${expected} ${name}`;
        await attach(page, "unknown.bin", sample(`tagged/${name}`));
        await page.getByLabel("Send original files").setChecked(expected === "tagged");
        await send(page, caption);
        assert.deepEqual((await save(page, stored(caption)))[1], sample(`${expected}/${name}`));
      }
    }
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
      const label = page.locator(".file-label", { hasText: name.slice(0, 5) });
      await page.setViewportSize({ width: 320, height: 640 });
      assert.ok(await label.evaluate(isShown), name);
      await page.setViewportSize({ width: 1280, height: 800 });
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
    await waitFor("each message once", async () => (await messages(page).count()) === 11);
  });
});

test("videos, voice messages and descriptions", async (t) => {
  const cluster = await startCluster(t);
  const ann = await cluster.user("ann");
  const bob = await cluster.user("bob");
  const conversation = await bob.createRoom("lab", [ann]);
  const browser = await startBrowser(t, { permissions: ["microphone"], args: ["--use-fake-device-for-media-stream"] });
  const page = await browser.open(cluster.url);
  await logIn(page, "ann");
  await openConversation(page, "lab");
  // The node closes a connection after an idle minute.
  t.beforeEach(() => bob.ask("ping"));
  const received = (name) =>
    waitFor(`the file ${name}`, async () => {
      const [newest] = (await bob.ask("history", { conversation, limit: 1 })).messages;
      return newest.files?.find((file) => file.name.startsWith(name));
    });
  const audioState = () =>
    page.locator("audio").evaluate(({ currentTime, paused, playbackRate }) => ({ currentTime, paused, playbackRate }));
  const playsBeyond = (seconds) => waitFor(`playback beyond ${seconds} s`, async () => (await audioState()).currentTime > seconds);

  await t.test("a video gets a poster and its length, and plays in the same box", async () => {
    await attach(page, "hills.webm", await clip(page, 1, 320, 180));
    await page.locator(".staged-file img").waitFor();
    await send(page, "the hills");
    const { preview, width, playback } = await received("hills.webm");
    assert.ok(preview.size > 0 && !width);
    assert.deepEqual([playback.width, playback.height], [320, 180]);
    assert.ok(playback.duration_ms > 500);

    const row = message(page, "the hills").filter({ has: button(page, "Play") });
    await row.getByRole("img", { name: "hills.webm" }).waitFor();
    await row.getByText(/^0:\d\d$/).waitFor();
    const box = await row.locator(".attachment").boundingBox();
    await button(row, "Play").click();
    await waitFor("playback", () => page.locator("video").evaluate(({ currentTime }) => currentTime > 0));
    assert.deepEqual(await page.locator("video").boundingBox(), box);
  });

  await t.test("a video that the browser cannot decode is sent without a poster", async () => {
    await attach(page, "damaged.mp4", randomBytes(9000));
    await send(page, "damaged video");
    const { preview, playback } = await received("damaged.mp4");
    assert.deepEqual([preview, playback], [undefined, undefined]);
  });

  await t.test("audio seeks before it plays, and plays on when somebody reacts", async () => {
    await attach(page, "talk.mp3", silence(120));
    await send(page, "the talk");
    assert.equal(Math.round((await received("talk.mp3")).playback.duration_ms / 1000), 120);
    const row = message(page, "the talk");
    await button(row, "Play").waitFor();
    await row.getByText("2:00", { exact: true }).waitFor();
    await row.getByRole("slider").click();
    await row.getByText(/^(0:59|1:00)$/).waitFor();
    await button(row, "Play").click();
    await playsBeyond(59);
    await row.getByRole("button", { name: "Speed" }).click();

    const [{ number }] = (await bob.ask("history", { conversation, limit: 1 })).messages;
    await bob.write("react", { conversation, number, emoji: "👍", on: true });
    await row.getByText("👍").waitFor();
    await playsBeyond((await audioState()).currentTime);
    assert.equal((await audioState()).playbackRate, 1.5);
    assert.equal(await row.locator(":focus .rate").textContent(), "1.5×");
    assert.deepEqual(await accessibilityViolations(page), []);
    await button(row, "Pause").click();
    assert.ok((await audioState()).paused);
  });

  await t.test("the keyboard continues in the player after Play in the menu", async () => {
    const { content } = await bob.upload(silence(100));
    const files = [{ name: "lecture.mp3", media_type: "audio/mpeg", content }];
    await bob.write("send", { conversation, text: "the lecture", files });
    const row = message(page, "the lecture");
    await row.waitFor();
    await composer(page).press("Shift+Tab");
    await page.keyboard.press("Enter");
    await page.getByRole("menuitem", { name: "Play lecture.mp3" }).press("Enter");
    await row.locator("audio").waitFor({ state: "attached" });
    await playsBeyond(0);
    await page.keyboard.press("Space");
    await button(row, "Play").waitFor();
    for (const key of ["Tab", "Home", "ArrowRight", "ArrowRight", "ArrowRight", "ArrowLeft"]) await page.keyboard.press(key);
    assert.equal(await row.getByRole("slider").getAttribute("aria-valuenow"), "10");
    await page.keyboard.press("Escape");
    assert.ok(await row.evaluate((row) => row === document.activeElement));
  });

  await t.test("a recording can be discarded, or heard before it is sent", async () => {
    const bar = page.locator(".recording");
    await button(page, "Record a voice message").click();
    await button(bar, "Discard recording").click();
    await button(page, "Record a voice message").click();
    await bar.locator(".level span").nth(20).waitFor({ state: "attached" });
    assert.deepEqual(await accessibilityViolations(page), []);
    await button(bar, "Stop and listen").click();
    await button(bar, "Play").click();
    await bar.locator('[role="slider"]:not([aria-valuenow="0"])').waitFor();
    await button(bar, "Send").click();
    const { playback } = await received("Voice message");
    assert.ok(playback.duration_ms >= 2000);
    assert.match(playback.waveform, /^[0-9a-f]{21,64}$/);
    assert.equal(await message(page, "Voice message").count(), 1);
  });

  await t.test("the description of a picture is its alt text, and is shown in the viewer", async () => {
    const description = "A white field on black";
    await attach(page, "flag.jpg", await photo(page, 1));
    await page.getByRole("button", { name: "Add a description" }).click();
    const field = (await panel(page, "Describe picture")).getByRole("textbox");
    await field.fill(description);
    await field.press("Enter");
    await page.getByRole("button", { name: "Edit the description" }).waitFor();
    await send(page, "the flag");
    assert.equal((await received("flag.jpg")).description, description);
    await message(page, "the flag").getByText("ALT").waitFor();
    await message(page, "the flag").getByRole("img", { name: description }).click();
    await page.getByRole("dialog", { name: "Picture" }).getByText(description).waitFor();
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
