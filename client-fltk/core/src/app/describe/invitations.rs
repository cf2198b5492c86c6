//! Checks whether this device can use the code in a link.

use wire::v2::Code;

use crate::admin::Invitation;
use crate::app::base::Outcome;
use crate::app::strings;
use crate::command::{Answer, Failure};
use crate::model::{LinkState, Model};

/// Why the code of a link cannot be used. Both variants hold the explanation.
pub(in crate::app) enum Unusable {
    /// The code will never work on this device.
    Invalid(String),
    /// No server has answered.
    Unchecked(String),
}

/// Returns the link that a lookup has found, if this device can use it. A device that is logged in, or holds messages, can use
/// only its account's own links, and invitations to rooms.
pub(in crate::app) fn usable(lookup: Outcome, model: &Model) -> Result<Box<Invitation>, Unusable> {
    let invitation = match lookup {
        Ok(Answer::Invitation(invitation)) => invitation,
        Ok(_) => return Err(Unusable::Invalid(strings::INVALID_LINK.to_string())),
        Err(Failure::Refused(refusal)) if refusal.code == Code::BadInvitation => {
            return Err(Unusable::Invalid(strings::INVALID_LINK.to_string()));
        }
        Err(failure) => {
            return Err(Unusable::Unchecked(strings::link_unchecked(&strings::error(&failure.to_string()))));
        }
    };
    let Some(own) = &model.account else { return Ok(invitation) };
    let is_own = invitation.person.as_ref().is_some_and(|person| person.user == own.user);
    let is_logged_out = own.revoked || matches!(model.link.state, LinkState::LogInNeeded { .. });
    if is_own || has_rooms(&invitation) || (is_logged_out && model.is_empty()) {
        return Ok(invitation);
    }
    let why = if is_logged_out { strings::link_on_used_device } else { strings::link_for_other_account };
    Err(Unusable::Invalid(why(&own.username)))
}

/// Whether an invitation adds its user to rooms.
pub(in crate::app) fn has_rooms(invitation: &Invitation) -> bool {
    !invitation.admin && invitation.room_names.iter().any(|name| !name.is_empty())
}
