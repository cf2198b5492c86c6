//! Rules for the messages of commits. Each violation comes with the next step.

use std::process::Command;

use anyhow::{Context, Result};

use super::report;
use crate::cargo::root;
use crate::steps::output;

/// Most characters of a subject. Lists of commits cut longer ones.
const SUBJECT_CHARS_MAX: usize = 72;

/// Checks the messages of all commits after `base`, except merges, whose messages git writes.
pub(super) fn check(base: &str) -> Result<()> {
    let mut log = Command::new("git");
    log.args(["log", "--reverse", "--no-merges", "--format=%h %B%x00"]).arg(format!("{base}..HEAD"));
    let log = output(log.current_dir(root()))?;
    let (mut count, mut findings) = (0, Vec::new());
    for (commit, message) in log.split('\0').filter_map(|entry| entry.trim_start().split_once(' ')) {
        count += 1;
        findings.extend(violations(message).into_iter().map(|what| format!("{commit}: {what}")));
    }
    report(&findings, &format!("{count} commits"))
        .with_context(|| format!("`git rebase --interactive {base}` changes the messages"))
}

fn violations(message: &str) -> Vec<String> {
    let (subject, body) = message.trim().split_once("\n\n").unwrap_or((message.trim(), ""));
    let mut found = Vec::new();
    let length = subject.chars().count();
    if length > SUBJECT_CHARS_MAX {
        found.push(format!(
            "the subject has {length} characters: keep {SUBJECT_CHARS_MAX}, and tell the rest in the body"
        ));
    }
    if subject.split_once(": ").is_none_or(|(area, _)| area.is_empty()) {
        found.push(format!("`{subject}` names no area: begin with one, as in `wire: what is new`"));
    }
    if body.is_empty() {
        found.push("the message has no body: give the reason for the change there".into());
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_names_its_area_and_its_reason() {
        let subject = format!("wire: {}", "x".repeat(SUBJECT_CHARS_MAX - "wire: ".len()));
        assert_eq!(violations(&format!("{subject}\n\nThe reason.\n")), [""; 0]);
        let too_long = format!("{subject}x\n\nThe reason.\n");
        for wrong in [&too_long, "a map is read once\n\nThe reason.\n", "wire: a map is read once\n"] {
            assert_eq!(violations(wrong).len(), 1, "{wrong}");
        }
    }
}
