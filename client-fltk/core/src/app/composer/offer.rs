//! The bar above the input field. It explains why a message has not been sent yet, and may offer a button that resolves
//! that.

use super::recipient::Check;
use super::state::Composer;
use crate::app::base::Compose;
use crate::app::context::Context;
use crate::app::describe::messages::excerpt;
use crate::app::strings;
use crate::model::{Model, Outgoing, Write, WriteState};
use crate::sanitize::isolated;

/// How long a text waits behind an upload before the user is offered to send it first. Most uploads end sooner.
const HELD_UP_MS: u64 = 2_000;

/// The content of the bar above the input field: an explanation and an optional button.
#[derive(Debug, Clone, PartialEq)]
pub struct Offer {
    /// The explanation, as one or more sentences.
    pub text: String,
    /// Label of the button, and what it does.
    pub button: Option<(String, Compose)>,
}

impl Composer {
    /// The current content of the bar above the field; `None` if the bar is hidden.
    pub fn offer(&self, cx: Context<'_>) -> Option<Offer> {
        self.offer_about_recipient(cx.model).or_else(|| self.offer_about_files(cx)).or_else(|| self.offer_about_edit())
    }

    fn offer_about_edit(&self) -> Option<Offer> {
        self.awaits_edit.then(|| Offer { text: strings::EDIT_AFTER_SENDING.to_string(), button: None })
    }

    fn offer_about_recipient(&self, model: &Model) -> Option<Offer> {
        let check = self.recipient.as_ref()?;
        let name = isolated(&check.name);
        let Some(doubt) = check.doubt() else {
            let held = self.waiting.last().filter(|_| self.is_checking_recipient(model))?;
            return Some(Offer {
                text: strings::checking_recipient(&name, &isolated(&excerpt(&held.text))),
                button: None,
            });
        };
        let text = match check.kind {
            Check::Exists => strings::nobody_has_username(&name),
            Check::NoBetterMatch if doubt.suggestion.is_none() => {
                strings::recipient_not_checked(&name, &isolated(&model.title(self.conversation)))
            }
            Check::NoBetterMatch => strings::somebody_else_is_called(&name, &isolated(&model.title(self.conversation))),
        };
        let button = doubt.suggestion.as_ref().map(|person| {
            let label = strings::write_to(
                &isolated(&crate::model::shown_name(&model.profile(person))),
                &isolated(&person.username),
            );
            (label, Compose::WriteTo(Box::new(person.clone())))
        });
        Some(Offer { text, button })
    }

    fn offer_about_files(&self, cx: Context<'_>) -> Option<Offer> {
        let text = match self.waiting.iter().rfind(|message| message.files.is_empty()) {
            Some(behind_reading) => strings::waits_for_file(&isolated(&excerpt(&behind_reading.text))),
            None if self.held_up_offer_ms(cx.model)? <= cx.now_ms => strings::WAITS_FOR_UPLOAD.to_string(),
            None => return None,
        };
        Some(Offer { text, button: Some((strings::SEND_TEXT_FIRST.to_string(), Compose::SendTextsFirst)) })
    }

    /// When to offer sending a text ahead of the upload that blocks it, in Unix milliseconds. `None` if no text is
    /// blocked, or if the cluster is unreachable, because the text could not be sent then either.
    pub(in crate::app) fn held_up_offer_ms(&self, model: &Model) -> Option<u64> {
        let is_queued_text = |outgoing: &&Outgoing| {
            let is_text = matches!(&outgoing.write, Write::Send { references, .. } if references.files.is_empty());
            is_text && outgoing.state == WriteState::Queued
        };
        let mut behind_upload = model.outgoing(self.conversation).skip_while(|outgoing| !outgoing.is_uploading());
        let text = behind_upload.find(is_queued_text)?;
        model.link.has_majority().then_some(text.created_ms + HELD_UP_MS)
    }
}
