//! Errors of an operator's requests. Each message says what failed and, where possible, which command helps.

use chat_state::op::Invalid;
use node_base::program::NODE;
use node_consensus::raft::io::propose::ProposeError;
use node_storage::query::QueryError;
use sign_in::ldap::DirectoryError;
use sign_in::oidc::ProviderError;
use wire::limits::INVITATIONS_MAX;
use wire::names::NameError;
use wire::replication::command::{AdminRefusal, Refusal, RoomRefusal};

use crate::cluster_records::{RecordError, UnreadableRecord};
use crate::config::error::ConfigError;
use crate::service::auth::passwords::{NO_DIGEST, PasswordError};
use crate::service::auth::sources::SourceError;
use crate::service::maintenance::sources::SyncError;

/// Reasons why an operator's request on the admin socket failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OperatorError {
    #[error("this command needs a majority of the servers: see `{NODE} status`")]
    NoMajority,
    /// The state machine applied the write, and refused it.
    #[error("nothing was changed: {}", explain(.0))]
    Refused(Refusal),
    /// The write was certainly not committed.
    #[error("nothing was changed: {0}")]
    NotCommitted(ProposeError),
    /// The write timed out or the node is stopping, so the write may or may not have been committed.
    #[error("{0}; `{NODE} audit` on a running server shows whether the change was made")]
    OutcomeUnknown(ProposeError),
    #[error(transparent)]
    Records(#[from] RecordError),
    #[error(transparent)]
    UnreadableRecord(#[from] UnreadableRecord),
    #[error(transparent)]
    Query(#[from] QueryError),
    #[error("{0}")]
    NoRandomness(getrandom::Error),
    /// The request failed validation before anything was proposed.
    #[error("{}", .0.text)]
    Invalid(Invalid),

    #[error("there is no user {name}; use the user name, not the display name")]
    UnknownUser { name: String },
    /// No account has the user name `name`, but one has a name that looks like it.
    #[error("there is no user {name}; if you mean {similar}, use that spelling")]
    OnlySimilarUser { name: String, similar: String },
    #[error("this user name {0}")]
    InvalidUserName(NameError),
    #[error("{NO_DIGEST}")]
    NotAPasswordDigest,
    #[error(transparent)]
    Hashing(#[from] PasswordError),
    #[error(transparent)]
    AdminPasswordFile(ConfigError),
    /// An account was created, but promoting it or creating its password reset link failed.
    #[error("the account {account} was created, but the next step failed: {error}")]
    AccountIncomplete { account: String, error: Box<OperatorError> },

    #[error("an invitation has at least one use")]
    InvitationWithoutUses,
    #[error("the new link cannot be read back; check `{NODE} status`, and make another")]
    LinkNotReadable,

    #[error(transparent)]
    Source(#[from] SourceError),
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    #[error(transparent)]
    Provider(#[from] ProviderError),
    #[error(transparent)]
    Sync(#[from] SyncError),
    #[error("the search finds nobody; check --base, --filter and --preset")]
    DirectoryIsEmpty,
    #[error("the directory has nobody of that name; check it, and then --filter and --name-attribute")]
    NotInDirectory,
    #[error("this entry has no user name; check --name-attribute and --filter")]
    EntryWithoutUserName,
    #[error("the directory refuses this password")]
    WrongDirectoryPassword,
}

impl From<Invalid> for OperatorError {
    fn from(invalid: Invalid) -> OperatorError {
        OperatorError::Invalid(invalid)
    }
}

impl From<ProposeError> for OperatorError {
    fn from(error: ProposeError) -> OperatorError {
        match error {
            ProposeError::Unknown { .. } | ProposeError::Stopping => OperatorError::OutcomeUnknown(error),
            _ => OperatorError::NotCommitted(error),
        }
    }
}

/// Explains a refusal of the state machine to an operator. The texts that clients get for the same refusals are not reused,
/// because they give advice to users, such as "ask an administrator".
fn explain(refusal: &Refusal) -> String {
    let text = match refusal {
        Refusal::NameTaken => "another account has this name or a similar one, or had it until recently",
        Refusal::Admin(AdminRefusal::LastAdmin) => "this is the last administrator; promote another account first",
        // The only op of an operator that gets this refusal is `SetUp`, which invites the first administrator.
        Refusal::Admin(AdminRefusal::NeedsAdmin) => {
            return format!("the cluster already has an administrator; `{NODE} account promote NAME` adds another");
        }
        Refusal::Admin(AdminRefusal::IsBot) => {
            return format!(
                "a bot has no password and cannot be an administrator; `{NODE} account reset` replaces its token"
            );
        }
        Refusal::Admin(AdminRefusal::DefaultRoomPrivate) => "the default room must be public",
        Refusal::Admin(AdminRefusal::TooManyInvitations) => {
            return format!("there are {INVITATIONS_MAX} invitations; revoke some first");
        }
        Refusal::Admin(AdminRefusal::IsExternal) => {
            return format!(
                "this account has no password here; see `{NODE} account login-link` and `{NODE} account unlink`"
            );
        }
        Refusal::Admin(AdminRefusal::IdentityTaken) => {
            "another account is linked to this person; unlink or delete it first"
        }
        Refusal::Admin(AdminRefusal::LastLocalAdmin) => {
            "one administrator must keep a local account, for when the source is down"
        }
        Refusal::Admin(AdminRefusal::Suspended) => "the account is suspended",
        Refusal::Room(RoomRefusal::Archived) => "the room is archived",
        // The remaining refusals occur only after a concurrent change, or for requests that the command line never sends.
        other => return format!("the cluster refused it ({other:?})"),
    };
    text.to_owned()
}
