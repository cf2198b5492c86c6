//! Several devices, each with a state machine and a simulated browser, and the nodes between them.

use std::collections::{BTreeMap, BTreeSet};

use wire::time::Millis;
use wire::v2::call::{CallOutcome, OwnedRelay, OwnedSignal, SignalKind};

use crate::call::{
    Calls, CaptureError, ConnectionId, EndReason, MediaCommand, MediaEvent, Output, ParticipantStatus, Source,
};

/// The direct conversation of the users 1 and 2.
pub(super) const DIRECT: u64 = 10;

/// The direct conversation of the users 2 and 3.
pub(super) const OTHER_DIRECT: u64 = 11;

/// The room of all users.
pub(super) const ROOM: u64 = 20;

const STEP_MS: u64 = 50;

/// Number of random schedules on which a test runs.
const SEEDS: u64 = 100;

/// Index of a device in the world.
pub(super) type DeviceId = usize;

#[derive(Default)]
pub(super) struct Device {
    pub(super) user: u64,
    pub(super) calls: Calls,
    /// The sources that the browser is capturing.
    pub(super) captured: BTreeSet<Source>,
    pub(super) microphone_error: Option<CaptureError>,
    pub(super) ignores_prompts: bool,
    pub(super) signals_sent: usize,
    pub(super) ended: Vec<EndReason>,
    pub(super) announced: usize,
    pub(super) outcomes: Vec<CallOutcome>,
    /// Number of peer connections that the browser has ever created.
    pub(super) connections_created: usize,
    connections: BTreeMap<ConnectionId, PeerConnection>,
    /// The endpoints from which the node has had signals.
    endpoints: BTreeSet<u64>,
}

#[derive(Default)]
struct PeerConnection {
    /// The other end, once a description of it has been applied.
    remote: Option<(DeviceId, ConnectionId)>,
    /// The latest round whose description from the other end has been applied.
    round: Option<u32>,
    is_up: bool,
}

pub(super) struct World {
    pub(super) devices: Vec<Device>,
    pub(super) now: Millis,
    pub(super) rng: fastrand::Rng,
    /// Percentage of the deliveries that are lost. As many are duplicated.
    pub(super) loss_percent: u32,
    /// Longest delay of a signal. Each has its own, so they are reordered.
    pub(super) delay_ms_max: u64,
    pub(super) are_servers_up: bool,
    /// Pairs of devices between which no media can flow, the lower first.
    pub(super) blocked_paths: BTreeSet<(DeviceId, DeviceId)>,
    /// Users whom the node excludes, and whose own signals it drops.
    pub(super) excluded: BTreeSet<u64>,
    in_flight: Vec<(Millis, DeviceId, OwnedSignal)>,
}

/// Runs a test on many schedules, with one device for each of `users`. The network is bad in all but the first.
pub(super) fn on_bad_networks(users: &[u64], test: impl Fn(&mut World)) {
    for seed in 0..SEEDS {
        println!("seed {seed}");
        let mut world = World::new(users, seed);
        if seed != 0 {
            world.loss_percent = 15;
            world.delay_ms_max = 1_500;
        }
        test(&mut world);
    }
}

impl World {
    pub(super) fn new(users: &[u64], seed: u64) -> Self {
        Self {
            devices: users.iter().map(|&user| Device { user, ..Device::default() }).collect(),
            now: Millis::from_ms(1_000_000),
            rng: fastrand::Rng::with_seed(seed),
            loss_percent: 0,
            delay_ms_max: 0,
            are_servers_up: true,
            blocked_paths: BTreeSet::new(),
            excluded: BTreeSet::new(),
            in_flight: Vec::new(),
        }
    }

    // ---- what users do ----

    fn new_endpoint(&mut self) -> u64 {
        self.rng.u64(2..1 << 52)
    }

    pub(super) fn start(&mut self, device: DeviceId, conversation: u64, video: bool) {
        let endpoint = self.new_endpoint();
        self.devices[device].calls.start(conversation, endpoint, video, self.now);
    }

    pub(super) fn join(&mut self, device: DeviceId, video: bool) {
        let endpoint = self.new_endpoint();
        let Device { user, calls, .. } = &mut self.devices[device];
        calls.join(ROOM, *user, endpoint, video, self.now.as_ms(), self.now);
    }

    /// Waits until a device rings, and answers there.
    pub(super) fn answer(&mut self, device: DeviceId) {
        self.run_until(|world| world.is_ringing(device));
        let endpoint = self.new_endpoint();
        let calls = &mut self.devices[device].calls;
        let incoming = calls.incoming()[0];
        calls.answer(incoming.conversation, incoming.call, endpoint, false, self.now);
    }

    /// Waits until a device rings, and declines there.
    pub(super) fn decline(&mut self, device: DeviceId) {
        self.run_until(|world| world.is_ringing(device));
        let calls = &mut self.devices[device].calls;
        let incoming = calls.incoming()[0];
        calls.decline(incoming.conversation, incoming.call, self.now);
    }

    pub(super) fn hang_up(&mut self, device: DeviceId) {
        self.devices[device].calls.end(EndReason::HungUp, self.now);
    }

    pub(super) fn toggle(&mut self, device: DeviceId, source: Source) {
        self.devices[device].calls.toggle(source);
    }

    /// Device 0 calls device 1, and both wait until they hear each other.
    pub(super) fn connect(&mut self) {
        self.start(0, DIRECT, false);
        self.answer(1);
        self.run_until(|world| world.all_hear_each_other(&[0, 1]));
    }

    /// The tab of a device is replaced by a new one, without a word to anybody.
    pub(super) fn crash(&mut self, device: DeviceId) {
        self.devices[device] = Device { user: self.devices[device].user, ..Device::default() };
    }

    /// The device gets another address, so its connections need an ICE restart.
    pub(super) fn change_address(&mut self, device: DeviceId) {
        self.devices[device].connections.values_mut().for_each(|connection| connection.round = None);
    }

    // ---- what users see ----

    pub(super) fn is_ringing(&self, device: DeviceId) -> bool {
        !self.devices[device].calls.incoming().is_empty()
    }

    pub(super) fn is_in_call(&self, device: DeviceId) -> bool {
        self.devices[device].calls.current().is_some()
    }

    /// The others in the call of a device.
    pub(super) fn statuses(&self, device: DeviceId) -> Vec<(u64, ParticipantStatus)> {
        let participants = self.devices[device].calls.current().map(|call| call.participants(self.now));
        participants.unwrap_or_default().iter().map(|participant| (participant.user, participant.status)).collect()
    }

    /// Whether each of these devices shows exactly the others, and has a connection to each that is up.
    pub(super) fn all_hear_each_other(&self, devices: &[DeviceId]) -> bool {
        devices.iter().all(|&device| {
            let others: Vec<DeviceId> = devices.iter().copied().filter(|&other| other != device).collect();
            let mut expected: Vec<_> =
                others.iter().map(|&other| (self.devices[other].user, ParticipantStatus::Connected)).collect();
            expected.sort_by_key(|&(user, _)| user);
            let up = self.devices[device].connections.values().filter(|connection| connection.is_up);
            let reached: BTreeSet<DeviceId> = up.filter_map(|connection| Some(connection.remote?.0)).collect();
            self.statuses(device) == expected && reached == BTreeSet::from_iter(others)
        })
    }

    // ---- time ----

    pub(super) fn run_for(&mut self, ms: u64) {
        (0..ms / STEP_MS).for_each(|_| self.step());
    }

    /// Runs until the condition holds, and returns the milliseconds that this took.
    #[track_caller]
    pub(super) fn run_until(&mut self, condition: impl Fn(&Self) -> bool) -> u64 {
        let start = self.now;
        while !condition(self) {
            let ended: Vec<_> = self.devices.iter().map(|device| &device.ended).collect();
            assert!(self.now.since(start) < 120_000, "the condition never held; calls ended with {ended:?}");
            self.step();
        }
        self.now.since(start)
    }

    fn step(&mut self) {
        self.now = self.now.after(STEP_MS);
        let now = self.now;
        let due: Vec<_> = self.in_flight.extract_if(.., |(arrival, ..)| *arrival <= now).collect();
        for (_, device, signal) in due {
            self.deliver(device, &signal);
        }
        for device in 0..self.devices.len() {
            self.update_connections(device);
            self.drain(device);
        }
    }

    pub(super) fn deliver(&mut self, device: DeviceId, signal: &OwnedSignal) {
        let Device { user, calls, .. } = &mut self.devices[device];
        calls.handle_signal(signal, *user, signal.conversation == ROOM, self.now);
        self.drain(device);
    }

    /// Carries out all outputs of a device, and checks that it holds no media outside a call.
    fn drain(&mut self, device: DeviceId) {
        loop {
            self.devices[device].calls.handle_timeout(self.now);
            let Some(output) = self.devices[device].calls.poll_output() else { break };
            match output {
                Output::Signal(signal) => self.forward(device, signal),
                Output::FetchRelay => {
                    let relay = self.are_servers_up.then(OwnedRelay::default);
                    self.devices[device].calls.handle_relay(relay, self.now);
                }
                Output::Media(command) => self.perform(device, command),
                Output::Announce { .. } => self.devices[device].announced += 1,
                Output::Outcome { outcome, .. } => self.devices[device].outcomes.push(outcome),
                Output::Ended { reason, .. } => self.devices[device].ended.push(reason),
            }
        }
        let Device { calls, captured, connections, .. } = &self.devices[device];
        assert!(calls.current().is_some() || (captured.is_empty() && connections.is_empty()));
    }

    // ---- the nodes (docs/wire.md, "What a node does") ----

    fn forward(&mut self, from: DeviceId, mut signal: OwnedSignal) {
        let sender = self.devices[from].user;
        self.devices[from].signals_sent += 1;
        if !self.are_servers_up || self.excluded.contains(&sender) {
            return;
        }
        let listed = signal.participants.iter().map(|participant| participant.user);
        let excluded = listed.filter(|user| self.excluded.contains(user)).collect();
        self.devices[from].calls.handle_reply(&signal, Ok(excluded), self.now);
        self.devices[from].endpoints.insert(signal.from_endpoint);

        signal.sender = sender;
        match signal.conversation {
            DIRECT => signal.receiver = if sender == 1 { 2 } else { 1 },
            OTHER_DIRECT => signal.receiver = if sender == 2 { 3 } else { 2 },
            _ => {}
        }
        let has_data = SignalKind::from_number(signal.kind).unwrap().has_data();
        for (index, device) in self.devices.iter().enumerate() {
            let is_receiver = match has_data {
                true => device.user == signal.receiver && device.endpoints.contains(&signal.to_endpoint),
                false => signal.conversation == ROOM || [sender, signal.receiver].contains(&device.user),
            };
            let copies = match self.rng.u32(0..100) {
                _ if !is_receiver || self.excluded.contains(&device.user) => 0,
                chance if chance < self.loss_percent => 0,
                chance if chance < 2 * self.loss_percent => 2,
                _ => 1,
            };
            for _ in 0..copies {
                self.in_flight.push((self.now.after(self.rng.u64(0..=self.delay_ms_max)), index, signal.clone()));
            }
        }
    }

    // ---- the browsers ----

    fn emit(&mut self, device: DeviceId, event: MediaEvent) {
        self.devices[device].calls.handle_media(event, self.now);
    }

    fn perform(&mut self, device: DeviceId, command: MediaCommand) {
        let browser = &mut self.devices[device];
        match command {
            MediaCommand::Capture { .. } if browser.ignores_prompts => {}
            MediaCommand::Capture { source } => match browser.microphone_error.filter(|_| source == Source::Microphone)
            {
                Some(error) => self.emit(device, MediaEvent::CaptureFailed { source, error }),
                None => {
                    browser.captured.insert(source);
                    self.emit(device, MediaEvent::Captured { source });
                }
            },
            MediaCommand::Release { source } => _ = browser.captured.remove(&source),
            MediaCommand::Mute { .. } => {}
            MediaCommand::Connect { connection, .. } => {
                browser.connections.insert(connection, PeerConnection::default());
                browser.connections_created += 1;
            }
            MediaCommand::Offer { connection, round } => self.describe(device, connection, round),
            MediaCommand::ApplyOffer { connection, round, sdp } => {
                if self.apply(device, connection, round, &sdp) {
                    self.describe(device, connection, round);
                }
            }
            MediaCommand::ApplyAnswer { connection, round, sdp } => _ = self.apply(device, connection, round, &sdp),
            MediaCommand::Send { connection, text } => {
                if let Some((other, connection)) = self.live_remote(device, connection) {
                    self.emit(other, MediaEvent::Message { connection, text: text.into() });
                }
            }
            MediaCommand::Close { connection } => self.close(device, connection),
            MediaCommand::Stop => {
                browser.captured.clear();
                let open: Vec<ConnectionId> = browser.connections.keys().copied().collect();
                open.into_iter().for_each(|connection| self.close(device, connection));
            }
        }
    }

    /// Reports a description twice, as a browser does that finds a further candidate. It names its connection.
    fn describe(&mut self, device: DeviceId, connection: ConnectionId, round: u32) {
        for _ in 0..2 {
            let sdp = format!("{device} {}", connection.0).into();
            self.emit(device, MediaEvent::Description { connection, round, sdp });
        }
    }

    /// Applies a description, and returns whether its round is new.
    fn apply(&mut self, device: DeviceId, connection: ConnectionId, round: u32, sdp: &str) -> bool {
        let remote =
            sdp.split_once(' ').and_then(|(other, id)| Some((other.parse().ok()?, ConnectionId(id.parse().ok()?))));
        let known = self.devices[device].connections.get_mut(&connection).expect("the connection is open");
        // A browser cannot move a connection to another peer.
        if remote.is_none() || known.remote.is_some_and(|known| Some(known) != remote) {
            self.emit(device, MediaEvent::Failed { connection });
            return false;
        }
        known.remote = remote;
        known.round.replace(round) != Some(round)
    }

    fn close(&mut self, device: DeviceId, connection: ConnectionId) {
        let remote = self.live_remote(device, connection);
        self.devices[device].connections.remove(&connection);
        if let Some((other, connection)) = remote {
            self.emit(other, MediaEvent::Closed { connection });
        }
    }

    /// The other end of a connection, if both have negotiated the same round and the path between them is open.
    fn live_remote(&self, device: DeviceId, connection: ConnectionId) -> Option<(DeviceId, ConnectionId)> {
        let own = self.devices[device].connections.get(&connection)?;
        let (other, other_id) = own.remote?;
        let theirs = self.devices.get(other)?.connections.get(&other_id)?;
        let is_negotiated =
            theirs.remote == Some((device, connection)) && own.round.is_some() && own.round == theirs.round;
        let is_open = !self.blocked_paths.contains(&(device.min(other), device.max(other)));
        (is_negotiated && is_open).then_some((other, other_id))
    }

    fn update_connections(&mut self, device: DeviceId) {
        let ids: Vec<ConnectionId> = self.devices[device].connections.keys().copied().collect();
        for connection in ids {
            let is_up = self.live_remote(device, connection).is_some();
            let known = self.devices[device].connections.get_mut(&connection).unwrap();
            if std::mem::replace(&mut known.is_up, is_up) == is_up {
                continue;
            }
            if is_up {
                self.emit(device, MediaEvent::Connected { connection });
                self.emit(device, MediaEvent::ChannelOpened { connection });
            } else {
                self.emit(device, MediaEvent::Disconnected { connection });
            }
        }
    }
}
