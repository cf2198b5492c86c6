//! Import of accounts, rooms and messages from another system (docs/operations/import-export.md).
//!
//! An import is a list of [`Item`]s, identified by the digest of its file. The state records how many of them were
//! applied, so a batch may be repeated, and any node can resume after a failover.
//!
//! [`Item::Begin`] reserves a range of user ids and one of conversation ids. All other items refer to people and
//! conversations by their number in those ranges, from 1, so an import cannot touch anything that it did not create,
//! unless it continues an earlier one ([`incremental`], [`late`]).
//!
//! Nothing is pushed to imported people, and nobody writes between imported messages: a room is private and archived
//! until [`Item::Publish`], and an account has no password until [`Item::Activate`]. The importer sends those last.

mod alarms;
pub mod authors;
pub mod incremental;
pub mod late;
pub mod reports;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wire::limits::{
    ATTACHMENTS_MAX, AVATAR_BYTES_MAX, BLOCKS_PER_USER_MAX, MESSAGE_TEXT_BYTES_MAX, NAME_RESERVATION_MS, POLICY_MB_MAX,
    ROOM_MEMBERS_MAX, ROOMS_PER_USER_MAX, TOPIC_BYTES_MAX, VIEW_LIMIT_MAX,
};
use wire::replication::command::{Outcome, Refusal, RoomRefusal, Writer};
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting};
use wire::v2::meeting;
use wire::v2::room::{Act, Role};

use super::accounts::change_flags;
use super::annotations::annotate;
use super::audit;
use super::blocks::BLOCKS;
use super::devices::{AddDevice, log_out};
use super::notifications::{CHOICES, QUIET_HOURS};
use super::pins::{HIDDEN, PINS, UNREAD, UNREAD_FROM};
use super::profiles;
use super::revisions::{React, are_valid_mentions};
use super::rooms::settings::Settings;
use super::signup::Signup;
use crate::admin::{ImportKey, ImportProgress, InvitationFilter, Subject};
use crate::alarm::{Alarm, AlarmSettings, Attendance};
use crate::credential::StoredCredential;
use crate::features::admin::boards;
use crate::features::admin::calls::set_meeting_url;
use crate::features::alarm_lifecycle;
use crate::features::alarm_lifecycle::row::is_live_bot;
use crate::file::Attachment;
use crate::message::{Details, Message, References};
use crate::op::{Cost, Op};
use crate::records::Table;
use crate::resolve::free_id;
use crate::room::{Membership, Retention, Room, RoomState, Webhook, WebhookFilter};
use crate::rule::name_is_bounded;
use crate::rule::{Context, Rejection, RuleResult, change_number, require};
use crate::state::{Change, Lookup, Revocation, Rows, State};

/// Most items in one [`Import`]. It bounds the time for which one command delays all other writes.
pub const ITEMS_MAX: usize = 2048;

/// Most people, and most conversations, of one import.
pub const COUNT_MAX: u64 = 1 << 24;

/// Latest time that an import may hold, in milliseconds since 1970: the end of the year 9999.
pub const TIME_MS_MAX: u64 = 253_402_300_799_999;

/// Stands for the writer of imported messages. Ids of devices and nodes are random, so none has this one.
pub const IMPORTER: Writer = Writer { device: u64::MAX, epoch: 0 };

/// Applies a batch of the items of an import.
///
/// Items that were applied before are skipped. The batch stops at an item that conflicts with the state. It is refused
/// only if that is its first new item, so the importer learns of the conflict when it resumes from the stored position.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Import<'a> {
    /// SHA-256 of the imported file.
    pub digest: [u8; 32],
    /// Number of items before this batch. The batch is refused unless all of them were applied.
    pub position: u64,
    /// The items, at most [`ITEMS_MAX`].
    #[serde(borrow)]
    pub items: Vec<Item<'a>>,
}

/// One step of an import. Times are milliseconds since 1970. Positions in a conversation count its imported messages.
///
/// It does not implement `Debug`, because it holds message texts and password hashes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Item<'a> {
    /// The first item, and only that.
    Begin {
        /// Number of people, at most [`COUNT_MAX`].
        people: u64,
        /// Number of rooms and direct conversations, at most [`COUNT_MAX`].
        conversations: u64,
        /// Number of items, including this one.
        items: u64,
    },
    /// Creates an account that cannot log in. Its name may collide with other imported names (docs/adr/0023), but not
    /// with that of another account.
    Person {
        /// Number of the person.
        person: u64,
        /// The names. The password hash is ignored.
        #[serde(borrow)]
        names: Signup<'a>,
        /// View limit for legacy clients.
        view_limit: u32,
        /// Whether the account is a bot.
        bot: bool,
        /// Time of the sign-up.
        created_ms: u64,
        /// Time of the deletion, for a deleted account.
        deleted_ms: Option<u64>,
    },
    /// Creates a room that is private and archived.
    Room {
        /// Number of the room.
        conversation: u64,
        /// Its settings, of which only the name and the topic take effect.
        #[serde(borrow)]
        settings: Settings<'a>,
    },
    /// Creates a direct conversation.
    Direct {
        /// Number of the conversation.
        conversation: u64,
        /// Its members; twice the same for notes to self.
        people: [u64; 2],
        /// Time of its creation.
        created_ms: u64,
    },
    /// Makes a bot the webhook of a room, unless the cluster has one with the same URL.
    Webhook {
        /// The webhook, with numbers of people and of the room.
        webhook: Webhook,
        /// SHA-256 of the code in its URL.
        digest: [u8; 32],
    },
    /// Appends a message or a notice. One without a sender and a notice is a tombstone, to which a later one replies.
    Message {
        /// The message, with numbers of people and conversations, and a position as `reply_to`. The cluster assigns ids, and
        /// counts the [`Item::Reaction`]s.
        message: Message,
        /// SHA-256 of each blob of the attachments. Their bytes reach the nodes afterwards, like those of a missing copy.
        hashes: Vec<[u8; 32]>,
    },
    /// Adds a reaction, unless the message is gone or has too many.
    Reaction {
        /// Number of the conversation or room.
        conversation: u64,
        /// Position of the message.
        number: u64,
        /// Number of the person.
        person: u64,
        /// The emoji in its fully qualified form.
        emoji: &'a str,
    },
    /// Sets a person's role and positions in a room, or positions in a direct conversation.
    Member(Member),
    /// Makes one person block another.
    Block {
        /// Number of the person who blocks.
        person: u64,
        /// Number of the blocked person.
        blocked: u64,
    },
    /// Gives a room its settings.
    Publish {
        /// Number of the room.
        conversation: u64,
        /// The settings.
        #[serde(borrow)]
        settings: Settings<'a>,
        /// Floor of new members, if the settings share the history.
        history_from: u64,
        /// Retention period of the room; 0 for none.
        days: u64,
    },
    /// Changes a setting, unless the cluster had accounts before the import, whose messages it could delete.
    Policy {
        /// The setting.
        setting: Setting,
        /// Its value; for [`Setting::DefaultRoom`] the number of a room, or 0.
        value: u64,
    },
    /// Gives an account its password and flags.
    Activate {
        /// Number of the person.
        person: u64,
        /// The new credential of the account.
        #[serde(borrow)]
        password_hash: StoredCredential<&'a str>,
        /// Whether the person is an administrator.
        admin: bool,
        /// Whether the account is suspended.
        suspended: bool,
        /// See [`Flags::reset_ms`](crate::admin::Flags::reset_ms).
        reset_ms: u64,
        /// See [`Flags::promoted_ms`](crate::admin::Flags::promoted_ms).
        promoted_ms: u64,
    },
    /// Names the organisation, unless the cluster had accounts before the import.
    Organisation(&'a str),
    /// Gives a person a picture and a status line.
    Profile {
        /// Number of the person.
        person: u64,
        /// The picture; empty for none.
        jpeg: &'a [u8],
        /// The status line; empty for none.
        status: &'a str,
    },
    /// Gives a room a picture.
    RoomPicture {
        /// Number of the room.
        conversation: u64,
        /// The picture.
        jpeg: &'a [u8],
    },
    /// Gives a person a key, before [`Item::Person`]. If the key has an account, the person is that account.
    PersonKey {
        /// Number of the person.
        person: u64,
        /// Identifies the person in every export.
        key: u64,
    },
    /// Like [`Item::PersonKey`], for a room.
    RoomKey {
        /// Number of the room.
        conversation: u64,
        /// Identifies the room in every export.
        key: u64,
    },
    /// Appends a message, unless an earlier import has.
    Post(#[serde(borrow)] incremental::Post<'a>),
    /// Names the creator of a deleted webhook, so that blocks, reports and erasure cover its messages.
    RevokedWebhook {
        /// Number of its account.
        person: u64,
        /// Number of its creator.
        by: u64,
    },
    /// Makes a room an alarm room. No imported message raises a new alarm.
    Alarms {
        /// Number of the room.
        conversation: u64,
        /// Its alarm settings.
        settings: AlarmSettings,
    },
    /// Sets the meeting URL, unless the cluster had accounts before the import.
    MeetingUrl(&'a str),
    /// Gives a person quiet hours.
    QuietHours {
        /// Number of the person.
        person: u64,
        /// Result of [`QuietPeriod::value`](wire::v2::notify::QuietPeriod::value).
        value: u64,
    },
    /// Says where a member's mark as unread begins.
    UnreadFrom {
        /// Number of the conversation or room.
        conversation: u64,
        /// Number of the person.
        person: u64,
        /// Position of the first message that counts as unread.
        number: u64,
    },
    /// Makes a bot a board that waits for a new key. Its former key names the other cluster, so it cannot work here.
    Board {
        /// Number of the bot.
        person: u64,
        /// Id for the device that stands for the former key. It must not be 0.
        device: u64,
    },
    /// Adds an open report.
    Report(Box<reports::OpenReport>),
    /// Adds a person to a roll call, before its [`Item::Alarm`].
    Attendance {
        /// Number of the room.
        conversation: u64,
        /// Position of the alarm's message.
        number: u64,
        /// Number of the person.
        person: u64,
        /// The person's line, with the number of a person as `by`.
        attendance: Attendance,
    },
    /// Adds an alarm, after the room's members and its earlier alarms.
    Alarm {
        /// Number of the room.
        conversation: u64,
        /// The alarm, with numbers of people, and a position as `number`. Its id is ignored.
        alarm: Alarm,
        /// Whether it is the one that the room shows.
        is_latest: bool,
    },
    /// Adds the files that an earlier import lacked to one of its messages, unless that was deleted or has changed.
    LateFiles(late::LateFiles),
    /// Gives an account the picture that an earlier import lacked.
    LatePicture {
        /// Id of the account.
        user: u64,
        /// The picture.
        jpeg: &'a [u8],
    },
    /// Says who has chosen a room's name, topic and picture. It follows the blocks and the members.
    RoomAuthors(#[serde(borrow)] authors::RoomAuthors<'a>),
}

/// Content of [`Item::Member`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Number of the conversation or room.
    pub conversation: u64,
    /// Number of the person.
    pub person: u64,
    /// Role in a room; ignored in a direct conversation.
    pub role: Role,
    /// The person does not see messages up to this position.
    pub floor: u64,
    /// The person has read up to this position.
    pub read: u64,
    /// Delivery receipt in a direct conversation; ignored in a room.
    pub delivered: u64,
    /// Whether the person has pinned the conversation.
    pub pinned: bool,
    /// When it notifies the person, as [`Notify::value`](wire::v2::request::Notify::value) encodes that.
    pub notify: u64,
    /// Number of the person who has marked it as unread, or has added this one to the room; 0 for no mark.
    pub marked_by: u64,
    /// Whether the person has hidden it.
    pub hidden: bool,
}

impl Member {
    /// A member who sees and has read all messages. The op lowers the positions to that of the last one.
    pub fn up_to_date(conversation: u64, person: u64, role: Role) -> Member {
        Member {
            conversation,
            person,
            role,
            floor: 0,
            read: u64::MAX,
            delivered: u64::MAX,
            pinned: false,
            notify: 0,
            marked_by: 0,
            hidden: false,
        }
    }
}

impl Op for Import<'_> {
    fn cost(&self) -> Cost {
        Cost { needs_free_space: true, ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        auth == Auth::Operator
    }

    fn validate(&self) -> bool {
        self.items.len() <= ITEMS_MAX && self.items.iter().all(Item::validate)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        // Release 0.1.0 could not decode such an item, and refused the whole op. Its entries apply as they did.
        require(at.has_0_2_rules() || !self.items.iter().any(Item::needs_0_2), Refusal::Malformed)?;

        let stored = state.import(&self.digest)?;
        let mut progress = match (stored, self.position, self.items.first()) {
            (Some(progress), ..) => progress,
            (None, 0, Some(&Item::Begin { people, conversations, items })) => {
                let next = state.next_ids();
                let had_accounts = state.has_accounts()?;
                let first_user = next.user;
                let first_conversation = next.conversation;
                audit::record(state, at, AdminAct::Import, Subject::default())?;
                ImportProgress {
                    first_user,
                    people,
                    first_conversation,
                    conversations,
                    had_accounts,
                    items,
                    position: 1,
                }
            }
            (None, ..) => return Err(Rejection::Refused(Refusal::Malformed)),
        };
        let repeated = progress.position.checked_sub(self.position).ok_or(Rejection::Refused(Refusal::Malformed))?;
        for item in self.items.iter().skip(usize::try_from(repeated).unwrap_or(usize::MAX)) {
            let applied = require(progress.position < progress.items, Refusal::Malformed)
                .and_then(|()| Importer { state: &mut *state, at, progress }.apply(item));
            match applied {
                // An administrator may delete a room during the import, which must still be able to finish.
                Ok(()) | Err(Rejection::Refused(Refusal::Room(RoomRefusal::Deleted))) => progress.position += 1,
                Err(Rejection::Refused(_)) if stored != Some(progress) => break,
                Err(rejection) => return Err(rejection),
            }
        }
        if stored != Some(progress) {
            state.write(&Change::ImportAdvanced { digest: &self.digest, progress })?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, _: &Outcome) -> Result<bool, R::Error> {
        Ok(false)
    }
}

impl Item<'_> {
    /// Whether release 0.1.0 cannot decode the item, so that it needs cluster version 2.
    fn needs_0_2(&self) -> bool {
        let Item::Message { message, .. } = self else {
            return matches!(
                self,
                Item::Alarms { .. } | Item::MeetingUrl(_) | Item::Policy { setting: Setting::Calls, .. }
            );
        };
        message.notice.is_some_and(|notice| notice.act.number() >= Act::Unpinned.number())
            || message.details.references.files.iter().any(Attachment::is_described)
    }

    /// Whether all fields are within their bounds. References are checked against the state.
    pub fn validate(&self) -> bool {
        match *self {
            Item::Begin { people, conversations, items } => people.max(conversations) <= COUNT_MAX && items != 0,
            Item::Person { names, view_limit, created_ms, deleted_ms, .. } => {
                names.validate()
                    && (1..=VIEW_LIMIT_MAX).contains(&view_limit)
                    && created_ms.max(deleted_ms.unwrap_or(0)) <= TIME_MS_MAX
            }
            Item::Room { settings, .. } => settings.validate(),
            Item::Direct { created_ms, .. } => created_ms <= TIME_MS_MAX,
            Item::Message { ref message, ref hashes } => is_valid_message(message, hashes.len()),
            Item::Reaction { conversation, number, emoji, .. } => {
                React { conversation, number, emoji, on: true }.validate()
            }
            // Deleting an account deletes its webhooks, which must not lead back to it.
            Item::Webhook { webhook, .. } => webhook.by < webhook.user,
            Item::RevokedWebhook { person, by } => by < person,
            Item::Member(_) | Item::PersonKey { .. } | Item::RoomKey { .. } | Item::Alarms { .. } => true,
            Item::Post(ref post) => post.validate(),
            Item::QuietHours { .. } | Item::UnreadFrom { .. } | Item::Attendance { .. } => true,
            Item::Board { device, .. } => device != 0,
            Item::Report(ref report) => report.validate(),
            Item::Alarm { alarm, .. } => alarm.time_ms.max(alarm.end.map_or(0, |end| end.time_ms)) <= TIME_MS_MAX,
            Item::LateFiles(ref late) => late.validate(),
            Item::RoomAuthors(authors) => authors.validate(),
            Item::Profile { jpeg, status, .. } => jpeg.len() <= AVATAR_BYTES_MAX && profiles::is_valid_status(status),
            Item::RoomPicture { jpeg, .. } | Item::LatePicture { jpeg, .. } => jpeg.len() <= AVATAR_BYTES_MAX,
            Item::Block { person, blocked } => person != blocked,
            Item::Publish { settings, days, .. } => settings.validate() && Setting::MessageDays.accepts(days),
            Item::Organisation(name) => name_is_bounded(name),
            Item::MeetingUrl(url) => meeting::check_url(url).is_ok(),
            Item::Policy { setting, value } => setting.accepts(value),
            Item::Activate { password_hash, reset_ms, promoted_ms, .. } => {
                password_hash.is_bounded() && reset_ms.max(promoted_ms) <= TIME_MS_MAX
            }
        }
    }
}

fn is_valid_message(message: &Message, hashes: usize) -> bool {
    let References { mentions, files, .. } = &message.details.references;
    let text_bytes = if message.sender == 0 { 0..=TOPIC_BYTES_MAX } else { 1..=MESSAGE_TEXT_BYTES_MAX };
    text_bytes.contains(&message.text.len())
        && (message.sender == 0 || message.notice.is_none())
        && message.time_ms.max(message.details.edited_ms) <= TIME_MS_MAX
        && are_valid_mentions(mentions)
        && are_valid_files(&[files], hashes)
}

/// Whether each of the `lists` fits a message, and there are as many `hashes` as blobs in all of them.
fn are_valid_files(lists: &[&[Attachment]], hashes: usize) -> bool {
    let files = || lists.iter().copied().flatten();
    let blobs = || files().flat_map(Attachment::blobs);
    lists.iter().all(|list| list.len() <= ATTACHMENTS_MAX)
        && files().all(Attachment::is_bounded)
        && blobs().count() == hashes
        && blobs().all(|blob| (1..=POLICY_MB_MAX << 20).contains(&blob.size))
}

type Step<S, T = ()> = Result<T, Rejection<<S as State>::Error>>;

/// A member's positions in a direct conversation, as message numbers.
struct Positions {
    cleared: u64,
    read: u64,
    delivered: u64,
}

/// Applies single items. Each is either refused before its first change, or applied in full.
struct Importer<'s, S> {
    state: &'s mut S,
    at: Context,
    progress: ImportProgress,
}

impl<S: State> Importer<'_, S> {
    fn apply(&mut self, item: &Item<'_>) -> Step<S> {
        match *item {
            Item::Begin { .. } => Err(Rejection::Refused(Refusal::Malformed)),
            Item::PersonKey { person, key } => {
                self.identify(ImportKey::Person(key), self.user_id(person)?, ImportKey::UserAlias)
            }
            Item::RoomKey { conversation, key } => {
                self.identify(ImportKey::Room(key), self.conversation_id(conversation)?, ImportKey::ConversationAlias)
            }
            Item::Person { person, .. } if self.state.user(self.user_id(person)?)?.is_some() => Ok(()),
            Item::Room { conversation, .. } if self.state.room(self.conversation_id(conversation)?)?.is_some() => {
                Ok(())
            }
            Item::Person { person, names, view_limit, bot, created_ms, deleted_ms } => {
                let id = self.add_user(person, names, view_limit, created_ms)?;
                change_flags(self.state, id, |flags| flags.bot = bot)?;
                let Some(time_ms) = deleted_ms else { return Ok(()) };
                let changed = change_number(self.state);
                self.write(&Change::UserDeleted { id, time_ms, changed })
            }
            Item::Room { conversation, settings } => {
                let id = self.unused_conversation(conversation)?;
                let changed = change_number(self.state);
                let hidden = Settings { public: false, history: false, archived: true, ..settings };
                let room = &Room { changed, ..hidden.replace(&Room::default(), 0) };
                self.write(&Change::RoomSet { id, room, touched: Some(changed) })
            }
            Item::Direct { conversation, people, created_ms } => self.add_direct(conversation, people, created_ms),
            Item::Webhook { webhook, ref digest } => self.add_webhook(webhook, digest),
            Item::RevokedWebhook { person, by } => {
                let user = self.user(person)?;
                let by = self.user(by)?;
                require(!self.is_live(user)?, Refusal::Malformed)?;
                self.write(&Change::CreatorSet { user, by })
            }
            Item::Message { ref message, ref hashes } => self.append(self.resolve(message)?, hashes).map(drop),
            Item::Post(ref post) => self.add_post(post),
            Item::Reaction { conversation, number, person, emoji } => {
                self.add_reaction(self.conversation_id(conversation)?, number, self.user(person)?, emoji)
            }
            Item::Member(Member {
                conversation,
                person,
                role,
                floor,
                read,
                delivered,
                pinned,
                notify,
                marked_by,
                hidden,
            }) => {
                let id = self.conversation_id(conversation)?;
                let user = self.user(person)?;
                let last = self.state.last_number(id)?;
                let [floor, read, delivered] = [floor, read, delivered].map(|position| position.min(last));
                // The conversation may be in use, so its members keep their roles and settings.
                if !self.progress.has_conversation(id) {
                    if let Some(room) = self.state.room(id)? {
                        let (role, floor) = match self.state.imported(ImportKey::Published(id))? {
                            // Anybody could have joined in the source.
                            Some(1) if !room.public => return self.read_appended(id, user),
                            Some(_) => (role.min(Role::Member), room.history_from.unwrap_or(last)),
                            None => (role, floor),
                        };
                        self.add_member(id, user, Membership { role, floor, read: last, joined: 0 })?;
                    }
                    return self.read_appended(id, user);
                }
                match self.state.conversation(id)? {
                    Some(direct) => {
                        require(direct.members.contains(&user), Refusal::NoSuchConversation)?;
                        self.set_receipts(id, user, Positions { cleared: floor, read, delivered })?;
                    }
                    None => self.add_member(id, user, Membership { role, floor, read: read.max(floor), joined: 0 })?,
                }
                if self.is_live(user)? {
                    PINS.put(self.state, user, id, pinned.into())?;
                    HIDDEN.put(self.state, user, id, hidden.into())?;
                    CHOICES.put(self.state, user, id, notify)?;
                    UNREAD.put(self.state, user, id, self.progress.user(marked_by).unwrap_or(0))?;
                }
                Ok(())
            }
            Item::Block { person, blocked } => {
                let user = self.user(person)?;
                let blocked = self.user(blocked)?;
                if self.is_live(user)? {
                    require(BLOCKS.len(self.state, user)? < BLOCKS_PER_USER_MAX, Refusal::Malformed)?;
                    BLOCKS.put(self.state, user, blocked, 1)?;
                }
                Ok(())
            }
            Item::Publish { conversation, settings, history_from, days } => {
                let id = self.conversation_id(conversation)?;
                let was = self.room(id)?;
                let last = self.state.last_number(id)?;
                let changed = change_number(self.state);
                if !self.is_first(ImportKey::Published(id), settings.public.into())? {
                    return Ok(());
                }
                let retention = Retention { days, ..was.retention };
                let room = &Room { retention, changed, ..settings.replace(&was, history_from.min(last)) };
                self.write(&Change::RoomSet { id, room, touched: Some(changed) })
            }
            Item::Alarms { conversation, settings } => {
                let id = self.conversation_id(conversation)?;
                self.room(id)?;
                // A room that is in use keeps its settings.
                if self.progress.has_conversation(id) {
                    alarm_lifecycle::row::update(self.state, id, |alarms| alarms.settings = Some(settings))?;
                }
                Ok(())
            }
            Item::Profile { person, jpeg, status } => {
                let user = self.user(person)?;
                if self.at.has_0_3_rules() && jpeg.is_empty() {
                    self.remember(ImportKey::LacksPicture(user), 1)?;
                }
                Ok(profiles::set_profile(self.state, user, Some(jpeg), Some(status))?)
            }
            Item::QuietHours { person, value } => self.put_record(QUIET_HOURS, person, 0, value),
            Item::UnreadFrom { conversation, person, number } => {
                self.put_record(UNREAD_FROM, person, self.conversation_id(conversation)?, number)
            }
            Item::Board { person, device } => self.add_board(person, device),
            Item::Report(ref report) => self.add_report(report),
            Item::Attendance { conversation, number, person, attendance } => {
                self.add_attendance(conversation, number, person, attendance)
            }
            Item::Alarm { conversation, alarm, is_latest } => self.add_alarm(conversation, alarm, is_latest),
            Item::LateFiles(ref late) => self.attach_late(late),
            Item::RoomAuthors(authors) => self.set_authors(authors),
            Item::LatePicture { user, jpeg } => self.set_late_picture(user, jpeg),
            Item::RoomPicture { conversation, jpeg } => {
                let id = self.conversation_id(conversation)?;
                Ok(profiles::set_room_picture(self.state, id, &*self.room(id)?, jpeg)?)
            }
            Item::Organisation(_) | Item::MeetingUrl(_) if self.progress.had_accounts => Ok(()),
            Item::Organisation(name) => self.write(&Change::OrganisationNamed(name)),
            Item::MeetingUrl(url) => Ok(set_meeting_url(self.state, self.at, Some(url))?),
            Item::Policy { setting, value } => self.set_policy(setting, value),
            Item::Activate { person, password_hash, admin, suspended, reset_ms, promoted_ms } => {
                let id = self.user(person)?;
                // An administrator may have deleted the account during the import, or reset its password.
                if !self.is_first(ImportKey::Activated(id), 1)?
                    || self.state.password_hash(id)? != Some(StoredCredential::Unset)
                {
                    return Ok(());
                }
                // The person may have logged in here already, and keeps that account.
                if self.state.user_linked(password_hash)?.is_none() {
                    self.write(&Change::PasswordSet { id, password_hash })?;
                }
                self.set_flags(id, admin, suspended, reset_ms, promoted_ms)
            }
        }
    }

    fn write(&mut self, change: &Change<'_>) -> Step<S> {
        Ok(self.state.write(change)?)
    }

    fn user_id(&self, person: u64) -> Step<S, u64> {
        let id = self.progress.user(person).ok_or(Rejection::Refused(Refusal::NoSuchUser))?;
        Ok(self.state.imported(ImportKey::UserAlias(id))?.unwrap_or(id))
    }

    /// User id of a person who was imported.
    fn user(&self, person: u64) -> Step<S, u64> {
        let id = self.user_id(person)?;
        require(self.state.user(id)?.is_some(), Refusal::NoSuchUser).map(|()| id)
    }

    /// Like [`Importer::user`], for a field in which 0 stands for nobody.
    fn user_or_nobody(&self, person: u64) -> Step<S, u64> {
        if person == 0 { Ok(0) } else { self.user(person) }
    }

    fn is_live(&self, user: u64) -> Step<S, bool> {
        Ok(self.state.user(user)?.is_some_and(|account| account.live))
    }

    fn conversation_id(&self, number: u64) -> Step<S, u64> {
        let id = self.progress.conversation(number).ok_or(Rejection::Refused(Refusal::NoSuchConversation))?;
        Ok(self.state.imported(ImportKey::ConversationAlias(id))?.unwrap_or(id))
    }

    fn unused_conversation(&self, number: u64) -> Step<S, u64> {
        let id = self.conversation_id(number)?;
        require(self.state.room(id)?.is_none() && self.state.conversation(id)?.is_none(), Refusal::Malformed)?;
        Ok(id)
    }

    fn room(&self, id: u64) -> Step<S, Arc<Room>> {
        let room = self.state.room(id)?.ok_or(Rejection::Refused(Refusal::NoSuchConversation))?;
        require(room.state != RoomState::Gone, RoomRefusal::Deleted).map(|()| room)
    }

    fn add_user(&mut self, person: u64, names: Signup<'_>, view_limit: u32, time_ms: u64) -> Step<S, u64> {
        let Signup { username: name, keys, nickname, nickname_search, .. } = names;
        let id = self.user_id(person)?;
        let since_ms = self.at.time_ms.saturating_sub(NAME_RESERVATION_MS);
        let colliding = self.state.users_colliding(name, (keys.fold, keys.skeleton), since_ms)?;
        let is_free = colliding.into_iter().all(|other| self.progress.has_user(other));
        require(is_free && self.state.user_named(name)?.is_none(), Refusal::NameTaken)?;
        let password_hash = StoredCredential::Unset;
        self.write(&Change::UserAdded {
            id,
            name,
            keys,
            nickname,
            nickname_search,
            password_hash,
            view_limit,
            time_ms,
        })?;
        Ok(id)
    }

    fn add_webhook(&mut self, Webhook { user, room, by }: Webhook, digest: &[u8; 32]) -> Step<S> {
        let webhook = Webhook { user: self.user(user)?, room: self.conversation_id(room)?, by: self.user(by)? };
        self.room(webhook.room)?;
        let is_new =
            self.state.webhook(digest)?.is_none() && self.state.webhooks(WebhookFilter::User(webhook.user))?.is_empty();
        if is_new && self.is_live(webhook.user)? && self.is_live(webhook.by)? {
            self.write(&Change::WebhookAdded { digest, webhook })?;
        }
        Ok(())
    }

    fn put_record(&mut self, table: Table, person: u64, key: u64, value: u64) -> Step<S> {
        let user = self.user(person)?;
        if self.is_live(user)? {
            table.put(self.state, user, key, value)?;
        }
        Ok(())
    }

    fn add_board(&mut self, person: u64, device: u64) -> Step<S> {
        let user = self.user(person)?;
        if is_live_bot(self.state, user)?
            && self.state.device(device)?.is_none()
            && self.state.position(device)?.is_none()
        {
            AddDevice { device, name: boards::DEVICE_NAME, token_hash: None }.add(self.state, self.at, user)?;
            self.write(&Change::BoardDeclared { device })?;
            log_out(self.state, self.at, user, device, Revocation::BotTokenChanged)?;
        }
        Ok(())
    }

    /// Adds a row for each blob of `files`, and puts its id into the blob.
    fn store_files(&mut self, files: &mut [Attachment], hashes: &[[u8; 32]], owner: u64, time_ms: u64) -> Step<S> {
        for (blob, sha256) in files.iter_mut().flat_map(Attachment::blobs_mut).zip(hashes) {
            let id = change_number(self.state);
            self.write(&Change::FileBegun { id, owner, key: id, size: blob.size, sha256, time_ms })?;
            self.write(&Change::FileStored(id))?;
            blob.file = id;
        }
        Ok(())
    }

    fn add_reaction(&mut self, conversation: u64, number: u64, user: u64, emoji: &str) -> Step<S> {
        if self.state.sender(conversation, number)?.is_some_and(|sender| sender != 0)
            && let Err(Rejection::Failed(error)) =
                (React { conversation, number, emoji, on: true }).store(self.state, user)
        {
            return Err(error.into());
        }
        Ok(())
    }

    /// Replaces the numbers of people and of the conversation by ids.
    fn resolve(&self, message: &Message) -> Step<S, Message> {
        let mut message = Message { conversation: self.conversation_id(message.conversation)?, ..message.clone() };
        let mentions = &mut message.details.references.mentions;
        let in_notice = message.notice.iter_mut().flat_map(|notice| [&mut notice.by, &mut notice.user]);
        for person in mentions.iter_mut().chain(in_notice).chain([&mut message.sender]).filter(|person| **person != 0) {
            *person = self.user(*person)?;
        }
        mentions.sort_unstable();
        mentions.dedup();
        match self.state.conversation(message.conversation)?.filter(|_| message.notice.is_none()) {
            Some(direct) => {
                require(message.sender == 0 || direct.members.contains(&message.sender), Refusal::NoSuchConversation)?
            }
            None => drop(self.room(message.conversation)?),
        }
        Ok(message)
    }

    /// Appends a resolved message, and returns its number.
    fn append(&mut self, message: Message, hashes: &[[u8; 32]]) -> Step<S, u64> {
        let Message { conversation, sender, time_ms, ref text, notice, details, id: _, number: _, device: _, seq: _ } =
            message;
        let Details { references, edited_ms, pinned, changed: _, reactions: _, replies: _, thread: _ } = details;
        let number = self.state.last_number(conversation)? + 1;
        if let Some(notice) = notice {
            let id = change_number(self.state);
            return self
                .write(&Change::NoticeAdded { id, room: conversation, number, time_ms, notice, text })
                .map(|()| number);
        }

        let References { reply_to, mentions, mut files, forwarded } = references;
        require(reply_to < number, Refusal::Malformed)?;
        self.store_files(&mut files, hashes, sender, time_ms)?;
        // No device has written it, so none may take it for its own write.
        let id = change_number(self.state);
        let writer = if self.at.has_0_3_rules() { IMPORTER } else { Writer { device: 0, epoch: 0 } };
        let seq = 0;
        let references = &References { reply_to, mentions, files, forwarded };
        self.write(&Change::MessageAdded { id, conversation, number, sender, time_ms, text, writer, seq, references })?;

        super::threads::add_reply(self.state, self.at, (conversation, number), reply_to)?;
        if pinned {
            annotate(self.state, conversation, number, |details| details.pinned = true)?;
        }
        let changed = change_number(self.state);
        let mentions = &references.mentions;
        let added = &[];
        match (sender, edited_ms) {
            (0, _) => self.write(&Change::MessageDeleted { conversation, number, changed }),
            (_, 0) => Ok(()),
            (_, time_ms) => self.write(&Change::MessageEdited {
                conversation,
                number,
                sender,
                text,
                mentions,
                added,
                time_ms,
                changed,
            }),
        }?;
        Ok(number)
    }

    fn add_direct(&mut self, number: u64, [one, other]: [u64; 2], time_ms: u64) -> Step<S> {
        let id = self.unused_conversation(number)?;
        let one = self.user(one)?;
        let other = self.user(other)?;
        if let Some(known) = self.state.direct(one, other)? {
            return self.remember(ImportKey::ConversationAlias(id), known);
        }
        let name = |user| self.state.user(user).map(|found| found.map(|found| found.name.clone()).unwrap_or_default());
        let legacy_id = &free_id(&**self.state, &name(one)?, &name(other)?)?;
        let pair = [one.min(other), one.max(other)];
        let members = if one == other { &pair[..1] } else { &pair[..] };
        let changed = change_number(self.state);
        self.write(&Change::ConversationAdded { id, legacy_id, members, time_ms, changed })
    }

    fn set_receipts(&mut self, conversation: u64, user: u64, positions: Positions) -> Step<S> {
        let Positions { cleared: upto, read, delivered } = positions;
        let was = self.state.member_receipts(conversation, user)?;
        let delivered = delivered.max(read).max(was.delivered);
        let read = read.max(was.read);
        if (read, delivered) != (was.read, was.delivered) {
            let changed = change_number(self.state);
            self.write(&Change::ReceiptsAdvanced { conversation, user, delivered, read, changed })?;
        }
        if upto > was.cleared {
            let changed = change_number(self.state);
            self.write(&Change::ViewCleared { conversation, user, upto, changed })?;
        }
        Ok(())
    }

    fn add_member(&mut self, id: u64, user: u64, mut membership: Membership) -> Step<S> {
        let room = self.room(id)?;
        // Others can add an imported person to rooms meanwhile. A refusal would keep the import from ever finishing.
        let rooms_max = if self.at.has_0_3_rules() { ROOMS_PER_USER_MAX } else { wire::limits::ROOMS_BY_OTHERS_MAX };
        let is_full = room.size >= ROOM_MEMBERS_MAX || self.state.rooms_of(user)?.len() as u64 >= rooms_max;
        if self.state.membership(id, user)?.is_some() || (is_full && membership.role.is_member()) {
            return Ok(());
        }
        if !self.is_live(user)? {
            membership.role = membership.role.min(Role::Out);
        }
        if membership.role.is_member() {
            // Members of a room that is in use must learn of its new size.
            let touched = (!self.progress.has_conversation(id)).then(|| change_number(self.state));
            self.write(&Change::RoomSet { id, room: &Room { size: room.size + 1, ..Room::clone(&room) }, touched })?;
        }
        let changed = change_number(self.state);
        membership.joined = changed;
        self.write(&Change::MembershipSet { room: id, user, membership, changed })
    }

    fn set_policy(&mut self, setting: Setting, mut value: u64) -> Step<S> {
        if self.progress.had_accounts {
            return Ok(());
        }
        let mut room = 0;
        if setting == Setting::DefaultRoom {
            if value != 0 {
                room = self.conversation_id(value)?;
                self.room(room)?;
            }
            value = room;
            self.delete_unused_default_room()?;
        }
        self.write(&Change::PolicySet { setting, value })?;
        let subject = Subject { room, setting: Some(setting), value, user: 0 };
        Ok(audit::record(self.state, self.at, AdminAct::SetPolicy, subject)?)
    }

    /// Deletes the default room of a new cluster, which would otherwise stay beside the imported one of the same name.
    fn delete_unused_default_room(&mut self) -> Step<S> {
        let id = self.state.setting(Setting::DefaultRoom)?;
        let is_empty = self.state.room(id)?.is_some_and(|room| room.size == 0) && self.state.last_number(id)? == 0;
        if !is_empty || id >= self.progress.first_conversation {
            return Ok(());
        }
        let changed = change_number(self.state);
        self.write(&Change::RoomSet { id, room: &Room { changed, ..Room::default() }, touched: Some(changed) })
    }

    fn set_flags(&mut self, id: u64, admin: bool, suspended: bool, reset_ms: u64, promoted_ms: u64) -> Step<S> {
        let admin = admin && self.state.user(id)?.is_some_and(|account| !account.flags.bot);
        if admin || suspended {
            self.write(&Change::InvitationsDropped(InvitationFilter::ResetOf(id)))?;
        }
        if admin {
            // Whoever holds this link would become an administrator too.
            self.write(&Change::InvitationsDropped(InvitationFilter::FirstAdmin))?;
            audit::record(self.state, self.at, AdminAct::Promote, Subject::user(id))?;
        }
        Ok(change_flags(self.state, id, |flags| {
            flags.admin |= admin;
            flags.suspended |= suspended;
            flags.reset_ms = reset_ms;
            flags.promoted_ms = flags.promoted_ms.max(promoted_ms);
        })?)
    }
}
