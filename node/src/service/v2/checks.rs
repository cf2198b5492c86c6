//! Validation of sign-ups and logins, before anything is proposed or read. Idempotent writes are validated by their
//! features ([`chat_state::op::Prepare`]).

use wire::limits::DEVICE_NAME_BYTES_MAX;
use wire::v2::Code;
use wire::{names, text};

use super::rejection::Rejection;
use crate::service::auth::passwords;

/// Checks a new user name.
pub(super) fn username(name: &str) -> Result<(), Rejection> {
    names::check(name).map_err(|reason| Rejection::new(Code::NameRefused, format!("this user name {reason}")))
}

/// Refuses a password that is not sent as a digest. Stored as it came, it would not fit the digest that other clients
/// send.
pub(super) fn password(password: &str) -> Result<(), Rejection> {
    if passwords::is_digest(password) { Ok(()) } else { Err(Rejection::new(Code::Malformed, passwords::NO_DIGEST)) }
}

pub(super) fn device_name(name: &str) -> Result<&str, Rejection> {
    if name.len() > DEVICE_NAME_BYTES_MAX {
        let text = format!("a device's name has at most {DEVICE_NAME_BYTES_MAX} bytes");
        return Err(Rejection::new(Code::NameRefused, text));
    }
    if let Some(found) = text::CharAt::find(name, char::is_control) {
        return Err(Rejection::new(
            Code::NameRefused,
            format!("this device name contains a control character: {found}"),
        ));
    }
    Ok(name)
}
