//! An example for boards that was built for this machine, and keeps its flash in a file.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use tempfile::TempDir;

use crate::{Running, usage, wait_until};

/// A board that is switched on or off. Its console is shown if the test fails.
pub struct Program {
    process: Option<Running>,
    directory: TempDir,
    /// Bytes of the console that [`Program::wait_printed`] has passed.
    seen: usize,
}

impl Default for Program {
    fn default() -> Self {
        Self { process: None, directory: tempfile::tempdir().expect("a directory"), seen: 0 }
    }
}

impl Program {
    /// Path of a file in the program's working directory.
    pub fn file(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Cuts the power if it is on, and starts the program.
    pub fn switch_on(&mut self, command: &mut Command) {
        self.switch_off();
        self.skip_printed();
        let console = File::options().create(true).append(true).open(self.file("console.txt")).expect("a console");
        command.current_dir(self.directory.path()).stdin(Stdio::piped());
        command.stderr(console.try_clone().expect("a free file")).stdout(console);
        self.process = Some(Running(rig::child::spawn(command).expect("the program starts")));
    }

    /// Cuts the power, whatever the board is doing.
    pub fn switch_off(&mut self) {
        self.process = None;
    }

    /// Sends an empty line, which stands for a press of the button.
    pub fn press(&mut self) {
        self.type_line("");
    }

    /// Sends a line to the program's standard input.
    pub fn type_line(&mut self, line: &str) {
        let input = self.process.as_mut().and_then(|process| process.0.stdin.as_mut()).expect("the board is on");
        writeln!(input, "{line}").expect("the board reads its input");
    }

    /// CPU time that the program has used since it was switched on.
    pub fn cpu_time(&self) -> Duration {
        usage::cpu_time(self.process.as_ref().expect("the board is on").0.id())
    }

    /// Everything that the board has printed since it was made.
    pub fn printed(&self) -> String {
        fs::read_to_string(self.file("console.txt")).unwrap_or_default()
    }

    /// Lets [`Program::wait_printed`] ignore what was printed so far.
    pub fn skip_printed(&mut self) {
        self.seen = self.printed().len();
    }

    /// Waits until the board prints this text, after the last one that was waited for.
    pub fn wait_printed(&mut self, text: &str) {
        wait_until(text, || {
            let found = self.printed()[self.seen..].find(text);
            self.seen += found.map_or(0, |start| start + text.len());
            found.is_some()
        });
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        if thread::panicking() {
            println!("console of the board:\n{}", self.printed());
        }
    }
}
