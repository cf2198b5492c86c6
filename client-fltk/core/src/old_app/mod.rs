//! View model of a graphical client, independent of the GUI toolkit. An input ([`Msg`]) changes the state and returns
//! actions ([`Cmd`]). Nothing here draws, blocks or reads a clock, so it is tested without a display.
//!
//! [`msg`] lists inputs and actions, and [`update()`] is the only function that handles inputs. [`sending`] handles
//! Enter in the composer and [`navigation`] what is open. [`conversations`] has the order of the list and the menu,
//! [`chat`] the open conversation, [`timeline`] the presentation of its rows, [`composer`] the texts below them,
//! [`messages`] quotes, edits and reactions, [`completion`] the list for `@`, [`notifications`] when to notify,
//! [`drafts`] the unsent texts, [`files`] attachments, [`rooms`] the user's permissions in a room, [`panel`] the screens about rooms and
//! administration, [`blocks`] the offers to block and report, [`ListEntry`] a row of the list, and [`strings`] the
//! UI strings.

mod alerts;
mod answers;
mod avatar;
pub mod blocks;
pub mod chat;
pub mod completion;
pub mod composer;
pub mod conversations;
mod drafts;
pub mod files;
mod list;
pub mod login;
pub mod messages;
pub mod msg;
mod navigation;
pub mod notifications;
pub mod panel;
mod presence;
pub mod push;
pub mod quiet_hours;
mod report_count;
pub mod rooms;
pub mod route;
pub mod sending;
mod settings;
pub use crate::app::strings;
#[cfg(test)]
mod tests;
pub mod timeline;
pub mod update;

use wire::names::Pattern;

use crate::admin::{About, Policy};
use crate::command::ListedRoom;
use crate::format::Formatted;
use crate::model::{BLOCKED_MESSAGE, LinkState, Model, Person, WriteState, is_orphaned, only};
use crate::sanitize::isolated;

pub use avatar::Avatar;
pub use chat::Chat;
use chat::{RowContent, RowId};
pub use drafts::Drafts;
pub use list::ListEntry;
pub use login::{LoginField, LoginForm, LoginView};
pub use msg::{Cmd, Msg, Purpose, Setting};
use panel::state::Panel;
pub use report_count::ReportCount;
pub use settings::{Settings, Theme};
pub use update::update;

/// Interval between typing notifications.
const TYPING_REPEAT_MS: u64 = 3_000;

/// Milliseconds between two checks whether somebody still types.
const TYPING_POLL_MS: u64 = 1_000;

/// Delay before a prompt can be confirmed. Its button may appear under the second click of a double click.
const CONFIRM_DELAY_MS: u64 = 400;

/// People on one page of a search.
const PEOPLE_PAGE: u64 = 50;

/// State that the window shows.
#[derive(Debug, Default)]
pub struct App {
    /// Model of the driver, kept up to date by its events.
    pub model: Model,
    /// True while a driver runs.
    pub is_started: bool,
    /// Error on the server page, empty if there is none; `None` while the page is not needed.
    pub server: Option<String>,
    /// Server that the user named last.
    pub wanted: String,
    /// State of the login page.
    pub login: LoginForm,
    /// True if a user who is logged out wants to log in, and not to read what is here.
    pub wants_login: bool,
    /// Selected sidebar tab.
    pub tab: Tab,
    /// Search of the sidebar, with the people that it found.
    pub search: Search,
    /// Open conversation, if there is one.
    pub chat: Option<Chat>,
    /// Replies and edits that were begun in conversations that are closed now, and whom they mention.
    unfinished: std::collections::BTreeMap<u64, (chat::Composing, Vec<u64>)>,
    /// Where the user has left each place, unless that was at its newest message.
    pub positions: std::collections::BTreeMap<chat::Place, Option<chat::Position>>,
    /// Place of a link that waits for the first sync.
    linked: Option<chat::Place>,
    /// The request whose answer opens a conversation or its preview. `None` once the user has gone elsewhere.
    opening: Option<Purpose>,
    /// Screens about rooms and administration, beside or in place of the conversation.
    pub panel: Panel,
    /// Policy of the cluster as it was last fetched. It only decides what is offered.
    pub policy: Option<Policy>,
    /// Name of the organisation and its rules for new accounts, once they were fetched.
    pub about: Option<About>,
    /// Number of open reports, if the user is an administrator.
    pub report_count: ReportCount,
    alerts: alerts::Alerts,
    /// Notifications for a locked phone.
    pub push: push::Push,
    /// How the user logs in, once a node has said so.
    pub security: Option<wire::v2::reply::OwnedSecurity>,
    /// Whether the user needs no further warning that the login expires.
    is_expiry_known: bool,
    /// What happens once the main page is shown.
    after_login: Option<Msg>,
    /// In a browser, the URL to which a sign-in provider returns.
    pub page_url: Option<String>,
    /// Texts that were typed and not sent.
    pub drafts: Drafts,
    /// Messages that wait until their files are read.
    submitted: Vec<sending::Submitted>,
    /// Files in the composer, and downloads.
    files: files::Files,
    /// State of the settings page.
    pub settings: Settings,
    /// Open confirmation prompt.
    pub prompt: Option<Confirmation>,
    /// Time of the last prompt, or of the last count of messages that would be lost with the account. In milliseconds
    /// since 1970.
    prompted_ms: u64,
    /// Error that belongs to no field.
    pub notice: Option<String>,
    /// True if the window has focus.
    pub has_focus: bool,
    /// See [`Msg::Wide`].
    pub is_wide: bool,
    /// Time of the last input, in Unix milliseconds.
    pub now_ms: u64,
    /// Fatal storage error.
    pub broken: Option<String>,
    /// Rooms of an invitation that was just used. The first that arrives is opened.
    landing: Vec<u64>,
    wants_attention: bool,
    notifier: notifications::Notifier,
    watched: Vec<u64>,
    /// End of the grace period for presence, in Unix milliseconds.
    presence_due_ms: Option<u64>,
    /// Room that the driver knows to be in view.
    viewed: Option<u64>,
    typing_until_ms: u64,
}

/// Sidebar tabs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Tab {
    /// List of conversations.
    #[default]
    Chats,
    /// List of users.
    People,
    /// The settings page.
    Settings,
}

/// Page that fills the window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Page {
    /// The user has to name a server.
    Server,
    /// The user has to log in or sign up.
    Login,
    /// The user can read and write.
    Main,
    /// The disk has failed, and nothing works any more.
    Broken,
}

/// Search field of the sidebar, with its results.
#[derive(Debug, Default)]
pub struct Search {
    /// Text that the user has typed.
    pub text: String,
    /// People that were found so far.
    pub people: Vec<Person>,
    /// Public rooms that were found.
    pub rooms: Vec<ListedRoom>,
    /// Number of all people that match.
    pub total: u64,
    /// Why the search has failed.
    pub failure: Option<String>,
    awaits_rooms: bool,
    awaits_people: bool,
    serial: u64,
    /// True from Enter until a row is chosen.
    is_submitted: bool,
}

impl Search {
    fn is_waiting(&self) -> bool {
        self.awaits_rooms || self.awaits_people
    }
}

/// Prompt that the user must confirm before an action runs.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Confirmation {
    /// Asks whether these messages are to be deleted for everybody.
    Delete(Vec<u64>),
    /// Asks whether the user's own view is to be emptied up to this number.
    Clear(u64),
    /// Asks whether the open room is to be removed from this device, with or without text that was never sent.
    RemoveRoom { has_unsent: bool },
    /// Asks whether to log out, although messages were not sent yet, or conversations are on this device alone. While
    /// it `is_offline`, the device cannot revoke its token.
    LogOut { waiting: usize, kept: usize, is_offline: bool },
    /// Asks whether the text in the field is to be sent in so many messages.
    Parts(usize),
    /// Asks whether that text is to be sent as a file.
    AsFile,
}

impl Confirmation {
    /// Whether confirming deletes something.
    pub fn is_destructive(&self) -> bool {
        !matches!(self, Self::Parts(_) | Self::AsFile)
    }

    /// Whether the prompt appears in place of the composer.
    pub fn is_of_chat(&self) -> bool {
        !matches!(self, Self::LogOut { .. })
    }

    /// Text of the prompt, and of the button that confirms it.
    pub fn texts(&self) -> (String, &'static str) {
        match self {
            Self::Delete(numbers) => (
                strings::delete_messages_prompt(&strings::count(numbers.len() as u64, strings::MESSAGE_NOUN)),
                strings::DELETE,
            ),
            Self::Parts(count) => (strings::send_in_parts_prompt(&count), strings::SEND_IN_PARTS),
            Self::AsFile => (strings::SEND_AS_FILE_PROMPT.to_owned(), strings::SEND_AS_FILE),
            Self::Clear(_) => (strings::CLEAR_PROMPT.to_owned(), strings::CLEAR),
            Self::RemoveRoom { has_unsent: false } => (strings::REMOVE_ROOM_PROMPT.to_owned(), strings::REMOVE),
            Self::RemoveRoom { has_unsent: true } => (strings::REMOVE_ROOM_AND_TEXT_PROMPT.to_owned(), strings::REMOVE),
            &Self::LogOut { waiting, kept, is_offline } => {
                let unsent = strings::not_sent_yet(&strings::count(waiting as u64, strings::MESSAGE_NOUN));
                let local = strings::only_on_this_device(&strings::count(kept as u64, strings::CONVERSATION_NOUN));
                let question = match (waiting, kept) {
                    (0, 0) if is_offline => strings::LOG_OUT_OFFLINE_PROMPT.to_owned(),
                    (0, 0) => strings::LOG_OUT_PROMPT.to_owned(),
                    (0, _) => strings::log_out_loss_prompt(&local),
                    (_, 0) => strings::log_out_loss_prompt(&unsent),
                    _ => strings::log_out_loss_prompt(&strings::unsent_and_local(&unsent, &local)),
                };
                (question, strings::LOG_OUT)
            }
        }
    }
}

/// Row of the list in the sidebar.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Listed<'a> {
    /// Conversation, by its id.
    Conversation(u64),
    /// Person that a search has found.
    Person(&'a Person),
    /// Public room that a search has found, and that the user is not in.
    Room(&'a ListedRoom),
    /// Heading above the people that a search has found.
    Heading(&'static str),
    /// Button for more people, with their number.
    More(u64),
    /// Button that searches the messages for this text.
    Messages(&'a str),
}

/// Part of the window that [`Msg::Back`] leaves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Top {
    /// The picture in the viewer.
    Viewer,
    /// The open prompt.
    Confirmation,
    /// The error notice.
    Notice,
    /// The server page, if there is a driver to return to.
    Server,
    /// Selection mode.
    Selecting,
    /// The list of people to mention.
    Completion,
    /// The search.
    Search,
    /// The screen on top of the panel.
    Panel,
    /// The settings page.
    Settings,
    /// A reply or an edit in the composer.
    Composing,
    /// The open conversation.
    Chat,
}

/// For each message that needs the user's confirmation, the input that opens its conversation.
fn unconfirmed(model: &Model) -> impl Iterator<Item = Msg> {
    use crate::model::{Target, Write};
    model.outbox.values().filter(|outgoing| outgoing.needs_confirmation()).filter_map(|outgoing| {
        match &outgoing.write {
            Write::Send { to: Target::Conversation(id), .. } => model.conversations.get(id).map(|_| Msg::Open(*id)),
            Write::Send { to: Target::Username(username) | Target::Account { username, .. }, .. } => {
                Some(Msg::OpenPerson(username.clone()))
            }
            Write::Request { .. } => None,
        }
    })
}

impl App {
    /// Part on top of everything else; `None` if there is only the list.
    pub fn on_top(&self) -> Option<Top> {
        match () {
            () if files::viewed(self).is_some() => Some(Top::Viewer),
            () if self.prompt.is_some() => Some(Top::Confirmation),
            () if self.notice.is_some() => Some(Top::Notice),
            () if self.server.is_some() && self.is_started => Some(Top::Server),
            () if self.is_selecting() => Some(Top::Selecting),
            () if completion::shown(self).is_some() => Some(Top::Completion),
            () if !self.search.text.is_empty() => Some(Top::Search),
            () if self.panel.screen().is_some() => Some(Top::Panel),
            () if self.tab == Tab::Settings => Some(Top::Settings),
            () if self.is_composing() => Some(Top::Composing),
            () => self.chat.as_ref().map(|_| Top::Chat),
        }
    }

    /// Number of times that [`Msg::Back`] leaves something, before there is only the list.
    pub fn depth(&self) -> usize {
        let parts = [
            files::viewed(self).is_some(),
            self.prompt.is_some(),
            self.notice.is_some(),
            self.server.is_some() && self.is_started,
            self.is_selecting(),
            !self.search.text.is_empty(),
            self.tab == Tab::Settings,
            completion::shown(self).is_some(),
            self.is_composing(),
            self.chat.is_some(),
        ];
        parts.into_iter().filter(|&is_open| is_open).count() + self.panel.depth()
    }

    /// Text of the banner at the top of the window, if something is wrong.
    pub fn banner(&self) -> Option<String> {
        strings::banner(&self.model, self.now_ms).or_else(|| self.alerts.banner(self.now_ms))
    }

    /// Label and input of the button beside [`App::banner`]; `None` if nothing can be done.
    pub fn banner_action(&self) -> Option<(&'static str, Msg)> {
        match () {
            () if self.is_logged_out() => Some((strings::LOG_IN, Msg::LogIn)),
            () if self.model.link.outage.is_some() => Some((strings::RETRY, Msg::Reconnect)),
            () if strings::connection_warning(&self.model.link, self.now_ms).is_some() => None,
            // The banner needs no action, so the button only hides it.
            () if self.model.failed_logins > 0 => Some((strings::DISMISS, Msg::FailedLoginsSeen)),
            () => unconfirmed(&self.model).next().map(|open| (strings::REVIEW_UNSENT, open)).or_else(|| {
                let details = Msg::Panel(panel::Input::Show(panel::AdminScreen::Health.into()));
                self.alerts.banner(self.now_ms).map(|_| (strings::PROBLEM_DETAILS, details))
            }),
        }
    }

    /// Opens a prompt, and stores the time.
    fn open_prompt(&mut self, prompt: Confirmation) {
        self.prompt = Some(prompt);
        self.prompted_ms = self.now_ms;
    }

    /// Whether the user cannot have read the last prompt yet.
    fn is_too_soon(&self) -> bool {
        self.now_ms < self.prompted_ms.saturating_add(CONFIRM_DELAY_MS)
    }

    /// Page that is shown now.
    pub fn page(&self) -> Page {
        if self.broken.is_some() {
            return Page::Broken;
        }
        if self.server.is_some() || !self.is_started {
            return Page::Server;
        }
        match self.model.account {
            None => Page::Login,
            Some(_)
                if self.model.is_revoked() || self.login.reset_of().is_some() || self.login.steps.intent.is_some() =>
            {
                Page::Login
            }
            Some(_) if self.is_logged_out() && self.wants_login => Page::Login,
            Some(_) => Page::Main,
        }
    }

    /// Whether messages are shown although their user is not logged in any more.
    pub fn is_logged_out(&self) -> bool {
        self.model.account.is_some() && matches!(self.model.link.state, LinkState::LogInNeeded { .. })
    }

    fn is_composing(&self) -> bool {
        self.chat.as_ref().is_some_and(|chat| chat.composing != chat::Composing::New)
    }

    /// Whether selection mode is on.
    pub fn is_selecting(&self) -> bool {
        self.chat.as_ref().is_some_and(|chat| chat.selecting)
    }

    /// Content of a row in the open conversation; `None` if the row does not exist any more.
    pub fn shown(&self, row_id: RowId) -> Option<RowContent<'_>> {
        let (model, id) = (&self.model, self.chat.as_ref()?.id);
        Some(match row_id {
            RowId::Message(number) => {
                let message = model.conversations.get(&id)?.messages.get(&number).filter(|message| !message.deleted)?;
                match message.notice {
                    Some(_) => RowContent::Notice(message, model.notice_text(message).unwrap_or_default()),
                    None if blocks::expand(self, row_id).is_some() => {
                        RowContent::Notice(message, strings::collapsed_message(&BLOCKED_MESSAGE))
                    }
                    None => {
                        let is_own = message.sender == model.me();
                        let edit = is_own.then(|| model.pending_edit(id, number)).flatten().map(|(text, _)| text);
                        RowContent::Message(message, is_own.then(|| model.delivery(id, number)), edit)
                    }
                }
            }
            RowId::Outgoing(key) => {
                let outgoing = model.outbox.get(&key)?;
                RowContent::Outgoing(outgoing, model.outgoing_delivery(outgoing))
            }
            RowId::Gap { .. } => RowContent::Gap,
        })
    }

    /// Rows of the list in the sidebar.
    pub fn listed(&self) -> Vec<Listed<'_>> {
        let text = self.search.text.trim();
        let mut listed = Vec::new();
        if self.tab != Tab::People {
            let wanted = Pattern::parse(text);
            let hidden = self
                .model
                .conversations
                .keys()
                .copied()
                .filter(|&id| !text.is_empty() && conversations::is_put_away(self, id));
            let ids = conversations::listed(self).into_iter().chain(hidden);
            let fits = |id: &u64| text.is_empty() || self.model.fits(*id, &wanted);
            listed.extend(ids.filter(fits).map(Listed::Conversation));
            if text.is_empty() {
                return listed;
            }
            // A person comes before the groups that are named after them.
            listed.sort_by_key(|row| matches!(row, &Listed::Conversation(id) if self.model.title(id).contains(", ")));
            // Rooms come before people, whichever are found first. So no row moves, and Enter chooses the same one.
            if self.search.awaits_rooms {
                return listed;
            }
            let is_new = |room: &&ListedRoom| !self.model.conversations.contains_key(&room.conversation);
            listed.extend(self.search.rooms.iter().filter(is_new).map(Listed::Room));
        }
        let me = self.model.me();
        let known = |person: &Person| {
            self.model.conversation_with(person.user).is_some_and(|one| listed.contains(&Listed::Conversation(one.id)))
        };
        let people = self.search.people.iter().filter(|person| person.user != me && !known(person));
        let people: Vec<_> = people.map(Listed::Person).collect();
        if self.tab != Tab::People && !people.is_empty() {
            listed.push(Listed::Heading(strings::PEOPLE));
        }
        listed.extend(people);
        let held = self.search.people.len() as u64;
        if held < self.search.total && held > 0 {
            listed.push(Listed::More(self.search.total - held));
        }
        // Enter chooses the first row, which must not be this one while a person may yet be found.
        if self.tab != Tab::People && !self.search.awaits_people && self.search.failure.is_none() {
            listed.push(Listed::Messages(text));
        }
        listed
    }

    /// Explanation in place of an empty list.
    pub fn why_empty(&self) -> Option<String> {
        let people = self.tab == Tab::People;
        if let Some(failure) = self.search.failure.as_ref().filter(|_| people || !self.search.text.is_empty()) {
            return Some(failure.clone());
        }
        if self.search.is_waiting() {
            return Some(strings::SEARCHING.to_owned());
        }
        Some(match (people, self.search.text.is_empty()) {
            (_, false) => strings::NO_MATCHES.to_owned(),
            (true, true) => strings::NOBODY_ELSE.to_owned(),
            (false, true) if !self.model.synced && self.model.cursor == 0 => strings::LOADING.to_owned(),
            (false, true) => strings::NO_CONVERSATIONS_YET.to_owned(),
        })
    }

    /// Whether the list is empty because the user has no conversations, so that the first steps are offered.
    pub fn is_new_user(&self) -> bool {
        let is_loaded = self.model.synced || self.model.cursor > 0;
        is_loaded && self.tab != Tab::People && self.search.text.is_empty() && conversations::listed(self).is_empty()
    }

    /// Text of a message on one line, for the list. In a room it begins with the name of the sender `by`.
    pub fn preview(&self, conversation: u64, by: Option<u64>, text: &str) -> String {
        match by.filter(|&user| user != self.model.me() && self.model.room(conversation).is_some()) {
            Some(user) if self.model.is_blocked(user) => BLOCKED_MESSAGE.to_owned(),
            Some(user) => format!("{}: {}", isolated(&self.model.name(user)), messages::excerpt(text)),
            None => messages::excerpt(text),
        }
    }

    /// Why the last message that the user wrote in the open conversation was refused.
    pub fn refusal(&self) -> Option<String> {
        match &self.model.outgoing(self.chat.as_ref()?.id).last()?.state {
            WriteState::Refused(refusal) => Some(strings::sentence(&strings::not_sent(&refusal.text))),
            _ => None,
        }
    }

    /// Title of the window, with the number of unread messages.
    pub fn window_title(&self) -> String {
        if self.page() == Page::Login {
            return self.organisation().to_owned();
        }
        let unread = match notifications::unread_total(self) {
            0 => String::new(),
            unread => format!("({unread}) "),
        };
        let is_covered = self.panel.screen().is_some_and(|screen| !screen.is_of_chat());
        let chat = self.chat.as_ref().filter(|_| !is_covered).map(|chat| self.model.title(chat.id));
        let parts = panel::form::title(self).into_iter().chain(chat).filter(|_| self.page() == Page::Main);
        strings::window_title(&unread, &parts.map(|part| part + " – ").collect::<String>())
    }

    /// Newest message of others in the open conversation, as screen readers say it.
    pub fn newest_message(&self) -> Option<String> {
        let found = self.model.conversations.get(&self.chat.as_ref()?.id)?;
        let newest = found
            .newest()
            .filter(|newest| newest.sender != self.model.me() && !self.model.is_blocked(newest.sender))?;
        Some(format!("{}: {}", self.model.name(newest.sender), Formatted::parse(&newest.text).text))
    }

    /// Other member of a conversation of two.
    pub fn peer(&self, conversation: u64) -> Option<&Person> {
        let me = self.model.me();
        let members = &self.model.conversations.get(&conversation)?.members;
        self.model.people.get(only(members.keys().filter(|&&user| user != me))?)
    }

    /// Text under the name of a conversation, with the presence of the other member, or the size and topic of a room.
    pub fn presence(&self, conversation: u64) -> String {
        match self.peer(conversation) {
            _ if is_orphaned(conversation) => strings::ORPHANED.to_owned(),
            _ if let Some(room) = self.model.room(conversation) => match room.role.is_member() {
                true => rooms::summary(&room.settings),
                false if room.is_deleted() => strings::DELETED_LOWER.to_owned(),
                false => strings::NOT_A_MEMBER_LOWER.to_owned(),
            },
            Some(person) if person.gone => strings::DELETED_THEIR_ACCOUNT_LOWER.to_owned(),
            Some(person) if self.model.is_blocked(person.user) => strings::BLOCKED_LOWER.to_owned(),
            Some(person) if self.model.is_online(person.user) => strings::ONLINE_LOWER.to_owned(),
            _ if self.model.link.state != LinkState::Online => String::new(),
            Some(_) if self.presence_due_ms.is_some() => String::new(),
            Some(_) => strings::OFFLINE_LOWER.to_owned(),
            None => match self.model.conversations.get(&conversation).map_or(0, |one| one.members.len()) {
                0 | 1 => strings::ONLY_YOU_LOWER.to_owned(),
                members => strings::people_count(&members),
            },
        }
    }

    /// Text about the people who type in a conversation.
    pub fn typing(&self, conversation: u64) -> Option<String> {
        let names: Vec<_> =
            self.model.typing(conversation, self.now_ms).map(|user| isolated(&self.model.name(user))).collect();
        match names.len() {
            0 => None,
            1 => Some(strings::one_typing(&names[0])),
            2 => Some(strings::two_typing(&names.join(strings::AND))),
            count => Some(strings::many_typing(&names[0], &(count - 1))),
        }
    }

    /// Milliseconds until the window changes or a draft is due without any input.
    pub fn changes_in_ms(&self) -> u64 {
        let mut next = strings::until_midnight(self.now_ms);
        if let Some(outage) = &self.model.link.outage {
            let shown_at = outage.since_ms.saturating_add(strings::GRACE_MS);
            if shown_at > self.now_ms {
                next = next.min(shown_at - self.now_ms);
            }
        }
        for due_ms in [self.report_count.due_ms, self.alerts.due_ms, self.presence_due_ms].into_iter().flatten() {
            next = next.min(due_ms.saturating_sub(self.now_ms));
        }
        for &id in self.model.conversations.keys() {
            let muted_ms = notifications::choice(&self.model, id).1.checked_sub(self.now_ms).filter(|&ms| ms > 0);
            next = next.min(muted_ms.unwrap_or(next));
        }
        let someone = self.chat.as_ref().is_some_and(|chat| self.model.typing(chat.id, self.now_ms).next().is_some());
        // The exact time does not matter, because the end of typing is an estimate anyway.
        if someone {
            next = next.min(TYPING_POLL_MS);
        }
        next.min(self.drafts.due_in_ms(self.now_ms).unwrap_or(next))
    }
}
