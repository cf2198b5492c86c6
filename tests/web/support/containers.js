// Machines with a real systemd, in containers on one bridge. It needs root, and a network namespace of its own.

import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { isRunning, kill, run, start } from "./process.js";
import { defer, temporaryDirectory, waitFor } from "./scope.js";

const NETWORK = "10.77.0";
const BRIDGE = "lan";

/** Address of the machine with the test itself. */
export const HOST = `${NETWORK}.254`;

const ip = (words) => run("ip", words.split(" "));

/** Boots one copy of the root directory `system` for each name, with the directory `shared` at /packages. */
export async function startMachines(t, system, shared, names) {
  for (const words of ["link set lo up", `link add ${BRIDGE} up type bridge`, `address add ${HOST}/24 dev ${BRIDGE}`]) await ip(words);
  const directory = await temporaryDirectory(t);
  return Promise.all(names.map((name, index) => boot(t, system, shared, join(directory, name), name, `${NETWORK}.${index + 1}`)));
}

async function boot(t, system, shared, root, name, address) {
  await run("cp", ["--archive", system, root]);
  await run("rm", [join(root, "etc/hostname")]);
  await writeFile(join(root, "etc/hosts"), `127.0.0.1 localhost\n127.0.1.1 ${name}\n`);
  const nspawn = ["systemd-nspawn", "--boot", "--register=no", `--network-bridge=${BRIDGE}`, `--bind-ro=${shared}:/packages`];
  nspawn.push(`--directory=${root}`, `--machine=samira-${name}`, `--hostname=${name}`);
  const [path, ...args] = existsSync("/run/systemd/system") ? nspawn : await inOwnCgroup(t, name, nspawn);
  const container = start(t, path, args);
  defer(t, () => kill(container, "SIGTERM"));
  const init = await waitFor(`${name} to boot`, async () => {
    if (!isRunning(container)) throw new Error(container.stderrText);
    const [pid] = (await readFile(`/proc/${container.pid}/task/${container.pid}/children`, "utf8")).split(" ");
    return container.stdoutText.includes("Multi-User System") && pid;
  });
  for (const words of ["link set host0 up", `address add ${address}/24 dev host0`, `route add default via ${HOST}`]) {
    await run("nsenter", ["--target", init, "--net", "ip", ...words.split(" ")]);
  }
  /** Runs a line in root's shell, and returns all that it prints. Throws if it fails. */
  const shell = (line) => run("nsenter", ["--target", init, "--all", "env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "sh", "-c", `exec 2>&1; ${line}`]);
  return { name, address, shell };
}

/** Where the host has no systemd, nobody gives each container its own cgroup. */
async function inOwnCgroup(t, name, command) {
  const hierarchies = ["systemd", "unified"].map((it) => join("/sys/fs/cgroup", it)).filter(existsSync);
  const groups = (hierarchies.length ? hierarchies : ["/sys/fs/cgroup"]).map((it) => join(it, `samira-${process.pid}-${name}`));
  for (const group of groups) await mkdir(group);
  defer(t, () => run("find", [...groups, "-type", "d", "-delete"]));
  const enter = groups.map((group) => `echo $$ > ${group}/cgroup.procs;`).join(" ");
  return ["sh", "-c", `${enter} exec "$@" --keep-unit`, "sh", ...command];
}
