// The player for audio and video. `src/conversation/player.rs` builds its controls inside a `samira-player` element,
// and `src/browser/files.rs` calls these functions.
//
// The state is kept here and not in the elements, because a message's row is rebuilt whenever somebody reacts to it.
// Only one file plays at a time, because each holds a transfer open. While its row is not in the page, as after the
// user has left the conversation, it goes on in the bar `.now-playing`, whose controls this module drives too.

import { sleep } from "./files.js";

const SPEEDS = [1, 1.5, 2];
const RETRY_MS = 1000;

/** An arrow key seeks by this many seconds, or by this share of a short recording. */
const STEP_SECONDS_MAX = 5;
const STEP_SHARE_MAX = 0.1;

/** All files play in one of these two elements; see `unlock`. */
let audio;
let video;

/**
 * The file that is playing or paused, if there is one:
 *
 * - `id`: the `data-id` of its players. There are several if it was forwarded within the conversation.
 * - `name`: what the bar calls it.
 * - `ordinal`: which of those players shows it.
 * - `media`: `audio` or `video`.
 * - `serial`: the number of its download in the view model.
 * - `end`, `fail`: settle the promise of `play`.
 */
let current;

/** The player whose slider is being dragged, and the `share` of its length at which the pointer is. */
let dragged;

/** For each id, the share of the file's length at which it starts when it is played next. */
const startShares = new Map();

/** True while the microphone is on, which would record whatever plays. */
let isSilenced = false;

let speed = SPEEDS[0];
let animationFrame;

const playersOf = (id) => [...document.querySelectorAll(`samira-player[data-id="${id}"]`)];
/** The player that holds a media element, unless that is in the bar. */
const playerOf = (media) => media.closest("samira-player");
const clampShare = (share) => Math.min(1, Math.max(0, share || 0));

/** Defines the element `samira-player`. */
export function startPlayer() {
  audio = document.createElement("audio");
  video = document.createElement("video");
  video.controls = true;
  video.playsInline = true;
  for (const media of [audio, video]) {
    media.crossOrigin = "anonymous";
    media.onloadedmetadata = seekToStart;
    media.onerror = handleError;
    for (const type of ["play", "playing", "pause", "timeupdate", "waiting", "seeked"]) media.addEventListener(type, paintCurrent);
  }
  // A video stays open at its end, because it may be in full screen.
  audio.onended = stop;
  addEventListener("click", unlock, { capture: true, once: true });
  customElements.define("samira-player", Player);
}

/**
 * WebKit plays sound only in an element that was loaded or played during a gesture of the user. The click on Play is
 * over by the time that a node has sent the file's URL, so load both elements at the first click, and reuse them.
 */
function unlock() {
  audio.load();
  video.load();
}

/**
 * Streams a file in its message's row. Resolves when it is stopped, or to a string with the reason if the stream was
 * interrupted and needs a new URL.
 */
export function play(serial, fileId, isVideo, url) {
  const id = String(fileId);
  const media = isVideo ? video : audio;
  const isRetry = current?.id === id;
  const wasInBar = isRetry && !playerOf(media);
  const staysPaused = isRetry && media.paused && media.readyState > media.HAVE_NOTHING;
  const players = playersOf(id);
  const ordinal = isRetry ? current.ordinal : players.findIndex((player) => player.isInFocusedRow);
  const name = players[0]?.querySelector(".file-name, .sr-only")?.textContent ?? players[0]?.querySelector("img")?.alt ?? current?.name;
  stop();
  if (players.length === 0 && !wasInBar) return Promise.resolve();

  return new Promise((end, fail) => {
    current = { id, name, ordinal, media, serial, end, fail };
    media.src = url;
    if (!isVideo) setSpeed(speed);
    const player = place();
    if (!player) moveToBar();
    if (!staysPaused && !isSilenced) resume();
    // After "Play" in the message's menu, the keyboard continues in the player.
    if (!isRetry && player.isInFocusedRow) player.focusControl(isVideo ? "video" : ".toggle");
  });
}

/** Stops the player if it streams the download with this serial. */
export function cancelPlayer(serial) {
  if (current?.serial === serial) stop();
}

/** Stops the file with this id if it plays, and forgets its position. */
export function forget(id) {
  if (current?.id === id) stop();
  startShares.delete(id);
}

export const pause = () => current?.media.pause();

/** Pauses whatever plays, and keeps a file whose URL arrives later from starting by itself. */
export function silence() {
  isSilenced = true;
  pause();
}

export function endSilence() {
  isSilenced = false;
}

function resume() {
  // If the browser refuses, the player stays paused, and the next click is a gesture. Other errors reach `handleError`.
  current.media.play().catch(paintCurrent);
}

export function stop() {
  if (!current) return;
  const { id, media, end } = current;
  const player = playerOf(media);
  if (media.ended) startShares.delete(id);
  else if (media.readyState > media.HAVE_NOTHING) startShares.set(id, player?.share ?? clampShare(media.currentTime / media.duration));
  current = undefined;
  media.remove();
  media.removeAttribute("src");
  media.load();
  player?.paint();
  end();
}

/** Moves the media element into its player, where it keeps playing. Returns that player, if it is in the page. */
function place() {
  const players = playersOf(current.id);
  const player = players[current.ordinal] ?? players.at(-1);
  if (player && current.media.parentElement !== player) player.append(current.media);
  for (const each of players) each.paint();
  return player;
}

function moveToBar() {
  document.querySelector(".now-playing").prepend(current.media);
  paintBar();
}

function paintBar() {
  const { media, name } = current;
  const bar = media.parentElement;
  const toggle = bar.querySelector(".toggle");
  bar.toggleAttribute("data-is-playing", !media.paused);
  toggle.setAttribute("aria-label", media.paused ? toggle.dataset.play : toggle.dataset.pause);
  setText(bar.querySelector(".name"), name);
  setText(bar.querySelector(".time"), formatTime(media.currentTime));
}

/** Pauses or resumes what plays in the bar. */
export function togglePlayer() {
  if (current?.media.paused) resume();
  else pause();
}

function seekToStart({ target: media }) {
  const share = startShares.get(current?.id);
  if (!share) return;
  if (playerOf(media)) playerOf(media).seek(share);
  else if (Number.isFinite(media.duration)) media.currentTime = share * media.duration;
}

function setSpeed(newSpeed) {
  speed = newSpeed;
  audio.defaultPlaybackRate = speed;
  audio.playbackRate = speed;
}

async function handleError({ target: media }) {
  const failed = current;
  if (failed?.media !== media) return;
  // The recording in the composer has no download.
  if (failed.serial === undefined) return stop();

  // Browsers report a refused request in the same way as an unknown format, so send a test request to tell them apart.
  const isNetworkError = media.error?.code === MediaError.MEDIA_ERR_NETWORK;
  const isServed = await fetch(media.src, { headers: { range: "bytes=0-0" } }).then(({ ok }) => ok, () => false);
  if (isNetworkError || !isServed) {
    await sleep(RETRY_MS);
    return failed.end("the connection was lost");
  }
  failed.fail(new Error("this browser cannot play it"));
  if (current === failed) stop();
}

/** Paints the player of the current file, and does so again in every frame while audio plays. */
function paintCurrent() {
  cancelAnimationFrame(animationFrame);
  if (current?.media.parentElement?.matches(".now-playing")) paintBar();
  else if (current) playerOf(current.media)?.paint();
  if (current?.media === audio && !audio.paused) animationFrame = requestAnimationFrame(paintCurrent);
}

/** Formats a length like `strings::duration` of the view model. */
function formatTime(seconds) {
  const twoDigits = (number) => String(number).padStart(2, "0");
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor(seconds / 60) % 60;
  const start = hours > 0 ? `${hours}:${twoDigits(minutes)}` : minutes;
  return `${start}:${twoDigits(Math.floor(seconds) % 60)}`;
}

/** Sets a text only if it has changed, which avoids a layout in every frame. */
function setText(element, text) {
  if (element && element.textContent !== text) element.textContent = text;
}

/** The controls that can have the focus. */
const CONTROLS = [".toggle", ".waveform", ".speed", "video"];

/** The worker loads this module too, as an import of web.js, and has no DOM. */
const ElementBase = globalThis.HTMLElement ?? Object;

/**
 * The controls of one file. Its attributes are `data-id`, `data-duration-ms` if the sender has stated a length, and
 * `data-url` if the file is local and needs no download.
 */
class Player extends ElementBase {
  constructor() {
    super();
    this.addEventListener("click", this.#handleClick);
    this.addEventListener("keydown", this.#handleKey);
    this.addEventListener("pointerdown", this.#startDrag);
    this.addEventListener("pointermove", this.#continueDrag);
    this.addEventListener("pointerup", this.#finishDrag);
    this.addEventListener("lostpointercapture", this.#endDrag);
  }

  connectedCallback() {
    if (current?.id !== this.dataset.id) {
      if (startShares.has(this.dataset.id)) this.paint();
      return;
    }
    // The old row is still there. Once it is gone, the list focuses the new row, so restore the focus later.
    const previous = current.media.parentElement;
    const focused = CONTROLS.find((selector) => previous?.querySelector(selector)?.matches(":focus"));
    if (focused) queueMicrotask(() => current && playerOf(current.media)?.focusControl(focused));
    place();
  }

  disconnectedCallback() {
    if (current?.id !== this.dataset.id) return;
    place();
    queueMicrotask(() => {
      if (!current || current.media.isConnected) return;
      // The recording in the composer has no download, and belongs to its conversation.
      if (current.media.paused || current.serial === undefined) stop();
      else moveToBar();
    });
  }

  /** Its media element, while it plays or is paused. */
  get #media() {
    return current?.media.parentElement === this ? current.media : undefined;
  }

  /** Its length in seconds, or 0 if that is unknown. A recording may state none, or only that of its first fragment. */
  get #seconds() {
    const measured = Number.isFinite(this.#media?.duration) ? this.#media.duration : 0;
    return Math.max(measured, Number(this.dataset.durationMs ?? 0) / 1000);
  }

  get #hasMetadata() {
    return this.#media?.readyState > HTMLMediaElement.HAVE_NOTHING;
  }

  /** Its position, from 0 to 1. */
  get share() {
    if (dragged?.player === this) return dragged.share;
    if (this.#hasMetadata) return this.#seconds && clampShare(this.#media.currentTime / this.#seconds);
    return startShares.get(this.dataset.id) ?? 0;
  }

  get isInFocusedRow() {
    return this.closest(".entry")?.contains(document.activeElement) ?? false;
  }

  focusControl(selector) {
    this.querySelector(selector)?.focus({ preventScroll: true });
  }

  seek(share) {
    if (this.#hasMetadata) this.#media.currentTime = clampShare(share) * this.#seconds;
    else startShares.set(this.dataset.id, clampShare(share));
    this.paint();
  }

  paint() {
    const media = this.#media;
    const isPlaying = media?.paused === false;
    this.toggleAttribute("data-is-open", media !== undefined);
    this.toggleAttribute("data-is-playing", isPlaying);
    this.toggleAttribute("data-is-waiting", isPlaying && media.readyState < media.HAVE_FUTURE_DATA);

    const slider = this.querySelector(".waveform");
    if (!slider) return;
    const share = this.share;
    const length = formatTime(Math.round(this.#seconds));
    const position = formatTime(this.#seconds ? share * this.#seconds : (media?.currentTime ?? 0));
    slider.style.setProperty("--share", share);
    slider.setAttribute("aria-valuenow", Math.round(share * 100));
    slider.setAttribute("aria-valuetext", `${position} / ${length}`);
    if (media || this.#seconds) setText(this.querySelector(".time"), media || share > 0 ? position : length);
    setText(this.querySelector(".speed .rate"), `${speed}×`);

    const toggle = this.querySelector(".toggle");
    toggle?.setAttribute("aria-label", isPlaying ? toggle.dataset.pause : toggle.dataset.play);
    // Tab skips the players that are not in use, like all buttons in messages.
    for (const control of this.querySelectorAll(CONTROLS.join())) control.tabIndex = media || this.dataset.url ? 0 : -1;
  }

  /** Plays or pauses. Returns false if the view model must first ask a node for the file. */
  #toggle() {
    if (this.#media?.paused) resume();
    else if (this.#media) pause();
    else if (this.dataset.url) play(undefined, this.dataset.id, false, this.dataset.url);
    else return false;
    return true;
  }

  #handleClick(event) {
    if (event.target.closest(".speed")) {
      setSpeed(SPEEDS[(SPEEDS.indexOf(speed) + 1) % SPEEDS.length]);
      this.paint();
    } else if (event.target.closest(".toggle") && this.#toggle()) {
      event.stopPropagation();
    }
  }

  #handleKey(event) {
    const row = this.closest(".entry");
    const isOnSlider = event.target.matches(".waveform");
    const step = Math.min(STEP_SHARE_MAX, STEP_SECONDS_MAX / this.#seconds);
    const shares = { ArrowLeft: this.share - step, ArrowRight: this.share + step };
    if (isOnSlider) Object.assign(shares, { ArrowDown: shares.ArrowLeft, ArrowUp: shares.ArrowRight, Home: 0, End: 1 });

    if (event.altKey || event.ctrlKey || event.metaKey) return;
    if (event.key === "Escape" && row) row.focus({ preventScroll: true });
    else if (event.key in shares && event.target !== video) this.seek(shares[event.key]);
    else if (isOnSlider && [" ", "Enter"].includes(event.key)) this.querySelector(".toggle")?.click();
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  #startDrag(event) {
    if (event.button !== 0 || !event.target.closest(".waveform")) return;
    // The row would take the same movement for a swipe.
    event.stopPropagation();
    this.querySelector(".waveform").setPointerCapture(event.pointerId);
    dragged = { player: this, share: this.share };
    // A finger may be starting to scroll, so wait until it moves or lifts.
    if (event.pointerType === "mouse") this.#continueDrag(event);
  }

  #continueDrag(event) {
    if (dragged?.player !== this) return;
    const { left, width } = this.querySelector(".waveform").getBoundingClientRect();
    dragged.share = clampShare((event.clientX - left) / width);
    this.paint();
  }

  /** Seeks only now, because each seek may cost a request. */
  #finishDrag(event) {
    if (dragged?.player !== this) return;
    this.#continueDrag(event);
    this.seek(dragged.share);
    this.#endDrag();
  }

  #endDrag() {
    if (dragged?.player !== this) return;
    dragged = undefined;
    this.paint();
  }
}
