//! Tests of the rows of files.

use std::assert_matches;

use chat_state::features::{Administer, BeginFile, DiscardFile, SetPolicy};
use chat_state::op::{EncodedOp, Prepare as _};
use chat_state::resolve::Chat;
use wire::limits::{FILE_DESCRIPTION_BYTES_MAX, UNSENT_FILE_MS_MAX, UNSENT_FILES_MAX, WAVEFORM_LEVELS_MAX};
use wire::replication::command::Command;
use wire::replication::command::FileRefusal::*;
use wire::replication::entry::{Member, Membership, Payload};
use wire::v2::admin::Setting;
use wire::v2::file::{Attachment, Blob, Playback};
use wire::v2::request;

use super::*;

const MIB: u64 = 1 << 20;

/// A cluster of the voters 1, 2 and 3 and the learner 4, in which ann and bob have a conversation.
struct Uploads {
    _directory: TempDir,
    machine: Machine,
    reader: StateReader,
    users: [u64; 3],
}

fn begin(key: u64, size: u64) -> EncodedOp {
    EncodedOp::new(&BeginFile { key, size, sha256: [7; 32] })
}

fn send(key: u64, size: u64) -> EncodedOp {
    let content = Blob { key, size, ..Blob::default() };
    let files = vec![Attachment { name: "a.txt", content, ..Attachment::default() }];
    request::Send { username: "bob", files, ..Default::default() }.prepare().unwrap()
}

impl Uploads {
    fn new() -> Uploads {
        let (_directory, mut machine, reader) = Machine::on_disk();
        let users = ["ann", "bob", "cat"].map(|name| machine.signup(name));
        let mut uploads = Uploads { _directory, machine, reader, users };
        uploads.set_voters(&[&[1, 2, 3]]);
        uploads
    }

    fn set_voters(&mut self, configs: &[&[u64]]) {
        let nodes = (1..=4).map(|id| Member { id, name: format!("n{id}"), address: format!("n{id}:1") }).collect();
        let configs = configs.iter().map(|voters| voters.to_vec()).collect();
        self.machine.payload(Payload::Membership(Membership { configs, nodes })).unwrap();
    }

    fn set_policy(&mut self, setting: Setting, value: u64) {
        let op = EncodedOp::new(&SetPolicy { setting, value, room: 0 });
        assert_eq!(self.machine.apply(as_operator(op)), Outcome::Done);
    }

    /// Applies a write of ann.
    fn write(&mut self, op: EncodedOp) -> Outcome {
        self.machine.write(self.users[0], op)
    }

    /// Begins an upload of ann, and returns the id of the file.
    #[track_caller]
    fn begin(&mut self, key: u64, size: u64) -> u64 {
        assert_eq!(self.write(begin(key, size)), Outcome::Done);
        self.reader.upload(self.users[0], key).unwrap().unwrap().id
    }

    fn store(&mut self, file: u64, holders: &[u64]) -> Outcome {
        self.machine.apply(Command::FileStored { file, holders: holders.to_vec() })
    }

    /// Sends a file from ann to bob, and returns its id, the conversation and the number of the message.
    #[track_caller]
    fn send(&mut self, key: u64, size: u64) -> (u64, u64, u64) {
        let file = self.begin(key, size);
        self.store(file, &[1, 2]);
        let Outcome::Sent { conversation, number, .. } = self.write(send(key, size)) else { panic!("not sent") };
        (file, conversation, number)
    }

    fn can_fetch(&self, file: u64) -> [bool; 3] {
        self.users.map(|user| self.reader.attached_file(user, file).unwrap().is_some())
    }
}

#[test]
fn file_is_stored_only_on_a_majority_of_the_remaining_voters() {
    let mut uploads = Uploads::new();
    let file = uploads.begin(1, 5);
    assert_eq!(uploads.store(file, &[1, 1, 4]), refused(NoMajority.into()));
    uploads.set_voters(&[&[1, 2, 3], &[2, 3, 4]]);
    assert_eq!(uploads.store(file, &[1, 2]), refused(NoMajority.into()));
    uploads.set_voters(&[&[1, 2, 3]]);
    uploads.machine.apply(Command::RemoveNode { node: 2, name: "n2", by: "n1" });
    assert_eq!(uploads.store(file, &[1, 2]), refused(NoMajority.into()));
    assert_eq!(uploads.write(send(1, 5)), refused(NoSuchFile.into()));
    assert_eq!(uploads.store(file, &[1, 3]), Outcome::Done);
    assert_matches!(uploads.write(send(1, 5)), Outcome::Sent { .. });
}

#[test]
fn key_names_one_file_of_one_user_in_one_message() {
    let mut uploads = Uploads::new();
    let (file, cat) = (uploads.begin(1, 5), uploads.users[2]);
    assert_eq!((uploads.begin(1, 5), uploads.write(begin(1, 6))), (file, refused(KeyTaken.into())));
    uploads.store(file, &[1, 2]);
    assert_eq!(uploads.machine.write(cat, send(1, 5)), refused(NoSuchFile.into()));
    assert_eq!(uploads.write(send(1, 6)), refused(KeyTaken.into()));
    uploads.send(1, 5);
    assert_eq!(uploads.write(send(1, 5)), refused(AlreadySent.into()));
    uploads.write(EncodedOp::new(&DiscardFile { key: 1 }));
    assert_eq!(uploads.can_fetch(file), [true, true, false]);
}

#[test]
fn file_goes_with_its_message_and_frees_the_quota() {
    let mut uploads = Uploads::new();
    uploads.set_policy(Setting::FileMaxMb, 2);
    uploads.set_policy(Setting::FileQuotaMb, 2);
    assert_eq!(uploads.write(begin(1, 2 * MIB + 1)), refused(TooLarge(2).into()));
    for key in [1, 2] {
        let (file, conversation, number) = uploads.send(key, 2 * MIB);
        assert_eq!(uploads.write(begin(9, 1)), refused(OverQuota(2).into()));
        uploads.machine.write(uploads.users[1], ops::clear(conversation, number));
        assert_eq!(uploads.can_fetch(file), [true, false, false]);
        uploads.machine.later_than(uploads.machine.time_ms() + 2 * 86_400_000);
        match key {
            1 => uploads.write(ops::delete(Chat::Id(conversation), vec![number])),
            _ => {
                uploads.machine.apply(as_operator(EncodedOp::new(&SetPolicy {
                    setting: Setting::MessageDays,
                    value: 1,
                    room: 0,
                })));
                uploads.machine.apply(Command::Expire { conversation, now_ms: uploads.machine.time_ms() })
            }
        };
        assert!(uploads.reader.file_ids().unwrap().is_empty() && uploads.reader.has_issued(file).unwrap());
    }
}

#[test]
fn unsent_files_are_bounded_in_number_and_age() {
    let mut uploads = Uploads::new();
    let (sent, ..) = uploads.send(1000, 5);
    let unsent: Vec<u64> = (1..=UNSENT_FILES_MAX as u64 + 1).map(|key| uploads.begin(key, 5)).collect();
    let ids = |uploads: &Uploads| std::collections::BTreeSet::from_iter(uploads.reader.file_ids().unwrap());
    assert!(ids(&uploads).iter().eq([sent].iter().chain(&unsent[1..])));
    uploads.machine.later_than(uploads.machine.time_ms() + UNSENT_FILE_MS_MAX);
    (1..=4).for_each(|key| _ = uploads.machine.write(uploads.users[1], begin(key, 5)));
    assert_eq!(ids(&uploads).len(), 1 + 4);
    uploads.machine.apply(with_password(uploads.users[1], ops::delete_account()));
    assert!(ids(&uploads).iter().eq(&[sent]));
}

#[test]
fn report_keeps_its_files_for_the_other_administrators_until_it_is_resolved() {
    let mut uploads = Uploads::new();
    let ([ann, bob, cat], (file, conversation, number)) = (uploads.users, uploads.send(1, 5));
    uploads.machine.write(bob, begin(2, 6));
    let screenshot = uploads.reader.upload(bob, 2).unwrap().unwrap().id;
    let screenshots = vec![Attachment {
        name: "b.png",
        content: Blob { key: 2, size: 6, ..Blob::default() },
        ..Attachment::default()
    }];
    let report = request::Report { conversation, number, screenshots, ..Default::default() }.prepare().unwrap();
    assert_eq!(uploads.machine.write(bob, report.clone()), refused(NoSuchFile.into()));
    uploads.store(screenshot, &[1, 2]);
    assert_eq!(uploads.machine.write(bob, report), Outcome::Done);
    uploads.write(ops::delete(Chat::Id(conversation), vec![number]));
    uploads.write(EncodedOp::new(&DiscardFile { key: 1 }));
    assert_eq!([file, screenshot].map(|id| uploads.can_fetch(id)), [[false; 3]; 2]);
    for user in [ann, cat] {
        uploads.machine.apply(as_operator(EncodedOp::new(&Administer::SetAdmin { user, admin: true })));
    }
    assert_eq!([file, screenshot].map(|id| uploads.can_fetch(id)), [[false, false, true]; 2]);
    uploads.machine.write(cat, EncodedOp::new(&Administer::Resolve { report: 1, delete: false }));
    assert!(uploads.reader.file_ids().unwrap().is_empty());
}

#[test]
fn forwarded_file_outlives_its_original_at_the_expense_of_the_forwarder() {
    let mut uploads = Uploads::new();
    let ([ann, bob, cat], (file, source, number)) = (uploads.users, uploads.send(1, MIB));
    uploads.machine.write(bob, request::Forward { user: cat, source, number, ..Default::default() }.prepare().unwrap());
    uploads.write(ops::delete(Chat::Id(source), vec![number]));
    let owner = |user| uploads.reader.attached_file(user, file).unwrap().map(|(file, _)| file.owner);
    assert_eq!([ann, cat].map(owner), [None, Some(bob)]);
    uploads.machine.write(bob, ops::delete(Chat::Id(source + 1), vec![1]));
    assert_eq!(uploads.reader.file(file).unwrap(), None);
}

#[test]
fn forwards_obey_the_quota_and_the_size_limit() {
    let mut uploads = Uploads::new();
    let ([ann, bob, cat], (_, source, first), (.., second)) =
        (uploads.users, uploads.send(1, MIB), uploads.send(2, MIB));
    let forward = |number| request::Forward { user: cat, source, number, ..Default::default() }.prepare().unwrap();
    uploads.set_policy(Setting::FileQuotaMb, 1);
    assert_eq!(uploads.machine.write(bob, forward(first)), Outcome::Done);
    assert_eq!(uploads.machine.write(bob, forward(second)), refused(OverQuota(1).into()));
    assert_eq!(uploads.machine.write(ann, forward(second)), Outcome::Done, "an own file counts once");
    uploads.set_policy(Setting::FileMaxMb, 0);
    assert_eq!(uploads.machine.write(ann, forward(second)), refused(TooLarge(0).into()));
}

#[test]
fn description_and_waveform_are_bounded_and_stored() {
    let request = |description, waveform| {
        let content = Blob { key: 1, size: 5, ..Blob::default() };
        let playback = Some(Playback { duration_ms: 900, waveform, ..Playback::default() });
        let files = vec![Attachment { name: "a.m4a", content, description, playback, ..Attachment::default() }];
        request::Send { username: "bob", files, ..Default::default() }.prepare()
    };
    let too_long = "a".repeat(FILE_DESCRIPTION_BYTES_MAX + 1);
    let longest = &too_long[1..];
    assert!(request(&too_long, "").is_err());
    assert!(request("\u{1b}[2J", "").is_err());
    assert!(request("", &too_long[..=WAVEFORM_LEVELS_MAX]).is_err());
    assert!(request("", "0g").is_err());

    let mut uploads = Uploads::new();
    let file = uploads.begin(1, 5);
    uploads.store(file, &[1, 2]);
    assert_matches!(uploads.write(request(longest, "0f").unwrap()), Outcome::Sent { .. });
    let (_, stored) = uploads.reader.attached_file(uploads.users[1], file).unwrap().unwrap();
    assert_eq!(stored.description, longest);
    assert_eq!(stored.playback.unwrap().waveform, "0f");
}
