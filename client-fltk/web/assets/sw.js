// Service worker: serves the page from the cache, so that it starts while every node is down, and shows pushes.
//
// Any script of this origin can write to the cache, so its contents, headers and names are never trusted.

const BUILT = Number("{{built}}");
const CACHE = "{{base}}";
/** SHA-256 of each file of this build, by URL. */
const FILES = new Map(Object.entries({{files}}));
const PAGE = "/";

/** The entry in which `language.js` stores the page's language. It outlives builds. */
const LANGUAGE_CACHE = "language";
const LANGUAGE_ENTRY = "/language.json";
const isCatalogue = (url) => url.endsWith(".po");
const isCode = (url) => /\.(css|js|wasm)$/.test(url);

/** These content types and headers must match those that node/src/http sends. A test compares them. */
const TYPES = {
  "/": "text/html; charset=utf-8", css: "text/css; charset=utf-8", js: "text/javascript; charset=utf-8", wasm: "application/wasm",
  webmanifest: "application/manifest+json", svg: "image/svg+xml", png: "image/png", po: "text/plain; charset=utf-8",
};
const HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; style-src 'self'; img-src 'self' blob:; " +
    `manifest-src 'self'; connect-src 'self' wss: https:${location.protocol === "https:" ? "" : " ws: http:"}; ` +
    `media-src blob: https:${location.protocol === "https:" ? "" : " http:"}; ` +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cross-origin-resource-policy": "same-origin",
};

/** How long to wait for the active service worker to report its build number. */
const ANSWER_MS = 5000;

/** The tag of a notification is the id of its conversation, with a prefix for an alarm or a call. No message replaces those. */
const ALARM_TAG = "alarm-";
const CALL_TAG = "call-";
// A call for help has a tag of its own, so that the next round of its alarm does not replace it.
const HELP_TAG = `${ALARM_TAG}help-`;
const conversationOf = (tag) => tag.replace(HELP_TAG, "").replace(ALARM_TAG, "").replace(CALL_TAG, "");

/** The text of a push that cannot be read. */
const DEFAULT_BODY = "New message";

/** Milliseconds for which a phone alternately vibrates and pauses for an alarm. */
const ALARM_VIBRATION_MS = [600, 200, 600, 200, 600, 200, 600];

/** Safari shows a notification beside the one with the same tag, which it should replace. `alerts.rs` has the same check. */
const IGNORES_TAGS = navigator.userAgent.includes("AppleWebKit") && !navigator.userAgent.includes("Chrome/");

/** Results of `readCached` by URL. Each load of the page replaces them, and they are lost when this service worker stops. */
const preloaded = new Map();

/**
 * Verifies that `response` has the SHA-256 of this build's file at `url`. If so, returns a copy with trusted headers,
 * and otherwise `undefined`.
 */
async function verified(url, response) {
  const content = await response?.arrayBuffer().catch(() => {});
  if (!content) return;
  const hash = Array.from(new Uint8Array(await crypto.subtle.digest("SHA-256", content)), (it) => it.toString(16).padStart(2, "0"));
  if (hash.join("") !== FILES.get(url)) return;
  return new Response(content, { headers: { ...HEADERS, "content-type": TYPES[url.split(".").pop()] } });
}

/** Caches a response from the network. Returns false if it is not of this build. */
async function store(url, response) {
  const good = await verified(url, response);
  if (good) await (await caches.open(CACHE)).put(url, good);
  return Boolean(good);
}

/** The `tag` of the page's language and its `pushTemplates`. Both are absent for English. */
async function language() {
  try {
    const entry = await caches.match(LANGUAGE_ENTRY, { cacheName: LANGUAGE_CACHE });
    const { tag, pushTemplates } = await entry.json();
    return { tag: String(tag), pushTemplates: new Map(pushTemplates) };
  } catch {
    return {};
  }
}

/** The URLs that the page needs in order to start offline: all but the catalogues of other languages. */
async function neededFiles() {
  const { tag } = await language();
  return [...FILES.keys()].filter((url) => !isCatalogue(url) || url === `${CACHE}/po/${tag}.po`);
}

/** Caches the catalogue of the page's language if it is missing, and deletes any other. */
async function followLanguage() {
  const needed = await neededFiles();
  const cache = await caches.open(CACHE);
  for (const url of [...FILES.keys()].filter(isCatalogue)) {
    if (!needed.includes(url)) await cache.delete(url);
    else if (!(await cache.match(url))) await store(url, await fetch(url).catch(() => {}));
  }
}

function activeBuild() {
  const [{ port1, port2 }, { active }] = [new MessageChannel(), self.registration];
  active?.postMessage(["built"], [port2]);
  return new Promise((resolve) => {
    port1.onmessage = ({ data }) => resolve(data);
    setTimeout(resolve, active ? ANSWER_MS : 0, 0);
  });
}

// Caches the files of this build. During a rolling upgrade, one host name serves several builds, and each request may
// reach a different node. If this throws, the browser keeps the current service worker and tries again at a later
// navigation.
async function install() {
  if ((await activeBuild()) > BUILT) throw new Error("a newer build is installed");
  const stored = await Promise.all((await neededFiles()).map(async (url) => store(url, await fetch(url))));
  if (stored.includes(false)) throw new Error("a file is of another build");
  await self.skipWaiting();
}

// Deletes the caches of other builds. Tabs that still run the previous build find its files in the HTTP cache.
async function activate() {
  const outdated = (await caches.keys()).filter((name) => name !== CACHE && name !== LANGUAGE_CACHE);
  await Promise.all(outdated.map((name) => caches.delete(name)));
  await self.clients.claim();
}

// Removes this service worker and everything cached. This is needed because Chromium revokes an accepted certificate
// warning when it loads anything that was cached under a trusted certificate.
async function uninstall() {
  preloaded.clear();
  await self.registration.unregister();
  // Reload each file to remove it from the HTTP cache, which works even if the request fails.
  await Promise.allSettled([...FILES.keys()].map((url) => fetch(url, { cache: "reload" })));
  await Promise.all((await caches.keys()).map((name) => caches.delete(name)));
}

/** The cached file at `url`, or `undefined` if it is missing or not of this build. */
async function readCached(url) {
  return verified(url, await caches.match(url, { cacheName: CACHE }));
}

// Starts to read all code from the cache before the page asks for it. The page and the engine's worker share the result, so
// the WebAssembly module is read and hashed only once.
function preloadCode() {
  for (const url of [...FILES.keys()].filter(isCode)) preloaded.set(url, readCached(url));
}

async function respond(event, url) {
  const lookup = preloaded.get(url) ?? readCached(url);
  // This comes second, so that the page itself does not wait behind its code.
  if (url === PAGE) preloadCode();
  const cached = await lookup;
  // The body of a response can be read only once.
  if (cached) return cached.clone();

  // Forget the miss, so that the next request finds the file that is stored below.
  preloaded.delete(url);
  const response = await fetch(event.request);
  event.waitUntil(store(url, response.clone()));
  return response;
}

// A reload begins an update, so this worker may take over after its predecessor has served the page. The server no longer has
// the files of that page, which would show its splash screen for ever. So its first script is one that loads the page again.
async function restartPage(event) {
  const client = await self.clients.get(event.clientId);
  const getsThisBuild = client && new URL(client.url).pathname === PAGE && (await readCached(PAGE));
  if (!getsThisBuild) return fetch(event.request);
  return new Response("location.reload();", { headers: { ...HEADERS, "content-type": TYPES.js } });
}

/** Translates the title or the body of a push. `wording` is absent for a name or a message, which stays as it is. */
function translate(english, wording, pushTemplates) {
  const template = pushTemplates?.get(wording?.template);
  if (typeof template !== "string") return english;
  // With a function as the replacement, "$&" in a name has no special meaning.
  return template.replaceAll("{name}", () => wording.name ?? "");
}

// Shows the notification for a push. Something is always shown, or Safari would end the subscription. Only the payload
// is used: the phone may be unable to reach the servers, and using the device's token at the same time as the page
// would log the device out.
async function announce(data) {
  const push = await (async () => ({ ...data.json() }))().catch(() => ({}));
  const { conversation, number, silent, alarm } = push;
  const { pushTemplates } = await language();
  const title = translate(push.title ?? "Samira", push.title_wording, pushTemplates);
  const bodyWording = push.body === undefined ? { template: DEFAULT_BODY } : push.body_wording;
  const body = translate(push.body ?? DEFAULT_BODY, bodyWording, pushTemplates);
  const prefix = alarm === "help" ? HELP_TAG : ALARM_TAG;
  const tag = `${alarm ? prefix : ""}${conversation ?? ""}`;
  const shown = await self.registration.getNotifications().catch(() => []);
  const hasEnded = alarm === "ended";
  // After a failover, the new leader may push the same message again, which should not alert twice. A notification that
  // the page itself has shown counts as the same message too.
  const isRepeat = shown.some((it) => it.tag === tag && it.data?.number === number && Boolean(it.data.hasEnded) === hasEnded);
  const options = { body, tag, silent, renotify: Boolean(tag) && !isRepeat, icon: `${CACHE}/icon-192.png` };
  // The page closes a notification with `isPushed` when its conversation is read. Reading does not answer an alarm.
  options.data = { number, hasEnded, isPushed: Boolean(tag) && !alarm };
  if (alarm === "ringing" || alarm === "help") {
    Object.assign(options, { requireInteraction: true, renotify: true });
    // A silent notification with a vibration is an error.
    if (!silent) options.vibrate = ALARM_VIBRATION_MS;
  }
  if (IGNORES_TAGS && tag) {
    for (const replaced of shown.filter((it) => it.tag === tag)) replaced.close();
    // Safari ignores `renotify` too.
    if (!options.renotify) options.silent = true;
  }
  await self.registration.showNotification(title, options);
  // Only the page knows the number of unread messages, so set the badge to the number of conversations with a
  // notification.
  if (tag && (await self.clients.matchAll({ type: "window" })).every((tab) => tab.visibilityState === "hidden")) {
    await navigator.setAppBadge?.(new Set([tag, ...shown.map((it) => it.tag).filter(Boolean)].map(conversationOf)).size).catch(() => {});
  }
}

/** Shows the conversation that a notification is about. */
async function open({ tag }) {
  const conversation = conversationOf(tag);
  const [tab] = await self.clients.matchAll({ type: "window" });
  if (!tab) return self.clients.openWindow(conversation ? `${PAGE}?c=${conversation}` : PAGE);
  tab.postMessage({ open: conversation });
  return tab.focus();
}

self.addEventListener("install", (event) => event.waitUntil(install()));
self.addEventListener("activate", (event) => event.waitUntil(activate()));
self.addEventListener("message", (event) => {
  const [command, next] = event.data;
  // Ignore the error, because a navigation that ends at the browser's certificate warning is reported as failed.
  const leave = () => next && event.source.navigate(next).catch(() => {});
  if (command === "built") event.ports[0].postMessage(BUILT);
  if (command === "language") event.waitUntil(followLanguage());
  if (command === "uninstall") event.waitUntil(uninstall().finally(leave));
});

self.addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (origin !== self.origin || event.request.method !== "GET") return;
  if (FILES.has(pathname)) event.respondWith(respond(event, pathname));
  else if (/^\/v\/\w+\/main\.js$/.test(pathname)) event.respondWith(restartPage(event));
});

self.addEventListener("push", (event) => event.waitUntil(announce(event.data)));
self.addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(open(event.notification));
});
