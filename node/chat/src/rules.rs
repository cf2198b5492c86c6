//! The rules: one function per command. Each accepts any arguments and answers with an [`Outcome`]. An error means that
//! storage itself failed.

mod addresses;
pub mod devices;
mod messages;
mod names;
mod nodes;
mod receipts;
mod retries;
mod sessions;

use wire::limits::{NAME_CHARS_MAX, VIEW_LIMIT_DEFAULT, VIEW_LIMIT_MAX};
use wire::replication::command::{Command, Outcome, Refusal, VERSION_CHANGE_NUMBERS, Writer};

pub use self::sessions::password_digest;
use crate::resolve::free_id;
use crate::state::{Change, Lookup, NextIds, Revocation, Rows, State};

/// Minimum change numbers skipped at once, as every new leader does; the maximum is twice this. A cluster assigns fewer
/// in half a day of continuous writes. Tied to the cluster version.
const CHANGES_SKIPPED: u64 = 1 << 32;

/// Minimum account and conversation ids skipped in the same case. Nobody creates this many between two backups, and the
/// ids stay short. Tied to the cluster version.
const IDS_SKIPPED: u64 = 1 << 20;

/// Largest password hash in bytes. An Argon2id PHC text takes about a hundred.
const PASSWORD_HASH_BYTES_MAX: usize = 256;

/// How long an expired join code is kept, so that a node that joins too late is told why it was rejected.
const EXPIRED_CODE_KEPT_MS: u64 = 24 * 60 * 60 * 1000;

/// Context of a command in the log.
#[derive(Debug, Clone, Copy)]
pub struct Context {
    /// Time of the batch in milliseconds since 1970, by the leader's clock.
    pub time_ms: u64,
    /// Writer of the command.
    pub writer: Writer,
    /// Sequence number of the command.
    pub seq: u64,
    /// Cluster version of the entry.
    pub cluster_version: u16,
}

/// Applies one command. A refusal is an outcome, too.
///
/// # Errors
/// The error of storage if it failed.
pub fn apply<S: State>(state: &mut S, at: Context, command: &Command<'_>) -> Result<Outcome, S::Error> {
    let done = match *command {
        Command::Signup { username, nickname, password_hash } => signup(state, at, username, nickname, password_hash),
        Command::DeleteAccount { user } => delete_account(state, at, user),
        Command::SetViewLimit { user, limit } => set_view_limit(state, at, user, limit),
        Command::OpenConversation { user, other } => open_conversation(state, at, user, other),
        Command::Send { user, chat, text } => messages::send(state, at, user, chat, text),
        Command::DeleteMessages { user, chat, ref numbers } => messages::delete(state, at, user, chat, numbers),
        Command::MarkRead { user, conversation, upto } => receipts::mark_read(state, at, user, conversation, upto),
        Command::AddJoinCode { ref hash, expires_ms } => add_join_code(state, at, hash, expires_ms),
        Command::ConsumeJoinCode { ref hash, node } => consume_join_code(state, at, hash, node),
        Command::RemoveNode { node, name, by } => nodes::remove(state, at, node, name, by),
        Command::ByDevice { device, seq, command } => devices::write(state, at, device, seq, command),
        Command::Void => Err(Rejection::Refused(Refusal::Malformed)),
        Command::SendTo { user, username, text } => messages::send_to(state, at, user, username, text),
        Command::AddDevice { user, device, name, ref token_hash } => {
            devices::add(state, at, user, (device, name), token_hash.as_ref())
        }
        Command::LoginDevice { user, device, ref token_hash, name } => {
            devices::login(state, at, user, (device, name), token_hash.as_ref())
        }
        Command::ResumeDevice { device, ref old_hash, ref new_hash } => {
            devices::resume(state, at, device, (old_hash, new_hash), None, None)
        }
        Command::ResumeWithIncarnation { device, ref old_hash, ref new_hash, ref incarnation_hash } => {
            devices::resume(state, at, device, (old_hash, new_hash), Some(incarnation_hash), None)
        }
        Command::ResumeInFamily { device, ref old_hash, ref new_hash, ref incarnation_hash, ref family_hash } => {
            devices::resume(state, at, device, (old_hash, new_hash), incarnation_hash.as_ref(), Some(family_hash))
        }
        Command::LogOutAll => log_out_all(state, at),
        Command::RevokeDevice { user, device } => devices::revoke(state, at, user, device),
        Command::SetPassword { user, password_hash, keep_device } => {
            set_password(state, at, user, password_hash, keep_device)
        }
        Command::SetNickname { user, nickname } => set_nickname(state, at, user, nickname),
        Command::Mark { user, ref marks } => receipts::mark(state, at, user, marks),
        Command::ClearView { user, conversation, upto } => receipts::clear_view(state, at, user, conversation, upto),
        Command::BindAddress { user, ref address, for_ms } => addresses::bind(state, at, user, address, for_ms),
        Command::Register { username, nickname, password_hash, keys, nickname_search } => {
            names::register(state, at, (username, nickname, password_hash), keys, nickname_search)
        }
        Command::SetNicknameKeyed { user, nickname, search } => names::set_nickname(state, at, user, nickname, search),
        Command::SendToAccount { user, to, text } => messages::send_to_account(state, at, user, to, text),
        Command::SkipNumbers { ref gap_id } => skip_numbers(state, gap_id),
        Command::AsDevice { device, command } => sessions::write_as(state, at, device, command),
        Command::WithPassword { user, ref password, command } => {
            sessions::write_with(state, at, (user, password), command)
        }
        Command::LoginLegacy { user, device, name } => sessions::enter_legacy(state, at, user, (device, name)),
        Command::DevicesSeen { ref devices } => sessions::seen(state, at, devices),
        Command::ExpireDevices { ref devices, unused_ms } => sessions::end_unused(state, at, devices, unused_ms),
        Command::SetNodeKey { node, ref key } => nodes::set_key(state, node, key),
        Command::SetCaStage { certificate, stage } => nodes::set_ca_stage(state, at, certificate, stage),
        Command::ExpireMessages { ref messages, age_ms } => messages::delete_old(state, at, messages, age_ms),
    };
    match done {
        Ok(outcome) => Ok(outcome),
        Err(Rejection::Refused(refusal)) => Ok(Outcome::Refused(refusal)),
        Err(Rejection::Failed(error)) => Err(error),
    }
}

/// Why a rule stopped early. Lets rules use `?` for both refusals and storage errors.
enum Rejection<E> {
    Refused(Refusal),
    Failed(E),
}

impl<E> From<E> for Rejection<E> {
    fn from(error: E) -> Rejection<E> {
        Rejection::Failed(error)
    }
}

type RuleResult<S> = Result<Outcome, Rejection<<S as State>::Error>>;

/// Checks only the length of a name. Names were validated in full before they were proposed. Other checks depend on the
/// Unicode tables of a build, so two replicas could disagree.
fn name_is_bounded(name: &str) -> bool {
    !name.is_empty() && name.chars().count() <= NAME_CHARS_MAX
}

fn signup<S: State>(state: &mut S, at: Context, name: &str, nickname: &str, password_hash: &str) -> RuleResult<S> {
    if !name_is_bounded(name) || !name_is_bounded(nickname) || password_hash.len() > PASSWORD_HASH_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    if state.user_named(name)?.is_some() {
        return Err(Rejection::Refused(Refusal::NameTaken));
    }
    let id = state.next_ids().user;
    let view_limit = VIEW_LIMIT_DEFAULT;
    state.write(&Change::UserAdded { id, name, nickname, password_hash, view_limit, time_ms: at.time_ms })?;
    Ok(Outcome::UserCreated { user: id })
}

fn delete_account<S: State>(state: &mut S, at: Context, user: u64) -> RuleResult<S> {
    live(state, user)?;
    devices::revoke_all(state, at, user, None, Revocation::AccountDeleted)?;
    addresses::free_all(state, user)?;
    let changed = change_number(state, at);
    state.write(&Change::UserDeleted { id: user, time_ms: at.time_ms, changed })?;
    Ok(Outcome::Done)
}

fn set_password<S: State>(state: &mut S, at: Context, user: u64, password_hash: &str, keep: u64) -> RuleResult<S> {
    if password_hash.len() > PASSWORD_HASH_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    state.write(&Change::PasswordSet { id: user, password_hash })?;
    devices::revoke_all(state, at, user, Some(keep), Revocation::PasswordChanged)?;
    addresses::free_all(state, user)?;
    Ok(Outcome::Done)
}

fn log_out_all<S: State>(state: &mut S, at: Context) -> RuleResult<S> {
    for user in state.logged_in_users()? {
        devices::revoke_all(state, at, user, None, Revocation::Operator)?;
        addresses::free_all(state, user)?;
    }
    Ok(Outcome::Done)
}

fn set_nickname<S: State>(state: &mut S, at: Context, user: u64, nickname: &str) -> RuleResult<S> {
    if !name_is_bounded(nickname) {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    let changed = change_number(state, at);
    state.write(&Change::NicknameSet { id: user, nickname, changed })?;
    Ok(Outcome::Done)
}

fn set_view_limit<S: State>(state: &mut S, at: Context, user: u64, limit: u32) -> RuleResult<S> {
    if limit == 0 || limit > VIEW_LIMIT_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    let account = live(state, user)?;
    if account.view_limit != limit {
        let changed = change_number(state, at);
        state.write(&Change::ViewLimitSet { id: user, limit, changed })?;
    }
    Ok(Outcome::Done)
}

fn open_conversation<S: State>(state: &mut S, at: Context, user: u64, other: &str) -> RuleResult<S> {
    let account = live(state, user)?;
    let id = direct_with(state, at, (user, &account.name), other)?;
    let legacy_id = match state.conversation(id)? {
        Some(conversation) => conversation.legacy_id.clone(),
        None => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
    };
    Ok(Outcome::Conversation { id, legacy_id })
}

fn add_join_code<S: State>(state: &mut S, at: Context, hash: &[u8; 32], expires_ms: u64) -> RuleResult<S> {
    state.write(&Change::CodesForgotten { expired_before_ms: at.time_ms.saturating_sub(EXPIRED_CODE_KEPT_MS) })?;
    if state.join_code(hash)?.is_none() {
        state.write(&Change::CodeAdded { hash, expires_ms })?;
    }
    Ok(Outcome::Done)
}

fn consume_join_code<S: State>(state: &mut S, at: Context, hash: &[u8; 32], node: u64) -> RuleResult<S> {
    if state.is_removed(node)? {
        return Err(Rejection::Refused(Refusal::NodeRemoved));
    }
    match state.join_code(hash)? {
        None => Err(Rejection::Refused(Refusal::CodeUnknown)),
        // This also applies to the node that has used the code. Otherwise anyone who finds an old code could
        // impersonate that node.
        Some(code) if code.expires_ms <= at.time_ms => Err(Rejection::Refused(Refusal::CodeExpired)),
        Some(code) => match code.used_by {
            None => {
                state.write(&Change::CodeUsed { hash, node })?;
                Ok(Outcome::Done)
            }
            Some(same) if same == node => Ok(Outcome::Done),
            Some(_) => Err(Rejection::Refused(Refusal::CodeUsed)),
        },
    }
}

fn skip_numbers<S: State>(state: &mut S, gap_id: &[u8; 16]) -> RuleResult<S> {
    if !state.has_skipped(gap_id)? {
        let next = state.next_ids();
        let after = next.message - 1;
        // The length of the gap is random, because the same copy may be restored twice. Numbers issued after the first
        // gap are then lost too.
        let random = u64::from(u32::from_le_bytes([gap_id[0], gap_id[1], gap_id[2], gap_id[3]]));
        let ids = IDS_SKIPPED + random % IDS_SKIPPED;
        let next = NextIds {
            user: next.user + ids,
            conversation: next.conversation + ids,
            message: next.message + CHANGES_SKIPPED + random,
        };
        state.write(&Change::NumbersSkipped { gap_id, after, next })?;
    }
    Ok(Outcome::Done)
}

// ---- shared steps ------------------------------------------------------------------------------------------

/// The number of the next change, or 0 in an entry from before changes were numbered.
fn change_number<S: State>(state: &S, at: Context) -> u64 {
    if at.cluster_version < VERSION_CHANGE_NUMBERS { 0 } else { state.next_ids().message }
}

fn live<S: State>(state: &S, user: u64) -> Result<std::rc::Rc<super::state::User>, Rejection<S::Error>> {
    match state.user(user)? {
        Some(account) if account.live => Ok(account),
        _ => Err(Rejection::Refused(Refusal::NoSuchUser)),
    }
}

fn live_name<S: State>(state: &S, user: u64) -> Result<String, Rejection<S::Error>> {
    Ok(live(state, user)?.name.clone())
}

/// Returns a name for use in a refusal. A text that is too long for a name is itself refused.
fn bounded<E>(name: &str) -> Result<String, Rejection<E>> {
    if name_is_bounded(name) { Ok(name.to_owned()) } else { Err(Rejection::Refused(Refusal::Malformed)) }
}

fn refuse_if_peer_gone<S: State>(state: &S, conversation: u64, user: u64) -> Result<(), Rejection<S::Error>> {
    let Some(conversation) = state.conversation(conversation)? else {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    };
    // A group goes on when somebody leaves, but a direct conversation needs its other side.
    if let [one, two] = conversation.members[..] {
        let other = if one == user { two } else { one };
        match state.user(other)? {
            Some(peer) if peer.live => {}
            Some(peer) => return Err(Rejection::Refused(Refusal::PeerGone { name: peer.name.clone() })),
            None => return Err(Rejection::Refused(Refusal::NoSuchConversation)),
        }
    }
    Ok(())
}

/// The direct conversation with the user called `other`. It is created if there is none.
fn direct_with<S: State>(
    state: &mut S,
    at: Context,
    one: (u64, &str),
    other: &str,
) -> Result<u64, Rejection<S::Error>> {
    let Some(other_id) = state.user_named(other)? else {
        return Err(Rejection::Refused(Refusal::PeerGone { name: bounded(other)? }));
    };
    direct_between(state, at, one, (other_id, other))
}

/// The direct conversation of two people. It is created if there is none.
fn direct_between<S: State>(
    state: &mut S,
    at: Context,
    one: (u64, &str),
    other: (u64, &str),
) -> Result<u64, Rejection<S::Error>> {
    match state.direct(one.0, other.0)? {
        Some(id) => Ok(id),
        None => Ok(create_direct(state, at, one, other)?),
    }
}

/// Creates the direct conversation of two people, or of one person alone, and returns its id.
fn create_direct<S: State>(state: &mut S, at: Context, one: (u64, &str), two: (u64, &str)) -> Result<u64, S::Error> {
    let legacy_id = free_id(&**state, one.1, two.1)?;
    let pair = [one.0.min(two.0), one.0.max(two.0)];
    let members = if pair[0] == pair[1] { &pair[..1] } else { &pair[..] };
    let id = state.next_ids().conversation;
    let changed = change_number(state, at);
    state.write(&Change::ConversationAdded { id, legacy_id: &legacy_id, members, time_ms: at.time_ms, changed })?;
    Ok(id)
}
