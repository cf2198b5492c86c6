//! The workload: clients that use the cluster during faults and report what they see to the invariant checks.
//!
//! * [`device`]: the client library with its profile on disk, over TLS.
//! * [`legacy`]: a client of the legacy dialect.
//! * [`test_client`]: raw v2 requests for a setting and for accounts, sent to any node.
//! * [`lifecycle`]: one account after another, from sign-up to deletion.
//! * [`bot`]: a v2 client that stores only its cursor.
//! * [`rooms`]: what devices do in rooms, and further raw clients for them.
//! * [`admin`]: an operator, administrators, invited guests, and users who block and report.
//! * [`alarms`]: the raw clients that set up, raise and answer alarms.
//! * [`files`]: a client library that sends attachments, and a raw client that downloads them.
//! * [`webhooks`]: an owner of a room who adds, uses and revokes webhooks.
//! * [`audit`]: the final comparison of all clients with the cluster.

pub(crate) mod admin;
pub(crate) mod alarms;
pub(crate) mod audit;
pub(crate) mod bot;
pub(crate) mod device;
pub(crate) mod files;
pub(crate) mod legacy;
pub(crate) mod lifecycle;
pub(crate) mod push;
pub(crate) mod rooms;
pub(crate) mod sign_in;
pub(crate) mod test_client;
pub(crate) mod webhooks;
pub(crate) mod workload;
