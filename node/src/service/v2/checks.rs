//! Request validation, before anything is proposed or read: texts, names, passwords and list lengths. Authorization
//! depends on the state, and is decided in [`chat_state::features`].

use wire::limits::{DEVICE_NAME_BYTES_MAX, NAME_CHARS_MAX, VIEW_LIMIT_MAX};
use wire::v2::Code;
use wire::v2::request::Send;
use wire::{names, text};

use super::rejection::Rejection;
use crate::service::auth::passwords;

/// Checks a message, and returns its text as it is stored. `spare` is a buffer for a text that changes before that.
pub(super) fn send<'r>(send: &'r Send<'_>, spare: &'r mut String) -> Result<&'r str, Rejection> {
    let text = text::accept(send.text, spare).map_err(|error| Rejection::new(Code::Malformed, error.to_string()))?;
    if send.conversation == 0 && send.user == 0 && send.username.is_empty() {
        return Err(Rejection::new(
            Code::Malformed,
            "this message is for nobody: name a conversation, a user or a username",
        ));
    }
    known_name(send.username)?;
    Ok(text)
}

/// Checks how many unread messages a user wants at a time.
pub(super) fn view_limit(limit: u64) -> Result<u32, Rejection> {
    let fits = u32::try_from(limit).ok().filter(|limit| (1..=VIEW_LIMIT_MAX).contains(limit));
    fits.ok_or_else(|| Rejection::new(Code::Malformed, format!("view_limit is a number from 1 to {VIEW_LIMIT_MAX}")))
}

/// Refuses the name of somebody else if it is longer than any account's name, which saves the query.
pub(super) fn known_name(name: &str) -> Result<(), Rejection> {
    if name.len() > 4 * NAME_CHARS_MAX {
        return Err(Rejection::new(Code::NoSuchUser, "nobody has a name of this length"));
    }
    Ok(())
}

/// Checks a new user name.
pub(super) fn username(name: &str) -> Result<(), Rejection> {
    names::check(name).map_err(|reason| Rejection::new(Code::NameRefused, format!("this user name {reason}")))
}

/// Checks a new nickname.
pub(super) fn nickname(name: &str) -> Result<(), Rejection> {
    names::check_nickname(name).map_err(|reason| Rejection::new(Code::NameRefused, format!("this nickname {reason}")))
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

/// Checks the length of a list in a request.
pub(super) fn list<T>(items: &[T], max: usize) -> Result<(), Rejection> {
    if items.len() > max {
        return Err(Rejection::new(Code::Malformed, "a list in this request is too long"));
    }
    Ok(())
}
