// Stores, uploads and downloads the contents of attachments, which stay in the browser's blobs. Only pictures are
// copied whole into WebAssembly memory. The page calls this module from `src/browser/files.rs`, and the worker from
// `worker/src/upload.rs`.
import { inspect } from "./playback.js";
import { findGeotags, Picture, Sha256 } from "./web.js";

// These limits must match those in `client_core::files` and `wire::limits`.
const PICTURE_BYTES_MAX = 64 << 20;
const PREVIEW_SIDE = 640;
const PREVIEW_BYTES_MAX = 128 << 10;
const PHOTO_PIXELS_MAX = 2560 * 1920;
const CACHED_MAX = 1000;

const STALL_MS = 15_000;
const PROGRESS_MS = 150;
const SLICE_BYTES = 1 << 20;

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// The outbox's files are stored in IndexedDB. On a shared computer they are kept in memory instead, and the page passes
// each blob to its worker.

const inMemory = new Map();
let database;

function openDatabase() {
  return new Promise((resolve, reject) => {
    const request = indexedDB.open("samira-files");
    request.onupgradeneeded = () => {
      request.result.createObjectStore("files");
      request.result.createObjectStore("previews").createIndex("time", "time");
    };
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** Runs a transaction, and once more on a new connection if it fails, because iOS closes those of a page in the background. */
async function transact(mode, act, name = "files") {
  const used = (database ??= openDatabase());
  try {
    return await transactOn(await used, mode, act, name);
  } catch (error) {
    if (error?.name === "QuotaExceededError") throw error;
    // Another transaction may have replaced the connection already.
    if (database === used) {
      used.then((connection) => connection.close(), () => {});
      database = openDatabase();
    }
    return transactOn(await database, mode, act, name);
  }
}

function transactOn(connection, mode, act, name) {
  const transaction = connection.transaction(name, mode, { durability: name === "files" ? "strict" : "relaxed" });
  const request = act(transaction.objectStore(name));
  return new Promise((resolve, reject) => {
    transaction.oncomplete = () => resolve(request.result);
    transaction.onabort = () => reject(transaction.error);
  });
}

function receiveBlob({ data: { key, blob } }) {
  if (key) blob ? inMemory.set(key, blob) : inMemory.delete(key);
}

/** Runs in the engine's worker. Stores each blob that a tab sends through `port` in memory. */
export const receiveBlobsFrom = (port) => port.addEventListener("message", receiveBlob);

/**
 * Stores `blob` under `key`, or deletes the key if `blob` is undefined. `port` is set if the worker keeps everything in
 * memory.
 */
async function write(key, blob, port) {
  if (port || inMemory.has(key)) {
    receiveBlob({ data: { key, blob } });
    port?.postMessage({ key, blob });
  } else if (blob) {
    await putBlob(key, blob);
  } else {
    if (lastCopy?.key === key) lastCopy = undefined;
    await transact("readwrite", (files) => files.delete(key));
  }
}

/** WebKit refuses blobs in a private session. It accepts their bytes, which have to pass through memory. */
async function putBlob(key, blob) {
  const put = (value) => transact("readwrite", (files) => files.put(value, key));
  try {
    await put(blob);
  } catch (error) {
    if (error?.name === "QuotaExceededError") throw error;
    await put(await blob.arrayBuffer());
  }
}

/** The last file that was read as bytes. An upload would otherwise read all of it again for each of its pieces. */
let lastCopy;

async function read(key) {
  if (inMemory.has(key)) return inMemory.get(key);
  if (lastCopy?.key === key) return lastCopy.blob;
  const stored = await transact("readonly", (files) => files.get(key));
  if (!(stored instanceof ArrayBuffer)) return stored;
  lastCopy = { key, blob: new Blob([stored]) };
  return lastCopy.blob;
}

/** Deletes a file. Errors are ignored, because the worker deletes any leftovers at its next start. */
export function release(key, port) {
  if (!sources.delete(key)) write(key, undefined, port).catch(() => {});
}

export async function keepOnly(keys) {
  const stored = await transact("readonly", (files) => files.getAllKeys()).catch(() => []);
  for (const key of stored) if (!keys.includes(key)) release(key);
}

/**
 * Starts an upload, and returns a function that cancels it. `ended` is called with the HTTP status, with 0 if there was
 * no response, or with the text of a permanent error.
 */
export function upload(key, url, offset, until, progressed, ended) {
  const request = new XMLHttpRequest();
  let isCancelled = false;
  let timer;
  const moved = (bytes) => {
    clearTimeout(timer);
    timer = setTimeout(() => request.abort(), STALL_MS);
    if (!isCancelled) progressed(offset + bytes);
  };
  const end = (outcome) => (clearTimeout(timer), isCancelled || ended(outcome));
  const send = (blob) => {
    if (!blob) return end("the file is no longer in this browser: attach it again");
    if (isCancelled) return;
    request.upload.onprogress = ({ loaded }) => moved(loaded);
    request.onloadend = () => end(request.status);
    request.open("PUT", `${url}&offset=${offset}`);
    // The slice has no content type, so the request to another node needs no CORS permission for that header.
    request.send(blob.slice(offset, until));
    moved(0);
  };
  read(key).then(send, () => end(0));
  return () => ((isCancelled = true), request.abort());
}

// The cache of previews and avatars. Its errors are ignored, because anything missing is downloaded again.

const inCache = (mode, act) => transact(mode, act, "previews").catch(() => {});

export const evict = (first, last) => inCache("readwrite", (cache) => cache.delete(IDBKeyRange.bound(first, last)));

/** Stores bytes and not a blob, which WebKit would refuse in a private session. */
function addToCache(key, bytes) {
  inCache("readwrite", (cache) => {
    cache.index("time").getAllKeys().onsuccess = ({ target }) => target.result.slice(0, 1 - CACHED_MAX).forEach((old) => cache.delete(old));
    return cache.put({ bytes, time: Date.now() }, key);
  });
}

/** Resolves to the cached picture with `cacheKey`, or, if that is not given, to the outbox's blob with `id`. */
export async function readLocal(id, cacheKey) {
  if (!cacheKey) return read(id);
  const cached = await inCache("readonly", (cache) => cache.get(cacheKey));
  // Entries that release 0.1.0 has written hold a blob.
  return cached?.bytes ?? cached?.blob;
}

// The functions below turn the user's files into attachments.

const sources = new Map();
let page;

let lastDecoding = Promise.resolve();

/**
 * Runs `decode` after all earlier ones, because a decoded photo takes 48 MB or more. Resolves to its result, or to
 * `undefined` if it fails.
 */
function decodeInTurn(decode) {
  lastDecoding = lastDecoding.then(decode).catch(() => {});
  return lastDecoding;
}

/** A random number from 1 to 2^52, which is exact as a double. */
const randomKey = () => Number(crypto.getRandomValues(new BigUint64Array(1))[0] >> 12n) + 1;

export function offer(files) {
  for (const file of files) {
    const source = randomKey();
    sources.set(source, file);
    page.offered(source, file.name, file.size);
  }
}

/** Adds the listeners that attach files when they are dropped on the page or pasted into it. */
export function start(offered, progressed) {
  page = { offered, progressed };
  const take = (event, files) => files?.length && (event.preventDefault(), offer(files));
  const highlight = (isOn) => document.body.toggleAttribute("data-has-drag", isOn);
  addEventListener("dragover", (event) => highlight(event.dataTransfer.types.includes("Files")) && event.preventDefault());
  addEventListener("dragleave", () => highlight(false));
  addEventListener("drop", (event) => (highlight(false), take(event, event.dataTransfer.files)));
  addEventListener("paste", (event) => {
    const { types, files } = event.clipboardData;
    // Office programs put a picture on the clipboard along with copied text. In that case, paste only the text.
    const isText = types.includes("text/plain") && (types.includes("text/html") || types.includes("text/rtf"));
    if (!isText && !event.target.closest("input")) take(event, files);
  });
}

export const keep = (source, text) => sources.set(source, new Blob([text]));

export const choose = () => pick({ multiple: true }).then(offer);

/** Resolves to the cropped JPEG, or to nothing if the chosen file is no picture. */
export const chooseAvatar = () => pick({ accept: "image/*" }).then(([file]) => withPicture(file, false, (picture) => picture.avatar()));

export const chooseText = () => pick({}).then(([file]) => file.text());

function pick(options) {
  // The input must be in the document, or Safari may report nothing. It stays there if the user cancels.
  page.input?.remove();
  const input = Object.assign(document.createElement("input"), { type: "file", hidden: true, ...options });
  page.input = input;
  document.body.append(input);
  input.click();
  return new Promise((resolve) => (input.onchange = () => resolve(input.files)));
}

/**
 * Calls `use` with the blob parsed as a `Picture`, unless it is not a picture or exceeds the limits. The check is
 * needed because browsers would decode a picture of any size.
 */
async function withPicture(blob, isPreview, use) {
  // Check the first byte for JPEG, PNG, GIF and WebP. WebAssembly memory never shrinks, so other files should not be
  // copied into it.
  const [first] = new Uint8Array(await blob.slice(0, 1).arrayBuffer());
  if (blob.size > PICTURE_BYTES_MAX || ![0xff, 0x89, 0x47, 0x52].includes(first)) return;
  const picture = Picture.parse(new Uint8Array(await blob.arrayBuffer()), isPreview);
  try {
    return picture && (await use(picture));
  } finally {
    picture?.free();
  }
}

const toBlob = (picture) => new Blob([picture.bytes()], { type: picture.mediaType() });

export function filledCanvas(width, height, fillStyle) {
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const context = Object.assign(canvas.getContext("2d"), { fillStyle, imageSmoothingQuality: "high" });
  context.fillRect(0, 0, width, height);
  return context;
}

/**
 * Whether pixels can be read back from a canvas. Browsers that resist fingerprinting return noise or white instead.
 * Small changes to the low bits are tolerated.
 */
function isCanvasReadable() {
  const colour = [40, 120, 200, 255];
  const { data } = filledCanvas(4, 4, `rgb(${colour.slice(0, 3)})`).getImageData(0, 0, 4, 4);
  return data.every((value, at) => Math.abs(value - colour[at % 4]) < 8);
}

/** For each Exif orientation from 2 to 8, the linear part of the canvas transform that makes a picture upright. */
const UPRIGHT = { 2: [-1, 0, 0, 1], 3: [-1, 0, 0, -1], 4: [1, 0, 0, -1], 5: [0, 1, 1, 0], 6: [0, 1, -1, 0], 7: [0, -1, -1, 0], 8: [0, -1, 1, 0] };

/** Decodes a picture into an upright bitmap. Browsers do that by themselves, except for WebP. */
async function toBitmap(picture) {
  const transform = UPRIGHT[picture.webpOrientation()];
  if (!transform) return createImageBitmap(toBlob(picture));
  const stored = await createImageBitmap(new Blob([picture.bytesWithoutWebpOrientation()]));
  const swapsSides = transform[0] === 0;
  const canvas = document.createElement("canvas");
  canvas.width = swapsSides ? stored.height : stored.width;
  canvas.height = swapsSides ? stored.width : stored.height;
  const context = canvas.getContext("2d");
  context.setTransform(...transform, canvas.width / 2, canvas.height / 2);
  context.drawImage(stored, -stored.width / 2, -stored.height / 2);
  stored.close();
  return createImageBitmap(canvas);
}

/** Resolves to a blob that an `img` element shows upright. */
async function toUprightBlob(picture) {
  if (!picture.webpOrientation() || !isCanvasReadable()) return toBlob(picture);
  const bitmap = await toBitmap(picture);
  const canvas = Object.assign(document.createElement("canvas"), { width: bitmap.width, height: bitmap.height });
  canvas.getContext("bitmaprenderer").transferFromImageBitmap(bitmap);
  return new Promise((resolve) => canvas.toBlob(resolve));
}

/**
 * Makes the preview of a picture. The browser's codecs are preferred, because the WebAssembly ones block the page while
 * they run.
 */
async function previewOf(picture, bitmap) {
  if (!isCanvasReadable()) {
    const bytes = picture.preview();
    return bytes && new Blob([bytes]);
  }
  return toPreview(scaled(bitmap, Math.min(1, PREVIEW_SIDE / Math.max(bitmap.width, bitmap.height))));
}

/** Resolves to the best JPEG of a canvas that is small enough for a preview, if there is one. */
async function toPreview(canvas) {
  for (const quality of [0.8, 0.6, 0.35, 0.1]) {
    const preview = await toJpeg(canvas, quality);
    if (preview.size <= PREVIEW_BYTES_MAX) return preview;
  }
}

function scaled(bitmap, scale) {
  const [width, height] = [bitmap.width, bitmap.height].map((pixels) => Math.max(1, Math.round(pixels * scale)));
  const context = filledCanvas(width, height, "#fff");
  context.drawImage(bitmap, 0, 0, width, height);
  return context.canvas;
}

const toJpeg = (canvas, quality) => new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", quality));

/** Resolves to a scaled-down copy of a large photo, or to `undefined` if the original should be sent. */
async function smaller(original, bitmap) {
  const scale = Math.sqrt(PHOTO_PIXELS_MAX / (bitmap.width * bitmap.height));
  if (original.type !== "image/jpeg" || scale >= 1 || !isCanvasReadable()) return;
  const canvas = scaled(bitmap, scale);
  const content = await toJpeg(canvas, 0.8);
  if (content?.size < original.size) return { content, width: canvas.width, height: canvas.height };
}

/**
 * Prepares a file for sending as a picture, without metadata such as its location. Resolves to `undefined` if the file
 * is not a usable picture.
 */
function asPicture(file) {
  return withPicture(file, false, async (picture) => {
    const content = toBlob(picture);
    const bitmap = await toBitmap(picture);
    const { width, height } = bitmap;
    const [preview, small] = await Promise.all([previewOf(picture, bitmap), smaller(content, bitmap)]).finally(() => bitmap.close());
    return preview && { content, preview, width, height, ...small };
  });
}

/** Resolves to the `playback` of an audio or video file and to its `poster`, as far as the browser can decode it. */
async function asMedia(file, mediaType) {
  const { playback, frame } = await inspect(file, mediaType, PREVIEW_SIDE);
  const poster = frame && isCanvasReadable() ? await toPreview(frame) : undefined;
  return { playback, poster };
}

export const readSlice = (blob, at, length) => blob.slice(at, at + length).arrayBuffer();

/** Resolves to a photo or video without its position, or to `undefined` if the file has none. */
async function withoutGeotags(file) {
  const parts = [];
  let end = 0;
  for (const [at, bytes] of await findGeotags(file, file.size)) {
    parts.push(file.slice(end, at), bytes);
    end = at + bytes.length;
  }
  if (parts.length) return new Blob([...parts, file.slice(end)]);
}

async function store(blob, port) {
  const [key, hash] = [randomKey(), new Sha256()];
  for (let at = 0; at < blob.size; at += SLICE_BYTES) hash.update(new Uint8Array(await blob.slice(at, at + SLICE_BYTES).arrayBuffer()));
  await write(key, blob, port);
  return { file: 0, key, size: blob.size, digest: hash.finish() };
}

/**
 * Copies a chosen file into the outbox. Resolves to an array with the JSON of its `Attachment` as a plain file,
 * followed by that of its cleaned version if it has one. `mediaType` is what its name says, and may be empty.
 */
export async function prepare(source, name, mediaType, port) {
  const file = sources.get(source);
  sources.delete(source);
  if (!file.size) throw new Error("it is empty");
  const media = /^(audio|video)\//.test(mediaType) ? await decodeInTurn(() => asMedia(file, mediaType)) : undefined;
  const picture = !media?.playback && (await decodeInTurn(() => asPicture(file)));
  const blanked = !picture && (await withoutGeotags(file));
  // Each version has a poster of its own, because the one that is not sent is deleted with all its parts.
  const asFile = async (blob) => ({
    name,
    content: await store(blob, port),
    playback: media?.playback,
    preview: media?.poster && (await store(media.poster, port)),
  });
  const forms = [await asFile(file)];
  if (blanked) forms.push(await asFile(blanked));
  if (picture) {
    const { width, height } = picture;
    const [content, preview] = [await store(picture.content, port), await store(picture.preview, port)];
    forms.push({ name, media_type: picture.content.type, content, preview, width, height });
  }
  return forms.map((form) => JSON.stringify(form));
}

// The functions below download, save and show attachments.

const downloads = new Map();
/** For each kind of picture, a map from id to blob URL, and the maximum number of entries in that map. */
const loaded = { viewed: [new Map(), 1], previews: [new Map(), 256], avatars: [new Map(), CACHED_MAX] };

/** Returns the blob URL of a loaded picture. Use it only in an `img` element, because its content is untrusted. */
export const pictureUrl = (id) => Object.values(loaded).map(([urls]) => urls.get(id)).find(Boolean);

export function cancel(serial) {
  downloads.get(serial)?.abort();
  downloads.delete(serial);
}

/**
 * Downloads the rest of a file. Resolves to the blob, or to a string with the reason if the download was interrupted
 * and must be resumed.
 */
async function receive(serial, url, size, digest) {
  const state = downloads.get(serial) ?? { parts: [], bytes: 0, hash: new Sha256() };
  const controller = new AbortController();
  downloads.set(serial, Object.assign(state, { abort: () => controller.abort() }));
  let timer = setTimeout(state.abort, STALL_MS);
  try {
    const headers = state.bytes ? { range: `bytes=${state.bytes}-` } : {};
    const response = await fetch(url, { headers, signal: controller.signal });
    // Show the body of an error only if it is plain text, as from a node. A proxy would send a whole HTML page.
    const isExplained = response.headers.get("content-type")?.startsWith("text/plain");
    if (!response.ok) return isExplained ? response.text() : `the download was refused (HTTP ${response.status})`;
    for (let reader = response.body.getReader(), reported = 0; state.bytes < size; ) {
      const { value } = await reader.read();
      clearTimeout(timer);
      timer = setTimeout(state.abort, STALL_MS);
      state.hash.update(value);
      state.bytes += value.length;
      state.parts.push(value);
      if (Date.now() - reported < PROGRESS_MS) continue;
      // Merge the parts into a blob, which the browser can move from memory to disk.
      [state.parts, reported] = [[new Blob(state.parts)], Date.now()];
      page.progressed(serial, state.bytes);
    }
  } catch {
    return "the connection was lost";
  } finally {
    clearTimeout(timer);
  }
  downloads.delete(serial);
  if (state.hash.finish() !== digest) throw new Error("the downloaded bytes do not match the file's SHA-256");
  // A blob URL has none of the node's security headers, so give the blob a type that no browser executes.
  return new Blob(state.parts, { type: "application/octet-stream" });
}

/**
 * Makes one attempt at a download, and resolves like `receive`. After an interruption it waits a second, as a backoff.
 */
export async function download(...what) {
  const outcome = await receive(...what);
  if (typeof outcome === "string") await sleep(1000);
  return outcome;
}

export function save(blob, name) {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(blob), download: name });
  link.click();
  sleep(60_000).then(() => URL.revokeObjectURL(link.href));
}

export function saveText(text, name) {
  // With a type such as text/plain, some browsers append ".txt" to the name.
  save(new Blob([text], { type: "application/octet-stream" }), name);
}

/**
 * Leaves a download to the browser, which streams it to disk. Returns false if the browser has blocked it.
 */
export function saveFrom(url, name) {
  const link = Object.assign(document.createElement("a"), { href: url, download: name });
  if (link.origin === location.origin) {
    link.click();
    return true;
  }
  // Browsers ignore `download` for another node, and an error response would then replace this page.
  return openTab(link.href);
}

/** Opens a URL in a new tab. Returns false if the browser has blocked that, as Safari does soon after a click. */
export function openTab(url) {
  // With the feature `noopener`, the result would always be null.
  const tab = window.open(url);
  if (tab) tab.opener = null;
  return Boolean(tab);
}

/** Validates a picture, and makes it available through `pictureUrl`. `kind` is a key of `loaded`. */
export async function show(id, bytes, kind, cacheKey) {
  const checked = await withPicture(new Blob([bytes]), kind !== "viewed", toUprightBlob);
  const url = checked && URL.createObjectURL(checked);
  const isShown = url && (await new Promise((end) => Object.assign(new Image(), { src: url, onload: end, onerror: () => end() })));
  if (!isShown) throw new Error("this picture cannot be shown");
  if (cacheKey) addToCache(cacheKey, await checked.arrayBuffer());
  const [urls, countMax] = loaded[kind];
  const [[oldest, obsolete]] = urls.set(id, url);
  if (urls.size > countMax && urls.delete(oldest)) URL.revokeObjectURL(obsolete);
}
