//! Answers to legacy requests, independent of their encoding. [`super::reply`] encodes them for sockets, and `grpc` for
//! package `chat`.

use node_consensus::raft::io::propose::ProposeError;
use wire::legacy::text;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};

use super::row::PageRow;
use crate::service::auth::passwords::PasswordError;
pub(crate) use crate::service::backend::Read;
use node_storage::query::{ChatSummary, QueryError};

/// Text that a user reads.
pub(crate) type ErrorText = std::borrow::Cow<'static, str>;

/// Longest description of the cluster's condition in a reply, in characters. Such a description may list many servers.
const CONDITION_CHARS_MAX: usize = 300;

/// Answers the right password for a suspended account, and the next read of its sessions.
pub(super) const SUSPENDED: &str = "This account is suspended. Please ask an administrator.";

/// Answer to one request.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Answer {
    /// The request is done, and the answer holds nothing else.
    Done,
    /// The request was refused, and a retry will not help.
    Refused(ErrorText),
    /// The request was not done, or its outcome is unknown. A later retry may help.
    NotNow(ErrorText),
    /// The client has logged in to this account.
    LoggedIn(Account),
    /// Text id of the conversation to open.
    Chat(String),
    /// Number of unread messages that one request hands over at most.
    ViewLimit(Read<u32>),
    /// Conversations of the user, as far as they fit into the reply.
    Chats(Read<Vec<ChatSummary>>),
    /// Names of other users.
    Names(Read<Vec<String>>),
    /// Messages of a conversation, as one of its pages shows them.
    Messages(Read<Vec<PageRow>>),
    /// The request for messages lacks the conversation or the user.
    InvalidPayload,
}

/// Account that has logged in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Account {
    pub(crate) id: u64,
    pub(crate) nickname: String,
    pub(crate) view_limit: u32,
    pub(crate) stale: bool,
}

impl Answer {
    /// Converts the outcome of a write that returns no data.
    pub(super) fn of_write(result: &Result<Outcome, ProposeError>) -> Answer {
        match result {
            Ok(Outcome::Refused(refusal)) => Answer::Refused(refusal_text(refusal)),
            Ok(_) => Answer::Done,
            Err(error) => Answer::from(error),
        }
    }
}

/// Text for a refusal by the replicated rules.
fn refusal_text(refusal: &Refusal) -> ErrorText {
    match refusal {
        Refusal::NameTaken => text::USERNAME_TAKEN.into(),
        Refusal::NoSuchUser => text::ACCOUNT_GONE.into(),
        Refusal::DeviceGone => text::LOGGED_OUT.into(),
        Refusal::NoSuchConversation => text::NO_SUCH_CHAT.into(),
        Refusal::PeerGone { name } => text::PeerGone(name).to_string().into(),
        Refusal::NotYours => text::NOT_YOUR_MESSAGE.into(),
        Refusal::Admin(refusal) => admin_refusal_text(refusal),
        // The service prevents these refusals, by its checks and by the numbering of the proposer.
        Refusal::CodeUnknown
        | Refusal::CodeExpired
        | Refusal::CodeUsed
        | Refusal::Malformed
        | Refusal::SequenceGap
        | Refusal::StaleEpoch
        | Refusal::AlreadyApplied
        | Refusal::NodeRemoved
        | Refusal::OtherKey
        | Refusal::CaStageConflict
        | Refusal::NumberTaken
        | Refusal::UnknownName { .. }
        | Refusal::DeviceExists
        | Refusal::TokenUnknown
        | Refusal::TokenReused
        | Refusal::Superseded
        | Refusal::PasswordChanged
        | Refusal::Room(_)
        | Refusal::Message(_)
        | Refusal::File(_)
        | Refusal::Alarm(_)
        | Refusal::DeviceSequenceGap => text::REFUSED.into(),
    }
}

/// Text for a refusal by the policy, a suspension or a block.
pub(super) fn admin_refusal_text(refusal: &AdminRefusal) -> ErrorText {
    match refusal {
        AdminRefusal::Suspended => SUSPENDED.into(),
        AdminRefusal::SignupClosed => text::SIGNUP_CLOSED.into(),
        AdminRefusal::NeedsInvitation => {
            "A new account needs an invitation, which this client cannot use. Please sign up with a newer client."
                .into()
        }
        AdminRefusal::LastAdmin => "You are the only administrator. Please make somebody else one first.".into(),
        AdminRefusal::DirectMessages => "Cannot send message. You can only write to administrators here.".into(),
        AdminRefusal::Blocking(name) => format!("Cannot send message. You have blocked '{name}'.").into(),
        AdminRefusal::BlockedBy(name) => format!("Cannot send message. '{name}' does not accept your messages.").into(),
        // No request of this dialect can cause these refusals.
        AdminRefusal::NeedsAdmin
        | AdminRefusal::NeedsOperator
        | AdminRefusal::BadInvitation
        | AdminRefusal::UnknownUser(_)
        | AdminRefusal::IsBot
        | AdminRefusal::IsBoard
        | AdminRefusal::NicknameCorrected
        | AdminRefusal::NotBot
        | AdminRefusal::NoSuchMessage
        | AdminRefusal::NoSuchReport
        | AdminRefusal::OwnAccount
        | AdminRefusal::TooManyInvitations
        | AdminRefusal::TooManyBlocks
        | AdminRefusal::TooManyReports
        | AdminRefusal::DefaultRoomPrivate
        | AdminRefusal::Webhooks
        | AdminRefusal::NeedsPassword
        | AdminRefusal::NeedsOtp
        | AdminRefusal::WrongOtp
        | AdminRefusal::OtpLocked
        | AdminRefusal::NeedsEnrolment
        | AdminRefusal::IsExternal
        | AdminRefusal::IdentityTaken
        | AdminRefusal::LastLocalAdmin
        | AdminRefusal::HasFactor
        | AdminRefusal::LoginPaused { .. }
        | AdminRefusal::NetworkThrottled { .. }
        | AdminRefusal::RoomCreation => text::REFUSED.into(),
    }
}

/// Converts a write without an outcome. The text reports whether the write is stored, as far as that is known.
impl From<&ProposeError> for Answer {
    fn from(error: &ProposeError) -> Answer {
        Answer::NotNow(match error {
            ProposeError::Overloaded | ProposeError::RateLimited(_) => text::BUSY.into(),
            ProposeError::DiskFull => text::DISK_FULL.into(),
            ProposeError::QuotaReached => text::QUOTA_REACHED.into(),
            ProposeError::NotStored { missing } => text::NotStored(condition(missing)).to_string().into(),
            ProposeError::Unknown { missing } => text::OutcomeUnknown(condition(missing)).to_string().into(),
            ProposeError::Stopping => text::STOPPING.into(),
        })
    }
}

impl From<QueryError> for Answer {
    fn from(error: QueryError) -> Answer {
        Answer::NotNow(match error {
            QueryError::Busy => text::BUSY.into(),
            QueryError::Sqlite(error) => {
                tracing::error!(%error, "a query failed");
                text::READ_FAILED.into()
            }
        })
    }
}

impl From<PasswordError> for Answer {
    fn from(error: PasswordError) -> Answer {
        match error {
            PasswordError::Busy => Answer::NotNow(text::BUSY.into()),
            // A lockout is not [`Answer::NotNow`], because a legacy client would try the next node at once.
            PasswordError::Throttled(lockout) => {
                let seconds = lockout.as_millis().div_ceil(1000).max(1) as u64;
                Answer::Refused(text::TooManyFailedLogins(seconds).to_string().into())
            }
            PasswordError::Failed => Answer::NotNow(text::READ_FAILED.into()),
        }
    }
}

fn condition(missing: &str) -> &str {
    missing.char_indices().nth(CONDITION_CHARS_MAX).map_or(missing, |(end, _)| &missing[..end])
}
