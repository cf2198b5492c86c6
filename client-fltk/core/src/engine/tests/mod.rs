//! Commands that arrive while a request is in flight. The tests play the node, one reply at a time.

mod admin;
mod alarms;
mod files;
mod rooms;

use std::assert_matches;

use ::wire::frame::{self, Splitter};
use ::wire::samira2::PREFACE;
use ::wire::v2::item::Token;
use ::wire::v2::reply::{Changes, Error, Session, Welcome};
use ::wire::v2::{FromClient, FromNode, request};

use super::*;
use crate::command::Password;

const CODEC: Codec = Codec::Samira2;

/// Returns the id and name of the one request that the engine sends now.
fn request_of(engine: &mut Engine) -> (u64, &'static str) {
    engine.poll_batch(Now::default());
    let bytes = engine.persisted(Now::default()).bytes;
    let mut bytes = bytes.trim_prefix(&PREFACE).to_vec();
    assert_eq!(Splitter::new(CODEC).push(&bytes).unwrap(), Some(bytes.len()), "expected one request");
    let FromClient { id, request } = CODEC.decode_v2(frame::body(CODEC, &mut bytes)).unwrap();
    (id, request.unwrap().name())
}

fn answer(engine: &mut Engine, re: u64, reply: Reply<'_>) {
    let mut bytes = if engine.is_greeting() { PREFACE.to_vec() } else { Vec::new() };
    CODEC.encode_v2(&FromNode::Reply { re, reply: Some(reply) }, &mut bytes).unwrap();
    engine.received(&mut bytes, Now::default());
}

/// Returns an engine that has just connected, and has yet to send its `hello`.
fn connected() -> Engine {
    let addresses = "localhost".parse::<crate::link::Link>().unwrap().addresses;
    let options = Options {
        codec: CODEC,
        device_name: String::new(),
        plaintext_any: false,
        in_browser: false,
        addresses,
        incarnation: 1,
    };
    let identity = Identity { cluster: "c".into(), device: 1, token: Some(Token([1; 24])), ..Identity::default() };
    let mut engine = Engine::new(options, identity, &[], Model::default(), Now::default());
    engine.connected(false, None, Now::default());
    engine
}

/// Returns an engine whose `resume` is in flight, and the id of that request.
fn resuming() -> (Engine, u64) {
    let mut engine = connected();
    let (hello, _) = request_of(&mut engine);
    answer(&mut engine, hello, Reply::Welcome(Welcome { samira: 2, cluster: "c", ..Welcome::default() }));
    let (resume, name) = request_of(&mut engine);
    assert_eq!(name, "resume");
    (engine, resume)
}

#[test]
fn hello_has_the_time_of_the_device() {
    let mut engine = connected();
    let now = Now { unix_ms: 1_800_000_000_000, ..Now::default() };
    engine.poll_batch(now);
    let mut bytes = engine.persisted(now).bytes.split_off(PREFACE.len());
    let FromClient { request, .. } = CODEC.decode_v2(frame::body(CODEC, &mut bytes)).unwrap();
    assert_matches!(request, Some(Request::Hello(hello)) if hello.time_ms == now.unix_ms);
}

#[test]
fn refused_resume_does_not_fail_a_later_password_login() {
    let (mut engine, resume) = resuming();
    let login = Command::LogIn { username: "ann".into(), password: Password::of("secret") };
    engine.command(Ticket(1), login, Now::default());
    answer(&mut engine, resume, Reply::Error(Error { code: Code::BadToken, text: "", retry_ms: 0 }));
    assert_eq!(request_of(&mut engine).1, "login");
}

#[test]
fn program_that_attaches_during_a_sync_gets_another_sync() {
    let (mut engine, resume) = resuming();
    let session = Session { user: 7, device: 1, token: Some(Token([2; 24])), ..Session::default() };
    answer(&mut engine, resume, Reply::Session(session));
    let (sync, _) = request_of(&mut engine);
    engine.catch_up();
    answer(&mut engine, sync, Reply::Changes(Changes::default()));
    assert_eq!(request_of(&mut engine).1, "sync");
}
