//! `cargo xtask lint`: the static checks, cheapest first.

use std::process::Command;

use anyhow::Result;

use crate::cargo::{DENY_WARNINGS, cargo, files_in, in_workspace, root};
use crate::set_up::{BOT_PACKAGE, add_component, add_target, python, tool};
use crate::steps::{heading, step, timed};
use crate::system::DESKTOP;
use crate::{docs, firmware, po, size, test, tidy, web};

/// A version that conda-forge has, so that CI need not compile it.
const CARGO_DENY: &str = "0.19.0";

/// The spell checker, whose makers publish it as a Python package.
const TYPOS: &str = "typos==1.54.1";

/// Its C compiler comes with the headers of macOS.
const ZIG: &str = "ziglang==0.17.1";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also check rustdoc, the package of wire, the firmware, macOS and Windows. This takes three times as long
    #[arg(long)]
    all: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    heading("set-up");
    for component in ["rustfmt", "clippy"] {
        add_component(component)?;
    }
    DESKTOP.require()?;

    step("format", cargo().args(["fmt", "--all", "--check"]))?;
    if Command::new("actionlint").arg("--version").output().is_ok() {
        let workflows = files_in(&root().join(".github/workflows"))?;
        step("workflows", in_workspace(Command::new("actionlint")).args(workflows))?;
    } else {
        println!("   the workflows are not checked, because actionlint is not installed");
    }
    heading("tidy");
    tidy::run()?;
    test::check_features_are_shared()?;
    heading("links");
    docs::lint()?;
    spelling()?;
    po::run(&["--check"])?;
    bot_package()?;
    step("clippy", cargo().args(["clippy", "--workspace", "--all-targets", "--locked", DENY_WARNINGS]))?;
    firmware::wire_without_std()?;
    web::lint()?;
    dependencies()?;

    if args.all {
        documentation()?;
        wire_package()?;
        timed("size on microcontrollers", || size::run(&size::Args::default()))?;
        firmware::lint()?;
        macos()?;
        windows()?;
    }
    Ok(())
}

/// Checks code and documentation for known misspellings. `typos.toml` lists the exceptions.
fn spelling() -> Result<()> {
    let typos = python(&[TYPOS])?.with_file_name("typos");
    step("spelling", &mut in_workspace(Command::new(typos)))
}

fn bot_package() -> Result<()> {
    // The package runs on Python 3.9, for which mypy 2 cannot check.
    let interpreter = python(&["ruff==0.17.9", "mypy==1.20.2"])?;
    // The tests install the package's extras in the same environment. Their code is not valid in Python 3.9.
    let mypy = "mypy --strict --python-version=3.9 --no-site-packages --cache-dir=/dev/null";
    for check in ["ruff format --check --no-cache", "ruff check --no-cache", mypy] {
        step(check, in_workspace(Command::new(&interpreter)).arg("-m").args(check.split(' ')).arg(BOT_PACKAGE))?;
    }
    Ok(())
}

fn documentation() -> Result<()> {
    let doc = ["doc", "--workspace", "--no-deps", "--document-private-items", "--locked"];
    step("documentation", cargo().args(doc).env("RUSTDOCFLAGS", "--deny warnings"))?;
    web::lint_documentation()
}

/// Checks that `wire` could be published, and that the example on its front page compiles.
fn wire_package() -> Result<()> {
    let wire = ["--package", "samira-wire", "--locked", "--features", "embassy,rooms"];
    step("front page of wire", cargo().args(["test", "--doc"]).args(wire))?;
    step("package of wire", cargo().args(["package", "--allow-dirty"]).args(wire))
}

/// Checks that what `cargo xtask cluster` builds, and the clients, compile for macOS.
fn macos() -> Result<()> {
    const TARGET: &str = "aarch64-apple-darwin";
    add_target(TARGET)?;
    let zig = format!("{} -m ziglang", python(&[ZIG])?.display());
    let mut check = cargo();
    check.args(["check", "--locked", "--workspace", "--bin=node", "--bin=chat", "--bin=xtask", "--target", TARGET]);
    without_fltk(check.arg("--bin=client-fltk"), TARGET);
    // With this, mac-notification-sys skips its Objective-C, which needs Apple's headers.
    check.env("DOCS_RS", "1");
    // The last target on the command line counts, and zig does not know the spelling of the `cc` crate.
    check.env(format!("CC_{TARGET}"), format!("{zig} cc")).env(format!("AR_{TARGET}"), format!("{zig} ar"));
    step("macOS", check.env(format!("CFLAGS_{TARGET}"), "--target=aarch64-macos -O0 -g0 -fno-sanitize=undefined"))
}

/// Runs clippy on the clients for Windows.
fn windows() -> Result<()> {
    let mut clippy = crate::windows::cargo_for("clippy")?;
    step("Windows", without_fltk(&mut clippy, crate::windows::TARGET).arg(DENY_WARNINGS))
}

/// Skips the build of FLTK's C++, which a type check does not need.
fn without_fltk<'c>(cargo: &'c mut Command, target: &str) -> &'c mut Command {
    cargo.arg(format!("--config=target.{target}.cfltk.rustc-link-lib=[]"))
}

/// Checks the dependencies of both workspaces against `deny.toml`.
fn dependencies() -> Result<()> {
    let program = tool("cargo-deny", CARGO_DENY, &["--version"])?;
    let deny = || {
        let mut deny = in_workspace(Command::new(&program));
        deny.args(["--workspace", "--all-features"]);
        deny
    };
    let check = |title: &str, what: &[&str]| {
        step(title, deny().arg("check").args(what))?;
        let mut browser = deny();
        browser.args(["--manifest-path", web::MANIFEST, "--target", web::WASM, "check"]);
        step(&format!("{title} of the browser client"), browser.args(what))
    };
    check("licences, bans and sources", &["--hide-inclusion-graph", "bans", "licenses", "sources"])?;
    // The advisory database is on GitHub, and the machine may be offline.
    match step("advisory database", deny().args(["fetch", "db"])) {
        Ok(()) => check("advisories", &["advisories"]),
        Err(error) => {
            println!("   advisories not checked: {error:#}");
            Ok(())
        }
    }
}
