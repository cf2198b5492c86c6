//! Navigation on the main page. It never waits for a server, and asks the user before it discards unsaved input.

use super::workspace::{Top, Workspace};
use crate::app::base::{CacheUpdate, Cmd, Destination, Output, Place, Question, Route, Scope, Screen, Tab};
use crate::app::chat::Chat;
use crate::app::context::Context;
use crate::app::describe::conversations;
use crate::app::panel::{Panel, Unsaved};
use crate::app::settings::Settings;
use crate::app::{composer, strings};
use crate::command::Command;
use crate::model::is_provisional;

/// The parts that stay open when the user goes to a destination. The other pages of the panel are closed.
#[derive(Clone, Copy)]
struct Kept {
    /// Number of the panel's pages that stay open, counted from the bottom of its stack.
    pages: usize,
    settings: bool,
}

impl Kept {
    const NOTHING: Self = Self { pages: 0, settings: false };
}

impl Workspace {
    /// Goes to a destination, or asks first if that would drop unsaved input.
    pub(super) fn go(&mut self, destination: Destination, cx: Context<'_>, out: &mut Output) {
        if !self.is_reachable(&destination, cx, out) {
            return;
        }
        match self.unsaved(self.kept(&destination, cx), cx) {
            Some(unsaved) => {
                let question = Question::DiscardInput { destination, may_save: unsaved == Unsaved::Changes };
                self.ask(question, cx.now_ms, out);
            }
            None => self.go_without_asking(destination, cx, out),
        }
    }

    /// Answers the question about unsaved input with Save. If the input is not valid, the user stays to correct it.
    pub(super) fn save_and_leave(&mut self, cx: Context<'_>, out: &mut Output) {
        let asked =
            self.question.take_if(|asked| matches!(asked.question, Question::DiscardInput { may_save: true, .. }));
        let Some(Question::DiscardInput { destination, .. }) = asked.map(|asked| asked.question) else { return };
        let kept = self.kept(&destination, cx);
        if self.panel.unsaved_above(kept.pages, cx).is_some() {
            self.panel.save_top(cx, out);
        }
        if let Some(settings) = self.settings.as_mut().filter(|_| !kept.settings) {
            settings.save_all(cx.model, out);
        }
        match self.unsaved(kept, cx) {
            Some(_) => out.push(Cmd::FocusTop),
            None => self.go_without_asking(destination, cx, out),
        }
    }

    /// Whether a form has input that was not submitted.
    pub(super) fn has_unsaved_input(&self, cx: Context<'_>) -> bool {
        self.unsaved(Kept::NOTHING, cx).is_some()
    }

    /// The kind of unsaved input that would be lost by closing everything except `kept`; `None` if there is no such
    /// input.
    fn unsaved(&self, kept: Kept, cx: Context<'_>) -> Option<Unsaved> {
        let dropped_settings = self.settings.as_ref().filter(|_| !kept.settings);
        let in_settings = dropped_settings.is_some_and(|settings| settings.has_unsaved_input(cx.model));
        self.panel.unsaved_above(kept.pages, cx).or(in_settings.then_some(Unsaved::Changes))
    }

    /// Whether a destination can be opened. For a conversation or message that is no longer available, this also shows
    /// a notice.
    fn is_reachable(&self, destination: &Destination, cx: Context<'_>, out: &mut Output) -> bool {
        let find = |id| cx.model.conversations.get(&self.composers.current_id(id));
        let why_not = match *destination {
            Destination::Screen(ref screen) => return Panel::is_possible(screen, self.conversation(), cx.model),
            Destination::Thread(number) => {
                // A thread outlives its first message.
                let open = self.conversation().and_then(find);
                return open.is_some_and(|found| (found.cleared + 1..=found.last_number).contains(&number));
            }
            Destination::Conversation(id) if find(id).is_none() => strings::CONVERSATION_HIDDEN.tr(),
            Destination::Message { conversation, number }
                if find(conversation).is_none_or(|it| number <= it.cleared) =>
            {
                strings::MESSAGE_HIDDEN.tr()
            }
            _ => return true,
        };
        out.notice(why_not);
        false
    }

    fn kept(&self, destination: &Destination, cx: Context<'_>) -> Kept {
        let all_pages = self.panel.depth();
        match destination {
            Destination::Message { .. } if cx.device.is_wide && self.panel.may_stay_beside_hit() => {
                Kept { pages: all_pages, settings: false }
            }
            Destination::Conversation(_)
            | Destination::Contact(_)
            | Destination::Guess { .. }
            | Destination::Message { .. }
            | Destination::Thread(_)
            | Destination::Link(_)
            | Destination::SearchMessages(_) => Kept::NOTHING,
            Destination::List => Kept { pages: 0, settings: true },
            Destination::Search if self.settings.is_some() => Kept::NOTHING,
            Destination::Search => Kept { pages: all_pages, settings: false },
            Destination::Tab(tab) => Kept { pages: 0, settings: *tab == Tab::Settings },
            // An administrator who had to enrol returns from the codes to the page that has demanded it.
            Destination::Screen(Screen::RecoveryCodes(_)) if !self.panel.is_showing(&Screen::TwoFactor) => {
                Kept { pages: all_pages, settings: true }
            }
            Destination::Screen(screen) => {
                let is_open = self.panel.first_screen() == Some(screen) && screen.is_restorable();
                Kept { pages: is_open.into(), settings: screen.is_of_settings() }
            }
            Destination::Panel(pages) => Kept { pages: *pages, settings: true },
            Destination::Route(route) if self.differs_only_in_overlays(route) => {
                Kept { pages: all_pages, settings: true }
            }
            Destination::Route(route) => {
                let is_same_conversation = route.place.map(|place| place.conversation) == self.conversation();
                let common =
                    self.panel.restorable_screens().zip(&route.screens).take_while(|(open, wanted)| open == wanted);
                Kept {
                    pages: if is_same_conversation { common.count() } else { 0 },
                    settings: route.tab == Tab::Settings,
                }
            }
        }
    }

    pub(super) fn go_without_asking(&mut self, destination: Destination, cx: Context<'_>, out: &mut Output) {
        if let Destination::Route(route) = &destination
            && self.differs_only_in_overlays(route)
        {
            return self.close_overlays(route.overlays, cx, out);
        }
        let kept = self.kept(&destination, cx);
        let uncovers_a_page = (1..self.panel.depth()).contains(&kept.pages);
        self.dismiss_notice_and_viewer();
        self.emoji_picker = None;
        // A page that was waiting for a server can navigate at any moment. That must not dismiss a question about
        // logging out or quitting.
        self.question.take_if(|asked| !matches!(asked.question, Question::LogOut { .. } | Question::Quit(_)));
        let may_have_linked = self.panel.is_showing(&Screen::LinkDevice);
        self.panel.truncate(kept.pages, out);
        self.settings.take_if(|_| !kept.settings);
        if let Some(settings) = self.settings.as_mut().filter(|_| may_have_linked) {
            settings.fetch_devices(out);
        }
        if uncovers_a_page {
            self.panel.reload_top(cx, out);
        }
        let focus = self.arrive(destination, cx, out);
        if focus == Cmd::FocusTop {
            self.panel.handle_focus(cx, out);
        } else {
            self.panel.handle_blur();
        }
        out.push(focus);
    }

    /// Opens a destination, after the caller has closed the parts that cover it. Returns the command that focuses the
    /// destination.
    fn arrive(&mut self, destination: Destination, cx: Context<'_>, out: &mut Output) -> Cmd {
        match destination {
            Destination::Conversation(id) => {
                self.close_thread(out);
                self.open_conversation(id, cx, out);
            }
            Destination::Thread(root) => self.open_thread(root, cx.model, out),
            // `App::go` has replaced every contact with its conversation.
            Destination::Contact(_) => {}
            Destination::Guess { best, name } => {
                self.arrive(*best, cx, out);
                self.composers.check_name(&name, cx, out);
            }
            // The caller has already closed the pages, which is all that this destination asks for.
            Destination::Panel(_) => {}
            Destination::Message { conversation, number } => {
                self.panel.move_search_beside();
                self.open_message(conversation, number, cx, out);
            }
            Destination::Link(place) => self.open_link(place, cx, out),
            Destination::List => self.close_chat(cx, out),
            Destination::Search => {
                self.has_asked_to_search = true;
                return Cmd::FocusSearch;
            }
            Destination::SearchMessages(text) => {
                // The search page reads its text from the cache, so the text is stored before the page opens.
                out.act(CacheUpdate::Searched(text));
                out.act(Screen::Search(Scope::Everywhere));
            }
            Destination::Tab(tab) => {
                self.show_tab(tab, cx, out);
                // On the other tabs the search field gets focus, because the user will type a name next and not a
                // message.
                return if tab == Tab::Settings { Cmd::FocusTop } else { Cmd::OfferSearch };
            }
            Destination::Screen(screen) => {
                self.sidebar.end_search(cx.model, out);
                if !self.panel.is_open() || matches!(screen, Screen::RecoveryCodes(_)) {
                    self.panel.open(screen, self.conversation(), cx, out);
                }
            }
            Destination::Route(route) => self.follow_route(*route, cx, out),
        }
        Cmd::FocusTop
    }

    fn show_tab(&mut self, tab: Tab, cx: Context<'_>, out: &mut Output) {
        self.sidebar.show(tab == Tab::People, cx.model, out);
        if tab == Tab::Settings && self.settings.is_none() {
            self.settings = Some(Settings::open(out));
            out.act(CacheUpdate::Refresh);
        }
    }

    fn open_conversation(&mut self, id: u64, cx: Context<'_>, out: &mut Output) {
        let model = cx.model;
        let id = if model.conversations.contains_key(&id) { id } else { self.composers.current_id(id) };
        self.sidebar.end_search(model, out);
        if model.is_marked_unread(id) {
            out.send_quietly(Command::mark_unread(id, false, model.me()));
        }
        if conversations::is_hidden(model, id) {
            out.send_quietly(Command::hide(id, false));
        }
        if self.conversation() == Some(id) {
            return;
        }
        self.close_chat(cx, out);
        // The user has marked a message as unread in order to come back to it.
        let is_marked = conversations::marked_unread(model, id).is_some();
        let position = self.positions.get(&Place::of_conversation(id)).copied().flatten().filter(|_| !is_marked);
        self.chat.insert(Chat::open(id, model, out)).position.set(position);
        out.push(position.map_or(Cmd::ShowNew, Cmd::ShowAt));
        self.composers.show(id, model, out);
    }

    fn open_message(&mut self, conversation: u64, number: u64, cx: Context<'_>, out: &mut Output) {
        self.keep_position();
        if self.conversation() != Some(conversation) || self.is_outside_thread(number) {
            self.close_thread(out);
        }
        self.open_conversation(conversation, cx, out);
        if let Some(chat) = self.top_chat_mut() {
            chat.jump_to(number, cx.model, out);
        }
    }

    /// Opens the conversation or message of a link. If this device does not have it yet, opens a page that waits for
    /// it.
    fn open_link(&mut self, linked: Place, cx: Context<'_>, out: &mut Output) {
        let id = self.composers.current_id(linked.conversation);
        let place = Place { conversation: id, ..linked };
        if !conversations::can_open(cx.model, place) {
            self.close_chat(cx, out);
            // A provisional conversation exists only on this device, so no server could supply a missing one.
            if !is_provisional(id) {
                self.panel.open(Screen::Link(place), None, cx, out);
            }
            return;
        }
        match place.message {
            Some(number) if conversations::has_message(cx.model, id, number) => self.open_message(id, number, cx, out),
            Some(_) => {
                self.open_conversation(id, cx, out);
                out.notice(strings::MESSAGE_HIDDEN.tr());
            }
            None => {
                self.close_thread(out);
                self.open_conversation(id, cx, out);
            }
        }
    }

    /// Opens the conversation `step` rows further down the list.
    pub(super) fn open_neighbour(&mut self, step: i32, cx: Context<'_>, out: &mut Output) {
        let listed = self.sidebar_view(cx).shown_conversations();
        let current = listed.iter().position(|&id| Some(id) == self.conversation());
        let index = current.map_or(Some(0), |current| current.checked_add_signed(step as isize));
        if let Some(&id) = index.and_then(|index| listed.get(index)) {
            self.go(Destination::Conversation(id), cx, out);
        }
    }

    /// Closes a conversation if it is open. Called before hiding it or marking it as unread, which viewing it would
    /// undo.
    pub(super) fn leave_if_open(&mut self, conversation: u64, cx: Context<'_>, out: &mut Output) {
        if self.conversation() == Some(conversation) {
            self.go(Destination::List, cx, out);
        }
    }

    pub(super) fn close_chat(&mut self, cx: Context<'_>, out: &mut Output) {
        self.keep_position();
        self.dismiss_question_of_chat();
        self.emoji_picker = None;
        self.composers.hide(cx.model, out);
        self.thread = None;
        if let Some(chat) = self.chat.take() {
            self.positions.insert(Place::of_conversation(chat.id), chat.position.get());
        }
    }

    /// Notes the scroll position of the place that the user is about to leave.
    fn keep_position(&mut self) {
        if let Some(chat) = &self.chat {
            self.positions.insert(chat.place(), chat.position.get());
        }
    }

    /// Closes the topmost layer.
    pub(super) fn back(&mut self, cx: Context<'_>, out: &mut Output) {
        match self.layers().first() {
            Some(Top::Question) => {
                self.question = None;
                out.push(Cmd::FocusTop);
                self.panel.handle_focus(cx, out);
            }
            Some(Top::Viewer) => self.viewed = None,
            Some(Top::Notice) => self.notice = None,
            Some(Top::Selecting) => self.top_chat_mut().into_iter().for_each(Chat::end_selection),
            Some(Top::Completion) => self.composers.close_completion(),
            Some(Top::Emoji) => self.close_emoji_picker(out),
            Some(Top::Search) => {
                self.sidebar.end_search(cx.model, out);
                self.panel.handle_focus(cx, out);
            }
            Some(Top::Panel) => self.go(Destination::Panel(self.panel.depth() - 1), cx, out),
            Some(Top::Settings) => {
                let below = self.conversation().map_or(Destination::Tab(Tab::Chats), Destination::Conversation);
                self.go(below, cx, out);
            }
            Some(Top::Composing) => self.composers.update(composer::Input::Cancel, cx, out),
            Some(Top::Thread) => self.close_thread(out),
            Some(Top::Chat) => self.close_chat(cx, out),
            Some(Top::Server) | None => {}
        }
    }

    /// What is on the screen, as an entry of a browser's history.
    pub(super) fn route(&self) -> Route {
        let open = self.chat.as_ref().map(Chat::place);
        let screens = self.panel.restorable_screens().cloned().collect();
        let route = Route { tab: self.tab(), place: open.or(self.panel.awaited_place()), screens, overlays: 0 };
        Route { overlays: self.layers().len().saturating_sub(route.depth()), ..route }
    }

    fn differs_only_in_overlays(&self, route: &Route) -> bool {
        let present = self.route();
        route.tab == present.tab && route.place == present.place && route.screens == present.screens
    }

    /// Closes layers from the top until `kept` overlays remain. It stops early if closing a layer opens a question.
    fn close_overlays(&mut self, kept: usize, cx: Context<'_>, out: &mut Output) {
        for _ in kept..self.route().overlays {
            self.back(cx, out);
            if self.question.is_some() {
                break;
            }
        }
    }

    /// Restores an entry of the browser's history: its tab, its conversation, and those of its pages that may be shown
    /// again.
    fn follow_route(&mut self, route: Route, cx: Context<'_>, out: &mut Output) {
        self.question = None;
        if self.tab() != route.tab {
            self.show_tab(route.tab, cx, out);
        }
        match route.place {
            Some(place) if self.chat.as_ref().is_some_and(|chat| chat.place() == place) => {}
            Some(place) => self.return_to(place, cx, out),
            None => self.close_chat(cx, out),
        }
        if self.panel.awaited_place().is_none() {
            for screen in route.screens.into_iter().skip(self.panel.depth()).take_while(Screen::is_restorable) {
                self.panel.open(screen, self.conversation(), cx, out);
            }
        }
    }

    /// Opens a place at the scroll position at which the user left it. Without a stored position, it is opened like a
    /// link.
    fn return_to(&mut self, place: Place, cx: Context<'_>, out: &mut Output) {
        let id = place.conversation;
        self.keep_position();
        self.close_thread(out);
        let left_at = self.positions.get(&place).filter(|_| cx.model.conversations.contains_key(&id));
        let Some(&position) = left_at else { return self.open_link(place, cx, out) };
        let if_at_end = if self.conversation() == Some(id) { Cmd::ShowNewest } else { Cmd::ShowNew };
        self.open_conversation(id, cx, out);
        if let Some(chat) = &mut self.chat {
            chat.target = place.message;
            chat.position.set(position);
        }
        out.push(position.map_or(if_at_end, Cmd::ShowAt));
    }
}
