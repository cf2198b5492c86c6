//! `chat admin`: the commands of administrators. The cluster checks the role, and writes the audit log.

mod args;
mod boards;
mod bots;
mod servers;

use admin_cli::{Cluster as _, accounts, audit, invitations, policy};
use client_core::admin::{Report, report_notes};
use client_core::command::Command;
use client_core::model::Role;
use client_core::sanitize::{for_line, for_terminal};
use serde_json::json;

pub(crate) use args::AdminCommand;
use args::ReportCommand;

use crate::client::Client;
use crate::output::CHAT;
use crate::output::{Output, warn};
use crate::remote::{self, Remote};
use crate::show::{date_and_time, room_label};
use crate::{CliError, confirm, room};

pub(crate) fn run(mut command: AdminCommand, mut client: Client, out: &mut Output) -> Result<(), CliError> {
    let client = &mut client;
    let room_arguments = command.shared_room_arguments();
    if !room_arguments.is_empty() {
        let rooms = Remote::new(client).rooms()?;
        for argument in room_arguments {
            *argument = room::as_id(client, argument, &rooms)?;
        }
    }
    match command {
        AdminCommand::Account(command) => shared(client, out, |remote| accounts::run(remote, command))?,
        AdminCommand::Invite(command) => shared(client, out, |remote| invitations::run(remote, command))?,
        AdminCommand::Bot(command) => bots::run(command, client, out)?,
        AdminCommand::Board(command) => boards::run(command, client, out)?,
        AdminCommand::Policy(command) => shared(client, out, |remote| policy::run(remote, command))?,
        AdminCommand::Reports { command: None } => list_reports(client, out)?,
        AdminCommand::Reports { command: Some(ReportCommand::Dismiss { id }) } => {
            client.write(Command::resolve_report(id, false))?;
            out.done("dismissed");
        }
        AdminCommand::Reports { command: Some(ReportCommand::Delete { id, yes }) } => {
            delete_reported(client, id, yes)?;
            out.done("deleted the message, and removed the report");
        }
        AdminCommand::Reports { command: Some(ReportCommand::Get { id, output }) } => {
            let Report { files, screenshots, .. } = report(client, id)?;
            if files.is_empty() && screenshots.is_empty() {
                return Err(CliError::Refused(format!("report {id} has no files")));
            }
            crate::files::save(client, &[files, screenshots].concat(), &output, out)?;
        }
        AdminCommand::Audit(args) => shared(client, out, |remote| audit::run(remote, args))?,
        AdminCommand::Health => servers::health(client, out)?,
        AdminCommand::ConfirmDate { yes } => servers::confirm_date(client, yes, out)?,
        AdminCommand::Backup { download: None } => servers::back_up(client, out)?,
        AdminCommand::Backup { download: Some(path) } => servers::download(client, &path, out)?,
        AdminCommand::Rooms { pattern } => {
            for room in remote::rooms(client, &pattern)? {
                room::list_row(room.conversation, &room.settings, room.role, out);
            }
        }
        AdminCommand::Owner { room, user } => {
            let person = remote::account(client, &user)?.person;
            let (id, room) = room::any_room(client, &room)?;
            client.write(Command::set_role(id, vec![person.user], Role::Owner))?;
            out.done(&format!("{} is an owner of {}", for_line(&person.username), room_label(&room.name)));
        }
    }
    Ok(())
}

/// Runs one of the administration commands that `chat` shares with the `node` program, and prints its output.
fn shared(
    client: &mut Client,
    out: &mut Output,
    run: impl FnOnce(&mut Remote<'_>) -> Result<admin_cli::Output, CliError>,
) -> Result<(), CliError> {
    let mut remote = Remote::new(client);
    out.show(run(&mut remote)?);
    remote.outcome
}

fn list_reports(client: &mut Client, out: &mut Output) -> Result<(), CliError> {
    let reports = remote::reports(client)?;
    for report in reports.iter().rev() {
        let Report {
            id,
            time_ms,
            by,
            person: sender,
            conversation,
            name: room,
            number,
            text,
            reason,
            edited,
            deleted,
            webhook,
            files,
            screenshots,
            forwarded,
            picture,
            act,
        } = report;
        let [files, screenshots] = [files, screenshots].map(|list| Vec::from_iter(list.iter().map(|one| &one.name)));
        let value = json!({
            "type": "report", "id": id, "time_ms": time_ms, "by": by.username, "by_id": by.user,
            "sender": sender.username, "sender_id": sender.user, "conversation": conversation,
            "room": (!room.is_empty()).then_some(room), "number": number, "text": &**text, "reason": &**reason,
            "edited": edited, "deleted": deleted, "webhook": (!webhook.is_empty()).then_some(webhook),
            "files": files, "screenshots": screenshots, "forwarded": forwarded, "notice": *act != 0,
            "has_picture": *picture != 0,
        });
        let reason = if reason.is_empty() { String::new() } else { format!("\n      reason: {}", for_line(reason)) };
        let time = date_and_time(*time_ms);
        let by = for_line(&by.username);
        out.either(&value, &format!("{id:<5} {time}  {by} reported {}{reason}", quote(report)));
    }
    if reports.is_empty() && !out.json {
        warn("there are no reports");
    }
    Ok(())
}

/// Describes a reported message, and quotes it on further lines.
fn quote(report @ Report { person: sender, name: room, text, .. }: &Report) -> String {
    let place = if room.is_empty() { String::new() } else { format!(" in {}", room_label(room)) };
    // Prefix every quoted line, so that a message cannot imitate the reporter's reason or another report.
    let mut lines: Vec<_> = for_terminal(text).split('\n').map(|line| format!("      > {line}")).collect();
    lines.extend(report_notes(report).iter().map(|note| format!("      {}", for_line(note))));
    lines.extend(report.screenshots.iter().map(|one| format!("      added by the reporter: {}", for_line(&one.name))));
    if report.picture != 0 {
        lines.push("      The report has a picture. Open it in the desktop or browser client.".to_owned());
    }
    let name = for_line(&sender.username);
    let subject = match (report.conversation, report.number) {
        (0, _) => format!("the person {name}"),
        (id, 0) if sender.user == 0 => format!("the room {id}"),
        (id, 0) => format!("the room {id}, whose name, topic or picture {name} set last"),
        _ => format!("a message of {name}{place}"),
    };
    format!("{subject}:\n{}", lines.join("\n"))
}

fn report(client: &mut Client, id: u64) -> Result<Report, CliError> {
    let unknown = || CliError::Refused(format!("there is no report {id}: `{CHAT} admin reports` lists them"));
    remote::reports(client)?.into_iter().find(|report| report.id == id).ok_or_else(unknown)
}

fn delete_reported(client: &mut Client, id: u64, yes: bool) -> Result<(), CliError> {
    if !yes {
        let report = report(client, id)?;
        confirm::by_yes(&format!("{}\nThis deletes it for everybody", quote(&report)), "delete it")?;
    }
    client.write(Command::resolve_report(id, true)).map(drop)
}
