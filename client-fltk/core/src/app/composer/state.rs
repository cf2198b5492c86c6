//! The state of one composer, the draft that is stored for it, and the getters that views use.

use super::completion::{Completer, Completion};
use super::membership::MembershipCheck;
use super::recipient::RecipientCheck;
use super::text::{fits_one_message, join_lines};
use crate::app::base::{Request, Requests};
use crate::app::describe::{messages, rooms};
use crate::app::files::{StagedFile, Staging};
use crate::app::strings;
use crate::model::{Attachment, Composing, Draft, DraftState, Model, Text};
use crate::sanitize::isolated;

/// The composer of one conversation.
#[derive(Debug, Default)]
pub struct Composer {
    pub(super) conversation: u64,
    /// Text of the new message. During an edit it is hidden, and the field shows the text in `mode`.
    pub(super) text: Text,
    /// The prefix of `text` that consists of messages which could not be sent and were returned to the field.
    pub(super) returned: Text,
    /// Number of bytes between the caret and the end of the field, as of the last keystroke.
    pub(super) bytes_after_caret: usize,
    pub(super) mode: Composing,
    /// During an edit: the number of the message to which the hidden text replies.
    pub(super) hidden_reply_to: Option<u64>,
    /// Set while a thread is shown. A new message then replies to its original.
    pub(super) thread: Option<InThread>,
    /// True if the user has asked to edit the last message while it was still being sent.
    pub(super) awaits_edit: bool,
    /// Ids of the users whom the user has picked from the completion list. They resolve mentions of ambiguous names.
    pub(super) chosen: Vec<u64>,
    pub(super) files: Staging,
    /// Messages that the user has sent and that the driver does not have yet, in the order of Enter.
    pub(super) waiting: Vec<Submitted>,
    pub(super) writes: Requests<Pending>,
    /// True if a write was sent to the driver after the last save of the draft; see `Composers::save_before_exit`.
    pub(super) has_written_since_save: bool,
    pub(super) completer: Completer,
    pub(super) membership: MembershipCheck,
    pub(super) recipient: Option<RecipientCheck>,
    /// Name of the conversation if it is a room that has been deleted. Any content is then moved to the user's notes.
    pub(super) deleted_room: Option<String>,
    /// True while the conversation is open. The view must then be told of every change to the text.
    pub(super) is_shown: bool,
    /// True from opening the conversation until the field loses focus.
    pub(super) has_focus: bool,
    /// When the next typing notification is due, in Unix milliseconds; `None` if no notification is in effect.
    pub(super) typing_until_ms: Option<u64>,
    /// The draft that was last sent to the driver or loaded from it. `None` forces the next save, for example after a
    /// failure.
    pub(super) stored: Option<Draft>,
    pub(super) save: Request,
    /// Number of consecutive attempts to save the draft that have failed.
    pub(super) failed_saves: u32,
}

/// What a composer keeps while a thread is shown.
#[derive(Debug)]
pub(super) struct InThread {
    /// Number of the original message.
    pub(super) root: u64,
    /// The draft that was in the field when the thread was opened. Unless the user changes it, it does not become a reply.
    pub(super) text_before: Text,
    /// True if that draft had files.
    pub(super) had_files: bool,
}

impl InThread {
    /// The state for a thread whose composer has nothing from outside it.
    pub(super) fn new(root: u64) -> Self {
        Self { root, text_before: Text::default(), had_files: false }
    }
}

/// What a reply from the driver has done to a composer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::app) enum Effect {
    /// The content of the composer may have changed, so its draft has to be saved.
    Changed,
    /// The driver has rejected a message without queueing it, and its content is back in the composer.
    MessageReturned,
    /// The driver has failed to store the draft.
    SaveFailed,
}

/// A message as it was in the composer when the user pressed Enter.
#[derive(Debug, Default)]
pub(super) struct Submitted {
    pub(super) text: Text,
    pub(super) body: Body,
    pub(super) reply_to: Option<u64>,
    /// True if it was written in a thread. If it is split, every part is then a reply, and not only the first.
    pub(super) is_in_thread: bool,
    pub(super) chosen: Vec<u64>,
    pub(super) files: Staging,
}

/// How the text of a message is sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Body {
    #[default]
    Text,
    /// The text is sent as an attached text file, and the message has no caption.
    File,
}

/// A write that the driver has not answered yet, with the content that returns to the field if the write fails.
#[derive(Debug)]
pub(super) enum Pending {
    Message(Submitted),
    Edit(Text),
    /// A message in the outbox is being queued again. If that fails, the original is still in the outbox, so nothing
    /// returns.
    Resend,
    /// Like `Resend`, with this edited text, which returns unless the outbox has taken it.
    ResendEdited(Text),
    /// An attachment is being removed from a queued message. The value is the caption, which returns if no attachment
    /// is left.
    Detach(Text),
}

impl Composer {
    pub(super) fn new(conversation: u64) -> Self {
        Self { conversation, stored: Some(Draft::default()), ..Self::default() }
    }

    /// The text in the field.
    pub fn text(&self) -> &str {
        self.mode.edited().unwrap_or(&self.text)
    }

    /// Text of the new message. During an edit, this is the hidden draft and not the text in the field.
    pub fn draft_text(&self) -> &str {
        &self.text
    }

    /// Whether the text in the field is a new message, a reply or an edit.
    pub fn mode(&self) -> &Composing {
        &self.mode
    }

    /// The list of people or emoji, while it is shown.
    pub fn completion(&self) -> Option<&Completion> {
        self.completer.shown()
    }

    /// Whether Tab belongs to the completion: its list is shown, or the node is still being asked for it.
    pub fn is_completing(&self) -> bool {
        self.completer.is_active()
    }

    /// Whether an empty field can be sent. That is the case if files are attached, or if the caption of a message with
    /// files is being edited.
    pub fn may_be_empty(&self, model: &Model) -> bool {
        match self.mode {
            Composing::Edit(number, _) => {
                messages::find(model, self.conversation, number).is_some_and(|message| !message.files().is_empty())
            }
            Composing::EditUnsent(..) => false,
            Composing::New | Composing::Reply(_) => !self.files.is_empty(),
        }
    }

    /// Whether files can be added.
    pub fn may_attach(&self, model: &Model) -> bool {
        !self.is_editing() && rooms::may_write(model, self.conversation)
    }

    /// The attachments to list above the field: first those of sent messages that are still waiting, then those of the
    /// new message.
    pub fn staged(&self, model: &Model) -> Vec<StagedFile> {
        if !self.may_attach(model) {
            return Vec::new();
        }
        let submitted = self.waiting.iter().flat_map(|message| {
            let detail = strings::dotted([strings::SENDING_FILE.tr(), &strings::one_line(&message.text)]);
            message.files.shown().map(move |file| StagedFile { detail: detail.clone(), describe: None, ..file })
        });
        submitted.chain(self.files.shown()).collect()
    }

    /// Whether the original files are sent, and a sentence that explains the current choice; `None` if there is neither
    /// a picture nor a file with a position.
    pub fn picture_choice(&self, model: &Model) -> Option<(bool, &'static str)> {
        if !self.files.has_cleaned() || !self.may_attach(model) {
            return None;
        }
        let as_files = self.files.as_files();
        Some((as_files, if as_files { strings::AS_FILES_ABOUT.tr() } else { strings::AS_PICTURES_ABOUT.tr() }))
    }

    /// The hint that the field shows while it is empty.
    pub fn placeholder(&self, model: &Model) -> String {
        if let Some(why) = rooms::why_disabled(model, self.conversation) {
            return why.to_owned();
        }
        if self.thread.is_some() {
            strings::REPLY_IN_THREAD.to_string()
        } else if model.is_notes(self.conversation) {
            strings::PLACEHOLDER_NOTES.to_string()
        } else {
            strings::placeholder_for(&model.title(self.conversation))
        }
    }

    /// Warning about the text in the field: a mention would notify nobody, or it is too long.
    pub fn warning(&self, model: &Model) -> Option<String> {
        if let Some(absent) = self.membership.absent() {
            return Some(strings::not_in_room(&isolated(&model.name(absent))));
        }
        if !self.completer.is_active()
            && let Some(word) = self.membership.unreached()
        {
            return Some(strings::notifies_nobody(&isolated(word)));
        }
        (!fits_one_message(&self.text)).then(|| strings::EDIT_TOO_LONG.to_string())
    }

    /// The attached pictures and videos, for which a view has to load previews.
    pub(in crate::app) fn previewed(&self) -> impl Iterator<Item = &Attachment> {
        self.stagings().flat_map(Staging::previewed)
    }

    /// Whether the user has entered anything that is not in the outbox yet.
    pub(in crate::app) fn has_content(&self) -> bool {
        !self.text.is_empty() || !self.files.is_empty() || !self.waiting.is_empty()
    }

    /// Whether the composer's conversation is open.
    pub(in crate::app) fn is_shown(&self) -> bool {
        self.is_shown
    }

    /// Notes that the field has lost focus.
    pub(super) fn blur(&mut self) {
        self.has_focus = false;
        self.awaits_edit = false;
    }

    pub(super) fn is_editing(&self) -> bool {
        self.mode.edited().is_some()
    }

    /// The attachments of each waiting message, followed by those of the new message.
    pub(super) fn stagings(&self) -> impl Iterator<Item = &Staging> {
        self.waiting.iter().map(|message| &message.files).chain([&self.files])
    }

    /// The mode in which the draft still means the same once the thread is closed. What the user has written in a thread
    /// stays a reply to its original.
    pub(super) fn mode_outside_thread(&self) -> Composing {
        match self.reply_to() {
            Some(number) if self.mode == Composing::New => Composing::Reply(number),
            _ => self.mode.clone(),
        }
    }

    /// The message to which the new message replies, even if an edit hides it or its thread is closed.
    pub(super) fn reply_to(&self) -> Option<u64> {
        let has_content_of = |thread: &&InThread| {
            let has_written = !self.text.is_empty() && self.text != thread.text_before;
            has_written || (!self.files.is_empty() && !thread.had_files)
        };
        match self.mode {
            Composing::Reply(number) => Some(number),
            Composing::New => self.thread.as_ref().filter(has_content_of).map(|thread| thread.root),
            Composing::Edit(..) | Composing::EditUnsent(..) => self.hidden_reply_to,
        }
    }

    /// The draft to store on disk. It includes the waiting messages, so that their texts reappear in the field after a
    /// crash.
    pub(super) fn draft(&self, model: &Model) -> Draft {
        let texts = self.waiting.iter().map(|message| &*message.text).chain([&*self.text]);
        let state = DraftState {
            composing: self.mode_outside_thread(),
            chosen: self.chosen.clone(),
            files: self.stagings().flat_map(Staging::drafted).collect(),
            recipient: model.contact(self.conversation).filter(|_| self.has_content()).cloned().map(Box::new),
            hidden_reply_to: self.hidden_reply_to,
        };
        Draft { text: join_lines(texts).into(), state }
    }

    /// Whether nothing would be lost by dropping the composer.
    pub(super) fn is_unused(&self) -> bool {
        let is_waiting = self.writes.is_waiting()
            || self.save.is_waiting()
            || self.recipient.as_ref().is_some_and(RecipientCheck::is_asking);
        !self.is_shown && !is_waiting && !self.has_content() && self.stored == Some(Draft::default())
    }
}
