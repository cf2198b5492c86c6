//! Sender of a request, as a job sees it, and results of jobs.

use std::time::Duration;

use wire::session::server::Identity;
use wire::v2::{Code, Reply};

use super::answer;
use super::feed::{Found, ReadNumber};
use super::form::Form;
use super::refusal::No;
use super::render;
use crate::bridge::ConnId;
use crate::fairness::rate::UsedUp;

/// Identity of a session without a login.
pub(super) const NOBODY: Identity = Identity { user: 0, device: 0, read_only: true };

/// Sender of a request, as it was when the job began.
#[derive(Debug, Clone, Copy)]
pub(super) struct Asker {
    pub(super) conn: ConnId,
    pub(super) form: Form,
    /// Id of the request; `None` for work of the session itself, which has no reply.
    pub(super) id: Option<u64>,
    /// Account and device that are logged in, or [`NOBODY`].
    pub(super) who: Identity,
}

impl Asker {
    /// Whether the job was begun for an earlier login than `present`.
    pub(super) fn is_replaced_by(self, present: Identity) -> bool {
        self.who != NOBODY && (self.who.user, self.who.device) != (present.user, present.device)
    }

    /// Ends a job with a reply, if a request waits for one.
    pub(super) fn reply(self, reply: Reply<'_>) -> Done {
        let frame = self.id.map(|id| answer::reply(self.form, id, reply));
        Done { asker: self, frame, update: Update::Nothing }
    }

    /// Ends a job with a refusal. `undone` is the change of the session, unless the refusal ends its login.
    pub(super) fn refuse(self, no: &No, undone: Update) -> Done {
        let update = match self.id {
            _ if self.who == NOBODY || !no.is_revocation() => undone,
            None if no.code == Code::Revoked => Update::Revoked(Box::new(no.clone())),
            _ => Update::LoggedOut,
        };
        Done { update, ..self.reply(no.reply()) }
    }
}

/// Message that would open a conversation too many, unless there is one already.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) seq: u64,
    /// Account of the receiver; 0 if the message names a person.
    pub(super) account: u64,
    /// User name of the receiver; empty if the message names an account.
    pub(super) username: Box<str>,
    pub(super) text: Box<str>,
    pub(super) used_up: UsedUp,
}

/// Result of a job: a frame for the client, and a change of its session.
#[derive(Debug)]
pub(in crate::service) struct Done {
    pub(super) asker: Asker,
    /// Frame to send, if there is one.
    pub(super) frame: Option<Vec<u8>>,
    /// Change of the session.
    pub(super) update: Update,
}

/// Change that a job makes to its session.
#[derive(Debug)]
pub(super) enum Update {
    Nothing,
    LoggedIn(Identity),
    LoggedOut,
    /// The device is logged out, and no reply tells the client. The connection ends with this reason.
    Revoked(Box<No>),
    /// The account is deleted, and the connection ends after the reply.
    AccountDeleted,
    Synced(Found),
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
    Types {
        conversation: u64,
        on: bool,
        audience: Vec<u64>,
    },
    Watches {
        users: Box<[u64]>,
        known: Vec<u64>,
    },
    Rechecked {
        writable: bool,
    },
    /// The message goes to somebody with whom there is a conversation, or to nobody.
    OpensNothing(Box<Opening>),
    /// The write with this number has to wait for so long, and so have those after it.
    Held {
        seq: u64,
        after: Duration,
    },
}
