//! Checks that `proto/samira.proto` matches the v2 dialect. A node converts a call by its field names, so both must
//! have the same ones.

use proto::v2 as pb;
use wire::v2::admin::{AdminAct, Setting, SignupMode};
use wire::v2::room::{Act, Role};
use wire::v2::{FromClient, FromNode};

use crate::shape::{Shape, of, of_message};

/// Keys that only a client with `frame_max` needs, each with its struct. A call has no hello, and so no such bound.
const FOR_SMALL_FRAMES: [(&str, &str); 3] = [("History", "offset"), ("Skip", "skip"), ("Devices", "more")];

/// Keys of the hello, each with the call that carries it instead.
const FROM_THE_HELLO: [(&str, &str); 4] = [
    ("SyncRequest", "rooms"),
    ("SyncRequest", "revisions"),
    ("SyncRequest", "all"),
    ("ListConversationsRequest", "rooms"),
];

/// Writes a type with all its keys by name, because protobuf numbers them in another order. A value that may be missing
/// counts as one that is there.
fn keys(shape: &Shape) -> String {
    match shape {
        Shape::Optional(value) => keys(value),
        Shape::List(item) => format!("[{}]", keys(item)),
        Shape::Struct(name, fields) => {
            let is_shared = |key| !FOR_SMALL_FRAMES.contains(&(name, key)) && !FROM_THE_HELLO.contains(&(name, key));
            let fields = fields.iter().filter(|(key, _)| is_shared(key));
            let mut fields: Vec<_> = fields.map(|(key, shape)| format!("{key}: {}", keys(shape))).collect();
            fields.sort();
            format!("{{{}}}", fields.join(", "))
        }
        value => value.to_string(),
    }
}

#[test]
fn grpc_messages_have_the_v2_keys() {
    macro_rules! same {
        ($frame:ty: $($name:ident $message:ident,)+) => {
            $(assert_eq!(
                keys(&of::<pb::$message>()),
                keys(&of_message::<$frame>(stringify!($name))),
                "{}",
                stringify!($message)
            );)+
        };
    }
    same! { FromClient<'_>:
        signup SignUpRequest,
        login LogInRequest,
        logout LogOutRequest,
        sync SyncRequest,
        conversations ListConversationsRequest,
        open OpenConversationRequest,
        next NextUnreadRequest,
        history GetHistoryRequest,
        send SendRequest,
        delete DeleteMessagesRequest,
        clear ClearViewRequest,
        mark SetMarksRequest,
        typing SetTypingRequest,
        users FindPeopleRequest,
        account GetAccountRequest,
        nickname SetNicknameRequest,
        view_limit SetViewLimitRequest,
        password ChangePasswordRequest,
        devices ListDevicesRequest,
        revoke RevokeDeviceRequest,
        delete_account DeleteAccountRequest,
        pin SetPinnedRequest,
        create CreateRoomRequest,
        configure ConfigureRoomRequest,
        set_role SetRoleRequest,
        rooms FindRoomsRequest,
        members ListMembersRequest,
        people GetPeopleRequest,
        revisions GetRevisionsRequest,
        invitation GetInvitationRequest,
        reset ResetPasswordRequest,
        block BlockRequest,
        report ReportRequest,
        policy GetPolicyRequest,
        set_policy SetPolicyRequest,
        administer AdministerRequest,
        invite InviteRequest,
        bot SetBotRequest,
        webhook AddWebhookRequest,
        reauthenticate ReauthenticateRequest,
        accept AcceptInvitationRequest,
        rename RenameRequest,
        mark_unread MarkUnreadRequest,
        pin_message PinMessageRequest,
        forward ForwardMessageRequest,
        hide HideConversationRequest,
        set_status SetStatusRequest,
        set_picture SetPictureRequest,
        picture GetPictureRequest,
        mentions FindMentionsRequest,
        quiet_hours SetQuietHoursRequest,
        push GetPushRequest,
        set_push SetPushRequest,
        accounts ListAccountsRequest,
        reports ListReportsRequest,
        audit GetAuditLogRequest,
        health GetHealthRequest,
        edit EditMessageRequest,
        react ReactRequest,
        notify SetNotifyRequest,
        search SearchMessagesRequest,
    }
    // `invitations` shares its struct with `devices`, but a call needs its `skip`.
    assert_eq!(keys(&of::<pb::ListInvitationsRequest>()), "{skip: I}");
    // `session` is missing here, whose token is a text in a call, and `nodes`, which has no pin there.
    same! { FromNode<'_>:
        done Done,
        changes Changes,
        conversations Conversations,
        opened Conversation,
        messages Messages,
        sent Sent,
        removed Count,
        users People,
        profile Account,
        devices Devices,
        lost Lost,
        members Members,
        revisions Revisions,
        policy Policy,
        accounts Accounts,
        invitations Invitations,
        reports Reports,
        audit AuditLog,
        health Health,
        found Found,
        message Message,
        deleted Deleted,
        mark Moved,
        update Changes,
        typing Typing,
        presence Presence,
        room RoomChanged,
        edited Edited,
        reacted Reacted,
        annotated Annotated,
        image Image,
        mentioned Mentioned,
        push Push,
    }
}

#[test]
fn grpc_enums_have_the_v2_numbers() {
    macro_rules! same {
        ($($type:ident)+) => {$(
            for number in 1..=u8::MAX {
                // Protobuf writes `Act::MadeOwner` as `ACT_MADE_OWNER`.
                let name = pb::$type::try_from(i32::from(number)).ok().map(|value| value.as_str_name().replace('_', ""));
                let expected = $type::from_number(number.into()).map(|value| format!("{}{value:?}", stringify!($type)));
                assert_eq!(name, expected.map(|name| name.to_uppercase()));
            }
        )+};
    }
    same! { Role Act AdminAct Setting SignupMode }
}
