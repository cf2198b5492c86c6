//! The settings page: its state and its forms.

use wire::limits::VIEW_LIMIT_MAX;

use super::{App, Cmd, Purpose, Setting, strings};
use crate::admin::password_too_short;
use crate::command::{Command, ListedDevice, Lost, Password};

/// Colour theme.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Theme {
    /// Light text on a dark background.
    #[default]
    Dark,
    /// Dark text on a light background.
    Light,
    /// High contrast, mostly black and white.
    Contrast,
    /// Dark or light, as the system is.
    System,
}

impl Theme {
    /// Name of the theme in the file on disk.
    pub fn name(self) -> &'static str {
        match self {
            Self::Dark => "dark",
            Self::Light => "light",
            Self::Contrast => "contrast",
            Self::System => "system",
        }
    }

    /// Parses a theme name. Unknown names give the dark theme.
    pub fn named(name: &str) -> Self {
        let known = [Self::Light, Self::Contrast, Self::System];
        known.into_iter().find(|theme| theme.name() == name.trim()).unwrap_or_default()
    }
}

/// State of the settings page, apart from the account.
#[derive(Debug, Default)]
pub struct Settings {
    /// Result of the last change: its setting, whether it succeeded, and a text.
    pub result: Option<(Setting, bool, String)>,
    /// Setting whose change is not answered yet.
    pub waiting: Option<Setting>,
    /// Devices that are logged in to this account.
    pub devices: Vec<ListedDevice>,
    /// What is lost with the account, once that is known. Only then can the account be deleted.
    pub loss: Option<Lost>,
    /// Selected theme.
    pub theme: Theme,
    /// Theme of the system.
    pub(super) system_theme: Theme,
    /// How this device notifies.
    pub notifications: super::notifications::Preferences,
}

impl Settings {
    /// The theme to draw with, which is never [`Theme::System`].
    pub fn shown_theme(&self) -> Theme {
        if self.theme == Theme::System { self.system_theme } else { self.theme }
    }

    /// Text under a field, and whether it reports a success.
    pub fn under(&self, setting: Setting) -> Option<(bool, &str)> {
        self.result.as_ref().filter(|result| result.0 == setting).map(|(_, done, text)| (*done, text.as_str()))
    }

    /// Shows the result of a change.
    pub fn show_result(&mut self, setting: Setting, done: bool, text: impl Into<String>) {
        self.waiting = None;
        self.result = Some((setting, done, text.into()));
    }
}

pub(super) fn set_nickname(app: &mut App, nickname: &str, cmds: &mut Vec<Cmd>) {
    match nickname.trim() {
        "" => app.settings.show_result(Setting::Nickname, false, strings::ENTER_A_NICKNAME),
        nickname => cmds.push(setting(app, Setting::Nickname, Command::nickname(nickname))),
    }
}

pub(super) fn set_view_limit(app: &mut App, text: &str, cmds: &mut Vec<Cmd>) {
    match text.trim().parse::<u32>() {
        _ if text.trim().is_empty() => cmds.push(setting(app, Setting::ViewLimit, no_view_limit())),
        Ok(limit @ 1..=VIEW_LIMIT_MAX) => {
            cmds.push(setting(app, Setting::ViewLimit, Command::view_limit(limit.into())))
        }
        _ => app.settings.show_result(Setting::ViewLimit, false, strings::view_limit_range(&VIEW_LIMIT_MAX)),
    }
}

pub(super) fn change_password(app: &mut App, old: &str, new: &str, again: &str, cmds: &mut Vec<Cmd>) {
    match password_error(old, new, again).map(str::to_owned).or_else(|| password_too_short(new, app.password_length()))
    {
        Some(error) => app.settings.show_result(Setting::Password, false, error),
        None => {
            let command = Command::ChangePassword { old: Password::of(old), new: Password::of(new) };
            cmds.push(setting(app, Setting::Password, command));
        }
    }
}

/// The first call counts the unread messages that would be lost, and the second deletes.
pub(super) fn delete_account(app: &mut App, password: &str, cmds: &mut Vec<Cmd>) {
    if password.is_empty() {
        return app.settings.show_result(Setting::Account, false, strings::ENTER_YOUR_PASSWORD);
    }
    let confirm = app.settings.loss.is_some();
    if confirm && app.is_too_soon() {
        return;
    }
    app.settings.waiting = Some(Setting::Account);
    let command = Command::DeleteAccount { password: Password::of(password), confirm };
    cmds.push(Cmd::Ask(command, if confirm { Purpose::DeleteAccount } else { Purpose::CountUnread }));
}

pub(super) fn no_view_limit() -> Command {
    Command::view_limit(VIEW_LIMIT_MAX.into())
}

fn setting(app: &mut App, which: Setting, command: Command) -> Cmd {
    app.settings.waiting = Some(which);
    app.settings.result = None;
    Cmd::Ask(command, Purpose::Setting(which))
}

fn password_error(old: &str, new: &str, again: &str) -> Option<&'static str> {
    match () {
        () if old.is_empty() => Some(strings::ENTER_YOUR_CURRENT_PASSWORD),
        () if new.is_empty() => Some(strings::ENTER_A_NEW_PASSWORD),
        () if new != again => Some(strings::PASSWORDS_DIFFER),
        () => None,
    }
}
