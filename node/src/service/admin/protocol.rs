//! The requests of `node account`, `node invite`, `node policy` and `node audit`, and their answers. The answers are
//! also the `--json` output of those commands. Times are in milliseconds since 1970, UTC.

use std::fmt;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// A password, token or link. Its `Debug` output omits it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(pub String);

impl Secret {
    /// SHA-256 in lowercase hexadecimal form, which clients send in place of a typed password.
    #[must_use]
    pub fn digest(&self) -> Secret {
        Secret(HEXLOWER.encode(&Sha256::digest(&self.0)))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

/// An operator's request. An account is given by its user name, and a room by its name or id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum Action {
    /// Revokes every credential. The answer is `null`.
    RevokeAll {
        /// Whether the passwords of people stay valid.
        keep_passwords: bool,
    },
    /// One page of the accounts. The answer is [`Accounts`].
    ListAccounts {
        /// Pattern for their names; empty for all.
        #[serde(default)]
        pattern: String,
        /// Number of accounts on the earlier pages.
        #[serde(default)]
        skip: u64,
    },
    /// The answer is an [`Account`].
    ShowAccount {
        /// The account.
        account: String,
    },
    /// The answer is [`Credentials`].
    AddAccount(NewAccount),
    /// Promotes or demotes. The answer is an [`Account`].
    SetAdmin {
        /// The account.
        account: String,
        /// Whether it is an administrator afterwards.
        admin: bool,
    },
    /// Suspends an account, or ends its suspension. The answer is an [`Account`].
    SetSuspended {
        /// The account.
        account: String,
        /// Whether it is suspended afterwards.
        suspended: bool,
    },
    /// Makes a password reset link, or replaces the token of a bot. The answer is [`Credentials`].
    Reset {
        /// The account.
        account: String,
        /// Seconds for which the link is valid.
        valid_s: u64,
    },
    /// Sets a random password. The answer is [`Credentials`].
    TemporaryPassword {
        /// The account.
        account: String,
    },
    /// The answer is the [`Account`] as it was.
    DeleteAccount {
        /// The account.
        account: String,
        /// Whether its messages are deleted too.
        #[serde(default)]
        with_messages: bool,
    },
    /// Makes an invitation. The answer is a [`NewInvitation`].
    Invite {
        /// Number of accounts that it can create.
        uses: u64,
        /// Seconds for which it is valid.
        valid_s: u64,
        /// Rooms that the new accounts join.
        #[serde(default)]
        rooms: Vec<String>,
    },
    /// Makes the link that creates the first administrator. The answer is a [`NewInvitation`].
    SetUp {
        /// Seconds for which it is valid.
        valid_s: u64,
    },
    /// One page of the invitations and password reset links. The answer is [`Invitations`].
    ListInvitations {
        /// Number of those on the earlier pages.
        #[serde(default)]
        skip: u64,
    },
    /// The answer is the [`Invitation`] as it was.
    Revoke {
        /// [`Invitation::id`].
        id: String,
    },
    /// The answer is [`PolicyValues`].
    Policy,
    /// The answer is a [`PolicyChange`].
    SetPolicy {
        /// Name of the setting.
        setting: String,
        /// Its new value: a word, a number or a room.
        value: String,
        /// The room whose own retention period is set.
        room: Option<String>,
        /// Whether the operator has confirmed a shorter retention period.
        #[serde(default)]
        confirmed: bool,
    },
    /// One page of the audit log, the newest row first. The answer is an [`AuditLog`].
    Audit {
        /// Only rows with a lower id; 0 for the newest.
        #[serde(default)]
        before: u64,
        /// Most rows that are wanted.
        limit: usize,
    },
}

/// An account to create.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NewAccount {
    /// User name.
    pub account: String,
    /// Name that others see, if it is not the user name.
    pub nickname: Option<String>,
    /// [`Secret::digest`] of the password. Without it a person gets a reset link.
    pub password_digest: Option<Secret>,
    /// Whether the account is an administrator.
    pub admin: bool,
    /// Whether the account is a bot. A bot has no password, and is no administrator.
    pub bot: bool,
}

/// A live account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// User id.
    pub id: u64,
    /// Exact user name.
    pub account: String,
    /// Name that others see.
    pub nickname: String,
    /// Whether it is an administrator.
    pub admin: bool,
    /// Whether it is a bot.
    pub bot: bool,
    /// Whether it is suspended.
    pub suspended: bool,
    /// Time of the sign-up.
    pub created_ms: u64,
    /// Last use of any logged-in device, to the day.
    pub seen_ms: Option<u64>,
    /// Number of devices that are logged in.
    pub devices: u64,
}

/// A list of accounts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Accounts {
    /// The accounts, by name.
    pub accounts: Vec<Account>,
    /// Whether another page follows.
    pub more: bool,
}

/// The way into an account that was created or reset. It has none if the operator chose the password.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    /// Exact user name.
    pub account: String,
    /// Password reset link.
    pub link: Option<Secret>,
    /// End of the link's validity.
    pub expires_ms: Option<u64>,
    /// Temporary password, as its owner types it.
    pub password: Option<Secret>,
    /// Token of a bot.
    pub token: Option<Secret>,
}

/// An invitation or a password reset link that can still be used.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitation {
    /// Beginning of the SHA-256 of its code, hexadecimal. It is no secret.
    pub id: String,
    /// User name of the administrator who made it; `None` for an operator.
    pub by: Option<String>,
    /// User name of the account whose password it resets; `None` for an invitation to sign up.
    pub resets: Option<String>,
    /// Whether it creates the first administrator.
    pub admin: bool,
    /// Uses that are left.
    pub uses: u64,
    /// End of its validity.
    pub expires_ms: u64,
    /// Names of the rooms that a new account joins.
    pub rooms: Vec<String>,
}

/// A list of the invitations and password reset links that can still be used.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invitations {
    /// The invitations and links, the newest first.
    pub invitations: Vec<Invitation>,
    /// Whether another page follows.
    pub more: bool,
}

/// An invitation with its link, which cannot be shown again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewInvitation {
    /// The link.
    pub link: Secret,
    /// The invitation.
    #[serde(flatten)]
    pub invitation: Invitation,
}

/// The value of a setting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyValue {
    /// Name of the setting.
    pub setting: String,
    /// Its value as `node policy set` takes it.
    pub value: String,
    /// Name of the room, if this is its own retention period.
    pub room: Option<String>,
}

/// The settings in effect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyValues {
    /// Those of the cluster, then the retention periods of rooms.
    pub settings: Vec<PolicyValue>,
}

/// Answer to a change of a setting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyChange {
    /// The new value.
    #[serde(flatten)]
    pub new: PolicyValue,
    /// Number of messages that the value would delete now. With it nothing was changed: the operator has to confirm.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub would_delete: Option<u64>,
}

/// A row of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRow {
    /// Id of the row. Later rows have higher ones.
    pub id: u64,
    /// Time of the action.
    pub time_ms: u64,
    /// Number of the [`wire::v2::admin::AdminAct`].
    pub act: u64,
    /// User name of whoever acted; `None` for an operator.
    pub by: Option<String>,
    /// User name of the affected account.
    pub account: Option<String>,
    /// Name of the affected room at the time.
    pub room: Option<String>,
    /// The action as a sentence.
    pub text: String,
}

/// Rows of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditLog {
    /// The rows, the newest first.
    pub entries: Vec<AuditRow>,
    /// Whether there are older ones.
    pub more: bool,
}
