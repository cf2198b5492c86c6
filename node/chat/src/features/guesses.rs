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
//! Names that the directory does not know are counted in the same way, so the replies do not reveal which names exist.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;

use crate::credential::StoredCredential;
use crate::op::{Cost, Op};
use crate::rule::{Context, RuleResult, refuse};
use crate::sign_in::{FailedLogin, WINDOW_MS};
use crate::state::{Change, Lookup, Rows, State};

/// Number of repeated failures that a network may have before it is throttled.
const REPEATS_BURST: u64 = 10;

/// Time that a throttled network must wait between two repeated attempts.
const REPEAT_INTERVAL_MS: u64 = 10_000;

/// Maximum length of a network in text form. An IPv6 prefix takes at most 24 bytes.
const NETWORK_BYTES_MAX: usize = 48;

/// Whose budget an attempt uses.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Target<'a> {
    /// A person in the directory, who need not have an account yet.
    Person(#[serde(borrow)] StoredCredential<&'a str>),
    /// A name that the directory does not know; see [`Target::unknown`].
    Unknown(u32),
}

impl Target<'_> {
    /// The target for a name that the directory does not know.
    ///
    /// It keeps only 20 bits of the name's digest. That bounds the number of rows, and reveals little if somebody has
    /// typed their password in place of their name.
    pub fn unknown(name: &str) -> Target<'static> {
        let digest = Sha256::digest(name);
        Target::Unknown(u32::from_be_bytes([0, digest[0] & 0x0f, digest[1], digest[2]]))
    }

    /// The text under which the failures are stored. For a person it equals the credential of their account.
    pub fn key(self) -> String {
        match self {
            Target::Person(identity) => identity.encode(),
            Target::Unknown(digest) => format!("unknown {digest}"),
        }
    }
}

/// What connects an attempt with earlier logins of the same person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Familiarity {
    /// Nothing does.
    Stranger,
    /// The person has logged in from this network before.
    Network,
    /// The client knows the random id of a device on which the person is or was logged in.
    Device,
}

impl Familiarity {
    /// How many attempts of a `budget` may have failed before this one is refused. Of the default budget of five, a
    /// stranger gets three, a known network the fourth, and a known device the fifth.
    fn share(self, budget: u8) -> usize {
        let budget = usize::from(budget);
        let for_strangers = budget.saturating_sub(2).max(budget.div_ceil(2));
        match self {
            Familiarity::Stranger => for_strangers,
            Familiarity::Network => budget.min(for_strangers + 1),
            Familiarity::Device => budget,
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
pub enum Verdict {
    /// The password may be checked. If it is wrong, the client is told so.
    Check,
    /// The password may be checked with a reserved attempt. If it is wrong, the client gets the refusal that a stranger
    /// would get. Otherwise anybody on a known network could tell that the name exists.
    CheckOrRefuse(AdminRefusal),
    /// The password must not be checked.
    Refuse(AdminRefusal),
}

impl CountAttempt<'_> {
    /// Decides on the attempt at `now_ms`, in milliseconds since 1970. Nodes ask before they propose it, so that a
    /// refused attempt costs no log entry.
    ///
    /// # Errors
    /// The error of storage.
    pub fn verdict<L: Lookup>(&self, rows: &L, now_ms: u64) -> Result<Verdict, L::Error> {
        let failures = rows.failed_logins(&self.target.key(), now_ms)?;
        if failures.is_empty() {
            return Ok(Verdict::Check);
        }
        let pause = self.pause_for_strangers(&failures, now_ms);
        if self.familiarity == Familiarity::Device {
            let has_attempt = failures.len() < Familiarity::Device.share(self.budget);
            return Ok(pause.filter(|_| !has_attempt).map_or(Verdict::Check, Verdict::Refuse));
        }

        let throttle = self.throttle(rows, now_ms)?;
        let Some(pause) = pause else { return Ok(throttle.map_or(Verdict::Check, Verdict::Refuse)) };
        // The guesser may be on a network that the person uses too. That network has had its share then.
        let has_failed_here = failures.iter().any(|failure| failure.network == self.network);
        let has_reserved_attempt = failures.len() < self.familiarity.share(self.budget);
        if has_reserved_attempt && !has_failed_here && throttle.is_none() {
            return Ok(Verdict::CheckOrRefuse(pause));
        }
        Ok(Verdict::Refuse(pause))
    }

    /// The refusal that a stranger gets, if the strangers' share of the budget is used up.
    fn pause_for_strangers(&self, failures: &[FailedLogin], now_ms: u64) -> Option<AdminRefusal> {
        let last_of_share = failures.get(Familiarity::Stranger.share(self.budget).saturating_sub(1))?;
        let until_ms = last_of_share.time_ms.saturating_add(WINDOW_MS);
        Some(AdminRefusal::LoginPaused { retry_ms: until_ms.saturating_sub(now_ms).min(WINDOW_MS) })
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
        let is_valid_target = match self.target {
            Target::Person(identity) => identity.is_external() && identity.is_bounded(),
            Target::Unknown(_) => true,
        };
        is_valid_target && self.network.len() <= NETWORK_BYTES_MAX && self.budget > 0
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        if let Verdict::Refuse(refusal) = self.verdict(&**state, at.time_ms)? {
            return refuse(refusal);
        }
        let target = &self.target.key();
        let position = state.failed_logins(target, at.time_ms)?.len();
        state.write(&Change::LoginFailed {
            target,
            position: position as u64,
            network: self.network,
            time_ms: at.time_ms,
            pauses: position + 1 >= Familiarity::Stranger.share(self.budget),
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
    /// The person in the directory.
    #[serde(borrow)]
    pub identity: StoredCredential<&'a str>,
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
        self.identity.is_external() && self.identity.is_bounded() && self.network.len() <= NETWORK_BYTES_MAX
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let AcceptAttempt { identity, network } = *self;
        state.write(&Change::FailedLoginsCleared(Some(&Target::Person(identity).key())))?;
        state.write(&Change::NetworkUsed { identity, network, time_ms: at.time_ms })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}
