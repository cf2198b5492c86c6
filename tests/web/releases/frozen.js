// Opens copies of the fixtures in tests/old/VERSION-site with this build, at the time at which they were made.

import { globSync, rmSync } from "node:fs";
import { cp, mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { enterLan, setNames } from "../support/lan.js";
import { program, ROOT, run, TARGET } from "../support/process.js";
import { CURRENT } from "../support/release.js";
import { temporaryDirectory } from "../support/scope.js";
import { Site } from "./site.js";

const OLD = join(ROOT, "tests/old");
const BOARD_BUILD = join(TARGET, "board-example");

/** Names of the directories in tests/old that freeze-site.sh has written. */
export const SITES = globSync("*-site", { cwd: OLD });

/**
 * Runs this test file again in a private network, and returns only there. That process and all its children, such as
 * browsers and bots, share a wall clock that `openSite` sets. So no certificate, code or device ever expires.
 */
export async function enterFrozenLan() {
  if (!process.env.SAMIRA_TEST_IN_LAN) {
    // Cargo may need the network.
    await run("cmake", ["-S", join(ROOT, "wire/firmware/c"), "-B", BOARD_BUILD]);
    await run("cmake", ["--build", BOARD_BUILD]);

    const directory = await mkdtemp(join(tmpdir(), "samira-clock-"));
    process.on("exit", () => rmSync(directory, { recursive: true }));
    process.env.CLOCKFAULTS_FILE = join(directory, "clock");
    process.env.LD_PRELOAD = program("libclockfaults.so");
    await writeFile(process.env.CLOCKFAULTS_FILE, new BigInt64Array(1));
  }
  await enterLan();
  await setNames([]);
}

async function setClock(timeMs) {
  // The file is mapped into memory, so it must not be truncated.
  const moveBy = (ms) =>
    writeFile(process.env.CLOCKFAULTS_FILE, BigInt64Array.of(BigInt(ms) * 1_000_000n), { flag: "r+" });
  await moveBy(0);
  await moveBy(timeMs - Date.now());
}

/** Copies a site, and sets the clock to a minute after its freeze. Returns the `site`, and the `facts` of its `site.json`. */
export async function openSite(t, name) {
  const directory = await temporaryDirectory(t);
  await cp(join(OLD, name), directory, { recursive: true });
  const site = new Site(t, { ...CURRENT, board: join(BOARD_BUILD, "sockets") }, directory);
  const facts = await site.readJson("site.json");
  await setClock((facts.time_s + 60) * 1000);
  return { site, facts };
}
