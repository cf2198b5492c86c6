//! Node removal, node keys, CA rotation, and cluster records.

use wire::limits::{CA_CERTIFICATE_BYTES_MAX, CLUSTER_RECORD_BYTES_MAX, SERVER_NAME_BYTES_MAX};
use wire::replication::command::{CaStage, Outcome, Refusal};

use crate::rule::{Context, Rejection, RuleResult};
use crate::state::{Change, Rows, State};

pub(crate) fn remove<S: State>(state: &mut S, at: Context, node: u64, name: &str, by: &str) -> RuleResult<S> {
    if name.len() > SERVER_NAME_BYTES_MAX || by.len() > SERVER_NAME_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    if !state.is_removed(node)? {
        state.write(&Change::NodeRemoved { node, name, by, time_ms: at.time_ms })?;
    }
    Ok(Outcome::Done)
}

pub(crate) fn set_key<S: State>(state: &mut S, node: u64, key: &[u8; 32]) -> RuleResult<S> {
    if state.is_removed(node)? {
        return Err(Rejection::Refused(Refusal::NodeRemoved));
    }
    match state.node_key(node)? {
        None => state.write(&Change::NodeKeySet { node, key })?,
        Some(known) if known == *key => {}
        Some(_) => return Err(Rejection::Refused(Refusal::OtherKey)),
    }
    Ok(Outcome::Done)
}

pub(crate) fn set_ca_stage<S: State>(state: &mut S, certificate: &[u8], stage: CaStage) -> RuleResult<S> {
    if certificate.is_empty() || certificate.len() > CA_CERTIFICATE_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    let known = state.known_cas()?;
    let reached = known.iter().find(|known| known.certificate == certificate).map(|known| known.stage);
    if reached == Some(stage) {
        return Ok(Outcome::Done);
    }
    let is_next_stage = match stage {
        // The first CA is stored only when a rotation starts.
        CaStage::Sole => reached == Some(CaStage::Adopted) || known.is_empty(),
        CaStage::Adopted => reached == Some(CaStage::Offered),
        CaStage::Offered => {
            reached.is_none() && !known.is_empty() && known.iter().all(|known| known.stage != CaStage::Adopted)
        }
    };
    if !is_next_stage {
        return Err(Rejection::Refused(Refusal::CaStageConflict));
    }
    if stage == CaStage::Sole && !known.is_empty() {
        // Some join codes may carry the pin of the old CA. Anyone with its key could impersonate a server to the nodes
        // that join with such codes, and then use the codes.
        state.write(&Change::JoinCodesCleared)?;
        // The thief of a disk may also have added keys for invented node ids.
        state.write(&Change::OrphanKeysDropped)?;
    }
    state.write(&Change::CaSet { certificate, stage })?;
    Ok(Outcome::Done)
}

pub(crate) fn set_cluster_record<S: State>(state: &mut S, id: u8, replaces: u64, value: &[u8]) -> RuleResult<S> {
    if value.len() > CLUSTER_RECORD_BYTES_MAX {
        return Err(Rejection::Refused(Refusal::Malformed));
    }
    if state.cluster_record_revision(id)? != replaces {
        return Err(Rejection::Refused(Refusal::Superseded));
    }
    state.write(&Change::ClusterRecordSet { id, revision: replaces + 1, value })?;
    Ok(Outcome::Done)
}
