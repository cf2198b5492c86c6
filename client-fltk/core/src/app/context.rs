//! What every part may read.

use wire::v2::request::Method;

use super::base::Device;
use super::cache::Cache;
use super::files::{Cards, Downloads};
use super::held::HeldRequests;
use super::{quiet_hours, strings};
use crate::admin::{About, Policy, Setting};
use crate::model::Model;

/// The state that parts share. They cannot change it, except by asking the root.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// Everything that the device knows of the account.
    pub model: &'a Model,
    /// Time of the last input, in Unix milliseconds.
    pub now_ms: u64,
    /// The window, and the choices of this device.
    pub device: &'a Device,
    /// Name of the organisation and its rules for new accounts, once they were fetched.
    pub about: Option<&'a About>,
    /// What the session has fetched beside the model.
    pub cache: &'a Cache,
    pub(super) downloads: &'a Downloads,
    pub(super) held: &'a HeldRequests,
}

impl<'a> Context<'a> {
    /// Policy of the cluster as it was last fetched. It only decides what is offered; the cluster enforces it.
    pub fn policy(self) -> Option<&'a Policy> {
        self.cache.policy.value()
    }

    /// Whether new accounts join this room, which therefore has to stay public and open.
    pub fn is_default_room(self, room: u64) -> bool {
        self.policy().is_some_and(|policy| policy.value(Setting::DefaultRoom) == room)
    }

    /// Name of the organisation, or else of the product.
    pub fn organisation(self) -> &'a str {
        self.organisation_name().unwrap_or(strings::PRODUCT_NAME)
    }

    /// Name of the organisation; `None` if it has none, or that is not known yet.
    pub(super) fn organisation_name(self) -> Option<&'a str> {
        self.about.map(|about| &*about.name).filter(|name| !name.is_empty())
    }

    /// How the user's account logs in, as far as that is known.
    pub fn method(self) -> Method {
        self.cache.method()
    }

    /// Whether the user can change the password and delete the account here.
    pub fn has_local_account(self) -> bool {
        self.method() == Method::Password
    }

    /// Whether the policy lets the user create rooms, as far as it is known.
    pub fn may_create_rooms(self) -> bool {
        self.model.is_admin() || self.policy().is_none_or(|policy| policy.value(Setting::RoomCreation) == 0)
    }

    pub(super) fn cards(self) -> Cards<'a> {
        Cards { model: self.model, downloads: self.downloads }
    }

    /// Fewest characters of a new password.
    pub(super) fn password_length(self) -> u64 {
        let of_policy = self.policy().map(|policy| policy.password_length);
        let of_about = self.about.map(|about| about.password_length);
        of_policy.or(of_about).unwrap_or(Setting::PasswordLength.default_value())
    }

    /// Whether nothing notifies now.
    pub(super) fn are_notifications_paused(self) -> bool {
        self.device.notifications.do_not_disturb || quiet_hours::is_quiet(self.model, self.now_ms)
    }
}
