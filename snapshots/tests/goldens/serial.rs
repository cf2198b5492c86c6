//! Goldens of the serial link protocol and of a board's record. Deployed boards outlive many server releases.

use wire::device::{Buffers, Device, Key, To};
use wire::serial::{Caller, LinkEvent, LinkKey, Listener, Packet};
use wire::time::Millis;
use wire::v2::item::Token;

fn rows(name: &str, bytes: &[u8]) -> String {
    let row = |row: &[u8]| row.iter().map(|byte| format!(" {byte:02x}")).collect::<String>() + "\n";
    format!("{name}\n{}", bytes.chunks(24).map(row).collect::<String>())
}

#[test]
fn serial_packets_match_the_goldens() {
    let (key, now, mut out) = (LinkKey([7; 32]), Millis::default(), Packet::default());
    let (mut caller, mut listener, mut text) = (Caller::new(12, key, 1 << 32 | 1), Listener::default(), String::new());
    let mut travel = |name, bytes: &[u8]| {
        let mut packet = Packet::default();
        text += &rows(name, bytes);
        bytes.iter().find_map(|byte| packet.handle_byte(*byte).map(|content| content.to_vec())).expect("a packet")
    };
    let mut call =
        travel("call of device 12, counter 0000000100000001, key 32 times 07", caller.poll_transmit(now, &mut out));
    let LinkEvent::Call(call) = listener.handle_packet(&mut call, now) else { panic!("no call") };
    caller.handle_packet(&mut travel("answer, random 8 times 09", listener.answer(call, key, [9; 8], &mut out)), now);
    caller.offer(b"ping");
    listener
        .handle_packet(&mut travel("the device's first segment, \"ping\"", caller.poll_transmit(now, &mut out)), now);
    let channel = listener.channel.as_mut().expect("a connection");
    channel.offer(b"pong");
    caller.handle_packet(&mut travel("the node's first segment, \"pong\"", channel.poll_transmit(now, &mut out)), now);
    travel("the device's acknowledgement", caller.poll_transmit(now.after(100), &mut out));
    crate::compare("connection__serial", &text);
}

#[test]
fn device_record_matches_the_golden() {
    let key = Key { cluster: *b"0123456789abcdef", device: 12, token: Token([0xaa; 24]), link: [7; 32] };
    let (receive, transmit, record) = (&mut [0; 512], &mut [0; 64], &mut [0; 128]);
    let mut device = Device::new(&key, Buffers { receive, transmit, record }, 5).unwrap();
    device.send(To::Conversation(3), "hi").unwrap();
    device.set_note(9);
    crate::compare("device__record", &rows("device 12, start 5, note 9, \"hi\" for conversation 3", device.record()));
}
