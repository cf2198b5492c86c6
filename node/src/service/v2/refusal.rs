//! Refusals, each with the text that people read.

use std::borrow::Cow;
use std::time::Duration;

use wire::limits::DEVICES_PER_USER_MAX;
use wire::replication::command::Refusal;
use wire::v2::reply::Error;
use wire::v2::{Code, Reply};

use crate::chat::state::Revocation;
use crate::fairness::rate::{Rated, UsedUp};
use crate::fairness::reservation::Busy;
use crate::raft::propose::ProposeError;
use crate::service::backend::ReadError;
use crate::service::passwords::PasswordError;
use crate::storage::query::QueryError;

/// Pause before a retry, in milliseconds, where waiting is the only remedy. An election takes about as long.
const RETRY_SOON_MS: u64 = 100;

/// Pause before a retry, in milliseconds, for a cause that outlasts an election.
const RETRY_LATER_MS: u64 = 1000;

/// Refusal for a client. `retry_ms` is the pause before a retry; 0 suggests none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::service) struct No {
    pub(super) code: Code,
    pub(super) text: Cow<'static, str>,
    pub(super) retry_ms: u64,
}

impl No {
    pub(super) fn new(code: Code, text: impl Into<Cow<'static, str>>) -> No {
        No { code, text: text.into(), retry_ms: 0 }
    }

    fn later(code: Code, text: impl Into<Cow<'static, str>>, retry_ms: u64) -> No {
        No { code, text: text.into(), retry_ms }
    }

    /// Temporary refusal while this node does not know the account, which may exist in newer entries.
    pub(super) fn account_unknown() -> No {
        No::later(Code::Unavailable, "this server does not know the account yet", RETRY_SOON_MS)
    }

    /// Refusal for the client of a device that was logged out, with the reason.
    pub(super) fn revoked(why: Revocation) -> No {
        No::new(
            Code::Revoked,
            match why {
                Revocation::Asked => "this device was logged out by its user, here or on another device".into(),
                Revocation::PasswordChanged => "the password was changed: log in with the new one".into(),
                Revocation::AccountDeleted => "this account was deleted".into(),
                Revocation::MadeRoom => Cow::Owned(format!(
                    "an account has at most {DEVICES_PER_USER_MAX} devices: this one was silent longest, and made room for \
                     a new one"
                )),
                Revocation::Unused => "nobody had used this device for long: log in".into(),
                Revocation::Operator => "an administrator has logged out all devices: log in again".into(),
                Revocation::TokenReused => {
                    "an old token of this device was used again, and somebody may have copied it: log in".into()
                }
            },
        )
    }

    /// Refusal for a name without an account. The state does not keep whether there ever was one.
    pub(super) fn nobody(name: &str) -> No {
        No::new(Code::NoSuchUser, format!("nobody is called {name}"))
    }

    /// Temporary refusal without a majority, because this node may lack the entry that confirms `what`.
    pub(super) fn unconfirmed(what: &str) -> No {
        let text = format!("without a majority this server cannot tell whether {what}");
        No::later(Code::Unavailable, text, RETRY_LATER_MS)
    }

    /// Refusal of a write because an earlier one of the same device has to wait for `after`.
    pub(super) fn behind_another(after: Duration) -> No {
        No::later(Code::OutOfOrder, "a write before this one has to wait", millis(after))
    }

    /// Whether the refusal ends the login on this connection. The device or its account is gone, or the session never
    /// had a device.
    pub(super) fn is_revocation(&self) -> bool {
        matches!(self.code, Code::Revoked | Code::NotLoggedIn)
    }

    pub(super) fn reply(&self) -> Reply<'_> {
        Reply::Error(Error { code: self.code, text: &self.text, retry_ms: self.retry_ms })
    }
}

impl From<&Refusal> for No {
    fn from(refusal: &Refusal) -> No {
        let (code, text): (Code, Cow<'static, str>) = match refusal {
            Refusal::NameTaken => (
                Code::NameTaken,
                "somebody has this user name, or one that people would take for it, or had it until a short while ago"
                    .into(),
            ),
            Refusal::NoSuchUser => (Code::Revoked, "this account was deleted".into()),
            Refusal::NoSuchConversation => (Code::NoSuchConversation, "you have no such conversation".into()),
            Refusal::PeerGone { name } => (Code::PeerGone, format!("{name} has deleted the account").into()),
            Refusal::NotYours => (Code::NotYours, "people delete what they sent themselves".into()),
            Refusal::DeviceSequenceGap => (Code::OutOfOrder, "a write before this one has not arrived".into()),
            Refusal::AlreadyApplied => (Code::AlreadyDone, "this was done long ago".into()),
            Refusal::NumberTaken => (
                Code::NumberTaken,
                "a copy of this device has written something else in this place: send it again".into(),
            ),
            Refusal::DeviceGone => (
                Code::Revoked,
                "this device was logged out: by its user, an administrator or a new password, or because the account has too many devices".into(),
            ),
            Refusal::PasswordChanged => (Code::BadCredentials, "the password was changed a moment ago".into()),
            Refusal::TokenUnknown => (Code::BadToken, "this token is not valid any more: log in".into()),
            Refusal::TokenReused => (
                Code::TokenReused,
                "this token was replaced before and somebody may have copied it: the device was logged out, log in"
                    .into(),
            ),
            Refusal::Overtaken => {
                (Code::Unavailable, "a later request of this device was carried out before this one".into())
            }
            // Other refusals come before the write is proposed. The log has only their number, and not their reason.
            Refusal::Malformed => (
                Code::Malformed,
                "nobody has this user id, or this write was refused before: for a wrong value, a nearly full disk or the \
                 account's quota".into(),
            ),
            // Only commands of the nodes themselves end with these refusals.
            Refusal::CodeUnknown
            | Refusal::CodeExpired
            | Refusal::CodeUsed
            | Refusal::SequenceGap
            | Refusal::StaleEpoch
            | Refusal::NodeRemoved
            | Refusal::OtherKey
            | Refusal::OutOfTurn
            | Refusal::DeviceExists => (Code::Busy, "that did not work, try again".into()),
        };
        No { retry_ms: if code == Code::Busy { RETRY_SOON_MS } else { 0 }, code, text }
    }
}

impl From<&ProposeError> for No {
    fn from(error: &ProposeError) -> No {
        match error {
            ProposeError::Overloaded => No::later(Code::Busy, "too many writes are waiting", RETRY_SOON_MS),
            ProposeError::UsedUp(used_up) => No::from(*used_up),
            ProposeError::QuotaReached => {
                No::new(Code::QuotaReached, "your messages take all the room of one account: delete some of them first")
            }
            ProposeError::NoRoom => No::new(Code::NoRoom, "the servers' disk is nearly full: ask whoever runs them"),
            ProposeError::NotStored { missing } => {
                No::later(Code::Unavailable, format!("not stored: {missing}"), RETRY_LATER_MS)
            }
            ProposeError::Unknown { missing } => {
                No::later(Code::Undecided, format!("it is not known whether it is stored: {missing}"), RETRY_LATER_MS)
            }
            ProposeError::Stopping => No::later(Code::Stopping, "this server is stopping", 0),
        }
    }
}

impl From<ProposeError> for No {
    fn from(error: ProposeError) -> No {
        No::from(&error)
    }
}

impl From<UsedUp> for No {
    fn from(UsedUp { rated, after }: UsedUp) -> No {
        let text = match rated {
            Rated::Signups => "many people have signed up from this address in a short time: try again later",
            Rated::Conversations => "you have begun many conversations in a short time: begin this one later",
            Rated::Writes => "you write faster than one account may: try again in a moment",
            Rated::Requests => "you ask for more than one account may: try again in a moment",
        };
        No::later(Code::Busy, text, millis(after))
    }
}

impl From<QueryError> for No {
    fn from(error: QueryError) -> No {
        match error {
            QueryError::Busy => {
                No::later(Code::Busy, "too many reads are waiting, or the server's disk is slow", RETRY_SOON_MS)
            }
            QueryError::Sqlite(error) => {
                tracing::error!(%error, "a query failed");
                No::later(Code::ReadFailed, "reading failed on this server", RETRY_LATER_MS)
            }
        }
    }
}

impl From<Busy> for No {
    fn from(_: Busy) -> No {
        QueryError::Busy.into()
    }
}

impl From<ReadError> for No {
    fn from(error: ReadError) -> No {
        match error {
            ReadError::Gone => No::from(&Refusal::NoSuchUser),
            ReadError::LoggedOut => No::from(&Refusal::DeviceGone),
            ReadError::NoDevice => No::new(Code::NotLoggedIn, "a majority answers again: log in once more"),
            ReadError::Query(error) => error.into(),
        }
    }
}

impl From<PasswordError> for No {
    fn from(error: PasswordError) -> No {
        match error {
            PasswordError::Busy => No::later(Code::Busy, "too many logins are waiting", RETRY_LATER_MS),
            // The password may be right, so the code is one that makes clients retry.
            PasswordError::Paused(pause) => No::later(
                Code::Busy,
                "too many wrong passwords were given for this user name: try again",
                millis(pause),
            ),
            PasswordError::Failed => {
                No::later(Code::ReadFailed, "passwords cannot be checked here now", RETRY_LATER_MS)
            }
        }
    }
}

/// Converts a pause into milliseconds, at least 1.
fn millis(pause: Duration) -> u64 {
    u64::try_from(pause.as_millis()).unwrap_or(u64::MAX).max(1)
}
