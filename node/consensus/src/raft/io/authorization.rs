//! The leader's authorization of writes that other nodes forward.
//!
//! A member may forward any write of a user, so whoever has its key can act for every user until it is removed. These
//! checks keep such an attacker from creating anything that outlasts the removal: a key for another node id, or an
//! epoch that blocks another node's writes.

use wire::replication::command::{CaStage, Command, Run};

use super::sequencer::OwnedRun;

/// Returns a run that the member `from` has forwarded, as it may be proposed. `None` if it names another writer.
///
/// Commands that only a leader decides become [`Command::Void`], which apply refuses as malformed. The run is not
/// refused as a whole, because a leader that was just deposed forwards such commands among the writes of its clients.
pub(in crate::raft) fn authorize(from: u64, run: &Run<'_>) -> Option<OwnedRun> {
    if run.writer.device != from {
        return None;
    }
    let mut commands = Vec::with_capacity(run.commands.len());
    let mut rest = run.commands;
    while let Ok((command, after)) = postcard::take_from_bytes::<Command<'_>>(rest) {
        if is_leader_only(&command) {
            postcard::to_extend(&Command::Void, &mut commands).expect("a growing buffer has space");
        } else {
            commands.extend_from_slice(&rest[..rest.len() - after.len()]);
        }
        rest = after;
    }
    // What does not decode is left out. Apply refuses missing commands just as it refuses undecodable ones.
    Some(OwnedRun { writer: run.writer, first_seq: run.first_seq, count: run.count, commands })
}

/// Whether a command records a decision that the leader makes after checks of its own.
fn is_leader_only(command: &Command<'_>) -> bool {
    match command {
        Command::ConsumeJoinCode { .. }
        | Command::SetNodeKey { .. }
        | Command::RemoveNode { .. }
        | Command::Restored
        | Command::SeedPolicy(_) => true,
        Command::SetCaStage { stage, .. } => *stage == CaStage::Adopted,
        Command::Write { .. }
        | Command::Void
        | Command::AddJoinCode { .. }
        | Command::DevicesSeen { .. }
        | Command::ExpireDevices { .. }
        | Command::SkipNumbers { .. }
        | Command::PurgeRoom { .. }
        | Command::Expire { .. }
        | Command::EraseMessages { .. }
        | Command::SetClusterRecord { .. }
        | Command::FileStored { .. }
        | Command::RevokeAll { .. }
        | Command::LogOutAll => false,
    }
}

#[cfg(test)]
mod tests {
    use node_storage::testing::{as_device, encode_commands, ops};
    use wire::replication::command::Writer;

    use super::*;

    fn forward(from: u64, commands: &[u8]) -> Option<Vec<u8>> {
        let run = Run { writer: Writer { device: 1, epoch: 1 }, first_seq: 1, count: 3, commands };
        authorize(from, &run).map(|run| run.commands)
    }

    #[test]
    fn leader_only_commands_are_voided_and_their_neighbours_kept() {
        let send = as_device(1, ops::send_to("bob", "hello"));
        let between = |command: &Command<'_>| encode_commands(&[send.clone(), command.clone(), send.clone()]);
        let ca = |stage| Command::SetCaStage { certificate: b"ca", stage };
        for command in [
            Command::ConsumeJoinCode { hash: [1; 32], node: 7 },
            Command::SetNodeKey { node: 7, key: [7; 32] },
            Command::RemoveNode { node: 2, name: "b", by: "a" },
            ca(CaStage::Adopted),
        ] {
            assert_eq!(forward(1, &between(&command)), Some(between(&Command::Void)), "{command:?}");
        }
        // An operator may ask any member for these.
        let add_code = Command::AddJoinCode { hash: [1; 32], expires_ms: 1 };
        for command in [add_code, ca(CaStage::Offered), ca(CaStage::Sole)] {
            assert_eq!(forward(1, &between(&command)), Some(between(&command)), "{command:?}");
        }
    }

    #[test]
    fn rejects_run_of_another_writer() {
        assert_eq!(forward(2, &encode_commands(&[Command::Void])), None);
    }

    #[test]
    fn commands_after_an_undecodable_one_are_not_authorized() {
        let hidden = encode_commands(&[Command::SetNodeKey { node: 7, key: [7; 32] }]);
        assert_eq!(forward(1, &[&[0x7f], &hidden[..]].concat()), Some(Vec::new()));
    }
}
