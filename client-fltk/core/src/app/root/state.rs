//! The state of the whole view model.

use super::new_user::NewUser;
use super::notifier::Notifier;
use super::subscriptions::Subscriptions;
use super::workspace::Workspace;
use crate::admin::About;
use crate::app::alarms::Alarms;
use crate::app::base::{Device, Fetch, Output, SecretSource};
use crate::app::cache::Cache;
use crate::app::calls::{CallsPart, Meetings};
use crate::app::context::Context;
use crate::app::files::Downloads;
use crate::app::held::HeldRequests;
use crate::app::login::Login;
use crate::model::{LinkState, Model};

/// The root of the view model: the whole state of one window or browser tab.
#[derive(Debug)]
pub struct App {
    /// A copy of the driver's model, which the driver's events keep up to date.
    pub model: Model,
    /// Time of the last input, in Unix milliseconds.
    pub now_ms: u64,
    /// The state of the window and the device's stored preferences. The program loads the preferences before the first
    /// input.
    pub device: Device,
    /// Host of the server that the user named last.
    pub server: String,
    pub(super) driver: DriverState,
    /// `Some` while the page that asks for a server is shown. The string is the error on that page, and is empty if
    /// there is none.
    pub(super) server_page: Option<String>,
    pub(super) about: Fetch<About>,
    pub(super) login: Login,
    pub(super) session: Session,
    pub(super) out: Output,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum DriverState {
    NotStarted,
    Running,
    /// The driver has ended because of a storage error. The string is the explanation for the user.
    Broken(String),
}

/// Everything that belongs to one login. A logout replaces it with an empty one, so nothing of it can reach the next user.
#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) alarms: Alarms,
    pub(super) cache: Cache,
    pub(super) calls: CallsPart,
    pub(super) meetings: Meetings,
    pub(super) downloads: Downloads,
    pub(super) held: HeldRequests,
    pub(super) workspace: Workspace,
    pub(super) new_user: Option<NewUser>,
    pub(super) notifier: Notifier,
    pub(super) subscriptions: Subscriptions,
}

/// Page that fills the window.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Page {
    /// The user has to name a server.
    Server,
    /// The user has to log in or sign up.
    Login,
    /// The user can read and write.
    Main,
    /// The disk has failed, and nothing works any more.
    Broken,
}

/// A split borrow of [`App`]: the read-only [`Context`], and mutable references to the parts that the context does not
/// cover.
pub(super) struct Parts<'a> {
    pub(super) cx: Context<'a>,
    pub(super) alarms: &'a mut Alarms,
    pub(super) calls: &'a mut CallsPart,
    pub(super) meetings: &'a mut Meetings,
    pub(super) login: &'a mut Login,
    pub(super) workspace: &'a mut Workspace,
    pub(super) notifier: &'a mut Notifier,
    pub(super) subscriptions: &'a mut Subscriptions,
    pub(super) out: &'a mut Output,
}

impl App {
    /// Creates the state of a window that has no driver yet.
    pub fn new(secret_source: SecretSource) -> Self {
        Self {
            model: Model::default(),
            now_ms: 0,
            device: Device::default(),
            server: String::new(),
            driver: DriverState::NotStarted,
            server_page: None,
            about: Fetch::default(),
            login: Login::default(),
            session: Session::default(),
            out: Output::new(secret_source),
        }
    }

    /// The read-only state that all parts and views share.
    pub fn cx(&self) -> Context<'_> {
        Context {
            model: &self.model,
            now_ms: self.now_ms,
            device: &self.device,
            about: self.about.value(),
            cache: &self.session.cache,
            downloads: &self.session.downloads,
            held: &self.session.held,
        }
    }

    pub(super) fn parts(&mut self) -> Parts<'_> {
        let Session { alarms, cache, calls, downloads, held, meetings, workspace, notifier, subscriptions, .. } =
            &mut self.session;
        let about = self.about.value();
        let cx =
            Context { model: &self.model, now_ms: self.now_ms, device: &self.device, about, cache, downloads, held };
        Parts {
            cx,
            alarms,
            calls,
            meetings,
            login: &mut self.login,
            workspace,
            notifier,
            subscriptions,
            out: &mut self.out,
        }
    }

    /// Page that is shown now.
    pub fn page(&self) -> Page {
        let needs_login = self.model.account.is_none() || self.model.is_revoked();
        let wants_login = self.login.interrupts_session() || (self.is_logged_out() && self.login.is_wanted);
        match self.driver {
            DriverState::Broken(_) => Page::Broken,
            DriverState::NotStarted => Page::Server,
            DriverState::Running if self.server_page.is_some() => Page::Server,
            DriverState::Running if needs_login || wants_login => Page::Login,
            DriverState::Running => Page::Main,
        }
    }

    /// Whether the login has ended while the account's messages are still on this device, for example because the token
    /// expired.
    pub fn is_logged_out(&self) -> bool {
        self.model.account.is_some() && matches!(self.model.link.state, LinkState::LogInNeeded { .. })
    }

    /// Drops all state of the current login, and tells the program to cancel its downloads, delete its attachments and
    /// withdraw its notifications.
    pub(super) fn end_session(&mut self) {
        let Session { alarms, calls, mut downloads, workspace, mut notifier, .. } = std::mem::take(&mut self.session);
        alarms.close(&mut self.out);
        calls.close(&mut self.out);
        workspace.close(&mut self.out);
        downloads.cancel_all(&mut self.out);
        notifier.withdraw_all(&mut self.out);
        self.out.forget_session();
        if self.login.is_reauthenticating() {
            self.login = Login::default();
        }
    }
}
