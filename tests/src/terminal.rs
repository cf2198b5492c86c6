//! A pseudo-terminal for a child process. Some output is printed only to a terminal.

use std::fs::{File, OpenOptions};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;

use rustix::fs::OFlags;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

/// Opens a terminal. The first file reads what a program writes to the second; lines end with CR LF.
///
/// # Panics
/// When the system has no free terminal.
pub fn open() -> (File, File) {
    let screen = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).expect("a terminal is free");
    grantpt(&screen).expect("it is ours");
    unlockpt(&screen).expect("it is ours");
    let name = ptsname(&screen, Vec::new()).expect("a terminal has a name");
    let name = std::ffi::OsStr::from_bytes(name.as_bytes());
    let no_controlling = i32::try_from(OFlags::NOCTTY.bits()).expect("flags are small");
    let program = OpenOptions::new().read(true).write(true).custom_flags(no_controlling).open(name);
    (File::from(screen), program.expect("a new terminal can be opened"))
}
