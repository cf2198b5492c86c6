//! Selects the chip for the target and writes its linker memory layout. A debug probe loads real chips into their RAM.

use std::path::PathBuf;
use std::{env, fs, io};

/// Regions under the names that the runtime for RISC-V expects.
const ALIASES: &str = r#"REGION_ALIAS("REGION_TEXT", FLASH); REGION_ALIAS("REGION_RODATA", RAM);
REGION_ALIAS("REGION_DATA", RAM); REGION_ALIAS("REGION_BSS", RAM);
REGION_ALIAS("REGION_HEAP", RAM); REGION_ALIAS("REGION_STACK", RAM);"#;

fn main() -> io::Result<()> {
    let (chip, code, ram, aliases) = match env::var("TARGET").as_deref() {
        Ok("thumbv6m-none-eabi") => ("rp2040", 0x2000_0000, 0x2002_0000, ""),
        Ok("riscv32imc-unknown-none-elf") => ("esp32c3", 0x4038_0000, 0x3fca_0000, ALIASES),
        _ => ("lm3s6965", 0, 0x2000_0000, ""),
    };
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    let memory = format!("FLASH : ORIGIN = {code:#x}, LENGTH = 128K\nRAM : ORIGIN = {ram:#x}, LENGTH = 64K");
    fs::write(out.join("memory.x"), format!("MEMORY {{\n{memory}\n}}\n{aliases}\n"))?;
    fs::write(out.join("board.x"), "INCLUDE link.x\n")?;
    println!("cargo::rustc-link-search={}", out.display());
    println!(r#"cargo::rustc-check-cfg=cfg(chip, values("lm3s6965", "rp2040", "esp32c3"))"#);
    println!(r#"cargo::rustc-cfg=chip="{chip}""#);
    Ok(())
}
