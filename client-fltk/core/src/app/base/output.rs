//! [`Output`], the only way in which a part can affect anything outside its own state.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::{io, mem};

use super::action::Action;
use super::cmd::{Cmd, RequestId};
use crate::command::Command;
use crate::model::{Target, Write};
use crate::secret::Secret;

/// The program's source of random codes and tokens.
pub type SecretSource = fn() -> Result<Secret, RandomnessError>;

/// Why a [`SecretSource`] could not generate a secret.
#[derive(Debug, thiserror::Error)]
pub enum RandomnessError {
    /// The operating system's random number generator has failed.
    #[error(transparent)]
    System(#[from] io::Error),
    /// The browser's `crypto.getRandomValues` is missing or has failed.
    #[error("the browser refused")]
    Browser,
}

/// Collects the commands and actions that one input causes. [`App::update`](crate::app::App::update) drains it before
/// returning.
#[derive(Debug)]
pub(in crate::app) struct Output {
    cmds: Vec<Cmd>,
    actions: VecDeque<Action>,
    /// Requests in flight whose failure the user must learn of, even if the part that made them is gone.
    writes: BTreeSet<RequestId>,
    /// The recipients of those that belong to a forward, which may have several.
    forwards: BTreeMap<RequestId, Target>,
    /// What the requests among `cmds` do, as far as their senders have said so.
    purposes: BTreeMap<RequestId, String>,
    last_id: u64,
    secret_source: SecretSource,
}

impl Output {
    pub(in crate::app) fn new(secret_source: SecretSource) -> Self {
        Self {
            cmds: Vec::new(),
            actions: VecDeque::new(),
            writes: BTreeSet::new(),
            forwards: BTreeMap::new(),
            purposes: BTreeMap::new(),
            last_id: 0,
            secret_source,
        }
    }

    /// Adds work for the program.
    pub(in crate::app) fn push(&mut self, cmd: Cmd) {
        self.cmds.push(cmd);
    }

    /// Runs `update`, and addresses the commands with which it scrolls to the conversation beside a thread.
    pub(in crate::app) fn beside(&mut self, update: impl FnOnce(&mut Self)) {
        let before = self.cmds.len();
        update(self);
        for cmd in self.cmds.split_off(before) {
            let scrolls = matches!(cmd, Cmd::ShowNew | Cmd::ShowNewest | Cmd::ShowMessage(_));
            self.push(if scrolls { Cmd::Beside(Box::new(cmd)) } else { cmd });
        }
    }

    /// Queues an action for the root. The root carries it out after the part has returned, and before the next input.
    pub(in crate::app) fn act(&mut self, action: impl Into<Action>) {
        self.actions.push_back(action.into());
    }

    /// Shows an error message for the whole window, replacing any earlier one.
    pub(in crate::app) fn notice(&mut self, text: impl Into<String>) {
        self.act(Action::Notice(text.into()));
    }

    /// Sends a command whose failure becomes a notice, unless a part claims the reply.
    pub(in crate::app) fn send(&mut self, command: Command) -> RequestId {
        let recipient = match &command {
            Command::Write(write @ Write::Send { to, .. }) if write.forwarding().is_some() => Some(to.clone()),
            _ => None,
        };
        let id = self.send_quietly(command);
        self.writes.insert(id);
        self.forwards.extend(recipient.map(|to| (id, to)));
        id
    }

    /// Sends a command whose outcome the user need not know, such as a read or a typing notification.
    pub(in crate::app) fn send_quietly(&mut self, command: Command) -> RequestId {
        let id = RequestId(self.new_id());
        self.cmds.push(Cmd::Ask(command, id));
        id
    }

    /// Says what a request that was just sent does, in case it needs the user's password.
    pub(in crate::app) fn set_purpose(&mut self, id: RequestId, purpose: String) {
        self.purposes.insert(id, purpose);
    }

    pub(in crate::app) fn take_purpose(&mut self, id: RequestId) -> Option<String> {
        self.purposes.remove(&id)
    }

    /// Returns a number that no request, page or download has had since the program started.
    pub(in crate::app) fn new_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// Generates a random code or token.
    pub(in crate::app) fn new_secret(&self) -> Result<Secret, RandomnessError> {
        (self.secret_source)()
    }

    /// Notes that a request was answered. Returns whether its failure has to be shown.
    pub(in crate::app) fn finish(&mut self, id: RequestId) -> bool {
        self.writes.remove(&id)
    }

    /// The recipient of an answered request, if it belongs to a forward.
    pub(in crate::app) fn take_forward(&mut self, id: RequestId) -> Option<Target> {
        self.forwards.remove(&id)
    }

    /// Drops the queued actions after a logout, and stops reporting failures of that login's writes.
    pub(in crate::app) fn forget_session(&mut self) {
        self.actions.clear();
        self.writes.clear();
    }

    pub(in crate::app) fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    pub(in crate::app) fn take_cmds(&mut self) -> Vec<Cmd> {
        mem::take(&mut self.cmds)
    }
}
