// Pebble, the test CA of Let's Encrypt, with its DNS server. Its ports are fixed, so it needs a private network.

import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer, get, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import { run, start } from "./process.js";
import { defer, temporaryDirectory, waitFor } from "./scope.js";

/**
 * Starts the CA at the address `host`. Requests first pass `pebble.intercept(request, response)`, which answers or drops one
 * by returning true. `apiRoot` verifies the CA's API, and `root` the certificates that it issues.
 */
export async function startPebble(t, host, { lifetimeS = 45 * 86_400, badNonces = 0 } = {}) {
  const place = await temporaryDirectory(t);
  const [apiRoot, apiRootKey, certificate, privateKey, config, root, hook] = ["api.pem", "api.key", "cert", "key", "config", "root.pem", "hook"].map((it) => join(place, it));
  const issue = (...args) => run("openssl", ["req", "-x509", "-config", "/dev/null", "-newkey", "rsa:2048", "-noenc", ...args]);
  await issue("-subj", "/CN=API root", "-addext", "basicConstraints=critical,CA:true", "-keyout", apiRootKey, "-out", apiRoot);
  await issue("-subj", "/CN=API", "-addext", `subjectAltName=IP:${host}`, "-CA", apiRoot, "-CAkey", apiRootKey, "-keyout", privateKey, "-out", certificate);
  const ports = { listenAddress: ":14001", managementListenAddress: ":15000", httpPort: 80 };
  await writeFile(config, JSON.stringify({ pebble: { ...ports, certificate, privateKey, certificateValidityPeriod: lifetimeS } }));
  start(t, "pebble-challtestsrv", ["http01", "https01", "tlsalpn01", "defaultIPv4", "defaultIPv6"].map((flag) => `-${flag}=`));
  const env = { PEBBLE_VA_NOSLEEP: 1, PEBBLE_AUTHZREUSE: 0, PEBBLE_WFE_NONCEREJECT: badNonces };
  const child = start(t, "pebble", ["-config", config, "-dnsserver", "127.0.0.1:8053"], { env });
  const [ca, cert, key] = await Promise.all([apiRoot, certificate, privateKey].map((file) => readFile(file)));
  const fetchRoot = async () => text((await once(get(`https://${host}:15000/roots/0`, { ca }), "response"))[0]);
  await writeFile(root, await waitFor("Pebble", () => fetchRoot().catch(() => false)));
  const dns = (command, body) => fetch(`http://127.0.0.1:8055/${command}`, { method: "POST", body: JSON.stringify(body) });
  // For lego's provider `exec`. It needs nothing but bash, so that it also runs on a blank machine.
  const setText = `printf 'POST /set-txt HTTP/1.0\\r\\nContent-Length: %s\\r\\n\\r\\n%s' "\${#body}" "$body" >&3; cat <&3`;
  await writeFile(hook, `#!/bin/bash\nbody='{"host":"'$2'","value":"'$3'"}'\nexec 3<>/dev/tcp/${host}/8055\n${setText}`, { mode: 0o755 });

  const directory = `https://${host}:14000/dir`;
  const pebble = {
    apiRoot,
    root,
    directory,
    intercept: () => false,
    issued: () => child.stdoutText.split("Issued certificate").length - 1,
    setAddress: (name, ip) => dns("clear-a", { host: name }).then(() => dns("add-a", { host: name, addresses: [ip] })),
    /** The content of `lego.env`. */
    lego: {
      DOMAIN: "chat.example.org",
      LEGO_OPTIONS: `--accept-tos --email it@example.org --dns exec --server ${directory} --dns.resolvers ${host}:8053 --dns.disable-cp`,
      ...{ LEGO_CA_CERTIFICATES: apiRoot, EXEC_PATH: hook, EXEC_SEQUENCE_INTERVAL: 0, EXEC_POLLING_INTERVAL: 0 },
    },
  };
  const front = createServer({ cert, key }, async (incoming, response) => {
    const body = await text(incoming);
    if (await pebble.intercept(incoming, response)) return;
    const { method, headers, url: path } = incoming;
    const relay = (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers));
    request({ host, port: 14001, ca, method, path, headers }, relay).on("error", () => response.destroy()).end(body);
  });
  await once(front.listen(14000), "listening");
  defer(t, () => front.close().closeAllConnections());
  return pebble;
}
