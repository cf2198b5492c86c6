//! `cargo xtask size`: flash, RAM and stack of the probes in wire/firmware, compared with the table in docs/embedded.md.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use rig::firmware::{self, ESP32C3, TARGETS};
use rig::wait::{now, wait_for};

use crate::cargo::{built, cargo, root};
use crate::set_up::{BARE_METAL, boards};
use crate::steps::output;

/// Growth in percent that needs no new table. Another compiler changes about as much.
const GROWTH_PERCENT_MAX: u64 = 5;

/// Longest build of one program with `wire`. Code that is generated for each message once took eight minutes.
const BUILD_MAX: Duration = Duration::from_secs(120);

/// Time after which a probe counts as hung. It needs milliseconds.
const PROBE_MAX: Duration = Duration::from_secs(60);

/// Bytes of stack for each step of a probe's exit code, and the lowest code that means a failure.
const STACK_STEP_BYTES: u64 = 64;
const FAILED: i32 = 101;

/// Symbols that are shown for the device layer.
const SYMBOLS_SHOWN: usize = 12;

/// Parts that are measured, each with its budget of flash, RAM and stack on [`BARE_METAL`].
const PARTS: [(&str, Figures); 6] = [
    ("codec", [None; 3]),
    ("session", [None; 3]),
    ("device", [Some(16 << 10), Some(1 << 10), Some(2 << 10)]),
    ("rooms", [Some(16 << 10), Some(1 << 10), Some(2 << 10)]),
    ("serial", [None; 3]),
    ("sensor", [Some(40 << 10), None, None]),
];

const HEAD: &str = "| target | part | flash | RAM | stack |\n|---|---|---|---|---|\n";

/// Bytes of flash, of static RAM and of stack; `None` for one that is not measured.
type Figures = [Option<u64>; 3];

const NOT_MEASURED: Figures = [None; 3];

#[derive(clap::Args, Default)]
pub(crate) struct Args {
    /// Write the figures into docs/embedded.md
    #[arg(long)]
    update: bool,
}

/// Bytes of a linked program.
pub(crate) struct Memory {
    pub(crate) flash: u64,
    ram: u64,
}

impl Memory {
    pub(crate) fn of(program: &Path) -> Result<Memory> {
        let sections = output(llvm_tool("llvm-size")?.arg("-A").arg(program))?;
        let sum = |names: &[&str]| {
            let rows =
                sections.lines().filter_map(|line| line.split_once(' ')).filter(|(name, _)| names.contains(name));
            rows.filter_map(|(_, rest)| rest.split_whitespace().next()?.parse::<u64>().ok()).sum()
        };
        Ok(Memory { flash: sum(&[".vector_table", ".text", ".rodata", ".data"]), ram: sum(&[".data", ".bss"]) })
    }
}

pub(crate) fn run(args: &Args) -> Result<()> {
    boards()?;
    fs::create_dir_all(firmware::output())?;
    let script =
        built(cargo().args(["build", "--workspace", "--example", "probe_script", "--locked"]), "probe_script")?;
    output(Command::new(script).arg(firmware::output().join("script.bin")))?;
    let path = root().join("docs/embedded.md");
    let page = fs::read_to_string(&path).context("cannot read docs/embedded.md")?;
    let (before, rest) = page.split_once(HEAD).context("docs/embedded.md has no table of sizes")?;
    let (old, after) = rest.split_once("\n\n").context("the table of sizes has no end")?;
    let mut table = String::new();
    let mut faults = Vec::new();
    for (target, machine) in TARGETS {
        for ((part, budget), figures) in PARTS.into_iter().zip(measure(target, machine, &mut faults)?) {
            if figures == NOT_MEASURED {
                continue;
            }
            let name = format!("| {target} | {part} |");
            let cells = figures.map(|one| one.map_or("-".into(), |n| n.to_string()));
            writeln!(table, "{name} {} |", cells.join(" | "))?;
            if target == BARE_METAL && figures.iter().zip(budget).any(|(figure, max)| max.is_some() && *figure > max) {
                faults.push(format!("{part} is above its budget of {budget:?}"));
            }
            if !args.update && has_grown(old, &name, figures) {
                faults.push(format!("{part} has grown on {target}; if that is wanted: cargo xtask size --update"));
            }
        }
    }
    println!("\n{HEAD}{table}");
    if args.update {
        fs::write(&path, format!("{before}{HEAD}{table}\n{after}"))?;
    }
    ensure!(faults.is_empty(), "{}", faults.join("\n"));
    Ok(())
}

/// Builds and measures all [`PARTS`] for one target.
fn measure(target: &str, machine: Option<&str>, faults: &mut Vec<String>) -> Result<Vec<Figures>> {
    let build = |name: &str, features: &str| {
        let began = now();
        let arguments = ["--locked", "--bin", name, "--features", features];
        let program = firmware::build(&firmware::sources(), target, &arguments)?.join(name);
        // The first build of a target includes the libraries. With LTO their machine code is made for each program.
        ensure!(
            name == "probe-empty" || began.elapsed() <= BUILD_MAX,
            "{name} for {target} took {:.0?} to build",
            began.elapsed()
        );
        Ok(program)
    };
    let base = Memory::of(&build("probe-empty", "")?)?;
    ensure!(can_panic(&build("probe-panic", "")?)?, "the search for panics finds none on {target}, where there is one");
    let mut measure = |part| {
        // These two need a UART, which the crate `board` has only for ARM.
        if matches!(part, "serial" | "sensor") && target == ESP32C3 {
            return Ok(NOT_MEASURED);
        }
        if part == "sensor" {
            return Ok([Some(Memory::of(&build(part, "rooms")?)?.flash), None, None]);
        }
        let program =
            if part == "rooms" { build("probe-device", "rooms") } else { build(&format!("probe-{part}"), "") }?;
        // The cipher's crates keep checks of lengths that never fail.
        if part != "serial" && can_panic(&program)? {
            faults
                .push(format!("{} can panic: its disassembly shows the callers of core::panicking", program.display()));
        }
        if (target, part) == (BARE_METAL, "device") {
            println!("Largest symbols of the device layer on {target}:");
            for symbol in symbols(&program)?.lines().filter(|line| line.contains(" t ")).take(SYMBOLS_SHOWN) {
                println!("  {}", symbol.split_once(' ').map_or(symbol, |(_, rest)| rest.trim_start_matches('0')));
            }
        }
        let memory = Memory::of(&program)?;
        let stack = stack(machine.filter(|_| part != "serial"), &program)?;
        Ok([Some(memory.flash - base.flash), Some(memory.ram - base.ram), stack])
    };
    PARTS.iter().map(|(part, _)| measure(*part)).collect()
}

fn has_grown(table: &str, name: &str, figures: Figures) -> bool {
    let Some(row) = table.lines().find_map(|line| line.strip_prefix(name)) else { return true };
    let allowed =
        row.split('|').map(|cell| cell.trim().parse().ok().map(|old: u64| old + old * GROWTH_PERCENT_MAX / 100));
    figures.into_iter().zip(allowed).any(|(figure, allowed)| figure > allowed)
}

fn can_panic(program: &Path) -> Result<bool> {
    Ok(symbols(program)?.lines().any(|symbol| symbol.contains("panic_fmt") || symbol.contains("rust_begin_unwind")))
}

fn symbols(program: &Path) -> Result<String> {
    let options = ["--demangle", "--print-size", "--size-sort", "--reverse-sort", "--radix=d"];
    output(llvm_tool("llvm-nm")?.args(options).arg(program))
}

/// Runs a probe on the script, and returns the bytes of painted stack that it has overwritten.
fn stack(machine: Option<&str>, program: &Path) -> Result<Option<u64>> {
    let Some(machine) = machine else { return Ok(None) };
    let mut qemu =
        rig::child::spawn(firmware::qemu(machine, program, "null", &firmware::output()).stderr(Stdio::null()))?;
    if wait_for(PROBE_MAX, || qemu.try_wait().transpose()).is_none() {
        qemu.kill()?;
    }
    match qemu.wait()?.code() {
        // QEMU's own failures have the code 1.
        Some(steps @ 2..FAILED) => Ok(Some(u64::from(steps.unsigned_abs()) * STACK_STEP_BYTES)),
        code => bail!("{} has not understood the script, or needs a large stack: code {code:?}", program.display()),
    }
}

/// A command for one of the LLVM tools that rustup installs beside the compiler.
fn llvm_tool(name: &str) -> Result<Command> {
    let libraries = output(Command::new("rustc").args(["--print", "target-libdir"]))?;
    Ok(Command::new(Path::new(libraries.trim()).with_file_name("bin").join(name)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_above_five_percent_is_detected() {
        let grown = |name, figures| has_grown("| a | b | 1000 | 100 | - |", name, figures);
        assert!(!grown("| a | b |", [Some(1050), Some(1), None]));
        assert!(grown("| a | b |", [Some(1051), Some(100), None]));
        assert!(grown("| a | b |", [Some(1000), Some(106), None]));
        assert!(grown("| a | c |", [None; 3]), "a row that is missing");
    }
}
