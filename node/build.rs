//! Embeds the browser client in the server, if `SAMIRA_WEB_FILES` names the directory that `cargo xtask web` has written.
//!
//! The result is `web_files.rs`: a `&[(&str, &[u8])]` of relative paths and contents, sorted by path. Without the variable
//! it is empty, so that a change to the page does not rebuild the server.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

const VARIABLE: &str = "SAMIRA_WEB_FILES";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed={VARIABLE}");
    let mut entries = Vec::new();
    if let Some(root) = env::var_os(VARIABLE).filter(|root| !root.is_empty()).map(PathBuf::from) {
        // Cargo runs this in the package's directory, which a relative path would not mean. The directory `v` is missing
        // if `index.html` is only the placeholder of `cargo xtask cluster`.
        assert!(
            root.is_absolute() && root.join("index.html").is_file() && root.join("v").is_dir(),
            "{VARIABLE} must be the absolute path of the directory that `cargo xtask web` has written"
        );
        println!("cargo::rerun-if-changed={}", root.display());
        list(&root, "", &mut entries)?;
        entries.sort();
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("web_files.rs"), format!("&[{}]", entries.concat()))
}

/// Adds the source text of an entry for each file below `directory`, whose relative path is `prefix`.
fn list(directory: &Path, prefix: &str, entries: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let path = entry.path();
        let name = format!("{prefix}{}", entry.file_name().display());
        if path.is_dir() {
            list(&path, &format!("{name}/"), entries)?;
        } else {
            entries.push(format!("({name:?}, include_bytes!({path:?})),\n"));
        }
    }
    Ok(())
}
