// A call must not betray somebody who hides during a silent alarm.

import assert from "node:assert/strict";
import { test } from "node:test";

import { look, openConversation, PHONE, startCluster, waitFor } from "./harness.js";
import { createAlarmRoom } from "./support/alarms.js";
import { connect, enterLanForCalls, hangUp, Person, startCallingBrowser } from "./support/calls.js";

await enterLanForCalls();

/** Runs in the page. `isAudible()` then tells whether any element is playing a sound. */
function observePlayback() {
  const elements = new Set();
  const { play } = HTMLMediaElement.prototype;
  HTMLMediaElement.prototype.play = function () {
    elements.add(this);
    return play.call(this);
  };
  globalThis.isAudible = () => [...elements].some((it) => it.srcObject && !it.paused && !it.muted);
}

test("a silent alarm mutes a call until it ends, or the user turns the sound on", async (t) => {
  const cluster = await startCluster(t);
  const smallPhone = { ...PHONE, viewport: { width: 320, height: 568 } };
  const ann = await Person.enter(await startCallingBrowser(t, smallPhone), cluster.url, "ann");
  const bob = await Person.enter(await startCallingBrowser(t), cluster.url, "bob");
  const head = await cluster.user("head");
  const conversation = await createAlarmRoom(cluster, head, "Lockdown", [await cluster.device("ann")], {
    silent: true,
  });
  await (await cluster.device("ann")).send("bob", "hello");
  await openConversation(bob.page, "ann");
  await ann.page.evaluate(observePlayback);
  const isAudible = () => ann.page.evaluate(() => globalThis.isAudible());
  const waitForSilence = () => waitFor("silence", async () => !(await isAudible()));
  const raise = () => head.write("alarm", { conversation, text: "Hide" });

  await connect(bob, ann);
  await waitFor("the call's sound", isAudible);
  await raise();
  await waitForSilence();
  await ann.call.getByText("Sound is off because of a silent alarm.").waitFor();
  await look(ann.page, "silenced-call");
  await ann.press("Minimize call");
  await look(ann.page, "silenced-call-small");
  await bob.plays();

  await ann.press("Turn sound on");
  await waitFor("the call's sound", isAudible);
  await hangUp(bob, ann);
  await connect(bob, ann);
  assert.equal(await isAudible(), false, "the choice does not apply to the next call");

  await ann.press("Turn sound on");
  await waitFor("the call's sound", isAudible);
  const { number } = await raise();
  await waitForSilence();
  await head.write("end_alarm", { conversation, number });
  await waitFor("the call's sound", isAudible);
});
