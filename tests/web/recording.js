// Records a conversation that continues while its server is killed, in real time. Needs ffmpeg.
//
//     node tests/web/recording.js [FILE]
//
// The file is target/failover.gif by default. The README's copy, in docs/screenshots, was made with the font Inter installed.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { PHONE, WEB_FILES, composer, logIn, message, messages, openConversation, run } from "./harness.js";
import { scoped, startBrowser, startCluster, temporaryDirectory, waitFor } from "./harness.js";
import { installed } from "./support/device.js";
import { sendPhotos } from "./support/media.js";
import { button, seed } from "./support/tour.js";

const file = process.argv[2] ?? join(WEB_FILES, "../failover.gif");

const FRAME_MS = 50;
const KEYSTROKE_MS = 85;
const STATUS_INTERVAL_MS = 300;

await scoped(async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const [first, , last] = cluster.nodes;
  const stageBrowser = await startBrowser(t, { viewport: { width: 1100, height: 640 } });
  const stage = await stageBrowser.open(new URL("support/stage.html", import.meta.url).href);
  await seed(cluster, stage);
  for (const nickname of ["Sam", "Aya"]) await (await cluster.device(nickname.toLowerCase())).write("nickname", { nickname });
  const { conversation } = await (await cluster.device("sam")).send("aya", "Station 7 has gone quiet.");
  await sendPhotos(stage, await cluster.device("aya"), conversation, "On my way up", 1, 4);
  // This disconnects the scripted users, so that the two browsers are the only clients.
  await last.kill();
  await last.start();

  const startDevice = async (slot, user, toRead, options) => {
    const { x, y, ...viewport } = await stage.locator(slot).boundingBox();
    const browser = await startBrowser(t, { ...options, viewport, deviceScaleFactor: 1, permissions: ["notifications"] });
    const page = await browser.open(first.url);
    await logIn(page, user);
    for (const name of toRead) {
      await openConversation(page, name);
      await messages(page).first().waitFor();
      await sleep(500);
    }
    await page.mouse.move(0, 0);
    await installed(page);
    return { page, x, y };
  };
  const sam = await startDevice("#laptop", "sam", ["Sensor lab", "Lunch", "Grant 2027", "Field trip", "Climbing", "Aya"]);
  const aya = await startDevice("#phone", "aya", ["Sam"], PHONE);
  await waitFor("the other nodes to have no clients", async () => {
    const statuses = await Promise.all(cluster.nodes.slice(1).map((node) => node.command("status")));
    return statuses.every(({ clients }) => clients === 0);
  });

  const say = async (from, text, beforeSending) => {
    await composer(from.page).focus();
    for (const character of text) await Promise.all([from.page.keyboard.insertText(character), sleep(KEYSTROKE_MS)]);
    await beforeSending?.();
    await (from === aya ? button(from.page, "Send").tap() : from.page.keyboard.press("Enter"));
    for (const { page } of [sam, aya]) await message(page, text).waitFor();
    await sleep(700);
  };
  const kill = async () => {
    assert.equal((await first.command("status")).role, "leader");
    await first.kill();
    await stage.evaluate((name) => showKill(name), first.name);
  };
  const converse = async () => {
    await sleep(800);
    await say(aya, "Yes, lots of ice");
    await say(sam, "Can you clear it?");
    await say(aya, "Done. Try now", kill);
    await sleep(800);
    await say(sam, "Readings are back 🎉");
    await say(aya, "Heading down");
    await sleep(2000);
  };
  const showStatusOf = async (node) => {
    const { role, clients } = await node.command("status").catch(() => ({ role: "down" }));
    await stage.evaluate((status) => showStatus(status), { name: node.name, role, clients });
  };
  const refresh = () => Promise.all(cluster.nodes.map(showStatusOf));

  await say(sam, "See anything?");
  await refresh();
  const layers = await Promise.all([stage, sam.page, aya.page].map(startScreencast));
  // The first frames may predate the refresh.
  await sleep(500);
  const startMs = Date.now();
  const finished = converse().then(() => true);
  while (!(await Promise.race([finished, sleep(STATUS_INTERVAL_MS)]))) await refresh();
  const frameCount = (Date.now() - startMs) / FRAME_MS;

  // A screencast has a frame for each change. Sampling all three by one clock keeps them in step.
  const directory = await temporaryDirectory(t);
  const inputs = [];
  for (const [layer, frames] of layers.entries()) {
    const sample = (_, at) => frames.findLast(({ timeMs }) => timeMs <= startMs + at * FRAME_MS).png;
    const path = join(directory, `layer${layer}`);
    await writeFile(path, Array.from({ length: frameCount }, sample));
    inputs.push("-f", "png_pipe", "-framerate", `${1000 / FRAME_MS}`, "-i", path);
  }
  const filters = `
    [0][1] overlay=${sam.x}:${sam.y}:format=rgb [left];
    [left][2] overlay=${aya.x}:${aya.y}:format=rgb, split [video][copy];
    [copy] fps=2, palettegen [palette];
    [video][palette] paletteuse=dither=none`;
  await run("ffmpeg", ["-y", ...inputs, "-filter_complex", filters, file]);
});

/** Returns a growing list of the frames that a page paints, as soon as it has the first. */
async function startScreencast(page) {
  const devtools = await page.context().newCDPSession(page);
  const frames = [];
  return new Promise((resolve, reject) => {
    devtools.on("Page.screencastFrame", ({ data, metadata, sessionId }) => {
      frames.push({ png: Buffer.from(data, "base64"), timeMs: metadata.timestamp * 1000 });
      // This fails once the browser is closing.
      devtools.send("Page.screencastFrameAck", { sessionId }).catch(() => {});
      resolve(frames);
    });
    devtools.send("Page.startScreencast", { format: "png" }).catch(reject);
  });
}
