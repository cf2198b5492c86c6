//! `cargo xtask bench`: builds the benchmark and the programs under test in release mode, and runs it.

use anyhow::Result;

use crate::cargo::{ForwardedArgs, build_binary, run_tool};
use crate::set_up::python_in;
use crate::system::{BROWSERS, DESKTOP, SCREEN};
use crate::web::{self, Profile};

/// The baseline of `bench day`. It has its own environment, so that it cannot change the packages of the tests.
const SYNAPSE_PACKAGES: [&str; 2] = ["matrix-synapse==1.163.2", "psycopg2-binary==2.9.13"];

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
    let mentions = |word: &str| args.args.iter().any(|arg| arg.to_string_lossy().contains(word));
    let wants_synapse = includes("day") && !mentions("--quick") && (!mentions("--only") || mentions("synapse"));
    if wants_synapse && let Err(error) = python_in("synapse", &SYNAPSE_PACKAGES) {
        println!("cannot install Synapse: {error:#}");
    }
    run_tool("bench", true, &args.args)
}
