// One peer connection. `client_core::call` decides when it offers, answers, restarts and closes.

import { playOnSpeaker } from "./devices.js";
import {
  CANDIDATES_MAX,
  candidatesOf,
  fingerprintsOf,
  hasExpectedSections,
  usernameFragmentOf,
  withCandidates,
  withoutCandidates,
  withoutOrphanedFeedback,
} from "./sdp.js";
import { TRACK_KINDS } from "./sources.js";

const SOURCES = Object.keys(TRACK_KINDS);

/** Every browser has these codecs (RFC 7874, RFC 7742). Listing the others would triple the size of an offer. */
const CODECS = ["audio/opus", "video/vp8", "video/rtx"];

const BITS_PER_SECOND_MAX = { camera: 1_000_000, screen: 2_000_000 };

/** Candidates come in bursts. One description is reported for all that are found within this time. */
const CANDIDATE_DELAY_MS = 50;

/** Time that the last messages get to leave before the connection is closed. */
const LINGER_MS = 500;

/** Bounds on the peer's messages, each of which costs a turn of the view model. Any beyond them is dropped. */
const MESSAGE_LENGTH_MAX = 1024;
const MESSAGES_PER_SECOND_MAX = 20;

/** Even a message that is dropped costs the page an event. No honest peer sends this many in a second. */
const FLOOD_MESSAGES_PER_SECOND = 200;

/** Somebody counts as speaking above this audio level, from 0 to 1, and during pauses of up to this length. */
const SPEECH_LEVEL = 0.03;
const SPEECH_PAUSE_MS = 700;

/** The `RTCConfiguration` for a `Relay` of the wire protocol. It has no STUN server, so nothing contacts another host. */
export function configurationFor({ urls = [], username, password }) {
  return { bundlePolicy: "max-bundle", iceServers: urls.length > 0 ? [{ urls, username, credential: password }] : [] };
}

export class Connection {
  #peer;
  #channel;
  #sources;
  #report;
  #closing = new AbortController();
  /** The end of the chain of negotiation steps, which must not overlap. */
  #steps = Promise.resolve();
  /** The transceiver of each source, once the first offer exists. */
  #transceivers = new Map();
  /** This side's description, as `{ round, sdp, candidates }`. It is undefined while the next one is being made. */
  #local;
  /** The peer's description that was applied last, as `{ round, candidates }`. */
  #remote;
  /** The fingerprints in the peer's first description. */
  #fingerprints;
  #candidateTimer;
  #messages = { sinceMs: 0, count: 0 };
  #spokeAtMs = -Infinity;

  /** `report` gets the `MediaEvent`s, without the id of the connection. Throws if the browser refuses the relay's URLs. */
  constructor(relay, sources, report) {
    this.#sources = sources;
    this.#report = (event) => {
      if (!this.#closing.signal.aborted) report(event);
    };

    this.#peer = new RTCPeerConnection(configurationFor(relay));
    this.#peer.onicecandidate = ({ candidate }) => this.#handleCandidate(candidate);
    this.#peer.onconnectionstatechange = () => this.#handleStateChange();
    this.#peer.ondatachannel = () => this.#disconnectHostilePeer();

    this.#channel = this.#peer.createDataChannel("call", { negotiated: true, id: 0 });
    this.#channel.onopen = () => this.#report({ type: "channel_opened" });
    this.#channel.onclose = () => this.#report({ type: "closed" });
    this.#channel.onmessage = ({ data }) => this.#handleMessage(data);
  }

  offer(round) {
    this.#enqueue(async () => {
      if (this.#transceivers.size === 0) {
        await this.#adopt(SOURCES.map((source) => this.#peer.addTransceiver(TRACK_KINDS[source])));
      }
      await this.#describe(round, await this.#peer.createOffer({ iceRestart: round > 0 }));
    });
  }

  applyOffer(round, sdp) {
    this.#enqueue(async () => {
      if (round !== this.#remote?.round) {
        await this.#setRemote(round, "offer", sdp);
        if (this.#transceivers.size === 0) await this.#adopt(this.#peer.getTransceivers());
        await this.#describe(round, await this.#peer.createAnswer());
      }
      this.#addCandidates(sdp);
    });
  }

  applyAnswer(round, sdp) {
    this.#enqueue(async () => {
      if (round !== this.#local?.round) return;
      if (round !== this.#remote?.round) await this.#setRemote(round, "answer", sdp);
      this.#addCandidates(sdp);
    });
  }

  send(text) {
    try {
      this.#channel.send(text);
    } catch {
      // The channel is not open. The state machine learns that from its events.
    }
  }

  /** Sends the current track of a source, or nothing if the source is off or the connection is closing. */
  async updateTrack(source) {
    const track = this.#closing.signal.aborted ? null : this.#sources.track(source);
    // This fails only on a connection that has closed.
    await this.#transceivers.get(source)?.sender.replaceTrack(track).catch(() => {});
  }

  /** The peer's track of a source. It exists whether or not the peer sends anything. */
  remoteTrack(source) {
    return this.#transceivers.get(source)?.receiver.track;
  }

  /** Whether the peer is speaking. It has to be polled a few times a second. */
  isSpeaking() {
    const [latest] = this.#transceivers.get("microphone")?.receiver.getSynchronizationSources?.() ?? [];
    if (latest?.audioLevel > SPEECH_LEVEL) this.#spokeAtMs = performance.now();
    return performance.now() - this.#spokeAtMs < SPEECH_PAUSE_MS;
  }

  /** Ends the media in both directions at once, and the connection a moment later. */
  close() {
    this.#closing.abort();
    for (const source of SOURCES) this.updateTrack(source);
    setTimeout(() => this.#peer.close(), LINGER_MS);
  }

  #enqueue(step) {
    const run = async () => {
      if (!this.#closing.signal.aborted) await step();
    };
    // The exception is not logged, because it may quote the description.
    this.#steps = this.#steps.then(run).catch(() => this.#report({ type: "failed" }));
  }

  /** Prepares the transceivers, which are in the order of the sources, and plays the peer's audio. */
  async #adopt(transceivers) {
    for (const [index, source] of SOURCES.entries()) {
      const transceiver = transceivers[index];
      const { codecs } = RTCRtpReceiver.getCapabilities(TRACK_KINDS[source]);
      transceiver.direction = "sendrecv";
      transceiver.setCodecPreferences?.(codecs.filter(({ mimeType }) => CODECS.includes(mimeType.toLowerCase())));
      this.#transceivers.set(source, transceiver);
    }
    const { signal } = this.#closing;
    if (!signal.aborted) playOnSpeaker(new MediaStream([this.remoteTrack("microphone")]), signal);
    await Promise.all(SOURCES.map((source) => this.updateTrack(source)));
  }

  /** Sets and reports this side's description. It does not wait for candidates, which can take 40 s with a dead relay. */
  async #describe(round, description) {
    this.#local = undefined;
    await this.#peer.setLocalDescription(description);
    this.#local = { round, sdp: withoutOrphanedFeedback(withoutCandidates(description.sdp)), candidates: new Set() };
    this.#reportDescription();
    for (const [source, maxBitrate] of Object.entries(BITS_PER_SECOND_MAX)) {
      const { sender } = this.#transceivers.get(source);
      const parameters = sender.getParameters();
      for (const encoding of parameters.encodings ?? []) encoding.maxBitrate = maxBitrate;
      // Without the limit, congestion control still bounds the rate.
      sender.setParameters(parameters).catch(() => {});
    }
  }

  #reportDescription() {
    clearTimeout(this.#candidateTimer);
    this.#candidateTimer = undefined;
    if (!this.#local) return;
    const { round, sdp, candidates } = this.#local;
    this.#report({ type: "description", round, sdp: withCandidates(sdp, candidates) });
  }

  #handleCandidate(found) {
    if (!found?.candidate || !this.#local) return;
    // The gathering of the previous round may still deliver candidates.
    if (found.usernameFragment && found.usernameFragment !== usernameFragmentOf(this.#local.sdp)) return;
    this.#local.candidates.add(found.candidate);
    this.#candidateTimer ??= setTimeout(() => this.#reportDescription(), CANDIDATE_DELAY_MS);
  }

  /** Applies the peer's description without its candidates, so that all of those pass the bound of `#addCandidates`. */
  async #setRemote(round, type, sdp) {
    if (!hasExpectedSections(sdp)) throw new Error("the description has other media sections than a call");
    // The servers forward an ICE restart, and could otherwise use one to take over a call that is already connected.
    this.#fingerprints ??= fingerprintsOf(sdp);
    if (fingerprintsOf(sdp) !== this.#fingerprints) throw new Error("the peer's certificate has changed");
    await this.#peer.setRemoteDescription({ type, sdp: withoutCandidates(sdp) });
    // A later offer could recycle a section for a new transceiver.
    if (this.#peer.getTransceivers().length !== SOURCES.length) throw new Error("the transceivers have changed");
    this.#remote = { round, candidates: new Set() };
  }

  #addCandidates(sdp) {
    const { candidates } = this.#remote;
    for (const candidate of candidatesOf(sdp)) {
      // A later revision may have replaced candidates with better ones, so there is room for more than one description's.
      if (candidates.has(candidate) || candidates.size >= 2 * CANDIDATES_MAX) continue;
      candidates.add(candidate);
      // A candidate that this browser cannot use does not spoil the others.
      this.#peer.addIceCandidate({ candidate, sdpMLineIndex: 0 }).catch(() => {});
    }
  }

  #handleStateChange() {
    const state = this.#peer.connectionState;
    if (state === "connected") this.#report({ type: "connected" });
    // An ICE restart can also revive a connection that has failed.
    if (state === "disconnected" || state === "failed") this.#report({ type: "disconnected" });
    if (state === "closed") this.#report({ type: "closed" });
  }

  /** Closes the connection at once. A peer that floods it or opens further channels could otherwise freeze the page. */
  #disconnectHostilePeer() {
    this.#channel.onmessage = null;
    this.#peer.ondatachannel = null;
    this.#peer.close();
    this.#report({ type: "failed" });
  }

  #handleMessage(text) {
    const nowMs = performance.now();
    if (nowMs - this.#messages.sinceMs >= 1000) this.#messages = { sinceMs: nowMs, count: 0 };
    this.#messages.count += 1;
    if (this.#messages.count >= FLOOD_MESSAGES_PER_SECOND) return this.#disconnectHostilePeer();
    if (this.#messages.count > MESSAGES_PER_SECOND_MAX) return;
    if (typeof text === "string" && text.length <= MESSAGE_LENGTH_MAX) this.#report({ type: "message", text });
  }
}
