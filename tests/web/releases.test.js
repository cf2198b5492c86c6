// This build opens the site of every release, which tests/old/freeze-site.sh has written to tests/old/VERSION-site.

import assert from "node:assert/strict";
import { glob, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";

import { dumpStorage } from "./releases/browser_storage.js";
import * as checks from "./releases/checks.js";
import { enterFrozenLan, openSite, SITES } from "./releases/frozen.js";
import { ended, ORIGIN } from "./releases/site.js";

const EXIT_USAGE = 2;

/** What a plain backup restores too. The export comes first, because the other checks add messages. */
const WITHOUT_KEYS = {
  "the export is the same": checks.checkExport,
  "the avatar, the photo and its preview are the same": checks.checkPictures,
  "former names, past memberships and a webhook's keys are remembered": checks.checkHistory,
  "only an unused recovery code logs in": checks.checkRecoveryCodes,
};

/** What needs the server's own keys. */
const WITH_KEYS = {
  "the audit log is whole": checks.checkAuditLog,
  "the profile sends its queued photo once": checks.checkProfileOutbox,
  "a one-time code logs in": checks.checkOneTimeCode,
  "the subscription is pushed to": checks.checkPush,
  "a client of the original stays logged in": checks.checkLegacyLogin,
  "the directory's links, reservations and paused logins hold": checks.checkDirectory,
  "the board sends its queued message once": checks.checkBoard,
  "the bot finishes its handler without repeating a reply": checks.checkBot,
  "the browser trusts the server, keeps its draft and sends its queued file once": checks.checkBrowser,
  "the removed server stays refused": checks.checkRemovedServer,
  "the join code admits a server, and the rotation of the CA finishes": checks.checkJoinCodeAndRotation,
};

async function checkAll(t, site, facts, list) {
  await site.start();
  for (const [name, check] of Object.entries(list)) await t.test(name, (t) => check(t, site, facts));
}

/** The contents of all files in a directory, by name. */
async function contentsOf(directory) {
  const contents = {};
  for await (const entry of glob("**", { cwd: directory, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isFile()) contents[path] = await readFile(path);
  }
  return contents;
}

await enterFrozenLan();
assert.ok(SITES.length > 0);

for (const name of SITES) {
  test(`${name}: the data directory opens`, async (t) => {
    const { site, facts } = await openSite(t, name);
    await checkAll(t, site, facts, { ...WITHOUT_KEYS, ...WITH_KEYS });
  });

  test(`${name}: the log replays to the same contents`, async (t) => {
    const { site, facts } = await openSite(t, name);
    await rename(site.path("early-state.db"), site.path("data/state.db"));
    // This belongs to the database that was replaced.
    await rm(site.path("data/state.db-wal"), { force: true });
    await checkAll(t, site, facts, { ...WITHOUT_KEYS, ...WITH_KEYS });
  });

  test(`${name}: the plain backup restores`, async (t) => {
    const { site, facts } = await openSite(t, name);
    await rm(site.path("data"), { recursive: true });
    await site.run("restore", site.path("plain.backup"), "--yes");
    await checkAll(t, site, facts, WITHOUT_KEYS);
    await t.test("the directory's state holds", (t) => checks.checkDirectory(t, site, facts, { isSetAgain: true }));
  });

  test(`${name}: server.toml means the same`, async (t) => {
    const { site, facts } = await openSite(t, name);
    assert.partialDeepStrictEqual(await site.settings(), facts.settings);
  });
}

test("data of a newer release is refused, and stays as it is", async (t) => {
  const { site, facts } = await openSite(t, SITES[0]);
  const isUntouchedBy = async (attempt) => {
    const before = await contentsOf(site.path());
    await attempt();
    assert.deepEqual(await contentsOf(site.path()), before);
  };

  await t.test("a data directory", async () => {
    await writeFile(site.path("removed/node.json"), '{"format": 1000}');
    await isUntouchedBy(async () => {
      const server = site.spawnSecond("removed");
      assert.equal(await ended(server), EXIT_USAGE);
      assert.match(server.stderrText, /node\.json has format 1000, .* newer release/);
    });
  });

  await t.test("a backup", async () => {
    const backup = await readFile(site.path("plain.backup"));
    backup.write("9\n", backup.length - 2);
    await writeFile(site.path("newer.backup"), backup);
    await isUntouchedBy(() =>
      assert.rejects(site.run("restore", site.path("newer.backup"), "--check"), /newer release/),
    );
  });

  await t.test("the files of backups", async () => {
    const [files] = await Array.fromAsync(glob(site.path("samira-files-*")));
    await writeFile(join(files, "format"), "1000\n");
    const before = await contentsOf(files);
    await assert.rejects(site.run("backup", site.path("next.backup")), /newer release/);
    assert.deepEqual(await contentsOf(files), before);
  });

  await t.test("a bot's state", async () => {
    const state = new DatabaseSync(site.path("robot.state"));
    state.exec("PRAGMA user_version = 1000");
    state.close();
    await isUntouchedBy(async () => {
      const bot = site.startBot(facts.bot);
      await ended(bot);
      assert.match(bot.stderrText, /robot\.state was written by a newer version/);
    });
  });

  await t.test("a browser's storage", async (t) => {
    await site.start();
    const { browser, stored } = await checks.startFrozenBrowser(t, site, ({ databases }) => {
      databases.samira.stores.rows.rows.find(([key]) => key === "format")[1] = 1000;
    });
    const page = await browser.open(ORIGIN);
    await page.getByRole("alert").getByText("newer version").waitFor();
    assert.deepEqual(await dumpStorage(browser, ORIGIN), stored);
  });
});
