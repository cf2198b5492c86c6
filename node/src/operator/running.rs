//! A running node's implementation of the admin and monitoring interfaces, and its start-up banner.

mod health;
mod unlisted;

use std::io::IsTerminal as _;
use std::net::SocketAddr;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use admin_cli::Link;
use admin_cli::time::Time;
use chat_state::features::ForgetFiles;
use chat_state::op::EncodedOp;
use chat_state::state::Lookup as _;
use node_base::env::Clock;
use node_base::limits::{JOIN_CODE_LIFETIME, JOIN_CODE_LIFETIME_MAX};
use node_base::program::NODE;
use node_base::tunables::cluster_version;
use node_consensus::cluster::addresses::interfaces;
use node_consensus::cluster::identity::{DataDir, Identity};
use node_consensus::files::census::{Census, NOT_COUNTED};
use node_consensus::raft::Consensus;
use node_consensus::raft::membership::ca_rotation::Rotation;
use node_consensus::raft::membership::removal::{Removal, RemovedMember};
use node_consensus::raft::monitor::date::Jump;
use node_consensus::raft::monitor::distance;
use node_consensus::raft::monitor::forks::Fork;
use node_consensus::trust::chains::Chains;
use node_consensus::trust::fingerprint::Pin;
use node_storage::query::QueryError;
use node_storage::query_pool::Queries;
use node_storage::{OpenFiles, free_space};
use tower::BoxError;
use wire::limits::LINK_ADDRESSES_MAX;
use wire::replication::command::CaStage;
use wire::replication::entry::Member;
use wire::replication::op::Auth;
use wire::v2::admin::Setting;

use super::admin::{
    Administration, Answer, Barrier, DISK_HANGS, Examined, FormerMember, Logged, LoggedOut, MemberRemoved,
    MemberStatus, Members, NewCode, Readiness, Reloaded, Request, Rotated, Status, Unreadable, WriteChecked,
};
use super::banner::{Banner, client_link};
use super::checks::Checks;
use super::metrics::{self, Measured};
use super::monitoring::{Condition, Monitored};
use super::notice::{Notice, say};
use super::passphrase::Shown;
use crate::backup::passphrase::keeper::Keeper;
use crate::backup::schedule::Schedule;
use crate::cluster_records::Records;
use crate::config::args::{LogFormat, Signup};
use crate::config::listed::{self, changed};
use crate::config::resolved::Config;
use crate::network::listen;
use crate::operator::logging::{self, FilterError};
use crate::os::{systemd, terminal};
use crate::push::Push;
use crate::service::AdminHandle;
use crate::service::admin::Operator;
use crate::service::admin::protocol::{Action, Secret};
use crate::transport::Stats;
use crate::turn::Turn;
use crate::web_identity::{self, CertificateError, LeafFault, Web};

/// Time after the start for links to all members, before a node prints how many servers the cluster can lose.
const STARTUP_LINKS_TIMEOUT: Duration = Duration::from_secs(1);

/// Time for which the status reports that a server of another cluster has dialled this one. It would dial twice a second.
const OTHER_CLUSTER_WARNED: Duration = Duration::from_secs(10);

/// A running node, as its operator sees it.
pub struct RunningNode {
    pub(crate) clock: Clock,
    pub(crate) consensus: Arc<Consensus>,
    pub(crate) queries: Queries,
    pub(crate) stats: Stats,
    pub(crate) data: Arc<DataDir>,
    pub(crate) open_files: OpenFiles,
    pub(crate) identity: Arc<Identity>,
    pub(crate) log: LogFormat,
    /// Settings in force.
    pub(crate) config: Mutex<Config>,
    /// The service, for counts and changes.
    pub(crate) managed: AdminHandle,
    pub(crate) chains: Arc<Chains>,
    pub(crate) records: Arc<Records>,
    pub(crate) push: Arc<Push>,
    pub(crate) turn: Arc<Turn>,
    pub(crate) web: Arc<Web>,
    /// Scheduled backups, if they are configured.
    pub(crate) schedule: Option<Schedule>,
    pub(crate) passphrase: Arc<Keeper>,
    /// Address for monitoring over HTTP, if it is served.
    pub(crate) admin_http: Option<SocketAddr>,
    /// Whether the node is stopping.
    pub(crate) leaving: AtomicBool,
    /// The checks of `node doctor` that administrators have asked for.
    pub(crate) checks: Checks,
}

/// Why a node cannot report its [`Status`].
#[derive(Debug, thiserror::Error)]
pub enum StatusError {
    /// The node has no certificate chain from which to take the pin of the cluster CA.
    #[error("this server has no certificate")]
    NoCertificate,
    /// The state database cannot be read.
    #[error(transparent)]
    Query(#[from] QueryError),
}

/// Reasons for which this file refuses a request. The errors of lower layers are passed on unchanged.
#[derive(Debug, thiserror::Error)]
enum RequestError {
    #[error("{NOT_COUNTED}")]
    FilesNotCounted,
    #[error("nothing was changed: a server does not answer, and may have the files. Start or remove it")]
    FilesMayExist,
    #[error("a join code can be valid from 1s to {}", Time(JOIN_CODE_LIFETIME_MAX))]
    JoinCodeLifetime,
    #[error("invalid pin")]
    InvalidPin,
}

/// Why a reload of the configuration was refused as a whole.
#[derive(Debug, thiserror::Error)]
enum ReloadError {
    #[error("no setting was changed: {0}")]
    Config(#[source] BoxError),
    #[error("no setting was changed: {0}")]
    CertificateFiles(CertificateError),
    #[error("no setting was changed: {0}")]
    CertificateRefused(LeafFault),
}

impl Administration for RunningNode {
    async fn handle(&self, request: Request) -> Result<Answer, BoxError> {
        let accounts = &self.managed.0;
        Ok(match request {
            Request::Status => Answer::new(self.status().await?),
            Request::Readiness => {
                let conditions = self.readiness().await.into_iter().filter(|condition| !condition.is_waived);
                let failures = conditions.filter_map(|condition| condition.failure);
                Answer::new(Readiness { failures: failures.collect() })
            }
            Request::JoinCode { valid_s } => Answer::new(self.new_code(valid_s.map(Duration::from_secs)).await?),
            Request::Members => Answer::new(self.members()),
            Request::Examine => Answer::new(self.examine().await),
            Request::CheckWrite => Answer::new(self.check_write().await?),
            Request::RotateCa { finish, replaces } => Answer::new(self.rotate_ca(finish, replaces).await?),
            Request::Web => Answer::new(self.web.status()),
            Request::Push { change } => Answer::new(self.push.manage(change).await?),
            Request::CheckPush => Answer::new(Examined { faults: self.push.check_access().await, advice: Vec::new() }),
            Request::Turn { change } => Answer::new(self.turn.manage(change).await?),
            Request::CheckTurn => Answer::new(self.turn.check(self.consensus.clocks.now_ms()).await),
            Request::RotateWeb => Answer::new(self.web.rotate().await?),
            Request::ChangeWeb { change, confirm } => Answer::new(self.web.change(change, confirm).await?),
            Request::Log { filter } => Answer::new(set_log_filter(filter)?),
            Request::Reload => Answer::new(self.reload().await?),
            Request::Barrier => Answer::new(Barrier { is_current: self.consensus.is_current().await }),
            Request::DiskReserve => Answer::new(self.consensus.space.disk().reserve()),
            Request::PassphraseFile => Answer::new(self.passphrase.file_in_use().await),
            Request::ShowPassphrase => Answer::new(Shown::from(self.passphrase.show().await?)),
            Request::ChangePassphrase { chosen } => {
                Answer::new(self.change_passphrase(chosen.map(|chosen| chosen.0)).await?)
            }
            Request::Manage(action) => Answer::new(self.manage(action).await?),
            Request::Import { batch } => Answer::new(accounts.import(&batch.0).await?),
            Request::ReserveForDirectory { user, key } => {
                Answer::new(accounts.reserve_for_directory(user, &key).await?)
            }
            Request::LogoutAll { confirm } => Answer::new(LoggedOut { devices: accounts.log_out_all(confirm).await? }),
            Request::RemoveMember { member, now } => {
                let removal = if now { Removal::Now } else { Removal::Safe };
                Answer::new(self.remove(&member, removal).await?)
            }
            Request::FilesWithout { member } => {
                let member = self.consensus.find_member(&member)?;
                Answer::new(self.census(Some(member.id)).await?)
            }
            Request::RescanFiles => {
                self.consensus.files.rescan();
                Answer::new(self.census(None).await?)
            }
            Request::ForgetFiles { files } => Answer::new(self.forget_files(files).await?),
            Request::UnreadableRecords => {
                Answer::new(self.records.unreadable().into_iter().map(Unreadable::from).collect::<Vec<_>>())
            }
            Request::DiscardRecord { record, revision } => {
                self.records.discard(record, revision).await?;
                Answer::new(())
            }
        })
    }
}

fn set_log_filter(filter: String) -> Result<Logged, FilterError> {
    logging::choose(&filter)?;
    tracing::warn!(filter, "log filter changed until the next restart");
    Ok(Logged { filter })
}

impl RunningNode {
    async fn status(&self) -> Result<Status, StatusError> {
        let source_warnings = self.managed.source_warnings().await;
        let leadership = &self.consensus.leadership;
        let (role, term) = leadership.role();
        let leader = leadership.leader();
        let known = leadership.members();
        let members = self.member_list();
        let pin = self.pin()?;
        // The status must stay available while the disk hangs, so that the operator can diagnose it.
        let is_published = self.consensus.apply.publish().await;
        let disk = if is_published { self.open_files.warnings(self.data.path()) } else { vec![DISK_HANGS.to_owned()] };
        let state = self.queries.without_commit_wait().run(|reader| reader.state_hash()).await;
        let (hash_at, hash) = state?;
        let needs_administrator = self.needs_administrator().await;
        let settings_warnings = self.settings_warnings().await;
        let faults = members.iter().filter_map(MemberStatus::warning).collect::<Vec<_>>();
        let census = self.census(None).await;
        let mut file_warnings = census.as_ref().map_or_else(|error| vec![error.to_string()], Census::warnings);
        file_warnings
            .extend(census.iter().filter(|_| !self.consensus.files.has_caught_up()).find_map(Census::missing_here));
        if leadership.awaits_upgrade() {
            // The servers of the other release have their copies, but cannot be asked.
            file_warnings.clear();
        }
        // The log is read after the state, which is therefore never shown ahead of the log.
        let indexes = self.consensus.indexes();
        let forks = self.consensus.forks.forks();
        let upgrade = leadership.release_split().map(|split| split.warning());
        Ok(Status {
            name: self.identity.name.clone(),
            role: role.to_owned(),
            term,
            leader: leader
                .and_then(|id| known.iter().find(|(member, _)| member.id == id))
                .map(|(member, _)| member.name.clone()),
            last_log: indexes.last_log,
            committed: indexes.committed,
            // Index and hash are read together, because nodes compare them as a pair.
            applied: hash_at.map(|id| id.index),
            state_hash: data_encoding::HEXLOWER.encode(&hash),
            state_hash_at: hash_at.map(|id| id.index),
            members,
            clients: self.stats.clients(),
            passwords: self.managed.login_failures(),
            clients_refused: self.stats.refused(),
            clients_displaced: self.stats.displaced(),
            log_lines_dropped: terminal::lines_dropped(),
            client_link: client_link(&self.client_address(), &pin.to_string()),
            web_url: self.web.site().borrow().url.clone(),
            address: self.consensus.address(),
            node_id: format!("{:016x}", self.identity.node),
            cluster: self.identity.cluster_name.clone(),
            cluster_id: self.identity.cluster_id.clone(),
            data_dir: self.data.path().to_owned(),
            waiting_for: self
                .consensus
                .rollback_guard
                .waits_for()
                .or_else(|| leader.is_none().then(|| leadership.waiting_for())),
            disks_full: !self.consensus.space.has_free_space(),
            cluster_version: cluster_version(),
            needs_administrator,
            rotates_ca: self.ca_rotation_warning().is_some(),
            upgrade: upgrade.clone(),
            files: census.ok(),
            backups: self.schedule.as_ref().map(Schedule::status),
            admin_http: self.admin_http,
            warnings: leadership
                .slow_links()
                .into_iter()
                .chain(leadership.slow_disks())
                .chain(self.clock.warning())
                .chain(self.consensus.date.jump().as_ref().map(Jump::warning))
                .chain(self.managed.clock_warning())
                .chain(self.unlisted_warning())
                .chain(distance::warning(leadership))
                .chain(faults)
                .chain(forks.iter().map(Fork::warning))
                .chain(disk)
                .chain(file_warnings)
                .chain(self.consensus.space.warnings(leadership))
                .chain(upgrade)
                .chain(self.ca_rotation_warning())
                .chain(self.records.unreadable().iter().map(ToString::to_string))
                .chain(self.web.warnings())
                .chain(self.push.warnings())
                .chain(self.turn.warning())
                .chain(source_warnings)
                .chain(settings_warnings)
                .chain(self.schedule.as_ref().and_then(|schedule| schedule.status().warning()))
                .chain(self.schedule.as_ref().and_then(Schedule::passphrase_warning))
                .chain(self.passphrase.warning())
                .chain(self.other_cluster_warning())
                .collect(),
            forks,
            leader_id: leader.map(|id| format!("{id:016x}")),
            quorum: leadership.quorum().into(),
        })
    }

    async fn census(&self, leaving: Option<u64>) -> Result<Census, RequestError> {
        self.consensus.files.census(leaving).await.ok_or(RequestError::FilesNotCounted)
    }

    async fn forget_files(&self, mut files: Vec<u64>) -> Result<Census, BoxError> {
        let census = self.census(None).await?;
        if census.members_unknown > 0 {
            return Err(RequestError::FilesMayExist.into());
        }
        files.retain(|file| census.unavailable_file_ids.contains(file));
        let count = files.len();
        let op = EncodedOp::new(&ForgetFiles { files });
        self.consensus.proposer.propose(&op.command(Auth::Operator)).await?;
        tracing::warn!(count, "an operator has given up files that no server has");
        self.consensus.is_current().await;
        Ok(self.census(None).await?)
    }

    async fn change_passphrase(&self, chosen: Option<String>) -> Result<(), BoxError> {
        self.passphrase.change(chosen).await?;
        // The operator now keeps a passphrase that opens no backup yet.
        if let Some(schedule) = &self.schedule {
            schedule.request();
        }
        Ok(())
    }

    fn other_cluster_warning(&self) -> Option<String> {
        let dialled = self.chains.dialled_as().borrow().clone()?;
        (self.clock.now() - dialled.at < OTHER_CLUSTER_WARNED).then(|| {
            format!(
                "servers of the cluster {} are looking for one of theirs at this address. If this machine was that server, \
                 it runs with the wrong data directory",
                dialled.cluster_id
            )
        })
    }

    /// Whether the cluster has no administrator. It answers without a majority and while the disk hangs.
    async fn needs_administrator(&self) -> bool {
        let admins = self.queries.without_commit_wait().run(|reader| reader.admins()).await;
        admins.is_ok_and(|admins| admins.is_empty())
    }

    /// Warnings about flags that differ between the nodes, or from the policy.
    async fn settings_warnings(&self) -> Vec<String> {
        let mut warnings = self.consensus.settings.warnings();
        let flags = self.config.lock().unwrap_or_else(PoisonError::into_inner).policy;
        for (setting, flag) in flags {
            if let Some(flag) = flag
                && let Ok(Some(value)) =
                    self.queries.without_commit_wait().run(move |reader| reader.policy(setting)).await
                && value != flag
            {
                let name = setting.name();
                let flag = setting.display(flag);
                let value = setting.display(value);
                warnings.push(format!("--{name} {flag} is ignored, because the policy has {value}. Remove it, or run `{NODE} policy set {name} {flag}`"));
            }
        }
        warnings
    }

    fn operator(&self) -> Result<Operator<'_>, StatusError> {
        let own = self.consensus.address();
        let members = self.consensus.leadership.members();
        let site = self.web.site().borrow().clone();
        let page = site.trust_url.clone().unwrap_or_else(|| format!("{}/", site.url));
        // Other clients may not resolve a `.local` name, and cannot use a proxy.
        let query = if site.shared_address.is_some() || site.url.ends_with(&format!("//{own}")) {
            String::new()
        } else {
            let others = members.into_iter().filter(|(member, is_voter)| *is_voter && member.id != self.identity.node);
            let all = [own].into_iter().chain(others.map(|(member, _)| member.address));
            format!("?nodes={}", all.take(LINK_ADDRESSES_MAX).collect::<Vec<_>>().join(","))
        };
        Ok(self.managed.operator(format!("{page}{query}#{}", self.pin()?)))
    }

    async fn manage(&self, action: Action) -> Result<serde_json::Value, BoxError> {
        Ok(self.operator()?.handle(action).await?)
    }

    /// Sets up a cluster that this node has bootstrapped and that has never had an account. The state decides, so a
    /// start that crashed before it printed the link is followed by one that makes a new link.
    async fn first_run(&self) -> Option<Link> {
        self.web.wait_for_ca().await;
        // Before the first account, after which the cluster no longer counts as new.
        if let Err(error) = self.passphrase.merge().await {
            tracing::debug!(%error, "the recovery passphrase is not merged yet");
        }
        let Config { first_run: is_on, admin_password_file, .. } =
            self.config.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if !is_on || !self.identity.bootstrapped {
            return None;
        }
        // The other servers join at this moment, which may fail a write.
        for _ in 0..3 {
            match self.operator().ok()?.first_run(admin_password_file.as_deref()).await {
                Ok(link) => return link,
                Err(error) => tracing::warn!(%error, "cannot prepare the first administrator"),
            }
            self.consensus.is_current().await;
        }
        None
    }

    /// Commits a new join code. `valid` is its lifetime, if that is not the default.
    async fn new_code(&self, valid: Option<Duration>) -> Result<NewCode, BoxError> {
        let valid = valid.unwrap_or(JOIN_CODE_LIFETIME);
        if !(Duration::from_secs(1)..=JOIN_CODE_LIFETIME_MAX).contains(&valid) {
            return Err(RequestError::JoinCodeLifetime.into());
        }
        let code = self.consensus.join_codes.issue(valid).await?;
        Ok(NewCode { code, expires_in_s: valid.as_secs(), peers: self.consensus.address() })
    }

    fn members(&self) -> Members {
        let roster = self.consensus.roster();
        let former = roster.removed.iter().filter(|(id, _)| roster.completed_removal(**id).is_some());
        Members {
            leader: self.consensus.leadership.leader().map(|leader| format!("{leader:016x}")),
            members: self.member_list(),
            removed: former
                .map(|(id, node)| FormerMember {
                    id: format!("{id:016x}"),
                    name: node.name.clone(),
                    by: node.by.clone(),
                    time_ms: node.time_ms,
                })
                .collect(),
            quorum: self.consensus.leadership.quorum().into(),
        }
    }

    async fn check_write(&self) -> Result<WriteChecked, BoxError> {
        let behind = self.consensus.check_write().await?;
        Ok(WriteChecked { behind: behind.iter().map(|id| format!("{id:016x}")).collect() })
    }

    async fn rotate_ca(&self, finish: bool, replaces: Option<String>) -> Result<Rotated, BoxError> {
        let replaces = replaces.map(|pin| pin.parse::<Pin>().map_err(|_| RequestError::InvalidPin)).transpose()?;
        let rotation = match finish {
            true => {
                self.records.wait_until_resealed().await?;
                Rotation::Adopted(self.consensus.retire_ca().await?)
            }
            false => self.consensus.rotate_ca(replaces).await?,
        };
        let (pin, waits_for) = match rotation {
            Rotation::Adopted(pin) => (pin, None),
            Rotation::Waits { replaces, what } => (replaces, Some(what)),
        };
        let client_link = client_link(&self.client_address(), &pin.to_string());
        Ok(Rotated { pin: pin.to_string(), client_link, finished: finish, waits_for })
    }

    async fn reload(&self) -> Result<Reloaded, ReloadError> {
        let new = Config::read_again().map_err(|error| ReloadError::Config(error.into()))?;
        let taken = self.config.lock().unwrap_or_else(PoisonError::into_inner).with_reloadable(&new);
        let web = web_identity::Settings::load(&taken.web).map_err(ReloadError::CertificateFiles)?;
        self.web.check(&web).map_err(ReloadError::CertificateRefused)?;
        let reloaded = {
            let mut config = self.config.lock().unwrap_or_else(PoisonError::into_inner);
            let mut taken_over = changed(&config, &taken);
            let needs_restart = changed(&taken, &new);
            if self.web.reload(web) && config.web.certificate == taken.web.certificate {
                taken_over.push(listed::Setting { name: "web-cert".into(), value: "a new certificate".into() });
            }
            self.managed.set_rates(taken.rates);
            self.consensus.space.set_reserve(taken.disk_reserve);
            *config = taken;
            Reloaded { taken_over, needs_restart, ..Reloaded::default() }
        };
        tracing::info!(settings = reloaded.taken_over.len(), "configuration reloaded");
        Ok(Reloaded { warnings: [self.settings_warnings().await, self.web.warnings()].concat(), ..reloaded })
    }

    async fn remove(&self, member: &str, how: Removal) -> Result<MemberRemoved, BoxError> {
        let RemovedMember { member, voters } = self.consensus.remove(member, &self.identity.name, how).await?;
        let itself = member.id == self.identity.node;
        Ok(MemberRemoved { name: member.name, id: format!("{:016x}", member.id), voters, itself })
    }
}

impl Monitored for RunningNode {
    type Error = StatusError;

    async fn readiness(&self) -> Vec<Condition> {
        let leadership = &self.consensus.leadership;
        let condition = Condition::new;
        let no_leader = (!self.consensus.is_current().await).then(|| leadership.waiting_for());
        // An orchestrator upgrades the next server only when this one is ready.
        let needs_next_upgrade = leadership.release_split().is_some_and(|split| split.needs_next_upgrade());
        let copying = || (!leadership.votes()).then(|| "this server is catching up".to_owned());
        let waits = self.consensus.rollback_guard.waits_for().or_else(copying);
        let files = if no_leader.is_none() { self.consensus.files.check_caught_up().await.err() } else { None };
        let full = (!self.consensus.space.has_free_space() || leadership.is_paused())
            .then(|| self.consensus.space.warnings(leadership).join("; "));
        let leaving = self.leaving.load(Relaxed).then(|| "this server is stopping".to_owned());
        let forks = &self.consensus.forks;
        let fork = forks.forks().first().filter(|_| forks.is_on_smaller_side()).map(Fork::warning);
        vec![
            Condition { is_waived: needs_next_upgrade, ..condition("majority", no_leader) },
            condition("history", fork),
            Condition { is_waived: needs_next_upgrade, ..condition("vote", waits) },
            condition("files", files.map(|error| error.to_string())),
            condition("disk", full),
            condition("members", self.restart_hazard()),
            condition("stay", leaving),
        ]
    }

    async fn metrics(&self) -> Result<String, StatusError> {
        let measured = Measured {
            push: self.push.counts(),
            writes: self.consensus.proposer.times().clone(),
            fsyncs: self.consensus.fsync_times(),
            buffered_bytes: self.stats.buffered_bytes(),
            disk: free_space::disk(self.data.path()),
            has_free_space: self.consensus.space.has_free_space() && !self.consensus.leadership.is_paused(),
        };
        Ok(metrics::text(&self.status().await?, &measured))
    }
}

impl RunningNode {
    fn member_list(&self) -> Vec<MemberStatus> {
        let leadership = &self.consensus.leadership;
        let status = |(member, voter): (Member, bool)| {
            let unreached_for = leadership.unreached_for(member.id);
            let ahead_ms = self.consensus.clocks.ahead_ms(member.id);
            let fault = self.consensus.rollback_guard.fault(member.id);
            let release = self.consensus.settings.release_of(member.id);
            let other_release = leadership.other_release(member.id);
            let status = MemberStatus::new(member, voter, unreached_for, ahead_ms);
            // Its advice is for a member that does not answer.
            let note = status.note.filter(|_| other_release.is_none());
            MemberStatus { fault, release, other_release, note, ..status }
        };
        leadership.members().into_iter().map(status).collect()
    }

    /// Pings the systemd watchdog, if it is enabled, for as long as Raft responds.
    pub async fn ping_watchdog(self: Arc<Self>) {
        let Some(interval) = systemd::watchdog() else { return };
        loop {
            if self.consensus.is_alive().await {
                systemd::notify("WATCHDOG=1");
            }
            tokio::time::sleep(interval).await;
        }
    }

    /// Prints the state of the node after its start. While no majority answers, it prints the missing servers first.
    pub async fn print_banner(self: Arc<Self>, listen: SocketAddr) {
        let leadership = &self.consensus.leadership;
        // A restarted node remembers the leader from before. Only an answered read shows that there is a leader now.
        let has_leader = self.consensus.is_current().await;
        // Before the ready line, so that whoever waits for that line finds the default room.
        let mut welcome = if has_leader { self.first_run().await } else { None };
        self.say(&Notice::Ready {
            name: self.identity.name.clone(),
            address: listen,
            role: leadership.role().0,
            cluster_id: self.identity.cluster_id.clone(),
            directory: self.data.path().to_owned(),
        });
        systemd::notify("READY=1");
        if !has_leader {
            self.say(&Notice::Waiting { missing: leadership.waiting_for() });
            self.report_until_leader().await;
            welcome = self.first_run().await;
        }
        self.settings_warnings().await.iter().for_each(|warning| tracing::warn!("{warning}"));
        self.wait_for_links().await;
        // Only a person at a terminal is shown a code. Many people may read a journal, and whoever needs a code can
        // make one.
        let wanted = std::io::stdout().is_terminal();
        let join_code = if wanted { self.new_code(None).await.ok().map(|new| new.code) } else { None };
        let welcome = welcome.filter(|_| wanted);
        let needs_administrator =
            welcome.is_none() && self.consensus.apply.publish().await && self.needs_administrator().await;
        let members = leadership.members();
        let (role, term) = leadership.role();
        let leader = leadership.leader().and_then(|id| members.iter().find(|(member, _)| member.id == id));
        let mut interfaces = if listen.ip().is_unspecified() { interfaces() } else { Vec::new() };
        // A socket on 0.0.0.0 takes no connections over IPv6.
        interfaces.retain(|ip| listen.is_ipv6() || ip.is_ipv4());
        let ports: Vec<u16> =
            members.iter().filter_map(|(member, _)| member.address.rsplit_once(':')?.1.parse().ok()).collect();
        let removed = self.consensus.roster().removed;
        let signup = self.queries.without_commit_wait().run(|reader| reader.policy(Setting::Signup)).await;
        let backups = self.config.lock().unwrap_or_else(PoisonError::into_inner).backups.clone();
        let banner = Banner {
            name: self.identity.name.clone(),
            cluster: self.identity.cluster_name.clone(),
            listen,
            interfaces: interfaces.into_iter().map(|ip| SocketAddr::new(ip, listen.port())).collect(),
            address: self.consensus.address(),
            role: (role.to_owned(), term),
            leader: leader.map(|(member, _)| (member.name.clone(), member.address.clone())),
            warning: leadership.quorum_when_joined(|id| removed.contains_key(&id)).warning(),
            needs_administrator,
            needs_invitation: signup.is_ok_and(|mode| mode == Some(Signup::Invitation as u64)),
            backup_dir: backups.map(|plan| plan.directory),
            bootstrapped: self.identity.bootstrapped && !self.identity.begun,
            cluster_id: self.identity.cluster_id.clone(),
            data_dir: self.data.path().to_owned(),
            pin: self.pin().map(|pin| pin.to_string()).unwrap_or_default(),
            web: self.web.status(),
            client_address: self.client_address(),
            // Beside the welcome, a second QR code would only be scanned by mistake.
            has_qr_code: wanted && welcome.is_none(),
            program: std::env::args().next().unwrap_or_else(|| "node".into()),
            join_code,
            next_port: listen::free_port(listen, &ports),
        };
        self.say(&Notice::Started(Box::new(banner)));
        if self.passphrase.is_unseen() && wanted {
            match self.passphrase.show().await {
                Ok(new) => self.say(&Notice::Passphrase(Secret(new.current))),
                Err(error) => tracing::warn!(%error, "cannot show the recovery passphrase"),
            }
        } else if let Some(warning) = self.passphrase.warning() {
            tracing::warn!("{warning}");
        }
        if let Some(welcome) = welcome {
            self.say(&Notice::Welcome(Box::new(welcome)));
        }
    }

    /// The address in client links. Behind a load balancer or NAT, clients may not reach this node's own.
    fn client_address(&self) -> String {
        self.web.site().borrow().shared_address.clone().unwrap_or_else(|| self.consensus.address())
    }

    /// The pin that new clients and servers need.
    fn pin(&self) -> Result<Pin, StatusError> {
        self.chains.pin().ok_or(StatusError::NoCertificate)
    }

    /// A warning while a CA rotation is in progress.
    fn ca_rotation_warning(&self) -> Option<String> {
        let roster = self.consensus.roster();
        let text = match roster.known_cas.last()?.stage {
            CaStage::Sole => return None,
            CaStage::Offered => "a new CA is being distributed to every server".into(),
            CaStage::Adopted => {
                format!(
                    "the cluster's old CA is still valid alongside the new one, for clients that have not connected since. End \
                 that with `{NODE} ca rotate --finish`"
                )
            }
        };
        Some(text)
    }

    fn say(&self, notice: &Notice) {
        say(self.log, notice);
    }

    /// Waits until all members are reached, at most [`STARTUP_LINKS_TIMEOUT`]. Right after a start a missing link is no fault
    /// yet.
    async fn wait_for_links(&self) {
        let leadership = &self.consensus.leadership;
        let links = async {
            for (member, _) in leadership.members() {
                if let Some(peer) = leadership.peers().find(member.id) {
                    peer.wait_connected().await;
                }
            }
        };
        let _ = tokio::time::timeout(STARTUP_LINKS_TIMEOUT, links).await;
    }

    /// Prints the missing servers whenever they change, until a majority answers.
    async fn report_until_leader(&self) {
        let mut printed = self.consensus.leadership.waiting_for();
        while !self.consensus.is_current().await {
            let missing = self.consensus.leadership.waiting_for();
            if missing != printed {
                self.say(&Notice::Waiting { missing: missing.clone() });
                printed = missing;
            }
        }
    }
}
