//! Contract tests for the client-facing protocol. Both a real node and the in-memory fake used to test the client
//! library must pass them, so results with the fake also hold for a cluster.
//!
//! [`with_a_majority`] runs first and creates the accounts. [`without_a_majority`] checks the same node without a
//! quorum, and [`again_with_a_majority`] checks it afterwards. All of them use the small client in [`client`].

pub mod client;
pub mod legacy_client;

use std::net::SocketAddr;

use anyhow::{Context, Result, ensure};
use wire::codec::Codec;
use wire::v2::code::{Code, Remedy};
use wire::v2::item::Token;
use wire::v2::{Event, Reply, Request, request};

use crate::client::{Client, Session, password, signup};

/// Id that belongs to no conversation of these checks.
const UNKNOWN_CONVERSATION: u64 = 99;

/// An account that exists, and the data that one of its devices holds.
#[derive(Debug, Clone)]
pub struct KnownAccount {
    name: &'static str,
    device: u64,
    token: Token,
    last_seq: u64,
    cursor: u64,
    conversation: u64,
}

/// Address of a node, and the codec to use.
#[derive(Debug, Clone, Copy)]
pub struct Connector {
    /// Address on which the node serves clients.
    pub address: SocketAddr,
    /// One of the codecs in [`Codec::V2`].
    pub codec: Codec,
}

/// Ways to log in. [`password`] derives the password from the name.
#[derive(Debug, Clone, Copy)]
enum Credentials<'a> {
    SignUp(&'a str),
    LogIn { name: &'a str, password_of: &'a str, device: u64 },
    Resume { device: u64, token: Token },
}

impl Connector {
    /// Logs in on a new connection. Returns the connection, with the session or the reason of the refusal.
    fn log_in(self, credentials: Credentials<'_>) -> Result<(Client, Result<Session, Code>)> {
        let mut client = Client::connect(self.address, self.codec)?;
        let secret;
        let request = match credentials {
            Credentials::SignUp(username) => {
                secret = password(username);
                signup(username, &secret)
            }
            Credentials::LogIn { name, password_of, device } => {
                secret = password(password_of);
                Request::Login(request::Login { username: name, password: &secret, device, ..Default::default() })
            }
            Credentials::Resume { device, token } => {
                Request::Resume(request::Resume { device, token: Some(token), ..Default::default() })
            }
        };
        let session = client.authenticate(request)?;
        Ok((client, session))
    }

    fn session(self, credentials: Credentials<'_>) -> Result<(Client, Session)> {
        let (client, session) = self.log_in(credentials)?;
        let session = session.map_err(|code| anyhow::anyhow!("{credentials:?} was refused: {code:?}"))?;
        Ok((client, session))
    }

    fn refusal(self, credentials: Credentials<'_>) -> Result<Code> {
        self.log_in(credentials)?.1.err().with_context(|| format!("{credentials:?} was let in"))
    }
}

/// Creates two accounts and checks every rule that the client library relies on.
///
/// # Errors
/// The first rule that the node breaks.
pub fn with_a_majority(connector: Connector) -> Result<KnownAccount> {
    let (mut ann, first) = connector.session(Credentials::SignUp("ann"))?;
    ensure!(first.user != 0 && first.device != 0 && first.token.is_some() && !first.stale, "{first:?}");
    ensure!(first.last_seq == 0, "a new device has written something: {first:?}");
    let (mut bob, _) = connector.session(Credentials::SignUp("bob"))?;
    logins(connector, &first)?;
    tokens(connector)?;
    let conversation = writes_are_idempotent(&mut ann)?;
    ensure!(reads_are_stale(&mut ann, conversation)? == [false; 2], "nothing is stale with a majority");
    ensure!(sync(&mut bob, 0)?.texts == ["one", "two"], "a first sync hands over what is unread, in order");
    pushes(&mut ann, &mut bob).context("what happens is pushed")?;
    let caught_up = sync(&mut ann, 0)?;
    ensure!(!caught_up.resync && !caught_up.stale && caught_up.cursor > 0, "{caught_up:?}");
    let again = sync(&mut ann, caught_up.cursor + 1_000)?;
    ensure!(again.resync && again.conversations == 1, "a cursor of another history begins again: {again:?}");
    ensure!(again.cursor == caught_up.cursor, "and comes to where the others are: {again:?}");
    let unknown = history_refusal(&mut ann, UNKNOWN_CONVERSATION)?;
    ensure!(unknown == Code::NoSuchConversation, "{unknown:?}");
    drop(ann);
    let (_, session) =
        connector.session(Credentials::LogIn { name: "ann", password_of: "ann", device: first.device })?;
    ensure!(session.device == first.device && session.last_seq == 4, "a device goes on with its numbers: {session:?}");
    let token = session.token.context("no token")?;
    Ok(KnownAccount {
        name: "ann",
        device: session.device,
        token,
        last_seq: session.last_seq,
        cursor: caught_up.cursor,
        conversation,
    })
}

/// Checks every way to log in, and that wrong credentials are refused.
fn logins(connector: Connector, first: &Session) -> Result<()> {
    let log_in = |name, password_of, device| Credentials::LogIn { name, password_of, device };
    ensure!(connector.refusal(Credentials::SignUp("ann"))? == Code::NameTaken);
    ensure!(connector.refusal(log_in("ann", "bob", 0))? == Code::BadCredentials);
    ensure!(connector.refusal(log_in("cyd", "cyd", 0))? == Code::BadCredentials);
    let (_, second) = connector.session(log_in("ann", "ann", 0))?;
    ensure!(second.user == first.user && second.device != first.device, "a device of its own: {second:?}");
    let token = second.token.context("no token")?;
    let (_, resumed) = connector.session(Credentials::Resume { device: second.device, token })?;
    ensure!(resumed.device == second.device && resumed.token.is_some_and(|next| next != token), "{resumed:?}");
    // The first token becomes invalid when the second one is used.
    let next = resumed.token.context("no token")?;
    connector.session(Credentials::Resume { device: second.device, token: next })?;
    let old = connector.refusal(Credentials::Resume { device: second.device, token })?;
    let made_up = connector.refusal(Credentials::Resume { device: first.device, token: Token([7; 24]) })?;
    ensure!([old, made_up].map(Code::remedy) == [Remedy::LogIn; 2], "{old:?} {made_up:?}");
    Ok(())
}

/// Checks that a token outlives a lost reply, and ends with a logout.
fn tokens(connector: Connector) -> Result<()> {
    let (_, Session { device, token, .. }) =
        connector.session(Credentials::LogIn { name: "bob", password_of: "bob", device: 0 })?;
    let resume = Credentials::Resume { device, token: token.context("no token")? };
    connector.session(resume)?;
    let (mut client, again) = connector.session(resume).context("a token is good until its successor is used")?;
    client.ask(Request::Logout(Default::default()), expect_reply!(Done(_) => ()))?;
    let code = connector.refusal(Credentials::Resume { device, token: again.token.context("no token")? })?;
    ensure!(code.remedy() == Remedy::LogIn, "after a logout: {code:?}");
    Ok(())
}

/// Checks that writes are idempotent, and returns their conversation.
fn writes_are_idempotent(ann: &mut Client) -> Result<u64> {
    let first = send(ann, "bob", "one", 1)?.map_err(refused)?;
    ensure!(send(ann, "bob", "one", 1)? == Ok(first), "a retried write has the same answer");
    ensure!(send(ann, "bob", "uno", 1)? == Err(Code::NumberTaken), "a different text is not a retry");
    ensure!(send(ann, "bob", "three", 3)? == Err(Code::OutOfOrder), "a gap is refused, and uses no number up");
    let nobody = send(ann, "cyd", "to nobody", 2)?;
    ensure!(nobody.is_err_and(|code| code.remedy() == Remedy::GiveUp), "{nobody:?}");
    ensure!(send(ann, "cyd", "to nobody", 2)? == nobody, "a retried write has the same refusal");
    let second = send(ann, "bob", "two", 3)?.map_err(refused)?;
    ensure!(second == (first.0, first.1 + 1), "a permanent refusal consumes its sequence number: {second:?}");
    Ok(first.0)
}

fn pushes(ann: &mut Client, bob: &mut Client) -> Result<()> {
    sync(ann, 0)?;
    let (conversation, number) = send(ann, "bob", "three", 4)?.map_err(refused)?;
    // The message carries the write number for the device that wrote it, and 0 for all others.
    for (client, expected) in [(&mut *ann, 4), (&mut *bob, 0)] {
        let seq = client.wait_event(|event| match event {
            Event::Message(message) => (message.text == "three").then_some(message.seq),
            Event::Update(changes) => changes.messages.iter().find(|one| one.text == "three").map(|one| one.seq),
            _ => None,
        })?;
        ensure!(seq == expected, "the message came with the write number {seq}");
    }
    let receipts = vec![wire::v2::item::Mark { conversation, user: 0, delivered: number, read: number }];
    bob.ask(Request::Mark(request::Receipts { marks: receipts }), expect_reply!(Done(_) => ()))?;
    let read = ann.wait_event(|event| match event {
        Event::Mark(moved) if moved.mark.read > 0 => Some((moved.mark.conversation, moved.mark.read)),
        Event::Update(changes) => {
            changes.marks.iter().find(|mark| mark.read > 0).map(|mark| (mark.conversation, mark.read))
        }
        _ => None,
    })?;
    ensure!(read == (conversation, number), "{read:?}");
    let history =
        Request::History(request::History { conversation, after: 0, before: number, limit: 1, offset: 0, time_ms: 0 });
    let texts = bob.ask(
        history,
        expect_reply!(Messages(found) => (found.messages.iter().map(|one| one.text.to_owned()).collect(), found.more)),
    )?;
    ensure!(texts == (vec!["two".to_owned()], true), "newest first, below the number: {texts:?}");
    Ok(())
}

/// Checks the rules of a node that is not connected to a majority.
///
/// # Errors
/// The first rule that the node breaks.
pub fn without_a_majority(connector: Connector, known: &KnownAccount) -> Result<()> {
    let KnownAccount { name, device, token, last_seq, cursor, conversation } = *known;
    let log_in = |password_of| Credentials::LogIn { name, password_of, device };
    for credentials in [log_in(name), Credentials::Resume { device, token }] {
        let (mut client, session) = connector.session(credentials)?;
        let expected = Session { user: session.user, device, token: None, last_seq, stale: true };
        ensure!(session == expected, "{credentials:?}: it may read, and keeps what it holds: {session:?}");
        let ahead = sync(&mut client, cursor + 1_000)?;
        ensure!(ahead.stale && !ahead.resync, "what this node does not know is no other history: {ahead:?}");
        let begun = sync(&mut client, 0)?;
        ensure!(begun.stale && begun.conversations == 1, "what is here is shown: {begun:?}");
        ensure!(reads_are_stale(&mut client, conversation)? == [true; 2], "history and users are marked as stale");
        let refused = send(&mut client, "bob", "too early", last_seq + 1)?;
        ensure!(refused.is_err_and(|code| code.remedy() == Remedy::Retry), "{refused:?}");
        let refusal = history_refusal(&mut client, UNKNOWN_CONVERSATION)?;
        ensure!(refusal == Code::Unavailable, "a conversation may be news to this node: {refusal:?}");
    }
    let (_, new) = connector.session(Credentials::LogIn { name, password_of: name, device: 0 })?;
    let expected = Session { user: new.user, device: 0, token: None, last_seq: 0, stale: true };
    ensure!(new == expected, "a new device may read, and is not remembered: {new:?}");
    let made_up = Credentials::Resume { device, token: Token([7; 24]) };
    for credentials in [log_in("somebody else"), made_up, Credentials::SignUp("dee")] {
        let code = connector.refusal(credentials)?;
        ensure!(code.remedy() == Remedy::Retry, "{credentials:?}: must be retryable without a quorum: {code:?}");
    }
    Ok(())
}

/// Checks that a device has lost nothing while there was no majority.
///
/// # Errors
/// The first rule that the node breaks.
pub fn again_with_a_majority(connector: Connector, known: &KnownAccount) -> Result<()> {
    let (mut client, session) = connector.session(Credentials::Resume { device: known.device, token: known.token })?;
    ensure!(!session.stale && session.token.is_some() && session.last_seq == known.last_seq, "{session:?}");
    send(&mut client, "bob", "four", known.last_seq + 1)?.map_err(refused)?;
    Ok(())
}

fn refused(code: Code) -> anyhow::Error {
    anyhow::anyhow!("refused: {code:?}")
}

/// Whether the history of a conversation and the list of users are marked as stale.
fn reads_are_stale(client: &mut Client, conversation: u64) -> Result<[bool; 2]> {
    let mut is_stale = |request| {
        client.ask(request, |reply| match reply {
            Reply::Messages(found) => Ok(found.stale),
            Reply::Users(found) => Ok(found.stale),
            other => anyhow::bail!("unexpected reply to a read: {other:?}"),
        })
    };
    let history = request::History { conversation, limit: 1, ..Default::default() };
    Ok([is_stale(Request::History(history))?, is_stale(Request::Users(Default::default()))?])
}

/// Reason why the node refuses to send the history of a conversation.
fn history_refusal(client: &mut Client, conversation: u64) -> Result<Code> {
    let request = request::History { conversation, ..Default::default() };
    client.ask(Request::History(request), expect_reply!(Error(error) => error.code))
}

/// Sends a message. Returns its conversation and number, or the reason of the refusal.
fn send(client: &mut Client, username: &str, text: &str, seq: u64) -> Result<Result<(u64, u64), Code>> {
    client.ask(Request::Send(request::Send { username, text, seq, ..Default::default() }), |reply| match reply {
        Reply::Sent(sent) => Ok(Ok((sent.conversation, sent.number))),
        Reply::Error(error) => Ok(Err(error.code)),
        other => anyhow::bail!("unexpected reply to a message: {}", other.name()),
    })
}

/// Sum of all replies to a sync.
#[derive(Debug, Default)]
struct Synced {
    texts: Vec<String>,
    conversations: usize,
    cursor: u64,
    resync: bool,
    stale: bool,
}

fn sync(client: &mut Client, cursor: u64) -> Result<Synced> {
    let mut synced = Synced { cursor, ..Synced::default() };
    loop {
        let request = request::Sync { cursor: synced.cursor, ..Default::default() };
        let more = client.ask(Request::Sync(request), |reply| match reply {
            Reply::Changes(changes) => {
                synced.texts.extend(changes.messages.iter().map(|message| message.text.to_owned()));
                synced.conversations += changes.conversations.len();
                synced.cursor = changes.cursor;
                synced.resync |= changes.resync;
                synced.stale |= changes.stale;
                Ok(changes.more)
            }
            other => anyhow::bail!("unexpected reply to sync: {other:?}"),
        })?;
        if !more {
            return Ok(synced);
        }
    }
}
