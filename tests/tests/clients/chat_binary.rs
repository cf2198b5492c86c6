//! Black-box tests of the `chat` command line, over TLS against real clusters.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read};
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::sync::mpsc::Receiver;
use std::thread;
use std::time::Duration;

use harness::cluster::{Cluster, copy_files, program, run_to_end};
use harness::device::link;
use harness::faults::relay;
use harness::{Running, oracle, wait_for, wait_until};
use serde_json::Value;
use wire::limits::MESSAGE_TEXT_BYTES_MAX;

/// Exit codes, which scripts rely on.
pub(crate) const REFUSED: i32 = 1;
pub(crate) const USAGE: i32 = 2;
pub(crate) const UNREACHABLE: i32 = 3;
pub(crate) const NOT_LOGGED_IN: i32 = 4;
const OUTPUT_FAILED: i32 = 5;

/// A person at a terminal, with a profile.
pub(crate) struct Terminal {
    name: &'static str,
    profile: PathBuf,
    link: String,
}

/// Exit code and output of one run.
pub(crate) struct Ran {
    code: i32,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Ran {
    pub(crate) fn of(command: &mut Command) -> Self {
        let Output { status, stdout, stderr } = run_to_end(command);
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Self { code: status.code().expect("it ends by itself"), out: text(stdout), err: text(stderr) }
    }

    #[track_caller]
    pub(crate) fn done(self) -> String {
        assert_eq!(self.code, 0, "{}{}", self.out, self.err);
        self.out
    }

    /// Checks that the command ended with this code, and that its error message contains `text`.
    #[track_caller]
    pub(crate) fn failed(self, code: i32, text: &str) {
        assert_eq!(self.code, code, "{}{}", self.out, self.err);
        assert!(self.err.contains(text), "`{text}` was expected: {}", self.err);
    }

    /// The error object of a command that has failed with `--json`.
    #[track_caller]
    pub(crate) fn error(self) -> Value {
        let mut line: Value = serde_json::from_str(self.err.lines().last().unwrap_or_default()).expect(&self.err);
        assert_eq!(line["error"]["exit"], self.code);
        line["error"].take()
    }

    /// Lines of the output, each a JSON object.
    #[track_caller]
    pub(crate) fn json(self) -> Vec<Value> {
        self.done().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Texts of the messages in the output.
    #[track_caller]
    fn texts(self) -> Vec<String> {
        self.json().iter().map(|line| line["text"].as_str().unwrap().to_owned()).collect()
    }
}

impl Terminal {
    /// Whether a write in the outbox has its sequence number, which it gets as it is sent.
    pub(crate) fn has_write_in_flight(&self) -> bool {
        let (_, model) = client_native::store::Store::open(&self.profile.join("profile.db")).unwrap();
        model.outbox.values().any(|outgoing| outgoing.seq != 0)
    }

    pub(crate) fn new(cluster: &Cluster, name: &'static str, node: usize) -> Self {
        Self { name, profile: cluster.profile(name), link: link(&cluster.nodes[node]).to_string() }
    }

    /// The same person with another profile.
    pub(crate) fn with_profile(&self, profile: &str) -> Self {
        Self { name: self.name, profile: self.profile.with_file_name(profile), link: self.link.clone() }
    }

    pub(crate) fn command(&self, words: &[&str]) -> Command {
        let mut command = program("chat");
        command.env("SAMIRA_PASSWORD", format!("the password of {}", self.name));
        command.env("SAMIRA_PROFILE_DIR", &self.profile).env("SAMIRA_CONNECT", &self.link);
        command.args(words);
        command
    }

    pub(crate) fn chat(&self, words: &[&str]) -> Ran {
        Ran::of(&mut self.command(words))
    }

    /// Runs a command with another password than the person's usual one.
    pub(crate) fn chat_with_password(&self, password: &str, words: &[&str]) -> Ran {
        Ran::of(self.command(words).env("SAMIRA_PASSWORD", password))
    }

    /// Texts of the conversation with a person, oldest first.
    #[track_caller]
    fn texts(&self, who: &str) -> Vec<String> {
        self.chat(&["history", who, "--json"]).texts()
    }

    /// Logs out all other devices of this account.
    #[track_caller]
    fn log_out_others(&self) {
        let devices = self.chat(&["devices", "--json"]).json();
        for other in devices.iter().filter(|device| device["own"] == false) {
            self.chat(&["devices", "revoke", &other["device"].to_string()]).done();
        }
    }
}

/// A running `chat tail`, with the lines it prints.
pub(crate) struct Tail {
    pub(crate) process: Running,
    pub(crate) lines: Receiver<String>,
}

impl Tail {
    pub(crate) fn start(person: &Terminal, words: &[&str]) -> Self {
        let mut process = Running(person.command(words).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
        Self { lines: process.lines(), process }
    }

    /// Reads lines until one is a message with this text.
    fn until(&self, text: &str) -> Value {
        wait_for("a message in the tail", || {
            let line = self.lines.try_recv().ok()?;
            let value: Value = serde_json::from_str(&line).unwrap();
            (value["text"] == text).then_some(value)
        })
    }
}

/// Starts a cluster with an account for each of these people, who use its first node.
pub(crate) fn signed_up<const N: usize>(nodes: usize, names: [&'static str; N]) -> (Cluster, [Terminal; N]) {
    let cluster = Cluster::start(nodes);
    let people = names.map(|name| Terminal::new(&cluster, name, 0));
    people.iter().for_each(|person| drop(person.chat(&["signup", person.name]).done()));
    (cluster, people)
}

#[test]
fn signup_send_tail_and_history_work_end_to_end() {
    let cluster = Cluster::start(3);
    let ann = Terminal::new(&cluster, "ann", 0);
    let bob = Terminal::new(&cluster, "bob", 1);

    // No account exists yet.
    ann.chat(&["send", "bob", "hello"]).failed(NOT_LOGGED_IN, "log in");
    ann.chat(&["status"]).failed(NOT_LOGGED_IN, "chat signup");
    ann.chat(&["login", "ann"]).failed(REFUSED, "");
    let welcome = ann.chat(&["signup", "ann", "--nickname", "Ann of the North"]).done();
    assert!(welcome.contains("logged in as ann") && welcome.contains("(encrypted)"), "{welcome}");
    Terminal::new(&cluster, "ann", 2).with_profile("second").chat(&["signup", "ann"]).failed(REFUSED, "");
    bob.chat(&["signup", "bob"]).done();
    ann.chat(&["send", "nobody", "hello"]).failed(REFUSED, "nobody");
    ann.chat(&["limit", "0"]).failed(USAGE, "limit");
    ann.chat(&["history", "bob"]).failed(REFUSED, "no conversation");

    // Bob's running `tail` shows the message, and thereby marks it as read.
    let tail = Tail::start(&bob, &["tail", "--json"]);
    let stored = ann.chat(&["send", "bob", "hello,", "bob", "--json"]).json();
    assert_eq!((stored[0]["type"].as_str(), stored[0]["number"].as_u64()), (Some("stored"), Some(1)));
    let shown = tail.until("hello, bob");
    assert_eq!((shown["sender"].as_str(), shown["own"].as_bool()), (Some("ann"), Some(false)), "{shown}");
    let delivery = |person: &Terminal, who: &str| {
        let lines = person.chat(&["history", who, "--json"]).json();
        let last = lines.last().unwrap();
        (last["text"].as_str().unwrap().to_owned(), last["delivery"].as_str().map(str::to_owned))
    };
    let read = ("hello, bob".to_owned(), Some("read".to_owned()));
    wait_until("the read receipt from the tail", || delivery(&ann, "bob") == read);
    // The login does not change while another program uses the profile.
    bob.chat(&["logout"]).failed(REFUSED, "another program uses this profile");
    drop(tail);

    // Without a running `tail` the message stays unread until `read` marks it.
    ann.chat(&["send", "bob", "second"]).done();
    let listed = bob.chat(&["conversations", "--json"]).json();
    assert_eq!((listed.len(), listed[0]["unread"].as_u64()), (1, Some(1)), "{listed:?}");
    assert_eq!((&listed[0]["newest"]["text"], &listed[0]["title"]), (&"second".into(), &"Ann of the North".into()));
    assert_eq!(delivery(&ann, "bob"), ("second".into(), Some("delivered".into())));
    bob.chat(&["read", "ann"]).done();
    assert_eq!(bob.chat(&["conversations", "--json"]).json()[0]["unread"], 0);
    assert_eq!(delivery(&ann, "bob"), ("second".into(), Some("read".into())));

    // People, nicknames and deleted messages.
    bob.chat(&["nickname", "Bobby"]).done();
    let people = ann.chat(&["users", "b*", "--json"]).json();
    assert_eq!((people.len(), &people[0]["nickname"]), (1, &"Bobby".into()), "{people:?}");
    bob.chat(&["delete", "ann", "1"]).failed(REFUSED, "");
    ann.chat(&["delete", "bob", "1"]).done();
    let left = bob.chat(&["history", "ann", "--json"]).json();
    assert_eq!((left.len(), left[0]["number"].as_u64()), (1, Some(2)), "{left:?}");
    bob.chat(&["logout"]).done();
    bob.chat(&["conversations"]).failed(NOT_LOGGED_IN, "chat login");
    bob.chat(&["login", "bob"]).done();
    assert_eq!(bob.chat(&["history", "ann", "--json"]).json(), left);
    cluster.stop();
}

#[test]
fn rejects_server_with_wrong_pin() {
    let cluster = Cluster::start(1);
    let link = link(&cluster.nodes[0]).to_string();
    let (address, pin) = link.split_once('#').unwrap();
    let first = if pin.starts_with('a') { "b" } else { "a" };
    let wrong = format!("{address}#{first}{}", &pin[1..]);
    let ann = Terminal { link: wrong, ..Terminal::new(&cluster, "ann", 0) };
    ann.chat(&["--timeout", "2s", "signup", "ann"]).failed(UNREACHABLE, "does not belong to the cluster");
    // A person who has pasted a wrong link can try again with the same profile.
    Terminal { link, ..ann }.chat(&["signup", "ann"]).done();
    cluster.stop();
}

#[test]
fn quorum_loss_does_not_log_out_devices() {
    let (cluster, [ann]) = signed_up(3, ["ann"]);
    ann.chat(&["send", "ann", "before"]).done();
    // With two of three nodes gone, Ann can still read from the third. She stays logged in afterwards.
    cluster.kill_together(&[1, 2]);
    let there = ann.chat(&["status"]).done();
    assert!(there.contains("no majority"), "{there}");
    let sent = ann.chat(&["send", "ann", "now", "--timeout", "2s"]);
    assert!(sent.err.contains("is reachable"), "{}", sent.err);
    sent.failed(UNREACHABLE, "no majority");
    ann.with_profile("new").chat(&["signup", "bob", "--timeout", "2s"]).failed(UNREACHABLE, "chat login");
    let second = ann.with_profile("second");
    let welcome = second.chat(&["login", "ann"]).done();
    let reading_only = "no majority answers: reading only, and not remembered: log in again once it does";
    assert!(welcome.contains("logged in as ann") && welcome.contains(reading_only), "{welcome}");
    assert_eq!(ann.texts("ann"), ["before"]);
    for read in ["history ann", "search before", "users", "devices", "blocked", "room list --public"] {
        let warnings = ann.chat(&Vec::from_iter(read.split(' '))).err;
        assert_eq!(warnings.matches("recent changes may be missing").count(), 1, "{read}: {warnings}");
    }
    cluster.restart(&[1, 2]);
    ann.chat(&["send", "ann", "after"]).done();

    // A server that was down knows only old tokens.
    cluster.nodes[2].kill();
    for _ in 0..3 {
        ann.chat(&["status"]).done();
    }
    cluster.kill_together(&[0, 1]);
    cluster.start_together(&[2]);
    let lagging = Terminal::new(&cluster, "ann", 2);
    let ran = lagging.chat(&["status", "--timeout", "3s"]);
    assert_eq!(ran.code, UNREACHABLE, "{}{}", ran.out, ran.err);
    assert!(ran.err.contains("without a majority"), "{}", ran.err);
    assert_eq!(lagging.chat(&["history", "ann", "--json", "--timeout", "1s"]).texts(), ["before", "after"]);
    cluster.restart(&[0, 1]);
    ann.chat(&["send", "ann", "again"]).done();
    assert_eq!(ann.texts("ann"), ["before", "after", "again"]);
    cluster.stop();
}

/// Without a quorum a login creates no device. Messages written then are still queued for the account.
#[test]
fn message_queued_after_a_read_only_login_is_sent_after_the_next_login() {
    let (cluster, [ann, bob]) = signed_up(3, ["ann", "bob"]);
    let phone = bob.with_profile("phone");
    cluster.kill_together(&[1, 2]);
    assert!(phone.chat(&["login", "bob"]).done().contains("reading only"));
    phone.chat(&["send", "ann", "from the dark"]).failed(NOT_LOGGED_IN, "waits in the outbox");
    assert!(phone.chat(&["outbox"]).done().contains("from the dark"));
    phone.chat(&["logout"]).failed(REFUSED, "not sent yet");
    ann.chat(&["--timeout", "3s", "nickname", "Nobody"]).failed(UNREACHABLE, "not sent");
    cluster.restart(&[1, 2]);
    phone.chat(&["login", "bob"]).done();
    wait_until("the message to arrive", || ann.texts("bob") == ["from the dark"]);
    wait_until("the outbox to empty", || phone.chat(&["status", "--json"]).json()[0]["outbox"] == 0);
    assert!(ann.chat(&["status"]).done().contains("ann (ann)"), "a refused write must not be applied later");
}

#[test]
fn empty_profile_can_switch_accounts() {
    let (_cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let [first, second] = [&ann, &bob].map(|person| person.with_profile("shared"));
    first.chat(&["login", "ann"]).done();
    second.chat(&["login", "bob"]).done();
    let status = second.chat(&["status"]).done();
    assert!(status.contains("bob (bob)"), "{status}");
    second.chat(&["send", "ann", "it is me now"]).done();
    first.chat(&["login", "ann"]).failed(REFUSED, "another profile");
}

#[test]
fn message_queued_offline_is_sent_exactly_once() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    ann.chat(&["send", "bob", "while all is well"]).done();
    // The outbox becomes empty only when the stored message has come back from the cluster.
    wait_until("the message to come back", || ann.chat(&["status", "--json"]).json()[0]["outbox"] == 0);
    cluster.nodes[0].kill();

    assert_eq!(ann.chat(&["send", "bob", "kept for later", "--queue"]).done().trim(), "queued");
    ann.chat(&["send", "bob", "taken back", "--timeout", "1s"]).failed(UNREACHABLE, "not sent");
    let status = ann.chat(&["status", "--json", "--timeout", "1s"]);
    assert_eq!(status.code, UNREACHABLE, "{}", status.err);
    let status: Value = serde_json::from_str(&status.out).unwrap();
    assert_eq!((status["outbox"].as_u64(), status["username"].as_str()), (Some(1), Some("ann")), "{status}");
    // The profile shows its content without a server.
    let waits = ann.chat(&["outbox", "--json"]).json();
    assert_eq!((&waits[0]["text"], &waits[0]["state"]), (&"kept for later".into(), &"queued".into()), "{waits:?}");
    let here = ann.chat(&["history", "bob", "--json", "--timeout", "1s"]).json();
    assert_eq!(here.last().unwrap()["text"], "while all is well");

    cluster.restart(&[0]);
    wait_until("the outbox to empty", || ann.chat(&["status", "--json"]).json()[0]["outbox"] == 0);
    assert_eq!(bob.texts("ann"), ["while all is well", "kept for later"]);
    assert_eq!(ann.texts("bob"), ["while all is well", "kept for later"]);
    // A message that is refused later is listed with the reason, and can be discarded.
    ann.chat(&["send", "nobody", "for whom?", "--queue"]).done();
    let refused = wait_for("the refusal", || {
        ann.chat(&["status"]).done();
        ann.chat(&["outbox", "--json"]).json().into_iter().find(|line| line["state"] == "refused")
    });
    assert!(refused["why"].as_str().unwrap().contains("nobody") && refused["text"] == "for whom?", "{refused}");
    ann.chat(&["outbox", "discard", &refused["outgoing"].to_string()]).done();
    assert!(ann.chat(&["outbox"]).done().is_empty());
    cluster.stop();
    let held: Vec<_> = oracle::messages(&cluster.nodes[0].dir).into_iter().map(|message| message.text).collect();
    assert_eq!(held, ["while all is well", "kept for later"]);
}

#[test]
fn a_message_refused_for_a_full_disk_stays_in_the_outbox_and_is_sent_later() {
    let (mut cluster, [ann]) = signed_up(1, ["ann"]);
    let mut restart_with_reserve = |reserve: &str| {
        let node = &mut cluster.nodes[0];
        node.stop();
        node.env = vec![("SAMIRA_DISK_RESERVE".into(), reserve.into())];
        node.start(None);
    };
    restart_with_reserve("1000000G");
    ann.chat(&["send", "ann", "first"]).failed(REFUSED, "nearly full");
    assert!(ann.chat(&["outbox"]).done().contains("first"));
    restart_with_reserve("1M");
    ann.chat(&["send", "ann", "second"]).done();
    assert_eq!(ann.texts("ann"), ["first", "second"]);
}

/// A script can send a message while a person follows the same profile with `tail`.
#[test]
fn send_is_forwarded_to_the_tail_that_holds_the_profile() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    bob.chat(&["send", "ann", "are you there?"]).done();
    let tail = Tail::start(&ann, &["tail", "--json"]);
    tail.until("are you there?");

    let stored = ann.chat(&["send", "bob", "yes, and I stay", "--json"]).json();
    assert_eq!((stored[0]["type"].as_str(), stored[0]["number"].as_u64()), (Some("stored"), Some(2)));
    assert_eq!(tail.until("yes, and I stay")["own"], true);
    let conversation = format!("#{}", stored[0]["conversation"]);
    assert_eq!(ann.chat(&["send", &conversation, "by number"]).done(), "✓ #3\n");
    assert_eq!(ann.chat(&["send", "bob", "--queue", "in the queue"]).done(), "queued\n");
    tail.until("in the queue");
    ann.chat(&["send", "nobody", "x"]).failed(REFUSED, "nobody");
    ann.chat(&["send", "#nobody", "x"]).failed(REFUSED, "chat room list");
    cluster.nodes[0].stop();
    wait_until("the tail to notice", || ann.chat(&["status", "--timeout", "500ms"]).code == UNREACHABLE);
    // A sender takes back its own message, and no other.
    ann.chat(&["send", "bob", "later", "--queue"]).done();
    ann.chat(&["send", "bob", "taken back", "--timeout", "2s"]).failed(UNREACHABLE, "not sent");
    cluster.nodes[0].start(None);
    tail.until("later");
    drop(tail);
    assert_eq!(bob.texts("ann"), ["are you there?", "yes, and I stay", "by number", "in the queue", "later"]);
}

#[test]
fn commands_run_concurrently_on_one_profile() {
    let (_cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    bob.chat(&["send", "ann", "one"]).done();
    let all_at_once = || {
        thread::scope(|scope| {
            for words in [&["history", "bob"][..], &["users"], &["status"], &["conversations"], &["send", "bob", "hi"]]
            {
                scope.spawn(|| assert!(!ann.chat(words).done().is_empty()));
            }
        });
    };
    all_at_once();
    let first = Tail::start(&ann, &["tail", "--json", "--keep-unread"]);
    bob.chat(&["send", "ann", "two"]).done();
    first.until("two");
    all_at_once();
    assert_eq!(ann.texts("bob"), ["one", "hi", "two", "hi"]);
    // A second `tail` takes the profile over when the first one ends.
    let second = Tail::start(&ann, &["tail", "--json", "--keep-unread"]);
    second.until("two");
    drop(first);
    bob.chat(&["send", "ann", "three"]).done();
    second.until("three");
    assert_eq!(ann.texts("bob").last().unwrap(), "three");
}

#[test]
fn unwritable_output_is_an_error_and_a_closed_pipe_is_not() {
    let (_cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    bob.chat(&["send", "ann", "hello"]).done();
    let full = || File::options().write(true).open("/dev/full").unwrap();
    for words in [&["--json", "history", "bob"][..], &["users"], &["tail"], &["--help"]] {
        let output = ann.command(words).stdout(full()).output().unwrap();
        assert_eq!(output.status.code(), Some(OUTPUT_FAILED), "{words:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("cannot write to standard output"), "{words:?}");
    }
    assert_eq!(ann.chat(&["status", "--json"]).json()[0]["unread"], 1, "nobody has seen the message");
    assert_eq!(ann.command(&["history", "nobody"]).stderr(full()).status().unwrap().code(), Some(REFUSED));
    // As in `chat tail | head -1`, with no further message to fail on.
    let mut tail = Running(ann.command(&["tail", "--json"]).stdout(Stdio::piped()).spawn().unwrap());
    let lines = BufReader::new(tail.0.stdout.take().unwrap()).lines();
    assert!(lines.map_while(Result::ok).any(|line| line.contains("hello")));
    assert!(tail.wait_exit().success());
}

#[test]
fn a_slow_reader_does_not_keep_the_profile_locked() {
    let (_cluster, [ann]) = signed_up(1, ["ann"]);
    // More than a pipe holds.
    for _ in 0..2 {
        ann.chat(&["send", "ann", &"x".repeat(MESSAGE_TEXT_BYTES_MAX)]).done();
    }
    let mut history = Running(ann.command(&["history", "ann"]).stdout(Stdio::piped()).spawn().unwrap());
    history.0.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
    ann.chat(&["send", "ann", "meanwhile"]).done();
}

#[test]
fn send_reads_stdin_and_can_strip_control_characters() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    let file = cluster.profile("log");
    fs::write(&file, "50%\r100%\r\n\x1b[31mfailed\x1b[0m\n").unwrap();
    let send = |words: &[&str]| Ran::of(ann.command(words).stdin(File::open(&file).unwrap()));
    send(&["send", "ann", "-"]).failed(REFUSED, "U+000D (carriage return) at position 4; use --strip-controls");
    send(&["send", "ann", "--strip-controls"]).done();
    assert_eq!(ann.texts("ann"), ["50%\n100%\nfailed"]);
}

#[test]
fn no_color_turns_escape_sequences_off() {
    let (_cluster, [ann]) = signed_up(1, ["ann"]);
    ann.chat(&["send", "ann", "a note"]).done();
    for (no_color, term, is_styled) in [("", "xterm", true), ("1", "xterm", false), ("", "dumb", false)] {
        let (screen, terminal) = harness::terminal::open();
        let mut command = ann.command(&["history", "ann"]);
        assert!(command.env("NO_COLOR", no_color).env("TERM", term).stdout(terminal).status().unwrap().success());
        let line = BufReader::new(screen).lines().nth(1).unwrap().unwrap();
        assert_eq!(line.contains('\x1b'), is_styled, "{line:?}");
    }
}

#[test]
fn tail_prints_messages_that_reuse_numbers_after_a_rollback() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    let (node, copy) = (&cluster.nodes[0], tempfile::tempdir().unwrap());
    let connect = || harness::v2_client::Client::logged_in(node.address(), wire::codec::Codec::Json2, "bob").unwrap();
    let send = |text| {
        let send = wire::v2::request::Send { username: "ann", text, seq: 1, ..Default::default() };
        connect().ask(wire::v2::Request::Send(send), |_| Ok(())).unwrap();
    };
    let tail = Tail::start(&ann, &["tail", "--json"]);
    send("in both histories");
    tail.until("in both histories");
    node.freeze();
    copy_files(&node.dir, copy.path());
    node.thaw();
    send("lost");
    assert_eq!(tail.until("lost")["number"], 2);
    node.kill();
    node.restore(copy.path());
    node.start(None);
    send("new");
    assert_eq!(tail.until("new")["number"], 2);
}

/// A sender waits for a profile that another program uses without accepting messages.
#[test]
fn send_waits_for_a_locked_profile() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    let holder = harness::device::Device::start(&ann.profile, link(&cluster.nodes[0]));
    ann.chat(&["send", "ann", "a note", "--timeout", "300ms"]).failed(REFUSED, "another program uses this profile");
    let mut sender = ann.command(&["send", "ann", "a note", "--timeout", "60s"]);
    let mut sender = sender.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut printed = String::new();
    BufReader::new(sender.stderr.take().unwrap()).read_line(&mut printed).unwrap();
    assert!(printed.contains("waiting for it"), "{printed}");
    drop(holder);
    assert!(sender.wait().unwrap().success());
}

#[test]
fn device_revoked_while_offline_erases_its_history_and_sends_only_what_its_owner_confirms() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    ann.chat(&["send", "ann", "private"]).done();
    let elsewhere = ann.with_profile("elsewhere");
    elsewhere.chat(&["login", "ann"]).done();
    elsewhere.log_out_others();
    cluster.nodes[0].stop();
    for text in ["by somebody else", "by the owner"] {
        ann.chat(&["send", "--queue", "ann", text]).done();
    }
    cluster.nodes[0].start(None);
    for words in ["status", "history ann", "conversations", "outbox", "send --queue ann late", "send ann late"] {
        ann.chat(&Vec::from_iter(words.split(' '))).failed(NOT_LOGGED_IN, "");
    }
    let stored = fs::read(ann.profile.join("profile.db")).unwrap();
    assert!(!String::from_utf8_lossy(&stored).contains("private"));

    assert!(ann.chat(&["login", "ann"]).err.contains("2 messages could not be sent"));
    let listed = ann.chat(&["outbox"]).done();
    let own = listed.lines().find(|line| line.contains("by the owner")).unwrap();
    ann.chat(&["outbox", "send", own.split(' ').next().unwrap()]).done();
    assert_eq!(ann.texts("ann"), ["private", "by the owner"]);
}

/// The messages on a device stay readable if its token looks reused, as it does after a restore.
#[test]
fn history_is_readable_when_nobody_is_logged_in() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    ann.chat(&["send", "ann", "a note to keep"]).done();
    ann.chat(&["history", "ann"]).done();
    let copy = ann.with_profile("copy");
    copy.chat(&["login", "ann"]).done();
    fs::copy(ann.profile.join("profile.db"), copy.profile.join("profile.db")).unwrap();
    for _ in 0..2 {
        copy.chat(&["status"]).done();
    }
    ann.chat(&["status"]).failed(NOT_LOGGED_IN, "");
    for stop in [false, true] {
        if stop {
            cluster.nodes[0].stop();
        }
        let read = ann.chat(&["history", "ann"]);
        assert!(read.err.contains("showing local data"), "{}", read.err);
        assert!(read.done().contains("a note to keep"));
        assert!(ann.chat(&["conversations"]).done().contains("Notes"));
    }
}

/// The handshakes and the login take longer here than the wait for a server that is not there.
#[test]
fn history_on_a_slow_link_has_the_new_messages() {
    let (cluster, relay) = relay::start();
    let [ann, bob] = ["ann", "bob"].map(|name| Terminal::new(&cluster, name, 0));
    for person in [&ann, &bob] {
        person.chat(&["signup", person.name]).done();
    }
    bob.chat(&["send", "ann", "seen before"]).done();
    assert_eq!(ann.texts("bob"), ["seen before"]);
    bob.chat(&["send", "ann", "new"]).done();

    relay.set_delay(Duration::from_millis(600));
    assert_eq!(ann.texts("bob"), ["seen before", "new"]);
}

/// The only server is restored from an old copy, so later messages exist only on the devices.
#[test]
fn messages_lost_in_a_server_rollback_stay_readable_locally() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let server = &cluster.nodes[0];
    let copied = tempfile::tempdir().unwrap();
    bob.chat(&["send", "ann", "before the copy"]).done();
    server.stop();
    copy_files(&server.dir, copied.path());
    server.start(None);
    bob.chat(&["send", "ann", "after the copy"]).done();
    assert_eq!(ann.texts("bob"), ["before the copy", "after the copy"]);
    server.stop();
    server.restore(copied.path());
    server.start(None);

    // New messages soon outnumber the lost ones. Then only the gap between their ids distinguishes the two histories.
    let elsewhere = bob.with_profile("elsewhere");
    elsewhere.chat(&["login", "bob"]).done();
    let new = ["one", "two", "three", "four", "five", "six", "seven", "eight"];
    for text in new {
        elsewhere.chat(&["send", "ann", text]).done();
    }

    // Every start of a program replaces its token, so this server does not know the newest one.
    ann.chat(&["login", "ann"]).done();
    assert_eq!(ann.texts("bob"), [&["before the copy"][..], &new].concat());
    let listed = ann.chat(&["conversations", "--json"]).json();
    let kept = listed.iter().find(|line| line["title"] == "bob (kept here)").unwrap();
    assert_eq!((listed.len(), &kept["newest"]["text"]), (2, &"after the copy".into()), "{listed:?}");
    let number = format!("#{}", kept["conversation"]);
    let shown = ann.chat(&["conversations"]).done();
    let line = shown.lines().find(|line| line.starts_with(&format!("{number} bob (kept here) until 20")));
    assert!(line.is_some_and(|line| line.ends_with("  after the copy")), "{shown}");
    assert_eq!(ann.texts(&number), ["before the copy", "after the copy"]);
    ann.chat(&["send", &number, "?"]).failed(REFUSED, "kept here");
    ann.chat(&["logout"]).failed(REFUSED, "on this device alone");
    let wrong = Ran::of(ann.command(&["login", "ann"]).env("SAMIRA_PASSWORD", "another password"));
    wrong.failed(REFUSED, "use the new one. If the servers were restored from an older backup");
    // The messages are listed without a server as well.
    server.stop();
    assert_eq!(ann.texts(&number), ["before the copy", "after the copy"]);
}

/// A letter can have several forms in Unicode, and the system decides which one a keyboard sends.
#[test]
fn passwords_are_unicode_normalized() {
    let cluster = Cluster::start(1);
    let ann = Terminal::new(&cluster, "ann", 0);
    Ran::of(ann.command(&["signup", "ann"]).env("SAMIRA_PASSWORD", "My name is Zo\u{eb}")).done();
    ann.chat(&["logout"]).done();
    Ran::of(ann.command(&["login", "ann"]).env("SAMIRA_PASSWORD", "My name is Zoe\u{308}")).done();
}

/// A URL wrapped at 80 columns cannot be followed, and a script would take the rest for another message.
#[test]
fn piped_output_is_not_wrapped() {
    let (_cluster, [ann]) = signed_up(1, ["ann"]);
    let text = format!("look at https://example.org/{} and tell me what you think", "a-long-path/".repeat(10));
    ann.chat(&["send", "ann", &text]).done();
    let shown = ann.chat(&["history", "ann"]).done();
    assert!(shown.lines().any(|line| line.contains(&text)), "{shown}");
}

/// Servers accept characters that change the direction of a line or end it, because some scripts need them.
#[test]
fn bidi_controls_and_line_separators_are_sanitized_in_text_and_json() {
    let (_cluster, [ann]) = signed_up(1, ["ann"]);
    let text = "a\u{61c}b\u{2028}c\u{2029}d";
    ann.chat(&["send", "ann", text]).done();
    let odd = ['\u{61c}', '\u{2028}', '\u{2029}'];
    let shown = ann.chat(&["history", "ann"]).done();
    assert!(!shown.contains(odd), "{}", shown.escape_unicode());
    let json = ann.chat(&["history", "ann", "--json"]).done();
    assert!(!json.contains(odd), "{}", json.escape_unicode());
    assert_eq!(ann.texts("ann"), [text], "escaped, it is still the same text");
}

#[test]
fn signup_outlasts_the_timeout_while_the_server_answers_busy() {
    let cluster = Cluster::start_prepared(1, |node| node.env.push(("SAMIRA_SIGNUP_RATE".into(), "1,12/m".into())));
    Terminal::new(&cluster, "ann", 0).chat(&["signup", "ann"]).done();
    Terminal::new(&cluster, "bob", 0).chat(&["--timeout", "3s", "signup", "bob"]).done();
    cluster.stop();
}

#[test]
fn pinned_conversation_is_listed_first_on_every_device() {
    let (_cluster, [ann, bob, _cay]) = signed_up(1, ["ann", "bob", "cay"]);
    let laptop = ann.with_profile("laptop");
    laptop.chat(&["login", "ann"]).done();
    for who in ["bob", "cay"] {
        ann.chat(&["send", who, "hello"]).done();
    }
    let list = |person: &Terminal| {
        let listed = person.chat(&["conversations", "--json"]).json();
        Vec::from_iter(listed.iter().map(|line| format!("{} {}", line["title"].as_str().unwrap(), line["pinned"])))
    };
    ann.chat(&["pin", "bob"]).done();
    assert_eq!(list(&laptop), ["bob true", "cay false"]);
    assert!(ann.chat(&["conversations"]).done().contains("bob (pinned)"));
    assert_eq!(list(&bob), ["ann false"]);
    laptop.chat(&["unpin", "bob"]).done();
    assert_eq!(list(&ann), ["cay false", "bob false"]);
    ann.chat(&["pin", "dan"]).failed(REFUSED, "no conversation with dan");
}
