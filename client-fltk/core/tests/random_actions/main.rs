//! Drives the view model with random actions of a fast typist, on a link whose replies are late, reordered or fail.
//!
//! * [`typist`] pursues intents through the [`window`], which shows a [`screen`].
//! * [`driver`] and [`cluster`] stand in for the engine and the servers.
//! * [`world`] connects them and decides when things happen, and [`invariants`] says what must hold.
//!
//! A seed decides everything. `SAMIRA_TEST_SEED` runs one seed, and `SAMIRA_TEST_SEEDS` so many, beginning with that
//! one or with 0.
#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod cluster;
mod driver;
mod invariants;
mod screen;
mod typist;
mod window;
mod world;

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::catch_unwind;
use std::thread;

use fastrand::Rng;
use i18n::pseudo::Pseudo;
use i18n::{Catalogue, Locale};

use invariants::Violation;
use typist::Typist;
use world::World;

/// Seeds that run by default, in a few seconds. The suite `fresh-seeds` runs more.
const SEEDS: u64 = 40;

fn variable(name: &str) -> Option<u64> {
    let value = std::env::var(name).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{name} must be a number")))
}

fn seeds() -> Range<u64> {
    let first = variable("SAMIRA_TEST_SEED");
    let count = variable("SAMIRA_TEST_SEEDS").unwrap_or(if first.is_some() { 1 } else { SEEDS });
    let first = first.unwrap_or(0);
    first..first + count
}

fn run(seed: u64, is_traced: bool) -> World {
    // Some seeds run in another language, which shows that nothing depends on the English wording.
    let is_translated = seed % 8 == 7;
    let catalogue = is_translated.then(|| Catalogue::parse(&catalogues::pseudo(Pseudo::Accented)).unwrap());
    i18n::scoped(Locale { catalogue, ..Locale::default() }, || {
        let mut rng = Rng::with_seed(seed);
        let world = World::new(rng.fork(), is_traced);
        Typist::new(world, rng).run()
    })
}

/// Runs the seeds on all cores, and returns the violations by seed.
fn run_all(seeds: Range<u64>) -> BTreeMap<u64, Vec<Violation>> {
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let run_share = |share: usize| {
        let violations = |seed| catch_unwind(|| run(seed, false).violations).unwrap_or_else(|_| panic!("seed {seed}"));
        Vec::from_iter(seeds.clone().skip(share).step_by(threads).map(|seed| (seed, violations(seed))))
    };
    thread::scope(|scope| {
        let shares: Vec<_> = (0..threads).map(|share| scope.spawn(move || run_share(share))).collect();
        let results = shares.into_iter().flat_map(|share| share.join().unwrap());
        results.filter(|(_, violations)| !violations.is_empty()).collect()
    })
}

#[test]
fn input_goes_where_the_user_aimed_it() {
    let failed = run_all(seeds());
    let Some(&first) = failed.keys().next() else { return };
    println!("Trace of seed {first}:\n{}\n", run(first, true).trace.unwrap().join("\n"));
    let mut by_invariant = BTreeMap::<_, Vec<_>>::new();
    for (seed, violations) in &failed {
        for violation in violations {
            by_invariant.entry(violation.invariant).or_default().push((seed, violation));
        }
    }
    for (invariant, found) in by_invariant {
        println!("{invariant:?} is violated by {} seeds, among them:", found.len());
        for (seed, violation) in found.iter().take(5) {
            println!("  seed {seed}: {violation}");
        }
    }
    panic!("{} of the seeds {:?} fail; SAMIRA_TEST_SEED={first} repeats the first", failed.len(), seeds());
}
