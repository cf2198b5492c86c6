//! Lists the fuzz targets, and writes the initial inputs of each to `DIRECTORY/TARGET/`, for `cargo xtask fuzz`.
//! Long ones, for its search for slow input, go to `DIRECTORY/slow/TARGET/`.

use std::path::PathBuf;
use std::{env, fs};

use fuzz_targets::{TARGETS, seeds};
use growth::Pattern;

/// Size of the long inputs: nearly that of the longest message.
const LONG_BYTES: usize = 60_000;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let directory = PathBuf::from(env::args_os().nth(1).ok_or("usage: write_seeds DIRECTORY")?);
    for target in TARGETS {
        println!("{:<12} {}", target.name, target.about);
        let folder = directory.join(target.name);
        fs::create_dir_all(&folder)?;
        let regressions = seeds::regressions(target.name).into_iter().map(|(_, input)| input);
        for (number, seed) in (target.seeds)().into_iter().chain(regressions).enumerate() {
            fs::write(folder.join(format!("{number:05}")), seed)?;
        }

        let folder = directory.join("slow").join(target.name);
        fs::create_dir_all(&folder)?;
        for (number, pattern) in Pattern::many(&(target.seeds)(), 200, 1).iter().enumerate() {
            fs::write(folder.join(format!("{number:05}")), pattern.stretched(LONG_BYTES))?;
        }
    }
    Ok(())
}
