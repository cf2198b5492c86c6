// The first minute: the theme, a new user's first room, the first administrator's checklist, and the password forms.

import assert from "node:assert/strict";
import { test } from "node:test";

import { PASSWORD, PHONE, composer, look, send, signUp, startBrowser, startCluster, waitFor } from "./harness.js";
import { button, choose, openTab, panel } from "./support/tour.js";

const welcome = (page) => page.getByRole("region", { name: "Welcome", exact: true });

const hasFocus = (locator) => locator.evaluate((element) => element === document.activeElement);

test("the page follows the system's theme until the user chooses one", async (t) => {
  const cluster = await startCluster(t);
  const page = await (await startBrowser(t, { colorScheme: "light" })).open(cluster.url);
  const theme = () => page.locator("html").getAttribute("data-theme");
  assert.equal(await theme(), "light");

  await signUp(page, "ann");
  await welcome(page).getByText("Your account is ready.").waitFor();
  await look(page, "welcome-without-room");
  await page.emulateMedia({ colorScheme: "dark" });
  await waitFor("the dark theme", async () => (await theme()) === "dark");
  await openTab(page, "Settings");
  await page.getByRole("radio", { name: "Light" }).check();
  await page.reload();
  assert.equal(await theme(), "light");

  await t.test("password fields appear on request, and the focus follows them", async () => {
    const opener = button(page, "Delete account…");
    await opener.waitFor();
    assert.equal(await page.locator("input[type=password]").count(), 0);
    await opener.press("Enter");
    await waitFor("the focus in the form", () => hasFocus(page.getByLabel("Your password")));
    await page.keyboard.type(`${PASSWORD}\n`);
    const dialog = page.getByRole("alertdialog");
    await dialog.getByText("This cannot be undone.").waitFor();
    await waitFor("the focus on Cancel", () => hasFocus(button(dialog, "Cancel")));
    await look(page, "delete-account");
    await page.keyboard.press("Enter");
    await dialog.waitFor({ state: "hidden" });
    await button(page, "Cancel").press("Enter");
    await waitFor("the focus on the row", () => hasFocus(opener));
    assert.equal(await page.locator("input[type=password]").count(), 0);
  });
});

test("the first administrator sets the cluster up, and the first pupil lands in its room", async (t) => {
  const cluster = await startCluster(t);
  const [node] = cluster.nodes;
  const page = await (await startBrowser(t)).open((await node.command("invite", "create", "--admin")).link);
  await page.getByText("Create the administrator account").waitFor();
  await signUp(page, "berg");

  await page.getByRole("heading", { name: "What is your organisation called?" }).waitFor();
  await look(page, "first-run");
  await page.keyboard.type("Fjord School\n");
  await page.getByRole("heading", { name: "Set up Fjord School" }).waitFor();
  await choose(page, "Keep the recovery passphrase");
  await button(page, "I have stored it safely").click();
  await page.getByText("2 of 4 steps done", { exact: true }).waitFor();

  const pupil = await (await startBrowser(t, PHONE)).open((await node.command("invite", "create")).link);
  await pupil.getByText("You are invited").waitFor();
  await signUp(pupil, "anna");
  await welcome(pupil).getByText(/General.*your first room at Fjord School/).waitFor();
  await look(pupil, "welcome");
  await button(pupil, "Close the welcome").click();
  await welcome(pupil).waitFor({ state: "detached" });
  await send(pupil, "Hello");

  await page.reload();
  await page.getByText("3 of 4 steps done", { exact: true }).waitFor();
  await look(page, "checklist");
  await page.getByRole("button", { name: /^Go to .*General/ }).click();
  await welcome(page).getByText("Next: Add servers.").waitFor();
  await button(page, "Close the welcome").click();
  await welcome(page).waitFor({ state: "detached" });
  await page.reload();
  await composer(page).waitFor();
  await openTab(page, "Admin");
  await choose(page, "Setup checklist");
  await panel(page, "Setup checklist");
  assert.equal(await button(page, "Do not remind me again").count(), 0);
});
