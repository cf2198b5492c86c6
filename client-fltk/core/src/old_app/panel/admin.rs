//! Screens and writes of administration, and of what it offers to every user: blocks, reports, and a room's retention and webhooks.

use std::fmt;

use crate::admin::{AccountInfo, AuditEntry, Health, Invitation, Policy, Report, Setting};
use crate::command::ListedRoom;
use crate::model::{Person, Text};
use crate::secret::Secret;

/// Default number of uses of an invitation: a class, and a few who need a second attempt.
pub(super) const USES_DEFAULT: u64 = 40;

/// Default validity of an invitation in days, so that somebody who misses a lesson can still join.
pub(super) const DAYS_DEFAULT: u64 = 7;

/// Content of [`Screen::Admin`](super::Screen::Admin).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AdminScreen {
    /// Links to the other screens.
    Home,
    /// Search for accounts.
    People,
    /// One account, with its actions.
    Account(Box<AccountInfo>),
    /// Form for the names of an account, or else for that of the organisation.
    Rename(Option<Person>),
    /// Form for a new bot.
    NewBot,
    /// Form for a new webhook in the open room.
    NewWebhook,
    /// Invitations and reset links that can still be used.
    Invitations,
    /// Form for a new invitation.
    NewInvitation,
    /// One invitation or reset link.
    Invitation(Box<Invitation>),
    /// A link or token to pass on.
    Secret(Box<SecretView>),
    /// All rooms, also private and archived ones.
    Rooms,
    /// One room, with its actions.
    Room(ListedRoom),
    /// Settings of the cluster.
    Policy,
    /// Choice of the room that new accounts join.
    DefaultRoom,
    /// Form for a number of days.
    Period(Period),
    /// Open reports.
    Reports,
    /// One report, with its actions.
    Report(Box<Report>),
    /// The audit log.
    Audit,
    /// State of the servers.
    Health,
    /// Confirmation of an action.
    Confirm(Action),
    /// People whom the user has blocked.
    Blocked,
    /// The form that reports something.
    NewReport(Reportable),
    /// Receipt for a report about the user with this id.
    Reported(u64),
    /// Warning that the user's password was reset with a link at this time, in Unix milliseconds.
    PasswordReset(u64),
}

/// What a user reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reportable {
    /// The message with this number in the open conversation.
    Message(u64),
    /// The open room.
    Room,
    /// The user with this id.
    Person(u64),
}

impl AdminScreen {
    /// Whether the screen needs a fresh [`App::policy`](crate::old_app::App::policy) besides its list.
    pub(super) fn needs_policy(&self) -> bool {
        match self {
            Self::Home | Self::Invitations | Self::NewInvitation | Self::Period(_) | Self::NewReport(_) => true,
            Self::People
            | Self::Account(_)
            | Self::Rename(_)
            | Self::NewBot
            | Self::NewWebhook
            | Self::Invitation(_)
            | Self::Secret(_)
            | Self::Rooms
            | Self::Room(_)
            | Self::Policy
            | Self::DefaultRoom
            | Self::Reports
            | Self::Report(_)
            | Self::Audit
            | Self::Health
            | Self::Confirm(_)
            | Self::Blocked
            | Self::Reported(_)
            | Self::PasswordReset(_) => false,
        }
    }

    /// Whether the screen belongs to the open room.
    pub(super) fn is_of_chat(&self) -> bool {
        matches!(
            self,
            Self::NewWebhook | Self::Period(Period::Room) | Self::Confirm(Action::SetPeriod(Period::Room, _))
        ) || matches!(self, Self::Secret(view) if view.kind == SecretKind::Webhook)
    }
}

/// Setting that is a number of days, with 0 for never.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Period {
    /// Retention of all messages.
    Messages,
    /// Retention of the open room's messages.
    Room,
    /// Expiry of unused devices.
    Devices,
}

/// Write that one of these screens sends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Changes an account.
    Account(AccountAction, Person),
    /// Gives the organisation the name in the form.
    NameOrganisation,
    /// Creates a bot from the form.
    AddBot,
    /// Creates a webhook from the form.
    AddWebhook,
    /// Creates an invitation from the form.
    Invite,
    /// Revokes the invitation or reset link with this digest.
    Revoke(String),
    /// Changes a room.
    Room(RoomAction, ListedRoom),
    /// Changes a setting of the cluster that is no [`Period`].
    Set(Setting, u64),
    /// Sets a period to a number of days.
    SetPeriod(Period, u64),
    /// Removes the report with this id.
    Dismiss(u64),
    /// Deletes the message of the report with this id, and removes the report.
    DeleteReported(u64),
    /// Sends a report.
    Report(Reportable),
    /// Unblocks the user with this id.
    Unblock(u64),
    /// Joins the rooms of the invitation with this code.
    Accept(Secret, Box<Invitation>),
    /// Blocks the user with this id.
    Block(u64),
}

/// Change to an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccountAction {
    /// Makes the user an administrator.
    Promote,
    /// Ends the user's own role as an administrator.
    StepDown,
    /// Takes the role away from another administrator.
    Demote,
    /// Logs the user out everywhere, and refuses logins.
    Suspend,
    /// Gives the account the names that the action's person has.
    Rename,
    /// Ends a suspension.
    Unsuspend,
    /// Creates a password reset link.
    ResetLink,
    /// Gives a bot a new token.
    ReplaceToken,
    /// Leaves a bot without a token.
    RevokeToken,
    /// Deletes the account, and keeps its messages.
    Delete,
    /// Deletes the account with its messages.
    Erase,
}

/// Change to any room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoomAction {
    /// Makes the user an owner.
    TakeOwnership,
    /// Archives (true) or unarchives the room.
    Archive(bool),
    /// Deletes the room with all its messages.
    Delete,
}

impl Action {
    /// Whether the write may wait in the outbox for a connection. Administration may not, because it would apply at an
    /// unknown time, and to a state that the user has not seen.
    pub(super) fn may_queue(&self) -> bool {
        matches!(self, Self::Report(_) | Self::Unblock(_) | Self::Block(_))
    }

    /// Whether the write needs a new random code or token.
    pub(super) fn needs_secret(&self) -> bool {
        matches!(
            self,
            Self::Invite
                | Self::AddBot
                | Self::AddWebhook
                | Self::Account(AccountAction::ResetLink | AccountAction::ReplaceToken, _)
        )
    }
}

/// Link or token that is shown to be passed on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretView {
    /// What the secret is for.
    pub(super) kind: SecretKind,
    /// The whole link, or the token.
    pub(super) text: Text,
    /// QR code of a link.
    pub(super) qr: Option<QrCode>,
    /// Why the link does not work for others.
    pub(super) warning: Option<&'static str>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SecretKind {
    Invitation { uses: u64, expires_ms: u64 },
    Reset { person: Person, expires_ms: u64 },
    Token { username: String },
    Webhook,
}

/// Rows of a QR code with its quiet zone, in which true is dark. Debug output hides them, because they hold a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct QrCode(pub Vec<Vec<bool>>);

impl fmt::Debug for QrCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("QrCode(..)")
    }
}

/// What was fetched for one of these screens. Each uses the fields that it needs.
#[derive(Debug, Default)]
pub(super) struct Fetched {
    pub(super) accounts: Vec<AccountInfo>,
    pub(super) invitations: Vec<Invitation>,
    pub(super) reports: Vec<Report>,
    pub(super) audit: Vec<AuditEntry>,
    pub(super) health: Option<Health>,
    pub(super) policy: Option<Policy>,
}
