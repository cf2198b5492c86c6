//! The readers of import files. Each reads its whole file, and rejects it at the first error.

pub(super) mod original;
pub(super) mod samira;
pub(super) mod slack;

/// Milliseconds of the digits after the decimal point of a time in seconds.
fn fraction_ms(digits: &str) -> Option<u64> {
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| format!("{digits:0<3}")[..3].parse().ok())?
}
