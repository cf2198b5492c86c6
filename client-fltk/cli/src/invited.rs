//! `chat signup` and `chat reset` with the code in a link.

use client_core::admin::{Invitation, Setting};
use client_core::command::{Answer, Command, Ticket};
use client_core::link::{Link, LinkError};
use client_core::sanitize::for_line;
use client_core::secret::Secret;
use wire::v2::Code;

use crate::CliError;
use crate::client::{Client, unexpected_answer};
use crate::output::CHAT;

/// Checks that `code` belongs to an invitation and not to a reset link. This runs before the user is asked for a
/// password.
pub(crate) fn check_invitation(client: &mut Client, code: &Secret) -> Result<(), CliError> {
    match look_up(client, code)?.person {
        Some(person) => {
            let name = for_line(&person.username);
            Err(CliError::Usage(format!("this link resets the password of {name}: use it with `{CHAT} reset`")))
        }
        None => Ok(()),
    }
}

/// Prompts for a reset link or login link on the terminal, without echo. Passed as an argument, the link would be
/// visible in the process list and the shell's history.
pub(crate) fn prompt_for_link() -> Result<Link, CliError> {
    let typed = rpassword::prompt_password("Link (not shown): ");
    let typed = typed.map_err(|error| CliError::Usage(format!("cannot ask for the link: {error}")))?;
    typed.parse().map_err(|error: LinkError| CliError::Usage(error.to_string()))
}

/// User name of the account whose password a code resets.
pub(crate) fn account_to_reset(client: &mut Client, code: &Secret) -> Result<String, CliError> {
    let is_invitation = || CliError::Usage(format!("this link is an invitation: use it with `{CHAT} signup NAME`"));
    look_up(client, code)?.person.map(|person| person.username).ok_or_else(is_invitation)
}

/// Asks the cluster for the minimum length of a new password, in characters.
pub(crate) fn password_length(client: &mut Client) -> Result<u64, CliError> {
    let ticket = ask_without_login(client, Command::About)?;
    // Fall back to the default if the server did not say. If no server is reachable, the following request with the
    // password will report that.
    Ok(if let Ok(Answer::About(about)) = client.answer(ticket) {
        about.password_length
    } else {
        Setting::PasswordLength.default_value()
    })
}

fn ask_without_login(client: &mut Client, command: Command) -> Result<Ticket, CliError> {
    let ticket = client.send(command)?;
    if client.wait(|client| Ok(client.has_answer(ticket)))? { Ok(ticket) } else { Err(client.unreachable()) }
}

pub(crate) fn look_up(client: &mut Client, code: &Secret) -> Result<Invitation, CliError> {
    let ticket = ask_without_login(client, Command::Invitation(code.clone()))?;
    // The link may be invalid because an earlier run used it up: that run may have timed out although the cluster
    // applied its request.
    let may_have_applied = client.is_refused_with(ticket, Code::BadInvitation);
    match client.answer(ticket) {
        Ok(Answer::Invitation(invitation)) => Ok(*invitation),
        Ok(_) => Err(unexpected_answer()),
        Err(error) if may_have_applied => {
            Err(error
                .map_refusal(|text| format!("{text}. If you have used it yourself, log in with `{CHAT} login NAME`")))
        }
        Err(error) => Err(error),
    }
}
