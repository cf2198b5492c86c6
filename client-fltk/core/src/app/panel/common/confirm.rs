//! The page that asks before a change that is hard to undo.

use crate::app::base::{CONFIRM_DELAY_MS, Output};
use crate::app::context::Context;
use crate::app::panel::form::{Field, RowKind};
use crate::app::panel::page::{Content, Event, Page, Press, Row};
use crate::app::strings::{self, Bilingual};
use crate::icon::Icon;

/// Makes the write once the user has confirmed it, from the state at that time.
type Change = Box<dyn Fn(Context<'_>, &mut Output) -> Option<Event>>;

pub(in crate::app::panel) struct Confirm {
    title: String,
    question: Bilingual,
    warning: Option<String>,
    button: &'static str,
    is_danger: bool,
    change: Change,
    /// When the page appeared, in Unix milliseconds.
    shown_ms: Option<u64>,
}

impl Confirm {
    pub(in crate::app::panel) fn new(
        title: impl Into<String>,
        question: impl Into<Bilingual>,
        button: &'static str,
        change: impl Fn(Context<'_>, &mut Output) -> Option<Event> + 'static,
    ) -> Self {
        let change = Box::new(change);
        Self {
            title: title.into(),
            question: question.into(),
            warning: None,
            button,
            is_danger: false,
            change,
            shown_ms: None,
        }
    }

    /// Marks the change as one that deletes or takes something away.
    pub(in crate::app::panel) fn dangerous(self) -> Self {
        Self { is_danger: true, ..self }
    }

    pub(in crate::app::panel) fn with_warning(self, warning: Option<String>) -> Self {
        Self { warning, ..self }
    }

    /// The link that leads to this page.
    pub(in crate::app::panel) fn link(self, icon: Icon, label: &str) -> Row {
        Row::new(RowKind::Link { is_danger: self.is_danger }, label).with_icon(icon).on(Press::push(self))
    }
}

impl Page for Confirm {
    fn title(&self, _: Context<'_>) -> String {
        self.title.clone()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let mut rows = question_rows(&self.question);
        rows.extend(self.warning.as_ref().map(Row::warning));
        rows.extend(confirmation_rows(self.button, self.is_danger));
        Content::rows(rows)
    }

    fn load(&mut self, cx: Context<'_>, _: &mut Output) -> Option<Event> {
        self.shown_ms.get_or_insert(cx.now_ms);
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if cx.now_ms < self.shown_ms? + CONFIRM_DELAY_MS {
            return None;
        }
        (self.change)(cx, out)
    }
}

/// A question, and its English text below it if there is one.
pub(in crate::app::panel) fn question_rows(question: &Bilingual) -> Vec<Row> {
    let mut rows = vec![Row::statement(&question.text)];
    rows.extend(question.english.as_ref().map(Row::text));
    rows
}

/// The buttons of a confirmation. Cancel comes first and so has focus; otherwise holding Enter would delete a room.
pub(in crate::app::panel) fn confirmation_rows(button: impl Into<String>, is_danger: bool) -> [Row; 2] {
    [Row::back(strings::CANCEL.tr()), Row::new(RowKind::Button { is_danger }, button).on(Press::Submit)]
}
