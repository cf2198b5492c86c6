//! A value that is fetched from the cluster, with the states in which it is not there.

use wire::v2::Code;
use wire::v2::reply::OwnedSecurity;

use super::output::Output;
use super::request::{Reply, Request};
use crate::admin::{About, Health, Policy};
use crate::app::strings;
use crate::command::{Answer, Command, Failure, ListedDevice};

/// A value that one command fetches. It distinguishes "still loading" from "not available", so that a screen never
/// shows the wrong one.
#[derive(Debug)]
pub(in crate::app) struct Fetch<T> {
    value: Option<T>,
    failure: Option<LoadFailure>,
    request: Request,
}

impl<T> Default for Fetch<T> {
    fn default() -> Self {
        Self { value: None, failure: None, request: Request::default() }
    }
}

impl<T: FromAnswer> Fetch<T> {
    /// Fetches the value again. The old one stays until the reply, so nothing flickers.
    pub(in crate::app) fn ask(&mut self, command: Command, out: &mut Output) {
        self.failure = None;
        self.request.ask(command, out);
    }

    /// Takes the reply if it is to the latest request. Returns the value if it has just arrived.
    pub(in crate::app) fn handle_reply(&mut self, reply: &mut Reply) -> Option<&T> {
        match self.request.claim(reply)? {
            Ok(answer) => Some(self.value.insert(T::from_answer(answer)?)),
            Err(failure) => {
                self.failure = Some(LoadFailure::new(&failure));
                None
            }
        }
    }

    /// Stores a value that was fetched elsewhere. A request in flight is older, so its reply is dropped.
    pub(in crate::app) fn set(&mut self, value: T) {
        *self = Self { value: Some(value), ..Self::default() };
    }

    pub(in crate::app) fn value(&self) -> Option<&T> {
        self.value.as_ref()
    }

    pub(in crate::app) fn value_mut(&mut self) -> Option<&mut T> {
        self.value.as_mut()
    }

    pub(in crate::app) fn is_loading(&self) -> bool {
        self.request.is_waiting()
    }

    /// Why the latest request has failed.
    pub(in crate::app) fn failure(&self) -> Option<&str> {
        self.failure.as_ref().map(|failure| &*failure.text)
    }

    /// Like [`Fetch::failure`], for a page that offers a remedy.
    pub(in crate::app) fn load_failure(&self) -> Option<&LoadFailure> {
        self.failure.as_ref()
    }

    /// Text that stands in for a missing value.
    pub(in crate::app) fn placeholder(&self) -> &str {
        self.failure().unwrap_or(if self.is_loading() { strings::LOADING.tr() } else { strings::LIST_OFFLINE.tr() })
    }
}

/// Why a value or a list could not be fetched.
#[derive(Debug)]
pub(in crate::app) struct LoadFailure {
    /// The text to show in its place.
    pub(in crate::app) text: String,
    /// True if trying again cannot help before the user has set up a second factor.
    pub(in crate::app) needs_enrolment: bool,
}

impl LoadFailure {
    pub(in crate::app) fn new(failure: &Failure) -> Self {
        let needs_enrolment = matches!(failure, Failure::Refused(refusal) if refusal.code == Code::EnrolmentNeeded);
        let text = match failure {
            _ if needs_enrolment => strings::ENROLMENT_NEEDED.to_string(),
            Failure::Offline(_) | Failure::Unknown => strings::LIST_OFFLINE.to_string(),
            other => strings::failure(other),
        };
        Self { text, needs_enrolment }
    }
}

/// A value that is the whole content of an [`Answer`].
pub(in crate::app) trait FromAnswer: Sized {
    /// Returns `None` for another kind of answer.
    fn from_answer(answer: Answer) -> Option<Self>;
}

impl FromAnswer for About {
    fn from_answer(answer: Answer) -> Option<Self> {
        if let Answer::About(about) = answer { Some(about) } else { None }
    }
}

impl FromAnswer for Policy {
    fn from_answer(answer: Answer) -> Option<Self> {
        if let Answer::Policy(policy) = answer { Some(policy) } else { None }
    }
}

impl FromAnswer for Health {
    fn from_answer(answer: Answer) -> Option<Self> {
        if let Answer::Health(health) = answer { Some(health) } else { None }
    }
}

impl FromAnswer for OwnedSecurity {
    fn from_answer(answer: Answer) -> Option<Self> {
        if let Answer::Security(security) = answer { Some(security) } else { None }
    }
}

impl FromAnswer for Vec<ListedDevice> {
    fn from_answer(answer: Answer) -> Option<Self> {
        if let Answer::Devices(devices) = answer { Some(devices) } else { None }
    }
}
