//! Parsing and formatting of durations in command-line arguments and settings.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// A length of time, written as a number and a unit: `90s`, `15m`, `2h` or `7d`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Time(pub Duration);

/// The letter of each unit with the unit's length in seconds, from the largest unit to the smallest.
const UNITS: [(&str, u64); 4] = [("d", 24 * 60 * 60), ("h", 60 * 60), ("m", 60), ("s", 1)];

/// The error for a duration that is not a whole number followed by a unit, or that overflows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("give a number and a unit, like 90s, 15m, 2h or 7d")]
pub struct InvalidTime;

/// The error for a lifetime of a code or link that is malformed or out of range.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("give a number and a unit, like 90s, 15m or 2h, from 1s to {max}")]
pub struct InvalidLifetime {
    /// The longest lifetime that is allowed.
    pub max: Time,
}

impl FromStr for Time {
    type Err = InvalidTime;

    fn from_str(text: &str) -> Result<Time, InvalidTime> {
        for (letter, unit_s) in UNITS {
            if let Some(digits) = text.strip_suffix(letter) {
                let number: u64 = digits.parse().map_err(|_| InvalidTime)?;
                let seconds = number.checked_mul(unit_s).ok_or(InvalidTime)?;
                return Ok(Time(Duration::from_secs(seconds)));
            }
        }
        Err(InvalidTime)
    }
}

/// Writes the form that [`Time::from_str`] parses, in the largest unit that gives a whole number. As an exception, one day
/// is written as `24h`.
impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.as_secs();
        let fits = |(name, unit): &&(&str, u64)| {
            seconds.is_multiple_of(*unit) && seconds >= if *name == "d" { 2 * unit } else { *unit }
        };
        let (name, unit) = UNITS.iter().find(fits).unwrap_or(&("s", 1));
        write!(f, "{}{name}", seconds / unit)
    }
}

/// Parses the lifetime of a join code or a link, such as `15m`.
///
/// # Errors
/// `text` is not a [`Time`], or is outside the range from 1 second to `max`.
pub fn lifetime(text: &str, max: Duration) -> Result<Duration, InvalidLifetime> {
    match text.parse() {
        Ok(Time(lifetime)) if (Duration::from_secs(1)..=max).contains(&lifetime) => Ok(lifetime),
        _ => Err(InvalidLifetime { max: Time(max) }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_round_trip() {
        for text in ["0s", "90s", "15m", "2h", "7d", "24h", "25h"] {
            assert_eq!(text.parse::<Time>().unwrap().to_string(), text);
        }
        assert_eq!("120s".parse::<Time>().unwrap().to_string(), "2m");
        for wrong in ["", "5", "h", "-1h", "1.5h", "2 h", "99999999999999999999s", "999999999999999999d"] {
            assert!(wrong.parse::<Time>().is_err(), "{wrong:?}");
        }
    }
}
