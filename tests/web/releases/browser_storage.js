// Copies a browser's `localStorage` and IndexedDB to JSON and back. A profile directory would depend on Chromium's version.

/** Runs `body` in a tab of `origin` in which the client does not run. No server is needed. */
async function inEmptyTab(browser, origin, body, argument) {
  const url = `${origin}/empty`;
  await browser.context.route(url, (route) => route.fulfill({ contentType: "text/html", body: "" }));
  const page = await browser.open(url);
  const result = await page.evaluate(body, argument);
  await page.close();
  return result;
}

/** Returns everything that `origin` has stored. */
export const dumpStorage = (browser, origin) => inEmptyTab(browser, origin, dump);

/** Stores the result of `dumpStorage` in a new browser. */
export const loadStorage = (browser, origin, stored) => inEmptyTab(browser, origin, load, stored);

/** Runs in the page. */
async function dump() {
  const result = (request) =>
    new Promise((resolve) => request.addEventListener("success", () => resolve(request.result)));
  const encode = async (value) => {
    if (value instanceof ArrayBuffer) return { $bytes: new Uint8Array(value).toBase64() };
    if (value instanceof Blob) {
      return { $blob: await encode(await value.arrayBuffer()), type: value.type, name: value.name ?? null };
    }
    if (typeof value !== "object") return value;
    if (value.constructor !== Object) throw new Error(`cannot dump a ${value.constructor.name}`);
    const encoded = {};
    for (const [key, field] of Object.entries(value)) encoded[key] = await encode(field);
    return encoded;
  };

  const databases = {};
  for (const { name, version } of await indexedDB.databases()) {
    const database = await result(indexedDB.open(name));
    const stores = {};
    for (const storeName of database.objectStoreNames) {
      const store = database.transaction(storeName).objectStore(storeName);
      const indexes = Object.fromEntries(Array.from(store.indexNames, (index) => [index, store.index(index).keyPath]));
      const [keys, values] = await Promise.all([result(store.getAllKeys()), result(store.getAll())]);
      const rows = await Promise.all(keys.map(async (key, at) => [key, await encode(values[at])]));
      stores[storeName] = { indexes, rows };
    }
    database.close();
    databases[name] = { version, stores };
  }
  return { localStorage: { ...localStorage }, databases };
}

/** Runs in the page. */
async function load(stored) {
  const decode = (value) => {
    if (typeof value !== "object") return value;
    if ("$bytes" in value) return Uint8Array.fromBase64(value.$bytes).buffer;
    if ("$blob" in value) {
      const parts = [decode(value.$blob)];
      return value.name ? new File(parts, value.name, { type: value.type }) : new Blob(parts, { type: value.type });
    }
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, decode(field)]));
  };

  Object.assign(localStorage, stored.localStorage);
  for (const [name, { version, stores }] of Object.entries(stored.databases)) {
    const request = indexedDB.open(name, version);
    request.onupgradeneeded = () => {
      for (const [storeName, { indexes, rows }] of Object.entries(stores)) {
        const store = request.result.createObjectStore(storeName);
        for (const [index, keyPath] of Object.entries(indexes)) store.createIndex(index, keyPath);
        for (const [key, value] of rows) store.put(decode(value), key);
      }
    };
    await new Promise((resolve, reject) => {
      request.onsuccess = resolve;
      request.onerror = () => reject(request.error);
    });
    request.result.close();
  }
}
