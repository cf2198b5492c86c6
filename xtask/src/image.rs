//! `cargo xtask image`: the files of the container image, for `node/dist/container/Dockerfile`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};

use crate::cargo::{VERSION, empty_directory, root};
use crate::notices::{self, Program};
use crate::processor::Processor;
use crate::steps::step;
use crate::system::{BROWSERS, IMAGE_BUILDER, PODMAN};
use crate::web;

/// The roots for outbound HTTPS, relative to the root directory.
const CA_BUNDLE: &str = "etc/ssl/certs/ca-certificates.crt";

/// The directory of the licences, below that of the staged files.
const LICENCES: &str = "root/usr/share/doc/samira";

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
    let dist = root().join("target/dist");
    let programs = stage(Processor::host()?, &args.out.clone().unwrap_or_else(|| dist.join("image")))?;
    if args.test {
        let mut test = Command::new("node");
        test.arg("--test-reporter=spec").args([root().join("tests/web/image.js"), dist]);
        // The test needs `chat`, which was built with the server.
        step("containers", test.env("SAMIRA_TEST_PROGRAMS", programs))?;
    }
    Ok(())
}

/// Builds the server, and puts the files of the image into `out`. Returns the directory of the built programs.
fn stage(processor: Processor, out: &Path) -> Result<PathBuf> {
    let programs = processor.build_server()?;
    for directory in ["root/usr/bin", "root/etc/ssl/certs", LICENCES, "state/samira"] {
        fs::create_dir_all(out.join(directory))?;
    }
    processor.strip(&programs.join("node"), &out.join("root/usr/bin/samira-node"))?;
    fs::copy(format!("/{CA_BUNDLE}"), out.join("root").join(CA_BUNDLE)).context("install ca-certificates")?;

    let target = processor.static_target();
    notices::write_with_own_licences(&[Program::new("node", &target), Program::PAGE], &out.join(LICENCES))?;
    Ok(programs)
}

/// Builds the image, and saves it for `docker load` in the file `archive`, to whose name gzip appends ".gz".
///
/// # Errors
/// When buildah is missing, or a build fails.
pub(crate) fn save(processor: Processor, archive: &Path) -> Result<()> {
    IMAGE_BUILDER.require()?;
    let work = root().join("target/dist/buildah");
    empty_directory(&work)?;
    let context = work.join("context");
    stage(processor, &context.join("image"))?;

    // Docker shows this name as samira:VERSION, which the Compose file uses.
    let name = format!("docker.io/library/samira:{VERSION}");
    let mut build = buildah(&work);
    // Only Docker's format keeps the health check. The staged files replace the Dockerfile's first stage, which would
    // compile the server again.
    build.args(["build", "--quiet", "--format=docker", "--isolation=chroot", "--tag", &name]);
    build.args(["--arch", processor.debian_name(), "--build-context", &format!("build={}", context.display())]);
    step("container image", build.arg("--file").arg(root().join("node/dist/container/Dockerfile")).arg(&context))?;

    let destination = format!("docker-archive:{}:{name}", archive.display());
    step("archive of the image", buildah(&work).args(["push", "--quiet", &name, &destination]))?;
    step("gzip", Command::new("gzip").arg("--no-name").arg(archive))
}

/// A command of buildah with a storage of its own in `directory`. The driver vfs also works inside a container.
fn buildah(directory: &Path) -> Command {
    let mut command = Command::new("buildah");
    command.arg("--storage-driver=vfs");
    command.arg("--root").arg(directory.join("storage")).arg("--runroot").arg(directory.join("run"));
    command
}
