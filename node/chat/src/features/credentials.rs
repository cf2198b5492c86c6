//! Commands on the credentials of all accounts, after a theft or a restore (docs/adr/0043).
//!
//! A new kind of credential needs a line in [`revoke_all`]. The test `revoke_all_leaves_no_credential` fails for every
//! column of the state that it does not know.

use wire::replication::command::Outcome;
use wire::v2::admin::AdminAct;

use super::accounts::{delete, log_out_everywhere, set_password};
use super::audit;
use crate::admin::{InvitationFilter, Subject};
use crate::credential::StoredCredential;
use crate::room::WebhookFilter;
use crate::rule::{Context, RuleResult, live};
use crate::state::Lookup;
use crate::state::{Change, Revocation, Rows, State, TokenRole};

pub(crate) fn revoke_all<S: State>(state: &mut S, at: Context, keep_passwords: bool) -> RuleResult<S> {
    revoke_links(state)?;
    for user in state.live_users()? {
        if state.second_factor(user)?.is_some() {
            state.write(&Change::SecondFactorSet(user, None))?;
        }
        if !state.webhooks(WebhookFilter::User(user))?.is_empty() {
            delete(state, at, user)?;
        } else if keep_passwords && !live(state, user)?.flags.bot {
            log_out_everywhere(state, at, user, Revocation::Operator)?;
        } else {
            set_password(state, at, user, StoredCredential::Unset, Revocation::Operator)?;
        }
    }
    audit::record(state, at, AdminAct::RevokeAll, Subject::default())?;
    Ok(Outcome::Done)
}

/// The lost entries may have used or revoked any link, and have rotated the token of any device.
pub(crate) fn restored<S: State>(state: &mut S) -> RuleResult<S> {
    revoke_links(state)?;
    for user in state.logged_in_users()? {
        for device in state.live_devices(user)? {
            for family in state.tokens(device)?.iter().filter(|token| token.role == TokenRole::Family) {
                state.write(&Change::TokenSet {
                    device,
                    hash: &family.hash,
                    role: TokenRole::RestoredFamily,
                    rank: 0,
                })?;
            }
        }
    }
    Ok(Outcome::Done)
}

/// Revokes all invitations, reset links and join codes.
fn revoke_links<S: State>(state: &mut S) -> Result<(), S::Error> {
    state.write(&Change::InvitationsDropped(InvitationFilter::Expired(u64::MAX)))?;
    state.write(&Change::JoinCodesCleared)
}
