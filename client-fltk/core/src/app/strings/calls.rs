//! Strings about calls.
#![expect(missing_docs, reason = "each text describes itself")]

use i18n::{Text, text, tr, tr_plural};
use wire::limits::MEETING_URL_BYTES_MAX;
use wire::v2::call::{EndCause, MEETING_PREFIX};
use wire::v2::meeting::UrlError;

use super::HelpSection;
use crate::call::{CaptureError, EndReason, Source, TrackNotice};
use crate::sanitize::isolated;

pub const VOICE_CALL: Text = text!("Voice call");
pub const VIDEO_CALL: Text = text!("Video call");
pub const ANSWER_CALL: Text = text!(context: "call", "Answer");
pub const ANSWER_WITH_VIDEO: Text = text!("Answer with video");
pub const DECLINE_CALL: Text = text!(context: "call", "Decline");
pub const HANG_UP: Text = text!("Hang up");
pub const LEAVE_CALL: Text = text!("Leave call");
pub const CALL_AGAIN: Text = text!("Try again");
pub const CALL_BACK: Text = text!("Call back");
/// In the list of conversations, below the name of a room.
pub const CALL_IN_PROGRESS: Text = text!("Call in progress");
pub const MUTE_MICROPHONE: Text = text!(context: "microphone", "Mute");
pub const UNMUTE_MICROPHONE: Text = text!(context: "microphone", "Unmute");
pub const CAMERA_ON: Text = text!("Turn on camera");
pub const CAMERA_OFF: Text = text!("Turn off camera");
pub const SHARE_SCREEN: Text = text!("Share screen");
pub const STOP_SHARING: Text = text!("Stop sharing");

pub const WAITING_FOR_MICROPHONE: Text = text!("Waiting for your microphone…");
pub const CALL_CALLING: Text = text!("Calling…");
pub const CALL_RINGING: Text = text!("Ringing…");
pub const CALL_CONNECTING: Text = text!("Connecting…");
pub const CALL_RECONNECTING: Text = text!("Reconnecting…");
pub const NOT_CONNECTED_IN_CALL: Text = text!("Not connected");
pub const ALONE_IN_CALL: Text = text!("Nobody else is here yet");
pub const YOU_IN_CALL: Text = text!("You");
pub const IN_CALL_ELSEWHERE: Text = text!("You are in this call in another tab or on another device");
pub const CALL_IS_FULL: Text = text!("This call is full.");
pub const ALREADY_IN_CALL: Text = text!("You are already in a call. Hang up first.");
pub const CALL_NEEDS_CONNECTION: Text = text!("Starting a call needs a connection.");

pub const CALL_IN_BROWSER: Text = text!("Call in your browser");
pub const ANSWER_IN_BROWSER: Text = text!("Answer in browser");
pub const JOIN_IN_BROWSER: Text = text!("Join in browser");
pub const CONTINUE_IN_BROWSER: Text = text!("Continue in your browser");
pub const ANSWER_THERE: Text = text!("Log in there if you are asked to, and press Answer.");
pub const CALL_THERE: Text = text!("Log in there if you are asked to, and press the call button in the conversation.");
pub const LINK_NOT_OPENED: Text = text!("No browser could be opened. Copy the link, and paste it into your browser.");
pub const JOIN_THERE: Text = text!("Log in there if you are asked to, and press Join call.");
pub const BROWSER_MAY_WARN: Text = text!("If the browser shows a warning, set it up first.");
pub const SET_UP_BROWSER: Text = text!("Set up browser");
pub const NO_BROWSER_OPENED: Text = text!("No browser could be opened");
pub const PASTE_LINK_INTO_BROWSER: Text = text!("Copy the link, and paste it into a browser.");

pub const STARTED_A_CALL: Text = text!("Started a call");
pub const OUTGOING_CALL: Text = text!("Outgoing call");
pub const INCOMING_CALL: Text = text!("Incoming call");
pub const UNANSWERED_CALL: Text = text!("Unanswered call");
pub const DECLINED_CALL: Text = text!("Declined call");
pub const MISSED_CALL: Text = text!("Missed call");

pub const START_MEETING: Text = text!("Start a meeting");
pub const MEETING_NOT_STARTED: Text =
    text!("The meeting could not be started, because this device could not make up a name for it.");

// The administrators' policy page.
pub const CALLS_HEADING: Text = text!("Calls and meetings");
pub const ALLOW_CALLS: Text = text!("Allow calls");
pub const ALLOW_CALLS_ABOUT: Text = text!("Voice and video calls in the browser, for up to six people.");
pub const CALLS_OFF_WITH_DIRECT_MESSAGES: Text =
    text!("Calls are off while direct messages are limited, because a call leaves nothing that could be reported.");
pub const DIRECT_MESSAGES_LIMITED: Text = text!("Direct messages are limited now. This also turns calls off.");
pub const CALLS_STILL_OFF: Text = text!("Saved. Calls stay off until direct messages are no longer limited.");
pub const MEETING_URL: Text = text!("Meeting URL");
pub const MEETING_URL_DETAIL: Text = text!("For larger meetings at Jitsi or a similar service.");
pub const MEETING_URL_HINT: &str = "https://meet.example.org/{id}";
pub const MEETING_URL_ABOUT: Text = text!(
    "“Start a meeting” posts this link in a conversation, and opens it. Everybody who has an \
    account can see it. Leave the field empty to remove the button."
);
pub const MEETING_ID_ABOUT: Text = text!("With {id} in the link, each meeting gets a new name that nobody can guess.");

/// The section of the help that only a device with WebRTC shows.
pub const CALL_SHORTCUTS: HelpSection = HelpSection {
    title: text!("In a call"),
    items: &[
        (ANSWER_CALL, text!("Ctrl+Shift+S")),
        (text!("Decline or hang up"), text!("Ctrl+Shift+H")),
        (text!("Mute or unmute"), text!("Ctrl+D")),
        (text!("Turn the camera on or off"), text!("Ctrl+E")),
    ],
};

const INSECURE_PAGE: Text = text!(
    "Calls need a secure connection, and this page was opened without one. \
    Open it with https://, or ask whoever runs this chat for that address."
);

pub fn incoming_call(has_video: bool) -> &'static str {
    if has_video { text!("Incoming video call") } else { text!("Incoming voice call") }.tr()
}

/// A call in the list of conversations, in a quote or in a notification, where there is no icon.
pub fn call_excerpt(description: &str) -> String {
    format!("📞 {description}")
}

/// Formats the duration of a call: `0:07`, `12:05`, `1:02:03`.
pub fn call_duration(seconds: u64) -> String {
    match seconds / 3600 {
        0 => format!("{}:{:02}", seconds / 60, seconds % 60),
        hours => format!("{hours}:{:02}:{:02}", seconds / 60 % 60, seconds % 60),
    }
}

/// Says who is in the call of a room.
pub fn in_call(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [one] => tr!("{name} is in a call", name = isolated(one)),
        [one, other] => tr!("{name} and {other} are in a call", name = isolated(one), other = isolated(other)),
        [one, others @ ..] => tr_plural!(
            others.len() as u64,
            "{name} and {count} other are in a call",
            "{name} and {count} others are in a call",
            name = isolated(one)
        ),
    }
}

pub fn cannot_reach_in_call(name: &str) -> String {
    tr!(
        "You and {name} cannot hear each other, because the network blocks the connection between you.",
        name = isolated(name)
    )
}

pub fn blocked_in_call(name: &str) -> String {
    tr!("You and {name} cannot hear each other, because you have blocked them.", name = isolated(name))
}

pub fn excluded_in_call(name: &str) -> String {
    tr!("You and {name} cannot hear each other, because calls between you are not allowed.", name = isolated(name))
}

/// Says why a source is off.
pub fn track_notice(notice: TrackNotice, cameras_max: usize) -> String {
    match notice {
        TrackNotice::Failed(source, error) => capture_error(source, error).to_owned(),
        TrackNotice::TooManyForCameras => tr_plural!(
            cameras_max as u64,
            "Cameras are off in calls of more than {count} person.",
            "Cameras are off in calls of more than {count} people."
        ),
        TrackNotice::ScreenIsTaken => tr!("Somebody else is sharing their screen."),
    }
}

/// Says why a source could not be started, and what to do.
pub fn capture_error(source: Source, error: CaptureError) -> &'static str {
    let text = match (source, error) {
        (_, CaptureError::InsecurePage) => INSECURE_PAGE,
        (_, CaptureError::Unsupported) => {
            text!(
                "This browser cannot make calls. Turn on WebRTC in its settings or extensions, or use another browser."
            )
        }
        (Source::Microphone, CaptureError::Denied) => {
            text!("Samira is not allowed to use your microphone. Allow it in the site settings beside the address bar.")
        }
        (Source::Microphone, CaptureError::Missing) => text!("No microphone was found. Connect one, and try again."),
        (Source::Microphone, CaptureError::InUse) => {
            text!("Your microphone could not be started. Close other apps that use it, and try again.")
        }
        (Source::Camera, CaptureError::Denied) => {
            text!("Samira is not allowed to use your camera. Allow it in the site settings beside the address bar.")
        }
        (Source::Camera, CaptureError::Missing) => text!("No camera was found."),
        (Source::Camera, CaptureError::InUse) => {
            text!("Your camera could not be started. Close other apps that use it, and try again.")
        }
        (Source::Screen, _) => {
            text!("Your screen could not be shared. Check that your system lets the browser record it.")
        }
    };
    text.tr()
}

/// Says why a call with the person or in the room called `name` has ended.
pub fn call_ended(reason: &EndReason, name: &str) -> String {
    let name = isolated(name);
    match reason {
        EndReason::HungUp | EndReason::Remote(EndCause::HungUp) => tr!("Call ended"),
        EndReason::Remote(EndCause::Declined) => tr!("Call declined"),
        EndReason::Remote(EndCause::Unanswered) => MISSED_CALL.to_string(),
        EndReason::OnAnotherDevice => tr!("Continued on another device"),
        EndReason::Unanswered => tr!("{name} did not answer.", name),
        EndReason::Remote(EndCause::Busy) => tr!("{name} is in another call.", name),
        EndReason::Remote(EndCause::MicrophoneDenied) => {
            tr!("{name} tried to answer, but their browser is not allowed to use the microphone.", name)
        }
        EndReason::Remote(EndCause::MicrophoneMissing) => {
            tr!("{name} tried to answer, but has no microphone that works.", name)
        }
        EndReason::Remote(EndCause::InsecurePage) => {
            tr!("{name} tried to answer, but has opened Samira without https://, which calls need.", name)
        }
        EndReason::Microphone(error) => capture_error(Source::Microphone, *error).to_owned(),
        EndReason::NetworkBlocked | EndReason::Remote(EndCause::NetworkBlocked) => tr!(
            "The network blocks calls between you and {name}. Try another network, or ask whoever runs this chat about a \
             relay for calls.",
            name
        ),
        EndReason::NotConnected | EndReason::Remote(EndCause::Failed) => tr!("The call could not be connected."),
        EndReason::ConnectionLost => tr!("The connection to {name} was lost.", name),
        EndReason::Full => CALL_IS_FULL.to_string(),
        EndReason::Alone => tr!("You left the call, because you were alone in it or your device was asleep."),
        EndReason::NotAllowed => tr!("This call is no longer allowed, and has ended."),
        EndReason::Refused(text) => text.clone(),
    }
}

/// The message that invites to a meeting. It is not translated, because its readers may have other languages.
pub fn join_the_meeting(url: &str) -> String {
    format!("{MEETING_PREFIX}{url}")
}

/// Says why a text cannot be the meeting URL.
pub fn meeting_url_error(error: UrlError) -> String {
    match error {
        UrlError::TooLong => tr_plural!(
            MEETING_URL_BYTES_MAX as u64,
            "The link can have at most {count} character.",
            "The link can have at most {count} characters."
        ),
        UrlError::Scheme => tr!("The link must begin with https:// or http://."),
        UrlError::Host => tr!("The link needs the name of a server, without a username in front of it."),
        UrlError::Character => {
            tr!(
                "The link cannot have spaces or special characters other than {id}. Copy it from your browser’s address bar.",
                id = "{id}"
            )
        }
    }
}
