//! Strings of replies, edits, reactions, mentions, search and notifications.
#![expect(missing_docs, reason = "each text describes itself")]

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub const REPLY: Text = text!(context: "verb", "Reply");
pub const EDIT_MESSAGE: Text = text!("Edit");
pub const REACT_ITEM: Text = text!("React…");
pub const REACT: Text = text!("Add a reaction");
pub const WHO_REACTED: Text = text!("Who reacted");
pub const NO_REACTIONS: Text = text!("Nobody has this reaction.");
pub const EDITED: Text = text!("edited");
pub const EDIT_QUEUED: Text = text!("edit queued");
pub const EDITING: Text = text!("Editing your message");
pub const EDIT_TOO_LONG: Text = text!("This is too long for one message.");
pub const QUOTE_DELETED: Text = text!("This message was deleted.");
pub const QUOTE_HIDDEN: Text = text!("An earlier message that you cannot see.");
pub const QUOTE_OFFLINE: Text = text!("This message is not on this device.");
pub const COPY_CODE: Text = text!("Copy");
pub const COPIED: Text = text!("Copied");
pub const COPY_CODE_ITEM: Text = text!("Copy code");
pub const EVERYBODY: Text = text!("Everybody in this room");
pub const MENTION_LIST: Text = text!("People to mention");
pub const JUMP_TO_MENTION: Text = text!("Jump to the first mention");
pub const SEARCH_EMOJI: Text = text!("Search emoji");
pub const RECENT_EMOJI: Text = text!("Recently used");
pub const FOUND_EMOJI: Text = text!("Search results");
pub const EMOJI_CATEGORIES: Text = text!("Categories");
pub const SKIN_TONE: Text = text!("Skin tone");
pub const SKIN_TONES: [Text; 6] = [
    text!(context: "skin tone", "Default"),
    text!(context: "skin tone", "Light"),
    text!(context: "skin tone", "Medium-light"),
    text!(context: "skin tone", "Medium"),
    text!(context: "skin tone", "Medium-dark"),
    text!(context: "skin tone", "Dark"),
];
pub const NO_SUCH_EMOJI: Text = text!("No emoji found.");
pub const SEARCH_MESSAGES: Text = text!("Search messages");
pub const SEARCH_HERE: Text = text!("Search this conversation");
pub const SEARCH_HERE_TITLE: Text = text!("Search here");
pub const SEARCH_EVERYWHERE: Text = text!("Search all conversations");
pub const SEARCH_HINT: Text = text!("Words to find");
/// The filters, such as "from:" and "has:file", must stay in English.
pub const SEARCH_ABOUT: Text = text!(
    "Finds words, parts of words and \"exact phrases\". Narrow it down with on:2026-01-31, before:, after:, from:name, in:room, has:file or is:pinned."
);
pub const NO_MESSAGES_FOUND: Text = text!("No messages found.");
pub const JUMP_TO_DATE: Text = text!("Jump to date");
pub const JUMP_TO_DATE_ITEM: Text = text!("Jump to date…");
pub const DATE: Text = text!("Date");
pub const DATE_FORMAT: Text = text!("Write the date as year-month-day, such as 2026-01-31.");
pub const ONE_SENDER: Text = text!("A search can name only one sender.");
pub const ONE_CONVERSATION: Text = text!("A search can name only one conversation.");
pub const FILTER_WITHOUT_VALUE: Text = text!("To filter, leave out the space after the colon, as in from:ann.");
pub const JUMP: Text = text!("Jump");
pub const JUMP_TO_TODAY: Text = text!("Today");
pub const JUMP_TO_YESTERDAY: Text = text!("Yesterday");
pub const A_WEEK_AGO: Text = text!("A week ago");
pub const A_MONTH_AGO: Text = text!("A month ago");
pub const THE_BEGINNING: Text = text!("The beginning");
pub const NOTIFICATIONS: Text = text!("Notifications");
pub const NOTIFICATIONS_ITEM: Text = text!("Notifications…");
pub const NOTIFY_ABOUT: Text = text!("Notify me about");
pub const NOTIFY_ALL: Text = text!("All messages");
pub const NOTIFY_MENTIONS: Text = text!("Mentions only");
pub const NOTIFY_NOTHING: Text = text!("Nothing");
pub const MUTE: Text = text!(context: "conversation", "Mute");
pub const UNMUTE: Text = text!(context: "conversation", "Unmute");
pub const MUTED_TAG: Text = text!("muted");
pub const MENTIONS_ONLY_TAG: Text = text!("mentions only");
pub const NOTIFY_IS_SYNCED: Text = text!("These choices apply to all your devices.");
pub const FOR_AN_HOUR: Text = text!("For 1 hour");
pub const FOR_EIGHT_HOURS: Text = text!("For 8 hours");
pub const FOR_A_DAY: Text = text!("For 1 day");
pub const FOR_A_WEEK: Text = text!("For 1 week");
pub const DO_NOT_DISTURB: Text = text!("Do not disturb");
pub const DO_NOT_DISTURB_ABOUT: Text = text!("No notifications or sounds on this device.");
pub const PLAY_SOUND: Text = text!("Play a sound");
pub const SOUND_ABOUT: Text = text!("With each notification.");
pub const SHOW_TEXT: Text = text!("Show the text");
pub const SHOW_TEXT_ABOUT: Text = text!("Otherwise a notification names only the conversation.");
pub const NOTIFICATIONS_ABOUT: Text = text!("Each conversation has its own choices, in its menu.");
pub const NEW_MESSAGE: Text = text!("New message");
pub const NEW_MENTION: Text = text!("You were mentioned");
pub const EMOJI_GROUPS: [Text; 9] = [
    text!(context: "emoji", "Smileys"),
    text!(context: "emoji", "People"),
    text!(context: "emoji", "Animals and nature"),
    text!(context: "emoji", "Food and drink"),
    text!(context: "emoji", "Travel and places"),
    text!(context: "emoji", "Activities"),
    text!(context: "emoji", "Objects"),
    text!(context: "emoji", "Symbols"),
    text!(context: "emoji", "Flags"),
];
pub const FORWARD_ITEM: Text = text!("Forward…");
pub const NOTHING_TO_FORWARD: Text = text!("None of the selected messages can be forwarded.");
pub const FORWARD_TITLE: Text = text!("Forward to");
pub const FORWARD_HINT: Text = text!("Search people and rooms");
pub const SEND: Text = text!("Send");
pub const SENT: Text = text!("Sent");
pub const FORWARDED: Text = text!("Forwarded");
pub const PINNED: Text = text!("Pinned");
pub const WILL_BE_DELETED: Text = text!("Will be deleted");
pub const WILL_BE_PINNED: Text = text!("Will be pinned");
pub const WILL_BE_UNPINNED: Text = text!("Will be unpinned");
pub const CANCEL_DELETION: Text = text!("Cancel deletion");
pub const CANCEL_EDIT: Text = text!("Cancel edit");
pub const CANCEL_PIN: Text = text!("Cancel pinning");
pub const CANCEL_UNPIN: Text = text!("Cancel unpinning");
pub const STILL_BEING_SENT: Text = text!("The message is on its way. Press Enter again once it has arrived.");
pub const FIRST_MESSAGE_DELETED: Text = text!("The first message was deleted");
pub const FORWARDED_AND_PINNED: Text = text!("Forwarded · Pinned");
pub const PIN_MESSAGE: Text = text!(context: "verb", "Pin");
pub const UNPIN_MESSAGE: Text = text!("Unpin");
pub const PINNED_MESSAGES: Text = text!("Pinned messages");
pub const NO_PINNED_MESSAGES: Text = text!("Nothing is pinned yet. Choose Pin in the menu of a message.");
pub const PINNED_MESSAGE: Text = text!("Pinned message");
pub const VIEW_THREAD: Text = text!("View thread");
pub const THREAD: Text = text!("Thread");
pub const CLOSE_THREAD: Text = text!("Close thread");
pub const REPLY_IN_THREAD: Text = text!("Reply in thread");
pub const REPLIES_MISSING: Text = text!("Some replies need a connection");
pub const REPLIES_OMITTED: Text = text!("Too long to show every reply");
pub const MARK_UNREAD_FROM_HERE: Text = text!("Mark unread from here");
pub const MORE_ITEMS: Text = text!("More");
pub const LINK_COPIED_TOAST: Text = text!("Link copied");
pub const MENTIONS: Text = text!("Mentions");
pub const NO_MENTIONS: Text = text!("Messages that mention you or reply to you appear here.");
pub const LATEST_MESSAGES: Text = text!("Latest messages");
pub const HISTORY_NOT_SHARED: Text = text!("New members see only what is written after they join.");
pub const EMOJI: Text = text!("Emoji");
pub const HELP: Text = text!("Formatting and shortcuts");
pub const FOUND_LOCALLY: Text = text!("You are offline. This shows only messages on this device.");

pub fn replying_to(name: &dyn Display) -> String {
    tr!("Replying to {name}", name)
}

pub fn reacted_with(emoji: &dyn Display) -> String {
    tr!("Reacted with {emoji}", emoji)
}

pub fn mention_count(count: &dyn Display) -> String {
    tr!("mentions: {count}", count)
}

pub fn search_messages_for(text: &dyn Display) -> String {
    tr!("Search messages for “{text}”", text)
}

pub fn unknown_sender(name: &dyn Display) -> String {
    tr!("Nobody has the username {name}.", name)
}

pub fn unknown_conversation(name: &dyn Display) -> String {
    tr!("You have no conversation called {name}.", name)
}

pub fn indexing(percent: &dyn Display) -> String {
    tr!("Search is still being set up ({percent}% left), so this takes longer.", percent)
}

pub fn muted_until(time: &dyn Display) -> String {
    tr!("Muted until {time}.", time)
}

pub fn not_in_room(name: &dyn Display) -> String {
    tr!("{name} is not in this room, and will not be notified.", name)
}

pub fn notifies_nobody(word: &dyn Display) -> String {
    tr!("{word} will not notify anybody here.", word)
}

pub fn too_many_to_forward(count: u64) -> String {
    tr_plural!(
        count,
        "You can forward up to {count} message at a time.",
        "You can forward up to {count} messages at a time."
    )
}

pub fn reply_count(count: u64) -> String {
    tr_plural!(count, "{count} reply", "{count} replies")
}

/// A heading of the help, with its items.
#[derive(Debug, Clone, Copy)]
pub struct HelpSection {
    pub title: Text,
    /// Each action, with what the user types for it.
    pub items: &'static [(Text, Text)],
}

/// Help that applies to both graphical clients. The desktop client shows its additional shortcuts in its menus.
pub const HELP_SECTIONS: [HelpSection; 4] = [
    HelpSection {
        title: text!("Formatting"),
        items: &[
            (text!("Bold"), text!("**text** or Ctrl+B")),
            (text!("Italic"), text!("*text* or Ctrl+I")),
            (text!("Strikethrough"), text!("~~text~~ or Ctrl+Shift+X")),
            (text!(context: "formatting", "Code"), text!("`text` or Ctrl+Shift+M")),
            (text!("Code block"), text!("``` on its own line")),
            (text!(context: "formatting", "Quote"), text!("> text")),
            (text!(context: "formatting", "List"), text!("- text")),
            (text!(context: "formatting", "Mention"), text!("@name")),
            (text!("Emoji"), text!(context: "keep the English word", ":smile:")),
        ],
    },
    HelpSection {
        title: text!("Writing"),
        items: &[
            (text!("New line"), text!("Shift+Enter")),
            (text!("Paste as plain text"), text!("Ctrl+Shift+V")),
            (text!("Edit your last message"), text!("↑")),
            (text!("Go to the messages"), text!("Shift+Tab")),
        ],
    },
    HelpSection {
        title: text!("Moving around"),
        items: &[
            (text!("Find a person or room"), text!("Ctrl+K")),
            (text!("Previous or next conversation"), text!("Alt+↑ or ↓")),
            (text!("Search this conversation"), text!("Ctrl+F")),
            (text!("Search everywhere"), text!("Ctrl+Shift+F")),
            (text!("Close or cancel"), text!("Esc")),
            (text!("This list"), text!("Ctrl+/")),
        ],
    },
    HelpSection {
        title: text!("On a message"),
        items: &[
            (REPLY, text!("R")),
            (text!("View thread"), text!("T")),
            (text!("React"), text!("A")),
            (text!("Edit"), text!("E")),
            (text!("Select"), text!(context: "key", "Space")),
            (text!("Delete"), text!(context: "key", "Delete")),
        ],
    },
];
pub const FORMATTING: Text = text!("Formatting");
pub const FORMAT_BOLD: Text = text!("Bold (Ctrl+B)");
pub const FORMAT_ITALIC: Text = text!("Italic (Ctrl+I)");
pub const FORMAT_STRIKETHROUGH: Text = text!("Strikethrough (Ctrl+Shift+X)");
pub const FORMAT_CODE: Text = text!("Code (Ctrl+Shift+M)");
pub const FORMAT_QUOTE: Text = text!(context: "formatting", "Quote");
pub const DATE_HINT: Text = text!("year-month-day");

pub fn not_forwarded_to(name: &dyn Display, why: &dyn Display) -> String {
    tr!("Not forwarded to {name}. {why}", name, why)
}

pub const CONVERSATION_FILTER: Text = text!("Conversation");
pub const FIND_CONVERSATION: Text = text!("Find a conversation");
pub const WITH_FILES: Text = text!("With files");
pub const LAST_WEEK: Text = text!("Last 7 days");
pub const LAST_MONTH: Text = text!("Last 30 days");
pub const SEARCH_THIS_DAY: Text = text!("Search this day");
pub const SEARCH_FILES: Text = text!("Search files");
pub const ALL_FILES: Text = text!(context: "files", "All");
pub const PICTURES: Text = text!("Pictures");
pub const OTHER_FILES: Text = text!("Other files");
pub const SHOW_IN_CONVERSATION: Text = text!("Show in conversation");
