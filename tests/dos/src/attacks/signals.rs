//! A flood of the largest signals, which every node has to forward and deliver.

use std::thread;

use anyhow::Result;
use harness::v2_client::Client;
use wire::limits::SIGNAL_DATA_BYTES_MAX;
use wire::v2::Request;
use wire::v2::call::{Signal, SignalKind};
use wire::v2::request::Hello;

use super::typing::{SlowListener, VICTIM};
use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::clients::{NEIGHBOUR, dial};
use crate::flood::{CODEC, flood, together};

pub(super) const ATTACK: Attack = Attack {
    name: "signals",
    about: "eight accounts on all nodes flood a user on a slow link with rings and the largest offers",
    accounts: 0,
    prepare,
};

const ATTACKERS: usize = 8;
const OPEN: u64 = 100;

/// The endpoint of the victim, who is in a call with the first attacker and therefore gets that one's offers.
const VICTIM_ENDPOINT: u64 = 2;

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let hello = Hello { calls: true, ..Hello::default() };
    let mut victim = Client::greet_with(dial(NEIGHBOUR, ctx.target())?, CODEC, hello)?;
    victim.sign_up(VICTIM)?;
    let mut callers = Vec::new();
    for index in 0..ATTACKERS {
        let mut client = ctx.attacker_at(index, CODEC, &format!("caller{index}"))?;
        let conversation = client.open(VICTIM)?;
        callers.push((client, conversation));
    }
    let kind = SignalKind::Accept.number();
    let accept = Signal { conversation: callers[0].1, kind, from_endpoint: VICTIM_ENDPOINT, ..Signal::default() };
    victim.ask(Request::Signal(accept), harness::expect_reply!(Signalled(_) => ()))?;
    let listener = SlowListener::new(victim)?;

    Ok(Box::new(move |ctx| {
        let data = "x".repeat(SIGNAL_DATA_BYTES_MAX);
        thread::scope(|scope| {
            scope.spawn(|| listener.run(ctx));
            let answers = together(callers, |(client, conversation)| {
                flood(ctx, client, OPEN, &mut |number, say| {
                    let (kind, data) =
                        if number.is_multiple_of(2) { (SignalKind::Offer, &*data) } else { (SignalKind::Ring, "") };
                    say(Request::Signal(Signal {
                        conversation,
                        call: number,
                        kind: kind.number(),
                        from_endpoint: 1,
                        to_endpoint: VICTIM_ENDPOINT,
                        data,
                        ..Signal::default()
                    }));
                })
            });
            answers.to_string()
        })
    }))
}
