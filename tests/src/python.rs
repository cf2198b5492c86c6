//! Runs the Python clients in tests/python.

use std::process::Command;

use crate::cluster::run_to_end;

/// Root directory of the project.
pub const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The command that runs a program of tests/python in the root directory.
pub fn program(interpreter: impl AsRef<std::ffi::OsStr>, name: &str, args: &[&str]) -> Command {
    let mut command = Command::new(interpreter);
    // `-B` keeps Python from writing compiled files into the source tree.
    command.arg("-B").arg(format!("{ROOT}/tests/python/{name}")).args(args).current_dir(ROOT);
    command
}

/// Runs a program to its end and prints its output.
///
/// # Panics
/// When the program cannot be run, or ends with an error.
pub fn run(name: &str, command: &mut Command) {
    let output = run_to_end(command);
    let (printed, why) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{name} ended with {}:\n{printed}{why}", output.status);
    println!("{printed}");
}
