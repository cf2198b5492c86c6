//! Search in the messages on this device, for when no node is reachable. It has no index.

use wire::limits::{MESSAGES_PER_REPLY_MAX, SEARCH_HITS_MAX};
use wire::search::Query;
use wire::v2::item::is_mentioned;

use crate::command::{Answer, MessageSearch};
use crate::model::{Message, Model, is_orphaned};
use crate::store::Storage;

/// Messages that are read of each conversation, the newest first. The engine does nothing else meanwhile.
const SEARCHED_MAX: usize = 50_000;

/// Answers a search as a node would (docs/wire.md, section 25).
pub(super) async fn search<S: Storage>(store: &S, model: &Model, search: &MessageSearch) -> Result<Answer, S::Error> {
    let query = Query::parse(&search.pattern);
    let mut hits = Vec::<(u64, Message)>::new();
    for (&id, found) in
        model.conversations.iter().filter(|&(&id, _)| [0, id].contains(&search.conversation) && !is_orphaned(id))
    {
        let mut before = 0;
        let mut read = 0;
        'pages: while let page @ [.., last] = &store.read_page(id, before, MESSAGES_PER_REPLY_MAX).await?[..] {
            for message in page.iter().filter(|it| {
                it.number > found.cleared && passes_filters(search, it, model.me()) && query.matches(&it.text)
            }) {
                let at = hits.partition_point(|(_, hit)| hit.id > message.id);
                if at == SEARCH_HITS_MAX {
                    break 'pages;
                }
                hits.insert(at, (id, message.clone()));
                hits.truncate(SEARCH_HITS_MAX);
            }
            read += page.len();
            if last.number <= found.cleared + 1 || read >= SEARCHED_MAX {
                break;
            }
            before = last.number;
        }
    }
    let before = hits.get(SEARCH_HITS_MAX - 1).map_or(0, |(_, oldest)| oldest.id);
    Ok(Answer::Found { hits, before, indexing: 0, stale: true, is_local: true })
}

fn passes_filters(search: &MessageSearch, message: &Message, me: u64) -> bool {
    let details = message.details();
    let is_below = |value, bound| bound == 0 || value < bound;
    !message.deleted
        && message.sender != 0
        && is_below(message.id, search.before)
        && message.time_ms >= search.since_ms
        && is_below(message.time_ms, search.until_ms)
        && [0, message.sender].contains(&search.sender)
        && [0, details.references.reply_to].contains(&search.reply_to)
        && (!search.pinned || details.pinned)
        && (!search.has_file || !message.files().is_empty())
        && (!search.mentioned || (message.sender != me && is_mentioned(&details.references.mentions, me)))
}
