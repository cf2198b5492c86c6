// Adding a board in the browser (docs/embedded.md).

import assert from "node:assert/strict";
import { test } from "node:test";

import { PHONE, logIn, look, startBrowser, startCluster } from "./harness.js";
import { button, choose, confirm, openTab, panel } from "./support/tour.js";

const KEY = /[0-9a-f]{144}/;

async function shownKey(page) {
  const region = await panel(page, "Board key");
  return (await region.innerText()).match(KEY)[0];
}

test("an administrator adds a board on a phone and on a slow link, and replaces its key", async (t) => {
  const cluster = await startCluster(t);
  await cluster.user("ann");
  await cluster.nodes[0].command("account", "promote", "ann");
  const browser = await startBrowser(t, { ...PHONE, proxy: true });
  const page = await browser.open(cluster.url);
  await logIn(page, "ann");
  browser.proxy.setDelay(500);

  await openTab(page, "Admin");
  await choose(page, "Boards");
  await (await panel(page, "Boards")).getByText("No boards yet.").waitFor();
  await look(page, "boards-empty");
  await button(page, "Add a board").click();
  await page.getByLabel("Username").fill("freezer");
  await look(page, "new-board");
  await button(page, "Add board").click();
  const first = await shownKey(page);
  await look(page, "board-key");

  await button(page, "Done").click();
  await page.getByText("Has not connected yet").waitFor();
  await look(page, "boards");
  await choose(page, "freezer");
  await panel(page, "freezer");
  await look(page, "board");
  await choose(page, "Replace key…");
  await confirm(page, "Replace key");
  assert.notEqual(await shownKey(page), first);
});
