//! `cargo xtask tidy`: repository rules that the compiler does not check.
//!
//! Most of them concern the directions of dependencies. One folder owns each heavy crate, lower layers do not use
//! higher ones, and no two files import each other ([`cycles`]). A new direction is a decision (docs/adr/), which
//! changes the lists here as well.

mod cycles;
mod packed_let;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::cargo::root;

/// A crate that only some folders or files of the product may use.
struct Owned {
    name: &'static str,
    /// Prefixes of the permitted paths, relative to the root.
    owners: &'static [&'static str],
}

const OWNED: &[Owned] = &[
    Owned {
        name: "mio",
        owners: &[
            "node/src/transport",
            "node/src/connection/bridge.rs",
            "client-fltk/native/src/net",
            "client-fltk/native/src/platform",
        ],
    },
    Owned { name: "tonic", owners: &["node/src/grpc", "proto/src"] },
    Owned {
        name: "quinn",
        owners: &[
            "node/consensus/src/quic",
            // The TLS settings for QUIC have types from quinn.
            "node/consensus/src/trust",
        ],
    },
    Owned {
        name: "rustls",
        owners: &[
            "node/consensus",
            "node/src/transport",
            // The TLS session of a WebSocket passes through here.
            "node/src/connection",
            // These folders use only the types of certificates and keys.
            "node/src/grpc",
            "node/src/http",
            "node/src/web_identity",
            "node/src/network/outbound.rs",
            "node/sign-in",
            "node/src/bootstrap",
            "node/src/backup",
            "client-fltk/native/src/net",
        ],
    },
    Owned { name: "tachys", owners: &["client-fltk/web/src"] },
    Owned { name: "axum", owners: &["node/src/http"] },
    // The transport uses it only in tests, as a client.
    Owned { name: "tungstenite", owners: &["node/src/http/websocket.rs", "node/src/transport/websocket.rs"] },
    Owned { name: "openraft", owners: &["node/consensus/src/raft"] },
    Owned { name: "fltk", owners: &["client-fltk/src"] },
    Owned { name: "accesskit", owners: &["client-fltk/src/view", "client-fltk/src/platform"] },
    Owned { name: "accesskit_unix", owners: &["client-fltk/src/platform"] },
    Owned { name: "notify_rust", owners: &["client-fltk/src/platform"] },
    Owned { name: "linkify", owners: &["wire/markup/src/format"] },
    Owned { name: "rusqlite", owners: &["node/storage", "client-fltk/native/src/store"] },
];

/// Names that the code in a folder must not use.
struct Forbidden {
    under: &'static str,
    names: &'static [&'static str],
}

const FORBIDDEN: &[Forbidden] = &[
    Forbidden { under: "wire/src", names: &["std", "tracing"] },
    Forbidden {
        under: "node/chat/src",
        names: &["std::fs", "std::net", "std::thread", "Instant", "SystemTime", "HashMap", "HashSet"],
    },
    Forbidden { under: "node/consensus/src/trust", names: &["crate::quic", "crate::raft", "crate::cluster"] },
    Forbidden {
        under: "node/src/transport",
        names: &["node_consensus::raft", "node_consensus::quic", "chat_state", "node_storage"],
    },
    Forbidden { under: "client-fltk", names: &["node"] },
    Forbidden {
        under: "client-fltk/core/src",
        names: &["std::fs", "std::thread", "TcpStream", "UdpSocket", "ToSocketAddrs", "Instant", "SystemTime"],
    },
    Forbidden { under: "client-fltk/core/src/model", names: &["crate::engine", "crate::store", "HashMap", "HashSet"] },
];

/// Manifests that declare dependencies. The other crates inherit theirs from the first.
const MANIFESTS: [&str; 7] = [
    "Cargo.toml",
    "client-fltk/web/Cargo.toml",
    "client-fltk/web/worker/Cargo.toml",
    "client-fltk/web/bundle/Cargo.toml",
    "wire/firmware/wifi/Cargo.toml",
    "wire/firmware/wifi/esp32c3/Cargo.toml",
    "wire/firmware/wifi/host/Cargo.toml",
];

/// Folders with code that nobody here has written.
const NOT_OURS: [&str; 3] = ["generated", "node_modules", "target"];

/// Length from which a source file gets a warning. It is no error, so that nobody compresses a file to fit.
const LONG_FILE_LINES: usize = 800;

/// Checks every source file and every dependency.
///
/// # Errors
/// When a rule is violated. The error lists each violation with its place.
pub(crate) fn run() -> Result<()> {
    let mut files = Vec::new();
    for member in ["wire", "proto", "node", "client-fltk", "xtask", "tests"] {
        source_files(&root().join(member), &mut files)?;
    }
    // This file contains the names that it looks for.
    files.retain(|file| !file.to_string_lossy().contains("xtask/src/tidy"));
    files.sort();
    let mut findings = Vec::new();
    let mut sources = Vec::new();
    for file in &files {
        let text = fs::read_to_string(file).with_context(|| format!("cannot read {}", file.display()))?;
        let path = file.strip_prefix(root()).expect("found under the root").to_string_lossy().replace('\\', "/");
        check(&path, &text, &mut findings);
        if let Some(warning) = length_warning(&path, &text) {
            println!("   warning: {warning}");
        }
        sources.push((path, text));
    }
    findings.extend(cycles::find(&sources));
    let read = |path| fs::read_to_string(root().join(path)).with_context(|| format!("cannot read {path}"));
    let reasons = read("docs/dependencies.md")?;
    for path in MANIFESTS {
        check_reasons(path, &read(path)?, &reasons, &mut findings);
    }
    ensure!(findings.is_empty(), "tidy found {} violations:\n{}", findings.len(), findings.join("\n"));
    println!("   {} files are tidy", files.len());
    Ok(())
}

fn source_files(folder: &Path, found: &mut Vec<PathBuf>) -> Result<()> {
    for entry in fs::read_dir(folder).with_context(|| format!("cannot read {}", folder.display()))? {
        let path = entry?.path();
        if path.is_dir() && path.file_name().is_some_and(|name| NOT_OURS.iter().all(|other| name != *other)) {
            source_files(&path, found)?;
        } else if path.extension().is_some_and(|extension| ["rs", "js", "css"].iter().any(|it| extension == *it)) {
            found.push(path);
        }
    }
    Ok(())
}

fn check(path: &str, text: &str, findings: &mut Vec<String>) {
    let mut report = |line, what: String| findings.push(format!("{path}:{line}: {what}"));
    let mut in_tests = path.ends_with("/tests.rs") || path.contains("/tests/");
    for (line, code) in (1..).zip(text.lines()) {
        // By convention the tests are the last item in a file.
        in_tests |= code.starts_with("mod tests {");
        let code = code.split("//").next().unwrap_or_default();
        for Owned { name, owners } in OWNED.iter().filter(|_| !path.starts_with("tests/")) {
            if uses_crate(code, name) && !owners.iter().any(|owner| path.starts_with(owner)) {
                report(line, format!("{name} belongs to {}", owners.join(", ")));
            }
        }
        for Forbidden { under, names } in FORBIDDEN {
            for name in names.iter().filter(|name| path.starts_with(under) && !in_tests && mentions(code, name)) {
                report(line, format!("{under} must not use {name}"));
            }
        }
        if code.trim_start().starts_with("#[ignore]") {
            report(line, "name the suite that runs this test, as in #[ignore = \"namespaces\"]".into());
        }
        if searches_for_bare_number(code) {
            report(line, "a timestamp, port or id can contain this number; search for the words around it too".into());
        }
    }
    if is_product(path) {
        for line in packed_let::find(text) {
            report(line, "give each of these values a `let` of its own".into());
        }
    }
}

/// Whether a file holds Rust code that is no test.
fn is_product(path: &str) -> bool {
    let is_test = path.starts_with("tests/") || path.ends_with("/tests.rs") || path.contains("/tests/");
    path.ends_with(".rs") && !is_test && !path.contains("/benches/")
}

fn length_warning(path: &str, text: &str) -> Option<String> {
    let lines = text.lines().count();
    (lines > LONG_FILE_LINES).then(|| format!("{path} has {lines} lines; consider splitting it by subject"))
}

/// Whether a line searches a text for digits alone, as in `log.contains("120")`.
fn searches_for_bare_number(code: &str) -> bool {
    let mut needles = code.split(".contains(\"").skip(1).filter_map(|rest| rest.split_once("\")"));
    needles.any(|(needle, _)| needle.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Whether a line uses the crate `name`, in a path or an import.
fn uses_crate(code: &str, name: &str) -> bool {
    occurrences(code, name).any(|(before, after)| {
        let import = before.trim_end().ends_with("use") && after.starts_with([';', ' ', ':']);
        !before.ends_with("::") && (after.starts_with("::") || import)
    })
}

/// Whether a line names this path, type or crate.
fn mentions(code: &str, name: &str) -> bool {
    if name.starts_with(char::is_lowercase) && !name.contains("::") {
        return uses_crate(code, name);
    }
    occurrences(code, name).next().is_some()
}

/// Text before and after each occurrence of `name` as a whole word.
fn occurrences<'a>(code: &'a str, name: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let in_word = |c: char| c.is_alphanumeric() || c == '_';
    code.match_indices(name)
        .map(|(at, found)| (&code[..at], &code[at + found.len()..]))
        .filter(move |(before, after)| !before.ends_with(in_word) && !after.starts_with(in_word))
}

/// Checks that each dependency that a manifest declares has its reason in `reasons`.
fn check_reasons(path: &str, manifest: &str, reasons: &str, findings: &mut Vec<String>) {
    let mut inside = false;
    for (line, text) in (1..).zip(manifest.lines()) {
        if text.starts_with('[') {
            inside = text.ends_with("dependencies]");
        } else if inside
            && let Some((name, value)) = text.split_once(" = ")
            && !(name.starts_with('#') || text.contains("workspace = true") || value.contains("path = "))
            && !reasons.contains(&format!("`{name}`"))
        {
            findings.push(format!("{path}:{line}: {name} has no line in docs/dependencies.md"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(path: &str, text: &str) -> Vec<String> {
        let mut findings = Vec::new();
        check(path, text, &mut findings);
        findings
    }

    #[test]
    fn a_heavy_crate_stays_in_its_folder() {
        let outside = ["use mio::net::TcpStream;", "use mio;", "let poll = mio::Poll::new();", "pub use mio as m;"];
        for code in outside {
            assert_eq!(found("node/src/service/x.rs", code).len(), 1, "{code}");
            assert!(found("node/src/transport/x.rs", code).is_empty(), "{code}");
        }
        for code in ["// mio::Poll", "let mio = 1;", "my_mio::x()", "crate::mio::x()"] {
            assert!(found("node/src/service/x.rs", code).is_empty(), "{code}");
        }
    }

    #[test]
    fn lower_layers_cannot_import_higher_ones() {
        let check = |path, code, expected| assert_eq!(found(path, code).len(), expected, "{path}: {code}");
        check("node/src/transport/x.rs", "use node_consensus::raft::io::propose::Proposer;", 1);
        check("node/chat/src/apply.rs", "let now = Instant::now();", 1);
        check("node/chat/src/apply.rs", "use std::collections::BTreeMap;", 0);
        check("wire/src/x.rs", "use std::vec::Vec;", 1);
        check("wire/src/x.rs", "use core::str;", 0);
        check("wire/src/x.rs", "extern crate std;", 0);
        check("wire/src/x.rs", "#[cfg(test)]\nmod tests {\n use std::vec::Vec;", 0);
        check("wire/tests/x.rs", "use std::vec::Vec;", 0);
        check("client-fltk/core/src/app/x.rs", "use std::thread;", 1);
        check("client-fltk/core/src/app/x.rs", "use fltk::app;", 1);
        check("client-fltk/src/view/x.rs", "use fltk::app;", 0);
    }

    #[test]
    fn a_declared_dependency_needs_a_reason() {
        let manifest = "[package]\nname = 'x'\n[dependencies]\nknown = '1'\nnew = '1'\nown = { path = 'own' }\nold.workspace = true";
        let mut findings = Vec::new();
        check_reasons("x/Cargo.toml", manifest, "| `known` | why |", &mut findings);
        assert_eq!(findings, ["x/Cargo.toml:5: new has no line in docs/dependencies.md"]);
    }

    #[test]
    fn rejects_ignored_tests_without_a_suite() {
        assert_eq!(found("tests/tests/x.rs", "    #[ignore]").len(), 1);
    }

    #[test]
    fn rejects_log_assertions_that_could_match_a_timestamp() {
        assert_eq!(found("tests/tests/x.rs", r#"assert!(log.contains("up") && !log.contains("120"));"#).len(), 1);
        assert!(found("tests/tests/x.rs", r#"assert!(!log.contains("error 120"));"#).is_empty());
    }

    #[test]
    fn long_file_is_a_warning_and_no_violation() {
        let long = "\n".repeat(LONG_FILE_LINES + 1);
        assert!(found("node/src/x.rs", &long).is_empty());
        assert!(length_warning("node/src/x.rs", &long).is_some());
        assert!(length_warning("node/src/x.rs", &long[1..]).is_none());
    }

    #[test]
    fn rejects_packed_bindings_in_product_code_only() {
        let code = "let (a, b) = (x, y);";
        assert_eq!(found("node/src/x.rs", code).len(), 1);
        assert!(found("node/src/service/tests/x.rs", code).is_empty());
        assert!(found("tests/sim/src/x.rs", code).is_empty());
    }
}
