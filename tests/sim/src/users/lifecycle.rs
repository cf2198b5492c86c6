//! A client that takes a new account through every step from sign-up to deletion, and checks that each acknowledged
//! step is visible on a random node.

use std::net::SocketAddr;

use anyhow::{Result, anyhow, ensure};
use contract::client::{Client, Session, login, password, signup};
use contract::expect_reply;
use fastrand::Rng;
use wire::v2::request::{Clear, DeleteAccount, History, Login, Nothing, Password, Revoke, ViewLimit};
use wire::v2::{Reply, Request};

use super::rooms;
use super::workload::{greet, think_and_continue};
use crate::plan::pick;
use crate::run_outcome::{fail, has_counted};
use crate::servers;

pub(crate) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let name = &format!("temp{}", rng.u32(..));
    let (old, new) = (&password("old"), &password("new"));
    let (mut owner, _) = enter(address, signup(name, old))?;

    let conversation = owner.open(name)?;
    let upto = owner.send_text(conversation, "note")?;
    // An invalid write must consume its sequence number, or the next one would be refused.
    let seq = owner.take_seq();
    owner.ask(Request::ViewLimit(ViewLimit { view_limit: 0, seq }), expect_reply!(Error(_) => ()))?;
    let seq = owner.take_seq();
    owner.ask(Request::Clear(Clear { conversation, upto, seq }), expect_reply!(Done(_) => ()))?;
    rooms::create_to_bequeath(&mut owner)?;

    let (_, Session { device, .. }) = enter(next_node(rng)?, login(name, old))?;
    let again = Login { username: name, password: old, device, ..Login::default() };
    let (mut second, Session { device, .. }) = enter(next_node(rng)?, Request::Login(again))?;
    let history = Request::History(History { conversation, ..History::default() });
    let is_empty = second.ask(history, expect_reply!(Messages(page) => page.stale || page.messages.is_empty()))?;
    check(is_empty, "a cleared view stays empty");

    owner.ask(Request::Revoke(Revoke { device }), expect_reply!(Done(_) => ()))?;
    check(!is_served(second), "a revoked device reads nothing");

    owner.ask(Request::Password(Password { password: old, new_password: new }), expect_reply!(Done(_) => ()))?;
    check(enter(next_node(rng)?, login(name, old)).is_err(), "an old password is refused");

    let (mut owner, _) = enter(next_node(rng)?, login(name, new))?;
    owner.ask(Request::DeleteAccount(DeleteAccount { password: new, confirm: true }), expect_reply!(Lost(_) => ()))?;
    check(enter(next_node(rng)?, login(name, new)).is_err(), "a deleted account cannot log in");
    Ok(())
}

/// Whether a session still gets a reply that is not marked stale.
pub(crate) fn is_served(mut client: Client) -> bool {
    let is_fresh = |reply: Reply<'_>| Ok(matches!(reply, Reply::Profile(account) if !account.stale));
    // An error means that the node has closed the connection.
    client.ask(Request::Account(Nothing {}), is_fresh).unwrap_or(false)
}

/// Opens a session that a majority has confirmed.
pub(super) fn enter(address: SocketAddr, request: Request<'_>) -> Result<(Client, Session)> {
    let mut client = greet(address)?;
    let session = client.authenticate(request)?.map_err(|code| anyhow!("refused: {code:?}"))?;
    ensure!(!session.stale, "no majority");
    Ok((client, session))
}

/// Waits for a think time, and picks the node for the next step.
pub(super) fn next_node(rng: &mut Rng) -> Result<SocketAddr> {
    ensure!(think_and_continue(rng), "the workload has ended");
    Ok(pick(rng, &servers::all()).address())
}

/// Fails the run unless the invariant holds. A rollback of all disks undoes acknowledged writes.
pub(super) fn check(holds: bool, invariant: &str) {
    if !holds && !has_counted("fault Rollback") {
        fail(invariant);
    }
}
