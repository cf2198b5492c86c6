//! The cluster records for browsers.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cluster_records::{Record, RecordId};
use crate::trust::web_ca::{WebCa, WebKeys};

impl Record for WebCa {
    const ID: RecordId = RecordId::WebCa;
    type Secret = WebKeys;
}

/// `--web-url` by node id. It is replicated because a page from a dead node must be accepted by the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Urls(pub(super) BTreeMap<u64, String>);

impl Record for Urls {
    const ID: RecordId = RecordId::WebUrls;
    type Secret = ();
}
