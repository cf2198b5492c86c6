// `cargo xtask bench sign-in`: 300 people log in for the first time, all at once, through OpenLDAP and three nodes.

import { Client, scoped, startCluster } from "./harness.js";
import { enterLan, setNames } from "./support/lan.js";
import { SECRET, startSlapd } from "./support/sources.js";

await enterLan();
await setNames([]);
await scoped(async (t) => {
  const names = Array.from({ length: 300 }, (_, number) => `pupil${number}`);
  const [{ nodes }, slapd] = [await startCluster(t, { nodes: 3 }), await startSlapd(t, names)];
  await slapd.set(nodes[0]);
  const began = Date.now();
  await Promise.all(names.map(async (username, at) => (await Client.connect(t, nodes[at % 3])).ask("sign_in", { method: 1, username, password: SECRET })));
  console.log(JSON.stringify({ people: names.length, ms: Date.now() - began }));
});
