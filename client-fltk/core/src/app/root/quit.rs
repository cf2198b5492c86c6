//! Quitting. The program ends only after the driver has stored every draft and queued every message.
//!
//! That wait depends on the disk and never on a server. If the driver rejects a draft or a message meanwhile, the user is
//! asked whether to quit anyway.

use super::workspace::{Quitting, Workspace};
use crate::app::base::{Cmd, Output, Question, QuitLoss};
use crate::app::composer::Effect;
use crate::app::context::Context;

impl Workspace {
    /// What the user would lose if the program ended now; `None` if nothing would be lost.
    pub(super) fn loss_on_quit(&self, cx: Context<'_>) -> Option<QuitLoss> {
        if self.composers.is_saving_failing() {
            return Some(QuitLoss::Drafts);
        }
        if self.composers.unread_files().next().is_some() {
            return Some(QuitLoss::Files);
        }
        if self.composers.waiting_count() > 0 {
            return Some(QuitLoss::Messages);
        }
        self.has_unsaved_input(cx).then_some(QuitLoss::Input)
    }

    /// Starts to quit, or first asks the user if something would be lost.
    pub(super) fn quit(&mut self, cx: Context<'_>, out: &mut Output) {
        match self.loss_on_quit(cx) {
            Some(loss) => {
                self.composers.save(cx.model, out);
                self.ask(Question::Quit(loss), cx.now_ms, out);
            }
            None => self.quitting = Some(Quitting { accepted_loss: None }),
        }
    }

    /// Interrupts a pending quit with a question if a reply reveals a loss that the user has not agreed to.
    pub(super) fn reconsider_quit(&mut self, effect: Effect, cx: Context<'_>, out: &mut Output) {
        let Some(Quitting { accepted_loss }) = self.quitting else { return };
        let loss = match effect {
            Effect::Changed => return,
            Effect::MessageReturned => QuitLoss::Messages,
            Effect::SaveFailed => QuitLoss::Drafts,
        };
        match (loss, accepted_loss) {
            // The last attempt to save has failed too.
            (QuitLoss::Drafts, Some(QuitLoss::Drafts)) => self.exit(out),
            // `poll_quit` saves the returned message as a draft.
            (QuitLoss::Messages, Some(QuitLoss::Messages | QuitLoss::Drafts)) => {}
            _ => {
                self.quitting = None;
                self.ask(Question::Quit(loss), cx.now_ms, out);
            }
        }
    }

    /// Continues a pending quit: saves the drafts that have changed, and ends the program once no save is in flight.
    /// Without a running driver, no save can succeed, so the program ends at once.
    pub(super) fn poll_quit(&mut self, is_driver_running: bool, cx: Context<'_>, out: &mut Output) {
        if self.quitting.is_none() {
            return;
        }
        self.composers.save_before_exit(cx.model, out);
        if !self.composers.is_saving() || !is_driver_running {
            self.exit(out);
        }
    }

    fn exit(&mut self, out: &mut Output) {
        self.quitting = None;
        out.push(Cmd::Quit);
    }
}
