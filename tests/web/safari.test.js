// What Safari needs so that an alarm is heard and seen. WebKitGTK shares its rules for sound, and its IndexedDB.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PASSWORD, signUp, startBrowser, startCluster, waitFor } from "./harness.js";
import { createAlarmRoom } from "./support/alarms.js";
import { SIGNAL } from "./support/calls.js";
import { installed } from "./support/device.js";
import { trackConnections } from "./support/indexed_db.js";
import { ENTER, startWebKit } from "./support/webkit.js";
import { withWorkerScripts } from "./support/worker_scripts.js";

const IPHONE =
  "Mozilla/5.0 (iPhone; CPU iPhone OS 18_7 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/26.0 Mobile/15E148 Safari/604.1";

/** Starts WebKit, in which ann signs up. She is in an alarm room of bob, and has a conversation with him. */
async function startPhone(t, options) {
  const cluster = await startCluster(t, options);
  const bob = await cluster.user("bob");
  const page = await startWebKit(t);
  await page.goto(cluster.url);
  await page.type('//input[@autocomplete="username"]', "ann");
  await page.type('//input[@type="password"]', PASSWORD + ENTER);
  await page.waitFor('//nav[@aria-label="Conversations"][not(ancestor::*[@hidden])]');
  const { conversation } = await bob.send("ann", "hello");
  const room = await createAlarmRoom(cluster, bob, "School", [await cluster.device("ann")]);
  await page.waitFor('//nav//*[text()="School"]');
  return { bob, room, conversation, page };
}

/** Runs in the page. `loudness()` then returns the peak of what the page's audio contexts are playing. */
function measureLoudness() {
  const analysers = [];
  const { connect } = AudioNode.prototype;
  AudioNode.prototype.connect = function (target) {
    if (target instanceof AudioDestinationNode) {
      analysers.push(connect.call(this, new AnalyserNode(this.context, { fftSize: 32768 })));
    }
    return connect.call(this, target);
  };
  globalThis.contexts = () => analysers.map(({ context }) => context);
  globalThis.loudness = () => {
    const peaks = analysers.map((analyser) => {
      const samples = new Float32Array(analyser.fftSize);
      analyser.getFloatTimeDomainData(samples);
      return samples.reduce((peak, sample) => Math.max(peak, sample));
    });
    return Math.max(0, ...peaks);
  };
  globalThis.forgetSounds = () => analysers.splice(0).length;
}

test("WebKit plays sounds long after the last gesture", async (t) => {
  const { bob, room, conversation, page } = await startPhone(t);
  await page.evaluate(measureLoudness);
  await waitFor("the gesture to expire", () => page.evaluate(() => !navigator.userActivation.isActive));

  async function expectSound(start, stop) {
    await page.evaluate(() => forgetSounds());
    const started = await start();
    try {
      await waitFor("the sound", async () => (await page.evaluate(() => loudness())) > 0.01);
    } finally {
      await stop?.(started);
    }
    await waitFor("the audio device to be released", () =>
      page.evaluate(() => contexts().every(({ state }) => state !== "running")),
    );
  }

  await t.test("the chime", () => expectSound(() => bob.send("ann", "are you there?")));

  await t.test("the siren", () =>
    expectSound(
      () => bob.write("alarm", { conversation: room, text: "Fire" }),
      ({ number }) => bob.write("end_alarm", { conversation: room, number }),
    ),
  );

  await t.test("the ringtone", () => {
    const signal = (kind) => bob.ask("signal", { conversation, kind, call: 2, from_endpoint: 2 });
    return expectSound(
      () => signal(SIGNAL.ring),
      () => signal(SIGNAL.end),
    );
  });
});

/** Runs in the engine's worker, which WebDriver cannot reach. Closes its connections at each broadcast. */
function closeOnRequest() {
  globalThis.requests = new BroadcastChannel("close");
  requests.onmessage = () => requests.postMessage(closeConnections());
}

test("WebKit shows an alarm and sends after IndexedDB was closed", async (t) => {
  const webFiles = await withWorkerScripts(t, [trackConnections, closeOnRequest]);
  const { bob, room, page } = await startPhone(t, { webFiles });
  await page.click('//nav//*[text()="bob"]');
  await page.evaluate(() => {
    globalThis.requests = new BroadcastChannel("close");
    requests.onmessage = ({ data }) => Object.assign(globalThis, { closedCount: data });
    requests.postMessage("now");
  });
  await waitFor("a connection to be closed", () => page.evaluate(() => globalThis.closedCount));

  await bob.write("alarm", { conversation: room, text: "Fire" });
  await page.waitFor('//*[@class="alarm-text"][.="Fire"]');
  await page.type('//textarea[@aria-label="Message"]', `coming${ENTER}`);
  await bob.waitForText("ann", "coming");
});

/** Runs in a page or a service worker. Like Safari, it lets no notification replace another. */
function ignoreTags() {
  globalThis.shown = new Set();
  ServiceWorkerRegistration.prototype.getNotifications = async () => [...shown];
  ServiceWorkerRegistration.prototype.showNotification = async (_, options) => {
    const notification = { ...options, close: () => shown.delete(notification) };
    shown.add(notification);
  };
}

// WebKitGTK denies notifications to an automated session, so Chromium imitates Safari.
test("in Safari a notification replaces the one with the same tag", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const options = { permissions: ["notifications"], args: [`--user-agent=${IPHONE}`] };
  const browser = await startBrowser(t, options);
  const page = await browser.open(cluster.url);
  await signUp(page, "ann");
  await installed(page);

  /** Waits for the notification with this text, and returns the texts of all. */
  const shownWith = (scope, text) =>
    waitFor(`the notification "${text}"`, async () => {
      const texts = await scope.evaluate(() => [...shown].map(({ body }) => body));
      return texts.includes(text) && texts;
    });

  await t.test("if the page shows it", async () => {
    await page.evaluate(ignoreTags);
    for (const text of ["one", "two"]) {
      await bob.send("ann", text);
      assert.deepEqual(await shownWith(page, text), [text]);
    }
  });

  await t.test("if it is pushed", async () => {
    const [worker] = browser.context.serviceWorkers();
    await worker.evaluate(ignoreTags);
    const devtools = await browser.context.newCDPSession(page);
    await devtools.send("ServiceWorker.enable");
    for (const alarm of ["ringing", "ended"]) {
      const data = JSON.stringify({ conversation: 7, number: 1, alarm, body: alarm });
      await devtools.send("ServiceWorker.deliverPushMessage", { origin: cluster.url, registrationId: "0", data });
      assert.deepEqual(await shownWith(worker, alarm), [alarm]);
    }
  });
});
