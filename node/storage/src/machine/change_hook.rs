//! A trace hook for changed rows, from which the simulator learns the state without using a query.
//!
//! It complements [`node_base::trace_hooks`], whose crate does not know the rows. In production no hook is installed.

use std::sync::OnceLock;

use chat_state::state::Change;

static HOOK: OnceLock<fn(&Change<'_>)> = OnceLock::new();

/// Calls `hook` for every later change of every node in this process, on its apply thread. The changes of an entry come
/// before its [`Step::Applied`](node_base::trace_hooks::Step::Applied).
///
/// # Panics
/// If a hook is already installed.
pub fn set_hook(hook: fn(&Change<'_>)) {
    HOOK.set(hook).expect("a process has one change hook");
}

pub(super) fn emit(change: &Change<'_>) {
    if let Some(hook) = HOOK.get() {
        hook(change);
    }
}
