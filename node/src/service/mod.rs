//! The client service: handles requests and sends replies and events, in the v2 and legacy dialects.
//!
//! One task owns all client sessions. Input batches of the poll thread, outcomes of writes, jobs that have ended, applied
//! changes, other nodes and deadlines wake the task. Each wake-up sends its replies and events as one batch. An idle
//! connection has no task and no timer.
//!
//! Reading order:
//!
//! * [`sessions`]: the table of all connections, which decides the dialect of each.
//! * [`work`]: clients, writes and jobs, shared by both dialects.
//! * [`backend`]: access to the cluster, the state and the password thread.
//! * [`applied`]: the queue by which applied changes reach the sessions.
//! * [`v2`]: the v2 dialect, in SAMIRA/2 and JSON/2, with pipelined requests and pushed events.
//! * [`legacy`]: the dialect of the original system, for legacy clients.
//! * [`policy`]: reads of the policy.
//! * [`rate_limits`]: per-account and per-subnet rate limits.
//! * [`auth::bearer`]: bearer tokens in gRPC calls.
//! * [`auth::passwords`]: Argon2id on a dedicated thread.
//! * [`auth::login_throttle`]: login throttling.
//! * [`maintenance`]: message retention, device expiry, and the purge of deleted rooms.
//! * [`admin`]: administrative commands.
//! * [`webhooks`]: the messages of incoming webhooks.
//! * [`client_clocks`]: the clients' clocks, as a second opinion on those of the servers.
//! * [`downloads`]: the reasons to refuse the download of a backup.
//! * [`stall`]: process stall detection.
//!
//! In both dialects the permissions of a client follow from the account that is logged in on its connection.

pub mod admin;
mod applied;
pub(crate) mod auth;
mod backend;
mod client_clocks;
pub mod downloads;
pub(crate) mod legacy;
mod maintenance;
mod name_keys;
mod policy;
mod rate_limits;
mod sessions;
mod stall;
#[cfg(test)]
mod tests;
pub(crate) mod v2;
pub mod webhooks;
mod work;

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, mem};

use chat_state::effect::Audience;
use chat_state::file::File;
use chat_state::push::Subscription;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::MissedTickBehavior;
use wire::codec::Codec;
use wire::replication::command::{Command, Writer};
use wire::replication::entry::Member;
use wire::replication::rpc::{GossipEvent, NodeReport};
use wire::v2::call::OwnedSignal;

pub use self::applied::{AppliedQueue, applied_queue};
use self::auth::sources::Sources;
pub use self::backend::NodeNames;
use node_base::env::{Clock, Entropy};
use node_base::fairness::rate::Rates;
use node_base::limits::{BOARD_REPORT_INTERVAL, DEVICE_EXPIRY_INTERVAL, FRAMES_PER_PASS};
use node_base::task;
use node_base::tunables::tunables;
use node_consensus::files::replicate::Progress;
use node_consensus::files::ticket::Grant;
use node_consensus::raft::Consensus;
use node_consensus::raft::election::leader::Leadership;
use node_consensus::raft::io::gossip::Received;
use node_consensus::raft::io::propose::{Completion, ProposeError, Ticket};
use node_consensus::raft::io::read::Freshness;
use node_consensus::raft::monitor::alerts;
use node_consensus::raft::monitor::date::Jump;
use node_consensus::trust::chains::Chains;
use node_storage::query_pool::Queries;
use node_storage::tables::usage::Quota;

use self::backend::{Backend, Cluster, Health, MemberHealth, NodeAddress, OpenAlarm};
use self::downloads::{BackupSource, DownloadRefusal};
use self::legacy::Legacy;
use self::sessions::{Session, Sessions};
use self::v2::V2;
use self::work::{Client, SessionTicket};
use crate::cluster_records::{Records, UnreadableRecord};
use crate::connection::bridge::{Answers, CallReplies, ConnId, Event, InputBatch, Origin, Outgoing, Replies, Security};
use crate::network::outbound::Outbound;
use crate::push;
use crate::turn::{Relay, Turn};
use crate::web_identity::Site;
pub use admin::AdminHandle;
pub use auth::login_throttle::Counts as LoginFailureCounts;
use auth::login_throttle::LoginThrottle;
use auth::passwords::Passwords;
pub(crate) use auth::passwords::{hash_password, is_digest, parse_hash};
use rate_limits::RateLimits;

/// Interval between checks for a process stall.
const PROCESS_STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Dependencies and settings of the service, for [`start`].
#[derive(Debug)]
pub struct Parts {
    /// Clock for deadlines, rate limits and expiry.
    pub clock: Clock,
    /// Random bytes for tokens, device ids and salts.
    pub entropy: Entropy,
    /// Cluster that stores every write, and that confirms every read.
    pub consensus: Arc<Consensus>,
    /// Threads that read `state.db`.
    pub queries: Queries,
    /// Queue of replies and events to the poll thread.
    pub replies: Replies,
    /// Queues of replies and events to gRPC calls.
    pub call_replies: CallReplies,
    /// Source of the pin by which clients recognise the cluster.
    pub chains: Arc<Chains>,
    /// Source of the URL for links.
    pub site: watch::Receiver<Arc<Site>>,
    /// Push notifications.
    pub push: Arc<push::Push>,
    /// The TURN relay for calls.
    pub turn: Arc<Turn>,
    /// Settings of the directory and the provider.
    pub records: Arc<Records>,
    /// Client for the provider.
    pub outbound: Arc<Outbound>,
    /// Accounts that have stored as much text as one account may.
    pub quota: Quota,
    /// Names that clients receive in the greeting.
    pub node_names: NodeNames,
    /// Memory that is reserved for the answer before a read begins.
    pub answers: Answers,
    /// Rate limits for requests, writes and sign-ups.
    pub rates: Rates,
    /// Source of the backups that administrators download; `None` unless the operator allows that.
    pub downloads: Option<Arc<dyn BackupSource>>,
}

/// Channels that wake the service.
#[derive(Debug)]
pub struct Inputs {
    /// Frames and other events of client sockets.
    pub batches: mpsc::Receiver<InputBatch>,
    /// Frames and other events of gRPC calls.
    pub called: mpsc::Receiver<InputBatch>,
    /// Outcomes of writes.
    pub completions: mpsc::Receiver<Vec<Completion>>,
    /// Effects of applied entries.
    pub applied: AppliedQueue,
    /// Gossip from other nodes.
    pub gossip_rx: mpsc::Receiver<Received>,
    /// Signals of calls from other nodes.
    pub signal_rx: mpsc::Receiver<OwnedSignal>,
}

/// Starts the service as a task of the running runtime. The task ends when the channel from the transport or from the
/// proposer closes.
///
/// # Errors
/// Fails when the operating system cannot start the password thread.
pub fn start(parts: Parts, inputs: Inputs) -> io::Result<Started> {
    let leadership = parts.consensus.leadership.clone();
    let sources = Arc::new(Sources::new(parts.clock, parts.records, parts.outbound, parts.site.clone()));
    let backend = Backend {
        look_alikes: auth::look_alikes::LookAlikeLogins::default(),
        client_clocks: client_clocks::ClientClocks::default(),
        clock: parts.clock,
        entropy: parts.entropy,
        cluster: RealCluster {
            consensus: parts.consensus,
            chains: parts.chains,
            site: parts.site,
            push: parts.push,
            turn: parts.turn,
            sources,
            downloads: parts.downloads,
        },
        queries: parts.queries,
        passwords: Passwords::start(parts.clock, parts.entropy, tunables().password_cost)?,
        rate_limits: RateLimits::new(parts.rates, parts.clock),
        quota: parts.quota,
        login_throttle: LoginThrottle::new(parts.clock, parts.entropy),
        answers: parts.answers,
        origin: Origin::NODE,
    };
    task::spawn(maintenance::device_expiry::expire_idle_devices(backend.clone()));
    task::spawn(maintenance::retention::enforce_retention(backend.clone()));
    task::spawn(maintenance::purge::purge_deleted(backend.clone()));
    task::spawn(maintenance::sources::follow_sources(backend.clone(), leadership.clone()));
    let legacy_calls = LegacyCalls(legacy::calls::Calls::new(backend.clone()));
    let verifier = Verifier(backend.clone());
    let managed = AdminHandle(backend.clone());
    let webhooks = webhooks::Webhooks(backend.clone());
    let send = move |mut batch: Vec<Outgoing>| {
        batch.extract_if(.., |outgoing| outgoing.conn.is_call()).for_each(|outgoing| parts.call_replies.send(outgoing));
        parts.replies.send(batch);
    };
    let service = Service::new(backend, parts.node_names, inputs.applied.audience.clone(), send);
    Ok(Started { task: task::spawn(service.run(inputs, Some(leadership))), legacy_calls, verifier, managed, webhooks })
}

/// Running service, with its handles for other parts of the node.
#[derive(Debug)]
pub struct Started {
    /// Task of the service; ends when the channel from the transport or from the proposer closes.
    pub task: JoinHandle<()>,
    /// Handler of calls of the legacy gRPC package.
    pub legacy_calls: LegacyCalls,
    /// Backend that verifies the tokens of v2 calls.
    pub verifier: Verifier,
    /// Reports and changes for an operator.
    pub managed: AdminHandle,
    /// Backend of incoming webhooks.
    pub webhooks: webhooks::Webhooks,
}

/// Handler of calls of the legacy gRPC package, over the real cluster.
#[derive(Debug)]
pub struct LegacyCalls(pub(crate) legacy::calls::Calls<RealCluster>);

/// Backend for [`auth::bearer::verify`] on the gRPC thread.
#[derive(Debug)]
pub struct Verifier(pub(crate) Backend<RealCluster>);

/// Cluster that replicates through consensus; tests use another one.
#[derive(Debug, Clone)]
pub(crate) struct RealCluster {
    consensus: Arc<Consensus>,
    chains: Arc<Chains>,
    sources: Arc<Sources>,
    push: Arc<push::Push>,
    turn: Arc<Turn>,
    site: watch::Receiver<Arc<Site>>,
    downloads: Option<Arc<dyn BackupSource>>,
}

impl RealCluster {
    fn address_of(&self, member: Member) -> NodeAddress {
        let leader = self.consensus.leadership.leader_for_clients() == Some(member.id);
        NodeAddress { leader, name: member.name, address: member.address }
    }

    /// The members, each with its entry in `reports`.
    fn members(&self, mut reports: BTreeMap<u64, NodeReport>) -> Vec<MemberHealth> {
        let Consensus { leadership, settings, .. } = &*self.consensus;
        let describe = |(member, is_voter): (Member, bool)| MemberHealth {
            is_voter,
            is_reached: leadership.reaches(member.id),
            release: settings.release_of(member.id),
            report: reports.remove(&member.id),
            node: self.address_of(member),
        };
        leadership.members().into_iter().map(describe).collect()
    }
}

impl Cluster for RealCluster {
    fn submit(&self, command: &Command<'_>, ticket: Ticket, linger: Duration) -> Result<(), ProposeError> {
        self.consensus.proposer.submit(command, ticket, linger)
    }

    async fn barrier(&self) -> Freshness {
        self.consensus.reads.barrier().await
    }

    async fn confirm_leader(&self) -> bool {
        self.consensus.reads.confirm_leader().await
    }

    fn is_on_standby(&self) -> bool {
        self.consensus.leadership.is_on_standby()
    }

    fn has_free_space(&self) -> bool {
        self.consensus.space.has_free_space()
    }

    fn is_alarm_room(&self, room: u64) -> bool {
        self.consensus.alarm_rooms.borrow().get(&room).is_some_and(|alarms| alarms.settings.is_some())
    }

    fn open_alarms(&self) -> Vec<OpenAlarm> {
        let rooms = self.consensus.alarm_rooms.borrow();
        rooms.iter().filter_map(|(&room, alarms)| Some(OpenAlarm { room, number: alarms.open()?.number })).collect()
    }

    fn made(&self, by: Writer) -> bool {
        self.consensus.proposer.made(by)
    }

    fn may_be_alive(&self, process: Writer) -> bool {
        if process.device == self.consensus.leadership.node() {
            self.made(process)
        } else {
            self.consensus.leadership.reaches(process.device)
        }
    }

    fn now_ms(&self) -> u64 {
        self.consensus.clocks.now_ms()
    }

    async fn expiry_ms(&self) -> Option<u64> {
        self.consensus.date.expiry_ms().await
    }

    fn jump(&self) -> Option<Jump> {
        self.consensus.date.jump()
    }

    fn nodes(&self) -> Vec<NodeAddress> {
        self.consensus.leadership.members().into_iter().map(|(member, _)| self.address_of(member)).collect()
    }

    async fn health(&self, examine: bool) -> Health {
        let Consensus { leadership, space, alerts, forks, date, files, .. } = &*self.consensus;
        let own_report = alerts.own_report(examine);
        let (others, mut reports, lost_files) = tokio::join!(
            alerts.of_others(leadership),
            alerts::reports_of_others(leadership, examine),
            files.loss_alert()
        );
        reports.extend(own_report.map(|report| (leadership.node(), report)));
        let no_backups = alerts::no_backups_warning(leadership, &reports).filter(|_| !self.consensus.is_trial());
        let members = self.members(reports);
        let jump = date.jump();

        let quorum = leadership.quorum();
        let consequence = match quorum.reached.cmp(&quorum.needed) {
            Ordering::Less => ". Nobody can send",
            Ordering::Equal => ". If another server fails, nobody can send",
            Ordering::Greater => "",
        };
        let is_down = |id| !leadership.reaches(id) && leadership.other_release(id).is_none();
        let down = leadership.members().into_iter().filter(|(member, _)| is_down(member.id));
        let down = down
            .map(|(member, _)| format!("Server {} is down. Start it again, or replace it{consequence}", member.name));
        let full = (!space.has_free_space()).then(|| "Nobody can send, because the disks are full".to_owned());
        let warnings = (down.chain(full).chain(forks.forks().into_iter().map(|fork| fork.warning())))
            .chain(leadership.release_split().map(|split| split.warning()))
            .chain(jump.as_ref().map(Jump::warning))
            .chain(alerts.own())
            .chain(others)
            .chain(lost_files)
            .chain(no_backups)
            .chain(quorum.warning().filter(|_| quorum.reached == quorum.voters))
            .chain(leadership.slow_disks())
            .chain(leadership.slow_links());
        Health { warnings: warnings.collect(), members, jump, allows_download: self.downloads.is_some() }
    }

    async fn backup_url(&self, device: u64) -> Result<String, DownloadRefusal> {
        self.downloads.as_ref().ok_or(DownloadRefusal::Off)?.check().await?;
        Ok(self.consensus.files.tickets.backup_url(device))
    }

    fn pin(&self) -> watch::Receiver<String> {
        self.chains.announced_pin()
    }

    fn link_parts(&self) -> (String, String) {
        let site = self.site.borrow().clone();
        let path = if site.trust_url.is_some() { "/trust" } else { "" };
        let query = site.shared_address.as_ref().map(|address| format!("?nodes={address}")).unwrap_or_default();
        (format!("{}{path}{query}", site.url), self.chains.pin().map(|pin| pin.to_string()).unwrap_or_default())
    }

    fn send_gossip(&self, gossip: Vec<GossipEvent>) {
        self.consensus.gossip.send(gossip);
    }

    fn forward_signal(&self, signal: &OwnedSignal) {
        self.consensus.signals.send(signal);
    }

    fn relay(&self) -> Option<Relay> {
        self.turn.relay().ok().flatten()
    }

    async fn file_progress(&self, file: File) -> Progress {
        self.consensus.files.progress(file).await
    }

    fn sources(&self) -> Option<&Sources> {
        Some(&self.sources)
    }

    fn push_settings(&self) -> Result<push::Settings, UnreadableRecord> {
        self.push.settings()
    }

    async fn send_test_push(&self, to: &Subscription) -> Result<(), push::TestError> {
        self.push.send_test(to).await
    }

    fn file_url(&self, grant: Grant) -> String {
        self.consensus.files.tickets.url(grant)
    }
}

/// All sessions, and the state that each dialect keeps for its own.
struct Service<C, S> {
    backend: Backend<C>,
    sessions: Sessions,
    legacy: Legacy<C>,
    v2: V2<C>,
    send: S,
}

impl<C: Cluster, S: Fn(Vec<Outgoing>) + Send> Service<C, S> {
    fn new(backend: Backend<C>, node_names: NodeNames, audience: Audience, send: S) -> Self {
        Service {
            sessions: Sessions::new(backend.clock),
            legacy: Legacy::new(backend.clone()),
            v2: V2::new(backend.clone(), node_names, audience),
            backend,
            send,
        }
    }

    async fn run(mut self, inputs: Inputs, mut leadership: Option<Leadership>) {
        let Inputs { mut batches, mut called, mut completions, applied, mut gossip_rx, mut signal_rx } = inputs;
        let AppliedQueue { mut queue, gap, .. } = applied;
        let mut pin = self.backend.cluster.pin();
        let mut ticks = tokio::time::interval(PROCESS_STALL_CHECK_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let first_report = self.backend.clock.now() + DEVICE_EXPIRY_INTERVAL;
        let mut device_expiry = tokio::time::interval_at(first_report, DEVICE_EXPIRY_INTERVAL);
        let mut board_reports = tokio::time::interval(BOARD_REPORT_INTERVAL);
        board_reports.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut unreachable = maintenance::unreachable::Checks::default();
        loop {
            let deadline = self.v2.deadline();
            let clock = self.backend.clock;
            let mut was_long = false;
            tokio::select! {
                // Completed writes come first, because they free capacity for new ones.
                biased;
                completed = completions.recv() => match completed {
                    Some(completed) => completed.into_iter().for_each(|one| self.written(one)),
                    None => return,
                },
                Some(applied) = queue.recv() => {
                    self.v2.applied(&mut self.sessions, applied);
                    while let Ok(more) = queue.try_recv() {
                        self.v2.applied(&mut self.sessions, more);
                    }
                }
                () = gap.take() => self.v2.missed(&mut self.sessions, |_| true),
                Some((done, held)) = self.legacy.work.next_ended() => self.legacy.job_done(&mut self.sessions, done, held),
                Some((done, held)) = self.v2.work.next_ended() => self.v2.job_done(&mut self.sessions, done, held),
                () = changed(&mut leadership) => self.v2.cluster_changed(&mut self.sessions),
                Ok(()) = pin.changed() => self.v2.cluster_changed(&mut self.sessions),
                () = until(deadline, clock) => self.v2.due(&mut self.sessions, clock.monotonic()),
                _ = device_expiry.tick() => self.backend.note_uses(self.sessions.devices().into_iter().collect()),
                _ = board_reports.tick() => self.backend.note_uses(self.sessions.boards().into_iter().collect()),
                _ = ticks.tick() => {
                    self.v2.note_time(clock.monotonic());
                    self.backend.report_refusals();
                    if leadership.as_ref().is_some_and(|known| known.leader_for_clients() == Some(known.node())) {
                        unreachable.poll(&self.backend, || self.v2.online_users());
                    }
                    if self.backend.cluster.is_on_standby() {
                        self.send_clients_away();
                    }
                }
                batch = batches.recv() => match batch {
                    Some(batch) => {
                        was_long = batch.events.len() >= FRAMES_PER_PASS;
                        self.handle_batch(batch);
                    }
                    None => return,
                },
                Some(batch) = called.recv() => {
                    self.handle_batch(batch);
                    while let Ok(more) = called.try_recv() {
                        self.handle_batch(more);
                    }
                }
                Some((node, gossip)) = gossip_rx.recv() => {
                    self.v2.handle_gossip(&mut self.sessions, node, &gossip);
                    self.backend.login_throttle.handle_gossip(&gossip);
                }
                Some(signal) = signal_rx.recv() => {
                    self.v2.push_signal(&mut self.sessions, &signal);
                    while let Ok(more) = signal_rx.try_recv() {
                        self.v2.push_signal(&mut self.sessions, &more);
                    }
                }
            }
            let mut gossip = self.v2.take_gossip(&mut self.sessions);
            gossip.extend(self.backend.login_throttle.take_gossip());
            if !gossip.is_empty() {
                self.backend.cluster.send_gossip(gossip);
            }
            let mut batch = mem::take(&mut self.legacy.work.out);
            batch.append(&mut self.v2.work.out);
            (self.send)(batch);
            if was_long {
                // The cluster's tasks share this thread, and other people's writes wait for them.
                tokio::task::yield_now().await;
            }
        }
    }

    fn handle_batch(&mut self, batch: InputBatch) {
        let InputBatch { mut bytes, events, untaken } = batch;
        self.v2.note_time(self.backend.clock.monotonic());
        // A client that has already ended its connection does not wait for the answers to its last frames.
        let left: BTreeSet<ConnId> = events.iter().filter_map(Event::end_of).collect();
        for event in events {
            match event {
                Event::Opened { conn, codec, secure, asks_for_v2, peer } => {
                    let client = Client::new(conn, Origin::of_socket(conn, peer.ip()), codec);
                    self.sessions.open(client, secure != Security::Plain, asks_for_v2);
                }
                Event::Called { conn, origin, secure, who, options } => {
                    let client = Client::new(conn, origin, Codec::Samira2);
                    self.sessions.add_call(self.v2.called(client, secure != Security::Plain, who, options));
                }
                Event::SerialOpened { conn, origin, device } => {
                    self.sessions.add_call(self.v2.on_serial_link(Client::new(conn, origin, Codec::Samira2), device));
                }
                Event::Frame { conn, range } => {
                    let frame = &mut bytes[range];
                    match self.sessions.decided(conn, Some(frame)) {
                        Some(Session::Legacy(session)) => self.legacy.frame(session, frame),
                        Some(Session::V2(session)) => self.v2.frame(session, frame, left.contains(&conn)),
                        Some(Session::Undecided(_)) | None => {}
                    }
                }
                Event::Malformed { conn, error } => match self.sessions.decided(conn, None) {
                    Some(Session::Legacy(session)) => self.legacy.malformed(session, error),
                    Some(Session::V2(session)) => self.v2.malformed(session, error),
                    Some(Session::Undecided(_)) | None => {}
                },
                Event::Ended { conn } => self.sessions.ended(conn),
                Event::Closed { conn } => match self.sessions.remove(conn) {
                    Some(Session::Legacy(session)) => self.legacy.closed(&session),
                    Some(Session::V2(mut session)) => self.v2.closed(&mut session),
                    Some(Session::Undecided(_)) | None => {}
                },
            }
        }
        drop(untaken);
        // The frames may have held a password. Without `black_box` the compiler would remove the overwriting, because
        // nothing reads the bytes again.
        bytes.fill(0);
        std::hint::black_box(&bytes);
    }

    /// Ends the sessions that began before this node went on standby. Later ones end after their greeting.
    fn send_clients_away(&mut self) {
        for session in self.sessions.all_v2() {
            self.v2.send_away(session);
        }
        for session in self.sessions.all_legacy() {
            self.legacy.send_away(session);
        }
    }

    fn written(&mut self, Completion { ticket, result }: Completion) {
        match SessionTicket::from_number(ticket) {
            SessionTicket::Legacy(write) => self.legacy.written(&mut self.sessions, write, &result),
            SessionTicket::V2(write) => self.v2.written(&mut self.sessions, write, &result),
        }
    }
}

/// Returns when the leader or the members have changed. Without a cluster (`None`) the future never ends.
async fn changed(leadership: &mut Option<Leadership>) {
    match leadership {
        Some(leadership) => leadership.changed().await,
        None => std::future::pending().await,
    }
}

/// Returns at `deadline`. Without a deadline the future never ends.
async fn until(deadline: Option<Instant>, clock: Clock) {
    match deadline {
        Some(at) => tokio::time::sleep(at.saturating_duration_since(clock.monotonic())).await,
        None => std::future::pending().await,
    }
}
