//! Runs each Rust test in a process of its own, with a timeout, from one queue for all crates.
//!
//! cargo-nextest does the same, but a fresh machine would have to compile it first. With the threads of `cargo test`,
//! the children of one test would briefly inherit the sockets and file locks of the others.

use std::fs::{self, File};
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use clap::ValueEnum;
use rig::child::die_with_parent;
use rig::wait::{now, wait_for};

use super::suite::Suite;
use crate::cargo::{Profile, artifacts, root, target_dir};
use crate::steps::output;

const TIMEOUT: Duration = Duration::from_secs(600);

/// Duration from which a test is listed although it has passed.
const SLOW: Duration = Duration::from_secs(20);

/// Further environment variables.
pub(crate) type Env<'a> = &'a [(&'a str, &'a str)];

#[derive(Clone)]
pub(super) struct Test {
    /// Path of the function in its program.
    pub(super) name: String,
    suite: Suite,
    package: String,
    directory: PathBuf,
    program: PathBuf,
}

/// Directory for the output of the tests of this run.
pub(super) fn scratch_dir() -> PathBuf {
    target_dir().join(format!("tmp/tests-{}", std::process::id()))
}

/// File in which insta lists the goldens that it has compared.
pub(super) fn compared_goldens() -> PathBuf {
    scratch_dir().join("goldens")
}

/// Builds the tests and the programs that they start with this `cargo build`, and lists the tests.
pub(super) fn build(mut cargo: Command) -> Result<Vec<Test>> {
    let mut tests = Vec::new();
    for artifact in artifacts(cargo.args(["--lib", "--bins", "--tests", Profile::Test.flag()]))? {
        let Some(program) = artifact.executable.filter(|_| artifact.profile.test) else { continue };
        let package = package_name(&artifact.package_id);
        let directory = artifact.manifest_path.with_file_name("");
        for (name, suite) in list(&program)? {
            let suite = suite.unwrap_or(Suite::of_crate(package));
            tests.push(Test {
                name,
                suite,
                package: package.into(),
                directory: directory.clone(),
                program: program.clone(),
            });
        }
    }
    // The end-to-end tests are the slow ones, and must not be left for the end.
    tests.sort_by_key(|test| (test.package != "tests", test.program.clone()));
    Ok(tests)
}

/// The name in a package id, which is `URL#NAME@VERSION`, or `URL/NAME#VERSION` (`cargo help pkgid`).
fn package_name(id: &str) -> &str {
    id.rsplit(['@', '#', '/']).nth(1).unwrap_or(id)
}

/// The tests of a program, each with the suite that it names.
fn list(program: &Path) -> Result<Vec<(String, Option<Suite>)>> {
    // With `--bench` the program runs no test. Unlike `--list`, it prints the reasons for `#[ignore]`.
    parse_list(&output(Command::new(program).args(["--bench", "--format=pretty", "--color=never"]))?)
}

fn parse_list(printed: &str) -> Result<Vec<(String, Option<Suite>)>> {
    let tests = printed.lines().filter_map(|line| line.strip_prefix("test ")?.split_once(' '));
    let parse = |(name, rest): (&str, &str)| {
        let suite = rest.split_once("ignored, ").map(|(_, reason)| Suite::from_str(reason, false)).transpose();
        Ok((
            name.to_owned(),
            suite.map_err(|_| anyhow!("{name}: the reason for #[ignore] must be the name of a suite"))?,
        ))
    };
    tests.filter(|(name, _)| *name != "result:").map(parse).collect()
}

/// Runs tests as a part of `suite`, and prints the output of those that fail.
pub(super) fn run(tests: &[&Test], suite: Suite, env: Env<'_>) -> Vec<Result<()>> {
    let suite_env = &suite.env();
    let next = &AtomicUsize::new(0);
    let (sender, results) = mpsc::channel();
    thread::scope(|scope| {
        for (job, sender) in vec![sender; suite.jobs()].into_iter().enumerate() {
            scope.spawn(move || {
                while let Some(test) = tests.get(next.fetch_add(1, Ordering::Relaxed)) {
                    let result = test.run(&scratch_dir().join(job.to_string()), env, suite_env);
                    _ = sender.send(result.with_context(|| format!("{} {}", test.package, test.name)));
                }
            });
        }
        let count = |(done, result)| {
            if io::stderr().is_terminal() {
                eprint!("   {done} of {}\r", tests.len());
            }
            result
        };
        (1..).zip(results).map(count).collect()
    })
}

impl Test {
    /// Whether `suite` runs this test.
    pub(super) fn is_in(&self, suite: Suite) -> bool {
        if suite != Suite::FreshSeeds {
            return self.suite == suite;
        }
        // A program's list does not say which tests are property tests, so all unit tests run again. The end-to-end tests
        // are too slow for that.
        self.suite == Suite::Core && (self.package != "tests" || self.name.contains("random"))
    }

    /// Output goes to the file `log`, because a leaked child would keep a pipe open.
    fn run(&self, log: &Path, env: Env<'_>, suite_env: &[(&str, String)]) -> Result<()> {
        let Self { package, name, suite, .. } = self;
        let file = File::create(log)?;
        let mut command = Command::new(&self.program);
        command.args([name, "--exact", "--include-ignored", "--nocapture"]).current_dir(&self.directory);
        command.envs(env.iter().copied()).env("INSTA_UPDATE", "no").env("INSTA_WORKSPACE_ROOT", root());
        command.env("INSTA_SNAPSHOT_REFERENCES_FILE", compared_goldens()).envs(suite_env.iter().cloned());
        die_with_parent(command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file));
        let started = now();
        let mut child = command.spawn()?;
        let status = wait_for(TIMEOUT, || child.try_wait().transpose()).transpose()?;
        let printed = String::from_utf8_lossy_owned(fs::read(log)?);
        fs::remove_file(log)?;
        let problem = match status {
            Some(status) if status.success() && printed.contains(" 1 passed;") => {
                if started.elapsed() >= SLOW {
                    println!("   passed after {:.0?}: {package} {name}", started.elapsed());
                }
                return Ok(());
            }
            Some(status) => status.to_string(),
            None => child.kill().and_then(|()| child.wait()).map(|_| format!("timed out after {TIMEOUT:?}"))?,
        };
        println!("   FAILED {package} {name}\n{printed}");
        let variables: String = suite_env.iter().map(|(variable, value)| format!("{variable}={value} ")).collect();
        bail!("{problem}\n         to repeat it: {variables}cargo xtask test --suite {suite} {name}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_every_test_of_a_real_program_with_its_suite() {
        let program = std::env::current_exe().unwrap();
        let listed = list(&program).unwrap();
        assert_eq!(
            listed.len(),
            output(Command::new(program).args(["--list", "--format=terse"])).unwrap().lines().count()
        );
        assert!(listed.contains(&("mutants::tests::every_mutant_patch_applies".into(), Some(Suite::Simulator))));
        assert!(listed.contains(&(thread::current().name().unwrap().into(), None)));
    }

    #[test]
    fn ignored_test_outside_of_any_suite_is_an_error() {
        assert!(parse_list("test a::b ... ignored, too slow").is_err());
    }

    #[test]
    fn finds_the_name_in_both_forms_of_a_package_id() {
        assert_eq!(package_name("path+file:///a@b/tests/dos#0.1.0"), "dos");
        assert_eq!(package_name("path+file:///a@b/proto/generate#proto-generate@0.1.0"), "proto-generate");
    }
}
