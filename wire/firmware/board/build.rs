//! Writes the memory layout of QEMU's lm3s6965evb. Programs for other processors get the same, and are only measured.

use std::path::PathBuf;
use std::{env, fs, io};

const MEMORY: &str = "MEMORY {
FLASH : ORIGIN = 0, LENGTH = 128K
RAM : ORIGIN = 0x20000000, LENGTH = 64K
}
";

/// Regions under the names that the runtime for RISC-V expects.
const ALIASES: &str = r#"REGION_ALIAS("REGION_TEXT", FLASH); REGION_ALIAS("REGION_RODATA", FLASH);
REGION_ALIAS("REGION_DATA", RAM); REGION_ALIAS("REGION_BSS", RAM);
REGION_ALIAS("REGION_HEAP", RAM); REGION_ALIAS("REGION_STACK", RAM);"#;

fn main() -> io::Result<()> {
    let is_riscv = env::var("CARGO_CFG_TARGET_ARCH").is_ok_and(|architecture| architecture == "riscv32");
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    fs::write(out.join("memory.x"), [MEMORY, if is_riscv { ALIASES } else { "" }].concat())?;
    fs::write(out.join("board.x"), "INCLUDE link.x\n")?;
    println!("cargo::rustc-link-search={}", out.display());
    Ok(())
}
