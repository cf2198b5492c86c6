//! `cargo xtask firmware`: the examples for microcontrollers, a run of one against a cluster, and images for real boards.
//! Also `cargo xtask miri`.

use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use rig::firmware::{self, EMULATED, ESP32C3, MICROBIT, cross_compile};

use crate::cargo::{DENY_WARNINGS, Profile, build_binary, root, run_tool};
use crate::set_up::{BARE_METAL, add_board_target, boards};
use crate::size::Memory;
use crate::steps::step;
use crate::system::FLASH_IMAGE;

#[derive(clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct Args {
    /// Start three nodes, the board in QEMU and a person; kill the leader, reset the board, and show both sides
    #[arg(long)]
    run: bool,
    #[command(subcommand)]
    board: Option<Board>,
}

#[derive(clap::Subcommand)]
enum Board {
    /// Build the Wi-Fi sensor for an ESP32-C3, and show how to flash it
    Esp32c3,
    /// Make the .hex file for a BBC micro:bit v1, beside its key file
    Microbit {
        /// File with the output of `chat devices add`
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// Room that the buttons post to: `conversation` in `chat room list --json`
        #[arg(long, value_name = "ID")]
        room: u64,
        /// Alarm room in which button A raises an alarm. The board must be a bot, and a moderator there
        #[arg(long, value_name = "ID")]
        alarm_room: Option<u64>,
    },
}

pub(crate) fn run(args: &Args) -> Result<()> {
    match &args.board {
        Some(Board::Esp32c3) => return esp32c3(),
        Some(Board::Microbit { key, room, alarm_room }) => return microbit(key, *room, *alarm_room),
        None => {}
    }
    boards()?;
    firmware::build_examples()?;
    if args.run {
        build_binary("chat", Profile::Test)?;
        return run_tool::<&str>("sensor-scenario", Profile::Test, []);
    }
    for program in ["sensor", "echo"].map(firmware::example) {
        println!("For QEMU:         {} ({} bytes of flash)", program.display(), Memory::of(&program)?.flash);
    }
    for program in [firmware::wifi_sensor(), firmware::sockets_example()] {
        println!("For this machine: {}", program.display());
    }
    println!("For an ESP32-C3:  {}", firmware::build_esp32c3()?.display());
    Ok(())
}

fn esp32c3() -> Result<()> {
    add_board_target(ESP32C3)?;
    let program = firmware::build_esp32c3()?;
    println!("Built {}. It contains no secret.", program.display());
    println!("Write settings.txt as docs/embedded.md says, connect the board, and run:\n");
    println!("    espflash write-bin 0x9000 settings.txt");
    println!("    espflash flash --monitor {}", program.display());
    Ok(())
}

fn microbit(key_file: &Path, room: u64, alarm_room: Option<u64>) -> Result<()> {
    let key = fs::read_to_string(key_file).with_context(|| format!("cannot read {}", key_file.display()))?;
    add_board_target(MICROBIT)?;
    FLASH_IMAGE.require()?;
    firmware::build_microbit()?;
    let hex = firmware::microbit_hex(&key, room, alarm_room)?;
    let path = key_file.with_extension("hex");
    let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&path);
    let written = file.and_then(|mut file| file.write_all(hex.as_bytes()));
    written.with_context(|| format!("cannot write {}", path.display()))?;
    println!("Copy {} to the MICROBIT drive. It contains the key, so keep it secret.", path.display());
    Ok(())
}

/// Checks that `wire` builds without an operating system, with and without an allocator.
pub(crate) fn wire_without_std() -> Result<()> {
    add_board_target(BARE_METAL)?;
    let mut build = firmware::cargo(root());
    build.args(["build", "--package=samira-wire", "--no-default-features", "--locked"]);
    step("wire without std or an allocator", cross_compile(&mut build, BARE_METAL))?;
    step("wire without std", build.arg("--features=alloc"))
}

/// Checks the code that the workspace's own checks do not see.
pub(crate) fn lint() -> Result<()> {
    let sources = firmware::sources();
    step("format of the firmware", firmware::cargo(&sources).args(["fmt", "--all", "--check"]))?;
    step(
        "clippy on the firmware",
        cross_compile(&mut clippy(&sources), EMULATED).args(["--workspace", "--exclude=samira-microbit"]),
    )?;
    step(
        "clippy on the micro:bit firmware",
        cross_compile(&mut clippy(&sources), MICROBIT).arg("--package=samira-microbit"),
    )?;
    step("clippy on the firmware with rooms", cross_compile(&mut clippy(&sources), EMULATED).arg("--features=rooms"))?;

    let wifi = firmware::wifi_sources();
    step("format of the Wi-Fi sensor", firmware::cargo(&wifi).args(["fmt", "--all", "--check"]))?;
    step("clippy on the Wi-Fi sensor for Linux", &mut clippy(&wifi.join("host")))?;
    step("clippy on the Wi-Fi sensor for the ESP32-C3", cross_compile(&mut clippy(&wifi.join("esp32c3")), ESP32C3))?;

    let mut wire = clippy(root());
    wire.args(["--package=samira-wire", "--no-default-features", "--features=embassy,rooms,blocking,defmt,log"]);
    step("wire with every feature for boards", cross_compile(&mut wire, BARE_METAL))
}

/// A command that runs clippy in `directory`, and fails on a warning.
fn clippy(directory: &Path) -> Command {
    let mut cargo = firmware::cargo(directory);
    cargo.args(["clippy", "--release", "--locked", DENY_WARNINGS]);
    cargo
}

/// Runs the tests of the codec and the sessions in Miri, which only nightly Rust has.
pub(crate) fn miri() -> Result<()> {
    let mut install = Command::new("rustup");
    install.args(["toolchain", "install", "nightly", "--no-update", "--no-self-update", "--profile", "minimal"]);
    step("nightly Rust", &mut install)?;
    step("Miri", Command::new("rustup").args(["component", "add", "--toolchain", "nightly", "miri", "rust-src"]))?;
    let mut test = Command::new("rustup");
    test.args(["run", "nightly", "cargo", "miri", "test", "--locked", "--package", "samira-wire", "--lib", "--"]);
    // The first takes Miri too long, and proptest in the second needs the file system.
    test.args(["--skip", "handles_every_input_in_every_phase", "--skip", "writes_are_applied_once_and_in_order"]);
    step(
        "codec and sessions in Miri",
        test.args(["samira2::table::", "v2::", "varint::", "session::"]).current_dir(root()),
    )
}
