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

/// The value of the hint `urgency` for a notification that is shown during do not disturb.
const CRITICAL: u8 = 2;

/// Everything that the server was asked to show, the oldest first.
type Received = Arc<Mutex<Vec<Request>>>;

/// A request to show a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// Its title.
    pub summary: String,
    /// Whether it is shown during do not disturb, and never expires.
    pub is_critical: bool,
    /// The name of its sound; empty for the server's own choice, and `None` if sound is suppressed.
    pub sound: Option<String>,
}

/// The running server.
pub struct Notifications {
    connection: Connection,
    open: Open,
    received: Received,
}

struct Service {
    open: Open,
    received: Received,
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
        let has = |name, value: OwnedValue| hints.get(name) == Some(&value);
        let sound = hints.get("sound-name").and_then(|name| name.downcast_ref().ok()).unwrap_or_default();
        self.received.lock().unwrap_or_else(PoisonError::into_inner).push(Request {
            summary: summary.clone(),
            is_critical: has("urgency", CRITICAL.into()) && timeout_ms == 0,
            sound: (!has("suppress-sound", true.into())).then_some(sound),
        });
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
        let received = Received::default();
        let service = Service { open: open.clone(), received: received.clone(), last_id: 0 };
        let connect = || Builder::address(address)?.name(NAME)?.serve_at(PATH, service)?.build();
        Self { connection: connect().expect("the name is free on a private bus"), open, received }
    }

    /// Each open notification as `summary: body`, the oldest first.
    pub fn open(&self) -> Vec<String> {
        let open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        open.values().map(|(summary, body)| format!("{summary}: {body}")).collect()
    }

    /// Everything that the server was asked to show, the oldest first.
    pub fn received(&self) -> Vec<Request> {
        self.received.lock().unwrap_or_else(PoisonError::into_inner).clone()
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
