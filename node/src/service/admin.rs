//! The service as an operator uses it: login statistics, reloaded settings, and administration without a password.
//!
//! * [`protocol`]: the requests.
//! * [`accounts`], [`invitations`]: their handlers, which propose the same ops as an administrator's requests.
//! * [`sources`]: the directory, the provider and second factors.
//! * [`import`]: the batches of `node import`.

mod accounts;
pub mod import;
mod invitations;
pub mod protocol;
mod sources;

use admin_cli::Rooms;
use chat_state::op::{EncodedOp, Prepare};
use node_base::fairness::rate::Rates;
use node_base::program::NODE;
use node_consensus::raft::io::propose::ProposeError;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::{QueryError, StateReader};
use serde::Serialize;
use serde_json::Value;
use wire::limits::INVITATIONS_MAX;
use wire::names::Pattern;
use wire::replication::command::{AdminRefusal, Command, Outcome, Refusal, RoomRefusal};
use wire::replication::op::Auth;
use wire::v2::owned::Twin as _;
use wire::v2::request;

use self::protocol::{Action, Secret};
use super::auth::sources::FactorKey;
use super::backend::{Backend, Cluster};
use super::v2::render;
use super::{LoginFailureCounts, RealCluster};
use crate::service::auth::codes::random_code;

/// Rows of a list in one answer, which then stays far below the size limit of the admin socket.
const PAGE_ROWS_MAX: usize = 1000;

/// Validity of the link for the first administrator, and of those for accounts without a password, in seconds.
pub(crate) const WEEK_S: u64 = 7 * 24 * 60 * 60;

/// The running service, for reports and commands of an operator.
#[derive(Debug)]
pub struct AdminHandle(pub(crate) Backend<RealCluster>);

impl AdminHandle {
    /// Counts of wrong passwords and refused attempts.
    pub(crate) fn login_failures(&self) -> LoginFailureCounts {
        self.0.login_throttle.counts()
    }

    /// Recent failures of the directory and the provider.
    pub(crate) fn source_warnings(&self) -> Vec<String> {
        self.0.cluster.sources.warnings()
    }

    /// Replaces the rate limits.
    pub(crate) fn set_rates(&self, rates: Rates) {
        self.0.rate_limits.set_rates(rates);
    }

    /// The handler of an operator's requests. The links that it makes are `client_link`, a slash and a code.
    pub(crate) fn operator(&self, client_link: String) -> Operator<'_> {
        Operator { backend: &self.0, client_link }
    }
}

impl<C: Cluster> Backend<C> {
    /// Counts the devices that are logged in, over all accounts. With `confirm` they are logged out.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn log_out_all(&self, confirm: bool) -> Result<u64, String> {
        self.require_majority().await?;
        let devices = self.queries.run(|reader| reader.logged_in_devices()).await.map_err(|error| error.to_string())?;
        if confirm {
            self.manage(&Command::LogOutAll).await?;
            tracing::warn!(devices, "an operator has logged out all devices");
        }
        Ok(devices)
    }

    async fn require_majority(&self) -> Result<(), String> {
        if self.cluster.barrier().await == Freshness::Stale {
            return Err(format!("this command needs a majority of the servers: see `{NODE} status`"));
        }
        Ok(())
    }

    async fn manage(&self, command: &Command<'_>) -> Result<(), String> {
        match self.propose(command).await {
            Ok(Outcome::Refused(refusal)) => Err(format!("nothing was changed: {}", explain(&refusal))),
            Ok(_) => Ok(()),
            Err(error @ (ProposeError::Unknown { .. } | ProposeError::Stopping)) => {
                Err(format!("{error}; `{NODE} audit` on a running server shows whether the change was made"))
            }
            Err(error) => Err(format!("nothing was changed: {error}")),
        }
    }
}

/// The reason for a refusal, with what an operator can do about it. The texts for clients address a user instead.
fn explain(refusal: &Refusal) -> String {
    let text = match refusal {
        Refusal::NameTaken => "another account has this name or a similar one, or had it until recently",
        Refusal::Admin(AdminRefusal::LastAdmin) => "this is the last administrator; promote another account first",
        // Of an operator's ops, only `SetUp` is refused so.
        Refusal::Admin(AdminRefusal::NeedsAdmin) => {
            return format!("the cluster already has an administrator; `{NODE} account promote NAME` adds another");
        }
        Refusal::Admin(AdminRefusal::IsBot) => {
            return format!(
                "a bot has no password and cannot be an administrator; `{NODE} account reset` replaces its token"
            );
        }
        Refusal::Admin(AdminRefusal::DefaultRoomPrivate) => "the default room must be public",
        Refusal::Admin(AdminRefusal::TooManyInvitations) => {
            return format!("there are {INVITATIONS_MAX} invitations; revoke some first");
        }
        Refusal::Admin(AdminRefusal::IsExternal) => {
            return format!(
                "this account has no password here; see `{NODE} account login-link` and `{NODE} account unlink`"
            );
        }
        Refusal::Admin(AdminRefusal::IdentityTaken) => {
            "another account is linked to this person; unlink or delete it first"
        }
        Refusal::Admin(AdminRefusal::LastLocalAdmin) => {
            "one administrator must keep a local account, for when the source is down"
        }
        Refusal::Admin(AdminRefusal::Suspended) => "the account is suspended",
        Refusal::Room(RoomRefusal::Archived) => "the room is archived",
        // The others need a concurrent change, or a request that no command sends.
        other => return format!("the cluster refused it ({other:?})"),
    };
    text.to_owned()
}

/// Handles an operator's requests. Each error is a message for the operator.
pub(crate) struct Operator<'a> {
    backend: &'a Backend<RealCluster>,
    client_link: String,
}

impl Operator<'_> {
    /// Carries out a request, and returns the answer that [`Action`] names.
    ///
    /// # Errors
    /// There is no majority, the request names something that does not exist, or a rule forbids it.
    pub(crate) async fn handle(&self, action: Action) -> Result<Value, String> {
        fn json(answer: impl Serialize) -> Value {
            serde_json::to_value(answer).expect("plain structs have a JSON form")
        }
        self.backend.require_majority().await?;
        Ok(match action {
            Action::RevokeAll { keep_passwords } => {
                self.backend.manage(&Command::RevokeAll { keep_passwords }).await?;
                self.replace::<FactorKey>(None).await?;
                tracing::warn!(keep_passwords, "an operator has revoked all credentials");
                Value::Null
            }
            Action::SignIn { request } => json(Box::pin(self.sign_in(*request)).await),
            Action::ListAccounts { pattern, skip } => json(self.accounts(&pattern, skip).await?),
            Action::ShowAccount { account } => json(self.account(&account).await?),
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
            Action::Rooms => {
                let (rooms, _) = self.query(|reader| reader.all_rooms(0, &Pattern::parse(""), 0, usize::MAX)).await?;
                json(Rooms(rooms.iter().map(|listed| (listed.id, render::room(&listed.room).to_twin())).collect()))
            }
            Action::Policy(request) => {
                let now_ms = self.backend.cluster.now_ms();
                json(self.query(move |reader| super::policy::read(reader, &request, now_ms)).await?)
            }
            Action::SetPolicy(request) => json(self.request(request).await?),
            Action::Audit { before } => {
                let (rows, _) = self.query(move |reader| reader.audit_log(before, PAGE_ROWS_MAX)).await?;
                json(Vec::from_iter(rows.iter().map(render::audit_entry)).to_twin())
            }
        })
    }

    async fn query<T: Send + 'static>(
        &self,
        query: impl FnOnce(&StateReader) -> Result<T, QueryError> + Send + 'static,
    ) -> Result<T, String> {
        self.backend.queries.run(query).await.map_err(|error| error.to_string())
    }

    /// Applies an op, and waits until queries see it. A follower learns the outcome before it has applied the entry.
    async fn write(&self, op: EncodedOp) -> Result<(), String> {
        self.backend.manage(&op.command(Auth::Operator)).await?;
        // The write has succeeded even if the majority is gone by now.
        self.backend.cluster.barrier().await;
        Ok(())
    }

    /// Applies the request of an administrator.
    async fn request(&self, request: impl Prepare) -> Result<(), String> {
        self.write(request.prepare().map_err(|invalid| invalid.text)?).await
    }

    /// A random code or token, in lowercase base32.
    fn new_code(&self) -> Result<Secret, String> {
        random_code(self.backend.entropy).map(Secret).map_err(|error| error.to_string())
    }
}
