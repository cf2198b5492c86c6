//! The pure `update` function: applies each input to the state and returns the resulting actions.

use std::collections::BTreeSet;

use wire::limits::{ITEMS_PER_REQUEST_MAX, WATCHED_MAX};
use wire::v2::request::Method;

use super::answers::answered;
use super::chat::{Composing, Missing};
use super::chat::{PAGE, RowId};
use super::composer;
use super::messages;
use super::navigation::{ask_people, ask_to_open, end_search, jump, open, poll_submitted, search, uncover};
use super::panel::admin::AdminScreen;
use super::panel::state::{Input, Scope, Screen};
use super::panel::update::{self as panel};
use super::push;
use super::route::{back, show_tab};
use super::{
    App, Chat, Cmd, Confirmation, Drafts, Msg, Page, Purpose, Search, Settings, TYPING_REPEAT_MS, Tab, Top, completion,
    conversations, files, login, notifications, presence, rooms, route, sending, settings, strings,
};
use crate::command::{Command, Credentials, Password};
use crate::model::{Delta, LinkState, Message, MessageSource, Model, Role, Summary, Write, is_orphaned};

/// Applies one input to the state. `now_ms` is the time in Unix milliseconds.
pub fn update(app: &mut App, msg: Msg, now_ms: u64) -> Vec<Cmd> {
    app.now_ms = now_ms;
    presence::expire(app);
    let (page, before) = (app.page(), app.chat.as_ref().map(|chat| chat.id));
    // No other input changes the people or the number of unread messages.
    let is_model_change = matches!(msg, Msg::Started(_) | Msg::Changed(_));
    let is_listing = matches!(msg, Msg::Answered(Purpose::Listing { .. } | Purpose::People { .. }, _));
    let is_page = matches!(msg, Msg::Answered(Purpose::History { .. } | Purpose::Quote { .. }, _));
    let unread = if is_model_change { notifications::unread_total(app) } else { 0 };
    let mut cmds = Vec::new();
    let is_first_admin = matches!(msg, Msg::Answered(Purpose::Login, Ok(_))) && app.login.creates_admin();
    handle(app, msg, &mut cmds);
    if app.page() != page {
        app.prompt = None;
        app.notice = None;
        // The return from a provider opens the login page, with a request or an error.
        if app.login.steps.intent.is_none() {
            (app.login.error, app.login.waiting) = (None, false);
        }
        cmds.extend(
            (app.page() == Page::Login && app.about.is_none() && app.model.account.is_some()).then(login::ask_about),
        );
        app.login.shows_password = false;
        app.panel.close();
        cmds.push(Cmd::FocusFirst);
    }
    if is_first_admin && app.after_login.is_none() {
        cmds.extend(panel::input(app, Input::Show(AdminScreen::Home.into())));
    }
    // A banner would not do, because it is visible only in a conversation.
    if app.model.reset_ms != 0 && app.page() == Page::Main {
        let screen = AdminScreen::PasswordReset(std::mem::take(&mut app.model.reset_ms));
        cmds.extend(panel::input(app, Input::Show(screen.into())));
    }
    cmds.extend(files::release_unused(app));
    composer::record(app);
    messages::check_target(app);
    cmds.extend(completion::check_members(app));
    if app.chat.as_ref().map(|chat| chat.id) != before {
        cmds.extend(app.drafts.save());
    }
    cmds.extend(app.drafts.save_due(now_ms));
    cmds.extend(app.report_count.poll(&app.model, now_ms));
    cmds.extend(app.alerts.poll(&app.model, now_ms));
    cmds.extend(push::poll(app));
    let viewed = app.chat.as_ref().map(|chat| chat.id).filter(|&id| rooms::joined(&app.model, id).is_some());
    let is_other_view = std::mem::replace(&mut app.viewed, viewed) != viewed;
    if is_other_view {
        cmds.push(Cmd::Ask(Command::View(viewed), Purpose::Nothing));
        cmds.extend(viewed.map(completion::ask_members));
    }
    if is_model_change || is_listing || is_other_view || app.page() != page {
        watch(app, &mut cmds);
    }
    if is_model_change || is_page || app.chat.as_ref().map(|chat| chat.id) != before {
        cmds.extend(messages::fetch_quotes(app));
    }
    let mut notifier = std::mem::take(&mut app.notifier);
    cmds.extend(notifier.poll_withdrawn(app));
    app.notifier = notifier;
    let is_wanted = page == Page::Main && !notifications::is_paused(app);
    let arrived = is_model_change && is_wanted && notifications::unread_total(app) > unread;
    if app.has_focus == app.wants_attention && (app.has_focus || arrived) {
        app.wants_attention = !app.has_focus;
        cmds.push(Cmd::Attention(app.wants_attention));
    }
    if let Some(chosen) = poll_submitted(app).or_else(|| login::poll_invitation(app)).or_else(|| route::poll_link(app))
    {
        cmds.extend(update(app, chosen, now_ms));
    }
    cmds
}

/// The direct effect of an input. [`update`] adds what follows from the new state.
fn handle(app: &mut App, msg: Msg, cmds: &mut Vec<Cmd>) {
    match panel::guard_unsaved(app, msg) {
        Msg::Started(model) => started(app, *model, cmds),
        Msg::NotStarted(why) => {
            app.is_started = false;
            app.server = Some(strings::sentence(&why));
            cmds.push(Cmd::FocusFirst);
        }
        Msg::Changed(deltas) => model_changed(app, &deltas, cmds),
        Msg::Answered(purpose, outcome) => cmds.extend(answered(app, purpose, outcome)),
        Msg::Broken(why) => app.broken = Some(strings::sentence(&why)),
        Msg::Tick => {}
        Msg::Focus(has) => {
            app.has_focus = has;
            cmds.extend(
                (has && app.method() == Method::Provider).then(|| Cmd::Ask(Command::security(), Purpose::Security)),
            );
        }
        Msg::Wide(is_wide) => app.is_wide = is_wide,
        Msg::Connect(link) => connect(app, link, cmds),
        Msg::Code(code) => cmds.push(app.login.look_up(code)),
        Msg::ForgotPassword => {
            let help = if app.login_method() == Method::Directory {
                strings::FORGOT_DIRECTORY_PASSWORD
            } else {
                strings::FORGOT_PASSWORD_HELP
            };
            app.login.error = Some((login::LoginField::Form, help.to_owned()))
        }
        Msg::LinkRefused(why) => {
            app.wanted.clear();
            login::refuse_link(app, strings::sentence(&why));
        }
        Msg::Generated(action, secret) => cmds.extend(panel::admin::send(app, action, secret.map(Some))),
        Msg::ChangeServer => app.server = Some(String::new()),
        Msg::Enter { username, nickname, password } => cmds.extend(enter(app, &username, nickname, &password)),
        Msg::SwitchLoginForm => {
            app.login.switch();
            cmds.push(Cmd::FocusFirst);
        }
        Msg::TogglePassword => {
            app.login.shows_password = !app.login.shows_password;
            cmds.push(Cmd::FocusFirst);
        }
        Msg::LogIn => {
            app.wants_login = true;
            app.login.is_signup = false;
        }
        Msg::ReadOffline => {
            app.wants_login = false;
            app.login.restart(false);
        }
        Msg::Tab(tab) => show_tab(app, tab, cmds),
        Msg::Search(text) => {
            app.search.text = text;
            cmds.extend(search(app));
        }
        Msg::SubmitSearch => app.search.is_submitted = true,
        Msg::MorePeople if app.search.awaits_people => {}
        Msg::MorePeople => cmds.push(ask_people(app)),
        Msg::Open(id) => cmds.extend(open(app, id)),
        Msg::Step(step) => open_neighbour(app, step, cmds),
        Msg::OpenPerson(username) => open_person(app, username, cmds),
        Msg::Back => cmds.extend(back(app)),
        Msg::Escape if app.on_top() == Some(Top::Chat) => {}
        Msg::Escape => cmds.extend(back(app)),
        Msg::Uncover => uncover(app),
        Msg::Navigate(route) => cmds.extend(route::navigate(app, *route)),
        Msg::MarkRead(ids) => cmds.extend(ids.into_iter().flat_map(|id| conversations::mark_read(&app.model, id))),
        Msg::MarkUnread(id) => cmds.push(put_away(app, id, Command::mark_unread(id, true, app.model.me()))),
        Msg::Hide(id) => {
            cmds.extend(conversations::mark_read(&app.model, id));
            cmds.push(put_away(app, id, Command::hide(id, true)));
        }
        Msg::Insert(text) => {
            app.panel.close();
            cmds.push(Cmd::Insert(text));
        }
        Msg::SystemTheme(theme) => app.settings.system_theme = theme,
        Msg::Notice(text) => app.notice = Some(text),
        Msg::Panel(input) => {
            if matches!(input, Input::Show(Screen::Messages(_))) && !app.search.text.is_empty() {
                cmds.extend(super::navigation::end_search(app));
            }
            cmds.extend(panel::input(app, input));
        }
        Msg::Files(input) => cmds.extend(files::update(app, input)),
        Msg::Find => {
            if app.tab == Tab::Settings {
                app.tab = Tab::Chats;
            }
            cmds.push(Cmd::FocusSearch);
        }
        Msg::Command(command) => cmds.push(Cmd::Ask(command, Purpose::ReportFailure)),
        Msg::Reconnect => cmds.push(Cmd::Ask(Command::ConnectNow, Purpose::Nothing)),
        Msg::FailedLoginsSeen => app.model.failed_logins = 0,
        Msg::Copy(text) => cmds.push(Cmd::Copy(text)),
        Msg::OpenUrl(address) if let Some(place) = route::linked(app, &address) => {
            cmds.extend(route::follow(app, place))
        }
        Msg::OpenUrl(address) => cmds.push(Cmd::OpenUrl(address)),
        Msg::Nickname(nickname) => settings::set_nickname(app, &nickname, cmds),
        Msg::ViewLimit(text) => settings::set_view_limit(app, &text, cmds),
        Msg::Password { old, new, again } => settings::change_password(app, &old, &new, &again, cmds),
        Msg::Revoke(device) => cmds.push(Cmd::Ask(Command::Revoke { device }, Purpose::Devices)),
        Msg::LogOut => {
            let waiting = app.model.outbox.values().filter(|one| one.write.is_send()).count();
            let is_offline = app.model.link.state != LinkState::Online && !app.is_logged_out();
            app.open_prompt(Confirmation::LogOut { waiting, kept: app.model.orphaned().count(), is_offline });
        }
        Msg::DeleteAccount { password } => settings::delete_account(app, &password, cmds),
        Msg::Theme(theme) => {
            app.settings.theme = theme;
            cmds.push(Cmd::SaveTheme(theme));
        }
        Msg::SignIn(input) => cmds.extend(login::steps::input(app, input)),
        Msg::Push(input) => cmds.extend(push::input(app, input)),
        Msg::Notifications(preferences) => {
            cmds.extend(push::compare(app));
            app.settings.notifications = preferences;
            cmds.push(Cmd::SaveNotifications(preferences));
        }
        Msg::Reply(number) => {
            // The list of replies may cover the composer.
            if !app.is_wide {
                app.panel.close();
            }
            cmds.extend(composer::switch(app, Composing::Reply(number)));
        }
        Msg::Edit(number) => cmds.extend(composer::edit(app, number)),
        Msg::CancelComposing => cmds.extend(composer::switch(app, Composing::New)),
        Msg::StepCompletion(rows) => completion::step(app, rows),
        Msg::Complete(index) => cmds.extend(completion::choose(app, index).into_iter().flatten()),
        Msg::React { number, emoji } => {
            cmds.extend(messages::toggle_reaction(app, number, &emoji));
            if let Some(Screen::Emoji(..)) = app.panel.screen() {
                cmds.extend(panel::input(app, Input::Close));
            }
        }
        Msg::Jump { conversation, number } => cmds.extend(jump(app, conversation, number)),
        Msg::SearchMessages(text) => {
            cmds.extend(end_search(app));
            if let Some(text) = text {
                app.panel.searched = text;
            }
            cmds.extend(panel::input(app, Input::Show(Screen::Search(Scope::Everywhere))));
        }
        Msg::Confirm => cmds.extend(confirm(app)),
        Msg::Send { conversation, text } => cmds.extend(sending::send(app, conversation, &text)),
        Msg::SendLong(conversation) => sending::ask_about_long_text(app, conversation),
        Msg::TooLong => app.notice = Some(strings::PASTE_TOO_LONG.to_owned()),
        Msg::Left => cmds.extend(app.drafts.save()),
        Msg::Typed { conversation, text, caret } => cmds.extend(typed(app, conversation, &text, caret)),
        msg => cmds.extend(in_chat(app, msg)),
    }
}

/// Takes the model of a driver that has started.
fn started(app: &mut App, model: Model, cmds: &mut Vec<Cmd>) {
    let shown = composer::text(app).to_owned();
    app.drafts.load(model.drafts.clone());
    app.model = model;
    app.is_started = true;
    // A browser's worker may send the model again, without the history that was fetched.
    let open = app.chat.as_ref().map(|chat| chat.id).filter(|id| app.model.conversations.contains_key(id));
    app.chat = open.map(|id| Chat::open(&app.model, id));
    cmds.extend(open.map(|_| Cmd::ShowChat));
    for id in BTreeSet::from_iter(app.model.drafts.keys().copied().chain(open)) {
        composer::restore(app, id);
    }
    cmds.extend(
        open.filter(|_| composer::text(app) != shown)
            .map(|id| Cmd::Write { conversation: id, text: composer::text(app).into() }),
    );
    // A new driver knows neither.
    (app.watched, app.viewed) = (Vec::new(), None);
    app.server = None;
    app.policy = None;
    app.login.restart(app.model.account.is_none() && app.is_signup_open());
    app.login.is_loading = app.model.account.is_none() && app.about.is_none();
    cmds.extend(app.model.account.is_none().then(login::ask_about));
    app.wants_login = app.model.link.state != LinkState::Online;
}

fn model_changed(app: &mut App, deltas: &[Delta], cmds: &mut Vec<Cmd>) {
    cmds.extend(adopt_drafts(app, deltas));
    let was_online = app.model.link.state == LinkState::Online;
    let membership_before = membership(app);
    cmds.extend(sending::refused_edits(app, deltas));
    changed(app, deltas);
    panel::search::changed(app, deltas);
    cmds.extend(files::cancel_evicted(app, deltas));
    let mut notifier = std::mem::take(&mut app.notifier);
    cmds.extend(notifier.changed(app, deltas));
    app.notifier = notifier;
    let is_back = !was_online && app.model.link.state == LinkState::Online;
    if is_back {
        cmds.extend(ask_again(app));
    }
    let is_outdated = is_back || membership(app) != membership_before || panel::search::is_list_outdated(app, deltas);
    cmds.extend(panel::changed(app, is_outdated));
}

fn connect(app: &mut App, link: String, cmds: &mut Vec<Cmd>) {
    app.server = Some(String::new());
    // The new driver has another model, and the settings page would hide a notice about the link.
    (app.chat, app.tab, app.about) = (None, Tab::Chats, None);
    cmds.extend(end_search(app));
    let host = link.trim().split_once("://").map_or(link.trim(), |(_, rest)| rest);
    host.split(['/', '#']).next().unwrap_or_default().clone_into(&mut app.wanted);
    cmds.extend(app.drafts.save());
    cmds.push(Cmd::Connect(link));
}

/// Closes a conversation if it is open, and sends a write that opening it would undo.
fn put_away(app: &mut App, id: u64, write: Command) -> Cmd {
    if app.chat.as_ref().is_some_and(|chat| chat.id == id) {
        uncover(app);
    }
    Cmd::Ask(write, Purpose::ReportFailure)
}

/// Opens the conversation `step` rows further down the list.
fn open_neighbour(app: &mut App, step: i32, cmds: &mut Vec<Cmd>) {
    let ids = conversations::listed(app);
    let at = app.chat.as_ref().and_then(|chat| ids.iter().position(|&id| id == chat.id));
    let next = at.map_or(Some(0), |at| at.checked_add_signed(step as isize));
    if let Some(&id) = next.and_then(|next| ids.get(next)) {
        cmds.extend(open(app, id));
    }
}

fn open_person(app: &mut App, username: String, cmds: &mut Vec<Cmd>) {
    match app.model.direct(&username).map(|found| found.id) {
        Some(id) => cmds.extend(open(app, id)),
        None => {
            // Whatever the user types next is not meant for the open conversation.
            cmds.extend(sending::stop_typing(app));
            uncover(app);
            let purpose = Purpose::Opening(username.clone());
            cmds.push(ask_to_open(app, Command::OpenConversation { username }, purpose));
        }
    }
}

/// Values that change when the members of the open room do: its size, the user's role, and the number of the newest
/// notice in memory.
fn membership(app: &App) -> Option<(u64, Role, Option<u64>)> {
    app.panel.screen().filter(|screen| screen.is_of_chat())?;
    let found = app.model.conversations.get(&app.chat.as_ref()?.id)?;
    let notice = found.messages.values().rfind(|message| message.notice.is_some());
    found.room.as_ref().map(|room| (room.settings.size, room.role, notice.map(|notice| notice.number)))
}

/// Adopts the drafts of other tabs. Returns the command that shows the one of the open conversation.
fn adopt_drafts(app: &mut App, deltas: &[Delta]) -> Option<Cmd> {
    let mut shown = None;
    for delta in deltas {
        if let &Delta::Draft { conversation, ref draft } = delta
            && app.drafts.adopt(conversation, draft)
        {
            composer::restore(app, conversation);
            if app.chat.as_ref().is_some_and(|chat| chat.id == conversation) {
                shown = Some(Cmd::Write { conversation, text: composer::text(app).to_owned() });
            }
        }
    }
    shown
}

fn changed(app: &mut App, deltas: &[Delta]) {
    let mut room = app.chat.as_ref().and_then(|chat| Some((chat.id, app.model.room(chat.id)?.settings.name.clone())));
    for delta in deltas {
        presence::handle_delta(app, delta);
        app.model.apply(delta);
    }
    // Pages of history that another tab of a browser has fetched arrive here too.
    app.model.trim(app.chat.as_ref().map(|chat| chat.id));
    for delta in deltas {
        match *delta {
            Delta::RoomRemoved { conversation } => {
                app.drafts.forget(conversation);
                if room.take_if(|(id, _)| *id == conversation).is_some() {
                    (app.chat, app.prompt) = (None, None);
                }
            }
            // The room stays in the model if it has unsent messages, but its history is gone.
            Delta::Conversation(Summary { conversation: id, gone: true, .. })
                if room.as_ref().is_some_and(|room| room.0 == id) =>
            {
                (app.chat, app.prompt) = (Some(Chat { id, ..Chat::default() }), None);
            }
            _ => {}
        }
    }
    // These also take a room out of the model, although nobody has deleted it.
    let is_reset = deltas.iter().any(|delta| matches!(delta, Delta::Wipe | Delta::OrphanHistory));
    if let Some((id, name)) = room.filter(|(id, _)| !is_reset && !app.model.conversations.contains_key(id)) {
        (app.chat, app.prompt) = (None, None);
        app.drafts.forget(id);
        app.notice = Some(strings::room_deleted_notice(&name));
    }
    if deltas.iter().any(|delta| matches!(delta, Delta::Wipe)) {
        app.chat = None;
        app.drafts = Drafts::default();
        app.submitted.clear();
        app.unfinished.clear();
        app.positions.clear();
        app.tab = Tab::Chats;
        app.prompt = None;
        app.search = Search::default();
        app.panel.codes.clear();
        app.settings = Settings {
            theme: app.settings.theme,
            system_theme: app.settings.system_theme,
            notifications: app.settings.notifications,
            ..Settings::default()
        };
        app.panel.searched.clear();
    }
    let was_orphaned = deltas.iter().any(|delta| matches!(delta, Delta::OrphanHistory));
    if was_orphaned {
        app.unfinished.clear();
        app.positions.clear();
        // Their ids may now mean other conversations. The captions are in the drafts on disk.
        app.submitted.clear();
        app.drafts.forget_captions();
        app.notice = Some(strings::HISTORY_ORPHANED.to_owned());
    }
    let is_online = app.model.link.state == LinkState::Online;
    // A user who is logged out later keeps on reading. The banner shows the logout.
    app.wants_login &= !is_online;
    let Some(chat) = &mut app.chat else { return };
    if was_orphaned {
        *chat = Chat { id: chat.id, ..Chat::default() };
    }
    if is_online && deltas.iter().any(|delta| matches!(delta, Delta::Link(_))) {
        chat.history_unavailable = false;
        chat.missing_quotes.retain(|_, why| *why != Missing::Offline);
    }
    chat.refresh(&app.model);
    // A user who has written here, on any device, has seen the new messages.
    let me = app.model.me();
    for delta in deltas {
        if let Delta::Message { conversation, message, source: MessageSource::Stream } = delta
            && *conversation == chat.id
            && message.sender == me
        {
            chat.new_from = None;
        }
    }
}

fn enter(app: &mut App, username: &str, nickname: String, password: &str) -> Option<Cmd> {
    if !app.login_view().can_submit {
        return None;
    }
    if let Some(retry) = app.login.retry_lookup() {
        return Some(retry);
    }
    if login::steps::applies(app) {
        return login::steps::submit(app, username, password);
    }
    let reset = app.login.reset_of().map(|person| person.username.clone());
    let username = reset.as_deref().unwrap_or(username.trim());
    app.login.error = app.login.check(username, password, app.password_length());
    if app.login.error.is_some() {
        return None;
    }
    app.login.waiting = true;
    app.login.steps.entered = Credentials::new(Method::Password, username, password);
    let (username, password) = (username.to_owned(), Password::of(password));
    let command = match (app.login.code(), app.login.is_signup) {
        (Some(code), _) if reset.is_some() => Command::Reset { code, username, password },
        (invitation, true) => Command::SignUp { username, nickname: nickname.trim().to_owned(), password, invitation },
        (_, false) => Command::LogIn { username, password },
    };
    Some(Cmd::Ask(command, Purpose::Login))
}

/// Repeats requests for what is on the screen, if they failed without a connection.
fn ask_again(app: &mut App) -> Vec<Cmd> {
    let mut cmds =
        vec![panel::admin::ask_policy(), login::ask_about(), Cmd::Ask(Command::security(), Purpose::Security)];
    cmds.extend(files::retry_offline(app));
    if app.search.failure.is_some() {
        cmds.extend(search(app));
    }
    if app.tab == Tab::Settings && app.settings.devices.is_empty() {
        cmds.push(Cmd::Ask(Command::devices(), Purpose::Devices));
    }
    cmds
}

/// Handles an input for the open conversation.
fn in_chat(app: &mut App, msg: Msg) -> Vec<Cmd> {
    let Some(chat) = &mut app.chat else { return Vec::new() };
    let conversation = chat.id;
    let found = app.model.conversations.get(&conversation);
    let (messages, last) = (found.map(|found| &found.messages), found.map_or(0, |found| found.last_number));
    match msg {
        Msg::Seen(upto) => {
            let Some(found) = found else { return Vec::new() };
            let upto = upto.min(chat.readable(found));
            if app.has_focus && upto > found.read(app.model.me()) {
                return vec![Cmd::Ask(Command::MarkRead { conversation, upto }, Purpose::Nothing)];
            }
        }
        Msg::Viewing { first, last } => chat.evict_distant(&mut app.model, first, last),
        Msg::Need { before } if chat.can_fetch() => {
            return vec![fetch(chat, before)];
        }
        Msg::Newest if !chat.loaded.covers(last, last) && chat.fetching_before.is_none() => {
            return vec![fetch(chat, 0), Cmd::ShowNewest];
        }
        Msg::Newest => return vec![Cmd::ShowNewest],
        Msg::Expand(number) => {
            let is_long = messages::show_more(app, RowId::Message(number)).is_some();
            app.chat.iter_mut().for_each(|chat| _ = chat.expanded.insert(number));
            return Vec::from_iter(is_long.then_some(Cmd::ShowMessage(number)));
        }
        Msg::FirstNew => return vec![Cmd::ShowNew],
        Msg::StartSelection(first) => {
            chat.selecting = true;
            chat.selected.extend(first);
        }
        Msg::Toggle(number) => {
            chat.selecting = true;
            if !chat.selected.remove(&number) {
                chat.selected.insert(number);
            }
        }
        Msg::CopySelected => {
            let numbers = std::mem::take(&mut chat.selected);
            chat.end_selection();
            let texts: Vec<_> = numbers.into_iter().filter_map(|one| app.shown(RowId::Message(one))?.text()).collect();
            return vec![Cmd::Copy(texts.join("\n"))];
        }
        Msg::DeleteSelected | Msg::DeleteOne(_) => {
            let may_delete = |message: &Message| rooms::may_delete(&app.model, conversation, message);
            let is_allowed = |number: &u64| messages.and_then(|all| all.get(number)).is_some_and(may_delete);
            let wanted = match msg {
                Msg::DeleteOne(number) => vec![number],
                _ => chat.selected.iter().copied().collect(),
            };
            let allowed: Vec<_> = wanted.into_iter().filter(is_allowed).collect();
            match allowed.len() {
                0 if app.model.room(conversation).is_some() && rooms::open(app).is_none() => {
                    app.notice = Some(strings::ONLY_MEMBERS_DELETE.to_owned())
                }
                0 => app.notice = Some(strings::ONLY_OWN_MESSAGES.to_owned()),
                1..=ITEMS_PER_REQUEST_MAX => app.open_prompt(Confirmation::Delete(allowed)),
                _ => app.notice = Some(strings::too_many_to_delete(&ITEMS_PER_REQUEST_MAX)),
            }
        }
        Msg::Clear => app.open_prompt(Confirmation::Clear(last)),
        Msg::RemoveRoom => {
            let has_unsent =
                app.model.outgoing(conversation).next().is_some() || !app.drafts.of(conversation).is_empty();
            app.open_prompt(Confirmation::RemoveRoom { has_unsent });
        }
        Msg::Resend(key) => return sending::resend(app, conversation, key),
        Msg::Rewrite(key) => {
            if let Some(Write::Send { text, references, .. }) =
                app.model.outbox.get(&key).map(|outgoing| &outgoing.write)
            {
                let is_visible = found.is_some_and(|found| references.reply_to > found.cleared);
                chat.composing = if is_visible { Composing::Reply(references.reply_to) } else { Composing::New };
                chat.chosen.extend(&references.mentions);
                let text = text.clone();
                let mut cmds = sending::append_to_draft(app, conversation, &text);
                cmds.push(Cmd::Ask(Command::Discard { key }, Purpose::ReportFailure));
                return cmds;
            }
        }
        _ => {}
    }
    Vec::new()
}

/// Requests the page of history below `before`, or the newest page for 0.
fn fetch(chat: &mut Chat, before: u64) -> Cmd {
    chat.fetching_before = Some(before);
    let conversation = chat.id;
    // A step of a backlog is shorter than a page, and the messages before it need not come again.
    let from = before.saturating_sub(PAGE).max(1);
    let missing = chat.loaded.missing(from, before.saturating_sub(1)).next();
    let limit = missing.filter(|&(first, _)| first > from).map_or(PAGE, |(first, _)| before - first);
    Cmd::Ask(Command::History { conversation, before, limit }, Purpose::History { conversation, before })
}

fn confirm(app: &mut App) -> Vec<Cmd> {
    // Parts of a text destroy nothing, so they may be sent as fast as somebody types.
    if app.prompt.as_ref().is_some_and(Confirmation::is_destructive) && app.is_too_soon() {
        return Vec::new();
    }
    let Some(prompt) = app.prompt.take() else { return Vec::new() };
    let conversation = app.chat.as_ref().map_or(0, |chat| chat.id);
    let command = match prompt {
        Confirmation::Delete(numbers) => {
            app.chat.iter_mut().for_each(Chat::end_selection);
            Command::delete(conversation, numbers)
        }
        Confirmation::Clear(upto) => Command::clear(conversation, upto),
        Confirmation::RemoveRoom { .. } => Command::RemoveRoom { conversation },
        Confirmation::LogOut { .. } => return vec![Cmd::Ask(Command::LogOut, Purpose::ReportFailure)],
        Confirmation::AsFile => return files::attach_text(app, conversation),
        Confirmation::Parts(_) => return sending::send_parts(app, conversation),
    };
    vec![Cmd::Ask(command, Purpose::ReportFailure)]
}

fn typed(app: &mut App, conversation: u64, text: &str, caret: usize) -> Vec<Cmd> {
    if app.chat.as_ref().is_none_or(|chat| chat.id != conversation) {
        app.drafts.write(conversation, text, app.now_ms);
        return Vec::new();
    }
    if composer::text(app) == text {
        return Vec::new();
    }
    let has_new_mention = text.matches('@').count() > composer::text(app).matches('@').count();
    composer::set_text(app, text);
    // A late answer must not take the user away in mid-sentence.
    (app.search.is_submitted, app.opening) = (false, None);
    let mut cmds = completion::typed(app, text, caret);
    // The list looks up a name that is being typed, but not those that were pasted.
    if has_new_mention && !text[..text.floor_char_boundary(caret)].ends_with('@') && rooms::open(app).is_some() {
        cmds.extend(crate::mentions::lookups(conversation, text).map(|lookup| Cmd::Ask(lookup, Purpose::Nothing)));
    }
    if text.is_empty() {
        cmds.extend(sending::stop_typing(app));
    } else if app.now_ms >= app.typing_until_ms && !app.chat.as_ref().is_some_and(Chat::is_editing) {
        app.typing_until_ms = app.now_ms + TYPING_REPEAT_MS;
        cmds.push(Cmd::Ask(Command::Typing { conversation, on: true }, Purpose::Nothing));
    }
    cmds
}

/// Sets the users whose presence is needed, which are those on the panel or under People, and the members of the first
/// conversations in the list.
fn watch(app: &mut App, cmds: &mut Vec<Cmd>) {
    if app.page() != Page::Main {
        return;
    }
    let me = app.model.me();
    let listed = conversations::in_order(&app.model);
    let members = listed.iter().filter_map(|id| app.model.conversations.get(id)).flat_map(|one| one.members.keys());
    // Somebody in several conversations counts once.
    let mut seen = BTreeSet::new();
    let mut is_new = |user: &u64| *user != me && !is_orphaned(*user) && seen.insert(*user);
    let mut wanted: Vec<_> = members.copied().filter(&mut is_new).take(ITEMS_PER_REQUEST_MAX).collect();
    // The last page is the one that the user has just asked for.
    let found = app.search.people.iter().rev().map(|person| person.user);
    wanted.extend(app.panel.members().chain(found).filter(is_new).take(WATCHED_MAX - wanted.len()));
    wanted.sort_unstable();
    if wanted != app.watched {
        app.watched.clone_from(&wanted);
        cmds.push(Cmd::Ask(Command::Watch(wanted), Purpose::Nothing));
    }
}
