//! The engine of the browser client in its worker, and the page's connection to it (docs/adr/0052).
//!
//! A page uses [`Connection`] as the desktop client uses its driver: it sends commands and receives events. The other
//! end is [`start_worker`], which `assets/worker.js` calls for each tab.
//!
//! Reading order:
//!
//! * `protocol`: the messages between a tab and the worker.
//! * `page`: the tab's side. It starts the worker, and starts it again if it dies.
//! * `driver`: the worker's loop, which does the I/O of the engine and the dialler, and commits before it sends.
//! * `tabs`: the tabs that share one engine.
//! * `store`: IndexedDB, with the fencing between engines.
//! * `read_only`: what the engine still does after the storage has failed.
//! * `upload`: sends the bytes of attachments.
//! * `net`, `inbox`, `env`: WebSockets and probes, the queue of inputs, and time and randomness.

mod driver;
mod env;
mod inbox;
mod net;
mod page;
mod protocol;
mod read_only;
mod store;
#[cfg(feature = "store-suite")]
mod store_suite;
mod tabs;
mod upload;

pub use driver::start_worker;
pub use page::{Connection, Update};
pub use protocol::Stop;
#[cfg(feature = "store-suite")]
pub use store_suite::run_store_suite;
