//! Catalogue of the page's strings. No view contains text of its own.
//!
//! It includes [`client_core::app::strings`], which the desktop client shares.

pub(crate) use client_core::app::strings::*;
use client_core::sanitize::isolated;

// Strings that several pages use.
pub(crate) const PRODUCT: &str = "Samira";
pub(crate) const CLOSE: &str = "Close";
pub(crate) const MENU: &str = "Menu";
pub(crate) const VIEWER: &str = "Picture";
pub(crate) const SHOW_PASSWORD: &str = "Show password";
pub(crate) const HIDE_PASSWORD: &str = "Hide password";

// Banners, and the pages that are shown when the client cannot run.
pub(crate) const NOTICES: &str = "Notices";
pub(crate) const NEW_BUILD: &str = "A new version is ready.";
pub(crate) const RELOAD: &str = "Reload";
pub(crate) const UNTRUSTED_CERTIFICATE: &str = "This browser does not trust the servers' certificate. Samira cannot start \
    offline, may not reach every server, and cannot detect an impostor.";
pub(crate) const REFUSED_CERTIFICATE: &str = "The server is running, but this browser refuses its certificate. It has \
    probably expired or been replaced. Check this device's clock, then ask whoever runs the chat.";
pub(crate) const SUSPECT_CERTIFICATE: &str =
    "The servers may be out of reach, or their certificate may have expired or been replaced.";
pub(crate) const CHECK: &str = "Check certificate";
pub(crate) const SET_UP: &str = "Set up";
pub(crate) const MAY_BE_EVICTED: &str = "This browser may delete unsent messages if it runs out of space.";
pub(crate) const QUEUED_IN_MEMORY: &str = "Keep this tab open. On a shared computer, unsent messages are lost with it.";
pub(crate) const NOTIFICATIONS_OFFER: &str = "Get notified of new messages?";
pub(crate) const NOT_NOW: &str = "Not now";
pub(crate) const USE_HERE: &str = "Use here";
pub(crate) const CONTINUE_WITHOUT_SAVING: &str = "Continue without saving";

// The login page.
pub(crate) const NICKNAME_HINT: &str = "Optional, such as Ann Berg";
pub(crate) const SHARED_COMPUTER: &str = "This is a shared computer";
pub(crate) const SHARED_COMPUTER_ABOUT: &str = "Keep no messages. Closing the tab logs out.";
pub(crate) const DAMAGED_LINK: &str = "This link is incomplete. Copy all of it, or ask for a new one.";
pub(crate) const DELETE_DATA_ITEM: &str = "Delete data…";

// The sidebar.
pub(crate) const CONVERSATIONS: &str = "Conversations";
pub(crate) const SECTIONS: &str = "Sections";
pub(crate) const CHATS: &str = "Chats";
pub(crate) const SEARCH: &str = "Search";
pub(crate) const NEW_CONVERSATION: &str = "New conversation";
pub(crate) const CHOOSE_CONVERSATION: &str = "Choose a conversation, or start a new one.";

// The settings that only a browser has.
pub(crate) const SHOW_NOTIFICATIONS: &str = "Show notifications";
pub(crate) const SHOW_NOTIFICATIONS_ABOUT: &str = "For new messages and calls, on this device.";
pub(crate) const PUSH_INSTALL: &str =
    "For notifications, tap Share, then Add to Home Screen, and open Samira from there.";
pub(crate) const PUSH_SHARED: &str = "A shared computer is notified only while Samira is open.";
pub(crate) const PUSH_UNAVAILABLE: &str =
    "This browser cannot notify you while Samira is closed. That needs HTTPS with a trusted certificate.";
pub(crate) const PUSH_TURN_ON: &str = "First turn on Show notifications in Settings.";
pub(crate) const PUSH_CHECKING: &str = "Connecting…";
pub(crate) const PUSH_FAILED: &str =
    "This browser cannot reach its push service. Connect to the internet, and open Samira again.";
pub(crate) const NOTIFICATIONS_DENIED: &str = "Blocked. Allow them in the browser's settings for this site.";
pub(crate) const NOTIFICATIONS_UNAVAILABLE: &str =
    "Not available here. They need HTTPS, and on an iPhone the home screen.";

// The open conversation.
pub(crate) const OPEN_CONVERSATION: &str = "Conversation";
pub(crate) const CONVERSATION_MENU: &str = "Conversation menu";
pub(crate) const MESSAGE_LOG: &str = "Messages";
pub(crate) const MESSAGE_MENU: &str = "Message menu";
pub(crate) const OWN_SENDER: &str = "You";
pub(crate) const JUMP_TO_FIRST_NEW: &str = "Jump to first new message";
pub(crate) const DELETE_SELECTED_ITEM: &str = "Delete…";
pub(crate) const END_SELECTION: &str = "End selection";
pub(crate) const COMPOSER: &str = "Message";
pub(crate) const SEND_MESSAGE: &str = "Send";
pub(crate) const RECORD: &str = "Record a voice message";
pub(crate) const RECORDING: &str = "Recording";
pub(crate) const STOP_RECORDING: &str = "Stop and listen";
pub(crate) const DISCARD_RECORDING: &str = "Discard recording";
pub(crate) const PAUSE: &str = "Pause";
pub(crate) const POSITION: &str = "Position";
pub(crate) const SPEED: &str = "Speed";
pub(crate) const EDIT_DESCRIPTION: &str = "Edit the description";
pub(crate) const TAB_BLOCKED: &str = "The browser has blocked the new tab";
pub(crate) const NOT_COPIED: &str = "Not copied";

// Calls. The desktop client has no media, so it needs none of these.
pub(crate) const JOIN_CALL: &str = "Join call";
pub(crate) const CURRENT_CALL: &str = "Call";
pub(crate) const ENDED_CALL: &str = "Ended call";
pub(crate) const MINIMIZE_CALL: &str = "Minimize call";
pub(crate) const EXPAND_CALL: &str = "Expand call";
pub(crate) const FULL_SCREEN: &str = "Full screen";
pub(crate) const IS_MUTED: &str = "Muted";
pub(crate) const YOU_ARE_PRESENTING: &str = "You are sharing your screen.";
pub(crate) const CALL_DEVICES: &str = "Audio and video settings";
pub(crate) const SWITCH_CAMERA: &str = "Switch camera";
pub(crate) const MICROPHONE: &str = "Microphone";
pub(crate) const CAMERA: &str = "Camera";
pub(crate) const SPEAKER: &str = "Speaker";
pub(crate) const CALL_CONTINUES: &str = "Your call continues.";
pub(crate) const RECORD_AFTER_CALL: &str = "You can record a voice message when the call has ended.";

// The test page for calls.
pub(crate) const CALLS_SECTION: &str = "Calls";
pub(crate) const TEST_DEVICES: &str = "Test microphone and camera";
pub(crate) const TEST_DEVICES_ABOUT: &str = "Choose your devices, and check that calls work.";
pub(crate) const TEST_AFTER_CALL: &str = "You can run the test when the call has ended.";
pub(crate) const TEST_MICROPHONE: &str = "Test microphone";
pub(crate) const STOP_MICROPHONE_TEST: &str = "Stop microphone";
pub(crate) const MICROPHONE_TEST_ABOUT: &str = "The bar should move when you speak.";
pub(crate) const MICROPHONE_LEVEL: &str = "Microphone level";
pub(crate) const TEST_CAMERA: &str = "Test camera";
pub(crate) const STOP_CAMERA_TEST: &str = "Stop camera";
pub(crate) const CAMERA_TEST_ABOUT: &str = "Only you see this picture.";
pub(crate) const TEST_SPEAKER: &str = "Test speaker";
pub(crate) const SPEAKER_TEST_ABOUT: &str = "You should hear four notes.";
pub(crate) const CALL_CONNECTION: &str = "Connection";
pub(crate) const TEST_CONNECTION: &str = "Test connection";
pub(crate) const CONNECTION_TEST_ABOUT: &str = "This turns the microphone on for a moment. Nobody is called.";
pub(crate) const TESTING_BROWSER: &str = "Testing this browser…";
pub(crate) const BROWSER_CONNECTS: &str = "This browser can connect calls.";
pub(crate) const BROWSER_CANNOT_CONNECT: &str =
    "This browser could not connect a call. Allow the microphone, and check that no VPN or extension blocks WebRTC.";
pub(crate) const TESTING_RELAY: &str = "Testing the relay…";
pub(crate) const RELAY_WORKS: &str = "The relay works. It carries calls that the network would block.";
pub(crate) const NO_RELAY: &str =
    "This chat has no relay. Calls work between devices that can reach each other, such as on the same network.";
pub(crate) const RELAY_UNKNOWN: &str = "Testing the relay needs a connection to the servers.";
pub(crate) const RELAY_REFUSED: &str = "The relay refused the credentials. Tell whoever runs this chat.";
pub(crate) const RELAY_UNREACHABLE: &str =
    "The relay could not be reached. Try another network, or tell whoever runs this chat.";
pub(crate) const RELAY_BLOCKED: &str = "The relay answered, but did not carry the call. Tell whoever runs this chat.";

pub(crate) fn is_presenting(name: &str) -> String {
    format!("{} is sharing their screen", isolated(name))
}

pub(crate) fn unnamed_device(number: usize) -> String {
    format!("Device {number}")
}

pub(crate) fn expired_certificate(day: &str) -> String {
    format!(
        "The certificate that this browser last saw expired on {day}. If you stay offline, ask whoever runs the chat to \
         renew it. Your unsent messages are kept."
    )
}

pub(crate) fn urgent_title(heading: &str, title: &str) -> String {
    format!("{heading} – {title}")
}

pub(crate) fn recording_kept(title: &str) -> String {
    format!("Recording stopped. Open {title} again to send your voice message.")
}
