//! Tests of the rules of rooms.

mod limits;
mod permissions;
mod storage;

use std::ops::{Deref, DerefMut};

use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use rusqlite::Connection;
use wire::replication::command::RoomRefusal;
use wire::v2::room::Role::{self, Banned, Member, Moderator, Out, Owner};
use wire::v2::room::Room;

use super::*;
use crate::tables::rooms;

pub(super) const PRIVATE: Room<'_> = Room {
    name: "team",
    topic: "",
    public: false,
    history: false,
    announce: false,
    archived: false,
    gone: false,
    size: 0,
    changed: 0,
    days: 0,
    picture: 0,
    alarm_mode: 0,
    silent: false,
    alarm: None,
};
pub(super) const PUBLIC: Room<'_> = Room { public: true, history: true, ..PRIVATE };

/// A machine on disk, with a second connection that looks at its rows.
pub(super) struct Fixture {
    machine: Machine,
    connection: Connection,
    pub(super) directory: TempDir,
}

impl Deref for Fixture {
    type Target = Machine;

    fn deref(&self) -> &Machine {
        &self.machine
    }
}

impl DerefMut for Fixture {
    fn deref_mut(&mut self) -> &mut Machine {
        &mut self.machine
    }
}

impl Fixture {
    pub(super) fn with_users<const N: usize>(names: [&str; N]) -> (Fixture, [u64; N]) {
        Fixture::at_version(wire::replication::op::CLUSTER_VERSION, names)
    }

    /// The same with entries of this cluster version, from the first on.
    pub(super) fn at_version<const N: usize>(cluster_version: u16, names: [&str; N]) -> (Fixture, [u64; N]) {
        let (directory, mut machine, _) = Machine::on_disk();
        machine.cluster_version = cluster_version;
        let ids = names.map(|name| machine.signup(name));
        let connection = Connection::open(directory.path().join("state.db")).unwrap();
        (Fixture { machine, connection, directory }, ids)
    }

    /// The result of a query for one number.
    pub(super) fn number(&self, query: &str) -> u64 {
        self.connection.query_row(query, [], |row| crate::tables::rows::u64_at(row, 0)).unwrap()
    }

    pub(super) fn role(&self, room: u64, user: u64) -> Role {
        rooms::membership(&self.connection, room, user).unwrap().map_or(Out, |found| found.role)
    }

    pub(super) fn stored(&self, room: u64) -> chat_state::room::Room {
        rooms::room(&self.connection, room).unwrap().unwrap().0
    }

    /// A `configure` that has seen the current settings.
    pub(super) fn configure(&self, room: u64, settings: Room<'_>) -> EncodedOp {
        ops::configure(room, Room { changed: self.stored(room).changed, ..settings })
    }

    /// Applies a write, and returns its refusal. It checks that a refused write changes nothing, and that the
    /// invariants of all rooms hold afterwards.
    #[track_caller]
    fn attempt(&mut self, user: u64, op: EncodedOp) -> Option<Refusal> {
        let totals = "SELECT next_message + next_conversation + (SELECT total(size) FROM rooms) FROM progress";
        let totals = format!("SELECT CAST(({totals}) AS INTEGER)");
        let before = self.number(&totals);
        let outcome = self.write(user, op);
        let broken = "SELECT count(*) FROM rooms WHERE state <> 2 AND (
            size <> (SELECT count(*) FROM room_members WHERE room = id AND role >= 3)
            OR size > 0 AND alarms IS NULL AND NOT EXISTS (SELECT 1 FROM room_members WHERE room = id AND role = 5))";
        assert_eq!(self.number(broken), 0, "a room has a wrong size or no owner");
        let Outcome::Refused(refusal) = outcome else { return None };
        assert_eq!(self.number(&totals), before, "{refusal:?} has changed the state");
        Some(refusal)
    }

    #[track_caller]
    pub(super) fn accept(&mut self, user: u64, op: EncodedOp) {
        assert_eq!(self.attempt(user, op), None);
    }

    #[track_caller]
    pub(super) fn refuse(&mut self, user: u64, op: EncodedOp, why: RoomRefusal) {
        assert_eq!(self.attempt(user, op), Some(Refusal::Room(why)));
    }

    #[track_caller]
    pub(super) fn post(&mut self, user: u64, room: u64, text: &str) -> u64 {
        match self.write(user, ops::send(Chat::Id(room), text)) {
            Outcome::Posted { number, .. } => number,
            other => panic!("{other:?}"),
        }
    }

    /// Lets `owner` give members of a room their roles.
    pub(super) fn assign(&mut self, owner: u64, room: u64, roles: &[(u64, Role)]) {
        for &(user, role) in roles {
            self.write(owner, ops::set_role(room, &[user], role));
            assert_eq!(self.role(room, user), role);
        }
    }
}
