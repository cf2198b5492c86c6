// The sound of an alarm, and what keeps its banner within reach. `src/alarms.rs` and `src/browser/alarms.rs` call it.

import { useAudio } from "./audio.js";

/** Name of the Web Lock that the one tab holds which plays the sound. */
const SOUND_LOCK = "alarm-sound";

/** The sound is four beeps that alternate between two pitches, and a pause. */
const BEEPS_HZ = [880, 660, 880, 660];
const BEEP_S = 0.25;
const PAUSE_S = 0.75;
/** A beep fades in and out for this long, because it would click otherwise. */
const FADE_S = 0.01;

/** Ends the sound, or the wait for it. It is undefined while no alarm is sounding. */
let sounding;
let isPlaying = false;

/** Starts or stops the sound. It uses no timer, because browsers delay those of a hidden tab by up to a minute. */
export function setSounding(isSounding) {
  sounding?.abort();
  sounding = isSounding && window.AudioContext ? new AbortController() : undefined;
  if (sounding) sound(sounding.signal);
}

/** Whether any tab is playing the sound. */
export async function isAudible() {
  const locks = await navigator.locks?.query().catch(() => {});
  return isPlaying || Boolean(locks?.held.some(({ name }) => name === SOUND_LOCK));
}

// A browser suspends the audio of a tab that was never used, and a phone does so during a call. A tab therefore asks for
// the lock only while its audio is running.
function sound(signal) {
  const audio = useAudio(signal);
  let attempt;
  const followState = () => {
    attempt?.abort();
    attempt = new AbortController();
    if (audio.state === "running" && !signal.aborted) playAlone(audio, attempt.signal);
  };
  audio.addEventListener("statechange", followState, { signal });
  signal.addEventListener("abort", () => attempt.abort());
  followState();
}

/** Plays once no other tab does. Over plain HTTP there are no locks, and two sounds are better than none. */
async function playAlone(audio, signal) {
  try {
    await navigator.locks.request(SOUND_LOCK, { signal }, () => play(audio, signal));
  } catch {
    await play(audio, signal);
  }
}

/** Loops the sound until `signal` is aborted. */
async function play(audio, signal) {
  if (signal.aborted) return;
  const source = new AudioBufferSourceNode(audio, { buffer: synthesise(audio.sampleRate), loop: true });
  source.connect(audio.destination);
  source.start();
  isPlaying = true;
  await new Promise((resolve) => signal.addEventListener("abort", resolve));
  source.stop();
  source.disconnect();
  isPlaying = false;
}

function synthesise(sampleRate) {
  const buffer = new AudioBuffer({ sampleRate, length: Math.round((BEEPS_HZ.length * BEEP_S + PAUSE_S) * sampleRate) });
  const samples = buffer.getChannelData(0);
  const beepLength = Math.floor(BEEP_S * sampleRate);
  for (const [beep, hertz] of BEEPS_HZ.entries()) {
    for (let at = 0; at < beepLength; at++) {
      const phase = (2 * Math.PI * hertz * at) / sampleRate;
      const fade = Math.min(1, Math.min(at, beepLength - at) / (FADE_S * sampleRate));
      // The third harmonic is in the range in which a phone's speaker is loudest.
      samples[beep * beepLength + at] = fade * (0.6 * Math.sin(phase) + 0.25 * Math.sin(3 * phase));
    }
  }
  return buffer;
}

/** Closes the notifications of alarms that no longer ring. One about an end or a call for help stays until the user looks at the page. */
export async function closeOutdated(ringingTags, hasFocus) {
  const registration = await navigator.serviceWorker?.getRegistration().catch(() => {});
  const shown = (await registration?.getNotifications?.().catch(() => {})) ?? [];
  const awaitsLook = ({ tag, data }) => data?.hasEnded || tag.startsWith("alarm-help-");
  const isOutdated = (one) => one.tag.startsWith("alarm-") && !ringingTags.includes(one.tag) && (hasFocus || !awaitsLook(one));
  for (const notification of shown.filter(isOutdated)) notification.close();
}

/** Closes whatever would hide a new banner. A modal dialog would also keep a screen reader from announcing it. */
export function uncover() {
  for (const dialog of document.querySelectorAll("dialog[open]")) dialog.close();
  if (document.fullscreenElement) document.exitFullscreen().catch(() => {});
}

/** Lets the user see and press the `banners` while a dialog is open that was opened after they appeared. */
export function keepReachable(banners) {
  const publishHeight = () => document.documentElement.style.setProperty("--alarms-height", `${banners.offsetHeight}px`);
  new ResizeObserver(publishHeight).observe(banners);

  // A modal dialog makes the banners inert. Its backdrop leaves them out, so their clicks reach only the root element.
  const forward = ({ target, clientX, clientY }) => {
    const dialog = document.querySelector("dialog[open]");
    if (!dialog || target !== document.documentElement) return;
    dialog.close();
    document.elementFromPoint(clientX, clientY)?.closest(".alarms button")?.click();
  };
  document.documentElement.addEventListener("click", forward);
}
