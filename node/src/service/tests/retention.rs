//! Tests of message retention.

use std::time::Duration;

use super::{START_MS, Server, as_device, backend, ops};
use crate::env::{Clock, Entropy};
use crate::service::maintenance::retention;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

#[tokio::test]
async fn retention_deletes_only_what_expired_by_both_clocks() {
    let server = Server::start().await;
    let later = START_MS + 40 * DAY.as_millis() as u64;
    let path = server.directory.path().join("state.db");
    let backend = backend(&server.cluster, &path, Clock::manual(later), Entropy::seeded(1));
    let say = async |text| drop(backend.propose(&as_device(1, ops::send_to("bob", text))).await.unwrap());
    for username in ["alice", "bob"] {
        server.with(|inner| inner.machine.signup(username));
    }
    say("old").await;
    say("old too").await;
    let mut after = 0;
    // The leader's clock, which stamps the entries, still stands at the beginning.
    assert!(!retention::delete_batch(&backend, 30 * DAY, &mut after).await);
    assert_eq!((server.texts(1).len(), after), (2, 0));
    server.with(|inner| inner.machine.later_than(later));
    say("new").await;
    assert!(!retention::delete_batch(&backend, 30 * DAY, &mut after).await);
    assert_eq!(server.texts(1), ["new"]);
    assert!(after > 0, "deleted messages are not looked at again");
}
