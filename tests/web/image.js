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
  await run("sed", ["--in-place", "/ AS build/,/^$/c FROM scratch AS build\\nCOPY . /image", "Dockerfile"]);
  await podman("build", "--format", "docker", "--file", `${place}/Dockerfile`, "--tag", "samira:0.1.0", join(process.argv[2], "image"));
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

async function recreate(name, { withoutVolume } = {}) {
  await podman("rm", "--force", "--time", "0", name);
  if (withoutVolume) await podman("volume", "rm", name.slice(0, -2));
  await run("podman-compose", ["up", "-d", "--no-recreate", name.split("_")[1]]);
  await healthy(name);
}

test("containers", async (t) => {
  await prepare(t);
  const names = ["n1", "n2", "n3"].map((name) => `chat_${name}_1`);

  await t.test("the image has at most 40 MB", async (t) => {
    const [{ Size }] = JSON.parse(await podman("image", "inspect", "samira:0.1.0"));
    t.diagnostic(`${Size} bytes`);
    assert.ok(Size <= 40e6);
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
    const { invitation, bob } = await invite(t, [node(names[1])]);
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
    assert.equal((await node(names[0]).command("status")).members.length, 3);
  });

  await t.test("the StatefulSet's pods pass their probes on volumes with fsGroup", async () => {
    const toJson = "import json, yaml; print(json.dumps(next(yaml.safe_load_all(open('kubernetes.yaml')))))";
    const { metadata, spec } = JSON.parse(await run("/usr/bin/python3", ["-c", toJson]));
    const { securityContext, containers: [container] } = spec.template.spec;
    const probe = async (name, { httpGet }) => {
      const { IPAddress } = JSON.parse(await podman("inspect", name))[0].NetworkSettings.Networks.pods;
      const { containerPort } = container.ports.find(({ name }) => name === httpGet.port);
      return fetch(`http://${IPAddress}:${containerPort}${httpGet.path}`).then(({ ok }) => ok, () => false);
    };
    await createNetwork("pods");
    await run("chmod", ["755", "secrets"]);
    const names = Array.from({ length: spec.replicas }, (_, index) => `${metadata.name}-${index}`);
    for (const name of names) {
      if (name !== names[0]) assert.ok(!(await probe(names[0], container.readinessProbe)));
      await run("install", ["--directory", "--mode=2775", `--group=${securityContext.fsGroup}`, name]);
      const options = container.env.map(({ name, value }) => `--env=${name}=${value}`);
      options.push(...container.volumeMounts.map((it) => `--volume=${process.cwd()}/${it.name === "data" ? name : it.name}:${it.mountPath}`));
      // The volume itself works as the data directory too.
      if (name === names[0]) options.push("--env=SAMIRA_DATA_DIR=/var/lib/samira");
      options.push(`--name=${name}`, `--hostname=${name}`, "--network=pods", `--network-alias=${name}.${spec.serviceName}`);
      await podman("run", "--detach", "--read-only", "--read-only-tmpfs=false", "--cap-drop=ALL", ...options, container.image);
      await waitFor(`${name} to be alive`, () => probe(name, container.livenessProbe));
    }
    for (const name of names) await waitFor(`${name} to be ready`, () => probe(name, container.readinessProbe));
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
    await follow(/docker compose down[^`]*/, "/backups/FILE", file);
    for (const name of names) await healthy(name);
    await recreate(names[0], { withoutVolume: true });
    const { members } = await node(names[0]).command("status");
    assert.deepEqual(members.map(({ address }) => address).sort(), ["n1:5555", "n2:5555", "n3:5555"]);
    assert.match(await podman("exec", names[0], "samira-node", "export"), /a large file/);
    assert.deepEqual((await node(names[0]).command("files", "check")).missing, []);

    // A restore needs neither /tmp nor a network, and its server does not keep the loopback address.
    const volumes = ["restored:/var/lib/samira", "./backups:/backups:ro", "./secrets/backup-passphrase:/passphrase"];
    const container = ["--read-only", "--read-only-tmpfs=false", ...volumes.map((it) => `--volume=${it}`), "samira:0.1.0"];
    await podman("run", "--network=none", ...container, "restore", file, "--passphrase-file=/passphrase", "--yes");
    await podman("run", "--detach", "--name=restored", "--network=pods", ...container);
    await healthy("restored");
    assert.match((await node("restored").command("status")).address, /^10\./);
  });
});
