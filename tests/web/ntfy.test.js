// What an Android phone with the ntfy app plays, behind a real ntfy server.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { startCluster, temporaryDirectory, waitFor } from "./harness.js";
import { createAlarmRoom, FIRST_ANSWER, SAFE } from "./support/alarms.js";
import { startNtfy, startPhone } from "./support/ntfy.js";
import { ROOT } from "./support/process.js";

const ON_IT = 3;

/** Starts a cluster that repeats an alarm every second, with the user `head` and two pupils who have phones. */
async function startSchool(t, { nodes = 1, pushDelayMs = 50 } = {}) {
  const cluster = await startCluster(t, { nodes, env: { SAMIRA_TEST_PUSH_DELAY_MS: pushDelayMs } });
  await cluster.nodes[0].command("push", "ntfy", `http://${await startNtfy(t)}`, "--with-text");
  const head = await cluster.user("head");
  const pupils = [await cluster.user("ann"), await cluster.user("bob")];
  for (const pupil of pupils) pupil.phone = await startPhone(t, (await pupil.ask("set_push", { ntfy: true })).topic);

  /** Raises an alarm in a new room, and returns the keys that identify it in a request. */
  const raise = async (text, options) => {
    const conversation = await createAlarmRoom(cluster, head, text, pupils, options);
    const { number } = await head.write("alarm", { conversation, text });
    for (const { phone } of pupils)
      await waitFor(`the alarm "${text}"`, () => phone.events.some(({ message }) => message === `head: ${text}`));
    return { conversation, number };
  };
  return { cluster, head, pupils, raise };
}

const silence = ({ phone }) => waitFor("the siren to stop", () => !phone.hasSiren);
const siren = ({ phone }) => waitFor("the siren", () => phone.hasSiren);
const clears = ({ phone }) => phone.events.filter(({ event }) => event === "message_clear");

async function moreAlerts({ phone }, count) {
  const before = phone.alerts.length;
  await waitFor(`${count} more alerts`, () => phone.alerts.length >= before + count);
}

test("the siren stops at the person's answer, and for the others at the end", async (t) => {
  const { head, pupils, raise } = await startSchool(t);
  const [ann, bob] = pupils;
  const fire = await raise("Fire");
  assert.ok(ann.phone.hasSiren && bob.phone.hasSiren);

  await ann.write("answer", { ...fire, answer: SAFE });
  await silence(ann);
  await moreAlerts(bob, 2);
  assert.deepEqual([ann.phone.hasSiren, clears(ann).length, clears(bob).length], [false, 1, 0]);
  assert.equal(clears(ann)[0].sequence_id, ann.phone.events.findLast(({ priority }) => priority === 5).sequence_id);

  await head.write("end_alarm", fire);
  await silence(bob);
  await waitFor("the all-clear", () => bob.phone.shown.values().some(({ message }) => message === "Ended by head."));
});

test("the first answer stops every siren, also that of the person who gave it", async (t) => {
  const { pupils, raise } = await startSchool(t);
  await pupils[0].write("answer", { ...(await raise("Warm", { mode: FIRST_ANSWER })), answer: ON_IT });
  for (const pupil of pupils) await silence(pupil);
});

test("the siren goes on while another alarm is unanswered", async (t) => {
  const { pupils, raise } = await startSchool(t);
  const [ann] = pupils;
  const fire = await raise("Fire");
  const flood = await raise("Flood");
  await ann.write("answer", { ...flood, answer: SAFE });
  await moreAlerts(ann, 3);
  assert.deepEqual(clears(ann), []);
  await ann.write("answer", { ...fire, answer: SAFE });
  await silence(ann);
});

test("a silent lockdown stops the siren of another alarm until it ends", async (t) => {
  const { head, pupils, raise } = await startSchool(t);
  await raise("Fire");
  const lockdown = await raise("Hide", { silent: true });
  for (const pupil of pupils) await silence(pupil);
  await head.write("end_alarm", lockdown);
  for (const pupil of pupils) await siren(pupil);
});

test("a new leader stops the sirens that its predecessor has started", async (t) => {
  const { cluster, pupils, raise } = await startSchool(t, { nodes: 3 });
  const [ann, bob] = pupils;
  const fire = await raise("Fire");
  assert.equal((await cluster.nodes[0].command("status")).role, "leader");
  await cluster.nodes[0].kill();
  await ann.write("answer", { ...fire, answer: SAFE });
  await silence(ann);
  await moreAlerts(bob, 2);
  assert.deepEqual(clears(bob), []);
});

test("every call makes a sound, although the conversation has a notification", async (t) => {
  const { head, pupils } = await startSchool(t);
  const { phone } = pupils[0];
  const texts = ["hello", "📞 Call", "📞 Call"];
  for (const [index, text] of texts.entries()) {
    await head.send("ann", text);
    await waitFor("the push", () => phone.events.filter(({ event }) => event === "message").length > index);
  }
  assert.deepEqual(phone.alerts, texts);
});

test("a call does not wait for the push of the message before it", async (t) => {
  const { head, pupils } = await startSchool(t, { pushDelayMs: 3000 });
  const { phone } = pupils[0];
  for (const text of ["hello", "📞 Call"]) {
    await head.send("ann", text);
    await waitFor("the push", () => phone.alerts.includes(text));
  }
  const [message, call] = phone.events.filter(({ event }) => event === "message");
  // Messages are merged for 30 s, which is as long as a call rings.
  assert.ok(call.time - message.time < 29);
});

test("the manual's configuration admits a school behind one address", async (t) => {
  const manual = await readFile(join(ROOT, "docs/operations/push.md"), "utf8");
  const config = join(await temporaryDirectory(t), "server.yml");
  await writeFile(config, manual.match(/```yaml\n(.*?)```/s)[1]);
  const address = await startNtfy(t, { args: ["--config", config] });

  // Only the servers' address is exempt from ntfy's limits, the highest of which is 100 by default.
  const phones = [];
  for (let index = 0; index < 300; index++)
    phones.push(await startPhone(t, `http://${address}/phone${index}`, { localAddress: "127.0.0.2" }));
  for (const index of phones.keys())
    await fetch(`http://${address}/phone${index}`, { method: "POST", body: "Fire", headers: { priority: "5" } });
  await waitFor("all sirens", () => phones.every(({ hasSiren }) => hasSiren));
});
