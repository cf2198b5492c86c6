//! A small blocking v2 client, for benchmarks and protocol tests. Tests of user-facing behaviour use the `client-fltk`
//! library instead.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use wire::codec::Codec;
use wire::frame::{self, Splitter};
use wire::samira2;
use wire::v2::item::Node;
use wire::v2::request::{Hello, Login, Open, Signup};
use wire::v2::{Code, Event, FromClient, FromNode, List, Reply, Request};

/// Password of the account `name` as clients send it: 64 hexadecimal digits.
#[must_use]
pub fn password(name: &str) -> String {
    let mut digits: String = name.bytes().map(|byte| format!("{byte:02x}")).collect();
    digits.truncate(64);
    format!("{digits:0<64}")
}

/// Reads the available bytes, at most a buffer full; 0 at the end of the stream. Retries on `EINTR`, which a read with
/// a timeout returns when the process is stopped and continued, see signal(7).
///
/// # Errors
/// When the stream fails.
pub fn read_some(stream: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        match stream.read(buffer) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            read => return read,
        }
    }
}

/// Reply timeout, longer than the server holds a write while there is no leader.
const REPLY_TIMEOUT: Duration = Duration::from_secs(30);

/// A connection to a node.
pub struct Client {
    stream: TcpStream,
    codec: Codec,
    splitter: Splitter,
    input: Vec<u8>,
    next_id: u64,
    next_seq: u64,
    /// Frames of events that arrived during the wait for a reply.
    events: VecDeque<Vec<u8>>,
    /// Name of the leader when the connection was made, if the node knew one.
    pub leader: Option<String>,
}

impl Client {
    /// Connects and exchanges the greeting.
    ///
    /// # Errors
    /// When the connection fails, or the node answers something else.
    pub fn connect(address: SocketAddr, codec: Codec) -> Result<Self> {
        Self::greet(TcpStream::connect(address).context("connecting")?, codec)
    }

    /// Exchanges the greeting on a connection that has carried nothing yet.
    ///
    /// # Errors
    /// When the connection fails, or the node answers something else.
    pub fn greet(stream: TcpStream, codec: Codec) -> Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        let splitter = Splitter::of_node(codec);
        let (input, events) = (Vec::new(), VecDeque::new());
        let mut client = Self { stream, codec, splitter, input, next_id: 1, next_seq: 1, events, leader: None };
        if codec == Codec::Samira2 {
            client.stream.write_all(&samira2::PREFACE)?;
            let mut preface = samira2::PREFACE;
            client.stream.read_exact(&mut preface).context("reading the preface")?;
            if preface != samira2::PREFACE {
                bail!("the node answers with the preface {preface:02x?}");
            }
        }
        let hello =
            Request::Hello(Hello { samira: wire::limits::PROTOCOL_VERSION, client: "tests", ..Default::default() });
        client.leader = client.ask(hello, |reply| match reply {
            Reply::Welcome(welcome) => Ok(leader_of(&welcome.nodes)),
            other => bail!("unexpected reply to hello: {}", other.name()),
        })?;
        Ok(client)
    }

    /// Connects and logs in. Creates the account if it is missing.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the account.
    pub fn logged_in(address: SocketAddr, codec: Codec, name: &str) -> Result<Self> {
        let mut client = Self::connect(address, codec)?;
        if !client.sign_up(name)? {
            client.log_in(name)?;
        }
        Ok(client)
    }

    /// Creates an account and logs in. Returns false if the name is taken.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses for another reason.
    pub fn sign_up(&mut self, name: &str) -> Result<bool> {
        let password = password(name);
        let signup = Request::Signup(Signup { username: name, password: &password, ..Signup::default() });
        self.ask(signup, |reply| match reply {
            Reply::Session(_) => Ok(true),
            Reply::Error(error) if error.code == Code::NameTaken => Ok(false),
            other => bail!("unexpected reply to signup: {other:?}"),
        })
    }

    /// Logs in to an existing account.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses.
    pub fn log_in(&mut self, name: &str) -> Result<()> {
        let password = password(name);
        let login = Request::Login(Login { username: name, password: &password, ..Login::default() });
        self.ask(login, |reply| match reply {
            Reply::Session(_) => Ok(()),
            other => bail!("unexpected reply to login: {other:?}"),
        })
    }

    /// Id of the direct conversation with a user, which is created if it is missing.
    ///
    /// # Errors
    /// When the connection fails, or the node does not open the conversation.
    pub fn open(&mut self, username: &str) -> Result<u64> {
        self.ask(Request::Open(Open { username }), |reply| match reply {
            Reply::Opened(conversation) => Ok(conversation.conversation),
            other => bail!("unexpected reply to open: {other:?}"),
        })
    }

    /// Takes the sequence number for this device's next write.
    pub fn take_seq(&mut self) -> u64 {
        self.next_seq += 1;
        self.next_seq - 1
    }

    /// Sends a request and passes its reply to `look`. Events that arrive before the reply are kept.
    ///
    /// # Errors
    /// When the connection fails, or `look` returns an error.
    pub fn ask<T>(&mut self, request: Request<'_>, inspect: impl FnOnce(Reply<'_>) -> Result<T>) -> Result<T> {
        let id = self.send(request)?;
        self.answer(id, inspect)
    }

    /// Waits for the reply to a request and passes it to `look`. Events that arrive before the reply are kept.
    ///
    /// # Errors
    /// When the connection fails, or `look` returns an error.
    pub fn answer<T>(&mut self, id: u64, inspect: impl FnOnce(Reply<'_>) -> Result<T>) -> Result<T> {
        loop {
            let mut frame = self.frame()?;
            let copy = frame.clone();
            match self.codec.decode(frame::body(self.codec, &mut frame))? {
                FromNode::Reply { re, reply } if re == id => return inspect(reply.context("an unknown reply")?),
                FromNode::Reply { .. } => {}
                FromNode::Event(_) => self.events.push_back(copy),
            }
        }
    }

    /// Waits for the reply to any request, and returns the id of that request. Events that arrive before the reply are
    /// kept.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn next_answered(&mut self) -> Result<u64> {
        loop {
            let mut frame = self.frame()?;
            let copy = frame.clone();
            match self.codec.decode(frame::body(self.codec, &mut frame))? {
                FromNode::Reply { re, .. } => return Ok(re),
                FromNode::Event(_) => self.events.push_back(copy),
            }
        }
    }

    /// Sends a request without waiting for the reply, and returns the id of the request.
    ///
    /// # Errors
    /// When the connection fails.
    pub fn send(&mut self, request: Request<'_>) -> Result<u64> {
        let id = self.next_id;
        self.next_id += 1;
        let mut bytes = Vec::new();
        self.codec.encode_frame_to_vec(&FromClient { id, request: Some(request) }, &mut bytes)?;
        self.stream.write_all(&bytes).context("sending")?;
        Ok(id)
    }

    /// Whether an event has arrived during the wait for a reply, so that [`Client::event`] returns at once.
    #[must_use]
    pub fn has_event(&self) -> bool {
        !self.events.is_empty()
    }

    /// Waits for the next event and passes it to `look`.
    ///
    /// # Errors
    /// When the connection fails, or `look` returns an error.
    pub fn event<T>(&mut self, inspect: impl FnOnce(Event<'_>) -> Result<T>) -> Result<T> {
        loop {
            let mut frame = match self.events.pop_front() {
                Some(frame) => frame,
                None => self.frame()?,
            };
            if let FromNode::Event(event) = self.codec.decode(frame::body(self.codec, &mut frame))? {
                return inspect(event.context("an unknown event")?);
            }
        }
    }

    /// Receives the next frame.
    fn frame(&mut self) -> Result<Vec<u8>> {
        let mut chunk = [0; 16 << 10];
        loop {
            if let Some(end) = self.splitter.push(&self.input)? {
                return Ok(self.input.drain(..end).collect());
            }
            match read_some(&mut self.stream, &mut chunk).context("receiving")? {
                0 => bail!("the node closed the connection"),
                count => self.input.extend_from_slice(&chunk[..count]),
            }
        }
    }

    /// Returns the socket, with the next free request id and write sequence number.
    #[must_use]
    pub fn into_stream(self) -> (TcpStream, u64, u64) {
        (self.stream, self.next_id, self.next_seq)
    }
}

/// Name of the leader in a list of nodes.
#[must_use]
pub fn leader_of(nodes: &List<'_, Node<'_>>) -> Option<String> {
    nodes.iter().find(|node| node.leader).map(|node| node.name.to_owned())
}
