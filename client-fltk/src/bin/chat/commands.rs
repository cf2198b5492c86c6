//! Commands of the command line, one function for each that is long.

use std::fmt::Display;
use std::io::{self, IsTerminal, Read, Write as _};
use std::thread;
use std::time::Duration;

use client_fltk::command::{Answer, Command, ListedDevice};
use client_fltk::env::Clock;
use client_fltk::harmless::{for_line, for_terminal};
use client_fltk::link::Link;
use client_fltk::model::{Delivery, LinkState, Model, Person, Target, Write, WriteState, is_aside};
use client_fltk::net::driver::{Settings, StartError};
use client_fltk::net::handover::{Handed, Refused, hand_over};
use client_fltk::profile::ProfileError;
use wire::limits::{MESSAGE_TEXT_BYTES_MAX, VIEW_LIMIT_MAX};

use crate::client::{Client, Who, hint, stop_of_start};
use crate::secret::Source;
use crate::show::{Screen, local, print, print_json};
use crate::tail::Tail;
use crate::{AccountCommand, ChatCommand, DevicesCommand, OutboxCommand, Stop, json};

/// Time for a message to come back after it was stored. If the connection breaks meanwhile, it comes with the next one.
const ECHO_PATIENCE: Duration = Duration::from_secs(1);

pub(crate) fn run(
    command: ChatCommand,
    settings: Settings,
    secrets: &Source,
    timeout: Duration,
    json: bool,
) -> Result<(), Stop> {
    if settings.plaintext_any && settings.link.as_ref().is_some_and(is_readable_by_others) {
        eprintln!("chat: WARNING: without TLS, anybody on the way can read the password and every message");
    }
    let open = || Client::open(settings.clone(), timeout);
    let connected = || {
        let mut client = open()?;
        client.connect()?;
        Ok::<_, Stop>(client)
    };
    let done = |text: &str| if json { print_json(&json::done()) } else { print(text) };
    match command {
        ChatCommand::Signup { name, nickname } => {
            let password = secrets.new_one("SAMIRA_PASSWORD")?;
            let nickname = nickname.unwrap_or_default();
            enter(open()?, Command::SignUp { username: name, nickname, password }, json)
        }
        ChatCommand::Login { name } => {
            let password = secrets.known("Password: ", "SAMIRA_PASSWORD")?;
            enter(open()?, Command::LogIn { username: name, password }, json)
        }
        ChatCommand::Logout { discard } => {
            let mut client = open()?;
            // A logout works without a server too. Then the device stays in the account's list.
            let reached = client.connect_unless(client.model.account.is_some())?.is_none();
            if !discard {
                if reached {
                    // The connection sends the messages that waited for it.
                    client.wait(|client| Ok(unsent(&client.model) == 0))?;
                }
                let count = unsent(&client.model);
                if count > 0 {
                    return Err(Stop::Refused(format!("{count} {UNSENT}")));
                }
                let count = client.model.kept().count();
                if count > 0 {
                    return Err(Stop::Refused(format!("{count} {KEPT}")));
                }
            }
            client.ask(Command::LogOut)?;
            if !reached {
                eprintln!("chat: no server was told: log this device out elsewhere with `chat devices revoke`");
            }
            done("logged out; nothing of the account is left here")
        }
        ChatCommand::Send { who, text, queue } => {
            let text = if text == ["-"] { read_message(io::stdin())? } else { text.join(" ") };
            if text.len() > MESSAGE_TEXT_BYTES_MAX {
                return Err(too_long());
            }
            match open_or_hand_over(settings, &who, &text, queue, timeout)? {
                Whose::Ours(client) => send(*client, &who, text, queue, json),
                Whose::Theirs(handed) => show_handed(&handed, queue, timeout, json),
            }
        }
        ChatCommand::Tail { who, keep_unread } => {
            let mut client = Client::open(Settings { takes_over: true, ..settings }, timeout)?;
            client.connect()?;
            let only = who.map(|who| client.conversation(&who).map(|found| found.id)).transpose()?;
            Tail::new(&client, only, keep_unread, json).follow(&mut client)
        }
        ChatCommand::History { who, number, before } => history(open()?, &who, number, before, json),
        ChatCommand::Users { pattern } => users(connected()?, &pattern, json),
        ChatCommand::Conversations => conversations(open()?, json),
        ChatCommand::Read { who } => {
            let mut client = connected()?;
            let (conversation, upto) = client.conversation(&who).map(|found| (found.id, found.last_number))?;
            client.ask(Command::MarkRead { conversation, upto })?;
            let acknowledged =
                client.wait(|client| Ok(client.model.marks_due().all(|(due, _)| due != conversation)))?;
            if acknowledged { done("read") } else { Err(client.unreachable()) }
        }
        ChatCommand::Delete { who, numbers } => {
            let mut client = connected()?;
            let conversation = client.conversation(&who)?.id;
            match client.write(Command::Delete { conversation, numbers })? {
                Answer::Count(count) if json => print_json(&json::count("deleted", count)),
                Answer::Count(1) => print("1 message deleted"),
                Answer::Count(count) => print(&format!("{count} messages deleted")),
                _ => Ok(()),
            }
        }
        ChatCommand::Devices { command: None } => match connected()?.ask(Command::Devices)? {
            Answer::Devices(devices) => devices.iter().try_for_each(|device| show_device(device, json)),
            _ => Ok(()),
        },
        ChatCommand::Devices { command: Some(DevicesCommand::Revoke { id }) } => {
            connected()?.ask(Command::Revoke { device: id })?;
            done("logged out")
        }
        ChatCommand::Devices { command: Some(DevicesCommand::Add { account, name }) } => {
            let login = Command::LogIn { username: account, password: secrets.known("Password: ", "SAMIRA_PASSWORD")? };
            let key = crate::board::add(Settings { device_name: name, ..settings }, login, timeout)?;
            let text = key.reveal().to_string();
            if json { print_json(&serde_json::json!({ "device": key.device, "key": text })) } else { print(&text) }
        }
        ChatCommand::Nickname { text } => {
            let mut client = connected()?;
            client.write(Command::Nickname(text))?;
            done("changed")
        }
        ChatCommand::Limit { number } => {
            if number == 0 || number > u64::from(VIEW_LIMIT_MAX) {
                return Err(Stop::Usage(format!("the limit is from 1 to {VIEW_LIMIT_MAX}")));
            }
            let mut client = connected()?;
            client.write(Command::ViewLimit(number))?;
            done("changed")
        }
        ChatCommand::Passwd => {
            let mut client = connected()?;
            let old = secrets.known("Password: ", "SAMIRA_PASSWORD")?;
            let new = secrets.new_one("SAMIRA_NEW_PASSWORD")?;
            client.ask(Command::ChangePassword { old, new })?;
            done("changed; all other devices were logged out")
        }
        ChatCommand::Account { command: AccountCommand::Delete { yes } } => {
            delete_account(connected()?, secrets, yes, json)
        }
        ChatCommand::Outbox { command: None } => outbox(&open()?, json),
        ChatCommand::Outbox { command: Some(OutboxCommand::Discard { number }) } => {
            open()?.ask(Command::Discard { key: number })?;
            done("forgotten")
        }
        ChatCommand::Status => status(open()?, json),
    }
}

/// Reason not to log out, after the number of messages.
const UNSENT: &str = "not sent yet, and a logout would forget them: `chat outbox` lists them, `chat logout --discard` does it all the same";

/// Reason not to log out, after the number of conversations that only this device has.
const KEPT: &str = "conversations marked \"(kept here)\" may be on this device alone, and a logout would delete them: `chat \
                    conversations` lists them, `chat history '#NUMBER'` prints one, `chat logout --discard` does it all the same";

/// Number of messages in the outbox that may still be sent.
fn unsent(model: &Model) -> usize {
    let waits = |state: &WriteState| matches!(state, WriteState::Queued | WriteState::Sent);
    model.outbox.values().filter(|outgoing| outgoing.write.is_send() && waits(&outgoing.state)).count()
}

/// Lists the messages that wait or were refused. The outbox is on this device, so no server has to answer.
fn outbox(client: &Client, json: bool) -> Result<(), Stop> {
    let model = &client.model;
    for outgoing in model.outbox.values() {
        let Write::Send { to, text } = &outgoing.write else { continue };
        let to = match to {
            Target::Conversation(id) => model.title(*id),
            Target::Username(username) | Target::Account { username, .. } => format!("@{username}"),
        };
        let (state, why) = match &outgoing.state {
            WriteState::Queued => ("queued", ""),
            WriteState::Sent => ("sent", "not answered yet"),
            WriteState::Stored { .. } => ("stored", ""),
            WriteState::Refused(refusal) => ("refused", &*refusal.text),
        };
        if json {
            print_json(&json::outgoing(outgoing.key, &to, (state, why), text))?;
            continue;
        }
        let why = if why.is_empty() { String::new() } else { format!(": {}", for_line(why)) };
        print(&format!("{:<4} to {}  {}  ({state}{why})", outgoing.key, for_line(&to), beginning(text)))?;
    }
    Ok(())
}

/// Beginning of a text, short enough for one line of a list.
fn beginning(text: &str) -> String {
    for_terminal(text).lines().next().unwrap_or_default().chars().take(40).collect()
}

fn is_readable_by_others(link: &Link) -> bool {
    link.pin.is_none() && link.addresses.iter().any(|address| !address.is_loopback())
}

fn enter(mut client: Client, ask: Command, json: bool) -> Result<(), Stop> {
    let before = client.model.account.as_ref().map(|account| account.user);
    client.ask(ask)?;
    client.connect()?;
    if json {
        return print_json(&json::status(&client.model));
    }
    let account = client.model.account.clone().unwrap_or_default();
    let lock = if client.model.link.encrypted { "encrypted" } else { "not encrypted" };
    let address = for_line(&client.model.link.address);
    let stale = match client.model.link.stale {
        // The device in the profile stays valid without a majority.
        true if before == Some(account.user) => "; no majority answers: reading only",
        true => "; no majority answers: reading only, and not remembered: log in again once it does",
        false => "",
    };
    print(&format!(
        "logged in as {} at {address} ({lock}); {} unread{stale}",
        for_line(&account.username),
        client.model.unread_total()
    ))
}

/// Program that sends a message.
enum Whose {
    /// This program sends, because the profile is free.
    Ours(Box<Client>),
    /// Another program uses the profile, and has taken the message.
    Theirs(Handed),
}

/// Pause between two attempts to open a profile that another program uses.
const AGAIN: Duration = Duration::from_millis(50);

/// Opens the profile, or hands the message to the program that uses it. If that takes no messages, both are tried again
/// until `timeout`.
fn open_or_hand_over(settings: Settings, who: &str, text: &str, queue: bool, timeout: Duration) -> Result<Whose, Stop> {
    let begun = Clock::start();
    let mut is_reported = false;
    loop {
        let error = match Client::try_open(settings.clone(), timeout) {
            Ok(client) => return client.map(|client| Whose::Ours(Box::new(client))),
            Err(error) => error,
        };
        let StartError::Profile(ProfileError::InUse(directory)) = &error else { return Err(stop_of_start(&error)) };
        let to = Who::parse(who)?.target();
        let rest = timeout.saturating_sub(begun.elapsed());
        match hand_over(directory, &to, text, queue, rest) {
            Ok(handed) => return Ok(Whose::Theirs(handed)),
            Err(Refused::Nobody) if rest > AGAIN => {
                if !is_reported {
                    eprintln!("chat: {error}; waiting for it");
                    is_reported = true;
                }
                thread::sleep(AGAIN);
            }
            Err(Refused::Nobody) => return Err(stop_of_start(&error)),
            Err(error @ (Refused::Lost | Refused::Silent)) => return Err(Stop::Unreachable(error.to_string())),
            Err(Refused::No(why)) => return Err(refused(who, why)),
            Err(Refused::NotLoggedIn(why)) => return Err(Stop::NotLoggedIn(hint(&why))),
        }
    }
}

/// Prints the outcome of a message that another program has sent.
fn show_handed(handed: &Handed, queue: bool, timeout: Duration, json: bool) -> Result<(), Stop> {
    match handed {
        Handed::Stored { conversation, number } if json => print_json(&json::stored(*conversation, *number)),
        Handed::Stored { number, .. } => print(&format!("{} #{number}", crate::show::marks(Delivery::Stored))),
        Handed::Kept if queue && json => print_json(&json::done()),
        Handed::Kept if queue => print("queued"),
        Handed::Kept => Err(Stop::Unreachable(format!(
            "not stored within {timeout:?}: it stays in the outbox of the program that uses this profile, which sends it"
        ))),
    }
}

/// Error for a message that was refused. An empty reason means that there is nobody of that name.
fn refused(who: &str, why: String) -> Stop {
    match why.is_empty() {
        true => Stop::Refused(format!("there is nobody called {who}: chat users lists people")),
        false => Stop::Refused(why),
    }
}

fn send(mut client: Client, who: &str, text: String, queue: bool, json: bool) -> Result<(), Stop> {
    let before: Vec<u64> = client.model.outbox.keys().copied().collect();
    if client.model.account.is_none() {
        // This fails, and the error has the reason.
        client.connect()?;
    }
    let to = client.target(who)?;
    let ticket = client.send(Command::Send { to: to.clone(), text: text.into() })?;
    let new_key = |model: &Model| model.outbox.keys().copied().find(|key| !before.contains(key));
    if queue {
        let kept = client.wait(|client| Ok(client.has_answer(ticket) || new_key(&client.model).is_some()))?;
        if client.has_answer(ticket) {
            client.answer(ticket)?;
        } else if !kept {
            return Err(client.unreachable());
        }
        return if json { print_json(&json::done()) } else { print("queued") };
    }
    let answered = client.wait(|client| match &client.model.link.state {
        LinkState::LogInNeeded { why } if !client.has_answer(ticket) => {
            Err(Stop::NotLoggedIn(format!("{why}; the message waits in the outbox (chat login NAME sends it)")))
        }
        _ => Ok(client.has_answer(ticket)),
    })?;
    if !answered {
        let key = new_key(&client.model);
        return Err(client.give_up(key));
    }
    match client.answer(ticket) {
        Ok(Answer::Stored { conversation, number }) => {
            // The message comes back a moment later. Only then does the profile have it for good.
            client.wait_within(ECHO_PATIENCE, |client| Ok(new_key(&client.model).is_none()))?;
            if json {
                return print_json(&json::stored(conversation, number));
            }
            print(&format!("{} #{number}", crate::show::marks(client.model.delivery(conversation, number))))
        }
        Ok(_) => Ok(()),
        Err(stop) => {
            // The caller learns of the refusal here, so the message does not stay in the outbox.
            if let Some(key) = new_key(&client.model) {
                let _ = client.ask(Command::Discard { key });
            }
            Err(match (stop, &to) {
                (Stop::Refused(text), Target::Username(name)) => refused(name, text),
                (Stop::Refused(text), _) => Stop::Refused(format!("not sent: {text}")),
                (stop, _) => stop,
            })
        }
    }
}

/// Reads a message without the end of its last line.
fn read_message(from: impl Read) -> Result<String, Stop> {
    let failed = |why: &dyn Display| Stop::Usage(format!("cannot read the message from standard input: {why}"));
    let mut bytes = Vec::new();
    // Room for the longest message, the end of its line, and one more byte.
    from.take(MESSAGE_TEXT_BYTES_MAX as u64 + 3).read_to_end(&mut bytes).map_err(|error| failed(&error))?;
    let ended = bytes.strip_suffix(b"\n").unwrap_or(&bytes);
    let ended = ended.strip_suffix(b"\r").unwrap_or(ended);
    // The length is checked first, because the last letter may be incomplete.
    if ended.len() > MESSAGE_TEXT_BYTES_MAX {
        return Err(too_long());
    }
    String::from_utf8(ended.to_vec()).map_err(|_| failed(&"it is not UTF-8"))
}

fn too_long() -> Stop {
    Stop::Refused(format!("the message is too long: at most {MESSAGE_TEXT_BYTES_MAX} bytes; send it in parts"))
}

fn history(mut client: Client, who: &str, number: u64, before: u64, json: bool) -> Result<(), Stop> {
    client.connect_or_show_held()?;
    // Messages that the servers have lost can still be read.
    let kept = || client.model.kept_with(who.strip_prefix('@').unwrap_or(who));
    let conversation = client.conversation(who).or_else(|stop| kept().ok_or(stop))?.id;
    let (mut found, mut next) = (Vec::new(), before);
    while (found.len() as u64) < number {
        let limit = number - found.len() as u64;
        let Answer::Messages { messages, more, .. } =
            client.ask(Command::History { conversation, before: next, limit })?
        else {
            break;
        };
        match messages.last() {
            Some(last) => next = last.number,
            // The page has only deleted messages.
            None if more => next = next.saturating_sub(limit).max(1),
            None => {}
        }
        found.extend(messages);
        if !more || next <= 1 {
            break;
        }
    }
    let mut screen = Screen::new();
    for message in found.iter().rev() {
        if json {
            print_json(&json::message(&client.model, conversation, message))?;
        } else {
            screen.message(&client.model, conversation, message, false)?;
        }
    }
    Ok(())
}

fn users(mut client: Client, pattern: &str, json: bool) -> Result<(), Stop> {
    let mut skip = 0;
    loop {
        let ask = Command::Users { pattern: pattern.to_owned(), skip, limit: 0 };
        let Answer::People { people, total, .. } = client.ask(ask)? else { return Ok(()) };
        for person in &people {
            if json {
                print_json(&json::person(person))?;
            } else {
                print(&listed(person))?;
            }
        }
        skip += people.len() as u64;
        if people.is_empty() || skip >= total {
            return Ok(());
        }
    }
}

/// A person as `users` lists them: the user name, and the nickname in brackets if it differs. A user name with a bracket is
/// quoted, or it could look like that of somebody else.
fn listed(person: &Person) -> String {
    let (username, nickname) = (for_line(&person.username), for_line(&person.nickname));
    let username = if username.contains('(') { format!("{username:?}") } else { username };
    if person.nickname == person.username { username } else { format!("{username} ({nickname})") }
}

fn conversations(mut client: Client, json: bool) -> Result<(), Stop> {
    client.connect_or_show_held()?;
    let model = &client.model;
    for id in model.newest_first() {
        let found = &model.conversations[&id];
        if json {
            print_json(&json::conversation(model, found))?;
            continue;
        }
        let unread = match model.unread(id) {
            0 => String::new(),
            unread => format!(" ({unread} unread)"),
        };
        let newest = found.newest().map_or_else(String::new, |newest| format!("  {}", beginning(&newest.text)));
        // The view limit keeps messages back until somebody reads the first ones. The one shown may be among them.
        let more = if found.unheld > 0 { format!("  ({} not fetched yet)", found.unheld) } else { String::new() };
        let day = found.newest().filter(|_| is_aside(id)).and_then(|newest| local(newest.time_ms));
        let until = day.map_or_else(String::new, |day| format!(" until {}", day.format("%Y-%m-%d %H:%M")));
        print(&format!("#{id:<4} {}{until}{unread}{newest}{more}", for_line(&model.title(id))))?;
    }
    Ok(())
}

fn show_device(device: &ListedDevice, json: bool) -> Result<(), Stop> {
    if json {
        return print_json(&json::device(device));
    }
    let day = |ms| local(ms).map_or_else(String::new, |time| time.format("%Y-%m-%d %H:%M").to_string());
    let own = if device.own { "  this one" } else { "" };
    print(&format!("{:<12} {:<24} last seen {}{own}", device.device, for_line(&device.name), day(device.seen_ms)))
}

fn delete_account(mut client: Client, secrets: &Source, yes: bool, json: bool) -> Result<(), Stop> {
    let password = secrets.known("Password: ", "SAMIRA_PASSWORD")?;
    let name = client.model.account.clone().unwrap_or_default().username;
    if !yes {
        let Answer::Count(lost) = client.ask(Command::DeleteAccount { password: password.clone(), confirm: false })?
        else {
            return Ok(());
        };
        if !io::stdin().is_terminal() {
            return Err(Stop::Usage("nobody can be asked: --yes deletes the account".to_owned()));
        }
        let kept = match client.model.kept().count() {
            0 => String::new(),
            count => format!(", and {count} conversations that only this device has"),
        };
        eprint!("{lost} unread messages would be lost{kept}. Type the user name to delete the account: ");
        // The question works without its prompt too.
        let _ = io::stderr().flush();
        let mut typed = String::new();
        if io::stdin().read_line(&mut typed).is_err() || typed.trim() != name {
            return Err(Stop::Refused("nothing was deleted".to_owned()));
        }
    }
    match client.ask(Command::DeleteAccount { password, confirm: true })? {
        Answer::Count(lost) if json => print_json(&json::count("account_deleted", lost)),
        _ => print(&format!("the account {} is deleted", for_line(&name))),
    }
}

fn status(mut client: Client, json: bool) -> Result<(), Stop> {
    let outcome = client.connect();
    let model = &client.model;
    if json {
        print_json(&json::status(model))?;
        // The line of JSON has the reason already.
        return outcome.map_err(|stop| match stop {
            Stop::Unreachable(_) => Stop::Unreachable(String::new()),
            Stop::NotLoggedIn(_) => Stop::NotLoggedIn(String::new()),
            other => other,
        });
    }
    if let Some(account) = &model.account {
        print(&format!("account        {} ({})", for_line(&account.username), for_line(&account.nickname)))?;
        print(&format!("conversations  {}, {} unread", model.conversations.len(), model.unread_total()))?;
        print(&format!("outbox         {}", model.outbox.len()))?;
    }
    outcome?;
    let lock = if model.link.encrypted { "encrypted" } else { "not encrypted" };
    let stale = if model.link.stale { ", no majority answers: reading only" } else { "" };
    let (node, address) = (for_line(&model.link.node), for_line(&model.link.address));
    print(&format!("connected      to {node} at {address} ({lock}{stale})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_that_is_too_long_is_called_that() {
        let longest = "é".repeat(MESSAGE_TEXT_BYTES_MAX / 2);
        for end in ["", "\n", "\r\n"] {
            let read = read_message(format!("{longest}{end}").as_bytes()).map_err(|stop| stop.text().to_owned());
            assert_eq!(read.as_deref(), Ok(&*longest));
        }
        // The last letter may be cut at any of its bytes.
        for begin in ["x", "xx", "xé", "\n"] {
            let stop = read_message(format!("{begin}{longest}").as_bytes()).unwrap_err();
            assert!(stop.text().contains("too long"), "{}", stop.text());
        }
        let stop = read_message(&b"\xff"[..]).unwrap_err();
        assert!(stop.text().contains("UTF-8"), "{}", stop.text());
    }

    #[test]
    fn nobody_is_listed_as_somebody_else() {
        let person = |username: &str, nickname: &str| {
            listed(&Person { user: 1, username: username.into(), nickname: nickname.into(), gone: false })
        };
        assert_eq!(person("ann", "ann"), "ann");
        assert_eq!(person("ann", "Ann Smith"), "ann (Ann Smith)");
        assert_eq!(person("ann (Ann Smith)", "ann (Ann Smith)"), "\"ann (Ann Smith)\"");
    }
}
