//! The requests `sign_in`, `challenge`, `security` and `login_link` (docs/wire.md, section 31).

use chat_state::features::accounts::password_digest;
use chat_state::features::settings::check_nickname;
use chat_state::features::sign_in::{Otp, Proof};
use chat_state::features::{AddDevice, External, MakeLoginLink, SignIn, Signup};
use chat_state::op::EncodedOp;
use chat_state::sign_in::{SecondFactor, external_hash, method};
use chat_state::state::Lookup as _;
use sign_in::Identity;
use sign_in::ldap::Key;
use sign_in::oidc::Provider;
use sign_in::totp::{Secret, recovery_digest};
use wire::limits::LOGIN_LINK_VALID_MS;
use wire::replication::command::{AdminRefusal, Outcome};
use wire::replication::op::Auth;
use wire::v2::request::{Method, OwnedSignIn};
use wire::v2::{Code, Reply, reply};

use super::accounts::{Authenticated, no_randomness, open_session, token_where};
use super::admin::{CodeDigest, find_code};
use super::external::{self, CREDENTIALS_BYTES_MAX, sources};
use super::rejection::Rejection;
use super::requester::{Done, Requester};
use super::{answer, checks};
use crate::cluster_records::Stored;
use crate::service::auth::bearer::new_device_id;
use crate::service::auth::codes::random_code;
use crate::service::auth::sources::FactorKey;
use crate::service::backend::{Backend, Cluster};

pub(super) enum SignInJob {
    SignIn { request: Box<OwnedSignIn>, secure: bool },
    Challenge { redirect: String, is_forced: bool },
    Security,
    LoginLink,
}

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
    let who = requester.who;
    let challenge = |content: reply::Challenge<'_>| Ok(requester.reply(Reply::Challenge(content)));
    let random = || random_code(backend.entropy).map_err(no_randomness);
    match job {
        SignInJob::SignIn { request, secure } => {
            open_session(backend, sign_in(backend, &request, secure).await?, false, requester).await
        }
        SignInJob::Challenge { redirect, .. } if redirect.is_empty() => {
            let secret = Secret(backend.entropy.bytes().map_err(no_randomness)?);
            challenge(reply::Challenge {
                secret: &secret.to_base32(),
                recovery_codes: secret.recovery_codes().iter().map(String::as_str).collect(),
                ..Default::default()
            })
        }
        SignInJob::Challenge { redirect, is_forced } => {
            let state = &random()?;
            let secret = &[random()?, random()?].concat();
            challenge(reply::Challenge {
                url: &external::begin(backend, &redirect, state, secret, is_forced).await?,
                state,
                secret,
                ..Default::default()
            })
        }
        SignInJob::LoginLink => {
            let secret = &random()?;
            let link = MakeLoginLink {
                digest: CodeDigest::of(secret).0,
                user: who.user,
                device: who.device,
                valid_ms: LOGIN_LINK_VALID_MS,
            };
            answer::of_outcome(&backend.write_for(who, &EncodedOp::new(&link)).await?)?;
            challenge(reply::Challenge { secret, ..Default::default() })
        }
        SignInJob::Security => {
            let read = backend.read(who, move |reader, _| {
                Ok((reader.password_hash(who.user)?, reader.second_factor(who.user)?, reader.login_ms(who.device)?))
            });
            let (hash, factor, login_ms) = read.await?.value;
            let method = method(&hash.unwrap_or_default());
            let lifetime_ms = backend
                .cluster
                .sources()
                .filter(|_| method == Method::Provider)
                .and_then(|it| it.records.read::<Provider>().value?.lifetime_ms());
            Ok(requester.reply(Reply::Security(reply::Security {
                method: method.number(),
                second_factor: factor.is_some(),
                count: factor.map_or(0, |factor| factor.recovery.len() as u64),
                expires_ms: login_ms.zip(lifetime_ms).map_or(0, |(login_ms, lifetime_ms)| login_ms + lifetime_ms),
            })))
        }
    }
}

async fn sign_in<C: Cluster>(
    backend: &Backend<C>,
    request: &OwnedSignIn,
    secure: bool,
) -> Result<Authenticated, Rejection> {
    let name = checks::device_name(&request.device_name)?;
    let method =
        Method::from_number(request.method).ok_or_else(|| Rejection::new(Code::Malformed, "unknown method"))?;
    if request.username.len() + request.password.len() + request.verifier.len() > CREDENTIALS_BYTES_MAX {
        return Err(Rejection::new(Code::Malformed, "the name or password is too long"));
    }
    if !secure && matches!(method, Method::Directory | Method::Provider) {
        return Err(Rejection::new(Code::PlaintextRefused, "this way to log in requires TLS"));
    }
    // Before a code is used up at the provider.
    barrier(backend).await?;
    let (user, hash) = first_factor(backend, method, request).await?;
    if ![0, user].contains(&request.user) {
        return Err(other_account());
    }
    let (auth, proof) = match hash {
        Some(hash) => (
            Auth::Password { user, digest: password_digest(&hash) },
            second_factor(backend, user, method, request).await?,
        ),
        None => (Auth::Anonymous, Proof::Link(CodeDigest::of(&request.password).0)),
    };
    let (token, token_hash) = token_where(secure, backend.entropy)?;
    let device = new_device_id(backend.entropy).map_err(no_randomness)?;
    match backend
        .write(
            auth,
            &EncodedOp::new(&SignIn { former: request.device, new: AddDevice { device, name, token_hash }, proof }),
        )
        .await?
    {
        Outcome::DeviceAdded { device } => Ok(Authenticated { user, device, token, stale: false }),
        Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
        _ => Err(unconfirmed()),
    }
}

/// Returns the user, and unless they have a login link, the stored hash that they have proved.
async fn first_factor<C: Cluster>(
    backend: &Backend<C>,
    method: Method,
    request: &OwnedSignIn,
) -> Result<(u64, Option<String>), Rejection> {
    let OwnedSignIn { username, password, url, verifier, .. } = request;
    let revision = sources(backend)?.revision();
    let wrong = || Rejection::new(Code::BadCredentials, "unknown user name or wrong password");
    let identity = match method {
        Method::Link => {
            return Ok((
                find_code(backend, CodeDigest::of(password), |it| it.invitation.login_ms != 0)
                    .await?
                    .value
                    .invitation
                    .user,
                None,
            ));
        }
        Method::Password => {
            checks::password(password)?;
            let account = backend
                .check_login::<Rejection>(username, password.to_string(), request.device)
                .await?
                .value
                .ok_or_else(wrong)?;
            return Ok((account.id, Some(account.password_hash)));
        }
        Method::Directory if username.is_empty() || password.is_empty() => return Err(wrong()),
        Method::Directory => {
            // Somebody who is logged in may have another name here than in the directory.
            let user = request.user;
            let own =
                backend.queries.run(move |reader| Ok(reader.user(user)?.zip(reader.password_hash(user)?))).await?;
            // The password of a local account must not reach the directory. Nor may the answer tell which accounts are local.
            if request.invitation.is_empty() && own.as_ref().is_some_and(|(_, hash)| self::method(hash) != method) {
                return Err(wrong());
            }
            let subject = own
                .filter(|(account, _)| account.name == **username)
                .and_then(|(_, hash)| chat_state::sign_in::external(&hash));
            // Windows shows names as DOMAIN\name.
            let key = subject.map_or_else(
                || Key::Name(username.rsplit('\\').take(1).collect()),
                |(_, subject)| Key::Subject(subject),
            );
            external::bind(backend, key, password).await?.ok_or_else(wrong)?
        }
        Method::Provider => external::redeem(backend, url, password, verifier).await?,
    };
    barrier(backend).await?;
    if sources(backend)?.revision() != revision {
        return Err(unconfirmed());
    }
    let hash = external_hash(method, &identity.subject);
    Ok((account_of(backend, &hash, identity, request).await?, Some(hash)))
}

/// Finds, links or creates the account of a verified person.
async fn account_of<C: Cluster>(
    backend: &Backend<C>,
    hash: &str,
    identity: Identity,
    request: &OwnedSignIn,
) -> Result<u64, Rejection> {
    let linked = |hash: String| backend.queries.run(move |reader| reader.user_linked(&hash));
    let op = match linked(hash.into()).await? {
        Some(user) if request.invitation.is_empty() || user == request.user => return Ok(user),
        _ if !request.invitation.is_empty() => {
            // Otherwise the link would be used up by a login that is then refused.
            let link = find_code(backend, CodeDigest::of(&request.invitation), |_| true).await?.value.invitation;
            if ![0, link.user].contains(&request.user) {
                return Err(other_account());
            }
            EncodedOp::new(&External::Claim(CodeDigest::of(&request.invitation).0, hash))
        }
        _ if request.user != 0 => return Err(other_account()),
        _ => {
            let username = if request.name.is_empty() { &*identity.username } else { &*request.name };
            checks::username(username)?;
            backend.may_sign_up(true)?;
            let nickname = check_nickname(&identity.nickname).map_or(username, |_| &identity.nickname);
            Signup::with_keys_in(username, nickname, hash, |signup| EncodedOp::new(&External::Provision(signup)))
        }
    };
    answer::of_outcome(&backend.write(Auth::Operator, &op).await?)?;
    barrier(backend).await?;
    linked(hash.into()).await?.ok_or_else(unconfirmed)
}

/// Judges the code. Only apply decides whether it counts, so a refusal here just saves a log entry.
async fn second_factor<C: Cluster>(
    backend: &Backend<C>,
    user: u64,
    method: Method,
    request: &OwnedSignIn,
) -> Result<Proof, Rejection> {
    let (factor, needed) =
        backend.queries.run(move |reader| Ok((reader.second_factor(user)?, reader.factor_needed(user)?))).await?;
    if request.otp.is_empty() || method == Method::Provider || (factor.is_none() && request.secret.is_empty()) {
        return needed.map_or(Ok(Proof::None), |refusal| Err(Rejection::from(&refusal)));
    }
    let key = factor_key(backend).await?;
    let now_s = backend.cluster.now_ms() / 1000;
    let Some(factor) =
        factor.filter(|old| request.secret.is_empty() || !old.is_released_to(request.device, now_s * 1000))
    else {
        let secret = Secret::from_base32(&request.secret)
            .ok_or_else(|| Rejection::new(Code::Malformed, "the secret must be 20 bytes in base32"))?;
        return Ok(Proof::Enrol(SecondFactor {
            step: secret.step_of(&request.otp, now_s).ok_or_else(|| {
                Rejection::new(Code::OtpNeeded, "this code is wrong: check it, and the clock of your phone")
            })?,
            sealed: secret.seal(&key, backend.entropy.bytes().map_err(no_randomness)?, user),
            recovery: secret.recovery_codes().iter().filter_map(|code| recovery_digest(code)).collect(),
            ..SecondFactor::default()
        }));
    };
    let otp = match (recovery_digest(&request.otp), Secret::open(&factor.sealed, &key, user)) {
        (Some(digest), _) if factor.recovery.contains(&digest) => Otp::Recovery(digest),
        (Some(_), _) => return Err(Rejection::from(&AdminRefusal::WrongOtp)),
        (None, Some(secret)) => Otp::Step(secret.step_of(&request.otp, now_s).unwrap_or(0)),
        (None, None) => {
            return Err(Rejection::new(
                Code::OtpNeeded,
                "the servers were restored, and only recovery codes work. Then turn two-factor authentication off and on",
            ));
        }
    };
    Ok(if request.remove { Proof::Remove(otp) } else { Proof::Otp(otp) })
}

/// The key for TOTP secrets, which is made at its first use.
async fn factor_key<C: Cluster>(backend: &Backend<C>) -> Result<[u8; 32], Rejection> {
    let records = &sources(backend)?.records;
    if let Stored { revision, value: None, .. } | Stored { revision, is_secret_lost: true, .. } =
        records.read::<FactorKey>()
    {
        // If another node was faster, the client's next attempt finds that key.
        _ = records.write(revision, &FactorKey, &backend.entropy.bytes().map_err(no_randomness)?).await;
    }
    records.read::<FactorKey>().secret.ok_or_else(unconfirmed)
}

async fn barrier<C: Cluster>(backend: &Backend<C>) -> Result<(), Rejection> {
    sources(backend)?.records.barrier().await.map_err(|_| unconfirmed())
}

fn unconfirmed() -> Rejection {
    Rejection::unconfirmed("you may log in")
}

fn other_account() -> Rejection {
    Rejection::new(Code::NotAllowed, "that is another account than the one of this device or link")
}
