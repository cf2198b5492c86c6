//! Limits the wrong passwords that reach the LDAP directory, without letting a guesser lock anybody out (docs/adr/0070).
//!
//! The directory locks an account after a few wrong passwords, so each person has a *budget* of attempts. An attempt is
//! counted in the log before its password is sent to the directory. The count therefore holds across nodes and restarts,
//! and for concurrent attempts. A right password resets it, and so does [`WINDOW_MS`] without an attempt.
//!
//! Two rules keep a guesser from using up the budgets of others:
//!
//! * The last attempts of a budget are reserved for networks and devices from which the person has logged in before.
//! * A network that has failed repeatedly for many people may repeat an attempt only every [`REPEAT_INTERVAL_MS`]. The
//!   first attempt for a person is never delayed, because a whole school may share the guesser's address.
//!
//! An attempt counts against the typed name as well as against the person whom it finds. Names that the directory does not
//! know are therefore paused in the same way, and the replies do not reveal which names exist.

use serde::{Deserialize, Serialize};
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;

use crate::op::{Cost, Op};
use crate::rule::{Context, RuleResult, refuse};
use crate::sign_in::{FailedLogin, FailureFilter, Target, WINDOW_MS};
use crate::state::{Change, Lookup, Rows, State};

/// Number of repeated failures that a network may have before it is throttled.
const REPEATS_BURST: u64 = 10;

/// Time that a throttled network must wait between two repeated attempts.
const REPEAT_INTERVAL_MS: u64 = 10_000;

/// Maximum length of a network in text form. An IPv6 prefix takes at most 24 bytes.
const NETWORK_BYTES_MAX: usize = 48;

/// Time within which a counted attempt normally has its result.
const RESULT_MS: u64 = 2000;

/// What connects an attempt with earlier logins of the same person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Familiarity {
    /// Nothing does.
    Unknown,
    /// The person has logged in from this network before.
    Network,
    /// The client knows the random id of a device on which the person is or was logged in.
    Device,
    /// The person is logged in on the device with this id, and confirms their password there.
    Session(u64),
}

impl Familiarity {
    /// How many attempts of a `budget` may have failed before this one is refused. Of the default budget of five, an
    /// unknown client gets three, a known network the fourth, and a known device the fifth.
    fn attempts_max(self, budget: u8) -> usize {
        let budget = usize::from(budget);
        let for_unknown_clients = budget.saturating_sub(2).max(budget.div_ceil(2));
        match self {
            Familiarity::Unknown => for_unknown_clients,
            Familiarity::Network => budget.min(for_unknown_clients + 1),
            Familiarity::Device | Familiarity::Session(_) => budget,
        }
    }
}

/// Counts an attempt as failed, before its password is sent to the directory. It is refused if the password must not be
/// sent.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CountAttempt<'a> {
    /// Whose password is tried.
    #[serde(borrow)]
    pub target: Target<'a>,
    /// The client's IPv4 address or IPv6 prefix, as text.
    pub network: &'a str,
    /// What the proposing node knows about the client.
    pub familiarity: Familiarity,
    /// Most wrong passwords that may reach the directory within [`WINDOW_MS`], from the directory's settings; at least 1.
    pub budget: u8,
}

/// Whether the password of an attempt may be checked, and how to answer if the login fails.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    /// The password may be checked. If it is wrong, the client is told so.
    Check,
    /// The password may be checked with a reserved attempt. If it is wrong, the client gets the refusal that an unknown client
    /// would get. Otherwise anybody on a known network could tell that the name exists.
    CheckButHideFailure(AdminRefusal),
    /// The password must not be checked.
    Refuse(AdminRefusal),
}

/// Whether a refusal may be due only to attempts that have no result yet, so that the node should wait and ask again.
///
/// After an attack, every login of a class is a repeated attempt. Each counts as failed until the directory has answered.
pub fn may_end_soon(refusal: &AdminRefusal) -> bool {
    matches!(*refusal, AdminRefusal::NetworkThrottled { retry_ms } if retry_ms > REPEAT_INTERVAL_MS - RESULT_MS)
}

impl CountAttempt<'_> {
    /// Decides on the attempt at `now_ms`, in milliseconds since 1970. Nodes ask before they propose it, so that a
    /// refused attempt costs no log entry.
    ///
    /// # Errors
    /// The error of storage.
    pub fn decide<L: Lookup>(&self, rows: &L, now_ms: u64) -> Result<Decision, L::Error> {
        let failures = rows.failed_logins(self.target, now_ms)?;
        let pause = self.pause_for_unknown_clients(&failures, now_ms);
        let is_within_budget = failures.len() < self.familiarity.attempts_max(self.budget);

        let has_reserved_attempt = match self.familiarity {
            Familiarity::Unknown => false,
            // The guesser may be on a network that the person uses too. That network has had its share then.
            Familiarity::Network => is_within_budget && failures.iter().all(|failure| failure.network != self.network),
            Familiarity::Device => is_within_budget,
            // No guesser can take this attempt, so an administrator can always confirm their password and end the pause.
            Familiarity::Session(id) => is_within_budget || failures.iter().all(|failure| failure.session != Some(id)),
        };
        if matches!(self.familiarity, Familiarity::Device | Familiarity::Session(_)) {
            return Ok(match pause {
                Some(pause) if !has_reserved_attempt => Decision::Refuse(pause),
                Some(_) | None => Decision::Check,
            });
        }

        let throttle = if failures.is_empty() { None } else { self.throttle(rows, now_ms)? };
        Ok(match (pause, throttle) {
            (None, None) => Decision::Check,
            (Some(pause), None) if has_reserved_attempt => Decision::CheckButHideFailure(pause),
            (Some(refusal), _) | (None, Some(refusal)) => Decision::Refuse(refusal),
        })
    }

    /// The refusal that an unknown client gets, if the unknown clients' share of the budget is used up.
    fn pause_for_unknown_clients(&self, failures: &[FailedLogin], now_ms: u64) -> Option<AdminRefusal> {
        // The wait is counted from the unknown clients' last attempt for as long as that is possible. A wait that has started
        // again would show that a reserved attempt was made, and so that the name exists.
        let pausing = failures.get(Familiarity::Unknown.attempts_max(self.budget).saturating_sub(1)..)?;
        let waits_ms = pausing.iter().map(|failure| failure.time_ms.saturating_add(WINDOW_MS).saturating_sub(now_ms));
        let retry_ms = waits_ms.reduce(|first, next| if first > 0 { first } else { next })?;
        Some(AdminRefusal::LoginPaused { retry_ms: retry_ms.min(WINDOW_MS) })
    }

    /// The refusal for a repeated attempt, if the client's network has made too many of them.
    fn throttle<L: Lookup>(&self, rows: &L, now_ms: u64) -> Result<Option<AdminRefusal>, L::Error> {
        let repeats = rows.repeated_failures(self.network, now_ms)?;
        let retry_ms = REPEAT_INTERVAL_MS.saturating_sub(now_ms.abs_diff(repeats.newest_ms));
        let is_throttled = repeats.count >= REPEATS_BURST && retry_ms > 0;
        Ok(is_throttled.then_some(AdminRefusal::NetworkThrottled { retry_ms }))
    }
}

impl Op for CountAttempt<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.target.is_bounded() && self.network.len() <= NETWORK_BYTES_MAX && self.budget > 0
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        if let Decision::Refuse(refusal) = self.decide(&**state, at.time_ms)? {
            return refuse(refusal);
        }
        let earlier = state.failed_logins(self.target, at.time_ms)?.len();
        let session = if let Familiarity::Session(device) = self.familiarity { Some(device) } else { None };
        state.write(&Change::LoginFailed {
            target: self.target,
            failure: &FailedLogin { network: self.network.to_owned(), session, time_ms: at.time_ms },
            is_repeat: earlier > 0,
            pauses: earlier + 1 >= Familiarity::Unknown.attempts_max(self.budget),
        })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

/// Records that the directory has accepted a person's password. That resets their count, and makes the network known.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptAttempt<'a> {
    /// The target of the attempt, which must have a person.
    #[serde(borrow)]
    pub target: Target<'a>,
    /// The client's IPv4 address or IPv6 prefix, as text.
    pub network: &'a str,
}

impl Op for AcceptAttempt<'_> {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.target.person.is_some() && self.target.is_bounded() && self.network.len() <= NETWORK_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let AcceptAttempt { target, network } = *self;
        state.write(&Change::FailedLoginsCleared(FailureFilter::Target(target)))?;
        if let Some(identity) = target.person {
            state.write(&Change::NetworkUsed { identity, network, time_ms: at.time_ms })?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}
