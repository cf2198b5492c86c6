//! A flood of user searches, each of which scans all accounts.

use anyhow::Result;
use wire::limits::PIPELINE_MAX;
use wire::v2::Request;
use wire::v2::request::Users;

use super::{Attack, AttackFn};
use crate::dos::attack::AttackContext;
use crate::dos::flood::{CODEC, flood};

pub(super) const ATTACK: Attack = Attack {
    name: "searches",
    about: "one connection keeps 500 searches open among 30 000 people",
    accounts: 30_000,
    prepare,
};

const OPEN: u64 = 500;

const _: () = assert!(OPEN <= PIPELINE_MAX as u64, "all of them are taken at once");

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let client = ctx.attacker(CODEC, "searcher")?;
    Ok(Box::new(move |ctx| {
        flood(ctx, client, OPEN, &mut |number, say| {
            // The pattern has two letters that many names contain, and differs from the one before.
            let pattern = format!("{}{}", letter(number), letter(number / 26));
            say(Request::Users(Users { pattern: &pattern, skip: number % 7, limit: 200 }));
        })
        .to_string()
    }))
}

fn letter(number: u64) -> char {
    char::from(b'a' + (number % 26) as u8)
}
