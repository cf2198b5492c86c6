//! Asks the user to prove who they are if the cluster demands it, and then carries on with the held requests.

use wire::v2::request::Method;

use super::msg::Msg;
use super::state::{App, Page, Parts};
use crate::app::base::{CacheUpdate, Cmd, Confirmation, Destination, Intent, Outcome, Reply, RequestId, Route, Screen};
use crate::app::describe::conversations;
use crate::app::held::{Demand, Resumption, Stage};
use crate::app::login::{self, Login};
use crate::app::{chat, composer, panel, sidebar, strings};
use crate::command::{Command, Failure};

impl App {
    /// Notes the inputs with which the user turns to something else than a request that is in flight.
    pub(super) fn note_input(&mut self, msg: &Msg) {
        let held = &mut self.session.held;
        match msg {
            Msg::Composer(composer::Input::Typed { .. })
            | Msg::Sidebar(sidebar::Input::Search(_))
            | Msg::Panel(panel::Input::Type { .. })
            | Msg::Settings(_) => held.handle_input(true),
            Msg::Login(login::Input::Close) if held.stage == Stage::Login => held.stage = Stage::Prompt,
            Msg::Chat(chat::Input::Seen(_) | chat::Input::Need { .. }) => {}
            Msg::Composer(_)
            | Msg::Chat(_)
            | Msg::Sidebar(_)
            | Msg::Panel(_)
            | Msg::Act(_)
            | Msg::Back
            | Msg::Escape
            | Msg::Confirm
            | Msg::Save
            | Msg::Step(_) => held.handle_input(false),
            _ => {}
        }
    }

    /// Holds a request back if the cluster wants a password or a second factor first. Otherwise returns the outcome that
    /// the part which made the request is to see.
    pub(super) fn intercept(&mut self, id: RequestId, outcome: Outcome) -> Option<Outcome> {
        let sent = self.session.held.finish(id);
        let Err(Failure::Refused(refusal)) = &outcome else { return Some(outcome) };
        let Some(demand) = Demand::of(refusal.code) else { return Some(outcome) };

        let is_provider = self.cx().method() == Method::Provider;
        let may_prompt = self.page() == Page::Main && self.question().is_none();
        let held = &mut self.session.held;
        let is_overtaken = sent.as_ref().is_some_and(|sent| held.is_overtaken(sent));
        if demand == Demand::Password && is_provider && !is_overtaken && held.is_just_confirmed(self.now_ms) {
            return Some(Err(Failure::NotNow(strings::PROVIDER_DID_NOT_CONFIRM.to_owned())));
        }

        let Some(sent) = sent else { return Some(outcome) };
        if is_overtaken {
            sent.send_again(id, &mut self.out);
            return None;
        }
        let opens_prompt = may_prompt && held.is_awaited(&sent);
        // The page of a read that the user has left may be gone, and otherwise offers to try again.
        if !sent.is_write() && !opens_prompt && held.stage == Stage::Banner {
            return Some(outcome);
        }
        held.hold(id, sent, demand, self.now_ms);
        if opens_prompt {
            let covered_title = self.panel().title(self.cx());
            self.open_prompt(covered_title);
        }
        None
    }

    pub(super) fn handle_confirmation(&mut self, step: Confirmation) {
        match step {
            Confirmation::Open => self.open_prompt(None),
            Confirmation::LogIn => self.log_in_for_held_requests(),
            Confirmation::PasswordAccepted => self.carry_on(),
            Confirmation::LoggedIn { is_again, resumption } => {
                if self.session.held.stage == Stage::Login {
                    self.carry_on();
                } else if is_again || !resumption.is_empty() {
                    self.session.held.handle_confirmed(self.now_ms);
                }
                if let Ok(resumption) = serde_json::from_str(&resumption) {
                    self.resume(resumption);
                }
            }
        }
    }

    fn open_prompt(&mut self, covered_title: Option<String>) {
        if self.session.held.demand().is_none() || self.panel().has_prompt() {
            return;
        }
        self.session.held.stage = Stage::Prompt;
        self.session.held.covered_title = covered_title;
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.viewed = None;
        workspace.question = None;
        workspace.panel.open(Screen::ConfirmIdentity, workspace.conversation(), cx, out);
    }

    /// Begins the enrolment or the login at the provider that the held requests need.
    fn log_in_for_held_requests(&mut self) {
        let Some(demand) = self.session.held.demand() else { return };
        self.session.held.stage = Stage::Login;
        if demand == Demand::SecondFactor {
            self.login = Login::again(Intent::TwoFactor(true));
            return;
        }
        let resumption = Resumption::new(&self.session.held, self.model.me(), self.route().url());
        let resumption = serde_json::to_string(&resumption).expect("every write has a form in JSON");
        let Parts { cx, login, out, .. } = self.parts();
        *login = Login::again_at_provider(resumption, cx, out);
    }

    /// Closes the prompt, and sends the held requests again.
    fn carry_on(&mut self) {
        self.session.held.handle_confirmed(self.now_ms);
        self.session.held.send_again(&mut self.out);
        self.close_prompt();
    }

    fn close_prompt(&mut self) {
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.panel.close_prompt(cx, out);
    }

    /// Returns to where the user was before the browser has visited the provider, and sends the writes that were held.
    fn resume(&mut self, resumption: Resumption) {
        if resumption.user != self.model.me() {
            return;
        }
        let mut route = Route::parse(&resumption.url);
        if resumption.shows_reports {
            route.screens = vec![Screen::Admin, Screen::Reports];
        }
        // A shared computer has no conversations yet, and waiting for one would replace the screens.
        if !route.screens.is_empty() {
            route.place.take_if(|place| !conversations::can_open(&self.model, *place));
        }
        self.go(Destination::Route(Box::new(route)));

        let is_expired = self.now_ms >= resumption.until_ms;
        if resumption.is_incomplete || (is_expired && !resumption.writes.is_empty()) {
            self.out.notice(strings::REPEAT_AFTER_LOGIN);
        }
        if !is_expired {
            for write in resumption.writes {
                self.session.resumed_writes.add(Command::Write(write), (), &mut self.out);
            }
        }
    }

    /// Reports the result of a write that was sent after a visit to the provider, since its own page is gone.
    pub(super) fn handle_resumed_write(&mut self, reply: &mut Reply) {
        match self.session.resumed_writes.claim(reply) {
            Some(((), Ok(_))) => {
                self.out.act(CacheUpdate::Refresh);
                let Parts { cx, workspace, out, .. } = self.parts();
                workspace.panel.report_success(strings::SAVED_AFTER_LOGIN, cx, out);
            }
            Some(((), Err(failure))) => self.out.notice(strings::notice(&failure)),
            None => {}
        }
    }

    /// Fails the held requests if the user has closed the prompt, or has let them wait for too long.
    pub(super) fn give_up_held_requests(&mut self) {
        let held = &self.session.held;
        let Some(demand) = held.demand() else { return };
        let is_declined = held.stage == Stage::Prompt && !self.panel().has_prompt();
        let is_expired = held.poll_timeout().is_some_and(|until_ms| until_ms <= self.now_ms);
        if !is_declined && !is_expired {
            return;
        }

        let why = match demand {
            Demand::Password => strings::NOT_CONFIRMED,
            Demand::SecondFactor => strings::ENROLMENT_NEEDED,
        };
        let given_up = self.session.held.give_up();
        self.close_prompt();
        for id in given_up {
            self.deliver(id, Err(Failure::NotNow(why.to_owned())));
        }
    }

    /// Returns the commands of this input, after noting the requests among them.
    pub(super) fn take_cmds(&mut self) -> Vec<Cmd> {
        let cmds = self.out.take_cmds();
        self.session.held.handle_cmds(&cmds);
        cmds
    }
}
