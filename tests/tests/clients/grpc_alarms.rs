//! Alarms over gRPC.

use harness::alarms::promote_root;
use harness::cluster::Cluster;
use harness::grpc::run;
use proto::v2 as pb;
use wire::v2::Code;

use crate::grpc_user::{User, call, refusal};

#[test]
fn alarm_is_raised_answered_listed_and_ended() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    run(async {
        let mut root = User::sign_up(node.address(), "root").await;
        let mut bob = User::sign_up(node.address(), "bob").await;
        promote_root(node).unwrap();
        let room = Some(pb::Room { name: "ship".into(), ..Default::default() });
        let create = pb::CreateRoomRequest { room, users: vec![bob.id], seq: root.seq() };
        let conversation = call!(root, create_room, create).unwrap().conversation;
        let mode = pb::AlarmMode::RollCall.into();
        call!(root, set_alarms, pb::SetAlarmsRequest { conversation, mode, silent: true, seq: root.seq() }).unwrap();

        let raise = pb::RaiseAlarmRequest {
            conversation,
            text: "Muster".into(),
            drill: true,
            seq: root.seq(),
            ..Default::default()
        };
        let number = call!(root, raise_alarm, raise.clone()).unwrap().number;
        assert_eq!(call!(root, raise_alarm, raise).unwrap().number, number, "a retry raises no other alarm");
        let list = call!(bob, list_conversations, pb::ListConversationsRequest { rooms: true, ..Default::default() });
        let room = list.unwrap().conversations.remove(0).room.unwrap();
        assert!(room.alarm_mode == mode && room.silent);
        let alarm = room.alarm.unwrap();
        let expected = pb::Alarm { number, sender: root.id, mode, silent: true, drill: true, ended_ms: 0, ..alarm };
        assert!(alarm == expected);

        let answer = pb::AlarmAnswer::NeedsHelp.into();
        let needs_help =
            pb::AnswerAlarmRequest { conversation, number, answer, user: 0, helped: false, seq: bob.seq() };
        call!(bob, answer_alarm, needs_help).unwrap();
        let read = pb::GetRollCallRequest { conversation, ..Default::default() };
        assert_eq!(refusal(call!(bob, get_roll_call, read)).1, Code::NotAllowed.number());
        let roll_call = call!(root, get_roll_call, read).unwrap();
        assert_eq!([roll_call.number, roll_call.total, roll_call.needs_help], [number, 2, 1]);
        let entry = roll_call.people.last().unwrap();
        assert_eq!((entry.person.as_ref().unwrap().user, entry.answer), (bob.id, answer));

        call!(root, end_alarm, pb::EndAlarmRequest { conversation, number, seq: root.seq() }).unwrap();
        let late = call!(bob, answer_alarm, pb::AnswerAlarmRequest { seq: bob.seq(), ..needs_help });
        assert_eq!(refusal(late).1, Code::Outdated.number());
    });
    cluster.finish();
}
