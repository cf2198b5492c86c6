//! Boards: the devices that may use the encrypted device link on the main port (docs/adr/0078).
//!
//! That link never rotates a token, and so does not detect a stolen one. It is therefore open only to devices that somebody
//! has deliberately made boards, with a recently entered password.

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
use crate::features::devices::{AddDevice, own_device, refuse_known_id, refuse_known_token};
use crate::features::powers::{may_administer, require_admin};
use crate::features::reauthentication::require_recent_password;
use crate::features::signup::Signup;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::rule::{Context, Rejection, RuleResult, require};
use crate::state::{Change, Revocation, Rows, State};

/// Name of a device that an administrator has added. Tied to the cluster version.
pub(crate) const DEVICE_NAME: &str = "board";

/// What the cluster knows of a board's key.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct BoardKey {
    /// Id of the device. It is random, and never used again.
    pub device: u64,
    /// SHA-256 of the token.
    pub token_hash: [u8; 32],
}

/// Registers a board.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetBoard<'a> {
    /// Makes the writing device a board.
    Declare,
    /// Creates a bot without a token, whose only device is the board.
    Add {
        /// Names of the bot.
        #[serde(borrow)]
        signup: Signup<'a>,
        /// Key of the board.
        key: BoardKey,
    },
    /// Revokes the token of a bot, logs out all of its devices, and gives it a board.
    ReplaceKey {
        /// Id of the bot.
        user: u64,
        /// Key of the board.
        key: BoardKey,
    },
}

impl Prepare for request::Board<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let &request::Board { user, username, device, digest, .. } = self;
        if (user, username, device, digest) == (0, "", 0, "") {
            return Ok(EncodedOp::new(&SetBoard::Declare));
        }
        if device == 0 {
            return Err(Invalid::new(Code::Malformed, "device must be a random number other than 0"));
        }
        let key = BoardKey { device, token_hash: parse_digest(digest)? };
        if user != 0 {
            return Ok(EncodedOp::new(&SetBoard::ReplaceKey { user, key }));
        }
        names::check(username).map_err(|why| Invalid::new(Code::NameRefused, format!("this user name {why}")))?;
        let encode = |signup: Signup<'_>| EncodedOp::new(&SetBoard::Add { signup, key });
        Ok(Signup::with_keys_in(username, username, StoredCredential::Unset, encode))
    }
}

impl Op for SetBoard<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: matches!(self, SetBoard::Add { .. }), ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        match self {
            SetBoard::Declare => matches!(auth, Auth::Sequenced { .. }),
            SetBoard::Add { .. } | SetBoard::ReplaceKey { .. } => may_administer(auth),
        }
    }

    fn validate(&self) -> bool {
        match self {
            SetBoard::Declare => true,
            SetBoard::Add { signup, key } => signup.validate() && key.device != 0,
            SetBoard::ReplaceKey { key, .. } => key.device != 0,
        }
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (act, user, key) = match *self {
            SetBoard::Declare => return declare(state, at),
            SetBoard::Add { signup, key } => {
                require_admin(state, at)?;
                refuse_known_key(state, key)?;
                let user = signup.add(state, at)?;
                change_flags(state, user, |flags| flags.bot = true)?;
                (AdminAct::AddBot, user, key)
            }
            SetBoard::ReplaceKey { user, key } => {
                require_admin(state, at)?;
                refuse_known_key(state, key)?;
                let flags = account(state, user)?.flags;
                require(flags.bot, AdminRefusal::NotBot)?;
                require(!flags.suspended, AdminRefusal::Suspended)?;
                refuse_webhook(state, user)?;
                set_password(state, at, user, StoredCredential::Unset, Revocation::BotTokenChanged)?;
                (AdminAct::ReplaceBotToken, user, key)
            }
        };
        let device = AddDevice { device: key.device, name: DEVICE_NAME, token_hash: Some(key.token_hash) };
        device.add(state, at, user)?;
        state.write(&Change::BoardDeclared { device: key.device })?;
        audit::record(state, at, act, Subject::user(user))?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

fn declare<S: State>(state: &mut S, at: Context) -> RuleResult<S> {
    let device = at.writer.device;
    if !own_device(state, at.user, device)?.board {
        require_recent_password(state, at)?;
        state.write(&Change::BoardDeclared { device })?;
    }
    Ok(Outcome::Done)
}

/// A refusal must come before the first change, so this cannot be left to the step that adds the device.
fn refuse_known_key<S: State>(state: &S, key: BoardKey) -> Result<(), Rejection<S::Error>> {
    refuse_known_id(state, key.device)?;
    refuse_known_token(state, Some(&key.token_hash))
}
