//! Spelling in the field for messages: which words are underlined, and the menu of such a word.

use std::ops::Range;

use client_core::app::MenuItem;
use client_core::icon::Icon;

use super::{Field, FieldKind};
use crate::spelling::Speller;
use crate::strings;
use crate::view::pop_up::Choice;

impl Field {
    /// The speller, if this field has a text to check and the system has a dictionary.
    fn speller(&self) -> Option<&'static Speller> {
        let has_message = self.kind == FieldKind::Message && !self.state.borrow().buffer.text.is_empty();
        has_message.then(Speller::of_system)?.filter(|speller| !speller.is_empty())
    }

    /// The misspelt words in the part of the text that is laid out.
    pub(super) fn mistakes(&self) -> Vec<Range<usize>> {
        let preferences = self.ui.preferences.borrow();
        let Some(speller) = (!preferences.ignores_spelling).then(|| self.speller()).flatten() else {
            return Vec::new();
        };
        let state = self.state.borrow();
        let (start, text) = state.lines.laid_out();
        let found = speller.mistakes(text, &preferences.own_words).into_iter();
        found.map(|word| start + word.start..start + word.end).collect()
    }

    /// The corrections of the word at the byte offset `at`, if it is misspelt.
    pub(super) fn correction_items(&self, at: usize) -> Vec<MenuItem<Choice>> {
        let place = self.mistakes().into_iter().find(|word| (word.start..=word.end).contains(&at));
        let Some((place, speller)) = place.zip(self.speller()) else { return Vec::new() };
        let word = self.value()[place.clone()].to_owned();
        let correct = |suggestion: String| {
            let field = self.clone();
            let place = place.clone();
            let label = suggestion.clone();
            let replace = move || {
                field.update(|buffer| buffer.select(place));
                field.insert(&suggestion);
            };
            MenuItem::new(Icon::Edit, label, Choice::new(replace))
        };
        let mut items = Vec::from_iter(speller.suggestions(&word).into_iter().map(correct));
        let preferences = self.ui.preferences.clone();
        let add = Choice::new(move || preferences.borrow_mut().own_words.push(word));
        items.push(MenuItem::new(Icon::Plus, strings::ADD_TO_DICTIONARY.tr(), add));
        items
    }

    /// The item that turns the check on or off.
    pub(super) fn spelling_switch(&self) -> Option<MenuItem<Choice>> {
        let preferences = self.ui.preferences.clone();
        let is_off = preferences.borrow().ignores_spelling;
        let label = if is_off { strings::CHECK_SPELLING } else { strings::STOP_CHECKING_SPELLING };
        let toggle = Choice::new(move || preferences.borrow_mut().ignores_spelling = !is_off);
        let is_offered = if is_off { self.kind == FieldKind::Message } else { self.speller().is_some() };
        is_offered.then(|| MenuItem::new(Icon::Check, label.tr(), toggle))
    }
}
