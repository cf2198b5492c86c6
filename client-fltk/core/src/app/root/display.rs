//! The getters of [`App`] that views use. None of them changes the state.

use super::gallery::Gallery;
use super::msg::Msg;
use super::state::{App, DriverState, Page};
use super::workspace::Top;
use crate::app::alarms::AlarmBanner;
use crate::app::base::{Action, Destination, EmojiTarget, Intent, Place, Position, Question, Route, Screen, Tab};
use crate::app::calls::{CallButtons, CallSound, CallView, EndedView, HandoffView, IncomingView, RoomCallBar};
use crate::app::chat::{OpenChat, Pane, RowId};
use crate::app::describe::notifications;
use crate::app::emoji_picker::EmojiPicker;
use crate::app::login::{self, Login, LoginView};
use crate::app::panel::{Form, Panel};
use crate::app::settings::Settings;
use crate::app::sidebar::SidebarView;
use crate::app::strings;
use crate::command::Command;

/// While somebody is typing, views are refreshed at this interval in milliseconds, so that the indicator disappears.
/// The end of typing is only an estimate, so no exact timer is needed.
const TYPING_POLL_MS: u64 = 1_000;

/// The warning at the top of the window.
#[derive(Debug)]
pub struct Banner {
    /// The description of the problem.
    pub text: String,
    /// Label and input of its button; `None` if nothing can be done.
    pub button: Option<(&'static str, Msg)>,
}

impl App {
    /// Whether a driver is running. Only then can the user leave the page that asks for a server.
    pub fn is_started(&self) -> bool {
        self.driver == DriverState::Running
    }

    /// The error on the server page, which is empty if there is none. `None` while the page is not needed, or while the
    /// first driver is being started.
    pub fn server_error(&self) -> Option<&str> {
        self.server_page.as_deref()
    }

    /// The storage error that [`Page::Broken`] shows; `None` on any other page.
    pub fn why_broken(&self) -> Option<&str> {
        if let DriverState::Broken(why) = &self.driver { Some(why) } else { None }
    }

    /// State of the login page.
    pub fn login(&self) -> &Login {
        &self.login
    }

    /// Texts and fields of the login page.
    pub fn login_view(&self) -> LoginView {
        self.login.view(self.cx())
    }

    /// Whether the login page is still waiting for the server's description of itself, which decides the form that it
    /// shows.
    pub fn is_login_loading(&self) -> bool {
        self.model.account.is_none() && self.about.value().is_none() && self.about.is_loading()
    }

    /// The selected tab.
    pub fn tab(&self) -> Tab {
        self.session.workspace.tab()
    }

    /// The sidebar, with its list of conversations and its search field.
    pub fn sidebar(&self) -> SidebarView<'_> {
        SidebarView { calls: Some(&self.session.calls), ..self.session.workspace.sidebar_view(self.cx()) }
    }

    /// The open conversation, with its composer.
    pub fn chat(&self) -> Option<OpenChat<'_>> {
        self.session.workspace.open_chat(self.cx())
    }

    /// What a pane shows; `None` if it is not on the screen.
    pub fn chat_in(&self, pane: Pane) -> Option<OpenChat<'_>> {
        self.session.workspace.chat_in(pane, self.cx())
    }

    /// Id of the open conversation.
    pub fn conversation(&self) -> Option<u64> {
        self.session.workspace.conversation()
    }

    /// Translates a conversation id that a view got from [`Cmd::Write`](crate::app::Cmd::Write). The result differs
    /// only if a provisional conversation has been given a new id since.
    pub fn current_id(&self, conversation: u64) -> u64 {
        self.session.workspace.composers.current_id(conversation)
    }

    /// Whether the settings or the panel hide the open conversation, however wide the window is.
    pub fn is_chat_covered(&self) -> bool {
        self.session.workspace.is_chat_covered()
    }

    /// Whether the user is looking at this conversation.
    pub fn is_in_view(&self, conversation: u64) -> bool {
        self.session.workspace.conversation_in_view(self.cx()) == Some(conversation)
    }

    /// The emoji picker, while it is open.
    pub fn emoji_picker(&self) -> Option<&EmojiPicker> {
        self.session.workspace.emoji_picker.as_ref()
    }

    /// The confirmation that is shown for a moment after something was copied.
    pub fn toast(&self) -> Option<&'static str> {
        self.session.workspace.toast.as_ref().map(|toast| toast.text)
    }

    /// The pages of the panel.
    pub fn panel(&self) -> &Panel {
        &self.session.workspace.panel
    }

    /// The destination that shows a screen of the panel, or closes the panel if it shows that screen.
    pub fn toggle_panel(&self, screen: Screen) -> Destination {
        if self.panel().screen() == Some(&screen) { Destination::Panel(0) } else { Destination::Screen(screen) }
    }

    /// The page on top of the panel; `None` if that is closed.
    pub fn form(&self) -> Option<Form> {
        self.panel().form(self.cx())
    }

    /// The settings page, while it is open.
    pub fn settings(&self) -> Option<&Settings> {
        self.session.workspace.settings.as_ref()
    }

    /// The pictures that are shown, and the viewer.
    pub fn gallery(&self) -> Gallery<'_> {
        self.session.workspace.gallery(self.cx())
    }

    /// The open question.
    pub fn question(&self) -> Option<&Question> {
        self.session.workspace.question.as_ref().map(|asked| &asked.question)
    }

    /// The error message that is shown for the whole window, if there is one.
    pub fn notice(&self) -> Option<&str> {
        self.session.workspace.notice.as_ref().map(|notice| notice.text.as_str())
    }

    /// The topmost layer, which [`Msg::Back`] closes; `None` if only the sidebar is shown.
    pub fn on_top(&self) -> Option<Top> {
        if self.can_leave_server_page() && self.question().is_none() {
            return Some(Top::Server);
        }
        self.session.workspace.layers().first().copied()
    }

    fn can_leave_server_page(&self) -> bool {
        self.server_page.is_some() && self.is_started()
    }

    /// What is on the screen, as an entry of a browser's history.
    pub fn route(&self) -> Route {
        self.session.workspace.route()
    }

    /// The scroll position of each place that the user has visited, for [`Msg::Restore`].
    pub fn positions(&self) -> Vec<(Place, Option<Position>)> {
        let workspace = &self.session.workspace;
        let open = workspace.chat.as_ref().map(|chat| (chat.place(), chat.position.get()));
        workspace.positions.clone().into_iter().chain(open).collect()
    }

    /// Whether a message is outlined. That is the case if the open question, the emoji picker or the panel refers to
    /// it, or the user has jumped to it.
    pub fn is_marked(&self, row_id: RowId) -> bool {
        let Some(number) = row_id.number() else { return false };
        if let Some(Question::Delete(numbers)) = self.question() {
            return numbers.contains(&number);
        }
        if let Some(EmojiTarget::Message(target)) = self.emoji_picker().map(EmojiPicker::target) {
            return target == number;
        }
        match self.panel().marked_messages() {
            [] => self.chat().is_some_and(|open| open.chat.target == Some(number)),
            marked => marked.contains(&number),
        }
    }

    /// Whether closing the page would lose input that is not on disk. A browser then asks before it unloads the page.
    pub fn would_lose_input(&self) -> bool {
        self.session.workspace.loss_on_quit(self.cx()).is_some()
    }

    /// Whether a draft is on its way to the profile. A page that reloads itself waits for that.
    pub fn is_saving_drafts(&self) -> bool {
        self.session.workspace.composers.is_saving()
    }

    /// Whether there are drafts or unsent messages. Closing the page loses them if the profile is kept only in memory.
    pub fn has_unsent(&self) -> bool {
        let has_queued = self.model.outbox.values().any(|outgoing| outgoing.write.is_send());
        has_queued || self.session.workspace.composers.draft_count() > 0
    }

    /// The banners of alarms, which a view shows above everything else, on every page.
    pub fn alarm_banners(&self) -> Vec<AlarmBanner> {
        let in_view = self.conversation().filter(|_| !self.is_chat_covered());
        self.session.alarms.banners(in_view, self.cx())
    }

    /// Whether the program has to play the sound of an alarm, for as long as this is true.
    pub fn is_alarm_sounding(&self) -> bool {
        self.session.alarms.is_sounding(self.cx())
    }

    /// The buttons for calls in the header of the open conversation; `None` if the user cannot call there, or is in its call.
    pub fn call_buttons(&self) -> Option<CallButtons> {
        self.session.calls.buttons(self.conversation()?, self.cx())
    }

    /// The input of the button [`strings::START_MEETING`], which posts the meeting URL in the open conversation and opens
    /// it; `None` if no such URL is set, or if the user cannot post there.
    pub fn meeting_button(&self) -> Option<Msg> {
        self.chat()?.start_meeting().map(Msg::from)
    }

    /// The bar of the open room, while others are in its call and the user is not.
    pub fn room_call_bar(&self) -> Option<RoomCallBar> {
        self.session.calls.room_bar(self.conversation()?, self.cx())
    }

    /// The call that is ringing. A view shows it on every page, and must not give it the keyboard focus.
    pub fn incoming_call(&self) -> Option<IncomingView> {
        self.session.calls.incoming(self.cx())
    }

    /// The call that the user is in.
    pub fn call(&self) -> Option<CallView> {
        self.session.calls.view(self.cx())
    }

    /// Whether the user is in a call.
    pub fn is_in_call(&self) -> bool {
        self.session.calls.conversation().is_some()
    }

    /// The card that says why the user's call has ended.
    pub fn ended_call(&self) -> Option<EndedView> {
        self.session.calls.ended_view(self.cx())
    }

    /// The instructions that a program without WebRTC shows after it has passed a call to the browser.
    pub fn call_handoff(&self) -> Option<HandoffView> {
        self.session.calls.handoff_view(self.cx())
    }

    /// The sound that the program has to play for a call. The sound of an alarm takes precedence.
    pub fn call_sound(&self) -> Option<CallSound> {
        self.session.calls.sound(self.cx()).filter(|_| !self.is_alarm_sounding())
    }

    /// The most urgent warning, if something is wrong.
    pub fn banner(&self) -> Option<Banner> {
        if strings::connection_warning(&self.model.link, self.now_ms).is_none()
            && let Some(banner) = self.security_banner()
        {
            return Some(banner);
        }
        if let Some(text) = strings::banner(&self.model, self.now_ms) {
            return Some(Banner { text, button: self.remedy() });
        }
        let cache = &self.session.cache;
        if cache.administration.needs_enrolment() {
            let enrol = Action::Reauthenticate(Intent::TwoFactor(true));
            return Some(Banner {
                text: strings::ENROLMENT_NEEDED.to_string(),
                button: Some((strings::SET_UP.tr(), enrol.into())),
            });
        }
        if let Some(text) = cache.administration.banner(self.now_ms) {
            return Some(Banner { text, button: Some((strings::PROBLEM_DETAILS.tr(), Screen::Health.into())) });
        }
        cache.expires_soon(self.now_ms).then(|| Banner {
            text: strings::LOGIN_EXPIRES.to_string(),
            button: Some((strings::LOG_IN.tr(), Action::Reauthenticate(Intent::Confirm).into())),
        })
    }

    fn security_banner(&self) -> Option<Banner> {
        let warning = self.model.security_warnings(self.now_ms).next()?;
        let text = strings::security_warning(warning, self.cx().method());
        Some(Banner { text, button: Some((strings::DISMISS.tr(), Action::Send(Command::dismiss(warning)).into())) })
    }

    /// Label and input of the button beside the text of [`strings::banner`]; `None` if the user can do nothing about
    /// it.
    fn remedy(&self) -> Option<(&'static str, Msg)> {
        if self.is_logged_out() {
            return Some((strings::LOG_IN.tr(), login::Input::Open.into()));
        }
        if self.model.link.outage.is_some() {
            return Some((strings::RETRY.tr(), Action::Send(Command::ConnectNow).into()));
        }
        if strings::connection_warning(&self.model.link, self.now_ms).is_some() {
            return None;
        }
        if self.model.failed_logins > 0 {
            return Some((strings::DISMISS.tr(), Msg::FailedLoginsSeen));
        }
        let conversation = self.model.unconfirmed_conversations().next()?;
        Some((strings::REVIEW_UNSENT.tr(), Destination::Conversation(conversation).into()))
    }

    /// Number of unread messages that may notify, for the title of the window and the icon of the app.
    pub fn unread_total(&self) -> u64 {
        notifications::unread_total(&self.model, None, self.now_ms)
    }

    /// Text of the badge for what is unread outside the open conversation; `None` if nothing is.
    pub fn unread_badge(&self) -> Option<String> {
        match notifications::unread_total(&self.model, self.conversation(), self.now_ms) {
            0 => None,
            count @ ..100 => Some(count.to_string()),
            _ => Some("99+".to_owned()),
        }
    }

    /// Title of the window, with the number of unread messages.
    pub fn window_title(&self) -> String {
        if self.page() == Page::Login {
            return self.cx().organisation().to_owned();
        }
        let unread = match self.unread_total() {
            0 => String::new(),
            unread => format!("({unread}) "),
        };
        let conversation = self.conversation().filter(|_| !self.panel().covers_chat()).map(|id| self.model.title(id));
        let names = self.panel().title(self.cx()).into_iter().chain(conversation).filter(|_| self.page() == Page::Main);
        strings::window_title(&unread, &String::from_iter(names.map(|name| name + " – ")))
    }

    /// Milliseconds after which the program has to send [`Msg::Tick`], because the window changes or a request is due.
    pub fn changes_in_ms(&self) -> u64 {
        let model = &self.model;
        let is_ahead = |time_ms: &u64| *time_ms > self.now_ms;
        let is_anybody_typing = self.conversation().is_some_and(|id| model.typing(id, self.now_ms).next().is_some());
        let deadlines = [
            self.session.alarms.poll_timeout(self.cx()),
            self.session.cache.poll_timeout(),
            self.session.calls.poll_timeout(self.now_ms),
            self.session.held.poll_timeout(),
            self.session.workspace.composers.poll_timeout(),
            self.panel().poll_timeout(),
            self.session.workspace.toast.as_ref().map(|toast| toast.until_ms),
            model.presence_grace_until_ms,
            model.link.outage.as_ref().map(strings::outage_shown_from_ms).filter(is_ahead),
            self.chat().and_then(|chat| chat.composer.held_up_offer_ms(model)).filter(is_ahead),
            is_anybody_typing.then_some(self.now_ms + TYPING_POLL_MS),
        ];
        let muted_until = model.conversations.keys().map(|&id| notifications::choice(model, id).1);
        let ends_of_muting = muted_until
            .filter(|&until_ms| until_ms != 0)
            .map(|until_ms| until_ms.saturating_sub_signed(model.link.clock_offset_ms))
            .filter(is_ahead);
        let delays =
            deadlines.into_iter().flatten().chain(ends_of_muting).map(|time_ms| time_ms.saturating_sub(self.now_ms));
        delays.fold(strings::until_midnight(self.now_ms), u64::min)
    }
}
