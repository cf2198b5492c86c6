//! The invariants, and the observers that check them.

pub(crate) mod alarms;
pub(crate) mod intents;
pub(crate) mod lists;
pub(crate) mod logins;
pub(crate) mod replies;

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Invariant {
    /// A send, forward, invitation or removal reaches only whom the user has named, and its text is what was typed.
    /// A message replies to what its composer showed, or else to the original of the thread in which it was sent.
    Recipient,
    /// Every key ends in the field that it was meant for.
    Keys,
    /// What was entered is not dropped without a question.
    NoLoss,
    /// No reply changes a screen that did not ask for it.
    Replies,
    /// Nothing of one login is visible in the next.
    Logins,
    /// A list never offers a row that does not match what is typed.
    Matches,
    /// The messages of one conversation reach the driver in the order of Enter.
    Order,
    /// No screen says that it is offline or empty while its request is in flight.
    Loading,
    /// An alarm is raised, answered or ended when the user means that, and never otherwise.
    Alarms,
    /// Of the messages that were missed, no more than the view limit are shown or read before the user asks.
    ViewLimit,
    /// What waits for the link is visible where it will happen, keeps its place, and can be cancelled.
    Waiting,
}

#[derive(Debug)]
pub(crate) struct Violation {
    pub(crate) invariant: Invariant,
    what: String,
}

impl Invariant {
    pub(crate) fn violated<T>(self, what: String) -> Result<T, Violation> {
        Err(Violation { invariant: self, what })
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.invariant, self.what)
    }
}
