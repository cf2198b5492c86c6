//! Fuzz target for the device layer: arbitrary bytes from a node after a valid welcome.

use wire::codec::Codec;
use wire::device::{Buffers, Device, Endpoint, Event, Key, Stored, To};
use wire::samira2::{PREFACE, split_frame, table};
use wire::time::Millis;
use wire::v2::{FromClient, FromNode, Reply, reply};

use crate::seeds;

const KEY: Key = Key::parse(&[b'1'; Key::TEXT_BYTES]).expect("hexadecimal digits");

/// Steps for each byte, after which the device counts as hung.
const STEPS_MAX: usize = 32;

/// Passes the input to a device that is logged in, and to one that waits for its session.
pub fn run(data: &[u8]) {
    let mut stream = PREFACE.to_vec();
    let welcome = Reply::Welcome(reply::Welcome { samira: 2, cluster: "1111111111111111", ..Default::default() });
    for (re, reply) in [(1, welcome), (2, Reply::Session(reply::Session::default()))] {
        table::append_frame(&FromNode::Reply { re, reply: Some(reply) }, &mut stream);
        feed(&[&stream, data].concat());
    }
}

fn feed(mut stream: &[u8]) {
    let (receive, transmit, record) = (&mut [0; 512], &mut [0; 64], &mut [0; 128]);
    let mut device = Device::new(&KEY, Buffers { receive, transmit, record }, 0).expect("the smallest buffers");
    for step in 0..STEPS_MAX * stream.len() {
        let now = Millis::from_ms(50 * step as u64);
        match device.poll(now) {
            Some(Event::Store) => {
                assert_eq!(Stored::from_bytes(device.record()), Some(*device.state()));
                device.stored();
            }
            Some(Event::Lost(_) | Event::Revoked) => return,
            Some(_) => {
                let (conversation, number) = (device.message().conversation, device.message().number);
                let _may_be_full = (
                    device.send(To::Conversation(conversation), "hello"),
                    device.fetch(conversation, number, number, now),
                    device.mark(conversation, number),
                );
                if number % 7 == 6 {
                    device.postpone();
                }
            }
            None => match device.poll_transmit(now) {
                [] if stream.is_empty() => return,
                [] => stream = &stream[device.handle_bytes(stream, now)..],
                sent => check_requests(sent.trim_prefix(&PREFACE)),
            },
        }
    }
    panic!("the device makes no progress");
}

fn check_requests(mut sent: &[u8]) {
    while !sent.is_empty() {
        let (body, rest) = split_frame(sent, 64).expect("a frame").expect("a whole one");
        assert!(table::read::<FromClient<'_>>(body).expect("a message").request.is_some());
        sent = rest;
    }
}

/// All golden frames, with the replies addressed to the device's sync.
pub fn seeds() -> Vec<Vec<u8>> {
    let mut frames = seeds::client_bytes(Codec::Samira2).frames;
    for frame in &mut frames {
        if let [0x26, re, ..] = wire::frame::body(Codec::Samira2, frame) {
            *re = 3;
        }
    }
    frames
}
