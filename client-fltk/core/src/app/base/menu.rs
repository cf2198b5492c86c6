//! The content of a pop-up menu. `I` is the input that a choice posts.

use std::borrow::Cow;

use crate::icon::Icon;

/// A menu. Its first page has the `reactions`, the `groups`, a line that opens `more`, and then the `destructive` items.
#[derive(Debug)]
pub struct Menu<I> {
    /// The beginning of the message that the menu is about, for a view in which the menu may cover it.
    pub subject: Option<String>,
    /// The emoji in a row at the top, each with the input that toggles that reaction.
    pub reactions: Vec<(String, I)>,
    /// The button at the end of that row, which opens the emoji picker.
    pub other_reaction: Option<MenuItem<I>>,
    /// The everyday items. A line separates the groups, and none is empty.
    pub groups: Vec<Vec<MenuItem<I>>>,
    /// The rare items, on a second page. It is empty if there is no such page.
    pub more: Vec<Vec<MenuItem<I>>>,
    /// The last group of the first page.
    pub destructive: Vec<MenuItem<I>>,
}

/// One line of a [`Menu`].
#[derive(Debug)]
pub struct MenuItem<I> {
    /// Symbol before the label.
    pub icon: Icon,
    /// Text of the item.
    pub label: Cow<'static, str>,
    /// Lowercase letter that chooses the item together with Ctrl, anywhere in the window.
    pub shortcut: Option<char>,
    /// True if the item deletes, leaves, blocks or reports something. It is drawn in the colour of danger.
    pub is_destructive: bool,
    /// The input when the item is chosen.
    pub input: I,
}

impl<I> MenuItem<I> {
    /// An ordinary item without a shortcut.
    pub fn new(icon: Icon, label: impl Into<Cow<'static, str>>, input: impl Into<I>) -> Self {
        Self { icon, label: label.into(), shortcut: None, is_destructive: false, input: input.into() }
    }

    pub(in crate::app) fn with_shortcut(self, letter: char) -> Self {
        Self { shortcut: Some(letter), ..self }
    }

    pub(in crate::app) fn destructive(self) -> Self {
        Self { is_destructive: true, ..self }
    }

    /// The same item with its input converted.
    pub fn convert<J: From<I>>(self) -> MenuItem<J> {
        let Self { icon, label, shortcut, is_destructive, input } = self;
        MenuItem { icon, label, shortcut, is_destructive, input: input.into() }
    }
}

/// A menu of at most this many items has no second page, which would only cost a click.
const SINGLE_PAGE_ITEMS_MAX: usize = 7;

impl<I> Menu<I> {
    /// A menu of one page, without reactions. Empty groups are left out.
    pub fn of_groups(groups: impl IntoIterator<Item = Vec<MenuItem<I>>>) -> Self {
        Self::new(groups, [], Vec::new())
    }

    pub(in crate::app) fn new(
        groups: impl IntoIterator<Item = Vec<MenuItem<I>>>,
        more: impl IntoIterator<Item = Vec<MenuItem<I>>>,
        destructive: Vec<MenuItem<I>>,
    ) -> Self {
        let mut groups = Vec::from_iter(groups.into_iter().filter(|group| !group.is_empty()));
        let mut more = Vec::from_iter(more.into_iter().filter(|group| !group.is_empty()));
        let count = groups.iter().chain(&more).flatten().count() + destructive.len();
        if count <= SINGLE_PAGE_ITEMS_MAX || groups.is_empty() {
            groups.append(&mut more);
        }
        let destructive = destructive.into_iter().map(MenuItem::destructive).collect();
        Self { subject: None, reactions: Vec::new(), other_reaction: None, groups, more, destructive }
    }

    /// Whether there is nothing to choose.
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.destructive.is_empty()
    }

    /// The items of both pages, without the reactions.
    pub fn into_items(self) -> impl Iterator<Item = MenuItem<I>> {
        self.groups.into_iter().chain(self.more).flatten().chain(self.destructive).chain(self.other_reaction)
    }

    /// The same menu with its inputs converted.
    pub fn convert<J: From<I>>(self) -> Menu<J> {
        let convert_group = |group: Vec<MenuItem<I>>| Vec::from_iter(group.into_iter().map(MenuItem::convert));
        Menu {
            subject: self.subject,
            reactions: self.reactions.into_iter().map(|(emoji, input)| (emoji, input.into())).collect(),
            other_reaction: self.other_reaction.map(MenuItem::convert),
            groups: self.groups.into_iter().map(convert_group).collect(),
            more: self.more.into_iter().map(convert_group).collect(),
            destructive: convert_group(self.destructive),
        }
    }
}
