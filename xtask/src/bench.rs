//! `cargo xtask bench`: builds the benchmark and the programs under test in release mode, and runs it.

use anyhow::Result;

use crate::cargo::{ForwardedArgs, build_binary, run_tool};
use crate::system::{BROWSERS, DESKTOP, SCREEN};
use crate::web::{self, Profile};

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    let includes = |name: &str| args.args.first().is_some_and(|what| what == name || what == "all");
    if includes("client") {
        DESKTOP.require()?;
        SCREEN.require()?;
        build_binary("client-fltk", true)?;
        build_binary("chat", true)?;
    }
    if includes("web") || includes("sign-in") {
        BROWSERS.require()?;
        web::build(Profile::Release, &[])?;
        web::install_packages()?;
    }
    run_tool("bench", true, &args.args)
}
