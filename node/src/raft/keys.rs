//! Public keys by which the nodes of a cluster know each other.
//!
//! Every voter holds the private key of the cluster's authority, and so does the disk of a removed one. Whoever has it
//! can make a certificate for any id, so a certificate alone opens no link. The log notes the key of each node when it
//! is let in ([`SetNodeKey`](wire::replication::command::Command::SetNodeKey)). A node with another key, or with an id
//! that was never let in, is refused. So is one whose key is noted but that is no member.
//!
//! Two kinds of replicas lack a part of this knowledge. A newcomer has no log yet, and receives the keys of the members
//! with its welcome. A replica that was away may not know the present leader. So members endorse each other's keys, and
//! a node shows its endorsements to those that do not know it ([`crate::trust::endorsement`]).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use tokio::sync::watch;
use wire::limits::ENDORSEMENTS_MAX;
use wire::replication::command::AuthorityStage;
use wire::replication::join::Endorsement;

use crate::cluster::succession::pin_in_force;
use crate::quic::lives::Recognition;
use crate::storage::roster::Roster;
use crate::trust::certificate::is_issued_by;
use crate::trust::endorsement::endorser;
use crate::trust::fingerprint::{Fingerprint, Pin};
use rustls::pki_types::CertificateDer;

/// Keys by which this node knows the others. Clones share them.
#[derive(Debug, Clone)]
pub struct Keys {
    own: (u64, Fingerprint),
    /// Certificate of the authority under which this process started.
    ca: CertificateDer<'static>,
    roster: watch::Receiver<Roster>,
    /// Keys of the members at the time when this node was let in.
    acquaintances: Arc<BTreeMap<u64, Fingerprint>>,
    /// Other members' endorsements of this node's key.
    endorsements: Arc<Mutex<Vec<Endorsement>>>,
    /// Time at which this node's own key was taken from a backup, in milliseconds since 1970.
    pub(super) restored_ms: Option<u64>,
}

impl Keys {
    /// Begins for the node with this id and key, which has a certificate of `ca`. `acquaintances` contains the keys
    /// that it received when it joined.
    pub fn new(
        own: (u64, Fingerprint),
        ca: CertificateDer<'static>,
        roster: watch::Receiver<Roster>,
        acquaintances: BTreeMap<u64, Fingerprint>,
    ) -> Self {
        Keys {
            own,
            ca,
            roster,
            acquaintances: Arc::new(acquaintances),
            endorsements: Arc::default(),
            restored_ms: None,
        }
    }

    /// Pin of the newest authority in force; `None` before the first was replaced.
    pub fn pin(&self) -> Option<Pin> {
        pin_in_force(&self.roster.borrow().authorities)
    }

    /// Whether the removal of `node` is complete in the applied state.
    pub fn is_removed(&self, node: u64) -> bool {
        self.roster.borrow().outcast(node).is_some()
    }

    /// Newest rule level of any entry that is applied here.
    pub fn applied_rules(&self) -> u16 {
        self.roster.borrow().rule_level
    }

    /// Adds the time at which this node was restored from a backup, if it was.
    pub fn restored(self, restored_ms: Option<u64>) -> Self {
        Keys { restored_ms, ..self }
    }

    /// Adds the endorsements that this node has collected so far.
    pub fn endorsed(self, endorsements: Vec<Endorsement>) -> Self {
        *self.lock() = endorsements;
        self
    }

    /// Other members' endorsements of this node's key.
    pub fn endorsements(&self) -> Vec<Endorsement> {
        self.lock().clone()
    }

    /// Nodes that have endorsed the key of `node`, are known here by their own keys, and were not removed.
    pub fn endorsers(
        &self,
        node: u64,
        key: &Fingerprint,
        endorsements: &[Endorsement],
        cluster_id: &str,
    ) -> BTreeSet<u64> {
        let known = |endorsement| {
            let (by, proven) = endorser(endorsement, (node, key), cluster_id)?;
            let is_removed = self.roster.borrow().removed.contains_key(&by);
            (self.of(by) == Some(proven) && self.is_listed(by) && !is_removed).then_some(by)
        };
        endorsements.iter().take(ENDORSEMENTS_MAX).filter_map(known).collect()
    }

    pub(super) fn lock(&self) -> std::sync::MutexGuard<'_, Vec<Endorsement>> {
        self.endorsements.lock().expect("nobody panics while holding this lock")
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
        noted.or_else(|| self.acquaintances.get(&node).copied())
    }

    /// Whether a node is a member, as far as this node has applied or was told when it joined. A noted key alone does not
    /// show that: a join may have stopped halfway, and earlier releases noted any key that a peer forwarded. A removed
    /// node does not count, or its thief could answer at its old address and tell others that they were removed.
    fn is_listed(&self, node: u64) -> bool {
        let roster = self.roster.borrow();
        let is_acquaintance = self.acquaintances.contains_key(&node) && !roster.removed.contains_key(&node);
        node == self.own.0 || roster.members.contains(&node) || is_acquaintance
    }

    /// Judges a node by the certificate whose key it has proven. `is_member` says whether the newest list of members
    /// names the node.
    ///
    /// A member without a noted key is accepted by its certificate, until the leader has noted its key.
    pub fn recognise(&self, node: u64, certificate: &CertificateDer<'_>, is_member: bool) -> Recognition {
        let key = Fingerprint::of_certificate(certificate);
        if let Some(known) = self.of(node) {
            return match key == Some(known) {
                true if is_member || self.is_listed(node) => Recognition::Known,
                true => Recognition::Stranger,
                false => Recognition::Impostor,
            };
        }
        let roster = self.roster.borrow();
        let keyless = roster.keys.is_empty() && self.acquaintances.is_empty();
        if !keyless && !is_member && !roster.members.contains(&node) {
            return Recognition::Stranger;
        }
        let in_force = roster.authorities.iter().filter(|known| known.stage != AuthorityStage::Offered);
        let in_force: Vec<_> = in_force.map(|known| CertificateDer::from(known.certificate.as_slice())).collect();
        let issued = match in_force.is_empty() {
            true => is_issued_by(certificate, &self.ca),
            false => in_force.iter().any(|ca| is_issued_by(certificate, ca)),
        };
        if issued { Recognition::Known } else { Recognition::Impostor }
    }
}

#[cfg(test)]
mod tests {
    use rcgen::KeyPair;

    use super::*;
    use crate::chat::state::RemovedNode;
    use crate::trust::ca::{self, Authority};
    use crate::trust::endorsement::endorse;

    /// Certificates of some nodes, and of the authority that issued them.
    struct Certified {
        ca: CertificateDer<'static>,
        nodes: Vec<CertificateDer<'static>>,
    }

    impl Certified {
        fn new() -> Self {
            let authority = Authority::found("c").unwrap();
            let certify = |node| {
                let request = ca::request(&KeyPair::generate().unwrap()).unwrap();
                authority.sign(&request, node, "c").unwrap()
            };
            Certified { ca: authority.certificate().clone(), nodes: (0..10).map(certify).collect() }
        }

        fn key(&self, node: u64) -> Fingerprint {
            Fingerprint::of_certificate(&self.nodes[usize::try_from(node).unwrap()]).unwrap()
        }

        fn keys(&self, noted: &[u64], members: &[u64], acquaintances: &[u64]) -> Keys {
            let keys = noted.iter().map(|&node| (node, self.key(node).0)).collect();
            let (_, roster) =
                watch::channel(Roster { members: members.iter().copied().collect(), keys, ..Roster::default() });
            let acquaintances = acquaintances.iter().map(|&node| (node, self.key(node))).collect();
            Keys::new((9, self.key(9)), self.ca.clone(), roster, acquaintances)
        }
    }

    #[test]
    fn whoever_was_let_in_is_known_by_its_key_and_nobody_else() {
        let all = Certified::new();
        let known = all.keys(&[1, 2], &[1, 2, 3], &[]);
        assert_eq!(known.recognise(1, &all.nodes[1], true), Recognition::Known);
        assert_eq!(known.recognise(1, &all.nodes[2], true), Recognition::Impostor);
        assert_eq!(known.recognise(9, &all.nodes[1], true), Recognition::Impostor, "this node itself");
        assert_eq!(known.recognise(4, &all.nodes[4], false), Recognition::Stranger);
        // The node is in a list that names no keys, or in an entry that is not applied yet.
        assert_eq!(known.recognise(3, &all.nodes[3], false), Recognition::Known);
        assert_eq!(known.recognise(4, &all.nodes[4], true), Recognition::Known);
        // The issuer counts only where no key is known.
        let other = Certified::new();
        assert_eq!(known.recognise(3, &other.nodes[3], false), Recognition::Impostor);
    }

    #[test]
    fn a_noted_key_without_a_member_opens_no_link_and_endorses_nobody() {
        let authority = Authority::found("c").unwrap();
        let (key, other) = (ca::new_key().unwrap(), ca::request(&ca::new_key().unwrap()).unwrap());
        let certificate = authority.sign(&ca::request(&key).unwrap(), 7, "c").unwrap();
        let noted = Fingerprint::of_certificate(&certificate).unwrap();
        let endorsements = [endorse(certificate.clone(), key, (8, &other), "c").unwrap()];
        for (members, expected) in [(&[1, 7][..], Recognition::Known), (&[1][..], Recognition::Stranger)] {
            let (members, keys) = (members.iter().copied().collect(), [(7, noted.0)].into());
            let (_, roster) = watch::channel(Roster { members, keys, ..Roster::default() });
            let keys = Keys::new((1, Fingerprint([1; 32])), authority.certificate().clone(), roster, BTreeMap::new());
            assert_eq!(keys.recognise(7, &certificate, false), expected);
            let endorsers = keys.endorsers(8, &ca::key_of_request(&other).unwrap(), &endorsements, "c");
            assert_eq!(endorsers.contains(&7), expected == Recognition::Known);
        }
    }

    #[test]
    fn a_removed_node_is_not_believed() {
        let all = Certified::new();
        let removed = [(2, RemovedNode { name: "b".into(), by: "a".into(), time_ms: 0 })].into();
        let (_, roster) = watch::channel(Roster { keys: [(2, all.key(2).0)].into(), removed, ..Roster::default() });
        let keys = Keys::new((9, all.key(9)), all.ca.clone(), roster, [(2, all.key(2))].into());
        assert_eq!(keys.recognise(2, &all.nodes[2], false), Recognition::Stranger);
    }

    #[test]
    fn a_newcomer_listens_to_those_it_was_told_of_and_a_cluster_without_keys_to_certificates() {
        let all = Certified::new();
        let newcomer = all.keys(&[], &[], &[1]);
        assert_eq!(newcomer.recognise(1, &all.nodes[1], false), Recognition::Known);
        assert_eq!(newcomer.recognise(1, &all.nodes[2], false), Recognition::Impostor);
        assert_eq!(newcomer.recognise(2, &all.nodes[2], false), Recognition::Stranger);
        assert_eq!(all.keys(&[], &[1], &[]).recognise(2, &all.nodes[2], false), Recognition::Known);
        // A key in the log replaces the one received when this node joined.
        let (_, roster) = watch::channel(Roster { keys: [(1, all.key(5).0)].into(), ..Roster::default() });
        let later = Keys::new((9, all.key(9)), all.ca.clone(), roster, [(1, all.key(1))].into());
        assert_eq!(later.recognise(1, &all.nodes[1], true), Recognition::Impostor);
    }
}
