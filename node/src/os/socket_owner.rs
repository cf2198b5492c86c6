//! The local user who owns the other end of a TCP connection over loopback.
//!
//! TCP has no `SO_PEERCRED`, so this reads Linux's socket tables, as an ident server does. Other systems lack these
//! files, and their owners are unknown.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};

/// The tables of this network namespace. An IPv6 socket with an IPv4 peer is in the second.
const TABLES: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

/// Passes over the tables. They are no snapshot, so a pass can miss a row while other sockets close.
const PASSES_MAX: usize = 3;

/// `TCP_ESTABLISHED`. A socket that its program has closed is listed as root's, and must not count.
const ESTABLISHED: &str = "01";

/// The id that a user namespace shows for every user whom it does not map.
const OVERFLOW_UID: u32 = 65_534;

/// The two addresses of a TCP connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Endpoints {
    pub(crate) client: SocketAddr,
    pub(crate) server: SocketAddr,
}

/// A user of one machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LocalUser {
    /// Random id of the running kernel. The same uid on another machine is another person.
    pub(crate) boot_id: String,
    /// Name of the network namespace, which tells the containers of one machine apart.
    pub(crate) network_namespace: String,
    pub(crate) uid: u32,
}

/// The owner of the client's socket, or `None` if that cannot be established. It blocks for a time that grows with the
/// number of sockets on this machine.
pub(crate) fn owner_of_client(endpoints: Endpoints) -> Option<LocalUser> {
    let search = |table: &&str| find_uid(BufReader::new(File::open(table).ok()?), endpoints);
    let uid = (0..PASSES_MAX).find_map(|_| TABLES.iter().find_map(search))?;
    if uid == OVERFLOW_UID && !maps_every_user() {
        return None;
    }

    let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let network_namespace = fs::read_link("/proc/self/ns/net").ok()?.display().to_string();
    Some(LocalUser { boot_id, network_namespace, uid })
}

fn maps_every_user() -> bool {
    let whole_range = ["0", "0", "4294967295"];
    fs::read_to_string("/proc/self/uid_map").is_ok_and(|map| map.split_whitespace().eq(whole_range))
}

fn find_uid(table: impl BufRead, endpoints: Endpoints) -> Option<u32> {
    table.lines().map_while(Result::ok).find_map(|row| {
        let columns: Vec<&str> = row.split_whitespace().collect();
        let [_, local, remote, state, _, _, _, uid, ..] = columns[..] else { return None };
        let is_client =
            state == ESTABLISHED && is_address(local, endpoints.client) && is_address(remote, endpoints.server);
        if is_client { uid.parse().ok() } else { None }
    })
}

fn is_address(column: &str, address: SocketAddr) -> bool {
    let Some((ip, port)) = column.split_once(':') else { return false };
    u16::from_str_radix(port, 16) == Ok(address.port())
        && parse_ip(ip).is_some_and(|ip| ip.to_canonical() == address.ip().to_canonical())
}

/// Parses one or four hexadecimal words of 32 bits, each in the machine's byte order.
fn parse_ip(text: &str) -> Option<IpAddr> {
    let mut octets = Vec::new();
    for start in (0..text.len()).step_by(8) {
        let word = u32::from_str_radix(text.get(start..start + 8)?, 16).ok()?;
        octets.extend(word.to_ne_bytes());
    }
    match <[u8; 4]>::try_from(octets) {
        Ok(octets) => Some(octets.into()),
        Err(octets) => <[u8; 16]>::try_from(octets).ok().map(IpAddr::from),
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{Ipv4Addr, TcpListener, TcpStream};

    use super::*;

    #[test]
    fn socket_has_an_owner_only_while_it_is_open() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let server = listener.local_addr().unwrap();
        let client = TcpStream::connect(server).unwrap();
        let endpoints = Endpoints { client: client.local_addr().unwrap(), server };
        assert_eq!(owner_of_client(endpoints).unwrap().uid, rustix::process::geteuid().as_raw());

        drop(client);
        assert_eq!(owner_of_client(endpoints), None);
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn socket_owner_is_that_of_the_client_even_with_mapped_addresses() {
        let loopback = "0000000000000000FFFF00000100007F";
        let table = format!(
            "  sl  local_address remote_address st tx_queue rx_queue tr tm->when retrnsmt uid timeout inode\n\
             0: {loopback}:15B3 {loopback}:9C40 01 00000000:00000000 00:00000000 00000000 998 0 11\n\
             1: {loopback}:9C40 {loopback}:0050 01 00000000:00000000 00:00000000 00000000 1001 0 12\n\
             2: {loopback}:9C40 {loopback}:15B3 01 00000000:00000000 00:00000000 00000000 1000 0 13\n"
        );
        let client = (Ipv4Addr::LOCALHOST, 40_000).into();
        let server = (Ipv4Addr::LOCALHOST, 5555).into();
        assert_eq!(find_uid(table.as_bytes(), Endpoints { client, server }), Some(1000));
    }
}
