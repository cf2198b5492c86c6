//! The sounds of an alarm and of an incoming call.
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

/// Samples over which a tone fades in and out. It would click otherwise.
const FADE_SAMPLES: u32 = SAMPLE_RATE / 200;

/// Silence between two sounds, in which the user can read the banner or hear a screen reader.
const PAUSE: Duration = Duration::from_secs(2);

/// A sound that is repeated. Each is played to its end, so it is short enough to stop within a second of an answer or of
/// a silent alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sound {
    Siren,
    Ringtone,
}

impl Sound {
    fn name(self) -> &'static str {
        match self {
            Self::Siren => "siren",
            Self::Ringtone => "ringtone",
        }
    }

    /// The samples, from -1 to 1.
    fn samples(self) -> Vec<f32> {
        match self {
            Self::Siren => siren(),
            Self::Ringtone => ringtone(),
        }
    }
}

/// Repeats a sound on a thread of its own until it is dropped.
pub(crate) struct Player {
    pub(crate) sound: Sound,
    /// Nothing is sent. The thread ends when the channel closes.
    _running: SyncSender<()>,
    /// `None` if the file could not be written.
    _file: Option<TempPath>,
}

impl Player {
    pub(crate) fn start(sound: Sound) -> Self {
        let file = write_file(sound).ok();
        let path = file.as_ref().map(|file| file.to_path_buf());
        let (running, stopped) = mpsc::sync_channel(0);
        let repeat = move || {
            loop {
                let has_played = path.as_deref().is_some_and(platform::play_sound);
                // Playing also fails if the player was dropped meanwhile, because that deletes the file.
                if !has_played && stopped.recv_timeout(Duration::ZERO) == Err(RecvTimeoutError::Timeout) {
                    platform::beep();
                }
                if stopped.recv_timeout(PAUSE) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        };
        _ = thread::Builder::new().name(sound.name().into()).spawn(repeat);
        Self { sound, _running: running, _file: file }
    }
}

/// Two loud tones that alternate.
fn siren() -> Vec<f32> {
    const PITCHES_HZ: [f32; 4] = [960.0, 720.0, 960.0, 720.0];
    const TONE_SAMPLES: u32 = SAMPLE_RATE / 5;
    const VOLUME: f32 = 0.7;

    let tones = PITCHES_HZ.into_iter().flat_map(|pitch_hz| tone(pitch_hz, TONE_SAMPLES));
    tones.map(|sample| sample * VOLUME).collect()
}

/// The rising notes of a major chord, each of which decays like that of a marimba.
fn ringtone() -> Vec<f32> {
    /// C5, E5, G5 and C6.
    const PITCHES_HZ: [f32; 4] = [523.25, 659.26, 783.99, 1046.5];
    /// Samples from the beginning of one note to that of the next.
    const STEP_SAMPLES: u32 = SAMPLE_RATE / 8;
    /// Samples in which a note falls to 1/e of its level.
    const DECAY_SAMPLES: u32 = SAMPLE_RATE / 6;
    const VOLUME: f32 = 0.3;

    let mut samples = vec![0.0; SAMPLE_RATE as usize];
    for (pitch_hz, step) in PITCHES_HZ.into_iter().zip(0..) {
        let start = step * STEP_SAMPLES;
        for (age, sample) in tone(pitch_hz, SAMPLE_RATE - start).enumerate() {
            let level = (-(age as f32) / DECAY_SAMPLES as f32).exp();
            samples[start as usize + age] += sample * level * VOLUME;
        }
    }
    samples
}

/// A sine wave of `length` samples that fades in and out.
fn tone(pitch_hz: f32, length: u32) -> impl Iterator<Item = f32> {
    (0..length).map(move |index| {
        let fade = index.min(length - index).min(FADE_SAMPLES) as f32 / FADE_SAMPLES as f32;
        fade * (TAU * pitch_hz * index as f32 / SAMPLE_RATE as f32).sin()
    })
}

fn write_file(sound: Sound) -> io::Result<TempPath> {
    let prefix = format!("samira-{}-", sound.name());
    let mut file = tempfile::Builder::new().prefix(&prefix).suffix(".wav").tempfile()?;
    file.write_all(&wav(&sound.samples()))?;
    Ok(file.into_temp_path())
}

/// Encodes samples as a WAV file, with one channel of 16-bit PCM.
fn wav(samples: &[f32]) -> Vec<u8> {
    const PCM: u16 = 1;
    const CHANNELS: u16 = 1;
    const SAMPLE_BYTES: u16 = 2;

    let data = Vec::from_iter(samples.iter().flat_map(|sample| ((sample * f32::from(i16::MAX)) as i16).to_le_bytes()));

    let mut format = Vec::new();
    format.extend(PCM.to_le_bytes());
    format.extend(CHANNELS.to_le_bytes());
    format.extend(SAMPLE_RATE.to_le_bytes());
    format.extend((SAMPLE_RATE * u32::from(SAMPLE_BYTES)).to_le_bytes());
    format.extend(SAMPLE_BYTES.to_le_bytes());
    format.extend((SAMPLE_BYTES * 8).to_le_bytes());
    chunk(b"RIFF", &[b"WAVE".to_vec(), chunk(b"fmt ", &format), chunk(b"data", &data)].concat())
}

/// A chunk of a RIFF file.
fn chunk(name: &[u8; 4], content: &[u8]) -> Vec<u8> {
    [&name[..], &(content.len() as u32).to_le_bytes(), content].concat()
}
