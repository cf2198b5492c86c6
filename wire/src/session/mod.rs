//! Both sides of a v2 connection, as sans-IO state machines.
//!
//! A caller reads bytes, finds frames ([`crate::frame`]), decodes them ([`crate::codec`]) and passes them in. It
//! encodes and sends what it gets back. Time is passed in as [`crate::time::Millis`], and randomness as a number.
//! Nothing here allocates, and no frame from a peer can cause a panic, an endless wait or unbounded growth.
//!
//! * [`server`]: the node's side, with hello, login and outstanding requests.
//! * [`client`]: the client's side, with hello, login, request ids and pings.
//! * [`writes`]: idempotent writes, which are retried until they are answered, and take effect once.
//! * [`candidates`]: failover and reconnect backoff.
//!
//! Methods fall in four groups: getters, inputs (`handle_…`, and reports of events), commands of the caller, and
//! outputs (`poll_…`). After each input or command, the caller drains the outputs.
//!
//! # Example: driving a client
//!
//! The client logs in and sends one message. The node's replies are written out by hand, where a real program would decode
//! them from its socket.
//!
//! ```
//! use wire::session::client::{Client, Credentials, Received};
//! use wire::session::writes::Writes;
//! use wire::time::Millis;
//! use wire::v2::{FromClient, FromNode, Reply, Request, reply, request};
//!
//! let now = Millis::from_ms(0);
//! let mut client = Client::<4>::new("example/1");
//! let mut writes = Writes::<4>::new();
//!
//! // Once the socket is open, the client sends its hello, and the node answers with a welcome.
//! client.connected(now);
//! let hello = client.poll_transmit(now).expect("a new connection begins with a hello");
//! let welcome = reply::Welcome { samira: 2, ..Default::default() };
//! client.handle_frame(FromNode::Reply { re: hello.id, reply: Some(Reply::Welcome(welcome)) }, now);
//!
//! // The reply to the login names the last write of this device that the cluster has applied.
//! let credentials = Credentials::Login(request::Login { username: "al", ..Default::default() });
//! let login = client.log_in(credentials, now)?;
//! let session = reply::Session { user: 7, device: 70, last_seq: 11, ..Default::default() };
//! let received = client.handle_frame(FromNode::Reply { re: login.id, reply: Some(Reply::Session(session)) }, now);
//! let Received::LoggedIn(session) = received else { panic!("the login was refused") };
//! writes.handle_session(&session)?;
//!
//! // A new write gets the next sequence number. The caller keeps its text until the write is answered.
//! assert_eq!(writes.assign(), Some(12));
//! let due = writes.poll_send(now).expect("the new write is due");
//! let send = request::Send { conversation: 3, text: "hello", seq: due.seq, ..Default::default() };
//! let frame = FromClient { id: client.request(due.seq, now)?, request: Some(Request::Send(send)) };
//!
//! // The reply comes back with the tag that was passed to `request`, which here is the sequence number.
//! let sent = Reply::Sent(reply::Sent { conversation: 3, number: 1, id: 90 });
//! let received = client.handle_frame(FromNode::Reply { re: frame.id, reply: Some(sent) }, now);
//! assert!(matches!(received, Received::Reply { tag: 12, .. }));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod candidates;
pub mod client;
pub mod server;
pub mod writes;

pub use candidates::Candidates;
pub use client::Client;
pub use server::Server;
pub use writes::Writes;
