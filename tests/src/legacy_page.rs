//! Model of the legacy client's chat page and connection, as far as their behaviour is known. The client treats the
//! result of one 2048-byte `recv` as exactly one reply.
//!
//! The page polls its conversation once a second, shows `list[count:]`, and remembers the count. It deletes messages by
//! row index. Two details are unknown, so tests try each variant: when the count is updated ([`Counting`]) and what
//! follows a deletion ([`AfterDeletion`]).

use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::{Value, json};
use wire::codec::Codec;

use crate::legacy_client::password;
use crate::read_some;

/// Bytes that the legacy client reads at once.
const RECEIVE_BYTES: usize = 2048;

/// Reply timeout. The legacy client waits ten seconds, but a busy machine should not fail the test.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Moments at which a page takes the length of the received list as its count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Counting {
    /// After every reply.
    Always,
    /// Only after a reply with new messages.
    OnGrowth,
}

/// Reaction of a page to a deletion that succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AfterDeletion {
    /// Removes all rows and asks for all messages.
    Reload,
    /// Removes the row and lowers the count by one.
    RemoveRow,
}

/// A connection of the legacy client, logged in.
pub struct Original {
    stream: TcpStream,
    codec: Codec,
    /// Name of the user who is logged in.
    pub name: String,
    /// Length of the longest reply so far, in bytes.
    pub longest_reply: usize,
}

impl Original {
    /// Connects and logs in to an existing account.
    ///
    /// # Errors
    /// When the connection fails, or the login is refused.
    pub fn login(address: SocketAddr, codec: Codec, name: &str) -> io::Result<Self> {
        let stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let mut client = Self { stream, codec, name: name.into(), longest_reply: 0 };
        client.call(&json!({"client_id": name, "message": "connection_request"}))?;
        let reply = client.call(&json!({"action": "login", "username": name, "password": password(name)}))?;
        if truthy(&reply["success"]) { Ok(client) } else { Err(io::Error::other(reply.to_string())) }
    }

    /// Sends a request and decodes the bytes of one `recv` as the reply.
    ///
    /// # Errors
    /// When the connection fails, or the bytes are not exactly one message. The session is useless after that.
    pub fn call(&mut self, request: &Value) -> io::Result<Value> {
        let mut bytes = Vec::new();
        self.codec.encode_to_vec(request, &mut bytes).map_err(io::Error::other)?;
        self.stream.write_all(&bytes)?;
        let mut buffer = [0; RECEIVE_BYTES];
        let len = read_some(&mut self.stream, &mut buffer)?;
        self.longest_reply = self.longest_reply.max(len);
        self.codec.decode(&mut buffer[..len]).map_err(io::Error::other)
    }

    /// Sends a message, and returns whether the server accepted it.
    ///
    /// # Errors
    /// When the connection fails, or the reply is not exactly one message.
    pub fn send(&mut self, chat: &str, text: &str) -> io::Result<bool> {
        let request = json!({"action": "send_chat_message", "chat_id": chat, "sender": self.name, "content": text});
        self.call(&request).map(|reply| truthy(&reply["success"]))
    }

    /// Opens the conversation with another user, as the page does first, and returns its id.
    ///
    /// # Errors
    /// When the connection fails, or the reply has no conversation.
    pub fn start_chat(&mut self, other: &str) -> io::Result<String> {
        let reply = self.call(&json!({"action": "start_chat", "current_user": self.name, "other_user": other}))?;
        reply["chat_id"].as_str().map(ToOwned::to_owned).ok_or_else(|| io::Error::other(reply.to_string()))
    }
}

/// Reads a boolean, which SAMIRA/1 sends as a number.
fn truthy(value: &Value) -> bool {
    value.as_bool().unwrap_or(value.as_i64().is_some_and(|number| number != 0))
}

/// A message as one row on the screen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScreenRow {
    /// Name of the sender, as the server reports it.
    pub sender: String,
    /// Text of the message.
    pub content: String,
}

/// An open page of one conversation.
#[derive(Debug)]
pub struct Page {
    /// Id of the conversation.
    pub chat: String,
    /// Rows on the screen, oldest first.
    pub rows: Vec<ScreenRow>,
    counting: Counting,
    count: usize,
}

impl Page {
    /// Opens a page and asks for its messages once.
    ///
    /// # Errors
    /// When the connection fails, or the server does not open the conversation.
    pub fn open(client: &mut Original, other: &str, counting: Counting) -> io::Result<Self> {
        let chat = client.start_chat(other)?;
        let mut page = Self { chat, rows: Vec::new(), counting, count: 0 };
        page.poll(client)?;
        Ok(page)
    }

    /// Asks for the messages, as the page's timer does every second. Returns the number of new rows.
    ///
    /// # Errors
    /// When the connection fails, or the reply has a message that the page cannot show.
    pub fn poll(&mut self, client: &mut Original) -> io::Result<usize> {
        let request = json!({"action": "get_messages", "chat_id": self.chat, "current_user": client.name});
        let reply = client.call(&request)?;
        let list = reply["messages"].as_array().ok_or_else(|| io::Error::other(reply.to_string()))?;
        let new = list.get(self.count..).unwrap_or_default();
        for message in new {
            let (Some(sender), Some(content)) = (message["sender"].as_str(), message["content"].as_str()) else {
                return Err(io::Error::other(format!("the page cannot show {message}")));
            };
            self.rows.push(ScreenRow { sender: sender.into(), content: content.into() });
        }
        if self.counting == Counting::Always || !new.is_empty() {
            self.count = list.len();
        }
        Ok(new.len())
    }

    /// Deletes the message in a row, and returns whether the server did so.
    ///
    /// # Errors
    /// When the connection fails, or the reply is not exactly one message.
    pub fn delete(&mut self, client: &mut Original, row: usize, after: AfterDeletion) -> io::Result<bool> {
        let request = json!({"action": "delete_messages", "chat_id": self.chat, "message_indices": [row],
                             "current_user": client.name});
        let granted = truthy(&client.call(&request)?["success"]);
        match after {
            _ if !granted => {}
            AfterDeletion::Reload => {
                self.rows.clear();
                self.count = 0;
                self.poll(client)?;
            }
            AfterDeletion::RemoveRow => {
                self.rows.remove(row);
                self.count -= 1;
            }
        }
        Ok(granted)
    }
}
