//! Properties of the messages and log entries of nodes, over generated values.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use wire::DecodeErrorKind;
use wire::replication::command::{
    AdminRefusal, Batch, CaStage, Command, Outcome, Reach, Refusal, RoomRefusal, Run, Writer,
};
use wire::replication::entry::{Entry, LogId, Member, Membership, Payload};
use wire::replication::join::{CrossSignature, JoinRefusal, JoinReply, JoinRequest, Probe, ProbeReply};
use wire::replication::op::{Auth, RawOp};
use wire::replication::rpc::{AppendOutcome, KnownAddress, PeerReply, PeerRequest, SnapshotHeader, Vote};
use wire::replication::{VERSION, decode, decode_prefix, encode, encode_into};

fn log_id() -> impl Strategy<Value = LogId> {
    any::<(u64, u64, u64)>().prop_map(|(term, node, index)| LogId { term, node, index })
}

fn vote() -> impl Strategy<Value = Vote> {
    any::<(u64, u64, bool)>().prop_map(|(term, node, committed)| Vote { term, node, committed })
}

fn member() -> impl Strategy<Value = Member> {
    (any::<u64>(), ".{0,8}", ".{0,8}").prop_map(|(id, address, name)| Member { id, address, name })
}

fn membership() -> impl Strategy<Value = Membership> {
    (vec(vec(any::<u64>(), 0..4), 0..3), vec(member(), 0..4)).prop_map(|(configs, nodes)| Membership { configs, nodes })
}

fn reach() -> impl Strategy<Value = Reach> {
    any::<(u64, u64)>().prop_map(|(notified, added)| Reach { notified, added })
}

fn outcome() -> impl Strategy<Value = Outcome> {
    prop_oneof![
        Just(Outcome::Done),
        any::<u64>().prop_map(|user| Outcome::UserCreated { user }),
        (any::<u64>(), ".{0,8}").prop_map(|(id, legacy_id)| Outcome::Conversation { id, legacy_id }),
        any::<(u64, u64, u64)>().prop_map(|(conversation, number, id)| Outcome::Sent { conversation, number, id }),
        any::<u32>().prop_map(|count| Outcome::Deleted { count }),
        ".{0,8}".prop_map(|name| Outcome::Refused(Refusal::PeerGone { name })),
        Just(Outcome::Refused(Refusal::AlreadyApplied)),
        Just(Outcome::Refused(Refusal::TokenReused)),
        Just(Outcome::Refused(Refusal::DeviceSequenceGap)),
        any::<u64>().prop_map(|device| Outcome::DeviceAdded { device }),
        any::<u64>().prop_map(|user| Outcome::Resumed { user }),
        (any::<(u64, u64, u64)>(), reach()).prop_map(|((conversation, number, id), reach)| Outcome::Posted {
            conversation,
            number,
            id,
            reach
        }),
        reach().prop_map(Outcome::RoomChanged),
        ".{0,8}".prop_map(|name| Outcome::Refused(Refusal::Room(RoomRefusal::Banned(name)))),
        ".{0,8}".prop_map(|name| Outcome::Refused(Refusal::Admin(AdminRefusal::BlockedBy(name)))),
    ]
}

fn append_outcome() -> impl Strategy<Value = AppendOutcome> {
    prop_oneof![Just(AppendOutcome::Success), Just(AppendOutcome::Conflict), vote().prop_map(AppendOutcome::HigherVote),]
}

fn reply() -> impl Strategy<Value = PeerReply> {
    prop_oneof![
        (vote(), any::<bool>(), option::of(log_id())).prop_map(|(vote, granted, last_log_id)| PeerReply::Vote {
            vote,
            granted,
            last_log_id
        }),
        append_outcome().prop_map(PeerReply::Append),
        vote().prop_map(|vote| PeerReply::Snapshot { vote }),
        vec(outcome(), 0..3).prop_map(PeerReply::Forwarded),
        vec(any::<u8>(), 0..40).prop_map(|reply| PeerReply::Join { reply }),
        option::of(any::<u64>()).prop_map(|leader| PeerReply::NotLeader { leader }),
        ".{0,8}".prop_map(|reason| PeerReply::Failed { reason }),
        any::<u32>().prop_map(|voters| PeerReply::Removed { voters }),
        any::<bool>().prop_map(|granted| PeerReply::PreVote { granted }),
        any::<bool>().prop_map(|linked| PeerReply::Reaches { linked }),
        (vec(any::<u8>(), 0..40), vec(any::<u8>(), 0..40))
            .prop_map(|(by, certificate)| PeerReply::CrossSigned(CrossSignature { by, certificate })),
        any::<u64>().prop_map(|time_ms| PeerReply::Clock { time_ms }),
    ]
}

fn header() -> impl Strategy<Value = SnapshotHeader> {
    let log_ids = (option::of(log_id()), option::of(log_id()));
    (log_ids, membership(), any::<u64>(), any::<[u8; 32]>()).prop_map(
        |((last_log_id, membership_log_id), membership, bytes, sha256)| SnapshotHeader {
            last_log_id,
            membership_log_id,
            membership,
            bytes,
            sha256,
        },
    )
}

/// Data that the generated messages borrow.
#[derive(Debug)]
struct Parts {
    text: String,
    bytes: Vec<u8>,
    numbers: Vec<u64>,
    number: u64,
    hash: [u8; 32],
}

fn parts() -> impl Strategy<Value = Parts> {
    (".{0,12}", vec(any::<u8>(), 0..40), vec(any::<u64>(), 0..6), any::<u64>(), any::<[u8; 32]>())
        .prop_map(|(text, bytes, numbers, number, hash)| Parts { text, bytes, numbers, number, hash })
}

impl Parts {
    fn commands(&self) -> Vec<Command<'_>> {
        let (text, op) = (self.text.as_str(), RawOp { tag: self.number as u16, bytes: &self.bytes });
        vec![
            Command::Write { auth: Auth::Sequenced { device: self.number, seq: self.number }, op },
            Command::Write { auth: Auth::Password { user: self.number, digest: self.hash }, op },
            Command::Write { auth: Auth::Anonymous, op },
            Command::AddJoinCode { hash: self.hash, expires_ms: self.number },
            Command::ConsumeJoinCode { hash: self.hash, node: self.number },
            Command::RemoveNode { node: self.number, name: text, by: text },
            Command::SetNodeKey { node: self.number, key: self.hash },
            Command::SkipNumbers { gap_id: [self.hash[0]; 16] },
            Command::SetCaStage { certificate: &self.bytes, stage: CaStage::Sole },
            Command::Void,
            Command::ExpireDevices { devices: self.numbers.clone(), unused_ms: self.number },
            Command::PurgeRoom { room: self.number },
            Command::Expire { conversation: self.number, now_ms: self.number },
            Command::EraseMessages { user: self.number, messages: self.numbers.clone(), is_last: true },
            Command::SetClusterRecord { id: 1, replaces: self.number, value: &self.bytes },
        ]
    }

    fn run(&self) -> Run<'_> {
        let writer = Writer { device: self.number, epoch: 1 };
        Run { writer, first_seq: self.number, count: 1, commands: &self.bytes }
    }
}

/// Checks that one value survives encoding, and that every damaged form of it is refused.
macro_rules! check {
    ($value:expr, $kind:ty) => {
        let value = $value;
        let bytes = encode(&value);
        prop_assert_eq!(decode::<$kind>(&bytes), Ok(value));
        for len in 0..bytes.len() {
            prop_assert!(decode::<$kind>(&bytes[..len]).is_err(), "{} of {} bytes", len, bytes.len());
        }
        let longer = [&bytes[..], &[0]].concat();
        let error = decode::<$kind>(&longer).expect_err("one byte too many");
        prop_assert_eq!((error.at, error.kind), (bytes.len(), DecodeErrorKind::TrailingBytes));
        let newer = [&[VERSION + 1], &bytes[1..]].concat();
        let error = decode::<$kind>(&newer).expect_err("a newer version");
        prop_assert_eq!((error.at, error.kind), (0, DecodeErrorKind::Version { got: VERSION + 1 }));
    };
}

/// Checks that a value decoded from noise survives encoding.
macro_rules! again {
    ($value:ident: $kind:ty, $bytes:expr) => {
        if let Ok($value) = decode::<$kind>($bytes) {
            let bytes = encode(&$value);
            prop_assert_eq!(decode(&bytes), Ok($value));
        }
    };
}

proptest! {
    #[test]
    fn commands_round_trip(parts in parts()) {
        for command in parts.commands() {
            check!(command, Command<'_>);
        }
    }

    #[test]
    fn batches_and_requests_round_trip(
        parts in parts(), vote in vote(), ids in vec(option::of(log_id()), 2), membership in membership(),
        header in header(),
    ) {
        check!(Batch { cluster_version: 1, time_ms: parts.number, runs: vec![parts.run(), parts.run()] }, Batch<'_>);
        let entry = |payload| Entry { log_id: ids[0].unwrap_or(LogId { term: 0, node: 0, index: 0 }), payload };
        let entries = vec![
            entry(Payload::Blank),
            entry(Payload::Batch(&parts.bytes)),
            entry(Payload::Membership(membership)),
        ];
        check!(
            PeerRequest::Append { vote, prev_log_id: ids[0], leader_commit: ids[1], entries },
            PeerRequest<'_>
        );
        check!(PeerRequest::Vote { vote, last_log_id: ids[1] }, PeerRequest<'_>);
        check!(PeerRequest::PreVote { last_log_id: ids[1] }, PeerRequest<'_>);
        check!(PeerRequest::Forward(parts.run()), PeerRequest<'_>);
        let known = vec![KnownAddress { node: parts.number, address: parts.text.clone() }];
        check!(PeerRequest::Addresses { known }, PeerRequest<'_>);
        check!(PeerRequest::Snapshot { vote, header }, PeerRequest<'_>);
        check!(PeerRequest::Join { request: &parts.bytes }, PeerRequest<'_>);
        check!(PeerRequest::CrossSign { request: &parts.bytes }, PeerRequest<'_>);
        check!(PeerRequest::Reaches { node: parts.number }, PeerRequest<'_>);
        check!(PeerRequest::Clock, PeerRequest<'_>);
        check!(PeerRequest::Remove { node: parts.number, by: &parts.text, now: false }, PeerRequest<'_>);
    }

    #[test]
    fn replies_round_trip(reply in reply()) {
        check!(reply, PeerReply);
    }

    #[test]
    fn join_messages_round_trip(secret in vec(any::<u8>(), 0..20), member in member(), text in ".{0,8}") {
        let (csr, named) = (secret.clone(), secret.len() > 9);
        check!(JoinRequest { secret: secret.clone(), csr, member: member.clone(), named }, JoinRequest);
        check!(Probe { leader: text.clone() }, Probe);
        check!(ProbeReply { failed: named.then(|| text.clone()) }, ProbeReply);
        let (name, address, reason) = (text.clone(), text.clone(), text.clone());
        check!(JoinReply::Refused(JoinRefusal::OneWay { name, address, reason }), JoinReply);
        let admitted = JoinReply::Admitted {
            cluster_id: text.clone(),
            cluster_name: text.clone(),
            certificate: secret,
            passphrase: Some(text.clone()),
            address: text,
            members: vec![member],
        };
        check!(admitted, JoinReply);
    }

    #[test]
    fn concatenated_values_decode_in_order(parts in parts()) {
        let commands = parts.commands();
        let bytes = commands.iter().fold(Vec::new(), |bytes, command| encode_into(command, bytes));
        let mut rest = &bytes[..];
        for command in commands {
            let (read, after) = decode_prefix::<Command<'_>>(rest).expect("a command");
            prop_assert_eq!(read, command);
            rest = after;
        }
        prop_assert!(rest.is_empty());
    }

    #[test]
    fn random_bytes_never_panic(bytes in vec(any::<u8>(), 0..80)) {
        let bytes = [&[VERSION], &bytes[..]].concat();
        again!(request: PeerRequest<'_>, &bytes);
        again!(reply: PeerReply, &bytes);
        again!(batch: Batch<'_>, &bytes);
        again!(join: JoinRequest, &bytes);
    }
}
