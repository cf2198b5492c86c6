//! In-flight requests by tag, and the commands that wait for capacity on the connection.

use std::collections::{HashMap, VecDeque};
use std::mem;

use wire::limits::{MESSAGE_TEXT_BYTES_MAX, SEARCH_PATTERN_BYTES_MAX};
use wire::time::Millis;
use wire::v2::rule::{Effect, Rule, Stage};
use wire::v2::{Reply, Request, reply, request};

use super::fetch::Fetch;
use super::local::Local;
use super::wire::Wire;
use crate::admin::Page;
use crate::command::{Answer, Command, Failure, ListedDevice, ListedMember, ListedRoom, Password, Ticket};
use crate::limits::{FIELD_BYTES_MAX, PENDING_MAX};
use crate::model::delta::{of_history, of_history_after, of_next, role_of};
use crate::model::{Delta, LinkState, Message, Person, Receipts, Summary, Target, Write};

/// Requests and commands that the node has not answered.
#[derive(Debug, Default)]
pub(super) struct PendingRequests {
    open: HashMap<u64, Purpose>,
    next_tag: u64,
    /// Commands waiting for a connection or for capacity on it.
    pub(super) waiting: VecDeque<(Ticket, Command)>,
}

/// Why a request was sent, which determines how its reply is handled.
#[derive(Debug, PartialEq)]
pub(super) enum Purpose {
    Sync,
    Fetch(Fetch),
    /// Fetches a message that this device sent and the cluster stored, but that the node never delivered back
    /// ([`super::sync::missed`]).
    Echo {
        conversation: u64,
        number: u64,
    },
    Receipts(Vec<(u64, Receipts)>),
    Watch,
    Typing,
    /// An `upload` request for the file with this key.
    Upload(u64),
    /// A `discard` request, which deletes an upload that no message needs any more.
    Discard,
    Write {
        seq: u64,
        blank: bool,
    },
    Next {
        ticket: Ticket,
        conversation: u64,
        after: u64,
    },
    After {
        ticket: Ticket,
        conversation: u64,
        after: u64,
        /// Number of the conversation's newest message when the request was sent.
        newest: u64,
    },
    Command(Ticket, Command),
}

impl PendingRequests {
    /// Sends a request. Returns false if the connection has no capacity.
    pub(super) fn ask(&mut self, wire: &mut Wire, request: &Request<'_>, purpose: Purpose, now: Millis) -> bool {
        let sent = wire.request(self.next_tag, request, now);
        if sent {
            self.open.insert(self.next_tag, purpose);
            self.next_tag += 1;
        }
        sent
    }

    /// Removes the in-flight request with this tag, and returns its purpose.
    pub(super) fn replied(&mut self, tag: u64) -> Option<Purpose> {
        self.open.remove(&tag)
    }

    pub(super) fn is_open(&self, purpose: &Purpose) -> bool {
        self.open.values().any(|open| open == purpose)
    }

    /// Whether a password change waits for its reply.
    pub(super) fn is_changing_password(&self) -> bool {
        self.open.values().any(|purpose| matches!(purpose, Purpose::Command(_, Command::ChangePassword { .. })))
    }

    /// Removes a password change that waits for its reply, and returns its ticket and the new password.
    pub(super) fn take_password_change(&mut self) -> Option<(Ticket, Password)> {
        let (tag, change) = self.open.iter().find_map(|(tag, purpose)| match purpose {
            Purpose::Command(ticket, Command::ChangePassword { new, .. }) => Some((*tag, (*ticket, new.clone()))),
            _ => None,
        })?;
        self.open.remove(&tag);
        Some(change)
    }

    pub(super) fn awaits_echo(&self) -> bool {
        self.open.values().any(|purpose| matches!(purpose, Purpose::Echo { .. }))
    }

    /// Forgets all in-flight requests, because their connection was lost. Returns the commands that they were sent for,
    /// in the order of `tags`.
    pub(super) fn lost(&mut self, tags: &[u64]) -> Vec<(Ticket, Command)> {
        let mut open = mem::take(&mut self.open);
        let commands = tags.iter().filter_map(|tag| match open.remove(tag)? {
            Purpose::Command(ticket, command) => Some((ticket, command)),
            Purpose::Next { ticket, conversation, .. } => Some((ticket, Command::Next { conversation })),
            Purpose::After { ticket, conversation, after, .. } => {
                Some((ticket, Command::After { conversation, after }))
            }
            _ => None,
        });
        commands.collect()
    }

    // ---- commands that wait ------------------------------------------------------------------------------------

    /// Queues a command until the connection has capacity. If no node is reachable or a login is needed, the command is
    /// answered from the store or fails.
    pub(super) fn add(&mut self, local: &mut Local, ticket: Ticket, command: Command) {
        let failure = match &local.model.link.state {
            LinkState::LogInNeeded { why } => Failure::LogInNeeded(why.clone()),
            LinkState::Offline { .. } | LinkState::Stopped { .. } => {
                Failure::Offline(local.model.link.why().unwrap_or_default().to_owned())
            }
            // During an outage, search the local store immediately. Otherwise the user would wait until every address
            // has timed out.
            LinkState::Connecting { .. }
                if let (Some(why), Some(Request::Search(_))) = (local.model.link.why(), command.as_read()) =>
            {
                Failure::Offline(why.to_owned())
            }
            _ if self.waiting.len() >= PENDING_MAX => {
                return local.answer(ticket, Err(Failure::Busy("too many pending requests".to_owned())));
            }
            _ => return self.waiting.push_back((ticket, command)),
        };
        answer_offline(local, ticket, &command, &failure);
    }

    pub(super) fn fail_waiting(&mut self, local: &mut Local, failure: &Failure) {
        for (ticket, command) in mem::take(&mut self.waiting) {
            answer_offline(local, ticket, &command, failure);
        }
    }

    /// Sends queued commands while there is capacity.
    pub(super) fn pump(&mut self, wire: &mut Wire, local: &mut Local) {
        while wire.has_capacity()
            && let Some((ticket, command)) = self.waiting.pop_front()
        {
            let model = &local.model;
            let (request, purpose) = match command {
                Command::After { conversation, after } => {
                    let newest = model.conversations.get(&conversation).map_or(0, |found| found.last_number);
                    // On the wire, `after: 0` means "no lower bound" and would return the newest page. So ask for
                    // message 1 alone.
                    let before = if after == 0 { 2 } else { 0 };
                    let request = Request::History(request::History {
                        conversation,
                        after,
                        before,
                        limit: 0,
                        ..Default::default()
                    });
                    (request, Purpose::After { ticket, conversation, after, newest })
                }
                Command::Next { conversation } => {
                    let after = model.conversations.get(&conversation).map_or(0, |found| found.next_after(model.me()));
                    let request = Request::Next(request::Next { conversation, after });
                    (request, Purpose::Next { ticket, conversation, after })
                }
                _ => match request_of(&command) {
                    Some(request) => (request, Purpose::Command(ticket, command.clone())),
                    None => continue,
                },
            };
            let sent = self.ask(wire, &request, purpose, local.now());
            debug_assert!(sent, "there was capacity");
        }
    }
}

/// Answers a command while no node is reachable.
fn answer_offline(local: &mut Local, ticket: Ticket, command: &Command, failure: &Failure) {
    match *command {
        // Serve whatever history is on disk.
        Command::History { conversation, before, limit } if local.model.conversations.contains_key(&conversation) => {
            local.answer_page(ticket, conversation, before, limit, true);
        }
        _ if let (Some(Request::Search(search)), Failure::Offline(_)) = (command.as_read(), failure)
            && !search.unjoined =>
        {
            local.searches.push((ticket, (&search).into()))
        }
        _ => local.answer(ticket, Err(failure.clone())),
    }
}

/// Builds the request for a command. Returns `None` if the command has no request of its own, or if its request also
/// depends on the model.
fn request_of(command: &Command) -> Option<Request<'_>> {
    Some(match command {
        Command::LogOut => Request::Logout(request::Nothing {}),
        &Command::History { conversation, before, limit } => {
            Request::History(request::History { conversation, after: 0, before, limit, ..Default::default() })
        }
        Command::Read(request) => request.decode()?,
        Command::LoginLink => Request::LoginLink(request::Nothing {}),
        &Command::Locate { conversation, time_ms } => {
            Request::History(request::History { conversation, time_ms: time_ms.max(1), limit: 1, ..Default::default() })
        }
        Command::OpenConversation { username } => Request::Open(request::Open { username }),
        &Command::Fetch { file } => Request::Fetch(request::Fetch { file }),
        Command::Revoke { device } => Request::Revoke(request::Revoke { device: *device }),
        Command::Reauthenticate(password) => Request::Reauthenticate(request::Reauthenticate { password }),
        Command::ChangePassword { old, new } => {
            Request::Password(request::Password { password: old.wire(), new_password: new.wire() })
        }
        Command::DeleteAccount { password, confirm } => {
            Request::DeleteAccount(request::DeleteAccount { password: password.wire(), confirm: *confirm })
        }
        _ => return None,
    })
}

/// Converts a reply into the answer to `command`, and applies the data in it to the model. `reply` is `None` if its
/// type is unknown to this client.
pub(super) fn answer_of(local: &mut Local, command: &Command, reply: Option<&Reply<'_>>) -> Result<Answer, Failure> {
    let unexpected = || Failure::NotNow("the server sent an unexpected reply".to_owned());
    // A logout always succeeds locally, whatever the node replies.
    if *command == Command::LogOut {
        return Ok(Answer::Done);
    }
    Ok(match reply.ok_or_else(unexpected)? {
        Reply::Error(error) => return Err(Failure::Refused(error.into())),
        Reply::Done(_) => Answer::Done,
        Reply::About(about) => Answer::About(about.into()),
        Reply::Image(image) => Answer::Image(data_encoding::BASE64.decode(image.jpeg.as_bytes()).unwrap_or_default()),
        Reply::Lost(lost) => Answer::Lost(lost.into()),
        &Reply::Unread(reply::Unread { count, .. }) => Answer::Count(count),
        Reply::Messages(messages) => match *command {
            Command::History { conversation, before, .. } => {
                local.add_page(conversation, before, messages);
                page(conversation, messages)
            }
            Command::Locate { conversation, .. } => page(conversation, messages),
            _ if let Some(Request::OpenAlerts(wanted)) = command.as_read() => {
                local.want_people(messages.messages.iter().map(|alert| alert.sender));
                page(wanted.conversation, messages)
            }
            _ => return Err(unexpected()),
        },
        Reply::Found(found) => {
            let hits: Vec<(u64, Message)> = found.messages.iter().map(|hit| (hit.conversation, hit.into())).collect();
            local.want_people(hits.iter().map(|(_, message)| message.sender));
            Answer::Found { hits, before: found.before, indexing: found.indexing, stale: found.stale, is_local: false }
        }
        Reply::Opened(opened) => {
            local.change(Delta::Opened(Summary::from(opened)));
            Answer::Opened(opened.conversation)
        }
        Reply::Users(users) => {
            let people: Vec<_> = users.people.iter().map(Person::from).collect();
            if matches!(command.as_read(), Some(Request::People(_))) && !users.stale {
                local.add_people(people.iter().cloned());
            }
            Answer::People { people, total: users.total, stale: users.stale }
        }
        Reply::Conversations(list) => {
            let rooms = list.conversations.iter().map(Summary::from).filter_map(|summary| {
                Some(ListedRoom { conversation: summary.conversation, settings: summary.room?, role: summary.role? })
            });
            Answer::Rooms(Page { items: rooms.collect(), more: list.more, stale: list.stale })
        }
        Reply::Members(list) => {
            let members = list.members.iter();
            let members: Vec<_> = members
                .map(|member| ListedMember { person: (&member.person).into(), role: role_of(member.role) })
                .collect();
            if !list.stale {
                local.add_people(members.iter().map(|member| member.person.clone()));
            }
            Answer::Members { members, total: list.total, more: list.more, stale: list.stale }
        }
        Reply::RollCall(page) => {
            local.want_people(page.people.iter().map(|entry| entry.by).filter(|&moderator| moderator != 0));
            Answer::RollCall(Box::new(page.into()))
        }
        Reply::RollCalls(list) => {
            local.want_people(list.roll_calls.iter().map(|listed| listed.alarm.sender));
            Answer::RollCalls(list.into())
        }
        Reply::Devices(devices) => Answer::Devices(devices.devices.iter().map(ListedDevice::from).collect()),
        Reply::Transfer(transfer) => Answer::Location(Box::new(local.location(transfer))),
        Reply::Policy(policy) => Answer::Policy(policy.into()),
        Reply::Accounts(list) => Answer::Accounts(Page::of(&list.accounts, list.more, list.stale)),
        Reply::Invitations(list) => Answer::Invitations(Page::of(&list.invitations, list.more, list.stale)),
        Reply::Reports(list) => Answer::Reports(Page::of(&list.reports, list.more, list.stale)),
        Reply::Audit(list) => Answer::Audit(Page::of(&list.audit, list.more, list.stale)),
        Reply::Health(health) => Answer::Health(health.into()),
        Reply::Challenge(challenge) => Answer::Challenge(Box::new(challenge.into())),
        Reply::Security(security) => Answer::Security(security.into()),
        Reply::Signalled(signalled) => Answer::Excluded(signalled.excluded.clone()),
        Reply::Relay(relay) => Answer::Relay(Box::new(relay.into())),
        Reply::Push(push) => Answer::Push(push.into()),
        // These replies belong to requests that the engine sends by itself, or that only bots send.
        Reply::Mentioned(_)
        | Reply::Welcome(_)
        | Reply::Session(_)
        | Reply::Profile(_)
        | Reply::Changes(_)
        | Reply::Revisions(_)
        | Reply::Sent(_)
        | Reply::Removed(_) => return Err(unexpected()),
    })
}

/// Applies the reply to [`Command::Next`], which is the next page of a backlog, and returns it as an answer.
pub(super) fn next_of(local: &mut Local, conversation: u64, after: u64, messages: &reply::Messages<'_>) -> Answer {
    local.change_all(of_next(conversation, after, messages));
    page(conversation, messages)
}

/// Applies the reply to [`Command::After`] and returns it as an answer.
pub(super) fn after_of(
    local: &mut Local,
    conversation: u64,
    after: u64,
    newest: u64,
    messages: &reply::Messages<'_>,
) -> Answer {
    let (deltas, upto) = match after {
        0 if messages.stale && messages.messages.is_empty() => (Vec::new(), 0),
        0 => (of_history(conversation, 2, messages), 1),
        _ => of_history_after(conversation, after, newest, messages),
    };
    local.change_existing(conversation, deltas);
    Answer::After { messages: messages.messages.iter().map(Message::from).collect(), upto }
}

fn page(conversation: u64, messages: &reply::Messages<'_>) -> Answer {
    let list = messages.messages.iter().map(Message::from).filter(|message| !message.deleted).collect();
    Answer::Messages { conversation, messages: list, more: messages.more, stale: messages.stale }
}

/// Whether a request is allowed in [`Command::Read`]: it is safe to repeat at any time, and does not change the state
/// of the session.
pub(super) fn is_read(request: &Request<'_>) -> bool {
    let Rule { stage, effect, .. } = request.rule();
    stage == Stage::LoggedIn
        && (effect == Effect::None || matches!(request, Request::SetPush(_)))
        && !matches!(
            request,
            Request::Sync(_) | Request::Next(_) | Request::Watch(_) | Request::Typing(_) | Request::Signal(_)
        )
}

/// Whether a command searches for a longer pattern than nodes accept.
pub(super) fn has_long_pattern(command: &Command) -> bool {
    let pattern = match command.as_read() {
        Some(Request::Search(search)) => search.pattern,
        Some(Request::Users(users) | Request::Accounts(users)) => users.pattern,
        Some(Request::Members(members)) => members.pattern,
        Some(Request::Rooms(rooms)) => rooms.pattern,
        _ => return false,
    };
    pattern.len() > SEARCH_PATTERN_BYTES_MAX
}

/// Whether a command has a name, or a total size, that is larger than any node accepts. A node closes the connection
/// after too long a frame, which would look like an outage. A frame has room for the longest text of a message.
pub(super) fn has_long_field(command: &Command) -> bool {
    let is_long = |field: &str| field.len() > FIELD_BYTES_MAX;
    match command {
        Command::SignUp { username, nickname, .. } => is_long(username) || is_long(nickname),
        Command::LogIn { username, .. } | Command::Reset { username, .. } | Command::OpenConversation { username } => {
            is_long(username)
        }
        Command::Send { to: Target::Username(username), .. }
        | Command::Write(Write::Send { to: Target::Username(username), .. })
        | Command::Resend { write: Write::Send { to: Target::Username(username), .. }, .. } => is_long(username),
        Command::SignIn(credentials) => {
            let typed = [&*credentials.username, credentials.password.wire(), &credentials.name, &credentials.otp];
            typed.map(str::len).iter().sum::<usize>() > MESSAGE_TEXT_BYTES_MAX
        }
        Command::Reauthenticate(password) => password.len() > MESSAGE_TEXT_BYTES_MAX,
        Command::Read(request) => request.encoded_len() > MESSAGE_TEXT_BYTES_MAX,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::engine::wire::tests::ready;

    const NOW: Millis = Millis::from_ms(0);

    #[test]
    fn disconnect_returns_in_flight_commands_in_order() {
        let (mut requests, mut wire, mut local) = (PendingRequests::default(), ready(), Local::default());
        let commands = [Command::devices(), Command::Next { conversation: 3 }, Command::Revoke { device: 1 }];
        for (ticket, command) in (1..).map(Ticket).zip(&commands) {
            requests.add(&mut local, ticket, command.clone());
        }
        assert!(requests.ask(&mut wire, &Request::Typing(request::Typing::default()), Purpose::Typing, NOW));
        requests.pump(&mut wire, &mut local);
        let lost = requests.lost(&wire.lost());
        assert_eq!(lost, (1..).map(Ticket).zip(commands).collect::<Vec<_>>());
        assert!(!requests.is_open(&Purpose::Typing));
    }

    #[test]
    fn command_queue_is_bounded() {
        let (mut requests, mut local) = (PendingRequests::default(), Local::default());
        for ticket in 0..=PENDING_MAX as u64 {
            requests.add(&mut local, Ticket(ticket), Command::devices());
        }
        let answers = local.take_answers();
        assert_matches!(&answers[..], [(ticket, Err(Failure::Busy(_)))] if *ticket == PENDING_MAX as u64);
    }

    #[test]
    fn command_fails_immediately_while_offline() {
        let (mut requests, mut local) = (PendingRequests::default(), Local::default());
        local.record_error("no route".into(), false);
        let failure = local.offline(1);
        requests.add(&mut local, Ticket(1), Command::devices());
        assert_eq!(local.take_answers(), [(1, Err(failure))]);
    }
}
