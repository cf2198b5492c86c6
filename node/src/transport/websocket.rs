//! WebSocket framing of one connection (RFC 6455, section 5): converts frames to a byte stream and back, without a socket.
//!
//! Our protocol has frames of its own, so the boundaries of WebSocket messages mean nothing. The payload is therefore
//! passed on as it arrives, and no message is ever buffered. A library would collect each message first, in buffers that
//! an idle connection keeps (ADR 75).

use std::time::{Duration, Instant};

use wire::limits::WEBSOCKET_MESSAGE_BYTES_MAX;

use crate::connection::bridge::Security;

// The first byte of a header.
const FINAL_BIT: u8 = 0x80;
const RESERVED_BITS: u8 = 0x70;
const OPCODE_BITS: u8 = 0x0f;

// The second byte of a header.
const MASKED_BIT: u8 = 0x80;
const LENGTH_BITS: u8 = 0x7f;

/// Longest payload whose length fits the second byte of a header. No control frame may be longer.
const SHORT_PAYLOAD_BYTES_MAX: u8 = 125;

/// Stands in the second byte of a header if the length follows in two bytes.
const LENGTH_FOLLOWS: u8 = 126;

/// Longest header of a frame to the client, which has no mask.
const SENT_HEADER_BYTES_MAX: usize = 4;

/// Most bytes that are needed before a frame can be handled: the header and the payload of the longest control frame.
const FRAME_START_BYTES_MAX: usize = 2 + size_of::<Mask>() + SHORT_PAYLOAD_BYTES_MAX as usize;

/// Rate limit for frames without data, such as pings. The service never sees them, so its own limits do not apply. Proxies
/// and libraries send one in 20 s or so.
const DATALESS_FRAMES_MAX: u32 = 64;
const DATALESS_FRAMES_WINDOW: Duration = Duration::from_secs(1);

type Mask = [u8; 4];

/// Kind of a frame (section 5.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Opcode {
    Continuation = 0,
    Binary = 2,
    Close = 8,
    Ping = 9,
    Pong = 10,
}

/// Why a WebSocket ends (section 7.4.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CloseCode {
    /// One side has ended the session.
    Normal = 1000,
    /// A frame violates the RFC.
    ProtocolError = 1002,
    /// The client has sent a text message.
    Unsupported = 1003,
    /// The client has exceeded [`DATALESS_FRAMES_MAX`].
    PolicyViolation = 1008,
    /// A message has more than [`WEBSOCKET_MESSAGE_BYTES_MAX`].
    TooLong = 1009,
}

/// Framing of one connection. Its owner boxes it, so that other connections pay only for a pointer.
#[derive(Debug)]
pub(super) struct WebSocket {
    /// Protection of the client's connection. Behind a reverse proxy, the socket does not show it.
    pub(super) security: Security,
    /// Beginning of a header or of a control frame; at most [`FRAME_START_BYTES_MAX`].
    partial: Vec<u8>,
    /// Bytes of the current data frame that have yet to arrive.
    payload_left: usize,
    /// The mask of that frame, rotated so that it begins at the next byte.
    mask: Mask,
    /// Bytes of the current message so far, while further fragments of it must follow.
    fragmented_bytes: Option<usize>,
    /// Frames without data since `window_start`.
    dataless_frames: u32,
    window_start: Instant,
    /// Set once the client's input has ended. Later bytes are ignored.
    close_code: Option<CloseCode>,
    /// Whether the close frame was sent, after which nothing may follow.
    has_sent_close: bool,
}

/// Result of decoding some bytes of the client.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Received {
    /// The payload of the data frames, unmasked.
    pub(super) payload: Vec<u8>,
    /// The frame that answers the last ping. Earlier pings need no answer (section 5.5.3).
    pub(super) pong: Option<Vec<u8>>,
}

/// Header of a frame from the client.
#[derive(Debug, Clone, Copy)]
struct Header {
    opcode: Opcode,
    is_final: bool,
    mask: Mask,
    /// Length of the header itself.
    header_bytes: usize,
    payload_bytes: usize,
}

impl Header {
    /// Parses the header at the beginning of `bytes`. Returns `None` if more bytes are needed.
    fn parse(bytes: &[u8]) -> Result<Option<Header>, CloseCode> {
        let Some((&[first, second], rest)) = bytes.split_first_chunk() else { return Ok(None) };
        if first & RESERVED_BITS != 0 || second & MASKED_BIT == 0 {
            return Err(CloseCode::ProtocolError);
        }
        let opcode = Opcode::parse(first & OPCODE_BITS)?;
        let is_final = first & FINAL_BIT != 0;
        let length = second & LENGTH_BITS;
        if opcode.is_control() && (!is_final || length > SHORT_PAYLOAD_BYTES_MAX) {
            return Err(CloseCode::ProtocolError);
        }
        let (payload_bytes, rest) = match length {
            0..=SHORT_PAYLOAD_BYTES_MAX => (length.into(), rest),
            LENGTH_FOLLOWS => match rest.split_first_chunk() {
                Some((&length, rest)) => (u16::from_be_bytes(length).into(), rest),
                None => return Ok(None),
            },
            // A length of eight bytes is allowed only from 64 KiB on, which is above our limit.
            _ => return Err(CloseCode::TooLong),
        };
        let Some((&mask, rest)) = rest.split_first_chunk() else { return Ok(None) };
        Ok(Some(Header { opcode, is_final, mask, header_bytes: bytes.len() - rest.len(), payload_bytes }))
    }
}

impl Opcode {
    fn parse(bits: u8) -> Result<Opcode, CloseCode> {
        const TEXT: u8 = 1;
        if bits == TEXT {
            return Err(CloseCode::Unsupported);
        }
        let known = [Self::Continuation, Self::Binary, Self::Close, Self::Ping, Self::Pong];
        known.into_iter().find(|&opcode| opcode as u8 == bits).ok_or(CloseCode::ProtocolError)
    }

    fn is_control(self) -> bool {
        matches!(self, Self::Close | Self::Ping | Self::Pong)
    }
}

impl WebSocket {
    /// Creates the framing for a connection whose opening handshake is complete.
    pub(super) fn new(security: Security, now: Instant) -> Box<Self> {
        Box::new(Self {
            security,
            partial: Vec::new(),
            payload_left: 0,
            mask: Mask::default(),
            fragmented_bytes: None,
            dataless_frames: 0,
            window_start: now,
            close_code: None,
            has_sent_close: false,
        })
    }

    /// Whether the client has sent a close frame or has broken a rule. The connection must end then.
    pub(super) fn has_input_ended(&self) -> bool {
        self.close_code.is_some()
    }

    /// Decodes the next bytes of the client, which may begin and end anywhere in a frame.
    pub(super) fn receive(&mut self, mut bytes: &[u8], now: Instant) -> Received {
        if now >= self.window_start + DATALESS_FRAMES_WINDOW {
            self.window_start = now;
            self.dataless_frames = 0;
        }
        let mut received = Received::default();
        while !self.has_input_ended() && !bytes.is_empty() {
            if self.payload_left > 0 {
                let (payload, rest) = bytes.split_at(self.payload_left.min(bytes.len()));
                received.payload.extend(unmask(payload, self.mask));
                self.mask.rotate_left(payload.len() % size_of::<Mask>());
                self.payload_left -= payload.len();
                bytes = rest;
            } else {
                match self.begin_frame(bytes, &mut received) {
                    Ok(used) => bytes = &bytes[used..],
                    Err(violation) => self.close_code = Some(violation),
                }
            }
        }
        received
    }

    /// Takes the header of a data frame, or a whole control frame, from `partial` and the `bytes` that follow it. Returns
    /// how many of those bytes it has used.
    fn begin_frame(&mut self, bytes: &[u8], received: &mut Received) -> Result<usize, CloseCode> {
        let held = self.partial.len();
        let copied = bytes.len().min(FRAME_START_BYTES_MAX - held);
        self.partial.extend_from_slice(&bytes[..copied]);
        let Some(header) = Header::parse(&self.partial)? else { return Ok(copied) };
        let end = header.header_bytes + if header.opcode.is_control() { header.payload_bytes } else { 0 };
        let Some(control_payload) = self.partial.get(header.header_bytes..end) else { return Ok(copied) };

        match header.opcode {
            Opcode::Binary | Opcode::Continuation => self.begin_data_frame(header)?,
            Opcode::Close => self.close_code = Some(CloseCode::Normal),
            Opcode::Ping => {
                let echo = Vec::from_iter(unmask(control_payload, header.mask));
                received.pong = Some(frame(Opcode::Pong, &echo));
            }
            Opcode::Pong => {}
        }
        if header.opcode.is_control() {
            self.count_dataless_frame()?;
        }
        self.partial.clear();
        Ok(end - held)
    }

    fn count_dataless_frame(&mut self) -> Result<(), CloseCode> {
        self.dataless_frames += 1;
        if self.dataless_frames > DATALESS_FRAMES_MAX { Err(CloseCode::PolicyViolation) } else { Ok(()) }
    }

    fn begin_data_frame(&mut self, header: Header) -> Result<(), CloseCode> {
        let earlier_bytes = match (header.opcode, self.fragmented_bytes) {
            (Opcode::Binary, None) => 0,
            (Opcode::Continuation, Some(bytes)) => bytes,
            _ => return Err(CloseCode::ProtocolError),
        };
        let message_bytes = earlier_bytes + header.payload_bytes;
        if message_bytes > WEBSOCKET_MESSAGE_BYTES_MAX {
            return Err(CloseCode::TooLong);
        }
        // Some libraries end each message with an empty fragment.
        let ends_data = header.is_final && message_bytes > 0;
        if header.payload_bytes == 0 && !ends_data {
            self.count_dataless_frame()?;
        }
        self.fragmented_bytes = (!header.is_final).then_some(message_bytes);
        self.payload_left = header.payload_bytes;
        self.mask = header.mask;
        Ok(())
    }

    /// Encodes bytes for the client as binary messages of at most [`WEBSOCKET_MESSAGE_BYTES_MAX`].
    pub(super) fn encode(bytes: &[u8]) -> Vec<u8> {
        let messages = bytes.chunks(WEBSOCKET_MESSAGE_BYTES_MAX);
        let mut frames = Vec::with_capacity(bytes.len() + messages.len() * SENT_HEADER_BYTES_MAX);
        for message in messages {
            append_frame(Opcode::Binary, message, &mut frames);
        }
        frames
    }

    /// Returns the close frame once, and nothing afterwards.
    pub(super) fn close(&mut self) -> Vec<u8> {
        if std::mem::replace(&mut self.has_sent_close, true) {
            return Vec::new();
        }
        let code = self.close_code.unwrap_or(CloseCode::Normal);
        frame(Opcode::Close, &(code as u16).to_be_bytes())
    }
}

fn unmask(payload: &[u8], mask: Mask) -> impl Iterator<Item = u8> {
    payload.iter().enumerate().map(move |(index, byte)| byte ^ mask[index % mask.len()])
}

fn frame(opcode: Opcode, payload: &[u8]) -> Vec<u8> {
    let mut frame = Vec::new();
    append_frame(opcode, payload, &mut frame);
    frame
}

fn append_frame(opcode: Opcode, payload: &[u8], out: &mut Vec<u8>) {
    out.push(FINAL_BIT | opcode as u8);
    match u8::try_from(payload.len()) {
        Ok(length @ ..=SHORT_PAYLOAD_BYTES_MAX) => out.push(length),
        _ => {
            let length = u16::try_from(payload.len()).expect("a message is shorter than 64 KiB");
            out.push(LENGTH_FOLLOWS);
            out.extend(length.to_be_bytes());
        }
    }
    out.extend_from_slice(payload);
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use node_base::env::Clock;
    use proptest::prelude::*;
    use tungstenite::Message;
    use tungstenite::protocol::Role;
    use tungstenite::protocol::frame::Frame;
    use tungstenite::protocol::frame::coding::{Data, OpCode};

    use super::*;

    fn now() -> Instant {
        Clock::system().monotonic()
    }

    fn open() -> Box<WebSocket> {
        WebSocket::new(Security::Tls, now())
    }

    /// The bytes that the tungstenite library sends as a client, each frame with a random mask.
    fn sent_by_library(messages: impl IntoIterator<Item = Message>) -> Vec<u8> {
        let mut client = tungstenite::WebSocket::from_raw_socket(Cursor::new(Vec::new()), Role::Client, None);
        for message in messages {
            client.send(message).unwrap();
        }
        client.into_inner().into_inner()
    }

    /// The messages that the library reads from these bytes as a client.
    fn read_by_library(bytes: Vec<u8>) -> Vec<Message> {
        let mut client = tungstenite::WebSocket::from_partially_read(std::io::empty(), bytes, Role::Client, None);
        std::iter::from_fn(|| client.read().ok()).collect()
    }

    fn fragment(kind: Data, length: usize, is_final: bool) -> Message {
        Message::Frame(Frame::message(vec![7; length], OpCode::Data(kind), is_final))
    }

    fn close_code_for(bytes: &[u8]) -> Option<CloseCode> {
        let mut socket = open();
        socket.receive(bytes, now());
        socket.close_code
    }

    #[test]
    fn decodes_the_masked_example_of_the_rfc() {
        // Section 5.7, with the opcode of a binary message in place of that of a text.
        let frame = [0x82, 0x85, 0x37, 0xfa, 0x21, 0x3d, 0x7f, 0x9f, 0x4d, 0x51, 0x58];
        let expected = Received { payload: b"Hello".to_vec(), ..Received::default() };
        assert_eq!(open().receive(&frame, now()), expected);
    }

    #[test]
    fn answers_only_the_last_ping() {
        let bytes = sent_by_library([
            fragment(Data::Binary, 2, false),
            Message::Ping(vec![1].into()),
            fragment(Data::Continue, 0, false),
            Message::Ping(vec![2; 125].into()),
            Message::Pong(vec![3].into()),
            fragment(Data::Continue, 1, true),
        ]);
        let received = open().receive(&bytes, now());
        assert_eq!(received.payload, [7; 3]);
        assert_eq!(read_by_library(received.pong.unwrap()), [Message::Pong(vec![2; 125].into())]);
    }

    #[test]
    fn limits_the_rate_of_frames_without_data() {
        for frame in [Message::Ping(vec![1].into()), Message::Pong(vec![1].into()), Message::binary(Vec::new())] {
            let start = now();
            let mut socket = WebSocket::new(Security::Tls, start);
            let allowed = sent_by_library(vec![frame.clone(); DATALESS_FRAMES_MAX as usize]);
            socket.receive(&allowed, start);
            socket.receive(&allowed, start + DATALESS_FRAMES_WINDOW);
            assert_eq!(socket.close_code, None);
            socket.receive(&sent_by_library([frame]), start + DATALESS_FRAMES_WINDOW);
            assert_eq!(socket.close_code, Some(CloseCode::PolicyViolation));
        }
    }

    #[test]
    fn empty_last_fragment_is_part_of_its_message() {
        let message = sent_by_library([fragment(Data::Binary, 1, false), fragment(Data::Continue, 0, true)]);
        assert_eq!(close_code_for(&message.repeat(2 * DATALESS_FRAMES_MAX as usize)), None);
    }

    #[test]
    fn limits_a_message_with_all_of_its_fragments() {
        let check = |first: usize, second: usize| {
            let fragments = [fragment(Data::Binary, first, false), fragment(Data::Continue, second, true)];
            close_code_for(&sent_by_library(fragments))
        };
        assert_eq!(check(WEBSOCKET_MESSAGE_BYTES_MAX - 1, 1), None);
        assert_eq!(check(WEBSOCKET_MESSAGE_BYTES_MAX, 1), Some(CloseCode::TooLong));
        assert_eq!(check(WEBSOCKET_MESSAGE_BYTES_MAX + 1, 0), Some(CloseCode::TooLong));
        assert_eq!(check(1 << 16, 0), Some(CloseCode::TooLong));
    }

    #[test]
    fn rejects_frames_that_violate_the_rfc() {
        let violations: [(&str, &[u8]); 7] = [
            ("no mask", &[0x82, 0x01]),
            ("a reserved bit", &[0xc2, 0x80]),
            ("a reserved opcode", &[0x83, 0x80]),
            ("a fragmented ping", &[0x09, 0x80]),
            ("a long ping", &[0x89, 0x80 | 126]),
            ("a continuation of nothing", &[0x80, 0x80, 0, 0, 0, 0]),
            ("a message inside another", &[0x02, 0x80, 0, 0, 0, 0, 0x82, 0x80, 0, 0, 0, 0]),
        ];
        for (what, bytes) in violations {
            assert_eq!(close_code_for(bytes), Some(CloseCode::ProtocolError), "{what}");
        }
        assert_eq!(close_code_for(&sent_by_library([Message::text("{}")])), Some(CloseCode::Unsupported));
    }

    #[test]
    fn keeps_what_precedes_a_close_frame_and_answers_it_once() {
        let mut bytes = sent_by_library([Message::binary(vec![1]), Message::Close(None)]);
        bytes.extend(sent_by_library([Message::binary(vec![2])]));
        let mut socket = open();
        assert_eq!(socket.receive(&bytes, now()).payload, [1]);
        assert!(socket.has_input_ended());
        assert_eq!(socket.close(), [0x88, 2, 0x03, 0xe8]);
        assert_eq!(socket.close(), [0; 0]);
    }

    /// Lengths on both sides of each change in the encoding.
    fn lengths() -> impl Strategy<Value = usize> {
        prop_oneof![0..4_usize, 124..129_usize, WEBSOCKET_MESSAGE_BYTES_MAX - 1..=WEBSOCKET_MESSAGE_BYTES_MAX]
    }

    fn counting(length: usize) -> Vec<u8> {
        (0..=250).cycle().take(length).collect()
    }

    proptest! {
        #[test]
        fn decodes_the_frames_of_the_library_however_they_are_cut(
            lengths in prop::collection::vec(lengths(), 1..5),
            read_bytes in 1..300_usize,
        ) {
            let messages = Vec::from_iter(lengths.into_iter().map(counting));
            let bytes = sent_by_library(messages.iter().cloned().map(Message::binary));
            let mut socket = open();
            let payload = Vec::from_iter(bytes.chunks(read_bytes).flat_map(|read| socket.receive(read, now()).payload));
            prop_assert_eq!(payload, messages.concat());
            prop_assert!(!socket.has_input_ended());
        }

        #[test]
        fn library_decodes_our_frames(whole_messages in 0..3_usize, rest in lengths()) {
            let bytes = counting(whole_messages * WEBSOCKET_MESSAGE_BYTES_MAX + rest);
            let expected = bytes.chunks(WEBSOCKET_MESSAGE_BYTES_MAX).map(|message| Message::binary(message.to_vec()));
            prop_assert_eq!(read_by_library(WebSocket::encode(&bytes)), Vec::from_iter(expected));
        }

        #[test]
        fn damaged_frames_cause_no_panic_and_no_growth(index in 0..280_usize, byte: u8) {
            let mut bytes = sent_by_library([Message::Ping(counting(125).into()), Message::binary(counting(150))]);
            bytes[index] = byte;
            let mut socket = open();
            for byte in bytes {
                socket.receive(&[byte], now());
                prop_assert!(socket.partial.len() <= FRAME_START_BYTES_MAX);
            }
        }
    }
}
