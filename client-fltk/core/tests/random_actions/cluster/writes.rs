//! The effects of the writes in the outbox.

use std::collections::BTreeMap;

use client_core::command::Answer;
use client_core::model::{Act, Delta, Message, Notice, References, Refusal, Revision, Role, RoomSettings, Write};
use wire::v2::event::OwnedEdited;
use wire::v2::{Code, Request, request};

use super::reads::refusal;
use super::{Cluster, Conversation, Party, START_MS};

impl Cluster {
    /// Applies a write with this sequence number. A write that no invariant depends on succeeds without an effect.
    pub(crate) fn apply(&mut self, write: &Write, seq: u64) -> Result<Answer, Refusal> {
        let outcome = match write {
            Write::Send { to, text, references } if !references.forwarded => {
                let references = References { forwarding: None, ..references.clone() };
                self.send(self.recipient(to), self.own_message(text, references, seq))
            }
            _ => self.apply_request(&write.request(seq).expect("the view model encoded it")),
        };
        if let (Ok(_), Some(record)) = (&outcome, write.record()) {
            self.unsent.push(Delta::Record(record.clone()));
        }
        outcome.map_err(refusal)
    }

    /// Whom a forward reaches.
    pub(crate) fn recipient_of_forward(&self, forward: &request::Forward) -> Option<Party> {
        match forward.conversation {
            0 => Some(Party::User(forward.user)),
            id => self.party_of(id),
        }
    }

    fn apply_request(&mut self, request: &Request<'_>) -> Result<Answer, Code> {
        self.check_password(request)?;
        match request {
            Request::Forward(forward) => {
                let text = self.message(forward.source, forward.number)?.text.clone();
                let copy =
                    self.own_message(&text, References { forwarded: true, ..References::default() }, forward.seq);
                return self.send(self.recipient_of_forward(forward), copy);
            }
            Request::Create(create) => return Ok(self.create(create)),
            Request::Alarm(alarm) => return self.raise_alarm(alarm, self.me()),
            Request::Answer(answer) => self.answer_alarm(answer)?,
            Request::EraseRollCall(erase) => self.answers.retain(|&(room, _), _| room != erase.conversation),
            Request::EndAlarm(end) => self.end_alarm(end.conversation, end.number, self.me())?,
            Request::SetAlarms(change) => self.set_alarms(change)?,
            Request::Edit(edit) => self.edit(edit)?,
            Request::SetRole(change) => self.set_role(change)?,
            Request::Configure(change) => self.configure(change)?,
            Request::Delete(delete) => {
                for &number in &delete.numbers {
                    let message = self.message(delete.conversation, number)?;
                    message.deleted = true;
                    let original = message.details().first_of_thread().unwrap_or(0);
                    self.annotate(delete.conversation, original, |details| details.replies -= 1);
                    self.unsent.push(Delta::Deleted { conversation: delete.conversation, number });
                }
                return Ok(Answer::Count(delete.numbers.len() as u64));
            }
            Request::PinMessage(pin) => {
                self.message(pin.conversation, pin.number)?;
                self.annotate(pin.conversation, pin.number, |details| details.pinned = pin.pinned);
            }
            Request::Clear(clear) => {
                self.joined(clear.conversation)?;
                self.unsent.push(Delta::Cleared { conversation: clear.conversation, upto: clear.upto });
            }
            Request::Nickname(change) => {
                change.nickname.clone_into(&mut self.account.nickname);
                self.unsent.push(Delta::Account(self.account.clone()));
            }
            Request::ViewLimit(change) => {
                self.account.view_limit = change.view_limit;
                self.unsent.push(Delta::Account(self.account.clone()));
            }
            Request::SetStatus(change) => {
                let own = self.people.get_mut(&self.account.user).expect("the account is a person");
                change.status.clone_into(&mut own.status);
                self.unsent.push(Delta::Person(own.clone()));
            }
            _ => {}
        }
        Ok(Answer::Done)
    }

    fn joined(&mut self, id: u64) -> Result<&mut Conversation, Code> {
        let me = self.me();
        self.conversations.get_mut(&id).filter(|found| found.role(me).is_member()).ok_or(Code::NoSuchConversation)
    }

    fn message(&mut self, conversation: u64, number: u64) -> Result<&mut Message, Code> {
        let mut messages = self.joined(conversation)?.messages.iter_mut();
        messages.find(|message| message.number == number && !message.deleted).ok_or(Code::NoSuchMessage)
    }

    fn send(&mut self, recipient: Option<Party>, message: Message) -> Result<Answer, Code> {
        let id = match recipient.ok_or(Code::NoSuchUser)? {
            Party::User(user) if self.people.contains_key(&user) => self.direct_with(user),
            Party::User(_) => return Err(Code::NoSuchUser),
            Party::Room(id) => id,
        };
        let conversation = self.joined(id)?;
        if conversation.room.as_ref().is_some_and(|room| room.archived) {
            return Err(Code::NotAllowed);
        }
        let is_first = conversation.messages.is_empty();
        let number = self.post(id, message);
        if is_first {
            self.announce(id);
        }
        Ok(Answer::Stored { conversation: id, number })
    }

    fn edit(&mut self, edit: &request::Edit<'_>) -> Result<(), Code> {
        let message = self.message(edit.conversation, edit.number)?;
        message.text = edit.text.into();
        let edited = OwnedEdited {
            id: self.next_change(),
            conversation: edit.conversation,
            number: edit.number,
            sender: self.me(),
            text: edit.text.to_owned(),
            edited_ms: START_MS,
            ..OwnedEdited::default()
        };
        self.unsent.push(Delta::Revised { conversation: edit.conversation, revision: Revision::Edited(edited) });
        Ok(())
    }

    fn create(&mut self, create: &request::Create<'_>) -> Answer {
        let known = create.users.iter().filter(|user| self.people.contains_key(user));
        let mut members = BTreeMap::from_iter(known.map(|&user| (user, Role::Member)));
        members.insert(self.me(), Role::Owner);
        let id = self.add_room(RoomSettings::from(&create.room), members);
        self.announce(id);
        Answer::Stored { conversation: id, number: self.post_notice(id, Act::Created, self.me()) }
    }

    fn set_role(&mut self, change: &request::SetRole) -> Result<(), Code> {
        let me = self.me();
        let role = Role::from_number(change.role).ok_or(Code::Malformed)?;
        let users = if change.users.is_empty() { vec![me] } else { change.users.clone() };
        for user in users {
            if !self.people.contains_key(&user) {
                return Err(Code::NoSuchUser);
            }
            let room = self.conversations.get_mut(&change.conversation).ok_or(Code::NoSuchConversation)?;
            if room.room.as_ref().is_none_or(|settings| settings.gone) {
                return Err(Code::NoSuchConversation);
            }
            if role == Role::Member && !change.demote && room.role(user).is_member() {
                continue;
            }
            room.members.insert(user, role);
            self.announce(change.conversation);
            self.post_notice(change.conversation, if role.is_member() { Act::Added } else { Act::Removed }, user);
        }
        Ok(())
    }

    fn configure(&mut self, change: &request::Configure<'_>) -> Result<(), Code> {
        let changed = self.next_change();
        let room = self.joined(change.conversation)?;
        let current = room.room.as_ref().filter(|settings| settings.changed == change.room.changed);
        let RoomSettings { alarm_mode, silent, alarm, .. } = *current.ok_or(Code::Outdated)?;
        room.room = Some(RoomSettings { changed, alarm_mode, silent, alarm, ..RoomSettings::from(&change.room) });
        if change.room.gone {
            room.members.clear();
        }
        self.room_names.push((change.conversation, change.room.name.to_owned()));
        self.announce(change.conversation);
        Ok(())
    }

    fn post_notice(&mut self, room: u64, act: Act, user: u64) -> u64 {
        let notice = Notice { act: act.number(), by: self.me(), user, count: 1 };
        self.post(room, Message { sender: self.me(), notice: Some(notice), ..Message::default() })
    }
}
