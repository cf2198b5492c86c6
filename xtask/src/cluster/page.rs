//! Builds the browser client while the server is built and while the cluster runs.
//!
//! The build has two parts, and each ends with a long step on one core. So the WebAssembly module is built beside the
//! server, at a priority that takes only idle CPU time. The bundler follows the server, with which it shares the derive
//! macros. Until both are done, the nodes serve a placeholder that shows their progress.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use anyhow::{Context, Result, bail};

use crate::cargo::at_lowest_priority;
use crate::steps::output;
use crate::web::{self, PageProfile};

/// The placeholder's HTML, with `{{status}}` in place of the progress.
const PLACEHOLDER: &str = include_str!("placeholder/index.html");

/// The placeholder's script and style. They are files of their own, because the nodes forbid inline ones.
const PLACEHOLDER_FILES: [(&str, &str); 2] = [
    ("placeholder.js", include_str!("placeholder/placeholder.js")),
    ("placeholder.css", include_str!("placeholder/placeholder.css")),
];

/// A build of the browser client that has begun with the WebAssembly module.
pub(super) struct PageBuild {
    profile: PageProfile,
    module: JoinHandle<Result<()>>,
    placeholder: Arc<Placeholder>,
}

impl PageBuild {
    /// Starts to build the module in the background.
    ///
    /// # Errors
    /// When a tool cannot be installed.
    pub(super) fn start(profile: PageProfile) -> Result<Self> {
        profile.require_tools()?;
        let placeholder = Arc::new(Placeholder::new(web::files()));
        let progress = Arc::clone(&placeholder);
        let module = thread::spawn(move || compile(at_lowest_priority(&web::build_module(profile)), &progress));
        Ok(Self { profile, module, placeholder })
    }

    /// Builds the bundler, waits for the module, and replaces the placeholder with the real page.
    ///
    /// # Errors
    /// When a part does not build. The error contains the compiler's messages.
    pub(super) fn finish(self) -> Result<()> {
        let bundler = compile(web::build_bundler(self.profile), &self.placeholder);
        let module = self.module.join().expect("the thread does not panic");
        let result = bundler.and(module).and_then(|()| {
            self.placeholder.show("Putting the parts together.");
            output(&mut web::run_bundler(self.profile))
        });
        match result {
            Ok(_) => self.placeholder.remove_files(),
            Err(_) => self.placeholder.show("The build has failed. The terminal says why."),
        }
        result.map(drop)
    }
}

/// Runs a `cargo build`, and shows each crate that it begins to compile.
fn compile(mut cargo: Command, placeholder: &Placeholder) -> Result<()> {
    let mut child = cargo.arg("--color=never").stderr(Stdio::piped()).spawn().context("cannot run cargo")?;
    let stderr = BufReader::new(child.stderr.take().expect("stderr is a pipe"));
    let mut messages = Vec::new();
    for line in stderr.lines().map_while(Result::ok) {
        match crate_being_compiled(&line) {
            Some(name) => placeholder.show_crate(name),
            None => messages.push(line),
        }
    }
    if !child.wait()?.success() {
        bail!("{}", messages.join("\n"));
    }
    Ok(())
}

/// The name in a line of cargo like `   Compiling serde v1.0.0`.
fn crate_being_compiled(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("Compiling ")?.split(' ').next()
}

/// The page that browsers get until the first build is done. The page of an earlier build is never replaced by it.
struct Placeholder {
    directory: PathBuf,
    /// Number of crates that have been shown. The lock also keeps two threads from writing the page at once.
    crates: Mutex<usize>,
}

impl Placeholder {
    fn new(directory: PathBuf) -> Self {
        let placeholder = Self { directory, crates: Mutex::new(0) };
        placeholder.show("The compiler is starting.");
        placeholder
    }

    fn show_crate(&self, name: &str) {
        let mut crates = self.crates.lock().unwrap_or_else(PoisonError::into_inner);
        *crates += 1;
        self.show(&format!("Compiling crate number {crates}: {name}"));
    }

    fn show(&self, status: &str) {
        // Without the placeholder, the nodes answer with a short text of their own. So a failure needs no report.
        let _ = self.write(status);
    }

    fn write(&self, status: &str) -> std::io::Result<()> {
        let index = self.directory.join("index.html");
        let has_real_page = fs::read_to_string(&index).is_ok_and(|html| !html.contains("placeholder.js"));
        if has_real_page {
            return Ok(());
        }
        fs::create_dir_all(&self.directory)?;
        for (name, content) in PLACEHOLDER_FILES {
            self.replace(name, content)?;
        }
        self.replace("index.html", &PLACEHOLDER.replace("{{status}}", status))
    }

    /// Writes a file atomically, so that no node serves half of it.
    fn replace(&self, name: &str, content: &str) -> std::io::Result<()> {
        let path = self.directory.join(name);
        let temporary = path.with_added_extension("new");
        fs::write(&temporary, content)?;
        fs::rename(temporary, path)
    }

    fn remove_files(&self) {
        for (name, _) in PLACEHOLDER_FILES {
            // They are missing if an earlier build had left a page.
            let _ = fs::remove_file(self.directory.join(name));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[test]
    fn placeholder_names_the_crate_that_is_being_compiled() {
        let directory = tempfile::tempdir().unwrap();
        let placeholder = Placeholder::new(directory.path().join("web"));
        compile(shell("printf '   Compiling a v1.0.0\\n   Compiling tachys v0.2.0\\n' >&2"), &placeholder).unwrap();
        let html = fs::read_to_string(directory.path().join("web/index.html")).unwrap();
        assert!(html.contains("Compiling crate number 2: tachys"), "{html}");
    }

    #[test]
    fn placeholder_leaves_the_page_of_an_earlier_build() {
        let directory = tempfile::tempdir().unwrap();
        let index = directory.path().join("index.html");
        fs::write(&index, "the real page").unwrap();
        Placeholder::new(directory.path().to_owned()).show_crate("web");
        assert_eq!(fs::read_to_string(index).unwrap(), "the real page");
    }

    #[test]
    fn failed_build_reports_the_messages_of_the_compiler() {
        let directory = tempfile::tempdir().unwrap();
        let placeholder = Placeholder::new(directory.path().to_owned());
        let error = compile(shell("echo 'error: expected `;`' >&2; exit 1"), &placeholder).unwrap_err();
        assert_eq!(error.to_string(), "error: expected `;`");
    }
}
