//! [`App::update`], through which every input enters the view model.

use super::msg::Msg;
use super::state::{App, DriverState, Page, Parts};
use super::workspace::Top;
use crate::app::base::{Action, CacheUpdate, Cmd, Destination, Question, Screen, Use};
use crate::app::login::Login;
use crate::app::strings;
use crate::command::Command;
use crate::model::LinkState;

impl App {
    /// Applies one input, and returns the work that follows from it. `now_ms` is the time in Unix milliseconds.
    pub fn update(&mut self, msg: impl Into<Msg>, now_ms: u64) -> Vec<Cmd> {
        self.now_ms = now_ms;
        self.expire_presence();
        let page = self.page();
        let msg = msg.into();
        self.note_input(&msg);
        self.handle(msg);
        self.rescue_drafts_of_deleted_rooms();
        self.run_actions();
        self.open_first_room();
        self.give_up_held_requests();
        self.run_actions();
        if self.page() != page {
            self.handle_page_change();
        }
        self.poll();
        self.take_cmds()
    }

    fn run_actions(&mut self) {
        while let Some(action) = self.out.poll_action() {
            self.act(action);
        }
    }

    fn handle(&mut self, msg: Msg) {
        let page = self.page();
        let Parts { cx, alarms, calls, login, workspace, out, .. } = self.parts();
        match msg {
            Msg::Started(model) => self.handle_started(*model),
            Msg::NotStarted(why) => {
                self.driver = DriverState::NotStarted;
                self.server_page = Some(strings::error(&why));
                self.out.push(Cmd::FocusTop);
            }
            Msg::Changed(deltas) => self.handle_changes(&deltas),
            Msg::Answered(id, outcome) => self.handle_answer(id, outcome),
            Msg::Broken(why) => self.driver = DriverState::Broken(strings::error(&why)),

            Msg::Tick => {}
            Msg::Focus(has_focus) => self.device.has_focus = has_focus,
            Msg::Wide(is_wide) => self.device.is_wide = is_wide,
            Msg::SystemTheme(theme) => self.device.system_theme = theme,
            Msg::PushSubscription(subscription) => {
                self.device.push = subscription;
                self.out.act(CacheUpdate::CheckPush);
            }
            Msg::WaitingRecordings(count) => self.device.waiting_recordings = count,
            Msg::Restore { positions, searched } => {
                workspace.positions.extend(positions);
                out.act(CacheUpdate::Searched(searched));
            }
            Msg::Viewing { pane, first, last } => {
                self.session.workspace.handle_viewing(pane, (first, last), &mut self.model);
            }

            Msg::ChangeServer => self.server_page = Some(String::new()),
            Msg::Connect(link) => self.connect(link),
            Msg::Code(code) if page == Page::Main => out.act(Screen::Code(code)),
            Msg::Code(code) => login.look_up(code, out),
            Msg::LinkRefused(why) => self.refuse_link(strings::error(&why)),

            Msg::Back => self.back(),
            Msg::Escape if workspace.layers().first() == Some(&Top::Chat) && page != Page::Server => {}
            Msg::Escape => self.back(),
            Msg::Confirm => workspace.confirm(cx, out),
            Msg::Save => workspace.save_and_leave(cx, out),
            Msg::Step(step) => workspace.open_neighbour(step, cx, out),
            Msg::Theme(theme) => {
                self.device.theme = theme;
                self.out.push(Cmd::SaveTheme(theme));
            }
            Msg::FailedLoginsSeen => self.model.failed_logins = 0,
            Msg::DismissWelcome => self.dismiss_welcome(),
            Msg::LogOut => self.ask_to_log_out(),
            Msg::Quit => workspace.quit(cx, out),
            Msg::Act(action) => out.act(action),

            Msg::Alarms(input) => alarms.update(input, cx, out),
            Msg::Calls(input) => calls.update(input, cx, out),
            Msg::Login(input) => login.update(input, cx, out),
            Msg::Sidebar(input) => workspace.update_sidebar(input, cx, out),
            Msg::Chat(input) => workspace.update_chat(input, cx, out),
            Msg::Composer(input) => workspace.update_composer(input, cx, out),
            Msg::Emoji(input) => workspace.update_emoji_picker(input, cx, out),
            Msg::Files(input) => self.handle_file_report(input),
            Msg::Settings(input) => workspace.update_settings(input, cx, out),
            Msg::Panel(input) => workspace.update_panel(input, cx, out),
        }
    }

    fn back(&mut self) {
        if self.on_top() == Some(Top::Server) {
            self.server_page = None;
            return;
        }
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.back(cx, out);
    }

    /// Tells the program to replace the driver with one for `link`, after saving the drafts and cancelling the
    /// downloads.
    fn connect(&mut self, link: String) {
        let address = link.trim().split_once("://").map_or(link.trim(), |(_, rest)| rest);
        self.server = address.split(['/', '#']).next().unwrap_or_default().to_owned();
        self.server_page = Some(String::new());
        self.about = Default::default();
        self.session.downloads.cancel_all(&mut self.out);
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.prepare_for_new_driver(cx, out);
        out.push(Cmd::Connect(link));
    }

    fn refuse_link(&mut self, why: String) {
        self.server.clear();
        match self.page() {
            Page::Server | Page::Broken => self.server_page = Some(why),
            Page::Login => self.login.refuse_link(why),
            Page::Main => self.out.notice(why),
        }
    }

    fn ask_to_log_out(&mut self) {
        let in_outbox = self.model.outbox.values().filter(|outgoing| outgoing.write.is_send()).count();
        let composers = &self.session.workspace.composers;
        self.out.act(Action::Ask(Question::LogOut {
            unsent: in_outbox + composers.waiting_count() + self.device.waiting_recordings,
            drafts: composers.draft_count(),
            local_only: self.model.orphaned().count(),
            is_offline: self.model.link.state != LinkState::Online && !self.is_logged_out(),
        }));
    }

    fn handle_page_change(&mut self) {
        let page = self.page();
        self.session.workspace.dismiss_overlays();
        if page == Page::Broken {
            // The drafts were not stored, and the user has to see why.
            self.session.workspace.quitting = None;
        }
        self.login.shows_password = false;
        if page == Page::Main && !self.login.is_waiting() {
            let is_wanted = self.login.is_wanted;
            self.login = Login::default();
            self.login.is_wanted = is_wanted;
        }
        if page == Page::Login && self.about.value().is_none() && !self.about.is_loading() {
            self.about.ask(Command::About, &mut self.out);
        }
        self.out.push(Cmd::FocusTop);
    }

    /// Runs at the end of every input, so that the parts can react to the time and to what is now on the screen. The
    /// action queue has been drained by then, so nothing here may add an [`Action`].
    fn poll(&mut self) {
        let is_main = self.page() == Page::Main;
        let is_driver_running = self.driver == DriverState::Running;
        if is_main && !self.login.is_waiting() {
            self.warn_of_password_reset();
        }
        self.model.trim(self.session.workspace.conversation());
        self.session.cache.poll(&self.model, &self.device, self.now_ms, &mut self.out);

        let Parts { cx, alarms, calls, workspace, notifier, subscriptions, out, .. } = self.parts();
        let roll_call_in_view = match workspace.panel.screen() {
            Some(&Screen::RollCall(room)) if cx.device.has_focus => Some(room),
            _ => None,
        };
        alarms.poll(roll_call_in_view, cx, out);
        calls.poll(cx, out);
        workspace.poll(cx, out);
        if notifier.hold_back(calls.quiet_conversations()) {
            notifier.handle_changes(&[], is_main, workspace.conversation_in_view(cx), cx, out);
        }
        notifier.poll(workspace.conversation_in_view(cx), cx, out);
        if is_main {
            subscriptions.poll(workspace, cx.model, out);
        }
        workspace.poll_quit(is_driver_running, cx, out);
        let viewed = workspace.viewed;
        self.session.downloads.cancel(|job| job.purpose == Use::View && viewed != Some(job.id), &mut self.out);
    }

    /// If the last login has reported a password reset, opens the warning about it. The warning is shown only once.
    fn warn_of_password_reset(&mut self) {
        // The warning's buttons would close the codes, which cannot be shown again.
        if self.panel().shows_recovery_codes() {
            return;
        }
        let time_ms = std::mem::take(&mut self.model.reset_ms);
        let Parts { cx, workspace, out, .. } = self.parts();
        if time_ms != 0 {
            workspace.panel.open(Screen::PasswordReset(time_ms), workspace.conversation(), cx, out);
        }
    }

    pub(super) fn go(&mut self, destination: Destination) {
        let destination = self.resolve_contact(destination);
        let Parts { cx, workspace, out, .. } = self.parts();
        workspace.go(destination, cx, out);
    }

    /// Replaces a contact in `destination` with the direct conversation with that contact. A provisional conversation
    /// is created if there is none yet.
    fn resolve_contact(&mut self, destination: Destination) -> Destination {
        match destination {
            Destination::Contact(contact) => Destination::Conversation(self.model.begin_direct(&contact)),
            Destination::Guess { best, name } => {
                Destination::Guess { best: Box::new(self.resolve_contact(*best)), name }
            }
            other => other,
        }
    }
}
