//! The settings page. It exists while it is open, and so do its requests.

use wire::limits::VIEW_LIMIT_MAX;

use super::base::{Action, Cmd, Fetch, Outcome, Output, Question, Reply, Requests};
use super::context::Context;
use super::strings::{self, Bilingual};
use crate::admin::password_too_short;
use crate::command::{Answer, Command, ListedDevice, Password};
use crate::model::{Model, Text};

/// State of the settings page.
#[derive(Debug, Default)]
pub struct Settings {
    nickname: Edit,
    view_limit: Edit,
    devices: Fetch<Vec<ListedDevice>>,
    /// The form with password fields that the user has opened.
    password_form: Option<PasswordForm>,
    /// The password that was entered to delete the account, until the user has confirmed that.
    deletion_password: Option<Password>,
    feedback: Option<Feedback>,
    writes: Requests<Setting>,
    /// The requests that log other devices out, with their ids.
    revocations: Requests<u64>,
}

/// What the user has typed over a setting.
#[derive(Debug, Default)]
struct Edit {
    typed: Option<String>,
    is_submitted: bool,
}

/// A setting whose result is shown under its field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setting {
    /// The display name.
    Nickname,
    /// The view limit.
    ViewLimit,
    /// The password.
    Password,
    /// Deletion of the account.
    Account,
}

/// A form that asks for the user's password, and is shown only on request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PasswordForm {
    /// Changes the password.
    Change,
    /// Deletes the account.
    DeleteAccount,
}

/// The result of the last change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Feedback {
    /// What was changed.
    pub setting: Setting,
    /// Whether it has succeeded.
    pub is_success: bool,
    /// One sentence.
    pub text: String,
}

/// What the user does on the page.
///
/// The view model sees a password only when it is submitted. So leaving the page drops a half-typed password without a
/// question. That is deliberate: a secret should not linger in a field, and is quickly typed again.
#[derive(Debug, Clone, PartialEq)]
pub enum Input {
    /// The text in the field for the display name has changed.
    TypeNickname(String),
    /// Saves that text.
    SaveNickname,
    /// The text in the field for the view limit has changed. An empty one stands for no limit.
    TypeViewLimit(String),
    /// Saves that text.
    SaveViewLimit,
    /// Opens a form in place of the other one, or closes it if it is open.
    Toggle(PasswordForm),
    /// Changes the password.
    ChangePassword {
        /// The current one.
        old: Text,
        /// The new one.
        new: Text,
        /// The new one, typed again.
        again: Text,
    },
    /// Logs out the device with this id.
    Revoke(u64),
    /// With the user's password, counts what would be lost with the account, and then asks whether to delete it.
    DeleteAccount(Text),
}

impl Edit {
    fn differs_from(&self, saved: &str) -> bool {
        !self.is_submitted && self.typed.as_ref().is_some_and(|typed| typed.trim() != saved)
    }
}

impl Settings {
    pub(super) fn open(out: &mut Output) -> Self {
        let mut settings = Self::default();
        settings.devices.ask(Command::devices(), out);
        out.push(Cmd::ClearPasswords);
        settings
    }

    /// Text in the field for the display name.
    pub fn nickname(&self, model: &Model) -> String {
        self.nickname.typed.clone().unwrap_or_else(|| saved_nickname(model))
    }

    /// Text in the field for the view limit.
    pub fn view_limit(&self, model: &Model) -> String {
        self.view_limit.typed.clone().unwrap_or_else(|| saved_view_limit(model))
    }

    /// The devices that are logged in to this account, or else the text that stands in for them.
    pub fn devices(&self) -> Result<&[ListedDevice], &str> {
        self.devices.value().map(Vec::as_slice).ok_or_else(|| self.devices.placeholder())
    }

    /// Whether the device with this id is being logged out.
    pub fn is_revoking(&self, device: u64) -> bool {
        self.revocations.purposes().any(|&revoked| revoked == device)
    }

    /// The form with password fields that is open.
    pub fn password_form(&self) -> Option<PasswordForm> {
        self.password_form
    }

    /// The result of the last change.
    pub fn feedback(&self) -> Option<&Feedback> {
        self.feedback.as_ref()
    }

    /// Text under a field, and whether it reports a success.
    pub fn under(&self, setting: Setting) -> Option<(bool, &str)> {
        self.feedback().filter(|feedback| feedback.setting == setting).map(|it| (it.is_success, it.text.as_str()))
    }

    /// Whether a change of this setting is not answered yet.
    pub fn is_saving(&self, setting: Setting) -> bool {
        self.writes.purposes().any(|&saving| saving == setting)
    }

    pub(super) fn has_unsaved_input(&self, model: &Model) -> bool {
        self.nickname.differs_from(&saved_nickname(model)) || self.view_limit.differs_from(&saved_view_limit(model))
    }

    /// Saves what was typed and not submitted.
    pub(super) fn save_all(&mut self, model: &Model, out: &mut Output) {
        if self.nickname.differs_from(&saved_nickname(model)) {
            self.save_nickname(model, out);
        }
        if self.view_limit.differs_from(&saved_view_limit(model)) {
            self.save_view_limit(model, out);
        }
    }

    pub(super) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        match input {
            Input::TypeNickname(text) => self.nickname = Edit { typed: Some(text), is_submitted: false },
            Input::TypeViewLimit(text) => self.view_limit = Edit { typed: Some(text), is_submitted: false },
            Input::SaveNickname => self.save_nickname(cx.model, out),
            Input::SaveViewLimit => self.save_view_limit(cx.model, out),
            Input::Toggle(form) => self.toggle(form, out),
            Input::ChangePassword { .. } if self.is_saving(Setting::Password) => {}
            Input::ChangePassword { old, new, again } => self.change_password(&old, &new, &again, cx, out),
            Input::Revoke(device) if self.is_revoking(device) => {}
            Input::Revoke(device) => _ = self.revocations.add(Command::Revoke { device }, device, out),
            Input::DeleteAccount(password) => self.count_loss(&password, out),
        }
    }

    fn toggle(&mut self, form: PasswordForm, out: &mut Output) {
        // A request that was sent cannot be cancelled, so its form stays to show the result.
        if self.is_saving(Setting::Password) || self.is_saving(Setting::Account) {
            return;
        }
        self.password_form = if self.password_form == Some(form) { None } else { Some(form) };
        self.deletion_password = None;
        self.feedback.take_if(|feedback| matches!(feedback.setting, Setting::Password | Setting::Account));
        out.push(Cmd::ClearPasswords);
        out.push(Cmd::FocusTop);
    }

    fn save_nickname(&mut self, model: &Model, out: &mut Output) {
        match self.nickname(model).trim() {
            "" => self.refuse(Setting::Nickname, strings::ENTER_A_NICKNAME.tr()),
            nickname => {
                self.nickname.is_submitted = true;
                self.write(Setting::Nickname, Command::nickname(nickname), out);
            }
        }
    }

    fn save_view_limit(&mut self, model: &Model, out: &mut Output) {
        let limit = match self.view_limit(model).trim() {
            "" => Some(VIEW_LIMIT_MAX),
            typed => typed.parse().ok().filter(|limit| (1..=VIEW_LIMIT_MAX).contains(limit)),
        };
        let Some(limit) = limit else {
            return self.refuse(Setting::ViewLimit, strings::view_limit_range(&VIEW_LIMIT_MAX));
        };
        self.view_limit.is_submitted = true;
        self.write(Setting::ViewLimit, Command::view_limit(limit.into()), out);
    }

    fn change_password(&mut self, old: &str, new: &str, again: &str, cx: Context<'_>, out: &mut Output) {
        if old.is_empty() {
            return self.refuse(Setting::Password, strings::ENTER_YOUR_CURRENT_PASSWORD.tr());
        }
        if new.is_empty() {
            return self.refuse(Setting::Password, strings::ENTER_A_NEW_PASSWORD.tr());
        }
        if new != again {
            return self.refuse(Setting::Password, strings::PASSWORDS_DIFFER.tr());
        }
        if let Some(error) = password_too_short(new, cx.password_length()) {
            return self.refuse(Setting::Password, error);
        }
        self.write(Setting::Password, Command::ChangePassword { old: Password::of(old), new: Password::of(new) }, out);
    }

    fn count_loss(&mut self, password: &str, out: &mut Output) {
        if password.is_empty() {
            return self.refuse(Setting::Account, strings::ENTER_YOUR_PASSWORD.tr());
        }
        if !self.is_saving(Setting::Account) {
            let password = self.deletion_password.insert(Password::of(password)).clone();
            self.write(Setting::Account, Command::DeleteAccount { password, confirm: false }, out);
        }
    }

    /// Deletes the account, after the user has confirmed [`Question::DeleteAccount`].
    pub(super) fn delete_account(&mut self, out: &mut Output) {
        if let Some(password) = self.deletion_password.take() {
            self.write(Setting::Account, Command::DeleteAccount { password, confirm: true }, out);
        }
    }

    fn write(&mut self, setting: Setting, command: Command, out: &mut Output) {
        self.feedback = None;
        self.writes.add(command, setting, out);
    }

    fn refuse(&mut self, setting: Setting, text: impl Into<String>) {
        self.feedback = Some(Feedback { setting, is_success: false, text: text.into() });
    }

    pub(super) fn handle_reply(&mut self, reply: &mut Reply, model: &Model, out: &mut Output) {
        self.devices.handle_reply(reply);
        if let Some((setting, outcome)) = self.writes.claim(reply) {
            self.handle_written(setting, outcome, model, out);
        }
        if let Some((device, outcome)) = self.revocations.claim(reply) {
            match (outcome, self.devices.value_mut()) {
                (Ok(_), Some(devices)) => devices.retain(|listed| listed.device != device),
                (Ok(_), None) => {}
                (Err(failure), _) => out.notice(strings::failure(&failure)),
            }
            self.devices.ask(Command::devices(), out);
        }
    }

    fn handle_written(&mut self, setting: Setting, outcome: Outcome, model: &Model, out: &mut Output) {
        let success = |text: &str| Some(Feedback { setting, is_success: true, text: text.to_owned() });
        match (setting, outcome) {
            (_, Err(failure)) => {
                match setting {
                    Setting::Nickname => self.nickname.is_submitted = false,
                    Setting::ViewLimit => self.view_limit.is_submitted = false,
                    Setting::Password | Setting::Account => {}
                }
                self.refuse(setting, strings::password_failure(&failure));
            }
            (Setting::Nickname | Setting::ViewLimit, Ok(_)) => self.feedback = success(strings::SAVED.tr()),
            (Setting::Password, Ok(_)) => {
                self.feedback = success(strings::PASSWORD_CHANGED.tr());
                self.password_form = None;
                self.devices.ask(Command::devices(), out);
                out.push(Cmd::ClearPasswords);
            }
            (Setting::Account, Ok(Answer::Lost(loss))) if self.deletion_password.is_some() => {
                let consequences = Bilingual::of(|| strings::delete_account_prompt(model, &loss));
                out.act(Action::Ask(Question::DeleteAccount(consequences)));
            }
            (Setting::Account, Ok(_)) => {}
        }
    }

    pub(super) fn fetch_devices(&mut self, out: &mut Output) {
        self.devices.ask(Command::devices(), out);
    }
}

fn saved_nickname(model: &Model) -> String {
    model.account.as_ref().map(|account| account.nickname.clone()).unwrap_or_default()
}

fn saved_view_limit(model: &Model) -> String {
    model.account.as_ref().map(|account| strings::view_limit(account.view_limit)).unwrap_or_default()
}
