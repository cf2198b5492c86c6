//! Writes changes to devices, and to the address-bound logins of legacy clients, to `state.db`.

use chat_state::state::Revocation;
use rusqlite::params;
use wire::replication::command::Writer;

use super::{DeviceKind, Tx};
use crate::tables::push;
use crate::tables::rows::{Prepared as _, capped, sql};

impl Tx<'_> {
    pub(super) fn add_device(
        &self,
        id: u64,
        user: u64,
        name: &str,
        time_ms: u64,
        kind: DeviceKind,
    ) -> rusqlite::Result<()> {
        self.connection.write(
            "INSERT INTO devices (id, user, name, created_ms, seen_ms, password_ms, legacy)
             VALUES (?1, ?2, ?3, ?4, ?4, ?4, ?5)",
            params![sql(id), sql(user), name, sql(time_ms), kind == DeviceKind::Legacy],
        )
    }

    pub(super) fn touch_device(&mut self, id: u64, name: Option<&str>, time_ms: u64) -> rusqlite::Result<()> {
        self.connection.write(
            "UPDATE devices SET name = coalesce(?2, name), seen_ms = ?3 WHERE id = ?1",
            params![sql(id), name, sql(time_ms)],
        )?;
        self.cache.devices.get_mut().remove(&id);
        Ok(())
    }

    pub(super) fn declare_board(&mut self, id: u64) -> rusqlite::Result<()> {
        self.cache.devices.get_mut().remove(&id);
        self.connection.write("INSERT INTO boards (device) VALUES (?1)", [sql(id)])
    }

    pub(super) fn set_password_time(&mut self, id: u64, time_ms: u64) -> rusqlite::Result<()> {
        self.cache.devices.get_mut().remove(&id);
        self.connection.write("UPDATE devices SET password_ms = ?2 WHERE id = ?1", [id, time_ms].map(sql))
    }

    pub(super) fn revoke_device(&mut self, id: u64, time_ms: u64, why: Revocation) -> rusqlite::Result<()> {
        self.connection.write("UPDATE devices SET revoked_ms = ?2 WHERE id = ?1", params![sql(id), sql(time_ms)])?;
        push::remove(self.connection, id)?;

        // Whoever controlled the revoked device may have created a login link, so the user's login links are deleted
        // too.
        let delete_login_links =
            "DELETE FROM invitations WHERE login_ms <> 0 AND user = (SELECT user FROM devices WHERE id = ?1)";
        self.connection.write(delete_login_links, [sql(id)])?;

        if !why.is_deliberate() {
            self.connection.write("DELETE FROM device_tokens WHERE device = ?1", [sql(id)])?;
        }
        self.cache.writers.drop(self.connection, id)?;
        self.cache.devices.get_mut().remove(&id);
        Ok(())
    }

    pub(super) fn set_tokens_aside(&self, device: u64) -> rusqlite::Result<()> {
        let copy = "INSERT INTO lapsed_tokens SELECT device, hash, role, rank FROM device_tokens WHERE device = ?1";
        self.connection.write(copy, [sql(device)])
    }

    pub(super) fn revoke_lapsed_devices(&self, user: Option<u64>) -> rusqlite::Result<()> {
        let users = user.map_or([0, i64::MAX], |user| [sql(user); 2]);
        let of_users = "device IN (SELECT id FROM devices WHERE user BETWEEN ?1 AND ?2 AND revoked_ms IS NOT NULL)";
        let restore = "INSERT OR IGNORE INTO device_tokens SELECT hash, device, role, rank FROM lapsed_tokens";
        self.connection.write(&format!("{restore} WHERE {of_users} ORDER BY device, hash"), users)?;
        self.connection.write(&format!("DELETE FROM lapsed_tokens WHERE {of_users}"), users)
    }

    pub(super) fn forget_device(&mut self, id: u64) -> rusqlite::Result<()> {
        self.connection.write("DELETE FROM lapsed_tokens WHERE device = ?1", [sql(id)])?;
        self.connection.write("DELETE FROM device_tokens WHERE device = ?1", [sql(id)])?;
        self.connection.write("DELETE FROM boards WHERE device = ?1", [sql(id)])?;
        self.connection.write("DELETE FROM devices WHERE id = ?1", [sql(id)])?;
        self.cache.devices.get_mut().remove(&id);
        Ok(())
    }

    pub(super) fn bind_address(
        &mut self,
        address: &[u8; 16],
        user: u64,
        until_ms: u64,
        by: Writer,
    ) -> rusqlite::Result<()> {
        self.connection.write(
            "INSERT INTO bound_addresses (address, user, until_ms, node, epoch) VALUES (?1, ?2, ?3, ?4, ?5)
                 ON CONFLICT (user, address) DO UPDATE SET until_ms = max(until_ms, ?3), node = ?4, epoch = ?5",
            params![address, sql(user), capped(until_ms), sql(by.device), sql(by.epoch)],
        )
    }
}
