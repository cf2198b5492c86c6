// People who call each other, and what their browsers really do. The page has no hooks for tests, so a script that runs
// before it records its use of WebRTC.

import assert from "node:assert/strict";

import { signUp, startBrowser, startFirefox, waitFor } from "../harness.js";
import { Machine, enterLan } from "./lan.js";
import { installed } from "./process.js";
import { button, confirm } from "./tour.js";

/** The kinds of signals, and the causes of an end (docs/wire.md, section 33). */
export const SIGNAL = { ring: 1, accept: 2, offer: 3, answer: 4, end: 5, present: 6 };
export const CAUSE = { hungUp: 1, declined: 2, busy: 3 };

/** Half a second of audio. It is more than can be under way when a connection breaks. */
const AUDIO_PACKETS = 25;
const VIDEO_FRAMES = 3;

/** Far more than silence adds to `totalAudioEnergy`, and far less than one beep of a fake microphone does. */
const BEEP_ENERGY = 1e-4;

const FIREFOX_PREFERENCES = { "media.navigator.streams.fake": true, "media.navigator.permission.disabled": true };

/** Like `enterLan`, for browsers that run beside the test. They offer no candidates on loopback, and so use the bridge. */
export async function enterLanForCalls() {
  await enterLan();
  // A bridge without a port has no carrier.
  await Machine.create();
}

/**
 * Starts Chromium with a fake microphone, camera and screen.
 *
 * - `machine`: the `Machine` on which it runs; by default that of the test.
 * - `denies`: whether it refuses the permissions that the test has not granted. Otherwise it grants all.
 * - Anything else is an option of `startBrowser`.
 */
export async function startCallingBrowser(t, { machine, denies = false, args = [], ...options } = {}) {
  if (machine) options.executablePath = await machine.wrap(t, installed("chromium", "SAMIRA_TEST_CHROMIUM"));
  const prompts = denies ? "--deny-permission-prompts" : "--use-fake-ui-for-media-stream";
  const browser = await startBrowser(t, { args: ["--use-fake-device-for-media-stream", prompts, ...args], ...options });
  await browser.context.addInitScript(observeWebRtc);
  return browser;
}

/** Starts Firefox with a fake microphone and camera. It trusts the CA in the PEM file `root`. */
export async function startCallingFirefox(t, root) {
  const browser = await startFirefox(t, { roots: [root], firefoxUserPrefs: FIREFOX_PREFERENCES });
  await browser.context.addInitScript(observeWebRtc);
  return browser;
}

/** Runs in the page, before its own scripts. */
function observeWebRtc() {
  const observed = { requests: [], tracks: [], connections: [] };
  globalThis.observed = observed;
  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(...args) {
      super(...args);
      observed.connections.push(this);
    }
  };
  if (!isSecureContext) return;
  const record = (method, sourcesOf) => {
    const real = MediaDevices.prototype[method];
    MediaDevices.prototype[method] = async function (constraints) {
      observed.requests.push(...sourcesOf(constraints));
      const stream = await real.call(this, constraints);
      observed.tracks.push(...stream.getTracks());
      return stream;
    };
  };
  record("getUserMedia", ({ audio, video }) => [audio && "microphone", video && "camera"].filter(Boolean));
  record("getDisplayMedia", () => ["screen"]);
}

/** Runs in the page. Returns the statistics of each connection that is not closed. */
async function readConnections() {
  const read = async (connection) => {
    // This fails if the connection was closed meanwhile.
    const report = await connection.getStats().catch(() => new Map());
    const entries = [...report.values()];
    const audio = entries.find(({ type, kind }) => type === "inbound-rtp" && kind === "audio");
    const transport = entries.find(({ type }) => type === "transport");
    const pair = report.get(transport?.selectedCandidatePairId);
    const local = report.get(pair?.localCandidateId);
    return {
      id: observed.connections.indexOf(connection),
      audioPackets: audio?.packetsReceived ?? 0,
      audioEnergy: audio?.totalAudioEnergy ?? 0,
      bytesSent: transport?.bytesSent ?? 0,
      bytesReceived: transport?.bytesReceived ?? 0,
      local: { type: local?.candidateType, address: local?.address },
      iceServers: connection.getConfiguration().iceServers,
      sdpBytes: connection.localDescription?.sdp.length ?? 0,
    };
  };
  return Promise.all(observed.connections.filter(({ signalingState }) => signalingState !== "closed").map(read));
}

/** A user in one tab of a browser from `startCallingBrowser`. */
export class Person {
  constructor(name, browser, page) {
    this.name = name;
    this.browser = browser;
    this.page = page;
    this.incoming = page.locator(".incoming-call");
    this.call = page.locator(".call");
    this.ended = page.locator(".call-ended");
  }

  /** Opens a URL in a new tab, and signs up. `enter` may be `logIn` instead. */
  static async enter(browser, url, name, enter = signUp) {
    const page = await browser.open(url);
    await enter(page, name);
    return new Person(name, browser, page);
  }

  /** Presses a button in the header of the open conversation, or in the call. */
  press(name) {
    return button(this.page, name).click();
  }

  /** Waits for a call to ring, and presses one of its buttons. */
  respond(name) {
    return confirm(this.incoming, name);
  }

  /** Locator of the tile of another person in the call. */
  tile({ name }) {
    return this.call.locator(`.call-tile[data-user="${name}"]`);
  }

  /** The statistics of the open peer connections. */
  connections() {
    return this.page.evaluate(readConnections);
  }

  /** The sources that the tab has asked the browser for so far, and the number of peer connections that it has created. */
  usage() {
    return this.page.evaluate(() => ({ requests: observed.requests, connections: observed.connections.length }));
  }

  /** Waits until there are exactly `count` connections, and new audio has arrived on each. */
  async hears(count, { packets = AUDIO_PACKETS, timeoutMs } = {}) {
    const before = await this.connections();
    const hasGrown = ({ id, audioPackets }) => audioPackets >= (before.find((it) => it.id === id)?.audioPackets ?? 0) + packets;
    const isHeard = async () => {
      const connections = await this.connections();
      return connections.length === count && connections.every(hasGrown);
    };
    await waitFor(`${this.name} to get audio on ${count} connections`, isHeard, timeoutMs);
  }

  /** Waits until the page plays a beep of the other person's fake microphone. Chromium measures only audio that is played. */
  async plays() {
    const before = await this.#audioEnergy();
    await waitFor(`${this.name} to play a sound`, async () => (await this.#audioEnergy()) > before + BEEP_ENERGY);
  }

  /** Waits until audio arrives for longer than the pause between two beeps, and has none. */
  playsSilence() {
    return waitFor(`${this.name} to play silence`, async () => {
      const before = await this.#audioEnergy();
      await this.hears(1, { packets: 4 * AUDIO_PACKETS });
      return (await this.#audioEnergy()) < before + BEEP_ENERGY;
    });
  }

  async #audioEnergy() {
    const [connection] = await this.connections();
    return connection.audioEnergy;
  }

  /** Waits until the page shows new frames of another person's camera. */
  seesCamera(other) {
    return this.#seesFrames(this.tile(other).locator("video.call-camera"), `the camera of ${other.name}`);
  }

  /** Waits until the page shows new frames of a shared screen. */
  seesScreen() {
    return this.#seesFrames(this.call.locator("video.call-screen"), "a screen");
  }

  async #seesFrames(video, what) {
    await video.waitFor();
    const read = () =>
      video.evaluate(async (video) => {
        const [track] = video.srcObject?.getVideoTracks() ?? [];
        const receiver = observed.connections.flatMap((it) => it.getReceivers()).find((it) => it.track === track);
        const entries = [...((await receiver?.getStats())?.values() ?? [])];
        const frames = entries.find(({ type }) => type === "inbound-rtp")?.framesDecoded ?? 0;
        return { frames, isPlaying: video.videoWidth > 0 && !video.paused };
      });
    const before = await read();
    await waitFor(`${this.name} to see ${what}`, async () => {
      const { frames, isPlaying } = await read();
      return isPlaying && frames >= before.frames + VIDEO_FRAMES;
    });
  }

  /** Waits until the call is gone, every captured track has ended, and every peer connection is closed. */
  async hasLeft() {
    await this.call.waitFor({ state: "detached" });
    const isReleased = () =>
      observed.tracks.every(({ readyState }) => readyState === "ended") &&
      observed.connections.every(({ signalingState }) => signalingState === "closed");
    await waitFor(`${this.name} to release all devices and connections`, () => this.page.evaluate(isReleased));
  }

  /** Waits for the card that explains why the call has failed, checks its text, and closes it. */
  async isTold(text) {
    await this.ended.waitFor();
    assert.match(await this.ended.innerText(), text);
    await button(this.ended, "Close").click();
  }
}

/** Waits until each of the people gets audio from every other. `options` are those of `Person.hears`. */
export async function hearEachOther(people, options) {
  await Promise.all(people.map((person) => person.hears(people.length - 1, options)));
}

/** Makes a voice call in the conversation that the caller has open, and waits until both hear each other. */
export async function connect(caller, callee) {
  await caller.press("Voice call");
  await callee.respond("Answer");
  await hearEachOther([caller, callee]);
}

/** Lets one person hang up, and waits until both have left. */
export async function hangUp(person, other) {
  await person.press("Hang up");
  await Promise.all([person.hasLeft(), other.hasLeft()]);
}

/** Returns a function that gives the seconds since this call. */
export function stopwatch() {
  const start = performance.now();
  return () => (performance.now() - start) / 1000;
}
