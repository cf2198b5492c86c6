use node_base::limits::REFUSALS_LOG_INTERVAL;

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn at(network: u8, connection: u64) -> AttemptSource {
    let network = Network::V4([192, 0, 2, network]);
    AttemptSource { origin: Origin { network, connection: ConnKey::Channel(connection) }, device: 0 }
}

fn alice() -> AccountHash {
    AccountHash::of("alice")
}

/// Submits wrong passwords until there is a lockout, and returns their number.
fn exhaust(table: &mut Table, target: AccountHash, source: AttemptSource, now: Instant) -> u32 {
    let mut count = 0;
    while table.delay(target, source, now).is_zero() {
        table.wrong(target, source, (target == alice()).then_some("alice"), 0, now);
        count += 1;
    }
    count
}

/// Nodes on which attackers try Alice's account as fast as they can.
struct Attack {
    nodes: Vec<Table>,
    /// Waiting attempts, each with the index of its node.
    guessers: Vec<(usize, AttemptSource)>,
    /// Whether an attacker opens a new connection after each wrong password.
    reconnects: bool,
    now: Instant,
    checked: u64,
}

impl Attack {
    fn new(nodes: usize, guessers: impl IntoIterator<Item = (usize, AttemptSource)>, reconnects: bool) -> Attack {
        let (nodes, guessers) = ((0..nodes).map(|_| Table::default()).collect(), guessers.into_iter().collect());
        let mut attack = Attack { nodes, guessers, reconnects, now: Clock::system().monotonic(), checked: 0 };
        (0..20).for_each(|_| attack.step());
        attack
    }

    /// Index and delay of the attacker whose password is checked next.
    fn next(&self) -> (usize, Duration) {
        let delays = self.guessers.iter().map(|&(node, source)| self.nodes[node].delay(alice(), source, self.now));
        delays.enumerate().min_by_key(|&(_, delay)| delay).unwrap()
    }

    fn step(&mut self) {
        let (index, delay) = self.next();
        self.now += delay;
        self.checked += 1;
        let (node, source) = self.guessers[index];
        self.nodes[node].wrong(alice(), source, Some("alice"), self.checked, self.now);
        let gossip = std::mem::take(&mut self.nodes[node].gossip);
        for (_, other) in self.nodes.iter_mut().enumerate().filter(|(other, _)| *other != node) {
            other.handle_gossip(&gossip, self.now);
        }
        if self.reconnects {
            self.guessers[index].1.origin.connection = ConnKey::Channel(10_000 + self.checked);
        }
    }

    /// Time until the owner's password is checked. Attackers win ties.
    fn wait_of(&mut self, node: usize, owner: AttemptSource) -> Duration {
        let began = self.now;
        loop {
            let delay = self.nodes[node].delay(alice(), owner, self.now);
            if delay.is_zero() || delay < self.next().1 {
                return self.now + delay - began;
            }
            self.step();
            assert!(self.now < began + 3600 * SECOND, "the owner starves");
        }
    }
}

fn crowd(count: u64) -> impl Iterator<Item = (usize, AttemptSource)> {
    (0..count).map(|connection| (0, at(1, connection)))
}

#[test]
fn spellings_of_a_name_share_one_bucket() {
    assert_eq!(AccountHash::of("Alice"), AccountHash::of("ａlice"));
    assert_ne!(AccountHash::of("alice"), AccountHash::of("alicia"));
    assert_eq!(AccountHash::of(&"a".repeat(1 << 16)), AccountHash::of(&"b".repeat(1 << 16)));
}

#[test]
fn guessing_stays_below_one_attempt_a_second_over_all_nodes_networks_and_devices() {
    for nodes in [1, 3, 5] {
        let guessers =
            (0..50).map(|n| (usize::from(n) % nodes, AttemptSource { device: (n % 2).into(), ..at(n, n.into()) }));
        let mut attack = Attack::new(nodes, guessers, true);
        let began = attack.now;
        (0..200).for_each(|_| attack.step());
        assert!(attack.now - began > 280 * SECOND, "{nodes} nodes: {:?}", attack.now - began);
    }
}

#[test]
fn wrong_passwords_for_other_names_cause_no_delay() {
    let (mut table, now) = (Table::default(), Clock::system().monotonic());
    for number in 0..1000 {
        assert_eq!(exhaust(&mut table, AccountHash::of(&format!("user{number}")), at(1, 1), now), 5);
    }
    assert_eq!(table.delay(alice(), at(1, 1), now), Duration::ZERO);
}

#[test]
fn owner_distinguishable_from_attackers_gets_the_next_check() {
    let check = |mut attack: Attack, node, owner| assert!(attack.wait_of(node, owner) < 2 * SECOND, "{owner:?}");
    check(Attack::new(1, crowd(300), true), 0, at(2, 999));
    check(Attack::new(1, crowd(300), true), 0, AttemptSource { device: 7, ..at(1, 999) });
    check(Attack::new(2, crowd(300), true), 1, at(1, 999));
    check(Attack::new(1, crowd(8), false), 0, at(1, 999));
}

#[test]
fn owner_indistinguishable_from_attackers_has_an_equal_chance() {
    let mut attack = Attack::new(1, crowd(9), true);
    let waited: Duration = (1000..1100).map(|connection| attack.wait_of(0, at(1, connection))).sum();
    assert!(waited / 100 < 20 * SECOND, "one check in ten takes 15 s, not {:?}", waited / 100);
}

#[test]
fn a_typo_does_not_starve_the_owner() {
    let mut attack = Attack::new(1, crowd(1), true);
    let owner = AttemptSource { device: 7, ..at(1, 999) };
    attack.nodes[0].wrong(alice(), owner, Some("alice"), 0, attack.now);
    assert!(attack.wait_of(0, owner) < PENALTY_TIME + 2 * SECOND);
}

#[test]
fn attacks_on_other_nodes_do_not_starve_local_logins() {
    let mut attack = Attack::new(3, (0..3).map(|node| (node, at(1, 1))), false);
    (0..100).for_each(|_| attack.step());
    for node in 0..3 {
        assert!(attack.wait_of(node, at(1, 999)) < node_base::limits::PASSWORD_WAIT_MAX);
    }
}

#[test]
fn owner_is_notified_of_failed_logins_once_on_any_node() {
    let (mut here, mut there, now) = (Table::default(), Table::default(), Clock::system().monotonic());
    assert_eq!(exhaust(&mut here, alice(), at(1, 1), now), 5);
    there.handle_gossip(&std::mem::take(&mut here.gossip), now);
    assert_eq!(exhaust(&mut there, alice(), at(1, 1), now), 1, "the burst is shared");
    assert_eq!((there.take_missed(alice()), there.take_missed(alice())), (6, 0));
    here.handle_gossip(&std::mem::take(&mut there.gossip), now);
    assert_eq!(here.take_missed(alice()), 0);
}

#[test]
fn logs_at_most_once_a_minute() {
    let (mut table, now) = (Table::default(), Clock::system().monotonic());
    assert_eq!(table.report(now), None);
    exhaust(&mut table, alice(), at(1, 1), now);
    // A password that somebody typed into the name field.
    exhaust(&mut table, AccountHash::of("hunter2"), at(1, 1), now);
    let report = Report { wrong: 2, accounts: vec!["alice".into()], networks: vec![at(1, 1).origin.network] };
    assert_eq!(table.report(now), Some(report));
    // One password that is tried on many names.
    for number in 0..=UNLOGGED_RATE.burst {
        table.wrong(AccountHash::of(&format!("user{number}")), at(2, 1), None, 0, now);
    }
    assert_eq!(table.report(now + SECOND), None);
    assert_eq!(table.report(now + REFUSALS_LOG_INTERVAL).map(|report| report.wrong), Some(1));
}
