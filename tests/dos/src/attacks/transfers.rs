//! Slow and abandoned transfers of files, which must not hold memory or keep text from being written.

use std::io::Write as _;

use anyhow::Result;
use harness::files::Stalled;
use wire::codec::Codec;

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::bounds::POLL_INTERVAL;

pub(super) const ATTACK: Attack = Attack {
    name: "slow-transfers",
    about: "200 transfers of files: downloads that are never read, and uploads that trickle or are abandoned",
    accounts: 0,
    prepare,
};

const ACCOUNTS: usize = 20;

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut all = Vec::new();
    for index in 0..ACCOUNTS {
        let name = format!("hoarder{index}");
        let mut client = ctx.attacker(Codec::Samira2, &name)?;
        all.push(Stalled::prepare(&mut client, ctx.target(), &name)?);
    }
    Ok(Box::new(move |ctx| {
        let mut sockets: Vec<_> =
            all.iter().flat_map(|stalled| stalled.open(ctx.target()).unwrap_or_default()).collect();
        let opened = sockets.len();
        while !ctx.is_over() {
            // The node may have ended them.
            sockets.iter_mut().for_each(|socket| drop(socket.write(b"x")));
            sockets.pop();
            ctx.sleep(POLL_INTERVAL);
        }
        format!("{opened} transfers were begun, and {} abandoned", opened - sockets.len())
    }))
}
