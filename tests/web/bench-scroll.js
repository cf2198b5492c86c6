// Scrolls through a long room from its newest message to its first, for `cargo xtask bench web`.

import { createHash } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { logIn, openConversation, scoped, startBrowser, startCluster, temporaryDirectory } from "./harness.js";
import { landscape } from "./support/media.js";

const PEOPLE = ["bob", "cyd", "dan"];
const WORDS = "the new board ran all night and not one reading is missing from the cold room".split(" ");

/** One in this many messages has a photo. */
const PHOTO_EVERY = 50;

/** The longest text that a message may have, in a mix of directions that is slow to lay out. */
const LONGEST_TEXT = "aא".repeat(21_000);

/** Pixels that are scrolled in each frame, which is faster than any fling. */
const STEP_PX = 2000;

/** Time without an older message after which scrolling counts as stuck. */
const STUCK_MS = 30_000;

export const ROLE_MEMBER = 3;

/** Lines for `node import --from samira`: a room with `count` messages that everybody has read. Some have `photo`. */
function* history(count, photo) {
  const start = 1_700_000_000_000;
  yield { type: "samira", version: 1 };
  for (const [at, name] of PEOPLE.entries()) {
    yield { type: "person", id: at + 1, name, nickname: name, created_ms: start };
  }
  yield { type: "room", id: 1, name: "lab", public: true, history_from: 0 };
  for (let at = 0; at < count; at++) {
    const words = Array.from({ length: 1 + ((at * 7) % 23) }, (_, word) => WORDS[(at + word) % WORDS.length]);
    const person = 1 + ((at >> 1) % PEOPLE.length);
    const files = at % PHOTO_EVERY === PHOTO_EVERY - 1 ? [photo.attachment] : [];
    const lines = [...files.map(() => photo.line), `${at + 1} ${words.join(" ")}`];
    yield { type: "message", conversation: 1, person, time_ms: start + at * 60_000, text: lines.join("\n"), files };
  }
  for (const at of PEOPLE.keys()) {
    yield { type: "member", conversation: 1, person: at + 1, role: at ? "member" : "owner", floor: 0, read: count };
  }
}

/**
 * Measures scrolling through a room of `messages` messages, which the device fetches as it goes.
 *
 * - `long_tasks`, `task_ms_max`: the tab's tasks of over 50 ms, and the longest of them; 0 if there was none.
 * - `collapsed_ms`: the longest task while five of the longest messages arrive, each of which is shown shortened.
 * - `memory_mb_*`, `worker_memory_mb_*`: JavaScript heap plus WebAssembly memory, after a tenth of the way and at the
 *   end. By then the view model has reached the size at which it evicts messages, if `messages` is 50,000 or more.
 */
export function measureScroll({ messages = 100_000 } = {}) {
  return scoped(async (t) => {
    const cluster = await startCluster(t);
    const browser = await startBrowser(t);
    const page = await browser.open("about:blank");
    const conversation = await importRoom(t, cluster, messages, await landscape(page, 1, 640, 480));
    await page.goto(cluster.url);
    await logIn(page, "ann");
    await openConversation(page, "lab");
    await page.getByRole("article").first().waitFor();
    const [tab, worker] = [await browser.context.newCDPSession(page), await inspectWorker(browser)];

    const legs = [];
    for (const target of [messages * 0.9, 1]) {
      const leg = await page.getByRole("log").evaluate(scrollUp, { target, stepPx: STEP_PX, stuckMs: STUCK_MS });
      legs.push({ ...leg, tabMb: await memoryMb(tab), workerMb: await memoryMb(worker) });
    }
    const [early, end] = legs;
    const longTasksMs = [...early.longTasksMs, ...end.longTasksMs];
    // Scrolling takes minutes, so an earlier connection would have reached the server's idle timeout.
    const ann = await cluster.device("ann");
    const collapsedMs = await measureCollapsed(page, ann, conversation);
    return {
      messages,
      rows_scrolled: messages - end.oldest + 1,
      seconds: Math.round((early.elapsedMs + end.elapsedMs) / 1000),
      long_tasks: longTasksMs.length,
      task_ms_max: Math.max(0, ...longTasksMs),
      collapsed_ms: collapsedMs,
      dom_rows_max: Math.max(early.rowsMax, end.rowsMax),
      memory_mb_early: early.tabMb,
      memory_mb_end: end.tabMb,
      worker_memory_mb_early: early.workerMb,
      worker_memory_mb_end: end.workerMb,
    };
  });
}

/** Imports the room, whose photos are all `jpeg`, and lets the new user "ann" join it. Returns its id. */
async function importRoom(t, cluster, count, jpeg) {
  const file = join(await temporaryDirectory(t), "room.jsonl");
  const blob = { size: jpeg.length, sha256: createHash("sha256").update(jpeg).digest("hex") };
  await mkdir(`${file}.files`);
  await writeFile(join(`${file}.files`, blob.sha256), jpeg);
  const photo = {
    attachment: { name: "hill.jpg", media_type: "image/jpeg", content: blob, preview: blob, width: 640, height: 480 },
    line: `[file: hill.jpg, ${(Math.round(jpeg.length / 100) / 10).toFixed(1)} kB]`,
  };

  const lines = [...history(count, photo)];
  lines.push({ type: "end", lines: lines.length });
  await writeFile(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
  await cluster.nodes[0].command("import", "--from", "samira", "--yes", file);
  const ann = await cluster.user("ann");
  const [{ conversation }] = (await ann.ask("rooms", { pattern: "lab" })).conversations;
  await ann.write("set_role", { conversation, role: ROLE_MEMBER });
  return conversation;
}

/** Sends five very long messages, and returns the longest task of the page until it shows them; 0 if none took 50 ms. */
async function measureCollapsed(page, ann, conversation) {
  await page.getByRole("button", { name: "Jump to newest" }).click();
  await ann.send(conversation, "before");
  await page.getByRole("log").getByText("before", { exact: true }).waitFor();
  await page.evaluate(() => {
    globalThis.longTasksMs = [];
    const record = (list) => longTasksMs.push(...list.getEntries().map(({ duration }) => duration));
    new PerformanceObserver(record).observe({ type: "longtask" });
  });
  await ann.sendAll(conversation, [...Array(5).fill(LONGEST_TEXT), "after"]);
  await page.waitForFunction(() => document.querySelector(".entry:last-child .text")?.textContent === "after");
  return page.evaluate(() => Math.max(0, ...longTasksMs));
}

/** Runs in the page, and scrolls until the message with the number `target` is in the DOM. */
async function scrollUp(log, { target, stepPx, stuckMs }) {
  const longTasksMs = [];
  const record = (entries) => longTasksMs.push(...entries.map(({ duration }) => duration));
  const observer = new PerformanceObserver((list) => record(list.getEntries()));
  observer.observe({ type: "longtask" });
  const start = performance.now();
  let [oldest, rowsMax, movedAt] = [Infinity, 0, start];
  while (oldest > target) {
    log.scrollBy(0, -stepPx);
    await new Promise(requestAnimationFrame);
    rowsMax = Math.max(rowsMax, log.firstElementChild.childElementCount);
    const first = parseInt(log.querySelector("article .text").textContent);
    if (first < oldest) [oldest, movedAt] = [first, performance.now()];
    if (performance.now() - movedAt > stuckMs) throw new Error(`scrolling is stuck at message ${oldest}`);
  }
  record(observer.takeRecords());
  observer.disconnect();
  return { oldest, rowsMax, longTasksMs, elapsedMs: performance.now() - start };
}

/** DevTools session with the shared worker, for which Playwright has none. It takes one command at a time. */
async function inspectWorker(browser) {
  const devtools = await browser.context.browser().newBrowserCDPSession();
  const { targetInfos } = await devtools.send("Target.getTargets", { filter: [{ type: "shared_worker" }] });
  const { sessionId } = await devtools.send("Target.attachToTarget", { targetId: targetInfos[0].targetId });
  let answer;
  devtools.on("Target.receivedMessageFromTarget", ({ message }) => {
    const { id, result } = JSON.parse(message);
    if (id) answer(result);
  });
  const send = (method, params) =>
    new Promise((resolve, reject) => {
      answer = resolve;
      const message = JSON.stringify({ id: 1, method, params });
      devtools.send("Target.sendMessageToTarget", { sessionId, message }).catch(reject);
    });
  return { send };
}

/** Megabytes of the JavaScript heap, the DOM and all WebAssembly memories, after a garbage collection. */
async function memoryMb(devtools) {
  const { result: prototype } = await devtools.send("Runtime.evaluate", { expression: "WebAssembly.Memory.prototype" });
  // This collects garbage too.
  const { objects } = await devtools.send("Runtime.queryObjects", { prototypeObjectId: prototype.objectId });
  const { result: wasm } = await devtools.send("Runtime.callFunctionOn", {
    objectId: objects.objectId,
    functionDeclaration: "function () { return this.reduce((sum, memory) => sum + memory.buffer.byteLength, 0); }",
  });
  const { usedSize, embedderHeapUsedSize = 0 } = await devtools.send("Runtime.getHeapUsage");
  return Math.round((usedSize + embedderHeapUsedSize + wasm.value) / 1e5) / 10;
}
