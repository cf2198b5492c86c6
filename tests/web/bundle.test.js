// The output of `cargo xtask web --release`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import test from "node:test";
import { brotliDecompressSync, gunzipSync } from "node:zlib";

import { signUp, startBrowser, startCluster } from "./harness.js";
import { installed } from "./support/device.js";
import { WEB_FILES, builtFiles, downloadBytes, isCompressed } from "./support/files.js";

const DOWNLOAD_BYTES_MAX = 1_300_000;

/** What the suite of storage.test.js adds to the build that is tested. `cargo xtask bench web` measures one without it. */
const STORE_SUITE_BYTES = 25_000;

const read = (path) => readFileSync(join(WEB_FILES, path));

test("the whole client is at most 1.3 MB with Brotli", () => {
  const bytes = downloadBytes(".br") - STORE_SUITE_BYTES;
  assert.ok(bytes <= DOWNLOAD_BYTES_MAX, `${bytes} bytes`);
});

test("the modules are merged into one script, and the style sheets into one", () => {
  const code = builtFiles().filter((path) => /\.(css|js)$/.test(path));
  assert.deepEqual(code.map((path) => basename(path)).sort(), ["index.css", "main.js", "sw.js", "web.js", "worker.js"]);
});

for (const [suffix, decompress] of [[".br", brotliDecompressSync], [".gz", gunzipSync]]) {
  test(`each ${suffix} file holds the same as its sibling`, () => {
    const compressed = builtFiles().filter((path) => path.endsWith(suffix));
    assert.ok(compressed.some((path) => path.endsWith(`.wasm${suffix}`)));
    for (const path of compressed) assert.ok(decompress(read(path)).equals(read(path.slice(0, -suffix.length))), path);
  });
}

test("the service worker lists every file of the build", () => {
  const worker = read("sw.js").toString();
  const versioned = builtFiles().filter((path) => path.startsWith("v/") && !isCompressed(path));
  for (const path of ["", "manifest.webmanifest", ...versioned]) assert.ok(worker.includes(`"/${path}"`), path);
});

test("a browser gets Brotli, and the service worker accepts the hashes of those files", async (t) => {
  const cluster = await startCluster(t);
  const browser = await startBrowser(t);
  const module = browser.context.waitForEvent("response", (response) => response.url().endsWith(".wasm"));
  const page = await browser.open(cluster.url);
  assert.equal(await (await module).headerValue("content-encoding"), "br");
  await signUp(page, "ann");
  await installed(page);
});
