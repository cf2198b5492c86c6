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
//! ```
//! use wire::v2::{FromNode, Reply, Request, reply, request};
//! use wire::session::client::{Client, Credentials, Received, State};
//! use wire::session::writes::Writes;
//! use wire::time::Millis;
//!
//! let now = Millis::from_ms(0);
//! let mut client = Client::<4>::new("example/1");
//! let mut writes = Writes::<4>::new();
//!
//! client.connected(now);
//! let hello = client.poll_transmit(now).expect("the hello");
//! let welcome = reply::Welcome { samira: 2, ..Default::default() };
//! client.handle_frame(FromNode::Reply { re: hello.id, reply: Some(Reply::Welcome(welcome)) }, now);
//!
//! let login = request::Login { username: "al", ..Default::default() };
//! let login = client.log_in(Credentials::Login(login), now)?;
//! let session = reply::Session { user: 7, device: 70, last_seq: 11, ..Default::default() };
//! let received = client.handle_frame(FromNode::Reply { re: login.id, reply: Some(Reply::Session(session)) }, now);
//! let Received::LoggedIn(session) = received else { panic!("not logged in") };
//! writes.handle_session(&session)?;
//!
//! // The caller keeps "hello" under this number until it is answered.
//! assert_eq!(writes.assign(), Some(12));
//! while client.available_requests() > 0
//!     && let Some(due) = writes.poll_send(now)
//! {
//!     let _id = client.request(due.seq, now)?;
//!     let _send = Request::Send(request::Send { conversation: 3, text: "hello", seq: due.seq, ..Default::default() });
//! }
//! assert_eq!(client.state(), State::Ready);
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
