//! Nodes, their keys, and the authority that certifies them.

use wire::limits::{AUTHORITY_BYTES_MAX, SERVER_NAME_BYTES_MAX};
use wire::replication::command::{AuthorityStage, Outcome, RULE_LEVEL_EVICTION, Refusal};

use super::{Context, No, Ruling};
use crate::chat::state::{Change, Rows, State};

pub(super) fn remove<S: State>(state: &mut S, at: Context, node: u64, name: &str, by: &str) -> Ruling<S> {
    if name.len() > SERVER_NAME_BYTES_MAX || by.len() > SERVER_NAME_BYTES_MAX {
        return Err(No::Refused(Refusal::Malformed));
    }
    if !state.is_removed(node)? {
        state.write(&Change::NodeRemoved { node, name, by, time_ms: at.time_ms })?;
    }
    Ok(Outcome::Done)
}

pub(super) fn set_key<S: State>(state: &mut S, node: u64, key: &[u8; 32]) -> Ruling<S> {
    if state.is_removed(node)? {
        return Err(No::Refused(Refusal::NodeRemoved));
    }
    match state.node_key(node)? {
        None => state.write(&Change::NodeKeySet { node, key })?,
        Some(known) if known == *key => {}
        Some(_) => return Err(No::Refused(Refusal::OtherKey)),
    }
    Ok(Outcome::Done)
}

pub(super) fn set_authority<S: State>(
    state: &mut S,
    at: Context,
    certificate: &[u8],
    stage: AuthorityStage,
) -> Ruling<S> {
    if certificate.is_empty() || certificate.len() > AUTHORITY_BYTES_MAX {
        return Err(No::Refused(Refusal::Malformed));
    }
    let known = state.authorities()?;
    let reached = known.iter().find(|known| known.certificate == certificate).map(|known| known.stage);
    if reached == Some(stage) {
        return Ok(Outcome::Done);
    }
    let is_its_turn = match stage {
        // The first authority is stored only when another is about to replace it.
        AuthorityStage::Sole => reached == Some(AuthorityStage::Adopted) || known.is_empty(),
        AuthorityStage::Adopted => reached == Some(AuthorityStage::Offered),
        AuthorityStage::Offered => {
            reached.is_none() && !known.is_empty() && known.iter().all(|known| known.stage != AuthorityStage::Adopted)
        }
    };
    if !is_its_turn {
        return Err(No::Refused(Refusal::OutOfTurn));
    }
    if stage == AuthorityStage::Sole && !known.is_empty() {
        // Some codes may carry the pin of the old authority. Whoever has its key could pose as a server to newcomers
        // with such codes, and then use the codes.
        if at.rule_level >= RULE_LEVEL_EVICTION {
            // The thief of a disk may also have added codes that never expire, and keys for invented node ids.
            state.write(&Change::JoinCodesCleared)?;
            state.write(&Change::OrphanKeysDropped)?;
        } else {
            state.write(&Change::CodesForgotten { expired_before_ms: u64::MAX })?;
        }
    }
    state.write(&Change::AuthoritySet { certificate, stage })?;
    Ok(Outcome::Done)
}
