//! Terminal escape sequences in names and addresses are refused as input, and sanitized wherever they are shown.

use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixListener;
use std::process::Output;

use harness::cluster::{Cluster, Join, bare_command, run_to_end};
use serde_json::{Value, json};

/// A text that sets a terminal's title, moves up a line, reverses the order of letters, and ends a line.
const ESCAPES: &str = "x\u{1b}]0;owned\u{7}\u{9b}A\u{202e}y\u{2028}\nWARNING: z";

/// Whether a terminal would do more with this character than show it.
fn is_terminal_control(c: char) -> bool {
    (c.is_control() && c != '\n')
        || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2028}' | '\u{2029}' | '\u{2066}'..='\u{2069}')
}

#[track_caller]
fn check(output: &Output) -> String {
    let printed = String::from_utf8([&output.stdout[..], &output.stderr].concat()).unwrap();
    assert!(!printed.contains(is_terminal_control), "{}", printed.escape_debug());
    printed
}

/// Runs a command against a fake server, which answers one request with `answer`.
fn answering(answer: &Value, arguments: &[&str]) -> Output {
    let dir = tempfile::tempdir().unwrap();
    let socket = UnixListener::bind(dir.path().join("admin.sock")).unwrap();
    let answer = format!("{answer}\n");
    let server = std::thread::spawn(move || {
        let (mut stream, _) = socket.accept().unwrap();
        BufReader::new(stream.try_clone().unwrap()).read_line(&mut String::new()).unwrap();
        stream.write_all(answer.as_bytes()).unwrap();
    });
    let output = run_to_end(bare_command().args(arguments).arg("--data-dir").arg(dir.path()));
    server.join().unwrap();
    output
}

#[test]
fn peer_names_are_sanitized_in_terminal_output() {
    let cluster = Cluster::start(1);
    for (command, question) in [(&["status"][..], "status"), (&["members", "list"], "members")] {
        let mut answer = cluster.nodes[0].admin(question).unwrap();
        for key in ["name", "address", "note", "trouble"] {
            answer["members"][0][key] = json!(ESCAPES);
        }
        if question == "status" {
            (answer["name"], answer["leader"], answer["waiting_for"]) =
                (json!(ESCAPES), json!(ESCAPES), json!(ESCAPES));
            answer["warnings"] = json!([ESCAPES]);
        } else {
            answer["removed"] = json!([{ "id": "0f", "name": ESCAPES, "by": ESCAPES, "time_ms": 0 }]);
        }
        let printed = check(&answering(&answer, command));
        assert!(printed.contains("]0;owned"), "it is shown: {printed}");
        assert!(!printed.contains("\nWARNING: z"), "a name makes no line of its own: {printed}");

        let printed = check(&answering(&answer, &[command, &["--json"]].concat()));
        let read: Value = serde_json::from_str(&printed).unwrap();
        assert_eq!(read["members"][0]["name"], ESCAPES, "escaped, it is still the same");
    }
    check(&answering(&json!({ "error": ESCAPES }), &["status"]));
    cluster.stop();
}

#[test]
fn address_with_terminal_escapes_is_refused_and_not_echoed() {
    let mut cluster = Cluster::start(1);
    let Join { peer, .. } = cluster.nodes[0].invite();
    for host in ["x\u{1b}]0;owned\u{7}", "x\u{9b}A", "x\u{202e}y", "x y", "x\ny"] {
        for arguments in [&["check"][..], &[]] {
            let mut command = bare_command();
            command.args(arguments).args(["--peers", &peer, "--advertise", &format!("{host}:5555")]);
            let output = run_to_end(command.current_dir(&cluster.nodes[0].dir));
            assert_eq!(output.status.code(), Some(2), "{host:?}");
            assert!(check(&output).contains("--advertise"));
        }
    }
    // A value that is only printed is sanitized.
    let output = run_to_end(bare_command().args(["check", "--data-dir", ESCAPES]));
    assert!(output.status.success() && check(&output).contains("]0;owned"));
    cluster.nodes.remove(0).stop();
}
