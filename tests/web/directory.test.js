// A real OpenLDAP and a real Samba, under attack and over time. No browser takes part.

import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { run, startCluster, temporaryDirectory, waitFor } from "./harness.js";
import { enterLan, setNames } from "./support/lan.js";
import { NOT_CHECKED, WRONG, account, bind } from "./support/sign_in.js";
import { BASE, SECRET, startSamba, startSlapd } from "./support/sources.js";

await enterLan();
await setNames([]);

const [SCHOOL, HOME, CAFE] = ["127.0.1.1", "127.0.1.2", "127.0.1.3"];
const RESUME_LOGINS = 38;

/** Tries a wrong password, and returns the refusal. */
const guess = (t, node, name, more) => bind(t, node, name, { password: "guess", ...more }).then(assert.fail, (error) => error);

async function restart(cluster) {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await Promise.all(cluster.nodes.map((node) => node.start()));
  for (const node of cluster.nodes) await waitFor("a majority", () => node.command("account", "list").catch(() => {}));
}

test("guessing at OpenLDAP", async (t) => {
  const pupils = Array.from({ length: 60 }, (_, number) => `pupil${number}`);
  const cluster = await startCluster(t, { nodes: 3 });
  const slapd = await startSlapd(t, [...pupils, "head", "ann", "bob", "cy"]);
  const [node, other] = cluster.nodes;
  const binds = (name) => slapd.process.stderrText.match(new RegExp(`BIND dn="uid=${name},.* method`, "g"))?.length ?? 0;
  await slapd.set(node);
  const head = await bind(t, node, "head", { from: SCHOOL });
  await node.command("account", "promote", "head");

  await t.test("only the login that creates the account is a first login", async (t) => {
    assert.equal(head.first_login, true);
    assert.ok(!(await bind(t, node, "head", { from: SCHOOL })).first_login);
  });

  await t.test("a guesser at the school's address locks nobody out of a known device or network", async (t) => {
    await bind(t, node, "head", { from: HOME });
    const lockOut = async () => {
      for (let count = 0; count < 4; count++) await guess(t, cluster.nodes[count % 3], "head", { from: SCHOOL });
      await assert.rejects(bind(t, node, "head", { from: CAFE }), NOT_CHECKED);
    };
    await lockOut();
    await head.ask("reauthenticate", { password: SECRET });
    await lockOut();
    await bind(t, other, "head", { from: HOME });
  });

  await t.test("no reply shows which names exist, and no unchecked password is called wrong", async (t) => {
    await bind(t, node, "ann", { from: HOME });
    const replies = async (name) => {
      const spellings = [name, `${name}@nowhere`, ` ${name.toUpperCase()}`, `SCHOOL\\${name}`, `${name}  `];
      const texts = [];
      for (const [at, spelling] of spellings.entries()) {
        const { code, text } = await guess(t, node, spelling, { from: at < 3 ? CAFE : HOME });
        texts.push([code, text]);
      }
      return texts;
    };
    const [existing, unknown] = await Promise.all([replies("ann"), replies("nobody")]);
    assert.deepEqual(existing, unknown);
    assert.deepEqual(existing.map(([code]) => code), [WRONG, WRONG, WRONG, NOT_CHECKED, NOT_CHECKED].map(({ code }) => code));
    await assert.rejects(bind(t, other, "ann   ", { from: CAFE }), NOT_CHECKED);
  });

  await t.test("trying many names pauses few, warns with the address, and an administrator resumes them", async (t) => {
    await Promise.all(pupils.map(async (name) => {
      for (let count = 0; count < 3; count++) await guess(t, node, name, { from: SCHOOL });
    }));
    await bind(t, node, "bob", { from: SCHOOL });

    const { problems, paused } = await head.ask("health");
    assert.match(problems.join(), /Somebody at 127\.0\.1\.1 is guessing passwords/);
    assert.match((await node.command("status")).warnings.join(), /127\.0\.1\.1/);
    assert.match(node.log, /many wrong directory passwords.*127\.0\.1\.1/);
    assert.ok(paused && !node.log.includes("guess\""));

    // A pupil who was attacked waits for a few seconds at the guesser's address, and not at all elsewhere.
    const [atSchool, ...others] = pupils.toSorted((one, another) => binds(one) - binds(another));
    await bind(t, node, atSchool, { from: SCHOOL }).catch(async ({ retry_ms }) => {
      assert.ok(retry_ms <= 10_000);
      await delay(retry_ms);
      await bind(t, node, atSchool, { from: SCHOOL });
    });
    const outcomes = await Promise.allSettled(others.map((name) => bind(t, other, name, { from: CAFE })));
    const locked = others.filter((_, at) => outcomes[at].status === "rejected");
    assert.ok(locked.length <= 6, `${locked} are locked out`);

    await head.write("administer", { act: RESUME_LOGINS });
    await Promise.all([...locked, "ann"].map((name) => bind(t, other, name, { from: CAFE })));
    assert.equal((await head.ask("health")).problems?.join().includes("guessing") ?? false, false);
  });

  await t.test("simultaneous guesses at all servers, and restarts, get no more than three binds", async (t) => {
    for (let round = 0; round < 2; round++) {
      await Promise.all([...cluster.nodes, ...cluster.nodes].map((at) => guess(t, at, "cy", { from: CAFE })));
      await restart(cluster);
    }
    assert.equal(binds("cy"), 3);
  });
});

test("following OpenLDAP", async (t) => {
  const cluster = await startCluster(t);
  const slapd = await startSlapd(t, ["ann", "bob", "cy", "di", "eve", "fay", "gus", "hal", "ida", "jo"]);
  const [node] = cluster.nodes;
  const change = (name, attribute, value) => slapd.modify(`dn: uid=${name},${BASE}\nchangetype: modify\nreplace: ${attribute}${value === undefined ? "" : `\n${attribute}:: ${Buffer.from(value).toString("base64")}`}`);
  const sync = () => node.command("sign-in", "ldap", "sync", "--yes");
  const audit = async () => JSON.stringify(await node.command("audit"));
  await cluster.user("eve");
  await slapd.set(node);

  await t.test("a first login gets another name only after a collision, and never a colleague's", async (t) => {
    assert.equal((await bind(t, node, "ann", { name: "bob" })).username, "ann");
    for (const name of ["bob", "BOB", "ｂｏｂ"]) await assert.rejects(bind(t, node, "eve", { name }), /name/);
    assert.equal((await bind(t, node, "eve", { name: "evelyn" })).username, "evelyn");
    assert.equal((await bind(t, node, "bob")).username, "bob");
    assert.match(await audit(), /evelyn logged in for the first time, with the organisation account eve/);
    assert.equal((await account(node, "evelyn")).source_name, "eve");
  });

  await t.test("locked and expired accounts lose their sessions, and return", async (t) => {
    for (const [name, attribute, value] of [["cy", "pwdAccountLockedTime", "000001010000Z"], ["di", "pwdEndTime", "20200101000000Z"]]) {
      const session = await bind(t, node, name);
      await change(name, attribute, value);
      await sync();
      assert.ok((await account(node, name)).suspended, attribute);
      await assert.rejects(session.send(name, "still here"));
      await change(name, attribute);
      assert.equal((await bind(t, node, name)).user, session.user);
    }
  });

  await t.test("a lockout that somebody has caused at the directory logs nobody out", async (t) => {
    const session = await bind(t, node, "fay");
    for (let count = 0; count < 8; count++) await run("ldapwhoami", ["-x", "-H", "ldap://127.0.0.1", "-D", `uid=fay,${BASE}`, "-w", "guess"]).catch(() => {});
    await assert.rejects(bind(t, node, "fay", { device: session.device }), /may have locked this account/);
    await sync();
    await session.send("fay", "still here");
  });

  await t.test("display names are repaired, and changed names are followed", async (t) => {
    await change("gus", "displayName", " Gustave\u0301\u200e\tBerg ");
    const { user, nickname } = await bind(t, node, "gus");
    assert.equal(nickname, "Gustavé Berg");
    await change("gus", "displayName", "Gustav Dahl");
    await slapd.modify(`dn: uid=gus,${BASE}\nchangetype: modrdn\nnewrdn: uid=gdahl\ndeleteoldrdn: 1`);
    await sync();
    const renamed = await account(node, "gdahl");
    assert.deepEqual([renamed.user_id, renamed.nickname], [user, "Gustav Dahl"]);
  });

  await t.test("the search may be anonymous, or use a client certificate", async (t) => {
    const withoutAccount = { "bind-dn": [], "password-file": [] };
    await slapd.set(node, withoutAccount);
    await bind(t, node, "hal");

    await assert.rejects(slapd.set(node, { ...withoutAccount, "cert-file": slapd.file("cert"), "key-file": slapd.file("ca.key") }), /does not fit/);
    await slapd.set(node, { ...withoutAccount, "cert-file": slapd.file("cert"), "key-file": slapd.file("key") });
    await restart(cluster);
    const certificateBinds = () => slapd.process.stderrText.match(/BIND dn="cn=localhost" mech=EXTERNAL/g).length;
    const before = certificateBinds();
    await bind(t, node, "hal");
    await waitFor("a bind with the certificate", () => certificateBinds() > before);
  });

  await t.test("people from Mattermost reach their own accounts, by name or by id", async (t) => {
    const entry = await run("ldapsearch", ["-xLLL", "-H", "ldap://127.0.0.1", "-b", BASE, "uid=jo", "entryUUID"]);
    const user = (username, auth_data) => ({ type: "user", user: { username, email: `${username}@example.org`, auth_service: "ldap", auth_data } });
    const post = { channel_members: ["ida.mm", "jo"], user: "jo", message: "from Mattermost", create_at: 1_700_000_000_000 };
    const lines = [{ type: "version", version: 1 }, user("ida.mm", "Ida"), user("jo", entry.match(/entryUUID: (\S+)/)[1]), { type: "direct_post", direct_post: post }];
    const file = join(await temporaryDirectory(t), "export.jsonl");
    await writeFile(file, lines.map((line) => `${JSON.stringify(line)}\n`).join(""));
    await node.command("import", "--from=mattermost", file, "--yes");

    assert.deepEqual(await (await bind(t, node, "ida")).texts("jo"), ["from Mattermost"]);
    assert.deepEqual(await (await bind(t, node, "jo")).texts("ida.mm"), ["from Mattermost"]);
  });
});

// Provisioning sets the owners of files.
test("Samba", { skip: !/4294967295/.test(await readFile("/proc/self/uid_map")) && "needs root" }, async (t) => {
  const samba = await startSamba(t, ["ann", "bob", "cy"]);
  const cluster = await startCluster(t);
  const [node] = cluster.nodes;
  const bindDirectly = (name, password) => run("env", ["LDAPTLS_REQCERT=never", "ldapsearch", "-x", "-H", "ldaps://127.0.0.1", "-s", "base", "-D", `${name}@example.org`, "-w", password]);
  await samba.tool("domain", "passwordsettings", "set", "--account-lockout-threshold=5");
  await samba.set(node);

  await t.test("guesses between restarts do not lock the account in the domain", async (t) => {
    for (let round = 0; round < 3; round++) {
      await Promise.all(["ann", "EXAMPLE\\ann", "ann@example.org"].map((name) => guess(t, node, name)));
      await restart(cluster);
    }
    await bindDirectly("ann", SECRET);
  });

  await t.test("an expired account loses its sessions, and one that guesses have locked keeps them", async (t) => {
    const [bob, cy] = [await bind(t, node, "bob"), await bind(t, node, "cy")];
    await samba.tool("user", "setexpiry", "bob", "--days=0");
    for (let count = 0; count < 5; count++) await bindDirectly("cy", "guess").catch(() => {});
    await assert.rejects(bind(t, node, "cy", { device: cy.device }), /may have locked this account/);

    await node.command("sign-in", "ldap", "sync", "--yes");
    await assert.rejects(bob.ask("devices"));
    await cy.ask("devices");
  });
});
