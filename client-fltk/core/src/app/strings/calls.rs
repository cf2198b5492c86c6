//! Strings about calls.
#![expect(missing_docs, reason = "each text describes itself")]

use wire::v2::call::EndCause;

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

pub const STARTED_A_CALL: &str = "Started a call";
pub const OUTGOING_CALL: &str = "Outgoing call";
pub const INCOMING_CALL: &str = "Incoming call";
pub const UNANSWERED_CALL: &str = "Unanswered call";
pub const MISSED_CALL: &str = "Missed call";

const INSECURE_PAGE: &str = "Calls need a secure connection, and this page was opened without one. \
    Open it with https://, or ask whoever runs this chat for that address.";

pub fn incoming_call(has_video: bool) -> &'static str {
    if has_video { "Incoming video call" } else { "Incoming voice call" }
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
        EndReason::NotAllowed => "This call is no longer allowed, and has ended.".to_owned(),
        EndReason::Refused(text) => text.clone(),
    }
}
