// Upgrades clusters that depend on an outside service. They hold its credentials, which the previous release has encrypted.

import assert from "node:assert/strict";
import test from "node:test";

import { startBrowser, startCluster } from "../harness.js";
import { sharedSerial, startSite } from "../support/acme.js";
import { enterLan, setNames } from "../support/lan.js";
import { CURRENT, PREVIOUS } from "../support/release.js";
import { waitFor } from "../support/scope.js";
import { account, authorize, button } from "../support/sign_in.js";
import { makeFiles, startProvider } from "../support/sources.js";

await enterLan();
await setNames([]);

test("a login through OpenID Connect reaches the same account after the upgrade", async (t) => {
  const file = await makeFiles(t);
  const cluster = await startCluster(t, { nodes: 1, release: PREVIOUS, args: ["--outbound-ca", file("ca")] });
  const [node] = cluster.nodes;
  const provider = await startProvider(t, file, `${cluster.url}/`);
  await provider.set(node);
  const logIn = async () => {
    const browser = await startBrowser(t, { roots: [file("ca")] });
    const page = await browser.open(cluster.url);
    await page.getByText("Log in with Acme ID").waitFor();
    await authorize(page, "ann");
    await button(page, "Settings").waitFor();
  };
  await logIn();

  await node.stop();
  node.release = CURRENT;
  await node.start();
  await logIn();
  assert.equal((await account(node, "ann")).devices, 2);
});

test("a certificate from an ACME CA is served by each upgraded server, and renewed", async (t) => {
  const { pebble, servers, enable } = await startSite(t, 3, { release: PREVIOUS, lifetimeS: 60 });
  await enable();
  await sharedSerial(servers, pebble.root);

  for (const server of servers) {
    await server.stop();
    server.release = CURRENT;
    await server.start();
    await sharedSerial(servers, pebble.root);
  }

  const last = await sharedSerial(servers, pebble.root);
  await waitFor("a renewal", async () => (await sharedSerial(servers, pebble.root)) !== last, 90_000);
});
