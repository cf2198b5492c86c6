//! The licences of the libraries in a packaged program. Most of them require that their text goes with every copy.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::Deserialize;

use crate::cargo::{cargo, files_in, root};
use crate::steps::output;
use crate::web;

/// Name of the file in a package.
pub(crate) const FILE: &str = "THIRD-PARTY-NOTICES.txt";

/// Samira's own licences, in the root of the repository.
const OWN_LICENCES: [&str; 2] = ["LICENSE-MIT", "LICENSE-APACHE"];

/// Beginnings of the names of licence files, in upper case.
const LICENCE_FILES: [&str; 4] = ["LICENSE", "LICENCE", "COPYING", "NOTICE"];

/// The licence of the C library in the static programs. Debian installs it with the compiler for them.
const MUSL_LICENCE: &str = "/usr/share/doc/musl/copyright";

const INTRODUCTION: &str = "Samira contains the libraries below, and Rust's standard library (MIT OR Apache-2.0).\n\
    The source of each is at https://crates.io/crates/NAME.\n";

/// A program that is shipped.
#[derive(Clone, Copy)]
pub(crate) struct Program<'a> {
    /// The manifest of its workspace, relative to the root.
    pub(crate) manifest: &'a str,
    pub(crate) package: &'a str,
    pub(crate) target: &'a str,
}

impl<'a> Program<'a> {
    /// The browser client, which the server embeds.
    pub(crate) const PAGE: Self = Self { manifest: web::MANIFEST, package: "web", target: web::WASM };

    /// A program of the main workspace.
    pub(crate) fn new(package: &'a str, target: &'a str) -> Self {
        Self { manifest: "Cargo.toml", package, target }
    }

    /// The crates from a registry that are linked into it.
    fn libraries(self) -> Result<Vec<Library>> {
        let mut tree = cargo();
        tree.args(["tree", "--locked", "--manifest-path", self.manifest, "--package", self.package]);
        tree.args(["--target", self.target, "--edges=normal,no-proc-macro", "--prefix=none", "--no-dedupe"]);
        let linked = output(&mut tree)?;
        let linked = BTreeSet::from_iter(linked.lines());

        let mut metadata = cargo();
        metadata.args(["metadata", "--locked", "--format-version=1", "--manifest-path", self.manifest]);
        let metadata = output(metadata.args(["--filter-platform", self.target]))?;
        let mut libraries = serde_json::from_str::<Metadata>(&metadata)?.packages;
        // The lines of our own crates go on with a path, and so do not match.
        libraries.retain(|library| linked.contains(library.title().as_str()));
        Ok(libraries)
    }
}

/// The output of `cargo metadata`.
#[derive(Deserialize)]
struct Metadata {
    packages: Vec<Library>,
}

#[derive(Deserialize, PartialEq, Eq, PartialOrd, Ord)]
struct Library {
    name: String,
    version: String,
    /// An SPDX expression.
    license: Option<String>,
    manifest_path: PathBuf,
}

impl Library {
    /// Its name and version, as `cargo tree` prints them.
    fn title(&self) -> String {
        format!("{} v{}", self.name, self.version)
    }
}

/// Writes a file that lists the libraries of these programs, and then has each of their licence texts once.
///
/// # Errors
/// When cargo cannot list the libraries, or a file cannot be read or written.
pub(crate) fn write(programs: &[Program<'_>], to: &Path) -> Result<()> {
    let mut libraries = BTreeSet::new();
    for program in programs {
        libraries.extend(program.libraries()?);
    }

    let mut notices = format!("{INTRODUCTION}\n");
    let mut users_by_text = BTreeMap::<String, BTreeSet<String>>::new();
    for library in &libraries {
        writeln!(notices, "{}: {}", library.title(), library.license.as_deref().unwrap_or("see below"))?;
        for text in licence_texts(&library.manifest_path.with_file_name(""))? {
            users_by_text.entry(text).or_default().insert(library.title());
        }
    }
    if programs.iter().any(|program| program.target.ends_with("-musl")) {
        let text = fs::read_to_string(MUSL_LICENCE).with_context(|| format!("cannot read {MUSL_LICENCE}"))?;
        users_by_text.entry(text).or_default().insert("musl libc".to_owned());
    }

    for (text, users) in users_by_text {
        writeln!(notices, "\n======== {}\n\n{text}", Vec::from_iter(users).join(", "))?;
    }
    fs::write(to, notices).with_context(|| format!("cannot write {}", to.display()))
}

/// Puts Samira's licences and the notices for these programs into a directory.
///
/// # Errors
/// As for [`write()`].
pub(crate) fn write_with_own_licences(programs: &[Program<'_>], directory: &Path) -> Result<()> {
    for licence in OWN_LICENCES {
        // Windows opens a file by its extension.
        fs::copy(root().join(licence), directory.join(licence).with_extension("txt"))?;
    }
    write(programs, &directory.join(FILE))
}

/// The licence files in a crate. Those of the C libraries that it bundles are in subdirectories.
fn licence_texts(directory: &Path) -> Result<Vec<String>> {
    let mut texts = Vec::new();
    for path in files_in(directory)? {
        let name = path.file_name().unwrap_or_default().to_string_lossy().to_uppercase();
        if path.is_dir() {
            texts.extend(licence_texts(&path)?);
        } else if LICENCE_FILES.iter().any(|beginning| name.starts_with(beginning)) {
            texts.push(String::from_utf8_lossy(&fs::read(path)?).trim().to_owned());
        }
    }
    Ok(texts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::set_up::BOT_PACKAGE;

    // A wheel can contain only files from the directory of its package.
    #[test]
    fn python_package_has_copies_of_the_licences() {
        for licence in OWN_LICENCES {
            let copy = fs::read(root().join(BOT_PACKAGE).join(licence)).unwrap();
            assert!(copy == fs::read(root().join(licence)).unwrap(), "copy {licence} to {BOT_PACKAGE}");
        }
    }

    // `cargo metadata` downloads every crate of the workspace, which the suite `core` does not need.
    #[test]
    #[ignore = "third-party"]
    fn notices_have_the_licences_of_linked_libraries_only() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join(FILE);
        write(&[Program::new("chat", "host-tuple")], &file).unwrap();

        let notices = fs::read_to_string(file).unwrap();
        assert!(notices.contains("Brian Smith"), "the licence of ring is missing");
        for absent in ["serde_derive v", "proptest v", "samira-wire v"] {
            assert!(!notices.contains(absent), "{absent}");
        }
    }
}
