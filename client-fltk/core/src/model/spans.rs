//! Range sets of message numbers. They record which messages are known, and so where the timeline has gaps.

use std::iter;

use serde::{Deserialize, Serialize};

/// Set of numbers, kept as ranges with both ends included. The ranges rise and do not touch each other.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Spans {
    ranges: Vec<(u64, u64)>,
}

impl Spans {
    /// Creates a set of ranges, which may come in any order.
    pub fn from_ranges(ranges: impl IntoIterator<Item = (u64, u64)>) -> Self {
        let mut spans = Self::default();
        for (first, last) in ranges {
            spans.add(first, last);
        }
        spans
    }

    /// Adds a range; an empty one (`first > last`) adds nothing.
    pub fn add(&mut self, first: u64, last: u64) {
        if first > last {
            return;
        }
        // Ranges that overlap or touch the new one are merged with it.
        let from = self.ranges.partition_point(|&(_, end)| end.saturating_add(1) < first);
        let to = self.ranges.partition_point(|&(start, _)| start <= last.saturating_add(1));
        let mut start = first;
        let mut end = last;
        if let [low, .., high] | [low @ high] = &self.ranges[from..to] {
            start = start.min(low.0);
            end = end.max(high.1);
        }
        self.ranges.splice(from..to, [(start, end)]);
    }

    /// Removes one number.
    pub fn remove(&mut self, number: u64) {
        let at = self.ranges.partition_point(|&(_, end)| end < number);
        if let Some(&(start, end)) = self.ranges.get(at).filter(|(start, _)| *start <= number) {
            let before = (start < number).then(|| (start, number - 1));
            let after = (number < end).then(|| (number + 1, end));
            self.ranges.splice(at..=at, before.into_iter().chain(after));
        }
    }

    /// Removes all numbers up to `upto`.
    pub fn cut(&mut self, upto: u64) {
        self.ranges.retain_mut(|(start, end)| {
            *start = (*start).max(upto.saturating_add(1));
            start <= end
        });
    }

    /// Whether the set has every number from `first` to `last`; true for an empty range.
    #[must_use]
    pub fn covers(&self, first: u64, last: u64) -> bool {
        first > last || self.ranges.iter().any(|&(start, end)| start <= first && last <= end)
    }

    /// Whether the set has no number.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Returns the ranges from `first` to `last` that the set lacks, in rising order.
    pub fn missing(&self, first: u64, last: u64) -> impl Iterator<Item = (u64, u64)> {
        let starts = iter::once(0).chain(self.iter().filter_map(|(_, end)| end.checked_add(1)));
        let ends = self.iter().map(|(start, _)| start.checked_sub(1)).chain([Some(u64::MAX)]);
        let between = starts.zip(ends).filter_map(move |(start, end)| Some((start.max(first), end?.min(last))));
        between.filter(|(start, end)| start <= end)
    }

    /// Returns the ranges in rising order.
    pub fn iter(&self) -> impl Iterator<Item = (u64, u64)> {
        self.ranges.iter().copied()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn matches_a_reference_set(steps in proptest::collection::vec((0_u64..40, 0_u64..6, any::<bool>()), 0..30)) {
            let (mut spans, mut set) = (Spans::default(), BTreeSet::new());
            for (first, length, cut) in steps {
                if cut && length == 0 {
                    spans.cut(first);
                    set.retain(|&number| number > first);
                } else {
                    spans.add(first, first + length);
                    set.extend(first..=first + length);
                }
            }
            prop_assert_eq!(spans.iter().flat_map(|(first, last)| first..=last).collect::<BTreeSet<_>>(), set.clone());
            for pair in spans.ranges.windows(2) {
                prop_assert!(pair[0].1 + 1 < pair[1].0, "{:?}", spans);
            }
            for first in 0..46 {
                for last in 0..46 {
                    prop_assert_eq!(spans.covers(first, last), (first..=last).all(|number| set.contains(&number)));
                    let missing = spans.missing(first, last).flat_map(|(first, last)| first..=last);
                    prop_assert!(missing.eq((first..=last).filter(|number| !set.contains(number))));
                }
            }
            prop_assert_eq!(Spans::from_ranges(spans.iter()), spans);
        }
    }
}
