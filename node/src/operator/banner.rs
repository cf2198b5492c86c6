//! The start-up banner. Goldens in `snapshots/start-up` hold the exact text.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use admin_cli::qr;
use node_base::program::NODE;
use serde_json::{Value, json};

use crate::os::terminal::shell_word;
use crate::web_identity::WebStatus;

/// Facts about a node that has started.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Banner {
    /// Name of this node.
    pub name: String,
    /// Name of the cluster.
    pub cluster: String,
    /// Address that the node listens on.
    pub listen: SocketAddr,
    /// Addresses of this machine at which the node can be reached, without those of loopback.
    pub interfaces: Vec<SocketAddr>,
    /// Address at which the other servers reach this node.
    pub address: String,
    /// Raft role and term of this node.
    pub role: (String, u64),
    /// Name and address of the leader, if there is one.
    pub leader: Option<(String, String)>,
    /// Warning for an operator while the cluster can lose no server.
    pub warning: Option<String>,
    /// Whether to say how the cluster gets an administrator.
    pub needs_administrator: bool,
    /// Whether people need an invitation to sign up.
    pub needs_invitation: bool,
    /// Directory of the scheduled backups, if there are any.
    pub backup_dir: Option<PathBuf>,
    /// Whether this start bootstrapped the cluster.
    pub bootstrapped: bool,
    /// Id of the cluster.
    pub cluster_id: String,
    /// Data directory of this node.
    pub data_dir: PathBuf,
    /// Pin of the cluster's CA, for clients.
    pub pin: String,
    /// URL and certificate for browsers.
    pub web: WebStatus,
    /// Address in the client link.
    pub client_address: String,
    /// Whether the text ends with that URL as a QR code.
    pub has_qr_code: bool,
    /// Path by which this program was started, used in the commands of the text.
    pub program: String,
    /// A new join code, if one was made.
    pub join_code: Option<String>,
    /// A free port on this machine for another node.
    pub next_port: Option<u16>,
}

impl Banner {
    /// The banner as text. Each line ends with a line feed.
    pub fn text(&self) -> String {
        let program = shell_word(&self.program);
        let data = shell_word(&self.data_dir.display().to_string());
        let mut lines = vec![format!("Samira server {} of cluster {}", self.name, self.cluster)];
        let mut fact = |what: &str, value: String| lines.push(format!("  {what:<14}{value}"));
        fact("listening on", format!("{} (TCP for clients, UDP for servers)", self.listen));
        for address in &self.interfaces {
            fact("reached at", address.to_string());
        }
        fact("role", format!("{}, term {}", self.role.0, self.role.1));
        let leader = self.leader.as_ref().map(|(name, address)| format!("{name} at {address}"));
        fact("leader", leader.unwrap_or_else(|| "none yet".to_owned()));
        fact("protocols", "SAMIRA/2, JSON/2, SAMIRA/1, JSON, gRPC; TLS".to_owned());
        fact("data", self.data_dir.display().to_string());
        if let Some(directory) = &self.backup_dir {
            fact("backups", directory.display().to_string());
        }
        fact("client link", client_link(&self.client_address, &self.pin));
        fact("browser", self.web.url.clone());
        trust_facts(&self.web).into_iter().for_each(|(what, value)| fact(what, value));
        if self.needs_administrator {
            fact("admins", no_administrator(&self.program, &self.data_dir));
        }
        if self.needs_invitation {
            fact("sign-up", format!("by invitation; `{program} invite create --data-dir {data}` prints a link"));
        }
        if let Some(warning) = &self.warning {
            lines.push(format!("  WARNING       {warning}"));
        }
        if let Some(code) = &self.join_code {
            let peer = &self.address;
            if !self.listen.ip().is_loopback() {
                lines.push("To add a server, run on the next machine:".to_owned());
                lines.push(format!("  {program} --peers {peer} --join-code {code}"));
            }
            if let Some(port) = self.next_port {
                let listen = SocketAddr::new(self.listen.ip(), port);
                let data = shell_word(&format!("samira-data-{port}"));
                lines.push("To add one on this machine, run in another terminal:".to_owned());
                lines
                    .push(format!("  {program} --listen {listen} --data-dir {data} --peers {peer} --join-code {code}"));
            }
            lines.push(format!("The code works once, within 15 minutes; `{NODE} join-code` creates another."));
        } else {
            lines.push(format!(
                "To add a server: `{program} join-code --data-dir {data}` prints the line to run on the next machine."
            ));
        }
        if self.has_qr_code {
            lines.push(format!("Open in a browser:\n{}", qr::with_link(&self.web.url).trim_end()));
        }
        lines.join("\n") + "\n"
    }

    /// The banner as a JSON object, for programs.
    pub fn json(&self) -> Value {
        let leader = self.leader.as_ref();
        json!({
            "event": "started", "name": self.name, "cluster": self.cluster, "cluster_id": self.cluster_id,
            "bootstrapped": self.bootstrapped, "listen": self.listen, "interfaces": self.interfaces,
            "address": self.address, "role": self.role.0, "term": self.role.1, "leader": leader.map(|(name, _)| name),
            "leader_address": leader.map(|(_, address)| address), "data_dir": self.data_dir,
            "client_link": client_link(&self.client_address, &self.pin), "warning": self.warning, "join_code": self.join_code,
            "needs_administrator": self.needs_administrator, "web_url": self.web.url,
            "web_root_sha256": self.web.root_sha256, "needs_invitation": self.needs_invitation, "backup_dir": self.backup_dir,
        })
    }
}

/// Link by which a client finds a cluster and recognises it later.
pub fn client_link(address: &str, pin: &str) -> String {
    format!("samira://{address}#{pin}")
}

/// Tells an operator how a cluster gets an administrator.
pub(super) fn no_administrator(program: &str, data_dir: &Path) -> String {
    let program = shell_word(program);
    let data = shell_word(&data_dir.display().to_string());
    format!("none yet; `{program} invite create --admin --data-dir {data}` prints a link that creates one")
}

/// Labelled lines with the trust page and the root's fingerprint, if there is a root.
pub(super) fn trust_facts(status: &WebStatus) -> Vec<(&'static str, String)> {
    let (Some(page), Some(fingerprint)) = (&status.trust_url, &status.root_sha256) else { return Vec::new() };
    // In one piece it would not fit 80 columns.
    let (first, second) = fingerprint.split_at_checked(48).unwrap_or((fingerprint, ""));
    vec![("trust page", page.clone()), ("root SHA-256", first.to_owned()), ("", second.to_owned())]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn banner() -> Banner {
        Banner {
            name: "alpha".into(),
            cluster: "lab".into(),
            listen: ([0, 0, 0, 0], 5555).into(),
            interfaces: vec![([192, 168, 1, 5], 5555).into()],
            address: "192.168.1.5:5555".into(),
            role: ("leader".into(), 1),
            leader: Some(("alpha".into(), "192.168.1.5:5555".into())),
            warning: None,
            needs_administrator: false,
            needs_invitation: false,
            backup_dir: None,
            bootstrapped: true,
            cluster_id: "0123456789abcdef".into(),
            data_dir: "/srv/samira".into(),
            pin: "abcdefghijklmnopqrstuvwxyz".into(),
            client_address: "192.168.1.5:5555".into(),
            web: WebStatus {
                url: "https://samira-0123.local:5555".into(),
                trust_url: Some("http://samira-0123.local:5555/trust".into()),
                root_sha256: Some(["AB"; 32].join(":")),
                ..WebStatus::default()
            },
            has_qr_code: false,
            program: "node".into(),
            join_code: Some("abcdefghijklmnopqrstuvwxyz-aaaaaaaaaaaaaaaa".into()),
            next_port: Some(5556),
        }
    }

    #[test]
    fn first_server_prints_join_commands() {
        let expected = "\
Samira server alpha of cluster lab
  listening on  0.0.0.0:5555 (TCP for clients, UDP for servers)
  reached at    192.168.1.5:5555
  role          leader, term 1
  leader        alpha at 192.168.1.5:5555
  protocols     SAMIRA/2, JSON/2, SAMIRA/1, JSON, gRPC; TLS
  data          /srv/samira
  client link   samira://192.168.1.5:5555#abcdefghijklmnopqrstuvwxyz
  browser       https://samira-0123.local:5555
  trust page    http://samira-0123.local:5555/trust
  root SHA-256  AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:
                AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB
To add a server, run on the next machine:
  node --peers 192.168.1.5:5555 --join-code abcdefghijklmnopqrstuvwxyz-aaaaaaaaaaaaaaaa
To add one on this machine, run in another terminal:
  node --listen 0.0.0.0:5556 --data-dir samira-data-5556 --peers 192.168.1.5:5555 --join-code abcdefghijklmnopqrstuvwxyz-aaaaaaaaaaaaaaaa
The code works once, within 15 minutes; `node join-code` creates another.
";
        assert_eq!(banner().text(), expected);
    }

    #[test]
    fn loopback_server_prints_only_the_local_join_command() {
        let local = Banner { listen: ([127, 0, 0, 1], 5555).into(), interfaces: Vec::new(), ..banner() }.text();
        assert!(!local.contains("next machine"), "{local}");
        assert!(local.contains("--listen 127.0.0.1:5556"), "{local}");
    }

    #[test]
    fn banner_shows_warnings_and_omits_a_missing_join_code() {
        let warning = Some("two servers tolerate no failure".to_owned());
        let text = Banner { warning, join_code: None, leader: None, ..banner() }.text();
        assert!(text.contains("WARNING       two") && text.contains("none yet"), "{text}");
        assert!(!text.contains("--join-code") && text.contains("`node join-code --data-dir /srv/samira`"), "{text}");
    }

    #[test]
    fn odd_program_paths_are_quoted() {
        assert_eq!(shell_word("/opt/my node"), "'/opt/my node'");
        assert_eq!(shell_word("it's"), r"'it'\''s'");
        assert_eq!(shell_word("target/debug/node"), "target/debug/node");
    }
}
