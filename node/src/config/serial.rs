//! Parsing of `--serial`: a serial port with its baud rate, or a TCP address.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

use serde::Deserialize;

/// Default baud rate. Nearly every board and adapter supports it.
const SERIAL_BAUD: u32 = 115_200;

/// Minimum baud rate. On a slower port a packet is retransmitted before its answer can arrive.
const SERIAL_BAUD_MIN: u32 = 9600;

/// A serial endpoint on which a node serves boards.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Serial {
    /// A serial port of this machine, and its speed in baud.
    Port(PathBuf, u32),
    /// An address at which each TCP connection is a serial link.
    Tcp(SocketAddr),
}

/// The error for a value of `--serial` that is neither an absolute path with a usable baud rate nor a TCP address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "give a port like /dev/ttyUSB0 or /dev/ttyUSB0:57600, with {SERIAL_BAUD_MIN} baud or more, or an address like \
     tcp:0.0.0.0:5556"
)]
pub struct InvalidSerial;

impl FromStr for Serial {
    type Err = InvalidSerial;

    fn from_str(text: &str) -> Result<Serial, InvalidSerial> {
        if let Some(address) = text.strip_prefix("tcp:") {
            return address.parse().map(Serial::Tcp).map_err(|_| InvalidSerial);
        }

        // Paths under /dev/serial/by-path contain colons, so only a number after the last colon is taken as the baud rate.
        let with_baud = text.rsplit_once(':').and_then(|(path, baud)| Some((path, baud.parse().ok()?)));
        let (path, baud) = with_baud.unwrap_or((text, SERIAL_BAUD));
        if !path.starts_with('/') || baud < SERIAL_BAUD_MIN {
            return Err(InvalidSerial);
        }
        Ok(Serial::Port(path.into(), baud))
    }
}

impl TryFrom<String> for Serial {
    type Error = InvalidSerial;

    fn try_from(text: String) -> Result<Serial, InvalidSerial> {
        text.parse()
    }
}

impl fmt::Display for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Serial::Port(path, baud) => write!(f, "{}:{baud}", path.display()),
            Serial::Tcp(address) => write!(f, "tcp:{address}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_a_port_with_baud_rate_or_a_tcp_address() {
        for (text, expected) in [
            ("/dev/ttyUSB0", Some("/dev/ttyUSB0:115200")),
            ("/dev/ttyS1:9600", Some("/dev/ttyS1:9600")),
            ("/dev/usb-0:2:1.0", Some("/dev/usb-0:2:1.0:115200")),
            ("tcp:[::1]:0", Some("tcp:[::1]:0")),
            ("/dev/ttyS1:9599", None),
            ("127.0.0.1:15556", None),
            ("tcp:15556", None),
        ] {
            assert_eq!(text.parse().ok().map(|serial: Serial| serial.to_string()).as_deref(), expected, "{text}");
        }
    }
}
