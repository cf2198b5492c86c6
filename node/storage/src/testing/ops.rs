//! Short constructors for the ops of tests. Except for those of rooms and revisions they check nothing, so that the
//! rules see invalid values too.

use chat_state::credential::StoredCredential;
use chat_state::features::messages::Recipient;
use chat_state::features::receipts::ReceiptUpdate;
use chat_state::features::*;
use chat_state::op::{EncodedOp, Prepare as _};
use chat_state::resolve::Chat;
use wire::names::{Keys, search_key};
use wire::v2::request;
use wire::v2::room::{Role, Room};

pub fn signup(name: &str) -> EncodedOp {
    Signup::with_keys(name, name, super::PASSWORD_HASH)
}

pub fn set_password(password_hash: &str) -> EncodedOp {
    EncodedOp::new(&SetPassword { password_hash: StoredCredential::parse(password_hash) })
}

pub fn delete_account() -> EncodedOp {
    EncodedOp::new(&DeleteAccount)
}

pub fn nickname(nickname: &str) -> EncodedOp {
    EncodedOp::new(&SetNickname { nickname, search: &search_key(nickname) })
}

pub fn view_limit(limit: u32) -> EncodedOp {
    EncodedOp::new(&SetViewLimit { limit })
}

pub fn open(other: &str) -> EncodedOp {
    EncodedOp::new(&OpenConversation { other })
}

pub fn send(chat: Chat<'_>, text: &str) -> EncodedOp {
    EncodedOp::new(&SendMessage::plain(Recipient::Chat(chat), text))
}

pub fn send_to(name: &str, text: &str) -> EncodedOp {
    let Keys { fold, skeleton, .. } = &Keys::of(name);
    EncodedOp::new(&SendMessage::plain(Recipient::Name { name, fold, skeleton }, text))
}

pub fn send_to_account(account: u64, text: &str) -> EncodedOp {
    EncodedOp::new(&SendMessage::plain(Recipient::Account(account), text))
}

pub fn post(conversation: u64, text: &str, reply_to: u64, mentions: &[u64]) -> EncodedOp {
    request::Send { conversation, text, reply_to, mentions: mentions.to_vec(), ..Default::default() }.prepare().unwrap()
}

pub fn edit(conversation: u64, number: u64, text: &str, mentions: &[u64]) -> EncodedOp {
    request::Edit { conversation, number, text, mentions: mentions.to_vec(), seq: 0 }.prepare().unwrap()
}

pub fn react(conversation: u64, number: u64, emoji: &str, on: bool) -> EncodedOp {
    request::React { conversation, number, emoji, on, seq: 0 }.prepare().unwrap()
}

pub fn delete(chat: Chat<'_>, numbers: Vec<u64>) -> EncodedOp {
    EncodedOp::new(&DeleteMessages { chat, numbers })
}

pub fn mark(conversation: u64, delivered: u64, read: u64) -> EncodedOp {
    EncodedOp::new(&AdvanceReceipts { updates: vec![ReceiptUpdate { conversation, delivered, read }] })
}

pub fn clear(conversation: u64, upto: u64) -> EncodedOp {
    EncodedOp::new(&ClearView { conversation, upto })
}

pub fn create(room: Room<'_>, users: &[u64]) -> EncodedOp {
    request::Create { room, users: users.to_vec(), seq: 0 }.prepare().unwrap()
}

pub fn configure(conversation: u64, room: Room<'_>) -> EncodedOp {
    request::Configure { conversation, room, seq: 0 }.prepare().unwrap()
}

/// Without `users` it sets the writer's own role.
pub fn set_role(conversation: u64, users: &[u64], role: Role) -> EncodedOp {
    let users = users.to_vec();
    let role = role.number();
    request::SetRole { conversation, users, role, demote: false, seq: 0 }.prepare().unwrap()
}

pub fn demote(conversation: u64, users: &[u64]) -> EncodedOp {
    let users = users.to_vec();
    let role = Role::Member.number();
    request::SetRole { conversation, users, role, demote: true, seq: 0 }.prepare().unwrap()
}

pub fn add_device(device: u64, name: &str, token_hash: Option<[u8; 32]>) -> EncodedOp {
    EncodedOp::new(&AddDevice { device, name, token_hash })
}

pub fn login_device(device: u64, name: &str, token_hash: Option<[u8; 32]>) -> EncodedOp {
    EncodedOp::new(&LoginDevice { device, name, token_hash })
}

pub fn login_legacy(device: u64, name: &str) -> EncodedOp {
    EncodedOp::new(&LoginLegacy { device, name })
}

/// Each hash repeats the byte that is given for it.
pub fn resume(device: u64, old: u8, new: u8, incarnation: Option<u8>, family: u8) -> EncodedOp {
    let old_hash = [old; 32];
    let new_hash = [new; 32];
    let family_hash = [family; 32];
    let incarnation_hash = incarnation.map(|byte| [byte; 32]);
    EncodedOp::new(&ResumeDevice { device, old_hash, new_hash, incarnation_hash, family_hash, checked_rank: u64::MAX })
}

pub fn revoke(device: u64) -> EncodedOp {
    EncodedOp::new(&RevokeDevice { device })
}

pub fn bind(address: [u8; 16], for_ms: u64) -> EncodedOp {
    EncodedOp::new(&BindAddress { address, for_ms })
}

pub fn void() -> EncodedOp {
    EncodedOp::new(&Void)
}
