//! The reads of administration, and the lookup of invitation codes (docs/adr/0049). The writes need no code here,
//! because apply authorizes them.

use chat_state::features::admin::invitations::code_digest;
use chat_state::features::powers::Power;
use chat_state::state::Lookup as _;
use node_base::causes::causes;
use node_base::limits::AUTH_FAILURE_DELAY;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::admin::ListedInvitation;
use node_storage::query::{QueryError, StateReader};
use sign_in::ldap::Directory;
use sign_in::oidc::Provider;
use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::names::Pattern;
use wire::replication::command::{AdminRefusal, RoomRefusal};
use wire::session::server::Identity;
use wire::v2::admin::{Invitation, Setting};
use wire::v2::room::Role;
use wire::v2::{Code, Reply, reply, request};

use super::queries::at_most;
use super::rejection::Rejection;
use super::requester::{Done, Requester};
use super::{health, render};
use crate::service::backend::{Backend, Cluster, Read};

/// Accounts, invitations or audit rows in one reply. Each is about as long as a person or two.
const ROWS_PER_REPLY_MAX: usize = PEOPLE_PER_REPLY_MAX;

/// Cost of counting old messages, in small requests. Anybody can own a room, and the count reads all of it.
const COUNT_UNITS: u32 = 10;

/// A read that only administrators may make.
#[derive(Debug)]
pub(super) enum AdminJob {
    Accounts { pattern: Pattern, skip: u64, limit: u64 },
    Boards { skip: u64 },
    Invitations { skip: u64 },
    Reports(request::Before),
    Audit(request::Before),
    AllRooms { pattern: Pattern, skip: u64, count: usize },
    Health { examine: bool },
    Backup,
}

impl AdminJob {
    fn power(&self) -> Power {
        match self {
            AdminJob::Accounts { .. }
            | AdminJob::Boards { .. }
            | AdminJob::Invitations { .. }
            | AdminJob::Audit(_)
            | AdminJob::AllRooms { .. }
            | AdminJob::Health { .. } => Power::Overview,
            // A report holds a copy of a private message, and says who has made it. A backup holds all messages.
            AdminJob::Reports(_) | AdminJob::Backup => Power::Sensitive,
        }
    }
}

/// SHA-256 of the code of an invitation or reset link. Requests are hashed at once, so no job holds a code.
#[derive(Debug, Clone, Copy)]
pub(super) struct CodeDigest(pub(super) [u8; 32]);

impl CodeDigest {
    pub(super) fn of(code: &str) -> CodeDigest {
        CodeDigest(code_digest(code))
    }
}

/// Runs a read for an administrator. The role is checked in the same state as the read.
///
/// # Errors
/// [`Rejection`] when the user may not make this read now, or when the read fails.
pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: AdminJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    let Identity { user, device, .. } = requester.who;
    let now_ms = backend.cluster.now_ms();
    let found = match job {
        AdminJob::Health { examine } => health::collect(backend, examine, requester).await?,
        _ => None,
    };
    let backup_url = match job {
        AdminJob::Backup => backup_url(backend, requester.who, job.power()).await?,
        _ => String::new(),
    };
    let read = backend.read(requester.who, move |reader, stale| {
        if let Some(refusal) = reader.admin_refusal(user, device, job.power(), now_ms)? {
            return Ok(Err(rejection_of(&refusal, stale)));
        }
        Ok(Ok(match job {
            AdminJob::Accounts { pattern, skip, limit } => {
                let (rows, total) = reader.accounts(pattern, skip, at_most(limit, ROWS_PER_REPLY_MAX), now_ms)?;
                let more = total > skip.saturating_add(rows.len() as u64);
                let accounts = rows.iter().map(render::account_info).collect();
                requester.reply(Reply::Accounts(reply::Accounts { accounts, total, more, stale }))
            }
            AdminJob::Boards { skip } => {
                let (rows, more) = reader.boards(skip, ROWS_PER_REPLY_MAX, now_ms)?;
                let accounts = rows.iter().map(render::account_info).collect();
                requester.reply(Reply::Accounts(reply::Accounts { accounts, total: 0, more, stale }))
            }
            AdminJob::Invitations { skip } => {
                let (rows, more) = reader.invitations(now_ms, skip, ROWS_PER_REPLY_MAX)?;
                let invitations = rows.iter().map(render::invitation).collect();
                requester.reply(Reply::Invitations(reply::Invitations { invitations, more, stale }))
            }
            AdminJob::Reports(request::Before { before, limit }) => {
                let (rows, more) = reader.reports(user, before, at_most(limit, ROWS_PER_REPLY_MAX))?;
                let reports = rows.iter().map(render::report).collect();
                requester.reply(Reply::Reports(reply::Reports { reports, more, stale }))
            }
            AdminJob::Audit(request::Before { before, limit }) => {
                let (rows, more) = reader.audit_log(before, at_most(limit, ROWS_PER_REPLY_MAX))?;
                let audit = rows.iter().map(render::audit_entry).collect();
                requester.reply(Reply::Audit(reply::Audit { audit, more, stale }))
            }
            AdminJob::AllRooms { pattern, skip, count } => {
                let (rooms, more) = reader.all_rooms(user, &pattern, skip, count)?;
                requester.reply(Reply::Conversations(render::directory(&rooms, more, stale)))
            }
            AdminJob::Backup => {
                requester.reply(Reply::Transfer(reply::Transfer { url: &backup_url, ..Default::default() }))
            }
            AdminJob::Health { .. } => match found {
                Some(found) => health::reply(reader, requester, &found, now_ms, stale)?,
                // The user was promoted between the two reads.
                None => return Ok(Err(rejection_of(&AdminRefusal::NeedsAdmin, stale))),
            },
        }))
    });
    read.await?.value
}

/// Returns the URL of a backup. The user's `power` is checked first, because the other checks read the disk, and their
/// errors are for administrators only.
async fn backup_url<C: Cluster>(backend: &Backend<C>, who: Identity, power: Power) -> Result<String, Rejection> {
    let now_ms = backend.cluster.now_ms();
    let rejection = backend.read(who, move |reader, stale| {
        Ok(match reader.admin_refusal(who.user, who.device, power, now_ms)? {
            Some(refusal) => Some(rejection_of(&refusal, stale)),
            None => stale.then(|| Rejection::unconfirmed("you may download a backup")),
        })
    });
    if let Some(rejection) = rejection.await?.value {
        return Err(rejection);
    }
    backend.cluster.backup_url(who.device).await.map_err(|refusal| Rejection::new(Code::NotAllowed, causes(&refusal)))
}

/// Converts the refusal of an administrator's read. After a `stale` read, the promotion may be missing here.
fn rejection_of(refusal: &AdminRefusal, stale: bool) -> Rejection {
    if stale && *refusal == AdminRefusal::NeedsAdmin {
        return Rejection::unconfirmed("you are an administrator");
    }
    Rejection::from(refusal)
}

/// Answers `policy`.
///
/// # Errors
/// [`Rejection`] when the request asks for a count and the user may not set that period, or when a read fails.
pub(super) async fn policy<C: Cluster>(
    backend: &Backend<C>,
    request @ request::Policy { days, conversation }: request::Policy,
    requester: Requester,
) -> Result<Done, Rejection> {
    let now_ms = backend.cluster.now_ms();
    if days != 0 {
        backend.rate_limits.request(requester.who.user, COUNT_UNITS)?;
    }
    let read = backend.read(requester.who, move |reader, stale| {
        if days != 0
            && let Some(rejection) = retention_refusal(reader, requester.who, conversation, now_ms, stale)?
        {
            return Ok(Err(rejection));
        }
        let policy = crate::service::policy::read(reader, &request, now_ms)?;
        Ok(Ok(requester.reply(Reply::Policy(reply::Policy { stale, ..policy.wire() }))))
    });
    read.await?.value
}

/// The reason why `who` may not preview the retention period of `room`, or of the cluster if that is 0.
fn retention_refusal(
    reader: &StateReader,
    who: Identity,
    room: u64,
    now_ms: u64,
    stale: bool,
) -> Result<Option<Rejection>, QueryError> {
    let admin_refusal = reader.admin_refusal(who.user, who.device, Power::Overview, now_ms)?;
    if room == 0 {
        return Ok(admin_refusal.map(|refusal| rejection_of(&refusal, stale)));
    }
    Ok(match reader.role_in_room(who.user, room)? {
        Some(role) if admin_refusal.is_none() || role == Role::Owner => None,
        Some(role) if role.is_member() => Some(Rejection::from(&RoomRefusal::NeedsOwner)),
        Some(_) | None => Some(Rejection::no_such_conversation(stale)),
    })
}

/// Answers `about`, which needs no login. It does not wait for a majority, because a login page waits for it.
///
/// # Errors
/// [`Rejection`] when the read fails.
pub(super) async fn about<C: Cluster>(backend: &Backend<C>, requester: Requester) -> Result<Done, Rejection> {
    let sources = backend.cluster.sources();
    // A source whose record is unreadable is not offered, because a login with it would fail.
    let directory =
        sources.and_then(|it| it.records.read::<Directory>().ok()?.value).map(|it| it.name).unwrap_or_default();
    let provider =
        sources.and_then(|it| it.records.read::<Provider>().ok()?.value).map(|it| it.name).unwrap_or_default();
    let read = backend.queries.run(move |reader| {
        let signup = reader.setting(Setting::Signup)?;
        let password_length = reader.setting(Setting::PasswordLength)?;
        Ok(requester.reply(Reply::About(reply::About {
            name: &reader.organisation()?,
            signup,
            password_length,
            directory: &directory,
            provider: &provider,
        })))
    });
    Ok(read.await?)
}

/// Answers `invitation`, which needs no login. The reply has neither the label nor the uses.
///
/// # Errors
/// The errors of [`find_code`].
pub(super) async fn invitation<C: Cluster>(
    backend: &Backend<C>,
    code: CodeDigest,
    requester: Requester,
) -> Result<Done, Rejection> {
    let Read { value: found, stale } = find_code(backend, code, |_| true).await?;
    let invitations =
        vec![Invitation { uses: 0, label: "", count: 0, usernames: Vec::new(), ..render::invitation(&found) }];
    Ok(requester.reply(Reply::Invitations(reply::Invitations { invitations, more: false, stale })))
}

/// Finds a valid invitation or reset link of the kind that `is_wanted` selects, without using it. Callers do so before
/// they hash a password, so a wrong code costs neither a hash nor a log entry.
///
/// A wrong code is throttled like a wrong token: it is logged, and refused after [`AUTH_FAILURE_DELAY`]. Nobody can guess
/// 128 bits, and a limit for each subnet would let one pupil lock out the class.
///
/// # Errors
/// [`Rejection`] when there is none. Without a majority it is temporary, because this node may lack the entry.
pub(super) async fn find_code<C: Cluster>(
    backend: &Backend<C>,
    CodeDigest(digest): CodeDigest,
    is_wanted: fn(&ListedInvitation) -> bool,
) -> Result<Read<ListedInvitation>, Rejection> {
    let stale = backend.cluster.barrier().await == Freshness::Stale;
    let now_ms = backend.cluster.now_ms();
    match backend.queries.run(move |reader| reader.valid_invitation(&digest, now_ms)).await?.filter(is_wanted) {
        Some(value) => Ok(Read { value, stale }),
        None if stale => Err(Rejection::unconfirmed("this link is valid")),
        None => {
            backend.login_throttle.note_invalid_token(backend.origin.network);
            tokio::time::sleep(AUTH_FAILURE_DELAY).await;
            Err(Rejection::from(&AdminRefusal::BadInvitation))
        }
    }
}
