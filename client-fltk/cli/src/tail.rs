//! `chat tail`: prints unread messages, then new ones as they come. `chat ack` marks them as read.

use std::collections::{BTreeMap, VecDeque};
use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::Duration;

use client_core::app::describe::alarms::about;
use client_core::command::{Answer, Command, Ticket};
use client_core::model::{Conversation, Delta, Exposure, Link, LinkState, Message, Model, Revision, Room, is_orphaned};
use client_core::sanitize::for_line;
use wire::v2::Code;
use wire::v2::event::OwnedEdited;

use crate::alarm::watch::Watch;
use crate::client::Client;
use crate::output::{Output, warn};
use crate::show::{Screen, title};
use crate::{CliError, json, room};

/// Longest time that an idle `tail` outlives the reader of its output.
const CLOSED_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Deletions that are remembered. Only recent ones arrive again, and forgetting one at worst repeats its line.
const DELETIONS_MAX: usize = 4096;

/// Time after which a write counts as blocked, and between checks whether it still is.
const BLOCKED_CHECK_INTERVAL: Duration = Duration::from_millis(50);

/// Lines about edits, reactions and receipts that are buffered behind a blocked write, about 200,000. Beyond that,
/// backpressure reaches the driver.
const PENDING_BYTES_MAX: usize = 16 << 20;

/// State of `chat tail`, for one conversation or all.
struct Tail<'a> {
    only: Option<u64>,
    keep_unread: bool,
    /// Whether a direct conversation is paged like a room. `--after` needs that, because only unread messages are sure
    /// to be in memory.
    pages_direct: bool,
    out: &'a mut Output,
    /// Number of the last message shown, by conversation.
    shown: BTreeMap<u64, u64>,
    /// Titles of the followed rooms that the user is in, by id, to report when that ends.
    joined: BTreeMap<u64, String>,
    alarms: Watch,
    /// Recent deletions in rooms, as (room, number), oldest first. The same one may arrive several times.
    deleted: VecDeque<(u64, u64)>,
    /// Pending request for more of the backlog.
    next: Option<Ticket>,
    /// Whether the last such request brought nothing. Without a majority another would bring nothing either.
    was_empty: bool,
    online: bool,
    /// True while no majority answers.
    stale: bool,
    screen: Screen,
}

/// Follows one conversation or all, until the output is closed or the connection has failed for good.
pub(crate) fn run(
    open: impl Fn() -> Result<Client, CliError>,
    who: Option<&str>,
    after: Option<u64>,
    keep_unread: bool,
    out: &mut Output,
) -> Result<(), CliError> {
    let mut client = open()?;
    client.connect()?;
    let me = client.model.me();
    let mut tail = Tail {
        only: who.map(|who| client.conversation(who).map(|found| found.id)).transpose()?,
        keep_unread,
        pages_direct: after.is_some(),
        out,
        shown: client.model.conversations.values().map(|found| (found.id, found.read(me))).collect(),
        joined: BTreeMap::new(),
        alarms: Watch::default(),
        deleted: VecDeque::new(),
        next: None,
        was_empty: false,
        online: true,
        stale: false,
        screen: Screen::new(),
    };
    if let Some((id, room)) = tail.only.and_then(|id| Some((id, client.model.room(id)?)))
        && !room.role.is_member()
    {
        return Err(room::not_a_member(id, room));
    }
    let only_room = tail.only.and_then(|id| client.model.room(id));
    if let Some(about) = only_room.and_then(|room| about(&room.settings)).filter(|_| !tail.out.json) {
        warn(about);
    }
    if let Some((who, after)) = who.zip(after) {
        tail.shown.insert(conversation_reaching(&client, who, after)?, after);
    }
    tail.report_lost_rooms(&client)?;
    loop {
        match tail.follow(&mut client) {
            // The profile is free now, or has another owner.
            Err(CliError::Detached) => {
                client = open()?;
                tail.next = None;
            }
            outcome => return outcome,
        }
    }
}

/// Runs `chat ack`. It returns once the position is in the profile. Waiting for the cluster would take 5 seconds for
/// each message in a room, whose receipts are batched.
pub(crate) fn acknowledge(mut client: Client, who: &str, number: u64, out: &mut Output) -> Result<(), CliError> {
    client.connect_unless(conversation_reaching(&client, who, number).is_ok())?;
    let conversation = conversation_reaching(&client, who, number)?;
    client.ask(Command::MarkRead { conversation, upto: number })?;
    out.done(&format!("acknowledged #{number}"));
    Ok(())
}

/// Id of the conversation WHO, which must have reached `number`. A position beyond its end would silently skip messages.
fn conversation_reaching(client: &Client, who: &str, number: u64) -> Result<u64, CliError> {
    let &Conversation { id, last_number, .. } = client.conversation(who)?;
    if number > last_number {
        let text = format!("there is no message #{number}: the newest is #{last_number}");
        return Err(CliError::RefusedWith(Code::NoSuchMessage, text));
    }
    Ok(id)
}

/// Whether a message is printed. A bot would take an imported one for a new command.
fn is_news(model: &Model, message: &Message) -> bool {
    !message.details().imported || model.people.get(&model.me()).is_none_or(|me| !me.bot)
}

impl Tail<'_> {
    fn follow(&mut self, client: &mut Client) -> Result<(), CliError> {
        let link = client.model.link.clone();
        self.link(&link)?;
        loop {
            let has_advanced = self.show_pages(client)? | self.show_alarms(client)? | self.show_new(client)?;
            // A busy room would otherwise fill the memory.
            client.model.trim(None);
            // Only here, because a page that is being fetched must be checked against all deletions since.
            self.deleted.drain(..self.deleted.len().saturating_sub(DELETIONS_MAX));
            if !has_advanced {
                self.report_lost_rooms(client)?;
                self.wait(client)?;
            }
        }
    }

    /// Waits for the next event, and prints its changes.
    fn wait(&mut self, client: &mut Client) -> Result<(), CliError> {
        if client_native::platform::is_stdout_closed() {
            return Err(CliError::OutputClosed);
        }
        client.warn_of_security_events()?;
        client.next_changes(CLOSED_CHECK_INTERVAL)?.iter().try_for_each(|delta| self.print_change(client, delta))
    }

    /// Writes the output, and then marks each conversation in `read` as read up to its number. Returns whether there
    /// was output, in which case the model may have changed.
    ///
    /// Events are handled while the pipe is full. Otherwise the driver would block, and deadlock with a reader that
    /// waits for a `chat send` through that driver.
    fn flush(&mut self, client: &mut Client, read: &[(u64, u64)]) -> Result<bool, CliError> {
        let has_output = self.out.pending_bytes() > 0;
        if has_output {
            let mut output = self.out.take();
            let (done, written) = sync_channel(1);
            thread::scope(|scope| {
                let writer = scope.spawn(move || done.send(output.flush()));
                if let Ok(outcome) = written.recv_timeout(BLOCKED_CHECK_INTERVAL) {
                    return outcome;
                }
                while !writer.is_finished() && self.out.pending_bytes() < PENDING_BYTES_MAX {
                    for delta in client.next_changes(BLOCKED_CHECK_INTERVAL)? {
                        self.print_change(client, &delta)?;
                    }
                    client.model.trim(None);
                }
                written.recv().expect("the writer does not panic")
            })?;
        }
        for &(conversation, upto) in read {
            // The history may have been replaced during the write.
            if !self.keep_unread && self.shown.get(&conversation) == Some(&upto) {
                client.send(Command::MarkRead { conversation, upto })?;
            }
        }
        Ok(has_output)
    }

    /// Sends a command and waits for its answer; `None` if it fails. Unlike [`Client::ask`], this misses no change.
    fn ask(&mut self, client: &mut Client, command: Command) -> Result<Option<Answer>, CliError> {
        let ticket = client.send(command)?;
        while !client.has_answer(ticket) {
            self.wait(client)?;
        }
        Ok(client.take_answer(ticket).and_then(Result::ok))
    }

    fn is_followed(&self, conversation: u64) -> bool {
        self.only.is_none_or(|only| only == conversation)
    }

    fn is_paged(&self, conversation: &Conversation) -> bool {
        self.pages_direct || conversation.room.is_some()
    }

    /// Prints the next page of each paged conversation. Returns whether any has advanced, and so may have more.
    fn show_pages(&mut self, client: &mut Client) -> Result<bool, CliError> {
        let paged = client.model.conversations.values().filter(|found| self.is_paged(found)).map(|found| found.id);
        let paged: Vec<_> = paged.filter(|&id| !is_orphaned(id) && self.is_followed(id)).collect();
        let mut has_advanced = false;
        for conversation in paged {
            let Some(found) = client.model.conversations.get(&conversation) else { continue };
            let shown = self.shown.entry(conversation).or_insert_with(|| found.read(client.model.me()));
            *shown = found.cleared.max(*shown);
            let after = *shown;
            let Some((messages, upto)) = self.page(client, conversation, after)? else { continue };
            for command in client.name_requests(&messages) {
                self.ask(client, command)?;
            }
            // During the requests the room may have been deleted, or the history replaced.
            if self.shown.get(&conversation) != Some(&after)
                || !client.model.conversations.contains_key(&conversation)
                || client.model.room(conversation).is_some_and(Room::is_deleted)
            {
                continue;
            }
            let undeleted = messages.iter().filter(|message| !self.deleted.contains(&(conversation, message.number)));
            for message in undeleted.filter(|message| is_news(&client.model, message)) {
                self.screen.print(self.out, &client.model, conversation, message, self.only.is_none());
            }
            self.shown.insert(conversation, upto);
            has_advanced = true;
            self.flush(client, &[(conversation, upto)])?;
        }
        Ok(has_advanced)
    }

    /// The undeleted messages that follow `after` without a gap, and the number that they reach. `None` if
    /// there are none, or if they cannot be fetched now.
    fn page(
        &mut self,
        client: &mut Client,
        conversation: u64,
        after: u64,
    ) -> Result<Option<(Vec<Message>, u64)>, CliError> {
        let Some(found) = client.model.conversations.get(&conversation) else { return Ok(None) };
        if after >= found.last_number {
            return Ok(None);
        }
        let held = found.messages.range(after + 1..).map(|(_, message)| message);
        if found.room.as_ref().is_some_and(|room| !room.role.is_member()) {
            // The servers send nothing more, so this is all that there is.
            return Ok(Some((held.filter(|message| !message.deleted).cloned().collect(), found.last_number)));
        }
        // Until the revisions have been pulled, the cache may hold deleted or outdated messages.
        if !found.lacks_revisions() {
            let run =
                held.zip(after + 1..).take_while(|(message, number)| message.number == *number && !message.is_cut());
            let run: Vec<_> = run.map(|(message, _)| message).collect();
            if let Some(upto) = run.last().map(|message| message.number) {
                return Ok(Some((run.into_iter().filter(|message| !message.deleted).cloned().collect(), upto)));
            }
        }
        if client.model.link.state != LinkState::Online {
            return Ok(None);
        }
        Ok(match self.ask(client, Command::After { conversation, after })? {
            Some(Answer::After { messages, upto }) if upto > after => Some((messages, upto)),
            // Removed meanwhile. The next round prints the messages that arrived before that.
            _ if client.model.room(conversation).is_some_and(|room| !room.role.is_member()) => {
                Some((Vec::new(), after))
            }
            _ => None,
        })
    }

    /// Prints the alarms that have started or ended, and the calls for help. Returns whether there were any.
    fn show_alarms(&mut self, client: &mut Client) -> Result<bool, CliError> {
        let rooms = Vec::from_iter(client.model.rooms().map(|(id, _)| id).filter(|&id| self.is_followed(id)));
        let mut alarms = std::mem::take(&mut self.alarms);
        let news = alarms.poll(&rooms, client, &mut |client, command| self.ask(client, command))?;
        self.alarms = alarms;
        for one in &news {
            one.print(client, self.out);
        }
        Ok(!news.is_empty())
    }

    /// Reports rooms that the user is no longer in. That is an error if no other conversation is followed.
    fn report_lost_rooms(&mut self, client: &Client) -> Result<(), CliError> {
        let model = &client.model;
        let rooms = model.rooms().filter(|&(id, room)| room.role.is_member() && self.is_followed(id));
        let joined: BTreeMap<_, _> = rooms.map(|(id, _)| (id, title(model, id))).collect();
        for (id, title) in std::mem::replace(&mut self.joined, joined) {
            let error = match model.room(id) {
                Some(room) if room.role.is_member() => continue,
                Some(room) => room::not_a_member(id, room),
                None => CliError::RefusedWith(Code::NoSuchConversation, format!("{title} was deleted")),
            };
            if self.only.is_some() {
                return Err(error);
            }
            warn(error.text());
        }
        Ok(())
    }

    /// Prints new direct messages in order, and fetches more if there is a backlog. Returns whether there was output.
    fn show_new(&mut self, client: &mut Client) -> Result<bool, CliError> {
        if let Some(ticket) = self.next
            && client.has_answer(ticket)
        {
            let answer = client.take_answer(ticket);
            self.was_empty = !matches!(answer, Some(Ok(Answer::Messages { messages, .. })) if !messages.is_empty());
            self.next = None;
        }
        let mut read = Vec::new();
        let mut with_backlog = None;
        for found in client.model.conversations.values() {
            if self.is_paged(found) || is_orphaned(found.id) || !self.is_followed(found.id) {
                continue;
            }
            let from = self.shown.entry(found.id).or_insert(0);
            let upto = found.readable();
            if upto > *from {
                let new = found.messages.range(*from + 1..=upto).map(|(_, message)| message);
                for message in new.filter(|message| !message.deleted && is_news(&client.model, message)) {
                    self.screen.print(self.out, &client.model, found.id, message, self.only.is_none());
                }
                *from = upto;
                read.push((found.id, upto));
            }
            if found.has_backlog() {
                with_backlog = Some(found.id);
            }
        }
        let has_output = self.flush(client, &read)?;
        if self.next.is_none()
            && let Some(conversation) = with_backlog
            && self.online
            && !(self.stale && self.was_empty)
        {
            self.next = Some(client.send(Command::Next { conversation })?);
        }
        Ok(has_output)
    }

    /// Prints a change that is no message.
    fn print_change(&mut self, client: &Client, delta: &Delta) -> Result<(), CliError> {
        match delta {
            Delta::Deleted { conversation, number } if self.is_followed(*conversation) => {
                let is_room = client.model.room(*conversation).is_some();
                // A room also reports deletions of messages that this device never had.
                let is_shown = self.shown.get(conversation).is_some_and(|shown| number <= shown);
                let is_new = is_room && !self.deleted.contains(&(*conversation, *number));
                self.deleted.extend(is_new.then_some((*conversation, *number)));
                if is_room && !(is_new && is_shown) {
                    return Ok(());
                }
                let place = if is_room { "in" } else { "with" };
                let title = title(&client.model, *conversation);
                let text = format!("      #{number} {place} {title} was deleted");
                self.out.either(&json::deleted(*conversation, *number), &text);
            }
            Delta::Revised { conversation, revision } if self.is_followed(*conversation) => {
                let model = &client.model;
                let title = title(&client.model, *conversation);
                match (revision, json::revision(model, *conversation, revision)) {
                    (_, Some(value)) if self.out.json => self.out.object(&value),
                    (Revision::Edited(OwnedEdited { number, sender, text, length, .. }), _)
                        if model.may_reach(*sender, Exposure::Message(*conversation)) =>
                    {
                        let cut = if *length == 0 { "" } else { "…" };
                        self.out.line(&format!("      #{number} in {title} was edited: {}{cut}", for_line(text)));
                    }
                    _ => {}
                }
            }
            Delta::Receipts { conversation, user, receipts } if self.out.json && self.is_followed(*conversation) => {
                self.out.object(&json::mark(*conversation, *user, receipts.delivered, receipts.read));
            }
            // The new history gives the same numbers to other messages.
            Delta::OrphanHistory => {
                self.shown.clear();
                self.joined.clear();
                self.alarms = Watch::default();
                self.deleted.clear();
            }
            Delta::Link(link) => self.link(link)?,
            _ => {}
        }
        Ok(())
    }

    /// Prints changes of the connection that matter to the user.
    fn link(&mut self, link: &Link) -> Result<(), CliError> {
        let is_stale = link.stale && link.state == LinkState::Online;
        if is_stale && !self.stale {
            warn(format_args!("{}: the cluster has no majority; new messages are queued", for_line(&link.address)));
        } else if self.stale && !link.stale && link.state == LinkState::Online {
            warn("the cluster has a majority again");
        }
        self.stale = is_stale;
        match &link.state {
            LinkState::Online if !self.online => {
                self.online = true;
                warn(format_args!("connected again, to {}", for_line(&link.address)));
            }
            LinkState::Offline { .. } if self.online => {
                self.online = false;
                let why = link.why().unwrap_or_default();
                warn(format_args!("no server reached ({}); trying again", for_line(why)));
            }
            LinkState::LogInNeeded { why } => return Err(CliError::NotLoggedIn(why.clone())),
            LinkState::Stopped { why } => return Err(CliError::Unreachable(why.clone())),
            _ => {}
        }
        Ok(())
    }
}
