//! Driver tests against in-process mock nodes.

mod mock_contract;
mod mock_node;
mod records;

use std::assert_matches;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use client_core::command::{Answer, Command, Event, Failure, Password, Ticket};
use client_core::link::{Link, Pin};
use client_core::model::{Delivery, Delta, LinkState, Model, Outgoing, Summary, Target, Write, WriteState};
use client_core::secret::Secret;
use client_core::store::Identity;
use tempfile::TempDir;
use wire::codec::Codec;
use wire::limits::NAME_RESERVATION_MS;
use wire::v2::Code;

use super::dns::ResolveFn;
use super::driver::{Driver, Settings, StartError};
use crate::env::Clock;
use crate::profile::{DATABASE, ProfileError};
use crate::store::Store;
use mock_node::Node;

/// Time after which a test fails. Nothing here takes as long, even on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Program on top of a driver, which applies the events that it receives.
struct Program {
    driver: Driver,
    model: Model,
    answers: HashMap<Ticket, Result<Answer, Failure>>,
}

impl Program {
    fn start(settings: Settings) -> Self {
        Self::of(Driver::start(settings, || ()).unwrap())
    }

    fn of(driver: Driver) -> Self {
        Self { driver, model: Model::default(), answers: HashMap::new() }
    }

    fn signed_up(settings: Settings, name: &str) -> Self {
        let mut person = Self::start(settings);
        person.sign_up(name);
        person
    }

    fn sign_up(&mut self, name: &str) {
        assert_eq!(self.ask(sign_up(name)), Ok(Answer::Done));
    }

    /// Starts on an existing profile, and waits until it is online.
    fn resume(node: &Node, directory: &TempDir) -> Self {
        let mut person = Self::start(on_disk(node, directory));
        person.until("online", Self::is_online);
        person
    }

    fn fold(&mut self, event: Event) {
        match event {
            Event::Model(model) => self.model = *model,
            Event::Changed(deltas) => self.model.apply_all(&deltas),
            Event::Answer { ticket, outcome } => {
                assert!(self.answers.insert(ticket, outcome).is_none(), "one answer each");
            }
            Event::Queued { .. } => {}
            Event::Broken(why) => panic!("{why}"),
        }
    }

    /// Applies events until `holds` is true.
    fn until(&mut self, what: &str, holds: impl Fn(&Self) -> bool) {
        let clock = Clock::start();
        while !holds(self) {
            let left = TIMEOUT.saturating_sub(clock.elapsed());
            match self.driver.wait_event(left) {
                Some(event) => self.fold(event),
                None => panic!("{what}: {:#?}", self.model),
            }
        }
    }

    fn answer(&mut self, ticket: Ticket) -> Result<Answer, Failure> {
        self.until("an answer", |person| person.answers.contains_key(&ticket));
        self.answers.remove(&ticket).unwrap()
    }

    fn ask(&mut self, command: Command) -> Result<Answer, Failure> {
        let ticket = self.driver.send(command).unwrap();
        self.answer(ticket)
    }

    fn send(&self, to: &str, text: &str) -> Ticket {
        let to = Target::Username(to.into());
        self.driver.send(Command::Send { to, text: text.into() }).unwrap()
    }

    /// Sends a message, and checks that it is stored under this number.
    fn stores(&mut self, to: &str, text: &str, number: u64) {
        let ticket = self.send(to, text);
        assert_eq!(self.answer(ticket), stored(number));
    }

    fn texts(&self, conversation: u64) -> Vec<String> {
        let messages =
            self.model.conversations.get(&conversation).into_iter().flat_map(|found| found.messages.values());
        messages.filter(|message| !message.deleted).map(|message| message.text.0.clone()).collect()
    }

    /// Invalidates this device's token, and waits for the login prompt.
    fn lose_token(&mut self, node: &Node) {
        node.forget_tokens();
        node.cut();
        self.until("the login prompt", |al| matches!(al.model.link.state, LinkState::LogInNeeded { .. }));
    }

    fn is_online(&self) -> bool {
        self.model.link.state == LinkState::Online && self.model.synced
    }
}

fn sign_up(name: &str) -> Command {
    Command::SignUp {
        username: name.into(),
        nickname: String::new(),
        password: Password::of("secret"),
        invitation: None,
    }
}

fn log_in(name: &str, password: &str) -> Command {
    Command::LogIn { username: name.into(), password: Password::of(password) }
}

fn linked(link: &str) -> Settings {
    Settings { link: Some(link.parse().unwrap()), ..Settings::default() }
}

fn at(node: &Node) -> Settings {
    linked(&node.address.to_string())
}

fn on_disk(node: &Node, directory: &TempDir) -> Settings {
    Settings { directory: Some(directory.path().to_owned()), ..at(node) }
}

/// Opens the database of a profile that no driver is using.
fn open_store(directory: &TempDir) -> (Store, Model) {
    Store::open(&directory.path().join(DATABASE)).unwrap()
}

/// Starts a node with an account for Bo and a client for Al. Returns their ids after each.
fn al_and_bo() -> (Node, u64, Program, u64) {
    let node = Node::start();
    let bo = node.add_user("bo");
    let al = Program::signed_up(at(&node), "al");
    let me = al.model.me();
    (node, bo, al, me)
}

/// Like [`al_and_bo`], but Al has received the message "hello" from Bo.
fn al_with_message() -> (Node, Program) {
    let (node, bo, mut al, me) = al_and_bo();
    node.say(bo, me, "hello");
    al.until("received", |al| al.texts(1) == ["hello"] && al.is_online());
    (node, al)
}

/// Like [`al_and_bo`], but Al is online and has a profile in the returned directory.
fn al_on_disk_and_bo() -> (Node, u64, Program, TempDir) {
    let (node, directory) = (Node::start(), tempfile::tempdir().unwrap());
    let bo = node.add_user("bo");
    let mut al = Program::signed_up(on_disk(&node, &directory), "al");
    al.until("online", Program::is_online);
    (node, bo, al, directory)
}

fn stored(number: u64) -> Result<Answer, Failure> {
    Ok(Answer::Stored { conversation: 1, number })
}

#[test]
fn messages_receipts_and_deletions_work_in_both_codecs() {
    for codec in Codec::V2 {
        let node = Node::start();
        let mut al = Program::signed_up(Settings { codec, ..at(&node) }, "al");
        let mut bo = Program::signed_up(at(&node), "bo");
        al.stores("bo", "hello", 1);
        bo.until("a message", |bo| bo.texts(1) == ["hello"] && bo.model.unread(1) == 1);
        al.until("delivered", |al| al.model.delivery(1, 1) == Delivery::Delivered);
        bo.driver.send(Command::MarkRead { conversation: 1, upto: 1 }).unwrap();
        bo.until("read here", |bo| bo.model.unread_total() == 0);
        al.until("read", |al| al.model.delivery(1, 1) == Delivery::Read);
        assert!(al.model.outbox.is_empty());
        assert!(bo.ask(Command::delete(1, vec![])).is_err());
        assert_eq!(al.ask(Command::delete(1, vec![1])), Ok(Answer::Count(1)));
        bo.until("deleted", |bo| bo.texts(1).is_empty());
        al.until("the same", |al| al.texts(1).is_empty());
        // Nobody has lost the connection and logged in again.
        assert_eq!(node.state().logins, ["signup", "signup"]);
    }
}

#[test]
fn retry_after_lost_reply_is_idempotent() {
    let (node, _, mut al, _) = al_and_bo();
    node.state().swallow_replies = 2;
    let tickets: Vec<_> = ["a", "b", "c"].map(|text| al.send("bo", text)).into();
    for (ticket, number) in tickets.into_iter().zip(1..) {
        assert_eq!(al.answer(ticket), stored(number));
    }
    assert_eq!(node.texts(1), ["a", "b", "c"]);
    assert!(node.state().logins.iter().filter(|login| **login == "resume").count() >= 1);
    al.until("all there", |al| al.texts(1) == ["a", "b", "c"] && al.model.outbox.is_empty());
}

#[test]
fn retries_temporary_refusals_and_reports_permanent_ones() {
    let (node, _, mut al, _) = al_and_bo();
    node.state().refuse = 1;
    let (first, second) = (al.send("bo", "a"), al.send("bo", "b"));
    assert_eq!((al.answer(first), al.answer(second)), (stored(1), stored(2)));
    let nobody = al.send("cy", "lost");
    assert_matches!(al.answer(nobody), Err(Failure::Refused(refusal)) if refusal.code == Code::NoSuchUser);
    // A refused message stays visible until it is cancelled, and its sequence number is consumed.
    let key = al.model.outbox.values().find(|outgoing| outgoing.seq == 0).map(|outgoing| outgoing.key).unwrap();
    assert_matches!(&al.model.outbox[&key].state, WriteState::Refused(_));
    assert_eq!(al.ask(Command::Discard { key }), Ok(Answer::Done));
    al.stores("bo", "c", 3);
    // This write is refused before its sequence number is checked. A blank consumes the number, and the next write
    // succeeds.
    node.state().refuse_before_seq_check = 1;
    let (odd, fourth) = (al.send("bo", "odd"), al.send("bo", "d"));
    assert_matches!(al.answer(odd), Err(Failure::Refused(refusal)) if refusal.code == Code::Malformed);
    assert_eq!(al.answer(fourth), stored(4));
    assert_eq!(node.texts(1), ["a", "b", "c", "d"]);
}

#[test]
fn reconnects_without_missing_messages() {
    let (node, bo, mut al, me) = al_and_bo();
    node.say(bo, me, "1");
    al.until("pushed", |al| al.texts(1) == ["1"]);
    for round in 2..6 {
        node.cut();
        node.say(bo, me, &round.to_string());
        al.until("caught up", |al| al.texts(1).len() == round && al.is_online());
    }
    assert_eq!(al.model.unread(1), 5);
    // The user's own receipts are changes too, and come back.
    al.until("the newest change", |al| al.model.cursor == node.state().cursor());
}

#[test]
fn fails_over_to_another_node() {
    let first = Node::start();
    let second = Node::of(first.state.clone());
    first.state().nodes = vec![first.address.to_string(), second.address.to_string()];
    first.add_user("bo");
    let mut al = Program::signed_up(at(&first), "al");
    al.until("online", Program::is_online);
    assert_eq!(al.model.nodes.len(), 2);
    first.close();
    al.stores("bo", "hello", 1);
    assert_eq!(al.model.link.address, second.address.to_string());
}

#[test]
fn invalid_token_requires_login_and_keeps_the_outbox() {
    let (node, _, mut al, _) = al_and_bo();
    al.stores("bo", "hello", 1);
    al.lose_token(&node);
    let later = al.send("bo", "later");
    assert_matches!(al.ask(Command::devices()), Err(Failure::LogInNeeded(_)));
    assert_matches!(al.ask(log_in("al", "wrong")), Err(Failure::Refused(refusal)) if refusal.code == Code::BadCredentials);
    assert_eq!(al.ask(log_in("al", "secret")), Ok(Answer::Done));
    // The login is as the same device, so its sequence numbers go on.
    assert_eq!(al.answer(later), stored(2));
    assert_matches!(node.state().applied[..], [(first, ..), (second, ..)] if first == second);
}

#[test]
fn revoked_device_requires_login() {
    let node = Node::start();
    let mut al = Program::signed_up(at(&node), "al");
    // A node that stops is no reason to ask for a password.
    node.say_bye(Code::Stopping);
    al.until("disconnected", |al| !matches!(al.model.link.state, LinkState::Online));
    al.until("back", Program::is_online);
    node.forget_tokens();
    node.say_bye(Code::Revoked);
    al.until(
        "the login prompt",
        |al| matches!(&al.model.link.state, LinkState::LogInNeeded { why } if why.contains("elsewhere")),
    );
    assert_eq!(node.state().logins, ["signup", "resume", "resume"]);
}

#[test]
fn offline_writes_survive_a_restart() {
    let (node, _, mut al, directory) = al_on_disk_and_bo();
    node.close();
    al.until("disconnected", |al| !matches!(al.model.link.state, LinkState::Online));
    al.send("bo", "one");
    al.send("bo", "two");
    al.until("kept", |al| al.model.outbox.len() == 2);
    drop(al);
    let again = Node::of(node.state.clone());
    // The profile has its account and its token. Only the address is new.
    let mut al = Program::start(on_disk(&again, &directory));
    al.until("sent", |al| al.texts(1) == ["one", "two"] && al.model.outbox.is_empty());
    assert_eq!(node.texts(1), ["one", "two"]);
    assert_eq!(node.state().logins, ["signup", "resume"]);
}

#[test]
fn shutdown_waits_for_missed_echoes() {
    let (node, bo, al, directory) = al_on_disk_and_bo();
    // A first sync brings the conversation without the user's own message in it. Then the reply to the message comes.
    let (me, mut model) = (al.model.me(), al.model.clone());
    drop(al);
    node.say(me, bo, "hello");
    let write = Write::send(Target::Username("bo".into()), "hello".into());
    let deltas = [
        Delta::Queued(Outgoing { key: 1, seq: 1, write, created_ms: 1, state: WriteState::Sent }),
        Delta::Conversation(Summary { conversation: 1, last_number: 1, ..Summary::default() }),
        Delta::Cursor { cursor: node.state().cursor(), synced: true },
        Delta::WriteState { key: 1, seq: 1, state: WriteState::Stored { conversation: 1, number: 1 } },
    ];
    model.apply_all(&deltas);
    open_store(&directory).0.commit(&deltas, &model).unwrap();
    node.state().slow_history = true;

    drop(Program::resume(&node, &directory));
    let (_store, model) = open_store(&directory);
    assert!(model.outbox.is_empty(), "{:?}", model.outbox);
}

#[test]
fn a_write_that_cannot_be_persisted_is_neither_reported_nor_sent() {
    let (node, _, al, directory) = al_on_disk_and_bo();
    drop(al);
    open_store(&directory).0.break_outbox();

    let mut al = Program::resume(&node, &directory);
    al.send("bo", "hello");
    loop {
        match al.driver.wait_event(TIMEOUT).expect("the storage error is reported") {
            Event::Broken(_) => break,
            Event::Queued { .. } => panic!("the write was reported as queued"),
            event => al.fold(event),
        }
    }
    assert!(al.model.outbox.is_empty() && al.answers.is_empty());
    assert!(node.state().applied.is_empty());
}

#[test]
fn message_goes_to_the_known_account_after_its_name_is_reused() {
    let (node, bo, mut al, me) = al_and_bo();
    node.say(bo, me, "hello");
    al.until("the first message", |al| al.model.person_named("bo").is_some());
    node.state().rename(bo, "somebody that used to be bo");
    let other = node.add_user("bo");
    al.stores("bo", "for you alone", 2);
    assert!(al.model.conversation_with(other).is_none());
    // This device has never met anybody of that name.
    let ticket = al.send("somebody that used to be bo", "whoever you are");
    assert_eq!(al.answer(ticket), stored(3));
}

#[test]
fn queued_message_to_a_name_expires_before_the_name_is_reusable() {
    let (node, _, al, directory) = al_on_disk_and_bo();
    let mut model = al.model.clone();
    drop(al);
    let now = Clock::start().unix_ms();
    let waits = |key, created_ms| {
        let write = Write::send(Target::Username("bo".into()), "hello".into());
        Delta::Queued(Outgoing { key, seq: 0, write, created_ms, state: WriteState::Queued })
    };
    let deltas = [waits(1, now - NAME_RESERVATION_MS - 1000), waits(2, now - NAME_RESERVATION_MS + 3_600_000)];
    model.apply_all(&deltas);
    open_store(&directory).0.commit(&deltas, &model).unwrap();

    let mut al = Program::start(on_disk(&node, &directory));
    al.until("the younger one to be stored", |al| !al.model.outbox.is_empty() && !al.model.outbox.contains_key(&2));
    let refused = &al.model.outbox[&1].state;
    assert_matches!(refused, WriteState::Refused(refusal) if refusal.code == Code::NoSuchUser);
    assert_eq!(node.state().applied.len(), 1);
}

/// On a laptop away from its network, the DNS server never answers.
#[test]
fn dns_hang_blocks_neither_failover_nor_shutdown() {
    let node = Node::start();
    let (asked, queries) = std::sync::mpsc::channel();
    let (_never, silence) = std::sync::mpsc::channel::<()>();
    let silence = std::sync::Mutex::new(silence);
    let look_up: ResolveFn = Arc::new(move |host, _| {
        asked.send(host.to_owned()).unwrap();
        let _ = silence.lock().unwrap().recv();
        Err(std::io::Error::other("over"))
    });
    let settings = Settings { plaintext_any: true, ..linked(&format!("ship.example,{}", node.address)) };
    let mut al = Program::of(Driver::start_with(settings, look_up.clone(), || ()).unwrap());
    al.sign_up("al");
    assert_eq!(queries.recv().unwrap(), "ship.example");
    assert_eq!(al.model.link.address, node.address.to_string());
    drop(al);
    // The program ends without waiting for the name, and other commands are answered meanwhile.
    let settings = Settings { plaintext_any: true, ..linked("ship.example") };
    let mut bo = Program::of(Driver::start_with(settings, look_up, || ()).unwrap());
    let login = bo.driver.send(log_in("bo", "")).unwrap();
    assert_eq!(queries.recv().unwrap(), "ship.example");
    assert_eq!(bo.ask(Command::ConnectNow), Ok(Answer::Done));
    bo.until("the DNS error", |bo| bo.model.link.why().is_some_and(|why| why.contains("DNS lookup timed out")));
    assert!(!bo.answers.contains_key(&login));
}

#[test]
fn dns_cache_survives_a_restart() {
    let (node, directory) = (Node::start(), tempfile::tempdir().unwrap());
    let (link, address) = (Some("ship.example".parse().unwrap()), node.address);
    let settings = Settings { link, plaintext_any: true, ..on_disk(&node, &directory) };
    let start = |look_up: ResolveFn| Program::of(Driver::start_with(settings.clone(), look_up, || ()).unwrap());
    start(Arc::new(move |_, _| Ok(vec![address]))).sign_up("al");
    start(Arc::new(|_, _| Err(std::io::Error::other("no DNS")))).until("online", Program::is_online);
}

#[test]
fn session_is_read_only_until_the_majority_returns() {
    let (node, mut al) = al_with_message();
    node.state().stale = true;
    node.cut();
    al.until("stale", |al| al.is_online() && al.model.link.stale);
    let ticket = al.send("bo", "held");
    node.state().stale = false;
    assert_eq!(al.answer(ticket), stored(2));
    al.until("a majority", |al| !al.model.link.stale);
}

#[test]
fn quorum_loss_does_not_log_out_devices() {
    let (node, _, mut al, directory) = al_on_disk_and_bo();
    al.stores("bo", "hello", 1);
    node.state().stale = true;
    node.cut();
    al.until("stale", |al| al.is_online() && al.model.link.stale);
    drop(al);
    // The next process of the profile starts without a majority, and the one after it with one.
    let mut al = Program::start(on_disk(&node, &directory));
    al.until("stale", |al| al.is_online() && al.model.link.stale);
    al.send("bo", "held");
    drop(al);
    node.state().stale = false;
    let mut al = Program::start(on_disk(&node, &directory));
    al.until("a majority", |al| al.is_online() && al.texts(1) == ["hello", "held"]);
    assert_eq!(node.state().applied.iter().map(|applied| applied.1).collect::<Vec<_>>(), [1, 2]);
    assert!(node.state().logins.iter().all(|login| *login != "login"));
}

#[test]
fn token_unknown_to_a_stale_node_is_kept() {
    let node = Node::start();
    let mut al = Program::signed_up(at(&node), "al");
    let token = node.swap_token(None);
    node.state().stale = true;
    node.cut();
    al.until("disconnected", |al| matches!(al.model.link.state, LinkState::Offline { .. }));
    node.swap_token(Some(token));
    node.state().stale = false;
    al.until("back", Program::is_online);
}

#[test]
fn a_refused_login_is_repeated_only_after_retry_ms() {
    const RETRY_MS: u64 = 600;
    let node = Node::start();
    node.state().busy_ms = RETRY_MS;
    let clock = Clock::start();
    let mut al = Program::signed_up(at(&node), "al");
    assert!(clock.monotonic().as_ms() >= RETRY_MS, "sign-up");
    al.until("online", Program::is_online);

    node.state().busy_ms = RETRY_MS;
    let clock = Clock::start();
    node.cut();
    al.until("disconnected", |al| !al.is_online());
    al.until("back", Program::is_online);
    assert!(clock.monotonic().as_ms() >= RETRY_MS, "resume");
}

#[test]
fn retry_ms_of_one_node_does_not_delay_a_login_at_another() {
    let (busy, other) = (Node::start(), Node::start());
    busy.state().busy_ms = wire::limits::RETRY_MS_MAX;
    let al = Program::signed_up(linked(&format!("{},{}", busy.address, other.address)), "al");
    assert_eq!(al.model.link.address, other.address.to_string());
}

/// Each further attempt would count as a wrong password.
#[test]
fn unverifiable_password_is_not_retried_forever() {
    let node = Node::start();
    node.add_user("al");
    node.state().stale = true;
    let mut al = Program::start(at(&node));
    assert_matches!(al.ask(log_in("al", "wrong")), Err(Failure::Offline(_)));
    assert_eq!(node.state().logins, ["login", "login"]);
}

#[test]
fn rejects_another_account_while_the_profile_has_messages() {
    let (node, mut al) = al_with_message();
    al.lose_token(&node);
    node.state().stale = true;
    let other = log_in("bo", "");
    node.set_password("bo", Password::of("").wire());
    assert_matches!(al.ask(other.clone()), Err(Failure::NotNow(why)) if why.contains("the messages of al"));
    assert_eq!(al.texts(1), ["hello"]);
    // A majority does not change this: the messages stay until their owner logs out.
    node.state().stale = false;
    assert_matches!(al.ask(other.clone()), Err(Failure::NotNow(why)) if why.contains("the messages of al"));
    assert_eq!(al.texts(1), ["hello"]);
    assert_eq!(al.ask(Command::LogOut), Ok(Answer::Done));
    assert_eq!(al.ask(other), Ok(Answer::Done));
    al.until("logged in", |al| al.model.account.as_ref().is_some_and(|account| account.username == "bo"));
}

/// The servers may have lost the account, and the messages here are those of the old one.
#[test]
fn rejects_signup_while_the_profile_has_messages() {
    let (node, mut al) = al_with_message();
    node.state().rename(al.model.me(), "al-before");
    al.lose_token(&node);
    assert_matches!(al.ask(sign_up("al")), Err(Failure::NotNow(why)) if why.contains("the messages of al"));
    assert_eq!(node.state().logins.iter().filter(|login| **login == "signup").count(), 1);
}

/// After a backup was restored, newer messages are on people's devices alone.
#[test]
fn orphaned_history_stays_readable_and_is_labelled() {
    let (node, bo, mut al, directory) = al_on_disk_and_bo();
    let me = al.model.me();
    for text in ["one", "two", "three"] {
        node.say(bo, me, text);
    }
    al.until("received", |al| al.texts(1).len() == 3 && al.is_online());
    node.roll_back(1);
    node.cut();
    let kept = 1 | client_core::model::orphaned::ORPHANED_ID_MIN;
    al.until("resynced", |al| al.is_online() && al.texts(1) == ["one"]);
    assert_eq!(al.texts(kept), ["one", "two", "three"]);
    assert_eq!((al.model.title(1), al.model.title(kept)), ("bo".to_owned(), "bo (kept here)".to_owned()));
    assert_eq!(al.model.unread(kept), 0);
    // New messages take the numbers of the lost ones, and change nothing else.
    node.say(bo, me, "again");
    al.until("going on", |al| al.texts(1) == ["one", "again"]);
    let to = Target::Conversation(kept);
    let send = Command::Send { to, text: "?".into() };
    assert_matches!(al.ask(send), Err(Failure::NotNow(why)) if why.contains("kept here"));
    al.stores("bo", "to the live conversation", 3);
    drop(al);
    let mut al = Program::resume(&node, &directory);
    assert_eq!(al.texts(kept), ["one", "two", "three"]);
    let old = Command::History { conversation: kept, before: 3, limit: 9 };
    assert_matches!(al.ask(old), Ok(Answer::Messages { messages, .. }) if messages.len() == 2);

    // Another loss gives the same numbers to other messages.
    node.roll_back(1);
    node.cut();
    al.until("resynced", |al| al.is_online() && al.texts(1) == ["one"]);
    let kept_again = kept | 1 << 48;
    assert_eq!(al.texts(kept), ["one", "two", "three"]);
    assert_eq!(al.texts(kept_again), ["one", "again", "to the live conversation"]);
    drop(al);
    let al = Program::resume(&node, &directory);
    assert_eq!((al.texts(kept).len(), al.texts(kept_again).len()), (3, 3));
}

/// The account was deleted, and another user has its name now. That user's login must not delete the messages here.
#[test]
fn login_by_a_names_new_owner_keeps_local_messages() {
    let (node, mut al) = al_with_message();
    let me = al.model.me();
    node.state().rename(me, "al-before");
    node.add_user("al");
    node.set_password("al", Password::of("new").wire());
    al.lose_token(&node);
    assert_matches!(al.ask(log_in("al", "new")), Err(Failure::NotNow(why)) if why.contains("the messages of al"));
    assert_eq!((al.texts(1), al.model.me()), (vec!["hello".to_owned()], me));
}

#[test]
fn without_a_token_the_password_is_kept_in_memory() {
    let node = Node::start();
    node.state().no_tokens = true;
    let mut al = Program::signed_up(at(&node), "al");
    node.cut();
    al.until("disconnected", |al| !matches!(al.model.link.state, LinkState::Online));
    al.until("back", Program::is_online);
    assert_eq!(node.state().logins, ["signup", "login"]);
}

#[test]
fn history_is_served_from_disk_once_fetched() {
    let (node, bo, mut al, me) = al_and_bo();
    for number in 1..=7 {
        node.say(bo, me, &number.to_string());
    }
    al.until("received", |al| al.model.unread(1) == 7);
    let page = |al: &mut Program, before, limit| match al.ask(Command::History { conversation: 1, before, limit }) {
        Ok(Answer::Messages { messages, more, stale, .. }) => {
            (messages.iter().map(|message| message.number).collect::<Vec<_>>(), more, stale)
        }
        other => panic!("{other:?}"),
    };
    assert_eq!(page(&mut al, 0, 3), (vec![7, 6, 5], true, false));
    assert_eq!(page(&mut al, 5, 10), (vec![4, 3, 2, 1], false, false));
    node.close();
    al.until("disconnected", |al| !matches!(al.model.link.state, LinkState::Online));
    assert_eq!(page(&mut al, 3, 1), (vec![2], true, false));
}

#[test]
fn a_profile_belongs_to_one_cluster() {
    let (node, _, al, directory) = al_on_disk_and_bo();
    let second = Driver::start(on_disk(&node, &directory), || ());
    assert_matches!(second, Err(StartError::Profile(ProfileError::InUse(_))));
    drop(al);
    node.close();
    let other = Node::of_cluster(node.state.clone(), "c2");
    let mut al = Program::start(on_disk(&other, &directory));
    al.until("refused", |al| al.model.link.why().is_some_and(|why| why.contains("another cluster")));
    // The client has sent its token to no node of the other cluster.
    assert_eq!(node.state().logins, ["signup"]);
}

#[test]
fn link_with_a_code_needs_a_known_pin_if_the_profile_has_an_account() {
    let [current, former, forged] = [1, 2, 3].map(|byte| Some(Pin([byte; 16])));
    let code = Some(Secret::from_random([7; 16]));
    for (device, own, pin, code, is_refused) in [
        (1, current, forged, &code, true),
        (1, current, None, &code, true),
        (1, None, forged, &code, true),
        (1, current, current, &code, false),
        (1, current, former, &code, false),
        (1, current, forged, &None, false),
        (0, current, forged, &code, false),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let settings = |link| Settings { directory: Some(directory.path().to_owned()), link, ..Settings::default() };
        let link = Link { pin, code: code.clone(), .."127.0.0.1:1".parse().unwrap() };
        drop(Driver::start(settings(Some(link.clone())), || ()).unwrap());
        let identity = Identity { device, pin: own, former_pins: Vec::from_iter(former), ..Identity::default() };
        open_store(&directory).0.set_identity(&identity, None).unwrap();
        let error = Driver::start(settings(Some(link)), || ()).err();
        assert_eq!(matches!(error, Some(StartError::ForeignLink)), is_refused, "{device} {own:?} {pin:?}: {error:?}");
        assert!(device == 0 || open_store(&directory).0.identity().pin == own);
    }
}

#[test]
fn link_with_a_new_pin_needs_consent_if_the_profile_has_an_account() {
    let [current, new, other] = [1, 2, 3].map(|byte| Some(Pin([byte; 16])));
    for (device, own, address, trusted_pin, is_refused) in [
        (1, current, "127.0.0.1:1", None, true),
        (1, current, "127.0.0.1:1", other, true),
        (1, None, "ship.example", None, true),
        (1, current, "127.0.0.1:1", new, false),
        (1, None, "127.0.0.1:1", None, false),
        (0, current, "127.0.0.1:1", None, false),
    ] {
        let directory = tempfile::tempdir().unwrap();
        let settings = |link| Settings {
            directory: Some(directory.path().to_owned()),
            link: Some(link),
            trusted_pin,
            waits_for_command: true,
            ..Settings::default()
        };
        drop(Driver::start(settings("127.0.0.1:1".parse().unwrap()), || ()).unwrap());
        open_store(&directory).0.set_identity(&Identity { device, pin: own, ..Identity::default() }, None).unwrap();

        let error = Driver::start(settings(Link { pin: new, ..address.parse().unwrap() }), || ()).err();
        assert_eq!(matches!(error, Some(StartError::NewPin(_))), is_refused, "{device} {own:?} {address}: {error:?}");
        assert!(!is_refused || open_store(&directory).0.identity().pin == own);
    }
}

#[test]
fn rejects_remote_server_without_a_pin() {
    let start = |link: &str| Driver::start(linked(link), || ()).map(drop);
    assert_matches!(start("192.0.2.1"), Err(StartError::NoPin(_)));
    assert_matches!(start("127.0.0.1,ship.example"), Err(StartError::NoPin(_)));
    assert!(start("192.0.2.1#abcdefghijklmnopqrstuvwxya").is_ok());
    assert_matches!(Driver::start(Settings::default(), || ()), Err(StartError::NoLink));
}

#[test]
fn logout_erases_local_data() {
    let (node, bo, mut al, directory) = al_on_disk_and_bo();
    let me = al.model.me();
    node.say(bo, me, "secret");
    al.until("received", |al| al.texts(1) == ["secret"]);
    assert_eq!(al.ask(Command::LogOut), Ok(Answer::Done));
    al.until("gone", |al| al.model.conversations.is_empty() && al.model.account.is_none());
    drop(al);
    for file in std::fs::read_dir(directory.path()).unwrap() {
        let bytes = std::fs::read(file.unwrap().path()).unwrap();
        assert!(!bytes.windows(6).any(|window| window == b"secret"));
    }
    let mut al = Program::start(on_disk(&node, &directory));
    al.until("the login prompt", |al| matches!(al.model.link.state, LinkState::LogInNeeded { .. }));
}

#[test]
fn full_event_queue_applies_backpressure_without_loss() {
    let (node, bo, mut al, me) = al_and_bo();
    al.until("online", Program::is_online);
    for number in 0..2 * crate::limits::EVENTS_MAX {
        node.say(bo, me, &number.to_string());
    }
    // All messages arrive once the program takes the events.
    al.until("all there", |al| al.model.unread(1) == 2 * crate::limits::EVENTS_MAX as u64);
}
