//! The texts that only the desktop client has, and all those of [`client_core::app::strings`].

use std::fmt::Display;

use i18n::{Text, text, tr, tr_plural};

pub(crate) use client_core::app::strings::*;

// The tray, notifications and the keyboard.

/// An item of the tray icon's menu, which shows the window.
pub(crate) const OPEN_WINDOW: Text = text!("Open Samira");
/// Ends the program.
pub(crate) const QUIT_PROGRAM: Text = text!("Quit");
/// The button of a notification, which shows its conversation.
#[cfg(target_os = "linux")]
pub(crate) const OPEN_NOTIFICATION: Text = text!(context: "notification", "Open");
/// The name of the Control key, as it is printed on the keyboard.
#[cfg(not(target_os = "macos"))]
pub(crate) const CONTROL_KEY: Text = text!(context: "key", "Ctrl");

/// The tooltip of the tray icon. The count is that of unread messages.
pub(crate) fn tray_unread(count: u64) -> String {
    tr_plural!(count, "Samira: {count} unread", "Samira: {count} unread")
}

// The page that asks for a server.

pub(crate) const ASK_FOR_LINK: Text =
    text!("Paste your invitation, your password reset link, or the link that the server printed at startup.");
/// The label of the field for the link. HOST and PORT stand for the parts of an address.
pub(crate) const LINK_OR_ADDRESS: Text = text!("Link, or HOST:PORT on this machine");
pub(crate) const CONNECT_TO_SERVER: Text = text!("Connect");
/// The heading of a list of servers.
pub(crate) const FOUND_ON_NETWORK: Text = text!("Found on this network");
/// The pin follows on the next line. It is the fingerprint of the server's key, and not a PIN that the user types.
pub(crate) const COMPARE_PIN: Text =
    text!("Anybody can announce a server. Connect only if your administrator's link has this pin after the #:");
/// The pin is the fingerprint of the server's key.
pub(crate) const LINK_WITHOUT_PIN: Text = text!("This link has no pin, so it was ignored. Open it in a browser.");
pub(crate) const PLACE_OF_OTHER_SITE: Text = text!("This link leads to a conversation on another server.");
pub(crate) const STORAGE_HAS_FAILED: Text = text!(
    "This device's storage has failed. Close the program. Messages that were already sent are safe on the servers."
);

// The login page.

pub(crate) const SHOW_PASSWORD: Text = text!("Show password");
pub(crate) const HIDE_PASSWORD: Text = text!("Hide password");
pub(crate) const DELETE_DATA_ITEM: Text = text!("Delete data…");

// The sidebar.

pub(crate) const CHATS: Text = text!("Chats");
pub(crate) const CONVERSATIONS: Text = text!("Conversations");
pub(crate) const NEW_CONVERSATION: Text = text!("New conversation");
pub(crate) const MENU: Text = text!("Menu");
pub(crate) const END_DO_NOT_DISTURB: Text = text!("Turn off do not disturb");
pub(crate) const SEARCH_PEOPLE: Text = text!("Search people");
pub(crate) const SEARCH_FIELD: Text = text!("Search");
/// "People" is the name of a tab.
pub(crate) const SELECT_CONVERSATION: Text = text!("Select a conversation, or find somebody under People.");

// The conversation.

/// A small button that scrolls up to the first unread message.
pub(crate) const TO_FIRST_NEW: Text = text!("First new");
/// A small button that scrolls down to the newest message.
pub(crate) const TO_NEWEST: Text = text!("Newest");
pub(crate) const DELETE_SELECTED_ITEM: Text = text!("Delete…");
pub(crate) const COPY_SELECTION: Text = text!("Copy selection");
/// Shows the previous picture.
pub(crate) const PREVIOUS_IN_VIEWER: Text = text!("Previous");
/// Shows the next picture.
pub(crate) const NEXT_IN_VIEWER: Text = text!("Next");
pub(crate) const CLOSE_PANEL: Text = text!("Close");

/// A small button that scrolls down to the unread messages. The number can also be one such as "99+".
pub(crate) fn to_unread(number: &dyn Display) -> String {
    tr!("{number} new", number)
}

// The menu of a text field.

pub(crate) const CHECK_SPELLING: Text = text!("Check spelling");
pub(crate) const STOP_CHECKING_SPELLING: Text = text!("Stop checking spelling");
pub(crate) const ADD_TO_DICTIONARY: Text = text!("Add to dictionary");
pub(crate) const CUT: Text = text!("Cut");
pub(crate) const PASTE: Text = text!("Paste");
pub(crate) const SELECT_ALL_TEXT: Text = text!("Select all");
pub(crate) const UNDO_TYPING: Text = text!("Undo");

// What only screen readers say.

/// The sender of the user's own message.
pub(crate) const OWN_SENDER: Text = text!("You");
/// Follows the sender and the time of a message.
pub(crate) const NOT_SENT_TAG: Text = text!("not sent");
pub(crate) const MESSAGES_NOT_LOADED: Text = text!("Some messages are not loaded yet");
/// Tells a screen reader's user how to get to the buttons of an alarm or a call, which Tab does not reach.
pub(crate) const HOW_TO_ANSWER: Text = text!("Press F6 to answer.");
/// The same, for the instructions that follow a call.
pub(crate) const HOW_TO_REACH_BUTTONS: Text = text!("Press F6 for the buttons.");
/// The name of the group of alarms, which has the focus while it absorbs typing.
pub(crate) const HOW_TO_LEAVE_ALARMS: Text = text!("Alarms. Press F6 for the buttons, or Escape to go on.");
/// The name of that group while it has only the banner of a call.
pub(crate) const CALL_GROUP: Text = text!(context: "noun", "Call");

/// A file that will be sent with the next message. The detail is its size or its state.
pub(crate) fn attached_file(name: &dyn Display, detail: &dyn Display) -> String {
    tr!("Attached: {name}, {detail}", name, detail)
}

/// Announces a file in a message.
pub(crate) fn file_in_message(file: &dyn Display) -> String {
    tr!("File {file}", file)
}

pub(crate) fn in_reply_to_text(text: &dyn Display) -> String {
    tr!("In reply to: {text}", text)
}

// Settings.

/// The size of the text on the screen.
pub(crate) fn text_size(percent: u32) -> String {
    tr!("Text {percent}%", percent)
}

pub(crate) fn setting_not_changed(why: &dyn Display) -> String {
    tr!("This could not be changed: {why}", why)
}

// Files.

pub(crate) const CHOOSER_OK: Text = text!(context: "file dialog", "OK");
pub(crate) const CHOOSER_FILE_NAME: Text = text!(context: "file dialog", "Filename:");
/// The label before the choice of the kind of files that are listed. Keep it very short.
pub(crate) const CHOOSER_SHOW: Text = text!(context: "file dialog", "Show:");
/// Keep the "(*)" at the end.
pub(crate) const CHOOSER_ALL_FILES: Text = text!(context: "file dialog", "All Files (*)");
pub(crate) const CHOOSER_CUSTOM_FILTER: Text = text!(context: "file dialog", "Custom Filter");
pub(crate) const CHOOSER_FAVORITES: Text = text!(context: "file dialog", "Favorites");
pub(crate) const CHOOSER_ADD_FAVORITE: Text = text!(context: "file dialog", "Add to Favorites");
pub(crate) const CHOOSER_MANAGE_FAVORITES: Text = text!(context: "file dialog", "Manage Favorites");
pub(crate) const CHOOSER_FILE_SYSTEMS: Text = text!(context: "file dialog", "File Systems");
pub(crate) const CHOOSER_HIDDEN_FILES: Text = text!(context: "file dialog", "Show hidden files");
pub(crate) const CHOOSER_NEEDS_FILE: Text = text!(context: "file dialog", "Please choose an existing file!");

pub(crate) fn file_not_saved(why: &dyn Display) -> String {
    tr!("The file was not saved: {why}", why)
}

/// Stands below the name of a file whose download has failed.
pub(crate) fn download_not_saved(why: &dyn Display) -> String {
    tr!("Not saved: {why}", why)
}
