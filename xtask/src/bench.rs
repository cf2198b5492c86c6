//! `cargo xtask bench`: builds the benchmark and the programs under test in release mode, and runs it.

use anyhow::Result;

use crate::cargo::{ForwardedArgs, build_binary, run_tool};
use crate::system::{DESKTOP, SCREEN};

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    if args.args.first().is_some_and(|what| what == "client" || what == "all") {
        DESKTOP.require()?;
        SCREEN.require()?;
        build_binary("client-fltk", true)?;
    }
    run_tool("bench", true, &args.args)
}
