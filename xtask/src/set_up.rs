//! Programs and packages that the tests need, and their installation.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::cargo::{cargo, root, target_dir};
use crate::steps::{output, step};
use crate::system::{BOARDS, PYTHON};

/// The microcontroller that `wire` is built for: a Cortex-M4F, without an operating system.
pub(crate) const BARE_METAL: &str = "thumbv7em-none-eabihf";

/// The oldest Node.js that runs the browser tests and the checks of JavaScript.
const NODE_JS: &str = "26";

/// Packages that the tests with clients in Python import.
pub(crate) const GRPC_PACKAGES: [&str; 4] =
    ["grpcio==1.86.1", "grpcio-tools==1.86.1", "grpcio-health-checking==1.86.1", "grpcio-reflection==1.86.1"];

/// The optional dependencies of the Python package for bots.
pub(crate) const BOT_EXTRAS: [&str; 2] = ["mcp==2.4.1", "pillow==13.1.0"];

/// The Python package for bots. pip builds and installs a directory again each time.
pub(crate) const BOT_PACKAGE: &str = "./client-fltk/python";

/// Installs the targets, tools and emulator for microcontrollers.
pub(crate) fn boards() -> Result<()> {
    for (target, _) in rig::firmware::TARGETS {
        add_board_target(target)?;
    }
    add_component("llvm-tools")?;
    BOARDS.require()
}

/// Returns the path of a cargo tool. One on the search path is used if it is at least this version; otherwise this version
/// is installed below `target/tools`. `ask` holds the arguments that make the tool print its version.
pub(crate) fn tool(name: &str, version: &str, ask: &[&str]) -> Result<PathBuf> {
    if let Some(program) = installed_tool(name, version, ask) {
        return Ok(program);
    }
    let mut install = cargo();
    install.args(["install", name, "--locked", "--force", "--version"]).arg(format!("={version}"));
    // Without optimisation the tool is built faster, and it runs only a few times.
    install.arg("--debug").arg("--root").arg(tools_dir());
    step(&format!("{name} {version}"), &mut install)?;
    Ok(tools_dir().join("bin").join(name))
}

/// Like [`tool`], but installs nothing.
pub(crate) fn installed_tool(name: &str, version: &str, ask: &[&str]) -> Option<PathBuf> {
    let candidates = [PathBuf::from(name), tools_dir().join("bin").join(name)];
    candidates.into_iter().find(|program| is_at_least(program, version, ask))
}

fn tools_dir() -> PathBuf {
    target_dir().join("tools")
}

/// Whether a program is installed in this version or a later one.
pub(crate) fn is_at_least(program: &Path, version: &str, ask: &[&str]) -> bool {
    let answer = Command::new(program).args(ask).output().map(|output| output.stdout).unwrap_or_default();
    version_in(&String::from_utf8_lossy(&answer)) >= version_in(version)
}

/// The first word of the form `1.2.3` or `v1.2.3` in a text, as numbers.
fn version_in(text: &str) -> Option<Vec<u32>> {
    text.split_whitespace()
        .find_map(|word| word.trim_start_matches('v').split('.').map(|part| part.parse().ok()).collect())
}

/// Installs packages in the Python environment `target/python`, unless they are there, and returns its interpreter.
///
/// # Errors
/// When Python is missing, or a package cannot be installed.
pub(crate) fn python(packages: &[&str]) -> Result<PathBuf> {
    python_in("python", packages)
}

/// Like [`python`], for the environment in another directory below `target`.
pub(crate) fn python_in(directory: &str, packages: &[&str]) -> Result<PathBuf> {
    let home = target_dir().join(directory);
    let interpreter = home.join("bin/python");
    if !(interpreter.exists() && home.join("bin/pip").exists()) {
        PYTHON.require()?;
        step("Python", Command::new("python3").args(["-m", "venv", "--clear"]).arg(&home))?;
    }
    pip_install(&interpreter, packages)?;
    Ok(interpreter)
}

/// Installs packages in the environment of this interpreter.
pub(crate) fn pip_install(interpreter: &Path, packages: &[&str]) -> Result<()> {
    // Compiling a package would take longer than the tests are worth.
    let mut install = Command::new(interpreter);
    install.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:"]);
    step("Python packages", install.args(packages).current_dir(root()))
}

/// Installs the packages of the `package-lock.json` in a directory.
///
/// # Errors
/// When Node.js is missing or too old, as that of Debian is, or when npm fails.
pub(crate) fn npm_packages(directory: &Path) -> Result<()> {
    ensure!(
        is_at_least(Path::new("node"), NODE_JS, &["--version"]),
        "this command needs Node.js {NODE_JS} or later as `node` on the PATH: https://nodejs.org"
    );
    let mut install = Command::new("npm");
    install.args(["ci", "--prefer-offline", "--no-audit", "--no-fund"]).current_dir(directory);
    step("npm packages", &mut install)
}

/// Installs a program of conda-forge as `target/NAME/bin/NAME`, if this machine has conda. Otherwise the test that needs the
/// program says how to provide it.
pub(crate) fn try_conda(name: &str) {
    try_conda_in(name, name, name);
}

/// Installs one version of a program of conda-forge in `target/NAME-VERSION`. Returns its path, unless that fails.
pub(crate) fn try_conda_version(name: &str, version: &str) -> Option<PathBuf> {
    try_conda_in(&format!("{name}-{version}"), &format!("{name}={version}"), name)
}

fn try_conda_in(directory: &str, package: &str, name: &str) -> Option<PathBuf> {
    let prefix = target_dir().join(directory);
    let program = prefix.join("bin").join(name);
    for conda in ["micromamba", "conda"].into_iter().filter(|_| !program.exists()) {
        let mut create = Command::new(conda);
        create.args(["create", "--yes", "--quiet", "--channel", "conda-forge", package, "--prefix"]).arg(&prefix);
        let _ = create.status();
    }
    program.exists().then_some(program)
}

/// Installs a target with rustup, unless it is installed already.
pub(crate) fn add_target(name: &str) -> Result<()> {
    rustup_add("target", name, |installed| installed == name)
}

/// Installs the target of a microcontroller. If rustup does not offer it, this installs the source from which
/// [`rig::firmware::cross_compile`] builds its libraries.
pub(crate) fn add_board_target(name: &str) -> Result<()> {
    let offered = output(Command::new("rustup").args(["target", "list"]).current_dir(root()));
    let is_missing = offered.is_ok_and(|list| !list.split_whitespace().any(|target| target == name));
    if is_missing { add_component("rust-src") } else { add_target(name) }
}

/// Like [`add_target`], for a component. rustup lists those with the host's name appended.
pub(crate) fn add_component(name: &str) -> Result<()> {
    rustup_add("component", name, |installed| installed.starts_with(name))
}

fn rustup_add(kind: &str, name: &str, is_it: impl Fn(&str) -> bool) -> Result<()> {
    let listed = Command::new("rustup").args([kind, "list", "--installed"]).current_dir(root()).output();
    let listed = listed.with_context(|| format!("rustup is needed to have the {kind} {name}: https://rustup.rs"))?;
    if String::from_utf8_lossy(&listed.stdout).lines().any(|line| is_it(line.trim())) {
        return Ok(());
    }
    step(&format!("{kind} {name}"), Command::new("rustup").args([kind, "add", name]).current_dir(root()))
}
