//! Persistent fencing state that prevents or detects a split brain: the marker of a stale data directory, and the
//! addresses to probe for a fork.

use node_base::host::is_host_port;
use wire::limits::ADDRESSES_MAX;

use super::identity::{DataDir, Identity, IdentityError};

const FORMER_MEMBERS: &str = "former-members.json";

impl DataDir {
    /// Marks this directory as a stale copy. The member that noticed it may be down at the next start.
    ///
    /// The mark is in `node.json` rather than in a file of its own, so that it disappears when the newest directory is
    /// copied over this one.
    ///
    /// # Errors
    /// `node.json` cannot be read or written.
    pub fn mark_stale(&self, reason: &str) -> Result<(), IdentityError> {
        match self.node_json()? {
            Some(identity) => self.keep(&Identity { stale: Some(reason.to_owned()), ..identity }),
            None => Ok(()),
        }
    }

    /// Checks that the directory of `identity` is not marked as a stale copy.
    ///
    /// # Errors
    /// [`IdentityError::Stale`] if it is.
    pub fn refuse_stale(&self, identity: &Identity) -> Result<(), IdentityError> {
        match &identity.stale {
            Some(reason) => Err(IdentityError::Stale { path: self.path().to_owned(), reason: reason.clone() }),
            None => Ok(()),
        }
    }

    /// Addresses (`HOST:PORT`) at which a fork of the cluster may run, oldest first. Empty unless the cluster was
    /// recovered or restored, or has met a fork.
    ///
    /// # Errors
    /// The file is unreadable or damaged.
    pub fn former_members(&self) -> Result<Vec<String>, IdentityError> {
        Ok(self.read_json(FORMER_MEMBERS)?.unwrap_or_default())
    }

    /// Adds to [`DataDir::former_members`], of which the newest [`ADDRESSES_MAX`] are kept. A damaged file is replaced.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn add_former_members(&self, addresses: &[String]) -> Result<(), IdentityError> {
        let mut all = self.former_members().unwrap_or_default();
        if add_addresses(&mut all, addresses) { self.write_json(FORMER_MEMBERS, &all) } else { Ok(()) }
    }
}

/// Appends the valid addresses that `all` lacks, and drops the oldest beyond [`ADDRESSES_MAX`]. Returns whether any was
/// added.
pub fn add_addresses(all: &mut Vec<String>, new: &[String]) -> bool {
    let before = all.len();
    for address in new.iter().take(ADDRESSES_MAX) {
        if is_host_port(address) && !all.contains(address) {
            all.push(address.clone());
        }
    }
    let has_grown = all.len() > before;
    all.drain(..all.len().saturating_sub(ADDRESSES_MAX));
    has_grown
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn former_members_are_valid_distinct_and_bounded() {
        let mut all = Vec::new();
        assert!(add_addresses(&mut all, &["a:1".into(), "no port".into(), "a:1".into()]));
        assert!(!add_addresses(&mut all, &["a:1".into()]));
        assert_eq!(all, ["a:1"]);
        let many: Vec<String> = (1..=ADDRESSES_MAX).map(|port| format!("b:{port}")).collect();
        assert!(add_addresses(&mut all, &many));
        assert_eq!(all, many);
    }
}
