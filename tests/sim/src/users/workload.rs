//! State shared by all workload clients: account names and pacing.

use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;
use client_core::command::Password;
use contract::client::Client;
use fastrand::Rng;
use wire::codec::Codec;

use crate::plan::pick;
use crate::servers;
use crate::time::ms;

/// Accounts that write to each other. The last one has a legacy client.
pub(crate) const PEOPLE: [&str; 3] = ["ann", "bob", "lee"];

/// Password of an account that uses the client engine, which refuses weak ones.
pub(crate) fn password_of(account: &str) -> Password {
    Password::of(&format!("the password of {account}"))
}

/// Connect timeout of the simple clients.
const CONNECT_TIMEOUT: Duration = ms(500);

static IS_WORKLOAD_RUNNING: AtomicBool = AtomicBool::new(false);

/// Starts or stops the workload.
pub(crate) fn set_workload_running(is_workload_running: bool) {
    IS_WORKLOAD_RUNNING.store(is_workload_running, Relaxed);
}

pub(crate) fn is_workload_running() -> bool {
    IS_WORKLOAD_RUNNING.load(Relaxed)
}

/// Random delay before a user's next action.
pub(super) fn think_time(rng: &mut Rng) -> Duration {
    ms(rng.u64(..900))
}

/// Sleeps for a think time, and returns whether the workload is still running.
pub(super) fn think_and_continue(rng: &mut Rng) -> bool {
    sleep(think_time(rng));
    is_workload_running()
}

/// A client's work on one server. It ends at its first error.
pub(crate) type Visit = fn(SocketAddr, &mut Rng) -> Result<()>;

/// Runs `visit` against random servers while the workload is running.
pub(crate) fn visit_servers(rng: &mut Rng, visit: Visit) {
    while is_workload_running() {
        let server = pick(rng, &servers::all());
        if let Err(error) = visit(server.address(), rng) {
            sim_os::log(format_args!("leaves {}: {error:#}", server.name));
        }
        sleep(think_time(rng));
    }
}

pub(crate) fn dial(address: SocketAddr) -> std::io::Result<TcpStream> {
    TcpStream::connect_timeout(&address, CONNECT_TIMEOUT)
}

pub(super) fn greet(address: SocketAddr) -> Result<Client> {
    Client::greet(dial(address)?, Codec::Samira2)
}
