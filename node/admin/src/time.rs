//! Parsing and formatting of durations .

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// A length of time, written as a number and a unit: `90s`, `15m`, `2h` or `7d`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Time(pub Duration);

/// Units with their seconds, the largest first.
const UNITS: [(&str, u64); 4] = [("d", 24 * 60 * 60), ("h", 60 * 60), ("m", 60), ("s", 1)];

impl FromStr for Time {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Time, Self::Err> {
        let read = || {
            let (number, unit) = UNITS.iter().find_map(|(name, unit)| Some((text.strip_suffix(name)?, unit)))?;
            number.parse::<u64>().ok()?.checked_mul(*unit)
        };
        read()
            .map(|seconds| Time(Duration::from_secs(seconds)))
            .ok_or("give a number and a unit, like 90s, 15m, 2h or 7d")
    }
}

/// The form that [`Time::from_str`] reads, in the largest unit that divides the time. One day is `24h`.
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

/// Parses the lifetime of a code or link, from 1 s to `max`.
///
/// # Errors
/// The text says what is expected.
pub fn lifetime(text: &str, max: Duration) -> Result<Duration, String> {
    match text.parse() {
        Ok(Time(lifetime)) if (Duration::from_secs(1)..=max).contains(&lifetime) => Ok(lifetime),
        _ => Err(format!("give a number and a unit, like 90s, 15m or 2h, from 1s to {}", Time(max))),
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
