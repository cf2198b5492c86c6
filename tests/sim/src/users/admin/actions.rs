//! What administrators and other users try to do. They choose by the true state, so that most writes can succeed.

use client_core::board::BoardKey;
use client_core::command::Command;
use client_core::model::Target;
use client_core::secret::Secret;
use fastrand::Rng;
use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::room::Role;
use wire::v2::{Request, request};

use super::accounts::{self, prefer};
use super::import::PERIODS_DAYS;
use super::links;
use crate::plan::pick;
use crate::time::true_ms;
use crate::users::rooms::actions::{self as rooms, ACCOUNTS, Actor};
use crate::users::workload::PEOPLE;
use crate::watch::{self, messages};

/// Chooses a write that only an administrator may make; `None` if the chosen one is impossible.
pub(super) fn administer(rng: &mut Rng) -> Option<Command> {
    Some(match rng.u8(..30) {
        // Each kind of write must be frequent enough to occur in the 100 seeds of every commit.
        29 => Command::set_policy(Setting::Calls, rng.u64(..2)),
        27 | 28 => Command::set_meeting_url(pick(rng, &["https://meet.example.org/{id}", ""])),
        25 | 26 => {
            let key = BoardKey::from_secret(&Secret::from_random(rng.u128(..).to_le_bytes()));
            match prefer(rng, |it| it.flags.bot).filter(|_| rng.bool()) {
                Some(user) => Command::replace_board_key(user, &key),
                None => Command::add_board(&accounts::new_name(), &key),
            }
        }
        23 | 24 => Command::administer(AdminAct::BackUp, 0),
        // The true time, so that a jump of the clocks is found again and still excuses no early expiry.
        22 => Command::confirm_date(true_ms()),
        21 => Command::remove_picture(prefer(rng, |_| true)?),
        0..6 => {
            let (act, user) = on_account(rng)?;
            Command::administer(act, user)
        }
        6..9 => {
            let rooms = Vec::from_iter(any_room(rng).filter(|_| rng.bool()));
            Command::invite(&new_code(rng), rng.u64(1..4), pick(rng, &[500, 60_000, 60_000]), rooms, "")
        }
        9..12 => {
            // A second link for the same account must replace the first.
            let links = Vec::from_iter(watch::administration().links.values().map(|link| link.user));
            let again = rng.choice(links).filter(|user| *user != 0 && rng.bool());
            let user = again.or_else(|| prefer(rng, |it| !it.flags.admin))?;
            Command::reset_link(&new_code(rng), user)
        }
        12 => Command::revoke_invitation(&any_digest(rng)?),
        13 | 14 => match rng.choice(accounts::ids(|it| it.flags.bot)) {
            Some(bot) => Command::set_bot_token(bot, rng.bool().then(accounts::token).as_ref()),
            None => Command::add_bot(&accounts::new_name(), "", &accounts::token()),
        },
        // The passwords of the simulation follow from user names, so these stay.
        18 => match prefer(rng, |_| true).filter(|_| rng.bool()) {
            Some(user) => Command::rename(user, &accounts::credentials(user).0, "renamed"),
            None => Command::rename(0, "", "School"),
        },
        15..18 => {
            let (setting, value) = policy(rng);
            Command::set_policy(setting, value)
        }
        _ => Command::resolve_report(rng.choice(1..watch::administration().reports.len() + 1)? as u64, rng.bool()),
    })
}

/// Chooses a change of any room, which needs a role in it or an administrator.
pub(super) fn manage_room(me: u64, rng: &mut Rng) -> Option<Command> {
    let id = any_room(rng)?;
    let all = watch::rooms();
    Some(match rng.u8(..6) {
        0 => Command::set_role(id, vec![me], pick(rng, &[Role::Member, Role::Owner])),
        1 | 2 => rooms::set_role(id, all.users[pick(rng, &ACCOUNTS)], rng),
        3 => rooms::configure(id, &all.all[&id], rng),
        _ => Command::set_room_days(id, room_days(rng)),
    })
}

/// Chooses a write that needs no role: a block, a message, a forward, a report or becoming a board.
pub(super) fn take_part(me: u64, rng: &mut Rng) -> Option<Command> {
    let blocks = Vec::from_iter(watch::administration().blocks.iter().copied());
    let rooms = Vec::from_iter(watch::rooms().of(me).map(|(id, _)| id));
    let send = |to, text: String| Command::Send { to, text: text.into() };
    Some(match rng.u8(..16) {
        15 => Command::declare_board(),
        // To the user's notes, because the texts that the other workloads see must be unique.
        11.. => {
            let room = if rng.bool() { rng.choice(rooms)? } else { any_room(rng)? };
            Command::forward((room, rng.u64(..=watch::rooms().all[&room].last_number())), 0, me)
        }
        0 | 1 => Command::block(prefer(rng, |_| true)?, true),
        2 => Command::block(rng.choice(Vec::from_iter(blocks.iter().filter(|(by, _)| *by == me)))?.1, false),
        3..6 => send(Target::Username(peer(me, rng)?), "unless blocked".into()),
        6 => send(Target::Username(PEOPLE[0].into()), messages().write("user", ["user", PEOPLE[0]], 0)),
        8 => Command::write(Request::Accept(request::Accept { invitation: &links::newest(), seq: 0 }), None),
        7 => Actor { device: "user", account: "user" }.post(rng.choice(rooms)?, 0),
        _ => {
            let state = watch::administration();
            let is_own = |id| rooms.contains(id) || state.directs.get(id).is_some_and(|members| members.contains(&me));
            let seen = state.messages.iter().filter(|((id, _), it)| is_own(id) && ![0, me].contains(&it.sender));
            let (&(conversation, number), message) = rng.choice(Vec::from_iter(seen))?;
            match number % 4 {
                0 => Command::report(conversation, 0, "its name"),
                1 => Command::report_person(message.sender, "their name"),
                _ => Command::report(conversation, number, "spam"),
            }
        }
    })
}

/// Name of a user to write to: mostly one who blocks `me` or is blocked.
pub(super) fn peer(me: u64, rng: &mut Rng) -> Option<String> {
    let other = |&(by, user): &(u64, u64)| [(by, user), (user, by)].into_iter().find(|(one, _)| *one == me);
    let blocks = Vec::from_iter(watch::administration().blocks.iter().filter_map(other).map(|(_, other)| other));
    let user = rng.choice(blocks).filter(|_| rng.u8(..4) != 0).or_else(|| prefer(rng, |_| true))?;
    Some(accounts::credentials(user).0)
}

/// Chooses an act and the account that it is for.
pub(super) fn on_account(rng: &mut Rng) -> Option<(AdminAct, u64)> {
    Some(match rng.u8(..11) {
        0 | 1 => (AdminAct::Promote, prefer(rng, |it| !it.flags.admin)?),
        2 | 3 => (AdminAct::Demote, prefer(rng, |it| it.flags.admin)?),
        4..7 => (AdminAct::Suspend, prefer(rng, |it| !it.flags.suspended)?),
        7 => (AdminAct::Unsuspend, prefer(rng, |it| it.flags.suspended)?),
        8 => (AdminAct::DeleteAccount, prefer(rng, |_| true)?),
        _ => (AdminAct::EraseAccount, prefer(rng, |_| true)?),
    })
}

/// Chooses a setting and its value. Sign-up is mostly open, because other clients need it.
pub(super) fn policy(rng: &mut Rng) -> (Setting, u64) {
    use SignupMode::{Closed, Invitation, Open};
    match rng.u8(..9) {
        0..3 => (Setting::Signup, pick(rng, &[Open, Open, Invitation, Closed]).number()),
        3 => (Setting::RoomCreation, rng.u64(..2)),
        4 => (Setting::DeviceDays, pick(rng, &PERIODS_DAYS)),
        5 => (Setting::DefaultRoom, any_room(rng).unwrap_or(0)),
        _ => (Setting::MessageDays, pick(rng, &PERIODS_DAYS)),
    }
}

/// Chooses the retention period of a room. With one day, wrong clocks make new messages expire too.
pub(super) fn room_days(rng: &mut Rng) -> u64 {
    if rng.bool() { 1 } else { pick(rng, &PERIODS_DAYS) }
}

pub(in crate::users) fn any_room(rng: &mut Rng) -> Option<u64> {
    rng.choice(watch::rooms().all.keys()).copied()
}

/// Digest of any link, in hexadecimal form.
pub(super) fn any_digest(rng: &mut Rng) -> Option<String> {
    rng.choice(watch::administration().links.keys()).map(|digest| data_encoding::HEXLOWER.encode(digest))
}

fn new_code(rng: &mut Rng) -> Secret {
    let code = Secret::from_random(rng.u128(..).to_le_bytes());
    links::share(code.as_str());
    code
}
