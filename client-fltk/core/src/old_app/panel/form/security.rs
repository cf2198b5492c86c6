//! The screens about the user's login.

use wire::v2::request::Method;

use super::{Row, RowKind};
use crate::old_app::login::steps::{Input, Intent};
use crate::old_app::panel::admin::QrCode;
use crate::old_app::panel::state::SecurityScreen;
use crate::old_app::{App, Msg, strings};
use crate::qr;

pub(super) fn title(screen: &SecurityScreen) -> &'static str {
    match screen {
        SecurityScreen::TwoFactor => strings::TWO_FACTOR,
        SecurityScreen::Codes(_) => strings::RECOVERY_CODES,
        SecurityScreen::Link(_) => strings::LINK_A_DEVICE,
        SecurityScreen::Expiry => strings::LOGIN_EXPIRES,
    }
}

pub(super) fn rows(app: &App, screen: &SecurityScreen) -> Vec<Row> {
    let button = |label, msg| Row { msg: Some(msg), ..Row::new(RowKind::Button { is_danger: false }, label) };
    let begin = |label, intent| button(label, Msg::SignIn(Input::Begin(intent)));
    match (screen, app.security) {
        (SecurityScreen::TwoFactor, None) => vec![Row::text(strings::LIST_OFFLINE)],
        (SecurityScreen::TwoFactor, _) if app.method() == Method::Provider => {
            vec![Row::text(strings::TWO_FACTOR_AT_PROVIDER)]
        }
        (SecurityScreen::TwoFactor, Some(own)) if own.second_factor => {
            vec![Row::text(strings::two_factor_is_on(&own.count)), begin(strings::TURN_OFF, Intent::TwoFactor(false))]
        }
        (SecurityScreen::TwoFactor, _) => {
            vec![Row::text(strings::TWO_FACTOR_ABOUT), begin(strings::TURN_ON, Intent::TwoFactor(true))]
        }
        (SecurityScreen::Codes(codes), _) => vec![
            Row::text(strings::RECOVERY_CODES_ABOUT),
            Row::new(RowKind::Quote(codes.clone()), strings::RECOVERY_CODES),
            button(strings::COPY_CODES, Msg::Copy(codes.to_string())),
        ],
        (SecurityScreen::Link(Ok(link)), _) => {
            let mut rows = vec![Row::text(strings::LINK_A_DEVICE_ABOUT)];
            rows.extend(qr::matrix(link).map(|code| Row::new(RowKind::Qr(QrCode(code)), strings::LOGIN_LINK_QR)));
            rows.extend([
                Row::new(RowKind::Quote(link.clone()), strings::LOGIN_LINK),
                button(strings::COPY_LINK, Msg::Copy(link.to_string())),
            ]);
            rows
        }
        (SecurityScreen::Link(Err(reason)), _) => vec![Row::new(RowKind::Warning, reason)],
        (SecurityScreen::Expiry, _) => {
            vec![Row::text(strings::LOGIN_EXPIRES_ABOUT), begin(strings::LOG_IN, Intent::Confirm)]
        }
    }
}
