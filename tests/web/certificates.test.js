// What a page can do under each kind of trust, and what a stolen web CA cannot do, with the certificates that nodes
// generate. docs/operations/web.md has the same table. A small page stands in for the client.

import assert from "node:assert/strict";
import { X509Certificate, createDecipheriv, createPrivateKey, hkdfSync } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "node:tls";

import {
  PHONE,
  WEB_FILES,
  accessibilityViolations,
  defer,
  openConversation,
  run,
  send,
  signUp,
  startBrowser,
  startCluster,
  temporaryDirectory,
  waitFor,
} from "./harness.js";

/** Chromium resolves every name to this machine, in place of mDNS. */
const RESOLVER = ["--host-resolver-rules=MAP * 127.0.0.1"];

const STAND_IN = {
  "index.html": "<!doctype html><title>stand-in</title>",
  "v/0/worker.js": "onconnect = ({ ports }) => ports[0].postMessage(true);",
  "sw.js": `oninstall = (event) => event.waitUntil(caches.open("page").then((cache) => cache.add("/")));
            onfetch = (event) => event.request.mode === "navigate" && event.respondWith(caches.match("/"));`,
};

/** Starts nodes with a web CA that permits `chat.test` and, unless `args` differ, their own addresses. */
async function startSite(t, nodes, { args = ["--web-network", "127.0.0.0/8"], webFiles } = {}) {
  const directory = await temporaryDirectory(t);
  await mkdir(join(directory, "v/0"), { recursive: true });
  for (const [name, text] of Object.entries(STAND_IN)) await writeFile(join(directory, name), text);
  const cluster = await startCluster(t, { nodes, args: ["--web-name", "chat.test", ...args], webFiles: webFiles ?? directory });
  for (const node of cluster.nodes) await waitFor("a leaf", async () => (await node.command("web", "show")).expires_ms);
  const root = new X509Certificate(Buffer.from(await (await fetch(`${cluster.url}/root.crt`)).arrayBuffer()));
  const rootFile = join(directory, "root.pem");
  await writeFile(rootFile, root.toString());
  return { cluster, nodes: cluster.nodes, root, rootFile, directory };
}

/** Tries the features that the client needs. It runs in the page. */
async function probe(socketUrl) {
  const works = (attempt) => new Promise(attempt).then(Boolean, () => false);
  trustedTypes.createPolicy("default", { createScriptURL: (url) => url });
  return {
    engine: await works((resolve, reject) => {
      new WebAssembly.Module(Uint8Array.of(0, 0x61, 0x73, 0x6d, 1, 0, 0, 0));
      crypto.getRandomValues(new Uint8Array(1));
      const request = indexedDB.open("probe");
      request.onupgradeneeded = () => request.result.createObjectStore("rows");
      request.onsuccess = () => {
        request.result.transaction("rows", "readwrite", { durability: "strict" }).oncomplete = () => {
          Object.assign(new SharedWorker("/v/0/worker.js"), { onerror: reject }).port.onmessage = resolve;
        };
      };
    }),
    secureApis: [navigator.locks, crypto.subtle, navigator.clipboard, navigator.storage].every(Boolean),
    serviceWorker: await works((resolve) => resolve(navigator.serviceWorker.register("/sw.js").then(() => navigator.serviceWorker.ready))),
    otherNode: await works((onopen, onerror) => Object.assign(new WebSocket(socketUrl), { onopen, onerror })),
  };
}

async function acceptWarning(page, url) {
  await assert.rejects(page.goto(url), /ERR_CERT_AUTHORITY_INVALID/);
  await page.locator("#details-button").click();
  await page.locator("#proceed-link").click();
  await waitFor("the page", async () => (await page.title().catch(() => "")) === "stand-in");
}

for (const [mode, expected] of Object.entries({
  "plain HTTP": { engine: true, secureApis: false, serviceWorker: false, otherNode: true, startsOffline: false },
  "warning accepted": { engine: true, secureApis: true, serviceWorker: false, otherNode: false, startsOffline: false },
  "root installed": { engine: true, secureApis: true, serviceWorker: true, otherNode: true, startsOffline: true },
})) {
  test(`features of a page under the shared name: ${mode}`, async (t) => {
    const { nodes, rootFile } = await startSite(t, 2);
    const name = (await nodes[0].command("web", "show")).permitted.find((host) => host.endsWith(".local"));
    const secure = mode === "plain HTTP" ? "" : "s";
    const url = `http${secure}://${name}:${nodes[0].port}/`;
    const browser = await startBrowser(t, { args: RESOLVER, roots: mode === "root installed" ? [rootFile] : [] });
    const page = await browser.context.newPage();
    await (mode === "warning accepted" ? acceptWarning(page, url) : page.goto(url));
    const found = await page.evaluate(probe, `ws${secure}://${nodes[1].address}/ws`);

    await nodes[0].kill();
    if (mode === "warning accepted") {
      // Only because the leaf is shared does the exception hold for the next node under that name.
      await page.goto(`https://${name}:${nodes[1].port}/`);
    }
    await browser.restart();
    const startsOffline = await browser.open(url).then(Boolean, () => false);
    assert.deepEqual({ ...found, startsOffline }, expected);
  });
}

/** Reads the intermediate and its key from a node, as the thief of its disk could. */
async function steal(node) {
  const socket = connect({ port: node.port, host: "127.0.0.1", servername: "chat.test", ALPNProtocols: ["http/1.1"], rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const leaf = socket.getPeerCertificate(true);
  socket.destroy();
  // Reading the status commits the state.
  await node.command("status");
  const hex = await run("sqlite3", ["-readonly", join(node.dataDir, "state.db"), "SELECT hex(value) FROM web"]);
  const record = Buffer.from(hex.trim(), "hex");
  // In postcard, the leaf is followed by a pin of 16 bytes and the sealed keys. Both lengths take two bytes.
  const field = (bytes, at) => bytes.subarray(at + 2, at + 2 + (bytes[at] & 0x7f) + (bytes[at + 1] << 7));
  const sealed = field(record, record.indexOf(leaf.raw) + leaf.raw.length + 16);
  const clusterKey = Buffer.from((await readFile(join(node.dataDir, "ca.key"), "utf8")).replace(/-.*-/g, ""), "base64");
  const secret = Buffer.from(hkdfSync("sha256", clusterKey, "samira sealed secrets", "", 32));
  const keys = createDecipheriv("chacha20-poly1305", secret, sealed.subarray(0, 12), { authTagLength: 16 }).update(sealed.subarray(12, -16));
  return {
    issuer: new X509Certificate(leaf.issuerCertificate.raw).toString(),
    key: createPrivateKey({ key: field(keys, 1), format: "der", type: "pkcs8" }).export({ format: "pem", type: "pkcs8" }),
  };
}

test("a stolen web CA vouches for no foreign name or address", async (t) => {
  const { nodes, rootFile, directory } = await startSite(t, 1, { args: [] });
  const { issuer, key } = await steal(nodes[0]);
  const [issuerFile, keyFile, leafKeyFile] = ["issuer.pem", "issuer.key", "leaf.key"].map((name) => join(directory, name));
  await writeFile(issuerFile, issuer);
  await writeFile(keyFile, key);
  const browser = await startBrowser(t, { args: RESOLVER, roots: [rootFile] });

  const visitForgery = async (kind, host) => {
    const leaf = await run("openssl", [
      ...["req", "-x509", "-config", "/dev/null", "-CA", issuerFile, "-CAkey", keyFile, "-subj", "/CN=forged site", "-days", "1"],
      ...["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout", leafKeyFile],
      ...["-addext", `subjectAltName=${kind}:${host}`, "-addext", "extendedKeyUsage=serverAuth"],
    ]);
    const server = createServer({ cert: leaf + issuer, key: await readFile(leafKeyFile) }, (_, reply) => reply.end("forged"));
    await once(server.listen(0, "127.0.0.1"), "listening");
    defer(t, () => server.close().closeAllConnections());
    return browser.open(`https://${host}:${server.address().port}/`);
  };
  // The control: nothing but the constraints is wrong with the forgeries.
  await visitForgery("DNS", "chat.test");
  await assert.rejects(visitForgery("DNS", "bank.example"), /ERR_CERT_/);
  await assert.rejects(visitForgery("IP", "127.0.0.1"), /ERR_CERT_/);
});

test("the trust page shows the root's fingerprint, and leads an invited user to a client that fails over", async (t) => {
  const { cluster, nodes, root, rootFile } = await startSite(t, 3, { webFiles: WEB_FILES });
  const { trust_url, root_sha256 } = await nodes[0].command("web", "show");
  assert.equal(root.fingerprint256, root_sha256);
  assert.notEqual(root.toString().trim(), (await readFile(join(nodes[0].dataDir, "ca.crt"), "utf8")).trim());
  const link = new URL((await nodes[0].command("invite", "create")).link);

  const browser = await startBrowser(t, { ...PHONE, args: RESOLVER, roots: [rootFile], userAgent: "Linux; Android 15" });
  const page = await browser.open(trust_url + link.hash);
  await page.getByText(root_sha256.replaceAll(":", " ")).waitFor();
  await page.getByText("Install anyway").waitFor();
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    assert.deepEqual(await accessibilityViolations(page), []);
  }
  await page.getByRole("link", { name: "Open Samira" }).click();
  await page.getByText("You are invited").waitFor();
  assert.equal(page.url(), `${link.origin}/${link.hash}`);

  await signUp(page, "ann");
  const bob = await cluster.user("bob");
  await bob.send("ann", "hello");
  await openConversation(page, "bob");
  await nodes[0].kill();
  await send(page, "over TLS");
  await bob.waitForText("ann", "over TLS");
});
