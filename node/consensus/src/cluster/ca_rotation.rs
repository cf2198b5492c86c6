//! The files of a CA rotation.
//!
//! While two CAs are active, a node has a certificate from each, and a voter has both keys. The files of the older CA
//! are `ca.crt`, `ca.key` and `node.crt`. Those of the newer one have the prefix `next-`.
//!
//! When the older CA is retired, the newer files are renamed to the plain names, `node.crt` first. After a crash the
//! files alone show what is left to do.

use std::fs;

use chat_state::state::KnownCa;
use rcgen::{KeyPair, PublicKeyData as _};
use rustls::pki_types::CertificateDer;
use wire::replication::command::CaStage;

use super::identity::{DataDir, Identity, IdentityError, certificate_pem, remove_if_exists};
use crate::trust::ca::{Ca, CaError};
use crate::trust::certificate;
use crate::trust::chains::Credentials;
use crate::trust::fingerprint::Pin;

/// Key of a CA that this node has generated, until the log names it.
const OFFERED_KEY: &str = "offered-ca.key";

/// Which set of files holds a CA.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CaSlot {
    Current,
    Next,
}

impl CaSlot {
    fn ca(self) -> &'static str {
        if self == CaSlot::Current { "ca.crt" } else { "next-ca.crt" }
    }

    fn key(self) -> &'static str {
        if self == CaSlot::Current { "ca.key" } else { "next-ca.key" }
    }

    fn node(self) -> &'static str {
        if self == CaSlot::Current { "node.crt" } else { "next-node.crt" }
    }
}

/// Pin of a CA in the log; `None` if its certificate is damaged.
pub fn pin_of(ca: &KnownCa) -> Option<Pin> {
    Pin::of_certificate(&CertificateDer::from(ca.certificate.as_slice()))
}

/// Pin of the newest active CA, which clients and joining nodes receive. `None` before the first rotation.
pub fn active_pin(known: &[KnownCa]) -> Option<Pin> {
    known.iter().rfind(|ca| ca.stage != CaStage::Offered).and_then(pin_of)
}

impl DataDir {
    /// Updates the files to match the log. Returns the pins of CAs whose keys this node lacks.
    ///
    /// # Errors
    /// Files cannot be read or written, or are damaged.
    pub fn sync_ca_files(&self, identity: &Identity, known: &[KnownCa]) -> Result<Vec<Pin>, IdentityError> {
        self.finish_ca_rotation()?;
        if known.is_empty() {
            return Ok(if self.file("ca.key").exists() { Vec::new() } else { vec![self.pin()?] });
        }
        // A second step follows where this node has missed a whole rotation and the next one is in progress.
        while self.follow_one(identity, known)? {}
        let mut missing = Vec::new();
        for pin in known.iter().filter_map(pin_of) {
            match self.slot_of(pin)? {
                Some(slot) if self.file(slot.key()).exists() => {}
                _ => missing.push(pin),
            }
        }
        Ok(missing)
    }

    /// Takes one step. Returns true if another may follow.
    fn follow_one(&self, identity: &Identity, known: &[KnownCa]) -> Result<bool, IdentityError> {
        let here = self.pin()?;
        let Some(other) = known.iter().find(|ca| pin_of(ca).is_some_and(|pin| pin != here)) else {
            self.clear_next()?;
            return Ok(false);
        };
        let (Some(pin), certificate) = (pin_of(other), CertificateDer::from(other.certificate.clone())) else {
            return Ok(false);
        };
        if self.slot_of(pin)? != Some(CaSlot::Next) {
            self.clear_next()?;
            self.write(CaSlot::Next.ca(), 0o644, certificate_pem(&certificate).as_bytes())?;
        }
        self.take_offered_key(pin)?;
        let is_certified = self.file(CaSlot::Next.node()).exists();
        if !is_certified && other.stage != CaStage::Offered && self.file(CaSlot::Next.key()).exists() {
            let ca = Ca::from_parts(certificate, self.key_pair(CaSlot::Next.key())?);
            let own = ca.sign(&self.certificate_request()?, identity.node, &identity.cluster_id)?;
            self.write(CaSlot::Next.node(), 0o644, certificate_pem(&own).as_bytes())?;
        }
        let is_over = !known.iter().any(|ca| pin_of(ca) == Some(here));
        if !is_over || !self.file(CaSlot::Next.node()).exists() {
            return Ok(false);
        }
        if let Some(mut identity) = self.identity()?
            && !identity.former_pins.contains(&here.to_string())
        {
            identity.former_pins.push(here.to_string());
            self.keep(&identity)?;
        }
        self.rename(CaSlot::Next.node(), CaSlot::Current.node())?;
        self.finish_ca_rotation()?;
        Ok(true)
    }

    /// Completes a renaming that a crash has interrupted, or that has just begun.
    ///
    /// # Errors
    /// Files cannot be read or written, or are damaged.
    pub fn finish_ca_rotation(&self) -> Result<(), IdentityError> {
        if !self.file(CaSlot::Next.ca()).exists() {
            return Ok(());
        }
        let [old, new] = [CaSlot::Current, CaSlot::Next].map(|slot| self.certificate(slot.ca()));
        let old = old?;
        let new = new?;
        let node = self.certificate(CaSlot::Current.node())?;
        if certificate::is_issued_by(&node, &old) || !certificate::is_issued_by(&node, &new) {
            return Ok(());
        }
        if self.file(CaSlot::Next.key()).exists() {
            self.rename(CaSlot::Next.key(), CaSlot::Current.key())?;
        } else if self.key_pin(CaSlot::Current.key()) == Pin::of_certificate(&old) {
            self.erase_ca_keys()?;
        }
        self.rename(CaSlot::Next.ca(), CaSlot::Current.ca())
    }

    /// Whether a pin belongs, or once belonged, to a CA of this node's cluster.
    ///
    /// # Errors
    /// Files are damaged.
    pub fn knows_pin(&self, identity: &Identity, pin: Pin) -> Result<bool, IdentityError> {
        Ok(self.slot_of(pin)?.is_some() || identity.former_pins.contains(&pin.to_string()))
    }

    /// This node's certificate and key under each active CA, oldest first.
    ///
    /// # Errors
    /// Files are damaged.
    pub fn all_credentials(&self, identity: &Identity, known: &[KnownCa]) -> Result<Vec<Credentials>, IdentityError> {
        let mut all = Vec::new();
        for pin in known.iter().filter_map(pin_of) {
            let Some(slot) = self.slot_of(pin)?.filter(|slot| self.file(slot.node()).exists()) else { continue };
            let key = self.key_pair("node.key")?.into();
            let ca = self.certificate(slot.ca())?;
            let certificate = self.certificate(slot.node())?;
            all.push(Credentials { cluster_id: identity.cluster_id.clone(), ca, certificate, key });
        }
        if all.is_empty() {
            all.push(self.credentials(identity)?);
        }
        Ok(all)
    }

    /// The CA with this pin, if this node keeps its key.
    ///
    /// # Errors
    /// Files are damaged.
    pub fn ca_with_pin(&self, pin: Pin) -> Result<Option<Ca>, IdentityError> {
        match self.slot_of(pin)? {
            Some(slot) if self.file(slot.key()).exists() => {
                Ok(Some(Ca::from_parts(self.certificate(slot.ca())?, self.key_pair(slot.key())?)))
            }
            _ => Ok(None),
        }
    }

    /// Stores the key of a CA, received from another voter. Returns false if no certificate here belongs to the key.
    ///
    /// # Errors
    /// The text is no key, or the file cannot be written.
    pub fn save_ca_key(&self, key_pem: &str) -> Result<bool, IdentityError> {
        let key = KeyPair::from_pem(key_pem).map_err(CaError::from)?;
        let Some(slot) = self.slot_of(Pin::of_key(&key.subject_public_key_info()))? else { return Ok(false) };
        self.write(slot.key(), 0o600, key_pem.as_bytes())?;
        Ok(true)
    }

    /// Stores the new CA of an unfinished rotation, from a backup. The node certifies itself under it when it starts.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn save_next_ca(&self, next: &Ca) -> Result<(), IdentityError> {
        self.write(CaSlot::Next.ca(), 0o644, certificate_pem(next.certificate()).as_bytes())?;
        self.write(CaSlot::Next.key(), 0o600, next.key_pem().as_bytes())
    }

    /// Generates the next CA and stores its key. Returns its certificate, DER.
    ///
    /// # Errors
    /// The random source failed, or the file cannot be written.
    pub fn generate_next_ca(&self, cluster_id: &str) -> Result<Vec<u8>, IdentityError> {
        let ca = Ca::generate(cluster_id)?;
        self.write(OFFERED_KEY, 0o600, ca.key_pem().as_bytes())?;
        Ok(ca.certificate().to_vec())
    }

    fn take_offered_key(&self, pin: Pin) -> Result<(), IdentityError> {
        if self.key_pin(OFFERED_KEY) == Some(pin) {
            self.rename(OFFERED_KEY, CaSlot::Next.key())?;
        }
        Ok(())
    }

    /// Pin of the key in a file; `None` if the file is missing or damaged.
    fn key_pin(&self, name: &str) -> Option<Pin> {
        self.key_pair(name).ok().map(|key| Pin::of_key(&key.subject_public_key_info()))
    }

    fn slot_of(&self, pin: Pin) -> Result<Option<CaSlot>, IdentityError> {
        if self.pin()? == pin {
            return Ok(Some(CaSlot::Current));
        }
        let next = self.file(CaSlot::Next.ca()).exists()
            && Pin::of_certificate(&self.certificate(CaSlot::Next.ca())?) == Some(pin);
        Ok(next.then_some(CaSlot::Next))
    }

    fn clear_next(&self) -> Result<(), IdentityError> {
        for name in [CaSlot::Next.node(), CaSlot::Next.key(), CaSlot::Next.ca()] {
            let path = self.file(name);
            remove_if_exists(&path).map_err(|source| IdentityError::File { path, source })?;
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
    use crate::cluster::identity::tests::bootstrapped;

    fn known(certificate: &[u8], stage: CaStage) -> KnownCa {
        KnownCa { certificate: certificate.to_vec(), stage }
    }

    #[test]
    fn ca_files_follow_every_rotation_stage_and_survive_a_crash() {
        use CaStage::{Adopted, Offered, Sole};
        let (_directory, data, identity) = bootstrapped();
        let (first, old) = (data.credentials(&identity).unwrap().ca.to_vec(), data.pin().unwrap());
        let pins = |known: &[KnownCa]| -> Vec<Pin> {
            let all = data.all_credentials(&identity, known).unwrap();
            for credentials in &all {
                assert!(certificate::is_issued_by(&credentials.certificate, &credentials.ca));
                assert!(certificate::is_node(&credentials.certificate, identity.node, &identity.cluster_id));
            }
            all.iter().map(|credentials| Pin::of_certificate(&credentials.ca).unwrap()).collect()
        };
        assert_eq!(data.sync_ca_files(&identity, &[]).unwrap(), []);
        assert_eq!(pins(&[]), [old]);

        let second = data.generate_next_ca(&identity.cluster_id).unwrap();
        let offered = [known(&first, Sole), known(&second, Offered)];
        let new = pin_of(&offered[1]).unwrap();
        assert_eq!(data.sync_ca_files(&identity, &offered).unwrap(), []);
        assert_eq!((pins(&offered), active_pin(&offered)), (vec![old], Some(old)));
        let adopted = [known(&first, Sole), known(&second, Adopted)];
        assert_eq!(data.sync_ca_files(&identity, &adopted).unwrap(), []);
        assert_eq!((pins(&adopted), active_pin(&adopted)), (vec![old, new], Some(new)));
        assert!(data.ca_with_pin(old).unwrap().is_some() && data.ca_with_pin(new).unwrap().is_some());

        // A crash after the first renaming.
        let sole = [known(&second, Sole)];
        data.rename(CaSlot::Next.node(), CaSlot::Current.node()).unwrap();
        data.finish_ca_rotation().unwrap();
        data.finish_ca_rotation().unwrap();
        assert_eq!(data.sync_ca_files(&identity, &sole).unwrap(), []);
        assert_eq!((pins(&sole), data.pin().unwrap()), (vec![new], new));
        assert!(data.ca_with_pin(old).unwrap().is_none() && data.ca().unwrap().is_some());

        // The offer of another node, and then a whole second rotation at once.
        let third = Ca::generate(&identity.cluster_id).unwrap();
        let after = [known(third.certificate(), Sole)];
        let newest = pin_of(&after[0]).unwrap();
        assert_eq!(data.sync_ca_files(&identity, &after).unwrap(), [newest]);
        assert_eq!(pins(&after), [new], "without its key there is no certificate of it");
        assert!(data.save_ca_key(&third.key_pem()).unwrap());
        assert_eq!(data.sync_ca_files(&identity, &after).unwrap(), []);
        assert_eq!((pins(&after), data.pin().unwrap()), (vec![newest], newest));
        let identity = data.identity().unwrap().unwrap();
        assert!(data.knows_pin(&identity, new).unwrap() && !data.knows_pin(&identity, Pin([0; 16])).unwrap());
    }
}
