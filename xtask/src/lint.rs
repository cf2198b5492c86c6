//! `cargo xtask lint`: the static checks, cheapest first.

mod javascript;
mod python;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use crate::cargo::{DENY_WARNINGS, cargo, files_in, in_workspace, root};
use crate::set_up::{BARE_METAL, add_board_target, add_component, add_target, installed_tool, python, tool};
use crate::steps::{step, timed};
use crate::system::{DESKTOP, GETTEXT};
use crate::{docs, firmware, po, size, test, tidy, web};

const CARGO_DENY: &str = "0.22.3";

/// The spell checker, whose makers publish it as a Python package.
const TYPOS: &str = "typos==1.54.1";

/// Its C compiler comes with the headers of macOS.
const ZIG: &str = "ziglang==0.17.1";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also check advisories, rustdoc, the package of wire, the firmware, macOS and Windows. This takes three times as long
    #[arg(long)]
    all: bool,
    /// Check only JavaScript and Python
    #[arg(long, conflicts_with = "all")]
    scripts: bool,
    /// Only install the tools
    #[arg(long, conflicts_with_all = ["all", "scripts"])]
    prepare: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    let python = python::Linters::install()?;
    let javascript = javascript::Linters::install()?;
    let check_scripts = || python.run().and_then(|()| javascript.run());
    if args.scripts {
        return check_scripts();
    }
    install_rust_tools()?;
    let typos = install_typos()?;
    if args.prepare {
        return Ok(());
    }

    step("format", cargo().args(["fmt", "--all", "--check"]))?;
    if Command::new("actionlint").arg("--version").output().is_ok() {
        let workflows = files_in(&root().join(".github/workflows"))?;
        step("workflows", in_workspace(Command::new("actionlint")).args(workflows))?;
    } else {
        println!("   the workflows are not checked, because actionlint is not installed");
    }
    timed("tidy", || tidy::run().and_then(|()| test::check_features_are_shared()))?;
    timed("links", docs::lint)?;
    step("spelling", &mut in_workspace(Command::new(typos)))?;
    check_scripts()?;
    po::run(&["--check"])?;
    step("clippy", cargo().args(["clippy", "--workspace", "--all-targets", "--locked", DENY_WARNINGS]))?;
    firmware::wire_without_std()?;
    web::lint()?;
    dependencies(args)?;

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

/// Installs what the checks of Rust code need, apart from those of `--all`.
fn install_rust_tools() -> Result<()> {
    for component in ["rustfmt", "clippy"] {
        add_component(component)?;
    }
    add_target(web::WASM)?;
    add_board_target(BARE_METAL)?;
    DESKTOP.require()?;
    GETTEXT.require()
}

/// Installs the spell checker, and returns its path. `typos.toml` lists its exceptions.
fn install_typos() -> Result<PathBuf> {
    Ok(python(&[TYPOS])?.with_file_name("typos"))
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
fn dependencies(args: &Args) -> Result<()> {
    if args.all {
        let program = tool("cargo-deny", CARGO_DENY, &["--version"])?;
        licences(&program)?;
        return advisories(&program);
    }
    // Compiling it takes two minutes of CPU time, and conda-forge has only an old version.
    let Some(program) = installed_tool("cargo-deny", CARGO_DENY, &["--version"]) else {
        println!(
            "   the licences are not checked, because cargo-deny {CARGO_DENY} is not installed; --all installs it"
        );
        return Ok(());
    };
    licences(&program)
}

fn licences(program: &Path) -> Result<()> {
    deny_check(program, "licences, bans and sources", &["--hide-inclusion-graph", "bans", "licenses", "sources"])
}

/// A new advisory fails a commit that has passed before, so this check is not for every push.
fn advisories(program: &Path) -> Result<()> {
    // The advisory database is on GitHub, and the machine may be offline.
    match step("advisory database", deny(program).args(["fetch", "db"])) {
        Ok(()) => deny_check(program, "advisories", &["advisories"]),
        Err(error) => {
            println!("   advisories not checked: {error:#}");
            Ok(())
        }
    }
}

/// Runs `cargo deny check` on both workspaces.
fn deny_check(program: &Path, title: &str, args: &[&str]) -> Result<()> {
    step(title, deny(program).arg("check").args(args))?;
    let mut browser = deny(program);
    browser.args(["--manifest-path", web::MANIFEST, "--target", web::WASM, "check"]);
    step(&format!("{title} of the browser client"), browser.args(args))
}

fn deny(program: &Path) -> Command {
    let mut deny = in_workspace(Command::new(program));
    deny.args(["--workspace", "--all-features"]);
    deny
}
