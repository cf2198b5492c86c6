// `node image.js DIRECTORY`: builds the image from DIRECTORY/image, and follows docs/operations/containers.md with podman.
// `cargo xtask image --test` runs it.

import assert from "node:assert/strict";
import { X509Certificate, randomBytes } from "node:crypto";
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { defer, logIn, openConversation, run, startBrowser, temporaryDirectory, waitFor } from "./harness.js";
import { ROUTER, enterLan, setNames } from "./support/lan.js";
import { converse, invite } from "./support/site.js";

await enterLan();

const MANUAL = await readFile(new URL("../../docs/operations/containers.md", import.meta.url), "utf8");
const [, IMAGE] = MANUAL.match(/--tag (\S+)/);
const podman = (...words) => run("podman", words);
const node = (name) => ({ command: async (...words) => JSON.parse(await podman("exec", name, "samira-node", ...words, "--json")) });
const healthy = (name) => waitFor(`${name} to be healthy`, () => podman("healthcheck", "run", name).then(() => true, () => false)).catch(async ({ message }) => {
  throw new Error(`${message}\n${await run("sh", ["-c", `(podman logs ${name}; podman exec ${name} samira-node status) 2>&1; true`])}`);
});

/** Gives podman a storage of its own, in which it needs neither systemd nor a registry. */
async function prepare(t) {
  const place = join(await temporaryDirectory(t), "chat");
  await cp(new URL("../../node/dist/container", import.meta.url), place, { recursive: true });
  process.chdir(place);
  Object.assign(process.env, { CONTAINERS_CONF: `${place}/engine.conf`, CONTAINERS_STORAGE_CONF: `${place}/storage.conf` });
  await writeFile("storage.conf", `[storage]\ndriver = "vfs"\nrunroot = "/run/storage"\ngraphroot = "${place}/../storage"`);
  const settings = ['[containers]\ncgroups = "disabled"', 'default_ulimits = ["nofile=20000:20000", "nproc=4096:4096"]', 'log_driver = "k8s-file"'];
  settings.push('[engine]\ncgroup_manager = "cgroupfs"\nevents_logger = "none"', `[network]\nnetwork_backend = "netavark"\nnetwork_config_dir = "/run/networks"`);
  await writeFile("engine.conf", settings.join("\n"));
  await run("sh", ["-c", "umount /sys/fs/cgroup/unified; mkdir -p proxy; cp --parents /usr/sbin/haproxy $(ldd /usr/sbin/haproxy | grep -o '/[^ ]*') proxy"]);
  defer(t, () => podman("rm", "--all", "--force", "--time", "0"));
  await writeFile("proxy/Dockerfile", 'FROM scratch\nCOPY . /\nUSER 99\nCMD ["/usr/sbin/haproxy", "-f", "/usr/local/etc/haproxy/haproxy.cfg"]');
  await podman("build", "--tag", (await readFile("compose.yaml", "utf8")).match(/docker.io\S+/)[0], "proxy");
  // The staged files replace the Dockerfile's first stage, which would compile the server again.
  await cp(join(process.argv[2], "image"), "built/image", { recursive: true });
  await podman("build", "--format", "docker", "--build-context", `build=${place}/built`, "--tag", IMAGE, "--file", `${place}/Dockerfile`, "built");
  await setNames([]);
}

/** netavark 1.4 lets a bridge change its MAC address with its ports, which cuts the other containers off from DNS and the host. */
async function createNetwork(name) {
  await podman("network", "create", name);
  const [{ network_interface: bridge, subnets: [{ gateway }] }] = JSON.parse(await podman("network", "inspect", name));
  await run("sh", ["-ec", `ip link add ${bridge} address 02:00:00:00:00:02 type bridge; ip address add ${gateway}/24 dev ${bridge}; ip link set ${bridge} up`]);
}

/** Runs a block of the manual, with one replacement. */
const follow = (block, from, to) => run("sh", ["-ec", MANUAL.match(block)[0].replace(from, to).replaceAll("docker compose", "podman-compose")]);

/** Removes containers. Podman fails if one ends by itself at that moment, as a removed server does after each restart. */
function forceRemove(...names) {
  const attempt = () => podman("rm", "--force", "--ignore", "--time", "0", ...names).then(() => true, () => false);
  return waitFor(`${names} to be removed`, attempt);
}

async function recreate(name, { withoutVolume } = {}) {
  await forceRemove(name);
  if (withoutVolume) await podman("volume", "rm", name.slice(0, -2));
  await run("podman-compose", ["up", "-d", "--no-recreate", name.split("_")[1]]);
  await healthy(name);
}

/** Name of the container of a Compose service, by the number of its server. */
const container = (number) => `chat_n${number}_1`;
const volume = (number) => `chat_n${number}`;
const remove = (...numbers) => forceRemove(...numbers.map(container));
const start = (...numbers) => run("podman-compose", ["up", "-d", "--no-recreate", "--no-deps", ...numbers.map((number) => `n${number}`)]);
const isReady = (number) => podman("exec", container(number), "samira-node", "ready").then(() => true, () => false);

/** Waits until a server's output or its status matches a pattern. */
async function waitUntilItSays(number, pattern) {
  const command = `(podman logs ${container(number)}; podman exec ${container(number)} samira-node status) 2>&1; true`;
  let output;
  await waitFor(`n${number} to say ${pattern}`, async () => pattern.test((output = await run("sh", ["-c", command])))).catch(({ message }) => {
    throw new Error(`${message}\n${output}`);
  });
}

/** Rewrites compose.yaml for a number of servers, and returns their numbers. The balancer keeps the first three. */
async function configureServers(count) {
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const added = numbers.slice(3).map((number) => `n${number}`);
  const services = added.map((name) => `  ${name}:\n    <<: *server\n    hostname: ${name}\n    volumes: ["${name}:/var/lib/samira"]\n`);
  const shipped = await readFile(new URL("../../node/dist/container/compose.yaml", import.meta.url), "utf8");
  const changed = shipped
    .replace(/(SAMIRA_PEERS: ).*/, `$1${numbers.map((number) => `n${number}:5555`).join(",")}`)
    .replace(/(SAMIRA_BOOTSTRAP_EXPECT: ).*/, `$1"${count}"`)
    .replace("  balancer:\n", `${services.join("")}$&`)
    .replace("\nvolumes:\n", `$&${added.map((name) => `  ${name}:\n`).join("")}`);
  await writeFile("compose.yaml", changed);
  return numbers;
}

/** Empties the volume of a stopped server, and returns a function that puts its content back. */
async function loseVolume(number) {
  const [{ Mountpoint }] = JSON.parse(await podman("volume", "inspect", volume(number)));
  const data = join(Mountpoint, "data");
  await run("mv", [data, `lost-n${number}`]);
  return () => run("sh", ["-ec", `rm -rf ${data}; mv lost-n${number} ${data}`]);
}

/**
 * Returns a function that sends one more message, and then checks that the servers with the given numbers are ready,
 * that there are no other members, and that each of them has every message so far.
 */
function trackMessages(bob) {
  const sent = [];
  return async (step, numbers) => {
    for (const number of numbers) await healthy(container(number));
    sent.push(`sent after ${step}`);
    await bob.chat("send", "room:General", sent.at(-1));
    for (const name of numbers.map(container)) {
      await waitFor(`${name} to have ${numbers.length} members`, async () => (await node(name).command("status")).members.length === numbers.length);
      const exported = await podman("exec", name, "samira-node", "export");
      assert.deepEqual(sent.filter((text) => !exported.includes(text)), [], name);
    }
  };
}

test("containers", async (t) => {
  await prepare(t);
  // The profile of bob has to outlive the subtest that creates it.
  const wholeTest = t;
  const names = ["n1", "n2", "n3"].map((name) => `chat_${name}_1`);
  let check;

  await t.test("the image has at most 50 MB", async (t) => {
    const [{ Size }] = JSON.parse(await podman("image", "inspect", IMAGE));
    t.diagnostic(`${Size} bytes`);
    assert.ok(Size <= 50e6);
  });

  await t.test("Compose serves a browser, and loses nothing when each volume is deleted", async (t) => {
    await createNetwork("chat_default");
    await follow(/echo CHAT_HOST[^`]*/, "192.168.1.5", ROUTER);
    const root = await waitFor("the balancer", () => fetch(`http://${ROUTER}:5555/root.crt`, { signal: AbortSignal.timeout(1000) }).then((it) => it.ok && it.arrayBuffer(), () => {}));
    for (const name of names) await healthy(name);
    t.diagnostic(`all are healthy ${Date.now() - Date.parse(JSON.parse(await podman("inspect", names[0]))[0].State.StartedAt)} ms after the first start`);
    await writeFile("root.pem", new X509Certificate(Buffer.from(root)).toString());
    const page = await (await startBrowser(t, { roots: ["root.pem"] })).open(`http://${ROUTER}:5555`);
    const password = (await readFile("secrets/admin-password", "utf8")).trim();
    await page.getByRole("link", { name: "Open Samira" }).click();
    await logIn(page, "admin", password);
    await openConversation(page, "General");
    assert.ok(!(await run("sh", ["-c", `podman logs ${names[0]} 2>&1`])).includes(password));
    const { invitation, bob } = await invite(wholeTest, [node(names[1])]);
    assert.ok(invitation.startsWith(`http://${ROUTER}:5555/trust#`), invitation);
    await converse(page, bob, "before");

    const content = randomBytes(20 << 20);
    await writeFile("large", content);
    await bob.chat("send", "room:General", "a large file", "--file", "large");
    for (const name of names) await recreate(name, { withoutVolume: true });
    assert.ok(content.equals(await readFile((await bob.download("a large file")).path)));
    await bob.download("photo before");
    await converse(page, bob, "after");
    for (const name of names) assert.deepEqual((await node(name).command("files", "check")).missing, []);
    check = trackMessages(bob);
    await check("losing each volume", [1, 2, 3]);
  });

  await t.test("Compose grows to five servers, and halts an operator who shrinks it in the wrong order", async () => {
    const five = await configureServers(5);
    await start(4, 5);
    await check("adding two servers", five);
    for (const name of names) await recreate(name);
    await check("listing them", five);

    await remove(4, 5);
    const three = await configureServers(3);
    await remove(1);
    await start(1);
    await waitUntilItSays(1, /members remove/);
    assert.ok(!(await isReady(1)));
    for (const name of ["n5", "n4"]) await podman("exec", container(1), "samira-node", "members", "remove", name, "--wait", "--yes");
    await check("removing two members", three);

    // The volume of n4 was kept, and holds a removed member.
    const four = await configureServers(4);
    await start(4);
    await waitUntilItSays(4, /was removed/);
    assert.ok(!(await isReady(4)));
    await recreate(container(4), { withoutVolume: true });
    await check("adding a server again", four);
    await podman("exec", container(1), "samira-node", "members", "remove", "n4", "--wait", "--yes");
    await remove(4);
    await configureServers(3);
    for (const name of names) await recreate(name);
    await check("shrinking as the manual says", three);
  });

  await t.test("Compose loses nothing when lost volumes come back", async () => {
    await remove(2);
    const returnVolume = await loseVolume(2);
    await start(2);
    await check("replacing a volume", [1, 2, 3]);
    await remove(2);
    await returnVolume();
    await start(2);
    await check("the return of a replaced volume", [1, 2, 3]);

    await remove(2, 3);
    const returnSecond = await loseVolume(2);
    const returnThird = await loseVolume(3);
    await start(2, 3);
    await waitUntilItSays(2, /recover/);
    for (const number of [1, 2, 3]) await waitFor(`n${number} to be unready`, async () => !(await isReady(number)));
    await remove(2, 3);
    await returnSecond();
    await returnThird();
    await start(2, 3);
    await check("the return of a majority of the volumes", [1, 2, 3]);
  });

  await t.test("the StatefulSet's pods pass their probes on volumes with fsGroup", async () => {
    const toJson = "import json, yaml; print(json.dumps(next(yaml.safe_load_all(open('kubernetes.yaml')))))";
    const { metadata, spec } = JSON.parse(await run("/usr/bin/python3", ["-c", toJson]));
    const { securityContext, containers: [server] } = spec.template.spec;
    const probe = async (name, { httpGet }) => {
      const { IPAddress } = JSON.parse(await podman("inspect", name))[0].NetworkSettings.Networks.pods;
      const { containerPort } = server.ports.find(({ name }) => name === httpGet.port);
      return fetch(`http://${IPAddress}:${containerPort}${httpGet.path}`).then(({ ok }) => ok, () => false);
    };
    await createNetwork("pods");
    await run("chmod", ["755", "secrets"]);
    const names = Array.from({ length: spec.replicas }, (_, index) => `${metadata.name}-${index}`);
    for (const name of names) {
      if (name !== names[0]) assert.ok(!(await probe(names[0], server.readinessProbe)));
      await run("install", ["--directory", "--mode=2775", `--group=${securityContext.fsGroup}`, name]);
      const options = server.env.map(({ name, value }) => `--env=${name}=${value}`);
      options.push(...server.volumeMounts.map((it) => `--volume=${process.cwd()}/${it.name === "data" ? name : it.name}:${it.mountPath}`));
      // The volume itself works as the data directory too.
      if (name === names[0]) options.push("--env=SAMIRA_DATA_DIR=/var/lib/samira");
      options.push(`--name=${name}`, `--hostname=${name}`, "--network=pods", `--network-alias=${name}.${spec.serviceName}`);
      await podman("run", "--detach", "--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL", ...options, server.image);
      await waitFor(`${name} to be alive`, () => probe(name, server.livenessProbe));
    }
    for (const name of names) await waitFor(`${name} to be ready`, () => probe(name, server.readinessProbe));
    assert.deepEqual((await node(names[2]).command("web", "show")).warnings, []);
  });

  await t.test("a scheduled backup is encrypted and restores the cluster, which still survives a lost volume", async () => {
    await follow(/openssl.*backup-passphrase[^`]*/, "sudo ", "");
    await recreate(names[0]);
    const { file } = await waitFor("a backup", async () => (await node(names[0]).command("status")).backups.newest);
    assert.equal(await run("sh", ["-c", "find backups -type f -exec cmp --silent --bytes=4096 large {} ';' -print"]), "");
    // A manual backup works with a read-only root too.
    await podman("exec", names[1], "samira-node", "backup", "manual.backup", "--passphrase-file=/run/secrets/admin-password");
    await follow(/docker compose run.*--check/, "/backups/FILE", file);

    // An operator who restores into one volume and keeps the others gets no second history.
    await remove(1, 2, 3);
    await podman("volume", "rm", volume(1));
    await follow(/docker compose run.*--yes/, "/backups/FILE", file);
    await start(1, 2, 3);
    await waitUntilItSays(1, /old cluster's data is still at/);
    await healthy(container(2));
    assert.ok(!(await isReady(1)));

    await follow(/docker compose down[^`]*/, "/backups/FILE", file);
    for (const name of names) await healthy(name);
    await recreate(names[0], { withoutVolume: true });
    const { members } = await node(names[0]).command("status");
    assert.deepEqual(members.map(({ address }) => address).sort(), ["n1:5555", "n2:5555", "n3:5555"]);
    const restored = await podman("exec", names[0], "samira-node", "export");
    assert.match(restored, /a large file/);
    assert.match(restored, /sent after the return of a majority/);
    assert.deepEqual((await node(names[0]).command("files", "check")).missing, []);

    // A restore needs neither /tmp nor a network, and its server does not keep the loopback address.
    const volumes = ["restored:/var/lib/samira", "./backups:/backups:ro", "./secrets/backup-passphrase:/passphrase"];
    const options = ["--read-only", "--read-only-tmpfs=false", ...volumes.map((it) => `--volume=${it}`), IMAGE];
    await podman("run", "--network=none", ...options, "restore", file, "--passphrase-file=/passphrase", "--yes");
    await podman("run", "--detach", "--name=restored", "--network=pods", ...options);
    await healthy("restored");
    assert.match((await node("restored").command("status")).address, /^10\./);
  });
});
