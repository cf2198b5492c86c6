// Servers with a public name, set up as in docs/operations/public-certificate.md. Call `enterLan` first.

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { connect } from "node:tls";

import { ROUTER, setNames, startServers } from "./lan.js";
import { startPebble } from "./pebble.js";
import { waitFor } from "./scope.js";

export const NAME = "chat.example.org";

const MANUAL = await readFile(new URL("../../../docs/operations/public-certificate.md", import.meta.url), "utf8");
const [PORTS, OWN_URL] = Array.from(MANUAL.matchAll(/```toml(.*?)```/gs), ([, block]) => block);

/** Starts a CA and servers. For the CA, the shared name leads to the last one. */
export async function startSite(t, count, { env, release, ownNames, more = "", ...options } = {}) {
  const pebble = await startPebble(t, ROUTER, options);
  const settings = ({ name }) => `${PORTS}outbound_ca = "${pebble.apiRoot}"\n${more}${ownNames ? OWN_URL.replace("n1", name) : ""}`;
  const servers = await startServers(t, count, { settings, env, release });
  const names = servers.flatMap((server) => [[server, NAME], [server, `${server.name}.${NAME}`]]);
  await setNames(names);
  for (const [{ ip }, name] of names) await pebble.setAddress(name, ip);
  const enable = () => servers.at(-1).command("web", "acme", "enable", "--agree-tos", "--name", NAME, "--directory", pebble.directory, "--yes");
  return { pebble, servers, enable };
}

/** The serial number of the certificate that a server presents for a name, if `root` vouches for it. */
export async function serial({ ip }, root, servername = NAME) {
  const socket = connect({ host: ip, port: 5555, servername, ca: await readFile(root), ALPNProtocols: ["http/1.1"] });
  return once(socket, "secureConnect").then(() => socket.getPeerCertificate().serialNumber, () => {}).finally(() => socket.destroy());
}

/** Waits until all servers present the same certificate, and returns its serial number. */
export function sharedSerial(servers, root, name) {
  return waitFor("one certificate on all servers", async () => {
    const [first, ...others] = await Promise.all(servers.map((server) => serial(server, root, name)));
    return others.every((other) => other === first) && first;
  });
}
