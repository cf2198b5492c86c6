//! `cargo xtask dist`: Debian packages of a server and of the desktop client, and an archive of the server.
//!
//! Beside the programs of a server are man pages, completions, an example configuration, a systemd unit, and a list of all
//! libraries in them.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};

use crate::cargo::{cargo, empty_directory, root};
use crate::processor::Processor;
use crate::steps::{heading, run, step};
use crate::system::DESKTOP;

/// Each program of a server with its name on a machine. Another `node` may be there already.
const SERVER: [(&str, &str); 2] = [("node", "samira-node"), ("chat", "samira-chat")];

/// The desktop client with its name on a machine.
const WINDOW: (&str, &str) = ("client-fltk", "samira-desktop");

/// Packages with the libraries that the desktop client is linked with, beside the C library.
const WINDOW_NEEDS: &str = "libgcc-s1, libpangocairo-1.0-0, libx11-6, libxcursor1, libxfixes3, libxinerama1";

#[derive(clap::Args)]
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
}

/// A Debian package.
struct Package {
    name: &'static str,
    needs: String,
    /// First line of the description, and the text below it.
    description: [&'static str; 2],
    /// Files that belong to the operator once the package is installed.
    settings: &'static str,
}

pub(crate) fn run_dist(args: &Args) -> Result<()> {
    let here = Processor::here()?;
    let processor = args.arch.unwrap_or(here);
    let out = args.out.clone().unwrap_or_else(|| root().join("target/dist").join(processor.name()));
    empty_directory(&out)?;
    let has_window = processor == here;
    let (servers, window) = match &args.programs {
        Some(directory) => (directory.clone(), has_window.then(|| directory.clone())),
        None => (processor.build_server()?, has_window.then(build_window).transpose()?),
    };
    let version = env!("CARGO_PKG_VERSION");
    let name = format!("samira-{version}-linux-{}", processor.name());
    heading("files");
    let tree = out.join(&name);
    lay_out_server(&servers, &tree, processor)?;
    let (archive, libraries) = (format!("{name}.tar.gz"), format!("{name}.cdx.json"));
    run("tar", Command::new("tar").current_dir(&out).args(["--owner=0", "--group=0", "-czf", &archive, &name]))?;
    let server = Package {
        name: "samira",
        needs: String::new(),
        description: [
            "fault-tolerant chat",
            "Servers that keep conversations going when any one of them dies, without the internet.",
        ],
        settings: "/etc/samira/server.toml\n",
    };
    let mut files = vec![archive, server.make(&tree, &out, processor)?, libraries];
    fs::write(out.join(&files[2]), serde_json::to_string_pretty(&libraries_of_node()?)?)?;
    if let Some(window) = window {
        lay_out_window(&window, &tree, processor)?;
        let window = Package {
            name: "samira-desktop",
            needs: format!("Depends: {}, {WINDOW_NEEDS}\n", c_library()?),
            description: ["window for fault-tolerant chat", "The desktop client of Samira."],
            settings: "",
        };
        files.push(window.make(&tree, &out, processor)?);
    }
    let sums = Command::new("sha256sum").current_dir(&out).args(&files).output();
    let sums = sums.context("cannot run sha256sum")?.stdout;
    fs::write(out.join("SHA256SUMS"), &sums)?;
    println!("{}in {}", String::from_utf8_lossy(&sums), out.display());
    Ok(())
}

impl Package {
    /// Packs a tree of files, removes the tree, and returns the name of the package's file.
    fn make(&self, tree: &Path, out: &Path, processor: Processor) -> Result<String> {
        let Package { name, needs, description: [title, text], settings } = self;
        let (version, architecture) = (env!("CARGO_PKG_VERSION"), processor.debian_name());
        let control = format!(
            "Package: {name}\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: The Samira developers \
             <samira@localhost>\n{needs}Section: net\nPriority: optional\nDescription: {title}\n {text}\n"
        );
        fs::create_dir(tree.join("DEBIAN"))?;
        fs::write(tree.join("DEBIAN/control"), control)?;
        fs::write(tree.join("DEBIAN/conffiles"), settings)?;
        let file = format!("{name}_{version}_{architecture}.deb");
        let mut pack = Command::new("dpkg-deb");
        run("dpkg-deb", pack.args(["--root-owner-group", "--build"]).args([tree, &out.join(&file)]))?;
        fs::remove_dir_all(tree)?;
        Ok(file)
    }
}

/// Builds the desktop client, and returns its directory. The client uses the system's libraries for text and windows.
fn build_window() -> Result<PathBuf> {
    DESKTOP.require()?;
    let mut command = cargo();
    command.args(["build", "--release", "--locked", "--package", "client-fltk", "--bin", "client-fltk"]);
    step("desktop client", &mut command)?;
    Ok(root().join("target/release"))
}

/// The package with the C library, in the version of this machine, because an older one may lack functions.
fn c_library() -> Result<String> {
    let output = Command::new("getconf").arg("GNU_LIBC_VERSION").output().context("cannot run getconf")?;
    let text = String::from_utf8(output.stdout)?;
    let version = text.trim().strip_prefix("glibc ").context("the desktop client needs a machine with glibc")?;
    Ok(format!("libc6 (>= {version})"))
}

/// Copies a program into the tree, without the information for debuggers.
fn install(directory: &Path, (program, name): (&str, &str), tree: &Path, processor: Processor) -> Result<()> {
    let to = tree.join("usr/bin").join(name);
    fs::copy(directory.join(program), &to).with_context(|| format!("no {program} in {}", directory.display()))?;
    processor.strip(&to)
}

fn make_directories(tree: &Path, directories: &[&str]) -> Result<()> {
    for directory in directories {
        fs::create_dir_all(tree.join(directory)).with_context(|| format!("cannot make {directory}"))?;
    }
    Ok(())
}

/// Makes the files of the desktop client as they are on a machine.
fn lay_out_window(programs: &Path, tree: &Path, processor: Processor) -> Result<()> {
    const PICTURES: &str = "usr/share/icons/hicolor/scalable/apps";
    make_directories(tree, &["usr/bin", "usr/share/applications", PICTURES])?;
    install(programs, WINDOW, tree, processor)?;
    let ours = root().join("xtask/dist");
    fs::copy(ours.join("samira.desktop"), tree.join("usr/share/applications/samira.desktop"))?;
    fs::copy(ours.join("samira.svg"), tree.join(PICTURES).join("samira.svg"))?;
    Ok(())
}

/// Makes the files of a server as they are on a machine.
fn lay_out_server(programs: &Path, tree: &Path, processor: Processor) -> Result<()> {
    let directories = [
        "etc/samira",
        "usr/bin",
        "usr/lib/systemd/system",
        "usr/share/bash-completion/completions",
        "usr/share/doc/samira",
        "usr/share/fish/vendor_completions.d",
        "usr/share/man/man1",
        "usr/share/zsh/vendor-completions",
    ];
    make_directories(tree, &directories)?;
    for program in SERVER {
        install(programs, program, tree, processor)?;
    }
    let manual = tree.join("manual");
    run("samira-node manual", processor.command(&tree.join("usr/bin/samira-node")).arg("manual").arg(&manual))?;
    for entry in fs::read_dir(&manual)? {
        let from = entry?.path();
        let name = from.file_name().and_then(|name| name.to_str()).context("a name is text")?;
        let to = match name.rsplit('.').next() {
            Some("1") => format!("usr/share/man/man1/{name}"),
            Some("toml") => "etc/samira/server.toml".to_owned(),
            Some("bash") => "usr/share/bash-completion/completions/samira-node".to_owned(),
            Some("fish") => format!("usr/share/fish/vendor_completions.d/{name}"),
            _ => format!("usr/share/zsh/vendor-completions/{name}"),
        };
        fs::rename(&from, tree.join(to))?;
    }
    fs::remove_dir(&manual)?;
    fs::copy(root().join("xtask/dist/samira.service"), tree.join("usr/lib/systemd/system/samira.service"))?;
    // The whole docs directory is installed, so that the links between its pages work.
    let documents = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "LICENSE-APACHE", "LICENSE-MIT", "docs"];
    let sources = documents.map(|name| root().join(name));
    run("cp", Command::new("cp").arg("-R").args(sources).arg(tree.join("usr/share/doc/samira")))
}

/// The server's SBOM in CycloneDX format: all its libraries, with versions and licences.
fn libraries_of_node() -> Result<Value> {
    let mut tree = cargo();
    tree.args([
        "tree",
        "--package",
        "node",
        "--edges",
        "normal",
        "--prefix",
        "none",
        "--format",
        "{p}|{l}",
        "--no-dedupe",
    ]);
    let output = tree.output().context("cannot run cargo tree")?;
    if !output.status.success() {
        bail!("cargo tree failed: {}", String::from_utf8_lossy(&output.stderr));
    }
    let text = String::from_utf8(output.stdout)?;
    let mut lines: Vec<&str> = text.lines().filter(|line| !line.is_empty()).collect();
    lines.sort_unstable();
    lines.dedup();
    let component = |line: &str| {
        let (package, licence) = line.split_once('|')?;
        let mut words = package.split(' ');
        let (name, version) = (words.next()?, words.next()?.trim_start_matches('v'));
        Some(json!({
            "type": "library", "name": name, "version": version, "purl": format!("pkg:cargo/{name}@{version}"),
            "licenses": [{ "expression": licence }],
        }))
    };
    let components: Vec<Value> = lines.into_iter().filter_map(component).collect();
    Ok(json!({ "bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "components": components }))
}
