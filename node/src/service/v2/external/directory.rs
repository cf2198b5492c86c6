//! Checks a password at the LDAP directory, within the person's budget of attempts (ADR 70).
//!
//! [`chat_state::features::guesses`] has the rules. This module makes sure that a client learns nothing else from the reply
//! or from its timing: a name that the directory does not know takes the same steps as a wrong password.

use std::time::Duration;

use chat_state::credential::StoredCredential;
use chat_state::features::guesses::{self, Decision, Familiarity};
use chat_state::features::{AcceptAttempt, CountAttempt};
use chat_state::op::EncodedOp;
use chat_state::sign_in::Target;
use node_base::limits::AUTH_FAILURE_DELAY;
use sign_in::ldap::{self, Entry, Key};
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::Code;

use super::access::{CREDENTIALS_BYTES_MAX, admit, ask_source, configured_sources, sources};
use crate::service::auth::sources::{LoginClient, Source};
use crate::service::backend::{Backend, Cluster};
use crate::service::v2::rejection::Rejection;

/// How long an attempt waits for the results of others from its network, and how often it looks; see
/// [`guesses::may_end_soon`].
const TURN_WAIT_MAX: Duration = Duration::from_secs(8);
const TURN_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A password to check at the directory.
pub(in crate::service::v2) struct Attempt<'a> {
    /// What to search the directory for. With `None` the name counts as unknown, and nothing is sent there.
    pub(in crate::service::v2) key: Option<Key>,
    /// The name that the client has sent.
    pub(in crate::service::v2) name: &'a str,
    pub(in crate::service::v2) password: &'a str,
    pub(in crate::service::v2) client: Client,
}

/// Who makes an [`Attempt`].
#[derive(Clone, Copy)]
pub(in crate::service::v2) enum Client {
    /// A client that is logging in. It claims to have been the device with this id, or 0.
    LoggingIn { device: u64 },
    /// The device with this id, which is logged in and confirms its user's password.
    LoggedIn { device: u64 },
}

/// The result of an [`Attempt`]. A client that is not logged in must get the same answer for both kinds of failure.
pub(in crate::service::v2) enum Checked {
    Accepted(Box<Entry>),
    /// The directory has refused the password.
    Refused,
    /// The directory has no such person, or their account is disabled or expired.
    NotActive,
}

/// Checks the password of an attempt.
///
/// # Errors
/// No directory is configured, it does not answer, or the password was not checked because of too many wrong ones.
pub(in crate::service::v2) async fn check_password<C: Cluster>(
    backend: &Backend<C>,
    attempt: Attempt<'_>,
) -> Result<Checked, Rejection> {
    configured_sources(backend, Source::Directory)?;
    if attempt.password.is_empty() || attempt.password.len() > CREDENTIALS_BYTES_MAX {
        return Ok(Checked::Refused);
    }
    admit(backend, rate_limited_as(backend, attempt.client).await?).await?;

    // An unknown name needs no bind, and a refused attempt no log entry. Waiting until a fixed time after the start hides
    // those differences.
    let earliest_refusal = backend.clock.now() + AUTH_FAILURE_DELAY;
    let result = Box::pin(find_and_bind(backend, attempt)).await;
    if !matches!(result, Ok(Checked::Accepted(_))) {
        tokio::time::sleep_until(earliest_refusal).await;
    }
    result
}

/// Chooses the rate limit of a client. A flood from a school's address must not hold up those who have logged in before.
async fn rate_limited_as<C: Cluster>(backend: &Backend<C>, client: Client) -> Result<LoginClient, Rejection> {
    Ok(match client {
        Client::LoggedIn { device } => LoginClient::Session(device),
        Client::LoggingIn { device } => match backend.queries.run(move |reader| reader.device(device)).await? {
            Some(known) => LoginClient::User(known.user),
            None => LoginClient::Network(backend.origin.network),
        },
    })
}

async fn find_and_bind<C: Cluster>(backend: &Backend<C>, attempt: Attempt<'_>) -> Result<Checked, Rejection> {
    let sources = sources(backend)?;
    let search = async {
        let client = sources.ldap_client()?;
        let entry = client.find(Vec::from_iter(attempt.key.clone())).await?.pop().flatten();
        Ok((client, entry))
    };
    let (client, entry) = ask_source(backend, Source::Directory, search).await?;
    let entry = entry.filter(|entry| entry.standing.is_active(backend.cluster.now_ms()));

    let counted = Counted::new(backend, &attempt, entry.as_ref(), &client).await?;
    let refusal_if_wrong = counted.begin(backend).await?;

    let mut failure = Checked::NotActive;
    if let Some(entry) = entry {
        let bind = async { Ok(client.verify(entry.dn.clone(), attempt.password.to_owned().into()).await?) };
        if ask_source(backend, Source::Directory, bind).await? {
            counted.accept(backend).await?;
            return Ok(Checked::Accepted(Box::new(entry)));
        }
        // A locked account refuses the right password too. Saying so shows that it exists, which only its devices know.
        if entry.standing.is_locked_out && matches!(counted.familiarity, Familiarity::Device | Familiarity::Session(_))
        {
            return Err(locked_out());
        }
        failure = Checked::Refused;
    }
    log_if_guessing(backend, counted.network).await;
    refusal_if_wrong.map_or(Ok(failure), |refusal| Err(Rejection::from(&refusal)))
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
            familiarity: Familiarity::Unknown,
            budget: client.directory.failures_max,
        };
        let Some(identity) = counted.identity.clone() else { return Ok(counted) };
        counted.familiarity = match attempt.client {
            Client::LoggedIn { device } => Familiarity::Session(device),
            Client::LoggingIn { device } => {
                let network = counted.network.clone();
                backend.queries.run(move |reader| reader.familiarity(identity.as_deref(), device, &network)).await?
            }
        };
        Ok(counted)
    }

    fn op(&self) -> CountAttempt<'_> {
        let target = Target::new(&self.name, self.identity.as_ref().map(StoredCredential::as_deref));
        CountAttempt { target, network: &self.network, familiarity: self.familiarity, budget: self.budget }
    }

    /// Counts the attempt as failed. Returns the refusal to give in place of "wrong password", if there is one.
    async fn begin<C: Cluster>(&self, backend: &Backend<C>) -> Result<Option<AdminRefusal>, Rejection> {
        let deadline = backend.clock.now() + TURN_WAIT_MAX;
        loop {
            match self.count(backend).await? {
                Decision::Check => return Ok(None),
                Decision::CheckButHideFailure(refusal) => return Ok(Some(refusal)),
                Decision::Refuse(refusal) if guesses::may_end_soon(&refusal) && backend.clock.now() < deadline => {
                    tokio::time::sleep(TURN_POLL_INTERVAL).await;
                }
                Decision::Refuse(refusal) => {
                    sources(backend)?.log_refusal(backend.origin.network);
                    return Err(Rejection::from(&refusal));
                }
            }
        }
    }

    /// Counts the attempt, unless the returned decision refuses it.
    async fn count<C: Cluster>(&self, backend: &Backend<C>) -> Result<Decision, Rejection> {
        let now_ms = backend.cluster.now_ms();
        let counted = self.clone();
        let decision = backend.queries.run(move |reader| counted.op().decide(reader, now_ms)).await?;
        if matches!(decision, Decision::Refuse(_)) {
            return Ok(decision);
        }

        match backend.write(Auth::Operator, &EncodedOp::new(&self.op())).await? {
            Outcome::Refused(Refusal::Admin(refusal)) => Ok(Decision::Refuse(refusal)),
            Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
            _ => Ok(decision),
        }
    }

    /// Resets the count, after the directory has accepted the password.
    async fn accept<C: Cluster>(&self, backend: &Backend<C>) -> Result<(), Rejection> {
        let op = AcceptAttempt { target: self.op().target, network: &self.network };
        backend.write(Auth::Operator, &EncodedOp::new(&op)).await?;
        Ok(())
    }
}

/// Reduces the spellings with which a directory finds one person to one text: `EXAMPLE\Ann`, `ann@example.org` and ` ANN`
/// all become `ann`. An unknown name must have one count for all of them, as a person has.
fn plain_name(typed: &str) -> String {
    let folded = wire::names::found_by(typed);
    let without_domain = folded.rsplit('\\').next().unwrap_or_default();
    without_domain.split('@').next().unwrap_or_default().trim().to_owned()
}

/// Warns in the log if `network` is trying many names. `health` and `node status` find that out for themselves.
async fn log_if_guessing<C: Cluster>(backend: &Backend<C>, network: String) {
    let now_ms = backend.cluster.now_ms();
    // A failed query loses only a warning, and the next wrong password repeats it.
    let is_guessing = backend.queries.run(move |reader| reader.is_guessing(&network, now_ms)).await.unwrap_or(false);
    if is_guessing && let Some(sources) = backend.cluster.sources() {
        sources.log_guessing(backend.origin.network);
    }
}

fn locked_out() -> Rejection {
    let text = "too many wrong passwords: your organisation may have locked this account. Try again later, or ask whoever \
                manages its accounts";
    Rejection::new(Code::LimitReached, text)
}
