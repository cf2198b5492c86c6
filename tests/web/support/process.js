// Finding, starting and stopping programs.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { defer } from "./scope.js";

/** Root of the repository. */
export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** Cargo's output directory. */
export const TARGET = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? "target");

/** Path of a program of this workspace: in the directory `SAMIRA_TEST_PROGRAMS` if it is there, else the debug build. */
export function program(name) {
  const found = findIn([process.env.SAMIRA_TEST_PROGRAMS, join(TARGET, "debug")], name);
  if (!found) throw new Error(`the program ${name} is not built: run the tests with \`cargo xtask web --test\``);
  return found;
}

/** Path of a program of the system: the value of the environment variable, or else `name` from xtask or the search path. */
export function installed(name, variable) {
  const found = process.env[variable] ?? findIn([join(TARGET, name, "bin"), ...process.env.PATH.split(delimiter)], name);
  if (!found) throw new Error(`${name} is missing: install it, or set ${variable} to its path`);
  return found;
}

function findIn(directories, name) {
  return directories.filter(Boolean).map((directory) => join(directory, name)).find(existsSync);
}

/** This process's environment with `env` added. Settings of Samira from the developer's shell are left out. */
export function environment(env) {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("SAMIRA_"));
  return { ...Object.fromEntries(inherited), ...env };
}

/** Runs a program to its end, and returns its standard output. Throws if it fails. */
export async function run(path, args, { env, input = "" } = {}) {
  const running = promisify(execFile)(path, args, { env: environment(env) });
  // A program that ignores its input may have closed the pipe already.
  running.child.stdin.on("error", () => {}).end(input);
  return (await running).stdout;
}

/** Starts a program that is killed when the test ends. The child's `stdoutText` and `stderrText` collect what it prints. */
export function start(t, path, args, { env, cwd } = {}) {
  // With setpriv, the kernel also kills it if this process dies before it can clean up.
  const options = { env: environment(env), cwd, stdio: ["ignore", "pipe", "pipe"] };
  const child = Object.assign(spawn("setpriv", ["--pdeathsig=KILL", path, ...args], options), {
    stdoutText: "",
    stderrText: "",
  });
  child.stdout.on("data", (data) => (child.stdoutText += data));
  child.stderr.on("data", (data) => (child.stderrText += data));
  defer(t, () => kill(child));
  return child;
}

/** Whether a child process has not ended yet. */
export const isRunning = (child) => child.exitCode === null && child.signalCode === null;

/** Sends a signal to a child process that still runs, and waits until it has ended. */
export async function kill(child, signal = "SIGKILL") {
  if (!isRunning(child)) return;
  child.kill(signal);
  await once(child, "exit");
}
