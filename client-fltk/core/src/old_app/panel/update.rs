//! Inputs of the panel, its requests, and their answers.

pub(in crate::old_app) mod admin;
pub(in crate::old_app) mod search;

use wire::limits::{NAME_CHARS_MAX, PEOPLE_PER_REPLY_MAX, SEARCH_HITS_MAX, STATUS_BYTES_MAX, TOPIC_BYTES_MAX};
use wire::names::found_by;
use wire::v2::Code;
use wire::v2::{Request, request};

use super::admin::AdminScreen;
use super::state::{Change, Field, Input, List, Listing, Scope, Screen, Status, Switch};
use crate::command::{Answer, Command, Failure};
use crate::emoji;
use crate::model::{Role, RoomSettings};
use crate::old_app::{App, Chat, Cmd, Msg, Purpose, Tab, Top, messages, quiet_hours, rooms, strings};

/// Rooms or people on one page of a list.
const PAGE: u64 = 50;

/// Members on one page. Most rooms fit, so that their owners and moderators are listed first.
const MEMBERS_PAGE: u64 = PEOPLE_PER_REPLY_MAX as u64;

/// Handles what the user has done.
pub(in crate::old_app) fn input(app: &mut App, input: Input) -> Vec<Cmd> {
    match input {
        Input::Show(Screen::Admin(AdminScreen::Home)) if !app.model.is_admin() => Vec::new(),
        Input::Show(screen) => {
            app.panel.close();
            push(app, screen)
        }
        Input::Push(screen) => push(app, screen),
        Input::Back => {
            app.panel.pages.pop();
            focus_and_load(app)
        }
        Input::Close => {
            app.panel.close();
            vec![Cmd::FocusFirst]
        }
        Input::LeaveSettings(saves) => {
            let Some(at) = unsaved(app) else { return self::input(app, Input::Back) };
            // A save closes the form when it has succeeded, and otherwise shows its error there.
            app.panel.pages.truncate(at + usize::from(saves));
            let mut cmds = if saves { apply(app, Change::Save) } else { Vec::new() };
            cmds.extend(focus_and_load(app));
            cmds
        }
        Input::Type(field, text) => {
            let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
            // The screen after a write describes a new link or token by what is in the form.
            if page.is_writing && matches!(page.screen, Screen::Admin(AdminScreen::NewInvitation | AdminScreen::NewBot))
            {
                return Vec::new();
            }
            page.status = None;
            page.is_submitted = false;
            match field {
                Field::Name => page.edits.name = Some(text),
                Field::Username => page.edits.username = Some(text),
                Field::Topic => page.edits.topic = Some(text),
                Field::Status => page.edits.status = Some(text),
                Field::Uses => page.edits.uses = Some(text),
                Field::Days => page.edits.days = Some(text),
                Field::Reason => page.edits.reason = text,
                Field::Password => page.edits.password = Some(text.into()),
                Field::Start => page.edits.quiet_hours[0] = Some(text),
                Field::End => page.edits.quiet_hours[1] = Some(text),
                Field::Date => page.filter = text,
                Field::Filter => {
                    page.filter = text;
                    return load(app, false);
                }
            }
            Vec::new()
        }
        Input::Set(switch, on) => {
            let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
            match switch {
                Switch::Public => page.edits.public = Some(on),
                Switch::History => page.edits.history = Some(on),
                Switch::Announce => page.edits.announce = Some(on),
            }
            Vec::new()
        }
        Input::Submit => match app.panel.screen() {
            Some(Screen::Create) => apply(app, Change::Create),
            Some(Screen::Settings) => apply(app, Change::Save),
            Some(Screen::Add | Screen::Group) => add_typed(app),
            Some(Screen::Date) => search::jump_to_typed(app),
            Some(Screen::QuietHours) => apply(app, Change::QuietHours(true)),
            Some(Screen::Profile) => apply(app, Change::SetStatus),
            Some(&Screen::Emoji(number, _)) => {
                let typed = app.panel.pages.last().map_or("", |page| page.filter.trim());
                let first = emoji::search(typed).into_iter().next().filter(|_| !typed.is_empty());
                let Some(react) = first.and_then(|emoji| {
                    number.map_or_else(
                        || Some(Cmd::Insert(emoji.to_owned())),
                        |number| messages::toggle_reaction(app, number, emoji),
                    )
                }) else {
                    return Vec::new();
                };
                app.panel.close();
                vec![react, Cmd::FocusFirst]
            }
            Some(Screen::Admin(_)) => admin::submit(app),
            _ => Vec::new(),
        },
        Input::More => load(app, true),
        Input::Reload => load(app, false),
        Input::Apply(change) => apply(app, change),
        Input::Act(action) => admin::act(app, action),
        Input::ToggleRoom(room) => {
            admin::toggle_room(app, room);
            Vec::new()
        }
        Input::ShowLink(invitation) => admin::show_link(app, &invitation),
        Input::TogglePerson(person) => {
            let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
            if page.edits.people.extract_if(.., |chosen| chosen.user == person.user).count() == 0 {
                page.edits.people.push(person);
            }
            if std::mem::take(&mut page.filter).is_empty() { Vec::new() } else { focus_and_load(app) }
        }
        Input::Picture(Some(jpeg)) => apply(app, Change::SetPicture(jpeg)),
        Input::Picture(None) => {
            app.panel
                .pages
                .last_mut()
                .into_iter()
                .for_each(|page| page.status = Some(Status::error(strings::CHOOSE_A_PICTURE, None)));
            Vec::new()
        }
        Input::Copy => admin::copy(app),
        Input::JumpTo(time_ms) => search::jump_to(app, time_ms),
    }
}

/// Position of the room's settings in the stack, if they have changes that were not submitted.
fn unsaved(app: &App) -> Option<usize> {
    let at = app.panel.pages.iter().position(|page| page.screen == Screen::Settings && !page.is_writing)?;
    let saved = &rooms::open(app)?.settings;
    (app.panel.pages[at].edits.apply(Some(saved)) != *saved).then_some(at)
}

/// Replaces an input that would drop changed settings with the question whether to save them.
pub(in crate::old_app) fn guard_unsaved(app: &App, msg: Msg) -> Msg {
    let Some(at) = unsaved(app) else { return msg };
    let is_on_top = at + 1 == app.panel.depth();
    let leaves = match msg {
        Msg::Back | Msg::Escape => is_on_top && app.on_top() == Some(Top::Panel),
        Msg::Panel(Input::Back) => is_on_top,
        Msg::Navigate(ref route) => !route.screens.contains(&Screen::Settings),
        Msg::Panel(Input::Show(_) | Input::Close | Input::Push(Screen::Confirm(Change::Archive(_))))
        | Msg::Tab(_)
        | Msg::Open(_)
        | Msg::OpenPerson(_)
        | Msg::Step(_)
        | Msg::Uncover
        | Msg::Jump { .. }
        | Msg::SearchMessages(_) => true,
        _ => false,
    };
    match app.panel.screen() {
        _ if !leaves => msg,
        Some(Screen::Unsaved) if matches!(msg, Msg::Panel(Input::Close)) => Msg::Panel(Input::Back),
        Some(Screen::Unsaved) => Msg::Tick,
        _ => Msg::Panel(Input::Push(Screen::Unsaved)),
    }
}

fn push(app: &mut App, screen: Screen) -> Vec<Cmd> {
    if !is_possible(app, &screen) {
        return Vec::new();
    }
    app.opening = None;
    // The panel may cover these, and Escape would then leave something that the user does not see.
    (app.prompt, app.notice) = (None, None);
    app.chat.iter_mut().for_each(Chat::end_selection);
    // These are a part of the settings, and return there.
    let is_setting = matches!(
        screen,
        Screen::NotificationSettings
            | Screen::Security(_)
            | Screen::Push
            | Screen::QuietHours
            | Screen::Profile
            | Screen::Help
            | Screen::Admin(AdminScreen::Blocked)
    );
    if app.tab == Tab::Settings && !is_setting && app.panel.screen().is_none() {
        app.tab = Tab::Chats;
    }
    app.prompted_ms = app.now_ms;
    let searched = matches!(screen, Screen::Search(_)).then(|| app.panel.searched.clone());
    app.panel.push(screen);
    app.panel.pages.last_mut().into_iter().zip(searched).for_each(|(page, searched)| page.filter = searched);
    focus_and_load(app)
}

/// Whether a screen can be shown: its conversation is open, and the user is a member if it is about a room.
fn is_possible(app: &App, screen: &Screen) -> bool {
    let is_direct = app.chat.as_ref().is_some_and(|chat| app.model.room(chat.id).is_none());
    let fits_direct = matches!(
        screen,
        Screen::Emoji(..)
            | Screen::Reactors(..)
            | Screen::Search(_)
            | Screen::Date
            | Screen::Notify
            | Screen::Messages(_)
            | Screen::Forward(_)
    );
    !screen.is_of_chat()
        || rooms::open(app).is_some()
        || (is_direct && fits_direct)
        || (app.chat.is_some() && matches!(screen, Screen::Person(_)))
}

fn focus_and_load(app: &mut App) -> Vec<Cmd> {
    let mut cmds = load(app, false);
    cmds.extend(admin::prefetch(app));
    cmds.push(Cmd::FocusFirst);
    cmds
}

/// Requests the first or the next page of the list on top. The old rows stay until the answer, so nothing flickers.
fn load(app: &mut App, is_next: bool) -> Vec<Cmd> {
    let (conversation, serial) = (app.chat.as_ref().map_or(0, |chat| chat.id), app.panel.next_serial());
    let search = match app.panel.screen() {
        Some(&Screen::Search(scope)) => search::request(app, scope == Scope::Here, is_next),
        _ => None,
    };
    let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
    let (listing, pattern) = (&mut page.listing, strings::pattern(&page.filter));
    if is_next && listing.is_loading {
        return Vec::new();
    }
    let skip = |held: usize| if is_next { held as u64 } else { 0 };
    let after = listing.members.last().filter(|_| is_next).map_or(0, |member| member.person.user);
    let page_of_members = request::Members { conversation, after, limit: MEMBERS_PAGE, ..Default::default() };
    let members = |role: Option<Role>, read| {
        Command::read(Request::Members(request::Members {
            pattern: &pattern,
            role: role.map_or(0, Role::number),
            read,
            ..page_of_members
        }))
    };
    let users = Command::read(Request::Users(request::Users {
        pattern: &pattern,
        skip: skip(listing.people.len()),
        limit: PAGE,
    }));
    let commands = match page.screen {
        Screen::Directory => vec![Command::read(Request::Rooms(request::Rooms {
            pattern: &pattern,
            skip: skip(listing.rooms.len()),
            limit: PAGE,
            all: false,
        }))],
        Screen::Members => vec![members(None, 0)],
        Screen::Messages(ref list) => {
            vec![search::list_request(list, conversation, if is_next { listing.before } else { 0 })]
        }
        Screen::Group | Screen::Forward(_) => vec![users],
        Screen::Banned => vec![members(Some(Role::Banned), 0)],
        Screen::Readers(number) => vec![members(None, number)],
        // The members show who among the people is in the room already.
        Screen::Add => vec![members(None, 0), users],
        Screen::Admin(ref screen) => match admin::query(screen, listing, pattern, is_next, conversation) {
            Some(command) => vec![command],
            None => return Vec::new(),
        },
        Screen::Reactors(number, ref emoji) if app.model.room(conversation).is_some() => {
            vec![Command::read(Request::Members(request::Members { number, emoji, ..page_of_members }))]
        }
        Screen::Search(_) if let Some(search) = search => vec![search],
        Screen::Person(_)
        | Screen::Security(_)
        | Screen::Push
        | Screen::QuietHours
        | Screen::Profile
        | Screen::RemovePicture(_)
        | Screen::Help
        | Screen::Create
        | Screen::Member(..)
        | Screen::Settings
        | Screen::Unsaved
        | Screen::Confirm(_)
        | Screen::Emoji(..)
        | Screen::Reactors(..)
        | Screen::Search(_)
        | Screen::Date
        | Screen::Notify
        | Screen::NotificationSettings => return Vec::new(),
    };
    (listing.serial, listing.is_loading, listing.failure) = (serial, true, None);
    commands.into_iter().map(|command| Cmd::Ask(command, Purpose::Listing { serial, is_next })).collect()
}

/// Handles a page of a list.
pub(in crate::old_app) fn listed(
    app: &mut App,
    serial: u64,
    is_next: bool,
    outcome: Result<Answer, Failure>,
) -> Vec<Cmd> {
    fn store<T>(held: &mut Vec<T>, page: Vec<T>, is_next: bool) {
        if is_next { held.extend(page) } else { *held = page }
    }
    let Some(page) = app.panel.pages.last_mut().filter(|page| page.listing.serial == serial) else { return Vec::new() };
    let listing = &mut page.listing;
    match outcome {
        Ok(Answer::Members { members, .. }) if page.screen == Screen::Add => {
            store(&mut listing.members, members, is_next);
            return Vec::new();
        }
        Ok(Answer::Members { members, total, more, .. }) => {
            store(&mut listing.members, members, is_next);
            (listing.total, listing.more) = (total, more);
        }
        Ok(Answer::People { people, .. }) if matches!(page.screen, Screen::Search(_)) => {
            return if search::looked_up(&app.model, page, people) { load(app, false) } else { Vec::new() };
        }
        Ok(Answer::Found { mut hits, before, indexing, is_local, .. }) => {
            page.status = is_local.then(|| Status::info(strings::FOUND_LOCALLY.to_owned()));
            let (query, listing) = (search::query(&app.model, page), &mut page.listing);
            hits.iter_mut().for_each(|(_, hit)| hit.text = search::shown_text(&page.screen, &query, &hit.text).into());
            hits.retain(|(_, hit)| page.screen != Screen::Messages(List::Files) || !app.model.is_blocked(hit.sender));
            // The node has stopped to let others in, and not because the page is full.
            let goes_on = before != 0 && hits.len() < SEARCH_HITS_MAX / 5;
            store(&mut listing.hits, hits, is_next);
            (listing.before, listing.indexing, listing.more, listing.is_loading) =
                (before, indexing, before != 0, false);
            return if goes_on && listing.hits.len() < SEARCH_HITS_MAX { load(app, true) } else { Vec::new() };
        }
        Ok(Answer::Rooms(rooms)) => {
            store(&mut listing.rooms, rooms.items, is_next);
            listing.more = rooms.more;
        }
        Ok(Answer::People { people, total, .. }) => {
            store(&mut listing.people, people, is_next);
            listing.more = (listing.people.len() as u64) < total;
        }
        Ok(answer) => {
            if let Answer::Policy(policy) = answer {
                app.policy = Some(policy);
            }
            if let (Answer::Reports(reports), false) = (&answer, is_next) {
                app.report_count.set(reports);
            }
            if let Answer::Health(health) = &answer {
                app.alerts.set_read(health, app.now_ms);
            }
            // A button appears with a count, and must not take a click that was meant for something else.
            app.prompted_ms = app.now_ms;
            admin::store(listing, answer, is_next);
        }
        Err(failure) => {
            let text = match failure {
                Failure::Offline(_) | Failure::Unknown => strings::LIST_OFFLINE.to_owned(),
                failure => strings::failure(&failure),
            };
            *listing = Listing { failure: Some(text), serial, ..Listing::default() };
        }
    }
    listing.is_loading = false;
    if page.is_submitted { add_typed(app) } else { Vec::new() }
}

/// Adds the person whose name is in the field. A part of a name counts only if the user has seen that it matches one
/// person, because a wrong guess would let somebody else read the room.
fn add_typed(app: &mut App) -> Vec<Cmd> {
    let Some(page) = app.panel.pages.last_mut() else { return Vec::new() };
    // A new group is shown before it is created.
    let is_seen = !std::mem::replace(&mut page.is_submitted, page.listing.is_loading) || page.screen == Screen::Group;
    let typed = found_by(page.filter.trim().trim_start_matches('@'));
    if page.listing.is_loading || typed.is_empty() {
        return Vec::new();
    }
    let people = &page.listing.people;
    let exact = people.iter().find(|person| found_by(&person.username) == typed);
    match exact.or(people.first().filter(|_| is_seen && people.len() == 1)).cloned() {
        Some(person) if page.screen == Screen::Group => input(app, Input::TogglePerson(person)),
        Some(person) => apply(app, Change::Add(person)),
        None => {
            page.status = (!people.is_empty()).then(|| Status::info(strings::CHOOSE_FROM_LIST));
            Vec::new()
        }
    }
}

/// Settings in the form on top, without surrounding spaces, or the error in them.
fn entered(app: &App, room: Option<&RoomSettings>) -> Option<Result<RoomSettings, Status>> {
    let settings = app.panel.pages.last()?.edits.apply(room);
    let (name, topic) = (settings.name.trim().to_owned(), settings.topic.trim());
    let error = |text: String, field| Err(Status::error(text, Some(field)));
    Some(match () {
        () if name.is_empty() => error(strings::ENTER_A_NAME.to_owned(), Field::Name),
        () if name.chars().count() > NAME_CHARS_MAX => error(strings::room_name_too_long(&NAME_CHARS_MAX), Field::Name),
        () if topic.len() > TOPIC_BYTES_MAX => error(strings::TOPIC_TOO_LONG.to_owned(), Field::Topic),
        () => Ok(RoomSettings { name, topic: topic.into(), ..settings.clone() }),
    })
}

/// Command for a change, or the error in the form. `None` if the room or the form is gone.
fn command(app: &App, change: &Change) -> Option<Result<Command, Status>> {
    let id = app.chat.as_ref().map_or(0, |chat| chat.id);
    let settings = || rooms::open(app).map(|room| &room.settings);
    Some(Ok(match change {
        Change::Create => return Some(entered(app, None)?.map(|new| Command::create_room(&new, Vec::new()))),
        Change::Save => return Some(entered(app, Some(settings()?))?.map(|new| Command::configure_room(id, &new))),
        Change::CreateGroup => {
            let people = &app.panel.pages.last()?.edits.people;
            let names = people.iter().map(|person| &*person.nickname).chain([&*app.model.account.as_ref()?.nickname]);
            Command::create_room(
                &RoomSettings { name: strings::group_name(names), ..RoomSettings::default() },
                people.iter().map(|person| person.user).collect(),
            )
        }
        &Change::Forward(number, (conversation, user)) => Command::forward((id, number), conversation, user),
        Change::SetStatus => match emoji::replace_short_names(app.panel.pages.last()?.edits.status.as_ref()?).trim() {
            status if status.len() > STATUS_BYTES_MAX => {
                return Some(Err(Status::error(strings::STATUS_TOO_LONG, Some(Field::Status))));
            }
            status => Command::set_status(status),
        },
        Change::QuietHours(false) => quiet_hours::set([0, 0], app.now_ms),
        Change::QuietHours(true) => {
            match app.panel.pages.last()?.edits.quiet_hours(&app.model).map(|time| quiet_hours::parse(&time)) {
                [Some(start), Some(end)] if start != end => quiet_hours::set([start, end], app.now_ms),
                [start, _] => {
                    return Some(Err(Status::error(
                        strings::ENTER_TWO_TIMES,
                        Some(start.map_or(Field::Start, |_| Field::End)),
                    )));
                }
            }
        }
        // The user may have left the screen while a picture was read.
        Change::SetPicture(jpeg) => match app.panel.screen()? {
            Screen::Settings => Command::set_picture(Some(id), jpeg),
            Screen::Profile => Command::set_picture(None, jpeg),
            _ => return None,
        },
        &Change::RemovePicture(user) => Command::remove_picture(user),
        Change::Join(room) => Command::set_role(*room, Vec::new(), Role::Member),
        Change::Add(person) => Command::set_role(id, vec![person.user], Role::Member),
        Change::SetRole(person, Role::Member) => Command::demote(id, vec![person.user]),
        Change::SetRole(person, role) => Command::set_role(id, vec![person.user], *role),
        Change::Unban(person) => Command::set_role(id, vec![person.user], Role::Out),
        Change::Leave => Command::set_role(id, Vec::new(), Role::Out),
        &Change::Archive(archived) => Command::configure_room(id, &RoomSettings { archived, ..settings()?.clone() }),
        Change::Delete => Command::delete_room(id, settings()?),
    }))
}

fn apply(app: &mut App, change: Change) -> Vec<Cmd> {
    let Some(command) = command(app, &change) else { return Vec::new() };
    let is_too_soon = app.is_too_soon();
    let Some(page) = app.panel.pages.last_mut() else {
        return command.map(|command| Cmd::Ask(command, Purpose::ReportFailure)).into_iter().collect();
    };
    // Adding somebody twice is harmless, and the next name may be typed before the last one is answered.
    let is_add = matches!(change, Change::Add(_));
    let is_repeated = match change {
        Change::Forward(_, to) => !page.edits.forwarded.insert(to),
        Change::Add(_) | Change::SetStatus | Change::QuietHours(_) | Change::SetPicture(_) => false,
        _ => page.is_writing,
    };
    if is_repeated || (is_too_soon && matches!(page.screen, Screen::Confirm(_) | Screen::RemovePicture(_))) {
        return Vec::new();
    }
    page.status = command.as_ref().err().cloned();
    let Ok(command) = command else { return Vec::new() };
    page.is_writing = true;
    let mut cmds = vec![Cmd::Ask(command, Purpose::Room { page: page.id, change })];
    if is_add && !page.filter.is_empty() {
        page.filter.clear();
        cmds.extend(focus_and_load(app));
    }
    cmds
}

/// What follows from the answer to a write.
pub(in crate::old_app) enum Outcome {
    /// Only these commands.
    Cmds(Vec<Cmd>),
    /// The room with this id is to be opened, with this screen beside it.
    Open(u64, Option<Screen>),
}

/// Handles the answer to a write from the page with this id.
pub(in crate::old_app) fn applied(app: &mut App, id: u64, change: Change, outcome: Result<Answer, Failure>) -> Outcome {
    let is_on_top = app.panel.pages.last().is_some_and(|page| page.id == id);
    let mut page = app.panel.pages.iter_mut().find(|page| page.id == id);
    page.iter_mut().for_each(|page| page.is_writing = false);
    let answer = match (outcome, page.filter(|_| is_on_top)) {
        (Ok(_), Some(page)) if matches!(change, Change::SetStatus | Change::QuietHours(_) | Change::SetPicture(_)) => {
            page.status = Some(Status::info(strings::SAVED));
            return Outcome::Cmds(Vec::new());
        }
        (Ok(answer), Some(_)) => answer,
        // The user has moved on, and is not taken back.
        (Ok(_), None) => return Outcome::Cmds(Vec::new()),
        (Err(failure), Some(page)) => {
            if let Change::Forward(_, to) = change {
                page.edits.forwarded.remove(&to);
            }
            let is_name = matches!(&failure, Failure::Refused(refusal) if refusal.code == Code::NameRefused);
            page.status = Some(Status::error(strings::failure(&failure), is_name.then_some(Field::Name)));
            return Outcome::Cmds(Vec::new());
        }
        (Err(failure), None) => {
            app.notice = Some(strings::failure(&failure));
            return Outcome::Cmds(Vec::new());
        }
    };
    let text = match (change, answer) {
        (Change::Create, Answer::Stored { conversation, .. }) => return Outcome::Open(conversation, Some(Screen::Add)),
        (Change::Forward(..), _) => return Outcome::Cmds(Vec::new()),
        (Change::RemovePicture(_), _) => return Outcome::Cmds(input(app, Input::Back)),
        (Change::Join(conversation), _) | (Change::CreateGroup, Answer::Stored { conversation, .. }) => {
            return Outcome::Open(conversation, None);
        }
        (Change::Create | Change::CreateGroup | Change::Leave | Change::Archive(_) | Change::Delete, _) => {
            return Outcome::Cmds(input(app, Input::Close));
        }
        (Change::Save | Change::SetStatus | Change::QuietHours(_), _) => strings::SAVED.to_owned(),
        (Change::SetPicture(_), _) => strings::PICTURE_CHANGED.to_owned(),
        (Change::Add(person), _) => strings::member_added(&person.nickname),
        (Change::Unban(person), _) => strings::member_unbanned(&person.nickname),
        (Change::SetRole(person, role), _) => match role {
            Role::Banned => strings::member_banned(&person.nickname),
            Role::Out => strings::member_removed(&person.nickname),
            Role::Member => strings::member_demoted(&person.nickname),
            Role::Moderator => strings::member_is_moderator(&person.nickname),
            Role::Owner => strings::member_is_owner(&person.nickname),
        },
    };
    let depth = app.panel.pages.len();
    app.panel.pages.retain(|page| !matches!(page.screen, Screen::Confirm(_) | Screen::Member(..) | Screen::Settings));
    if let Some(page) = app.panel.pages.last_mut() {
        page.status = Some(Status::info(text));
    }
    Outcome::Cmds(if app.panel.pages.len() < depth { focus_and_load(app) } else { load(app, false) })
}

/// Follows a change of the model. `is_outdated`: the members may have changed, or the connection is back.
pub(in crate::old_app) fn changed(app: &mut App, is_outdated: bool) -> Vec<Cmd> {
    match app.panel.screen() {
        Some(screen) if !is_possible(app, screen) => input(app, Input::Close),
        Some(_) if app.panel.is_administration() && !app.model.is_admin() => input(app, Input::Close),
        // A search would lose its later pages.
        Some(Screen::Search(_)) if app.panel.pages.iter().all(|page| page.listing.failure.is_none()) => Vec::new(),
        Some(_) if is_outdated => load(app, false),
        _ => Vec::new(),
    }
}
