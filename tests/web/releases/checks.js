// Checks that what freeze.js has stored is whole, and works. Each function gets a site whose server runs.

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";

import { composer, message, openConversation, send, startBrowser } from "../harness.js";
import { PASSWORD, passwordHash } from "../support/client.js";
import { kill } from "../support/process.js";
import { waitFor } from "../support/scope.js";
import { account, bind, NOT_CHECKED, OTP_NEEDED, otp, signIn } from "../support/sign_in.js";
import { BASE, SECRET, startSlapd } from "../support/sources.js";
import { button } from "../support/tour.js";
import { loadStorage } from "./browser_storage.js";
import { receivePushes } from "./push.js";
import { ended, ORIGIN, ready, TEACHERS_ADDRESS } from "./site.js";

const NAME_TAKEN = { code: 204 };
const EXIT_REMOVED = 3;

/** Lets a client of OpenLDAP write attributes such as `entryUUID`. */
const RELAX_CONTROL = "1.3.6.1.4.1.4203.666.5.12";

const CAREFUL = { username: "careful", password: passwordHash(PASSWORD) };

/** Asserts that `found` has all of `frozen`. Later releases may add keys to an object. */
function assertKept(frozen, found) {
  assert.equal(found.length, frozen.length);
  for (const [at, object] of frozen.entries()) assert.partialDeepStrictEqual(found[at], object);
}

/** Types of lines that the first format of exports did not have. */
const LATER_LINES = ["alarm", "attendance", "report"];

export async function checkExport(_t, site) {
  const found = (await site.exported()).filter(({ type }) => !LATER_LINES.includes(type));
  assertKept(await site.readJson("export.json"), found);
}

export async function checkAuditLog(_t, site, { audit }) {
  // The profile has to follow the rotation of the CA for this.
  const found = await site.chat("bob", "admin", "audit");
  assert.partialDeepStrictEqual(found, audit);
}

export async function checkProfileOutbox(_t, site, { pictures }) {
  // This message waits for those that were queued before it.
  await site.chat("bob", "send", "eve", "online");
  const eve = await site.client("login", "eve");
  const { conversation } = await eve.ask("open", { username: "bob" });
  const { messages } = await eve.ask("history", { conversation });
  assert.equal(messages.length, 2);
  assert.equal(hash("sha256", await site.download(eve, messages[1].files[0].content)), pictures.photo);
}

export async function checkPictures(_t, site, { pictures }) {
  assert.deepEqual(await site.pictureDigests(), pictures);
}

export async function checkHistory(_t, site, { history }) {
  await assert.rejects(site.client("signup", "maiden"), NAME_TAKEN);

  await site.postOnce(history.webhook, "build passed");
  const ann = await site.client("login", "ann");
  assert.deepEqual(await ann.texts(history.room), ["after she came back", "build passed"]);

  // She may still report what was sent during her first membership.
  const report = (number) => ann.write("report", { conversation: history.room, number, reason: "rude" });
  await report(history.seen);
  await assert.rejects(report(history.unseen));
}

export async function checkPush(t, site, { push }) {
  const received = await receivePushes(t, push);
  await (await site.client("login", "ann")).send("phone", "still subscribed?");
  await waitFor("a push", () => received.length > 0);
  assert.deepEqual(received, [{ body: "still subscribed?", vapid: push.vapid }]);
}

export async function checkOneTimeCode(t, site, { secondFactor }) {
  await assert.rejects(signIn(t, site, CAREFUL), OTP_NEEDED);
  await signIn(t, site, { ...CAREFUL, otp: await otp(secondFactor.secret) });
}

export async function checkRecoveryCodes(t, site, { secondFactor }) {
  const [used, unused] = secondFactor.recoveryCodes;
  await assert.rejects(signIn(t, site, { ...CAREFUL, otp: used }), OTP_NEEDED);
  await signIn(t, site, { ...CAREFUL, otp: unused });
}

export async function checkLegacyLogin(_t, site, { legacy }) {
  assert.equal(await site.legacyCall("GetUserMessageLimit", "eve"), legacy.limit);
  assert.equal(await site.legacyCall("GetUserMessageLimit", "ann"), undefined);
}

/** `isSetAgain` is for a server that lacks the key to the directory's settings. */
export async function checkDirectory(t, site, { directory }, { isSetAgain = false } = {}) {
  const file = (name = "") => site.path("directory", name);
  await writeFile(file("secret"), `${SECRET}\n`);
  const slapd = await startSlapd(t, ["teacher", "pupil"], file);
  const change = (name, value) =>
    slapd.modify(
      `dn: uid=teacher,${BASE}\ncontrol: ${RELAX_CONTROL}\nchangetype: modify\nreplace: ${name}\n${name}: ${value}`,
    );
  await change("entryUUID", directory.entryUuid);
  if (isSetAgain) await slapd.set(site);

  await assert.rejects(bind(t, site, "teacher", { from: "127.0.0.8" }), NOT_CHECKED);
  assert.equal((await bind(t, site, "teacher", { from: TEACHERS_ADDRESS })).user, directory.teacher);
  assert.equal((await bind(t, site, "pupil")).user, directory.reserved);

  await change("cn", "Prof Teacher");
  await site.command("sign-in", "ldap", "sync");
  assert.equal((await account(site, "teacher")).nickname, "Prof Teacher");
}

export async function checkBoard(_t, site, { board }) {
  const process = site.startBoard(board);
  const ann = await site.client("login", "ann");
  await ann.waitForText(board.room, "start 3");
  await ann.send(board.room, "ping");
  const expected = ["start 1", "ping", "pong", "start 2", "start 3", "ping", "pong"];
  await waitFor("the board's answer", async () => (await ann.texts(board.room)).length >= expected.length);
  await kill(process);
  assert.deepEqual(await ann.texts(board.room), expected);
}

export async function checkBot(_t, site, { bot }) {
  const process = site.startBot(bot);
  const ann = await site.client("login", "ann");
  await ann.waitForText(bot.room, "finished two");
  const texts = await ann.waitForText(bot.room, "welcome married");
  await kill(process);
  const expected = ["!job one", "started one", "!job two", "finished one", "started two", "finished two"];
  assert.deepEqual(texts.toSorted(), [...expected, "welcome married"].toSorted());
}

/** Starts a browser that trusts the frozen web root, and has the frozen storage after `change`. */
export async function startFrozenBrowser(t, site, change) {
  // The service worker would answer in place of the empty tab.
  const browser = await startBrowser(t, { roots: [site.path("web-root.crt")], serviceWorkers: "block" });
  const stored = await site.readJson("browser.json");
  change?.(stored);
  await loadStorage(browser, ORIGIN, stored);
  return { browser, stored };
}

export async function checkBrowser(t, site, { lab }) {
  const { browser } = await startFrozenBrowser(t, site);
  const page = await browser.open(ORIGIN);
  const bob = await site.client("login", "bob");
  // A scripted client gets a line about each file in front of the text.
  const captions = async (of) => (await bob.texts(of)).map((text) => text.replace(/^\[file: .*\n/, ""));
  const arrival = (of, text) => waitFor(`"${text}"`, async () => (await captions(of)).includes(text));
  const newestFile = async (conversation) => {
    const [{ files }] = (await bob.ask("history", { conversation })).messages;
    return [files[0].name, String(await site.download(bob, files[0].content))];
  };

  await openConversation(page, "bob");
  await page.locator("html[data-theme=light]").waitFor();
  await message(page, "the hills").getByRole("img", { name: "photo.jpg" }).waitFor();
  await arrival("ann", "queued file");
  assert.deepEqual(await newestFile((await bob.ask("open", { username: "ann" })).conversation), [
    "queued.csv",
    "1,2\n",
  ]);

  // Anything that the page sent again after a reload would come before this message.
  await page.reload();
  await openConversation(page, "bob");
  await send(page, "online");
  await arrival("ann", "online");
  assert.deepEqual(await captions("ann"), ["the hills", "queued text", "queued file", "online"]);

  await openConversation(page, "lab");
  await page.locator(".staged-file").getByText("draft.csv").waitFor();
  assert.equal(await composer(page).inputValue(), "a draft\nof two lines");
  await button(page, "Send").click();
  await arrival(lab, "a draft\nof two lines");
  assert.deepEqual(await newestFile(lab), ["draft.csv", "3,4\n"]);
}

export async function checkRemovedServer(_t, site) {
  const removed = site.spawnSecond("removed");
  assert.equal(await ended(removed), EXIT_REMOVED, removed.stderrText);
  assert.equal((await site.command("status")).voters, 1);
}

export async function checkJoinCodeAndRotation(_t, site, { joinCode }) {
  await ready(site.spawnSecond("third", joinCode));
  await waitFor("the new server to vote", async () => (await site.command("status")).voters === 2);
  assert.ok((await site.readJson("third/node.json")).format >= 1);

  const nextCa = await readFile(site.path("data/next-ca.crt"), "utf8");
  await site.command("ca", "rotate", "--finish", "--yes");
  await waitFor("the next CA", async () => (await readFile(site.path("data/ca.crt"), "utf8")) === nextCa);
}
