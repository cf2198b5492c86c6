//! Texts that welcome a new user, and lead the first administrator through the setup.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

// The welcome.
pub const WELCOME: Text = text!("Welcome");
pub const DISMISS_WELCOME: Text = text!("Close the welcome");
pub const ADD_YOUR_PICTURE: Text = text!("Add your picture");
pub const SAY_HELLO: Text = text!("Say hello below, or look around.");
pub const LOOK_AROUND: Text = text!("Read along, or look around.");
pub const WAYS_TO_BEGIN: Text = text!("Write to somebody, or join a room.");
pub const WRITE_THE_FIRST_MESSAGE: Text = text!("No messages yet. Write the first one.");

pub fn welcome_user(name: &dyn Display) -> String {
    tr!("Welcome, {name}!", name)
}

pub fn first_room(room: &dyn Display, organisation: Option<&str>) -> String {
    match organisation {
        Some(organisation) => tr!("This is {room}, your first room at {organisation}.", room, organisation),
        None => tr!("This is {room}, your first room.", room),
    }
}

pub fn account_is_ready(organisation: Option<&str>) -> String {
    match organisation {
        Some(organisation) => tr!("Your account at {organisation} is ready.", organisation),
        None => tr!("Your account is ready."),
    }
}

// The name of the organisation.
pub const ORGANISATION_QUESTION: Text = text!("What is your organisation called?");
pub const ORGANISATION_PURPOSE: Text =
    text!("People see this name when they open an invitation or log in. You can change it later.");
pub const ORGANISATION_HINT: Text = text!("Such as Fjord School");
pub const ENTER_AN_ORGANISATION: Text = text!("Enter a name, or skip this step.");
pub const SKIP_FOR_NOW: Text = text!("Skip for now");

// The checklist.
pub const SETUP_CHECKLIST: Text = text!("Setup checklist");
pub const FINISH_SETUP: Text = text!("Finish setting up");
pub const OPEN_CHECKLIST: Text = text!("Open the checklist");
pub const SETUP_COMPLETE: Text = text!("You are all set");
pub const HIDE_CHECKLIST: Text = text!("Do not remind me again");
pub const CHECKLIST_STAYS: Text = text!("You can always find this list under Admin.");
pub const STEP_DONE: Text = text!(context: "step", "Done");
pub const NAME_STEP: Text = text!("Name your organisation");
pub const NAME_STEP_ABOUT: Text = text!("People see it when they log in.");
pub const INVITE_STEP_ABOUT: Text = text!("One link or QR code admits a whole class or team.");
pub const INVITE_STEP_DONE: Text = text!("Others have joined you.");
pub const INVITE_STEP_WAITING: Text = text!("Your link is ready. Nobody has joined yet.");
pub const SERVERS_STEP: Text = text!("Add servers");
pub const SERVERS_STEP_ABOUT: Text = text!("With three, the chat keeps working when one fails.");
pub const SERVERS_STEP_DECLINED: Text = text!("You have chosen to add none for now.");
pub const PASSPHRASE_STEP: Text = text!("Keep the recovery passphrase");
pub const PASSPHRASE_STEP_ABOUT: Text = text!("You need it to restore a backup.");
pub const PASSPHRASE_STEP_DONE: Text = text!("You have stored it in a safe place.");

pub fn set_up_organisation(organisation: &dyn Display) -> String {
    tr!("Set up {organisation}", organisation)
}

pub fn steps_done(done: usize, total: usize) -> String {
    tr!("{done} of {total} steps done", done, total)
}

pub fn next_step(progress: &str, step: &str) -> String {
    tr!("{progress}. Next: {step}.", progress, step)
}

pub fn servers_tolerate_a_failure(count: u64) -> String {
    tr_plural!(
        count,
        "With {count} server, the chat keeps working when one fails.",
        "With {count} servers, the chat keeps working when one fails."
    )
}

pub fn open_room(room: &dyn Display) -> String {
    tr!("Go to {room}", room)
}

// The page about further servers.
pub const SERVERS_HEADLINE: Text = text!("Keep chatting when a server fails");
pub const SERVERS_REASON: Text = text!("That takes three servers, because more than half of them must be running.");
pub const JOIN_CODE_INSTRUCTION: Text = text!("1. On a server that you already have, run:");
pub const JOIN_CODE_COMMAND: &str = "sudo samira-node join-code";
pub const JOIN_INSTRUCTION: Text =
    text!("2. Install Samira on the new machine, and within 15 minutes run the line that was printed.");
pub const COMMAND_LABEL: Text = text!("Command");
pub const COPY_COMMAND: Text = text!("Copy the command");
pub const YOUR_SERVERS: Text = text!("Your servers");
pub const ENOUGH_SERVERS: Text = text!("No more servers for now");

// The page about the recovery passphrase.
pub const PASSPHRASE_TITLE: Text = text!("Recovery passphrase");
pub const PASSPHRASE_HEADLINE: Text = text!("Keep it in a safe place");
pub const PASSPHRASE_REASON: Text =
    text!("Backups are encrypted with this passphrase. If you lose it and your servers, nobody can restore them.");
pub const PASSPHRASE_INSTRUCTION: Text =
    text!("1. Find it. It was shown once when the first server was set up, and each server keeps it in this file:");
pub const PASSPHRASE_FILE: &str = "/var/lib/samira/recovery-passphrase";
pub const PASSPHRASE_FILE_LABEL: Text = text!("File");
pub const PASSPHRASE_MISSING: Text =
    text!("If there is no such file, your servers may make no backups at all. The Servers page shows whether they do.");
pub const PASSPHRASE_STORAGE: Text = text!("2. Put it in a password manager, or on paper in a safe.");
pub const PASSPHRASE_WARNING: Text =
    text!("Keep it away from the backups. Anybody who has both can read all messages.");
pub const PASSPHRASE_CONFIRMATION: Text = text!("I have stored it safely");
pub const LATER_CHOICE: Text = text!("Later");
