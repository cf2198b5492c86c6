// A server whose page can be replaced by another build, as in an upgrade.

import { createHash } from "node:crypto";
import { cp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

import { startCluster } from "./cluster.js";
import { WEB_FILES } from "./files.js";
import { temporaryDirectory, waitFor } from "./scope.js";

const sha256 = (text) => createHash("sha256").update(text).digest("hex");

/** Starts a cluster that serves a copy of the page. Returns it with `serve` and `upgrade`. */
export async function startUpgradable(t) {
  const webFiles = await temporaryDirectory(t);
  await cp(WEB_FILES, webFiles, { recursive: true });
  const read = (name) => readFile(join(WEB_FILES, name), "utf8");
  const [worker, index] = await Promise.all([read("sw.js"), read("index.html")]);
  const [base] = index.match(/\/v\/\w+/);
  const built = Number(worker.match(/BUILT = Number\("(\d+)"\)/)[1]);
  const cluster = await startCluster(t, { webFiles });

  /** Serves a copy of the build under another hash. It counts as built `age` later. */
  async function serve(hash, age, { isWhole = true, indexHash = hash } = {}) {
    await cp(join(WEB_FILES, base), join(webFiles, "v", hash), { recursive: true });
    const remove = (path) =>
      Promise.all([path, `${path}.br`, `${path}.gz`].map((it) => rm(join(webFiles, it), { force: true })));
    await Promise.all(["sw.js", "index.html", `v/${hash}/main.js`].map(remove));
    const rebase = (text, hash) => text.replaceAll(base, `/v/${hash}`);
    const main = await read(`${base}/main.js`);
    if (isWhole) await writeFile(join(webFiles, "v", hash, "main.js"), rebase(main, hash));
    const rehashed = [main, index].reduce(
      (text, file) => text.replace(sha256(file), sha256(rebase(file, hash))),
      worker,
    );
    await writeFile(join(webFiles, "sw.js"), rebase(rehashed, hash).replace(`"${built}"`, `"${built + age}"`));
    await writeFile(join(webFiles, "index.html"), rebase(index, indexHash));
    await waitFor("the node to serve it", async () =>
      (await (await fetch(`${cluster.url}/sw.js`)).text()).includes(hash),
    );
  }

  /** Like `serve`, but the files of all other builds go, as they do with a real server. */
  async function upgrade(hash, age) {
    await serve(hash, age);
    const others = (await readdir(join(webFiles, "v"))).filter((name) => name !== hash);
    await Promise.all(others.map((name) => rm(join(webFiles, "v", name), { recursive: true })));
  }
  return { cluster, serve, upgrade };
}
