//! `cargo xtask client`: builds and starts the desktop client, by default for the cluster of `cargo xtask cluster`.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Result, bail, ensure};

use crate::cargo::{Profile, build_binary};
use crate::system::DESKTOP;
use crate::{cluster, steps};

#[derive(clap::Args)]
pub(crate) struct Args {
    /// Client link that a server printed; without it, the one that `cargo xtask cluster` runs
    #[arg(long, value_name = "LINK")]
    connect: Option<String>,
    /// One account and what it holds; two windows need two
    #[arg(long, value_name = "NAME", default_value = "default")]
    profile: String,
    /// The data directory of `cargo xtask cluster`, where the profiles for that cluster are kept too
    #[arg(long, value_name = "DIR", default_value = cluster::DATA_DIR, conflicts_with = "connect")]
    cluster: PathBuf,
    /// Build with optimisation
    #[arg(long)]
    release: bool,
    /// More for the client itself; `-- --help` lists its arguments
    #[arg(last = true)]
    more: Vec<String>,
}

pub(crate) fn run(args: &Args) -> Result<()> {
    ensure!(cfg!(target_os = "linux"), "the desktop client needs Linux; open the cluster's link in a browser instead");
    let given = match &args.connect {
        Some(link) => ["--connect", link, "--profile", &args.profile].map(Into::into),
        None => local(&args.cluster, &args.profile)?,
    };
    DESKTOP.require()?;
    let profile = if args.release { Profile::Release } else { Profile::Dev };
    let client = build_binary("client-fltk", profile)?;
    steps::run("client-fltk", Command::new(client).args(given).args(&args.more))
}

/// Arguments with the link of the local cluster and the path of the profile. The profile lies beside the cluster's
/// data, because it is useless without that cluster.
fn local(cluster: &Path, profile: &str) -> Result<[std::ffi::OsString; 4]> {
    let Some(link) = cluster::client_link(cluster)? else {
        bail!(
            "no cluster runs in {}: start one in another terminal with `cargo xtask cluster`, or name one with --connect LINK",
            cluster.display()
        );
    };
    // The client checks names as well, but here the name becomes a path.
    if profile.is_empty() || profile.starts_with('.') || profile.contains(std::path::is_separator) {
        bail!("`{profile}` cannot be a profile");
    }
    let directory = std::path::absolute(cluster)?.join(cluster::CLIENTS_DIR).join(profile);
    Ok(["--connect".into(), link.into(), "--data-dir".into(), directory.into()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_cluster_error_says_how_to_start_one() {
        let nothing = local(Path::new("no-such-directory"), "default").unwrap_err().to_string();
        assert!(nothing.contains("cargo xtask cluster") && nothing.contains("no-such-directory"), "{nothing}");
    }
}
