//! What a menu offers, arranged as the pages that are shown.

use std::borrow::Cow;

use client_core::app::{Menu, MenuItem, Msg, strings};
use client_core::icon::Icon;

/// Index of the page with the everyday items, and of the one behind "More".
pub(super) const FIRST_PAGE: usize = 0;
pub(super) const SECOND_PAGE: usize = 1;

/// What happens when an item is chosen. Most choices only return a message to post.
pub(super) struct Choice(Box<dyn FnOnce() -> Option<Msg>>);

impl Choice {
    /// A choice that acts on a widget, and posts nothing.
    pub(super) fn new(action: impl FnOnce() + 'static) -> Self {
        Self(Box::new(move || {
            action();
            None
        }))
    }

    pub(super) fn run(self) -> Option<Msg> {
        self.0()
    }
}

impl<T: Into<Msg> + 'static> From<T> for Choice {
    fn from(msg: T) -> Self {
        Self(Box::new(move || Some(msg.into())))
    }
}

/// The menu that is open.
pub(super) struct PopUp {
    /// Its top left corner, if it fits there.
    pub(super) at: (i32, i32),
    /// One or two pages, none of which is empty.
    pub(super) pages: Vec<Vec<Entry>>,
}

/// Something on a page that the cursor can be on.
pub(super) struct Entry {
    pub(super) kind: Kind,
    /// Only a reaction has none.
    pub(super) icon: Option<Icon>,
    pub(super) label: Cow<'static, str>,
    pub(super) shortcut: Option<char>,
    pub(super) is_destructive: bool,
    pub(super) effect: Effect,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// A cell in the row of reactions at the top.
    Cell,
    /// The first line of a group.
    FirstLine,
    /// Any other line.
    Line,
}

pub(super) enum Effect {
    /// Closes the menu, and carries out a choice.
    Choose(Choice),
    /// Shows the page with this index.
    Turn(usize),
}

impl Entry {
    fn of_item(item: MenuItem<Choice>, kind: Kind) -> Self {
        let MenuItem { icon, label, shortcut, is_destructive, input } = item;
        Self { kind, icon: Some(icon), label, shortcut, is_destructive, effect: Effect::Choose(input) }
    }

    fn of_reaction((emoji, choice): (String, Choice)) -> Self {
        let effect = Effect::Choose(choice);
        Self { kind: Kind::Cell, icon: None, label: emoji.into(), shortcut: None, is_destructive: false, effect }
    }

    fn turning_to(page: usize, icon: Icon, label: &'static str) -> Self {
        let effect = Effect::Turn(page);
        Self {
            kind: Kind::FirstLine,
            icon: Some(icon),
            label: label.into(),
            shortcut: None,
            is_destructive: false,
            effect,
        }
    }

    /// Whether the entry leads to the page with this index.
    pub(super) fn turns_to(&self, page: usize) -> bool {
        matches!(self.effect, Effect::Turn(to) if to == page)
    }
}

fn lines(group: Vec<MenuItem<Choice>>) -> impl Iterator<Item = Entry> {
    let kinds = std::iter::once(Kind::FirstLine).chain(std::iter::repeat(Kind::Line));
    group.into_iter().zip(kinds).map(|(item, kind)| Entry::of_item(item, kind))
}

impl PopUp {
    pub(super) fn new(at: (i32, i32), menu: Menu<Choice>) -> Self {
        let has_second_page = !menu.more.is_empty();
        let mut first = Vec::from_iter(menu.reactions.into_iter().map(Entry::of_reaction));
        first.extend(menu.other_reaction.map(|item| Entry::of_item(item, Kind::Cell)));
        first.extend(menu.groups.into_iter().flat_map(lines));
        if has_second_page {
            first.push(Entry::turning_to(SECOND_PAGE, Icon::More, strings::MORE_ITEMS.tr()));
        }
        first.extend(lines(menu.destructive));

        let mut pages = vec![first];
        if has_second_page {
            let mut second = vec![Entry::turning_to(FIRST_PAGE, Icon::Back, strings::BACK.tr())];
            second.extend(menu.more.into_iter().flat_map(lines));
            pages.push(second);
        }
        Self { at, pages }
    }
}
