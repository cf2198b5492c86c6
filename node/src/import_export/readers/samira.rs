//! Reads the JSON Lines file that `node export` has written.

mod alarms;
mod reports;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, Read as _};

use chat_state::credential::StoredCredential;
use chat_state::features::import::{Item, Member, TIME_MS_MAX};
use chat_state::features::revisions::qualified_emoji;
use chat_state::file::{Attachment, Blob};
use chat_state::message::{Details, Message, References};
use chat_state::room::{Notice, Webhook};
use data_encoding::HEXLOWER;
use node_storage::query::export::{
    AuthorsLine, BlobLine, FORMAT_VERSION, FileLine, Line, MemberLine, MessageLine, PersonLine, QuietHoursLine, ROLES,
    Withheld,
};
use wire::limits::{BLOCKS_PER_USER_MAX, MENTIONS_MAX, VIEW_LIMIT_MAX};
use wire::v2::admin::Setting;
use wire::v2::alarm::AlarmMode;
use wire::v2::file::{is_valid_media_type, is_valid_name};
use wire::v2::item::MENTION_ALL;
use wire::v2::notify::{NotifyLevel, QuietPeriod};
use wire::v2::request::Notify;
use wire::v2::room::{Act, Role};

use crate::import_export::dataset::{Conversation, Dataset};
use crate::import_export::keys::key;
use crate::import_export::logins::{DIRECTORY_KEY_BYTES_MAX, SourceLogin, UnmarkedFactors};
use crate::import_export::malformed::{LineError, Malformed, Problem};

/// Longest line in bytes. A line holds at most one message or report with its attachments, and JSON escaping can turn one
/// byte of a text into six.
const LINE_BYTES_MAX: u64 = 1 << 20;

/// Largest value of a record that a browser reads exactly from JSON.
const RECORD_VALUE_MAX: u64 = (1 << 53) - 1;

/// The first bytes of a file that gzip has compressed (RFC 1952).
const GZIP_MAGIC: &[u8] = b"\x1f\x8b";

/// The values of [`Setting::TwoFactor`] that require a second factor.
const TWO_FACTOR_ADMINISTRATORS: u64 = 1;
const TWO_FACTOR_EVERYBODY: u64 = 2;

/// Reads and validates a whole export. `now_ms` is the time of the import, in milliseconds since 1970.
pub(in crate::import_export) fn read(mut input: impl BufRead, now_ms: u64) -> Result<Dataset, Malformed> {
    let mut reader = Reader { data: Dataset::new(now_ms), ..Reader::default() };
    let mut bytes = Vec::new();
    loop {
        bytes.clear();
        reader.number += 1;
        let result = match input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes) {
            Ok(0) if reader.has_ended => {
                if reader.version == 1 {
                    assume_required_factors(&mut reader.data);
                }
                return Ok(reader.data);
            }
            Ok(0) => Err(LineError::Truncated.into()),
            Ok(length) if length as u64 == LINE_BYTES_MAX => Err(LineError::TooLong.into()),
            Ok(_) if reader.has_ended && bytes.trim_ascii().is_empty() => Ok(()),
            Ok(_) => parse(&bytes, reader.number).and_then(|line| Ok(reader.add(line)?)),
            Err(error) => Err(Problem::Io(error)),
        };
        result.map_err(|problem| Malformed::at(format_args!("line {}", reader.number), problem))?;
    }
}

/// Handles an export of format 1 that marks nobody as having a second factor, and so may be from 0.1.0, which had no such mark.
///
/// Everybody of whom the exported policy requires a second factor is assumed to have had one. If they kept their
/// password, whoever knows it could enrol their own phone at the first login.
fn assume_required_factors(data: &mut Dataset) {
    if !data.logins.is_empty() {
        return;
    }
    let level = data.policy.get(&Setting::TwoFactor).copied().unwrap_or(0);
    for (number, person) in (1..).zip(&mut data.people) {
        let withheld = match &person.password_hash {
            Some(credential @ (StoredCredential::Argon2(_) | StoredCredential::Directory(_))) => {
                Withheld::of(credential)
            }
            Some(StoredCredential::Unset | StoredCredential::Token(_) | StoredCredential::Provider(_)) | None => {
                continue;
            }
        };
        data.unmarked_factors = Some(UnmarkedFactors::MaybeOldExport);

        let is_required = level == TWO_FACTOR_EVERYBODY || (level == TWO_FACTOR_ADMINISTRATORS && person.admin);
        if is_required && !person.bot {
            person.password_hash = None;
            data.logins.insert(number, SourceLogin::SecondFactor(withheld));
        }
    }
}

/// Parses one line. `number` is its position in the file, counted from 1.
fn parse(line: &[u8], number: u64) -> Result<Line, Problem> {
    require(!line.starts_with(GZIP_MAGIC), LineError::Compressed)?;
    let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii_end();
    require(line.trim_ascii_start().starts_with(b"{"), LineError::NotJsonObject)?;
    if let Ok(parsed) = serde_json::from_slice(line) {
        return Ok(parsed);
    }

    // serde_json's error would say "at line 1". Parsing the line again after empty lines gives the true line number.
    let earlier_lines = io::repeat(b'\n').take(number - 1);
    Ok(serde_json::from_reader(earlier_lines.chain(line))?)
}

fn require(condition: bool, otherwise: LineError) -> Result<(), LineError> {
    if condition { Ok(()) } else { Err(otherwise) }
}

fn digest(hex: &str) -> Result<[u8; 32], LineError> {
    HEXLOWER.decode(hex.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok()).ok_or(LineError::InvalidDigest)
}

fn picture(base64: &str) -> Result<Vec<u8>, LineError> {
    data_encoding::BASE64.decode(base64.as_bytes()).map_err(|_| LineError::InvalidBase64)
}

fn hashes_of<'f>(files: impl Iterator<Item = &'f FileLine>) -> Result<Vec<[u8; 32]>, LineError> {
    files.flat_map(FileLine::blobs).map(|blob| digest(&blob.sha256)).collect()
}

fn attachments(files: Vec<FileLine>) -> Result<Vec<Attachment>, LineError> {
    files.into_iter().map(attachment).collect()
}

/// The value of the record with these quiet hours.
fn quiet_hours(QuietHoursLine { start, end, offset, zone }: QuietHoursLine) -> Result<u64, LineError> {
    let is_in_range =
        start.max(end).max(offset) < QuietPeriod::DAY && zone < RECORD_VALUE_MAX / QuietPeriod::DAY.pow(3);
    require(is_in_range, LineError::OutOfRange { field: "quiet_hours" })?;
    Ok(QuietPeriod { start, end, offset, zone }.value())
}

fn attachment(
    FileLine { name, media_type, content, preview, width, height, description, playback }: FileLine,
) -> Result<Attachment, LineError> {
    require(is_valid_name(&name) && is_valid_media_type(&media_type), LineError::InvalidFile)?;
    let blob = |line: BlobLine| Blob { file: 0, size: line.size };
    let preview = preview.map(blob);
    Ok(Attachment { name, media_type, content: blob(content), preview, width, height, description, playback })
}

#[derive(Default)]
struct Reader {
    data: Dataset,
    /// Number of the current line, from 1.
    number: u64,
    /// Version of the file's format.
    version: u32,
    has_ended: bool,
    /// The members that were read so far, as the numbers of a conversation and of a person.
    members: BTreeSet<(u64, u64)>,
    /// For each conversation, the number of messages that were read so far. Replies and reactions refer to a message by
    /// its position in the conversation, counted from 1.
    positions: BTreeMap<u64, u64>,
    /// For each person, how many other people they have blocked.
    blocks: BTreeMap<u64, u64>,
    /// The alarms that were read so far, each as the number of its room and the position of its message.
    alarms: BTreeSet<(u64, u64)>,
    /// Number of the reports that were read so far.
    reports: u64,
}

impl Reader {
    fn add(&mut self, line: Line) -> Result<(), LineError> {
        require(!self.has_ended, LineError::AfterEnd)?;
        let is_header = matches!(line, Line::Samira { .. });
        require(is_header == (self.number == 1), LineError::MisplacedHeader)?;
        let next_conversation = self.data.conversations.len() as u64 + 1;
        match line {
            Line::Samira { version } => {
                self.version = version;
                require((1..=FORMAT_VERSION).contains(&version), LineError::NewerFormat)
            }
            Line::Person(person) => self.add_person(person),
            Line::Block { person, blocked } => {
                self.require_people([person, blocked])?;
                require(person != blocked, LineError::BlocksSelf)?;
                let count = self.blocks.entry(person).or_default();
                *count += 1;
                self.data.blocks.push((person, blocked));
                require(*count <= BLOCKS_PER_USER_MAX, LineError::TooManyBlocks)
            }
            Line::Room(room) => {
                require(room.id == next_conversation, LineError::IdOutOfSequence { kind: "conversations" })?;
                require(!room.name.is_empty(), LineError::Unnamed { kind: "room" })?;
                require(Setting::MessageDays.accepts(room.days), LineError::OutOfRange { field: "days" })?;
                let is_known_mode = room.alarm_mode == 0 || AlarmMode::from_number(room.alarm_mode).is_some();
                require(is_known_mode, LineError::OutOfRange { field: "alarm_mode" })?;
                let AuthorsLine { name, topic, picture, earlier_name_by, earlier_name: _ } = room.authors;
                self.require_people_or_nobody([name, topic, picture, earlier_name_by])?;
                self.data.add_room(room);
                Ok(())
            }
            Line::Direct { id, people, created_ms } => {
                require(id == next_conversation, LineError::IdOutOfSequence { kind: "conversations" })?;
                self.require_people(people)?;
                require(self.data.direct(people, created_ms) == id, LineError::DuplicateDirect)
            }
            Line::Webhook { person, conversation, by, sha256 } => {
                self.require_people([by])?;
                let bot = self.data.person(person).filter(|bot| bot.bot && bot.password_hash.is_none() && by < person);
                let name = bot.ok_or(LineError::InvalidWebhook)?.nickname.clone();
                self.data
                    .changes
                    .note("Webhooks whose URLs will work here, even if they were revoked after the export", name);
                require(self.is_room(conversation), LineError::Unknown { kind: "room" })?;
                self.data.push(&Item::Webhook {
                    webhook: Webhook { user: person, room: conversation, by },
                    digest: digest(&sha256)?,
                });
                Ok(())
            }
            Line::RevokedWebhook { person, by } => {
                self.require_people([by])?;
                let is_deleted = self.data.person(person).is_some_and(|person| person.deleted_ms.is_some());
                require(is_deleted && by < person, LineError::InvalidRevokedWebhook)?;
                self.data.push(&Item::RevokedWebhook { person, by });
                Ok(())
            }
            Line::Profile { person, ref status, jpeg } => {
                self.require_people([person])?;
                self.add_valid(&Item::Profile { person, status, jpeg: &picture(&jpeg)? })
            }
            Line::RoomPicture { conversation, jpeg } => {
                require(self.is_room(conversation), LineError::Unknown { kind: "room" })?;
                self.add_valid(&Item::RoomPicture { conversation, jpeg: &picture(&jpeg)? })
            }
            Line::Message(message) => self.add_message(message),
            Line::Deleted { conversation, time_ms } => {
                require(self.data.conversation(conversation).is_some(), LineError::Unknown { kind: "conversation" })?;
                self.append(Message::new(conversation, 0, time_ms, ""), Vec::new())
            }
            Line::Reaction { conversation, message: number, emoji, people } => {
                require(self.has_message(conversation, number), LineError::Unknown { kind: "message" })?;
                let emoji = qualified_emoji(&emoji).ok_or(LineError::Unknown { kind: "emoji" })?;
                people.into_iter().try_for_each(|person| {
                    self.data.push(&Item::Reaction { conversation, number, person, emoji });
                    require(self.data.admits(conversation, person), LineError::NotInConversation)
                })
            }
            Line::Notice { conversation, time_ms, act, by, person, count, text } => {
                require(self.is_room(conversation), LineError::Unknown { kind: "room" })?;
                self.require_people_or_nobody([by, person])?;
                let notice = Notice {
                    act: Act::from_number(act).ok_or(LineError::Unknown { kind: "act" })?,
                    by,
                    user: person,
                    count,
                };
                self.append(
                    Message { conversation, time_ms, text, notice: Some(notice), ..Message::default() },
                    Vec::new(),
                )
            }
            Line::Member(member) => self.add_member(member),
            Line::Alarm(alarm) => self.add_alarm(alarm),
            Line::Attendance(attendance) => self.add_attendance(attendance),
            Line::Report(report) => self.add_report(*report),
            Line::Organisation { name } => {
                require(wire::names::check_nickname(&name).is_ok(), LineError::InvalidName)?;
                require(self.data.organisation.replace(name).is_none(), LineError::Duplicate { kind: "name" })
            }
            Line::MeetingUrl { url } => {
                require(wire::v2::meeting::check_url(&url).is_ok(), LineError::OutOfRange { field: "the URL" })?;
                require(self.data.meeting_url.replace(url).is_none(), LineError::Duplicate { kind: "meeting URL" })
            }
            Line::Policy { setting, value } => {
                let setting = Setting::ALL
                    .into_iter()
                    .find(|known| known.name() == setting)
                    .ok_or(LineError::Unknown { kind: "setting" })?;
                require(setting.accepts(value), LineError::OutOfRange { field: "the value" })?;
                require(
                    setting != Setting::DefaultRoom || value == 0 || self.is_room(value),
                    LineError::Unknown { kind: "room" },
                )?;
                require(self.data.policy.insert(setting, value).is_none(), LineError::Duplicate { kind: "setting" })
            }
            Line::End { lines } => {
                self.has_ended = true;
                require(lines == self.number - 1, LineError::WrongLineCount)
            }
        }
    }

    fn add_valid(&mut self, item: &Item<'_>) -> Result<(), LineError> {
        require(item.validate(), LineError::InvalidProfile)?;
        self.data.push(item);
        Ok(())
    }

    fn is_room(&self, conversation: u64) -> bool {
        matches!(self.data.conversation(conversation), Some(Conversation::Room(_)))
    }

    fn require_people(&self, people: impl IntoIterator<Item = u64>) -> Result<(), LineError> {
        require(
            people.into_iter().all(|person| self.data.person(person).is_some()),
            LineError::Unknown { kind: "person" },
        )
    }

    /// Like [`Reader::require_people`], for fields in which 0 stands for nobody.
    fn require_people_or_nobody(&self, people: impl IntoIterator<Item = u64>) -> Result<(), LineError> {
        self.require_people(people.into_iter().filter(|&person| person != 0))
    }

    fn add_person(&mut self, mut person: PersonLine) -> Result<(), LineError> {
        require(person.id == self.data.people.len() as u64 + 1, LineError::IdOutOfSequence { kind: "people" })?;
        require(!person.name.is_empty(), LineError::Unnamed { kind: "person" })?;
        require(
            person.view_limit.is_none_or(|limit| (1..=VIEW_LIMIT_MAX).contains(&limit)),
            LineError::OutOfRange { field: "view_limit" },
        )?;
        let latest_ms =
            person.created_ms.max(person.reset_ms).max(person.promoted_ms).max(person.deleted_ms.unwrap_or(0));
        require(latest_ms <= TIME_MS_MAX, LineError::OutOfRange { field: "a time" })?;
        if let Some(StoredCredential::Argon2(hash)) = &person.password_hash {
            require(hash.starts_with("$argon2id$"), LineError::InvalidPasswordHash)?;
        }
        if let Some(withheld) = person.withheld() {
            person.password_hash = None;
            self.data.logins.insert(person.id, SourceLogin::SecondFactor(withheld));
        }
        if let Some(key) = person.directory_key.take() {
            let is_bounded = (1..=DIRECTORY_KEY_BYTES_MAX).contains(&key.len());
            require(is_bounded, LineError::OutOfRange { field: "directory_key" })?;
            self.data.logins.entry(person.id).or_insert(SourceLogin::Directory { key });
        }
        if let Some(line) = person.quiet_hours {
            self.data.push(&Item::QuietHours { person: person.id, value: quiet_hours(line)? });
        }
        if person.board {
            self.add_board(&person)?;
        }
        self.data.add_person(person);
        Ok(())
    }

    fn add_board(&mut self, bot: &PersonLine) -> Result<(), LineError> {
        require(bot.bot, LineError::InvalidBoard)?;
        let heading =
            "Boards that need a new key from `chat admin board key NAME`, because theirs names the other cluster";
        self.data.changes.note(heading, &bot.name);
        let device = key(&["board", &bot.id.to_string(), &self.data.now_ms.to_string()]).max(1);
        self.data.push(&Item::Board { person: bot.id, device });
        Ok(())
    }

    fn has_message(&self, conversation: u64, position: u64) -> bool {
        self.positions.get(&conversation).is_some_and(|&last| (1..=last).contains(&position))
    }

    fn add_message(&mut self, line: MessageLine) -> Result<(), LineError> {
        let MessageLine {
            conversation,
            person: sender,
            time_ms,
            text,
            reply_to,
            mentions,
            edited_ms,
            files,
            forwarded,
            pinned,
        } = line;
        require(self.data.admits(conversation, sender), LineError::NotInConversation)?;
        require(reply_to == 0 || self.has_message(conversation, reply_to), LineError::Unknown { kind: "message" })?;
        require(
            mentions.len() <= MENTIONS_MAX && edited_ms <= TIME_MS_MAX,
            LineError::OutOfRange { field: "mentions or edited_ms" },
        )?;
        self.require_people(mentions.iter().copied().filter(|&person| person != MENTION_ALL))?;
        let mentions = BTreeSet::from_iter(mentions).into_iter().collect();
        let hashes = hashes_of(files.iter())?;
        let files = attachments(files)?;
        let details = Details {
            references: References { reply_to, mentions, files, forwarded },
            edited_ms,
            pinned,
            replies: 0,
            thread: 0,
            changed: 0,
            reactions: Vec::new(),
        };
        self.append(
            Message { conversation, sender, time_ms, text, details, id: 0, number: 0, device: 0, seq: 0, notice: None },
            hashes,
        )
    }

    fn append(&mut self, message: Message, hashes: Vec<[u8; 32]>) -> Result<(), LineError> {
        *self.positions.entry(message.conversation).or_default() += 1;
        // An empty message is an error and cannot just be omitted, because later lines refer to messages by their
        // position.
        require(self.data.add_message(message, hashes, format_args!("line {}", self.number)), LineError::EmptyMessage)
    }

    fn add_member(&mut self, member: MemberLine) -> Result<(), LineError> {
        let MemberLine {
            conversation,
            person,
            role,
            floor,
            read,
            delivered,
            pinned,
            notify,
            muted_until_ms: until_ms,
            marked_by,
            unread_from,
            hidden,
        } = member;
        require(
            NotifyLevel::from_number(notify).is_some() && until_ms <= Notify::UNTIL_MS_MAX,
            LineError::OutOfRange { field: "notify or muted_until_ms" },
        )?;
        let notify = Notify { notify, until_ms, ..Notify::default() }.value();
        require(self.data.admits(conversation, person), LineError::NotInConversation)?;
        require(self.members.insert((conversation, person)), LineError::Duplicate { kind: "member" })?;
        let role = match role {
            Some(role) => ROLES.iter().find(|named| named.0 == role).ok_or(LineError::Unknown { kind: "role" })?.1,
            None => Role::Member,
        };
        let member = Member { conversation, person, role, floor, read, delivered, pinned, notify, marked_by, hidden };
        self.data.add_member(member, format_args!("line {}", self.number));
        if unread_from != 0 {
            self.data.push(&Item::UnreadFrom { conversation, person, number: unread_from.min(RECORD_VALUE_MAX) });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXPORT: &str = r#"{"type":"samira","version":1}
{"type":"person","id":1,"name":"ann","nickname":"Ann","password_hash":"$argon2id$x","admin":true,"created_ms":5}
{"type":"person","id":2,"name":"bob","nickname":"Bob","created_ms":6}
{"type":"block","person":1,"blocked":2}
{"type":"room","id":1,"name":"lab","public":true,"history_from":0}
{"type":"direct","id":2,"people":[1,1],"created_ms":7}
{"type":"notice","conversation":1,"time_ms":8,"act":1,"by":1,"person":0,"count":0,"text":"lab"}
{"type":"message","conversation":2,"person":1,"time_ms":9,"text":"hello"}
{"type":"member","conversation":1,"person":2,"role":"owner","floor":0,"read":1}
{"type":"policy","setting":"default-room","value":1}
{"type":"end","lines":10}"#;

    fn error_of(export: &str) -> String {
        read(export.as_bytes(), 100).err().expect("the export is rejected").to_string()
    }

    #[test]
    fn reads_an_export() {
        let data = read(EXPORT.as_bytes(), 100).unwrap();
        assert_eq!(data.transcript(), ["1 notice: lab", "2 ann: hello"]);
        assert_eq!((data.members[0].role, data.members[0].read), (Role::Owner, 1));
        assert_eq!((&data.blocks[..], data.policy[&Setting::DefaultRoom]), (&[(1, 2)][..], 1));
        assert!(data.changes.places.is_empty());
    }

    #[test]
    fn byte_order_mark_and_line_ends_of_an_editor_are_accepted() {
        let edited = format!("\u{feff}{EXPORT}\n\n").replace('\n', "\r\n");
        assert_eq!(read(edited.as_bytes(), 100).unwrap().counts().messages, 1);
    }

    #[test]
    fn other_kinds_of_file_get_a_hint() {
        for (start, hint) in
            [(&b"\x1f\x8b\x08"[..], "gunzip"), (b"\xff\xfe{\0", "UTF-8"), (b"SQLite format 3", "`export`")]
        {
            assert!(read(start, 100).err().unwrap().to_string().contains(hint), "{hint}");
        }
    }

    #[test]
    fn every_truncation_is_rejected_with_its_line() {
        for length in 0..EXPORT.len() {
            let (error, line) = (error_of(&EXPORT[..length]), EXPORT[..length].matches('\n').count() + 1);
            // A cut just before a line feed leaves a whole line, so the next one is missing.
            let line = line + usize::from(EXPORT.as_bytes()[length] == b'\n');
            assert!(error.starts_with(&format!("line {line}: ")), "{length}: {error}");
        }
    }

    #[test]
    fn syntax_error_has_its_position_in_the_file() {
        let error = error_of(&EXPORT.replacen(r#""blocked":2"#, r#""blocked" 2"#, 1));
        assert!(error.starts_with("line 4: ") && error.contains("at line 4 column"), "{error}");
    }

    #[test]
    fn malformed_lines_are_rejected() {
        for (from, to, error) in [
            (r#""version":1"#, r#""version":3"#, "line 1: this version"),
            ("$argon2id$x", "secret", "line 2: password_hash"),
            (r#""id":2,"name""#, r#""id":3,"name""#, "line 3: ids of people"),
            (r#""blocked":2"#, r#""blocked":3"#, "line 4: unknown person"),
            (r#""public""#, r#""private""#, "line 5: unknown field `private`"),
            ("[1,1]", "[1,0]", "line 6: unknown person"),
            (r#""act":1"#, r#""act":99"#, "line 7: unknown act"),
            (r#""person":1,"time_ms""#, r#""person":2,"time_ms""#, "line 8: unknown conversation, or a person"),
            (r#""hello""#, r#""hello","reply_to":1"#, "line 8: unknown message"),
            (r#""hello""#, r#""hello","mentions":[3]"#, "line 8: unknown person"),
            ("hello", " ", "line 8: the message is empty"),
            ("hello", &"x".repeat(LINE_BYTES_MAX as usize), "line 8: the line is too long"),
            ("owner", "king", "line 9: unknown role"),
            (r#""value":1"#, r#""value":2"#, "line 10: unknown room"),
            (r#""lines":10}"#, r#""lines":11}"#, "line 11: lines were added or removed"),
            (r#""lines":10}"#, "\"lines\":10}\n{\"type\":\"end\",\"lines\":11}", "line 12: there is data after"),
        ] {
            let found = error_of(&EXPORT.replacen(from, to, 1));
            assert!(found.starts_with(error), "{found}");
        }
    }
}
