// A site with one server, which freeze.js sets up with the programs of a release, and releases.test.js opens with ours.
//
// The fixtures remember their addresses, so both run in the private network of `enterLan`, on fixed ports.

import { hash } from "node:crypto";
import { mkdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { connect } from "node:http2";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";

import { Client, PASSWORD } from "../support/client.js";
import { ROUTER } from "../support/lan.js";
import { isRunning, kill, run, start } from "../support/process.js";
import { defer, waitFor } from "../support/scope.js";

const PORT = 5555;
export const ADDRESS = `${ROUTER}:${PORT}`;
export const ORIGIN = `https://${ADDRESS}`;

/** The address from which the teacher has logged in to the directory. */
export const TEACHERS_ADDRESS = "127.0.0.7";

const GRPC_HEADER_BYTES = 5;

/** Protobuf's tag of a string with the field number 1. Each further number adds 8. */
const FIRST_STRING_FIELD = 10;

/** Answers "!job NAME" twice. With the argument "crash", it exits between the answers. It also greets new members. */
const BOT = `
import os, sys
from samira import Bot
bot = Bot("robot")

@bot.on_message("!job (.*)")
def work(message):
    message.reply("started " + message.match[1])
    if "crash" in sys.argv:
        os._exit(0)
    message.reply("finished " + message.match[1])

@bot.on_membership()
def greet(change):
    if change.joined and not change.is_me:
        bot.send(change.conversation, "welcome " + change.person.username)

bot.run()
`;

const parseLines = (text) =>
  text
    .split("\n")
    .filter(Boolean)
    .map((line) => JSON.parse(line));

export class Site {
  // With these, the site stands in for a node of cluster.js.
  name = "old";
  listenHost = "127.0.0.1";
  port = PORT;
  #t;
  #release;
  #directory;
  #server;

  /** `release` is as in release.js, with the C example `sockets` as `board`. */
  constructor(t, release, directory) {
    this.#t = t;
    this.#release = release;
    this.#directory = directory;
    // server.toml names it, and git keeps no empty directory.
    mkdirSync(this.path("backups"), { recursive: true });
  }

  path(...names) {
    return join(this.#directory, ...names);
  }

  async readJson(name) {
    return JSON.parse(await readFile(this.path(name), "utf8"));
  }

  /** Starts the server program in the directory of the site, and returns its process at once. */
  spawn(dataDir, ...args) {
    return start(this.#t, this.#release.program("node"), [...args, "--data-dir", dataDir], { cwd: this.path() });
  }

  /** Starts the site's server, with its `server.toml`. */
  async start() {
    this.#server = await ready(this.spawn("data", "--config", "server.toml", "--web-files", this.#release.webFiles));
  }

  stop() {
    return kill(this.#server, "SIGTERM");
  }

  /** Starts a second server, which needs a join `code` the first time. Returns its process at once. */
  spawnSecond(name, code) {
    const address = `${ROUTER}:${PORT + 1}`;
    const joining = code ? ["--peers", ADDRESS, "--join-code", code] : [];
    return this.spawn(name, "--name", name, "--listen", address, "--web-mdns", "false", ...joining);
  }

  /** Runs an operator's command, and returns what it prints. */
  run(...words) {
    return run(this.#release.program("node"), [...words, "--data-dir", this.path("data")]);
  }

  /** Runs an operator's command, and returns its JSON answer. */
  async command(...words) {
    return JSON.parse(await this.run(...words, "--json"));
  }

  /** The lines of an export, without the first and the last, which describe the file. */
  async exported() {
    return parseLines(await this.run("export", "--without-files")).slice(1, -1);
  }

  /** Runs `chat` with a profile of the site, and returns the objects that it prints. */
  async chat(profile, ...words) {
    const args = ["--data-dir", this.path(profile), "--json", ...words];
    return parseLines(await run(this.#release.program("chat"), args, { env: { SAMIRA_PASSWORD: PASSWORD } }));
  }

  /** Connects a scripted user. `how` is "signup" or "login". */
  async client(how, username) {
    return (await Client.connect(this.#t, this)).authenticate(how, username);
  }

  /** The effective values of the keys in `server.toml`. */
  async settings() {
    const checking = this.spawn("data", "check", "--config", "server.toml", "--json");
    await ended(checking);
    const toml = await readFile(this.path("server.toml"), "utf8");
    const isInFile = ({ name }) => toml.split("\n").some((line) => line.startsWith(`${name.replaceAll("-", "_")} =`));
    const settings = JSON.parse(checking.stdoutText).settings.filter(isInFile);
    return Object.fromEntries(settings.map(({ name, value }) => [name, value]));
  }

  /** Downloads the content or the preview of an attachment, as a scripted user. */
  async download(client, { file }) {
    const { url } = await client.ask("fetch", { file });
    const response = await fetch(new URL(url, `http://127.0.0.1:${PORT}`));
    if (!response.ok) throw new Error(await response.text());
    return Buffer.from(await response.bytes());
  }

  /** The SHA-256 of bob's avatar, of his photo for ann, and of its preview, as the server returns them. */
  async pictureDigests() {
    const ann = await this.client("login", "ann");
    const { people } = await ann.ask("users", { pattern: "bob" });
    const { jpeg } = await ann.ask("picture", { picture: people[0].picture });
    const { conversation } = await ann.ask("open", { username: "bob" });
    const [photo] = (await ann.ask("history", { conversation })).messages.at(-1).files;
    return {
      avatar: hash("sha256", Buffer.from(jpeg, "base64")),
      photo: hash("sha256", await this.download(ann, photo.content)),
      preview: hash("sha256", await this.download(ann, photo.preview)),
    };
  }

  /** Posts to a webhook, always with the same idempotency key. */
  async postOnce(path, text) {
    const request = { method: "POST", headers: { "idempotency-key": "frozen" }, body: JSON.stringify({ text }) };
    const response = await fetch(`http://127.0.0.1:${PORT}${path}`, request);
    if (!response.ok) throw new Error(await response.text());
  }

  /** Makes a call of proto/chat.proto on a new connection. `fields` are short strings. Returns the reply's field 1, if it is a string. */
  async legacyCall(method, ...fields) {
    const session = connect(`http://127.0.0.1:${PORT}`);
    defer(this.#t, () => session.destroy());
    const encoded = Buffer.concat(
      fields.flatMap((text, at) => [Buffer.of(FIRST_STRING_FIELD + 8 * at, text.length), Buffer.from(text)]),
    );
    const headers = { ":method": "POST", ":path": `/chat.ChatService/${method}`, "content-type": "application/grpc" };
    const call = session.request(headers).end(Buffer.concat([Buffer.of(0, 0, 0, 0, encoded.length), encoded]));
    const [tag, length, ...rest] = (await buffer(call)).subarray(GRPC_HEADER_BYTES);
    return tag === FIRST_STRING_FIELD ? String(Buffer.from(rest.slice(0, length))) : undefined;
  }

  /** Starts the Python bot, whose state file is `robot.state`. */
  startBot({ link, token }, ...args) {
    const env = { PYTHONPATH: this.#release.pythonPackage, SAMIRA_CONNECT: link, SAMIRA_PASSWORD: token };
    return start(this.#t, "python3", ["-B", "-c", BOT, ...args], { env, cwd: this.path() });
  }

  /** Switches the board on. It posts "start 1", "start 2" and so on to its room, one for each start. */
  startBoard({ key, room }) {
    const args = [ADDRESS, String(room), "board.flash"];
    return start(this.#t, this.#release.board, args, { env: { SAMIRA_KEY: key }, cwd: this.path() });
  }
}

/** Waits until a server's process serves clients, and returns it. */
export async function ready(server) {
  await waitFor("the server to be ready", () => {
    if (!isRunning(server)) throw new Error(`the server has ended:\n${server.stderrText}`);
    return /^ready /m.test(server.stdoutText);
  });
  return server;
}

/** Waits until a process has ended and all its output is read. Returns its exit code. */
export async function ended(child) {
  await waitFor(
    "the program to end",
    () => !isRunning(child) && child.stdout.readableEnded && child.stderr.readableEnded,
  );
  return child.exitCode;
}
