//! People who use the cluster while it is being broken, and who report to the checks what they see.
//!
//! * [`device`]: the client library with its profile on a disk, over TLS.
//! * [`legacy`]: a client of the legacy dialect.
//! * [`clerk`]: single v2 requests for a setting and for accounts, at any node.
//! * [`bot`]: a v2 client that stores only its cursor.
//! * [`audit`]: the reading of everything at the end.

pub(crate) mod audit;
pub(crate) mod bot;
pub(crate) mod clerk;
pub(crate) mod device;
pub(crate) mod legacy;
pub(crate) mod people;
