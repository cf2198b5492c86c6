//! Read-only mode, in which the engine runs after the storage has failed, so that alarms still arrive and can be answered.
//!
//! The profile on disk must stay usable for the next engine, which knows nothing of this one:
//!
//! * The engine keeps resuming with the saved token. Using a successor would make the saved one look stolen.
//! * It leaves queued writes to the next engine, which would otherwise send them again. It does repeat the writes that have
//!   a saved sequence number, because that is idempotent, and no other write may take their numbers.
//! * It takes no new writes except those of alarms, which are worth the risk of being lost with the worker.

use client_core::command::Command;
use client_core::engine::Engine;
use client_core::model::{Model, WriteState};
use client_core::store::{Contents, Identity};

/// Whether a command raises, answers or ends an alarm.
pub(crate) fn is_urgent(command: &Command) -> bool {
    matches!(command, Command::Write(write) if write.is_urgent())
}

/// Whether a command is carried out in read-only mode.
pub(crate) fn allows(command: &Command) -> bool {
    match command {
        Command::Write(write) => write.is_urgent(),
        Command::About
        | Command::After { .. }
        | Command::Challenge { .. }
        | Command::ConnectNow
        | Command::Fetch { .. }
        | Command::History { .. }
        | Command::Invitation(_)
        | Command::Locate { .. }
        | Command::LoginLink
        | Command::MarkRead { .. }
        | Command::Next { .. }
        | Command::OpenConversation { .. }
        | Command::Read(_)
        | Command::Reauthenticate(_)
        | Command::Revoke { .. }
        | Command::Signal(_)
        | Command::Typing { .. }
        | Command::View(_)
        | Command::Watch(_) => true,
        Command::ChangePassword { .. }
        | Command::DeleteAccount { .. }
        | Command::Detach { .. }
        | Command::Discard { .. }
        | Command::DismissAlarmEnd { .. }
        | Command::DismissWarning { .. }
        | Command::Draft { .. }
        | Command::Fold(..)
        | Command::LogIn { .. }
        | Command::LogOut
        | Command::RemoveRoom { .. }
        | Command::Replace { .. }
        | Command::Resend { .. }
        | Command::Reset { .. }
        | Command::Send { .. }
        | Command::SetSetupFlag(..)
        | Command::SignIn(_)
        | Command::SignUp { .. } => false,
    }
}

/// What the last successful commit has left on disk, as far as read-only mode depends on it.
pub(crate) struct Saved {
    pub(crate) identity: Identity,
    last_assigned_seq: u64,
}

impl Saved {
    /// Call this only while the engine has no uncommitted changes.
    pub(crate) fn of(engine: &Engine) -> Self {
        Self { identity: engine.identity().clone(), last_assigned_seq: engine.model().last_assigned_seq }
    }

    /// Rebuilds the profile from the memory of a stopped engine, in case that the disk cannot be read either.
    pub(crate) fn salvage(self, engine: &Engine) -> Contents {
        let old = engine.model();
        let mut model = Model::default();
        model.account.clone_from(&old.account);
        model.conversations.clone_from(&old.conversations);
        model.people.clone_from(&old.people);
        model.records.clone_from(&old.records);
        model.drafts.clone_from(&old.drafts);
        model.outbox.clone_from(&old.outbox);
        model.outbox.retain(|_, outgoing| outgoing.seq <= self.last_assigned_seq);
        model.last_assigned_seq = self.last_assigned_seq;
        model.cursor = old.cursor;
        model.reindex_names();
        let addresses = old.nodes.iter().filter_map(|node| node.address.parse().ok()).collect();
        Contents { identity: self.identity, addresses, model }
    }
}

/// Removes the writes that are left to the next engine.
pub(crate) fn drop_queued_writes(model: &mut Model) {
    model.outbox.retain(|_, outgoing| outgoing.state != WriteState::Queued);
}
