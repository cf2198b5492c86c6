//! Package `samira.v2`: each call is a request of the v2 dialect, see wire.md, section 12.

pub(super) mod call;
mod events;
mod frames;
mod writes;

use node_base::fairness::network::Network;
use node_base::fairness::quota::QuotaPermit;
use node_base::task;
use proto::v2 as pb;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use self::call::{Calls, gone};
use self::frames::FromService;
use crate::connection::bridge::CallOptions;
use crate::grpc::caller::Caller;
use crate::service::auth::bearer::Bearer;

/// Events that a stream sends before the caller has to take the first. Each may hold a long message.
const EVENTS_AHEAD: usize = 1;

/// Answers to writes that a stream sends before the caller has to take the first.
const ANSWERS_AHEAD: usize = 16;

/// Handler of the calls of this package.
pub(super) struct Service {
    calls: Calls,
}

type Answer<T> = Result<Response<T>, Status>;

impl Service {
    pub(super) fn new(calls: Calls) -> Service {
        Service { calls }
    }

    /// Sends a sign-up, login or password reset, which needs no token, under its name in the v2 dialect.
    async fn enter<R: Serialize>(&self, name: &'static str, request: Request<R>) -> Answer<pb::Session> {
        let (caller, request) = Caller::of(request)?;
        let session = self.calls.ask(&caller, None, CallOptions::default(), name, &request, |reply| {
            reply.session.map(|session| pb::Session {
                user: session.user,
                username: session.username.to_owned(),
                nickname: session.nickname.to_owned(),
                view_limit: session.view_limit,
                device: session.device,
                token: session.token.map(|token| Bearer { device: session.device, token }.text()).unwrap_or_default(),
                last_seq: session.last_seq,
                stale: session.stale,
                failed_logins: session.failed_logins,
                admin: session.admin,
                reset_ms: session.reset_ms,
            })
        });
        let session = session.await?;
        caller.note_login();
        Ok(Response::new(session))
    }

    /// Sends a request under its name in the v2 dialect, for the device whose token the call holds.
    async fn ask<R: Serialize, T>(
        &self,
        name: &'static str,
        request: Request<R>,
        read: impl FnOnce(FromService<'_>) -> Option<T>,
    ) -> Answer<T> {
        self.ask_with(CallOptions::default(), name, request, read).await
    }

    /// Like [`Service::ask`], for a request that carries options of a hello. The service skips them as unknown keys.
    async fn ask_with<R: Serialize, T>(
        &self,
        options: CallOptions,
        name: &'static str,
        request: Request<R>,
        read: impl FnOnce(FromService<'_>) -> Option<T>,
    ) -> Answer<T> {
        let (caller, request) = Caller::of(request)?;
        let who = self.calls.identify(&caller).await?;
        self.calls.ask(&caller, Some(who), options, name, &request, read).await.map(Response::new)
    }

    /// Begins a stream that `fill` fills until the caller leaves or the server stops. An error of `fill` becomes the
    /// status of the stream.
    fn stream<T, F>(
        &self,
        permit: QuotaPermit<Network>,
        ahead: usize,
        fill: impl FnOnce(mpsc::Sender<Result<T, Status>>) -> F,
    ) -> Answer<ReceiverStream<Result<T, Status>>>
    where
        T: Send + 'static,
        F: Future<Output = Result<(), Status>> + Send + 'static,
    {
        let (to, stream) = mpsc::channel(ahead);
        let calls = self.calls.clone();
        let filled = fill(to.clone());
        task::spawn(async move {
            let _permit = permit;
            let ended = tokio::select! {
                () = to.closed() => return,
                () = calls.stopping() => Err(gone()),
                ended = filled => ended,
            };
            if let Err(status) = ended {
                // Sending fails only when the caller has left.
                let _ = to.send(Err(status)).await;
            }
        });
        Ok(Response::new(ReceiverStream::new(stream)))
    }
}

#[tonic::async_trait]
impl pb::chat_server::Chat for Service {
    // ---- accounts and people ----

    async fn sign_up(&self, request: Request<pb::SignUpRequest>) -> Answer<pb::Session> {
        self.enter("signup", request).await
    }

    async fn log_in(&self, request: Request<pb::LogInRequest>) -> Answer<pb::Session> {
        self.enter("login", request).await
    }

    async fn log_out(&self, request: Request<pb::LogOutRequest>) -> Answer<pb::Done> {
        self.ask("logout", request, |reply| reply.done).await
    }

    async fn get_account(&self, request: Request<pb::GetAccountRequest>) -> Answer<pb::Account> {
        self.ask("account", request, |reply| reply.profile).await
    }

    async fn set_nickname(&self, request: Request<pb::SetNicknameRequest>) -> Answer<pb::Done> {
        self.ask("nickname", request, |reply| reply.done).await
    }

    async fn set_view_limit(&self, request: Request<pb::SetViewLimitRequest>) -> Answer<pb::Done> {
        self.ask("view_limit", request, |reply| reply.done).await
    }

    async fn reauthenticate(&self, request: Request<pb::ReauthenticateRequest>) -> Answer<pb::Done> {
        self.ask("reauthenticate", request, |reply| reply.done).await
    }

    async fn change_password(&self, request: Request<pb::ChangePasswordRequest>) -> Answer<pb::Done> {
        self.ask("password", request, |reply| reply.done).await
    }

    async fn list_devices(&self, request: Request<pb::ListDevicesRequest>) -> Answer<pb::Devices> {
        self.ask("devices", request, |reply| reply.devices).await
    }

    async fn revoke_device(&self, request: Request<pb::RevokeDeviceRequest>) -> Answer<pb::Done> {
        self.ask("revoke", request, |reply| reply.done).await
    }

    async fn delete_account(&self, request: Request<pb::DeleteAccountRequest>) -> Answer<pb::Lost> {
        self.ask("delete_account", request, |reply| reply.lost).await
    }

    async fn find_people(&self, request: Request<pb::FindPeopleRequest>) -> Answer<pb::People> {
        self.ask("users", request, |reply| reply.users).await
    }

    async fn get_people(&self, request: Request<pb::GetPeopleRequest>) -> Answer<pb::People> {
        self.ask("people", request, |reply| reply.users).await
    }

    // ---- conversations and messages ----

    async fn list_conversations(&self, request: Request<pb::ListConversationsRequest>) -> Answer<pb::Conversations> {
        let options = CallOptions { rooms: request.get_ref().rooms, ..CallOptions::default() };
        self.ask_with(options, "conversations", request, |reply| reply.conversations).await
    }

    async fn open_conversation(&self, request: Request<pb::OpenConversationRequest>) -> Answer<pb::Conversation> {
        self.ask("open", request, |reply| reply.opened).await
    }

    async fn next_unread(&self, request: Request<pb::NextUnreadRequest>) -> Answer<pb::Messages> {
        self.ask_with(CallOptions { revisions: true, ..CallOptions::default() }, "next", request, |reply| {
            reply.messages
        })
        .await
    }

    async fn get_history(&self, request: Request<pb::GetHistoryRequest>) -> Answer<pb::Messages> {
        self.ask_with(CallOptions { revisions: true, ..CallOptions::default() }, "history", request, |reply| {
            reply.messages
        })
        .await
    }

    async fn send(&self, request: Request<pb::SendRequest>) -> Answer<pb::Sent> {
        self.ask("send", request, |reply| reply.sent).await
    }

    async fn delete_messages(&self, request: Request<pb::DeleteMessagesRequest>) -> Answer<pb::Count> {
        self.ask("delete", request, |reply| reply.removed).await
    }

    async fn clear_view(&self, request: Request<pb::ClearViewRequest>) -> Answer<pb::Done> {
        self.ask("clear", request, |reply| reply.done).await
    }

    async fn set_pinned(&self, request: Request<pb::SetPinnedRequest>) -> Answer<pb::Done> {
        self.ask("pin", request, |reply| reply.done).await
    }

    async fn edit_message(&self, request: Request<pb::EditMessageRequest>) -> Answer<pb::Done> {
        self.ask("edit", request, |reply| reply.done).await
    }

    async fn react(&self, request: Request<pb::ReactRequest>) -> Answer<pb::Done> {
        self.ask("react", request, |reply| reply.done).await
    }

    async fn set_notify(&self, request: Request<pb::SetNotifyRequest>) -> Answer<pb::Done> {
        self.ask("notify", request, |reply| reply.done).await
    }

    async fn search_messages(&self, request: Request<pb::SearchMessagesRequest>) -> Answer<pb::Found> {
        self.ask("search", request, |reply| reply.found).await
    }

    async fn set_marks(&self, request: Request<pb::SetMarksRequest>) -> Answer<pb::Done> {
        self.ask("mark", request, |reply| reply.done).await
    }

    async fn set_typing(&self, request: Request<pb::SetTypingRequest>) -> Answer<pb::Done> {
        self.ask("typing", request, |reply| reply.done).await
    }

    // ---- files ----

    async fn upload(&self, request: Request<pb::Blob>) -> Answer<pb::Transfer> {
        self.ask("upload", request, |reply| reply.transfer).await
    }

    async fn discard(&self, request: Request<pb::DiscardRequest>) -> Answer<pb::Done> {
        self.ask("discard", request, |reply| reply.done).await
    }

    async fn fetch(&self, request: Request<pb::FetchRequest>) -> Answer<pb::Transfer> {
        self.ask("fetch", request, |reply| reply.transfer).await
    }

    // ---- rooms ----

    async fn create_room(&self, request: Request<pb::CreateRoomRequest>) -> Answer<pb::Sent> {
        self.ask("create", request, |reply| reply.sent).await
    }

    async fn configure_room(&self, request: Request<pb::ConfigureRoomRequest>) -> Answer<pb::Done> {
        self.ask("configure", request, |reply| reply.done).await
    }

    async fn set_role(&self, request: Request<pb::SetRoleRequest>) -> Answer<pb::Done> {
        self.ask("set_role", request, |reply| reply.done).await
    }

    async fn find_rooms(&self, request: Request<pb::FindRoomsRequest>) -> Answer<pb::Conversations> {
        self.ask("rooms", request, |reply| reply.conversations).await
    }

    async fn list_members(&self, request: Request<pb::ListMembersRequest>) -> Answer<pb::Members> {
        self.ask("members", request, |reply| reply.members).await
    }

    async fn get_revisions(&self, request: Request<pb::GetRevisionsRequest>) -> Answer<pb::Revisions> {
        self.ask("revisions", request, |reply| reply.revisions).await
    }

    // ---- administration ----

    async fn get_invitation(&self, request: Request<pb::GetInvitationRequest>) -> Answer<pb::Invitations> {
        // The caller has no account yet, so there is no token to check, and a valid code does not count as a login.
        let (caller, request) = Caller::of(request)?;
        let options = CallOptions::default();
        self.calls
            .ask(&caller, None, options, "invitation", &request, |reply| reply.invitations)
            .await
            .map(Response::new)
    }

    async fn reset_password(&self, request: Request<pb::ResetPasswordRequest>) -> Answer<pb::Session> {
        self.enter("reset", request).await
    }

    async fn block(&self, request: Request<pb::BlockRequest>) -> Answer<pb::Done> {
        self.ask("block", request, |reply| reply.done).await
    }

    async fn report(&self, request: Request<pb::ReportRequest>) -> Answer<pb::Done> {
        self.ask("report", request, |reply| reply.done).await
    }

    async fn get_policy(&self, request: Request<pb::GetPolicyRequest>) -> Answer<pb::Policy> {
        self.ask("policy", request, |reply| reply.policy).await
    }

    async fn set_policy(&self, request: Request<pb::SetPolicyRequest>) -> Answer<pb::Done> {
        self.ask("set_policy", request, |reply| reply.done).await
    }

    async fn administer(&self, request: Request<pb::AdministerRequest>) -> Answer<pb::Done> {
        self.ask("administer", request, |reply| reply.done).await
    }

    async fn invite(&self, request: Request<pb::InviteRequest>) -> Answer<pb::Done> {
        self.ask("invite", request, |reply| reply.done).await
    }

    async fn add_webhook(&self, request: Request<pb::AddWebhookRequest>) -> Answer<pb::Done> {
        self.ask("webhook", request, |reply| reply.done).await
    }

    async fn set_bot(&self, request: Request<pb::SetBotRequest>) -> Answer<pb::Done> {
        self.ask("bot", request, |reply| reply.done).await
    }

    async fn set_board(&self, request: Request<pb::SetBoardRequest>) -> Answer<pb::Done> {
        self.ask("board", request, |reply| reply.done).await
    }

    async fn list_accounts(&self, request: Request<pb::ListAccountsRequest>) -> Answer<pb::Accounts> {
        self.ask("accounts", request, |reply| reply.accounts).await
    }

    async fn list_invitations(&self, request: Request<pb::ListInvitationsRequest>) -> Answer<pb::Invitations> {
        self.ask("invitations", request, |reply| reply.invitations).await
    }

    async fn list_reports(&self, request: Request<pb::ListReportsRequest>) -> Answer<pb::Reports> {
        self.ask("reports", request, |reply| reply.reports).await
    }

    async fn get_audit_log(&self, request: Request<pb::GetAuditLogRequest>) -> Answer<pb::AuditLog> {
        self.ask("audit", request, |reply| reply.audit).await
    }

    async fn accept_invitation(&self, request: Request<pb::AcceptInvitationRequest>) -> Answer<pb::Done> {
        self.ask("accept", request, |reply| reply.done).await
    }

    async fn rename(&self, request: Request<pb::RenameRequest>) -> Answer<pb::Done> {
        self.ask("rename", request, |reply| reply.done).await
    }

    async fn set_meeting_url(&self, request: Request<pb::SetMeetingUrlRequest>) -> Answer<pb::Done> {
        self.ask("set_meeting_url", request, |reply| reply.done).await
    }

    async fn mark_unread(&self, request: Request<pb::MarkUnreadRequest>) -> Answer<pb::Done> {
        self.ask("mark_unread", request, |reply| reply.done).await
    }

    async fn pin_message(&self, request: Request<pb::PinMessageRequest>) -> Answer<pb::Done> {
        self.ask("pin_message", request, |reply| reply.done).await
    }

    async fn forward_message(&self, request: Request<pb::ForwardMessageRequest>) -> Answer<pb::Done> {
        self.ask("forward", request, |reply| reply.done).await
    }

    async fn hide_conversation(&self, request: Request<pb::HideConversationRequest>) -> Answer<pb::Done> {
        self.ask("hide", request, |reply| reply.done).await
    }

    async fn set_status(&self, request: Request<pb::SetStatusRequest>) -> Answer<pb::Done> {
        self.ask("set_status", request, |reply| reply.done).await
    }

    async fn set_picture(&self, request: Request<pb::SetPictureRequest>) -> Answer<pb::Done> {
        self.ask("set_picture", request, |reply| reply.done).await
    }

    async fn find_mentions(&self, request: Request<pb::FindMentionsRequest>) -> Answer<pb::Mentioned> {
        self.ask("mentions", request, |reply| reply.mentioned).await
    }

    async fn set_alarms(&self, request: Request<pb::SetAlarmsRequest>) -> Answer<pb::Done> {
        self.ask("set_alarms", request, |reply| reply.done).await
    }

    async fn raise_alarm(&self, request: Request<pb::RaiseAlarmRequest>) -> Answer<pb::Sent> {
        self.ask("alarm", request, |reply| reply.sent).await
    }

    async fn answer_alarm(&self, request: Request<pb::AnswerAlarmRequest>) -> Answer<pb::Done> {
        self.ask("answer", request, |reply| reply.done).await
    }

    async fn end_alarm(&self, request: Request<pb::EndAlarmRequest>) -> Answer<pb::Done> {
        self.ask("end_alarm", request, |reply| reply.done).await
    }

    async fn get_roll_call(&self, request: Request<pb::GetRollCallRequest>) -> Answer<pb::RollCall> {
        self.ask("roll_call", request, |reply| reply.roll_call).await
    }

    async fn erase_roll_call(&self, request: Request<pb::EraseRollCallRequest>) -> Answer<pb::Done> {
        self.ask("erase_roll_call", request, |reply| reply.done).await
    }

    async fn get_picture(&self, request: Request<pb::GetPictureRequest>) -> Answer<pb::Image> {
        self.ask("picture", request, |reply| reply.image).await
    }

    async fn set_quiet_hours(&self, request: Request<pb::SetQuietHoursRequest>) -> Answer<pb::Done> {
        self.ask("quiet_hours", request, |reply| reply.done).await
    }

    async fn get_push(&self, request: Request<pb::GetPushRequest>) -> Answer<pb::Push> {
        self.ask("push", request, |reply| reply.push).await
    }

    async fn set_push(&self, request: Request<pb::SetPushRequest>) -> Answer<pb::Push> {
        self.ask("set_push", request, |reply| reply.push).await
    }

    async fn get_health(&self, request: Request<pb::GetHealthRequest>) -> Answer<pb::Health> {
        self.ask("health", request, |reply| reply.health).await
    }

    // ---- changes, presence and streams ----

    async fn sync(&self, request: Request<pb::SyncRequest>) -> Answer<pb::Changes> {
        let &pb::SyncRequest { rooms, all, revisions, .. } = request.get_ref();
        self.ask_with(CallOptions { rooms, all, revisions, listens: false }, "sync", request, |reply| reply.changes)
            .await
    }

    type EventsStream = ReceiverStream<Result<pb::Event, Status>>;

    async fn events(&self, request: Request<pb::EventsRequest>) -> Answer<Self::EventsStream> {
        let (caller, request) = Caller::of(request)?;
        let who = self.calls.identify(&caller).await?;
        let options =
            CallOptions { rooms: request.rooms, all: request.all, revisions: request.revisions, listens: true };
        let (call, permit) = self.calls.listen(&caller, who, options)?;
        let calls = self.calls.clone();
        self.stream(permit, EVENTS_AHEAD, |to| events::stream_events(calls, caller, call, request, to))
    }

    type WriteStream = ReceiverStream<Result<pb::WriteReply, Status>>;

    async fn write(&self, request: Request<Streaming<pb::WriteRequest>>) -> Answer<Self::WriteStream> {
        let (caller, writes) = Caller::of(request)?;
        let who = self.calls.identify(&caller).await?;
        let (call, permit) = self.calls.take_writes(&caller, who)?;
        self.stream(permit, ANSWERS_AHEAD, |to| writes::stream_writes(call, writes, to))
    }
}
