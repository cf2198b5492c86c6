//! The pages about people: their cards, a new group, blocks and reports.

mod blocks;
mod card;
mod group;
mod report;

pub(super) use blocks::{Blocked, block};
pub(super) use card::{Card, card_rows, picture_rows, remove_profile_link};
pub(super) use group::NewGroup;
pub(super) use report::NewReport;
