// The browser's part in choosing a language. `src/browser/language.rs` calls these functions.

/** How long the start waits for a catalogue. After that the page is in English, and the download goes on for the next start. */
const CATALOGUE_WAIT_MS = 8000;

/** Where `sw.js` finds the language. A service worker cannot read `localStorage`. */
const LANGUAGE_CACHE = "language";
const LANGUAGE_ENTRY = "/language.json";

export const wantedLanguages = () => [...navigator.languages];

/** Resolves to the PO file of a bundled language, or to nothing if the download fails. */
export function fetchCatalogue(tag) {
  const url = new URL(`po/${tag}.po`, import.meta.url);
  return fetch(url).then((response) => (response.ok ? response.text() : undefined)).catch(() => {});
}

/** Like `fetchCatalogue`, but also resolves to nothing if the download is slow. */
export function fetchCatalogueAtStart(tag) {
  const timeout = new Promise((resolve) => setTimeout(resolve, CATALOGUE_WAIT_MS));
  return Promise.race([fetchCatalogue(tag), timeout]);
}

/** The user's list of languages. Without it, `Intl` would follow the language of the browser's own menus. */
function region() {
  const isWellFormed = (tag) => {
    try {
      return Intl.getCanonicalLocales(tag).length > 0;
    } catch {
      // Some systems report a POSIX name such as `en-US@posix`.
      return false;
    }
  };
  return wantedLanguages().filter(isWellFormed);
}

export function has12HourClock() {
  return Boolean(new Intl.DateTimeFormat(region(), { hour: "numeric" }).resolvedOptions().hour12);
}

export function isMonthFirst() {
  const parts = new Intl.DateTimeFormat(region(), { month: "short", day: "numeric" }).formatToParts(0);
  return parts.find(({ type }) => type === "month" || type === "day")?.type === "month";
}

/** The character that the user's region writes in a number, if any. `kind` is "decimal" or "group". */
export function separator(kind) {
  const parts = new Intl.NumberFormat(region(), { numberingSystem: "latn" }).formatToParts(1_234_567.5);
  return parts.find(({ type }) => type === kind)?.value;
}

/**
 * Tells the service worker which catalogue to cache, and how to word pushes. `tag` is absent unless the language is a bundled
 * one, and `pushTemplates` has pairs of an English template and its translation.
 */
export async function tellServiceWorker(tag, pushTemplates) {
  try {
    if (tag || pushTemplates.length > 0) {
      const cache = await caches.open(LANGUAGE_CACHE);
      await cache.put(LANGUAGE_ENTRY, new Response(JSON.stringify({ tag, pushTemplates })));
    } else {
      await caches.delete(LANGUAGE_CACHE);
    }
    // A service worker that was being installed meanwhile has seen neither this entry nor the page's request for the catalogue.
    (await navigator.serviceWorker.ready).active.postMessage(["language"]);
  } catch {
    // There is no service worker over plain HTTP, or where storage is denied.
  }
}
