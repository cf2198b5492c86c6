// Waiting for conditions, and cleaning up after a test.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

/** Timeout of every wait. It is far longer than a loaded machine needs, so reaching it indicates a bug. */
export const WAIT_TIMEOUT_MS = Number(process.env.SAMIRA_TEST_TIMEOUT_MS ?? 30_000);

const POLL_INTERVAL_MS = 25;

/** Calls `ask` until its result is truthy, and returns that. The error after the timeout names `what`. */
export async function waitFor(what, ask, timeoutMs = WAIT_TIMEOUT_MS) {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const answer = await ask();
    if (answer) return answer;
    if (performance.now() > deadline) throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}`);
    await sleep(POLL_INTERVAL_MS);
  }
}

const cleanups = new WeakMap();

/**
 * Runs `cleanup` when the test `t` ends, and fails the test if it throws. Unlike with `t.after`, the last one runs first,
 * and a failure does not skip the others.
 */
export function defer(t, cleanup) {
  if (!cleanups.has(t)) {
    cleanups.set(t, []);
    t.after(async () => {
      const errors = [];
      for (const next of cleanups.get(t).reverse()) await (async () => next())().catch((error) => errors.push(error));
      if (errors.length > 0) throw errors[0];
    });
  }
  cleanups.get(t).push(cleanup);
}

/** Runs a subtest on which the later ones depend. If it fails, it ends `t` too, since each of those would only time out. */
export async function step(t, name, body) {
  let hasPassed = false;
  await t.test(name, async (t) => {
    await body(t);
    hasPassed = true;
  });
  if (!hasPassed) throw new Error(`stopped after the failure of "${name}"`);
}

/** Calls `body` with a stand-in for a test's `t`, for benchmarks and scripts. Cleans up, and returns its result. */
export async function scoped(body) {
  const hooks = [];
  try {
    return await body({ after: (hook) => hooks.push(hook) });
  } finally {
    for (const hook of hooks) await hook();
  }
}

/** Makes a directory that is removed when the test ends. */
export async function temporaryDirectory(t) {
  const directory = await mkdtemp(join(tmpdir(), "samira-web-"));
  defer(t, () => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}
