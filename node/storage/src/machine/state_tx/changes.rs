//! The longer cases of [`Rows::store`](chat_state::state::Rows::store).

use std::ops::RangeInclusive;
use std::sync::Arc;

use chat_state::admin::{Flags, ImportProgress};
use chat_state::credential::StoredCredential;
use chat_state::features::revisions::REACTION_QUOTA_BYTES;
use chat_state::room::{Membership, Notice, Room};
use chat_state::state::NameKeys;
use rusqlite::params;

use super::Tx;
use crate::tables::rows::{Prepared as _, sql};
use crate::tables::usage::{CHARGE, charge_at};
use crate::tables::{
    admin, alarms, details, expiry, files, imports, name_erasure, name_keys, records, rooms, sign_in, webhooks,
};

impl Tx<'_> {
    pub(super) fn delete_user(&mut self, id: u64, time_ms: u64, changed: u64) -> rusqlite::Result<()> {
        webhooks::remove(self.connection, id)?;
        sign_in::forget_source(self.connection, id)?;
        self.connection.write(
            "UPDATE users SET deleted_ms = ?2, password_hash = NULL, second_factor = NULL, picture = 0, status = '',
             changed = max(changed, ?3), shown = max(shown, ?3)
                 WHERE id = ?1",
            params![sql(id), sql(time_ms), sql(changed)],
        )?;
        self.set_picture([id, 0], 0, &[])?;
        records::delete_all(self.connection, id)?;
        self.cache.records.get_mut().clear();
        self.cache.users.get_mut().remove(&id);
        self.number(changed);
        Ok(())
    }

    pub(super) fn erase_names(&mut self, id: u64, changed: u64) -> rusqlite::Result<()> {
        self.deleted = true;
        self.cache.writers.flush(self.connection)?;
        self.cache.users.get_mut().remove(&id);
        self.number(changed);
        name_erasure::erase(self.connection, id, changed)
    }

    pub(super) fn set_legacy_id(&mut self, id: u64, legacy_id: &str) -> rusqlite::Result<()> {
        self.cache.labels.get_mut().retain(|_, conversation| *conversation != id);
        self.with_conversation(id, |found| legacy_id.clone_into(&mut Arc::make_mut(&mut found.rules).legacy_id))?;
        self.connection.write("UPDATE conversations SET legacy_id = ?2 WHERE id = ?1", params![sql(id), legacy_id])
    }

    pub(super) fn set_view_limit(&mut self, id: u64, limit: u32, changed: u64) -> rusqlite::Result<()> {
        self.connection.write(
            "UPDATE users SET view_limit = ?2, changed = max(changed, ?3) WHERE id = ?1",
            params![sql(id), limit, sql(changed)],
        )?;
        self.cache.users.get_mut().remove(&id);
        self.number(changed);
        Ok(())
    }

    pub(super) fn rename_user(
        &mut self,
        id: u64,
        name: &str,
        keys: NameKeys<'_>,
        time_ms: u64,
    ) -> rusqlite::Result<()> {
        let reserve =
            "INSERT OR REPLACE INTO former_names SELECT id, name, fold, skeleton, ?2 FROM users WHERE id = ?1";
        self.connection.write(reserve, [id, time_ms].map(sql))?;
        self.cache.users.get_mut().remove(&id);
        self.connection.write(
            "UPDATE users SET name = ?2, fold = ?3, skeleton = ?4, search = ?5 WHERE id = ?1",
            params![sql(id), name, keys.fold, keys.skeleton, keys.search],
        )
    }

    pub(super) fn set_nickname(&mut self, id: u64, nickname: &str, search: &str, changed: u64) -> rusqlite::Result<()> {
        self.connection.write(
            "UPDATE users SET nickname = ?2, nickname_search = ?4, changed = ?3, shown = ?3 WHERE id = ?1",
            params![sql(id), nickname, sql(changed), search],
        )?;
        self.number(changed);
        Ok(())
    }

    pub(super) fn set_profile(&mut self, id: u64, picture: u64, status: &str, changed: u64) -> rusqlite::Result<()> {
        self.number(changed);
        self.connection.write(
            "UPDATE users SET picture = ?2, status = ?3, changed = ?4, shown = ?4 WHERE id = ?1",
            params![sql(id), sql(picture), status, sql(changed)],
        )
    }

    pub(super) fn set_picture(&mut self, [user, room]: [u64; 2], id: u64, jpeg: &[u8]) -> rusqlite::Result<()> {
        self.connection.write("DELETE FROM pictures WHERE user = ?1 AND room = ?2", [user, room].map(sql))?;
        self.deleted |= self.connection.changes() > 0;
        if jpeg.is_empty() {
            return Ok(());
        }
        self.connection.write("INSERT INTO pictures VALUES (?, ?, ?, ?)", params![sql(id), sql(user), sql(room), jpeg])
    }

    pub(super) fn add_conversation(
        &mut self,
        id: u64,
        legacy_id: &str,
        members: &[u64],
        time_ms: u64,
        changed: u64,
    ) -> rusqlite::Result<()> {
        // One member is a notebook, stored as a pair of the same person.
        let pair = match *members {
            [one] => Some((one, one)),
            [one, two] => Some((one, two)),
            _ => None,
        };
        self.connection.write(
            "INSERT INTO conversations (id, legacy_id, low, high, last_number, created_ms, changed)
                 VALUES (?1, ?2, ?3, ?4, 0, ?5, ?6)",
            params![sql(id), legacy_id, pair.map(|p| sql(p.0)), pair.map(|p| sql(p.1)), sql(time_ms), sql(changed)],
        )?;
        for &member in members {
            self.connection.write(
                "INSERT INTO members (conversation, user, read_mark) VALUES (?1, ?2, 0)",
                params![sql(id), sql(member)],
            )?;
        }
        self.progress.next.conversation = self.progress.next.conversation.max(id + 1);
        self.number(changed);
        Ok(())
    }

    /// Advances the counters of the conversation or room that has a new message.
    pub(super) fn message_added(&mut self, id: u64, conversation: u64, number: u64) -> rusqlite::Result<()> {
        self.number(id);
        if self.with_conversation(conversation, |found| found.last_number = number)?.is_some() {
            self.grown.insert(conversation);
            return Ok(());
        }
        self.cache
            .rooms
            .get_mut()
            .count(self.connection, conversation, |room| (room.last_number, room.touched) = (number, id))
    }

    pub(super) fn add_notice(
        &mut self,
        [id, room, number, time_ms]: [u64; 4],
        notice: Notice,
        text: &str,
    ) -> rusqlite::Result<()> {
        *self.texts.entry(notice.by).or_default() += text.len() as i64;
        if notice.act.has_free_text() && !text.is_empty() {
            self.connection.write("UPDATE rooms SET named_by = ?2 WHERE id = ?1", [room, notice.by].map(sql))?;
        }
        let notice = postcard::to_vec(&notice).expect("a notice always encodes");
        self.messages()?.write(
            "INSERT INTO messages (id, conversation, number, time_ms, notice, text, sender, device, epoch, seq)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, 0, 0, 0, 0)",
            params![sql(id), sql(room), sql(number), sql(time_ms), notice, text],
        )?;
        self.message_added(id, room, number)
    }

    pub(super) fn set_room(&mut self, id: u64, room: &Room, touched: Option<u64>) -> rusqlite::Result<()> {
        let rooms = self.cache.rooms.get_mut();
        let alarms_before = rooms.room(self.connection, id)?.map(|cached| cached.room.alarms).unwrap_or_default();
        self.alarms_changed |= alarms_before != room.alarms;
        rooms.set_room(self.connection, id, room)?;
        self.progress.next.conversation = self.progress.next.conversation.max(id + 1);
        let Some(touched) = touched else { return Ok(()) };
        self.number(touched);
        self.cache.rooms.get_mut().count(self.connection, id, |room| room.touched = touched)
    }

    /// Removes messages and tombstones, and returns how many rows that were.
    pub(super) fn remove_messages(&mut self, conversation: u64, upto: u64, count_max: u32) -> rusqlite::Result<usize> {
        self.deleted = true;
        let removed = expiry::remove(self.messages()?, conversation, upto, count_max)?;
        self.removed_texts += removed.len() as u64;
        for &(sender, bytes, _) in &removed {
            self.free_text(sender, bytes);
        }
        if let Some(last) = removed.iter().filter_map(|&(.., number)| number).max() {
            self.remove_details(conversation, 0..=last)?;
        }
        Ok(removed.len())
    }

    pub(super) fn purge_room(&mut self, id: u64, count_max: u32) -> rusqlite::Result<()> {
        self.set_picture([0, id], 0, &[])?;
        alarms::remove(self.connection, id, 0..=u64::MAX)?;
        if self.remove_messages(id, u64::MAX, count_max)? >= count_max as usize {
            return Ok(());
        }
        self.connection.write("DELETE FROM past_memberships WHERE room = ?1", [sql(id)])?;
        self.cache.rooms.get_mut().count(self.connection, id, |room| room.last_number = 0)
    }

    pub(super) fn erase_roll_call(&mut self, room: u64, number: u64) -> rusqlite::Result<()> {
        self.deleted = true;
        alarms::remove(self.connection, room, number..=number)
    }

    /// Credits deleted text to a user's quota.
    fn free_text(&mut self, user: u64, bytes: i64) {
        *self.texts.entry(user).or_default() -= bytes;
    }

    fn remove_details(&mut self, conversation: u64, numbers: RangeInclusive<u64>) -> rusqlite::Result<()> {
        let range = [conversation, *numbers.start(), *numbers.end()].map(sql);
        self.files.extend(files::detach(self.connection, "conversation = ?1 AND number BETWEEN ?2 AND ?3", range)?);
        alarms::remove_alerts(self.connection, conversation, numbers.clone())?;
        for user in details::remove(self.connection, conversation, numbers)? {
            self.free_text(user, REACTION_QUOTA_BYTES as i64);
        }
        Ok(())
    }

    /// Prepares to overwrite the text of a message: credits it to the quota, and schedules its secure erase.
    pub(super) fn take_text(&mut self, conversation: u64, number: u64) -> rusqlite::Result<()> {
        self.deleted = true;
        let stored = self.messages()?.find_one(
            &format!("SELECT {CHARGE} FROM messages WHERE conversation = ?1 AND number = ?2 AND deleted = 0"),
            params![sql(conversation), sql(number)],
            charge_at,
        )?;
        if let Some((sender, bytes)) = stored {
            self.removed_texts += 1;
            self.free_text(sender, bytes);
        }
        Ok(())
    }

    /// Replaces a message with a tombstone: the row stays, without its text, so that sync can report the deletion.
    pub(super) fn delete_message(&mut self, conversation: u64, number: u64, changed: u64) -> rusqlite::Result<()> {
        self.take_text(conversation, number)?;
        self.connection.write(
            "UPDATE messages SET text = '', deleted = 1, changed = ?3
                 WHERE conversation = ?1 AND number = ?2 AND deleted = 0",
            params![sql(conversation), sql(number), sql(changed)],
        )?;
        self.remove_details(conversation, number..=number)?;
        self.revised(conversation, changed)
    }

    /// Records that the change number `changed` is a revision. Only a room has counters for that.
    pub(super) fn revised(&mut self, conversation: u64, changed: u64) -> rusqlite::Result<()> {
        self.number(changed);
        self.cache
            .rooms
            .get_mut()
            .count(self.connection, conversation, |room| (room.touched, room.revised) = (changed, changed))
    }

    pub(super) fn begin_file(
        &mut self,
        id: u64,
        owner: u64,
        key: u64,
        size: u64,
        sha256: &[u8; 32],
        time_ms: u64,
    ) -> rusqlite::Result<()> {
        self.connection.write(
            "INSERT INTO files (id, owner, key, size, sha256, begun_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
            params![sql(id), sql(owner), sql(key), sql(size), sha256, sql(time_ms)],
        )?;
        self.number(id);
        self.files.push(id);
        Ok(())
    }

    pub(super) fn set_membership(
        &mut self,
        room: u64,
        user: u64,
        membership: Membership,
        changed: u64,
    ) -> rusqlite::Result<()> {
        self.cache.rooms.get_mut().invalidate((room, user));
        rooms::set_membership(self.connection, (room, user), membership, changed)?;
        self.number(changed);
        Ok(())
    }

    pub(super) fn mark_room_read(&mut self, room: u64, user: u64, read: u64, changed: u64) -> rusqlite::Result<()> {
        self.cache.rooms.get_mut().invalidate((room, user));
        let statement = "UPDATE room_members SET read_mark = ?3, changed = ?4 WHERE user = ?1 AND room = ?2";
        self.connection.write(statement, [user, room, read, changed].map(sql))?;
        self.number(changed);
        Ok(())
    }

    pub(super) fn advance_import(&mut self, digest: &[u8; 32], progress: ImportProgress) -> rusqlite::Result<()> {
        imports::set_progress(self.connection, digest, progress)?;
        let next = &mut self.progress.next;
        next.user = next.user.max(progress.first_user + progress.people);
        next.conversation = next.conversation.max(progress.first_conversation + progress.conversations);
        Ok(())
    }

    pub(super) fn advance_receipts(
        &mut self,
        conversation: u64,
        user: u64,
        delivered: u64,
        read: u64,
        changed: u64,
    ) -> rusqlite::Result<()> {
        self.connection.write(
            "UPDATE members SET delivered_mark = ?3, read_mark = ?4, changed = ?5
             WHERE conversation = ?1 AND user = ?2",
            params![sql(conversation), sql(user), sql(delivered), sql(read), sql(changed)],
        )?;
        self.number(changed);
        Ok(())
    }

    pub(super) fn clear_view(&mut self, conversation: u64, user: u64, upto: u64, changed: u64) -> rusqlite::Result<()> {
        self.connection.write(
            "UPDATE members SET cleared = ?3, cleared_changed = ?4 WHERE conversation = ?1 AND user = ?2",
            params![sql(conversation), sql(user), sql(upto), sql(changed)],
        )?;
        self.number(changed);
        Ok(())
    }

    pub(super) fn set_flags(&mut self, id: u64, flags: Flags, changed: u64) -> rusqlite::Result<()> {
        admin::set_flags(self.connection, id, flags, changed)?;
        self.cache.users.get_mut().remove(&id);
        self.number(changed);
        Ok(())
    }

    pub(super) fn set_record(
        &mut self,
        owner: u64,
        name: &str,
        key: u64,
        value: u64,
        changed: u64,
    ) -> rusqlite::Result<()> {
        records::set(self.connection, (owner, name, key), value, changed)?;
        self.cache.records.get_mut().get_mut(name).map(|table| table.remove(&(owner, key)));
        self.number(changed);
        Ok(())
    }

    pub(super) fn edit_message(
        &mut self,
        (conversation, number): (u64, u64),
        sender: u64,
        text: &str,
        mentions: &[u64],
        time_ms: u64,
        changed: u64,
    ) -> rusqlite::Result<()> {
        self.take_text(conversation, number)?;
        *self.texts.entry(sender).or_default() += text.len() as i64;
        let statement = "UPDATE messages SET text = ?3 WHERE conversation = ?1 AND number = ?2 AND deleted = 0";
        self.connection.write(statement, params![sql(conversation), sql(number), text])?;
        details::edit(self.connection, (conversation, number), mentions, time_ms, changed)?;
        self.revised(conversation, changed)
    }

    pub(super) fn add_user(
        &mut self,
        id: u64,
        (name, keys): (&str, NameKeys<'_>),
        (nickname, nickname_search): (&str, &str),
        password_hash: StoredCredential<&str>,
        view_limit: u32,
        time_ms: u64,
    ) -> rusqlite::Result<()> {
        let NameKeys { fold, skeleton, search } = keys;
        name_keys::prune_digests(self.connection, time_ms)?;
        self.connection.write(
            "INSERT INTO users (id, name, fold, skeleton, search, nickname, nickname_search, password_hash,
                                view_limit, created_ms)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10)",
            params![
                sql(id),
                name,
                fold,
                skeleton,
                search,
                nickname,
                nickname_search,
                password_hash.encode(),
                view_limit,
                sql(time_ms)
            ],
        )?;
        self.progress.next.user = self.progress.next.user.max(id + 1);
        Ok(())
    }
}
