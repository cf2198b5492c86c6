//! The emoji picker: a popover at the composer or at a message, with one grid of all emoji and a search.

use super::base::{Action, Cmd, Compose, EmojiTarget, Output};
use super::context::Context;
use super::describe::messages;
use super::strings;
use crate::emoji::{self, SkinTone};
use crate::icon::Icon;
use crate::model::Text;

/// Most emoji that a search shows.
const FOUND_MAX: usize = 96;

/// The symbol of each of the [`strings::EMOJI_GROUPS`].
const GROUP_ICONS: [Icon; 9] =
    [Icon::Smile, Icon::Person, Icon::Leaf, Icon::Cup, Icon::Car, Icon::Ball, Icon::Bulb, Icon::Heart, Icon::Flag];

/// State of the open picker.
#[derive(Debug)]
pub struct EmojiPicker {
    conversation: u64,
    target: EmojiTarget,
    filter: Text,
    /// The recent emoji at the time of opening. They do not follow later choices, so that no cell moves under the pointer.
    recent: Vec<String>,
}

/// What the user does in the picker. [`Action::SetSkinTone`] and [`Action::CloseEmoji`] are its other inputs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// The text in the search field has changed.
    Search(Text),
    /// Enter was pressed in the search field, which chooses the first match.
    Submit,
    /// A cell with this emoji was chosen.
    Choose(String),
}

/// A part of the grid, under a heading.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Section {
    /// Text of the heading.
    pub title: &'static str,
    /// Symbol of the button that scrolls to the section.
    pub icon: Icon,
    /// The emoji. There are none only if a search has found nothing.
    pub cells: Vec<Cell>,
}

/// One emoji of the grid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cell {
    /// The emoji, in the chosen skin tone.
    pub emoji: String,
    /// Its name, for a tooltip and for screen readers.
    pub name: String,
}

impl Cell {
    fn new(emoji: &str, name: &str, tone: SkinTone) -> Self {
        Self { emoji: tone.apply(emoji), name: name.to_owned() }
    }
}

/// The buttons that choose a skin tone: each tone, with a hand in it and its name.
pub fn skin_tones() -> impl Iterator<Item = (SkinTone, Cell)> {
    SkinTone::ALL.into_iter().map(|tone| (tone, Cell::new("✋", strings::SKIN_TONES[tone.index()].tr(), tone)))
}

impl EmojiPicker {
    pub(super) fn open(conversation: u64, target: EmojiTarget, cx: Context<'_>, out: &mut Output) -> Self {
        out.push(Cmd::FocusEmoji);
        Self { conversation, target, filter: Text::default(), recent: emoji::recent(cx.model, SkinTone::default()) }
    }

    /// What the emoji is chosen for.
    pub fn target(&self) -> EmojiTarget {
        self.target
    }

    /// The text in the search field.
    pub fn filter(&self) -> &str {
        &self.filter
    }

    /// Whether the grid shows the results of a search in place of all emoji.
    pub fn is_searching(&self) -> bool {
        !self.filter.trim().is_empty()
    }

    /// The sections of the grid, which together have about 1,600 cells. They change only with the [filter](Self::filter)
    /// and the tone, so a view need not ask again until one of those does.
    pub fn sections(&self, tone: SkinTone) -> Vec<Section> {
        let named = |emoji: &str| Cell::new(emoji, emoji::name(emoji), tone);
        if self.is_searching() {
            let found = emoji::search(&self.filter).into_iter().take(FOUND_MAX);
            return vec![Section {
                title: strings::FOUND_EMOJI.tr(),
                icon: Icon::Search,
                cells: found.map(named).collect(),
            }];
        }
        let mut recent: Vec<Cell> = Vec::new();
        for cell in self.recent.iter().map(|emoji| named(emoji)) {
            if !recent.contains(&cell) {
                recent.push(cell);
            }
        }
        let mut sections = vec![Section { title: strings::RECENT_EMOJI.tr(), icon: Icon::Clock, cells: recent }];
        for ((title, icon), group) in strings::EMOJI_GROUPS.into_iter().zip(GROUP_ICONS).zip(emoji::groups()) {
            let cells = group.map(|(emoji, name)| Cell::new(emoji, name, tone)).collect();
            sections.push(Section { title: title.tr(), icon, cells });
        }
        sections
    }

    pub(super) fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) {
        match input {
            Input::Search(text) => self.filter = text,
            Input::Choose(emoji) => self.choose(emoji, cx, out),
            Input::Submit if self.is_searching() => {
                let Some(first) = emoji::search(&self.filter).first().map(|it| cx.device.skin_tone.apply(it)) else {
                    return;
                };
                self.choose(first, cx, out);
                // Somebody who has typed the name of an emoji goes on typing the message.
                self.filter = Text::default();
                out.push(Cmd::FocusComposer);
            }
            Input::Submit => {}
        }
    }

    fn choose(&self, emoji: String, cx: Context<'_>, out: &mut Output) {
        match self.target {
            EmojiTarget::Composer => out.act(Compose::Insert(emoji)),
            EmojiTarget::Message(number) => {
                if let Some(command) = messages::toggle_reaction(cx.model, self.conversation, number, &emoji) {
                    out.send(command);
                }
                out.act(Action::CloseEmoji);
            }
        }
    }
}
