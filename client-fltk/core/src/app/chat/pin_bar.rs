//! The bar below the header that shows the newest pinned message.

use super::open::OpenChat;
use crate::app::base::{Action, Destination};
use crate::app::describe::messages;
use crate::model::Message;

/// What the bar shows.
#[derive(Debug, Clone, PartialEq)]
pub struct PinBar {
    /// The beginning of the message, on one line.
    pub text: String,
    /// The action that jumps to the message.
    pub jump: Action,
}

impl OpenChat<'_> {
    /// The bar for the newest pinned message; `None` if there is none, or a thread is shown.
    pub fn pin_bar(self) -> Option<PinBar> {
        let found = self.conversation().filter(|_| self.chat.thread().is_none() && self.is_live())?;
        let in_memory = found.messages.values().rev().filter(|message| message.details().pinned);
        // The model's copy of a message is newer than that of the search.
        let searched = self.chat.pin.found.iter().filter(|message| !found.messages.contains_key(&message.number));
        let is_visible =
            |message: &&Message| message.number > found.cleared && !self.cx.model.is_collapsed(self.id(), message);
        let newest = in_memory.chain(searched).filter(is_visible).max_by_key(|message| message.number)?;
        let jump = Destination::Message { conversation: self.id(), number: newest.number };
        Some(PinBar { text: messages::excerpt_of(self.cx.model, newest), jump: jump.into() })
    }
}
