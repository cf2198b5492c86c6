//! Runs docs/tour.md, and compares what each command prints with the page. Only the ports are substituted.
//!
//! A `console` block is typed into one shell, and a `text` block into `cargo xtask cluster`.

use std::fs;
use std::io::Write;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{ChildStdin, Command, Stdio};
use std::sync::mpsc::Receiver;

use harness::cluster::built;
use harness::python::ROOT;
use harness::{Running, WAIT_TIMEOUT, wait_until};

use crate::xtask_cluster::{Xtask, free_ports};

/// The tour starts five servers, and adds a sixth.
const SERVERS: u16 = 5;
const PORTS: u16 = SERVERS + 1;
const FIRST_PORT_OF_THE_PAGE: u16 = 5555;

/// In the page's output, this stands for any text, such as the time of day.
const ANY_TEXT: char = '…';

/// The line that the shell prints after each command.
const PROMPT: &str = "ready for the next command";

/// The reader's second terminal.
struct Shell {
    _process: Running,
    input: ChildStdin,
    lines: Receiver<String>,
}

impl Shell {
    /// Starts Bash in a directory that looks like a clone after the build.
    fn start(clone: &Path) -> Self {
        fs::create_dir(clone.join("target")).unwrap();
        symlink(built("chat").parent().unwrap(), clone.join("target/debug")).unwrap();
        symlink(Path::new(ROOT).join("tests"), clone.join("tests")).unwrap();
        let grpcurl = rig::paths::target_dir().join("grpcurl/bin");
        let path = format!("{}:{}", grpcurl.display(), std::env::var("PATH").unwrap());

        let mut bash = Command::new("bash");
        bash.current_dir(clone).env("PATH", path).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Running(rig::child::spawn(&mut bash).unwrap());
        let input = process.0.stdin.take().unwrap();
        let lines = process.lines();
        let mut shell = Self { _process: process, input, lines };
        shell.run("exec 2>&1");
        assert_eq!(shell.run("command -v grpcurl").len(), 1, "install grpcurl");
        shell
    }

    /// Runs a command, and returns the lines that it prints.
    fn run(&mut self, command: &str) -> Vec<String> {
        writeln!(self.input, "{command}\necho {PROMPT}").unwrap();
        let next_line = || self.lines.recv_timeout(WAIT_TIMEOUT).expect("the command ends");
        std::iter::repeat_with(next_line).take_while(|line| line != PROMPT).collect()
    }

    /// Runs the commands of a `console` block. Each is followed by the lines that it must print.
    fn follow(&mut self, block: &str) {
        for step in block.strip_prefix("$ ").expect("a block begins with a command").split("\n$ ") {
            let (command, expected) = step.split_once('\n').unwrap_or((step, ""));
            println!("$ {command}");
            // The reader takes longer to type this than the new server takes to join.
            if command.contains("members list") {
                wait_until(expected, || is_match(expected, &self.run(command)));
                continue;
            }
            let printed = self.run(command);
            assert!(is_match(expected, &printed), "expected:\n{expected}\nprinted:\n{}", printed.join("\n"));
        }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // After a failure, the sixth server may still run. An error means that the shell has ended.
        if writeln!(self.input, "kill $(jobs -p) 2>/dev/null; wait; exit").is_ok() {
            while self.lines.recv_timeout(WAIT_TIMEOUT).is_ok() {}
        }
    }
}

fn is_match(expected: &str, printed: &[String]) -> bool {
    expected.lines().count() == printed.len()
        && expected.lines().zip(printed).all(|(pattern, line)| is_line_match(pattern, line))
}

fn is_line_match(pattern: &str, line: &str) -> bool {
    let Some((start, more)) = pattern.split_once(ANY_TEXT) else { return pattern == line };
    let Some(rest) = line.strip_prefix(start) else { return false };
    (0..=rest.len()).filter_map(|skipped| rest.get(skipped..)).any(|end| is_line_match(more, end))
}

#[test]
#[ignore = "third-party"]
fn every_command_of_the_tour_prints_what_the_page_shows() {
    let mut page = fs::read_to_string(format!("{ROOT}/docs/tour.md")).unwrap();
    assert!(page.contains(&format!("cargo xtask cluster --nodes {SERVERS}")));
    let first_port = free_ports(12_000, PORTS);
    for offset in 0..PORTS {
        page = page.replace(&format!(":{}", FIRST_PORT_OF_THE_PAGE + offset), &format!(":{}", first_port + offset));
    }

    let clone = tempfile::tempdir().unwrap();
    let mut cluster = Xtask::start(&clone.path().join("samira-data"), first_port, SERVERS);
    cluster.expect(&["Samira is running"]);
    let mut shell = Shell::start(clone.path());
    for block in page.split("```").skip(1).step_by(2) {
        match block.trim_end().split_once('\n') {
            Some(("console", commands)) => shell.follow(commands),
            Some(("text", lines)) => {
                for line in lines.lines() {
                    cluster.say(line);
                    cluster.expect(&["is down"]);
                }
            }
            _ => panic!("this block is not run: {block}"),
        }
    }
}
