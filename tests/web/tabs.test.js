// Several tabs of one browser act as one device.

import assert from "node:assert/strict";
import { test } from "node:test";

import { conversations, openConversation, signUp, startBrowser, startCluster, waitFor } from "./harness.js";
import { installed } from "./support/device.js";
import { openTab } from "./support/tour.js";

/** Longer than any tab delays an alert. */
const ALERT_DELAY_MS = 2_500;

test("three tabs", async (t) => {
  const cluster = await startCluster(t);
  const bob = await cluster.user("bob");
  const browser = await startBrowser(t, { permissions: ["notifications"] });
  const alerts = [];
  await browser.context.exposeFunction("record", (alert) => alerts.push(alert));
  await browser.context.addInitScript(() => {
    // Of the chime's two notes, only the first is below 700 Hz.
    OscillatorNode.prototype.start = function (...args) {
      if (this.frequency.value < 700) record("chime");
      AudioScheduledSourceNode.prototype.start.apply(this, args);
    };
    if (isSecureContext) ServiceWorkerRegistration.prototype.showNotification = (_, { body }) => record(body);
  });
  const tabs = [await browser.open(cluster.url)];
  await signUp(tabs[0], "ann");
  await installed(tabs[0]);
  const room = await bob.createRoom("lab", [await cluster.device("ann")]);
  tabs.push(await browser.open(cluster.url), await browser.open(cluster.url));
  for (const tab of tabs) await conversations(tab).getByText("lab", { exact: true }).waitFor();

  async function alertsFor(text, to = "ann") {
    alerts.length = 0;
    await bob.send(to, text);
    await Promise.all(
      tabs.map(async (tab) => {
        await conversations(tab).getByText(text).waitFor();
        // A timer of the page fires after that of its alert, however loaded the machine is.
        await tab.evaluate((ms) => new Promise((resolve) => setTimeout(resolve, ms)), ALERT_DELAY_MS);
      }),
    );
    return [...alerts].sort();
  }

  await t.test("chime and notify once", async () => {
    assert.deepEqual(await alertsFor("first"), ["chime", "first"]);
  });

  await t.test("stay quiet about a conversation that one of them shows", async () => {
    await openConversation(tabs[1], "lab");
    assert.deepEqual(await alertsFor("in view", room), []);
  });

  await t.test("share their settings, also after the tab that changed them is closed", async () => {
    const [first] = tabs;
    await openTab(first, "Settings");
    await first.getByText("Do not disturb").click();
    assert.deepEqual(await alertsFor("second"), []);
    await first.getByText("Do not disturb").click();
    await first.getByText("Show notifications").click();
    await first.getByText("Light", { exact: true }).click();
    for (const tab of tabs) await waitFor("the theme", async () => (await tab.locator("html").getAttribute("data-theme")) === "light");
    await tabs.shift().close();
    assert.deepEqual(await alertsFor("third"), ["chime"]);
  });
});
