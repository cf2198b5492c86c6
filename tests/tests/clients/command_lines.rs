//! The conventions that `node` and `chat` share.

use std::process::Command;

use harness::cluster::{built, program};
use serde_json::json;

use crate::chat_binary::{REFUSED, Ran, USAGE, signed_up};

/// Exit code of a command of `node` that has failed.
const FAILED: i32 = 1;

fn run(name: &'static str, line: &str) -> Ran {
    Ran::of(program(name).args(line.split(' ')))
}

#[test]
fn help_is_a_command_and_has_groups_and_examples() {
    for (name, heading, group, command) in
        [("node", "Monitor:", "members", "remove"), ("chat", "Write:", "admin account", "delete")]
    {
        let help = run(name, "help").done();
        assert_eq!(help, run(name, "--help").done());
        for part in [heading, "Examples:", &format!("$ {name} "), "\n  help ", "\n  completions ", "Exit codes:"] {
            assert!(help.contains(part), "{part}: {help}");
        }

        let of_command = run(name, &format!("{group} {command} --help")).done();
        assert!(of_command.contains(&format!("Usage: {name} {group} {command} ")), "{of_command}");
        assert_eq!(run(name, &format!("--json help {group} {command}")).done(), of_command);
        assert_eq!(run(name, &format!("{group} help {command}")).done(), of_command);
    }
}

#[test]
fn bash_completes_commands_under_all_program_names() {
    let script = r#"source <(exec -a "$1" "$0" completions bash)
        [[ $(complete -p "$1") =~ -F\ ([^ ]+) ]]
        COMP_WORDS=("$1" account del) COMP_CWORD=2
        "${BASH_REMATCH[1]}" "$1" del account
        echo "${COMPREPLY[@]}""#;
    for program in ["node", "chat"] {
        for name in [program.to_owned(), format!("samira-{program}")] {
            let completed = Ran::of(Command::new("bash").args(["-c", script]).arg(built(program)).arg(&name)).done();
            assert_eq!(completed, "delete\n", "{name}");
        }
    }
}

#[test]
fn errors_are_json_objects_with_json() {
    for name in ["node", "chat"] {
        let error = run(name, "status --typo --json").error();
        assert_eq!((&error["name"], &error["exit"]), (&json!("usage"), &json!(USAGE)));
    }
    let error = run("node", "status --data-dir /nonexistent --json").error();
    assert!(error["name"] == "failed" && error["text"].as_str().unwrap().contains("/nonexistent"), "{error}");
}

#[test]
fn check_init_and_manual_print_json() {
    let place = tempfile::tempdir().unwrap();
    let node = |line: &str| Ran::of(program("node").args(line.split(' ')).current_dir(&place)).json().remove(0);
    assert!(
        node("--name a check --json")["settings"].as_array().unwrap().contains(&json!({"name": "name", "value": "a"}))
    );
    assert_eq!(node("--json init --cluster-name lab")["cluster"], "lab");
    assert_eq!(node("manual pages --json")["directory"], "pages");
}

#[test]
fn lists_may_have_spaces_and_peers_need_no_port() {
    let check = |command: &mut Command, expected: &str| {
        let settings = Ran::of(command).done();
        assert!(settings.contains(expected), "{settings}");
    };
    let peers = " a.lab:5555,b.lab:7\n";
    check(program("node").args(["check", "--peers", "a.lab, b.lab:7"]), peers);
    check(program("node").args(["check", "--peers", "a.lab,", "b.lab:7"]), peers);
    check(program("node").arg("check").env("SAMIRA_PEERS", "a.lab , b.lab:7"), peers);
    check(program("node").args(["check", "--web-network", "192.0.2.0/25, 192.0.2.128/25"]), "/25,192.0.2.128/25");
    Ran::of(program("node").args(["check", "--peers", ""])).failed(USAGE, "--peers");
}

#[test]
fn empty_variables_count_as_unset() {
    for name in ["node", "chat"] {
        let help = run(name, "--help").done();
        let variables = help.split("[env: ").skip(1).filter_map(|rest| rest.split(['=', ']']).next());
        let variables = Vec::from_iter(variables.map(|variable| (variable, "")));
        assert!(variables.len() >= 4, "{help}");

        let place = tempfile::tempdir().unwrap();
        let mut command = program(name);
        command.envs(variables).current_dir(&place);
        if name == "node" {
            assert_eq!(
                Ran::of(command.arg("check")).done(),
                Ran::of(program(name).arg("check").current_dir(&place)).done()
            );
        } else {
            command.env("HOME", place.path()).env("XDG_DATA_HOME", place.path()).env("SAMIRA_PASSWORD", "");
            Ran::of(command.args(["login", "ann"])).failed(USAGE, "cannot prompt for the password");
        }
    }
    Ran::of(program("node").arg("status").env("SAMIRA_DATA_DIR", "")).failed(FAILED, "samira-data");
}

#[test]
fn options_may_precede_commands_and_arguments_are_checked_before_a_question() {
    let (cluster, [ann, bob]) = signed_up(1, ["ann", "bob"]);
    let server = &cluster.nodes[0];
    let node = |line: &str| Ran::of(program("node").arg("--data-dir").arg(&server.dir).args(line.split(' ')));
    assert_eq!(node("--json status").json()[0]["name"], server.name);
    assert_eq!(node("members --json list").done(), node("members list --json").done());
    ann.chat(&["--topic", "cold", "room", "--public", "create", "lab", "bob"]).done();

    node("members remove nobody").failed(FAILED, "no server is called");
    node(&format!("members remove {}", server.name)).failed(FAILED, "the only voter");
    node("account unlink nobody").failed(FAILED, "no user nobody");
    node("account link ann nobody").failed(FAILED, "no user nobody");
    node("account link ann").failed(FAILED, "nothing was changed: ann: ");
    node("account link --oidc ann=1").failed(FAILED, "nothing was changed: ann: ");
    node("account reset-two-factor nobody").failed(FAILED, "no user nobody");
    assert!(node("account reset-two-factor ann").done().contains("has no second factor"));
    node("ca rotate --finish").failed(FAILED, "only one CA");
    node("recover --trust-data").failed(FAILED, "in use");
    bob.chat(&["room", "set", "lab", "--days", "1"]).failed(REFUSED, "only an owner");
    ann.chat(&["room", "set", "lab", "--days", "1", "--name", ""]).failed(USAGE, "room name");
    ann.chat(&["room", "set", "lab", "--days", "1", "--yes", "--topic", "a\nb"]).failed(USAGE, "--topic");
    assert_eq!(ann.chat(&["room", "show", "lab", "--json"]).json()[0]["days"], 0);
    cluster.finish();
}
