//! The arguments of `node import`. Doc comments are the text of `--help`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

/// What to import, and how.
#[derive(Debug, Args)]
pub struct ImportArgs {
    /// File to import, or the directory of an unpacked archive
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Format of the file
    #[arg(long, value_name = "FORMAT")]
    pub from: ImportFormat,
    /// Time zone of the original's server: UTC, an offset like +02:00, or a name like Europe/Berlin
    #[arg(long, required_if_eq("from", "original"), allow_hyphen_values = true)]
    pub zone: Option<String>,
    /// Fetch a Slack export's attachments from files.slack.com, and keep them in this directory for later runs
    #[arg(long, value_name = "DIRECTORY")]
    pub download_to: Option<PathBuf>,
    /// Add new messages of a private channel to its room, even if that has members whom the channel lacks
    #[arg(long)]
    pub allow_other_readers: bool,
    /// Check the file and show what would be imported, changed and omitted
    #[arg(long)]
    pub dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
}

/// Formats that can be imported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ImportFormat {
    /// A file that `node export` has written
    Samira,
    /// A database of the original Python system
    Original,
    /// An export of Slack or slackdump
    Slack,
    /// A bulk export of Mattermost
    Mattermost,
}
