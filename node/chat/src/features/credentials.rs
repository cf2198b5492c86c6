//! Cluster commands that invalidate the credentials of all accounts, after a theft or a restore (docs/adr/0043).
//!
//! When you add a kind of credential, revoke it in [`revoke_all`]. As a reminder, the test
//! `revoke_all_leaves_no_credential` fails until every new column of `state.db` is listed in that test.

use wire::replication::command::Outcome;
use wire::v2::admin::AdminAct;

use super::accounts::{delete, log_out_everywhere, set_password};
use super::audit;
use crate::admin::{InvitationFilter, Subject};
use crate::credential::StoredCredential;
use crate::room::WebhookFilter;
use crate::rule::{Context, RuleResult, live};
use crate::state::{Change, Lookup, Revocation, Rows, State, TokenRole};

/// Logs out all devices, deletes all webhooks, and revokes all links, second factors and bot tokens. Passwords and
/// links to external identities are removed too, unless `keep_passwords` is set.
pub(crate) fn revoke_all<S: State>(state: &mut S, at: Context, keep_passwords: bool) -> RuleResult<S> {
    revoke_links(state)?;
    for user in state.live_users()? {
        if state.second_factor(user)?.is_some() {
            state.write(&Change::SecondFactorSet(user, None))?;
        }
        let is_webhook = !state.webhooks(WebhookFilter::User(user))?.is_empty();
        if is_webhook {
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

/// Adjusts credentials after a restore, which loses the newest log entries.
///
/// The lost entries may have used or revoked any invitation, so all invitations are revoked. They may also have rotated
/// the token of any device, so each token family is marked as [`TokenRole::RestoredFamily`].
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

/// Revokes all invitations, password reset links, login links and join codes.
fn revoke_links<S: State>(state: &mut S) -> Result<(), S::Error> {
    state.write(&Change::InvitationsDropped(InvitationFilter::Expired(u64::MAX)))?;
    state.write(&Change::JoinCodesCleared)
}
