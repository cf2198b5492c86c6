use std::fs;

use chat_state::features::Import;
use chat_state::op::{EncodedOp, Prepare as _};
use chat_state::resolve::Chat;
use node_storage::query::StateReader;
use node_storage::testing::{Machine, START_MS, as_operator, ops};
use serde_json::{Value, json};
use tempfile::TempDir;
use wire::v2::request::SetStatus;

use super::adapt;
use crate::import_export::dataset::Dataset;
use crate::import_export::export;
use crate::import_export::plan::{DatasetKeys, Plan, assign_names};
use crate::import_export::readers::workspace::Export;
use crate::import_export::readers::{mattermost, slack};
use crate::import_export::testing::{empty_state, log_in};

struct Site {
    machine: Machine,
    state: StateReader,
    directory: TempDir,
    /// Whether imports store only the main keys, as those of 0.1.0 did.
    omits_spare_keys: bool,
    /// Most items that one run of an import applies.
    items_per_run: usize,
}

impl Site {
    fn new() -> Site {
        let (directory, machine, state) = empty_state();
        Site { machine, state, directory, omits_spare_keys: false, items_per_run: usize::MAX }
    }

    /// Runs an import until it has finished, and returns the dataset of its first run.
    fn import(&mut self, read: impl Fn() -> Export) -> Dataset {
        let mut first = None;
        loop {
            let Export { digest, mut data, .. } = read();
            let progress = self.state.import(&digest).unwrap();
            if progress.is_some_and(|progress| progress.position == progress.items) {
                return first.expect("the export is new");
            }
            if !self.omits_spare_keys {
                adapt(&mut data, &self.state, progress).unwrap();
            }
            assign_names(&mut data, &self.state, progress).unwrap();

            let keys = DatasetKeys::of(&data);
            let plan = Plan::new(&data, &keys);
            assert!(progress.is_none_or(|progress| progress.items == plan.len()));
            let position = progress.map_or(0, |progress| progress.position);
            let items = plan.items(position).take(self.items_per_run).collect();
            self.machine.apply(as_operator(EncodedOp::new(&Import { digest, position, items })));
            assert!(self.state.import(&digest).unwrap().unwrap().position > position);
            first.get_or_insert(data);
        }
    }

    fn import_mattermost(&mut self, source: &Source) -> Dataset {
        let path = self.directory.path().join("import.jsonl");
        let lines =
            source.lines().into_iter().map(|(kind, content)| format!("{}\n", json!({"type": kind, kind: content})));
        fs::write(&path, String::from_iter(lines)).unwrap();
        self.import(|| mattermost::read(&path, START_MS).unwrap())
    }

    /// The value of `key` in each line of the type `kind` of an export of the cluster.
    fn exported(&self, kind: &str, key: &str) -> Value {
        let mut bytes = Vec::new();
        export::write(&self.state, &mut bytes, || Ok(())).unwrap();
        let lines = serde_json::Deserializer::from_slice(&bytes).into_iter::<Value>().map(Result::unwrap);
        lines.filter(|line| line["type"] == kind).map(|line| line[key].clone()).collect()
    }

    /// Checks that the cluster has everything of a [`Source`] once, and `later` posts of its first user.
    #[track_caller]
    fn assert_has_everything_once(&self, later: usize) {
        assert_eq!(self.exported("person", "name"), json!(["ann", "bob", "cy"]));
        assert_eq!(self.exported("room", "id"), json!([1, 3]));
        assert_eq!(self.exported("direct", "id"), json!([2]));
        let texts = [&["tea?", "yes", "private", "to the group"], &vec!["later"; later][..]].concat();
        assert_eq!(self.exported("message", "text"), json!(texts));
        let replies = self.exported("message", "reply_to");
        assert!(replies.as_array().unwrap()[4..].iter().all(|position| position == 1), "{replies}");
    }
}

/// A Mattermost server with three users, of whom the first has written in a channel, a direct conversation and a group.
#[derive(Clone)]
struct Source {
    first_user: Value,
    channel: &'static str,
    /// Number of replies that the first user has added to her thread.
    later: u64,
    /// Bob's membership in the channel, without its name.
    bob: Value,
    other_users: Vec<Value>,
    /// Further lines at the end of the export, each with its type.
    other_lines: Vec<(&'static str, Value)>,
}

impl Source {
    fn new() -> Source {
        Source {
            first_user: user("ann", "ann@a"),
            channel: "lab",
            later: 0,
            bob: json!({}),
            other_users: Vec::new(),
            other_lines: Vec::new(),
        }
    }

    fn lines(&self) -> Vec<(&'static str, Value)> {
        let ann = &self.first_user["username"];
        let member = |mut user: Value, mut membership: Value| {
            membership["name"] = self.channel.into();
            user["teams"] = json!([{"name": "t", "channels": [membership]}]);
            ("user", user)
        };
        let later = (0..self.later).map(|at| json!({"user": ann, "message": "later", "create_at": 9000 + at}));
        let replies = Vec::from_iter(later.chain([json!({"user": "bob", "message": "yes", "create_at": 2000})]));
        let direct = |members: Value, text: &str, time_ms: u64| {
            ("direct_post", json!({"channel_members": members, "user": ann, "message": text, "create_at": time_ms}))
        };

        let mut lines = vec![
            ("version", json!(1)),
            ("channel", json!({"team": "t", "name": self.channel, "type": "P"})),
            member(self.first_user.clone(), json!({})),
            member(user("bob", "bob@a"), self.bob.clone()),
            member(user("cy", "cy@a"), json!({})),
        ];
        lines.extend(self.other_users.iter().map(|user| ("user", user.clone())));
        lines.extend([
            (
                "post",
                json!({"team": "t", "channel": self.channel, "user": ann, "message": "tea?",
                       "create_at": 1000, "replies": replies}),
            ),
            direct(json!([ann, "bob"]), "private", 3000),
            direct(json!([ann, "bob", "cy"]), "to the group", 4000),
        ]);
        lines.extend(self.other_lines.iter().cloned());
        lines
    }
}

fn user(name: &str, mail: &str) -> Value {
    json!({"username": name, "email": mail})
}

#[test]
fn renamed_user_keeps_her_account_and_gets_nothing_twice() {
    for (name, mail) in [("ann.lee", "ann@a"), ("ann", "lee@a"), ("ann.lee", "lee@a")] {
        let mut site = Site::new();
        site.import_mattermost(&Source::new());
        let data = site.import_mattermost(&Source { first_user: user(name, mail), later: 1, ..Source::new() });
        assert_eq!(data.changed("keep their account"), [format!("{name} is ann")]);
        site.assert_has_everything_once(1);

        site.import_mattermost(&Source { first_user: user(name, mail), later: 2, ..Source::new() });
        site.import_mattermost(&Source { first_user: user("a.kim", "kim@a"), later: 3, ..Source::new() });
        site.assert_has_everything_once(3);
    }
}

#[test]
fn rename_is_followed_after_an_import_without_spare_keys() {
    let mut site = Site { omits_spare_keys: true, ..Site::new() };
    site.import_mattermost(&Source::new());
    site.omits_spare_keys = false;
    site.import_mattermost(&Source { first_user: user("ann.lee", "ann@a"), later: 1, ..Source::new() });
    site.assert_has_everything_once(1);
}

#[test]
fn account_that_cannot_be_continued_is_reported_and_its_posts_in_rooms_are_not_repeated() {
    let mut site = Site { omits_spare_keys: true, ..Site::new() };
    site.import_mattermost(&Source::new());
    site.omits_spare_keys = false;
    let renamed = Source { first_user: user("ann.lee", "lee@a"), ..Source::new() };
    assert_eq!(site.import_mattermost(&renamed).changed("second account"), ["ann.lee"]);
    site.import_mattermost(&Source { later: 1, ..renamed });
    let texts = ["tea?", "yes", "private", "to the group", "private", "to the group", "later"];
    assert_eq!(site.exported("message", "text"), json!(texts));
}

#[test]
fn import_with_a_rename_resumes_after_any_item() {
    let mut site = Site { items_per_run: 1, ..Site::new() };
    site.import_mattermost(&Source::new());
    site.import_mattermost(&Source { first_user: user("ann.lee", "lee@a"), later: 2, ..Source::new() });
    site.assert_has_everything_once(2);
}

#[test]
fn channel_with_a_new_url_continues_its_room() {
    let mut site = Site::new();
    site.import_mattermost(&Source::new());
    let renamed = Source { first_user: user("ann.lee", "lee@a"), channel: "biology", later: 1, ..Source::new() };
    let data = site.import_mattermost(&renamed);
    assert_eq!(data.changed("continue their room")[0], "biology is lab");
    site.assert_has_everything_once(1);
}

#[test]
fn deleted_post_of_a_renamed_user_does_not_come_back() {
    let mut site = Site::new();
    site.import_mattermost(&Source::new());
    log_in(&mut site.machine);
    site.machine.write(1, ops::delete(Chat::Id(1), vec![1]));
    site.import_mattermost(&Source { first_user: user("ann.lee", "ann@a"), ..Source::new() });
    assert_eq!(site.exported("message", "text"), json!(["yes", "private", "to the group"]));
}

#[test]
fn new_holder_of_a_name_or_address_gets_a_new_account() {
    let mut site = Site::new();
    site.import_mattermost(&Source { other_users: vec![user("dee", "office@a")], ..Source::new() });
    let other_users = vec![user("ann", "new@a"), user("dee", "dee@a"), user("eve", "office@a")];
    let data = site.import_mattermost(&Source { first_user: user("ann.lee", "ann@a"), other_users, ..Source::new() });
    assert_eq!(data.changed("keep their account"), ["ann.lee is ann"]);
    assert_eq!(site.exported("person", "name"), json!(["ann", "bob", "cy", "dee", "ann-2", "dee-2", "eve"]));
}

/// A direct message between Bob and `other`.
fn direct_post(other: &str, author: &str) -> (&'static str, Value) {
    ("direct_post", json!({"channel_members": ["bob", other], "user": author, "message": "secret", "create_at": 5000}))
}

#[test]
fn new_user_does_not_get_the_account_of_a_departed_one_with_the_same_address() {
    let dee = user("dee", "office@a");
    let mut dee_in_lab = dee.clone();
    dee_in_lab["teams"] = json!([{"name": "t", "channels": [{"name": "lab"}]}]);
    let public_post = vec![
        ("channel", json!({"team": "t", "name": "town", "type": "O"})),
        ("post", json!({"team": "t", "channel": "town", "user": "dee", "message": "hi", "create_at": 5000})),
    ];
    for (departed, other_lines) in [
        (dee.clone(), vec![direct_post("dee", "dee")]),
        (dee.clone(), vec![direct_post("dee", "bob")]),
        (dee, public_post),
        (dee_in_lab, Vec::new()),
    ] {
        let mut site = Site::new();
        site.import_mattermost(&Source { other_users: vec![departed], other_lines, ..Source::new() });
        let data = site.import_mattermost(&Source { other_users: vec![user("eve", "office@a")], ..Source::new() });
        assert_eq!(data.changed("get a new account"), ["eve beside dee"]);
        assert_eq!(site.exported("person", "name"), json!(["ann", "bob", "cy", "dee", "eve"]));
    }
}

#[test]
fn renamed_user_without_posts_is_recognised_by_address_and_received_messages() {
    let mut site = Site::new();
    for name in ["dee", "d.kim"] {
        let other_users = vec![user(name, "dee@a")];
        site.import_mattermost(&Source { other_users, other_lines: vec![direct_post(name, "bob")], ..Source::new() });
    }
    assert_eq!(site.exported("person", "name"), json!(["ann", "bob", "cy", "dee"]));
    assert_eq!(site.exported("message", "text"), json!(["tea?", "yes", "private", "to the group", "secret"]));
}

#[test]
fn match_by_address_holds_when_the_import_resumes() {
    let mut site = Site { items_per_run: 1, ..Site::new() };
    site.import_mattermost(&Source { other_users: vec![user("dee", "dee@a")], ..Source::new() });
    let other_lines = vec![direct_post("d.kim", "bob")];
    site.import_mattermost(&Source { other_users: vec![user("d.kim", "dee@a")], other_lines, ..Source::new() });
    assert_eq!(site.exported("person", "name"), json!(["ann", "bob", "cy", "dee"]));
    assert_eq!(site.exported("message", "text"), json!(["tea?", "yes", "private", "to the group", "secret"]));
}

#[test]
fn user_without_posts_is_recognised_by_address_or_directory_id() {
    let ldap = |name: &str| json!({"username": name, "email": name, "auth_service": "ldap", "auth_data": "1234"});
    let mut site = Site::new();
    site.import_mattermost(&Source { other_users: vec![user("dee", "dee@a"), ldap("eve")], ..Source::new() });
    site.import_mattermost(&Source { other_users: vec![user("d.kim", "dee@a"), ldap("e.kim")], ..Source::new() });
    assert_eq!(site.exported("person", "name"), json!(["ann", "bob", "cy", "dee", "eve"]));
}

#[test]
fn later_export_keeps_a_status_from_here_and_leaves_unseen_messages_unread() {
    let mut first_user = user("ann", "ann@a");
    first_user["custom_status"] = json!({"text": "from there"});
    let source = Source { first_user, ..Source::new() };
    let mut site = Site::new();
    site.import_mattermost(&source);
    assert_eq!(site.exported("profile", "status"), json!(["from there"]));

    log_in(&mut site.machine);
    site.machine.write(1, SetStatus { status: "from here", seq: 0 }.prepare().unwrap());
    site.import_mattermost(&Source { later: 1, bob: json!({"last_viewed_at": 5000}), ..source });
    assert_eq!(site.exported("profile", "status"), json!(["from here"]));
    let unread = [2, 3].map(|user| site.state.summary(user, 1).unwrap().unwrap().unread);
    assert_eq!(unread, [1, 0]);
}

#[test]
fn export_of_a_grid_continues_that_of_its_workspace() {
    let mut site = Site::new();
    let root = site.directory.path().join("grid");
    let team = root.join("teams/one");
    let users = json!([{"id": "U1", "name": "ann", "team_id": "T1"}]);
    fs::create_dir_all(team.join("lab")).unwrap();
    for (name, content) in [
        ("../../org_users.json", users.clone()),
        ("users.json", users),
        ("channels.json", json!([{"id": "C1", "name": "lab", "members": ["U1"]}])),
        ("lab/1.json", json!([{"ts": "1", "user": "U1", "text": "once"}])),
    ] {
        fs::write(team.join(name), content.to_string()).unwrap();
    }
    for export in [team, root] {
        site.import(|| slack::read(&export, None, START_MS).unwrap());
    }
    assert_eq!(site.exported("person", "name"), json!(["ann"]));
    assert_eq!(site.exported("message", "text"), json!(["once"]));
}
