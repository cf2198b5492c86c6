//! Remembers which room a name means on this profile.
//!
//! Names are not unique, and any account can add the user to a room of its own. So a name keeps meaning the first room that
//! the profile has known by it, and another room can neither make a command fail nor receive its messages. The lowest id
//! would not do, because an old room can be renamed.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use client_core::model::{Model, RoomSettings, is_orphaned};
use client_core::secret::hex_sha256;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;
use wire::names::found_by;
use wire::v2::Code;

use crate::CliError;
use crate::output::{CHAT, warn};
use crate::who::{self, no_such_room, only_room, rooms_matching};

/// Name of the file in the profile's directory. It is not part of the database, because a command that is attached to
/// another program cannot write there.
const FILE_NAME: &str = "room-names.json";

/// The content of the file. Both maps lead from the [`key`] of a name to the id of a room.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Remembered {
    /// Id of the account that the names belong to.
    user: u64,
    /// The first room that has had each name, for as long as it has it.
    seen: BTreeMap<String, u64>,
    /// The names that commands have used. Such a name passes to another room only by the user's choice.
    used: BTreeMap<String, u64>,
}

pub(crate) struct RoomNames {
    /// `None` for a profile that is only in memory.
    path: Option<PathBuf>,
    user: u64,
    /// The ids and names of the rooms at the last call of [`RoomNames::observe`].
    observed: Vec<(u64, String)>,
    /// A command may look a name up several times, but warns only once.
    has_warned: Cell<bool>,
}

impl RoomNames {
    /// `model` is what the profile held before this command has synced.
    pub(crate) fn open(directory: Option<&Path>, model: &Model) -> Self {
        let path = directory.map(|directory| directory.join(FILE_NAME));
        let mut names = Self { path, user: 0, observed: Vec::new(), has_warned: Cell::new(false) };
        names.observe(model);
        names
    }

    /// Takes note of the rooms' current names. Call it after each change of the model.
    pub(crate) fn handle_change(&mut self, model: &Model) {
        // The order in which a sync delivers two rooms does not say which of them came first.
        if model.synced || is_logged_out(model) {
            self.observe(model);
        }
    }

    fn observe(&mut self, model: &Model) {
        if is_logged_out(model) {
            self.observed.clear();
            if let Some(path) = &self.path {
                // Usually there is no such file.
                _ = fs::remove_file(path);
            }
            return;
        }
        self.user = model.me();
        let observed = self.observed.iter().map(|(id, name)| (*id, name));
        if live_rooms(model).map(|(id, room)| (id, &room.name)).eq(observed) {
            return;
        }
        self.observed = live_rooms(model).map(|(id, room)| (id, room.name.clone())).collect();

        let mut by_name = BTreeMap::<String, Vec<u64>>::new();
        for (id, name) in &self.observed {
            by_name.entry(key(name)).or_default().push(*id);
        }
        self.update(|remembered| {
            remembered.seen.retain(|name, id| by_name.get(name).is_some_and(|rooms| rooms.contains(id)));
            for (name, rooms) in by_name {
                if let [only] = rooms[..] {
                    remembered.seen.insert(name, only);
                }
            }
        });
    }

    /// Finds a room on this device by name or id. Rooms from before a restore count only if no other matches.
    ///
    /// Rooms that the user has left do count. Otherwise their names would silently pass to other users' rooms.
    pub(crate) fn own_room(&self, model: &Model, name: &str) -> Result<u64, CliError> {
        let matching = rooms_matching(name, live_rooms(model));
        let first_seen = self.load().seen.get(&key(name)).copied();
        if let Some(id) = self.choose(name, &matching, first_seen)? {
            return Ok(id);
        }
        if let Some(id) = only_room(name, matching.into_iter())? {
            return Ok(id);
        }
        let orphans = model.rooms().filter(|(id, _)| is_orphaned(*id)).map(|(id, room)| (id, &room.settings));
        only_room(name, orphans)?.ok_or_else(|| no_such_room(name))
    }

    /// Like [`RoomNames::own_room`], but the only alarm room of that name wins over all others. Only an administrator can
    /// make one, so this is safe even if another user's room came first.
    pub(crate) fn alarm_room(&self, model: &Model, name: &str) -> Result<u64, CliError> {
        let alarm_rooms = live_rooms(model).filter(|(_, room)| room.alarm_mode != 0);
        let [(id, _)] = rooms_matching(name, alarm_rooms)[..] else { return self.own_room(model, name) };
        self.update(|remembered| _ = remembered.used.entry(key(name)).or_insert(id));
        Ok(id)
    }

    /// Finds a room among all those of the cluster, for an administrator. Returns `None` if no room matches, or if several do
    /// and none is remembered.
    ///
    /// The room that the profile has seen first is not preferred, because the user need not be in the one that they mean.
    pub(crate) fn any_room(&self, name: &str, all: &BTreeMap<u64, RoomSettings>) -> Result<Option<u64>, CliError> {
        self.choose(name, &rooms_matching(name, all.iter().map(|(id, room)| (*id, room))), None)
    }

    /// Picks one of the rooms that match `name`, and remembers it. Returns `None` if there is no reason to prefer any.
    fn choose(
        &self,
        name: &str,
        matching: &[(u64, &RoomSettings)],
        first_seen: Option<u64>,
    ) -> Result<Option<u64>, CliError> {
        let ids = Vec::from_iter(matching.iter().map(|(id, _)| *id));
        let Some(&first) = ids.first() else { return Ok(None) };
        let used = self.load().used.get(&key(name)).copied();
        // Following a room to its new name would be unsafe, because ids are reused after a restore.
        if let Some(used) = used.filter(|used| !ids.contains(used)) {
            return Err(replaced(name, used, first));
        }

        let only = (ids.len() == 1).then_some(first);
        let preferences = [used, who::id(name), first_seen, only];
        let Some(chosen) = preferences.into_iter().flatten().find(|id| ids.contains(id)) else { return Ok(None) };
        self.prefer(name, chosen);
        if let Some(other) = ids.iter().find(|&&id| id != chosen) {
            self.warn_once(&format!(
                "\"{name}\" means the room '#{chosen}', although '#{other}' matches too. `{CHAT} room prefer` changes that"
            ));
        }
        Ok(Some(chosen))
    }

    /// The room that commands have used by this name, if the user is still in it and it still has the name.
    pub(crate) fn in_use(&self, model: &Model, name: &str) -> Option<u64> {
        let id = *self.load().used.get(&key(name))?;
        let room = model.room(id).filter(|room| room.role.is_member())?;
        who::is_match(name, id, &room.settings).then_some(id)
    }

    /// Gives `name` to a room that the user has created, joined or renamed. Returns false if it stays with another room,
    /// on which a script may rely.
    pub(crate) fn claim(&self, model: &Model, name: &str, id: u64) -> bool {
        let as_id = who::id(name).filter(|&other| model.room(other).is_some());
        let is_free = self.in_use(model, name).or(as_id).is_none_or(|holder| holder == id);
        if is_free {
            self.prefer(name, id);
        }
        is_free
    }

    /// Lets `name` mean the room `id` from now on.
    pub(crate) fn prefer(&self, name: &str, id: u64) {
        self.update(|remembered| _ = remembered.used.insert(key(name), id));
    }

    /// Reads the file again, because other commands may be running.
    fn load(&self) -> Remembered {
        let stored = self.path.as_deref().map(read).transpose().unwrap_or_else(|error| {
            self.warn_once(&format!(
                "cannot read {FILE_NAME} in the profile, so the names of rooms start afresh: {error}"
            ));
            None
        });
        let own = stored.filter(|stored| stored.user == self.user);
        own.unwrap_or_else(|| Remembered { user: self.user, ..Remembered::default() })
    }

    /// A failure is only a warning, because it must not hold up an alarm.
    fn update(&self, change: impl FnOnce(&mut Remembered)) {
        let Some(path) = &self.path else { return };
        let old = self.load();
        let mut new = old.clone();
        change(&mut new);
        if new != old
            && let Err(error) = write(path, &new)
        {
            self.warn_once(&format!("cannot remember the names of rooms in {}: {error}", path.display()));
        }
    }

    fn warn_once(&self, text: &str) {
        if !self.has_warned.replace(true) {
            warn(text);
        }
    }
}

/// A digest of the folded name. The name itself would outlive its erasure from the room.
fn key(name: &str) -> String {
    hex_sha256(&found_by(name))
}

fn is_logged_out(model: &Model) -> bool {
    model.account.is_none() || model.is_revoked()
}

/// The rooms on this device, without those from before a restore.
fn live_rooms(model: &Model) -> impl Iterator<Item = (u64, &RoomSettings)> {
    model.rooms().filter(|(id, _)| !is_orphaned(*id)).map(|(id, room)| (id, &room.settings))
}

/// Error for a name whose room `used` is gone, and which the room `other` has now.
fn replaced(name: &str, used: u64, other: u64) -> CliError {
    CliError::RefusedWith(
        Code::NoSuchConversation,
        format!(
            "\"{name}\" has meant the room '#{used}', which was renamed or deleted. Anybody can have made the room that has \
             this name now: check it with `{CHAT} room members '#{other}'`, and then run `{CHAT} room prefer '#{other}'`"
        ),
    )
}

fn read(path: &Path) -> io::Result<Remembered> {
    match fs::read(path) {
        Ok(bytes) => Ok(serde_json::from_slice(&bytes)?),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Remembered::default()),
        Err(error) => Err(error),
    }
}

/// Replaces the file atomically. Only its owner can read it.
fn write(path: &Path, remembered: &Remembered) -> io::Result<()> {
    let mut file = NamedTempFile::new_in(path.with_file_name("."))?;
    file.write_all(&serde_json::to_vec(remembered)?)?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}
