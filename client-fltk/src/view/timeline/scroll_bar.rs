//! The scroll bar of the timeline. It counts messages instead of pixels, because only those near the view are laid out.

use std::iter;

use client_core::app::chat::{OpenChat, RowId};

use super::layout::Row;
use super::{Anchor, TimelineState};

/// Smallest height of the thumb, in pixels.
const THUMB_MIN: i32 = 32;

/// The messages that the scroll bar spans.
enum Extent {
    /// Every number after `cleared`, up to `last`.
    Conversation { cleared: u64, last: u64 },
    /// These numbers, in ascending order.
    Thread(Vec<u64>),
}

impl Extent {
    fn of(chat: OpenChat<'_>) -> Option<Self> {
        let model = chat.cx.model;
        if chat.chat.thread().is_none() {
            let found = model.conversations.get(&chat.id())?;
            return Some(Self::Conversation { cleared: found.cleared, last: found.last_number });
        }
        let rows = iter::successors(chat.chat.at(model, 0), |&row_id| chat.chat.below(model, row_id));
        Some(Self::Thread(rows.filter_map(RowId::number).collect()))
    }

    /// Number of messages, but at least 1.
    fn count(&self) -> u64 {
        let count = match self {
            Self::Conversation { cleared, last } => last.saturating_sub(*cleared),
            Self::Thread(numbers) => numbers.len() as u64,
        };
        count.max(1)
    }

    /// Number of messages before the one with this number.
    fn index_of(&self, number: u64) -> u64 {
        match self {
            Self::Conversation { cleared, .. } => number.saturating_sub(cleared + 1),
            Self::Thread(numbers) => numbers.partition_point(|&earlier| earlier < number) as u64,
        }
    }

    fn number_at(&self, index: u64) -> Option<u64> {
        match self {
            Self::Conversation { cleared, .. } => Some(cleared + 1 + index),
            Self::Thread(numbers) => numbers.get(index as usize).copied(),
        }
    }
}

impl TimelineState {
    /// Top and height of the scroll bar's thumb; `None` if everything is visible.
    pub(super) fn thumb(&self, chat: OpenChat<'_>, h: i32) -> Option<(i32, i32)> {
        if self.fits {
            return None;
        }
        let extent = Extent::of(chat)?;
        let visible = |row: &&Row| row.top + row.h > 0 && row.top < h;
        let numbers: Vec<_> = self.rows.iter().filter(visible).filter_map(Row::number).collect();
        let (first, last) = match (numbers.first(), numbers.last()) {
            _ if let Anchor::Number(number, _) = self.anchor => (extent.index_of(number), extent.index_of(number)),
            (Some(&first), Some(&last)) => (extent.index_of(first), extent.index_of(last)),
            _ => match self.rows.iter().find(|row| row.top + row.h > 0)?.id {
                RowId::Gap { after, before } => (extent.index_of(after), extent.index_of(before)),
                _ => (extent.count() - 1, extent.count() - 1),
            },
        };

        let total = extent.count() as f64;
        let in_view = (last.saturating_sub(first) + 1) as f64;
        let thumb = ((f64::from(h) * in_view / total) as i32).max(THUMB_MIN).min(h);
        if self.anchor == Anchor::Newest {
            return Some((h - thumb, thumb));
        }
        let place = first as f64 / (total - in_view + 1.0).max(1.0);
        Some(((f64::from(h - thumb) * place.min(1.0)) as i32, thumb))
    }

    /// Scrolls after the top of the scroll bar's thumb was dragged to `y`.
    pub(super) fn drag_to(&mut self, chat: OpenChat<'_>, y: i32, h: i32) {
        let (Some((_, thumb)), Some(extent)) = (self.thumb(chat, h), Extent::of(chat)) else { return };
        let share = f64::from(y.clamp(0, h - thumb)) / f64::from((h - thumb).max(1));
        let number = extent.number_at((extent.count() as f64 * share) as u64).filter(|_| share < 1.0);
        self.anchor = number.map_or(Anchor::Newest, |number| Anchor::Number(number, 0));
    }
}
