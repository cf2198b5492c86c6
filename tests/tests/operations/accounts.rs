//! Account administration: password reset, account deletion and `logout-all`.

use data_encoding::HEXLOWER;
use harness::cluster::{Cluster, Node, json_answer};
use harness::legacy_client;
use harness::v2_client::{self, Client, login};
use serde_json::Value;
use sha2::{Digest, Sha256};
use wire::codec::Codec;
use wire::v2::{Code, Event};

/// Runs `node account`, and returns its answer or its error.
fn account(node: &Node, words: &[&str]) -> Result<Value, String> {
    let yes: &[&str] = if words[0] == "delete" { &["--yes"] } else { &[] };
    json_answer(&node.cli(&[&["account"], words, yes, &["--json"]].concat()))
}

/// Logs in with a password as clients send it, and returns the code of the refusal, if there is one.
fn log_in(node: &Node, username: &str, password: &str) -> Option<Code> {
    Client::connect(node.address(), Codec::Samira2).unwrap().authenticate(login(username, password)).unwrap().err()
}

#[test]
fn operator_resets_a_password_and_deletes_an_account() {
    let cluster = Cluster::start(3);
    let [here, there] = [&cluster.nodes[0], &cluster.nodes[1]];
    let mut ann = Client::logged_in(there.address(), Codec::Samira2, "ann").unwrap();
    let answer = account(here, &["password", "Ann"]).unwrap();
    assert_eq!(answer["username"], "ann");
    let typed = answer["password"].as_str().unwrap();
    let ended = ann.event(|event| match event {
        Event::Bye(bye) => Ok(bye.code),
        other => panic!("{other:?}"),
    });
    assert_eq!(ended.unwrap(), Code::Revoked);
    assert_eq!(log_in(there, "ann", &v2_client::password("ann")), Some(Code::BadCredentials));
    assert_eq!(log_in(there, "ann", &HEXLOWER.encode(&Sha256::digest(typed))), None);
    assert!(!cluster.nodes.iter().any(|node| node.printed().contains(typed)), "a password is in a log");

    // The clients write a user name with this sign.
    assert_eq!(account(here, &["delete", "@ann"]).unwrap()["username"], "ann");
    assert_eq!(log_in(there, "ann", &HEXLOWER.encode(&Sha256::digest(typed))), Some(Code::BadCredentials));
    let error = account(here, &["delete", "ann"]).unwrap_err();
    assert!(error.contains("there is no user ann") && !error.contains("This deletes"), "{error}");

    there.kill();
    cluster.nodes[2].kill();
    let error = account(here, &["password", "bob"]).unwrap_err();
    assert!(error.contains("majority"), "{error}");
}

#[test]
fn logout_all_ends_every_session_after_confirmation() {
    let cluster = Cluster::start(2);
    let [here, there] = [&cluster.nodes[0], &cluster.nodes[1]];
    let mut clients = [(here, "ann"), (there, "bob")]
        .map(|(node, name)| Client::logged_in(node.address(), Codec::Samira2, name).unwrap());
    let mut legacy = legacy_client::Client::logged_in(there.address(), Codec::Json, "ann").unwrap();

    let refusal = account(there, &["logout-all"]).unwrap_err();
    assert!(refusal.contains("3 devices") && refusal.contains("--yes"), "{refusal}");
    legacy.chats("ann").unwrap();

    assert_eq!(account(there, &["logout-all", "--yes"]).unwrap()["devices"], 3);
    for client in &mut clients {
        let (_, reason) = client.wait_bye().unwrap();
        assert!(reason.contains("administrator"), "{reason}");
    }
    assert!(legacy.chats("ann").is_err());
    assert_eq!(log_in(here, "ann", &v2_client::password("ann")), None);
    cluster.stop();
}

#[test]
fn weak_hash_is_replaced_at_login() {
    let mut cluster = Cluster::start(1);
    Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, "ann").unwrap();
    cluster.nodes[0].wait_printed("password hashes weak");
    cluster.stop();
    cluster.nodes[0].use_real_hashing();
    let node = &cluster.nodes[0];
    node.start(None);
    let is_weak = || node.cli_stdout(&["export"]).contains("m=8,t=1");
    assert_eq!(log_in(node, "ann", &v2_client::password("bob")), Some(Code::BadCredentials));
    assert!(is_weak());
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| assert_eq!(log_in(node, "ann", &v2_client::password("ann")), None));
        }
    });
    assert!(!is_weak());
    assert_eq!(account(node, &["show", "ann"]).unwrap()["devices"], 4, "nobody was logged out");
}

#[test]
fn revoke_all_shuts_a_thief_out_and_lists_the_administrators() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    Client::logged_in(node.address(), Codec::Samira2, "thief").unwrap();
    account(node, &["promote", "thief"]).unwrap();
    let token = account(node, &["add", "spy", "--bot"]).unwrap()["token"].take();
    let logins =
        [("thief", v2_client::password("thief")), ("spy", HEXLOWER.encode(&Sha256::digest(token.as_str().unwrap())))];
    let refusals = || logins.each_ref().map(|(name, password)| log_in(node, name, password));

    assert!(account(node, &["revoke-all"]).unwrap_err().contains("STOP WORKING"));
    assert_eq!(refusals(), [None; 2]);
    let revoked = account(node, &["revoke-all", "--yes"]).unwrap();
    assert_eq!(refusals(), [Some(Code::BadCredentials); 2]);
    assert_eq!(
        [&revoked["administrators"][0], &revoked["reset_links"][0]["username"], &revoked["bots"][0]],
        ["thief", "thief", "spy"]
    );
}

#[test]
fn revoke_all_replaces_the_vapid_key_and_keeps_the_push_settings() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    let push_settings = || json_answer(&node.cli(&["push", "--json"])).unwrap();
    account(node, &["revoke-all", "--yes"]).unwrap();
    assert_eq!(push_settings()["vapid"], "", "a cluster without push gets no key");

    // Nothing listens at that address, which causes only a warning.
    node.cli_stdout(&["push", "ntfy", "http://127.0.0.1:1"]);
    let before = push_settings();
    account(node, &["revoke-all", "--yes"]).unwrap();
    let after = push_settings();
    assert_ne!(after["vapid"], before["vapid"]);
    assert_eq!(after["ntfy"], before["ntfy"]);
}
