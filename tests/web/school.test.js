// What a teacher and a class do: getting in, passwords, and reports.

import assert from "node:assert/strict";
import { test } from "node:test";

import { composer, conversations, logIn, message, openConversation, signUp, startBrowser, startCluster } from "./harness.js";
import { button, choose, chooseMenuItem, openTab, panel } from "./support/tour.js";

test("a class gets in with one invitation, with or without an account", async (t) => {
  const cluster = await startCluster(t);
  const [node, browser, teacher] = [cluster.nodes[0], await startBrowser(t), await cluster.user("berg")];
  await cluster.user("old");
  await teacher.createRoom("7b", [], { public: false });
  await node.command("account", "promote", "berg");
  await node.command("policy", "set", "signup", "invitation");
  await node.command("policy", "name", "Fjord School");
  const { link } = await node.command("invite", "create", "--uses", "2", "--room", "7b", "--label", "Class 7b");

  const first = await browser.open(cluster.url);
  await first.getByRole("heading", { name: "Fjord School" }).waitFor();
  assert.equal(await button(first, "Sign up").count(), 0);
  await button(first, "Forgot password?").click();
  await first.getByText("Ask an administrator for a reset link").waitFor();

  const pupil = await (await startBrowser(t)).open(link);
  await pupil.getByText("You are invited").waitFor();
  await pupil.getByLabel("Username").fill("annabella");
  await pupil.getByLabel("Display name").fill("Anna Lie");
  for (const [password, error] of [["password", "too easy to guess"], ["1", "at least 8"], ["annabella", "too easy to guess"]]) {
    await pupil.getByLabel("Password", { exact: true }).fill(password);
    await button(pupil, "Sign up").click();
    await pupil.getByText(error).waitFor();
  }
  await signUp(pupil, "annabella");
  await composer(pupil).waitFor();

  const old = await (await startBrowser(t)).open(link);
  await old.getByText("You are invited").waitFor();
  await logIn(old, "old");
  await old.getByText("Join 7b as old?").waitFor();
  await button(old, "Join").click({ delay: 450 });
  await composer(old).waitFor();

  await logIn(first, "berg");
  await openTab(first, "Admin");
  await choose(first, "Invitations");
  await choose(first, "Class 7b");
  await first.getByText("Used by 2").waitFor();
  await first.getByText("@annabella").waitFor();
  await openTab(first, "Admin");
  await choose(first, "People");
  await choose(first, "Anna Lie");
  await choose(first, "Rename…");
  await first.getByLabel("Username").fill("anna");
  await button(first, "Save").click();
  await button(first, "Rename").click({ delay: 450 });
  await first.getByText("was renamed").waitFor();
  await cluster.device("anna");
});

test("a teacher sees the picture that a pupil has reported, after its sender has deleted it", async (t) => {
  const cluster = await startCluster(t);
  const [bully, victim] = [await cluster.user("bully"), await cluster.user("victim"), await cluster.user("berg")];
  await cluster.nodes[0].command("account", "promote", "berg");
  const conversation = await bully.createRoom("Losers", [victim]);
  const open = async (name) => {
    const page = await (await startBrowser(t)).open(cluster.url);
    await logIn(page, name);
    return page;
  };
  const attach = async (page, opener, name) => {
    const [chooser, buffer] = await Promise.all([page.waitForEvent("filechooser"), page.screenshot(), opener.click()]);
    await chooser.setFiles({ name, mimeType: "image/png", buffer });
    await page.locator(".staged-file, .row").filter({ hasText: name, visible: true }).getByText(/\d kB/).waitFor();
  };

  const [his, hers] = [await open("bully"), await open("victim")];
  await conversations(hers).getByText("bully added you").waitFor();
  await openConversation(hers, "Losers");
  await conversations(hers).getByText("bully added you").waitFor({ state: "detached" });
  await openConversation(his, "Losers");
  await attach(his, his.getByRole("button", { name: /^Attach/ }), "you.png");
  await composer(his).fill("look");
  await button(his, "Send").click();

  await message(hers, "look").getByText("look").click({ button: "right" });
  await chooseMenuItem(hers, "Report…");
  await attach(hers, button(hers, "Add a screenshot…"), "proof.png");
  await button(hers, "Send report").click();
  await panel(hers, "Report sent");
  await bully.write("delete", { conversation, numbers: [2] });

  const page = await open("berg");
  await openTab(page, "Admin");
  await choose(page, "Reports");
  await choose(page, "@bully in Losers");
  await page.getByText("has been deleted since").waitFor();
  await page.locator(".row.file img").nth(1).waitFor();
  await page.getByRole("button", { name: /^you/ }).click();
  await page.getByRole("dialog").locator("img").waitFor();
});
