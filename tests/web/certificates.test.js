// The trust page, and what a stolen web CA cannot do. `access.test.js` has the client under each kind of trust.

import assert from "node:assert/strict";
import { X509Certificate, createDecipheriv, createPrivateKey, hkdfSync } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "node:tls";

import { PHONE, accessibilityViolations, defer, run, startBrowser, startCluster, temporaryDirectory, waitFor } from "./harness.js";

/** Chromium resolves every name to this machine, in place of mDNS. */
const RESOLVER = ["--host-resolver-rules=MAP * 127.0.0.1"];

/** Starts nodes with a web CA that permits `chat.test` and, unless `args` differ, their own addresses. */
async function startSite(t, nodes, { args = ["--web-network", "127.0.0.0/8"] } = {}) {
  const directory = await temporaryDirectory(t);
  const cluster = await startCluster(t, { nodes, args: ["--web-name", "chat.test", ...args] });
  for (const node of cluster.nodes) await waitFor("a leaf", async () => (await node.command("web", "show")).expires_ms);
  const root = new X509Certificate(Buffer.from(await (await fetch(`${cluster.url}/root.crt`)).arrayBuffer()));
  const rootFile = join(directory, "root.pem");
  await writeFile(rootFile, root.toString());
  return { nodes: cluster.nodes, root, rootFile, directory };
}

/** Reads the intermediate and its key from a node, as the thief of its disk could. */
async function steal(node) {
  const socket = connect({ port: node.port, host: "127.0.0.1", servername: "chat.test", ALPNProtocols: ["http/1.1"], rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const leaf = socket.getPeerCertificate(true);
  socket.destroy();
  // Reading the status commits the state.
  await node.command("status");
  const hex = await run("sqlite3", ["-readonly", join(node.dataDir, "state.db"), "SELECT hex(value) FROM cluster_records WHERE id = 0"]);
  const record = Buffer.from(hex.trim(), "hex");
  // In postcard, the leaf is followed by a tag, a pin of 16 bytes and the sealed keys. Both lengths take two bytes.
  const field = (bytes, at) => bytes.subarray(at + 2, at + 2 + (bytes[at] & 0x7f) + (bytes[at + 1] << 7));
  const sealed = field(record, record.indexOf(leaf.raw) + leaf.raw.length + 17);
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

test("the trust page shows the root's fingerprint, and leads an invited user to the client", async (t) => {
  const { nodes, root, rootFile } = await startSite(t, 1);
  const { url, trust_url, root_sha256 } = await nodes[0].command("web", "show");
  assert.equal(root.fingerprint256, root_sha256);
  assert.notEqual(root.toString().trim(), (await readFile(join(nodes[0].dataDir, "ca.crt"), "utf8")).trim());
  const link = new URL((await nodes[0].command("invite", "create")).link);

  const browser = await startBrowser(t, { ...PHONE, args: RESOLVER, roots: [rootFile], userAgent: "Linux; Android 15" });
  const page = await browser.open(trust_url);
  await page.getByText(root_sha256.replaceAll(":", " ")).waitFor();
  await page.getByText("Install anyway").waitFor();
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    assert.deepEqual(await accessibilityViolations(page), []);
  }
  await page.goto(link.href);
  await page.getByText("You are invited").waitFor();
  assert.equal(page.url(), `${url}/${link.hash}`);

  await page.goto(`${trust_url}?c=7`, { waitUntil: "commit" });
  await page.waitForURL(`${url}/?c=7`);
});
