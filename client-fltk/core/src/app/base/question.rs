//! The questions that the user must answer before anything else happens.

use i18n::Text;

use super::route::Destination;
use crate::app::strings::{self, Bilingual};
use crate::link::Link;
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
        /// Number of conversations with a draft.
        drafts: usize,
        /// Number of conversations that are on this device alone.
        local_only: usize,
        /// True if the device cannot revoke its token.
        is_offline: bool,
    },
    /// Whether the user's account is deleted, with the question that names what is lost.
    DeleteAccount(Bilingual),
    /// Whether the server of this link, whose pin is new to the profile, gets the device's login.
    NewPin(Link),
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
    fn question(self) -> Text {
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
    /// The question in English, to be shown below it while no fluent speaker has checked its translation.
    pub english: Option<String>,
    /// Label of the button that confirms.
    pub confirm: &'static str,
    /// Label of the button that cancels.
    pub cancel: &'static str,
    /// Label of a third button, which saves the input in question.
    pub save: Option<&'static str>,
}

impl Question {
    /// Whether confirming deletes something, or gives it away.
    pub fn is_destructive(&self) -> bool {
        !matches!(self, Self::SendInParts(_) | Self::SendAsFile)
    }

    /// Whether it appears in place of the composer. Any other is a modal dialog, in which Cancel has focus.
    pub fn is_of_chat(&self) -> bool {
        match self {
            Self::Delete(_) | Self::Clear(_) | Self::RemoveRoom { .. } | Self::SendInParts(_) | Self::SendAsFile => {
                true
            }
            Self::DiscardEdit(_)
            | Self::DiscardInput { .. }
            | Self::LogOut { .. }
            | Self::DeleteAccount(_)
            | Self::NewPin(_)
            | Self::Quit(_) => false,
        }
    }

    /// The question, and the labels of its buttons.
    pub fn wording(&self) -> Wording {
        let plain = |Bilingual { text, english }, confirm: Text| Wording {
            text,
            english,
            confirm: confirm.tr(),
            cancel: strings::CANCEL.tr(),
            save: None,
        };
        let harmless = |text, confirm| plain(Bilingual { text, english: None }, confirm);
        let discard = |question: Text| Wording {
            cancel: strings::KEEP_EDITING.tr(),
            ..plain(question.into(), strings::DISCARD_CHANGES)
        };
        match *self {
            Self::Delete(ref numbers) => {
                plain(Bilingual::of(|| strings::delete_messages_prompt(numbers.len() as u64)), strings::DELETE)
            }
            Self::Clear(_) => plain(strings::CLEAR_PROMPT.into(), strings::CLEAR),
            Self::RemoveRoom { has_unsent: false } => plain(strings::REMOVE_ROOM_PROMPT.into(), strings::REMOVE),
            Self::RemoveRoom { has_unsent: true } => {
                plain(strings::REMOVE_ROOM_AND_TEXT_PROMPT.into(), strings::REMOVE)
            }
            Self::SendInParts(count) => harmless(strings::send_in_parts_prompt(count as u64), strings::SEND_IN_PARTS),
            Self::SendAsFile => harmless(strings::SEND_AS_FILE_PROMPT.to_string(), strings::SEND_AS_FILE),
            Self::DiscardEdit(_) => discard(strings::DISCARD_EDIT_PROMPT),
            Self::DiscardInput { may_save: false, .. } => discard(strings::DISCARD_INPUT_PROMPT),
            Self::DiscardInput { may_save: true, .. } => {
                Wording { save: Some(strings::SAVE.tr()), ..discard(strings::SAVE_CHANGES_PROMPT) }
            }
            Self::LogOut { unsent, drafts, local_only, is_offline } => {
                plain(Bilingual::of(|| log_out_text(unsent, drafts, local_only, is_offline)), strings::LOG_OUT)
            }
            Self::DeleteAccount(ref question) => plain(question.clone(), strings::DELETE_FOREVER),
            Self::NewPin(_) => plain(strings::NEW_PIN_PROMPT.into(), strings::TRUST_LINK),
            Self::Quit(loss) => plain(loss.question().into(), strings::QUIT_ANYWAY),
        }
    }
}

fn log_out_text(unsent: usize, drafts: usize, local_only: usize, is_offline: bool) -> String {
    match (unsent, drafts, local_only) {
        (0, 0, 0) if is_offline => strings::LOG_OUT_OFFLINE_PROMPT.to_string(),
        (0, 0, 0) => strings::LOG_OUT_PROMPT.to_string(),
        _ => strings::log_out_loss_prompt(unsent as u64, drafts as u64, local_only as u64),
    }
}
