//! The files of an authority that replaces another.
//!
//! While two authorities are in force, a node has a certificate of each, and a voter has both keys. The files of the
//! older one are `ca.crt`, `ca.key` and `node.crt`. Those of the newer one stand beside them, with `next-` in front.
//!
//! When the older authority is not in force any more, the newer files are renamed to the plain names, `node.crt` first.
//! After a crash the files alone show what is left to do.

use std::fs;
use std::io;

use rcgen::{KeyPair, PublicKeyData as _};
use rustls::pki_types::CertificateDer;
use wire::replication::command::AuthorityStage;

use super::identity::{DataDir, Identity, IdentityError, certificate_pem};
use crate::chat::state::KnownAuthority;
use crate::trust::ca::{Authority, CaError};
use crate::trust::certificate;
use crate::trust::chains::Credentials;
use crate::trust::fingerprint::Pin;

/// Key of an authority that this node has made to offer, before the log names it.
const OFFERED_KEY: &str = "offered-ca.key";

/// Position of an authority among the files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeyPlace {
    Here,
    Next,
}

impl KeyPlace {
    fn ca(self) -> &'static str {
        if self == KeyPlace::Here { "ca.crt" } else { "next-ca.crt" }
    }

    fn key(self) -> &'static str {
        if self == KeyPlace::Here { "ca.key" } else { "next-ca.key" }
    }

    fn node(self) -> &'static str {
        if self == KeyPlace::Here { "node.crt" } else { "next-node.crt" }
    }
}

/// Pin of an authority in the log; `None` if its certificate is damaged.
pub fn pin_of(authority: &KnownAuthority) -> Option<Pin> {
    Pin::of_certificate(&CertificateDer::from(authority.certificate.as_slice()))
}

/// Pin that clients and newcomers receive: that of the newest authority in force. `None` before the first one was
/// replaced.
pub fn pin_in_force(known: &[KnownAuthority]) -> Option<Pin> {
    known.iter().rfind(|authority| authority.stage != AuthorityStage::Offered).and_then(pin_of)
}

impl DataDir {
    /// Brings the files in line with the log. Returns the pins of authorities whose keys this node lacks.
    ///
    /// # Errors
    /// Files cannot be read or written, or are damaged.
    pub fn follow_authorities(&self, identity: &Identity, known: &[KnownAuthority]) -> Result<Vec<Pin>, IdentityError> {
        self.finish_succession()?;
        if known.is_empty() {
            return Ok(if self.file("ca.key").exists() { Vec::new() } else { vec![self.pin()?] });
        }
        // A second step follows where this node has missed a whole rotation and the next one is under way.
        while self.follow_one(identity, known)? {}
        let mut missing = Vec::new();
        for pin in known.iter().filter_map(pin_of) {
            match self.place_of(pin)? {
                Some(place) if self.file(place.key()).exists() => {}
                _ => missing.push(pin),
            }
        }
        Ok(missing)
    }

    /// Takes one step. Returns true if another may follow.
    fn follow_one(&self, identity: &Identity, known: &[KnownAuthority]) -> Result<bool, IdentityError> {
        let here = self.pin()?;
        let Some(other) = known.iter().find(|authority| pin_of(authority).is_some_and(|pin| pin != here)) else {
            self.clear_next()?;
            return Ok(false);
        };
        let (Some(pin), certificate) = (pin_of(other), CertificateDer::from(other.certificate.clone())) else {
            return Ok(false);
        };
        if self.place_of(pin)? != Some(KeyPlace::Next) {
            self.clear_next()?;
            self.write(KeyPlace::Next.ca(), 0o644, certificate_pem(&certificate).as_bytes())?;
        }
        self.take_offered_key(pin)?;
        let is_certified = self.file(KeyPlace::Next.node()).exists();
        if !is_certified && other.stage != AuthorityStage::Offered && self.file(KeyPlace::Next.key()).exists() {
            let authority = Authority::from_parts(certificate, self.key_pair(KeyPlace::Next.key())?);
            let own = authority.sign(&self.certificate_request()?, identity.node, &identity.cluster_id)?;
            self.write(KeyPlace::Next.node(), 0o644, certificate_pem(&own).as_bytes())?;
        }
        let is_over = !known.iter().any(|authority| pin_of(authority) == Some(here));
        if !is_over || !self.file(KeyPlace::Next.node()).exists() {
            return Ok(false);
        }
        if let Some(mut identity) = self.identity()?
            && !identity.former_pins.contains(&here.to_string())
        {
            identity.former_pins.push(here.to_string());
            self.keep(&identity)?;
        }
        self.rename(KeyPlace::Next.node(), KeyPlace::Here.node())?;
        self.finish_succession()?;
        Ok(true)
    }

    /// Completes a renaming that a crash has interrupted, or that has just begun.
    ///
    /// # Errors
    /// Files cannot be read or written, or are damaged.
    pub fn finish_succession(&self) -> Result<(), IdentityError> {
        if !self.file(KeyPlace::Next.ca()).exists() {
            return Ok(());
        }
        let [old, new] = [KeyPlace::Here, KeyPlace::Next].map(|place| self.certificate(place.ca()));
        let (old, new, node) = (old?, new?, self.certificate(KeyPlace::Here.node())?);
        if certificate::is_issued_by(&node, &old) || !certificate::is_issued_by(&node, &new) {
            return Ok(());
        }
        if self.file(KeyPlace::Next.key()).exists() {
            self.rename(KeyPlace::Next.key(), KeyPlace::Here.key())?;
        } else if self.key_pin(KeyPlace::Here.key()) == Pin::of_certificate(&old) {
            self.forget_authority()?;
        }
        self.rename(KeyPlace::Next.ca(), KeyPlace::Here.ca())
    }

    /// Whether a pin belongs, or once belonged, to an authority of this node's cluster.
    ///
    /// # Errors
    /// Files are damaged.
    pub fn knows_pin(&self, identity: &Identity, pin: Pin) -> Result<bool, IdentityError> {
        Ok(self.place_of(pin)?.is_some() || identity.former_pins.contains(&pin.to_string()))
    }

    /// This node's proof of its identity under each authority in force, the oldest first.
    ///
    /// # Errors
    /// Files are damaged.
    pub fn all_credentials(
        &self,
        identity: &Identity,
        known: &[KnownAuthority],
    ) -> Result<Vec<Credentials>, IdentityError> {
        let mut all = Vec::new();
        for pin in known.iter().filter_map(pin_of) {
            let Some(place) = self.place_of(pin)?.filter(|place| self.file(place.node()).exists()) else { continue };
            let key = self.key_pair("node.key")?.into();
            let (ca, certificate) = (self.certificate(place.ca())?, self.certificate(place.node())?);
            all.push(Credentials { cluster_id: identity.cluster_id.clone(), ca, certificate, key });
        }
        if all.is_empty() {
            all.push(self.credentials(identity)?);
        }
        Ok(all)
    }

    /// The authority with this pin, if this node keeps its key.
    ///
    /// # Errors
    /// Files are damaged.
    pub fn authority_of(&self, pin: Pin) -> Result<Option<Authority>, IdentityError> {
        match self.place_of(pin)? {
            Some(place) if self.file(place.key()).exists() => {
                Ok(Some(Authority::from_parts(self.certificate(place.ca())?, self.key_pair(place.key())?)))
            }
            _ => Ok(None),
        }
    }

    /// Stores the key of an authority, received from another voter. Returns false if no certificate here belongs to the
    /// key.
    ///
    /// # Errors
    /// The text is no key, or the file cannot be written.
    pub fn keep_authority_key(&self, key_pem: &str) -> Result<bool, IdentityError> {
        let key = KeyPair::from_pem(key_pem).map_err(CaError::from)?;
        let Some(place) = self.place_of(Pin::of_key(&key.subject_public_key_info()))? else { return Ok(false) };
        self.write(place.key(), 0o600, key_pem.as_bytes())?;
        Ok(true)
    }

    /// Stores the new CA of an unfinished rotation, from a backup. The node certifies itself under it when it starts.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn keep_next_authority(&self, next: &Authority) -> Result<(), IdentityError> {
        self.write(KeyPlace::Next.ca(), 0o644, certificate_pem(next.certificate()).as_bytes())?;
        self.write(KeyPlace::Next.key(), 0o600, next.key_pem().as_bytes())
    }

    /// Makes an authority to offer and stores its key. Returns its certificate, DER.
    ///
    /// # Errors
    /// The random source failed, or the file cannot be written.
    pub fn make_successor(&self, cluster_id: &str) -> Result<Vec<u8>, IdentityError> {
        let authority = Authority::found(cluster_id)?;
        self.write(OFFERED_KEY, 0o600, authority.key_pem().as_bytes())?;
        Ok(authority.certificate().to_vec())
    }

    fn take_offered_key(&self, pin: Pin) -> Result<(), IdentityError> {
        if self.key_pin(OFFERED_KEY) == Some(pin) {
            self.rename(OFFERED_KEY, KeyPlace::Next.key())?;
        }
        Ok(())
    }

    /// Pin of the key in a file; `None` if the file is missing or damaged.
    fn key_pin(&self, name: &str) -> Option<Pin> {
        self.file(name)
            .exists()
            .then(|| self.key_pair(name).ok())?
            .map(|key| Pin::of_key(&key.subject_public_key_info()))
    }

    fn place_of(&self, pin: Pin) -> Result<Option<KeyPlace>, IdentityError> {
        if self.pin()? == pin {
            return Ok(Some(KeyPlace::Here));
        }
        let next = self.file(KeyPlace::Next.ca()).exists()
            && Pin::of_certificate(&self.certificate(KeyPlace::Next.ca())?) == Some(pin);
        Ok(next.then_some(KeyPlace::Next))
    }

    fn clear_next(&self) -> Result<(), IdentityError> {
        for name in [KeyPlace::Next.node(), KeyPlace::Next.key(), KeyPlace::Next.ca()] {
            match fs::remove_file(self.file(name)) {
                Err(source) if source.kind() != io::ErrorKind::NotFound => {
                    return Err(IdentityError::File { path: self.file(name), source });
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn rename(&self, from: &str, to: &str) -> Result<(), IdentityError> {
        let renamed = fs::rename(self.file(from), self.file(to)).and_then(|()| fs::File::open(self.path())?.sync_all());
        renamed.map_err(|source| IdentityError::File { path: self.file(from), source })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::identity::Names;
    use crate::env::Entropy;

    fn known(certificate: &[u8], stage: AuthorityStage) -> KnownAuthority {
        KnownAuthority { certificate: certificate.to_vec(), stage }
    }

    #[test]
    fn a_successor_is_offered_adopted_and_alone_and_a_crash_in_between_changes_nothing() {
        use AuthorityStage::{Adopted, Offered, Sole};
        let directory = tempfile::tempdir().unwrap();
        let data = DataDir::open(directory.path(), Entropy::system()).unwrap();
        let names = Names { node: "a", cluster: "lab", address: "h:1".into(), advertise: None };
        let identity = data.found(names).unwrap();
        let (first, old) = (data.credentials(&identity).unwrap().ca.to_vec(), data.pin().unwrap());
        let pins = |known: &[KnownAuthority]| -> Vec<Pin> {
            let all = data.all_credentials(&identity, known).unwrap();
            for credentials in &all {
                assert!(certificate::is_issued_by(&credentials.certificate, &credentials.ca));
                assert!(certificate::is_node(&credentials.certificate, identity.node, &identity.cluster_id));
            }
            all.iter().map(|credentials| Pin::of_certificate(&credentials.ca).unwrap()).collect()
        };
        assert_eq!(data.follow_authorities(&identity, &[]).unwrap(), []);
        assert_eq!(pins(&[]), [old]);

        let second = data.make_successor(&identity.cluster_id).unwrap();
        let offered = [known(&first, Sole), known(&second, Offered)];
        let new = pin_of(&offered[1]).unwrap();
        assert_eq!(data.follow_authorities(&identity, &offered).unwrap(), []);
        assert_eq!((pins(&offered), pin_in_force(&offered)), (vec![old], Some(old)));
        let adopted = [known(&first, Sole), known(&second, Adopted)];
        assert_eq!(data.follow_authorities(&identity, &adopted).unwrap(), []);
        assert_eq!((pins(&adopted), pin_in_force(&adopted)), (vec![old, new], Some(new)));
        assert!(data.authority_of(old).unwrap().is_some() && data.authority_of(new).unwrap().is_some());

        // A crash after the first renaming.
        let sole = [known(&second, Sole)];
        data.rename(KeyPlace::Next.node(), KeyPlace::Here.node()).unwrap();
        data.finish_succession().unwrap();
        data.finish_succession().unwrap();
        assert_eq!(data.follow_authorities(&identity, &sole).unwrap(), []);
        assert_eq!((pins(&sole), data.pin().unwrap()), (vec![new], new));
        assert!(data.authority_of(old).unwrap().is_none() && data.authority().unwrap().is_some());

        // The offer of another node, and then a whole second rotation at once.
        let third = Authority::found(&identity.cluster_id).unwrap();
        let after = [known(third.certificate(), Sole)];
        let newest = pin_of(&after[0]).unwrap();
        assert_eq!(data.follow_authorities(&identity, &after).unwrap(), [newest]);
        assert_eq!(pins(&after), [new], "without its key there is no certificate of it");
        assert!(data.keep_authority_key(&third.key_pem()).unwrap());
        assert_eq!(data.follow_authorities(&identity, &after).unwrap(), []);
        assert_eq!((pins(&after), data.pin().unwrap()), (vec![newest], newest));
        let identity = data.identity().unwrap().unwrap();
        assert!(data.knows_pin(&identity, new).unwrap() && !data.knows_pin(&identity, Pin([0; 16])).unwrap());
    }
}
