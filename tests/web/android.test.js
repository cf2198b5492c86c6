// Chrome on Android withdraws notifications from a site that is rarely opened, unless it is installed.

import assert from "node:assert/strict";
import { test } from "node:test";

import { conversations, look, PHONE, signUp, startBrowser, startCluster } from "./harness.js";
import { button } from "./support/tour.js";

const ANDROID = {
  ...PHONE,
  viewport: { width: 320, height: 568 },
  userAgent:
    "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Mobile Safari/537.36",
};

const offer = (page) => page.locator(".banner").filter({ hasText: "Install Samira" });

/** Runs in the page. Says that it can be installed, with a dialog that the test can observe. */
function announceInstallable() {
  const prompt = async () => Object.assign(globalThis, { hasPrompted: true });
  dispatchEvent(Object.assign(new Event("beforeinstallprompt"), { prompt }));
}

/** Signs up in a browser that allows notifications, and announces the installation before the client has started. */
async function startDevice(t, cluster, name, options) {
  const browser = await startBrowser(t, { permissions: ["notifications"], ...options });
  // Chromium's own event comes at no fixed time.
  await browser.context.addInitScript(() => {
    addEventListener("beforeinstallprompt", (event) => event.isTrusted && event.stopImmediatePropagation());
  });
  await browser.context.addInitScript(`addEventListener("DOMContentLoaded", ${announceInstallable})`);
  const page = await browser.open(cluster.url);
  await signUp(page, name);
  return page;
}

test("the offer to install the app", async (t) => {
  const cluster = await startCluster(t);

  await t.test("opens the browser's dialog on Android, and stays away once it is dismissed", async (t) => {
    const page = await startDevice(t, cluster, "ann", ANDROID);
    await offer(page).waitFor();
    await look(page, "install");
    await button(offer(page), "Install").click();
    await offer(page).waitFor({ state: "detached" });
    assert.ok(await page.evaluate(() => hasPrompted));

    // Chrome repeats the event if the user cancels its dialog.
    await page.evaluate(announceInstallable);
    await button(offer(page), "Dismiss").click();
    await page.reload();
    await conversations(page).waitFor();
    assert.equal(await offer(page).count(), 0);
  });

  await t.test("is not made on a computer", async (t) => {
    assert.equal(await offer(await startDevice(t, cluster, "bob")).count(), 0);
  });
});
