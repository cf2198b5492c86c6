//! Connects the window to the driver, decides when things happen, and shows everything to the observers.

use client_core::command::{Command, Event, Ticket};
use client_core::model::{Delta, Person, Write};
use fastrand::Rng;
use wire::v2::Request;

use crate::cluster::{Mark, Party, START_MS};
use crate::driver::{Cause, Delivery, Driver, ends_access};
use crate::invariants::alarms::{self, AlarmDeed};
use crate::invariants::intents::Intents;
use crate::invariants::lists::Lists;
use crate::invariants::replies::Replies;
use crate::invariants::{Invariant, Violation, logins};
use crate::screen::{Action, Layout, Output, Page, Recipient, SourceFile};
use crate::window::Window;

/// Time between two actions of a fast typist.
const ACTION_MS: u64 = 60;

/// Time that the user needs to read a question.
const PAUSE_MS: u64 = 600;

/// Steps after which the driver and the view model must have come to rest.
const SETTLE_STEPS_MAX: usize = 10_000;

/// The link and the machine of one run.
#[derive(Debug, Clone, Copy)]
struct Conditions {
    /// Mean number of the driver's steps between two actions. A request takes one or two.
    speed: f32,
    /// Probability with which a command fails.
    failure_rate: f32,
    /// Probability with which the link fails between two actions.
    cut_rate: f32,
    /// Probability with which the device is logged out from elsewhere between two actions.
    revocation_rate: f32,
    is_wide: bool,
}

impl Conditions {
    fn random(rng: &mut Rng) -> Self {
        let mut one_of = |values: &[f32]| values[rng.usize(..values.len())];
        Self {
            speed: one_of(&[0.1, 0.4, 1.0, 2.0, 12.0]),
            failure_rate: one_of(&[0.0, 0.0, 0.03, 0.15]),
            cut_rate: one_of(&[0.0, 0.01, 0.04]),
            revocation_rate: one_of(&[0.0, 0.0, 0.015]),
            is_wide: rng.bool(),
        }
    }
}

pub(crate) struct World {
    pub(crate) window: Window,
    pub(crate) driver: Driver,
    pub(crate) intents: Intents,
    /// What the user means to do about an alarm with the next action.
    pub(crate) meant: Option<AlarmDeed>,
    /// Number of events so far that take a screen away from the user, such as a logout, the end of a membership or a
    /// thread, the refusal of a new room, or the result of a form.
    pub(crate) disruptions: u64,
    pub(crate) has_exited: bool,
    /// The first violation of each invariant.
    pub(crate) violations: Vec<Violation>,
    /// Everything that has happened; `None` if that is not recorded.
    pub(crate) trace: Option<Vec<String>>,
    /// True if a key or a message of the current intent has gone to the wrong place.
    has_gone_astray: bool,
    /// True while the link stays down, which is until the user waits or turns to something else.
    is_link_held_down: bool,
    replies: Replies,
    lists: Lists,
    /// The logins whose end the window knows of.
    ended: Vec<Mark>,
    /// The login that the window knows of.
    login: Option<Mark>,
    /// Tickets of the commands that create a room.
    creations: Vec<Ticket>,
    reading: Vec<SourceFile>,
    conditions: Conditions,
    rng: Rng,
}

impl World {
    pub(crate) fn new(mut rng: Rng, is_traced: bool) -> Self {
        let conditions = Conditions::random(&mut rng);
        let mut world = Self {
            window: Window::open(START_MS, conditions.is_wide),
            driver: Driver::new(rng.fork(), conditions.failure_rate, rng.bool()),
            intents: Intents::default(),
            meant: None,
            disruptions: 0,
            has_exited: false,
            violations: Vec::new(),
            trace: is_traced.then(Vec::new),
            has_gone_astray: false,
            is_link_held_down: false,
            replies: Replies::default(),
            lists: Lists::default(),
            ended: Vec::new(),
            login: Some(Mark::FIRST),
            creations: Vec::new(),
            reading: Vec::new(),
            conditions,
            rng,
        };
        world.note(|| format!("{conditions:?}"));
        world.start();
        world
    }

    pub(crate) fn layout(&self) -> &Layout {
        self.window.layout()
    }

    /// Whom the open conversation is with.
    pub(crate) fn open_party(&self) -> Option<Party> {
        match self.layout().place.conversation.as_ref()? {
            Recipient::Room(id) => Some(Party::Room(*id)),
            Recipient::Person(username) => self.driver.cluster.user_named(username).map(Party::User),
        }
    }

    /// Whom a reader takes a row with this label for. A blocked person is listed by their user name.
    pub(crate) fn parties_called(&self, label: &str) -> Vec<Party> {
        let cluster = &self.driver.cluster;
        let is_called = |person: &&Person| {
            label.starts_with(&person.nickname) || (label == person.username && self.window.is_blocked(person.user))
        };
        let people = cluster.people.values().filter(is_called).map(|person| Party::User(person.user));
        people.chain(cluster.rooms_named(label)).collect()
    }

    /// Adds a line to the trace.
    pub(crate) fn note(&mut self, line: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            trace.push(line());
        }
    }

    pub(crate) fn record(&mut self, result: Result<(), Violation>) {
        let Err(violation) = result else { return };
        self.has_gone_astray |= matches!(violation.invariant, Invariant::Keys | Invariant::Recipient);
        if self.violations.iter().all(|known| known.invariant != violation.invariant) {
            self.note(|| format!("VIOLATION {violation}"));
            self.violations.push(violation);
        }
    }

    /// Forgets the files that are still being read, because the user has agreed to lose them.
    pub(crate) fn give_up_unread_files(&mut self) {
        for file in &self.reading {
            self.intents.give_up(&file.name);
        }
    }

    /// Takes the link down until the next [`settle`](Self::settle) or the end of the intent.
    pub(crate) fn hold_link_down(&mut self) {
        self.note(|| "  (the link goes down)".to_owned());
        self.is_link_held_down = true;
        self.driver.go_offline();
        self.deliver_events();
    }

    pub(crate) fn end_intent(&mut self) {
        self.is_link_held_down = false;
        if std::mem::take(&mut self.has_gone_astray) {
            self.intents.forgive();
        }
    }

    /// Starts the program, with a new window.
    pub(crate) fn start(&mut self) {
        self.window = Window::open(self.window.now_ms + PAUSE_MS, self.conditions.is_wide);
        self.has_exited = false;
        self.reading.clear();
        self.intents.handle_restart();
        self.driver.start();
        self.deliver_events();
    }

    /// Returns what the user has [meant](Self::meant) by the action, if that has not happened.
    pub(crate) fn perform(&mut self, action: &Action) -> Option<AlarmDeed> {
        if self.trace.is_some() {
            let line = match *action {
                Action::Click(area, index) => format!("  Click({area:?}, {:?})", self.window.items(area)[index].label),
                _ => format!("  {action:?}"),
            };
            self.note(|| line);
        }
        let before = self.layout().clone();
        self.window.now_ms += ACTION_MS;
        self.window.perform(action);
        self.replies.handle_action(action, &before, self.window.layout());
        self.finish_turn(&before, Cause::Elsewhere);
        if !matches!(action, Action::Key(_)) {
            self.record(logins::check_screen(&self.window, &self.ended));
        }
        self.meant.take()
    }

    /// Lets the time between two actions pass.
    pub(crate) fn pass_time(&mut self) {
        if self.is_link_held_down {
            return self.deliver_events();
        }
        self.disturb();
        let mut steps = self.conditions.speed * 2.0 * self.rng.f32();
        while steps > self.rng.f32() && !self.driver.is_idle() {
            self.driver.step();
            steps -= 1.0;
        }
        if !self.reading.is_empty() && self.rng.u8(..16) == 0 {
            self.finish_reading();
        }
        // The driver has a thread of its own, so even its local answers may come after the next key.
        if self.rng.u8(..5) > 0 {
            self.deliver_events();
        }
    }

    /// Lets the user read the screen.
    pub(crate) fn pause(&mut self) {
        self.window.now_ms += PAUSE_MS;
        self.tick();
        for _ in 0..3 {
            self.pass_time();
        }
    }

    /// Waits until every request is answered and every file is read.
    pub(crate) fn settle(&mut self) {
        self.note(|| "  (waits)".to_owned());
        self.is_link_held_down = false;
        self.window.now_ms += PAUSE_MS;
        self.tick();
        for _ in 0..SETTLE_STEPS_MAX {
            if self.driver.is_idle() && self.reading.is_empty() {
                return;
            }
            self.driver.step();
            self.deliver_events();
            if !self.reading.is_empty() {
                self.finish_reading();
            }
        }
        panic!("the view model never stops asking");
    }

    /// Waits until the login page has gone, or its request has failed.
    pub(crate) fn wait_for_login(&mut self) {
        while self.layout().place.page == Page::Login && !self.driver.is_idle() {
            self.driver.step();
            self.deliver_events();
        }
    }

    fn tick(&mut self) {
        let before = self.layout().clone();
        self.window.tick();
        self.finish_turn(&before, Cause::Elsewhere);
    }

    fn disturb(&mut self) {
        if self.rng.f32() < self.conditions.cut_rate {
            match self.rng.u8(..4) {
                0 => self.driver.lose_majority(),
                1 => self.driver.cut(),
                _ => self.driver.go_offline(),
            }
        }
        if self.rng.f32() < self.conditions.revocation_rate && self.driver.is_logged_in() {
            self.driver.revoke();
        }
        if self.rng.u8(..32) == 0 {
            self.driver.receive_message();
        }
        if self.rng.u8(..128) == 0 {
            self.driver.receive_alarm();
        }
    }

    fn finish_reading(&mut self) {
        let file = self.reading.remove(self.rng.usize(..self.reading.len()));
        let is_readable = self.rng.f32() >= self.conditions.failure_rate;
        self.note(|| format!("    < {file:?} is read: {is_readable}"));
        if !is_readable {
            self.intents.withdraw_file(&file.name);
        }
        let before = self.layout().clone();
        self.window.handle_file(file, is_readable);
        self.record(self.replies.check(Cause::Elsewhere, &before, self.layout()));
        self.finish_turn(&before, Cause::Elsewhere);
    }

    /// Hands the window all events that the driver has emitted. A program that has exited gets none.
    pub(crate) fn deliver_events(&mut self) {
        let mut has_delivered = false;
        while !self.has_exited
            && let Some(delivery) = self.driver.poll_event()
        {
            self.deliver(delivery);
            has_delivered = true;
        }
        if has_delivered {
            self.record(logins::check_screen(&self.window, &self.ended));
        }
    }

    fn deliver(&mut self, Delivery { event, cause }: Delivery) {
        self.note(|| format!("    < {}", describe_event(&event)));
        let is_disruption = match &event {
            Event::Model(_) => true,
            Event::Changed(deltas) => deltas.iter().any(ends_access),
            Event::Queued { .. } | Event::Answer { .. } | Event::Broken(_) => false,
        };
        if matches!(&event, Event::Answer { ticket, outcome: Err(_) } if self.creations.contains(ticket)) {
            self.disruptions += 1;
        }
        let removes_messages = matches!(&event, Event::Changed(deltas) if deltas.iter().any(removes_messages));
        self.follow_login(&event);
        self.lists.handle_event(&event);
        let before = self.layout().clone();
        self.window.handle_event(event);
        let is_thread_gone = removes_messages && before.thread.is_some() && self.layout().thread.is_none();
        if before.place.page == Page::Login && self.layout().place.page == Page::Main {
            self.record(logins::check_first_screen(self.layout()));
        } else if is_disruption || is_thread_gone || self.replies.is_result_of_form(cause, &before, self.layout()) {
            self.disruptions += 1;
        } else {
            self.record(self.replies.check(cause, &before, self.layout()));
        }
        self.finish_turn(&before, cause);
    }

    fn follow_login(&mut self, event: &Event) {
        let is_logged_in = match event {
            Event::Model(model) => model.account.as_ref().is_some_and(|account| !account.revoked),
            Event::Changed(deltas) => {
                let mut changes = deltas.iter().filter_map(|delta| match delta {
                    Delta::Wipe => Some(false),
                    Delta::Account(account) => Some(!account.revoked),
                    _ => None,
                });
                let Some(is_logged_in) = changes.next_back() else { return };
                is_logged_in
            }
            Event::Queued { .. } | Event::Answer { .. } | Event::Broken(_) => return,
        };
        if is_logged_in {
            self.login.get_or_insert(self.driver.cluster.mark);
        } else if let Some(mark) = self.login.take() {
            self.ended.push(mark);
            self.intents = Intents::default();
        }
    }

    /// Hands on what the window has put out after an input, and checks its lists.
    fn finish_turn(&mut self, before: &Layout, cause: Cause) {
        if before.place != self.layout().place {
            self.lists.handle_new_place();
        }
        if self.trace.is_some() && (before.place != self.layout().place || before.focus != self.layout().focus) {
            let line = format!("      {:?}, focus on {:?}", self.layout().place, self.layout().focus);
            self.note(|| line);
        }
        for output in self.window.take_outputs() {
            match output {
                Output::Command(ticket, command) => {
                    self.note(|| format!("    > {} {}", ticket.0, describe_command(&command)));
                    let place = self.layout().place.clone();
                    self.replies.handle_command(ticket, &command, cause, place);
                    self.lists.handle_command(ticket, &command);
                    self.record(logins::check_command(&command, &self.ended));
                    let result = alarms::check_command(&command, &mut self.meant);
                    self.record(result);
                    let result = self.intents.check_command(&command, &self.driver);
                    self.record(result);
                    if matches!(&command, Command::Write(write) if matches!(write.request(0), Some(Request::Create(_))))
                    {
                        self.creations.push(ticket);
                    }
                    self.driver.handle_command(ticket, command);
                }
                Output::Read(file) => self.reading.push(file),
                Output::Exit => self.has_exited = true,
            }
        }
        if let Some(party) = self.open_party() {
            self.intents.notice_returned(party, self.window.layout());
        }
        for violation in self.lists.check(&self.window, &self.driver.cluster) {
            self.record(Err(violation));
        }
    }
}

fn removes_messages(delta: &Delta) -> bool {
    matches!(delta, Delta::Deleted { .. } | Delta::Cleared { .. })
}

/// Characters of an event or a command in the trace.
const TRACED_CHARS_MAX: usize = 200;

fn describe_event(event: &Event) -> String {
    format!("{event:?}").chars().take(TRACED_CHARS_MAX).collect()
}

/// Describes a command with the texts that its debug output hides.
fn describe_command(command: &Command) -> String {
    let text = match command {
        Command::Read(request) | Command::Write(Write::Request { request, .. }) => format!("{:?}", request.decode()),
        Command::Write(Write::Send { to, text, references }) => format!("Send {:?} to {to:?}, {references:?}", text.0),
        Command::Draft { conversation, draft } => {
            format!("Draft {:?} for {conversation}, {:?}", draft.text.0, draft.state)
        }
        other => format!("{other:?}"),
    };
    text.chars().take(TRACED_CHARS_MAX).collect()
}
