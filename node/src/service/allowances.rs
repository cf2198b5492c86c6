//! Rates for what costs everybody something, for each account and each network, beside the other settings of the service
//! that an operator may change while the node runs.
//!
//! A bucket holds as much as one person does in a busy hour. The bucket refills faster than any person works, so only a
//! program that runs for seconds finds it empty. Each refusal includes the time after which to try again. Reasons and
//! figures are in [ADR 26](../../../docs/adr/0026-rate-limits-disk-reserve-and-quotas.md). Each node counts for itself.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use wire::replication::command::Command;

use crate::config::args::Signup;
use crate::config::resolved::Config;
use crate::env::Clock;
use crate::fairness::network::Network;
use crate::fairness::rate::{Buckets, Rated, Rates, UsedUp};
use crate::fairness::recent::Recent;
use crate::fairness::refused::{Refused, ReportTimer};
use crate::limits::{OPENED_COUNT_MAX, OPENED_KEPT_FOR, RETRY_AT_RATE_MIN, TEXT_BYTES_PER_WRITE, TYPING_RATE};

/// Settings of the service that `node reload` changes while the node runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Policy {
    /// Whether clients may sign up.
    pub signup_open: bool,
    /// Rates of requests, writes and sign-ups.
    pub rates: Rates,
}

impl From<&Config> for Policy {
    fn from(config: &Config) -> Policy {
        Policy { signup_open: config.signup == Signup::Open, rates: config.rates }
    }
}

#[cfg(test)]
impl Policy {
    /// Open sign-up, and no rate limits.
    pub(crate) const OPEN: Policy = Policy { signup_open: true, rates: Rates::OFF };
}

/// All buckets of this node, and its policy. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct Allowances {
    clock: Clock,
    books: Arc<Mutex<Books>>,
}

#[derive(Debug)]
struct Books {
    policy: Policy,
    signups: Buckets<Network>,
    conversations: Buckets<u64>,
    writes: Buckets<u64>,
    requests: Buckets<u64>,
    /// Keys are the device, and whether its token was already replaced.
    resumes: Buckets<(u64, bool)>,
    /// Conversations that were counted as new. One is opened first and written in later, and both look like a beginning.
    opened: Recent<u64, ()>,
    /// Keys are the user, the conversation, and `true` for the beginning or `false` for the end of typing.
    typing: Buckets<(u64, u64, bool)>,
    refused_users: Refused<u64>,
    refused_networks: Refused<Network>,
    report_timer: ReportTimer,
}

/// Accounts and networks that exceeded a rate, for one line in the log.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Greedy {
    /// Number of refused requests, including those of accounts and networks that are not listed.
    pub(crate) refused: u64,
    /// Accounts with the most refused requests.
    pub(crate) users: Vec<u64>,
    /// Networks with the most refused sign-ups and resumes.
    pub(crate) networks: Vec<Network>,
}

impl Allowances {
    pub(crate) fn new(policy: Policy, clock: Clock) -> Allowances {
        let rates = policy.rates;
        let books = Books {
            policy,
            signups: Buckets::new(rates.signups),
            conversations: Buckets::new(rates.conversations),
            writes: Buckets::new(rates.writes),
            requests: Buckets::new(rates.requests),
            resumes: Buckets::new(rates.requests),
            opened: Recent::new(OPENED_KEPT_FOR, OPENED_COUNT_MAX),
            typing: Buckets::new(TYPING_RATE),
            refused_users: Refused::default(),
            refused_networks: Refused::default(),
            report_timer: ReportTimer::default(),
        };
        Allowances { clock, books: Arc::new(Mutex::new(books)) }
    }

    /// The settings in force.
    pub(crate) fn policy(&self) -> Policy {
        self.books().policy
    }

    /// Puts other settings in force. Other rates begin with full buckets.
    pub(crate) fn set_policy(&self, policy: Policy) {
        let mut books = self.books();
        let Rates { signups, conversations, writes, requests } = policy.rates;
        if policy.rates != books.policy.rates {
            books.signups = Buckets::new(signups);
            books.conversations = Buckets::new(conversations);
            books.writes = Buckets::new(writes);
            books.requests = Buckets::new(requests);
            books.resumes = Buckets::new(requests);
        }
        books.policy = policy;
    }

    /// Checks whether `network` may create another account now. Only [`Allowances::sign_up`] takes one from the bucket.
    pub(crate) fn may_sign_up(&self, network: Network) -> Result<(), UsedUp> {
        self.with(Rated::Signups, |books, now| {
            books.signups.look(&network, now).inspect_err(|_| books.refused_networks.note(network))
        })
    }

    /// Takes one sign-up from the bucket of `network`.
    ///
    /// # Errors
    /// [`UsedUp`] when the bucket is empty. The same holds for [`Allowances::write`] and [`Allowances::ask`].
    pub(crate) fn sign_up(&self, network: Network) -> Result<(), UsedUp> {
        self.with(Rated::Signups, |books, now| {
            let taken = books.signups.take(network, 1, now);
            taken.inspect_err(|_| books.refused_networks.note(network))
        })
    }

    /// Undoes [`Allowances::sign_up`], because the client has to retry.
    pub(crate) fn refund_sign_up(&self, network: Network) {
        self.books().signups.refund(&network, 1);
    }

    /// Takes the cost of a log entry that a token of `device` causes. Replaced tokens have a bucket of their own, so
    /// that a thief who resumes all the time cannot keep the reuse from being detected.
    pub(crate) fn resume(&self, network: Network, device: u64, is_replaced: bool) -> Result<(), UsedUp> {
        self.with(Rated::Requests, |books, now| {
            books.resumes.take((device, is_replaced), 1, now).inspect_err(|_| books.refused_networks.note(network))
        })
    }

    /// Checks whether `user` may begin another conversation now. Only [`Allowances::opened`] takes one from the bucket.
    pub(crate) fn may_open(&self, user: u64) -> Result<(), UsedUp> {
        self.with(Rated::Conversations, |books, now| books.conversations.look(&user, now))
    }

    /// Notes that `user` was refused a new conversation.
    pub(crate) fn note_refused(&self, user: u64) {
        self.books().refused_users.note(user);
    }

    /// Takes the cost of `command` from the bucket of `user`.
    pub(crate) fn write(&self, user: u64, command: &Command<'_>) -> Result<(), UsedUp> {
        self.with(Rated::Writes, |books, now| {
            let taken = books.writes.take(user, write_units(command), now);
            taken.inspect_err(|_| books.refused_users.note(user))
        })
    }

    /// Takes a new conversation from the bucket of `user`, once. The caller does this after the write, because only the
    /// outcome shows whether the conversation is new.
    pub(crate) fn opened(&self, user: u64, conversation: u64) {
        let (now, mut books) = (self.clock.monotonic(), self.books());
        if books.opened.get(&conversation, now).is_none() {
            books.opened.touch(conversation, now);
            books.conversations.owe(user, 1, now);
        }
    }

    /// Takes the cost of a request from the bucket of `user`; a small request costs one unit.
    pub(crate) fn ask(&self, user: u64, units: u32) -> Result<(), UsedUp> {
        self.with(Rated::Requests, |books, now| {
            let taken = books.requests.take(user, units, now);
            taken.inspect_err(|_| books.refused_users.note(user))
        })
    }

    /// Whether others are notified that `user` begins or ends typing. Repeated notices beyond [`TYPING_RATE`] are
    /// dropped, because they contain nothing new.
    pub(crate) fn tells_typing(&self, user: u64, conversation: u64, on: bool) -> bool {
        self.with(Rated::Requests, |books, now| books.typing.take((user, conversation, on), 1, now)).is_ok()
    }

    /// Returns the refusals since the last report, or `None` if there are none or the last report is too recent.
    pub(crate) fn report(&self, now: Instant) -> Option<Greedy> {
        let mut books = self.books();
        let refused = books.refused_users.count() + books.refused_networks.count();
        if !books.report_timer.poll(refused, now) {
            return None;
        }
        Some(Greedy { refused, users: books.refused_users.take(), networks: books.refused_networks.take() })
    }

    fn with(&self, rated: Rated, take: impl FnOnce(&mut Books, Instant) -> Result<(), Duration>) -> Result<(), UsedUp> {
        // A client that returns for a single unit would find the next one missing, hence the minimum.
        take(&mut self.books(), self.clock.monotonic())
            .map_err(|missing| UsedUp { rated, after: missing.max(RETRY_AT_RATE_MIN) })
    }

    fn books(&self) -> MutexGuard<'_, Books> {
        self.books.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Units that one write takes from the bucket of writes.
fn write_units(command: &Command<'_>) -> u32 {
    let text = match command {
        Command::Send { text, .. } | Command::SendTo { text, .. } | Command::SendToAccount { text, .. } => text.len(),
        _ => 0,
    };
    1 + u32::try_from(text / TEXT_BYTES_PER_WRITE).expect("a text has a bound")
}

#[cfg(test)]
mod tests {
    use wire::replication::command::Chat;

    use super::*;
    use crate::fairness::rate::Rate;
    use crate::limits::REFUSALS_REPORT_PAUSE;

    fn at(rates: Rates) -> Allowances {
        Allowances::new(Policy { rates, ..Policy::OPEN }, Clock::system())
    }

    fn send(text: &str) -> Command<'_> {
        Command::Send { user: 1, chat: Chat::Id(1), text }
    }

    #[test]
    fn a_long_text_counts_as_several_writes() {
        let check = |text: usize, expected| {
            let text = "x".repeat(text);
            assert_eq!(write_units(&send(&text)), expected, "{} bytes", text.len());
        };
        check(1, 1);
        check(TEXT_BYTES_PER_WRITE - 1, 1);
        check(TEXT_BYTES_PER_WRITE, 2);
        check(wire::limits::MESSAGE_TEXT_BYTES_MAX, 17);
    }

    #[test]
    fn a_conversation_counts_once() {
        let allowances = at(Rates { conversations: Rate::over(2, 1, 3600), ..Rates::OFF });
        for conversation in [1, 1, 2] {
            assert_eq!(allowances.may_open(1), Ok(()));
            allowances.opened(1, conversation);
        }
        assert_eq!(allowances.may_open(1).unwrap_err().rated, Rated::Conversations);
        assert_eq!(allowances.may_open(2), Ok(()));
    }

    #[test]
    fn who_was_refused_is_named_once_a_minute() {
        let allowances = at(Rates { requests: Rate::over(1, 1, 3600), ..Rates::OFF });
        let now = allowances.clock.monotonic();
        assert_eq!(allowances.report(now), None);
        for user in [1, 2, 2, 2] {
            let _ = allowances.ask(user, 1);
        }
        assert_eq!(allowances.report(now), Some(Greedy { refused: 2, users: vec![2], networks: vec![] }));
        assert!(allowances.ask(2, 1).is_err());
        assert_eq!(allowances.report(now), None);
        assert!(allowances.report(now + REFUSALS_REPORT_PAUSE).is_some());
    }

    #[test]
    fn only_other_rates_forget_what_was_spent() {
        let allowances = at(Rates { requests: Rate::over(1, 1, 3600), ..Rates::OFF });
        assert_eq!(allowances.ask(1, 1), Ok(()));
        allowances.set_policy(Policy { signup_open: false, ..allowances.policy() });
        assert!(allowances.ask(1, 1).is_err());
        allowances.set_policy(Policy::OPEN);
        assert_eq!(allowances.ask(1, 1000), Ok(()));
    }
}
