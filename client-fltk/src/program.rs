//! The event loop.
//!
//! In each iteration (a *turn*), user actions and events from the network driver become messages, the messages update
//! the state and return commands, and then the widgets are updated from the state.

mod desktop;
mod file_choice;

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, VecDeque};
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use client_core::app::{
    Action, App, AvatarOwner, BackupJob, Cmd, Destination, Languages, Msg, Page, Question, RequestId, Route, Task,
    Theme, calls, composer, files,
};
use client_core::command::{Command, Event, Failure, Ticket};
use client_core::link::Link;
use client_core::model::Text;
use client_native::env::Clock;
use client_native::net::driver::{Driver, SendError, Settings, StartError};
use fltk::prelude::*;

use crate::frames::{self, Frames};
use crate::notification::Kind;
use crate::notify::Notifier;
use crate::preferences::Preferences;
use crate::signal::{self, Signal};
use crate::sound::Player;
use crate::transfers::Transfers;
use crate::tray::Tray;
use crate::view::Ui;
use crate::view::file_dialog::FileDialog;
use crate::view::shell::Shell;
use crate::{look, platform};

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
    /// The file receives `text`, and the dialog suggests `name`.
    Text {
        name: String,
        text: Text,
    },
    /// The file is a translation that the user wants to try.
    Translation,
}

/// Window, state and driver, with the loop that connects them.
pub(crate) struct Program {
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
    notifier: Notifier,
    alarm_notifier: Notifier,
    call_notifier: Notifier,
    /// `None` unless an alarm or a call is sounding.
    player: Option<Player>,
    transfers: Transfers,
    tray: Option<Tray>,
    choice: Option<Choice>,
    /// The preferences as they were last saved, or `None` while a timer is pending that will save newer ones.
    saved: Rc<RefCell<Option<Preferences>>>,
    is_browsing: bool,
    has_quit: bool,
}

impl Program {
    pub(crate) fn new(
        settings: Settings,
        profile: PathBuf,
        preferences: Preferences,
        languages: Languages,
        frames: Frames,
    ) -> Self {
        fltk::app::App::default();
        platform::init_desktop();
        let mut app = App::new(|| Ok(client_native::env::secret()?));
        let saved = |name| std::fs::read_to_string(profile.join(name)).unwrap_or_default();
        app.device.notifications = client_core::app::Preferences::from_words(&saved(NOTIFICATIONS));
        app.device.theme = Theme::named(&saved(THEME));
        app.device.languages = languages;
        app.device.skin_tone = preferences.skin_tone();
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
            notifier: Notifier::new(Kind::Message),
            alarm_notifier: Notifier::new(Kind::Alarm),
            call_notifier: Notifier::new(Kind::Call),
            player: None,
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
            Err(StartError::NewPin(_)) => {
                // The profile stays with its servers until the user has agreed.
                let link = std::mem::replace(&mut self.settings.link, self.last_link.take());
                self.connect();
                if let Some(link) = link {
                    // The question is posted, because opening the last conversation would dismiss it.
                    self.posted.borrow_mut().push_back(Action::Ask(Question::NewPin(link)).into());
                }
            }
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

    pub(crate) fn run(mut self, is_hidden: bool) {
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
            Event::Changed(deltas) => {
                self.transfers.erase_deleted(&self.app.borrow().model, &deltas);
                self.handle(Msg::Changed(deltas));
            }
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
                Cmd::TrustPin(link) => {
                    self.settings.trusted_pin = link.pin;
                    self.posted.borrow_mut().push_back(Msg::Connect(link.to_string()));
                }
                Cmd::Quit => self.has_quit = true,
                Cmd::Copy(text) => look::toolkit::copy(&text),
                Cmd::OpenUrl(url) => {
                    if platform::open_url(url.as_ref()).is_err() {
                        self.shell.ui.post(calls::Input::NotOpened(url));
                    }
                }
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
                Cmd::SaveSkinTone(tone) => self.shell.ui.preferences.borrow_mut().set_skin_tone(tone),
                Cmd::SaveLanguage(choice) => {
                    self.shell.ui.preferences.borrow_mut().language = Some(choice.name().to_owned());
                }
                Cmd::SaveTranslation(tag) => self.save_translation(tag),
                Cmd::PickTranslation => self.choose(Purpose::Translation),
                Cmd::SaveNotifications(chosen) => {
                    _ = std::fs::write(self.profile.join(NOTIFICATIONS), chosen.to_words())
                }
                Cmd::Notify(notification) => self.notifier.set(notification.conversation, Some(notification.into())),
                Cmd::Withdraw(conversation) => self.notifier.set(conversation, None),
                Cmd::NotifyAlarm(notification) => {
                    if !notification.is_repeat {
                        signal::send(Signal::Alarm);
                    }
                    self.alarm_notifier.set(notification.room, Some(notification.into()));
                }
                Cmd::WithdrawAlarm(room) => self.alarm_notifier.set(room, None),
                Cmd::NotifyCall(notification) => {
                    self.shell.request_attention();
                    self.call_notifier.set(notification.conversation, Some(notification.into()));
                }
                Cmd::WithdrawCall(conversation) => self.call_notifier.set(conversation, None),
                Cmd::SaveText { name, text } => self.choose(Purpose::Text { name, text }),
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
