// A believable cluster, and a walk through every page of the client. Screenshots and the accessibility test share both.

import { PASSWORD, composer, conversations, logIn, message, openConversation } from "../harness.js";
import { containing, named } from "./language.js";
import { landscape, sendPhotos, setPicture, silence } from "./media.js";

const PEOPLE = {
  mira: "Mira Kovac",
  sam: "Sam Okafor",
  aya: "Aya Tanaka",
  jonas: "Jonas Berg",
  priya: "Priya Nair",
  mucyo: "Mucyo Habimana",
};

/** Fills a cluster with a research group, whose administrator is `mira`. `page` draws its pictures. Returns an invitation link. */
export async function seed(cluster, page) {
  const users = {};
  for (const [name, nickname] of Object.entries(PEOPLE)) users[name] = await cluster.user(name, undefined, { nickname });
  const { mira, sam, aya, jonas, priya, mucyo } = users;
  await cluster.nodes[0].command("account", "promote", "mira");
  const talk = async (to, ...lines) => {
    let sent;
    for (const [user, text] of lines) sent = await user.send(to, text);
    return sent;
  };

  for (const [seed, user] of [mira, sam, aya].entries()) await setPicture(page, user, 3 * seed);
  await aya.write("set_status", { status: "In the field until Friday 🏔️" });

  const climbing = await jonas.createRoom("Climbing", [sam], { topic: "Thursdays after work" });
  await talk(climbing, [jonas, "The new wall opens this week."], [sam, "I will bring the rope."]);
  const trip = await aya.createRoom("Field trip", [mira, sam, jonas], { topic: "Stations 4 to 9" });
  await setPicture(page, aya, 4, trip);
  const readings = Array.from({ length: 30 }, (_, hour) => `station-4 reading=${hour} temperature=-${3 + (hour % 5)}.2 humidity=71 battery=3.9`);
  await talk(trip, [jonas, ["The log of last night:", "```", ...readings, "```"].join("\n")]);
  const photos = { conversation: trip, number: (await sendPhotos(page, aya, trip, "All five stations are up.", 5)).number };
  await sam.write("pin_message", { ...photos, pinned: true });
  for (const [user, text] of [[sam, "Which one is on the ridge?"], [mira, "Beautiful!"]]) await user.write("send", { conversation: trip, text, reply_to: photos.number });
  await aya.write("send", { conversation: trip, files: [{ name: "wind.mp3", media_type: "audio/mpeg", content: (await aya.upload(silence(12))).content }] });
  await talk(trip, [jonas, "🎉"]);
  const news = await sam.createRoom("Announcements", [mira, aya, jonas, priya, mucyo], { announce: true });
  await talk(news, [sam, "The lift is serviced on Friday morning."]);
  await mira.send("jonas", "Thanks, the adapter works!");
  const grant = await priya.createRoom("Grant 2027", [mira, sam], { public: false });
  const steps = "**Draft two** is ready. To do:\n- check the *budget*\n- run `make figures`\n```\ngit pull && make\n```";
  const draft = { conversation: grant, number: (await priya.send(grant, steps)).number };
  await talk(grant, [sam, "> check the budget\nDone, see [the sheet](https://example.org/budget)."]);
  await mira.write("send", { conversation: grant, text: "I will read it tonigt.", reply_to: draft.number });
  await mira.write("edit", { ...draft, number: draft.number + 2, text: "I will read it tonight." });
  for (const [user, emoji] of [[sam, "👍"], [mira, "👍"], [sam, "🎉"]]) await user.write("react", { ...draft, emoji, on: true });
  await priya.write("send", { conversation: grant, text: "@mira comments by Monday, please.", mentions: [mira.id] });
  await mucyo.send("mira", "The failover demo works 🎉");
  const lunch = await jonas.createRoom("Lunch", [mira, sam, aya, mucyo]);
  const spam = await talk(lunch, [aya, "Anyone hungry?"], [mucyo, "Always."], [jonas, "Noodles at noon?"]);
  await aya.write("report", { conversation: lunch, number: spam.number, reason: "Noodles, for the third day running" });
  await aya.send("mira", "Can I borrow the spare probe?");
  const lab = await mira.createRoom("Sensor lab", [sam, aya, jonas, mucyo], { topic: "Boards and the cold room" });
  await talk(
    lab,
    [sam, "The new board ran all night."],
    [sam, "4.1 °C, and not one reading missing."],
    [mira, "Even when the second server lost power?"],
    [aya, "Yes, it switched to the third by itself. Nobody noticed until I read the log."],
    [mucyo, "I can wire the second freezer tomorrow 🔧"],
    [mira, "Great, I will bring the probes."],
  );
  await mira.write("pin", { conversation: lab, pinned: true });
  priya.close();
  return (await cluster.nodes[0].command("invite", "create")).link;
}

/** Locator of the button with exactly this name. */
export const button = (scope, name) => scope.getByRole("button", { name: named(scope, name), exact: true });

/** Presses the button that confirms a question, which ignores clicks during its first 400 ms (`CONFIRM_DELAY_MS`). */
export const confirm = (scope, name) => button(scope, name).click({ delay: 450 });

/** Opens one of the tabs at the bottom. */
export const openTab = (page, name) =>
  page.getByRole("navigation", { name: named(page, "Sections") }).getByRole("button", { name: named(page, name, { exact: false }) }).click();

/** Chooses the row of the panel whose label is `label`. */
export const choose = (page, label) => page.getByRole("main").getByText(named(page, label), { exact: true }).last().click();

/** Chooses an item in the menu of a message or of a row of the list, or in the menu that the button with a name opens. */
export async function chooseInMenu(page, of, name) {
  await (typeof of === "string" ? button(page, of).first().click() : of.click({ button: "right" }));
  await chooseMenuItem(page, name);
}

/** Chooses an item of the open menu, which may be on its second page. */
export async function chooseMenuItem(page, name) {
  const item = page.getByRole("menuitem", { name: named(page, name), exact: true });
  await page.getByRole("menu").waitFor();
  if (!(await item.isVisible())) await page.getByRole("menuitem", { name: named(page, "More"), exact: true }).click();
  await item.click();
}

/** Presses a button that asks for files, and chooses these. */
export async function chooseFiles(page, name, files) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, name).click()]);
  await chooser.setFiles(Object.entries(files).map(([name, buffer]) => ({ name, buffer, mimeType: "application/octet-stream" })));
}

/** Waits until the panel has this title, and has loaded its list. */
export async function panel(page, title) {
  const region = page.getByRole("region", { name: named(page, title), exact: true });
  await region.waitFor();
  await region.getByText(named(page, "Loading…")).waitFor({ state: "detached" });
  return region;
}

/** Walks from `link` through the pages, and awaits `visit(name)` on each. It ends with every node killed. */
export async function tour(cluster, link, page, visit) {
  const back = () => page.evaluate(() => new Promise((done) => (addEventListener("popstate", done), history.back())));
  /** Chooses a row, visits the screen that it opens, runs `inside` there, and returns. */
  const descend = async (label, title, name, inside) => {
    await choose(page, label);
    await panel(page, title);
    await visit(name);
    await inside?.();
    await back();
  };

  await page.goto(link);
  await page.getByText(containing(page, "You are invited")).waitFor();
  await visit("invitation");
  await button(page, "Log in").click();
  await page.getByLabel(named(page, "Username")).fill("mira");
  await page.getByLabel(named(page, "Password"), { exact: true }).fill(`not ${PASSWORD}`);
  await button(page, "Log in").click();
  await page.getByText(containing(page, "Wrong username or password.")).waitFor();
  await visit("log-in");
  await logIn(page, "mira");
  await conversations(page).getByText("Great, I will bring the probes.").waitFor();
  await visit("failed-login");
  await button(page, "Dismiss").click();
  await page.getByText(containing(page, "failed login")).waitFor({ state: "detached" });
  await visit("list");

  await openConversation(page, "Sensor lab");
  await message(page, "Great, I will bring the probes.").waitFor();
  await visit("room");
  await button(page, "Conversation menu").click();
  await visit("menu");
  await page.getByRole("menuitem", { name: named(page, "Members") }).click();
  await panel(page, "Members");
  await visit("members");
  await descend("Sam Okafor", "Sam Okafor", "member", () => descend("Ban…", "Ban Sam Okafor?", "confirmation"));
  await descend("Room settings", "Room settings", "room-settings", () => descend("Add a webhook", "New webhook", "new-webhook"));
  await descend("Add people", "Add people", "add-people");
  await back();
  await back();

  await openConversation(page, "Grant 2027");
  await message(page, "I will read it tonight.").focus();
  await page.keyboard.press("r");
  await composer(page).pressSequentially("What do you think, @");
  await page.getByRole("group", { name: named(page, "People to mention") }).getByRole("button", { name: "@Sam Okafor" }).waitFor();
  await visit("reply");
  await composer(page).fill("");
  await button(page, "Cancel").click();
  await message(page, "I will read it tonight.").focus();
  await page.keyboard.press("a");
  await page.getByRole("dialog", { name: named(page, "Add a reaction") }).waitFor();
  await visit("reaction");
  await back();
  await button(page, "Emoji").click();
  await button(page, "thumbs up").first().click();
  await visit("emoji");
  await back();
  await composer(page).fill("");
  await message(page, "I will read it tonight.").click({ button: "right" });
  await visit("message-menu");
  await page.getByRole("menuitem", { name: named(page, "More") }).click();
  await visit("message-menu-more");
  await page.keyboard.press("Escape");
  await button(page, "Conversation menu").click();
  await page.getByRole("menuitem", { name: named(page, "Notifications…") }).click();
  await panel(page, "Notifications");
  await visit("notifications");
  await back();
  await page.keyboard.press("Control+f");
  await (await panel(page, "Search here")).getByLabel(named(page, "Words to find")).fill("budget");
  await page.locator(".match").first().waitFor();
  await visit("search");
  await back();
  await back();

  /** Visits the screen that `opening` leads to, and returns. */
  const look = async (opening, title, name) => {
    await opening;
    await panel(page, title);
    await visit(name);
    await back();
  };
  await openConversation(page, "Field trip");
  const photos = message(page, "All five stations are up.");
  await button(page, "Show more").scrollIntoViewIfNeeded();
  await visit("long-message");
  await photos.hover();
  await photos.locator(".thumbnail img").nth(4).waitFor();
  await visit("photos");
  await photos.locator(".thumbnail").nth(1).click();
  await button(page, "Next picture").waitFor();
  await visit("viewer");
  await back();
  await button(page, "2 replies").click();
  await page.getByRole("heading", { name: named(page, "Thread") }).waitFor();
  await visit("thread");
  await back();
  await look(page.getByRole("heading", { name: "Field trip" }).click(), "Topic", "topic");
  await look(photos.getByText("Aya Tanaka").click(), "Profile", "card");
  await look(chooseInMenu(page, photos, "Forward…"), "Forward to", "forward");
  await look(chooseInMenu(page, "Conversation menu", "Pinned messages"), "Pinned messages", "pinned");
  await look(chooseInMenu(page, "Conversation menu", "Files"), "Files", "files");
  await button(page, "Play").click();
  await button(page, "Pause").waitFor();
  await visit("audio");
  await chooseFiles(page, "Attach files", { "ridge.jpg": await landscape(page, 7, 800, 600), "stations.csv": Buffer.from("4,5") });
  await page.locator(".staged-file img").waitFor();
  await composer(page).pressSequentially("From the ridge :mou");
  await page.getByText(":mountain:").waitFor();
  await visit("composer");
  await composer(page).fill("");
  await back();
  await look(button(page, "Mentions").click(), "Mentions", "mentions");
  await look(chooseInMenu(page, "Menu", "Picture and status"), "Picture and status", "profile");
  await look(chooseInMenu(page, "Menu", "Formatting and shortcuts"), "Formatting and shortcuts", "help");
  await look(chooseInMenu(page, "New conversation", "New group"), "New group", "group");

  await openTab(page, "People");
  await page.getByText("@sam").waitFor();
  await visit("people");
  await openTab(page, "Rooms");
  await panel(page, "Rooms");
  await visit("directory");
  await descend("Climbing", "Climbing", "preview");
  await descend("Create a room", "New room", "new-room");

  await openTab(page, "Admin");
  await panel(page, "Administration");
  await visit("administration");
  await descend("People", "People", "accounts", () => descend("Jonas Berg", "Jonas Berg", "account"));
  await descend("Policy", "Policy", "policy");
  await descend("Reports", "Reports", "reports", () => descend("@jonas in Lunch", "Report", "report"));
  await descend("Setup checklist", "Setup checklist", "checklist", async () => {
    await descend("Name your organisation", "Organisation", "organisation");
    await descend("Add servers", "Add servers", "add-servers");
    await descend("Keep the recovery passphrase", "Recovery passphrase", "passphrase");
  });
  await descend("Audit log", "Audit log", "audit");
  await descend("Servers", "Servers", "health");
  await descend("Invitations", "Invitations", "invitations", () =>
    descend("Invite people", "Invite people", "new-invitation", async () => {
      await button(page, "Create link").click();
      await panel(page, "Invitation link");
      await visit("invitation-link");
    }),
  );

  await openTab(page, "Settings");
  await page.getByText(containing(page, "(this device)")).waitFor();
  await visit("settings");
  await descend("Language", "Language", "language");
  await button(page, "Change password…").click();
  await page.getByLabel(named(page, "Current password")).waitFor();
  await visit("change-password");
  await button(page, "Delete account…").click();
  await button(page, "Continue").scrollIntoViewIfNeeded();
  await visit("settings-end");
  await button(page.getByRole("group", { name: named(page, "Account") }), "Log out").click();
  await page.getByRole("alertdialog").waitFor();
  await visit("log-out");
  await button(page.getByRole("alertdialog"), "Cancel").click();

  await openTab(page, "Chats");
  await openConversation(page, "Aya Tanaka");
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  await composer(page).fill("Sure, it is in the second drawer.");
  await button(page, "Send").click();
  await page.getByText(containing(page, "No connection since")).waitFor();
  await visit("offline");
}
