//! Jobs: reads, logins, and writes that depend on a read. Each runs as a task of its own, and its connection handles no
//! other request meanwhile.

use chat_state::features::accounts::password_digest;
use chat_state::features::receipts::ReceiptUpdate;
use chat_state::features::{AdvanceReceipts, DeleteAccount, LoginLegacy, OpenConversation};
use chat_state::op::EncodedOp;
use chat_state::resolve::canonical_id;
use chat_state::state::Lookup;
use node_base::limits::STALE_AFTER;
use node_consensus::raft::io::propose::ProposeError;
use node_consensus::raft::io::read::Freshness;
use node_storage::query::people::Search;
use wire::legacy::text;
use wire::limits::DEVICE_SEEN_MS;
use wire::replication::command::{AdminRefusal, Outcome, Refusal};
use wire::replication::op::Auth;

use super::answer::{Account, Answer, ErrorText, SUSPENDED, admin_refusal_text};
use super::budget::Form;
use super::history::{View, history};
use super::login::{Credential, LegacyLogin};
use super::pages::Deletion;
use super::positions::{Ambiguous, Page};
use crate::connection::bridge::Origin;
use crate::service::auth::bearer::new_device_id;
use crate::service::backend::{Backend, Cluster, Read, ReadError};

/// Request that runs as a task.
#[derive(Debug, Clone)]
pub(super) enum LegacyJob {
    Signup {
        username: String,
        nickname: String,
        password: String,
    },
    Login {
        username: String,
        password: String,
    },
    DeleteAccount,
    /// Deletion of another account than the own one, refused if that account exists. Otherwise the job succeeds without
    /// any change.
    DeleteOther {
        name: String,
    },
    Chats,
    Users(Search),
    ViewLimit,
    StartChat {
        other: String,
    },
    Messages {
        chat: String,
        /// Open page of this conversation, if there is one; filled in when the job begins.
        open: Option<Page>,
    },
    /// Deletion by index, in the list that `Messages` would return now.
    DeleteUnseen {
        chat: String,
        indices: Vec<usize>,
    },
    /// Write of a session that has no device yet. The job gets one first.
    WriteWithDevice(EncodedOp),
}

impl LegacyJob {
    /// Messages that the job asks to delete.
    pub(super) fn deletion(&self) -> Option<Deletion> {
        let LegacyJob::WriteWithDevice(op) = self else { return None };
        Deletion::of(op)
    }
}

/// Result of a job.
#[derive(Debug)]
pub(in crate::service) struct LegacyDone {
    /// Answer to the request.
    pub(super) answer: Answer,
    /// Change of the session.
    pub(super) update: LegacyUpdate,
    /// New login of the session, if the job has given it a device.
    pub(super) with_device: Option<LegacyLogin>,
}

/// Change that a job makes to its session.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum LegacyUpdate {
    Nothing,
    LoggedIn(LegacyLogin),
    /// The account was created, and is logged in unless another account is.
    SignedUp(LegacyLogin),
    LoggedOut,
    Shown {
        chat: String,
        page: Page,
    },
    /// The client is about to open a new page of this conversation.
    Opening {
        chat: String,
    },
}

/// Early end of a job.
enum Failure {
    /// The session has ended; the text explains why.
    Ended(&'static str),
    /// The job ends with this answer.
    Answered(Answer),
}

impl From<ReadError> for Failure {
    fn from(error: ReadError) -> Failure {
        match error {
            ReadError::Gone => Failure::Ended(text::ACCOUNT_GONE),
            ReadError::LoggedOut => Failure::Ended(text::LOGGED_OUT),
            ReadError::Suspended => Failure::Ended(SUSPENDED),
            // The quorum has returned since the session's last check for a device.
            ReadError::NoDevice => read_only(),
            ReadError::Query(error) => error.into(),
        }
    }
}

impl<E> From<E> for Failure
where
    Answer: From<E>,
{
    fn from(error: E) -> Failure {
        Failure::Answered(error.into())
    }
}

/// Creates a refusal that a retry will not change.
fn refused(why: impl Into<ErrorText>) -> Failure {
    Failure::Answered(Answer::Refused(why.into()))
}

/// Creates the refusal for something that was not found. After a `stale` read it may still exist, so `why` is not sent.
fn not_found(stale: bool, why: &'static str) -> Failure {
    if stale { unconfirmed() } else { refused(why) }
}

/// Creates the refusal for something that was not found without a quorum, and may still exist.
fn unconfirmed() -> Failure {
    Failure::Answered(Answer::NotNow(text::UNCONFIRMED.into()))
}

type Finished = Result<LegacyDone, Failure>;

impl<C: Cluster> Backend<C> {
    /// Runs a job to its end. All jobs except sign-up and login need `who`.
    pub(super) async fn run(self, job: LegacyJob, who: Option<LegacyLogin>, form: Form) -> LegacyDone {
        let mut with_device = None;
        let finished = match (job, who) {
            (LegacyJob::Signup { username, nickname, password }, _) => self.signup(username, nickname, password).await,
            (LegacyJob::Login { username, password }, _) => self.login(username, password).await,
            (_, None) => Err(refused(text::LOG_IN_FIRST)),
            (job, Some(who)) => match self.ensure_device(&who).await {
                Ok(found) => {
                    with_device = found;
                    self.run_as(with_device.as_ref().unwrap_or(&who), job, form).await
                }
                Err(failure) => Err(failure),
            },
        };
        let done = finished.unwrap_or_else(|failure| match failure {
            Failure::Ended(why) => {
                LegacyDone { update: LegacyUpdate::LoggedOut, ..answered(Answer::Refused(why.into())) }
            }
            Failure::Answered(answer) => answered(answer),
        });
        LegacyDone { with_device, ..done }
    }

    async fn run_as(&self, who: &LegacyLogin, job: LegacyJob, form: Form) -> Finished {
        match job {
            LegacyJob::Signup { .. } | LegacyJob::Login { .. } => Err(refused(text::REFUSED)),
            LegacyJob::DeleteAccount => self.delete_account(who).await,
            LegacyJob::DeleteOther { name } => self.delete_other(who, name).await,
            LegacyJob::Chats => {
                let user = who.id;
                let read = self.read(who.identity(), move |reader, _| reader.chats(user, form.chats_max()));
                Ok(answered(Answer::Chats(read.await?)))
            }
            LegacyJob::Users(search) => {
                let search = Search { count: search.count.min(form.names_max()), ..search };
                let Read { value: (people, _), stale } =
                    self.read(who.identity(), move |reader, _| reader.search(&search)).await?;
                let read = Read { value: people.into_iter().map(|person| person.username).collect(), stale };
                Ok(answered(Answer::Names(read)))
            }
            LegacyJob::ViewLimit => {
                let user = who.id;
                let read = self.read(who.identity(), move |reader, _| {
                    Ok(reader.user(user)?.map_or(wire::limits::VIEW_LIMIT_DEFAULT, |user| user.view_limit))
                });
                Ok(answered(Answer::ViewLimit(read.await?)))
            }
            LegacyJob::StartChat { other } => self.start_chat(who, other).await,
            LegacyJob::Messages { chat, open } => self.messages(who, form, chat, open).await,
            LegacyJob::DeleteUnseen { chat, indices } => self.refuse_unseen(who, form, chat, indices).await,
            LegacyJob::WriteWithDevice(op) => {
                refuse_unless_writable(who)?;
                Ok(written(&self.write_for(who.identity(), &op).await))
            }
        }
    }

    // ---- accounts and logins ----

    async fn signup(&self, username: String, nickname: String, password: String) -> Finished {
        if let Some(refusal) = self.signup_refusal(false).await? {
            return Err(refused(admin_refusal_text(&refusal)));
        }
        self.may_sign_up(false).map_err(|error| Answer::from(&error))?;
        let hash = self.passwords.hash(password).await?;
        let result = self.register(&username, &nickname, hash.as_deref(), None).await;
        let answer = Answer::of_write(&result);
        let Ok(Outcome::UserCreated { user }) = result else { return Ok(answered(answer)) };
        // A session that gets no device now gets one with its next request.
        let by = Credential::Unconfirmed(password_digest(&hash));
        let who = LegacyLogin { id: user, name: username.into(), by };
        let who = self.ensure_device(&who).await.ok().flatten().unwrap_or(who);
        Ok(LegacyDone { update: LegacyUpdate::SignedUp(who), ..answered(answer) })
    }

    async fn login(&self, username: String, password: String) -> Finished {
        let Read { value: account, stale } = self.check_login::<Failure>(&username, password, 0).await?;
        let account = account.ok_or_else(|| not_found(stale, text::CREDENTIALS_INVALID))?;
        if account.suspended {
            return Err(refused(SUSPENDED));
        }
        let user = account.id;
        if self.queries.run(move |reader| reader.factor_needed(user)).await?.is_some() {
            return Err(refused("This account needs two-factor authentication. Use a newer client."));
        }
        // The original client keeps the name as it was typed, and compares it with the sender of each message.
        if account.name != username {
            return Err(refused(text::ExactSpelling(&account.name).to_string()));
        }
        let by = Credential::Unconfirmed(password_digest(&account.password_hash));
        let mut who = LegacyLogin { id: account.id, name: account.name.into(), by };
        if !stale {
            let device = self.device_of(who.id, password_digest(&account.password_hash)).await;
            who.by = device.map_err(|failure| match failure {
                Failure::Ended(SUSPENDED) => refused(SUSPENDED),
                // The password was changed after the check.
                Failure::Ended(_) => refused(text::CREDENTIALS_INVALID),
                failure => failure,
            })?;
        }
        let nickname = account.nickname;
        let view_limit = account.view_limit;
        let answer = Answer::LoggedIn(Account { id: who.id, nickname, view_limit, stale });
        Ok(LegacyDone { update: LegacyUpdate::LoggedIn(who), ..answered(answer) })
    }

    /// Returns the login with a device, if it had none and a quorum answers.
    async fn ensure_device(&self, who: &LegacyLogin) -> Result<Option<LegacyLogin>, Failure> {
        let Credential::Unconfirmed(password) = who.by else { return Ok(None) };
        if self.cluster.barrier().await == Freshness::Stale {
            return Ok(None);
        }
        Ok(Some(LegacyLogin { by: self.device_of(who.id, password).await?, ..who.clone() }))
    }

    /// Returns the device that stands for the user's legacy clients at the network of this request. If the device was
    /// in use lately, nothing is written.
    async fn device_of(&self, user: u64, password: [u8; 32]) -> Result<Credential, Failure> {
        let name = device_name(self.origin);
        let wanted = name.clone();
        let now = self.cluster.now_ms();
        let known = self.queries.run(move |reader| {
            // All reads see one state. If the password has changed since its check, the device must not be used.
            let current = reader.password_hash(user)?.is_some_and(|hash| password_digest(&hash) == password);
            Ok(reader.legacy_device(user, &wanted)?.filter(|known| current && now < known.seen_ms + DEVICE_SEEN_MS))
        });
        if let Some(known) = known.await? {
            return Ok(Credential::Device(known.device));
        }
        let device = new_device_id(self.entropy).map_err(|error| {
            tracing::error!(%error, "the system's random number generator failed");
            Failure::Answered(Answer::NotNow(text::READ_FAILED.into()))
        })?;
        let login = EncodedOp::new(&LoginLegacy { device, name: &name });
        match self.write(Auth::Password { user, digest: password }, &login).await {
            Ok(Outcome::DeviceAdded { device }) => Ok(Credential::Device(device)),
            Ok(Outcome::Refused(Refusal::PasswordChanged)) => Err(Failure::Ended(text::LOGGED_OUT)),
            Ok(Outcome::Refused(Refusal::NoSuchUser)) => Err(Failure::Ended(text::ACCOUNT_GONE)),
            Ok(Outcome::Refused(Refusal::Admin(AdminRefusal::Suspended))) => Err(Failure::Ended(SUSPENDED)),
            result => Err(Failure::Answered(Answer::of_write(&result))),
        }
    }

    async fn delete_account(&self, who: &LegacyLogin) -> Finished {
        refuse_unless_writable(who)?;
        let result = self.write(who.auth(), &EncodedOp::new(&DeleteAccount)).await;
        let update = match &result {
            Ok(Outcome::Refused(Refusal::Admin(AdminRefusal::LastAdmin))) | Err(_) => LegacyUpdate::Nothing,
            // An account that was gone before counts as deleted, too.
            Ok(_) => LegacyUpdate::LoggedOut,
        };
        let answer = match &result {
            Ok(Outcome::Refused(Refusal::NoSuchUser)) => Answer::Done,
            result => Answer::of_write(result),
        };
        Ok(LegacyDone { update, ..answered(answer) })
    }

    async fn delete_other(&self, who: &LegacyLogin, name: String) -> Finished {
        let not_you = text::NotYou(&who.name).to_string();
        let read = self.read(who.identity(), move |reader, _| Ok(reader.account(&name)?.is_some())).await?;
        if read.value {
            return Err(refused(not_you));
        }
        if read.stale { Err(unconfirmed()) } else { Ok(answered(Answer::Done)) }
    }

    // ---- conversations and messages ----

    async fn start_chat(&self, who: &LegacyLogin, wanted: String) -> Finished {
        let user = who.id;
        let read = self
            .read(who.identity(), move |reader, _| {
                let Some((other, name)) = reader.found(&wanted)? else { return Ok((OtherUser::Nobody, wanted)) };
                let Some(id) = reader.direct(user, other)? else { return Ok((OtherUser::Person, name)) };
                let known = reader.conversation(id)?;
                Ok((known.map_or(OtherUser::Person, |known| OtherUser::Chat(known.legacy_id.clone())), name))
            })
            .await?;
        let (found, other) = read.value;
        let chat_id = match found {
            OtherUser::Chat(id) => id,
            // The reply is that of the original server. The client opens an empty page, and a message that it sends
            // there is refused.
            OtherUser::Nobody if !read.stale => canonical_id(&who.name, &other),
            OtherUser::Nobody | OtherUser::Person => {
                refuse_unless_writable(who)?;
                match self.write_for(who.identity(), &EncodedOp::new(&OpenConversation { other: &other })).await {
                    Ok(Outcome::Conversation { legacy_id, .. }) => legacy_id,
                    Ok(Outcome::Refused(Refusal::PeerGone { .. })) => canonical_id(&who.name, &other),
                    result => return Ok(written(&result)),
                }
            }
        };
        let update = LegacyUpdate::Opening { chat: chat_id.clone() };
        Ok(LegacyDone { update, ..answered(Answer::Chat(chat_id)) })
    }

    async fn messages(&self, who: &LegacyLogin, form: Form, chat: String, open: Option<Page>) -> Finished {
        let user = who.id;
        let name = who.name.clone();
        let wanted = chat.clone();
        let read = self
            .read(who.identity(), move |reader, stale| {
                history(reader, &View { user, name: &name, chat: &wanted, form, stale }, open)
            })
            .await?;
        let Read { value: shown, stale } = read;
        let shown = shown.ok_or_else(|| not_found(stale, text::NO_SUCH_CHAT))?;
        if let (Some(page), Some(upto)) = (&shown.page, shown.read_upto) {
            let update = ReceiptUpdate { conversation: page.conversation, delivered: upto, read: upto };
            let mark = EncodedOp::new(&AdvanceReceipts { updates: vec![update] });
            // The reply waits for the read receipt, so that the client's next request finds the unread count lowered.
            //
            // If the receipt cannot be stored, the messages are sent anyway, and count as unread once more.
            if let Ok(Err(error)) = tokio::time::timeout(STALE_AFTER, self.write(who.auth(), &mark)).await {
                tracing::debug!(%error, "could not store a read receipt");
            }
        }
        let update = shown.page.map_or(LegacyUpdate::Nothing, |page| LegacyUpdate::Shown { chat, page });
        Ok(LegacyDone { update, ..answered(Answer::Messages(Read { value: shown.rows, stale })) })
    }

    /// Answers a deletion from a client that has received no list from this node. Its positions refer to another node's
    /// list, and may mean other messages here.
    async fn refuse_unseen(&self, who: &LegacyLogin, form: Form, chat: String, indices: Vec<usize>) -> Finished {
        refuse_unless_writable(who)?;
        let user = who.id;
        let name = who.name.clone();
        let read = self
            .read(who.identity(), move |reader, stale| {
                history(reader, &View { user, name: &name, chat: &chat, form, stale }, None)
            })
            .await?;
        let shown = read.value.ok_or_else(|| not_found(read.stale, text::NO_SUCH_CHAT))?;
        let Some(page) = shown.page else {
            return if read.stale { Err(unconfirmed()) } else { Ok(answered(Answer::Done)) };
        };
        match page.at(&indices) {
            // Positions past the end mean no message in any list.
            Ok(numbers) if numbers.is_empty() => Ok(answered(Answer::Done)),
            Ok(_) | Err(Ambiguous) => Err(refused(text::PLACE_AMBIGUOUS)),
        }
    }
}

/// Returns the name of the device that stands for all of a user's legacy clients at one network.
pub(super) fn device_name(origin: Origin) -> String {
    format!("legacy client at {}", origin.network)
}

fn refuse_unless_writable(who: &LegacyLogin) -> Result<(), Failure> {
    if who.is_read_only() { Err(read_only()) } else { Ok(()) }
}

fn read_only() -> Failure {
    Failure::Answered(Answer::NotNow(text::READ_ONLY.into()))
}

/// Converts the outcome of a write that returns no data.
fn written(result: &Result<Outcome, ProposeError>) -> LegacyDone {
    let update = if ends_session(result) { LegacyUpdate::LoggedOut } else { LegacyUpdate::Nothing };
    LegacyDone { update, ..answered(Answer::of_write(result)) }
}

/// Whether a write was refused because the account or the device of its session is gone.
pub(super) fn ends_session(result: &Result<Outcome, ProposeError>) -> bool {
    matches!(result, Ok(Outcome::Refused(Refusal::NoSuchUser | Refusal::DeviceGone)))
}

/// Creates a result that does not change the session.
pub(super) fn answered(answer: Answer) -> LegacyDone {
    LegacyDone { answer, update: LegacyUpdate::Nothing, with_device: None }
}

/// Result of the lookup of another user, for a new conversation.
enum OtherUser {
    Nobody,
    Person,
    Chat(String),
}
