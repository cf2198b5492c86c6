//! `chat tail`: prints unread messages, then new ones as they come.

use std::collections::BTreeMap;
use std::time::Duration;

use client_core::command::{Answer, Command, Ticket};
use client_core::model::{Conversation, Delta, Link, LinkState, is_orphaned};
use client_core::sanitize::for_line;

use crate::client::Client;
use crate::output::{self, Output, warn};
use crate::show::Screen;
use crate::{CliError, json};

/// Longest time that an idle `tail` outlives the reader of its output.
const CLOSED_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// State of `chat tail`, for one conversation or all.
struct Tail<'a> {
    only: Option<u64>,
    keep_unread: bool,
    out: &'a mut Output,
    /// Number of the last message shown, by conversation.
    shown: BTreeMap<u64, u64>,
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
    keep_unread: bool,
    out: &mut Output,
) -> Result<(), CliError> {
    let mut client = open()?;
    client.connect()?;
    let me = client.model.me();
    let mut tail = Tail {
        only: who.map(|who| client.conversation(who).map(|found| found.id)).transpose()?,
        keep_unread,
        out,
        shown: client.model.conversations.values().map(|found| (found.id, found.read(me))).collect(),
        next: None,
        was_empty: false,
        online: true,
        stale: false,
        screen: Screen::new(),
    };
    loop {
        match tail.follow(&mut client) {
            // The profile is free now, or has another owner.
            Err(CliError::Detached) => (client, tail.next) = (open()?, None),
            outcome => return outcome,
        }
    }
}

impl Tail<'_> {
    fn follow(&mut self, client: &mut Client) -> Result<(), CliError> {
        let link = client.model.link.clone();
        self.link(&link)?;
        while !output::is_closed() {
            self.show_new(client)?;
            for delta in client.next_changes(CLOSED_CHECK_INTERVAL)? {
                self.print_change(client, &delta)?;
            }
        }
        Err(CliError::OutputClosed)
    }

    fn is_followed(&self, conversation: u64) -> bool {
        self.only.is_none_or(|only| only == conversation)
    }

    /// Prints new messages in order, and fetches more if there is a backlog.
    fn show_new(&mut self, client: &mut Client) -> Result<(), CliError> {
        if let Some(ticket) = self.next
            && client.has_answer(ticket)
        {
            let answer = client.take_answer(ticket);
            self.was_empty = !matches!(answer, Some(Ok(Answer::Messages { messages, .. })) if !messages.is_empty());
            self.next = None;
        }
        let (mut read, mut with_backlog) = (Vec::new(), None);
        let is_followed =
            |found: &&Conversation| !is_orphaned(found.id) && self.only.is_none_or(|only| only == found.id);
        for found in client.model.conversations.values().filter(is_followed) {
            let from = self.shown.entry(found.id).or_insert(0);
            let upto = found.readable();
            if upto > *from {
                let new = found.messages.range(*from + 1..=upto).map(|(_, message)| message);
                for message in new.filter(|message| !message.deleted) {
                    if self.out.json {
                        self.out.object(&json::message(&client.model, found.id, message));
                    } else {
                        self.out.line(&self.screen.message(&client.model, found.id, message, self.only.is_none()));
                    }
                }
                *from = upto;
                read.push((found.id, upto));
            }
            if found.has_backlog() {
                with_backlog = Some(found.id);
            }
        }
        // A message counts as read only after it was written.
        self.out.flush()?;
        if !self.keep_unread {
            for (conversation, upto) in read {
                client.send(Command::MarkRead { conversation, upto })?;
            }
        }
        if self.next.is_none()
            && let Some(conversation) = with_backlog
            && self.online
            && !(self.stale && self.was_empty)
        {
            self.next = Some(client.send(Command::Next { conversation })?);
        }
        Ok(())
    }

    /// Prints a change that is no message.
    fn print_change(&mut self, client: &Client, delta: &Delta) -> Result<(), CliError> {
        match delta {
            Delta::Deleted { conversation, number } if self.is_followed(*conversation) => {
                let title = for_line(&client.model.title(*conversation));
                let text = format!("      #{number} with {title} was deleted");
                self.out.either(&json::deleted(*conversation, *number), &text);
            }
            Delta::Receipts { conversation, user, receipts } if self.out.json && self.is_followed(*conversation) => {
                self.out.object(&json::mark(*conversation, *user, receipts.delivered, receipts.read));
            }
            // The new history gives the same numbers to other messages.
            Delta::OrphanHistory => self.shown.clear(),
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
