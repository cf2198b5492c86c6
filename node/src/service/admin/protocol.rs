//! The requests of `node account`, `node invite`, `node policy` and `node audit` on the admin socket. They are
//! answered with the results of the methods of [`admin_cli::Cluster`], and lists end with an empty page.

use std::fmt;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use sign_in::ldap::Directory;
use sign_in::oidc::Provider;
use wire::v2::request;

/// A password, token or link. Its `Debug` output omits it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(pub String);

impl Secret {
    /// SHA-256 in lowercase hexadecimal form, which clients send in place of a typed password.
    #[must_use]
    pub fn digest(&self) -> Secret {
        Secret(HEXLOWER.encode(&Sha256::digest(wire::names::nfc(&self.0))))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

/// An operator's request. An account is given by its user name, and a room by its id.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum Action {
    /// Revokes every credential. The answer is `null`.
    RevokeAll {
        /// Whether the passwords of people stay valid.
        keep_passwords: bool,
    },
    /// One page of the accounts.
    ListAccounts {
        /// Pattern for their names; empty for all.
        #[serde(default)]
        pattern: String,
        /// Number of accounts on the earlier pages.
        #[serde(default)]
        skip: u64,
    },
    /// Finds an account.
    ShowAccount {
        /// The account.
        account: String,
    },
    /// The answer is its credential, unless the operator chose a password.
    AddAccount(NewAccount),
    /// Promotes, demotes, suspends or deletes an account.
    Administer(request::Administer),
    /// Makes a password reset link, or replaces the token of a bot.
    Reset {
        /// The account.
        account: String,
        /// Seconds for which the link is valid.
        valid_s: u64,
    },
    /// Renames an account or the organisation; see [`request::Rename`].
    #[expect(missing_docs)]
    Rename { user: u64, username: String, name: String },
    /// Sets a random password.
    TemporaryPassword {
        /// The account.
        account: String,
    },
    /// Makes an invitation.
    Invite {
        /// Number of accounts that it can create.
        uses: u64,
        /// Seconds for which it is valid.
        valid_s: u64,
        /// Rooms that the new accounts join.
        #[serde(default)]
        rooms: Vec<u64>,
        /// What administrators call it.
        #[serde(default)]
        label: String,
    },
    /// Makes the link that creates the first administrator.
    SetUp {
        /// Seconds for which it is valid.
        valid_s: u64,
    },
    /// One page of the invitations and password reset links.
    ListInvitations {
        /// Number of those on the earlier pages.
        #[serde(default)]
        skip: u64,
    },
    /// Revokes an invitation or a reset link.
    Revoke {
        /// SHA-256 of its code, in lowercase hexadecimal form.
        digest: String,
    },
    /// Reads the policy.
    Policy(request::Policy),
    /// Changes a setting.
    SetPolicy(request::SetPolicy),
    /// The answer is [`admin_cli::Rooms`].
    Rooms,
    /// One page of the audit log, the newest row first.
    Audit {
        /// Only rows with a lower id; 0 for the newest.
        #[serde(default)]
        before: u64,
    },
    /// Manages the ways to log in. The answer is a [`Steps`].
    SignIn {
        /// What to do.
        request: Box<SignIn>,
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

/// A request about the ways to log in. Accounts are given by their user names.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SignIn {
    /// Describes the settings.
    Show,
    /// Tests and stores the directory with its password, or turns it off.
    SetDirectory(Option<(Directory, Secret)>),
    /// The same for the provider.
    SetProvider(Option<(Provider, Secret)>),
    /// Tests the directory, perhaps with a person's name and password.
    TestDirectory(Option<String>, Option<Secret>),
    /// Tests the provider.
    TestProvider,
    /// Tests whichever is turned on.
    TestAll,
    /// Suspends those who have left the directory, even if they are as many as these.
    Sync(Vec<String>),
    /// Links an account to the person with this name in the directory.
    LinkToDirectory(String, String),
    /// Links an account to this `sub` at the provider.
    LinkToProvider(String, String),
    /// Makes an account a local one without a password.
    Unlink(String),
    /// Creates a login link.
    LoginLink(String),
    /// Removes a second factor.
    ResetSecondFactor(String),
}

/// What a [`SignIn`] has done.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Steps {
    /// Name and result of each step that has succeeded.
    pub steps: Vec<[String; 2]>,
    /// Why the next one has failed. The admin socket reserves the key `error`.
    #[serde(rename = "failure")]
    pub error: Option<String>,
    /// Accounts whose suspension needs confirmation.
    pub unconfirmed: Vec<String>,
}
