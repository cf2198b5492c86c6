//! How the user's region writes times, dates and numbers. Each program asks its own system for this.

/// The conventions of a region. They apply in every language, English included.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Region {
    /// Whether a time is `2:02 PM`, and not `14:02`.
    pub has_12_hour_clock: bool,
    /// Whether a date is `Nov 3`, and not `3 Nov`. A language with only one order ignores this.
    pub is_month_first: bool,
    /// The character before the fraction of a number.
    pub decimal_separator: char,
    /// The character between groups of three digits, if there is one.
    pub group_separator: Option<char>,
}

impl Region {
    /// The conventions without a region: `3 Nov, 14:02` and `1234.5`.
    pub const NEUTRAL: Self =
        Self { has_12_hour_clock: false, is_month_first: false, decimal_separator: '.', group_separator: None };
}

impl Default for Region {
    fn default() -> Self {
        Self::NEUTRAL
    }
}
