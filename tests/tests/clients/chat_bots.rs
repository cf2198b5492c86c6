//! `chat` in scripts: the bot of docs/user/shell-bots.md, acknowledgements, pipes, error names and completions.

use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, io};

use harness::cluster::{Cluster, built};
use harness::files::Upload;
use harness::v2_client::Client;
use harness::{Running, example, wait_for};
use rustix::process::{Pid, Signal, kill_process_group};
use wire::codec::Codec;
use wire::limits::IDLE_TIMEOUT_MS_MAX;
use wire::v2::item::MENTION_ALL;

use crate::chat_binary::{REFUSED, Ran, Tail, Terminal, USAGE, signed_up};
use crate::chat_rooms::{column, next_texts};

/// Bash with a script, in which `chat` acts as this person.
fn shell(cluster: &Cluster, person: &Terminal, script: &str) -> Command {
    let directory = cluster.profile("script");
    fs::create_dir_all(&directory).unwrap();
    let path = format!("{}:{}", built("chat").parent().unwrap().display(), std::env::var("PATH").unwrap());
    let mut bash = Command::new("bash");
    bash.args(["-c", script]).current_dir(directory).stdin(Stdio::null()).env_clear().env("PATH", path);
    bash.envs(person.command(&[]).get_envs().filter_map(|(key, value)| Some((key, value?))));
    bash
}

/// The manual's bot. Its whole pipeline is killed when this is dropped.
struct Bot(Running);

impl Bot {
    /// Runs `prelude`, and then the script as written.
    fn start(cluster: &Cluster, account: &Terminal, prelude: &str) -> Self {
        use std::os::unix::process::CommandExt as _;
        let script = format!("{prelude}\n{}", example("user/shell-bots.md", "bash"));
        Self(Running(shell(cluster, account, &script).process_group(0).stdout(Stdio::null()).spawn().unwrap()))
    }
}

impl Drop for Bot {
    fn drop(&mut self) {
        if self.0.exited().is_none() {
            let _ = kill_process_group(Pid::from_child(&self.0.0), Signal::KILL);
        }
    }
}

fn run(person: &Terminal, command: &str) -> Ran {
    person.chat(&command.split(' ').collect::<Vec<_>>())
}

/// Waits for the last of these answers, and checks that the bot has sent exactly them.
#[track_caller]
fn expect_answers(person: &Terminal, who: &str, expected: &[&str]) {
    let answers = wait_for("the bot's answers", || {
        let lines = person.chat(&["--json", "history", who, "-n", "100"]).json();
        let texts =
            Vec::from_iter(lines.iter().filter(|line| line["sender"] == "bot").map(|line| line["text"].clone()));
        (texts.last()? == expected.last()?).then_some(texts)
    });
    assert_eq!(answers, expected);
}

/// Signs up a fast sender. Returns it with the ids of a direct conversation and a room that it shares with `bot`.
fn sender(cluster: &Cluster, bot: &Terminal) -> (Client, [u64; 2]) {
    let stream = std::net::TcpStream::connect(cluster.nodes[0].address()).unwrap();
    let hello = wire::v2::request::Hello { rooms: true, ..Default::default() };
    let mut client = Client::greet_with(stream, Codec::Json, hello).unwrap().into_user("sender").unwrap();
    let room = column(bot, "room create lab sender", "room", "conversation")[0].as_u64().unwrap();
    let direct = client.open("bot").unwrap();
    (client, [direct, room])
}

#[test]
#[ignore = "third-party"]
fn manual_bot_treats_hostile_messages_as_text() {
    let (cluster, [bot]) = signed_up(1, ["bot"]);
    let eve = Terminal::new(&cluster, "eve", 0);
    run(&eve, "signup -- --queue").done();
    let _bot = Bot::start(&cluster, &bot, "echo classified > secret.txt");
    // Answers that are refused must not stop the bot.
    run(&eve, "room create news bot --announce").done();
    run(&eve, "send room:news !echo refused").done();
    eve.chat(&["send", "bot", "!echo "]).done();
    let texts = ["--file=secret.txt", "-", "-n", "$(cat secret.txt) * %s \\n", "two\n  lines", ":tada:"];
    for text in texts {
        eve.chat(&["send", "bot", &format!("!echo {text}")]).done();
    }
    expect_answers(&eve, "bot", &texts);
}

#[test]
#[ignore = "third-party"]
fn manual_bot_loses_nothing_when_its_handler_crashes() {
    let (cluster, [ann, bot]) = signed_up(1, ["ann", "bot"]);
    run(&ann, "room create lab bot").done();
    // Kills the loop when it is about to handle a message.
    let crash = r#"set -T; trap '[[ ${text-} != "!echo 3" ]] || kill -KILL $BASHPID' DEBUG"#;
    let texts = ["1", "2", "3", "4", "5", "6", "7", "8", "9"];
    for who in ["bot", "room:lab"] {
        texts.iter().for_each(|text| drop(run(&ann, &format!("send {who} !echo {text}")).done()));
        assert!(!Bot::start(&cluster, &bot, crash).0.wait_exit().success());
        expect_answers(&ann, who, &texts[..2]);
        let _bot = Bot::start(&cluster, &bot, "");
        expect_answers(&ann, who, &texts);
    }
}

#[test]
#[ignore = "third-party"]
fn manual_bot_answers_after_the_idle_timeout_and_a_failover() {
    let cluster =
        Cluster::start_prepared(3, |node| node.env.push(("SAMIRA_TEST_IDLE_TIMEOUT_MS".into(), "5000".into())));
    let [ann, bot] = ["ann", "bot"].map(|name| Terminal::new(&cluster, name, 0));
    run(&ann, "signup ann").done();
    run(&bot, "signup bot").done();
    let _bot = Bot::start(&cluster, &bot, "");
    run(&ann, "send bot !echo early").done();
    expect_answers(&ann, "bot", &["early"]);

    // The timeout has passed once the node closes a connection that became idle after the bot.
    let (mut idle, ..) = Client::logged_in(cluster.nodes[0].address(), Codec::Json, "idle").unwrap().into_stream();
    idle.set_read_timeout(Some(Duration::from_millis(2 * IDLE_TIMEOUT_MS_MAX))).unwrap();
    io::copy(&mut idle, &mut io::sink()).unwrap();
    run(&ann, "send bot !echo late").done();
    expect_answers(&ann, "bot", &["early", "late"]);

    cluster.nodes[0].kill();
    run(&ann, "--timeout 50s send bot !echo moved").done();
    expect_answers(&ann, "bot", &["early", "late", "moved"]);
}

#[test]
fn reply_that_repeats_a_mention_of_everybody_mentions_nobody() {
    let (_cluster, [ann, bot]) = signed_up(1, ["ann", "bot"]);
    run(&ann, "room create lab bot").done();
    run(&ann, "send room:lab !echo `@HERE`").done();
    run(&ann, "send room:lab !announce").done();
    run(&bot, "history room:lab").done();
    run(&bot, "send room:lab --reply-to 2 @here").done();
    run(&bot, "send room:lab --reply-to 3 @here").done();

    let lines = ann.chat(&["--json", "history", "room:lab"]).json();
    let answers = lines.iter().filter(|line| line["sender"] == "bot");
    assert_eq!(Vec::from_iter(answers.map(|line| line["mentions"][0] == MENTION_ALL)), [false, true]);
}

#[test]
fn tail_resumes_in_a_long_backlog_after_an_ack_or_a_number() {
    let (cluster, [bot]) = signed_up(1, ["bot"]);
    let (mut sender, conversations) = sender(&cluster, &bot);
    let texts = Vec::from_iter((1..=1000).map(|number| number.to_string()));
    for id in conversations {
        let last = sender.send_texts(id, &texts).unwrap();
        let (who, start) = (format!("#{id}"), last - 1000);
        let tail = |more: &[&str]| Tail::start(&bot, &[&["--json", "tail", &who, "--keep-unread"], more].concat());
        assert_eq!(next_texts(&tail(&["--after", &(last - 20).to_string()]), 20), texts[980..]);
        assert_eq!(next_texts(&tail(&[]), 1000), texts);
        run(&bot, &format!("ack {who} {}", start + 10)).done();
        assert_eq!(next_texts(&tail(&[]), 990), texts[10..]);

        run(&bot, &format!("ack {who} {}", last + 1)).failed(REFUSED, "no message");
        run(&bot, &format!("tail {who} --after {}", last + 1)).failed(REFUSED, "no message");
        run(&bot, &format!("ack {who} {last}")).done();
        let all = tail(&["--after", "0"]);
        assert_eq!(next_texts(&all, 1000), texts);
        sender.send_text(id, "new").unwrap();
        assert_eq!(next_texts(&all, 1), ["new"]);
    }
}

#[test]
fn tail_with_a_full_pipe_still_serves_other_commands() {
    let (cluster, [bot]) = signed_up(1, ["bot"]);
    let (mut sender, [direct, _]) = sender(&cluster, &bot);
    let mut texts = vec!["x".repeat(60_000); 3];
    sender.send_texts(direct, &texts).unwrap();
    let mut process =
        Running(bot.command(&["--json", "tail", "--keep-unread"]).stdout(Stdio::piped()).spawn().unwrap());
    // After its first line, a notice, the tail owns the profile.
    let mut byte = [0];
    while byte != *b"\n" {
        io::Read::read_exact(process.0.stdout.as_mut().unwrap(), &mut byte).unwrap();
    }
    // More events than the driver's queue holds.
    texts.extend((0..3000).map(|number| number.to_string()));
    texts[3..].iter().for_each(|text| _ = sender.send_text(direct, text).unwrap());
    run(&bot, "send room:lab answer").done();
    let mut printed = next_texts(&Tail { lines: process.lines(), process }, texts.len() + 1);
    printed.retain(|text| text != "answer");
    assert!(printed == texts);
}

#[test]
fn standard_input_is_sent_as_a_file() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    let script = "set -e
        cat ../bytes | chat send ann --file - --file-name plan.pdf 'the plan'
        chat get ann 1 -o - | chat send ann --file -
        chat get ann 2 -o - | cmp - ../bytes";
    fs::write(cluster.profile("bytes"), Upload::random(1, 300_000).bytes).unwrap();
    Ran::of(&mut shell(&cluster, &ann, script)).done();
    let files = column(&ann, "history ann", "message", "files");
    assert_eq!([&files[0][0]["name"], &files[1][0]["name"]], ["plan.pdf", "stdin"]);
    run(&ann, "send ann --file -").failed(REFUSED, "empty");
    run(&ann, "send ann --file - -").failed(USAGE, "not both");
    run(&ann, "send ann --file - --file -").failed(USAGE, "only once");
    run(&ann, "send ann text --file-name a").failed(USAGE, "needs --file -");
    assert_eq!(run(&ann, "react ann 1 -1").done(), "added 👎\n");
}

#[test]
fn failures_have_names_in_json() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let check = |person: &Terminal, command: &str, name: &str, code: Option<u64>| {
        let error = run(person, &format!("{command} --json")).error();
        assert_eq!((error["name"].as_str(), error["code"].as_u64()), (Some(name), code), "{error}");
        assert!(!error["text"].as_str().unwrap().is_empty());
    };
    run(&ann, "room create news bob --announce").done();
    check(&bob, "send room:news hello", "not_allowed", Some(221));
    check(&ann, "send nobody hello", "no_such_user", Some(207));
    check(&ann, "history room:none", "no_such_conversation", Some(208));
    check(&ann, "send bob --file /no/such/file", "refused", None);
    check(&ann, "send --mistyped", "usage", None);
    check(&ann, "tail --after 1", "usage", None);
    check(&ann.with_profile("new"), "status", "not_logged_in", None);
    check(&ann.with_profile("new"), "login bob", "bad_credentials", Some(101));
    cluster.nodes[0].kill();
    check(&ann, "users --timeout 200ms", "unreachable", None);
}

#[test]
fn bash_completes_options_under_both_program_names() {
    let script = r#"source <(exec -a "$1" "$0" completions bash)
        [[ $(complete -p "$1") =~ -F\ ([^ ]+) ]]
        COMP_WORDS=("$1" tail --af) COMP_CWORD=2
        "${BASH_REMATCH[1]}" "$1" --af tail
        echo "${COMPREPLY[@]}""#;
    for name in ["chat", "samira-chat"] {
        let completed = Ran::of(Command::new("bash").args(["-c", script]).arg(built("chat")).arg(name)).done();
        assert_eq!(completed, "--after\n", "{name}");
    }
}
