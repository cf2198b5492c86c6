//! The simulated network: the sockets of all machines, and the links between them.
//!
//! A datagram may be lost, duplicated or reordered. A stream retransmits a lost segment with exponential backoff, as
//! TCP does, and arrives in pieces of any size. Its window is unbounded, so a writer never blocks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use libc::{EADDRINUSE, EAGAIN, ECONNREFUSED, ECONNRESET, EPIPE, EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};

use crate::event_queue::{Event, EventQueue, Outcome};

/// Initial retransmission timeout, as on Linux. It doubles up to [`RETRANSMIT_TIMEOUT_MAX`].
const RETRANSMIT_TIMEOUT_MIN: Duration = Duration::from_millis(200);
const RETRANSMIT_TIMEOUT_MAX: Duration = Duration::from_millis(3200);

/// Maximum number of datagrams queued in a socket. Linux's default buffer holds about this many.
const DATAGRAMS_MAX: usize = 128;

/// First ephemeral port.
const FIRST_FREE_PORT: u16 = 32768;

/// One direction of the link between two machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Link {
    /// Minimum latency.
    pub delay: Duration,
    /// Maximum extra latency. It is random for each packet, which reorders them.
    pub jitter: Duration,
    /// Percentage of packets that are lost.
    pub loss_percent: u32,
    /// Percentage of datagrams that arrive twice.
    pub duplicate_percent: u32,
}

impl Link {
    /// A healthy LAN link.
    pub const HEALTHY: Link =
        Link { delay: Duration::from_micros(200), jitter: Duration::ZERO, loss_percent: 0, duplicate_percent: 0 };
    /// A link that drops everything.
    pub const CUT: Link = Link { loss_percent: 100, ..Link::HEALTHY };

    fn loses(self, events: &mut EventQueue) -> bool {
        events.rng.u32(..100) < self.loss_percent
    }

    fn carry(self, events: &mut EventQueue, event: Event) {
        let time = self.delay + events.up_to(self.jitter);
        events.schedule(time, event);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Protocol {
    Udp,
    Tcp,
    /// A stream within one machine. Its port is the inode of its path.
    Unix,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    Unconnected,
    Listening,
    Connecting,
    Connected,
    /// The other side has sent its last byte.
    Finished,
    /// Every call ends with this error.
    Failed(i32),
    Closed,
}

#[derive(Debug)]
enum Segment {
    Open,
    Accept,
    Bytes(Vec<u8>),
    Finish,
    Reset,
}

#[derive(Debug)]
pub(crate) struct Socket {
    pub(crate) protocol: Protocol,
    pub(crate) phase: Phase,
    pub(crate) local: SocketAddrV4,
    pub(crate) remote: SocketAddrV4,
    /// Timeout of blocking calls: zero on a non-blocking socket, `None` for no timeout.
    pub(crate) timeout: Option<Duration>,
    pub(crate) datagrams: VecDeque<(SocketAddrV4, Vec<u8>)>,
    /// Connections that wait to be accepted.
    pub(crate) accept_queue: VecDeque<usize>,
    received: VecDeque<u8>,
    /// An [`Event::Segment`] is scheduled whenever this is not empty.
    unsent: VecDeque<Segment>,
    retransmit_timeout: Duration,
    /// Socket at the other end, while segments can reach it.
    peer: Option<usize>,
}

impl Socket {
    /// Events that epoll reports for this socket now.
    pub(crate) fn readiness(&self) -> i32 {
        let has_input = !(self.received.is_empty() && self.datagrams.is_empty() && self.accept_queue.is_empty());
        let input = if has_input { EPOLLIN } else { 0 };
        match self.phase {
            Phase::Listening | Phase::Connecting | Phase::Closed => input,
            Phase::Unconnected | Phase::Connected => input | EPOLLOUT,
            Phase::Finished => EPOLLIN | EPOLLOUT | EPOLLRDHUP,
            Phase::Failed(_) => EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP | EPOLLERR,
        }
    }

    pub(crate) fn receive(&mut self, buffer: &mut [u8], peeks: bool) -> Outcome<usize> {
        if self.received.is_empty() {
            return match self.phase {
                Phase::Finished => Ok(0),
                Phase::Failed(error) => Err(error),
                _ => Err(EAGAIN),
            };
        }
        let count = self.received.len().min(buffer.len());
        buffer[..count].copy_from_slice(&self.received.make_contiguous()[..count]);
        self.received.drain(..if peeks { 0 } else { count });
        Ok(count)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Network {
    pub(crate) sockets: Vec<Socket>,
    /// Links by source and destination. All others are healthy.
    pub(crate) links: BTreeMap<(Ipv4Addr, Ipv4Addr), Link>,
    pub(crate) without_power: BTreeSet<Ipv4Addr>,
    bound: BTreeMap<(Protocol, SocketAddrV4), usize>,
}

impl Network {
    pub(crate) fn open(&mut self, protocol: Protocol, host: Ipv4Addr) -> usize {
        let port = FIRST_FREE_PORT | self.sockets.len() as u16;
        self.sockets.push(Socket {
            protocol,
            phase: Phase::Unconnected,
            local: SocketAddrV4::new(host, port),
            remote: SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0),
            timeout: None,
            datagrams: VecDeque::new(),
            accept_queue: VecDeque::new(),
            received: VecDeque::new(),
            unsent: VecDeque::new(),
            retransmit_timeout: RETRANSMIT_TIMEOUT_MIN,
            peer: None,
        });
        self.sockets.len() - 1
    }

    /// Binds a socket to a port of its machine; 0 leaves the choice to the system.
    pub(crate) fn bind(&mut self, id: usize, port: u16) -> Outcome<()> {
        let socket = &mut self.sockets[id];
        if port != 0 {
            socket.local.set_port(port);
        }
        if *self.bound.entry((socket.protocol, socket.local)).or_insert(id) == id { Ok(()) } else { Err(EADDRINUSE) }
    }

    pub(crate) fn connect(&mut self, events: &mut EventQueue, id: usize, remote: SocketAddrV4) {
        let socket = &mut self.sockets[id];
        socket.remote = remote;
        if socket.protocol != Protocol::Udp {
            socket.phase = Phase::Connecting;
            self.queue(events, id, Segment::Open);
        }
    }

    pub(crate) fn send(&mut self, events: &mut EventQueue, id: usize, bytes: &[u8]) -> Outcome<usize> {
        match self.sockets[id].phase {
            Phase::Connected | Phase::Finished => {}
            Phase::Connecting => return Err(EAGAIN),
            _ => return Err(EPIPE),
        }
        let first = if events.rng.u32(..16) == 0 { events.rng.usize(..=bytes.len()) } else { bytes.len() };
        for piece in [&bytes[..first], &bytes[first..]].into_iter().filter(|piece| !piece.is_empty()) {
            self.queue(events, id, Segment::Bytes(piece.to_vec()));
        }
        Ok(bytes.len())
    }

    pub(crate) fn send_datagram(&mut self, events: &mut EventQueue, id: usize, to: SocketAddrV4, bytes: Vec<u8>) {
        let from = self.sockets[id].local;
        let (link, datagram) = (self.link(from, to), Event::Datagram { from, to, bytes });
        if link.loses(events) {
            return;
        }
        if events.rng.u32(..100) < link.duplicate_percent {
            link.carry(events, datagram.clone());
        }
        link.carry(events, datagram);
    }

    /// Shuts down the sending side of a stream.
    pub(crate) fn finish(&mut self, events: &mut EventQueue, id: usize) {
        self.queue(events, id, Segment::Finish);
    }

    pub(crate) fn close(&mut self, events: &mut EventQueue, id: usize) {
        self.bound.retain(|_, bound| *bound != id);
        while let Some(unaccepted) = self.sockets[id].accept_queue.pop_front() {
            self.close(events, unaccepted);
        }
        let socket = &mut self.sockets[id];
        socket.phase = Phase::Closed;
        if self.without_power.contains(socket.local.ip()) || socket.peer.is_none() {
            socket.unsent.clear();
        } else {
            let last = if socket.received.is_empty() { Segment::Finish } else { Segment::Reset };
            self.queue(events, id, last);
        }
    }

    /// Permanently black-holes the TCP connections of a machine, as when it has moved to another network.
    pub(crate) fn sever(&mut self, host: Ipv4Addr) {
        for socket in self.sockets.iter_mut().filter(|socket| socket.protocol == Protocol::Tcp) {
            if [socket.local.ip(), socket.remote.ip()].contains(&&host) {
                socket.peer = None;
            }
        }
    }

    fn link(&self, from: SocketAddrV4, to: SocketAddrV4) -> Link {
        if self.without_power.contains(to.ip()) {
            return Link::CUT;
        }
        self.links.get(&(*from.ip(), *to.ip())).copied().unwrap_or(Link::HEALTHY)
    }

    fn queue(&mut self, events: &mut EventQueue, id: usize, segment: Segment) {
        let socket = &self.sockets[id];
        if socket.unsent.is_empty() {
            self.link(socket.local, socket.remote).carry(events, Event::Segment(id));
        }
        self.sockets[id].unsent.push_back(segment);
    }

    /// Returns the socket that has received the datagram, if one has.
    pub(crate) fn handle_datagram(&mut self, from: SocketAddrV4, to: SocketAddrV4, bytes: Vec<u8>) -> Option<usize> {
        let id = *self.bound.get(&(Protocol::Udp, to))?;
        let waiting = &mut self.sockets[id].datagrams;
        (waiting.len() < DATAGRAMS_MAX).then(|| waiting.push_back((from, bytes))).map(|()| id)
    }

    /// Delivers the oldest unsent segment of a socket. Returns the socket whose readiness may have changed.
    pub(crate) fn handle_segment(&mut self, events: &mut EventQueue, id: usize) -> Option<usize> {
        let link = self.link(self.sockets[id].local, self.sockets[id].remote);
        let sender = &mut self.sockets[id];
        if !sender.unsent.is_empty() && link.loses(events) {
            events.schedule(sender.retransmit_timeout, Event::Segment(id));
            sender.retransmit_timeout = RETRANSMIT_TIMEOUT_MAX.min(sender.retransmit_timeout * 2);
            return None;
        }
        sender.retransmit_timeout = RETRANSMIT_TIMEOUT_MIN;
        let segment = sender.unsent.pop_front()?;
        if !sender.unsent.is_empty() {
            // The next segment was in flight together with this one.
            Link::HEALTHY.carry(events, Event::Segment(id));
        }
        if let Segment::Open = segment {
            return Some(self.handle_opening(events, id));
        }
        let peer = sender.peer?;
        let receiver = &mut self.sockets[peer];
        match (segment, receiver.phase) {
            (Segment::Bytes(_), Phase::Closed) => self.queue(events, peer, Segment::Reset),
            (_, Phase::Closed | Phase::Failed(_)) | (Segment::Open, _) => {}
            (Segment::Accept, _) => receiver.phase = Phase::Connected,
            (Segment::Bytes(bytes), _) => receiver.received.extend(bytes),
            (Segment::Finish, _) => receiver.phase = Phase::Finished,
            (Segment::Reset, _) => receiver.phase = Phase::Failed(ECONNRESET),
        }
        Some(peer)
    }

    fn handle_opening(&mut self, events: &mut EventQueue, id: usize) -> usize {
        let Socket { protocol, local, remote, .. } = self.sockets[id];
        let bound = self.bound.get(&(protocol, remote)).copied();
        let Some(listener) = bound.filter(|&bound| self.sockets[bound].phase == Phase::Listening) else {
            self.sockets[id].phase = Phase::Failed(ECONNREFUSED);
            return id;
        };
        let accepted = self.open(protocol, *remote.ip());
        let socket = &mut self.sockets[accepted];
        (socket.phase, socket.local, socket.remote, socket.peer) = (Phase::Connected, remote, local, Some(id));
        self.sockets[id].peer = Some(accepted);
        self.sockets[listener].accept_queue.push_back(accepted);
        self.queue(events, accepted, Segment::Accept);
        listener
    }
}
