// Calls between separate machines without internet, over HTTPS: when the servers die, addresses change, or the network
// isolates its clients. calls.test.js has the other tests of calls.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, openConversation, temporaryDirectory, waitFor } from "./harness.js";
import { Person, connect, hangUp, hearEachOther, startCallingBrowser, startCallingFirefox, stopwatch } from "./support/calls.js";
import { TEST_SETTINGS } from "./support/cluster.js";
import { Machine, enterLan, packetsToOutside, startServers } from "./support/lan.js";
import { step } from "./support/scope.js";

await enterLan();

const MANUAL = new URL("../../docs/operations/calls.md", import.meta.url);

const TURN_PORT = 3478;

/** Twice the longest timeout of a call. */
const OUTAGE_MS = 60_000;

/** Chromium looks up its vendor's names at any time, even with its background networking off. */
const WITHOUT_DNS = "--host-resolver-rules=MAP *.com ~NOTFOUND";

/** Anybody can sign up, and scripted users, who have no TLS, can log in. */
const SETTINGS = { ...TEST_SETTINGS, SAMIRA_TEST_FIRST_RUN: false, SAMIRA_PLAINTEXT: "any" };

const startSite = (t, count) => startServers(t, count, { env: SETTINGS });
const urlOf = (server) => `https://${server.ip}:5555`;

/** Signs up at a server, in a Chromium on a new machine. */
async function startPerson(t, server, name) {
  const machine = await Machine.create();
  const browser = await startCallingBrowser(t, { machine, roots: [await server.root()], args: [WITHOUT_DNS] });
  return Object.assign(await Person.enter(browser, urlOf(server), name), { machine });
}

/** Opens the direct conversation with `other` in the page of `person`. */
async function introduce(t, server, person, other) {
  const device = await Client.connect(t, { name: server.name, listenHost: server.ip, port: 5555 });
  await device.authenticate("login", other.name);
  await device.send(person.name, "hello");
  await openConversation(person.page, other.name);
}

test("calls between machines", async (t) => {
  const servers = await startSite(t, 3);
  const ann = await startPerson(t, servers[0], "ann");
  const bob = await startPerson(t, servers[1], "bob");
  await introduce(t, servers[0], ann, bob);

  await step(t, "users on different nodes hear each other, and nothing contacts another host", async (t) => {
    const packetsBefore = await packetsToOutside();
    await ann.press("Voice call");
    await bob.incoming.waitFor();
    assert.deepEqual(await bob.usage(), { requests: [], connections: 0 });
    await bob.respond("Answer");
    const elapsed = stopwatch();
    await hearEachOther([ann, bob], { packets: 1 });
    t.diagnostic(`audio arrived ${elapsed().toFixed(1)} s after the answer; the goal is 3 s`);
    await hearEachOther([ann, bob]);

    for (const person of [ann, bob]) {
      await person.plays();
      const [connection] = await person.connections();
      assert.deepEqual(connection.iceServers, []);
      assert.deepEqual(await person.usage(), { requests: ["microphone"], connections: 1 });
    }
    assert.equal(await packetsToOutside(), packetsBefore);

    // The control shows that such packets would have been counted.
    const outside = await ann.browser.context.newPage();
    await assert.rejects(outside.goto("http://203.0.113.1", { timeout: 1 }));
    await waitFor("a packet to the outside", async () => (await packetsToOutside()) > packetsBefore);
    await outside.close();
  });

  await Promise.all(servers.map((server) => server.kill()));
  const outage = sleep(OUTAGE_MS);

  await step(t, "meanwhile, at another site", testOtherSite);

  await step(t, "a minute after all nodes were killed, audio flows, and screen sharing and hanging up work", async () => {
    await outage;
    await hearEachOther([ann, bob]);
    await ann.press("Share screen");
    await bob.seesScreen();
    // A timeout would end the call too, but with another text.
    await Promise.all([ann.ended.getByText("Call ended").waitFor(), hangUp(bob, ann)]);
  });
});

async function testOtherSite(t) {
  const [server] = await startSite(t, 1);
  const cat = await startPerson(t, server, "cat");
  const dan = await startPerson(t, server, "dan");
  await introduce(t, server, cat, dan);

  await step(t, "Firefox and Chromium hear and see each other", async (t) => {
    const fay = await Person.enter(await startCallingFirefox(t, await server.root()), urlOf(server), "fay");
    await introduce(t, server, fay, dan);
    await fay.press("Video call");
    await dan.respond("Answer with video");
    await Promise.all([hearEachOther([fay, dan]), fay.seesCamera(dan), dan.seesCamera(fay)]);
    await hangUp(fay, dan);
  });

  await step(t, "plain HTTP is explained on both sides", async (t) => {
    const gus = await Person.enter(cat.browser, `http://${server.ip}:5555`, "gus");
    await introduce(t, server, dan, gus);
    await dan.press("Voice call");
    await gus.respond("Answer");
    await gus.isTold(/Calls need a secure connection/);
    await dan.isTold(/has opened Samira without https/);
    await dan.hasLeft();
    await gus.page.close();
  });

  await step(t, "with camera and screen on, a call recovers from a change of address", async (t) => {
    await cat.press("Video call");
    await dan.respond("Answer with video");
    await cat.press("Share screen");
    const flows = () => Promise.all([hearEachOther([cat, dan]), cat.seesCamera(dan), dan.seesCamera(cat), dan.seesScreen()]);
    await flows();

    await cat.machine.changeAddress();
    const elapsed = stopwatch();
    await waitFor("a path from the new address", async () => (await cat.connections())[0]?.local.address === cat.machine.ip);
    await flows();
    t.diagnostic(`recovered after ${elapsed().toFixed(1)} s`);
    await hangUp(dan, cat);
  });

  await cat.machine.isolate();
  await dan.machine.isolate();

  await step(t, "with direct traffic dropped and no relay, both users see the reason", async (t) => {
    await cat.press("Voice call");
    await dan.respond("Answer");
    const elapsed = stopwatch();
    await Promise.all([cat, dan].map((person) => person.ended.waitFor()));
    t.diagnostic(`explained ${elapsed().toFixed(1)} s after the answer; the goal is 20 s`);
    for (const person of [cat, dan]) {
      await person.hasLeft();
      await person.isTold(/The network blocks calls between you and/);
    }
  });

  await step(t, "with the manual's coturn, the call connects through the relay", async (t) => {
    await startRelay(t, server);
    await connect(cat, dan);
    for (const person of [cat, dan]) {
      const [{ local }] = await person.connections();
      assert.equal(local.type, "relay");
    }
    await hangUp(cat, dan);
  });
}

/** Starts coturn on a new machine, with the configuration from the manual, and tells the cluster about it. */
async function startRelay(t, server) {
  const machine = await Machine.create();
  const directory = await temporaryDirectory(t);
  const secret = randomBytes(32).toString("hex");
  const [, block] = (await readFile(MANUAL, "utf8")).match(/```ini\n(.*?)```/s);
  const configuration = join(directory, "turnserver.conf");
  await writeFile(configuration, block.replaceAll("192.168.1.9", machine.ip).replace("SECRET", secret));
  const args = ["-c", configuration, "--db", join(directory, "turndb")];
  await machine.launch(t, "turnserver", args, () => acceptsConnections(machine.ip, TURN_PORT));

  const secretFile = join(directory, "turn-secret");
  await writeFile(secretFile, `${secret}\n`);
  await server.command("calls", "turn", `turn:${machine.ip}`, `turn:${machine.ip}?transport=tcp`, "--secret-file", secretFile);
}

async function acceptsConnections(host, port) {
  const socket = connectTcp({ host, port });
  const isConnected = await once(socket, "connect").then(() => true, () => false);
  socket.destroy();
  return isConnected;
}
