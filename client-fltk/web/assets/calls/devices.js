// The microphones, cameras and speakers of this device, and the user's choice among them.
//
// A `role` is "microphone", "camera" or "speaker".

const KINDS = { microphone: "audioinput", camera: "videoinput", speaker: "audiooutput" };

/**
 * Fires an event that is named after a role when the user has chosen a device for it, and "opened" when one has started.
 * "muted" follows `setSpeakerMuted`.
 */
export const deviceEvents = new EventTarget();

/** The choices of this page, by role. They also apply where the browser denies storage. */
const chosenIds = {};

/** The devices that were opened last, by role. One differs from the choice if that is unplugged, or there is none. */
const openedIds = {};

const storageKey = (role) => `call-${role}`;

/** Id of the device that the user has chosen, or `undefined` for the system's default. */
export function chosenDevice(role) {
  try {
    return chosenIds[role] ?? localStorage.getItem(storageKey(role)) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Remembers a choice, and moves whatever is running to that device. */
export function chooseDevice(role, id) {
  chosenIds[role] = id;
  delete openedIds[role];
  try {
    localStorage.setItem(storageKey(role), id);
  } catch {
    // The choice then lasts until the page is closed.
  }
  deviceEvents.dispatchEvent(new Event(role));
}

/** Records which device a new track comes from. */
export function noteOpened(role, track) {
  openedIds[role] = track.getSettings().deviceId;
  deviceEvents.dispatchEvent(new Event("opened"));
}

/** The `MediaDeviceInfo` of each device that the page may use. A browser reveals none before its permission is given. */
export async function devicesOf(role) {
  if (role === "speaker" && !HTMLMediaElement.prototype.setSinkId) return [];
  const all = (await navigator.mediaDevices?.enumerateDevices().catch(() => {})) ?? [];
  return all.filter(({ kind, deviceId }) => kind === KINDS[role] && deviceId);
}

/** Calls `show` with the devices of a role, now and after each change, until the returned controller is aborted. */
export function watchDevices(role, show) {
  const watching = new AbortController();
  const { signal } = watching;
  const update = async () => {
    const devices = await devicesOf(role);
    const currentId = openedIds[role] ?? chosenDevice(role);
    if (!signal.aborted) show(devices.map(({ deviceId: id, label }) => ({ id, label, isCurrent: id === currentId })));
  };
  navigator.mediaDevices?.addEventListener?.("devicechange", update, { signal });
  deviceEvents.addEventListener("opened", update, { signal });
  update();
  return watching;
}

/** Changes between the front and the back camera. If the browser does not tell them apart, it takes the next camera. */
export async function switchCamera() {
  const cameras = await devicesOf("camera");
  const index = cameras.findIndex(({ deviceId }) => deviceId === openedIds.camera);
  const facing = (camera) => camera?.getCapabilities?.().facingMode?.[0];
  // A phone may have several lenses on its back, of which the first is the ordinary one.
  const opposite = cameras.find((camera) => facing(camera) && facing(camera) !== facing(cameras[index]));
  const next = opposite ?? cameras[(index + 1) % cameras.length];
  if (next) chooseDevice("camera", next.deviceId);
}

let isSpeakerMuted = false;

/** Mutes or unmutes all streams of `playOnSpeaker`, including later ones. */
export function setSpeakerMuted(isMuted) {
  isSpeakerMuted = isMuted;
  deviceEvents.dispatchEvent(new Event("muted"));
}

/** Plays a stream on the chosen speaker until `signal` is aborted. Its element is in no view, so no view can interrupt it. */
export function playOnSpeaker(stream, signal) {
  const audio = new Audio();
  // If the chosen speaker is unplugged, the empty id selects the default.
  const route = () => audio.setSinkId?.(chosenDevice("speaker") ?? "").catch(() => audio.setSinkId("").catch(() => {}));
  const play = () => audio.play().catch(() => {});
  deviceEvents.addEventListener("speaker", route, { signal });
  deviceEvents.addEventListener("muted", () => (audio.muted = isSpeakerMuted), { signal });
  navigator.mediaDevices?.addEventListener?.("devicechange", route, { signal });
  // A phone pauses the element when another app takes the audio, and may need a gesture to resume it.
  addEventListener("click", play, { signal, capture: true });
  document.addEventListener("visibilitychange", play, { signal });
  signal.addEventListener("abort", () => (audio.srcObject = null));

  audio.muted = isSpeakerMuted;
  audio.srcObject = stream;
  if (chosenDevice("speaker")) route();
  play();
}
