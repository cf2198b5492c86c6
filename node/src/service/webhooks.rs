//! Posts the messages of incoming webhooks. `http/webhooks.rs` reads their requests.

use chat_state::alert::Alert;
use chat_state::features::{PostWebhook, PostWebhookAlert, PostWebhookWithMentions};
use chat_state::op::EncodedOp;
use chat_state::room::Webhook;
use chat_state::state::Lookup as _;
use markup::format::MENTION_SIGNS;
use markup::mentions::Mentions;
use wire::limits::MENTIONS_MAX;
use wire::replication::command::{AlarmRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::Code;
use wire::v2::item::MENTION_ALL;

use super::RealCluster;
use super::backend::{Backend, Cluster as _};
pub(crate) use super::v2::rejection::Rejection;
use crate::slack::webhook::MentionOfAll;
use node_base::fairness::network::Network;
use node_consensus::raft::io::propose::ProposeError;
use node_consensus::raft::io::read::Freshness;

/// Bytes of a body that cost one unit of the rate limit on requests.
const BODY_BYTES_PER_REQUEST: usize = 4 << 10;

/// Milliseconds after which a sender should retry an alert that found too many others open. One answer can end them all.
const TOO_MANY_ALERTS_RETRY_MS: u64 = 10_000;

/// The service, for the HTTP server.
#[derive(Debug)]
pub struct Webhooks(pub(super) Backend<RealCluster>);

/// A request to post a message.
pub(crate) struct Post<'a> {
    /// SHA-256 of the code in the URL.
    pub(crate) digest: [u8; 32],
    /// SHA-256 of the idempotency key, if there is one.
    pub(crate) key: Option<[u8; 32]>,
    pub(crate) text: &'a str,
    pub(crate) mention_of_all: MentionOfAll,
    /// What it reports. Without that, an alarm room identifies it by its text.
    pub(crate) alert: Option<Alert>,
    /// Network of the sender.
    pub(crate) from: Network,
    /// Result of [`Webhooks::charge`].
    pub(crate) admission: Admission,
}

/// Why a request may be parsed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Admission {
    /// It is within the rate limit on requests.
    Ordinary,
    /// It has used one of the few exemptions for alarm rooms, which also covers the other limits.
    PossibleAlarm,
}

fn unknown() -> Rejection {
    Rejection::new(Code::NoSuchUser, "this webhook does not exist, or was revoked")
}

/// Clients get `busy` for a rate limit, but HTTP has a status of its own for that.
fn refusal(error: ProposeError) -> Rejection {
    match error {
        ProposeError::RateLimited(limited) => Rejection { code: Code::TooManyRequests, ..limited.into() },
        other => other.into(),
    }
}

impl Webhooks {
    /// The webhook with this digest. Nothing reaches the log before this check.
    pub(crate) async fn find(&self, digest: [u8; 32], from: Network) -> Result<Webhook, Rejection> {
        let queries = self.0.queries.for_connection(from, 0);
        let find = || queries.run(move |reader| reader.webhook(&digest));
        if let Some(webhook) = find().await? {
            return Ok(webhook);
        }
        // Another node may have created it a moment ago.
        match self.0.cluster.barrier().await {
            Freshness::Stale => Err(Rejection::unconfirmed("this webhook exists")),
            Freshness::Linearizable => find().await?.ok_or_else(unknown),
        }
    }

    /// Charges a webhook for parsing a body, which may turn out to be malformed.
    pub(crate) fn charge(&self, webhook: Webhook, body_bytes: usize) -> Result<Admission, Rejection> {
        let units = 1 + (body_bytes / BODY_BYTES_PER_REQUEST) as u32;
        let Err(limited) = self.0.rate_limits.request(webhook.user, units) else { return Ok(Admission::Ordinary) };
        self.0.admit_possible_alarm(webhook.user, webhook.room, body_bytes, limited.into()).map_err(refusal)?;
        Ok(Admission::PossibleAlarm)
    }

    /// Posts a message and returns when it is committed. It counts towards the quota of the webhook's creator.
    ///
    /// Returns the words of the text that look like a mention but have notified nobody. For a retry with the same
    /// idempotency key it returns none, because the members may have changed since the message was posted.
    pub(crate) async fn post(&self, webhook: Webhook, request: &Post<'_>) -> Result<Vec<String>, Rejection> {
        let Mentions { users: mut people, mut unreached } = self.mentions(webhook, request).await?;
        let mentions_all = match request.mention_of_all {
            MentionOfAll::Tagged => true,
            MentionOfAll::ByText => people.contains(&MENTION_ALL),
            MentionOfAll::Forbidden => false,
        };
        people.retain(|&user| user != MENTION_ALL);
        people.truncate(MENTIONS_MAX - usize::from(mentions_all));
        people.sort_unstable();

        let post = PostWebhook { digest: request.digest, key: request.key, text: request.text, mentions_all };
        let message = PostWebhookWithMentions { post, people };
        let op = match request.alert.clone() {
            Some(alert) => EncodedOp::new(&PostWebhookAlert { message, alert }),
            None if message.people.is_empty() => EncodedOp::new(&message.post),
            None => EncodedOp::new(&message),
        };

        let mut admitted = self.0.admit(webhook.user, op.cost());
        if admitted.is_ok() && self.0.quota.is_reached(webhook.by) {
            admitted = Err(ProposeError::QuotaReached);
        }
        if let Err(error) = admitted
            && request.admission == Admission::Ordinary
        {
            self.0.admit_possible_alarm(webhook.user, webhook.room, request.text.len(), error).map_err(refusal)?;
        }
        match self.0.write(Auth::Anonymous, &op).await? {
            Outcome::Refused(Refusal::NoSuchUser) => return Err(unknown()),
            Outcome::Refused(Refusal::NumberTaken) => {
                return Err(Rejection::new(Code::NumberTaken, "this Idempotency-Key was used for another message"));
            }
            Outcome::Refused(refusal @ Refusal::Alarm(AlarmRefusal::TooManyAlerts)) => {
                let text = Rejection::from(&refusal).text;
                return Err(Rejection { code: Code::TooManyRequests, text, retry_ms: TOO_MANY_ALERTS_RETRY_MS });
            }
            Outcome::Refused(refusal) => return Err(Rejection::from(&refusal)),
            Outcome::Posted { reach, .. } => self.0.rate_limits.reached(webhook.user, request.text.len(), reach),
            _ => unreached.clear(),
        }
        Ok(unreached)
    }

    /// Finds whom a message mentions among the members of the webhook's room.
    async fn mentions(&self, webhook: Webhook, request: &Post<'_>) -> Result<Mentions, Rejection> {
        if !request.text.contains(MENTION_SIGNS) {
            return Ok(Mentions::default());
        }
        // Another node may have added a member a moment ago. Without a majority the write fails anyway, and says why.
        self.0.cluster.barrier().await;
        let text = request.text.to_owned();
        let queries = self.0.queries.for_connection(request.from, 0).for_account(webhook.user);
        let found = queries.run(move |reader| reader.find_mentions(webhook.user, webhook.room, &text)).await?;
        found.ok_or_else(unknown)
    }
}
