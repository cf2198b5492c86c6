// The recorder for voice messages. `src/conversation/voice.rs` draws its bar, and calls these functions.

import { setPlayback } from "./playback.js";
import { endSilence, forget, silence } from "./player.js";

/**
 * Recording formats with their file extensions, in order of preference. Every browser can play the first, but not all
 * can record it.
 */
const FORMATS = [["audio/mp4;codecs=mp4a.40.2", "m4a"], ["audio/webm", "weba"], ["audio/mp4", "m4a"]];

const BITS_PER_SECOND = 48_000;

/** The codes that `recording_failure` in `src/strings.rs` words, by the name of the browser's error. */
const MICROPHONE_ERRORS = { NotAllowedError: "blocked", NotFoundError: "missing" };

/** These must match `WAVEFORM_LEVELS_MAX` in `wire::limits`, and the largest hexadecimal digit. */
const WAVEFORM_LEVELS_MAX = 64;
const LEVEL_MAX = 15;

/** The loudness is measured at this interval, over this many samples, which cover most of the interval. */
const MEASURE_MS = 100;
const MEASURED_SAMPLES = 4096;

/** A waveform is scaled up to its loudest part, which counts as at least this loud, so that silence stays flat. */
const QUIET_LOUDNESS = 0.2;

/** The live level has this many bars, which fill the widest composer. */
const LIVE_BARS_MAX = 200;

/** The `data-id` of the player in which the user listens before sending. */
const PLAYER_ID = "recording";

/** The recording that is running, or is stopped and not yet sent or discarded. */
let recording;

class Recording {
  /** The loudness at each measurement, from 0 to 1. */
  #loudnesses = [];
  #startMs = performance.now();
  #stopMs;
  #recorder;
  #context;
  #timer;

  constructor(stream, mimeType, extension) {
    this.extension = extension;
    this.#recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond: BITS_PER_SECOND });
    this.blob = new Promise((resolve) => (this.#recorder.ondataavailable = ({ data }) => resolve(data)));
    // The recorder stops by itself if the microphone is unplugged.
    this.#recorder.onstop = () => this.stop();
    this.#recorder.start();
    try {
      this.#startMeasuring(stream);
    } catch {
      // Without Web Audio, the message only lacks its waveform.
    }
  }

  #startMeasuring(stream) {
    // Browsers allow this without a gesture while the microphone is on.
    this.#context = new AudioContext();
    const analyser = new AnalyserNode(this.#context, { fftSize: MEASURED_SAMPLES });
    // Keep a reference to the source, or Firefox collects it.
    this.source = this.#context.createMediaStreamSource(stream);
    this.source.connect(analyser);
    const samples = new Float32Array(MEASURED_SAMPLES);
    this.#timer = setInterval(() => {
      analyser.getFloatTimeDomainData(samples);
      const rootMeanSquare = Math.hypot(...samples) / Math.sqrt(samples.length);
      // The square root is closer to what the ear perceives.
      const loudness = Math.min(1, Math.sqrt(rootMeanSquare));
      this.#loudnesses.push(loudness);
      showLiveLevel(loudness);
    }, MEASURE_MS);
  }

  get durationMs() {
    return Math.round((this.#stopMs ?? performance.now()) - this.#startMs);
  }

  /** The loudness from start to end as hexadecimal digits (docs/wire.md, `playback`). */
  get waveform() {
    const count = Math.min(WAVEFORM_LEVELS_MAX, this.#loudnesses.length);
    const boundary = (index) => Math.floor((index * this.#loudnesses.length) / count);
    const means = Array.from({ length: count }, (_, index) => {
      const part = this.#loudnesses.slice(boundary(index), boundary(index + 1));
      return part.reduce((sum, loudness) => sum + loudness) / part.length;
    });
    const loudest = Math.max(QUIET_LOUDNESS, ...means);
    return means.map((mean) => Math.round((mean / loudest) * LEVEL_MAX).toString(16)).join("");
  }

  /** Turns the microphone off. */
  stop() {
    if (this.#stopMs !== undefined) return;
    this.#stopMs = performance.now();
    clearInterval(this.#timer);
    if (this.#recorder.state !== "inactive") this.#recorder.stop();
    stopTracks(this.#recorder.stream);
    this.#context?.close();
    endSilence();
  }
}

function stopTracks(stream) {
  for (const track of stream.getTracks()) track.stop();
}

function showLiveLevel(loudness) {
  const bars = document.querySelector(".recording .level");
  if (!bars) return;
  const bar = document.createElement("span");
  bar.style.setProperty("--loudness", loudness);
  bars.append(bar);
  if (bars.childElementCount > LIVE_BARS_MAX) bars.firstElementChild.remove();
}

/** Starts a recording. If that fails, the promise is rejected with an error whose message is a code. */
export async function record() {
  const [mimeType, extension] = FORMATS.find(([type]) => window.MediaRecorder?.isTypeSupported(type)) ?? [];
  if (!navigator.mediaDevices || !mimeType) throw new Error("unsupported");
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true }).catch(({ name }) => {
    throw new Error(MICROPHONE_ERRORS[name] ?? "unusable");
  });
  endRecording("");
  try {
    recording = new Recording(stream, mimeType, extension);
    silence();
  } catch (error) {
    stopTracks(stream);
    throw error;
  }
}

export const recordedMs = () => recording?.durationMs ?? 0;

export const recordedWaveform = () => recording?.waveform ?? "";

/** Turns the microphone off, and resolves to a URL that plays the recording, unless that has ended meanwhile. */
export async function stopRecording() {
  const stopped = recording;
  stopped?.stop();
  const blob = await stopped?.blob;
  if (!blob || recording !== stopped) return;
  stopped.url ??= URL.createObjectURL(blob);
  return stopped.url;
}

/** Ends the recording, and resolves to a `File` whose name is `name` plus an extension. */
export async function endRecording(name) {
  const ended = recording;
  if (!ended) return;
  recording = undefined;
  ended.stop();
  forget(PLAYER_ID);
  if (ended.url) URL.revokeObjectURL(ended.url);
  const file = new File([await ended.blob], `${name}.${ended.extension}`);
  setPlayback(file, { duration_ms: ended.durationMs, waveform: ended.waveform });
  return file;
}
