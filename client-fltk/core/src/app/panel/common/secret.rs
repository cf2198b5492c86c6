//! Creating a link, a token or a key, and the page that shows it so that it can be passed on.

use wire::limits::RESET_VALID_MS_MAX;

use crate::admin::{Setting, SignupMode, invitation_warning};
use crate::app::base::{Action, CacheUpdate, Cmd, Output};
use crate::app::context::Context;
use crate::app::panel::form::{RowKind, Status};
use crate::app::panel::page::{Content, Event, Page, Row, Update, Write};
use crate::app::strings;
use crate::board::BoardKey;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Model, Text};
use crate::qr::QrCode;
use crate::secret::Secret;

/// What a secret lets its holder do. Times are in Unix milliseconds.
pub(in crate::app::panel) enum Grant {
    Invitation { uses: u64, expires_ms: u64 },
    Reset { username: String, expires_ms: u64 },
    Token { username: String },
    Board { username: String },
    Webhook,
}

impl Grant {
    /// A password reset link that is made now.
    pub(in crate::app::panel) fn reset(username: &str, now_ms: u64) -> Self {
        Self::Reset { username: username.to_owned(), expires_ms: now_ms + RESET_VALID_MS_MAX }
    }

    /// Generates a secret, and returns the write that registers it and then shows it in place of so many pages.
    pub(in crate::app::panel) fn create(
        self,
        command: impl FnOnce(&Secret) -> Command,
        purpose: String,
        closes: usize,
        cx: Context<'_>,
        out: &mut Output,
    ) -> Event {
        let secret = match out.new_secret() {
            Ok(secret) => secret,
            Err(why) => return Status::error(strings::random_code_failed(&strings::error(&why.to_string()))).into(),
        };
        // A link can be shown again from the list of invitations, and a token cannot.
        let if_abandoned = match self {
            Self::Invitation { .. } | Self::Reset { .. } => {
                out.act(Action::Cache(CacheUpdate::LinkCode(secret.clone())));
                None
            }
            Self::Token { .. } => Some(strings::TOKEN_NOT_SHOWN.tr()),
            Self::Board { .. } => Some(strings::BOARD_KEY_NOT_SHOWN.tr()),
            Self::Webhook => Some(strings::WEBHOOK_NOT_SHOWN.tr()),
        };
        let write =
            Write::admin(command(&secret), purpose).closing(closes).showing(SecretPage::new(self, &secret, cx.model));
        Write { if_abandoned, ..write }.into()
    }
}

pub(in crate::app::panel) struct SecretPage {
    grant: Grant,
    /// The whole link, the token or the key.
    text: Text,
    qr: Option<QrCode>,
    /// Why the link does not work for others.
    warning: Option<&'static str>,
    is_copied: bool,
}

pub(in crate::app::panel) struct CopySecret;

impl SecretPage {
    pub(in crate::app::panel) fn new(grant: Grant, secret: &Secret, model: &Model) -> Self {
        let plain = |grant, text: &str| Self { grant, text: text.into(), qr: None, warning: None, is_copied: false };
        match grant {
            Grant::Token { .. } => plain(grant, secret.as_str()),
            // An administrator is logged in, so the id of the cluster is known.
            Grant::Board { .. } => {
                plain(grant, &BoardKey::from_secret(secret).text(&model.link.cluster).unwrap_or_default())
            }
            Grant::Webhook => plain(grant, &model.webhook_url(secret)),
            Grant::Invitation { .. } | Grant::Reset { .. } => {
                let link = model.share_link(secret);
                let text = link.to_string();
                Self { qr: QrCode::of(&text), warning: link.loopback_warning(), ..plain(grant, &text) }
            }
        }
    }

    fn about(&self) -> String {
        match &self.grant {
            &Grant::Invitation { uses, expires_ms } => {
                strings::invitation_link_about(uses, &strings::day_and_time(expires_ms))
            }
            Grant::Reset { username, expires_ms } => {
                strings::reset_link_about(username, &strings::day_and_time(*expires_ms))
            }
            Grant::Token { username } => strings::token_about(username),
            Grant::Board { username } => strings::board_key_about(username),
            Grant::Webhook => strings::WEBHOOK_URL_ABOUT.to_string(),
        }
    }
}

impl Page for SecretPage {
    fn title(&self, _: Context<'_>) -> String {
        let title = match self.grant {
            Grant::Invitation { .. } => strings::INVITATION_LINK.tr(),
            Grant::Reset { .. } => strings::PASSWORD_RESET_LINK.tr(),
            Grant::Token { .. } => strings::BOT_TOKEN.tr(),
            Grant::Board { .. } => strings::BOARD_KEY.tr(),
            Grant::Webhook => strings::WEBHOOK_URL.tr(),
        };
        title.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let (name, copy) = match self.grant {
            Grant::Invitation { .. } | Grant::Reset { .. } => (strings::LINK.tr(), strings::COPY_LINK.tr()),
            Grant::Token { .. } => (strings::TOKEN.tr(), strings::COPY_TOKEN.tr()),
            Grant::Board { .. } => (strings::BOARD_KEY.tr(), strings::COPY_KEY.tr()),
            Grant::Webhook => (strings::URL.tr(), strings::COPY_URL.tr()),
        };
        let mut rows = vec![
            Row::statement(self.about()),
            Row::quote(&self.text, name),
            Row::button(if self.is_copied { strings::COPIED.tr() } else { copy }, Self::press(CopySecret)),
        ];
        rows.extend(self.warning.map(Row::warning));
        if matches!(self.grant, Grant::Board { .. }) {
            let servers = Vec::from_iter(cx.model.addresses().iter().map(ToString::to_string)).join(" ");
            rows.push(Row::text(strings::BOARD_SERVERS_ABOUT.tr()));
            rows.push(Row::quote(&servers, strings::SERVERS.tr()));
        }
        if matches!(self.grant, Grant::Invitation { .. }) && cx.policy().and_then(invitation_warning).is_some() {
            rows.extend(signup_switch(cx));
        }
        rows.extend(self.qr.clone().map(|code| Row::new(RowKind::Qr(code), strings::QR_CODE.tr())));
        rows.push(Row::back(strings::DONE.tr()));
        Content::rows(rows)
    }
}

impl Update for SecretPage {
    type Input = CopySecret;

    fn update(&mut self, CopySecret: CopySecret, _: Context<'_>, out: &mut Output) -> Option<Event> {
        self.is_copied = true;
        out.push(Cmd::Copy(self.text.clone()));
        None
    }
}

/// Explains that sign-up is open or closed, and offers to switch it to invitations. Empty if it needs one already.
pub(in crate::app::panel) fn signup_switch(cx: Context<'_>) -> Vec<Row> {
    let Some(policy) = cx.policy() else { return Vec::new() };
    let (text, label) = match invitation_warning(policy) {
        Some(warning) => (warning, strings::ALLOW_SIGN_UP_BY_INVITATION.tr()),
        None if policy.value(Setting::Signup) == SignupMode::Open.number() => {
            (strings::SIGNUP_IS_OPEN.tr(), strings::REQUIRE_AN_INVITATION.tr())
        }
        None => return Vec::new(),
    };
    let restrict = Command::set_policy(Setting::Signup, SignupMode::Invitation.number());
    let purpose = strings::purpose::set(strings::SIGNUP_HEADING.tr(), strings::BY_INVITATION.tr());
    let write = Write::admin(restrict, purpose).reporting(strings::SIGNUP_RESTRICTED.tr());
    vec![Row::warning(text), Row::link(label, write).with_icon(Icon::Lock)]
}
