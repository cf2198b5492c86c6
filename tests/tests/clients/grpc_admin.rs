//! Administration over gRPC: every call, and the status of its refusals.

use data_encoding::HEXLOWER;
use harness::cluster::Cluster;
use harness::grpc::{channel, run};
use harness::legacy_client::password;
use proto::v2 as pb;
use proto::v2::AdminAct;
use proto::v2::chat_client::ChatClient;
use proto::v2::write_reply::Outcome;
use proto::v2::write_request::Write;
use sha2::{Digest, Sha256};
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::grpc_user::{User, call, refusal};

const INVITATION: &str = "mfrggzdfmztwq2lknnwg23tpoa";
const RESET_LINK: &str = "obyxe43uov3ho6dzpiydcmrtgq";
const BOT_TOKEN: &str = "gu3doobzifbegrcfizduqskkjm";

fn sha256(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text))
}

impl User {
    async fn administer(&mut self, act: AdminAct, user: u64, report: u64) -> Result<pb::Done, Status> {
        call!(self, administer, pb::AdministerRequest { act: act.into(), user, report, seq: self.seq(), time_ms: 0 })
    }

    /// Creates a link with one use: a reset link for `user`, or for 0 an invitation.
    async fn invite(&mut self, code: &str, user: u64) {
        let (digest, seq) = (sha256(code), self.seq());
        let invite = pb::InviteRequest { digest, uses: 1, valid_ms: 3_600_000, user, seq, ..Default::default() };
        call!(self, invite, invite).unwrap();
    }
}

async fn log_in(calls: &ChatClient<Channel>, username: &str, password: String) -> Result<pb::Session, Status> {
    let request = pb::LogInRequest { username: username.into(), password, ..Default::default() };
    Ok(calls.clone().log_in(request).await?.into_inner())
}

/// Limits sign-up to invitations, and returns the user who has used one.
async fn invite_bob(ann: &mut User, mut anonymous: ChatClient<Channel>) -> User {
    let (key, value) = (pb::Setting::Signup.into(), pb::SignupMode::Invitation as u64);
    call!(ann, set_policy, pb::SetPolicyRequest { key, value, conversation: 0, seq: ann.seq() }).unwrap();
    assert_eq!(
        call!(ann, get_policy, pb::GetPolicyRequest::default()).unwrap().signup,
        pb::SignupMode::Invitation as i32
    );
    let sign_up = pb::SignUpRequest { username: "bob".into(), password: password("bob"), ..Default::default() };
    assert_eq!(refusal(anonymous.sign_up(sign_up.clone()).await), (Code::PermissionDenied, 206));

    ann.invite(INVITATION, 0).await;
    let listed = call!(ann, list_invitations, pb::ListInvitationsRequest::default()).unwrap().invitations;
    assert_eq!(Vec::from_iter(listed.into_iter().map(|one| (one.digest, one.uses))), [(sha256(INVITATION), 1)]);
    let look_up = pb::GetInvitationRequest { invitation: INVITATION.into() };
    let found = anonymous.get_invitation(look_up.clone()).await.unwrap().into_inner().invitations.remove(0);
    assert_eq!((found.by.unwrap().user, found.person.is_some(), found.uses), (ann.id, false, 0));
    let session = anonymous.sign_up(pb::SignUpRequest { invitation: INVITATION.into(), ..sign_up }).await.unwrap();
    assert_eq!(refusal(anonymous.get_invitation(look_up).await), (Code::NotFound, 225));
    User::new(anonymous, session.into_inner())
}

/// Creates a bot whose message bob reports, and which bob then blocks.
async fn report_a_bot(ann: &mut User, bob: &mut User) {
    let (username, digest) = ("freezer".into(), sha256(&sha256(BOT_TOKEN)));
    call!(ann, set_bot, pb::SetBotRequest { username, digest, seq: ann.seq(), ..Default::default() }).unwrap();
    let mut bot = User::new(ann.calls.clone(), log_in(&ann.calls, "freezer", sha256(BOT_TOKEN)).await.unwrap());
    let send = pb::SendRequest { user: bob.id, text: "beep".into(), seq: bot.seq(), ..Default::default() };
    let pb::Sent { conversation, number, .. } = call!(bot, send, send).unwrap();

    call!(
        bob,
        report,
        pb::ReportRequest { conversation, number, reason: "noise".into(), seq: bob.seq(), ..Default::default() }
    )
    .unwrap();
    let report = call!(ann, list_reports, pb::ListReportsRequest::default()).unwrap().reports.remove(0);
    assert_eq!((&*report.text, &*report.reason, report.person.unwrap().bot), ("beep", "noise", true));
    ann.administer(AdminAct::DismissReport, 0, report.id).await.unwrap();
    assert_eq!(refusal(ann.administer(AdminAct::DismissReport, 0, report.id).await), (Code::NotFound, 224));

    call!(bob, block, pb::BlockRequest { user: bot.id, on: true, seq: bob.seq() }).unwrap();
    assert_eq!(refusal(bot.post(conversation, "beep").await), (Code::PermissionDenied, 221));
}

#[test]
fn administrator_manages_accounts_over_grpc() {
    let cluster = Cluster::start(1);
    let node = &cluster.nodes[0];
    run(async {
        let mut ann = User::sign_up(node.address(), "ann").await;
        assert_eq!(refusal(call!(ann, get_health, pb::GetHealthRequest::default())), (Code::PermissionDenied, 221));
        assert!(node.cli(&["account", "promote", "ann"]).status.success());
        let mut anonymous = ChatClient::new(channel(node.address()).await);
        assert!(log_in(&anonymous, "ann", password("ann")).await.unwrap().admin);
        let health = call!(ann, get_health, pb::GetHealthRequest::default()).unwrap().nodes;
        assert_eq!(Vec::from_iter(health.iter().map(|one| (one.leader, one.voter, one.online))), [(true, true, true)]);
        assert_eq!(refusal(ann.administer(AdminAct::Demote, ann.id, 0).await), (Code::FailedPrecondition, 227));

        let mut bob = invite_bob(&mut ann, anonymous.clone()).await;
        report_a_bot(&mut ann, &mut bob).await;

        ann.invite(RESET_LINK, bob.id).await;
        let (invitation, new_password) = (RESET_LINK.into(), password("new"));
        let reset = pb::ResetPasswordRequest { invitation, new_password, ..Default::default() };
        let session = anonymous.reset_password(reset).await.unwrap().into_inner();
        assert!(session.reset_ms > 0);
        assert_eq!(refusal(call!(bob, get_account, pb::GetAccountRequest {})).0, Code::Unauthenticated);
        let mut bob = User::new(anonymous.clone(), session);
        assert_eq!(call!(bob, get_account, pb::GetAccountRequest {}).unwrap().username, "bob");

        // A stream of writes takes administrative ones too.
        let suspend = pb::AdministerRequest {
            act: AdminAct::Suspend.into(),
            user: bob.id,
            report: 0,
            seq: ann.seq(),
            time_ms: 0,
        };
        let writes = tokio_stream::iter([pb::WriteRequest { write: Some(Write::Administer(suspend)) }]);
        let suspended = call!(ann, write, writes).unwrap().message().await.unwrap().unwrap();
        assert!(matches!(suspended.outcome, Some(Outcome::Done(_))));
        assert_eq!(refusal(log_in(&anonymous, "bob", password("new")).await), (Code::PermissionDenied, 226));

        let accounts = call!(ann, list_accounts, pb::ListAccountsRequest::default()).unwrap().accounts;
        let flags = Vec::from_iter(accounts.iter().map(|account| (account.admin, account.suspended)));
        assert_eq!(flags, [(true, false), (false, true), (false, false)], "ann, bob and the bot");
        let audit = call!(ann, get_audit_log, pb::GetAuditLogRequest { before: 0, limit: 2 }).unwrap();
        let acts = Vec::from_iter(audit.audit.iter().map(|row| row.act));
        assert_eq!((acts, audit.more), (vec![AdminAct::Suspend as i32, AdminAct::UseResetLink as i32], true));
    });
    cluster.finish();
}
