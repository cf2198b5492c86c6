//! Desktop client for a Samira cluster.
//!
//! [`client_core::app`] has the state and its logic, `look` the colours, shapes and text layout, and `view` the
//! widgets. This file parses the command line and runs the event loop: driver events and user actions become messages,
//! messages update the state and return commands, and then the views are synced. `frames` measures how
//! long that takes. `transfers` does the slow work for attachments.
#![forbid(unsafe_code)]

mod frames;
mod look;
mod notify;
mod system_theme;
mod transfers;
mod view;

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, VecDeque};
use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::Once;
use std::time::Duration;

use clap::Parser;
use client_core::app::notifications::Preferences;
use client_core::app::{App, Cmd, Msg, Purpose, Theme, files, update};
use client_core::command::{Event, Failure, Ticket};
use client_core::link::Link;
use client_native::env::Clock;
use client_native::net::driver::{Driver, SendError, Settings, StartError};
use client_native::options::Options;
use fltk::prelude::*;

use frames::Frames;
use transfers::Transfers;
use view::Ui;
use view::shell::Shell;

/// Desktop client for a Samira cluster
#[derive(Debug, Parser)]
#[command(name = "client-fltk", version)]
struct Cli {
    /// Invitation, password reset link or client link to open. Overrides --connect
    link: Option<Link>,
    #[command(flatten)]
    options: Options,
    /// UI scale factor, such as 1.0 or 2.0. Ctrl+plus and Ctrl+minus change it
    #[arg(long, value_name = "F", value_parser = scale)]
    scale: Option<f32>,
    /// Measure frame times, and write them to this file on exit
    #[arg(long, hide = true, value_name = "FILE")]
    frames: Option<PathBuf>,
}

fn scale(text: &str) -> Result<f32, String> {
    match text.parse::<f32>() {
        Ok(scale) if (0.5..=5.0).contains(&scale) => Ok(scale),
        _ => Err("expected a number from 0.5 to 5".to_owned()),
    }
}

fn main() -> ExitCode {
    client_native::platform::disable_core_dumps();
    // The default hook prints the panic's message, which can quote the text of a chat message.
    std::panic::set_hook(Box::new(|panic| panic.location().iter().for_each(|at| eprintln!("error: panicked at {at}"))));
    let cli = Cli::parse();
    let settings = match cli.options.into_settings() {
        Ok(settings) => Settings { shares_profile: true, link: cli.link.or(settings.link), ..settings },
        Err(error) => {
            eprintln!("error: {error}");
            return ExitCode::from(2);
        }
    };
    let frames = if cli.frames.is_some() { Frames::measured() } else { Frames::default() };
    let mut program = Program::new(settings, frames.clone());
    program.connect();
    if let Some(scale) = cli.scale {
        program.set_scale(scale);
    }
    program.run();
    if let (Some(path), Some(report)) = (cli.frames, frames.report())
        && let Err(error) = std::fs::write(&path, report)
    {
        eprintln!("error: cannot write {}: {error}", path.display());
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Longest wait for a new driver's first event. Its thread sends that before it touches the disk or the network.
const MODEL_TIMEOUT: Duration = Duration::from_secs(5);

/// Files of the settings that belong to this device.
const THEME: &str = "colours";
const NOTIFICATIONS: &str = "notifications";

/// Events that one turn takes. The window is drawn before more are taken.
const EVENTS_PER_TURN: usize = 64;

/// Rounds in one turn in which views may ask for missing data. Each request is then under way, so few are needed.
const ROUNDS_MAX: usize = 8;

/// Window, state and driver, with the loop that connects them.
struct Program {
    fltk: fltk::app::App,
    app: Rc<RefCell<App>>,
    posted: Rc<RefCell<VecDeque<Msg>>>,
    shell: Shell,
    settings: Settings,
    driver: Option<Driver>,
    /// Link with which the driver has started, without its code.
    last_link: Option<Link>,
    purposes: HashMap<Ticket, Purpose>,
    /// Commands for the views, which run at the end of this turn.
    for_views: Vec<Cmd>,
    clock: Clock,
    /// Time of the next [`Msg::Tick`], in Unix milliseconds, and its timer; `None` once the timer has fired.
    tick_at: Rc<Cell<Option<(u64, fltk::app::TimeoutHandle)>>>,
    frames: Frames,
    notifier: notify::Notifier,
    transfers: Transfers,
}

impl Program {
    fn new(settings: Settings, frames: Frames) -> Self {
        let fltk = fltk::app::App::default();
        let app = Rc::new(RefCell::new(App::default()));
        let posted = Rc::new(RefCell::new(VecDeque::new()));
        let transfers = Transfers::new(settings.directory.as_deref(), fltk::app::awake);
        let ui = Ui::new(Rc::clone(&app), Rc::clone(&posted), transfers.reporter.clone());
        let shell = Shell::new(&ui, "Samira", frames.clone());
        let (driver, purposes, clock) = (None, HashMap::new(), Clock::start());
        let (for_views, tick_at) = (Vec::new(), Rc::default());
        let program = Self {
            fltk,
            app,
            posted,
            shell,
            settings,
            driver,
            last_link: None,
            purposes,
            for_views,
            clock,
            tick_at,
            frames,
            notifier: notify::Notifier::new(fltk::app::awake),
            transfers,
        };
        let saved = |name| std::fs::read_to_string(program.setting_path(name)?).ok();
        program.app.borrow_mut().settings.notifications =
            Preferences::from_words(&saved(NOTIFICATIONS).unwrap_or_default());
        if let Some(kept) = saved(THEME) {
            program.app.borrow_mut().settings.theme = Theme::named(&kept);
        }
        let named = program.settings.link.as_ref().and_then(|link| link.addresses.first());
        if let Some(address) = named {
            program.app.borrow_mut().wanted = address.to_string();
        }
        program
    }

    fn set_scale(&mut self, scale: f32) {
        for screen in 0..fltk::app::screen_count() {
            fltk::app::set_screen_scale(screen, scale);
        }
    }

    /// Path of the file in the profile's directory that holds a setting of this device.
    fn setting_path(&self, name: &str) -> Option<PathBuf> {
        self.settings.directory.as_ref().map(|directory| directory.join(name))
    }

    /// Starts the driver with the present settings.
    fn connect(&mut self) {
        // Only one driver can use the profile, so the old one ends first.
        let had_driver = self.driver.take().is_some();
        self.purposes.clear();
        let why = match Driver::start(self.settings.clone(), fltk::app::awake) {
            Ok(driver) => {
                // A window that appeared before the model would show the wrong page, and drop the first keys.
                let model = driver.wait_event(MODEL_TIMEOUT);
                self.driver = Some(driver);
                self.last_link = self.settings.link.take();
                let code = self.last_link.as_mut().and_then(|link| link.code.take());
                if let Some(model) = model {
                    self.event(model);
                }
                if let Some(code) = code {
                    self.handle(Msg::Code(code));
                }
                return;
            }
            Err(StartError::NoLink) => String::new(),
            // After a bad link, the user can go on with the previous cluster.
            Err(error) if self.settings.link.is_some() && (had_driver || matches!(error, StartError::ForeignLink)) => {
                self.settings.link = self.last_link.take();
                self.connect();
                if had_driver {
                    self.handle(Msg::ChangeServer);
                }
                return self.handle(Msg::LinkRefused(error.to_string()));
            }
            Err(error) => error.to_string(),
        };
        self.posted.borrow_mut().push_back(Msg::NotStarted(why));
    }

    fn run(mut self) {
        self.turn();
        let (fltk, ui, frames) = (self.fltk, self.shell.ui.clone(), self.frames.clone());
        let program = Rc::new(RefCell::new(self));
        let weak = Rc::downgrade(&program);
        // A dialog handles events during a turn, which is then not begun again.
        ui.on_flush(move || _ = weak.upgrade().map(|program| program.try_borrow_mut().map(|mut it| it.turn())));
        // FLTK handles events and drawing itself. Only the turn that follows is measured here.
        while fltk.wait() {
            let mut program = program.borrow_mut();
            frames.measure(frames::TURN, || program.turn());
            program.shell.update_accessibility();
        }
        // Takes actions from the moment before the window was closed.
        program.borrow_mut().take_posted();
        program.borrow_mut().handle(Msg::Left);
    }

    /// Handles everything that has happened, and updates the window once.
    fn turn(&mut self) {
        let mut changed = false;
        for _ in 0..EVENTS_PER_TURN {
            let Some(event) = self.driver.as_ref().and_then(Driver::try_event) else { break };
            changed = true;
            self.event(event);
        }
        if changed {
            // There may be more events than one turn takes.
            fltk::app::awake();
        }
        // A notification may outlive its conversation.
        if let Some(id) = self.notifier.poll_click().filter(|id| self.app.borrow().model.conversations.contains_key(id))
        {
            self.posted.borrow_mut().push_back(Msg::Open(id));
            self.shell.window().clone().show();
        }
        if self.app.borrow().settings.theme == Theme::System {
            static WATCH: Once = Once::new();
            let reporter = self.transfers.reporter.clone();
            WATCH.call_once(|| {
                _ = std::thread::spawn(move || system_theme::watch(|theme| reporter.post(Msg::SystemTheme(theme))))
            });
        }
        if self.app.borrow().page() != client_core::app::Page::Main {
            self.transfers.forget();
        }
        self.posted
            .borrow_mut()
            .extend(look::avatars::take_missing().into_iter().map(|id| files::Input::NeedAvatar(id).into()));
        changed |= self.take_posted();
        if !changed && self.shell.window().shown() {
            return;
        }
        let has_focus = fltk::app::focus().is_some();
        if self.app.borrow().has_focus != has_focus {
            self.handle(Msg::Focus(has_focus));
        }
        let for_views = std::mem::take(&mut self.for_views);
        if !for_views.is_empty() {
            // The views for these commands must exist first.
            self.shell.sync();
            for_views.iter().for_each(|cmd| self.shell.run(cmd));
        }
        for _ in 0..ROUNDS_MAX {
            let wants = self.shell.sync();
            if wants.is_empty() {
                break;
            }
            let before = self.purposes.len();
            wants.into_iter().for_each(|msg| self.handle(msg));
            if self.purposes.len() == before {
                break;
            }
        }
        // A view may have posted while it ran a command.
        if !self.posted.borrow().is_empty() {
            fltk::app::awake();
        }
        self.set_tick();
    }

    /// Handles the messages that views and transfers have posted. Returns whether there were any.
    fn take_posted(&mut self) -> bool {
        let mut any = false;
        loop {
            let msg = self.posted.borrow_mut().pop_front();
            let Some(msg) = msg.or_else(|| self.transfers.poll(&mut self.shell.ui.images())) else { return any };
            any = true;
            self.handle(msg);
        }
    }

    fn event(&mut self, event: Event) {
        match event {
            Event::Model(model) => self.handle(Msg::Started(model)),
            Event::Changed(deltas) => self.handle(Msg::Changed(deltas)),
            Event::Answer { ticket, outcome } => {
                if let Some(purpose) = self.purposes.remove(&ticket) {
                    self.handle(Msg::Answered(purpose, outcome));
                }
            }
            Event::Queued { .. } => {}
            Event::Broken(why) => self.handle(Msg::Broken(why)),
        }
    }

    fn handle(&mut self, msg: Msg) {
        let now_ms = self.clock.unix_ms();
        let cmds = update(&mut self.app.borrow_mut(), msg, now_ms);
        for cmd in cmds {
            match cmd {
                Cmd::Ask(command, purpose) => match self.driver.as_ref().map(|driver| driver.send(command)) {
                    Some(Ok(ticket)) => _ = self.purposes.insert(ticket, purpose),
                    Some(Err(error @ SendError::Busy)) => {
                        let failure = Failure::Busy(error.to_string());
                        self.posted.borrow_mut().push_back(Msg::Answered(purpose, Err(failure)));
                    }
                    // The driver has reported why it ended, or there never was one.
                    Some(Err(SendError::Ended)) | None => {}
                },
                Cmd::Connect(text) => match text.parse::<Link>() {
                    Ok(link) => {
                        self.settings.link = Some(link);
                        self.connect();
                    }
                    Err(error) => self.posted.borrow_mut().push_back(Msg::LinkRefused(error.to_string())),
                },
                Cmd::NewSecret(action) => {
                    self.handle(Msg::Generated(
                        action,
                        client_native::env::secret().map_err(|error| error.to_string()),
                    ));
                }
                Cmd::Copy(text) => look::toolkit::copy(&text),
                Cmd::OpenUrl(address) => open_url(address.as_ref()),
                Cmd::Files(action) => self.transfers.perform(action, fltk::app::screen_scale(0)),
                // Losing the choice of colours is no reason for an error. The next start is dark then.
                Cmd::SaveTheme(theme) => drop(self.setting_path(THEME).map(|path| std::fs::write(path, theme.name()))),
                Cmd::SaveNotifications(chosen) => {
                    drop(self.setting_path(NOTIFICATIONS).map(|path| std::fs::write(path, chosen.to_words())))
                }
                Cmd::Notify(notification) => self.notifier.set(notification.conversation, Some(notification)),
                Cmd::Withdraw(conversation) => self.notifier.set(conversation, None),
                cmd => self.for_views.push(cmd),
            }
        }
    }

    /// Sets a timer for the next change on the screen that happens by itself.
    fn set_tick(&mut self) {
        let (now_ms, in_ms) = (self.clock.unix_ms(), self.app.borrow().changes_in_ms());
        let at = now_ms + in_ms;
        if let Some((set, handle)) = self.tick_at.get() {
            // Waking up a little too early does no harm.
            if set <= at && at - set < 500 {
                return;
            }
            fltk::app::remove_timeout3(handle);
        }
        let (posted, tick_at) = (Rc::clone(&self.posted), Rc::clone(&self.tick_at));
        let handle = fltk::app::add_timeout3(in_ms as f64 / 1000.0, move |_| {
            // By the clock this may be a little early. The next turn then sets the timer again.
            tick_at.set(None);
            posted.borrow_mut().push_back(Msg::Tick);
            // FLTK calls this before it waits for events, and would not return from that wait.
            fltk::app::awake();
        });
        self.tick_at.set(Some((at, handle)));
    }
}

/// Opens a URL with the desktop's own program. Callers pass only addresses that were found in a message and begin with
/// http, the directory of downloads, and files that `transfers` has checked.
fn open_url(address: &OsStr) {
    let opened = std::process::Command::new("xdg-open").arg(address).spawn();
    if let Ok(mut child) = opened {
        // Waiting for the process keeps it from staying behind as a zombie.
        std::thread::spawn(move || child.wait());
    }
}
