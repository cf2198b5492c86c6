//! Editing a message that waits in the outbox. It keeps its place, and is sent as it was if the connection returns first.
//! The edit then goes on as one of the stored message.

use super::state::{Composer, Pending};
use crate::app::base::Output;
use crate::command::Command;
use crate::mentions;
use crate::model::{Composing, Delta, Model, Outgoing, References, Text, Write, WriteState};

/// The text of the message in the outbox that has this key.
pub(super) fn unsent_text(model: &Model, key: u64) -> Option<&Text> {
    match &model.outbox.get(&key)?.write {
        Write::Send { text, .. } => Some(text),
        Write::Request { .. } => None,
    }
}

impl Composer {
    pub(super) fn begin_unsent_edit(&mut self, key: u64, model: &Model, out: &mut Output) {
        if let Some(Write::Send { text, references, .. }) = model.outbox.get(&key).map(|outgoing| &outgoing.write) {
            self.chosen.extend(&references.mentions);
            self.request_mode(Composing::EditUnsent(key, text.clone()), model, out);
        }
    }

    /// Whether the message that is being edited is on its way, so that it can neither be replaced nor has a number.
    pub(super) fn is_edited_message_in_flight(&self, model: &Model) -> bool {
        let Composing::EditUnsent(key, _) = self.mode else { return false };
        model.outbox.get(&key).is_some_and(|outgoing| outgoing.state.awaits_outcome())
    }

    pub(super) fn send_unsent_edit(&mut self, key: u64, text: &str, model: &Model, out: &mut Output) {
        let Some(outgoing) = model.outbox.get(&key) else { return };
        let Write::Send { to, references, .. } = outgoing.write.clone() else { return };
        let mentions = mentions::find(model, self.conversation, text, &std::mem::take(&mut self.chosen));
        let write = Write::Send { to, text: text.into(), references: References { mentions, ..references } };
        match outgoing.state {
            WriteState::Refused(_) => {
                self.write(Command::Resend { key, write }, Pending::ResendEdited(text.into()), out)
            }
            _ => self.write(Command::Replace { key, write }, Pending::Edit(text.into()), out),
        }
        self.set_mode(Composing::New, model, out);
    }

    /// Turns the edit into one of the stored message if `deltas` store it. The model must not have applied them yet.
    /// Returns whether it has changed the mode.
    pub(super) fn follow_unsent_edit(&mut self, deltas: &[Delta], model: &Model) -> bool {
        let Composing::EditUnsent(edited_key, ref text) = self.mode else { return false };
        let Some(mut own_seq) = self.unsent(edited_key, model).map(|outgoing| outgoing.seq) else { return false };
        // The reply and the echo arrive in any order.
        let stored = deltas.iter().find_map(|delta| match *delta {
            Delta::WriteState { key, seq, ref state } if key == edited_key => {
                own_seq = seq;
                if let WriteState::Stored { number, .. } = *state { Some(number) } else { None }
            }
            Delta::Message { ref message, .. } if own_seq != 0 && message.seq == own_seq => Some(message.number),
            _ => None,
        });
        if let Some(number) = stored {
            self.mode = Composing::Edit(number, text.clone());
        }
        stored.is_some()
    }

    /// The message of this conversation with this key. After a restart, a key in a draft may have gone to another's.
    fn unsent<'m>(&self, key: u64, model: &'m Model) -> Option<&'m Outgoing> {
        model.outgoing(self.conversation).find(|outgoing| outgoing.key == key)
    }

    /// Keeps the edited text as a draft if its message has left the outbox in another way.
    pub(super) fn end_stranded_edit(&mut self, model: &Model, out: &mut Output) {
        if let Composing::EditUnsent(key, text) = self.mode.clone()
            && self.unsent(key, model).is_none()
        {
            self.mode = self.hidden_reply_to.take().map_or(Composing::New, Composing::Reply);
            self.show_text(out);
            self.append_text(&text, out);
        }
    }
}
