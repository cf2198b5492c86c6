//! `cargo xtask bench`: builds the benchmark and the programs under test in release mode, and runs it.
//!
//! With `--packaged` as the first argument, the server is the static one that `cargo xtask dist` packages.

use std::ffi::OsString;
use std::process::Command;

use anyhow::Result;

use crate::cargo::{ForwardedArgs, Profile, build_binary, run_tool};
use crate::processor::Processor;
use crate::set_up::python_in;
use crate::steps;
use crate::system::{BROWSERS, DESKTOP, SCREEN};
use crate::web::{self, PageProfile};

/// The baseline of `bench day`. It has its own environment, so that it cannot change the packages of the tests.
const SYNAPSE_PACKAGES: [&str; 2] = ["matrix-synapse==1.167.1", "psycopg2-binary==2.9.13"];

pub(crate) fn run(args: &ForwardedArgs) -> Result<()> {
    if let Some((first, others)) = args.args.split_first()
        && first == "--packaged"
    {
        return run_packaged(others);
    }
    let includes = |name: &str| args.args.first().is_some_and(|what| what == name || what == "all");
    if includes("client") {
        DESKTOP.require()?;
        SCREEN.require()?;
        build_binary("client-fltk", Profile::Release)?;
        build_binary("chat", Profile::Release)?;
    }
    if includes("web") || includes("calls") || includes("sign-in") {
        BROWSERS.require()?;
        web::build(PageProfile::Release, &[])?;
        web::install_packages()?;
    }
    let mentions = |word: &str| args.args.iter().any(|arg| arg.to_string_lossy().contains(word));
    let wants_synapse = includes("day") && !mentions("--quick") && (!mentions("--only") || mentions("synapse"));
    if wants_synapse && let Err(error) = python_in("synapse", &SYNAPSE_PACKAGES) {
        println!("cannot install Synapse: {error:#}");
    }
    run_tool("bench", Profile::Release, &args.args)
}

/// Measures the static server of the packages. It cannot preload a library, so the benchmarks with slow disks do not work.
fn run_packaged(args: &[OsString]) -> Result<()> {
    let programs = Processor::host()?.build_server()?;
    let mut bench = Command::new(build_binary("bench", Profile::Release)?);
    steps::run("bench", bench.env("SAMIRA_TEST_PROGRAMS", programs).args(args))
}
