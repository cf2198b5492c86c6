// `node bench_calls.js [SECONDS [FPS]]`: what one participant of a room call costs. Prints a JSON list with one object for each call.
//
// The CPU time is that of all processes of one browser, in percent of a core. It includes Chromium's fake devices, and
// encoding and painting without a GPU. The bandwidth is without IP and UDP headers, and the fake camera's picture needs less
// of it than a real one. All browsers share this machine, and a browser that lacks CPU lowers its resolution, so the figures
// hold only while `machine_busy_percent` is well below 100.
//
// Four cameras mean twelve encoders, which is too much for a small machine. So the other three in that call send only FPS
// frames a second, by default 5, and the download and the decoding are too low. Pass 20 on a machine with eight cores.
//
// It also checks that a seventh person is turned away, for which the tests have too few browsers.

import assert from "node:assert/strict";
import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

import { openConversation, scoped, startCluster } from "./harness.js";
import { Person, enterLanForCalls, hearEachOther, startCallingBrowser, stopwatch } from "./support/calls.js";

await enterLanForCalls();

const MEASURED_MS = 1000 * Number(process.argv[2] ?? 20);
const OTHERS_FPS = Number(process.argv[3] ?? 5);
/** Six browsers that share two cores need a minute for their 15 connections. */
const MESH_TIMEOUT_MS = 180_000;
const NAMES = ["ann", "bob", "cat", "dan", "eve", "fay", "gus"];

const sum = (values) => values.reduce((total, value) => total + value, 0);

/** The counters of a person's browser, and of this machine. */
async function sample(person, devtools) {
  const { processInfo } = await devtools.send("SystemInfo.getProcessInfo");
  const connections = await person.connections();
  return {
    cpuSeconds: sum(processInfo.map(({ cpuTime }) => cpuTime)),
    idleSeconds: sum(cpus().map(({ times }) => times.idle)) / 1000 / cpus().length,
    bytesSent: sum(connections.map(({ bytesSent }) => bytesSent)),
    bytesReceived: sum(connections.map(({ bytesReceived }) => bytesReceived)),
  };
}

/** Measures the first of the people, and returns the result. */
async function measure(call, people) {
  const [person] = people;
  const devtools = await person.browser.context.browser().newBrowserCDPSession();
  // The estimate of the bandwidth takes a while to rise.
  await sleep(MEASURED_MS / 2);
  const before = await sample(person, devtools);
  const elapsed = stopwatch();
  await sleep(MEASURED_MS);
  const after = await sample(person, devtools);
  const perSecond = (counter) => (after[counter] - before[counter]) / elapsed();

  const pictures = await person.call.locator(".call-tile[data-user] video.call-camera").evaluateAll((videos) =>
    videos.filter(({ videoWidth }) => videoWidth > 0).map(({ videoWidth, videoHeight }) => `${videoWidth}x${videoHeight}`),
  );
  return {
    call,
    people: people.length,
    cpu_percent: Math.round(100 * perSecond("cpuSeconds")),
    up_kbit_s: Math.round((8 * perSecond("bytesSent")) / 1000),
    down_kbit_s: Math.round((8 * perSecond("bytesReceived")) / 1000),
    sdp_bytes: (await person.connections()).map(({ sdpBytes }) => sdpBytes),
    pictures,
    machine_busy_percent: Math.round(100 * (1 - perSecond("idleSeconds"))),
  };
}

await scoped(async (t) => {
  const cluster = await startCluster(t);
  // Only Ann is measured. The others paint fewer pixels, to leave her more of the machine.
  const small = { deviceScaleFactor: 0.25 };
  const slow = { ...small, args: [`--use-fake-device-for-media-stream=fps=${OTHERS_FPS}`] };
  const options = { ann: {}, bob: small };
  const people = [];
  for (const name of NAMES) {
    const browser = await startCallingBrowser(t, options[name] ?? slow);
    people.push(await Person.enter(browser, cluster.url, name));
  }
  const members = await Promise.all(NAMES.map((name) => cluster.device(name)));
  await members[0].createRoom("Lab", members.slice(1));
  for (const { page } of people) await openConversation(page, "Lab");
  const [ann, bob, cat, dan, eve, fay, gus] = people;
  const results = [];
  results.push(await measure("none", [ann]));

  const two = [ann, bob];
  for (const person of two) await person.press("Voice call");
  await hearEachOther(two);
  results.push(await measure("audio", two));

  for (const person of two) await person.press("Turn on camera");
  await ann.seesCamera(bob);
  results.push(await measure("camera", two));
  await bob.press("Leave call");
  await ann.press("Turn off camera");

  // Cameras can use up a small machine, so everybody connects first, and the calls without them are measured first.
  const four = [ann, cat, dan, eve];
  const six = [...four, fay, bob];
  for (const other of six.slice(1)) await other.press("Voice call");
  await hearEachOther(six, { timeoutMs: MESH_TIMEOUT_MS });
  results.push(await measure("audio", six));

  await gus.press("Voice call");
  await gus.isTold(/This call is full/);
  await gus.hasLeft();
  assert.equal((await gus.usage()).connections, 0);

  for (const other of [fay, bob]) await other.press("Leave call");
  await hearEachOther(four, { timeoutMs: MESH_TIMEOUT_MS });
  for (const person of four) await person.press("Turn on camera");
  for (const other of four.slice(1)) await ann.seesCamera(other);
  results.push(await measure("camera", four));
  console.log(JSON.stringify(results));
});
