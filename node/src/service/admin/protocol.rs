//! The requests that `node account`, `node invite`, `node policy`, `node audit` and `node sign-in` send over the admin
//! socket, as JSON.
//!
//! Unless a request says otherwise, its answer has the type that the corresponding method of [`admin_cli::Cluster`] returns.
//! Lists are fetched page by page, and an empty page marks the end.

use std::fmt;

use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use sign_in::ClientCertificate;
use sign_in::ldap::Directory;
use sign_in::oidc::Provider;
use wire::v2::request;

/// A password, a token or the code of a link. The `Debug` output does not show the value.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Secret(pub String);

impl Secret {
    /// Returns the SHA-256 digest of the NFC-normalized secret, in lowercase hexadecimal form. Clients send this digest in
    /// place of a typed password.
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

/// A jump of the servers' clocks, and what confirming the new date would delete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DateJump {
    /// What the clocks show, in milliseconds since 1970, UTC.
    pub time_ms: u64,
    /// What they would show without the jump.
    pub expected_ms: u64,
    /// Number of messages that have expired by the new date.
    pub messages: u64,
    /// Number of devices that have been unused for too long by the new date.
    pub devices: u64,
}

/// An operator's request on the admin socket. Fields named `account` hold a user name, and rooms are given by their ids.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case")]
pub enum Action {
    /// Revokes the credentials of all accounts, for example after a server was stolen. The answer is `null`.
    RevokeAll {
        /// Whether people's passwords stay valid. Device tokens, bot tokens and links are revoked in any case.
        keep_passwords: bool,
    },
    /// Checks the date. The answer is a [`DateJump`], or `null` if the clocks have not jumped.
    ShowDateJump,
    /// Confirms the date to which the clocks have jumped. The answer is `null`.
    ConfirmDate {
        /// The [`DateJump::time_ms`] that the operator has seen.
        time_ms: u64,
    },
    /// Returns one page of the list of accounts.
    ListAccounts {
        /// Only accounts whose names match this pattern are listed. An empty pattern matches all accounts.
        #[serde(default)]
        pattern: String,
        /// Number of accounts on the earlier pages.
        #[serde(default)]
        skip: u64,
    },
    /// Returns the details of one account.
    ShowAccount {
        /// User name of the account.
        account: String,
    },
    /// Returns the person whose account had this name when it was deleted; `null` if there is none, or a live account has it.
    FindDeletedAccount {
        /// Former user name of the account.
        account: String,
    },
    /// Creates an account. The answer is a bot's token or a person's reset link, or `null` if the operator chose a password.
    AddAccount(NewAccount),
    /// Promotes, demotes, suspends or deletes an account.
    Administer(request::Administer),
    /// Makes a password reset link, or replaces the token of a bot.
    Reset {
        /// User name of the account.
        account: String,
        /// Number of seconds for which the reset link is valid.
        valid_s: u64,
    },
    /// Renames an account or the organisation; see [`request::Rename`].
    #[expect(missing_docs)]
    Rename { user: u64, username: String, name: String },
    /// Gives an account a random password. The answer is an [`admin_cli::Credential`] with that password.
    TemporaryPassword {
        /// User name of the account.
        account: String,
    },
    /// Creates an invitation link with which people can sign up.
    Invite {
        /// Number of accounts that can be created with the invitation.
        uses: u64,
        /// Number of seconds for which the link is valid.
        valid_s: u64,
        /// Ids of the rooms that the new accounts join.
        #[serde(default)]
        rooms: Vec<u64>,
        /// A name under which administrators see the invitation in their list; may be empty.
        #[serde(default)]
        label: String,
    },
    /// Makes the link that creates the first administrator.
    SetUp {
        /// Number of seconds for which the link is valid.
        valid_s: u64,
    },
    /// Returns one page of the list of invitations and password reset links.
    ListInvitations {
        /// Number of invitations and reset links on the earlier pages.
        #[serde(default)]
        skip: u64,
    },
    /// Revokes an invitation or a reset link.
    Revoke {
        /// SHA-256 digest of the link's code, in lowercase hexadecimal form.
        digest: String,
    },
    /// Returns the cluster's policy, such as the sign-up mode and the retention period.
    Policy(request::Policy),
    /// Changes one setting of the policy.
    SetPolicy(request::SetPolicy),
    /// Sets or removes the meeting URL.
    SetMeetingUrl {
        /// The URL; empty for none.
        url: String,
    },
    /// Lists all rooms. The answer is an [`admin_cli::Rooms`].
    Rooms,
    /// Returns one page of the audit log, with the newest row first.
    Audit {
        /// Only rows with an id below this value are returned. With 0, the page begins at the newest row.
        #[serde(default)]
        before: u64,
    },
    /// Proposes a write that follows a login at a directory or provider. Only the simulator, which has neither, may send
    /// this. The answer is `null`, even if the write is refused.
    Simulate {
        /// The [`Command`](wire::replication::command::Command), as [`wire::replication::encode`] returns it.
        encoded: Vec<u8>,
    },
    /// Manages LDAP, OpenID Connect, login links and second factors. The answer is a [`Steps`].
    SignIn {
        /// The operation to carry out, with its arguments.
        request: Box<SignIn>,
    },
}

/// The properties of an account that an operator creates.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NewAccount {
    /// User name with which the new account logs in.
    pub account: String,
    /// Display name that other people see. With `None`, the user name is displayed.
    pub nickname: Option<String>,
    /// The [`Secret::digest`] of the account's password. With `None`, the owner chooses a password through a reset link.
    pub password_digest: Option<Secret>,
    /// Whether the account is an administrator.
    pub admin: bool,
    /// Whether the account is a bot. A bot has no password, and is no administrator.
    pub bot: bool,
}

/// An operator's request about LDAP, OpenID Connect, login links or second factors. Accounts are given by their user names.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SignIn {
    /// Describes the settings of the directory and the provider, and counts the accounts that are linked to each.
    Show,
    /// Tests and then stores the LDAP settings. `None` turns LDAP logins off.
    SetDirectory(Option<DirectoryAccess>),
    /// Tests and then stores the OpenID Connect settings and the client secret. `None` turns such logins off.
    SetProvider(Option<(Provider, Secret)>),
    /// Tests the stored LDAP settings. The first field is the name of a person to look up, and the second is a password to
    /// check for that person.
    TestDirectory(Option<String>, Option<Secret>),
    /// Tests the stored OpenID Connect settings.
    TestProvider,
    /// Tests the directory if one is configured, and then the provider if one is configured.
    TestAll,
    /// Suspends the accounts of people who have left the LDAP directory. The list is empty at first. To confirm that many
    /// accounts may be suspended, repeat the request with the names from [`Steps::unconfirmed`].
    Sync(Vec<String>),
    /// Fails unless the LDAP directory has a person with this name. It changes nothing.
    RequireInDirectory(String),
    /// Fails unless an OpenID Connect provider is configured. It changes nothing.
    RequireProvider,
    /// Links the account in the first field to the person whose name in the LDAP directory is in the second field.
    LinkToDirectory(String, String),
    /// Links the account in the first field to the person whose `sub` claim at the provider is in the second field.
    LinkToProvider(String, String),
    /// Unlinks an account from the directory or provider. It becomes a local account that has no password yet.
    Unlink(String),
    /// Creates a link that logs one device in to this account, without a password or a second factor.
    LoginLink(String),
}

/// The settings of the LDAP directory, with the credentials by which the servers authenticate themselves there.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DirectoryAccess {
    /// The servers, and how to search them.
    pub directory: Directory,
    /// Password of the service account; empty if there is no such account.
    pub password: Secret,
    /// The TLS client certificate, if any.
    #[serde(default)]
    pub certificate: Option<ClientCertificate>,
}

/// The answer to a [`SignIn`] request: the steps that succeeded, and the error if a step failed.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Steps {
    /// The steps that succeeded, in the order in which they ran.
    pub steps: Vec<Step>,
    /// The error message of the step that failed. Its JSON key is `failure`, because the admin socket treats an answer with
    /// the key `error` as a failure of the whole request.
    #[serde(rename = "failure")]
    pub error: Option<String>,
    /// User names of the accounts that [`SignIn::Sync`] suspends only after the operator has confirmed them.
    pub unconfirmed: Vec<String>,
}

/// One successful step of a [`SignIn`] request. In JSON it is the array `[name, result]`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "[String; 2]", into = "[String; 2]")]
pub struct Step {
    /// A short label for the step, such as `bind` or `search`, or the user name of the account that was changed.
    pub name: String,
    /// What the step found or did, as text for the operator.
    pub result: String,
}

impl From<[String; 2]> for Step {
    fn from([name, result]: [String; 2]) -> Step {
        Step { name, result }
    }
}

impl From<Step> for [String; 2] {
    fn from(step: Step) -> [String; 2] {
        [step.name, step.result]
    }
}
