//! Administrative commands that take several steps in the operator's own process.

use std::error::Error;

use node_base::env::Entropy;
use node_consensus::cluster::identity::{DataDir, IDENTITY};

use super::report;
use crate::backup::{chown_to_directory_owner, schedule};
use crate::bootstrap::bootstrap;
use crate::config::error::ConfigError;
use crate::config::resolved::{CodeSource, Config};
use crate::os::service;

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
    let has_policy = config.policy.iter().any(|(_, flag)| flag.is_some());
    let policy = if has_policy { ", with the same settings: only its first start stores the policy" } else { "" };
    Ok(format!(
        "Cluster {} (id {}) was created in {directory}. Start the server now{policy}.",
        identity.cluster_name, identity.cluster_id
    ))
}

/// Runs `node check` on settings that are valid by themselves, and returns its output.
///
/// # Errors
/// A file that they name cannot be used.
pub fn check(config: &Config) -> Result<String, Box<dyn Error>> {
    let is_member = config.data_dir.join(IDENTITY).exists();
    let code = match &config.join_code {
        Some(source @ CodeSource::File(path)) if !is_member && path.as_os_str() != "-" => Some((source, path)),
        _ => None,
    };
    let backups = config.backups.as_ref();
    let certificate = config.web.certificate.iter();
    let mut paths = (code.map(|(_, path)| path).into_iter())
        .chain(certificate.flat_map(|(chain, key)| [chain, key]))
        .chain(&config.cluster_secret_file)
        .chain(&config.outbound.ca)
        .chain(config.admin_http_token.as_ref().map(|token| &token.file))
        .chain(backups.into_iter().flat_map(|plan| plan.passphrase_file.iter().chain([&plan.directory])));
    if let Some(path) = paths.find(|path| service::runs_in(&config.data_dir) && service::is_hidden(path)) {
        return Err(ConfigError::Hidden { path: path.clone() }.into());
    }
    code.map(|(source, _)| source.code()).transpose()?;
    backups.map(|plan| schedule::check(plan, &config.data_dir)).transpose()?;
    Ok(report::config(config))
}
