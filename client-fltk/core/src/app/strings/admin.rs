//! Strings about administration, reports and blocks.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::Key;
use i18n::template::Value;
use i18n::{Text, text, tr, tr_plural};
use wire::v2::admin::AuditEntry;
use wire::v2::audit::{Actor, OPERATOR};

pub const ADMIN: Text = text!("Admin");
pub const ADMINISTRATION: Text = text!("Administration");
pub const NEW_BOT: Text = text!("New bot");
pub const INVITATIONS: Text = text!("Invitations");
pub const INVITE_PEOPLE: Text = text!("Invite people");
pub const RESET_LINK: Text = text!("Reset link");
pub const INVITATION: Text = text!("Invitation");
pub const INVITATION_LINK: Text = text!("Invitation link");
pub const PASSWORD_RESET_LINK: Text = text!("Password reset link");
pub const BOT_TOKEN: Text = text!("Bot token");
pub const ALL_ROOMS: Text = text!("All rooms");
pub const POLICY: Text = text!("Policy");
pub const DEFAULT_ROOM: Text = text!("Default room");
pub const RETENTION: Text = text!("Retention");
pub const DEVICE_EXPIRY: Text = text!("Device expiry");
pub const REPORTS: Text = text!("Reports");
pub const REPORT: Text = text!(context: "noun", "Report");
pub const AUDIT_LOG: Text = text!("Audit log");
pub const BLOCKED_PEOPLE: Text = text!("Blocked people");
pub const REPORT_MESSAGE: Text = text!("Report message");
pub const REPORT_SENT: Text = text!("Report sent");
pub const YOUR_PASSWORD_WAS_RESET: Text = text!("Your password was reset");
pub const SEARCH_ACCOUNTS: Text = text!("Search accounts");
pub const SEARCH_ALL_ROOMS: Text = text!("Search all rooms");
pub const PEOPLE_ABOUT: Text = text!("Password resets, suspensions and bots");
pub const LINKS_AND_USES: Text = text!("Links, and who has used them");
pub const ALL_ROOMS_ABOUT: Text = text!("Take over, archive or delete any room");
pub const POLICY_ABOUT: Text = text!("Sign-up, rooms, retention and files");
pub const REPORTS_ABOUT: Text = text!("Messages, rooms and people");
pub const AUDIT_ABOUT: Text = text!("What administrators have done");
pub const PUBLIC_TAG: Text = text!("public");
pub const PRIVATE_TAG: Text = text!("private");
pub const NO_ROOMS: Text = text!("There are no rooms yet.");
pub const NO_SUCH_ROOM: Text = text!("No rooms found.");
pub const OPEN_ROOM: Text = text!("Open room");
pub const TAKE_OWNERSHIP_ITEM: Text = text!("Take ownership…");
pub const AUDIT_EMPTY: Text = text!("No administrator has done anything yet.");
pub const TAKE_OWNERSHIP_TITLE: Text = text!("Take ownership?");
pub const TAKE_OWNERSHIP: Text = text!("Take ownership");
pub const ARCHIVE_ROOM_TITLE: Text = text!("Archive room?");
pub const DELETE_ROOM_TITLE: Text = text!("Delete room?");
pub const REVOKE_LINK_QUESTION: Text = text!("The link stops working. Accounts that were created with it stay.");
pub const REVOKE_LINK_TITLE: Text = text!("Revoke link?");
pub const REVOKE_LINK: Text = text!("Revoke link");
pub const DISMISS_REPORT_QUESTION: Text = text!(
    "The report is deleted with its copy of the message, so copy it first if you need a record. The message itself \
    stays."
);
pub const DISMISS_REPORT_TITLE: Text = text!("Dismiss report?");
pub const DISMISS_REPORT: Text = text!("Dismiss report");
pub const DELETE_REPORTED_QUESTION: Text = text!(
    "The message is deleted for everybody. So is the report with its copy of the message, so copy it first if you \
    need a record. This cannot be undone."
);
pub const DELETE_MESSAGE_TITLE: Text = text!("Delete message?");
pub const DELETE_MESSAGE: Text = text!("Delete message");
pub const SET_RETENTION_TITLE: Text = text!("Set retention?");
pub const DELETE_OLD_MESSAGES: Text = text!("Delete old messages");
pub const UNBLOCK_TITLE: Text = text!("Unblock?");
pub const NOTHING_EXPIRES: Text = text!("No message is that old yet.");
pub const COUNTING_EXPIRING: Text = text!("Counting the messages that this would delete…");
pub const CANNOT_COUNT_EXPIRING: Text = text!("The messages that this would delete cannot be counted now.");
pub const SUSPENDED: Text = text!("Suspended");
pub const ADMINISTRATOR: Text = text!("Administrator");
pub const ADD_A_BOT: Text = text!("Add a bot");
pub const ACCOUNTS: Text = text!("Accounts");
pub const NO_DEVICES: Text = text!("Not logged in on any device.");
pub const STEP_DOWN_AS_ADMINISTRATOR_ITEM: Text = text!("Step down as administrator…");
pub const OTHER_ADMINISTRATOR: Text = text!("You can remove or suspend administrators who were appointed after you.");
pub const DEMOTE_ITEM: Text = text!("Remove as administrator…");
pub const DEMOTE_TITLE: Text = text!("Remove as administrator?");
pub const DEMOTE: Text = text!("Remove as administrator");
pub const END_SUSPENSION_ITEM: Text = text!("End suspension…");
pub const REPLACE_TOKEN_ITEM: Text = text!("Replace token…");
pub const REVOKE_TOKEN_ITEM: Text = text!("Revoke token…");
pub const RESET_PASSWORD_ITEM: Text = text!("Reset password…");
pub const MAKE_ADMINISTRATOR_ITEM: Text = text!("Make administrator…");
pub const SUSPEND_ITEM: Text = text!("Suspend…");
pub const DELETE_ACCOUNT_ITEM: Text = text!("Delete account…");
pub const DELETE_ACCOUNT_AND_MESSAGES_ITEM: Text = text!("Delete account and messages…");
pub const BOT_ABOUT: Text = text!(
    "A bot is an account for a program. It logs in with a token in place of a password, and is marked as a bot. Add \
    it to rooms like a person."
);
pub const USERNAME: Text = text!("Username");
pub const ADD_BOT: Text = text!("Add bot");
pub const BOARDS: Text = text!("Boards");
pub const BOARDS_ABOUT: Text = text!("Sensors and other microcontrollers");
pub const NO_BOARDS: Text =
    text!("No boards yet. A board is a microcontroller that chats, such as a thermometer in a freezer.");
pub const ADD_A_BOARD: Text = text!("Add a board");
pub const NEW_BOARD: Text = text!("New board");
pub const BOARD_ABOUT: Text =
    text!("The board gets a bot account of its own, and a key for its settings. Add it to rooms like a person.");
pub const ADD_BOARD: Text = text!("Add board");
pub const BOARD_KEY: Text = text!("Board key");
pub const COPY_KEY: Text = text!("Copy key");
pub const BOARD_SERVERS_ABOUT: Text =
    text!("A board on the network also needs one of these addresses. It finds the others by itself.");
pub const BOARD_KEY_NOT_SHOWN: Text = text!("The board's key was not shown. Replace it to get one.");
pub const NEVER_HEARD: Text = text!("Has not connected yet");
pub const BOARD_NEVER_HEARD: Text = text!("The board has not connected yet.");
pub const LAST_HEARD_ABOUT: Text = text!("While a board is connected, its time is updated every five minutes.");
pub const NO_KEY: Text = text!("no key");
pub const REPLACE_KEY_ITEM: Text = text!("Replace key…");
pub const REPLACE_KEY_TITLE: Text = text!("Replace the key?");
pub const REPLACE_KEY: Text = text!("Replace key");
pub const REVOKE_KEY_ITEM: Text = text!("Revoke key…");
pub const REVOKE_KEY_TITLE: Text = text!("Revoke the key?");
pub const REVOKE_KEY: Text = text!("Revoke key");
pub const ADD_A_WEBHOOK: Text = text!("Add a webhook");
pub const WEBHOOKS_ABOUT: Text = text!("Let another program post here");
pub const NEW_WEBHOOK: Text = text!("New webhook");
pub const WEBHOOK_NAME_HINT: Text = text!("Such as Monitoring");
pub const WEBHOOK_ABOUT: Text = text!(
    "A webhook is a secret URL with which a program posts here, under this name. Anything that can post to Slack can use \
    it. It cannot read the room."
);
pub const ENTER_A_WEBHOOK_NAME: Text = text!("Enter the name under which it posts.");
pub const ADD_WEBHOOK: Text = text!("Add webhook");
pub const WEBHOOK_URL: Text = text!("Webhook URL");
pub const URL: Text = text!("URL");
pub const COPY_URL: Text = text!("Copy URL");
pub const WEBHOOK_URL_ABOUT: Text = text!(
    "Paste this where the program asks for a Slack webhook. It is shown only now, and whoever has it can post here. The \
    program must trust the server's certificate, as your browser does. To revoke the URL, choose the webhook among the members."
);
pub const REVOKE_WEBHOOK_ITEM: Text = text!("Revoke webhook…");
pub const REVOKE_WEBHOOK_TITLE: Text = text!("Revoke webhook?");
pub const REVOKE_WEBHOOK: Text = text!("Revoke webhook");
pub const ADDED_BY_REPORTER: Text = text!("Added by the reporter");
pub const ADD_SCREENSHOT: Text = text!("Add a screenshot…");
pub const PASSWORD_LENGTH_HEADING: Text = text!("Shortest new password");
pub const LABEL: Text = text!(context: "noun", "Label");
pub const LABEL_HINT: Text = text!("Optional, such as Class 7b");
pub const INVITATION_ENDED: Text = text!("ended");
pub const UNUSED: Text = text!("Nobody has used it yet.");
pub const RENAME_TITLE: Text = text!("Rename?");
pub const RENAME: Text = text!("Rename");
pub const RENAME_ITEM: Text = text!("Rename…");
pub const DISPLAY_NAME: Text = text!("Display name");
pub const ORGANISATION: Text = text!("Organisation");
pub const ORGANISATION_ABOUT: Text = text!("The name on the first page");
pub const NAMED_IT: Text = text!("Last set the name, topic or picture");
pub const ACTIONS: Text = text!("Actions");
pub const SAVE_FILES_FIRST: Text =
    text!("The files in the report are deleted too. To keep one, go back, open it and press Save.");
pub const ADD_SCREENSHOTS_AGAIN: Text = text!("If you added screenshots, add them again.");
pub const REASON_TOO_LONG: Text = text!("This reason is too long.");

pub fn revoke_webhook_question(name: &dyn Display) -> String {
    tr!("The URL of {name} will stop working for good. Its messages stay.", name)
}

pub const WEBHOOK_NOT_SHOWN: Text =
    text!("The webhook's URL was not shown. Revoke it among the members, and add another.");
pub const MAKE_ADMINISTRATOR: Text = text!("Make administrator");
pub const STEP_DOWN_TITLE: Text = text!("Step down?");
pub const ADMIN_STEP_DOWN_QUESTION: Text =
    text!("You become an ordinary user, and the links that you have created stop working.");
pub const SUSPEND: Text = text!("Suspend");
pub const END_SUSPENSION_TITLE: Text = text!("End suspension?");
pub const END_SUSPENSION: Text = text!("End suspension");
pub const RESET_PASSWORD_TITLE: Text = text!("Reset password?");
pub const CREATE_RESET_LINK: Text = text!("Create reset link");
pub const REPLACE_TOKEN_TITLE: Text = text!("Replace token?");
pub const REPLACE_TOKEN: Text = text!("Replace token");
pub const REVOKE_TOKEN_TITLE: Text = text!("Revoke token?");
pub const REVOKE_TOKEN: Text = text!("Revoke token");
pub const DELETE_ACCOUNT: Text = text!("Delete account");
pub const DELETE_ACCOUNT_AND_MESSAGES: Text = text!("Delete account and messages");
pub const RESET_WARNING_ABOUT: Text = text!("This warning appears at every login until you change your password.");
pub const CHANGE_PASSWORD_IN_SETTINGS: Text = text!("Change password in Settings");
pub const THAT_WAS_ME: Text = text!("That was me");
pub const ALLOW_SIGN_UP_BY_INVITATION: Text = text!("Allow sign-up by invitation");
pub const SIGNUP_IS_OPEN: Text = text!("Sign-up is open: anybody who can reach a server can create an account.");
pub const REQUIRE_AN_INVITATION: Text = text!("Require an invitation");
pub const FIRST_ADMINISTRATOR_LINK: Text = text!("Link for the first administrator");
pub const CREATED_BY_OPERATOR_TAG: Text = text!("by an operator");
pub const NO_LINKS: Text = text!("There are none.");
pub const SHOW_LINK: Text = text!("Show link and QR code");
pub const LINK_NOT_STORED: Text = text!("This link cannot be shown again. Create a new one.");
pub const REVOKE_LINK_ITEM: Text = text!("Revoke link…");
pub const NUMBER_OF_PEOPLE: Text = text!("Number of people");
pub const INVITATION_DAYS: Text = text!("Days for which the link is valid");
pub const ROOMS_THAT_THEY_JOIN: Text = text!("Rooms that they join");
pub const CREATE_ROOM_FIRST: Text = text!("To give this group a room of its own, create that room first.");
pub const CREATE_LINK: Text = text!("Create link");
pub const LINK: Text = text!(context: "noun", "Link");
pub const COPY_LINK: Text = text!("Copy link");
pub const TOKEN: Text = text!("Token");
pub const COPY_TOKEN: Text = text!("Copy token");
pub const QR_CODE: Text = text!("QR code of the link");
pub const DONE: Text = text!("Done");
pub const KEEP_FOREVER: Text = text!("Keep forever");
pub const NOT_SET: Text = text!("Not set");
pub const NEVER: Text = text!("Never");
pub const MESSAGE_RETENTION: Text = text!("Message retention");
pub const RETENTION_DETAIL: Text = text!("When old messages are deleted");
pub const ROOM_RETENTION_DETAIL: Text = text!("Delete old messages here");
pub const DEVICE_EXPIRY_DETAIL: Text = text!("When an unused device is logged out");
pub const ONLY_ADMINISTRATORS_CREATE_ROOMS: Text = text!("Only administrators create rooms");
pub const NONE: Text = text!(context: "default room", "None");
pub const SIGNUP_HEADING: Text = text!("Sign-up");
pub const OPEN: Text = text!(context: "sign-up", "Open");
pub const SIGNUP_OPEN_ABOUT: Text = text!("Anybody who can reach a server can sign up.");
pub const BY_INVITATION: Text = text!("By invitation");
pub const SIGNUP_INVITATION_ABOUT: Text = text!("Signing up needs a link from an administrator.");
pub const CLOSED: Text = text!(context: "sign-up", "Closed");
pub const SIGNUP_CLOSED_ABOUT: Text = text!("Nobody can sign up, even with an invitation.");
pub const ROOM_CREATION_ABOUT: Text = text!("Existing rooms keep their owners.");
pub const SAFETY: Text = text!("Safety");
pub const BLOCK_TITLE: Text = text!("Block this person?");
pub const REPORT_ROOM: Text = text!("Report room");
pub const REPORT_ROOM_ITEM: Text = text!("Report room…");
pub const REPORT_PERSON: Text = text!("Report person");
pub const REPORT_PERSON_ITEM: Text = text!("Report person…");
pub const REPORTED_ROOM: Text = text!("Room");
pub const OWN_PASSWORD: Text = text!("Your password");
pub const PASSWORD_ACCEPTED: Text = text!("Your password was accepted. Press Continue.");
pub const PASSWORD_NEEDED: Text = text!("Enter your password to do this. If you did not ask for it, press Cancel.");
pub const LIMIT_DIRECT_MESSAGES: Text = text!("Limit direct messages");
pub const LIMIT_DIRECT_MESSAGES_ABOUT: Text =
    text!("Only to and from administrators and bots. This also turns calls off.");
pub const LIMIT_WEBHOOKS: Text = text!("Only administrators add webhooks");
pub const LIMIT_WEBHOOKS_ABOUT: Text = text!("Existing webhooks keep working.");
pub const DEFAULT_ROOM_ABOUT: Text = text!("New accounts join it");
pub const EXPIRY: Text = text!("Expiry");
pub const NO_DEFAULT_ROOM_ABOUT: Text = text!("New accounts join only the rooms of their invitation.");
pub const NO_PUBLIC_ROOM_FOUND: Text = text!("No public room was found.");
pub const RETENTION_DAYS: Text = text!("Days after which messages are deleted");
pub const RETENTION_ABOUT: Text =
    text!("This applies to all conversations and rooms. The owners of a room can choose a shorter period.");
pub const ROOM_RETENTION_DAYS: Text = text!("Days until messages are deleted");
pub const ROOM_RETENTION_ABOUT: Text = text!("The members are told about a change.");
pub const DEVICE_EXPIRY_DAYS: Text = text!("Days until an unused device is logged out");
pub const DEVICE_EXPIRY_ABOUT: Text = text!("Its user can log in again with the password.");
pub const RETENTION_PREVIEW_ABOUT: Text = text!("Before anything is deleted, you see how many messages that affects.");
pub const NO_REPORTS: Text = text!("There are no open reports.");
pub const SENT_IN_DIRECT: Text = text!("Sent in a direct conversation (or a room that was deleted since).");
pub const REPORT_IS_ABOUT_ROOM: Text =
    text!("This report is about the room, and shows its name, topic and picture at that time.");
pub const REPORT_IS_ABOUT_PERSON: Text = text!("This report is about the person, and shows their name at that time.");
pub const SENDER: Text = text!("Sender");
pub const REPORTED_PICTURE: Text = text!("Picture at the time of the report");
pub const REPORTED_MESSAGE: Text = text!("Reported message");
pub const COPY_REPORT: Text = text!("Copy report");
pub const DISMISS_REPORT_ITEM: Text = text!("Dismiss report…");
pub const DELETE_MESSAGE_ITEM: Text = text!("Delete message…");
pub const SUSPEND_SENDER_ITEM: Text = text!("Suspend sender…");
pub const THIS_MESSAGE_WAS_DELETED: Text = text!("This message was deleted.");
pub const BACK: Text = text!("Back");
pub const MESSAGE: Text = text!(context: "noun", "Message");
pub const REPORT_ABOUT: Text = text!(
    "The administrators get a copy of this, with your name. The person you report is not told, even if they are an administrator."
);
pub const SEND_REPORT: Text = text!("Send report");
pub const REASON: Text = text!("Reason");
pub const REPORT_RECEIVED: Text = text!("The administrators have your report.");
pub const BLOCKING_ABOUT: Text = text!(
    "You and a blocked person cannot send each other direct messages. They cannot add you to a room, and their \
    messages in rooms are hidden from you."
);
pub const NOBODY_BLOCKED: Text =
    text!("You have not blocked anybody. To do so, open the menu of a conversation or a message.");
pub const NO_MAJORITY: Text = text!("Nothing was changed. Try again when the connection is back.");
pub const TOKEN_NOT_SHOWN: Text = text!("The bot's token was not shown. Replace it to get one.");
pub const LINK_REVOKED: Text = text!("The link no longer works.");
pub const THE_REPORT_WAS_DISMISSED: Text = text!("The report was dismissed.");
pub const THE_MESSAGE_WAS_DELETED: Text = text!("The message was deleted.");
pub const SIGNUP_RESTRICTED: Text = text!("Sign-up needs an invitation now.");

/// Number of the reports that nobody has resolved.
pub fn open_reports(count: u64) -> String {
    tr_plural!(count, "{count} open", "{count} open")
}

pub fn take_ownership_question(name: &dyn Display) -> String {
    tr!("You join “{name}” as an owner. Its members are told, and it appears in the audit log.", name)
}

pub fn delete_any_room_question(count: u64, name: &dyn Display) -> String {
    tr_plural!(
        count,
        "“{name}” and all its messages are deleted for its {count} member. This cannot be undone.",
        "“{name}” and all its messages are deleted for its {count} members. This cannot be undone.",
        name
    )
}

pub fn retention_question(count: u64) -> String {
    tr_plural!(
        count,
        "Messages in all conversations and rooms are deleted for everybody after {count} day, also pinned ones. This cannot be undone.",
        "Messages in all conversations and rooms are deleted for everybody after {count} days, also pinned ones. This cannot be undone."
    )
}

pub fn room_retention_question(count: u64) -> String {
    tr_plural!(
        count,
        "Messages in this room are deleted for everybody after {count} day, also pinned ones. This cannot be undone.",
        "Messages in this room are deleted for everybody after {count} days, also pinned ones. This cannot be undone."
    )
}

pub fn webhooks_stop(names: &dyn Display) -> String {
    tr!("These webhooks stop working: {names}.", names)
}

pub fn block_question(name: &dyn Display) -> String {
    tr!("{name} can no longer message you or add you to rooms. Their messages in rooms are hidden.", name)
}

pub fn unblock_question(name: &dyn Display) -> String {
    tr!("{name} can send you direct messages and add you to rooms again.", name)
}

pub fn set_period_to(count: u64) -> String {
    tr_plural!(count, "Set to {count} day", "Set to {count} days")
}

pub fn expiring_now(count: u64) -> String {
    tr_plural!(count, "This deletes {count} message now.", "This deletes {count} messages now.")
}

pub fn logged_in_on(count: u64, date: &dyn Display) -> String {
    tr_plural!(
        count,
        "Logged in on {count} device, last on {date}.",
        "Logged in on {count} devices, last on {date}.",
        date
    )
}

pub fn created_on(date: &dyn Display) -> String {
    tr!("Created on {date}.", date)
}

pub fn board_last_heard(time: &dyn Display) -> String {
    tr!("The board was last heard on {time}.", time)
}

/// Whether to make somebody an administrator.
pub fn promote_title(name: &dyn Display) -> String {
    tr!("Promote {name}?", name)
}

pub fn demote_question(user: &dyn Display) -> String {
    tr!("{user} keeps their account. The links that they have created stop working.", user)
}

pub fn promote_question(user: &dyn Display) -> String {
    tr!("{user} can then do everything that you can. You can undo this later.", user)
}

pub fn suspend_title(name: &dyn Display) -> String {
    tr!("Suspend {name}?", name)
}

pub fn suspend_question(user: &dyn Display) -> String {
    tr!(
        "{user} is logged out everywhere, and cannot log in until you end the suspension. Their messages stay on the servers.",
        user
    )
}

pub fn unsuspend_question(user: &dyn Display) -> String {
    tr!("{user} can log in again.", user)
}

pub fn reset_password_question(user: &dyn Display) -> String {
    tr!(
        "You get a link with which {user} chooses a new password. The old password works until then. Using the link \
         logs out all their devices, and is recorded in the audit log.",
        user
    )
}

pub fn replace_token_question(user: &dyn Display) -> String {
    tr!("{user} is logged out, and can log in only with the new token.", user)
}

pub fn revoke_token_question(user: &dyn Display) -> String {
    tr!("{user} is logged out, and cannot log in until you give it a new token.", user)
}

pub fn delete_account_title(name: &dyn Display) -> String {
    tr!("Delete {name}?", name)
}

pub fn delete_account_question(user: &dyn Display) -> String {
    tr!(
        "The account {user} is deleted. Others keep the messages that it has sent. This cannot be undone; a \
         suspension can.",
        user
    )
}

pub fn erase_account_question(user: &dyn Display) -> String {
    tr!("The account {user} and all messages that it has sent are deleted for everybody. This cannot be undone.", user)
}

pub fn reset_link_for(username: &dyn Display) -> String {
    tr!("Password reset for @{username}", username)
}

pub fn created_by(name: &dyn Display) -> String {
    tr!("by {name}", name)
}

pub fn valid_until(time: &dyn Display) -> String {
    tr!("until {time}", time)
}

pub fn everybody_joins(room: &dyn Display) -> String {
    tr!("Everybody joins “{room}”.", room)
}

pub fn invitation_link_about(count: u64, until: &dyn Display) -> String {
    tr_plural!(
        count,
        "One person can join until {until}. They open this link in a browser or the desktop client.",
        "Up to {count} people can join until {until}. They open this link in a browser or the desktop client.",
        until
    )
}

pub fn reset_link_about(user: &dyn Display, until: &dyn Display) -> String {
    tr!("Give this link only to @{user}: whoever opens it gets the account. It works once, until {until}.", user, until)
}

pub fn board_key_about(username: &dyn Display) -> String {
    tr!(
        "Put this key into the board's settings. It is shown only now, and whoever has it can chat as @{username}.",
        username
    )
}

pub fn last_heard(time: &dyn Display) -> String {
    tr!("Last heard {time}", time)
}

pub fn replace_key_question(user: &dyn Display) -> String {
    tr!(
        "Every device of {user} is logged out. The board stays offline until you put the new key into its settings.",
        user
    )
}

pub fn revoke_key_question(user: &dyn Display) -> String {
    tr!("Every device of {user} is logged out, and none can log in until you replace the key.", user)
}

pub fn token_about(username: &dyn Display) -> String {
    tr!("The bot logs in as @{username}, with this token as its password. It is shown only now.", username)
}

pub fn unknown_room(id: &dyn Display) -> String {
    tr!("Room {id}", id)
}

pub fn cluster_retention(count: u64) -> String {
    tr_plural!(
        count,
        "The servers delete all messages after {count} day at the latest.",
        "The servers delete all messages after {count} days at the latest."
    )
}

pub fn sender_in_room(username: &dyn Display, room: &dyn Display) -> String {
    tr!("@{username} in {room}", username, room)
}

pub fn reported_by(username: &dyn Display, time: &dyn Display) -> String {
    tr!("Reported by @{username} on {time}.", username, time)
}

pub fn report_reason(reason: &dyn Display) -> String {
    tr!("Reason: {reason}", reason)
}

pub fn reported_message_from(username: &dyn Display) -> String {
    tr!("Message from @{username}:", username)
}

pub fn sent_in_room(room: &dyn Display) -> String {
    tr!("Sent in the room “{room}”.", room)
}

pub fn message_from(name: &dyn Display) -> String {
    tr!("Message from {name}", name)
}

pub fn you_have_blocked(name: &dyn Display) -> String {
    tr!("You have blocked {name}.", name)
}

pub fn also_block(name: &dyn Display) -> String {
    tr!("Also block {name}", name)
}

pub fn number_range(least: &dyn Display, most: &dyn Display) -> String {
    tr!("Enter a number from {least} to {most}.", least, most)
}

pub fn too_many_invitation_rooms(count: u64) -> String {
    tr_plural!(count, "An invitation has at most {count} room.", "An invitation has at most {count} rooms.")
}

pub fn random_code_failed(why: &dyn Display) -> String {
    tr!("Cannot generate a random code. {why}", why)
}

pub fn ownership_taken(name: &dyn Display) -> String {
    tr!("You are an owner of “{name}” now.", name)
}

pub fn room_archived(name: &dyn Display) -> String {
    tr!("“{name}” was archived.", name)
}

pub fn room_unarchived(name: &dyn Display) -> String {
    tr!("“{name}” was unarchived.", name)
}

pub fn room_deleted(name: &dyn Display) -> String {
    tr!("“{name}” was deleted.", name)
}

pub fn unblocked(name: &dyn Display) -> String {
    tr!("{name} is no longer blocked.", name)
}

/// `name` is the user's own account.
pub fn accept_question(rooms: &dyn Display, name: &dyn Display) -> String {
    tr!("Join {rooms} as {name}?", rooms, name)
}

/// Heads the list of the people who have used an invitation.
pub fn used_by(count: &dyn Display) -> String {
    tr!("Used by {count}", count)
}

pub fn uses_left(count: u64) -> String {
    tr_plural!(count, "{count} use left", "{count} uses left")
}

pub fn and_more(count: &dyn Display) -> String {
    tr!("and {count} more", count)
}

pub fn you_were_renamed(name: &dyn Display) -> String {
    tr!("Your username is now {name}. Use it the next time you log in.", name)
}

pub fn rename_question(name: &dyn Display, user: &dyn Display) -> String {
    tr!(
        "Everybody will see this account as {name}. Its owner stays logged in, and logs in as {user} from now on, so tell them.",
        name,
        user
    )
}

pub fn key_revoked(name: &dyn Display) -> String {
    tr!("{name} has no key.", name)
}

pub fn account_renamed(name: &dyn Display) -> String {
    tr!("{name} was renamed.", name)
}

pub fn account_promoted(name: &dyn Display) -> String {
    tr!("{name} is an administrator now.", name)
}

pub fn account_demoted(name: &dyn Display) -> String {
    tr!("{name} is no longer an administrator.", name)
}

pub fn account_suspended(name: &dyn Display) -> String {
    tr!("{name} is suspended.", name)
}

pub fn account_unsuspended(name: &dyn Display) -> String {
    tr!("{name} can log in again.", name)
}

pub fn token_revoked(name: &dyn Display) -> String {
    tr!("{name} has no token now.", name)
}

pub fn account_deleted(name: &dyn Display) -> String {
    tr!("{name} was deleted.", name)
}

pub fn account_erased(name: &dyn Display) -> String {
    tr!("{name} was deleted. The messages are being deleted.", name)
}

/// Says what an entry of the audit log records.
pub fn audit_entry(entry: &AuditEntry<'_>) -> String {
    let key = |english| Key { context: "", english };
    let operator = Text(key(OPERATOR.singular)).tr();
    let by = match entry.by {
        Some(person) if operator == OPERATOR.singular => Actor(person.username).to_string(),
        // Another language may have a single word for the operator, which a user could take as their name.
        Some(person) => format!("@{}", person.username),
        None => operator.to_owned(),
    };
    let names = entry.values();
    let mut values: Vec<Value<'_>> = vec![("by", &by), ("act", &entry.act)];
    values.extend(names.iter().map(|(placeholder, name)| (*placeholder, name as &dyn Display)));

    let sentence = entry.sentence();
    match sentence.plural {
        Some(plural) => i18n::translate_plural(key(sentence.singular), plural, entry.value, &values),
        None => i18n::translate(key(sentence.singular), &[&values[..], &[("count", &entry.value)]].concat()),
    }
}

pub const SEARCH_AUDIT_LOG: Text = text!("Search the audit log");
pub const AUDIT_ACCOUNTS: Text = text!("Accounts");
pub const AUDIT_ALARMS: Text = text!("Alarms");
