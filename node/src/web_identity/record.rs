//! The replicated record with the web CA and the members' URLs.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wire::replication::decode;

use crate::host::url_host;
use crate::trust::ca::{Ca, CaError};
use crate::trust::fingerprint::Pin;
use crate::trust::web_ca::{WebCa, WebKeys};

/// Value of [`SetWeb`](wire::replication::command::Command::SetWeb). Another format needs another cluster version.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) ca: Option<SealedCa>,
    /// `--web-url` by node id. It is replicated because a page from a dead node must be accepted by the others.
    pub(super) urls: BTreeMap<u64, String>,
}

impl Record {
    /// Decodes a record. Any member may have written it, so what is malformed counts as absent.
    pub(super) fn decode(bytes: &[u8]) -> Record {
        let mut record: Record = decode(bytes).unwrap_or_default();
        record.urls.retain(|_, url| url_host(url).is_some());
        record
    }
}

/// A web CA whose keys are encrypted with the key of a cluster CA. So exactly the voters can read them, and logs,
/// snapshots and backups hold no usable key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SealedCa {
    pub(super) public: WebCa,
    /// Pin of that cluster CA.
    sealed_by: [u8; 16],
    keys: Vec<u8>,
}

impl SealedCa {
    pub(super) fn new((public, keys): (WebCa, WebKeys), (pin, cluster_ca): &(Pin, Ca)) -> Result<SealedCa, CaError> {
        Ok(SealedCa { public, sealed_by: pin.0, keys: cluster_ca.seal(&keys.encode())? })
    }

    pub(super) fn sealed_by(&self) -> Pin {
        Pin(self.sealed_by)
    }

    /// Decrypts the keys; `None` with another CA than [`SealedCa::sealed_by`].
    pub(super) fn open(&self, cluster_ca: &Ca) -> Option<WebKeys> {
        decode(&cluster_ca.open(&self.keys)?).ok()
    }
}
