//! Messages between a tab and the worker, encoded with postcard.
//!
//! The format is private to one build. The worker's URL contains the build's hash, so a tab never meets the worker of
//! another build.

use client_core::command::{Command, Event, Ticket};
use i18n::{Text, text};
use js_sys::Uint8Array;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wasm_bindgen::JsCast;
use web_sys::{MessageEvent, MessagePort};

/// The prefix of a worker's name that tells it to keep everything in memory.
pub(crate) const IN_MEMORY: &str = "memory";

/// Why the engine has stopped. Nothing is stored or sent until [`Connection::restart`](crate::Connection::restart).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stop {
    /// Another engine has taken over the profile. A restart takes it back.
    OpenElsewhere,
    /// A newer build has upgraded the profile. Only a reload helps.
    Outdated,
    /// A pre-release build has written the profile.
    PreRelease,
    /// The profile cannot be opened. A login for a shared computer still works.
    StorageDenied,
    /// A transaction has failed, and nothing of it was stored or sent.
    StorageFull,
    /// The profile holds a row that cannot be decoded.
    StorageDamaged,
    /// The worker cannot be started.
    NoWorker,
}

impl Stop {
    /// Whether the engine may go on in read-only mode.
    pub(crate) fn is_storage_failure(self) -> bool {
        matches!(self, Self::StorageDenied | Self::StorageFull | Self::StorageDamaged)
    }

    /// What has happened, and what the user can do.
    pub fn explanation(self) -> Text {
        match self {
            Self::OpenElsewhere => text!("Samira is open in another tab."),
            Self::Outdated => text!("A newer version of Samira is open in another tab. Reload this page."),
            Self::PreRelease => text!(
                "The data in this browser is from a test version of Samira. Clear the site data for this address, and log in again."
            ),
            Self::StorageDenied => text!(
                "This browser does not let Samira store data. Allow site data for this address, or continue without saving."
            ),
            Self::StorageFull => text!(
                "This browser's storage is full or has failed, so your last change was not saved or sent. Free some space and \
         try again."
            ),
            Self::StorageDamaged => {
                text!("The data in this browser is damaged. Clear the site data for this address, and log in again.")
            }
            Self::NoWorker => text!("Samira could not start. Reload this page, or update your browser."),
        }
    }
}

/// Message from a tab.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToWorker {
    /// A command, with a ticket that is unique within the tab.
    Command(Ticket, Command),
    /// Heartbeat, which also acknowledges the events that the tab has handled. Answered with [`ToPage::Pong`].
    Ping {
        /// Bytes of all messages that the tab has received, except for pongs.
        received_bytes: u64,
    },
    /// The user has returned to the tab, or the network is back.
    Wake,
    /// Claims a key, for work that only one tab should do. [`ToPage::Claimed`] says whether this tab was the first.
    Claim(u64),
    /// The tab is closing.
    Detach,
}

/// Message to a tab.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum ToPage {
    Event(Event),
    Pong,
    Claimed(bool),
    /// The engine is replaced by another, which answers none of its commands, and sends a whole model.
    Replaced {
        /// The failure because of which the new engine is in read-only mode; `None` if it tries the storage again.
        read_only: Option<Stop>,
    },
    /// The engine has stopped. This is the last message on this port.
    Stopped(Stop),
}

/// Posts a message, and returns its size in bytes.
pub(crate) fn post(port: &MessagePort, message: &impl Serialize) -> u64 {
    let bytes = postcard::to_vec(message).expect("every message has a form in postcard");
    port.post_message(&Uint8Array::from(&bytes[..])).expect("a byte array can be cloned");
    bytes.len() as u64
}

/// Decodes the message in a `message` event, and returns it with its size in bytes; `None` if it is malformed.
pub(crate) fn receive<T: DeserializeOwned>(event: &web_sys::Event) -> Option<(T, u64)> {
    let bytes = event.unchecked_ref::<MessageEvent>().data().dyn_into::<Uint8Array>().ok()?.to_vec();
    Some((postcard::from_bytes(&bytes).ok()?, bytes.len() as u64))
}
