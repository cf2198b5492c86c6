//! The answers to requests that bypass the outbox.

use client_core::admin::{
    About, AccountInfo, AdminAct, AuditEntry, BackupState, Finding, Health, Invitation, NodeHealth, Page, Policy,
    Report, Setting, Severity,
};
use client_core::command::{Answer, Command, Failure, ListedMember, ListedRoom, Lost};
use client_core::files::Location;
use client_core::model::{Delta, Message, MessageSource, Person, Refusal, Role};
use wire::names::Pattern;
use wire::search::Query;
use wire::v2::reply::{OwnedChallenge, OwnedPush, OwnedSecurity};
use wire::v2::{Code, Request, request};

use super::{Cluster, START_MS};

/// The reply of a node, as the engine hands it on.
pub(crate) struct Reply {
    /// What the reply adds to the model.
    pub(crate) deltas: Vec<Delta>,
    pub(crate) outcome: Result<Answer, Failure>,
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Self {
        Self { deltas: Vec::new(), outcome: Ok(answer) }
    }
}

impl From<Failure> for Reply {
    fn from(failure: Failure) -> Self {
        Self { deltas: Vec::new(), outcome: Err(failure) }
    }
}

impl From<Code> for Reply {
    fn from(code: Code) -> Self {
        Failure::Refused(refusal(code)).into()
    }
}

pub(super) fn refusal(code: Code) -> Refusal {
    Refusal { code, text: "the servers have refused this".to_owned() }
}

fn page<T>(items: Vec<T>) -> Page<T> {
    Page { items, more: false, stale: false }
}

fn is_found(person: &Person, pattern: &Pattern) -> bool {
    pattern.matches(&person.username) || pattern.matches(&person.nickname)
}

impl Cluster {
    /// Executes a command that the engine sends as one request.
    pub(crate) fn execute(&mut self, command: &Command) -> Reply {
        match *command {
            Command::Read(ref request) => {
                let request = request.decode().expect("the view model encoded it");
                self.check_password(&request).map_or_else(Reply::from, |()| self.read(&request))
            }
            Command::OpenConversation { ref username } => {
                let Some(user) = self.user_named(username) else { return Code::NoSuchUser.into() };
                let id = self.direct_with(user);
                Reply { deltas: vec![Delta::Opened(self.summary(id))], outcome: Ok(Answer::Opened(id)) }
            }
            Command::History { conversation, before, .. } => self.history(conversation, before),
            Command::Locate { conversation, time_ms } => {
                let Some(found) = self.conversations.get(&conversation) else { return Code::NoSuchConversation.into() };
                let first = found.messages.iter().find(|message| message.time_ms >= time_ms && !message.deleted);
                let messages = Vec::from_iter(first.cloned());
                Answer::Messages { conversation, messages, more: false, stale: false }.into()
            }
            Command::Revoke { device } => {
                let Some(index) = self.devices.iter().position(|listed| listed.device == device) else {
                    return Code::NoSuchDevice.into();
                };
                self.devices.remove(index);
                Answer::Done.into()
            }
            Command::About => Answer::About(about()).into(),
            Command::Challenge { .. } | Command::LoginLink => {
                let challenge = OwnedChallenge { secret: "a".repeat(26), ..OwnedChallenge::default() };
                Answer::Challenge(Box::new(challenge)).into()
            }
            Command::DeleteAccount { confirm: false, .. } => Answer::Lost(Lost::default()).into(),
            Command::Reauthenticate(ref digest) => {
                self.reauthenticate(digest).map_or_else(Reply::from, |()| Answer::Done.into())
            }
            // In the settings, the typist enters random words and never the password.
            Command::DeleteAccount { .. } | Command::ChangePassword { .. } => Code::WrongPassword.into(),
            Command::SignIn(_) => Code::BadCredentials.into(),
            Command::Invitation(_) => Code::BadInvitation.into(),
            Command::Fetch { .. } => Code::NoSuchFile.into(),
            ref other => panic!("the cluster does not simulate {other:?}"),
        }
    }

    fn history(&self, conversation: u64, before: u64) -> Reply {
        let Some(found) = self.conversations.get(&conversation).filter(|found| found.role(self.me()).is_member())
        else {
            return Code::NoSuchConversation.into();
        };
        let below = found.messages.iter().rev().filter(|message| before == 0 || message.number < before);
        let mut messages: Vec<_> = below.cloned().collect();
        let mut deltas = Vec::new();
        for message in &messages {
            deltas.push(Delta::Message { conversation, message: message.clone(), source: MessageSource::History });
        }
        deltas.push(Delta::Covered { conversation, first: 1, last: messages.len() as u64 });
        messages.retain(|message| !message.deleted);
        Reply { deltas, outcome: Ok(Answer::Messages { conversation, messages, more: false, stale: false }) }
    }

    fn read(&self, request: &Request<'_>) -> Reply {
        let answer = match request {
            Request::Users(wanted) => {
                let mut people = self.people_matching(wanted.pattern);
                let total = people.len() as u64;
                people.drain(..people.len().min(wanted.skip as usize));
                if wanted.limit > 0 {
                    people.truncate(wanted.limit as usize);
                }
                Answer::People { people, total, stale: false }
            }
            Request::People(wanted) => {
                let people: Vec<_> = wanted.users.iter().filter_map(|user| self.people.get(user).cloned()).collect();
                let deltas = people.iter().cloned().map(Delta::Person).collect();
                let total = people.len() as u64;
                return Reply { deltas, outcome: Ok(Answer::People { people, total, stale: false }) };
            }
            Request::Members(wanted) => return self.members(wanted),
            Request::RollCall(wanted) => {
                return self.roll_call(wanted).map_or_else(Reply::from, Reply::from);
            }
            Request::RollCalls(wanted) => self.roll_calls(wanted.conversation),
            Request::OpenAlerts(wanted) => {
                return self.open_alerts(wanted.conversation).map_or_else(Reply::from, Reply::from);
            }
            Request::Rooms(wanted) => Answer::Rooms(page(self.rooms(wanted))),
            Request::Search(wanted) => self.search(wanted),
            Request::Devices(_) => Answer::Devices(self.devices.clone()),
            Request::Policy(_) => Answer::Policy(policy()),
            Request::About(_) => Answer::About(about()),
            Request::Security(_) => Answer::Security(OwnedSecurity::default()),
            Request::Push(_) | Request::SetPush(_) => Answer::Push(OwnedPush { ntfy: true, ..OwnedPush::default() }),
            Request::Picture(_) => Answer::Image(Vec::new()),
            _ if !self.account.admin => return Code::NotAllowed.into(),
            _ => self.read_as_administrator(request),
        };
        answer.into()
    }

    fn read_as_administrator(&self, request: &Request<'_>) -> Answer {
        let word = self.mark.word();
        let mut others = self.people.values().skip(1).cloned();
        let mut somebody = || others.next().expect("there are ten other people");
        match request {
            Request::Accounts(wanted) => {
                let account = |person| AccountInfo { person, created_ms: START_MS, ..AccountInfo::default() };
                Answer::Accounts(page(self.people_matching(wanted.pattern).into_iter().map(account).collect()))
            }
            Request::Boards(_) => {
                let person = Person { bot: true, ..somebody() };
                Answer::Accounts(page(vec![AccountInfo { person, board: true, ..AccountInfo::default() }]))
            }
            Request::Invitations(_) => Answer::Invitations(page(vec![Invitation {
                digest: "0".repeat(64),
                by: Some(somebody()),
                uses: 1,
                expires_ms: 2 * START_MS,
                label: format!("Crew {word}"),
                ..Invitation::default()
            }])),
            Request::Reports(_) => Answer::Reports(page(vec![Report {
                id: 1,
                time_ms: START_MS,
                by: somebody(),
                person: somebody(),
                reason: format!("Rude {word}"),
                ..Report::default()
            }])),
            Request::Audit(_) => Answer::Audit(page(vec![AuditEntry {
                id: 1,
                time_ms: START_MS,
                act: AdminAct::Rename.number(),
                name: format!("Ship {word}"),
                ..AuditEntry::default()
            }])),
            Request::Health(request) => {
                let node = NodeHealth {
                    name: format!("node-{word}"),
                    leader: true,
                    voter: true,
                    online: true,
                    backup: BackupState::Idle.number(),
                    ..NodeHealth::default()
                };
                let mut health = Health { nodes: vec![node], open_reports: 1, download: true, ..Health::default() };
                if request.examine {
                    let text = format!("encrypt the disk of {word}");
                    let severity = Severity::Advice.number();
                    health.findings.push(Finding { label: "encryption".into(), severity, text, ..Finding::default() });
                }
                Answer::Health(health)
            }
            Request::Backup(_) => Answer::Location(Box::new(Location {
                address: format!("node-{word}:1"),
                pin: None,
                cluster: String::new(),
                url: "/backup".into(),
                size: 0,
                digest: String::new(),
            })),
            other => panic!("the cluster does not simulate the read {}", other.name()),
        }
    }

    /// People in the order of their user names.
    fn people_matching(&self, pattern: &str) -> Vec<Person> {
        let pattern = Pattern::parse(pattern);
        let mut people: Vec<_> = self.people.values().filter(|person| is_found(person, &pattern)).cloned().collect();
        people.sort_by(|one, other| one.username.cmp(&other.username));
        people
    }

    fn members(&self, wanted: &request::Members<'_>) -> Reply {
        let Some(room) = self.conversations.get(&wanted.conversation).filter(|room| room.role(self.me()).is_member())
        else {
            return Code::NoSuchConversation.into();
        };
        let pattern = Pattern::parse(wanted.pattern);
        let has_role = |role: Role| if wanted.role == 0 { role.is_member() } else { role.number() == wanted.role };
        let mut members = Vec::new();
        for (user, &role) in &room.members {
            if has_role(role) && is_found(&self.people[user], &pattern) {
                members.push(ListedMember { person: self.people[user].clone(), role });
            }
        }
        let total = members.len() as u64;
        members.retain(|member| member.person.user > wanted.after);
        let more = wanted.limit > 0 && members.len() as u64 > wanted.limit;
        if more {
            members.truncate(wanted.limit as usize);
        }
        let deltas = members.iter().map(|member| Delta::Person(member.person.clone())).collect();
        Reply { deltas, outcome: Ok(Answer::Members { members, total, more, stale: false }) }
    }

    fn rooms(&self, wanted: &request::Rooms<'_>) -> Vec<ListedRoom> {
        let pattern = Pattern::parse(wanted.pattern);
        let rooms = self.conversations.iter().filter_map(|(&id, room)| {
            Some(ListedRoom { conversation: id, settings: room.settings()?, role: room.role(self.me()) })
        });
        let is_listed = |room: &ListedRoom| {
            !room.settings.gone && (room.settings.public || wanted.all) && pattern.matches(&room.settings.name)
        };
        rooms.filter(is_listed).skip(wanted.skip as usize).collect()
    }

    fn search(&self, wanted: &request::Search<'_>) -> Answer {
        let query = Query::parse(wanted.pattern);
        let is_hit = |message: &Message| {
            !message.deleted
                && message.notice.is_none()
                && (wanted.pattern.is_empty() || query.matches(&message.text))
                && (!wanted.pinned || message.details().pinned)
                && (!wanted.has_file || !message.files().is_empty())
                && [0, message.details().references.reply_to].contains(&wanted.reply_to)
                && (wanted.thread == 0 || message.details().first_of_thread() == Some(wanted.thread))
        };
        let mut hits = Vec::new();
        for (&id, conversation) in &self.conversations {
            let is_searched = wanted.unjoined || conversation.role(self.me()).is_member();
            if is_searched && [0, id].contains(&wanted.conversation) {
                let found = conversation.messages.iter().filter(|message| is_hit(message));
                hits.extend(found.map(|message| (id, message.clone())));
            }
        }
        hits.sort_by_key(|(_, message)| std::cmp::Reverse(message.id));
        Answer::Found { hits, before: 0, indexing: 0, is_local: false, stale: false }
    }
}

fn about() -> About {
    About {
        name: "Samira".to_owned(),
        signup: Setting::Signup.default_value(),
        password_length: Setting::PasswordLength.default_value(),
        ..About::default()
    }
}

fn policy() -> Policy {
    let mut policy = wire::v2::reply::Policy::default();
    for setting in Setting::ALL {
        *policy.value_mut(setting) = setting.default_value();
    }
    Policy::from(&policy)
}
