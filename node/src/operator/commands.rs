//! Administrative commands that take several steps in the operator's own process.

use std::error::Error;
use std::path::PathBuf;

use node_consensus::cluster::identity::IDENTITY;
use node_storage::free_space::is_on_data_disk;
use serde::Serialize;

use super::report;
use crate::backup::{chown_to_directory_owner, open_data_dir, schedule, weak_passphrase};
use crate::bootstrap::bootstrap;
use crate::config::error::ConfigError;
use crate::config::listed::{Setting, settings, unknown_variables};
use crate::config::resolved::{CodeSource, Config};
use crate::os::service;

/// The answer of `node init`.
#[derive(Debug, Serialize)]
pub struct Initialized {
    /// Name of the new cluster.
    pub cluster: String,
    /// Its id, 16 hexadecimal digits.
    pub cluster_id: String,
    /// The data directory of its first server.
    pub data_dir: PathBuf,
    /// Whether the settings include a policy, which only the first start stores.
    #[serde(skip)]
    has_policy: bool,
}

impl Initialized {
    /// The answer for people.
    pub fn text(&self) -> String {
        let Initialized { cluster, cluster_id, data_dir, has_policy } = self;
        let directory = data_dir.display();
        let policy = if *has_policy { ", with the same settings: only its first start stores the policy" } else { "" };
        format!("Cluster {cluster} (id {cluster_id}) was created in {directory}. Start the server now{policy}.")
    }
}

/// The answer of `node check`.
#[derive(Debug, Serialize)]
pub struct Checked {
    /// All settings, with the values that are in effect.
    pub settings: Vec<Setting>,
    /// What is valid, but probably not intended.
    pub warnings: Vec<String>,
}

impl Checked {
    /// The answer for people.
    pub fn text(&self) -> String {
        report::config(&self.settings, &self.warnings)
    }
}

/// Runs `node init`.
///
/// # Errors
/// The settings are those of a joining server, the directory already holds a server, or it cannot be written.
pub fn init(config: &Config) -> Result<Initialized, Box<dyn Error>> {
    if !config.peers.is_empty() {
        return Err("nothing was changed: with `peers` this server joins a cluster, so just start it".into());
    }
    let data = open_data_dir(&config.data_dir)?;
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
    let data_dir = data.path().to_owned();
    Ok(Initialized { cluster: identity.cluster_name, cluster_id: identity.cluster_id, data_dir, has_policy })
}

/// Runs `node check` on settings that are valid by themselves.
///
/// # Errors
/// A file that they name cannot be used.
pub fn check(config: &Config) -> Result<Checked, Box<dyn Error>> {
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
    Ok(Checked { settings: settings(config), warnings: warnings(config) })
}

fn warnings(config: &Config) -> Vec<String> {
    let mut warnings = Vec::from_iter(unknown_variables().iter().map(|name| format!("no setting is called {name}")));
    if let Some(plan) = &config.backups {
        if !plan.is_default && is_on_data_disk(&plan.directory, &config.data_dir) {
            warnings.push(schedule::ON_DATA_DISK.to_owned());
        }
        if plan.passphrase_file.as_deref().is_some_and(weak_passphrase::is_in) {
            warnings.push(weak_passphrase::WARNING.to_owned());
        }
    }
    warnings
}
