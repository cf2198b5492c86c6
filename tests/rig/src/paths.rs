//! Directories of the repository.

use std::path::{Path, PathBuf};

/// Root of the repository.
#[must_use]
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate lies in tests/rig")
}

/// Directory of everything that is built: `target`, or `CARGO_TARGET_DIR`.
#[must_use]
pub fn target_dir() -> PathBuf {
    root().join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Directory with the sources of the previous release. The suite `compatibility` builds them in its `target/debug`.
#[must_use]
pub fn previous_release() -> PathBuf {
    target_dir().join("previous-release")
}
