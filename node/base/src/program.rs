//! The name under which this program was started.

use std::fmt;
use std::path::PathBuf;

/// Name of the server's executable in distribution packages, where `node` belongs to Node.js.
pub const PACKAGED: &str = "samira-node";

/// The name of this program, for messages that quote a command: ``format!("see `{NODE} status`")``.
pub const NODE: Name = Name;

/// The type of [`NODE`]. If the program was started by a relative path such as `./node`, it displays as that path,
/// because a bare `node` would not be found, or would start Node.js. Otherwise it displays as the [`file_name`].
#[derive(Debug, Clone, Copy)]
pub struct Name;

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match relative_path() {
            Some(path) => write!(f, "{}", path.display()),
            None => f.write_str(file_name()),
        }
    }
}

/// Like [`NODE`], for a command that is run in another directory: a relative path is made absolute.
pub fn from_any_directory() -> PathBuf {
    relative_path().and_then(|path| std::path::absolute(path).ok()).unwrap_or_else(|| file_name().into())
}

/// Returns [`PACKAGED`] if the program was started under that name, and otherwise `node`.
pub fn file_name() -> &'static str {
    if is_packaged() { PACKAGED } else { "node" }
}

/// Whether the program was started as [`PACKAGED`], and so uses the paths of the system service by default.
pub fn is_packaged() -> bool {
    started_as().ends_with(PACKAGED)
}

/// The path by which the program was started, if it is relative and more than a name on the search path.
fn relative_path() -> Option<PathBuf> {
    let path = started_as();
    let has_directory = path.components().count() > 1;
    (path.is_relative() && has_directory && path.ends_with(file_name())).then_some(path)
}

/// The first word of the command line.
fn started_as() -> PathBuf {
    std::env::args_os().next().unwrap_or_default().into()
}
