//! The requester of a job, and the job's result.

use std::time::Duration;

use chat_state::op::EncodedOp;
use node_base::fairness::rate::RateLimited;
use node_storage::query::timeline::HistoryPage;
use wire::replication::rpc::GossipEvent;
use wire::session::server::Identity;
use wire::v2::call::OwnedSignal;
use wire::v2::reply::Messages;
use wire::v2::{Code, Reply};

use super::alarms::RollCallRows;
use super::feed::{Found, ReadNumber};
use super::form::Form;
use super::rejection::Rejection;
use super::{answer, render};
use crate::connection::bridge::ConnId;
use crate::service::client_clocks::ClientClock;

/// Identity of a session without a login.
pub(super) const ANONYMOUS: Identity = Identity { user: 0, device: 0, read_only: true, is_board: false };

/// Sender of a request, as it was when the job began.
#[derive(Debug, Clone, Copy)]
pub(super) struct Requester {
    pub(super) conn: ConnId,
    pub(super) form: Form,
    /// Whether lists include rooms.
    pub(super) has_rooms: bool,
    /// Whether the client has asked for edits and reactions.
    pub(super) has_revisions: bool,
    /// The client's clock, if its hello had the time.
    pub(super) clock: Option<ClientClock>,
    /// Id of the request; `None` for work of the session itself, which has no reply.
    pub(super) id: Option<u64>,
    /// Account and device that are logged in, or [`ANONYMOUS`].
    pub(super) who: Identity,
}

impl Requester {
    /// A page of history as the requester gets it.
    pub(super) fn page(self, page: &HistoryPage, offset: u64, stale: bool) -> Messages<'_> {
        render::page(page, offset, self.who.device, self.cursor_of(page), stale)
    }

    /// The `cursor` of a page. Only a client that pulls revisions needs it.
    pub(super) fn cursor_of(self, page: &HistoryPage) -> u64 {
        if page.is_room || self.has_revisions { page.change } else { 0 }
    }

    /// Whether the job was begun for an earlier login than `present`.
    pub(super) fn is_replaced_by(self, present: Identity) -> bool {
        self.who != ANONYMOUS && (self.who.user, self.who.device) != (present.user, present.device)
    }

    /// Ends a job with a reply, if a request waits for one.
    pub(super) fn reply(self, reply: Reply<'_>) -> Done {
        let frame = self.id.map(|id| answer::reply(self.form, id, reply));
        Done { requester: self, frame, update: Update::Nothing }
    }

    /// Ends a job with a refusal. `undone` is the change of the session, unless the refusal ends its login.
    pub(super) fn refuse(self, rejection: &Rejection, undone: Update) -> Done {
        let update = match self.id {
            _ if self.who == ANONYMOUS || !rejection.is_revocation() => undone,
            None if rejection.code == Code::Revoked => Update::Revoked(Box::new(rejection.clone())),
            _ => Update::LoggedOut,
        };
        Done { update, ..self.reply(rejection.reply()) }
    }
}

/// Idempotent write that the rate limit on new conversations holds back. It still proceeds if it would open none.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) seq: u64,
    pub(super) op: EncodedOp,
    pub(super) limited: RateLimited,
}

/// Idempotent write that is proposed only after a check.
#[derive(Debug)]
pub(super) struct HeldWrite {
    pub(super) seq: u64,
    pub(super) op: EncodedOp,
}

/// The users whose presence a client may see. Both lists are sorted.
#[derive(Debug)]
pub(super) struct Watchable {
    /// Users whom the client has asked for.
    pub(super) wanted: Box<[u64]>,
    /// Those who share a conversation or the room in view with the user, unless either has blocked the other.
    pub(super) known: Vec<u64>,
}

/// Result of a job: a frame for the client, and a change of its session.
#[derive(Debug)]
pub(in crate::service) struct Done {
    pub(super) requester: Requester,
    /// Frame to send, if there is one.
    pub(super) frame: Option<Vec<u8>>,
    /// Change of the session.
    pub(super) update: Update,
}

/// Change that a job makes to its session.
#[derive(Debug)]
pub(super) enum Update {
    Nothing,
    LoggedIn {
        who: Identity,
        /// SHA-256 of the token in the reply.
        token_hash: Option<[u8; 32]>,
    },
    LoggedOut,
    /// The device is logged out, and no reply tells the client. The connection ends with this reason.
    Revoked(Box<Rejection>),
    /// The account is deleted, and the connection ends after the reply.
    AccountDeleted,
    Synced(Box<Found>),
    NotSynced(ReadNumber),
    /// Unread messages of a conversation were read as of change number `change`; `left` of them remain. The session
    /// makes the reply, because only the session knows whether more have arrived meanwhile.
    HandedOver {
        conversation: u64,
        change: u64,
        more: bool,
        left: u64,
        shown: render::MessageRows,
    },
    /// A page of a roll call was read. The session makes the reply.
    RollCall(Box<RollCallRows>),
    Types(GossipEvent),
    /// The signal of a call is authorized, and is delivered now.
    Signals(Box<OwnedSignal>),
    Watches(Box<Watchable>),
    Rechecked {
        writable: bool,
    },
    /// The write has passed the check that held it back, and is proposed now.
    Propose(Box<HeldWrite>),
    /// The write with this sequence number is refused for this long, and so are later ones.
    Held {
        seq: u64,
        after: Duration,
    },
}
