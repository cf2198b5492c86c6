//! Accounts and devices: sign-up, login, resumption with a token, passwords, deletion.

use sha2::{Digest, Sha256};
use wire::replication::command::{Command, Outcome, Refusal};
use wire::session::server::Identity;
use wire::v2::item::Token;
use wire::v2::reply::{Lost, Session};
use wire::v2::{Code, Reply};

use super::answer;
use super::asker::{Asker, Done, Update};
use super::refusal::No;
use super::{checks, render};
use crate::chat::state::{Lookup, Revocation};
use crate::env::Entropy;
use crate::raft::read::Freshness;
use crate::service::backend::{Backend, Cluster, Read};
use crate::service::bearer::{FAMILY_BYTES, TokenStatus, resume_command, token_hash};
use crate::service::entitled::{new_device_id, password_digest};
use crate::service::guesses::AccountHash;

/// Way to log in. Debug output shows none of its fields, because they hold secrets.
pub(super) enum Enter {
    SignUp { username: String, nickname: String, password: String, device_name: String, open: bool },
    LogIn { username: String, password: String, device: u64, device_name: String },
    Resume { device: u64, token: Option<Token>, life: u64 },
    OnLine { device: u64, token: Option<Token> },
}

impl std::fmt::Debug for Enter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Enter::SignUp { .. } => "SignUp",
            Enter::LogIn { .. } => "LogIn",
            Enter::Resume { .. } => "Resume",
            Enter::OnLine { .. } => "OnLine",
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
            AccountJob::Delete { .. } => "Delete",
        })
    }
}

/// Signs up, logs in or resumes. On a connection that is not `secure` a login gives no token, because others could read
/// it.
///
/// # Errors
/// [`No`] when the client may not log in, or when a read or write fails.
pub(super) async fn enter<C: Cluster>(
    backend: &Backend<C>,
    enter: Enter,
    secure: bool,
    asker: Asker,
) -> Result<Done, No> {
    let is_new = matches!(enter, Enter::SignUp { .. });
    let entered = match enter {
        Enter::SignUp { username, nickname, password, device_name, open } => {
            if !open {
                return Err(No::new(Code::SignupClosed, "accounts are not made here: ask whoever runs this server"));
            }
            // This check comes before the account is created, so that a refusal leaves the user name free.
            checks::device_name(&device_name)?;
            let checked = sign_up(backend, &username, &nickname, password).await?;
            add_device(backend, checked, &device_name, secure).await?
        }
        Enter::LogIn { username, password, device, device_name } => {
            log_in(backend, (username, password), device, &device_name, secure).await?
        }
        Enter::Resume { device, token, life } => resume(backend, device, token, life).await?,
        Enter::OnLine { device, token } => resume_on_line(backend, device, token).await?,
    };
    let Entered { user, device, token, stale } = entered;
    // The leader may report a write before this node has applied it. After the barrier the read below sees that write.
    let stale = stale || backend.cluster.barrier().await == Freshness::Stale;
    let read = backend.queries.run(move |reader| Ok((reader.profile(user)?, reader.last_seq(device)?))).await;
    let (account, last_seq) = read?;
    let account = account.ok_or_else(|| no_account(stale))?;
    let failed = backend.guesses.take_missed(AccountHash::of(&account.username));
    let session = Session {
        user,
        username: &account.username,
        nickname: &account.nickname,
        view_limit: u64::from(account.view_limit),
        device,
        token,
        last_seq,
        stale,
        // Wrong passwords from before the sign-up do not concern the owner.
        failed_logins: if is_new { 0 } else { failed.into() },
    };
    let update = Update::LoggedIn(Identity { user, device, read_only: stale });
    Ok(Done { update, ..asker.reply(Reply::Session(session)) })
}

/// Account whose password was checked, with the digest of the hash that it was checked against.
#[derive(Clone, Copy)]
struct Checked {
    user: u64,
    password: [u8; 32],
}

/// Account and device that have logged in.
struct Entered {
    user: u64,
    /// Device id; 0 without a majority, because no device can be created then.
    device: u64,
    token: Option<Token>,
    stale: bool,
}

async fn sign_up<C: Cluster>(
    backend: &Backend<C>,
    username: &str,
    nickname: &str,
    password: String,
) -> Result<Checked, No> {
    let nickname = if nickname.is_empty() { username } else { nickname };
    checks::username(username)?;
    checks::nickname(nickname)?;
    checks::password(&password)?;
    backend.may_sign_up()?;
    let hash = backend.passwords.hash(password).await?;
    match backend.register(username, nickname, &hash).await? {
        Outcome::UserCreated { user } => Ok(Checked { user, password: password_digest(&hash) }),
        Outcome::Refused(refusal) => Err(No::from(&refusal)),
        _ => Err(No::new(Code::Malformed, "that is no account")),
    }
}

async fn log_in<C: Cluster>(
    backend: &Backend<C>,
    (username, password): (String, String),
    device: u64,
    device_name: &str,
    secure: bool,
) -> Result<Entered, No> {
    checks::password(&password)?;
    let Read { value: account, stale } = backend.check_login::<No>(&username, password, device).await?;
    let Some(account) = account else {
        if stale {
            return Err(No::unconfirmed("user name and password are right"));
        }
        return Err(No::new(Code::BadCredentials, "unknown user name or wrong password"));
    };
    let (user, password) = (account.id, password_digest(&account.password_hash));
    if stale {
        let known = backend.queries.run(move |reader| reader.device(device)).await?;
        let known = known.is_some_and(|known| known.user == user && !known.revoked);
        return Ok(Entered { user, device: if known { device } else { 0 }, token: None, stale });
    }
    if device != 0 {
        let (token, token_hash) = token_where(secure, backend.entropy)?;
        let name = checks::device_name(device_name)?;
        let command = Command::LoginDevice { user, device, token_hash, name };
        match backend.write_with(user, password, &command).await? {
            // The device belongs to another user or was logged out, so the client becomes a new device.
            Outcome::Refused(Refusal::DeviceGone) => {}
            Outcome::Refused(refusal) => return Err(No::from(&refusal)),
            _ => return Ok(Entered { user, device, token, stale }),
        }
    }
    add_device(backend, Checked { user, password }, device_name, secure).await
}

async fn add_device<C: Cluster>(
    backend: &Backend<C>,
    Checked { user, password }: Checked,
    device_name: &str,
    secure: bool,
) -> Result<Entered, No> {
    let name = checks::device_name(device_name)?;
    let (token, token_hash) = token_where(secure, backend.entropy)?;
    let device = new_device_id(backend.entropy).map_err(no_randomness)?;
    match backend.write_with(user, password, &Command::AddDevice { user, device, name, token_hash }).await? {
        Outcome::Refused(refusal) => Err(No::from(&refusal)),
        _ => Ok(Entered { user, device, token, stale: false }),
    }
}

async fn resume<C: Cluster>(backend: &Backend<C>, device: u64, token: Option<Token>, life: u64) -> Result<Entered, No> {
    let old = token.ok_or(No::from(&Refusal::TokenUnknown))?;
    // The sender is not authenticated yet, so only a token that the state knows may cause a log entry.
    let Read { value: status, stale } = backend.token_status(device, old).await?;
    match status {
        TokenStatus::Void => return Err(No::from(&Refusal::TokenUnknown)),
        // Without a majority the client keeps its token, because no successor can be stored.
        TokenStatus::Valid { who, .. } if stale => return Ok(Entered { user: who.user, device, token: None, stale }),
        TokenStatus::Unknown => return Err(No::unconfirmed("this token is valid")),
        // A used token may be a late request of the owner. Only apply can distinguish that from theft.
        TokenStatus::Valid { .. } | TokenStatus::Replaced => {}
    }
    backend.allowances.resume(backend.origin.network, device, status == TokenStatus::Replaced)?;
    let mut token = new_token(backend.entropy)?;
    token.0[..FAMILY_BYTES].copy_from_slice(&old.0[..FAMILY_BYTES]);
    let life = (life != 0).then(|| life_hash(device, life));
    let command = resume_command(backend.cluster.rules(), device, &old, token_hash(&token), life);
    match backend.write(&command).await? {
        Outcome::Resumed { user } => Ok(Entered { user, device, token: Some(token), stale: false }),
        // The answer is the same as for a wrong token, so it does not reveal that the device existed.
        Outcome::Refused(Refusal::DeviceGone) => Err(No::from(&Refusal::TokenUnknown)),
        Outcome::Refused(refusal) => Err(No::from(&refusal)),
        _ => Err(No::from(&Refusal::TokenUnknown)),
    }
}

/// Resumes without a successor of the token. The line's key comes from the token, and a board's flash is spared a write.
async fn resume_on_line<C: Cluster>(backend: &Backend<C>, device: u64, token: Option<Token>) -> Result<Entered, No> {
    let shown = token.ok_or(No::from(&Refusal::TokenUnknown))?;
    let Read { value: status, stale } = backend.token_status(device, shown).await?;
    match status {
        TokenStatus::Valid { who, seen_ms } => {
            backend.note_use(device, seen_ms);
            Ok(Entered { user: who.user, device, token: None, stale })
        }
        TokenStatus::Unknown => Err(No::unconfirmed("this token is valid")),
        _ => Err(No::from(&Refusal::TokenUnknown)),
    }
}

/// Hash under which the state keeps a client's `life` number. The hashed text is longer than a token, so no token has
/// the same hash.
fn life_hash(device: u64, life: u64) -> [u8; 32] {
    let digest = Sha256::new().chain_update(b"the life of a device").chain_update(device.to_be_bytes());
    digest.chain_update(life.to_be_bytes()).finalize().into()
}

/// Runs a request about the own account.
///
/// # Errors
/// [`No`] when the password is wrong, when apply refuses the write, or when a read or write fails.
pub(super) async fn run<C: Cluster>(backend: &Backend<C>, job: AccountJob, asker: Asker) -> Result<Done, No> {
    let who @ Identity { user, device, .. } = asker.who;
    match job {
        AccountJob::LogOut => {
            written(&backend.write_as(who, &Command::RevokeDevice { user, device }).await?)?;
            Ok(Done { update: Update::LoggedOut, ..asker.reply(answer::done()) })
        }
        AccountJob::Revoke { device } => match backend.write_as(who, &Command::RevokeDevice { user, device }).await? {
            Outcome::Refused(Refusal::DeviceGone) => Err(No::new(Code::NoSuchDevice, "you have no such device")),
            outcome => written(&outcome).map(|()| asker.reply(answer::done())),
        },
        AccountJob::Show => {
            let Read { value, stale } = backend.read(who, move |reader, _| reader.profile(user)).await?;
            let account = value.ok_or_else(|| no_account(stale))?;
            Ok(asker.reply(Reply::Profile(render::account(&account, stale))))
        }
        AccountJob::Devices { skip } => {
            let Read { value: devices, stale } = backend.read(who, move |reader, _| reader.devices(user)).await?;
            let rest = usize::try_from(skip).ok().and_then(|skip| devices.get(skip..)).unwrap_or_default();
            Ok(asker.reply(Reply::Devices(render::devices(rest, device, stale))))
        }
        AccountJob::Password { old, new } => {
            checks::password(&new)?;
            let checked = prove(backend, who, old, true).await?;
            let hash = backend.passwords.hash(new).await?;
            // This device is logged out too. Whoever has copied its token is the same device to the cluster, and only
            // the new password tells the two apart.
            let command = Command::SetPassword { user, password_hash: &hash, keep_device: 0 };
            written_with(&backend.write_with(user, checked, &command).await?)?;
            let update = Update::Revoked(Box::new(No::revoked(Revocation::PasswordChanged)));
            Ok(Done { update, ..asker.reply(answer::done()) })
        }
        AccountJob::Delete { password, confirm } => {
            let checked = prove(backend, who, password, confirm).await?;
            let Read { value: count, stale } = backend.read(who, move |reader, _| reader.unread_total(user)).await?;
            if confirm {
                written_with(&backend.write_with(user, checked, &Command::DeleteAccount { user }).await?)?;
            }
            let update = if confirm { Update::AccountDeleted } else { Update::Nothing };
            Ok(Done { update, ..asker.reply(Reply::Lost(Lost { count, stale })) })
        }
    }
}

/// Checks the password of the logged-in user. Returns the [`password_digest`] of the hash that it was checked against.
///
/// A password that `permits_write` is refused without a majority, because it may have been changed on other nodes.
async fn prove<C: Cluster>(
    backend: &Backend<C>,
    who: Identity,
    password: String,
    permits_write: bool,
) -> Result<[u8; 32], No> {
    checks::password(&password)?;
    let read = backend.read(who, move |reader, _| {
        // Both reads see the same state, so the name is the account's current one.
        let Some(user) = reader.user(who.user)? else { return Ok(None) };
        reader.account(&user.name)
    });
    let Read { value: account, stale } = read.await?;
    let unconfirmed = || Err(No::unconfirmed("this is your password"));
    if stale && permits_write {
        return unconfirmed();
    }
    let account = account.ok_or_else(No::account_unknown)?;
    let (guess, checked) = (backend.guess_on(&account.name, who.device), password_digest(&account.password_hash));
    match backend.passwords.verify(guess, password, Some(account.password_hash)).await? {
        true => Ok(checked),
        false if stale => unconfirmed(),
        false => Err(wrong_password()),
    }
}

fn wrong_password() -> No {
    No::new(Code::WrongPassword, "this is not your password")
}

/// Checks the outcome of a write that the user's password permitted.
fn written_with(outcome: &Outcome) -> Result<(), No> {
    match outcome {
        Outcome::Refused(Refusal::PasswordChanged) => Err(wrong_password()),
        outcome => written(outcome),
    }
}

/// Refusal for an account that was not found. After a `stale` read the account may still exist.
fn no_account(stale: bool) -> No {
    if stale { No::account_unknown() } else { No::from(&Refusal::NoSuchUser) }
}

fn written(outcome: &Outcome) -> Result<(), No> {
    answer::of_outcome(outcome).map(|_| ())
}

/// Creates a token and its stored hash if the connection is `secure`, and nothing otherwise.
fn token_where(secure: bool, entropy: Entropy) -> Result<(Option<Token>, Option<[u8; 32]>), No> {
    let token = secure.then(|| new_token(entropy)).transpose()?;
    Ok((token, token.as_ref().map(token_hash)))
}

fn new_token(entropy: Entropy) -> Result<Token, No> {
    Ok(Token(entropy.bytes().map_err(no_randomness)?))
}

fn no_randomness(error: getrandom::Error) -> No {
    tracing::error!(%error, "the system has no random numbers");
    No::new(Code::ReadFailed, "this server cannot make secrets now")
}
