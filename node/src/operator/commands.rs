//! Administrative commands that take several steps in the operator's own process.

use std::error::Error;
use std::path::Path;

use super::admin::{self, Reloaded, Request};
use super::{confirm, report};
use crate::backup::chown_to_directory_owner;
use crate::cluster::bootstrap::bootstrap;
use crate::cluster::identity::DataDir;
use crate::config::resolved::Config;
use crate::env::Entropy;
use crate::storage::inspect::Inspector;

/// Runs `node init`, and returns its output.
///
/// # Errors
/// The settings are those of a joining server, the directory already holds a server, or it cannot be written.
pub fn init(config: &Config) -> Result<String, Box<dyn Error>> {
    if !config.peers.is_empty() {
        return Err("nothing was changed: with `peers` this server joins a cluster, so just start it".into());
    }
    let data = DataDir::open(&config.data_dir, Entropy::system())?;
    let directory = data.path().display();
    if let Some(found) = data.identity()? {
        let id = found.cluster_id;
        return Err(
            format!("nothing was changed: {directory} already holds a server, of the cluster with id {id}").into()
        );
    }
    let identity = bootstrap(config, &data, config.listen)?;
    chown_to_directory_owner(data.path())?;
    Ok(format!(
        "Cluster {} (id {}) was created in {directory}. Start the server now.",
        identity.cluster_name, identity.cluster_id
    ))
}

/// Runs `node reload`. If the new settings delete more messages, it shows how many and asks first, unless `yes` is set.
///
/// # Errors
/// The node does not answer, the configuration is wrong, or the operator does not confirm. No setting has changed then.
pub fn reload(directory: &Path, yes: bool) -> Result<Reloaded, Box<dyn Error>> {
    let mut confirmed_days = None;
    loop {
        let answer: Reloaded = admin::ask(directory, &Request::Reload { confirmed_days })?;
        let Some(unconfirmed) = answer.unconfirmed else { return Ok(answer) };
        // Counted here and not in the node, because a scan of all messages can take longer than a request may.
        let state = Inspector::of_state(&directory.join("state.db"))?;
        let (old, all) = (state.messages_before(unconfirmed.before_ms)?, state.messages()?);
        drop(state);
        confirm::ask(&report::retention(unconfirmed, old, all), yes)?;
        confirmed_days = Some(unconfirmed.days);
    }
}
