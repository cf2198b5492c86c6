//! The window's settings, which are stored in `window.json` in the profile directory. If that file is damaged, the
//! defaults apply. So they do if a newer release has written it, and then nothing is saved.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use auto_launch::{AutoLaunch, AutoLaunchBuilder, WindowsEnableMode};
use client_core::emoji::SkinTone;
use serde::{Deserialize, Serialize};
use serde_json::Value;

const FILE: &str = "window.json";

/// Format version of the file. Releases 0.1.0 and 0.2.0 wrote the same keys, without `format`.
const FORMAT: u64 = 1;

/// The text sizes that the user can choose, in percent.
const ZOOMS: [u32; 10] = [70, 80, 90, 100, 110, 125, 150, 175, 200, 250];

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Preferences {
    /// The window's left edge, top edge, width and height in physical pixels, when it is not maximized.
    pub(crate) frame: Option<[i16; 4]>,
    pub(crate) is_maximized: bool,
    zoom: Option<u32>,
    /// The id of the logged-in user and of the conversation that was open last.
    pub(crate) open: Option<(u64, u64)>,
    /// The [index](SkinTone::index) of the skin tone that the emoji picker offers.
    skin_tone: usize,
    /// The [name](client_core::app::LanguageChoice::name) of the language, once the user has chosen one.
    pub(crate) language: Option<String>,
    /// Whether closing the window leaves the program in the tray.
    pub(crate) keeps_running: bool,
    /// Whether the user has turned the spelling check off.
    pub(crate) ignores_spelling: bool,
    /// The words that the user has added to the dictionary.
    pub(crate) own_words: Vec<String>,
    /// Whether the program starts at login. This is read from the system's autostart entry, and is not stored in the
    /// file.
    #[serde(skip)]
    pub(crate) starts_at_login: bool,
    /// The value of `--scale`, in percent. It overrides the stored text size until the user chooses another.
    #[serde(skip)]
    zoom_flag: Option<u32>,
    #[serde(skip)]
    profile: PathBuf,
    /// Whether the file has a newer format, and must be left as it is.
    #[serde(skip)]
    pub(crate) is_file_newer: bool,
}

impl Preferences {
    pub(crate) fn load(profile: &Path, scale: Option<f32>) -> Self {
        let json: Value = serde_json::from_slice(&fs::read(profile.join(FILE)).unwrap_or_default()).unwrap_or_default();
        let is_file_newer = json["format"].as_u64().is_some_and(|found| found > FORMAT);
        let saved = if is_file_newer { Self::default() } else { Self::deserialize(json).unwrap_or_default() };
        let starts_at_login = autostart(profile).and_then(|entry| entry.is_enabled()).unwrap_or(false);
        Self {
            starts_at_login,
            zoom_flag: scale.map(|scale| (scale * 100.0).round() as u32),
            profile: profile.to_owned(),
            is_file_newer,
            ..saved
        }
    }

    pub(crate) fn save(&self) -> io::Result<()> {
        if self.is_file_newer {
            return Ok(());
        }
        let mut json = serde_json::to_value(self)?;
        json["format"] = FORMAT.into();
        fs::write(self.profile.join(FILE), json.to_string())
    }

    /// The current text size, as a percentage of the system's size.
    pub(crate) fn zoom(&self) -> u32 {
        self.zoom_flag.or(self.zoom.filter(|zoom| ZOOMS.contains(zoom))).unwrap_or(100)
    }

    /// Selects the next larger text size if `by` is positive, the next smaller one if it is negative, and 100 % if it
    /// is 0.
    pub(crate) fn step_zoom(&mut self, by: i32) {
        let next = match by {
            0 => Some(100),
            1.. => ZOOMS.into_iter().find(|&zoom| zoom > self.zoom()),
            _ => ZOOMS.into_iter().rfind(|&zoom| zoom < self.zoom()),
        };
        if next.is_some() {
            self.zoom = next;
            self.zoom_flag = None;
        }
    }

    pub(crate) fn skin_tone(&self) -> SkinTone {
        SkinTone::from_index(self.skin_tone)
    }

    pub(crate) fn set_skin_tone(&mut self, tone: SkinTone) {
        self.skin_tone = tone.index();
    }

    pub(crate) fn toggle_start_at_login(&mut self) -> auto_launch::Result<()> {
        let entry = autostart(&self.profile)?;
        if self.starts_at_login { entry.disable() } else { entry.enable() }?;
        self.starts_at_login ^= true;
        Ok(())
    }
}

/// Returns the system's autostart entry for this profile, which may be enabled or not.
fn autostart(profile: &Path) -> auto_launch::Result<AutoLaunch> {
    let program = env::current_exe()?;
    let directory: PathBuf = std::path::absolute(profile)?.components().collect();
    AutoLaunchBuilder::new()
        .set_app_name(&format!("Samira-{}", profile.file_name().unwrap_or_default().display()))
        .set_app_path(&program.to_string_lossy())
        .set_args(&["--background", "--data-dir", &directory.to_string_lossy()])
        .set_windows_enable_mode(WindowsEnableMode::CurrentUser)
        .build()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load_and_save(json: &str) -> (Preferences, String) {
        let profile = tempfile::tempdir().unwrap();
        fs::write(profile.path().join(FILE), json).unwrap();
        let preferences = Preferences::load(profile.path(), None);
        preferences.save().unwrap();
        (preferences, fs::read_to_string(profile.path().join(FILE)).unwrap())
    }

    #[test]
    fn file_of_0_2_0_keeps_every_setting() {
        let old = r#"{"frame":[1,2,800,600],"is_maximized":true,"zoom":125,"open":[3,4],"skin_tone":2,"language":"de",
            "keeps_running":true}"#;
        let mut expected: Value = old.parse().unwrap();
        expected["format"] = FORMAT.into();
        let saved: Value = load_and_save(old).1.parse().unwrap();
        assert!(expected.as_object().unwrap().iter().all(|(key, value)| saved[key] == *value), "{saved}");
    }

    #[test]
    fn file_of_a_newer_release_is_neither_used_nor_changed() {
        let newer = format!(r#"{{"format": {}, "zoom": 125}}"#, FORMAT + 1);
        let (preferences, saved) = load_and_save(&newer);
        assert_eq!((preferences.is_file_newer, preferences.zoom(), saved), (true, 100, newer));
    }
}
