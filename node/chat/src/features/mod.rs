//! The rules, one file per feature: an [`Op`](crate::op::Op) for each write, and a function for each cluster command.
//!
//! A rule accepts any arguments and returns an outcome or a refusal. An error means that storage itself failed.

pub mod accounts;
pub(crate) mod addresses;
pub mod conversations;
pub mod devices;
pub(crate) mod gaps;
pub(crate) mod join_codes;
pub mod messages;
pub(crate) mod nodes;
pub mod pins;
pub mod receipts;
pub mod rooms;
pub(crate) mod sessions;
pub mod settings;
pub(crate) mod void;

// Every op, under the name that has its log tag: that of its request, or one in `wire::replication::op`.
crate::op::ops! {
    signup: accounts::Signup<'a>,
    password: accounts::SetPassword<'a>,
    delete_account: accounts::DeleteAccount,
    bind_address: addresses::BindAddress,
    open: conversations::OpenConversation<'a>,
    add_device: devices::AddDevice<'a>,
    login: devices::LoginDevice<'a>,
    resume: devices::ResumeDevice,
    revoke: devices::RevokeDevice,
    send: messages::SendMessage<'a>,
    delete: messages::DeleteMessages<'a>,
    pin: pins::SetPinned,
    mark: receipts::AdvanceReceipts,
    clear: receipts::ClearView,
    create: rooms::CreateRoom<'a>,
    configure: rooms::ConfigureRoom<'a>,
    set_role: rooms::SetRole,
    login_legacy: sessions::LoginLegacy<'a>,
    nickname: settings::SetNickname<'a>,
    view_limit: settings::SetViewLimit,
    void: void::Void,
}
