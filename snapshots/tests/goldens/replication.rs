//! Goldens of the messages and log entries of nodes, with every variant.

use chat_state::alarm::AlarmSettings;
use chat_state::alert::{Alert, AlertKey};
use chat_state::credential::StoredCredential;
use chat_state::features::admin::boards::BoardKey;
use chat_state::features::import::Item;
use chat_state::features::messages::Recipient;
use chat_state::features::receipts::ReceiptUpdate;
use chat_state::features::*;
use chat_state::file::{Attachment, Blob, Playback};
use chat_state::message::{Details, Message, References};
use chat_state::op::EncodedOp;
use chat_state::push::Subscription;
use chat_state::resolve::Chat;
use chat_state::room::Notice;
use chat_state::sign_in::{SourceNames, Target};
use chat_state::state::NameKeys;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wire::dump;
use wire::replication::command::{
    AdminRefusal, Batch, CaStage, Command, FileRefusal, MessageRefusal, Outcome, Reach, Refusal, RoomRefusal, Run,
    Writer,
};
use wire::replication::entry::{Entry, LogId, Member, Membership, Payload};
use wire::replication::join::{CaCertificates, CrossSignature, JoinRefusal, JoinReply, JoinRequest, KnownPeers};
use wire::replication::op::{Auth, OPS, RawOp};
use wire::replication::rpc::{
    AppendOutcome, CrossSignatures, GossipEvent, Heartbeat, Hello, Incarnation, Inventory, LastKnown, NodeSettings,
    PeerReply, PeerRequest, SnapshotHeader, Vote,
};
use wire::replication::rpc::{NodeFinding, NodeReport, TicketKey};
use wire::replication::{VERSION, decode, decode_prefix, encode};
use wire::v2::admin::Setting;
use wire::v2::admin::{BackupState, Severity};
use wire::v2::alarm::{AlarmAnswer, AlarmMode};
use wire::v2::room::{Act, Role};

/// Compares the encoded `value` with its golden, and decodes it again.
fn golden<'a, T>(name: &str, value: &T, bytes: &'a mut Vec<u8>)
where
    T: Serialize + Deserialize<'a> + PartialEq,
{
    *bytes = encode(value);
    let dump = dump::replication(value);
    super::compare(&format!("{name}__postcard"), &dump);
    // Not `assert_eq`, because an import has no debug form.
    assert!(decode::<T>(bytes).expect(name) == *value, "{name}");
}

/// Does the same as [`golden`], for values that borrow nothing.
fn owned<T: Serialize + DeserializeOwned + PartialEq>(name: &str, value: &T) {
    golden(name, value, &mut Vec::new());
}

const LOG_ID: LogId = LogId { term: 3, node: 0x1122_3344_5566_7788, index: 300 };
const VOTE: Vote = Vote { term: 3, node: 0x1122_3344_5566_7788, committed: true };
const ADDRESS: [u8; 16] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 192, 0, 2, 7];
const HASH: [u8; 32] = [0xab; 32];

const BOARD: BoardKey = BoardKey { device: 4_000_000_123, token_hash: HASH };
const WRITER: Writer = Writer { device: 77, epoch: 2 };
const DEVICE: u64 = 0x99aa_bbcc_ddee_ff00;

fn member() -> Member {
    Member { id: 0x1122_3344_5566_7788, address: "10.0.0.1:5555".into(), name: "alpha".into() }
}

fn cross_signature() -> CrossSignature {
    CrossSignature { by: vec![0x30, 0x82], certificate: vec![0x30, 0x83] }
}

fn membership() -> Membership {
    Membership { configs: vec![vec![1, 2, 3], vec![1, 2]], nodes: vec![member()] }
}

/// An op with its tag.
#[derive(PartialEq, Serialize, Deserialize)]
struct Declared<O> {
    tag: u16,
    op: O,
}

#[test]
fn ops_match_the_goldens() {
    let mut covered = Vec::new();
    macro_rules! goldens {
        ($($name:ident: $op:expr,)+) => {$(
            let (op, mut bytes) = ($op, Vec::new());
            let tag = EncodedOp::new(&op).raw().tag;
            golden(concat!("op_", stringify!($name)), &Declared { tag, op }, &mut bytes);
            covered.push(tag);
        )+};
    }
    let password_hash = StoredCredential::Argon2("$argon2id$v=19$m=9216,t=4,p=1$");
    let keys = NameKeys { fold: "łukasz", skeleton: "łukasz", search: "lukasz" };
    let settings = rooms::settings::Settings {
        name: "Lab",
        search: "lab",
        topic: "samples",
        public: true,
        history: true,
        announce: false,
        archived: false,
    };
    let signup = Signup { username: "Łukasz", keys, nickname: "Älice", nickname_search: "alice", password_hash };
    let (content, preview) = (Blob { file: 300, size: 2_100_000 }, Some(Blob { file: 301, size: 40_000 }));
    let picture = Attachment {
        name: "a.jpg".into(),
        media_type: "image/jpeg".into(),
        content,
        preview,
        width: 4000,
        height: 3000,
        description: String::new(),
        playback: None,
    };
    let playback = Some(Playback { duration_ms: 2500, width: 640, height: 480, waveform: "0f".into() });
    let described = References {
        files: vec![Attachment { description: "gel".into(), playback, ..picture.clone() }],
        ..References::default()
    };
    let references = References { reply_to: 300, mentions: vec![0, 2], files: vec![picture], forwarded: false };
    let details = Details { references: references.clone(), edited_ms: 301, ..Details::default() };
    let with_files =
        Item::Message { message: Message { details, ..Message::new(9, 2, 300, "hello") }, hashes: vec![HASH; 2] };
    let identity = StoredCredential::Directory("0a0b");
    let target = Target::new("alice", Some(identity));
    let names = SourceNames { login: "alice@example.org".into(), username: "alice".into(), nickname: "Al".into() };
    goldens! {
            signup: signup,
            password: SetPassword { password_hash },
        reauthenticate: Reauthenticate { device: 11 },
        accept: AcceptInvitation { digest: HASH },
        mark_unread: MarkUnread { conversation: 9, on: true },
        pin_message: PinMessage { conversation: 9, number: 12, pinned: true },
        forward: Forward { to: Recipient::Account(5), source: 9, number: 12 },
        hide: Hide { conversation: 9, on: true },
        set_status: SetStatus { status: "At sea" },
        set_picture: SetPicture::Room(9, vec![0xff, 0xd8]),
        quiet_hours: SetQuietHours { value: 2_737_756_860 },
        set_push: SetPush::Own(7, Some(Subscription { endpoint: "topic".into(), is_silent: true, ..Default::default() })),
        sign_in: SignIn { former: 7, new: AddDevice { device: 8, name: "phone", token_hash: None }, proof: sign_in::Proof::Otp(sign_in::Otp::Step(300)) },
        login_link: MakeLoginLink { digest: [7; 32], user: 300, device: 7, valid_ms: 120_000 },
        reset_second_factor: ResetSecondFactor(300),
        external: External::Link(300, StoredCredential::Directory("0a0b")),
        restore_access: RestoreAccess::ResumeLogins(300),
        count_attempt: CountAttempt { target, network: "192.0.2.7", familiarity: guesses::Familiarity::Network, budget: 5 },
        count_attempt_unknown: CountAttempt { target: Target::new("nobody", None), network: "192.0.2.7", familiarity: guesses::Familiarity::Unknown, budget: 5 },
        accept_attempt: AcceptAttempt { target, network: "192.0.2.7" },
        follow_source: FollowSource { identity, names, username_keys: signup.keys, nickname_search: "al", signup: None },
        reserve_for_directory: ReserveForDirectory { user: 300, key: "alice" },
        claim_reservation: ClaimReservation { key: "alice", identity },
        provider_sign_in: ProviderSignIn { sign_in: SignIn { former: 7, new: AddDevice { device: 8, name: "phone", token_hash: None }, proof: sign_in::Proof::None }, authenticated_ms: Some(300) },
        checkpoint_date: CheckpointDate { replaces: Some(chat_state::time::VerifiedDate { time_ms: 300, has_jumped: false }), date: chat_state::time::VerifiedDate { time_ms: 301, has_jumped: true } },
        confirm_date: ConfirmDate { time_ms: 300 },
        request_backup: RequestBackup,
        download_backup: DownloadBackup { device: 7 },
        record_replacement: RecordReplacement { node: 300, name: "alpha" },
        rename_organisation: Rename::Organisation("Fjord School"),
        rename_account: Rename::Account { user: 300, username: signup.username, keys: signup.keys, nickname: SetNickname { nickname: "Al", search: "al" } },
            delete_account: DeleteAccount,
            bind_address: BindAddress { address: ADDRESS, for_ms: 86_400_000 },
            open: OpenConversation { other: "bob" },
            add_device: AddDevice { device: DEVICE, name: "desk", token_hash: Some(HASH) },
            login: LoginDevice { device: DEVICE, name: "desk", token_hash: None },
            resume: ResumeDevice {
                device: DEVICE,
                old_hash: HASH,
                new_hash: [0xcd; 32],
                incarnation_hash: Some([0x12; 32]),
                family_hash: [0xef; 32],
                checked_rank: 7,
            },
            revoke: RevokeDevice { device: DEVICE },
            send: SendMessage::plain(Recipient::Chat(Chat::Id(9)), "hello"),
            send_legacy: SendMessage::plain(Recipient::Chat(Chat::Legacy("alice_bob")), "ü 🔥"),
            send_to_account: SendMessage::plain(Recipient::Account(300), "hello"),
            send_to_name: SendMessage::plain(Recipient::Name { name: "Tom", fold: "tom", skeleton: "torn" }, "hello"),
            delete: DeleteMessages { chat: Chat::Id(9), numbers: vec![1, 128] },
            mark: AdvanceReceipts { updates: vec![ReceiptUpdate { conversation: 9, delivered: 300, read: 0 }] },
            clear: ClearView { conversation: 9, upto: 300 },
            pin: SetPinned { conversation: 9, pinned: true },
            create: CreateRoom { settings, users: vec![2, 300] },
            configure: ConfigureRoom { room: 9, seen: 300, settings: Some(settings) },
            configure_delete: ConfigureRoom { room: 9, seen: 300, settings: None },
            set_role: SetRole { room: 9, users: vec![2, 300], role: Role::Member, demote: true },
            login_legacy: LoginLegacy { device: DEVICE, name: "legacy client at 192.0.2.7" },
            nickname: SetNickname { nickname: "Älice", search: "alice" },
            view_limit: SetViewLimit { limit: 300 },
            void: Void,
            register: Register { signup, invitation: Some(HASH) },
            register_operator: Register { signup, invitation: None },
            set_up: SetUp { digest: HASH, valid_ms: 86_400_000, room: settings },
            reset: ResetPassword { digest: HASH, password_hash },
            block: SetBlocked { user: 300, blocked: true },
            report: SubmitReport { conversation: 9, number: 300, user: 0, reason: "spam", screenshots: references.files.clone() },
            set_policy: SetPolicy { setting: Setting::MessageDays, value: 365, room: 9 },
            administer_set_admin: Administer::SetAdmin { user: 300, admin: true },
            administer_set_suspended: Administer::SetSuspended { user: 300, suspended: true },
            administer_delete: Administer::Delete { user: 300, with_messages: true },
            administer_resolve: Administer::Resolve { report: 300, delete: true },
            invite: Invite { digest: HASH, uses: 25, valid_ms: 86_400_000, rooms: vec![9, 300], user: 0, label: String::new() },
            invite_reset: Invite { digest: HASH, uses: 1, valid_ms: 3_600_000, rooms: Vec::new(), user: 300, label: String::new() },
            bot_add: SetBot::Add(Signup { password_hash: StoredCredential::Token("abab"), ..signup }),
            board_declare: SetBoard::Declare,
            board_add: SetBoard::Add { signup: Signup { password_hash: StoredCredential::Unset, ..signup }, key: BOARD },
            board_replace_key: SetBoard::ReplaceKey { user: 300, key: BOARD },
            set_alarms: SetAlarms { room: 9, settings: Some(AlarmSettings { mode: AlarmMode::RollCall, is_silent: true }) },
            alarm: RaiseAlarm { room: 9, text: "Lockdown", is_drill: true, deadline_ms: 1_795_000_000_000 },
            answer: AnswerAlarm { room: 9, number: 300, answer: AlarmAnswer::NeedsHelp, member: Some(5), was_helped: true },
            end_alarm: EndAlarm { room: 9, number: 300 },
            erase_roll_call: EraseRollCall { room: 9, number: 300 },
            note_unreachable: NoteUnreachable { room: 9, number: 300, people: vec![(5, true), (300, false)] },
            alarm_with_key: RaiseAlarmWithKey {
                alarm: RaiseAlarm { room: 9, text: "Warm", is_drill: false, deadline_ms: 1_795_000_000_000 },
                key: AlertKey::of("freezer"),
            },
            post_webhook_alert: PostWebhookAlert {
                message: PostWebhookWithMentions {
                    post: PostWebhook { digest: HASH, key: None, text: "Warm", mentions_all: false },
                    people: Vec::new(),
                },
                alert: Alert::firing("freezer"),
            },
            set_calls: SetCalls { on: true },
            set_meeting_url: SetMeetingUrl { url: Some("https://meet.example.org/{id}") },
            bot_set_token: SetBot::SetToken { user: 300, password_hash: StoredCredential::Token("abab") },
    send_references: SendMessage { to: Recipient::Chat(Chat::Id(9)), text: "[file: a.jpg, 2.1 MB]", references },
            edit: EditMessage { conversation: 9, number: 300, text: "hello", mentions: vec![0, 2] },
            react: React { conversation: 9, number: 300, emoji: "👍", on: true },
            notify: SetNotify { conversation: 9, value: 301 },
            import: Import { digest: HASH, position: 300, items: import_items(signup, settings) },
            upload: BeginFile { key: DEVICE, size: 2_100_000, sha256: HASH },
            discard: DiscardFile { key: DEVICE },
            forget_files: ForgetFiles { files: vec![1, 128] },
            webhook: AddWebhook { room: 9, digest: HASH, signup: Signup { password_hash: StoredCredential::Unset, ..signup } },
            rehash: Rehash { password_hash: StoredCredential::Argon2("$argon2id$") },
            post_webhook: PostWebhook { digest: HASH, key: Some(HASH), text: "hello", mentions_all: true },
            post_webhook_with_mentions: PostWebhookWithMentions {
                post: PostWebhook { digest: HASH, key: None, text: "@al", mentions_all: false },
                people: vec![5, 300],
            },
            mark_unread_from: MarkUnreadFrom { conversation: 9, number: 300 },
            send_described: SendMessage { to: Recipient::Chat(Chat::Id(9)), text: "hi", references: described },
            import_files: Import { digest: HASH, position: 300, items: vec![with_files] },
            import_0_3: Import { digest: HASH, position: 300, items: import_items_of_0_3() },
        }
    for (tag, op) in (0..).zip(OPS) {
        assert!(op.is_none() || covered.contains(&tag), "{op:?} has no golden");
    }
}

/// One item of each kind that release 0.3.0 has added.
fn import_items_of_0_3() -> Vec<Item<'static>> {
    use chat_state::admin::{Report, ReportContext};
    use chat_state::alarm::{Alarm, AlarmEnd, Attendance};

    let conversation = 9;
    let person = 2;
    let time_ms = 1_795_348_800_000;
    let report = import::reports::OpenReport {
        report: Report {
            time_ms,
            by: 3,
            conversation,
            number: 4,
            sender: person,
            text: "hi".into(),
            ..Report::default()
        },
        context: ReportContext { room_name: "Lab".into(), ..ReportContext::default() },
        is_room_deleted: false,
        jpeg: vec![0xff, 0xd8],
        hashes: Vec::new(),
    };
    let alarm = Alarm {
        number: 4,
        id: 0,
        sender: person,
        time_ms,
        settings: AlarmSettings { mode: AlarmMode::RollCall, is_silent: false },
        is_drill: true,
        end: Some(AlarmEnd { time_ms, by: 3, is_answer: false }),
    };
    let attendance =
        Attendance { answer: Some(wire::v2::alarm::AlarmAnswer::Safe), delay_s: 30, ..Attendance::default() };
    let file = Attachment {
        name: "a".into(),
        media_type: String::new(),
        content: Blob { file: 0, size: 1 },
        preview: None,
        width: 0,
        height: 0,
        description: String::new(),
        playback: None,
    };
    vec![
        Item::QuietHours { person, value: 300 },
        Item::UnreadFrom { conversation, person, number: 4 },
        Item::Board { person, device: DEVICE },
        Item::Report(Box::new(report)),
        Item::Attendance { conversation, number: 4, person, attendance },
        Item::Alarm { conversation, alarm, is_latest: true },
        Item::RoomAuthors(import::authors::RoomAuthors {
            conversation,
            name: person,
            topic: 300,
            picture: 0,
            earlier_name: "lab",
            earlier_name_by: 5,
        }),
        Item::LateFiles(import::late::LateFiles {
            conversation,
            key: 8,
            former_text: HASH,
            text: "[file: a, 1 B]".into(),
            files: vec![file],
            hashes: vec![HASH],
        }),
        Item::LatePicture { user: 300, jpeg: &[0xff, 0xd8] },
    ]
}

/// One item of each kind that release 0.2.0 has.
fn import_items<'a>(names: Signup<'a>, settings: rooms::settings::Settings<'a>) -> Vec<Item<'a>> {
    let (conversation, person, time_ms) = (9, 2, 1_795_348_800_000);
    let notice = Notice { act: Act::Renamed, by: 2, user: 3, count: 1 };
    vec![
        Item::Begin { people: 3, conversations: 10, items: 5000 },
        Item::Person { person, names, view_limit: 6, bot: true, created_ms: time_ms, deleted_ms: Some(time_ms + 1) },
        Item::Room { conversation, settings },
        Item::Direct { conversation: 10, people: [2, 3], created_ms: time_ms },
        Item::Webhook { webhook: chat_state::room::Webhook { user: 3, room: conversation, by: person }, digest: HASH },
        Item::Message {
            message: Message { notice: Some(notice), ..Message::new(conversation, 0, time_ms, "Lab") },
            hashes: Vec::new(),
        },
        Item::Reaction { conversation, number: 4, person, emoji: "👍" },
        Item::Member(import::Member {
            marked_by: 2,
            conversation,
            person,
            role: Role::Owner,
            floor: 1,
            read: 4,
            delivered: 5,
            pinned: true,
            notify: 0,
            hidden: false,
        }),
        Item::Block { person, blocked: 3 },
        Item::Publish { conversation, settings, history_from: 1, days: 365 },
        Item::Policy { setting: Setting::DeviceDays, value: 90 },
        Item::Activate {
            person,
            password_hash: StoredCredential::Unset,
            admin: true,
            suspended: false,
            reset_ms: time_ms,
            promoted_ms: time_ms,
        },
        Item::PersonKey { person, key: u64::MAX },
        Item::RoomKey { conversation, key: 300 },
        Item::Post(import::incremental::Post {
            key: 8,
            thread: Some(7),
            message: Message::new(conversation, person, time_ms, "Yes"),
            hashes: Vec::new(),
            reactions: vec![("👍", vec![2, 3])],
        }),
        Item::RevokedWebhook { person: 3, by: person },
        Item::Alarms { conversation, settings: AlarmSettings { mode: AlarmMode::FirstAnswer, is_silent: false } },
        Item::MeetingUrl("https://meet.example.org/{id}"),
    ]
}

#[test]
fn commands_match_the_goldens() {
    let write = |auth| Command::Write { auth, op: RawOp { tag: 7, bytes: b"\x09\x01" } };
    let commands = [
        ("write_sequenced", write(Auth::Sequenced { device: DEVICE, seq: 300 })),
        ("write_device", write(Auth::Device { device: DEVICE })),
        ("write_password", write(Auth::Password { user: 1, digest: HASH })),
        ("write_operator", write(Auth::Operator)),
        ("write_anonymous", write(Auth::Anonymous)),
        ("void", Command::Void),
        ("add_join_code", Command::AddJoinCode { hash: HASH, expires_ms: 1_795_348_800_000 }),
        ("consume_join_code", Command::ConsumeJoinCode { hash: HASH, node: u64::MAX }),
        ("remove_node", Command::RemoveNode { node: 0x1122_3344_5566_7788, name: "gamma", by: "alpha" }),
        ("set_node_key", Command::SetNodeKey { node: 0x1122_3344_5566_7788, key: HASH }),
        ("devices_seen", Command::DevicesSeen { devices: vec![DEVICE, 1] }),
        ("expire_devices", Command::ExpireDevices { devices: vec![DEVICE], unused_ms: 7_776_000_000 }),
        ("skip_numbers", Command::SkipNumbers { gap_id: [0xcd; 16] }),
        ("set_ca_stage", Command::SetCaStage { certificate: b"\x30\x82", stage: CaStage::Adopted }),
        ("seed_policy", Command::SeedPolicy(vec![(Setting::MessageDays, 365)])),
        ("log_out_all", Command::LogOutAll),
        ("purge_room", Command::PurgeRoom { room: 9 }),
        ("expire", Command::Expire { conversation: 9, now_ms: 1_795_348_800_000 }),
        ("erase_messages", Command::EraseMessages { user: 300, messages: vec![1, 128], is_last: true }),
        ("set_cluster_record", Command::SetClusterRecord { id: 1, replaces: 3, value: b"\x01\x00" }),
        ("file_stored", Command::FileStored { file: 300, holders: vec![1, LOG_ID.node] }),
        ("revoke_all", Command::RevokeAll { keep_passwords: true }),
        ("restored", Command::Restored),
    ];
    for (name, command) in &commands {
        golden(&format!("command_{name}"), command, &mut Vec::new());
    }
    // Zeros are a valid content of every variant, so this finds all that exist.
    for variant in 0..0x80 {
        let bytes = [&[VERSION, variant][..], &[0; 100]].concat();
        if let Ok((command, _)) = decode_prefix::<Command<'_>>(&bytes) {
            assert!(commands.iter().any(|(_, known)| encode(known)[1] == variant), "{command:?} has no golden");
        }
    }
}

#[test]
fn batches_match_the_goldens() {
    let run = Run { writer: WRITER, first_seq: 41, count: 1, commands: b"\x01\x01\x01" };
    let batch = Batch { cluster_version: 1, time_ms: 1_795_348_800_000, runs: vec![run] };
    golden("batch", &batch, &mut Vec::new());
}

#[test]
fn outcomes_match_the_goldens() {
    let reach = Reach { notified: 5000, added: 2 };
    for (name, outcome) in [
        ("outcome_done", Outcome::Done),
        ("outcome_user_created", Outcome::UserCreated { user: 5 }),
        ("outcome_conversation", Outcome::Conversation { id: 9, legacy_id: "alice_bob".into() }),
        ("outcome_sent", Outcome::Sent { conversation: 9, number: 300, id: 70_000 }),
        ("outcome_deleted", Outcome::Deleted { count: 2 }),
        ("outcome_device_added", Outcome::DeviceAdded { device: DEVICE }),
        ("outcome_resumed", Outcome::Resumed { user: 1 }),
        ("outcome_posted", Outcome::Posted { conversation: 9, number: 300, id: 70_000, reach }),
        ("outcome_room_changed", Outcome::RoomChanged(reach)),
    ] {
        owned(name, &outcome);
    }
}

#[test]
fn refusals_match_the_goldens() {
    for (name, refusal) in [
        ("refusal_name_taken", Refusal::NameTaken),
        ("refusal_no_such_user", Refusal::NoSuchUser),
        ("refusal_no_such_conversation", Refusal::NoSuchConversation),
        ("refusal_peer_gone", Refusal::PeerGone { name: "bob".into() }),
        ("refusal_not_yours", Refusal::NotYours),
        ("refusal_code_unknown", Refusal::CodeUnknown),
        ("refusal_code_expired", Refusal::CodeExpired),
        ("refusal_code_used", Refusal::CodeUsed),
        ("refusal_malformed", Refusal::Malformed),
        ("refusal_sequence_gap", Refusal::SequenceGap),
        ("refusal_stale_epoch", Refusal::StaleEpoch),
        ("refusal_already_applied", Refusal::AlreadyApplied),
        ("refusal_node_removed", Refusal::NodeRemoved),
        ("refusal_device_gone", Refusal::DeviceGone),
        ("refusal_device_exists", Refusal::DeviceExists),
        ("refusal_token_unknown", Refusal::TokenUnknown),
        ("refusal_token_reused", Refusal::TokenReused),
        ("refusal_device_sequence_gap", Refusal::DeviceSequenceGap),
        ("refusal_other_key", Refusal::OtherKey),
        ("refusal_ca_stage_conflict", Refusal::CaStageConflict),
        ("refusal_number_taken", Refusal::NumberTaken),
        ("refusal_unknown_name", Refusal::UnknownName { name: "bob".into() }),
    ] {
        owned(name, &Outcome::Refused(refusal));
    }
}

#[test]
fn room_refusals_match_the_goldens() {
    for (name, refusal) in [
        ("refusal_room_not_member", RoomRefusal::NotMember),
        ("refusal_room_deleted", RoomRefusal::Deleted),
        ("refusal_room_archived", RoomRefusal::Archived),
        ("refusal_room_announcements_only", RoomRefusal::AnnouncementsOnly),
        ("refusal_room_needs_moderator", RoomRefusal::NeedsModerator),
        ("refusal_room_needs_owner", RoomRefusal::NeedsOwner),
        ("refusal_room_needs_higher_role", RoomRefusal::NeedsHigherRole),
        ("refusal_room_last_owner", RoomRefusal::LastOwner),
        ("refusal_room_outdated", RoomRefusal::Outdated),
        ("refusal_room_full", RoomRefusal::Full),
        ("refusal_room_unknown_user", RoomRefusal::UnknownUser(300)),
        ("refusal_room_banned", RoomRefusal::Banned("bob".into())),
        ("refusal_room_not_added", RoomRefusal::NotAdded("bob".into())),
        ("refusal_room_too_many_rooms", RoomRefusal::TooManyRooms("bob".into())),
        ("refusal_room_is_webhook", RoomRefusal::IsWebhook("bob".into())),
        ("refusal_room_too_many_webhooks", RoomRefusal::TooManyWebhooks),
        ("refusal_room_is_default", RoomRefusal::IsDefault),
    ] {
        owned(name, &Outcome::Refused(Refusal::Room(refusal)));
    }
}

#[test]
fn message_refusals_match_the_goldens() {
    for (name, refusal) in [
        ("refusal_message_no_such_message", MessageRefusal::NoSuchMessage),
        ("refusal_message_not_sender", MessageRefusal::NotSender),
        ("refusal_message_forwarded", MessageRefusal::Forwarded),
        ("refusal_message_mentions_all", MessageRefusal::MentionsAll),
        ("refusal_message_too_many_reactions", MessageRefusal::TooManyReactions),
        ("refusal_message_too_many_own_reactions", MessageRefusal::TooManyOwnReactions),
    ] {
        owned(name, &Outcome::Refused(refusal.into()));
    }
}

#[test]
fn file_refusals_match_the_goldens() {
    for (name, refusal) in [
        ("refusal_file_no_such_file", FileRefusal::NoSuchFile),
        ("refusal_file_already_sent", FileRefusal::AlreadySent),
        ("refusal_file_key_taken", FileRefusal::KeyTaken),
        ("refusal_file_too_large", FileRefusal::TooLarge(1024)),
        ("refusal_file_over_quota", FileRefusal::OverQuota(4096)),
        ("refusal_file_no_majority", FileRefusal::NoMajority),
    ] {
        owned(name, &Outcome::Refused(refusal.into()));
    }
}

#[test]
fn admin_refusals_match_the_goldens() {
    for (name, refusal) in [
        ("refusal_admin_needs_admin", AdminRefusal::NeedsAdmin),
        ("refusal_admin_needs_operator", AdminRefusal::NeedsOperator),
        ("refusal_admin_last_admin", AdminRefusal::LastAdmin),
        ("refusal_admin_suspended", AdminRefusal::Suspended),
        ("refusal_admin_signup_closed", AdminRefusal::SignupClosed),
        ("refusal_admin_needs_invitation", AdminRefusal::NeedsInvitation),
        ("refusal_admin_bad_invitation", AdminRefusal::BadInvitation),
        ("refusal_admin_unknown_user", AdminRefusal::UnknownUser(300)),
        ("refusal_admin_is_bot", AdminRefusal::IsBot),
        ("refusal_admin_not_bot", AdminRefusal::NotBot),
        ("refusal_admin_blocking", AdminRefusal::Blocking("bob".into())),
        ("refusal_admin_blocked_by", AdminRefusal::BlockedBy("bob".into())),
        ("refusal_admin_no_such_message", AdminRefusal::NoSuchMessage),
        ("refusal_admin_no_such_report", AdminRefusal::NoSuchReport),
        ("refusal_admin_too_many_invitations", AdminRefusal::TooManyInvitations),
        ("refusal_admin_too_many_blocks", AdminRefusal::TooManyBlocks),
        ("refusal_admin_too_many_reports", AdminRefusal::TooManyReports),
        ("refusal_admin_default_room_private", AdminRefusal::DefaultRoomPrivate),
        ("refusal_admin_room_creation", AdminRefusal::RoomCreation),
        ("refusal_admin_has_factor", AdminRefusal::HasFactor),
        ("refusal_admin_last_local_admin", AdminRefusal::LastLocalAdmin),
        ("refusal_admin_identity_taken", AdminRefusal::IdentityTaken),
        ("refusal_admin_is_external", AdminRefusal::IsExternal),
        ("refusal_admin_needs_enrolment", AdminRefusal::NeedsEnrolment),
        ("refusal_admin_login_paused", AdminRefusal::LoginPaused { retry_ms: 300 }),
        ("refusal_admin_network_throttled", AdminRefusal::NetworkThrottled { retry_ms: 300 }),
        ("refusal_admin_otp_locked", AdminRefusal::OtpLocked),
        ("refusal_admin_wrong_otp", AdminRefusal::WrongOtp),
        ("refusal_admin_needs_otp", AdminRefusal::NeedsOtp),
        ("refusal_admin_own_account", AdminRefusal::OwnAccount),
        ("refusal_admin_needs_password", AdminRefusal::NeedsPassword),
        ("refusal_admin_direct_messages", AdminRefusal::DirectMessages),
        ("refusal_admin_webhooks", AdminRefusal::Webhooks),
    ] {
        owned(name, &Outcome::Refused(Refusal::Admin(refusal)));
    }
}

/// The log holds a setting as the index of its variant, so their order must not change.
#[test]
fn settings_keep_their_index_in_the_log() {
    assert_eq!(
        Setting::ALL.map(|setting| encode(&setting)),
        [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11].map(|index| vec![VERSION, index])
    );
}

#[test]
fn entries_match_the_goldens() {
    for (name, payload) in [
        ("entry_blank", Payload::Blank),
        ("entry_batch", Payload::Batch(b"\x01\x01")),
        ("entry_membership", Payload::Membership(membership())),
    ] {
        golden(name, &Entry { log_id: LOG_ID, payload }, &mut Vec::new());
    }
}

#[test]
fn peer_handshake_matches_the_goldens() {
    owned("peer_datagram_heartbeat", &Heartbeat { vote: VOTE });
    let hello = Hello {
        node: 0x1122_3344_5566_7788,
        cluster_version: 1,
        incarnation: Incarnation { number: 7, id: [0xab; 16] },
        end: Some(LOG_ID),
        last_known: None,
        trusted: false,
    };
    owned("peer_hello", &hello);
    owned("peer_cross_signatures", &CrossSignatures { all: vec![cross_signature()] });
    let last_known = Some(LastKnown { incarnation: Incarnation { number: 3, id: [0xcd; 16] }, acked: Some(LOG_ID) });
    owned("peer_hello_to_a_known_node", &Hello { last_known, ..hello });
}

#[test]
fn peer_requests_match_the_goldens() {
    let entries = vec![
        Entry { log_id: LOG_ID, payload: Payload::Blank },
        Entry { log_id: LogId { index: 301, ..LOG_ID }, payload: Payload::Batch(b"\x01\x01") },
    ];
    let header = SnapshotHeader {
        last_log_id: Some(LOG_ID),
        membership_log_id: None,
        membership: membership(),
        bytes: 1 << 20,
        sha256: HASH,
    };
    let run = Run { writer: WRITER, first_seq: 41, count: 1, commands: b"\x01\x01\x01" };
    let network = *b"\0\0\0\0\0\0\0\0\0\0\xff\xff\xc0\0\x02\x07";
    let events = vec![
        GossipEvent::Typing { conversation: 3, user: 7, on: true, audience: vec![7, 8] },
        GossipEvent::LoginFailed { account: 71, network, device: 0 },
        GossipEvent::Notified { account: 71 },
    ];
    let room_typing = vec![GossipEvent::RoomTyping { room: 9, user: 7, on: true }];
    for (name, request) in [
        ("peer_request_vote", PeerRequest::Vote { vote: VOTE, last_log_id: Some(LOG_ID) }),
        (
            "peer_request_append",
            PeerRequest::Append { vote: VOTE, prev_log_id: None, leader_commit: Some(LOG_ID), entries },
        ),
        ("peer_request_snapshot", PeerRequest::Snapshot { vote: VOTE, header }),
        ("peer_request_forward", PeerRequest::Forward(run)),
        ("peer_request_state_hashes", PeerRequest::StateHashes { hashes: vec![(256, HASH), (300, HASH)] }),
        ("peer_request_gossip", PeerRequest::Gossip { events }),
        ("peer_request_gossip_room_typing", PeerRequest::Gossip { events: room_typing }),
        ("peer_request_read_index", PeerRequest::ReadIndex),
        ("peer_request_ca_key", PeerRequest::CaKey { pin: Some(ADDRESS) }),
        ("peer_request_announce", PeerRequest::Announce { member: member() }),
        ("peer_request_join", PeerRequest::Join { request: b"\x01\x02" }),
        ("peer_request_pre_vote", PeerRequest::PreVote { last_log_id: Some(LOG_ID) }),
        ("peer_request_reaches", PeerRequest::Reaches { node: LOG_ID.node }),
        ("peer_request_clock", PeerRequest::Clock),
        ("peer_request_resign", PeerRequest::Resign),
        ("peer_request_current_vote", PeerRequest::CurrentVote),
        ("peer_request_settings", PeerRequest::Settings(settings())),
        ("peer_request_disk", PeerRequest::Disk { low: true, fsync_ms: Some(250) }),
        ("peer_request_cross_sign", PeerRequest::CrossSign { request: b"\x30\x82" }),
        ("peer_request_remove", PeerRequest::Remove { node: 0x1122_3344_5566_7788, by: "alpha", now: false }),
        ("peer_request_alerts", PeerRequest::Alerts),
        ("peer_request_file_append", PeerRequest::FileAppend { file: 300, offset: 4096, bytes: b"%PDF" }),
        ("peer_request_file_range", PeerRequest::FileRange { file: 300, offset: 4096, count: 65_536 }),
        ("peer_request_ticket_key", PeerRequest::TicketKey),
        ("peer_request_report", PeerRequest::Report { examine: true }),
        ("peer_request_quorum_round_trip", PeerRequest::QuorumRoundTrip),
        (
            "peer_request_signals",
            PeerRequest::Signals {
                signals: vec![wire::v2::call::OwnedSignal {
                    conversation: 3,
                    call: 4,
                    kind: 5,
                    from_endpoint: 6,
                    to_endpoint: 7,
                    receiver: 8,
                    data: "sdp".into(),
                    video: true,
                    cause: 9,
                    joined_ms: 10,
                    participants: Vec::new(),
                    sender: 11,
                    device: 12,
                }],
            },
        ),
        ("peer_request_file_inventory", PeerRequest::FileInventory),
    ] {
        golden(name, &request, &mut Vec::new());
    }
}

fn settings() -> NodeSettings {
    NodeSettings { release: "0.1.0".into(), flags: vec![("account-quota".into(), "1G".into())] }
}

#[test]
fn peer_replies_match_the_goldens() {
    let outcomes = vec![Outcome::Done, Outcome::Refused(Refusal::NotYours)];
    for (name, reply) in [
        ("peer_reply_vote", PeerReply::Vote { vote: VOTE, granted: true, last_log_id: None }),
        ("peer_reply_append_success", PeerReply::Append(AppendOutcome::Success)),
        ("peer_reply_append_conflict", PeerReply::Append(AppendOutcome::Conflict)),
        ("peer_reply_append_higher_vote", PeerReply::Append(AppendOutcome::HigherVote(VOTE))),
        ("peer_reply_snapshot", PeerReply::Snapshot { vote: VOTE }),
        ("peer_reply_forwarded", PeerReply::Forwarded(outcomes)),
        ("peer_reply_read_index", PeerReply::ReadIndex { index: 301 }),
        ("peer_reply_ca_key", PeerReply::CaKey { pem: "-----BEGIN PRIVATE KEY-----".into() }),
        ("peer_reply_done", PeerReply::Done),
        ("peer_reply_join", PeerReply::Join { reply: vec![1, 2, 3] }),
        ("peer_reply_not_leader", PeerReply::NotLeader { leader: Some(7) }),
        ("peer_reply_overloaded", PeerReply::Overloaded),
        ("peer_reply_failed", PeerReply::Failed { reason: "disk full".into() }),
        ("peer_reply_removed", PeerReply::Removed { voters: 3 }),
        ("peer_reply_pre_vote", PeerReply::PreVote { granted: true }),
        ("peer_reply_reaches", PeerReply::Reaches { linked: true }),
        ("peer_reply_current_vote", PeerReply::CurrentVote(Some(VOTE))),
        ("peer_reply_settings", PeerReply::Settings(settings())),
        ("peer_reply_cross_signed", PeerReply::CrossSigned(cross_signature())),
        ("peer_reply_clock", PeerReply::Clock { time_ms: 300 }),
        ("peer_reply_file_progress", PeerReply::FileProgress(4100)),
        ("peer_reply_files_full", PeerReply::FilesFull),
        ("peer_reply_file_range", PeerReply::FileRange(b"%PDF".to_vec())),
        (
            "peer_reply_report",
            PeerReply::Report(NodeReport {
                disk_bytes: 300,
                free_bytes: 7,
                backups: BackupState::Running,
                backup_ms: Some(300),
                is_examining: true,
                findings: vec![NodeFinding { label: "fsync".into(), severity: Severity::Problem, text: "slow".into() }],
            }),
        ),
        ("peer_reply_quorum_round_trip", PeerReply::QuorumRoundTrip { ms: Some(300) }),
        ("peer_reply_ticket_key", PeerReply::TicketKey(TicketKey { public: [7; 32], uptime_s: 300 })),
        ("peer_reply_file_inventory", PeerReply::FileInventory(Inventory { upto: 300, missing: vec![1, 128] })),
        ("peer_reply_alerts", PeerReply::Alerts(vec!["full".into()])),
    ] {
        owned(name, &reply);
    }
}

#[test]
fn join_messages_match_the_goldens() {
    owned("join_request", &JoinRequest { secret: vec![1; 16], csr: vec![0x30, 0x82], member: member(), named: true });
    let admitted = JoinReply::Admitted {
        cluster_id: "samira-0123456789abcdef".into(),
        cluster_name: "lab".into(),
        certificate: vec![0x30, 0x82],
        address: "10.0.0.2:5555".into(),
        members: vec![member()],
        passphrase: Some("abcd".into()),
    };
    owned("join_reply_admitted", &admitted);
    let keys = vec![(0x1122_3344_5566_7788, HASH)];
    owned("join_known_peers", &KnownPeers { keys, cross_signature: Some(cross_signature()) });
    owned("join_ca_certificates", &CaCertificates { certificates: vec![vec![0x30, 0x84]] });
    for (name, refusal) in [
        ("join_reply_code_unknown", JoinRefusal::CodeUnknown),
        ("join_reply_code_expired", JoinRefusal::CodeExpired),
        ("join_reply_code_used", JoinRefusal::CodeUsed),
        ("join_reply_bad_request", JoinRefusal::BadRequest),
        ("join_reply_busy", JoinRefusal::Busy { reason: "no majority".into() }),
        ("join_reply_removed", JoinRefusal::Removed),
    ] {
        owned(name, &JoinReply::Refused(refusal));
    }
}
