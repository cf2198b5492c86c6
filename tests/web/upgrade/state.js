// Fills a cluster of the previous release with every kind of state, and checks after the upgrade that none of it is lost.
//
// A release that adds a kind of state should add it here, once it has become the previous release.

import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";

import { PASSWORD, passwordHash } from "../support/client.js";
import { ROOT, run } from "../support/process.js";
import { startPushService } from "../support/push.js";
import { CURRENT } from "../support/release.js";
import { temporaryDirectory } from "../support/scope.js";
import { OTP_NEEDED, bind, otp, signIn } from "../support/sign_in.js";
import { startSlapd } from "../support/sources.js";
import { ChatUser, parseLines } from "./clients.js";

const PICTURE = join(ROOT, "docs/screenshots/narrow.png");
const SLACK_EXPORT = join(ROOT, "tests/old/0.1.0/slack");
const RESULTS = "time,value\n1,2\n";

/**
 * Fills the cluster. `admin` is an administrator's `chat`. Returns a function that checks all of it, given a node that has
 * been upgraded.
 */
export async function fillCluster(t, cluster, link, admin) {
  const [node] = cluster.nodes;
  const ben = await ChatUser.signUp(t, link, "ben");
  const cy = await ChatUser.signUp(t, link, "cy");
  const checks = [
    await fillConversations(t, ben, cy),
    await fillAdministration(t, node, link, admin, ben),
    await fillPush(t, cluster, ben),
    await fillAlarm(admin, ben, cy),
  ];
  await node.command("import", "--from", "slack", SLACK_EXPORT, "--yes");
  checks.push(await fillSignIn(t, cluster));

  const exported = await exportOf(node);
  const audit = await admin.json("admin", "audit");
  const reports = await admin.json("admin", "reports");
  const devices = await ben.json("devices");
  return async (upgraded) => {
    assertKept(exported, await exportOf(upgraded));
    assertKept(audit, await admin.json("admin", "audit"));
    assertKept(reports, await admin.json("admin", "reports"));
    assertKept(devices.map(({ id }) => ({ id })), await ben.json("devices"));
    for (const user of [ben, cy]) user.release = CURRENT;
    for (const check of checks) await check(upgraded);
  };
}

/** The lines of an export, without the first and the last, which describe the file. */
async function exportOf(node) {
  // Release 0.2.0 does not know this option, and leaves the files out anyway.
  const options = node.release === CURRENT ? ["--without-files"] : [];
  const text = await run(node.release.program("node"), ["export", ...options, "--data-dir", node.dataDir]);
  return parseLines(text).slice(1, -1);
}

/** Asserts that each object of `before` is in `after`, where it may have further keys. */
function assertKept(before, after) {
  assert.ok(before.length > 0);
  const contains = (found, old) => Object.entries(old).every(([key, value]) => JSON.stringify(found[key]) === JSON.stringify(value));
  const lost = before.filter((old) => !after.some((found) => contains(found, old)));
  assert.deepEqual(lost, []);
}

async function fillConversations(t, ben, cy) {
  await ben.run("nickname", "Ben Ågren");
  await ben.run("profile", "--status", "At sea", "--picture", PICTURE);
  await ben.run("limit", "3");
  await ben.send("cy", "grüß dich");
  await ben.run("delete", "cy", await ben.send("cy", "a mistake"));
  await ben.send("ben", "a note to self");
  await ben.run("pin", "cy");

  await ben.run("room", "create", "project", "cy", "--topic", "Experiments");
  await ben.run("room", "role", "project", "cy", "moderator");
  await ben.run("room", "set", "project", "--days", "90", "--yes");
  const file = join(await temporaryDirectory(t), "results.csv");
  await writeFile(file, RESULTS);
  const results = await ben.send("room:project", "the results", "--file", file);
  await ben.send("room:project", "--file", PICTURE);
  const reply = await cy.send("room:project", "thanks", "--reply-to", results);
  await cy.run("edit", "room:project", reply, "many thanks @ben");
  await cy.run("react", "room:project", results, "👍");
  await cy.run("forward", "room:project", results, "cy");
  await cy.run("notify", "room:project", "mentions");
  await ben.run("pin", "room:project", results);
  await ben.run("report", "room:project", reply, "too polite");

  await ben.run("room", "create", "finished", "cy", "--announce");
  await ben.run("room", "remove", "finished", "cy", "--ban");
  await ben.run("room", "archive", "finished");

  return async () => {
    assert.equal(await cy.run("get", "room:project", results, "-o", "-"), RESULTS);
    assert.deepEqual((await ben.json("search", "many thanks")).map(({ number }) => String(number)), [reply]);
    assert.equal((await cy.json("notify", "room:project"))[0].notify, "mentions");
  };
}

async function fillAdministration(t, node, link, admin, ben) {
  await admin.run("admin", "policy", "name", "Fjord School");
  await admin.run("admin", "policy", "set", "file-max-mb", "7");
  const suspended = await ChatUser.signUp(t, link, "mallory");
  await ben.run("block", "mallory");
  await admin.run("admin", "account", "suspend", "mallory");
  const deleted = await ChatUser.signUp(t, link, "gone");
  await deleted.send("ben", "goodbye");
  await deleted.run("account", "delete", "--yes");

  await ChatUser.signUp(t, link, "forgetful");
  const reset = await node.command("account", "reset", "forgetful");
  const invitation = await node.command("invite", "create", "--uses", "2");
  const [webhook] = await ben.json("room", "webhook", "project", "CI");

  return async (upgraded) => {
    await assert.rejects(suspended.run("login", "mallory"), /suspended/);
    await assert.rejects(ben.send("mallory", "still blocked?"));
    await ChatUser.signUp(t, invitation.link, "invited");
    const env = { SAMIRA_CONNECT: reset.link, SAMIRA_PASSWORD: `new ${PASSWORD}` };
    await run(CURRENT.program("chat"), ["--data-dir", await temporaryDirectory(t), "reset"], { env });

    const url = new URL(new URL(webhook.url).pathname, upgraded.url);
    assert.ok((await fetch(url, { method: "POST", body: JSON.stringify({ text: "build passed" }) })).ok);
    assert.equal((await ben.json("history", "room:project")).at(-1).text, "build passed");
  };
}

/** Leaves a roll call open, with a call for help. */
async function fillAlarm(admin, ben, cy) {
  await admin.run("room", "create", "deck", "ben", "cy");
  await admin.run("room", "role", "deck", "ben", "moderator");
  await admin.run("alarm", "set", "deck", "roll-call");
  await ben.run("alarm", "raise", "deck", "Smoke");
  await cy.run("alarm", "answer", "deck", "help");
  const answers = async () => (await ben.json("alarm", "status", "deck")).map(({ username, answer }) => ({ username, answer }));
  const before = await answers();
  return async () => assertKept(before, await answers());
}

/** Adds an account of a directory, and one with a second factor. */
async function fillSignIn(t, cluster) {
  const [node] = cluster.nodes;
  const directory = await startSlapd(t, ["teacher"]);
  await directory.set(node);
  // Setting a directory closes the sign-up.
  await node.command("policy", "set", "signup", "open");
  const teacher = await bind(t, node, "teacher");

  const careful = await cluster.user("careful");
  const { secret } = await careful.ask("challenge");
  await signIn(t, node, { username: "careful", password: passwordHash(PASSWORD), secret, otp: await otp(secret) });

  return async (upgraded) => {
    assert.equal((await bind(t, upgraded, "teacher")).user, teacher.user);
    const login = { username: "careful", password: passwordHash(PASSWORD) };
    await assert.rejects(signIn(t, upgraded, login), OTP_NEEDED);
    await signIn(t, upgraded, { ...login, otp: await otp(secret, 1) });
  };
}

async function fillPush(t, cluster, sender) {
  const service = await startPushService(t, cluster.nodes[0]);
  const device = await cluster.user("phone");
  const phone = await service.subscribe(device);
  device.close();

  return async () => {
    await sender.send("phone", "are you still subscribed?");
    assert.equal((await phone.next()).body, "are you still subscribed?");
  };
}
