//! What a request does, for the prompt that asks for a password.

use wire::v2::Request;

use crate::app::strings::{self, purpose};
use crate::command::Command;
use crate::model::{Model, Role};

/// Describes a request whose sender has not done so, such as one from the menu of a message. These concern the user's own
/// rooms, whose names the model has. A request without a purpose is never held for a password.
pub(in crate::app) fn of(command: &Command, model: &Model) -> Option<String> {
    let request = match command {
        Command::Write(write) if !write.is_send() => write.request(0)?,
        Command::Fetch { .. } => return Some(purpose::OPEN_REPORTED_FILE.to_string()),
        _ => command.as_read()?,
    };
    Some(match request {
        Request::Reports(_) => purpose::READ_REPORTS.to_string(),
        Request::Backup(_) => purpose::DOWNLOAD_BACKUP.to_string(),
        Request::SetRole(change) if change.users.is_empty() && change.role == Role::Member.number() => {
            purpose::join(&model.title(change.conversation))
        }
        Request::Configure(change) if change.room.gone => purpose::delete_room(change.room.name),
        Request::Configure(change) => {
            let old = &model.room(change.conversation)?.settings;
            let new = &change.room;
            let mut changes = Vec::new();
            if old.name != new.name {
                changes.push(purpose::rename_room(&old.name, new.name));
            }
            if old.topic != new.topic {
                changes.push(purpose::set_topic(&old.name, new.topic));
            }
            if old.public != new.public {
                changes.push(purpose::set_public(&old.name, new.public));
            }
            if old.history != new.history {
                changes.push(purpose::switch_in_room(strings::SHARE_HISTORY.tr(), new.history, &old.name));
            }
            if old.announce != new.announce {
                changes.push(purpose::switch_in_room(strings::ANNOUNCEMENTS_ONLY.tr(), new.announce, &old.name));
            }
            if old.archived != new.archived {
                changes.push(purpose::set_archived(&old.name, new.archived));
            }
            if changes.is_empty() { purpose::configure(&old.name) } else { changes.join(" ") }
        }
        Request::SetPicture(change) if change.conversation != 0 => {
            purpose::change_picture(&model.title(change.conversation))
        }
        Request::PinMessage(change) => purpose::change_pins(&model.title(change.conversation)),
        Request::Delete(change) => purpose::delete_messages(&model.title(change.conversation)),
        _ => return None,
    })
}
