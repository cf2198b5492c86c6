//! The lines that stand for files in the text of a message that was imported without them.
//!
//! Clusters hold the lines of earlier releases, so their wording must never change.

use crate::import_export::report::counted;

const MARK: &str = "📎 ";

/// The line for a file whose name is known.
pub(in crate::import_export) fn named_placeholder(name: &str) -> String {
    format!("{MARK}{name} (not imported)")
}

/// Reasons why an export of Slack lacks even the name of a file. One line counts all such files of a message.
#[derive(Clone, Copy)]
pub(in crate::import_export) enum Nameless {
    Hidden,
    Deleted,
}

impl Nameless {
    pub(in crate::import_export) fn placeholder(self, count: u64) -> String {
        let reason = match self {
            Nameless::Hidden => "hidden by Slack's free plan",
            Nameless::Deleted => "no longer in Slack",
        };
        format!("{MARK}{} {reason}", counted(count, "file"))
    }

    /// The number of files in `line`, if it is a placeholder of this kind.
    fn count_in(self, line: &str) -> Option<u64> {
        let (count, _) = line.strip_prefix(MARK)?.split_once(' ')?;
        count.parse().ok().filter(|&count| count > 0 && self.placeholder(count) == line)
    }
}

/// Takes the file `name` out of the placeholders among `lines`. Returns `false` if none can stand for it.
pub(super) fn remove(lines: &mut Vec<String>, name: &str) -> bool {
    // Release 0.1.0 called every file without a name "unnamed".
    for placeholder in [name, "unnamed"].map(named_placeholder) {
        if let Some(index) = lines.iter().rposition(|line| *line == placeholder) {
            lines.remove(index);
            return true;
        }
    }
    for kind in [Nameless::Hidden, Nameless::Deleted] {
        let found = lines.iter().enumerate().find_map(|(index, line)| Some((index, kind.count_in(line)?)));
        match found {
            Some((index, 1)) => _ = lines.remove(index),
            Some((index, count)) => lines[index] = kind.placeholder(count - 1),
            None => continue,
        }
        return true;
    }
    false
}
