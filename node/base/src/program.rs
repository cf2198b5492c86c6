//! The name under which this program was started.

use std::fmt;
use std::path::Path;

/// Name of the server's executable in distribution packages, where `node` belongs to Node.js.
pub const PACKAGED: &str = "samira-node";

/// The name of this program, for messages that quote a command: ``format!("see `{NODE} status`")``.
pub const NODE: Name = Name;

/// The type of [`NODE`]. It displays as [`PACKAGED`] if the program was started under that name, and otherwise as
/// `node`.
#[derive(Debug, Clone, Copy)]
pub struct Name;

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if is_packaged() { PACKAGED } else { "node" })
    }
}

/// Whether the program was started as [`PACKAGED`], and so uses the paths of the system service by default.
pub fn is_packaged() -> bool {
    std::env::args_os().next().is_some_and(|started_as| Path::new(&started_as).ends_with(PACKAGED))
}
