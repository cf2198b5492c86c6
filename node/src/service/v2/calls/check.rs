//! The checks that a signal passes before it is delivered.

use node_consensus::raft::io::read::Freshness;
use node_storage::query::calls::{CallRefusal, CallScope, device_alias};
use node_storage::query::{QueryError, StateReader};
use wire::limits::{CALL_PARTICIPANTS_MAX, SIGNAL_DATA_BYTES_MAX};
use wire::replication::command::{AdminRefusal, Refusal};
use wire::session::server::Identity;
use wire::v2::Code;
use wire::v2::call::{OwnedSignal, Signal, SignalKind};

use crate::service::backend::{Backend, Cluster};
use crate::service::v2::rejection::Rejection;

/// A signal that may be delivered.
#[derive(Debug)]
pub(in crate::service::v2) struct Authorized {
    /// The signal as its receivers get it.
    pub(in crate::service::v2) signal: OwnedSignal,
    /// Ids of the participants with whom the sender must have no connection.
    pub(in crate::service::v2) excluded: Vec<u64>,
}

/// Runs the checks that need no query: the bounds and the rate limits.
///
/// # Errors
/// [`Rejection`] when one of them fails.
pub(in crate::service::v2) fn admit<C: Cluster>(
    backend: &Backend<C>,
    user: u64,
    signal: &Signal<'_>,
) -> Result<(), Rejection> {
    backend.rate_limits.signal(user, signal.data.len())?;
    let kind = validate(signal).map_err(|text| Rejection::new(Code::Malformed, text))?;
    if !kind.has_data() {
        backend.rate_limits.signal_to_all(user, signal.conversation)?;
    }
    if kind == SignalKind::Ring && !backend.rate_limits.allow_ring(user, signal.conversation, signal.call) {
        return Err(Rejection::new(Code::LimitReached, "you have called several times just now: wait for a minute"));
    }
    Ok(())
}

fn validate(signal: &Signal<'_>) -> Result<SignalKind, &'static str> {
    let kind = SignalKind::from_number(signal.kind).ok_or("unknown kind of signal")?;
    if signal.from_endpoint == 0 {
        return Err("a signal needs `from_endpoint`");
    }
    if signal.data.len() > SIGNAL_DATA_BYTES_MAX {
        return Err("the data of this signal is too long");
    }
    if !kind.has_data() && !signal.data.is_empty() {
        return Err("only an offer or an answer has `data`");
    }
    if signal.participants.len() > CALL_PARTICIPANTS_MAX {
        return Err("this signal lists too many participants");
    }
    Ok(kind)
}

/// Checks that `who` may send a signal in its conversation.
///
/// # Errors
/// [`Rejection`] when the policy, the user's role or a block forbids it, or when the state cannot be read.
pub(in crate::service::v2) async fn authorize<C: Cluster>(
    backend: &Backend<C>,
    who: Identity,
    signal: OwnedSignal,
) -> Result<Authorized, Rejection> {
    let queries = backend.queries.for_account(who.user);
    let first_attempt = signal.clone();
    let decided = queries.without_commit_wait().run(move |reader| decide(reader, who, first_attempt, false)).await?;
    if decided.as_ref().is_ok_and(|authorized| authorized.excluded.is_empty()) {
        return decided;
    }
    // This node may lack the entry that has created the conversation or the device. A refusal or an exclusion ends a call,
    // so it is worth the barrier.
    let stale = backend.cluster.barrier().await == Freshness::Stale;
    queries.run(move |reader| decide(reader, who, signal, stale)).await?
}

fn decide(
    reader: &StateReader,
    who: Identity,
    mut signal: OwnedSignal,
    stale: bool,
) -> Result<Result<Authorized, Rejection>, QueryError> {
    let scope = match reader.call_scope(who.user, signal.conversation)? {
        Ok(scope) => scope,
        Err(refusal) => return Ok(Err(rejection_of(&refusal, stale))),
    };
    match (scope, SignalKind::from_number(signal.kind)) {
        (CallScope::Direct(other), _) => signal.receiver = other,
        (CallScope::Room, Some(SignalKind::Present | SignalKind::End)) => signal.receiver = 0,
        (CallScope::Room, Some(SignalKind::Offer | SignalKind::Answer)) => {
            // A receiver who is no member passes this check, but has no endpoint in the call, and so gets nothing.
            if reader.is_excluded_from_call(who.user, signal.conversation, signal.receiver)? {
                return Ok(Err(Rejection::new(Code::NotAllowed, "you cannot be connected with this person")));
            }
        }
        (CallScope::Room, Some(SignalKind::Ring | SignalKind::Accept) | None) => {
            return Ok(Err(Rejection::new(Code::NotAllowed, "a call in a room does not ring")));
        }
    }

    let mut excluded = Vec::new();
    for participant in std::mem::take(&mut signal.participants) {
        if reader.is_logged_out(participant.user, participant.device, stale)?
            || reader.is_excluded_from_call(who.user, signal.conversation, participant.user)?
        {
            excluded.push(participant.user);
        }
    }
    signal.sender = who.user;
    signal.device = device_alias(who.device);
    Ok(Ok(Authorized { signal, excluded }))
}

fn rejection_of(refusal: &CallRefusal, stale: bool) -> Rejection {
    match refusal {
        CallRefusal::TurnedOff => Rejection::new(Code::NotAllowed, "an administrator has turned calls off"),
        CallRefusal::Bot => Rejection::new(Code::NotAllowed, "a bot cannot call"),
        CallRefusal::NobodyElse => Rejection::new(Code::NotAllowed, "you cannot call yourself"),
        CallRefusal::AsMessage(Refusal::NoSuchConversation) => Rejection::no_such_conversation(stale),
        CallRefusal::AsMessage(Refusal::Admin(AdminRefusal::BlockedBy(name))) => {
            Rejection::new(Code::NotAllowed, format!("{name} does not accept your calls"))
        }
        CallRefusal::AsMessage(refusal) => Rejection::from(refusal),
    }
}
