//! Public keys with which the nodes of a cluster authenticate each other.
//!
//! Every voter holds the CA's private key, and so does the disk of a removed one. Whoever has it can issue a
//! certificate for any id, so a certificate alone opens no link. The log records each node's key when it is admitted
//! ([`SetNodeKey`](wire::replication::command::Command::SetNodeKey)). A node is rejected if it has another key, was
//! never admitted, or has a recorded key but is not a member.
//!
//! Two kinds of replicas lack some of these keys. A joining node has no log yet, and receives the members' keys with
//! the join reply. A replica that was offline may not know the current leader. So members cross-sign each other's keys,
//! and a node presents its cross-signatures to peers that do not know it ([`crate::trust::cross_signature`]).
//!
//! Both stand in for the member list only until the replica has applied the entries in question.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use node_storage::tables::roster::Roster;
use rustls::pki_types::CertificateDer;
use tokio::sync::watch;
use wire::limits::CROSS_SIGNATURES_MAX;
use wire::replication::command::CaStage;
use wire::replication::join::CrossSignature;

use crate::cluster::ca_rotation::active_pin;
use crate::quic::incarnations::KeyCheck;
use crate::trust::certificate::{self, is_issued_by};
use crate::trust::cross_signature::{CrossSigner, Purpose, cross_signer};
use crate::trust::fingerprint::{Fingerprint, Pin};

/// How long a member waits to apply the entry that lists a new node, before it cross-signs that node. The entry is
/// usually committed already.
const LISTING_TIMEOUT: Duration = Duration::from_secs(2);

/// Keys by which this node knows the others. Clones share them.
#[derive(Debug, Clone)]
pub struct Keys {
    own: (u64, Fingerprint),
    /// Certificate of the CA under which this process started.
    ca: CertificateDer<'static>,
    roster: watch::Receiver<Roster>,
    /// Keys of the members at the time when this node was admitted.
    known_peers: Arc<BTreeMap<u64, Fingerprint>>,
    /// Other members' cross-signatures of this node's key.
    cross_signatures: Arc<Mutex<Vec<CrossSignature>>>,
    /// Time at which this node's own key was taken from a backup, in milliseconds since 1970.
    pub(in crate::raft) restored_ms: Option<u64>,
}

impl Keys {
    /// Creates the key set for the node with this id and key, certified by `ca`. `known_peers` holds the keys that it
    /// received when it joined.
    pub fn new(
        own: (u64, Fingerprint),
        ca: CertificateDer<'static>,
        roster: watch::Receiver<Roster>,
        known_peers: BTreeMap<u64, Fingerprint>,
    ) -> Self {
        Keys {
            own,
            ca,
            roster,
            known_peers: Arc::new(known_peers),
            cross_signatures: Arc::default(),
            restored_ms: None,
        }
    }

    /// Pin of the newest active CA; `None` before the first was replaced.
    pub fn pin(&self) -> Option<Pin> {
        active_pin(&self.roster.borrow().known_cas)
    }

    /// Whether the removal of `node` is complete in the applied state.
    pub fn is_removed(&self, node: u64) -> bool {
        self.roster.borrow().completed_removal(node).is_some()
    }

    /// Adds the time at which this node was restored from a backup, if it was.
    pub fn restored(self, restored_ms: Option<u64>) -> Self {
        Keys { restored_ms, ..self }
    }

    /// Adds the cross-signatures that this node has collected so far.
    pub fn cross_signed(self, cross_signatures: Vec<CrossSignature>) -> Self {
        *self.lock() = cross_signatures;
        self
    }

    /// Other members' cross-signatures of this node's key.
    pub fn cross_signatures(&self) -> Vec<CrossSignature> {
        self.lock().clone()
    }

    /// Nodes that have cross-signed the key of `node`, are known here by their own keys, and were not removed.
    pub fn cross_signers(
        &self,
        node: u64,
        key: &Fingerprint,
        cross_signatures: &[CrossSignature],
        cluster_id: &str,
    ) -> Vec<CrossSigner> {
        let known = |cross_signature| {
            let (by, proven) = cross_signer(cross_signature, (node, key), cluster_id)?;
            let listed_at = Purpose::of(cross_signature, cluster_id).listed_at();
            let is_trusted = self.of(by) == Some(proven) && self.may_vouch(by);
            is_trusted.then_some(CrossSigner { node: by, listed_at })
        };
        cross_signatures.iter().take(CROSS_SIGNATURES_MAX).filter_map(known).collect()
    }

    /// Whether one of `signers` is still a member, and has seen a later member list than this node. Otherwise this node's
    /// own list decides.
    pub fn is_vouched_for(&self, signers: &[CrossSigner]) -> bool {
        let known_index = self.known_members_index();
        signers
            .iter()
            .any(|signer| signer.listed_at.is_some_and(|index| index > known_index) && self.may_vouch(signer.node))
    }

    /// Whether `node` is listed, and its removal has not begun.
    fn may_vouch(&self, node: u64) -> bool {
        self.is_listed(node) && !self.roster.borrow().removed.contains_key(&node)
    }

    /// Log index of the newest membership entry whose members this node knows.
    fn known_members_index(&self) -> u64 {
        let applied = self.roster.borrow().members_index;
        if !self.is_joining() {
            return applied;
        }
        // The join reply has brought the members, together with a cross-signature that names their entry.
        let index_of = |own: &CrossSignature| certificate::listed_at(&own.certificate.as_slice().into()).unwrap_or(0);
        let at_admission = self.lock().iter().map(index_of).min();
        applied.max(at_admission.unwrap_or(0))
    }

    /// Whether this node has yet to apply the entry that lists it.
    pub(in crate::raft) fn is_joining(&self) -> bool {
        !self.roster.borrow().members.contains(&self.own.0)
    }

    /// Waits up to [`LISTING_TIMEOUT`] for the applied state to list `node`, and returns whether it does.
    pub(in crate::raft) async fn wait_until_listed(&self, node: u64) -> bool {
        let mut roster = self.roster();
        let listed = async { roster.wait_for(|roster| roster.members.contains(&node)).await.is_ok() };
        tokio::time::timeout(LISTING_TIMEOUT, listed).await.unwrap_or(false)
    }

    pub(in crate::raft) fn roster(&self) -> watch::Receiver<Roster> {
        self.roster.clone()
    }

    pub(in crate::raft) fn lock(&self) -> std::sync::MutexGuard<'_, Vec<CrossSignature>> {
        self.cross_signatures.lock().expect("nobody panics while holding this lock")
    }

    /// Id of this node.
    pub fn node(&self) -> u64 {
        self.own.0
    }

    /// Known key of a node: its own, the one in the log, or the one received when this node joined.
    pub fn of(&self, node: u64) -> Option<Fingerprint> {
        if node == self.own.0 {
            return Some(self.own.1);
        }
        let noted = self.roster.borrow().keys.get(&node).copied().map(Fingerprint);
        noted.or_else(|| self.known_peers.get(&node).copied())
    }

    /// Whether a node is a member, as far as this node has applied or was told when it joined. A recorded key alone
    /// does not show that: a join may have stopped halfway. A removed node does not count, or its thief could answer
    /// at its old address and tell others that they were removed.
    ///
    /// The join reply counts only while this node is joining. A dishonest member can put any key into it, and a
    /// dishonest leader can drop a member without a removal.
    fn is_listed(&self, node: u64) -> bool {
        let is_joining = self.is_joining();
        let roster = self.roster.borrow();
        let is_known_peer = is_joining && self.known_peers.contains_key(&node) && !roster.removed.contains_key(&node);
        node == self.own.0 || roster.members.contains(&node) || is_known_peer
    }

    /// Checks a node by the certificate whose key it has proven. `is_member` says whether the newest list of members
    /// names the node.
    ///
    /// A member without a recorded key is accepted by its certificate, until the leader has recorded its key.
    pub fn check_key(&self, node: u64, certificate: &CertificateDer<'_>, is_member: bool) -> KeyCheck {
        let key = Fingerprint::of_certificate(certificate);
        if let Some(known) = self.of(node) {
            return match key == Some(known) {
                true if is_member || self.is_listed(node) => KeyCheck::Known,
                true => KeyCheck::Unknown,
                false => KeyCheck::Impostor,
            };
        }
        let roster = self.roster.borrow();
        let keyless = roster.keys.is_empty() && self.known_peers.is_empty();
        if !keyless && !is_member && !roster.members.contains(&node) {
            return KeyCheck::Unknown;
        }
        let active = roster.known_cas.iter().filter(|known| known.stage != CaStage::Offered);
        let active: Vec<_> = active.map(|known| CertificateDer::from(known.certificate.as_slice())).collect();
        let issued = match active.is_empty() {
            true => is_issued_by(certificate, &self.ca),
            false => active.iter().any(|ca| is_issued_by(certificate, ca)),
        };
        if issued { KeyCheck::Known } else { KeyCheck::Impostor }
    }
}

#[cfg(test)]
mod tests {
    use chat_state::state::RemovedNode;
    use rcgen::KeyPair;

    use super::*;
    use crate::trust::ca::{self, Ca};
    use crate::trust::cross_signature::cross_sign;

    /// Certificates of some nodes, and of the CA that issued them.
    struct Certified {
        ca: CertificateDer<'static>,
        nodes: Vec<CertificateDer<'static>>,
    }

    impl Certified {
        fn new() -> Self {
            let ca = Ca::generate("c").unwrap();
            let certify = |node| {
                let request = ca::request(&KeyPair::generate().unwrap()).unwrap();
                ca.sign(&request, node, "c").unwrap()
            };
            Certified { ca: ca.certificate().clone(), nodes: (0..10).map(certify).collect() }
        }

        fn key(&self, node: u64) -> Fingerprint {
            Fingerprint::of_certificate(&self.nodes[usize::try_from(node).unwrap()]).unwrap()
        }

        fn keys(&self, noted: &[u64], members: &[u64], known_peers: &[u64]) -> Keys {
            let keys = noted.iter().map(|&node| (node, self.key(node).0)).collect();
            let (_, roster) =
                watch::channel(Roster { members: members.iter().copied().collect(), keys, ..Roster::default() });
            let known_peers = known_peers.iter().map(|&node| (node, self.key(node))).collect();
            Keys::new((9, self.key(9)), self.ca.clone(), roster, known_peers)
        }
    }

    #[test]
    fn members_are_authenticated_by_their_recorded_key() {
        let all = Certified::new();
        let known = all.keys(&[1, 2], &[1, 2, 3], &[]);
        assert_eq!(known.check_key(1, &all.nodes[1], true), KeyCheck::Known);
        assert_eq!(known.check_key(1, &all.nodes[2], true), KeyCheck::Impostor);
        assert_eq!(known.check_key(9, &all.nodes[1], true), KeyCheck::Impostor, "this node itself");
        assert_eq!(known.check_key(4, &all.nodes[4], false), KeyCheck::Unknown);
        // The node is in a list that names no keys, or in an entry that is not applied yet.
        assert_eq!(known.check_key(3, &all.nodes[3], false), KeyCheck::Known);
        assert_eq!(known.check_key(4, &all.nodes[4], true), KeyCheck::Known);
        // The issuer counts only where no key is known.
        let other = Certified::new();
        assert_eq!(known.check_key(3, &other.nodes[3], false), KeyCheck::Impostor);
    }

    #[test]
    fn recorded_key_of_a_non_member_cannot_connect_or_cross_sign() {
        let ca = Ca::generate("c").unwrap();
        let (key, other) = (ca::new_key().unwrap(), ca::request(&ca::new_key().unwrap()).unwrap());
        let certificate = ca.sign(&ca::request(&key).unwrap(), 7, "c").unwrap();
        let noted = Fingerprint::of_certificate(&certificate).unwrap();
        let purpose = Purpose::Peer { listed_at: Some(1) };
        let cross_signatures = [cross_sign(certificate.clone(), key, (8, &other), "c", purpose).unwrap()];
        for (members, expected) in [(&[1, 7][..], KeyCheck::Known), (&[1][..], KeyCheck::Unknown)] {
            let (members, keys) = (members.iter().copied().collect(), [(7, noted.0)].into());
            let (_, roster) = watch::channel(Roster { members, keys, ..Roster::default() });
            let keys = Keys::new((1, Fingerprint([1; 32])), ca.certificate().clone(), roster, BTreeMap::new());
            assert_eq!(keys.check_key(7, &certificate, false), expected);
            let cross_signers = keys.cross_signers(8, &ca::key_of_request(&other).unwrap(), &cross_signatures, "c");
            assert_eq!(keys.is_vouched_for(&cross_signers), expected == KeyCheck::Known);
        }
    }

    #[test]
    fn cross_signature_counts_only_until_its_member_list_is_applied() {
        let all = Certified::new();
        let (applied, roster) =
            watch::channel(Roster { members: [1, 9].into(), members_index: 5, ..Roster::default() });
        let keys = Keys::new((9, all.key(9)), all.ca.clone(), roster, BTreeMap::new());
        let is_vouched_for = |listed_at| keys.is_vouched_for(&[CrossSigner { node: 1, listed_at }]);
        assert_eq!([None, Some(5), Some(6)].map(is_vouched_for), [false, false, true]);

        applied.send_modify(|roster| roster.members_index = 6);
        assert!(!is_vouched_for(Some(6)));
    }

    #[test]
    fn join_reply_stands_in_for_the_member_list_only_while_joining() {
        let all = Certified::new();
        let request = ca::request(&ca::new_key().unwrap()).unwrap();
        let purpose = Purpose::Peer { listed_at: Some(20) };
        let own = cross_sign(all.nodes[1].clone(), ca::new_key().unwrap(), (9, &request), "c", purpose).unwrap();
        let (applied, roster) = watch::channel(Roster::default());
        let known_peers = [1, 2].map(|node| (node, all.key(node))).into();
        let keys = Keys::new((9, all.key(9)), all.ca.clone(), roster, known_peers).cross_signed(vec![own]);
        let is_vouched_for = |index| keys.is_vouched_for(&[CrossSigner { node: 1, listed_at: Some(index) }]);
        assert_eq!([20, 21].map(is_vouched_for), [false, true]);
        assert_eq!(keys.check_key(2, &all.nodes[2], false), KeyCheck::Known);

        applied.send_replace(Roster { members: [1, 9].into(), members_index: 19, ..Roster::default() });
        assert_eq!([19, 20].map(is_vouched_for), [false, true]);
        assert_eq!(keys.check_key(2, &all.nodes[2], false), KeyCheck::Unknown);
    }

    #[test]
    fn removed_node_is_not_trusted() {
        let all = Certified::new();
        let removed = [(2, RemovedNode { name: "b".into(), by: "a".into(), time_ms: 0 })].into();
        let (_, roster) = watch::channel(Roster { keys: [(2, all.key(2).0)].into(), removed, ..Roster::default() });
        let keys = Keys::new((9, all.key(9)), all.ca.clone(), roster, [(2, all.key(2))].into());
        assert_eq!(keys.check_key(2, &all.nodes[2], false), KeyCheck::Unknown);
    }

    #[test]
    fn new_member_trusts_known_peers_and_keyless_cluster_trusts_certificates() {
        let all = Certified::new();
        let joiner = all.keys(&[], &[], &[1]);
        assert_eq!(joiner.check_key(1, &all.nodes[1], false), KeyCheck::Known);
        assert_eq!(joiner.check_key(1, &all.nodes[2], false), KeyCheck::Impostor);
        assert_eq!(joiner.check_key(2, &all.nodes[2], false), KeyCheck::Unknown);
        assert_eq!(all.keys(&[], &[1], &[]).check_key(2, &all.nodes[2], false), KeyCheck::Known);
        // A key in the log replaces the one received when this node joined.
        let (_, roster) = watch::channel(Roster { keys: [(1, all.key(5).0)].into(), ..Roster::default() });
        let later = Keys::new((9, all.key(9)), all.ca.clone(), roster, [(1, all.key(1))].into());
        assert_eq!(later.check_key(1, &all.nodes[1], true), KeyCheck::Impostor);
    }
}
