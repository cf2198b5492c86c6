// Captures the microphone, the camera and the screen. A `source` is "microphone", "camera" or "screen".

import { chosenDevice, deviceEvents, devicesOf, noteOpened } from "./devices.js";

/** The kind of track of each source, in the order of the transceivers of every connection. */
export const TRACK_KINDS = { microphone: "audio", camera: "video", screen: "video" };

const CONSTRAINTS = {
  microphone: { echoCancellation: true, noiseSuppression: true, autoGainControl: true },
  // A larger picture would not look better at the camera's bit rate, and is encoded once for each participant.
  camera: { width: { ideal: 960 }, height: { ideal: 540 }, frameRate: { ideal: 30 } },
  screen: { width: { max: 2560 }, height: { max: 1440 }, frameRate: { max: 15 } },
};

/** The `CaptureError` for the name of a `DOMException`. Any other exception means that the device could not be opened. */
const CAPTURE_ERRORS = {
  NotAllowedError: "denied",
  SecurityError: "denied",
  NotFoundError: "missing",
  OverconstrainedError: "missing",
};

const captureError = (exception) => CAPTURE_ERRORS[exception?.name] ?? "in_use";

export const mayShareScreen = () => Boolean(navigator.mediaDevices?.getDisplayMedia);

/** The sources of a call, or of the test page. */
export class Sources {
  /**
   * The sources that are running or starting, each as `{ source, track }`. The track is missing until it has started. The
   * browser's requests cannot be cancelled, so a result is discarded unless its entry is still in this map.
   */
  #captures = new Map();
  /** The captures that will share the next permission prompt. */
  #batch = [];
  #previews = new Set();
  #isMuted = false;
  #closing = new AbortController();
  #report;
  #onTrackChange;

  /** `report` gets the `MediaEvent`s about sources. `onTrackChange` is called with a source whose track has changed. */
  constructor(report, onTrackChange) {
    this.#report = report;
    this.#onTrackChange = onTrackChange;
    for (const source of ["microphone", "camera"]) {
      deviceEvents.addEventListener(source, () => this.#reopen(source), { signal: this.#closing.signal });
    }
  }

  /** The running track of a source, or null. */
  track(source) {
    return this.#captures.get(source)?.track ?? null;
  }

  capture(source) {
    const capture = this.#begin(source);
    if (!navigator.mediaDevices) return this.#fail(capture, "insecure_page");
    if (!window.RTCPeerConnection) return this.#fail(capture, "unsupported");
    // The screen is requested at once, while the browser still attributes the request to the user's click.
    if (source === "screen") return this.#openScreen(capture);
    this.#batch.push(capture);
    if (this.#batch.length === 1) queueMicrotask(() => this.#openDevices(this.#batch.splice(0)));
  }

  release(source) {
    const track = this.track(source);
    this.#captures.delete(source);
    if (!track) return;
    track.stop();
    this.#handleTrackChange(source);
  }

  mute(isMuted) {
    this.#isMuted = isMuted;
    const track = this.track("microphone");
    if (track) track.enabled = !isMuted;
  }

  /** Shows the camera in a video element, also after the user has changed to another one. */
  preview(video) {
    for (const earlier of this.#previews) if (!earlier.isConnected) this.#previews.delete(earlier);
    this.#previews.add(video);
    showTrack(video, this.track("camera"));
  }

  /** Releases all sources, for good. */
  close() {
    this.#closing.abort();
    for (const source of Object.keys(TRACK_KINDS)) this.release(source);
  }

  #begin(source) {
    this.release(source);
    const capture = { source };
    this.#captures.set(source, capture);
    return capture;
  }

  #isWanted(capture) {
    return this.#captures.get(capture.source) === capture;
  }

  async #openScreen(capture) {
    try {
      const stream = await navigator.mediaDevices.getDisplayMedia({ video: CONSTRAINTS.screen, audio: false });
      const [track] = stream.getVideoTracks();
      // On a slow link, text then stays sharp and the frame rate drops instead.
      track.contentHint = "detail";
      this.#start(capture, track);
    } catch (exception) {
      this.#fail(capture, captureError(exception));
    }
  }

  async #openDevices(batch) {
    const captures = batch.filter((capture) => this.#isWanted(capture));
    if (captures.length === 0) return;
    try {
      const stream = await openDevices(captures.map(({ source }) => source));
      for (const capture of captures) {
        this.#start(capture, stream.getTracks().find(({ kind }) => kind === TRACK_KINDS[capture.source]));
      }
    } catch (exception) {
      // The browser does not say which device has failed. A call can do without the camera, so try the microphone alone.
      const microphone = captures.length > 1 && captures.find(({ source }) => source === "microphone");
      if (microphone) await this.#openDevices([microphone]);
      for (const capture of captures) if (capture !== microphone) this.#fail(capture, captureError(exception));
    }
  }

  #start(capture, track) {
    if (!this.#isWanted(capture)) return track.stop();
    const { source } = capture;
    capture.track = track;
    track.enabled = !(source === "microphone" && this.#isMuted);
    const device = track.getSettings();
    track.onended = () => this.#handleEnded(capture, device);
    if (source !== "screen") noteOpened(source, track);
    this.#handleTrackChange(source);
    this.#report({ type: "captured", source });
  }

  #fail(capture, error) {
    if (!this.#isWanted(capture)) return;
    this.#captures.delete(capture.source);
    this.#report({ type: "capture_failed", source: capture.source, error });
  }

  /** Continues with another device if this one was unplugged. A source that the user has stopped in the browser stays off. */
  async #handleEnded(capture, { deviceId, groupId }) {
    const { source } = capture;
    const remaining = source === "screen" ? [] : await devicesOf(source);
    if (!this.#isWanted(capture)) return;
    // Chromium's id "default" outlives the device that it stood for, but gets another group.
    const isPlugged = remaining.some((device) => device.deviceId === deviceId && device.groupId === groupId);
    if (remaining.length > 0 && !isPlugged) return this.#reopen(source);
    this.release(source);
    this.#report({ type: "capture_ended", source });
  }

  /** Moves a source that is on to the chosen device. The old one stops first, because a phone opens one camera at a time. */
  #reopen(source) {
    if (this.#captures.has(source)) this.capture(source);
  }

  #handleTrackChange(source) {
    if (source === "camera") for (const video of this.#previews) showTrack(video, this.track(source));
    this.#onTrackChange?.(source);
  }
}

/** Opens the chosen devices with one permission prompt. The default device takes the place of one that is gone. */
async function openDevices(sources) {
  const chosen = sources.filter((source) => chosenDevice(source));
  // The browser does not say which device is gone, so each choice is also tried alone.
  const attempts = chosen.length > 1 ? [chosen, ...chosen.map((source) => [source])] : [chosen];
  for (const attempt of attempts.filter(({ length }) => length > 0)) {
    try {
      return await navigator.mediaDevices.getUserMedia(constraintsFor(sources, attempt));
    } catch (exception) {
      if (captureError(exception) !== "missing") throw exception;
    }
  }
  return navigator.mediaDevices.getUserMedia(constraintsFor(sources, []));
}

/** The constraints that open `sources`, and insist on the chosen device for those in `pinned`. */
function constraintsFor(sources, pinned) {
  const constraints = {};
  for (const source of sources) {
    // Chromium prefers its own setting to an id that is only `ideal`.
    const device = pinned.includes(source) ? { deviceId: { exact: chosenDevice(source) } } : {};
    constraints[TRACK_KINDS[source]] = { ...CONSTRAINTS[source], ...device };
  }
  return constraints;
}

/** Shows a track in a video element, with the attributes by which `calls.css` mirrors and fits the picture. */
export function showTrack(video, track) {
  Object.assign(video, { muted: true, autoplay: true, playsInline: true, disablePictureInPicture: true });
  video.toggleAttribute("data-is-rear", track?.getSettings().facingMode === "environment");
  video.onresize = () => video.toggleAttribute("data-is-portrait", video.videoHeight > video.videoWidth);
  video.srcObject = track ? new MediaStream([track]) : null;
}
