//! `invite`.

use serde_json::{Value, json};
use wire::v2::admin::{OwnedInvitation, SignupMode};

use crate::args::InviteCommand;
use crate::cluster::{Cluster, Link, Rooms};
use crate::terminal::{Output, count, moment};

/// Hexadecimal digits of a digest that identify an invitation.
const ID_DIGITS: usize = 8;

/// Runs the command.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, command: InviteCommand) -> Result<Output, C::Error> {
    let all_rooms = cluster.rooms()?;
    Ok(match command {
        InviteCommand::Create { admin: true, valid, .. } => {
            created(&cluster.invite_first_admin(valid)?, "the first administrator")
        }
        InviteCommand::Create { admin: false, uses, valid, rooms, label } => {
            let rooms =
                rooms.iter().map(|room| Ok(all_rooms.find(room)?.0)).collect::<Result<_, _>>().map_err(C::not_found)?;
            let is_closed = cluster.policy(0, 0)?.signup == SignupMode::Closed.number();
            let mut output =
                created(&cluster.invite(uses, valid, rooms, &label.unwrap_or_default())?, &count(uses, "account"));
            output.note.extend(
                is_closed.then_some("\nSign-up is closed, so it works only after `policy set signup invitation`."),
            );
            output
        }
        InviteCommand::List => {
            let titles = ["id", "for", "uses left", "expires", "made by", "rooms", "used by"];
            Output::list("invitations", titles, cluster.invitations()?.iter().map(|one| row(one, &all_rooms)))
        }
        InviteCommand::Revoke { id } => {
            let found =
                cluster.invitations()?.into_iter().find(|one| id.len() >= ID_DIGITS && one.digest.starts_with(&id));
            let found = found
                .ok_or_else(|| C::not_found(format!("no invitation has the id {id}; `invite list` shows the ids")))?;
            cluster.revoke(&found.digest)?;
            let (object, [id, purpose, ..]) = row(&found, &all_rooms);
            Output::line(object, &format!("The link {id} ({purpose}) is revoked."))
        }
    })
}

fn id(digest: &str) -> String {
    digest.chars().take(ID_DIGITS).collect()
}

pub(crate) fn link_object(Link { link, digest, expires_ms }: &Link) -> Value {
    json!({ "type": "link", "link": link, "id": id(digest), "expires_ms": expires_ms })
}

fn created(new: &Link, whom: &str) -> Output {
    let id = id(&new.digest);
    let until = moment(new.expires_ms);
    let note = format!("This link (id {id}) creates {whom}, until {until}. Open it in a browser or a Samira client.");
    Output::secret(link_object(new), &new.link, &note)
}

fn row(invitation: &OwnedInvitation, rooms: &Rooms) -> (Value, [String; 7]) {
    let OwnedInvitation {
        digest,
        by,
        person,
        admin,
        uses,
        expires_ms,
        conversations,
        label,
        count: used,
        usernames,
        ..
    } = invitation;
    let [by, resets] = [by, person].map(|person| person.as_ref().map(|person| &*person.username));
    let purpose = match resets {
        Some(name) => format!("password of {name}"),
        None if *admin => "first administrator".to_owned(),
        None if label.is_empty() => "sign-up".to_owned(),
        None => label.clone(),
    };
    let object = json!({
        "type": "invitation", "id": id(digest), "by": by, "resets": resets, "admin": admin, "uses": uses,
        "expires_ms": expires_ms, "rooms": conversations, "label": label, "used": used, "used_by": usernames,
    });
    let rooms = Vec::from_iter(conversations.iter().map(|&id| rooms.name(id))).join(", ");
    (
        object,
        [
            id(digest),
            purpose,
            uses.to_string(),
            moment(*expires_ms),
            by.unwrap_or("an operator").to_owned(),
            rooms,
            usernames.join(", "),
        ],
    )
}
