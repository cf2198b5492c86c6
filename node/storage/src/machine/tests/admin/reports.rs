//! Tables of what a report copies: every kind of sender and content against every way of destroying the evidence.

use chat_state::features::SubmitReport;
use chat_state::features::profiles::{SetPicture, SetStatus};
use chat_state::resolve::Chat;
use wire::v2::room::{Act, Role, Room};

use super::super::rooms::PRIVATE;
use super::reach::{CONTENTS, Content, SENDERS, School, Sender, VERSION_0_1};
use super::*;
use crate::query::admin::ListedReport;
use crate::tables::rows::Prepared as _;

const JPEG: &[u8] = b"an offensive picture";

/// The things that can be reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Evidence {
    Message(Content),
    /// The notice about a name that the room no longer has.
    NameNotice,
    /// The notice about a topic that the room no longer has.
    TopicNotice,
    RoomName,
    RoomTopic,
    RoomPicture,
    Nickname,
    Status,
    Picture,
}

/// What the offender can do after a report, in this order.
#[derive(Debug, Clone, Copy)]
enum CoverUp {
    /// Edits the message, or changes the names, the status and the pictures.
    Replace,
    DeleteMessage,
    DeleteRoom,
    DeleteAccount,
}

const COVER_UPS: [CoverUp; 4] = [CoverUp::Replace, CoverUp::DeleteMessage, CoverUp::DeleteRoom, CoverUp::DeleteAccount];

fn report(conversation: u64, number: u64, user: u64) -> EncodedOp {
    op(SubmitReport { conversation, number, user, reason: "rude", screenshots: Vec::new() })
}

impl School {
    fn configure(&mut self, user: u64, settings: Room<'_>) {
        let changed = self.reader.summary(user, self.room).unwrap().unwrap().room.unwrap().changed;
        self.accept(user, ops::configure(self.room, Room { changed, ..settings }));
    }

    /// Lets the offender make the evidence, and returns the victim's report about it. Returns `None` if this kind of
    /// sender cannot make it.
    fn offend(&mut self, evidence: Evidence) -> Option<EncodedOp> {
        let School { teacher, offender, room, .. } = *self;
        // Somebody else has changed the room last, and must not be blamed.
        self.accept(offender, ops::set_role(room, &[teacher], Role::Moderator));
        self.configure(teacher, Room { topic: "homework", ..PRIVATE });

        let renamed = Room { name: "insult", topic: "homework", ..PRIVATE };
        let with_topic = Room { topic: "insult", ..PRIVATE };
        match evidence {
            Evidence::Message(content) => return Some(report(room, self.post(content)?, 0)),
            Evidence::NameNotice | Evidence::RoomName => self.configure(offender, renamed),
            Evidence::TopicNotice | Evidence::RoomTopic => self.configure(offender, with_topic),
            Evidence::RoomPicture => self.accept(offender, op(SetPicture::Room(room, JPEG.to_vec()))),
            Evidence::Nickname => self.accept(offender, ops::nickname("insult")),
            Evidence::Status => self.accept(offender, op(SetStatus { status: "insult" })),
            Evidence::Picture => self.accept(offender, op(SetPicture::Own(JPEG.to_vec()))),
        }
        Some(match evidence {
            Evidence::Message(_) | Evidence::NameNotice | Evidence::TopicNotice => {
                let number = self.last_number();
                self.configure(offender, PRIVATE);
                report(room, number, 0)
            }
            Evidence::RoomName | Evidence::RoomTopic | Evidence::RoomPicture => report(room, 0, 0),
            Evidence::Nickname | Evidence::Status | Evidence::Picture => report(0, 0, offender),
        })
    }

    /// Some of these writes are refused for some kinds of evidence, which does not matter.
    fn cover_up(&mut self, cover_up: CoverUp, number: u64) {
        let School { offender, room, .. } = *self;
        let writes = match cover_up {
            CoverUp::Replace => {
                self.configure(offender, PRIVATE);
                vec![
                    ops::edit(room, number, "harmless", &[]),
                    ops::nickname("harmless"),
                    op(SetStatus { status: "" }),
                    op(SetPicture::Own(b"harmless".to_vec())),
                    op(SetPicture::Room(room, Vec::new())),
                ]
            }
            CoverUp::DeleteMessage => vec![ops::delete(Chat::Id(room), vec![number])],
            CoverUp::DeleteRoom => return self.configure(offender, Room { gone: true, ..PRIVATE }),
            CoverUp::DeleteAccount => {
                assert_eq!(self.machine.apply(as_device(offender, ops::delete_account())), Outcome::Done);
                return;
            }
        };
        for write in writes {
            self.machine.write(offender, write);
        }
    }

    fn reports_for(&self, admin: u64) -> Vec<ListedReport> {
        self.reader.reports(admin, 0, 10).unwrap().0
    }

    /// Returns what is wrong with the only report, as the teacher sees it.
    fn faults_of_report(&self, sender: Sender, evidence: Evidence) -> Vec<&'static str> {
        let Some(ListedReport { report, context, room_name, .. }) = self.reports_for(self.teacher).pop() else {
            return vec!["the teacher gets no report"];
        };
        let is_picture = matches!(evidence, Evidence::Picture | Evidence::RoomPicture);
        let is_message = matches!(evidence, Evidence::Message(_));
        let picture = self.reader.picture(self.teacher, context.picture).unwrap();
        let act = match evidence {
            Evidence::NameNotice => Some(Act::Renamed),
            Evidence::TopicNotice => Some(Act::SetTopic),
            _ => None,
        };

        let checks = [
            ("responsible person", report.sender == self.offender),
            ("text", is_picture || report.text.contains("insult")),
            ("picture", picture.as_deref() == is_picture.then_some(JPEG)),
            ("webhook", (report.webhook == "Alerts") == (is_message && sender == Sender::Webhook)),
            ("edited mark", report.edited == (evidence == Evidence::Message(Content::MentionByEdit))),
            ("forwarded mark", context.forwarded == (evidence == Evidence::Message(Content::Forward))),
            ("act", context.act == act),
            ("name of the room", room_name.is_empty() == (report.conversation == 0)),
            ("hidden from the offender", self.reports_for(self.offender).is_empty()),
        ];
        checks.into_iter().filter(|(_, holds)| !holds).map(|(name, _)| name).collect()
    }
}

#[test]
fn report_keeps_the_evidence_and_names_who_is_responsible() {
    let others = [
        Evidence::NameNotice,
        Evidence::TopicNotice,
        Evidence::RoomName,
        Evidence::RoomTopic,
        Evidence::RoomPicture,
        Evidence::Nickname,
        Evidence::Status,
        Evidence::Picture,
    ];
    let mut wrong = Vec::new();
    for sender in SENDERS {
        for evidence in CONTENTS.map(Evidence::Message).into_iter().chain(others) {
            let mut school = School::new(sender);
            let Some(report) = school.offend(evidence) else { continue };
            school.machine.write(school.victim, report);
            let number = school.reports_for(school.teacher).pop().map_or(0, |listed| listed.report.number);

            for cover_up in COVER_UPS {
                school.cover_up(cover_up, number);
                let faults = school.faults_of_report(sender, evidence);
                if !faults.is_empty() {
                    wrong.push(format!("{sender:?}, {evidence:?}, {cover_up:?}: {}", faults.join(", ")));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn message_can_be_reported_again_after_an_edit() {
    let mut school = School::new(Sender::Person);
    let School { teacher, victim, offender, room, .. } = school;
    let number = school.post(Content::Text).unwrap();
    for text in ["insult", "threat", "threat", "insult"] {
        school.accept(offender, ops::edit(room, number, text, &[]));
        school.accept(victim, report(room, number, 0));
    }
    school.accept(offender, ops::delete(Chat::Id(room), vec![number]));
    school.accept(victim, report(room, number, 0));

    let texts = Vec::from_iter(school.reports_for(teacher).into_iter().map(|listed| listed.report.text));
    assert_eq!(texts, ["threat", "insult"]);
}

#[test]
fn copy_of_a_picture_is_only_for_other_administrators_until_the_report_is_resolved() {
    let mut school = School::new(Sender::Administrator);
    let School { teacher, victim, offender, .. } = school;
    let report = school.offend(Evidence::Picture).unwrap();
    school.accept(victim, report);
    school.cover_up(CoverUp::Replace, 0);
    let listed = school.reports_for(teacher).remove(0);
    let has_picture = |school: &School, user| school.reader.picture(user, listed.context.picture).unwrap().is_some();
    assert_eq!([teacher, victim, offender].map(|user| has_picture(&school, user)), [true, false, false]);

    school.machine.apply(as_operator(op(Administer::Resolve { report: listed.id, delete: false })));
    assert!(!has_picture(&school, teacher));
    let copies: u64 = school.reader.connection().count("SELECT count(*) FROM report_contexts", []).unwrap();
    assert_eq!(copies, 0);
}

#[test]
fn reported_notice_can_be_deleted_and_other_notices_cannot_be_reported() {
    let mut school = School::new(Sender::Person);
    let School { teacher, victim, room, .. } = school;
    let about_topic = school.offend(Evidence::TopicNotice).unwrap();
    school.accept(victim, about_topic);
    let listed = school.reports_for(teacher).remove(0);
    school.machine.apply(as_operator(op(Administer::Resolve { report: listed.id, delete: true })));

    let about_deletion = school.last_number();
    for number in [listed.report.number, about_deletion] {
        assert_eq!(school.machine.write(victim, report(room, number, 0)), no(AdminRefusal::NoSuchMessage));
    }
}

/// The hash was recorded before the rules of reports changed.
#[test]
fn reports_in_entries_of_release_0_1_keep_their_state_hash() {
    let mut school = School::at_version(Sender::Person, VERSION_0_1);
    let School { victim, offender, room, .. } = school;
    let all = [Evidence::Message(Content::Forward), Evidence::TopicNotice, Evidence::RoomPicture, Evidence::Picture];
    for evidence in all {
        let report = school.offend(evidence).unwrap();
        school.machine.write(victim, report);
    }
    let number = school.post(Content::Text).unwrap();
    for text in ["insult", "threat"] {
        school.accept(offender, ops::edit(room, number, text, &[]));
        school.accept(victim, report(room, number, 0));
    }

    let hash = data_encoding::HEXLOWER.encode(&school.machine.db.state_hash());
    assert_eq!(hash, "148f67f2438e29577a7b07740b1b04dfcb53b8a3b304cbe95f198b2a56e5b1cf");
}
