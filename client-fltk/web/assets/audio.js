// The one AudioContext that plays the siren, the sounds of calls and the chime.
//
// WebKit lets a context start only just after a gesture, which is long over when an alarm arrives. A context that has
// started once may be resumed at any time. So this one is started at the first gesture, and is never closed.

/** The events that count as a gesture. A touch that ends on nothing clickable causes no `click` on an iPhone. */
const GESTURES = ["click", "keydown", "touchend"];

/** @type {AudioContext | undefined} */
let context;
let hasStarted = false;

/** The number of sounds that are playing, or waiting to play. */
let soundCount = 0;

/** Lets gestures start the context, for the lifetime of the page. */
export function startAudio() {
  const handleGesture = () => (hasStarted ? resumeIfNeeded() : resume());
  for (const type of GESTURES) addEventListener(type, handleGesture, { capture: true, passive: true });
  document.addEventListener("visibilitychange", resumeIfNeeded);
}

/**
 * Returns the context, or `undefined` if the browser has no Web Audio. It runs from the moment that the browser allows it
 * until `signal` is aborted. The caller has to stop its own nodes then.
 *
 * @param {AbortSignal} signal
 */
export function useAudio(signal) {
  soundCount++;
  signal.addEventListener("abort", () => {
    soundCount--;
    suspendIfIdle();
  });
  resume();
  return context;
}

function resume() {
  if (!window.AudioContext) return;
  context ??= createContext();
  context.resume().catch(() => {});
}

/** A phone interrupts the audio for a telephone call or another app, and may not resume it by itself. */
function resumeIfNeeded() {
  if (soundCount > 0) resume();
}

function createContext() {
  const created = new AudioContext();
  created.addEventListener("statechange", () => {
    if (created.state === "running") hasStarted = true;
    // WebKit may leave the context suspended at the end of an interruption.
    if (created.state === "suspended") resumeIfNeeded();
    suspendIfIdle();
  });
  return created;
}

/** A running context keeps the audio device awake, which drains a battery. */
function suspendIfIdle() {
  if (soundCount === 0 && context?.state === "running") context.suspend().catch(() => {});
}
