//! Reports: a user sends the administrators a copy of a message, a room's name or a person's name. It stays when that changes.

use serde::{Deserialize, Serialize};
use wire::limits::{REPORT_REASON_BYTES_MAX, REPORTS_MAX, REPORTS_PER_USER_MAX};
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::{Code, request};

use crate::admin::Report;
use crate::features::files;
use crate::file::Attachment;
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::is_member;
use crate::room::RoomState;
use crate::rule::{Context, Rejection, RuleResult, refuse, require};
use crate::state::{Change, Rows, State};

/// Reports a message that the user was sent, a room or a person. Reporting a message again changes nothing, unless
/// it adds screenshots.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmitReport<'a> {
    /// Id of the conversation or room; 0 for a person.
    pub conversation: u64,
    /// Number of the message in it; 0 for the room itself.
    pub number: u64,
    /// Id of the person, if there is no conversation.
    pub user: u64,
    /// Reason, at most [`REPORT_REASON_BYTES_MAX`] bytes.
    pub reason: &'a str,
    /// Distinct uploads of the user.
    pub screenshots: Vec<Attachment>,
}

impl Prepare for request::Report<'_> {
    fn prepare(&self) -> Result<EncodedOp, Invalid> {
        let op = SubmitReport {
            conversation: self.conversation,
            number: self.number,
            user: self.user,
            reason: self.reason,
            screenshots: files::accept(&self.screenshots)?,
        };
        if op.reason.len() > REPORT_REASON_BYTES_MAX {
            return Err(Invalid::new(Code::Malformed, format!("a reason has at most {REPORT_REASON_BYTES_MAX} bytes")));
        }
        Ok(EncodedOp::new(&op))
    }
}

impl Op for SubmitReport<'_> {
    fn cost(&self) -> Cost {
        Cost { text_bytes: self.reason.len(), ..Cost::SMALL }
    }

    fn authorize(&self, auth: Auth) -> bool {
        matches!(auth, Auth::Sequenced { .. })
    }

    fn validate(&self) -> bool {
        self.reason.len() <= REPORT_REASON_BYTES_MAX && files::are_valid(&self.screenshots)
    }

    fn apply<S: State>(&self, state: &mut S, at: Context) -> RuleResult<S> {
        let &SubmitReport { conversation, number, user, reason, .. } = self;
        let by = at.user;
        let mut copy = match (conversation, number) {
            (0, _) => copy_person(state, by, user)?,
            (_, 0) => copy_room(state, by, conversation)?,
            _ => copy_message(state, by, conversation, number)?,
        };
        if let Some(webhook) = state.person(copy.sender)?.filter(|person| person.creator != 0) {
            copy.sender = webhook.creator;
            copy.webhook = webhook.nickname;
        }
        copy.screenshots.clone_from(&self.screenshots);
        files::resolve_uploads(state, by, &mut copy.screenshots)?;
        let open = state.reported()?;
        if copy.number != 0 && copy.screenshots.is_empty() && open.contains(&(by, conversation, number)) {
            return Ok(Outcome::Done);
        }
        let own = open.iter().filter(|(reporter, ..)| *reporter == by).count() as u64;
        require((open.len() as u64) < REPORTS_MAX && own < REPORTS_PER_USER_MAX, AdminRefusal::TooManyReports)?;
        state.write(&Change::ReportAdded(&Report { time_ms: at.time_ms, by, reason: reason.to_owned(), ..copy }))?;
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

fn copy_person<S: State>(state: &S, by: u64, user: u64) -> Result<Report, Rejection<S::Error>> {
    require(user != by, AdminRefusal::OwnAccount)?;
    let Some(person) = state.person(user)? else {
        return refuse(AdminRefusal::UnknownUser(user));
    };
    Ok(Report {
        sender: user,
        text: [person.nickname, person.status].join("\n").trim_end_matches('\n').to_owned(),
        ..Report::default()
    })
}

fn copy_room<S: State>(state: &S, by: u64, conversation: u64) -> Result<Report, Rejection<S::Error>> {
    let was_member = state.membership(conversation, by)?.is_some();
    let room = state.room(conversation)?.filter(|room| room.state != RoomState::Gone && (room.public || was_member));
    let Some(room) = room else { return refuse(Refusal::NoSuchConversation) };
    // Not its owner, because anybody can be made that.
    let sender = state.named_by(conversation)?;
    let text = format!("{}\n{}", room.name, room.topic).trim_end().to_owned();
    Ok(Report { conversation, sender, text, ..Report::default() })
}

fn copy_message<S: State>(state: &S, by: u64, conversation: u64, number: u64) -> Result<Report, Rejection<S::Error>> {
    if !is_member(&**state, conversation, by)? {
        let Some(own) = state.membership(conversation, by)? else { return refuse(Refusal::NoSuchConversation) };
        let is_visible = own.role.is_member() && number > own.floor;
        require(is_visible || state.was_visible(conversation, by, number)?, AdminRefusal::NoSuchMessage)?;
    }
    let sender = match state.sender(conversation, number)? {
        None => state.deleted_sender(conversation, number)?,
        live => live,
    };
    let Some(sender) = sender.filter(|sender| ![0, by].contains(sender)) else {
        return refuse(AdminRefusal::NoSuchMessage);
    };
    let text = state.text(conversation, number)?.unwrap_or_default();
    let details = state.details(conversation, number, by)?;
    Ok(Report {
        conversation,
        number,
        sender,
        text,
        edited: details.edited_ms != 0,
        files: details.references.files,
        ..Report::default()
    })
}
