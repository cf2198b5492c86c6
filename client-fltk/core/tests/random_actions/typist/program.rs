//! Intents about the whole program: links, quitting, and logins.

use client_core::app::strings;

use super::{Abandoned, DEPTH_MAX, Outcome, Typist};
use crate::screen::{Action, Area, FieldId, Kind, Page, Shortcut};

impl Typist {
    /// Opens a link, perhaps before the first sync or to a room that has to be looked up, and does not wait for it.
    pub(super) fn follow_a_link(&mut self) -> Outcome {
        if self.rng.bool() {
            self.restart()?;
        }
        let id = self.rng.choice(Vec::from_iter(self.world.driver.cluster.conversations.keys().copied())).unwrap();
        self.act(Action::FollowLink(id))?;
        let (shortcut, field) = match self.rng.u8(..3) {
            0 => return self.settle(),
            1 => (Shortcut::NewRoom, FieldId::Panel(0)),
            _ => (Shortcut::Find, FieldId::Search),
        };
        self.world.perform(&Action::Shortcut(shortcut));
        self.type_word(&mut self.aim_at(field)).map(drop)
    }

    pub(super) fn restart(&mut self) -> Outcome {
        self.quit();
        self.world.start();
        self.disruptions = self.world.disruptions;
        self.check_undisturbed()
    }

    /// Quits, whatever the program asks, and checks what it leaves behind.
    pub(super) fn quit(&mut self) {
        self.world.perform(&Action::Quit);
        self.world.deliver_events();
        if !self.world.has_exited {
            self.confirm_until(|typist| typist.world.has_exited);
            self.world.give_up_unread_files();
        }
        if self.world.driver.is_logged_in() {
            let result = self.world.intents.check_nothing_is_lost(&self.world.driver);
            self.world.record(result);
        }
    }

    pub(super) fn log_out(&mut self) -> Outcome {
        self.click(Area::Frame, "Settings")?;
        self.click(Area::Settings, strings::LOG_OUT.tr())?;
        self.answer(Kind::Confirm)?;
        Err(Abandoned)
    }

    /// Logs in as the next account, after deleting what a revocation has left of the last one.
    pub(super) fn log_in(&mut self) {
        for _ in 0..DEPTH_MAX {
            if self.layout().place.page != Page::Login {
                return;
            }
            let must_delete = !self.world.driver.model.is_empty() || self.rng.bool();
            if must_delete && let Ok((index, _)) = self.find(Area::Login, |item| item.label == strings::LOG_OUT.tr()) {
                self.world.perform(&Action::Click(Area::Login, index));
                self.confirm_until(|typist| typist.layout().place.question.is_none());
            }
            self.world.perform(&Action::LogIn(self.world.driver.cluster.mark.next().username()));
            // Waiting for all replies would leave none of the last login to arrive during the next.
            self.world.wait_for_login();
        }
    }

    fn confirm_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        for _ in 0..DEPTH_MAX {
            if is_done(self) {
                return;
            }
            self.world.pause();
            if let Ok((index, _)) = self.find(Area::Question, |item| item.kind == Kind::Confirm) {
                self.accept_loss();
                self.world.perform(&Action::Click(Area::Question, index));
                self.world.deliver_events();
            }
        }
    }
}
