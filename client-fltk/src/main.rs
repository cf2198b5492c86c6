//! Desktop client for a Samira cluster.
//!
//! [`client_core::app`] has the state and its logic, `look` the colours, shapes and text layout, and `view` the
//! widgets. This file parses the command line, and `program` runs the event loop. `frames` measures how long a turn of
//! that loop takes, and `transfers` does the slow work for attachments.
//!
//! The modules `instance`, `tray`, `notify`, `sound`, `discovery` and `preferences` integrate the client with the
//! desktop. Other threads send their results to the event loop through `signal`. `platform` has the code that differs
//! between operating systems. `language` and `region` set up the translation, and `strings` has the texts.
#![windows_subsystem = "windows"]

mod argument;
mod discovery;
mod frames;
mod instance;
mod language;
mod look;
mod notification;
mod notify;
mod platform;
mod preferences;
mod program;
mod region;
mod signal;
mod sound;
mod spelling;
mod strings;
mod transfers;
mod tray;
mod view;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{CommandFactory as _, FromArgMatches as _, Parser};
use client_native::net::driver::Settings;
use client_native::options::Options;

use argument::LinkArgument;
use frames::Frames;
use preferences::Preferences;
use program::Program;

/// Desktop client for a Samira cluster
#[derive(Debug, Parser)]
#[command(name = "client-fltk", version)]
struct Cli {
    /// Link to a conversation or a message, or else an invitation, reset link or client link, which overrides --connect
    link: Option<LinkArgument>,
    #[command(flatten)]
    options: Options,
    /// Text size for this start, such as 1.5. Settings has it too
    #[arg(long, value_name = "F", value_parser = scale)]
    scale: Option<f32>,
    /// Start in the tray, if "Keep running when closed" is on
    #[arg(long)]
    background: bool,
    /// Measure frame times, and write them to this file on exit
    #[arg(long, hide = true, value_name = "FILE")]
    frames: Option<PathBuf>,
}

/// The value of `--scale` is not a number in the allowed range.
#[derive(Debug, thiserror::Error)]
#[error("expected a number from 0.5 to 5")]
struct InvalidScale;

fn scale(text: &str) -> Result<f32, InvalidScale> {
    match text.parse::<f32>() {
        Ok(scale) if (0.5..=5.0).contains(&scale) => Ok(scale),
        _ => Err(InvalidScale),
    }
}

fn main() -> ExitCode {
    client_native::platform::disable_core_dumps();
    // The default hook prints the panic's message, which can quote the text of a chat message.
    std::panic::set_hook(Box::new(|panic| {
        if let Some(location) = panic.location() {
            eprintln!("error: panicked at {location}");
        }
    }));
    platform::init_process();
    let matches = command_line::variables::ignore_empty(Cli::command()).get_matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    let (link, place) = match cli.link {
        Some(LinkArgument::Cluster(link)) => (Some(link), None),
        other => (None, other),
    };
    let settings = match cli.options.into_settings() {
        Ok(settings) => {
            Settings { shares_profile: true, may_replace_pin: link.is_none(), link: link.or(settings.link), ..settings }
        }
        Err(error) => {
            eprintln!("error: {error}");
            return ExitCode::from(2);
        }
    };
    let frames = if cli.frames.is_some() { Frames::measured() } else { Frames::default() };
    let profile = settings.directory.clone().expect("the options name a directory");
    // `Ok(None)` means that another instance has this profile open and was asked to show its window. An error is
    // ignored here, because the driver will report what is wrong with the profile.
    let lock =
        instance::claim(&profile, place.clone().or_else(|| settings.link.clone().map(LinkArgument::Cluster)).as_ref());
    if let Ok(None) = lock {
        return ExitCode::SUCCESS;
    }
    let preferences = Preferences::load(&profile, cli.scale);
    if preferences.is_file_newer {
        eprintln!(
            "warning: a newer version of Samira has written the window's settings, so they are not used or saved"
        );
    }
    let languages = language::install(&profile, preferences.language.as_deref());
    if place.is_some() {
        signal::send(signal::Signal::Raise(place));
    }
    let is_hidden = cli.background && preferences.keeps_running;
    Program::new(settings, profile, preferences, languages, frames.clone()).run(is_hidden);
    if let (Some(path), Some(report)) = (cli.frames, frames.report())
        && let Err(error) = std::fs::write(&path, report)
    {
        eprintln!("error: cannot write {}: {error}", path.display());
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}
