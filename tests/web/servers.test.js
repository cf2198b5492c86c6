// The Servers page, as a teacher without access to the machines uses it.

import assert from "node:assert/strict";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";

import { PASSWORD, logIn, look, program, startBrowser, startCluster, temporaryDirectory, waitFor } from "./harness.js";
import { enter } from "./support/sign_in.js";
import { button, choose, confirm, openTab, panel } from "./support/tour.js";

const DAY_MS = 86_400_000;
const PASSPHRASE = "seven otters juggle plums beside the weir";

test("a teacher checks the server, backs it up, and confirms its date after a jump", async (t) => {
  const directory = await temporaryDirectory(t);
  const [clock, backups, passphrase] = ["clock", "backups", "passphrase"].map((name) => join(directory, name));
  await writeFile(clock, new BigInt64Array(1));
  await writeFile(passphrase, PASSPHRASE);
  await mkdir(backups);
  const cluster = await startCluster(t, {
    args: ["--backup-dir", backups, "--backup-passphrase-file", passphrase, "--backup-download", "true"],
    env: { LD_PRELOAD: program("libclockfaults.so"), CLOCKFAULTS_FILE: clock },
  });
  const [node] = cluster.nodes;
  await cluster.user("ann");
  await node.command("account", "promote", "ann");
  const moveClock = (ms) => writeFile(clock, BigInt64Array.of(BigInt(ms) * 10n ** 6n), { flag: "r+" });
  const waitForAudit = (text) => waitFor(text, async () => JSON.stringify(await node.command("audit")).includes(text));

  const page = await (await startBrowser(t)).open(cluster.url);
  await logIn(page, "ann");
  await openTab(page, "Admin");
  await choose(page, "Servers");
  const servers = await panel(page, "Servers");

  /** Looks at the page on a desktop and on a phone. Both windows are tall enough for all of it. */
  async function lookAtBoth(name) {
    for (const [suffix, width] of [["narrow", 390], ["wide", 1280]]) {
      await page.setViewportSize({ width, height: 1400 });
      await look(page, `${name}-${suffix}`);
    }
  }

  await t.test("the page shows the server and the results of its checks", async () => {
    await servers.getByText(/ of .* free/).filter({ hasText: "Version" }).filter({ hasText: node.address }).waitFor();
    await servers.getByText("Working", { exact: true }).waitFor();
    await servers.getByText(/^Checked at/).waitFor();
    await lookAtBoth("servers");
    await servers.getByRole("button", { name: /^Show \d+ passed checks$/ }).click();
    await servers.getByText("A majority has stored a test write.").waitFor();
    await look(page, "servers-passed-checks");
    await button(servers, "Hide passed checks").click();
  });

  await t.test("a backup is started", async () => {
    await button(servers, "Back up now").click();
    await waitForAudit("ann started a backup");
    await button(servers, "Back up now").waitFor();
    await servers.getByText(/^Last backup: /).waitFor();
  });

  await t.test("a download needs a recent password, and is audited", async () => {
    await moveClock(11 * 60_000);
    await button(servers, "Download a backup").click();
    await page.getByText("Download a backup of everybody's messages.").waitFor();
    const [download] = await Promise.all([page.waitForEvent("download"), enter(page, "Your password", PASSWORD)]);
    assert.match(download.suggestedFilename(), /\.zip$/);
    assert.equal((await readFile(await download.path())).subarray(0, 2).toString(), "PK");
    await waitForAudit("ann downloaded a backup");
  });

  await t.test("the page says why a download is refused", async () => {
    await writeFile(passphrase, "otters");
    await button(servers, "Download a backup").click();
    await servers.getByText(/^The backup was not downloaded\. .* too easy to guess/).first().waitFor();
    await writeFile(passphrase, PASSPHRASE);
  });

  await t.test("a date that the browser disagrees with is confirmed after a question", async () => {
    await moveClock(20 * DAY_MS);
    const jump = servers.getByText(/^The servers say it is \d+ \w+ \d{4}\. Their date has jumped/);
    await waitFor("the jump to be noticed", async () => {
      await button(servers, "Check again").click();
      return jump.isVisible();
    });
    await servers.getByText(/^This device says it is/).waitFor();
    await lookAtBoth("servers-date");

    await button(servers, "Confirm the date…").click();
    const question = await panel(page, "Confirm the date?");
    await look(page, "servers-date-question");
    await confirm(question, "Confirm the date");
    await enter(page, "Your password", PASSWORD);
    await servers.getByText("The date is confirmed").waitFor();
    await jump.waitFor({ state: "detached" });
    await waitForAudit("ann confirmed the date");
  });
});
