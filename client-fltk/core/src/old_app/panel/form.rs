//! Describes the screen on top of the panel as fields and rows.

mod accounts;
mod admin;
mod invitations;
mod lists;
mod messaging;
mod notifications;
mod people;
mod policy;
mod reports;
mod security;

use std::cmp::Reverse;
use std::ops::Range;

use admin::Question;

use super::admin::{AdminScreen, Period, QrCode};
use super::state::{Change, Field, Input, List, Listing, Page, Scope, Screen, Status, Switch};
use crate::command::ListedRoom;
use crate::model::{Attachment, LinkState, Model, Person, Role, Room, RoomSettings, Text};
use crate::old_app::chat::RowId;
use crate::old_app::{App, Avatar, Msg, files, rooms, strings};

/// Fields that a form has at most.
pub const FIELDS_MAX: usize = 3;

/// Everything that the panel shows.
#[derive(Debug)]
pub struct Form {
    /// Number that changes with the screen. A view then resets its scroll position and its cursor.
    pub id: u64,
    /// Text of the header.
    pub title: String,
    /// Name of the conversation that the screen belongs to, for a view in which the panel covers it.
    pub room: Option<String>,
    /// True if [`Input::Back`] leads to another screen.
    pub is_nested: bool,
    /// Fields at the top, which do not scroll.
    pub fields: Vec<FormField>,
    /// True if Enter in a field posts [`Input::Submit`]. Otherwise it moves focus to the rows.
    pub submits: bool,
    /// Result of the last action, shown below the fields.
    pub status: Option<Status>,
    /// Rows below that.
    pub rows: Vec<Row>,
}

/// Single-line text field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FormField {
    /// Field for [`Input::Type`].
    pub field: Field,
    /// Text above the field; empty for a search.
    pub label: &'static str,
    /// Text in the field while it is empty.
    pub hint: &'static str,
    /// Text that was entered.
    pub value: String,
}

/// Row of a form.
#[derive(Debug)]
pub struct Row {
    /// How the row is drawn.
    pub kind: RowKind,
    /// Main text.
    pub label: String,
    /// Smaller text below it, which may be empty.
    pub detail: String,
    /// Input to [`crate::old_app::update()`] when the row is chosen; `None` if it cannot be.
    pub msg: Option<Msg>,
}

/// Kind of a [`Row`].
#[derive(Debug, Clone, PartialEq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum RowKind {
    /// Heading of the rows below it.
    Heading,
    /// Paragraph, which is dimmed unless it needs the user's attention.
    Text { is_dim: bool },
    /// Setting that is on (true) or off.
    Switch(bool),
    /// Action, drawn as text.
    Link { is_danger: bool },
    /// Main action of the screen.
    Button { is_danger: bool },
    /// Button that declines the main action.
    Cancel,
    /// Person or room, with a word at its right end: a role, or what choosing it does.
    Entry { avatar: Avatar, tag: &'static str, is_tag_action: bool },
    /// Line of a list or a menu, with a value at its right end, which may need the user's attention. It takes keyboard
    /// focus even if it cannot be chosen, so that a long list can be read.
    Item { tag: String, is_alert: bool },
    /// One of several options, which is the current one (true) or not.
    Choice(bool),
    /// Paragraph that warns.
    Warning,
    /// Text in a box, such as a link or a message. The label only names it for screen readers.
    Quote(Text),
    /// QR code, which is always dark on white.
    Qr(QrCode),
    /// Large avatar, with the label and the detail below it.
    Portrait(Avatar),
    /// Attachment. A view loads its preview as for the timeline.
    File(Box<files::Card>),
    /// Cell of a grid with this emoji, whose label is its name. Consecutive cells share their lines.
    Emoji(String),
    /// Message that a search has found: a part of its text, and the bytes of that which match. The label is above it.
    Hit { text: Text, matches: Vec<Range<usize>> },
}

impl Row {
    fn new(kind: RowKind, label: impl Into<String>) -> Self {
        Self { kind, label: label.into(), detail: String::new(), msg: None }
    }

    fn on(self, input: Input) -> Self {
        Self { msg: Some(Msg::Panel(input)), ..self }
    }

    fn text(text: impl Into<String>) -> Self {
        Self::new(RowKind::Text { is_dim: true }, text)
    }

    fn link(label: &str, input: Input) -> Self {
        Self::new(RowKind::Link { is_danger: false }, label).on(input)
    }

    /// Link that posts a message from outside the panel.
    fn msg_link(label: &str, msg: Msg) -> Self {
        Self { msg: Some(msg), ..Self::new(RowKind::Link { is_danger: false }, label) }
    }

    /// Link to the confirmation of a change.
    fn confirmed(label: &str, change: Change) -> Self {
        let is_danger = confirmation(&change, "").is_danger;
        Self::new(RowKind::Link { is_danger }, label).on(Input::Push(Screen::Confirm(change)))
    }

    fn file(app: &App, attachment: &Attachment) -> Self {
        let mut card = files::card(app, None, attachment);
        card.picture.iter_mut().for_each(|picture| picture.size = (picture.size.0 / 2, picture.size.1 / 2));
        let msg = card.view().or_else(|| Some(card.clone().press()));
        Self { msg, ..Self::new(RowKind::File(Box::new(card)), &*attachment.name) }
    }

    fn button(label: &str, input: Input) -> Self {
        Self::new(RowKind::Button { is_danger: false }, label).on(input)
    }

    fn person(model: &Model, person: &Person, tag: &'static str, is_tag_action: bool) -> Self {
        let is_me = person.user == model.me();
        let is_online = model.is_online(person.user) || (is_me && model.link.state == LinkState::Online);
        let (username, name) = (person.username.clone(), person.shown());
        let presence = match () {
            () if is_me => strings::YOU_LOWER,
            () if is_online => strings::ONLINE_LOWER,
            () => "",
        };
        let detail = strings::dotted([&format!("@{username}"), presence, model.status(person)]);
        let mut avatar = Avatar::of_person(model, person);
        if let Avatar::Person { is_online: shown, .. } = &mut avatar {
            *shown = is_online;
        }
        Self { detail, ..Self::new(RowKind::Entry { avatar, tag, is_tag_action }, name) }
    }
}

/// Text of the panel's header; `None` if the panel is closed.
pub fn title(app: &App) -> Option<String> {
    Some(match app.panel.screen()? {
        Screen::Directory => strings::ROOMS.to_owned(),
        Screen::Create => strings::NEW_ROOM.to_owned(),
        Screen::Admin(screen) => admin::title(app, screen),
        Screen::Members => strings::MEMBERS.to_owned(),
        Screen::Member(person, _) => person.shown(),
        Screen::Add => strings::ADD_PEOPLE.to_owned(),
        Screen::Banned => strings::BANNED_PEOPLE.to_owned(),
        Screen::Readers(_) => strings::READ_BY.to_owned(),
        Screen::Settings => strings::ROOM_SETTINGS.to_owned(),
        Screen::Unsaved => strings::UNSAVED_TITLE.to_owned(),
        Screen::Confirm(change) => confirmation(change, "").title,
        Screen::Messages(List::Pinned) => strings::PINNED_MESSAGES.to_owned(),
        Screen::Messages(List::Files) => strings::FILES.to_owned(),
        Screen::Messages(List::Replies(_)) => strings::REPLIES.to_owned(),
        Screen::Messages(List::Mentions) => strings::MENTIONS.to_owned(),
        Screen::Messages(List::Preview(room)) => room.settings.name.clone(),
        Screen::Forward(_) => strings::FORWARD_TITLE.to_owned(),
        Screen::Group => strings::NEW_GROUP.to_owned(),
        Screen::Person(_) => strings::PROFILE.to_owned(),
        Screen::Profile => strings::PICTURE_AND_STATUS.to_owned(),
        Screen::RemovePicture(_) => strings::REMOVE_PROFILE_TITLE.to_owned(),
        Screen::Security(screen) => security::title(screen).to_owned(),
        Screen::Push => strings::LOCKED_PHONE.to_owned(),
        Screen::QuietHours => strings::QUIET_HOURS.to_owned(),
        Screen::Help => strings::HELP.to_owned(),
        Screen::Emoji(None, None) => strings::EMOJI.to_owned(),
        Screen::Emoji(_, group) => {
            group.and_then(|at| strings::EMOJI_GROUPS.get(at)).unwrap_or(&strings::REACT).to_string()
        }
        Screen::Reactors(..) => strings::WHO_REACTED.to_owned(),
        Screen::Search(Scope::Here) => strings::SEARCH_HERE_TITLE.to_owned(),
        Screen::Search(_) => strings::SEARCH_MESSAGES.to_owned(),
        Screen::Date => strings::JUMP_TO_DATE.to_owned(),
        Screen::Notify | Screen::NotificationSettings => strings::NOTIFICATIONS.to_owned(),
    })
}

/// Describes the panel; `None` if it is closed.
pub fn form(app: &App) -> Option<Form> {
    let (model, page) = (&app.model, app.panel.pages.last()?);
    let search = |hint| vec![FormField { field: Field::Filter, label: "", hint, value: page.filter.clone() }];
    let (fields, mut rows) = match (&page.screen, rooms::open(app)) {
        (Screen::Directory, _) => (search(strings::SEARCH_PUBLIC_ROOMS), directory(app, page)),
        (Screen::Create, _) if !rooms::may_create(app) => (Vec::new(), vec![Row::text(strings::ADMINS_CREATE)]),
        (Screen::Create, _) => create(page),
        (Screen::Admin(screen), _) => admin::describe(app, page, screen),
        (Screen::Messages(list), _) => (Vec::new(), lists::messages(app, page, list)),
        (&Screen::Forward(number), _) => (search(strings::FORWARD_HINT), people::forward(app, page, number)),
        (Screen::Group, _) => (search(strings::GROUP_HINT), people::group(model, page)),
        (&Screen::Person(user), _) => {
            (Vec::new(), model.people.get(&user).map_or_else(Vec::new, |person| people::card(app, person, "")))
        }
        (Screen::Profile, _) => people::profile(model, page),
        (&Screen::RemovePicture(user), _) => (Vec::new(), people::remove_picture(user)),
        (Screen::Help, _) => (Vec::new(), messaging::help()),
        (&Screen::Emoji(number, group), _) => {
            (search(strings::SEARCH_EMOJI), messaging::picker(app, page, number, group))
        }
        (Screen::Reactors(number, emoji), _) => (Vec::new(), messaging::reactors(app, page, *number, emoji)),
        (&Screen::Search(scope), _) => (search(strings::SEARCH_HINT), lists::hits(app, page, scope == Scope::Here)),
        (Screen::Date, _) => messaging::date(app, page),
        (Screen::Notify, _) => (Vec::new(), messaging::notify(app)),
        (Screen::NotificationSettings, _) => (Vec::new(), notifications::settings(app)),
        (Screen::Security(screen), _) => (Vec::new(), security::rows(app, screen)),
        (Screen::Push, _) => (Vec::new(), notifications::push(app)),
        (Screen::QuietHours, _) => notifications::quiet_hours(model, page),
        (_, None) => return None,
        (Screen::Members, Some(room)) => (search(strings::SEARCH_MEMBERS), members(model, page, room)),
        (Screen::Member(person, role), Some(room)) => (Vec::new(), member(app, room, person, *role)),
        (Screen::Add, Some(_)) => (search(strings::ADD_PEOPLE_HINT), add(model, page)),
        (Screen::Banned, Some(_)) => (Vec::new(), listed(model, page, strings::NOBODY_IS_BANNED)),
        (Screen::Readers(number), Some(_)) => (Vec::new(), readers(app, page, *number)),
        (Screen::Settings, Some(room)) => settings(page, room),
        (Screen::Unsaved, Some(_)) => (Vec::new(), unsaved()),
        (Screen::Confirm(change), Some(room)) => (Vec::new(), confirm(change, room)),
    };
    if page.is_writing && matches!(page.screen, Screen::Confirm(_) | Screen::Admin(AdminScreen::Confirm(_))) {
        // Leaving the screen does not take the write out of the outbox.
        for row in rows.iter_mut().filter(|row| row.kind == RowKind::Cancel) {
            *row = Row::text(strings::CANNOT_CANCEL);
        }
    }
    let is_waiting = page.is_writing && !model.link.has_majority();
    let is_outdated = !model.link.has_majority() && app.panel.is_administration();
    let outdated = (is_outdated && page.listing.failure.is_none()).then(|| Status::info(strings::MAY_BE_OUTDATED));
    let waiting = is_waiting.then(|| Status::info(strings::WRITE_QUEUED)).or(outdated);
    Some(Form {
        id: page.id,
        title: title(app)?,
        room: app
            .chat
            .as_ref()
            .filter(|_| {
                page.screen.is_of_chat()
                    && !matches!(
                        page.screen,
                        Screen::Search(Scope::EverywhereBeside) | Screen::Forward(_) | Screen::Person(_)
                    )
            })
            .map(|chat| model.title(chat.id)),
        is_nested: app.panel.pages.len() > 1,
        fields,
        submits: matches!(
            page.screen,
            Screen::Create
                | Screen::Settings
                | Screen::Add
                | Screen::Group
                | Screen::Date
                | Screen::Profile
                | Screen::QuietHours
        ) || (matches!(page.screen, Screen::Emoji(..)) && !page.filter.trim().is_empty())
            || page.edits.password.is_some()
            || matches!(&page.screen, Screen::Admin(screen) if admin::submits(screen)),
        status: match app.push.note.clone().filter(|_| page.screen == Screen::Push) {
            Some(note) => Some(note.map_or_else(|text| Status::error(text, None), Status::info)),
            None => page.status.clone(),
        }
        .or(waiting),
        rows,
    })
}

/// Completes the entries of a list with its state: failed, loading, empty, or with further pages.
fn with_state(mut entries: Vec<Row>, listing: &Listing, if_empty: &str) -> Vec<Row> {
    match &listing.failure {
        Some(failure) => entries.extend([Row::text(failure), Row::link(strings::TRY_AGAIN, Input::Reload)]),
        None if entries.is_empty() => {
            entries.push(Row::text(if listing.is_loading { strings::LOADING } else { if_empty }))
        }
        None if listing.more => entries.push(Row::link(strings::SHOW_MORE, Input::More)),
        None => {}
    }
    entries
}

fn directory(app: &App, page: &Page) -> Vec<Row> {
    let (model, may_create) = (&app.model, rooms::may_create(app));
    let entry = |room @ ListedRoom { conversation, settings, role }: &ListedRoom| {
        let (tag, msg) = match role {
            _ if rooms::joined(model, *conversation).is_some() => (strings::JOINED, Some(Msg::Open(*conversation))),
            Role::Banned => (strings::BANNED, None),
            _ => (strings::VIEW_ROOM, Some(Msg::Panel(Input::Push(Screen::preview(room))))),
        };
        let is_tag_action = matches!(msg, Some(Msg::Panel(_)));
        let kind = RowKind::Entry { avatar: Avatar::of_room(settings, false), tag, is_tag_action };
        Row { kind, label: settings.name.clone(), detail: rooms::summary(settings), msg }
    };
    let (entries, create) = (page.listing.rooms.iter().map(entry).collect(), Input::Push(Screen::Create));
    if !page.filter.is_empty() {
        let mut rows = with_state(entries, &page.listing, strings::NO_SUCH_PUBLIC_ROOM);
        rows.extend(may_create.then(|| Row::link(strings::CREATE_A_ROOM, create)));
        return rows;
    }
    let (first, if_empty) = match may_create {
        true => (Row::button(strings::CREATE_A_ROOM, create), strings::CREATE_FIRST_ROOM),
        false => (Row::text(strings::ADMINS_CREATE), strings::NO_PUBLIC_ROOMS),
    };
    let mut rows = vec![first, Row::new(RowKind::Heading, strings::PUBLIC_ROOMS)];
    rows.extend(with_state(entries, &page.listing, if_empty));
    rows
}

fn name_field(settings: &RoomSettings) -> FormField {
    FormField { field: Field::Name, label: strings::NAME, hint: "", value: settings.name.clone() }
}

fn topic_field(settings: &RoomSettings) -> FormField {
    FormField { field: Field::Topic, label: strings::TOPIC, hint: strings::OPTIONAL, value: settings.topic.clone() }
}

fn switches(settings: &RoomSettings) -> Vec<Row> {
    let all = [
        (Switch::Public, settings.public, strings::PUBLIC, strings::PUBLIC_ABOUT),
        (Switch::History, settings.history, strings::SHARE_HISTORY, strings::SHARE_HISTORY_ABOUT),
        (Switch::Announce, settings.announce, strings::ANNOUNCEMENTS_ONLY, strings::ANNOUNCEMENTS_ABOUT),
    ];
    let row = |(switch, on, label, detail): (_, bool, &str, &str)| {
        Row { detail: detail.to_owned(), ..Row::new(RowKind::Switch(on), label) }.on(Input::Set(switch, !on))
    };
    all.into_iter().map(row).collect()
}

fn create(page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let settings = page.edits.apply(None);
    let mut rows = switches(&settings);
    rows.push(Row::button(strings::CREATE_ROOM, Input::Submit));
    (vec![name_field(&settings), topic_field(&settings)], rows)
}

fn settings(page: &Page, room: &Room) -> (Vec<FormField>, Vec<Row>) {
    let (settings, is_owner) = (page.edits.apply(Some(&room.settings)), room.role == Role::Owner);
    let (fields, mut rows) = match room.role {
        _ if settings.archived => (Vec::new(), vec![Row::text(strings::ARCHIVED_ABOUT)]),
        Role::Owner => (vec![name_field(&settings), topic_field(&settings)], switches(&settings)),
        Role::Moderator => (vec![topic_field(&settings)], vec![Row::text(strings::OWNERS_CHANGE_OTHER_SETTINGS)]),
        Role::Member | Role::Out | Role::Banned => (Vec::new(), vec![Row::text(strings::OWNERS_CHANGE_SETTINGS)]),
    };
    if !fields.is_empty() {
        rows.push(Row::button(strings::SAVE, Input::Submit));
        rows.extend(people::picture_links(&Avatar::of_room(&room.settings, false)));
    }
    if is_owner {
        rows.push(policy::period_item(Period::Room, room.settings.days));
        let webhook = || Row::item(strings::ADD_A_WEBHOOK, strings::WEBHOOKS_ABOUT, AdminScreen::NewWebhook);
        rows.extend((!settings.archived).then(webhook));
        rows.push(match settings.archived {
            true => Row::button(strings::UNARCHIVE_ROOM, Input::Apply(Change::Archive(false))),
            false => Row::confirmed(strings::ARCHIVE_ROOM_ITEM, Change::Archive(true)),
        });
        rows.push(Row::confirmed(strings::DELETE_ROOM_ITEM, Change::Delete));
    }
    (fields, rows)
}

fn unsaved() -> Vec<Row> {
    vec![
        Row::new(RowKind::Text { is_dim: false }, strings::UNSAVED_QUESTION),
        Row::new(RowKind::Cancel, strings::KEEP_EDITING).on(Input::Back),
        Row::new(RowKind::Cancel, strings::DISCARD_CHANGES).on(Input::LeaveSettings(false)),
        Row::button(strings::SAVE, Input::LeaveSettings(true)),
    ]
}

fn members(model: &Model, page: &Page, room: &Room) -> Vec<Row> {
    let mut rows = Vec::new();
    if page.filter.is_empty() {
        let moderates = room.role >= Role::Moderator;
        let link = |label, screen| Row::link(label, Input::Push(screen));
        // The header of the conversation shortens a long topic.
        rows.extend((!room.settings.topic.is_empty()).then(|| Row::text(strings::topic_line(&room.settings.topic))));
        rows.push(match rooms::may_add(room) {
            true => link(strings::ADD_PEOPLE, Screen::Add),
            false if room.settings.archived => Row::text(strings::READ_ONLY_ARCHIVED),
            false => Row::text(strings::MODERATORS_ADD),
        });
        rows.extend(moderates.then(|| link(strings::ROOM_SETTINGS, Screen::Settings)));
        rows.extend(moderates.then(|| link(strings::BANNED_PEOPLE, Screen::Banned)));
        rows.push(Row::confirmed(strings::LEAVE_ROOM_ITEM, Change::Leave));
        let size = if page.listing.members.is_empty() { room.settings.size } else { page.listing.total };
        rows.push(Row::new(RowKind::Heading, strings::count(size, strings::MEMBER_NOUN)));
    }
    rows.extend(listed(model, page, strings::NO_SUCH_MEMBER));
    rows
}

/// Rows for the members that were fetched: higher roles first, and then by name.
fn listed(model: &Model, page: &Page, if_empty: &str) -> Vec<Row> {
    let mut members: Vec<_> = page.listing.members.iter().collect();
    // Sorting would scatter each further page among the rows that the user has passed.
    if page.listing.total <= wire::limits::PEOPLE_PER_REPLY_MAX as u64 {
        members.sort_by_cached_key(|member| (Reverse(member.role), member.person.nickname.to_lowercase()));
    }
    let entries = members.into_iter().map(|member| {
        let tag = if member.role > Role::Member { rooms::role_name(member.role) } else { "" };
        Row::person(model, &member.person, tag, false)
            .on(Input::Push(Screen::Member(member.person.clone(), member.role)))
    });
    with_state(entries.collect(), &page.listing, if_empty)
}

fn readers(app: &App, page: &Page, number: u64) -> Vec<Row> {
    let text = app.shown(RowId::Message(number)).and_then(|message| message.text());
    let mut rows =
        Vec::from_iter(text.map(|text| Row::text(format!("“{}”", crate::old_app::messages::excerpt(&text)))));
    rows.extend(listed(&app.model, page, strings::NO_READERS));
    rows
}

fn member(app: &App, room: &Room, person: &Person, role: Role) -> Vec<Row> {
    let model = &app.model;
    let mut rows = people::card(app, person, rooms::role_name(role));
    let set = |role| Change::SetRole(person.clone(), role);
    if person.user == model.me() {
        rows.extend((room.role > Role::Member).then(|| Row::confirmed(strings::STEP_DOWN_ITEM, set(Role::Member))));
        rows.push(Row::confirmed(strings::LEAVE_ROOM_ITEM, Change::Leave));
        return rows;
    }
    if room.role < Role::Moderator || room.role <= role {
        return rows;
    }
    if role == Role::Banned {
        rows.push(Row::link(strings::LIFT_BAN, Input::Apply(Change::Unban(person.clone()))));
        return rows;
    }
    if room.role == Role::Owner {
        rows.push(match role {
            Role::Moderator => Row::link(strings::DEMOTE_TO_MEMBER, Input::Apply(set(Role::Member))),
            _ => Row::link(strings::MAKE_MODERATOR, Input::Apply(set(Role::Moderator))),
        });
        rows.extend((!person.is_webhook()).then(|| Row::confirmed(strings::MAKE_OWNER_ITEM, set(Role::Owner))));
    }
    if person.is_webhook() {
        rows.push(Row::confirmed(strings::REVOKE_WEBHOOK_ITEM, set(Role::Out)));
        return rows;
    }
    rows.extend([
        Row::confirmed(strings::REMOVE_FROM_ROOM_ITEM, set(Role::Out)),
        Row::confirmed(strings::BAN_ITEM, set(Role::Banned)),
    ]);
    rows
}

fn add(model: &Model, page: &Page) -> Vec<Row> {
    let is_member = |person: &Person| page.listing.members.iter().any(|member| member.person.user == person.user);
    let entries = page.listing.people.iter().filter(|person| person.user != model.me()).map(|person| {
        // Members can be chosen too, which changes nothing, so that the cursor stays on one who was just added.
        let is_new = !is_member(person);
        Row::person(model, person, if is_new { strings::ADD } else { strings::IN_THE_ROOM }, is_new)
            .on(Input::Apply(Change::Add(person.clone())))
    });
    let if_empty = if page.filter.is_empty() { strings::NOBODY_ELSE } else { strings::NO_SUCH_PERSON };
    with_state(entries.collect(), &page.listing, if_empty)
}

/// Texts of a confirmation.
struct Confirmation {
    title: String,
    question: String,
    button: &'static str,
    is_danger: bool,
}

fn confirmation(change: &Change, room: &str) -> Confirmation {
    let (button, is_danger, question) = match change {
        Change::Leave => (strings::LEAVE_ROOM, true, strings::leave_room_question(&room)),
        Change::Delete => {
            let question = strings::delete_room_question(&room);
            (strings::DELETE_ROOM, true, question)
        }
        Change::Archive(_) => (strings::ARCHIVE_ROOM, false, strings::archive_room_question(&room)),
        Change::SetRole(person, _) if person.is_webhook() => {
            (strings::REVOKE_WEBHOOK, true, strings::revoke_webhook_question(&person.nickname))
        }
        Change::SetRole(Person { nickname, .. }, role) => match role {
            Role::Banned => (strings::BAN, true, strings::ban_question(&nickname, &room)),
            Role::Out => (strings::REMOVE, true, strings::remove_member_question(&nickname, &room)),
            Role::Member => (strings::STEP_DOWN, false, strings::STEP_DOWN_QUESTION.to_owned()),
            Role::Moderator | Role::Owner => (strings::MAKE_OWNER, false, strings::make_owner_question(&nickname)),
        },
        Change::CreateGroup
        | Change::Forward(..)
        | Change::SetStatus
        | Change::QuietHours(_)
        | Change::SetPicture(_)
        | Change::RemovePicture(_)
        | Change::Create
        | Change::Join(_)
        | Change::Save
        | Change::Add(_)
        | Change::Unban(_) => (strings::CONTINUE, false, String::new()),
    };
    let title = match change {
        Change::SetRole(person, _) if person.is_webhook() => format!("{button}?"),
        Change::SetRole(Person { nickname, .. }, Role::Banned | Role::Out) => format!("{button} {nickname}?"),
        Change::SetRole(Person { nickname, .. }, Role::Owner) => strings::make_owner_title(&nickname),
        _ => format!("{button}?"),
    };
    Confirmation { title, question, button, is_danger }
}

fn confirm(change: &Change, room: &Room) -> Vec<Row> {
    let Confirmation { mut question, button, is_danger, .. } = confirmation(change, &room.settings.name);
    if *change == Change::Leave && !room.settings.public && room.settings.size > 1 {
        question += strings::LEAVE_PRIVATE_ROOM;
    }
    if *change == Change::Leave && room.role == Role::Owner {
        question += match room.settings.size {
            ..=1 => strings::LEAVE_AS_LAST_MEMBER,
            _ => strings::LEAVE_AS_OWNER,
        };
    }
    let button = Row::new(RowKind::Button { is_danger }, button).on(Input::Apply(change.clone()));
    // Cancel comes first and so has focus. Otherwise holding Enter for too long would delete a room.
    vec![
        Row::new(RowKind::Text { is_dim: false }, question),
        Row::new(RowKind::Cancel, strings::CANCEL).on(Input::Back),
        button,
    ]
}
