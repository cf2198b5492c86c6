//! Oracle for accounts: compares the replies to sign-ups and deletions with the database of every node.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use harness::cluster::Node;
use harness::oracle::{WriteOutcome, accounts};

/// Accounts that clients tried to create, and perhaps to delete again. No name is used twice.
#[derive(Debug, Default)]
pub struct Accounts {
    outcomes: Mutex<BTreeMap<String, (WriteOutcome, Option<WriteOutcome>)>>,
}

impl Accounts {
    /// Records the outcome of a sign-up.
    pub fn made(&self, name: &str, outcome: WriteOutcome) {
        self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).insert(name.into(), (outcome, None));
    }

    /// Records the outcome of a deletion.
    pub fn deleted(&self, name: &str, outcome: WriteOutcome) {
        if let Some(account) = self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).get_mut(name) {
            account.1 = Some(outcome);
        }
    }

    /// Number of accounts that clients tried to create.
    pub fn count(&self) -> usize {
        self.outcomes.lock().unwrap_or_else(PoisonError::into_inner).len()
    }

    /// Compares the database of every node with this record. The nodes must be stopped.
    ///
    /// # Panics
    /// With the first difference.
    pub fn check(&self, nodes: &[Node]) {
        let outcomes = self.outcomes.lock().unwrap_or_else(PoisonError::into_inner);
        for node in nodes {
            let mut rows: BTreeMap<String, Vec<bool>> = BTreeMap::new();
            for (name, live) in accounts(&node.dir) {
                rows.entry(name).or_default().push(live);
            }
            for (name, (made, deleted)) in outcomes.iter() {
                let rows = rows.get(name).map_or(&[][..], Vec::as_slice);
                assert!(
                    agrees(rows, *made, *deleted),
                    "{}: {name} has rows {rows:?} (live or not), but was told of making it: {made:?}, of deleting it: \
                     {deleted:?}",
                    node.name
                );
            }
        }
    }
}

/// Whether the rows of a name agree with the outcomes. Each row is true if the account still exists.
fn agrees(rows: &[bool], made: WriteOutcome, deleted: Option<WriteOutcome>) -> bool {
    match (made, rows) {
        (WriteOutcome::Refused | WriteOutcome::Unknown, []) => true,
        (WriteOutcome::Refused, _) | (WriteOutcome::Stored, []) => false,
        (_, [live]) => match deleted {
            None | Some(WriteOutcome::Refused) => *live,
            Some(WriteOutcome::Stored) => !*live,
            Some(WriteOutcome::Unknown) => true,
        },
        (_, _) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn account_rows_must_match_the_replies() {
        use WriteOutcome::{Refused, Stored, Unknown};
        for (rows, made, deleted, expected) in [
            (&[true][..], Stored, None, true),
            (&[], Stored, None, false),
            (&[true, false], Stored, None, false),
            (&[false], Stored, None, false),
            (&[false], Stored, Some(Stored), true),
            (&[true], Stored, Some(Stored), false),
            (&[true], Stored, Some(Refused), true),
            (&[false], Stored, Some(Refused), false),
            (&[true], Stored, Some(Unknown), true),
            (&[false], Stored, Some(Unknown), true),
            (&[], Refused, None, true),
            (&[true], Refused, None, false),
            (&[], Unknown, None, true),
            (&[true], Unknown, None, true),
        ] {
            assert_eq!(agrees(rows, made, deleted), expected, "{rows:?} {made:?} {deleted:?}");
        }
    }
}
