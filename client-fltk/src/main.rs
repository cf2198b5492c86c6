//! Desktop client for a Samira cluster.
//!
//! [`client_core::app`] has the state and its logic, `look` the colours, shapes and text layout, and `view` the
//! widgets. This file parses the command line and runs the event loop. In each iteration (a *turn*), user actions and
//! events from the network driver become messages, the messages update the state and return commands, and then the
//! widgets are updated from the state. `frames` measures how long a turn takes, and `transfers` does the slow work for
//! attachments.
//!
//! The modules `instance`, `tray`, `notify`, `discovery` and `preferences` integrate the client with the desktop. Other
//! threads send their results to the event loop through `signal`. `platform` has the code that differs between
//! operating systems.
#![windows_subsystem = "windows"]

mod discovery;
mod frames;
mod instance;
mod look;
mod notify;
mod platform;
mod preferences;
mod signal;
mod transfers;
mod tray;
mod view;

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, VecDeque};
use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::Once;
use std::thread;
use std::time::Duration;

use clap::{CommandFactory as _, FromArgMatches as _, Parser};
use client_core::app::{
    Action, App, AvatarOwner, BackupJob, Cmd, Destination, FileAction, Msg, Page, Question, RequestId, Route, Task,
    Theme, composer, files, strings,
};
use client_core::command::{Command, Event, Failure, Ticket};
use client_core::link::Link;
use client_core::model::LinkState;
use client_native::env::Clock;
use client_native::net::driver::{Driver, SendError, Settings, StartError};
use client_native::options::Options;
use fltk::prelude::*;

use frames::Frames;
use preferences::Preferences;
use signal::Signal;
use transfers::Transfers;
use tray::Tray;
use view::Ui;
use view::file_dialog::{FileDialog, Wanted};
use view::shell::Shell;

/// Desktop client for a Samira cluster
#[derive(Debug, Parser)]
#[command(name = "client-fltk", version)]
struct Cli {
    /// Invitation, password reset link or client link to open. Overrides --connect
    link: Option<Link>,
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
    let settings = match cli.options.into_settings() {
        Ok(settings) => Settings {
            shares_profile: true,
            may_replace_pin: cli.link.is_none(),
            link: cli.link.or(settings.link),
            ..settings
        },
        Err(error) => {
            eprintln!("error: {error}");
            return ExitCode::from(2);
        }
    };
    let frames = if cli.frames.is_some() { Frames::measured() } else { Frames::default() };
    let profile = settings.directory.clone().expect("the options name a directory");
    // `Ok(None)` means that another instance has this profile open and was asked to show its window. An error is
    // ignored here, because the driver will report what is wrong with the profile.
    let lock = instance::claim(&profile, settings.link.as_ref());
    if let Ok(None) = lock {
        return ExitCode::SUCCESS;
    }
    let preferences = Preferences::load(&profile, cli.scale);
    let is_hidden = cli.background && preferences.keeps_running;
    Program::new(settings, profile, preferences, frames.clone()).run(is_hidden);
    if let (Some(path), Some(report)) = (cli.frames, frames.report())
        && let Err(error) = std::fs::write(&path, report)
    {
        eprintln!("error: cannot write {}: {error}", path.display());
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

/// Maximum wait for the first event of a new driver, which is the model. The driver's thread sends that event before
/// doing any disk or network I/O.
const MODEL_TIMEOUT: Duration = Duration::from_secs(5);

/// Name of the file in the profile directory that stores this device's colour theme.
const THEME: &str = "colours";
/// Name of the file in the profile directory that stores this device's notification settings.
const NOTIFICATIONS: &str = "notifications";

/// Maximum number of driver events that are handled in one turn. The window is redrawn before any more are handled.
const EVENTS_PER_TURN: usize = 64;

/// Maximum number of times in one turn that the views are updated and may request missing data. A view does not repeat
/// a request that is in flight, so a few rounds are enough.
const ROUNDS_MAX: usize = 8;

/// Maximum interval between searches for clusters on the local network, while the page for choosing a server is shown.
const BROWSE_INTERVAL: Duration = Duration::from_secs(3);

/// Delay in seconds between a change of the preferences and saving them, so that dragging the window does not write the
/// file at every step.
const SAVE_DELAY_S: f64 = 0.5;

/// A pending timer is kept if it fires less than this many milliseconds before the time that is needed.
const TICK_SLACK_MS: u64 = 500;

/// An FLTK timer that will post [`Msg::Tick`].
#[derive(Clone, Copy)]
struct TickTimer {
    /// When the timer fires, in Unix milliseconds.
    due_ms: u64,
    handle: fltk::app::TimeoutHandle,
}

/// An open file dialog, and what its result will be used for.
struct Choice {
    dialog: FileDialog,
    purpose: Purpose,
}

/// What the user chooses files for.
enum Purpose {
    /// The files become attachments in the place where the user opened the dialog.
    Attachments(Route),
    Avatar(AvatarOwner),
    /// The file receives this backup.
    Backup(BackupJob),
}

/// Window, state and driver, with the loop that connects them.
struct Program {
    profile: PathBuf,
    app: Rc<RefCell<App>>,
    posted: Rc<RefCell<VecDeque<Msg>>>,
    shell: Shell,
    settings: Settings,
    driver: Option<Driver>,
    /// The link with which the current driver was started, without its invitation or reset code. The client falls back
    /// to it if a new link is refused.
    last_link: Option<Link>,
    /// The requests that the driver has not answered yet.
    requests: HashMap<Ticket, RequestId>,
    /// Commands for the views, which run at the end of this turn.
    for_views: Vec<Cmd>,
    clock: Clock,
    /// The pending timer that posts the next [`Msg::Tick`], or `None` once it has fired.
    tick_at: Rc<Cell<Option<TickTimer>>>,
    frames: Frames,
    notifier: notify::Notifier,
    transfers: Transfers,
    tray: Option<Tray>,
    choice: Option<Choice>,
    /// The preferences as they were last saved, or `None` while a timer is pending that will save newer ones.
    saved: Rc<RefCell<Option<Preferences>>>,
    is_browsing: bool,
    has_quit: bool,
}

impl Program {
    fn new(settings: Settings, profile: PathBuf, preferences: Preferences, frames: Frames) -> Self {
        fltk::app::App::default();
        platform::init_desktop();
        let mut app = App::new(|| Ok(client_native::env::secret()?));
        let saved = |name| std::fs::read_to_string(profile.join(name)).unwrap_or_default();
        app.device.notifications = client_core::app::Preferences::from_words(&saved(NOTIFICATIONS));
        app.device.theme = Theme::named(&saved(THEME));
        if let Some(address) = settings.link.as_ref().and_then(|link| link.addresses.first()) {
            app.server = address.to_string();
        }
        let app = Rc::new(RefCell::new(app));
        let posted = Rc::new(RefCell::new(VecDeque::new()));
        let transfers = Transfers::new(&profile, fltk::app::awake);
        let ui = Ui::new(Rc::clone(&app), Rc::clone(&posted), transfers.reporter.clone(), preferences.clone());
        let shell = Shell::new(&ui, "Samira", frames.clone());
        Self {
            profile,
            app,
            posted,
            shell,
            settings,
            driver: None,
            last_link: None,
            requests: HashMap::new(),
            for_views: Vec::new(),
            clock: Clock::start(),
            tick_at: Rc::default(),
            frames,
            notifier: notify::Notifier::default(),
            transfers,
            tray: None,
            choice: None,
            saved: Rc::new(Some(preferences).into()),
            is_browsing: false,
            has_quit: false,
        }
    }

    /// Starts a new network driver with the current settings, in place of any existing driver.
    fn connect(&mut self) {
        // Only one driver can use the profile, so the old one ends first.
        let had_driver = self.driver.take().is_some();
        self.fail_requests();
        let started = Driver::start(self.settings.clone(), fltk::app::awake);
        let was_typed = std::mem::replace(&mut self.settings.may_replace_pin, true);
        match started {
            Ok(driver) => self.adopt_driver(driver),
            Err(StartError::NoLink) => self.posted.borrow_mut().push_back(Msg::NotStarted(String::new())),
            // The new link is unusable, so go back to the previous cluster and show the error there.
            Err(error) if self.settings.link.is_some() && (had_driver || matches!(error, StartError::ForeignLink)) => {
                self.settings.link = self.last_link.take();
                self.connect();
                if had_driver && was_typed {
                    self.handle(Msg::ChangeServer);
                }
                self.handle(Msg::LinkRefused(error.to_string()));
            }
            Err(error) => self.posted.borrow_mut().push_back(Msg::NotStarted(error.to_string())),
        }
    }

    /// Loads the model of a driver that has just started, and then opens the invitation or reset code in its link.
    fn adopt_driver(&mut self, driver: Driver) {
        // Wait for the model. A window that appeared without it would show the wrong page, and lose the first
        // keystrokes.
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
    }

    /// Answers all requests to a driver that has ended with [`Failure::Unknown`], because the driver may have carried
    /// them out.
    fn fail_requests(&mut self) {
        let mut requests = Vec::from_iter(std::mem::take(&mut self.requests).into_values());
        requests.sort_unstable();
        for request in requests {
            self.handle(Msg::Answered(request, Err(Failure::Unknown)));
        }
    }

    /// Opens the conversation that was open last. A notice that is being shown, such as an error about a link, is shown
    /// again afterwards.
    fn reopen(&mut self) {
        let app = self.app.borrow();
        let open = self.shell.ui.preferences.borrow().open.filter(|(user, id)| {
            app.page() == Page::Main && *user == app.model.me() && app.model.conversations.contains_key(id)
        });
        let notice = app.notice().map(str::to_owned);
        drop(app);
        if let Some((_, id)) = open {
            self.handle(Destination::Conversation(id));
        }
        if let Some(notice) = notice {
            self.handle(Action::Notice(notice));
        }
    }

    fn run(mut self, is_hidden: bool) {
        self.connect();
        self.reopen();
        self.posted.borrow_mut().push_back(Msg::Tick);
        if !is_hidden {
            self.shell.raise();
        }
        self.turn();
        self.tray = Tray::new();
        fltk::app::awake();
        let ui = self.shell.ui.clone();
        let frames = self.frames.clone();
        let program = Rc::new(RefCell::new(self));
        let weak = Rc::downgrade(&program);
        // FLTK may dispatch events in the middle of a turn. The program is already borrowed then, and the nested flush
        // is skipped.
        ui.on_flush(move || {
            if let Some(program) = weak.upgrade()
                && let Ok(mut program) = program.try_borrow_mut()
            {
                program.flush();
            }
        });
        // `wait_for` dispatches FLTK's events and draws the window. Only the turn that follows it is measured here.
        while !program.borrow().has_quit {
            _ = fltk::app::wait_for(1e20);
            let mut program = program.borrow_mut();
            while let Some(signal) = signal::poll() {
                // Apply pending input before the signal. Otherwise closing the window would miss text that was just
                // typed.
                program.flush();
                program.handle_signal(signal);
            }
            program.poll_choice();
            frames.measure(frames::TURN, || program.turn());
            program.shell.update_accessibility();
        }
        // Handle the actions that were posted just before the window closed.
        program.borrow_mut().take_posted();
        program.borrow_mut().handle(composer::Input::Left);
        _ = ui.preferences.borrow().save();
        program.borrow_mut().shell.close();
    }

    fn handle_signal(&mut self, signal: Signal) {
        match signal {
            Signal::Raise(link) => {
                if let Some(link) = link {
                    self.open_link(link);
                }
                self.shell.raise();
            }
            Signal::Open(id) => {
                // The user may click a notification after its conversation has been removed.
                if self.app.borrow().model.conversations.contains_key(&id) {
                    self.handle(Destination::Conversation(id));
                }
                self.shell.raise();
            }
            Signal::OpenFile(path) => open_url(path.as_os_str()),
            Signal::Close if self.shell.ui.preferences.borrow().keeps_running => self.shell.close(),
            Signal::Close | Signal::Quit => {
                self.handle(Msg::Quit);
                // The user can quit from the tray while the window is closed, so show the window for the confirmation.
                if matches!(self.app.borrow().question(), Some(Question::Quit(_))) {
                    self.shell.raise();
                }
            }
            Signal::SystemTheme(theme) => self.handle(Msg::SystemTheme(theme)),
            Signal::Found(clusters) => {
                self.shell.ui.clusters.replace(clusters);
                self.is_browsing = false;
            }
        }
        self.posted.borrow_mut().push_back(Msg::Tick);
    }

    /// Opens a link that a second instance of the program has passed to this one. A link to another cluster is refused,
    /// and a working connection is never interrupted.
    fn open_link(&mut self, link: Link) {
        let own = self.app.borrow().model.link.clone();
        if own.pin.is_some() && link.pin.is_none() {
            self.handle(Msg::LinkRefused("this link has no pin, so it was ignored. Open it in a browser".to_owned()));
        } else if own.pin.is_some() && link.pin != own.pin {
            self.handle(Msg::LinkRefused(StartError::ForeignLink.to_string()));
        } else if own.state != LinkState::Online {
            self.settings.may_replace_pin = false;
            self.handle(Msg::Connect(link.to_string()));
            self.reopen();
        } else if let Some(code) = link.code {
            self.handle(Msg::Code(code));
        }
    }

    /// Opens a file dialog for `purpose`, unless one is already open.
    fn choose(&mut self, purpose: Purpose) {
        if self.choice.is_some() {
            return self.decline(&purpose);
        }
        let parent = self.shell.window().os_id();
        let dialog = match &purpose {
            Purpose::Attachments(_) => FileDialog::open(strings::ATTACH, Wanted::Files, parent),
            Purpose::Avatar(_) => FileDialog::open(strings::CHOOSE_PICTURE_ITEM, Wanted::File, parent),
            Purpose::Backup(job) => {
                self.transfers.expect_backup(job);
                FileDialog::open(strings::SAVE_BACKUP_TITLE, Wanted::Destination(job.name.clone()), parent)
            }
        };
        self.choice = Some(Choice { dialog, purpose });
    }

    /// Tells the view model that no file was chosen for `purpose`, if it waits for one.
    fn decline(&self, purpose: &Purpose) {
        if let Purpose::Backup(job) = purpose {
            self.shell.ui.post(FileAction::Cancel(job.serial));
        }
    }

    /// Checks whether the file dialog has closed, and if so uses the chosen files.
    fn poll_choice(&mut self) {
        let Some(mut paths) = self.choice.as_mut().and_then(|choice| choice.dialog.poll()) else { return };
        let Some(choice) = self.choice.take() else { return };
        if paths.is_empty() {
            return self.decline(&choice.purpose);
        }
        match choice.purpose {
            Purpose::Attachments(route) => self.attach(paths, route),
            Purpose::Avatar(owner) => self.transfers.prepare_avatar(owner, paths.remove(0)),
            Purpose::Backup(job) => self.transfers.save_backup(job, paths.remove(0)),
        }
    }

    /// Navigates back to `route`, where the user opened the file dialog, and attaches the files there. The files are
    /// dropped if that place can no longer be reached.
    fn attach(&mut self, paths: Vec<PathBuf>, mut route: Route) {
        self.flush();
        if let Some(place) = &mut route.place {
            place.conversation = self.app.borrow().current_id(place.conversation);
        }
        self.handle(Destination::Route(Box::new(route.clone())));
        let reached = self.app.borrow().route();
        if reached.place == route.place && reached.screens == route.screens {
            paths.into_iter().for_each(|path| self.transfers.reporter.offer(path));
        }
        self.shell.ui.post(Msg::Tick);
    }

    /// Updates the tray icon, and starts the background threads that watch the system theme and search the local
    /// network, if the state calls for them.
    fn sync_desktop(&mut self) {
        let app = self.app.borrow();
        if let Some(tray) = &mut self.tray {
            tray.set_unread(app.unread_total());
        }
        if app.device.theme == Theme::System {
            static WATCH: Once = Once::new();
            WATCH.call_once(|| {
                _ = thread::spawn(|| platform::watch_theme(|theme| signal::send(Signal::SystemTheme(theme))))
            });
        }
        // Discovery is not authenticated, so a profile that has an account is never offered another cluster.
        if app.page() != Page::Server
            || app.model.account.is_some()
            || app.server_error().is_some_and(|error| !error.is_empty())
        {
            self.shell.ui.clusters.take();
        } else if !self.is_browsing {
            self.is_browsing = true;
            let pause = self.clock.elapsed().min(BROWSE_INTERVAL);
            thread::spawn(move || {
                thread::sleep(pause);
                signal::send(Signal::Found(discovery::browse().unwrap_or_default()));
            });
        }
    }

    /// Starts a timer that saves the preferences, if they have changed and no such timer is pending.
    fn save_preferences(&self) {
        let app = self.app.borrow();
        let preferences = Rc::clone(&self.shell.ui.preferences);
        preferences.borrow_mut().open = app.conversation().map(|id| (app.model.me(), id));
        let is_unsaved = self.saved.borrow().as_ref().is_some_and(|saved| *saved != *preferences.borrow());
        if !is_unsaved {
            return;
        }

        self.saved.replace(None);
        let saved = Rc::clone(&self.saved);
        fltk::app::add_timeout3(SAVE_DELAY_S, move |_| {
            let current = preferences.borrow().clone();
            _ = current.save();
            saved.replace(Some(current));
        });
    }

    /// Runs one turn: handles pending user input and driver events, and then updates the window once.
    fn turn(&mut self) {
        // Handle user input first. It refers to what is on the screen now, which the driver's events may change.
        let has_inputs = self.take_posted();
        let has_events = self.take_events();
        self.finish_turn(has_inputs || has_events);
    }

    /// Applies pending user input and updates the window, so that the next keystroke or click sees its effect. The
    /// driver's events wait for the next turn.
    fn flush(&mut self) {
        self.finish_turn(false);
    }

    /// Handles up to [`EVENTS_PER_TURN`] events from the driver. Returns whether there were any.
    fn take_events(&mut self) -> bool {
        let mut any = false;
        for _ in 0..EVENTS_PER_TURN {
            let Some(event) = self.driver.as_ref().and_then(Driver::try_event) else { break };
            any = true;
            self.event(event);
        }
        if any {
            // More events may be waiting, so make the event loop run another turn.
            fltk::app::awake();
        }
        any
    }

    /// Handles posted messages and focus changes, and updates the window if anything has changed. `changed` says
    /// whether the state already changed earlier in this turn.
    fn finish_turn(&mut self, mut changed: bool) {
        if self.app.borrow().page() != Page::Main {
            self.transfers.forget();
        }
        for id in look::avatars::take_missing() {
            self.shell.ui.post(files::Input::NeedAvatar(id));
        }
        changed |= self.take_posted();
        let had_focus = self.app.borrow().device.has_focus;
        let window = self.shell.window();
        let has_focus = window.shown()
            && fltk::app::focus().is_some_and(|it| it.inside(window))
            && (had_focus || platform::is_active(window));
        if has_focus != had_focus {
            self.handle(Msg::Focus(has_focus));
        } else if !changed {
            return;
        }
        self.sync_desktop();
        if self.shell.is_open() {
            self.sync_views();
        } else {
            // The window is closed. Drop requests for attention, and keep the other commands until it opens: running
            // them now could focus a widget, which makes FLTK show the window.
            self.for_views.retain(|cmd| !matches!(cmd, Cmd::Attention(_)));
        }
        self.save_preferences();
        self.set_tick();
    }

    fn sync_views(&mut self) {
        let for_views = std::mem::take(&mut self.for_views);
        if !for_views.is_empty() {
            // Update the views first, because a command may refer to a widget that does not exist yet.
            self.shell.sync();
            for cmd in &for_views {
                self.shell.run(cmd);
            }
        }
        for _ in 0..ROUNDS_MAX {
            let wants = self.shell.sync();
            if wants.is_empty() {
                break;
            }
            let before = self.requests.len();
            wants.into_iter().for_each(|msg| self.handle(msg));
            if self.requests.len() == before {
                break;
            }
        }
        // A view may have posted a message while it ran a command. Wake the event loop to handle it.
        if !self.posted.borrow().is_empty() {
            fltk::app::awake();
        }
    }

    /// Handles the messages that views and transfers have posted. Returns whether there were any.
    fn take_posted(&mut self) -> bool {
        let mut any = false;
        loop {
            let msg = self.posted.borrow_mut().pop_front();
            let Some(msg) = msg.or_else(|| self.transfers.poll(&mut self.shell.ui.images()).map(Msg::Files)) else {
                return any;
            };
            any = true;
            self.handle(msg);
        }
    }

    fn event(&mut self, event: Event) {
        match event {
            Event::Model(model) => self.handle(Msg::Started(model)),
            Event::Changed(deltas) => self.handle(Msg::Changed(deltas)),
            Event::Answer { ticket, outcome } => {
                if let Some(request) = self.requests.remove(&ticket) {
                    self.handle(Msg::Answered(request, outcome));
                }
            }
            Event::Queued { .. } => {}
            Event::Broken(why) => {
                self.handle(Msg::Broken(why));
                self.fail_requests();
            }
        }
    }

    /// Sends a command to the driver. If the driver is busy or has ended, the request is answered with a failure.
    fn ask(&mut self, command: Command, request: RequestId) {
        let failure = match self.driver.as_ref().map_or(Err(SendError::Ended), |driver| driver.send(command)) {
            Ok(ticket) => {
                self.requests.insert(ticket, request);
                return;
            }
            Err(error @ SendError::Busy) => Failure::Busy(error.to_string()),
            Err(error @ SendError::Ended) => Failure::NotNow(error.to_string()),
        };
        self.shell.ui.post(Msg::Answered(request, Err(failure)));
    }

    /// Updates the state with a message, and carries out the commands that result.
    fn handle(&mut self, msg: impl Into<Msg>) {
        let now_ms = self.clock.unix_ms();
        let cmds = self.app.borrow_mut().update(msg, now_ms);
        for cmd in cmds {
            match cmd {
                Cmd::Ask(command, request) => self.ask(command, request),
                Cmd::Connect(text) => match text.parse::<Link>() {
                    Ok(link) => {
                        self.settings.link = Some(link);
                        self.connect();
                    }
                    Err(error) => self.posted.borrow_mut().push_back(Msg::LinkRefused(error.to_string())),
                },
                Cmd::Quit => self.has_quit = true,
                Cmd::Copy(text) => look::toolkit::copy(&text),
                Cmd::OpenUrl(address) => open_url(address.as_ref()),
                Cmd::Files(Task::Choose) => {
                    let route = self.app.borrow().route();
                    self.choose(Purpose::Attachments(route));
                }
                Cmd::Files(Task::ChooseAvatar(owner)) => self.choose(Purpose::Avatar(owner)),
                Cmd::Files(Task::SaveBackup(job)) => self.choose(Purpose::Backup(job)),
                Cmd::Files(task) => self.transfers.perform(task, platform::scale()),
                // A failure to save the theme is not worth an error message. The next start then uses the default
                // theme.
                Cmd::SaveTheme(theme) => _ = std::fs::write(self.profile.join(THEME), theme.name()),
                Cmd::SaveNotifications(chosen) => {
                    _ = std::fs::write(self.profile.join(NOTIFICATIONS), chosen.to_words())
                }
                Cmd::Notify(notification) => self.notifier.set(notification.conversation, Some(notification)),
                Cmd::Withdraw(conversation) => self.notifier.set(conversation, None),
                cmd => self.for_views.push(cmd),
            }
        }
    }

    /// Sets a timer for the next time that the screen changes without any input.
    fn set_tick(&mut self) {
        let now_ms = self.clock.unix_ms();
        let in_ms = self.app.borrow().changes_in_ms();
        let due_ms = now_ms + in_ms;
        if let Some(pending) = self.tick_at.get() {
            // Keep the pending timer if it fires at most slightly too early, which does no harm.
            if pending.due_ms <= due_ms && due_ms - pending.due_ms < TICK_SLACK_MS {
                return;
            }
            fltk::app::remove_timeout3(pending.handle);
        }
        let posted = Rc::clone(&self.posted);
        let tick_at = Rc::clone(&self.tick_at);
        let handle = fltk::app::add_timeout3(in_ms as f64 / 1000.0, move |_| {
            // The timer may fire slightly early by the wall clock. In that case the next turn sets it again.
            tick_at.set(None);
            posted.borrow_mut().push_back(Msg::Tick);
            // FLTK runs timers before it blocks to wait for events, so the event loop must be woken explicitly.
            fltk::app::awake();
        });
        self.tick_at.set(Some(TickTimer { due_ms, handle }));
    }
}

/// Opens a URL or path with the desktop's default program. This could run anything, so callers pass only http(s) URLs,
/// the downloads directory, and files that `transfers` has checked.
fn open_url(address: &OsStr) {
    _ = open::that_detached(address);
}
