//! Searches the messages stored on this device when no node is reachable. There is no index, so messages are scanned
//! one by one.

use wire::limits::{MESSAGES_PER_REPLY_MAX, SEARCH_HITS_MAX};
use wire::search::Query;
use wire::v2::item::is_mentioned;

use crate::command::{Answer, MessageSearch};
use crate::model::{Conversation, Message, Model, is_orphaned};
use crate::store::Storage;

/// Maximum number of messages that are scanned in each conversation, newest first. The limit exists because the engine
/// handles no other input during a search.
const SEARCHED_MAX: usize = 50_000;

/// Searches the store with the same query syntax and filters as a node (docs/wire.md, section 25). Returns at most
/// [`SEARCH_HITS_MAX`] hits, newest first.
pub(super) async fn search<S: Storage>(store: &S, model: &Model, search: &MessageSearch) -> Result<Answer, S::Error> {
    let query = Query::parse(&search.pattern);
    let is_hit = |message: &Message| passes_filters(search, message, model.me()) && query.matches(&message.text);

    let mut hits = Vec::new();
    for conversation in model.conversations.values() {
        if is_unset_or(search.conversation, conversation.id) && !is_orphaned(conversation.id) {
            scan(store, conversation, &is_hit, &mut hits).await?;
        }
    }

    let before = hits.get(SEARCH_HITS_MAX - 1).map_or(0, |(_, oldest)| oldest.id);
    Ok(Answer::Found { hits, before, indexing: 0, stale: true, is_local: true })
}

/// Scans one conversation from its newest message backwards, and merges the matches into `hits`, which holds pairs of
/// conversation id and message, newest first.
async fn scan<S: Storage>(
    store: &S,
    conversation: &Conversation,
    is_hit: &impl Fn(&Message) -> bool,
    hits: &mut Vec<(u64, Message)>,
) -> Result<(), S::Error> {
    let mut before = 0;
    let mut scanned = 0;
    loop {
        let page = store.read_page(conversation.id, before, MESSAGES_PER_REPLY_MAX).await?;
        let Some(oldest) = page.last() else { return Ok(()) };

        for message in page.iter().filter(|message| message.number > conversation.cleared && is_hit(message)) {
            let position = hits.partition_point(|(_, hit)| hit.id > message.id);
            if position == SEARCH_HITS_MAX {
                // The list is full of newer hits, and the remaining messages are older still.
                return Ok(());
            }
            hits.insert(position, (conversation.id, message.clone()));
            hits.truncate(SEARCH_HITS_MAX);
        }

        scanned += page.len();
        if oldest.number <= conversation.cleared + 1 || scanned >= SEARCHED_MAX {
            return Ok(());
        }
        before = oldest.number;
    }
}

/// Whether `value` passes an equality filter. As on the wire, a filter of 0 is not set and matches everything.
fn is_unset_or(filter: u64, value: u64) -> bool {
    filter == 0 || filter == value
}

fn passes_filters(search: &MessageSearch, message: &Message, me: u64) -> bool {
    let details = message.details();
    let is_below = |value, bound| bound == 0 || value < bound;
    !message.deleted
        && message.sender != 0
        && is_below(message.id, search.before)
        && message.time_ms >= search.since_ms
        && is_below(message.time_ms, search.until_ms)
        && is_unset_or(search.sender, message.sender)
        && is_unset_or(search.reply_to, details.references.reply_to)
        && is_unset_or(search.thread, details.first_of_thread().unwrap_or(0))
        && (!search.pinned || details.pinned)
        && (!search.has_file || !message.files().is_empty())
        && (!search.mentioned || (message.sender != me && is_mentioned(&details.references.mentions, me)))
}
