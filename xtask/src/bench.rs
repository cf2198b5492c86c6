//! `cargo xtask bench`: builds the measuring program and the measured ones with optimisation, and runs the first.

use anyhow::Result;

use crate::cargo::{Handed, build_binary, hand_over};
use crate::system::{DESKTOP, SCREEN};

pub(crate) fn run(args: &Handed) -> Result<()> {
    if args.args.first().is_some_and(|what| what == "client" || what == "all") {
        DESKTOP.require()?;
        SCREEN.require()?;
        build_binary("client-fltk", true)?;
    }
    hand_over("bench", true, &args.args)
}
