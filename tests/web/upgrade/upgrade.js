// Follows docs/operations/upgrade.md with three real servers of the previous release, while its page, desktop client, `chat`,
// Python bot and sensor board are in use. `cargo xtask test --suite compatibility` builds them, and runs this file.

import assert from "node:assert/strict";
import { rename } from "node:fs/promises";
import test from "node:test";

import { composer, message, openConversation, send, signUp, startBrowser, startCluster } from "../harness.js";
import { startWindow } from "../support/desktop.js";
import { installed, numbered } from "../support/device.js";
import { enterLan, setNames } from "../support/lan.js";
import { kill } from "../support/process.js";
import { CURRENT, PREVIOUS } from "../support/release.js";
import { step, temporaryDirectory, waitFor } from "../support/scope.js";
import { ChatUser, Writer, startBot, startSensor } from "./clients.js";
import { fillCluster } from "./state.js";

// The directory server needs its standard port.
await enterLan();
await setNames([]);

/** Every real cluster has compacted its log after some hours. These nodes do so after this many entries. */
const LOG_ENTRIES_KEPT = 512;

test("a cluster of the previous release is upgraded under writes", async (t) => {
  const cluster = await startCluster(t, {
    nodes: 3,
    release: PREVIOUS,
    args: ["--serial", "tcp:127.0.0.1:0"],
    env: { SAMIRA_TEST_LOG_ENTRIES: `128,${LOG_ENTRIES_KEPT}` },
  });
  const [first, second, third] = cluster.nodes;
  const { client_link: link } = await first.command("status");
  const admin = await ChatUser.signUp(t, link, "admin");
  await first.command("account", "promote", "admin");
  const checkState = await fillCluster(t, cluster, link, admin);
  await compactLogs(cluster);

  const users = await Users.connect(t, cluster, link, admin);
  const { writer } = users;

  await step(t, "all clients work before the upgrade", () => users.chat("before"));

  await step(t, "one server is upgraded, and each release leads", async () => {
    await upgrade(cluster, first, writer);
    await elect(cluster, first, writer);
    await users.chat("under the only new server");
    await elect(cluster, second, writer);
    await users.chat("under an old server");
  });

  await step(t, "the upgrade stops half way, and a new feature says that it waits", async () => {
    await upgrade(cluster, second, writer);
    await compactLogs(cluster);
    await elect(cluster, third, writer);
    await users.chat("under the only old server");
    await elect(cluster, first, writer);
    await users.chat("half way");

    const waiting = /older release/;
    admin.release = CURRENT;
    await assert.rejects(admin.run("alarm", "set", "lab", "roll-call"), waiting);
    await assert.rejects(first.command("policy", "set", "calls", "off"), (error) => waiting.test(error.stdout + error.stderr));
    assert.match(String((await first.command("status")).warnings), /node3 runs an older release/);
  });

  await step(t, "one server is rolled back while an upgraded one leads", async () => {
    await second.stop();
    await rename(second.dataDir, `${second.dataDir}.upgraded`);
    second.release = PREVIOUS;
    await second.start(["--peers", third.address, "--join-code", (await third.command("join-code")).code]);
    await waitUntilCaughtUp(cluster, writer);
    await users.chat("after the rollback");
  });

  await step(t, "the remaining servers are upgraded, and the new features work", async () => {
    await upgrade(cluster, second, writer);
    await upgrade(cluster, third, writer);
    await users.chat("after the upgrade");
    await admin.run("alarm", "set", "lab", "roll-call");
    await admin.run("alarm", "raise", "lab", "Fire", "--drill");
    await message(users.page, "[Drill] Fire").waitFor();
    // This makes the old `chat` sync, and store the room without the alarm fields that it does not know.
    await users.cleo.run("history", "room:lab");
  });

  await step(t, "each client is upgraded, stays logged in, and learns of the alarm that the old one has ignored", async () => {
    await users.upgrade(t);
    await users.page.getByRole("region", { name: "Alarms", exact: true }).getByRole("alert").getByText("Fire").waitFor();
    users.cleo.release = CURRENT;
    assert.match(await users.cleo.run("alarm", "status"), /Fire/);
    await users.answerOnDesktop();
    await admin.run("alarm", "end");
    await users.chat("with new clients");
  });

  await step(t, "every acknowledged message is on each server, once and in order", async (t) => {
    await writer.stop();
    for (const node of cluster.nodes) await users.checkMessages(t, node);
    t.diagnostic(`${writer.count} messages were written during the upgrade`);
  });

  await step(t, "no state is lost, and no server warns", async () => {
    await checkState(third);
    for (const node of cluster.nodes) assert.deepEqual((await node.command("status")).warnings, []);
  });
});

/** The people and programs in the room "lab". */
class Users {
  /** The texts of the rounds so far. */
  #rounds = [];

  /** Connects a client of each kind, all of the previous release. */
  static async connect(t, cluster, link, admin) {
    const users = Object.assign(new Users(), { cluster, admin });
    users.page = await (await startBrowser(t)).open(cluster.url);
    await signUp(users.page, "ann");
    await installed(users.page);
    users.dora = await ChatUser.signUp(t, link, "dora");
    users.cleo = await ChatUser.signUp(t, link, "cleo");
    const token = (await admin.run("admin", "bot", "add", "pinger")).trim();
    const sensor = await ChatUser.signUp(t, link, "sensor");
    const scribe = await ChatUser.signUp(t, link, "scribe");
    await admin.run("room", "create", "lab", "ann", "cleo", "dora", "pinger");
    await openConversation(users.page, "lab");

    users.desktop = await users.#openDesktop(t, PREVIOUS);
    users.botAccount = { directory: await temporaryDirectory(t), link, token };
    users.bot = startBot(t, PREVIOUS, users.botAccount);
    // A bot ignores what was written before its first start.
    await waitFor("the bot to answer", async () => {
      await admin.send("room:lab", "!ping hello");
      return (await admin.json("history", "room:lab")).some(({ text }) => text === "pong hello");
    });

    const [{ conversation }] = await scribe.json("room", "create", "readings", "--public");
    users.readings = conversation;
    users.sensor = await startSensor(t, cluster.nodes, { key: await sensor.run("devices", "add", "sensor"), room: conversation });
    users.writer = new Writer(t, scribe, "room:readings");
    return users;
  }

  async #openDesktop(t, release) {
    const desktop = await startWindow(t, ["--data-dir", this.dora.profile], release);
    if (release === PREVIOUS) {
      await desktop.waitForTitle("(1) Samira");
      await desktop.press("alt+Down");
    }
    await desktop.waitForTitle("lab – Samira");
    return desktop;
  }

  /** Answers the roll call in the desktop client's banner, as soon as that appears. */
  async answerOnDesktop() {
    await waitFor("the desktop client to answer the alarm", async () => {
      await this.desktop.press("F6");
      await this.desktop.press("space");
      // Without a banner, the space has gone into the composer.
      await this.desktop.press("BackSpace");
      const rollCall = await this.admin.json("alarm", "status", "lab");
      return rollCall.some(({ username, answer }) => username === "dora" && answer === "safe");
    });
  }

  /** Each client writes, and each receives. A client that was logged out would fail here. */
  async chat(round) {
    this.#rounds.push(round);
    await send(this.page, `!ping ${round}`);
    await message(this.page, `pong ${round}`).waitFor();
    await this.desktop.say(`desktop ${round}`);
    await message(this.page, `desktop ${round}`).waitFor();

    const number = await this.admin.send("room:lab", `chat ${round}`);
    await waitFor("the desktop client and the page to report the message as read", async () => {
      const readers = await this.admin.run("room", "members", "lab", "--read", number);
      return readers.includes("dora") && readers.includes("ann");
    });

    const answers = async () => (await this.admin.json("history", "sensor")).filter(({ text }) => text.startsWith("status:"));
    await this.admin.send("sensor", "!status");
    await waitFor("the board to answer", async () => (await answers()).length === this.#rounds.length);
  }

  /** Replaces the page, the desktop client and the bot by those of this build. Each takes over the data of the old one. */
  async upgrade(t) {
    await composer(this.page).fill("a draft from the old page");
    await this.page.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()));
    await this.page.getByText("A new version is ready.").waitFor();
    await this.page.getByRole("button", { name: "Reload" }).click();
    await this.page.getByRole("button", { name: "Voice call" }).waitFor();
    assert.equal(await composer(this.page).inputValue(), "a draft from the old page");

    await this.desktop.quit();
    this.desktop = await this.#openDesktop(t, CURRENT);
    await kill(this.bot, "SIGTERM");
    this.bot = startBot(t, CURRENT, this.botAccount);
  }

  async checkMessages(t, node) {
    const reader = await this.cluster.device("scribe", node);
    const texts = await reader.texts(this.readings);
    assert.deepEqual(texts.filter((text) => text.startsWith("write ")), numbered("write ", this.writer.count));
    const readings = texts.filter((text) => text.startsWith("reading ")).map((text) => text.split(":")[0]);
    assert.ok(readings.length > this.#rounds.length);
    assert.deepEqual(readings, numbered("reading ", readings.length));

    const lab = (await this.admin.json("history", "room:lab", "-n", "500")).map(({ text }) => text);
    const expected = this.#rounds.flatMap((round) => ["!ping", "pong", "desktop", "chat"].map((who) => `${who} ${round}`));
    assert.deepEqual(lab.filter((text) => expected.includes(text)), expected);
  }
}

/** Writes until no node has the beginning of its log any more, so that a new node needs a snapshot. */
async function compactLogs(cluster) {
  const filler = await cluster.user(`filler${Date.now()}`);
  // Each write waits for the one before, so no two share an entry.
  for (const text of numbered("filler ", 2 * LOG_ENTRIES_KEPT)) await filler.send(filler.username, text);
  filler.close();
}

async function upgrade(cluster, node, writer) {
  await node.stop();
  await writer.waitForMore(3);
  node.release = CURRENT;
  await node.start();
  await waitUntilCaughtUp(cluster, writer);
}

/** Waits until all three nodes vote, and have applied all that is committed now. */
async function waitUntilCaughtUp(cluster, writer) {
  await writer.waitForMore(1);
  const statuses = () => Promise.all(cluster.nodes.map((node) => node.command("status")));
  const committed = Math.max(...(await statuses()).map(({ committed }) => committed));
  const isCaughtUp = ({ applied, voters, members }) => applied >= committed && voters === 3 && members.length === 3;
  await waitFor("all servers to catch up", async () => (await statuses()).every(isCaughtUp));
}

/** Makes `node` the leader. While the other follower is down it falls behind, and then cannot win the election. */
async function elect(cluster, node, writer) {
  const leaderName = await waitFor("a leader", async () => (await node.command("status")).leader);
  if (leaderName === node.name) return;
  const leader = cluster.nodes.find(({ name }) => name === leaderName);
  const follower = cluster.nodes.find((other) => other !== node && other !== leader);
  await follower.stop();
  await writer.waitForMore(2);
  await leader.stop();
  await follower.start();
  await waitFor(`${node.name} to lead`, async () => (await node.command("status").catch(() => ({}))).leader === node.name);
  await leader.start();
  await waitUntilCaughtUp(cluster, writer);
}
