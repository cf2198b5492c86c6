//! Replies, mentions, edits, reactions, notification levels and searches, in rooms and in direct conversations.

use client_core::command::{Command, MessageSearch};
use client_core::model::{References, Target, Write};
use fastrand::Rng;
use wire::v2::Request;
use wire::v2::item::MENTION_ALL;
use wire::v2::notify::NotifyLevel;
use wire::v2::request::QuietHours;
use wire::v2::request::Search;

use super::actions::{ACCOUNTS, Actor};
use crate::checks::messages::{EDIT_MARK, unedited};
use crate::checks::rooms::Rooms;
use crate::plan::pick;
use crate::watch::messages;

impl Actor {
    /// Chooses something to do with one of the last messages of a conversation. They may be deleted, hidden or someone
    /// else's. `peer` is the other account of a direct conversation.
    pub(crate) fn revise(
        self,
        rooms: &Rooms,
        id: u64,
        last_number: u64,
        peer: &'static str,
        rng: &mut Rng,
    ) -> Option<Command> {
        let me = rooms.users[self.account];
        let recent = (1..=last_number).rev().filter_map(|number| Some((number, rooms.versions.current((id, number))?)));
        let floor = rooms.all.get(&id).map_or(0, |room| room.membership(me).floor);
        // This must be refused.
        if let Some((hidden, _)) = recent.clone().find(|(number, version)| *number <= floor && version.sender != 0)
            && rng.u8(..3) == 0
        {
            return Some(Command::forward((id, hidden), 0, me));
        }
        let candidates = Vec::from_iter(recent.clone().take(pick(rng, &[2, 4, 100])));
        let (number, version) = rng.choice(candidates)?;
        let mention = |rng: &mut Rng| if rng.u8(..4) == 0 { MENTION_ALL } else { rooms.users[pick(rng, &ACCOUNTS)] };
        let mentions = (0..rng.u8(..4)).map(|_| mention(rng)).collect();
        Some(match rng.u8(..22) {
            16 | 17 => Command::pin_message(id, number, !version.pinned),
            18 if rng.u8(..4) == 0 => {
                Command::set_quiet_hours(QuietHours { start: 0, end: rng.u64(..600), ..Default::default() })
            }
            18 => Command::hide(id, rng.bool()),
            19 => match rng.u8(..3) {
                0 => Command::set_status(pick(rng, &["", "away"])),
                which => Command::set_picture((which == 1).then_some(id), &vec![1; rng.usize(..3)]),
            },
            20 | 21 => {
                let (list, conversation) = (rng.u8(..4), pick(rng, &[0, id]));
                let ([pinned, has_file, mentioned], reply_to) =
                    ([0, 1, 2].map(|one| one == list), if list == 3 { number } else { 0 });
                Command::read(Request::Search(Search {
                    conversation,
                    pinned,
                    has_file,
                    mentioned,
                    reply_to,
                    ..Search::default()
                }))
            }
            0 => Command::notify(id, pick(rng, &[NotifyLevel::All, NotifyLevel::Mentions]), pick(rng, &[0, 1 << 42])),
            1 | 2 => {
                let (pattern, conversation) = (pick(rng, &["from", "to", self.device]).into(), pick(rng, &[0, id]));
                Command::read(Request::Search(
                    MessageSearch { pattern, conversation, ..MessageSearch::default() }.wire(),
                ))
            }
            3..7 => {
                let text = messages().write(self.device, [self.account, peer], 0).into();
                let references = References { reply_to: pick(rng, &[0, number]), mentions, ..References::default() };
                Command::Write(Write::Send { to: Target::Conversation(id), text, references })
            }
            7..11 => {
                let own = rng.choice(Vec::from_iter(recent.filter(|(_, version)| version.sender == me).take(3)));
                let (number, version) = own.unwrap_or((number, version));
                Command::edit(id, number, &format!("{}{EDIT_MARK}{}", unedited(&version.text), rng.u16(..)), mentions)
            }
            _ => {
                let emoji = pick(rng, &["👍", "🎉"]);
                Command::react(id, number, emoji, !version.reactions.get(emoji).is_some_and(|all| all.contains(&me)))
            }
        })
    }
}
