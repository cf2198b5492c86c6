//! Attacks that exhaust password hashing: password changes on the attacker's own account, and password guessing.

use anyhow::Result;
use harness::people;
use harness::v2_client::{Client, login, password};
use wire::v2::Request;
use wire::v2::request::Password;

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;
use crate::clients::{ATTACKER, greet};
use crate::control_client::LOGIN_USER;
use crate::flood::{Answers, CODEC, flood, together};

pub(super) const CHANGES: Attack = Attack {
    name: "password-changes",
    about: "one connection keeps 400 changes of its password open",
    accounts: 0,
    prepare: prepare_changes,
};

pub(super) const GUESSES: Attack = Attack {
    name: "guesses",
    about: "300 connections guess the passwords of 1 000 people",
    accounts: PEOPLE,
    prepare: |ctx| prepare_guesses(ctx, people::name),
};

pub(super) const ONE_ACCOUNT: Attack = Attack {
    name: "one-account",
    about: "300 connections guess the password of somebody who logs in meanwhile",
    accounts: 0,
    prepare: |ctx| prepare_guesses(ctx, |_| LOGIN_USER.into()),
};

const OPEN: u64 = 400;

const CONNECTIONS: usize = 300;

const PEOPLE: usize = 1_000;

fn prepare_changes(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    drop(ctx.attacker(CODEC, "undecided")?);
    Ok(Box::new(|ctx| {
        let (same, mut answers) = (password("undecided"), Answers::default());
        // Each change that succeeds ends the connection.
        while !ctx.is_over() {
            let Ok(client) = ctx.attacker(CODEC, "undecided") else {
                ctx.sleep(POLL_INTERVAL);
                continue;
            };
            answers = answers.and(flood(ctx, client, OPEN, &mut |_, say| {
                say(Request::Password(Password { password: &same, new_password: &same }));
            }));
        }
        answers.to_string()
    }))
}

fn prepare_guesses(ctx: &AttackContext<'_>, whose: fn(usize) -> String) -> Result<AttackFn> {
    let clients = (0..CONNECTIONS).map(|_| greet(ATTACKER, ctx.target(), CODEC)).collect::<Result<Vec<_>>>()?;
    Ok(Box::new(move |ctx| {
        let clients = clients.into_iter().enumerate().collect();
        together(clients, |(index, client)| guess(ctx, client, index, whose)).to_string()
    }))
}

/// Sends one guess after the other, because a connection may have only one login open.
fn guess(ctx: &AttackContext<'_>, client: Client, index: usize, whose: fn(usize) -> String) -> Answers {
    flood(ctx, client, 1, &mut |number, say| {
        let number = usize::try_from(number).unwrap_or(0) * CONNECTIONS + index;
        let (username, guess) = (whose(number % PEOPLE), format!("{number:064x}"));
        say(login(&username, &guess));
    })
}
