//! Administration in the `chat` command line, with the real binaries.

use std::process::{Command, Stdio};

use harness::cluster::{Cluster, bare_command, run_to_end};
use harness::faults::clock::cluster_with_clocks;
use harness::wait_until;
use serde_json::Value;

use crate::chat_binary::{NOT_LOGGED_IN, REFUSED, Ran, Terminal, USAGE, signed_up};
use crate::chat_rooms::column;

fn run(person: &Terminal, command: &str) -> Ran {
    person.chat(&command.split(' ').collect::<Vec<_>>())
}

/// The one line that a command prints.
#[track_caller]
fn line(person: &Terminal, command: &str) -> String {
    run(person, command).done().trim_end().to_owned()
}

/// The report of `chat admin health`, which is printed whether or not all is well.
fn health_of(person: &Terminal) -> Value {
    serde_json::from_str(&run(person, "admin health --json").out).unwrap()
}

#[test]
fn administrator_invites_resets_suspends_and_deletes() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    let [bob, eve, bot] = ["bob", "eve", "ci"].map(|name| Terminal::new(&cluster, name, 0));
    run(&ann, "admin account list").failed(REFUSED, "administrator");
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    assert_eq!(column(&ann, "status", "status", "admin"), [true]);
    run(&ann, "admin policy set signup invitation").done();
    assert_eq!(column(&ann, "admin policy get", "policy", "signup"), ["invitation"]);
    run(&bob, "signup bob").failed(REFUSED, "invitation");

    // Neither a lookup nor a name that is taken uses the invitation up.
    run(&ann, "room create lab").done();
    let invitation = line(&ann, "admin invite create --room lab --valid 1h");
    run(&bob, &format!("--connect {invitation} reset")).failed(USAGE, "chat signup");
    run(&bob, &format!("--connect {invitation} signup ann")).failed(REFUSED, "");
    assert_eq!(column(&ann, "admin invite list", "invitation", "uses"), [1]);
    run(&bob, &format!("--connect {invitation} signup bob")).done();
    assert_eq!(column(&bob, "room list", "room", "name"), ["lab"]);
    run(&eve, &format!("--connect {invitation} signup eve")).failed(REFUSED, "chat login");
    let id = column(&ann, "admin invite create", "link", "id").remove(0);
    run(&ann, &format!("admin invite revoke {}", id.as_str().unwrap())).done();
    assert_eq!(column(&ann, "admin invite list", "invitation", "used_by"), [serde_json::json!(["bob"])]);

    let reset = line(&ann, "admin account reset bob");
    bob.with_profile("laptop").chat_with_password("a new password", &["--connect", &reset, "reset"]).done();
    run(&bob, "status").failed(NOT_LOGGED_IN, "log in");
    assert_ne!(bob.chat_with_password("a new password", &["login", "bob", "--json"]).json()[0]["reset_ms"], 0);
    for (code, person) in [(&invitation, "ann"), (&invitation, "bob"), (&reset, "ann"), (&reset, "laptop")] {
        let code = code.rsplit_once('/').unwrap().1.as_bytes();
        for file in std::fs::read_dir(cluster.profile(person)).unwrap() {
            let bytes = std::fs::read(file.unwrap().path()).unwrap();
            assert!(!bytes.windows(code.len()).any(|part| part == code), "{person} has stored a code");
        }
    }

    run(&ann, "admin account suspend bob").done();
    bob.chat_with_password("a new password", &["login", "bob"]).failed(REFUSED, "suspended");
    run(&ann, "admin account unsuspend bob").done();
    bob.chat_with_password("a new password", &["login", "bob"]).done();

    let token = line(&ann, "admin bot add ci");
    bot.chat_with_password(&token, &["login", "ci"]).done();
    run(&bot, "send ann built").done();
    assert!(line(&ann, "history ci").ends_with("ci (bot): built"));
    run(&ann, "admin bot revoke ci").done();
    bot.chat_with_password(&token, &["login", "ci"]).failed(REFUSED, "");

    run(&ann, "admin account delete bob").failed(USAGE, "bob with 1 device");
    run(&ann, "admin account delete bob --yes").done();
    assert_eq!(column(&ann, "admin account list", "account", "username"), ["ann", "ci"]);
    assert_eq!(column(&ann, "admin audit -n 1", "audit", "text"), ["ann deleted the account bob"]);
    assert_eq!(health_of(&ann)["stale"], false);
    cluster.finish();
}

#[test]
fn blocked_owner_cannot_rename_a_room_for_the_blocker() {
    let (cluster, [bully, victim]) = signed_up(1, ["bully", "victim"]);
    run(&bully, "room create lab victim").done();
    run(&bully, "room set lab --name early-insult").done();
    assert_eq!(column(&victim, "room list", "room", "name"), ["early-insult"]);
    run(&victim, "block bully").done();
    run(&bully, "room set early-insult --name insult --topic insult").done();
    for command in ["conversations", "room list", "room show lab", "history room:lab"] {
        let shown = line(&victim, command);
        assert!(!shown.contains("insult"), "{shown}");
    }
    run(&victim, "unblock bully").done();
    assert_eq!(column(&victim, "room list", "room", "name"), ["insult"]);
    cluster.finish();
}

#[test]
fn erased_account_is_nameless_on_the_devices_of_others() {
    let (cluster, [ann, quentin]) = signed_up(1, ["ann", "quentin"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    run(&quentin, "room create quentin's ann").done();
    run(&quentin, "send ann hello").done();
    assert!(line(&ann, "export").contains("quentin's"));
    run(&ann, "admin account delete quentin --with-messages --yes").done();
    for command in ["conversations", "export", "admin audit"] {
        let shown = line(&ann, command);
        assert!(!shown.contains("quentin"), "{shown}");
    }
    assert!(!cluster.nodes[0].cli_stdout(&["export"]).contains("quentin"));
    for file in std::fs::read_dir(cluster.profile("ann")).unwrap() {
        let path = file.unwrap().path();
        let bytes = std::fs::read(&path).unwrap();
        assert!(!bytes.windows(7).any(|part| part == b"quentin"), "{} has the name", path.display());
    }
    cluster.finish();
}

#[test]
fn logged_out_device_takes_a_reset_link_after_a_rename() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    run(&bob, "send ann hello").done();
    let reset = line(&ann, "admin account reset bob");
    bob.with_profile("laptop").chat_with_password("a new password", &["--connect", &reset, "reset"]).done();
    // An empty profile would take the link of any account.
    run(&bob, "send ann later").failed(NOT_LOGGED_IN, "waits in the outbox");
    run(&ann, "admin account rename bob robert").done();
    let reset = line(&ann, "admin account reset robert");
    bob.chat_with_password("a newer password", &["--connect", &reset, "reset"]).done();
    assert_eq!(column(&bob, "status", "status", "username"), ["robert"]);
    cluster.finish();
}

#[test]
fn users_block_report_and_export() {
    let (cluster, [ann, bob, eve]) = signed_up(1, ["ann", "bob", "eve"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    run(&bob, "room create lab eve").done();
    run(&eve, "send bob hello").done();
    let number = column(&eve, "send room:lab spam", "stored", "number").remove(0);

    run(&bob, "block eve").done();
    assert_eq!(column(&bob, "blocked", "user", "username"), ["eve"]);
    run(&eve, "send bob again").failed(REFUSED, "");
    for command in ["history room:lab", "conversations"] {
        let shown = line(&bob, command);
        assert!(shown.contains("blocked user") && !shown.contains("spam"), "{shown}");
    }
    let exported = run(&bob, "export").json();
    let texts = exported.iter().filter(|line| line["type"] == "message").map(|line| &line["text"]);
    assert_eq!(
        (&exported[0]["username"], texts.collect()),
        (&"bob".into(), vec![&Value::from("spam"), &"hello".into()])
    );
    run(&bob, "unblock eve").done();
    run(&eve, "send bob again").done();

    run(&bob, &format!("report room:lab {number} not nice")).done();
    assert_eq!(column(&ann, "admin reports", "report", "reason"), ["not nice"]);
    let id = column(&ann, "admin reports", "report", "id").remove(0);
    run(&ann, &format!("admin reports delete {id}")).failed(USAGE, "> spam");
    run(&ann, &format!("admin reports delete {id} --yes")).done();
    wait_until("the deletion", || column(&bob, "history room:lab", "message", "text").is_empty());

    run(&bob, "room set lab --days 30").failed(USAGE, "deletes 0 messages in #lab");
    assert_eq!(column(&bob, "room set lab --days 30 --yes --topic mice", "room", "days"), [30]);
    run(&ann, "admin policy set message-days 60 --room lab").done();
    assert_eq!(column(&ann, "admin rooms", "room", "days"), [60]);
    run(&ann, "admin owner lab ann").done();
    assert_eq!(column(&ann, "room show lab", "room", "role"), ["owner"]);
    cluster.finish();
}

#[test]
fn node_and_chat_print_the_same_and_leave_names_alone() {
    const NICKNAME: &str = "the `node guy` on `chat x`";
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    let packaged = cluster.profile("samira-node");
    std::os::unix::fs::symlink(bare_command().get_program(), &packaged).unwrap();
    let node = |command: &str| {
        let output =
            run_to_end(Command::new(&packaged).args(command.split(' ')).arg("--data-dir").arg(&cluster.nodes[0].dir));
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    node("account promote ann");
    node("invite create");
    ann.chat(&["nickname", NICKNAME]).done();
    for command in ["account list", "invite list", "policy get", "policy get --json", "audit"] {
        assert_eq!(run(&ann, &format!("admin {command}")).done(), node(command));
    }
    assert_eq!(run(&ann, "admin account show ann --json").done(), node("account show ann --json"));
    assert!(node("account show ann --json").contains(NICKNAME));
    assert!(node("invite create --admin").starts_with("samira-node: "));
    assert!(node("account logout-all --yes").contains("`samira-node account revoke-all`"));
    cluster.finish();
}

#[test]
fn calls_and_the_meeting_url_are_set_from_both_command_lines() {
    const URL: &str = "https://meet.example.org/{id}?pwd=secret";
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let node = |command: &str| cluster.nodes[0].cli_stdout(&Vec::from_iter(command.split(' ')));
    let policy = |key| column(&bob, "admin policy get", "policy", key).remove(0);
    node("account promote ann");
    assert_eq!((policy("calls"), policy("meeting_url")), ("on".into(), Value::Null));

    run(&bob, &format!("admin policy meeting-url {URL}")).failed(REFUSED, "administrator");
    run(&ann, "admin policy meeting-url meet.example.org").failed(USAGE, "must begin with https://");
    run(&ann, &format!("admin policy meeting-url {URL}")).done();
    run(&ann, "admin policy set calls off").done();
    assert_eq!((policy("calls"), policy("meeting_url")), ("off".into(), URL.into()));
    assert!(node("policy get").contains(URL));

    assert!(line(&ann, "admin policy set direct-messages administrators").contains("Nobody can call"));
    assert!(node("policy set calls on").contains("Nobody can call"));
    assert!(node("policy get").contains("on (no effect while"));
    assert!(node("policy meeting-url https://meet.example.org/all").contains("All meetings share"));
    node("policy meeting-url --remove");
    assert_eq!(policy("meeting_url"), Value::Null);

    let audit = node("audit");
    for row in
        ["ann turned calls off", "ann set the meeting URL to an address at meet.example.org", "removed the meeting URL"]
    {
        assert!(audit.contains(row), "{audit}");
    }
    assert!(!audit.contains("secret"), "{audit}");
    cluster.finish();
}

#[test]
fn class_joins_reports_and_is_renamed() {
    let (cluster, [ann, bob, eve]) = signed_up(1, ["ann", "bob", "eve"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    run(&ann, "admin policy set password-length 10").done();
    let new = Terminal::new(&cluster, "new", 0);
    new.chat_with_password("nine nine", &["signup", "new"]).failed(USAGE, "at least 10");
    new.chat_with_password("qwertyuiop", &["signup", "new"]).failed(REFUSED, "too easy to guess");

    run(&ann, "room create 7b").done();
    let join = &format!("room join {}", line(&ann, "admin invite create --room 7b --uses 5 --label class"));
    for _ in 0..2 {
        run(&bob, join).done();
    }
    assert_eq!(column(&ann, "admin invite list", "invitation", "uses"), [4]);
    run(&ann, "room remove 7b bob").done();
    run(&bob, join).failed(REFUSED, "");
    run(&ann, "room add 7b eve").done();
    assert!(line(&eve, "conversations").contains("(ann added you)"));
    run(&ann, "room remove 7b eve --ban").done();
    run(&eve, join).failed(REFUSED, "banned");

    let directory = tempfile::tempdir().unwrap();
    let (path, saved) = (directory.path().join("proof.txt"), directory.path().join("proof (2).txt"));
    std::fs::write(&path, "proof").unwrap();
    run(&eve, &format!("report bob rude --file {}", path.display())).done();
    run(&ann, &format!("admin reports get 1 -o {}", directory.path().display())).done();
    assert_eq!(std::fs::read(saved).unwrap(), b"proof");

    run(&eve, "admin policy name Mine").failed(REFUSED, "administrator");
    run(&ann, "admin account rename bob EVE").failed(REFUSED, "");
    run(&ann, "admin account rename bob robert").done();
    assert_eq!(column(&bob, "status", "status", "username"), ["robert"]);
    run(&new, "signup bob").failed(REFUSED, "");
    run(&ann, "admin account rename robert bob").done();

    // Making the administrator an owner does not turn a report against her, and a block stops reactions.
    for command in ["room create insult", "room add insult ann eve", "room role insult ann owner"] {
        run(&bob, command).done();
    }
    for command in ["send room:insult hello", "block bob"] {
        run(&eve, command).done();
    }
    run(&bob, "react room:insult 4 💩").failed(REFUSED, "eve");
    run(&bob, "room leave insult --yes").done();
    run(&eve, "report room:insult").done();
    assert_eq!(column(&ann, "admin reports", "report", "sender"), ["bob", "bob"]);

    run(&bob, "room create abandoned").done();
    run(&bob, "room leave abandoned --yes").done();
    run(&ann, "room unarchive abandoned").done();
    run(&ann, "admin owner abandoned eve").done();
}

#[test]
fn administrator_sees_how_accounts_log_in_and_resumes_logins() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    assert_eq!(column(&ann, "admin account list", "account", "method"), ["password", "password"]);
    assert_eq!(column(&ann, "admin account show bob", "account", "second_factor"), [false]);
    assert_eq!(health_of(&ann)["paused"], false);

    run(&ann, "admin account resume-logins").done();
    run(&bob, "admin account resume-logins").failed(REFUSED, "administrator");
    assert!(run(&ann, "admin account reset-two-factor bob").done().contains("has no second factor"));
}

#[test]
fn administrator_without_a_required_second_factor_is_told_how_to_enrol() {
    let (cluster, [ann]) = signed_up(1, ["ann"]);
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    cluster.nodes[0].cli_stdout(&["policy", "set", "two-factor", "administrators"]);

    for command in ["admin health", "admin account list", "admin policy set signup closed"] {
        run(&ann, command).failed(REFUSED, "two-factor on");
    }
    run(&ann, "send ann hello").done();
}

#[test]
fn reads_and_room_commands_ask_for_a_password_that_is_no_longer_recent() {
    let (cluster, clocks) = cluster_with_clocks(1);
    let [ann, bob] = ["ann", "bob"].map(|name| Terminal::new(&cluster, name, 0));
    run(&ann, "signup ann").done();
    run(&bob, "signup bob").done();
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    run(&bob, "room create abandoned").done();
    run(&bob, "room leave abandoned --yes").done();

    let without_password = |command: &str| {
        let words = Vec::from_iter(command.split(' '));
        Ran::of(ann.command(&words).env_remove("SAMIRA_PASSWORD").stdin(Stdio::null()))
    };
    for (hours, command) in [(1, "admin reports"), (2, "room unarchive abandoned")] {
        clocks[0].move_by(hours * 3600);
        without_password("admin account list").done();
        without_password(command).failed(USAGE, "--password-stdin");
        without_password(&format!("--password-stdin {command}")).failed(USAGE, "no password on standard input");
        run(&ann, command).done();
        without_password("admin reports").done();
    }
}

#[test]
fn administrator_checks_the_servers_and_confirms_their_date() {
    let (cluster, clocks) = cluster_with_clocks(1);
    let ann = Terminal::new(&cluster, "ann", 0);
    run(&ann, "signup ann").done();
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);
    run(&ann, "admin policy set message-days 365 --yes").done();

    let health = run(&ann, "admin health --json").json().remove(0);
    let server = &health["nodes"][0];
    assert_eq!(server["release"], env!("CARGO_PKG_VERSION"));
    assert_eq!(server["backup"], "off");
    assert!(server["free"].as_u64().unwrap() <= server["size"].as_u64().unwrap());
    assert!(health["findings"].as_array().unwrap().iter().any(|one| one["label"] == "writes"), "{health}");
    let shown = line(&ann, "admin health");
    assert!(shown.contains(" free") && shown.contains("fine:    Writes: "), "{shown}");
    assert!(line(&ann, "admin confirm-date").contains("nothing to confirm"));
    run(&ann, "admin backup").failed(REFUSED, "choose a place");
    let file = cluster.profile("backup.zip");
    ann.chat(&["admin", "backup", "--download", file.to_str().unwrap()]).failed(REFUSED, "");
    assert!(!file.exists());

    let has_jumped = || !health_of(&ann)["unconfirmed_time_ms"].is_null();
    clocks[0].move_by(20 * 24 * 3600);
    wait_until("the jump to be noticed", has_jumped);
    let unhealthy = run(&ann, "admin health");
    assert!(unhealthy.out.contains("admin confirm-date"));
    unhealthy.failed(REFUSED, "need attention");
    for expected in ["All messages from before", "This device says it is"] {
        run(&ann, "admin confirm-date").failed(USAGE, expected);
    }
    assert!(has_jumped());
    run(&ann, "admin confirm-date --yes").done();
    wait_until("the date to be accepted", || !has_jumped());
}

#[test]
fn administrator_starts_and_downloads_a_backup() {
    let directory = tempfile::tempdir().unwrap();
    let [backups, passphrase, file] =
        ["backups", "passphrase", "copy.zip"].map(|name| directory.path().join(name).display().to_string());
    std::fs::create_dir(&backups).unwrap();
    std::fs::write(&passphrase, "seven otters juggle plums beside the weir").unwrap();
    let args = ["--backup-dir", &backups, "--backup-passphrase-file", &passphrase, "--backup-download", "true"];
    let cluster = Cluster::start_with_args(1, &args);
    let ann = Terminal::new(&cluster, "ann", 0);
    run(&ann, "signup ann").done();
    let download = || ann.chat(&["admin", "backup", "--download", &file, "--json"]);
    download().failed(REFUSED, "administrator");
    cluster.nodes[0].cli_stdout(&["account", "promote", "ann"]);

    let newest_backup_ms = || health_of(&ann)["nodes"][0]["backup_ms"].as_u64();
    let scheduled_ms = newest_backup_ms();
    // The time of a backup may be rounded to seconds, so one request is not always enough.
    wait_until("a newer backup", || {
        run(&ann, "admin backup").done();
        newest_backup_ms() > scheduled_ms
    });

    let size = download().json()[0]["size"].clone();
    let bytes = std::fs::read(&file).unwrap();
    assert!(bytes.starts_with(b"PK") && size == bytes.len());
    assert_eq!(column(&ann, "admin audit -n 1", "audit", "text"), ["ann downloaded a backup"]);
    download().failed(REFUSED, "exists already");
}
