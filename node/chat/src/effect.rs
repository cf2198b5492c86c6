//! Notifications of applied changes, for push to live sessions.
//!
//! An [`Effect`] describes one changed row. It is derived from the [`Change`], here and nowhere else, so the writes of
//! all dialects are reported alike.
//!
//! An effect carries the number of its change, if there is one. These numbers increase. A session that has processed
//! an effect may use its number as a cursor (docs/adr/0012).
//!
//! Users without a session on this node get no effects, see [`Audience`].

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use wire::v2::request::Block;

use crate::message::{Details, Message};
use crate::room::Room;
use crate::state::{Change, Person, Revocation, Rows, TokenRole};

/// One changed row, as live sessions are notified of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Effect {
    /// Number of the change. Effects about devices, tokens and the cluster's members have none.
    /// They carry the number of the last change before them, so ids never decrease.
    pub id: u64,
    /// Users who may see the change and have a session on this node, by rising id. Empty for [`Scope::Room`], and for
    /// [`EffectKind::MembersChanged`], which is for everybody.
    pub audience: Arc<[u64]>,
    /// Who else may see the change.
    pub scope: Scope,
    /// Kind and content of the change.
    pub kind: EffectKind,
}

/// Receivers of an [`Effect`] beyond its audience. They are not listed, so that apply does no work per member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Nobody else.
    Audience,
    /// The members of the room with this id.
    Room(u64),
    /// Everybody whose client supports rooms.
    Everybody,
}

/// Kind and content of an [`Effect`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EffectKind {
    /// A new message.
    Message(Arc<Message>),
    /// A message was revised. Members of a direct conversation who have cleared it are not in the audience.
    Revised {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
        /// What has changed.
        revision: Arc<Revision>,
    },
    /// A message was deleted.
    Deleted {
        /// Id of the conversation.
        conversation: u64,
        /// Number of the message in its conversation.
        number: u64,
    },
    /// A member's delivery or read receipt has advanced.
    Receipts {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// Messages up to this number are on a device of the member.
        delivered: u64,
        /// Messages up to this number were read.
        read: u64,
    },
    /// A member has cleared their own view of a conversation.
    Cleared {
        /// Id of the conversation.
        conversation: u64,
        /// User id of the member.
        user: u64,
        /// Number of the last message that is gone from the view.
        upto: u64,
    },
    /// A conversation is new.
    Conversation {
        /// Id of the conversation.
        conversation: u64,
    },
    /// A user has changed their profile or deleted their account. The audience is that user, and everybody who
    /// shares a direct conversation with them.
    Person(Arc<Person>),
    /// The settings or the size of a room have changed.
    Room {
        /// Id of the room.
        conversation: u64,
        /// The room as it is afterwards.
        room: Arc<Room>,
        /// Users who have blocked one of the room's authors, and may therefore see it differently.
        blockers: Vec<u64>,
    },
    /// The floor of a room has risen for all members.
    RoomFloor {
        /// Id of the room.
        conversation: u64,
    },
    /// A user's role or floor in a room has changed. Only that user is notified, but leaving has an effect even
    /// if they have no session, because others may no longer see their presence.
    Membership {
        /// Id of the room.
        conversation: u64,
        /// Id of the user.
        user: u64,
        /// Whether the user is a member afterwards.
        is_member: bool,
    },
    /// A member's read position in a room has advanced. Only that member is notified.
    RoomRead {
        /// Id of the room.
        conversation: u64,
        /// Messages up to this number were read.
        read: u64,
    },
    /// The settings of an account have changed.
    Account {
        /// User id of the account.
        user: u64,
    },
    /// One of a user's [records](crate::records) has changed.
    Records {
        /// User id of the owner.
        user: u64,
    },
    /// A user has blocked or unblocked another, which is also a change of their records. The audience has both, because
    /// presence ends or begins in both directions. Only `user` may be told.
    Block {
        /// Id of the user whose record has changed.
        user: u64,
        /// Id of the other user.
        other: u64,
    },
    /// A device was logged out.
    DeviceRevoked {
        /// User id of the owner.
        user: u64,
        /// Id of the device.
        device: u64,
        /// Reason for the logout.
        why: Revocation,
    },
    /// A token is no longer valid, because its device has moved on to another one.
    TokenRetired {
        /// SHA-256 of the token.
        hash: [u8; 32],
    },
    /// The members of the cluster have changed.
    MembersChanged,
}

/// Content of [`EffectKind::Revised`]. The fields are those of its [`Change`].
#[derive(Clone, PartialEq, Eq)]
#[expect(missing_docs)]
pub enum Revision {
    Edit { sender: u64, text: String, mentions: Vec<u64>, added: Vec<u64>, time_ms: u64 },
    Reaction { user: u64, emoji: String, on: bool, count: u64 },
    Annotation { pinned: bool, replies: u64 },
    Files,
}

/// Leaves out the text, which must not be logged.
impl fmt::Debug for Revision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Revision(..)")
    }
}

/// Reports of the apply thread, in the order of the log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Applied {
    /// The effects of entries that were applied together, at least one. A query that begins now sees these entries.
    Effects(Vec<Effect>),
    /// Users with a new session that began while entries were applied, and so missed their effects. Their sessions
    /// have to read again from their cursors.
    Missed(Vec<u64>),
    /// A snapshot has replaced the whole state. Every session has to read again from its cursor.
    Replaced,
}

/// Receiver of the apply thread's reports.
pub struct Listener {
    /// Users for whom effects are made.
    pub audience: Audience,
    /// Callback for each report. The apply thread calls it for each job of entries, before the outcomes are returned,
    /// and applies nothing until it returns.
    pub notify: Box<dyn Fn(Applied) + Send>,
}

/// Number of sessions for each user.
type Counts = BTreeMap<u64, u32>;

/// The users with a session on this node, shared between the sessions and the apply thread.
///
/// A session enters its user first, and then reads the changes so far. A change that is not in that answer reaches the
/// session later, in [`Applied::Effects`] or as a hint to read again in [`Applied::Missed`].
#[derive(Debug, Clone, Default)]
pub struct Audience {
    counts: Arc<Mutex<Arc<Counts>>>,
}

impl Audience {
    /// Adds one session of `user`.
    pub fn enter(&self, user: u64) {
        let mut counts = self.lock();
        *Arc::make_mut(&mut counts).entry(user).or_insert(0) += 1;
    }

    /// Removes one session of `user`.
    pub fn leave(&self, user: u64) {
        let mut counts = self.lock();
        let counts = Arc::make_mut(&mut counts);
        if let Some(count) = counts.get_mut(&user) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&user);
            }
        }
    }

    /// The users in the audience now.
    pub fn present(&self) -> Present {
        Present(Arc::clone(&self.lock()))
    }

    fn lock(&self) -> MutexGuard<'_, Arc<Counts>> {
        self.counts.lock().expect("nobody panics while holding this lock")
    }
}

/// The users of an [`Audience`] at one moment.
#[derive(Debug, Clone, Default)]
pub struct Present(Arc<Counts>);

impl Present {
    /// Users who were not in the audience yet at an `earlier` moment.
    pub fn since(&self, earlier: &Present) -> Vec<u64> {
        if Arc::ptr_eq(&self.0, &earlier.0) {
            return Vec::new();
        }
        self.0.keys().filter(|user| !earlier.has(**user)).copied().collect()
    }

    fn has(&self, user: u64) -> bool {
        self.0.contains_key(&user)
    }
}

/// The fields `audience` and `scope` of an [`Effect`].
type Receivers = (Arc<[u64]>, Scope);

/// Collects the effects of entries that are applied together.
#[derive(Debug, Default)]
pub struct Effects {
    present: Present,
    effects: Vec<Effect>,
    /// Audience of the last conversation. It is kept because a transaction often has many messages of one conversation.
    members: Option<(u64, Receivers)>,
}

impl Effects {
    /// Starts a collection for the users who are `present`.
    pub fn new(present: Present) -> Effects {
        Effects { present, ..Effects::default() }
    }

    /// The effects, in the order of their changes.
    pub fn into_vec(self) -> Vec<Effect> {
        self.effects
    }

    /// Adds the effect of a change that was just written. Fails only if storage does.
    pub fn note<S: Rows>(&mut self, state: &S, change: &Change<'_>) -> Result<(), S::Error> {
        if self.present.0.is_empty() {
            return Ok(());
        }
        // Number of this change, if it has one, or else of the last change before it.
        let id = state.next_ids().message - 1;
        let (receivers, kind) = match *change {
            Change::MessageAdded { conversation, number, sender, time_ms, text, writer, seq, references, .. } => {
                let receivers = self.members(state, conversation)?;
                if is_nobody(&receivers) {
                    return Ok(());
                }
                let details = Details { references: references.clone(), ..Details::default() };
                let text = text.into();
                let device = writer.device;
                let notice = None;
                let message = Message { id, conversation, number, sender, time_ms, text, device, seq, notice, details };
                (receivers, EffectKind::Message(Arc::new(message)))
            }
            // For a new message, it directly follows the change that adds it.
            Change::ThreadJoined { conversation, number, thread } => {
                if let Some(Effect { kind: EffectKind::Message(added), .. }) = self.effects.last_mut()
                    && (added.conversation, added.number) == (conversation, number)
                {
                    Arc::make_mut(added).details.thread = thread;
                }
                return Ok(());
            }
            Change::MessageEdited { conversation, number, sender, text, mentions, added, time_ms, .. } => {
                let text = text.to_owned();
                let mentions = mentions.to_vec();
                let added = added.to_vec();
                self.revised(state, conversation, number, Revision::Edit { sender, text, mentions, added, time_ms })?
            }
            Change::ReactionSet { conversation, number, user, emoji, on, count, .. } => {
                self.revised(state, conversation, number, Revision::Reaction { user, emoji: emoji.into(), on, count })?
            }
            Change::MessageAnnotated { conversation, number, pinned, replies, .. } => {
                self.revised(state, conversation, number, Revision::Annotation { pinned, replies })?
            }
            Change::FilesAttached { conversation, number, .. } => {
                self.revised(state, conversation, number, Revision::Files)?
            }
            Change::NoticeAdded { room: conversation, number, time_ms, notice, text, .. } => {
                let text = text.into();
                let notice = Some(notice);
                let message = Message { id, conversation, number, time_ms, text, notice, ..Message::default() };
                (self.members(state, conversation)?, EffectKind::Message(Arc::new(message)))
            }
            Change::RoomSet { id: conversation, room, touched: Some(_) } => {
                let mut blockers = Vec::new();
                for author in room.authors.users() {
                    blockers.extend(state.blockers(author)?);
                }
                let room = Arc::new(room.clone());
                (self.members(state, conversation)?, EffectKind::Room { conversation, room, blockers })
            }
            Change::RoomFloorRaised { room: conversation, .. } => {
                (self.members(state, conversation)?, EffectKind::RoomFloor { conversation })
            }
            Change::MembershipSet { room: conversation, user, membership, .. } => {
                let is_member = membership.role.is_member();
                (self.filter_present(&[user]), EffectKind::Membership { conversation, user, is_member })
            }
            Change::RoomRead { room: conversation, user, read, .. } => {
                (self.filter_present(&[user]), EffectKind::RoomRead { conversation, read })
            }
            Change::MessageDeleted { conversation, number, .. } => {
                (self.members(state, conversation)?, EffectKind::Deleted { conversation, number })
            }
            Change::ReceiptsAdvanced { conversation, user, delivered, read, .. } => {
                (self.members(state, conversation)?, EffectKind::Receipts { conversation, user, delivered, read })
            }
            Change::ViewCleared { conversation, user, upto, .. } => {
                (self.filter_present(&[user]), EffectKind::Cleared { conversation, user, upto })
            }
            Change::ConversationAdded { id: conversation, members, .. } => {
                (self.filter_present(members), EffectKind::Conversation { conversation })
            }
            Change::NicknameSet { id: user, .. }
            | Change::ProfileSet { id: user, .. }
            | Change::NamesErased { id: user, .. }
            | Change::UserDeleted { id: user, .. } => {
                let Some(person) = state.person(user)? else { return Ok(()) };
                let (contacts, _) = self.filter_present(&state.contacts(user)?);
                ((contacts, Scope::Everybody), EffectKind::Person(Arc::new(person)))
            }
            Change::ViewLimitSet { id: user, .. } | Change::FlagsSet { id: user, .. } => {
                (self.filter_present(&[user]), EffectKind::Account { user })
            }
            Change::RecordSet { owner: user, name: Block::TABLE, key: other, .. } => {
                (self.filter_present(&[user.min(other), user.max(other)]), EffectKind::Block { user, other })
            }
            Change::RecordSet { owner: user, .. } => (self.filter_present(&[user]), EffectKind::Records { user }),
            Change::DeviceRevoked { id: device, user, why, .. } => {
                (self.filter_present(&[user]), EffectKind::DeviceRevoked { user, device, why })
            }
            Change::TokenSet { device, hash, role: TokenRole::Retired, .. } => {
                let owner = state.device(device)?.map(|device| device.user);
                (self.filter_present(owner.as_slice()), EffectKind::TokenRetired { hash: *hash })
            }
            Change::UserAdded { .. }
            | Change::RoomSet { touched: None, .. }
            | Change::RoomPurged { .. }
            | Change::MessagesExpired { .. }
            | Change::PolicySet { .. }
            | Change::InvitationSet { .. }
            | Change::InvitationsDropped(_)
            | Change::ReportAdded(_)
            | Change::ReportContextAdded(_)
            | Change::ReportPictureSet { .. }
            | Change::RoomAttributed { .. }
            | Change::ReportDropped(_)
            | Change::Audited(_)
            | Change::ImportKeySet { .. }
            | Change::SecondFactorSet(..)
            | Change::LoginFailed { .. }
            | Change::FailedLoginsCleared(_)
            | Change::NetworkUsed { .. }
            | Change::SourceNamesSet { .. }
            | Change::ReservedForDirectory { .. }
            | Change::PushSet { .. }
            | Change::PushExpired(_)
            | Change::PictureSet { .. }
            | Change::UserRenamed { .. }
            | Change::LegacyIdSet { .. }
            | Change::OrganisationNamed(_)
            | Change::MeetingUrlSet(_)
            | Change::InvitationUsed { .. }
            | Change::ImportAdvanced { .. }
            | Change::PasswordSet { .. }
            | Change::DeviceAdded { .. }
            | Change::LegacyDeviceAdded { .. }
            | Change::DeviceSeen { .. }
            | Change::PasswordEntered { .. }
            | Change::MembershipEnded { .. }
            | Change::DeviceForgotten { .. }
            | Change::TokensLapsed { .. }
            | Change::LapsedDevicesRevoked { .. }
            | Change::TokenSet { .. }
            | Change::TokenDropped { .. }
            | Change::AddressBound { .. }
            | Change::AddressFreed { .. }
            | Change::AddressesExpired { .. }
            | Change::WriterMoved { .. }
            | Change::NumbersSkipped { .. }
            | Change::CodeAdded { .. }
            | Change::CodeUsed { .. }
            | Change::CodesForgotten { .. }
            | Change::NodeRemoved { .. }
            | Change::NodeKeySet { .. }
            | Change::CaSet { .. }
            | Change::ClusterRecordSet { .. }
            | Change::DateSet(_)
            | Change::CredentialsRedated { .. }
            | Change::BackupRequested
            | Change::BoardDeclared { .. }
            | Change::AlarmSet { .. }
            | Change::RollCallBegun { .. }
            | Change::RollCallAdopted { .. }
            | Change::AttendanceSet { .. }
            | Change::RollCallErased { .. }
            | Change::AlertSet { .. }
            | Change::AlertsDropped { .. }
            | Change::FileBegun { .. }
            | Change::FileStored(_)
            | Change::FileDropped(_)
            | Change::WebhookAdded { .. }
            | Change::CreatorSet { .. }
            | Change::WebhookKeyUsed { .. }
            | Change::JoinCodesCleared
            | Change::OrphanKeysDropped => return Ok(()),
        };
        if !is_nobody(&receivers) || matches!(kind, EffectKind::Membership { is_member: false, .. }) {
            let (audience, scope) = receivers;
            self.effects.push(Effect { id, audience, scope, kind });
        }
        Ok(())
    }

    /// Adds the effect of a change of the cluster's members.
    pub(crate) fn note_membership<S: Rows>(&mut self, state: &S) {
        if !self.present.0.is_empty() {
            let id = state.next_ids().message - 1;
            self.effects.push(Effect {
                id,
                audience: Arc::default(),
                scope: Scope::Audience,
                kind: EffectKind::MembersChanged,
            });
        }
    }

    fn revised<S: Rows>(
        &mut self,
        state: &S,
        conversation: u64,
        number: u64,
        revision: Revision,
    ) -> Result<(Receivers, EffectKind), S::Error> {
        let (members, scope) = self.members(state, conversation)?;
        let mut audience = Vec::new();
        for &user in members.iter() {
            if state.member_receipts(conversation, user)?.cleared < number {
                audience.push(user);
            }
        }
        Ok(((audience.into(), scope), EffectKind::Revised { conversation, number, revision: Arc::new(revision) }))
    }

    fn filter_present(&self, users: &[u64]) -> Receivers {
        (users.iter().copied().filter(|user| self.present.has(*user)).collect(), Scope::Audience)
    }

    fn members<S: Rows>(&mut self, state: &S, conversation: u64) -> Result<Receivers, S::Error> {
        if let Some((same, members)) = &self.members
            && *same == conversation
        {
            return Ok(members.clone());
        }
        let members = match state.conversation(conversation)? {
            Some(direct) => self.filter_present(&direct.members),
            None => (Arc::default(), Scope::Room(conversation)),
        };
        self.members = Some((conversation, members.clone()));
        Ok(members)
    }
}

fn is_nobody((audience, scope): &Receivers) -> bool {
    audience.is_empty() && *scope == Scope::Audience
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_is_in_the_audience_while_it_has_a_session() {
        let audience = Audience::default();
        let nobody = audience.present();
        audience.enter(7);
        audience.enter(7);
        audience.enter(9);
        let both = audience.present();
        assert_eq!(both.since(&nobody), [7, 9]);
        assert!(audience.present().since(&both).is_empty());
        audience.leave(7);
        assert!(audience.present().has(7));
        audience.leave(7);
        audience.leave(8);
        assert!(!audience.present().has(7) && audience.present().has(9));
        assert_eq!(both.since(&audience.present()), [7]);
    }

    #[test]
    fn debug_output_omits_message_text() {
        let text = "a secret".into();
        let kind = EffectKind::Message(Arc::new(Message { text, ..Message::default() }));
        let shown = format!("{:?}", Effect { id: 1, audience: Arc::default(), scope: Scope::Audience, kind });
        assert!(!shown.contains("secret") && shown.contains("bytes: 8"), "{shown}");
    }
}
