//! Helpers to run cargo and locate the repository's directories.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};
pub(crate) use rig::paths::{root, target_dir};
use serde::Deserialize;

use crate::steps::{output, run};

/// The version of the workspace.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Makes a build fail on a warning of rustc, of clippy, or of Cargo itself, which reports unused dependencies.
pub(crate) const DENY_WARNINGS: &str = "--config=build.warnings='deny'";

/// A command for the cargo that runs xtask, in the root of the workspace.
pub(crate) fn cargo() -> Command {
    in_workspace(Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into())))
}

/// Prepares cargo, or a tool that calls it, to run in the root of the workspace.
pub(crate) fn in_workspace(mut command: Command) -> Command {
    command.current_dir(root());
    // With huge pages in its allocator, rustc is about 8 % faster.
    command.env("MALLOC_CONF", "thp:always,metadata_thp:always");
    // Cargo sets these variables for the package xtask. Some build scripts watch them, and would run again whenever
    // cargo is called in the other way.
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| OF_A_PACKAGE.iter().any(|prefix| name.starts_with(prefix))) {
            command.env_remove(name);
        }
    }
    command
}

/// The program of `cargo` with its arguments, in the root of the workspace, under `nice`. It ends with this process.
pub(crate) fn at_lowest_priority(cargo: &Command) -> Command {
    let mut nice = in_workspace(Command::new("nice"));
    nice.args(["-n", "19"]).arg(cargo.get_program()).args(cargo.get_args());
    rig::child::die_with_parent(&mut nice);
    nice
}

/// A cargo command that runs at the lowest priority until it is dropped, to use the CPU time that other steps leave idle.
/// Its errors are ignored: the same command in the foreground waits for cargo's lock, and then reports them.
pub(crate) struct Background(Option<Child>);

impl Background {
    pub(crate) fn start(cargo: &Command) -> Background {
        Background(at_lowest_priority(cargo).stderr(Stdio::null()).spawn().ok())
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        if let Some(cargo) = &mut self.0 {
            // An error means that it has ended already.
            let _ = cargo.kill().and_then(|()| cargo.wait());
        }
    }
}

/// Prefixes of the variables that cargo sets for the package it runs.
const OF_A_PACKAGE: [&str; 4] = ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_BIN_", "OUT_DIR"];

/// Makes an empty directory, in place of the one that is there.
pub(crate) fn empty_directory(path: &Path) -> Result<()> {
    if path.exists() {
        fs::remove_dir_all(path).with_context(|| format!("cannot remove {}", path.display()))?;
    }
    fs::create_dir_all(path).with_context(|| format!("cannot create {}", path.display()))
}

/// Paths of the files in a directory, sorted.
pub(crate) fn files_in(directory: &Path) -> Result<Vec<PathBuf>> {
    let entries = fs::read_dir(directory).with_context(|| format!("cannot read {}", directory.display()))?;
    let mut files = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    files.sort();
    Ok(files)
}

/// Copies the files of the project. Those that are equal already keep their times, so cargo does not build them again.
///
/// # Errors
/// When the project is no clone of the repository, or a file cannot be written.
pub(crate) fn copy_sources(from: &Path, to: &Path) -> Result<()> {
    let mut git = Command::new("git");
    git.current_dir(root()).args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
    let names = output(&mut git)?;

    // A file that has since been moved must go, or `x.rs` would clash with a new `x/mod.rs`.
    let list = to.join("copied-files");
    for name in fs::read_to_string(&list).unwrap_or_default().split_terminator('\0') {
        if !root().join(name).exists() && to.join(name).exists() {
            fs::remove_file(to.join(name))?;
        }
    }

    for name in names.split_terminator('\0') {
        let Ok(content) = fs::read(from.join(name)) else { continue };
        let copy = to.join(name);
        if fs::read(&copy).ok().as_ref() != Some(&content) {
            fs::create_dir_all(copy.parent().expect("a file is in a directory"))?;
            fs::write(&copy, content).with_context(|| format!("cannot write {}", copy.display()))?;
        }
    }
    Ok(fs::write(list, names)?)
}

/// A profile of the workspace's `Cargo.toml`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Profile {
    /// The quickest to build.
    Dev,
    /// Optimises the crates in which tests spend their time.
    Test,
    Release,
}

impl Profile {
    /// The argument that makes cargo use it.
    pub(crate) fn flag(self) -> &'static str {
        match self {
            Self::Dev => "--profile=dev",
            Self::Test => "--profile=test",
            Self::Release => "--profile=release",
        }
    }
}

/// Builds one program, and returns its path.
///
/// # Errors
/// When the build fails. The compiler has then printed the reason.
pub(crate) fn build_binary(binary: &str, profile: Profile) -> Result<PathBuf> {
    let mut command = cargo();
    // `--workspace` gives the dependencies the same features as in the tests. Otherwise many would be built again.
    command.args(["build", "--workspace", "--bin", binary, profile.flag()]);
    if profile == Profile::Release {
        command.arg("--features=node-base/test-switches");
    }
    built(&mut command, binary)
}

/// Runs a `cargo build`, and returns the path of this program.
pub(crate) fn built(command: &mut Command, binary: &str) -> Result<PathBuf> {
    let mut programs = artifacts(command)?.into_iter().filter_map(|artifact| artifact.executable);
    programs.find(|path| path.ends_with(binary)).with_context(|| format!("cargo built no {binary}"))
}

/// A `compiler-artifact` message of cargo.
#[derive(Deserialize)]
pub(crate) struct Artifact {
    pub(crate) package_id: String,
    pub(crate) manifest_path: PathBuf,
    pub(crate) profile: ArtifactProfile,
    pub(crate) executable: Option<PathBuf>,
}

#[derive(Deserialize)]
pub(crate) struct ArtifactProfile {
    pub(crate) test: bool,
}

/// Runs a `cargo build`, and returns what it has built or found up to date.
pub(crate) fn artifacts(command: &mut Command) -> Result<Vec<Artifact>> {
    command.arg("--message-format=json-render-diagnostics");
    let output = command.stderr(Stdio::inherit()).output().context("cannot run cargo")?;
    ensure!(output.status.success(), "the build failed");
    Ok(str::from_utf8(&output.stdout)?.lines().filter_map(|line| serde_json::from_str(line).ok()).collect())
}

// Arguments for a program that answers `--help` by itself.
#[derive(clap::Args)]
#[command(disable_help_flag = true)]
pub(crate) struct ForwardedArgs {
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(crate) args: Vec<OsString>,
}

/// Builds the server, the fault libraries and a tool from `tests/`, and runs the tool with these arguments.
///
/// # Errors
/// When a build fails, or the program ends with an error.
pub(crate) fn run_tool<A: AsRef<OsStr>>(
    program: &str,
    profile: Profile,
    args: impl IntoIterator<Item = A>,
) -> Result<()> {
    let mut needed = cargo();
    needed.args(["build", "--package", "diskfaults", "--package", "clockfaults", profile.flag()]);
    run("cargo build", &mut needed)?;
    build_binary("node", profile)?;
    run(program, Command::new(build_binary(program, profile)?).args(args))
}
