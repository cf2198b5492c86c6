// A smoke test in Firefox. Most other tests use Chromium.

import assert from "node:assert/strict";
import test from "node:test";

import { message, openConversation, send, signUp, startCluster, startFirefox } from "./harness.js";

test("Firefox exchanges messages, survives the node that served the page, and reloads without it", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const bob = await cluster.user("bob");
  const page = await (await startFirefox(t)).open(cluster.url);
  await signUp(page, "ann");
  await bob.send("ann", "Hello, Ann");
  await openConversation(page, "bob");
  await message(page, "Hello, Ann").waitFor();
  await send(page, "before");
  await bob.waitForText("ann", "before");

  await page.evaluate(() => navigator.serviceWorker.ready.then(() => true));
  await cluster.nodes[0].kill();
  await send(page, "after the kill");
  await bob.waitForText("ann", "after the kill");

  await page.reload();
  await openConversation(page, "bob");
  await message(page, "Hello, Ann").waitFor();
  await send(page, "after the reload");
  const stored = await bob.waitForText("ann", "after the reload");
  assert.deepEqual(stored, ["Hello, Ann", "before", "after the kill", "after the reload"]);
});
