//! `cargo xtask chaos`: builds and runs the chaos tests, which inject random faults into a cluster.

use anyhow::Result;

use crate::cargo::{ForwardedArgs, run_tool};

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    let (ours, theirs): (Vec<_>, Vec<_>) = args.args.iter().partition(|arg| *arg == "--release");
    run_tool("chaos", !ours.is_empty(), theirs)
}
