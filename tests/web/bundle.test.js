// The output of `cargo xtask web --release`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { gunzipSync } from "node:zlib";

import { WEB_FILES, builtFiles, downloadBytes } from "./support/files.js";

const DOWNLOAD_BYTES_MAX = 1_200_000;

/** What the suite of storage.test.js adds to the build that is tested. `cargo xtask bench web` measures one without it. */
const STORE_SUITE_BYTES = 25_000;

const read = (path) => readFileSync(join(WEB_FILES, path));

test("the whole client is at most 1.2 MB with gzip", () => {
  const bytes = downloadBytes() - STORE_SUITE_BYTES;
  assert.ok(bytes <= DOWNLOAD_BYTES_MAX, `${bytes} bytes`);
});

test("each compressed file holds the same as its sibling", () => {
  const compressed = builtFiles().filter((path) => path.endsWith(".gz"));
  assert.ok(compressed.some((path) => path.endsWith(".wasm.gz")));
  for (const path of compressed) assert.ok(gunzipSync(read(path)).equals(read(path.slice(0, -".gz".length))), path);
});

test("the service worker lists every file of the build", () => {
  const worker = read("sw.js").toString();
  const versioned = builtFiles().filter((path) => path.startsWith("v/") && !path.endsWith(".gz"));
  for (const path of ["", "manifest.webmanifest", ...versioned]) assert.ok(worker.includes(`"/${path}"`), path);
});
