//! Background work of the leader for accounts that log in through an external source (ADR 67).
//!
//! The leader suspends the accounts of people who have left the LDAP directory or are disabled there, lifts the suspension if
//! they return, and passes on their new names. It also logs out devices whose login at the OpenID Connect provider has expired.

use std::time::Duration;

use chat_state::features::External;
use chat_state::op::EncodedOp;
use node_base::program::NODE;
use node_base::tunables::test_switch;
use node_consensus::raft::election::leader::Leadership;
use node_consensus::raft::io::propose::ProposeError;
use node_storage::query::QueryError;
use node_storage::query::sign_in::Linked;
use sign_in::Identity;
use sign_in::ldap::{self, KEYS_MAX, Key};
use wire::limits::DEVICES_PER_COMMAND_MAX;
use wire::replication::op::Auth;
use wire::v2::request::Method;

use crate::cluster_records::RecordError;
use crate::service::auth::source_names;
use crate::service::auth::sources::{Source, SourceError, Sources};
use crate::service::backend::{Backend, Cluster};

/// Time between two rounds in which the leader checks the directory and the provider.
const INTERVAL: Duration = Duration::from_mins(15);

/// Logins expire only after the provider has answered in this many consecutive rounds, which takes an hour. People who
/// were logged out during an outage of the provider could not log in again.
const HEALTHY_ROUNDS_MIN: u32 = 5;

/// One sync with the directory may suspend this many accounts, or a tenth of the active ones if that is more, without an
/// operator's confirmation. More departures at once suggest a wrong filter or a damaged directory.
const SUSPENSIONS_MAX: usize = 5;

/// Reasons why the accounts could not be brought up to date with the directory or the provider.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SyncError {
    #[error(transparent)]
    Records(#[from] RecordError),
    #[error(transparent)]
    Source(#[from] SourceError),
    #[error("the directory's settings have changed during the sync")]
    SettingsChanged,
    #[error("the servers have no majority, or are unsure of the date: see `{NODE} status`")]
    NoTime,
    #[error(transparent)]
    Query(#[from] QueryError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

/// The result of [`sync_directory`].
pub(in crate::service) enum SyncOutcome {
    /// The accounts match the directory. `suspended` has the user names of the accounts that this sync has suspended.
    Done { suspended: Vec<String> },
    /// Nobody was suspended, because suspiciously many people are missing from the directory. `missing` has their user names.
    NeedsConfirmation { missing: Vec<String> },
}

/// Checks the directory and the provider every [`INTERVAL`] while this node is the leader.
pub(in crate::service) async fn follow_sources<C: Cluster>(backend: Backend<C>, leadership: Leadership) {
    let interval =
        test_switch("SOURCES_INTERVAL_MS").and_then(|ms| ms.parse().ok()).map_or(INTERVAL, Duration::from_millis);
    let Some(sources) = backend.cluster.sources() else { return };

    let mut healthy_rounds = 0;
    loop {
        tokio::time::sleep(interval).await;
        if leadership.leader() != Some(leadership.node()) {
            healthy_rounds = 0;
            continue;
        }

        if sources.is_configured(Source::Directory) {
            sync_directory_and_warn(&backend, sources).await;
        }

        let Some(lifetime_ms) = login_lifetime_if_provider_answers(sources).await else {
            healthy_rounds = 0;
            continue;
        };
        healthy_rounds += 1;
        if healthy_rounds >= HEALTHY_ROUNDS_MIN && expire_logins(&backend, lifetime_ms).await.is_err() {
            healthy_rounds = 0;
        }
    }
}

/// Runs [`sync_directory`], and sets or clears the warning about the directory that `node status` shows.
async fn sync_directory_and_warn<C: Cluster>(backend: &Backend<C>, sources: &Sources) {
    let reason = match sync_directory(backend, sources, &[]).await {
        Ok(SyncOutcome::Done { .. }) => return sources.clear_warning(Source::Directory),
        Ok(SyncOutcome::NeedsConfirmation { missing }) => {
            format!("it lacks {} of the accounts, which is suspicious. Run `{NODE} sign-in ldap sync`", missing.len())
        }
        Err(error) => error.to_string(),
    };
    sources.set_warning(Source::Directory, &format!("the accounts do not follow the directory: {reason}"));
}

/// Looks up every account that is linked to the LDAP directory. Suspends the accounts of people who are missing,
/// disabled or expired there, lifts such a suspension for people who have returned, and updates everybody's names.
///
/// If suspiciously many people are missing, they are suspended only if `confirmed` lists exactly their user names, as an
/// earlier call has returned them in [`SyncOutcome::NeedsConfirmation`].
///
/// # Errors
/// There is no majority, the directory does not answer, or the settings change during the lookups.
pub(in crate::service) async fn sync_directory<C: Cluster>(
    backend: &Backend<C>,
    sources: &Sources,
    confirmed: &[String],
) -> Result<SyncOutcome, SyncError> {
    sources.records.barrier().await?;
    let revision = sources.revision();
    let client = sources.ldap_client()?;
    let accounts = backend.queries.run(|reader| reader.linked(Method::Directory)).await?;
    // Accounts expire by the time that a majority has reached, so that one wrong clock logs nobody out.
    let now_ms = backend.cluster.expiry_ms().await.ok_or(SyncError::NoTime)?;
    let lookups = look_up(&client, &accounts, now_ms).await?;
    if sources.revision() != revision {
        return Err(SyncError::SettingsChanged);
    }

    let changes = Vec::from_iter(lookups.iter().filter(|lookup| lookup.account.flags.follows(lookup.is_listed)));
    let missing =
        Vec::from_iter(changes.iter().filter(|change| !change.is_listed).map(|change| change.account.name.clone()));
    let active_count = accounts.iter().filter(|account| !account.flags.suspended).count();
    let is_plausible = missing.len() < active_count && missing.len() <= SUSPENSIONS_MAX.max(active_count / 10);
    let may_suspend = is_plausible || missing == confirmed;

    for &AccountLookup { account, is_listed, .. } in changes {
        if is_listed || may_suspend {
            backend
                .write(Auth::Operator, &EncodedOp::new(&External::Listed(account.identity.as_deref(), is_listed)))
                .await?;
        }
    }

    for AccountLookup { account, person, .. } in &lookups {
        if let Some(person) = person {
            source_names::follow(backend, account.identity.as_deref(), account.source_names.as_ref(), person).await?;
        }
    }

    Ok(if may_suspend { SyncOutcome::Done { suspended: missing } } else { SyncOutcome::NeedsConfirmation { missing } })
}

/// A linked account, and what the directory says about its owner.
struct AccountLookup<'a> {
    account: &'a Linked,
    /// The owner, if an entry for them matches the configured filter.
    person: Option<Identity>,
    /// Whether there is such an entry, and it is neither disabled nor expired.
    is_listed: bool,
}

/// Searches the directory for the owner of each account. One search for all people would be simpler, but would exceed the
/// directory's limit on the size of a result.
async fn look_up<'a>(
    client: &ldap::Client,
    accounts: &'a [Linked],
    now_ms: u64,
) -> Result<Vec<AccountLookup<'a>>, SourceError> {
    let mut lookups = Vec::new();
    for batch in accounts.chunks(KEYS_MAX) {
        let keys = batch.iter().map(|account| Key::Subject(account.identity.subject().unwrap_or_default())).collect();
        let entries = client.find(keys).await?;
        for (account, entry) in batch.iter().zip(entries) {
            let is_listed = entry.as_ref().is_some_and(|entry| entry.standing.is_active(now_ms));
            lookups.push(AccountLookup { account, person: entry.map(|entry| entry.identity), is_listed });
        }
    }
    Ok(lookups)
}

/// Returns how long a login at the provider lasts, in milliseconds. Returns `None` if no provider is usable, if its logins
/// never expire, or if it does not accept this cluster's client credentials right now.
async fn login_lifetime_if_provider_answers(sources: &Sources) -> Option<u64> {
    let client = sources.oidc_client().ok()?;
    let lifetime_ms = client.provider.lifetime_ms()?;
    client.check_credentials(&sources.redirect_uris()[0]).await.ok()?;
    Some(lifetime_ms)
}

/// Logs out the devices whose last login at the provider is more than `lifetime_ms` ago. Does nothing without a majority,
/// or while the date is in doubt.
async fn expire_logins<C: Cluster>(backend: &Backend<C>, lifetime_ms: u64) -> Result<(), SyncError> {
    let Some(now_ms) = backend.cluster.expiry_ms().await else { return Ok(()) };
    let before_ms = now_ms.saturating_sub(lifetime_ms);

    let expired_devices = backend.queries.run(move |reader| reader.provider_logins_before(before_ms)).await?;
    for batch in expired_devices.chunks(DEVICES_PER_COMMAND_MAX) {
        backend.write(Auth::Operator, &EncodedOp::new(&External::Expire(batch.to_vec(), before_ms))).await?;
    }
    Ok(())
}
