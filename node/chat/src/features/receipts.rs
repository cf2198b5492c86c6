//! Delivery and read receipts, and cleared views.

use wire::limits::ITEMS_PER_REQUEST_MAX;
use wire::replication::command::{Outcome, ReceiptUpdate, Refusal, VERSION_CHANGE_NUMBERS};

use crate::rule::{Context, Rejection, RuleResult, change_number, live};
use crate::state::{Change, Lookup, MemberReceipts, Rows, State};

/// Advances both receipts. Legacy clients know only read receipts, and a read message was also delivered.
pub(crate) fn mark_read<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    conversation: u64,
    upto: u64,
) -> RuleResult<S> {
    live(state, user)?;
    if !is_member(state, user, conversation)? {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    }
    if at.cluster_version >= VERSION_CHANGE_NUMBERS {
        advance(state, at, user, ReceiptUpdate { conversation, delivered: upto, read: upto })?;
        return Ok(Outcome::Done);
    }
    let upto = upto.min(state.last_number(conversation)?);
    if upto > state.member_receipts(conversation, user)?.read {
        state.write(&Change::ReadReceiptAdvanced { conversation, user, upto })?;
    }
    Ok(Outcome::Done)
}

pub(crate) fn mark<S: State>(state: &mut S, at: Context, user: u64, receipts: &[ReceiptUpdate]) -> RuleResult<S> {
    if receipts.len() > ITEMS_PER_REQUEST_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    live(state, user)?;
    for &receipts in receipts {
        if is_member(state, user, receipts.conversation)? {
            advance(state, at, user, receipts)?;
        }
    }
    Ok(Outcome::Done)
}

pub(crate) fn clear_view<S: State>(
    state: &mut S,
    at: Context,
    user: u64,
    conversation: u64,
    upto: u64,
) -> RuleResult<S> {
    live(state, user)?;
    if !is_member(state, user, conversation)? {
        return Err(Rejection::Refused(Refusal::NoSuchConversation));
    }
    let upto = upto.min(state.last_number(conversation)?);
    if upto > state.member_receipts(conversation, user)?.cleared {
        // These are two changes with a number each. All members see the receipt, but only its owner sees the view.
        advance(state, at, user, ReceiptUpdate { conversation, delivered: upto, read: upto })?;
        let changed = change_number(state, at);
        state.write(&Change::ViewCleared { conversation, user, upto, changed })?;
    }
    Ok(Outcome::Done)
}

/// Advances a member's receipts. They never decrease, and never exceed the last message.
fn advance<S: State>(state: &mut S, at: Context, user: u64, receipts: ReceiptUpdate) -> Result<(), S::Error> {
    let ReceiptUpdate { conversation, delivered, read } = receipts;
    let last = state.last_number(conversation)?;
    let was = state.member_receipts(conversation, user)?;
    let read = read.min(last).max(was.read);
    let delivered = delivered.min(last).max(was.delivered).max(read);
    if (MemberReceipts { delivered, read, ..was }) != was {
        let changed = change_number(state, at);
        state.write(&Change::ReceiptsAdvanced { conversation, user, delivered, read, changed })?;
    }
    Ok(())
}

fn is_member<S: State>(state: &S, user: u64, conversation: u64) -> Result<bool, S::Error> {
    Ok(state.conversation(conversation)?.is_some_and(|found| found.members.contains(&user)))
}
