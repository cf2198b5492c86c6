//! Encoding of answers for legacy clients on sockets, which read a reply of at most
//! [`LEGACY_REPLY_BYTES_MAX`](wire::limits::LEGACY_REPLY_BYTES_MAX) bytes.

use node_storage::query::ChatSummary;
use serde::Serialize;
use wire::codec::Codec;
use wire::legacy::reply::{
    Chat, ChatsReply, Items, LimitReply, LoginReply, MessagesReply, Outcome, Shown, StartChatReply, UsersReply,
};
use wire::legacy::text;

use super::answer::{Account, Answer, Read};
use super::budget::{Form, ReplyBudget};
use super::names::shown_name;

/// Encodes an answer, with as many items of a list as fit.
pub(super) fn encode(codec: Codec, answer: &Answer) -> Vec<u8> {
    match answer {
        Answer::Done => bytes(codec, &Outcome::done()),
        Answer::Refused(why) | Answer::NotNow(why) => bytes(codec, &Outcome::refused(&**why)),
        Answer::InvalidPayload => bytes(codec, &MessagesReply::<[(); 0], _>::invalid_payload()),
        Answer::LoggedIn(Account { id, nickname, view_limit, stale }) => {
            let user_id = small(*id);
            let view_limit = i64::from(*view_limit);
            bytes(
                codec,
                &LoginReply {
                    success: true,
                    error_message: "",
                    user_id,
                    nickname: nickname.as_str(),
                    view_limit,
                    stale: *stale,
                },
            )
        }
        Answer::Chat(id) => bytes(codec, &StartChatReply { success: true, chat_id: id.as_str(), error_message: "" }),
        Answer::ViewLimit(Read { value, stale }) => {
            bytes(codec, &LimitReply { message_limit: value.to_string().as_str(), error_message: "", stale: *stale })
        }
        Answer::Chats(Read { value, stale }) => chats(codec, value, *stale),
        Answer::Names(Read { value, stale }) => {
            let nothing: [&String; 0] = [];
            let fitting = ReplyBudget::beside(Form::Socket(codec), &users_reply(nothing.iter(), *stale)).fill(value);
            bytes(codec, &users_reply(fitting.iter(), *stale))
        }
        // The read has already chosen as many messages as fit, because only messages in the reply are marked as read.
        Answer::Messages(Read { value, stale }) => bytes(codec, &messages(value.iter(), *stale)),
    }
}

/// Encodes the first reply of a connection.
pub(super) fn hello<T: Serialize>(codec: Codec, reply: &T) -> Vec<u8> {
    bytes(codec, reply)
}

/// Encodes the last reply of a connection, after bytes that are no message.
pub(super) fn malformed(codec: Codec, error: wire::DecodeError) -> Vec<u8> {
    last(codec, &Outcome::refused(Shown(text::Malformed(error))))
}

/// Encodes the last reply of a connection. In JSON it ends with a line feed, because the client may speak v2 and read
/// lines. Legacy clients ignore the line feed.
pub(super) fn last<T: Serialize>(codec: Codec, reply: &T) -> Vec<u8> {
    let mut bytes = bytes(codec, reply);
    if codec == Codec::Json {
        bytes.push(b'\n');
    }
    bytes
}

/// Creates the reply to `get_messages`.
pub(super) fn messages<I>(messages: I, stale: bool) -> MessagesReply<Items<I>, &'static str> {
    MessagesReply { success: Some(true), messages: Items(messages), error_message: "", stale }
}

fn chats(codec: Codec, chats: &[ChatSummary], stale: bool) -> Vec<u8> {
    let others: Vec<String> = chats.iter().map(|chat| shown_name(&chat.other, chat.other_live)).collect();
    let items = chats.iter().zip(&others).map(|(chat, other)| Chat {
        chat_id: chat.legacy_id.as_str(),
        other_user: other,
        unread_count: i64::from(count(chat.unread)),
    });
    let nothing: [Chat<&str>; 0] = [];
    let fitting = ReplyBudget::beside(Form::Socket(codec), &chats_reply(nothing.iter(), stale)).fill(items);
    bytes(codec, &chats_reply(fitting.iter(), stale))
}

fn chats_reply<I>(chats: I, stale: bool) -> ChatsReply<Items<I>, &'static str> {
    ChatsReply { success: true, chats: Items(chats), error_message: "", stale }
}

fn users_reply<I>(users: I, stale: bool) -> UsersReply<Items<I>, &'static str> {
    UsersReply { success: true, users: Items(users), error_message: "", stale }
}

/// Shortens an id to 31 bits, because legacy clients use signed 32-bit numbers.
pub(crate) fn small(id: u64) -> i64 {
    (id & 0x7fff_ffff) as i64
}

/// Limits a count to 31 bits, for the same clients.
pub(crate) fn count(count: u64) -> i32 {
    i32::try_from(count).unwrap_or(i32::MAX)
}

fn bytes<T: Serialize + ?Sized>(codec: Codec, reply: &T) -> Vec<u8> {
    let mut bytes = Vec::new();
    codec.encode_to_vec(reply, &mut bytes).expect("replies hold texts, lists and numbers of 31 bits, which all encode");
    bytes
}
