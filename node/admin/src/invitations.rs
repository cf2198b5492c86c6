//! The `invite` command, which creates, lists and revokes invitations. It also lists and revokes password reset links.

use serde_json::{Value, json};
use wire::v2::admin::{OwnedInvitation, SignupMode};

use crate::args::InviteCommand;
use crate::cluster::{Cluster, Link, Rooms, find_room};
use crate::terminal::{Output, count, moment};

/// Length of an invitation's id. The id is the beginning of the hexadecimal SHA-256 digest of the invitation's code.
const ID_DIGITS: usize = 8;

/// Column titles of the table of invitations, in the order of [`cells`].
const TITLES: [&str; 7] = ["id", "for", "uses left", "expires", "made by", "rooms", "used by"];

/// Runs a subcommand of `invite`, and returns what the program should print.
///
/// # Errors
/// See [`Cluster::Error`].
pub fn run<C: Cluster>(cluster: &mut C, command: InviteCommand) -> Result<Output, C::Error> {
    let all_rooms = cluster.rooms()?;
    match command {
        InviteCommand::Create { admin: true, valid, .. } => {
            let link = cluster.invite_first_admin(valid)?;
            Ok(created(&link, "the first administrator"))
        }
        InviteCommand::Create { admin: false, uses, valid, rooms, label } => {
            let mut room_ids = Vec::new();
            for room in &rooms {
                let (id, _) = find_room::<C>(&all_rooms, room)?;
                room_ids.push(id);
            }
            let is_signup_closed = cluster.policy(0, 0)?.signup == SignupMode::Closed.number();
            let link = cluster.invite(uses, valid, room_ids, &label.unwrap_or_default())?;

            let mut output = created(&link, &count(uses, "account"));
            if is_signup_closed {
                output.note += "\nSign-up is closed, so it works only after `policy set signup invitation`.";
            }
            Ok(output)
        }
        InviteCommand::List => {
            let invitations = cluster.invitations()?;
            let rows = invitations.iter().map(|invitation| (object(invitation), cells(invitation, &all_rooms)));
            Ok(Output::list("invitations", TITLES, rows))
        }
        InviteCommand::Revoke { id } => revoke(cluster, &id),
    }
}

/// Revokes the invitation or reset link whose digest begins with `id`, which must have at least [`ID_DIGITS`] digits.
fn revoke<C: Cluster>(cluster: &mut C, id: &str) -> Result<Output, C::Error> {
    let has_id = |invitation: &OwnedInvitation| id.len() >= ID_DIGITS && invitation.digest.starts_with(id);
    let Some(invitation) = cluster.invitations()?.into_iter().find(has_id) else {
        return Err(C::not_found(format!("no invitation has the id {id}; `invite list` shows the ids")));
    };

    cluster.revoke(&invitation.digest)?;
    let text = format!("The link {} ({}) is revoked.", id_of(&invitation.digest), purpose(&invitation));
    Ok(Output::line(object(&invitation), &text))
}

fn id_of(digest: &str) -> String {
    digest.chars().take(ID_DIGITS).collect()
}

/// Describes a new invitation or reset link as the JSON object that `--json` prints.
pub(crate) fn link_object(Link { link, digest, expires_ms }: &Link) -> Value {
    json!({ "type": "link", "link": link, "id": id_of(digest), "expires_ms": expires_ms })
}

/// Builds the output that shows a new invitation. `accounts` says what the invitation creates, such as "3 accounts".
fn created(link: &Link, accounts: &str) -> Output {
    let id = id_of(&link.digest);
    let until = moment(link.expires_ms);
    let note =
        format!("This link (id {id}) creates {accounts}, until {until}. Open it in a browser or a Samira client.");
    Output::secret(link_object(link), &link.link, &note)
}

/// Says in a few words what a link is for: a password reset, the first administrator, or sign-ups under some label.
fn purpose(invitation: &OwnedInvitation) -> String {
    match &invitation.person {
        Some(person) => format!("password of {}", person.username),
        None if invitation.admin => "first administrator".to_owned(),
        None if invitation.label.is_empty() => "sign-up".to_owned(),
        None => invitation.label.clone(),
    }
}

/// Describes a stored invitation or reset link as the JSON object that `--json` prints.
fn object(invitation: &OwnedInvitation) -> Value {
    let creator = invitation.by.as_ref().map(|person| &person.username);
    let reset_account = invitation.person.as_ref().map(|person| &person.username);
    json!({
        "type": "invitation", "id": id_of(&invitation.digest), "by": creator, "resets": reset_account,
        "admin": invitation.admin, "uses": invitation.uses, "expires_ms": invitation.expires_ms,
        "rooms": invitation.conversations, "label": invitation.label, "used": invitation.count,
        "used_by": invitation.usernames,
    })
}

/// Describes a stored invitation or reset link as a table row, with one cell for each of the [`TITLES`].
fn cells(invitation: &OwnedInvitation, rooms: &Rooms) -> [String; 7] {
    let creator = invitation.by.as_ref().map_or("an operator", |person| &person.username);
    let room_names = Vec::from_iter(invitation.conversations.iter().map(|&id| rooms.name(id)));
    [
        id_of(&invitation.digest),
        purpose(invitation),
        invitation.uses.to_string(),
        moment(invitation.expires_ms),
        creator.to_owned(),
        room_names.join(", "),
        invitation.usernames.join(", "),
    ]
}
