//! `/node.json`: public facts about this node, which a browser fetches from all nodes before it dials one.

use std::sync::Arc;

use axum::routing::get;
use axum::{Extension, Router};
use http::HeaderMap;
use http::header::{ACCESS_CONTROL_ALLOW_ORIGIN, CONTENT_TYPE, ORIGIN};
use node_consensus::raft::election::leader::Leadership;
use node_consensus::trust::web_ca::validity_ms;
use serde_json::json;
use tokio::sync::watch;

use super::client::{Client, host};
use crate::connection::bridge::Security;
use crate::service::NodeNames;
use crate::web_identity::Site;

/// Serves `/node.json`, whose keys are listed in docs/wire.md.
pub(super) fn routes(site: watch::Receiver<Arc<Site>>, leadership: Leadership, names: NodeNames) -> Router {
    let describe = move |Extension(client): Extension<Client>, request: HeaderMap| {
        let site = site.borrow().clone();
        let certificate =
            site.certificate_for(host(&request)).filter(|_| client.secure == Security::Tls && !client.is_forwarded());
        let facts = json!({
            "cluster": names.cluster,
            "name": names.node,
            "leader": leadership.leader_for_clients().is_some(),
            "urls": site.urls,
            "expires_ms": certificate.and_then(|it| validity_ms(it.cert.first()?)).map(|valid| valid.end),
        });
        // The guard has rejected every origin that is not the cluster's own.
        let cors = request.get(ORIGIN).map(|origin| [(ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone())]);
        std::future::ready(([(CONTENT_TYPE, "application/json")], cors, facts.to_string()))
    };
    Router::new().route("/node.json", get(describe))
}
