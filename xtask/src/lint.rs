//! `cargo xtask lint`: the static checks, cheapest first.

use std::process::Command;

use anyhow::Result;

use crate::cargo::{cargo, in_workspace};
use crate::set_up::{BARE_METAL, boards, rustup_add, tool};
use crate::steps::{heading, step};
use crate::system::DESKTOP;
use crate::{firmware, size, tidy, web};

const CARGO_DENY: &str = "0.22.2";
const CARGO_INSTA: &str = "1.49.0";

pub(crate) fn run() -> Result<()> {
    heading("set-up");
    boards()?;
    for component in ["rustfmt", "clippy"] {
        rustup_add("component", component, |installed| installed.starts_with(component))?;
    }
    let _early_check = web::lint_early()?;
    DESKTOP.require()?;

    step("format", cargo().args(["fmt", "--all", "--check"]))?;
    heading("tidy");
    tidy::run()?;
    step("clippy", cargo().args(["clippy", "--workspace", "--all-targets", "--locked", "--", "--deny", "warnings"]))?;
    let doc = ["doc", "--workspace", "--no-deps", "--document-private-items", "--locked"];
    step("documentation", cargo().args(doc).env("RUSTDOCFLAGS", "--deny warnings"))?;
    microcontrollers()?;
    let mut insta = in_workspace(Command::new(tool("cargo-insta", CARGO_INSTA, &["--version"])?));
    step("unreferenced goldens", insta.args(["test", "--package", "snapshots", "--check"]))?;
    web::lint()?;
    dependencies()
}

fn microcontrollers() -> Result<()> {
    let bare = ["build", "--package", "wire", "--no-default-features", "--locked", "--target", BARE_METAL];
    step("wire without std or an allocator", cargo().args(bare))?;
    step("wire without std", cargo().args(bare).args(["--features", "alloc"]))?;
    heading("size on microcontrollers");
    size::run(&size::Args::default())?;
    firmware::lint()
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
