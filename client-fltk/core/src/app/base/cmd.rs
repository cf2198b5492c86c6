//! What the view model asks of the program that runs it.

use super::device::{Preferences, Theme};
use super::language::LanguageChoice;
use super::route::Position;
use super::transfer::Task;
use crate::call::MediaCommand;
use crate::command::Command;
use crate::emoji::SkinTone;
use crate::link::Link;
use crate::model::Text;

/// Number that matches a reply with its request. It is never used for another request, not even after a logout.
/// A request that the cluster has refused for lack of a password is sent again under the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub(super) u64);

/// A side effect that the view model requests. The program must carry out the commands of an input in order.
#[derive(Debug, PartialEq)]
pub enum Cmd {
    /// Sends a command to the driver. The program must answer each, with a failure if the driver cannot.
    Ask(Command, RequestId),
    /// Starts a driver for this client link.
    Connect(String),
    /// Connects to this link again, now that the user has agreed to its new pin.
    TrustPin(Link),
    /// Ends the program.
    Quit,
    /// Reads, downloads or deletes a file.
    Files(Task),
    /// Puts text on the clipboard.
    Copy(Text),
    /// Opens a URL.
    OpenUrl(String),
    /// Navigates the browser to the URL in the first field. The browser keeps the text in the second field for when the
    /// user returns.
    Redirect(String, String),
    /// Sets or clears the window's urgency hint.
    Attention(bool),
    /// Shows a notification, in place of the one for the same conversation.
    Notify(Notification),
    /// Removes the notification of the conversation with this id.
    Withdraw(u64),
    /// Shows the notification of an alarm, in place of the one for the same room. It stays until it is withdrawn.
    NotifyAlarm(AlarmNotification),
    /// Removes the notification of the alarm in the room with this id.
    WithdrawAlarm(u64),
    /// Shows the notification of an incoming call. It stays until it is withdrawn.
    NotifyCall(CallNotification),
    /// Removes the notification of the call in the conversation with this id.
    WithdrawCall(u64),
    /// Work for the browser's WebRTC. Only a device with [`Device::has_webrtc`](super::Device::has_webrtc) gets it.
    Media(MediaCommand),
    /// Lets the user save a text as a file.
    SaveText {
        /// The name to offer for the file.
        name: String,
        /// Its content.
        text: Text,
    },
    /// Stores the theme.
    SaveTheme(Theme),
    /// Stores the skin tone of emoji.
    SaveSkinTone(SkinTone),
    /// Stores the language of this device. It takes effect at the program's next start.
    SaveLanguage(LanguageChoice),
    /// Saves the PO file of the bundled language with this tag where the user finds it.
    SaveTranslation(&'static str),
    /// Asks for a PO file. If it is valid, the program keeps a copy, and posts the choice of [`LanguageChoice::File`].
    PickTranslation,
    /// Stores the notification preferences of this device.
    SaveNotifications(Preferences),

    /// Gives focus to whatever is on top: the question, the panel, the settings, the composer or else the search field.
    FocusTop,
    /// Focuses the composer, also if the panel is open beside it. If it is not in sight, this is [`Cmd::FocusTop`].
    FocusComposer,
    /// Focuses the search field of the emoji picker, unless that would open an on-screen keyboard.
    FocusEmoji,
    /// Focuses the search field.
    FocusSearch,
    /// Like [`Cmd::FocusSearch`], unless that would open an on-screen keyboard.
    OfferSearch,
    /// Empties the password fields of the settings.
    ClearPasswords,
    /// Fills the composer, puts the caret at the end, and binds the composer to a conversation. Focus does not move.
    Write {
        /// Id of the conversation.
        conversation: u64,
        /// The whole text.
        text: String,
    },
    /// Moves the caret of the composer to this byte of its text.
    Caret(usize),
    /// Inserts a text at the caret of the composer, as if it was typed. Focus does not move.
    Insert(String),
    /// Scrolls to the first new message, or else to the newest.
    ShowNew,
    /// Scrolls to the newest message.
    ShowNewest,
    /// Scrolls to the message with this number, which may have to be fetched first.
    ShowMessage(u64),
    /// Like [`Cmd::ShowMessage`], unless the message is in view.
    Reveal(u64),
    /// Restores the scroll position at which the user left the conversation.
    ShowAt(Position),
    /// One of the commands that scroll, for [`Pane::Beside`](crate::app::chat::Pane::Beside).
    Beside(Box<Cmd>),
}

/// A notification of the system. A click on it opens its conversation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notification {
    /// Id of the conversation.
    pub conversation: u64,
    /// Number of the message.
    pub number: u64,
    /// Whether it is about an edit of that message.
    pub is_edit: bool,
    /// Name of the conversation.
    pub title: String,
    /// One line of plain text.
    pub body: Text,
    /// Whether to play a sound.
    pub has_sound: bool,
}

/// The notification of an alarm that is ringing. It overrides do not disturb where the system allows that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlarmNotification {
    /// Id of the room.
    pub room: u64,
    /// Number of the alarm.
    pub number: u64,
    /// What kind of alarm it is, and where.
    pub title: String,
    /// One line of plain text.
    pub body: Text,
    /// Whether to play a sound.
    pub has_sound: bool,
    /// False for the first notification of the alarm, and true for those that follow every ten seconds.
    pub is_repeat: bool,
}

/// The notification of a call that is ringing. A click on it brings the window to the front, and does not answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallNotification {
    /// Id of the conversation.
    pub conversation: u64,
    /// Id of the call.
    pub call: u64,
    /// Name of the caller.
    pub title: String,
    /// The kind of call.
    pub body: &'static str,
    /// Whether to play a sound.
    pub has_sound: bool,
}
