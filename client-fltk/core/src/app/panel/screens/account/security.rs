//! The pages about the user's login.

use wire::v2::Code;
use wire::v2::request::{Method, SecurityEvent};

use crate::app::base::{Action, Cmd, Destination, Intent, Output, Reply, Request, Tab};
use crate::app::context::Context;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Event, Page, Row, Update};
use crate::app::strings;
use crate::command::{Answer, Command, Failure};
use crate::icon::Icon;
use crate::model::{self, Model, Text};
use crate::qr::QrCode;

/// Whether the account has a second factor.
pub(in crate::app::panel) struct TwoFactor;

impl Page for TwoFactor {
    fn title(&self, _: Context<'_>) -> String {
        strings::TWO_FACTOR.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let turn = |label, is_on| Row::button(label, Action::Reauthenticate(Intent::TwoFactor(is_on)));
        let mut rows = match cx.cache.security() {
            None => vec![Row::text(cx.cache.security.placeholder())],
            Some(_) if cx.method() == Method::Provider => vec![Row::text(strings::TWO_FACTOR_AT_PROVIDER.tr())],
            Some(own) if own.second_factor => {
                vec![Row::text(strings::two_factor_is_on(&own.count)), turn(strings::TURN_OFF.tr(), false)]
            }
            Some(_) => vec![Row::text(strings::TWO_FACTOR_ABOUT.tr()), turn(strings::TURN_ON.tr(), true)],
        };
        rows.extend(event_rows(cx.model));
        Content::rows(rows)
    }
}

/// Lists when each [`SecurityEvent`] last happened, the latest first.
fn event_rows(model: &Model) -> Vec<Row> {
    let labels = [
        (SecurityEvent::WrongCode, strings::EVENT_WRONG_CODE.tr()),
        (SecurityEvent::FactorEnrolled, strings::EVENT_ENROLLED.tr()),
        (SecurityEvent::FactorRemoved, strings::EVENT_REMOVED.tr()),
        (SecurityEvent::FactorReset, strings::EVENT_RESET.tr()),
    ];
    let happened = labels.into_iter().filter_map(|(event, label)| Some((model.security_event_ms(event)?, label)));
    let mut events = Vec::from_iter(happened);
    if events.is_empty() {
        return Vec::new();
    }
    events.sort_unstable();

    let mut rows = vec![Row::heading(strings::RECENT_ACTIVITY.tr())];
    for (time_ms, label) in events.into_iter().rev() {
        rows.push(Row::text(label).with_detail(strings::day_and_time(time_ms)).tagged("", false));
    }
    rows
}

/// New recovery codes, one in each line.
pub(in crate::app::panel) struct RecoveryCodes(pub(in crate::app::panel) Text);

impl Page for RecoveryCodes {
    fn title(&self, _: Context<'_>) -> String {
        strings::RECOVERY_CODES.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        Content::rows(vec![
            Row::text(strings::RECOVERY_CODES_ABOUT.tr()),
            Row::quote(&self.0, strings::RECOVERY_CODES.tr()),
            Row::button(strings::COPY_CODES.tr(), Action::Copy(self.0.clone())),
            Row::link(strings::SAVE.tr(), Self::press(SaveCodes)).with_icon(Icon::Download),
            Row::back(strings::DONE.tr()),
        ])
    }
}

pub(in crate::app::panel) struct SaveCodes;

impl Update for RecoveryCodes {
    type Input = SaveCodes;

    fn update(&mut self, SaveCodes: SaveCodes, _: Context<'_>, out: &mut Output) -> Option<Event> {
        out.push(Cmd::SaveText {
            name: "samira-recovery-codes.txt".to_owned(),
            text: format!("{}\n", &*self.0).into(),
        });
        None
    }
}

/// A new link that logs another device in.
#[derive(Default)]
pub(in crate::app::panel) struct LinkDevice {
    request: Request,
    /// The link or why there is none, once a server has answered.
    link: Option<Result<LoginLink, Failure>>,
}

struct LoginLink {
    text: Text,
    qr: Option<QrCode>,
}

impl Page for LinkDevice {
    fn title(&self, _: Context<'_>) -> String {
        strings::LINK_A_DEVICE.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let link = match &self.link {
            None => return Content::rows(vec![Row::text(strings::LOADING.tr())]),
            Some(Err(failure)) => {
                return Content::rows(vec![
                    Row::warning(strings::failure(failure)),
                    Row::link(strings::TRY_AGAIN.tr(), Event::Reload),
                ]);
            }
            Some(Ok(link)) => link,
        };
        let mut rows = vec![Row::text(strings::LINK_A_DEVICE_ABOUT.tr())];
        rows.extend(link.qr.clone().map(|code| Row::new(RowKind::Qr(code), strings::LOGIN_LINK_QR.tr())));
        rows.push(Row::quote(&link.text, strings::LOGIN_LINK.tr()));
        rows.push(Row::button(strings::COPY_LINK.tr(), Action::Copy(link.text.clone())));
        Content::rows(rows)
    }

    fn load(&mut self, _: Context<'_>, out: &mut Output) -> Option<Event> {
        if !self.request.is_waiting() && !matches!(self.link, Some(Ok(_))) {
            self.link = None;
            self.request.ask(Command::LoginLink, out);
        }
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        match self.request.claim(reply)? {
            Ok(Answer::Challenge(made)) => {
                let text = cx.model.share_link(&made.secret.parse().ok()?).to_string();
                self.link = Some(Ok(LoginLink { qr: QrCode::of(&text), text: text.into() }));
            }
            Err(Failure::Refused(refusal)) if refusal.code == Code::PasswordNeeded => {
                return Some(Event::Leave(vec![Action::Reauthenticate(Intent::Link)]));
            }
            Err(failure) => self.link = Some(Err(failure)),
            Ok(_) => {}
        }
        None
    }
}

/// The warning that the user's password was reset with a link.
pub(in crate::app::panel) struct ResetWarning {
    /// Time of the reset, in Unix milliseconds.
    pub(in crate::app::panel) time_ms: u64,
}

impl Page for ResetWarning {
    fn title(&self, _: Context<'_>) -> String {
        strings::YOUR_PASSWORD_WAS_RESET.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        Content::rows(vec![
            Row::warning(model::reset_warning(&strings::day_and_time(self.time_ms))),
            Row::text(strings::RESET_WARNING_ABOUT.tr()),
            Row::link(strings::CHANGE_PASSWORD_IN_SETTINGS.tr(), Action::Go(Destination::Tab(Tab::Settings))),
            Row::back(strings::THAT_WAS_ME.tr()),
        ])
    }
}
