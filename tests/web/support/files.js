// The files that `cargo xtask web` has built.

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

import { TARGET } from "./process.js";

/** Directory of the built page. */
export const WEB_FILES = process.env.SAMIRA_TEST_WEB_FILES ?? join(TARGET, "web");

/** Relative paths of all its files. */
export function builtFiles() {
  return readdirSync(WEB_FILES, { recursive: true }).filter((path) => statSync(join(WEB_FILES, path)).isFile());
}

/** Whether a file is the compressed sibling of another. */
export const isCompressed = (path) => path.endsWith(".br") || path.endsWith(".gz");

/** Whether a file is a catalogue, which only those download who have chosen its language. */
const isCatalogue = (path) => path.endsWith(".po");

/** Bytes that a browser downloads for the client in English, if it prefers the siblings with this suffix: ".br" or ".gz". */
export function downloadBytes(suffix) {
  const files = builtFiles();
  const originals = files.filter((path) => !isCompressed(path) && !isCatalogue(path));
  const sent = originals.map((path) => (files.includes(path + suffix) ? path + suffix : path));
  return sent.reduce((sum, path) => sum + statSync(join(WEB_FILES, path)).size, 0);
}
