use std::fs;

use chat_state::features::{Administer, Import};
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use node_storage::testing::{Machine, as_operator, ops};
use serde_json::{Value, json};
use tempfile::TempDir;
use wire::replication::command::Outcome;

use super::*;
use crate::import_export::plan::{DatasetKeys, Plan};
use crate::import_export::readers::slack;
use crate::import_export::readers::workspace::Export;
use crate::import_export::testing::{empty_state, log_in};

const ROOM: u64 = 1;

struct Site {
    directory: TempDir,
    machine: Machine,
    state: StateReader,
    /// Number of the imports of late files so far.
    runs: u8,
}

impl Site {
    /// A cluster into which these posts of ann were imported without files.
    fn with_posts(posts: &[Value]) -> Site {
        let (directory, machine, state) = empty_state();
        let mut site = Site { directory, machine, state, runs: 0 };
        site.import(posts, &[]);
        log_in(&mut site.machine);
        site
    }

    /// Reads an export that has the files with these ids.
    fn read(&self, posts: &[Value], file_ids: &[&str]) -> Export {
        let root = self.directory.path().join("export");
        fs::create_dir_all(root.join("lab")).unwrap();
        let users = json!([{"id": "U1", "name": "ann"}, {"id": "U2", "name": "bob"}]);
        let channels = json!([{"id": "C1", "name": "lab", "members": ["U1", "U2"]}]);
        for (name, content) in [("users.json", users), ("channels.json", channels), ("lab/1.json", posts.into())] {
            fs::write(root.join(name), content.to_string()).unwrap();
        }
        for id in file_ids {
            fs::write(root.join(format!("lab/{id}-file")), id).unwrap();
        }
        slack::read(&root, None, self.machine.time_ms()).unwrap()
    }

    fn apply(&mut self, digest: [u8; 32], plan: &Plan<'_>) {
        let op = Import { digest, position: 0, items: plan.items(0).collect() };
        assert_eq!(self.machine.apply(as_operator(EncodedOp::new(&op))), Outcome::Done);
        assert_eq!(self.state.import(&digest).unwrap().unwrap().position, plan.len());
    }

    fn apply_late(&mut self, late: Late<'_>) {
        self.runs += 1;
        self.apply([self.runs; 32], &Plan::of_late(late.items));
    }

    /// Imports an export, and returns the number of files that it adds to earlier messages.
    fn import(&mut self, posts: &[Value], file_ids: &[&str]) -> u64 {
        let Export { digest, data, .. } = self.read(posts, file_ids);
        self.apply(digest, &Plan::new(&data, &DatasetKeys::of(&data)));
        let late = Late::find(&data, &self.state).unwrap();
        let added = late.added.files;
        self.apply_late(late);
        added
    }

    /// The message that was posted at this second.
    fn message(&self, time_s: u64) -> Message {
        self.state.imported_message(ROOM, time_s * 1_000_000).unwrap().unwrap()
    }
}

fn post(time_s: u64, text: &str, file_ids: &[&str]) -> Value {
    let file = |id| json!({"id": id, "name": format!("{id}.txt"), "url_private": "https://files.slack.com/x"});
    json!({"ts": time_s, "user": "U1", "text": text, "files": Value::from_iter(file_ids.iter().map(file))})
}

#[test]
fn each_run_attaches_what_it_has_and_no_file_twice() {
    let posts = [post(1, "see", &["F1", "F2"])];
    let mut site = Site::with_posts(&posts);
    assert_eq!(site.import(&posts, &["F2"]), 1);
    assert_eq!(site.message(1).text, "[file: F2.txt, 2 B]\nsee\n📎 F1.txt (not imported)");

    assert_eq!([(); 2].map(|()| site.import(&posts, &["F1", "F2"])), [1, 0]);
    let message = site.message(1);
    assert_eq!(message.text, "[file: F2.txt, 2 B]\n[file: F1.txt, 2 B]\nsee");
    assert_eq!(message.details.edited_ms, 0);
    for file in &message.details.references.files {
        assert!(site.state.attached_file(2, file.content.file).unwrap().is_some());
    }
    assert_eq!(site.state.revisions(2, ROOM, 0, 10).unwrap().unwrap().messages.len(), 1);

    site.machine.write(1, ops::delete(Chat::Id(ROOM), vec![1]));
    assert!(site.state.file_ids().unwrap().is_empty());
}

#[test]
fn export_of_a_paid_plan_attaches_the_files_that_slack_had_hidden() {
    let mut hidden = post(1, "see", &[]);
    hidden["files"] = json!([{"id": "F1", "mode": "hidden_by_limit"}, {"id": "F2", "mode": "hidden_by_limit"}]);
    let mut site = Site::with_posts(&[hidden]);
    site.import(&[post(1, "see", &["F1", "F2"])], &["F1"]);
    assert_eq!(site.message(1).text, "[file: F1.txt, 2 B]\nsee\n📎 1 file hidden by Slack's free plan");
}

#[test]
fn edit_stays_and_keeps_out_a_file_that_it_has_removed() {
    let posts = [post(1, "typo", &["F1", "F2"])];
    let mut site = Site::with_posts(&posts);
    site.machine.write(1, ops::edit(ROOM, 1, "fixed\n📎 F1.txt (not imported)", &[]));
    site.import(&posts, &["F1", "F2"]);
    assert_eq!(site.message(1).text, "[file: F1.txt, 2 B]\nfixed");
    assert_eq!(Late::find(&site.read(&posts, &[]).data, &site.state).unwrap().withdrawn, ["F2.txt"]);
}

#[test]
fn message_that_is_deleted_or_edited_before_or_during_the_run_gets_no_file() {
    let changes = [
        |machine: &mut Machine| machine.write(1, ops::delete(Chat::Id(ROOM), vec![1])),
        |machine: &mut Machine| machine.write(1, ops::edit(ROOM, 1, "never mind", &[])),
        |machine: &mut Machine| {
            machine.apply(as_operator(EncodedOp::new(&Administer::Delete { user: 1, with_messages: true })))
        },
    ];
    for change in changes {
        let posts = [post(1, "secret", &["F1"])];
        let mut site = Site::with_posts(&posts);
        let export = site.read(&posts, &["F1"]);
        let late = Late::find(&export.data, &site.state).unwrap();
        assert_eq!(late.added.files, 1);

        change(&mut site.machine);
        site.apply_late(late);
        assert_eq!(site.import(&posts, &["F1"]), 0);
        assert!(site.state.file_ids().unwrap().is_empty());
    }
}

#[test]
fn later_export_does_not_bring_back_a_removed_reaction() {
    let mut liked = post(1, "tea?", &[]);
    liked["reactions"] = json!([{"name": "+1", "users": ["U1"]}]);
    let mut site = Site::with_posts(std::slice::from_ref(&liked));
    site.machine.write(1, ops::react(ROOM, 1, "👍", false));

    liked["reactions"][0]["users"] = json!(["U1", "U2"]);
    site.import(&[liked], &[]);
    assert_eq!(site.message(1).details.reactions[0].count, 1);
}
