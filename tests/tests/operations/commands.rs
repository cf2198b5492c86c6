//! Runs the commands in the migration table of docs/user/original-clients.md. Only the ports and the listen address
//! are changed.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Command, Stdio};

use harness::legacy_client::Client;
use harness::legacy_page::Original;
use harness::{Running, terminal};
use rustix::process::Signal;
use wire::codec::Codec;

/// Header row of the migration table.
const HEADING: &str = "| to | the original | Samira |";

/// The page from the end of [`HEADING`] onwards.
fn table() -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/user/original-clients.md");
    fs::read_to_string(path).unwrap().split_once(HEADING).unwrap().1.to_owned()
}

/// Texts in backticks in the last column of a row.
fn row(what: &str) -> Vec<String> {
    let table = table();
    let line = table.lines().find(|line| line.starts_with(&format!("| {what} |")));
    let line = line.unwrap_or_else(|| panic!("the migration table has no row {what:?}"));
    let ours = line.trim_end_matches('|').rsplit('|').next().unwrap();
    ours.split('`').skip(1).step_by(2).map(ToOwned::to_owned).collect()
}

fn rows() -> usize {
    table().lines().skip(2).take_while(|line| line.starts_with('|')).count()
}

/// Replacements for the values in the table: a directory, the ports 5555 and 5556, and the join code.
struct Place {
    dir: tempfile::TempDir,
    ports: [u16; 2],
    code: String,
}

impl Place {
    fn new() -> Self {
        let port = || harness::ports::free_address().port();
        Self { dir: tempfile::tempdir().unwrap(), ports: [port(), port()], code: String::new() }
    }

    fn address(&self, place: usize) -> SocketAddr {
        ([127, 0, 0, 1], self.ports[place]).into()
    }

    fn here(&self, text: &str) -> String {
        let ports = text.replace("5555", &self.ports[0].to_string()).replace("5556", &self.ports[1].to_string());
        ports.replace("0.0.0.0", "127.0.0.1").replace("CODE", &self.code)
    }

    /// Converts a line of the table to a command.
    fn command(&self, line: &str) -> Command {
        let line = self.here(line);
        let words: Vec<&str> = line.split_whitespace().collect();
        let (program, rest) = match &words[..] {
            ["node", rest @ ..] => ("node", rest),
            ["cargo", "xtask", rest @ ..] => ("xtask", rest),
            _ => panic!("not one of our commands: {line}"),
        };
        let mut command = harness::cluster::program(program);
        command.args(rest).current_dir(self.dir.path()).stderr(Stdio::null());
        command
    }

    /// Starts a server and waits until it has printed how to add another one.
    fn serve(&mut self, line: &str) -> Running {
        // The join code is printed only to a terminal.
        let (screen, program) = terminal::open();
        let server = Running(self.command(line).stdout(program).spawn().unwrap());
        let mut output = BufReader::new(screen);
        loop {
            let mut line = String::new();
            assert_ne!(output.read_line(&mut line).unwrap(), 0, "it ended instead of serving");
            if let Some((_, code)) = line.split_once("--join-code ") {
                self.code = code.trim().to_owned();
            }
            if line.starts_with("The code works") {
                std::thread::spawn(move || std::io::copy(&mut output, &mut std::io::sink()));
                return server;
            }
        }
    }
}

#[test]
fn every_server_command_in_the_migration_table_works() {
    let mut place = Place::new();
    let mut first = place.serve(&row("start the first server")[0]);
    let mut second = place.serve(&row("add a replica")[0]);

    let status = row("show addresses");
    let shown = place.command(&status[0]).output().unwrap();
    let shown = String::from_utf8(shown.stdout).unwrap();
    for port in place.ports {
        assert!(shown.split_whitespace().any(|word| word == format!("127.0.0.1:{port}")), "{shown}");
    }

    // The legacy client reads host and port from a file of its own, and uses either protocol.
    let file = row("start the client");
    let value = |key: &str| {
        let line =
            file.iter().find_map(|line| line.strip_prefix(key)).unwrap_or_else(|| panic!("no {key} in {file:?}"));
        place.here(line.trim())
    };
    let address: SocketAddr = format!("{}:{}", value("host:"), value("port:")).parse().unwrap();
    assert_eq!(address, place.address(0));
    for codec in Codec::LEGACY {
        for (name, address) in [("one", address), ("two", place.address(1))] {
            let name = format!("{name}-{codec:?}");
            Client::connect(address, codec).unwrap().signup(&name).unwrap();
            Original::login(address, codec, &name).unwrap();
        }
    }
    // Two servers need each other even to stop cleanly, so the leader stops last.
    second.stop(Signal::TERM);
    first.stop(Signal::TERM);
}

#[test]
fn every_developer_command_in_the_migration_table_works() {
    let place = Place::new();
    // This test may itself be run by that command, so only its help is printed.
    let test = row("test");
    let help = place.command(&test[0]).arg("--help").output().unwrap();
    assert!(help.status.success() && String::from_utf8_lossy(&help.stdout).contains("FILTER"));
    // tests/bench runs the program behind this one.
    assert_eq!(row("benchmark")[0], "cargo xtask bench codec");
}

#[test]
fn every_migration_table_row_is_tested() {
    let tested = ["start the first server", "add a replica", "start the client", "test", "benchmark", "show addresses"];
    assert_eq!(rows(), tested.len());
    assert!(tested.iter().all(|what| !row(what).is_empty()));
}
