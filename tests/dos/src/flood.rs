//! A connection that keeps many requests in flight.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::{fmt, thread};

use anyhow::Result;
use harness::v2_client::Client;
use wire::codec::Codec;
use wire::frame::{self, Splitter};
use wire::v2::code::Remedy;
use wire::v2::{FromClient, FromNode, Reply, Request};

use super::attack::AttackContext;
use super::bounds::POLL_INTERVAL;

/// Codec of every flood.
pub const CODEC: Codec = Codec::Samira2;

/// Bytes read at a time.
const READ_BYTES: usize = 256 << 10;

/// Bytes of requests that are prepared before the socket accepts them.
const AHEAD_BYTES: usize = 256 << 10;

/// Number of answers to a flood, by kind.
#[derive(Debug, Default, Clone)]
pub struct Answers {
    /// Number of requests that succeeded.
    pub done: u64,
    /// Number of requests that were refused, by the name of the error code.
    pub refused: BTreeMap<String, u64>,
    /// Number of connections that the node ended.
    pub ended: u64,
}

impl Answers {
    /// Adds the answers on another connection.
    pub fn and(mut self, other: Self) -> Self {
        self.done += other.done;
        self.ended += other.ended;
        for (code, count) in other.refused {
            *self.refused.entry(code).or_default() += count;
        }
        self
    }
}

impl fmt::Display for Answers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} done", self.done)?;
        for (code, count) in &self.refused {
            write!(f, ", {count} {code}")?;
        }
        if self.ended > 0 { write!(f, ", {} connections ended by the node", self.ended) } else { Ok(()) }
    }
}

/// Makes the request with this number, and passes it to the second argument.
pub type Make<'m> = dyn FnMut(u64, &mut dyn FnMut(Request<'_>)) + 'm;

/// Keeps `window` requests open on a connection, numbered from 0. Ends when the attack is over or the node ends the
/// connection.
///
/// # Panics
/// When a request cannot be encoded.
pub fn flood(ctx: &AttackContext<'_>, client: Client, window: u64, make: &mut Make<'_>) -> Answers {
    Flood::run(ctx, client, window, false, make)
}

/// Sends requests like [`flood`], with the numbers that writes of a new device need. They begin at 1, and a refused
/// write keeps its number.
///
/// # Panics
/// When a request cannot be encoded.
pub fn flood_writes(ctx: &AttackContext<'_>, client: Client, window: u64, make: &mut Make<'_>) -> Answers {
    Flood::run(ctx, client, window, true, make)
}

/// Runs a flood for each client at the same time, and adds up their answers.
///
/// # Panics
/// When a flood does.
pub fn together<C: Send>(clients: Vec<C>, run: impl Fn(C) -> Answers + Sync) -> Answers {
    let run = &run;
    thread::scope(|scope| {
        let floods: Vec<_> = clients.into_iter().map(|client| scope.spawn(move || run(client))).collect();
        let answers = floods.into_iter().map(|flood| flood.join().expect("a flood does not panic"));
        answers.fold(Answers::default(), Answers::and)
    })
}

struct Flood {
    stream: TcpStream,
    window: u64,
    next_id: u64,
    next: u64,
    /// Number of the first write that was refused for now. It is sent again once no request is open.
    refused: Option<u64>,
    are_writes: bool,
    /// Numbers of requests without an answer, by request id.
    open: BTreeMap<u64, u64>,
    output: Vec<u8>,
    input: Vec<u8>,
    answers: Answers,
}

impl Flood {
    fn run(ctx: &AttackContext<'_>, client: Client, window: u64, are_writes: bool, make: &mut Make<'_>) -> Answers {
        let (stream, next_id, _) = client.into_stream();
        let mut flood = Self {
            stream,
            window,
            next_id,
            next: u64::from(are_writes),
            refused: None,
            are_writes,
            open: BTreeMap::new(),
            output: Vec::new(),
            input: Vec::new(),
            answers: Answers::default(),
        };
        // An error means that the node ended the connection, which is counted. The connection may also last until the
        // attack is over.
        flood.answers.ended = u64::from(flood.go_on(ctx, make).is_err());
        flood.answers
    }

    fn go_on(&mut self, ctx: &AttackContext<'_>, make: &mut Make<'_>) -> Result<()> {
        self.stream.set_read_timeout(Some(POLL_INTERVAL))?;
        self.stream.set_write_timeout(Some(POLL_INTERVAL))?;
        let mut splitter = Splitter::of_node(CODEC);
        let mut chunk = vec![0; READ_BYTES];
        while !ctx.is_over() {
            self.fill(make);
            if let Some(count) = in_time(self.stream.write(&self.output))? {
                self.output.drain(..count);
            }
            match in_time(self.stream.read(&mut chunk))? {
                None => {}
                Some(0) => return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
                Some(count) => self.input.extend_from_slice(&chunk[..count]),
            }
            let mut taken = 0;
            while let Some(end) = splitter.push(&self.input[taken..])? {
                self.handle_reply(taken, taken + end)?;
                taken += end;
            }
            self.input.drain(..taken);
        }
        Ok(())
    }

    fn fill(&mut self, make: &mut Make<'_>) {
        if self.open.is_empty() {
            self.next = self.refused.take().unwrap_or(self.next);
        }
        while self.refused.is_none() && (self.open.len() as u64) < self.window && self.output.len() < AHEAD_BYTES {
            let (id, number) = (self.next_id, self.next);
            make(number, &mut |request| {
                let request = FromClient { id, request: Some(request) };
                let encoded = CODEC.encode_v2(&request, &mut self.output);
                encoded.expect("requests have a form in every codec");
            });
            self.open.insert(id, number);
            (self.next_id, self.next) = (id + 1, number + 1);
        }
    }

    fn handle_reply(&mut self, from: usize, to: usize) -> Result<()> {
        let frame = &mut self.input[from..to];
        let FromNode::Reply { re, reply } = CODEC.decode_v2(frame::body(CODEC, frame))? else { return Ok(()) };
        let number = self.open.remove(&re);
        let Some(Reply::Error(error)) = reply else {
            self.answers.done += 1;
            return Ok(());
        };
        *self.answers.refused.entry(format!("{:?}", error.code)).or_default() += 1;
        if self.are_writes && error.code.remedy() == Remedy::Retry {
            self.refused = self.refused.into_iter().chain(number).min();
        }
        Ok(())
    }
}

/// Result of a read or write with a timeout; `None` if it timed out.
fn in_time(done: io::Result<usize>) -> io::Result<Option<usize>> {
    match done {
        Ok(count) => Ok(Some(count)),
        Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => Ok(None),
        Err(error) => Err(error),
    }
}
