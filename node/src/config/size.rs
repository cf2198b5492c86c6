//! Parsing and formatting of byte sizes in settings.

use std::fmt;
use std::str::FromStr;

/// An amount of bytes in whole units, like `512K`, `256M` or `1G`. `off` means that there is no bound.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Size {
    /// There is no bound.
    Off,
    /// The amount in bytes.
    Bytes(u64),
}

/// Letters for the units, each with its number of bytes. The largest comes first.
const UNITS: [(char, u64); 3] = [('G', 1 << 30), ('M', 1 << 20), ('K', 1 << 10)];

/// Error for an invalid size.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("expected a number with a unit, like 512K, 256M or 1G, or off")]
pub struct InvalidSize;

impl Size {
    /// The amount in bytes, `None` for [`Size::Off`].
    pub fn bytes(self) -> Option<u64> {
        match self {
            Size::Off => None,
            Size::Bytes(bytes) => Some(bytes),
        }
    }
}

impl FromStr for Size {
    type Err = InvalidSize;

    fn from_str(text: &str) -> Result<Size, InvalidSize> {
        if text == "off" {
            return Ok(Size::Off);
        }
        let (number, bytes) =
            UNITS.iter().find_map(|(unit, bytes)| Some((text.strip_suffix(*unit)?, *bytes))).ok_or(InvalidSize)?;
        let number: u64 = number.parse().map_err(|_| InvalidSize)?;
        number.checked_mul(bytes).filter(|bytes| *bytes > 0).map(Size::Bytes).ok_or(InvalidSize)
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Size::Bytes(bytes) = *self else { return f.write_str("off") };
        match UNITS.iter().find(|(_, unit)| bytes % unit == 0) {
            Some((letter, unit)) => write!(f, "{}{letter}", bytes / unit),
            None => write!(f, "{bytes} bytes"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_round_trip() {
        for (text, bytes) in [("512K", 512 << 10), ("256M", 256 << 20), ("1G", 1 << 30)] {
            let size: Size = text.parse().unwrap();
            assert_eq!((size.bytes(), size.to_string().as_str()), (Some(bytes), text));
        }
        assert_eq!("off".parse(), Ok(Size::Off));
        for wrong in ["", "1", "G", "0M", "-1M", "1MM", "1 M", "1m", "99999999999999G"] {
            assert_eq!(wrong.parse::<Size>(), Err(InvalidSize), "{wrong}");
        }
    }
}
