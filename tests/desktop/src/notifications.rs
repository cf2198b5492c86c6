//! A notification server on a session bus (Desktop Notifications Specification 1.2) that shows nothing.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use zbus::blocking::Connection;
use zbus::blocking::connection::Builder;
use zbus::object_server::SignalEmitter;
use zbus::zvariant::OwnedValue;

const NAME: &str = "org.freedesktop.Notifications";
const PATH: &str = "/org/freedesktop/Notifications";

/// Summary and body of each open notification, by id.
type Open = Arc<Mutex<BTreeMap<u32, (String, String)>>>;

/// The running server.
pub struct Notifications {
    connection: Connection,
    open: Open,
}

struct Service {
    open: Open,
    last_id: u32,
}

#[zbus::interface(name = "org.freedesktop.Notifications")]
impl Service {
    #[expect(clippy::too_many_arguments, unused_variables, reason = "the specification gives the signature")]
    fn notify(
        &mut self,
        app: &str,
        replaces: u32,
        icon: &str,
        summary: String,
        body: String,
        actions: Vec<String>,
        hints: HashMap<String, OwnedValue>,
        timeout_ms: i32,
    ) -> u32 {
        self.last_id += 1;
        self.open.lock().unwrap_or_else(PoisonError::into_inner).insert(self.last_id, (summary, body));
        self.last_id
    }

    async fn close_notification(&self, id: u32, #[zbus(signal_emitter)] emitter: SignalEmitter<'_>) {
        self.open.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
        _ = emitter.emit(NAME, "NotificationClosed", &(id, 3_u32)).await;
    }
}

impl Notifications {
    /// Starts the server on the bus at this address.
    ///
    /// # Panics
    /// When the bus refuses.
    pub fn serve(address: &str) -> Self {
        let open = Open::default();
        let service = Service { open: open.clone(), last_id: 0 };
        let connect = || Builder::address(address)?.name(NAME)?.serve_at(PATH, service)?.build();
        Self { connection: connect().expect("the name is free on a private bus"), open }
    }

    /// Each open notification as `summary: body`, the oldest first.
    pub fn open(&self) -> Vec<String> {
        let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        open.values().map(|(summary, body)| format!("{summary}: {body}")).collect()
    }

    /// Clicks the newest open notification, if there is one.
    ///
    /// # Panics
    /// When the bus has ended.
    pub fn click(&self) {
        if let Some(&id) = self.open.lock().unwrap_or_else(PoisonError::into_inner).keys().next_back() {
            self.connection
                .emit_signal(None::<()>, PATH, NAME, "ActionInvoked", &(id, "default"))
                .expect("the bus runs");
        }
    }
}
