//! Three nodes with default settings, the history of a site, and all its users.

use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::process::Command;
use std::rc::Rc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use client_core::command::Password;
use fastrand::Rng;
use harness::cluster::{Cluster, FIRST_RUN, bare_command, json_answer};
use harness::faults::disk::BadDisk;
use harness::http::WEB_CA;
use harness::usage::{Meter, round};
use harness::{WAIT_TIMEOUT, now};
use serde_json::{Value, json};
use tokio::time::sleep;
use wire::limits::VIEW_LIMIT_MAX;

use super::browser::{Browser, TOKEN};
use super::driver::{Driver, wait_until};
use super::network::USERS_NETWORK;
use super::site::{Action, Site};
use crate::search::wait_indexed;

/// Users who log in at once. People do not all arrive in the same second.
const ARRIVING_MAX: usize = 100;

/// Bytes of the IPv4 and TCP headers of a segment, with timestamps.
const HEADER_BYTES: u64 = 52;

/// Time without activity after which a client counts as idle, and for which its traffic is then measured.
const IDLE: Duration = Duration::from_secs(75);

pub(super) struct Samira {
    cluster: Cluster,
    driver: Rc<Driver>,
    _disks: Vec<BadDisk>,
}

impl Samira {
    /// Imports a `history` of that many messages, and logs everybody in. From then on, every fsync takes `fsync` longer.
    pub(super) async fn start(driver: Rc<Driver>, history: usize, fsync: Duration) -> Result<Samira> {
        let mut disks = Vec::new();
        let cluster = Cluster::start_prepared(3, |node| {
            (node.rate_limited, node.args) = (true, WEB_CA.map(String::from).into());
            node.env.push((FIRST_RUN.into(), "true".into()));
            disks.extend((!fsync.is_zero()).then(|| BadDisk::under(node)));
        });
        let (export, mut import) = (cluster.profile("history.jsonl"), bare_command());
        write_export(&driver.site, history, &export)?;
        import
            .args(["import", "--from", "samira", "--yes", "--json", "--data-dir"])
            .args([&cluster.nodes[0].dir, &export]);
        json_answer(&import.output()?).map_err(|error| anyhow!(error))?;
        fs::remove_file(export)?;
        cluster.settle();
        cluster.nodes.iter().for_each(wait_indexed);

        let ports = Vec::from_iter(cluster.addresses().iter().map(|address| address.port()));
        for user in 0..driver.site.users {
            tokio::task::spawn_local(Browser::new(driver.clone(), user, &ports).run(driver.add_user()));
            let arriving_max = ARRIVING_MAX.min(driver.site.users - 1 - user);
            let has_space = wait_until(WAIT_TIMEOUT, || driver.online.get() + arriving_max > user).await;
            ensure!(has_space, "only {} users have logged in: {:?}", driver.online.get(), driver.finish().await.1);
        }
        disks.iter().for_each(|disk| disk.set(&format!("* fsync 1+ slow:{}", fsync.as_millis())));
        Ok(Samira { cluster, driver, _disks: disks })
    }

    pub(super) fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    pub(super) fn driver(&self) -> &Driver {
        &self.driver
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        self.cluster.running().map(|node| node.pid()).collect()
    }

    pub(super) fn meter(&self) -> Meter {
        Meter::start(self.pids().into_iter(), &self.cluster.nodes[0].dir)
    }

    /// Kills the leader while the day goes on, and returns the seconds until all its users are in sync again. `None` if they
    /// are not in time.
    pub(super) async fn failover_s(&self) -> Option<f64> {
        let (driver, leader) = (&self.driver, &self.cluster.nodes[self.cluster.leader()]);
        let mut steps = driver.site.schedule(WAIT_TIMEOUT);
        steps.retain(|step| !matches!(step.2, Action::Reconnect));
        let began = now();
        leader.kill();
        let is_back = async {
            wait_until(WAIT_TIMEOUT, || driver.online.get() < driver.site.users).await
                && wait_until(WAIT_TIMEOUT, || driver.online.get() == driver.site.users).await
        };
        tokio::select! {
            true = is_back => Some(round(began.elapsed().as_secs_f64(), 1)),
            () = driver.play(steps) => None,
        }
    }

    /// Kilobytes that the busiest node writes to its disk for an 80-byte message that the whole site reads within 5 s.
    pub(super) async fn disk_kb(&self, messages: u32) -> Result<u64> {
        let written = || -> Result<Vec<u64>> {
            let of = |pid| Ok(sum_after(&fs::read_to_string(format!("/proc/{pid}/io"))?, "\nwrite_bytes: "));
            self.pids().into_iter().map(of).collect()
        };
        let (before, rng, secs) = (written()?, &mut Rng::with_seed(1), Duration::from_secs_f64);
        for _ in 0..messages {
            let mut steps =
                vec![(secs(0.0), 0, Action::Send { conversation: 0, text: "x".repeat(78), is_photo: false })];
            for user in 1..self.driver.site.users {
                steps.extend([(secs(0.1 + 4.9 * rng.f64()), user, Action::Look), (secs(10.0), user, Action::LookAway)]);
            }
            self.driver.play(steps).await;
        }
        let most = written()?.iter().zip(before).map(|(after, before)| after - before).max();
        Ok(most.unwrap_or(0) / u64::from(messages) / 1000)
    }

    /// Kilobytes in an hour on the link of a user while nobody does anything, in both directions and with IP headers.
    pub(super) async fn idle_kb_per_hour(&self) -> Result<u64> {
        let traffic = || -> Result<u64> {
            let output = Command::new("ss").args(["-Htin", "src", USERS_NETWORK]).output().context("cannot run ss")?;
            let sum = |key| sum_after(&String::from_utf8_lossy(&output.stdout), key);
            Ok(sum(" bytes_sent:") + sum(" bytes_received:") + HEADER_BYTES * (sum(" segs_out:") + sum(" segs_in:")))
        };
        sleep(IDLE).await;
        let before = traffic()?;
        sleep(IDLE).await;
        Ok(traffic()?.checked_sub(before).context("clients have reconnected")? * 3600
            / IDLE.as_secs()
            / self.driver.site.users as u64
            / 1000)
    }
}

/// Adds up the numbers that follow `key` in a text.
fn sum_after(text: &str, key: &str) -> u64 {
    text.split(key).skip(1).filter_map(|rest| rest.split_whitespace().next()?.parse::<u64>().ok()).sum()
}

/// Writes the site in the format of `node export`. Its people are bots, so that their first logins hash no passwords.
fn write_export(site: &Site, history: usize, path: &Path) -> Result<()> {
    let (mut file, mut lines) = (BufWriter::new(File::create(path)?), 0);
    let mut write = |line: Value| writeln!(file, "{line}").map(|()| lines += 1);
    let hash = format!("$sha256${}", Password::of(Password::of(TOKEN).wire()).wire());
    write(json!({"type": "samira", "version": 1}))?;
    for (id, name) in (0..site.users).map(|user| (user + 1, format!("user{user}"))) {
        write(
            json!({"type": "person", "id": id, "name": name, "bot": true, "password_hash": hash, "view_limit": VIEW_LIMIT_MAX}),
        )?;
    }
    for (id, members) in (1..).zip(&site.conversations) {
        write(match id <= site.rooms {
            true => json!({"type": "room", "id": id, "name": format!("room{id}"), "history_from": 0}),
            false => json!({"type": "direct", "id": id, "people": [members[0] + 1, members[1] + 1], "created_ms": 1}),
        })?;
    }
    let (rng, mut counts) = (&mut Rng::with_seed(1), vec![0; site.conversations.len()]);
    for time_ms in 1..=history {
        let (conversation, user, text) = site.message(rng);
        counts[conversation] += 1;
        write(
            json!({"type": "message", "conversation": conversation + 1, "person": user + 1, "time_ms": time_ms, "text": text}),
        )?;
    }
    for ((id, members), read) in (1..).zip(&site.conversations).zip(counts) {
        for user in members {
            let role = (id <= site.rooms).then_some(if *user == members[0] { "owner" } else { "member" });
            write(
                json!({"type": "member", "conversation": id, "person": user + 1, "role": role, "floor": 0, "read": read}),
            )?;
        }
    }
    writeln!(file, "{}", json!({"type": "end", "lines": lines}))?;
    Ok(file.flush()?)
}
