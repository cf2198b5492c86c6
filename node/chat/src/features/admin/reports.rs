//! Reports: a user sends the administrators a copy of a message, a room or a profile. The copy stays when the
//! original changes.

use serde::{Deserialize, Serialize};
use wire::limits::{REPORT_REASON_BYTES_MAX, REPORTS_MAX, REPORTS_PER_USER_MAX};
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;
use wire::v2::{Code, request};

use crate::admin::{Report, ReportContext};
use crate::features::files;
use crate::file::Attachment;
use crate::message::{Details, References};
use crate::op::{Cost, EncodedOp, Invalid, Op, Prepare};
use crate::resolve::is_member;
use crate::room::RoomState;
use crate::rule::{Context, Rejection, RuleResult, refuse, require};
use crate::state::{Change, Person, Rows, State};

/// Reports a message that the user was sent, a room or a person. Reporting a message again changes nothing, unless
/// it adds screenshots or the message has another text by now.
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
        files::require_decodable(&self.screenshots, at)?;
        let Evidence { mut report, context } = self.copy_evidence(state, at)?;
        files::resolve_uploads(state, at.user, &mut report.screenshots)?;

        let open = state.reported()?;
        if is_repeated(state, at, &report, &open)? {
            return Ok(Outcome::Done);
        }
        let own = open.iter().filter(|(reporter, ..)| *reporter == at.user).count() as u64;
        require((open.len() as u64) < REPORTS_MAX && own < REPORTS_PER_USER_MAX, AdminRefusal::TooManyReports)?;

        state.write(&Change::ReportAdded(&report))?;
        if at.has_0_2_rules() {
            state.write(&Change::ReportContextAdded(&context))?;
        }
        Ok(Outcome::Done)
    }

    fn is_retry_of<R: Rows>(&self, _: &R, _: u64, first: &Outcome) -> Result<bool, R::Error> {
        Ok(*first == Outcome::Done)
    }
}

/// Everything that a report keeps. Nothing in it changes when the original is edited, replaced or deleted.
struct Evidence {
    report: Report,
    context: ReportContext,
}

impl SubmitReport<'_> {
    /// Makes the copy for a report of any kind, and decides who is responsible for what it shows.
    fn copy_evidence<S: State>(&self, state: &S, at: Context) -> Result<Evidence, Rejection<S::Error>> {
        let Evidence { mut report, mut context } = match (self.conversation, self.number) {
            (0, _) => copy_person(state, at.user, self.user)?,
            (room, 0) => copy_room(state, at.user, room)?,
            (conversation, number) => copy_message(state, at, conversation, number)?,
        };
        if let Some(webhook) = state.person(report.sender)?.filter(|person| person.creator != 0) {
            report.sender = webhook.creator;
            report.webhook = webhook.nickname;
        }
        if let Some(room) = state.room(self.conversation)? {
            context.room_name.clone_from(&room.name);
        }

        report.time_ms = at.time_ms;
        report.by = at.user;
        report.reason = self.reason.to_owned();
        report.screenshots.clone_from(&self.screenshots);
        Ok(Evidence { report, context })
    }
}

/// Whether a report of a message would add nothing to the reports that are `open`.
fn is_repeated<S: State>(state: &S, at: Context, report: &Report, open: &[(u64, u64, u64)]) -> Result<bool, S::Error> {
    let is_reported = report.number != 0 && open.contains(&(report.by, report.conversation, report.number));
    if !is_reported || !report.screenshots.is_empty() {
        return Ok(false);
    }
    // A deleted message has no text to add.
    if !at.has_0_2_rules() || report.text.is_empty() {
        return Ok(true);
    }
    // The sender may have edited a mild text, which was reported, into a worse one.
    state.has_report_of_same_text(report)
}

fn copy_person<S: State>(state: &S, by: u64, user: u64) -> Result<Evidence, Rejection<S::Error>> {
    require(user != by, AdminRefusal::OwnAccount)?;
    let Some(person) = state.person(user)? else {
        return refuse(AdminRefusal::UnknownUser(user));
    };
    // Every field is named, so that a new part of a profile does not compile until somebody has decided about its copy.
    let Person { nickname, status, picture, user: _, username: _, live: _, bot: _, creator: _ } = person;
    let text = [nickname, status].join("\n").trim_end_matches('\n').to_owned();
    Ok(Evidence {
        report: Report { sender: user, text, ..Report::default() },
        context: ReportContext { picture, ..ReportContext::default() },
    })
}

fn copy_room<S: State>(state: &S, by: u64, conversation: u64) -> Result<Evidence, Rejection<S::Error>> {
    let was_member = state.membership(conversation, by)?.is_some();
    let room = state.room(conversation)?.filter(|room| room.state != RoomState::Gone && (room.public || was_member));
    let Some(room) = room else { return refuse(Refusal::NoSuchConversation) };
    // The owner is not held responsible, because anybody can be made the owner.
    let sender = state.named_by(conversation)?;
    let text = format!("{}\n{}", room.name, room.topic).trim_end().to_owned();
    Ok(Evidence {
        report: Report { conversation, sender, text, ..Report::default() },
        context: ReportContext { picture: room.picture, ..ReportContext::default() },
    })
}

fn copy_message<S: State>(
    state: &S,
    at: Context,
    conversation: u64,
    number: u64,
) -> Result<Evidence, Rejection<S::Error>> {
    let by = at.user;
    if !is_member(&**state, conversation, by)? {
        let Some(own) = state.membership(conversation, by)? else { return refuse(Refusal::NoSuchConversation) };
        let is_visible = own.role.is_member() && number > own.floor;
        require(is_visible || state.was_visible(conversation, by, number)?, AdminRefusal::NoSuchMessage)?;
    }
    let text = state.text(conversation, number)?.unwrap_or_default();

    // A notice keeps a name or a topic in front of the members after the room has got another one.
    let may_be_notice = at.has_0_2_rules() && !text.is_empty();
    let notice = state.notice(conversation, number)?.filter(|notice| may_be_notice && notice.act.has_free_text());
    let sender = match (notice, state.sender(conversation, number)?) {
        (Some(notice), _) => Some(notice.by),
        (None, Some(sender)) => Some(sender),
        (None, None) => state.deleted_sender(conversation, number)?,
    };
    let Some(sender) = sender.filter(|sender| ![0, by].contains(sender)) else {
        return refuse(AdminRefusal::NoSuchMessage);
    };

    // Every field is named, as in `copy_person`. Those that are left out are the work of other people, or would show the
    // administrators more of the conversation than this one message.
    let Details { references, edited_ms, changed: _, reactions: _, pinned: _, replies: _, thread: _ } =
        state.details(conversation, number, by)?;
    let References { files, forwarded, reply_to: _, mentions: _ } = references;
    Ok(Evidence {
        report: Report { conversation, number, sender, text, edited: edited_ms != 0, files, ..Report::default() },
        context: ReportContext { forwarded, act: notice.map(|notice| notice.act), ..ReportContext::default() },
    })
}
