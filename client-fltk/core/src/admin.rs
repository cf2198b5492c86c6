//! The results of the reads of administration (docs/adr/0049). Texts in them are not sanitized.

use serde::{Deserialize, Serialize};
pub use wire::v2::admin::{
    AdminAct, OwnedAccountInfo as AccountInfo, OwnedAuditEntry as AuditEntry, OwnedInvitation as Invitation,
    OwnedNodeHealth as NodeHealth, OwnedReport as Report, Setting, SignupMode, shortens_retention,
};
pub use wire::v2::reply::{OwnedHealth as Health, OwnedPolicy as Policy};

/// Part of a list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Page<T> {
    /// Items, in the order that the query names.
    pub items: Vec<T>,
    /// True if more items follow.
    pub more: bool,
    /// True if no majority of the nodes confirmed the answer, which may be outdated then.
    pub stale: bool,
}

impl<T> Page<T> {
    pub(crate) fn of<'a, W>(items: &'a [W], more: bool, stale: bool) -> Self
    where
        T: From<&'a W>,
    {
        Self { items: items.iter().map(T::from).collect(), more, stale }
    }
}

/// Warning for whoever creates an invitation, if sign-up is closed.
#[must_use]
pub fn invitation_warning(policy: &Policy) -> Option<&'static str> {
    (policy.signup == SignupMode::Closed.number()).then_some("Sign-up is closed, so invitations do not work.")
}
