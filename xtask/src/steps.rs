//! Runs subprocesses. In a long command each is a step, which prints its title and duration.

use std::path::Path;
use std::process::Command;
use std::time::Instant;
use std::{fmt, fs};

use anyhow::{Context, Result, ensure};
use rig::wait::now;

/// Prints the title of a step.
pub(crate) fn heading(name: &str) {
    println!("\n== {name}");
}

/// Displays the time since its start, and the CPU time of the child processes that have ended since.
pub(crate) struct Stopwatch {
    started: Instant,
    cpu_s: Option<f64>,
}

impl Stopwatch {
    pub(crate) fn start() -> Self {
        Self { started: now(), cpu_s: children_cpu_s() }
    }
}

impl fmt::Display for Stopwatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1} s", self.started.elapsed().as_secs_f32())?;
        children_cpu_s().zip(self.cpu_s).map_or(Ok(()), |(now, then)| write!(f, ", {:.1} s of CPU time", now - then))
    }
}

/// `cutime` and `cstime` of `proc_pid_stat(5)`. Only Linux has them.
fn children_cpu_s() -> Option<f64> {
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    let fields = stat.rsplit_once(") ")?.1.split(' ').skip(13).take(2);
    let ticks: f64 = fields.map(|field| field.parse::<f64>().ok()).sum::<Option<_>>()?;
    Some(ticks / rustix::param::clock_ticks_per_second() as f64)
}

/// Does some work as one step.
pub(crate) fn timed<T>(name: &str, work: impl FnOnce() -> T) -> T {
    heading(name);
    let stopwatch = Stopwatch::start();
    let result = work();
    println!("   {stopwatch}");
    result
}

/// Runs a command as one step, and shows its output.
pub(crate) fn step(name: &str, command: &mut Command) -> Result<()> {
    let status = timed(name, || command.status()).with_context(|| format!("cannot run {}", line(command)))?;
    ensure!(status.success(), "{name} failed ({status}): {}", line(command));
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
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

/// Command line of a command, as a person would type it.
fn line(command: &Command) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or(command.get_program());
    let words = std::iter::once(program).chain(command.get_args());
    words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
}
