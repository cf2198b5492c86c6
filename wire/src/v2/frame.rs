//! Envelopes of messages. A frame is a dictionary: one pair holds the message under its name, another the id that a
//! request and its reply share.
//!
//! Pairs come in any order, and a reader skips those it does not know. A frame with two ids or two messages is
//! malformed, because one of two requests would never get an answer.

#[cfg(feature = "alloc")]
use core::{fmt, marker::PhantomData};

#[cfg(feature = "alloc")]
use serde::de::{Deserialize, Deserializer, Error as _, IgnoredAny, MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Serialize, Serializer};

use super::{Event, Reply, Request};
use crate::samira2::keys;
use crate::samira2::table::{Input, Output, Value, Whole};

/// A set of messages of which a frame holds one, under its name.
pub(crate) trait Body<'a>: Sized {
    /// Writes the message as a pair of its name and its content.
    fn serialize_pair<M: SerializeMap>(&self, pairs: &mut M) -> Result<(), M::Error>;

    /// Reads the content of the message `name`. Returns `None` and leaves `pairs` untouched if the set has no such
    /// message.
    #[cfg(feature = "alloc")]
    fn next_value<M: MapAccess<'a>>(name: &str, pairs: &mut M) -> Result<Option<Self>, M::Error>;
}

/// Declares a set of messages, each with its name in the envelope.
macro_rules! bodies {
    ($(#[$doc:meta])+ pub enum $set:ident<'a> {
        $($(#[$variant_doc:meta])+ $name:ident: $variant:ident($type:ty),)+
    }) => {
        $(#[$doc])+
        #[derive(Debug, Clone, PartialEq)]
        pub enum $set<'a> {
            $($(#[$variant_doc])+ $variant($type),)+
        }

        impl $set<'_> {
            /// Names of all messages in this set, as they appear in the envelope.
            pub const NAMES: &'static [&'static str] = &[$(stringify!($name),)+];

            /// Name of this message in the envelope.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self {
                    $(Self::$variant(_) => stringify!($name),)+
                }
            }
        }

        impl<'a> $set<'a> {
            /// Reads the content of the message with this key into `body`. Returns false if the set has no such message.
            pub(super) fn read(key: u16, input: &mut $crate::samira2::table::Input<'a>, body: &mut Option<Self>) -> bool {
                $(if key == const { $crate::samira2::keys::of(stringify!($name)) } {
                    if let Self::$variant(content) = body.insert(Self::$variant(Default::default())) {
                        $crate::samira2::table::Value::read(content, input);
                    }
                    return true;
                })+
                false
            }

            /// Writes the message under its key.
            pub(super) fn write(&self, out: &mut impl $crate::samira2::table::Output) {
                match self {
                    $(Self::$variant(content) => {
                        out.key(const { $crate::samira2::keys::of(stringify!($name)) });
                        $crate::samira2::table::Value::write(content, out);
                    })+
                }
            }
        }

        impl<'a> $crate::v2::frame::Body<'a> for $set<'a> {
            fn serialize_pair<M: serde::ser::SerializeMap>(&self, pairs: &mut M) -> Result<(), M::Error> {
                match self {
                    $(Self::$variant(content) => pairs.serialize_entry(stringify!($name), content),)+
                }
            }

            #[cfg(feature = "alloc")]
            fn next_value<M: serde::de::MapAccess<'a>>(name: &str, pairs: &mut M) -> Result<Option<Self>, M::Error> {
                match name {
                    $(stringify!($name) => pairs.next_value().map(|content| Some(Self::$variant(content))),)+
                    _ => Ok(None),
                }
            }
        }
    };
}
pub(crate) use bodies;

/// Frame of a client, with one request.
#[derive(Debug, Clone, PartialEq)]
pub struct FromClient<'a> {
    /// Number that the client gives the request. None of its other open requests has it.
    pub id: u64,
    /// The request; `None` if this build does not know it.
    pub request: Option<Request<'a>>,
}

/// Frame of a node, with a reply or an event.
#[derive(Debug, Clone, PartialEq)]
pub enum FromNode<'a> {
    /// Answer to one request.
    Reply {
        /// Id of the request.
        re: u64,
        /// The reply; `None` if this build does not know it.
        reply: Option<Reply<'a>>,
    },
    /// An event without a request; `None` if this build does not know it.
    Event(Option<Event<'a>>),
}

/// Key of a request's id.
pub(crate) const ID: u16 = keys::of("id");
/// Key under which a reply repeats that id.
pub(crate) const RE: u16 = keys::of("re");

impl<'a> Whole<'a> for FromClient<'a> {
    fn read_pairs(input: &mut Input<'a>) -> Self {
        let mut request = None;
        let id = input.envelope(ID, |key, input| Request::read(key, input, &mut request));
        Self { id: id.unwrap_or_default(), request }
    }

    fn write_pairs(&self, out: &mut impl Output) {
        Some(self.id).write_pair(ID, out);
        self.request.iter().for_each(|request| request.write(out));
    }
}

impl<'a> Whole<'a> for FromNode<'a> {
    fn read_pairs(input: &mut Input<'a>) -> Self {
        let mut reply = None;
        let mut event = None;
        match input
            .envelope(RE, |key, input| Reply::read(key, input, &mut reply) || Event::read(key, input, &mut event))
        {
            Some(re) => Self::Reply { re, reply },
            None => Self::Event(event),
        }
    }

    fn write_pairs(&self, out: &mut impl Output) {
        match self {
            Self::Reply { re, reply } => {
                Some(*re).write_pair(RE, out);
                reply.iter().for_each(|reply| reply.write(out));
            }
            Self::Event(event) => event.iter().for_each(|event| event.write(out)),
        }
    }
}

impl Serialize for FromClient<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serialize("id", Some(self.id), self.request.as_ref(), serializer)
    }
}

impl Serialize for FromNode<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Reply { re, reply } => serialize("re", Some(*re), reply.as_ref(), serializer),
            Self::Event(event) => serialize("re", None, event.as_ref(), serializer),
        }
    }
}

fn serialize<'a, B: Body<'a>, S: Serializer>(
    key: &'static str,
    id: Option<u64>,
    body: Option<&B>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    let mut pairs = serializer.serialize_map(Some(usize::from(id.is_some()) + usize::from(body.is_some())))?;
    if let Some(id) = id {
        pairs.serialize_entry(key, &id)?;
    }
    if let Some(body) = body {
        body.serialize_pair(&mut pairs)?;
    }
    pairs.end()
}

#[cfg(feature = "alloc")]
impl<'de> Deserialize<'de> for FromClient<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (id, request) = deserializer.deserialize_map(Envelope { key: "id", body: PhantomData })?;
        Ok(Self { id: id.unwrap_or_default(), request })
    }
}

#[cfg(feature = "alloc")]
impl<'de> Deserialize<'de> for FromNode<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (re, body) = deserializer.deserialize_map(Envelope { key: "re", body: PhantomData })?;
        Ok(match (re, body) {
            (Some(re), Some(NodeBody::Reply(reply))) => Self::Reply { re, reply: Some(reply) },
            (Some(re), _) => Self::Reply { re, reply: None },
            (None, Some(NodeBody::Event(event))) => Self::Event(Some(event)),
            (None, _) => Self::Event(None),
        })
    }
}

/// Message in a node's frame. No reply has the name of an event, which a test of this module checks.
#[cfg(feature = "alloc")]
enum NodeBody<'a> {
    Reply(Reply<'a>),
    Event(Event<'a>),
}

#[cfg(feature = "alloc")]
impl<'a> Body<'a> for NodeBody<'a> {
    fn serialize_pair<M: SerializeMap>(&self, pairs: &mut M) -> Result<(), M::Error> {
        match self {
            Self::Reply(reply) => reply.serialize_pair(pairs),
            Self::Event(event) => event.serialize_pair(pairs),
        }
    }

    fn next_value<M: MapAccess<'a>>(name: &str, pairs: &mut M) -> Result<Option<Self>, M::Error> {
        if let Some(reply) = Reply::next_value(name, pairs)? {
            return Ok(Some(Self::Reply(reply)));
        }
        Ok(Event::next_value(name, pairs)?.map(Self::Event))
    }
}

/// Reads an id under `key`, and a message under its own name.
#[cfg(feature = "alloc")]
struct Envelope<B> {
    key: &'static str,
    body: PhantomData<B>,
}

#[cfg(feature = "alloc")]
impl<'de, B: Body<'de>> Visitor<'de> for Envelope<B> {
    type Value = (Option<u64>, Option<B>);

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a dictionary")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut pairs: M) -> Result<Self::Value, M::Error> {
        let mut id = None;
        let mut body = None;
        while let Some(name) = pairs.next_key::<&str>()? {
            if name == self.key {
                if id.is_some() {
                    return Err(M::Error::duplicate_field("id"));
                }
                id = Some(pairs.next_value()?);
            } else if let Some(read) = B::next_value(name, &mut pairs)? {
                if body.replace(read).is_some() {
                    return Err(M::Error::duplicate_field("message in a frame"));
                }
            } else {
                pairs.next_value::<IgnoredAny>()?;
            }
        }
        Ok((id, body))
    }
}

#[cfg(all(test, feature = "alloc"))]
mod tests {
    use super::*;
    use crate::codec::Codec;
    use crate::error::DecodeErrorKind;

    #[test]
    fn a_frame_has_one_id_and_one_message() {
        let two: [(&[u8], &str); 3] = [
            (br#"{"id":1,"ping":{},"id":2}"#, "id"),
            (br#"{"id":1,"ping":{},"account":{}}"#, "message in a frame"),
            (br#"{"id":1,"account":{},"later":{},"account":{}}"#, "message in a frame"),
        ];
        for (bytes, what) in two {
            let error = Codec::Json2.decode::<FromClient<'_>>(&mut bytes.to_vec()).unwrap_err();
            assert_eq!(error.kind, DecodeErrorKind::Repeated(what));
        }
        let mut list = *br#"{"id":4,"ping":[]}"#;
        assert!(Codec::Json2.decode::<FromClient<'_>>(&mut list).is_err(), "a list is no dictionary");
        let mut frame = *br#"{"done":{},"re":1,"sent":{}}"#;
        let error = Codec::Json2.decode::<FromNode<'_>>(&mut frame).unwrap_err();
        assert_eq!(error.kind, DecodeErrorKind::Repeated("message in a frame"));
        // SAMIRA/2: `id` is key 00, `ping` 2c, `account` 38; 90 is an empty dictionary.
        let mut frame = [0x00, 0x01, 0x2c, 0x90, 0x38, 0x90];
        let error = Codec::Samira2.decode::<FromClient<'_>>(&mut frame).unwrap_err();
        assert_eq!(error.kind, DecodeErrorKind::Repeated("message in a frame"));
        assert!(Codec::Samira2.decode::<FromClient<'_>>(&mut frame[..4]).is_ok());
    }

    #[test]
    fn reply_and_event_names_are_disjoint() {
        for name in Reply::NAMES {
            assert!(!Event::NAMES.contains(name) && *name != "re", "{name}");
        }
    }
}
