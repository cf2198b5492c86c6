//! Size probe of the codec with key and error names, and of the session as a desktop client uses it.
#![no_std]
#![no_main]

use core::hint::black_box;

use firmware::now;
use wire::samira2::table;
use wire::session::client::{Credentials, Received};
use wire::session::{Client, Writes};
use wire::v2::Reply;

firmware::probe!(|script, buffers| {
    let (client, writes) = firmware::keep!((Client<8>, Writes<8>)).write((Client::new(""), Writes::new()));
    client.connected(now());
    let replies = firmware::frames(script, |body| {
        client.handle_timeout(now());
        let own =
            client.poll_transmit(now()).or_else(|| client.log_in(Credentials::Resume(Default::default()), now()).ok());
        black_box(own.map(|frame| table::write_frame(black_box(&frame), buffers.transmit)));
        writes.assign();
        black_box(writes.poll_send(now()).map(|due| client.request(due.seq, now())));
        black_box((client.poll_timeout(), client.poll_unanswered(), writes.poll_timeout()));
        match black_box(&table::read(body).map(|frame| client.handle_frame(frame, now()))) {
            Ok(Received::LoggedIn(session)) => writes.handle_session(session).is_ok(),
            Ok(Received::Reply { tag, reply }) => {
                writes.handle_answer(
                    *tag,
                    if let Some(Reply::Error(error)) = reply { Err(error) } else { Ok(()) },
                    now(),
                );
                true
            }
            _ => false,
        }
    });
    replies == 4
});
