//! Runs every target on all seeds, whole, truncated and corrupted, so that `cargo test` finds what libFuzzer would find
//! in its first second.

use std::collections::BTreeSet;

use fuzz_targets::{TARGETS, Target, seeds};
use proptest::prelude::*;

/// Number of offsets at which a seed is cut and damaged. Long recordings would otherwise take most of the time, and show
/// no more than short ones.
const OFFSETS_MAX: usize = 64;
/// Number of offsets over all seeds of a target. The recordings have thousands of similar seeds.
const OFFSETS_PER_TARGET: usize = 3200;
/// Bytes of a seed up to which every bit of a place is flipped; in a longer seed it is one bit.
const SHORT_BYTES: usize = 96;

/// Runs `target`, and names the input if the check fails.
fn check(target: &Target, what: &str, input: &[u8]) {
    if std::panic::catch_unwind(|| (target.run)(input)).is_err() {
        panic!("{}: {what} fails: {input:02x?}", target.name);
    }
}

fn seeds_of(name: &str) {
    let target = TARGETS.iter().find(|target| target.name == name).expect("a target of this name");
    let seeds = (target.seeds)();
    assert!(seeds.len() > 20, "{} seeds", seeds.len());
    let offsets = OFFSETS_PER_TARGET.div_ceil(seeds.len()).min(OFFSETS_MAX);
    for (index, seed) in seeds.into_iter().enumerate() {
        check(target, "a seed", &seed);
        // Similar seeds begin at different offsets.
        let step = seed.len().div_ceil(offsets).max(1);
        for at in (index % step..seed.len()).step_by(step) {
            check(target, "a cut seed", &seed[..at]);
            let mut flipped = seed.clone();
            let bits = if seed.len() <= SHORT_BYTES { 0..8 } else { at % 8..at % 8 + 1 };
            for bit in bits {
                flipped[at] = seed[at] ^ 1 << bit;
                check(target, "a damaged seed", &flipped);
            }
        }
    }
    for (path, input) in seeds::regressions(name) {
        check(target, &path.display().to_string(), &input);
    }
}

/// One test for each target, so that they run in parallel.
macro_rules! seed_tests {
    ($($target:ident),*) => {
        $(#[test]
        fn $target() {
            seeds_of(stringify!($target));
        })*
    };
}

seed_tests!(
    splitter,
    message,
    name,
    picture,
    device,
    serial,
    json,
    samira1,
    json2,
    samira2,
    replication,
    sniffer,
    session
);

proptest! {
    #[test]
    fn survives_random_bytes(input in proptest::collection::vec(any::<u8>(), 0..200)) {
        for target in TARGETS {
            check(target, "noise", &input);
        }
    }

    /// Noise from the characters of JSON gets further than noise from any bytes.
    #[test]
    fn survives_json_like_noise(input in "[\u{0}-\u{7f}é🔥]?[{}\\[\\]\":,\\\\u0-9eE.+a-fIN tnrul-]{0,60}") {
        for target in TARGETS {
            check(target, "noise", input.as_bytes());
        }
    }
}

#[test]
fn every_target_has_a_libfuzzer_program() {
    let programs = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../fuzz_targets")).unwrap();
    let programs: BTreeSet<_> = programs.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
    assert_eq!(programs, TARGETS.iter().map(|target| format!("{}.rs", target.name)).collect());
}
