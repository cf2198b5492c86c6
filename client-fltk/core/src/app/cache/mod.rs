//! Data outside the model that a session fetches and keeps current in the background. Every part of the app may read
//! it.

mod administration;
mod alarm_drafts;
mod push;

use wire::v2::reply::OwnedSecurity;
use wire::v2::request::Method;
use wire::v2::{Request, request};

use self::administration::Administration;
pub(super) use self::administration::Situation;
use self::alarm_drafts::AlarmDrafts;
pub use self::push::Push;
use super::base::{CacheUpdate, Device, Fetch, Output, Reply};
use super::quiet_hours;
use crate::admin::{Invitation, Policy};
use crate::command::Command;
use crate::limits::DAY_MS;
use crate::model::{Model, Text};
use crate::secret::Secret;

/// Maximum number of link codes that are kept so that their links can be shown again. The cluster stores only their
/// digests.
const LINK_CODES_MAX: usize = 64;

/// Time before the end of a login at which the user is warned.
const EXPIRY_WARNING_MS: u64 = 3 * DAY_MS;

/// Age at which the policy is fetched again, because nodes do not announce its changes. This happens at the next input while
/// the window has the focus, so a client that nobody uses sends nothing.
const POLICY_AGE_MS_MAX: u64 = 60_000;

/// The cache of one session.
#[derive(Debug, Default)]
pub struct Cache {
    pub(super) policy: Fetch<Policy>,
    /// When the policy was last asked for, in Unix milliseconds.
    policy_asked_ms: u64,
    pub(super) security: Fetch<OwnedSecurity>,
    pub(super) administration: Administration,
    pub(super) alarm_drafts: AlarmDrafts,
    /// Notifications for a locked phone.
    pub push: Push,
    /// Text of the last search for messages, with which the next one opens.
    pub searched: Text,
    /// Codes of the links that were created in this session, the newest first.
    link_codes: Vec<Secret>,
    /// Whether the device could write, and whether the window had focus, at the last poll.
    was_ready: bool,
    had_focus: bool,
}

/// The command that fetches the policy.
pub(super) fn ask_policy() -> Command {
    Command::read(Request::Policy(request::Policy { days: 0, conversation: 0 }))
}

impl Cache {
    /// How the user logs in, once a node has said so.
    pub fn security(&self) -> Option<&OwnedSecurity> {
        self.security.value()
    }

    /// The number of open reports as the administrators' tab shows it: `2` or `9+`; `None` if there is no report.
    pub fn report_badge(&self) -> Option<String> {
        self.administration.report_badge()
    }

    pub(super) fn method(&self) -> Method {
        self.security().and_then(|security| Method::from_number(security.method)).unwrap_or_default()
    }

    /// Whether the login ends so soon that the user should renew it.
    pub(super) fn expires_soon(&self, now_ms: u64) -> bool {
        self.security().is_some_and(|security| (1..now_ms + EXPIRY_WARNING_MS).contains(&security.expires_ms))
    }

    /// Whether the user has created a link in this session.
    pub(super) fn has_created_link(&self) -> bool {
        !self.link_codes.is_empty()
    }

    /// Code of an invitation, if it was created in this session.
    pub(super) fn code_of(&self, invitation: &Invitation) -> Option<&Secret> {
        self.link_codes.iter().find(|code| code.digest() == invitation.digest)
    }

    pub(super) fn update(&mut self, update: CacheUpdate, now_ms: u64, out: &mut Output) {
        match update {
            CacheUpdate::Refresh => self.refresh_policy(now_ms, out),
            CacheUpdate::RefreshSecurity => {
                self.security = Fetch::default();
                self.security.ask(Command::security(), out);
                self.administration.handle_login();
            }
            CacheUpdate::RefreshHealth => self.administration.refresh(),
            CacheUpdate::Policy(policy) => self.policy.set(policy),
            CacheUpdate::ReportCount(count) => self.administration.set_report_count(count),
            CacheUpdate::HealthRead(health) => self.administration.mark_read(health, now_ms),
            CacheUpdate::HealthPolled(health) => self.administration.set_health(health),
            CacheUpdate::LinkCode(code) => {
                self.link_codes.truncate(LINK_CODES_MAX - 1);
                self.link_codes.insert(0, code);
            }
            CacheUpdate::Searched(text) => self.searched = text,
            CacheUpdate::CheckPush if self.was_ready => self.push.check(None, out),
            CacheUpdate::CheckPush => {}
            CacheUpdate::UseNtfy(is_on) => self.push.check(Some(is_on), out),
            CacheUpdate::TestPush => self.push.test(out),
        }
    }

    fn refresh_policy(&mut self, now_ms: u64, out: &mut Output) {
        self.policy.ask(ask_policy(), out);
        self.policy_asked_ms = now_ms;
    }

    /// Fetches everything that may have changed while the device was not connected.
    pub(super) fn handle_connected(&mut self, now_ms: u64, out: &mut Output) {
        self.refresh_policy(now_ms, out);
        self.security.ask(Command::security(), out);
        self.push.handle_connected();
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, device: &Device, out: &mut Output) {
        self.policy.handle_reply(reply);
        self.security.handle_reply(reply);
        self.administration.handle_reply(reply);
        self.push.handle_reply(reply, device, out);
    }

    /// Sends the requests that are due: periodic ones, and those for a user who returns to the window.
    pub(super) fn poll(&mut self, model: &Model, device: &Device, now_ms: u64, out: &mut Output) {
        self.administration.poll(model, now_ms, out);
        self.alarm_drafts.poll(model);
        let is_ready = model.synced && model.link.has_majority();
        let has_returned = device.has_focus && !self.had_focus;
        if is_ready && (has_returned || !self.was_ready) {
            self.push.check(None, out);
            if device.has_focus
                && let Some(command) = quiet_hours::follow_time_zone(model, now_ms)
            {
                out.send_quietly(command);
            }
        }
        if is_ready && device.has_focus && now_ms.abs_diff(self.policy_asked_ms) >= POLICY_AGE_MS_MAX {
            self.refresh_policy(now_ms, out);
        }
        // The user may have renewed the login at the provider meanwhile.
        if has_returned && self.method() == Method::Provider {
            self.security.ask(Command::security(), out);
        }
        self.was_ready = is_ready;
        self.had_focus = device.has_focus;
    }

    /// When [`Cache::poll`] has a periodic request to send, in Unix milliseconds.
    pub(super) fn poll_timeout(&self) -> Option<u64> {
        self.administration.poll_timeout()
    }
}
