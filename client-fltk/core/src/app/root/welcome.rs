//! Takes a new user to their first room, and describes the card that welcomes them.

use super::new_user::NewUser;
use super::state::{App, Page};
use super::workspace::Top;
use crate::app::base::{Action, Cmd, Destination, Screen, Tab};
use crate::app::checklist::{self, Checklist};
use crate::app::context::Context;
use crate::app::describe::rooms;
use crate::app::strings;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::SetupFlag;
use crate::sanitize::isolated;

/// The card that greets a new user, or reminds the first administrator of the checklist. It stands above the messages of
/// one room, and in place of a conversation while none is open.
#[derive(Debug, Clone, PartialEq)]
pub struct Welcome {
    /// Symbol beside the title.
    pub icon: Icon,
    /// The greeting.
    pub title: String,
    /// Where the user is, and what they can do.
    pub text: String,
    /// What to do next; at most [`Welcome::BUTTONS_MAX`].
    pub buttons: Vec<WelcomeButton>,
}

/// A button of a [`Welcome`].
#[derive(Debug, Clone, PartialEq)]
pub struct WelcomeButton {
    /// Symbol before the label.
    pub icon: Icon,
    /// The label.
    pub label: &'static str,
    /// Where it leads.
    pub action: Action,
}

impl Welcome {
    /// Most buttons that a card has.
    pub const BUTTONS_MAX: usize = 3;

    fn of_new_user(room: Option<u64>, cx: Context<'_>) -> Self {
        let model = cx.model;
        let organisation = cx.organisation_name();
        let (place, advice) = match room {
            Some(room) => {
                let advice =
                    if rooms::may_write(model, room) { strings::SAY_HELLO.tr() } else { strings::LOOK_AROUND.tr() };
                (strings::first_room(&isolated(&model.title(room)), organisation), advice)
            }
            None => (strings::account_is_ready(organisation), strings::WAYS_TO_BEGIN.tr()),
        };
        Self {
            icon: Icon::Smile,
            title: strings::welcome_user(&isolated(&model.name(model.me()))),
            text: format!("{place} {advice}"),
            buttons: vec![
                WelcomeButton::new(Icon::People, strings::FIND_PEOPLE.tr(), Destination::Tab(Tab::People)),
                WelcomeButton::new(Icon::Hash, strings::BROWSE_ROOMS.tr(), Screen::Directory),
                WelcomeButton::new(Icon::Image, strings::ADD_YOUR_PICTURE.tr(), Screen::Profile),
            ],
        }
    }

    fn of_checklist(checklist: &Checklist) -> Option<Self> {
        Some(Self {
            icon: Icon::Flag,
            title: strings::FINISH_SETUP.to_string(),
            text: strings::next_step(&checklist.summary(), checklist.next()?.label),
            buttons: vec![WelcomeButton::new(Icon::Select, strings::OPEN_CHECKLIST.tr(), Screen::Checklist)],
        })
    }
}

impl WelcomeButton {
    fn new(icon: Icon, label: &'static str, action: impl Into<Action>) -> Self {
        Self { icon, label, action: action.into() }
    }
}

impl App {
    /// The card above the open conversation, or in its place if none is open.
    pub fn welcome(&self) -> Option<Welcome> {
        let cx = self.cx();
        let workspace = &self.session.workspace;
        if workspace.thread.is_some() {
            return None;
        }
        let open = self.conversation();
        let is_shown_here = |room: Option<u64>| open.is_none() || open == room;
        match &self.session.new_user {
            Some(new_user) if new_user.has_synced && is_shown_here(new_user.room) => {
                Some(Welcome::of_new_user(open, cx))
            }
            None if is_shown_here(checklist::default_room(cx)) => Welcome::of_checklist(&Checklist::pending(cx)?),
            Some(_) | None => None,
        }
    }

    pub(super) fn dismiss_welcome(&mut self) {
        if self.session.new_user.take().is_none() && self.model.has_setup_flag(SetupFlag::Reminder) {
            self.out.send(Command::SetSetupFlag(SetupFlag::Reminder, false));
        }
        self.out.push(Cmd::FocusComposer);
    }

    /// Opens a new user's first room as soon as it is known, unless they have moved on. It runs after every input.
    pub(super) fn open_first_room(&mut self) {
        if std::mem::take(&mut self.model.is_first_login) {
            self.session.new_user = Some(NewUser::new(Vec::new()));
        }
        // The recovery codes are shown only once, so the room waits until the user has closed them.
        if self.session.new_user.is_none() || self.page() != Page::Main || self.panel().shows_recovery_codes() {
            return;
        }
        let is_at_start =
            self.tab() == Tab::Chats && self.session.workspace.layers().iter().all(|&top| top == Top::Notice);
        let Some(new_user) = self.session.new_user.as_mut().filter(|new_user| !new_user.has_synced) else { return };
        new_user.has_moved_on |= !is_at_start || self.session.workspace.has_asked_to_search;
        if !self.model.synced {
            return;
        }
        new_user.has_synced = true;
        new_user.room = new_user.first_room(&self.model);
        if let Some(room) = new_user.room.filter(|_| !new_user.has_moved_on) {
            self.go(Destination::Conversation(room));
        }
    }

    /// Asks the first administrator for the name of the organisation, and turns the reminder of the checklist on.
    pub(super) fn begin_setup(&mut self) {
        self.out.send_quietly(Command::SetSetupFlag(SetupFlag::Reminder, true));
        // The main page may have appeared before the sign-up was answered, and the user may be busy there already.
        if self.tab() == Tab::Chats && self.session.workspace.layers().is_empty() {
            let has_name = self.cx().organisation_name().is_some();
            self.go(Destination::Screen(if has_name { Screen::Checklist } else { Screen::FirstRun }));
        }
    }
}
