//! Strings of replies, edits, reactions, mentions, search and notifications.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

pub const REPLY: &str = "Reply";
pub const EDIT_MESSAGE: &str = "Edit";
pub const REACT_ITEM: &str = "React…";
pub const REACT: &str = "Add a reaction";
pub const WHO_REACTED: &str = "Who reacted";
pub const NO_REACTIONS: &str = "Nobody has this reaction.";
pub const EDITED: &str = "edited";
pub const EDIT_QUEUED: &str = "edit queued";
pub const EDITING: &str = "Editing your message";
pub const EDIT_TOO_LONG: &str = "This is too long for one message.";
pub const QUOTE_DELETED: &str = "This message was deleted.";
pub const QUOTE_HIDDEN: &str = "An earlier message that you cannot see.";
pub const QUOTE_OFFLINE: &str = "This message is not on this device.";
pub const COPY_CODE: &str = "Copy";
pub const COPIED: &str = "Copied";
pub const COPY_CODE_ITEM: &str = "Copy code";
pub const EVERYBODY: &str = "Everybody in this room";
pub const MENTION_LIST: &str = "People to mention";
pub const JUMP_TO_MENTION: &str = "Jump to the first mention";
pub const SEARCH_EMOJI: &str = "Search emoji";
pub const RECENT_EMOJI: &str = "Recently used";
pub const FOUND_EMOJI: &str = "Search results";
pub const EMOJI_CATEGORIES: &str = "Categories";
pub const SKIN_TONE: &str = "Skin tone";
pub const SKIN_TONES: [&str; 6] = ["Default", "Light", "Medium-light", "Medium", "Medium-dark", "Dark"];
pub const NO_SUCH_EMOJI: &str = "No emoji found.";
pub const SEARCH_MESSAGES: &str = "Search messages";
pub const SEARCH_HERE: &str = "Search this conversation";
pub const SEARCH_HERE_TITLE: &str = "Search here";
pub const SEARCH_EVERYWHERE: &str = "Search all conversations";
pub const SEARCH_HINT: &str = "Words to find";
pub const SEARCH_ABOUT: &str = "Finds words, parts of words and \"exact phrases\". Narrow it down with on:2026-01-31, before:, after:, from:name, in:room, has:file or is:pinned.";
pub const NO_MESSAGES_FOUND: &str = "No messages found.";
pub const JUMP_TO_DATE: &str = "Jump to date";
pub const JUMP_TO_DATE_ITEM: &str = "Jump to date…";
pub const DATE: &str = "Date";
pub const DATE_FORMAT: &str = "Write the date as year-month-day, such as 2026-01-31.";
pub const ONE_SENDER: &str = "A search can name only one sender.";
pub const ONE_CONVERSATION: &str = "A search can name only one conversation.";
pub const FILTER_WITHOUT_VALUE: &str = "To filter, leave out the space after the colon, as in from:ann.";
pub const JUMP: &str = "Jump";
pub const JUMP_TO_TODAY: &str = "Today";
pub const JUMP_TO_YESTERDAY: &str = "Yesterday";
pub const A_WEEK_AGO: &str = "A week ago";
pub const A_MONTH_AGO: &str = "A month ago";
pub const THE_BEGINNING: &str = "The beginning";
pub const NOTIFICATIONS: &str = "Notifications";
pub const NOTIFICATIONS_ITEM: &str = "Notifications…";
pub const NOTIFY_ABOUT: &str = "Notify me about";
pub const NOTIFY_ALL: &str = "All messages";
pub const NOTIFY_MENTIONS: &str = "Mentions only";
pub const NOTIFY_NOTHING: &str = "Nothing";
pub const MUTE: &str = "Mute";
pub const UNMUTE: &str = "Unmute";
pub const MUTED_LOWER: &str = "muted";
pub const MENTIONS_ONLY_LOWER: &str = "mentions only";
pub const NOTIFY_IS_SYNCED: &str = "These choices apply to all your devices.";
pub const FOR_AN_HOUR: &str = "For 1 hour";
pub const FOR_EIGHT_HOURS: &str = "For 8 hours";
pub const FOR_A_DAY: &str = "For 1 day";
pub const FOR_A_WEEK: &str = "For 1 week";
pub const DO_NOT_DISTURB: &str = "Do not disturb";
pub const DO_NOT_DISTURB_ABOUT: &str = "No notifications or sounds on this device.";
pub const PLAY_SOUND: &str = "Play a sound";
pub const SOUND_ABOUT: &str = "With each notification.";
pub const SHOW_TEXT: &str = "Show the text";
pub const SHOW_TEXT_ABOUT: &str = "Otherwise a notification names only the conversation.";
pub const NOTIFICATIONS_ABOUT: &str = "Each conversation has its own choices, in its menu.";
pub const NEW_MESSAGE: &str = "New message";
pub const NEW_MENTION: &str = "You were mentioned";
pub const EMOJI_GROUPS: [&str; 9] = [
    "Smileys",
    "People",
    "Animals and nature",
    "Food and drink",
    "Travel and places",
    "Activities",
    "Objects",
    "Symbols",
    "Flags",
];
pub const FORWARD_ITEM: &str = "Forward…";
pub const NOTHING_TO_FORWARD: &str = "None of the selected messages can be forwarded.";
pub const FORWARD_TITLE: &str = "Forward to";
pub const FORWARD_HINT: &str = "Search people and rooms";
pub const SEND: &str = "Send";
pub const SENT: &str = "Sent";
pub const FORWARDED: &str = "Forwarded";
pub const PINNED: &str = "Pinned";
pub const FORWARDED_AND_PINNED: &str = "Forwarded · Pinned";
pub const PIN_MESSAGE: &str = "Pin";
pub const UNPIN_MESSAGE: &str = "Unpin";
pub const PINNED_MESSAGES: &str = "Pinned messages";
pub const NO_PINNED_MESSAGES: &str = "Nothing is pinned yet. Choose Pin in the menu of a message.";
pub const PINNED_MESSAGE: &str = "Pinned message";
pub const VIEW_THREAD: &str = "View thread";
pub const THREAD: &str = "Thread";
pub const CLOSE_THREAD: &str = "Close thread";
pub const REPLY_IN_THREAD: &str = "Reply in thread";
pub const REPLIES_MISSING: &str = "Some replies need a connection";
pub const REPLIES_OMITTED: &str = "Too long to show every reply";
pub const MARK_UNREAD_FROM_HERE: &str = "Mark unread from here";
pub const MORE_ITEMS: &str = "More";
pub const LINK_COPIED_TOAST: &str = "Link copied";
pub const MENTIONS: &str = "Mentions";
pub const NO_MENTIONS: &str = "Messages that mention you or reply to you appear here.";
pub const LATEST_MESSAGES: &str = "Latest messages";
pub const HISTORY_NOT_SHARED: &str = "New members see only what is written after they join.";
pub const EMOJI: &str = "Emoji";
pub const HELP: &str = "Formatting and shortcuts";
pub const FOUND_LOCALLY: &str = "You are offline. This shows only messages on this device.";

pub fn replying_to(name: &dyn Display) -> String {
    format!("Replying to {name}")
}

pub fn reacted_with(emoji: &dyn Display) -> String {
    format!("Reacted with {emoji}")
}

pub fn mention_count(count: &dyn Display) -> String {
    format!("mentions: {count}")
}

pub fn search_messages_for(text: &dyn Display) -> String {
    format!("Search messages for “{text}”")
}

pub fn unknown_sender(name: &dyn Display) -> String {
    format!("Nobody has the username {name}.")
}

pub fn unknown_conversation(name: &dyn Display) -> String {
    format!("You have no conversation called {name}.")
}

pub fn indexing(percent: &dyn Display) -> String {
    format!("Search is still being set up ({percent}% left), so this takes longer.")
}

pub fn muted_until(time: &dyn Display) -> String {
    format!("Muted until {time}.")
}

pub fn not_in_room(name: &dyn Display) -> String {
    format!("{name} is not in this room, and will not be notified.")
}

pub fn notifies_nobody(word: &dyn Display) -> String {
    format!("{word} will not notify anybody here.")
}

pub fn too_many_to_forward(count: &dyn Display) -> String {
    format!("You can forward up to {count} messages at a time.")
}

pub fn reply_count(count: u64) -> String {
    if count == 1 { "1 reply".to_owned() } else { format!("{count} replies") }
}

/// Help that applies to both graphical clients. The desktop client shows its additional shortcuts in its menus.
pub const HELP_SECTIONS: [(&str, &[(&str, &str)]); 4] = [
    (
        "Formatting",
        &[
            ("Bold", "**text** or Ctrl+B"),
            ("Italic", "*text* or Ctrl+I"),
            ("Strikethrough", "~~text~~ or Ctrl+Shift+X"),
            ("Code", "`text` or Ctrl+Shift+M"),
            ("Code block", "``` on its own line"),
            ("Quote", "> text"),
            ("List", "- text"),
            ("Mention", "@name"),
            ("Emoji", ":smile:"),
        ],
    ),
    (
        "Writing",
        &[
            ("New line", "Shift+Enter"),
            ("Paste as plain text", "Ctrl+Shift+V"),
            ("Edit your last message", "↑"),
            ("Go to the messages", "Shift+Tab"),
        ],
    ),
    (
        "Moving around",
        &[
            ("Find a person or room", "Ctrl+K"),
            ("Previous or next conversation", "Alt+↑ or ↓"),
            ("Search this conversation", "Ctrl+F"),
            ("Search everywhere", "Ctrl+Shift+F"),
            ("Close or cancel", "Esc"),
            ("This list", "Ctrl+/"),
        ],
    ),
    (
        "On a message",
        &[
            ("Reply", "R"),
            ("View thread", "T"),
            ("React", "A"),
            ("Edit", "E"),
            ("Select", "Space"),
            ("Delete", "Delete"),
        ],
    ),
];
pub const FORMATTING: &str = "Formatting";
pub const FORMAT_BOLD: &str = "Bold (Ctrl+B)";
pub const FORMAT_ITALIC: &str = "Italic (Ctrl+I)";
pub const FORMAT_STRIKETHROUGH: &str = "Strikethrough (Ctrl+Shift+X)";
pub const FORMAT_CODE: &str = "Code (Ctrl+Shift+M)";
pub const FORMAT_QUOTE: &str = "Quote";
pub const DATE_HINT: &str = "year-month-day";
