//! An administrator's client, and what it learns about the servers.

use anyhow::Result;
use wire::codec::Codec;
use wire::v2::admin::AdminAct;
use wire::v2::request::{self, Administer};
use wire::v2::{Request, reply};

use crate::cluster::Node;
use crate::v2_client::Client;
use crate::{expect_reply, wait_until};

/// Logs in as `root`, and makes that account an administrator.
///
/// # Panics
/// When the node refuses.
pub fn log_in(node: &Node) -> Client {
    let client = Client::logged_in(node.address(), Codec::Samira2, "root").expect("the node makes accounts");
    let promoted = node.cli(&["account", "promote", "root"]);
    assert!(promoted.status.success(), "{promoted:?}");
    client
}

/// Asks for the state of the servers, and returns what `inspect` makes of it.
///
/// # Panics
/// When the request fails.
pub fn health<T>(client: &mut Client, examine: bool, inspect: impl FnOnce(&reply::Health<'_>) -> T) -> T {
    let request = Request::Health(request::Health { examine });
    client.ask(request, expect_reply!(Health(health) => inspect(&health))).expect("an administrator may ask")
}

/// The problems of the banner, each on a line.
pub fn problems(client: &mut Client) -> String {
    health(client, false, |health| health.problems.join("\n"))
}

/// Waits until the banner has a problem that contains `text`.
pub fn wait_for_problem(client: &mut Client, text: &str) {
    wait_until(&format!("the banner to say {text:?}"), || problems(client).contains(text));
}

/// Performs an act that concerns no account. `time_ms` is for [`AdminAct::ConfirmDate`].
///
/// # Errors
/// When the act is refused.
pub fn act(client: &mut Client, act: AdminAct, time_ms: u64) -> Result<()> {
    let request = Administer { act: act.number(), time_ms, seq: client.take_seq(), ..Administer::default() };
    client.ask(Request::Administer(request), expect_reply!(Done(_) => ()))
}
