//! Inputs that repeat two parts of a sample. Runs and nesting are what makes a parser slow.

use std::fmt;

use fastrand::Rng;

/// Longest part that is repeated.
const PART_BYTES_MAX: usize = 16;

/// A sample in five pieces, of which the second and the fourth are repeated.
#[derive(Debug, Clone)]
pub struct Pattern([Vec<u8>; 5]);

impl Pattern {
    /// Chooses `count` patterns from the `samples` that are not empty.
    pub fn many(samples: &[Vec<u8>], count: usize, seed: u64) -> Vec<Pattern> {
        let mut rng = Rng::with_seed(seed);
        let samples = Vec::from_iter(samples.iter().filter(|sample| !sample.is_empty()));
        (0..count).filter_map(|_| Some(Pattern::of(rng.choice(&samples)?, &mut rng))).collect()
    }

    fn of(sample: &[u8], rng: &mut Rng) -> Pattern {
        let (before, rest) = sample.split_at(rng.usize(..sample.len()));
        let (first, rest) = rest.split_at(rng.usize(1..=rest.len().min(PART_BYTES_MAX)));
        let (between, rest) = rest.split_at(rng.usize(..=rest.len()));
        let (second, after) = rest.split_at(rng.usize(..=rest.len().min(PART_BYTES_MAX)));
        Pattern([before, first, between, second, after].map(<[u8]>::to_vec))
    }

    /// The sample with about `bytes` more.
    pub fn stretched(&self, bytes: usize) -> Vec<u8> {
        let [before, first, between, second, after] = &self.0;
        // A few more, so that even the smallest size takes the same path through the parser as the others.
        let times = 3 + bytes / (first.len() + second.len());
        [&before[..], &first.repeat(times), between, &second.repeat(times), after].concat()
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [before, first, between, second, after] = self.0.each_ref().map(|piece| piece.escape_ascii());
        write!(f, "{before}⟨{first}⟩{between}⟨{second}⟩{after}")
    }
}
