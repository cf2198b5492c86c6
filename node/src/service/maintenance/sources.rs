//! The leader suspends people who have left the directory, and ends old logins at the provider (ADR 67).

use std::time::Duration;

use chat_state::features::External;
use chat_state::op::EncodedOp;
use chat_state::sign_in::external;
use node_base::program::NODE;
use node_base::tunables::test_switch;
use node_consensus::raft::election::leader::Leadership;
use sign_in::ldap::{Directory, KEYS_MAX, Key};
use sign_in::oidc::Provider;
use tower::BoxError;
use wire::limits::DEVICES_PER_COMMAND_MAX;
use wire::replication::op::Auth;
use wire::v2::request::Method;

use crate::service::auth::sources::{Source, Sources};
use crate::service::backend::{Backend, Cluster};

const INTERVAL: Duration = Duration::from_mins(15);

/// Passes in a row in which the provider must have answered, which take an hour. Otherwise nobody could log in again.
const ANSWERS_MIN: u32 = 5;

/// One pass suspends at most so many accounts, or a tenth of them, unless an operator confirms it.
const SUSPENSIONS_MAX: usize = 5;

pub(in crate::service) async fn follow_sources<C: Cluster>(backend: Backend<C>, leadership: Leadership) {
    let interval =
        test_switch("SOURCES_INTERVAL_MS").and_then(|ms| ms.parse().ok()).map_or(INTERVAL, Duration::from_millis);
    let (Some(sources), mut answers) = (backend.cluster.sources(), 0) else { return };
    loop {
        tokio::time::sleep(interval).await;
        let leads = leadership.leader() == Some(leadership.node());
        if leads && sources.records.read::<Directory>().value.is_some() {
            let failure = match sync_directory(&backend, sources, &[]).await {
                Ok((names, false)) => Some(format!(
                    "it lacks {} of the accounts, which is suspicious. Run `{NODE} sign-in ldap sync`",
                    names.len()
                )),
                other => other.err().map(|error| error.to_string()),
            };
            let failure = failure.map(|reason| format!("the accounts do not follow the directory: {reason}"));
            sources.note_failure(Source::Directory, failure);
        }
        answers = if leads && expire_logins(&backend, sources, answers + 1 >= ANSWERS_MIN).await.is_ok() {
            answers + 1
        } else {
            0
        };
    }
}

/// Looks up every linked account. Returns the names of those who have left, and whether they were suspended. Many are
/// suspended only if they are `confirmed`.
pub(in crate::service) async fn sync_directory<C: Cluster>(
    backend: &Backend<C>,
    sources: &Sources,
    confirmed: &[String],
) -> Result<(Vec<String>, bool), BoxError> {
    sources.records.barrier().await?;
    let revision = sources.revision();
    let client = sources.ldap(sources.settings()?);
    let mut listed = Vec::new();
    let accounts = backend.queries.run(|reader| reader.linked(Method::Directory)).await?;
    // A full listing would hit the directory's size limit.
    for batch in accounts.chunks(KEYS_MAX) {
        let keys = batch.iter().map(|account| Key::Subject(external(&account.hash).unwrap_or_default().1)).collect();
        listed.extend(client.find(keys).await?.iter().map(Option::is_some));
    }
    if sources.revision() != revision {
        return Err("its settings have changed meanwhile".into());
    }
    let changes =
        Vec::from_iter(accounts.iter().zip(listed).filter(|(account, is_listed)| account.flags.follows(*is_listed)));
    let left =
        Vec::from_iter(changes.iter().filter(|(_, is_listed)| !is_listed).map(|(account, _)| account.name.clone()));
    let active = accounts.iter().filter(|account| !account.flags.suspended).count();
    let is_plausible = left == confirmed || (left.len() < active && left.len() <= SUSPENSIONS_MAX.max(active / 10));
    for (account, is_listed) in changes {
        if is_listed || is_plausible {
            backend.write(Auth::Operator, &EncodedOp::new(&External::Listed(&account.hash, is_listed))).await?;
        }
    }
    Ok((left, is_plausible))
}

/// Checks that the provider answers, and then, if that `is_due`, logs out the devices whose login is too old.
async fn expire_logins<C: Cluster>(backend: &Backend<C>, sources: &Sources, is_due: bool) -> Result<(), BoxError> {
    let client = sources.oidc(sources.settings::<Provider>()?);
    let lifetime_ms = client.provider.lifetime_ms().ok_or("logins do not expire")?;
    client.check(&sources.redirect_uris()[0]).await?;
    let Some(now_ms) = backend.cluster.earliest_ms().await.filter(|_| is_due) else { return Ok(()) };
    let before_ms = now_ms.saturating_sub(lifetime_ms);
    for devices in backend
        .queries
        .run(move |reader| reader.provider_logins_before(before_ms))
        .await?
        .chunks(DEVICES_PER_COMMAND_MAX)
    {
        backend.write(Auth::Operator, &EncodedOp::new(&External::Expire(devices.to_vec(), before_ms))).await?;
    }
    Ok(())
}
