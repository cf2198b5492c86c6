//! Error replies of the v2 dialect: the code, text and retry delay for each kind of failure.

use std::borrow::Cow;
use std::time::Duration;

use chat_state::op::Invalid;
use chat_state::state::Revocation;
use node_base::fairness::rate::{RateKind, RateLimited};
use node_base::fairness::reservation::Busy;
use node_consensus::raft::io::propose::ProposeError;
use node_storage::query::QueryError;
use wire::limits::{
    BLOCKS_PER_USER_MAX, DEVICES_PER_USER_MAX, INVITATIONS_MAX, REACTIONS_MAX, REACTIONS_PER_USER_MAX, REPORTS_MAX,
    REPORTS_PER_USER_MAX, ROOM_MEMBERS_MAX, SMALL_ROOM_MEMBERS_MAX, WEBHOOKS_PER_USER_MAX,
};
use wire::replication::command::AlarmRefusal;
use wire::replication::command::{AdminRefusal, FileRefusal, MessageRefusal, Refusal, RoomRefusal};
use wire::v2::reply::Error;
use wire::v2::{Code, Reply};

use crate::service::auth::passwords::PasswordError;
use crate::service::backend::ReadError;

/// Retry delay in milliseconds, where waiting is the only remedy. An election takes about as long.
const RETRY_SOON_MS: u64 = 100;

/// Retry delay in milliseconds, for a cause that outlasts an election.
const RETRY_LATER_MS: u64 = 1000;

const SUSPENDED: &str = "this account is suspended: ask an administrator";

/// Error reply for a client. `retry_ms` is the retry delay; 0 suggests none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Rejection {
    pub(crate) code: Code,
    pub(crate) text: Cow<'static, str>,
    pub(crate) retry_ms: u64,
}

impl Rejection {
    pub(in crate::service) fn new(code: Code, text: impl Into<Cow<'static, str>>) -> Rejection {
        Rejection { code, text: text.into(), retry_ms: 0 }
    }

    fn later(code: Code, text: impl Into<Cow<'static, str>>, retry_ms: u64) -> Rejection {
        Rejection { code, text: text.into(), retry_ms }
    }

    /// Temporary refusal while this node does not know the account, which may exist in newer entries.
    pub(super) fn account_unknown() -> Rejection {
        Rejection::later(Code::Unavailable, "this server does not know the account yet", RETRY_SOON_MS)
    }

    /// Refusal for the client of a device that was logged out, with the reason.
    pub(super) fn revoked(why: Revocation) -> Rejection {
        Rejection::new(
            Code::Revoked,
            match why {
                Revocation::Asked => "this device was logged out by its user, here or on another device".into(),
                Revocation::PasswordChanged => "the password was changed: log in with the new one".into(),
                Revocation::AccountDeleted => "this account was deleted".into(),
                Revocation::Evicted => Cow::Owned(format!(
                    "an account has at most {DEVICES_PER_USER_MAX} devices: this one was unused longest, and was replaced by \
                     a new one"
                )),
                Revocation::Unused => "this device expired after a long time without use: log in".into(),
                Revocation::Operator => {
                    "an administrator has logged out all devices: log in again, or ask for a reset link".into()
                }
                Revocation::Suspended => SUSPENDED.into(),
                Revocation::PasswordReset => {
                    "the password was reset with a link: if you did not expect that, tell an administrator".into()
                }
                Revocation::BotTokenChanged => "an administrator has replaced or revoked the token of this bot".into(),
                Revocation::MethodChanged => "the way to log in to this account has changed: log in again".into(),
                Revocation::FactorEnrolled => {
                    "two-factor authentication was turned on from another device. If that was not you, somebody knows \
                     your password: ask an administrator to turn it off"
                        .into()
                }
                Revocation::FactorReset => {
                    "an administrator has turned off two-factor authentication for your account. Log in again, and \
                     change your password if somebody else may know it"
                        .into()
                }
                Revocation::Expired => "this login has expired: log in again".into(),
                Revocation::TokenReused => {
                    "an old token of this device was used again, and somebody may have copied it: log in".into()
                }
            },
        )
    }

    /// Refusal for a name without an account. The state does not keep whether there ever was one.
    pub(super) fn nobody(name: &str) -> Rejection {
        Rejection::new(Code::NoSuchUser, format!("nobody is called {name}"))
    }

    /// Temporary refusal without a majority, because this node may lack the entry that confirms `what`.
    pub(in crate::service) fn unconfirmed(what: &str) -> Rejection {
        let text = format!("without a majority this server cannot tell whether {what}");
        Rejection::later(Code::Unavailable, text, RETRY_LATER_MS)
    }

    /// Refusal for a conversation that was not found. After a `stale` read the conversation may still exist.
    pub(super) fn no_such_conversation(stale: bool) -> Rejection {
        if stale {
            Rejection::unconfirmed("you have this conversation")
        } else {
            Rejection::from(&Refusal::NoSuchConversation)
        }
    }

    /// Refusal of a write because an earlier one of the same device has to wait for `after`.
    pub(super) fn blocked_by_earlier_write(after: Duration) -> Rejection {
        Rejection::later(Code::OutOfOrder, "an earlier write is still waiting", millis(after))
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

impl From<Invalid> for Rejection {
    fn from(Invalid { code, text }: Invalid) -> Rejection {
        Rejection::new(code, text)
    }
}

impl From<&Refusal> for Rejection {
    fn from(refusal: &Refusal) -> Rejection {
        let (code, text): (Code, Cow<'static, str>) = match refusal {
            Refusal::NameTaken => (
                Code::NameTaken,
                "this user name or a similar one is taken, or was until recently"
                    .into(),
            ),
            Refusal::NoSuchUser => (Code::Revoked, "this account was deleted".into()),
            Refusal::NoSuchConversation => (Code::NoSuchConversation, "no such conversation".into()),
            Refusal::PeerGone { name } => (Code::PeerGone, format!("{name} has deleted the account").into()),
            Refusal::UnknownName { name } => return Rejection::nobody(name),
            Refusal::Room(refusal) => return refusal.into(),
            Refusal::Admin(refusal) => return refusal.into(),
            Refusal::Message(refusal) => return refusal.into(),
            Refusal::File(refusal) => return (*refusal).into(),
            Refusal::Alarm(refusal) => return (*refusal).into(),
            Refusal::NotYours => {
                (Code::NotYours, "you can delete only your own messages, or as a moderator those of lower roles".into())
            }
            Refusal::DeviceSequenceGap => (Code::OutOfOrder, "an earlier write is missing".into()),
            Refusal::AlreadyApplied => (Code::AlreadyDone, "this write was already applied, and its result is no longer stored".into()),
            Refusal::NumberTaken => (
                Code::NumberTaken,
                "a copy of this device used this seq for another write: send it again".into(),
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
            Refusal::Superseded => {
                (Code::Unavailable, "superseded by a later request of this device".into())
            }
            // Other refusals come before the write is proposed. The log has only their number, and not their reason.
            Refusal::Malformed => (
                Code::Malformed,
                "unknown user id, or a retry of a write that was refused (invalid value, full disk or quota)".into(),
            ),
            // Only commands of the nodes themselves end with these refusals.
            Refusal::CodeUnknown
            | Refusal::CodeExpired
            | Refusal::CodeUsed
            | Refusal::SequenceGap
            | Refusal::StaleEpoch
            | Refusal::NodeRemoved
            | Refusal::OtherKey
            | Refusal::CaStageConflict
            | Refusal::DeviceExists => (Code::Busy, "the request failed; try again".into()),
        };
        Rejection { retry_ms: if code == Code::Busy { RETRY_SOON_MS } else { 0 }, code, text }
    }
}

impl From<&RoomRefusal> for Rejection {
    fn from(refusal: &RoomRefusal) -> Rejection {
        let not_allowed = |text: &str| (Code::NotAllowed, text.to_owned());
        let (code, text) = match refusal {
            RoomRefusal::NotMember => not_allowed("you are not a member of this room"),
            RoomRefusal::Deleted => not_allowed("this room was deleted"),
            RoomRefusal::Archived => not_allowed("this room is archived: an owner can unarchive it"),
            RoomRefusal::AnnouncementsOnly => not_allowed("only moderators and owners can post in this room"),
            RoomRefusal::NeedsModerator => not_allowed("only moderators and owners of the room can do this"),
            RoomRefusal::NeedsOwner => not_allowed("only owners of the room can do this"),
            RoomRefusal::NeedsHigherRole => not_allowed("you can do this only to people with a lower role than yours"),
            RoomRefusal::LastOwner => {
                not_allowed("you are the only owner of this room: make somebody else an owner first")
            }
            RoomRefusal::Banned(name) => {
                not_allowed(&format!("{name} is banned from this room: a moderator can lift the ban"))
            }
            RoomRefusal::NotAdded(name) => not_allowed(&format!("{name} is not a member of this room: add them first")),
            RoomRefusal::Outdated => {
                (Code::Outdated, "the settings of this room have changed meanwhile: check them and try again".into())
            }
            RoomRefusal::Full => (Code::RoomFull, format!("a room has at most {ROOM_MEMBERS_MAX} members")),
            RoomRefusal::TooManyRooms(name) => {
                (Code::RoomFull, format!("{name} is in too many rooms, and must leave some first"))
            }
            RoomRefusal::IsWebhook(name) => {
                not_allowed(&format!("{name} is a webhook, which only posts in its own room"))
            }
            RoomRefusal::TooManyWebhooks => not_allowed(&format!(
                "you have created {WEBHOOKS_PER_USER_MAX} webhooks: remove one from its room first"
            )),
            RoomRefusal::IsDefault => not_allowed(
                "new accounts join this room, so it stays public and open until an administrator chooses another default room",
            ),
            RoomRefusal::UnknownUser(user) => (Code::NoSuchUser, format!("no account has the user id {user}")),
        };
        Rejection::new(code, text)
    }
}

impl From<&MessageRefusal> for Rejection {
    fn from(refusal: &MessageRefusal) -> Rejection {
        let (code, text) = match refusal {
            MessageRefusal::NoSuchMessage => {
                (Code::NoSuchMessage, "that message was deleted, or you cannot see it".into())
            }
            MessageRefusal::Forwarded => (Code::NotYours, "a forwarded message cannot be edited".into()),
            MessageRefusal::NotSender => (Code::NotYours, "you can edit only your own messages".into()),
            MessageRefusal::MentionsAll => (
                Code::NotAllowed,
                format!("in a room of more than {SMALL_ROOM_MEMBERS_MAX} members only moderators can mention @all"),
            ),
            MessageRefusal::TooManyReactions => (
                Code::LimitReached,
                format!("a message has at most {REACTIONS_MAX} different reactions: choose one of them"),
            ),
            MessageRefusal::TooManyOwnReactions => (
                Code::LimitReached,
                format!("you can add {REACTIONS_PER_USER_MAX} reactions to a message: remove one first"),
            ),
        };
        Rejection::new(code, text)
    }
}

impl From<AlarmRefusal> for Rejection {
    fn from(refusal: AlarmRefusal) -> Rejection {
        let (code, text) = match refusal {
            AlarmRefusal::NotAlarmRoom => {
                (Code::NotAllowed, "this room has no alarms: an administrator can turn them on")
            }
            AlarmRefusal::PublicRoom => {
                (Code::NotAllowed, "in a public room, only moderators and owners can raise an alarm")
            }
            AlarmRefusal::TooMany => (Code::LimitReached, "you have raised several alarms just now: wait for a minute"),
            AlarmRefusal::TooLate => (Code::AlarmTooLate, "the servers could not store the alarm in time"),
            AlarmRefusal::AlreadyRinging => (Code::NotAllowed, "this alert is already ringing in this room"),
            AlarmRefusal::StillOpen => (Code::NotAllowed, "this room has an open alarm, which must be ended first"),
            AlarmRefusal::NoAlarm => (Code::NoSuchMessage, "this room has had no alarm that you can see"),
            AlarmRefusal::Replaced => (Code::Outdated, "a newer alarm has replaced this one"),
            AlarmRefusal::Ended => (Code::Outdated, "this alarm has ended"),
            AlarmRefusal::AlreadyAnswered => (Code::Outdated, "this alarm has already been answered"),
            AlarmRefusal::WrongAnswer => (Code::NotAllowed, "this kind of alarm does not take that answer"),
            AlarmRefusal::NotInCharge => {
                (Code::NotAllowed, "only moderators, owners and the person who raised the alarm can do this")
            }
            AlarmRefusal::NotListed => (Code::NotAllowed, "this person is not in the roll call"),
            AlarmRefusal::NeedsHelp => (Code::Outdated, "this person has asked for help, and was not marked as safe"),
            AlarmRefusal::Nobody => (Code::NotAllowed, "an alarm would reach nobody: add somebody else to the room"),
            AlarmRefusal::JustAnswered => (Code::NotAllowed, "this alert was answered less than 10 minutes ago"),
            AlarmRefusal::TooManyAlerts => {
                (Code::LimitReached, "this room has too many open alerts: somebody must answer or end its alarm")
            }
            AlarmRefusal::SeveralAlerts => {
                (Code::Outdated, "this alarm has several alerts, so only a person can end it")
            }
            AlarmRefusal::JoinedLater => {
                (Code::NotAllowed, "you were not in this room when the alarm was raised, so you cannot answer it")
            }
            AlarmRefusal::NoRollCall => (Code::NoSuchMessage, "this roll call does not exist, or was erased"),
            AlarmRefusal::BotIsModerator => (
                Code::NotAllowed,
                "a bot or webhook is a moderator here, so its messages would raise alarms: make it a member first",
            ),
        };
        Rejection::new(code, text)
    }
}

impl From<FileRefusal> for Rejection {
    fn from(refusal: FileRefusal) -> Rejection {
        let (code, text) = match refusal {
            FileRefusal::NoSuchFile => {
                (Code::NoSuchFile, "a file of this message is not stored: upload it again".into())
            }
            FileRefusal::AlreadySent => (Code::NotAllowed, "this file was sent already".into()),
            FileRefusal::KeyTaken => (Code::Malformed, "the upload with this key has another size or digest".into()),
            FileRefusal::TooLarge(0) => (Code::FileTooLarge, "an administrator has turned files off".into()),
            FileRefusal::TooLarge(mb) => (Code::FileTooLarge, format!("a file can have at most {mb} MiB")),
            FileRefusal::OverQuota(mb) => (
                Code::QuotaReached,
                format!("your files would exceed your quota of {mb} MiB: delete some messages with files first"),
            ),
            FileRefusal::NoMajority => (Code::Unavailable, "no majority of the servers has the file yet".into()),
        };
        Rejection::new(code, text)
    }
}

impl From<&AdminRefusal> for Rejection {
    fn from(refusal: &AdminRefusal) -> Rejection {
        let not_allowed = |text: &str| (Code::NotAllowed, text.to_owned());
        let limit = |text| (Code::LimitReached, text);
        let (code, text) = match refusal {
            AdminRefusal::NeedsAdmin => not_allowed("only administrators can do this"),
            AdminRefusal::NeedsOperator => not_allowed(
                "this is an administrator: an earlier administrator or the server's operator must demote them first",
            ),
            AdminRefusal::LastAdmin => {
                (Code::LastAdmin, "there would be no administrator left: make somebody else one first".into())
            }
            AdminRefusal::Suspended => (Code::Suspended, SUSPENDED.into()),
            AdminRefusal::SignupClosed => (Code::SignupClosed, "sign-up is closed: ask an administrator".into()),
            AdminRefusal::NeedsInvitation => {
                (Code::SignupClosed, "a new account needs an invitation: ask an administrator for a link".into())
            }
            AdminRefusal::BadInvitation => (
                Code::BadInvitation,
                "this link is unknown, used up, expired or revoked: ask an administrator for a new one".into(),
            ),
            AdminRefusal::UnknownUser(user) => return Rejection::from(&RoomRefusal::UnknownUser(*user)),
            AdminRefusal::IsBot => {
                not_allowed("this account is a bot: it has a token instead of a password, and cannot administer")
            }
            AdminRefusal::IsBoard => {
                not_allowed("the key of a board can only send and receive messages, and raise alarms")
            }
            AdminRefusal::NicknameCorrected => {
                not_allowed("an administrator has recently corrected your display name: ask them to change it")
            }
            AdminRefusal::NotBot => not_allowed("this account is not a bot, so it has no token"),
            AdminRefusal::Blocking(name) => not_allowed(&format!("you have blocked {name}: unblock them first")),
            AdminRefusal::BlockedBy(name) => {
                not_allowed(&format!("{name} does not accept your messages, and you cannot add them to rooms"))
            }
            AdminRefusal::NoSuchMessage => {
                (Code::NoSuchMessage, "you can report only a message of somebody else that you can still see".into())
            }
            AdminRefusal::NoSuchReport => (Code::NoSuchMessage, "this report was resolved already".into()),
            AdminRefusal::TooManyInvitations => {
                limit(format!("there are {INVITATIONS_MAX} invitations: revoke one first"))
            }
            AdminRefusal::TooManyBlocks => {
                limit(format!("you have blocked {BLOCKS_PER_USER_MAX} people: unblock one first"))
            }
            AdminRefusal::TooManyReports => limit(format!(
                "at most {REPORTS_PER_USER_MAX} reports of one user and {REPORTS_MAX} in all can be open: ask an \
                 administrator to resolve some"
            )),
            AdminRefusal::DefaultRoomPrivate => not_allowed("the room that new accounts join must be public"),
            AdminRefusal::RoomCreation => not_allowed("only administrators can create rooms here"),
            AdminRefusal::HasFactor => not_allowed("first turn off two-factor authentication for this account"),
            AdminRefusal::LastLocalAdmin => not_allowed("one administrator must keep a local account"),
            AdminRefusal::IdentityTaken => {
                not_allowed("another account here is linked to this person: an administrator can delete it")
            }
            AdminRefusal::IsExternal => not_allowed("the organisation manages this account and its password"),
            AdminRefusal::NeedsEnrolment => {
                (Code::EnrolmentNeeded, "you need two-factor authentication here: log in to turn it on".into())
            }
            AdminRefusal::OtpLocked => {
                (Code::OtpNeeded, "too many wrong codes: try again later, or use a recovery code".into())
            }
            AdminRefusal::WrongOtp => {
                (Code::OtpNeeded, "this code is wrong or was already used: enter the next one".into())
            }
            AdminRefusal::NeedsOtp => (Code::OtpNeeded, "this account needs a code from its authenticator app".into()),
            &AdminRefusal::LoginPaused { retry_ms } => {
                let minutes = retry_ms.div_ceil(60_000).max(1);
                let text = format!(
                    "too many wrong passwords were tried for this name. Use a device on which you were logged in before, \
                     try again in {minutes} min, or ask an administrator to resume your logins"
                );
                return Rejection::later(Code::LimitReached, text, retry_ms);
            }
            &AdminRefusal::NetworkThrottled { retry_ms } => {
                let seconds = retry_ms.div_ceil(1000);
                let text = format!("too many wrong passwords were tried from your network: try again in {seconds} s");
                return Rejection::later(Code::LimitReached, text, retry_ms);
            }
            AdminRefusal::OwnAccount => not_allowed("you cannot report yourself"),
            AdminRefusal::NeedsPassword => (Code::PasswordNeeded, "enter your password again to do this".into()),
            AdminRefusal::DirectMessages => not_allowed("you can send direct messages only to administrators here"),
            AdminRefusal::Webhooks => not_allowed("only administrators can add webhooks here"),
        };
        Rejection::new(code, text)
    }
}

impl From<&ProposeError> for Rejection {
    fn from(error: &ProposeError) -> Rejection {
        match error {
            ProposeError::Overloaded => Rejection::later(Code::Busy, "too many writes are waiting", RETRY_SOON_MS),
            ProposeError::RateLimited(limited) => Rejection::from(*limited),
            ProposeError::QuotaReached => {
                Rejection::new(Code::QuotaReached, "your storage quota is used up: delete some of your messages first")
            }
            ProposeError::DiskFull => {
                Rejection::new(Code::DiskFull, "the servers' disk is nearly full: ask whoever runs them")
            }
            ProposeError::NotStored { missing } => {
                Rejection::later(Code::Unavailable, format!("not stored: {missing}"), RETRY_LATER_MS)
            }
            ProposeError::Unknown { missing } => {
                Rejection::later(Code::Undecided, format!("the outcome is unknown: {missing}"), RETRY_LATER_MS)
            }
            ProposeError::Stopping => Rejection::later(Code::Stopping, "this server is stopping", 0),
        }
    }
}

impl From<ProposeError> for Rejection {
    fn from(error: ProposeError) -> Rejection {
        Rejection::from(&error)
    }
}

impl From<RateLimited> for Rejection {
    fn from(RateLimited { kind, after }: RateLimited) -> Rejection {
        let text = match kind {
            RateKind::Signups => "too many sign-ups from this address: try again later",
            RateKind::Conversations => "too many new conversations or added people: try again later",
            RateKind::Writes => "you are sending too fast: try again in a moment",
            RateKind::Requests => "too many requests: try again in a moment",
        };
        Rejection::later(Code::Busy, text, millis(after))
    }
}

impl From<QueryError> for Rejection {
    fn from(error: QueryError) -> Rejection {
        match error {
            QueryError::Busy => {
                Rejection::later(Code::Busy, "too many reads are waiting, or the server's disk is slow", RETRY_SOON_MS)
            }
            QueryError::Sqlite(error) => {
                tracing::error!(%error, "a query failed");
                Rejection::later(Code::ReadFailed, "the server cannot read its database", RETRY_LATER_MS)
            }
        }
    }
}

impl From<Busy> for Rejection {
    fn from(_: Busy) -> Rejection {
        QueryError::Busy.into()
    }
}

impl From<ReadError> for Rejection {
    fn from(error: ReadError) -> Rejection {
        match error {
            ReadError::Gone => Rejection::from(&Refusal::NoSuchUser),
            ReadError::LoggedOut => Rejection::from(&Refusal::DeviceGone),
            ReadError::Suspended => Rejection::revoked(Revocation::Suspended),
            ReadError::NoDevice => {
                Rejection::new(Code::NotLoggedIn, "the cluster has a majority again: log in once more")
            }
            ReadError::Query(error) => error.into(),
        }
    }
}

impl From<PasswordError> for Rejection {
    fn from(error: PasswordError) -> Rejection {
        match error {
            PasswordError::Busy => Rejection::later(Code::Busy, "too many logins are waiting", RETRY_LATER_MS),
            // The password may be right, so the code is one that makes clients retry.
            PasswordError::Throttled(delay) => {
                Rejection::later(Code::Busy, "too many failed logins for this user name: try again", millis(delay))
            }
            PasswordError::Failed => {
                Rejection::later(Code::ReadFailed, "password verification is unavailable", RETRY_LATER_MS)
            }
        }
    }
}

/// Converts a delay into milliseconds, at least 1.
fn millis(delay: Duration) -> u64 {
    u64::try_from(delay.as_millis()).unwrap_or(u64::MAX).max(1)
}
