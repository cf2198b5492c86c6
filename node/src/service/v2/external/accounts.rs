//! Finds or creates the account of a person whom the directory or the provider has verified (ADR 67 and 70).

use chat_state::credential::StoredCredential;
use chat_state::features::{ClaimReservation, External, Signup};
use chat_state::op::EncodedOp;
use chat_state::state::Lookup as _;
use sign_in::Identity;
use sign_in::ldap::Key;
use wire::limits::NAME_RESERVATION_MS;
use wire::names::{self, Keys};
use wire::replication::command::Refusal;
use wire::replication::op::Auth;
use wire::v2::Code;
use wire::v2::request::{Method, OwnedSignIn};

use super::access::{ask_source, read_barrier, sources, unconfirmed};
use crate::service::auth::source_names;
use crate::service::auth::sources::Source;
use crate::service::backend::{Backend, Cluster};
use crate::service::v2::admin::{CodeDigest, find_code};
use crate::service::v2::origin::Origin;
use crate::service::v2::rejection::Rejection;
use crate::service::v2::{answer, checks};

/// A person whom a source has just verified.
pub(in crate::service::v2) struct Verified {
    pub(in crate::service::v2) identity: Identity,
    /// `identity` as an account stores it.
    pub(in crate::service::v2) credential: StoredCredential,
    /// The keys under which an import may have reserved an account for this person, the most reliable first.
    pub(in crate::service::v2) reservation_keys: Vec<String>,
}

/// Returns the id and the origin of the person's account, after updating it with what the source has said.
///
/// If the request has a password reset link, the account of that link is linked to the person. Otherwise a person without
/// an account gets the one that an import has reserved for them, or else a new one.
pub(in crate::service::v2) async fn find_or_create<C: Cluster>(
    backend: &Backend<C>,
    person: &Verified,
    request: &OwnedSignIn,
) -> Result<(u64, Origin), Rejection> {
    let has_reset_link = !request.invitation.is_empty();
    let (user, origin) = match linked_account(backend, person).await? {
        Some(user) if !has_reset_link || user == request.user => (user, Origin::Existing),
        _ => {
            let origin = if has_reset_link {
                claim_reset_link(backend, person, request).await?;
                Origin::Existing
            } else {
                claim_reservation_or_create(backend, person, request).await?;
                Origin::FirstLogin
            };
            read_barrier(backend).await?;
            (linked_account(backend, person).await?.ok_or_else(unconfirmed)?, origin)
        }
    };
    follow_source(backend, person, user).await?;
    Ok((user, origin))
}

async fn linked_account<C: Cluster>(backend: &Backend<C>, person: &Verified) -> Result<Option<u64>, Rejection> {
    let credential = person.credential.clone();
    Ok(backend.queries.run(move |reader| reader.user_linked(credential.as_deref())).await?)
}

/// Uses up the request's password reset link, and links the link's account to the person.
async fn claim_reset_link<C: Cluster>(
    backend: &Backend<C>,
    person: &Verified,
    request: &OwnedSignIn,
) -> Result<(), Rejection> {
    let digest = CodeDigest::of(&request.invitation);
    let link = find_code(backend, digest, |_| true).await?.value.invitation;
    // `sign_in` checks the account again later, but by then the reset link would have been used up.
    require_expected_account(request, link.user)?;
    commit(backend, &EncodedOp::new(&External::Claim(digest.0, person.credential.as_deref()))).await
}

async fn claim_reservation_or_create<C: Cluster>(
    backend: &Backend<C>,
    person: &Verified,
    request: &OwnedSignIn,
) -> Result<(), Rejection> {
    // A client that expects a particular account must not get another one.
    if request.user != 0 {
        return Err(other_account());
    }
    let keys = person.reservation_keys.clone();
    let find_reserved = backend.queries.run(move |reader| {
        for key in keys {
            if reader.user_reserved(&key)?.is_some() {
                return Ok(Some(key));
            }
        }
        Ok(None)
    });
    match find_reserved.await? {
        Some(key) => {
            let op = ClaimReservation { key: &key, identity: person.credential.as_deref() };
            commit(backend, &EncodedOp::new(&op)).await
        }
        None => create(backend, person, request).await,
    }
}

/// Creates an account for a person who logs in for the first time.
async fn create<C: Cluster>(backend: &Backend<C>, person: &Verified, request: &OwnedSignIn) -> Result<(), Rejection> {
    let username = choose_username(backend, person, &request.name).await?;
    backend.may_sign_up(true)?;

    let identity = person.credential.as_deref();
    let names = source_names::of(&person.identity);
    let nickname = if names.nickname.is_empty() { username } else { &names.nickname };
    let op = Signup::with_keys_in(username, nickname, identity, |signup| {
        source_names::follow_op(identity, &names, Some(signup))
    });
    commit(backend, &op).await
}

/// Returns the user name for a new account. It is the person's name at the source whenever that is valid and free. Only
/// otherwise does the name that they have `chosen` count, because it might be the name of a colleague.
async fn choose_username<'a, C: Cluster>(
    backend: &Backend<C>,
    person: &'a Verified,
    chosen: &'a str,
) -> Result<&'a str, Rejection> {
    let at_source = &person.identity.username;
    if chosen.is_empty() || (names::check(at_source).is_ok() && !is_taken(backend, at_source).await?) {
        checks::username(at_source)?;
        return Ok(at_source);
    }

    checks::username(chosen)?;
    if person.credential.method() == Method::Directory && belongs_to_colleague(backend, person, chosen).await? {
        return Err(Rejection::from(&Refusal::NameTaken));
    }
    Ok(chosen)
}

/// Whether an account has this user name or a similar one, or had it until recently.
async fn is_taken<C: Cluster>(backend: &Backend<C>, name: &str) -> Result<bool, Rejection> {
    let name = name.to_owned();
    let since_ms = backend.cluster.now_ms().saturating_sub(NAME_RESERVATION_MS);
    let query = backend.queries.run(move |reader| {
        let Keys { fold, skeleton, .. } = Keys::of(&name);
        let colliding = reader.users_colliding(&name, (&fold, &skeleton), since_ms)?;
        Ok(!colliding.is_empty() || reader.user_named(&name)?.is_some())
    });
    Ok(query.await?)
}

/// Whether somebody else in the directory has this name, or the plain name that it imitates.
async fn belongs_to_colleague<C: Cluster>(
    backend: &Backend<C>,
    person: &Verified,
    name: &str,
) -> Result<bool, Rejection> {
    let sources = sources(backend)?;
    let keys = names::plain_spellings(name).into_iter().map(Key::Name).collect();
    let search = async { Ok(sources.ldap_client()?.find(keys).await?) };
    let entries = ask_source(backend, Source::Directory, search).await?;
    Ok(entries.into_iter().flatten().any(|entry| entry.identity.subject != person.identity.subject))
}

/// Updates the account with the person's current names, and ends a suspension for having left the directory. The leader
/// does both for everybody, but only every 15 minutes, and not for a provider.
async fn follow_source<C: Cluster>(backend: &Backend<C>, person: &Verified, user: u64) -> Result<(), Rejection> {
    let identity = person.credential.as_deref();
    let (account, remembered) =
        backend.queries.run(move |reader| Ok((reader.user(user)?, reader.source_names(user)?))).await?;

    if account.is_some_and(|account| account.flags.left_directory) {
        commit(backend, &EncodedOp::new(&External::Listed(identity, true))).await?;
    }
    Ok(source_names::follow(backend, identity, remembered.as_ref(), &person.identity).await?)
}

/// Commits an op with the node's own authority.
async fn commit<C: Cluster>(backend: &Backend<C>, op: &EncodedOp) -> Result<(), Rejection> {
    answer::of_outcome(&backend.write(Auth::Operator, op).await?).map(drop)
}

/// Refuses the login if the client has asked for a particular account, and `user` is a different one.
pub(in crate::service::v2) fn require_expected_account(request: &OwnedSignIn, user: u64) -> Result<(), Rejection> {
    let accepts_any_account = request.user == 0;
    if accepts_any_account || request.user == user { Ok(()) } else { Err(other_account()) }
}

fn other_account() -> Rejection {
    Rejection::new(Code::NotAllowed, "this login is for a different account than this device or link")
}
