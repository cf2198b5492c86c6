//! The desktop client and `chat` for Windows, cross-compiled with MinGW.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use crate::cargo::{Profile, VERSION, cargo, root, target_dir};
use crate::notices::{self, Program};
use crate::set_up::add_target;
use crate::steps::{run, step};
use crate::system::MINGW;

pub(crate) const TARGET: &str = "x86_64-pc-windows-gnu";

/// A cargo command for both programs.
pub(crate) fn cargo_for(subcommand: &str) -> Result<Command> {
    add_target(TARGET)?;
    MINGW.require()?;
    let mut command = cargo();
    command.args([subcommand, "--locked", "--package=client-fltk", "--package=chat", "--target", TARGET]);
    Ok(command)
}

/// Builds both programs, and returns their directory.
pub(crate) fn build(is_release: bool) -> Result<PathBuf> {
    let profile = if is_release { Profile::Release } else { Profile::Test };
    step("programs for Windows", cargo_for("build")?.arg(profile.flag()))?;
    Ok(target_dir().join(TARGET).join(if is_release { "release" } else { "debug" }))
}

/// Builds them for the tests, with the library that Wine lacks.
pub(crate) fn build_for_wine() -> Result<()> {
    let mut gcc = Command::new("x86_64-w64-mingw32-gcc");
    gcc.args(["-shared", "-o"]).arg(build(false)?.join("bcryptprimitives.dll"));
    run("gcc", gcc.arg(root().join("tests/desktop/bcryptprimitives.c")))
}

/// Makes the portable archive in the directory `out`.
pub(crate) fn package(stage: &Path, out: &Path) -> Result<()> {
    let programs = build(true)?;
    let name = format!("samira-{VERSION}-windows-x86_64");
    let folder = stage.join(&name);
    fs::create_dir(&folder)?;
    for program in ["client-fltk.exe", "chat.exe"] {
        run(
            "strip",
            Command::new("x86_64-w64-mingw32-strip").arg("-o").args([folder.join(program), programs.join(program)]),
        )?;
    }
    notices::write_with_own_licences(&[Program::new("client-fltk", TARGET), Program::new("chat", TARGET)], &folder)?;
    step(
        "archive for Windows",
        Command::new("zip").current_dir(stage).arg("-qr9").arg(out.join(format!("{name}.zip"))).arg(name),
    )
}
