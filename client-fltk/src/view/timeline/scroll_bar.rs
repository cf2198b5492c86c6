//! The scroll bar of the timeline. It counts messages instead of pixels, because only those near the view are laid out.
//! A message that is partly in view counts with that part, so that the bar also moves within a long one.

use std::iter;
use std::ops::Range;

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
    /// What is in a view of height `h`, in messages from the beginning of `extent`.
    fn in_view(&self, extent: &Extent, h: i32) -> Option<Range<f64>> {
        let index_of = |number| extent.index_of(number) as f64;
        let at_height = |row: &Row, y: i32| {
            let share = f64::from(y - row.top) / f64::from(row.h.max(1));
            Some(index_of(row.number()?) + share.clamp(0.0, 1.0))
        };
        let visible = || self.rows.iter().filter(|row| row.top + row.h > 0 && row.top < h);
        let ends = visible().find_map(|row| at_height(row, 0)).zip(visible().rev().find_map(|row| at_height(row, h)));
        Some(match ends {
            _ if let Anchor::Number(number, _) = self.anchor => index_of(number)..index_of(number) + 1.0,
            Some((start, end)) => start..end,
            None => match self.rows.iter().find(|row| row.top + row.h > 0)?.id {
                RowId::Gap { after, before } => index_of(after)..index_of(before) + 1.0,
                _ => (extent.count() - 1) as f64..extent.count() as f64,
            },
        })
    }

    /// Top and height of the scroll bar's thumb; `None` if everything is visible.
    pub(super) fn thumb(&self, chat: OpenChat<'_>, h: i32) -> Option<(i32, i32)> {
        let extent = Extent::of(chat).filter(|_| !self.fits)?;
        let Range { start, end } = self.in_view(&extent, h)?;
        let total = extent.count() as f64;
        let thumb = ((f64::from(h) * (end - start) / total) as i32).max(THUMB_MIN).min(h);
        if self.anchor == Anchor::Newest {
            return Some((h - thumb, thumb));
        }
        let place = start / (total - (end - start)).max(f64::EPSILON);
        Some(((f64::from(h - thumb) * place.min(1.0)) as i32, thumb))
    }

    /// Scrolls after the top of the scroll bar's thumb was dragged to `y`.
    pub(super) fn drag_to(&mut self, chat: OpenChat<'_>, y: i32, h: i32) {
        let (Some((_, thumb)), Some(extent)) = (self.thumb(chat, h), Extent::of(chat)) else { return };
        let share = f64::from(y.clamp(0, h - thumb)) / f64::from((h - thumb).max(1));
        let in_view = self.in_view(&extent, h).map_or(0.0, |Range { start, end }| end - start);
        let start = (extent.count() as f64 - in_view).max(0.0) * share;
        self.anchor = extent.number_at(start as u64).filter(|_| share < 1.0).map_or(Anchor::Newest, |number| {
            // The height of a message is known once it is near, which it is from the next movement on.
            let height = self.rows.iter().find(|row| row.number() == Some(number)).map_or(0, |row| row.h);
            Anchor::Number(number, -(start.fract() * f64::from(height)) as i32)
        });
    }
}
