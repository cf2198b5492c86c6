//! Reads of the policy (docs/adr/0049).

use chat_state::features::retention::expired_before_ms;
use chat_state::state::Lookup;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::{QueryError, StateReader};
use wire::replication::command::AdminRefusal;
use wire::v2::admin::{Setting, SignupMode};
use wire::v2::reply::{OwnedPolicy, Policy};
use wire::v2::request;

use super::backend::{Backend, Cluster};

/// The answer to the request `policy`, whose permission the caller has checked.
pub(super) fn read(reader: &StateReader, request: &request::Policy, now_ms: u64) -> Result<OwnedPolicy, QueryError> {
    let meeting_url = reader.meeting_url()?.unwrap_or_default();
    let mut policy = Policy { meeting_url: &meeting_url, ..Policy::default() };
    for setting in Setting::ALL {
        *policy.value_mut(setting) = reader.setting(setting)?;
    }
    if let [only] = reader.admins()?[..] {
        policy.sole_admin = only;
    }
    if request.days != 0 {
        policy.count = reader.count_older(request.conversation, expired_before_ms(now_ms, request.days, 0))?;
    }
    Ok(OwnedPolicy::from(&policy))
}

impl<C: Cluster> Backend<C> {
    /// The reason why the sign-up mode refuses a sign-up, if it does.
    ///
    /// # Errors
    /// [`QueryError`] when the state cannot be read.
    pub(super) async fn signup_refusal(&self, is_invited: bool) -> Result<Option<AdminRefusal>, QueryError> {
        let refusal = |mode| match SignupMode::from_number(mode) {
            Some(SignupMode::Open) => None,
            Some(SignupMode::Invitation) => (!is_invited).then_some(AdminRefusal::NeedsInvitation),
            Some(SignupMode::Closed) | None => Some(AdminRefusal::SignupClosed),
        };
        let mode = || self.queries.run(|reader| reader.setting(Setting::Signup));
        // Apply checks the policy again, so only a refusal is worth the barrier.
        let found = refusal(mode().await?);
        if found.is_none() || self.cluster.barrier().await == Freshness::Stale {
            return Ok(found);
        }
        Ok(refusal(mode().await?))
    }
}
