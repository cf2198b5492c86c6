//! The first administrator's checklist: its steps, and which of them are done.
//!
//! It reads only what every client already has. The administrators' own lists need a recent password, and a checklist
//! must not ask for one.

use super::base::Screen;
use super::context::Context;
use super::describe::rooms;
use super::strings;
use crate::admin::Setting;
use crate::icon::Icon;
use crate::model::{Model, SetupFlag};

/// Fewest servers of which a majority is left when one fails.
const FAULT_TOLERANT_SERVERS_MIN: usize = 3;

pub(super) struct Step {
    pub(super) icon: Icon,
    pub(super) label: &'static str,
    /// Why the step matters, or what has been done.
    pub(super) detail: String,
    pub(super) is_done: bool,
    /// The page on which the step is taken.
    pub(super) screen: Screen,
}

pub(super) struct Checklist {
    pub(super) steps: [Step; 4],
}

impl Checklist {
    pub(super) fn new(cx: Context<'_>) -> Self {
        Self { steps: [name_step(cx), invite_step(cx), servers_step(cx.model), passphrase_step(cx.model)] }
    }

    /// The checklist, if the user is to be reminded of it: it is unfinished, and they have not dismissed it.
    pub(super) fn pending(cx: Context<'_>) -> Option<Self> {
        // Until the name has been fetched, a finished checklist would look unfinished.
        let is_wanted = cx.model.is_admin() && cx.model.has_setup_flag(SetupFlag::Reminder) && cx.about.is_some();
        is_wanted.then(|| Self::new(cx)).filter(|checklist| checklist.next().is_some())
    }

    /// The first step that is not done.
    pub(super) fn next(&self) -> Option<&Step> {
        self.steps.iter().find(|step| !step.is_done)
    }

    pub(super) fn done_count(&self) -> usize {
        self.steps.iter().filter(|step| step.is_done).count()
    }

    /// The progress as text: `1 of 4 steps done`.
    pub(super) fn summary(&self) -> String {
        strings::steps_done(self.done_count(), self.steps.len())
    }
}

/// The room that new accounts join, if the user is in it.
pub(super) fn default_room(cx: Context<'_>) -> Option<u64> {
    let id = cx.policy()?.value(Setting::DefaultRoom);
    rooms::joined(cx.model, id).map(|_| id)
}

fn name_step(cx: Context<'_>) -> Step {
    let name = cx.organisation_name();
    Step {
        icon: Icon::Building,
        label: strings::NAME_STEP.tr(),
        detail: name.unwrap_or(strings::NAME_STEP_ABOUT.tr()).to_owned(),
        is_done: name.is_some(),
        screen: Screen::Organisation,
    }
}

fn invite_step(cx: Context<'_>) -> Step {
    let model = cx.model;
    let knows_somebody = model.people.values().any(|person| person.user != model.me() && !person.bot && !person.gone);
    let shares_a_room = model.conversations.keys().filter_map(|&id| model.room(id)).any(|room| room.settings.size > 1);
    let is_done = knows_somebody || shares_a_room;
    let detail = if is_done {
        strings::INVITE_STEP_DONE.tr()
    } else if cx.cache.has_created_link() {
        strings::INVITE_STEP_WAITING.tr()
    } else {
        strings::INVITE_STEP_ABOUT.tr()
    };
    Step {
        icon: Icon::AddPerson,
        label: strings::INVITE_PEOPLE.tr(),
        detail: detail.to_owned(),
        is_done,
        screen: Screen::NewInvitation,
    }
}

/// Whether the cluster has enough servers to go on without one of them.
pub(super) fn is_fault_tolerant(model: &Model) -> bool {
    model.nodes.len() >= FAULT_TOLERANT_SERVERS_MIN
}

fn servers_step(model: &Model) -> Step {
    let is_declined = model.has_setup_flag(SetupFlag::EnoughServers);
    let detail = if is_fault_tolerant(model) {
        strings::servers_tolerate_a_failure(model.nodes.len() as u64)
    } else if is_declined {
        strings::SERVERS_STEP_DECLINED.to_string()
    } else {
        strings::SERVERS_STEP_ABOUT.to_string()
    };
    Step {
        icon: Icon::Servers,
        label: strings::SERVERS_STEP.tr(),
        detail,
        is_done: is_declined || is_fault_tolerant(model),
        screen: Screen::AddServers,
    }
}

/// No client ever sees the passphrase or knows where it is kept, so the user ticks this step.
fn passphrase_step(model: &Model) -> Step {
    let is_done = model.has_setup_flag(SetupFlag::PassphraseKept);
    let detail = if is_done { strings::PASSPHRASE_STEP_DONE.tr() } else { strings::PASSPHRASE_STEP_ABOUT.tr() };
    Step {
        icon: Icon::Key,
        label: strings::PASSPHRASE_STEP.tr(),
        detail: detail.to_owned(),
        is_done,
        screen: Screen::Passphrase,
    }
}
