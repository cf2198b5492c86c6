//! `chat admin invite`, and the links of invitations and password resets.

use std::io::{self, IsTerminal};

use client_core::admin::Invitation;
use client_core::admin::invitation_warning;
use client_core::command::Command;
use client_core::model::Person;
use client_core::qr;
use client_core::sanitize::for_line;
use client_core::secret::Secret;
use serde_json::json;

use super::args::InviteCommand;
use super::lookup;
use crate::client::Client;
use crate::output::{Output, in_commands, warn};
use crate::secrets::{new_secret, write_and_print};
use crate::show::{count, date_and_time};
use crate::{CliError, retention};

/// Hexadecimal digits of a digest that identify an invitation in lists.
const ID_CHARS: usize = 8;

pub(super) fn run(command: InviteCommand, client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    match command {
        InviteCommand::Create { uses, valid_ms, rooms } => {
            let rooms = rooms.iter().map(|room| Ok(lookup::room(client, room)?.conversation));
            let rooms = rooms.collect::<Result<_, CliError>>()?;
            let code = new_secret()?;
            let policy = retention::policy(client, 0, 0)?;
            let usage = format!("This link creates {}: `chat --connect 'LINK' signup NAME`", count(uses, "account"));
            write_and_print(client, Command::invite(&code, uses, valid_ms, rooms), |client| {
                invitation_warning(&policy).into_iter().for_each(warn);
                print_link(client, &code, &usage, out);
            })?;
        }
        InviteCommand::List => {
            let invitations = lookup::invitations(client)?;
            invitations.iter().for_each(|invitation| list_row(invitation, out));
            if invitations.is_empty() && !out.json {
                warn("there are no invitations: `chat admin invite create` makes one");
            }
        }
        InviteCommand::Revoke { id } => {
            let mut invitations = lookup::invitations(client)?;
            invitations.retain(|invitation| id.len() >= ID_CHARS && invitation.digest.starts_with(&id));
            let [invitation] = &invitations[..] else {
                let text = format!("{id} is not the id of one invitation: `chat admin invite list` lists them");
                return Err(CliError::Refused(text));
            };
            client.write(Command::revoke_invitation(&invitation.digest))?;
            out.done("revoked");
        }
    }
    Ok(())
}

/// Creates and prints a password reset link.
pub(super) fn reset(client: &mut Client, person: &Person, out: &mut Output) -> Result<(), CliError> {
    let code = new_secret()?;
    let name = for_line(&person.username);
    let usage = format!("Give this link only to {name}. It works once, within 4 hours: run `chat reset` and paste it.");
    write_and_print(client, Command::reset_link(&code, person.user), |client| print_link(client, &code, &usage, out))
}

fn short_id(digest: &str) -> String {
    for_line(digest).chars().take(ID_CHARS).collect()
}

/// Prints a link. Only a terminal gets more than the link, so that a script can capture it.
fn print_link(client: &Client, code: &Secret, usage: &str, out: &mut Output) {
    let link = client.model.share_link(code);
    link.loopback_warning().into_iter().for_each(warn);
    let link = link.to_string();
    if !out.json && io::stdout().is_terminal() {
        qr_lines(&link).iter().for_each(|line| out.line(line));
        out.line(&format!("{}\nIt is shown only now.\n", in_commands(usage)));
    }
    out.either(&json!({"type": "link", "link": link, "id": short_id(&code.digest())}), &link);
}

/// Draws a QR code with two rows per line. The light modules are drawn, because most terminals are dark.
fn qr_lines(text: &str) -> Vec<String> {
    let line = |rows: &[Vec<bool>]| {
        let is_light = |row: usize, column: usize| usize::from(rows.get(row).is_some_and(|row| !row[column]));
        (0..rows[0].len()).map(|column| [' ', '▄', '▀', '█'][2 * is_light(0, column) + is_light(1, column)]).collect()
    };
    qr::matrix(text).unwrap_or_default().chunks(2).map(line).collect()
}

fn list_row(invitation: &Invitation, out: &mut Output) {
    let Invitation { digest, by, person, admin, uses, expires_ms, conversations: rooms } = invitation;
    let [by, person] = [by, person].map(|person| person.as_ref().map(|person| &*person.username));
    let purpose = match person {
        Some(name) => format!("password reset for {}", for_line(name)),
        None if *admin => "first administrator".to_owned(),
        None => format!("{} left", count(*uses, "use")),
    };
    let joins: String = rooms.iter().map(|id| format!(", joins #{id}")).collect();
    let (id, until) = (short_id(digest), date_and_time(*expires_ms));
    let text = format!("{id}  until {until}  {purpose}{joins}, by {}", for_line(by.unwrap_or("an operator")));
    let value = json!({
        "type": "invitation", "id": id, "by": by, "resets": person, "admin": admin, "uses": uses,
        "expires_ms": expires_ms, "rooms": rooms,
    });
    out.either(&value, &text);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn qr_code_draws_light_modules_in_half_blocks() {
        let lines = qr_lines("samira://a");
        let corner: Vec<String> = lines[1..4].iter().map(|line| line.chars().skip(3).take(9).collect()).collect();
        assert_eq!(corner, ["█████████", "█ ▄▄▄▄▄ █", "█ █   █ █"]);
        assert_eq!(lines.last(), Some(&"▀".repeat(29)));
    }
}
