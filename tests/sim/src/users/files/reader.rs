//! A user who downloads attachments from any node.

use std::net::SocketAddr;

use anyhow::{Context, Result, anyhow, bail};
use client_core::files::Location;
use client_native::net::files::Download;
use contract::client::Client;
use data_encoding::HEXLOWER;
use fastrand::Rng;
use wire::v2::request::{Clear, Fetch, Report};
use wire::v2::{Reply, Request};

use super::READER;
use crate::run_outcome::{count, fail, require};
use crate::users::workload::{greet, think_and_continue};
use crate::watch;

fn log_in(address: SocketAddr) -> Result<Client> {
    let mut client = greet(address)?;
    client.log_in(READER)?;
    Ok(client)
}

/// The sent files, each with the conversation and number of its message.
fn sent() -> Vec<(u64, (u64, u64))> {
    watch::files().rows.iter().filter_map(|(&id, row)| Some((id, row.position?))).collect()
}

pub(super) fn visit(address: SocketAddr, rng: &mut Rng) -> Result<()> {
    let mut client = log_in(address)?;
    while think_and_continue(rng) {
        if let Some((id, (conversation, number))) = rng.choice(sent()) {
            if id.is_multiple_of(4) {
                let seq = client.take_seq();
                client.ask(Request::Report(Report { conversation, number, seq, ..Report::default() }), |_| Ok(()))?;
            }
            download(&fetch(&mut client, address, id)?)?;
        }
    }
    Ok(())
}

pub(super) fn download_at(address: SocketAddr, id: u64) -> Result<()> {
    download(&fetch(&mut log_in(address)?, address, id)?)
}

fn fetch(client: &mut Client, address: SocketAddr, file: u64) -> Result<Location> {
    client.ask(Request::Fetch(Fetch { file }), |reply| match reply {
        Reply::Transfer(transfer) => Ok(Location {
            address: address.to_string(),
            pin: None,
            cluster: String::new(),
            url: transfer.url.to_owned(),
            size: transfer.size,
            digest: transfer.digest.to_owned(),
        }),
        other => bail!("to fetching {file}: {other:?}"),
    })
}

/// Downloads a file. The bytes are checked even if they end early.
fn download(from: &Location) -> Result<()> {
    let mut download = Download::new(Vec::new());
    let outcome = download.resume(from, drop);
    let sha256 = HEXLOWER.decode(from.digest.as_bytes())?.try_into().map_err(|_| anyhow!("the digest is too short"))?;
    require(watch::files().served(&sha256, &download.into_inner()));
    count(if outcome.is_ok() { "downloads" } else { "downloads interrupted" }, 1);
    Ok(outcome?)
}

/// Clears the view of a conversation, after which a ticket from before must be worthless.
pub(super) fn lose_access(address: SocketAddr) -> Result<()> {
    let Some((id, (conversation, upto))) = sent().pop() else { return Ok(()) };
    let mut client = log_in(address)?;
    let (ticket, seq) = (fetch(&mut client, address, id)?, client.take_seq());
    download(&ticket)?;
    client.ask(Request::Clear(Clear { conversation, upto, seq }), |reply| {
        matches!(reply, Reply::Done(_)).then_some(()).context("not cleared")
    })?;
    // The refusal of `fetch` also shows that this node has applied the entry.
    if fetch(&mut client, address, id).is_ok() || download(&ticket).is_ok() {
        fail(format_args!("a transfer ends with the access to its message: {id} is still served"));
    }
    count("tickets revoked", 1);
    Ok(())
}
