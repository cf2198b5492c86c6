//! The scenario of one run: form a cluster, start the workload, inject faults, recover, and compare all state.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use fastrand::Rng;
use serde_json::{Value, json};
use sim_os::{Machine, Observation, Process};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use crate::checks::messages::Position;
use crate::checks::{caches, web};
use crate::plan::{Cluster, DEVICES, Kind, Plan, pick};
use crate::run_outcome::{self, RunOutcome, count, fail, lock, require};
use crate::servers::{self, Server};
use crate::time::{STAGE_TIMEOUT, retry_until};
use crate::users::audit::Auditor;
use crate::users::device::Device;
use crate::users::workload::{self, PEOPLE};
use crate::users::{admin, alarms, bot, files, legacy, lifecycle, push, rooms, sign_in, test_client, webhooks};
use crate::watch::{self, messages};
use crate::{clock_jumps, declarative, faults, persistent, recovery, rollback, upgrade};

/// Virtual time after which a run counts as stuck in a wait without a deadline.
const RUN_TIME_MAX: Duration = Duration::from_secs(100);

/// Time that the persistent faults of the plan add to [`RUN_TIME_MAX`].
static EXTRA_TIME: Mutex<Duration> = Mutex::new(Duration::ZERO);

/// Runs plans that share a cluster. `filter` selects the log lines for their traces.
///
/// Returns once per plan, each time in a forked process. Finally returns in the original process, with the outcome for
/// any plans whose fork produced none.
pub(crate) fn run(cluster: Cluster, plans: Vec<Plan>, filter: Targets) -> RunOutcome {
    cluster.scale.install();
    node_base::trace_hooks::set_hook(watch::step);
    node_storage::machine::change_hook::set_hook(watch::changed);
    let lines = tracing_subscriber::fmt().with_max_level(LevelFilter::TRACE).without_time().with_ansi(false);
    lines.with_writer(std::io::stderr).finish().with(filter).init();
    std::panic::set_hook(Box::new(|panic| fail(format_args!("nothing panics: {panic}"))));
    let observer = |observation: Observation<'_>| match observation {
        Observation::Schedule(process) => upgrade::switch_to(process),
        Observation::Fsynced(file) => watch::fsynced(file),
    };
    run_outcome::conclude(sim_os::run(cluster.seed, observer, move || {
        thread::spawn(|| {
            thread::sleep(RUN_TIME_MAX);
            thread::sleep(*lock(&EXTRA_TIME));
            fail("every wait has an end: the faults or the last checks are still under way")
        });
        form(cluster);
        let web_root = cluster.has_web_ca().then(|| compare_web(None));
        if cluster.admin {
            require(admin::before_accounts().context("an operator can set a cluster up"));
        }
        let devices = require(create_accounts(&mut Rng::with_seed(cluster.seed).fork()).context("people can sign up"));
        if cluster.rooms {
            require(rooms::set_up(servers::all()[0].address()).context("people can create rooms"));
        }
        if cluster.scale.push_delay_ms < 1000 && cluster.rooms {
            require(push::set_up(Rng::with_seed(cluster.seed)).context("an operator can turn push on"));
        }
        if cluster.admin {
            require(admin::set_up(cluster).context("an administrator can set a cluster up"));
        }
        if cluster.alarms {
            require(alarms::set_up(cluster).context("an administrator can turn alarms on"));
        }
        if cluster.files {
            require(webhooks::set_up(servers::all()[0].address()).context("people can create rooms"));
        }
        let file_link =
            cluster.files.then(|| require(files::set_up(servers::all()[0].address()).context("people can sign up")));
        let plan = branch(plans);
        let rng = &mut Rng::with_seed(plan.seed).fork();
        inject_faults(&plan, &devices, file_link, rng);
        recover(&devices);
        if web_root.is_some() {
            compare_web(web_root);
        }
        let mut stored = compare(&devices, rng);
        for (position, text) in watch::rooms().texts() {
            require(messages().found_at(position, &text));
            stored.insert(position, text);
        }
        require(messages().settle(&stored));
        count("messages", stored.len());
        if cluster.files {
            files::finish(&plan, rng);
        }
        if plan.rolls_back {
            let shown = rollback::cause(&devices, rng);
            recover(&devices);
            compare(&devices, rng);
            retry_until(sim_os::now() + STAGE_TIMEOUT, "a client keeps what it has shown", || {
                devices.iter().zip(&shown).try_for_each(|(device, shown)| rollback::is_readable(device, shown))
            });
        }
        if let Some(end) = plan.final_jump {
            clock_jumps::outlast_retention(end, &devices, rng);
        }
        watch::count_progress();
        if let Some(kind) = plan.recovery {
            recovery::misuse(kind, &devices, rng);
        } else {
            log_out_all(rng);
            if cluster.declarative && rng.u8(..4) == 0 {
                declarative::lose_all_but_one(rng);
            }
        }
    }))
}

/// Forks once per plan, and returns that plan in the child.
fn branch(plans: Vec<Plan>) -> Plan {
    let mut crash = String::new();
    for plan in plans {
        let Some(status) = sim_os::branch(plan.seed) else {
            run_outcome::begin(plan.seed);
            return plan;
        };
        if !status.success() {
            crash = status.to_string();
        }
    }
    // This outcome applies only to plans whose child process printed none.
    fail(format_args!("nothing crashes or spins: {crash}"))
}

fn form(cluster: Cluster) {
    if cluster.has_web_ca() {
        servers::WEB_NAME.get_or_init(|| "chat.test");
    }
    servers::LIMITS_WRITES.store(cluster.limits_writes, Relaxed);
    if cluster.is_old {
        upgrade::begin_with_previous_release();
    }
    let add_servers = || (1..=cluster.nodes).for_each(|number| drop(Server::add(&format!("n{number}"))));
    if cluster.declarative {
        declarative::start(add_servers, &mut Rng::with_seed(cluster.seed));
    } else {
        add_servers();
    }
    retry_until(sim_os::now() + STAGE_TIMEOUT, "a cluster forms", servers::all_vote);
}

/// Waits until all servers agree on the web CA, and returns its root. That must be the `known` one, if there is one.
fn compare_web(known: Option<Value>) -> Value {
    retry_until(sim_os::now() + STAGE_TIMEOUT, "all servers present one web certificate", || {
        let (servers, mut root) = (servers::all(), known.clone());
        let urls: Vec<String> = servers.iter().filter_map(|server| server.web_url()).collect();
        for server in &servers {
            let shown = server.ask(json!({ "command": "web" }))?;
            let root = root.get_or_insert_with(|| shown["root_sha256"].clone());
            web::check(&shown, root, &urls).context(server.name.clone())?;
        }
        root.context("there is no server")
    })
}

fn create_accounts(rng: &mut Rng) -> Result<Vec<Arc<Device>>> {
    let servers = servers::all();
    test_client::sign_up(servers[0].address())?;
    legacy::sign_up(servers[0].address())?;
    bot::sign_up(servers[0].address())?;
    let mut devices: Vec<Arc<Device>> = Vec::new();
    for (name, account) in DEVICES {
        let link = pick(rng, &servers).status()?.client_link.parse()?;
        let signs_up = !watch::rooms().users.contains_key(account);
        let device = Device::add((name, account), link, signs_up, rng.fork());
        retry_until(sim_os::now() + STAGE_TIMEOUT, "people can sign up", || device.is_online());
        devices.push(device);
    }
    Ok(devices)
}

fn inject_faults(plan: &Plan, devices: &[Arc<Device>], file_link: Option<String>, rng: &mut Rng) {
    let removals = plan.faults.iter().filter(|fault| fault.kind == Kind::Removal).count();
    watch::clocks().has_single_voter = plan.cluster.nodes - removals <= 1;
    workload::set_workload_running(true);
    devices.iter().for_each(|device| device.choose_by(rng.fork()));
    let visits: [(&str, workload::Visit); _] = [
        ("lee", legacy::visit),
        ("writer-1", test_client::visit_to_write),
        ("writer-2", test_client::visit_to_write),
        ("reader", test_client::visit_to_read),
        ("sender", bot::visit_to_write),
        ("bot", bot::visit_to_read),
        (
            "lifecycle",
            |address, rng| if rng.u8(..3) == 0 { sign_in::visit(address, rng) } else { lifecycle::visit(address, rng) },
        ),
    ];
    for (name, visit) in visits {
        let mut rng = rng.fork();
        Machine::new(name).start(move || workload::visit_servers(&mut rng, visit));
    }
    if plan.cluster.rooms {
        let rng = &mut Rng::with_seed(plan.seed.reverse_bits()).fork();
        devices.iter().for_each(|device| device.use_rooms(rng.fork()));
        rooms::start(rng);
    }
    if plan.cluster.alarms {
        let rng = &mut Rng::with_seed(plan.seed.rotate_left(32) ^ 0xa1).fork();
        devices.iter().for_each(|device| device.use_alarms(rng.fork()));
        alarms::start(rng);
    }
    if plan.cluster.files {
        let mut rng = Rng::with_seed(!plan.seed).fork();
        let visit: workload::Visit =
            match plan.faults.iter().any(|fault| matches!(fault.kind, Kind::ClockAhead | Kind::AllClocksJump)) {
                true => |address, rng| webhooks::visit(address, rng, false),
                false => |address, rng| webhooks::visit(address, rng, true),
            };
        Machine::new(webhooks::OWNER).start(move || workload::visit_servers(&mut rng, visit));
    }
    file_link.inspect(|link| files::start(link, &mut Rng::with_seed(plan.seed.reverse_bits()).fork()));
    if plan.persistent.is_some() {
        persistent::sign_up_probe();
    }
    let administrators = if plan.cluster.admin { admin::start(plan.seed) } else { Vec::new() };
    if let Some(persistent) = plan.persistent {
        *lock(&EXTRA_TIME) = persistent.time_max();
        persistent.run(devices);
    }
    thread::scope(|scope| {
        for &fault in &plan.faults {
            // A fault makes the same random choices when other faults are removed.
            let mut rng = Rng::with_seed(plan.seed ^ fault.at_ms << 32 ^ fault.lasts_ms << 48);
            scope.spawn(move || faults::cause(fault, plan.cluster, devices, &mut rng));
        }
    });
    workload::set_workload_running(false);
    administrators.into_iter().for_each(Process::kill);
    sim_os::log("CALM: all faults are over");
}

fn recover(devices: &[Arc<Device>]) {
    let deadline = sim_os::now() + STAGE_TIMEOUT;
    retry_until(deadline, "every server is back in time", servers::all_vote);
    retry_until(deadline, "every server takes a write in time", || {
        servers::all()
            .iter()
            .try_for_each(|server| test_client::write_at(server.address()).context(server.name.clone()))
    });
    retry_until(deadline, "every client is online in time", || {
        devices.iter().try_for_each(|device| device.is_online())
    });
}

/// Compares all clients with the cluster, and returns the texts that the cluster holds for the devices' accounts.
fn compare(devices: &[Arc<Device>], rng: &mut Rng) -> BTreeMap<Position, String> {
    let deadline = sim_os::now() + STAGE_TIMEOUT;
    for device in devices {
        retry_until(deadline, "every command is answered", || {
            ensure!(device.has_all_answers(), "{} has {:?}", device.name, device.shown().outbox);
            Ok(())
        });
    }
    let mut stored = BTreeMap::new();
    for account in &PEOPLE[..2] {
        let mut auditor = retry_until(deadline, "people can log in", || {
            Auditor::log_in(pick(rng, &servers::all()).address(), account)
        });
        let state = retry_until(deadline, "devices show what the cluster has", || {
            let state = auditor.read()?;
            let mut own = devices.iter().filter(|device| device.account == auditor.account);
            own.try_for_each(|device| state.compare(&device.shown()).context(device.name)).map(|()| state)
        });
        stored.extend(state.texts());
    }
    bot::catch_up(rng);
    rooms::catch_up(rng);
    for device in devices {
        retry_until(sim_os::now() + STAGE_TIMEOUT, "devices show what their rooms have", || {
            let (shown, rooms) = (device.shown(), watch::rooms());
            caches::compare(&rooms, &shown).and_then(|()| caches::compare_list(&rooms, &shown)).context(device.name)
        });
    }
    stored
}

/// Runs `logout-all` or `revoke-all` on one server. Once it has replied, no server may serve any session.
fn log_out_all(rng: &mut Rng) {
    let (deadline, servers) = (sim_os::now() + STAGE_TIMEOUT, servers::all());
    let log_in = |address| retry_until(deadline, "people can log in", || test_client::log_in(address));
    let sessions: Vec<_> = servers.iter().map(|server| log_in(server.address())).collect();
    count("logout-all", 1);
    if rng.bool() {
        retry_until(deadline, "all devices can be logged out", || pick(rng, &servers).log_out_all());
    } else {
        let revoke = json!({ "command": "manage", "action": "revoke-all", "keep_passwords": false });
        retry_until(deadline, "all credentials can be revoked", || pick(rng, &servers).ask(revoke.clone()));
        if test_client::log_in(pick(rng, &servers).address()).is_ok_and(lifecycle::is_served) {
            fail("no password survives revoke-all");
        }
    }
    if sessions.into_iter().any(lifecycle::is_served) {
        fail("no session survives logout-all");
    }
}
