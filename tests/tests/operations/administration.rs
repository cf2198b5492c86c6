//! The first run, and `node account`, `node invite`, `node policy` and `node audit`. `manual.rs` checks their text output.

use std::fs::{self, File};

use data_encoding::HEXLOWER;
use harness::cluster::{Cluster, FIRST_RUN, Node, bare_command, json_answer, run_to_end};
use harness::faults::clock::WrongClock;
use harness::v2_client::{Client, login, password};
use harness::{legacy_client, wait_for, wait_until};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use wire::codec::Codec;
use wire::v2::request::{Reset, Signup};
use wire::v2::{Code, Request};

/// Runs a command with `--json`, and returns its answer or its error.
fn try_run(node: &Node, line: &str) -> Result<Value, String> {
    json_answer(&node.cli(&line.split(' ').chain(["--json"]).collect::<Vec<_>>()))
}

#[track_caller]
pub(crate) fn run(node: &Node, line: &str) -> Value {
    try_run(node, line).unwrap()
}

#[track_caller]
fn check_refused(node: &Node, line: &str, reason: &str) {
    let error = try_run(node, line).unwrap_err();
    assert!(error.contains(reason), "{line}: {error}");
}

/// Sends a request that begins a session, and returns the code of its refusal, if there is one.
pub(crate) fn refusal(node: &Node, request: Request<'_>) -> Option<Code> {
    Client::connect(node.address(), Codec::Samira2).unwrap().authenticate(request).unwrap().err()
}

fn code(link: &str) -> &str {
    link.rsplit('/').next().unwrap()
}

/// Signs up with a link, or without one if it is empty.
pub(crate) fn sign_up(node: &Node, username: &str, link: &str) -> Option<Code> {
    let password = &password(username);
    refusal(node, Request::Signup(Signup { username, password, invitation: code(link), ..Signup::default() }))
}

fn log_in(node: &Node, username: &str, typed: &str) -> Option<Code> {
    refusal(node, login(username, &HEXLOWER.encode(&Sha256::digest(typed))))
}

fn text(answer: &Value, key: &str) -> String {
    answer[key].as_str().unwrap().to_owned()
}

/// The values of one key in a list of objects.
fn column(list: &Value, key: &str) -> Value {
    list.as_array().unwrap().iter().map(|row| row[key].clone()).collect()
}

/// Waits until a node has printed `count` welcomes, and returns the link of the last one.
fn welcome_link(node: &Node, count: usize) -> String {
    wait_for("the welcome", || {
        let printed = node.printed();
        let welcome = printed.split("Welcome to Samira").nth(count).filter(|rest| rest.contains("It works once"))?;
        welcome.split_whitespace().find(|word| word.starts_with("http://")).map(ToOwned::to_owned)
    })
}

#[test]
fn first_run_creates_the_administrator_and_the_default_room_once() {
    let mut cluster = Cluster::empty();
    let mut first = cluster.new_node("n1");
    first.env.push((FIRST_RUN.into(), "true".into()));
    first.args = ["--signup".into(), "closed".into()].into();
    cluster.start_node(first, None).wait_printed("invite create --admin");
    assert!(!cluster.nodes[0].printed().contains("Welcome"), "the link is in a journal");
    let lost = run(&cluster.nodes[0], "invite create --admin")["link"].as_str().unwrap().to_owned();
    assert!(cluster.nodes[0].cli_stdout(&["policy", "get"]).contains("General"));
    assert!(cluster.nodes[0].cli_stdout(&["status"]).contains("invite create --admin"));
    assert!(cluster.nodes[0].cli_stdout(&["audit"]).contains("created a link for the first administrator"));

    // Until there is an account, each start replaces the link.
    cluster.nodes[0].kill();
    cluster.nodes[0].on_terminal = true;
    cluster.nodes[0].start(None);
    let link = welcome_link(&cluster.nodes[0], 1);
    assert!(cluster.nodes[0].printed().contains('█'), "a terminal shows no QR code");

    let (mut second, join) = (cluster.new_node("n2"), cluster.nodes[0].invite());
    second.env.push((FIRST_RUN.into(), "true".into()));
    cluster.start_node(second, Some(&join)).wait_printed("invite create --admin");
    cluster.wait_voters(2);
    let [first, second] = &cluster.nodes[..] else { unreachable!() };
    assert_eq!(sign_up(first, "eve", &lost), Some(Code::BadInvitation));
    assert_eq!(sign_up(first, "ann", &link), None);
    assert_eq!(sign_up(second, "eve", &link), Some(Code::BadInvitation));
    assert_eq!(run(second, "account show ann")["admin"], true);
    check_refused(first, "invite create --admin", "already has an administrator");

    first.kill();
    first.start(None);
    wait_until("the third banner", || first.printed().matches("Samira server n1").count() == 3);
    // A second room of that name would make it ambiguous.
    run(first, "invite create --room general");
    assert!(!first.cli_stdout(&["status"]).contains("invite create --admin"));
    assert_eq!([first, second].map(|node| node.printed().matches("Welcome").count()), [1, 0]);
    assert_eq!(first.printed().matches(code(&link)).count(), 1, "the code is in the log");
}

#[test]
fn operator_manages_accounts_and_invitations_and_is_audited() {
    let cluster = Cluster::start(2);
    let (here, there) = (&cluster.nodes[cluster.follower()], &cluster.nodes[cluster.leader()]);
    run(here, "policy set signup invitation");
    assert_eq!(sign_up(there, "eve", ""), Some(Code::SignupClosed));

    let invitation = run(here, "invite create --uses 3 --valid 2h");
    let link = text(&invitation, "link");
    assert!(link.starts_with(&format!("http://{}/#", here.address())), "{link}");
    assert_eq!(sign_up(there, "ann", &link), None);
    assert_eq!(column(&run(here, "invite list")["invitations"], "uses"), json!([2]));
    run(here, &format!("invite revoke {}", text(&invitation, "id")));
    assert_eq!(sign_up(there, "eve", &link), Some(Code::BadInvitation));
    check_refused(here, "invite revoke 0", "no invitation has the id");
    check_refused(here, "invite create --room nowhere", "no room has the name");

    let reset = |link: &str| {
        let (invitation, new_password) = (code(link), &password("bob"));
        refusal(there, Request::Reset(Reset { invitation, new_password, ..Reset::default() }))
    };
    let added = text(&run(here, "account add bob --admin"), "link");
    assert_eq!(reset(&added), None);
    let [older, newer] = [(); 2].map(|()| text(&run(here, "account reset bob"), "link"));
    assert_eq!([&older, &newer].map(|link| reset(link)), [Some(Code::BadInvitation), None]);
    check_refused(here, "account add BOB", "another account has this name");
    check_refused(here, "account demote bob", "last administrator");

    let file = cluster.profile("password");
    fs::write(&file, "typed by cy\u{308}\n").unwrap();
    let mut add = bare_command();
    add.args(["account", "--json", "add", "cy", "--password-stdin"]).env("SAMIRA_DATA_DIR", &here.dir);
    assert_eq!(json_answer(&run_to_end(add.stdin(File::open(file).unwrap()))).unwrap()["link"], Value::Null);
    run(here, "account suspend cy");
    assert_eq!(log_in(there, "cy", "typed by cÿ"), Some(Code::Suspended));
    run(here, "account unsuspend cy");
    assert_eq!(log_in(there, "cy", "typed by cÿ"), None);

    let old = text(&run(here, "account add alerts --bot"), "token");
    assert_eq!(log_in(there, "alerts", &old), None);
    let new = text(&run(here, "account reset alerts"), "token");
    assert_eq!([&old, &new].map(|token| log_in(there, "alerts", token)), [Some(Code::BadCredentials), None]);

    run(here, "account promote ann");
    run(here, "account demote bob");
    check_refused(here, "account delete cy --with-messages", "Every message that it has sent");
    assert_eq!(run(here, "account show cy")["devices"], 1);
    run(here, "account delete cy --with-messages --yes");
    let accounts = &run(here, "account list")["accounts"];
    assert_eq!(column(accounts, "username"), json!(["alerts", "ann", "bob"]));
    assert_eq!(column(accounts, "admin"), json!([false, true, false]));
    assert_eq!(column(&run(here, "account list al*")["accounts"], "bot"), json!([true]));

    let audit = run(there, "audit --limit 2");
    let expected = [
        "An operator removed bob from the administrators",
        "An operator deleted the account deleted-3 and its messages",
    ];
    assert_eq!(column(&audit["entries"], "text"), json!(expected));
    let printed = here.printed() + &there.printed() + &run(here, "audit").to_string();
    assert!(![&link, &added, &newer, &old, &new].iter().any(|secret| printed.contains(code(secret))), "{printed}");
}

#[test]
fn shorter_retention_shows_what_it_deletes_and_asks() {
    const DAY_S: i64 = 24 * 60 * 60;
    let mut clocks = Vec::new();
    let cluster = Cluster::start_prepared(1, |node| clocks.push(WrongClock::under(node)));
    let node = &cluster.nodes[0];
    let (mut ann, chat) = legacy_client::Client::with_notes(node.address(), Codec::Json, "ann").unwrap();
    for day in [0, 30, 40] {
        clocks[0].move_by(day * DAY_S);
        ann.send(&chat, "ann", "note").unwrap();
    }
    run(node, "confirm-date --yes");
    check_refused(node, "policy set message-days 5", "deletes 2 messages");
    check_refused(node, "policy set message-days 20", "deletes 1 message");
    check_refused(node, "policy set message-days soon", "a number from 1 to");
    assert_eq!(run(node, "policy get")["message_days"], 0);

    run(node, "policy set message-days 20 --yes");
    wait_until("the oldest note to expire", || {
        try_run(node, "policy set message-days 5").unwrap_err().contains("deletes 1 message")
    });
    run(node, "policy set message-days 30");
}
