//! Frame format of one client: its codec and maximum frame size (docs/wire.md, section 21).
//!
//! Reads with a position choose their number of items first, see [`Form::most_that_fit`]. Every frame then passes
//! [`Form::frame`], which shortens what is still too long.

use wire::codec::Codec;
use wire::limits::{NODE_FRAME_BYTES_MAX, NODE_FRAME_JSON_BYTES_MAX};
use wire::v2::event::{Bye, Nodes};
use wire::v2::item::{Conversation, Message, Person};
use wire::v2::reply::{Account, Error, Session, Welcome};
use wire::v2::room::Room;
use wire::v2::{Code, Event, FromNode, Reply};

/// Bytes of a short message in a list. The first attempt to fill a frame assumes items of this size.
const SHORT_ITEM_BYTES: usize = 32;

/// Names are omitted before a text is truncated to less than this fraction (1/n) of the frame.
const TEXT_SHARE: usize = 4;

/// Pattern of a frame with this reply.
macro_rules! reply {
    ($reply:pat) => {
        FromNode::Reply { reply: Some($reply), .. }
    };
}

/// Codec and largest frame of a client.
#[derive(Debug, Clone, Copy)]
pub(super) struct Form {
    pub(super) codec: Codec,
    /// Most bytes of a frame, with its length or line feed; `None` if the client has named no bound.
    pub(super) frame_max: Option<usize>,
}

impl Form {
    /// Whether a frame of so many bytes may be sent.
    pub(super) fn takes(self, bytes: usize) -> bool {
        bytes <= self.bytes_max()
    }

    /// The client's bound, or else that of the protocol.
    fn bytes_max(self) -> usize {
        let protocol = if self.codec == Codec::Samira2 { NODE_FRAME_BYTES_MAX } else { NODE_FRAME_JSON_BYTES_MAX };
        self.frame_max.map_or(protocol, |max| max.min(protocol))
    }

    /// Reads up to `count` items, halving the count until their reply fits or one is left.
    pub(super) fn most_that_fit<T, E>(
        self,
        count: usize,
        read: impl Fn(usize) -> Result<T, E>,
        reply: impl Fn(&T) -> Option<Reply<'_>>,
    ) -> Result<T, E> {
        let Some(max) = self.frame_max else { return read(count) };
        let mut count = count.min(max / SHORT_ITEM_BYTES);
        loop {
            let items = read(count)?;
            if count <= 1 || self.fits(&FromNode::Reply { re: u64::MAX, reply: reply(&items) }) {
                return Ok(items);
            }
            count /= 2;
        }
    }

    /// Encodes a message as a frame that the client can take.
    pub(super) fn frame(self, mut message: FromNode<'_>) -> Vec<u8> {
        let whole = self.encode(&message);
        let max = self.bytes_max();
        if whole.len() <= max {
            return whole;
        }
        while !self.fits(&message) && halve_list(&mut message) {}
        if !self.fits(&message) {
            leave_out_topics(&mut message);
            // The text has a line for each attachment.
            messages(&mut message).iter_mut().for_each(|one| one.files.clear());
        }
        if !self.fits(&cut(&message, max / TEXT_SHARE)) {
            leave_out_reactions_and_mentions(&mut message);
        }
        if !self.fits(&cut(&message, max / TEXT_SHARE)) {
            leave_out_names(&mut message);
        }
        // The nodes of `health` cannot be asked for again, so its problems are cut first.
        while !self.fits(&cut(&message, 0))
            && let reply!(Reply::Health(health)) = &mut message
            && health.nodes.pop().is_some()
        {}
        if !self.fits(&cut(&message, 0)) {
            // With `hello.all` a room's summary has the change number of its last message, so no chunk separates them.
            summaries(&mut message).iter_mut().filter(|one| one.role != 0).for_each(|room| room.members.clear());
        }
        if !self.fits(&cut(&message, 0)) {
            leave_out_alarms(&mut message);
        }
        // The longest texts that fit have at least `low` bytes, and fewer than `high`.
        let mut low = 0;
        let mut high = max;
        while high - low > 1 {
            let middle = low.midpoint(high);
            if self.fits(&cut(&message, middle)) { low = middle } else { high = middle }
        }
        let frame = self.encode(&cut(&message, low));
        if frame.len() <= max {
            return frame;
        }
        let code = Code::Malformed;
        let text = "the reply exceeds `frame_max` even without its texts: ask for larger frames";
        self.encode(&match message {
            FromNode::Reply { re, .. } => {
                FromNode::Reply { re, reply: Some(Reply::Error(Error { code, text, retry_ms: 0 })) }
            }
            FromNode::Event(_) => FromNode::Event(Some(Event::Bye(Bye { code, text }))),
        })
    }

    fn fits(self, message: &FromNode<'_>) -> bool {
        self.takes(self.encode(message).len())
    }

    fn encode(self, message: &FromNode<'_>) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.codec
            .encode_v2(message, &mut bytes)
            .expect("messages hold texts, lists, bytes and numbers, which all encode");
        bytes
    }
}

/// Drops the second half of a list whose rest the client can ask for, or does not need. Returns whether it did.
fn halve_list(message: &mut FromNode<'_>) -> bool {
    fn halve<T>(list: &mut Vec<T>, least: usize, more: &mut bool) -> bool {
        let is_long = list.len() > least;
        list.truncate(least.max(list.len() / 2));
        *more |= is_long;
        is_long
    }
    match message {
        reply!(Reply::Conversations(page)) => halve(&mut page.conversations, 1, &mut page.more),
        reply!(Reply::Devices(page)) => halve(&mut page.devices, 1, &mut page.more),
        reply!(Reply::Members(page)) => halve(&mut page.members, 1, &mut page.more),
        reply!(Reply::RollCall(page)) => halve(&mut page.people, 1, &mut page.more),
        reply!(Reply::Accounts(page)) => halve(&mut page.accounts, 1, &mut page.more),
        reply!(Reply::RollCalls(page)) => halve(&mut page.roll_calls, 1, &mut page.more),
        reply!(Reply::Invitations(page)) => halve(&mut page.invitations, 1, &mut page.more),
        reply!(Reply::Reports(page)) => halve(&mut page.reports, 1, &mut page.more),
        reply!(Reply::Audit(page)) => halve(&mut page.audit, 1, &mut page.more),
        reply!(Reply::Found(found)) => {
            let is_halved = halve(&mut found.messages, 1, &mut false);
            found.before = found.messages.last().filter(|_| is_halved).map_or(found.before, |last| last.id);
            is_halved
        }
        reply!(Reply::Lost(lost)) => {
            halve(&mut lost.webhooks, 0, &mut false) || halve(&mut lost.alarm_rooms, 0, &mut false)
        }
        reply!(Reply::Health(health)) => {
            halve(&mut health.findings, 0, &mut false) || halve(&mut health.problems, 1, &mut false)
        }
        reply!(Reply::Users(page)) => halve(&mut page.people, 1, &mut false),
        reply!(Reply::Welcome(Welcome { nodes, url, .. })) => {
            !std::mem::take(url).is_empty() || halve(nodes, 0, &mut false)
        }
        FromNode::Event(Some(Event::Nodes(Nodes { nodes, .. }))) => halve(nodes, 0, &mut false),
        _ => false,
    }
}

/// The summaries in a message.
fn summaries<'m, 'a>(message: &'m mut FromNode<'a>) -> &'m mut [Conversation<'a>] {
    match message {
        reply!(Reply::Changes(changes)) | FromNode::Event(Some(Event::Update(changes))) => &mut changes.conversations,
        reply!(Reply::Conversations(page)) => &mut page.conversations,
        reply!(Reply::Opened(opened)) => std::slice::from_mut(opened),
        _ => &mut [],
    }
}

/// The chat messages in a message.
fn messages<'m, 'a>(message: &'m mut FromNode<'a>) -> &'m mut [Message<'a>] {
    match message {
        reply!(Reply::Changes(changes)) | FromNode::Event(Some(Event::Update(changes))) => &mut changes.messages,
        reply!(Reply::Messages(page)) => &mut page.messages,
        reply!(Reply::Revisions(page)) => &mut page.messages,
        reply!(Reply::Found(page)) => &mut page.messages,
        FromNode::Event(Some(Event::Message(pushed))) => std::slice::from_mut(pushed),
        _ => &mut [],
    }
}

fn leave_out_reactions_and_mentions(message: &mut FromNode<'_>) {
    messages(message).iter_mut().for_each(|one| (one.reactions, one.mentions) = Default::default());
    summaries(message).iter_mut().for_each(|summary| summary.mentions.clear());
    if let FromNode::Event(Some(Event::Edited(edited))) = message {
        (edited.mentions, edited.new_mentions) = Default::default();
    }
}

/// Leaves out the topics and previews of rooms, so that they never shorten a message.
fn leave_out_topics(message: &mut FromNode<'_>) {
    for summary in summaries(message) {
        if let Some(room) = &mut summary.room {
            room.topic = "";
            summary.newest = None;
        }
    }
    if let FromNode::Event(Some(Event::Room(changed))) = message {
        changed.room.topic = "";
    }
}

/// Leaves out what rooms say about alarms, as the last resort for the smallest frames.
fn leave_out_alarms(message: &mut FromNode<'_>) {
    let leave_out = |room: &mut Room<'_>| *room = Room { alarm_mode: 0, silent: false, alarm: None, ..*room };
    summaries(message).iter_mut().filter_map(|summary| summary.room.as_mut()).for_each(leave_out);
    if let FromNode::Event(Some(Event::Room(changed))) = message {
        leave_out(&mut changed.room);
    }
}

/// Leaves out names and previews. A name is never cut, because its beginning may be the name of somebody else.
fn leave_out_names(message: &mut FromNode<'_>) {
    fn person(person: &mut Person<'_>) {
        person.username = "";
        person.nickname = "";
        person.status = "";
    }
    for summary in summaries(message) {
        summary.members.iter_mut().for_each(|member| person(&mut member.person));
        summary.room.iter_mut().for_each(|room| room.name = "");
        summary.newest = None;
    }
    match message {
        reply!(Reply::Changes(changes)) | FromNode::Event(Some(Event::Update(changes))) => {
            changes.people.iter_mut().for_each(person);
            changes.account.iter_mut().for_each(|account| (account.username, account.nickname) = ("", ""));
        }
        reply!(Reply::Members(page)) => page.members.iter_mut().for_each(|member| person(&mut member.person)),
        reply!(Reply::RollCall(page)) => page.people.iter_mut().for_each(|entry| person(&mut entry.person)),
        reply!(Reply::RollCalls(page)) => page.roll_calls.iter_mut().for_each(|listed| listed.text = ""),
        FromNode::Event(Some(Event::Room(changed))) => changed.room.name = "",
        reply!(Reply::Mentioned(found)) => found.unreached.truncate(1),
        reply!(Reply::Image(image)) => image.jpeg = "",
        reply!(Reply::Policy(policy)) => policy.meeting_url = "",
        reply!(Reply::Push(push)) => push.endpoint = "",
        reply!(Reply::About(about)) => (about.name, about.directory, about.provider) = Default::default(),
        reply!(Reply::Challenge(challenge)) => (challenge.url, challenge.recovery_codes) = Default::default(),
        reply!(Reply::Users(page)) => page.people.iter_mut().for_each(person),
        reply!(Reply::Accounts(page)) => page.accounts.iter_mut().for_each(|account| {
            person(&mut account.person);
            account.webhooks.clear();
            account.alarm_rooms.clear();
            (account.method, account.source_name, account.second_factor, account.paused) = Default::default();
        }),
        reply!(Reply::Invitations(page)) => {
            page.invitations.iter_mut().flat_map(|one| [&mut one.by, &mut one.person]).flatten().for_each(person);
            page.invitations.iter_mut().for_each(|one| (one.label, one.room_names, one.usernames) = Default::default());
        }
        reply!(Reply::Reports(page)) => page.reports.iter_mut().for_each(|report| {
            [&mut report.by, &mut report.person].into_iter().for_each(person);
            (report.name, report.webhook, report.files, report.screenshots) = Default::default();
            (report.forwarded, report.picture, report.act) = Default::default();
        }),
        reply!(Reply::Audit(page)) => page.audit.iter_mut().for_each(|entry| {
            [&mut entry.by, &mut entry.person].into_iter().flatten().for_each(person);
            entry.name = "";
        }),
        reply!(
            Reply::Session(Session { username, nickname, .. }) | Reply::Profile(Account { username, nickname, .. })
        ) => {
            *username = "";
            *nickname = "";
        }
        _ => {}
    }
}

/// Copy of a message whose texts have `bytes_max` bytes at most.
fn cut<'a>(message: &FromNode<'a>, bytes_max: usize) -> FromNode<'a> {
    let text = |text: &mut &'a str| *text = &text[..text.floor_char_boundary(bytes_max)];
    let with_length = |whole: &mut &'a str, length: &mut u64| {
        if whole.len() > bytes_max {
            // A text that begins at an offset has its full length already.
            *length = (*length).max(whole.len() as u64);
            text(whole);
        }
    };
    let mut message = message.clone();
    messages(&mut message).iter_mut().for_each(|one| with_length(&mut one.text, &mut one.length));
    match &mut message {
        FromNode::Event(Some(Event::Edited(edited))) => with_length(&mut edited.text, &mut edited.length),
        reply!(Reply::Reports(page)) => {
            page.reports.iter_mut().flat_map(|report| [&mut report.reason, &mut report.text]).for_each(text);
        }
        reply!(Reply::Health(health)) => health.problems.iter_mut().for_each(text),
        reply!(Reply::Mentioned(found)) => found.unreached.iter_mut().for_each(text),
        reply!(Reply::Error(error)) => text(&mut error.text),
        FromNode::Event(Some(Event::Bye(bye))) => text(&mut bye.text),
        _ => {}
    }
    message
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use wire::limits::{FRAME_BYTES_MIN, TOPIC_BYTES_MAX};
    use wire::v2::admin::{AccountInfo, AuditEntry, Finding, Invitation, NodeHealth, Report};
    use wire::v2::alarm::Alarm;
    use wire::v2::file::Attachment;
    use wire::v2::item::{Member, Node, Reaction, Record};
    use wire::v2::reply::{
        Accounts, Audit, Changes, Found, Health, Invitations, Mentioned, Policy, Reports, Revisions,
    };
    use wire::v2::roll_call::{RollCall, RollCallEntry};
    use wire::v2::room::Notice;

    use super::*;

    #[test]
    fn the_largest_single_items_fit_the_smallest_frame() {
        let (name, text, big) = (&*"𠀀".repeat(64), &*"\"".repeat(65_536), 9_999_999_999);
        let person = Person {
            user: big,
            username: name,
            nickname: name,
            gone: true,
            bot: true,
            creator: 0,
            picture: big,
            status: name,
        };
        let message = Message {
            id: big,
            conversation: big,
            number: big,
            sender: big,
            time_ms: big,
            text,
            seq: big,
            length: 0,
            notice: None,
            reply_to: big,
            mentions: vec![big; wire::limits::MENTIONS_MAX],
            changed: big,
            edited_ms: 1000 * big,
            reactions: vec![Reaction { emoji: &name[..40], count: 5000, own: true }; wire::limits::REACTIONS_MAX],
            files: vec![Attachment { name, ..Attachment::default() }; wire::limits::ATTACHMENTS_MAX],
            forwarded: true,
            pinned: true,
            replies: big,
            imported: true,
            thread: big,
        };
        let summary = Conversation {
            conversation: big,
            members: vec![Member { person, delivered: big, read: big, role: 0 }; 2],
            last_number: big,
            unread: big,
            cleared: big,
            newest: Some(Message { text: name, ..message.clone() }),
            mentions: vec![big; wire::limits::UNREAD_MENTIONS_MAX],
            ..Conversation::default()
        };
        let settings = Room {
            name,
            topic: &text[..TOPIC_BYTES_MAX],
            public: true,
            history: true,
            announce: true,
            archived: true,
            gone: false,
            size: big,
            changed: big,
            days: 36_500,
            picture: 0,
            alarm_mode: 2,
            silent: true,
            alarm: Some(Alarm {
                earlier: 999,
                first: big,
                in_charge: big,
                everybody: true,
                number: big,
                sender: big,
                time_ms: 1000 * big,
                mode: 2,
                silent: true,
                drill: true,
                ended_ms: 1000 * big,
                by: big,
                answered: true,
            }),
        };
        let room = Conversation {
            members: summary.members[..1].to_vec(),
            room: Some(settings),
            role: 5,
            revised: big,
            ..summary.clone()
        };
        let notice = Message {
            notice: Some(Notice { act: 13, by: big, user: big, count: 128 }),
            id: big,
            conversation: big,
            number: big,
            time_ms: big,
            text,
            ..Message::default()
        };
        let account =
            Account { user: big, username: name, nickname: name, view_limit: 100_000, stale: false, admin: true };
        let first = Changes { account: Some(account.clone()), cursor: big, more: true, ..Changes::default() };
        let table = &*"t".repeat(chat_state::records::NAME_BYTES_MAX);
        let records = vec![Record { table, key: u64::MAX, value: u64::MAX }];
        let (by, time_ms, more, stale) = (Some(person), 1000 * big, true, true);
        let info = AccountInfo {
            person,
            admin: true,
            suspended: true,
            created_ms: time_ms,
            seen_ms: time_ms,
            devices: big,
            webhooks: vec![name; 3],
            alarm_rooms: vec![name; 3],
            method: 2,
            source_name: name,
            second_factor: true,
            paused: true,
            board: true,
            heard_ms: time_ms,
        };
        let (digest, conversations) = (&*"f".repeat(64), vec![big; wire::limits::INVITATION_ROOMS_MAX]);
        let link = Invitation {
            login_link: true,
            digest,
            by,
            person: by,
            admin: true,
            uses: 5000,
            expires_ms: time_ms,
            conversations,
            label: digest,
            count: 200,
            room_names: vec![digest; 8],
            usernames: vec![digest; 200],
        };
        let report = Report {
            files: Vec::new(),
            screenshots: Vec::new(),
            id: big,
            time_ms,
            by: person,
            person,
            conversation: big,
            name,
            number: big,
            text,
            reason: text,
            edited: true,
            deleted: true,
            webhook: name,
            forwarded: true,
            picture: big,
            act: 1,
        };
        let entry =
            AuditEntry { id: big, time_ms, act: 23, by, person: by, conversation: big, name, key: 5, value: big };
        let node = NodeHealth {
            name,
            address: name,
            leader: true,
            voter: true,
            online: true,
            release: "10.10.10",
            size: big,
            free: big,
            backup: 4,
            backup_ms: time_ms,
            examining: true,
        };
        let replies = [
            Reply::Changes(Changes { records, ..first.clone() }),
            Reply::Changes(Changes { conversations: vec![summary.clone()], ..first.clone() }),
            Reply::Changes(Changes { conversations: vec![room.clone()], ..first.clone() }),
            Reply::Changes(Changes {
                conversations: vec![room],
                messages: vec![notice],
                cursor: big,
                more: true,
                ..Changes::default()
            }),
            Reply::Found(Found { messages: vec![message.clone(); 3], before: big, indexing: 99, stale }),
            Reply::Revisions(Revisions { messages: vec![message.clone()], cursor: big, more, ..Revisions::default() }),
            Reply::Changes(Changes { messages: vec![message], ..first }),
            Reply::Opened(summary),
            Reply::Mentioned(Mentioned { mentions: vec![big; 32], unreached: vec![name; 32] }),
            Reply::RollCall(RollCall {
                number: big,
                total: 5000,
                count: 5000,
                needs_help: 5000,
                people: vec![
                    RollCallEntry {
                        person,
                        answer: 2,
                        delay_s: 99_999,
                        by: big,
                        unreachable: true,
                        helped: true
                    };
                    3
                ],
                more,
                stale,
            }),
            Reply::Policy(Policy {
                signup: 3,
                room_creation: 1,
                days: 36_500,
                device_days: 36_500,
                default_room: big,
                file_mb: big,
                quota_mb: big,
                webhook_creation: 1,
                direct_messages: 1,
                sole_admin: big,
                count: big,
                stale,
                password_length: 64,
                two_factor: 2,
                calls: 1,
                meeting_url: &text[..wire::limits::MEETING_URL_BYTES_MAX],
            }),
            Reply::Profile(account),
            Reply::Accounts(Accounts { accounts: vec![info; 3], total: big, more, stale }),
            Reply::Invitations(Invitations { invitations: vec![link; 3], more, stale }),
            Reply::Reports(Reports { reports: vec![report; 3], more, stale }),
            Reply::Audit(Audit { audit: vec![entry; 3], more, stale }),
            Reply::Health(Health {
                nodes: vec![node; 9],
                problems: vec![text; 99],
                stale,
                open_reports: big,
                paused: true,
                time_ms,
                findings: vec![Finding { node: name, label: name, severity: 3, text }; 99],
                download: true,
            }),
            Reply::Welcome(Welcome {
                nodes: vec![Node { name, address: name, leader: true }; 9],
                ..Welcome::default()
            }),
        ];
        for (codec, reply) in Codec::V2.into_iter().flat_map(|codec| replies.clone().map(|reply| (codec, reply))) {
            let (form, name) = (Form { codec, frame_max: Some(FRAME_BYTES_MIN) }, reply.name());
            let mut frame = form.frame(FromNode::Reply { re: big, reply: Some(reply) });
            assert!(frame.len() <= FRAME_BYTES_MIN, "{name} in {codec:?}");
            let read = codec.decode_v2(wire::frame::body(codec, &mut frame));
            assert_matches!(&read, Ok(reply!(read)) if read.name() == name, "{name} in {codec:?}: {read:?}");
        }
    }
}
