//! Deduplication, which makes writes idempotent (exactly-once).
//!
//! A writer numbers its commands from 1 within an epoch, without gaps. Only the next number is ever applied. So a run
//! (consecutive commands of one writer) that reaches the log twice, after a lost reply or through a second leader,
//! takes effect once. A retry is answered from the cached outcomes of the last [`wire::limits::OUTCOMES_KEPT`] numbers.

use wire::replication::command::{Outcome, Refusal, Writer};

use crate::state::{KeptRun, Position, Rows, State};

/// Result of checking a command's sequence number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SeqCheck {
    /// The command has the next number, and must be applied.
    Apply,
    /// The command is a retry, and its outcome is still cached.
    Repeat,
    /// The command is a retry, and its outcome is no longer cached.
    Forgotten,
    /// The number is neither the next one nor an earlier one.
    Gap,
    /// The writer has begun a newer epoch. The epoch is a fencing token, so the command is rejected.
    Stale,
}

/// The position of a writer before its run. `stored` is the position in the state. A higher epoch starts from 0.
pub fn begin(stored: Option<Position>, writer: Writer) -> Position {
    match stored {
        Some(position) if position.epoch >= writer.epoch => position,
        _ => Position { epoch: writer.epoch, last_seq: 0 },
    }
}

/// Classifies command `seq` of `epoch` for a writer at `position`. `None` means that the number overflows 64 bits.
pub fn classify(position: Position, epoch: u64, seq: Option<u64>, outcomes_kept: usize) -> SeqCheck {
    let kept_above = position.last_seq.saturating_sub(outcomes_kept as u64);
    match seq {
        _ if epoch < position.epoch => SeqCheck::Stale,
        // Numbers start at 1, so nothing was ever applied under 0.
        None | Some(0) => SeqCheck::Gap,
        Some(seq) if seq <= kept_above => SeqCheck::Forgotten,
        Some(seq) if seq <= position.last_seq => SeqCheck::Repeat,
        Some(seq) if Some(seq) == position.last_seq.checked_add(1) => SeqCheck::Apply,
        Some(_) => SeqCheck::Gap,
    }
}

/// The cached outcome of `seq`. `kept` holds on to its run, because the neighbours are usually needed next.
pub(crate) fn kept_outcome<S: State>(
    state: &S,
    kept: &mut Option<KeptRun>,
    device: u64,
    seq: u64,
) -> Result<Outcome, S::Error> {
    let find = |kept: &Option<KeptRun>| {
        let run = kept.as_ref()?;
        run.outcomes.get(usize::try_from(seq.checked_sub(run.first_seq)?).ok()?).cloned()
    };
    if let Some(outcome) = find(kept) {
        return Ok(outcome);
    }
    *kept = state.kept_run(device, seq)?;
    // Outcomes of numbers this close to the last one are always kept. If one is missing, its command was certainly
    // applied.
    Ok(find(kept).unwrap_or(Outcome::Refused(Refusal::AlreadyApplied)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_every_sequence_number() {
        let at = |last_seq| Position { epoch: 5, last_seq };
        let table = [
            (at(0), 5, Some(1), SeqCheck::Apply),
            (at(0), 5, Some(2), SeqCheck::Gap),
            (at(0), 5, Some(0), SeqCheck::Gap),
            (at(0), 4, Some(1), SeqCheck::Stale),
            (at(10), 5, Some(10), SeqCheck::Repeat),
            (at(10), 5, Some(1), SeqCheck::Repeat),
            (at(10), 5, Some(11), SeqCheck::Apply),
            (at(10), 5, Some(12), SeqCheck::Gap),
            (at(10), 5, None, SeqCheck::Gap),
            (at(512), 5, Some(1), SeqCheck::Repeat),
            (at(513), 5, Some(1), SeqCheck::Forgotten),
            (at(513), 5, Some(2), SeqCheck::Repeat),
            (at(u64::MAX), 5, Some(u64::MAX), SeqCheck::Repeat),
            (at(u64::MAX), 5, None, SeqCheck::Gap),
        ];
        for (position, epoch, seq, expected) in table {
            assert_eq!(
                classify(position, epoch, seq, wire::limits::OUTCOMES_KEPT),
                expected,
                "{position:?} {epoch} {seq:?}"
            );
        }
    }
}
