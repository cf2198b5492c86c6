//! The request that the cluster has refused until the user enters their password, and that is sent again afterwards.
//!
//! The root intercepts such a refusal before the part that made the request sees it. For that part, the request only takes
//! longer. A request is held only while the prompt that names it is on top, and a prompt holds at most one write. Somebody
//! at an unlocked computer therefore cannot leave a write behind for a password that is entered for something else.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::base::{Cmd, Output, RequestId};
use crate::command::Command;

/// Time after which a prompt closes, so that it does not wait for the owner of an unlocked computer.
const PROMPT_MS_MAX: u64 = 2 * 60 * 1000;

/// Time for which a confirmation must satisfy the cluster. It is half of what the cluster grants, to allow for a slow login.
const CONFIRMED_MS_MIN: u64 = 5 * 60 * 1000;

/// A request that can be sent again.
#[derive(Debug)]
pub(super) struct Sent {
    pub(super) id: RequestId,
    pub(super) command: Command,
    /// What it does, as in "suspend @cy".
    pub(super) purpose: String,
    /// [`HeldRequests::inputs`] when it was sent.
    inputs: u64,
}

impl Sent {
    pub(super) fn is_write(&self) -> bool {
        matches!(self.command, Command::Write(_))
    }
}

#[derive(Debug)]
struct Prompt {
    /// The request that the prompt was opened for.
    request: Sent,
    /// Further reads of the same input, such as the other screenshots of a report.
    reads: Vec<Sent>,
    until_ms: u64,
}

/// The requests of one session that are held, or may yet have to be.
#[derive(Debug, Default)]
pub(super) struct HeldRequests {
    in_flight: BTreeMap<RequestId, Sent>,
    prompt: Option<Prompt>,
    /// Number of the user's inputs so far.
    inputs: u64,
    /// Whether the last of them has changed the text of a field.
    is_typing: bool,
    /// [`HeldRequests::inputs`] when the user last closed the prompt.
    declined_at: Option<u64>,
    confirmed_ms: Option<u64>,
}

impl HeldRequests {
    /// Notes that the user has done something.
    pub(super) fn handle_input(&mut self, is_typing: bool) {
        self.inputs += 1;
        self.is_typing = is_typing;
    }

    /// Remembers a request until it is answered.
    pub(super) fn track(&mut self, id: RequestId, command: Command, purpose: String) {
        self.in_flight.insert(id, Sent { id, command, purpose, inputs: self.inputs });
    }

    /// Forgets a request that was answered. Returns it if it was tracked.
    pub(super) fn finish(&mut self, id: RequestId) -> Option<Sent> {
        self.in_flight.remove(&id)
    }

    /// Notes that the user has logged in again.
    pub(super) fn handle_confirmed(&mut self, now_ms: u64) {
        self.confirmed_ms = Some(now_ms);
    }

    /// Whether the user has logged in again so recently that asking once more would not help.
    pub(super) fn is_just_confirmed(&self, now_ms: u64) -> bool {
        self.confirmed_ms.is_some_and(|time_ms| (time_ms..time_ms + CONFIRMED_MS_MIN).contains(&now_ms))
    }

    /// Whether this request is the last thing that the user has done.
    ///
    /// Closing the prompt reloads the page below it, and that request must not open the prompt again.
    pub(super) fn is_awaited(&self, sent: &Sent) -> bool {
        sent.inputs == self.inputs && !self.is_typing && self.declined_at != Some(sent.inputs)
    }

    /// The request that the prompt was opened for; `None` if there is no prompt.
    pub(super) fn request(&self) -> Option<&Sent> {
        self.prompt.as_ref().map(|prompt| &prompt.request)
    }

    /// Holds the request of a new prompt.
    pub(super) fn hold(&mut self, request: Sent, now_ms: u64) {
        self.prompt = Some(Prompt { request, reads: Vec::new(), until_ms: now_ms + PROMPT_MS_MAX });
    }

    /// Adds a read to the prompt if the same input has caused both. Returns any other request.
    pub(super) fn join(&mut self, sent: Sent) -> Option<Sent> {
        match &mut self.prompt {
            Some(prompt) if !sent.is_write() && sent.inputs == prompt.request.inputs => {
                prompt.reads.push(sent);
                None
            }
            _ => Some(sent),
        }
    }

    /// Sends the held requests again.
    pub(super) fn send_again(&mut self, out: &mut Output) {
        for sent in self.take() {
            out.push(Cmd::Ask(sent.command, sent.id));
            out.set_purpose(sent.id, sent.purpose);
        }
    }

    /// Gives up the held requests, and returns them.
    pub(super) fn give_up(&mut self) -> Vec<Sent> {
        self.declined_at = Some(self.inputs);
        self.take()
    }

    fn take(&mut self) -> Vec<Sent> {
        let Some(prompt) = self.prompt.take() else { return Vec::new() };
        [prompt.request].into_iter().chain(prompt.reads).collect()
    }

    /// When the held requests have to be given up, in Unix milliseconds.
    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.prompt.as_ref().map(|prompt| prompt.until_ms)
    }
}

/// What a browser needs in order to return to its page after a visit to the provider, which unloads the page.
///
/// It holds no write, because the provider's page cannot say what its password would release.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Resumption {
    /// Id of the user. On a shared computer, somebody else can log in at the provider.
    pub(super) user: u64,
    /// Path and query of the page that was open.
    pub(super) url: String,
    /// Whether the user was about to read the reports, which have no URL.
    pub(super) shows_reports: bool,
    /// Whether the Servers page was open, which has no URL either. The page of release 0.1.0 does not write this.
    #[serde(default)]
    pub(super) shows_servers: bool,
    /// Purpose of the write that the user has to repeat.
    pub(super) unsaved: Option<String>,
}
