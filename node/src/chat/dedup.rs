//! Exactly-once writes: the choice of the new commands in a run.
//!
//! A writer numbers its commands from 1 within an epoch, without gaps. Only the next number is ever applied. So a run
//! that reaches the log twice, after a lost answer or through a second leader, takes effect once. A lost outcome is
//! repeated from those kept of the last [`wire::limits::OUTCOMES_KEPT`] numbers.

use wire::replication::command::Writer;

use super::state::Position;
use crate::scale::scale;

/// Treatment of one command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The command has the next number, and must be applied.
    Apply,
    /// The command was applied before, and its outcome is kept.
    Repeat,
    /// The command was applied before, and its outcome is forgotten.
    Forgotten,
    /// The number is neither the next one nor an earlier one.
    Gap,
    /// The writer has begun a newer epoch.
    Stale,
}

/// The position of a writer before its run. `stored` is the position in the state. A higher epoch starts from 0.
pub fn begin(stored: Option<Position>, writer: Writer) -> Position {
    match stored {
        Some(position) if position.epoch >= writer.epoch => position,
        _ => Position { epoch: writer.epoch, last_seq: 0 },
    }
}

/// Judges command `seq` of `epoch` for a writer at `position`. `None` stands for a number that does not fit 64 bits.
pub fn judge(position: Position, epoch: u64, seq: Option<u64>) -> Verdict {
    let kept_above = position.last_seq.saturating_sub(scale().outcomes_kept as u64);
    match seq {
        _ if epoch < position.epoch => Verdict::Stale,
        // Numbers start at 1, so nothing was ever applied under 0.
        None | Some(0) => Verdict::Gap,
        Some(seq) if seq <= kept_above => Verdict::Forgotten,
        Some(seq) if seq <= position.last_seq => Verdict::Repeat,
        Some(seq) if Some(seq) == position.last_seq.checked_add(1) => Verdict::Apply,
        Some(_) => Verdict::Gap,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_place_relative_to_the_position_has_its_verdict() {
        let at = |last_seq| Position { epoch: 5, last_seq };
        let table = [
            (at(0), 5, Some(1), Verdict::Apply),
            (at(0), 5, Some(2), Verdict::Gap),
            (at(0), 5, Some(0), Verdict::Gap),
            (at(0), 4, Some(1), Verdict::Stale),
            (at(10), 5, Some(10), Verdict::Repeat),
            (at(10), 5, Some(1), Verdict::Repeat),
            (at(10), 5, Some(11), Verdict::Apply),
            (at(10), 5, Some(12), Verdict::Gap),
            (at(10), 5, None, Verdict::Gap),
            (at(512), 5, Some(1), Verdict::Repeat),
            (at(513), 5, Some(1), Verdict::Forgotten),
            (at(513), 5, Some(2), Verdict::Repeat),
            (at(u64::MAX), 5, Some(u64::MAX), Verdict::Repeat),
            (at(u64::MAX), 5, None, Verdict::Gap),
        ];
        for (position, epoch, seq, expected) in table {
            assert_eq!(judge(position, epoch, seq), expected, "{position:?} {epoch} {seq:?}");
        }
    }

    #[test]
    fn only_a_higher_epoch_starts_again() {
        let stored = Some(Position { epoch: 5, last_seq: 9 });
        let epoch = |epoch| Writer { device: 1, epoch };
        assert_eq!(begin(stored, epoch(4)), Position { epoch: 5, last_seq: 9 });
        assert_eq!(begin(stored, epoch(5)), Position { epoch: 5, last_seq: 9 });
        assert_eq!(begin(stored, epoch(6)), Position { epoch: 6, last_seq: 0 });
        assert_eq!(begin(None, epoch(0)), Position { epoch: 0, last_seq: 0 });
    }
}
