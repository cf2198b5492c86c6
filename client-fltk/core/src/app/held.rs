//! Requests that the cluster has refused until the user proves who they are, and that are sent again afterwards.
//!
//! The root intercepts such a refusal before the part that made the request sees it. For that part, the request only takes
//! longer. No page or menu therefore has to know which of its requests use an administrator's powers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wire::v2::{Code, Request};

use super::base::{Cmd, Output, RequestId};
use crate::command::Command;
use crate::model::Write;

/// Time after which a request is given up. Otherwise somebody at an unlocked computer could leave one behind for its
/// owner to confirm hours later.
const HELD_MS_MAX: u64 = 10 * 60 * 1000;

/// Time for which a confirmation must satisfy the cluster. It is half of what the cluster grants, to allow for a slow login.
const CONFIRMED_MS_MIN: u64 = 5 * 60 * 1000;

/// What the cluster wants before it accepts a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Demand {
    /// The password, or a new login at the provider.
    Password,
    /// The second factor that the policy requires.
    SecondFactor,
}

impl Demand {
    pub(super) fn of(code: Code) -> Option<Self> {
        match code {
            Code::PasswordNeeded => Some(Self::Password),
            Code::EnrolmentNeeded => Some(Self::SecondFactor),
            _ => None,
        }
    }
}

/// How the user is being asked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// Only by the banner, because the user has turned to something else.
    #[default]
    Banner,
    /// By a page of the panel. Closing that page gives the requests up.
    Prompt,
    /// The user has seen that page, and has gone on to log in.
    Login,
}

/// A request that can be sent again.
#[derive(Debug)]
pub(super) struct Sent {
    command: Command,
    /// [`HeldRequests::inputs`] when it was sent.
    inputs: u64,
    /// [`HeldRequests::confirmations`] when it was sent.
    confirmations: u64,
}

#[derive(Debug)]
struct Held {
    command: Command,
    demand: Demand,
    until_ms: u64,
}

/// The requests of one session that are held, or may yet have to be.
#[derive(Debug, Default)]
pub(super) struct HeldRequests {
    pub(super) stage: Stage,
    /// Title of the page that the prompt covers, which is often the question that the user has just confirmed.
    pub(super) covered_title: Option<String>,
    in_flight: BTreeMap<RequestId, Sent>,
    held: BTreeMap<RequestId, Held>,
    /// Number of the user's inputs so far.
    inputs: u64,
    /// Whether the last of them has changed the text of a field.
    is_typing: bool,
    /// [`HeldRequests::inputs`] when the user last closed the prompt.
    declined_at: Option<u64>,
    /// Number of times that the user has proved who they are.
    confirmations: u64,
    confirmed_ms: Option<u64>,
}

impl HeldRequests {
    /// Notes that the user has done something.
    pub(super) fn handle_input(&mut self, is_typing: bool) {
        self.inputs += 1;
        self.is_typing = is_typing;
    }

    /// Remembers the requests among the commands of one input, until they are answered.
    pub(super) fn handle_cmds(&mut self, cmds: &[Cmd]) {
        for cmd in cmds {
            if let Cmd::Ask(command, id) = cmd
                && may_be_held(command)
            {
                let sent = Sent { command: command.clone(), inputs: self.inputs, confirmations: self.confirmations };
                self.in_flight.insert(*id, sent);
            }
        }
    }

    /// Forgets a request that was answered. Returns it if it is of a kind that can be sent again.
    pub(super) fn finish(&mut self, id: RequestId) -> Option<Sent> {
        self.in_flight.remove(&id)
    }

    /// Whether the user has proved who they are while this request was in flight.
    pub(super) fn is_overtaken(&self, sent: &Sent) -> bool {
        sent.confirmations < self.confirmations
    }

    /// Whether the user has proved who they are so recently that asking again would not help.
    pub(super) fn is_just_confirmed(&self, now_ms: u64) -> bool {
        self.confirmed_ms.is_some_and(|time_ms| (time_ms..time_ms + CONFIRMED_MS_MIN).contains(&now_ms))
    }

    /// Whether the user still waits for this request, so that a prompt takes no keys that were meant for something else.
    ///
    /// Closing the prompt reloads the page below it, and that request must not open the prompt again.
    pub(super) fn is_awaited(&self, sent: &Sent) -> bool {
        sent.inputs == self.inputs && !self.is_typing && self.declined_at != Some(sent.inputs)
    }

    pub(super) fn hold(&mut self, id: RequestId, sent: Sent, demand: Demand, now_ms: u64) {
        self.held.insert(id, Held { command: sent.command, demand, until_ms: now_ms + HELD_MS_MAX });
    }

    /// What the user has to do; `None` if nothing is held. An enrolment includes the password, so it takes precedence.
    pub(super) fn demand(&self) -> Option<Demand> {
        let demands = self.held.values().map(|held| held.demand);
        demands.max_by_key(|&demand| demand == Demand::SecondFactor)
    }

    /// The held requests, oldest first.
    pub(super) fn commands(&self) -> impl Iterator<Item = &Command> {
        self.held.values().map(|held| &held.command)
    }

    /// Notes that the user has proved who they are.
    pub(super) fn handle_confirmed(&mut self, now_ms: u64) {
        self.confirmations += 1;
        self.confirmed_ms = Some(now_ms);
    }

    /// Sends all held requests again, in their original order.
    pub(super) fn send_again(&mut self, out: &mut Output) {
        self.stage = Stage::Banner;
        for (id, held) in std::mem::take(&mut self.held) {
            out.push(Cmd::Ask(held.command, id));
        }
    }

    /// Gives up all held requests, and returns their ids.
    pub(super) fn give_up(&mut self) -> Vec<RequestId> {
        self.stage = Stage::Banner;
        self.declined_at = Some(self.inputs);
        std::mem::take(&mut self.held).into_keys().collect()
    }

    /// When the held requests have to be given up, in Unix milliseconds.
    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.held.values().map(|held| held.until_ms).min()
    }
}

impl Sent {
    pub(super) fn is_write(&self) -> bool {
        matches!(self.command, Command::Write(_))
    }

    pub(super) fn send_again(self, id: RequestId, out: &mut Output) {
        out.push(Cmd::Ask(self.command, id));
    }
}

/// Whether a command can use an administrator's powers. The state of the servers is left out, because it is polled.
fn may_be_held(command: &Command) -> bool {
    match command {
        Command::Write(write) => !write.is_send(),
        Command::Read(_) => *command != Command::health(),
        _ => matches!(command, Command::Fetch { .. }),
    }
}

/// What a browser needs in order to carry on after a visit to the provider, which unloads the page.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Resumption {
    /// Id of the user. On a shared computer, somebody else can log in at the provider.
    pub(super) user: u64,
    /// Time after which the writes are dropped, in Unix milliseconds.
    pub(super) until_ms: u64,
    /// Path and query of the page that was open.
    pub(super) url: String,
    /// Whether the user was about to read the reports, which have no URL.
    pub(super) shows_reports: bool,
    pub(super) writes: Vec<Write>,
    /// Whether a held write is missing from `writes`, so that the user has to repeat it.
    pub(super) is_incomplete: bool,
}

impl Resumption {
    pub(super) fn new(requests: &HeldRequests, user: u64, url: String) -> Self {
        let until_ms = requests.poll_timeout().unwrap_or_default();
        let mut resumption =
            Self { user, until_ms, url, shows_reports: false, writes: Vec::new(), is_incomplete: false };
        for command in requests.commands() {
            match command {
                Command::Write(write) if survives_reload(write) => resumption.writes.push(write.clone()),
                Command::Write(_) => resumption.is_incomplete = true,
                Command::Fetch { .. } => resumption.shows_reports = true,
                _ => resumption.shows_reports |= matches!(command.as_read(), Some(Request::Reports(_))),
            }
        }
        resumption
    }
}

/// Whether a write makes sense without the page that has sent it. A new link or token does not, because only that page
/// knows the secret.
fn survives_reload(write: &Write) -> bool {
    matches!(
        write.request(0),
        Some(
            Request::Administer(_)
                | Request::SetPolicy(_)
                | Request::Rename(_)
                | Request::SetRole(_)
                | Request::Configure(_)
                | Request::SetPicture(_)
                | Request::PinMessage(_)
                | Request::Delete(_)
        )
    )
}
