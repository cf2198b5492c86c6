//! Handles the requests that an operator sends over the admin socket: login statistics, new rate limits, and the
//! administration of accounts. An operator needs no account, because access to the socket is the authorization.
//!
//! * [`protocol`] defines the requests, and [`error`] the reasons why they fail.
//! * [`accounts`] and [`invitations`] propose the same ops as the requests of an administrator's client.
//! * [`sources`] manages the LDAP directory, the OpenID Connect provider, login links and second factors.
//! * [`date`] shows and confirms a jump of the clocks.
//! * [`import`] proposes the batches and reservations of `node import`.

mod accounts;
mod date;
mod error;
pub mod import;
mod invitations;
pub mod protocol;
mod sources;

use admin_cli::Rooms;
use chat_state::op::{EncodedOp, Prepare};
use node_base::fairness::rate::Rates;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::{QueryError, StateReader};
use serde::Serialize;
use serde_json::Value;
use wire::names::Pattern;
use wire::replication::command::{Command, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::owned::Twin as _;
use wire::v2::request;

use self::error::OperatorError;
use self::protocol::{Action, Secret};
use super::backend::{Backend, Cluster};
use super::client_clocks::Opinion;
use super::v2::render;
use super::{LoginFailureCounts, RealCluster};
use crate::cluster_records::RecordId;
use crate::service::auth::codes::random_code;
use crate::service::auth::sources::{Source, guessing_warning};

/// Maximum number of rows in one page of a list. It keeps an answer far below the admin socket's size limit.
const PAGE_ROWS_MAX: usize = 1000;

/// One week in seconds. The link that creates the first administrator is valid for this long, and so is the password reset
/// link of an account that has no password yet.
pub(crate) const WEEK_S: u64 = 7 * 24 * 60 * 60;

/// The admin socket's handle to the running chat service, through which it reads statistics and runs commands.
#[derive(Debug)]
pub struct AdminHandle(pub(crate) Backend<RealCluster>);

impl AdminHandle {
    /// Returns how many wrong passwords and throttled login attempts this node has counted.
    pub(crate) fn login_failures(&self) -> LoginFailureCounts {
        self.0.login_throttle.counts()
    }

    /// Returns warnings about recent failures of the LDAP directory and the OpenID Connect provider, and about
    /// networks that are guessing directory passwords.
    pub(crate) async fn source_warnings(&self) -> Vec<String> {
        let sources = &self.0.cluster.sources;
        let mut warnings = sources.warnings();
        if sources.is_configured(Source::Directory) {
            let now_ms = self.0.cluster.now_ms();
            // The rest of the status is needed most when queries fail.
            let guessing = self.0.queries.run(move |reader| reader.guessing_networks(now_ms)).await.unwrap_or_default();
            warnings.extend(guessing.iter().map(guessing_warning));
        }
        warnings
    }

    /// Returns a warning if the clocks of most users differ from the servers'.
    pub(crate) fn clock_warning(&self) -> Option<String> {
        match self.0.client_clocks.opinion(self.0.cluster.now_ms(), self.0.clock.monotonic()) {
            Opinion::Differs(skew) => Some(skew.warning("most people's devices")),
            Opinion::Agrees | Opinion::TooFew => None,
        }
    }

    /// Replaces the rate limits for clients, after the configuration has been reloaded.
    pub(crate) fn set_rates(&self, rates: Rates) {
        self.0.rate_limits.set_rates(rates);
    }

    /// Returns the handler for an operator's requests. It builds invitation, reset and login links as `{client_link}/{code}`.
    pub(crate) fn operator(&self, client_link: String) -> Operator<'_> {
        Operator { backend: &self.0, client_link }
    }
}

impl<C: Cluster> Backend<C> {
    /// Returns the number of devices that are logged in, over all accounts. If `confirm` is true, also logs them all out.
    ///
    /// # Errors
    /// There is no majority, or the query or the write fails.
    pub(crate) async fn log_out_all(&self, confirm: bool) -> Result<u64, OperatorError> {
        self.require_majority().await?;
        let devices = self.queries.run(|reader| reader.logged_in_devices()).await?;
        if confirm {
            self.manage(&Command::LogOutAll).await?;
            tracing::warn!(devices, "an operator has logged out all devices");
        }
        Ok(devices)
    }

    async fn require_majority(&self) -> Result<(), OperatorError> {
        if self.cluster.barrier().await == Freshness::Stale {
            return Err(OperatorError::NoMajority);
        }
        Ok(())
    }

    /// Proposes an operator's command and waits for its outcome. A refusal by the state machine is returned as an error.
    async fn manage(&self, command: &Command<'_>) -> Result<(), OperatorError> {
        match self.propose(command).await? {
            Outcome::Refused(refusal) => Err(OperatorError::Refused(refusal)),
            _ => Ok(()),
        }
    }
}

/// Handles an operator's requests about accounts, invitations, the policy and the ways to log in.
pub(crate) struct Operator<'a> {
    backend: &'a Backend<RealCluster>,
    client_link: String,
}

impl Operator<'_> {
    /// Carries out `action`, and returns its answer as JSON. The type of the answer depends on the [`Action`].
    ///
    /// # Errors
    /// There is no majority, the request names something that does not exist, or a rule forbids it.
    pub(crate) async fn handle(&self, action: Action) -> Result<Value, OperatorError> {
        fn json(answer: impl Serialize) -> Value {
            serde_json::to_value(answer).expect("plain structs have a JSON form")
        }

        self.backend.require_majority().await?;
        Ok(match action {
            Action::RevokeAll { keep_passwords } => json(self.revoke_all(keep_passwords).await?),
            Action::SignIn { request } => json(Box::pin(self.sign_in(*request)).await),
            Action::Simulate { encoded } => json(self.simulate(&encoded).await?),
            Action::ListAccounts { pattern, skip } => json(self.accounts(&pattern, skip).await?),
            Action::ShowAccount { account } => json(self.account(&account).await?),
            Action::FindDeletedAccount { account } => json(self.deleted_person(account).await?),
            Action::AddAccount(new) => json(self.add_account(new).await?),
            Action::Administer(request) => json(self.request(request).await?),
            Action::Rename { user, ref username, ref name } => {
                json(self.request(request::Rename { user, username, name, seq: 0 }).await?)
            }
            Action::Reset { account, valid_s } => json(self.reset(&account, valid_s).await?),
            Action::TemporaryPassword { account } => json(self.temporary_password(&account).await?),
            Action::Invite { uses, valid_s, rooms, label } => json(self.invite(uses, valid_s, rooms, &label).await?),
            Action::SetUp { valid_s } => json(self.set_up(&self.new_code()?, valid_s).await?),
            Action::ListInvitations { skip } => json(self.invitations(skip).await?),
            Action::Revoke { ref digest } => {
                json(self.request(request::Invite { digest, ..Default::default() }).await?)
            }
            Action::ShowDateJump => json(self.date_jump().await?),
            Action::ConfirmDate { time_ms } => json(self.confirm_date(time_ms).await?),
            Action::Rooms => json(self.rooms().await?),
            Action::Policy(request) => {
                let now_ms = self.backend.cluster.now_ms();
                json(self.query(move |reader| super::policy::read(reader, &request, now_ms)).await?)
            }
            Action::SetPolicy(request) => json(self.request(request).await?),
            Action::SetMeetingUrl { ref url } => json(self.request(request::SetMeetingUrl { url, seq: 0 }).await?),
            Action::Audit { before } => {
                let (rows, _) = self.query(move |reader| reader.audit_log(before, PAGE_ROWS_MAX)).await?;
                json(Vec::from_iter(rows.iter().map(render::audit_entry)).to_twin())
            }
        })
    }

    async fn revoke_all(&self, keep_passwords: bool) -> Result<(), OperatorError> {
        self.backend.manage(&Command::RevokeAll { keep_passwords }).await?;
        // A thief may have the key that encrypts TOTP secrets. The next enrolment generates a new key.
        self.sources().records.revoke(RecordId::FactorKey).await?;
        tracing::warn!(keep_passwords, "an operator has revoked all credentials");
        Ok(())
    }

    async fn simulate(&self, encoded: &[u8]) -> Result<(), OperatorError> {
        let command = wire::replication::decode(encoded).ok().filter(|_| node_base::trace_hooks::is_hooked());
        self.backend.propose(&command.ok_or(OperatorError::Refused(Refusal::Malformed))?).await?;
        Ok(())
    }

    async fn rooms(&self) -> Result<Rooms, OperatorError> {
        let (rooms, _) = self.query(|reader| reader.all_rooms(0, &Pattern::parse(""), 0, usize::MAX)).await?;
        Ok(Rooms(rooms.iter().map(|listed| (listed.id, render::room(&listed.room).to_twin())).collect()))
    }

    async fn query<T: Send + 'static>(
        &self,
        query: impl FnOnce(&StateReader) -> Result<T, QueryError> + Send + 'static,
    ) -> Result<T, OperatorError> {
        Ok(self.backend.queries.run(query).await?)
    }

    /// Commits an op with an operator's authority, and waits until queries on this node see its effect. The wait is needed
    /// because a follower learns the outcome of a write before it has applied the log entry.
    async fn write(&self, op: EncodedOp) -> Result<(), OperatorError> {
        self.backend.manage(&op.command(Auth::Operator)).await?;
        // The barrier's result is ignored, because the write has succeeded even if the majority has been lost since.
        self.backend.cluster.barrier().await;
        Ok(())
    }

    /// Validates and commits a request of the client protocol that an administrator could also send.
    async fn request(&self, request: impl Prepare) -> Result<(), OperatorError> {
        self.write(request.prepare()?).await
    }

    /// Generates a random code for a link or a bot token, in lowercase base32.
    fn new_code(&self) -> Result<Secret, OperatorError> {
        random_code(self.backend.entropy).map(Secret).map_err(OperatorError::NoRandomness)
    }
}
