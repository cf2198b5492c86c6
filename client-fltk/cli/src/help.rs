//! The headings and examples of `--help`.

use command_line::help::{Example, Group};

pub(crate) const GROUPS: [Group; 7] = [
    ("Log in", &["signup", "login", "reset", "logout", "status"]),
    ("Write", &["send", "edit", "react", "forward", "delete", "pin", "unpin", "outbox"]),
    ("Read", &["conversations", "tail", "ack", "history", "search", "get", "read", "link", "export"]),
    ("People and rooms", &["users", "room", "alarm", "block", "unblock", "blocked", "report"]),
    ("Settings", &["nickname", "profile", "notify", "quiet", "limit", "passwd", "two-factor", "devices", "account"]),
    ("Administer", &["admin"]),
    ("Help", &["help", "completions"]),
];

pub(crate) const EXAMPLES: [Example; 6] = [
    Example { purpose: "Create an account", arguments: "--connect 127.0.0.1:5555 signup ann" },
    Example { purpose: "Write to a person", arguments: "send bob are you there" },
    Example { purpose: "Send a file to a room", arguments: "send room:lab --file results.csv" },
    Example { purpose: "Find a message", arguments: "search freezer from:carol" },
    Example { purpose: "Raise an alarm, and wait for an answer", arguments: "alarm raise lab freezer is warm --wait" },
    Example { purpose: "Follow new messages in a script", arguments: "tail --json" },
];
