//! What users do in rooms. They choose by the true state, so that most writes succeed even on a client that lags.

use client_core::command::Command;
use client_core::model::{RoomSettings, Target};
use fastrand::Rng;
use wire::limits::{ROOM_PUSH_TEXT_BYTES_MAX, ROOM_SYNC_MESSAGES_MAX};
use wire::v2::room::Role;

use crate::checks::caches;
use crate::checks::rooms::{RoomHistory, Rooms};
use crate::plan::pick;
use crate::users::workload::PEOPLE;
use crate::watch::{self, messages};

/// Accounts of the raw clients that write in rooms.
pub(super) const MEMBERS: [&str; 2] = ["cleo", "dave"];

/// Account of the client with `hello.all`.
pub(super) const FOLLOWER: &str = "follower";

/// Accounts that are added to rooms, and removed from them.
pub(crate) const ACCOUNTS: [&str; 6] = [MEMBERS[0], MEMBERS[1], FOLLOWER, PEOPLE[0], PEOPLE[1], PEOPLE[2]];

/// Stands for the recipient in the text of a post.
pub(crate) const ROOM: &str = "a room";

/// A device and its account.
#[derive(Clone, Copy)]
pub(crate) struct Actor {
    pub(crate) device: &'static str,
    pub(crate) account: &'static str,
}

impl Actor {
    /// Chooses the next commands; none if the chosen action is impossible.
    pub(crate) fn choose(self, rng: &mut Rng) -> Vec<Command> {
        let rooms = &*watch::rooms();
        let me = rooms.users[self.account];
        let (own, any) = (rng.choice(Vec::from_iter(rooms.of(me))), rng.choice(&rooms.all));
        let any = any.map(|(&id, room)| (id, room));
        // Some commands go to a room that is deleted, or that the user is not in.
        let Some((id, room)) = own.filter(|_| rng.u8(..12) != 0).or(any) else { return vec![create(rooms, rng)] };
        let is_moderator = room.membership(me).role >= Role::Moderator;
        let command = match rng.u8(..56) {
            0 => {
                let burst = pick(rng, &[3, 3, 5, ROOM_SYNC_MESSAGES_MAX + 1]);
                return (0..burst).map(|_| self.post(id, 0)).collect();
            }
            1 => Some(create(rooms, rng)),
            2 => Some(Command::clear(id, rng.u64(..=room.last_number()))),
            3 => Some(Command::set_role(id, Vec::new(), Role::Out)),
            4..7 => {
                let joinable = rooms.all.iter().filter(|(_, room)| room.row.public);
                let joinable = joinable.filter(|(_, room)| !room.membership(me).role.is_member());
                rng.choice(Vec::from_iter(joinable)).map(|(&id, _)| Command::set_role(id, Vec::new(), Role::Member))
            }
            7..10 => Some(Command::set_role(id, some_users(rooms, rng), Role::Member)),
            10..14 if is_moderator => Some(set_role(id, rooms.users[pick(rng, &ACCOUNTS)], rng)),
            14..17 if is_moderator => Some(configure(id, room, rng)),
            17..20 => Some(Command::MarkRead { conversation: id, upto: rng.u64(..=room.last_number()) }),
            20..24 => Some(Command::History { conversation: id, before: rng.u64(..=room.last_number()), limit: 4 }),
            24..32 => rng.choice(deletable(room, me)).map(|number| Command::delete(id, vec![number])),
            32..48 => self.revise(rooms, id, room.last_number(), ROOM, rng),
            _ => Some(self.post(id, pick(rng, &[0, 0, 0, 0, 0, 0, 100, ROOM_PUSH_TEXT_BYTES_MAX]))),
        };
        Vec::from_iter(command)
    }

    /// A message with a unique text, and `padding` extra bytes.
    pub(crate) fn post(self, room: u64, padding: usize) -> Command {
        let text = messages().write(self.device, [self.account, ROOM], padding);
        Command::Send { to: Target::Conversation(room), text: text.into() }
    }
}

/// Numbers of the messages that a user sees and may delete.
pub(super) fn deletable(room: &RoomHistory, user: u64) -> Vec<u64> {
    let role = room.membership(user).role;
    let may_delete = |sender| sender == user || (role >= Role::Moderator && role > room.membership(sender).role);
    room.visible(user).filter(|message| may_delete(message.sender)).map(|message| message.number).collect()
}

pub(super) fn create(rooms: &Rooms, rng: &mut Rng) -> Command {
    let settings = RoomSettings { name: name(rng), public: rng.bool(), history: rng.bool(), ..RoomSettings::default() };
    Command::create_room(&settings, some_users(rooms, rng))
}

pub(crate) fn configure(id: u64, room: &RoomHistory, rng: &mut Rng) -> Command {
    let mut settings = caches::settings(room);
    match rng.u8(..10) {
        _ if room.is_gone() => settings.name = name(rng),
        0 | 1 => return Command::delete_room(id, &settings),
        _ if settings.archived || settings.announce => (settings.archived, settings.announce) = (false, false),
        2 => settings.archived = true,
        3 => settings.announce = true,
        4 => settings.public ^= true,
        5 | 6 => settings.history ^= true,
        7 => settings.name = name(rng),
        _ => settings.topic = name(rng),
    }
    Command::configure_room(id, &settings)
}

pub(crate) fn set_role(id: u64, user: u64, rng: &mut Rng) -> Command {
    match pick(rng, &[Role::Banned, Role::Out, Role::Out, Role::Member, Role::Moderator, Role::Owner]) {
        Role::Member => Command::demote(id, vec![user]),
        role => Command::set_role(id, vec![user], role),
    }
}

fn some_users(rooms: &Rooms, rng: &mut Rng) -> Vec<u64> {
    (0..rng.u8(1..5)).map(|_| rooms.users[pick(rng, &ACCOUNTS)]).collect()
}

fn name(rng: &mut Rng) -> String {
    format!("room {}", rng.u16(..))
}
