// `node packages.js PACKAGE SYSTEM`: follows docs/operations/install.md on three blank machines. `cargo xtask dist --test`
// runs it. It is too slow for CI, because it needs the release build.

import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { PASSWORD, message, openConversation, run, send, signUp, startBrowser, temporaryDirectory, waitFor } from "./harness.js";
import { HOST, startMachines } from "./support/containers.js";
import { startPebble } from "./support/pebble.js";

const [PACKAGE, SYSTEM] = process.argv.slice(2);

/** Puts the package into a directory as `old.deb`, and with a higher version as `new.deb`. Returns the path of its `chat`. */
async function prepare(directory) {
  const tree = join(directory, "tree");
  await copyFile(PACKAGE, join(directory, "old.deb"));
  await run("dpkg-deb", ["--raw-extract", PACKAGE, tree]);
  await run("sed", ["--in-place", "s/^Version:.*/&+1/", join(tree, "DEBIAN/control")]);
  await run("dpkg-deb", ["-Znone", "--build", tree, join(directory, "new.deb")]);
  await run("chmod", ["a+rX", directory]);
  return join(tree, "usr/bin/samira-chat");
}

const fails = (running, text) => assert.rejects(running, ({ stdout }) => stdout.includes(text) || assert.fail(stdout));
const status = async (machine) => JSON.parse(await machine.shell("samira-node status --json"));
const pid = async (machine) => Number(await machine.shell("systemctl show --value --property=MainPID samira"));
const nextLine = (printed) => printed.match(/sudo samira-node setup --join \S+/)[0];

test("three blank machines become a cluster", async (t) => {
  const shared = await temporaryDirectory(t);
  const chatProgram = await prepare(shared);
  const machines = await startMachines(t, SYSTEM, shared, ["n1", "n2", "n3"]);
  const [first, second, third] = machines;
  for (const machine of machines) assert.match(await machine.shell("apt-get install --yes /packages/old.deb"), /samira-node setup/);
  const welcome = await first.shell("sudo samira-node setup");
  t.diagnostic(welcome);

  await t.test("a failed check or a wrong link leaves the machine unchanged", async () => {
    const files = () => second.shell("find /etc /var/lib -path '*samira*' -o -name .doctor");
    const before = await files();
    await fails(second.shell("samira-node setup --listen 192.0.2.1:5555"), "nothing was changed: cannot listen");
    await fails(second.shell("samira-node setup --domain chat.example.org"), "does not resolve");
    await fails(second.shell(nextLine(welcome).replace(/.{8}$/, "aaaaaaaa")), "unknown join code");
    assert.equal(await files(), before);
  });

  await t.test("each server prints the line for the next, and can be set up again", async () => {
    const line = nextLine(await second.shell(nextLine(welcome)));
    assert.match(await third.shell(line), /There are 3 servers/);
    const before = await pid(third);
    assert.match(await third.shell(line), /There are 3 servers/);
    assert.equal(await pid(third), before);
    assert.equal(await third.shell("stat --format='%F %U' /var/lib/samira"), "directory samira\n");
    await waitFor("a backup", async () => (await status(third)).backups.newest);
    assert.equal(await third.shell("systemctl show --value --property=NRestarts samira"), "0\n");
  });

  const root = join(shared, "root.pem");
  const [, link] = welcome.match(/keep it secret:\s+(\S+)/);
  const saveRoot = async () => writeFile(root, new X509Certificate(Buffer.from(await (await fetch(`http://${first.address}:5555/root.crt`)).arrayBuffer())).toString());
  await saveRoot();
  // The rule stands in for multicast DNS.
  const browser = await startBrowser(t, { roots: [root], args: [`--host-resolver-rules=MAP *.local ${first.address}`] });
  const page = await browser.open(link);
  await t.test("the link creates the administrator, who writes in a browser", async () => {
    await signUp(page, "ann");
    await openConversation(page, "General");
    await send(page, "Hello, lab");
  });

  await t.test("a rolling upgrade under load fails no write", async () => {
    const { client_link, needs_administrator } = await status(first);
    assert.ok(!needs_administrator);
    const options = ["--connect", client_link, "--data-dir", join(shared, "profile")];
    const chat = (...words) => run(chatProgram, [...options, ...words], { env: { SAMIRA_PASSWORD: PASSWORD } });
    await assert.rejects(chat("signup", "bob"), /invitation/);
    await chat("login", "ann");
    await chat("admin", "policy", "set", "signup", "open");
    await chat("logout");
    await chat("signup", "bob");
    const sent = ["Hello, lab"];
    let isUpgraded = false;
    const load = async () => {
      while (!isUpgraded) await chat("send", "room:General", sent[sent.push(`load ${sent.length}`) - 1]);
    };
    const upgrade = async () => {
      for (const machine of machines) {
        const before = await pid(machine);
        await machine.shell("apt-get install --yes /packages/new.deb");
        assert.ok(![0, before].includes(await pid(machine)), "the server was not restarted");
      }
    };
    await Promise.all([load(), upgrade().finally(() => (isUpgraded = true))]);
    const history = (await chat("history", "room:General", "--number", "100000", "--json")).trim().split("\n").map(JSON.parse);
    assert.deepEqual(history.filter(({ type }) => type === "message").map(({ text }) => text), sent);
    await message(page, sent.at(-1)).waitFor();
    t.diagnostic(`${sent.length - 1} messages were sent during the upgrade`);
  });

  await t.test("after replacing every server and restoring the default backup, the browser carries on", async () => {
    const [, passphrase] = welcome.match(/without it:\s+(\S+)/);
    const options = ["--data-dir", join(shared, "profile")];
    await run(chatProgram, [...options, "send", "room:General", "--file", root]);
    await first.shell("samira-node invite create && samira-node account add alerts --bot");
    const wipe = (machine) => machine.shell("systemctl stop samira; rm -rf /var/lib/samira /etc/samira");
    const add = async (machine, member) => machine.shell(nextLine(await member.shell("samira-node join-code")));
    for (const machine of machines) {
      await wipe(machine);
      await machine.shell("rm -rf /var/lib/samira-backups");
      assert.doesNotMatch(await add(machine, machine === first ? second : first), /WRITE DOWN/);
    }
    const backup = await waitFor("a backup", async () => (await status(first)).backups.newest);
    assert.equal(await first.shell("find /var/lib/samira/files -type f -links 2 | wc -l"), "1\n");

    for (const machine of machines) await wipe(machine);
    t.diagnostic(await first.shell(`echo ${passphrase} | samira-node restore ${backup.file} --passphrase-file - --yes`));
    assert.doesNotMatch(await first.shell("samira-node setup"), /WRITE DOWN/);
    for (const machine of [second, third]) await add(machine, first);
    assert.match(await third.shell("samira-node files check"), /Intact: 1 file/);
    assert.match(await third.shell("samira-node account list"), /alerts/);
    await page.reload();
    await openConversation(page, "General");
    await send(page, "After the restore");
    await waitFor("the message", async () => (await third.shell("samira-node export | cat")).includes("After the restore"));
  });

  await t.test("a backup disk can be mounted, and a configuration error is not restarted", async () => {
    await third.shell("mount -t tmpfs -o mode=755 none /var/lib/samira-backups && systemctl restart samira");
    await waitFor("a backup on that disk", async () => (await status(third)).backups.newest && !(await status(third)).backups.on_data_disk);
    await third.shell("cd /etc/samira; install --mode=600 /etc/machine-id token; echo \"admin_http_token_file = '$PWD/token'\" >> server.toml");
    await fails(third.shell("samira-node check"), "Permission denied");
    await fails(third.shell("systemctl restart samira"), "failed");
    assert.equal(await third.shell("systemctl show --value --property=SubState samira"), "failed\n");
    await third.shell("chown samira /etc/samira/token && samira-node check && samira-node setup");
  });

  await t.test("root follows no link that the server's user has left in the data directory", async () => {
    await third.shell("systemctl stop samira; echo secret > /etc/victim; cd /var/lib/samira; mv log.mark /var/tmp");
    await third.shell("sudo -u samira ln -s /etc/victim /var/lib/samira/log.mark");
    await fails(third.shell("samira-node recover --yes"), "symbolic link");

    await third.shell("cd /var/lib/samira; mv log.mark link; mv /var/tmp/log.mark .; chown root .; systemctl start samira");
    assert.equal(await third.shell("stat --format=%U /etc/victim /var/lib/samira; cat /etc/victim"), "root\nsamira\nsecret\n");
  });

  await t.test("a purge stops the server, keeps its data, and chat goes on", async () => {
    assert.match(await first.shell("apt-get purge --yes samira"), /stay in \/var\/lib\/samira/);
    assert.equal(await pid(first), 0);
    await first.shell("test ! -e /etc/samira && test -f /var/lib/samira/state.db");
    await send(page, "Still here");
    await message(page, "Still here").filter({ hasNotText: "queued" }).waitFor();
    assert.match(await first.shell("apt-get install --yes /packages/new.deb"), /has the data of a server that is not running/);
    assert.match(await second.shell("samira-node members remove n1 --yes"), /2 servers vote/);
  });

  const pebble = await startPebble(t, HOST);
  await Promise.all([copyFile(pebble.apiRoot, join(shared, "api.pem")), copyFile(pebble.lego.EXEC_PATH, join(shared, "hook")), copyFile("/usr/bin/lego", join(shared, "lego"))]);
  const reinstall = (machine) =>
    machine.shell(`apt-get purge --yes samira; umount /var/lib/samira-backups; rm -rf /var/lib/samira*; apt-get install --yes /packages/old.deb
      echo ${first.address} chat.example.org >> /etc/hosts; mkdir -p /etc/samira /etc/ssl/certs; cp /packages/api.pem /etc/ssl/certs/ca-certificates.crt`);

  await t.test("setup --domain explains a failure, and then a browser signs up without a warning", async (t) => {
    await Promise.all(machines.map(reinstall));
    const setUp = () => first.shell(`sudo samira-node setup --domain chat.example.org --acme-directory ${pebble.directory}`);
    await pebble.setAddress("chat.example.org", third.address);
    await assert.rejects(setUp(), { stdout: /WRITE DOWN.*open port 80/s });
    await pebble.setAddress("chat.example.org", first.address);
    const printed = await setUp();
    t.diagnostic(printed + (await second.shell(nextLine(printed))));
    const browser = await startBrowser(t, { roots: [pebble.root], args: [`--host-resolver-rules=MAP chat.example.org ${second.address}`] });
    const page = await browser.open(printed.match(/https:..chat.example.org\/#\S+/)[0]);
    await signUp(page, "ann");
    await openConversation(page, "General");
  });

  await t.test("the name from setup --web-name is in the links, and leads to every server", async (t) => {
    await Promise.all(machines.map(reinstall));
    await fails(first.shell("sudo samira-node setup --web-name caht.example.org"), "does not resolve");
    const printed = await first.shell("sudo samira-node setup --web-name chat.example.org");
    await fails(first.shell("sudo samira-node setup --web-name other.example.org"), "web rotate");
    await second.shell(nextLine(printed));
    await saveRoot();
    const browser = await startBrowser(t, { roots: [root], args: [`--host-resolver-rules=MAP chat.example.org ${second.address}`] });
    const page = await browser.open(printed.match(/http:..chat.example.org:5555\S+#\S+/)[0]);
    await signUp(page, "ann");
    assert.equal(new URL(page.url()).origin, "https://chat.example.org:5555");
  });

  await t.test("servers with one configuration are set up at once, and the timer's service gets their certificate", async () => {
    await Promise.all(machines.map(reinstall));
    const peers = JSON.stringify(machines.map(({ address }) => `${address}:5555`));
    const lego = { ...pebble.lego, LEGO_CA_CERTIFICATES: "/packages/api.pem", EXEC_PATH: "/packages/hook" };
    await writeFile(join(shared, "server.toml"), `peers = ${peers}\nbootstrap_expect = 3\ncluster_secret_file = "/packages/secret"`);
    await writeFile(join(shared, "secret"), await run("openssl", ["rand", "-hex", "32"]));
    await writeFile(join(shared, "lego.env"), Object.entries(lego).map((pair) => `${pair.join("=")}\n`));
    const printed = await Promise.all(machines.map((it) => it.shell("cd /packages; cp lego /usr/bin; cp server.toml lego.env /etc/samira; sudo samira-node setup")));
    assert.deepEqual(printed.map((text) => /keep it secret.*WRITE DOWN/s.test(text)), [true, false, false]);
    for (const machine of machines) await machine.shell("systemctl enable --now samira-certificate.timer && systemctl start samira-certificate");
    assert.match(await third.shell("samira-node web show"), /from a public CA/);
    assert.equal(pebble.issued(), 2);
  });
});
