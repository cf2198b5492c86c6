//! Table of all client connections and gRPC calls, with the session of each.
//!
//! A session belongs to one dialect for as long as its connection lasts. The codec decides the dialect, except for
//! JSON, which both dialects speak. There the first message decides.

use std::collections::{BTreeSet, HashMap};
use std::time::Instant;

use node_base::env::Clock;
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer};
use wire::DecodeErrorKind;
use wire::codec::Codec;

use super::legacy::session::LegacySession;
use super::v2::session::V2Session;
use super::work::Client;
use crate::connection::bridge::ConnId;

/// Session of one connection or gRPC call. Its state is boxed, because a hash table keeps up to half of its slots
/// empty.
pub(super) enum Session {
    /// Connection that speaks JSON, before its first message.
    Undecided(Box<Undecided>),
    Legacy(Box<LegacySession>),
    V2(Box<V2Session>),
}

/// Properties of a connection that decide its session together with the first message.
pub(super) struct Undecided {
    client: Client,
    secure: bool,
    asks_for_v2: bool,
}

impl Undecided {
    /// Begins the session that the first message asks for. A first message that is no frame (`None`) counts as legacy,
    /// unless the client asked for v2 in TLS.
    fn decide(&self, first: Option<&[u8]>, now: Instant) -> Session {
        let client = self.client.clone();
        if self.asks_for_v2 || first.is_some_and(says_hello) {
            Session::V2(Box::new(V2Session::new(Client { codec: Codec::Json2, ..client }, self.secure, now)))
        } else {
            Session::Legacy(Box::new(LegacySession::new(client)))
        }
    }
}

/// All sessions of this node, by connection.
pub(super) struct Sessions {
    clock: Clock,
    by_conn: HashMap<ConnId, Session>,
}

impl Sessions {
    pub(super) fn new(clock: Clock) -> Sessions {
        Sessions { clock, by_conn: HashMap::new() }
    }

    /// Begins the session of a new connection. `secure` connections may carry tokens.
    pub(super) fn open(&mut self, client: Client, secure: bool, asks_for_v2: bool) {
        let conn = client.conn;
        let session = match client.codec {
            Codec::Json => Session::Undecided(Box::new(Undecided { client, secure, asks_for_v2 })),
            Codec::Samira1 => Session::Legacy(Box::new(LegacySession::new(client))),
            Codec::Json2 | Codec::Samira2 => {
                Session::V2(Box::new(V2Session::new(client, secure, self.clock.monotonic())))
            }
        };
        self.by_conn.insert(conn, session);
    }

    /// Adds the session of a gRPC call.
    pub(super) fn add_call(&mut self, session: V2Session) {
        self.by_conn.insert(session.client.conn, Session::V2(Box::new(session)));
    }

    /// Returns the session that handles a message of this connection. If the dialect is undecided, this message decides
    /// it; `None` stands for bytes that are no frame.
    pub(super) fn decided(&mut self, conn: ConnId, message: Option<&[u8]>) -> Option<&mut Session> {
        let session = self.by_conn.get_mut(&conn)?;
        if let Session::Undecided(undecided) = session {
            *session = undecided.decide(message, self.clock.monotonic());
        }
        Some(session)
    }

    pub(super) fn legacy(&mut self, conn: ConnId) -> Option<&mut LegacySession> {
        if let Session::Legacy(session) = self.by_conn.get_mut(&conn)? { Some(session) } else { None }
    }

    pub(super) fn v2(&mut self, conn: ConnId) -> Option<&mut V2Session> {
        if let Session::V2(session) = self.by_conn.get_mut(&conn)? { Some(session) } else { None }
    }

    /// All sessions of the v2 dialect.
    pub(super) fn all_v2(&mut self) -> impl Iterator<Item = &mut V2Session> {
        self.by_conn.values_mut().filter_map(|session| match session {
            Session::V2(session) => Some(session.as_mut()),
            _ => None,
        })
    }

    /// All sessions of the legacy dialect.
    pub(super) fn all_legacy(&mut self) -> impl Iterator<Item = &mut LegacySession> {
        self.by_conn.values_mut().filter_map(|session| match session {
            Session::Legacy(session) => Some(session.as_mut()),
            _ => None,
        })
    }

    /// Handles the end of a client's sending side. Most such clients have left, so their passwords are hashed last.
    pub(super) fn ended(&mut self, conn: ConnId) {
        match self.by_conn.get_mut(&conn) {
            Some(Session::Legacy(session)) => session.client.connected = None,
            Some(Session::V2(session)) => session.client.connected = None,
            Some(Session::Undecided(_)) | None => {}
        }
    }

    pub(super) fn remove(&mut self, conn: ConnId) -> Option<Session> {
        self.by_conn.remove(&conn)
    }

    /// Devices that are logged in on connections of this node.
    pub(super) fn devices(&self) -> BTreeSet<u64> {
        let logged_in = self.by_conn.values().filter_map(|session| match session {
            Session::Undecided(_) => None,
            Session::Legacy(session) => session.identity(),
            Session::V2(session) => session.who(),
        });
        logged_in.map(|who| who.device).filter(|&device| device != 0).collect()
    }

    /// Devices that are logged in on serial links of this node.
    pub(super) fn boards(&mut self) -> BTreeSet<u64> {
        self.all_v2().filter(|session| session.who().is_some()).filter_map(|session| session.serial_device).collect()
    }
}

/// Whether the first message of a connection is one of the v2 dialect.
fn says_hello(message: &[u8]) -> bool {
    #[derive(Deserialize)]
    struct Probe {
        #[serde(default, deserialize_with = "is_there")]
        hello: bool,
    }

    /// Accepts any value, also null.
    fn is_there<'de, D: Deserializer<'de>>(value: D) -> Result<bool, D::Error> {
        IgnoredAny::deserialize(value).map(|_| true)
    }

    // Decoding changes the bytes in place, and the dialect decodes this message again.
    let mut copy = message.to_vec();
    match Codec::Json.decode::<Probe>(&mut copy) {
        Ok(probe) => probe.hello,
        // A message with two `hello` fields is v2 as well, so that the v2 dialect reports the error.
        Err(error) => error.kind == DecodeErrorKind::Repeated("hello"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hello_key_selects_v2() {
        for (message, expected) in [
            (r#"{"id":1,"hello":{}}"#, true),
            (r#"{"id":1,"hello":null}"#, true),
            (r#"{"hello":1,"hello":2}"#, true),
            (r#"{"client_id":"a"}"#, false),
        ] {
            assert_eq!(says_hello(message.as_bytes()), expected, "{message}");
        }
    }
}
