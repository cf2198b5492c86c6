//! The settings of one board. They are a text file that is flashed beside the program, so the program holds no secret.

use embassy_net::{Ipv4Address, Ipv4Cidr, StaticConfigV4};
use embassy_time::Duration;
use wire::device::Key;

/// Value of a byte of flash that was never written.
const ERASED: u8 = 0xff;

/// Seconds between two readings, unless the settings have another number.
const INTERVAL_DEFAULT_S: u32 = 600;

/// Names of all settings.
const NAMES: [&str; 9] = ["key", "servers", "room", "alarm_room", "interval", "wifi", "password", "address", "gateway"];

/// Parsed settings. There is no debug output, because they hold secrets.
pub struct Settings<'a> {
    /// The key of the board.
    pub key: Key,
    /// The address of one server or more.
    pub servers: &'a str,
    /// Id of the room that the board reports to.
    pub room: u64,
    /// Id of the room in which the button raises an alarm, instead of posting to `room`. Nothing else is posted there,
    /// because any message of a board that is a moderator rings.
    pub alarm_room: Option<u64>,
    /// Time between two readings.
    pub interval: Duration,
    /// Name of the Wi-Fi network; empty on a board without a radio.
    pub wifi: &'a str,
    /// Its password; empty for an open network.
    pub password: &'a str,
    /// The board's fixed address; `None` for DHCP.
    address: Option<Ipv4Cidr>,
    gateway: Option<Ipv4Address>,
}

/// Reason why the settings cannot be used. It quotes nothing of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SettingsError {
    /// The bytes are not UTF-8.
    #[error("the settings are not text")]
    NotText,
    /// The line with this number, from 1, is no setting.
    #[error("line {0} of the settings is not NAME = VALUE with one of the names {NAMES:?}")]
    UnknownLine(usize),
    /// A required setting is missing.
    #[error("the settings have no `{0}`, or are not in UTF-8")]
    Missing(&'static str),
    /// The value of a setting is malformed.
    #[error("the setting `{0}` must be {expected}, with no quotes or comment", expected = expected(.0))]
    Invalid(&'static str),
}

/// What the value of a setting looks like.
fn expected(name: &str) -> &'static str {
    match name {
        "key" => "the 144 characters of a board's key",
        "room" => "the id of a room, which is a number",
        "alarm_room" => "the id of another room than `room`",
        "interval" => "a number of seconds above 0",
        "address" => "like 192.168.1.50/24",
        _ => "an IPv4 address",
    }
}

impl<'a> Settings<'a> {
    /// Parses lines of the form `NAME = VALUE`, and comments that begin with `#`. The text ends where the flash is erased.
    pub fn parse(bytes: &'a [u8]) -> Result<Self, SettingsError> {
        let written = bytes.split(|&byte| byte == ERASED).next().unwrap_or_default();
        let text = str::from_utf8(written).map_err(|_| SettingsError::NotText)?;
        // Some editors begin a file with a byte order mark.
        let lines = Lines::check(text.trim_start_matches('\u{feff}'))?;
        let interval_s = lines.optional("interval", |text| text.parse().ok().filter(|&seconds: &u32| seconds > 0))?;
        let key = lines.required("key", |text| Key::parse(text.as_bytes()))?;
        let room = lines.required("room", parse_id)?;
        Ok(Self {
            key,
            servers: lines.required("servers", Some)?,
            room,
            // With one room for both, each reading of a moderator would raise an alarm.
            alarm_room: lines.optional("alarm_room", |text| parse_id(text).filter(|&id| id != room))?,
            interval: Duration::from_secs(interval_s.unwrap_or(INTERVAL_DEFAULT_S).into()),
            wifi: lines.value("wifi").unwrap_or_default(),
            password: lines.value("password").unwrap_or_default(),
            address: lines.optional("address", |text| text.parse().ok())?,
            gateway: lines.optional("gateway", |text| text.parse().ok())?,
        })
    }

    /// The configuration of the network stack. With a fixed address, the gateway is also the DNS server.
    pub fn network(&self) -> embassy_net::Config {
        let Some(address) = self.address else { return embassy_net::Config::dhcpv4(Default::default()) };
        let dns_servers = self.gateway.into_iter().collect();
        embassy_net::Config::ipv4_static(StaticConfigV4 { address, gateway: self.gateway, dns_servers })
    }
}

fn parse_id(text: &str) -> Option<u64> {
    text.parse().ok().filter(|&id| id > 0)
}

/// A text in which every line is a known setting, a comment or empty.
struct Lines<'a>(&'a str);

impl<'a> Lines<'a> {
    fn check(text: &'a str) -> Result<Self, SettingsError> {
        let is_valid = |line: &str| {
            let is_setting = line.split_once('=').is_some_and(|(name, _)| NAMES.contains(&name.trim()));
            is_setting || line.is_empty() || line.starts_with('#')
        };
        match text.lines().position(|line| !is_valid(line.trim())) {
            Some(index) => Err(SettingsError::UnknownLine(index + 1)),
            None => Ok(Self(text)),
        }
    }

    /// The last value of a setting.
    fn value(&self, name: &str) -> Option<&'a str> {
        let mut settings = self.0.lines().filter_map(|line| line.split_once('='));
        settings.rfind(|(found, _)| found.trim() == name).map(|(_, value)| value.trim())
    }

    fn optional<T>(
        &self,
        name: &'static str,
        parse: impl Fn(&'a str) -> Option<T>,
    ) -> Result<Option<T>, SettingsError> {
        self.value(name).map(|text| parse(text).ok_or(SettingsError::Invalid(name))).transpose()
    }

    fn required<T>(&self, name: &'static str, parse: impl Fn(&'a str) -> Option<T>) -> Result<T, SettingsError> {
        self.optional(name, parse)?.ok_or(SettingsError::Missing(name))
    }
}
