//! `cargo xtask release`: builds every file that is published with a release. The release workflow only runs this command,
//! and uploads the result (docs/releasing.md).

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum as _;
use rig::firmware::{self, ESP32C3, MICROBIT};

use crate::cargo::{VERSION, empty_directory, files_in, root, target_dir};
use crate::dist::{self, CHECKSUMS};
use crate::notices::{self, Program};
use crate::processor::Processor;
use crate::set_up::{BOT_PACKAGE, add_board_target, python};
use crate::steps::{heading, step};
use crate::system::{FLASH_IMAGE, IMAGE_BUILDER, PYTHON};
use crate::{docs, image};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// The tag that is released, such as v1.2.3. It must match the version, which the changelog must have dated
    #[arg(long)]
    tag: Option<String>,
}

/// Builds the files into `target/dist/release`. With a tag, also writes the release notes to `target/dist/notes.md`.
///
/// # Errors
/// When the tag does not match, a tool is missing, or a build fails.
pub(crate) fn run(args: &Args) -> Result<()> {
    let dist = root().join("target/dist");
    let out = dist.join("release");
    empty_directory(&out)?;
    if let Some(tag) = &args.tag {
        let changelog = fs::read_to_string(root().join("CHANGELOG.md"))?;
        fs::write(dist.join("notes.md"), release_notes(tag, VERSION, &changelog)?)?;
    }

    // The packages take an hour, so everything that is quick gets its chance to fail first.
    IMAGE_BUILDER.require()?;
    wheel(&out)?;
    board_images(&out)?;
    site(&out)?;
    for &processor in Processor::value_variants() {
        let packages = dist::build_all(processor)?;
        for file in files_in(&packages)?.iter().filter(|file| !file.ends_with(CHECKSUMS)) {
            fs::copy(file, out.join(file.strip_prefix(&packages)?))?;
        }
        image::save(processor, &release_file(&out, &format!("container-{}.tar", processor.name())))?;
    }
    heading("release");
    dist::write_checksums(&out)
}

/// The changelog's section about `version`.
fn release_notes<'c>(tag: &str, version: &str, changelog: &'c str) -> Result<&'c str> {
    ensure!(tag.strip_prefix('v') == Some(version), "the tag is {tag}, but Cargo.toml has the version {version}");
    let heading = format!("{version} - ");
    let section = changelog.split("\n## ").find(|section| section.starts_with(&heading));
    let section = section.with_context(|| format!("CHANGELOG.md has no heading \"## {heading}DATE\""))?;
    let (_date, notes) = section.split_once('\n').unwrap_or_default();
    Ok(notes.trim())
}

fn release_file(out: &Path, name: &str) -> PathBuf {
    out.join(format!("samira-{VERSION}-{name}"))
}

/// Builds the Python package for bots.
fn wheel(out: &Path) -> Result<()> {
    PYTHON.require()?;
    let mut pip = Command::new(python(&["pip"])?);
    pip.args(["-m", "pip", "wheel", "--quiet", "--disable-pip-version-check", "--no-deps", BOT_PACKAGE]);
    step("Python wheel", pip.arg("--wheel-dir").arg(out).current_dir(root()))?;
    let expected = release_file(out, "py3-none-any.whl");
    ensure!(expected.exists(), "{BOT_PACKAGE}/pyproject.toml must have the version {VERSION}");
    Ok(())
}

/// Builds the programs for real boards. They contain no key.
fn board_images(out: &Path) -> Result<()> {
    heading("boards");
    add_board_target(ESP32C3)?;
    fs::copy(firmware::build_esp32c3()?, release_file(out, "sensor-esp32c3.elf"))?;
    add_board_target(MICROBIT)?;
    FLASH_IMAGE.require()?;
    firmware::build_microbit()?;
    fs::write(release_file(out, "microbit.bin"), firmware::microbit_without_settings()?)?;

    let programs = [
        Program { manifest: "wire/firmware/wifi/Cargo.toml", package: "sensor-esp32c3", target: ESP32C3 },
        Program { manifest: "wire/firmware/Cargo.toml", package: "samira-microbit", target: MICROBIT },
    ];
    notices::write(&programs, &release_file(out, "firmware-notices.txt"))
}

/// Builds the documentation as a site that needs no server.
fn site(out: &Path) -> Result<()> {
    docs::run()?;
    let mut tar = Command::new("tar");
    tar.args(["--owner=0", "--group=0", &format!("--transform=s/^html/samira-{VERSION}-docs/"), "-czf"]);
    step(
        "archive of the site",
        tar.arg(release_file(out, "docs.tar.gz")).arg("html").current_dir(target_dir().join("book")),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHANGELOG: &str = "# Changelog\n\n## Unreleased\n\n- c\n\n## 1.1.0 - 2027-02-01\n\n### New\n\n- b\n\n## 1.0.0 - 2027-01-01\n\n- a\n";

    #[test]
    fn notes_are_the_section_of_the_tagged_version() {
        assert_eq!(release_notes("v1.1.0", "1.1.0", CHANGELOG).unwrap(), "### New\n\n- b");
        assert_eq!(release_notes("v1.0.0", "1.0.0", CHANGELOG).unwrap(), "- a");
    }

    #[test]
    fn rejects_a_tag_of_another_version_and_an_undated_changelog() {
        assert!(release_notes("v1.0.0", "1.1.0", CHANGELOG).is_err());
        assert!(release_notes("v1.2.0", "1.2.0", CHANGELOG).is_err());
    }
}
