//! An operator's invitations and password reset links, and the link that creates the first administrator.

use std::path::Path;

use admin_cli::Link;
use chat_state::features::admin::invitations::code_digest;
use chat_state::features::admin::{Invite, SetUp};
use chat_state::features::rooms::settings::Settings;
use chat_state::features::signup::{Register, Signup};
use chat_state::op::{EncodedOp, Prepare as _};
use node_base::program::NODE;
use node_storage::query::admin::ListedInvitation;
use wire::names::search_key;
use wire::replication::op::Auth;
use wire::v2::admin::OwnedInvitation;
use wire::v2::owned::Twin as _;
use wire::v2::request;

use super::protocol::Secret;
use super::{Operator, PAGE_ROWS_MAX, WEEK_S};
use crate::config::resolved::admin_password;
use crate::service::backend::Cluster as _;
use crate::service::v2::render;

/// Name of the room that a new cluster has.
const DEFAULT_ROOM: &str = "General";

impl Operator<'_> {
    /// Sets up a cluster that has never had an account; `None` for any other.
    /// With a `password_file`, it uses the link for the account `admin`.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn first_run(&self, password_file: Option<&Path>) -> Result<Option<Link>, String> {
        if self.query(|reader| reader.has_accounts()).await? {
            return Ok(None);
        }
        let code = self.new_code()?;
        let link = self.set_up(&code, WEEK_S).await?;
        let Some(file) = password_file else { return Ok(Some(link)) };
        let hash = self.hash(Secret(admin_password(file).map_err(|error| error.to_string())?).digest()).await?;
        let register =
            |signup: Signup<'_>| EncodedOp::new(&Register { signup, invitation: Some(code_digest(&code.0)) });
        self.backend.manage(&Signup::with_keys_in("admin", "admin", &hash, register).command(Auth::Anonymous)).await?;
        self.backend.require_majority().await?;
        tracing::info!("created the account admin, with the password in --admin-password-file");
        Ok(None)
    }

    pub(super) async fn set_up(&self, code: &Secret, valid_s: u64) -> Result<Link, String> {
        let name = DEFAULT_ROOM;
        let search = &search_key(DEFAULT_ROOM);
        let room = Settings { name, search, topic: "", public: true, history: true, announce: false, archived: false };
        let op = SetUp { digest: code_digest(&code.0), valid_ms: valid_s.saturating_mul(1000), room };
        self.store_link(code, EncodedOp::new(&op)).await
    }

    pub(super) async fn invite(
        &self,
        uses: u64,
        valid_s: u64,
        conversations: Vec<u64>,
        label: &str,
    ) -> Result<Link, String> {
        if uses == 0 {
            return Err("an invitation has at least one use".to_owned());
        }
        let code = self.new_code()?;
        let valid_ms = valid_s.saturating_mul(1000);
        let request =
            request::Invite { digest: &code.digest().0, uses, valid_ms, conversations, label, ..Default::default() };
        self.store_link(&code, request.prepare().map_err(|invalid| invalid.text)?).await
    }

    pub(super) async fn reset_link(&self, code: &Secret, user: u64, valid_s: u64) -> Result<Link, String> {
        let digest = code_digest(&code.0);
        let valid_ms = valid_s.saturating_mul(1000);
        self.store_link(
            code,
            EncodedOp::new(&Invite { digest, uses: 1, valid_ms, rooms: Vec::new(), user, label: String::new() }),
        )
        .await
    }

    /// Applies the op that stores the link with this code. The link is read back, because the entry's time sets its expiry.
    pub(super) async fn store_link(&self, code: &Secret, op: EncodedOp) -> Result<Link, String> {
        self.write(op).await?;
        let digest = code_digest(&code.0);
        let stored = self.query(move |reader| reader.valid_invitation(&digest, 0)).await?;
        let ListedInvitation { digest, invitation, .. } =
            stored.ok_or(format!("the new link cannot be read back; check `{NODE} status`, and make another"))?;
        Ok(Link { link: format!("{}/{}", self.client_link, code.0), digest, expires_ms: invitation.expires_ms })
    }

    pub(super) async fn invitations(&self, skip: u64) -> Result<Vec<OwnedInvitation>, String> {
        let now_ms = self.backend.cluster.now_ms();
        let (page, _) = self.query(move |reader| reader.invitations(now_ms, skip, PAGE_ROWS_MAX)).await?;
        Ok(Vec::from_iter(page.iter().map(render::invitation)).to_twin())
    }
}
