//! The user's call in a room: a mesh with one connection to each other participant.
//!
//! Of each pair, the lower endpoint offers. A connection that fails is tried again, and affects no other pair.

use std::collections::BTreeMap;

use wire::limits::{CALL_PARTICIPANTS_MAX, SIGNAL_REPEAT_MS};
use wire::time::Millis;
use wire::v2::call::{OwnedSignal, SignalKind};

use super::connection::{
    CONTACT_TIMEOUT_MS, Connection, Description, ICE_TIMEOUT_MS, Loss, Participant, ParticipantStatus, Remote,
};
use super::local::Local;
use super::media::MediaEvent;
use super::output::{EndReason, Output, Outputs};
use super::presence::{JoinOrder, Presence, Present};

/// Milliseconds after joining in which the user yields to those who have joined earlier. Later, nobody can displace the
/// user by claiming an early time.
const DISPLACEABLE_MS: u64 = 15_000;

/// Milliseconds after which somebody who joins has heard from everybody else, and knows whether the call is new.
const DISCOVERY_MS: u64 = SIGNAL_REPEAT_MS * 3 / 2;

/// Milliseconds after which a user who is connected to nobody leaves. Otherwise any member could later listen to a
/// microphone that was forgotten.
const ALONE_MS_MAX: u64 = 5 * 60 * 1000;

#[derive(Debug)]
pub(super) struct Room {
    pub(super) me: u64,
    order: JoinOrder,
    /// The other participants, by user id.
    peers: BTreeMap<u64, Peer>,
    /// When a node first forwarded a `present` of the user.
    admitted_at: Option<Millis>,
    /// False once it is decided who posts the message about the call.
    may_announce: bool,
    /// When the user was last connected to anybody, or else when they joined.
    last_connected_at: Millis,
    /// When the device last woke from sleep.
    woke_at: Option<Millis>,
}

#[derive(Debug)]
struct Peer {
    remote: Remote,
    connection: Option<Connection>,
    /// The offerer's latest attempt that this side has answered. Late offers of earlier ones are ignored.
    last_attempt: u64,
    /// The earliest time for a new connection, so that a peer cannot make this side create them without bound.
    retry_due: Millis,
    /// When this side last had a connection that was up, or else when the peer appeared.
    reached_at: Millis,
    is_excluded: bool,
}

impl Peer {
    fn new(remote: Remote, retry_due: Millis, now: Millis) -> Self {
        Self { remote, connection: None, last_attempt: 0, retry_due, reached_at: now, is_excluded: false }
    }

    fn has_been_connected(&self) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.connected_at.is_some())
    }

    fn disconnect(&mut self, out: &mut Outputs) {
        if let Some(connection) = self.connection.take() {
            connection.close(out);
        }
    }

    fn participant(&self, now: Millis) -> Participant {
        let user = self.remote.user;
        let mut participant = match &self.connection {
            Some(connection) => connection.participant(user),
            None => Participant::connecting(user),
        };
        if self.is_excluded {
            participant.status = ParticipantStatus::Excluded;
        } else if !self.has_been_connected() && now.since(self.reached_at) >= ICE_TIMEOUT_MS {
            participant.status = ParticipantStatus::Unreachable;
        }
        participant
    }
}

impl Room {
    pub(super) fn new(me: u64, order: JoinOrder, now: Millis) -> Self {
        Self {
            me,
            order,
            peers: BTreeMap::new(),
            admitted_at: None,
            may_announce: true,
            last_connected_at: now,
            woke_at: None,
        }
    }

    pub(super) fn participants(&self, now: Millis) -> Vec<Participant> {
        self.peers.values().map(|peer| peer.participant(now)).collect()
    }

    /// The connections, each with the endpoint at its other end.
    pub(super) fn connections(&self) -> impl Iterator<Item = (Remote, &Connection)> {
        self.peers.values().filter_map(|peer| Some((peer.remote, peer.connection.as_ref()?)))
    }

    pub(super) fn admitted_at(&self) -> Option<Millis> {
        self.admitted_at
    }

    pub(super) fn handle_wake_up(&mut self, now: Millis) {
        self.woke_at = Some(now);
    }

    /// Handles a signal of another user in this room.
    pub(super) fn handle_signal(
        &mut self,
        local: &Local,
        kind: SignalKind,
        signal: &OwnedSignal,
        now: Millis,
        out: &mut Outputs,
    ) {
        let Some(peer) = self.peers.get_mut(&signal.sender).filter(|peer| peer.remote.has_sent(signal)) else { return };
        match kind {
            SignalKind::End => peer.disconnect(out),
            SignalKind::Present => {
                if let Some(connection) = &mut peer.connection {
                    connection.handle_present(now, out);
                }
            }
            SignalKind::Offer | SignalKind::Answer if signal.to_endpoint == local.endpoint && !peer.is_excluded => {
                let Some(description) = Description::of(signal) else { return };
                let is_answerer = kind == SignalKind::Offer && peer.remote.endpoint < local.endpoint;
                if is_answerer && description.attempt > peer.last_attempt && peer.retry_due <= now {
                    peer.disconnect(out);
                    peer.connection = Connection::answer(description, local, now, out);
                    if let Some(connection) = &peer.connection {
                        peer.last_attempt = connection.attempt;
                        peer.retry_due = now.after(SIGNAL_REPEAT_MS);
                    }
                } else if let Some(connection) = &mut peer.connection {
                    connection.handle_description(kind, description, now, out);
                }
            }
            SignalKind::Ring | SignalKind::Accept | SignalKind::Offer | SignalKind::Answer => {}
        }
    }

    /// Handles the node's reply to a `present`.
    pub(super) fn handle_admitted(&mut self, excluded: &[u64], now: Millis, out: &mut Outputs) {
        self.admitted_at.get_or_insert(now);
        for (user, peer) in &mut self.peers {
            peer.is_excluded = excluded.contains(user);
            if peer.is_excluded {
                peer.disconnect(out);
                peer.reached_at = now;
            }
        }
    }

    /// Handles an event of a connection. Returns the peer if it has left the call.
    pub(super) fn handle_event(&mut self, event: MediaEvent, now: Millis, out: &mut Outputs) -> Option<Remote> {
        let id = event.connection();
        let peer =
            self.peers.values_mut().find(|peer| peer.connection.as_ref().map(|connection| connection.id) == id)?;
        let loss = peer.connection.as_mut()?.handle_event(event, now).err()?;
        peer.disconnect(out);
        peer.retry_due = now.after(SIGNAL_REPEAT_MS);
        (loss == Loss::Left).then_some(peer.remote)
    }

    /// Follows who is present, and sends what is due.
    ///
    /// # Errors
    /// The call is full, the user has joined it on another device, or the user is alone in it.
    pub(super) fn handle_timeout(
        &mut self,
        local: &mut Local,
        presence: &Presence,
        now: Millis,
        out: &mut Outputs,
    ) -> Result<(), EndReason> {
        let (own, others): (Vec<Present>, Vec<Present>) =
            presence.in_room(local.conversation).into_iter().partition(|present| present.remote.user == self.me);
        if own.iter().any(|present| present.order > self.order) {
            return Err(EndReason::OnAnotherDevice);
        }
        let ahead = others.iter().filter(|present| present.order < self.order).count();
        let since_admitted_ms = self.admitted_at.map_or(0, |admitted_at| now.since(admitted_at));
        if ahead >= CALL_PARTICIPANTS_MAX && since_admitted_ms < DISPLACEABLE_MS {
            return Err(EndReason::Full);
        }

        self.check_alone_timeout(now)?;

        self.may_announce &= ahead == 0;
        if self.may_announce && since_admitted_ms >= DISCOVERY_MS {
            self.may_announce = false;
            out.push(Output::Announce { conversation: local.conversation, endpoint: local.endpoint });
        }

        self.sync_peers(&others, now, out);
        // The peers' nodes deliver an offer only to an endpoint that they have had a signal from, so this goes first.
        if local.take_heartbeat(now) {
            let mut present = local.signal(SignalKind::Present);
            present.joined_ms = self.order.joined_ms;
            present.participants = self.peers.values().map(|peer| peer.remote.listed()).collect();
            out.signal(present);
        }
        for peer in self.peers.values_mut() {
            let is_offerer = local.endpoint < peer.remote.endpoint;
            let may_offer = is_offerer && self.admitted_at.is_some() && !peer.is_excluded && peer.retry_due <= now;
            if may_offer && peer.connection.is_none() {
                peer.connection = Connection::offer(local, now, out);
                peer.retry_due = now.after(SIGNAL_REPEAT_MS);
            }
            // No peer can connect while the browser is still asking for the microphone, so that time does not count.
            if self.admitted_at.is_none() {
                peer.reached_at = now;
            }
            let Some(connection) = &mut peer.connection else { continue };
            if connection.status() == ParticipantStatus::Connected {
                peer.reached_at = now;
            }
            if connection.handle_timeout(local, peer.remote, now, out).is_err() {
                peer.disconnect(out);
            }
        }
        Ok(())
    }

    /// Ends a call in which the user has been alone for long, or from which the device has dropped out while it slept.
    ///
    /// After sleep, the browser needs a moment to notice that its connections are gone. New ones may be up by then, and do
    /// not count.
    fn check_alone_timeout(&mut self, now: Millis) -> Result<(), EndReason> {
        let recent_wake_up = self.woke_at.filter(|&woke_at| now.since(woke_at) < CONTACT_TIMEOUT_MS);
        let counts = |connection: &Connection| {
            let is_new = recent_wake_up.is_some() && connection.connected_at > recent_wake_up;
            connection.status() == ParticipantStatus::Connected && !is_new
        };
        if self.connections().any(|(_, connection)| counts(connection)) {
            self.last_connected_at = now;
            return Ok(());
        }
        if recent_wake_up.is_some() || now.since(self.last_connected_at) >= ALONE_MS_MAX {
            return Err(EndReason::Alone);
        }
        Ok(())
    }

    /// Adds and removes peers to match the `others` who are present. A peer whose connection has been up stays as long as
    /// that connection does, whatever the nodes say.
    fn sync_peers(&mut self, others: &[Present], now: Millis, out: &mut Outputs) {
        self.peers.retain(|&user, peer| {
            let stays = peer.has_been_connected() || others.iter().any(|present| present.remote.user == user);
            if !stays {
                peer.disconnect(out);
            }
            stays
        });
        for &Present { remote, .. } in others {
            let has_space = self.peers.len() + 1 < CALL_PARTICIPANTS_MAX;
            match self.peers.get_mut(&remote.user) {
                Some(peer) if peer.remote == remote => {}
                Some(peer) => {
                    peer.disconnect(out);
                    *peer = Peer { is_excluded: peer.is_excluded, ..Peer::new(remote, peer.retry_due, now) };
                }
                None if has_space => _ = self.peers.insert(remote.user, Peer::new(remote, now, now)),
                None => {}
            }
        }
    }
}
