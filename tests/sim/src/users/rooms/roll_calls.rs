//! Reads roll calls and open alerts in a raw session, and checks the replies.

use anyhow::{Result, bail, ensure};
use client_core::model::alarm::RollCall;
use wire::v2::request::{ListRollCalls, ReadAlerts, ReadRollCall};
use wire::v2::roll_call::OwnedRollCalls;
use wire::v2::room::Role;
use wire::v2::{Code, Reply, Request};

use super::answers::{check_list, check_roll_call};
use super::session::Session;
use crate::run_outcome::{count, require};
use crate::time::true_ms;
use crate::watch;

/// Reads a roll call. Returns `None` if the user is refused.
pub(super) fn read(session: &mut Session, wanted: &ReadRollCall) -> Result<Option<RollCall>> {
    let asked_ms = true_ms();
    let page = session.ask(Request::RollCall(wanted.clone()), |reply| match reply {
        Reply::RollCall(page) => Ok(Some(RollCall::from(&page))),
        Reply::Error(error) if matches!(error.code, Code::NotAllowed | Code::NoSuchMessage) => Ok(None),
        other => bail!("to roll_call: {other:?}"),
    })?;
    match &page {
        Some(page) => require(check_roll_call(session.user, wanted, page, asked_ms)),
        None => count("alarm roll calls refused", 1),
    }
    Ok(page)
}

/// Lists the roll calls of a room. Returns `None` if the user is refused.
pub(super) fn list(session: &mut Session, wanted: &ListRollCalls) -> Result<Option<OwnedRollCalls>> {
    let asked_ms = true_ms();
    let page = session.ask(Request::RollCalls(wanted.clone()), |reply| match reply {
        Reply::RollCalls(page) => Ok(Some(OwnedRollCalls::from(&page))),
        Reply::Error(error) if error.code == Code::NotAllowed => Ok(None),
        other => bail!("to roll_calls: {other:?}"),
    })?;
    if let Some(page) = &page {
        require(check_list(session.user, wanted, page, asked_ms));
    }
    Ok(page)
}

pub(super) fn read_alerts(session: &mut Session, conversation: u64) -> Result<()> {
    let asked_ms = true_ms();
    let user = session.user;
    session.ask(Request::OpenAlerts(ReadAlerts { conversation }), |reply| match reply {
        Reply::Messages(page) => {
            let numbers = Vec::from_iter(page.messages.iter().map(|message| message.number));
            count("alarm lists with several open alerts read", usize::from(numbers.len() > 1));
            let rooms = watch::rooms();
            require(rooms.all[&conversation].alarms.snapshots.check_alerts(user, &numbers, asked_ms, page.stale));
            Ok(())
        }
        Reply::Error(error) if error.code == Code::NoSuchConversation => Ok(()),
        other => bail!("to open_alerts: {other:?}"),
    })
}

/// Asks for all roll calls in the rooms of a session at rest. A node must show each to exactly those who may read it.
pub(super) fn audit(session: &mut Session) -> Result<()> {
    let user = session.user;
    let ids =
        Vec::from_iter(watch::rooms().of(user).filter(|(_, room)| room.row.alarms.latest.is_some()).map(|(id, _)| id));
    for conversation in ids {
        let numbers = Vec::from_iter(watch::rooms().all[&conversation].alarms.all.keys().copied());
        for number in numbers.into_iter().chain([0]) {
            let page = read(session, &ReadRollCall { conversation, number, ..ReadRollCall::default() })?;
            let rooms = watch::rooms();
            let current = rooms.all[&conversation].alarms.snapshots.current();
            let is_permitted = current.is_some_and(|current| current.may_read(user, number));
            let is_shown = page.as_ref().is_some_and(|page| !page.stale);
            ensure!(is_shown == is_permitted, "roll call {number} of {conversation} is {page:?}");
        }

        let page = list(session, &ListRollCalls { conversation, before: 0 })?;
        let is_moderator = watch::rooms().all[&conversation].membership(user).role >= Role::Moderator;
        let is_shown = page.as_ref().is_some_and(|page| !page.stale);
        ensure!(is_shown == is_moderator, "the roll calls of {conversation} are {page:?}");
        read_alerts(session, conversation)?;
    }
    Ok(())
}
