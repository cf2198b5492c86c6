//! Checks that the work of a parser grows no faster than its input.
//!
//! Callgrind counts the instructions, so the result does not depend on the load of the machine, and it includes the work
//! of libraries and of `memmove`.
//!
//! * [`Pattern`]: an input that can be stretched to any size.
//! * `callgrind`: counts the instructions of parts of a test.

mod callgrind;
mod pattern;

pub use pattern::Pattern;

/// The sizes to which each pattern is stretched, in bytes. The first gives the work that does not depend on the size.
const SIZES: [usize; 3] = [0, 2 << 10, 8 << 10];

/// Highest ratio between the work for the two other sizes. It is 4 for linear work, and 16 for quadratic work.
const GROWTH_MAX: u64 = 7;

/// Instructions per byte that are too few to matter, however they grow. An allocator alone may cause such a step.
const NEGLIGIBLE_PER_BYTE: u64 = 300;

/// Runs `parse` on `count` patterns made of `samples`. `PROPTEST_RNG_SEED` chooses them.
///
/// A test may call this only once, because it runs the whole test again under Callgrind.
///
/// # Panics
/// When the work for a pattern grows too fast, or Valgrind is not installed.
pub fn assert_linear(samples: &[Vec<u8>], count: usize, parse: impl Fn(&[u8])) {
    let seed = std::env::var("PROPTEST_RNG_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(1);
    let patterns = Pattern::many(samples, count, seed);
    let inputs = Vec::from_iter(patterns.iter().flat_map(|pattern| SIZES.map(|size| pattern.stretched(size))));
    let Some(instructions) = callgrind::count_each(&inputs, |input| parse(input)) else { return };

    let mut too_fast = Vec::new();
    for (pattern, &[fixed, small, large]) in patterns.iter().zip(instructions.as_chunks().0) {
        let allowed = GROWTH_MAX * small.saturating_sub(fixed) + NEGLIGIBLE_PER_BYTE * SIZES[2] as u64;
        if large.saturating_sub(fixed) > allowed {
            too_fast.push(format!("{pattern}: {fixed}, {small} and {large} instructions"));
        }
    }
    assert!(too_fast.is_empty(), "at {SIZES:?} bytes:\n{}", too_fast.join("\n"));
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    #[test]
    #[ignore = "third-party"]
    fn finds_quadratic_work() {
        let search_from_each_byte = |input: &[u8]| {
            for start in 0..input.len() {
                black_box(input[start..].iter().step_by(16).position(|&byte| byte == b'!'));
            }
        };
        let checked = std::panic::catch_unwind(|| super::assert_linear(&[b"ab".to_vec()], 1, search_from_each_byte));
        let is_found = checked.is_err_and(|panic| panic.downcast::<String>().unwrap().contains("instructions"));
        assert!(is_found || super::callgrind::is_counting());
    }
}
