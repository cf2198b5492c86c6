//! Handles an operator's requests to list and create accounts, and to reset their passwords.

use admin_cli::Credential;
use chat_state::credential::StoredCredential;
use chat_state::features::admin::invitations::code_digest;
use chat_state::features::admin::{Administer, ResetPassword, SetBot};
use chat_state::features::settings::check_nickname;
use chat_state::features::signup::{Register, Signup};
use chat_state::op::EncodedOp;
use wire::names::{self, Pattern};
use wire::replication::op::Auth;
use wire::v2::admin::OwnedAccountInfo as Account;
use wire::v2::item::OwnedPerson as Person;
use wire::v2::owned::Twin as _;

use super::error::OperatorError;
use super::protocol::{NewAccount, Secret};
use super::{Operator, PAGE_ROWS_MAX, WEEK_S};
use crate::service::auth::passwords;
use crate::service::backend::Cluster as _;
use crate::service::v2::render;

/// Number of base32 characters in a temporary password. Ten characters can be read out over the telephone, and their 50 bits
/// are impractical to guess because logins are throttled.
const PASSWORD_LETTERS: usize = 10;

/// Validity, in seconds, of the internal reset link with which a temporary password is set. The node uses that link
/// immediately, and never shows it to anybody.
const HIDDEN_LINK_VALID_S: u64 = 60 * 60;

impl Operator<'_> {
    /// Returns one page of the accounts whose names match `pattern`, after skipping the first `skip` matches.
    pub(super) async fn accounts(&self, pattern: &str, skip: u64) -> Result<Vec<Account>, OperatorError> {
        let pattern = Pattern::parse(pattern);
        let now_ms = self.backend.cluster.now_ms();
        let (page, _) = self.query(move |reader| reader.accounts(pattern, skip, PAGE_ROWS_MAX, now_ms)).await?;
        Ok(Vec::from_iter(page.iter().map(render::account_info)).to_twin())
    }

    /// Returns the account with the user name `name`, which may be written as in the clients: `@ann`. Deleted accounts are
    /// not found.
    pub(super) async fn account(&self, name: &str) -> Result<Account, OperatorError> {
        match (self.account_named(name).await, name.strip_prefix('@')) {
            // An imported name may itself begin with that sign, so it is tried first.
            (Err(OperatorError::UnknownUser { .. }), Some(bare)) => self.account_named(bare).await,
            (found, _) => found,
        }
    }

    pub(super) async fn deleted_person(&self, name: String) -> Result<Option<Person>, OperatorError> {
        let found = self.query(move |reader| reader.deleted_person(name.trim_prefix('@'))).await?;
        Ok(found.map(|person| render::person(&person).to_twin()))
    }

    async fn account_named(&self, name: &str) -> Result<Account, OperatorError> {
        let wanted = name.to_owned();
        let now_ms = self.backend.cluster.now_ms();
        let found = self
            .query(move |reader| reader.found(&wanted)?.map_or(Ok(None), |(id, _)| reader.listed_account(id, now_ms)));
        let Some(row) = found.await? else { return Err(OperatorError::UnknownUser { name: name.to_owned() }) };
        let account: Account = render::account_info(&row).to_twin();

        // The query also finds a name that only looks like the given one. Some commands cannot be undone, so such an account
        // is suggested to the operator instead of being used.
        if names::found_by(&account.person.username) != names::found_by(name) {
            return Err(OperatorError::OnlySimilarUser { name: name.to_owned(), similar: account.person.username });
        }
        Ok(account)
    }

    /// Creates an account. Returns the token of a bot, a reset link for a person without a password, and otherwise `None`.
    pub(super) async fn add_account(&self, new: NewAccount) -> Result<Option<Credential>, OperatorError> {
        let NewAccount { account, nickname, password_digest, admin, bot } = new;
        let nickname = nickname.as_deref().unwrap_or(&account);
        names::check(&account).map_err(OperatorError::InvalidUserName)?;
        check_nickname(nickname)?;

        if bot {
            let (token, hash) = self.new_token()?;
            self.write(Signup::with_keys_in(&account, nickname, hash.as_deref(), |signup| {
                EncodedOp::new(&SetBot::Add(signup))
            }))
            .await?;
            return Ok(Some(Credential::Token { token: token.0 }));
        }

        let needs_link = password_digest.is_none();
        let hash = match password_digest {
            Some(digest) => self.hash(digest).await?,
            // No password matches this value, so the owner has to use the reset link.
            None => StoredCredential::Unset,
        };
        let register = |signup: Signup<'_>| EncodedOp::new(&Register { signup, invitation: None });
        self.write(Signup::with_keys_in(&account, nickname, hash.as_deref(), register)).await?;

        let unfinished = |error| OperatorError::AccountIncomplete { account: account.clone(), error: Box::new(error) };
        // The promotion must come first, because promoting an account revokes its password reset link.
        if admin {
            let user = self.account(&account).await.map_err(unfinished)?.person.user;
            self.write(EncodedOp::new(&Administer::SetAdmin { user, admin })).await.map_err(unfinished)?;
        }
        if needs_link {
            return self.reset(&account, WEEK_S).await.map(Some).map_err(unfinished);
        }
        Ok(None)
    }

    /// Creates a password reset link that is valid for `valid_s` seconds. For a bot, replaces its token instead.
    pub(super) async fn reset(&self, name: &str, valid_s: u64) -> Result<Credential, OperatorError> {
        let Person { user, bot, .. } = self.account(name).await?.person;
        if bot {
            let (token, hash) = self.new_token()?;
            self.write(EncodedOp::new(&SetBot::SetToken { user, password_hash: hash.as_deref() })).await?;
            return Ok(Credential::Token { token: token.0 });
        }
        self.reset_link(&self.new_code()?, user, valid_s).await.map(Credential::Link)
    }

    /// Gives an account a random password, and returns that password.
    ///
    /// The password is set by creating and using a reset link. That way the owner is told about the reset, and the audit log
    /// records it, without a separate op.
    pub(super) async fn temporary_password(&self, name: &str) -> Result<Credential, OperatorError> {
        let Person { user, .. } = self.account(name).await?.person;
        let code = self.new_code()?;
        let Secret(letters) = self.new_code()?;
        let (first, second) = letters[..PASSWORD_LETTERS].split_at(PASSWORD_LETTERS / 2);
        let password = Secret(format!("{first}-{second}"));
        let hash = self.hash(password.digest()).await?;

        self.reset_link(&code, user, HIDDEN_LINK_VALID_S).await?;
        let reset = EncodedOp::new(&ResetPassword { digest: code_digest(&code.0), password_hash: hash.as_deref() });
        self.backend.manage(&reset.command(Auth::Anonymous)).await?;
        Ok(Credential::Password { password: password.0 })
    }

    /// Computes the Argon2 hash to store for a password, which is given as its hexadecimal SHA-256 digest.
    pub(super) async fn hash(&self, Secret(digest): Secret) -> Result<StoredCredential, OperatorError> {
        if !passwords::is_digest(&digest) {
            return Err(OperatorError::NotAPasswordDigest);
        }
        Ok(self.backend.passwords.hash(digest).await?)
    }

    /// Generates a token for a bot. Returns the token, and the value to store as the bot's password hash.
    fn new_token(&self) -> Result<(Secret, StoredCredential), OperatorError> {
        let token = self.new_code()?;
        let hash = StoredCredential::Token(token.digest().digest().0);
        Ok((token, hash))
    }
}
