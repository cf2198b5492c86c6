//! What the user has asked for, against what reaches the driver.

use client_core::command::Command;
use client_core::model::{References, Role, Write};
use wire::v2::Request;

use super::{Invariant, Violation};
use crate::cluster::{Cluster, Party};
use crate::driver::Driver;
use crate::screen::{FieldId, Layout, Mode};

/// Whom the user writes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Addressee {
    Party(Party),
    /// The room that the user has just asked for. Its id will be above this one.
    NewRoom {
        after: u64,
    },
    /// The room that the panel stands in for.
    AwaitedRoom,
}

impl Addressee {
    pub(crate) fn is(&self, party: Party) -> bool {
        match self {
            Self::Party(named) => *named == party,
            Self::NewRoom { after } => matches!(party, Party::Room(id) if id > *after),
            Self::AwaitedRoom => matches!(party, Party::Room(_)),
        }
    }
}

/// What the user meant to send with one Enter.
#[derive(Debug)]
pub(crate) struct Submission {
    pub(crate) to: Addressee,
    pub(crate) text: String,
    pub(crate) mode: Mode,
    pub(crate) files: Vec<String>,
}

/// Something that reaches people without a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deed {
    /// Forwards a message of the conversation with this id.
    Forward(u64),
    /// Adds somebody to the room with this id.
    Add(u64),
    /// Adds somebody to a room that the servers have yet to create.
    AddToNewRoom,
    /// Removes, bans, promotes or demotes somebody in the room with this id.
    ChangeRole(u64),
    /// Puts somebody into a new group, or a room into an invitation.
    Include,
}

/// The user's memory of one login.
#[derive(Default)]
pub(crate) struct Intents {
    /// The messages that have not reached the driver yet, in the order of Enter.
    submitted: Vec<Submission>,
    /// The messages that need not be sent, and may lack some of their files if they are.
    optional: Vec<Submission>,
    named: Vec<(Deed, Party)>,
    /// The texts that may accompany a forward.
    comments: Vec<String>,
    /// The unique words and file names that were entered in a composer, and that the user has not given up.
    entered: Vec<String>,
}

impl Intents {
    pub(crate) fn submit(&mut self, submission: Submission) {
        self.submitted.push(submission);
    }

    /// Notes a message that may be sent as it is, or not at all.
    pub(crate) fn allow(&mut self, submission: Submission) {
        self.optional.push(submission);
    }

    pub(crate) fn name(&mut self, deed: Deed, party: Party) {
        self.named.push((deed, party));
    }

    pub(crate) fn comment(&mut self, text: &str) {
        self.comments.push(text.trim().to_owned());
    }

    pub(crate) fn enter(&mut self, word: String) {
        self.entered.push(word);
    }

    /// Forgets the words in a text that the user has deleted, or agreed to lose.
    pub(crate) fn give_up(&mut self, text: &str) {
        self.entered.retain(|word| !text.contains(word));
    }

    /// Forgets the messages to a room that the user no longer waits for.
    pub(crate) fn give_up_awaited(&mut self) {
        let is_awaited = |one: &mut Submission| !matches!(one.to, Addressee::Party(_));
        for submission in Vec::from_iter(self.submitted.extract_if(.., is_awaited)) {
            self.give_up(&submission.text);
        }
    }

    /// Forgets a file that the user has removed, or that cannot be read.
    pub(crate) fn withdraw_file(&mut self, name: &str) {
        self.give_up(name);
        self.optional.extend(self.submitted.extract_if(.., |one| one.files.iter().any(|file| file == name)));
    }

    /// Forgets that the user has submitted what is back in the composer. Only another Enter may send it.
    pub(crate) fn notice_returned(&mut self, party: Party, layout: &Layout) {
        let Some(text) = layout.text(FieldId::Composer) else { return };
        let is_back = |one: &Submission| match one.files.first() {
            Some(file) => layout.files.contains(file),
            None => !matches!(layout.mode, Some(Mode::Edit(_))) && text.contains(one.text.trim()),
        };
        self.submitted.retain(|one| !one.to.is(party) || !is_back(one));
    }

    /// Lets the texts to a party overtake its files, as the user has asked.
    pub(crate) fn put_texts_first(&mut self, party: Party) {
        self.submitted.sort_by_key(|one| one.to.is(party) && !one.files.is_empty());
    }

    /// Forgets the order of the messages that wait. After a restart they can only be drafts.
    pub(crate) fn handle_restart(&mut self) {
        self.submitted.clear();
        self.optional.clear();
    }

    /// Expects nothing more of what was typed so far, so that one fault is not reported again as a loss or as disorder.
    pub(crate) fn forgive(&mut self) {
        self.optional.append(&mut self.submitted);
        self.entered.clear();
    }

    pub(crate) fn check_command(&mut self, command: &Command, driver: &Driver) -> Result<(), Violation> {
        let cluster = &driver.cluster;
        match command {
            Command::Send { to, text } => self.check_message(cluster.recipient(to), text, Mode::New, &[]),
            Command::Write(write @ Write::Send { references, .. }) if references.forwarded => {
                self.check_request(&write.request(0).expect("a forward names an account"), cluster)
            }
            Command::Replace { write: Write::Send { to, text, .. }, .. } => {
                self.check_message(cluster.recipient(to), text, Mode::Edit(0), &[])
            }
            Command::Write(Write::Send { to, text, references }) => {
                let mode = if references.reply_to == 0 { Mode::New } else { Mode::Reply(references.reply_to) };
                let files: Vec<_> = references.files.iter().map(|file| file.name.clone()).collect();
                check_mentions(text, references, cluster)?;
                self.check_message(cluster.recipient(to), text, mode, &files)
            }
            Command::Write(Write::Request { request, .. }) => {
                self.check_request(&request.decode().expect("the view model encoded it"), cluster)
            }
            Command::Resend { key, write: Write::Send { to, text, .. } } => {
                match driver.accepted.iter().rfind(|(accepted, _)| accepted == key) {
                    Some((_, Write::Send { to: first, .. })) if cluster.recipient(first) != cluster.recipient(to) => {
                        Invariant::Recipient.violated(format!("{:?} to {first:?} is sent again to {to:?}", text.0))
                    }
                    // The message was refused while the user edited it.
                    Some((_, Write::Send { text: first, references, .. }))
                        if first != text && !references.forwarded =>
                    {
                        self.check_message(cluster.recipient(to), text, Mode::Edit(0), &[])
                    }
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Checks, after the program has ended, that everything that was entered is in a write or a draft.
    pub(crate) fn check_nothing_is_lost(&mut self, driver: &Driver) -> Result<(), Violation> {
        let mut kept = serde_json::to_string(&driver.model.drafts).unwrap();
        for (_, write) in &driver.accepted {
            match write.request(0) {
                Some(Request::Send(send)) => {
                    kept += send.text;
                    kept.extend(send.files.iter().map(|file| file.name));
                }
                Some(Request::Edit(edit)) => kept += edit.text,
                _ => {}
            }
        }
        let lost: Vec<_> = self.entered.extract_if(.., |word| !kept.contains(&**word)).collect();
        if lost.is_empty() {
            return Ok(());
        }
        Invariant::NoLoss.violated(format!("{lost:?} was entered, and is neither sent nor a draft"))
    }

    fn check_request(&mut self, request: &Request<'_>, cluster: &Cluster) -> Result<(), Violation> {
        let (deed, parties): (_, Vec<_>) = match request {
            Request::Edit(edit) => {
                // The text of a message with files begins with a line for each of them.
                let caption: Vec<_> = edit.text.lines().filter(|line| !line.starts_with("[file")).collect();
                let party = cluster.party_of(edit.conversation);
                return self.check_message(party, &caption.join("\n"), Mode::Edit(edit.number), &[]);
            }
            Request::Forward(forward) => {
                (Deed::Forward(forward.source), cluster.recipient_of_forward(forward).into_iter().collect())
            }
            Request::SetRole(change) => {
                let is_add = change.role == Role::Member.number() && !change.demote;
                let deed = if is_add { Deed::Add(change.conversation) } else { Deed::ChangeRole(change.conversation) };
                (deed, change.users.iter().copied().map(Party::User).collect())
            }
            Request::Create(create) => (Deed::Include, create.users.iter().copied().map(Party::User).collect()),
            Request::Invite(invite) => (Deed::Include, invite.conversations.iter().copied().map(Party::Room).collect()),
            _ => return Ok(()),
        };
        for party in parties {
            let is_own_role = party == Party::User(cluster.me()) && matches!(deed, Deed::ChangeRole(_));
            let is_for_new_room = matches!(deed, Deed::Add(room) if cluster.is_new_room(room))
                && self.named.contains(&(Deed::AddToNewRoom, party));
            if !is_own_role && !is_for_new_room && !self.named.contains(&(deed, party)) {
                return Invariant::Recipient.violated(format!("{deed:?} reaches {party:?}, whom nobody has named"));
            }
        }
        Ok(())
    }

    fn check_message(
        &mut self,
        party: Option<Party>,
        text: &str,
        mode: Mode,
        files: &[String],
    ) -> Result<(), Violation> {
        let is_for_party = |one: &Submission| party.is_some_and(|party| one.to.is(party));
        let has_text = |one: &Submission| is_for_party(one) && one.text.trim() == text.trim() && one.mode.allows(mode);
        let Some(index) = self.submitted.iter().position(|one| has_text(one) && one.files == files) else {
            let has_files = |one: &Submission| files.iter().all(|file| one.files.contains(file));
            let gets_forward =
                |&(deed, named): &(Deed, Party)| matches!(deed, Deed::Forward(_)) && Some(named) == party;
            let is_comment = self.comments.iter().any(|comment| comment == text) && self.named.iter().any(gets_forward);
            if is_comment || self.optional.iter().any(|one| has_text(one) && has_files(one)) {
                return Ok(());
            }
            return Invariant::Recipient.violated(format!(
                "{text:?} ({mode:?}, {files:?}) goes to {party:?}, but the user has submitted {:?}",
                self.submitted
            ));
        };
        self.submitted.remove(index);
        let is_edit = |mode| matches!(mode, Mode::Edit(_));
        match self.submitted[..index].iter().find(|one| is_for_party(one) && !is_edit(one.mode) && !is_edit(mode)) {
            Some(earlier) => Invariant::Order.violated(format!("{text:?} {files:?} overtakes {earlier:?}")),
            None => Ok(()),
        }
    }
}

/// Checks that a message notifies only those whose whole name follows an `@`.
fn check_mentions(text: &str, references: &References, cluster: &Cluster) -> Result<(), Violation> {
    let lowercase = text.to_lowercase();
    let names: Vec<_> = lowercase.split(|c: char| !c.is_alphanumeric() && c != '@').collect();
    for person in references.mentions.iter().filter_map(|user| cluster.people.get(user)) {
        if !names.iter().any(|name| name.strip_prefix('@') == Some(&person.username)) {
            return Invariant::Recipient.violated(format!("{text:?} mentions {}", person.username));
        }
    }
    Ok(())
}
