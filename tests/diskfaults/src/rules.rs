//! Fault injection rules: which calls fail, and how.
//!
//! Each line has one rule of the form `FILE OPERATION WHEN ACTION`.
//!
//! * `FILE`: a name in the watched directory, or `*` for all files.
//! * `OPERATION`: `write` (including calls that change the length), `grow` (only writes that make the file longer)
//!   or `fsync` (including fdatasync).
//! * `WHEN`: `3` for the third such call since the rules were last changed, `3+` for that and all later ones.
//! * `ACTION`: one of these failures.
//!   - `eio`, `enospc`: the call has no effect and returns this error.
//!   - `kill-before`, `kill-after`: the process is killed before or after the call.
//!   - `cut-before`, `cut-after`: the power fails before or after the call. With the suffix `:SEED` only some of the
//!     writes are lost, chosen by that number.
//!   - `tear`: half of the write is done, and the process is killed.
//!   - `slow:MS`: the call takes this many milliseconds longer.
//!
//! A malformed line ends the process, so that no test passes because of a typo in its rules.

use std::ffi::c_int;

/// Kinds of calls that a rule can affect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Write,
    Fsync,
}

/// Failure that replaces a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    /// The call returns this error number.
    Fail(c_int),
    KillBefore,
    KillAfter,
    /// The power fails before the call. The number is the seed for [`crate::power`].
    CutBefore(u64),
    CutAfter(u64),
    Tear,
    /// The call waits for this many milliseconds.
    Slow(u64),
}

#[derive(Debug)]
struct Rule {
    line: String,
    /// Name of the file; `None` for all files.
    file: Option<Vec<u8>>,
    operation: Operation,
    growing_only: bool,
    at: u64,
    and_later: bool,
    action: Action,
    seen: u64,
}

/// The current rules, with the number of calls seen by each.
#[derive(Debug)]
pub(crate) struct Rules {
    text: Vec<u8>,
    rules: Vec<Rule>,
}

impl Rules {
    pub(crate) const fn none() -> Self {
        Rules { text: Vec::new(), rules: Vec::new() }
    }

    /// Replaces the rules by those in `text`. Without a change of the text, the counts continue.
    pub(crate) fn read(&mut self, text: &[u8]) {
        if self.text == text {
            return;
        }
        self.text = text.to_vec();
        self.rules = String::from_utf8_lossy(text)
            .lines()
            .filter(|line| !line.trim().is_empty())
            .map(|line| parse(line).unwrap_or_else(|| panic!("not a rule: {line}")))
            .collect();
    }

    /// Whether writes have to be remembered, because the power may fail later. A test that needs this has such a rule
    /// from the start.
    pub(crate) fn power_may_fail(&self) -> bool {
        self.rules.iter().any(|rule| matches!(rule.action, Action::CutBefore(_) | Action::CutAfter(_)))
    }

    /// Counts a call, and returns the failure that replaces it, if any, with a line for the list of faults.
    pub(crate) fn match_call(&mut self, file: &[u8], operation: Operation, grows: bool) -> Option<(String, Action)> {
        let mut fired = None;
        for rule in &mut self.rules {
            let applies = rule.operation == operation
                && (grows || !rule.growing_only)
                && rule.file.as_ref().is_none_or(|name| name == file);
            if !applies {
                continue;
            }
            rule.seen += 1;
            if rule.seen == rule.at || (rule.and_later && rule.seen > rule.at) {
                fired = fired
                    .or_else(|| Some((format!("{} at {}", rule.line, String::from_utf8_lossy(file)), rule.action)));
            }
        }
        fired
    }
}

fn parse(line: &str) -> Option<Rule> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let &[file, operation, when, action] = words.as_slice() else { return None };
    let (operation, growing_only) = match operation {
        "write" => (Operation::Write, false),
        "grow" => (Operation::Write, true),
        "fsync" => (Operation::Fsync, false),
        _ => return None,
    };
    let (at, and_later) = match when.strip_suffix('+') {
        Some(at) => (at, true),
        None => (when, false),
    };
    let (action, seed) = match action.split_once(':') {
        Some((action, seed)) => (action, seed.parse().ok()?),
        None => (action, 0),
    };
    let action = match action {
        "eio" => Action::Fail(libc::EIO),
        "enospc" => Action::Fail(libc::ENOSPC),
        "kill-before" => Action::KillBefore,
        "kill-after" => Action::KillAfter,
        "cut-before" => Action::CutBefore(seed),
        "cut-after" => Action::CutAfter(seed),
        "tear" => Action::Tear,
        "slow" => Action::Slow(seed),
        _ => return None,
    };
    let file = (file != "*").then(|| file.as_bytes().to_vec());
    Some(Rule { line: line.into(), file, operation, growing_only, at: at.parse().ok()?, and_later, action, seen: 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_count_only_matching_calls() {
        let mut rules = Rules::none();
        rules.read(b"log.db-wal fsync 2 kill-before\n* grow 1+ enospc\n");
        let mut match_call = |file: &str, operation, grows| {
            rules.match_call(file.as_bytes(), operation, grows).map(|(_, action)| action)
        };
        assert_eq!(match_call("log.db-wal", Operation::Fsync, false), None);
        assert_eq!(match_call("state.db", Operation::Fsync, false), None);
        assert_eq!(match_call("state.db", Operation::Write, false), None);
        assert_eq!(match_call("log.db-wal", Operation::Fsync, false), Some(Action::KillBefore));
        assert_eq!(match_call("log.db-wal", Operation::Fsync, false), None);
        assert_eq!(match_call("state.db", Operation::Write, true), Some(Action::Fail(libc::ENOSPC)));
        assert_eq!(match_call("state.db", Operation::Write, true), Some(Action::Fail(libc::ENOSPC)));
    }

    #[test]
    fn counters_reset_only_when_the_rules_change() {
        let mut rules = Rules::none();
        let mut match_call = |text: &str| {
            rules.read(text.as_bytes());
            rules.match_call(b"log.db", Operation::Fsync, false)
        };
        assert_eq!(match_call("* fsync 2 eio"), None);
        assert_eq!(match_call("* fsync 2 eio"), Some(("* fsync 2 eio at log.db".into(), Action::Fail(libc::EIO))));
        assert_eq!(match_call("* fsync 2 cut-after:7"), None);
        assert_eq!(match_call("* fsync 2 cut-after:7").map(|(_, action)| action), Some(Action::CutAfter(7)));
    }

    #[test]
    fn rejects_malformed_rules() {
        for invalid in
            ["", "log.db", "* fsync 1", "* fsync x eio", "* sync 1 eio", "* fsync 1 explode", "* fsync 1 eio now"]
        {
            assert!(parse(invalid).is_none(), "{invalid}");
        }
    }
}
