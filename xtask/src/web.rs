//! `cargo xtask web`: builds the browser client, which is a workspace of its own in `client-fltk/web`. Also its lints and its
//! tests in real browsers.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, ensure};
use rig::child::die_with_parent;

use crate::cargo::{Background, DENY_WARNINGS, Profile, build_binary, cargo, files_in, root, target_dir};
use crate::po;
use crate::set_up::{add_target, npm_packages, try_conda};
use crate::steps::step;
use crate::system::{BROWSERS, DESKTOP, ESBUILD, EVERYDAY_BROWSERS, SCREEN};

/// The target of the browser client.
pub(crate) const WASM: &str = "wasm32-unknown-unknown";

/// Manifest of its workspace, relative to the root.
pub(crate) const MANIFEST: &str = "client-fltk/web/Cargo.toml";

/// Adds the test suite of the stores to the module, so that a browser test can run it on IndexedDB.
const TEST_FEATURES: [&str; 1] = ["--features=web-worker/store-suite"];

/// Ends the name of each test file.
const TEST_SUFFIX: &str = ".test.js";

/// Test files that run at once. They often wait for timeouts, but each has a browser and up to three nodes.
const TEST_CONCURRENCY: &str = "--test-concurrency=2";

/// The test files of the suite `browser`. All others belong to `browser-extended`.
const EVERYDAY_TESTS: [&str; 9] =
    ["conversation", "firefox", "input", "interop", "messaging", "releases", "storage", "tabs", "workday"];

/// How the page is built.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PageProfile {
    /// Without optimisation, merging or compression, for loopback.
    Quick,
    /// As it is shipped.
    Release,
}

impl PageProfile {
    /// Installs what the build needs.
    ///
    /// # Errors
    /// When something is missing and cannot be installed.
    pub(crate) fn require_tools(self) -> Result<()> {
        if self == Self::Release {
            ESBUILD.require()?;
        }
        add_target(WASM)
    }
}

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Optimise and compress it, as for a package
    #[arg(long)]
    release: bool,
    /// Then run the browser tests: all of them, or the files in tests/web whose names contain one of these texts.
    /// Those of the compressed bundle need --release
    #[arg(long, value_name = "FILTER", num_args = 0..)]
    test: Option<Vec<String>>,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let profile = if args.release { PageProfile::Release } else { PageProfile::Quick };
    let Some(filters) = &args.test else { return build(profile, &[]) };
    prepare_tests()?;
    test(profile, filters)
}

/// Directory of the built page, for `node --web-files`.
pub(crate) fn files() -> PathBuf {
    target_dir().join("web")
}

/// Target directory of the WebAssembly module. Cargo locks a directory during a build, so with one of its own the module
/// can be built at the same time as the server.
fn module_target_dir() -> PathBuf {
    target_dir().join("web-module")
}

/// A cargo command for the workspace of the browser client, which ends with this process.
fn cargo_web(subcommand: &str, target_dir: &Path) -> Command {
    let mut command = cargo();
    command.args([subcommand, "--locked", "--manifest-path", MANIFEST, "--target-dir"]).arg(target_dir);
    die_with_parent(&mut command);
    command
}

/// A cargo command for the crates that run in the browser.
fn cargo_module(subcommand: &str) -> Command {
    let mut command = cargo_web(subcommand, &module_target_dir());
    command.args(["--package", "web", "--package", "web-worker", "--target", WASM]);
    command
}

/// A cargo command for the bundler, which runs on this machine.
fn cargo_bundler(subcommand: &str, profile: PageProfile) -> Command {
    let mut command = cargo_web(subcommand, &target_dir());
    command.args(["--package", "bundle"]);
    if profile == PageProfile::Release {
        command.arg("--features=release");
    }
    command
}

/// The command that compiles the WebAssembly module.
pub(crate) fn build_module(profile: PageProfile) -> Command {
    let mut command = cargo_module("build");
    if profile == PageProfile::Release {
        command.arg("--release");
    }
    command
}

/// The command that compiles the bundler.
pub(crate) fn build_bundler(profile: PageProfile) -> Command {
    cargo_bundler("build", profile)
}

/// The command that turns the compiled module and the assets into [`files`].
pub(crate) fn run_bundler(profile: PageProfile) -> Command {
    let profile_dir = match profile {
        PageProfile::Quick => "debug",
        PageProfile::Release => "release",
    };
    let module = module_target_dir().join(WASM).join(profile_dir).join("web.wasm");
    let mut command = cargo_bundler("run", profile);
    command.arg("--").arg(module).arg("client-fltk/web/assets").arg(files());
    command
}

/// Builds the page into [`files`]. `features` are further arguments of cargo.
///
/// # Errors
/// When a tool cannot be installed, or the build fails.
pub(crate) fn build(profile: PageProfile, features: &[&str]) -> Result<()> {
    profile.require_tools()?;
    let _bundler = Background::start(&build_bundler(profile));
    step("browser client", build_module(profile).args(features))?;
    step("bundle", &mut run_bundler(profile))
}

/// Starts the longest part of [`run_tests`] in the background.
pub(crate) fn build_early() -> Background {
    Background::start(build_module(PageProfile::Release).args(TEST_FEATURES))
}

/// Checks the code that the main workspace's checks do not see. That includes `client-core` as it is built for browsers.
pub(crate) fn lint() -> Result<()> {
    add_target(WASM)?;
    step("format of the browser client", cargo().args(["fmt", "--all", "--check", "--manifest-path", MANIFEST]))?;
    step("clippy on the browser client", cargo_module("clippy").args(TEST_FEATURES).arg(DENY_WARNINGS))?;
    step("clippy on its bundler", cargo_bundler("clippy", PageProfile::Release).arg(DENY_WARNINGS))
}

/// Checks the documentation of the crates that run in the browser.
pub(crate) fn lint_documentation() -> Result<()> {
    let mut doc = cargo_module("doc");
    doc.args(TEST_FEATURES).args(["--no-deps", "--document-private-items"]).env("RUSTDOCFLAGS", "--deny warnings");
    step("documentation of the browser client", &mut doc)
}

fn tests_dir() -> PathBuf {
    root().join("tests/web")
}

/// Installs the npm packages of its tests and benchmarks.
///
/// # Errors
/// When Node.js is missing or too old, as that of Debian is, or when npm fails.
pub(crate) fn install_packages() -> Result<()> {
    npm_packages(&tests_dir())
}

/// Installs what the suite `browser` needs. One of its tests chats with the desktop client.
pub(crate) fn prepare_everyday_tests() -> Result<()> {
    [EVERYDAY_BROWSERS, DESKTOP, SCREEN].iter().try_for_each(|needs| needs.require())?;
    PageProfile::Quick.require_tools()?;
    install_packages()
}

/// Installs what any of the tests needs.
pub(crate) fn prepare_tests() -> Result<()> {
    BROWSERS.require()?;
    PageProfile::Release.require_tools()?;
    // Debian 12 has no ntfy.
    try_conda("ntfy");
    prepare_everyday_tests()
}

/// Runs the test files whose names contain one of the `filters`, or all. Call [`prepare_tests`] first.
fn test(profile: PageProfile, filters: &[String]) -> Result<()> {
    let matches = |name: &str| {
        let file_name = format!("{name}{TEST_SUFFIX}");
        filters.is_empty() || filters.iter().any(|filter| file_name.contains(filter))
    };
    let tests = test_files(|name| matches(name) && (profile == PageProfile::Release || name != "bundle"))?;
    ensure!(!tests.is_empty(), "no test file in tests/web has such a name, or it needs --release");
    run_tests(profile, &tests)
}

/// Runs the suite `browser`. Call [`prepare_everyday_tests`] first.
pub(crate) fn test_everyday(profile: PageProfile) -> Result<()> {
    let tests = test_files(|name| EVERYDAY_TESTS.contains(&name))?;
    ensure!(tests.len() == EVERYDAY_TESTS.len(), "tests/web lacks one of {EVERYDAY_TESTS:?}");
    run_tests(profile, &tests)
}

/// Runs the suite `browser-extended`. Call [`prepare_tests`] first.
pub(crate) fn test_extended() -> Result<()> {
    run_tests(PageProfile::Release, &test_files(|name| !EVERYDAY_TESTS.contains(&name))?)
}

/// The files `NAME.test.js` for whose NAME `is_wanted` returns true.
fn test_files(is_wanted: impl Fn(&str) -> bool) -> Result<Vec<PathBuf>> {
    let mut files = files_in(&tests_dir())?;
    files.retain(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        name.strip_suffix(TEST_SUFFIX).is_some_and(&is_wanted)
    });
    Ok(files)
}

/// Builds the page and the programs, and runs these test files.
pub(crate) fn run_tests(profile: PageProfile, tests: &[PathBuf]) -> Result<()> {
    for program in ["node", "chat", "client-fltk"] {
        build_binary(program, Profile::Test)?;
    }
    step("clock faults", cargo().args(["build", "--package", "clockfaults", Profile::Test.flag()]))?;
    po::write_pseudo_languages()?;
    build(profile, &TEST_FEATURES)?;
    // This `node` is Node.js.
    step("browser tests", Command::new("node").args(["--test", "--test-reporter=spec", TEST_CONCURRENCY]).args(tests))
}
