//! The server's model of one conversation page of a legacy client: the message at each position of the last list, and
//! in each row on the screen.
//!
//! A legacy page polls every second, shows `list[count:]`, remembers the count, and names messages for deletion by
//! position. A list of only those messages that fit would not grow, so new messages would never appear. Its positions
//! would also shift, so the wrong message would be deleted. An open page therefore follows these rules:
//!
//! * A position keeps its message, even when somebody else deletes it. Only messages that the page itself has deleted
//!   leave the list, as in the original system.
//! * New messages are appended. Older ones that no longer fit are replaced by placeholders.
//! * When not even placeholders fit, the list is replaced by a shorter one. Pages that also remember a smaller count
//!   continue by themselves. Others have already received a notice, in front of the last row, to reopen the
//!   conversation.
//! * After such a replacement a position may mean two messages, that of the row or that of the list. A deletion at such
//!   a position is refused.
//!
//! Reasons and rejected designs are in docs/adr/0007-legacy-message-polling.md.

/// Rows remembered per page since it was last reset, at 16 bytes each. A later position refers to the list that was
/// sent last.
const PAGE_ROWS_MAX: usize = 1024;

/// Content of one position: the number of a message, or `None` for a placeholder or notice.
pub(super) type Slot = Option<u64>;

/// Content of one page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Page {
    /// Id of the conversation.
    pub(super) conversation: u64,
    /// List that was last sent.
    list: Vec<Slot>,
    /// Rows on the screen; `None` as long as they equal the list.
    rows: Option<Vec<Slot>>,
    /// Number of the newest message that is in a row.
    newest: u64,
    /// Number of messages at the end of the list that are in no row yet.
    pending: usize,
    /// Whether the page has received the notice that it is full.
    has_notice: bool,
    /// Messages that the page has asked to delete since the last list, unless it was told of a failure.
    asked: Vec<u64>,
}

/// Error: a position could mean two different messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Ambiguous;

impl Page {
    /// Creates a new page that has received this list.
    pub(super) fn opened(conversation: u64, numbers: Vec<u64>) -> Page {
        Page {
            conversation,
            newest: numbers.last().copied().unwrap_or(0),
            list: numbers.into_iter().map(Some).collect(),
            rows: None,
            pending: 0,
            has_notice: false,
            asked: Vec::new(),
        }
    }

    /// Number of positions that the server remembers for this page.
    pub(super) fn positions(&self) -> usize {
        self.list.len() + self.rows.as_ref().map_or(0, Vec::len)
    }

    /// Returns the list to continue. Messages that were sent but are in no row yet leave its end. They are appended
    /// again after the count that the client remembers.
    pub(super) fn resume(&mut self) -> &[Slot] {
        let pending = std::mem::take(&mut self.pending);
        if pending > 0 {
            self.list.truncate(self.list.len() - pending);
            self.list.splice(..0, std::iter::repeat_n(None, pending));
        }
        &self.list
    }

    /// Number of the newest message that is in a row. Newer ones must be appended.
    pub(super) fn newest(&self) -> u64 {
        self.newest
    }

    /// Whether the page has received the notice that it is full.
    pub(super) fn has_notice(&self) -> bool {
        self.has_notice
    }

    /// Appends a message to the list and the rows.
    pub(super) fn append(&mut self, number: u64) {
        self.newest = number;
        self.push(Some(number));
    }

    /// Appends the notice that the page is full.
    pub(super) fn append_notice(&mut self) {
        self.has_notice = true;
        self.push(None);
    }

    fn push(&mut self, slot: Slot) {
        self.list.push(slot);
        if let Some(rows) = self.rows.as_mut().filter(|rows| rows.len() < PAGE_ROWS_MAX) {
            rows.push(slot);
        }
    }

    /// Replaces the list by these messages; the rows on the screen stay.
    pub(super) fn restart(&mut self, numbers: Vec<u64>) {
        self.pending = numbers.iter().filter(|&&number| number > self.newest).count();
        let old = std::mem::replace(&mut self.list, numbers.into_iter().map(Some).collect());
        self.rows.get_or_insert(old);
    }

    /// Records that the page asks to delete these messages.
    pub(super) fn ask_deletion(&mut self, numbers: &[u64]) {
        for number in numbers {
            if !self.asked.contains(number) {
                self.asked.push(*number);
            }
        }
    }

    /// Records that the page was told that the deletion of these messages has failed. It keeps their rows, so they keep
    /// their positions even if they are deleted after all.
    pub(super) fn withdraw_deletion(&mut self, numbers: &[u64]) {
        self.asked.retain(|number| !numbers.contains(number));
    }

    /// Messages that the page has asked to delete since the last list, unless it was told of a failure.
    pub(super) fn asked(&self) -> &[u64] {
        &self.asked
    }

    /// Removes the positions of deleted messages, before the next list is sent. `gone` holds those of the requested
    /// deletions that were carried out.
    pub(super) fn close_up(&mut self, gone: &[u64]) {
        let stays = |slot: &Slot| !slot.is_some_and(|number| gone.contains(&number));
        self.list.retain(stays);
        if let Some(rows) = &mut self.rows {
            rows.retain(stays);
        }
        self.asked.clear();
    }

    /// Returns the messages at these positions. Positions without a message, such as those past the end, are skipped,
    /// as in the original system.
    ///
    /// # Errors
    /// [`Ambiguous`] when a position could mean two messages. The list and the rows may differ. After a deletion, the
    /// rows on the screen may have moved up or not.
    pub(super) fn at(&self, positions: &[usize]) -> Result<Vec<u64>, Ambiguous> {
        let readings = [Some(&self.list), self.rows.as_ref()];
        let mut numbers = Vec::new();
        for &position in positions {
            let mut meant = None;
            for slots in readings.into_iter().flatten() {
                let mut closed_up =
                    slots.iter().filter(|slot| !slot.is_some_and(|number| self.asked.contains(&number)));
                for slot in [slots.get(position), closed_up.nth(position)].into_iter().flatten() {
                    if *meant.get_or_insert(slot) != slot {
                        return Err(Ambiguous);
                    }
                }
            }
            numbers.extend(meant.copied().flatten());
        }
        Ok(numbers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_stable_until_the_page_itself_deletes() {
        let mut page = Page::opened(1, vec![4, 6, 7]);
        page.append(9);
        assert_eq!(page.at(&[0, 3, 4, usize::MAX]), Ok(vec![4, 9]));
        page.ask_deletion(&[6, 6]);
        assert_eq!(page.at(&[0]), Ok(vec![4]));
        assert_eq!(page.at(&[2]), Err(Ambiguous), "7, or 9 if the row of 6 is gone on the screen");
        assert_eq!(page.at(&[3]), Ok(vec![9]), "only the list has this position");
        page.close_up(&[6]);
        assert_eq!((page.at(&[1, 2, 3]), page.asked()), (Ok(vec![7, 9]), &[][..]));
    }

    #[test]
    fn ambiguous_positions_are_rejected_after_a_restart() {
        let mut page = Page::opened(1, (1..=5).collect());
        page.append_notice();
        page.restart(vec![4, 5, 6]);
        assert_eq!(page.at(&[0]), Err(Ambiguous), "row 1 or message 4");
        assert_eq!(page.at(&[3, 5]), Ok(vec![4]), "the list ends before, and the notice is no message");
        assert_eq!(page.resume(), [None, Some(4), Some(5)]);
        assert_eq!(page.newest(), 5);
        page.append(6);
        assert_eq!(page.at(&[6]), Ok(vec![6]), "only a row");
        assert_eq!(page.at(&[3]), Err(Ambiguous), "row 4 or message 6");
    }

    #[test]
    fn rows_are_remembered_up_to_a_bound() {
        let mut page = Page::opened(1, vec![1]);
        page.append_notice();
        page.restart(vec![1]);
        for number in 2..2 * PAGE_ROWS_MAX as u64 {
            page.append(number);
        }
        assert_eq!(page.rows.as_ref().map(Vec::len), Some(PAGE_ROWS_MAX));
    }
}
