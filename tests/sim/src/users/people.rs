//! Things that all users share: their names, their pace, and the record of their messages.

use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{LazyLock, Mutex, MutexGuard};
use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;
use contract::client::Client;
use fastrand::Rng;
use wire::codec::Codec;

use crate::checks::messages::Messages;
use crate::plan::pick;
use crate::servers;
use crate::time::ms;
use crate::verdict::lock;

/// Accounts that write to each other. The last one has a legacy client.
pub(crate) const PEOPLE: [&str; 3] = ["ann", "bob", "lee"];

/// Time for which a simple client waits for a connection.
const CONNECT_PATIENCE: Duration = ms(500);

static MESSAGES: LazyLock<Mutex<Messages>> = LazyLock::new(Mutex::default);
static ARE_AT_WORK: AtomicBool = AtomicBool::new(false);

pub(crate) fn messages() -> MutexGuard<'static, Messages> {
    lock(&MESSAGES)
}

/// Lets people begin new things, or makes them stop.
pub(crate) fn set_at_work(are_at_work: bool) {
    ARE_AT_WORK.store(are_at_work, Relaxed);
}

pub(crate) fn are_at_work() -> bool {
    ARE_AT_WORK.load(Relaxed)
}

/// Time until a person does the next thing.
pub(super) fn pause(rng: &mut Rng) -> Duration {
    ms(rng.u64(..900))
}

/// Pauses, and returns whether there is still work to do.
pub(super) fn goes_on(rng: &mut Rng) -> bool {
    sleep(pause(rng));
    are_at_work()
}

/// Visits one server after another, as long as people work. A visit ends with its first error.
pub(crate) fn visit_servers(rng: &mut Rng, visit: fn(SocketAddr, &mut Rng) -> Result<()>) {
    while are_at_work() {
        let server = pick(rng, &servers::all());
        if let Err(error) = visit(server.address(), rng) {
            world::log(format_args!("leaves {}: {error:#}", server.name));
        }
        sleep(pause(rng));
    }
}

pub(crate) fn dial(address: SocketAddr) -> std::io::Result<TcpStream> {
    TcpStream::connect_timeout(&address, CONNECT_PATIENCE)
}

pub(super) fn greet(address: SocketAddr) -> Result<Client> {
    Client::greet(dial(address)?, Codec::Samira2)
}
