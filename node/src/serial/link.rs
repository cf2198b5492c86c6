//! One serial link, which carries one connection after another. A peer without a valid key gets no session.

use std::io;
use std::time::Duration;

use node_base::fairness::network::Network;
use node_base::limits::{BYTES_BEFORE_KEY_MAX, SERIAL_CALL_INTERVAL};
use node_storage::query::QueryError;
use sha2::{Digest, Sha256};
use tokio::time::Instant;
use wire::serial::{Call, LinkEvent, LinkKey, Listener, Packet};
use wire::time::Millis;

use super::connection::{Connection, Parts};
use super::port::Port;
use crate::connection::slot_pool::HeldSlots;

/// Timeout of a serial link over TCP that carries no connection. A device that is awake calls within 5 seconds.
const SERIAL_UNUSED_MAX: Duration = Duration::from_secs(15);

/// Bytes read from one link per [`SERIAL_READ_INTERVAL`]. That limits it to about a megabaud, even in a flood over TCP.
const SERIAL_READ_BYTES: usize = 1024;

/// Delay after reading [`SERIAL_READ_BYTES`].
const SERIAL_READ_INTERVAL: Duration = Duration::from_millis(10);

/// What carries a link.
#[derive(Clone, Copy)]
pub(super) enum Medium<'s> {
    /// A serial port of this machine.
    Cable,
    /// A TCP connection to an address of `--serial`. It may come from a serial device server, and so behaves like a cable.
    SerialOverTcp(&'s HeldSlots),
    /// A TCP connection to the main port. It carries one connection, and only for a key that was made for a board.
    MainPort(&'s HeldSlots),
}

impl<'s> Medium<'s> {
    /// The slots of a TCP connection.
    fn slots(self) -> Option<&'s HeldSlots> {
        match self {
            Medium::Cable => None,
            Medium::SerialOverTcp(slots) | Medium::MainPort(slots) => Some(slots),
        }
    }

    fn is_main_port(self) -> bool {
        matches!(self, Medium::MainPort(_))
    }
}

/// A call and its key; `None` if the key is unknown or revoked.
#[derive(Clone, Copy)]
struct CheckedCall {
    call: Call,
    key: Option<LinkKey>,
}

struct SerialLink<'p> {
    parts: &'p Parts,
    port: Port,
    medium: Medium<'p>,
    network: Network,
    packet: Packet,
    listener: Listener,
    /// Session of the listener's channel. Both begin and end together.
    connection: Option<Connection<'p>>,
    /// Zero of the channel's clock.
    began: Instant,
    /// End of the last connection.
    unused_since: Instant,
    /// Time before which calls are ignored.
    next_call: Instant,
    /// The one call of a link on the main port, whose retransmissions cost no further query.
    only_call: Option<CheckedCall>,
    /// Number of bytes that have arrived.
    bytes_read: usize,
}

/// Serves a link until it fails, beginning with the bytes that were `read` already. One over TCP ends after
/// [`SERIAL_UNUSED_MAX`] too.
pub(super) async fn serve(
    port: Port,
    medium: Medium<'_>,
    network: Network,
    read: Vec<u8>,
    parts: &Parts,
) -> io::Result<!> {
    let began = parts.clock.now();
    let mut link = SerialLink {
        parts,
        port,
        medium,
        network,
        packet: Packet::default(),
        listener: Listener::default(),
        connection: None,
        began,
        unused_since: began,
        next_call: began,
        only_call: None,
        bytes_read: 0,
    };
    link.handle_bytes(&read).await?;
    drop(read);
    let mut bytes = [0; SERIAL_READ_BYTES];
    let mut filled = 0;
    loop {
        let deadline = link.transmit().await?.or(medium.slots().map(|_| link.unused_since + SERIAL_UNUSED_MAX));
        if let Some(slots) = medium.slots() {
            slots.note_login(link.connection.is_some());
        }
        if link.connection.is_none() && deadline.is_some_and(|at| at <= parts.clock.now()) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        let len = tokio::select! {
            len = link.port.read(&mut bytes[filled..]) => len?,
            Some(()) = async { link.connection.as_mut()?.next_frame().await } => continue,
            () = tokio::time::sleep_until(deadline.unwrap_or(began)), if deadline.is_some() => continue,
        };
        link.handle_bytes(&bytes[filled..filled + len]).await?;
        filled = (filled + len) % SERIAL_READ_BYTES;
        if filled == 0 {
            tokio::time::sleep(SERIAL_READ_INTERVAL).await;
        }
    }
}

impl SerialLink<'_> {
    fn now(&self) -> Millis {
        Millis::from_ms((self.parts.clock.now() - self.began).as_millis() as u64)
    }

    /// Closes the connection, so that the link can carry the next one.
    ///
    /// # Errors
    /// Always fails on the main port, where a link carries only one connection. The error ends the link.
    fn close_connection(&mut self) -> io::Result<()> {
        if self.medium.is_main_port() {
            return Err(io::Error::other("the session has ended"));
        }
        self.connection = None;
        self.listener.channel = None;
        self.unused_since = self.parts.clock.now();
        Ok(())
    }

    /// Writes the packet that is due, or ends the connection. Returns its next deadline, if it goes on.
    async fn transmit(&mut self) -> io::Result<Option<Instant>> {
        let now = self.now();
        let (Some(channel), Some(connection)) = (&mut self.listener.channel, &mut self.connection) else {
            return Ok(None);
        };
        if channel.is_drained() {
            channel.offer(&connection.next_piece());
        }
        let end = connection.deadline();
        if channel.is_lost(now) || end <= self.parts.clock.now() || (connection.is_closed && channel.is_drained()) {
            self.close_connection()?;
            return Ok(None);
        }
        self.port.write(channel.poll_transmit(now, &mut Packet::default())).await?;
        Ok(Some(channel.poll_timeout().map_or(end, |at| end.min(self.began + Duration::from_millis(at.as_ms())))))
    }

    async fn handle_bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        let mut packet = std::mem::take(&mut self.packet);
        for &byte in bytes {
            if let Some(content) = packet.handle_byte(byte) {
                self.handle_packet(content).await?;
            }
        }
        self.packet = packet;
        self.bytes_read = self.bytes_read.saturating_add(bytes.len());
        if self.medium.is_main_port() && self.connection.is_none() && self.bytes_read >= BYTES_BEFORE_KEY_MAX {
            return Err(io::Error::other("too many bytes without a valid key"));
        }
        Ok(())
    }

    async fn handle_packet(&mut self, content: &mut [u8]) -> io::Result<()> {
        let bytes = match self.listener.handle_packet(content, self.now()) {
            LinkEvent::Nothing => return Ok(()),
            LinkEvent::Call(call) => return self.answer(call).await,
            LinkEvent::Opened(device, bytes) => {
                self.connection = Connection::open(self.parts, self.network, device).await;
                bytes
            }
            LinkEvent::Bytes(bytes) => bytes,
        };
        if async { self.connection.as_mut()?.handle_bytes(bytes).await }.await.is_none() {
            self.close_connection()?;
        }
        Ok(())
    }

    /// Answers a call that was made with a key of its device, and on the main port refuses any other.
    async fn answer(&mut self, call: Call) -> io::Result<()> {
        if self.parts.clock.now() < self.next_call {
            return Ok(());
        }
        self.next_call = self.parts.clock.now() + SERIAL_CALL_INTERVAL;
        let key = match self.only_call {
            Some(checked) if checked.call == call => checked.key,
            Some(_) => return Err(io::Error::other("a second handshake")),
            None => match self.find_key(call).await {
                Ok(key) => key,
                // A read that fails is like a call that was lost.
                Err(_) => return Ok(()),
            },
        };
        if self.medium.is_main_port() {
            self.only_call = Some(CheckedCall { call, key });
        }
        let mut packet = Packet::default();
        if let Some(key) = key {
            let random = self.parts.entropy.bytes().map_err(|error| io::Error::other(error.to_string()))?;
            return self.port.write(self.listener.answer(call, key, random, &mut packet)).await;
        }
        tracing::debug!(device = call.device, "rejected a board with a wrong or revoked key");
        if self.medium.is_main_port() {
            // The board closes the connection. If this side did, a reset could destroy the refusal on its way.
            self.port.write(call.refusal(&mut packet)).await?;
        }
        Ok(())
    }

    /// Finds the key with which a call was made. This node's state is recent enough: a device calls again, and a majority
    /// confirms its login.
    async fn find_key(&self, call: Call) -> Result<Option<LinkKey>, QueryError> {
        let needs_board = self.medium.is_main_port();
        // Anybody can name any device, so the fair queue treats all links of a network as one connection.
        let queries = self.parts.queries.for_connection(self.network, 0);
        let hashes = queries.run(move |reader| {
            if needs_board && !reader.is_board(call.device)? {
                return Ok(Vec::new());
            }
            reader.valid_token_hashes(call.device)
        });
        let derive = |hash| LinkKey(Sha256::new().chain_update(LinkKey::LABEL).chain_update(hash).finalize().into());
        Ok(hashes.await?.into_iter().map(derive).find(|&key| call.has_key(key)))
    }
}
