//! Protocol detection from the first bytes of a connection, repeated inside TLS.
//!
//! | first bytes | protocol |
//! |---|---|
//! | `7b`, or spacing | JSON: an object |
//! | `07` | SAMIRA/1: a dictionary |
//! | `00` | a board: the call that opens its link ([`wire::serial`]) |
//! | `16` | TLS: a handshake record; the bytes inside are examined as well |
//! | `a1` | another node's failure detector ([`WATCH_PREFACE`]) |
//! | `a2 53 4d 32` | SAMIRA/2 ([`samira2::PREFACE`]); frames follow |
//! | `50 52 49 20 2a` … | HTTP/2 (`PRI * HTTP/2.0` …) with gRPC; inside TLS, a client requests it by ALPN (`h2`) |
//! | any other capital letter | HTTP/1.1: a method; inside TLS, a client requests it by ALPN (`http/1.1`) |
//!
//! Everything else is refused, as are TLS, nodes, boards and HTTP inside TLS or a WebSocket.

use node_base::limits::BYTES_BEFORE_KEY_MAX;
use wire::codec::Codec;
use wire::limits::WATCH_PREFACE;
use wire::samira2;
use wire::serial::Call;

/// First byte of TLS: the content type of a handshake record.
const TLS_HANDSHAKE: u8 = 0x16;

/// First bytes of an HTTP/2 client that knows the server's protocol (RFC 9113, 3.4). The poll thread waits for all of
/// them, because an incomplete connection costs little there and ends soon.
const HTTP2: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Layer in which bytes were found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Layer {
    /// Directly on the socket.
    Outside,
    /// Inside TLS, after decryption, or inside a WebSocket.
    Inside {
        /// Whether the client has requested the v2 dialect, by ALPN or by using a WebSocket, and so may not speak the
        /// legacy dialect.
        asks_for_v2: bool,
    },
}

/// Server on another thread that a connection is handed over to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Handler {
    /// HTTP/1.1, for browsers.
    Http1,
    /// HTTP/2, for gRPC.
    Http2,
    /// The encrypted link of a board.
    Boards,
}

/// Protocol of the first bytes. These bytes also belong to the first frame or record, except the preface of SAMIRA/2.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sniffed {
    /// The client uses this codec.
    Codec(Codec),
    /// The client begins a TLS handshake.
    Tls,
    /// The client speaks a protocol that another thread serves.
    HandOver(Handler),
    /// Another node sends nothing more and waits for the connection to break.
    Watcher,
    /// The bytes so far fit several protocols.
    NeedMore,
    /// The bytes belong to no protocol that is served here.
    Refused,
}

/// Examines everything that a connection has sent so far. One byte is enough for all protocols except SAMIRA/2,
/// HTTP/2 and the link of a board.
pub(super) fn sniff(bytes: &[u8], layer: Layer) -> Sniffed {
    match (bytes.first(), layer) {
        (None, _) => Sniffed::NeedMore,
        (Some(&WATCH_PREFACE), Layer::Outside) => Sniffed::Watcher,
        (Some(&TLS_HANDSHAKE), Layer::Outside) => Sniffed::Tls,
        (Some(0), Layer::Outside) => match bytes.first_chunk() {
            None => Sniffed::NeedMore,
            Some(packet) if Call::is_packet(packet) && bytes.len() < BYTES_BEFORE_KEY_MAX => {
                Sniffed::HandOver(Handler::Boards)
            }
            Some(_) => Sniffed::Refused,
        },
        (Some(b'P'), Layer::Outside) if bytes.starts_with(HTTP2) => Sniffed::HandOver(Handler::Http2),
        (Some(b'P'), Layer::Outside) if HTTP2.starts_with(bytes) => Sniffed::NeedMore,
        (Some(b'A'..=b'Z'), Layer::Outside) => Sniffed::HandOver(Handler::Http1),
        (Some(&first), _) => match Codec::sniff(first) {
            Some(Codec::Samira2) => match samira2::strip_preface(bytes) {
                Ok(Some(_)) => Sniffed::Codec(Codec::Samira2),
                Ok(None) => Sniffed::NeedMore,
                Err(_) => Sniffed::Refused,
            },
            // In JSON the dialect follows from the keys of the first message, so JSON is accepted here in any case.
            Some(Codec::Samira1) if layer == (Layer::Inside { asks_for_v2: true }) => Sniffed::Refused,
            Some(codec) => Sniffed::Codec(codec),
            None => Sniffed::Refused,
        },
    }
}

#[cfg(test)]
mod tests {
    use wire::serial::{Caller, LinkKey, Packet};
    use wire::time::Millis;

    use super::*;

    const INSIDE: Layer = Layer::Inside { asks_for_v2: false };
    const BY_NAME: Layer = Layer::Inside { asks_for_v2: true };

    #[test]
    fn protocol_is_detected_from_the_first_bytes() {
        let check = |bytes: &[u8], expected: [Sniffed; 3]| {
            assert_eq!([Layer::Outside, INSIDE, BY_NAME].map(|layer| sniff(bytes, layer)), expected, "{bytes:02x?}");
        };
        check(b"", [Sniffed::NeedMore; 3]);
        for bytes in [b"{".as_slice(), b"{\"client_id\"", b" \n{"] {
            check(bytes, [Sniffed::Codec(Codec::Json); 3]);
        }
        for bytes in [&[0x07][..], &[0x07, 0, 0, 0, 2]] {
            let samira = Sniffed::Codec(Codec::Samira1);
            check(bytes, [samira, samira, Sniffed::Refused]);
        }
        for length in 1..4 {
            check(&samira2::PREFACE[..length], [Sniffed::NeedMore; 3]);
            let mut wrong = samira2::PREFACE;
            wrong[length] ^= 1;
            check(&wrong[..=length], [Sniffed::Refused; 3]);
        }
        check(&samira2::PREFACE, [Sniffed::Codec(Codec::Samira2); 3]);
        check(b"\xa2SM2\x01\x00", [Sniffed::Codec(Codec::Samira2); 3]);
        check(&[WATCH_PREFACE], [Sniffed::Watcher, Sniffed::Refused, Sniffed::Refused]);
        check(&[0x16, 3, 1], [Sniffed::Tls, Sniffed::Refused, Sniffed::Refused]);
        for length in 1..HTTP2.len() {
            check(&HTTP2[..length], [Sniffed::NeedMore, Sniffed::Refused, Sniffed::Refused]);
        }
        check(&[HTTP2, &[0, 0, 6]].concat(), [Sniffed::HandOver(Handler::Http2), Sniffed::Refused, Sniffed::Refused]);
        for bytes in [b"G".as_slice(), b"PRI * HTTP/1.1\r\n", b"POST / HTTP/1.1\r\n"] {
            check(bytes, [Sniffed::HandOver(Handler::Http1), Sniffed::Refused, Sniffed::Refused]);
        }
    }

    #[test]
    fn board_is_handed_over_only_after_a_whole_call() {
        let mut packet = Packet::default();
        let mut call = Caller::new(7, LinkKey([1; 32]), 9).poll_transmit(Millis::default(), &mut packet).to_vec();
        assert_eq!(sniff(&call, Layer::Outside), Sniffed::HandOver(Handler::Boards));
        assert_eq!(sniff(&call, INSIDE), Sniffed::Refused);
        for length in 1..call.len() {
            assert_eq!(sniff(&call[..length], Layer::Outside), Sniffed::NeedMore);
        }
        call[20] ^= 0x40;
        assert_eq!(sniff(&call, Layer::Outside), Sniffed::Refused);
    }

    #[test]
    fn unknown_first_byte_is_refused() {
        for byte in 0..=u8::MAX {
            if !b"{ \t\r\n\0\x07\x16\xa2".contains(&byte) && !byte.is_ascii_uppercase() && byte != WATCH_PREFACE {
                for layer in [Layer::Outside, INSIDE, BY_NAME] {
                    assert_eq!(sniff(&[byte], layer), Sniffed::Refused, "{byte:#04x}");
                }
            }
        }
    }
}
