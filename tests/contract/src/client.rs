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
use wire::v2::item::{Node, Token};
use wire::v2::request::{Hello, Login, Open, Send, Signup};
use wire::v2::{Code, Event, FromClient, FromNode, List, Reply, Request};

/// Password of the account `name` as clients send it: 64 hexadecimal digits.
pub fn password(name: &str) -> String {
    let mut digits: String = name.bytes().map(|byte| format!("{byte:02x}")).collect();
    digits.truncate(64);
    format!("{digits:0<64}")
}

/// Request that creates an account. `password` is a digest, see [`password`].
pub fn signup<'a>(username: &'a str, password: &'a str) -> Request<'a> {
    Request::Signup(Signup { username, password, ..Signup::default() })
}

/// Request that logs in as a new device. `password` is a digest, see [`password`].
pub fn login<'a>(username: &'a str, password: &'a str) -> Request<'a> {
    Request::Login(Login { username, password, ..Login::default() })
}

/// Closure for [`Client::ask`] that maps one kind of reply to a value, and every other kind to an error:
/// `expect_reply!(Sent(sent) => sent.number)`.
#[macro_export]
macro_rules! expect_reply {
    ($kind:ident($fields:pat) => $value:expr) => {
        |reply: ::wire::v2::Reply<'_>| match reply {
            ::wire::v2::Reply::$kind($fields) => Ok($value),
            other => ::anyhow::bail!("expected {}, but the reply is {other:?}", stringify!($kind)),
        }
    };
}

/// The reply to a successful signup, login or resume, without its texts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Session {
    /// Id of the user.
    pub user: u64,
    /// Id of the device; 0 for a new one without a quorum.
    pub device: u64,
    /// Token for the next resume; absent without a quorum.
    pub token: Option<Token>,
    /// Sequence number of the device's last write.
    pub last_seq: u64,
    /// Whether the node answered without a quorum.
    pub stale: bool,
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
pub struct Client<S = TcpStream> {
    stream: S,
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
        Self::greet_with(stream, codec, Hello::default())
    }

    /// Exchanges the greeting like [`Client::greet`], with the options of `hello`.
    ///
    /// # Errors
    /// When the connection fails, or the node answers something else.
    pub fn greet_with(stream: TcpStream, codec: Codec, hello: Hello<'_>) -> Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(REPLY_TIMEOUT))?;
        Self::over(stream, codec, hello)
    }

    /// Connects and logs in. Creates the account if it is missing.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the account.
    pub fn logged_in(address: SocketAddr, codec: Codec, name: &str) -> Result<Self> {
        Self::connect(address, codec)?.into_user(name)
    }
}

impl<S: Read + Write> Client<S> {
    /// Exchanges the greeting over any byte stream, such as a WebSocket. The caller sets the timeouts.
    ///
    /// # Errors
    /// When the connection fails, or the node answers something else.
    pub fn over(stream: S, codec: Codec, hello: Hello<'_>) -> Result<Self> {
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
        let hello = Request::Hello(Hello { samira: wire::limits::PROTOCOL_VERSION, client: "tests", ..hello });
        client.leader = client.ask(hello, expect_reply!(Welcome(welcome) => leader_of(&welcome.nodes)))?;
        Ok(client)
    }

    /// Logs in on this connection. Creates the account if it is missing.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the account.
    pub fn into_user(mut self, name: &str) -> Result<Self> {
        if !self.sign_up(name)? {
            self.log_in(name)?;
        }
        Ok(self)
    }

    /// Sends a signup, login or resume. Returns the session, or the code of the refusal.
    ///
    /// # Errors
    /// When the connection fails, or the reply is of another kind.
    pub fn authenticate(&mut self, request: Request<'_>) -> Result<Result<Session, Code>> {
        self.ask(request, |reply| match reply {
            Reply::Session(wire::v2::reply::Session { user, device, token, last_seq, stale, .. }) => {
                Ok(Ok(Session { user, device, token, last_seq, stale }))
            }
            Reply::Error(error) => Ok(Err(error.code)),
            other => bail!("expected a session, but the reply is {other:?}"),
        })
    }

    /// Creates an account and logs in. Returns false if the name is taken.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses for another reason.
    pub fn sign_up(&mut self, name: &str) -> Result<bool> {
        match self.authenticate(signup(name, &password(name)))? {
            Ok(_) => Ok(true),
            Err(Code::NameTaken) => Ok(false),
            Err(code) => bail!("the signup was refused: {code:?}"),
        }
    }

    /// Logs in to an existing account.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses.
    pub fn log_in(&mut self, name: &str) -> Result<()> {
        self.ask(login(name, &password(name)), expect_reply!(Session(_) => ()))
    }

    /// Id of the direct conversation with a user, which is created if it is missing.
    ///
    /// # Errors
    /// When the connection fails, or the node does not open the conversation.
    pub fn open(&mut self, username: &str) -> Result<u64> {
        self.ask(Request::Open(Open { username }), expect_reply!(Opened(opened) => opened.conversation))
    }

    /// Sends a message with the next sequence number, waits until it is stored, and returns its number.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the message.
    pub fn send_text(&mut self, conversation: u64, text: &str) -> Result<u64> {
        let send = Send { conversation, text, seq: self.take_seq(), ..Send::default() };
        self.ask(Request::Send(send), expect_reply!(Sent(sent) => sent.number))
    }

    /// Sends messages in pipelined batches, and returns the number of the last one once it is stored; 0 for no texts.
    ///
    /// # Errors
    /// When the connection fails, or the node refuses the last message of a batch.
    pub fn send_texts(&mut self, conversation: u64, texts: &[String]) -> Result<u64> {
        const IN_FLIGHT: usize = 200;
        let mut number = 0;
        for (last, others) in texts.chunks(IN_FLIGHT).filter_map(<[String]>::split_last) {
            for text in others {
                let seq = self.take_seq();
                self.send(Request::Send(Send { conversation, text, seq, ..Send::default() }))?;
            }
            number = self.send_text(conversation, last)?;
        }
        Ok(number)
    }

    /// Skips events until the `bye` that ends the session, and returns its code and text.
    ///
    /// # Errors
    /// When the connection ends without one.
    pub fn wait_bye(&mut self) -> Result<(Code, String)> {
        self.wait_event(|event| if let Event::Bye(bye) = event { Some((bye.code, bye.text.to_owned())) } else { None })
    }

    /// Skips events until `find` returns a value for one.
    ///
    /// # Errors
    /// When the connection fails first.
    pub fn wait_event<T>(&mut self, find: impl Fn(Event<'_>) -> Option<T>) -> Result<T> {
        loop {
            if let Some(found) = self.event(|event| Ok(find(event)))? {
                return Ok(found);
            }
        }
    }

    /// Continues after the last write of a device that has resumed its session.
    pub fn continue_after(&mut self, last_seq: u64) {
        self.next_seq = last_seq + 1;
    }

    /// Takes the sequence number for this device's next write.
    pub fn take_seq(&mut self) -> u64 {
        self.next_seq += 1;
        self.next_seq - 1
    }

    /// Sends a request and passes its reply to `inspect`. Events that arrive before the reply are kept.
    ///
    /// # Errors
    /// When the connection fails, or `inspect` returns an error.
    pub fn ask<T>(&mut self, request: Request<'_>, inspect: impl FnOnce(Reply<'_>) -> Result<T>) -> Result<T> {
        let id = self.send(request)?;
        self.answer(id, inspect)
    }

    /// Waits for the reply to a request and passes it to `inspect`. Events that arrive before the reply are kept.
    ///
    /// # Errors
    /// When the connection fails, or `inspect` returns an error.
    pub fn answer<T>(&mut self, id: u64, inspect: impl FnOnce(Reply<'_>) -> Result<T>) -> Result<T> {
        loop {
            let mut frame = self.frame()?;
            let copy = frame.clone();
            match self.codec.decode_v2(frame::body(self.codec, &mut frame))? {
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
            match self.codec.decode_v2(frame::body(self.codec, &mut frame))? {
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
        self.codec.encode_v2(&FromClient { id, request: Some(request) }, &mut bytes)?;
        self.stream.write_all(&bytes).context("sending")?;
        Ok(id)
    }

    /// Whether an event has arrived during the wait for a reply, so that [`Client::event`] returns at once.
    pub fn has_event(&self) -> bool {
        !self.events.is_empty()
    }

    /// Waits for the next event and passes it to `inspect`.
    ///
    /// # Errors
    /// When the connection fails, or `inspect` returns an error.
    pub fn event<T>(&mut self, inspect: impl FnOnce(Event<'_>) -> Result<T>) -> Result<T> {
        loop {
            let mut frame = match self.events.pop_front() {
                Some(frame) => frame,
                None => self.frame()?,
            };
            if let FromNode::Event(event) = self.codec.decode_v2(frame::body(self.codec, &mut frame))? {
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
    pub fn into_stream(self) -> (S, u64, u64) {
        (self.stream, self.next_id, self.next_seq)
    }
}

/// Name of the leader in a list of nodes.
pub fn leader_of(nodes: &List<'_, Node<'_>>) -> Option<String> {
    nodes.iter().find(|node| node.leader).map(|node| node.name.to_owned())
}
