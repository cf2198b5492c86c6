//! The results of the reads of administration (docs/adr/0049). Texts in them are not sanitized.

use i18n::{Text, text, tr, tr_plural};
use serde::{Deserialize, Serialize};
pub use wire::v2::admin::{
    AdminAct, BackupState, OwnedAccountInfo as AccountInfo, OwnedAuditEntry as AuditEntry, OwnedFinding as Finding,
    OwnedInvitation as Invitation, OwnedNodeHealth as NodeHealth, OwnedReport as Report, Setting, Severity, SignupMode,
    shortens_retention,
};
pub use wire::v2::reply::{OwnedAbout as About, OwnedHealth as Health, OwnedPolicy as Policy};
use wire::v2::room::Act;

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
    (policy.signup == SignupMode::Closed.number()).then(|| text!("Sign-up is closed, so invitations do not work.").tr())
}

/// What an administrator must know about the copy in a report, as sentences.
#[must_use]
pub fn report_notes(report: &Report) -> Vec<String> {
    let username = &report.person.username;
    let mut notes = Vec::new();
    if !report.webhook.is_empty() {
        notes.push(tr!(
            "This is from the webhook “{webhook}”, which @{username} added.",
            webhook = report.webhook,
            username
        ));
    }
    if report.forwarded {
        notes.push(tr!("@{username} forwarded this message. Somebody else may have written it.", username));
    }
    match Act::from_number(report.act) {
        Some(Act::SetTopic) => notes.push(tr!("This is a topic that @{username} gave the room.", username)),
        Some(_) => notes.push(tr!("This is a name that @{username} gave the room.", username)),
        None => {}
    }
    if report.edited {
        notes.push(tr!("The message was edited before it was reported. Earlier texts are not kept."));
    }
    if report.deleted && report.text.is_empty() {
        notes.push(tr!("The message was deleted before it was reported."));
    } else if report.deleted {
        notes.push(tr!("The message has been deleted since."));
    }
    notes
}

/// Tells somebody who reports the only administrator that nobody will read it.
pub const SOLE_ADMIN_WARNING: Text = text!(
    "This person is the only administrator, and cannot see reports about themselves. \
    Nobody will read yours until there is another one, so tell somebody you trust."
);

/// Why a new password is too short for [`Setting::PasswordLength`], if it is. Each Unicode code point counts as one.
#[must_use]
pub fn password_too_short(typed: &str, length_min: u64) -> Option<String> {
    let length = zeroize::Zeroizing::new(wire::names::nfc(typed)).chars().count() as u64;
    (length < length_min).then(|| {
        tr_plural!(
            length_min,
            "Use at least {count} character. A few words make a good password.",
            "Use at least {count} characters. A few words make a good password."
        )
    })
}
