//! Introductions: when two members connect, each checks that the other has kept its promises.
//!
//! A member promises an entry when it acknowledges it, or as a leader when it calls it committed. A data directory that
//! was replaced by an older copy has forgotten promises. So each side's hello names its process, the end of its log,
//! and the other side's promises as it remembers them. A node that lacks entries, or whose identity another process has
//! used, ends with the [`Verdict`] before it answers any request over that link.
//! `docs/adr/0017-rollback-and-clone-detection.md` lists the cases that are noticed and those that cannot be.
//!
//! The damage of a wrong vote is done before it shows. So a node that has just started waits before it votes or stands
//! for election. The wait ends when every other voter has sent its hello, or after [`INTRODUCTION_PATIENCE`].
//!
//! If the data directory is a copy, there is no such limit. The node waits for all voters, or for a leader that was
//! elected without it and has sent it everything committed. While another log is longer than its own, it votes only for
//! candidates with as much. Promises are written once a second, so after a power loss the last of them may be
//! remembered by no member.
//!
//! An acknowledgement needs no such wait. The leader was elected by correct votes, so its log has everything that is
//! committed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::{Arc, Mutex};

use tokio::sync::oneshot;
use tokio::time::Instant;
use wire::replication::encode;
use wire::replication::entry::{LogId, Member};
use wire::replication::rpc::{Endorsements, Hello, Life, Remembered, Vote};

use super::keys::Keys;
use super::log_adapter::RaftLog;
use super::verdict::Verdict;
use crate::chat::apply::rule_level;
use crate::env::Clock;
use crate::limits::{CLONE_REPORTED_FOR, FAREWELL, INTRODUCTION_PATIENCE};
use crate::quic::lives::{Acquaintance, Recognition, Standing};
use crate::storage::log::{LOST, LogStore, Value, place};
use crate::storage::peer_promises::{MemberRecord, Promises};
use rustls::pki_types::CertificateDer;

/// Memory of the members' promises, and the checks that rest on it. Clones share it.
#[derive(Clone)]
pub struct Introductions(Arc<Inner>);

struct Inner {
    clock: Clock,
    node: u64,
    name: String,
    life: Life,
    trusted: bool,
    store: LogStore,
    log: RaftLog,
    promises: Promises,
    verdict: Verdict,
    started: Instant,
    /// Whether `log.db` is another file than at the last start, and the operator has not given `--trust-data`.
    is_copy: bool,
    state: Mutex<Doubts>,
    rules_in_force: AtomicU16,
    /// Whether there is a voter whose release this node does not know.
    has_unmet_voter: AtomicBool,
    keys: Keys,
}

#[derive(Default)]
struct Doubts {
    members: Vec<(Member, bool)>,
    /// Members that have sent their hello to this process.
    introduced: BTreeSet<u64>,
    /// End of the longest log among those in the hellos.
    farthest: Option<LogId>,
    /// Whether this node votes without further conditions.
    settled: bool,
    /// Members that cannot be relied on, with the reason for an operator.
    troubles: BTreeMap<u64, String>,
    /// Members of which a second process was refused, with the time of its last attempt.
    clones: BTreeMap<u64, std::time::Instant>,
}

impl Doubts {
    /// Records the hello of a member.
    fn introduce(&mut self, hello: &Hello) {
        self.introduced.insert(hello.node);
        self.farthest = self.farthest.max(hello.end);
    }
}

impl Debug for Introductions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Introductions").field("life", &self.0.life).finish_non_exhaustive()
    }
}

impl Introductions {
    /// Begins for the node that has this log open. `trusted` means that its operator gave `--trust-data`.
    pub fn new(
        clock: Clock,
        keys: Keys,
        name: String,
        store: LogStore,
        log: RaftLog,
        members: Vec<Member>,
        trusted: bool,
    ) -> Self {
        let doubts =
            Doubts { members: members.into_iter().map(|member| (member, true)).collect(), ..Doubts::default() };
        let is_copy = store.is_copy() && !trusted;
        if store.is_copy() {
            tracing::warn!(trusted, "the data directory was moved, or is a copy");
        }
        if trusted {
            tracing::warn!("started with --trust-data: what this server lacks of its promises is given up");
        }
        Introductions(Arc::new(Inner {
            node: keys.node(),
            keys,
            name,
            life: store.life(),
            trusted,
            promises: store.promises().clone(),
            verdict: log.verdict().clone(),
            store,
            log,
            clock,
            started: clock.now(),
            is_copy,
            state: Mutex::new(doubts),
            rules_in_force: AtomicU16::new(rule_level()),
            has_unmet_voter: AtomicBool::new(false),
        }))
    }

    /// Id of this node.
    pub fn node(&self) -> u64 {
        self.0.node
    }

    /// Keys by which this node knows the others.
    pub fn keys(&self) -> &Keys {
        &self.0.keys
    }

    /// Whether `life` is this process, or the process of `node` that has last introduced itself over a link.
    pub fn knows_process(&self, node: u64, life: Life) -> bool {
        life == self.0.life || self.0.promises.known(node).is_some_and(|known| known.life == life)
    }

    /// Identity of this process.
    pub fn life(&self) -> Life {
        self.0.life
    }

    /// Decision that this node must end.
    pub fn verdict(&self) -> &Verdict {
        &self.0.verdict
    }

    /// Promises of the other members.
    pub fn promises(&self) -> &Promises {
        &self.0.promises
    }

    /// Returns the reason once this node must end, after [`FAREWELL`]. In that time the other nodes can learn the
    /// reason too.
    pub async fn fallen(&self) -> String {
        let reason = self.0.verdict.passed().await;
        tokio::time::sleep(FAREWELL).await;
        reason
    }

    /// Replaces the members, each with whether it votes.
    pub fn set_members(&self, members: &[(Member, bool)]) {
        self.lock().members = members.to_vec();
        self.weigh_rules();
    }

    /// The rules in force: those that every voter can apply, as of the last change of members or hellos, but never
    /// older ones than the state has seen.
    pub fn rules_in_force(&self) -> u16 {
        match self.0.keys.applied_rules() {
            // The leader may know that the unmet voter runs an older release, and then accepts nothing newer.
            applied @ 1.. if self.0.has_unmet_voter.load(Ordering::Relaxed) => applied,
            applied => self.0.rules_in_force.load(Ordering::Relaxed).max(applied),
        }
    }

    fn weigh_rules(&self) {
        let voters: Vec<u64> =
            self.lock().members.iter().filter(|(_, voter)| *voter).map(|(member, _)| member.id).collect();
        let is_unmet = |&voter: &u64| voter != self.0.node && self.0.promises.known(voter).is_none();
        self.0.has_unmet_voter.store(voters.iter().any(is_unmet), Ordering::Relaxed);
        let level = self.rule_level(voters);
        if self.0.rules_in_force.swap(level, Ordering::Relaxed) != level {
            tracing::info!(level, newest = rule_level(), "rules that every voter knows");
        }
    }

    /// Reason why a member cannot be relied on.
    pub fn trouble(&self, member: u64) -> Option<String> {
        let (mut doubts, now) = (self.lock(), self.0.clock.monotonic());
        // A copy that still runs would have tried again.
        if doubts.clones.get(&member).is_some_and(|at| now - *at > CLONE_REPORTED_FOR) {
            doubts.clones.remove(&member);
            doubts.troubles.remove(&member);
        }
        doubts.troubles.get(&member).cloned()
    }

    /// Sets the reason why a member cannot be relied on; `None` removes it.
    pub fn set_trouble(&self, member: u64, trouble: Option<String>) {
        let mut doubts = self.lock();
        doubts.clones.remove(&member);
        match trouble {
            Some(trouble) => drop(doubts.troubles.insert(member, trouble)),
            None => drop(doubts.troubles.remove(&member)),
        }
    }

    /// Whether this node may vote for a candidate whose log ends at `end`. The candidate may be this node.
    ///
    /// A copy may lack entries that no member remembers as promised, because promises are written once a second. But
    /// every committed entry is in the log of another voter. So until a copy has caught up, it votes only for
    /// candidates whose log is as long as the longest.
    pub fn may_vote(&self, voters: impl IntoIterator<Item = u64>, end: Option<LogId>) -> bool {
        if self.0.verdict.is_passed() {
            return false;
        }
        let mut doubts = self.lock();
        if !doubts.settled {
            let all = voters.into_iter().all(|voter| voter == self.0.node || doubts.introduced.contains(&voter));
            let late = !self.0.is_copy && self.0.clock.now() - self.0.started >= INTRODUCTION_PATIENCE;
            if late || all && !self.lacks(&doubts) {
                self.settle(&mut doubts);
            } else if all {
                return end >= doubts.farthest;
            }
        }
        doubts.settled
    }

    /// Whether this is a copy, and the log of another member is longer.
    fn lacks(&self, doubts: &Doubts) -> bool {
        self.0.is_copy && self.0.log.end() < doubts.farthest
    }

    /// Whether this is a copy that must not follow `leader`, because another member has entries of a later term.
    ///
    /// The copy may have voted in that term and forgotten it. Its acknowledgement would give a deposed leader a majority.
    pub fn is_deposed(&self, leader: Vote) -> bool {
        self.0.is_copy && self.lock().farthest.is_some_and(|end| end.term > leader.term)
    }

    /// Whether an append shows that the leader's log lacks entries that are committed here. This node must then end.
    pub fn is_contradicted(&self, leader: Vote, prev: Option<LogId>, commit: Option<LogId>) -> bool {
        let log = &self.0.log;
        // The entry before the new ones need not be committed. If a later leader is known, that one may have replaced it.
        let prev = prev.filter(|prev| Some(prev.index) <= log.committed_index() && !log.knows_later_than(leader));
        log.is_contradicted(leader.node, commit) || log.is_contradicted(leader.node, prev)
    }

    /// Ends the conditions for a copy that has answered a leader. `leader_commit` is of the leader's own term, and this
    /// log goes at least as far, so no earlier promise can be missing.
    pub fn caught_up(&self, term: u64, leader_commit: Option<LogId>) {
        if !self.0.is_copy || leader_commit.is_none_or(|commit| commit.term != term || self.0.log.end() < Some(commit))
        {
            return;
        }
        let mut doubts = self.lock();
        if !doubts.settled {
            self.settle(&mut doubts);
        }
    }

    fn settle(&self, doubts: &mut Doubts) {
        doubts.settled = true;
        if self.0.store.is_copy() {
            tracing::info!("this data directory has everything that this server has promised, as far as anybody knows");
            self.0.store.settle(Box::new(|settled| {
                if let Err(error) = settled {
                    tracing::warn!(%error, "cannot remember that; the next start asks again");
                }
            }));
        }
    }

    /// Explains to an operator which servers have to confirm that this node may vote. `None` if it votes already.
    pub fn waits_for(&self) -> Option<String> {
        let doubts = self.lock();
        if !self.0.is_copy || doubts.settled {
            return None;
        }
        let away = doubts
            .members
            .iter()
            .filter(|(member, voter)| *voter && member.id != self.0.node && !doubts.introduced.contains(&member.id));
        let away: Vec<String> = away.map(|(member, _)| format!("{} ({})", member.name, member.address)).collect();
        if away.is_empty() {
            return self.lacks(&doubts).then(|| {
                "this data directory was moved here, or is a copy, and another server has more than it. Until this server has \
                 caught up it votes only for one that has as much: start all of them. If the one with more is gone for good and \
                 this is the newest data of this server, start it once with --trust-data"
                    .to_owned()
            });
        }
        Some(format!(
            "this data directory was moved here, or is a copy. This server votes again once it has heard that it lacks \
             nothing of what it has promised, from {}: start what of these is down. If one of them is gone for good and \
             this is the newest data of this server, start it once with --trust-data",
            away.join(" and ")
        ))
    }

    fn name_of(&self, node: u64) -> String {
        let doubts = self.lock();
        let member = doubts.members.iter().find(|(member, _)| member.id == node);
        member.map_or_else(|| format!("{node:016x}"), |(member, _)| member.name.clone())
    }

    /// The newest rule level that all of these voters can apply, as far as this node has met them. It never goes back
    /// behind an applied entry: a voter with an older release has to end then, and not to hold up the others.
    ///
    /// A voter that was down since this node joined does not lower the level. Otherwise such a node, once elected, would
    /// refuse what the others write. If the voter has an old release after all, it ends with an error that says so.
    pub fn rule_level(&self, voters: impl IntoIterator<Item = u64>) -> u16 {
        let others = voters.into_iter().filter(|&voter| voter != self.0.node);
        let levels = others.filter_map(|voter| self.0.promises.known(voter)).map(|known| known.rule_level);
        let known = levels.chain([rule_level()]).min().expect("this node has a level");
        known.max(self.0.keys.applied_rules())
    }

    /// Names the voters that run an older release than this node, with the consequence. `None` if there are none.
    pub fn older_releases(&self) -> Option<String> {
        let doubts = self.lock();
        let voters = doubts.members.iter().filter(|(member, voter)| *voter && member.id != self.0.node);
        let older = voters.filter(|(member, _)| {
            self.0.promises.known(member.id).is_some_and(|known| known.rule_level < rule_level())
        });
        let names: Vec<&str> = older.map(|(member, _)| member.name.as_str()).collect();
        let verb = if names.len() == 1 { "runs" } else { "run" };
        (!names.is_empty()).then(|| {
            format!(
                "{} {verb} an older release than {}: what is new begins when all servers run the new one",
                names.join(" and "),
                self.0.name
            )
        })
    }

    /// The newest rule level that a member can apply, from its last hello.
    pub fn level_of(&self, member: u64) -> u16 {
        self.0.promises.known(member).map_or(RULE_LEVEL_UNSENT, |known| known.rule_level)
    }

    /// Compares the promises of this node, as the other side remembers them, with this node's log. Returns false if
    /// this node must end.
    fn stands_before(&self, hello: &Hello) -> bool {
        let (mine, Some(Remembered { life, promised })) = (self.0.life, hello.remembered) else { return true };
        if life == mine || self.0.trusted {
            return true;
        }
        let end = self.0.log.end();
        let newer = life.incarnation >= mine.incarnation;
        if !newer && promised <= end {
            return true;
        }
        let other = self.name_of(hello.node);
        let found = if newer {
            format!(
                "this server has run since from newer files, or from another copy of these: {other} has met its start {}, and \
                 from these files this is start {}",
                life.incarnation, mine.incarnation
            )
        } else {
            format!("its log ends at {}, and {other} holds its acknowledgement of {}", place(&end), place(&promised))
        };
        self.0.verdict.pass_as_stale(format!(
            "this data directory is older than what this server has promised: {found}. Was it restored from a copy? \
             Messages may be missing that people were told are stored. Nothing was changed. Put the newest data directory of \
             {} back; if this is the newest there is, {LOST}",
            self.0.name
        ));
        false
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Doubts> {
        self.0.state.lock().expect("nobody panics while holding this lock")
    }
}

/// Rule level of members whose release did not send one.
const RULE_LEVEL_UNSENT: u16 = 4;

impl Acquaintance for Introductions {
    fn endorsements(&self) -> Endorsements {
        Endorsements { all: self.0.keys.endorsements() }
    }

    fn recognise(&self, node: u64, certificate: &CertificateDer<'_>) -> Recognition {
        // A removed node may run in a fork. Its view of this node's membership and promises must not count.
        if node != self.0.node && self.0.keys.is_removed(node) {
            return Recognition::Impostor;
        }
        let is_member = self.lock().members.iter().any(|(member, _)| member.id == node);
        self.0.keys.recognise(node, certificate, is_member)
    }

    fn restored_ms(&self) -> Option<u64> {
        self.0.keys.restored_ms
    }

    fn hello(&self, to: u64) -> Hello {
        let known = self.0.promises.known(to);
        Hello {
            node: self.0.node,
            rule_level: rule_level(),
            life: self.0.life,
            end: self.0.log.end(),
            remembered: known.map(|known| Remembered { life: known.life, promised: known.promised }),
            trusted: self.0.trusted,
        }
    }

    fn judge(&self, hello: &Hello, address: SocketAddr) -> Standing {
        if self.0.verdict.is_passed() || !self.stands_before(hello) {
            return Standing::Fallen;
        }
        let standing = match self.0.promises.known(hello.node) {
            None => Standing::New,
            Some(known) if known.life == hello.life => Standing::Known,
            Some(_) if hello.trusted => Standing::New,
            Some(known) if hello.life.incarnation <= known.life.incarnation || hello.end < known.promised => {
                let name = self.name_of(hello.node);
                let found = if hello.life.incarnation <= known.life.incarnation {
                    "it has run since from newer files, or from another copy of them".to_owned()
                } else {
                    format!("its log ends at {}, and it has acknowledged {}", place(&hello.end), place(&known.promised))
                };
                let trouble = format!(
                    "its data directory is older than what it has promised: {found}. Its requests are refused. Put its newest data \
                     directory back there; if that is lost, remove it with `node members remove {:016x}` and let its machine \
                     join as a new one",
                    hello.node
                );
                if self.trouble(hello.node).as_ref() != Some(&trouble) {
                    let peer = format_args!("{:016x}", hello.node);
                    tracing::error!(peer, server = name, %address, trouble, "the requests of a server are refused");
                    self.set_trouble(hello.node, Some(trouble));
                }
                return Standing::Fallen;
            }
            Some(_) => Standing::New,
        };
        if standing == Standing::Known {
            self.lock().introduce(hello);
        }
        standing
    }

    fn note<'a>(&'a self, hello: &'a Hello) -> Pin<Box<dyn Future<Output = bool> + Send + 'a>> {
        Box::pin(async move {
            let before = self.0.promises.known(hello.node).filter(|_| !hello.trusted);
            // The earlier promise stays in force for the new process, unless the operator of that node has given it up.
            let promised = before.and_then(|known| known.promised);
            let known = MemberRecord { life: hello.life, promised, rule_level: hello.rule_level };
            let mut jobs = vec![(Value::Promises, self.0.promises.introduce(hello.node, known))];
            if let Some(remembered) = hello.remembered
                && remembered.life.incarnation > self.0.life.incarnation
            {
                // This node is trusted although it has used a higher incarnation before. The next start counts on from
                // there.
                jobs.push((Value::Life, encode(&remembered.life)));
            }
            for (value, bytes) in jobs {
                let (done, flushed) = oneshot::channel();
                self.0.store.put(
                    value,
                    bytes,
                    Box::new(move |result| {
                        let _ = done.send(result.is_ok());
                    }),
                );
                if !flushed.await.unwrap_or(false) {
                    return false;
                }
            }
            {
                let mut doubts = self.lock();
                doubts.introduce(hello);
                doubts.troubles.remove(&hello.node);
            }
            self.weigh_rules();
            true
        })
    }

    fn cloned(&self, hello: &Hello, first: SocketAddr, second: SocketAddr) {
        let name = self.name_of(hello.node);
        let trouble = format!(
            "two servers use its identity: the first answers at {first}, the requests of the second, from {second}, are \
             refused. Was its data directory copied? Stop the copy"
        );
        if self.trouble(hello.node).as_ref() != Some(&trouble) {
            tracing::error!(
                peer = format_args!("{:016x}", hello.node),
                server = name,
                trouble,
                "a server is there twice"
            );
            self.set_trouble(hello.node, Some(trouble));
        }
        self.lock().clones.insert(hello.node, self.0.clock.monotonic());
    }

    fn is_clone(&self, reporter: u64, first: SocketAddr) {
        let (name, other) = (&self.0.name, self.name_of(reporter));
        self.0.verdict.pass_as_stale(format!(
            "another server uses this identity now: {other} is connected to {name} at {first}. Was this data directory \
             copied? Two servers must never run from one directory and its copy. Let that one run; for a further server \
             start with an empty data directory and a line that `node join-code` prints"
        ));
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use openraft::storage::RaftLogStorage as _;

    use super::*;
    use crate::raft::types::{log_id_in, vote_in};
    use crate::storage::disk_trouble::Alarm;
    use crate::storage::roster::Roster;
    use crate::trust::fingerprint::Fingerprint;
    use tokio::sync::watch;

    const VOTERS: [u64; 3] = [1, 2, 3];

    fn at(index: u64) -> Option<LogId> {
        Some(LogId { term: 4, node: 2, index })
    }

    fn hello(node: u64, end: Option<LogId>) -> Hello {
        let life = Life { incarnation: 3, id: [u8::try_from(node).unwrap(); 16] };
        Hello { node, rule_level: rule_level(), life, end, remembered: None, trusted: false }
    }

    /// Starts node 1 from a copy of its directory, with an empty log.
    async fn copied(directory: &Path, clock: Clock) -> Introductions {
        let [original, copy] = ["original", "copy"].map(|name| directory.join(name));
        fs::create_dir(&original).unwrap();
        fs::create_dir(&copy).unwrap();
        let first = LogStore::open(&original.join("log.db"), Alarm::default()).unwrap();
        let (done, flushed) = oneshot::channel();
        let stored = move |result: Result<_, _>| done.send(result.is_ok()).unwrap();
        first.put(Value::Committed, Vec::new(), Box::new(stored));
        assert!(flushed.await.unwrap());
        for file in fs::read_dir(&original).unwrap().map(|file| file.unwrap()) {
            fs::copy(file.path(), copy.join(file.file_name())).unwrap();
        }
        let store = LogStore::open(&copy.join("log.db"), Alarm::default()).unwrap();
        assert!(store.is_copy());
        let member = |id| Member { id, address: format!("h:{id}"), name: format!("n{id}") };
        let log = RaftLog::open(store.clone(), 1).unwrap();
        let (_, roster) = watch::channel(Roster::default());
        let keys = Keys::new((1, Fingerprint([1; 32])), CertificateDer::from(Vec::new()), roster, BTreeMap::new());
        Introductions::new(clock, keys, "n1".into(), store, log, VOTERS.map(member).into(), false)
    }

    #[tokio::test]
    async fn a_late_append_of_a_replaced_leader_is_no_other_history() {
        let directory = tempfile::tempdir().unwrap();
        let node = copied(directory.path(), Clock::system()).await;
        let leader = |term, node| Vote { term, node, committed: true };
        let mut log = node.0.log.clone();
        log.save_vote(&vote_in(leader(4, 2))).await.unwrap();
        log.save_committed(at(9).map(log_id_in)).await.unwrap();
        let replaced = Some(LogId { term: 3, node: 3, index: 9 });
        assert!(!node.is_contradicted(leader(3, 3), replaced, None));
        assert!(node.is_contradicted(leader(5, 3), replaced, None));
    }

    #[tokio::test]
    async fn a_copy_does_not_follow_a_leader_older_than_a_log_that_it_has_heard_of() {
        let directory = tempfile::tempdir().unwrap();
        let node = copied(directory.path(), Clock::system()).await;
        let leader = |term| Vote { term, node: 3, committed: true };
        assert!(!node.is_deposed(leader(2)));
        assert!(node.note(&hello(2, Some(LogId { term: 4, node: 2, index: 9 }))).await);
        assert!(node.is_deposed(leader(2)) && !node.is_deposed(leader(4)));
    }

    #[tokio::test]
    async fn a_voter_that_was_never_met_does_not_lower_the_rules() {
        let directory = tempfile::tempdir().unwrap();
        let node = copied(directory.path(), Clock::system()).await;
        assert!(node.note(&hello(2, at(9))).await);
        assert_eq!(node.rule_level(VOTERS), rule_level());
        assert!(node.note(&Hello { rule_level: 4, ..hello(3, at(9)) }).await);
        assert_eq!(node.rule_level(VOTERS), 4);
    }

    #[tokio::test]
    async fn operators_are_warned_of_a_second_process_for_as_long_as_it_tries() {
        let directory = tempfile::tempdir().unwrap();
        let clock = Clock::by_hand(0);
        let book = copied(directory.path(), clock).await;
        let [first, second] = ["192.0.2.1:5555", "192.0.2.2:5555"].map(|address| address.parse().unwrap());
        for _ in 0..3 {
            book.cloned(&hello(2, None), first, second);
            clock.advance(CLONE_REPORTED_FOR / 2);
            assert!(book.trouble(2).unwrap().contains("two servers use its identity"));
        }
        clock.advance(2 * CLONE_REPORTED_FOR);
        assert_eq!(book.trouble(2), None);
    }

    #[tokio::test]
    async fn a_copy_votes_for_nobody_who_may_lack_what_it_promised() {
        let directory = tempfile::tempdir().unwrap();
        let node = copied(directory.path(), Clock::system()).await;
        assert!(!node.may_vote(VOTERS, at(9)), "no member has sent its hello");
        // No member remembers a promise of this node, because none was written in time.
        assert!(node.note(&hello(2, at(9))).await);
        assert!(!node.may_vote(VOTERS, at(9)) && node.waits_for().is_some_and(|text| text.contains("n3 (h:3)")));
        assert!(node.note(&hello(3, at(5))).await);
        assert!(node.may_vote(VOTERS, at(9)));
        assert!(!node.may_vote(VOTERS, at(5)) && !node.may_vote(VOTERS, None), "node 2 has more");
        assert!(node.waits_for().is_some_and(|text| text.contains("another server has more")));
        // A copy that has everything that the others have votes like any node.
        let elsewhere = tempfile::tempdir().unwrap();
        let whole = copied(elsewhere.path(), Clock::system()).await;
        assert!(whole.note(&hello(2, None)).await && whole.note(&hello(3, None)).await);
        assert!(whole.may_vote(VOTERS, None) && whole.waits_for().is_none());
    }
}
