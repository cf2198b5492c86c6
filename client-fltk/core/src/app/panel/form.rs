//! Describes the screen on top of the panel as fields and rows.

use std::cmp::Reverse;

use super::state::{Change, Field, Input, Listing, Page, Screen, Status, Switch};
use crate::app::chat::RowId;
use crate::app::{App, Avatar, Msg, rooms, strings};
use crate::command::ListedRoom;
use crate::model::{LinkState, Model, Person, Role, Room, RoomSettings};

/// Fields that a form has at most.
pub const FIELDS_MAX: usize = 2;

/// Everything that the panel shows.
#[derive(Debug)]
pub struct Form {
    /// Number that changes with the screen. A view then resets its scroll position and its cursor.
    pub id: u64,
    /// Text of the header.
    pub title: String,
    /// Name of the room that the screen belongs to, for a view in which the panel covers that room.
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
#[derive(Debug)]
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
    /// Input to [`crate::app::update()`] when the row is chosen; `None` if it cannot be.
    pub msg: Option<Msg>,
}

/// Kind of a [`Row`].
#[derive(Debug, PartialEq, Eq)]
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

    /// Link to the confirmation of a change.
    fn confirmed(label: &str, change: Change) -> Self {
        let is_danger = confirmation(&change, "").is_danger;
        Self::new(RowKind::Link { is_danger }, label).on(Input::Push(Screen::Confirm(change)))
    }

    fn button(label: &str, input: Input) -> Self {
        Self::new(RowKind::Button { is_danger: false }, label).on(input)
    }

    fn person(model: &Model, person: &Person, tag: &'static str, is_tag_action: bool) -> Self {
        let is_me = person.user == model.me();
        let is_online = model.is_online(person.user) || (is_me && model.link.state == LinkState::Online);
        let (username, name) = (person.username.clone(), person.shown());
        let presence = match () {
            () if is_me => "you",
            () if is_online => "online",
            () => "",
        };
        let detail = strings::dotted([&format!("@{username}"), presence]);
        let avatar = Avatar::Person { username, name: name.clone(), is_gone: person.gone, is_online };
        Self { detail, ..Self::new(RowKind::Entry { avatar, tag, is_tag_action }, name) }
    }
}

/// Text of the panel's header; `None` if the panel is closed.
pub fn title(app: &App) -> Option<String> {
    Some(match app.panel.screen()? {
        Screen::Directory => "Rooms".to_owned(),
        Screen::Create => "New room".to_owned(),
        Screen::Members => "Members".to_owned(),
        Screen::Member(person, _) => person.shown(),
        Screen::Add => "Add people".to_owned(),
        Screen::Banned => "Banned people".to_owned(),
        Screen::Readers(_) => "Read by".to_owned(),
        Screen::Settings => "Room settings".to_owned(),
        Screen::Confirm(change) => confirmation(change, "").title,
    })
}

/// Describes the panel; `None` if it is closed.
pub fn form(app: &App) -> Option<Form> {
    let (model, page) = (&app.model, app.panel.pages.last()?);
    let search = |hint| vec![FormField { field: Field::Filter, label: "", hint, value: page.filter.clone() }];
    let (fields, rows) = match (&page.screen, rooms::open(app)) {
        (Screen::Directory, _) => (search("Search public rooms"), directory(model, page)),
        (Screen::Create, _) => create(page),
        (_, None) => return None,
        (Screen::Members, Some(room)) => (search("Search members"), members(model, page, room)),
        (Screen::Member(person, role), Some(room)) => (Vec::new(), member(model, room, person, *role)),
        (Screen::Add, Some(_)) => (search("Type a name, then Enter"), add(model, page)),
        (Screen::Banned, Some(_)) => (Vec::new(), listed(model, page, "Nobody is banned.")),
        (Screen::Readers(number), Some(_)) => (Vec::new(), readers(app, page, *number)),
        (Screen::Settings, Some(room)) => settings(page, room),
        (Screen::Confirm(change), Some(room)) => (Vec::new(), confirm(change, room)),
    };
    let is_waiting = page.is_writing && (model.link.state != LinkState::Online || model.link.stale);
    let waiting = is_waiting.then(|| Status::info("Queued. This is sent when the connection is back."));
    Some(Form {
        id: page.id,
        title: title(app)?,
        room: rooms::open(app).filter(|_| page.screen.is_of_room()).map(|room| room.settings.name.clone()),
        is_nested: app.panel.pages.len() > 1,
        fields,
        submits: matches!(page.screen, Screen::Create | Screen::Settings | Screen::Add),
        status: page.status.clone().or(waiting),
        rows,
    })
}

/// Completes the entries of a list with its state: failed, loading, empty, or with further pages.
fn with_state(mut entries: Vec<Row>, listing: &Listing, if_empty: &str) -> Vec<Row> {
    match &listing.failure {
        Some(failure) => entries.extend([Row::text(failure), Row::link("Try again", Input::Reload)]),
        None if entries.is_empty() => entries.push(Row::text(if listing.is_loading { "Loading…" } else { if_empty })),
        None if listing.more => entries.push(Row::link("Show more", Input::More)),
        None => {}
    }
    entries
}

fn directory(model: &Model, page: &Page) -> Vec<Row> {
    let entry = |ListedRoom { conversation, settings, role }: &ListedRoom| {
        let (tag, msg) = match role {
            _ if rooms::joined(model, *conversation).is_some() => ("Joined", Some(Msg::Open(*conversation))),
            Role::Banned => ("Banned", None),
            _ => ("Join", Some(Msg::Panel(Input::Apply(Change::Join(*conversation))))),
        };
        let is_tag_action = matches!(msg, Some(Msg::Panel(_)));
        let kind = RowKind::Entry { avatar: Avatar::of_room(settings, false), tag, is_tag_action };
        Row { kind, label: settings.name.clone(), detail: rooms::summary(settings), msg }
    };
    let (entries, create) = (page.listing.rooms.iter().map(entry).collect(), Input::Push(Screen::Create));
    if !page.filter.is_empty() {
        let mut rows = with_state(entries, &page.listing, "No public room has such a name.");
        rows.push(Row::link("Create a room", create));
        return rows;
    }
    let mut rows = vec![Row::button("Create a room", create), Row::new(RowKind::Heading, "Public rooms")];
    rows.extend(with_state(entries, &page.listing, "There are none yet. Create the first one."));
    rows
}

fn name_field(settings: &RoomSettings) -> FormField {
    FormField { field: Field::Name, label: "Name", hint: "", value: settings.name.clone() }
}

fn topic_field(settings: &RoomSettings) -> FormField {
    FormField { field: Field::Topic, label: "Topic", hint: "Optional", value: settings.topic.0.clone() }
}

fn switches(settings: &RoomSettings) -> Vec<Row> {
    let all = [
        (Switch::Public, settings.public, "Public", "Anybody can find the room and join it."),
        (
            Switch::History,
            settings.history,
            "Share history",
            "New members can read earlier messages, back to when this was turned on.",
        ),
        (Switch::Announce, settings.announce, "Announcements only", "Only moderators and owners can post."),
    ];
    let row = |(switch, on, label, detail): (_, bool, &str, &str)| {
        Row { detail: detail.to_owned(), ..Row::new(RowKind::Switch(on), label) }.on(Input::Set(switch, !on))
    };
    all.into_iter().map(row).collect()
}

fn create(page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let settings = page.edits.apply(None);
    let mut rows = switches(&settings);
    rows.push(Row::button("Create room", Input::Submit));
    (vec![name_field(&settings), topic_field(&settings)], rows)
}

fn settings(page: &Page, room: &Room) -> (Vec<FormField>, Vec<Row>) {
    let (settings, is_owner) = (page.edits.apply(Some(&room.settings)), room.role == Role::Owner);
    let (fields, mut rows) = match room.role {
        _ if settings.archived => (Vec::new(), vec![Row::text("This room is archived, so nobody can post in it.")]),
        Role::Owner => (vec![name_field(&settings), topic_field(&settings)], switches(&settings)),
        Role::Moderator => (vec![topic_field(&settings)], vec![Row::text("Only owners change the other settings.")]),
        Role::Member | Role::Out | Role::Banned => (Vec::new(), vec![Row::text("Only owners change the settings.")]),
    };
    if !fields.is_empty() {
        rows.push(Row::button("Save", Input::Submit));
    }
    if is_owner {
        rows.push(match settings.archived {
            true => Row::button("Unarchive room", Input::Apply(Change::Archive(false))),
            false => Row::confirmed("Archive room…", Change::Archive(true)),
        });
        rows.push(Row::confirmed("Delete room…", Change::Delete));
    }
    (fields, rows)
}

fn members(model: &Model, page: &Page, room: &Room) -> Vec<Row> {
    let mut rows = Vec::new();
    if page.filter.is_empty() {
        let moderates = room.role >= Role::Moderator;
        let link = |label, screen| Row::link(label, Input::Push(screen));
        // The header of the conversation shortens a long topic.
        rows.extend((!room.settings.topic.is_empty()).then(|| Row::text(format!("Topic: {}", &*room.settings.topic))));
        rows.extend(rooms::may_add(room).then(|| link("Add people", Screen::Add)));
        rows.extend(moderates.then(|| link("Room settings", Screen::Settings)));
        rows.extend(moderates.then(|| link("Banned people", Screen::Banned)));
        rows.push(Row::confirmed("Leave room…", Change::Leave));
        let size = if page.listing.members.is_empty() { room.settings.size } else { page.listing.total };
        rows.push(Row::new(RowKind::Heading, strings::count(size, "member")));
    }
    rows.extend(listed(model, page, "No member has such a name."));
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
    let mut rows = Vec::from_iter(text.map(|text| Row::text(format!("“{}”", strings::one_line(&text)))));
    rows.extend(listed(&app.model, page, "Nobody has read this message yet."));
    rows
}

fn member(model: &Model, room: &Room, person: &Person, role: Role) -> Vec<Row> {
    let mut rows = vec![Row::person(model, person, rooms::role_name(role), false)];
    let set = |role| Change::SetRole(person.clone(), role);
    if person.user == model.me() {
        rows.extend((room.role > Role::Member).then(|| Row::confirmed("Step down…", set(Role::Member))));
        rows.push(Row::confirmed("Leave room…", Change::Leave));
        return rows;
    }
    let message = Msg::OpenPerson(person.username.clone());
    rows.push(Row { msg: Some(message), ..Row::new(RowKind::Link { is_danger: false }, "Send a direct message") });
    if room.role < Role::Moderator || room.role <= role {
        return rows;
    }
    if role == Role::Banned {
        rows.push(Row::link("Lift ban", Input::Apply(Change::Unban(person.clone()))));
        return rows;
    }
    if room.role == Role::Owner {
        rows.push(match role {
            Role::Moderator => Row::link("Demote to member", Input::Apply(set(Role::Member))),
            _ => Row::link("Make moderator", Input::Apply(set(Role::Moderator))),
        });
        rows.push(Row::confirmed("Make owner…", set(Role::Owner)));
    }
    rows.extend([Row::confirmed("Remove from room…", set(Role::Out)), Row::confirmed("Ban…", set(Role::Banned))]);
    rows
}

fn add(model: &Model, page: &Page) -> Vec<Row> {
    let is_member = |person: &Person| page.listing.members.iter().any(|member| member.person.user == person.user);
    let entries = page.listing.people.iter().filter(|person| person.user != model.me()).map(|person| {
        // Members can be chosen too, which changes nothing, so that the cursor stays on one who was just added.
        let is_new = !is_member(person);
        Row::person(model, person, if is_new { "Add" } else { "Member" }, is_new)
            .on(Input::Apply(Change::Add(person.clone())))
    });
    let if_empty = if page.filter.is_empty() { "Nobody else has an account yet." } else { "Nobody has such a name." };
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
        Change::Leave => ("Leave room", true, format!("You will get no more messages from “{room}”.")),
        Change::Delete => {
            let question =
                format!("“{room}” and all its messages are deleted for all its members. This cannot be undone.");
            ("Delete room", true, question)
        }
        Change::Archive(_) => {
            ("Archive room", false, format!("Members can still read “{room}”, but nobody can post or join."))
        }
        Change::SetRole(Person { nickname, .. }, role) => match role {
            Role::Banned => ("Ban", true, format!("{nickname} is removed from “{room}” and cannot join it again.")),
            Role::Out => ("Remove", true, format!("{nickname} will get no more messages from “{room}”.")),
            Role::Member => ("Step down", false, "You become an ordinary member, and cannot undo that.".to_owned()),
            Role::Moderator | Role::Owner => {
                ("Make owner", false, format!("{nickname} can then change or delete the room. You cannot undo this."))
            }
        },
        Change::Create | Change::Join(_) | Change::Save | Change::Add(_) | Change::Unban(_) => {
            ("Continue", false, String::new())
        }
    };
    let title = match change {
        Change::SetRole(Person { nickname, .. }, Role::Banned | Role::Out) => format!("{button} {nickname}?"),
        Change::SetRole(Person { nickname, .. }, Role::Owner) => format!("Make {nickname} an owner?"),
        _ => format!("{button}?"),
    };
    Confirmation { title, question, button, is_danger }
}

fn confirm(change: &Change, room: &Room) -> Vec<Row> {
    let Confirmation { mut question, button, is_danger, .. } = confirmation(change, &room.settings.name);
    if *change == Change::Leave && room.role == Role::Owner {
        question += match room.settings.size {
            ..=1 => " You are its last member, so it will be archived for good.",
            _ => " If you are its only owner, first choose somebody under Members and make them an owner.",
        };
    }
    let button = Row::new(RowKind::Button { is_danger }, button).on(Input::Apply(change.clone()));
    // Cancel comes first and so has focus. Otherwise holding Enter for too long would delete a room.
    vec![
        Row::new(RowKind::Text { is_dim: false }, question),
        Row::new(RowKind::Cancel, "Cancel").on(Input::Back),
        button,
    ]
}
