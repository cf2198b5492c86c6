//! Session of one connection: its login, the pages of the client, and the requests and replies that wait. An idle
//! session owns no memory beside this struct.
//!
//! Replies leave in the order of their requests. Consecutive writes without a read between them run at the same time. A
//! read or a login waits until the writes before it are answered, so that it sees their effects. Later requests wait
//! for it:
//!
//! ```text
//!            write                  job, no write open             job done
//!   Free ─────────────▶ Free ──────────────────────────▶ Busy ──────────────────▶ Free
//!                         │ job, writes open                ▲
//!                         └──────────▶ Parked ──────────────┘ last write answered
//! ```
//!
//! While the session is Parked or Busy, requests are kept undecoded, up to [`SESSION_QUEUE_BYTES_MAX`].

use std::collections::VecDeque;

use node_base::limits::SESSION_QUEUE_BYTES_MAX;
use wire::DecodeError;
use wire::session::server::Identity;

use super::job::LegacyJob;
use super::login::LegacyLogin;
use super::pages::Pages;
use crate::connection::bridge::AnswerMemory;
use crate::service::work::Client;

/// Progress of the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// The client has not sent its first message.
    Hello,
    /// The greeting is done, and requests are answered.
    Open,
    /// The last reply is on its way, and later input is ignored.
    Ending,
}

/// Queued input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Waiting {
    /// Undecoded frame of a request.
    Frame(Vec<u8>),
    /// Stand-in for a request that was dropped because the queue was full. It is answered as busy, in order.
    Dropped,
    /// Error for bytes that are no request. Nothing follows them.
    Malformed(DecodeError),
}

/// Bytes of a reply, with the memory that is reserved for them.
pub(super) type Reply = (Vec<u8>, Option<AnswerMemory>);

/// State of one connection.
#[derive(Debug)]
pub(in crate::service) struct LegacySession {
    pub(in crate::service) client: Client,
    pub(super) stage: Stage,
    pub(super) who: Option<LegacyLogin>,
    /// Number of writes in flight.
    pub(super) writes: usize,
    /// Job that waits for these writes, with the number of its reply.
    pub(super) parked: Option<Box<(u64, LegacyJob)>>,
    /// Whether a job is running.
    pub(super) busy: bool,
    waiting: VecDeque<Waiting>,
    waiting_bytes: usize,
    /// Replies from number `first_reply` on; `None` for a reply that is not ready.
    replies: VecDeque<Option<Reply>>,
    first_reply: u64,
    /// Conversation pages of the client.
    pub(super) pages: Pages,
}

impl LegacySession {
    pub(in crate::service) fn new(client: Client) -> LegacySession {
        LegacySession {
            client,
            stage: Stage::Hello,
            who: None,
            writes: 0,
            parked: None,
            busy: false,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            replies: VecDeque::new(),
            first_reply: 0,
            pages: Pages::default(),
        }
    }

    // ---- requests that wait ----

    /// Whether a request may be begun now.
    pub(super) fn is_free(&self) -> bool {
        self.parked.is_none() && !self.busy
    }

    /// Whether requests wait already. A new one may not overtake them.
    pub(super) fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Queues a request. `budget` is the number of bytes that all connections together may still queue. Returns the
    /// number of bytes that were taken.
    pub(super) fn keep(&mut self, frame: &[u8], budget: usize) -> usize {
        let allowed = SESSION_QUEUE_BYTES_MAX.saturating_sub(self.waiting_bytes).min(budget);
        if frame.len() > allowed {
            self.waiting.push_back(Waiting::Dropped);
            return 0;
        }
        self.waiting.push_back(Waiting::Frame(frame.to_vec()));
        self.waiting_bytes += frame.len();
        frame.len()
    }

    /// Keeps the error that ends the connection's input for later.
    pub(super) fn keep_malformed(&mut self, error: DecodeError) {
        self.waiting.push_back(Waiting::Malformed(error));
    }

    /// Takes the next waiting request, if one may begin now.
    pub(super) fn next(&mut self) -> Option<Waiting> {
        if !self.is_free() {
            return None;
        }
        let next = self.waiting.pop_front()?;
        if let Waiting::Frame(frame) = &next {
            self.waiting_bytes -= frame.len();
        }
        if self.waiting.is_empty() {
            self.waiting = VecDeque::new();
        }
        Some(next)
    }

    /// Bytes of requests that wait.
    pub(super) fn waiting_bytes(&self) -> usize {
        self.waiting_bytes
    }

    // ---- replies in order ----

    /// Reserves the next reply and returns its number.
    pub(super) fn begin(&mut self) -> u64 {
        self.replies.push_back(None);
        self.first_reply + self.replies.len() as u64 - 1
    }

    /// Adds the reply with this number.
    pub(super) fn finish(&mut self, number: u64, reply: Vec<u8>) {
        self.finish_with(number, reply, None);
    }

    /// Adds the reply with this number, and the memory that is reserved for it.
    pub(super) fn finish_with(&mut self, number: u64, reply: Vec<u8>, held: Option<AnswerMemory>) {
        let position = number.checked_sub(self.first_reply).and_then(|position| usize::try_from(position).ok());
        if let Some(slot) = position.and_then(|position| self.replies.get_mut(position)) {
            *slot = Some((reply, held));
        }
    }

    /// Takes the next reply in order, if it is ready. The flag marks the last reply of the connection.
    pub(super) fn ready(&mut self) -> Option<(Reply, bool)> {
        let reply = self.replies.front_mut()?.take()?;
        self.replies.pop_front();
        self.first_reply += 1;
        if self.replies.is_empty() {
            self.replies = VecDeque::new();
        }
        Some((reply, self.stage == Stage::Ending && self.replies.is_empty()))
    }

    // ---- login of the connection ----

    /// Account and device that are logged in on the connection.
    pub(in crate::service) fn identity(&self) -> Option<Identity> {
        self.who.as_ref().map(LegacyLogin::identity)
    }

    /// Sets the login of the connection. Another account must not see the pages of the one before.
    pub(super) fn change_identity(&mut self, who: Option<LegacyLogin>) {
        if self.who.as_ref().map(|who| who.id) != who.as_ref().map(|who| who.id) {
            self.pages = Pages::default();
        }
        self.who = who;
    }
}

#[cfg(test)]
mod tests {
    use node_base::env::Clock;
    use wire::codec::Codec;

    use super::*;
    use crate::connection::bridge::{ConnId, Origin};
    use crate::service::legacy::login::Credential;
    use crate::service::legacy::positions::Page;

    fn new_session() -> LegacySession {
        let conn = ConnId { slot: 0, generation: 0 };
        let origin = Origin::of_socket(conn, std::net::Ipv4Addr::LOCALHOST.into());
        LegacySession::new(Client::new(conn, origin, Codec::Json))
    }

    /// Returns the bytes of the next reply, and whether it is the last.
    fn ready(session: &mut LegacySession) -> Option<(Vec<u8>, bool)> {
        session.ready().map(|((bytes, _), last)| (bytes, last))
    }

    #[test]
    fn replies_leave_in_request_order() {
        let mut session = new_session();
        let (first, second, third) = (session.begin(), session.begin(), session.begin());
        session.finish(second, vec![2]);
        assert_eq!(ready(&mut session), None);
        session.finish(first, vec![1]);
        assert_eq!(ready(&mut session), Some((vec![1], false)));
        assert_eq!(ready(&mut session), Some((vec![2], false)));
        assert_eq!(ready(&mut session), None);
        session.stage = Stage::Ending;
        session.finish(third, vec![3]);
        assert_eq!(ready(&mut session), Some((vec![3], true)));
        session.finish(third, vec![9]);
        assert_eq!(ready(&mut session), None);
        let next = session.begin();
        session.finish(next, vec![4]);
        assert_eq!(ready(&mut session), Some((vec![4], true)));
    }

    #[test]
    fn request_queue_is_bounded_and_keeps_its_order() {
        let mut session = new_session();
        session.busy = true;
        assert_eq!(session.keep(b"one", 100), 3);
        assert_eq!(session.keep(b"four", 3), 0);
        assert_eq!(session.keep(&vec![0; SESSION_QUEUE_BYTES_MAX], usize::MAX), 0);
        assert_eq!(session.keep(b"two", 100), 3);
        assert_eq!(session.next(), None);
        session.busy = false;
        assert_eq!(session.waiting_bytes(), 6);
        assert_eq!(session.next(), Some(Waiting::Frame(b"one".to_vec())));
        assert_eq!(session.next(), Some(Waiting::Dropped));
        assert_eq!(session.next(), Some(Waiting::Dropped));
        assert_eq!(session.next(), Some(Waiting::Frame(b"two".to_vec())));
        assert_eq!((session.next(), session.waiting_bytes()), (None, 0));
    }

    #[test]
    fn switching_accounts_clears_the_pages() {
        let mut session = new_session();
        let (shown, now) = (Page::opened(1, vec![1]), Clock::system().monotonic());
        let who = |id| Some(LegacyLogin { id, name: "x".into(), by: Credential::Device(id) });
        session.change_identity(who(1));
        session.pages.remember("0", shown.clone(), now);
        session.change_identity(who(1));
        assert_eq!(session.pages.page("0"), Some(&shown));
        session.change_identity(who(2));
        assert_eq!(session.pages.page("0"), None);
    }
}
