//! Strings about calls.
#![expect(missing_docs, reason = "each text describes itself")]

use wire::limits::MEETING_URL_BYTES_MAX;
use wire::v2::call::EndCause;
use wire::v2::meeting::UrlError;

use crate::call::{CaptureError, EndReason, Source, TrackNotice};
use crate::sanitize::isolated;

pub const VOICE_CALL: &str = "Voice call";
pub const VIDEO_CALL: &str = "Video call";
pub const ANSWER_CALL: &str = "Answer";
pub const ANSWER_WITH_VIDEO: &str = "Answer with video";
pub const DECLINE_CALL: &str = "Decline";
pub const HANG_UP: &str = "Hang up";
pub const LEAVE_CALL: &str = "Leave call";
pub const CALL_AGAIN: &str = "Try again";
pub const CALL_BACK: &str = "Call back";
pub const MUTE_MICROPHONE: &str = "Mute";
pub const UNMUTE_MICROPHONE: &str = "Unmute";
pub const CAMERA_ON: &str = "Turn on camera";
pub const CAMERA_OFF: &str = "Turn off camera";
pub const SHARE_SCREEN: &str = "Share screen";
pub const STOP_SHARING: &str = "Stop sharing";

pub const WAITING_FOR_MICROPHONE: &str = "Waiting for your microphone…";
pub const CALL_CALLING: &str = "Calling…";
pub const CALL_RINGING: &str = "Ringing…";
pub const CALL_CONNECTING: &str = "Connecting…";
pub const CALL_RECONNECTING: &str = "Reconnecting…";
pub const NOT_CONNECTED_IN_CALL: &str = "Not connected";
pub const ALONE_IN_CALL: &str = "Nobody else is here yet";
pub const YOU_IN_CALL: &str = "You";
pub const IN_CALL_ELSEWHERE: &str = "You are in this call in another tab or on another device";
pub const CALL_IS_FULL: &str = "This call is full.";
pub const ALREADY_IN_CALL: &str = "You are already in a call. Hang up first.";
pub const CALL_NEEDS_CONNECTION: &str = "Starting a call needs a connection.";

pub const CALL_IN_BROWSER: &str = "Call in your browser";
pub const ANSWER_IN_BROWSER: &str = "Answer in browser";
pub const JOIN_IN_BROWSER: &str = "Join in browser";
pub const CONTINUE_IN_BROWSER: &str = "Continue in your browser";
pub const ANSWER_THERE: &str = "Log in there if you are asked to, and press Answer.";
pub const CALL_THERE: &str = "Log in there if you are asked to, and press the call button in the conversation.";
pub const LINK_NOT_OPENED: &str = "No browser could be opened. Copy the link, and paste it into your browser.";
pub const JOIN_THERE: &str = "Log in there if you are asked to, and press Join call.";
pub const BROWSER_MAY_WARN: &str = "If the browser shows a warning, set it up first.";
pub const SET_UP_BROWSER: &str = "Set up browser";
pub const NO_BROWSER_OPENED: &str = "No browser could be opened";
pub const PASTE_LINK_INTO_BROWSER: &str = "Copy the link, and paste it into a browser.";

pub const STARTED_A_CALL: &str = "Started a call";
pub const OUTGOING_CALL: &str = "Outgoing call";
pub const INCOMING_CALL: &str = "Incoming call";
pub const UNANSWERED_CALL: &str = "Unanswered call";
pub const MISSED_CALL: &str = "Missed call";

pub const START_MEETING: &str = "Start a meeting";
pub const MEETING_NOT_STARTED: &str =
    "The meeting could not be started, because this device could not make up a name for it.";

// The administrators' policy page.
pub const CALLS_HEADING: &str = "Calls and meetings";
pub const ALLOW_CALLS: &str = "Allow calls";
pub const ALLOW_CALLS_ABOUT: &str = "Voice and video calls in the browser, for up to six people.";
pub const CALLS_OFF_WITH_DIRECT_MESSAGES: &str =
    "Calls are off while direct messages are limited, because a call leaves nothing that could be reported.";
pub const DIRECT_MESSAGES_LIMITED: &str = "Direct messages are limited now. This also turns calls off.";
pub const CALLS_STILL_OFF: &str = "Saved. Calls stay off until direct messages are no longer limited.";
pub const CALLS_NEED_UPGRADE: &str = "Calls and meetings can be set up once the servers are upgraded.";
pub const MEETING_URL: &str = "Meeting URL";
pub const MEETING_URL_DETAIL: &str = "For larger meetings at Jitsi or a similar service.";
pub const MEETING_URL_HINT: &str = "https://meet.example.org/{id}";
pub const MEETING_URL_ABOUT: &str = "“Start a meeting” posts this link in a conversation, and opens it. Everybody who has an \
    account can see it. Leave the field empty to remove the button.";
pub const MEETING_ID_ABOUT: &str = "With {id} in the link, each meeting gets a new name that nobody can guess.";

/// The section of the help that only a device with WebRTC shows.
pub const CALL_SHORTCUTS: (&str, &[(&str, &str)]) = (
    "In a call",
    &[
        ("Answer", "Ctrl+Shift+S"),
        ("Decline or hang up", "Ctrl+Shift+H"),
        ("Mute or unmute", "Ctrl+D"),
        ("Turn the camera on or off", "Ctrl+E"),
    ],
);

const INSECURE_PAGE: &str = "Calls need a secure connection, and this page was opened without one. \
    Open it with https://, or ask whoever runs this chat for that address.";

pub fn incoming_call(has_video: bool) -> &'static str {
    if has_video { "Incoming video call" } else { "Incoming voice call" }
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
        [one] => format!("{} is in a call", isolated(one)),
        [one, other] => format!("{} and {} are in a call", isolated(one), isolated(other)),
        [one, others @ ..] => format!("{} and {} others are in a call", isolated(one), others.len()),
    }
}

pub fn cannot_reach_in_call(name: &str) -> String {
    format!("You and {} cannot hear each other, because the network blocks the connection between you.", isolated(name))
}

pub fn blocked_in_call(name: &str) -> String {
    format!("You and {} cannot hear each other, because you have blocked them.", isolated(name))
}

pub fn excluded_in_call(name: &str) -> String {
    format!("You and {} cannot hear each other, because calls between you are not allowed.", isolated(name))
}

/// Says why a source is off.
pub fn track_notice(notice: TrackNotice, cameras_max: usize) -> String {
    match notice {
        TrackNotice::Failed(source, error) => capture_error(source, error).to_owned(),
        TrackNotice::TooManyForCameras => format!("Cameras are off in calls of more than {cameras_max} people."),
        TrackNotice::ScreenIsTaken => "Somebody else is sharing their screen.".to_owned(),
    }
}

/// Says why a source could not be started, and what to do.
pub fn capture_error(source: Source, error: CaptureError) -> &'static str {
    match (source, error) {
        (_, CaptureError::InsecurePage) => INSECURE_PAGE,
        (_, CaptureError::Unsupported) => {
            "This browser cannot make calls. Turn on WebRTC in its settings or extensions, or use another browser."
        }
        (Source::Microphone, CaptureError::Denied) => {
            "Samira is not allowed to use your microphone. Allow it in the site settings beside the address bar."
        }
        (Source::Microphone, CaptureError::Missing) => "No microphone was found. Connect one, and try again.",
        (Source::Microphone, CaptureError::InUse) => {
            "Your microphone could not be started. Close other apps that use it, and try again."
        }
        (Source::Camera, CaptureError::Denied) => {
            "Samira is not allowed to use your camera. Allow it in the site settings beside the address bar."
        }
        (Source::Camera, CaptureError::Missing) => "No camera was found.",
        (Source::Camera, CaptureError::InUse) => {
            "Your camera could not be started. Close other apps that use it, and try again."
        }
        (Source::Screen, _) => "Your screen could not be shared. Check that your system lets the browser record it.",
    }
}

/// Says why a call with the person or in the room called `name` has ended.
pub fn call_ended(reason: &EndReason, name: &str) -> String {
    let name = isolated(name);
    match reason {
        EndReason::HungUp | EndReason::Remote(EndCause::HungUp) => "Call ended".to_owned(),
        EndReason::Remote(EndCause::Declined) => "Call declined".to_owned(),
        EndReason::Remote(EndCause::Unanswered) => MISSED_CALL.to_owned(),
        EndReason::OnAnotherDevice => "Continued on another device".to_owned(),
        EndReason::Unanswered => format!("{name} did not answer."),
        EndReason::Remote(EndCause::Busy) => format!("{name} is in another call."),
        EndReason::Remote(EndCause::MicrophoneDenied) => {
            format!("{name} tried to answer, but their browser is not allowed to use the microphone.")
        }
        EndReason::Remote(EndCause::MicrophoneMissing) => {
            format!("{name} tried to answer, but has no microphone that works.")
        }
        EndReason::Remote(EndCause::InsecurePage) => {
            format!("{name} tried to answer, but has opened Samira without https://, which calls need.")
        }
        EndReason::Microphone(error) => capture_error(Source::Microphone, *error).to_owned(),
        EndReason::NetworkBlocked | EndReason::Remote(EndCause::NetworkBlocked) => format!(
            "The network blocks calls between you and {name}. Try another network, or ask whoever runs this chat about a \
             relay for calls."
        ),
        EndReason::NotConnected | EndReason::Remote(EndCause::Failed) => "The call could not be connected.".to_owned(),
        EndReason::ConnectionLost => format!("The connection to {name} was lost."),
        EndReason::Full => CALL_IS_FULL.to_owned(),
        EndReason::Alone => "You left the call, because you were alone in it or your device was asleep.".to_owned(),
        EndReason::NotAllowed => "This call is no longer allowed, and has ended.".to_owned(),
        EndReason::Refused(text) => text.clone(),
    }
}

/// The message that invites to a meeting.
pub fn join_the_meeting(url: &str) -> String {
    format!("📹 Join the meeting: {url}")
}

/// Says why a text cannot be the meeting URL.
pub fn meeting_url_error(error: UrlError) -> String {
    match error {
        UrlError::TooLong => format!("The link can have at most {MEETING_URL_BYTES_MAX} characters."),
        UrlError::Scheme => "The link must begin with https:// or http://.".to_owned(),
        UrlError::Host => "The link needs the name of a server, without a username in front of it.".to_owned(),
        UrlError::Character => {
            "The link cannot have spaces or special characters other than {id}. Copy it from your browser’s address bar."
                .to_owned()
        }
    }
}
