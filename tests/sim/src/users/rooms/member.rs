//! Raw clients that keep their rooms in the client library's model.
//!
//! Replies and events may overtake each other, but a node rarely lets them. So these clients hold the replies to
//! `history` and `revisions` back, and apply them in random order. They also sync in small chunks, and reconnect often.

use std::net::SocketAddr;
use std::sync::{LazyLock, Mutex};

use anyhow::{Result, bail, ensure};
use client_core::command::Command;
use client_core::model::{Account, Delta, Model, Revision, RoomChange, Summary, delta};
use contract::expect_reply;
use fastrand::Rng;
use wire::v2::item::Mark;
use wire::v2::request::SetPush;
use wire::v2::request::{self, History, Members, Page, Receipts, Revisions, Search};
use wire::v2::{Code, Reply, Request};

use super::actions::{Actor, MEMBERS, deletable};
use super::roll_calls;
use super::session::Session;
use crate::checks::caches;
use crate::plan::pick;
use crate::run_outcome::{count, lock, require};
use crate::users::workload::think_and_continue;
use crate::watch;

/// The model of each of [`MEMBERS`], which outlives its connections.
static MODELS: LazyLock<[Mutex<Model>; 2]> = LazyLock::new(Default::default);

struct Member {
    session: Session,
    model: &'static Mutex<Model>,
    /// Replies that are held back, each with its room. They are lost with the connection.
    late: Vec<(u64, Vec<Delta>)>,
}

pub(super) fn visit(index: usize, address: SocketAddr, rng: &mut Rng) -> Result<()> {
    if rng.u8(..4) == 0 {
        // A new device has gaps to fill.
        *lock(&MODELS[index]) = Model::default();
    }
    let mut member = Member::connect(index, address, pick(rng, &[0, 1, 3]))?;
    member.session.ask(Request::SetPush(SetPush { ntfy: true, ..SetPush::default() }), |_| Ok(()))?;
    loop {
        member.poll_events()?;
        rng.shuffle(&mut member.late);
        member.deliver_all_but(rng.usize(..=member.late.len() / 2));
        if member.late.is_empty() {
            member.pull_revisions()?;
        }
        if rng.u8(..8) == 0 {
            member.pull_erasures()?;
        }
        if rng.u8(..4) == 0 {
            member.race_with_a_deletion(rng)?;
        } else {
            let actor = Actor { device: MEMBERS[index], account: MEMBERS[index] };
            actor.choose(rng).into_iter().try_for_each(|command| member.execute(command))?;
        }
        if !think_and_continue(rng) || rng.u8(..6) == 0 {
            return Ok(());
        }
    }
}

/// Brings a model up to date as the client library would, and compares it. Then compares the node's lists and pages.
pub(super) fn catch_up(index: usize, address: SocketAddr) -> Result<()> {
    let mut member = Member::connect(index, address, 0)?;
    member.pull_revisions()?;
    member.deliver_all_but(0);
    let ids: Vec<u64> = watch::rooms().of(member.session.user).map(|(id, _)| id).collect();
    ids.iter().try_for_each(|&id| member.recount(id))?;
    member.pull_erasures()?;
    caches::compare(&watch::rooms(), &lock(member.model))?;
    caches::check_erased(&watch::rooms(), &lock(member.model))?;
    caches::compare_list(&watch::rooms(), &lock(member.model))?;
    roll_calls::audit(&mut member.session)?;
    ids.iter().try_for_each(|&id| member.audit(id))
}

fn apply(model: &Mutex<Model>, deltas: &[Delta]) {
    tracing::debug!(?deltas);
    let mut model = lock(model);
    model.apply_all(deltas);
    require(caches::check_known(&watch::rooms(), &model));
}

/// Change number up to which the cached messages of a conversation are current.
fn known(model: &Mutex<Model>, id: u64) -> Option<u64> {
    lock(model).conversations.get(&id).map(|talk| talk.revisions.known)
}

impl Member {
    /// Logs in and syncs to the end, in chunks of `limit` changes.
    fn connect(index: usize, address: SocketAddr, limit: u64) -> Result<Member> {
        let (mut session, model) = (Session::with_rooms(address, MEMBERS[index])?, &MODELS[index]);
        apply(model, &[Delta::Account(Account { user: session.user, ..Account::default() })]);
        let mut more = true;
        while more {
            let sync = request::Sync { cursor: lock(model).cursor, limit, ..request::Sync::default() };
            more = session.ask(
                Request::Sync(sync),
                expect_reply!(Changes(changes) => {
                    apply(model, &delta::of_changes(&changes));
                    changes.more
                }),
            )?;
        }
        Ok(Member { session, model, late: Vec::new() })
    }

    fn poll_events(&mut self) -> Result<()> {
        self.session.poll_events(|event| {
            apply(self.model, &delta::of_event(event, 0));
            Ok(())
        })
    }

    fn deliver_all_but(&mut self, kept: usize) {
        for (id, deltas) in self.late.drain(kept..) {
            // Like the engine, drop a reply for a room that was deleted meanwhile.
            let Some(before) = known(self.model, id) else { continue };
            apply(self.model, &deltas);
            let is_late_page = known(self.model, id).is_some_and(|now| now < before);
            count("room pages overtaken by a deletion", usize::from(is_late_page));
            if let Some(Delta::Revised { revision: Revision::Pulled { after, .. }, .. }) = deltas.last() {
                count("room revisions overtaken by a page", usize::from(*after > before));
            }
        }
    }

    fn execute(&mut self, command: Command) -> Result<()> {
        match command {
            Command::History { conversation, before, limit } => self.ask_history(conversation, before, limit),
            Command::MarkRead { conversation, upto } => {
                let marks = vec![Mark { conversation, read: upto, ..Mark::default() }];
                self.session.ask(Request::Mark(Receipts { marks }), |_| Ok(()))
            }
            Command::Read(request) => self.session.ask(request.decode().expect("this build has encoded it"), |reply| {
                if let Reply::Found(found) = reply {
                    count("search hits", found.messages.len());
                }
                Ok(())
            }),
            write => self.session.write(write),
        }
    }

    /// Reads a message that is not cached and deletes it, so that the event overtakes the page. A reply to `revisions`
    /// that does not reach back to the deletion may follow.
    fn race_with_a_deletion(&mut self, rng: &mut Rng) -> Result<()> {
        let (user, mut uncached) = (self.session.user, Vec::new());
        for (id, room) in watch::rooms().of(user) {
            let model = lock(self.model);
            let is_uncached =
                |number: &u64| model.conversations.get(&id).is_some_and(|it| !it.messages.contains_key(number));
            uncached.extend(deletable(room, user).into_iter().filter(is_uncached).map(|number| (id, number)));
        }
        let Some((id, number)) = rng.choice(uncached) else { return Ok(()) };
        self.ask_history(id, number + 1, 2)?;
        self.session.write(Command::delete(id, vec![number]))?;
        self.poll_events()?;
        if rng.bool() { self.ask_revisions(id) } else { Ok(()) }
    }

    fn ask_history(&mut self, conversation: u64, before: u64, limit: u64) -> Result<()> {
        let history = Request::History(History { conversation, before, limit, ..History::default() });
        let deltas = self.session.ask(history, |reply| match reply {
            Reply::Messages(page) => Ok(Some(delta::of_history(conversation, before, &page))),
            Reply::Error(error) if error.code == Code::NoSuchConversation => Ok(None),
            other => bail!("to history: {other:?}"),
        })?;
        self.late.extend(deltas.map(|deltas| (conversation, deltas)));
        Ok(())
    }

    fn pull_revisions(&mut self) -> Result<()> {
        let due: Vec<u64> =
            lock(self.model).conversations.values().filter(|it| it.lacks_revisions()).map(|it| it.id).collect();
        due.into_iter().try_for_each(|id| self.ask_revisions(id))
    }

    fn ask_revisions(&mut self, conversation: u64) -> Result<()> {
        let Some(after) = known(self.model, conversation) else { return Ok(()) };
        let revisions = Request::Revisions(Revisions { conversation, after, limit: 0, former: false });
        let deltas = self.session.ask(revisions, |reply| match reply {
            Reply::Revisions(page) => Ok(Some(delta::of_revisions(conversation, after, &page))),
            Reply::Error(error) if error.code == Code::NoSuchConversation => Ok(None),
            other => bail!("to revisions: {other:?}"),
        })?;
        self.late.extend(deltas.map(|deltas| (conversation, deltas)));
        Ok(())
    }

    /// Erases from the copies of the rooms that the user has left whatever the node names.
    fn pull_erasures(&mut self) -> Result<()> {
        let copies = lock(self.model).conversations.clone();
        for (&conversation, copy) in &copies {
            let mut next = copy.erased_upto();
            while let Some(after) = next.take() {
                let erasures = Request::Revisions(Revisions { conversation, after, limit: 3, former: true });
                let deltas = self.session.ask(erasures, |reply| match reply {
                    Reply::Revisions(page) => {
                        next = page.more.then_some(page.cursor);
                        Ok(delta::of_erasures(conversation, &page))
                    }
                    Reply::Error(error) if error.code == Code::NoSuchConversation => Ok(Vec::new()),
                    other => bail!("to revisions of a former member: {other:?}"),
                })?;
                count("erasures for former members", deltas.len().saturating_sub(1));
                apply(self.model, &deltas);
            }
        }
        Ok(())
    }

    /// Fetches the summary of a room if the model asks for it.
    fn recount(&mut self, conversation: u64) -> Result<()> {
        if lock(self.model).is_settled(conversation) {
            return Ok(());
        }
        let list = Request::Conversations(Page { conversation, ..Page::default() });
        let found = self.session.ask(
            list,
            expect_reply!(Conversations(it) => it.conversations.first().filter(|_| !it.stale).map(Summary::from)),
        )?;
        let delta = found.map(|summary| Delta::Room { conversation, change: RoomChange::Recounted(Box::new(summary)) });
        apply(self.model, delta.as_slice());
        Ok(())
    }

    /// Checks that the node lists the members of a room, and lists and finds the newest messages that the user may see.
    fn audit(&mut self, conversation: u64) -> Result<()> {
        let (members, more_members): (Vec<_>, _) = self.session.ask(
            Request::Members(Members { conversation, ..Members::default() }),
            expect_reply!(Members(page) => (page.members.iter().map(|it| (it.person.user, it.role)).collect(), page.more)),
        )?;
        let (numbers, more): (Vec<_>, _) = self.session.ask(
            Request::History(History { conversation, ..History::default() }),
            expect_reply!(Messages(page) => (page.messages.iter().map(|it| it.number).collect(), page.more)),
        )?;
        let (hits, before): (Vec<_>, _) = self.session.ask(
            Request::Search(Search { pattern: "from", conversation, ..Search::default() }),
            expect_reply!(Found(found) => (found.messages.iter().map(|it| it.number).collect(), found.before)),
        )?;
        let room = &watch::rooms().all[&conversation];
        let true_members = room.members().map(|(user, role)| (user, role.number()));
        let true_members = true_members.take(if more_members { members.len() } else { usize::MAX });
        ensure!(true_members.eq(members.iter().copied()), "room {conversation} lists the members {members:?}");
        let visible = room.visible(self.session.user).rev().map(|posted| posted.number);
        let is_whole = visible.take(if more { numbers.len() } else { usize::MAX }).eq(numbers.iter().copied());
        ensure!(is_whole, "room {conversation} lists the messages {numbers:?}");
        let posts =
            room.visible(self.session.user).rev().filter(|posted| posted.id >= before && posted.text.contains("from"));
        ensure!(
            posts.map(|posted| posted.number).eq(hits.iter().copied()),
            "a search of {conversation} finds {hits:?}"
        );
        Ok(())
    }
}
