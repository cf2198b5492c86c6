//! The questions that the user must answer before anything else happens.

use super::route::Destination;
use crate::app::strings;
use crate::model::Composing;

/// Delay before something destructive can be confirmed. Its button may appear under the second click of a double click,
/// or get the second of two quick presses of Enter.
pub(in crate::app) const CONFIRM_DELAY_MS: u64 = 400;

/// A question that has focus until it is confirmed or cancelled.
#[derive(Debug, Clone, PartialEq)]
pub enum Question {
    /// Whether the messages with these numbers in the open conversation are deleted for everybody.
    Delete(Vec<u64>),
    /// Whether the user's own view of the open conversation is emptied up to this number.
    Clear(u64),
    /// Whether the open room is removed from this device.
    RemoveRoom {
        /// True if it has text that was never sent.
        has_unsent: bool,
    },
    /// Whether the text in the composer is sent in so many messages.
    SendInParts(usize),
    /// Whether the text in the composer is sent as a file.
    SendAsFile,
    /// Whether the changes to a message are dropped, so that the composer can be used in this way.
    DiscardEdit(Composing),
    /// Whether the input in a form is dropped, so that the user can go somewhere else.
    DiscardInput {
        /// Where the user wants to go.
        destination: Destination,
        /// True if saving is offered too.
        may_save: bool,
    },
    /// Whether to log out.
    LogOut {
        /// Number of messages that were not sent yet.
        unsent: usize,
        /// Number of conversations that are on this device alone.
        local_only: usize,
        /// True if the device cannot revoke its token.
        is_offline: bool,
    },
    /// Whether to quit in spite of this loss.
    Quit(QuitLoss),
}

/// What the user would lose by quitting now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum QuitLoss {
    /// The driver has failed to store a draft.
    Drafts,
    /// The program is still reading attached files, so they are neither in a draft nor in the outbox.
    Files,
    /// Messages that the user has sent are not in the outbox, and would only be kept as drafts.
    Messages,
    /// A form or the settings page has unsaved input.
    Input,
}

impl QuitLoss {
    fn sentence(self) -> &'static str {
        match self {
            Self::Drafts => strings::QUIT_LOSES_DRAFTS,
            Self::Files => strings::QUIT_LOSES_FILES,
            Self::Messages => strings::QUIT_LEAVES_MESSAGES,
            Self::Input => strings::QUIT_LOSES_INPUT,
        }
    }
}

/// The texts of a [`Question`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Wording {
    /// The question itself.
    pub text: String,
    /// Label of the button that confirms.
    pub confirm: &'static str,
    /// Label of the button that cancels.
    pub cancel: &'static str,
    /// Label of a third button, which saves the input in question.
    pub save: Option<&'static str>,
}

impl Question {
    /// Whether confirming deletes something.
    pub fn is_destructive(&self) -> bool {
        !matches!(self, Self::SendInParts(_) | Self::SendAsFile)
    }

    /// Whether it appears in place of the composer. Any other is a modal dialog, in which Cancel has focus.
    pub fn is_of_chat(&self) -> bool {
        match self {
            Self::Delete(_) | Self::Clear(_) | Self::RemoveRoom { .. } | Self::SendInParts(_) | Self::SendAsFile => {
                true
            }
            Self::DiscardEdit(_) | Self::DiscardInput { .. } | Self::LogOut { .. } | Self::Quit(_) => false,
        }
    }

    /// The question, and the labels of its buttons.
    pub fn wording(&self) -> Wording {
        let plain =
            |text: &str, confirm| Wording { text: text.to_owned(), confirm, cancel: strings::CANCEL, save: None };
        let discard = |text| Wording { cancel: strings::KEEP_EDITING, ..plain(text, strings::DISCARD_CHANGES) };
        match *self {
            Self::Delete(ref numbers) => {
                let messages = strings::count(numbers.len() as u64, strings::MESSAGE_NOUN);
                plain(&strings::delete_messages_prompt(&messages), strings::DELETE)
            }
            Self::Clear(_) => plain(strings::CLEAR_PROMPT, strings::CLEAR),
            Self::RemoveRoom { has_unsent: false } => plain(strings::REMOVE_ROOM_PROMPT, strings::REMOVE),
            Self::RemoveRoom { has_unsent: true } => plain(strings::REMOVE_ROOM_AND_TEXT_PROMPT, strings::REMOVE),
            Self::SendInParts(count) => plain(&strings::send_in_parts_prompt(&count), strings::SEND_IN_PARTS),
            Self::SendAsFile => plain(strings::SEND_AS_FILE_PROMPT, strings::SEND_AS_FILE),
            Self::DiscardEdit(_) => discard(strings::DISCARD_EDIT_PROMPT),
            Self::DiscardInput { may_save: false, .. } => discard(strings::DISCARD_INPUT_PROMPT),
            Self::DiscardInput { may_save: true, .. } => {
                Wording { save: Some(strings::SAVE), ..discard(strings::SAVE_CHANGES_PROMPT) }
            }
            Self::LogOut { unsent, local_only, is_offline } => {
                plain(&log_out_text(unsent, local_only, is_offline), strings::LOG_OUT)
            }
            Self::Quit(loss) => plain(&strings::quit_prompt(&loss.sentence()), strings::QUIT_ANYWAY),
        }
    }
}

fn log_out_text(unsent: usize, local_only: usize, is_offline: bool) -> String {
    let messages = strings::not_sent_yet(&strings::count(unsent as u64, strings::MESSAGE_NOUN));
    let conversations = strings::only_on_this_device(&strings::count(local_only as u64, strings::CONVERSATION_NOUN));
    match (unsent, local_only) {
        (0, 0) if is_offline => strings::LOG_OUT_OFFLINE_PROMPT.to_owned(),
        (0, 0) => strings::LOG_OUT_PROMPT.to_owned(),
        (0, _) => strings::log_out_loss_prompt(&conversations),
        (_, 0) => strings::log_out_loss_prompt(&messages),
        _ => strings::log_out_loss_prompt(&strings::unsent_and_local(&messages, &conversations)),
    }
}
