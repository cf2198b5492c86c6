//! System packages that some commands need in addition to Rust and a C compiler. On Debian they are installed if the
//! user is root. Elsewhere the command lists them, with the command line that installs them.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result, bail, ensure};

use crate::steps::timed;

/// A check that a part of the system is installed.
#[derive(Debug, Clone, Copy)]
enum Probe {
    /// A program of this name is on the search path.
    Program(&'static str),
    /// A program of this name is on the search path, or the environment variable of the second name is set.
    ProgramOrVariable(&'static str, &'static str),
    /// `pkg-config` knows a library of this name.
    Library(&'static str),
    /// Some font has the letter with this hexadecimal code.
    Letter(&'static str),
    /// A file or directory with this path exists.
    File(&'static str),
    /// `python3` has a module of this name. Some distributions package it separately.
    Module(&'static str),
}

/// Parts of the system that are needed together.
pub(crate) struct Needs {
    /// Beginning of the message about missing parts, with its verb.
    who: &'static str,
    /// The check for each part, and the Debian package that contains it.
    parts: &'static [(Probe, &'static str)],
}

/// Tools and libraries to build FLTK from its source, and Pango for its text.
pub(crate) const DESKTOP: Needs = Needs {
    who: "the desktop client needs",
    parts: &[
        (Probe::Program("g++"), "g++"),
        (Probe::Program("make"), "make"),
        (Probe::Program("cmake"), "cmake"),
        (Probe::Program("pkg-config"), "pkg-config"),
        (Probe::Library("pangocairo"), "libpango1.0-dev"),
        (Probe::Library("pangoxft"), "libpango1.0-dev"),
        (Probe::Library("x11"), "libx11-dev"),
        (Probe::Library("xext"), "libxext-dev"),
        (Probe::Library("xft"), "libxft-dev"),
        (Probe::Library("xinerama"), "libxinerama-dev"),
        (Probe::Library("xcursor"), "libxcursor-dev"),
        (Probe::Library("xrender"), "libxrender-dev"),
        (Probe::Library("xfixes"), "libxfixes-dev"),
    ],
};

/// A virtual X server, a simulated keyboard and mouse, and fonts for several scripts. The fonts are the smallest ones
/// with these letters, 13 MB in all.
pub(crate) const SCREEN: Needs = Needs {
    who: "the tests of the desktop client need",
    parts: &[
        (Probe::Program("Xvfb"), "xvfb"),
        (Probe::Program("xdotool"), "xdotool"),
        (Probe::Program("python3"), "python3"),
        (Probe::Program("setxkbmap"), "x11-xkb-utils"),
        (Probe::Program("fc-list"), "fontconfig"),
        (Probe::Letter("645"), "fonts-dejavu-core"),
        (Probe::Letter("4e2d"), "fonts-wqy-microhei"),
        (Probe::Letter("1f389"), "fonts-noto-color-emoji"),
    ],
};

/// A cross-compiler for Windows.
pub(crate) const MINGW: Needs = Needs {
    who: "the programs for Windows need",
    parts: &[
        (Probe::Program("x86_64-w64-mingw32-g++"), "g++-mingw-w64-x86-64-win32"),
        (Probe::Program("cmake"), "cmake"),
        (Probe::Program("zip"), "zip"),
    ],
};

pub(crate) const WINE: Needs =
    Needs { who: "the test of the programs for Windows needs", parts: &[(Probe::Program("wine"), "wine")] };

/// The AT-SPI accessibility bus. The file is the D-Bus service that starts it.
pub(crate) const ACCESSIBILITY: Needs = Needs {
    who: "the accessibility tests need",
    parts: &[
        (Probe::Program("dbus-daemon"), "dbus-daemon"),
        (Probe::File("/usr/share/dbus-1/services/org.a11y.Bus.service"), "at-spi2-core"),
    ],
};

const CHROMIUM: (Probe, &str) = (Probe::ProgramOrVariable("chromium", "SAMIRA_TEST_CHROMIUM"), "chromium");
const FIREFOX: (Probe, &str) = (Probe::ProgramOrVariable("firefox-esr", "SAMIRA_TEST_FIREFOX"), "firefox-esr");
const CERTUTIL: (Probe, &str) = (Probe::Program("certutil"), "libnss3-tools");
const IP: (Probe, &str) = (Probe::Program("ip"), "iproute2");
const SLAPD: (Probe, &str) = (Probe::File("/usr/sbin/slapd"), "slapd");
const LDAPMODIFY: (Probe, &str) = (Probe::Program("ldapmodify"), "ldap-utils");
const OATHTOOL: (Probe, &str) = (Probe::Program("oathtool"), "oathtool");

/// The part of [`BROWSERS`] that the suite `browser` uses.
pub(crate) const EVERYDAY_BROWSERS: Needs = Needs {
    who: "the everyday browser tests need",
    parts: &[CHROMIUM, FIREFOX, CERTUTIL, IP, SLAPD, LDAPMODIFY, OATHTOOL],
};

/// Three browsers. WebKit needs a virtual X server, and GStreamer to record and play.
/// The other tools install, read and forge certificates, and build a network with reverse proxies, an ACME server,
/// a TURN relay and two directories.
pub(crate) const BROWSERS: Needs = Needs {
    who: "the browser tests need",
    parts: &[
        CHROMIUM,
        FIREFOX,
        (Probe::ProgramOrVariable("WebKitWebDriver", "SAMIRA_TEST_WEBKIT_DRIVER"), "webkit2gtk-driver"),
        (Probe::Program("Xvfb"), "xvfb"),
        (Probe::File("/usr/share/doc/gstreamer1.0-plugins-good"), "gstreamer1.0-plugins-good"),
        (Probe::File("/usr/share/doc/gstreamer1.0-plugins-bad"), "gstreamer1.0-plugins-bad"),
        (Probe::File("/usr/share/doc/gstreamer1.0-libav"), "gstreamer1.0-libav"),
        CERTUTIL,
        (Probe::Program("openssl"), "openssl"),
        (Probe::Program("sqlite3"), "sqlite3"),
        IP,
        (Probe::File("/usr/sbin/nginx"), "nginx"),
        (Probe::Program("caddy"), "caddy"),
        (Probe::Program("pebble"), "pebble"),
        (Probe::Program("lego"), "lego"),
        (Probe::Program("turnserver"), "coturn"),
        SLAPD,
        LDAPMODIFY,
        OATHTOOL,
        (Probe::File("/usr/sbin/samba"), "samba"),
        (Probe::File("/usr/share/samba/setup"), "samba-ad-provision"),
        (Probe::File("/usr/share/doc/samba-dsdb-modules"), "samba-dsdb-modules"),
        (Probe::File("/usr/share/doc/samba-vfs-modules"), "samba-vfs-modules"),
    ],
};

/// The program that merges the scripts and the style sheets of the browser client.
pub(crate) const ESBUILD: Needs =
    Needs { who: "the release build of the browser client needs", parts: &[(Probe::Program("esbuild"), "esbuild")] };

/// The tools that merge and check PO files.
pub(crate) const GETTEXT: Needs =
    Needs { who: "the translations need", parts: &[(Probe::Program("msgfmt"), "gettext")] };

/// The program `ip`, which connects network namespaces.
pub(crate) const MACHINES: Needs =
    Needs { who: "the tests of separate machines need", parts: &[(Probe::Program("ip"), "iproute2")] };

/// An emulator of microcontrollers, a C compiler for them, and the tools for the examples that run on this machine.
pub(crate) const BOARDS: Needs = Needs {
    who: "the firmware needs",
    parts: &[
        (Probe::Program("qemu-system-arm"), "qemu-system-arm"),
        (Probe::Program("arm-none-eabi-gcc"), "gcc-arm-none-eabi"),
        OBJCOPY,
        (Probe::Program("cmake"), "cmake"),
        (Probe::Program("make"), "make"),
        (Probe::Program("ip"), "iproute2"),
    ],
};

const OBJCOPY: (Probe, &str) = (Probe::Program("arm-none-eabi-objcopy"), "binutils-arm-none-eabi");

/// The part of [`BOARDS`] that makes a flash image.
pub(crate) const FLASH_IMAGE: Needs = Needs { who: "the micro:bit firmware needs", parts: &[OBJCOPY] };

/// Python with virtual environments. The packages inside the environment are installed separately.
pub(crate) const PYTHON: Needs = Needs {
    who: "the tools from PyPI need",
    parts: &[(Probe::Program("python3"), "python3"), (Probe::Module("ensurepip"), "python3-venv")],
};

/// The tools with which cargo-deb compresses a package and finds its dependencies.
pub(crate) const PACKAGING: Needs = Needs {
    who: "Debian packages need",
    parts: &[(Probe::Program("dpkg-shlibdeps"), "dpkg-dev"), (Probe::Program("xz"), "xz-utils")],
};

/// Tools that make and boot a Debian system in a container.
pub(crate) const CONTAINERS: Needs = Needs {
    who: "the test of the packages needs",
    parts: &[
        (Probe::Program("debootstrap"), "debootstrap"),
        (Probe::Program("systemd-nspawn"), "systemd-container"),
        (Probe::Program("ip"), "iproute2"),
    ],
};

/// A program that builds a container image without a daemon.
pub(crate) const IMAGE_BUILDER: Needs =
    Needs { who: "the container image needs", parts: &[(Probe::Program("buildah"), "buildah")] };

/// A container engine with DNS between its containers, and the balancer of the Compose file.
pub(crate) const PODMAN: Needs = Needs {
    who: "the test of the image needs",
    parts: &[
        (Probe::Program("podman"), "podman"),
        (Probe::Program("podman-compose"), "podman-compose"),
        (Probe::File("/usr/lib/podman/aardvark-dns"), "aardvark-dns"),
        (Probe::File("/usr/sbin/haproxy"), "haproxy"),
    ],
};

/// The programs that the documentation of monitoring, webhooks, bots and calls uses, and Unicode's list of emoji.
pub(crate) const THIRD_PARTY: Needs = Needs {
    who: "the tests with third-party programs need",
    parts: &[
        (Probe::Program("prometheus"), "prometheus"),
        (Probe::Program("prometheus-alertmanager"), "prometheus-alertmanager"),
        (Probe::Program("curl"), "curl"),
        (Probe::Program("jq"), "jq"),
        (Probe::Program("turnserver"), "coturn"),
        (Probe::File("/usr/share/unicode/emoji/emoji-test.txt"), "unicode-data"),
        (Probe::Program("valgrind"), "valgrind"),
    ],
};

/// Compilers for programs that need no library of the system.
pub(crate) const FOR_X86_64: Needs = Needs {
    who: "static programs for x86_64 need",
    parts: &[
        (Probe::Program("x86_64-linux-gnu-gcc"), "gcc-x86-64-linux-gnu"),
        (Probe::Program("x86_64-linux-musl-gcc"), "musl-dev:amd64"),
    ],
};

/// The same for another processor.
pub(crate) const FOR_AARCH64: Needs = Needs {
    who: "static programs for aarch64 need",
    parts: &[
        (Probe::Program("aarch64-linux-gnu-gcc"), "gcc-aarch64-linux-gnu"),
        (Probe::Program("aarch64-linux-musl-gcc"), "musl-dev:arm64"),
    ],
};

/// Programs that run those of another processor. The server writes its own man pages.
pub(crate) const EMULATORS: Needs = Needs {
    who: "packages for another processor need",
    parts: &[
        (Probe::Program("qemu-aarch64-static"), "qemu-user-static"),
        (Probe::Program("qemu-x86_64-static"), "qemu-user-static"),
    ],
};

/// Keeps dpkg from unpacking the units and init scripts of the servers above. Debian would enable and start them, and the
/// tests run their own. `apt-get purge` and a new installation bring them back.
const WITHOUT_SERVICES: [&str; 11] = [
    "-oDPkg::Options::=--path-exclude=*/systemd/system/nginx*",
    "-oDPkg::Options::=--path-exclude=*/systemd/system/prometheus*",
    "-oDPkg::Options::=--path-exclude=/etc/init.d/nginx",
    "-oDPkg::Options::=--path-exclude=/etc/init.d/prometheus*",
    "-oDPkg::Options::=--path-exclude=*/systemd/system/?mbd*",
    "-oDPkg::Options::=--path-exclude=*/systemd/system/samba*",
    "-oDPkg::Options::=--path-exclude=/etc/init.d/?mbd",
    "-oDPkg::Options::=--path-exclude=/etc/init.d/samba*",
    "-oDPkg::Options::=--path-exclude=/etc/init.d/slapd",
    "-oDPkg::Options::=--path-exclude=*/systemd/system/coturn*",
    "-oDPkg::Options::=--path-exclude=/etc/init.d/coturn",
];

impl Probe {
    fn succeeds(self) -> bool {
        match self {
            Probe::Program(name) => {
                let path = std::env::var_os("PATH").unwrap_or_default();
                std::env::split_paths(&path).any(|directory| directory.join(name).is_file())
            }
            Probe::ProgramOrVariable(name, variable) => {
                std::env::var_os(variable).is_some() || Probe::Program(name).succeeds()
            }
            Probe::Library(name) => output_of("pkg-config", &["--exists", name]).is_some(),
            Probe::Letter(code) => {
                output_of("fc-list", &[&format!(":charset={code}"), "file"]).is_some_and(|files| !files.is_empty())
            }
            Probe::File(path) => Path::new(path).exists(),
            Probe::Module(name) => output_of("python3", &["-c", &format!("import {name}")]).is_some(),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Probe::Program(name) | Probe::Library(name) | Probe::File(name) | Probe::Module(name) => name,
            Probe::ProgramOrVariable(name, _) => name,
            Probe::Letter(_) => "fonts",
        }
    }
}

impl Needs {
    /// Names of the missing parts, and the packages that contain them. `None` if nothing is missing.
    fn missing(&self) -> Option<(Vec<&'static str>, Vec<&'static str>)> {
        let missing = self.parts.iter().filter(|(probe, _)| !probe.succeeds());
        let (names, packages): (BTreeSet<_>, BTreeSet<_>) =
            missing.map(|(probe, package)| (probe.name(), *package)).unzip();
        (!names.is_empty()).then(|| (Vec::from_iter(names), Vec::from_iter(packages)))
    }

    /// Whether all parts are installed.
    pub(crate) fn is_installed(&self) -> bool {
        self.missing().is_none()
    }

    /// Installs the missing parts.
    ///
    /// # Errors
    /// When the installation fails, or the user may not install packages. The error then has the command that does.
    pub(crate) fn require(&self) -> Result<()> {
        let Some((names, packages)) = self.missing() else { return Ok(()) };
        ensure!(
            rustix::process::geteuid().is_root() && Probe::Program("apt-get").succeeds(),
            "{} what is missing here: {}. Debian and Ubuntu: apt-get install {}",
            self.who,
            names.join(", "),
            packages.join(" ")
        );
        let is_installed = timed(&format!("{} {}", self.who, packages.join(" ")), || install(&packages))?;
        ensure!(is_installed, "apt-get install {} failed", packages.join(" "));
        match self.missing() {
            None => Ok(()),
            Some((names, _)) => bail!("{} are installed, and {} still missing", packages.join(" "), names.join(", ")),
        }
    }
}

/// Installs Debian packages. Returns whether that succeeded.
fn install(packages: &[&str]) -> Result<bool> {
    static HAS_UPDATED: AtomicBool = AtomicBool::new(false);
    // A fresh machine has no package lists, or old ones. Those may offer a Firefox that is too old for Playwright. If the
    // update fails, the installation may still work.
    if !HAS_UPDATED.swap(true, Ordering::Relaxed) {
        apt_get(&["update", "--quiet=2"])?;
    }
    let options = ["install", "--yes", "--quiet=2", "--no-install-recommends"];
    apt_get(&[&options[..], &WITHOUT_SERVICES, packages].concat())
}

/// Runs `apt-get` and shows its output. Returns whether it succeeded.
fn apt_get(args: &[&str]) -> Result<bool> {
    let mut command = Command::new("apt-get");
    command.args(args).env("DEBIAN_FRONTEND", "noninteractive").stdin(Stdio::null());
    Ok(command.status().context("cannot run apt-get")?.success())
}

/// Output of a program, if it succeeds.
fn output_of(program: impl AsRef<Path>, args: &[&str]) -> Option<Vec<u8>> {
    let output = Command::new(program.as_ref()).args(args).stdin(Stdio::null()).output().ok()?;
    output.status.success().then_some(output.stdout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_parts_are_listed_once_with_their_packages() {
        let needs = Needs {
            who: "the test needs",
            parts: &[
                (Probe::File("/bin/sh"), "dash"),
                (Probe::File("/etc"), "base-files"),
                (Probe::Program("no-such-program"), "one"),
                (Probe::Library("no-such-library"), "two"),
                (Probe::Library("no-such-library-either"), "two"),
            ],
        };
        let names = vec!["no-such-library", "no-such-library-either", "no-such-program"];
        assert_eq!(needs.missing(), Some((names, vec!["one", "two"])));
        assert!(!needs.is_installed());
        assert!(Needs { who: "the test needs", parts: &[(Probe::File("/bin/sh"), "dash")] }.is_installed());
    }
}
