//! Checks a password at the LDAP directory, within the person's budget of attempts (ADR 70).
//!
//! [`chat_state::features::guesses`] has the rules. This module makes sure that a client learns nothing else from the reply
//! or from its timing: a name that the directory does not know takes the same steps as a wrong password.

use chat_state::credential::StoredCredential;
use chat_state::features::guesses::{Familiarity, Target, Verdict};
use chat_state::features::{AcceptAttempt, CountAttempt};
use chat_state::op::EncodedOp;
use node_base::limits::AUTH_FAILURE_DELAY;
use node_consensus::raft::io::propose::ProposeError;
use sign_in::ldap::{self, Entry, Key};
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::Code;

use super::access::{CREDENTIALS_BYTES_MAX, admit, ask_source, configured_sources, sources};
use crate::service::auth::sources::Source;
use crate::service::backend::{Backend, Cluster};
use crate::service::v2::rejection::Rejection;

/// A password to check at the directory.
pub(in crate::service::v2) struct Attempt<'a> {
    /// What to search the directory for.
    pub(in crate::service::v2) key: Key,
    /// The name that the client has sent. The attempt is counted under it if `key` finds nobody.
    pub(in crate::service::v2) name: &'a str,
    pub(in crate::service::v2) password: &'a str,
    /// The device id that the client claims, or 0.
    pub(in crate::service::v2) device: u64,
}

/// Returns the entry that the attempt names if the password is right, and `None` if the name or the password is wrong.
///
/// # Errors
/// No directory is configured, it does not answer, or the password was not checked because of too many wrong ones.
pub(in crate::service::v2) async fn check_password<C: Cluster>(
    backend: &Backend<C>,
    attempt: Attempt<'_>,
) -> Result<Option<Entry>, Rejection> {
    configured_sources(backend, Source::Directory)?;
    if attempt.password.is_empty() || attempt.password.len() > CREDENTIALS_BYTES_MAX {
        return Ok(None);
    }
    admit(backend, attempt.device).await?;

    // An unknown name needs no bind, and a refused attempt no log entry. Waiting until a fixed time after the start hides
    // those differences.
    let earliest_refusal = backend.clock.now() + AUTH_FAILURE_DELAY;
    let result = Box::pin(find_and_bind(backend, attempt)).await;
    if !matches!(result, Ok(Some(_))) {
        tokio::time::sleep_until(earliest_refusal).await;
    }
    result
}

async fn find_and_bind<C: Cluster>(backend: &Backend<C>, attempt: Attempt<'_>) -> Result<Option<Entry>, Rejection> {
    let sources = sources(backend)?;
    let search = async {
        let client = sources.ldap_client()?;
        let entry = client.find(vec![attempt.key.clone()]).await?.pop().flatten();
        Ok((client, entry))
    };
    let (client, entry) = ask_source(backend, Source::Directory, search).await?;
    let entry = entry.filter(|entry| entry.standing.is_active(backend.cluster.now_ms()));

    let counted = Counted::new(backend, &attempt, entry.as_ref(), &client).await?;
    let refusal_if_wrong = counted.begin(backend).await?;

    if let Some(entry) = entry {
        let bind = async { Ok(client.verify(entry.dn.clone(), attempt.password.to_owned().into()).await?) };
        if ask_source(backend, Source::Directory, bind).await? {
            counted.accept(backend).await?;
            return Ok(Some(entry));
        }
        if entry.standing.is_locked_out {
            // The directory refuses the right password too, so this one may not have been wrong.
            return Err(refusal_if_wrong.map_or_else(locked_out, |refusal| Rejection::from(&refusal)));
        }
    }
    warn_of_guessing(backend).await;
    refusal_if_wrong.map_or(Ok(None), |refusal| Err(Rejection::from(&refusal)))
}

/// The owned form of a [`CountAttempt`], which a query on another thread can borrow from.
#[derive(Clone)]
struct Counted {
    /// The person in the directory; `None` if the name is unknown.
    identity: Option<StoredCredential>,
    /// The typed name, without the differences that a directory ignores.
    name: String,
    network: String,
    familiarity: Familiarity,
    budget: u8,
}

impl Counted {
    async fn new<C: Cluster>(
        backend: &Backend<C>,
        attempt: &Attempt<'_>,
        entry: Option<&Entry>,
        client: &ldap::Client,
    ) -> Result<Counted, Rejection> {
        let mut counted = Counted {
            identity: entry.map(|entry| StoredCredential::directory(&entry.identity.subject)),
            name: plain_name(attempt.name),
            network: backend.origin.network.to_string(),
            familiarity: Familiarity::Stranger,
            budget: client.directory.failures_max,
        };
        if let Some(identity) = counted.identity.clone() {
            let device = attempt.device;
            let network = counted.network.clone();
            counted.familiarity =
                backend.queries.run(move |reader| reader.familiarity(identity.as_deref(), device, &network)).await?;
        }
        Ok(counted)
    }

    fn op(&self) -> CountAttempt<'_> {
        let target = match &self.identity {
            Some(identity) => Target::Person(identity.as_deref()),
            None => Target::unknown(&self.name),
        };
        CountAttempt { target, network: &self.network, familiarity: self.familiarity, budget: self.budget }
    }

    /// Counts the attempt as failed. Returns the refusal to give in place of "wrong password", if there is one.
    async fn begin<C: Cluster>(&self, backend: &Backend<C>) -> Result<Option<AdminRefusal>, Rejection> {
        let now_ms = backend.cluster.now_ms();
        let counted = self.clone();
        let refusal_if_wrong = match backend.queries.run(move |reader| counted.op().verdict(reader, now_ms)).await? {
            Verdict::Check => None,
            Verdict::CheckOrRefuse(refusal) => Some(refusal),
            Verdict::Refuse(refusal) => {
                sources(backend)?.log_refusal(backend.origin.network);
                return Err(Rejection::from(&refusal));
            }
        };

        match backend.write(Auth::Operator, &EncodedOp::new(&self.op())).await {
            Ok(Outcome::Refused(refusal)) => return Err(Rejection::from(&refusal)),
            Ok(_) => {}
            Err(ProposeError::NotYet) => {
                let gossip = sources(backend)?.count_in_memory(&self.name, self.subject().as_deref(), self.budget);
                backend.cluster.send_gossip(gossip.map_err(|refusal| Rejection::from(&refusal))?);
            }
            Err(error) => return Err(Rejection::from(&error)),
        }
        Ok(refusal_if_wrong)
    }

    /// Resets the count, after the directory has accepted the password.
    async fn accept<C: Cluster>(&self, backend: &Backend<C>) -> Result<(), Rejection> {
        let Some(identity) = &self.identity else { return Ok(()) };
        let op = AcceptAttempt { identity: identity.as_deref(), network: &self.network };
        match backend.write(Auth::Operator, &EncodedOp::new(&op)).await {
            Ok(_) => {}
            Err(ProposeError::NotYet) => {
                backend.cluster.send_gossip(sources(backend)?.reset_in_memory(&self.name, self.subject().as_deref()));
            }
            Err(error) => return Err(Rejection::from(&error)),
        }
        Ok(())
    }

    fn subject(&self) -> Option<Vec<u8>> {
        self.identity.as_ref()?.subject()
    }
}

/// Reduces the spellings with which a directory finds one person to one text: `EXAMPLE\Ann`, `ann@example.org` and ` ANN`
/// all become `ann`. An unknown name must have one count for all of them, as a person has.
fn plain_name(typed: &str) -> String {
    let folded = wire::names::found_by(typed);
    let without_domain = folded.rsplit('\\').next().unwrap_or_default();
    without_domain.split('@').next().unwrap_or_default().trim().to_owned()
}

/// Warns in the log and in `node status` if a network is trying many names. Administrators get the same warning with
/// `health`.
async fn warn_of_guessing<C: Cluster>(backend: &Backend<C>) {
    let Some(sources) = backend.cluster.sources() else { return };
    let now_ms = backend.cluster.now_ms();
    // A failed query loses only a warning, and the next wrong password repeats it.
    let guessing = backend.queries.run(move |reader| reader.guessing_networks(now_ms)).await.unwrap_or_default();
    if let Some(worst) = guessing.first() {
        sources.warn_of_guessing(worst);
    }
}

fn locked_out() -> Rejection {
    let text = "too many wrong passwords: your organisation may have locked this account. Try again later, or ask whoever \
                manages its accounts";
    Rejection::new(Code::LimitReached, text)
}
