//! One serial link, which carries one connection after another. A peer without a valid key gets no reply and no
//! session.

use std::convert::Infallible;
use std::io;
use std::time::Duration;

use node_base::fairness::network::Network;
use node_base::limits::SERIAL_CALL_INTERVAL;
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

struct SerialLink<'p> {
    parts: &'p Parts,
    port: Port,
    network: Network,
    listener: Listener,
    /// Session of the listener's channel. Both begin and end together.
    connection: Option<Connection<'p>>,
    /// Zero of the channel's clock.
    began: Instant,
    /// End of the last connection.
    unused_since: Instant,
    /// Time before which calls are ignored.
    next_call: Instant,
}

/// Serves a link until it fails. One over TCP has a `slot`, and ends after [`SERIAL_UNUSED_MAX`] too.
pub(super) async fn serve(
    port: Port,
    network: Network,
    slot: Option<&HeldSlots>,
    parts: &Parts,
) -> io::Result<Infallible> {
    let began = parts.clock.now();
    let listener = Listener::default();
    let mut link =
        SerialLink { parts, port, network, listener, connection: None, began, unused_since: began, next_call: began };
    let mut packet = Packet::default();
    let mut bytes = [0; SERIAL_READ_BYTES];
    let mut read = 0;
    loop {
        let deadline = link.transmit().await?.or(slot.map(|_| link.unused_since + SERIAL_UNUSED_MAX));
        slot.inspect(|slot| slot.note_login(link.connection.is_some()));
        if link.connection.is_none() && deadline.is_some_and(|at| at <= parts.clock.now()) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        let len = tokio::select! {
            len = link.port.read(&mut bytes[read..]) => len?,
            Some(()) = async { link.connection.as_mut()?.next_frame().await } => continue,
            () = tokio::time::sleep_until(deadline.unwrap_or(began)), if deadline.is_some() => continue,
        };
        for byte in &bytes[read..read + len] {
            if let Some(content) = packet.handle_byte(*byte) {
                link.handle_packet(content).await?;
            }
        }
        read = (read + len) % SERIAL_READ_BYTES;
        if read == 0 {
            tokio::time::sleep(SERIAL_READ_INTERVAL).await;
        }
    }
}

impl SerialLink<'_> {
    fn now(&self) -> Millis {
        Millis::from_ms((self.parts.clock.now() - self.began).as_millis() as u64)
    }

    fn hang_up(&mut self) {
        self.connection = None;
        self.listener.channel = None;
        self.unused_since = self.parts.clock.now();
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
            self.hang_up();
            return Ok(None);
        }
        self.port.write(channel.poll_transmit(now, &mut Packet::default())).await?;
        Ok(Some(channel.poll_timeout().map_or(end, |at| end.min(self.began + Duration::from_millis(at.as_ms())))))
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
            self.hang_up();
        }
        Ok(())
    }

    /// Answers a call that was made with a key of its device. This node's state is recent enough: a device calls again,
    /// and a majority confirms its login.
    async fn answer(&mut self, call: Call) -> io::Result<()> {
        if self.parts.clock.now() < self.next_call {
            return Ok(());
        }
        self.next_call = self.parts.clock.now() + SERIAL_CALL_INTERVAL;
        // A read that fails is like a call that was lost.
        let hashes =
            self.parts.queries.run(move |reader| reader.valid_token_hashes(call.device)).await.unwrap_or_default();
        let mut packet = Packet::default();
        for hash in hashes {
            let key = LinkKey(Sha256::new().chain_update(LinkKey::LABEL).chain_update(hash).finalize().into());
            let random = self.parts.entropy.bytes().map_err(|error| io::Error::other(error.to_string()))?;
            let answer = self.listener.answer(call, key, random, &mut packet);
            if !answer.is_empty() {
                return self.port.write(answer).await;
            }
        }
        tracing::debug!(device = call.device, "rejected a board with a wrong or revoked key");
        Ok(())
    }
}
