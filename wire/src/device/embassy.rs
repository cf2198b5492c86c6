//! Network driver for [Embassy](https://embassy.dev), on any chip that embassy-net supports.
//!
//! A [`Client`] connects to the main port of a node, backs off, fails over, and keeps its messages and the addresses of the
//! servers in flash. The stack needs two sockets for it, one for TCP and one for DNS. Servers must have IPv4 addresses.
//!
//! Run the stack's `Runner` in a task of its own. Each poll of a socket wakes the runner, so a task that joins both never sleeps.
//!
//! `wire/firmware/wifi` in the repository is a complete program.

use core::future::poll_fn;
use core::ops::{Deref, DerefMut, Range};
use core::pin::pin;
use core::task::Poll;

use embassy_net::Stack;
use embassy_net::dns::DnsQueryType;
use embassy_net::tcp::{self, State, TcpSocket};
use embassy_time::{Duration, Instant, Timer, with_deadline};
use embedded_io_async::{ErrorType, Read, Write};
use embedded_storage::nor_flash::NorFlash;

use super::asynch;
use super::endpoint::{Endpoint, IoError};
use super::event::{Event, Loss};
use super::journal::{Journal, JournalError};
use super::key::Key;
use super::machine::{Buffers, Device};
use super::sealed::Sealed;
use super::servers::InvalidServers;
use crate::time::Millis;

/// Timeout of each step before a connection is open. With a round trip of two seconds, ARP and TCP take four.
const STEP_TIMEOUT: Duration = Duration::from_secs(6);

/// Pause after a failure of the flash. Each attempt erases pages, and so must not repeat quickly.
const FLASH_RETRY_DELAY: Duration = Duration::from_secs(10);

/// Bytes of each buffer of the socket. The link has one packet in flight, so this is enough for its retransmissions too.
const SOCKET_BUFFER_BYTES: usize = 512;

/// What a [`Client`] must know to find its cluster and log in.
#[derive(Clone, Copy)]
pub struct Config<'b> {
    /// The key of this board.
    pub key: Key,
    /// The address of one server or more, see [`Device::set_servers`].
    pub servers: &'b str,
    /// A new number from the chip's random number generator, see [`Device::new`].
    pub random: u32,
}

/// The memory of a [`Client`], 4.5 KiB by default. The parameters are the sizes of the three [`Buffers`].
pub struct Memory<const RECEIVE: usize = 1024, const TRANSMIT: usize = 512, const RECORD: usize = 2048> {
    receive: [u8; RECEIVE],
    transmit: [u8; TRANSMIT],
    record: [u8; RECORD],
    socket_receive: [u8; SOCKET_BUFFER_BYTES],
    socket_transmit: [u8; SOCKET_BUFFER_BYTES],
}

impl<const RECEIVE: usize, const TRANSMIT: usize, const RECORD: usize> Memory<RECEIVE, TRANSMIT, RECORD> {
    /// Creates zeroed memory.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            receive: [0; RECEIVE],
            transmit: [0; TRANSMIT],
            record: [0; RECORD],
            socket_receive: [0; SOCKET_BUFFER_BYTES],
            socket_transmit: [0; SOCKET_BUFFER_BYTES],
        }
    }
}

impl<const RECEIVE: usize, const TRANSMIT: usize, const RECORD: usize> Default for Memory<RECEIVE, TRANSMIT, RECORD> {
    fn default() -> Self {
        Self::new()
    }
}

/// Reason why a [`Client`] cannot start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub enum StartError {
    /// The journal cannot be opened.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// [`Config::servers`] is not valid.
    #[error(transparent)]
    Servers(#[from] InvalidServers),
    /// A parameter of [`Memory`] is below its minimum.
    #[error("a buffer is too small")]
    BufferTooSmall,
}

/// Progress of the TCP connection. It is kept here and not in a future, so that [`Client::next`] can be cancelled.
#[derive(Clone, Copy)]
enum Link {
    AwaitingNetwork {
        deadline: Instant,
    },
    Resolving {
        deadline: Instant,
    },
    Connecting {
        deadline: Instant,
    },
    /// The socket is open, or the device wants no connection.
    Settled,
}

/// A board's connection to its cluster. It dereferences to the [`Device`], which has the commands.
pub struct Client<'b, F> {
    device: Sealed<'b>,
    journal: Journal<F>,
    stack: Stack<'b>,
    socket: TcpSocket<'b>,
    link: Link,
    /// End of the pause after a failure of the flash.
    paused_until: Instant,
}

impl<'b, F: NorFlash> Client<'b, F> {
    /// Loads the record from the bytes `range` of the `flash`, which must be an even number of pages. Each half
    /// must be larger than `RECORD`. The network need not be up yet.
    ///
    /// # Errors
    /// See [`StartError`].
    ///
    /// # Panics
    /// If the stack has no free socket.
    pub fn new<const RECEIVE: usize, const TRANSMIT: usize, const RECORD: usize>(
        stack: Stack<'b>,
        config: &Config<'b>,
        flash: F,
        range: Range<u32>,
        memory: &'b mut Memory<RECEIVE, TRANSMIT, RECORD>,
    ) -> Result<Self, StartError> {
        let Memory { receive, transmit, record, socket_receive, socket_transmit } = memory;
        record.fill(0);
        let journal = Journal::open(flash, range, record)?;
        let buffers = Buffers { receive, transmit, record };
        let mut device = Sealed::new(&config.key, buffers, config.random).map_err(|_| StartError::BufferTooSmall)?;
        device.set_servers(config.servers)?;
        let mut socket = TcpSocket::new(stack, socket_receive, socket_transmit);
        socket.set_nagle_enabled(false);
        Ok(Self { device, journal, stack, socket, link: Link::Settled, paused_until: Instant::MIN })
    }

    /// Does all work until there is an event. No event requires an action, and [`Event::Store`] is never returned.
    ///
    /// Nothing is stored or sent while this future is not being polled, so call it again after each command.
    ///
    /// # Cancel safety
    /// The future may be dropped at any time, as in a `select` with a button and a timer. Only a DNS query then begins
    /// again, so a server's name is never resolved if the future is always dropped before the answer.
    ///
    /// # Errors
    /// [`JournalError`] if the flash has failed. Queued messages stay in RAM, and a later call tries again.
    pub async fn next(&mut self) -> Result<Event, JournalError> {
        // A timer yields even if it is due. That lets the stack send the reset for a socket that was just aborted.
        Timer::at(self.paused_until).await;
        let event = self.next_event().await.inspect_err(|_| self.paused_until = Instant::now() + FLASH_RETRY_DELAY)?;
        match event {
            Event::Connect { .. } => self.restart(Link::AwaitingNetwork { deadline: step_deadline() }),
            Event::Lost(_) | Event::Revoked => self.restart(Link::Settled),
            _ => {}
        }
        Ok(event)
    }

    /// Whether the device is idle, and the link has nothing to retransmit or acknowledge. This is the time to sleep.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.device.is_idle()
    }

    /// Closes the connection, like [`Device::sleep`].
    pub fn sleep(&mut self) {
        self.device.sleep();
        self.restart(Link::Settled);
    }

    fn restart(&mut self, link: Link) {
        self.socket.abort();
        self.link = link;
    }

    async fn next_event(&mut self) -> Result<Event, JournalError> {
        loop {
            if let Some(event) = self.device.poll_storing(&mut self.journal, millis_now())? {
                return Ok(event);
            }
            let step = match self.link {
                Link::AwaitingNetwork { deadline } => self.await_network(deadline).await,
                Link::Resolving { deadline } => self.resolve(deadline).await,
                Link::Connecting { deadline } => self.await_handshake(deadline).await,
                Link::Settled => {
                    let never = Millis::from_ms(u64::MAX);
                    let mut port = Unflushed(&mut self.socket);
                    match asynch::next(&mut self.device, &mut port, &mut self.journal, &mut Clock, never).await {
                        Ok(Some(event)) => return Ok(event),
                        Ok(None) => Ok(Link::Settled),
                        Err(IoError::Port(_)) => Err(Loss::Closed),
                        Err(IoError::Journal(error)) => return Err(error),
                    }
                }
            };
            match step {
                Ok(link) => self.link = link,
                Err(loss) => self.device.lose(loss),
            }
        }
    }

    async fn await_network(&self, deadline: Instant) -> Result<Link, Loss> {
        let is_up = async {
            self.stack.wait_link_up().await;
            self.stack.wait_config_up().await;
        };
        with_deadline(deadline, is_up).await.map_err(|_| Loss::NoNetwork)?;
        Ok(Link::Resolving { deadline: step_deadline() })
    }

    /// Finds the server's IP address, and begins to connect to it.
    async fn resolve(&mut self, deadline: Instant) -> Result<Link, Loss> {
        let server = self.device.server().ok_or(Loss::Unreachable)?;
        // The stack answers for an IP address by itself.
        let found = with_deadline(deadline, self.stack.dns_query(server.host, DnsQueryType::A)).await;
        let Ok(Ok(&[address, ..])) = found.as_ref().map(|found| found.as_deref()) else {
            return Err(Loss::Unreachable);
        };
        // The first poll starts the handshake, which continues without the future.
        let mut connect = pin!(self.socket.connect((address, server.port)));
        match poll_fn(|context| Poll::Ready(connect.as_mut().poll(context))).await {
            Poll::Ready(Err(_)) => Err(Loss::Unreachable),
            Poll::Ready(Ok(())) | Poll::Pending => Ok(Link::Connecting { deadline: step_deadline() }),
        }
    }

    async fn await_handshake(&self, deadline: Instant) -> Result<Link, Loss> {
        let mut writable = pin!(self.socket.wait_write_ready());
        // A refused connection never becomes writable, but it does wake the task.
        let handshake = poll_fn(|context| match self.socket.state() {
            State::Closed => Poll::Ready(Err(Loss::Unreachable)),
            _ => writable.as_mut().poll(context).map(|()| Ok(Link::Settled)),
        });
        with_deadline(deadline, handshake).await.unwrap_or(Err(Loss::Unreachable))
    }
}

impl<'b, F> Deref for Client<'b, F> {
    type Target = Device<'b>;

    fn deref(&self) -> &Device<'b> {
        &self.device
    }
}

impl<F> DerefMut for Client<'_, F> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.device
    }
}

/// A socket whose flush does nothing. The stack sends without one, and waiting for the acknowledgement would delay reads.
struct Unflushed<'s, 'b>(&'s mut TcpSocket<'b>);

impl ErrorType for Unflushed<'_, '_> {
    type Error = tcp::Error;
}

impl Read for Unflushed<'_, '_> {
    async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, tcp::Error> {
        self.0.read(buffer).await
    }
}

impl Write for Unflushed<'_, '_> {
    async fn write(&mut self, bytes: &[u8]) -> Result<usize, tcp::Error> {
        self.0.write(bytes).await
    }

    async fn flush(&mut self) -> Result<(), tcp::Error> {
        Ok(())
    }
}

/// Embassy's clock, for [`asynch::next`] and for the commands that take the time.
#[derive(Debug, Clone, Copy)]
pub struct Clock;

impl asynch::Timer for Clock {
    fn now(&self) -> Millis {
        millis_now()
    }

    fn at(&mut self, moment: Millis) -> impl Future<Output = ()> {
        Timer::at(Instant::try_from_millis(moment.as_ms()).unwrap_or(Instant::MAX))
    }
}

fn millis_now() -> Millis {
    Millis::from_ms(Instant::now().as_millis())
}

fn step_deadline() -> Instant {
    Instant::now() + STEP_TIMEOUT
}
