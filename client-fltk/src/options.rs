//! Command-line options that all programs of this library share: the cluster and the profile.

use std::path::PathBuf;

use clap::ValueEnum;

use crate::link::Link;
use crate::net::driver::Settings;
use crate::profile::{self, ProfileError};

/// Shared options, to be flattened into the command line of a program.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Client link that the server printed. Needed once; the profile remembers it
    #[arg(long, global = true, value_name = "LINK", env = "SAMIRA_CONNECT")]
    connect: Option<Link>,
    /// One account and what it holds; two windows at a time need two
    #[arg(long, global = true, value_name = "NAME", default_value = profile::DEFAULT, env = "SAMIRA_PROFILE")]
    profile: String,
    /// Directory of the profile, in place of the user's data directory
    #[arg(long, global = true, value_name = "DIR", env = "SAMIRA_PROFILE_DIR")]
    data_dir: Option<PathBuf>,
    /// Servers that may be used without TLS; on the way from others anybody can read along
    #[arg(long, global = true, value_name = "WHICH", default_value = "loopback", env = "SAMIRA_PLAINTEXT")]
    plaintext: Plaintext,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Plaintext {
    /// Those on this machine
    Loopback,
    /// Any: the server must have been started with the same
    Any,
}

impl Options {
    /// Converts the options into the settings of a driver.
    ///
    /// # Errors
    /// [`ProfileError::Name`] if the profile's name is invalid, [`ProfileError::NoHome`] if the user has no data
    /// directory.
    pub fn into_settings(self) -> Result<Settings, ProfileError> {
        let directory = match self.data_dir {
            Some(directory) => directory,
            None => profile::directory(&self.profile)?,
        };
        let plaintext_any = self.plaintext == Plaintext::Any;
        Ok(Settings { directory: Some(directory), link: self.connect, plaintext_any, ..Settings::default() })
    }
}
