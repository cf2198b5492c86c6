//! Handles the requests `sign_in`, `challenge`, `security` and `login_link` (docs/wire.md, section 31, and ADR 67).
//!
//! A `sign_in` request is handled in three steps, and the node keeps no state between requests:
//!
//! 1. The first factor identifies the account: a local password, an LDAP password, an OpenID Connect authorization code, or
//!    a login link.
//! 2. The second factor, a one-time code or a recovery code, is checked if the account has one. Login links skip this step.
//! 3. One replicated write uses up the code or the link, and logs the device in.

use chat_state::credential::StoredCredential;
use chat_state::features::accounts::password_digest;
use chat_state::features::sign_in::{Otp, Proof};
use chat_state::features::{AddDevice, MakeLoginLink, ProviderSignIn, SignIn};
use chat_state::op::EncodedOp;
use chat_state::sign_in::SecondFactor;
use chat_state::state::Lookup as _;
use node_consensus::raft::io::propose::ProposeError;
use sign_in::ldap::Key;
use sign_in::oidc::{Prompt, Provider};
use sign_in::totp::{Secret, recovery_digest};
use wire::limits::LOGIN_LINK_VALID_MS;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::request::{Method, OwnedSignIn};
use wire::v2::{Code, Reply, reply};

use super::accounts::{Authenticated, no_randomness, open_session, token_where};
use super::admin::{CodeDigest, find_code};
use super::external::access::{CREDENTIALS_BYTES_MAX, read_barrier, sources, unconfirmed};
use super::external::accounts::{self, Verified, require_expected_account};
use super::external::directory::{self, Attempt, Checked, Client};
use super::external::provider::{self, Admitted};
use super::origin::Origin;
use super::rejection::Rejection;
use super::requester::{Done, Requester};
use super::{answer, checks};
use crate::cluster_records::UnreadableRecord;
use crate::service::auth::bearer::new_device_id;
use crate::service::auth::codes::random_code;
use crate::service::auth::sources::FactorKey;
use crate::service::backend::{Backend, Cluster};

/// A request that this module handles.
pub(super) enum SignInJob {
    /// Logs a device in. `secure` says whether the connection may carry secrets, such as a directory password or a token.
    SignIn { request: Box<OwnedSignIn>, secure: bool },
    /// Starts a login at the OpenID Connect provider, which will send the browser back to `redirect_uri`.
    ProviderChallenge { redirect_uri: String, prompt: Prompt },
    /// Generates the TOTP secret and the recovery codes for a new second factor.
    EnrolmentChallenge,
    /// Reports how the user logs in, whether they have a second factor, and when the login of this device expires.
    Security,
    /// Creates a link with which the user can log in on another device.
    LoginLink,
}

impl SignInJob {
    /// The job for a `challenge` request, which has a redirect URI only for a login at the provider.
    pub(super) fn challenge(request: &wire::v2::request::Challenge<'_>) -> SignInJob {
        if request.url.is_empty() {
            return SignInJob::EnrolmentChallenge;
        }
        let prompt = if request.reauthenticate { Prompt::Always } else { Prompt::IfNeeded };
        SignInJob::ProviderChallenge { redirect_uri: request.url.into(), prompt }
    }
}

/// The debug output omits all fields, because a `sign_in` request contains a password.
impl std::fmt::Debug for SignInJob {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("SignInJob").finish_non_exhaustive()
    }
}

pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: SignInJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    match job {
        SignInJob::SignIn { request, secure } => {
            let (authenticated, origin) = match sign_in(backend, &request, secure).await {
                Err(rejection) if is_wrong_code(&rejection) => return Err(blame_clocks(backend, rejection, requester)),
                result => result?,
            };
            open_session(backend, authenticated, origin, requester).await
        }
        SignInJob::ProviderChallenge { redirect_uri, prompt } => {
            provider_challenge(backend, &redirect_uri, prompt, requester).await
        }
        SignInJob::EnrolmentChallenge => enrolment_challenge(backend, requester),
        SignInJob::Security => report_security(backend, requester).await,
        SignInJob::LoginLink => create_login_link(backend, requester).await,
    }
}

/// Replies with the URL of the provider's login page, and with the OAuth `state` and the PKCE verifier. The client keeps
/// both values until the browser returns from the provider.
async fn provider_challenge<C: Cluster>(
    backend: &Backend<C>,
    redirect_uri: &str,
    prompt: Prompt,
    requester: Requester,
) -> Result<Done, Rejection> {
    let state = new_code(backend)?;
    // A PKCE verifier needs at least 43 characters, and one random code has 26.
    let verifier = [new_code(backend)?, new_code(backend)?].concat();
    let url = provider::begin(backend, redirect_uri, &state, &verifier, prompt).await?;

    let challenge = reply::Challenge { url: &url, state: &state, secret: &verifier, ..Default::default() };
    Ok(requester.reply(Reply::Challenge(challenge)))
}

/// Replies with a new TOTP secret and its recovery codes. Nothing is stored until the client sends the secret back in a
/// `sign_in` request, together with a matching one-time code.
fn enrolment_challenge<C: Cluster>(backend: &Backend<C>, requester: Requester) -> Result<Done, Rejection> {
    let secret = Secret(backend.entropy.bytes().map_err(no_randomness)?);
    let base32_secret = secret.to_base32();
    let recovery_codes = secret.recovery_codes();

    Ok(requester.reply(Reply::Challenge(reply::Challenge {
        secret: &base32_secret,
        recovery_codes: recovery_codes.iter().map(String::as_str).collect(),
        ..Default::default()
    })))
}

/// Stores the digest of a new login link's code, and replies with the code itself.
async fn create_login_link<C: Cluster>(backend: &Backend<C>, requester: Requester) -> Result<Done, Rejection> {
    let who = requester.who;
    let code = new_code(backend)?;
    let op = MakeLoginLink {
        digest: CodeDigest::of(&code).0,
        user: who.user,
        device: who.device,
        valid_ms: LOGIN_LINK_VALID_MS,
    };
    answer::of_outcome(&backend.write_for(who, &EncodedOp::new(&op)).await?)?;

    Ok(requester.reply(Reply::Challenge(reply::Challenge { secret: &code, ..Default::default() })))
}

async fn report_security<C: Cluster>(backend: &Backend<C>, requester: Requester) -> Result<Done, Rejection> {
    let who = requester.who;
    let read = backend.read(who, move |reader, _| {
        Ok((reader.password_hash(who.user)?, reader.second_factor(who.user)?, reader.login_ms(who.device)?))
    });
    let (hash, factor, login_ms) = read.await?.value;
    let method = hash.unwrap_or_default().method();

    let lifetime_ms = if method == Method::Provider { provider_login_lifetime_ms(backend) } else { None };
    let expires_ms = login_ms.zip(lifetime_ms).map(|(login_ms, lifetime_ms)| login_ms + lifetime_ms);
    Ok(requester.reply(Reply::Security(reply::Security {
        method: method.number(),
        second_factor: factor.is_some(),
        count: factor.map_or(0, |factor| factor.recovery.len() as u64),
        expires_ms: expires_ms.unwrap_or(0),
    })))
}

/// How long a login at the provider lasts, or `None` if no provider is configured or its logins never expire.
fn provider_login_lifetime_ms<C: Cluster>(backend: &Backend<C>) -> Option<u64> {
    let provider = backend.cluster.sources()?.records.read::<Provider>().ok()?.value?;
    provider.lifetime_ms()
}

/// Verifies both factors of a `sign_in` request, and logs the device in with a replicated write.
async fn sign_in<C: Cluster>(
    backend: &Backend<C>,
    request: &OwnedSignIn,
    secure: bool,
) -> Result<(Authenticated, Origin), Rejection> {
    let name = checks::device_name(&request.device_name)?;
    let method =
        Method::from_number(request.method).ok_or_else(|| Rejection::new(Code::Malformed, "unknown method"))?;
    if request.username.len() + request.password.len() + request.verifier.len() > CREDENTIALS_BYTES_MAX {
        return Err(Rejection::new(Code::Malformed, "the name or password is too long"));
    }
    if !secure && matches!(method, Method::Directory | Method::Provider) {
        return Err(Rejection::new(Code::PlaintextRefused, "this way to log in requires TLS"));
    }

    // An authorization code works only once. Check for a majority first, so that the code is not spent on a login that
    // cannot be committed.
    read_barrier(backend).await?;
    let FirstFactor { user, origin, credential } = verify_first_factor(backend, method, request).await?;
    require_expected_account(request, user)?;

    let (auth, proof) = match &credential {
        Credential::Stored(hash) | Credential::Provider { identity: hash, .. } => {
            let auth = Auth::Password { user, digest: password_digest(hash) };
            (auth, check_second_factor(backend, user, method, request).await?)
        }
        Credential::LoginLink => (Auth::Anonymous, Proof::Link(CodeDigest::of(&request.password).0)),
    };

    let (token, token_hash) = token_where(secure, backend.entropy)?;
    let device = new_device_id(backend.entropy).map_err(no_randomness)?;
    let op = SignIn { former: request.device, new: AddDevice { device, name, token_hash }, proof };
    match propose_login(backend, auth, op, &credential).await? {
        Outcome::DeviceAdded { device } => {
            Ok((Authenticated { user, device, token: token.into(), stale: false }, origin))
        }
        Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
        _ => Err(unconfirmed()),
    }
}

/// Proposes the write that logs a device in. For a provider it carries the time of the login there.
async fn propose_login<C: Cluster>(
    backend: &Backend<C>,
    auth: Auth,
    sign_in: SignIn<'_>,
    credential: &Credential,
) -> Result<Outcome, ProposeError> {
    let op = match *credential {
        Credential::Provider { authenticated_ms, .. } => EncodedOp::new(&ProviderSignIn { sign_in, authenticated_ms }),
        Credential::Stored(_) | Credential::LoginLink => EncodedOp::new(&sign_in),
    };
    backend.write(auth, &op).await
}

/// The account that the first factor of a login has identified, and the credential that was verified.
struct FirstFactor {
    user: u64,
    origin: Origin,
    credential: Credential,
}

enum Credential {
    /// A password or a directory identity that matches this value of the account's `password_hash`. The state machine
    /// refuses the login if the stored value has changed in the meantime.
    Stored(StoredCredential),
    /// An identity at the provider, which is checked like [`Credential::Stored`], and the time of the person's login there.
    Provider { identity: StoredCredential, authenticated_ms: Option<u64> },
    /// A valid login link, which needs no second factor.
    LoginLink,
}

/// Verifies the password, authorization code or login link in `request`. A person's first login through the directory or
/// the provider also creates or links their account.
async fn verify_first_factor<C: Cluster>(
    backend: &Backend<C>,
    method: Method,
    request: &OwnedSignIn,
) -> Result<FirstFactor, Rejection> {
    let settings_revision = sources(backend)?.revision();
    let (person, credential) = match method {
        Method::Link => return verify_login_link(backend, &request.password).await,
        Method::Password => return verify_local_password(backend, request).await,
        Method::Directory => verify_directory_password(backend, request).await?,
        Method::Provider => verify_authorization_code(backend, request).await?,
    };

    // An operator may have changed or turned off the directory or provider while it was being asked. Its answer is then no
    // longer trusted.
    read_barrier(backend).await?;
    if sources(backend)?.revision() != settings_revision {
        return Err(unconfirmed());
    }

    let (user, origin) = accounts::find_or_create(backend, &person, request).await?;
    Ok(FirstFactor { user, origin, credential })
}

async fn verify_login_link<C: Cluster>(backend: &Backend<C>, code: &str) -> Result<FirstFactor, Rejection> {
    // Login links share a table with invitations and password reset links. Only login links have a `login_ms`.
    let link = find_code(backend, CodeDigest::of(code), |found| found.invitation.login_ms != 0).await?.value;
    Ok(FirstFactor { user: link.invitation.user, origin: Origin::Existing, credential: Credential::LoginLink })
}

async fn verify_local_password<C: Cluster>(
    backend: &Backend<C>,
    request: &OwnedSignIn,
) -> Result<FirstFactor, Rejection> {
    checks::password(&request.password)?;
    let login =
        backend.check_login::<Rejection>(&request.username, request.password.to_string(), request.device).await?;
    let account = login.value.ok_or_else(wrong_credentials)?;
    Ok(FirstFactor {
        user: account.id,
        origin: Origin::Existing,
        credential: Credential::Stored(account.password_hash),
    })
}

async fn verify_directory_password<C: Cluster>(
    backend: &Backend<C>,
    request: &OwnedSignIn,
) -> Result<(Verified, Credential), Rejection> {
    if request.username.is_empty() {
        return Err(wrong_credentials());
    }
    let attempt = Attempt {
        key: directory_key(backend, request).await?,
        name: &request.username,
        password: &request.password,
        client: Client::LoggingIn { device: request.device },
    };
    let Checked::Accepted(entry) = directory::check_password(backend, attempt).await? else {
        let text = "unknown user name or wrong password, or your organisation has locked the account";
        return Err(Rejection::new(Code::BadCredentials, text));
    };

    let credential = StoredCredential::directory(&entry.identity.subject);
    let reservation_keys = entry.foreign_keys();
    let person = Verified { identity: entry.identity, credential: credential.clone(), reservation_keys };
    Ok((person, Credential::Stored(credential)))
}

async fn verify_authorization_code<C: Cluster>(
    backend: &Backend<C>,
    request: &OwnedSignIn,
) -> Result<(Verified, Credential), Rejection> {
    let Admitted { identity, authenticated_ms } =
        provider::redeem(backend, &request.url, &request.password, &request.verifier).await?;

    let credential = StoredCredential::provider(&identity.subject);
    let person = Verified { identity, credential: credential.clone(), reservation_keys: Vec::new() };
    Ok((person, Credential::Provider { identity: credential, authenticated_ms }))
}

/// Chooses what to search the LDAP directory for: usually the typed name, but the stored subject if the request names a
/// linked account by both its id and its user name.
async fn directory_key<C: Cluster>(backend: &Backend<C>, request: &OwnedSignIn) -> Result<Option<Key>, Rejection> {
    let user = request.user;
    let expected = backend.queries.run(move |reader| Ok(reader.user(user)?.zip(reader.password_hash(user)?))).await?;

    // A client that was logged in sends the account's user name, which may differ from the name in the directory.
    if let Some((account, credential)) = expected
        && account.name == *request.username
    {
        if let (Method::Directory, Some(subject)) = (credential.method(), credential.subject()) {
            return Ok(Some(Key::Subject(subject)));
        }
        // The password of a local account must not be sent to the directory, unless the user is linking that account with
        // a reset link. The name then counts as unknown, so that the reply does not reveal which accounts are local.
        if request.invitation.is_empty() {
            return Ok(None);
        }
    }

    // Windows users often type their name as DOMAIN\name, but the directory stores the name without the domain.
    let name = request.username.rsplit_once('\\').map_or(&*request.username, |(_domain, name)| name);
    Ok(Some(Key::Name(name.to_owned())))
}

/// Checks the one-time code or recovery code in `request`, and returns the proof to include in the login's write.
///
/// The state machine makes the final decision, because only it can ensure that a code is used once. Refusing a request here
/// merely avoids a log entry.
async fn check_second_factor<C: Cluster>(
    backend: &Backend<C>,
    user: u64,
    method: Method,
    request: &OwnedSignIn,
) -> Result<Proof, Rejection> {
    let (factor, refusal_without_code) =
        backend.queries.run(move |reader| Ok((reader.second_factor(user)?, reader.factor_needed(user)?))).await?;
    let wants_to_enrol = !request.secret.is_empty();

    let has_code_to_check =
        !request.otp.is_empty() && method != Method::Provider && (factor.is_some() || wants_to_enrol);
    if !has_code_to_check {
        return match refusal_without_code {
            Some(refusal) => Err(Rejection::from(&refusal)),
            None => Ok(Proof::None),
        };
    }

    let Some(factor) = factor else { return enrol(backend, user, request).await };
    // A device may replace an existing second factor only shortly after it has asked, with a valid code, to remove it.
    if wants_to_enrol && factor.is_released_to(request.device, backend.cluster.now_ms()) {
        return enrol(backend, user, request).await;
    }

    let otp = check_code(backend, &request.otp, &factor, user).await?;
    Ok(if request.remove { Proof::Remove(otp) } else { Proof::Otp(otp) })
}

/// Builds a new second factor from the TOTP secret in `request`. The request's one-time code must match the secret, which
/// shows that the user's authenticator app is set up.
async fn enrol<C: Cluster>(backend: &Backend<C>, user: u64, request: &OwnedSignIn) -> Result<Proof, Rejection> {
    let Some(secret) = Secret::from_base32(&request.secret) else {
        return Err(Rejection::new(Code::Malformed, "the secret must be 20 bytes in base32"));
    };
    let Some(step) = step_of(backend, secret, &request.otp) else {
        return Err(wrong_first_code());
    };

    let nonce = backend.entropy.bytes().map_err(no_randomness)?;
    let sealed = secret.seal(&factor_key(backend).await?, nonce, user);
    let recovery = secret.recovery_codes().iter().filter_map(|code| recovery_digest(code)).collect();
    Ok(Proof::Enrol(SecondFactor { step, sealed, recovery, ..SecondFactor::default() }))
}

/// Compares a typed one-time code or recovery code with the user's stored second factor.
///
/// A recovery code needs no key, so it works even if the cluster's key for TOTP secrets is lost or unreadable.
async fn check_code<C: Cluster>(
    backend: &Backend<C>,
    typed: &str,
    factor: &SecondFactor,
    user: u64,
) -> Result<Otp, Rejection> {
    // A wrong code of either kind is still proposed, so that the state machine counts it and tells the owner.
    if let Some(digest) = recovery_digest(typed) {
        return Ok(Otp::Recovery(digest));
    }

    let Some(secret) = Secret::open(&factor.sealed, &factor_key(backend).await?, user) else {
        return Err(Rejection::new(
            Code::OtpNeeded,
            "the servers were restored, and only recovery codes work. Then turn two-factor authentication off and on",
        ));
    };
    Ok(Otp::Step(step_of(backend, secret, typed).unwrap_or(0)))
}

/// The time step that a typed code matches. After a jump of the clocks either date may be the right one, and the
/// administrator who has to decide that must be able to log in.
fn step_of<C: Cluster>(backend: &Backend<C>, secret: Secret, typed: &str) -> Option<u64> {
    let at = |time_ms: u64| secret.step_of(typed, time_ms / 1000);
    match backend.cluster.jump() {
        Some(jump) => at(jump.clock_ms).or_else(|| at(jump.expected_ms)),
        None => at(backend.cluster.now_ms()),
    }
}

/// Returns the cluster's key for encrypting TOTP secrets. A new key is generated on first use, and also if the stored key
/// can no longer be decrypted, as after a restore without the key of the cluster CA.
async fn factor_key<C: Cluster>(backend: &Backend<C>) -> Result<[u8; 32], Rejection> {
    let records = &sources(backend)?.records;
    let stored = records.read::<FactorKey>().map_err(unreadable)?;
    if stored.value.is_none() || stored.is_secret_lost {
        let new_key = backend.entropy.bytes().map_err(no_randomness)?;
        // The write fails if another node has just stored a key. The error is ignored, because the read below or the
        // client's next attempt finds that node's key.
        _ = records.write(stored.revision, &FactorKey, &new_key).await;
    }
    records.read::<FactorKey>().map_err(unreadable)?.secret.ok_or_else(unconfirmed)
}

fn new_code<C: Cluster>(backend: &Backend<C>) -> Result<String, Rejection> {
    random_code(backend.entropy).map_err(no_randomness)
}

/// The refusal of a login that needs an unreadable cluster record. Operators find the details in `node status`.
fn unreadable(_: UnreadableRecord) -> Rejection {
    Rejection::new(Code::SourceFailed, "this way to log in is not working: tell whoever runs the chat")
}

fn wrong_first_code() -> Rejection {
    Rejection::new(Code::OtpNeeded, "this code is wrong: check it, and the clock of your phone")
}

fn is_wrong_code(rejection: &Rejection) -> bool {
    *rejection == wrong_first_code() || *rejection == Rejection::from(&AdminRefusal::WrongOtp)
}

/// Replaces the refusal of a one-time code with the likelier cause, if the client's clock and the servers' differ.
fn blame_clocks<C: Cluster>(backend: &Backend<C>, rejection: Rejection, requester: Requester) -> Rejection {
    let skew = requester.clock.and_then(|clock| clock.skew(backend.cluster.now_ms(), backend.clock.monotonic()));
    let Some(skew) = skew else { return rejection };
    let text = format!(
        "this code was not accepted, probably because the servers' clock is {skew} this device's. If this device shows \
         the right time, tell an administrator. Recovery codes still work"
    );
    Rejection::new(Code::OtpNeeded, text)
}

fn wrong_credentials() -> Rejection {
    Rejection::new(Code::BadCredentials, "unknown user name or wrong password")
}
