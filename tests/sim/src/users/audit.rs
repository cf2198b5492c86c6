//! Final audit of a run: a new client reads all conversations, and every client's state is compared with them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use anyhow::{Context, Result, bail, ensure};
use client_core::app::describe::conversations::is_pinned;
use client_core::model::{Message, Model, Summary, is_orphaned};
use contract::client::Client;
use wire::v2::item::is_mentioned;
use wire::v2::request::{History, Login, Page, Pin, Search, Sync};
use wire::v2::{Reply, Request};

use super::workload::greet;
use crate::checks::messages::Position;
use crate::run_outcome::require;
use crate::users::workload::password_of;
use crate::watch::{self, messages};

/// A session that reads for an account.
pub(crate) struct Auditor {
    pub(crate) account: &'static str,
    user: u64,
    client: Client,
}

/// What the cluster holds for one account.
pub(crate) struct AccountState {
    /// Each conversation, with its messages by number.
    conversations: Vec<(Summary, BTreeMap<u64, Message>)>,
    pinned: BTreeSet<u64>,
}

impl Auditor {
    pub(crate) fn log_in(address: SocketAddr, account: &'static str) -> Result<Self> {
        let (mut client, password) = (greet(address)?, password_of(account));
        let login = Request::Login(Login { username: account, password: password.wire(), ..Login::default() });
        let user = client.ask(login, |reply| match reply {
            Reply::Session(session) if !session.stale => Ok(session.user),
            other => bail!("to the login: {other:?}"),
        })?;
        Ok(Auditor { account, user, client })
    }

    pub(crate) fn read(&mut self) -> Result<AccountState> {
        let summaries: Vec<Summary> =
            self.client.ask(Request::Conversations(Page::default()), |reply| match reply {
                Reply::Conversations(all) if !all.stale => Ok(all.conversations.iter().map(Summary::from).collect()),
                other => bail!("to the list: {other:?}"),
            })?;
        self.check_lists(&summaries)?;
        let read = summaries.into_iter().map(|summary| self.history(&summary).map(|held| (summary, held)));
        Ok(AccountState { conversations: read.collect::<Result<_>>()?, pinned: self.pinned()? })
    }

    /// Checks that the lists of pins, files and mentions have nothing from below a floor.
    fn check_lists(&mut self, summaries: &[Summary]) -> Result<()> {
        for list in 0..3 {
            let [pinned, has_file, mentioned] = [0, 1, 2].map(|one| one == list);
            self.client.ask(Request::Search(Search { pinned, has_file, mentioned, ..Search::default() }), |reply| {
                let Reply::Found(found) = reply else { bail!("to the search: {reply:?}") };
                for hit in found.messages.iter() {
                    let direct = summaries.iter().find(|it| it.conversation == hit.conversation).map(|it| it.cleared);
                    let room = watch::rooms()
                        .of(self.user)
                        .find(|(id, _)| *id == hit.conversation)
                        .map(|(_, it)| it.membership(self.user).floor);
                    let is_visible = direct.or(room).is_some_and(|floor| hit.number > floor);
                    ensure!(is_visible, "a list has message {} of {}", hit.number, hit.conversation);
                }
                Ok(())
            })?;
        }
        Ok(())
    }

    fn pinned(&mut self) -> Result<BTreeSet<u64>> {
        let (mut pinned, mut cursor, mut more) = (BTreeSet::new(), 0, true);
        while more {
            let sync = Request::Sync(Sync { cursor, stores_behind: true, ..Sync::default() });
            (cursor, more) = self.client.ask(sync, |reply| match reply {
                Reply::Changes(changes) if !changes.stale => {
                    let pins = changes.records.iter().filter(|row| row.table == Pin::TABLE && row.value != 0);
                    pinned.extend(pins.map(|row| row.key));
                    Ok((changes.cursor, changes.more))
                }
                other => bail!("to the sync: {other:?}"),
            })?;
        }
        Ok(pinned)
    }

    fn history(&mut self, summary: &Summary) -> Result<BTreeMap<u64, Message>> {
        let (conversation, mut held, mut more) = (summary.conversation, BTreeMap::new(), true);
        while more {
            let before = held.keys().next().copied().unwrap_or(summary.last_number + 1);
            more =
                self.client.ask(Request::History(History { conversation, before, ..History::default() }), |reply| {
                    let Reply::Messages(page) = reply else { bail!("to the history: {reply:?}") };
                    held.extend(page.messages.iter().map(|message| (message.number, Message::from(message))));
                    Ok(page.more)
                })?;
        }
        for number in 1..=summary.last_number {
            require(match held.get(&number) {
                Some(message) => messages().seen_message(self.account, conversation, message),
                None => messages().missed((conversation, number)),
            });
        }
        let (_, own) = summary.members.iter().find(|(person, _)| person.user == self.user).context("no member")?;
        let unread = || held.values().filter(|message| message.number > own.read && message.sender != self.user);
        ensure!(summary.unread == unread().count() as u64, "{} are unread in {summary:?}", unread().count());
        let mentions = unread().filter(|message| is_mentioned(&message.details().references.mentions, self.user));
        ensure!(mentions.map(|it| &it.number).eq(&summary.mentions), "a badge counts unread mentions: {summary:?}");
        for message in held.values().filter(|message| message.details.is_some()) {
            let version = watch::rooms().versions.current((conversation, message.number)).cloned();
            ensure!(
                version.as_ref().is_some_and(|it| it.is_shown_by(message, self.user)),
                "{message:?} is not {version:?}"
            );
        }
        Ok(held)
    }
}

impl AccountState {
    pub(crate) fn texts(&self) -> impl Iterator<Item = (Position, String)> {
        self.conversations
            .iter()
            .flat_map(|(summary, held)| held.values().map(|it| ((summary.conversation, it.number), it.text.0.clone())))
    }

    /// Compares a device of the same account: its direct conversations, pins, receipts, unread counts and messages.
    pub(crate) fn compare(&self, shown: &Model) -> Result<()> {
        for id in shown.conversations.keys().filter(|id| !is_orphaned(**id) && shown.room(**id).is_none()) {
            ensure!(
                self.conversations.iter().any(|(summary, _)| summary.conversation == *id),
                "it knows of foreign conversation {id}"
            );
        }
        for (summary, held) in self.conversations.iter().filter(|(summary, _)| summary.last_number > 0) {
            let id = summary.conversation;
            let talk = shown.conversations.get(&id).with_context(|| format!("it lacks conversation {id}"))?;
            ensure!(
                is_pinned(shown, id) == self.pinned.contains(&id),
                "the pins are {:?}, but {id} differs",
                self.pinned
            );
            let receipts = summary.members.iter().map(|(person, receipts)| (person.user, *receipts)).collect();
            let (here, there) =
                ((talk.last_number, shown.unread(id), &talk.members), (summary.last_number, summary.unread, &receipts));
            ensure!(here == there, "last number, unread count and receipts of {id} are {here:?}, not {there:?}");
            let mentions = summary.mentions.iter().copied().filter(|&number| number > talk.read(shown.me()));
            ensure!(mentions.eq(talk.unread_mentions(shown.me())), "a badge counts unread mentions: {talk:?}");
            for number in 1..=summary.last_number {
                let here = talk.messages.get(&number).filter(|message| !message.deleted);
                let may_lack =
                    here.is_none() && (number < talk.tail_from(shown.me()) || !talk.spans.covers(number, number));
                ensure!(may_lack || here == held.get(&number), "message {number} of {id} is {here:?}");
            }
        }
        Ok(())
    }
}
