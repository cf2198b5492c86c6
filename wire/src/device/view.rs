//! Decodes only the fields that a device needs. Other keys are validated and skipped, like unknown ones.

use crate::samira2::keys;
use crate::samira2::table::{InFrame, Input, Value};
use crate::session::client::FrameSummary;
use crate::v2::Code;
use crate::v2::frame::RE;
use crate::v2::item::Token;

const WELCOME: u16 = keys::of("welcome");
const SESSION: u16 = keys::of("session");
const ERROR: u16 = keys::of("error");
const BYE: u16 = keys::of("bye");
const SENT: u16 = keys::of("sent");
const MESSAGES: u16 = keys::of("messages");
pub(super) const MESSAGE: u16 = keys::of("message");
pub(super) const CHANGES: u16 = keys::of("changes");
pub(super) const UPDATE: u16 = keys::of("update");
#[cfg(feature = "network")]
pub(super) const NODES: u16 = keys::of("nodes");

/// The fields of a [`crate::v2::item::Message`] without its notice, which a device never reports.
#[derive(Clone, Default)]
pub(super) struct Message<'a> {
    pub(super) id: u64,
    pub(super) conversation: u64,
    pub(super) number: u64,
    pub(super) sender: u64,
    pub(super) time_ms: u64,
    pub(super) text: &'a str,
    pub(super) seq: u64,
    pub(super) length: u64,
}

crate::fields! { Message<'a> { id, conversation, number, sender, time_ms, text, seq, length, } }

impl Message<'_> {
    /// Whether the application receives this message: it is neither the device's own nor a notice.
    pub(super) const fn is_reported(&self) -> bool {
        // Only messages of this device have a sequence number, and only notices have no sender.
        self.seq == 0 && (self.sender != 0 || !cfg!(feature = "rooms"))
    }
}

/// Keys of the replies and events above, except `message`. Each has one type in all of them, so one reader serves all.
#[derive(Default)]
pub(super) struct Content<'a> {
    samira: u64,
    silence_ms: u64,
    pipeline: u64,
    pub(super) cluster: &'a str,
    pub(super) token: Option<Token>,
    pub(super) last_seq: u64,
    pub(super) stale: bool,
    pub(super) code: Code,
    pub(super) retry_ms: u64,
    pub(super) conversation: u64,
    pub(super) number: u64,
    messages: InFrame<'a, Message<'a>>,
    pub(super) cursor: u64,
    pub(super) more: bool,
    pub(super) resync: bool,
}

crate::fields! {
    Content<'a> {
        samira, silence_ms, pipeline, cluster, token, last_seq, stale, code, retry_ms, conversation, number, messages,
        cursor, more, resync,
    }
}

/// The address of a [`crate::v2::item::Node`].
#[cfg(feature = "network")]
#[derive(Clone, Default)]
pub(super) struct Node<'a> {
    pub(super) address: &'a str,
}

#[cfg(feature = "network")]
crate::fields! { Node<'a> { address, } }

/// The list in the event `nodes`.
#[cfg(feature = "network")]
#[derive(Default)]
pub(super) struct Members<'a> {
    pub(super) nodes: InFrame<'a, Node<'a>>,
}

#[cfg(feature = "network")]
crate::fields! { Members<'a> { nodes, } }

/// A frame of a node.
#[derive(Default)]
pub(super) struct View<'a> {
    pub(super) re: Option<u64>,
    /// Key of the reply or event; 0 for one that a device does not read.
    pub(super) name: u16,
    pub(super) content: Content<'a>,
    /// Bytes from the first message to the end of the frame, and the number of messages.
    pub(super) messages: (usize, usize),
    #[cfg(feature = "network")]
    pub(super) members: Members<'a>,
}

impl<'a> View<'a> {
    /// Reads a frame's body into an empty view. Returns false if it is malformed.
    pub(super) fn read(&mut self, body: &'a [u8]) -> bool {
        let mut input = Input::indexed(body);
        self.re = input.envelope(RE, |key, input| {
            match key {
                MESSAGE => {
                    self.messages = (input.unread(), 1);
                    Message::default().read(input);
                }
                WELCOME | SESSION | ERROR | BYE | SENT | MESSAGES | CHANGES | UPDATE => {
                    self.content.read(input);
                    self.messages = self.content.messages.place();
                }
                #[cfg(feature = "network")]
                NODES => self.members.read(input),
                _ => return false,
            }
            self.name = key;
            true
        });
        input.is_ok()
    }

    pub(super) fn summary(&self) -> FrameSummary {
        let Content { samira, silence_ms, pipeline, code, .. } = self.content;
        match self.name {
            WELCOME => FrameSummary::Welcome { samira, silence_ms, pipeline },
            SESSION => FrameSummary::Session,
            ERROR => FrameSummary::Error(code),
            BYE => FrameSummary::Bye(code),
            _ => FrameSummary::Other,
        }
    }
}

/// Reads the message that begins `from_end` bytes before the end of a checked frame, and moves `from_end` past it.
pub(super) fn message<'a>(body: &'a [u8], from_end: &mut usize) -> Message<'a> {
    let mut input = Input::indexed(body.get(body.len().wrapping_sub(*from_end)..).unwrap_or_default());
    let mut message = Message::default();
    message.read(&mut input);
    *from_end = input.unread();
    message
}
