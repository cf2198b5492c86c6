//! Attacks with more passwords than a machine can hash: changes of the attacker's own, and guesses at those of others.

use anyhow::Result;
use wire::codec::Codec;
use wire::v2::Request;
use wire::v2::request::{Login, Password};

use super::{Attack, Storm};
use crate::siege::attack::Siege;
use crate::siege::bounds::LOOK;
use crate::siege::bystander::TRAVELLER;
use crate::siege::clients::{ATTACKER, greet};
use crate::siege::flood::{Answers, flood, together};
use crate::siege::people;
use crate::v2_client::{Client, password};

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
    prepare: |siege| prepare_guesses(siege, people::name),
};

pub(super) const ONE_ACCOUNT: Attack = Attack {
    name: "one-account",
    about: "300 connections guess the password of somebody who logs in meanwhile",
    accounts: 0,
    prepare: |siege| prepare_guesses(siege, |_| TRAVELLER.into()),
};

const OPEN: u64 = 400;

const CONNECTIONS: usize = 300;

const PEOPLE: usize = 1_000;

const CODEC: Codec = Codec::Samira2;

fn prepare_changes(siege: &Siege<'_>) -> Result<Storm> {
    drop(siege.attacker(CODEC, "undecided")?);
    Ok(Box::new(|siege| {
        let (same, mut answers) = (password("undecided"), Answers::default());
        // Each change that succeeds ends the connection.
        while !siege.is_over() {
            let Ok(client) = siege.attacker(CODEC, "undecided") else {
                siege.pause(LOOK);
                continue;
            };
            answers = answers.and(flood(siege, client, CODEC, OPEN, &mut |_, say| {
                say(Request::Password(Password { password: &same, new_password: &same }));
            }));
        }
        answers.to_string()
    }))
}

fn prepare_guesses(siege: &Siege<'_>, whose: fn(usize) -> String) -> Result<Storm> {
    let clients = (0..CONNECTIONS).map(|_| greet(ATTACKER, siege.target(), CODEC)).collect::<Result<Vec<_>>>()?;
    Ok(Box::new(move |siege| {
        let clients = clients.into_iter().enumerate().collect();
        together(clients, |(place, client)| guess(siege, client, place, whose)).to_string()
    }))
}

/// Sends one guess after the other, because a connection may have only one login open.
fn guess(siege: &Siege<'_>, client: Client, place: usize, whose: fn(usize) -> String) -> Answers {
    flood(siege, client, CODEC, 1, &mut |number, say| {
        let number = usize::try_from(number).unwrap_or(0) * CONNECTIONS + place;
        let (username, guess) = (whose(number % PEOPLE), format!("{number:064x}"));
        say(Request::Login(Login { username: &username, password: &guess, ..Login::default() }));
    })
}
