//! Converts the request `administer` into the op for its act.

use wire::v2::admin::AdminAct;
use wire::v2::{Code, request};

use super::access::RestoreAccess;
use super::accounts::Administer;
use super::servers::RequestBackup;
use crate::features::date::ConfirmDate;
use crate::op::{EncodedOp, Invalid, Prepare};

/// The start of 2026, in milliseconds since 1970. Confirming an unset clock would make every device look unused.
const CONFIRMED_MS_MIN: u64 = 1_767_225_600_000;

impl Prepare for request::Administer {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let &request::Administer { user, report, time_ms, .. } = self;
        Ok(match AdminAct::from_number(self.act) {
            Some(AdminAct::Promote) => EncodedOp::new(&Administer::SetAdmin { user, admin: true }),
            Some(AdminAct::Demote) => EncodedOp::new(&Administer::SetAdmin { user, admin: false }),
            Some(AdminAct::Suspend) => EncodedOp::new(&Administer::SetSuspended { user, suspended: true }),
            Some(AdminAct::Unsuspend) => EncodedOp::new(&Administer::SetSuspended { user, suspended: false }),
            Some(AdminAct::DeleteAccount) => EncodedOp::new(&Administer::Delete { user, with_messages: false }),
            Some(AdminAct::EraseAccount) => EncodedOp::new(&Administer::Delete { user, with_messages: true }),
            Some(AdminAct::DismissReport) => EncodedOp::new(&Administer::Resolve { report, delete: false }),
            Some(AdminAct::DeleteReported) => EncodedOp::new(&Administer::Resolve { report, delete: true }),
            Some(AdminAct::ResetSecondFactor) => EncodedOp::new(&RestoreAccess::ResetSecondFactor(user)),
            Some(AdminAct::ResumeLogins) if user == 0 => EncodedOp::new(&RestoreAccess::ResumeAllLogins),
            Some(AdminAct::ResumeLogins) => EncodedOp::new(&RestoreAccess::ResumeLogins(user)),
            Some(AdminAct::ConfirmDate) if time_ms < CONFIRMED_MS_MIN => {
                return Err(Invalid::new(
                    Code::Malformed,
                    "a date before 2026 cannot be right: correct the servers' clocks",
                ));
            }
            Some(AdminAct::ConfirmDate) => EncodedOp::new(&ConfirmDate { time_ms }),
            Some(AdminAct::BackUp) => EncodedOp::new(&RequestBackup),
            Some(_) | None => return Err(Invalid::new(Code::Malformed, "act must be 1 to 8, 32, 38, 41 or 42")),
        })
    }
}
