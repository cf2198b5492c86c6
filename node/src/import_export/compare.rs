//! Compares a dataset with what earlier imports from the same workspace have created, so that the report shows only
//! what is new.

use std::collections::{BTreeMap, BTreeSet};

use chat_state::admin::{ImportKey, ImportProgress};
use chat_state::features::import::Item;
use chat_state::room::RoomState;
use chat_state::state::Lookup as _;
use node_storage::query::export::RoomLine;
use node_storage::query::{QueryError, StateReader};

use super::dataset::{Conversation, Dataset};
use super::report::{Counts, Imported};

/// Id of the account that an import has created or reserved for the person `number`.
pub(super) fn user_id(
    data: &Dataset,
    number: u64,
    state: &StateReader,
    import: Option<ImportProgress>,
) -> Result<Option<u64>, QueryError> {
    match data.person_keys.get(&number) {
        Some(&key) => state.imported(ImportKey::Person(key)),
        None => Ok(import.and_then(|import| import.user(number))),
    }
}

/// Id of the room or direct conversation that stands for the conversation `number` of a dataset with keys, if there is one.
pub(super) fn conversation_id(data: &Dataset, number: u64, state: &StateReader) -> Result<Option<u64>, QueryError> {
    match data.conversation(number) {
        Some(&Conversation::Direct { people: [one, other], .. }) => {
            match (user_id(data, one, state, None)?, user_id(data, other, state, None)?) {
                (Some(one), Some(other)) => state.direct(one, other),
                _ => Ok(None),
            }
        }
        Some(Conversation::Room(_)) => {
            data.room_keys.get(&number).map_or(Ok(None), |&key| state.imported(ImportKey::Room(key)))
        }
        None => Ok(None),
    }
}

/// Moves the people, conversations and messages that already exist from `report.counts` to `report.already_imported`. Also
/// reports who has more access on this cluster than in the export. `completed` has the ids of the conversations whose
/// earlier messages get files.
pub(super) fn subtract_known(
    data: &Dataset,
    state: &StateReader,
    completed: &BTreeSet<u64>,
    report: &mut Imported,
) -> Result<(), QueryError> {
    let mut comparison = Comparison {
        data,
        state,
        report,
        user_ids: BTreeMap::new(),
        deleted_people: BTreeSet::new(),
        conversation_ids: BTreeMap::new(),
        deleted_rooms: BTreeSet::new(),
        other_readers: BTreeMap::new(),
    };
    comparison.match_people()?;
    comparison.match_conversations()?;
    if comparison.report.already_imported != Counts::default() {
        comparison.subtract()?;
    }
    for (number, places) in comparison.other_readers {
        if comparison.conversation_ids.get(&number).is_some_and(|id| completed.contains(id)) {
            places.iter().for_each(|place| comparison.report.changes.note(EXPOSED, place));
        }
    }
    Ok(())
}

/// Heading in the report for people who can read a room here, although they are not in its private channel in the export.
pub(super) const EXPOSED: &str = "Not in a private channel of the export, but will see its new messages";

/// Matches the people and conversations of a dataset with those that exist on the cluster.
struct Comparison<'a> {
    data: &'a Dataset,
    state: &'a StateReader,
    report: &'a mut Imported,
    /// The account id of each person who was imported before, by the person's number in the dataset.
    user_ids: BTreeMap<u64, u64>,
    /// Numbers of the people whose accounts were deleted on the cluster after an earlier import.
    deleted_people: BTreeSet<u64>,
    /// The id of each conversation that already exists, by its number in the dataset.
    conversation_ids: BTreeMap<u64, u64>,
    /// Numbers of the rooms that were deleted on the cluster after an earlier import.
    deleted_rooms: BTreeSet<u64>,
    /// The places for [`EXPOSED`], by the number of the room. They are reported once the room turns out to get something.
    other_readers: BTreeMap<u64, Vec<String>>,
}

impl Comparison<'_> {
    fn match_people(&mut self) -> Result<(), QueryError> {
        for (number, person) in (1..).zip(&self.data.people) {
            let Some(id) = user_id(self.data, number, self.state, None)? else { continue };
            let Some(user) = self.state.user(id)? else { continue };
            self.user_ids.insert(number, id);
            self.report.already_imported.people += 1;
            self.report.administrators.retain(|name| *name != person.name);

            let changes = &mut self.report.changes;
            if !user.live {
                self.deleted_people.insert(number);
                changes.note("Accounts deleted here, whose new messages are omitted", &person.name);
            } else if person.suspended && !user.flags.suspended {
                changes.note("Guests and deactivated people who stay active here until you suspend them", &user.name);
            } else if !person.suspended && user.flags.suspended {
                changes.note("Active people who stay suspended here until you unsuspend them", &user.name);
            }
        }
        Ok(())
    }

    fn match_conversations(&mut self) -> Result<(), QueryError> {
        for (number, conversation) in (1..).zip(&self.data.conversations) {
            match conversation {
                Conversation::Direct { people, .. } => {
                    let [Some(&one), Some(&other)] = people.map(|person| self.user_ids.get(&person)) else { continue };
                    let Some(id) = self.state.direct(one, other)? else { continue };
                    self.conversation_ids.insert(number, id);
                    self.report.already_imported.direct_conversations += 1;
                }
                Conversation::Room(exported) => self.match_room(number, exported)?,
            }
        }
        Ok(())
    }

    fn match_room(&mut self, number: u64, exported: &RoomLine) -> Result<(), QueryError> {
        let Some(&key) = self.data.room_keys.get(&number) else { return Ok(()) };
        let Some((id, room)) = self.state.imported_room(key)? else { return Ok(()) };
        self.conversation_ids.insert(number, id);
        self.report.already_imported.rooms += 1;

        let changes = &mut self.report.changes;
        if room.state == RoomState::Gone {
            self.deleted_rooms.insert(number);
            changes.note("Rooms deleted here, whose new messages are omitted", &exported.name);
        } else if !exported.public && room.public {
            self.other_readers.insert(number, vec![format!("everybody in {}", room.name)]);
        } else if exported.public && !room.public {
            changes.note("Rooms made private here, which get no new members", &room.name);
        } else if !exported.public {
            self.compare_members(number, id, &room.name)?;
        }
        Ok(())
    }

    /// Reports the people who are members of a private room only in the export, or only on the cluster. The room has
    /// `number` in the dataset, and `id` on the cluster.
    fn compare_members(&mut self, number: u64, id: u64, room_name: &str) -> Result<(), QueryError> {
        let members_here = BTreeMap::from_iter(self.state.member_names(id)?);
        let mut ids_in_export = BTreeSet::new();
        for member in self.data.members.iter().filter(|member| member.conversation == number) {
            let user_id = self.user_ids.get(&member.person).copied();
            ids_in_export.extend(user_id);
            let is_member_here = user_id.is_some_and(|user| members_here.contains_key(&user));
            if !is_member_here && !self.deleted_people.contains(&member.person) {
                let name = &self.data.people[member.person as usize - 1].name;
                let heading = "Will join a private room and see what was written here, unless they have left it";
                self.report.changes.note(heading, format_args!("{name} in {room_name}"));
            }
        }

        for (user, name) in &members_here {
            if !ids_in_export.contains(user) {
                self.other_readers.entry(number).or_default().push(format!("{name} in {room_name}"));
            }
        }
        Ok(())
    }

    /// Reduces the counts of the report to what this import will really add.
    fn subtract(&mut self) -> Result<(), QueryError> {
        let Imported { counts, already_imported, kept, changes, .. } = &mut *self.report;
        counts.people -= already_imported.people;
        counts.rooms -= already_imported.rooms;
        counts.direct_conversations -= already_imported.direct_conversations;

        *kept = Default::default();
        for item in self.data.timeline(0) {
            let Item::Post(post) = &item else { continue };
            let message = &post.message;
            let exists = match self.conversation_ids.get(&message.conversation) {
                Some(&conversation) => {
                    self.state.imported(ImportKey::Message { conversation, key: post.key })?.is_some()
                }
                None => false,
            };
            if exists {
                already_imported.messages += 1;
            }
            if exists
                || self.deleted_people.contains(&message.sender)
                || self.deleted_rooms.contains(&message.conversation)
            {
                counts.messages -= 1;
            } else {
                kept.add(&item);
                for place in self.other_readers.remove(&message.conversation).unwrap_or_default() {
                    changes.note(EXPOSED, place);
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use chat_state::features::{Administer, Import};
    use chat_state::op::EncodedOp;
    use chat_state::resolve::Chat;
    use node_storage::testing::{Machine, as_operator, ops};
    use serde_json::{Value, json};
    use tempfile::TempDir;
    use wire::v2::room::Room;

    use super::*;
    use crate::import_export::plan::{DatasetKeys, Plan, assign_names};
    use crate::import_export::readers::slack;
    use crate::import_export::readers::workspace::Export;
    use crate::import_export::testing::{empty_state, log_in};

    struct Site {
        /// The file that lists the channel.
        list: &'static str,
        directory: TempDir,
        machine: Machine,
        state: StateReader,
    }

    impl Site {
        fn new() -> Site {
            let (directory, machine, state) = empty_state();
            Site { list: "groups.json", directory, machine, state }
        }

        /// Applies the first `items` of an export with one channel.
        fn import(&mut self, members: &[&str], posts: &[Value], items: usize) -> Imported {
            let export = self.directory.path().join("export");
            let users = Value::from_iter(members.iter().map(|id| json!({"id": id, "name": id, "is_admin": true})));
            let groups = json!([{"id": "G1", "name": "lab", "members": members}]);
            fs::create_dir_all(export.join("lab")).unwrap();
            for (name, content) in [("users.json", users), (self.list, groups), ("lab/1.json", posts.into())] {
                fs::write(export.join(name), content.to_string()).unwrap();
            }
            let Export { digest, mut data, .. } = slack::read(&export, None, self.machine.time_ms()).unwrap();
            assign_names(&mut data, &self.state, None).unwrap();
            let mut report = Imported { counts: data.counts(), ..Imported::default() };
            subtract_known(&data, &self.state, &BTreeSet::new(), &mut report).unwrap();
            let keys = DatasetKeys::of(&data);
            let items = Plan::new(&data, &keys).items(0).take(items).collect();
            self.machine.apply(as_operator(EncodedOp::new(&Import { digest, position: 0, items })));
            report
        }

        /// The texts with the positions to which they reply, and the read positions of the members.
        fn room(&self) -> (Vec<String>, Vec<u64>) {
            let mut bytes = Vec::new();
            crate::import_export::export::write(&self.state, &mut bytes, || Ok(())).unwrap();
            let lines = Vec::<Value>::from_iter(serde_json::Deserializer::from_slice(&bytes).into_iter().flatten());
            let of = |kind: &'static str| lines.iter().filter(move |line| line["type"] == kind);
            let text = |line: &Value| {
                format!("{} >{}", line["text"].as_str().unwrap(), line["reply_to"].as_u64().unwrap_or(0))
            };
            (of("message").map(text).collect(), of("member").filter_map(|line| line["read"].as_u64()).collect())
        }
    }

    fn post(ts: u64, user: &str, text: &str, thread_ts: u64) -> Value {
        json!({"ts": ts, "user": user, "text": text, "thread_ts": thread_ts})
    }

    #[test]
    fn later_export_adds_only_what_is_new() {
        let mut site = Site::new();
        site.machine.add_account("ann");
        let posts = [
            post(10, "ann", "tea?", 10),
            post(11, "bob", "cake?", 11),
            post(12, "cy", "<@ann> yes", 10),
            post(13, "cy", "no", 1),
        ];
        site.import(&["ann", "bob"], &posts[..2], usize::MAX);
        let report = site.import(&["cy", "bob", "ann"], &posts[1..], usize::MAX);
        assert_eq!(report.counts, Counts { people: 1, messages: 2, ..Counts::default() });
        assert_eq!(report.already_imported, Counts { people: 2, rooms: 1, messages: 1, ..Counts::default() });
        let (texts, read) = site.room();
        assert_eq!(texts, ["tea? >0", "cake? >0", "@ann-2 yes >1", "no >4"]);
        assert_eq!(read, [5; 3]);
    }

    #[test]
    fn later_export_undoes_nothing_that_was_done_here() {
        let mut site = Site::new();
        let posts = [post(10, "ann", "oops", 10), post(11, "cy", "erased", 11), post(12, "ann", "new", 12)];
        site.import(&["ann", "bob", "cy", "dee"], &posts[..1], usize::MAX);
        log_in(&mut site.machine);
        site.machine.write(1, ops::delete(Chat::Id(1), vec![1]));
        site.machine.write(1, ops::send(Chat::Id(1), "here"));
        for op in [Administer::SetAdmin { user: 2, admin: false }, Administer::Delete { user: 3, with_messages: true }]
        {
            site.machine.apply(as_operator(EncodedOp::new(&op)));
        }
        let report = site.import(&["ann", "bob", "cy"], &posts, usize::MAX);
        assert_eq!(Vec::from_iter(report.changes.places.into_values()), [["deleted-3"], ["dee in lab"]]);
        let (texts, read) = site.room();
        assert_eq!(texts, ["here >0", "new >0"]);
        assert_eq!((report.counts.messages, read[1], site.state.admins().unwrap()), (1, 0, vec![1, 4]));
    }

    #[test]
    fn later_export_adds_nobody_to_a_room_that_was_made_private() {
        let mut site = Site { list: "channels.json", ..Site::new() };
        site.import(&["ann"], &[], usize::MAX);
        log_in(&mut site.machine);
        let key = slack::read(&site.directory.path().join("export"), None, 0).unwrap().data.room_keys[&1];
        let changed = site.state.imported_room(key).unwrap().unwrap().1.changed;
        site.machine.write(1, ops::configure(1, Room { name: "lab", history: true, changed, ..Room::default() }));
        site.import(&["ann", "eve"], &[], usize::MAX);
        assert_eq!(site.state.member_names(1).unwrap(), [(1, "ann".into())]);
    }

    #[test]
    fn later_export_completes_an_import_that_stopped_anywhere() {
        let posts = [post(10, "ann", "one", 10), post(11, "bob", "two", 10)];
        for items in 1..13 {
            let mut site = Site::new();
            site.import(&["ann", "bob"], &posts[..1], items);
            site.import(&["ann", "bob"], &posts, usize::MAX);
            assert_eq!(site.room(), (vec!["one >0".into(), "two >1".into()], vec![2, 2]), "{items}");
            assert_eq!(site.state.admins().unwrap().len(), 2, "{items}");
        }
    }
}
