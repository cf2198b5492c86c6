use chat_state::admin::ImportProgress;
use chat_state::credential::StoredCredential;
use chat_state::features::sign_in::Proof;
use chat_state::features::{AddDevice, Administer, Import, SignIn};
use chat_state::op::EncodedOp;
use chat_state::sign_in::SecondFactor;
use chat_state::state::Lookup as _;
use node_storage::query::StateReader;
use node_storage::testing::{Machine, START_MS, as_operator, with_password};
use serde_json::{Value, json};
use tempfile::TempDir;
use wire::replication::command::Outcome;

use super::{Reservation, reservations};
use crate::import_export::dataset::Dataset;
use crate::import_export::export;
use crate::import_export::logins::{Logins, UnmarkedFactors};
use crate::import_export::plan::{DatasetKeys, Plan, assign_names};
use crate::import_export::readers::workspace::Export;
use crate::import_export::readers::{mattermost, samira, slack};
use crate::import_export::testing::empty_state;

struct Site {
    machine: Machine,
    state: StateReader,
    directory: TempDir,
}

impl Site {
    fn new() -> Site {
        let (directory, machine, state) = empty_state();
        Site { machine, state, directory }
    }

    /// Applies a whole import, and returns what its preview has said about logins.
    fn import(&mut self, digest: [u8; 32], data: &mut Dataset) -> Logins {
        let earlier = self.progress(digest);
        assign_names(data, &self.state, earlier).unwrap();
        let preview = Logins::of(data, &self.state, earlier).unwrap();

        let keys = DatasetKeys::of(data);
        let items = Plan::new(data, &keys).items(0).collect();
        let outcome = self.machine.apply(as_operator(EncodedOp::new(&Import { digest, position: 0, items })));
        assert_eq!(outcome, Outcome::Done);
        preview
    }

    fn progress(&self, digest: [u8; 32]) -> Option<ImportProgress> {
        self.state.import(&digest).unwrap()
    }

    fn id_of(&self, name: &str) -> u64 {
        self.state.user_named(name).unwrap().unwrap()
    }

    fn has_credential(&self, name: &str) -> bool {
        self.state.password_hash(self.id_of(name)).unwrap() != Some(StoredCredential::Unset)
    }

    /// Reads an export of Mattermost that has only these users, each with a name and an `auth_service`.
    fn mattermost_export(&self, users: &[(&str, &str)]) -> Export {
        let mut text = format!("{}\n", json!({"type": "version", "version": 1}));
        for (name, service) in users {
            let line = json!({"type": "user", "user": {"username": name, "auth_service": service}});
            text.push_str(&format!("{line}\n"));
        }
        let directory = self.directory.path().join("mattermost");
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::write(directory.join("import.jsonl"), text).unwrap();
        mattermost::read(&directory.join("import.jsonl"), START_MS).unwrap()
    }

    fn enrol(&mut self, user: u64) {
        let new = AddDevice { device: 2000 + user, name: "phone", token_hash: None };
        let sign_in = SignIn { former: 0, new, proof: Proof::Enrol(SecondFactor::default()) };
        self.machine.apply(with_password(user, EncodedOp::new(&sign_in)));
        assert!(self.state.second_factor(user).unwrap().is_some());
    }
}

/// Reads an export of Samira that has these lines between its first and its last.
fn samira_export(lines: &[Value]) -> Dataset {
    let mut text = format!("{}\n", json!({"type": "samira", "version": 1}));
    for line in lines {
        text.push_str(&format!("{line}\n"));
    }
    text.push_str(&json!({"type": "end", "lines": lines.len() + 1}).to_string());
    samira::read(text.as_bytes(), START_MS).unwrap()
}

fn person(id: u64, name: &str, password_hash: &str, admin: bool) -> Value {
    json!({"type": "person", "id": id, "name": name, "password_hash": password_hash, "admin": admin})
}

#[test]
fn accounts_with_a_second_factor_are_named_and_lose_their_password() {
    let mut old = Site::new();
    let [ann, _bob, cy] = ["ann", "bob", "cy"].map(|name| old.machine.add_account(name));
    old.enrol(ann);
    old.enrol(cy);
    old.machine.apply(as_operator(EncodedOp::new(&Administer::SetAdmin { user: ann, admin: true })));
    old.machine.apply(as_operator(EncodedOp::new(&Administer::SetSuspended { user: cy, suspended: true })));

    let mut bytes = Vec::new();
    let (exported, _) = export::write(&old.state, &mut bytes, || Ok(())).unwrap();
    assert_eq!(exported.second_factors, ["ann", "cy"]);

    let mut new = Site::new();
    new.machine.add_account("ann");
    let mut data = samira::read(&bytes[..], START_MS).unwrap();
    let logins = new.import([1; 32], &mut data);
    assert_eq!(logins.second_factors, ["ann-2", "cy"]);
    assert_eq!(logins.second_factors_suspended, ["cy"]);
    assert_eq!(logins.second_factors_unmarked, None);
    assert!(logins.text().contains("ann-2, cy"));
    assert_eq!(["ann-2", "bob", "cy"].map(|name| new.has_credential(name)), [false, true, false]);
}

#[test]
fn directory_account_with_a_second_factor_loses_its_link() {
    let mut site = Site::new();
    let mut data = samira_export(&[
        person(1, "ann", "$argon2id$withheld$second-factor$directory", false),
        person(2, "bob", "$external$1$0b", false),
    ]);
    let logins = site.import([1; 32], &mut data);
    assert_eq!(logins.second_factors, ["ann"]);
    assert_eq!(logins.second_factors_unlinked, ["ann"]);
    assert_eq!(["ann", "bob"].map(|name| site.has_credential(name)), [false, true]);
}

#[test]
fn export_without_marks_is_assumed_to_follow_its_policy() {
    let cases: [(u64, &[&str]); 3] = [(0, &[]), (1, &["ann"]), (2, &["ann", "bob"])];
    for (level, expected) in cases {
        let mut site = Site::new();
        let mut data = samira_export(&[
            person(1, "ann", "$argon2id$x", true),
            person(2, "bob", "$external$1$0b", false),
            person(3, "cy", "$external$2$0c", true),
            json!({"type": "policy", "setting": "two-factor", "value": level}),
        ]);
        let logins = site.import([1; 32], &mut data);
        assert_eq!(logins.second_factors, expected);
        assert_eq!(logins.second_factors_unmarked, Some(UnmarkedFactors::MaybeOldExport));
        for name in ["ann", "bob", "cy"] {
            assert_eq!(site.has_credential(name), !expected.contains(&name), "{name} at level {level}");
        }
    }
}

#[test]
fn second_factors_of_slack_are_named() {
    let mut site = Site::new();
    let path = site.directory.path().join("slack");
    let users = json!([{"id": "U1", "name": "ann", "has_2fa": true}, {"id": "U2", "name": "bob", "has_2fa": false}]);
    std::fs::create_dir(&path).unwrap();
    std::fs::write(path.join("users.json"), users.to_string()).unwrap();

    let mut export = slack::read(&path, None, START_MS).unwrap();
    assert_eq!(site.import(export.digest, &mut export.data).second_factors, ["ann"]);
}

#[test]
fn every_run_reserves_the_accounts_that_the_import_has_created() {
    let mut site = Site::new();
    site.machine.add_account("ann");
    for _run in 0..2 {
        let Export { digest, mut data, .. } = site.mattermost_export(&[("ann", "ldap"), ("bob", "saml"), ("cy", "")]);
        let logins = site.import(digest, &mut data);
        assert_eq!(logins.directory, ["ann-2"]);
        assert_eq!(logins.other_services, ["bob (saml)"]);

        let found = reservations(&data, &site.state, site.progress(digest).unwrap()).unwrap();
        assert_eq!(found, [Reservation { user: site.id_of("ann-2"), key: "ann" }]);
    }
}

#[test]
fn later_export_reserves_only_its_new_accounts() {
    let mut site = Site::new();
    let mut first = site.mattermost_export(&[("ann", "ldap")]);
    site.import(first.digest, &mut first.data);

    let Export { digest, mut data, .. } = site.mattermost_export(&[("ann", "ldap"), ("bob", "ldap")]);
    let logins = site.import(digest, &mut data);
    assert_eq!(logins.directory, ["bob"]);
    assert_eq!(logins.directory_imported_earlier, ["ann"]);

    let found = reservations(&data, &site.state, site.progress(digest).unwrap()).unwrap();
    assert_eq!(found, [Reservation { user: site.id_of("bob"), key: "bob" }]);
}
