//! Conversation pages of one legacy client, and which of them are still open.

use std::time::{Duration, Instant};

use chat_state::features::DeleteMessages;
use chat_state::op::EncodedOp;
use chat_state::resolve::Chat;

use super::answer::Answer;
use super::positions::Page;

/// Conversation pages remembered per legacy connection, so that a page continues from what it shows and
/// `delete_messages` can name messages by position. The original client has one conversation open at a time.
const PAGES_KEPT_MAX: usize = 8;

/// Time after which a page without requests counts as closed. An open one asks every second.
const PAGE_SILENCE_MAX: Duration = Duration::from_secs(5);

/// Pages by their last reply, newest last; at most [`PAGES_KEPT_MAX`].
#[derive(Debug, Default)]
pub(super) struct Pages(Vec<KeptPage>);

/// Page with its state.
#[derive(Debug)]
struct KeptPage {
    chat: Box<str>,
    page: Page,
    state: PageState,
}

/// State of a page, as far as the server can know it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PageState {
    /// The last reply to the page was sent at this time.
    Answered(Instant),
    /// The page waits for a write on its connection, however long that takes.
    Waiting,
    Closed,
}

/// Messages that a write asks to delete.
#[derive(Debug, Clone)]
pub(super) struct Deletion {
    conversation: u64,
    numbers: Vec<u64>,
}

impl Deletion {
    /// Returns `None` if the write is of another kind.
    pub(super) fn of(op: &EncodedOp) -> Option<Deletion> {
        let DeleteMessages { chat: Chat::Id(conversation), numbers } = op.decode()? else { return None };
        Some(Deletion { conversation, numbers })
    }
}

impl Pages {
    /// Remembers the content of a page after a reply.
    pub(super) fn remember(&mut self, chat: &str, page: Page, now: Instant) {
        self.0.retain(|known| *known.chat != *chat);
        if self.0.len() >= PAGES_KEPT_MAX {
            self.0.remove(0);
        }
        self.0.push(KeptPage { chat: chat.into(), page, state: PageState::Answered(now) });
    }

    /// Returns the last content of the page of this conversation, whether or not it is still open.
    pub(super) fn page(&self, chat: &str) -> Option<&Page> {
        self.0.iter().find(|known| *known.chat == *chat).map(|known| &known.page)
    }

    /// Returns the page of this conversation if it is still open.
    pub(super) fn open_page(&self, chat: &str, now: Instant) -> Option<Page> {
        self.0.iter().find(|known| *known.chat == *chat && known.is_open(now)).map(|known| known.page.clone())
    }

    /// Closes the page of this conversation. The next request for its messages begins a new page.
    pub(super) fn close_page(&mut self, chat: &str) {
        if let Some(known) = self.0.iter_mut().find(|known| *known.chat == *chat) {
            known.state = PageState::Closed;
        }
    }

    /// Records the deletion of a write that is about to be proposed.
    pub(super) fn before(&mut self, deletion: Option<&Deletion>) {
        let Some(deletion) = deletion else { return };
        for page in self.of_conversation(deletion.conversation) {
            page.ask_deletion(&deletion.numbers);
        }
    }

    /// Records the answer that the client gets to that write.
    pub(super) fn after(&mut self, deletion: Option<&Deletion>, answer: &Answer) {
        let Some(deletion) = deletion.filter(|_| *answer != Answer::Done) else { return };
        for page in self.of_conversation(deletion.conversation) {
            page.withdraw_deletion(&deletion.numbers);
        }
    }

    fn of_conversation(&mut self, conversation: u64) -> impl Iterator<Item = &mut Page> {
        self.0.iter_mut().map(|known| &mut known.page).filter(move |page| page.conversation == conversation)
    }

    /// Number of positions that all pages together remember.
    pub(super) fn positions(&self) -> usize {
        self.0.iter().map(|known| known.page.positions()).sum()
    }

    /// Whether there is any page.
    pub(super) fn any(&self) -> bool {
        !self.0.is_empty()
    }

    /// Keeps open pages open during a write. A legacy client requests nothing else until the write is answered.
    pub(super) fn wait(&mut self, now: Instant) {
        for known in self.0.iter_mut().filter(|known| known.is_open(now)) {
            known.state = PageState::Waiting;
        }
    }

    /// Ends the waiting of pages after the last write was answered.
    pub(super) fn end_wait(&mut self, now: Instant) {
        for known in self.0.iter_mut().filter(|known| known.state == PageState::Waiting) {
            known.state = PageState::Answered(now);
        }
    }
}

impl KeptPage {
    fn is_open(&self, now: Instant) -> bool {
        match self.state {
            PageState::Answered(at) => now.saturating_duration_since(at) <= PAGE_SILENCE_MAX,
            PageState::Waiting => true,
            PageState::Closed => false,
        }
    }
}

#[cfg(test)]
mod tests {

    use node_base::env::Clock;

    use super::*;

    fn page(conversation: u64) -> Page {
        Page::opened(conversation, vec![1, 2])
    }

    #[test]
    fn cached_pages_are_bounded() {
        let mut pages = Pages::default();
        let now = Clock::system().monotonic();
        for chat in 0..PAGES_KEPT_MAX as u64 {
            pages.remember(&chat.to_string(), page(chat), now);
        }
        pages.remember("0", page(100), now);
        pages.remember("new", page(200), now);
        assert_eq!(pages.page("0"), Some(&page(100)));
        assert_eq!(pages.page("1"), None);
        assert_eq!(pages.page("2"), Some(&page(2)));
    }

    #[test]
    fn page_closes_after_the_idle_timeout() {
        let mut pages = Pages::default();
        let start = Clock::system().monotonic();
        let after = |seconds| start + Duration::from_secs(seconds);
        pages.remember("a", page(1), start);
        assert_eq!(pages.open_page("a", after(5)), Some(page(1)));
        assert_eq!(pages.open_page("a", after(6)), None);
        assert_eq!(pages.page("a"), Some(&page(1)), "its positions still count");

        // A long write does not close an open page, but a page that was closed before stays closed.
        pages.remember("b", page(2), after(3));
        pages.wait(after(7));
        assert_eq!(pages.open_page("b", after(17)), Some(page(2)));
        pages.end_wait(after(17));
        assert_eq!(pages.open_page("b", after(18)), Some(page(2)));
        assert_eq!(pages.open_page("a", after(18)), None);
        pages.close_page("b");
        assert_eq!(pages.open_page("b", after(18)), None);
    }
}
