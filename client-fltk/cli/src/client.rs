//! Blocking wrapper around the driver and its model.

use std::collections::{BTreeSet, HashMap};
use std::thread;
use std::time::Duration;

use client_core::admin::Page;
use client_core::command::{Answer, Command, Credentials, Event, Failure, Ticket};
use client_core::model::{Conversation, Delta, LinkState, Message, Model, Person, SecurityWarning, Target};
use client_core::sanitize::for_line;
use client_native::env::Clock;
use client_native::net::driver::{Driver, Settings, StartError};
use client_native::net::sharing::Attached;
use client_native::profile::ProfileError;
use wire::limits::{ALARM_DELAY_MS_MAX, PEOPLE_PER_REPLY_MAX};
use wire::v2::Code;
use wire::v2::reply::OwnedSecurity;
use wire::v2::request::Method;
use wire::v2::{Request, request};

use crate::CliError;
use crate::confirm;
use crate::output::CHAT;
use crate::output::warn;
use crate::password;
use crate::room_names::RoomNames;
use crate::show::{date_and_time, title};
use crate::who::{Who, room_hint};

/// Time to wait for a server when the profile holds what was asked for.
const OFFLINE_FALLBACK_TIMEOUT: Duration = Duration::from_secs(3);

/// Interval between attempts to open a profile that another short command holds.
const RETRY_INTERVAL: Duration = Duration::from_millis(25);

/// Wait for the profile after which the user is told about it. Commands that merely overlap stay quiet.
const REPORT_WAIT_AFTER: Duration = Duration::from_secs(1);

/// Driver of this process, or that of the program that owns the profile.
enum Backend {
    Own(Driver),
    Attached(Attached),
}

/// Timeouts for which a login is retried while servers answer `busy`: two minutes by default.
const BUSY_TIMEOUTS_MAX: u32 = 12;

pub(crate) struct Client {
    backend: Backend,
    pub(crate) model: Model,
    pub(crate) room_names: RoomNames,
    answers: HashMap<Ticket, Result<Answer, Failure>>,
    /// Outbox keys of this program's writes. Other programs may write to the same outbox.
    keys: HashMap<Ticket, u64>,
    pub(crate) timeout: Duration,
    /// Where the password comes from if a request needs it again.
    pub(crate) passwords: password::Source,
    has_warned_stale: bool,
    /// The warnings that were printed, of which the model may not know yet.
    shown_warnings: Vec<SecurityWarning>,
}

impl Client {
    /// Opens the profile, or attaches to the `chat tail` or the window that owns it. If a short command holds it, waits
    /// up to `timeout`.
    pub(crate) fn open(mut settings: Settings, timeout: Duration) -> Result<Self, CliError> {
        let begun = Clock::start();
        let mut is_reported = false;
        loop {
            let directory = match Driver::start(settings.clone(), || ()) {
                Ok(driver) => {
                    // The first event needs no server, so it comes immediately.
                    let Some(Event::Model(model)) = driver.wait_event(Duration::from_secs(60)) else {
                        return Err(CliError::Refused("timed out reading the profile".to_owned()));
                    };
                    warn_of_unsent_alarms(&model);
                    return Ok(Self::with(Backend::Own(driver), *model, &settings, timeout));
                }
                Err(StartError::Profile(ProfileError::InUse(directory))) => directory,
                Err(StartError::NewPin(pin)) if confirm::trusts_pin(pin) => {
                    settings.trusted_pin = Some(pin);
                    continue;
                }
                Err(error) => return Err(error_of_start(&error)),
            };
            if let Some((attached, model)) = Attached::connect(&directory, timeout.saturating_sub(begun.elapsed())) {
                return Ok(Self::with(Backend::Attached(attached), model, &settings, timeout));
            }
            let error = ProfileError::InUse(directory);
            if begun.elapsed() >= timeout {
                return Err(CliError::Refused(error.to_string()));
            }
            if begun.elapsed() >= REPORT_WAIT_AFTER && !std::mem::replace(&mut is_reported, true) {
                warn(format_args!("{error}; waiting for it"));
            }
            thread::sleep(RETRY_INTERVAL);
        }
    }

    /// Opens the profile for a command that changes the login, which must not happen behind another program's back.
    pub(crate) fn open_exclusive(settings: Settings, timeout: Duration) -> Result<Self, CliError> {
        let directory = settings.directory.clone().unwrap_or_default();
        let client = Self::open(settings, timeout)?;
        if client.is_attached() {
            Err(CliError::Refused(ProfileError::InUse(directory).to_string()))
        } else {
            Ok(client)
        }
    }

    fn with(backend: Backend, model: Model, settings: &Settings, timeout: Duration) -> Self {
        Self {
            backend,
            room_names: RoomNames::open(settings.directory.as_deref(), &model),
            model,
            answers: HashMap::new(),
            keys: HashMap::new(),
            timeout,
            passwords: password::Source { stdin: false },
            has_warned_stale: false,
            shown_warnings: Vec::new(),
        }
    }

    fn is_attached(&self) -> bool {
        matches!(self.backend, Backend::Attached(_))
    }

    /// Waits for the next event; `None` if none comes in time.
    fn wait_event(&mut self, timeout: Duration) -> Result<Option<Event>, CliError> {
        match &mut self.backend {
            Backend::Own(driver) => Ok(driver.wait_event(timeout)),
            Backend::Attached(attached) => attached.wait_event(timeout).map_err(|_| CliError::Detached),
        }
    }

    /// Applies an event, and returns the changes in it.
    pub(crate) fn fold(&mut self, event: Event) -> Result<Vec<Delta>, CliError> {
        match event {
            Event::Model(model) => {
                self.model = *model;
                self.room_names.handle_change(&self.model);
            }
            Event::Changed(deltas) => {
                self.model.apply_all(&deltas);
                self.room_names.handle_change(&self.model);
                if deltas.contains(&Delta::OrphanHistory) && self.model.orphaned().next().is_some() {
                    warn(format!(
                        "the servers were restored from an older state, or have split into two clusters. `{CHAT} \
                         conversations` lists what this device had as \"(kept here)\": send again what is missing"
                    ));
                }
                return Ok(deltas);
            }
            Event::Answer { ticket, outcome } => _ = self.answers.insert(ticket, outcome),
            Event::Queued { ticket, key } => _ = self.keys.insert(ticket, key),
            Event::Broken(why) => return Err(CliError::Refused(why)),
        }
        Ok(Vec::new())
    }

    /// Waits up to `timeout` for the next event, and returns the changes in it.
    pub(crate) fn next_changes(&mut self, timeout: Duration) -> Result<Vec<Delta>, CliError> {
        self.wait_event(timeout)?.map_or(Ok(Vec::new()), |event| self.fold(event))
    }

    /// Applies events until `holds` is true. Returns false if that takes longer than the timeout.
    pub(crate) fn wait(&mut self, holds: impl Fn(&Self) -> Result<bool, CliError>) -> Result<bool, CliError> {
        self.wait_within(self.timeout, holds)
    }

    /// Applies events until `holds` is true. Returns false after `timeout`.
    pub(crate) fn wait_within(
        &mut self,
        timeout: Duration,
        holds: impl Fn(&Self) -> Result<bool, CliError>,
    ) -> Result<bool, CliError> {
        let begun = Clock::start();
        while !holds(self)? {
            match self.wait_event(timeout.saturating_sub(begun.elapsed()))? {
                Some(event) => drop(self.fold(event)?),
                None => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Fails if the driver has stopped trying to log in, so that waiting for it is of no use.
    pub(crate) fn check_login(&self) -> Result<(), CliError> {
        match &self.model.link.state {
            LinkState::LogInNeeded { why } => Err(CliError::NotLoggedIn(hint(why))),
            LinkState::Stopped { why } => Err(CliError::Unreachable(why.clone())),
            _ => Ok(()),
        }
    }

    /// Waits until this device has caught up with the node.
    pub(crate) fn connect(&mut self) -> Result<(), CliError> {
        self.connect_within(self.timeout)
    }

    /// Connects, but gives up after `patience` unless a server has answered by then. On a slow link, the handshakes alone
    /// take seconds.
    fn connect_within(&mut self, patience: Duration) -> Result<(), CliError> {
        let has_caught_up = |client: &Self| {
            client.check_login()?;
            Ok(client.model.link.state == LinkState::Online && client.model.synced)
        };
        if !self.wait_within(patience, has_caught_up)? {
            if !self.has_reached_a_server() {
                return Err(self.unreachable_after(patience));
            }
            if !self.wait_within(self.timeout.saturating_sub(patience), has_caught_up)? {
                return Err(self.unreachable());
            }
        }
        if self.model.failed_logins > 0 && !self.is_attached() {
            warn(failed_logins(self.model.failed_logins));
        }
        for dismissal in self.warn_of_security_events()? {
            self.answer(dismissal)?;
        }
        Ok(())
    }

    /// Prints the warnings about the second factor that this profile has not shown yet. Returns the tickets of the commands
    /// that note this in the profile.
    ///
    /// An attached program prints none, because the owner of the profile shows them.
    pub(crate) fn warn_of_security_events(&mut self) -> Result<Vec<Ticket>, CliError> {
        let mut tickets = Vec::new();
        for warning in Vec::from_iter(self.model.security_warnings(Clock::start().unix_ms())) {
            if self.is_attached() || self.shown_warnings.contains(&warning) {
                continue;
            }
            warn(format_args!(
                "{} If that was not you, change your password (`{CHAT} passwd`, or in your organisation's directory), and \
                 check `{CHAT} devices`",
                warning.describe(&date_and_time(warning.time_ms))
            ));
            self.shown_warnings.push(warning);
            tickets.push(self.send(Command::dismiss(warning))?);
        }
        Ok(tickets)
    }

    /// Connects as [`Client::connect`] does. If the data on disk `is_enough`, a missing server or login is no error,
    /// and its reason is returned. A server must then be reached within [`OFFLINE_FALLBACK_TIMEOUT`].
    pub(crate) fn connect_unless(&mut self, is_enough: bool) -> Result<Option<String>, CliError> {
        let patience = if is_enough { self.timeout.min(OFFLINE_FALLBACK_TIMEOUT) } else { self.timeout };
        match self.connect_within(patience) {
            Ok(()) => Ok(None),
            Err(CliError::Unreachable(why) | CliError::NotLoggedIn(why)) if is_enough && !self.model.is_revoked() => {
                Ok(Some(why))
            }
            Err(stop) => Err(stop),
        }
    }

    fn has_reached_a_server(&self) -> bool {
        let link = &self.model.link;
        match &link.state {
            LinkState::Online => true,
            // The owner of the profile may have had its last answer long ago.
            LinkState::Connecting { address } => *address == link.address && !self.is_attached(),
            _ => false,
        }
    }

    /// Connects, or warns that local data is shown. That data is available even without a login.
    pub(crate) fn connect_or_use_local(&mut self) -> Result<(), CliError> {
        if let Some(why) = self.connect_unless(!self.model.conversations.is_empty())? {
            warn(format_args!("{}: showing local data", for_line(&why)));
        } else {
            self.warn_if_stale(self.model.link.stale);
        }
        Ok(())
    }

    /// Warns, at most once, that no majority has confirmed what is printed.
    pub(crate) fn warn_if_stale(&mut self, is_stale: bool) {
        if is_stale && !std::mem::replace(&mut self.has_warned_stale, true) {
            warn("this server reaches no majority, so recent changes may be missing");
        }
    }

    pub(crate) fn unreachable(&self) -> CliError {
        self.unreachable_after(self.timeout)
    }

    fn unreachable_after(&self, waited: Duration) -> CliError {
        let link = &self.model.link;
        if link.stale && link.state == LinkState::Online {
            return CliError::Unreachable(format!(
                "{} is reachable, but the cluster has no majority, so nothing can be stored now (waited {waited:?})",
                link.address
            ));
        }
        let why = match (link.why(), &link.state) {
            (Some(why), _) => why.to_owned(),
            (_, LinkState::Connecting { address }) if *address == link.address => {
                return CliError::Unreachable(format!(
                    "{address} is reachable but did not answer within {waited:?}; the cluster may have no majority"
                ));
            }
            (_, LinkState::Connecting { address }) => format!("{address} does not answer"),
            _ => "the node did not answer in time".to_owned(),
        };
        CliError::Unreachable(format!(
            "no server reached within {waited:?}: {why}. If all servers have moved, give the new client link with --connect"
        ))
    }

    pub(crate) fn send(&mut self, command: Command) -> Result<Ticket, CliError> {
        match &mut self.backend {
            Backend::Own(driver) => driver.send(command).map_err(|error| CliError::Refused(error.to_string())),
            Backend::Attached(attached) => attached.send(&command).map_err(|_| CliError::Detached),
        }
    }

    /// Outbox key of the write with this ticket, once it is on disk.
    pub(crate) fn key(&self, ticket: Ticket) -> Option<u64> {
        self.keys.get(&ticket).copied()
    }

    /// Whether the answer to a command has come.
    pub(crate) fn has_answer(&self, ticket: Ticket) -> bool {
        self.answers.contains_key(&ticket)
    }

    pub(crate) fn take_answer(&mut self, ticket: Ticket) -> Option<Result<Answer, Failure>> {
        self.answers.remove(&ticket)
    }

    /// Sends a write and waits until it is stored. Without an answer in time it is cancelled, if that is possible.
    pub(crate) fn write(&mut self, command: Command) -> Result<Answer, CliError> {
        let ticket = self.write_unchecked(command)?;
        self.answer(ticket)
    }

    /// Runs `attempt`, which sends a command and waits for the answer. If the cluster wants a recent password first, asks
    /// for that and runs `attempt` once more.
    fn with_recent_password(
        &mut self,
        attempt: impl Fn(&mut Self) -> Result<Ticket, CliError>,
    ) -> Result<Ticket, CliError> {
        let ticket = attempt(self)?;
        if !self.is_refused_with(ticket, Code::PasswordNeeded) {
            return Ok(ticket);
        }
        self.take_answer(ticket);
        if self.passwords.prompts("SAMIRA_PASSWORD") {
            warn("this needs your password again");
        }
        let password = self.own_credentials()?.password;
        let confirmation = self.send(Command::Reauthenticate(password.wire().into()))?;
        self.answer(confirmation)?;
        attempt(self)
    }

    /// How the user logs in.
    pub(crate) fn security(&mut self) -> Result<OwnedSecurity, CliError> {
        if let Answer::Security(found) = self.ask(Command::security())? { Ok(found) } else { Err(unexpected_answer()) }
    }

    /// Asks for the password of the user who is logged in.
    pub(crate) fn own_credentials(&mut self) -> Result<Box<Credentials>, CliError> {
        let method = Method::from_number(self.security()?.method).unwrap_or_default();
        if method == Method::Provider {
            return Err(CliError::Refused(format!(
                "this account has no password here. In your browser, choose Settings, Link a device. Then run `{CHAT} login` \
                 with that link, and repeat this command. If the browser makes no link, ask an operator for a login link"
            )));
        }
        Ok(Credentials::new(
            method,
            self.model.account.as_ref().map_or("", |own| &own.username),
            &self.passwords.read("Password: ", "SAMIRA_PASSWORD")?,
        ))
    }

    /// Like [`Client::write`], but leaves the answer, which may be a refusal, for [`Client::answer`].
    pub(crate) fn write_unchecked(&mut self, command: Command) -> Result<Ticket, CliError> {
        self.with_recent_password(|client| {
            let ticket = client.send(command.clone())?;
            if client.wait(|client| Ok(client.has_answer(ticket)))? { Ok(ticket) } else { Err(client.give_up(ticket)) }
        })
    }

    /// Cancels a write that timed out, unless it may have been sent.
    pub(crate) fn give_up(&mut self, ticket: Ticket) -> CliError {
        let text = self.unreachable().text().to_owned();
        match self.key(ticket).map(|key| self.ask(Command::Discard { key })) {
            Some(Ok(_)) => CliError::Unreachable(format!("not sent: {text}")),
            None | Some(Err(_)) => CliError::OutcomeUnknown(format!(
                "not known whether it was stored: {text}. It stays in the outbox, and the next command retries it without creating a duplicate"
            )),
        }
    }

    /// Whether the answer to a command has come, and is a refusal with this code.
    pub(crate) fn is_refused_with(&self, ticket: Ticket, code: Code) -> bool {
        matches!(self.answers.get(&ticket), Some(Err(Failure::Refused(refusal))) if refusal.code == code)
    }

    /// The message with this number, if the user can see it.
    pub(crate) fn message(
        &mut self,
        conversation: u64,
        number: u64,
    ) -> Result<Option<client_core::model::Message>, CliError> {
        match self.ask(Command::message(conversation, number))? {
            Answer::Messages { messages, .. } => Ok(messages.into_iter().find(|message| message.number == number)),
            _ => Err(unexpected_answer()),
        }
    }

    /// Sends a command and waits for its answer.
    pub(crate) fn ask(&mut self, command: Command) -> Result<Answer, CliError> {
        let is_read = command.as_read().is_some();
        let ticket = self.ask_unchecked(command)?;
        let answer = self.answer(ticket)?;
        self.warn_if_stale(match &answer {
            Answer::Found { is_local: true, .. } => false,
            Answer::Found { stale, .. }
            | Answer::Members { stale, .. }
            | Answer::People { stale, .. }
            | Answer::Rooms(Page { stale, .. })
            | Answer::Accounts(Page { stale, .. })
            | Answer::Invitations(Page { stale, .. })
            | Answer::Reports(Page { stale, .. })
            | Answer::Audit(Page { stale, .. }) => *stale,
            Answer::Policy(policy) => policy.stale,
            _ => is_read && self.model.link.stale,
        });
        Ok(answer)
    }

    /// Like [`Client::ask`], but leaves the answer, which may be a refusal, for [`Client::answer`].
    pub(crate) fn ask_unchecked(&mut self, command: Command) -> Result<Ticket, CliError> {
        self.with_recent_password(|client| {
            let ticket = client.send(command.clone())?;
            client.wait_for_answer(ticket).map(|()| ticket)
        })
    }

    fn wait_for_answer(&mut self, ticket: Ticket) -> Result<(), CliError> {
        let mut timeouts = 0;
        while !self.wait(|client| Ok(client.has_answer(ticket)))? {
            timeouts += 1;
            if !self.model.link.busy {
                return Err(self.unreachable());
            }
            let why = self.model.link.why().unwrap_or("the server is busy");
            if timeouts == BUSY_TIMEOUTS_MAX {
                return Err(CliError::Unreachable(format!("gave up after {:?}: {why}", self.timeout * timeouts)));
            } else if timeouts == 1 {
                warn(format_args!("{} (retrying)", for_line(why)));
            }
        }
        Ok(())
    }

    pub(crate) fn answer(&mut self, ticket: Ticket) -> Result<Answer, CliError> {
        self.wait_for_answer(ticket)?;
        match self.take_answer(ticket).expect("it was there") {
            Ok(answer) => Ok(answer),
            Err(Failure::Refused(refusal)) if refusal.code == Code::BadCredentials && !self.model.is_empty() => {
                let name = self.model.account.as_ref().map_or("its owner", |account| &account.username);
                Err(CliError::RefusedWith(
                    refusal.code,
                    format!(
                        "{}. If the password was changed or reset, use the new one. If the servers were restored from an \
                     older backup, they may not know {name} any more: then sign up again with another profile \
                     (`{CHAT} --profile NEW --connect LINK signup {name}`). This one stays readable",
                        refusal.text
                    ),
                ))
            }
            Err(failure) => Err(error_of(failure)),
        }
    }

    /// Whether a node is connected and has a majority.
    pub(crate) fn is_current(&self) -> bool {
        self.model.link.has_majority()
    }

    /// Waits until the engine has refetched the settings of the rooms that an older release has stored.
    ///
    /// An attached program does not wait, because an owner of that release would never refetch them.
    pub(crate) fn wait_for_room_settings(&mut self) -> Result<(), CliError> {
        if self.is_attached() {
            return Ok(());
        }
        self.wait_for_refetch(|model| !model.rooms().any(|(_, room)| room.needs_settings_refetch()))
    }

    /// Waits until these rooms have their deletions and unread counts.
    pub(crate) fn settle(&mut self, rooms: &[u64]) -> Result<(), CliError> {
        self.wait_for_refetch(|model| rooms.iter().all(|&id| model.is_settled(id)))
    }

    /// Waits for data that the engine fetches by itself. Without a majority, or after the timeout, the local data has to do.
    fn wait_for_refetch(&mut self, is_complete: impl Fn(&Model) -> bool) -> Result<(), CliError> {
        self.wait(|client| Ok(!client.is_current() || is_complete(&client.model))).map(drop)
    }

    // ---- people ------------------------------------------------------------------------------------------------

    /// All people who match a pattern, by user name.
    pub(crate) fn users(&mut self, pattern: &str) -> Result<Vec<Person>, CliError> {
        let mut all = Vec::new();
        loop {
            let ask = Command::read(Request::Users(request::Users { pattern, skip: all.len() as u64, limit: 0 }));
            let Answer::People { people, total, .. } = self.ask(ask)? else { return Ok(all) };
            let is_empty = people.is_empty();
            all.extend(people);
            if is_empty || all.len() as u64 >= total {
                return Ok(all);
            }
        }
    }

    /// Commands that fetch the names that these messages need and this device lacks. Empty while offline.
    pub(crate) fn name_requests<'a>(&self, messages: impl IntoIterator<Item = &'a Message>) -> Vec<Command> {
        self.people_requests(messages.into_iter().flat_map(Message::users))
    }

    /// Commands that fetch those of these users that this device lacks. Empty while offline. The id 0 is skipped.
    pub(crate) fn people_requests(&self, users: impl IntoIterator<Item = u64>) -> Vec<Command> {
        let model = &self.model;
        if model.link.state != LinkState::Online {
            return Vec::new();
        }
        let is_unknown = |user: &u64| *user != 0 && *user != model.me() && !model.people.contains_key(user);
        let users: BTreeSet<_> = users.into_iter().filter(is_unknown).collect();
        Vec::from_iter(users)
            .chunks(PEOPLE_PER_REPLY_MAX)
            .map(|users| Command::read(Request::People(request::People { users: users.to_vec() })))
            .collect()
    }

    /// Fetches the names that these messages need. If that fails, they are shown with user ids.
    pub(crate) fn fetch_names(&mut self, messages: &[Message]) {
        self.fetch_people(messages.iter().flat_map(Message::users));
    }

    /// Fetches the names of these users. If that fails, they are shown with user ids.
    pub(crate) fn fetch_people(&mut self, users: impl IntoIterator<Item = u64>) {
        let _ = self.people_requests(users).into_iter().try_for_each(|command| self.ask(command).map(drop));
    }

    // ---- who ---------------------------------------------------------------------------------------------------

    /// Finds the recipient that WHO names.
    pub(crate) fn target(&self, who: &str) -> Result<Target, CliError> {
        Ok(match Who::parse(who)? {
            Who::Conversation(id) => Target::Conversation(id),
            Who::Room(name) => Target::Conversation(self.room_names.own_room(&self.model, name)?),
            Who::Person(name) => match self.model.direct(name) {
                Some(found) => Target::Conversation(found.id),
                // The node finds the person, however the name was typed.
                None => Target::Username(name.to_owned()),
            },
        })
    }

    /// Finds the conversation that WHO names; an error if there is none.
    pub(crate) fn conversation(&self, who: &str) -> Result<&Conversation, CliError> {
        let found = match Who::parse(who)? {
            Who::Conversation(id) => self.model.conversations.get(&id),
            Who::Room(name) => self.model.conversations.get(&self.room_names.own_room(&self.model, name)?),
            Who::Person(name) => self.model.direct_typed(name),
        };
        found.ok_or_else(|| {
            let hint = room_hint(&self.model, who);
            let hint =
                hint.unwrap_or_else(|| format!("send something first, or use its #NUMBER from `{CHAT} conversations`"));
            CliError::RefusedWith(Code::NoSuchConversation, format!("there is no conversation with {who}: {hint}"))
        })
    }
}

/// Reports the alarms that a program has left in the outbox when it was killed, because opening the profile sends them.
fn warn_of_unsent_alarms(model: &Model) {
    for alarm in model.unsent_alarms() {
        let kind = if alarm.is_drill { "a drill" } else { "an alarm" };
        let is_late = Clock::start().unix_ms().abs_diff(alarm.created_ms) >= ALARM_DELAY_MS_MAX;
        let fate = if is_late { "is too old to be sent" } else { "may be sent now" };
        let room = title(model, alarm.room);
        warn(format_args!("{kind} in {room} was left in the outbox, and {fate}: check with `{CHAT} alarm status`"));
    }
}

/// Converts an error of the start into a reason to end the program.
fn error_of_start(error: &StartError) -> CliError {
    match error {
        StartError::Profile(ProfileError::Io { .. }) | StartError::Store(_) | StartError::Io(_) => {
            CliError::Refused(error.to_string())
        }
        _ => CliError::Usage(error.to_string()),
    }
}

/// Error for an answer of another kind than the command has.
pub(crate) fn unexpected_answer() -> CliError {
    CliError::Refused("unexpected reply from the server: check that it runs a current release".to_owned())
}

/// Warning about wrong passwords that were given since the last login.
fn failed_logins(count: u64) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!(
        "{count} failed login{plural} since your last visit; if that was not you, change your password (`{CHAT} passwd`)"
    )
}

fn hint(why: &str) -> String {
    format!("{why} (`{CHAT} login NAME`, or `{CHAT} signup NAME`)")
}

fn error_of(failure: Failure) -> CliError {
    let text = failure.to_string();
    match failure {
        Failure::Offline(_) => CliError::Unreachable(text),
        Failure::Unknown => CliError::OutcomeUnknown(text),
        Failure::LogInNeeded(why) => CliError::NotLoggedIn(hint(&why)),
        Failure::Refused(refusal) if refusal.code == Code::EnrolmentNeeded => CliError::RefusedWith(
            refusal.code,
            format!("this needs two-factor authentication: run `{CHAT} two-factor on`, and then repeat this command"),
        ),
        Failure::Refused(refusal) if refusal.text.is_empty() => {
            CliError::RefusedWith(refusal.code, format!("refused by the node ({:?})", refusal.code))
        }
        Failure::Refused(refusal) => CliError::RefusedWith(refusal.code, text),
        Failure::Busy(_) => CliError::RefusedWith(Code::Busy, text),
        Failure::TooLate | Failure::Cancelled | Failure::NotNow(_) => CliError::Refused(text),
    }
}
