//! Guests who use invitations and reset links, always on two connections at once.

use std::net::SocketAddr;
use std::sync::Mutex;

use anyhow::{Result, bail};
use chat_state::admin::Invitation;
use chat_state::features::admin::invitations::code_digest;
use contract::client::password;
use fastrand::Rng;
use wire::v2::request::{self, Reset, Signup};
use wire::v2::{Reply, Request};

use super::accounts;
use crate::plan::pick;
use crate::run_outcome::{count, fail, lock};
use crate::users::workload::greet;
use crate::{servers, watch};

/// The codes that anybody has tried to store, the oldest first.
static CODES: Mutex<Vec<String>> = Mutex::new(Vec::new());

/// Passes a code on to the guests.
pub(super) fn share(code: &str) {
    lock(&CODES).push(code.to_owned());
}

pub(super) fn newest() -> String {
    lock(&CODES).last().cloned().unwrap_or_default()
}

pub(super) fn sign_up<'a>(username: &'a str, password: &'a str, invitation: &'a str) -> Request<'a> {
    Request::Signup(Signup { username, password, invitation, ..Signup::default() })
}

fn stored(code: &str) -> Option<Invitation> {
    watch::administration().links.get(&code_digest(code)).cloned()
}

pub(super) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let codes = lock(&CODES).clone();
    let links = Vec::from_iter(codes.iter().filter_map(|code| Some((code, stored(code)?))));
    let valid = Vec::from_iter(links.iter().filter(|(_, link)| link.uses > 0));
    let Some((code, link)) = rng.choice(valid).filter(|_| rng.u8(..4) != 0).or(rng.choice(&links)) else {
        return Ok(());
    };
    let mut guests = [greet(address)?, greet(pick(rng, &servers::all()).address())?];
    if rng.u8(..4) == 0 {
        guests[0].ask(Request::Invitation(request::Invitation { invitation: code }), |reply| {
            if link.uses == 0 && matches!(reply, Reply::Invitations(found) if !found.stale) {
                fail(format_args!("a void link is not found: {link:?}"));
            }
            Ok(())
        })?;
    }
    let mut asked = Vec::new();
    for guest in &mut guests {
        let name = &if link.user == 0 { accounts::new_name() } else { accounts::credentials(link.user).0 };
        let new_password = &password(name);
        let reset = Request::Reset(Reset { invitation: code, new_password, device_name: "" });
        asked.push(guest.send(if link.user == 0 { sign_up(name, new_password, code) } else { reset })?);
    }
    let mut admitted = 0;
    for (guest, id) in guests.iter_mut().zip(asked) {
        admitted += guest.answer(id, |reply| match reply {
            Reply::Session(_) => Ok(1),
            Reply::Error(_) => Ok(0),
            other => bail!("to a guest: {other:?}"),
        })?;
    }
    if admitted > link.uses {
        fail(format_args!("a link admits at most its number of guests: {admitted} with {link:?}"));
    }
    count("races for the last use of a link", usize::from((link.uses, admitted) == (1, 1)));
    Ok(())
}
