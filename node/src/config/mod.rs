//! Configuration. Precedence, highest first: flags, environment variables, the file, defaults.
//!
//! * [`args`]: the command line, as clap parses it, and the keys of the configuration file.
//! * [`manage`]: the subcommands for accounts, invitations and policy.
//! * [`import`]: the arguments of `node import`.
//! * [`calls_command`], [`push_command`], [`sign_in_command`], [`web_command`]: the arguments of `node calls`, `node push`,
//!   `node sign-in` and `node web`.
//! * [`web`]: names and certificates for browsers.
//! * [`peers`]: parsing of `--peers` and other lists.
//! * [`size`]: parsing and formatting of byte sizes.
//! * [`resolved`]: the checked [`Config`](resolved::Config), in which every setting with a default has a value.
//! * [`listed`]: the settings as a list, with formatted values.
//! * [`error`]: errors in any of these.

pub mod args;
pub mod calls_command;
pub mod error;
pub mod import;
pub mod listed;
pub mod manage;
pub mod peers;
pub mod push_command;
pub mod resolved;
pub mod serial;
pub mod sign_in_command;
pub mod size;
pub mod web;
pub mod web_command;
