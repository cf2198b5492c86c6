//! The keys of the other members, for a node that has lost its databases.
//!
//! If such a node has also missed a CA rotation, it learns the new CA from a server that proves one of these keys. That
//! must not be the key of a removed server, whose disk may be stolen.

use super::identity::{DataDir, Identity, IdentityError};
use crate::trust::fingerprint::Fingerprint;

/// File with the keys of the other members.
pub const MEMBER_KEYS: &str = "member-keys.json";

impl DataDir {
    /// The keys that were saved last; `None` if the file is missing or damaged.
    pub fn saved_member_keys(&self) -> Option<Vec<Fingerprint>> {
        self.read_json(MEMBER_KEYS).ok().flatten()
    }

    /// Replaces the keys of the other members.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn save_member_keys(&self, keys: &[Fingerprint]) -> Result<(), IdentityError> {
        self.write_json(MEMBER_KEYS, &keys)
    }

    /// The keys of the other members, as far as they are known without the databases. A node that has never saved any
    /// has those of its join reply and of its cross-signers.
    ///
    /// # Errors
    /// The cross-signatures cannot be read.
    pub fn member_keys(&self, identity: &Identity) -> Result<Vec<Fingerprint>, IdentityError> {
        if let Some(keys) = self.saved_member_keys() {
            return Ok(keys);
        }
        let signers = self.cross_signatures()?.into_iter().filter_map(|it| Fingerprint::of_certificate(&it.by.into()));
        Ok(signers.chain(identity.known_peers.values().copied()).collect())
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Entropy;

    use super::*;

    #[test]
    fn saved_member_keys_replace_those_of_the_join_reply() {
        let directory = tempfile::tempdir().unwrap();
        let data = DataDir::open(directory.path(), Entropy::system()).unwrap();
        let [removed, member] = [1, 2].map(|byte| Fingerprint([byte; 32]));
        let identity = Identity { known_peers: [(1, removed), (2, member)].into(), ..Identity::default() };
        assert_eq!(data.member_keys(&identity).unwrap(), [removed, member]);

        data.save_member_keys(&[member]).unwrap();
        assert_eq!(data.member_keys(&identity).unwrap(), [member]);
    }
}
