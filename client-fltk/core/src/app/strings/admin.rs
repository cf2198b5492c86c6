//! Strings about administration, reports and blocks.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const ADMIN: &str = "Admin";
pub const ADMINISTRATION: &str = "Administration";
pub const NEW_BOT: &str = "New bot";
pub const INVITATIONS: &str = "Invitations";
pub const INVITE_PEOPLE: &str = "Invite people";
pub const RESET_LINK: &str = "Reset link";
pub const INVITATION: &str = "Invitation";
pub const INVITATION_LINK: &str = "Invitation link";
pub const PASSWORD_RESET_LINK: &str = "Password reset link";
pub const BOT_TOKEN: &str = "Bot token";
pub const ALL_ROOMS: &str = "All rooms";
pub const POLICY: &str = "Policy";
pub const DEFAULT_ROOM: &str = "Default room";
pub const RETENTION: &str = "Retention";
pub const DEVICE_EXPIRY: &str = "Device expiry";
pub const REPORTS: &str = "Reports";
pub const REPORT: &str = "Report";
pub const AUDIT_LOG: &str = "Audit log";
pub const BLOCKED_PEOPLE: &str = "Blocked people";
pub const REPORT_MESSAGE: &str = "Report message";
pub const REPORT_SENT: &str = "Report sent";
pub const YOUR_PASSWORD_WAS_RESET: &str = "Your password was reset";
pub const SEARCH_ACCOUNTS: &str = "Search accounts";
pub const SEARCH_ALL_ROOMS: &str = "Search all rooms";
pub const PEOPLE_ABOUT: &str = "Password resets, suspensions and bots";
pub const LINKS_AND_USES: &str = "Links, and who has used them";
pub const ALL_ROOMS_ABOUT: &str = "Take over, archive or delete any room";
pub const POLICY_ABOUT: &str = "Sign-up, rooms, retention and files";
pub const REPORTS_ABOUT: &str = "Messages, rooms and people";
pub const AUDIT_ABOUT: &str = "What administrators have done";
pub const PUBLIC_LOWER: &str = "public";
pub const PRIVATE_LOWER: &str = "private";
pub const NO_ROOMS: &str = "There are no rooms yet.";
pub const NO_SUCH_ROOM: &str = "No rooms found.";
pub const OPEN_ROOM: &str = "Open room";
pub const TAKE_OWNERSHIP_ITEM: &str = "Take ownership…";
pub const AUDIT_EMPTY: &str = "No administrator has done anything yet.";
pub const TAKE_OWNERSHIP_TITLE: &str = "Take ownership?";
pub const TAKE_OWNERSHIP: &str = "Take ownership";
pub const ARCHIVE_ROOM_TITLE: &str = "Archive room?";
pub const DELETE_ROOM_TITLE: &str = "Delete room?";
pub const REVOKE_LINK_QUESTION: &str = "The link stops working. Accounts that were created with it stay.";
pub const REVOKE_LINK_TITLE: &str = "Revoke link?";
pub const REVOKE_LINK: &str = "Revoke link";
pub const DISMISS_REPORT_QUESTION: &str = "\
    The report is deleted with its copy of the message, so copy it first if you need a record. The message itself \
    stays.";
pub const DISMISS_REPORT_TITLE: &str = "Dismiss report?";
pub const DISMISS_REPORT: &str = "Dismiss report";
pub const DELETE_REPORTED_QUESTION: &str = "\
    The message is deleted for everybody. So is the report with its copy of the message, so copy it first if you \
    need a record. This cannot be undone.";
pub const DELETE_MESSAGE_TITLE: &str = "Delete message?";
pub const DELETE_MESSAGE: &str = "Delete message";
pub const IN_THIS_ROOM_LOWER: &str = "in this room";
pub const EVERYWHERE: &str = "in all conversations and rooms";
pub const DAY_NOUN: &str = "day";
pub const SET_RETENTION_TITLE: &str = "Set retention?";
pub const DELETE_OLD_MESSAGES: &str = "Delete old messages";
pub const UNBLOCK_TITLE: &str = "Unblock?";
pub const NOTHING_EXPIRES: &str = "No message is that old yet.";
pub const COUNTING_EXPIRING: &str = "Counting the messages that this would delete…";
pub const CANNOT_COUNT_EXPIRING: &str = "The messages that this would delete cannot be counted now.";
pub const SUSPENDED: &str = "Suspended";
pub const ADMINISTRATOR: &str = "Administrator";
pub const ADD_A_BOT: &str = "Add a bot";
pub const ACCOUNTS: &str = "Accounts";
pub const NO_DEVICES: &str = "Not logged in on any device.";
pub const DEVICE_NOUN: &str = "device";
pub const STEP_DOWN_AS_ADMINISTRATOR_ITEM: &str = "Step down as administrator…";
pub const OTHER_ADMINISTRATOR: &str = "You can remove or suspend administrators who were appointed after you.";
pub const DEMOTE_ITEM: &str = "Remove as administrator…";
pub const DEMOTE: &str = "Remove as administrator";
pub const END_SUSPENSION_ITEM: &str = "End suspension…";
pub const REPLACE_TOKEN_ITEM: &str = "Replace token…";
pub const REVOKE_TOKEN_ITEM: &str = "Revoke token…";
pub const RESET_PASSWORD_ITEM: &str = "Reset password…";
pub const MAKE_ADMINISTRATOR_ITEM: &str = "Make administrator…";
pub const SUSPEND_ITEM: &str = "Suspend…";
pub const DELETE_ACCOUNT_ITEM: &str = "Delete account…";
pub const DELETE_ACCOUNT_AND_MESSAGES_ITEM: &str = "Delete account and messages…";
pub const BOT_ABOUT: &str = "\
    A bot is an account for a program. It logs in with a token in place of a password, and is marked as a bot. Add \
    it to rooms like a person.";
pub const USERNAME: &str = "Username";
pub const ADD_BOT: &str = "Add bot";
pub const BOARDS: &str = "Boards";
pub const BOARDS_ABOUT: &str = "Sensors and other microcontrollers";
pub const NO_BOARDS: &str =
    "No boards yet. A board is a microcontroller that chats, such as a thermometer in a freezer.";
pub const ADD_A_BOARD: &str = "Add a board";
pub const NEW_BOARD: &str = "New board";
pub const BOARD_ABOUT: &str = "\
    The board gets a bot account of its own, and a key for its settings. Add it to rooms like a person.";
pub const ADD_BOARD: &str = "Add board";
pub const BOARD_KEY: &str = "Board key";
pub const COPY_KEY: &str = "Copy key";
pub const BOARD_SERVERS_ABOUT: &str =
    "A board on the network also needs one of these addresses. It finds the others by itself.";
pub const BOARD_KEY_NOT_SHOWN: &str = "The board's key was not shown. Replace it to get one.";
pub const NEVER_HEARD: &str = "Has not connected yet";
pub const LAST_HEARD_ABOUT: &str = "While a board is connected, its time is updated every five minutes.";
pub const NO_KEY: &str = "no key";
pub const REPLACE_KEY_ITEM: &str = "Replace key…";
pub const REPLACE_KEY_TITLE: &str = "Replace the key?";
pub const REPLACE_KEY: &str = "Replace key";
pub const REVOKE_KEY_ITEM: &str = "Revoke key…";
pub const REVOKE_KEY_TITLE: &str = "Revoke the key?";
pub const REVOKE_KEY: &str = "Revoke key";
pub const DONE_NO_KEY: &str = "has no key";
pub const ADD_A_WEBHOOK: &str = "Add a webhook";
pub const WEBHOOKS_ABOUT: &str = "Let another program post here";
pub const NEW_WEBHOOK: &str = "New webhook";
pub const WEBHOOK_NAME_HINT: &str = "Such as Monitoring";
pub const WEBHOOK_ABOUT: &str = "\
    A webhook is a secret URL with which a program posts here, under this name. Anything that can post to Slack can use \
    it. It cannot read the room.";
pub const ENTER_A_WEBHOOK_NAME: &str = "Enter the name under which it posts.";
pub const ADD_WEBHOOK: &str = "Add webhook";
pub const WEBHOOK_URL: &str = "Webhook URL";
pub const URL: &str = "URL";
pub const COPY_URL: &str = "Copy URL";
pub const WEBHOOK_URL_ABOUT: &str = "\
    Paste this where the program asks for a Slack webhook. It is shown only now, and whoever has it can post here. The \
    program must trust the server's certificate, as your browser does. To revoke the URL, choose the webhook among the members.";
pub const REVOKE_WEBHOOK_ITEM: &str = "Revoke webhook…";
pub const REVOKE_WEBHOOK: &str = "Revoke webhook";
pub const ADDED_BY_REPORTER: &str = "Added by the reporter";
pub const ADD_SCREENSHOT: &str = "Add a screenshot…";
pub const PASSWORD_LENGTH_HEADING: &str = "Shortest new password";
pub const LABEL: &str = "Label";
pub const LABEL_HINT: &str = "Optional, such as Class 7b";
pub const INVITATION_ENDED: &str = "ended";
pub const UNUSED: &str = "Nobody has used it yet.";
pub const RENAME: &str = "Rename";
pub const RENAME_ITEM: &str = "Rename…";
pub const DONE_RENAMED: &str = "was renamed";
pub const DISPLAY_NAME: &str = "Display name";
pub const ORGANISATION: &str = "Organisation";
pub const ORGANISATION_ABOUT: &str = "The name on the first page";
pub const NAMED_IT: &str = "Last set the name, topic or picture";
pub const ACTIONS: &str = "Actions";
pub const SAVE_FILES_FIRST: &str =
    "The files in the report are deleted too. To keep one, go back, open it and press Save.";
pub const ADD_SCREENSHOTS_AGAIN: &str = "If you added screenshots, add them again.";
pub const REASON_TOO_LONG: &str = "This reason is too long.";

pub fn revoke_webhook_question(name: &dyn Display) -> String {
    format!("The URL of {name} will stop working for good. Its messages stay.")
}

pub const WEBHOOK_NOT_SHOWN: &str = "The webhook's URL was not shown. Revoke it among the members, and add another.";
pub const MAKE_ADMINISTRATOR: &str = "Make administrator";
pub const STEP_DOWN_TITLE: &str = "Step down?";
pub const ADMIN_STEP_DOWN_QUESTION: &str =
    "You become an ordinary user, and the links that you have created stop working.";
pub const SUSPEND: &str = "Suspend";
pub const END_SUSPENSION_TITLE: &str = "End suspension?";
pub const END_SUSPENSION: &str = "End suspension";
pub const RESET_PASSWORD_TITLE: &str = "Reset password?";
pub const CREATE_RESET_LINK: &str = "Create reset link";
pub const REPLACE_TOKEN_TITLE: &str = "Replace token?";
pub const REPLACE_TOKEN: &str = "Replace token";
pub const REVOKE_TOKEN_TITLE: &str = "Revoke token?";
pub const REVOKE_TOKEN: &str = "Revoke token";
pub const DELETE_ACCOUNT: &str = "Delete account";
pub const DELETE_ACCOUNT_AND_MESSAGES: &str = "Delete account and messages";
pub const RESET_WARNING_ABOUT: &str = "This warning appears at every login until you change your password.";
pub const CHANGE_PASSWORD_IN_SETTINGS: &str = "Change password in Settings";
pub const THAT_WAS_ME: &str = "That was me";
pub const ALLOW_SIGN_UP_BY_INVITATION: &str = "Allow sign-up by invitation";
pub const SIGNUP_IS_OPEN: &str = "Sign-up is open: anybody who can reach a server can create an account.";
pub const REQUIRE_AN_INVITATION: &str = "Require an invitation";
pub const FIRST_ADMINISTRATOR_LINK: &str = "Link for the first administrator";
pub const USE_NOUN: &str = "use";
pub const AN_OPERATOR_LOWER: &str = "an operator";
pub const NO_LINKS: &str = "There are none.";
pub const SHOW_LINK: &str = "Show link and QR code";
pub const LINK_NOT_STORED: &str = "This link cannot be shown again. Create a new one.";
pub const REVOKE_LINK_ITEM: &str = "Revoke link…";
pub const NUMBER_OF_PEOPLE: &str = "Number of people";
pub const INVITATION_DAYS: &str = "Days for which the link is valid";
pub const ROOMS_THAT_THEY_JOIN: &str = "Rooms that they join";
pub const CREATE_ROOM_FIRST: &str = "To give this group a room of its own, create that room first.";
pub const CREATE_LINK: &str = "Create link";
pub const ONE_PERSON: &str = "One person";
pub const LINK: &str = "Link";
pub const COPY_LINK: &str = "Copy link";
pub const TOKEN: &str = "Token";
pub const COPY_TOKEN: &str = "Copy token";
pub const QR_CODE: &str = "QR code of the link";
pub const DONE: &str = "Done";
pub const KEEP_FOREVER: &str = "Keep forever";
pub const NOT_SET: &str = "Not set";
pub const NEVER: &str = "Never";
pub const MESSAGE_RETENTION: &str = "Message retention";
pub const RETENTION_DETAIL: &str = "When old messages are deleted";
pub const ROOM_RETENTION_DETAIL: &str = "Delete old messages here";
pub const DEVICE_EXPIRY_DETAIL: &str = "When an unused device is logged out";
pub const ONLY_ADMINISTRATORS_CREATE_ROOMS: &str = "Only administrators create rooms";
pub const NONE: &str = "None";
pub const SIGNUP_HEADING: &str = "Sign-up";
pub const OPEN: &str = "Open";
pub const SIGNUP_OPEN_ABOUT: &str = "Anybody who can reach a server can sign up.";
pub const BY_INVITATION: &str = "By invitation";
pub const SIGNUP_INVITATION_ABOUT: &str = "Signing up needs a link from an administrator.";
pub const CLOSED: &str = "Closed";
pub const SIGNUP_CLOSED_ABOUT: &str = "Nobody can sign up, even with an invitation.";
pub const ROOM_CREATION_ABOUT: &str = "Existing rooms keep their owners.";
pub const SAFETY: &str = "Safety";
pub const BLOCK_TITLE: &str = "Block this person?";
pub const REPORT_ROOM: &str = "Report room";
pub const REPORT_ROOM_ITEM: &str = "Report room…";
pub const REPORT_PERSON: &str = "Report person";
pub const REPORT_PERSON_ITEM: &str = "Report person…";
pub const REPORTED_ROOM: &str = "Room";
pub const OWN_PASSWORD: &str = "Your password";
pub const PASSWORD_ACCEPTED: &str = "Your password was accepted. Press Continue.";
pub const PASSWORD_NEEDED: &str = "Enter your password to do this. If you did not ask for it, press Cancel.";
pub const LIMIT_DIRECT_MESSAGES: &str = "Limit direct messages";
pub const LIMIT_DIRECT_MESSAGES_ABOUT: &str = "Only to and from administrators and bots. This also turns calls off.";
pub const LIMIT_WEBHOOKS: &str = "Only administrators add webhooks";
pub const LIMIT_WEBHOOKS_ABOUT: &str = "Existing webhooks keep working.";
pub const DEFAULT_ROOM_ABOUT: &str = "New accounts join it";
pub const EXPIRY: &str = "Expiry";
pub const NO_DEFAULT_ROOM_ABOUT: &str = "New accounts join only the rooms of their invitation.";
pub const NO_PUBLIC_ROOM_FOUND: &str = "No public room was found.";
pub const RETENTION_DAYS: &str = "Days after which messages are deleted";
pub const RETENTION_ABOUT: &str =
    "This applies to all conversations and rooms. The owners of a room can choose a shorter period.";
pub const ROOM_RETENTION_DAYS: &str = "Days until messages are deleted";
pub const ROOM_RETENTION_ABOUT: &str = "The members are told about a change.";
pub const DEVICE_EXPIRY_DAYS: &str = "Days until an unused device is logged out";
pub const DEVICE_EXPIRY_ABOUT: &str = "Its user can log in again with the password.";
pub const RETENTION_PREVIEW_ABOUT: &str = "Before anything is deleted, you see how many messages that affects.";
pub const NO_REPORTS: &str = "There are no open reports.";
pub const REPORTED_DIRECT: &str = "a direct conversation (or a room that was deleted since)";
pub const SENDER: &str = "Sender";
pub const REPORTED_PICTURE: &str = "Picture at the time of the report";
pub const REPORTED_MESSAGE: &str = "Reported message";
pub const COPY_REPORT: &str = "Copy report";
pub const DISMISS_REPORT_ITEM: &str = "Dismiss report…";
pub const DELETE_MESSAGE_ITEM: &str = "Delete message…";
pub const SUSPEND_SENDER_ITEM: &str = "Suspend sender…";
pub const THIS_MESSAGE_WAS_DELETED: &str = "This message was deleted.";
pub const BACK: &str = "Back";
pub const MESSAGE: &str = "Message";
pub const REPORT_ABOUT: &str = "The administrators get a copy of this, with your name. The person you report is not told, even if they are an administrator.";
pub const SEND_REPORT: &str = "Send report";
pub const REASON: &str = "Reason";
pub const REPORT_RECEIVED: &str = "The administrators have your report.";
pub const BLOCKING_ABOUT: &str = "\
    You and a blocked person cannot send each other direct messages. They cannot add you to a room, and their \
    messages in rooms are hidden from you.";
pub const NOBODY_BLOCKED: &str =
    "You have not blocked anybody. To do so, open the menu of a conversation or a message.";
pub const NO_MAJORITY: &str = "Nothing was changed. Try again when the connection is back.";
pub const TOKEN_NOT_SHOWN: &str = "The bot's token was not shown. Replace it to get one.";
pub const DONE_PROMOTED: &str = "is an administrator now";
pub const DONE_STEPPED_DOWN: &str = "is no longer an administrator";
pub const DONE_SUSPENDED: &str = "is suspended";
pub const DONE_UNSUSPENDED: &str = "can log in again";
pub const DONE_NO_TOKEN: &str = "has no token now";
pub const DONE_DELETED: &str = "was deleted";
pub const DONE_ERASED: &str = "was deleted. The messages are being deleted";
pub const LINK_REVOKED: &str = "The link no longer works.";
pub const THE_REPORT_WAS_DISMISSED: &str = "The report was dismissed.";
pub const THE_MESSAGE_WAS_DELETED: &str = "The message was deleted.";
pub const SIGNUP_RESTRICTED: &str = "Sign-up needs an invitation now.";

pub fn open_reports(count: &dyn Display) -> String {
    format!("{count} open")
}

pub fn take_ownership_question(name: &dyn Display) -> String {
    format!("You join “{name}” as an owner. Its members are told, and it appears in the audit log.")
}

pub fn delete_any_room_question(name: &dyn Display, members: &dyn Display) -> String {
    format!("“{name}” and all its messages are deleted for its {members}. This cannot be undone.")
}

pub fn retention_question(place: &dyn Display, days: &dyn Display) -> String {
    format!("Messages {place} are deleted for everybody after {days}, also pinned ones. This cannot be undone.")
}

pub fn webhooks_stop(names: &dyn Display) -> String {
    format!("These webhooks stop working: {names}.")
}

pub fn block_question(name: &dyn Display) -> String {
    format!("{name} can no longer message you or add you to rooms. Their messages in rooms are hidden.")
}

pub fn unblock_question(name: &dyn Display) -> String {
    format!("{name} can send you direct messages and add you to rooms again.")
}

pub fn set_period_to(days: &dyn Display) -> String {
    format!("Set to {days}")
}

pub fn expiring_now(messages: &dyn Display) -> String {
    format!("This deletes {messages} now.")
}

pub fn logged_in_on(devices: &dyn Display, seen: &dyn Display) -> String {
    format!("Logged in on {devices}, last on {seen}.")
}

pub fn devices_and_board(devices: &dyn Display, heard: &dyn Display) -> String {
    format!("{devices}\nBoard: {heard}.")
}

pub fn account_facts(day: &dyn Display, devices: &dyn Display) -> String {
    format!("Created on {day}.\n{devices}")
}

pub fn promote_title(name: &dyn Display) -> String {
    format!("Promote {name}?")
}

pub fn demote_question(user: &dyn Display) -> String {
    format!("{user} keeps their account. The links that they have created stop working.")
}

pub fn promote_question(user: &dyn Display) -> String {
    format!("{user} can then do everything that you can. You can undo this later.")
}

pub fn suspend_title(name: &dyn Display) -> String {
    format!("Suspend {name}?")
}

pub fn suspend_question(user: &dyn Display) -> String {
    format!(
        "{user} is logged out everywhere, and cannot log in until you end the suspension. Their messages stay on the servers."
    )
}

pub fn unsuspend_question(user: &dyn Display) -> String {
    format!("{user} can log in again.")
}

pub fn reset_password_question(user: &dyn Display) -> String {
    format!(
        "You get a link with which {user} chooses a new password. The old password works until then. Using the link \
         logs out all their devices, and is recorded in the audit log."
    )
}

pub fn replace_token_question(user: &dyn Display) -> String {
    format!("{user} is logged out, and can log in only with the new token.")
}

pub fn revoke_token_question(user: &dyn Display) -> String {
    format!("{user} is logged out, and cannot log in until you give it a new token.")
}

pub fn delete_account_title(name: &dyn Display) -> String {
    format!("Delete {name}?")
}

pub fn delete_account_question(user: &dyn Display) -> String {
    format!(
        "The account {user} is deleted. Others keep the messages that it has sent. This cannot be undone; a \
         suspension can."
    )
}

pub fn erase_account_question(user: &dyn Display) -> String {
    format!("The account {user} and all messages that it has sent are deleted for everybody. This cannot be undone.")
}

pub fn reset_link_for(username: &dyn Display) -> String {
    format!("Password reset for @{username}")
}

pub fn created_by(name: &dyn Display) -> String {
    format!("by {name}")
}

pub fn valid_until(time: &dyn Display) -> String {
    format!("until {time}")
}

pub fn everybody_joins(room: &dyn Display) -> String {
    format!("Everybody joins “{room}”.")
}

pub fn up_to_people(uses: &dyn Display) -> String {
    format!("Up to {uses} people")
}

pub fn invitation_link_about(people: &dyn Display, until: &dyn Display) -> String {
    format!("{people} can join until {until}. They open this link in a browser or the desktop client.")
}

pub fn reset_link_about(user: &dyn Display, until: &dyn Display) -> String {
    format!("Give this link only to @{user}: whoever opens it gets the account. It works once, until {until}.")
}

pub fn board_key_about(username: &dyn Display) -> String {
    format!("Put this key into the board's settings. It is shown only now, and whoever has it can chat as @{username}.")
}

pub fn last_heard(time: &dyn Display) -> String {
    format!("Last heard {time}")
}

pub fn replace_key_question(user: &dyn Display) -> String {
    format!(
        "Every device of {user} is logged out. The board stays offline until you put the new key into its settings."
    )
}

pub fn revoke_key_question(user: &dyn Display) -> String {
    format!("Every device of {user} is logged out, and none can log in until you replace the key.")
}

pub fn token_about(username: &dyn Display) -> String {
    format!("The bot logs in as @{username}, with this token as its password. It is shown only now.")
}

pub fn unknown_room(id: &dyn Display) -> String {
    format!("Room {id}")
}

pub fn cluster_retention(days: &dyn Display) -> String {
    format!("The servers delete all messages after {days} at the latest.")
}

pub fn sender_in_room(username: &dyn Display, room: &dyn Display) -> String {
    format!("@{username} in {room}")
}

pub fn reported_room(room: &dyn Display) -> String {
    format!("the room “{room}”")
}

pub fn reported_by(username: &dyn Display, time: &dyn Display) -> String {
    format!("Reported by @{username} on {time}.")
}

pub fn sent_in(place: &dyn Display, reported: &dyn Display) -> String {
    format!("Sent in {place}. {reported}")
}

pub fn about_a_room(reported: &dyn Display) -> String {
    format!("This report is about the room, and shows its name, topic and picture at that time. {reported}")
}

pub fn about_a_person(reported: &dyn Display) -> String {
    format!("This report is about the person, and shows their name at that time. {reported}")
}

pub fn report_reason(reason: &dyn Display) -> String {
    format!("Reason: {reason}")
}

pub fn reported_message_from(username: &dyn Display, text: &dyn Display) -> String {
    format!("Message from @{username}:\n{text}")
}

pub fn message_from(name: &dyn Display) -> String {
    format!("Message from {name}")
}

pub fn you_have_blocked(name: &dyn Display) -> String {
    format!("You have blocked {name}.")
}

pub fn also_block(name: &dyn Display) -> String {
    format!("Also block {name}")
}

pub fn number_range(least: &dyn Display, most: &dyn Display) -> String {
    format!("Enter a number from {least} to {most}.")
}

pub fn too_many_invitation_rooms(invitation_rooms_max: &dyn Display) -> String {
    format!("An invitation has at most {invitation_rooms_max} rooms.")
}

pub fn random_code_failed(why: &dyn Display) -> String {
    format!("Cannot generate a random code: {why}.")
}

pub fn ownership_taken(name: &dyn Display) -> String {
    format!("You are an owner of “{name}” now.")
}

pub fn room_archived(name: &dyn Display) -> String {
    format!("“{name}” was archived.")
}

pub fn room_unarchived(name: &dyn Display) -> String {
    format!("“{name}” was unarchived.")
}

pub fn room_deleted(name: &dyn Display) -> String {
    format!("“{name}” was deleted.")
}

pub fn unblocked(name: &dyn Display) -> String {
    format!("{name} is no longer blocked.")
}

pub fn accept_question(rooms: &dyn Display, name: &dyn Display) -> String {
    format!("Join {rooms} as {name}?")
}

pub fn used_by(count: &dyn Display) -> String {
    format!("Used by {count}")
}

pub fn uses_left(uses: &dyn Display) -> String {
    format!("{uses} left")
}

pub fn and_more(count: &dyn Display) -> String {
    format!("and {count} more")
}

pub fn rename_question(name: &dyn Display, user: &dyn Display) -> String {
    format!(
        "Everybody will see this account as {name}. Its owner stays logged in, and logs in as {user} from now on, so tell them."
    )
}
