// Runs a test's code in the engine's worker before the engine starts, in any browser.

import { createHash } from "node:crypto";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { builtFiles, WEB_FILES } from "./files.js";
import { temporaryDirectory } from "./scope.js";

const sha256 = (text) => createHash("sha256").update(text).digest("hex");

/** Returns the directory of a copy of the page, for the option `webFiles`, whose worker first calls these functions. */
export async function withWorkerScripts(t, functions) {
  const webFiles = await temporaryDirectory(t);
  await cp(WEB_FILES, webFiles, { recursive: true });
  const read = (path) => readFile(join(webFiles, path), "utf8");
  async function replace(path, text) {
    await writeFile(join(webFiles, path), text);
    for (const suffix of [".br", ".gz"]) await rm(join(webFiles, path + suffix), { force: true });
  }

  const path = builtFiles().find((path) => path.endsWith("/worker.js"));
  const original = await read(path);
  const patched = functions.map((body) => `(${body})();\n`).join("") + original;
  await replace(path, patched);
  // The service worker installs only files whose hashes it knows.
  await replace("sw.js", (await read("sw.js")).replace(sha256(original), sha256(patched)));
  return webFiles;
}
