// Calls in real browsers (docs/adr/0080-calls.md). All cases share three nodes and three browsers, which saves most of the
// time. calls_network.test.js has those that need separate machines, and client-core tests lost and reordered signals.

import assert from "node:assert/strict";
import { test } from "node:test";

import { conversations, logIn, message, messages, openConversation, startCluster, waitFor } from "./harness.js";
import { createAlarmRoom } from "./support/alarms.js";
import {
  CAUSE,
  Person,
  SIGNAL,
  connect,
  enterLanForCalls,
  hangUp,
  hearEachOther,
  startCallingBrowser,
  stopwatch,
} from "./support/calls.js";
import { installed } from "./support/device.js";
import { step } from "./support/scope.js";
import { confirm } from "./support/tour.js";

await enterLanForCalls();

/** A caller rings for this long, which has to suffice for a failover. */
const RINGING_MS = 60_000;

/** The role with which `set_role` removes somebody from a room. */
const OUT = 2;

/** Error codes (docs/wire.md, section 16). */
const BUSY = 1;
const NO_SUCH_CONVERSATION = 208;
const NOT_ALLOWED = 221;

test("calls", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const start = async (name, node, options) => {
    const person = await Person.enter(await startCallingBrowser(t, { proxy: true, ...options }), node.url, name);
    await installed(person.page);
    return person;
  };
  const ann = await start("ann", cluster.nodes[0]);
  const bob = await start("bob", cluster.nodes[1]);
  const cat = await start("cat", cluster.nodes[2], { denies: true });
  await (await cluster.device("bob")).send("ann", "hello");
  await (await cluster.device("cat")).send("ann", "hello");
  await (await cluster.device("cat")).send("bob", "hello");

  const shared = { cluster, ann, bob, cat };
  await step(t, "a call connects although a node fails", (t) => testFailover(t, shared));
  await step(t, "a denied microphone is explained on both sides", () => testDeniedMicrophone(shared));
  await cat.browser.context.grantPermissions(["microphone", "camera"]);
  await step(t, "a call that is cancelled counts as missed, and one that is declined does not", () => testUnanswered(shared));
  await step(t, "during a call", (t) => testDuringCall(t, shared));
  await step(t, "two people who call each other at once get one call, which a block ends", () => testGlareAndBlock(shared));
  await step(t, "no sequence of signals turns on a microphone or a camera", () => testHostileCaller(shared));
  await step(t, "in a room", (t) => testRoom(t, shared));
});

async function testFailover(t, { cluster, ann, bob }) {
  const nodeOf = (person) => cluster.nodes.find(({ port }) => port === person.browser.proxy.webSocketPort());
  const options = { timeoutMs: RINGING_MS };
  await openConversation(ann.page, "bob");
  await openConversation(bob.page, "ann");

  await step(t, "a third node is frozen", async (t) => {
    assert.notEqual(nodeOf(ann), nodeOf(bob));
    const third = cluster.nodes.find((node) => node !== nodeOf(ann) && node !== nodeOf(bob));
    third.freeze();
    t.after(() => third.thaw());
    await connect(ann, bob);
    await hangUp(ann, bob);
  });

  await step(t, "the callee's node is frozen", async (t) => {
    const frozen = nodeOf(ann);
    frozen.freeze();
    t.after(() => frozen.thaw());
    await bob.press("Voice call");
    const elapsed = stopwatch();
    await ann.incoming.waitFor({ timeout: RINGING_MS });
    t.diagnostic(`rang after ${elapsed().toFixed(1)} s`);
    await ann.respond("Answer");
    await hearEachOther([ann, bob]);
    await hangUp(ann, bob);
  });

  await step(t, "the caller's node is killed while it rings", async () => {
    await ann.press("Voice call");
    await bob.incoming.waitFor();
    const killed = nodeOf(ann);
    await killed.kill();
    await bob.respond("Answer");
    await hearEachOther([ann, bob], options);
    await hangUp(bob, ann);
    await killed.start();
  });
}

async function testDeniedMicrophone({ ann, cat }) {
  await openConversation(ann.page, "cat");
  await ann.press("Video call");
  await cat.respond("Answer");
  await Promise.all([ann.hasLeft(), cat.hasLeft()]);
  await cat.isTold(/not allowed to use your microphone/);
  await ann.isTold(/tried to answer, but their browser is not allowed to use the microphone/);
}

async function testUnanswered({ cluster, ann, cat }) {
  const usage = await ann.usage();
  await openConversation(cat.page, "ann");
  await cat.press("Voice call");
  await Promise.all([cat.ended.getByText("Call declined").waitFor(), ann.respond("Decline")]);
  await cat.hasLeft();

  await cat.press("Voice call");
  await ann.incoming.waitFor();
  // The second tap of a double tap must not reach the conversation below the call.
  await cat.page.evaluate(() => addEventListener("click", ({ target }) => (globalThis.isConversationHit ||= Boolean(target.closest("main"))), true));
  await cat.page.getByRole("button", { name: "Hang up", exact: true }).dblclick({ delay: 20 });
  await Promise.all([cat.hasLeft(), ann.hasLeft()]);
  assert.equal(await cat.page.evaluate(() => globalThis.isConversationHit), false);
  await ann.incoming.waitFor({ state: "detached" });
  await messages(ann.page).filter({ hasText: "Missed call" }).waitFor();
  const stored = await (await cluster.device("ann")).waitForText("cat", "📞 Missed call");
  assert.deepEqual(stored.slice(-2), ["📞 Declined call", "📞 Missed call"]);
  assert.deepEqual(await ann.usage(), usage);
}

async function testDuringCall(t, { cluster, ann, bob }) {
  const annScript = await cluster.device("ann");
  const mallory = await cluster.user("mallory");
  const signalOf = (kind) => waitFor("a signal", () => annScript.signals.find((signal) => signal.kind === kind));
  const isUndisturbed = async () => {
    await hearEachOther([ann, bob]);
    await Promise.all([ann.plays(), bob.plays()]);
  };

  await step(t, "when one device answers, the others stop ringing, and a late decline ends nothing", async (t) => {
    const phone = await Person.enter(await startCallingBrowser(t), cluster.url, "ann", logIn);
    await bob.press("Voice call");
    await phone.incoming.waitFor();
    await ann.respond("Answer");
    await phone.incoming.waitFor({ state: "detached" });
    await hearEachOther([ann, bob]);
    assert.deepEqual(await phone.usage(), { requests: [], connections: 0 });

    // Only a script can be late at will. Its message arrives after its signal.
    const { conversation, call } = await signalOf(SIGNAL.ring);
    await annScript.ask("signal", { conversation, call, kind: SIGNAL.end, cause: CAUSE.declined, from_endpoint: 1 });
    await annScript.send("bob", "declined");
    await conversations(bob.page).getByText("declined").waitFor();
    await isUndisturbed();
  });

  await step(t, "a third user who knows the ids cannot end, mute or join it", async () => {
    const ring = await signalOf(SIGNAL.ring);
    const accept = await signalOf(SIGNAL.accept);
    const data = await describeOffer(bob);
    for (const [victim, own, peer] of [[ann, accept, ring], [bob, ring, accept]]) {
      const usage = await victim.usage();
      const forged = { call: ring.call, from_endpoint: peer.from_endpoint, to_endpoint: own.from_endpoint };
      const identity = { sender: peer.sender, device: peer.device, receiver: own.sender };
      const { conversation } = await mallory.send(victim.name, "let me in");
      for (const kind of Object.values(SIGNAL)) {
        const signal = { ...forged, ...identity, kind, data: hasData(kind) ? data : "" };
        await assert.rejects(mallory.ask("signal", { ...signal, conversation: ring.conversation }), { code: NO_SUCH_CONVERSATION });
        // She may signal in her own conversation with the victim.
        await mallory.ask("signal", { ...signal, conversation });
      }
      await waitForBusy(mallory, conversation);
      assert.deepEqual(await victim.usage(), usage);
    }
    // No signal mutes, because only the data channel has such a message. The beeps show that nobody was muted.
    await isUndisturbed();
    assert.deepEqual(mallory.signals.filter(({ conversation }) => conversation === ring.conversation), []);
  });

  await step(t, "muting silences the microphone, and the other side is told", async () => {
    const mark = bob.tile(ann).getByRole("img", { name: "Muted" });
    await ann.press("Mute");
    await mark.waitFor();
    await bob.playsSilence();
    await ann.press("Unmute");
    await mark.waitFor({ state: "detached" });
    await bob.plays();
  });

  await step(t, "an alarm is seen", async () => {
    const head = await cluster.user("head");
    const conversation = await createAlarmRoom(cluster, head, "Fire", [annScript]);
    const { number } = await head.write("alarm", { conversation, text: "Leave the building" });
    // A trial click fails if the call covers the banner.
    await ann.page.locator(".alarm").getByText("Leave the building").click({ trial: true });
    await head.write("end_alarm", { conversation, number });
  });

  await step(t, "it goes on in a small window while the user reads another conversation", async () => {
    await ann.press("Minimize call");
    await openConversation(ann.page, "mallory");
    await message(ann.page, "let me in").click({ trial: true });
    await isUndisturbed();
  });

  await step(t, "another tab tells of it, and a shortcut hangs up", async () => {
    const tab = await bob.browser.open(bob.page.url());
    await tab.getByText("You are in this call in another tab or on another device").waitFor();
    await tab.close();
    await ann.page.keyboard.press("Control+Shift+H");
    await Promise.all([ann.hasLeft(), bob.hasLeft()]);
  });
}

async function testGlareAndBlock({ cluster, bob, cat }) {
  await openConversation(bob.page, "cat");
  await openConversation(cat.page, "bob");
  const before = await Promise.all([bob.usage(), cat.usage()]);
  // With this delay, each has pressed the button long before the other's ring arrives.
  for (const { browser } of [bob, cat]) browser.proxy.setDelay(1000);
  await Promise.all([bob.press("Video call"), cat.press("Voice call")]);
  await hearEachOther([bob, cat]);
  await cat.seesCamera(bob);
  assert.deepEqual(await usageSince(bob, before[0]), { requests: ["microphone", "camera"], connections: 1 });
  assert.deepEqual(await usageSince(cat, before[1]), { requests: ["microphone"], connections: 1 });
  for (const { browser } of [bob, cat]) browser.proxy.setDelay(0);

  const blocker = await cluster.device("cat");
  const blocked = await cluster.device("bob");
  await blocker.write("block", { user: blocked.id, on: true });
  await Promise.all([bob.hasLeft(), cat.hasLeft()]);

  const { conversation } = await blocked.ask("open", { username: "cat" });
  const ring = { conversation, call: 2, kind: SIGNAL.ring, from_endpoint: 2 };
  await assert.rejects(blocked.ask("signal", ring), { code: NOT_ALLOWED });
  await blocker.write("block", { user: blocked.id, on: false });
  // A node keeps the order of signals, so the ring would arrive before this one.
  await blocked.ask("signal", { ...ring, kind: SIGNAL.end });
  await waitFor("the end", () => blocker.signals.some(({ call }) => call === ring.call));
  assert.deepEqual(blocker.signals.filter(({ kind }) => kind === SIGNAL.ring), []);
}

async function testHostileCaller({ cluster, ann, bob }) {
  const eve = await cluster.user("eve");
  const ownDevice = await cluster.device("ann");
  const data = await describeOffer(bob);
  const { conversation } = await eve.send("ann", "pick up");
  await openConversation(ann.page, "eve");
  const before = await ann.usage();
  const from_endpoint = 5;

  /** Sends a signal of the kind `first`, and then one of every kind. */
  async function sendAll(sender, first, fields) {
    for (const kind of [first, ...Object.values(SIGNAL)]) {
      await sender.ask("signal", { conversation, kind, from_endpoint, video: true, data: hasData(kind) ? data : "", ...fields });
    }
  }

  // Eve acts as if Ann had answered (CVE-2019-17191). Then a stolen device of Ann answers.
  const ring = { conversation, kind: SIGNAL.ring, from_endpoint, video: true };
  await eve.ask("signal", { ...ring, call: 7 });
  await ann.incoming.waitFor();
  await sendAll(eve, SIGNAL.offer, { call: 7, to_endpoint: 1 });
  await ann.incoming.waitFor({ state: "detached" });
  await eve.ask("signal", { ...ring, call: 8 });
  await ann.incoming.waitFor();
  await sendAll(ownDevice, SIGNAL.accept, { call: 8, to_endpoint: from_endpoint });
  await ann.incoming.waitFor({ state: "detached" });
  assert.deepEqual(await ann.usage(), before);

  // Ann calls without her camera. Eve's video call has the lower id, so Ann's tab accepts it without asking.
  await ann.press("Voice call");
  const fromAnn = (kind) => eve.signals.find((signal) => signal.kind === kind && signal.from_endpoint !== from_endpoint);
  const { from_endpoint: to_endpoint } = await waitFor("Ann to ring", () => fromAnn(SIGNAL.ring));
  await eve.ask("signal", { ...ring, call: 9 });
  await waitFor("Ann to accept", () => fromAnn(SIGNAL.accept));
  await waitFor("Ann to answer an offer with video", async () => {
    await eve.ask("signal", { conversation, call: 9, kind: SIGNAL.offer, from_endpoint, to_endpoint, data });
    return fromAnn(SIGNAL.answer);
  });
  assert.deepEqual(await usageSince(ann, before), { requests: ["microphone"], connections: 1 });
  await eve.ask("signal", { conversation, call: 9, kind: SIGNAL.end, from_endpoint, cause: CAUSE.hungUp });
  await ann.hasLeft();
}

async function testRoom(t, { cluster, ann, bob, cat }) {
  const people = [ann, bob, cat];
  const owner = await cluster.user("owner");
  const members = await Promise.all(people.map(({ name }) => cluster.device(name)));
  const conversation = await owner.createRoom("Lab", members, { public: false });
  for (const { page } of people) await openConversation(page, "Lab");

  /** Checks that these people hear each other, and that each is shown once to every other. */
  async function areTogether(together) {
    await hearEachOther(together);
    for (const person of together) {
      const others = together.filter((other) => other !== person).map(({ name }) => name);
      const shown = () => person.call.locator(".call-tile[data-user]").evaluateAll((tiles) => tiles.map((tile) => tile.dataset.user));
      await waitFor(`${person.name} to be shown ${others}`, async () => `${(await shown()).sort()}` === `${others}`);
    }
  }

  await step(t, "three people start a call at once, and all hear each other", async () => {
    await Promise.all(people.map((person) => person.press("Voice call")));
    await areTogether(people);
    assert.deepEqual(await owner.waitForText(conversation, "📞 Call"), ["📞 Call"]);
  });

  await step(t, "one reloads and joins again, and nobody is ever shown twice", async () => {
    const duplicates = await Promise.all([ann, cat].map(({ page }) => page.evaluateHandle(watchForDuplicateTiles)));
    await bob.page.reload();
    await bob.page.locator(".room-call").waitFor();
    assert.deepEqual(await bob.usage(), { requests: [], connections: 0 });
    await confirm(bob.page.locator(".room-call"), "Join call");
    await areTogether(people);
    for (const found of duplicates) assert.deepEqual(await found.jsonValue(), []);
  });

  await step(t, "somebody who is removed from the room is cut off, even if their client does not know", async () => {
    cat.browser.proxy.cut();
    await owner.write("set_role", { conversation, users: [members[2].id], role: OUT });
    await hearEachOther([ann, bob]);
    cat.browser.proxy.restore();
    await cat.hasLeft();
    await areTogether([ann, bob]);
  });

  await step(t, "the others leave", async () => {
    await ann.press("Leave call");
    await ann.hasLeft();
    await bob.call.getByRole("status").getByText("Nobody else is here yet").waitFor();
    await bob.press("Leave call");
    await bob.hasLeft();
  });
}

/** Runs in the page. Returns a list that collects the users who have two tiles at any moment. */
function watchForDuplicateTiles() {
  const duplicates = [];
  new MutationObserver(() => {
    const users = Array.from(document.querySelectorAll(".call-tile[data-user]"), (tile) => tile.dataset.user);
    duplicates.push(...users.filter((user, index) => users.indexOf(user) !== index));
  }).observe(document, { subtree: true, childList: true });
  return duplicates;
}

const hasData = (kind) => kind === SIGNAL.offer || kind === SIGNAL.answer;

/** What a person's tab has used since an earlier result of `usage`. */
async function usageSince(person, before) {
  const { requests, connections } = await person.usage();
  return { requests: requests.slice(before.requests.length), connections: connections - before.connections };
}

/** Rings with a new call until it is refused. By then the other side has handled all earlier signals. */
async function waitForBusy(caller, conversation) {
  const isRefusal = (signal) => signal.conversation === conversation && signal.call === 2 && signal.cause === CAUSE.busy;
  await waitFor("the refusal", async () => {
    // This repeats faster than a client does, and so may reach the rate limit.
    const ring = { conversation, call: 2, kind: SIGNAL.ring, from_endpoint: 2 };
    await caller.ask("signal", ring).catch((error) => assert.equal(error.code, BUSY));
    return caller.signals.some(isRefusal);
  });
}

/** The `data` of a valid offer that asks for a microphone, a camera and a screen. It is made in a new tab of this person. */
async function describeOffer({ browser }) {
  const page = await browser.context.newPage();
  const sdp = await page.evaluate(async () => {
    const connection = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
    for (const kind of ["audio", "video", "video"]) connection.addTransceiver(kind);
    connection.createDataChannel("call", { negotiated: true, id: 0 });
    return (await connection.createOffer()).sdp;
  });
  await page.close();
  return JSON.stringify({ attempt: 1, round: 0, revision: 1, sdp });
}
