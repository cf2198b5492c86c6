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
  await compactLogs(cluster, first);

  const users = await Users.connect(t, cluster, link, admin);
  const { writer } = users;

  await step(t, "all clients work before the upgrade", () => users.chat("before"));

  await step(t, "the upgrade stops after one server, which stands by", async () => {
    await upgrade(first, writer);
    await users.chat("with one new server");
    assert.match((await first.command("status").catch(statusOf)).upgrade, /node2 and node3 run an older release.* Upgrade them now/);
  });

  await step(t, "that server is rolled back", async () => {
    await first.stop();
    await rename(first.dataDir, `${first.dataDir}.upgraded`);
    first.release = PREVIOUS;
    await first.start(["--peers", third.address, "--join-code", (await third.command("join-code")).code]);
    await waitUntilCaughtUp(cluster.nodes, writer);
    await users.chat("after the rollback");
  });

  await step(t, "the majority changes sides while the first upgraded server needs a snapshot", async () => {
    await upgrade(first, writer);
    await compactLogs(cluster, second);
    await upgrade(second, writer);
    await waitUntilCaughtUp([first, second], writer);
    // A serial link stays with its server, like a cable. The board must answer this round once that server is upgraded.
    assert.equal(users.sensor.node().address, third.address);
    await users.chat("with one old server", { isBoardCutOff: true });
    assert.match((await first.command("status")).upgrade, /node3 runs an older release.* Upgrade it now/);
  });

  await step(t, "the last server is upgraded", async () => {
    await upgrade(third, writer);
    await waitUntilCaughtUp(cluster.nodes, writer);
    await users.chat("after the upgrade");
    t.diagnostic(`the script waited at most ${writer.longestWaitMs} ms for a write`);
  });

  await step(t, "each client is upgraded during an alarm, stays logged in, and can answer it", async () => {
    await admin.run("alarm", "set", "lab", "roll-call");
    await admin.run("alarm", "raise", "lab", "Fire", "--drill");
    await message(users.page, "[Drill] Fire").waitFor();
    await users.cleo.run("history", "room:lab");

    await users.upgrade(t);
    await users.page.getByRole("region", { name: "Alarms", exact: true }).getByRole("alert").getByText("Fire").waitFor();
    users.cleo.release = CURRENT;
    assert.match(await users.cleo.run("alarm", "status", "lab"), /Fire/);
    await users.answerOnDesktop();
    await admin.run("alarm", "end", "lab");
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
  async chat(round, { isBoardCutOff = false } = {}) {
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
    if (isBoardCutOff) return;
    await waitFor("the board to answer", async () => (await answers()).length === this.#rounds.length);
  }

  /** Replaces the page, the desktop client and the bot by those of this build. Each takes over the data of the old one. */
  async upgrade(t) {
    await composer(this.page).fill("a draft from the old page");
    await this.page.evaluate(async () => void (await (await navigator.serviceWorker.ready).update()));
    await this.page.getByText("A new version is ready.").waitFor();
    await Promise.all([this.page.waitForEvent("load"), this.page.getByRole("button", { name: "Reload" }).click()]);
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

/** Writes at `node` until the logs have lost their beginning, so that a node which was away needs a snapshot. */
async function compactLogs(cluster, node) {
  const filler = await cluster.user(`filler${Date.now()}`, node);
  // Each write waits for the one before, so no two share an entry.
  for (const text of numbered("filler ", 2 * LOG_ENTRIES_KEPT)) await filler.send(filler.username, text);
  filler.close();
}

async function upgrade(node, writer) {
  await node.stop();
  node.release = CURRENT;
  await node.start();
  await writer.waitForMore(3);
}

/** The output of a `status` that has failed because its server cannot write. */
const statusOf = (error) => JSON.parse(error.stdout);

/** Waits until these nodes count three voters, and have applied all that is committed now. */
async function waitUntilCaughtUp(nodes, writer) {
  await writer.waitForMore(1);
  const statuses = () => Promise.all(nodes.map((node) => node.command("status").catch(statusOf)));
  const committed = Math.max(...(await statuses()).map(({ committed }) => committed));
  const isCaughtUp = ({ applied, voters, members }) => applied >= committed && voters === 3 && members.length === 3;
  await waitFor("the servers to catch up", async () => (await statuses()).every(isCaughtUp));
}
