// docs/operations/public-certificate.md, with a real CA, lego and browser.

import assert from "node:assert/strict";
import { createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { readFile, readdir } from "node:fs/promises";
import { createServer } from "node:http";
import { connect as connectTcp } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { test } from "node:test";

import { defer, program, run, send, startBrowser, temporaryDirectory, waitFor } from "./harness.js";
import { NAME, serial, sharedSerial, startSite } from "./support/acme.js";
import { ROUTER, addServer, enterLan } from "./support/lan.js";
import { converse, enterGeneral, invite, publicCa } from "./support/site.js";

await enterLan();

const read = (path) => readFile(new URL(`../../${path}`, import.meta.url), "utf8");
const QUICK_RETRY = { SAMIRA_TEST_ACME_BACKOFF_MS: 500 };

/** Fails if a data directory or a backup has these bytes, or a log has anything as long as a key. */
async function assertNowhere(servers, secret) {
  await servers[0].command("backup", join(servers[0].directory, "backup"));
  for (const { directory, dataDir, log } of servers) {
    const databases = (await readdir(dataDir)).filter((name) => name.includes(".db")).map((name) => join(dataDir, name));
    for (const file of [...databases, join(servers[0].directory, "backup")]) assert.ok(!(await readFile(file)).includes(secret), file);
    assert.doesNotMatch(log, /[\w+/-]{64}|(\d+, ){16}/, directory);
  }
}

test("the timer's commands give one certificate from lego to all servers, and a bad one replaces nothing", async (t) => {
  const { pebble, servers } = await startSite(t, 3);
  const [[leader, follower, down], place] = [servers, await temporaryDirectory(t)];
  const lines = Array.from((await read("node/dist/samira-certificate.service")).matchAll(/^Exec\w+=(?!rm)(.*)/gm), ([, line]) => line);
  const script = `cd ${place}\n${lines.join("\n").replaceAll("samira-node", program("node"))}`;
  const renew = ({ dataDir }) => run("sh", ["-fec", script], { env: { ...pebble.lego, SAMIRA_DATA_DIR: dataDir } });
  await down.kill();
  await assert.rejects(renew(follower), { stdout: /nothing to renew/ });
  assert.match(await renew(leader), /does not cover https:..192.168/);
  await assert.rejects(renew(leader), { stdout: /nothing to renew/ });
  await down.start();
  await addServer(t, servers);
  const installed = await sharedSerial(servers, pebble.root);
  assert.ok(await serial(follower, await leader.root(), ""), "the web CA still serves addresses");
  assert.ok((await follower.command("invite", "create")).link.startsWith(`https://${NAME}/#`));
  assert.equal((await fetch(`http://${NAME}/?c=1`, { redirect: "manual" })).headers.get("location"), `https://${NAME}/?c=1`);
  const key = createPrivateKey(await readFile(join(place, `certificates/${NAME}.key`)));
  await assertNowhere(servers, Buffer.from(key.export({ format: "jwk" }).d, "base64url"));

  const other = await publicCa(t);
  const install = (key, ...more) => follower.command("web", "install", "--cert", other.chain, "--key", key, ...more);
  await assert.rejects(install(other.rootKey), /not the key/);
  await assert.rejects(install(other.key, "--name", "bank.example"), /not valid for bank.example/);
  await assert.rejects(install(other.key), /before the installed one/);
  await other.issue(-1);
  await assert.rejects(install(other.key, "--yes"), /valid only from/);
  await assert.rejects(follower.command("web", "uninstall"), /Browsers then refuse/);
  assert.equal(await sharedSerial(servers, pebble.root), installed);
  assert.equal((await follower.command("web", "uninstall", "--yes")).source, "web-ca");
});

test("a browser stays connected through three renewals, fails over, and names an expiry", async (t) => {
  const { pebble, servers, enable } = await startSite(t, 3, { ownNames: true, lifetimeS: 25 });
  const browser = await startBrowser(t, { roots: [pebble.root] });
  assert.deepEqual((await enable()).uncovered, []);
  const { invitation, bob } = await invite(t, servers);
  const page = await browser.open(invitation);
  await enterGeneral(page);
  const connections = async () => (await run("ss", ["-Htn", "state", "established", "dport", "443"])).match(/:\d{5}/g);
  const before = await connections();
  await waitFor("three renewals", () => pebble.issued() > 3, 120_000);
  assert.ok((await connections()).some((port) => before.includes(port)));
  await servers[0].kill();
  await converse(page, bob, "after a failover");

  await servers[1].command("web", "acme", "disable");
  await waitFor("the expiry", async () => !(await serial(servers[1], pebble.root)));
  assert.match((await servers[1].command("status")).warnings.join(), /accept the web certificate only/);
  // Unlike OpenSSL, Chromium accepts a certificate throughout its last second, and would then stay connected.
  const refusedAt = Date.now() + 1100;
  await waitFor("the end of that second", () => Date.now() > refusedAt);
  await browser.restart();
  const again = await browser.open(page.url());
  await again.getByText("last saw expired on").waitFor();
  await send(again, "queued");
  await enable();
  await bob.receive("queued");
});

test("an order passes a proxy and bad nonces, and a new cluster CA replaces its account", async (t) => {
  const credentials = new Set();
  const proxy = createServer().on("connect", ({ url, headers }, client) => {
    credentials.add(headers["proxy-authorization"]);
    client.write("HTTP/1.1 200 OK\r\n\r\n");
    pipeline(client, connectTcp(...url.split(":").reverse()), client, () => {});
  });
  defer(t, () => proxy.close());
  await once(proxy.listen(3128), "listening");
  const { pebble, servers, enable } = await startSite(t, 3, { badNonces: 50, more: `outbound_proxy = "http://a:b@${ROUTER}:3128"` });
  assert.equal((await servers[2].command("status")).role, "follower");
  await enable();
  const challenge = (token) => fetch(`http://${NAME}/.well-known/acme-challenge/${token}`).then((it) => it.text());
  const [first, answer] = [await sharedSerial(servers, pebble.root), await challenge("a".repeat(22))];
  assert.deepEqual([pebble.issued(), [...credentials], await challenge("<b>".repeat(9))], [1, [`Basic ${btoa("a:b")}`], ""]);
  // This begins the secret of every P-256 key in DER.
  await assertNowhere(servers, Buffer.from("306b0201010420", "hex"));
  await assertNowhere(servers, "key_pkcs8");

  await servers[0].command("ca", "rotate");
  await servers[0].command("ca", "rotate", "--finish", "--yes");
  await waitFor("a new certificate", async () => (await sharedSerial(servers, pebble.root)) !== first, 90_000);
  assert.notEqual(await challenge("a".repeat(22)), answer);
});

test("one certificate is issued although the leader is killed after each step", async (t) => {
  const { pebble, servers, enable } = await startSite(t, 3, { env: QUICK_RETRY });
  const steps = new Set(["sign-me-up", "order-plz", "chalZ", "finalize-order", "certZ"]);
  let restarted;
  pebble.intercept = async ({ url, socket }) => {
    await restarted;
    if (!steps.delete(url.split("/")[1])) return false;
    const leader = servers.find(({ ip }) => socket.remoteAddress.endsWith(`:${ip}`));
    restarted = leader.kill().then(() => leader.start());
    // The CA still gets the request, and its answer is lost.
    return false;
  };
  // The command fails if its server is one of those leaders.
  await enable().catch(() => {});
  await waitFor("all steps", () => steps.size === 0, 90_000);
  await sharedSerial(servers, pebble.root);
  assert.equal(pebble.issued(), 1);
});

test("a member's name that fails is left out, and added when it works", async (t) => {
  const { pebble, servers, enable } = await startSite(t, 2, { ownNames: true, env: QUICK_RETRY });
  await pebble.setAddress(`n2.${NAME}`, ROUTER);
  await assert.rejects(enable(), /cannot validate n2\.chat/);
  await sharedSerial(servers, pebble.root);
  await pebble.setAddress(`n2.${NAME}`, servers[1].ip);
  await sharedSerial(servers, pebble.root, `n2.${NAME}`);
  assert.equal(pebble.issued(), 2);
});

test("with a CA that fails or hangs, restarts cause no extra order", async (t) => {
  const { pebble, servers, enable } = await startSite(t, 1);
  const [[server], { bob }] = [servers, await invite(t, servers)];
  const limit = (response) => response.writeHead(429, { "retry-after": 86_400 }).end('{"type":"urn:ietf:params:acme:error:rateLimited"}');
  for (const [answer, reason, waitMs] of [[limit, /rateLimited/, 86e6], [() => true, /timed out/, 8e5]]) {
    let orders = 0;
    pebble.intercept = ({ url }, response) => url === "/order-plz" && ++orders && answer(response);
    await Promise.all([assert.rejects(enable(), reason), waitFor("the order", () => orders).then(() => bob.chat("send", "bob", "hello"))]);
    for (let restarts = 0; restarts < 20; restarts++) await server.kill().then(() => server.start());
    assert.ok((await server.command("web", "show")).acme.next_attempt_ms > Date.now() + waitMs);
    assert.equal(orders, 1);
  }
});

test("neither a malformed directory nor a dead order blocks the certificate", async (t) => {
  const { pebble, servers, enable } = await startSite(t, 1, { env: QUICK_RETRY });
  pebble.intercept = (_, response) => response.end('{"newNonce":"a b","newAccount":"a b","newOrder":"a b"}');
  await assert.rejects(enable(), /malformed/);
  let dead;
  pebble.intercept = ({ url }, response) => url.includes("my-order") && url === (dead ??= url) && response.writeHead(404).end();
  await sharedSerial(servers, pebble.root);
});
