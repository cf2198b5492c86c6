//! A flood of typing notifications, pushed to a user on a slow link.

use std::io::Read;
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use harness::expect_reply;
use harness::v2_client::read_some;
use rustix::net::sockopt::set_socket_recv_buffer_size;
use wire::v2::Request;
use wire::v2::request::{Sync, Typing};

use super::{Attack, AttackFn};
use crate::attack::AttackContext;
use crate::clients::{NEIGHBOUR, greet};
use crate::flood::{CODEC, flood};

pub(super) const ATTACK: Attack = Attack {
    name: "typing",
    about: "one connection floods a user on a slow link with typing notifications",
    accounts: 0,
    prepare,
};

const OPEN: u64 = 500;

/// Bytes per read of the victim, and the interval between reads: 128 kbit/s.
const READ_RATE: (usize, Duration) = (1_600, Duration::from_millis(100));

/// Receive buffer of the victim in bytes. By default the kernel would take megabytes in advance.
const WINDOW_BYTES: usize = 4 << 10;

const VICTIM: &str = "slow";

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut victim = greet(NEIGHBOUR, ctx.target(), CODEC)?;
    victim.sign_up(VICTIM)?;
    let mut client = ctx.attacker(CODEC, "typist")?;
    let conversation = client.open(VICTIM)?;
    // After a sync the node pushes all events to the victim.
    victim.ask(Request::Sync(Sync::default()), expect_reply!(Changes(_) => ()))?;
    let (victim, ..) = victim.into_stream();
    set_socket_recv_buffer_size(&victim, WINDOW_BYTES)?;
    Ok(Box::new(move |ctx| {
        thread::scope(|scope| {
            scope.spawn(|| listen_slowly(ctx, victim));
            flood(ctx, client, OPEN, &mut |number, say| {
                say(Request::Typing(Typing { conversation, on: number.is_multiple_of(2) }));
            })
            .to_string()
        })
    }))
}

fn listen_slowly(ctx: &AttackContext<'_>, mut stream: TcpStream) {
    let (bytes, interval) = READ_RATE;
    let mut chunk = vec![0; bytes];
    let listens = stream.set_read_timeout(Some(interval)).is_ok();
    while listens && !ctx.is_over() {
        ctx.sleep(interval);
        match read_some(&mut stream.by_ref(), &mut chunk) {
            Ok(0) => return ctx.harm("the slow listener was cut off"),
            Err(error) if error.kind() != std::io::ErrorKind::WouldBlock => {
                return ctx.harm(&format!("the slow listener was cut off: {error}"));
            }
            _ => {}
        }
    }
}
