//! Programs and packages that the tests need, and their installation.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::cargo::{cargo, root};
use crate::steps::{heading, step};
use crate::system::{ACCESSIBILITY, BOARDS, DESKTOP, MACHINES, MONITORING, PYTHON, SCREEN, UNICODE};

/// The microcontroller that `wire` is built for: a Cortex-M4F, without an operating system.
pub(crate) const BARE_METAL: &str = "thumbv7em-none-eabihf";

/// Packages that the tests with clients in Python import.
const PYTHON_PACKAGES: [&str; 4] =
    ["grpcio==1.85.3", "grpcio-tools==1.85.1", "grpcio-health-checking==1.85.1", "grpcio-reflection==1.85.1"];

/// Python program that prints which of the given packages are installed, in the same form.
const PYTHON_VERSIONS: &str = "import sys, importlib.metadata as there\n\
    print(*(f'{name}=={there.version(name)}' for name in (want.split('==')[0] for want in sys.argv[1:])))";

/// Installs the system packages and Rust targets that the tests need.
pub(crate) fn set_up() -> Result<()> {
    heading("set-up");
    boards()?;
    DESKTOP.require()?;
    // If one of these is missing, the tests that need it are left out and print that.
    for needs in [&SCREEN, &ACCESSIBILITY, &MACHINES, &UNICODE, &MONITORING] {
        if let Some(missing) = needs.provide()? {
            println!("   {missing}");
        }
    }
    if let Err(missing) = python() {
        println!("   the tests with clients in Python are left out: {missing:#}");
    }
    Ok(())
}

/// Installs the targets, tools and emulator for microcontrollers.
pub(crate) fn boards() -> Result<()> {
    for (target, _) in rig::firmware::TARGETS {
        rustup_add("target", target, |installed| installed == target)?;
    }
    rustup_add("component", "llvm-tools", |installed| installed.starts_with("llvm-tools"))?;
    BOARDS.require()
}

/// Returns the path of a cargo tool. One on the search path is used if it is at least this version; otherwise this version
/// is installed below `target/tools`. `ask` holds the arguments that make the tool print its version.
pub(crate) fn tool(name: &str, version: &str, ask: &[&str]) -> Result<PathBuf> {
    let is_usable = |program: &Path| {
        let answer = Command::new(program).args(ask).output().map(|output| output.stdout).unwrap_or_default();
        version_in(&String::from_utf8_lossy(&answer)) >= version_in(version)
    };
    if is_usable(Path::new(name)) {
        return Ok(name.into());
    }
    let tools = root().join("target").join("tools");
    let program = tools.join("bin").join(name);
    if !is_usable(&program) {
        let mut install = cargo();
        install.args(["install", name, "--locked", "--force", "--version"]).arg(format!("={version}"));
        // Without optimisation the tool is built faster, and it runs only a few times.
        install.arg("--debug").arg("--root").arg(&tools);
        step(&format!("{name} {version}"), &mut install)?;
    }
    Ok(program)
}

/// The first word of the form `1.2.3` in a text, as numbers.
fn version_in(text: &str) -> Option<Vec<u32>> {
    text.split_whitespace().find_map(|word| word.split('.').map(|part| part.parse().ok()).collect())
}

/// Makes the Python environment in the directory where the tests look for it, unless it exists already.
///
/// # Errors
/// When Python is missing, or a package cannot be installed.
fn python() -> Result<()> {
    let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let home = root().join(target).join("python");
    let interpreter = home.join("bin").join("python");
    let versions = Command::new(&interpreter).args(["-c", PYTHON_VERSIONS]).args(PYTHON_PACKAGES).output();
    if versions.is_ok_and(|output| String::from_utf8_lossy(&output.stdout).trim() == PYTHON_PACKAGES.join(" ")) {
        return Ok(());
    }
    PYTHON.require()?;
    let made = step("Python", Command::new("python3").args(["-m", "venv", "--clear"]).arg(&home)).and_then(|()| {
        // Compiling a package would take longer than the tests are worth.
        let mut install = Command::new(&interpreter);
        install.args(["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--only-binary", ":all:"]);
        step("gRPC for Python", install.args(PYTHON_PACKAGES))
    });
    if made.is_err() {
        // The tests would take half an environment for a whole one. An error means that the directory was never made.
        let _ = std::fs::remove_dir_all(&home);
    }
    made
}

/// Installs a target or component with rustup, unless it is installed already.
pub(crate) fn rustup_add(kind: &str, name: &str, is_it: impl Fn(&str) -> bool) -> Result<()> {
    let listed = Command::new("rustup").args([kind, "list", "--installed"]).current_dir(root()).output();
    let listed = listed.with_context(|| format!("rustup is needed to have the {kind} {name}: https://rustup.rs"))?;
    if String::from_utf8_lossy(&listed.stdout).lines().any(|line| is_it(line.trim())) {
        return Ok(());
    }
    step(&format!("{kind} {name}"), Command::new("rustup").args([kind, "add", name]).current_dir(root()))
}
