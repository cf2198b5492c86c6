//! `cargo xtask image`: the files of the container image, for `node/dist/container/Dockerfile`.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result};

use crate::cargo::root;
use crate::processor::Processor;
use crate::steps::step;
use crate::system::{BROWSERS, PODMAN};
use crate::web;

/// The roots for outbound HTTPS, relative to the root directory.
const CA_BUNDLE: &str = "etc/ssl/certs/ca-certificates.crt";

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Directory for the files [default: target/dist/image]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Then build the image with podman, and run the Compose file and the StatefulSet's pods. This needs root
    #[arg(long, conflicts_with = "out")]
    test: bool,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    if args.test {
        PODMAN.require().and_then(|()| BROWSERS.require()).and_then(|()| web::install_packages())?;
    }
    let processor = Processor::host()?;
    let dist = root().join("target/dist");
    let programs = processor.build_server()?;
    let out = args.out.clone().unwrap_or_else(|| dist.join("image"));
    for directory in ["root/usr/bin", "root/etc/ssl/certs", "state/samira"] {
        fs::create_dir_all(out.join(directory))?;
    }
    processor.strip(&programs.join("node"), &out.join("root/usr/bin/samira-node"))?;
    fs::copy(format!("/{CA_BUNDLE}"), out.join("root").join(CA_BUNDLE)).context("install ca-certificates")?;
    if args.test {
        step(
            "containers",
            Command::new("node").arg("--test-reporter=spec").args([root().join("tests/web/image.js"), dist]),
        )?;
    }
    Ok(())
}
