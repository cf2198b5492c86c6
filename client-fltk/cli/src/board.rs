//! `chat devices add`: registers a new device and returns its key, for a microcontroller (docs/embedded.md).

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use client_core::command::Command;
use client_native::net::driver::Settings;
use client_native::profile::DATABASE;
use client_native::store::Store;
use sha2::{Digest, Sha256};
use wire::device::Key;
use wire::serial::LinkKey;

use crate::CliError;
use crate::client::Client;

/// Carries out `login` in a profile that is deleted immediately, so that only the key holds the new device's token.
pub(crate) fn add(mut settings: Settings, login: Command, timeout: Duration) -> Result<Key, CliError> {
    if let (None, Some(own)) = (&settings.link, &settings.directory) {
        // Read without the lock, which `chat tail` or a window may hold.
        let own = own.join(DATABASE);
        if own.exists() {
            settings.link = store(&own)?.link().map_err(refused)?;
        }
    }
    let temporary = tempfile::tempdir().map_err(refused)?;
    let directory = temporary.path().join("profile");
    Client::open_exclusive(Settings { directory: Some(directory.clone()), ..settings }, timeout)?.ask(login)?;
    let store = store(&directory.join(DATABASE))?;
    let identity = store.identity();
    let (Some(token), Ok(cluster)) = (identity.token, identity.cluster.as_bytes().try_into()) else {
        return Err(CliError::Refused(
            "no key was created: this requires TLS and a majority of the servers".to_owned(),
        ));
    };
    let link = Sha256::new().chain_update(LinkKey::LABEL).chain_update(Sha256::digest(token.0)).finalize().into();
    Ok(Key { cluster, device: identity.device, token, link })
}

fn store(database: &Path) -> Result<Store, CliError> {
    Ok(Store::open(database).map_err(refused)?.0)
}

fn refused(error: impl Error) -> CliError {
    CliError::Refused(error.to_string())
}
