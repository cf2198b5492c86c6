//! A flood of TLS handshakes over TCP. The attacker replays one ClientHello, which costs it nothing, and the node pays
//! for a key exchange and a signature each time.

use std::collections::VecDeque;
use std::io::{ErrorKind, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};
use client_core::link::Pin;
use client_native::net::tls;
use harness::device::link;
use harness::now;

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::clients::{ATTACKER, NEIGHBOUR, dial};

pub(super) const ATTACK: Attack = Attack {
    name: "client-hellos",
    about: "one address keeps 500 TLS handshakes waiting, while others connect from there and from elsewhere",
    accounts: 0,
    prepare,
};

/// Connections that wait for the node's answer at any time.
const OPEN: usize = 500;

/// Per-address handshake rate limit: burst, and refill per second (docs/security.md).
const RATE_LIMIT: (f64, f64) = (1_000.0, 1_000.0);

/// Handshake timeout. A client gives up on a node after about this time.
const HANDSHAKE_MAX: Duration = Duration::from_secs(8);

/// Interval between the handshakes of one control client.
const INTERVAL: Duration = Duration::from_millis(200);

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut hello = Vec::new();
    let pin = link(&ctx.cluster.nodes[0]).pin.expect("a link has a pin");
    tls::connect(pin, None)?.0.write_tls(&mut hello)?;
    Ok(Box::new(move |ctx| {
        thread::scope(|scope| {
            for from in [ATTACKER, NEIGHBOUR] {
                scope.spawn(move || connect_meanwhile(ctx, from, pin));
            }
            let began = now();
            let answered = flood(ctx, &hello);
            if f64::from(answered) > RATE_LIMIT.0 + RATE_LIMIT.1 * began.elapsed().as_secs_f64() {
                ctx.harm("one address got more handshakes than its rate allows");
            }
            format!("{answered} ClientHellos answered")
        })
    }))
}

/// Replaces each connection as soon as the node has answered it. Returns the number of answers.
fn flood(ctx: &AttackContext<'_>, hello: &[u8]) -> u32 {
    let (mut open, mut answered) = (VecDeque::<TcpStream>::new(), 0);
    while !ctx.is_over() {
        if open.len() < OPEN
            && let Ok(mut stream) = dial(ATTACKER, ctx.target())
            && stream.set_read_timeout(Some(HANDSHAKE_MAX)).is_ok()
            && stream.write_all(hello).is_ok()
        {
            open.push_back(stream);
        } else if let Some(oldest) = open.pop_front() {
            match oldest.peek(&mut [0]) {
                Ok(1..) => answered += 1,
                Err(error) if error.kind() == ErrorKind::Interrupted => open.push_front(oldest),
                Ok(0) | Err(_) => {}
            }
        }
    }
    answered
}

/// Makes whole handshakes from an address, each of which must succeed.
fn connect_meanwhile(ctx: &AttackContext<'_>, from: Ipv4Addr, pin: Pin) {
    let connect = || -> Result<()> {
        let (mut session, mut stream) = (tls::connect(pin, None)?.0, dial(from, ctx.target())?);
        stream.set_read_timeout(Some(HANDSHAKE_MAX))?;
        session.complete_io(&mut stream)?;
        ensure!(!session.is_handshaking(), "no answer in time");
        Ok(())
    };
    while !ctx.is_over() {
        if let Err(error) = connect() {
            ctx.harm(&format!("a TLS handshake from {from} failed: {error:#}"));
        }
        ctx.sleep(INTERVAL);
    }
}
