//! Login throttling: password guessing and login floods delay only their source, and everyone else can log in.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use harness::cluster::{Cluster, Node};
use harness::grpc::channel;
use harness::legacy_client::{CallError, Client};
use harness::origin::{ATTACKER, NEIGHBOUR, dial, greet};
use harness::v2_client::{self, password};
use harness::{WAIT_TIMEOUT, now, wait_until};
use proto::v2::LogInRequest;
use proto::v2::chat_client::ChatClient;
use tonic::transport::Channel;
use wire::codec::Codec;
use wire::legacy::text;
use wire::limits::TOKEN_BYTES;
use wire::v2::item::Token;
use wire::v2::request::{DeleteAccount, Login, Resume};
use wire::v2::{Code, Reply, Request};

/// Address from which the accounts were made. No attacker uses it.
const HOME: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 3);

/// Number of answers after which an attack counts as running at full speed.
const WARMUP_ANSWERS: usize = 20;

/// Wrong passwords for one account that are checked without a delay.
const BURST: u64 = 5;

/// Longest time until a new person at the attackers' address can log in. It covers some dozen hashes on a busy machine.
const BESIDE_ATTACKERS_MAX: Duration = Duration::from_secs(30);

/// An attack that continues until it is ended.
#[derive(Default)]
struct Attack {
    answers: AtomicUsize,
    is_over: AtomicBool,
}

impl Attack {
    /// Counts an answer, and returns whether the attack continues.
    fn goes_on(&self) -> bool {
        self.answers.fetch_add(1, Ordering::Relaxed);
        !self.is_over.load(Ordering::Relaxed)
    }

    /// Runs `attack`, and `others` beside it once the attack runs at full speed.
    fn beside(attack: impl FnOnce(&Attack) + Send, others: impl FnOnce()) {
        let state = Attack::default();
        thread::scope(|scope| {
            scope.spawn(|| attack(&state));
            let _end = harness::SetOnDrop(&state.is_over);
            wait_until("the attack to reach full speed", || state.answers.load(Ordering::Relaxed) >= WARMUP_ANSWERS);
            others();
        });
    }
}

fn sign_up(node: &Node, names: &[&str]) {
    for name in names {
        let stream = dial(HOME, node.address()).unwrap();
        Client::greet(stream, Codec::Json, WAIT_TIMEOUT).unwrap().signup(name).unwrap();
    }
}

/// Logs in once, with the right password.
fn log_in(node: &Node, place: Ipv4Addr, name: &str) -> Result<(), CallError> {
    let mut client = Client::greet(dial(place, node.address())?, Codec::Json, WAIT_TIMEOUT)?;
    client.login(name).map(drop)
}

/// Logs in all these people, one after the other.
fn all_log_in(node: &Node, people: &[(Ipv4Addr, &str)]) {
    let kept_out: Vec<_> =
        people.iter().filter_map(|(place, name)| Some((place, name, log_in(node, *place, name).err()?))).collect();
    let kept_out: Vec<_> = kept_out.iter().map(|(place, name, why)| format!("{name} at {place}: {why}")).collect();
    assert!(kept_out.is_empty(), "{} of {} were kept out: {kept_out:#?}", kept_out.len(), people.len());
}

#[test]
fn password_check_flood_on_one_connection_does_not_block_logins() {
    const OPEN: usize = 400;
    let cluster = Cluster::start_prepared(1, Node::use_real_hashing);
    let node = &cluster.nodes[0];
    sign_up(node, &["alice", "bob", "carol", "dave"]);
    let attack = |attack: &Attack| {
        let mut mallory = v2_client::Client::logged_in(node.address(), Codec::Samira2, "mallory").unwrap();
        let password = password("mallory");
        // This checks the password and changes nothing. A password change would end the connection.
        let request = || Request::DeleteAccount(DeleteAccount { password: &password, confirm: false });
        for _ in 0..OPEN {
            mallory.send(request()).unwrap();
        }
        while attack.goes_on() {
            mallory.next_answered().unwrap();
            mallory.send(request()).unwrap();
        }
    };
    Attack::beside(attack, || {
        all_log_in(node, &[(NEIGHBOUR, "alice"), (NEIGHBOUR, "bob"), (ATTACKER, "carol"), (ATTACKER, "dave")]);
    });
    node.stop();
}

#[test]
fn grpc_login_flood_does_not_block_logins() {
    let cluster = Cluster::start_prepared(1, Node::use_real_hashing);
    let node = &cluster.nodes[0];
    sign_up(node, &["alice", "bob", "carol", "dave"]);
    Attack::beside(
        |attack| harness::runtime().block_on(call(attack, node.address())),
        || all_log_in(node, &[(NEIGHBOUR, "alice"), (NEIGHBOUR, "bob"), (ATTACKER, "carol"), (ATTACKER, "dave")]),
    );
    node.stop();
}

/// Tries to log in to accounts that do not exist, as fast as two connections allow.
async fn call(attack: &Attack, address: SocketAddr) {
    const CALLS: usize = 100;
    let mut calls = tokio::task::JoinSet::new();
    let next = |channel: Channel, name: usize| async move {
        let request = LogInRequest { username: format!("n{name}"), password: password("x"), ..Default::default() };
        // Any answer will do.
        let _ = ChatClient::new(Channel::clone(&channel)).log_in(request).await;
        channel
    };
    let mut name = 0;
    for _ in 0..2 {
        let channel = channel(address).await;
        for _ in 0..CALLS {
            name += 1;
            calls.spawn(next(channel.clone(), name));
        }
    }
    while let Some(channel) = calls.join_next().await
        && attack.goes_on()
    {
        name += 1;
        calls.spawn(next(channel.unwrap(), name));
    }
}

#[test]
fn password_guessing_on_300_connections_does_not_block_logins() {
    const CONNECTIONS: usize = 300;
    const NAMES: [&str; 4] = ["alice", "bob", "carol", "dave"];
    let cluster = Cluster::start_prepared(1, Node::use_real_hashing);
    let node = &cluster.nodes[0];
    sign_up(node, &NAMES);
    sign_up(node, &["erin"]);
    let attack = |attack: &Attack| {
        thread::scope(|scope| {
            for number in 0..CONNECTIONS {
                let guess = move || {
                    let mut client = Client::connect(node.address(), Codec::Json).unwrap();
                    while attack.goes_on() {
                        let name = NAMES[number % NAMES.len()];
                        assert!(client.login_with(name, &password("wrong")).is_err());
                    }
                };
                thread::Builder::new().stack_size(256 << 10).spawn_scoped(scope, guess).unwrap();
            }
        });
    };
    Attack::beside(attack, || {
        let at_home = NAMES.map(|name| (HOME, name));
        all_log_in(node, &at_home);
        // A new person at the attackers' address may have to wait until the first guesses are processed.
        let begun = now();
        while let Err(why) = log_in(node, ATTACKER, "erin") {
            assert!(why.to_string().contains(text::BUSY) && begun.elapsed() < BESIDE_ATTACKERS_MAX, "{why}");
            thread::park_timeout(Duration::from_millis(100));
        }
        node.wait_printed("possible password guessing");
    });
    node.stop();
}

/// Logs in over v2. Returns the reported number of failed logins and the device, or the refusal and the time to wait.
fn enter(place: Ipv4Addr, node: &Node, login: Login<'_>) -> Result<(u64, u64), (Code, u64)> {
    let mut client = greet(place, node.address(), Codec::Samira2).unwrap();
    let answer = client.ask(Request::Login(login), |reply| match reply {
        Reply::Session(session) => Ok(Ok((session.failed_logins, session.device))),
        Reply::Error(error) => Ok(Err((error.code, error.retry_ms))),
        other => anyhow::bail!("{other:?}"),
    });
    answer.unwrap()
}

#[test]
fn failed_logins_are_shared_between_nodes_and_reported_to_the_owner() {
    let cluster = Cluster::start(3);
    let [here, there] = [&cluster.nodes[0], &cluster.nodes[1]];
    sign_up(here, &["alice"]);
    let (right, wrong) = (password("alice"), password("wrong"));
    let login = |password, device| Login { username: "alice", password, device, device_name: "" };
    let (_, device) = enter(HOME, here, login(&right, 0)).unwrap();

    for _ in 0..BURST {
        assert_eq!(enter(ATTACKER, here, login(&wrong, 0)), Err((Code::BadCredentials, 0)));
    }
    // The owner logs in from the attackers' address, with a device she has used before.
    let mut reported = 0;
    wait_until("the other node to report the guesses", || {
        reported += enter(ATTACKER, there, login(&right, device)).unwrap().0;
        reported >= BURST
    });
    assert_eq!((reported, enter(HOME, there, login(&right, device)).unwrap().0), (BURST, 0), "told once");
    assert_eq!(here.admin("status").unwrap()["failed_logins"], BURST);
    assert!(!here.printed().contains(&wrong));
    cluster.stop();
}

#[test]
fn forged_tokens_are_logged_and_write_no_raft_entry() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    sign_up(node, &["alice"]);
    cluster.settle();
    let before = node.status().unwrap().last_log;
    let mut client = greet(ATTACKER, node.address(), Codec::Samira2).unwrap();
    let resume = Request::Resume(Resume { device: 7, token: Some(Token([7; TOKEN_BYTES])), life: 0 });
    let refused = client.ask(resume, |reply| Ok(matches!(reply, Reply::Error(error) if error.code == Code::BadToken)));
    assert!(refused.unwrap());
    assert_eq!(node.status().unwrap().last_log, before);
    node.wait_printed("invalid tokens were refused");
    cluster.stop();
}
