//! Tests of the commands on all credentials.

use std::collections::BTreeSet;

use chat_state::features::Invite;
use chat_state::features::SetPush;
use chat_state::features::sign_in::Proof;
use chat_state::features::{AddDevice, SignIn};
use chat_state::op::Prepare as _;
use chat_state::push::Subscription;
use wire::replication::command::Command;
use wire::replication::op::Auth;
use wire::v2::request;

use super::super::rooms::PRIVATE;
use super::*;

/// Each column that holds credentials, with the condition for a row that still grants access.
const CREDENTIALS: [(&str, &str); 10] = [
    ("users.second_factor", "second_factor IS NOT NULL"),
    ("push_subscriptions.endpoint", "true"),
    ("push_subscriptions.keys", "true"),
    ("users.password_hash", "NOT bot AND password_hash <> '$sha256$'"),
    ("users.password_hash", "bot AND password_hash <> '$sha256$'"),
    ("device_tokens.hash", "device IN (SELECT id FROM devices WHERE revoked_ms IS NULL)"),
    ("bound_addresses.address", "true"),
    ("webhooks.digest", "true"),
    ("invitations.digest", "true"),
    ("join_codes.hash", "true"),
];

/// A reservation ends with any new credential of its account, so it lasts exactly as long as passwords do.
const RESERVATIONS: &str = "directory_reservations.key";

/// Keys of servers, which `members remove`, `ca rotate` and `web rotate` replace.
const SERVER_KEYS: &str = "node_keys.key authorities.certificate cluster_records.value";

/// The other columns that are long enough for a secret.
const NO_CREDENTIALS: &str = "alarms.alarm alerts.key lapsed_tokens.hash
    audit.room_name conversations.legacy_id details.counts details.files details.mentions
    devices.name files.sha256 imports.digest invitations.rooms kept_runs.outcomes messages.notice messages.text
    former_names.fold former_names.name former_names.skeleton invitation_uses.digest invitations.label organisation.name
    reports.files reports.screenshots report_contexts.jpeg report_contexts.room_name
    progress.applied progress.membership progress.membership_log_id progress.state_hash reactions.emoji records.name
    removed_nodes.by removed_nodes.name reports.reason reports.text reports.webhook rooms.name rooms.search rooms.topic
    skipped_numbers.life users.fold users.name users.nickname users.nickname_search users.search users.skeleton
    users.status pictures.jpeg rooms.alarms rooms.authors details.new_mentions erased_names.digest
    webhook_keys.key failed_logins.person failed_logins.network known_networks.identity known_networks.network
    source_names.login source_names.username source_names.nickname meeting_url.url";

/// A state with every kind of credential.
fn with_credentials() -> Fixture {
    let (mut m, [ann, bob, cy]) = Fixture::administered(["ann", "bob", "cy"]);
    let (conversation, digest) = (m.create_room(ann, PRIVATE, &[]), &"1".repeat(64));
    m.write(ann, request::Webhook { conversation, nickname: "Alerts", digest, seq: 0 }.prepare().unwrap());
    m.operate(request::Bot { username: "bot", digest, ..Default::default() }.prepare().unwrap());
    for user in [0, bob] {
        m.operate(op(Invite {
            digest: [user as u8; 32],
            uses: 1,
            valid_ms: 1 << 30,
            rooms: Vec::new(),
            user,
            label: String::new(),
        }));
    }
    m.apply(with_password(bob, ops::add_device(77, "phone", Some([7; 32]))));
    m.apply(
        op(SetPush::Own(77, Some(Subscription { endpoint: "topic".into(), ..Default::default() })))
            .command(Auth::Device { device: 77 }),
    );
    m.apply(with_password(bob, ops::bind([1; 16], 1 << 40)));
    m.apply(with_password(
        cy,
        op(SignIn {
            former: 0,
            new: AddDevice { device: 78, name: "", token_hash: None },
            proof: Proof::Enrol(Default::default()),
        }),
    ));
    m.apply(Command::AddJoinCode { hash: [1; 32], expires_ms: 1 << 60 });
    assert_eq!(valid(&m), CREDENTIALS);
    m
}

/// The kinds of which the state has a valid credential.
fn valid(m: &Fixture) -> Vec<(&'static str, &'static str)> {
    let exists = |(column, is_valid): &(&str, &str)| {
        m.number(&format!("SELECT count(*) FROM {} WHERE {is_valid}", column.split_once('.').unwrap().0)) > 0
    };
    CREDENTIALS.into_iter().filter(exists).collect()
}

#[test]
fn revoke_all_leaves_no_credential() {
    let mut m = with_credentials();
    let state = rusqlite::Connection::open(m.directory.path().join("state.db")).unwrap();
    let query = "SELECT t.name || '.' || c.name FROM sqlite_schema AS t, pragma_table_info(t.name) AS c
                 WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite%' AND c.type <> 'INTEGER'";
    let columns: BTreeSet<String> =
        state.prepare(query).unwrap().query_map([], |row| row.get(0)).unwrap().flatten().collect();
    let known = [RESERVATIONS, SERVER_KEYS, NO_CREDENTIALS]
        .into_iter()
        .flat_map(str::split_whitespace)
        .chain(CREDENTIALS.map(|it| it.0));
    assert_eq!(columns, known.map(str::to_owned).collect(), "add a new column to one of the lists above");

    m.apply(Command::RevokeAll { keep_passwords: true });
    assert_eq!(valid(&m), CREDENTIALS[3..4]);
    let mut m = with_credentials();
    m.apply(Command::RevokeAll { keep_passwords: false });
    assert_eq!((valid(&m), m.last_audited()), (Vec::new(), (AdminAct::RevokeAll, 0, 0)));
}

#[test]
fn restore_revokes_only_links_and_join_codes() {
    let mut m = with_credentials();
    m.apply(Command::Restored);
    assert_eq!(valid(&m), CREDENTIALS[..8]);
}
