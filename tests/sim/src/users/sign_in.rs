//! A client that turns a second factor on, and sends each one-time credential to two nodes at once.

use std::net::SocketAddr;
use std::thread;

use anyhow::{Result, ensure};
use contract::client::{login, password, signup};
use contract::expect_reply;
use fastrand::Rng;
use serde_json::json;
use sign_in::totp::Secret;
use wire::v2::Request;
use wire::v2::admin::AdminAct;
use wire::v2::request::{Method, Nothing, SignIn};

use super::lifecycle::{check, enter, is_served, next_node};
use crate::plan::pick;
use crate::{servers, watch};

pub(crate) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let (username, password, secret) =
        (&format!("temp{}", rng.u32(..)), &password("one factor"), Secret(std::array::from_fn(|_| rng.u8(..))));
    let (first, _) = enter(address, signup(username, password))?;
    let now_s = node_base::env::Clock::system().unix_ms() / 1000;
    let [code, next, recovery] = &[secret.code(now_s), secret.code(now_s + 30), secret.recovery_codes()[0].clone()];
    let with = |otp| SignIn { username, password, otp, ..SignIn::default() };
    let (mut owner, _) = enter(next_node(rng)?, Request::SignIn(SignIn { secret: &secret.to_base32(), ..with(code) }))?;
    check(!is_served(first), "a new second factor logs the other devices out");
    check(enter(next_node(rng)?, login(username, password)).is_err(), "a password alone is refused");

    let link = &owner.ask(Request::LoginLink(Nothing {}), expect_reply!(Challenge(made) => made.secret.to_owned()))?;
    for request in
        [with(next), with(recovery), SignIn { method: Method::Link.number(), password: link, ..SignIn::default() }]
    {
        let (nodes, attempt) =
            ([next_node(rng)?, next_node(rng)?], |node| enter(node, Request::SignIn(request.clone())).is_ok());
        let entered = thread::scope(|scope| {
            nodes.map(|node| scope.spawn(move || attempt(node))).map(|it| it.join().unwrap_or(false))
        });
        check(entered != [true; 2], "a one-time code or link logs in once");
    }

    // There is no directory here, so unlinking must change nothing.
    let unlink = json!({ "command": "manage", "action": "sign-in", "request": { "unlink": username } });
    ensure!(pick(rng, &servers::all()).ask(unlink)?["failure"].is_null(), "the outcome is unknown");
    let user = watch::rooms().users[username];
    let act = AdminAct::ResetSecondFactor.number();
    pick(rng, &servers::all()).ask(json!({ "command": "manage", "action": "administer", "act": act, "user": user }))?;
    check(!is_served(owner), "a reset of the second factor logs all devices out");
    enter(next_node(rng)?, login(username, password)).map(drop)
}
