//! Fan-out: pushes effects to the sessions that may see them (docs/adr/0048).
//!
//! A push is built from the effect alone. Its frame is encoded once per codec, and shared by all receivers.

use std::sync::Arc;

use chat_state::effect::{Applied, Effect, EffectKind, Revision, Scope};
use chat_state::room::RoomState;
use wire::codec::Codec;
use wire::limits::ROOM_PUSH_TEXT_BYTES_MAX;
use wire::replication::rpc::GossipEvent;
use wire::session::server::Identity;
use wire::v2::Code;
use wire::v2::Event;
use wire::v2::call::{OwnedSignal, SignalKind};
use wire::v2::event::{self, Annotated, Edited, Reacted, RoomChanged};
use wire::v2::item::{Deleted, Mark, Message, Revised};
use wire::v2::reply::Changes;

use super::feed::PushAction;
use super::form::Form;
use super::rejection::Rejection;
use super::session::V2Session;
use super::shared::V2;
use super::{answer, render};
use crate::connection::bridge::{ConnId, Outgoing};
use crate::service::backend::Cluster;
use crate::service::sessions::Sessions;

/// Variants above which a frame for a client with its own `frame_max` is not kept. Clients choose that bound, so they
/// must not be able to make the search long.
const FRAME_VARIANTS_MAX: usize = 16;

/// Sessions that get a reaction together if they do not have its room in view, and the time until the next such group.
/// A room's reactions grow with its size and go to all members, so their cost is quadratic (ADR 53).
const REACTION_GROUP: usize = 32;
const REACTION_INTERVAL_MS: usize = 150;
const REACTION_DELAY_MS_MAX: usize = 10_000;

/// Sessions on this node from which an event is a broadcast, see [`Outgoing::is_broadcast`].
const BROADCAST_SESSIONS_MIN: usize = 64;

/// How urgent a push is for the transport; see the fields of the same names in [`Outgoing`].
#[derive(Debug, Clone, Copy, Default)]
struct Urgency {
    delay_ms: u16,
    is_broadcast: bool,
}

/// The frames of one event, each encoded when the first session needs it.
#[derive(Default)]
struct Frames(Vec<(Variant, Arc<[u8]>)>);

/// What makes two frames of an event differ: the codec, the largest frame, and whether long texts are whole.
type Variant = (Codec, Option<usize>, bool);

impl Frames {
    fn get<'e>(&mut self, form: Form, is_whole: bool, event: impl FnOnce() -> Event<'e>) -> Arc<[u8]> {
        let variant = (form.codec, form.frame_max, is_whole);
        if let Some((_, frame)) = self.0.iter().find(|(known, _)| *known == variant) {
            return Arc::clone(frame);
        }
        let frame: Arc<[u8]> = answer::event(form, event()).into();
        if form.frame_max.is_none() || self.0.len() < FRAME_VARIANTS_MAX {
            self.0.push((variant, Arc::clone(&frame)));
        }
        frame
    }
}

impl<C: Cluster> V2<C> {
    /// Sends effects of applied entries to the sessions that may see them.
    pub(in crate::service) fn applied(&mut self, sessions: &mut Sessions, applied: Applied) {
        match applied {
            Applied::Effects(effects) => effects.into_iter().for_each(|effect| self.fan_out(sessions, effect)),
            Applied::Missed(users) => self.missed(sessions, |who| users.binary_search(&who.user).is_ok()),
            Applied::Replaced => {
                // The new state may be of another history, with lower change numbers.
                self.recent = Default::default();
                self.missed(sessions, |_| true);
            }
        }
    }

    fn fan_out(&mut self, sessions: &mut Sessions, effect: Effect) {
        let conns: Vec<ConnId> = match effect.scope {
            Scope::Audience => {
                effect.audience.iter().filter_map(|user| self.by_user.get(user)).flatten().copied().collect()
            }
            Scope::Room(room) => self.by_room.get(&room).into_iter().flatten().copied().collect(),
            Scope::Everybody => self.by_user.values().flatten().copied().collect(),
        };
        // Sharing costs more than it saves for the sender and the recipient of a direct message.
        let mut frames = (conns.len() > 2).then(Frames::default);
        let is_broadcast = conns.len() >= BROADCAST_SESSIONS_MIN;
        // Before the push, after which no session follows a deleted room.
        self.recheck_presence(sessions, &effect);
        for (index, conn) in conns.into_iter().enumerate() {
            let Some(session) = sessions.v2(conn) else { continue };
            match effect.kind {
                EffectKind::DeviceRevoked { device, why, .. }
                    if session.who().is_some_and(|who| who.device == device) =>
                {
                    self.revoked(session, Rejection::revoked(why));
                }
                // The client has to show its token again. If two parties share the device, that logs both out.
                EffectKind::TokenRetired { hash } if session.token_hash.as_deref() == Some(&hash) => {
                    self.end(session, Rejection::new(Code::Busy, "this device has a newer connection"));
                }
                EffectKind::Conversation { .. } => self.refresh_watched(session),
                EffectKind::Block { user, other } if [user, other].iter().any(|one| session.wanted.contains(one)) => {
                    self.find_watched(session, None);
                }
                // A login without a majority has no device that a suspension could log out.
                EffectKind::Account { .. } if session.who().is_some_and(|who| who.device == 0) => self.recheck(session),
                _ => {}
            }
            let urgency = Urgency { delay_ms: delay_ms(&effect, session, index), is_broadcast };
            self.push(session, &effect, frames.as_mut(), urgency);
        }
        self.recent.push(effect);
    }

    /// Makes sessions find out again whom they may watch, if an effect changes who shares a room with them.
    fn recheck_presence(&mut self, sessions: &mut Sessions, effect: &Effect) {
        let (deleted, conns): (_, Vec<ConnId>) = match effect.kind {
            EffectKind::Membership { user, is_member, .. } => {
                let own = self.by_user.get(&user).into_iter().flatten().copied();
                let others = if is_member { Vec::new() } else { self.presence.watchers(user) };
                (None, own.chain(others).collect())
            }
            EffectKind::Room { conversation, ref room, .. } if room.state == RoomState::Gone => {
                (Some(conversation), self.by_user.values().flatten().copied().collect())
            }
            _ => return,
        };
        for conn in conns {
            if let Some(session) = sessions.v2(conn).filter(|one| !one.wanted.is_empty())
                && deleted.is_none_or(|room| session.room_in_view == room || session.feed.follows(room))
            {
                self.find_watched(session, None);
            }
        }
    }

    /// Pushes the effects that were applied during the session's last read, or reads again if some were evicted.
    pub(super) fn replay(&mut self, session: &mut V2Session) {
        let cursor = session.feed.position();
        let is_evicted = (self.recent.evicted > cursor && session.feed.has_skipped_changes())
            || (self.recent.evicted_shared > cursor && session.has_rooms);
        if is_evicted && session.feed.missed() == PushAction::Read {
            return self.read(session, None);
        }
        let recent = std::mem::take(&mut self.recent);
        recent.above(cursor).for_each(|effect| self.push(session, effect, None, Urgency::default()));
        self.recent = recent;
    }

    /// Pushes an effect to a session, if it is for that session. With `frames` it shares its frame with others.
    fn push(&mut self, session: &mut V2Session, effect: &Effect, frames: Option<&mut Frames>, urgency: Urgency) {
        let Some(who) = session.who().filter(|who| is_receiver(effect, who.user, session)) else { return };
        let conn = session.client.conn;
        let form = session.form;
        let is_own = matches!(&effect.kind, EffectKind::Message(it) if it.device == who.device && it.device != 0);
        let is_whole = is_own || session.takes_all || !matches!(effect.scope, Scope::Room(_));
        let event = || event(effect, who, is_whole);
        let outgoing = match session.feed.applied(effect, who.user) {
            PushAction::Nothing => return,
            PushAction::Read => return self.read(session, None),
            // The device has the text, and needs only its new cursor.
            PushAction::Event if is_own && session.is_lean => {
                session.event(Event::Update(Changes { cursor: effect.id, ..Changes::default() }))
            }
            PushAction::Event => match frames.filter(|_| !is_own) {
                Some(frames) => Outgoing::push_shared(conn, frames.get(form, is_whole, event)),
                None => session.event(event()),
            },
            PushAction::Update => session.event(as_update(event(), session.feed.client_cursor())),
            PushAction::Summary(conversation) => {
                let summary = session.feed.backlog_summary(conversation);
                let conversations = summary.map(|one| render::summary(one, true, who.device)).into_iter().collect();
                let cursor = session.feed.client_cursor();
                session.event(Event::Update(Changes { conversations, cursor, ..Changes::default() }))
            }
        };
        let Urgency { delay_ms, is_broadcast } = urgency;
        self.work.out.push(Outgoing { delay_ms, is_broadcast, ..outgoing });
    }

    /// Makes the sessions that `affects` selects read from their cursors, because effects for them were dropped.
    pub(in crate::service) fn missed(&mut self, sessions: &mut Sessions, affects: impl Fn(Identity) -> bool) {
        for session in sessions.all_v2() {
            if session.who().is_some_and(&affects) {
                // A dropped effect may have changed whose presence the user may see.
                if !session.wanted.is_empty() {
                    self.find_watched(session, None);
                }
                if session.feed.missed() == PushAction::Read {
                    self.read(session, None);
                }
            }
        }
    }

    /// Sends a typing event to the other members on this node. In a room, only those who have it in view get it.
    pub(super) fn push_typing(&mut self, sessions: &mut Sessions, item: &GossipEvent) {
        let (conversation, user, on, conns): (_, _, _, Vec<ConnId>) = match *item {
            GossipEvent::Typing { conversation, user, on, ref audience } => (
                conversation,
                user,
                on,
                audience.iter().filter_map(|user| self.by_user.get(user)).flatten().copied().collect(),
            ),
            GossipEvent::RoomTyping { room, user, on } if self.work.backend.rate_limits.allow_room_typing(room) => {
                let has_in_view = |conn: &ConnId| {
                    sessions.v2(*conn).is_some_and(|session| session.room_in_view == room && session.feed.follows(room))
                };
                (room, user, on, self.by_room.get(&room).into_iter().flatten().copied().filter(has_in_view).collect())
            }
            _ => return,
        };
        for conn in conns {
            if let Some(session) = sessions.v2(conn).filter(|session| session.entered != Some(user)) {
                let frame = answer::event(session.form, Event::Typing(event::Typing { conversation, user, on }));
                self.work.out.push(Outgoing::ephemeral(conn, frame));
            }
        }
    }

    /// Sends an authorized signal to its receivers on this node.
    ///
    /// The sender's own sessions are among them, so that the user's other devices and tabs learn of an answer.
    pub(in crate::service) fn push_signal(&mut self, sessions: &mut Sessions, signal: &OwnedSignal) {
        let has_data = SignalKind::from_number(signal.kind).is_some_and(SignalKind::has_data);
        let is_for_room = signal.receiver == 0 && !has_data;
        let conns_of = |user| self.by_user.get(&user).into_iter().flatten().copied();
        let conns: Vec<ConnId> = if is_for_room {
            self.by_room.get(&signal.conversation).into_iter().flatten().copied().collect()
        } else if has_data {
            conns_of(signal.receiver).collect()
        } else {
            conns_of(signal.receiver).chain(conns_of(signal.sender)).collect()
        };

        let now = self.work.now();
        for conn in conns {
            let Some(session) = sessions.v2(conn).filter(|session| session.has_calls) else { continue };
            let mut endpoints = session.endpoints.iter().flat_map(|known| known.in_call(signal.conversation, now));
            let is_receiver = if is_for_room {
                session.room_in_view == signal.conversation || endpoints.next().is_some()
            } else {
                !has_data || endpoints.any(|endpoint| endpoint == signal.to_endpoint)
            };
            if is_receiver {
                let frame = answer::event(session.form, Event::Signal(signal.wire()));
                self.work.out.push(Outgoing::ephemeral(conn, frame));
            }
        }
    }
}

/// How long an effect may wait for the session, which is at `index` among its receivers.
fn delay_ms(effect: &Effect, session: &V2Session, index: usize) -> u16 {
    let is_reaction =
        matches!(&effect.kind, EffectKind::Revised { revision, .. } if matches!(**revision, Revision::Reaction { .. }));
    let is_unseen = matches!(effect.scope, Scope::Room(room) if room != session.room_in_view && !session.takes_all);
    if is_reaction && is_unseen {
        (index / REACTION_GROUP * REACTION_INTERVAL_MS % REACTION_DELAY_MS_MAX) as u16
    } else {
        0
    }
}

/// Whether an effect may be for a session of `user`. The feed knows which rooms the session follows.
fn is_receiver(effect: &Effect, user: u64, session: &V2Session) -> bool {
    let has_rooms = session.has_rooms;
    let is_in_audience = || effect.audience.binary_search(&user).is_ok();
    match (effect.scope, &effect.kind) {
        (_, EffectKind::Revised { .. }) if !session.has_revisions => false,
        (Scope::Audience, EffectKind::Membership { .. } | EffectKind::RoomRead { .. }) => has_rooms && is_in_audience(),
        (Scope::Audience, _) => is_in_audience(),
        (Scope::Room(_), _) => has_rooms,
        (Scope::Everybody, _) => has_rooms || is_in_audience(),
    }
}

/// The event of an effect. A message has its sequence number only if the device of `who` has written it.
fn event(effect: &Effect, who: Identity, is_whole: bool) -> Event<'_> {
    let id = effect.id;
    match effect.kind {
        EffectKind::Message(ref message) => {
            let (text, length) = pushed_text(&message.text, is_whole);
            Event::Message(Message { text, length, ..render::message(message, who.device) })
        }
        EffectKind::Revised { conversation, number, ref revision } => match **revision {
            Revision::Edit { sender, ref text, ref mentions, ref added, time_ms: edited_ms } => {
                let (text, length) = pushed_text(text, is_whole);
                let mentions = mentions.clone();
                let new_mentions = added.clone();
                Event::Edited(Edited {
                    id,
                    conversation,
                    number,
                    sender,
                    text,
                    length,
                    mentions,
                    new_mentions,
                    edited_ms,
                })
            }
            // No event carries attachments, so the client is told to pull the message.
            Revision::Files => {
                let revisions = vec![Revised { id, conversation }];
                Event::Update(Changes { revisions, cursor: id, ..Changes::default() })
            }
            Revision::Annotation { pinned, replies } => {
                Event::Annotated(Annotated { id, conversation, number, pinned, replies })
            }
            Revision::Reaction { user, ref emoji, on, count } => {
                Event::Reacted(Reacted { id, conversation, number, user, emoji, on, count })
            }
        },
        EffectKind::Deleted { conversation, number } => Event::Deleted(Deleted { id, conversation, number }),
        EffectKind::Receipts { conversation, user, delivered, read } => {
            Event::Mark(event::Moved { id, mark: Mark { conversation, user, delivered, read } })
        }
        EffectKind::RoomRead { conversation, read } => {
            Event::Mark(event::Moved { id, mark: Mark { conversation, user: who.user, delivered: 0, read } })
        }
        EffectKind::Room { conversation, ref room, .. } => {
            Event::Room(RoomChanged { id, conversation, room: render::room(room) })
        }
        EffectKind::Person(ref person) => {
            Event::Update(Changes { people: vec![render::person(person)], cursor: id, ..Changes::default() })
        }
        // The feed has these read from the rows, or pushes nothing for them.
        EffectKind::Cleared { .. }
        | EffectKind::Conversation { .. }
        | EffectKind::Membership { .. }
        | EffectKind::Account { .. }
        | EffectKind::Records { .. }
        | EffectKind::RoomFloor { .. }
        | EffectKind::Block { .. }
        | EffectKind::DeviceRevoked { .. }
        | EffectKind::TokenRetired { .. }
        | EffectKind::MembersChanged => Event::Update(Changes::default()),
    }
}

/// The keys `text` and `length` of a push.
fn pushed_text(text: &str, is_whole: bool) -> (&str, u64) {
    let end = if is_whole { text.len() } else { text.floor_char_boundary(ROOM_PUSH_TEXT_BYTES_MAX) };
    (&text[..end], if end < text.len() { text.len() as u64 } else { 0 })
}

/// An event as an update with this cursor, for a client whose cursor must not advance to the event's id.
fn as_update(event: Event<'_>, cursor: u64) -> Event<'_> {
    let none = Changes { cursor, ..Changes::default() };
    Event::Update(match event {
        Event::Message(message) => Changes { messages: vec![message], ..none },
        Event::Deleted(deleted) => Changes { deleted: vec![deleted], ..none },
        Event::Edited(Edited { id, conversation, .. })
        | Event::Reacted(Reacted { id, conversation, .. })
        | Event::Annotated(Annotated { id, conversation, .. }) => {
            Changes { revisions: vec![Revised { id, conversation }], ..none }
        }
        Event::Mark(moved) => Changes { marks: vec![moved.mark], ..none },
        Event::Update(changes) => Changes { cursor, ..changes },
        // The feed has a room's settings read instead, and no effect becomes one of the others.
        Event::Room(_) | Event::Typing(_) | Event::Presence(_) | Event::Nodes(_) | Event::Bye(_) | Event::Signal(_) => {
            none
        }
    })
}
