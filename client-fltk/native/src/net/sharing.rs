//! Lets several programs share one profile over a local socket.
//!
//! One process owns a profile, because a device has one token and one series of sequence numbers. `chat tail` or the
//! desktop client may own it all day, so other programs attach to the owner's driver instead. The socket is in the
//! profile's directory, which only its user can access.
//!
//! The protocol is the driver's own interface as lines of JSON: `[ticket, command]` in one direction and [`Event`]s in the
//! other, beginning with the model. It is private to one release; a program that cannot parse a line detaches.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use client_core::command::{Command, Event, Ticket};
use client_core::model::Model;
use mio::{Interest, Registry, Token};

use super::socket::nonblocking;
use crate::env::Clock;
use crate::limits::{ATTACHED_BACKLOG_BYTES_MAX, ATTACHED_COMMAND_BYTES_MAX, ATTACHED_MAX};
use crate::platform::{self, LocalStream, PolledListener, PolledStream};
use crate::profile::SOCKET;

/// Lowest ticket under which the engine sees a command of an attached program. The owner's tickets are below.
const FOREIGN: u64 = 1 << 63;

/// Shortest socket timeout; zero would mean none.
const TIMEOUT_MIN: Duration = Duration::from_millis(1);

/// Connection to the driver of the program that owns a profile.
#[derive(Debug)]
pub struct Attached {
    stream: BufReader<LocalStream>,
    /// Part of an event that had arrived when a wait timed out.
    line: Vec<u8>,
    last_ticket: u64,
}

impl Attached {
    /// Attaches to the owner of the profile in `directory`, and returns its model. `None` if the owner does not share the
    /// profile, serves [`ATTACHED_MAX`] programs already, or does not answer within `timeout`.
    #[must_use]
    pub fn connect(directory: &Path, timeout: Duration) -> Option<(Self, Model)> {
        let stream = platform::connect(&directory.join(SOCKET)).ok()?;
        stream.set_write_timeout(Some(timeout.max(TIMEOUT_MIN))).ok()?;
        let mut attached = Self { stream: BufReader::new(stream), line: Vec::new(), last_ticket: 0 };
        let Event::Model(mut model) = attached.wait_event(timeout).ok()?? else { return None };
        model.reindex_names();
        Some((attached, *model))
    }

    /// Sends a command, as [`Driver::send`](super::driver::Driver::send) does.
    ///
    /// # Errors
    /// The owner has ended or does not read, or the command changes the login.
    pub fn send(&mut self, command: &Command) -> io::Result<Ticket> {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        let mut line = serde_json::to_vec(&(ticket, command))?;
        line.push(b'\n');
        self.stream.get_mut().write_all(&line)?;
        Ok(ticket)
    }

    /// Waits for the next event; `None` if none comes within `timeout`.
    ///
    /// # Errors
    /// The owner has ended, has disconnected this program for not reading, or is of another release.
    pub fn wait_event(&mut self, timeout: Duration) -> io::Result<Option<Event>> {
        let begun = Clock::start();
        loop {
            self.stream.get_ref().set_read_timeout(Some(timeout.saturating_sub(begun.elapsed()).max(TIMEOUT_MIN)))?;
            match self.stream.read_until(b'\n', &mut self.line) {
                // At the end of the stream the line is empty or cut short, and so fails to parse.
                Ok(_) => return Ok(Some(serde_json::from_slice(&std::mem::take(&mut self.line))?)),
                Err(error) if !matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => {
                    return Err(error);
                }
                Err(_) if begun.elapsed() >= timeout => return Ok(None),
                Err(_) => {}
            }
        }
    }
}

/// The owner's side. No call blocks.
pub(super) struct Sharing {
    listener: PolledListener,
    /// First line of every connection.
    key: String,
    path: PathBuf,
    /// Poller token of the listener. The programs have those above it.
    first: usize,
    programs: BTreeMap<usize, Program>,
    next_ticket: u64,
    commands: Vec<(Ticket, Command)>,
}

struct Program {
    stream: PolledStream,
    /// Whether the key has arrived. Nothing is sent before.
    is_authenticated: bool,
    incoming: Vec<u8>,
    outgoing: Vec<u8>,
    /// Bound of `outgoing`; `None` until the model was queued.
    outgoing_bytes_max: Option<usize>,
    /// The program's own tickets of unanswered commands, by the ticket that the engine knows.
    tickets: BTreeMap<Ticket, Ticket>,
}

impl Sharing {
    /// Listens in the directory of a profile that this process has locked. `token` and all tokens above it belong to
    /// this side.
    ///
    /// # Errors
    /// [`io::Error`] of the system, for example if the path is too long for a socket, which takes about a hundred
    /// bytes.
    pub(super) fn open(directory: &Path, registry: &Registry, token: Token) -> io::Result<Self> {
        let path = directory.join(SOCKET);
        let (listener, key) = platform::listen(&path)?;
        listener.set_nonblocking(true)?;
        let mut listener = PolledListener::from_std(listener);
        registry.register(&mut listener, token, Interest::READABLE)?;
        Ok(Self {
            listener,
            key,
            path,
            first: token.0,
            programs: BTreeMap::new(),
            next_ticket: FOREIGN,
            commands: Vec::new(),
        })
    }

    /// Handles an event of the poller for one of the sockets.
    pub(super) fn ready(&mut self, registry: &Registry, token: Token) {
        if token.0 == self.first {
            self.accept(registry);
        } else if self.read(token.0).is_none() {
            self.programs.remove(&token.0);
        }
    }

    fn accept(&mut self, registry: &Registry) {
        while let Ok((mut stream, _)) = self.listener.accept() {
            // Without a free token the connection is closed, and the program tries again.
            let free = (self.first + 1..=self.first + ATTACHED_MAX).find(|token| !self.programs.contains_key(token));
            let free =
                free.or_else(|| self.programs.iter().find(|(_, it)| !it.is_authenticated).map(|(token, _)| *token));
            if let Some(free) = free
                && registry.register(&mut stream, Token(free), Interest::READABLE | Interest::WRITABLE).is_ok()
            {
                let (incoming, outgoing, tickets) = Default::default();
                self.programs.insert(
                    free,
                    Program { stream, is_authenticated: false, incoming, outgoing, outgoing_bytes_max: None, tickets },
                );
                self.ready(registry, Token(free));
            }
        }
    }

    /// Reads the commands of a program. `None`: the connection is closed, or a command is malformed.
    fn read(&mut self, token: usize) -> Option<()> {
        let program = self.programs.get_mut(&token)?;
        let mut buffer = [0; 4096];
        while let Some(count) = nonblocking(|| program.stream.read(&mut buffer)).ok()? {
            if count == 0 {
                return None;
            }
            for part in buffer[..count].split_inclusive(|&byte| byte == b'\n') {
                program.incoming.extend_from_slice(part);
                if part.ends_with(b"\n") && !program.is_authenticated {
                    program.is_authenticated =
                        (std::mem::take(&mut program.incoming) == self.key.as_bytes()).then_some(true)?;
                } else if part.ends_with(b"\n") {
                    let (theirs, command) = serde_json::from_slice(&std::mem::take(&mut program.incoming)).ok()?;
                    self.next_ticket += 1;
                    program.tickets.insert(Ticket(self.next_ticket), theirs);
                    self.commands.push((Ticket(self.next_ticket), command));
                }
            }
            if program.incoming.len() > ATTACHED_COMMAND_BYTES_MAX {
                return None;
            }
        }
        Some(())
    }

    /// Whether a program has attached since the last [`Sharing::flush`].
    pub(super) fn has_new_program(&self) -> bool {
        self.programs.values().any(|program| program.is_authenticated && program.outgoing_bytes_max.is_none())
    }

    /// Takes the commands that have arrived since the last call. The caller passes them to the engine.
    pub(super) fn take_commands(&mut self) -> Vec<(Ticket, Command)> {
        std::mem::take(&mut self.commands)
    }

    /// Queues an event for the programs that it concerns. Returns whether it concerns the owner.
    pub(super) fn forward(&mut self, event: &Event) -> bool {
        for program in self.programs.values_mut().filter(|program| program.outgoing_bytes_max.is_some()) {
            match event {
                Event::Queued { ticket, key } => {
                    if let Some(&ticket) = program.tickets.get(ticket) {
                        program.queue(&Event::Queued { ticket, key: *key });
                    }
                }
                Event::Answer { ticket, outcome } => {
                    if let Some(ticket) = program.tickets.remove(ticket) {
                        program.queue(&Event::Answer { ticket, outcome: outcome.clone() });
                    }
                }
                Event::Model(_) | Event::Changed(_) | Event::Broken(_) => program.queue(event),
            }
        }
        !matches!(event, Event::Queued { ticket, .. } | Event::Answer { ticket, .. } if ticket.0 >= FOREIGN)
    }

    /// Queues the `model` for new programs, and writes as much as the sockets take.
    pub(super) fn flush(&mut self, model: impl Fn() -> Event) {
        self.programs.retain(|_, program| {
            if !program.is_authenticated {
                return true;
            }
            if program.outgoing_bytes_max.is_none() {
                program.queue(&model());
                program.outgoing_bytes_max = Some(program.outgoing.len() + ATTACHED_BACKLOG_BYTES_MAX);
            }
            program.write().is_ok() && Some(program.outgoing.len()) <= program.outgoing_bytes_max
        });
    }
}

impl Program {
    fn queue(&mut self, event: &Event) {
        serde_json::to_writer(&mut self.outgoing, event).expect("events serialize to JSON");
        self.outgoing.push(b'\n');
    }

    fn write(&mut self) -> io::Result<()> {
        while !self.outgoing.is_empty()
            && let Some(count) = nonblocking(|| self.stream.write(&self.outgoing))?
        {
            self.outgoing.drain(..count);
        }
        Ok(())
    }
}

impl Drop for Sharing {
    fn drop(&mut self) {
        // The next process removes the file if this fails.
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use mio::Poll;

    use super::*;
    use client_core::model::Delta;

    #[test]
    fn connection_without_the_key_gets_nothing() {
        let (directory, poll) = (tempfile::tempdir().unwrap(), Poll::new().unwrap());
        let mut sharing = Sharing::open(directory.path(), poll.registry(), Token(0)).unwrap();
        let mut other = LocalStream::connect(directory.path().join(SOCKET)).unwrap();
        sharing.ready(poll.registry(), Token(0));
        sharing.flush(|| unreachable!());
        other.write_all(b"guess\n").unwrap();
        sharing.ready(poll.registry(), Token(1));
        assert_eq!(other.read(&mut [0]).unwrap(), 0);
    }

    #[test]
    fn attached_programs_and_their_backlogs_are_bounded() {
        let directory = tempfile::tempdir().unwrap();
        let poll = Poll::new().unwrap();
        let mut sharing = Sharing::open(directory.path(), poll.registry(), Token(0)).unwrap();
        let connect = |_| platform::connect(&directory.path().join(SOCKET)).unwrap();
        let mut programs: Vec<_> = (0..=ATTACHED_MAX).map(connect).collect();
        sharing.ready(poll.registry(), Token(0));
        sharing.flush(|| Event::Model(Box::default()));
        assert_eq!(programs[ATTACHED_MAX].read(&mut [0]).unwrap_or(0), 0, "one too many");

        programs.truncate(1);
        (1..=ATTACHED_MAX).for_each(|token| sharing.ready(poll.registry(), Token(token)));
        assert_eq!(sharing.programs.len(), 1);
        let text = "x".repeat(ATTACHED_BACKLOG_BYTES_MAX + (4 << 20)).into();
        assert!(sharing.forward(&Event::Changed(vec![Delta::Draft {
            conversation: 1,
            draft: client_core::model::Draft { text, ..Default::default() }
        }])));
        sharing.flush(|| unreachable!());
        assert!(sharing.programs.is_empty(), "it does not read");
    }
}
