//! `cargo xtask lint`: the static checks, cheapest first.

use std::process::Command;

use anyhow::Result;

use crate::cargo::{cargo, in_workspace};
use crate::set_up::{BARE_METAL, boards, rustup_add, tool};
use crate::steps::{heading, step};
use crate::system::DESKTOP;
use crate::{firmware, size, tidy};

const CARGO_DENY: &str = "0.22.2";
const CARGO_INSTA: &str = "1.49.0";
/// The target of the browser client.
const WASM: &str = "wasm32-unknown-unknown";

pub(crate) fn run() -> Result<()> {
    heading("set-up");
    boards()?;
    for component in ["rustfmt", "clippy"] {
        rustup_add("component", component, |installed| installed.starts_with(component))?;
    }
    rustup_add("target", WASM, |installed| installed == WASM)?;
    DESKTOP.require()?;

    step("format", cargo().args(["fmt", "--all", "--check"]))?;
    heading("tidy");
    tidy::run()?;
    step("clippy", cargo().args(["clippy", "--workspace", "--all-targets", "--locked", "--", "--deny", "warnings"]))?;
    let doc = ["doc", "--workspace", "--no-deps", "--document-private-items", "--locked"];
    step("documentation", cargo().args(doc).env("RUSTDOCFLAGS", "--deny warnings"))?;
    step(
        "client core for browsers",
        cargo().args(["check", "--package", "client-core", "--locked", "--target", WASM]),
    )?;
    microcontrollers()?;
    let mut insta = in_workspace(Command::new(tool("cargo-insta", CARGO_INSTA, &["--version"])?));
    step("unreferenced goldens", insta.args(["test", "--package", "snapshots", "--check"]))?;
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

/// Checks the dependencies against `deny.toml`.
fn dependencies() -> Result<()> {
    let program = tool("cargo-deny", CARGO_DENY, &["--version"])?;
    let deny = |title, what: &[&str]| {
        step(title, in_workspace(Command::new(&program)).args(["--workspace", "--all-features"]).args(what))
    };
    deny("licences, bans and sources", &["check", "--hide-inclusion-graph", "bans", "licenses", "sources"])?;
    // The advisory database is on GitHub, and the machine may be offline.
    match deny("advisory database", &["fetch", "db"]) {
        Ok(()) => deny("advisories", &["check", "advisories"]),
        Err(error) => {
            println!("   advisories not checked: {error:#}");
            Ok(())
        }
    }
}
