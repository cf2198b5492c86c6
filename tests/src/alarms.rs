//! Requests about alarms on a [`Client`]. Each fails when the connection does, or when the node refuses.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::Ipv4Addr;

use anyhow::{Context, Result, ensure};
use wire::v2::alarm::{Alarm, AlarmAnswer, AlarmMode};
use wire::v2::request::{AnswerAlarm, Create, EndAlarm, Page, RaiseAlarm, ReadRollCall, SetAlarms, SetRole, Users};
use wire::v2::room::{Role, Room};
use wire::v2::{Event, Request};

use crate::cluster::Node;
use crate::v2_client::Client;
use crate::{expect_reply, rooms};

/// All pages of a roll call.
#[derive(Debug, Default)]
pub struct RollCall {
    /// Number of people, as the node has counted them.
    pub total: u64,
    /// Number of those who have answered.
    pub answered: u64,
    /// Number of those who need help.
    pub needs_help: u64,
    /// The answer of each listed person, by user id.
    pub answers: BTreeMap<u64, Option<AlarmAnswer>>,
    /// Ids of those whom the alarm cannot reach.
    pub unreachable: Vec<u64>,
}

/// Logs in as `root` with a client that supports rooms, and makes that account an administrator.
pub fn administrator(node: &Node) -> Result<Client> {
    let client = rooms::greet(Ipv4Addr::LOCALHOST, node.address())?.into_user("root")?;
    promote_root(node)?;
    Ok(client)
}

/// Makes the account `root` an administrator.
pub fn promote_root(node: &Node) -> Result<()> {
    let promoted = node.cli(&["account", "promote", "root"]);
    ensure!(promoted.status.success(), "{promoted:?}");
    Ok(())
}

/// Creates a private alarm room whose history is hidden from those who join later, and returns its id.
pub fn create_room(administrator: &mut Client, name: &str, mode: AlarmMode, members: &[u64]) -> Result<u64> {
    let create = Create { room: Room { name, ..Room::default() }, seq: administrator.take_seq(), ..Create::default() };
    let room = administrator.ask(Request::Create(create), expect_reply!(Sent(sent) => sent.conversation))?;
    rooms::add(administrator, room, members)?;
    set_mode(administrator, room, mode)?;
    Ok(room)
}

/// Makes a room an alarm room.
pub fn set_mode(administrator: &mut Client, conversation: u64, mode: AlarmMode) -> Result<()> {
    let set = SetAlarms { conversation, mode: mode.number(), silent: false, seq: administrator.take_seq() };
    administrator.ask(Request::SetAlarms(set), expect_reply!(Done(_) => ()))
}

/// Adds the account with this name to a room, gives it a role, and returns its id.
pub fn add_as(owner: &mut Client, conversation: u64, name: &str, role: Role) -> Result<u64> {
    let find = Request::Users(Users { pattern: name, ..Users::default() });
    let found = owner.ask(find, expect_reply!(Users(found) => found.people.first().map(|person| person.user)))?;
    let user = found.with_context(|| format!("there is no account {name}"))?;
    rooms::add(owner, conversation, &[user])?;
    let seq = owner.take_seq();
    let set = SetRole { conversation, users: vec![user], role: role.number(), seq, ..SetRole::default() };
    owner.ask(Request::SetRole(set), expect_reply!(Done(_) => user))
}

/// Raises an alarm, and returns its number.
pub fn raise(client: &mut Client, conversation: u64, text: &str) -> Result<u64> {
    let alarm = RaiseAlarm { conversation, text, drill: false, key: "", seq: client.take_seq() };
    client.ask(Request::Alarm(alarm), expect_reply!(Sent(sent) => sent.number))
}

/// Gives the user's own answer to the alarm with this `number`.
pub fn answer(client: &mut Client, conversation: u64, number: u64, answer: AlarmAnswer) -> Result<()> {
    let answer =
        AnswerAlarm { conversation, number, answer: answer.number(), user: 0, helped: false, seq: client.take_seq() };
    client.ask(Request::Answer(answer), expect_reply!(Done(_) => ()))
}

/// Ends the alarm with this `number`.
pub fn end(client: &mut Client, conversation: u64, number: u64) -> Result<()> {
    let end = EndAlarm { conversation, number, seq: client.take_seq() };
    client.ask(Request::EndAlarm(end), expect_reply!(Done(_) => ()))
}

/// The latest alarm of one of the user's rooms, open or ended.
pub fn latest(client: &mut Client<impl Read + Write>, conversation: u64) -> Result<Option<Alarm>> {
    let list = Request::Conversations(Page { conversation, ..Page::default() });
    let room = expect_reply!(Conversations(page) => page.conversations.first().and_then(|it| Some(it.room?.alarm)));
    client.ask(list, room)?.context("the user has no such room")
}

/// Skips the events of a synced client until one has an alarm of this room.
pub fn wait_pushed(client: &mut Client, room: u64) -> Result<Alarm> {
    client.wait_event(|event| match event {
        Event::Room(changed) if changed.conversation == room => changed.room.alarm,
        Event::Update(changes) => changes.conversations.iter().find(|it| it.conversation == room)?.room?.alarm,
        _ => None,
    })
}

/// Counts the events that a synced client gets before the message with this `number`.
pub fn count_events_before(client: &mut Client<impl Read + Write>, room: u64, number: u64) -> Result<usize> {
    let has_message = |event: Event<'_>| match event {
        Event::Message(message) => Ok(message.conversation == room && message.number == number),
        Event::Update(changes) => {
            Ok(changes.conversations.iter().any(|it| it.conversation == room && it.last_number >= number))
        }
        _ => Ok(false),
    };
    let mut count = 0;
    while !client.event(has_message)? {
        count += 1;
    }
    Ok(count)
}

/// Reads the roll call of a room's latest alarm.
pub fn roll_call(client: &mut Client, conversation: u64) -> Result<RollCall> {
    let mut found = RollCall::default();
    loop {
        let after = found.answers.keys().next_back().copied().unwrap_or(0);
        let add_page = expect_reply!(RollCall(page) => {
            found.total = page.total;
            found.answered = page.count;
            found.needs_help = page.needs_help;
            for entry in page.people.iter() {
                found.answers.insert(entry.person.user, AlarmAnswer::from_number(entry.answer));
                found.unreachable.extend(entry.unreachable.then_some(entry.person.user));
            }
            page.more
        });
        if !client.ask(Request::RollCall(ReadRollCall { conversation, after, ..ReadRollCall::default() }), add_page)? {
            return Ok(found);
        }
    }
}
