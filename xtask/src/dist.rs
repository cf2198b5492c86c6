//! `cargo xtask dist`: Debian packages of the server and the desktop client, an archive of the server, and the SBOMs of the
//! server and the browser client that it embeds. For x86-64, also an archive of the clients for Windows.
//!
//! cargo-deb makes the packages from `[package.metadata.deb]` in the manifests of `node` and `client-fltk`.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};

use crate::cargo::{VERSION, cargo, copy_sources, empty_directory, files_in, in_workspace, root, target_dir};
use crate::notices::{self, Program};
use crate::processor::Processor;
use crate::set_up::tool;
use crate::steps::{heading, output, run, step};
use crate::system::{BROWSERS, CONTAINERS, DESKTOP, MINGW, PACKAGING};
use crate::{web, windows};

/// Name of the file with the checksums of all others.
pub(crate) const CHECKSUMS: &str = "SHA256SUMS";

const CARGO_DEB: &str = "3.8.0";
const CARGO_CYCLONEDX: &str = "0.5.10";

const SERVER_FILES: [&str; 3] = ["usr/bin/samira-node", "usr/bin/samira-chat", "usr/share/man/man1/samira-node.1.gz"];
const EXAMPLE: &str = "usr/share/doc/samira/server.example.toml";
const DESKTOP_FILES: [&str; 3] = [
    "usr/bin/samira-desktop",
    "usr/share/applications/samira.desktop",
    "usr/share/icons/hicolor/scalable/apps/samira.svg",
];

#[derive(clap::Args, Default)]
pub(crate) struct Args {
    /// Package the programs in this directory instead of building them
    #[arg(long, value_name = "DIR")]
    programs: Option<PathBuf>,
    /// Directory for the results, emptied before [default: target/dist/ARCH]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Processor of the machines that the packages are for, by default that of this machine. The desktop client is
    /// packaged only for that
    #[arg(long, value_name = "ARCH")]
    arch: Option<Processor>,
    /// Leave out the archive for Windows, which needs MinGW
    #[arg(long)]
    no_windows: bool,
    /// Then set up, upgrade and purge the server's package in three containers with systemd. This needs root
    #[arg(long, conflicts_with = "arch")]
    test: bool,
}

/// Builds every package for a processor, and returns their directory.
pub(crate) fn build_all(processor: Processor) -> Result<PathBuf> {
    run_dist(&Args { arch: Some(processor), ..Args::default() })?;
    Ok(default_directory(processor))
}

fn default_directory(processor: Processor) -> PathBuf {
    root().join("target/dist").join(processor.name())
}

pub(crate) fn run_dist(args: &Args) -> Result<()> {
    let host = Processor::host()?;
    let processor = args.arch.unwrap_or(host);
    let out = args.out.clone().unwrap_or_else(|| default_directory(processor));
    let out = std::path::absolute(out)?;
    let stage = root().join("target/dist/stage");
    let has_windows = processor == Processor::X86_64 && args.programs.is_none() && !args.no_windows;
    // The builds are long, so report missing tools first.
    PACKAGING.require()?;
    if processor == host && args.programs.is_none() {
        DESKTOP.require()?;
    }
    if has_windows {
        MINGW.require()?;
    }
    if args.test {
        CONTAINERS.require()?;
        BROWSERS.require()?;
        web::install_packages()?;
    }
    empty_directory(&out)?;
    empty_directory(&stage)?;

    let programs = args.programs.clone().map_or_else(|| processor.build_server(), Ok)?;
    for program in ["node", "chat"] {
        processor.strip(&programs.join(program), &stage.join(program))?;
        let has_switch = String::from_utf8_lossy(&fs::read(stage.join(program))?).contains("SAMIRA_TEST_");
        ensure!(!has_switch || args.programs.is_some(), "{program} was built with a test switch");
    }
    run("node manual", processor.command(&stage.join("node")).arg("manual").arg(&stage))?;
    write_chat_completions(&stage, processor)?;
    let target = processor.static_target();
    let linked = [Program::new("node", &target), Program::new("chat", &target), Program::PAGE];
    notices::write(&linked, &stage.join(notices::FILE))?;
    let server = package("node", processor, &out)?;
    check_installation(&server, &SERVER_FILES, processor)?;
    check_chat(&stage, processor)?;
    if processor == host {
        let programs = args.programs.clone().map_or_else(build_desktop, Ok)?;
        processor.strip(&programs.join("client-fltk"), &stage.join("client-fltk"))?;
        notices::write(&[Program::new("client-fltk", &processor.dynamic_target())], &stage.join(notices::FILE))?;
        let desktop = package("client-fltk", processor, &out)?;
        check_installation(&desktop, &DESKTOP_FILES, processor)?;
        // cargo-deb only warns if it cannot list the libraries.
        let depends = output(Command::new("dpkg-deb").arg("--field").arg(&desktop).arg("Depends"))?;
        ensure!(depends.contains("libx11-6"), "dpkg-shlibdeps has not found the desktop client's libraries");
    }

    if has_windows {
        windows::package(&stage, &out)?;
    }
    let name = format!("samira-{VERSION}-linux-{}", processor.name());
    write_sbom("node", &target, &out.join(format!("{name}.cdx.json")))?;
    write_sbom("client-fltk/web", web::WASM, &out.join(format!("{name}-web.cdx.json")))?;
    run("dpkg-deb", Command::new("dpkg-deb").arg("--extract").arg(&server).arg(stage.join(&name)))?;
    let mut tar = Command::new("tar");
    tar.current_dir(&stage).args(["--owner=0", "--group=0", "-czf"]).arg(out.join(format!("{name}.tar.gz")));
    step("archive", tar.arg(&name))?;
    write_checksums(&out)?;
    if args.test { test_in_containers(&server) } else { Ok(()) }
}

/// Writes [`CHECKSUMS`] for the files in a directory, and prints it.
pub(crate) fn write_checksums(directory: &Path) -> Result<()> {
    let files = files_in(directory)?;
    let names = files.iter().filter_map(|file| file.file_name());
    let sums = output(Command::new("sha256sum").current_dir(directory).args(names))?;
    fs::write(directory.join(CHECKSUMS), &sums)?;
    println!("{sums}in {}", directory.display());
    Ok(())
}

/// Writes the shell completions of `chat` into `stage`. They are for the name under which it is started.
fn write_chat_completions(stage: &Path, processor: Processor) -> Result<()> {
    let program = stage.join("samira-chat");
    fs::copy(stage.join("chat"), &program)?;
    for (shell, file) in [("bash", "samira-chat.bash"), ("fish", "samira-chat.fish"), ("zsh", "_samira-chat")] {
        fs::write(stage.join(file), output(processor.command(&program).args(["completions", shell]))?)?;
    }
    Ok(())
}

/// Runs `tests/web/packages.js` on the server's package.
fn test_in_containers(package: &Path) -> Result<()> {
    let system = root().join("target/dist/debian");
    // debootstrap deletes its own directory last.
    if !system.exists() || system.join("debootstrap").exists() {
        let mut debootstrap = Command::new("debootstrap");
        debootstrap.args(["--variant=minbase", "--include=systemd,systemd-sysv,sudo", "bookworm"]);
        step("Debian", debootstrap.arg(&system))?;
    }
    let mut test = Command::new("unshare");
    test.args(["--net", "node", "--test-reporter=spec"])
        .arg(root().join("tests/web/packages.js"))
        .args([package, &system]);
    step("packages in containers", &mut test)
}

/// Starts the server in `stage`, and sends a message through it with the `chat` there.
fn check_chat(stage: &Path, processor: Processor) -> Result<()> {
    heading("a message through the packaged programs");
    let mut node = processor.command(&stage.join("node"));
    node.args(["--listen", "127.0.0.1:0", "--data-dir", "data"]).current_dir(stage).stdout(Stdio::piped());
    rig::child::die_with_parent(&mut node);
    let mut node = node.stderr(Stdio::null()).spawn()?;
    let mut lines = BufReader::new(node.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
    let address = lines.find_map(|line| Some(line.split_once(" address=")?.1.split(' ').next()?.to_owned()));
    let address = address.context("the packaged server does not start")?;
    let chat = |words: &[&str]| {
        let mut chat = processor.command(&stage.join("chat"));
        chat.args(["--connect", &address, "--data-dir", "profile"]).args(words).current_dir(stage);
        output(chat.env("SAMIRA_PASSWORD", "correct horse battery"))
    };
    let history =
        chat(&["signup", "ann"]).and_then(|_| chat(&["send", "ann", "hello"])).and_then(|_| chat(&["history", "ann"]));
    node.kill().and_then(|()| node.wait())?;
    ensure!(history?.contains("hello"), "the packaged server has lost a message");
    Ok(())
}

/// Builds the desktop client, and returns its directory. The client uses the system's libraries for text and windows.
fn build_desktop() -> Result<PathBuf> {
    let mut command = cargo();
    command.args(["build", "--release", "--locked", "--package", "client-fltk"]);
    step("desktop client", &mut command)?;
    Ok(target_dir().join("release"))
}

/// Makes the Debian package of a crate in the directory `out`, and returns its path.
fn package(name: &str, processor: Processor, out: &Path) -> Result<PathBuf> {
    let mut deb = in_workspace(Command::new(tool("cargo-deb", CARGO_DEB, &["--version"])?));
    heading(&format!("package of {name}"));
    // The tool is built without optimisation, and so is its own xz. It warns about every file that is below `target`.
    deb.args(["--package", name, "--locked", "--no-build", "--no-strip", "--compress-system", "--quiet"]);
    deb.arg("--target").arg(processor.dynamic_target()).arg("--output").arg(out.join(""));
    Ok(output(&mut deb)?.trim().into())
}

/// Installs a package in an empty root directory. Checks that it has the `expected` files, that the server accepts its
/// example configuration, and that a purge leaves no file behind.
fn check_installation(package: &Path, expected: &[&str], processor: Processor) -> Result<()> {
    let machine = root().join("target/dist/stage/machine");
    let dpkg = || {
        let mut dpkg = Command::new("dpkg");
        dpkg.arg("--root").arg(&machine);
        dpkg.args(["--log=/dev/null", "--force-not-root,bad-path,depends,architecture,script-chrootless"]);
        dpkg
    };
    empty_directory(&machine)?;
    fs::create_dir_all(machine.join("var/lib/dpkg"))?;
    output(dpkg().arg("--install").arg(package))?;
    for file in expected {
        ensure!(machine.join(file).is_file(), "{file} is not in {}", package.display());
    }
    let node = machine.join(SERVER_FILES[0]);
    if node.exists() {
        output(processor.command(&node).args(["check", "--config"]).arg(machine.join(EXAMPLE)))?;
    }
    let name = output(Command::new("dpkg-deb").arg("--field").arg(package).arg("Package"))?;
    output(dpkg().args(["--purge", name.trim()]))?;
    let left = output(Command::new("find").arg(&machine).args(["-type", "f", "-not", "-path", "*/var/lib/dpkg/*"]))?;
    ensure!(left.is_empty(), "a purge leaves these files behind:\n{left}");
    Ok(())
}

/// Writes the SBOM of the crate in `directory` in CycloneDX format. It also lists a few crates that only the workspace's
/// other features enable.
fn write_sbom(directory: &str, target: &str, to: &Path) -> Result<()> {
    let program = tool("cargo-cyclonedx", CARGO_CYCLONEDX, &["cyclonedx", "--version"])?;
    // The tool writes a file beside the manifest of every crate. In the real tree, that would cause a rebuild.
    let copy = root().join("target/dist/stage/sources");
    copy_sources(root(), &copy)?;

    let mut sbom = in_workspace(Command::new(program));
    sbom.args(["cyclonedx", "--format=json", "--spec-version=1.5", "--no-build-deps", "--override-filename=dist-sbom"]);
    let directory = copy.join(directory);
    step("SBOM", sbom.args(["--target", target, "--manifest-path"]).arg(directory.join("Cargo.toml")))?;
    fs::copy(directory.join("dist-sbom.json"), to).context("cargo-cyclonedx has written no SBOM")?;
    Ok(())
}
