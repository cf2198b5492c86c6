//! Catalogue of the page's strings. No view contains text of its own.
//!
//! It includes [`client_core::app::strings`], which the desktop client shares.

pub(crate) use client_core::app::strings::*;
use i18n::{Text, text, tr};

// Strings that several pages use.
pub(crate) const PRODUCT: &str = "Samira";
pub(crate) const CLOSE: Text = text!("Close");
pub(crate) const MENU: Text = text!("Menu");
pub(crate) const VIEWER: Text = text!("Picture");
pub(crate) const SHOW_PASSWORD: Text = text!("Show password");
pub(crate) const HIDE_PASSWORD: Text = text!("Hide password");

// Banners, and the pages that are shown when the client cannot run.
pub(crate) const NOTICES: Text = text!("Notices");
pub(crate) const NEW_BUILD: Text = text!("A new version is ready.");
pub(crate) const NOW_PLAYING: Text = text!("Now playing");
pub(crate) const STOP_PLAYING: Text = text!("Stop playing");
pub(crate) const RELOAD: Text = text!("Reload");
pub(crate) const UNTRUSTED_CERTIFICATE: Text = text!(
    "This browser does not trust the servers' certificate. Samira cannot start \
    offline, may not reach every server, and cannot detect an impostor."
);
pub(crate) const REFUSED_CERTIFICATE: Text = text!(
    "The server is running, but this browser refuses its certificate. It has \
    probably expired or been replaced. Check this device's clock, then ask whoever runs the chat."
);
pub(crate) const SUSPECT_CERTIFICATE: Text =
    text!("The servers may be out of reach, or their certificate may have expired or been replaced.");
pub(crate) const CHECK: Text = text!("Check certificate");
pub(crate) const SET_UP: Text = text!("Set up");
pub(crate) const MAY_BE_EVICTED: Text = text!("This browser may delete unsent messages if it runs out of space.");
pub(crate) const QUEUED_IN_MEMORY: Text =
    text!("Keep this tab open. On a shared computer, unsent messages are lost with it.");
pub(crate) const READ_ONLY: Text = text!(
    "This browser's storage is full or has failed, so you cannot send messages. Alarms still work. Free some space and \
    try again."
);
pub(crate) const NOTIFICATIONS_OFFER: Text = text!("Get notified of new messages?");
pub(crate) const INSTALL_OFFER: Text =
    text!("Install Samira, or this browser may turn off its notifications, even for alarms.");
pub(crate) const INSTALL: Text = text!("Install");
pub(crate) const NOT_NOW: Text = text!("Not now");
pub(crate) const USE_HERE: Text = text!("Use here");
pub(crate) const CONTINUE_WITHOUT_SAVING: Text = text!("Continue without saving");

// `main.js` shows these two if the module cannot run. `index.html` has them in English.
pub(crate) const UNSUPPORTED_BROWSER: Text = text!(
    "This browser cannot run Samira. Use a current version of Chrome, Edge, Firefox or Safari, and allow WebAssembly."
);
pub(crate) const NOT_LOADED: Text = text!("Samira did not load. Check the connection, then reload.");

// The choice of a language.
pub(crate) const LANGUAGE_NOT_STORED: Text =
    text!("This browser could not store the language. Allow site data for this address, or free some space.");
pub(crate) const TRANSLATION_NOT_LOADED: Text =
    text!("The translation file did not load. Check the connection, then try again.");

// The login page.
pub(crate) const NICKNAME_HINT: Text = text!("Optional, such as Ann Berg");
pub(crate) const SHARED_COMPUTER: Text = text!("This is a shared computer");
pub(crate) const SHARED_COMPUTER_ABOUT: Text = text!("Keep no messages. Closing the tab logs out.");
pub(crate) const DAMAGED_LINK: Text = text!("This link is incomplete. Copy all of it, or ask for a new one.");
pub(crate) const DELETE_DATA_ITEM: Text = text!("Delete data…");

// The sidebar.
pub(crate) const CONVERSATIONS: Text = text!("Conversations");
pub(crate) const SECTIONS: Text = text!("Sections");
pub(crate) const CHATS: Text = text!("Chats");
pub(crate) const SEARCH: Text = text!("Search");
pub(crate) const NEW_CONVERSATION: Text = text!("New conversation");
pub(crate) const CHOOSE_CONVERSATION: Text = text!("Choose a conversation, or start a new one.");

// The settings that only a browser has.
pub(crate) const SHOW_NOTIFICATIONS: Text = text!("Show notifications");
pub(crate) const SHOW_NOTIFICATIONS_ABOUT: Text = text!("For new messages and calls, on this device.");
pub(crate) const PUSH_INSTALL: Text =
    text!("For notifications, tap Share, then Add to Home Screen, and open Samira from there.");
pub(crate) const PUSH_SHARED: Text = text!("A shared computer is notified only while Samira is open.");
pub(crate) const PUSH_UNAVAILABLE: Text =
    text!("This browser cannot notify you while Samira is closed. That needs HTTPS with a trusted certificate.");
pub(crate) const PUSH_TURN_ON: Text = text!("First turn on Show notifications in Settings.");
pub(crate) const PUSH_CHECKING: Text = text!("Connecting…");
pub(crate) const PUSH_FAILED: Text =
    text!("This browser cannot reach its push service. Connect to the internet, and open Samira again.");
pub(crate) const NOTIFICATIONS_DENIED: Text = text!("Blocked. Allow them in the browser's settings for this site.");
pub(crate) const NOTIFICATIONS_UNAVAILABLE: Text =
    text!("Not available here. They need HTTPS, and on an iPhone the home screen.");

// The open conversation.
pub(crate) const OPEN_CONVERSATION: Text = text!("Conversation");
pub(crate) const CONVERSATION_MENU: Text = text!("Conversation menu");
pub(crate) const MESSAGE_LOG: Text = text!("Messages");
pub(crate) const MESSAGE_MENU: Text = text!("Message menu");
pub(crate) const OWN_SENDER: Text = text!("You");
pub(crate) const JUMP_TO_FIRST_NEW: Text = text!("Jump to first new message");
pub(crate) const DELETE_SELECTED_ITEM: Text = text!("Delete…");
pub(crate) const END_SELECTION: Text = text!("End selection");
pub(crate) const COMPOSER: Text = text!(context: "noun", "Message");
pub(crate) const SEND_MESSAGE: Text = text!("Send");
pub(crate) const RECORD: Text = text!("Record a voice message");
pub(crate) const RECORDING: Text = text!("Recording");
pub(crate) const STOP_RECORDING: Text = text!("Stop and listen");
pub(crate) const DISCARD_RECORDING: Text = text!("Discard recording");
pub(crate) const PAUSE: Text = text!("Pause");
pub(crate) const POSITION: Text = text!("Position");
pub(crate) const SPEED: Text = text!("Speed");
pub(crate) const EDIT_DESCRIPTION: Text = text!("Edit the description");
pub(crate) const TAB_BLOCKED: Text = text!("The browser has blocked the new tab");
pub(crate) const NOT_COPIED: Text = text!("Not copied");

// Calls. The desktop client has no media, so it needs none of these.
pub(crate) const JOIN_CALL: Text = text!("Join call");
pub(crate) const CURRENT_CALL: Text = text!(context: "noun", "Call");
pub(crate) const ENDED_CALL: Text = text!("Ended call");
pub(crate) const MINIMIZE_CALL: Text = text!("Minimize call");
pub(crate) const EXPAND_CALL: Text = text!("Expand call");
pub(crate) const FULL_SCREEN: Text = text!("Full screen");
pub(crate) const IS_MUTED: Text = text!(context: "microphone", "Muted");
pub(crate) const YOU_ARE_PRESENTING: Text = text!("You are sharing your screen.");
pub(crate) const CALL_DEVICES: Text = text!("Audio and video settings");
pub(crate) const SWITCH_CAMERA: Text = text!("Switch camera");
pub(crate) const MICROPHONE: Text = text!("Microphone");
pub(crate) const CAMERA: Text = text!("Camera");
pub(crate) const SPEAKER: Text = text!("Speaker");
pub(crate) const CALL_CONTINUES: Text = text!("Your call continues.");
pub(crate) const CALL_IS_SILENCED: Text = text!("Sound is off because of a silent alarm.");
pub(crate) const TURN_SOUND_ON: Text = text!("Turn sound on");
pub(crate) const RECORD_AFTER_CALL: Text = text!("You can record a voice message when the call has ended.");

// The test page for calls.
pub(crate) const CALLS_SECTION: Text = text!("Calls");
pub(crate) const TEST_DEVICES: Text = text!("Test microphone and camera");
pub(crate) const TEST_DEVICES_ABOUT: Text = text!("Choose your devices, and check that calls work.");
pub(crate) const TEST_AFTER_CALL: Text = text!("You can run the test when the call has ended.");
pub(crate) const TEST_MICROPHONE: Text = text!("Test microphone");
pub(crate) const STOP_MICROPHONE_TEST: Text = text!("Stop microphone");
pub(crate) const MICROPHONE_TEST_ABOUT: Text = text!("The bar should move when you speak.");
pub(crate) const MICROPHONE_LEVEL: Text = text!("Microphone level");
pub(crate) const TEST_CAMERA: Text = text!("Test camera");
pub(crate) const STOP_CAMERA_TEST: Text = text!("Stop camera");
pub(crate) const CAMERA_TEST_ABOUT: Text = text!("Only you see this picture.");
pub(crate) const TEST_SPEAKER: Text = text!("Test speaker");
pub(crate) const SPEAKER_TEST_ABOUT: Text = text!("You should hear four notes.");
pub(crate) const CALL_CONNECTION: Text = text!("Connection");
pub(crate) const TEST_CONNECTION: Text = text!("Test connection");
pub(crate) const CONNECTION_TEST_ABOUT: Text = text!("This turns the microphone on for a moment. Nobody is called.");
pub(crate) const TESTING_BROWSER: Text = text!("Testing this browser…");
pub(crate) const BROWSER_CONNECTS: Text = text!("This browser can connect calls.");
pub(crate) const BROWSER_CANNOT_CONNECT: Text = text!(
    "This browser could not connect a call. Allow the microphone, and check that no VPN or extension blocks WebRTC."
);
pub(crate) const TESTING_RELAY: Text = text!("Testing the relay…");
pub(crate) const RELAY_WORKS: Text = text!("The relay works. It carries calls that the network would block.");
pub(crate) const NO_RELAY: Text =
    text!("This chat has no relay. Calls work between devices that can reach each other, such as on the same network.");
pub(crate) const RELAY_UNKNOWN: Text = text!("Testing the relay needs a connection to the servers.");
pub(crate) const RELAY_REFUSED: Text = text!("The relay refused the credentials. Tell whoever runs this chat.");
pub(crate) const RELAY_UNREACHABLE: Text =
    text!("The relay could not be reached. Try another network, or tell whoever runs this chat.");
pub(crate) const RELAY_BLOCKED: Text =
    text!("The relay answered, but did not carry the call. Tell whoever runs this chat.");

pub(crate) fn is_presenting(name: &str) -> String {
    tr!("{name} is sharing their screen", name)
}

pub(crate) fn unnamed_device(number: usize) -> String {
    tr!("Device {number}", number)
}

pub(crate) fn expired_certificate(day: &str) -> String {
    tr!(
        "The certificate that this browser last saw expired on {day}. If you stay offline, ask whoever runs the chat to \
         renew it. Your unsent messages are kept.",
        day
    )
}

pub(crate) fn urgent_title(heading: &str, title: &str) -> String {
    format!("{heading} – {title}")
}

pub(crate) fn recording_kept(title: &str) -> String {
    tr!("Recording stopped. Open {title} again to send your voice message.", title)
}

pub(crate) fn skin_tone(tone: &str) -> String {
    tr!("Skin tone: {tone}", tone)
}

/// Explains why a recording has not started. `code` is the message of the error that `recorder.js` has thrown.
pub(crate) fn recording_failure(code: &str) -> String {
    match code {
        "unsupported" => tr!("Voice messages need HTTPS and a current browser."),
        "blocked" => tr!("The microphone is blocked. Allow it in the browser's settings for this site."),
        "missing" => tr!("No microphone was found."),
        "unusable" => tr!("The microphone cannot be used. Another program may have it."),
        from_browser => error(from_browser),
    }
}

/// Translates an error of `files.js` or `player.js` about a file. The browser's own errors are left as they are.
pub(crate) fn script_error(english: &str) -> &str {
    let known = [
        text!(context: "error", "it is empty"),
        text!(context: "error", "the downloaded bytes do not match the file's SHA-256"),
        text!(context: "error", "this picture cannot be shown"),
        text!(context: "error", "this browser cannot play it"),
    ];
    known.into_iter().find(|text| text.0.english == english).map_or(english, |text| text.tr())
}
