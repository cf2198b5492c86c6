// Avatars, the player, the recorder and the gestures of the viewer. `src/browser/files.rs` calls these functions.

import { filledCanvas, pictureUrl, sleep } from "./files.js";

const ZOOM_MAX = 8;
const SWIPE_PX = 60;

/** Defines the page's two custom elements. `needAvatar` gets the id of each avatar that comes into view. */
export function startMedia(needAvatar) {
  const inView = new IntersectionObserver((entries) => {
    for (const { target, isIntersecting } of entries) if (isIntersecting && !target.paint()) needAvatar(Number(target.dataset.id));
  });
  class Avatar extends HTMLElement {
    static observedAttributes = ["data-id"];
    paint() {
      const url = pictureUrl(Number(this.dataset.id));
      this.replaceChildren(...(url ? [Object.assign(new Image(), { src: url, alt: "" })] : []));
      inView.unobserve(this);
      return url;
    }
    connectedCallback() {
      if (this.isConnected && !this.paint()) inView.observe(this);
    }
    attributeChangedCallback() {
      this.connectedCallback();
    }
    disconnectedCallback() {
      inView.unobserve(this);
    }
  }
  // A message's row is rebuilt when somebody reacts to it. The media element then moves to the new row, and keeps
  // playing.
  class Player extends HTMLElement {
    connectedCallback() {
      if (playing?.id === Number(this.dataset.id)) this.append(playing.media);
    }
    disconnectedCallback() {
      queueMicrotask(() => playing && !playing.media.isConnected && stop());
    }
  }
  customElements.define("samira-avatar", Avatar);
  customElements.define("samira-player", Player);
  watchViewer();
}

export const showAvatar = (id) => document.querySelectorAll(`samira-avatar[data-id="${id}"]`).forEach((avatar) => avatar.paint());

// The audio and video player. Only one file plays at a time, because each player holds a transfer open.

let playing;

function stop() {
  const { media, end } = playing;
  playing = undefined;
  media.remove();
  media.removeAttribute("src");
  media.load();
  end();
}

/**
 * Streams a file in its message's row. Resolves when the player is removed, or to a string with the reason if the
 * stream was interrupted and needs a new URL.
 */
export function play(id, isVideo, url) {
  const time = playing?.id === id ? playing.media.currentTime : 0;
  if (playing) stop();
  const slot = [...document.querySelectorAll(`samira-player[data-id="${id}"]`)].at(-1);
  if (!slot) return Promise.resolve();
  const media = document.createElement(isVideo ? "video" : "audio");
  slot.append(Object.assign(media, { crossOrigin: "anonymous", controls: true, autoplay: true, playsInline: true, src: url, currentTime: time }));
  return new Promise((end, fail) => {
    playing = { id, media, end };
    media.onerror = async () => {
      // Browsers report a refused request in the same way as an unknown format, so send a test request to tell them
      // apart.
      const isServed = await fetch(url, { headers: { range: "bytes=0-0" } }).then(({ ok }) => ok, () => false);
      if (!isServed || media.error?.code === MediaError.MEDIA_ERR_NETWORK) return sleep(1000).then(() => end("the connection was lost"));
      fail(new Error("this browser cannot play it"));
      if (playing?.media === media) stop();
    };
  });
}

// The recorder for voice messages.

/**
 * Recording formats with their file extensions, in order of preference. Every browser can play the first, but not all
 * can record it.
 */
const FORMATS = [["audio/mp4;codecs=mp4a.40.2", "m4a"], ["audio/webm", "weba"], ["audio/mp4", "m4a"]];

const MICROPHONE_ERRORS = {
  NotAllowedError: "The microphone is blocked. Allow it in the browser's settings for this site",
  NotFoundError: "No microphone was found",
};

let recording;

export async function record() {
  const [mimeType, extension] = FORMATS.find(([type]) => window.MediaRecorder?.isTypeSupported(type)) ?? [];
  if (!navigator.mediaDevices || !mimeType) throw new Error("Voice messages need HTTPS and a current browser");
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true }).catch(({ name }) => {
    throw new Error(MICROPHONE_ERRORS[name] ?? "The microphone cannot be used. Another program may have it");
  });
  endRecording("");
  const recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond: 48_000 });
  recording = { recorder, extension, data: new Promise((resolve) => (recorder.ondataavailable = ({ data }) => resolve(data))) };
  recorder.start();
}

export async function endRecording(name) {
  if (!recording) return;
  const { recorder, extension, data } = recording;
  recording = undefined;
  if (recorder.state !== "inactive") recorder.stop();
  for (const track of recorder.stream.getTracks()) track.stop();
  return new File([await data], `${name}.${extension}`);
}

// The picture viewer.

const viewed = () => document.querySelector(".viewer[open] .stage img");

export async function copyPicture() {
  const context = filledCanvas(viewed().naturalWidth, viewed().naturalHeight, "transparent");
  context.drawImage(viewed(), 0, 0);
  await navigator.clipboard.write([new ClipboardItem({ "image/png": new Promise((resolve) => context.canvas.toBlob(resolve)) })]);
}

/**
 * Adds the viewer's gestures. The wheel, two fingers, a double click, + and - zoom. Dragging pans a zoomed picture, and
 * otherwise swipes to the next or previous one.
 */
function watchViewer() {
  const pointers = new Map();
  let [zoom, x, y, swiped] = [1, 0, 0, 0];
  const clamp = (value, low, high) => Math.min(high, Math.max(low, value));
  const step = (name) => document.querySelector(`.viewer .${name} button`)?.click();
  /** Scales by `factor` around a point of the window, and then moves by `dx` and `dy`. */
  const move = (factor, around, dx = 0, dy = 0) => {
    const [image, stage] = [viewed(), viewed().parentElement.getBoundingClientRect()];
    factor = clamp(zoom * factor, 1, ZOOM_MAX) / zoom;
    zoom *= factor;
    const axis = (offset, delta, point, start, space, size) => {
      const [fixed, slack] = [point === undefined ? 0 : point - start - space / 2, Math.max(0, size * zoom - space) / 2];
      return clamp(fixed + (offset - fixed) * factor + delta, -slack, slack);
    };
    x = axis(x, dx, around?.x, stage.x, stage.width, image.width);
    y = axis(y, dy, around?.y, stage.y, stage.height, image.height);
    image.style.transform = `translate(${x + swiped}px, ${y}px) scale(${zoom})`;
  };
  const on = (type, handle) => {
    const isInside = ({ target }) => viewed() && (type === "keydown" || target.closest?.(".stage"));
    document.addEventListener(type, (event) => isInside(event) && handle(event), true);
  };
  on("load", () => move(0));
  on("dragstart", (event) => event.preventDefault());
  on("wheel", (event) => move(2 ** (-event.deltaY / 400), event));
  on("dblclick", (event) => move(zoom > 1 ? 0 : 3, event));
  on("pointerdown", (event) => event.button || (pointers.set(event.pointerId, event), event.target.setPointerCapture(event.pointerId)));
  on("pointermove", (event) => {
    const [before, other] = [pointers.get(event.pointerId), [...pointers.values()].find(({ pointerId }) => pointerId !== event.pointerId)];
    if (!before) return;
    pointers.set(event.pointerId, event);
    const distance = (point) => Math.hypot(point.x - other.x, point.y - other.y) || 1;
    swiped = zoom > 1 || other ? 0 : swiped + event.x - before.x;
    other ? move(distance(event) / distance(before), other) : move(1, undefined, event.x - before.x, event.y - before.y);
  });
  on("lostpointercapture", ({ pointerId }) => {
    pointers.delete(pointerId);
    if (Math.abs(swiped) > SWIPE_PX) step(swiped < 0 ? "next" : "previous");
    swiped = 0;
    move(1);
  });
  on("keydown", ({ key, altKey }) => {
    if (!altKey) ({ ArrowLeft: () => step("previous"), ArrowRight: () => step("next"), "+": () => move(1.5), "-": () => move(1 / 1.5) })[key]?.();
  });
}
