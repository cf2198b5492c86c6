//! Passes each command to its rule, and authorizes the commands that wrap a user's write.
//!
//! Every session of every dialect acts as a device of its user. From the entry that logs the device out, all writes of
//! the session are refused, whichever node proposed them and however far that node had applied. A password change, an
//! account deletion, and the owner's own request log devices out.
//!
//! A password is checked before anything is proposed. So a write that a password allows names the hash that was used
//! for the check. The write is refused if the account has another hash by now.

use wire::replication::command::{Command, Outcome, Refusal, VERSION_RETRY_CHECK, Writer};

use crate::dedup::{self, SeqCheck};
use crate::features::accounts::{self, password_digest};
use crate::features::{
    addresses, conversations, devices, gaps, join_codes, messages, names, nodes, receipts, sessions,
};
use crate::retries::is_different_write;
use crate::rule::{Context, Rejection, RuleResult, live};
use crate::state::{Change, Rows, State};

/// Epoch of all devices. A device never restarts its sequence numbers.
const EPOCH: u64 = 1;

/// Applies one command. A refusal is an outcome, too.
///
/// # Errors
/// The error of storage if it failed.
pub(crate) fn apply<S: State>(state: &mut S, at: Context, command: &Command<'_>) -> Result<Outcome, S::Error> {
    let done = match *command {
        Command::Signup { username, nickname, password_hash } => {
            accounts::signup(state, at, username, nickname, password_hash)
        }
        Command::DeleteAccount { user } => accounts::delete_account(state, at, user),
        Command::SetViewLimit { user, limit } => accounts::set_view_limit(state, at, user, limit),
        Command::OpenConversation { user, other } => conversations::open_conversation(state, at, user, other),
        Command::Send { user, chat, text } => messages::send(state, at, user, chat, text),
        Command::DeleteMessages { user, chat, ref numbers } => messages::delete(state, at, user, chat, numbers),
        Command::MarkRead { user, conversation, upto } => receipts::mark_read(state, at, user, conversation, upto),
        Command::AddJoinCode { ref hash, expires_ms } => join_codes::add(state, at, hash, expires_ms),
        Command::ConsumeJoinCode { ref hash, node } => join_codes::consume(state, at, hash, node),
        Command::RemoveNode { node, name, by } => nodes::remove(state, at, node, name, by),
        Command::ByDevice { device, seq, command } => write_by(state, at, device, seq, command),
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
        Command::LogOutAll => accounts::log_out_all(state, at),
        Command::RevokeDevice { user, device } => devices::revoke(state, at, user, device),
        Command::SetPassword { user, password_hash, keep_device } => {
            accounts::set_password(state, at, user, password_hash, keep_device)
        }
        Command::SetNickname { user, nickname } => accounts::set_nickname(state, at, user, nickname),
        Command::Mark { user, ref marks } => receipts::mark(state, at, user, marks),
        Command::ClearView { user, conversation, upto } => receipts::clear_view(state, at, user, conversation, upto),
        Command::BindAddress { user, ref address, for_ms } => addresses::bind(state, at, user, address, for_ms),
        Command::Register { username, nickname, password_hash, keys, nickname_search } => {
            names::register(state, at, (username, nickname, password_hash), keys, nickname_search)
        }
        Command::SetNicknameKeyed { user, nickname, search } => names::set_nickname(state, at, user, nickname, search),
        Command::SendToAccount { user, to, text } => messages::send_to_account(state, at, user, to, text),
        Command::SkipNumbers { ref gap_id } => gaps::skip_numbers(state, gap_id),
        Command::AsDevice { device, command } => write_as(state, at, device, command),
        Command::WithPassword { user, ref password, command } => write_with(state, at, (user, password), command),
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

/// Applies an idempotent write, which carries the device's own sequence number.
fn write_by<S: State>(state: &mut S, at: Context, device: u64, seq: u64, command: &[u8]) -> RuleResult<S> {
    let owner = match state.device(device)? {
        Some(found) if found.live => found.user,
        _ => return Err(Rejection::Refused(Refusal::DeviceGone)),
    };
    let writer = Writer { device, epoch: EPOCH };
    let position = dedup::begin(state.position(device)?, writer);
    match dedup::classify(position, EPOCH, Some(seq), state.outcomes_kept()) {
        SeqCheck::Apply => {}
        SeqCheck::Repeat => return repeat(state, at, device, seq, command),
        SeqCheck::Forgotten => return Err(Rejection::Refused(Refusal::AlreadyApplied)),
        SeqCheck::Gap | SeqCheck::Stale => return Err(Rejection::Refused(Refusal::DeviceSequenceGap)),
    }
    let outcome = match postcard::take_from_bytes::<Command<'_>>(command) {
        // A command above the entry's cluster version is refused, because older builds cannot read it.
        Ok((inner, [])) if writes_for(&inner) == Some(owner) && inner.cluster_version() <= at.cluster_version => {
            apply(state, Context { writer, seq, ..at }, &inner)?
        }
        // This includes [`Command::Void`]. The number is used up, so that the next write need not wait for one that can
        // never be applied.
        _ => Outcome::Refused(Refusal::Malformed),
    };
    let kept = postcard::to_allocvec(std::slice::from_ref(&outcome)).expect("outcomes always encode");
    state.write(&Change::WriterMoved { writer, last_seq: seq, kept: &kept, kept_first: seq, kept_count: 1 })?;
    Ok(outcome)
}

/// Answers a retry: a write with a sequence number that the device has already used.
fn repeat<S: State>(state: &S, at: Context, device: u64, seq: u64, command: &[u8]) -> RuleResult<S> {
    let kept = dedup::kept_outcome(state, &mut None, device, seq)?;
    if at.cluster_version >= VERSION_RETRY_CHECK
        && let Ok(command) = postcard::from_bytes::<Command<'_>>(command)
        && command.cluster_version() <= at.cluster_version
        && is_different_write(&**state, &command, &kept)?
    {
        return Err(Rejection::Refused(Refusal::NumberTaken));
    }
    Ok(kept)
}

/// The user for whom a command writes, or `None` if the command is not allowed as an idempotent device write.
fn writes_for(command: &Command<'_>) -> Option<u64> {
    match *command {
        Command::Send { user, .. }
        | Command::SendTo { user, .. }
        | Command::DeleteMessages { user, .. }
        | Command::ClearView { user, .. }
        | Command::SetNickname { user, .. }
        | Command::SetNicknameKeyed { user, .. }
        | Command::SendToAccount { user, .. }
        | Command::SetViewLimit { user, .. } => Some(user),
        _ => None,
    }
}

/// Applies a write of a session that uses no sequence numbers.
fn write_as<S: State>(state: &mut S, at: Context, device: u64, command: &[u8]) -> RuleResult<S> {
    let Some(known) = state.device(device)? else { return Err(Rejection::Refused(Refusal::DeviceGone)) };
    if !known.live {
        // If the account is gone too, that is the more useful reason.
        live(state, known.user)?;
        return Err(Rejection::Refused(Refusal::DeviceGone));
    }
    apply_inner(state, at, known.user, command)
}

/// Applies a write that a password allows. `checked` is the digest of the hash that was used for the check.
fn write_with<S: State>(
    state: &mut S,
    at: Context,
    (user, checked): (u64, &[u8; 32]),
    command: &[u8],
) -> RuleResult<S> {
    match state.password_hash(user)? {
        None => Err(Rejection::Refused(Refusal::NoSuchUser)),
        Some(hash) if password_digest(&hash) != *checked => Err(Rejection::Refused(Refusal::PasswordChanged)),
        Some(_) => apply_inner(state, at, user, command),
    }
}

fn apply_inner<S: State>(state: &mut S, at: Context, user: u64, command: &[u8]) -> RuleResult<S> {
    match postcard::take_from_bytes::<Command<'_>>(command) {
        // A command above the entry's cluster version is refused, because older builds cannot read it.
        Ok((inner, [])) if inner.user() == Some(user) && inner.cluster_version() <= at.cluster_version => {
            Ok(apply(state, at, &inner)?)
        }
        _ => Err(Rejection::Refused(Refusal::Malformed)),
    }
}
