//! Operator notices on standard output, as text or as JSON lines with the key `event`.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use admin_cli::Link;
use admin_cli::qr;
use node_base::program::NODE;
use serde_json::{Value, json};

use crate::bootstrap::Progress;
use crate::config::args::LogFormat;
use crate::operator::banner::Banner;
use crate::operator::passphrase;
use crate::operator::report::moment;
use crate::os::terminal;
use crate::service::admin::protocol::Secret;

const LOST_FILES: &str = "Their messages are erased after 12 hours, so copy them first if something is missing.";

/// A message for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// Progress in bootstrapping or joining a cluster.
    Progress(Progress),
    /// The node takes connections of clients.
    Ready {
        /// Name of this server.
        name: String,
        /// The address it listens on.
        address: SocketAddr,
        /// Raft role of this server.
        role: &'static str,
        /// Id of its cluster.
        cluster_id: String,
        /// Data directory of this server.
        directory: PathBuf,
    },
    /// No leader with a majority answers, so nothing can be written yet.
    Waiting {
        /// Servers that are missing, in words.
        missing: String,
    },
    /// The start is complete.
    Started(Box<Banner>),
    /// The cluster is new, and this link creates its first administrator.
    Welcome(Box<Link>),
    /// The recovery passphrase, which nobody has been shown before.
    Passphrase(Secret),
}

impl Notice {
    /// The message as text. Each line ends with a line feed.
    pub(super) fn text(&self) -> String {
        let shown = Path::display;
        match self {
            Notice::Progress(Progress::Bootstrapped { cluster_id, directory }) => format!(
                "Created a new cluster with the id {cluster_id} in {}.\n  \
                 If this server had data or should join others, stop it and check the disk, --data-dir and --peers.\n  \
                 With --expect-cluster {cluster_id}, later starts never create another cluster.\n",
                shown(directory)
            ),
            Notice::Progress(Progress::Replaces { id, name, address }) => {
                format!("This server permanently replaces {name} (id {id}) at {address}, which is unreachable.\n")
            }
            Notice::Progress(Progress::Lost { why }) => format!(
                "THE DATA OF THIS SERVER IS LOST: {why}.\n  It rejoins its cluster automatically, as soon as a majority without it \
                 answers.\n"
            ),
            Notice::Progress(Progress::Rejoined { lost_dir }) => format!(
                "REJOINED: the other servers are sending their data. The old files are in {}. {LOST_FILES}\n",
                shown(lost_dir)
            ),
            Notice::Progress(Progress::Joining { missing }) => {
                format!("waiting for a server to join through; {missing}\n")
            }
            Notice::Progress(Progress::SetAside { lost_dir }) => format!(
                "This data directory is outdated, because the server once started without it and replaced itself. It joins its \
                 cluster again now.\n  The old files are in {}. {LOST_FILES}\n  Find out why the disk was not there.\n",
                shown(lost_dir)
            ),
            Notice::Ready { name, address, role, cluster_id, directory } => format!(
                "ready name={name} address={address} role={role} cluster={cluster_id} data_dir={}\n",
                shown(directory)
            ),
            Notice::Waiting { missing } | Notice::Progress(Progress::Waiting { reason: missing }) => {
                format!("waiting: {missing}\n")
            }
            Notice::Started(banner) => banner.text(),
            Notice::Passphrase(new) => format!("\n{}\n", passphrase::text(new)),
            Notice::Welcome(new) => format!(
                "\nWelcome to Samira. Open this link in a browser or a Samira client to create the administrator's account:\n{}\
                 It works once, until {}, so keep it secret. `{NODE} invite create --admin` replaces it.\n",
                qr::with_link(&new.link),
                moment(new.expires_ms)
            ),
        }
    }

    fn json(&self) -> Value {
        match self {
            Notice::Progress(Progress::Bootstrapped { cluster_id, directory }) => {
                json!({ "event": "bootstrapped", "cluster_id": cluster_id, "data_dir": directory })
            }
            Notice::Progress(Progress::Replaces { id, name, address }) => {
                json!({ "event": "replaces", "id": id, "name": name, "address": address })
            }
            Notice::Progress(Progress::Lost { why }) => json!({ "event": "lost", "why": why }),
            Notice::Progress(Progress::Rejoined { lost_dir }) => json!({ "event": "rejoined", "lost_dir": lost_dir }),
            Notice::Progress(Progress::Joining { missing }) => json!({ "event": "joining", "missing": missing }),
            Notice::Ready { name, address, role, cluster_id, directory } => json!({
                "event": "ready", "name": name, "address": address, "role": role, "cluster_id": cluster_id,
                "data_dir": directory,
            }),
            Notice::Progress(Progress::SetAside { lost_dir }) => json!({ "event": "set_aside", "lost_dir": lost_dir }),
            Notice::Waiting { missing } | Notice::Progress(Progress::Waiting { reason: missing }) => {
                json!({ "event": "waiting", "missing": missing })
            }
            Notice::Started(banner) => banner.json(),
            Notice::Passphrase(new) => json!({ "event": "passphrase", "recovery_passphrase": new }),
            Notice::Welcome(new) => {
                json!({ "event": "welcome", "link": new.link, "expires_ms": new.expires_ms })
            }
        }
    }
}

/// Prints a message on standard output, in the format of the logs. A closed or full output is ignored.
pub fn say(format: LogFormat, notice: &Notice) {
    let text = match format {
        LogFormat::Pretty => notice.text(),
        LogFormat::Json => terminal::json(&notice.json()),
    };
    terminal::say(text.trim_end());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_notice_has_a_text_and_a_json_form() {
        let directory = PathBuf::from("/srv/samira");
        let notices = [
            Notice::Progress(Progress::Bootstrapped {
                cluster_id: "0123456789abcdef".into(),
                directory: directory.clone(),
            }),
            Notice::Progress(Progress::Replaces { id: "0f".into(), name: "n2".into(), address: "h:1".into() }),
            Notice::Progress(Progress::Joining { missing: "h:1: no answer".into() }),
            Notice::Progress(Progress::Lost { why: "log.db is missing".into() }),
            Notice::Progress(Progress::Rejoined { lost_dir: directory.clone() }),
            Notice::Progress(Progress::SetAside { lost_dir: directory.clone() }),
            Notice::Ready {
                name: "n1".into(),
                address: ([127, 0, 0, 1], 5555).into(),
                role: "leader",
                cluster_id: "0123456789abcdef".into(),
                directory,
            },
            Notice::Waiting { missing: "n2".into() },
        ];
        for notice in notices {
            assert!(notice.text().ends_with('\n') && !notice.text().starts_with('\n'), "{}", notice.text());
            assert!(notice.json()["event"].is_string() && !notice.json().to_string().contains('\n'));
        }
    }
}
