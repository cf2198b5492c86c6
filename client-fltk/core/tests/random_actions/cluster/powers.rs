//! The rule that every use of an administrator's powers needs a recent password.

use client_core::command::Password;
use client_core::model::Role;
use wire::v2::{Code, Request};

use super::Cluster;

/// The password of every account.
pub(crate) const PASSWORD: &str = "right";

/// Number of uses of an administrator's powers after which the password is no longer recent. The cluster has no clock.
const USES_PER_PASSWORD: u32 = 3;

impl Cluster {
    pub(super) fn reauthenticate(&mut self, digest: &str) -> Result<(), Code> {
        if digest != Password::of(PASSWORD).wire() {
            return Err(Code::WrongPassword);
        }
        self.uses_of_powers_left = USES_PER_PASSWORD;
        Ok(())
    }

    /// Refuses a request that uses an administrator's powers without a recent password.
    pub(super) fn check_password(&mut self, request: &Request<'_>) -> Result<(), Code> {
        if self.account.admin && self.uses_powers(request) {
            self.uses_of_powers_left = self.uses_of_powers_left.checked_sub(1).ok_or(Code::PasswordNeeded)?;
        }
        Ok(())
    }

    fn uses_powers(&self, request: &Request<'_>) -> bool {
        let is_foreign = |id| self.conversations.get(&id).is_some_and(|room| room.role(self.me()) != Role::Owner);
        match request {
            Request::Administer(_)
            | Request::SetPolicy(_)
            | Request::SetAlarms(_)
            | Request::SetMeetingUrl(_)
            | Request::Bot(_)
            | Request::Board(_)
            | Request::Rename(_)
            | Request::Backup(_)
            | Request::Reports(_) => true,
            Request::Invite(invite) => invite.uses != 0 || invite.user != 0,
            Request::SetPicture(change) => change.user != 0 || is_foreign(change.conversation),
            Request::Configure(change) => is_foreign(change.conversation),
            Request::SetRole(change) => {
                let is_ordinary = !change.demote && change.role == Role::Member.number();
                let is_leaving = change.users.is_empty() && change.role == Role::Out.number();
                is_foreign(change.conversation) && !is_ordinary && !is_leaving
            }
            _ => false,
        }
    }
}
