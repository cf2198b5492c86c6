//! Administration on real clusters: the effect of each action in each dialect, and invitations across a failover.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::RwLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use data_encoding::HEXLOWER;
use harness::cluster::{Cluster, Node};
use harness::v2_client::{Client, password};
use harness::{expect_reply, wait_for, wait_until};
use sha2::{Digest, Sha256};
use wire::codec::Codec;
use wire::device::{Event, Loss};
use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::code::Remedy;
use wire::v2::{Code, Reply, Request, request};

use crate::administration_dialects::{ADMIN, BLOCKED, DIALECTS, Refusal, board_key, plug};

const HOUR_MS: u64 = 60 * 60 * 1000;

/// Part of the text that refuses an unknown name or a wrong password, in every dialect.
const WRONG: &str = "name or";

#[derive(Debug, Clone, Copy)]
enum Action {
    Signup(SignupMode),
    Block(bool),
    Administer(AdminAct),
    /// Creates a reset link, with which the user then sets a new password.
    Reset,
    /// Creates the bot that the later rows are about.
    AddBot,
    RevokeBotToken,
}

/// What an action does to the sessions that its account had before.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Sessions {
    /// The account could have none.
    Absent,
    Send,
    AreBlocked,
    End,
}

/// Each action, its effect on open sessions, and a part of the text that refuses the next login or, after a change of
/// the sign-up mode, the next sign-up.
const TABLE: [(Action, Sessions, Option<&str>); 10] = [
    (Action::Signup(SignupMode::Invitation), Sessions::Send, Some("invitation")),
    (Action::Signup(SignupMode::Open), Sessions::Send, None),
    (Action::Block(true), Sessions::AreBlocked, None),
    (Action::Block(false), Sessions::Send, None),
    (Action::Administer(AdminAct::Suspend), Sessions::End, Some("suspended")),
    (Action::Administer(AdminAct::Unsuspend), Sessions::Absent, None),
    (Action::Reset, Sessions::End, None),
    (Action::Administer(AdminAct::DeleteAccount), Sessions::End, Some(WRONG)),
    (Action::AddBot, Sessions::Absent, None),
    (Action::RevokeBotToken, Sessions::End, Some(WRONG)),
];

/// Where the administrator is connected. The users are on a follower of their own.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Site {
    Leader,
    Follower,
    /// A follower, and the leader is killed while the request is under way.
    Failover,
}

impl Site {
    const ALL: [Self; 3] = [Self::Leader, Self::Follower, Self::Failover];

    /// Indices of the leader, of the administrator's node and of the users' node.
    fn nodes(self, cluster: &Cluster) -> [usize; 3] {
        let leader = cluster.leader();
        [leader, if self == Self::Leader { leader } else { (leader + 1) % 3 }, (leader + 2) % 3]
    }
}

/// The account that the actions are about.
struct Account {
    name: String,
    password: String,
}

fn sha256(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text))
}

/// Starts three nodes with serial links, and the administrator [`ADMIN`].
fn start() -> Cluster {
    let cluster = Cluster::start_with_args(3, &["--serial=tcp:127.0.0.1:0"]);
    Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, ADMIN).unwrap();
    assert!(cluster.nodes[0].cli(&["account", "promote", ADMIN]).status.success());
    cluster
}

fn log_in(node: &Node, name: &str) -> Client {
    let mut client = Client::connect(node.address(), Codec::Samira2).unwrap();
    client.log_in(name).unwrap();
    client
}

/// Id of an account; 0 if there is none.
fn user_id(admin: &mut Client, name: &str) -> u64 {
    let find = Request::Accounts(request::Users { pattern: name, ..Default::default() });
    admin.ask(find, expect_reply!(Accounts(page) => page.accounts.first().map_or(0, |one| one.person.user))).unwrap()
}

/// Issues an action as the first write of a new device. `meanwhile` runs before the reply is read.
fn issue(node: &Node, action: Action, account: &Account, meanwhile: impl FnOnce()) {
    let (mut admin, seq, username) = (log_in(node, ADMIN), 1, &*account.name);
    // The new password doubles as the code of the reset link.
    let (user, digest) = (user_id(&mut admin, username), &*sha256(&account.password));
    let request = match action {
        Action::Signup(mode) => {
            let (key, value) = (Setting::Signup.number(), mode.number());
            Request::SetPolicy(request::SetPolicy { key, value, conversation: 0, seq })
        }
        Action::Block(on) => Request::Block(request::Block { user, on, seq }),
        Action::Administer(act) => {
            Request::Administer(request::Administer { time_ms: 0, act: act.number(), user, report: 0, seq })
        }
        Action::Reset => {
            Request::Invite(request::Invite { digest, uses: 1, valid_ms: HOUR_MS, user, seq, ..Default::default() })
        }
        Action::AddBot => Request::Bot(request::Bot { username, digest, seq, ..Default::default() }),
        Action::RevokeBotToken => Request::Bot(request::Bot { user, seq, ..Default::default() }),
    };
    write(&mut admin, &request, meanwhile);
}

/// Sends a write, runs `meanwhile`, and retries until the write is stored.
fn write(client: &mut Client, request: &Request<'_>, meanwhile: impl FnOnce()) {
    let mut id = client.send(request.clone()).unwrap();
    meanwhile();
    wait_until("the action to be stored", || {
        let is_done = client.answer(id, |reply| match reply {
            Reply::Done(_) => Ok(true),
            Reply::Error(error) if error.code.remedy() == Remedy::Retry => Ok(false),
            other => anyhow::bail!("{other:?}"),
        });
        is_done.unwrap() || {
            id = client.send(request.clone()).unwrap();
            false
        }
    });
}

#[track_caller]
fn check(found: Result<(), Refusal>, refusal: Option<&str>, what: &str) {
    match refusal {
        None => assert_eq!(found, Ok(()), "{what}"),
        Some(part) => assert!(found.as_ref().is_err_and(|why| why.contains(part)), "{what}: {found:?}"),
    }
}

async fn check_table(cluster: &Cluster, site: Site) {
    let round = site as u8;
    let mut account = Account { name: format!("pupil{round}"), password: password(&format!("pupil{round}")) };
    DIALECTS[0].sign_up(&cluster.nodes[0], &account.name).await.unwrap();
    for (action, effect, refusal) in TABLE {
        let [leader, admins_node, node] = site.nodes(cluster);
        let (admins_node, node) = (&cluster.nodes[admins_node], &cluster.nodes[node]);
        let mut sessions = Vec::new();
        for dialect in DIALECTS.into_iter().filter(|_| effect != Sessions::Absent) {
            sessions.push((dialect, dialect.log_in(node, &account.name, &account.password).await.unwrap()));
        }
        match action {
            Action::Reset => account.password = sha256(&account.password),
            Action::AddBot => account = Account { name: format!("bot{round}"), password: password("token") },
            _ => {}
        }
        issue(admins_node, action, &account, || {
            if site == Site::Failover {
                cluster.nodes[leader].kill();
            }
        });
        let Account { name, password } = &account;
        if let Action::Reset = action {
            let reset = request::Reset { invitation: password, new_password: password, device_name: "" };
            let mut user = Client::connect(node.address(), Codec::Samira2).unwrap();
            user.authenticate(Request::Reset(reset)).unwrap().unwrap();
        }

        for (dialect, mut session) in sessions {
            let what = format!("a session in {dialect:?} after {action:?} at {site:?}");
            match effect {
                Sessions::End => assert!(session.has_ended(name).await, "{what}"),
                _ => check(session.send(name).await, (effect == Sessions::AreBlocked).then_some(BLOCKED), &what),
            }
        }
        // A sixth wrong password would wait for the login throttle. The first and last dialect log in like the second.
        let dialects = if refusal == Some(WRONG) { &DIALECTS[1..6] } else { &DIALECTS[..] };
        for (number, dialect) in dialects.iter().enumerate() {
            let entered = match action {
                Action::Signup(_) => dialect.sign_up(node, &format!("guest{round}x{number}")).await,
                _ => dialect.log_in(node, name, password).await.map(drop),
            };
            check(entered, refusal, &format!("a new client in {dialect:?} after {action:?} at {site:?}"));
        }
        if site == Site::Failover {
            cluster.restart(&[leader]);
        }
    }
}

#[test]
#[ignore = "exhaustive"]
fn every_action_takes_effect_in_every_dialect_from_a_leader_a_follower_and_across_a_failover() {
    let cluster = start();
    for site in Site::ALL {
        harness::grpc::run(check_table(&cluster, site));
    }

    // The end of a suspension does not bring back the key of a board.
    let (node, account) = (&cluster.nodes[0], Account { name: "sensor".into(), password: password("sensor") });
    harness::grpc::run(DIALECTS[0].sign_up(node, &account.name)).unwrap();
    let key = board_key(node, &account.name, &account.password).unwrap();
    for act in [AdminAct::Suspend, AdminAct::Unsuspend] {
        issue(node, Action::Administer(act), &account, || ());
    }
    assert_eq!(plug(node, &key).next_event(), Event::Lost(Loss::Timeout));
    cluster.finish();
}

/// A step of [`MODERATION`]. The numbers are those of the pupil's messages.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Step {
    Report(u64),
    /// An act on the pupil, or on the newest report.
    Act(AdminAct),
}

/// Each step, and after it the number of open reports and the texts that are left of the pupil's messages.
const MODERATION: [(Step, usize, &[&str]); 7] = [
    (Step::Report(1), 1, &["a", "b", "c"]),
    (Step::Act(AdminAct::Promote), 1, &["a", "b", "c"]),
    (Step::Act(AdminAct::Demote), 1, &["a", "b", "c"]),
    (Step::Act(AdminAct::DismissReport), 0, &["a", "b", "c"]),
    (Step::Report(2), 1, &["a", "b", "c"]),
    (Step::Act(AdminAct::DeleteReported), 0, &["a", "c"]),
    (Step::Act(AdminAct::EraseAccount), 0, &[]),
];

async fn check_moderation(cluster: &Cluster, site: Site) {
    let name = &*format!("pupil{}", site as u8);
    let mut pupil = Client::logged_in(cluster.nodes[0].address(), Codec::Samira2, name).unwrap();
    let conversation = pupil.open(ADMIN).unwrap();
    MODERATION[0].2.iter().for_each(|text| _ = pupil.send_text(conversation, text).unwrap());
    let user = user_id(&mut log_in(&cluster.nodes[0], ADMIN), name);
    for (step, reports, texts) in MODERATION {
        let [leader, admins_node, node] = site.nodes(cluster);
        let mut sessions = Vec::new();
        for dialect in DIALECTS {
            let open = async |name| dialect.log_in(&cluster.nodes[node], name, &password(name)).await.unwrap();
            sessions.push((dialect, open(name).await, open(ADMIN).await));
        }
        // An administrator can only step down, not be demoted by another one.
        let actor = if step == Step::Act(AdminAct::Demote) { name } else { ADMIN };
        let mut actor = log_in(&cluster.nodes[admins_node], actor);
        let newest = expect_reply!(Reports(page) => page.reports.first().map_or(0, |report| report.id));
        let report = actor.ask(Request::Reports(request::Before::default()), newest).unwrap();
        let request = match step {
            Step::Report(number) => {
                Request::Report(request::Report { conversation, number, seq: 1, ..Default::default() })
            }
            Step::Act(act) => {
                Request::Administer(request::Administer { time_ms: 0, act: act.number(), user, report, seq: 1 })
            }
        };
        write(&mut actor, &request, || {
            if site == Site::Failover {
                cluster.nodes[leader].kill();
            }
        });
        if step == Step::Act(AdminAct::EraseAccount) {
            // Its messages are deleted in batches, after the reply.
            let history = Request::History(request::History { conversation, ..Default::default() });
            let is_erased = expect_reply!(Messages(page) => page.messages.iter().all(|one| one.text.is_empty()));
            wait_until("the erasure", || actor.ask(history.clone(), is_erased).unwrap());
        }

        for (dialect, mut pupil, mut admin) in sessions {
            let what = format!("{dialect:?} after {step:?} at {site:?}");
            if step == Step::Act(AdminAct::EraseAccount) {
                assert!(pupil.has_ended(name).await, "{what}");
            } else if let Some(count) = pupil.count_reports().await {
                check(count.map(drop), (step != Step::Act(AdminAct::Promote)).then_some("administrator"), &what);
            }
            assert!(admin.count_reports().await.is_none_or(|count| count == Ok(reports)), "{what}");
            admin.texts(conversation, name).await.inspect(|read| assert_eq!(read, texts, "{what}"));
        }
        if site == Site::Failover {
            cluster.restart(&[leader]);
        }
    }
}

#[test]
#[ignore = "exhaustive"]
fn roles_reports_and_erasure_take_effect_in_every_dialect_from_a_leader_a_follower_and_across_a_failover() {
    let cluster = start();
    Site::ALL.into_iter().for_each(|site| harness::grpc::run(check_moderation(&cluster, site)));
    cluster.finish();
}

/// Signs up with the invitation `code`, at one node after the other. Returns whether the account was created, or
/// `None` if an attempt had an unknown outcome and the last one was refused.
fn race(addresses: &[SocketAddr], number: usize, code: &str) -> Option<bool> {
    let (name, mut attempts) = (harness::people::name(number), 0);
    let signup =
        request::Signup { username: &name, password: &password(&name), invitation: code, ..Default::default() };
    let mut is_certain = true;
    wait_for("an answer to the sign-up", || {
        attempts += 1;
        let mut client = Client::connect(addresses[(number + attempts) % addresses.len()], Codec::Samira2).ok()?;
        match client.authenticate(Request::Signup(signup.clone())) {
            Ok(Ok(_)) => return Some(Some(true)),
            Ok(Err(Code::BadInvitation)) if is_certain => return Some(Some(false)),
            Ok(Err(Code::BadInvitation | Code::NameTaken)) if !is_certain => return Some(None),
            Ok(Err(code)) => assert_eq!(code.remedy(), Remedy::Retry, "{code:?}"),
            Err(_) => {}
        }
        is_certain = false;
        None
    })
}

#[test]
fn each_use_of_an_invitation_counts_once_while_the_leader_is_killed() {
    race_for_an_invitation_while_the_leader_is_killed(200);
}

#[test]
#[ignore = "exhaustive"]
fn each_of_a_thousand_uses_of_an_invitation_counts_once_while_the_leader_is_killed() {
    race_for_an_invitation_while_the_leader_is_killed(1000);
}

/// Lets twice as many clients sign up as an invitation has `uses`, and checks that exactly `uses` of them get an account.
fn race_for_an_invitation_while_the_leader_is_killed(uses: usize) {
    let all_clients = 2 * uses;
    // The other clients start when the leader is dead, so that uses are left for its successor however fast these are.
    let early_clients = uses * 9 / 10;
    harness::raise_file_limit();
    let cluster = start();
    let (leader, addresses) = (cluster.leader(), cluster.addresses());
    let survivor = &cluster.nodes[(leader + 1) % 3];
    let digest = &*sha256("code");
    let invite = request::Invite { digest, uses: uses as u64, valid_ms: HOUR_MS, seq: 1, ..Default::default() };
    log_in(survivor, ADMIN).ask(Request::Invite(invite), expect_reply!(Done(_) => ())).unwrap();

    let (answered, gate) = (AtomicUsize::new(0), RwLock::new(()));
    let client = |number| {
        if number >= early_clients {
            drop(gate.read());
        }
        let is_admitted = race(&addresses, number, "code");
        answered.fetch_add(1, Ordering::Relaxed);
        is_admitted
    };
    let outcomes: Vec<_> = thread::scope(|scope| {
        let closed = gate.write().unwrap();
        // The late clients are spawned first, so that the early ones are still under way at the kill.
        let clients: Vec<_> =
            (0..all_clients).rev().map(|number| scope.spawn(move || (number, client(number)))).collect();
        wait_until("the first accounts", || answered.load(Ordering::Relaxed) >= uses / 10);
        cluster.nodes[leader].kill();
        drop(closed);
        clients.into_iter().map(|client| client.join().unwrap()).collect()
    });

    let (mut admin, mut names, mut more) = (log_in(survivor, ADMIN), BTreeSet::new(), true);
    while more {
        let page = Request::Accounts(request::Users { pattern: "pupil-", skip: names.len() as u64, limit: 0 });
        let read = expect_reply!(Accounts(page) => {
            names.extend(page.accounts.iter().map(|account| account.person.username.to_owned()));
            page.more
        });
        more = admin.ask(page, read).unwrap();
    }
    assert_eq!(names.len(), uses);
    for (number, is_admitted) in outcomes {
        let has_account = names.contains(&harness::people::name(number));
        assert!(is_admitted.is_none_or(|is_admitted| is_admitted == has_account), "client {number}: {is_admitted:?}");
    }
    cluster.restart(&[leader]);
    cluster.finish();
}
