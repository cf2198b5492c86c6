// `node bench.js MESSAGES`: the part of `cargo xtask bench web` that needs a browser. Prints one JSON object.

import { ROLE_MEMBER, measureScroll } from "./bench-scroll.js";
import { conversations, message, openConversation, scoped, signUp, startBrowser, startCluster } from "./harness.js";
import { downloadBytes } from "./support/files.js";
import { sendPhotos, setPicture } from "./support/media.js";

const CONVERSATIONS = 10;
const MESSAGES_EACH = 1000;
/** People who have each sent a photo to one room, and have a picture. */
const PEOPLE = 200;
const STARTS = 5;
const LAST_TEXT = "the newest message";

/** Milliseconds of each start from the cache: at the list, in the room of photos, and with the page's CPU slowed down four times. */
async function measureStarts(t) {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t);
  const page = await browser.open(cluster.url);
  await signUp(page, "ann");
  const ann = await cluster.device("ann");
  const room = await ann.createRoom("photos");
  await openConversation(page, "photos");
  for (let number = 0; number < PEOPLE; number++) {
    const user = await cluster.user(`user${number}`);
    await setPicture(page, user, number);
    await user.write("set_role", { conversation: room, role: ROLE_MEMBER });
    await sendPhotos(page, user, room, `photo ${number}`, 1, number);
    await message(page, `photo ${number}`).locator("img").nth(1).waitFor();
    user.close();
  }
  const roomUrl = page.url();
  const texts = Array.from({ length: MESSAGES_EACH - 1 }, (_, number) => `message ${number}`);
  for (let number = 0; number < CONVERSATIONS; number++) {
    await ann.sendAll(`user${number}`, texts);
    // As in the desktop's benchmark, all are read. A client loads every message above the read position at its start.
    const { conversation, number: read } = await ann.send(`user${number}`, LAST_TEXT);
    await ann.ask("mark", { marks: [{ conversation, read }] });
  }
  await conversations(page).getByText(LAST_TEXT).nth(CONVERSATIONS - 1).waitFor({ timeout: 0 });
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => true));
  await browser.restart();

  const starts = { starts_ms: [], photo_starts_ms: [], throttled_starts_ms: [] };
  for (let round = 0; round < STARTS; round++) {
    starts.starts_ms.push(await timeStart(browser, cluster.url, 1));
    starts.photo_starts_ms.push(await timeStart(browser, roomUrl, 1));
    starts.throttled_starts_ms.push(await timeStart(browser, cluster.url, 4));
  }
  return starts;
}

/** Time from navigation to the frame that shows the whole list, in a browser where no tab or worker of the client runs. */
async function timeStart(browser, url, slowdown) {
  const page = await browser.context.newPage();
  const devtools = await browser.context.newCDPSession(page);
  await devtools.send("ServiceWorker.enable");
  await devtools.send("ServiceWorker.stopAllWorkers");
  await devtools.send("Emulation.setCPUThrottlingRate", { rate: slowdown });
  await page.addInitScript(watchList, [LAST_TEXT, CONVERSATIONS]);
  await page.goto(url, { waitUntil: "commit" });
  const ms = await page.evaluate(() => globalThis.listShown);
  // The shared worker ends with its last tab.
  await page.close();
  return Math.round(ms);
}

/** Runs in the page. A timer that is set in an animation frame fires after that frame is painted. */
function watchList([text, count]) {
  globalThis.listShown = new Promise((resolve) => {
    new MutationObserver((_, observer) => {
      if (document.documentElement.textContent.split(text).length <= count) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
    }).observe(document, { childList: true, characterData: true, subtree: true });
  });
}

const median = (values) => [...values].sort((one, other) => one - other)[values.length >> 1];

const starts = await scoped(measureStarts);
const results = {
  brotli_kb: Math.round(downloadBytes(".br") / 1000),
  gzip_kb: Math.round(downloadBytes(".gz") / 1000),
  start_ms: median(starts.starts_ms),
  photo_start_ms: median(starts.photo_starts_ms),
  throttled_start_ms: median(starts.throttled_starts_ms),
  ...starts,
  scroll: await measureScroll({ messages: Number(process.argv[2] ?? 100_000) }),
};
console.log(JSON.stringify(results));
