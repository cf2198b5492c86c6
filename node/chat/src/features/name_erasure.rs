//! Erases the names of an account that is deleted with its messages (docs/operations/accounts.md).
//!
//! Most rows refer to an account by its id, so a new name in its own row is enough for them. This module finds the copies.

use wire::limits::TOPIC_BYTES_MAX;

use super::annotations::delete_message;
use crate::account_names::{AccountNames, erased_name};
use crate::resolve::free_id;
use crate::room::{Room, RoomState, WebhookFilter};
use crate::rule::{Context, change_number};
use crate::state::{Change, Lookup, Rows, State};

/// Erases the names of the deleted account `user`.
pub(crate) fn erase_names<S: State>(state: &mut S, at: Context, user: u64) -> Result<(), S::Error> {
    let names = state.account_names(user)?;
    for room in state.rooms_ever_of(user)? {
        erase_in_room(state, at, room, user, &names)?;
    }
    for webhook in state.webhooks(WebhookFilter::EverMadeBy(user))? {
        erase_in_webhook(state, webhook, &names)?;
    }
    erase_in_legacy_ids(state, user)?;
    let changed = change_number(state);
    state.write(&Change::NamesErased { id: user, changed })
}

fn erase_in_room<S: State>(
    state: &mut S,
    at: Context,
    id: u64,
    user: u64,
    names: &AccountNames,
) -> Result<(), S::Error> {
    let Some(was) = state.room(id)?.filter(|room| room.state != RoomState::Gone) else { return Ok(()) };
    // Releases before 0.3.0 have recorded one author for all of a room.
    let last_author = state.named_by(id)?;
    let is_own = |author| author == user || (author == 0 && last_author == user);
    // Anybody can call themselves "Fire alarm", and their deletion must not rename the site's room of that name.
    let is_of_site = was.public || !was.alarms.is_unused();
    let erase =
        |text: &str, is_own: bool| if is_own || !is_of_site { names.erase(text, is_own) } else { text.to_owned() };

    let mut room = Room::clone(&was);
    room.name = erase(&was.name, is_own(was.authors.name.by));
    if room.name != was.name {
        room.search = erase(&was.search, is_own(was.authors.name.by));
    }
    room.topic = erase(&was.topic, is_own(was.authors.topic));
    room.topic.truncate(room.topic.floor_char_boundary(TOPIC_BYTES_MAX));
    if let Some(earlier) = &mut room.authors.earlier {
        earlier.name = erase(&earlier.name, is_own(earlier.naming.by));
    }
    if room != *was {
        room.changed = change_number(state);
        state.write(&Change::RoomSet { id, room: &room, touched: Some(room.changed) })?;
    }

    // A notice cannot be edited, and its deletion also reaches the caches of clients.
    for number in state.notices_with_text(id)? {
        let Some(notice) = state.notice(id, number)?.filter(|notice| notice.act.has_free_text()) else { continue };
        if state.text(id, number)?.is_some_and(|text| erase(&text, notice.by == user) != text) {
            delete_message(state, at, id, number)?;
        }
    }
    Ok(())
}

fn erase_in_webhook<S: State>(state: &mut S, id: u64, names: &AccountNames) -> Result<(), S::Error> {
    let Some(webhook) = state.person(id)? else { return Ok(()) };
    let nickname = names.erase(&webhook.nickname, true);
    if nickname == webhook.nickname {
        return Ok(());
    }
    // No search finds a deleted account.
    let changed = change_number(state);
    state.write(&Change::NicknameSet { id, nickname: &nickname, search: "", changed })
}

fn erase_in_legacy_ids<S: State>(state: &mut S, user: u64) -> Result<(), S::Error> {
    let erased = erased_name(user);
    for other in state.contacts(user)? {
        let Some(id) = state.direct(user, other)? else { continue };
        let Some(account) = state.user(other)? else { continue };
        let other_name = if other == user { &erased } else { &account.name };
        let legacy_id = free_id(&**state, &erased, other_name)?;
        state.write(&Change::LegacyIdSet { id, legacy_id: &legacy_id })?;
    }
    Ok(())
}
