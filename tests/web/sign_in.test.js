// Logins with real directories, a real provider and oathtool. SAMIRA_TEST_SCREENSHOTS names a directory for pictures.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { test } from "node:test";
import { createServer } from "node:tls";

import { generateKeyPair } from "jose";

import { Client, PASSWORD, PHONE, conversations, defer, logIn, look, passwordHash, program, signUp, startBrowser, startCluster, temporaryDirectory, waitFor } from "./harness.js";
import { startWindow } from "./support/desktop.js";
import { enterLan, setNames } from "./support/lan.js";
import { ENROLMENT_NEEDED, OTP_NEEDED, PASSWORD_NEEDED, WRONG, account, authorize, bind, button, enter, newChat, otp, signIn } from "./support/sign_in.js";
import { BASE, SECRET, makeFiles, startProvider, startSamba, startSlapd } from "./support/sources.js";

await enterLan();
await setNames([]);

const password = passwordHash(PASSWORD);

async function legacyRefusal(node, username) {
  const socket = connect(node.port, node.listenHost);
  socket.write(JSON.stringify({ client_id: "test" }));
  await once(socket, "data");
  socket.write(JSON.stringify({ action: "login", username, password }));
  return String(await once(socket, "data").finally(() => socket.destroy()));
}

/** Logs ann in with the browser, `chat` and the desktop client. */
async function useAllClients(t, { url, nodes: [node] }) {
  const [page, { client_link }] = [await (await startBrowser(t, PHONE)).open(url), await node.command("status")];
  await page.getByText("Log in with your school account").waitFor();
  await look(page, "directory");
  await logIn(page, "ann", SECRET);
  await (await newChat(t, client_link))(["login", "ann", "--directory"], SECRET);
  await node.command("policy", "name", "Fjord School");
  const window = await startWindow(t, ["--data-dir", await temporaryDirectory(t), "--connect", client_link]);
  await window.waitForTitle("Fjord School");
  await window.say(`ann\t${SECRET}`);
  await waitFor("three devices", async () => (await account(node, "ann")).devices === 3);
  return page;
}

test("OpenLDAP", async (t) => {
  const cluster = await startCluster(t, { nodes: 3, env: { SAMIRA_LOG_FILTER: "debug" } });
  const [slapd, [node, other]] = [await startSlapd(t, ["ann", "bob", "cy", "di", "admin"]), cluster.nodes];
  const [admin, bob, dinah] = [await cluster.user("admin"), await cluster.user("bob"), await cluster.user("dinah")];
  await node.command("account", "promote", "admin");

  await t.test("a wrong setting is named, and not stored", async (t) => {
    const wrong = { url: "ldaps://localhost:1", "ca-file": (await makeFiles(t))("ca"), "bind-dn": `uid=x,${BASE}`, base: "dc=org", filter: "(uid=", "id-attribute": "objectGUID", preset: "active-directory" };
    for (const [name, value] of Object.entries(wrong)) await assert.rejects(slapd.set(node, { [name]: value }), new RegExp(`check .*--${name}`));
    await assert.rejects(slapd.set(node, { url: "ldaps://127.0.0.1" }), /not valid for name/);
    await assert.rejects(bind(t, node, "ann"), /turned off/);
  });

  await t.test("a hostile directory stops no node", async (t) => {
    const nest = (levels) => Buffer.from(Array.from({ length: levels }, (_, at) => `3082${((levels - at - 1) * 4).toString(16).padStart(4, "0")}`).join(""), "hex");
    const replies = [nest(1), nest(8190), Buffer.concat([Buffer.from("30847fffffff", "hex"), Buffer.alloc(1 << 20)])];
    const server = createServer({ key: await readFile(slapd.file("key")), cert: await readFile(slapd.file("cert")) }, (socket) => socket.on("error", () => {}).resume().write(replies.pop()));
    await once(server.listen(0), "listening");
    defer(t, () => server.close());
    while (replies.length) await assert.rejects(slapd.set(node, { url: `ldaps://localhost:${server.address().port}` }), /no valid reply/);
    assert.doesNotMatch(node.log, /panicked|This is a bug/);
  });

  await slapd.set(node, { url: ["ldap://localhost", "ldaps://localhost"] });
  const page = await useAllClients(t, cluster);

  await t.test("empty passwords and filters are refused, and only three guesses reach the directory", async (t) => {
    await assert.rejects(cluster.user("cy"), /invitation/);
    await Promise.all([["ann", { password: "" }], ["*"], ["an*"], ["a)(uid=*"], ["ann\0"]].map((args) => assert.rejects(bind(t, node, ...args), WRONG)));
    await Promise.allSettled(["cy", "CY", " cy", "Cy", "cY", "x\\cy"].map((name) => bind(t, node, name, { password: "guess" })));
    await assert.rejects(bind(t, other, "cy"), /too many wrong passwords/);
    await assert.rejects(bind(t, other, "cy  "), /too many wrong passwords/);
    assert.equal(slapd.process.stderrText.match(/BIND dn="uid=cy/g).length, 3);
  });

  await t.test("a person with the same name gets another account, and keeps it after a rename", async (t) => {
    await assert.rejects(bind(t, node, "admin"), /name/);
    const first = await bind(t, node, "admin", { name: "adam" });
    await slapd.modify(`dn: uid=admin,${BASE}\nchangetype: modrdn\nnewrdn: uid=ada\ndeleteoldrdn: 1`);
    assert.deepEqual([first.user === admin.id, first.admin, (await bind(t, other, "ada")).user], [false, undefined, first.user]);
    await first.ask("reauthenticate", { password: SECRET });
    await assert.rejects(first.ask("reauthenticate", { password: "" }), /wrong password/);
  });

  await t.test("a linked account keeps its history, and loses its password in every dialect", async (t) => {
    await assert.rejects(node.command("account", "link", "--yes", "admin=di"), /must keep a local/);
    await assert.rejects(node.command("account", "link", "--yes", "bob", "dinah=typo"), /bob +linked to[^]*dinah: the directory has nobody/);
    await assert.rejects(bob.ask("devices"));
    for (const how of ["login", "sign_in"]) await assert.rejects(signIn(t, other, { username: "bob", password }, how), WRONG);
    assert.match(await legacyRefusal(node, "bob"), /invalid|incorrect/i);
    await assert.rejects(node.command("account", "reset", "bob"), /no password here/);
    const invitation = (await node.command("account", "reset", "dinah")).link.slice(-26);
    assert.deepEqual([(await bind(t, other, "bob")).user, (await bind(t, other, "di", { invitation })).user], [bob.id, dinah.id]);
  });

  await t.test("an export keeps the links, and the theft procedure ends them", async (t) => {
    const [copy] = (await startCluster(t)).nodes;
    await node.command("export", slapd.file("export"));
    await copy.command("import", "--from=samira", slapd.file("export"), "--yes");
    await slapd.set(copy);
    assert.equal((await bind(t, copy, "di")).username, "dinah");
    await copy.command("account", "revoke-all", "--yes");
    await assert.rejects(bind(t, copy, "bob"), /name/);
  });

  await t.test("a wrong base or an outage suspends nobody, and chat goes on", async (t) => {
    await slapd.set(node, { base: `uid=service,${BASE}` });
    await assert.rejects(node.command("sign-in", "ldap", "sync"), /does not list: bob, dinah, ann, adam/);
    assert.ok(cluster.nodes.every(({ log }) => !log.includes("w0rd")));
    slapd.process.kill("SIGSTOP");
    await node.kill();
    await Promise.all([assert.rejects(other.command("sign-in", "ldap", "sync", "--yes"), /timed out|majority/), admin.send("ann", "still here")]);
    await page.getByText("still here").first().waitFor();
    await node.start();
    await Promise.all([assert.rejects(bind(t, other, "ann"), /directory is not answering/), assert.rejects(other.command("doctor"), ({ stdout }) => /"ldap:[^"]*timed out/.test(stdout))]);
    assert.match((await other.command("status")).warnings.join(), /timed out; check --url/);
    await (await newChat(t, (await other.command("account", "login-link", "bob")).steps[0].result))(["login"]);
  });
});

// Provisioning sets the owners of files.
test("Active Directory: a disabled entry loses its sessions, and returns", { skip: !/4294967295/.test(await readFile("/proc/self/uid_map")) && "needs root" }, async (t) => {
  const [samba, cluster] = [await startSamba(t, ["ann", "bob"]), await startCluster(t, { env: { SAMIRA_TEST_SOURCES_INTERVAL_MS: 500 } })];
  const [node] = cluster.nodes;
  await samba.set(node);
  await useAllClients(t, cluster);
  const bob = await bind(t, node, "bob@example.org");
  await samba.tool("user", "disable", "bob");
  await waitFor("the suspension", async () => (await account(node, "bob")).suspended);
  await assert.rejects(bob.ask("devices"));
  await node.command("account", "suspend", "ann");
  await samba.tool("user", "enable", "bob");
  await waitFor("its end", async () => !(await account(node, "bob")).suspended);
  assert.deepEqual([(await bind(t, node, "EXAMPLE\\Bob")).user, (await account(node, "ann")).suspended], [bob.user, true]);
});

test("OpenID Connect", async (t) => {
  const file = await makeFiles(t);
  await writeFile(file("clock"), new BigInt64Array(1));
  const env = { SAMIRA_TEST_SOURCES_INTERVAL_MS: 500, LD_PRELOAD: program("libclockfaults.so"), CLOCKFAULTS_FILE: file("clock") };
  const cluster = await startCluster(t, { nodes: 3, args: ["--outbound-ca", file("ca")], env });
  const [provider, [first, node]] = [await startProvider(t, file, `${cluster.url}/`), cluster.nodes];
  await cluster.user("ann");
  await assert.rejects(provider.set(node, { "client-id": "other" }), /check --client-id/);
  await assert.rejects(provider.set(node, { issuer: "https://localhost/other" }), /check --issuer/);
  await provider.set(node, { days: 5 });
  const browser = await startBrowser(t, { roots: [file("ca")] });
  const page = await browser.open(cluster.url);
  await page.getByText("Log in with Acme ID").waitFor();
  await look(page, "provider");

  await t.test("a wrong state, token or claim is refused, and appends no entry", async (t) => {
    const { last_log } = await node.command("status");
    await page.goto(`${cluster.url}/?code=stolen&state=forged`);
    await page.getByText("not started in this tab").waitFor();
    await authorize(page, "guest");
    await page.getByText("may not use this chat").waitFor();
    const client = await Client.connect(t, first);
    const forgeries = [[{ nonce: "x" }, /nonce/], [{ iss: "https://x" }, /issuer/], [{ aud: "x" }, /audience/], [{ azp: "x" }, /another client/], [{ exp: 1 }, /expired/], [{ sub: "ann" }, /subject/]];
    for (const [forged, reason] of [...forgeries, [{ key: (await generateKeyPair("RS256")).privateKey }, /signature/i]]) {
      provider.forged = forged;
      const { url, secret: verifier } = await client.ask("challenge", { url: `${cluster.url}/` });
      const back = new URL((await page.request.get(url, { maxRedirects: 0, ignoreHTTPSErrors: true })).headers().location);
      await assert.rejects(client.ask("sign_in", { method: 2, password: back.searchParams.get("code"), verifier, url: `${cluster.url}/` }), { code: 238 });
      assert.match((await first.command("status")).warnings.join(), reason);
    }
    await assert.rejects(client.ask("challenge", { url: "https://evil.example/" }), /to log in this way/);
    assert.equal((await node.command("status")).last_log, last_log);
  });

  await t.test("a login survives new keys and the death of its node, and links the other clients", async (t) => {
    provider.forged = undefined;
    await Promise.all([provider.rotateKeys(), browser.context.clearCookies(), page.evaluate(() => navigator.serviceWorker.ready)]);
    await authorize(page, "ann", () => first.kill());
    await enter(page, "Username for this chat", "annie");
    await button(page, "Settings").click();
    const newLink = async () => {
      await button(page, "Link a device").click();
      const link = await page.getByRole("figure", { name: "Login link" }).textContent();
      await look(page, "link");
      return page.keyboard.press("Escape").then(() => link);
    };
    const link = await newLink();
    await (await newChat(t, link))(["login"]);
    await assert.rejects((await newChat(t, link))(["login"]), /link/);
    const window = await startWindow(t, ["--data-dir", await temporaryDirectory(t), "--connect", await newLink()]);
    await waitFor("three devices", async () => (await window.press("Return"), await account(node, "annie")).devices === 3);
  });

  await t.test("the provider's cookie does not confirm a password", async (t) => {
    await node.command("account", "promote", "annie");
    const client = await Client.connect(t, node);
    const logIn = async (forged, reauthenticate) => {
      provider.forged = forged;
      const challenge = await client.ask("challenge", { url: `${cluster.url}/`, reauthenticate });
      const url = new URL(challenge.url);
      assert.equal(url.searchParams.get("max_age") === "0", reauthenticate);
      // Whoever sits at the browser can remove the parameters that make the provider ask.
      if (reauthenticate) ["max_age", "prompt"].forEach((name) => url.searchParams.delete(name));
      const back = new URL((await page.request.get(url.href, { maxRedirects: 0, ignoreHTTPSErrors: true })).headers().location);
      return signIn(t, node, { method: 2, password: back.searchParams.get("code"), verifier: challenge.secret, url: `${cluster.url}/` });
    };
    const anHourAgo = Math.floor(Date.now() / 1000) - 3600;
    for (const [forged, reauthenticate] of [[undefined, true], [{ auth_time: anHourAgo }, false]]) {
      const session = await logIn(forged, reauthenticate);
      await assert.rejects(session.ask("login_link"), PASSWORD_NEEDED);
      await assert.rejects(session.write("administer", { act: 1, user: 1 }), PASSWORD_NEEDED);
      await session.ask("logout");
    }
    const session = await logIn(undefined, false);
    await session.write("administer", { act: 1, user: 1 });
    await session.ask("logout");
  });

  await t.test("logins expire only while the provider answers", async () => {
    let [{ handle }, requests] = [provider, 0];
    provider.handle = (_, response) => response.writeHead(503).end(`${requests++}`);
    await waitFor("the outage", () => requests > 0);
    await writeFile(file("clock"), BigInt64Array.of(6n * 86_400n * 10n ** 9n), { flag: "r+" });
    await node.command("confirm-date", "--yes");
    requests = 0;
    await waitFor("eight passes", () => requests > 8);
    assert.equal((await account(node, "annie")).devices, 3);
    provider.handle = handle;
    await waitFor("the expiry", async () => (await account(node, "annie")).devices === 0);
  });
});

test("two-factor authentication", async (t) => {
  const cluster = await startCluster(t, { nodes: 3 });
  const [node, other] = cluster.nodes;
  const ann = (at, more, how) => signIn(t, at, { username: "ann", password, ...more }, how);
  const enrol = async (page) => {
    const [secret] = (await page.getByText("enter the key").textContent()).replaceAll(" ", "").match(/[A-Z2-7]{32}/);
    await look(page, "enrol");
    await enter(page, "Code", await otp(secret));
    const codes = (await page.getByRole("figure", { name: "Recovery codes" }).textContent()).split("\n");
    return look(page, "codes").then(() => ({ secret, codes }));
  };
  const page = await (await startBrowser(t, PHONE)).open(cluster.url);
  await signUp(page, "ann");
  const earlier = await cluster.device("ann");
  for (const label of ["Settings", "Two-factor authentication", "Turn on"]) await button(page, label).click();
  await enter(page, "Password", PASSWORD);
  const { secret, codes } = await enrol(page);
  await assert.rejects(earlier.ask("devices"));
  assert.match(JSON.stringify(await node.command("audit")), /ann turned on two-factor authentication/);

  await t.test("a code that is sent to two nodes at once logs in once", async () => {
    for (const code of [await otp(secret, 1), codes.pop().toUpperCase()]) {
      const outcomes = await Promise.allSettled([node, other].map((at) => ann(at, { otp: code })));
      assert.deepEqual(outcomes.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
    }
  });

  await t.test("a login link ends with the device that has made it", async () => {
    const device = await ann(node, { otp: codes.pop() });
    const { secret } = await device.ask("login_link");
    await device.ask("logout");
    await assert.rejects(ann(other, { method: 3, password: secret }), /link/);
  });

  await t.test("five wrong codes lock all nodes, but not the recovery codes", async (t) => {
    await ann(node, { otp: codes.pop() });
    for (let count = 0; count < 5; count++) await assert.rejects(ann(node, { otp: "1" }), /is wrong/);
    await assert.rejects(ann(other, { otp: await otp(secret, 1) }), /too many/);
    const chat = await newChat(t, (await node.command("status")).client_link);
    await chat(["login", "ann"], `${PASSWORD}\n${codes.pop()}`);
    assert.equal((await chat(["two-factor"])).recovery_codes, codes.length);
  });

  await t.test("neither a reset link nor a new secret replaces the code", async () => {
    await assert.rejects(ann(node, { secret: "A".repeat(32), otp: await otp("A".repeat(32), 1) }), OTP_NEEDED);
    await assert.rejects(ann(node, { remove: true }), OTP_NEEDED);
    const invitation = (await node.command("account", "reset", "ann")).link.slice(-26);
    await assert.rejects(ann(node, { method: 3, password: invitation }), /link/);
    await assert.rejects(signIn(t, node, { invitation, new_password: password }, "reset"), OTP_NEEDED);
    await page.getByLabel("Username").fill("ann");
    await enter(page, "Password", PASSWORD);
    await enter(page, "Code", codes.pop());
    await page.getByText("Your password was reset").first().waitFor();
  });

  await t.test("the policy allows nothing but enrolment", async (t) => {
    await node.command("policy", "set", "two-factor", "everybody");
    await assert.rejects(cluster.user("bob"), ENROLMENT_NEEDED);
    const page = await (await startBrowser(t)).open(cluster.url);
    await page.getByLabel("Username", { exact: true }).fill("cy");
    await enter(page, "Password", PASSWORD);
    await enrol(page);
    await conversations(page).waitFor();
  });

  await t.test("a required factor stays until its device has replaced it", async () => {
    const [{ device }, secret] = [await ann(node, { otp: codes.pop() }), "B".repeat(32)];
    await assert.rejects(ann(node, { device, remove: true, otp: codes.pop() }), ENROLMENT_NEEDED);
    await assert.rejects(ann(other, { secret, otp: await otp(secret) }), OTP_NEEDED);
    await ann(other, { device, secret, otp: await otp(secret) });
  });

  await t.test("no dialect opens a session with a password alone, with or without a quorum", async () => {
    for (const dead of [[], cluster.nodes.slice(1)]) {
      await Promise.all(dead.map((it) => it.kill()));
      await Promise.all([["ann", OTP_NEEDED], ["bob", ENROLMENT_NEEDED]].map(async ([username, refusal]) => {
        const client = await Client.connect(t, node);
        await assert.rejects(client.authenticate("login", username), refusal);
        await assert.rejects(client.ask("sync"), /log/);
        assert.match(await legacyRefusal(node, username), /two-factor/);
      }));
    }
  });
});
