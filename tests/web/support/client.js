// A scripted user, who speaks JSON/2 (docs/wire.md, sections 10 to 13) and costs far less than a second browser.

import { createHash, randomInt } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";

import { defer, waitFor } from "./scope.js";

/** Password of every account in the tests. */
export const PASSWORD = "correct horse battery";

/** A password in the form in which it travels. */
export const passwordHash = (password) => createHash("sha256").update(password).digest("hex");

/** One connection to one node. It does not fail over. */
export class Client {
  /** Id of the user, once logged in. */
  id;
  username;
  /** The signals of calls that it has received, oldest first. */
  signals = [];
  #socket;
  #pending = new Map();
  #lastRequest = 0;
  #lastSeq = 0;
  #pipeline;

  /** Connects to a node and greets it. `localAddress` is the loopback address to come from, if it matters. */
  static async connect(t, node, localAddress) {
    const client = new Client();
    client.#socket = connect({ host: node.listenHost, port: node.port, localAddress, noDelay: true });
    defer(t, () => client.close());
    await once(client.#socket, "connect");
    // `close` follows every error, and fails the pending requests.
    client.#socket.on("error", () => {});
    const lines = createInterface({ input: client.#socket }).on("error", () => {});
    lines.on("line", (line) => client.#receive(JSON.parse(line)));
    client.#socket.on("close", () => {
      for (const { reject } of client.#pending.values()) reject(new Error(`${node.name} closed the connection`));
    });
    const welcome = await client.ask("hello", { samira: 2, rooms: true, admin: true, calls: true });
    client.#pipeline = welcome.pipeline;
    return client;
  }

  #receive({ re, ...reply }) {
    if (reply.signal) this.signals.push(reply.signal);
    const request = this.#pending.get(re);
    this.#pending.delete(re);
    if (reply.error) request?.reject(Object.assign(new Error(reply.error.text), reply.error));
    else request?.resolve(Object.values(reply)[0]);
  }

  /** Sends a request, and returns the content of its reply. An `error` reply is thrown, with its `code`. */
  ask(name, content = {}) {
    return new Promise((resolve, reject) => {
      if (this.#socket.destroyed) return reject(new Error("the connection is closed"));
      const id = ++this.#lastRequest;
      this.#pending.set(id, { resolve, reject });
      this.#socket.write(`${JSON.stringify({ id, [name]: content })}\n`);
    });
  }

  /** Like `ask`, for a write that needs a sequence number. */
  write(name, content) {
    return this.ask(name, { ...content, seq: ++this.#lastSeq });
  }

  /** Logs in as a new device. `how` is "signup" or "login", and `more` holds further keys of that request. */
  async authenticate(how, username, more) {
    this.id = (await this.ask(how, { username, password: passwordHash(PASSWORD), ...more })).user;
    this.username = username;
    return this;
  }

  /** Sends a text to a user name or a conversation id. Returns the `conversation` and the message's `number`. */
  send(to, text) {
    return this.write("send", { [typeof to === "string" ? "username" : "conversation"]: to, text });
  }

  /** Sends many texts in order, pipelined. Returns the reply to the last one. */
  async sendAll(to, texts) {
    let replies = [];
    for (let at = 0; at < texts.length; at += this.#pipeline) {
      replies = await Promise.all(texts.slice(at, at + this.#pipeline).map((text) => this.send(to, text)));
    }
    return replies.at(-1);
  }

  get #origin() {
    return `http://${this.#socket.remoteAddress}:${this.#socket.remotePort}`;
  }

  /** Uploads `bytes`. Returns the id of the `file`, and the `content` with which an attachment names it. */
  async upload(bytes) {
    const content = { key: randomInt(1, 2 ** 40), size: bytes.length, digest: createHash("sha256").update(bytes).digest("hex") };
    const { file, url } = await this.ask("upload", content);
    const put = await fetch(new URL(`${url}&offset=0`, this.#origin), { method: "PUT", body: bytes });
    if (!put.ok) throw new Error(await put.text());
    await waitFor("a majority to have the file", async () => (await this.ask("upload", content)).stored);
    return { file, content };
  }

  /** Sends `bytes` to a user, with these keys of an attachment. Returns the URL of a download from this node. */
  async sendFile(username, attachment, bytes) {
    const { file, content } = await this.upload(bytes);
    await this.write("send", { username, files: [{ ...attachment, content }] });
    return new URL((await this.ask("fetch", { file })).url, this.#origin).href;
  }

  /** Creates a public room with readable history, unless `settings` differ. `members` are clients. Returns its id. */
  async createRoom(name, members = [], settings = {}) {
    const room = { name, public: true, history: true, ...settings };
    return (await this.write("create", { room, users: members.map(({ id }) => id) })).conversation;
  }

  /** The texts that the node stores in a conversation, oldest first. `of` is a user name or a conversation id. */
  async texts(of) {
    const conversation = typeof of === "string" ? (await this.ask("open", { username: of })).conversation : of;
    const newestFirst = [];
    for (let more = true; more; ) {
      const page = await this.ask("history", { conversation, before: newestFirst.at(-1)?.number ?? 0 });
      newestFirst.push(...(page.messages ?? []));
      more = page.more;
    }
    return newestFirst.filter(({ sender }) => sender).map(({ text }) => text).reverse();
  }

  /** Waits until the node stores this text in the conversation. Returns all its texts. */
  waitForText(of, text) {
    return waitFor(`the message "${text}" to be stored`, async () => {
      const texts = await this.texts(of);
      return texts.includes(text) && texts;
    });
  }

  close() {
    this.#socket.destroy();
  }
}
