//! Error frames for connections that the transport refuses or closes without involving the service.

use wire::codec::Codec;
use wire::legacy::reply::{HelloReply, Status};
use wire::legacy::text;
use wire::v2::event::{Bye, Event};
use wire::v2::{Code, FromNode};

use super::close_reason::CloseReason;

/// Reason for which a connection is not served.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Refusal {
    /// The client connection limit is reached.
    Capacity,
    /// The gRPC connection limit is reached.
    Channels,
    /// The connection is not encrypted and comes over the network. The configuration does not permit that.
    PlaintextRemote,
    /// The connection is not encrypted, and the configuration never permits that.
    PlaintextOff,
}

impl Refusal {
    /// Text for the client. For `Capacity` it is that of the original server, because legacy clients may compare it.
    pub(super) fn text(self) -> &'static str {
        match self {
            Refusal::Capacity => text::AT_CAPACITY,
            Refusal::Channels => "too many gRPC connections are open; use one channel for many calls",
            Refusal::PlaintextRemote => text::PLAINTEXT_REMOTE,
            Refusal::PlaintextOff => text::PLAINTEXT_OFF,
        }
    }

    /// Code for v2 and gRPC clients.
    pub(super) fn code(self) -> Code {
        match self {
            Refusal::Capacity | Refusal::Channels => Code::Busy,
            Refusal::PlaintextRemote | Refusal::PlaintextOff => Code::PlaintextRefused,
        }
    }

    /// Encodes the refusal as one frame: a failed greeting in the legacy dialect, the last event of a connection in v2.
    ///
    /// JSON counts as legacy here, because only the first message would show the dialect. The frame ends with a line
    /// feed, because a v2 client reads lines.
    pub(super) fn encode(self, codec: Codec) -> Vec<u8> {
        match codec {
            Codec::Json | Codec::Samira1 => {
                let mut out = Vec::new();
                codec
                    .encode_frame_to_vec(&HelloReply { status: Status::Error, message: self.text() }, &mut out)
                    .expect("a short text has a form in every codec");
                if codec == Codec::Json {
                    out.push(b'\n');
                }
                out
            }
            Codec::Json2 | Codec::Samira2 => encode_bye(codec, self.code(), self.text()),
        }
    }
}

fn encode_bye(codec: Codec, code: Code, text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    let event = FromNode::Event(Some(Event::Bye(Bye { code, text })));
    codec.encode_v2(&event, &mut out).expect("a short text has a form in every codec");
    out
}

/// Encodes the `bye` event that tells a v2 client why its connection is closed; the legacy dialect has no such message.
/// Returns `None` if the client has caused the close itself, or no longer reads.
pub(super) fn encode_close(codec: Codec, reason: CloseReason) -> Option<Vec<u8>> {
    let (code, text) = match reason {
        CloseReason::Stopping => (Code::Stopping, "this server is shutting down; connect to another one"),
        CloseReason::Silent => (Code::Silent, "idle timeout; send `ping` at least once a minute"),
        CloseReason::FrameTimeout => (Code::Silent, "timed out reading a request"),
        CloseReason::NoLogin => (Code::NotLoggedIn, "login timeout; reconnect to log in"),
        CloseReason::Displaced => (Code::Busy, "connection limit reached: evicted for a new connection"),
        CloseReason::OutboxFull => (Code::Busy, "send buffer full: the client reads too slowly"),
        _ => return None,
    };
    Some(encode_bye(codec, code, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_refusal_ends_with_a_line_feed() {
        for refusal in [Refusal::Capacity, Refusal::PlaintextRemote, Refusal::PlaintextOff] {
            for codec in [Codec::Json, Codec::Json2] {
                let mut bytes = refusal.encode(codec);
                assert_eq!(bytes.iter().filter(|byte| **byte == b'\n').count(), 1);
                assert_eq!(bytes.pop(), Some(b'\n'));
            }
            // In SAMIRA/1 a line feed would begin another message.
            assert_ne!(refusal.encode(Codec::Samira1).last(), Some(&b'\n'));
        }
    }
}
