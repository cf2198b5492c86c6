//! Adapts a dataset to what earlier imports have added to the cluster.
//!
//! This changes the content of import items, but never their number or order, so that a stored position means the same
//! to every run.

mod renames;
#[cfg(test)]
mod tests;

use chat_state::admin::{ImportKey, ImportProgress};
use node_storage::query::{QueryError, StateReader};

use super::compare::{conversation_id, user_id};
use super::dataset::{Conversation, Dataset};
use super::keys::OtherKey;

/// Gives the people, rooms and messages of `data` the keys under which the cluster knows them, and finds the items that
/// must not be applied. `import` is the progress of this file's import, if it has begun.
pub(super) fn adapt(data: &mut Dataset, state: &StateReader, import: Option<ImportProgress>) -> Result<(), QueryError> {
    for &OtherKey { number, key } in &data.keys.former_people {
        if is_replacement(state, ImportKey::Person, data.person_keys[&number], key)? {
            data.person_keys.insert(number, key);
        }
    }
    for &OtherKey { number, key } in &data.keys.former_rooms {
        if is_replacement(state, ImportKey::Room, data.room_keys[&number], key)? {
            data.room_keys.insert(number, key);
        }
    }
    if !data.keys.identities.is_empty() {
        renames::follow(data, state, import)?;
    }
    skip_profiles_of_existing_accounts(data, state)?;
    keep_new_messages_unread(data, state, import)
}

/// Whether the cluster knows the key `former`, and does not know the key `current`.
fn is_replacement(
    state: &StateReader,
    kind: fn(u64) -> ImportKey,
    current: u64,
    former: u64,
) -> Result<bool, QueryError> {
    Ok(state.imported(kind(current))?.is_none() && state.imported(kind(former))?.is_some())
}

/// People may have changed or removed their picture here since an earlier import has activated their account.
fn skip_profiles_of_existing_accounts(data: &mut Dataset, state: &StateReader) -> Result<(), QueryError> {
    for &person in data.profiles.keys() {
        if let Some(user) = user_id(data, person, state, None)?
            && state.imported(ImportKey::Activated(user))?.is_some()
        {
            data.skipped.profiles.insert(person);
        }
    }
    Ok(())
}

/// In a conversation of an earlier import, the only effect of the item of an existing member is that all new messages
/// count as read. It is skipped for those who have not read them all, or they would miss their mentions.
fn keep_new_messages_unread(
    data: &mut Dataset,
    state: &StateReader,
    import: Option<ImportProgress>,
) -> Result<(), QueryError> {
    for member in data.members.iter().filter(|member| member.read != u64::MAX) {
        let Some(user) = user_id(data, member.person, state, None)? else { continue };
        let Some(id) = conversation_id(data, member.conversation, state)? else { continue };
        let is_direct = matches!(data.conversation(member.conversation), Some(Conversation::Direct { .. }));
        let is_member = is_direct || state.is_in_room(user, id)?;
        if is_member && !import.is_some_and(|import| import.has_conversation(id)) {
            data.skipped.members.insert((member.conversation, member.person));
        }
    }
    Ok(())
}
