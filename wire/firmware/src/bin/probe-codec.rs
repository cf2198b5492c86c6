//! Size probe that decodes every reply and event, and encodes every request.
#![no_std]
#![no_main]

use core::hint::black_box;

use wire::samira2::table;
use wire::v2::{FromClient, FromNode, Request};

firmware::probe!(|script, buffers| {
    let send = FromClient { id: 1, request: Some(Request::Send(Default::default())) };
    table::write_frame(black_box(&send), buffers.transmit).is_ok()
        && firmware::frames(script, |body| black_box(&table::read_indexed::<FromNode<'_>>(body)).is_some()) == 6
});
