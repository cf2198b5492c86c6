// A private network of Linux namespaces. Browsers and nodes treat loopback specially, so only this shows what people see.

import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { isRunning, kill, run, start } from "./process.js";
import { CURRENT } from "./release.js";
import { temporaryDirectory, waitFor } from "./scope.js";

const NETWORK = "192.168.77";

/** Address of the machine with the test itself. */
export const ROUTER = `${NETWORK}.100`;

const shell = (script) => run("sh", ["-ec", script]);

/** Runs this test file again, as root of a machine whose only network is the private one, and returns only there. */
export async function enterLan() {
  if (process.env.SAMIRA_TEST_IN_LAN) {
    return void (await shell(`
      mount -t tmpfs none /run; touch /run/hosts; mount --bind /run/hosts /etc/hosts
      ip link set lo up; ip link add lan address 02:00:00:00:00:01 type bridge; ip link set lan addrgenmode none
      ip address add ${ROUTER}/24 dev lan; ip link set lan up`));
  }
  const flags = [...(process.getuid() === 0 ? [] : ["--map-root-user"]), "--net", "--mount"];
  const env = { ...process.env, SAMIRA_TEST_IN_LAN: "1", PATH: `${process.env.PATH}:/usr/sbin` };
  const again = ["setpriv", "--pdeathsig=KILL", process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.exit(spawnSync("unshare", [...flags, ...again], { env, stdio: "inherit" }).status ?? 1);
}

/** Sets the names that browsers resolve, as pairs of a server and its name. */
export const setNames = (pairs) => writeFile("/etc/hosts", ["127.0.0.1 localhost\n", ...pairs.map(([{ ip }, name]) => `${ip} ${name}\n`)].join(""));

/** Number of packets so far that machines have sent to addresses outside the network. The router drops them. */
export async function packetsToOutside() {
  // Which counter has them depends on whether forwarding is on, and a new namespace inherits that setting.
  const { kernel } = JSON.parse(await run("nstat", ["--json", "--ignore", "--noupdate", "--zeros"]));
  return kernel.IpInAddrErrors + kernel.IpExtInNoRoutes;
}

let addresses = 0;

/** A network namespace with one address, which is connected to the bridge. */
export class Machine {
  #name = `m${++addresses}`;
  ip = `${NETWORK}.${addresses}`;

  static async create() {
    const machine = new Machine();
    await machine.connect();
    return machine;
  }

  /** Creates the namespace. Chromium aborts its requests when an interface changes, so there is no late IPv6 address. */
  async connect() {
    const name = this.#name;
    await shell(`
      ip netns add ${name}; ip link add ${name} type veth peer name eth0 netns ${name}
      ip link set ${name} addrgenmode none; ip link set ${name} master lan up
      ip -n ${name} link set eth0 addrgenmode none; ip -n ${name} link set eth0 up; ip -n ${name} link set lo up`);
    await this.#assignAddress();
    await waitFor("a carrier", async () => (await shell(`ip -n ${name} link show eth0`)).includes("state UP"));
  }

  /** Drops its address and takes a new one, as a laptop does that moves to another access point. */
  async changeAddress() {
    await shell(`ip -n ${this.#name} -4 address flush dev eth0`);
    this.ip = `${NETWORK}.${++addresses}`;
    await this.#assignAddress();
  }

  #assignAddress() {
    return shell(`ip -n ${this.#name} address add ${this.ip}/24 dev eth0; ip -n ${this.#name} route add default via ${ROUTER}`);
  }

  /** Drops its traffic with other isolated machines, as Wi-Fi with client isolation does. */
  isolate() {
    return shell(`ip link set ${this.#name} type bridge_slave isolated on`);
  }

  /** Starts a program on this machine, and waits until `isReady(child)`. */
  async launch(t, path, args, isReady, env) {
    const child = start(t, "nsenter", [`--net=/run/netns/${this.#name}`, path, ...args], { env });
    await waitFor(`${path} to be ready`, () => {
      if (!isRunning(child)) throw new Error(`${path} has ended:\n${child.stderrText}`);
      return isReady(child);
    });
    return child;
  }

  /** Writes a script that runs a program on this machine, and returns its path. */
  async wrap(t, path) {
    const script = join(await temporaryDirectory(t), "run");
    await writeFile(script, `#!/bin/sh\nexec nsenter --net=/run/netns/${this.#name} '${path}' "$@"\n`, { mode: 0o755 });
    return script;
  }
}

/** Starts a cluster with one machine for each server. The `options` are those of `addServer`. */
export async function startServers(t, count, options = {}) {
  const servers = [];
  await setNames([]);
  while (servers.length < count) await addServer(t, servers, options);
  await waitFor("all nodes to vote", async () => (await servers[0].command("status")).voters === count);
  for (const server of servers) await waitFor("a certificate", async () => (await server.command("web", "show")).expires_ms);
  return servers;
}

/**
 * Starts one more server, which joins the first of the `servers` and is appended to them.
 * All settings are the defaults, except for the TOML from `settings(server)` and the variables in `env`.
 */
export async function addServer(t, servers, { settings = () => "", env = {}, release = CURRENT } = {}) {
  const [first] = servers;
  const server = Object.assign(new Server(t, `n${servers.length + 1}`, await temporaryDirectory(t)), { env, release });
  await server.boot(settings(server), first ? ["--peers", `${first.ip}:5555`, "--join-code", (await first.command("join-code")).code] : []);
  servers.push(server);
}

class Server {
  #t;
  #machine = new Machine();
  #node;
  ip = this.#machine.ip;
  /** The release that the next `start` runs. */
  release = CURRENT;

  constructor(t, name, directory) {
    this.#t = t;
    Object.assign(this, { name, directory, dataDir: join(directory, "data") });
  }

  async boot(settings, args) {
    await this.#machine.connect();
    await writeFile(join(this.directory, "server.toml"), settings);
    await this.start(args);
  }

  /** Starts the node, also after `kill`. */
  async start(args = []) {
    const own = ["--name", this.name, "--data-dir", this.dataDir, "--config", join(this.directory, "server.toml"), "--web-files", this.release.webFiles];
    this.#node = await this.#launch(this.release.program("node"), [...own, ...args], ({ stdoutText }) => /^ready /m.test(stdoutText));
  }

  kill() {
    return kill(this.#node);
  }

  /** Stops the node as its service manager does. */
  stop() {
    return kill(this.#node, "SIGTERM");
  }

  get log() {
    return this.#node.stdoutText + this.#node.stderrText;
  }

  /** Starts nginx or Caddy with a block in that `language`, and otherwise with its defaults. */
  async startProxy(language, block) {
    const [file, pid] = ["proxy.conf", "proxy.pid"].map((name) => join(this.directory, name));
    const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${join(this.directory, kind)};`);
    const nginx = `daemon off; master_process off; user root; pid ${pid}; events {} http { access_log off; ${paths.join(" ")} ${block} }`;
    await writeFile(file, language === "nginx" ? nginx.replaceAll("/var/log/nginx", this.directory) : block);
    const proxy = await (language === "nginx"
      ? this.#launch("nginx", ["-e", "stderr", "-c", file], () => readFile(pid).catch(() => false))
      : this.#launch("env", [`HOME=${this.directory}`, "caddy", "run", "--adapter", language, "--config", file], (it) => it.stderrText.includes("serving initial")));
    this.proxyLog = async () => proxy.stderrText + (await shell(`find ${this.directory} -name '*.log' -exec cat {} +`));
  }

  #launch(path, args, isReady) {
    return this.#machine.launch(this.#t, path, args, isReady, this.env);
  }

  /** Runs an operator's command, and returns its JSON answer. */
  async command(...words) {
    return JSON.parse(await run(this.release.program("node"), [...words, "--data-dir", this.dataDir, "--json"]));
  }

  /** Downloads the web root, and returns the path of its PEM file. */
  async root() {
    const [file, response] = [join(this.directory, "root.pem"), await fetch(`http://${this.ip}:5555/root.crt`)];
    await writeFile(file, new X509Certificate(Buffer.from(await response.arrayBuffer())).toString());
    return file;
  }
}
