// Avatars, and the gestures of the viewer. `src/browser/files.rs` calls these functions.

import { filledCanvas, pictureUrl } from "./files.js";

const ZOOM_MAX = 8;
const SWIPE_PX = 60;

/** Defines the element `samira-avatar`. `needAvatar` gets the id of each avatar that comes into view. */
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
  customElements.define("samira-avatar", Avatar);
  watchViewer();
}

export const showAvatar = (id) => document.querySelectorAll(`samira-avatar[data-id="${id}"]`).forEach((avatar) => avatar.paint());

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
    if (Math.abs(swiped) > SWIPE_PX) step(swiped < 0 === (document.dir !== "rtl") ? "next" : "previous");
    swiped = 0;
    move(1);
  });
  on("keydown", ({ key, altKey }) => {
    const [left, right] = document.dir === "rtl" ? ["next", "previous"] : ["previous", "next"];
    if (!altKey) ({ ArrowLeft: () => step(left), ArrowRight: () => step(right), "+": () => move(1.5), "-": () => move(1 / 1.5) })[key]?.();
  });
}
