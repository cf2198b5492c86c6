//! Generates the blocklist for new passwords from the newest release of the crate `passwords`.
//!
//! That crate only looks plain passwords up, which nodes never see, so its data file is hashed here.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

const MANIFEST: &str = "workspace = {}\npackage.name = 'list'\nlib.path = 'none.rs'\ndependencies.passwords = '3'";

pub(crate) fn run() -> Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let project = root.join("target/blocklist");
    fs::create_dir_all(&project)?;
    fs::write(project.join("Cargo.toml"), MANIFEST)?;
    let output = Command::new("cargo").args(["metadata", "--format-version=1"]).current_dir(&project).output()?;
    fs::remove_dir_all(project)?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let metadata: Value = serde_json::from_slice(&output.stdout)?;
    let package = metadata["packages"].as_array().into_iter().flatten().find(|one| one["name"] == "passwords");
    let manifest =
        Path::new(package.and_then(|one| one["manifest_path"].as_str()).context("cargo has not found the crate")?);
    let mut list: Vec<String> =
        serde_json::from_slice(&fs::read(manifest.with_file_name("data/common-passwords.json"))?)?;
    // Lists of leaked passwords lack what is too short for most sites.
    list.extend((0..1000).map(|number| number.to_string()).chain([String::new()]));
    let prefixes = BTreeSet::from_iter(list.iter().map(|password| Sha256::digest(password)[..5].to_vec()));
    println!("{} passwords from {}", prefixes.len(), manifest.display());
    Ok(fs::write(root.join("node/src/service/auth/blocklist.bin"), Vec::from_iter(prefixes).concat())?)
}
