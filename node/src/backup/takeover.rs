//! Forced reconfiguration: two log entries that make a server the only member of its cluster, without a quorum.
//!
//! They follow the last applied entry, in a new term, and go through the same rules as all others. The first sets the
//! membership. The second permanently removes the former members, which fences them off. It also skips numbers, because
//! devices may know messages that are lost here. The size of the gap is random, so two recoveries from the same files
//! have different state hashes from the second entry on.

use std::collections::BTreeSet;

use node_base::env::{Clock, Entropy};
use node_base::tunables::cluster_version;
use node_consensus::cluster::identity::DataDir;
use node_consensus::trust::fingerprint::Fingerprint;
use node_storage::machine::state::StateDb;
use node_storage::raft_log::log_store::{LogStore, Value};
use rustls::pki_types::CertificateDer;
use wire::replication::command::{Batch, CaStage, Command, Outcome, Run, Writer};
use wire::replication::entry::{Entry, LogId, Member, Membership, Payload};
use wire::replication::rpc::Vote;
use wire::replication::{decode, encode};

use super::BackupError;

/// The server that becomes the only member.
pub(super) struct Successor<'a> {
    pub(super) member: Member,
    pub(super) key: Fingerprint,
    /// Certificate of a CA that replaces all others; `None` if the current one stays.
    pub(super) ca: Option<&'a CertificateDer<'a>>,
}

/// Stores the addresses of the old cluster's members, which are probed for a fork from now on. Returns the ids of all but
/// `successor`, for [`Identity::superseded`](node_consensus::cluster::identity::Identity::superseded).
///
/// # Errors
/// [`BackupError`] if the file cannot be written.
pub(super) fn remember_former(
    data: &DataDir,
    members: &[Member],
    successor: u64,
) -> Result<BTreeSet<u64>, BackupError> {
    data.add_former_members(&members.iter().map(|member| member.address.clone()).collect::<Vec<_>>())?;
    Ok(members.iter().map(|member| member.id).filter(|&id| id != successor).collect())
}

/// Makes a server the only member. Returns the members that were removed.
///
/// # Errors
/// [`BackupError`] if a file cannot be written, or if the rules refuse an entry.
pub(super) fn begin(
    state: &mut StateDb,
    log: &LogStore,
    successor: &Successor<'_>,
) -> Result<Vec<Member>, BackupError> {
    let file = BackupError::file;
    let Successor { member, key, ca } = successor;
    if state.roster().removed.contains_key(&member.id) {
        let text = "this server was removed from its cluster by an operator: recover another one";
        return Err(BackupError::CaKey(text));
    }
    let last = state.applied().unwrap_or(LogId { term: 0, node: 0, index: 0 });
    if last.index >= u64::from(u32::MAX) << 30 || last.term >= u64::from(u32::MAX) << 30 {
        return Err(BackupError::Refused(format!("it ends at entry {} of term {}", last.index, last.term)));
    }
    let vote = log.get(Value::Vote).map_err(file("log.db"))?.and_then(|bytes| decode::<Vote>(&bytes).ok());
    let term = vote.map_or(0, |vote| vote.term).max(last.term) + 1;
    let at = |index| LogId { term, node: member.id, index };

    let mut former = state.membership().1.nodes;
    former.retain(|old| old.id != member.id);
    let mut commands: Vec<Command<'_>> =
        former.iter().map(|old| Command::RemoveNode { node: old.id, name: &old.name, by: &member.name }).collect();
    commands.push(Command::SetNodeKey { node: member.id, key: key.0 });
    let known = state.roster().known_cas.clone();
    if let Some(new) = ca {
        let adopted = known.iter().find(|known| known.stage == CaStage::Adopted);
        let set = |certificate, stage| Command::SetCaStage { certificate, stage };
        commands.extend(adopted.map(|adopted| set(&adopted.certificate, CaStage::Sole)));
        if !known.is_empty() {
            commands.extend([set(new, CaStage::Offered), set(new, CaStage::Adopted)]);
        }
        commands.push(set(new, CaStage::Sole));
    }
    commands.push(Command::Restored);
    let random = |error: getrandom::Error| file("log.db")(error.into());
    commands.push(Command::SkipNumbers { gap_id: Entropy::system().bytes().map_err(random)? });

    let mut encoded = Vec::new();
    for command in &commands {
        postcard::to_extend(command, &mut encoded).expect("postcard writes every command into a growing buffer");
    }
    // No other writer has this id, because it is random like a node id.
    let device = u64::from_be_bytes(Entropy::system().bytes().map_err(random)?) >> 1;
    let count = u32::try_from(commands.len()).expect("a cluster has few members");
    let run = Run { writer: Writer { device, epoch: 1 }, first_seq: 1, count, commands: &encoded };
    let batch =
        encode(&Batch { cluster_version: cluster_version(), time_ms: Clock::system().unix_ms(), runs: vec![run] });
    let membership = Membership { configs: vec![vec![member.id]], nodes: vec![member.clone()] };
    let end = at(last.index + 2);
    let applied = state.apply([
        Entry { log_id: at(last.index + 1), payload: Payload::Membership(membership) },
        Entry { log_id: end, payload: Payload::Batch(&batch) },
    ])?;
    if let Some(refused) =
        applied.iter().flat_map(|entry| entry.outcomes.iter().flatten()).find(|it| **it != Outcome::Done)
    {
        return Err(BackupError::Refused(format!("{refused:?}")));
    }
    state.checkpoint()?;
    // The log is reset last: a state that is ahead of its log is valid.
    log.reset(end, Vote { term, node: member.id, committed: false }).map_err(file("log.db"))?;
    Ok(former)
}
