//! The sound of an alarm.
//!
//! Many notification servers ignore a notification's sound, and others mute it during do not disturb. So the client
//! writes a sound to a temporary file, and has the system play that.

use std::f32::consts::TAU;
use std::io::{self, Write as _};
use std::sync::mpsc::{self, RecvTimeoutError, SyncSender};
use std::thread;
use std::time::Duration;

use tempfile::TempPath;

use crate::platform;

/// Samples in one second.
const SAMPLE_RATE: u32 = 22_050;

/// Pitches of the sound's tones, in hertz. A sound is played to its end, so it is short enough to stop within a second of
/// an answer or of a silent alarm.
const TONES: [f32; 4] = [960.0, 720.0, 960.0, 720.0];

const TONE_SAMPLES: u32 = SAMPLE_RATE / 5;

/// Samples over which a tone fades in and out. It would click otherwise.
const FADE_SAMPLES: u32 = SAMPLE_RATE / 200;

/// Level of the tones, as a part of the loudest.
const VOLUME: f32 = 0.7;

/// Silence between two sounds, in which the user can read the alarm or hear a screen reader.
const PAUSE: Duration = Duration::from_secs(2);

/// Repeats the sound on a thread of its own until it is dropped.
pub(crate) struct Siren {
    /// Nothing is sent. The thread ends when the channel closes.
    _running: SyncSender<()>,
    /// `None` if the file could not be written.
    _file: Option<TempPath>,
}

impl Siren {
    pub(crate) fn start() -> Self {
        let file = write_sound().ok();
        let path = file.as_ref().map(|file| file.to_path_buf());
        let (running, stopped) = mpsc::sync_channel(0);
        let repeat = move || {
            loop {
                let has_played = path.as_deref().is_some_and(platform::play_sound);
                // Playing also fails if the siren was dropped meanwhile, because that deletes the file.
                if !has_played && stopped.recv_timeout(Duration::ZERO) == Err(RecvTimeoutError::Timeout) {
                    platform::beep();
                }
                if stopped.recv_timeout(PAUSE) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        };
        _ = thread::Builder::new().name("siren".into()).spawn(repeat);
        Self { _running: running, _file: file }
    }
}

fn write_sound() -> io::Result<TempPath> {
    let mut file = tempfile::Builder::new().prefix("samira-alarm-").suffix(".wav").tempfile()?;
    file.write_all(&sound())?;
    Ok(file.into_temp_path())
}

/// The sound as a WAV file, with one channel of 16-bit PCM.
fn sound() -> Vec<u8> {
    const PCM: u16 = 1;
    const CHANNELS: u16 = 1;
    const SAMPLE_BYTES: u16 = 2;

    let mut samples = Vec::new();
    for pitch in TONES {
        for index in 0..TONE_SAMPLES {
            let fade = index.min(TONE_SAMPLES - index).min(FADE_SAMPLES) as f32 / FADE_SAMPLES as f32;
            let wave = (TAU * pitch * index as f32 / SAMPLE_RATE as f32).sin();
            samples.extend(((wave * fade * VOLUME * f32::from(i16::MAX)) as i16).to_le_bytes());
        }
    }

    let mut format = Vec::new();
    format.extend(PCM.to_le_bytes());
    format.extend(CHANNELS.to_le_bytes());
    format.extend(SAMPLE_RATE.to_le_bytes());
    format.extend((SAMPLE_RATE * u32::from(SAMPLE_BYTES)).to_le_bytes());
    format.extend(SAMPLE_BYTES.to_le_bytes());
    format.extend((SAMPLE_BYTES * 8).to_le_bytes());
    chunk(b"RIFF", &[b"WAVE".to_vec(), chunk(b"fmt ", &format), chunk(b"data", &samples)].concat())
}

/// A chunk of a RIFF file.
fn chunk(name: &[u8; 4], content: &[u8]) -> Vec<u8> {
    [&name[..], &(content.len() as u32).to_le_bytes(), content].concat()
}
