//! The arguments of `node calls`. clap uses their doc comments as the text of `--help`.

use std::path::PathBuf;

use clap::Subcommand;

use crate::turn::TurnUrl;

/// The subcommands of `node calls`, which configure the TURN relay for the whole cluster.
#[derive(Debug, Subcommand)]
pub enum CallsCommand {
    /// Show the URLs of the relay
    Show,
    /// Use a TURN relay, such as coturn, for devices that cannot reach each other. It replaces any earlier one
    Turn {
        /// Up to six URLs at which devices reach the relay, like `turn:192.168.1.9` or `turns:relay.example.org:443`
        #[arg(value_name = "URL", required = true)]
        urls: Vec<TurnUrl>,
        /// File with the relay's `static-auth-secret`, or `-` for standard input
        #[arg(long, value_name = "FILE")]
        secret_file: PathBuf,
    },
    /// Stop using the relay, and forget its secret. Devices that reach each other can still call
    RemoveTurn,
}
