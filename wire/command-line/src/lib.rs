//! The conventions that the command lines of `node` and `chat` share. docs/user/command-line.md describes them for users.
//!
//! * [`help`]: commands under headings, examples, and completions for shells.
//! * [`options`]: where options may stand.
//! * [`variables`]: an empty environment variable counts as unset.

pub mod help;
pub mod options;
pub mod variables;
