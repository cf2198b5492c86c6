//! Passes each command to its rule. For a write it first checks the credential, and deduplicates retries.
//!
//! Every session of every dialect acts as a device of its user. From the entry that logs the device out, all writes of
//! the session are refused, whichever node proposed them and however far that node had applied. A password change, an
//! account deletion, and the owner's own request log devices out.

use wire::replication::command::{AdminRefusal, Command, Outcome, Refusal, Writer};
use wire::replication::op::{Auth, RawOp};
use wire::v2::room::Role;

use crate::dedup::{self, SeqCheck};
use crate::features::accounts::{self, password_digest};
use crate::features::{
    AnyOp, SetBoard, admin, credentials, files, gaps, join_codes, nodes, retention, rooms, sessions,
};
use crate::rule::{Context, Rejection, RuleResult, live, refuse, require};
use crate::state::Lookup;
use crate::state::{Change, Rows, State};

/// Epoch of all devices. A device never restarts its sequence numbers.
const EPOCH: u64 = 1;

/// Applies one command. A refusal is an outcome, too.
///
/// # Errors
/// The error of storage if it failed.
pub(crate) fn apply<S: State>(state: &mut S, at: Context, command: &Command<'_>) -> Result<Outcome, S::Error> {
    into_outcome(match *command {
        Command::Write { auth, op } => write(state, at, auth, op),
        Command::Void => Err(Rejection::Refused(Refusal::Malformed)),
        Command::AddJoinCode { ref hash, expires_ms } => join_codes::add(state, at, hash, expires_ms),
        Command::ConsumeJoinCode { ref hash, node } => join_codes::consume(state, at, hash, node),
        Command::RemoveNode { node, name, by } => nodes::remove(state, at, node, name, by),
        Command::SetNodeKey { node, ref key } => nodes::set_key(state, node, key),
        Command::DevicesSeen { ref devices } => sessions::seen(state, at, devices),
        Command::ExpireDevices { ref devices, unused_ms } => sessions::end_unused(state, at, devices, unused_ms),
        Command::SkipNumbers { ref gap_id } => gaps::skip_numbers(state, gap_id),
        Command::SetCaStage { certificate, stage } => nodes::set_ca_stage(state, certificate, stage),
        Command::LogOutAll => accounts::log_out_all(state, at),
        Command::RevokeAll { keep_passwords } => credentials::revoke_all(state, at, keep_passwords),
        Command::Restored => credentials::restored(state),
        Command::SeedPolicy(ref values) => admin::policy::seed(state, values),
        Command::PurgeRoom { room } => rooms::settings::purge(state, room),
        Command::Expire { conversation, now_ms } => retention::expire(state, at, conversation, now_ms),
        Command::EraseMessages { user, ref messages, is_last } => {
            admin::accounts::erase(state, at, user, messages, is_last)
        }
        Command::SetClusterRecord { id, replaces, value } => nodes::set_cluster_record(state, id, replaces, value),
        Command::FileStored { file, ref holders } => files::mark_stored(state, file, holders),
    })
}

fn into_outcome<E>(result: Result<Outcome, Rejection<E>>) -> Result<Outcome, E> {
    match result {
        Ok(outcome) => Ok(outcome),
        Err(Rejection::Refused(refusal)) => Ok(Outcome::Refused(refusal)),
        Err(Rejection::Failed(error)) => Err(error),
    }
}

fn write<S: State>(state: &mut S, at: Context, auth: Auth, raw: RawOp<'_>) -> RuleResult<S> {
    let at = Context { user: authenticate(state, auth)?, ..at };
    let op = AnyOp::decode(raw).filter(|op| op.authorize(auth));
    match auth {
        Auth::Sequenced { device, seq } => {
            apply_once(state, Context { writer: Writer { device, epoch: EPOCH }, seq, ..at }, op)
        }
        Auth::Device { device } => apply_for_device(state, at, device, op),
        Auth::Password { .. } | Auth::Operator | Auth::Anonymous => apply_op(state, at, op),
    }
}

/// Checks a credential, and returns the id of the live account that it acts for; 0 for none.
fn authenticate<S: State>(state: &S, auth: Auth) -> Result<u64, Rejection<S::Error>> {
    match auth {
        Auth::Sequenced { device, .. } | Auth::Device { device } => match state.device(device)? {
            Some(found) if found.live => Ok(found.user),
            // A legacy client gets no event when its account is deleted, so the refusal has to say so.
            Some(found) if matches!(auth, Auth::Device { .. }) => {
                live(state, found.user).and(Err(Rejection::Refused(Refusal::DeviceGone)))
            }
            Some(_) | None => Err(Rejection::Refused(Refusal::DeviceGone)),
        },
        Auth::Password { user, digest } => match state.password_hash(user)? {
            Some(hash) if password_digest(&hash) == digest => {
                // A suspended account has no devices, so this one check keeps it out of every dialect.
                if live(state, user)?.flags.suspended { refuse(AdminRefusal::Suspended) } else { Ok(user) }
            }
            Some(_) => Err(Rejection::Refused(Refusal::PasswordChanged)),
            None => Err(Rejection::Refused(Refusal::NoSuchUser)),
        },
        Auth::Operator | Auth::Anonymous => Ok(0),
    }
}

/// Applies an op. `None` stands for one that is unknown or not authorized.
fn apply_op<S: State>(state: &mut S, at: Context, op: Option<AnyOp<'_>>) -> RuleResult<S> {
    op.filter(AnyOp::validate).ok_or(Rejection::Refused(Refusal::Malformed))?.apply(state, at)
}

/// Applies an op from a logged-in device.
fn apply_for_device<S: State>(state: &mut S, at: Context, device: u64, op: Option<AnyOp<'_>>) -> RuleResult<S> {
    if at.has_0_3_rules() && state.device(device)?.is_some_and(|found| found.board) {
        require(op.as_ref().is_none_or(|op| is_for_boards(op, at.user, device)), AdminRefusal::IsBoard)?;
    }
    apply_op(state, at, op)
}

/// Whether a board may make a write. Anybody who can reach a board can read its key, so the key has none of the powers of
/// its account. An op that is not listed here is refused.
#[expect(clippy::wildcard_enum_match_arm, reason = "refusing is the safe default for a new op")]
fn is_for_boards(op: &AnyOp<'_>, user: u64, device: u64) -> bool {
    match op {
        AnyOp::SendMessage(_)
        | AnyOp::OpenConversation(_)
        | AnyOp::AdvanceReceipts(_)
        | AnyOp::RaiseAlarmWithKey(_)
        | AnyOp::Void(_) => true,
        // A drill would look like an alarm that need not be taken seriously.
        AnyOp::RaiseAlarm(alarm) => !alarm.is_drill,
        // Without a conversation it only uses up a sequence number.
        AnyOp::ClearView(clear) => clear.conversation == 0,
        AnyOp::SetRole(set) => set.role == Role::Member && !set.demote && set.users.iter().all(|&id| id == user),
        AnyOp::RevokeDevice(revoke) => revoke.device == device,
        // The retry of a declaration under a new number.
        AnyOp::SetBoard(board) => *board == SetBoard::Declare,
        _ => false,
    }
}

/// Applies an op if `at.seq` is the next sequence number of the device `at.writer`, and answers a retry.
fn apply_once<S: State>(state: &mut S, at: Context, op: Option<AnyOp<'_>>) -> RuleResult<S> {
    let Context { writer, seq, .. } = at;
    let position = dedup::begin(state.position(writer.device)?, writer);
    match dedup::classify(position, EPOCH, Some(seq), state.outcomes_kept()) {
        SeqCheck::Apply => {}
        SeqCheck::Repeat => return repeat(state, at, op),
        SeqCheck::Forgotten => return Err(Rejection::Refused(Refusal::AlreadyApplied)),
        SeqCheck::Gap | SeqCheck::Stale => return Err(Rejection::Refused(Refusal::DeviceSequenceGap)),
    }
    // A refusal consumes the number too, so that the next write need not wait for one that can never be applied.
    let outcome = into_outcome(apply_for_device(state, at, writer.device, op))?;
    let kept = postcard::to_vec(std::slice::from_ref(&outcome)).expect("outcomes always encode");
    state.write(&Change::WriterMoved { writer, last_seq: seq, kept: &kept, kept_first: seq, kept_count: 1 })?;
    Ok(outcome)
}

/// Answers a write with a sequence number that the device has already used.
fn repeat<S: State>(state: &S, at: Context, op: Option<AnyOp<'_>>) -> RuleResult<S> {
    let kept = dedup::kept_outcome(state, &mut None, at.writer.device, at.seq)?;
    // A refusal acknowledges nothing, so it may answer any write.
    if !matches!(kept, Outcome::Refused(_))
        && let Some(op) = op
        && !op.is_retry_of(&**state, at.user, &kept)?
    {
        return Err(Rejection::Refused(Refusal::NumberTaken));
    }
    Ok(kept)
}
