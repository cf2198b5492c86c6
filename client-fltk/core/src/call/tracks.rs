//! The user's microphone, camera and screen during a call.

use serde::{Deserialize, Serialize};

use super::media::{CaptureError, MediaCommand, MediaEvent, Source};
use super::output::Outputs;

/// Most people in a call in which cameras can be on. Each sends about 1 Mbit/s of video to every other.
pub const CAMERAS_PARTICIPANTS_MAX: usize = 4;

/// The state of one [`Source`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum TrackState {
    /// It is not captured.
    #[default]
    Off,
    /// The browser is starting it, or is asking for permission.
    Starting,
    /// It is captured and sent.
    On,
}

/// What a participant sends. Each tells the others over the data channel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Sharing {
    /// Whether the microphone is muted or missing.
    pub muted: bool,
    /// Whether the camera is on.
    pub camera: bool,
    /// Whether the screen is shared.
    pub screen: bool,
}

/// Why a source is off although the user wanted it on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrackNotice {
    /// The source could not be started, or was unplugged.
    Failed(Source, CaptureError),
    /// The call has more than [`CAMERAS_PARTICIPANTS_MAX`] people.
    TooManyForCameras,
    /// Somebody else is sharing a screen.
    ScreenIsTaken,
}

/// The state of all sources.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tracks {
    /// The microphone. It stays on while it is muted, so that unmuting is immediate.
    pub microphone: TrackState,
    /// The camera.
    pub camera: TrackState,
    /// The screen.
    pub screen: TrackState,
    /// The latest reason why a source is off. The user's next toggle removes it.
    pub notice: Option<TrackNotice>,
    has_pressed_mute: bool,
}

impl Tracks {
    /// What the others get.
    pub fn sharing(&self) -> Sharing {
        Sharing {
            muted: self.has_pressed_mute || self.microphone != TrackState::On,
            camera: self.camera == TrackState::On,
            screen: self.screen == TrackState::On,
        }
    }

    /// Whether the user has pressed Mute, or has lost the microphone.
    pub fn is_muted(&self) -> bool {
        self.has_pressed_mute || self.microphone == TrackState::Off
    }

    fn state_mut(&mut self, source: Source) -> &mut TrackState {
        match source {
            Source::Microphone => &mut self.microphone,
            Source::Camera => &mut self.camera,
            Source::Screen => &mut self.screen,
        }
    }

    pub(super) fn capture(&mut self, source: Source, out: &mut Outputs) {
        *self.state_mut(source) = TrackState::Starting;
        out.media(MediaCommand::Capture { source });
    }

    /// Turns a source off, and records the reason if it was not off.
    pub(super) fn force_off(&mut self, source: Source, notice: TrackNotice, out: &mut Outputs) {
        if std::mem::take(self.state_mut(source)) != TrackState::Off {
            self.notice = Some(notice);
            out.media(MediaCommand::Release { source });
        }
    }

    /// Carries out a press on the button of a source. `obstacle` is the reason why it cannot be turned on, if there is one.
    pub(super) fn toggle(&mut self, source: Source, obstacle: Option<TrackNotice>, out: &mut Outputs) {
        self.notice = None;
        let is_off = *self.state_mut(source) == TrackState::Off;
        if source == Source::Microphone {
            self.has_pressed_mute = !self.is_muted();
            out.media(MediaCommand::Mute { is_muted: self.has_pressed_mute });
        }
        if is_off && obstacle.is_some() {
            self.notice = obstacle;
        } else if is_off {
            self.capture(source, out);
        } else if source != Source::Microphone {
            *self.state_mut(source) = TrackState::Off;
            out.media(MediaCommand::Release { source });
        }
    }

    /// Handles an event about a source, and ignores any other.
    pub(super) fn handle_event(&mut self, event: &MediaEvent, out: &mut Outputs) {
        match *event {
            // The user has turned it off again while it was starting.
            MediaEvent::Captured { source } if *self.state_mut(source) == TrackState::Off => {
                out.media(MediaCommand::Release { source });
            }
            MediaEvent::Captured { source } => *self.state_mut(source) = TrackState::On,
            // The user has closed the picker or has stopped sharing, and needs no explanation.
            MediaEvent::CaptureFailed { source: Source::Screen, error: CaptureError::Denied }
            | MediaEvent::CaptureEnded { source: Source::Screen } => self.screen = TrackState::Off,
            MediaEvent::CaptureFailed { source, error } => {
                self.force_off(source, TrackNotice::Failed(source, error), out);
            }
            MediaEvent::CaptureEnded { source } => {
                self.force_off(source, TrackNotice::Failed(source, CaptureError::Missing), out);
            }
            _ => {}
        }
    }
}
