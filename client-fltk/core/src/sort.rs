//! One sort for all lists. Each use of a standard sort adds a kilobyte to the browser's download.

use std::cmp::Ordering;

/// Like [`slice::sort_by_cached_key`]: it is stable, and computes each key once.
pub(crate) fn by_key<T: Copy, K: Ord>(items: &mut Vec<T>, key: impl Fn(&T) -> K) {
    let keys = Vec::from_iter(items.iter().map(key));
    let order = indices(keys.len(), &|&one, &other| keys[one].cmp(&keys[other]));
    *items = order.into_iter().map(|at| items[at]).collect();
}

fn indices(count: usize, compare: &dyn Fn(&usize, &usize) -> Ordering) -> Vec<usize> {
    let mut indices = Vec::from_iter(0..count);
    indices.sort_by(compare);
    indices
}
