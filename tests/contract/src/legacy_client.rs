//! A small blocking client of the legacy dialect, in both codecs.

use std::fmt;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use wire::codec::Codec;
use wire::frame::Splitter;
use wire::legacy::reply::{
    Chat, ChatsReply, HelloReply, LimitReply, ListedMessage, LoginReply, MessagesReply, Outcome, StartChatReply,
    Status, UsersReply,
};
use wire::legacy::{Hello, Request};

pub use crate::client::password;
use crate::client::read_some;

/// Reply timeout, longer than the server holds a write while there is no leader.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// Reason why a request did not succeed.
#[derive(Debug)]
pub enum CallError {
    /// The connection failed. Whether the request took effect is unknown.
    Io(io::Error),
    /// The server refused the request, with this message.
    Refused(String),
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Io(error) => write!(f, "connection failed: {error}"),
            Self::Refused(text) => write!(f, "refused: {text}"),
        }
    }
}

impl std::error::Error for CallError {}

impl From<io::Error> for CallError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

/// Result of a request; the errors of all requests are those of [`CallError`].
pub type Call<T> = Result<T, CallError>;

/// Reply to `get_messages`.
pub type Messages = MessagesReply<Vec<ListedMessage<String>>, String>;

/// A connection in one codec.
pub struct Client<S = TcpStream> {
    stream: S,
    codec: Codec,
    splitter: Splitter,
    input: Vec<u8>,
}

impl Client {
    /// Connects and exchanges the greeting.
    ///
    /// # Errors
    /// When the connection fails, or the server refuses the client.
    pub fn connect(address: SocketAddr, codec: Codec) -> Call<Self> {
        Self::connect_within(address, codec, REPLY_TIMEOUT)
    }

    /// Connects like [`Client::connect`], with a custom timeout for this and every later reply.
    ///
    /// # Errors
    /// When the connection fails, or the server refuses the client.
    pub fn connect_within(address: SocketAddr, codec: Codec, timeout: Duration) -> Call<Self> {
        Self::greet(TcpStream::connect(address)?, codec, timeout)
    }

    /// Exchanges the greeting on a connection that has carried nothing yet.
    ///
    /// # Errors
    /// When the connection fails, or the server refuses the client.
    pub fn greet(stream: TcpStream, codec: Codec, timeout: Duration) -> Call<Self> {
        let client = Self::on(stream, codec)?;
        client.stream.set_read_timeout(Some(timeout))?;
        client.greeted()
    }

    /// Connects without the greeting.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn open(address: SocketAddr, codec: Codec) -> io::Result<Self> {
        Self::on(TcpStream::connect(address)?, codec)
    }

    fn on(stream: TcpStream, codec: Codec) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        stream.set_write_timeout(Some(REPLY_TIMEOUT))?;
        Ok(Self::over(stream, codec))
    }

    /// Connects and logs in.
    ///
    /// # Errors
    /// When the connection fails, or the server refuses the client or the password.
    pub fn logged_in(address: SocketAddr, codec: Codec, name: &str) -> Call<Self> {
        let mut client = Self::connect(address, codec)?;
        client.login(name)?;
        Ok(client)
    }

    /// Client of a new account, which is logged in.
    ///
    /// # Errors
    /// When the node cannot be reached, or refuses the account.
    pub fn signed_up(address: SocketAddr, codec: Codec, name: &str) -> Call<Self> {
        let mut client = Self::connect(address, codec)?;
        client.signup(name)?;
        client.login(name)?;
        Ok(client)
    }

    /// Makes two accounts, and returns a client of the first with the id of the conversation between them.
    ///
    /// # Errors
    /// When the node cannot be reached, or refuses an account.
    pub fn with_conversation(address: SocketAddr, codec: Codec, [me, other]: [&str; 2]) -> Call<(Self, String)> {
        let mut client = Self::connect(address, codec)?;
        client.signup(me)?;
        client.signup(other)?;
        client.login(me)?;
        let chat = client.start_chat(me, other)?;
        Ok((client, chat))
    }

    /// Makes an account, and returns its client with the id of the user's conversation with themselves.
    ///
    /// # Errors
    /// When the node cannot be reached, or refuses the account.
    pub fn with_notes(address: SocketAddr, codec: Codec, name: &str) -> Call<(Self, String)> {
        let mut client = Self::signed_up(address, codec, name)?;
        let chat = client.start_chat(name, name)?;
        Ok((client, chat))
    }

    /// Closes the sending direction of the connection.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn finish(&mut self) -> io::Result<()> {
        self.stream.shutdown(Shutdown::Write)
    }
}

impl<S: Read + Write> Client<S> {
    /// A client on any stream, such as TLS, that has carried nothing yet.
    pub fn over(stream: S, codec: Codec) -> Self {
        // A reply may be as large as a request here; the server's own bound is tighter.
        Self { stream, codec, splitter: Splitter::new(codec), input: Vec::new() }
    }

    /// Exchanges the greeting.
    ///
    /// # Errors
    /// When the connection fails, or the server refuses the client.
    pub fn greeted(mut self) -> Call<Self> {
        let reply: HelloReply<String> = self.call_raw(&Hello::new("e2e"))?;
        into_result(reply.status == Status::Connected, reply.message, self)
    }

    /// The socket. Bytes received and not yet read by the caller are lost.
    pub fn into_stream(self) -> S {
        self.stream
    }

    /// Sends bytes as they are.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn send_bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stream.write_all(bytes)
    }

    /// Encodes a message in the codec of this connection.
    ///
    /// # Panics
    /// When the codec cannot encode the message.
    pub fn encode(&self, message: &impl Serialize) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.codec.encode_to_vec(message, &mut bytes).expect("test messages have a form in every codec");
        bytes
    }

    /// Encodes a request that sends a message, for callers that pipeline requests.
    pub fn encode_send(&self, chat: &str, me: &str, text: &str) -> Vec<u8> {
        self.encode(&Request::SendChatMessage { chat_id: chat.into(), sender: me.into(), content: text.into() })
    }

    /// Receives the next reply without decoding it; `None` at the end of the connection.
    ///
    /// # Errors
    /// When the connection fails, ends inside a reply, or carries bytes that are no frame.
    pub fn receive_bytes(&mut self) -> io::Result<Option<Vec<u8>>> {
        loop {
            let end = self.splitter.push(&self.input).map_err(io::Error::other)?;
            if let Some(end) = end {
                let rest = self.input.split_off(end);
                return Ok(Some(std::mem::replace(&mut self.input, rest)));
            }
            let mut chunk = [0; 4096];
            match read_some(&mut self.stream, &mut chunk)? {
                0 if self.input.is_empty() => return Ok(None),
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => self.input.extend_from_slice(&chunk[..count]),
            }
        }
    }

    /// Receives the next reply and decodes it.
    ///
    /// # Errors
    /// When the connection fails or ends, or the reply has another type.
    pub fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut frame = self.receive_bytes()?.ok_or(io::ErrorKind::UnexpectedEof)?;
        self.codec.decode(&mut frame).map_err(io::Error::other)
    }

    /// Sends any message and receives one reply.
    ///
    /// # Errors
    /// When the connection fails or ends, or the reply has another type.
    pub fn call_raw<T: DeserializeOwned>(&mut self, message: &impl Serialize) -> io::Result<T> {
        let bytes = self.encode(message);
        self.send_bytes(&bytes)?;
        self.receive()
    }

    /// Receives the reply to a pipelined write.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn receive_outcome(&mut self) -> Call<()> {
        let outcome: Outcome<String> = self.receive()?;
        into_result(outcome.success, outcome.error_message, ())
    }

    fn outcome(&mut self, request: &Request<'_>) -> Call<()> {
        self.send_bytes(&self.encode(request))?;
        self.receive_outcome()
    }

    /// Creates an account. The nickname is the name in capitals.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn signup(&mut self, name: &str) -> Call<()> {
        let (nickname, password) = (name.to_uppercase(), password(name));
        self.outcome(&Request::Signup {
            username: name.into(),
            nickname: nickname.as_str().into(),
            password: password.as_str().into(),
        })
    }

    /// Logs in with the password that [`password`] derives from the name.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn login(&mut self, name: &str) -> Call<LoginReply<String>> {
        self.login_with(name, &password(name))
    }

    /// Logs in with the given password.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn login_with(&mut self, name: &str, password: &str) -> Call<LoginReply<String>> {
        let request = Request::Login { username: name.into(), password: password.into() };
        let reply: LoginReply<String> = self.call_raw(&request)?;
        into_result(reply.success, reply.error_message.clone(), reply)
    }

    /// Opens the conversation of two users, creating it if necessary, and returns its id.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn start_chat(&mut self, me: &str, other: &str) -> Call<String> {
        let reply: StartChatReply<String> =
            self.call_raw(&Request::StartChat { current_user: me.into(), other_user: other.into() })?;
        into_result(reply.success, reply.error_message, reply.chat_id)
    }

    /// Sends a message to a conversation.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn send(&mut self, chat: &str, me: &str, text: &str) -> Call<()> {
        self.outcome(&Request::SendChatMessage { chat_id: chat.into(), sender: me.into(), content: text.into() })
    }

    /// Returns the messages of a conversation, which counts as read from then on.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn messages(&mut self, chat: &str, me: &str) -> Call<Vec<ListedMessage<String>>> {
        let reply = self.messages_reply(chat, me)?;
        into_result(reply.success == Some(true), reply.error_message, reply.messages)
    }

    /// Whole reply to the question for a conversation's messages, which also says whether it is stale.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn messages_reply(&mut self, chat: &str, me: &str) -> io::Result<Messages> {
        self.call_raw(&Request::GetMessages { chat_id: chat.into(), current_user: me.into() })
    }

    /// Lists the conversations of a user.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn chats(&mut self, me: &str) -> Call<Vec<Chat<String>>> {
        let reply = self.chats_reply(me)?;
        into_result(reply.success, reply.error_message, reply.chats)
    }

    /// Whole reply to the question for the user's conversations, which also says whether it is stale.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn chats_reply(&mut self, me: &str) -> io::Result<ChatsReply<Vec<Chat<String>>, String>> {
        self.call_raw(&Request::GetChats { user_id: me.into() })
    }

    /// Finds users whose name contains `pattern`; pages count from 1.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn search(&mut self, me: &str, pattern: &str, page: i64, per_page: i64) -> Call<Vec<String>> {
        let reply: UsersReply<Vec<String>, String> = self.call_raw(&Request::GetUsersToDisplay {
            current_user: me.into(),
            search_pattern: pattern.into(),
            page: wire::legacy::field::Field::Missing,
            current_page: page.into(),
            users_per_page: per_page.into(),
        })?;
        into_result(reply.success, reply.error_message, reply.users)
    }

    /// Deletes messages by their indices in the list that was last received.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn delete_messages(&mut self, chat: &str, me: &str, indices: &[i64]) -> Call<()> {
        self.outcome(&Request::DeleteMessages {
            chat_id: chat.into(),
            message_indices: indices.iter().copied().collect::<wire::legacy::request::Indices>().into(),
            current_user: me.into(),
        })
    }

    /// Sets how many messages a user sees. The legacy client sends the number as text.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn set_limit(&mut self, me: &str, limit: &str) -> Call<()> {
        self.outcome(&Request::SaveSettings { username: me.into(), message_limit: limit.into() })
    }

    /// Returns how many messages a user sees, as text.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn limit(&mut self, me: &str) -> Call<String> {
        let reply: LimitReply<String, String> = self.call_raw(&Request::GetUserMessageLimit { username: me.into() })?;
        into_result(reply.error_message.is_empty(), reply.error_message, reply.message_limit)
    }

    /// Deletes the account of a user.
    ///
    /// # Errors
    /// The request fails or is refused, see [`CallError`].
    pub fn delete_user(&mut self, me: &str) -> Call<()> {
        self.outcome(&Request::DeleteUser { username: me.into() })
    }
}

fn into_result<T>(success: bool, error_message: String, value: T) -> Call<T> {
    if success { Ok(value) } else { Err(CallError::Refused(error_message)) }
}
