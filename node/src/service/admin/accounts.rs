//! An operator's changes to accounts.

use admin_cli::Credential;
use chat_state::features::admin::bots::TOKEN_PREFIX;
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

use super::protocol::{NewAccount, Secret};
use super::{Operator, PAGE_ROWS_MAX, WEEK_S};
use crate::service::auth::passwords;
use crate::service::v2::render;

/// Letters of a temporary password. With login throttling 50 bits are impractical to guess, and ten letters can be read
/// out on the telephone.
const PASSWORD_LETTERS: usize = 10;

/// Validity of the reset link behind a temporary password, in seconds. It is used at once, and nobody sees it.
const HIDDEN_LINK_VALID_S: u64 = 60 * 60;

impl Operator<'_> {
    pub(super) async fn accounts(&self, pattern: &str, skip: u64) -> Result<Vec<Account>, String> {
        let pattern = Pattern::parse(pattern);
        let (page, _) = self.query(move |reader| reader.accounts(pattern, skip, PAGE_ROWS_MAX)).await?;
        Ok(Vec::from_iter(page.iter().map(render::account_info)).to_twin())
    }

    /// The live account with this user name.
    pub(super) async fn account(&self, name: &str) -> Result<Account, String> {
        let wanted = name.to_owned();
        let found =
            self.query(move |reader| reader.found(&wanted)?.map_or(Ok(None), |(id, _)| reader.listed_account(id)));
        match found.await?.map(|row| render::account_info(&row).to_twin()) {
            // Some commands cannot be undone, so a look-alike is only suggested.
            Some(Account { person: Person { username: account, .. }, .. })
                if names::found_by(&account) != names::found_by(name) =>
            {
                Err(format!("there is no user {name}; if you mean {account}, use that spelling"))
            }
            found => found.ok_or_else(|| format!("there is no user {name}; use the user name, not the display name")),
        }
    }

    pub(super) async fn add_account(&self, new: NewAccount) -> Result<Option<Credential>, String> {
        let NewAccount { account, nickname, password_digest, admin, bot } = new;
        let nickname = nickname.as_deref().unwrap_or(&account);
        names::check(&account).map_err(|reason| format!("this user name {reason}"))?;
        check_nickname(nickname).map_err(|invalid| invalid.text)?;
        if bot {
            let (token, hash) = self.new_token()?;
            self.write(Signup::with_keys_in(&account, nickname, &hash, |signup| EncodedOp::new(&SetBot::Add(signup))))
                .await?;
            return Ok(Some(Credential::Token { token: token.0 }));
        }
        let needs_link = password_digest.is_none();
        let hash = match password_digest {
            Some(digest) => self.hash(digest).await?,
            // No password matches this.
            None => TOKEN_PREFIX.to_owned(),
        };
        let register = |signup: Signup<'_>| EncodedOp::new(&Register { signup, invitation: None });
        self.write(Signup::with_keys_in(&account, nickname, &hash, register)).await?;
        let unfinished = |error| format!("the account {account} was created, but the next step failed: {error}");
        // Before the link, which a promotion would void.
        if admin {
            let user = self.account(&account).await.map_err(unfinished)?.person.user;
            self.write(EncodedOp::new(&Administer::SetAdmin { user, admin })).await.map_err(unfinished)?;
        }
        if needs_link {
            return self.reset(&account, WEEK_S).await.map(Some).map_err(unfinished);
        }
        Ok(None)
    }

    /// Makes a password reset link, or replaces the token of a bot.
    pub(super) async fn reset(&self, name: &str, valid_s: u64) -> Result<Credential, String> {
        let Person { user, bot, .. } = self.account(name).await?.person;
        if bot {
            let (token, hash) = self.new_token()?;
            self.write(EncodedOp::new(&SetBot::SetToken { user, password_hash: &hash })).await?;
            return Ok(Credential::Token { token: token.0 });
        }
        self.reset_link(&self.new_code()?, user, valid_s).await.map(Credential::Link)
    }

    /// Sets a random password by using a reset link, so that the owner is told and the audit log has it.
    pub(super) async fn temporary_password(&self, name: &str) -> Result<Credential, String> {
        let Person { user, .. } = self.account(name).await?.person;
        let code = self.new_code()?;
        let Secret(letters) = self.new_code()?;
        let (first, second) = letters[..PASSWORD_LETTERS].split_at(PASSWORD_LETTERS / 2);
        let password = Secret(format!("{first}-{second}"));
        let hash = self.hash(password.digest()).await?;
        self.reset_link(&code, user, HIDDEN_LINK_VALID_S).await?;
        let reset = EncodedOp::new(&ResetPassword { digest: code_digest(&code.0), password_hash: &hash });
        self.backend.manage(&reset.command(Auth::Anonymous)).await?;
        Ok(Credential::Password { password: password.0 })
    }

    pub(super) async fn hash(&self, Secret(digest): Secret) -> Result<String, String> {
        if !passwords::is_digest(&digest) {
            return Err(passwords::NO_DIGEST.to_owned());
        }
        self.backend.passwords.hash(digest).await.map_err(|error| error.to_string())
    }

    /// A token for a bot, and the password hash to store for it.
    fn new_token(&self) -> Result<(Secret, String), String> {
        let token = self.new_code()?;
        let hash = format!("{TOKEN_PREFIX}{}", token.digest().digest().0);
        Ok((token, hash))
    }
}
