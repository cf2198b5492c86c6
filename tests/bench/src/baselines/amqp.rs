//! An AMQP 0-9-1 producer with publisher confirms, for the closed-loop load generator.
//!
//! A library would bring its own threads and buffers, and their cost would count against RabbitMQ.

use std::collections::VecDeque;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use anyhow::{Context, Result, bail, ensure};
use harness::WAIT_TIMEOUT;

use crate::TEXT_BYTES;
use crate::producer::Producer;

/// Kinds of frames.
const METHOD: u8 = 1;
const HEADER: u8 = 2;
const BODY: u8 = 3;

/// Bytes before the payload of a frame: kind, channel and length. One byte follows the payload.
const HEAD_BYTES: usize = 7;

/// Class and number of a method.
type Method = [u8; 4];

const CONNECTION_START: Method = [0, 10, 0, 10];
const CONNECTION_START_OK: Method = [0, 10, 0, 11];
const CONNECTION_TUNE: Method = [0, 10, 0, 30];
const CONNECTION_TUNE_OK: Method = [0, 10, 0, 31];
const CONNECTION_OPEN: Method = [0, 10, 0, 40];
const CHANNEL_OPEN: Method = [0, 20, 0, 10];
const QUEUE_DECLARE: Method = [0, 50, 0, 10];
const BASIC_PUBLISH: Method = [0, 60, 0, 40];
const BASIC_ACK: Method = [0, 60, 0, 80];
const CONFIRM_SELECT: Method = [0, 85, 0, 10];

/// A source of equal messages for one queue.
pub(super) struct Publisher {
    /// The three frames of a message.
    message: Vec<u8>,
    published: u64,
    /// Numbers of the messages that are not confirmed yet, in rising order.
    unconfirmed: VecDeque<u64>,
}

impl Publisher {
    /// Logs in as the guest, declares a durable quorum queue, and asks for confirmations.
    pub(super) fn open(address: SocketAddr, queue: &str) -> Result<(Self, TcpStream)> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
        ask(&mut stream, b"AMQP\0\0\x09\x01", CONNECTION_START)?;
        let login = [long(b""), short("PLAIN"), long(b"\0guest\0guest"), short("en_US")].concat();
        let offer = ask(&mut stream, &method(0, CONNECTION_START_OK, &login), CONNECTION_TUNE)?;
        // The server's bounds for channels and frames stay, and there are no heartbeats.
        let tuned = [offer.get(..6).context("a short offer")?, &[0, 0]].concat();
        stream.write_all(&method(0, CONNECTION_TUNE_OK, &tuned))?;
        let (durable, kind) = (vec![0b10], [short("x-queue-type"), vec![b'S'], long(b"quorum")].concat());
        for (channel, request, arguments) in [
            (0, CONNECTION_OPEN, [short("/"), short(""), vec![0]].concat()),
            (1, CHANNEL_OPEN, short("")),
            (1, QUEUE_DECLARE, [vec![0, 0], short(queue), durable, long(&kind)].concat()),
            (1, CONFIRM_SELECT, vec![0]),
        ] {
            // The method that reports success has the next number.
            let success = (u32::from_be_bytes(request) + 1).to_be_bytes();
            ask(&mut stream, &method(channel, request, &arguments), success)?;
        }
        Ok((Self::new(queue), stream))
    }

    fn new(queue: &str) -> Self {
        let publish = method(1, BASIC_PUBLISH, &[vec![0, 0], short(""), short(queue), vec![0]].concat());
        // The header has the class, the length of the body, and the one property "delivery mode 2", which is persistent.
        let header = [&[0, 60, 0, 0][..], &(TEXT_BYTES as u64).to_be_bytes(), &[0x10, 0, 2]].concat();
        let message = [publish, frame(HEADER, 1, &header), frame(BODY, 1, &[b'x'; TEXT_BYTES])].concat();
        Self { message, published: 0, unconfirmed: VecDeque::new() }
    }
}

impl Producer for Publisher {
    fn write(&mut self, output: &mut Vec<u8>) -> Result<()> {
        output.extend_from_slice(&self.message);
        self.published += 1;
        self.unconfirmed.push_back(self.published);
        Ok(())
    }

    fn read(&mut self, input: &mut [u8]) -> Result<Option<(usize, usize)>> {
        let Some((payload, bytes)) = first_frame(input) else { return Ok(None) };
        let Some((&number, &[and_earlier])) = payload.strip_prefix(&BASIC_ACK).and_then(<[u8]>::split_first_chunk)
        else {
            bail!("instead of a confirmation: {}", payload.escape_ascii());
        };
        let index = self.unconfirmed.binary_search(&u64::from_be_bytes(number)).ok();
        let last = index.context("a confirmation of nothing")?;
        let first = if and_earlier == 0 { last } else { 0 };
        Ok(Some((bytes, self.unconfirmed.drain(first..=last).count())))
    }
}

/// Sends bytes, and returns the arguments of the answer, which has to be the method `expected`.
fn ask(stream: &mut TcpStream, bytes: &[u8], expected: Method) -> Result<Vec<u8>> {
    stream.write_all(bytes)?;
    let (mut input, mut part) = (Vec::new(), [0; 1024]);
    loop {
        if let Some((payload, _)) = first_frame(&input) {
            let arguments = payload.strip_prefix(&expected).map(<[u8]>::to_vec);
            return arguments.with_context(|| format!("RabbitMQ refuses: {}", payload.escape_ascii()));
        }
        let count = stream.read(&mut part)?;
        ensure!(count > 0, "RabbitMQ has closed the connection");
        input.extend_from_slice(&part[..count]);
    }
}

/// Payload and whole length of the first frame, if it is complete.
fn first_frame(input: &[u8]) -> Option<(&[u8], usize)> {
    let ([_kind, _, _, length @ ..], rest) = input.split_first_chunk::<HEAD_BYTES>()?;
    let length = u32::from_be_bytes(*length) as usize;
    (rest.len() > length).then(|| (&rest[..length], HEAD_BYTES + length + 1))
}

fn frame(kind: u8, channel: u8, payload: &[u8]) -> Vec<u8> {
    [&[kind, 0, channel][..], &long(payload), &[0xce]].concat()
}

fn method(channel: u8, method: Method, arguments: &[u8]) -> Vec<u8> {
    frame(METHOD, channel, &[&method, arguments].concat())
}

/// A text after its length in one byte.
fn short(text: &str) -> Vec<u8> {
    [&[u8::try_from(text.len()).expect("names are short")], text.as_bytes()].concat()
}

/// Bytes after their length in four bytes.
fn long(bytes: &[u8]) -> Vec<u8> {
    [&u32::try_from(bytes.len()).expect("frames are short").to_be_bytes(), bytes].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_message_counts_once_however_it_is_confirmed() {
        let mut publisher = Publisher::new("queue");
        (0..5).for_each(|_| publisher.write(&mut Vec::new()).unwrap());
        let answer = |kind, number: u64, flags| method(1, kind, &[&number.to_be_bytes()[..], &[flags]].concat());
        assert_eq!(publisher.read(&mut answer(BASIC_ACK, 2, 0)[..20]).unwrap(), None);
        assert_eq!(publisher.read(&mut answer(BASIC_ACK, 2, 0)).unwrap(), Some((21, 1)));
        assert_eq!(publisher.read(&mut answer(BASIC_ACK, 4, 1)).unwrap(), Some((21, 3)));
        assert!(publisher.read(&mut answer(BASIC_ACK, 4, 0)).is_err());
        let refusal = [0, 60, 0, 120];
        assert!(publisher.read(&mut answer(refusal, 5, 0)).is_err());
    }
}
