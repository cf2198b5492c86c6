//! Reads the lists of administration, and finds the accounts and rooms that arguments name.

use client_core::admin::{AccountInfo, AuditEntry, Invitation, Page, Report};
use client_core::command::{Answer, Command, ListedRoom};
use client_core::model::{Delta, Model};
use wire::v2::{Request, request};

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::warn;
use crate::who::{self, Who};

/// Reads pages until the list ends or has `count_max` items. `query` gets the items so far.
fn paged<'r, T>(
    client: &mut Client,
    count_max: usize,
    query: impl Fn(&[T]) -> Request<'r>,
    page_of: impl Fn(Answer) -> Option<Page<T>>,
) -> Result<Vec<T>, CliError> {
    let (mut all, mut is_stale) = (Vec::new(), false);
    loop {
        let page = page_of(client.ask(Command::read(query(&all)))?).ok_or_else(unexpected_answer)?;
        let is_last = !page.more || page.items.is_empty();
        is_stale |= page.stale;
        all.extend(page.items);
        if is_last || all.len() >= count_max {
            break;
        }
    }
    if is_stale {
        warn("this server reaches no majority, so the list may be outdated");
    }
    all.truncate(count_max);
    Ok(all)
}

pub(super) fn accounts(client: &mut Client, pattern: &str) -> Result<Vec<AccountInfo>, CliError> {
    let query = |all: &[_]| Request::Accounts(request::Users { pattern, skip: all.len() as u64, limit: 0 });
    paged(client, usize::MAX, query, |answer| if let Answer::Accounts(page) = answer { Some(page) } else { None })
}

pub(super) fn invitations(client: &mut Client) -> Result<Vec<Invitation>, CliError> {
    let query = |all: &[_]| Request::Invitations(request::Skip { skip: all.len() as u64 });
    paged(client, usize::MAX, query, |answer| if let Answer::Invitations(page) = answer { Some(page) } else { None })
}

pub(super) fn reports(client: &mut Client) -> Result<Vec<Report>, CliError> {
    let query =
        |all: &[Report]| Request::Reports(request::Before { before: all.last().map_or(0, |last| last.id), limit: 0 });
    paged(client, usize::MAX, query, |answer| if let Answer::Reports(page) = answer { Some(page) } else { None })
}

/// Up to `number` entries below the id `before`, newest first.
pub(super) fn audit(client: &mut Client, number: u64, before: u64) -> Result<Vec<AuditEntry>, CliError> {
    let query = |all: &[AuditEntry]| {
        Request::Audit(request::Before { before: all.last().map_or(before, |last| last.id), limit: 0 })
    };
    let count_max = usize::try_from(number).unwrap_or(usize::MAX);
    paged(client, count_max, query, |answer| if let Answer::Audit(page) = answer { Some(page) } else { None })
}

pub(super) fn rooms(client: &mut Client, pattern: &str) -> Result<Vec<ListedRoom>, CliError> {
    let query = |all: &[_]| Request::Rooms(request::Rooms { pattern, skip: all.len() as u64, limit: 0, all: true });
    paged(client, usize::MAX, query, |answer| if let Answer::Rooms(page) = answer { Some(page) } else { None })
}

/// Finds an account by user name, by the same rules as the recipient of a message.
pub(super) fn account(client: &mut Client, name: &str) -> Result<AccountInfo, CliError> {
    let name = name.strip_prefix('@').unwrap_or(name);
    let matches = accounts(client, name)?;
    let mut people = Model::default();
    matches.iter().for_each(|account| people.apply(&Delta::Person(account.person.clone())));
    let person = people.person_typed(name);
    matches.into_iter().find(|account| Some(&account.person) == person).ok_or_else(|| {
        CliError::Refused(format!("there is no user called {name}: `chat admin account list` lists them"))
    })
}

/// Finds any room by name or id.
pub(super) fn room(client: &mut Client, room: &str) -> Result<ListedRoom, CliError> {
    // Rooms cannot be searched by id.
    let (listed, id) = match Who::parse_room(room)? {
        Who::Conversation(id) => (rooms(client, "")?, Some(id)),
        Who::Room(name) | Who::Person(name) => {
            let listed = rooms(client, if who::id(name).is_some() { "" } else { name })?;
            let id = who::only_room(name, listed.iter().map(|room| (room.conversation, &room.settings)))?;
            (listed, id)
        }
    };
    let unknown = || CliError::Refused(format!("there is no room \"{room}\": `chat admin rooms` lists them"));
    listed.into_iter().find(|room| Some(room.conversation) == id).ok_or_else(unknown)
}
