//! Accounts and devices: sign-up, login, resumption with a token, passwords, deletion.

use chat_state::features::accounts::password_digest;
use chat_state::features::admin::ResetPassword;
use chat_state::features::settings::check_nickname;
use chat_state::features::{AddDevice, DeleteAccount, LoginDevice, Reauthenticate, RevokeDevice, SetPassword};
use chat_state::op::EncodedOp;
use chat_state::state::{Lookup, Person, Revocation};
use node_base::env::Entropy;
use node_consensus::raft::io::read::Freshness;
use sha2::{Digest, Sha256};
use sign_in::ldap::Key;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::session::server::Identity;
use wire::v2::item::Token;
use wire::v2::reply::{Lost, Session};
use wire::v2::request::Method;
use wire::v2::{Code, Reply};

use super::admin::{CodeDigest, find_code};
use super::external::directory::{self, Attempt, Checked, Client};
use super::origin::Origin;
use super::rejection::Rejection;
use super::requester::{Done, Requester, Update};
use super::{answer, checks, render};
use crate::service::auth::bearer::{FAMILY_BYTES, TokenStatus, new_device_id, resume_op, token_hash};
use crate::service::auth::blocklist;
use crate::service::auth::login_throttle::AccountHash;
use crate::service::backend::{Backend, Cluster, Read};

/// Way to log in. Debug output shows none of its fields, because they hold secrets.
pub(super) enum Authenticate {
    SignUp { username: String, nickname: String, password: String, device_name: String, invitation: Option<CodeDigest> },
    Reset { code: CodeDigest, password: String, device_name: String },
    LogIn { username: String, password: String, device: u64, device_name: String },
    Resume { device: u64, token: Option<Token>, incarnation: u64 },
    SerialLink { device: u64, token: Option<Token> },
}

impl std::fmt::Debug for Authenticate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Authenticate::SignUp { .. } => "SignUp",
            Authenticate::Reset { .. } => "Reset",
            Authenticate::LogIn { .. } => "LogIn",
            Authenticate::Resume { .. } => "Resume",
            Authenticate::SerialLink { .. } => "SerialLink",
        })
    }
}

/// Request about the own account, from a session that is logged in. Debug output hides passwords.
pub(super) enum AccountJob {
    LogOut,
    Show,
    Devices { skip: u64 },
    Revoke { device: u64 },
    Password { old: String, new: String },
    Reauthenticate { password: String },
    Delete { password: String, confirm: bool },
}

impl std::fmt::Debug for AccountJob {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            AccountJob::LogOut => "LogOut",
            AccountJob::Show => "Show",
            AccountJob::Devices { .. } => "Devices",
            AccountJob::Revoke { .. } => "Revoke",
            AccountJob::Password { .. } => "Password",
            AccountJob::Reauthenticate { .. } => "Reauthenticate",
            AccountJob::Delete { .. } => "Delete",
        })
    }
}

/// Signs up, resets a password, logs in or resumes. On a connection that is not `secure` a login gives no token, because
/// others could read it.
///
/// # Errors
/// [`Rejection`] when the client may not log in, or when a read or write fails.
pub(super) async fn enter<C: Cluster>(
    backend: &Backend<C>,
    enter: Authenticate,
    secure: bool,
    requester: Requester,
) -> Result<Done, Rejection> {
    let origin = if matches!(enter, Authenticate::SignUp { .. }) { Origin::SignUp } else { Origin::Existing };
    let entered = match enter {
        Authenticate::SignUp { username, nickname, password, device_name, invitation } => {
            check_admission(backend, invitation).await?;
            // This check comes before the account is created, so that a refusal leaves the user name free.
            checks::device_name(&device_name)?;
            let (user, auth) = sign_up(backend, (&username, &nickname), password, invitation).await?;
            add_device(backend, user, auth, &device_name, secure).await?
        }
        Authenticate::Reset { code, password, device_name } => {
            checks::device_name(&device_name)?;
            let (user, auth) = reset(backend, code, password).await?;
            add_device(backend, user, auth, &device_name, secure).await?
        }
        Authenticate::LogIn { username, password, device, device_name } => {
            log_in(backend, (username, password), device, &device_name, secure).await?
        }
        Authenticate::Resume { device, token, incarnation } => resume(backend, device, token, incarnation).await?,
        Authenticate::SerialLink { device, token } => resume_on_serial_link(backend, device, token).await?,
    };
    open_session(backend, entered, origin, requester).await
}

/// Replies to a successful login.
pub(super) async fn open_session<C: Cluster>(
    backend: &Backend<C>,
    entered: Authenticated,
    origin: Origin,
    requester: Requester,
) -> Result<Done, Rejection> {
    let Authenticated { user, device, token, stale } = entered;
    // The leader may report a write before this node has applied it. After the barrier the read below sees that write.
    let stale = stale || backend.cluster.barrier().await == Freshness::Stale;
    let read = backend.queries.run(move |reader| {
        // A new token of a bot is no takeover that its owner must learn of.
        let reset_ms = reader.user(user)?.map_or(0, |found| found.flags.reset_ms);
        Ok((reader.profile(user)?, reader.last_seq(device)?, reset_ms, reader.is_board(device)?))
    });
    let (account, last_seq, reset_ms, is_board) = read.await?;
    let account = account.ok_or_else(|| no_account(stale))?;
    let failed = backend.login_throttle.take_missed(AccountHash::of(&account.username));
    let session = Session {
        user,
        username: &account.username,
        nickname: &account.nickname,
        view_limit: u64::from(account.view_limit),
        device,
        token: if let SessionToken::Issued(issued) = token { Some(issued) } else { None },
        last_seq,
        stale,
        // Wrong passwords from before the sign-up do not concern the owner.
        failed_logins: if origin == Origin::SignUp { 0 } else { failed.into() },
        admin: account.admin,
        reset_ms,
        first_login: origin == Origin::FirstLogin,
    };
    let who = Identity { user, device, read_only: stale, is_board };
    let token_hash = match token {
        SessionToken::None => None,
        SessionToken::Issued(token) | SessionToken::Kept(token) => Some(token_hash(&token)),
    };
    let update = Update::LoggedIn { who, token_hash };
    Ok(Done { update, ..requester.reply(Reply::Session(session)) })
}

/// Account and device that have logged in.
pub(super) struct Authenticated {
    pub(super) user: u64,
    /// Device id; 0 without a majority, because no device can be created then.
    pub(super) device: u64,
    pub(super) token: SessionToken,
    pub(super) stale: bool,
}

/// The token that a session depends on. The session ends when that token is retired.
#[derive(Clone, Copy)]
pub(super) enum SessionToken {
    /// The login has issued none, because the connection is not secure or there is no majority.
    None,
    /// A new token, which the reply contains.
    Issued(Token),
    /// The token that the client has shown, and keeps.
    Kept(Token),
}

impl From<Option<Token>> for SessionToken {
    fn from(issued: Option<Token>) -> Self {
        issued.map_or(Self::None, Self::Issued)
    }
}

/// Checks the invitation, and whether the sign-up mode admits its holder or, without one, anybody.
async fn check_admission<C: Cluster>(backend: &Backend<C>, invitation: Option<CodeDigest>) -> Result<(), Rejection> {
    if let Some(code) = invitation {
        let found = find_code(backend, code, |found| found.person.is_none()).await?.value;
        // Otherwise a cluster that starts closed could not get its first administrator.
        if found.invitation.admin {
            return Ok(());
        }
    }
    backend.signup_refusal(invitation.is_some()).await?.map_or(Ok(()), |refusal| Err(Rejection::from(&refusal)))
}

/// Creates an account. Returns its id, and the credential for adding its first device.
async fn sign_up<C: Cluster>(
    backend: &Backend<C>,
    (username, nickname): (&str, &str),
    password: String,
    invitation: Option<CodeDigest>,
) -> Result<(u64, Auth), Rejection> {
    let nickname = if nickname.is_empty() { username } else { nickname };
    checks::username(username)?;
    check_nickname(nickname)?;
    check_new_password(backend, &password, [username, nickname]).await?;
    backend.may_sign_up(invitation.is_some())?;
    let hash = backend.passwords.hash(password).await?;
    match backend.register(username, nickname, hash.as_deref(), invitation.map(|code| code.0)).await? {
        Outcome::UserCreated { user } => Ok((user, Auth::Password { user, digest: password_digest(&hash) })),
        Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
        _ => Err(Rejection::new(Code::Malformed, "unexpected outcome of a sign-up")),
    }
}

/// Sets a password with a reset link. Returns the id of the account, and the credential for adding a device.
async fn reset<C: Cluster>(backend: &Backend<C>, code: CodeDigest, password: String) -> Result<(u64, Auth), Rejection> {
    let owner = find_code(backend, code, |found| found.invitation.is_reset()).await?.value.person;
    check_new_password(backend, &password, names(owner.as_ref())).await?;
    let hash = backend.passwords.hash(password).await?;
    let op = EncodedOp::new(&ResetPassword { digest: code.0, password_hash: hash.as_deref() });
    match backend.write(Auth::Anonymous, &op).await? {
        Outcome::Resumed { user } => Ok((user, Auth::Password { user, digest: password_digest(&hash) })),
        Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
        _ => Err(Rejection::from(&AdminRefusal::BadInvitation)),
    }
}

async fn log_in<C: Cluster>(
    backend: &Backend<C>,
    (username, password): (String, String),
    device: u64,
    device_name: &str,
    secure: bool,
) -> Result<Authenticated, Rejection> {
    checks::password(&password)?;
    let Read { value: account, stale } = backend.check_login::<Rejection>(&username, password, device).await?;
    let Some(account) = account else {
        if stale {
            return Err(Rejection::unconfirmed("user name and password are right"));
        }
        return Err(Rejection::new(Code::BadCredentials, "unknown user name or wrong password"));
    };
    // Apply refuses a suspended account too, but a login without a majority writes nothing.
    if account.suspended {
        return Err(Rejection::from(&AdminRefusal::Suspended));
    }
    let user = account.id;
    if let Some(refusal) = backend.queries.run(move |reader| reader.factor_needed(user)).await? {
        return Err(Rejection::from(&refusal));
    }
    let auth = Auth::Password { user, digest: password_digest(&account.password_hash) };
    if stale {
        let known = backend.queries.run(move |reader| reader.device(device)).await?;
        let known = known.is_some_and(|known| known.user == user && !known.revoked);
        return Ok(Authenticated { user, device: if known { device } else { 0 }, token: SessionToken::None, stale });
    }
    if device != 0 {
        let (token, token_hash) = token_where(secure, backend.entropy)?;
        let name = checks::device_name(device_name)?;
        match backend.write(auth, &EncodedOp::new(&LoginDevice { device, name, token_hash })).await? {
            // The device belongs to another user or was logged out, so the client becomes a new device.
            Outcome::Refused(Refusal::DeviceGone) => {}
            Outcome::Refused(refusal) => return Err(Rejection::from(&refusal)),
            _ => return Ok(Authenticated { user, device, token: token.into(), stale }),
        }
    }
    add_device(backend, user, auth, device_name, secure).await
}

async fn add_device<C: Cluster>(
    backend: &Backend<C>,
    user: u64,
    auth: Auth,
    device_name: &str,
    secure: bool,
) -> Result<Authenticated, Rejection> {
    let name = checks::device_name(device_name)?;
    let (token, token_hash) = token_where(secure, backend.entropy)?;
    let device = new_device_id(backend.entropy).map_err(no_randomness)?;
    match backend.write(auth, &EncodedOp::new(&AddDevice { device, name, token_hash })).await? {
        Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
        _ => Ok(Authenticated { user, device, token: token.into(), stale: false }),
    }
}

async fn resume<C: Cluster>(
    backend: &Backend<C>,
    device: u64,
    token: Option<Token>,
    incarnation: u64,
) -> Result<Authenticated, Rejection> {
    let old = token.ok_or(Rejection::from(&Refusal::TokenUnknown))?;
    // The sender is not authenticated yet, so only a token that the state knows may cause a log entry.
    let Read { value: status, stale } = backend.token_status(device, old).await?;
    let rank = match status {
        TokenStatus::Void => return Err(Rejection::from(&Refusal::TokenUnknown)),
        TokenStatus::Revoked => {
            if let Some(why) = backend.queries.run(move |reader| reader.factor_revocation(device)).await? {
                return Err(Rejection::revoked(why));
            }
            let why =
                "this device was logged out from another one, by a new password or by an administrator: log in again";
            return Err(Rejection::new(Code::Revoked, why));
        }
        // Without a majority the client keeps its token, because no successor can be stored.
        TokenStatus::Valid { who, .. } if stale => {
            return Ok(Authenticated { user: who.user, device, token: SessionToken::None, stale });
        }
        TokenStatus::Unknown => return Err(Rejection::unconfirmed("this token is valid")),
        // A used token may be a late request of the owner. Only apply can distinguish that from theft.
        TokenStatus::Valid { rank, .. } | TokenStatus::Replaced { rank } => rank,
    };
    backend.rate_limits.resume(backend.origin.network, device, matches!(status, TokenStatus::Replaced { .. }))?;
    let mut token = new_token(backend.entropy)?;
    token.0[..FAMILY_BYTES].copy_from_slice(&old.0[..FAMILY_BYTES]);
    let incarnation = (incarnation != 0).then(|| incarnation_hash(device, incarnation));
    match backend.write(Auth::Anonymous, &resume_op(device, &old, token_hash(&token), incarnation, rank)).await? {
        Outcome::Resumed { user } => {
            Ok(Authenticated { user, device, token: SessionToken::Issued(token), stale: false })
        }
        // It was logged out since the check above, which finds the reason at the next attempt.
        Outcome::Refused(Refusal::DeviceGone) => Err(Rejection::unconfirmed("this token is valid")),
        Outcome::Refused(refusal) => Err(Rejection::from(&refusal)),
        _ => Err(Rejection::from(&Refusal::TokenUnknown)),
    }
}

/// Resumes without rotating the token: the serial link's key is derived from it, and a board is spared a flash write.
async fn resume_on_serial_link<C: Cluster>(
    backend: &Backend<C>,
    device: u64,
    token: Option<Token>,
) -> Result<Authenticated, Rejection> {
    let shown = token.ok_or(Rejection::from(&Refusal::TokenUnknown))?;
    let Read { value: status, stale } = backend.token_status(device, shown).await?;
    match status {
        TokenStatus::Valid { who, .. } => {
            // Beyond the rate limit only this log entry is left out, because the session needs none.
            if !stale && backend.rate_limits.resume(backend.origin.network, device, false).is_ok() {
                backend.note_uses(vec![device]);
            }
            Ok(Authenticated { user: who.user, device, token: SessionToken::Kept(shown), stale })
        }
        TokenStatus::Unknown => Err(Rejection::unconfirmed("this token is valid")),
        _ => Err(Rejection::from(&Refusal::TokenUnknown)),
    }
}

/// Hash under which the state keeps a client's incarnation number. The hashed text is longer than a token, so no token
/// has the same hash.
fn incarnation_hash(device: u64, incarnation: u64) -> [u8; 32] {
    let digest = Sha256::new().chain_update(b"the life of a device").chain_update(device.to_be_bytes());
    digest.chain_update(incarnation.to_be_bytes()).finalize().into()
}

/// Runs a request about the own account.
///
/// # Errors
/// [`Rejection`] when the password is wrong, when apply refuses the write, or when a read or write fails.
pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: AccountJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    let who @ Identity { user, device, .. } = requester.who;
    let revoke = |revoked| EncodedOp::new(&RevokeDevice { device: revoked });
    match job {
        AccountJob::LogOut => {
            written(&backend.write(Auth::Device { device }, &revoke(device)).await?)?;
            Ok(Done { update: Update::LoggedOut, ..requester.reply(answer::done()) })
        }
        AccountJob::Revoke { device: other } => match backend.write(Auth::Device { device }, &revoke(other)).await? {
            Outcome::Refused(Refusal::DeviceGone) => Err(Rejection::new(Code::NoSuchDevice, "no such device")),
            outcome => written(&outcome).map(|()| requester.reply(answer::done())),
        },
        AccountJob::Show => {
            let Read { value, stale } = backend.read(who, move |reader, _| reader.profile(user)).await?;
            let account = value.ok_or_else(|| no_account(stale))?;
            Ok(requester.reply(Reply::Profile(render::account(&account, stale))))
        }
        AccountJob::Devices { skip } => {
            let Read { value: devices, stale } = backend.read(who, move |reader, _| reader.devices(user)).await?;
            let rest = usize::try_from(skip).ok().and_then(|skip| devices.get(skip..)).unwrap_or_default();
            Ok(requester.reply(Reply::Devices(render::devices(rest, device, stale))))
        }
        AccountJob::Password { old, new } => {
            let owner = backend.queries.run(move |reader| reader.person(user)).await?;
            check_new_password(backend, &new, names(owner.as_ref())).await?;
            let auth = prove(backend, who, old, true).await?;
            let hash = backend.passwords.hash(new).await?;
            // This device is logged out too. Whoever has copied its token is the same device to the cluster, and only
            // the new password tells the two apart.
            written_with(
                &backend.write(auth, &EncodedOp::new(&SetPassword { password_hash: hash.as_deref() })).await?,
            )?;
            let update = Update::Revoked(Box::new(Rejection::revoked(Revocation::PasswordChanged)));
            Ok(Done { update, ..requester.reply(answer::done()) })
        }
        AccountJob::Reauthenticate { password } => {
            let hash = backend.read(who, move |reader, _| reader.password_hash(user)).await?.value.unwrap_or_default();
            let auth = match hash.subject() {
                Some(subject) if hash.method() == Method::Directory => {
                    confirm_at_directory(backend, device, subject, &password).await?;
                    Auth::Password { user, digest: password_digest(&hash) }
                }
                _ => prove(backend, who, password, true).await?,
            };
            written_with(&backend.write(auth, &EncodedOp::new(&Reauthenticate { device })).await?)?;
            Ok(requester.reply(answer::done()))
        }
        AccountJob::Delete { password, confirm } => {
            let auth = prove(backend, who, password, confirm).await?;
            let now_ms = backend.cluster.now_ms();
            let read = backend
                .read(who, move |reader, _| Ok((reader.unread_total(user)?, reader.listed_account(user, now_ms)?)));
            let Read { value: (count, account), stale } = read.await?;
            if confirm {
                written_with(&backend.write(auth, &EncodedOp::new(&DeleteAccount)).await?)?;
            }
            let update = if confirm { Update::AccountDeleted } else { Update::Nothing };
            let webhooks = account.iter().flat_map(|own| &own.webhooks).map(String::as_str).collect();
            let alarm_rooms = account.iter().flat_map(|own| &own.alarm_rooms).map(String::as_str).collect();
            Ok(Done { update, ..requester.reply(Reply::Lost(Lost { count, stale, webhooks, alarm_rooms })) })
        }
    }
}

/// Checks the password of the person `subject` at the directory, for their logged-in `device`.
async fn confirm_at_directory<C: Cluster>(
    backend: &Backend<C>,
    device: u64,
    subject: Vec<u8>,
    password: &str,
) -> Result<(), Rejection> {
    // No name was typed, so the attempt is counted under one that only this person has.
    let name = &data_encoding::HEXLOWER.encode(&subject);
    let attempt = Attempt { key: Some(Key::Subject(subject)), name, password, client: Client::LoggedIn { device } };
    match directory::check_password(backend, attempt).await? {
        Checked::Accepted(_) => Ok(()),
        Checked::Refused => Err(wrong_password()),
        Checked::NotActive => Err(Rejection::new(Code::NotAllowed, "your organisation has disabled this account")),
    }
}

/// Checks the password of the logged-in user. Returns the credential for a write that it permits.
///
/// A password that `permits_write` is refused without a majority, because it may have been changed on other nodes.
async fn prove<C: Cluster>(
    backend: &Backend<C>,
    who: Identity,
    password: String,
    permits_write: bool,
) -> Result<Auth, Rejection> {
    let read = backend.read(who, move |reader, _| {
        // Both reads see the same state, so the name is the account's current one.
        let Some(user) = reader.user(who.user)? else { return Ok(None) };
        reader.account(&user.name)
    });
    let Read { value: account, stale } = read.await?;
    let unconfirmed = || Err(Rejection::unconfirmed("this is your password"));
    if stale && permits_write {
        return unconfirmed();
    }
    let account = account.ok_or_else(Rejection::account_unknown)?;
    backend.note_reset(&account);
    let attempt = backend.login_attempt(&account.name, who.device);
    let digest = password_digest(&account.password_hash);
    if account.password_hash.is_external() {
        return Err(Rejection::from(&AdminRefusal::IsExternal));
    }
    checks::password(&password)?;
    match backend.passwords.verify(attempt, password, Some(account.password_hash)).await? {
        true => Ok(Auth::Password { user: who.user, digest }),
        false if stale => unconfirmed(),
        false => Err(wrong_password()),
    }
}

async fn check_new_password<C: Cluster>(
    backend: &Backend<C>,
    digest: &str,
    [username, nickname]: [&str; 2],
) -> Result<(), Rejection> {
    checks::password(digest)?;
    let organisation = backend.queries.run(|reader| reader.organisation()).await?;
    let text = "this password is too easy to guess. Choose another, such as three or four unrelated words";
    if blocklist::contains(digest, &[username, nickname, &organisation]) {
        Err(Rejection::new(Code::WeakPassword, text))
    } else {
        Ok(())
    }
}

fn names(person: Option<&Person>) -> [&str; 2] {
    person.map_or([""; 2], |person| [&person.username, &person.nickname])
}

fn wrong_password() -> Rejection {
    Rejection::new(Code::WrongPassword, "wrong password")
}

/// Checks the outcome of a write that the user's password permitted.
fn written_with(outcome: &Outcome) -> Result<(), Rejection> {
    match outcome {
        Outcome::Refused(Refusal::PasswordChanged) => Err(wrong_password()),
        outcome => written(outcome),
    }
}

/// Refusal for an account that was not found. After a `stale` read the account may still exist.
fn no_account(stale: bool) -> Rejection {
    if stale { Rejection::account_unknown() } else { Rejection::from(&Refusal::NoSuchUser) }
}

fn written(outcome: &Outcome) -> Result<(), Rejection> {
    answer::of_outcome(outcome).map(|_| ())
}

/// Creates a token and its stored hash if the connection is `secure`, and nothing otherwise.
pub(super) fn token_where(secure: bool, entropy: Entropy) -> Result<(Option<Token>, Option<[u8; 32]>), Rejection> {
    let token = secure.then(|| new_token(entropy)).transpose()?;
    Ok((token, token.as_ref().map(token_hash)))
}

fn new_token(entropy: Entropy) -> Result<Token, Rejection> {
    Ok(Token(entropy.bytes().map_err(no_randomness)?))
}

pub(super) fn no_randomness(error: getrandom::Error) -> Rejection {
    tracing::error!(%error, "the system's random number generator failed");
    Rejection::new(Code::ReadFailed, "the system's random source failed")
}
