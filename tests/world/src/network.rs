//! Sockets of all machines, and the lines between them.
//!
//! A datagram may be lost, doubled and overtaken. A stream repeats a lost segment after a growing pause, as TCP does, and
//! arrives in pieces of any size. Its window has no bound, so a writer never waits.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::time::Duration;

use libc::{EADDRINUSE, EAGAIN, ECONNREFUSED, ECONNRESET, EPIPE, EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};

use crate::agenda::{Agenda, Event, Outcome};

/// First pause before a lost segment is repeated, as on Linux. It doubles up to [`REPEAT_PAUSE_MAX`].
const REPEAT_PAUSE_MIN: Duration = Duration::from_millis(200);
const REPEAT_PAUSE_MAX: Duration = Duration::from_millis(3200);

/// Datagrams that wait in a socket. Linux's usual buffer holds about so many.
const DATAGRAMS_MAX: usize = 128;

/// First port that the system chooses.
const FIRST_FREE_PORT: u16 = 32768;

/// One direction of the way between two machines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Line {
    /// Shortest time of a packet.
    pub delay: Duration,
    /// Longest further time, which is drawn for each packet and so reorders them.
    pub jitter: Duration,
    /// Packets in a hundred that are lost.
    pub lost_percent: u32,
    /// Datagrams in a hundred that arrive twice.
    pub doubled_percent: u32,
}

impl Line {
    /// A cable in one building.
    pub const SOUND: Line =
        Line { delay: Duration::from_micros(200), jitter: Duration::ZERO, lost_percent: 0, doubled_percent: 0 };
    /// A line that carries nothing.
    pub const CUT: Line = Line { lost_percent: 100, ..Line::SOUND };

    fn loses(self, agenda: &mut Agenda) -> bool {
        agenda.rng.u32(..100) < self.lost_percent
    }

    fn carry(self, agenda: &mut Agenda, event: Event) {
        let time = self.delay + agenda.up_to(self.jitter);
        agenda.plan(time, event);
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
    /// Time for which a call waits: zero on a socket that does not block, `None` for ever.
    pub(crate) patience: Option<Duration>,
    pub(crate) datagrams: VecDeque<(SocketAddrV4, Vec<u8>)>,
    /// Connections that wait to be accepted.
    pub(crate) arrivals: VecDeque<usize>,
    received: VecDeque<u8>,
    /// An [`Event::Segment`] is planned whenever this is not empty.
    unsent: VecDeque<Segment>,
    repeat_pause: Duration,
    /// Socket at the other end, while segments can reach it.
    partner: Option<usize>,
}

impl Socket {
    /// Events that epoll reports for this socket now.
    pub(crate) fn readiness(&self) -> i32 {
        let has_input = !(self.received.is_empty() && self.datagrams.is_empty() && self.arrivals.is_empty());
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
    /// Lines by their two ends. All others are sound.
    pub(crate) lines: BTreeMap<(Ipv4Addr, Ipv4Addr), Line>,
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
            patience: None,
            datagrams: VecDeque::new(),
            arrivals: VecDeque::new(),
            received: VecDeque::new(),
            unsent: VecDeque::new(),
            repeat_pause: REPEAT_PAUSE_MIN,
            partner: None,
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

    pub(crate) fn connect(&mut self, agenda: &mut Agenda, id: usize, remote: SocketAddrV4) {
        let socket = &mut self.sockets[id];
        socket.remote = remote;
        if socket.protocol != Protocol::Udp {
            socket.phase = Phase::Connecting;
            self.queue(agenda, id, Segment::Open);
        }
    }

    pub(crate) fn send(&mut self, agenda: &mut Agenda, id: usize, bytes: &[u8]) -> Outcome<usize> {
        match self.sockets[id].phase {
            Phase::Connected | Phase::Finished => {}
            Phase::Connecting => return Err(EAGAIN),
            _ => return Err(EPIPE),
        }
        let first = if agenda.rng.u32(..16) == 0 { agenda.rng.usize(..=bytes.len()) } else { bytes.len() };
        for piece in [&bytes[..first], &bytes[first..]].into_iter().filter(|piece| !piece.is_empty()) {
            self.queue(agenda, id, Segment::Bytes(piece.to_vec()));
        }
        Ok(bytes.len())
    }

    pub(crate) fn send_datagram(&mut self, agenda: &mut Agenda, id: usize, to: SocketAddrV4, bytes: Vec<u8>) {
        let from = self.sockets[id].local;
        let (line, datagram) = (self.line(from, to), Event::Datagram { from, to, bytes });
        if line.loses(agenda) {
            return;
        }
        if agenda.rng.u32(..100) < line.doubled_percent {
            line.carry(agenda, datagram.clone());
        }
        line.carry(agenda, datagram);
    }

    /// Ends the bytes that this side of a stream sends.
    pub(crate) fn finish(&mut self, agenda: &mut Agenda, id: usize) {
        self.queue(agenda, id, Segment::Finish);
    }

    pub(crate) fn close(&mut self, agenda: &mut Agenda, id: usize) {
        self.bound.retain(|_, bound| *bound != id);
        while let Some(unaccepted) = self.sockets[id].arrivals.pop_front() {
            self.close(agenda, unaccepted);
        }
        let socket = &mut self.sockets[id];
        socket.phase = Phase::Closed;
        if self.without_power.contains(socket.local.ip()) || socket.partner.is_none() {
            socket.unsent.clear();
        } else {
            let last = if socket.received.is_empty() { Segment::Finish } else { Segment::Reset };
            self.queue(agenda, id, last);
        }
    }

    /// Makes the TCP connections of a machine silent for good, as when it has moved to another network.
    pub(crate) fn sever(&mut self, host: Ipv4Addr) {
        for socket in self.sockets.iter_mut().filter(|socket| socket.protocol == Protocol::Tcp) {
            if [socket.local.ip(), socket.remote.ip()].contains(&&host) {
                socket.partner = None;
            }
        }
    }

    fn line(&self, from: SocketAddrV4, to: SocketAddrV4) -> Line {
        if self.without_power.contains(to.ip()) {
            return Line::CUT;
        }
        self.lines.get(&(*from.ip(), *to.ip())).copied().unwrap_or(Line::SOUND)
    }

    fn queue(&mut self, agenda: &mut Agenda, id: usize, segment: Segment) {
        let socket = &self.sockets[id];
        if socket.unsent.is_empty() {
            self.line(socket.local, socket.remote).carry(agenda, Event::Segment(id));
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
    pub(crate) fn handle_segment(&mut self, agenda: &mut Agenda, id: usize) -> Option<usize> {
        let line = self.line(self.sockets[id].local, self.sockets[id].remote);
        let sender = &mut self.sockets[id];
        if !sender.unsent.is_empty() && line.loses(agenda) {
            agenda.plan(sender.repeat_pause, Event::Segment(id));
            sender.repeat_pause = REPEAT_PAUSE_MAX.min(sender.repeat_pause * 2);
            return None;
        }
        sender.repeat_pause = REPEAT_PAUSE_MIN;
        let segment = sender.unsent.pop_front()?;
        if !sender.unsent.is_empty() {
            // The next segment has been on its way beside this one.
            Line::SOUND.carry(agenda, Event::Segment(id));
        }
        if let Segment::Open = segment {
            return Some(self.handle_opening(agenda, id));
        }
        let partner = sender.partner?;
        let receiver = &mut self.sockets[partner];
        match (segment, receiver.phase) {
            (Segment::Bytes(_), Phase::Closed) => self.queue(agenda, partner, Segment::Reset),
            (_, Phase::Closed | Phase::Failed(_)) | (Segment::Open, _) => {}
            (Segment::Accept, _) => receiver.phase = Phase::Connected,
            (Segment::Bytes(bytes), _) => receiver.received.extend(bytes),
            (Segment::Finish, _) => receiver.phase = Phase::Finished,
            (Segment::Reset, _) => receiver.phase = Phase::Failed(ECONNRESET),
        }
        Some(partner)
    }

    fn handle_opening(&mut self, agenda: &mut Agenda, id: usize) -> usize {
        let Socket { protocol, local, remote, .. } = self.sockets[id];
        let bound = self.bound.get(&(protocol, remote)).copied();
        let Some(listener) = bound.filter(|&bound| self.sockets[bound].phase == Phase::Listening) else {
            self.sockets[id].phase = Phase::Failed(ECONNREFUSED);
            return id;
        };
        let accepted = self.open(protocol, *remote.ip());
        let socket = &mut self.sockets[accepted];
        (socket.phase, socket.local, socket.remote, socket.partner) = (Phase::Connected, remote, local, Some(id));
        self.sockets[id].partner = Some(accepted);
        self.sockets[listener].arrivals.push_back(accepted);
        self.queue(agenda, accepted, Segment::Accept);
        listener
    }
}
