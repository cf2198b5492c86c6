//! Stores [`chat_state::state::Change::NamesErased`], in the tables that no rule reads names from.

use chat_state::account_names::{AccountNames, erased_name};
use rusqlite::{Connection, params};
use wire::replication::command::{AdminRefusal, Outcome, Refusal, RoomRefusal};
use wire::v2::admin::AdminAct;

use super::name_keys;
use super::rows::{self, Prepared as _, postcard_at, sql, u64_at};

/// See [`chat_state::state::Rows::account_names`].
pub(crate) fn account_names(connection: &Connection, user: u64) -> rusqlite::Result<AccountNames> {
    let names: Vec<[String; 4]> = connection.find_all(
        "SELECT name, search, nickname, nickname_search FROM users WHERE id = ?1
         UNION ALL SELECT name, fold, '', '' FROM former_names WHERE user = ?1",
        [sql(user)],
        |row| Ok([row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?]),
    )?;
    Ok(names.into_iter().flatten().collect())
}

/// See [`chat_state::state::Rows::erased_accounts`].
pub(crate) fn erased_accounts(connection: &Connection) -> rusqlite::Result<Vec<u64>> {
    let query = "SELECT DISTINCT user FROM audit WHERE act = ?1 ORDER BY user";
    connection.find_all(query, [sql(AdminAct::EraseAccount.number())], |row| u64_at(row, 0))
}

/// Erases the names of a deleted account. No outcome may be waiting in a buffer.
pub(crate) fn erase(connection: &Connection, user: u64, changed: u64) -> rusqlite::Result<()> {
    let names = account_names(connection, user)?;
    let erased = erased_name(user);
    erase_in_audit_log(connection, user, &names, &erased)?;
    erase_in_invitations(connection, user, &names)?;
    erase_in_outcomes(connection, &names, &erased)?;
    // People name a device after themselves, and that of legacy clients is named after their address.
    connection.write("UPDATE devices SET name = '' WHERE user = ?1", [sql(user)])?;
    name_keys::reserve_as_digests(connection, user)?;
    connection.write(
        "UPDATE users SET name = ?2, nickname = ?2, fold = ?2, skeleton = ?2, search = ?2, nickname_search = ?2,
            changed = ?3, shown = ?3 WHERE id = ?1",
        params![sql(user), erased, sql(changed)],
    )
}

fn erase_in_audit_log(connection: &Connection, user: u64, names: &AccountNames, erased: &str) -> rusqlite::Result<()> {
    // In a row without a room, the column holds a former name of the account, or its login name in a directory.
    let former_names = "UPDATE audit SET room_name = ?2 WHERE user = ?1 AND room = 0 AND room_name <> ''";
    connection.write(former_names, params![sql(user), erased])?;

    let room_names: Vec<(i64, String)> = connection.find_all(
        // The rules have decided about a room's present name already.
        "SELECT id, room_name FROM audit WHERE room IN (SELECT room FROM room_members WHERE user = ?1)
         AND NOT EXISTS (SELECT 1 FROM rooms WHERE rooms.id = audit.room AND rooms.name = audit.room_name)",
        [sql(user)],
        |row| Ok((row.get(0)?, row.get(1)?)),
    )?;
    for (id, room_name) in room_names {
        let without = names.erase(&room_name, true);
        if without != room_name {
            connection.write("UPDATE audit SET room_name = ?2 WHERE id = ?1", (id, without))?;
        }
    }
    Ok(())
}

fn erase_in_invitations(connection: &Connection, user: u64, names: &AccountNames) -> rusqlite::Result<()> {
    let labels: Vec<([u8; 32], String, bool)> = connection.find_all(
        "SELECT digest, label,
            by = ?1 OR EXISTS (SELECT 1 FROM invitation_uses WHERE digest = invitations.digest AND user = ?1)
         FROM invitations WHERE label <> ''",
        [sql(user)],
        |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)),
    )?;
    for (digest, label, is_own) in labels {
        let without = names.erase(&label, is_own);
        if without != label {
            connection.write("UPDATE invitations SET label = ?2 WHERE digest = ?1", (digest, without))?;
        }
    }
    Ok(())
}

/// The outcomes of a device stay until it has made many more writes, which may be never.
fn erase_in_outcomes(connection: &Connection, names: &AccountNames, erased: &str) -> rusqlite::Result<()> {
    for name in names.iter() {
        let runs: Vec<(i64, i64, Vec<Outcome>)> = connection.find_all(
            "SELECT device, first_seq, outcomes FROM kept_runs WHERE instr(outcomes, ?1) > 0",
            [name.as_bytes()],
            |row| Ok((row.get(0)?, row.get(1)?, postcard_at(row, 2)?)),
        )?;
        for (device, first_seq, mut outcomes) in runs {
            for outcome in &mut outcomes {
                erase_in_outcome(connection, outcome, name, erased)?;
            }
            let outcomes = postcard::to_vec(&outcomes).expect("outcomes always encode");
            let update = "UPDATE kept_runs SET outcomes = ?3 WHERE device = ?1 AND first_seq = ?2";
            connection.write(update, (device, first_seq, outcomes))?;
        }
    }
    Ok(())
}

/// Whether an outcome changes must not depend on the others of its row, because each replica groups them differently.
fn erase_in_outcome(connection: &Connection, outcome: &mut Outcome, name: &str, erased: &str) -> rusqlite::Result<()> {
    use RoomRefusal::{Banned, IsWebhook, NotAdded, TooManyRooms};

    match outcome {
        Outcome::Conversation { id, legacy_id } if legacy_id.contains(name) => {
            if let Some((conversation, _)) = rows::conversation(connection, *id)? {
                *legacy_id = conversation.legacy_id;
            }
        }
        Outcome::Refused(
            Refusal::PeerGone { name: named }
            | Refusal::UnknownName { name: named }
            | Refusal::Admin(AdminRefusal::Blocking(named) | AdminRefusal::BlockedBy(named))
            | Refusal::Room(Banned(named) | IsWebhook(named) | NotAdded(named) | TooManyRooms(named)),
        ) if named.as_str() == name => erased.clone_into(named),
        _ => {}
    }
    Ok(())
}
