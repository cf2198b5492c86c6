//! `cargo xtask chaos`: builds the program that causes random faults in a cluster, and runs it.

use anyhow::Result;

use crate::cargo::{ForwardedArgs, run_tool};

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    let (ours, theirs): (Vec<_>, Vec<_>) = args.args.iter().partition(|arg| *arg == "--release");
    run_tool("chaos", !ours.is_empty(), theirs)
}
