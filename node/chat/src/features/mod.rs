//! The rules, one file per feature: an [`Op`](crate::op::Op) for each write, and a function for each cluster command.
//!
//! A rule accepts any arguments and returns an outcome or a refusal. An error means that storage itself failed.

pub mod accounts;
pub(crate) mod addresses;
pub mod admin;
mod alarm_lifecycle;
pub mod alarms;
pub mod annotations;
pub mod audit;
pub mod blocks;
pub mod conversations;
pub(crate) mod credentials;
pub mod date;
pub mod devices;
pub mod external;
pub mod files;
pub mod forward;
pub(crate) mod gaps;
pub mod guesses;
pub mod import;
pub(crate) mod join_codes;
pub mod messages;
pub(crate) mod name_erasure;
pub(crate) mod nodes;
pub mod notifications;
pub mod pins;
pub mod powers;
pub mod profiles;
pub mod push;
pub mod reauthentication;
pub mod receipts;
pub mod retention;
pub mod revisions;
pub mod rooms;
mod security_events;
pub(crate) mod sessions;
pub mod settings;
pub mod sign_in;
pub mod signup;
pub mod source_names;
pub(crate) mod threads;
mod void;
pub mod webhooks;

// Every op, under the name that has its log tag: that of its request, or one in `wire::replication::op`.
crate::op::ops! {
    password: accounts::SetPassword<'a>,
    rehash: accounts::Rehash<'a>,
    delete_account: accounts::DeleteAccount,
    bind_address: addresses::BindAddress,
    administer: admin::Administer,
    bot: admin::SetBot<'a>,
    invite: admin::Invite,
    report: admin::SubmitReport<'a>,
    reset: admin::ResetPassword<'a>,
    set_policy: admin::SetPolicy,
    set_up: admin::SetUp<'a>,
    block: blocks::SetBlocked,
    open: conversations::OpenConversation<'a>,
    add_device: devices::AddDevice<'a>,
    login: devices::LoginDevice<'a>,
    resume: devices::ResumeDevice,
    revoke: devices::RevokeDevice,
    upload: files::BeginFile,
    discard: files::DiscardFile,
    forget_files: files::ForgetFiles,
    import: import::Import<'a>,
    send: messages::SendMessage<'a>,
    delete: messages::DeleteMessages<'a>,
    notify: notifications::SetNotify,
    pin: pins::SetPinned,
    reauthenticate: reauthentication::Reauthenticate,
    mark: receipts::AdvanceReceipts,
    clear: receipts::ClearView,
    edit: revisions::EditMessage<'a>,
    react: revisions::React<'a>,
    create: rooms::CreateRoom<'a>,
    configure: rooms::ConfigureRoom<'a>,
    set_role: rooms::SetRole,
    login_legacy: sessions::LoginLegacy<'a>,
    nickname: settings::SetNickname<'a>,
    view_limit: settings::SetViewLimit,
    signup: signup::Signup<'a>,
    register: signup::Register<'a>,
    void: void::Void,
    webhook: webhooks::AddWebhook<'a>,
    post_webhook: webhooks::PostWebhook<'a>,
    accept: admin::AcceptInvitation,
    rename: admin::Rename<'a>,
    mark_unread: pins::MarkUnread,
    pin_message: annotations::PinMessage,
    forward: forward::Forward<'a>,
    hide: pins::Hide,
    set_status: profiles::SetStatus<'a>,
    set_picture: profiles::SetPicture,
    quiet_hours: notifications::SetQuietHours,
    set_push: push::SetPush,
    sign_in: sign_in::SignIn<'a>,
    login_link: sign_in::MakeLoginLink,
    reset_second_factor: sign_in::ResetSecondFactor,
    external: external::External<'a>,
    restore_access: admin::RestoreAccess,
    count_attempt: guesses::CountAttempt<'a>,
    accept_attempt: guesses::AcceptAttempt<'a>,
    follow_source: source_names::FollowSource<'a>,
    reserve_for_directory: source_names::ReserveForDirectory<'a>,
    claim_reservation: source_names::ClaimReservation<'a>,
    provider_sign_in: sign_in::ProviderSignIn<'a>,
    checkpoint_date: date::CheckpointDate,
    confirm_date: date::ConfirmDate,
    request_backup: admin::RequestBackup,
    download_backup: admin::DownloadBackup,
    record_replacement: admin::RecordReplacement<'a>,
    post_webhook_with_mentions: webhooks::PostWebhookWithMentions<'a>,
    mark_unread_from: pins::MarkUnreadFrom,
    board: admin::SetBoard<'a>,
    set_alarms: alarms::SetAlarms,
    alarm: alarms::RaiseAlarm<'a>,
    answer: alarms::AnswerAlarm,
    end_alarm: alarms::EndAlarm,
    set_calls: admin::SetCalls,
    set_meeting_url: admin::SetMeetingUrl<'a>,
    erase_roll_call: alarms::EraseRollCall,
    alarm_with_key: alarms::RaiseAlarmWithKey<'a>,
    post_webhook_alert: webhooks::PostWebhookAlert<'a>,
    note_unreachable: alarms::NoteUnreachable,
}

#[cfg(test)]
mod tests {
    use super::messages::Recipient;
    use super::*;

    #[test]
    fn debug_output_of_an_op_shows_no_field() {
        assert_eq!(format!("{:?}", SendMessage::plain(Recipient::Account(2), "private")), "SendMessage { .. }");
    }
}
