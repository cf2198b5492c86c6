//! Safeguards of destructive commands: each shows what will be lost and asks for confirmation, or needs `--yes`.

use std::collections::BTreeSet;
use std::thread;

use admin_cli::terminal::read_answer;
use node_base::program::NODE;
use node_consensus::files::census::counted;
use wire::replication::entry::Member;

use super::admin::Status;
use super::report::moment;
use crate::backup::Takeover;
use crate::network::remote::{self, PublicStatus};
use crate::os::terminal;

/// Consequences of `--trust-data`.
pub const TRUST_DATA: &str = "--trust-data accepts this data directory even if it is an old copy. Acknowledged messages that it \
    lacks can then be lost on all servers, and entries that only it has can be overwritten. Copy the directory first, and use this \
    only if no newer directory of this server is left.";

/// Consequences of `node ca rotate --finish`.
pub const FINISH_ROTATION: &str = "This deletes the old CA key on all servers. Clients that have not connected since the rotation \
    began need the new client link, and all join codes become invalid. Backups from before the rotation restore the old CA, which \
    devices then refuse.";

/// A command was refused or not confirmed, and has changed nothing. The text says why, and what to do.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Declined(pub String);

/// Prints the `consequences` of a command to standard error, and asks whether to go on, unless `yes` is set.
///
/// # Errors
/// The answer is not `yes`, or standard input is not a terminal.
pub fn ask(consequences: &str, yes: bool) -> Result<(), Declined> {
    terminal::print_error(consequences);
    if yes {
        return Ok(());
    }
    let reason = match read_answer(|| terminal::print_error("Type yes to continue:")).as_deref() {
        Some("yes") => return Ok(()),
        Some(_) => "not confirmed",
        None => "this needs confirmation, and standard input is not a terminal. Add --yes to confirm",
    };
    Err(Declined(format!("nothing was changed: {reason}")))
}

/// Consequences of `node members remove`. `who` is a name or an id.
pub fn member_removal(who: &str, status: &Status) -> String {
    let (named, others): (Vec<_>, Vec<_>) =
        status.members.iter().partition(|member| member.name == who || member.id == who);
    let server = match named[..] {
        [one] => {
            let state = if one.connected || one.other_release.is_some() { "running" } else { "not reached" };
            format!("{} (id {}, {}, {state})", one.name, one.id, one.address)
        }
        _ => who.to_owned(),
    };
    let left: Vec<&str> = others.iter().filter(|member| member.voter).map(|member| member.name.as_str()).collect();
    format!(
        "This removes {server} from the cluster permanently. It deletes its copy of the CA key and stops, and can \
         come back only with an empty data directory. Voters left: {}.",
        if left.is_empty() { "none".to_owned() } else { left.join(", ") },
    )
}

/// Probes the former members before `node recover` or `node restore`, and returns the consequences of going on. Takes some
/// seconds if an address does not answer.
///
/// The probe is the greeting that every client gets, so it needs no keys and works with every release.
///
/// # Errors
/// The old cluster is alive: a server has a leader, or a majority answers.
pub fn takeover(takeover: &Takeover) -> Result<String, Declined> {
    let answers: Vec<Option<PublicStatus>> = thread::scope(|scope| {
        let members = takeover.membership.nodes.iter();
        let probes: Vec<_> = members.map(|member| scope.spawn(move || remote::ask(&member.address).ok())).collect();
        probes.into_iter().map(|probe| probe.join().ok().flatten()).collect()
    });
    judge(takeover, &answers)
}

/// Decides from the `answers` at the addresses of the former members, which are in the order of the members.
fn judge(takeover: &Takeover, answers: &[Option<PublicStatus>]) -> Result<String, Declined> {
    let Takeover { cluster, cluster_id, membership, survivor, index, complete_until_ms, files_missing } = takeover;
    let answered = membership.nodes.iter().zip(answers).filter_map(|(member, answer)| Some((member, answer.as_ref()?)));
    let alive: Vec<(&Member, &PublicStatus)> =
        answered.filter(|(_, status)| status.cluster_id == *cluster_id).collect();
    let list = |members: Vec<&Member>| {
        members.iter().map(|member| format!("{} ({})", member.name, member.address)).collect::<Vec<_>>().join(", ")
    };
    let running = list(alive.iter().map(|(member, _)| *member).collect());
    // A survivor counts, because starting it would complete the majority without any loss.
    let available: BTreeSet<u64> = alive.iter().map(|(member, _)| member.id).chain(*survivor).collect();
    let is_majority = |voters: &Vec<u64>| voters.iter().filter(|id| available.contains(*id)).count() > voters.len() / 2;
    let own = membership.nodes.iter().find(|member| Some(member.id) == *survivor);
    let is_removed = own.is_some_and(|own| {
        let lists_it =
            |status: &PublicStatus| status.members.iter().any(|it| it.name == own.name || it.address == own.address);
        alive.iter().any(|&(_, status)| status.has_leader() && !lists_it(status))
    });
    let instead = match survivor {
        Some(_) if is_removed => {
            format!(
                "This server is not a member there, as after `{NODE} recover` on another one. Move its data directory \
             away, and let it join with a new `{NODE} join-code`"
            )
        }
        Some(_) => "Start this server normally, or let its machine rejoin".into(),
        None => format!("To test the backup, add --drill. To replace one server, use `{NODE} join-code`"),
    };
    if alive.iter().any(|(_, status)| status.has_leader())
        || !alive.is_empty() && membership.configs.iter().all(is_majority)
    {
        return Err(Declined(format!(
            "nothing was changed: cluster {cluster} still has a majority, and going on would split it in two. These servers \
             answer: {running}. {instead}. If you really want to abandon their data, stop them first"
        )));
    }
    let since =
        complete_until_ms.map_or_else(|| "any message".to_owned(), |ms| format!("messages after {}", moment(ms)));
    let mut text = format!(
        "This makes one server the whole cluster {cluster}, with the data up to entry {index}. Whatever the old cluster \
         acknowledged later is lost: this can be {since}, and accounts and password changes."
    );
    if *files_missing > 0 {
        text += &format!(
            "\nIt LACKS {}. `{NODE} files import` adds files from another disk or backup.",
            counted(*files_missing)
        );
    }
    let silent = membership.nodes.iter().filter(|member| !available.contains(&member.id));
    let silent = list(silent.collect());
    if !silent.is_empty() {
        text.push_str(&format!(
            "\nNo answer from: {silent}. Check that they are permanently lost. If they are only cut off from this \
             machine, they keep serving, and there will be two clusters."
        ));
    }
    if !running.is_empty() {
        text.push_str(&format!(
            "\nStill running without a majority: {running}. They may have newer data: stop them, and compare `{NODE} recover --plan`."
        ));
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use wire::replication::entry::Membership;

    use super::*;
    use crate::network::remote::PublicMember;

    /// Judges a cluster with one voter for each letter: `-` is silent, `f` answers without a leader, `L` with one, and `x`
    /// belongs to another cluster.
    fn check(servers: &str, survivor: Option<u64>) -> Result<String, Declined> {
        let ids: Vec<u64> = (1..).take(servers.len()).collect();
        let nodes = ids.iter().map(|&id| Member { id, name: format!("n{id}"), address: format!("h:{id}") }).collect();
        let takeover = Takeover {
            cluster: "lab".into(),
            cluster_id: "ours".into(),
            membership: Membership { configs: vec![ids], nodes },
            survivor,
            index: 7,
            complete_until_ms: None,
            files_missing: 0,
        };
        let answer = |letter| {
            (letter != '-').then(|| PublicStatus {
                name: "n".into(),
                cluster_id: if letter == 'x' { "other" } else { "ours" }.into(),
                pin: String::new(),
                members: vec![PublicMember { name: "n".into(), address: "h:1".into(), leader: letter != 'f' }],
                clock_ahead_ms: 0,
            })
        };
        judge(&takeover, &servers.chars().map(answer).collect::<Vec<_>>())
    }

    #[test]
    fn a_takeover_is_refused_while_the_old_cluster_can_serve() {
        for servers in ["-LL", "-f-", "-L---", "L", "-ff--"] {
            assert!(check(servers, Some(1)).is_err(), "recover beside {servers}");
        }
        for servers in ["-", "---", "-xx", "-f---"] {
            assert!(check(servers, Some(1)).is_ok(), "recover beside {servers}");
        }
        assert!(check("-ff", None).is_err() && check("--L", None).is_err() && check("--f", None).is_ok());
    }

    #[test]
    fn removed_survivor_gets_advice_to_rejoin() {
        // Every answer lists only the address of server 1.
        let Declined(member) = check("-L-", Some(1)).unwrap_err();
        assert!(member.contains("Start this server normally"), "{member}");
        let Declined(removed) = check("L--", Some(2)).unwrap_err();
        assert!(removed.contains("`node join-code`") && !removed.contains("normally"), "{removed}");
    }

    #[test]
    fn warning_lists_unreachable_and_running_servers() {
        let text = check("-f---", Some(1)).unwrap();
        assert!(text.contains("No answer from: n3 (h:3), n4 (h:4), n5 (h:5)."), "{text}");
        assert!(text.contains("without a majority: n2 (h:2)."), "{text}");
    }
}
