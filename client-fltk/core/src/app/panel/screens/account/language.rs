//! The choice of a language, and the instructions for correcting a translation.

use crate::app::base::{Action, LanguageChoice};
use crate::app::context::Context;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Page, Row};
use crate::app::strings;
use crate::icon::Icon;

/// Most rejected translations that the page names. The next ones appear once those are corrected.
const REJECTED_SHOWN_MAX: usize = 5;

pub(in crate::app::panel) struct Language;

impl Page for Language {
    fn title(&self, _: Context<'_>) -> String {
        strings::LANGUAGE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let languages = &cx.device.languages;
        let mut rows = Vec::new();
        for option in languages.options() {
            rows.push(Row::new(RowKind::Choice(option.is_chosen), option.label).on(Action::SetLanguage(option.choice)));
        }
        if languages.is_pending() {
            rows.push(Row::statement(strings::LANGUAGE_AT_NEXT_START.tr()));
        } else if languages.shown_language().is_some_and(|language| !language.is_reviewed) {
            rows.push(Row::text(strings::IS_MACHINE_TRANSLATION.tr()));
        }

        rows.push(Row::heading(strings::CORRECT_TRANSLATION.tr()));
        if let LanguageChoice::Bundled(tag) = languages.chosen() {
            rows.push(Row::text(strings::CORRECTION_STEPS.tr()));
            rows.push(
                Row::link(strings::SAVE_TRANSLATION.tr(), Action::SaveTranslation(tag)).with_icon(Icon::Download),
            );
        }
        if let Some(file) = i18n::catalogue().filter(|_| languages.shown() == LanguageChoice::File) {
            rows.push(Row::text(strings::translated_texts(&i18n::number(file.translated_count() as u64))));
            for english in file.rejected().iter().take(REJECTED_SHOWN_MAX) {
                rows.push(Row::warning(strings::rejected_translation(&strings::one_line(english))));
            }
        }
        rows.push(Row::link(strings::TRY_TRANSLATION_ITEM.tr(), Action::TryTranslation).with_icon(Icon::Edit));
        Content::rows(rows)
    }
}
