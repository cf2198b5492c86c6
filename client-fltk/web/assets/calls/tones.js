// The sounds of calls. They are synthesised, so they add nothing to the download. `src/browser/calls.rs` plays them.

import { useAudio } from "../audio.js";
import { chosenDevice, playOnSpeaker } from "./devices.js";

/** A note that sounds like a struck wooden bar. `seconds` is the time since its start. */
function mallet(hertz, seconds) {
  const phase = 2 * Math.PI * hertz * seconds;
  const attack = Math.min(1, seconds / 0.004);
  return attack * (0.3 * Math.exp(-6 * seconds) * Math.sin(phase) + 0.06 * Math.exp(-24 * seconds) * Math.sin(4 * phase));
}

/** A soft tone of 1.2 s, like that of a telephone line. */
function line(hertz, seconds) {
  const fade = Math.max(0, Math.min(1, seconds / 0.04, (1.2 - seconds) / 0.08));
  return 0.06 * fade * Math.sin(2 * Math.PI * hertz * seconds);
}

/** Each sound has a length, an instrument, and notes as `[start in seconds, hertz]`. */
const SOUNDS = {
  ringtone: {
    seconds: 3.2,
    instrument: mallet,
    notes: [[0, 659.3], [0.15, 830.6], [0.3, 987.8], [0.45, 1318.5], [0.9, 987.8], [1.05, 1108.7], [1.2, 987.8], [1.35, 830.6]],
  },
  ringBack: { seconds: 4, instrument: line, notes: [[0, 440], [0, 480]] },
  joined: { seconds: 1, instrument: mallet, notes: [[0, 587.3], [0.12, 880]] },
  speakerTest: { seconds: 1.6, instrument: mallet, notes: [[0, 523.3], [0.2, 659.3], [0.4, 784], [0.6, 1046.5]] },
};

/** No note is audible for longer than this. */
const NOTE_SECONDS_MAX = 1.3;

/** A low rate keeps the synthesis short. The highest overtone is below half of it. */
const SAMPLE_RATE = 22_050;

function synthesise({ seconds, instrument, notes }) {
  const buffer = new AudioBuffer({ sampleRate: SAMPLE_RATE, length: Math.round(seconds * SAMPLE_RATE) });
  const samples = buffer.getChannelData(0);
  for (const [startSeconds, hertz] of notes) {
    const start = Math.round(startSeconds * SAMPLE_RATE);
    const end = Math.min(samples.length, start + NOTE_SECONDS_MAX * SAMPLE_RATE);
    for (let at = start; at < end; at++) samples[at] += instrument(hertz, (at - start) / SAMPLE_RATE);
  }
  return buffer;
}

/** One playback of a sound. It uses no timer, because browsers delay those of a hidden tab. */
export class Tone {
  #name;
  #stopping = new AbortController();
  #audio = useAudio(this.#stopping.signal);

  /** `name` is a key of `SOUNDS`. */
  constructor(name) {
    this.#name = name;
  }

  /** Resolves to true once this tab may play sound, which can take a click or a key, and to false if it is stopped first. */
  whenAudible() {
    const audio = this.#audio;
    const { signal } = this.#stopping;
    if (!audio || signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const resolveIfRunning = () => audio.state === "running" && resolve(true);
      audio.addEventListener("statechange", resolveIfRunning, { signal });
      signal.addEventListener("abort", () => resolve(false));
      resolveIfRunning();
    });
  }

  /** Plays the sound once, or in a loop until `stop`. */
  play(isLooped) {
    const audio = this.#audio;
    const { signal } = this.#stopping;
    if (!audio || signal.aborted) return;
    const source = new AudioBufferSourceNode(audio, { buffer: synthesise(SOUNDS[this.#name]), loop: isLooped });
    // The ringtone stays on the default speaker, because nobody wears the headset before a call.
    if (this.#name !== "ringtone" && chosenDevice("speaker")) {
      playOnSpeaker(source.connect(audio.createMediaStreamDestination()).stream, signal);
    } else {
      source.connect(audio.destination);
    }
    source.onended = () => this.stop();
    source.start();
    signal.addEventListener("abort", () => {
      source.stop();
      source.disconnect();
    });
  }

  stop() {
    this.#stopping.abort();
  }
}
