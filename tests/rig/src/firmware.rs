//! Builds firmware and runs it in QEMU. When a build fails, the compiler has already printed the reason.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::paths::{root, target_dir};

/// Target of QEMU's lm3s6965evb, a Cortex-M3.
pub const EMULATED: &str = "thumbv7m-none-eabi";

/// Target of the micro:bit v1, a Cortex-M0.
pub const MICROBIT: &str = "thumbv6m-none-eabi";

/// Target of the ESP32-C3.
pub const ESP32C3: &str = "riscv32imc-unknown-none-elf";

/// Length of the output of `chat devices add`.
const KEY_TEXT_BYTES: usize = 144;

/// All targets, each with the machine of QEMU that runs its programs: Cortex-M4F, Cortex-M3, Pi Pico and ESP32-C3.
pub const TARGETS: [(&str, Option<&str>); 4] = [
    ("thumbv7em-none-eabihf", Some("mps2-an386")),
    (EMULATED, Some("lm3s6965evb")),
    ("thumbv6m-none-eabi", None),
    (ESP32C3, None),
];

/// Arguments of cargo that build the sensor, the only example with rooms.
pub const SENSOR: &[&str] = &["--locked", "--bin", "sensor", "--features", "rooms"];

/// Directory of the firmware sources.
#[must_use]
pub fn sources() -> PathBuf {
    root().join("wire/firmware")
}

/// Directory of the Wi-Fi sensor, which is a workspace of its own.
#[must_use]
pub fn wifi_sources() -> PathBuf {
    sources().join("wifi")
}

/// Output directory of firmware builds.
#[must_use]
pub fn output() -> PathBuf {
    target_dir().join("firmware")
}

/// Path of a program that [`build_examples`] has built for QEMU: `sensor`, `thermometer`, or `echo` in C.
///
/// # Panics
/// When it is not built.
#[must_use]
pub fn example(name: &str) -> PathBuf {
    existing(output().join(EMULATED).join("release").join(name))
}

/// Path of the Wi-Fi sensor for this machine, which [`build_examples`] has built.
///
/// # Panics
/// When it is not built.
#[must_use]
pub fn wifi_sensor() -> PathBuf {
    existing(output().join("debug/sensor-host"))
}

/// Path of the C example on BSD sockets, which [`build_examples`] has built for this machine.
///
/// # Panics
/// When it is not built.
#[must_use]
pub fn sockets_example() -> PathBuf {
    existing(output().join("cmake/sockets"))
}

fn existing(program: PathBuf) -> PathBuf {
    assert!(program.exists(), "{} is missing: run `cargo xtask firmware`", program.display());
    program
}

/// A command of cargo for the crate in `directory`, without the flags and coverage instrumentation of the outer build.
#[must_use]
pub fn cargo(directory: &Path) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(directory).env("CARGO_TARGET_DIR", output());
    without_outer_flags(&mut command);
    command
}

/// Makes a command of cargo build for the microcontroller `target`. Call it after the subcommand has been added.
///
/// Some mirrors of rustup lack the libraries for these targets. Cargo then builds them from the component `rust-src`.
/// That needs its unstable flag `-Zbuild-std`, and changes the size of a program a little.
pub fn cross_compile<'c>(cargo: &'c mut Command, target: &str) -> &'c mut Command {
    if !has_libraries(target) {
        cargo.env("RUSTC_BOOTSTRAP", "1").arg("-Zbuild-std=core,alloc");
    }
    cargo.args(["--target", target])
}

/// Whether the toolchain has precompiled libraries for `target`.
fn has_libraries(target: &str) -> bool {
    let asked = Command::new("rustc").args(["--print=target-libdir", "--target", target]).output();
    asked.is_ok_and(|answer| Path::new(String::from_utf8_lossy(&answer.stdout).trim()).exists())
}

fn without_outer_flags(command: &mut Command) -> &mut Command {
    command.env_remove("RUSTC_WRAPPER").env_remove("RUSTFLAGS").env_remove("CARGO_ENCODED_RUSTFLAGS")
}

/// Builds the crate in `directory` with further arguments of cargo, and returns the directory of the results.
pub fn build(directory: &Path, target: &str, arguments: &[&str]) -> Result<PathBuf> {
    let mut cargo = cargo(directory);
    let status = cross_compile(cargo.args(["build", "--quiet", "--release"]), target).args(arguments).status();
    ensure!(status.context("cannot run cargo")?.success(), "{} does not build for {target}", directory.display());
    Ok(output().join(target).join("release"))
}

/// Builds every program that the tests run, and the image for the ESP32-C3, which they cannot run.
pub fn build_examples() -> Result<()> {
    build_microbit()?;
    build(&extract_tutorial()?, EMULATED, &[])?;
    build(&sources(), EMULATED, SENSOR)?;
    build_echo()?;
    build_sockets_example()?;
    build_esp32c3()?;
    let status = cargo(&wifi_sources()).args(["build", "--quiet", "--locked", "--package", "sensor-host"]).status();
    ensure!(status.context("cannot run cargo")?.success(), "sensor-host does not build");
    Ok(())
}

/// Builds the Wi-Fi sensor for the ESP32-C3, and returns the path of the ELF file.
pub fn build_esp32c3() -> Result<PathBuf> {
    Ok(build(&wifi_sources().join("esp32c3"), ESP32C3, &["--locked"])?.join("sensor-esp32c3"))
}

fn build_sockets_example() -> Result<()> {
    let directory = output().join("cmake");
    // CMake refuses a directory that was configured for sources at another path.
    let _ = fs::remove_file(directory.join("CMakeCache.txt"));
    let mut configure = Command::new("cmake");
    configure.arg("-S").arg(sources().join("c")).arg("-B").arg(&directory);
    configure.arg(format!("-DSAMIRA_CARGO_DIR={}", output().display()));
    let mut build = Command::new("cmake");
    build.arg("--build").arg(&directory);
    for mut cmake in [configure, build] {
        let status = without_outer_flags(&mut cmake).stdout(Stdio::null()).status();
        ensure!(status.context("cannot run cmake")?.success(), "the C example on sockets does not build");
    }
    Ok(())
}

/// Links echo.c against the static library.
fn build_echo() -> Result<()> {
    let built = build(&sources(), EMULATED, &["--locked", "--package", "samira"])?;
    let mut gcc = Command::new("arm-none-eabi-gcc");
    gcc.current_dir(sources().join("c")).args(["-mcpu=cortex-m3", "-mthumb", "-Os", "-Wall", "-Wextra", "-Werror"]);
    gcc.args(["-ffreestanding", "-nostdlib", "-Wl,--gc-sections,-z,noexecstack", "-Techo.ld", "echo.c"]);
    let status = gcc.arg(built.join("libsamira.a")).arg("-o").arg(built.join("echo")).status();
    ensure!(status.context("cannot run arm-none-eabi-gcc")?.success(), "echo.c does not build");
    Ok(())
}

/// Builds the program for [`microbit_hex`].
pub fn build_microbit() -> Result<()> {
    let program = build(&sources(), MICROBIT, &["--locked", "--package", "samira-microbit"])?.join("samira-microbit");
    let mut objcopy = Command::new("arm-none-eabi-objcopy");
    let status = objcopy.args(["-O", "binary"]).arg(&program).arg(output().join("microbit.bin")).status();
    ensure!(status.context("cannot run arm-none-eabi-objcopy")?.success(), "cannot convert {}", program.display());
    Ok(())
}

// Addresses of wire/firmware/microbit/src/flash.rs.
const MICROBIT_JOURNAL: usize = 0x3_7c00;
const MICROBIT_SETTINGS: u32 = 0x3_fc00;

/// The program that [`build_microbit`] has built.
fn microbit_program() -> Result<Vec<u8>> {
    let program =
        fs::read(output().join("microbit.bin")).context("no micro:bit program: run `cargo xtask firmware`")?;
    ensure!(program.len() <= MICROBIT_JOURNAL, "the program overlaps the journal");
    Ok(program)
}

/// The micro:bit's flash up to its settings, with an erased journal. Users append the settings (docs/user/microbit.md).
pub fn microbit_without_settings() -> Result<Vec<u8>> {
    const ERASED: u8 = 0xff;
    let mut flash = microbit_program()?;
    flash.resize(MICROBIT_SETTINGS as usize, ERASED);
    Ok(flash)
}

/// The micro:bit's program and settings in Intel HEX. `key` is the output of `chat devices add`. Button A raises an alarm
/// in `alarm_room`, if there is one.
pub fn microbit_hex(key: &str, room: u64, alarm_room: Option<u64>) -> Result<String> {
    // Record types.
    const DATA: u8 = 0;
    const END_OF_FILE: u8 = 1;
    const EXTENDED_LINEAR_ADDRESS: u8 = 4;

    let key = key.trim().as_bytes();
    let is_key = key.len() == KEY_TEXT_BYTES && key.iter().all(u8::is_ascii_alphanumeric);
    ensure!(is_key, "the key is malformed; create one with `chat devices add`");
    ensure!(alarm_room != Some(room), "the two rooms must differ, or button B would raise alarms too");
    let settings = [&room.to_le_bytes(), &alarm_room.unwrap_or(0).to_le_bytes(), key].concat();
    let mut hex = String::new();
    for (start, bytes) in [(0, microbit_program()?), (MICROBIT_SETTINGS, settings)] {
        for (address, data) in (start..).step_by(16).zip(bytes.chunks(16)) {
            if address == start || address as u16 == 0 {
                hex += &hex_record(EXTENDED_LINEAR_ADDRESS, 0, &address.to_be_bytes()[..2]);
            }
            hex += &hex_record(DATA, address as u16, data);
        }
    }
    Ok(hex + &hex_record(END_OF_FILE, 0, &[]))
}

fn hex_record(kind: u8, address: u16, data: &[u8]) -> String {
    let [high, low] = address.to_be_bytes();
    let mut bytes = [&[data.len() as u8, high, low, kind], data].concat();
    bytes.push(bytes.iter().fold(0, |checksum: u8, byte| checksum.wrapping_sub(*byte)));
    format!(":{}\n", bytes.iter().map(|byte| format!("{byte:02X}")).collect::<String>())
}

/// Writes the crate `thermometer` from the code blocks of docs/embedded.md, and returns its directory. The line before
/// each block ends with the name of its file.
fn extract_tutorial() -> Result<PathBuf> {
    const TUTORIAL: &str = "Tutorial: a serial sensor in QEMU";
    // The tutorial compiles its key in, but only a running cluster can issue one. So the program is built with a
    // placeholder, and prefers the `key.txt` that it finds at runtime.
    const KEY_AT_RUNTIME: &str = r#"&Key::parse(board::read_file(c"key.txt", &mut [0; 256])).unwrap_or(KEY)"#;
    let mut files = BTreeMap::from([("key.txt", "0".repeat(KEY_TEXT_BYTES))]);
    let page = fs::read_to_string(root().join("docs/embedded.md"))?;
    let mut sections = page.split("\n## ");
    let tutorial = sections.find(|section| section.starts_with(TUTORIAL)).context("the page has no tutorial")?;
    let parts: Vec<_> = tutorial.split("```").collect();
    for [text, block] in parts.as_chunks().0.iter().filter(|[_, block]| !block.starts_with("sh\n")) {
        let name = text.strip_suffix("`:\n\n").and_then(|before| before.rsplit('`').next());
        let (_, code) = block.split_once('\n').context("a code block is empty")?;
        let code = code.replace("../samira", &root().to_string_lossy()).replace("&KEY", KEY_AT_RUNTIME);
        files.entry(name.context("a code block has no file name")?).or_default().push_str(&code);
    }
    let directory = output().join("tutorial");
    fs::create_dir_all(directory.join("src"))?;
    fs::copy(sources().join("Cargo.lock"), directory.join("Cargo.lock"))?;
    for (name, content) in files {
        // Cargo would rebuild after any write.
        if !fs::read_to_string(directory.join(name)).is_ok_and(|old| old == content) {
            fs::write(directory.join(name), content)?;
        }
    }
    Ok(directory)
}

/// A command that runs `program`, with `serial` at its UART and the files in `directory`.
#[must_use]
pub fn qemu(machine: &str, program: &Path, serial: &str, directory: &Path) -> Command {
    let mut command = Command::new("qemu-system-arm");
    command.args(["-machine", machine, "-display", "none", "-monitor", "none", "-nic", "none", "-semihosting"]);
    command.args(["-serial", serial, "-kernel"]).arg(program).current_dir(directory).stdin(Stdio::null());
    command
}
