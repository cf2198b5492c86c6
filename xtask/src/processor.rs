//! CPU architectures that packages are built for, with their cross-compilers and emulators.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::cargo::{cargo, target_dir};
use crate::set_up::add_target;
use crate::steps::{run, step};
use crate::system::{EMULATORS, FOR_AARCH64, FOR_X86_64};
use crate::web::{self, PageProfile};

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Processor {
    /// 64-bit Intel and AMD
    #[value(name = "x86_64")]
    X86_64,
    /// 64-bit ARM, such as a Raspberry Pi 4
    Aarch64,
}

impl Processor {
    /// The processor of this machine.
    ///
    /// # Errors
    /// When packages are not made for it.
    pub(crate) fn host() -> Result<Self> {
        match std::env::consts::ARCH {
            "x86_64" => Ok(Processor::X86_64),
            "aarch64" => Ok(Processor::Aarch64),
            other => bail!("there are no packages for {other}"),
        }
    }

    fn is_host(self) -> bool {
        self.name() == std::env::consts::ARCH
    }

    /// Name as Rust and Linux use it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Processor::X86_64 => "x86_64",
            Processor::Aarch64 => "aarch64",
        }
    }

    /// Name as Debian and container images use it.
    pub(crate) fn debian_name(self) -> &'static str {
        match self {
            Processor::X86_64 => "amd64",
            Processor::Aarch64 => "arm64",
        }
    }

    /// The compiler's target for programs that need no library of the system.
    pub(crate) fn static_target(self) -> String {
        format!("{}-unknown-linux-musl", self.name())
    }

    /// The compiler's target for programs that use the system's libraries.
    pub(crate) fn dynamic_target(self) -> String {
        format!("{}-unknown-linux-gnu", self.name())
    }

    /// Installs what static programs need, if the user may do that. Returns the target of the compiler.
    fn provide_tools(self) -> Result<String> {
        let needs = if self == Processor::X86_64 { FOR_X86_64 } else { FOR_AARCH64 };
        if !self.is_host() {
            if !needs.is_installed() && rustix::process::geteuid().is_root() {
                let mut dpkg = Command::new("dpkg");
                run("dpkg", dpkg.args(["--add-architecture", self.debian_name()]))?;
            }
            EMULATORS.require()?;
        }
        let first = || format!("Debian and Ubuntu first need `dpkg --add-architecture {}`", self.debian_name());
        needs.require().with_context(first)?;
        let target = self.static_target();
        add_target(&target)?;
        Ok(target)
    }

    /// Builds the programs of a server, and returns their directory. They are static, so they run on every Linux.
    /// The server embeds the browser client.
    ///
    /// # Errors
    /// When a tool is missing, or the build fails.
    pub(crate) fn build_server(self) -> Result<PathBuf> {
        let target = self.provide_tools()?;
        web::build(PageProfile::Release, &[])?;
        let mut command = cargo();
        command.env("SAMIRA_WEB_FILES", web::files());
        command.args(["build", "--release", "--locked", "--package", "node", "--package", "chat"]);

        let tools = format!("{}-linux", self.name());
        let name = target.replace('-', "_");
        command.env(format!("CC_{name}"), format!("{tools}-musl-gcc"));
        command.env(format!("AR_{name}"), format!("{tools}-gnu-ar"));
        command.env(format!("CARGO_TARGET_{}_LINKER", name.to_uppercase()), format!("{tools}-gnu-gcc"));
        step("static programs", command.args(["--target", &target]))?;
        Ok(target_dir().join(target).join("release"))
    }

    /// A command that runs a program for this processor here.
    pub(crate) fn command(self, program: &Path) -> Command {
        if self.is_host() {
            return Command::new(program);
        }
        let mut emulator = Command::new(format!("qemu-{}-static", self.name()));
        emulator.arg(program);
        emulator
    }

    /// Copies a program without its debug information.
    ///
    /// # Errors
    /// When the tool is missing, or the file is no such program.
    pub(crate) fn strip(self, program: &Path, to: &Path) -> Result<()> {
        let tool = if self.is_host() { "strip".to_owned() } else { format!("{}-linux-gnu-strip", self.name()) };
        run(&tool, Command::new(&tool).arg(program).arg("-o").arg(to))
    }
}
