// A cluster of real nodes on loopback, which serve the page that `cargo xtask web` has built.

import { join } from "node:path";

import { Client } from "./client.js";
import { startRelay } from "./network.js";
import { isRunning, kill, run, start } from "./process.js";
import { CURRENT } from "./release.js";
import { temporaryDirectory, waitFor } from "./scope.js";

/** Loopback address of the nodes whose relays have their ports on 127.0.0.1. */
const BEHIND_RELAY = "127.0.0.2";

/** The environment of a node without rate limits, and with cheap password hashes. */
export const TEST_SETTINGS = {
  SAMIRA_SIGNUP_RATE: "off",
  SAMIRA_CONVERSATION_RATE: "off",
  SAMIRA_WRITE_RATE: "off",
  SAMIRA_REQUEST_RATE: "off",
  SAMIRA_TEST_PASSWORDS: "insecure",
};

/**
 * Starts a cluster, and waits until all its nodes vote.
 *
 * - `nodes`: how many.
 * - `args`, `env`: further arguments and environment variables of every node.
 * - `release`: which server to run, and which page it serves; see release.js.
 * - `webFiles`: another directory to serve.
 * - `firstRun`: whether the cluster sets itself up as it does for an operator, with a default room.
 * - `partitionable`: whether the nodes talk through relays, which `Node.partition` needs.
 */
export async function startCluster(t, options = {}) {
  const { nodes: count = 1, args = [], env, release = CURRENT, webFiles, firstRun = false, partitionable = false } = options;
  const directory = await temporaryDirectory(t);
  const nodes = [];
  for (let number = 1; number <= count; number++) {
    const settings = { ...TEST_SETTINGS, SAMIRA_TEST_FIRST_RUN: firstRun, ...env };
    const node = new Node(t, directory, `node${number}`, args, settings);
    node.release = { ...release, webFiles: webFiles ?? release.webFiles };
    if (partitionable) Object.assign(node, { listenHost: BEHIND_RELAY, port: await startRelay(t, node, nodes) });
    const [first] = nodes;
    nodes.push(node);
    await node.start(first && ["--peers", first.address, "--join-code", (await first.command("join-code")).code]);
  }
  await waitFor("all nodes to vote", async () => (await nodes[0].command("status")).voters === count);
  return new Cluster(t, nodes);
}

class Cluster {
  #t;

  constructor(t, nodes) {
    this.#t = t;
    this.nodes = nodes;
  }

  /** URL of the first node. */
  get url() {
    return this.nodes[0].url;
  }

  /** Signs up a scripted user, by default on the last node. `more` holds further keys of `signup`. */
  async user(name, node = this.nodes.at(-1), more = {}) {
    return (await Client.connect(this.#t, node)).authenticate("signup", name, more);
  }

  /** Logs in as a new, scripted device of an existing user. */
  async device(name, node = this.nodes.at(-1)) {
    return (await Client.connect(this.#t, node)).authenticate("login", name);
  }
}

class Node {
  /** Chosen by the system at the first start, and kept afterwards. */
  port = 0;
  listenHost = "127.0.0.1";
  /** Whether the relays drop its traffic with the other nodes. Clients still reach it. */
  isPartitioned = false;
  /** The release that the next `start` runs. */
  release;
  #t;
  #child;

  constructor(t, directory, name, args, env) {
    this.#t = t;
    Object.assign(this, { name, args, env, dataDir: join(directory, name) });
  }

  /** Address at which browsers and other nodes reach it. */
  get address() {
    return `127.0.0.1:${this.port}`;
  }

  get url() {
    return `http://${this.address}`;
  }

  /** Log of the latest process. */
  get log() {
    return this.#child.stderrText;
  }

  /** Starts the process, also after `kill`, and waits until it serves clients. */
  async start(moreArgs = []) {
    const args = ["--name", this.name, "--data-dir", this.dataDir, "--listen", `${this.listenHost}:${this.port}`];
    if (this.listenHost === BEHIND_RELAY) args.push("--advertise", this.address);
    args.push("--web-files", this.release.webFiles);
    const child = start(this.#t, this.release.program("node"), [...args, ...this.args, ...moreArgs], { env: this.env });
    this.#child = child;
    await waitFor(`${this.name} to be ready`, () => {
      if (!isRunning(child)) throw new Error(`${this.name} has ended:\n${this.log}`);
      const ready = child.stdoutText.match(/^ready .*\baddress=\S+:(\d+)\s/m);
      if (ready) this.port = Number(ready[1]);
      return ready;
    });
  }

  /** Kills the process with SIGKILL, and waits until it has ended. */
  kill() {
    return kill(this.#child);
  }

  /** Shuts the process down with SIGTERM, and waits until it has ended. */
  stop() {
    return kill(this.#child, "SIGTERM");
  }

  /** Stops the process with SIGSTOP. Its kernel still accepts connections. */
  freeze() {
    this.#child.kill("SIGSTOP");
  }

  thaw() {
    this.#child.kill("SIGCONT");
  }

  /** Cuts the node off from the other nodes. */
  partition() {
    if (this.listenHost !== BEHIND_RELAY) throw new Error("start the cluster with `partitionable: true`");
    this.isPartitioned = true;
  }

  heal() {
    this.isPartitioned = false;
  }

  /** Runs an operator's command, such as `command("invite", "create")`, and returns its JSON answer. */
  async command(...words) {
    return JSON.parse(await run(this.release.program("node"), [...words, "--data-dir", this.dataDir, "--json"]));
  }
}
