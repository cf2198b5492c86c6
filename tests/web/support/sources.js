// OpenLDAP, Samba as Active Directory, and an OpenID Connect provider. Call `enterLan` first: they use their standard ports.

import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import { join } from "node:path";

import { SignJWT, decodeJwt, exportJWK, generateKeyPair } from "jose";
import Provider from "oidc-provider";

import { run, start } from "./process.js";
import { defer, temporaryDirectory, waitFor } from "./scope.js";

export const BASE = "dc=example,dc=org";

/** Everybody's password in a directory. Its last space must not be trimmed. */
export const SECRET = "Pass w0rd* ";

/** Makes a directory with a CA, a certificate for localhost, and `SECRET`. Returns a function that gives their paths. */
export async function makeFiles(t) {
  const place = await temporaryDirectory(t);
  const request = "openssl req -x509 -days 90 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256";
  await run("sh", ["-ec", `cd "$0"; ${request} -subj /CN=CA -keyout ca.key -out ca
    ${request} -subj /CN=localhost -keyout key -out cert -CA ca -CAkey ca.key -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:false`, place]);
  await writeFile(join(place, "secret"), `${SECRET}\n`);
  return (name = "") => join(place, name);
}

const setter = (source, defaults) => (node, changes) =>
  node.command("sign-in", source, "set", ...Object.entries({ ...defaults, ...changes }).flatMap(([name, values]) => [values].flat().map((value) => `--${name}=${value}`)));

/**
 * Starts OpenLDAP with these people. Like Active Directory, it accepts an empty password as an anonymous bind, and locks an
 * account after eight wrong passwords. Its own certificate also works as a client certificate. `files` replaces the
 * result of `makeFiles`.
 */
export async function startSlapd(t, names, files) {
  const file = files ?? (await makeFiles(t));
  const lines = ["core", "cosine", "inetorgperson"].map((schema) => `include /etc/ldap/schema/${schema}.schema`);
  lines.push(`TLSCertificateFile ${file("cert")}`, `TLSCertificateKeyFile ${file("key")}`, "allow bind_anon_dn", "modulepath /usr/lib/ldap", "moduleload back_mdb");
  lines.push(`TLSCACertificateFile ${file("ca")}`, "TLSVerifyClient try", "moduleload ppolicy");
  const policy = `cn=policy,${BASE}`;
  await writeFile(file("conf"), [...lines, "database mdb", `suffix ${BASE}`, `directory ${file()}`, `rootdn cn=root,${BASE}`, "rootpw root", "dbnosync", "overlay ppolicy", `ppolicy_default ${policy}\n`].join("\n"));
  const process = start(t, "slapd", ["-d", "stats", "-f", file("conf"), "-h", "ldap://127.0.0.1 ldaps://127.0.0.1"]);
  const modify = (input) => run("ldapmodify", ["-ax", "-H", "ldap://127.0.0.1", "-D", `cn=root,${BASE}`, "-w", "root"], { input });
  await waitFor("slapd", () => modify(`dn: ${BASE}\nobjectClass: domain`).catch(() => {}));
  await modify(`dn: ${policy}\nobjectClass: device\nobjectClass: pwdPolicy\npwdAttribute: userPassword\npwdLockout: TRUE\npwdMaxFailure: 8`);
  const person = (name) => `dn: uid=${name},${BASE}\nobjectClass: inetOrgPerson\ncn: Dr ${name}\nsn: x\nuserPassword:: ${Buffer.from(SECRET).toString("base64")}`;
  await modify(["service", ...names].map(person).join("\n\n"));
  const set = setter("ldap", { preset: "openldap", url: "ldap://localhost", base: BASE, "bind-dn": `uid=service,${BASE}`, "password-file": file("secret"), "ca-file": file("ca"), name: "school" });
  return { process, modify, set, file };
}

/** Starts a domain controller with these people, and with the certificate that it makes by itself. */
export async function startSamba(t, names) {
  const file = await makeFiles(t);
  const settings = file("etc/smb.conf");
  await run("install", ["-D", "/dev/null", settings]);
  const tool = (...words) => run("samba-tool", [...words, "--configfile", settings]);
  const options = ["server services=ldap", "vfs objects=dfs_samba4 acl_xattr xattr_tdb", `pid directory=${file()}`, `log file=${file("log")}`].map((it) => `--option=${it}`);
  await tool("domain", "provision", "--realm=EXAMPLE.ORG", "--domain=EXAMPLE", "--host-name=dc", "--dns-backend=NONE", `--targetdir=${file()}`, ...options);
  for (const name of ["service", ...names]) await tool("user", "create", name, SECRET);
  start(t, "samba", ["--foreground", "--no-process-group", "--model=single", "--option=server services=ldap", "--configfile", settings]);
  await waitFor("Samba", () => run("ldapsearch", ["-x", "-H", "ldap://127.0.0.1", "-s", "base"]).catch(() => {}), 120_000);
  const set = setter("ldap", { preset: "active-directory", url: "ldaps://127.0.0.1", base: BASE, "bind-dn": "service@example.org", "password-file": file("secret"), "ca-file": file("private/tls/cert.pem"), name: "school" });
  return { tool, set };
}

/** Starts a provider at which any name logs in. All but "guest" are staff. `forged` replaces claims in its ID tokens. */
export async function startProvider(t, file, redirect) {
  const issuer = "https://localhost";
  const self = { set: setter("oidc", { issuer, "client-id": "chat", "secret-file": file("client"), require: "groups=staff", name: "Acme ID" }) };
  await writeFile(file("client"), "a secret");
  self.rotateKeys = async () => {
    const [{ privateKey }, kid] = [await generateKeyPair("RS256", { extractable: true }), crypto.randomUUID()];
    const provider = new Provider(issuer, {
      clients: [{ client_id: "chat", client_secret: "a secret", redirect_uris: [redirect] }],
      jwks: { keys: [{ ...(await exportJWK(privateKey)), kid }] },
      cookies: { keys: ["test"] },
      claims: { profile: ["name", "preferred_username", "groups"], email: ["email"] },
      findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, name: `Dr ${sub}`, preferred_username: `${sub}@example.org`, groups: [sub === "guest" ? "guests" : "staff"] }) }),
    });
    provider.use(async (context, next) => {
      await next();
      if (!self.forged || !context.body?.id_token) return;
      const { key = privateKey, ...claims } = self.forged;
      context.body.id_token = await new SignJWT({ ...decodeJwt(context.body.id_token), ...claims }).setProtectedHeader({ alg: "RS256", kid }).sign(key);
    });
    self.handle = provider.callback();
  };
  await self.rotateKeys();
  const server = createServer({ key: await readFile(file("key")), cert: await readFile(file("cert")), ecdhCurve: "P-384:P-256" }, (...args) => self.handle(...args));
  await once(server.listen(443, "127.0.0.1"), "listening");
  defer(t, () => server.close().closeAllConnections());
  return self;
}
