//! Time values that callers pass in, because nothing in this crate reads a clock.

use core::fmt;

/// Moment on the caller's clock, in milliseconds since a start of its choice. If the clock ever goes back, no time has
/// passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Millis(u64);

impl Millis {
    /// Moment `ms` milliseconds after the clock's start.
    #[must_use]
    pub const fn from_ms(ms: u64) -> Self {
        Self(ms)
    }

    /// Milliseconds since the clock's start.
    #[must_use]
    pub const fn as_ms(self) -> u64 {
        self.0
    }

    /// Moment `ms` milliseconds later, or the last one that the type can express.
    #[must_use]
    pub const fn after(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }

    /// The earlier of two deadlines, each of which may be missing.
    #[must_use]
    pub fn earlier(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        match (one, other) {
            (Some(one), Some(other)) => Some(one.min(other)),
            _ => one.or(other),
        }
    }

    /// Milliseconds from `earlier` to this moment; 0 if `earlier` is the later one.
    #[must_use]
    pub const fn since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ms", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_saturates() {
        let (early, late) = (Millis::from_ms(3), Millis::from_ms(u64::MAX - 1));
        assert_eq!(early.after(4).as_ms(), 7);
        assert_eq!(late.after(5), Millis::from_ms(u64::MAX));
        assert_eq!(late.since(early), u64::MAX - 4);
        assert_eq!(early.since(late), 0);
    }
}
