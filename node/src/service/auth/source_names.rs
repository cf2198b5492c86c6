//! Passes a person's names at the directory or provider on to their account (ADR 70).

use chat_state::credential::StoredCredential;
use chat_state::features::{FollowSource, Signup};
use chat_state::op::EncodedOp;
use chat_state::sign_in::SourceNames;
use chat_state::state::NameKeys;
use node_consensus::raft::io::propose::ProposeError;
use sign_in::Identity;
use wire::names::{self, Keys};
use wire::replication::op::Auth;

use crate::service::backend::{Backend, Cluster};

/// Returns the names of a person in the form that the state stores. A source accepts names that our rules refuse, so
/// those are repaired. A user name is not: it is either valid or empty.
pub(in crate::service) fn of(person: &Identity) -> SourceNames {
    let is_valid_username = names::check(&person.username).is_ok();
    SourceNames {
        login: names::repair_nickname(&person.login).unwrap_or_default(),
        username: if is_valid_username { person.username.clone() } else { String::new() },
        nickname: names::repair_nickname(&person.nickname).unwrap_or_default(),
    }
}

/// Encodes the op that stores `names` for the account of `identity`, or that creates the account with `signup`.
pub(in crate::service) fn follow_op(
    identity: StoredCredential<&str>,
    names: &SourceNames,
    signup: Option<Signup<'_>>,
) -> EncodedOp {
    let Keys { fold, skeleton, search } = &Keys::of(&names.username);
    EncodedOp::new(&FollowSource {
        identity,
        names: names.clone(),
        username_keys: NameKeys { fold, skeleton, search },
        nickname_search: &names::search_key(&names.nickname),
        signup,
    })
}

/// Updates the account of `identity` if the names of `person` differ from the `remembered` ones.
///
/// # Errors
/// The write fails.
pub(in crate::service) async fn follow<C: Cluster>(
    backend: &Backend<C>,
    identity: StoredCredential<&str>,
    remembered: Option<&SourceNames>,
    person: &Identity,
) -> Result<(), ProposeError> {
    let names = of(person);
    if remembered == Some(&names) {
        return Ok(());
    }
    backend.write(Auth::Operator, &follow_op(identity, &names, None)).await?;
    Ok(())
}
