//! Runs subprocesses. In a long command each is a step, which prints its title and duration.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use rig::wait::now;

/// Prints the title of a step.
pub(crate) fn heading(name: &str) {
    println!("\n== {name}");
}

/// Runs a command as one step, and shows its output.
pub(crate) fn step(name: &str, command: &mut Command) -> Result<()> {
    heading(name);
    let started = now();
    let status = command.status().with_context(|| format!("cannot run {}", line(command)))?;
    ensure!(status.success(), "{name} failed ({status}): {}", line(command));
    println!("   {:.1} s", started.elapsed().as_secs_f32());
    Ok(())
}

/// Runs a command, and shows its output. `name` stands for it in errors.
pub(crate) fn run(name: &str, command: &mut Command) -> Result<()> {
    let status = command.status().with_context(|| format!("cannot run {name}"))?;
    ensure!(status.success(), "{name} failed ({status})");
    Ok(())
}

/// Runs a command, and returns its standard output. If it fails, the error contains all that it printed.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let output = command.output().with_context(|| format!("cannot run {}", line(command)))?;
    ensure!(
        output.status.success(),
        "{} failed ({}): {}{}",
        line(command),
        output.status,
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Command line of a command, as a person would type it.
fn line(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or(command.get_program());
    let words = std::iter::once(program).chain(command.get_args());
    words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
}
