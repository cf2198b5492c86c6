// The checks of the test page, which `src/calls/test_page.rs` draws.

import { configurationFor } from "./connection.js";
import { Sources } from "./sources.js";

/** Time after which a connection within this page counts as failed. */
const CONNECT_MS_MAX = 10_000;

/** The STUN error codes with which a relay refuses credentials (RFC 8489, RFC 8656). */
const REFUSAL_CODES = [401, 441];

const MEASURED_SAMPLES = 2048;

/** The devices and connections of one visit to the test page. */
export class Checks {
  #sources;
  /** Measures the microphone while it is on, as `{ audio, input, analyser }`. */
  #meter;
  #closing = new AbortController();

  /** `onEvent` gets the JSON of each `MediaEvent` about the microphone and the camera. */
  constructor(onEvent) {
    const report = (event) => onEvent(JSON.stringify(event));
    this.#sources = new Sources(report, (source) => source === "microphone" && this.#replaceMeter());
  }

  capture(source) {
    this.#sources.capture(source);
  }

  release(source) {
    this.#sources.release(source);
  }

  preview(video) {
    this.#sources.preview(video);
  }

  /** The loudness at the microphone, from 0 to 1. */
  loudness() {
    const samples = new Float32Array(MEASURED_SAMPLES);
    this.#meter?.analyser.getFloatTimeDomainData(samples);
    const rootMeanSquare = Math.hypot(...samples) / Math.sqrt(samples.length);
    // The square root is closer to what the ear perceives. Ordinary speech then fills about half of the meter.
    return Math.min(1, 2 * Math.sqrt(rootMeanSquare));
  }

  /**
   * Connects this page with itself: directly if the JSON of the `Relay` has no URLs, and otherwise only through the relay.
   * Resolves to "connected", "refused" (the credentials), "unreachable" (no candidate) or "blocked" (no path).
   */
  async connect(relayJson) {
    const configuration = configurationFor(JSON.parse(relayJson));
    const isRelayed = configuration.iceServers.length > 0;
    if (isRelayed) configuration.iceTransportPolicy = "relay";

    // As in a call, the microphone comes first. Without it a browser hides its addresses, and may have no candidate at all.
    let microphone;
    const { signal } = this.#closing;
    await new Promise((resolve) => {
      microphone = new Sources(resolve);
      signal.addEventListener("abort", resolve);
      if (isRelayed || signal.aborted || this.#sources.track("microphone")) resolve();
      else microphone.capture("microphone");
    });
    try {
      return signal.aborted ? "unreachable" : await loopBack(configuration, signal);
    } catch {
      return "unreachable";
    } finally {
      microphone.close();
    }
  }

  close() {
    this.#closing.abort();
    this.#sources.close();
  }

  #replaceMeter() {
    this.#meter?.audio.close();
    this.#meter = undefined;
    const track = this.#sources.track("microphone");
    if (!track || !window.AudioContext) return;
    const audio = new AudioContext();
    // Keep a reference to the input, or Firefox collects it.
    const input = audio.createMediaStreamSource(new MediaStream([track]));
    const analyser = input.connect(new AnalyserNode(audio, { fftSize: MEASURED_SAMPLES }));
    this.#meter = { audio, input, analyser };
  }
}

async function loopBack(configuration, signal) {
  const offerer = new RTCPeerConnection(configuration);
  const answerer = new RTCPeerConnection(configuration);
  let failure = "unreachable";
  let timer;
  const outcome = new Promise((resolve) => {
    offerer.createDataChannel("test").onopen = () => resolve("connected");
    offerer.onicecandidateerror = ({ errorCode }) => {
      if (failure === "unreachable" && REFUSAL_CODES.includes(errorCode)) failure = "refused";
    };
    offerer.addEventListener("icecandidate", ({ candidate }) => {
      if (candidate?.candidate) failure = "blocked";
      // Gathering has ended without a candidate, so there is nothing to wait for.
      if (!candidate && failure !== "blocked") resolve(failure);
    });
    timer = setTimeout(() => resolve(failure), CONNECT_MS_MAX);
    signal.addEventListener("abort", () => resolve(failure));
  });
  for (const [from, to] of [[offerer, answerer], [answerer, offerer]]) {
    from.addEventListener("icecandidate", ({ candidate }) => candidate && to.addIceCandidate(candidate).catch(() => {}));
  }

  try {
    await offerer.setLocalDescription();
    await answerer.setRemoteDescription(offerer.localDescription);
    await answerer.setLocalDescription();
    await offerer.setRemoteDescription(answerer.localDescription);
    return await outcome;
  } finally {
    clearTimeout(timer);
    offerer.close();
    answerer.close();
  }
}
