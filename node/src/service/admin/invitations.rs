//! Creates and lists invitations and password reset links for an operator, and sets up the first administrator.

use std::path::Path;

use admin_cli::Link;
use chat_state::features::admin::invitations::code_digest;
use chat_state::features::admin::{Invite, SetUp};
use chat_state::features::rooms::settings::Settings;
use chat_state::features::signup::{Register, Signup};
use chat_state::op::{EncodedOp, Prepare as _};
use node_storage::query::admin::ListedInvitation;
use wire::names::search_key;
use wire::replication::op::Auth;
use wire::v2::admin::OwnedInvitation;
use wire::v2::owned::Twin as _;
use wire::v2::request;

use super::error::OperatorError;
use super::protocol::Secret;
use super::{Operator, PAGE_ROWS_MAX, WEEK_S};
use crate::config::resolved::admin_password;
use crate::service::backend::Cluster as _;
use crate::service::v2::render;

/// Name of the public room that is created when a new cluster is set up.
const DEFAULT_ROOM: &str = "General";

impl Operator<'_> {
    /// Sets up a cluster that has never had an account, and returns the link that creates its first administrator.
    ///
    /// With a `password_file`, this function uses the link itself to create the account `admin`, and returns `None`. It also
    /// returns `None`, and changes nothing, if the cluster has had an account before.
    ///
    /// # Errors
    /// A query or a write fails, or the password file is unreadable or its password is too short.
    pub(crate) async fn first_run(&self, password_file: Option<&Path>) -> Result<Option<Link>, OperatorError> {
        if self.query(|reader| reader.has_accounts()).await? {
            return Ok(None);
        }

        let code = self.new_code()?;
        let link = self.set_up(&code, WEEK_S).await?;
        let Some(file) = password_file else { return Ok(Some(link)) };

        let password = Secret(admin_password(file).map_err(OperatorError::AdminPasswordFile)?);
        let hash = self.hash(password.digest()).await?;
        let register =
            |signup: Signup<'_>| EncodedOp::new(&Register { signup, invitation: Some(code_digest(&code.0)) });
        self.backend
            .manage(&Signup::with_keys_in("admin", "admin", hash.as_deref(), register).command(Auth::Anonymous))
            .await?;
        self.backend.require_majority().await?;
        tracing::info!("created the account admin, with the password in --admin-password-file");
        Ok(None)
    }

    /// Stores the invitation with which the first administrator signs up. It is valid for `valid_s` seconds.
    pub(super) async fn set_up(&self, code: &Secret, valid_s: u64) -> Result<Link, OperatorError> {
        let room = Settings {
            name: DEFAULT_ROOM,
            search: &search_key(DEFAULT_ROOM),
            topic: "",
            public: true,
            history: true,
            announce: false,
            archived: false,
        };
        let op = SetUp { digest: code_digest(&code.0), valid_ms: valid_s.saturating_mul(1000), room };
        self.store_link(code, EncodedOp::new(&op)).await
    }

    /// Creates an invitation for `uses` new accounts, which join the rooms with the ids in `conversations`.
    pub(super) async fn invite(
        &self,
        uses: u64,
        valid_s: u64,
        conversations: Vec<u64>,
        label: &str,
    ) -> Result<Link, OperatorError> {
        if uses == 0 {
            return Err(OperatorError::InvitationWithoutUses);
        }

        let code = self.new_code()?;
        let valid_ms = valid_s.saturating_mul(1000);
        let request =
            request::Invite { digest: &code.digest().0, uses, valid_ms, conversations, label, ..Default::default() };
        self.store_link(&code, request.prepare()?).await
    }

    /// Stores a password reset link for the account `user`. It can be used once, within `valid_s` seconds.
    pub(super) async fn reset_link(&self, code: &Secret, user: u64, valid_s: u64) -> Result<Link, OperatorError> {
        let digest = code_digest(&code.0);
        let valid_ms = valid_s.saturating_mul(1000);
        let op = Invite { digest, uses: 1, valid_ms, rooms: Vec::new(), user, label: String::new() };
        self.store_link(code, EncodedOp::new(&op)).await
    }

    /// Commits `op`, which must store a link under the digest of `code`, and returns the complete link.
    ///
    /// The stored link is read back, because its expiry is computed from the timestamp of the log entry.
    pub(super) async fn store_link(&self, code: &Secret, op: EncodedOp) -> Result<Link, OperatorError> {
        self.write(op).await?;
        let digest = code_digest(&code.0);
        let stored = self.query(move |reader| reader.valid_invitation(&digest, 0)).await?;
        let ListedInvitation { digest, invitation, .. } = stored.ok_or(OperatorError::LinkNotReadable)?;
        Ok(Link { link: format!("{}/{}", self.client_link, code.0), digest, expires_ms: invitation.expires_ms })
    }

    /// Returns one page of the invitations and password reset links, after skipping the first `skip`.
    pub(super) async fn invitations(&self, skip: u64) -> Result<Vec<OwnedInvitation>, OperatorError> {
        let now_ms = self.backend.cluster.now_ms();
        let (page, _) = self.query(move |reader| reader.invitations(now_ms, skip, PAGE_ROWS_MAX)).await?;
        Ok(Vec::from_iter(page.iter().map(render::invitation)).to_twin())
    }
}
