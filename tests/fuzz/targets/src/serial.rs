//! Fuzz target for the serial link. A simulated attacker drops, replays, reflects, modifies and forges packets.

use wire::serial::{Caller, LinkEvent, LinkKey, Listener, Packet};
use wire::time::Millis;

const KEY: LinkKey = LinkKey([7; 32]);

/// Bytes that one end has offered, and has received. Both streams count upwards, each in its own steps.
#[derive(Default)]
struct End {
    packet: Packet,
    offered: usize,
    received: usize,
}

fn stream(step: usize, from: usize, len: usize) -> Vec<u8> {
    (from..from + len).map(|at| (at * step % 251) as u8).collect()
}

/// Checks that each end receives the beginning of what the other has sent, and that only one connection opens.
pub fn run(mut data: &[u8]) {
    let (mut caller, mut listener) = (Caller::new(1, KEY, 1), Listener::default());
    let (mut ends, mut recorded) = (<[End; 2]>::default(), vec![Vec::new()]);
    let (mut now, mut out) = (Millis::default(), Packet::default());
    while let Some((&[action, number], rest)) = data.split_first_chunk() {
        (data, now) = (rest, now.after(200));
        let (is_node, number) = (action & 1 == 1, usize::from(number));
        let End { packet, offered, received } = &mut ends[usize::from(is_node)];
        let old = recorded[recorded.len() - 1 - number % recorded.len()].clone();
        let arrives = match action >> 1 & 3 {
            0 => old,
            1 => data.split_off(..number).unwrap_or_default().to_vec(),
            2 => out.encode(true, &[data.split_off(..number).unwrap_or_default()], |_| {}).to_vec(),
            _ => changed(&old, data.split_off_first().copied().unwrap_or(0)),
        };
        for byte in arrives {
            let Some(content) = packet.handle_byte(byte) else { continue };
            let bytes = if is_node {
                match listener.handle_packet(content, now) {
                    LinkEvent::Call(call) => {
                        recorded.push(listener.answer(call, KEY, now.as_ms().to_be_bytes(), &mut out).to_vec());
                        continue;
                    }
                    LinkEvent::Opened(..) if *received > 0 => panic!("a recording has opened a connection"),
                    LinkEvent::Opened(_, bytes) | LinkEvent::Bytes(bytes) => bytes,
                    LinkEvent::Nothing => continue,
                }
            } else {
                caller.handle_packet(content, now)
            };
            assert_eq!(bytes, stream(if is_node { 3 } else { 5 }, *received, bytes.len()));
            *received += bytes.len();
        }
        if !is_node {
            *offered += caller.offer(&stream(3, *offered, action.into()));
            recorded.push(caller.poll_transmit(now, &mut out).to_vec());
        } else if let Some(channel) = &mut listener.channel {
            *offered += channel.offer(&stream(5, *offered, action.into()));
            recorded.push(channel.poll_transmit(now, &mut out).to_vec());
        }
    }
}

/// The packet with one bit changed, under a checksum that is right again.
fn changed(packet: &[u8], place: u8) -> Vec<u8> {
    let mut reader = Packet::default();
    let content = packet.iter().find_map(|byte| reader.handle_byte(*byte).map(|content| content.to_vec()));
    let flip = |content: &mut [u8]| content[usize::from(place >> 2) % content.len()] ^= 1 << (place & 3);
    content.map_or_else(Vec::new, |content| reader.encode(true, &[&content], flip).to_vec())
}

/// Undisturbed exchanges with chunks of many lengths.
pub fn seeds() -> Vec<Vec<u8>> {
    (1..=21).map(|len| [len << 3, 0, len << 3 | 1, 0].repeat(3)).collect()
}
