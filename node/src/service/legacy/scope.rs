//! The callers for whom a committed login of a legacy gRPC client counts.

use std::net::IpAddr;

use sha2::{Digest, Sha256};

use crate::os::socket_owner::LocalUser;

/// First byte of an IPv6 multicast address, from which no connection comes.
const MULTICAST: u8 = 0xff;

/// Everybody at an IP address, or one local user. It is stored as the address of a
/// [`BindAddress`](chat_state::features::BindAddress).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Scope(pub(super) [u8; 16]);

impl Scope {
    /// Everybody at this address. It is stored in IPv6 form (IPv4 is mapped).
    pub(super) fn of_address(address: IpAddr) -> Scope {
        Scope(match address.to_canonical() {
            IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
            IpAddr::V6(address) => address.octets(),
        })
    }

    /// The programs of one user on one machine. It is stored as a digest that equals no client's address.
    pub(super) fn of_local_user(user: &LocalUser) -> Scope {
        let digest = Sha256::new()
            .chain_update(user.uid.to_be_bytes())
            .chain_update(&user.boot_id)
            .chain_update(&user.network_namespace)
            .finalize();
        let mut octets = [MULTICAST; 16];
        octets[1..].copy_from_slice(&digest[..15]);
        Scope(octets)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_user_differs_by_uid_machine_and_container() {
        let user = LocalUser { boot_id: "a".into(), network_namespace: "net:[1]".into(), uid: 1000 };
        for other in [
            LocalUser { uid: 1001, ..user.clone() },
            LocalUser { boot_id: "b".into(), ..user.clone() },
            LocalUser { network_namespace: "net:[2]".into(), ..user.clone() },
        ] {
            assert_ne!(Scope::of_local_user(&other), Scope::of_local_user(&user), "{other:?}");
        }
    }
}
