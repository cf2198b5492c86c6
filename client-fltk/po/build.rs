//! Lists the PO files in this folder, so that a new language needs no change to the code.

use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::{env, fs};

use i18n::{Catalogue, Language, po};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=.");
    let mut paths = fs::read_dir(".")?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<Vec<_>>>()?;
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "po"));
    paths.sort();

    let mut languages = String::new();
    let mut sources = String::new();
    for path in paths {
        let source = po::without_comments(&fs::read_to_string(&path)?);
        let catalogue = Catalogue::parse(&source).map_err(|error| format!("{}: {error}", path.display()))?;
        // The `Debug` output of a struct of strings is a Rust expression.
        writeln!(languages, "{:?},", Language::of(&catalogue))?;
        writeln!(sources, "{source:?},")?;
    }
    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("languages.rs"), format!("&[{languages}]"))?;
    fs::write(out.join("sources.rs"), format!("&[{sources}]"))?;
    Ok(())
}
