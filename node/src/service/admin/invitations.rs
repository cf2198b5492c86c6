//! An operator's invitations and password reset links, and the link that creates the first administrator.

use chat_state::features::admin::invitations::code_digest;
use chat_state::features::admin::{Invite, SetUp};
use chat_state::features::rooms::settings::Settings;
use chat_state::op::{EncodedOp, Op as _};
use data_encoding::HEXLOWER;
use wire::limits::{INVITATION_ROOMS_MAX, INVITATION_USES_MAX};
use wire::names::search_key;

use super::protocol::{Invitation, Invitations, NewInvitation, Secret};
use super::{Operator, PAGE_ROWS_MAX, Rooms, WEEK_S};
use crate::service::backend::Cluster as _;
use crate::storage::query::admin::ListedInvitation;

/// Name of the room that a new cluster has.
const DEFAULT_ROOM: &str = "General";

/// Hexadecimal digits of a digest that identify an invitation. 48 bits keep a collision unlikely among a million links.
const ID_DIGITS: usize = 8;

fn describe(ListedInvitation { digest, by, person, invitation }: ListedInvitation, rooms: &Rooms) -> Invitation {
    Invitation {
        id: digest[..ID_DIGITS].to_owned(),
        by: by.map(|by| by.username),
        resets: person.map(|person| person.username),
        admin: invitation.admin,
        uses: invitation.uses,
        expires_ms: invitation.expires_ms,
        rooms: invitation.rooms.iter().filter_map(|&id| rooms.name(id)).collect(),
    }
}

impl Operator<'_> {
    /// Sets up a cluster that has never had an account; `None` for any other.
    ///
    /// # Errors
    /// An error message for the operator.
    pub(crate) async fn first_run(&self) -> Result<Option<NewInvitation>, String> {
        if self.query(|reader| reader.has_accounts()).await? {
            return Ok(None);
        }
        self.set_up(WEEK_S).await.map(Some)
    }

    pub(super) async fn set_up(&self, valid_s: u64) -> Result<NewInvitation, String> {
        let (code, name, search) = (self.new_code()?, DEFAULT_ROOM, &search_key(DEFAULT_ROOM));
        let room = Settings { name, search, topic: "", public: true, history: true, announce: false, archived: false };
        let op = SetUp { digest: code_digest(&code.0), valid_ms: valid_s.saturating_mul(1000), room };
        self.store_link(&code, EncodedOp::new(&op)).await
    }

    pub(super) async fn invite(&self, uses: u64, valid_s: u64, rooms: &[String]) -> Result<NewInvitation, String> {
        let (code, all) = (self.new_code()?, self.rooms().await?);
        let rooms = rooms.iter().map(|room| Ok(all.find(room)?.id)).collect::<Result<_, String>>()?;
        let op = Invite { digest: code_digest(&code.0), uses, valid_ms: valid_s.saturating_mul(1000), rooms, user: 0 };
        if uses == 0 || !op.validate() {
            return Err(format!(
                "an invitation has 1 to {INVITATION_USES_MAX} uses and at most {INVITATION_ROOMS_MAX} rooms, and is valid for up to 90 days"
            ));
        }
        self.store_link(&code, EncodedOp::new(&op)).await
    }

    pub(super) async fn reset_link(&self, code: &Secret, user: u64, valid_s: u64) -> Result<NewInvitation, String> {
        let (digest, valid_ms) = (code_digest(&code.0), valid_s.saturating_mul(1000));
        self.store_link(code, EncodedOp::new(&Invite { digest, uses: 1, valid_ms, rooms: Vec::new(), user })).await
    }

    /// Applies the op that stores the link with this code. The link is read back, because the entry's time sets its expiry.
    async fn store_link(&self, code: &Secret, op: EncodedOp) -> Result<NewInvitation, String> {
        self.write(op).await?;
        let digest = code_digest(&code.0);
        let stored = self.query(move |reader| reader.valid_invitation(&digest, 0)).await?;
        let invitation = describe(
            stored.ok_or("the new link cannot be read back; check `node status`, and make another")?,
            &self.rooms().await?,
        );
        Ok(NewInvitation { link: Secret(format!("{}/{}", self.client_link, code.0)), invitation })
    }

    pub(super) async fn invitations(&self, skip: u64) -> Result<Invitations, String> {
        let (now_ms, rooms) = (self.backend.cluster.now_ms(), self.rooms().await?);
        let (page, more) = self.query(move |reader| reader.invitations(now_ms, skip, PAGE_ROWS_MAX)).await?;
        Ok(Invitations { invitations: page.into_iter().map(|listed| describe(listed, &rooms)).collect(), more })
    }

    pub(super) async fn revoke(&self, id: &str) -> Result<Invitation, String> {
        // Expired ones count too, because this node's clock may be ahead of the leader's.
        let (all, _) = self.query(|reader| reader.invitations(0, 0, usize::MAX)).await?;
        let found = all.into_iter().find(|listed| id.len() >= ID_DIGITS && listed.digest.starts_with(id));
        let found = found.ok_or_else(|| format!("no invitation has the id {id}; `node invite list` shows the ids"))?;
        let digest = HEXLOWER.decode(found.digest.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
        let digest = digest.expect("the query has encoded 32 bytes");
        let revoked = describe(found, &self.rooms().await?);
        self.write(EncodedOp::new(&Invite { digest, uses: 0, valid_ms: 0, rooms: Vec::new(), user: 0 })).await?;
        Ok(revoked)
    }
}
