//! Invariants of administration, checked on the rows of every applied entry.
//!
//! The oracle restates who may change what, and calls no rule. It counts the uses of each link by itself, from the
//! commands in the log, so it does not depend on the rows that are meant to count them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use chat_state::admin::{Flags, Invitation};
use chat_state::features::accounts::Rehash;
use chat_state::features::{
    AddWebhook, ClaimReservation, DeleteAccount, DeleteMessages, DownloadBackup, Forward, Register, ResetPassword,
    SetPassword, SetRole, Signup,
};
use chat_state::room::RoomState;
use chat_state::time::{JUMP_MS_MIN, VerifiedDate};
use wire::limits::RECENT_PASSWORD_MS;
use wire::replication::command::Command;
use wire::replication::op::Auth;
use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::room::Role;

use super::dates::Dates;
use super::messages::Position;
use super::rooms::Rooms;
use super::rows::{Audit, Commands, Login, Posted, Row, SignInRow, audits, has_import};
use super::sign_in::SignIns;

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

#[derive(Debug, Clone, Default)]
pub(crate) struct Account {
    pub(crate) name: String,
    pub(crate) flags: Flags,
    pub(crate) is_deleted: bool,
    /// How often the user has become an administrator.
    pub(crate) promotions: u32,
    webhook: Option<Webhook>,
    /// Logins, each with the time at which it ends.
    logins: BTreeMap<Login, u64>,
}

/// Where the account of a webhook belongs.
#[derive(Debug, Clone, Copy)]
struct Webhook {
    room: u64,
    /// Id of the owner who has added it.
    creator: Option<u64>,
}

impl Webhook {
    /// Whether a row ends the webhook, by deleting its room or removing its creator from it.
    fn is_ended_by(self, row: &Row) -> bool {
        match *row {
            Row::Room { id, ref room } => id == self.room && room.state == RoomState::Gone,
            Row::Membership { room, user, membership, .. } => {
                room == self.room && Some(user) == self.creator && !membership.role.is_member()
            }
            _ => false,
        }
    }
}

impl Account {
    /// Whether the user can administer now.
    pub(crate) fn is_admin(&self) -> bool {
        self.flags.admin && !self.flags.suspended && !self.is_deleted
    }
}

/// The state of administration, as of the newest applied entry.
#[derive(Debug, Clone, Default)]
pub(crate) struct Administration {
    /// All accounts by id, including deleted ones.
    pub(crate) accounts: BTreeMap<u64, Account>,
    /// All invitations and reset links by digest. One that is used up or void has no uses.
    pub(crate) links: BTreeMap<[u8; 32], Invitation>,
    /// The audit log, from id 1 on.
    pub(crate) audit: Vec<Audit>,
    /// The message of each report, from id 1 on; `None` once the report is resolved.
    pub(crate) reports: Vec<Option<Position>>,
    /// Pairs of a user and one whom that user blocks.
    pub(crate) blocks: BTreeSet<(u64, u64)>,
    /// Messages that are neither deleted nor expired, in all conversations.
    pub(crate) messages: BTreeMap<Position, Posted>,
    /// For each reply, the number of the first message of its thread.
    threads: BTreeMap<Position, u64>,
    /// Members of each direct conversation.
    pub(crate) directs: BTreeMap<u64, Vec<u64>>,
    /// Messages that expiry, erasure or a report has removed, until the caller takes them.
    pub(crate) removed: Vec<(Position, Posted)>,
    /// The newest checkpoint of the date.
    pub(crate) date: Option<VerifiedDate>,
    /// Number of devices that were logged out because nobody used them.
    pub(crate) idle_logouts: usize,
    /// Owner of each device.
    devices: BTreeMap<u64, u64>,
    /// Cluster time at which the password was last entered on each device.
    passwords_ms: BTreeMap<u64, u64>,
    dates: Dates,
    policy: BTreeMap<Setting, u64>,
    imports: BTreeSet<[u8; 32]>,
    sign_ins: SignIns,
}

/// The rows of whole commands ([`super::rows::groups`]), and what is known about their origin.
struct Group<'a> {
    rows: &'a [Row],
    /// All commands of the entry.
    commands: &'a Commands<'a>,
    /// The rooms before these rows.
    rooms: &'a Rooms,
    /// The user whose idempotent write is the last command.
    author: Option<u64>,
    is_import: bool,
}

impl Group<'_> {
    /// Checks that one of the `acts` is audited for `user`, or for anybody if that is 0. It must name an operator or one
    /// of the `permitted` users, and that must be who has really made a write.
    fn require_audit(&self, acts: &[AdminAct], user: u64, permitted: &[u64]) -> Result<()> {
        let fits = |audit: &Audit| acts.contains(&audit.act) && (user == 0 || audit.subject.user == user);
        let named: Vec<u64> = audits(self.rows).filter(fits).map(|audit| audit.by).collect();
        ensure!(!named.is_empty(), "an administrative change is audited: no row for {acts:?} of user {user}");
        let is_operator = |command: &Command<'_>| matches!(command, Command::Write { auth: Auth::Operator, .. });
        let is_permitted = |by: &u64| match by {
            0 => self.commands.all.iter().any(is_operator),
            _ => self.author == Some(*by) && permitted.contains(by),
        };
        ensure!(
            named.iter().any(is_permitted),
            "only administrators administer: {acts:?} of user {user} by {named:?} ({:?}), open to {permitted:?}",
            self.author
        );
        Ok(())
    }
}

impl Administration {
    /// Checks and records one group of rows. `rooms` must not have them yet.
    pub(crate) fn apply(&mut self, rows: &[Row], commands: &Commands<'_>, rooms: &Rooms) -> Result<()> {
        let author = match rows.last() {
            Some(Row::End { writer }) => self.devices.get(writer).copied(),
            _ => None,
        };
        let group = &Group { rows, commands, rooms, author, is_import: has_import(rows) };
        self.dates.check_timestamp(commands)?;
        rows.iter().try_for_each(|row| self.record(row, group))?;
        for (id, account) in self.accounts.iter().filter(|(_, account)| account.flags.suspended) {
            let login = account.logins.iter().find(|(_, until_ms)| **until_ms > commands.time_ms);
            ensure!(login.is_none(), "a suspended account is logged out: user {id} has {login:?}");
        }
        Ok(())
    }

    /// Ids of the users who can administer now.
    pub(crate) fn admins(&self) -> Vec<u64> {
        self.accounts.iter().filter(|(_, account)| account.is_admin()).map(|(&id, _)| id).collect()
    }

    /// Ids of all devices that `user` has ever had.
    pub(crate) fn devices_of(&self, user: u64) -> Vec<u64> {
        self.devices.iter().filter(|(_, owner)| **owner == user).map(|(&device, _)| device).collect()
    }

    fn account(&mut self, id: u64) -> &mut Account {
        self.accounts.entry(id).or_default()
    }

    /// The users who may act on the account `user`. Only an operator may act on an administrator.
    fn superiors(&self, user: u64) -> Vec<u64> {
        if self.accounts.get(&user).is_some_and(|account| account.flags.admin) { Vec::new() } else { self.admins() }
    }

    fn record(&mut self, row: &Row, group: &Group<'_>) -> Result<()> {
        match *row {
            Row::User { id, ref name } => {
                self.account(id).name.clone_from(name);
                self.sign_up(id, name, group)?;
            }
            Row::UserDeleted { .. } | Row::Password { .. } | Row::Room { .. } | Row::Membership { .. }
                if group.commands.all.contains(&Command::RevokeAll { keep_passwords: false }) =>
            {
                self.void_links(|_| true)
            }
            Row::UserDeleted { id } => self.delete_account(id, group)?,
            Row::Flags { id, flags } => self.set_flags(id, flags, group)?,
            Row::Password { id, ref hash } => self.set_password(id, hash, group)?,
            Row::Login { user, login, until_ms } => {
                self.account(user).logins.insert(login, until_ms);
                if let Login::Device(device) = login {
                    self.devices.insert(device, user);
                    self.passwords_ms.insert(device, group.commands.time_ms);
                    self.dates.device_added(device, group.commands.true_ms);
                }
            }
            Row::Logout { user, login } => _ = self.account(user).logins.remove(&login),
            Row::IdleLogout { user, device } => self.log_out_idle(user, device, group)?,
            Row::Block { by, user, is_on: true } => _ = self.blocks.insert((by, user)),
            Row::Block { by, user, is_on: false } => _ = self.blocks.remove(&(by, user)),
            Row::Direct { id, ref members } => _ = self.directs.insert(id, members.clone()),
            Row::Message { conversation, ref message } => {
                // With a reset link, a person can block another before their history has been imported.
                if !group.is_import {
                    self.check_unblocked(conversation, row)?;
                }
                // The same group may hold an import and new messages, but only imported ones have a date of their own.
                if message.time_ms == group.commands.time_ms {
                    self.dates.message_sent((conversation, message.number), group.commands.true_ms);
                }
                let mut forwards = group.commands.writes::<Forward<'_>>().map(|(_, op)| (op.source, op.number));
                let is_original = |source| {
                    self.may_see(message.sender, source, group)
                        && group.rooms.versions.current(source).is_some_and(|version| version.text == message.text)
                };
                ensure!(
                    !message.references.forwarded || forwards.any(is_original),
                    "a forward copies what its sender may see: {row:?}"
                );
                self.check_thread((conversation, message.number), message.references.reply_to, group)?;
                self.messages.insert((conversation, message.number), message.clone());
            }
            Row::Edit { position, .. } | Row::Reaction { position, .. } => {
                self.check_unblocked(position.0, row)?;
                ensure!(self.messages.contains_key(&position), "a deleted message stays away: {row:?}");
            }
            Row::LateFiles { position, .. } => {
                ensure!(self.messages.contains_key(&position), "a deleted message stays away: {row:?}");
            }
            // Checked with its message.
            Row::Thread { .. } => {}
            Row::Annotation { position, pinned, replies, .. } => {
                ensure!(self.messages.contains_key(&position), "a deleted message stays away: {row:?}");
                let later = self.messages.range(position..(position.0, u64::MAX));
                let is_below = |(at, reply): &(&Position, &Posted)| {
                    reply.references.reply_to == position.1 || self.threads.get(at) == Some(&position.1)
                };
                let count = later.filter(is_below).count();
                ensure!(count as u64 == replies, "a message counts its replies: {row:?} has {count}");
                let is_same = group.rooms.versions.current(position).is_none_or(|version| version.pinned == pinned);
                ensure!(
                    is_same || group.author.is_some_and(|user| self.may_see(user, position, group)),
                    "members pin what they see: {row:?}"
                );
            }
            Row::Profile { id } if group.author == Some(id) => {}
            Row::Profile { id } => group.require_audit(&[AdminAct::RemovePicture], id, &self.admins())?,
            Row::Deletion { conversation, number, .. } => self.delete_message((conversation, number), group)?,
            Row::Expiry { conversation, upto } => self.expire(conversation, upto, group)?,
            Row::Policy { setting, value } => {
                // `SetUp` chooses the first default room, and is audited as an invitation.
                let is_first = self.policy.insert(setting, value).is_none() && self.accounts.is_empty();
                let act = if is_first { AdminAct::Invite } else { AdminAct::SetPolicy };
                // The other first values are seeded by the node.
                if !is_first || setting == Setting::DefaultRoom {
                    group.require_audit(&[act], 0, &self.admins())?;
                }
            }
            Row::MeetingUrl => group.require_audit(&[AdminAct::SetMeetingUrl], 0, &self.admins())?,
            Row::Invitation { digest, ref invitation } => self.add_link(digest, invitation, group)?,
            Row::InvitationDropped { digest } => {
                if self.links.get_mut(&digest).is_some_and(|link| std::mem::take(&mut link.uses) > 0) {
                    group.require_audit(&[AdminAct::RevokeInvitation], 0, &self.admins())?;
                }
            }
            // A sign-up has taken its use already.
            Row::InvitationUsed { digest, user } if group.author == Some(user) => {
                self.take_use(digest, 0, group.commands.time_ms).with_context(|| {
                    format!("an invitation creates at most its number of accounts: user {user} joins")
                })?;
            }
            Row::Report { conversation, number } => self.reports.push(Some((conversation, number))),
            Row::ReportDropped { id } => {
                self.reports[id as usize - 1] = None;
                group.require_audit(&[AdminAct::DismissReport, AdminAct::DeleteReported], 0, &self.admins())?;
            }
            Row::Audit(audit) => self.add_audit(audit, group)?,
            Row::Date(date) => {
                self.dates.checkpoint(date.time_ms, group.commands.true_ms)?;
                self.date = Some(date);
            }
            Row::Redated { after_ms, time_ms } => {
                for link in self.links.values_mut().filter(|link| link.created_ms > after_ms) {
                    link.expires_ms = link.expires_ms - link.created_ms + time_ms;
                    link.created_ms = time_ms;
                }
            }
            Row::BackupRequested => group.require_audit(&[AdminAct::BackUp], 0, &self.admins())?,
            Row::Board { device } => self.check_board(device, group)?,
            Row::SignIn(ref row) => {
                if let SignInRow::PasswordEntered { device, time_ms } = *row {
                    self.passwords_ms.insert(device, time_ms);
                }
                self.sign_ins.record(row, group.commands)?;
            }
            Row::ImportBatch { digest } if self.imports.insert(digest) => {
                group.require_audit(&[AdminAct::Import], 0, &[])?
            }
            Row::Room { .. } | Row::Membership { .. } => self.check_room(row, group)?,
            Row::ImportBatch { .. }
            | Row::InvitationUsed { .. }
            | Row::Notify { .. }
            | Row::Webhook { .. }
            | Row::Alarm { .. }
            | Row::Attendance { .. }
            | Row::RollCallErased { .. }
            | Row::AlarmRecord { .. }
            | Row::Read { .. }
            | Row::Floor { .. }
            | Row::End { .. } => {}
        }
        Ok(())
    }

    /// A device becomes a board by its own write after a recent password, or as an administrator adds it to a bot.
    fn check_board(&self, device: u64, group: &Group<'_>) -> Result<()> {
        let owner = self.devices[&device];
        if matches!(group.rows.last(), Some(&Row::End { writer }) if writer == device) {
            let age_ms = group.commands.time_ms.abs_diff(self.passwords_ms[&device]);
            ensure!(
                age_ms <= RECENT_PASSWORD_MS,
                "a board needs a recent password: that of {device} is {age_ms} ms old"
            );
            return Ok(());
        }
        let account = &self.accounts[&owner];
        ensure!(account.flags.bot, "administrators give boards only to bots: user {owner} gets {device}");
        let has_only_the_board = account.logins.keys().eq([&Login::Device(device)]);
        ensure!(has_only_the_board, "a new key ends the old ones: user {owner} has {:?}", account.logins);
        group.require_audit(&[AdminAct::AddBot, AdminAct::ReplaceBotToken], owner, &self.admins())
    }

    /// Checks the acts whose only row, or first row, is the one in the audit log.
    fn add_audit(&mut self, audit: Audit, group: &Group<'_>) -> Result<()> {
        match audit.act {
            AdminAct::Rename | AdminAct::ResumeLogins => group.require_audit(&[audit.act], 0, &self.admins())?,
            AdminAct::ConfirmDate => {
                group.require_audit(&[audit.act], 0, &self.admins())?;
                self.dates.accept(audit.subject.value, group.commands.true_ms);
            }
            AdminAct::ReplaceServer => {
                let is_by_node = audit.by == 0;
                ensure!(is_by_node, "only a node records a replacement: user {} has", audit.by);
            }
            AdminAct::DownloadBackup => self.check_download(audit.by, group)?,
            _ => {}
        }
        self.audit.push(audit);
        Ok(())
    }

    /// Records the thread of a new message. A reply to a reply must name the first message above it.
    fn check_thread(&mut self, position: Position, reply_to: u64, group: &Group<'_>) -> Result<()> {
        let original = (position.0, reply_to);
        let expected = self.threads.get(&original).copied();
        let is_before_deletion = |row: &&Row| !matches!(**row, Row::Deletion { conversation, number, .. } if (conversation, number) == position);
        let named = group.rows.iter().take_while(is_before_deletion).find_map(|row| match *row {
            Row::Thread { position: joined, first } if joined == position => Some(first),
            _ => None,
        });
        // A tombstone keeps the thread, but expiry leaves none.
        let is_forgotten = named.is_none() && !self.messages.contains_key(&original);
        ensure!(
            named == expected || is_forgotten,
            "a thread has everything below its first message: {position:?} is in {named:?}"
        );
        if reply_to != 0 {
            self.threads.insert(position, named.unwrap_or(reply_to));
        }
        Ok(())
    }

    fn check_download(&self, user: u64, group: &Group<'_>) -> Result<()> {
        let admin = self.accounts.get(&user).filter(|account| account.is_admin());
        let is_entitled = |(auth, DownloadBackup { device }): (Auth, DownloadBackup)| {
            auth == Auth::Device { device }
                && admin.is_some_and(|admin| admin.logins.contains_key(&Login::Device(device)))
                && self.passwords_ms[&device].abs_diff(group.commands.time_ms) <= RECENT_PASSWORD_MS
        };
        ensure!(
            group.commands.writes().any(is_entitled),
            "only an administrator with a recent password downloads a backup: user {user} does"
        );
        Ok(())
    }

    fn check_unblocked(&self, conversation: u64, row: &Row) -> Result<()> {
        let Some(&[one, other]) = self.directs.get(&conversation).map(Vec::as_slice) else { return Ok(()) };
        let is_blocked = self.blocks.contains(&(one, other)) || self.blocks.contains(&(other, one));
        ensure!(!is_blocked, "a block stops direct messages: {row:?} between {one} and {other}");
        Ok(())
    }

    fn sign_up(&mut self, id: u64, name: &str, group: &Group<'_>) -> Result<()> {
        let mode = self.policy.get(&Setting::Signup).and_then(|&mode| SignupMode::from_number(mode));
        let (mode, commands) = (mode.unwrap_or(SignupMode::Open), group.commands);
        let mut registrations = commands.writes::<Register<'_>>().filter(|(_, op)| op.signup.username == name);
        let is_permitted = if let Some(digest) = registrations.find_map(|(_, op)| op.invitation) {
            let link = self.take_use(digest, 0, commands.time_ms);
            let link = link.with_context(|| format!("an invitation creates at most its number of accounts: {name}"))?;
            if link.admin {
                ensure!(self.admins().is_empty(), "only administrators administer: {name} is not the first one");
                ensure!(
                    audits(group.rows).any(|audit| audit.act == AdminAct::Promote && audit.subject.user == id),
                    "an administrative change is audited: no row for the first administrator"
                );
                let account = self.account(id);
                (account.flags.admin, account.promotions) = (true, 1);
            }
            link.admin || mode != SignupMode::Closed
        } else if commands.writes::<Signup<'_>>().any(|(_, op)| op.username == name) {
            mode == SignupMode::Open
        } else if let Some((_, op)) = commands.writes::<AddWebhook<'_>>().find(|(_, op)| op.signup.username == name) {
            let account = self.account(id);
            account.flags.bot = true;
            account.webhook = Some(Webhook { room: op.room, creator: group.author });
            let members = group.rooms.all[&op.room].members();
            let owners = Vec::from_iter(members.filter(|(_, role)| *role == Role::Owner).map(|(user, _)| user));
            return group.require_audit(&[AdminAct::AddWebhook], id, &owners);
        } else if group.is_import {
            // The other causes are ruled out first, because the group of an import also holds the write that follows it.
            true
        } else {
            return group.require_audit(
                &[AdminAct::AddAccount, AdminAct::AddBot, AdminAct::Provision],
                id,
                &self.admins(),
            );
        };
        ensure!(is_permitted, "sign-up follows the policy: {name} has an account, and the mode is {mode:?}");
        Ok(())
    }

    fn delete_account(&mut self, id: u64, group: &Group<'_>) -> Result<()> {
        let is_revoked = self.account(id).webhook.is_some_and(|webhook| {
            group.commands.writes::<SetRole>().any(|(_, op)| op.room == webhook.room && op.users.contains(&id))
                || group.rows.iter().any(|row| webhook.is_ended_by(row))
        });
        if !is_revoked && !group.commands.writes::<DeleteAccount>().any(|(auth, _)| self.is_own(auth, id)) {
            group.require_audit(&[AdminAct::DeleteAccount, AdminAct::EraseAccount], id, &self.superiors(id))?;
        }
        ensure!(self.admins() != [id], "an administrator remains: the last one, {id}, is deleted");
        self.account(id).is_deleted = true;
        self.void_links(|link| link.user == id || link.by == id);
        Ok(())
    }

    fn set_flags(&mut self, id: u64, flags: Flags, group: &Group<'_>) -> Result<()> {
        let (was, admins, superiors) = (self.account(id).flags, self.admins(), self.superiors(id));
        let is_senior = |other: &u64| !was.admin || self.accounts[other].flags.promoted_ms < was.promoted_ms;
        let seniors = Vec::from_iter(admins.iter().copied().filter(is_senior));
        let demoting = [&seniors[..], &[id]].concat();
        let changes = [
            (flags.admin && !was.admin, AdminAct::Promote, &admins[..]),
            (!flags.admin && was.admin, AdminAct::Demote, &demoting[..]),
            (flags.suspended && !was.suspended, AdminAct::Suspend, &seniors[..]),
            (!flags.suspended && was.suspended, AdminAct::Unsuspend, &seniors[..]),
            (flags.bot != was.bot, AdminAct::AddBot, &admins[..]),
            (flags.erasing && !was.erasing, AdminAct::EraseAccount, &superiors[..]),
        ];
        for (_, act, permitted) in changes.into_iter().filter(|(has_changed, ..)| *has_changed && !group.is_import) {
            group.require_audit(&[act], id, permitted)?;
        }
        // An operator may suspend the last one.
        ensure!(flags.admin || admins != [id], "an administrator remains: the last one, {id}, is demoted");
        if was.erasing && !flags.erasing {
            let is_purged = |room| group.rooms.all.get(room).is_some_and(|room| room.is_gone());
            let left = self.messages.iter().find(|((room, _), message)| message.sender == id && !is_purged(room));
            ensure!(left.is_none(), "erasure leaves no message: user {id} has {left:?}");
        }
        let (is_promoted, is_suspended) = (flags.admin && !was.admin, flags.suspended && !was.suspended);
        self.void_links(|link| {
            (is_promoted && link.admin)
                || ((is_promoted || is_suspended) && link.user == id)
                || ((is_suspended || !flags.admin) && link.by == id)
        });
        let account = self.account(id);
        (account.flags, account.promotions) = (flags, account.promotions + u32::from(is_promoted));
        Ok(())
    }

    fn set_password(&mut self, id: u64, hash: &str, group: &Group<'_>) -> Result<()> {
        let commands = group.commands;
        if let Some((_, reset)) =
            commands.writes::<ResetPassword<'_>>().find(|(_, op)| op.password_hash.encode() == hash)
        {
            let link = self.take_use(reset.digest, id, commands.time_ms);
            let link = link.with_context(|| format!("a reset link works once, and only the newest: user {id}"))?;
            ensure!(
                audits(group.rows).any(|it| (it.act, it.by, it.subject.user) == (AdminAct::UseResetLink, link.by, id)),
                "an administrative change is audited: no row for the reset of user {id}"
            );
        } else if group.is_import {
            return Ok(());
        } else if let Some((auth, _)) =
            commands.writes::<Rehash<'_>>().find(|(_, op)| op.password_hash.encode() == hash)
        {
            ensure!(self.is_own(auth, id), "only its owner's login rehashes a password: user {id}");
            return Ok(());
        } else if commands.writes::<ClaimReservation<'_>>().any(|(_, op)| op.identity.encode() == hash) {
            self.sign_ins.claim(id)?;
            group.require_audit(&[AdminAct::LinkAccount], id, &[])?;
        } else if !commands.writes::<SetPassword<'_>>().any(|(auth, _)| self.is_own(auth, id)) {
            group.require_audit(&[AdminAct::ReplaceBotToken, AdminAct::RevokeBotToken], id, &self.admins())?;
        }
        self.void_links(|link| link.user == id);
        Ok(())
    }

    fn may_see(&self, user: u64, (id, number): (u64, u64), group: &Group<'_>) -> bool {
        let room = group.rooms.all.get(&id).filter(|room| !room.is_gone());
        let is_in_room = room.is_some_and(|room| {
            room.visible(user).any(|message| message.number == number) && room.membership(user).role.is_member()
        });
        self.messages.contains_key(&(id, number))
            && (is_in_room || self.directs.get(&id).is_some_and(|members| members.contains(&user)))
    }

    /// Whether a credential is the password or a device of `user`.
    fn is_own(&self, auth: Auth, user: u64) -> bool {
        match auth {
            Auth::Password { user: owner, .. } => owner == user,
            Auth::Device { device } | Auth::Sequenced { device, .. } => self.devices.get(&device) == Some(&user),
            Auth::Operator | Auth::Anonymous => false,
        }
    }

    fn add_link(&mut self, digest: [u8; 32], new: &Invitation, group: &Group<'_>) -> Result<()> {
        let act = if new.user == 0 { AdminAct::Invite } else { AdminAct::CreateResetLink };
        group.require_audit(&[act], new.user, &if new.admin { Vec::new() } else { self.superiors(new.user) })?;
        self.void_links(|old| (new.admin && old.admin) || (new.user != 0 && old.user == new.user));
        self.links.insert(digest, new.clone());
        Ok(())
    }

    /// Takes one use of the reset link of `user`, or of an invitation if that is 0. `None` if the link is not valid.
    fn take_use(&mut self, digest: [u8; 32], user: u64, time_ms: u64) -> Option<Invitation> {
        let link = self.links.get_mut(&digest).filter(|link| link.user == user && time_ms < link.expires_ms)?;
        link.uses = link.uses.checked_sub(1)?;
        Some(link.clone())
    }

    fn void_links(&mut self, is_void: impl Fn(&Invitation) -> bool) {
        self.links.values_mut().filter(|link| is_void(link)).for_each(|link| link.uses = 0);
    }

    fn delete_message(&mut self, position: Position, group: &Group<'_>) -> Result<()> {
        let Some(message) = self.messages.remove(&position) else { return Ok(()) };
        let resolves =
            |row: &Row| matches!(*row, Row::ReportDropped { id } if self.reports[id as usize - 1] == Some(position));
        let is_erased = self.accounts.get(&message.sender).is_some_and(|sender| sender.flags.erasing);
        if is_erased || group.rows.iter().any(resolves) {
            self.removed.push((position, message));
            return if is_erased {
                Ok(())
            } else {
                group.require_audit(&[AdminAct::DeleteReported], 0, &self.admins())
            };
        }
        // The notice holds a name of an account that is erased.
        if message.sender == 0 && audits(group.rows).any(|audit| audit.act == AdminAct::EraseAccount) {
            self.removed.push((position, message));
            return Ok(());
        }
        let is_asked = group.commands.writes::<DeleteMessages<'_>>().any(|(_, op)| op.numbers.contains(&position.1));
        ensure!(is_asked, "a message is deleted only for a reason: {message:?} in {}", position.0);
        Ok(())
    }

    /// The nodes of a simulation have no retention period in their own settings.
    fn expire(&mut self, conversation: u64, upto: u64, group: &Group<'_>) -> Result<()> {
        let of_room = group.rooms.all.get(&conversation).map(|room| room.row.retention.days);
        let periods = self.policy.get(&Setting::MessageDays).copied().into_iter().chain(of_room);
        let days = periods.filter(|days| *days != 0).min();
        let &Commands { time_ms: now_ms, true_ms, .. } = group.commands;
        let future_ms = scan_time_ms(conversation, group.commands) + JUMP_MS_MIN;
        let expired = Vec::from_iter(self.messages.extract_if((conversation, 0)..=(conversation, upto), |_, _| true));
        for (index, (_, message)) in expired.iter().enumerate() {
            // A message from the future has no age of its own. It takes that of the next message with a possible date.
            let dated = expired[index..].iter().find(|(_, later)| later.time_ms <= future_ms);
            let old = days.zip(dated).filter(|(days, (_, dated))| dated.time_ms + days * DAY_MS <= now_ms);
            let Some((days, (position, dated))) = old else {
                bail!("only old messages expire: {message:?} in {conversation} at {now_ms}, after {days:?} days");
            };
            self.dates.check_expiry(*position, dated.time_ms, days * DAY_MS, true_ms)?;
        }
        self.removed.extend(expired);
        Ok(())
    }

    fn log_out_idle(&mut self, user: u64, device: u64, group: &Group<'_>) -> Result<()> {
        // A node may have read the period just before it was changed, so the command decides.
        let periods_ms = group.commands.all.iter().filter_map(|command| match command {
            Command::ExpireDevices { devices, unused_ms } if devices.contains(&device) => Some(*unused_ms),
            _ => None,
        });
        let period_ms = periods_ms.min().with_context(|| format!("only a scan finds idle devices: {device}"))?;
        self.dates.check_idle_logout(device, period_ms, group.commands.true_ms)?;
        self.account(user).logins.remove(&Login::Device(device));
        self.idle_logouts += 1;
        Ok(())
    }

    /// Checks that a change of a room which the author's role does not permit is an administrator's, and audited.
    fn check_room(&self, row: &Row, group: &Group<'_>) -> Result<()> {
        let (&Row::Room { id, .. } | &Row::Membership { room: id, .. }) = row else { return Ok(()) };
        let (Some(author), Some(room)) = (group.author, group.rooms.all.get(&id)) else { return Ok(()) };
        // New and deleted accounts change roles too, and an import changes everything.
        if group.is_import || group.rows.iter().any(|row| matches!(row, Row::User { .. } | Row::UserDeleted { .. })) {
            return Ok(());
        }
        let (own, was) = (room.membership(author).role, &room.row);
        match *row {
            Row::Room { room: ref new, .. } if new.alarms.settings != was.alarms.settings && new.state == was.state => {
                group.require_audit(&[AdminAct::SetAlarms], 0, &self.admins())
            }
            Row::Room { room: ref new, .. } if new.retention.days != was.retention.days && new.state == was.state => {
                let permitted = if own == Role::Owner { vec![author] } else { self.admins() };
                group.require_audit(&[AdminAct::SetPolicy], 0, &permitted)
            }
            Row::Room { room: ref new, .. } if new.changed != was.changed && own < Role::Owner => {
                let [before, after] =
                    [was, new].map(|it| (&it.name, it.public, it.announce, it.history_from, it.state));
                if own == Role::Moderator && before == after {
                    return Ok(());
                }
                group.require_audit(&[AdminAct::ConfigureRoom, AdminAct::DeleteRoom], 0, &self.admins())
            }
            Row::Membership { user, membership, .. } => {
                let (old, new) = (room.membership(user).role, membership.role);
                let invites = |row: &Row| matches!(row, Row::InvitationUsed { digest, user: guest } if *guest == user && self.links[digest].rooms.contains(&id));
                let joins = (was.public || group.rows.iter().any(invites))
                    && (old, new) == (Role::Out, Role::Member)
                    && (user == author || own.is_member());
                let steps_down = user == author && new < old;
                let moderates = own >= Role::Moderator && own > old && (new <= Role::Member || own == Role::Owner);
                if old == new || joins || steps_down || moderates {
                    return Ok(());
                }
                group.require_audit(&[AdminAct::SetRole], user, &self.admins())
            }
            _ => Ok(()),
        }
    }
}

/// The time by which the messages of `conversation` expire in this entry: that of the node's scan, if it is earlier.
fn scan_time_ms(conversation: u64, commands: &Commands<'_>) -> u64 {
    let scans_ms = commands.all.iter().filter_map(|command| match *command {
        Command::Expire { conversation: scanned, now_ms } if scanned == conversation => Some(now_ms),
        _ => None,
    });
    scans_ms.fold(commands.time_ms, u64::min)
}

#[cfg(test)]
mod tests {
    use chat_state::admin::Subject;
    use chat_state::credential::StoredCredential;
    use chat_state::op::EncodedOp;

    use super::*;

    /// Each user has one device, with the user's id. User 1 is the administrator, and 2 blocks 1. Conversation 9 is
    /// theirs, with a message from time 0. Link 1 is an invitation with one use, and link 2 resets the password of 2.
    fn example() -> Administration {
        let mut state = Administration::default();
        for id in 1..=2 {
            state.account(id).logins.insert(Login::Device(id), u64::MAX);
            state.devices.insert(id, id);
        }
        state.account(1).flags.admin = true;
        state.blocks.insert((2, 1));
        state.directs.insert(9, vec![1, 2]);
        state.messages.insert((9, 1), message());
        state.links.extend([([1; 32], link(0)), ([2; 32], link(2))]);
        state
    }

    fn message() -> Posted {
        Posted { id: 1, number: 1, sender: 1, text: "text".into(), ..Posted::default() }
    }

    fn link(user: u64) -> Invitation {
        Invitation { by: 1, user, uses: 1, expires_ms: u64::MAX, ..Invitation::default() }
    }

    fn audit(by: u64, act: AdminAct, user: u64) -> Row {
        Row::Audit(Audit { by, act, subject: Subject::user(user) })
    }

    /// Applies rows that end with a write of `writer`, a day after time 0. The entry has anonymous writes of `ops`.
    fn apply(state: &mut Administration, writer: u64, mut rows: Vec<Row>, ops: &[EncodedOp]) -> Result<()> {
        rows.push(Row::End { writer });
        let all = ops.iter().map(|op| op.command(Auth::Anonymous)).collect();
        let commands = Commands { time_ms: DAY_MS, true_ms: DAY_MS, all, ..Commands::default() };
        state.apply(&rows, &commands, &Rooms::default())
    }

    #[test]
    fn detects_unpermitted_and_unaudited_changes() {
        let promote = || Row::Flags { id: 2, flags: Flags { admin: true, ..Flags::default() } };
        apply(&mut example(), 1, vec![promote(), audit(1, AdminAct::Promote, 2)], &[]).unwrap();
        let suspend = Row::Flags { id: 2, flags: Flags { suspended: true, ..Flags::default() } };
        let table = [
            (1, vec![promote()], "is audited"),
            (2, vec![promote(), audit(2, AdminAct::Promote, 2)], "only administrators"),
            (2, vec![promote(), audit(1, AdminAct::Promote, 2)], "only administrators"),
            (2, vec![promote(), audit(0, AdminAct::Promote, 2)], "only administrators"),
            (1, vec![suspend, audit(1, AdminAct::Suspend, 2)], "logged out"),
            (1, vec![Row::Flags { id: 1, flags: Flags::default() }, audit(1, AdminAct::Demote, 1)], "remains"),
            (1, vec![Row::Message { conversation: 9, message: message() }], "a block"),
            (1, vec![Row::Deletion { conversation: 9, number: 1, changed: 2 }], "for a reason"),
            (1, vec![Row::MeetingUrl], "is audited"),
            (2, vec![Row::MeetingUrl, audit(2, AdminAct::SetMeetingUrl, 0)], "only administrators"),
            (1, vec![Row::BackupRequested], "is audited"),
            (2, vec![Row::BackupRequested, audit(2, AdminAct::BackUp, 0)], "only administrators"),
            (2, vec![audit(2, AdminAct::ConfirmDate, 0)], "only administrators"),
            (2, vec![audit(2, AdminAct::DownloadBackup, 0)], "only an administrator"),
        ];
        for (writer, rows, words) in table {
            assert!(apply(&mut example(), writer, rows, &[]).unwrap_err().to_string().contains(words), "{words}");
        }
    }

    #[test]
    fn block_does_not_stop_imported_history() {
        let (state, digest) = (&mut example(), [7; 32]);
        state.imports.insert(digest);
        let rows = vec![Row::Message { conversation: 9, message: message() }, Row::ImportBatch { digest }];
        apply(state, 0, rows, &[]).unwrap();
    }

    #[test]
    fn detects_links_that_are_used_up_or_replaced() {
        let register = |state: &mut Administration, id| {
            let op = Signup::with_keys_in("new", "new", StoredCredential::Unset, |signup| {
                EncodedOp::new(&Register { signup, invitation: Some([1; 32]) })
            });
            apply(state, 0, vec![Row::User { id, name: "new".into() }], &[op])
        };
        let reset = |state: &mut Administration| {
            let op =
                EncodedOp::new(&ResetPassword { digest: [2; 32], password_hash: StoredCredential::Argon2("hash") });
            apply(
                state,
                0,
                vec![Row::Password { id: 2, hash: "hash".into() }, audit(1, AdminAct::UseResetLink, 2)],
                &[op],
            )
        };
        let state = &mut example();
        assert_eq!([3, 4].map(|id| register(state, id).is_ok()), [true, false]);
        assert_eq!([(); 2].map(|()| reset(state).is_ok()), [true, false]);

        let state = &mut example();
        let newer = Row::Invitation { digest: [3; 32], invitation: link(2) };
        apply(state, 1, vec![audit(1, AdminAct::CreateResetLink, 2), newer], &[]).unwrap();
        reset(state).unwrap_err();
    }

    #[test]
    fn future_message_expires_only_with_an_old_one_after_it() {
        let check = |times_ms: &[u64]| {
            let state = &mut example();
            state.policy.insert(Setting::MessageDays, 1);
            for (number, &time_ms) in (1..).zip(times_ms) {
                state.messages.insert((9, number), Posted { number, time_ms, ..message() });
            }
            apply(state, 0, vec![Row::Expiry { conversation: 9, upto: 9 }], &[]).is_ok()
        };
        assert!(check(&[9 * DAY_MS, 9 * DAY_MS, 0]));
        assert!(!check(&[0, 9 * DAY_MS]));
        assert!(!check(&[9 * DAY_MS, DAY_MS, 0]));
    }

    #[test]
    fn detects_early_expiry() {
        for (days, is_old) in [(0, false), (1, true), (2, false)] {
            let state = &mut example();
            state.policy.insert(Setting::MessageDays, days);
            assert_eq!(apply(state, 0, vec![Row::Expiry { conversation: 9, upto: 1 }], &[]).is_ok(), is_old, "{days}");
        }
    }
}
