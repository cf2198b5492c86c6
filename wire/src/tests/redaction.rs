//! `Debug` output never shows a secret or the text of a message.

use core::fmt::Debug;
use std::{format, vec};

use crate::limits::TOKEN_BYTES;
use crate::replication::command::{Run, Writer};
use crate::replication::entry::{Member, Payload};
use crate::replication::join::{JoinReply, JoinRequest, PeerState};
use crate::replication::op::RawOp;
use crate::replication::rpc::{PeerReply, PeerRequest};
use crate::v2::item::{Conversation, Message, Token};
use crate::v2::{admin, reply, request};

const SECRET: &str = "hunter2";

/// Checks that no value prints [`SECRET`], as text or as a list of bytes.
#[track_caller]
fn check_hidden(values: &[&dyn Debug]) {
    let as_bytes = format!("{:?}", SECRET.as_bytes());
    for value in values {
        let shown = format!("{value:?}");
        assert!(!shown.contains(SECRET) && !shown.contains(&as_bytes), "{shown}");
    }
}

#[test]
fn hides_passwords_and_codes() {
    check_hidden(&[
        &request::Signup { password: SECRET, invitation: SECRET, ..Default::default() },
        &request::Login { password: SECRET, ..Default::default() },
        &request::Password { password: SECRET, new_password: SECRET },
        &request::DeleteAccount { password: SECRET, confirm: true },
        &request::Invitation { invitation: SECRET },
        &request::Reset { invitation: SECRET, new_password: SECRET, device_name: "" },
        &request::Bot { digest: SECRET, ..Default::default() },
    ]);
    assert_eq!(format!("{:?}", Token([0xab; TOKEN_BYTES])), "Token(..)");
}

#[test]
fn hides_message_texts() {
    let message = Message { text: SECRET, ..Default::default() };
    check_hidden(&[
        &request::Send { text: SECRET, ..Default::default() },
        &request::Report { reason: SECRET, ..Default::default() },
        &admin::Report { reason: SECRET, text: SECRET, ..Default::default() },
        &Conversation { newest: Some(message), ..Default::default() },
    ]);
}

#[test]
fn hides_the_secrets_of_sign_in() {
    let sign_in =
        request::SignIn { password: SECRET, verifier: SECRET, otp: SECRET, secret: SECRET, ..Default::default() };
    let challenge = reply::Challenge { secret: SECRET, url: SECRET, state: SECRET, recovery_codes: vec![SECRET] };
    check_hidden(&[
        &sign_in,
        &request::OwnedSignIn::from(&sign_in),
        &challenge,
        &reply::OwnedChallenge::from(&challenge),
    ]);
}

#[test]
fn hides_push_subscriptions() {
    check_hidden(&[
        &request::SetPush { endpoint: SECRET, p256dh: SECRET, auth: SECRET, ..Default::default() },
        &reply::Push { endpoint: SECRET, topic: SECRET, ..Default::default() },
    ]);
}

#[test]
fn hides_secrets_between_nodes() {
    let bytes = SECRET.as_bytes();
    let member = Member { id: 1, address: "10.0.0.1:21001".into(), name: "one".into() };
    let admitted = JoinReply::Admitted {
        cluster_id: "id".into(),
        cluster_name: "name".into(),
        certificate: vec![],
        address: "10.0.0.2:21001".into(),
        members: vec![],
        passphrase: Some(SECRET.into()),
    };
    check_hidden(&[
        &JoinRequest { secret: bytes.into(), csr: vec![], member, named: true },
        &admitted,
        &PeerState::Code(Ok(SECRET.into())),
        &PeerRequest::Join { request: bytes },
        &PeerRequest::FileAppend { file: 1, offset: 0, bytes },
        &PeerReply::CaKey { pem: SECRET.into() },
        &PeerReply::Join { reply: bytes.into() },
        &PeerReply::FileRange(bytes.into()),
        &RawOp { tag: 5, bytes },
        &Run { writer: Writer { device: 1, epoch: 1 }, first_seq: 1, count: 1, commands: bytes },
        &Payload::Batch(bytes),
    ]);
}

#[test]
fn shows_public_fields() {
    let login = request::Login { username: "al", password: SECRET, device: 7, device_name: "desk" };
    assert_eq!(format!("{login:?}"), r#"Login { username: "al", password: .., device: 7, device_name: "desk" }"#);
}
