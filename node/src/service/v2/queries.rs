//! Read-only requests: the room directory, members, names of senders, mentions, revisions and message search.

use node_storage::query::QueryError;
use node_storage::query::rooms::{MemberFilter, NotListed};
use node_storage::search::{DetailFilter, MessageSearch};
use wire::limits::{
    CONVERSATIONS_PER_REPLY_MAX, MESSAGE_TEXT_BYTES_MAX, MESSAGES_PER_REPLY_MAX, PEOPLE_PER_REPLY_MAX, SEARCH_HITS_MAX,
    SEARCH_PATTERN_BYTES_MAX,
};
use wire::names::Pattern;
use wire::replication::command::RoomRefusal;
use wire::search::Query;
use wire::session::server::Identity;
use wire::v2::room::Role;
use wire::v2::{Code, Reply, reply, request};

use super::rejection::Rejection;
use super::render;
use super::requester::{Done, Requester};
use crate::service::backend::{Backend, Cluster, Read};

/// A query, with its arguments checked.
#[derive(Debug)]
pub(super) enum QueryJob {
    Directory { pattern: Pattern, skip: u64, limit: u64 },
    Members { room: u64, filter: MemberFilter },
    Mentions(Draft),
    People(Vec<u64>),
    Picture(u64),
    Revisions(request::Revisions),
    Search(MessageSearch),
}

/// A message that has not been sent yet.
pub(super) struct Draft {
    conversation: u64,
    text: String,
}

/// Leaves out the text.
impl std::fmt::Debug for Draft {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Draft").field("conversation", &self.conversation).finish_non_exhaustive()
    }
}

/// Number of items to return when a client requests `asked`, where 0 means `max`.
pub(super) fn at_most(asked: u64, max: usize) -> usize {
    match usize::try_from(asked) {
        Ok(0) | Err(_) => max,
        Ok(asked) => asked.min(max),
    }
}

/// Parses the search pattern of a request.
pub(super) fn pattern(text: &str) -> Result<Pattern, Rejection> {
    bounded(text).map(Pattern::parse)
}

fn bounded(pattern: &str) -> Result<&str, Rejection> {
    if pattern.len() > SEARCH_PATTERN_BYTES_MAX {
        return Err(Rejection::new(Code::Malformed, "this pattern is too long"));
    }
    Ok(pattern)
}

impl QueryJob {
    pub(super) fn search(request: &request::Search<'_>) -> Result<QueryJob, Rejection> {
        let given = |value: u64| (value != 0).then_some(value);
        Ok(QueryJob::Search(MessageSearch {
            query: Query::parse(bounded(request.pattern)?),
            conversation: given(request.conversation),
            sender: given(request.sender),
            times_ms: request.since_ms..given(request.until_ms).unwrap_or(u64::MAX),
            before: given(request.before).unwrap_or(u64::MAX),
            count: at_most(request.limit, SEARCH_HITS_MAX),
            details: DetailFilter {
                pinned: request.pinned,
                has_file: request.has_file,
                mentioned: request.mentioned,
                reply_to: given(request.reply_to),
                thread: given(request.thread),
            },
            unjoined: request.unjoined,
        }))
    }

    pub(super) fn mentions(request: &request::Mentions<'_>) -> Result<QueryJob, Rejection> {
        if request.text.len() > MESSAGE_TEXT_BYTES_MAX {
            return Err(Rejection::new(Code::Malformed, "this text is too long for a message"));
        }
        Ok(QueryJob::Mentions(Draft { conversation: request.conversation, text: request.text.to_owned() }))
    }

    pub(super) fn members(request: &request::Members<'_>) -> Result<QueryJob, Rejection> {
        let &request::Members { conversation: room, after, limit, role, read, number, emoji, .. } = request;
        let role = match Role::from_number(role) {
            Some(role) if role != Role::Out => Some(role),
            None if role == 0 => None,
            _ => return Err(Rejection::new(Code::Malformed, "role is 1, 3, 4 or 5, or left out")),
        };
        let read = (read != 0).then_some(read);
        let count = at_most(limit, PEOPLE_PER_REPLY_MAX);
        let reaction = if number == 0 { None } else { Some((number, bounded(emoji)?.to_owned())) };
        Ok(QueryJob::Members {
            room,
            filter: MemberFilter { pattern: pattern(request.pattern)?, role, read, reaction, after, count },
        })
    }
}

pub(super) async fn run<C: Cluster>(
    backend: &Backend<C>,
    job: QueryJob,
    requester: Requester,
) -> Result<Done, Rejection> {
    let Identity { user, device, .. } = requester.who;
    let now_ms = backend.cluster.now_ms();
    let read = backend.read(requester.who, move |reader, stale| {
        Ok(match job {
            QueryJob::Directory { pattern, skip, limit } => {
                let (rooms, more) =
                    reader.directory(user, &pattern, skip, at_most(limit, CONVERSATIONS_PER_REPLY_MAX))?;
                Ok(requester.reply(Reply::Conversations(render::directory(&rooms, more, stale))))
            }
            QueryJob::Members { room, filter } => {
                let page = reader.room_members(user, room, &filter)?;
                page.map(|page| requester.reply(Reply::Members(render::members(&page, stale))))
            }
            QueryJob::Mentions(draft) => match reader.find_mentions(user, draft.conversation, &draft.text)? {
                Some(found) => {
                    let unreached = found.unreached.iter().map(String::as_str).collect();
                    Ok(requester.reply(Reply::Mentioned(reply::Mentioned { mentions: found.users, unreached })))
                }
                None => Err(NotListed::NoSuchRoom),
            },
            QueryJob::Picture(id) => {
                let may_see = match reader.power_for_picture(user, id)? {
                    Some(power) => reader.admin_refusal(user, device, power, now_ms)?.is_none(),
                    None => true,
                };
                let picture = if may_see { reader.picture(user, id)? } else { None };
                let jpeg = &data_encoding::BASE64.encode(&picture.unwrap_or_default());
                Ok(requester.reply(Reply::Image(reply::Image { jpeg })))
            }
            QueryJob::People(users) => {
                let found = users.into_iter().filter_map(|user| reader.person(user).transpose());
                let people = found.collect::<Result<Vec<_>, QueryError>>()?;
                Ok(requester.reply(Reply::Users(render::people(&people, people.len() as u64, stale))))
            }
            QueryJob::Revisions(request::Revisions { conversation, after, limit, former }) => {
                let found = requester.form.most_that_fit(
                    at_most(limit, MESSAGES_PER_REPLY_MAX),
                    |count| match former {
                        true => reader.erasures(user, conversation, after, count),
                        false => reader.revisions(user, conversation, after, count),
                    },
                    |found| Some(Reply::Revisions(render::revisions(found.as_ref()?, device, stale))),
                )?;
                let done =
                    found.map(|found| requester.reply(Reply::Revisions(render::revisions(&found, device, stale))));
                done.ok_or(NotListed::NoSuchRoom)
            }
            QueryJob::Search(search) => {
                let found = reader.search_messages(user, &search)?;
                Ok(requester.reply(Reply::Found(render::found(&found, device, stale))))
            }
        })
    });
    let Read { value, stale } = read.await?;
    value.map_err(|why| match why {
        NotListed::NoSuchRoom => Rejection::no_such_conversation(stale),
        NotListed::NeedsModerator => Rejection::from(&RoomRefusal::NeedsModerator),
        NotListed::NotOwnMessage => Rejection::new(Code::NotYours, "only its sender can see who has read a message"),
    })
}
