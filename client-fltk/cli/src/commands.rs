//! Implementation of the subcommands.

use std::io::{self, IsTerminal, Write as _};
use std::time::Duration;

use client_core::app::describe::conversations::{in_order, is_begun, is_pinned, pin};
use client_core::command::Credentials;
use client_core::command::{Answer, Command, ListedDevice, Lost};
use client_core::format::mention_signs;
use client_core::link::Link;
use client_core::mentions;
use client_core::model::{
    Attachment, BLOCKED_MESSAGE, LinkState, Model, References, Role, Target, Write, WriteState, is_orphaned,
    reset_warning,
};
use client_core::sanitize::{for_line, for_terminal};
use client_native::net::driver::Settings;
use client_native::net::files::Outbox;
use wire::limits::{MESSAGES_PER_REPLY_MAX, VIEW_LIMIT_MAX};
use wire::names::collide;
use wire::v2::Code;
use wire::v2::request::Method;

use crate::client::Client;
use crate::output::CHAT;
use crate::output::{Output, warn};
use crate::password::Source;
use crate::show::{self, Screen, listed, local};
use crate::who::{Who, room_hint};
use crate::{
    AccountCommand, ChatCommand, CliError, DevicesCommand, OutboxCommand, admin, alarm, blocks, files, input, invited,
    json, messaging, room, sign_in, tail,
};

/// Time to wait for the echo of a stored message. If the connection breaks, the echo arrives on the next one.
const ECHO_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn run(
    command: ChatCommand,
    mut settings: Settings,
    secrets: &Source,
    timeout: Duration,
    out: &mut Output,
) -> Result<(), CliError> {
    let has_code = settings.link.as_ref().is_some_and(|link| link.code.is_some());
    if matches!(command, ChatCommand::Reset | ChatCommand::Login { name: None, .. })
        && !has_code
        && io::stdin().is_terminal()
    {
        settings.link = Some(invited::prompt_for_link()?);
    }
    if settings.plaintext_any && settings.link.as_ref().is_some_and(is_readable_by_others) {
        warn("WARNING: without TLS, anybody on the network path can read the password and every message");
    }
    let open_sharing = |shares_profile| {
        let mut client = Client::open(Settings { shares_profile, ..settings.clone() }, timeout)?;
        client.passwords.stdin = secrets.stdin;
        Ok::<_, CliError>(client)
    };
    let open = || open_sharing(false);
    let connected = || {
        let mut client = open()?;
        client.connect()?;
        Ok::<_, CliError>(client)
    };
    let open_exclusive = |settings| {
        let mut client = Client::open_exclusive(settings, timeout)?;
        client.passwords.stdin = secrets.stdin;
        Ok::<_, CliError>(client)
    };
    let exclusive = || open_exclusive(settings.clone());
    let for_login = || open_exclusive(Settings { waits_for_command: true, ..settings.clone() });
    let unsent_files = Outbox::of_profile(&settings.directory.clone().unwrap_or_default());
    let code = settings.link.as_ref().and_then(|link| link.code.as_ref());
    match command {
        ChatCommand::Signup { name, nickname } => {
            if let Some(code) = code {
                invited::check_invitation(&mut exclusive()?, code)?;
            }
            let password = secrets.new_one("SAMIRA_PASSWORD", invited::password_length(&mut exclusive()?)?)?;
            let nickname = nickname.unwrap_or_default();
            let invitation = code.cloned();
            enter(for_login()?, Command::SignUp { username: name, nickname, password, invitation }, out)?;
        }
        ChatCommand::Reset => {
            let code = code.ok_or_else(|| CliError::Usage(NO_RESET_LINK.to_owned()))?;
            let username = invited::account_to_reset(&mut exclusive()?, code)?;
            if !out.json {
                warn(format_args!("this sets the password of {}, and logs out all its devices", for_line(&username)));
            }
            let password = secrets.new_one("SAMIRA_PASSWORD", invited::password_length(&mut exclusive()?)?)?;
            enter(for_login()?, Command::Reset { code: code.clone(), username, password }, out)?;
        }
        ChatCommand::Login { name: None, .. } => {
            let code =
                code.ok_or_else(|| CliError::Usage("give a user name, or a login link with --connect".to_owned()))?;
            enter(for_login()?, Command::SignIn(Credentials::new(Method::Link, "", code.as_str())), out)?;
        }
        ChatCommand::Login { name: Some(name), directory: true, own_name } => {
            let mut credentials =
                Credentials::new(Method::Directory, &name, &secrets.read("Directory password: ", "SAMIRA_PASSWORD")?);
            credentials.name = own_name.unwrap_or_default();
            if let Some(code) = code
                && invited::look_up(&mut exclusive()?, code)?.person.is_some()
            {
                credentials.invitation = code.as_str().to_owned();
            }
            enter(for_login()?, Command::SignIn(credentials), out)?;
        }
        ChatCommand::TwoFactor { state } => {
            let mut client = exclusive()?;
            client.connect()?;
            sign_in::two_factor(client, state.map(|state| state == "on"), out)?;
        }
        ChatCommand::Devices { command: Some(DevicesCommand::Link) } => sign_in::link(connected()?, out)?,
        ChatCommand::Login { name: Some(name), .. } => {
            let password = secrets.known("Password: ", "SAMIRA_PASSWORD")?;
            enter(for_login()?, Command::LogIn { username: name, password }, out)?;
        }
        ChatCommand::Logout { discard } => {
            let mut client = exclusive()?;
            // A logout works without a server too. Then the device stays in the account's list.
            let reached = match client.connect_unless(client.model.account.is_some()) {
                Err(_) if client.model.is_revoked() => false,
                why_not => why_not?.is_none(),
            };
            if !discard {
                if reached {
                    // The connection sends the messages that waited for it.
                    client.wait(|client| Ok(unsent(&client.model) == 0))?;
                }
                let count = unsent(&client.model);
                if count > 0 {
                    return Err(CliError::Refused(format!(
                        "{count} not sent yet, and a logout would delete them: `{CHAT} outbox` lists them, `{CHAT} logout --discard` logs out anyway"
                    )));
                }
                let count = client.model.orphaned().count();
                if count > 0 {
                    return Err(CliError::Refused(format!(
                        "{count} conversations marked \"(kept here)\" may be on this device alone, and a logout would delete them: `{CHAT} \
                    conversations` lists them, `{CHAT} history '#NUMBER'` prints one, `{CHAT} logout --discard` logs out anyway"
                    )));
                }
            }
            let is_revoked = client.model.is_revoked();
            client.ask(Command::LogOut)?;
            if !reached && !is_revoked {
                warn(format!(
                    "no server was reached: log this device out from another one with `{CHAT} devices revoke`"
                ));
            }
            out.done("logged out; local data deleted");
        }
        ChatCommand::Send { who, text, strip_controls, queue, reply_to, file, file_name, original } => {
            if text == ["-"] && file.iter().any(|path| files::is_stdin(path)) {
                return Err(CliError::Usage("standard input can be the text or a file, but not both".to_owned()));
            }
            // Before the profile is opened, because the writer of the pipe may be another `chat`.
            let has_text = file.is_empty() || !text.is_empty();
            let text = if has_text { input::message(&text, strip_controls)? } else { String::new() };
            let mut sources = files::open(&file, file_name.as_deref())?;
            let mut client = open()?;
            files::check_sizes(&mut client, &mut sources, queue)?;
            let files = files::attach(&unsent_files, sources, original)?;
            send(client, &who, (text, files), (queue, reply_to), out)?;
        }
        ChatCommand::Get { who, number, output } => files::get(connected()?, &who, number, &output, out)?,
        ChatCommand::Tail { who, keep_unread, after } => {
            tail::run(|| open_sharing(true), who.as_deref(), after, keep_unread, out)?;
        }
        ChatCommand::Ack { who, number } => tail::acknowledge(open()?, &who, number, out)?,
        ChatCommand::History { who, number, before } => history(open()?, &who, number, before, out)?,
        ChatCommand::Messaging(command) => messaging::run(connected()?, command, out)?,
        ChatCommand::Users { pattern } => {
            let mut client = connected()?;
            for person in client.users(&pattern)? {
                out.either(&json::person(&person), &listed(&client.model.profile(&person)));
            }
        }
        ChatCommand::Room { command } => room::run(command, open()?, out)?,
        ChatCommand::Alarm { command } => alarm::run(command, open_sharing, out)?,
        ChatCommand::Conversations => conversations(open()?, out)?,
        ChatCommand::Read { who } => {
            let mut client = connected()?;
            let (conversation, upto) = client.conversation(&who).map(|found| (found.id, found.last_number))?;
            if client.model.is_marked_unread(conversation) {
                client.write(Command::mark_unread(conversation, false, client.model.me()))?;
            }
            client.ask(Command::MarkRead { conversation, upto })?;
            let acknowledged =
                client.wait(|client| Ok(client.model.receipts_due().all(|(due, _)| due != conversation)))?;
            if !acknowledged {
                return Err(client.unreachable());
            }
            out.done("read");
        }
        ChatCommand::Pin { who, number } => set_pinned(connected()?, &who, number, true, out)?,
        ChatCommand::Unpin { who, number } => set_pinned(connected()?, &who, number, false, out)?,
        ChatCommand::Delete { who, numbers } => {
            let mut client = connected()?;
            let conversation = client.conversation(&who)?.id;
            if let Answer::Count(count) = client.write(Command::delete(conversation, numbers))? {
                out.either(&json::count("deleted", count), &format!("{} deleted", show::count(count, "message")));
            }
        }
        ChatCommand::Block { name } => blocks::block(connected()?, &name, out)?,
        ChatCommand::Unblock { name } => blocks::unblock(connected()?, &name, out)?,
        ChatCommand::Blocked => blocks::list(connected()?, out)?,
        ChatCommand::Report { who, words, file } => {
            let mut sources = files::open(&file, None)?;
            let mut client = connected()?;
            files::check_sizes(&mut client, &mut sources, false)?;
            blocks::report(client, &who, &words, &files::attach(&unsent_files, sources, false)?, out)?;
        }
        ChatCommand::Export => export(connected()?, out)?,
        ChatCommand::Admin { command } => admin::run(command, connected()?, out)?,
        ChatCommand::Devices { command: None } => {
            if let Answer::Devices(devices) = connected()?.ask(Command::devices())? {
                devices.iter().for_each(|device| out.either(&json::device(device), &device_line(device)));
            }
        }
        ChatCommand::Devices { command: Some(DevicesCommand::Revoke { id }) } => {
            connected()?.ask(Command::Revoke { device: id })?;
            out.done("logged out");
        }
        ChatCommand::Devices { command: Some(DevicesCommand::Add { account, name }) } => {
            let login = Command::LogIn { username: account, password: secrets.known("Password: ", "SAMIRA_PASSWORD")? };
            let (device, key) = crate::board::add(Settings { device_name: name, ..settings }, login, timeout)?;
            out.either(&serde_json::json!({ "device": device, "key": &*key }), &key);
        }
        ChatCommand::Nickname { text } => {
            let mut client = connected()?;
            client.write(Command::nickname(&text))?;
            out.done("changed");
        }
        ChatCommand::Limit { number } => {
            if number == 0 || number > u64::from(VIEW_LIMIT_MAX) {
                return Err(CliError::Usage(format!("the limit must be from 1 to {VIEW_LIMIT_MAX}")));
            }
            let mut client = connected()?;
            client.write(Command::view_limit(number))?;
            out.done("changed");
        }
        ChatCommand::Passwd => {
            let mut client = exclusive()?;
            client.connect()?;
            let has_factor = client.security()?.second_factor;
            let old = secrets.known("Password: ", "SAMIRA_PASSWORD")?;
            let new = secrets.new_one("SAMIRA_NEW_PASSWORD", invited::password_length(&mut client)?)?;
            client.ask(Command::ChangePassword { old, new })?;
            out.done(if has_factor {
                "changed; all devices were logged out, so log in again"
            } else {
                "changed; all other devices were logged out, and this one has a new login"
            });
        }
        ChatCommand::Account { command: AccountCommand::Delete { yes } } => {
            let mut client = exclusive()?;
            client.connect()?;
            delete_account(client, secrets, yes, out)?;
        }
        ChatCommand::Outbox { command: None } => outbox(open()?, out)?,
        ChatCommand::Outbox { command: Some(OutboxCommand::Send { number }) } => {
            let mut client = connected()?;
            let refused = client.model.outbox.get(&number).filter(|it| matches!(it.state, WriteState::Refused(_)));
            let missing = || CliError::Refused(format!("there is no such refused message: `{CHAT} outbox` lists them"));
            let write = refused.ok_or_else(missing)?.write.clone();
            let ticket = client.send(Command::Resend { key: number, write })?;
            // It is not cancelled after a timeout, because the outbox has the only copy.
            if !files::wait_for_upload(&mut client, ticket, |client| Ok(client.has_answer(ticket)))? {
                return Err(CliError::OutcomeUnknown(format!(
                    "{}. It stays in the outbox",
                    client.unreachable().text()
                )));
            }
            client.answer(ticket)?;
            out.done("sent");
        }
        ChatCommand::Outbox { command: Some(OutboxCommand::Discard { number }) } => {
            open()?.ask(Command::Discard { key: number })?;
            out.done("discarded");
        }
        ChatCommand::Status => status(open()?, out)?,
        ChatCommand::Completions { .. } => unreachable!("it runs before the settings are read"),
    }
    Ok(())
}

const NO_RESET_LINK: &str =
    "this needs a reset link: ask an administrator for one, and paste it at the prompt or set SAMIRA_CONNECT";

/// Number of messages in the outbox that may still be sent.
fn unsent(model: &Model) -> usize {
    model.outbox.values().filter(|outgoing| outgoing.write.is_send() && outgoing.is_unanswered()).count()
}

/// Lists the messages that wait or were refused. The outbox is on this device, so no server has to answer.
fn outbox(mut client: Client, out: &mut Output) -> Result<(), CliError> {
    if client.model.is_revoked() {
        // This fails, and the error has the reason.
        client.connect()?;
    }
    let model = &client.model;
    for outgoing in model.outbox.values() {
        let Write::Send { to, text, references } = &outgoing.write else { continue };
        let text = &client_core::model::Text(references.text_with(text));
        let to = match to {
            Target::Conversation(id) if model.room(*id).is_some() => format!("#{}", model.title(*id)),
            Target::Conversation(id) => model.title(*id),
            Target::Username(username) | Target::Account { username, .. } => format!("@{username}"),
        };
        let (state, why) = match &outgoing.state {
            WriteState::Queued => ("queued", ""),
            WriteState::Sent | WriteState::Overtaken => ("sent", "not answered yet"),
            WriteState::Stored { .. } | WriteState::Applied => ("stored", ""),
            WriteState::Refused(refusal) => ("refused", &*refusal.text),
        };
        if out.json {
            out.object(&json::outgoing(outgoing.key, &to, (state, why), text));
            continue;
        }
        let why = if why.is_empty() { String::new() } else { format!(": {}", for_line(why)) };
        out.line(&format!("{:<4} to {}  {}  ({state}{why})", outgoing.key, for_line(&to), beginning(text)));
    }
    Ok(())
}

/// Beginning of a text, short enough for one line of a list.
fn beginning(text: &str) -> String {
    for_terminal(&client_core::files::with_extensions_first(text))
        .lines()
        .next()
        .unwrap_or_default()
        .chars()
        .take(40)
        .collect()
}

fn is_readable_by_others(link: &Link) -> bool {
    link.pin.is_none() && link.addresses.iter().any(|address| !address.is_loopback())
}

fn enter(mut client: Client, ask: Command, out: &mut Output) -> Result<(), CliError> {
    let before = client.model.account.as_ref().map(|account| account.user);
    let chosen_name = if let Command::SignIn(credentials) = &ask { credentials.name.clone() } else { String::new() };
    let signs_up = matches!(ask, Command::SignUp { .. });
    sign_in::log_in(&mut client, ask, out).map_err(|error| match error {
        // A node was reached, so the request may still commit.
        CliError::Unreachable(why) if signs_up && !client.model.link.address.is_empty() => CliError::Unreachable(
            format!("{why}. The account may still be created: if its name is taken next time, use `{CHAT} login`"),
        ),
        other => other,
    })?;
    if client.model.reset_ms != 0 {
        warn(reset_warning(&show::date_and_time(client.model.reset_ms)));
    }
    client.connect()?;
    if !chosen_name.is_empty() && client.model.account.as_ref().is_some_and(|own| !collide(&chosen_name, &own.username))
    {
        warn("--as was ignored: it applies only to a first login whose usual user name is not available");
    }
    let waiting = client.model.outbox.values().filter(|outgoing| outgoing.needs_confirmation()).count();
    if waiting > 0 {
        warn(format_args!(
            "{} could not be sent because this device was logged out: `{CHAT} outbox` lists them, `{CHAT} outbox \
                           send NUMBER` sends one",
            show::count(waiting as u64, "message")
        ));
    }
    if out.json {
        out.object(&json::status(&client.model));
        return Ok(());
    }
    let account = client.model.account.clone().unwrap_or_default();
    let lock = if client.model.link.encrypted { "encrypted" } else { "not encrypted" };
    let address = for_line(&client.model.link.address);
    let role = if account.admin { ", an administrator," } else { "" };
    let stale = match client.model.link.stale {
        // The device in the profile stays valid without a majority.
        true if before == Some(account.user) => "; no majority answers: reading only",
        true => "; no majority answers: reading only, and not remembered: log in again once it does",
        false => "",
    };
    out.line(&format!(
        "logged in as {}{role} at {address} ({lock}); {} unread{stale}",
        for_line(&account.username),
        client.model.unread_total()
    ));
    Ok(())
}

/// Error text for a message that was refused. An empty reason means that there is nobody of that name.
fn refused(model: &Model, who: &str, why: &str) -> String {
    match room_hint(model, who) {
        Some(hint) if why.is_empty() => format!("there is no user called {who}: {hint}"),
        Some(hint) => format!("{why}; {hint}"),
        None if why.is_empty() => format!("there is no user called {who}: `{CHAT} users` lists them"),
        None => why.to_owned(),
    }
}

fn send(
    mut client: Client,
    who: &str,
    (text, files): (String, Vec<Attachment>),
    (queue, reply_to): (bool, Option<u64>),
    out: &mut Output,
) -> Result<(), CliError> {
    if client.model.account.is_none() {
        // This fails, and the error has the reason.
        client.connect()?;
    }
    if matches!(Who::parse(who)?, Who::Room(_)) {
        // Only this device resolves the names of rooms, and they may have changed since it last synced.
        let is_known = client.target(who).is_ok();
        if !(queue && is_known) {
            client.connect_unless(is_known)?;
        }
    }
    let needs_server = if queue {
        // Only a server knows all members of a room, so even a queued message asks for a name that this device does not know.
        client.conversation(who).is_ok_and(|found| {
            found.room.is_some() && !mentions::resolve(&client.model, found.id, &text, &[]).unreached.is_empty()
        })
    } else {
        reply_to.is_some() || mention_signs(&text).next().is_some()
    };
    if needs_server {
        client.connect_unless(true)?;
    }
    let to = match reply_to {
        Some(_) => Target::Conversation(client.conversation(who)?.id),
        None => client.target(who)?,
    };
    let conversation = client.conversation(who).ok().map(|found| found.id);
    let mut mentions = conversation.map(|id| messaging::mentioned(&mut client, id, &text)).unwrap_or_default();
    if let Some((conversation, number)) = conversation.zip(reply_to) {
        messaging::drop_echoed_mention_of_everybody(&mut client, conversation, number, &mut mentions);
    }
    let references = References { reply_to: reply_to.unwrap_or(0), mentions, files, ..References::default() };
    let ticket = client.send(Command::Write(Write::Send { to: to.clone(), text: text.into(), references }))?;
    if queue {
        let kept = client.wait(|client| Ok(client.has_answer(ticket) || client.key(ticket).is_some()))?;
        if client.has_answer(ticket) {
            client.answer(ticket)?;
        } else if !kept {
            return Err(client.unreachable());
        }
        out.done("queued");
        return Ok(());
    }
    let answered = files::wait_for_upload(&mut client, ticket, |client| match &client.model.link.state {
        LinkState::LogInNeeded { why } if !client.has_answer(ticket) => {
            Err(CliError::NotLoggedIn(format!("{why}; the message waits in the outbox until `{CHAT} login NAME`")))
        }
        _ => Ok(client.has_answer(ticket)),
    })?;
    if !answered {
        return Err(client.give_up(ticket));
    }
    let is_retried = client.is_refused_with(ticket, Code::DiskFull);
    match client.answer(ticket) {
        Ok(Answer::Stored { conversation, number }) => {
            // The message comes back a moment later. Only then does the profile have it for good.
            // It is stored whatever happens meanwhile, so an error here must not make a script send it again.
            let key = client.key(ticket);
            let _ = client
                .wait_within(ECHO_TIMEOUT, |client| Ok(key.is_none_or(|key| !client.model.outbox.contains_key(&key))));
            let icon = crate::show::delivery_icon(client.model.delivery(conversation, number));
            out.either(&json::stored(conversation, number), &format!("{icon} #{number}"));
            Ok(())
        }
        Ok(_) => Ok(()),
        Err(stop) => {
            // The caller learns of the refusal here, so the message stays in the outbox only if it will be retried.
            if let Some(key) = client.key(ticket).filter(|_| !is_retried) {
                let _ = client.ask(Command::Discard { key });
            }
            if client.model.is_revoked() {
                client.connect()?;
            }
            Err(stop.map_refusal(|text| match &to {
                Target::Username(name) => refused(&client.model, name, text),
                _ => format!("not sent: {text}"),
            }))
        }
    }
}

fn history(mut client: Client, who: &str, number: u64, before: u64, out: &mut Output) -> Result<(), CliError> {
    client.connect_or_use_local()?;
    // Messages that the servers have lost can still be read.
    let kept = || client.model.orphaned_with(who.trim_prefix('@'));
    let conversation = client.conversation(who).or_else(|stop| kept().ok_or(stop))?.id;
    print_history(&mut client, conversation, number, before, out).map(drop)
}

/// Prints up to `number` messages below `before`, oldest first. Returns whether a majority has confirmed every page.
fn print_history(
    client: &mut Client,
    conversation: u64,
    number: u64,
    before: u64,
    out: &mut Output,
) -> Result<bool, CliError> {
    client.settle(&[conversation])?;
    let mut found = Vec::new();
    let mut next = before;
    let mut is_confirmed = true;
    while (found.len() as u64) < number {
        let limit = (number - found.len() as u64).min(MESSAGES_PER_REPLY_MAX as u64);
        let Answer::Messages { messages, more, stale, .. } =
            client.ask(Command::History { conversation, before: next, limit })?
        else {
            break;
        };
        let last_number = client.model.conversations.get(&conversation).map_or(0, |found| found.last_number);
        next = messages.last().map_or_else(|| page_start(next, limit, last_number), |last| last.number);
        found.extend(messages);
        is_confirmed &= !stale;
        if !more || next <= 1 {
            break;
        }
    }
    client.fetch_names(&found);
    let mut screen = Screen::new();
    for message in found.iter().rev() {
        screen.print(out, &client.model, conversation, message, false);
    }
    Ok(is_confirmed)
}

/// Prints the account, and then each conversation with its messages.
fn export(mut client: Client, out: &mut Output) -> Result<(), CliError> {
    out.json = true;
    out.object(&json::export(&client.model));
    for id in Vec::from_iter(client.model.conversations.keys().copied()) {
        let Some(found) = client.model.conversations.get(&id) else { continue };
        let is_local = is_orphaned(id) || found.is_left();
        out.object(&json::conversation(&client.model, found));
        if !print_history(&mut client, id, u64::MAX, 0, out)? && !is_local {
            return Err(CliError::Unreachable("the export is incomplete, because no majority answers".to_owned()));
        }
        // Only one conversation is in memory at a time.
        out.flush()?;
        client.model.trim(None);
    }
    Ok(())
}

/// Lowest number that a page of history is sure to cover. Paging continues there if all its messages are deleted.
fn page_start(before: u64, limit: u64, last_number: u64) -> u64 {
    let end = if (1..=last_number).contains(&before) { before } else { last_number.saturating_add(1) };
    end.saturating_sub(limit.min(MESSAGES_PER_REPLY_MAX as u64))
}

fn conversations(mut client: Client, out: &mut Output) -> Result<(), CliError> {
    client.connect_or_use_local()?;
    client.wait_for_room_settings()?;
    let rooms: Vec<_> = client.model.rooms().map(|(id, _)| id).collect();
    client.settle(&in_order(&client.model))?;
    let previews = rooms.iter().filter_map(|id| client.model.conversations.get(id)?.newest().cloned());
    client.fetch_names(&previews.collect::<Vec<_>>());
    let model = &client.model;
    for id in in_order(model).into_iter().filter(|&id| is_begun(model, id)) {
        let found = &model.conversations[&id];
        if out.json {
            out.object(&json::conversation(model, found));
            continue;
        }
        let unread = match model.unread(id) {
            0 => String::new(),
            _ if let count @ 1.. = model.mention_count(id) => format!(" ({} unread, @{count})", model.unread_label(id)),
            _ => format!(" ({} unread)", model.unread_label(id)),
        };
        let newest = model.newest_shown(found).map_or_else(String::new, |newest| match found.room {
            Some(_) if model.is_collapsed(id, newest) => format!("  [{BLOCKED_MESSAGE}]"),
            Some(_) => {
                format!("  {}: {}", show::quoted(&for_line(&model.name(newest.sender))), beginning(&newest.text))
            }
            None => format!("  {}", beginning(&newest.text)),
        });
        let state = match &found.room {
            Some(room) if room.role == Role::Banned => " (banned)",
            Some(room) if room.is_deleted() => " (deleted)",
            Some(room) if room.role == Role::Out => " (not a member)",
            Some(room) if room.settings.archived => " (archived)",
            _ => "",
        };
        // The view limit leaves a backlog until the first messages are read. The one shown may be part of it.
        let more = if found.unheld > 0 && found.room.is_none() {
            format!("  ({} not fetched yet)", found.unheld)
        } else {
            String::new()
        };
        let day = found.newest().filter(|_| is_orphaned(id)).and_then(|newest| local(newest.time_ms));
        let until = day.map_or_else(String::new, |day| format!(" until {}", day.format("%Y-%m-%d %H:%M")));
        let added =
            model.added_by(id).map_or_else(String::new, |user| format!(" ({} added you)", for_line(&model.name(user))));
        let pinned = if is_pinned(model, id) { " (pinned)" } else { "" };
        out.line(&format!("#{id:<4} {}{state}{pinned}{added}{until}{unread}{newest}{more}", show::title(model, id)));
    }
    Ok(())
}

fn set_pinned(
    mut client: Client,
    who: &str,
    number: Option<u64>,
    pinned: bool,
    out: &mut Output,
) -> Result<(), CliError> {
    let id = client.conversation(who)?.id;
    client.write(number.map_or_else(|| pin(id, pinned), |number| Command::pin_message(id, number, pinned)))?;
    out.done(if pinned { "pinned" } else { "unpinned" });
    Ok(())
}

fn device_line(device: &ListedDevice) -> String {
    let own = if device.own { "  this device" } else { "" };
    format!(
        "{:<12} {:<24} last seen {}{own}",
        device.device,
        for_line(&device.device_name),
        show::date_and_time(device.seen_ms)
    )
}

fn delete_account(mut client: Client, secrets: &Source, yes: bool, out: &mut Output) -> Result<(), CliError> {
    let password = secrets.known("Password: ", "SAMIRA_PASSWORD")?;
    let name = client.model.account.clone().unwrap_or_default().username;
    if !yes {
        let Answer::Lost(Lost { count: lost, webhooks, alarm_rooms, .. }) =
            client.ask(Command::DeleteAccount { password: password.clone(), confirm: false })?
        else {
            return Ok(());
        };
        if !alarm_rooms.is_empty() {
            warn(client_core::app::strings::alarm_rooms_lose_owner(&for_line(&alarm_rooms.join(", "))));
        }
        if !webhooks.is_empty() {
            warn(format_args!("these webhooks stop working: {}", for_line(&webhooks.join(", "))));
        }
        if !io::stdin().is_terminal() {
            return Err(CliError::Usage(
                "cannot prompt without a terminal: pass --yes to delete the account".to_owned(),
            ));
        }
        let kept = match client.model.orphaned().count() {
            0 => String::new(),
            count => format!(", and {count} conversations that only this device has"),
        };
        // The question works without its prompt too.
        let _ = write!(
            io::stderr(),
            "{lost} unread messages would be lost{kept}. Type the user name to delete the account: "
        );
        let mut typed = String::new();
        if io::stdin().read_line(&mut typed).is_err() || typed.trim() != name {
            return Err(CliError::Refused("nothing was deleted".to_owned()));
        }
    }
    match client.ask(Command::DeleteAccount { password, confirm: true })? {
        Answer::Lost(lost) if out.json => out.object(&json::count("account_deleted", lost.count)),
        _ => out.line(&format!("the account {} is deleted", for_line(&name))),
    }
    Ok(())
}

fn status(mut client: Client, out: &mut Output) -> Result<(), CliError> {
    let outcome = client.connect();
    let model = &client.model;
    if out.json {
        out.object(&json::status(model));
        return outcome;
    }
    if let Some(account) = &model.account {
        out.line(&format!("account        {} ({})", for_line(&account.username), for_line(&account.nickname)));
        if account.admin {
            out.line("role           administrator");
        }
        out.line(&format!("conversations  {}, {} unread", model.conversations.len(), model.unread_total()));
        out.line(&format!("outbox         {}", model.outbox.len()));
    }
    outcome?;
    let lock = if model.link.encrypted { "encrypted" } else { "not encrypted" };
    let stale = if model.link.stale { ", no majority answers: reading only" } else { "" };
    let node = for_line(&model.link.node);
    let address = for_line(&model.link.address);
    out.line(&format!("connected      to {node} at {address} ({lock}{stale})"));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_skips_exactly_one_page_of_deleted_messages() {
        assert_eq!(page_start(0, 20, 100), 81);
        assert_eq!(page_start(81, 20, 100), 61);
        assert_eq!(page_start(u64::MAX, 20, 100), 81);
        assert_eq!(page_start(0, 2_000, 3_000), 3_001 - MESSAGES_PER_REPLY_MAX as u64);
    }
}
