//! The policy in effect: each replicated setting, or the nodes' flags until it is first set (docs/adr/0049).

use chat_state::features::files::{FILE_MAX_MB_DEFAULT, FILE_QUOTA_MB_DEFAULT};
use chat_state::state::Lookup;
use wire::replication::command::AdminRefusal;
use wire::v2::admin::{Setting, SignupMode};
use wire::v2::reply;

use super::backend::{Backend, Cluster};
use crate::raft::io::read::Freshness;
use crate::storage::query::QueryError;

impl<C: Cluster> Backend<C> {
    /// The value in effect of every setting, by this node's state. The caller passes the read barrier first.
    ///
    /// # Errors
    /// [`QueryError`] when the state cannot be read.
    pub(crate) async fn policy_in_effect(&self) -> Result<reply::Policy, QueryError> {
        let signup = if self.rate_limits.policy().signup_open { SignupMode::Open } else { SignupMode::Closed };
        let (message_days, device_days) = self.cluster.days_by_flags();
        let read = self.queries.run(move |reader| {
            let value = |setting, unset| reader.policy(setting).map(|set| set.unwrap_or(unset));
            Ok(reply::Policy {
                signup: value(Setting::Signup, signup.number())?,
                room_creation: value(Setting::RoomCreation, 0)?,
                days: value(Setting::MessageDays, message_days.into())?,
                device_days: value(Setting::DeviceDays, device_days.into())?,
                default_room: value(Setting::DefaultRoom, 0)?,
                file_mb: value(Setting::FileMaxMb, FILE_MAX_MB_DEFAULT)?,
                quota_mb: value(Setting::FileQuotaMb, FILE_QUOTA_MB_DEFAULT)?,
                count: 0,
                stale: false,
            })
        });
        read.await
    }

    /// The reason why the sign-up mode refuses a sign-up, if it does.
    ///
    /// # Errors
    /// [`QueryError`] when the state cannot be read.
    pub(super) async fn signup_refusal(&self, is_invited: bool) -> Result<Option<AdminRefusal>, QueryError> {
        let refusal = |policy: reply::Policy| match SignupMode::from_number(policy.signup) {
            Some(SignupMode::Open) => None,
            Some(SignupMode::Invitation) => (!is_invited).then_some(AdminRefusal::NeedsInvitation),
            Some(SignupMode::Closed) | None => Some(AdminRefusal::SignupClosed),
        };
        // Apply checks the policy again, so only a refusal is worth the barrier.
        let found = refusal(self.policy_in_effect().await?);
        if found.is_none() || self.cluster.barrier().await == Freshness::Stale {
            return Ok(found);
        }
        Ok(refusal(self.policy_in_effect().await?))
    }
}
