//! Configuration. A flag overrides the environment, the environment the file, and the file the default.
//!
//! * [`args`]: the command line, as clap parses it, and the keys of the configuration file.
//! * [`size`], [`time`]: amounts of bytes and lengths of time as operators write them.
//! * [`resolved`]: the checked [`Config`](resolved::Config), in which every setting with a default has a value.
//! * [`listed`]: the settings as a list, with their values in words.
//! * [`error`]: errors in any of these.

pub mod args;
pub mod error;
pub mod listed;
pub mod resolved;
pub mod serial;
pub mod size;
pub mod time;
