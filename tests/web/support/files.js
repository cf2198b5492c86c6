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

/** Bytes that a browser downloads for all files, with gzip where a node offers it. */
export function downloadBytes() {
  const files = builtFiles();
  const sent = files.filter((path) => !files.includes(`${path}.gz`));
  return sent.reduce((sum, path) => sum + statSync(join(WEB_FILES, path)).size, 0);
}
