//! Incoming webhooks (docs/adr/0056).
//!
//! A webhook is a bot account without a token, which is a member of exactly one room. So clients list, show and remove it
//! like any member. Its account is deleted, which revokes its URL for good, when it or its creator is no longer in the room.

use serde::{Deserialize, Serialize};
use wire::limits::{MENTIONS_MAX, MESSAGE_TEXT_BYTES_MAX, ROOM_MEMBERS_MAX, WEBHOOKS_PER_USER_MAX};
use wire::replication::command::{AdminRefusal, Outcome, Reach, Refusal, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::item::MENTION_ALL;
use wire::v2::request;
use wire::v2::room::{Act, Role};

use super::accounts::change_flags;
use super::admin::invitations::parse_digest;
use super::messages::Recipient;
use super::powers::{Power, require_admin_for};
use super::rooms::members::admit;
use super::rooms::timeline::{add_notice, enter};
use super::settings::check_nickname;
use super::signup::Signup;
use super::{audit, revisions};
use crate::admin::Subject;
use crate::alert::Alert;
use crate::credential::StoredCredential;
use crate::message::References;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::Chat;
use crate::room::{RoomState, Webhook, WebhookFilter};
use crate::rule::{Context, Rejection, RuleResult, live, require};
use crate::state::{Change, Lookup, Rows, State};

/// How long an idempotency key is remembered, in milliseconds. Tied to the cluster version.
const KEY_LIFETIME_MS: u64 = 24 * 60 * 60 * 1000;

/// Creates a webhook in a room of which the user is an owner.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddWebhook<'a> {
    /// Id of the room.
    pub room: u64,
    /// SHA-256 of the code in its URL.
    pub digest: [u8; 32],
    /// Its account.
    #[serde(borrow)]
    pub signup: Signup<'a>,
}

impl Prepare for request::Webhook<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let digest = parse_digest(self.digest)?;
        check_nickname(self.nickname)?;
        // The owner does not choose the user name, or a closed sign-up would not keep anybody from taking names.
        let username = wire::names::of_webhook(self.digest);
        let encode = |signup: Signup<'_>| EncodedOp::new(&AddWebhook { room: self.conversation, digest, signup });
        Ok(Signup::with_keys_in(&username, self.nickname, StoredCredential::Unset, encode))
    }
}

impl Op for AddWebhook<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, needs_quota: true, may_open_conversation: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.signup.validate() && self.signup.password_hash == StoredCredential::Unset
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let (room, own) = enter(state, self.room, at.user)?;
        require(own.role == Role::Owner, RoomRefusal::NeedsOwner)?;
        if state.setting(Setting::Webhooks)? != 0 {
            require_admin_for(state, at, Power::Sensitive, AdminRefusal::Webhooks)?;
        }
        require(room.state == RoomState::Live, RoomRefusal::Archived)?;
        require(room.size < ROOM_MEMBERS_MAX, RoomRefusal::Full)?;
        let count = state.webhooks(WebhookFilter::MadeBy(at.user))?.len();
        require(count < WEBHOOKS_PER_USER_MAX, RoomRefusal::TooManyWebhooks)?;
        require(state.webhook(&self.digest)?.is_none(), Refusal::Malformed)?;

        let user = self.signup.add(state, at)?;
        change_flags(state, user, |flags| flags.bot = true)?;
        let webhook = Webhook { user, room: self.room, by: at.user };
        state.write(&Change::WebhookAdded { digest: &self.digest, webhook })?;
        // Only a moderator can post in an announcement room, and only a moderator's messages raise alarms.
        let is_moderator = room.announce || room.alarms.settings.is_some();
        admit(state, self.room, user, if is_moderator { Role::Moderator } else { Role::Member })?;
        add_notice(state, at, self.room, (Act::Added, &[user], ""))?;
        audit::record(state, at, AdminAct::AddWebhook, Subject { user, room: self.room, ..Subject::default() })?;
        Ok(Outcome::RoomChanged(Reach { notified: room.size + 1, added: 1 }))
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(matches!(first, Outcome::RoomChanged(_)))
    }
}

/// Posts a message as a webhook. The digest is the credential, so the write itself is anonymous.
///
/// A retry with the same key has the outcome [`Outcome::Done`], or is refused with [`Refusal::NumberTaken`] if its text
/// differs. An unknown or revoked webhook is refused with [`Refusal::NoSuchUser`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostWebhook<'a> {
    /// SHA-256 of the code in the URL.
    pub digest: [u8; 32],
    /// SHA-256 of the request's idempotency key, if it has one.
    pub key: Option<[u8; 32]>,
    /// Text, from 1 to [`MESSAGE_TEXT_BYTES_MAX`] bytes.
    pub text: &'a str,
    /// Whether it mentions everybody, if the webhook's role permits that.
    pub mentions_all: bool,
}

impl Op for PostWebhook<'_> {
    fn cost(&self) -> Cost {
        Cost { text_bytes: self.text.len(), needs_free_space: true, needs_quota: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Anonymous
    }

    fn validate(&self) -> bool {
        (1..=MESSAGE_TEXT_BYTES_MAX).contains(&self.text.len())
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        self.post(state, at, &[], None)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

impl PostWebhook<'_> {
    /// Posts the message, which also mentions the users with the ids `people`.
    fn post<S: State>(&self, state: &mut S, at: Context, people: &[u64], alert: Option<&Alert>) -> RuleResult<S> {
        let Webhook { user, room, by } = state.webhook(&self.digest)?.ok_or(Rejection::Refused(Refusal::NoSuchUser))?;
        let since_ms = at.time_ms.saturating_sub(KEY_LIFETIME_MS);
        if let Some(key) = &self.key
            && let Some(first) = state.webhook_message(user, key, since_ms)?
        {
            return require(!state.has_other_text(first, self.text)?, Refusal::NumberTaken).map(|()| Outcome::Done);
        }
        for account in [user, by] {
            require(!live(state, account)?.flags.suspended, AdminRefusal::Suspended)?;
        }
        let (settings, own) = enter(state, room, user)?;
        // An alert that notifies nobody is better than one that is refused.
        let all = (self.mentions_all && revisions::may_mention_all(&settings, own)).then_some(MENTION_ALL);
        let mentions = all.into_iter().chain(people.iter().copied()).collect();
        let mut references = References { mentions, ..References::default() };
        let message = state.next_ids().message;
        let to = Recipient::Chat(Chat::Id(room));
        let outcome = to.post(state, Context { user, ..at }, self.text, &mut references, alert)?;
        if let Some(key) = &self.key {
            state.write(&Change::WebhookKeyUsed { user, key, message, time_ms: at.time_ms, since_ms })?;
        }
        Ok(outcome)
    }
}

/// A [`PostWebhook`] that mentions single people. It is an op of its own, because release 0.1.0 cannot apply it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostWebhookWithMentions<'a> {
    /// The message.
    #[serde(borrow)]
    pub post: PostWebhook<'a>,
    /// Ids of the mentioned users, ascending. Together with a mention of everybody there are at most [`MENTIONS_MAX`].
    pub people: Vec<u64>,
}

impl Op for PostWebhookWithMentions<'_> {
    fn cost(&self) -> Cost {
        self.post.cost()
    }

    fn authorize(&self, auth: Auth) -> bool {
        self.post.authorize(auth)
    }

    fn validate(&self) -> bool {
        self.post.validate()
            && revisions::are_valid_mentions(&self.people)
            && !self.people.contains(&MENTION_ALL)
            && self.people.len() + usize::from(self.post.mentions_all) <= MENTIONS_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        self.post.post(state, at, &self.people, None)
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error> {
        self.post.is_retry_of(rows, user, first)
    }
}

/// A post of a webhook that says what it reports. It is an op of its own, because the fields of a released op are fixed.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostWebhookAlert<'a> {
    /// The message.
    #[serde(borrow)]
    pub message: PostWebhookWithMentions<'a>,
    /// What it reports.
    pub alert: Alert,
}

impl Op for PostWebhookAlert<'_> {
    fn cost(&self) -> Cost {
        self.message.cost()
    }

    fn authorize(&self, auth: Auth) -> bool {
        self.message.authorize(auth)
    }

    fn validate(&self) -> bool {
        self.message.validate() && self.alert.is_bounded()
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        self.message.post.post(state, at, &self.message.people, Some(&self.alert))
    }

    fn is_retry_of<R: Rows>(&self, rows: &R, user: u64, first: &Outcome) -> Result<bool, R::Error> {
        self.message.is_retry_of(rows, user, first)
    }
}
