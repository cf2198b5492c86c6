// Helpers for the tests of the engine in its worker.

import { composer, messages, openConversation, signUp, startBrowser } from "../harness.js";

/** Texts such as "a1", "a2". */
export const numbered = (prefix, count) => Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`);

/**
 * Starts a browser in which `name` has signed up at the first node and opened a conversation with the scripted user
 * `peer`. With `dedicated`, the browser lacks SharedWorker, so each tab has an engine that the test can reach.
 */
export async function startDevice(t, cluster, name, peer, { dedicated = false, ...options } = {}) {
  const browser = await startBrowser(t, options);
  if (dedicated) await browser.context.addInitScript(() => delete globalThis.SharedWorker);
  const page = await browser.open(cluster.url);
  await signUp(page, name);
  await peer.send(name, "hello");
  await openConversation(page, "bob");
  return { browser, page };
}

/** Opens the conversation with bob in a new tab. */
export async function openTab(browser, url) {
  const page = await browser.open(url);
  await openConversation(page, "bob");
  return page;
}

/** Types texts and presses Enter after each, far faster than Playwright's own input. It waits for nothing. */
export function type(page, texts) {
  return composer(page).evaluate(async (field, texts) => {
    for (const text of texts) {
      field.value = text;
      field.dispatchEvent(new InputEvent("input", { bubbles: true }));
      field.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter", bubbles: true, cancelable: true }));
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }, texts);
}

/** Locator of the messages that are shown with this delivery status. */
export const withStatus = (page, status) => messages(page).filter({ hasText: status });

/** Waits until the service worker has the whole build. */
export const installed = (page) => page.waitForFunction(() => navigator.serviceWorker.controller);

/** Runs a function in the worker of a tab that was started with `dedicated`. */
export const inWorker = (page, body, argument) => page.workers().at(-1).evaluate(body, argument);
