//! `cargo xtask chaos`: builds and runs the chaos tests, which inject random faults into a cluster.

use anyhow::Result;

use crate::cargo::{ForwardedArgs, Profile, run_tool};

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    let (ours, theirs): (Vec<_>, Vec<_>) = args.args.iter().partition(|arg| *arg == "--release");
    let profile = if ours.is_empty() { Profile::Test } else { Profile::Release };
    run_tool("chaos", profile, theirs)
}
