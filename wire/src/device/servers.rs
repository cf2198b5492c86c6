//! The addresses at which a board on a network looks for its cluster.

use core::fmt;

use heapless::String;

use crate::samira2::table::{Output, SliceOutput};

/// Bytes of a record for the addresses that a device has learned: at least eight IPv4 addresses, or five names of 30
/// characters. Further members are left out.
pub const SERVERS_BYTES_MAX: usize = 192;

/// Bytes of their text. A record has its length in one byte before it.
const TEXT_BYTES_MAX: usize = SERVERS_BYTES_MAX - 1;

/// Port of an address that names none.
const DEFAULT_PORT: u16 = 5555;

/// What stands between two addresses.
const SEPARATORS: [char; 2] = [' ', ','];

/// Where a server listens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct Address<'a> {
    /// A DNS name or an IP address, without the brackets of IPv6.
    pub host: &'a str,
    /// The TCP port.
    pub port: u16,
}

impl<'a> Address<'a> {
    /// Parses `HOST`, `HOST:PORT` or `[IPV6]:PORT`.
    fn parse(text: &'a str) -> Option<Self> {
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) => (host, port.parse().ok()?),
            None => (text, DEFAULT_PORT),
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
        let (host, is_valid) = match host.strip_circumfix('[', ']') {
            Some(ipv6) => (ipv6, ipv6.bytes().all(|byte| is_plain(byte) || byte == b':')),
            None => (host, host.bytes().all(is_plain)),
        };
        (is_valid && !host.is_empty() && port != 0).then_some(Self { host, port })
    }
}

impl fmt::Display for Address<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}

/// A list of servers is empty, or has a malformed address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
#[error("the servers must be addresses such as 192.168.1.10:5555, separated by spaces, and not links or quoted")]
pub struct InvalidServers;

/// The addresses that the program has set, and those that the cluster has reported.
#[derive(Default)]
pub(super) struct Servers<'b> {
    configured: &'b str,
    learned: String<TEXT_BYTES_MAX>,
}

impl<'b> Servers<'b> {
    pub(super) fn configure(&mut self, list: &'b str) -> Result<(), InvalidServers> {
        let is_valid = words(list).next().is_some() && words(list).all(|word| Address::parse(word).is_some());
        if !is_valid {
            return Err(InvalidServers);
        }
        self.configured = list;
        Ok(())
    }

    /// Whether the program uses this list. A board on a serial cable does not.
    pub(super) const fn is_configured(&self) -> bool {
        !self.configured.is_empty()
    }

    /// Bytes of the record that messages must leave free.
    pub(super) const fn reserved_bytes(&self) -> usize {
        if self.is_configured() { SERVERS_BYTES_MAX } else { 0 }
    }

    /// The address for a connection attempt. The configured ones come first, because the members' own addresses may be
    /// unreachable from the board's network.
    pub(super) fn for_attempt(&self, attempt: u32) -> Option<Address<'_>> {
        let is_new = |address: &Address<'_>| !addresses(self.configured).any(|known| known == *address);
        let all = || addresses(self.configured).chain(addresses(&self.learned).filter(is_new));
        all().nth((attempt as usize).checked_rem(all().count())?)
    }

    /// Replaces the learned addresses by those of `members`, unless it has none. Returns whether they have changed.
    pub(super) fn learn<'a>(&mut self, members: impl Iterator<Item = &'a str>) -> bool {
        let mut list = String::<TEXT_BYTES_MAX>::new();
        for address in members.filter(|address| Address::parse(address).is_some()) {
            if list.push_str(address).is_ok() {
                // If there is no space for the separator, no further address fits either.
                let _ = list.push(' ');
            }
        }
        let has_changed = !list.is_empty() && list != self.learned;
        if has_changed {
            self.learned = list;
        }
        has_changed
    }

    /// Loads the learned addresses from what follows the messages of a record. Zeros mean that there are none.
    pub(super) fn read(&mut self, bytes: &[u8]) {
        let text = bytes.split_first().and_then(|(&len, rest)| str::from_utf8(rest.get(..len.into())?).ok());
        self.learn(words(text.unwrap_or_default()));
    }

    /// Appends the learned addresses to a record, and returns its end; `None` if there are none, or they do not fit.
    pub(super) fn write(&self, mut out: SliceOutput<'_>) -> Option<usize> {
        if self.learned.is_empty() {
            return None;
        }
        out.byte(self.learned.len() as u8);
        out.bytes(self.learned.as_bytes());
        out.end()
    }
}

fn words(list: &str) -> impl Iterator<Item = &str> {
    list.split(SEPARATORS).filter(|word| !word.is_empty())
}

fn addresses(list: &str) -> impl Iterator<Item = Address<'_>> {
    words(list).filter_map(Address::parse)
}
