//! A flood of typing notifications, pushed to a user on a slow link.

use std::io::Read;
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use anyhow::Result;
use harness::expect_reply;
use harness::v2_client::{Client, read_some};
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

pub(super) const VICTIM: &str = "slow";

fn prepare(ctx: &AttackContext<'_>) -> Result<AttackFn> {
    let mut victim = greet(NEIGHBOUR, ctx.target(), CODEC)?;
    victim.sign_up(VICTIM)?;
    let mut client = ctx.attacker(CODEC, "typist")?;
    let conversation = client.open(VICTIM)?;
    let listener = SlowListener::new(victim)?;
    Ok(Box::new(move |ctx| {
        thread::scope(|scope| {
            scope.spawn(|| listener.run(ctx));
            flood(ctx, client, OPEN, &mut |number, say| {
                say(Request::Typing(Typing { conversation, on: number.is_multiple_of(2) }));
            })
            .to_string()
        })
    }))
}

/// The connection of a user on a slow link, which the node must not close.
pub(super) struct SlowListener(TcpStream);

impl SlowListener {
    pub(super) fn new(mut client: Client) -> Result<Self> {
        // After a sync the node pushes all events to the client.
        client.ask(Request::Sync(Sync::default()), expect_reply!(Changes(_) => ()))?;
        let (stream, ..) = client.into_stream();
        set_socket_recv_buffer_size(&stream, WINDOW_BYTES)?;
        Ok(Self(stream))
    }

    /// Reads until the attack is over.
    pub(super) fn run(self, ctx: &AttackContext<'_>) {
        let Self(mut stream) = self;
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
}
