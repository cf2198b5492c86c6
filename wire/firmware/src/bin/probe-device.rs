//! Size probe of the codec, session and device layer, with every command.
#![no_std]
#![no_main]

use core::hint::black_box;

use firmware::now;
use wire::device::{Buffers, Device, Endpoint, Event};

firmware::probe!(|mut script, buffers| {
    let (Some(device), mut seen) = (start(buffers), 0) else { return false };
    loop {
        if let Some(event) = device.poll(now()) {
            seen += usize::from(matches!(event, Event::Online | Event::Sent { .. } | Event::Message | Event::Fetched));
            firmware::react(device, event);
        } else if black_box(device.poll_transmit(now())).is_empty() {
            if script.is_empty() {
                return seen == 4;
            }
            black_box(device.poll_timeout());
            script = script.get(device.handle_bytes(script, now())..).unwrap_or_default();
        }
    }
});

#[inline(never)]
fn start(buffers: Buffers<'static>) -> Option<&'static mut Device<'static>> {
    Some(firmware::keep!(Device<'static>).write(Device::new(black_box(&firmware::KEY), buffers, black_box(0)).ok()?))
}
