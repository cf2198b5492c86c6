// The sound of a new message. `src/browser/alerts.rs` decides when it is played.

import { useAudio } from "./audio.js";

/** Two short rising notes. */
const NOTES = [
  { delaySeconds: 0, frequency: 659.3 },
  { delaySeconds: 0.09, frequency: 987.8 },
];
const NOTE_SECONDS = 0.3;

/** The chime is dropped after this time. In a tab that may not play yet, it would otherwise sound at the next click. */
const CHIME_MS_MAX = 1000;

export function chime() {
  const playing = new AbortController();
  const { signal } = playing;
  setTimeout(() => playing.abort(), CHIME_MS_MAX);
  const audio = useAudio(signal);
  if (!audio) return;
  for (const { delaySeconds, frequency } of NOTES) {
    const startSeconds = audio.currentTime + delaySeconds;
    const tone = new OscillatorNode(audio, { frequency });
    const volume = new GainNode(audio);
    volume.gain.setValueAtTime(0.12, startSeconds).exponentialRampToValueAtTime(0.001, startSeconds + NOTE_SECONDS);
    tone.connect(volume).connect(audio.destination);
    tone.start(startSeconds);
    tone.stop(startSeconds + NOTE_SECONDS);
    signal.addEventListener("abort", () => volume.disconnect());
  }
}
