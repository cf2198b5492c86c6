//! The settings as a list, for `node check` and `node reload`.

use admin_cli::time::Time;
use clap::{CommandFactory as _, ValueEnum};
use node_base::fairness::rate::Rates;
use node_consensus::cluster::identity::IDENTITY;
use node_consensus::cluster::passphrase;
use serde::{Deserialize, Serialize};
use wire::replication::rpc::NodeSettings;

use super::args::{Cli, LOG_FILTER};
use super::resolved::{BackupPlan, CodeSource, Config};
use super::size::Size;

/// Name of the setting with the number of servers in `--peers`.
pub const BOOTSTRAP_EXPECT: &str = "bootstrap-expect";

/// One setting with its value as text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setting {
    /// Name of the option on the command line, without the dashes.
    pub name: String,
    /// Value in the form in which it is written there, or a description where there is none.
    pub value: String,
}

/// Lists all settings.
pub fn settings(config: &Config) -> Vec<Setting> {
    // Every field is named here, so that a new one is not forgotten.
    let Config {
        name,
        named: _,
        cluster_name,
        listen,
        advertise,
        data_dir,
        peers,
        join_code,
        cluster_secret_file,
        bootstrap_with_peers,
        expect_cluster,
        bootstrap,
        plaintext,
        web,
        web_files,
        outbound,
        serial,
        policy,
        legacy_grpc,
        max_clients,
        rates: Rates { signups, conversations, writes, requests },
        disk_reserve,
        account_quota,
        backups,
        admin_http,
        admin_http_token,
        auto_rejoin,
        trust_data,
        first_run: _,
        admin_password_file,
        log,
    } = config;
    let none = || "none".to_owned();
    let bootstrap_expect = joined(bootstrap_with_peers.then_some(peers.len()));
    let peers = match (peers.is_empty(), expect_cluster) {
        (false, _) => peers.join(","),
        (true, None) if *bootstrap => "none: bootstraps a cluster, if the data directory is empty".to_owned(),
        (true, _) => "none: starts only with a data directory that holds a server".to_owned(),
    };
    let code = match join_code {
        None => none(),
        Some(CodeSource::Given(_)) => "given".to_owned(),
        Some(CodeSource::File(path)) => format!("in {}, read when it is needed", path.display()),
    };
    let policy = policy.map(|(setting, value)| {
        (
            setting.name(),
            value
                .map_or("as in the policy".to_owned(), |value| format!("{}, in a new cluster", setting.display(value))),
        )
    });
    let reserve =
        disk_reserve.map_or("256M, or an eighth of a small disk".to_owned(), |size| Size::Bytes(size).to_string());
    let allows_download = backups.as_ref().is_some_and(|plan| plan.allows_download);
    let backups = match backups {
        None => none(),
        Some(BackupPlan { directory, every, keep, passphrase_file, .. }) => {
            // A new cluster generates a passphrase.
            let is_new = !data_dir.join(IDENTITY).exists();
            let has_keys = passphrase_file.is_some() || is_new || passphrase::file(data_dir).is_some();
            let keys = if has_keys { "with" } else { "without" };
            format!("{}, every {}, {keep} are kept, {keys} the CA key", directory.display(), Time(*every))
        }
    };
    let (web_cert, web_key) = web.certificate.as_ref().map(|(chain, key)| (chain.display(), key.display())).unzip();
    let listed = [
        ("name", name.clone()),
        ("cluster-name", cluster_name.clone()),
        ("listen", listen.to_string()),
        ("advertise", advertise.clone().unwrap_or_else(|| "detected at startup".to_owned())),
        ("data-dir", data_dir.display().to_string()),
        ("peers", peers),
        ("join-code", code),
        ("cluster-secret-file", joined(cluster_secret_file.as_ref().map(|file| file.display()))),
        (BOOTSTRAP_EXPECT, bootstrap_expect),
        ("expect-cluster", expect_cluster.clone().unwrap_or_else(|| "any".to_owned())),
        ("bootstrap", bootstrap.to_string()),
        ("plaintext", written(plaintext)),
        ("web-cert", joined(web_cert)),
        ("web-key", joined(web_key)),
        ("web-url", joined(&web.url)),
        ("web-name", joined(&web.names)),
        ("web-network", joined(&web.networks)),
        ("web-mdns", web.mdns.to_string()),
        ("web-files", web_files.as_ref().map_or_else(|| "embedded".to_owned(), |files| files.display().to_string())),
        ("web-proxy", joined(&web.proxies)),
        ("web-listen", joined(&web.listen)),
        ("outbound-ca", joined(outbound.ca.as_ref().map(|file| file.display()))),
        ("outbound-proxy", joined(outbound.proxy_address())),
        ("serial", joined(serial)),
        ("legacy-grpc", written(legacy_grpc)),
        ("max-clients", max_clients.to_string()),
        ("signup-rate", signups.to_string()),
        ("conversation-rate", conversations.to_string()),
        ("write-rate", writes.to_string()),
        ("request-rate", requests.to_string()),
        ("disk-reserve", reserve),
        ("account-quota", account_quota.map_or(Size::Off, Size::Bytes).to_string()),
        ("backup-dir", backups),
        ("backup-download", allows_download.to_string()),
        ("admin-http", admin_http.map_or_else(none, |address| address.to_string())),
        ("admin-http-token-file", joined(admin_http_token.as_ref().map(|token| token.file.display()))),
        ("admin-password-file", joined(admin_password_file.as_ref().map(|file| file.display()))),
        ("auto-rejoin", auto_rejoin.to_string()),
        ("trust-data", trust_data.to_string()),
        ("log", written(log)),
    ];
    listed.into_iter().chain(policy).map(|(name, value)| Setting { name: name.to_owned(), value }).collect()
}

/// The settings that should be the same on all nodes. Rates and `plaintext` may differ on purpose, and are left out.
pub fn cluster_wide(config: &Config) -> NodeSettings {
    let is_compared = |setting: &Setting| match &*setting.name {
        "legacy-grpc" | "account-quota" => true,
        // A server may join without this flag, and then has no number to compare.
        BOOTSTRAP_EXPECT => config.bootstrap_with_peers,
        _ => false,
    };
    let compared = settings(config).into_iter().filter(is_compared);
    NodeSettings {
        release: env!("CARGO_PKG_VERSION").to_owned(),
        flags: compared.map(|Setting { name, value }| (name, value)).collect(),
    }
}

/// Lists the settings of `new` that differ from those of `old`.
pub fn changed(old: &Config, new: &Config) -> Vec<Setting> {
    // Neither a reload nor a restart changes the policy.
    let old = &Config { policy: new.policy, ..old.clone() };
    settings(old).into_iter().zip(settings(new)).filter(|(old, new)| old != new).map(|(_, new)| new).collect()
}

/// Names of environment variables that look like settings and are none.
pub fn unknown_variables() -> Vec<String> {
    let command = Cli::command();
    let known = |name: &str| {
        name == LOG_FILTER || command.get_arguments().any(|option| option.get_env().is_some_and(|known| known == name))
    };
    let set = std::env::vars_os().filter(|(_, value)| !value.is_empty());
    let names = set.filter_map(|(name, _)| name.into_string().ok());
    names.filter(|name| name.starts_with("SAMIRA_") && !known(name)).collect()
}

/// Values between commas, or `none`.
fn joined(values: impl IntoIterator<Item: ToString>) -> String {
    let values: Vec<_> = values.into_iter().map(|value| value.to_string()).collect();
    if values.is_empty() { "none".to_owned() } else { values.join(",") }
}

/// The word for a choice, as it is written on the command line.
fn written(choice: &impl ValueEnum) -> String {
    choice.to_possible_value().expect("no choice is skipped").get_name().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::args::RunArgs;

    #[test]
    fn setting_names_match_command_line_flags() {
        let command = Cli::command();
        for Setting { name, .. } in settings(&Config::resolve(RunArgs::default()).unwrap()) {
            assert!(command.get_arguments().any(|option| option.get_long() == Some(&name)), "{name}");
        }
    }

    #[test]
    fn only_changed_settings_are_listed() {
        let old = Config::resolve(RunArgs::default()).unwrap();
        let new = Config { max_clients: 7, ..old.clone() };
        assert_eq!(changed(&old, &old), []);
        assert_eq!(changed(&old, &new), [Setting { name: "max-clients".into(), value: "7".into() }]);
    }
}
