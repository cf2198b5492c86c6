//! A client of the legacy dialect. Its writes are not idempotent, so it never retries a message.

use std::net::SocketAddr;

use anyhow::Result;
use contract::legacy_client::Client;
use fastrand::Rng;
use wire::codec::Codec;

use super::workload::{PEOPLE, dial, think_and_continue};
use crate::checks::messages::WriteStatus;
use crate::plan::pick;
use crate::run_outcome::require;
use crate::time::ms;
use crate::watch::messages;

const ME: &str = PEOPLE[2];

pub(crate) fn sign_up(address: SocketAddr) -> Result<()> {
    Ok(Client::connect(address, Codec::Json)?.signup(ME)?)
}

pub(crate) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut client = Client::greet(dial(address)?, pick(rng, &[Codec::Json, Codec::Samira1]), ms(4000))?;
    client.login(ME)?;
    let other = pick(rng, &PEOPLE[..2]);
    let chat = client.start_chat(ME, other)?;
    while think_and_continue(rng) {
        let text = messages().write(ME, [ME, other], 0);
        client.send(&chat, ME, &text)?;
        require(messages().set_status(&text, WriteStatus::Stored));
        if rng.u8(..3) == 0 {
            // A page also contains placeholders, and truncates long texts.
            for message in client
                .messages(&chat, ME)?
                .iter()
                .filter(|it| it.id != 0 && !it.content.contains('.') && !it.content.contains('…'))
            {
                require(messages().shown_to(ME, &message.content));
            }
        }
    }
    Ok(())
}
