//! DNS resolution on background threads. The system resolver can block indefinitely, which must delay neither other
//! addresses nor shutdown.

use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use client_core::dial::{Found, Lookup, ResolveError};
use client_core::limits::ADDRESSES_MAX;
use client_core::link::Address;
use mio::Waker;

use crate::limits::LOOKUPS_MAX;

/// Function that looks up a host and a port. It may block.
pub(super) type ResolveFn = Arc<dyn Fn(&str, u16) -> io::Result<Vec<SocketAddr>> + Send + Sync>;

/// Returns the lookup function of the system.
pub(super) fn system() -> ResolveFn {
    Arc::new(|host, port| (host, port).to_socket_addrs().map(Iterator::collect))
}

/// Runs lookups on at most [`LOOKUPS_MAX`] threads at once.
pub(super) struct Resolver {
    look_up: ResolveFn,
    /// Counts the running threads: each holds a clone.
    underway: Arc<()>,
    waker: Arc<Waker>,
    sender: SyncSender<(Lookup, Found)>,
    pub(super) answers: Receiver<(Lookup, Found)>,
}

impl Resolver {
    pub(super) fn new(look_up: ResolveFn, waker: Arc<Waker>) -> Self {
        let (sender, answers) = sync_channel(LOOKUPS_MAX * ADDRESSES_MAX);
        Self { look_up, underway: Arc::new(()), waker, sender, answers }
    }

    /// Starts a thread that runs `lookups` in order and then wakes the poller. Fails if too many are running, or if the
    /// system starts no thread.
    pub(super) fn start(&self, lookups: Vec<Lookup>) -> Result<(), ResolveError> {
        if Arc::strong_count(&self.underway) > LOOKUPS_MAX {
            return Err(ResolveError::TimedOut);
        }
        let look_up = self.look_up.clone();
        let underway = self.underway.clone();
        let sender = self.sender.clone();
        let waker = self.waker.clone();
        // Sending and waking fail only if the driver has ended, and then the names are not needed.
        let run = move || {
            for lookup in lookups {
                let Address { host, port } = &lookup.address;
                let found = if lookup.is_discovery {
                    Ok(lan_discovery::find(host))
                } else {
                    look_up(host, *port).map_err(ResolveError::from)
                };
                let found =
                    found.map(|ips| ips.iter().filter_map(|ip| ip.to_string().parse::<Address>().ok()).collect());
                let _ = sender.send((lookup, found));
            }
            drop(underway);
            let _ = waker.wake();
        };
        thread::Builder::new().name("samira-names".into()).spawn(run)?;
        Ok(())
    }
}
