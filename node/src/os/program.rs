//! The name under which this program was started.
//!
//! Packages call it `samira-node`, because Node.js has taken `node`. Messages are written with `node`, and get the real name
//! where they are printed.

use std::borrow::Cow;
use std::path::Path;
use std::sync::LazyLock;

use crate::host::valid_name;

/// Name of this program in packages.
pub const PACKAGED: &str = "samira-node";

static NAME: LazyLock<String> = LazyLock::new(|| {
    let started_as = std::env::args_os().next().unwrap_or_default();
    let name = Path::new(&started_as).file_name().and_then(|name| name.to_str());
    name.filter(|name| valid_name(name)).unwrap_or("node").to_owned()
});

/// The name, without a directory.
pub fn name() -> &'static str {
    &NAME
}

/// Whether the program has the name [`PACKAGED`], and so uses the paths of the system service by default.
pub fn is_packaged() -> bool {
    name() == PACKAGED
}

/// Gives the commands in a text the name of this program.
pub fn in_commands(text: &str) -> Cow<'_, str> {
    with_name(text, name())
}

/// Replaces `node` by `name` after a backtick, and at the start of an indented line.
pub fn with_name<'t>(text: &'t str, name: &str) -> Cow<'t, str> {
    let rename = |text: Cow<'t, str>, before: &str| match format!("{before}node ") {
        old if name != "node" && text.contains(&old) => text.replace(&old, &format!("{before}{name} ")).into(),
        _ => text,
    };
    ["`", "\n  "].into_iter().fold(text.into(), rename)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_commands_are_renamed() {
        let renamed = with_name("no node runs, see `node status`, then:\n  node recover", PACKAGED);
        assert_eq!(renamed, "no node runs, see `samira-node status`, then:\n  samira-node recover");
    }
}
