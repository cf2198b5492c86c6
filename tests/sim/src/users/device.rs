//! A simulated user's device: the full client library, and the model that a window would show.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use client_core::app::describe::conversations::pin;
use client_core::command::{Answer, Command, Event, Failure, Ticket};
use client_core::link::Link;
use client_core::model::{Delta, LinkState, Message, MessageSource, Model, Target, Write, WriteState, is_orphaned};
use client_native::net::driver::{Driver, Settings};
use fastrand::Rng;
use sim_os::{Machine, Process, WallClock};
use wire::codec::Codec;
use wire::limits::{ALARM_DELAY_MS_MAX, OUTCOMES_KEPT};
use wire::v2::{Code, Request};

use super::rooms::actions::Actor;
use super::rooms::answers;
use super::rooms::session::REFUSALS;
use super::workload::{PEOPLE, is_workload_running, think_time};
use crate::checks::caches;
use crate::checks::messages::WriteStatus;
use crate::checks::visibility::Viewer;
use crate::coverage::Observed;
use crate::plan::{Moment, pick};
use crate::run_outcome::{count, has_counted, lock, reach, require};
use crate::servers;
use crate::time::{ms, true_ms};
use crate::users::workload::password_of;
use crate::watch::{self, messages};

pub(crate) struct Device {
    pub(crate) name: &'static str,
    pub(crate) account: &'static str,
    pub(crate) machine: Machine,
    settings: Settings,
    person: Mutex<Person>,
}

/// What the user remembers, which survives client restarts.
struct Person {
    rng: Rng,
    /// Source of the choices in rooms; `None` if the user does nothing there.
    room_rng: Option<Rng>,
    /// Source of the choices about alarms; `None` if the user takes no part in them.
    alarm_rng: Option<Rng>,
    /// How far the device's wall clock is ahead.
    clock_ahead: Duration,
    process: Option<Process>,
    shown: Model,
    /// Commands of the running program that have no answer yet.
    asked: BTreeMap<Ticket, Asked>,
    /// Whether the profile was rolled back. The cluster treats its old token as stolen.
    has_old_profile: bool,
    /// Whether the next thing that the user does is to load older messages.
    scrolls_back: bool,
    /// Whether a node has welcomed the client, and has not answered its login yet.
    is_logging_in: bool,
}

impl Person {
    /// Whether the client may send blanks in place of messages, so that the write of an alarm overtakes them.
    fn may_send_blanks(&self) -> bool {
        self.alarm_rng.is_some()
    }
}

/// A command that the user has given.
struct Asked {
    command: Command,
    /// True time at which it was given, in milliseconds since 1970.
    time_ms: u64,
}

impl Device {
    /// Starts a new device, which signs up or logs in.
    pub(crate) fn add(
        (name, account): (&'static str, &'static str),
        link: Link,
        signs_up: bool,
        mut rng: Rng,
    ) -> Arc<Self> {
        let settings = Settings {
            directory: Some("/profile".into()),
            link: Some(link),
            codec: pick(&mut rng, &[Codec::Samira2, Codec::Json2]),
            device_name: name.to_owned(),
            ..Settings::default()
        };
        let person = Person {
            rng,
            room_rng: None,
            alarm_rng: None,
            clock_ahead: Duration::ZERO,
            process: None,
            shown: Model::default(),
            asked: BTreeMap::new(),
            has_old_profile: false,
            scrolls_back: false,
            is_logging_in: false,
        };
        let device =
            Arc::new(Device { name, account, machine: Machine::new(name), settings, person: Mutex::new(person) });
        let sign_up = Command::SignUp {
            username: account.into(),
            nickname: String::new(),
            password: password_of(account),
            invitation: None,
        };
        device.start(vec![if signs_up { sign_up } else { device.log_in() }]);
        device
    }

    /// Replaces the user's random number generator.
    pub(crate) fn choose_by(&self, rng: Rng) {
        self.person().rng = rng;
    }

    /// Lets the user act in rooms too.
    pub(crate) fn use_rooms(&self, rng: Rng) {
        self.person().room_rng = Some(rng);
    }

    /// Lets the user raise and answer alarms too.
    pub(crate) fn use_alarms(&self, rng: Rng) {
        self.person().alarm_rng = Some(rng);
    }

    pub(crate) fn shown(&self) -> Model {
        self.person().shown.clone()
    }

    /// Lets the user load the messages that are only on disk.
    pub(crate) fn scroll_back(&self) {
        self.person().scrolls_back = true;
    }

    pub(crate) fn is_online(&self) -> Result<()> {
        let Model { link, synced, .. } = &self.person().shown;
        ensure!(
            link.state == LinkState::Online && !link.stale && *synced,
            "{} has {link:?}, synced: {synced}",
            self.name
        );
        Ok(())
    }

    /// Whether the node with this name has welcomed the client, and has not answered its login yet.
    pub(crate) fn is_logging_in_at(&self, node: &str) -> bool {
        let person = self.person();
        person.is_logging_in && person.shown.link.node == node
    }

    /// Whether the program runs, and the cluster has answered all of its writes.
    pub(crate) fn has_all_answers(&self) -> bool {
        let Person { process, shown, asked, .. } = &*self.person();
        let waits = shown.outbox.values().any(|write| write.is_unanswered());
        process.is_some_and(|process| !process.has_ended()) && shown.synced && asked.is_empty() && !waits
    }

    /// Cuts the power after `slices` time slices, and restarts after `time`.
    pub(crate) fn power_cycle(self: &Arc<Self>, slices: u32, time: Duration) {
        let process = self.person().process;
        process.into_iter().for_each(|process| process.wait_slices(slices, ms(1000)));
        self.machine.cut_power();
        sleep(time);
        self.start(Vec::new());
    }

    /// Copies the profile, and restarts from that copy after `time`.
    pub(crate) fn roll_back_profile(self: &Arc<Self>, time: Duration) {
        let (image, shown) = (self.machine.image(), self.shown());
        messages().profile_copied(self.name);
        sleep(time);
        self.machine.replace_disk(image);
        messages().profile_lost(self.name);
        self.person().shown = shown;
        self.person().has_old_profile = true;
        self.start(Vec::new());
    }

    /// Starts the client, unless it is running.
    pub(crate) fn start(self: &Arc<Self>, commands: Vec<Command>) {
        let (mut person, device) = (self.person(), self.clone());
        if person.process.is_none_or(Process::has_ended) {
            person.asked.clear();
            person.shown.synced = false;
            person.process = Some(self.machine.start(move || require(device.work(commands))));
        }
    }

    fn work(&self, mut commands: Vec<Command>) -> Result<()> {
        let driver = Driver::start(self.settings.clone(), || ())?;
        let mut due = sim_os::now() + think_time(&mut self.person().rng);
        loop {
            for command in commands.drain(..) {
                let time_ms = true_ms();
                let ticket = driver.send(command.clone())?;
                self.person().asked.insert(ticket, Asked { command, time_ms });
            }
            let event = driver.wait_event(due.saturating_sub(sim_os::now()));
            let person = &mut *self.person();
            match event {
                Some(Event::Model(model)) => self.reopened(person, *model)?,
                Some(Event::Changed(deltas)) => {
                    deltas.iter().try_for_each(|delta| self.changed(person, delta))?;
                    caches::check_known(&watch::rooms(), &person.shown)?;
                }
                Some(Event::Answer { ticket, outcome }) => {
                    let asked = person.asked.remove(&ticket);
                    if let Some(asked) = &asked {
                        self.check_alarm_outcome(person.shown.me(), asked, &outcome)?;
                    }
                    self.answered(person, asked.map(|asked| asked.command), outcome)?
                }
                Some(Event::Queued { .. }) => {}
                Some(Event::Broken(why)) => bail!("a client goes on: {why}"),
                None => (commands, due) = (self.choose(person), sim_os::now() + think_time(&mut person.rng)),
            }
        }
    }

    /// Chooses the user's next commands.
    fn choose(&self, person: &mut Person) -> Vec<Command> {
        let Person { rng, room_rng, shown, asked, scrolls_back, .. } = person;
        if std::mem::take(scrolls_back) {
            let oldest = shown.conversations.values().filter_map(|talk| Some((talk.id, *talk.messages.keys().next()?)));
            return oldest
                .map(|(conversation, before)| Command::History { conversation, before, limit: 100 })
                .collect();
        }
        if matches!(shown.link.state, LinkState::LogInNeeded { .. }) {
            return Vec::from_iter(
                Some(self.log_in()).filter(|login| asked.values().all(|other| other.command != *login)),
            );
        }
        if !is_workload_running() {
            return Vec::new();
        }
        let mut commands = self.choose_direct(shown, rng);
        if let Some(rng) = room_rng {
            let (actor, peer) = (Actor { device: self.name, account: self.account }, pick(rng, &PEOPLE));
            commands.extend(actor.choose(rng));
            let talk = shown.direct(peer).filter(|_| rng.bool());
            commands.extend(talk.and_then(|talk| actor.revise(&watch::rooms(), talk.id, talk.last_number, peer, rng)));
            commands.extend(
                rng.choice(shown.conversations.keys()).filter(|_| rng.u8(..8) == 0).map(|&id| Command::View(Some(id))),
            );
        }
        commands.extend(self.choose_for_alarm(person));
        commands
    }

    /// Chooses what the user does about alarms, and the messages that such a write then has to overtake.
    fn choose_for_alarm(&self, Person { alarm_rng, clock_ahead, shown, .. }: &mut Person) -> Vec<Command> {
        let Some(rng) = alarm_rng else { return Vec::new() };
        // No run is long enough for the client to give an alarm up, so its clock skips the wait.
        if shown.unsent_alarms().next().is_some() && rng.u8(..3) == 0 {
            *clock_ahead += ms(ALARM_DELAY_MS_MAX);
            self.machine.set_clock(WallClock::Ahead(*clock_ahead));
        }

        let actor = Actor { device: self.name, account: self.account };
        let Some(command) = actor.choose_for_alarm(rng) else { return Vec::new() };
        let mut commands = Vec::new();
        if servers::LIMITS_WRITES.load(Relaxed) && shown.outbox.len() < 4 && rng.u8(..3) == 0 {
            let to = pick(rng, &PEOPLE);
            for _ in 0..servers::LOW_WRITE_RATE.burst + 3 {
                let text = messages().write(self.name, [self.account, to], 0);
                commands.push(Command::Send { to: Target::Username(to.into()), text: text.into() });
            }
        }
        commands.push(command);
        commands
    }

    /// Checks the outcome of a command that raises or answers an alarm, or reads a roll call.
    fn check_alarm_outcome(&self, me: u64, asked: &Asked, outcome: &Result<Answer, Failure>) -> Result<()> {
        let request = match &asked.command {
            Command::Read(request) => request.decode(),
            Command::Write(write) => write.request(0),
            _ => None,
        };
        // A restored profile may get the outcome of another write, and a forgotten outcome may have been a refusal.
        let is_own_outcome = !has_counted("fault OldProfile");
        match (&asked.command, request, outcome) {
            (_, Some(Request::RollCall(wanted)), Ok(Answer::RollCall(page))) => {
                answers::check_roll_call(me, &wanted, page, asked.time_ms)
            }
            (_, Some(Request::RollCalls(wanted)), Ok(Answer::RollCalls(page))) => {
                answers::check_list(me, &wanted, page, asked.time_ms)
            }
            (Command::Write(write), Some(Request::Answer(_)), Ok(_)) if is_own_outcome && keeps_all_outcomes() => {
                answers::check_acknowledged(me, write, asked.time_ms)
            }
            (_, Some(Request::Alarm(alarm)), &Ok(Answer::Stored { conversation, number }))
                if is_own_outcome && number != 0 =>
            {
                messages().set_status(alarm.text, WriteStatus::Stored)?;
                messages().seen(self.account, (conversation, number), alarm.text)
            }
            (_, Some(Request::Alarm(alarm)), Err(Failure::Refused(refusal))) => {
                // An alarm that the client has given up may still have been stored.
                count("alarms given up", usize::from(refusal.code == Code::AlarmTooLate));
                if is_own_outcome && REFUSALS.contains(&refusal.code) {
                    messages().set_status(alarm.text, WriteStatus::Refused)?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn choose_direct(&self, shown: &Model, rng: &mut Rng) -> Vec<Command> {
        let to = pick(rng, &PEOPLE);
        let send = |rng: &mut Rng| {
            let text = messages().write(self.name, [self.account, to], pick(rng, &[0, 0, 0, 0, 0, 100, 100, 3000]));
            Command::Send { to: Target::Username(to.into()), text: text.into() }
        };
        let command = match (rng.u8(..16), shown.direct(to)) {
            (0, _) => return (0..rng.u8(2..8)).map(|_| send(rng)).collect(),
            (1, _) => Command::view_limit(rng.u64(1..4)),
            (2..5, Some(talk)) if talk.has_backlog() => Command::Next { conversation: talk.id },
            (2..6, Some(talk)) => Command::MarkRead { conversation: talk.id, upto: talk.readable() },
            (6, Some(talk)) => Command::History { conversation: talk.id, before: 0, limit: 3 },
            (7, Some(talk)) => {
                let own = talk.messages.values().rfind(|message| message.sender == shown.me() && !message.deleted);
                let Some(own) = own else { return Vec::new() };
                messages().set_deletion((talk.id, own.number), WriteStatus::Unknown);
                Command::delete(talk.id, vec![own.number])
            }
            (8, Some(talk)) if talk.last_number % 4 == 3 => Command::mark_unread_from(talk.id, talk.last_number),
            (8, Some(talk)) if talk.last_number % 2 == 1 => Command::mark_unread(talk.id, rng.bool(), shown.me()),
            (8, Some(talk)) => pin(talk.id, rng.bool()),
            _ => send(rng),
        };
        vec![command]
    }

    /// Compares the model loaded from disk with the one that was shown before the client exited.
    fn reopened(&self, person: &mut Person, model: Model) -> Result<()> {
        caches::check_kept(&watch::rooms(), &person.shown, &model)?;
        caches::check_known(&watch::rooms(), &model)?;
        for (id, before) in person.shown.conversations.iter().filter(|(_, talk)| talk.room.is_none()) {
            for message in before.messages.values().filter(|message| !message.deleted) {
                match model.conversations.get(id).and_then(|talk| talk.messages.get(&message.number)) {
                    // Only the tail is loaded. The suite of the stores checks that the rest stays on disk.
                    None if model
                        .conversations
                        .get(id)
                        .is_some_and(|talk| message.number < talk.tail_from(model.me())) => {}
                    None if messages().is_removed(&message.text) => {}
                    Some(held) if held.deleted => messages().missed((*id, message.number))?,
                    Some(held) if held.details().changed > message.details().changed => {}
                    held => ensure!(held == Some(message), "a client keeps what it has shown: {message:?} is {held:?}"),
                }
            }
        }
        // The client may have exited between storing a message and showing it.
        for (id, talk) in model.conversations.iter().filter(|(_, talk)| talk.room.is_none()) {
            let mut held = talk.messages.values().filter(|message| !message.deleted);
            held.try_for_each(|message| messages().seen_message(self.account, *id, message))?;
        }
        person.shown = model;
        person.shown.outbox.keys().try_for_each(|&key| record_status(&person.shown, key))?;
        self.stays_logged_in(person)
    }

    fn changed(&self, person: &mut Person, delta: &Delta) -> Result<()> {
        tracing::debug!(?delta);
        let was_empty = person.shown.is_empty();
        // The simulator keeps fewer outcomes than a client has writes in flight, which a real node never does. A refusal
        // for a full disk, or that of a blank, can then be forgotten, and its retry is answered with `already_done`.
        if let Delta::Dropped { key } = delta
            && let Some(outgoing) = person.shown.outbox.get(key)
            && let Write::Send { text, .. } = &outgoing.write
            && outgoing.state.awaits_outcome()
            && (has_counted("fault FullDisk") || person.may_send_blanks())
            && !keeps_all_outcomes()
        {
            messages().set_status(text, WriteStatus::Unknown)?;
        }
        note_reached(person, delta);
        if let Delta::Message { conversation, message, source: MessageSource::Outbox } = delta {
            check_local_copy(&person.shown, *conversation, message)?;
        }
        person.shown.apply(delta);
        match delta {
            Delta::Message { conversation, .. } | Delta::Deleted { conversation, .. } if is_room(*conversation) => {
                check_room_delta(person.shown.me(), delta)?
            }
            Delta::OrphanHistory if has_counted("fault Rollback") => count("histories orphaned", 1),
            Delta::Wipe if has_counted("logout-all") => {}
            Delta::Wipe | Delta::OrphanHistory => ensure!(was_empty, "a client keeps what it has shown: {delta:?}"),
            Delta::Message { conversation, message, .. } if message.deleted => {
                messages().missed((*conversation, message.number))?
            }
            Delta::Message { conversation, message, .. } => {
                messages().seen_message(self.account, *conversation, message)?
            }
            Delta::Deleted { conversation, number } => messages().missed((*conversation, *number))?,
            Delta::Queued(outgoing) => record_status(&person.shown, outgoing.key)?,
            Delta::WriteState { key, state: WriteState::Refused(_) | WriteState::Queued, .. } => {
                record_status(&person.shown, *key)?
            }
            Delta::Link(link) => {
                sim_os::log(format_args!("{:?} {}{}", link.state, link.node, if link.stale { " stale" } else { "" }));
                self.stays_logged_in(person)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn stays_logged_in(&self, Person { shown, has_old_profile, .. }: &Person) -> Result<()> {
        let is_out = matches!(shown.link.state, LinkState::LogInNeeded { .. } | LinkState::Stopped { .. });
        ensure!(
            !is_out
                || *has_old_profile
                || has_counted("fault Rollback")
                || shown.account.is_none()
                || has_counted("logout-all"),
            "nobody is logged out: {} has {:?}",
            self.name,
            shown.link.state
        );
        Ok(())
    }

    fn answered(&self, person: &Person, command: Option<Command>, outcome: Result<Answer, Failure>) -> Result<()> {
        tracing::debug!(?command, ?outcome);
        let command = command.map(|command| match command {
            Command::Send { to, text } => Command::Write(Write::send(to, text)),
            other => other,
        });
        match (command, outcome) {
            (None, _) => bail!("a command has one answer: {} has received another", self.name),
            (
                Some(Command::Write(ref write @ Write::Send { ref text, .. })),
                Ok(Answer::Stored { conversation, number }),
            ) => {
                // Only with small tunables can a device have more writes in flight than outcomes are retained. A
                // forgotten outcome may have been a refusal, or another write.
                let may_be_refused =
                    is_refusable(write) || ["fault FullDisk", "fault OldProfile"].into_iter().any(has_counted);
                let may_be_blank = person.may_send_blanks() && !keeps_all_outcomes();
                let is_certain = number != 0 || !(may_be_refused || may_be_blank);
                messages().set_status(text, if is_certain { WriteStatus::Stored } else { WriteStatus::Unknown })?;
                match number {
                    0 => count("outcomes forgotten", 1),
                    _ => messages().seen(self.account, (conversation, number), text)?,
                }
            }
            (Some(Command::Write(_)), Ok(Answer::Done)) if has_counted("fault OldProfile") => {}
            (Some(Command::Write(write)), Ok(_)) => {
                if let Some(Request::Delete(delete)) = write.request(0)
                    && !is_room(delete.conversation)
                {
                    messages().set_deletion((delete.conversation, delete.numbers[0]), WriteStatus::Stored);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn log_in(&self) -> Command {
        Command::LogIn { username: self.account.into(), password: password_of(self.account) }
    }

    fn person(&self) -> MutexGuard<'_, Person> {
        lock(&self.person)
    }
}

/// Records the rare states and the logins that a change shows. The change is not applied to `person.shown` yet.
fn note_reached(person: &mut Person, delta: &Delta) {
    match delta {
        Delta::Link(link) => {
            // A welcome sets the link's address to the one that is being tried, and leaves the state as it is.
            let is_at_node = matches!(&link.state, LinkState::Connecting { address } if *address == link.address);
            person.is_logging_in = is_at_node && link.state == person.shown.link.state;
            if person.is_logging_in
                && let Some(server) = servers::all().iter().find(|server| server.name == link.node)
            {
                watch::trigger(Moment::Login, server.machine);
            }
        }
        Delta::WriteState { key, state: WriteState::Queued, .. }
            if person.shown.outbox.get(key).is_some_and(|outgoing| outgoing.state == WriteState::Overtaken) =>
        {
            reach(Observed::UrgentWriteOvertakes)
        }
        Delta::WriteState { state: WriteState::Refused(refusal), .. } => match refusal.code {
            Code::Malformed if has_counted("fault FullDisk") => reach(Observed::DiskFullRefusalRepeated),
            Code::NumberTaken if person.has_old_profile => reach(Observed::SeqTaken),
            _ => {}
        },
        _ => {}
    }
}

/// Checks that a message that the client has built from its outbox still replies to the same message.
fn check_local_copy(shown: &Model, conversation: u64, message: &Message) -> Result<()> {
    let stored = WriteState::Stored { conversation, number: message.number };
    let Some(outgoing) = shown.outbox.values().find(|outgoing| outgoing.state == stored) else { return Ok(()) };
    let Write::Send { references, .. } = &outgoing.write else { return Ok(()) };

    let has_left = shown.conversations.get(&conversation).is_some_and(|talk| talk.is_left());
    if has_left && references.reply_to != 0 {
        reach(Observed::ReplyKeptInLeftRoom);
    }
    let reply_to = message.details().references.reply_to;
    ensure!(reply_to == references.reply_to, "a reply keeps its quote: {outgoing:?} has become {message:?}");
    Ok(())
}

/// Whether the nodes keep the outcomes of all writes that a client can have in flight, as real ones do.
fn keeps_all_outcomes() -> bool {
    node_base::tunables::tunables().outcomes_kept >= OUTCOMES_KEPT
}

fn is_room(conversation: u64) -> bool {
    watch::rooms().all.contains_key(&conversation)
}

/// Whether the rules may refuse a message: one to a room, a reply, or one with mentions.
fn is_refusable(write: &Write) -> bool {
    let is_to_room =
        matches!(*write, Write::Send { to: Target::Conversation(id), .. } if is_room(id) || is_orphaned(id));
    is_to_room || matches!(write, Write::Send { references, .. } if *references != Default::default())
}

/// Checks that `user` may see a message or a deletion in a room.
fn check_room_delta(user: u64, delta: &Delta) -> Result<()> {
    let viewer = Viewer { rooms: &watch::rooms(), user, has_rooms: true };
    match delta {
        // A frame of the lost history may still be under way.
        _ if has_counted("fault Rollback") => Ok(()),
        Delta::Message { source: MessageSource::Outbox, .. } => Ok(()),
        Delta::Message { conversation, message, .. } if !message.deleted => {
            viewer.text((*conversation, message.number), &message.text, 0)
        }
        Delta::Deleted { conversation, number } => viewer.erasure((*conversation, *number)),
        _ => Ok(()),
    }
}

/// Records the status that the outbox shows for a message.
fn record_status(shown: &Model, key: u64) -> Result<()> {
    let Some(outgoing) = shown.outbox.get(&key) else { return Ok(()) };
    let Write::Send { text, .. } = &outgoing.write else { return Ok(()) };
    let may_be_refused = is_refusable(&outgoing.write);
    let status = match &outgoing.state {
        WriteState::Refused(refusal) if may_be_refused && REFUSALS.contains(&refusal.code) => WriteStatus::Refused,
        WriteState::Refused(refusal) if refusal.text.contains("disk") && has_counted("fault FullDisk") => {
            WriteStatus::Refused
        }
        // These log the device out, and the simulated user confirms nothing.
        _ if outgoing.needs_confirmation()
            && ["fault OldProfile", "fault Rollback", "logout-all"].into_iter().any(has_counted) =>
        {
            WriteStatus::Unknown
        }
        // A restored profile may reuse the sequence number of a write that was applied, voided or refused.
        WriteState::Refused(refusal)
            if (refusal.code == Code::NumberTaken
                || refusal.text.contains("a retry of a write that was refused")
                || REFUSALS.contains(&refusal.code))
                && has_counted("fault OldProfile") =>
        {
            WriteStatus::Refused
        }
        WriteState::Refused(refusal) => bail!("a message is refused only for a reason: {refusal:?}"),
        // Only an acknowledgement of such a message promises something.
        WriteState::Stored { .. } if may_be_refused => return Ok(()),
        _ if may_be_refused => WriteStatus::Unknown,
        _ => WriteStatus::Queued,
    };
    messages().set_status(text, status)
}
