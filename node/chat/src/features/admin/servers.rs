//! What administrators do to the servers, and learn about them: backups, and the replacement of a member.
//!
//! The state knows nothing about backup files. These ops authorize and audit, and the nodes do the work.

use serde::{Deserialize, Serialize};
use wire::limits::SERVER_NAME_BYTES_MAX;
use wire::replication::command::Outcome;
use wire::replication::op::Auth;
use wire::v2::admin::AdminAct;

use crate::admin::Subject;
use crate::features::powers::{self, Power, may_administer, require_admin};
use crate::features::{audit, devices};
use crate::op::{Cost, Op};
use crate::rule::{Context, RuleResult, refuse};
use crate::state::{Change, Rows, State};

/// Asks every node that has scheduled backups to make one now.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestBackup;

impl Op for RequestBackup {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        may_administer(auth)
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        require_admin(state, at)?;
        state.write(&Change::BackupRequested)?;
        audit::record(state, at, AdminAct::BackUp, Subject::default())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Permits one download of a backup. A node proposes it when the download begins, and sends nothing unless it succeeds,
/// so that no download is missing from the audit log.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DownloadBackup {
    /// Id of the administrator's device, on which the password must have been entered recently.
    pub device: u64,
}

impl Op for DownloadBackup {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Device { device: self.device }
    }

    fn validate(&self) -> bool {
        true
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let password_ms = devices::own_device(state, at.user, self.device)?.password_ms;
        if let Some(refusal) = powers::refusal(&**state, at.user, Power::Sensitive, password_ms, at.time_ms)? {
            return refuse(refusal);
        }
        audit::record(state, at, AdminAct::DownloadBackup, Subject::default())?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Records in the audit log that a joining node takes the place of a member. Servers with a cluster secret do that
/// unattended, so nobody else may know that a disk was lost.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordReplacement<'a> {
    /// Id of the member, which is about to be removed. If it is removed already, this is a retry and does nothing.
    pub node: u64,
    /// Name of the member.
    pub name: &'a str,
}

impl Op for RecordReplacement<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.name.len() <= SERVER_NAME_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        if !state.is_removed(self.node)? {
            audit::record_named(state, at, AdminAct::ReplaceServer, Subject::default(), self.name)?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}
