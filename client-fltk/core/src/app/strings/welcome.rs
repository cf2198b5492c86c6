//! Texts that welcome a new user, and lead the first administrator through the setup.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

// The welcome.
pub const WELCOME: &str = "Welcome";
pub const DISMISS_WELCOME: &str = "Close the welcome";
pub const ADD_YOUR_PICTURE: &str = "Add your picture";
pub const SAY_HELLO: &str = "Say hello below, or look around.";
pub const LOOK_AROUND: &str = "Read along, or look around.";
pub const WAYS_TO_BEGIN: &str = "Write to somebody, or join a room.";
pub const WRITE_THE_FIRST_MESSAGE: &str = "No messages yet. Write the first one.";

pub fn welcome_user(name: &dyn Display) -> String {
    format!("Welcome, {name}!")
}

pub fn first_room(room: &dyn Display, organisation: Option<&str>) -> String {
    match organisation {
        Some(organisation) => format!("This is {room}, your first room at {organisation}."),
        None => format!("This is {room}, your first room."),
    }
}

pub fn account_is_ready(organisation: Option<&str>) -> String {
    match organisation {
        Some(organisation) => format!("Your account at {organisation} is ready."),
        None => "Your account is ready.".to_owned(),
    }
}

// The name of the organisation.
pub const ORGANISATION_QUESTION: &str = "What is your organisation called?";
pub const ORGANISATION_PURPOSE: &str =
    "People see this name when they open an invitation or log in. You can change it later.";
pub const ORGANISATION_HINT: &str = "Such as Fjord School";
pub const ENTER_AN_ORGANISATION: &str = "Enter a name, or skip this step.";
pub const SKIP_FOR_NOW: &str = "Skip for now";

// The checklist.
pub const SETUP_CHECKLIST: &str = "Setup checklist";
pub const FINISH_SETUP: &str = "Finish setting up";
pub const OPEN_CHECKLIST: &str = "Open the checklist";
pub const SETUP_COMPLETE: &str = "You are all set";
pub const HIDE_CHECKLIST: &str = "Do not remind me again";
pub const CHECKLIST_STAYS: &str = "You can always find this list under Admin.";
pub const STEP_DONE: &str = "Done";
pub const NAME_STEP: &str = "Name your organisation";
pub const NAME_STEP_ABOUT: &str = "People see it when they log in.";
pub const INVITE_STEP_ABOUT: &str = "One link or QR code admits a whole class or team.";
pub const INVITE_STEP_DONE: &str = "Others have joined you.";
pub const INVITE_STEP_WAITING: &str = "Your link is ready. Nobody has joined yet.";
pub const SERVERS_STEP: &str = "Add servers";
pub const SERVERS_STEP_ABOUT: &str = "With three, the chat keeps working when one fails.";
pub const SERVERS_STEP_DECLINED: &str = "You have chosen to add none for now.";
pub const PASSPHRASE_STEP: &str = "Keep the recovery passphrase";
pub const PASSPHRASE_STEP_ABOUT: &str = "You need it to restore a backup.";
pub const PASSPHRASE_STEP_DONE: &str = "You have stored it in a safe place.";

pub fn set_up_organisation(organisation: &dyn Display) -> String {
    format!("Set up {organisation}")
}

pub fn steps_done(done: usize, total: usize) -> String {
    format!("{done} of {total} steps done")
}

pub fn next_step(progress: &str, step: &str) -> String {
    format!("{progress}. Next: {}.", step.to_lowercase())
}

pub fn servers_tolerate_a_failure(count: usize) -> String {
    format!("With {count} servers, the chat keeps working when one fails.")
}

pub fn open_room(room: &dyn Display) -> String {
    format!("Go to {room}")
}

// The page about further servers.
pub const SERVERS_HEADLINE: &str = "Keep chatting when a server fails";
pub const SERVERS_REASON: &str = "That takes three servers, because more than half of them must be running.";
pub const JOIN_CODE_INSTRUCTION: &str = "1. On a server that you already have, run:";
pub const JOIN_CODE_COMMAND: &str = "sudo samira-node join-code";
pub const JOIN_INSTRUCTION: &str =
    "2. Install Samira on the new machine, and within 15 minutes run the line that was printed.";
pub const COMMAND_LABEL: &str = "Command";
pub const COPY_COMMAND: &str = "Copy the command";
pub const YOUR_SERVERS: &str = "Your servers";
pub const ENOUGH_SERVERS: &str = "No more servers for now";

// The page about the recovery passphrase.
pub const PASSPHRASE_TITLE: &str = "Recovery passphrase";
pub const PASSPHRASE_HEADLINE: &str = "Keep it in a safe place";
pub const PASSPHRASE_REASON: &str =
    "Backups are encrypted with this passphrase. If you lose it and your servers, nobody can restore them.";
pub const PASSPHRASE_INSTRUCTION: &str =
    "1. Find it. It was shown once when the first server was set up, and each server keeps it in this file:";
pub const PASSPHRASE_FILE: &str = "/var/lib/samira/recovery-passphrase";
pub const PASSPHRASE_FILE_LABEL: &str = "File";
pub const PASSPHRASE_STORAGE: &str = "2. Put it in a password manager, or on paper in a safe.";
pub const PASSPHRASE_WARNING: &str = "Keep it away from the backups. Anybody who has both can read all messages.";
pub const PASSPHRASE_CONFIRMATION: &str = "I have stored it safely";
pub const LATER_CHOICE: &str = "Later";
