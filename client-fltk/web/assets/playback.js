// Finds out what recipients need to draw an audio or video file before they download it: the `playback` of its
// attachment (docs/wire.md), and a frame for its poster.

/** A file is sent with what is known after this time. Most that a browser cannot decode fail at once. */
const INSPECTION_MS_MAX = 8000;

/** The poster is taken this far into a video, or from the middle of a shorter one. The first frame is often black. */
const POSTER_SECONDS = 1;

/** A position beyond the end of any file. */
const FAR_SECONDS = 1e9;

const knownPlaybacks = new WeakMap();

/** States the `playback` of a file, which then need not be decoded. */
export const setPlayback = (file, playback) => knownPlaybacks.set(file, playback);

/**
 * Resolves to the `playback` of an audio or video file, and to a canvas with a `frame` of the video, whose longer side
 * is at most `sideMax`. Either is missing if the browser cannot decode the file in time.
 */
export async function inspect(file, mediaType, sideMax) {
  if (knownPlaybacks.has(file)) return { playback: knownPlaybacks.get(file) };

  const media = document.createElement(mediaType.startsWith("video/") ? "video" : "audio");
  let timer;
  const failed = new Promise((_, reject) => {
    media.onerror = reject;
    timer = setTimeout(reject, INSPECTION_MS_MAX);
  });
  const event = (type) => Promise.race([failed, new Promise((resolve) => media.addEventListener(type, resolve))]);
  const seek = (seconds) => {
    media.currentTime = seconds;
    return event("seeked");
  };

  // Safari picks its decoder by the blob's type.
  const url = URL.createObjectURL(new Blob([file], { type: mediaType }));
  Object.assign(media, { muted: true, playsInline: true, preload: "auto", src: url });
  const found = {};
  try {
    await event("loadedmetadata");
    found.playback = playbackOf(media);
    // A file that a browser has recorded may not state its length, which is then known once its end was read.
    if (media.duration === Infinity) {
      await seek(FAR_SECONDS);
      found.playback = playbackOf(media);
    }
    if (media.videoWidth > 0) {
      // If the browser cannot seek in this file, the frame that it has will do.
      await seek(Math.min(POSTER_SECONDS, media.duration / 2)).catch(() => {});
      found.frame = frameOf(media, sideMax);
    }
  } catch {
    // The recipient's browser may still be able to play it.
  }
  clearTimeout(timer);
  media.onerror = null;
  media.removeAttribute("src");
  media.load();
  URL.revokeObjectURL(url);
  return found;
}

function playbackOf({ duration, videoWidth = 0, videoHeight = 0 }) {
  const durationMs = Math.round(duration * 1000);
  return { duration_ms: Number.isSafeInteger(durationMs) ? durationMs : 0, width: videoWidth, height: videoHeight };
}

function frameOf(video, sideMax) {
  const scale = Math.min(1, sideMax / Math.max(video.videoWidth, video.videoHeight));
  const canvas = document.createElement("canvas");
  canvas.width = Math.max(1, Math.round(video.videoWidth * scale));
  canvas.height = Math.max(1, Math.round(video.videoHeight * scale));
  const context = canvas.getContext("2d");
  context.imageSmoothingQuality = "high";
  context.drawImage(video, 0, 0, canvas.width, canvas.height);
  // A browser that has not decoded the frame draws nothing, and reports no error.
  const [, , , alpha] = context.getImageData(0, 0, 1, 1).data;
  return alpha > 0 ? canvas : undefined;
}
