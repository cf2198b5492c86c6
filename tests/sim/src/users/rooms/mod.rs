//! The workload in rooms, for clusters whose plan has `rooms`.
//!
//! * [`actions`]: what devices and raw clients do.
//! * [`revisions`]: what they do with single messages.
//! * [`alarms`]: what they do about alarms; [`roll_calls`] reads, and [`answers`] checks what they are told.
//! * [`session`]: a raw session whose frames are checked.
//! * [`member`]: raw clients that feed the client library's model with late replies.
//! * [`follower`]: a bot with `hello.all`.
//! * This file: the first rooms, a session without `hello.rooms`, and the final checks.

pub(crate) mod actions;
pub(crate) mod alarms;
pub(crate) mod answers;
mod follower;
mod member;
mod revisions;
mod roll_calls;
pub(crate) mod session;

use std::net::SocketAddr;
use std::sync::Mutex;

use anyhow::{Context, Result, bail};
use client_core::command::Command;
use client_core::model::RoomSettings;
use contract::client::Client;
use contract::expect_reply;
use fastrand::Rng;
use sim_os::{Machine, Process};
use wire::v2::request::{self, Create, Hello, Page};
use wire::v2::room::{Role, Room};
use wire::v2::{Reply, Request};

use self::actions::{ACCOUNTS, Actor, FOLLOWER, MEMBERS};
use self::session::Session;
use super::workload::{PEOPLE, Visit, greet, think_and_continue, visit_servers};
use crate::plan::pick;
use crate::run_outcome::lock;
use crate::time::{STAGE_TIMEOUT, retry_until};
use crate::{servers, watch};

/// Name of the first public room.
pub(super) const LOBBY: &str = "lobby";

/// Name of the first private room.
pub(super) const STAFF: &str = "staff";

/// Processes of the raw clients, while faults are injected.
static VISITORS: Mutex<Vec<Process>> = Mutex::new(Vec::new());

/// Whether this run has the workload.
fn is_enabled() -> bool {
    watch::rooms().users.contains_key(FOLLOWER)
}

/// Signs the raw clients up, and creates one room with open and one with closed history.
/// Both have old messages, because a run is too short to write them.
pub(crate) fn set_up(address: SocketAddr) -> Result<()> {
    MEMBERS.into_iter().chain([FOLLOWER]).try_for_each(|name| greet(address)?.sign_up(name).map(drop))?;
    follower::catch_up(address)?;
    let (mut session, owner) =
        (Session::with_rooms(address, MEMBERS[0])?, Actor { device: "setup", account: MEMBERS[0] });
    let ids = |names: &[&str]| names.iter().map(|&name| watch::rooms().users[name]).collect();
    for (name, is_open) in [(LOBBY, true), (STAFF, false)] {
        let settings = RoomSettings { name: name.into(), public: is_open, history: is_open, ..RoomSettings::default() };
        session.write(Command::create_room(&settings, Vec::new()))?;
        let id = *watch::rooms().all.keys().next_back().expect("the room was created");
        (0..8).try_for_each(|_| session.write(owner.post(id, 0)))?;
        servers::pace_writes(servers::LOW_WRITE_RATE.burst);
        session.write(Command::set_role(id, ids(&ACCOUNTS), Role::Member))?;
        session.write(Command::set_role(id, ids(&[MEMBERS[1], PEOPLE[0]]), Role::Moderator))?;
        servers::pace_writes(servers::LOW_WRITE_RATE.burst);
    }
    Ok(())
}

/// Starts the raw clients.
pub(crate) fn start(rng: &mut Rng) {
    let visits: [(&str, Visit); _] = [
        (MEMBERS[0], |address, rng| member::visit(0, address, rng)),
        (MEMBERS[1], |address, rng| member::visit(1, address, rng)),
        (FOLLOWER, follower::visit),
        ("no-rooms", visit_without_rooms),
    ];
    start_visitors(&visits, rng);
}

pub(super) fn start_visitors(visits: &[(&str, Visit)], rng: &mut Rng) {
    for &(name, visit) in visits {
        let mut rng = rng.fork();
        let process = Machine::new(name).start(move || visit_servers(&mut rng, visit));
        lock(&VISITORS).push(process);
    }
}

/// Lists, syncs and listens for a member of rooms, without `hello.rooms`.
fn visit_without_rooms(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut session = Session::log_in(address, pick(rng, &MEMBERS), Hello { all: rng.bool(), ..Hello::default() })?;
    session.ask(Request::Conversations(Page::default()), |_| Ok(()))?;
    let (mut cursor, mut more) = (0, true);
    while more {
        let sync = Request::Sync(request::Sync { cursor, ..request::Sync::default() });
        (cursor, more) = session.ask(sync, expect_reply!(Changes(changes) => (changes.cursor, changes.more)))?;
    }
    while think_and_continue(rng) {
        session.poll_events(|_| Ok(()))?;
    }
    Ok(())
}

/// Creates a room for an account that is about to be deleted, so that another member inherits it.
pub(crate) fn create_to_bequeath(owner: &mut Client) -> Result<()> {
    if !is_enabled() {
        return Ok(());
    }
    let users = [MEMBERS[1], PEOPLE[1]].map(|name| watch::rooms().users[name]).into();
    let create = Create { room: Room { name: "estate", ..Room::default() }, users, seq: owner.take_seq() };
    owner.ask(Request::Create(create), |reply| match reply {
        Reply::Error(error) if !session::REFUSALS.contains(&error.code) => bail!("to create: {error:?}"),
        _ => Ok(()),
    })
}

/// Posts once in each room of one member.
pub(crate) fn post_everywhere(address: SocketAddr) -> Result<()> {
    if !is_enabled() {
        return Ok(());
    }
    let (mut session, actor) =
        (Session::with_rooms(address, MEMBERS[0])?, Actor { device: "rollback", account: MEMBERS[0] });
    let ids: Vec<u64> = watch::rooms().of(session.user).map(|(id, _)| id).collect();
    ids.into_iter().try_for_each(|id| session.write(actor.post(id, 0)))
}

/// Stops the raw clients. Then each catches up from its cursor, and is compared with the history of the rooms.
pub(crate) fn catch_up(rng: &mut Rng) {
    if !is_enabled() {
        return;
    }
    // One that still waits for a reply would move its cursor back.
    let visitors = std::mem::take(&mut *lock(&VISITORS));
    visitors.into_iter().for_each(Process::kill);
    let (deadline, mut address) = (sim_os::now() + STAGE_TIMEOUT, || pick(rng, &servers::all()).address());
    retry_until(deadline, "a bot misses nothing in its rooms", || follower::catch_up(address()));
    for (index, name) in MEMBERS.into_iter().enumerate() {
        retry_until(deadline, "members hold what their rooms have", || {
            member::catch_up(index, address()).context(name)
        });
    }
}
