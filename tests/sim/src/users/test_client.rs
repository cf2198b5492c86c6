//! Test clients for linearizability. They share one account, write and read its nickname on different nodes, and race
//! to register user names.

use std::net::SocketAddr;
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use contract::client::Client;
use fastrand::Rng;
use wire::v2::request::{Nickname, Nothing, Users};
use wire::v2::{Code, Reply, Request};

use super::workload::{greet, think_and_continue};
use crate::checks::accounts::{Names, Setting};
use crate::run_outcome::{count, fail, lock, require};

const ACCOUNT: &str = "agent";

static NICKNAME: LazyLock<Mutex<Setting>> = LazyLock::new(Mutex::default);
static NAMES: LazyLock<Mutex<Names>> = LazyLock::new(Mutex::default);

pub(crate) fn sign_up(address: SocketAddr) -> Result<()> {
    let mut client = greet(address)?;
    client.sign_up(ACCOUNT)?;
    write(&mut client)
}

/// Succeeds if this node accepts a write now.
pub(crate) fn write_at(address: SocketAddr) -> Result<()> {
    write(&mut log_in(address)?)
}

pub(crate) fn visit_to_write(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut client = log_in(address)?;
    while think_and_continue(rng) {
        match rng.u8(..6) {
            0 => race(address, &format!("guest{}", sim_os::now().as_secs() / 2))?,
            1 | 2 => read(&mut client)?,
            _ => write(&mut client)?,
        }
    }
    Ok(())
}

/// Only reads, so it makes progress while writes are held.
pub(crate) fn visit_to_read(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut client = log_in(address)?;
    while think_and_continue(rng) {
        if rng.u8(..4) == 0 { search(&mut client)? } else { read(&mut client)? }
    }
    Ok(())
}

pub(crate) fn log_in(address: SocketAddr) -> Result<Client> {
    let mut client = greet(address)?;
    client.log_in(ACCOUNT)?;
    Ok(client)
}

fn write(client: &mut Client) -> Result<()> {
    let (began, seq) = (sim_os::now(), client.take_seq());
    let value = lock(&NICKNAME).begin_write(began);
    client.ask(Request::Nickname(Nickname { nickname: &value.to_string(), seq }), |reply| {
        match &reply {
            Reply::Done(_) => return Ok(()),
            Reply::Error(error) if error.code == Code::Unavailable => require(lock(&NICKNAME).refused(value)),
            _ => {}
        }
        bail!("to setting {value}: {reply:?}")
    })?;
    require(lock(&NICKNAME).observed(value, began, sim_os::now()));
    Ok(())
}

fn read(client: &mut Client) -> Result<()> {
    let began = sim_os::now();
    let (value, is_stale) = client.ask(Request::Account(Nothing {}), |reply| match reply {
        Reply::Profile(account) => Ok((account.nickname.parse(), account.stale)),
        other => bail!("to a read: {other:?}"),
    })?;
    count(if is_stale { "reads marked stale" } else { "reads linearizable" }, 1);
    if is_stale && value.is_err() {
        // This node has not applied the first write yet.
        return Ok(());
    }
    let value = require(value.context("settings are linearizable: the first write is missing"));
    require(lock(&NICKNAME).observed(value, if is_stale { Duration::ZERO } else { began }, sim_os::now()));
    Ok(())
}

fn race(address: SocketAddr, name: &str) -> Result<()> {
    let mut client = greet(address)?;
    lock(&NAMES).begin_sign_up(name);
    let is_made = client.sign_up(name)?;
    require(lock(&NAMES).answered(name, is_made));
    Ok(())
}

fn search(client: &mut Client) -> Result<()> {
    let made = lock(&NAMES).made();
    client.ask(Request::Users(Users { pattern: "guest*", ..Users::default() }), |reply| match reply {
        Reply::Users(found) if found.stale || found.total >= made => Ok(()),
        Reply::Users(found) => fail(format_args!("accounts are linearizable: {} of {made} are found", found.total)),
        other => bail!("to a search: {other:?}"),
    })
}
