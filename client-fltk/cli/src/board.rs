//! `chat devices add`: registers a new device and returns its key, for a microcontroller (docs/embedded.md).

use std::error::Error;
use std::path::Path;
use std::time::Duration;

use client_core::board::BoardKey;
use client_core::command::Command;
use client_core::model::Text;
use client_native::net::driver::Settings;
use client_native::profile::DATABASE;
use client_native::store::Store;

use crate::CliError;
use crate::client::Client;

/// Carries out `login` in a profile that is deleted immediately, so that only the key holds the new device's token.
/// Returns the id of the device and the text of its key.
pub(crate) fn add(mut settings: Settings, login: Command, timeout: Duration) -> Result<(u64, Text), CliError> {
    if let (None, Some(own)) = (&settings.link, &settings.directory) {
        // Read without the lock, which `chat tail` or a window may hold.
        let own = own.join(DATABASE);
        if own.exists() {
            settings.link = store(&own)?.link().map_err(refused)?;
        }
    }
    let temporary = tempfile::tempdir().map_err(refused)?;
    let directory = temporary.path().join("profile");
    let mut client = Client::open_exclusive(Settings { directory: Some(directory.clone()), ..settings }, timeout)?;
    client.ask(login)?;
    client.write(Command::declare_board())?;
    drop(client);

    let store = store(&directory.join(DATABASE))?;
    let identity = store.identity();
    let key = identity.token.and_then(|token| BoardKey { device: identity.device, token }.text(&identity.cluster));
    let no_key = || CliError::Refused("no key was created: this requires TLS and a majority of the servers".to_owned());
    Ok((identity.device, key.ok_or_else(no_key)?))
}

fn store(database: &Path) -> Result<Store, CliError> {
    Ok(Store::open(database).map_err(refused)?.0)
}

fn refused(error: impl Error) -> CliError {
    CliError::Refused(error.to_string())
}
