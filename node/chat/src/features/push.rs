//! Push subscriptions. One ends with the login of its device.

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;

use crate::op::{Cost, Op};
use crate::push::{ENDPOINT_BYTES_MAX, KEYS_BYTES, Subscription};
use crate::rule::{Context, RuleResult};
use crate::state::{Change, Rows, State};

/// Changes the subscription of a device. The proposing node has checked the endpoint.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetPush {
    /// The device with this id sets or removes its own.
    Own(u64, Option<Subscription>),
    /// The leader removes one that its service no longer knows. The device may have another by now.
    Expired(Subscription),
}

impl Op for SetPush {
    fn cost(&self) -> Cost {
        Cost::SMALL
    }

    fn authorize(&self, auth: Auth) -> bool {
        match *self {
            SetPush::Own(device, _) => auth == Auth::Device { device },
            SetPush::Expired(_) => auth == Auth::Operator,
        }
    }

    fn validate(&self) -> bool {
        let (SetPush::Own(_, Some(new)) | SetPush::Expired(new)) = self else { return true };
        (1..=ENDPOINT_BYTES_MAX).contains(&new.endpoint.len())
            && new.keys.as_ref().is_none_or(|keys| keys.len() == KEYS_BYTES)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        state.write(&match self {
            SetPush::Own(device, subscription) => {
                Change::PushSet { device: *device, user: at.user, subscription: subscription.as_ref() }
            }
            SetPush::Expired(subscription) => Change::PushExpired(subscription),
        })?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
