//! This node's copy of the cluster records, and the keys that decrypt them. This module does no I/O.

use std::collections::BTreeMap;

use node_consensus::cluster::ca_rotation::pin_of;
use node_consensus::trust::ca::Ca;
use node_consensus::trust::fingerprint::Pin;
use node_storage::tables::roster::Roster;
use zeroize::Zeroizing;

use super::error::{Defect, RecordError, UnreadableRecord};
use super::layout::{Envelope, SealedSecret, decode, encode};
use super::record::{Record, RecordId, Stored, has_secret};

/// A function that decodes the record of one type, and returns the error if that fails.
type Check = fn(&State) -> Option<UnreadableRecord>;

/// The records that this node has applied, and the keys that it has for them.
#[derive(Debug, Default)]
pub(super) struct State {
    /// The part of the replicated state that holds the records and the list of valid cluster CAs.
    pub(super) roster: Roster,
    /// Pin of the newest active cluster CA, for which new secrets are encrypted.
    pub(super) active_pin: Option<Pin>,
    /// Every cluster CA whose private key this process has loaded. A retired CA stays in the list, because it may have
    /// been retired before all of its secrets were re-encrypted.
    pub(super) cas: Vec<(Pin, Ca)>,
    /// The check for each record type that a feature has registered.
    checks: BTreeMap<RecordId, Check>,
    /// The records that were unreadable at the last call of [`State::recheck`].
    unreadable: Vec<UnreadableRecord>,
}

/// The result of trying to decrypt a [`SealedSecret`].
enum Decryption {
    Done(Zeroizing<Vec<u8>>),
    /// This node does not have the key, but the cluster CA is still valid, so the key may yet arrive.
    AwaitsKey,
    /// This node does not have the key, and the cluster CA has been retired.
    KeyLost,
    /// This node has the key, but the ciphertext fails authentication.
    Damaged,
}

/// A compare-and-set of one record.
pub(super) struct Write {
    pub(super) id: u8,
    /// The revision that the record must still have for the write to succeed.
    pub(super) replaces: u64,
    /// The encoded [`Envelope`], or no bytes to delete the record.
    pub(super) value: Vec<u8>,
}

impl State {
    /// The cluster CA with this pin, if this node has its private key.
    pub(super) fn ca(&self, pin: Pin) -> Option<&Ca> {
        self.cas.iter().find(|(known, _)| *known == pin).map(|(_, ca)| ca)
    }

    /// The number of writes so far to the record with this id.
    pub(super) fn revision(&self, id: u8) -> u64 {
        self.roster.cluster_records.get(&id).map_or(0, |&(revision, _)| revision)
    }

    /// Decodes the record of type `R`, and decrypts its secret if this node has the key.
    pub(super) fn read<R: Record>(&self) -> Result<Stored<R>, UnreadableRecord> {
        let Some(&(revision, ref bytes)) = self.roster.cluster_records.get(&(R::ID as u8)) else {
            return Ok(Stored::default());
        };
        self.decode_record(revision, bytes).map_err(|defect| UnreadableRecord { id: R::ID, revision, defect })
    }

    fn decode_record<R: Record>(&self, revision: u64, bytes: &[u8]) -> Result<Stored<R>, Defect> {
        let mut stored = Stored { revision, ..Stored::default() };
        let is_deleted = bytes.is_empty();
        if is_deleted {
            return Ok(stored);
        }

        let envelope: Envelope = decode(bytes).map_err(Defect::Envelope)?;
        stored.value = Some(decode(&envelope.public).map_err(Defect::PublicPart)?);
        match envelope.secret.map(|sealed| self.decrypt(&sealed)) {
            Some(Decryption::Done(plaintext)) => stored.secret = Some(decode(&plaintext).map_err(Defect::Secret)?),
            Some(Decryption::AwaitsKey) => {}
            Some(Decryption::KeyLost) => stored.is_secret_lost = true,
            Some(Decryption::Damaged) => return Err(Defect::SecretDamaged),
            None if has_secret::<R>() => return Err(Defect::SecretMissing),
            None => {}
        }
        Ok(stored)
    }

    /// Prepares a write that replaces the revision `replaces` of a record. It refuses to replace an unreadable record.
    pub(super) fn write<R: Record>(&self, replaces: u64, public: &R, secret: &R::Secret) -> Result<Write, RecordError> {
        self.check_replaceable::<R>(replaces)?;
        let mut envelope = Envelope { public: encode(public), secret: None };
        if has_secret::<R>() {
            let plaintext = Zeroizing::new(encode(secret));
            envelope.secret = Some(self.encrypt(&plaintext).ok_or(RecordError::NoSealingKey)?);
        }
        Ok(Write { id: R::ID as u8, replaces, value: encode(&envelope) })
    }

    /// Prepares a write that deletes the revision `replaces` of a record. It refuses to delete an unreadable record.
    pub(super) fn delete<R: Record>(&self, replaces: u64) -> Result<Write, RecordError> {
        self.check_replaceable::<R>(replaces)?;
        Ok(Write { id: R::ID as u8, replaces, value: Vec::new() })
    }

    /// Checks that `replaces` is the current revision of the record, and that this revision is readable.
    fn check_replaceable<R: Record>(&self, replaces: u64) -> Result<(), RecordError> {
        if self.read::<R>()?.revision == replaces { Ok(()) } else { Err(RecordError::Conflict) }
    }

    /// Includes the record of type `R` in future calls of [`State::recheck`].
    pub(super) fn register<R: Record>(&mut self) {
        self.checks.insert(R::ID, |state| state.read::<R>().err());
    }

    /// Decodes all registered records. Returns the unreadable ones that the previous call had not found, so that the
    /// caller logs each revision only once.
    pub(super) fn recheck(&mut self) -> Vec<UnreadableRecord> {
        let found: Vec<_> = self.checks.values().filter_map(|check| check(self)).collect();
        let new = found.iter().filter(|record| !self.unreadable.contains(record)).copied().collect();
        self.unreadable = found;
        new
    }

    /// The records that were unreadable at the last call of [`State::recheck`].
    pub(super) fn unreadable(&self) -> &[UnreadableRecord] {
        &self.unreadable
    }

    /// Whether any secret still has to be re-encrypted for the active cluster CA.
    pub(super) fn needs_resealing(&self) -> bool {
        self.next_to_reseal().is_some()
    }

    /// Prepares the write that re-encrypts the next such secret. Returns `None` if there is none, or if this node lacks
    /// the old or the new key. The public part and the plaintext keep their bytes, whether or not they decode.
    pub(super) fn reseal_next(&self) -> Option<Write> {
        let (id, envelope) = self.next_to_reseal()?;
        let Decryption::Done(plaintext) = self.decrypt(&envelope.secret?) else { return None };
        let resealed = Envelope { public: envelope.public, secret: Some(self.encrypt(&plaintext)?) };
        Some(Write { id, replaces: self.revision(id), value: encode(&resealed) })
    }

    /// The first record whose secret is encrypted for an older cluster CA, and is neither lost nor damaged.
    fn next_to_reseal(&self) -> Option<(u8, Envelope)> {
        let active_pin = self.active_pin?;
        for (&id, (_, bytes)) in &self.roster.cluster_records {
            if let Ok(envelope) = decode::<Envelope>(bytes)
                && let Some(sealed) = &envelope.secret
                && Pin(sealed.ca_pin) != active_pin
                && matches!(self.decrypt(sealed), Decryption::Done(_) | Decryption::AwaitsKey)
            {
                return Some((id, envelope));
            }
        }
        None
    }

    /// Encrypts a secret for the active cluster CA; `None` if this node lacks its key, or the random source fails.
    fn encrypt(&self, plaintext: &[u8]) -> Option<SealedSecret> {
        let pin = self.active_pin?;
        Some(SealedSecret { ca_pin: pin.0, ciphertext: self.ca(pin)?.seal(plaintext).ok()? })
    }

    fn decrypt(&self, sealed: &SealedSecret) -> Decryption {
        let pin = Pin(sealed.ca_pin);
        match self.ca(pin) {
            Some(ca) => ca.open(&sealed.ciphertext).map_or(Decryption::Damaged, Decryption::Done),
            None if self.is_retired(pin) => Decryption::KeyLost,
            None => Decryption::AwaitsKey,
        }
    }

    fn is_retired(&self, pin: Pin) -> bool {
        // The list of valid CAs is empty as long as the cluster has its first CA.
        let valid_cas = &self.roster.known_cas;
        !valid_cas.is_empty() && valid_cas.iter().all(|ca| pin_of(ca) != Some(pin))
    }
}

#[cfg(test)]
mod tests {
    use chat_state::state::KnownCa;
    use serde::{Deserialize, Serialize};
    use wire::replication::command::CaStage;
    use wire::{DecodeError, DecodeErrorKind};

    use super::super::layout::LayoutError;
    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Example(u8);

    impl Record for Example {
        const ID: RecordId = RecordId::Push;
        type Secret = u8;
    }

    const ID: u8 = Example::ID as u8;

    /// The state of a voter that has applied no record yet.
    fn voter() -> State {
        let mut state = State::default();
        state.register::<Example>();
        add_ca(&mut state);
        state
    }

    /// Adds a new cluster CA, and makes it the active one.
    fn add_ca(state: &mut State) {
        let ca = Ca::generate("lab").unwrap();
        let pin = Pin::of_certificate(ca.certificate()).unwrap();
        state.roster.known_cas.push(KnownCa { certificate: ca.certificate().to_vec(), stage: CaStage::Adopted });
        state.cas.push((pin, ca));
        state.active_pin = Some(pin);
    }

    /// Stores the next revision of the example record, as applying a log entry does.
    fn store(state: &mut State, bytes: Vec<u8>) {
        let revision = state.revision(ID) + 1;
        state.roster.cluster_records.insert(ID, (revision, bytes));
    }

    /// An encoded envelope with these bytes as its public part and as its secret.
    fn envelope(state: &State, public: &[u8], secret: &[u8]) -> Vec<u8> {
        encode(&Envelope { public: public.to_vec(), secret: state.encrypt(secret) })
    }

    fn defect_of(state: &mut State, bytes: Vec<u8>) -> Option<Defect> {
        store(state, bytes);
        state.read::<Example>().err().map(|error| error.defect)
    }

    #[test]
    fn written_record_is_readable_and_deleted_record_is_absent() {
        let mut state = voter();
        let write = state.write(0, &Example(5), &6).unwrap();
        store(&mut state, write.value);
        let stored = state.read::<Example>().unwrap();
        assert_eq!((stored.revision, stored.value, stored.secret), (1, Some(Example(5)), Some(6)));

        let delete = state.delete::<Example>(1).unwrap();
        store(&mut state, delete.value);
        let stored = state.read::<Example>().unwrap();
        assert_eq!((stored.revision, stored.value, stored.secret), (2, None, None));
    }

    #[test]
    fn every_truncation_is_unreadable() {
        let mut state = voter();
        let valid = envelope(&state, &[1, 5], &[1, 6]);
        assert_eq!(defect_of(&mut state, valid.clone()), None);
        for len in 1..valid.len() {
            assert!(matches!(defect_of(&mut state, valid[..len].to_vec()), Some(Defect::Envelope(_))), "{len}");
        }
    }

    #[test]
    fn trailing_bytes_and_unknown_versions_are_unreadable_in_every_part() {
        let mut state = voter();
        let valid = envelope(&state, &[1, 5], &[1, 6]);
        let trailing = |at| LayoutError::Malformed(DecodeError { at, kind: DecodeErrorKind::TrailingBytes });
        let version_2 = LayoutError::UnknownVersion(2);
        for (bytes, expected) in [
            ([&valid[..], &[0]].concat(), Defect::Envelope(trailing(valid.len()))),
            (envelope(&state, &[1, 5, 0], &[1, 6]), Defect::PublicPart(trailing(2))),
            (envelope(&state, &[1, 5], &[1, 6, 0]), Defect::Secret(trailing(2))),
            ([&[2], &valid[1..]].concat(), Defect::Envelope(version_2)),
            (envelope(&state, &[2, 5], &[1, 6]), Defect::PublicPart(version_2)),
            (envelope(&state, &[1, 5], &[2, 6]), Defect::Secret(version_2)),
        ] {
            assert_eq!(defect_of(&mut state, bytes), Some(expected));
        }
    }

    #[test]
    fn damaged_or_missing_secret_is_unreadable() {
        let mut state = voter();
        let mut damaged = envelope(&state, &[1, 5], &[1, 6]);
        *damaged.last_mut().unwrap() ^= 1;
        assert_eq!(defect_of(&mut state, damaged), Some(Defect::SecretDamaged));

        let without_secret = encode(&Envelope { public: vec![1, 5], secret: None });
        assert_eq!(defect_of(&mut state, without_secret), Some(Defect::SecretMissing));
    }

    #[test]
    fn secret_without_its_key_is_lost_only_once_its_ca_is_retired() {
        let mut state = voter();
        let valid = envelope(&state, &[1, 5], &[1, 6]);
        store(&mut state, valid);
        state.cas.clear();
        add_ca(&mut state);
        let stored = state.read::<Example>().unwrap();
        assert!(stored.awaits_key() && !stored.is_secret_lost);

        state.roster.known_cas.remove(0);
        let stored = state.read::<Example>().unwrap();
        assert!(!stored.awaits_key() && stored.is_secret_lost);
    }

    #[test]
    fn unreadable_record_is_neither_overwritten_nor_deleted() {
        let mut state = voter();
        store(&mut state, vec![2, 0]);
        for replaces in 0..=2 {
            assert!(matches!(state.write(replaces, &Example(5), &6), Err(RecordError::Unreadable(_))));
            assert!(matches!(state.delete::<Example>(replaces), Err(RecordError::Unreadable(_))));
        }
    }

    #[test]
    fn each_unreadable_revision_is_reported_once() {
        let mut state = voter();
        for _ in 0..2 {
            store(&mut state, vec![2, 0]);
            assert_eq!(state.recheck().len(), 1);
            assert_eq!(state.recheck(), []);
            assert_eq!(state.unreadable().len(), 1);
        }
        store(&mut state, Vec::new());
        assert_eq!(state.recheck(), []);
        assert_eq!(state.unreadable(), []);
    }

    #[test]
    fn resealing_keeps_the_bytes_of_parts_that_do_not_decode() {
        let mut state = voter();
        let newer_layout = envelope(&state, &[2, 5], &[2, 6]);
        store(&mut state, newer_layout);
        add_ca(&mut state);
        let write = state.reseal_next().unwrap();
        store(&mut state, write.value.clone());
        assert!(!state.needs_resealing());

        let resealed: Envelope = decode(&write.value).unwrap();
        assert_eq!(resealed.public, [2, 5]);
        assert!(matches!(state.decrypt(&resealed.secret.unwrap()), Decryption::Done(secret) if **secret == [2, 6]));
    }
}
