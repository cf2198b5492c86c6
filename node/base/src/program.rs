//! The name under which this program was started.

use std::fmt;
use std::path::Path;

/// Name of the server's executable in distribution packages, where `node` belongs to Node.js.
pub const PACKAGED: &str = "samira-node";

/// How the README starts the program. A bare `node` would not be found there, or would start Node.js.
const IN_WORKING_DIRECTORY: &str = "./node";

/// The name of this program, for messages that quote a command: ``format!("see `{NODE} status`")``.
pub const NODE: Name = Name;

/// The type of [`NODE`]. It displays as `./node` if the program was started that way, and otherwise as its
/// [`file_name`].
#[derive(Debug, Clone, Copy)]
pub struct Name;

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_in_working_directory = std::env::args_os().next().is_some_and(|it| it == IN_WORKING_DIRECTORY);
        f.write_str(if is_in_working_directory { IN_WORKING_DIRECTORY } else { file_name() })
    }
}

/// Returns [`PACKAGED`] if the program was started under that name, and otherwise `node`.
pub fn file_name() -> &'static str {
    if is_packaged() { PACKAGED } else { "node" }
}

/// Whether the program was started as [`PACKAGED`], and so uses the paths of the system service by default.
pub fn is_packaged() -> bool {
    std::env::args_os().next().is_some_and(|started_as| Path::new(&started_as).ends_with(PACKAGED))
}
