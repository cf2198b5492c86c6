//! Bot accounts. A bot sends its token where a person sends a password, so it can use every dialect and client.
//!
//! A token is random, so a plain SHA-256 protects it as well as Argon2id would. It is stored as
//! [`StoredCredential::Token`].

use serde::{Deserialize, Serialize};
use wire::names;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;
use wire::v2::{Code, request};

use super::accounts::account;
use super::invitations::parse_digest;
use crate::admin::Subject;
use crate::credential::StoredCredential;
use crate::features::accounts::{change_flags, refuse_webhook, set_password};
use crate::features::audit;
use crate::features::powers::{may_administer, require_admin};
use crate::features::settings::check_nickname;
use crate::features::signup::Signup;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, RuleResult, require};
use crate::state::{Revocation, Rows, State};

/// Creates a bot, or changes its token.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetBot<'a> {
    /// Creates the account, which joins no room.
    Add(#[serde(borrow)] Signup<'a>),
    /// Replaces or revokes the token, and logs out all devices of the bot.
    SetToken {
        /// Id of the bot.
        user: u64,
        /// The digest of the new token, or [`StoredCredential::Unset`] to revoke the token.
        #[serde(borrow)]
        password_hash: StoredCredential<&'a str>,
    },
}

impl Prepare for request::Bot<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let &request::Bot { user, username, nickname, digest, .. } = self;
        let password_hash = if digest.is_empty() {
            StoredCredential::Unset
        } else {
            parse_digest(digest)?;
            StoredCredential::Token(digest)
        };
        if user != 0 {
            return Ok(EncodedOp::new(&SetBot::SetToken { user, password_hash }));
        }
        names::check(username).map_err(|why| Invalid::new(Code::NameRefused, format!("this user name {why}")))?;
        let nickname = if nickname.is_empty() { username } else { nickname };
        check_nickname(nickname)?;
        Ok(Signup::with_keys_in(username, nickname, password_hash, |signup| EncodedOp::new(&SetBot::Add(signup))))
    }
}

impl Op for SetBot<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: matches!(self, SetBot::Add(_)), ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        match self {
            SetBot::Add(signup) => signup.validate(),
            SetBot::SetToken { password_hash, .. } => password_hash.is_bounded(),
        }
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;
        let (act, user) = match *self {
            SetBot::Add(signup) => {
                let user = signup.add(state, at)?;
                change_flags(state, user, |flags| flags.bot = true)?;
                (AdminAct::AddBot, user)
            }
            SetBot::SetToken { user, password_hash } => {
                require(account(state, user)?.flags.bot, AdminRefusal::NotBot)?;
                refuse_webhook(state, user)?;
                set_password(state, at, user, password_hash, Revocation::BotTokenChanged)?;
                let is_revoked = password_hash == StoredCredential::Unset;
                (if is_revoked { AdminAct::RevokeBotToken } else { AdminAct::ReplaceBotToken }, user)
            }
        };
        audit::record(state, at, act, Subject::user(user))?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
