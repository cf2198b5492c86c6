//! Command-line options that all programs of this library share: the cluster and the profile.

use std::path::PathBuf;

use clap::ValueEnum;
use client_core::link::{Link, Pin};

use crate::net::driver::Settings;
use crate::profile::{self, ProfileError};

/// Shared options, to be flattened into the command line of a program.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Client link printed by the server. Needed only once; the profile remembers it
    #[arg(long, global = true, value_name = "LINK", env = "SAMIRA_CONNECT", hide_env_values = true)]
    connect: Option<Link>,
    /// Accept a link with this new pin, after your operator has rotated the CA. Its server gets this device's login
    #[arg(long, global = true, value_name = "PIN", env = "SAMIRA_TRUST_PIN")]
    trust_pin: Option<Pin>,
    /// Profile to use. Each account, and each open window, needs its own
    #[arg(long, global = true, value_name = "NAME", default_value = profile::DEFAULT, env = "SAMIRA_PROFILE")]
    profile: String,
    /// Profile directory, instead of the default under the user's data directory
    #[arg(long, global = true, value_name = "DIR", env = "SAMIRA_PROFILE_DIR")]
    data_dir: Option<PathBuf>,
    /// Which servers may be used without TLS. Remote plaintext connections are open to eavesdropping
    #[arg(long, global = true, value_name = "WHICH", default_value = "loopback", env = "SAMIRA_PLAINTEXT")]
    plaintext: Plaintext,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Plaintext {
    /// Only servers on this machine
    Loopback,
    /// Any server; it must run with the same setting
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
        Ok(Settings {
            directory: Some(directory),
            link: self.connect,
            trusted_pin: self.trust_pin,
            plaintext_any,
            ..Settings::default()
        })
    }
}
