// Uses every feature of a release that stores data, and leaves the result in a directory. Run tests/old/freeze-site.sh.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { cp, glob, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { composer, logIn, message, openConversation, send, startBrowser } from "../harness.js";
import { PASSWORD, passwordHash } from "../support/client.js";
import { enterLan, setNames } from "../support/lan.js";
import { landscape } from "../support/media.js";
import { kill, run } from "../support/process.js";
import { scoped, temporaryDirectory, waitFor } from "../support/scope.js";
import { account, bind, otp, signIn, WRONG } from "../support/sign_in.js";
import { BASE, startSlapd } from "../support/sources.js";
import { chooseFiles, openTab } from "../support/tour.js";
import { dumpStorage } from "./browser_storage.js";
import { newSubscription, PUSH_ORIGIN } from "./push.js";
import { ADDRESS, ended, ORIGIN, ready, Site, TEACHERS_ADDRESS } from "./site.js";

const SERVER_TOML = `name = "old"
cluster_name = "fjord"
listen = "0.0.0.0:5555"
advertise = "${ADDRESS}"
plaintext = "loopback"
legacy_grpc = "address"
web_name = ["chat.fjord.example"]
web_network = ["203.0.113.0/24"]
web_mdns = false
max_clients = 500
signup_rate = "100,5/m"
conversation_rate = "200,20/m"
write_rate = "1000,100/s"
request_rate = "off"
disk_reserve = "1M"
account_quota = "2G"
backup_dir = "backups"
backup_every = "24h"
backup_keep = 3
backup_download = true
admin_http = "127.0.0.1:5556"
auto_rejoin = false
log = "pretty"
`;

const MATTERMOST_EXPORT = [
  { type: "version", version: 1 },
  { type: "team", team: { name: "school" } },
  { type: "user", user: { username: "imported", email: "i@example.org", auth_service: "ldap", auth_data: "pupil" } },
];

const [sources, board, directory] = process.argv.slice(2);
const release = {
  program: (name) => join(sources, "target/debug", name),
  webFiles: join(sources, "target/web"),
  pythonPackage: join(sources, "client-fltk/python"),
  board,
};

await enterLan();
await setNames([]);
await scoped(freeze);
for await (const leftover of glob(join(directory, "{**/*-shm,**/*.sock,data/search.db*,backups}"))) {
  await rm(leftover, { recursive: true });
}

async function freeze(t) {
  const site = new Site(t, release, directory);
  const save = (name, value) => writeFile(site.path(name), `${JSON.stringify(value, null, 1)}\n`);
  await writeFile(site.path("server.toml"), SERVER_TOML);
  await site.start();
  await site.stop();
  await cp(site.path("data/state.db"), site.path("early-state.db"));
  await site.start();

  await removeSecondServer(site);
  const browser = await startBrowser(t, { roots: [await saveWebRoot(site)], serviceWorkers: "block" });
  const page = await browser.open(ORIGIN);
  await writeFile(site.path("photo.jpg"), await landscape(page, 1, 240, 160));

  await site.command("policy", "set", "signup", "open");
  await site.command("policy", "name", "Fjord School");
  await site.command("policy", "meeting-url", "https://meet.example.org/fjord");
  const ann = await site.client("signup", "ann");
  const invitation = `samira://${ADDRESS}${new URL((await site.command("invite", "create")).link).hash}`;
  const link = invitation.slice(0, invitation.lastIndexOf("/"));
  await site.chat("bob", "--connect", invitation, "signup", "bob");
  await site.command("account", "promote", "bob");
  const lab = await ann.createRoom("lab");
  await site.chat("bob", "room", "join", "lab");

  const facts = {
    lab,
    pictures: await addPictures(site),
    history: await addHistory(site),
    push: await addPush(site),
    secondFactor: await addSecondFactor(t, site),
    legacy: await addLegacyLogin(site),
    board: await addBoard(site, ann, lab),
    bot: await addBot(site, ann, link),
  };
  await logIn(page, "ann");
  await openTab(page, "Settings");
  await page.getByRole("radio", { name: "Light" }).check();
  await openConversation(page, "bob");
  await message(page, "the hills").getByRole("img", { name: "photo.jpg" }).waitFor();
  facts.directory = await addDirectory(t, site);

  // The rotation is left unfinished, so that the data directory has the files of both CAs.
  await site.command("ca", "rotate");
  facts.joinCode = (await site.command("join-code", "--valid", "24h")).code;
  await site.chat("bob", "admin", "backup");
  await site.run("backup", site.path("plain.backup"));
  await save("export.json", await site.exported());
  facts.settings = await site.settings();
  facts.audit = await site.chat("bob", "admin", "audit");
  await site.stop();
  // A start moves the write-ahead logs into the databases, which makes the fixtures smaller.
  await site.start();
  await site.stop();

  await site.chat("bob", "send", "eve", "queued photo", "--file", site.path("photo.jpg"), "--queue");
  await queueOnBoard(site, facts.board);
  await queueInBrowser(page);
  await browser.restart();
  await save("browser.json", await dumpStorage(browser, ORIGIN));
  await save("site.json", { time_s: Math.floor(Date.now() / 1000), ...facts });
}

/** Keeps the identity of a server from before its removal, as on a disk that has lost the databases. */
async function removeSecondServer(site) {
  const second = await ready(site.spawnSecond("second", (await site.command("join-code")).code));
  await waitFor("the second server to vote", async () => (await site.command("status")).voters === 2);
  const isIdentity = (path) => !/\.(db|db-wal|db-shm|sock|mark)$|files$/.test(path);
  await cp(site.path("second"), site.path("removed"), { recursive: true, filter: isIdentity });
  await site.command("members", "remove", "second", "--yes");
  await ended(second);
  await rm(site.path("second"), { recursive: true });
}

async function saveWebRoot(site) {
  await waitFor("a certificate", async () => (await site.command("web", "show")).expires_ms);
  const response = await fetch(`http://127.0.0.1:${site.port}/root.crt`);
  await writeFile(site.path("web-root.crt"), new X509Certificate(await response.bytes()).toString());
  return site.path("web-root.crt");
}

async function addPictures(site) {
  await site.chat("bob", "profile", "--picture", site.path("photo.jpg"));
  await site.chat("bob", "send", "ann", "the hills", "--file", site.path("photo.jpg"));
  return site.pictureDigests();
}

/** Adds a former name, a past membership, a webhook's idempotency key, a reaction and a report. */
async function addHistory(site) {
  await site.client("signup", "maiden");
  await site.chat("bob", "admin", "account", "rename", "maiden", "married");

  await site.chat("bob", "room", "create", "staff", "ann", "--no-history");
  const [seen] = await site.chat("bob", "send", "room:staff", "before she left");
  await site.chat("bob", "room", "remove", "staff", "ann");
  const [unseen] = await site.chat("bob", "send", "room:staff", "while she was away");
  await site.chat("bob", "room", "add", "staff", "ann");
  await site.chat("bob", "send", "room:staff", "after she came back");

  const [{ url }] = await site.chat("bob", "room", "webhook", "staff", "CI");
  const { pathname } = new URL(url);
  await site.postOnce(pathname, "build passed");
  const number = String((await site.chat("bob", "history", "room:staff")).at(-1).number);
  await site.chat("bob", "react", "room:staff", number, "👍");
  await site.chat("bob", "report", "room:staff", number, "too cheerful");
  return { room: seen.conversation, seen: seen.number, unseen: unseen.number, webhook: pathname };
}

async function addPush(site) {
  const { vapid } = await site.command("push", "web", "--contact", "mailto:it@example.org", "--allow", PUSH_ORIGIN);
  const subscription = newSubscription();
  const phone = await site.client("signup", "phone");
  await phone.ask("set_push", subscription.request);
  phone.close();
  return { vapid, ...subscription };
}

/** Turns a second factor on, and uses the first of its recovery codes. */
async function addSecondFactor(t, site) {
  const login = { username: "careful", password: passwordHash(PASSWORD) };
  const { secret, recovery_codes } = await (await site.client("signup", "careful")).ask("challenge");
  await signIn(t, site, { ...login, secret, otp: await otp(secret) });
  await signIn(t, site, { ...login, otp: recovery_codes[0] });
  return { secret, recoveryCodes: recovery_codes };
}

/** Binds an account to the loopback address, as a gRPC client of the original does. */
async function addLegacyLogin(site) {
  await site.client("signup", "eve");
  await site.legacyCall("Login", "eve", passwordHash(PASSWORD));
  const limit = await site.legacyCall("GetUserMessageLimit", "eve");
  assert.ok(limit);
  return { limit };
}

async function addBoard(site, ann, room) {
  const [{ key }] = await site.chat("bob", "admin", "board", "add", "sensor");
  const process = site.startBoard({ key, room });
  await ann.waitForText(room, "start 1");
  // The answer proves that the board has stored a cursor.
  await ann.send(room, "ping");
  await ann.waitForText(room, "pong");
  await kill(process);
  return { key, room };
}

async function queueOnBoard(site, settings) {
  const process = site.startBoard(settings);
  const hasStored = async () => (await readFile(site.path("board.flash"))).includes("start 2");
  await waitFor("the board to fail", async () => process.stdoutText.includes("unreachable") && (await hasStored()));
  await kill(process);
}

/** Leaves a bot in the middle of a handler, with one more message to fetch. */
async function addBot(site, ann, link) {
  const { token } = await site.command("account", "add", "robot", "--bot");
  await site.chat("bob", "room", "create", "jobs", "ann", "robot");
  const process = site.startBot({ link, token }, "crash");
  await waitFor("the bot", () => process.stderrText.includes("ready"));
  const [{ conversation }] = await site.chat("bob", "send", "room:jobs", "!job one");
  await ended(process);
  await ann.waitForText(conversation, "started one");
  await site.chat("bob", "send", "room:jobs", "!job two");
  await site.chat("bob", "room", "add", "jobs", "married");
  return { link, token, room: conversation };
}

/** Adds a teacher whose logins are paused for unknown addresses, and an account that is reserved for a pupil. */
async function addDirectory(t, site) {
  const slapd = await startSlapd(t, ["teacher", "pupil"]);
  await slapd.set(site);
  await site.command("policy", "set", "signup", "open");
  for (const name of ["cert", "key", "ca"]) await cp(slapd.file(name), site.path("directory", name));

  const { user } = await bind(t, site, "teacher", { from: TEACHERS_ADDRESS });
  for (const password of ["one", "two", "three"]) await assert.rejects(bind(t, site, "teacher", { password }), WRONG);

  const exported = join(await temporaryDirectory(t), "mattermost.jsonl");
  await writeFile(exported, MATTERMOST_EXPORT.map((line) => `${JSON.stringify(line)}\n`).join(""));
  await site.command("import", "--from", "mattermost", exported, "--yes");

  const entry = await run("ldapsearch", ["-x", "-H", "ldap://127.0.0.1", "-b", `uid=teacher,${BASE}`, "entryUUID"]);
  const reserved = (await account(site, "imported")).user_id;
  return { teacher: user, reserved, entryUuid: entry.match(/^entryUUID: (.*)/m)[1] };
}

/** Queues a text and a file for bob, and leaves a draft with a file in the room. The server is down. */
async function queueInBrowser(page) {
  const attach = async (name, content) => {
    await chooseFiles(page, "Attach files", { [name]: Buffer.from(content) });
    await page.locator(".staged-file").getByText(name).waitFor();
  };
  await openConversation(page, "lab");
  await composer(page).fill("a draft\nof two lines");
  await attach("draft.csv", "3,4\n");
  await openConversation(page, "bob");
  // The worker handles commands in order, so the draft is stored once these are shown.
  await send(page, "queued text");
  await attach("queued.csv", "1,2\n");
  await send(page, "queued file");
}
