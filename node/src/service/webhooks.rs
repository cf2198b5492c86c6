//! Posts the messages of incoming webhooks. `http/webhooks.rs` reads their requests.

use chat_state::features::PostWebhook;
use chat_state::op::EncodedOp;
use chat_state::room::Webhook;
use chat_state::state::Lookup as _;
use wire::replication::command::{Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::Code;

use super::RealCluster;
use super::backend::{Backend, Cluster as _};
pub(crate) use super::v2::rejection::Rejection;
use node_base::fairness::network::Network;
use node_consensus::raft::io::propose::ProposeError;
use node_consensus::raft::io::read::Freshness;

/// Bytes of a body that cost one unit of the rate limit on requests.
const BODY_BYTES_PER_REQUEST: usize = 4 << 10;

/// The service, for the HTTP server.
#[derive(Debug)]
pub struct Webhooks(pub(super) Backend<RealCluster>);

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

    /// Charges the webhook `user` for parsing a body, which may turn out to be malformed.
    pub(crate) fn charge(&self, user: u64, body_bytes: usize) -> Result<(), Rejection> {
        let units = 1 + (body_bytes / BODY_BYTES_PER_REQUEST) as u32;
        self.0.rate_limits.request(user, units).map_err(|limited| refusal(limited.into()))
    }

    /// Posts a message and returns when it is committed. It counts towards the quota of the webhook's creator.
    pub(crate) async fn post(
        &self,
        Webhook { user, by, .. }: Webhook,
        post: &PostWebhook<'_>,
    ) -> Result<(), Rejection> {
        let op = EncodedOp::new(post);
        self.0.admit(user, op.cost()).map_err(refusal)?;
        if self.0.quota.is_reached(by) {
            return Err(ProposeError::QuotaReached.into());
        }
        match self.0.write(Auth::Anonymous, &op).await? {
            Outcome::Refused(Refusal::NoSuchUser) => return Err(unknown()),
            Outcome::Refused(Refusal::NumberTaken) => {
                return Err(Rejection::new(Code::NumberTaken, "this Idempotency-Key was used for another message"));
            }
            Outcome::Refused(refusal) => return Err(Rejection::from(&refusal)),
            Outcome::Posted { reach, .. } => self.0.rate_limits.reached(user, post.text.len(), reach),
            _ => {}
        }
        Ok(())
    }
}
