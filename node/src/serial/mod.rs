//! Serial links to boards, on local ports and over TCP (docs/wire.md, section 22, and ADRs 38 and 78).
//!
//! The poll thread hands over the links on the main port, which count as its clients. The others come from `--serial`.
//!
//! * `port`: a terminal device or a socket, as a byte stream.
//! * `link`: packets of one link, and key lookup.
//! * `connection`: frames of one device, which reach the service like those of a gRPC call.
//!
//! All links share one thread, so that a flood on them takes no time from Raft.

mod connection;
mod link;
mod port;

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, mpsc};

pub use self::connection::Parts;
use node_base::fairness::connection_slots::Bounds;
use node_base::task;

use self::link::Medium;
use self::port::Port;
use crate::config::serial::Serial;
use crate::connection::bridge::HandedOver;
use crate::connection::slot_pool::{HeldSlots, Holder, SlotPool};

/// Links on the main port that wait for this thread. It equals the burst of handshakes that one network may make.
pub const HANDED_OVER_MAX: usize = 1000;

/// Bytes of incomplete requests on all links together, shared by networks. A link whose request does not fit is closed.
pub const PARTIAL_FRAMES_BYTES_MAX: usize = 8 << 20;

/// Serial links at the TCP addresses of `--serial`. They use half of `FILES_RESERVED`. A new link evicts one that has shown no key.
const SERIAL_LINKS_MAX: usize = 64;

/// Pause after each new link. It limits the rate of key lookups, and leaves a board a second to show its key in a flood.
const SERIAL_ACCEPT_INTERVAL: Duration = Duration::from_millis(20);

/// Time between two attempts to open a port that is unplugged, or to accept after an error.
const SERIAL_REOPEN_INTERVAL: Duration = Duration::from_secs(1);

/// Failure to listen for serial links over TCP.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen at --serial {serial}: {source}")]
pub struct BindError {
    serial: Serial,
    source: io::Error,
}

/// Configured serial links that are not served yet.
#[derive(Debug, Default)]
pub struct SerialLinks {
    ports: Vec<(PathBuf, u32)>,
    listeners: Vec<std::net::TcpListener>,
}

impl SerialLinks {
    /// Listens at the addresses. Ports are opened later, because an unplugged adapter must not keep a server down.
    ///
    /// # Errors
    /// [`BindError`] if an address is taken, or none of this machine.
    pub fn bind(wanted: &[Serial]) -> Result<SerialLinks, BindError> {
        let mut links = SerialLinks::default();
        for serial in wanted {
            match serial {
                Serial::Port(path, baud) => links.ports.push((path.clone(), *baud)),
                Serial::Tcp(address) => {
                    let listener = std::net::TcpListener::bind(address).and_then(|listener| {
                        listener.set_nonblocking(true)?;
                        let address = listener.local_addr()?;
                        tracing::info!("boards are served at tcp:{address}");
                        Ok(listener)
                    });
                    links.listeners.push(listener.map_err(|source| BindError { serial: serial.clone(), source })?);
                }
            }
        }
        Ok(links)
    }

    /// Serves these links, and those that are `handed_over` from the main port, until the service ends.
    ///
    /// # Errors
    /// When the system refuses a thread or a poller.
    pub fn serve(self, handed_over: mpsc::Receiver<HandedOver>, parts: Parts) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let parts = Arc::new(parts);
        let slots = SlotPool::new(Bounds { slots_max: SERIAL_LINKS_MAX, share: SERIAL_LINKS_MAX / 2 });
        for (path, baud) in self.ports {
            runtime.spawn(keep_open(path, baud, parts.clone()));
        }
        for listener in self.listeners {
            let _inside = runtime.enter();
            runtime.spawn(accept(TcpListener::from_std(listener)?, slots.clone(), parts.clone()));
        }
        runtime.spawn(take_over(handed_over, parts.clone()));
        std::thread::Builder::new()
            .name("serial".into())
            .spawn(move || runtime.block_on(parts.batches.closed()))
            .map(drop)
    }
}

/// Serves a port whenever it is there. Each kind of failure is logged once in a row.
async fn keep_open(path: PathBuf, baud: u32, parts: Arc<Parts>) {
    let mut logged = None;
    loop {
        let Err(error) = async {
            let port = Port::terminal(&path, baud)?;
            logged = None;
            tracing::info!("boards are served at {}:{baud}", path.display());
            link::serve(port, Medium::Cable, IpAddr::from(Ipv4Addr::LOCALHOST).into(), Vec::new(), &parts).await
        }
        .await;
        if logged.replace(error.kind()) != Some(error.kind()) {
            tracing::warn!(port = %path.display(), %error, "cannot open the serial port; retrying every second");
        }
        tokio::time::sleep(SERIAL_REOPEN_INTERVAL).await;
    }
}

async fn accept(listener: TcpListener, slots: SlotPool, parts: Arc<Parts>) {
    loop {
        let Ok((socket, peer)) =
            listener.accept().await.inspect_err(|error| tracing::warn!(%error, "cannot accept a serial link"))
        else {
            tokio::time::sleep(SERIAL_REOPEN_INTERVAL).await;
            continue;
        };
        let network = peer.ip().into();
        let parts = parts.clone();
        let displaced = Arc::new(Notify::new());
        let Ok(port) = Port::socket(socket) else { continue };
        let Ok((slot, evicted)) = slots.lock().take(network, Holder::Task(displaced.clone())) else {
            tracing::debug!(%peer, "serial link refused: connection limit reached");
            continue;
        };
        if let Some(Holder::Task(evicted)) = evicted {
            evicted.notify_one();
        }
        let slot = HeldSlots::new(vec![(slots.clone(), slot)], displaced, None);
        task::spawn(async move {
            until_evicted(peer, &slot, link::serve(port, Medium::SerialOverTcp(&slot), network, Vec::new(), &parts))
                .await;
        });
        tokio::time::sleep(SERIAL_ACCEPT_INTERVAL).await;
    }
}

async fn take_over(mut handed_over: mpsc::Receiver<HandedOver>, parts: Arc<Parts>) {
    while let Some(HandedOver { socket, peer, read, refused, slots, .. }) = handed_over.recv().await {
        // A board takes a closed connection as a reason to try another node.
        if refused.is_some() {
            continue;
        }
        let Ok(port) = TcpStream::from_std(socket).and_then(Port::socket) else { continue };
        let parts = parts.clone();
        task::spawn(async move {
            let link = link::serve(port, Medium::MainPort(&slots), peer.ip().into(), read, &parts);
            until_evicted(peer, &slots, link).await;
        });
    }
}

async fn until_evicted(peer: SocketAddr, slots: &HeldSlots, link: impl Future<Output = io::Result<!>>) {
    tokio::select! {
        () = slots.displaced() => {}
        Err(error) = link => tracing::debug!(%peer, %error, "serial link closed"),
    }
}
