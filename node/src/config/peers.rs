//! Parsing of `--peers`, and of the other options that are lists.

use std::ffi::OsString;
use std::net::Ipv6Addr;
use std::str::FromStr;

use super::error::ConfigError;

/// Parses an item of a list, which may have spaces after its commas.
pub(super) fn item<T: FromStr>(text: &str) -> Result<T, T::Err> {
    text.trim().parse()
}

/// Joins the words into which a shell splits `--peers a, b`.
pub(super) fn join_split_list(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let mut joined: Vec<OsString> = Vec::new();
    for word in arguments {
        let is_option = word.as_encoded_bytes().starts_with(b"-");
        let follows_option = joined.iter().nth_back(1).is_some_and(|option| option == "--peers");
        let is_open_list = |last: &&mut OsString| {
            let bytes = last.as_encoded_bytes();
            bytes.ends_with(b",") && (follows_option || bytes.starts_with(b"--peers="))
        };
        match joined.last_mut().filter(is_open_list) {
            Some(list) if !is_option => list.push(word),
            _ => joined.push(word),
        }
    }
    joined
}

/// Splits the given peers at commas, and adds `port` to each that has no port. The caller checks the addresses.
///
/// # Errors
/// [`ConfigError::Address`] if all values are blank. Without peers, the server would create a cluster of its own.
pub(super) fn addresses(given: &[String], port: u16) -> Result<Vec<String>, ConfigError> {
    let peers = given.iter().flat_map(|list| list.split(',')).map(str::trim).filter(|peer| !peer.is_empty());
    let addresses = Vec::from_iter(peers.map(|peer| with_port(peer, port)));
    if addresses.is_empty() && !given.is_empty() {
        return Err(ConfigError::Address { flag: "--peers", value: given.join(",") });
    }
    Ok(addresses)
}

fn with_port(peer: &str, port: u16) -> String {
    let is_ipv6 = |text: &str| text.parse::<Ipv6Addr>().is_ok();
    let is_port = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    match peer.rsplit_once(':') {
        None if !is_port(peer) => format!("{peer}:{port}"),
        Some(_) if peer.ends_with(']') => format!("{peer}:{port}"),
        // `fd00::1:5555` may be an address with a port, or a longer one without. It is left to be refused.
        Some((host, last)) if is_ipv6(peer) && !(is_ipv6(host) && is_port(last)) => format!("[{peer}]:{port}"),
        _ => peer.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peers_get_the_default_port() {
        let given = ["a.lab, 10.0.0.2:7,", " [fd00::1] ", "fd00::2", "fd00::3:5555", "5555"].map(String::from);
        let expected = ["a.lab:5555", "10.0.0.2:7", "[fd00::1]:5555", "[fd00::2]:5555", "fd00::3:5555", "5555"];
        assert_eq!(addresses(&given, 5555).unwrap(), expected);
    }

    #[test]
    fn blank_list_is_refused() {
        assert!(addresses(&[" ".into(), String::new()], 5555).is_err());
        assert!(addresses(&[], 5555).unwrap().is_empty());
    }

    #[test]
    fn only_a_list_of_peers_is_joined() {
        let check = |typed: &str, expected: &str| {
            assert_eq!(join_split_list(typed.split(' ').map(OsString::from)), Vec::from_iter(expected.split(' ')));
        };
        check("node --peers a, b, c --name d, e", "node --peers a,b,c --name d, e");
        check("node --peers=a, b, --name c", "node --peers=a,b, --name c");
    }
}
