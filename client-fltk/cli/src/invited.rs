//! `chat signup` and `chat reset` with the code in a link.

use client_core::admin::Invitation;
use client_core::command::{Answer, Command};
use client_core::link::{Link, LinkError};
use client_core::sanitize::for_line;
use client_core::secret::Secret;
use wire::v2::Code;

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::CHAT;

/// Checks that a code is that of an invitation, before the user is asked for a password.
pub(crate) fn check_invitation(client: &mut Client, code: &Secret) -> Result<(), CliError> {
    match look_up(client, code)?.person {
        Some(person) => {
            let name = for_line(&person.username);
            Err(CliError::Usage(format!("this link resets the password of {name}: use it with `{CHAT} reset`")))
        }
        None => Ok(()),
    }
}

/// Asks for a reset link on the terminal. As an argument, it would be in the process list and the shell's history.
pub(crate) fn prompt_for_link() -> Result<Link, CliError> {
    let typed = rpassword::prompt_password("Reset link (not shown): ");
    let typed = typed.map_err(|error| CliError::Usage(format!("cannot ask for the link: {error}")))?;
    typed.parse().map_err(|error: LinkError| CliError::Usage(error.to_string()))
}

/// User name of the account whose password a code resets.
pub(crate) fn account_to_reset(client: &mut Client, code: &Secret) -> Result<String, CliError> {
    let is_invitation = || CliError::Usage(format!("this link is an invitation: use it with `{CHAT} signup NAME`"));
    look_up(client, code)?.person.map(|person| person.username).ok_or_else(is_invitation)
}

fn look_up(client: &mut Client, code: &Secret) -> Result<Invitation, CliError> {
    let ticket = client.send(Command::Invitation(code.clone()))?;
    if !client.wait(|client| Ok(client.has_answer(ticket)))? {
        return Err(client.unreachable());
    }
    // An earlier run may have timed out although the cluster applied it.
    let may_have_applied = client.is_refused_with(ticket, Code::BadInvitation);
    match client.answer(ticket) {
        Ok(Answer::Invitation(invitation)) => Ok(*invitation),
        Ok(_) => Err(unexpected_answer()),
        Err(CliError::Refused(text)) if may_have_applied => {
            Err(CliError::Refused(format!("{text}. If you have used it yourself, log in with `{CHAT} login NAME`")))
        }
        Err(error) => Err(error),
    }
}
