//! Output formatting for the administrative commands.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use admin_cli::time::Time;
use node_base::causes::causes;
use node_base::env::utc;
use node_base::program;
use node_base::program::NODE;
use node_consensus::cluster::export::Exported;
use node_consensus::files::census::{Census, counted};
use node_consensus::raft::election::leader::TWO_VOTERS;
use node_storage::fault;
use wire::v2::file::Size;

use crate::backup::BackupError;
use crate::backup::archive::Manifest;
use crate::backup::files::Contents;
use crate::backup::recover::{Recovered, RecoveryPlan};
use crate::backup::restore::Restored;
use crate::backup::schedule::{BackupStatus, CompletedBackup};
use crate::config::listed::Setting;
use crate::network::remote::{PublicMember, PublicStatus};
use crate::operator::admin::{
    FormerMember, Logged, MemberRemoved, MemberStatus, Members, NewCode, QuorumStatus, Reloaded, Rotated, Status,
};
use crate::operator::banner::no_administrator;
use crate::os::service;
use crate::os::terminal::shell_word;
use crate::service::LoginFailureCounts;

/// Text for a failed command or node: the error, its causes, and the remedy if a disk is the cause.
pub fn failure(error: &(dyn std::error::Error + 'static)) -> String {
    let text = causes(error);
    match fault::remedy(error) {
        Some(fault::FULL) if error.is::<BackupError>() => {
            format!("{text}; the disk is full: free some space, then run this command again")
        }
        // The file may be a backup on a removable disk or a share, for which the advice about servers is wrong.
        Some(remedy) if remedy != fault::DAMAGED && matches!(error.downcast_ref(), Some(BackupError::File { .. })) => {
            format!("{text}; check that its disk or network share is connected, and see the system log")
        }
        Some(remedy) if !text.contains(remedy) => format!("{text}; {remedy}"),
        _ => text,
    }
}

/// Output of `node ca export`, in PEM. Readers of PEM skip the lines before a certificate.
pub fn ca_certificate(exported: &Exported) -> String {
    let Exported { cluster, server_name, pin, certificate, second } = exported;
    let mut text = format!(
        "# The certificate authority of the cluster {cluster}, pin {pin}. Trust it alone, and expect the name\n\
         # {server_name} in a server's certificate, whatever address was dialled.\n{certificate}"
    );
    if let Some(second) = second {
        text.push_str("# A CA rotation is in progress, so there are two certificates:\n");
        text.push_str(&ca_certificate(second));
    }
    text
}

/// Output of `node status`.
pub fn status(status: &Status) -> String {
    let index = |index: Option<u64>| index.map_or_else(|| "-".to_owned(), |index| index.to_string());
    let mut text =
        format!("{} of cluster {} (id {}) at {}\n", status.name, status.cluster, status.cluster_id, status.address);
    let repeated = repeated(&status.members);
    let mut fact = |what: &str, value: String| writeln!(text, "  {what:<13}{value}").expect("text grows");
    fact("server id", status.node_id.clone());
    fact("role", format!("{}, term {}", status.role, status.term));
    let leader = match (&status.leader, &status.leader_id) {
        (Some(name), Some(id)) if repeated(name) => format!("{name} (id {id})"),
        (Some(name), _) => name.clone(),
        (None, _) => "none".to_owned(),
    };
    fact("leader", leader);
    if let Some(missing) = &status.waiting_for {
        fact("waiting", missing.clone());
    }
    // A member's error is printed beside that member.
    let beside: Vec<String> = status.members.iter().filter_map(MemberStatus::warning).collect();
    for warning in status.warnings.iter().filter(|warning| !beside.contains(warning)) {
        fact("WARNING", warning.clone());
    }
    let [last, committed, applied] = [status.last_log, status.committed, status.applied].map(index);
    fact("log", format!("last {last}, committed {committed}, applied {applied}"));
    let hash = &status.state_hash[..status.state_hash.len().min(16)];
    fact("state", format!("{hash} at {}", index(status.state_hash_at)));
    let clients = match (status.clients_refused, status.clients_displaced) {
        (0, 0) => status.clients.to_string(),
        (refused, displaced) => {
            format!("{}; since the start {refused} were refused and {displaced} were evicted", status.clients)
        }
    };
    fact("clients", clients);
    let LoginFailureCounts { wrong, refused } = status.passwords;
    if wrong > 0 {
        let more = format!(", and {refused} more were throttled");
        let more = if refused > 0 { &*more } else { "" };
        fact("passwords", format!("{wrong} were wrong since the start{more}"));
    }
    if let Some(files @ Census { files: 1.., .. }) = &status.files {
        fact("files", files.summary());
    }
    if let Some(BackupStatus { newest, .. }) = &status.backups {
        let describe = |CompletedBackup { file, time_ms, bytes, .. }: &CompletedBackup| {
            format!("{}, {:.1} MB, {}", moment(*time_ms), *bytes as f64 / 1e6, file.display())
        };
        fact("backup", newest.as_ref().map_or_else(|| "none yet".to_owned(), describe));
    }
    if status.log_lines_dropped > 0 {
        fact("logging", format!("{} lines were dropped because the output was blocked", status.log_lines_dropped));
    }
    if let Some(address) = status.admin_http {
        fact("monitoring", format!("http://{address}/metrics"));
    }
    fact("client link", status.client_link.clone());
    fact("browser", status.web_url.clone());
    if status.needs_administrator {
        fact("admins", no_administrator(&NODE.to_string(), &status.data_dir));
    }
    fact("data", status.data_dir.display().to_string());
    let own = status.members.iter().find(|member| member.id == status.node_id).and_then(|own| own.release.as_deref());
    fact("version", format!("release {}, cluster version {}", own.unwrap_or("unknown"), status.cluster_version));
    text.push_str("members");
    quorum(&mut text, &status.quorum);
    member_rows(&mut text, &status.members, |member| match repeated(&member.name) {
        true => format!(", id {}", member.id),
        false => String::new(),
    });
    warn(&mut text, &status.quorum);
    text
}

/// Output of `node status --connect`.
pub fn public(status: &PublicStatus) -> String {
    let PublicStatus { name, cluster_id, pin, members, clock_ahead_ms } = status;
    let mut text = format!(
        "{name} of the cluster with the id {cluster_id}\n  clock        {clock_ahead_ms} ms ahead of this machine's\n  \
         CA           pin {pin}, the end of the client link\nmembers\n"
    );
    let width = members.iter().map(|member| member.name.len()).max().unwrap_or(0);
    for PublicMember { name, address, leader } in members {
        let mark = if *leader { "  leader" } else { "" };
        writeln!(text, "  {name:<width$}  {address}{mark}").expect("text grows");
    }
    if !status.has_leader() {
        text.push_str("WARNING: writes fail there, because the server knows no leader\n");
    }
    text
}

/// Output of `node log-level`.
pub fn logged(logged: &Logged) -> String {
    format!("The log filter is {} until the next restart.", logged.filter)
}

/// Returns a function that reports whether several members share a name, as machines with one host name do.
fn repeated(members: &[MemberStatus]) -> impl Fn(&str) -> bool {
    move |name| members.iter().filter(|member| member.name == name).count() > 1
}

/// Completes the line that begins with `members`.
fn quorum(text: &mut String, quorum: &QuorumStatus) {
    match quorum.voters {
        0 => text.push('\n'),
        1 => text.push_str(": 1 voter\n"),
        voters => writeln!(text, ": {voters} voters; a write needs {} of {voters}", quorum.needed).expect("text grows"),
    }
}

fn warn(text: &mut String, quorum: &QuorumStatus) {
    if let Some(warning) = &quorum.warning {
        writeln!(text, "WARNING: {warning}").expect("text grows");
    }
}

/// A time in milliseconds since 1970 as text, to the second, UTC.
pub(super) fn moment(ms: u64) -> String {
    utc(ms).format("%F %T UTC").to_string()
}

/// Adds one line per member. `mark` gives the end of the line.
fn member_rows(text: &mut String, members: &[MemberStatus], mark: impl Fn(&MemberStatus) -> String) {
    let width = members.iter().map(|member| member.name.len()).max().unwrap_or(0);
    for member in members {
        let votes = if member.voter { "voter" } else { "learner" };
        let link = match member.other_release {
            Some(release) => format!(", runs {release}"),
            None if member.connected => String::new(),
            None => ", not reached".to_owned(),
        };
        let mark = member.release.iter().map(|release| format!(", release {release}")).chain([mark(member)]);
        let mark: String = mark.collect();
        writeln!(text, "  {:<width$}  {:<21}  {votes}{link}{mark}", member.name, member.address).expect("text grows");
        if let Some(fault) = &member.fault {
            writeln!(text, "    WARNING: {fault}").expect("text grows");
        }
        if let Some(note) = &member.note {
            writeln!(text, "    {note}").expect("text grows");
        }
    }
}

/// Output of `node members list`.
pub fn members(members: &Members) -> String {
    let mut text = "members".to_owned();
    quorum(&mut text, &members.quorum);
    member_rows(&mut text, &members.members, |member| {
        let leads = members.leader.as_deref() == Some(&member.id);
        format!(", id {}{}", member.id, if leads { ", leader" } else { "" })
    });
    for former in &members.removed {
        let FormerMember { id, name, by, time_ms } = former;
        writeln!(text, "  {name} (id {id}) was removed on {by} at {}", moment(*time_ms)).expect("text grows");
    }
    warn(&mut text, &members.quorum);
    text
}

/// Option that a printed command needs to reach the same server; empty if none was given.
pub fn same_server(data_dir: Option<&Path>) -> String {
    data_dir.map(|directory| format!(" --data-dir {}", directory.display())).unwrap_or_default()
}

/// Output of `node members remove`. `same_server` completes the printed command.
pub fn removed(removed: &MemberRemoved, same_server: &str) -> String {
    let MemberRemoved { name, id, voters, itself } = removed;
    let where_to = if *itself { " on another server" } else { "" };
    let same_server = if *itself { "" } else { same_server };
    let mut text = format!(
        "{name} (id {id}) is permanently removed: the other servers refuse its requests. Delete its data directory \
         once it has exited.\n{voters} {} now.\n",
        if *voters == 1 { "server votes" } else { "servers vote" }
    );
    writeln!(
        text,
        "If {name} runs, it deletes its copy of the CA key and ends. If it does not run, the key is still on its disk. The \
         messages up to now are there in both cases. Whoever gets that disk can read them, and with the key can pose as a server \
         to clients on your network.\n\
         If somebody else may have that disk, or a copy of it, replace the --cluster-secret-file on every server that has \
         one, and then rotate the CA{where_to}. Clients and servers stay connected:\n  \
         {NODE} ca rotate{same_server}\n\
         After that, follow the remaining steps under \"A stolen machine\" in \
         docs/operations/disaster-recovery.md, which include `{NODE} account revoke-all`."
    )
    .expect("text grows");
    if *voters == 2 {
        writeln!(text, "WARNING: {TWO_VOTERS}").expect("text grows");
    }
    text
}

/// Output of `node ca rotate`. `same_server` completes the printed commands.
pub fn rotated(rotated: &Rotated, same_server: &str) -> String {
    let Rotated { pin, client_link, finished, .. } = rotated;
    match finished {
        false => format!(
            "The cluster has a new CA, with the pin {pin}. The client link is now\n  {client_link}\n\
             Clients that connect learn it by themselves. Once all of them have, retire the old one:\n  \
             {NODE} ca rotate --finish{same_server}\n\
             Until then whoever has the old key can still pose as a server to clients that have not connected since. A client that \
             connects for the first time after that needs the new link.\n"
        ),
        true => format!(
            "The CA with the pin {pin} is the only one now: the old key is no longer trusted. A client that has not \
             connected since the rotation began needs the new link:\n  {client_link}\nEarlier join codes are invalid: \
             `{NODE} join-code` creates new ones. Earlier backups hold the old CA, which devices now refuse: make a \
             new one with `{NODE} backup`.\n"
        ),
    }
}

/// Output of `node join-code`.
pub fn join_code(new: &NewCode) -> String {
    format!("{}\n\n{}", new.code, next_machine(new))
}

/// The command that adds a server, under a heading.
pub(super) fn next_machine(NewCode { code, expires_in_s, peers }: &NewCode) -> String {
    let lifetime = Time(Duration::from_secs(*expires_in_s));
    let command = match program::is_packaged() {
        true => format!("sudo {} setup --join {}", program::PACKAGED, shell_word(&format!("{peers}/{code}"))),
        false => format!("{NODE} --peers {peers} --join-code {code}"),
    };
    format!("On the next machine, within {lifetime}:\n  {command}")
}

/// The command that starts the server in a data directory.
fn start_command(data_dir: &Path) -> String {
    match service::runs_in(data_dir) {
        true => format!("{NODE} setup"),
        false => format!("{NODE} --data-dir {}", data_dir.display()),
    }
}

/// Output of `node backup` and `node restore --check`, for a backup in `file`.
pub fn backup(manifest: &Manifest, file: &Path) -> String {
    let Manifest { cluster, index, bytes, keys, members, messages, stale, .. } = manifest;
    let files = attached_files(manifest, file);
    let file = if file == Path::new("-") { "The piped backup".to_owned() } else { file.display().to_string() };
    let stale = if *stale { " No majority confirmed that the server was up to date then." } else { "" };
    let ca_note = match keys {
        Some(_) if manifest.envelope.is_some() => {
            "It is encrypted and holds the keys. Without its passphrase it is useless."
        }
        Some(_) => "It holds the CA key, encrypted: keep the passphrase elsewhere.",
        None => {
            "It is not encrypted and holds no CA key: after a restore all clients need a new link, and all browsers a new \
             certificate. --passphrase-file changes both."
        }
    };
    format!(
        "{file} has cluster {cluster} ({}) up to entry {index}: {messages} messages, {:.1} MB, copied on {}. It was checked.{stale}\n\
         {files}{ca_note}",
        members.join(", "),
        *bytes as f64 / 1e6,
        moment(manifest.time_ms),
    )
}

/// Warning of `node backup` on a server that may be behind, with the reason.
pub fn backup_may_be_old(doubt: &str) -> String {
    format!(
        "warning: {doubt}, so the backup may lack newer messages. If the cluster is running, back up a server whose \
         `{NODE} status` shows no warning"
    )
}

/// The lines about the attached files of the backup `file`.
fn attached_files(manifest: &Manifest, file: &Path) -> String {
    let Contents { files, file_bytes, files_missing, files_omitted } = manifest.contents;
    let directory = manifest.files_beside(file);
    let plain = if manifest.envelope.is_some() && manifest.files_key.is_none() { ", NOT encrypted" } else { "" };
    let lines = [
        (
            files,
            format!(
                "It has {} ({}{plain}) in {}: keep that directory beside it.",
                counted(files),
                Size(file_bytes),
                directory.path().display()
            ),
        ),
        (
            files_missing,
            format!(
                "INCOMPLETE: it lacks {}, which the server did not have. See `{NODE} status`.",
                counted(files_missing)
            ),
        ),
        (files_omitted, format!("It leaves out the attachments: {}.", counted(files_omitted))),
    ];
    lines.into_iter().filter(|(count, _)| *count > 0).map(|(_, line)| line + "\n").collect()
}

/// What an operator has to redo after a restore or a recovery.
fn undone() -> String {
    format!(
        "All invitations, reset links and join codes are revoked. Everything else is as it was at that time, so \
    redo any later suspensions, bans, blocks, demotions, removals from rooms, deletions and changes of the policy. Old passwords, \
    bot tokens, webhooks and logged-out devices may work again: if one was stolen, run `{NODE} account revoke-all`."
    )
}

/// How servers with a cluster secret come back after `node restore` or `node recover`.
const SHARED_CONFIGURATION: &str =
    "With a cluster secret, just empty the other data directories and start all servers. This one waits for that.";

/// Output of `node restore`.
pub fn restored(restored: &Restored) -> String {
    let Restored { backup, same_ca, data_dir, .. } = restored;
    let cluster = &backup.cluster;
    let directory = data_dir.display();
    if restored.drill {
        return format!(
            "The backup of cluster {cluster} from {} is restored for a drill, as a separate cluster with its own id and CA. The \
             real servers and their clients do not accept it.\n\nStart it on a free port, and log in with the client link that it \
             prints and a new profile:\n  {NODE} --data-dir {directory} --listen 127.0.0.1:5556 --backup-dir off\nThen stop it and delete the \
             directory, which holds everybody's messages.",
            moment(backup.time_ms)
        );
    }
    let links = match same_ca {
        true => {
            format!(
                "Client links from the time of the backup are good, at the addresses of the old servers. If the CA was rotated \
             after the backup, devices refuse the one in it: run `{NODE} ca rotate` once the server runs, and give everybody \
             the new link."
            )
        }
        false => {
            format!(
                "The cluster has a new CA. Clients need the new link from `{NODE} status`, and browsers the new certificate \
             from the page that `{NODE} web show` names."
            )
        }
    };
    let maker = backup.name.as_deref().unwrap_or("the server that made the backup");
    let fence = match same_ca {
        true => {
            format!(
                " It stops only if it has no majority and reaches the restored server at the old address of {maker}."
            )
        }
        false => String::new(),
    };
    format!(
        "Cluster {cluster} is restored from a backup made on {}, at entry {}.\n\nStart its first server, with \
         the same options as before:\n  {}\nThen start any others with empty data directories, each with \
         the command from\n  {NODE} join-code --data-dir {directory}\n{SHARED_CONFIGURATION}\n\n{links} Never start a server of the old \
         cluster again.{fence}\n\n{}",
        moment(backup.time_ms),
        backup.index,
        start_command(data_dir),
        undone(),
    )
}

/// Output of `node recover --plan`.
pub fn recovery_plan(plan: &RecoveryPlan) -> String {
    let RecoveryPlan { name, cluster, term, index, data_dir, .. } = plan;
    let newest = plan.newest_message_ms.map_or_else(|| "none".to_owned(), moment);
    let files = match plan.files_missing {
        0 => String::new(),
        count => {
            format!(
                "  lacks           {}; add them later from another disk with `{NODE} files import`\n",
                counted(count)
            )
        }
    };
    let advice = match plan.recovered {
        true => {
            "This server was recovered already, so its term and its last entry are new. Do not compare them with those of the \
             others: compare the newest messages."
        }
        false => {
            "Run this on every server that is left. Choose the one with the highest term. If terms are equal, choose the highest \
             last entry."
        }
    };
    format!(
        "{name} of cluster {cluster} ({})\n  term            {term}\n  last entry      {index}\n  newest message  \
         {newest}\n{files}\n{advice} Copy its directory first, and recover from it:\n  {NODE} recover --data-dir {}",
        plan.members.join(", "),
        data_dir.display()
    )
}

/// Output of `node recover`.
pub fn recovered(recovered: &Recovered) -> String {
    let Recovered { name, data_dir, removed, same_ca } = recovered;
    let directory = data_dir.display();
    let removed = match removed.as_slice() {
        [] => "It had no other members.".to_owned(),
        removed => format!("Removed: {}.", removed.join(", ")),
    };
    let links = match same_ca {
        true => {
            format!(
                "Client links stay valid, unless the CA was rotated while this server was down. In that case run \
            `{NODE} ca rotate` again, and give everybody the new link."
            )
        }
        false => format!("Clients need the new link from `{NODE} status`: this server had no key of the old CA."),
    };
    format!(
        "{name} is the only server of its cluster now. {removed} {links}\n\nStart it as before, with the same \
         --listen:\n  {}\nThen let the others join with empty data directories, each with the command from\n  {NODE} \
         join-code --data-dir {directory}\n{SHARED_CONFIGURATION}\nNever start a removed server again, and keep its directory until you have \
         checked that no message is missing.\n\n{}",
        start_command(data_dir),
        undone()
    )
}

/// Output of `node check`.
pub fn config(settings: &[Setting], warnings: &[String]) -> String {
    let mut text = format!("The configuration is fine.\n{}", list(settings));
    for warning in warnings {
        writeln!(text, "WARNING: {warning}").expect("text grows");
    }
    text
}

/// Output of `node reload`.
pub fn reloaded(reloaded: &Reloaded) -> String {
    let Reloaded { taken_over, needs_restart, warnings } = reloaded;
    let warnings: Vec<_> = warnings.iter().map(|warning| format!("WARNING: {warning}\n")).collect();
    if taken_over.is_empty() && needs_restart.is_empty() {
        return format!("No setting has changed.\n{}", warnings.concat());
    }
    let part = |title, settings: &[Setting]| {
        if settings.is_empty() { String::new() } else { format!("{title}\n{}", list(settings)) }
    };
    part("In force now:", taken_over) + &part("Takes effect after a restart:", needs_restart) + &warnings.concat()
}

/// Lists settings, one on each line.
fn list(settings: &[Setting]) -> String {
    let width = settings.iter().map(|setting| setting.name.len()).max().unwrap_or(0);
    settings.iter().map(|Setting { name, value }| format!("  {name:width$}  {value}\n")).collect()
}
