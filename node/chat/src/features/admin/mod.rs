//! Administration (docs/adr/0049).
//!
//! * [`access`]: resets of second factors, and the end of paused logins.
//! * [`accounts`]: promotion, suspension and deletion of accounts, and the resolution of reports.
//! * [`boards`]: devices that may use the device link on the main port, and bot accounts for them.
//! * [`bots`]: accounts with a token in place of a password.
//! * [`calls`]: whether calls are on, and the meeting URL.
//! * [`invitations`]: invitations, password reset links, and the link that creates the first administrator.
//! * [`policy`]: the settings of the cluster.
//! * [`reports`]: copies of messages for the administrators.
//! * [`servers`]: backups on request, their download, and the record of a replaced server.
//!
//! Invariants: every write of an administrator or operator that changes something adds a row to the audit log. No
//! administrator can take over, suspend or remove another one. An invitation is void once its maker has lost the role.

pub mod access;
pub mod accounts;
pub mod boards;
pub mod bots;
pub mod calls;
pub mod invitations;
pub mod names;
pub mod policy;
pub mod reports;
mod request;
pub mod servers;

pub use access::RestoreAccess;
pub use accounts::Administer;
pub use boards::SetBoard;
pub use bots::SetBot;
pub use calls::{SetCalls, SetMeetingUrl};
pub use invitations::{AcceptInvitation, Invite, ResetPassword, SetUp};
pub use names::Rename;
pub use policy::SetPolicy;
pub use reports::SubmitReport;
pub use servers::{DownloadBackup, RecordReplacement, RequestBackup};
