//! Asks for the user's password if the cluster demands it, and then carries on with the request that was refused.

use wire::v2::Code;
use wire::v2::request::Method;

use super::msg::Msg;
use super::state::{App, Page, Parts};
use crate::app::base::{CacheUpdate, Cmd, Confirmation, Destination, Outcome, RequestId, Route, Screen};
use crate::app::describe::{conversations, purposes};
use crate::app::held::{Resumption, Sent};
use crate::app::login::Login;
use crate::app::{chat, composer, panel, sidebar, strings};
use crate::command::Failure;

impl App {
    /// Notes the inputs with which the user turns to something else than a request that is in flight.
    pub(super) fn note_input(&mut self, msg: &Msg) {
        if matches!(msg, Msg::Panel(input) if self.panel().writes_again(input)) {
            return;
        }
        let held = &mut self.session.held;
        match msg {
            Msg::Composer(composer::Input::Typed { .. })
            | Msg::Sidebar(sidebar::Input::Search(_))
            | Msg::Panel(panel::Input::Type { .. })
            | Msg::Emoji(_)
            | Msg::Settings(_) => held.handle_input(true),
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

    /// Holds a request back if the cluster wants a password first, and the user still waits for it. Otherwise returns the
    /// outcome that the part which made the request is to see.
    pub(super) fn intercept(&mut self, id: RequestId, outcome: Outcome) -> Option<Outcome> {
        let Some(sent) = self.session.held.finish(id) else { return Some(outcome) };
        let Err(Failure::Refused(refusal)) = &outcome else { return Some(outcome) };
        match refusal.code {
            Code::PasswordNeeded => self.ask_for_password(sent).map(Err),
            Code::EnrolmentNeeded if sent.is_write() => {
                // The refusal of that request shows the banner that leads to the enrolment.
                self.out.act(CacheUpdate::RefreshHealth);
                Some(Err(Failure::NotNow(strings::not_saved(&sent.purpose, strings::ENROLMENT_NEEDED.tr()))))
            }
            _ => Some(outcome),
        }
    }

    /// Opens the prompt for a request. Returns the request's failure if that is not possible.
    fn ask_for_password(&mut self, sent: Sent) -> Option<Failure> {
        let sent = self.session.held.join(sent)?;
        let held = &self.session.held;
        let may_prompt = self.page() == Page::Main && self.question().is_none();
        if !may_prompt || !held.is_awaited(&sent) || (held.request().is_some() && !sent.is_write()) {
            return Some(unconfirmed(&sent));
        }
        if self.cx().method() == Method::Provider && held.is_just_confirmed(self.now_ms) {
            return Some(Failure::NotNow(strings::PROVIDER_DID_NOT_CONFIRM.to_string()));
        }
        // The user must not take a prompt that somebody has left open beside the conversation for the one of this write.
        if held.request().is_some() {
            self.fail_held_requests();
        }

        self.session.held.hold(sent, self.now_ms);
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.viewed = None;
        workspace.panel.open(Screen::ConfirmIdentity, workspace.conversation(), cx, out);
        None
    }

    pub(super) fn handle_confirmation(&mut self, step: Confirmation) {
        match step {
            Confirmation::LogIn => self.visit_provider(),
            Confirmation::PasswordAccepted => {
                self.session.held.send_again(&mut self.out);
                self.close_prompt();
            }
            Confirmation::LoggedIn { is_again, resumption } => {
                if is_again || !resumption.is_empty() {
                    self.session.held.handle_confirmed(self.now_ms);
                }
                if let Ok(resumption) = serde_json::from_str(&resumption) {
                    self.resume(resumption);
                }
            }
        }
    }

    /// Gives up the held requests, and begins a login at the provider, after which the user can repeat them.
    fn visit_provider(&mut self) {
        let Some(request) = self.session.held.request() else { return };
        let shows_servers = self.panel().is_showing(&Screen::Health);
        let resumption = Resumption {
            user: self.model.me(),
            url: self.route().url(),
            shows_reports: !request.is_write() && !shows_servers,
            shows_servers,
            unsaved: request.is_write().then(|| request.purpose.clone()),
        };
        let resumption = serde_json::to_string(&resumption).expect("texts and numbers have a form in JSON");
        self.fail_held_requests();
        let Parts { cx, login, out, .. } = self.parts();
        *login = Login::again_at_provider(resumption, cx, out);
    }

    fn close_prompt(&mut self) {
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.panel.close_prompt(cx, out);
    }

    /// Returns to where the user was before the browser has visited the provider.
    fn resume(&mut self, resumption: Resumption) {
        if resumption.user != self.model.me() {
            return;
        }
        let mut route = Route::parse(&resumption.url);
        if resumption.shows_reports {
            route.screens = vec![Screen::Admin, Screen::Reports];
        } else if resumption.shows_servers {
            route.screens = vec![Screen::Admin, Screen::Health];
        }
        // A shared computer has no conversations yet, and waiting for one would replace the screens.
        if !route.screens.is_empty() {
            route.place.take_if(|place| !conversations::can_open(&self.model, *place));
        }
        self.go(Destination::Route(Box::new(route)));
        if let Some(purpose) = resumption.unsaved {
            self.out.notice(strings::not_saved(&purpose, strings::REPEAT_AFTER_LOGIN.tr()));
        }
    }

    /// Fails the held requests if the prompt has been closed or covered, or has expired.
    pub(super) fn give_up_held_requests(&mut self) {
        let Some(until_ms) = self.session.held.poll_timeout() else { return };
        let is_on_top = self.page() == Page::Main && self.panel().screen() == Some(&Screen::ConfirmIdentity);
        if !is_on_top || until_ms <= self.now_ms {
            self.fail_held_requests();
        }
    }

    fn fail_held_requests(&mut self) {
        let given_up = self.session.held.give_up();
        self.close_prompt();
        for sent in given_up {
            self.deliver(sent.id, Err(unconfirmed(&sent)));
        }
    }

    /// Returns the commands of this input, after noting the requests among them that may need a password.
    pub(super) fn take_cmds(&mut self) -> Vec<Cmd> {
        let cmds = self.out.take_cmds();
        for cmd in &cmds {
            if let Cmd::Ask(command, id) = cmd
                && let Some(purpose) = self.out.take_purpose(*id).or_else(|| purposes::of(command, &self.model))
            {
                self.session.held.track(*id, command.clone(), purpose);
            }
        }
        cmds
    }
}

/// The failure of a request for which no password was entered.
fn unconfirmed(sent: &Sent) -> Failure {
    Failure::NotNow(if sent.is_write() {
        strings::not_saved(&sent.purpose, strings::WRITE_NEEDS_PASSWORD.tr())
    } else {
        strings::READ_NEEDS_PASSWORD.to_string()
    })
}
