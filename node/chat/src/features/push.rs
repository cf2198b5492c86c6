//! Subscriptions to push notifications (docs/adr/0066). A subscription is deleted when its device is logged out.

use serde::{Deserialize, Serialize};
use wire::replication::command::Outcome;
use wire::replication::op::Auth;

use crate::op::{Cost, Op};
use crate::push::Subscription;
use crate::rule::{Context, RuleResult};
use crate::state::{Change, Rows, State};

/// Sets or removes the push subscription of a device. The proposing node has checked that the endpoint is allowed.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SetPush {
    /// `Own(device, subscription)` lets a device replace its own subscription, or remove it with `None`.
    Own(u64, Option<Subscription>),
    /// The leader removes a subscription that the push service no longer knows. The subscription is identified by its
    /// endpoint and not by its device, because the device may have subscribed again since.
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
        match self {
            SetPush::Own(_, None) => true,
            SetPush::Own(_, Some(subscription)) | SetPush::Expired(subscription) => subscription.is_bounded(),
        }
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let change = match self {
            SetPush::Own(device, subscription) => {
                Change::PushSet { device: *device, user: at.user, subscription: subscription.as_ref() }
            }
            SetPush::Expired(subscription) => Change::PushExpired(subscription),
        };
        state.write(&change)?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}
