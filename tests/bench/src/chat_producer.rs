//! Producer for the closed loop: encodes send requests and checks their replies, in each dialect.

use std::collections::BTreeSet;
use std::net::{SocketAddr, TcpStream};

use anyhow::{Context, Result, anyhow, bail};
use harness::legacy_client::{CallError, Client};
use harness::v2_client;
use wire::codec::Codec;
use wire::frame::{self, Splitter};
use wire::legacy::reply::Outcome;
use wire::v2::request::Send;
use wire::v2::{Event, FromClient, FromNode, Reply};

use super::producer::Producer;
use super::{CONVERSATIONS, Protocol, TEXT_BYTES, receiver, sender};

/// Most conversations of all connections together.
const CONVERSATIONS_TOTAL_MAX: usize = 1024;

/// A source of messages for all conversations in turn.
pub(super) struct ChatProducer {
    turn: usize,
    splitter: Splitter,
    dialect: Dialect,
}

enum Dialect {
    /// All requests are prepared, and all replies are equal.
    Legacy { requests: Vec<Vec<u8>>, stored: Vec<u8> },
    /// Each request has numbers of its own.
    V2 { codec: Codec, conversations: Vec<u64>, text: String, next_id: u64, next_seq: u64 },
}

/// Names to which connection `index` of `connections` writes. Each connection begins with another one.
fn receivers(index: usize, connections: usize) -> Vec<String> {
    match (CONVERSATIONS_TOTAL_MAX / connections).min(CONVERSATIONS) {
        0 | 1 => vec![receiver(index)],
        count => (0..count).map(|turn| receiver((turn + index) % CONVERSATIONS)).collect(),
    }
}

/// Creates the accounts that are missing.
pub(super) fn accounts(target: SocketAddr, protocol: Protocol, connections: usize) -> Result<()> {
    let receivers = BTreeSet::from_iter((0..connections).flat_map(|index| receivers(index, connections)));
    let names = receivers.into_iter().chain((0..connections).map(sender));
    if protocol.is_legacy() {
        let mut setup = Client::connect(target, protocol.codec()).context("connecting")?;
        for name in names {
            match setup.signup(&name) {
                Err(CallError::Refused(text)) if text.contains("taken") => {}
                other => other.context("making an account")?,
            }
        }
    } else {
        for name in names {
            v2_client::Client::logged_in(target, protocol.codec(), &name)?;
        }
    }
    Ok(())
}

impl ChatProducer {
    /// Logs in as the user of connection `index` of `connections`, and opens the conversations.
    pub(super) fn open(
        target: SocketAddr,
        protocol: Protocol,
        index: usize,
        connections: usize,
    ) -> Result<(Self, TcpStream)> {
        let (me, text, codec) = (sender(index), "x".repeat(TEXT_BYTES), protocol.codec());
        let receivers = receivers(index, connections).into_iter();
        if !protocol.is_legacy() {
            let mut client = v2_client::Client::logged_in(target, codec, &me)?;
            let conversations = receivers.map(|name| client.open(&name)).collect::<Result<_>>()?;
            let (stream, next_id, next_seq) = client.into_stream();
            let dialect = Dialect::V2 { codec, conversations, text, next_id, next_seq };
            return Ok((Self { turn: 0, splitter: Splitter::of_node(codec), dialect }, stream));
        }
        let mut client = Client::logged_in(target, codec, &me).context("logging in")?;
        let mut requests = Vec::with_capacity(CONVERSATIONS);
        for name in receivers {
            let chat = client.start_chat(&me, &name).context("opening a conversation")?;
            requests.push(client.encode_send(&chat, &me, &text));
        }
        let stored = client.encode(&Outcome { success: true, error_message: "" });
        let dialect = Dialect::Legacy { requests, stored };
        Ok((Self { turn: 0, splitter: Splitter::new(codec), dialect }, client.into_stream()))
    }

    /// Number of messages that a frame acknowledges: one, or none for an event. Replies come in the order of the messages.
    fn acknowledged(&self, reply: &mut [u8]) -> Result<usize> {
        match &self.dialect {
            Dialect::Legacy { stored, .. } if reply == stored.as_slice() => Ok(1),
            Dialect::Legacy { .. } => bail!("instead of an acknowledgement: {}", String::from_utf8_lossy(reply)),
            Dialect::V2 { codec, .. } => match codec.decode_v2(frame::body(*codec, reply))? {
                FromNode::Reply { reply: Some(Reply::Sent(_)), .. } => Ok(1),
                // An election changes the list of nodes.
                FromNode::Event(Some(Event::Nodes(_))) => Ok(0),
                FromNode::Reply { reply: Some(Reply::Error(error)), .. } => {
                    Err(anyhow!("{:?}: {}", error.code, error.text)).context("instead of an acknowledgement")
                }
                other => bail!("instead of an acknowledgement: {other:?}"),
            },
        }
    }
}

impl Producer for ChatProducer {
    fn write(&mut self, output: &mut Vec<u8>) -> Result<()> {
        let turn = self.turn;
        self.turn += 1;
        match &mut self.dialect {
            Dialect::Legacy { requests, .. } => output.extend_from_slice(&requests[turn % requests.len()]),
            Dialect::V2 { codec, conversations, text, next_id, next_seq } => {
                let conversation = conversations[turn % conversations.len()];
                let send = Send { conversation, text, seq: *next_seq, ..Send::default() };
                let request = FromClient { id: *next_id, request: Some(wire::v2::Request::Send(send)) };
                codec.encode_v2(&request, output)?;
                *next_id += 1;
                *next_seq += 1;
            }
        }
        Ok(())
    }

    fn read(&mut self, input: &mut [u8]) -> Result<Option<(usize, usize)>> {
        let Some(bytes) = self.splitter.push(input)? else { return Ok(None) };
        Ok(Some((bytes, self.acknowledged(&mut input[..bytes])?)))
    }
}
