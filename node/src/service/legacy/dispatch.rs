//! Request dispatch for the legacy dialect: who may request each action, and how the service handles it.
//!
//! | action                   | permitted for | answered by                              |
//! |--------------------------|---------------|------------------------------------------|
//! | `signup`                 | everybody     | job: read, hash, write                   |
//! | `login`                  | everybody     | job: read, hash                          |
//! | `delete_user`            | own name      | job: write                               |
//! | `get_chats`              | own name      | job: read                                |
//! | `get_all_users`          | any login     | job: read                                |
//! | `get_users_to_display`   | any login     | job: read                                |
//! | `get_user_message_limit` | own name      | job: read                                |
//! | `start_chat`             | own name      | job: read, maybe write                   |
//! | `get_messages`           | own name      | job: read, maybe write                   |
//! | `send_chat_message`      | own name      | write                                    |
//! | `update_view_limit`      | own name      | write                                    |
//! | `save_settings`          | own name      | write                                    |
//! | `delete_messages`        | own name      | write; without a page job: read, write   |
//! | `delete_chats`           | any login     | refusal                                  |
//!
//! *Own name*: the name in the request must be that of the account that is logged in on the connection. *Any login*:
//! some account must be logged in.
//!
//! The original system let any connection act for any account. Requests with an empty name, or with that of an unknown
//! account, still receive the same answers, which have no effect.
//!
//! `delete_chats` is refused, because the original system never implemented it and closed the connection. A
//! conversation belongs to both sides, so one side cannot delete it. Deleting only the own messages instead would
//! surprise people, and nobody could undo it.

use chat_state::features::messages::Recipient;
use chat_state::features::{DeleteMessages, SendMessage, SetViewLimit};
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;
use node_storage::query::people::Search;
use wire::legacy::field::{Field, Scalar};
use wire::legacy::{Request, text};
use wire::limits::{NAME_CHARS_MAX, PASSWORD_BYTES_MAX, SEARCH_PATTERN_BYTES_MAX, VIEW_LIMIT_DEFAULT, VIEW_LIMIT_MAX};
use wire::names::{self, Pattern};
use wire::text::TextError;

use super::answer::{Answer, ErrorText, Read};
use super::job::LegacyJob;
use super::login::LegacyLogin;
use super::pages::Pages;
use super::positions::Ambiguous;
use crate::service::auth::passwords::is_digest;

/// Longest text id of a conversation in bytes: two names of four bytes a character, `_`, and a suffix of `~` and a
/// number.
const CHAT_ID_BYTES_MAX: usize = 2 * NAME_CHARS_MAX * 4 + 1 + 21;

/// Names on a page when the request gives no number.
const USERS_PER_PAGE_DEFAULT: i64 = 10;

/// Action that answers a request.
#[derive(Debug)]
pub(super) enum LegacyPlan {
    /// Answer at once, without a read or write.
    Answer(Answer),
    /// Propose a write whose outcome is the whole answer.
    Write(EncodedOp),
    /// Run a job as a task of its own.
    Job(LegacyJob),
}

/// Plans a request.
///
/// # Errors
/// The text of a refusal, for the user.
pub(super) fn plan(who: Option<&LegacyLogin>, pages: &Pages, request: &Request<'_>) -> Result<LegacyPlan, ErrorText> {
    if matches!(request, Request::Unknown) {
        return Err(text::INVALID_ACTION.into());
    }
    if let Some(key) = request.wrong_key() {
        return Err(text::WrongKey(key).to_string().into());
    }
    let who = match (request, who) {
        (Request::Signup { username, nickname, password }, _) => {
            return signup(username.text(), nickname.text(), password.text());
        }
        (Request::Login { username, password }, _) => return login(username.text(), password.text()),
        (_, None) => return Err(text::LOG_IN_FIRST.into()),
        (_, Some(who)) => who,
    };
    match request {
        Request::Signup { .. } | Request::Login { .. } | Request::Unknown => Err(text::INVALID_ACTION.into()),
        Request::DeleteUser { username } => Ok(match username.text() {
            "" => LegacyPlan::Answer(Answer::Done),
            name if *name == *who.name => LegacyPlan::Job(LegacyJob::DeleteAccount),
            name => LegacyPlan::Job(LegacyJob::DeleteOther { name: name.to_owned() }),
        }),
        Request::GetChats { user_id } => match user_id.text() {
            "" => Ok(LegacyPlan::Answer(Answer::Chats(current(Vec::new())))),
            name => oneself(who, name).map(|_| LegacyPlan::Job(LegacyJob::Chats)),
        },
        Request::GetAllUsers { exclude_username } => Ok(LegacyPlan::Job(LegacyJob::Users(Search {
            exclude: exclude_username.text().to_owned(),
            ..Search::new(Pattern::parse(""), 0, usize::MAX)
        }))),
        Request::UpdateViewLimit { username, new_limit: limit }
        | Request::SaveSettings { username, message_limit: limit } => {
            oneself(who, username.text())?;
            Ok(LegacyPlan::Write(EncodedOp::new(&SetViewLimit { limit: view_limit(limit)? })))
        }
        Request::GetUserMessageLimit { username } => match username.text() {
            "" => Ok(LegacyPlan::Answer(Answer::ViewLimit(current(VIEW_LIMIT_DEFAULT)))),
            name => oneself(who, name).map(|_| LegacyPlan::Job(LegacyJob::ViewLimit)),
        },
        Request::StartChat { current_user, other_user } => {
            oneself(who, current_user.text())?;
            start_chat(other_user.text())
        }
        Request::GetUsersToDisplay { current_user, search_pattern, page, current_page, users_per_page } => {
            let Field::Given(current_user) = current_user else {
                return Ok(LegacyPlan::Answer(Answer::Names(current(Vec::new()))));
            };
            if !current_user.is_empty() {
                oneself(who, current_user)?;
            }
            let per_page = users_per_page.given().copied().unwrap_or(USERS_PER_PAGE_DEFAULT);
            // The original server counts pages from 1, under a key that its own client does not send. The original
            // client counts from 0.
            let page = match (current_page.given(), page.given()) {
                (Some(&from_one), _) => from_one.saturating_sub(1),
                (None, Some(&from_zero)) => from_zero,
                (None, None) => 0,
            };
            users_page(search_pattern.text(), current_user, page, per_page)
        }
        Request::GetMessages { chat_id, current_user } => {
            let (Field::Given(chat), Field::Given(name)) = (chat_id, current_user) else {
                return Ok(LegacyPlan::Answer(Answer::InvalidPayload));
            };
            oneself(who, name)?;
            Ok(LegacyPlan::Job(LegacyJob::Messages { chat: chat_id_of(chat.id)?.to_owned(), open: None }))
        }
        Request::SendChatMessage { chat_id, sender, content } => {
            let chat = chat_id.text();
            let sender = sender.text();
            let content = content.text();
            if chat.is_empty() || sender.is_empty() || content.is_empty() {
                return Err(text::MISSING_FIELDS.into());
            }
            oneself(who, sender)?;
            let mut spare = String::new();
            let text = wire::text::accept(content, &mut spare).map_err(|error| match error {
                TextError::Blank => ErrorText::from(text::MISSING_FIELDS),
                TextError::TooLong => text::MESSAGE_TOO_LONG.into(),
                TextError::Control(found) => format!("{} It is {found}.", text::MESSAGE_CONTROL).into(),
            })?;
            let to = Recipient::Chat(Chat::Legacy(chat_id_of(chat)?));
            Ok(LegacyPlan::Write(EncodedOp::new(&SendMessage::plain(to, text))))
        }
        Request::DeleteMessages { chat_id, message_indices, current_user } => {
            let chat = chat_id.text();
            let Field::Given(indices) = message_indices else { return Err(text::MISSING_FIELDS.into()) };
            if chat.is_empty() {
                return Err(text::MISSING_FIELDS.into());
            }
            oneself(who, current_user.text())?;
            delete_messages(pages, chat, indices)
        }
        Request::DeleteChats { .. } => Err(text::DELETE_CHATS.into()),
    }
}

/// Checks that `name` is the account that is logged in as `who`.
///
/// # Errors
/// The text of a refusal, for the user.
fn oneself<'w>(who: &'w LegacyLogin, name: &str) -> Result<&'w LegacyLogin, ErrorText> {
    match name {
        "" => Err(text::MISSING_FIELDS.into()),
        name if *name == *who.name => Ok(who),
        _ => Err(text::NotYou(&who.name).to_string().into()),
    }
}

fn signup(name: &str, nickname: &str, password: &str) -> Result<LegacyPlan, ErrorText> {
    if name.is_empty() || nickname.is_empty() || password.is_empty() {
        return Err(text::ALL_FIELDS_REQUIRED.into());
    }
    for (which, checked) in [("user name", names::check(name)), ("nickname", names::check_nickname(nickname))] {
        checked.map_err(|reason| text::NameRefused { which, reason }.to_string())?;
    }
    if password.len() > PASSWORD_BYTES_MAX {
        return Err(text::PASSWORD_TOO_LONG.into());
    }
    // Legacy clients send a digest. An account that was created with a password in clear could not log in from them.
    if !is_digest(password) {
        return Err(text::PASSWORD_NOT_HASHED.into());
    }
    Ok(LegacyPlan::Job(LegacyJob::Signup {
        username: name.to_owned(),
        nickname: nickname.to_owned(),
        password: password.to_owned(),
    }))
}

fn login(name: &str, password: &str) -> Result<LegacyPlan, ErrorText> {
    if name.is_empty() || password.is_empty() {
        return Err(text::CREDENTIALS_REQUIRED.into());
    }
    if password.len() > PASSWORD_BYTES_MAX {
        return Err(text::PASSWORD_TOO_LONG.into());
    }
    Ok(LegacyPlan::Job(LegacyJob::Login { username: name.to_owned(), password: password.to_owned() }))
}

fn start_chat(other: &str) -> Result<LegacyPlan, ErrorText> {
    if other.is_empty() {
        return Err(text::MISSING_FIELDS.into());
    }
    // The job looks the name up later. Its length is checked now, because the id in the reply contains the name and
    // must fit.
    if other.chars().count() > NAME_CHARS_MAX {
        let reason = names::NameError::TooLong;
        return Err(text::NameRefused { which: "user name", reason }.to_string().into());
    }
    Ok(LegacyPlan::Job(LegacyJob::StartChat { other: other.to_owned() }))
}

fn users_page(pattern: &str, exclude: &str, page: i64, per_page: i64) -> Result<LegacyPlan, ErrorText> {
    if pattern.len() > SEARCH_PATTERN_BYTES_MAX {
        return Err(text::PATTERN_TOO_LONG.into());
    }
    // A negative length means that all names are on one page.
    let (skip, count) = match usize::try_from(per_page) {
        Ok(count) => (u64::try_from(page).unwrap_or_default().saturating_mul(count as u64), count),
        Err(_) => (0, usize::MAX),
    };
    let search = Search::new(Pattern::parse(pattern), skip, count);
    Ok(LegacyPlan::Job(LegacyJob::Users(Search { exclude: exclude.to_owned(), ..search })))
}

fn delete_messages(pages: &Pages, chat: &str, indices: &[i64]) -> Result<LegacyPlan, ErrorText> {
    let indices: Vec<usize> = indices
        .iter()
        .map(|&index| usize::try_from(index).map_err(|_| text::INDEX_NEGATIVE))
        .collect::<Result<_, _>>()?;
    if indices.is_empty() {
        return Ok(LegacyPlan::Answer(Answer::Done));
    }
    Ok(match pages.page(chat) {
        Some(page) => LegacyPlan::Write(EncodedOp::new(&DeleteMessages {
            chat: Chat::Id(page.conversation),
            numbers: page.at(&indices).map_err(|Ambiguous| text::PLACE_AMBIGUOUS)?,
        })),
        None => LegacyPlan::Job(LegacyJob::DeleteUnseen { chat: chat_id_of(chat)?.to_owned(), indices }),
    })
}

/// Refuses a text id that is longer than any id can be.
fn chat_id_of(text: &str) -> Result<&str, ErrorText> {
    if text.len() <= CHAT_ID_BYTES_MAX { Ok(text) } else { Err(text::NO_SUCH_CHAT.into()) }
}

fn view_limit(limit: &Field<Scalar<'_>>) -> Result<u32, ErrorText> {
    limit
        .given()
        .and_then(Scalar::whole)
        .and_then(|limit| u32::try_from(limit).ok())
        .filter(|limit| (1..=VIEW_LIMIT_MAX).contains(limit))
        .ok_or(text::LIMIT_OUT_OF_RANGE.into())
}

/// Marks a value as current, because it needed no read.
fn current<T>(value: T) -> Read<T> {
    Read { value, stale: false }
}
