//! A reply changes only the screen that has asked for it, and only while the user still waits there.

use std::collections::BTreeMap;

use client_core::app::strings;
use client_core::command::{Command, Ticket};

use super::{Invariant, Violation};
use crate::driver::Cause;
use crate::screen::{Action, FieldId, Focus, Layout, Page, Place, Recipient, Shortcut};

/// Where and when the user did something.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct Moment {
    place: Place,
    /// Number of keys that were typed, and of fields that were chosen.
    keys: u64,
}

#[derive(Default)]
pub(crate) struct Replies {
    now: Moment,
    /// When the user did what has led to each command.
    origins: BTreeMap<Ticket, Moment>,
    /// Each write, with the place where the user has made it.
    writes: Vec<(Command, Place)>,
    /// When the user opened the last link.
    link: Option<Moment>,
    /// [`Moment::keys`] at the time of the last sign-up.
    keys_at_sign_up: Option<u64>,
    /// True from choosing a field or typing until Enter or a click.
    is_typing: bool,
    /// Whether the user has typed on this screen. Until then, its fields may follow the model.
    has_typed: bool,
    /// Whether the user's last action was to quit, or to confirm that. A message that comes back meanwhile halts the quit
    /// with a question.
    is_quitting: bool,
}

impl Replies {
    pub(crate) fn handle_action(&mut self, action: &Action, before: &Layout, after: &Layout) {
        let is_key = matches!(action, Action::Key(_) | Action::ClearField);
        self.is_typing = is_key || matches!(action, Action::ClickField(_) | Action::Shortcut(Shortcut::Find));
        self.has_typed |= is_key;
        self.is_quitting = matches!(action, Action::Quit) || (self.is_quitting && asks_about_quitting(before));
        if self.is_typing {
            self.now.keys += 1;
        }
        if matches!(action, Action::LogIn(_)) {
            self.keys_at_sign_up = Some(self.now.keys);
        }
        self.now.place.clone_from(&after.place);
        if before.place != after.place {
            self.has_typed = false;
        }
        if matches!(action, Action::FollowLink(_)) {
            self.link = Some(self.now.clone());
        } else if before.place != after.place && after.place.panel.is_none() {
            self.link = None;
        }
    }

    /// Notes a command that was sent while `place` is shown. One that follows from a reply continues the request of that reply.
    pub(crate) fn handle_command(&mut self, ticket: Ticket, command: &Command, cause: Cause, place: Place) {
        let mut origin = match cause {
            Cause::Command(earlier) => self.origins[&earlier].clone(),
            Cause::Sync | Cause::Elsewhere => self.now.clone(),
        };
        if matches!(command, Command::Write(_)) {
            // A write that is sent again after the password still belongs to its form, and not to the prompt.
            let first = self.writes.iter().rfind(|(earlier, _)| earlier == command);
            if let (Cause::Command(_), Some((_, first_place))) = (cause, first) {
                origin.place.clone_from(first_place);
                self.now.place = place;
            }
            self.writes.push((command.clone(), origin.place.clone()));
        }
        self.origins.insert(ticket, origin);
    }

    /// Checks what an event has done to the screen.
    pub(crate) fn check(&self, cause: Cause, before: &Layout, after: &Layout) -> Result<(), Violation> {
        let is_awaited = matches!(cause, Cause::Command(ticket) if self.awaits(ticket));
        if is_awaited || self.link.as_ref().is_some_and(|link| self.still_waits(link)) || is_handed_over(before, after)
        {
            return Ok(());
        }
        if matches!(cause, Cause::Sync) && self.is_landing(before, after) {
            return Ok(());
        }
        if self.is_quitting && asks_about_quitting(after) {
            return Ok(());
        }
        let change = if before.place != after.place && !has_changed_aside(before, after) {
            format!("{:?} to {:?}", before.place, after.place)
        } else if before.focus != after.focus {
            format!("the focus from {:?} to {:?}", before.focus, after.focus)
        } else if is_message_returned(before, after) {
            return Ok(());
        } else if before.mode.zip(after.mode).is_some_and(|(before, after)| !before.allows(after)) {
            format!("the composer from {:?} to {:?}", before.mode, after.mode)
        } else if self.has_typed && before.focused() != after.focused() {
            format!("{:?} to {:?}", before.focused(), after.focused())
        } else {
            return Ok(());
        };
        Invariant::Replies.violated(format!("an event that the user does not wait for changes {change}"))
    }

    /// Whether a form shows its result on a page of its own, although the user has typed on after submitting it. A result
    /// such as a token exists only once, so it covers the form, which keeps what was typed.
    pub(crate) fn is_result_of_form(&self, cause: Cause, before: &Layout, after: &Layout) -> bool {
        let is_own = matches!(cause, Cause::Command(ticket) if self.origins[&ticket].place == self.now.place);
        let is_in_form = before.focused().is_some_and(|field| matches!(field.id, FieldId::Panel(_)));
        is_own && is_in_form && !before.is_stand_in && after.panel_depth == before.panel_depth + 1
    }

    /// Whether a new user, who has opened nothing and has not turned to a field, is taken to their first room.
    fn is_landing(&self, before: &Layout, after: &Layout) -> bool {
        let is_at_start = before.place == Place { page: Page::Main, ..Place::default() };
        let is_in_room = matches!(after.place.conversation, Some(Recipient::Room(_)));
        is_at_start && is_in_room && self.keys_at_sign_up == Some(self.now.keys)
    }

    fn awaits(&self, ticket: Ticket) -> bool {
        self.still_waits(&self.origins[&ticket])
    }

    fn still_waits(&self, since: &Moment) -> bool {
        since.place == self.now.place && (since.keys == self.now.keys || !self.is_typing)
    }
}

fn asks_about_quitting(layout: &Layout) -> bool {
    let questions = [
        strings::QUIT_LOSES_FILES,
        strings::QUIT_LEAVES_MESSAGES,
        strings::QUIT_LOSES_DRAFTS,
        strings::QUIT_LOSES_INPUT,
    ];
    layout
        .place
        .question
        .as_ref()
        .is_some_and(|shown| questions.iter().any(|question| shown.starts_with(question.tr())))
}

/// Whether a room has replaced the page that stood in for it, and the user can type on.
fn is_handed_over(before: &Layout, after: &Layout) -> bool {
    let typed = before.focused().filter(|field| before.is_stand_in && field.id == FieldId::Panel(0));
    typed.zip(after.focused()).is_some_and(|(old, new)| old.content == new.content && new.extends(&old.text))
}

/// Whether only the panel has gone on to its next page, while the focus is elsewhere.
fn has_changed_aside(before: &Layout, after: &Layout) -> bool {
    let is_elsewhere = !matches!(before.focus, Focus::PanelRows | Focus::Field(FieldId::Panel(_)));
    is_elsewhere
        && after.place.panel.is_some()
        && after.place == Place { panel: after.place.panel, ..before.place.clone() }
}

/// Whether a message that could not be sent has come back above what the user is typing.
fn is_message_returned(before: &Layout, after: &Layout) -> bool {
    let composers = before.field(FieldId::Composer).zip(after.field(FieldId::Composer));
    let has_grown =
        composers.is_some_and(|(old, new)| new.extends(&old.text) && (new != old || before.files != after.files));
    has_grown && (before.focus == Focus::Field(FieldId::Composer) || before.focused() == after.focused())
}
