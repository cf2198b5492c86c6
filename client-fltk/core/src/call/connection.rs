//! One peer connection: the exchange of offer and answer, the ICE restart, and the data channel.
//!
//! The roles are fixed, so offers never collide. Each side repeats its description until the connection is up. A
//! description contains all candidates so far, so the latest one is all that the other side needs.

use serde::{Deserialize, Serialize};
use wire::limits::SIGNAL_REPEAT_MS;
use wire::time::Millis;
use wire::v2::call::{OwnedParticipant, OwnedSignal, SignalKind};

use super::local::Local;
use super::media::{ConnectionId, MediaCommand, MediaEvent};
use super::output::Outputs;
use super::tracks::Sharing;
use crate::model::Text;

/// Milliseconds after which a connection without contact ends. It also bounds each step that waits for a signal.
pub(super) const CONTACT_TIMEOUT_MS: u64 = 30_000;

/// Milliseconds that ICE gets for the first connection, once both sides have each other's description.
pub(super) const ICE_TIMEOUT_MS: u64 = 15_000;

/// Milliseconds that one ICE restart gets before the next begins.
const RESTART_INTERVAL_MS: u64 = 7_000;

/// Longest message on the data channel that is read, in bytes.
const CHANNEL_MESSAGE_BYTES_MAX: usize = 1024;

/// Somebody else in the call, for display.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Participant {
    /// Id of the user.
    pub user: u64,
    /// Whether the user can hear them.
    pub status: ParticipantStatus,
    /// The connection on which their media arrives.
    pub connection: Option<ConnectionId>,
    /// What they send.
    pub sharing: Sharing,
}

impl Participant {
    /// A participant with whom there is no peer connection yet.
    pub(super) fn connecting(user: u64) -> Self {
        Self { user, status: ParticipantStatus::Connecting, connection: None, sharing: Sharing::default() }
    }
}

/// Whether there is a connection with a [`Participant`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParticipantStatus {
    /// The connection is being set up.
    Connecting,
    /// Media flows.
    Connected,
    /// The connection was up, and may recover.
    Reconnecting,
    /// No connection could be set up so far. It is tried again.
    Unreachable,
    /// The node allows no connection, usually because of a block.
    Excluded,
}

/// An endpoint of somebody else, as the node has identified it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Remote {
    pub(super) user: u64,
    pub(super) device: u64,
    pub(super) endpoint: u64,
}

impl Remote {
    pub(super) fn sender_of(signal: &OwnedSignal) -> Self {
        Self { user: signal.sender, device: signal.device, endpoint: signal.from_endpoint }
    }

    /// Whether this endpoint has sent a signal. The device counts too, or a second one could keep the connection of a device
    /// that is logged out.
    pub(super) fn has_sent(self, signal: &OwnedSignal) -> bool {
        self == Self::sender_of(signal)
    }

    pub(super) fn listed(self) -> OwnedParticipant {
        OwnedParticipant { user: self.user, device: self.device }
    }
}

/// The `data` of an offer or an answer, as JSON (docs/wire.md, "Calls").
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Description {
    /// Identifies the offerer's peer connection. A later one with the same endpoint has a higher number.
    pub(super) attempt: u64,
    /// Number of ICE restarts so far.
    round: u32,
    /// Rises each time that the sender has found more candidates.
    revision: u32,
    sdp: Text,
}

impl Description {
    pub(super) fn of(signal: &OwnedSignal) -> Option<Self> {
        serde_json::from_str(&signal.data).ok()
    }
}

/// A message on the data channel, as JSON. A later release may add others, which are skipped.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum ChannelMessage {
    Sharing(Sharing),
    Bye,
}

/// Why a connection has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Loss {
    /// The peer has said that it leaves the call.
    Left,
    /// The peer has closed the connection without saying that.
    Closed,
    /// ICE has found no path.
    NoPath,
    /// The connection was never up, for another reason.
    NotConnected,
    /// The connection was up, and has not recovered.
    TimedOut,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Offerer,
    Answerer,
}

/// When a connection is given up unless it is up by then, and the reason in that case.
#[derive(Debug, Clone, Copy)]
struct Deadline {
    at: Millis,
    loss: Loss,
}

#[derive(Debug)]
pub(super) struct Connection {
    pub(super) id: ConnectionId,
    role: Role,
    pub(super) attempt: u64,
    round: u32,
    /// When the current round began.
    round_at: Millis,
    /// This side's description of the current round, once the browser has made it.
    own: Option<Description>,
    /// Revision of the peer's latest description of the current round; 0 until there is one.
    remote_revision: u32,
    /// The earliest time at which `own` is sent again.
    send_due: Millis,
    /// Whether the peer has shown that it lacks `own`, or `own` has not been sent yet.
    needs_send: bool,
    is_connected: bool,
    /// When the connection was first up.
    pub(super) connected_at: Option<Millis>,
    deadline: Deadline,
    is_channel_open: bool,
    /// What the peer was last told over the data channel.
    sent_sharing: Option<Sharing>,
    pub(super) peer_sharing: Sharing,
}

impl Connection {
    /// Creates a connection and its first offer; `None` while the relay is not known.
    pub(super) fn offer(local: &Local, now: Millis, out: &mut Outputs) -> Option<Self> {
        let mut connection = Self::new(Role::Offerer, local, now, out)?;
        connection.attempt = connection.id.0;
        out.media(MediaCommand::Offer { connection: connection.id, round: 0 });
        Some(connection)
    }

    /// Creates a connection that answers an offer; `None` while the relay is not known.
    pub(super) fn answer(offer: Description, local: &Local, now: Millis, out: &mut Outputs) -> Option<Self> {
        let mut connection = Self::new(Role::Answerer, local, now, out)?;
        connection.attempt = offer.attempt;
        connection.round = offer.round;
        connection.handle_description(SignalKind::Offer, offer, now, out);
        Some(connection)
    }

    fn new(role: Role, local: &Local, now: Millis, out: &mut Outputs) -> Option<Self> {
        let relay = local.relay.clone().filter(|_| local.ready_at.is_some())?;
        let id = out.new_connection_id();
        out.media(MediaCommand::Connect { connection: id, relay });
        Some(Self {
            id,
            role,
            attempt: 0,
            round: 0,
            round_at: now,
            own: None,
            remote_revision: 0,
            send_due: now,
            needs_send: false,
            is_connected: false,
            connected_at: None,
            deadline: Deadline { at: now.after(CONTACT_TIMEOUT_MS), loss: Loss::NotConnected },
            is_channel_open: false,
            sent_sharing: None,
            peer_sharing: Sharing::default(),
        })
    }

    pub(super) fn status(&self) -> ParticipantStatus {
        match (self.is_connected, self.connected_at) {
            (true, _) => ParticipantStatus::Connected,
            (false, Some(_)) => ParticipantStatus::Reconnecting,
            (false, None) => ParticipantStatus::Connecting,
        }
    }

    pub(super) fn participant(&self, user: u64) -> Participant {
        Participant { user, status: self.status(), connection: Some(self.id), sharing: self.peer_sharing }
    }

    /// Handles an offer or an answer of the peer. One that is outdated, or is for the other role, is ignored.
    pub(super) fn handle_description(&mut self, kind: SignalKind, remote: Description, now: Millis, out: &mut Outputs) {
        let expected = if self.role == Role::Offerer { SignalKind::Answer } else { SignalKind::Offer };
        if kind != expected || remote.attempt != self.attempt {
            return;
        }
        // A peer must not be able to keep this side renegotiating. An offer that comes too early is repeated.
        if self.role == Role::Answerer && remote.round > self.round && now.since(self.round_at) >= SIGNAL_REPEAT_MS {
            self.begin_round(remote.round, now);
        }
        if remote.round != self.round {
            return;
        }
        self.needs_send |= self.role == Role::Answerer;
        if remote.revision <= self.remote_revision {
            return;
        }

        let is_first_answer = self.role == Role::Offerer && self.remote_revision == 0;
        if is_first_answer {
            self.round_at = now;
        }
        if is_first_answer && self.connected_at.is_none() {
            self.deadline = Deadline { at: now.after(ICE_TIMEOUT_MS), loss: Loss::NoPath };
        }
        self.remote_revision = remote.revision;
        let connection = self.id;
        let Description { round, sdp, .. } = remote;
        out.media(match self.role {
            Role::Offerer => MediaCommand::ApplyAnswer { connection, round, sdp },
            Role::Answerer => MediaCommand::ApplyOffer { connection, round, sdp },
        });
    }

    /// Handles a `present` of the peer, and restarts ICE if the connection is down.
    ///
    /// The signal shows that an offer can be answered. Without servers a restart could not finish, and the connection has a
    /// better chance to recover on its old path if it is left alone.
    pub(super) fn handle_present(&mut self, now: Millis, out: &mut Outputs) {
        let is_down = self.status() == ParticipantStatus::Reconnecting;
        // The previous round must have been answered, and have had its time.
        let may_restart = self.remote_revision != 0 && now.since(self.round_at) >= RESTART_INTERVAL_MS;
        if self.role == Role::Offerer && is_down && may_restart {
            self.begin_round(self.round + 1, now);
            out.media(MediaCommand::Offer { connection: self.id, round: self.round });
        }
    }

    fn begin_round(&mut self, round: u32, now: Millis) {
        self.round = round;
        self.round_at = now;
        self.own = None;
        self.remote_revision = 0;
    }

    /// Handles an event of this connection.
    ///
    /// # Errors
    /// The connection has ended.
    pub(super) fn handle_event(&mut self, event: MediaEvent, now: Millis) -> Result<(), Loss> {
        match event {
            MediaEvent::Description { round, sdp, .. } if round == self.round => {
                let revision = self.own.as_ref().map_or(1, |own| own.revision + 1);
                self.own = Some(Description { attempt: self.attempt, round, revision, sdp });
                self.send_due = now;
                self.needs_send = true;
            }
            MediaEvent::Connected { .. } => {
                self.is_connected = true;
                self.connected_at.get_or_insert(now);
            }
            MediaEvent::Disconnected { .. } if self.is_connected => {
                self.is_connected = false;
                self.deadline = Deadline { at: now.after(CONTACT_TIMEOUT_MS), loss: Loss::TimedOut };
            }
            MediaEvent::ChannelOpened { .. } => self.is_channel_open = true,
            MediaEvent::Message { text, .. } if text.len() <= CHANNEL_MESSAGE_BYTES_MAX => {
                match serde_json::from_str(&text) {
                    Ok(ChannelMessage::Sharing(sharing)) => self.peer_sharing = sharing,
                    Ok(ChannelMessage::Bye) => return Err(Loss::Left),
                    Err(_) => {}
                }
            }
            MediaEvent::Closed { .. } | MediaEvent::Failed { .. } if self.connected_at.is_none() => {
                return Err(Loss::NotConnected);
            }
            MediaEvent::Closed { .. } => return Err(Loss::Closed),
            MediaEvent::Failed { .. } => return Err(Loss::TimedOut),
            _ => {}
        }
        Ok(())
    }

    /// Sends what is due to `remote`.
    ///
    /// # Errors
    /// The connection has timed out.
    pub(super) fn handle_timeout(
        &mut self,
        local: &Local,
        remote: Remote,
        now: Millis,
        out: &mut Outputs,
    ) -> Result<(), Loss> {
        if !self.is_connected && self.deadline.at <= now {
            return Err(self.deadline.loss);
        }

        let sharing = local.tracks.sharing();
        if self.is_channel_open && self.sent_sharing != Some(sharing) {
            self.sent_sharing = Some(sharing);
            self.send(&ChannelMessage::Sharing(sharing), out);
        }

        // The old path may recover during a restart. The offerer still needs its answer, or it could never restart again.
        let is_needed = !self.is_connected || self.remote_revision == 0 || self.needs_send;
        if let Some(own) = self.own.as_ref().filter(|_| is_needed && self.send_due <= now) {
            let kind = if self.role == Role::Offerer { SignalKind::Offer } else { SignalKind::Answer };
            let mut signal = local.signal(kind);
            signal.receiver = remote.user;
            signal.to_endpoint = remote.endpoint;
            signal.data = serde_json::to_string(own).expect("a description has only numbers and a text");
            out.signal(signal);
            self.send_due = now.after(SIGNAL_REPEAT_MS);
            self.needs_send = false;
        }
        Ok(())
    }

    /// Tells the peer that the user leaves the call. This works without servers.
    pub(super) fn say_bye(&self, out: &mut Outputs) {
        self.send(&ChannelMessage::Bye, out);
    }

    pub(super) fn close(self, out: &mut Outputs) {
        out.media(MediaCommand::Close { connection: self.id });
    }

    fn send(&self, message: &ChannelMessage, out: &mut Outputs) {
        let text = serde_json::to_string(message).expect("a message has only flags");
        out.media(MediaCommand::Send { connection: self.id, text });
    }
}
