//! Serial lines to boards, on ports of this machine and over TCP (docs/wire.md, section 22, and docs/adr/0038).
//!
//! * `port`: a terminal device or a socket, as bytes in both directions.
//! * `line`: packets of one line, and the lookup of keys.
//! * `connection`: frames of one device, on the same way to the service as those of a gRPC call.
//!
//! All lines share one thread, so that a flood on them takes no time from consensus. A node without lines has none.

mod connection;
mod line;
mod port;

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::sync::Arc;

use tokio::net::TcpListener;

pub use self::connection::Parts;
use self::port::Port;
use crate::config::serial::Serial;
use crate::fairness::network::Network;
use crate::fairness::shares::Shares;
use crate::limits::{SERIAL_CALL_PAUSE, SERIAL_LINES_MAX, SERIAL_REOPEN_PAUSE, SERIAL_UNUSED_MAX};

/// Failure to listen for lines over TCP.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen at --serial {serial}: {source}")]
pub struct BindError {
    serial: Serial,
    source: io::Error,
}

/// Lines that are not served yet.
#[derive(Debug, Default)]
pub struct Lines {
    ports: Vec<(PathBuf, u32)>,
    listeners: Vec<std::net::TcpListener>,
}

impl Lines {
    /// Listens at the addresses. Ports are opened later, because an unplugged adapter must not keep a server down.
    ///
    /// # Errors
    /// [`BindError`] if an address is taken, or none of this machine.
    pub fn bind(wanted: &[Serial]) -> Result<Lines, BindError> {
        let mut lines = Lines::default();
        for serial in wanted {
            match serial {
                Serial::Port(path, baud) => lines.ports.push((path.clone(), *baud)),
                Serial::Tcp(address) => {
                    let listener = std::net::TcpListener::bind(address).and_then(|listener| {
                        listener.set_nonblocking(true)?;
                        let address = listener.local_addr()?;
                        tracing::info!("boards are served at tcp:{address}");
                        Ok(listener)
                    });
                    lines.listeners.push(listener.map_err(|source| BindError { serial: serial.clone(), source })?);
                }
            }
        }
        Ok(lines)
    }

    /// Serves the lines until the service ends.
    ///
    /// # Errors
    /// When the system refuses a thread or a poller.
    pub fn serve(self, parts: Parts) -> io::Result<()> {
        if self.ports.is_empty() && self.listeners.is_empty() {
            return Ok(());
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (parts, seats) = (Arc::new(parts), Shares::new(SERIAL_LINES_MAX));
        for (path, baud) in self.ports {
            runtime.spawn(keep_open(path, baud, parts.clone()));
        }
        for listener in self.listeners {
            let _inside = runtime.enter();
            runtime.spawn(accept(TcpListener::from_std(listener)?, seats.clone(), parts.clone()));
        }
        std::thread::Builder::new()
            .name("serial".into())
            .spawn(move || runtime.block_on(parts.turns.closed()))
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
            line::serve(port, IpAddr::from(Ipv4Addr::LOCALHOST).into(), None, &parts).await
        }
        .await;
        if logged.replace(error.kind()) != Some(error.kind()) {
            tracing::warn!(port = %path.display(), %error, "this serial port cannot be used; it is tried again every second");
        }
        tokio::time::sleep(SERIAL_REOPEN_PAUSE).await;
    }
}

async fn accept(listener: TcpListener, seats: Shares<Network>, parts: Arc<Parts>) {
    loop {
        let Ok((socket, peer)) =
            listener.accept().await.inspect_err(|error| tracing::warn!(%error, "no line was accepted"))
        else {
            tokio::time::sleep(SERIAL_REOPEN_PAUSE).await;
            continue;
        };
        let (network, parts) = (peer.ip().into(), parts.clone());
        let (Some(seat), Ok(port)) = (seats.take(network, 1), Port::socket(socket)) else {
            tracing::debug!(%peer, "a line has found no seat");
            continue;
        };
        tokio::spawn(async move {
            let Err(error) = line::serve(port, network, Some(SERIAL_UNUSED_MAX), &parts).await;
            tracing::debug!(%peer, %error, "a line has ended");
            // A new line has its first lookup at once, so reconnecting must not be faster than waiting.
            tokio::time::sleep(SERIAL_CALL_PAUSE).await;
            drop(seat);
        });
    }
}
