// Service worker: serves the page from the cache, so that it starts while every node is down.
//
// A cache holds one whole build, and is named "BUILT BASE". The page is stored last, and marks the cache as complete.

const BUILT = Number("{{built}}");
const BASE = "{{base}}";
const FILES = {{files}};
const CACHE = `${BUILT} ${BASE}`;
const PAGE = "/";

/** Names of the complete caches, in the order in which they were created. */
async function builds() {
  const complete = [];
  for (const cacheName of await caches.keys()) {
    if (await caches.match(PAGE, { cacheName })) complete.push(cacheName);
  }
  return complete;
}

// During a rolling upgrade one name serves several builds, and each request may reach another node. If this throws, the
// browser keeps the present service worker, and tries again at a later navigation.
async function install() {
  if ((await builds()).some((name) => parseInt(name) > BUILT)) throw new Error("a newer build is installed");
  const page = await fetch(PAGE, { cache: "no-cache" });
  if (!page.ok || !(await page.clone().text()).includes(BASE)) throw new Error("the page is of another build");
  const cache = await caches.open(CACHE);
  await cache.addAll(FILES.filter((url) => url.startsWith(BASE) || url.endsWith(".webmanifest")));
  await cache.put(PAGE, page);
  await self.skipWaiting();
}

// The previous build stays, because its open tabs may have to start their worker again.
async function activate() {
  const previous = (await builds()).findLast((name) => name !== CACHE);
  const obsolete = (await caches.keys()).filter((name) => name !== CACHE && name !== previous);
  await Promise.all(obsolete.map((name) => caches.delete(name)));
  await self.clients.claim();
}

// Chromium withdraws an accepted certificate warning when it loads anything that was cached under a trusted certificate.
async function uninstall() {
  await self.registration.unregister();
  // Even a request that fails removes its entry from the HTTP cache.
  await Promise.allSettled(FILES.map((url) => fetch(url, { cache: "reload" })));
  await Promise.all((await caches.keys()).map((name) => caches.delete(name)));
}

async function respond(request, path) {
  const cached = await caches.match(path, { ignoreVary: true, ...(path.startsWith("/v/") ? {} : { cacheName: CACHE }) });
  return cached ?? fetch(request);
}

/** Shows the conversation whose id is the notification's tag. */
async function open({ tag }) {
  const [tab] = await self.clients.matchAll({ type: "window" });
  if (!tab) return self.clients.openWindow(PAGE);
  tab.postMessage({ open: tag });
  return tab.focus();
}

self.addEventListener("install", (event) => event.waitUntil(install()));
self.addEventListener("activate", (event) => event.waitUntil(activate()));
self.addEventListener("message", (event) => {
  const [command, next] = event.data;
  // The navigation is reported as failed when it ends at the browser's warning.
  const leave = () => next && event.source.navigate(next).catch(() => {});
  if (command === "uninstall") event.waitUntil(uninstall().finally(leave));
});

self.addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  const isAsset = pathname === PAGE || pathname.startsWith("/v/") || pathname.endsWith(".webmanifest");
  if (origin === self.origin && event.request.method === "GET" && isAsset) {
    event.respondWith(respond(event.request, pathname));
  }
});

self.addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(open(event.notification));
});
