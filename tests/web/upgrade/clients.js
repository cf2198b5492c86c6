// The clients that stay connected during the upgrade. Each can be started from either release.

import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";

import { PASSWORD } from "../support/client.js";
import { run, start } from "../support/process.js";
import { PREVIOUS } from "../support/release.js";
import { defer, temporaryDirectory, waitFor } from "../support/scope.js";

/** A user of `chat`, with a profile of their own. */
export class ChatUser {
  release = PREVIOUS;

  /** Signs up with a client link or an invitation. */
  static async signUp(t, link, name) {
    const user = Object.assign(new ChatUser(), { name, profile: await temporaryDirectory(t) });
    await user.run("--connect", link, "signup", name);
    return user;
  }

  /** Runs a command, and returns what it prints. */
  run(...words) {
    const options = ["--data-dir", this.profile, "--timeout", "1m"];
    return run(this.release.program("chat"), [...options, ...words], { env: { SAMIRA_PASSWORD: PASSWORD } });
  }

  /** Runs a command with `--json`, and returns the objects that it prints. */
  async json(...words) {
    return parseLines(await this.run("--json", ...words));
  }

  /** Sends a message, and returns its number once it is stored. */
  async send(...words) {
    const [{ number }] = await this.json("send", ...words);
    return String(number);
  }
}

/** Parses JSON Lines. */
export const parseLines = (text) => text.split("\n").filter(Boolean).map((line) => JSON.parse(line));

/** Sends "write 1", "write 2" and so on to a conversation, each as soon as the one before is stored. */
export class Writer {
  /** Number of messages that the cluster has acknowledged. */
  count = 0;
  /** Longest time that one of them took. */
  longestWaitMs = 0;
  #isStopping = false;
  #failure;
  #finished;

  constructor(t, user, conversation) {
    this.#finished = this.#write(user, conversation).catch((error) => (this.#failure = error));
    defer(t, () => this.stop());
  }

  async #write(user, conversation) {
    while (!this.#isStopping) {
      const began = Date.now();
      await user.send(conversation, `write ${this.count + 1}`);
      this.longestWaitMs = Math.max(this.longestWaitMs, Date.now() - began);
      this.count++;
    }
  }

  /** Waits until this many further messages are stored. Throws if a write has failed. */
  async waitForMore(more) {
    for (const expected of Array.from({ length: more }, (_, at) => this.count + at + 1)) {
      await waitFor(`write ${expected}`, () => this.#failure || this.count >= expected);
      if (this.#failure) throw this.#failure;
    }
  }

  /** Waits for the current write, and sends no more. Throws if a write has failed. */
  async stop() {
    this.#isStopping = true;
    await this.#finished;
    if (this.#failure) throw this.#failure;
  }
}

const BOT = `
from samira import Bot
bot = Bot("pinger")
bot.on_message("!ping (.*)")(lambda message: message.reply("pong " + message.match[1]))
bot.run()
`;

/** Starts the bot "pinger", which answers "!ping TEXT" with "pong TEXT". It keeps its state in `directory`. */
export function startBot(t, release, { directory, link, token }) {
  const env = { PYTHONPATH: release.pythonPackage, SAMIRA_CONNECT: link, SAMIRA_PASSWORD: token };
  return start(t, "python3", ["-B", "-c", BOT], { env, cwd: directory });
}

/**
 * Starts the sensor of the previous release in QEMU. It posts "reading 1", "reading 2" and so on to `room`, one a second.
 * The result's `node()` is the node that it is connected to.
 */
export async function startSensor(t, nodes, { key, room }) {
  const directory = await temporaryDirectory(t);
  await writeFile(join(directory, "key.txt"), key);
  await writeFile(join(directory, "room.txt"), String(room));
  const deviceServer = await startDeviceServer(t, nodes);
  const machine = ["-machine", "lm3s6965evb", "-display", "none", "-monitor", "none", "-nic", "none", "-semihosting"];
  const args = [...machine, "-serial", `tcp:127.0.0.1:${deviceServer.port},nodelay=on`, "-kernel", PREVIOUS.sensorFirmware];
  start(t, "qemu-system-arm", args, { cwd: directory });
  return { node: deviceServer.node };
}

/**
 * Starts a serial device server, and returns its `port` and a function for its current `node`. It forwards a board's bytes to
 * a node. When that connection ends, it loses the bytes under way and takes the next node.
 */
async function startDeviceServer(t, nodes) {
  let attempts = 0;
  const dial = (board) => {
    const node = nodes[attempts++ % nodes.length];
    const port = Number(node.log.match(/boards are served at tcp:[\d.]+:(\d+)/)?.[1] ?? 0);
    const link = connect({ host: node.listenHost, port, noDelay: true });
    return link.on("error", () => {}).on("data", (data) => board.write(data));
  };
  const server = createServer({ noDelay: true }, (board) => {
    let link;
    board.on("error", () => {}).on("close", () => link?.destroy());
    board.on("data", (data) => {
      if (!link || link.destroyed) link = dial(board);
      link.write(data);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  defer(t, () => server.close());
  return { port: server.address().port, node: () => nodes[(attempts - 1) % nodes.length] };
}
