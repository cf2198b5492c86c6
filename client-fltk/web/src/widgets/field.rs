//! Single-line text field with its label and the result of its last submission.

use i18n::Text;
use wasm_bindgen::JsCast;
use web_sys::HtmlInputElement;

use super::{Icon, icon, icon_button, show};
use crate::leptos::prelude::*;
use crate::leptos::{ev, html};
use crate::strings;

/// What a field holds, which decides the on-screen keyboard and what the browser fills in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// The browser offers a calendar, and the value is year-month-day.
    Date,
    Text,
    Search,
    Number,
    Code,
    Username,
    Password,
    NewPassword,
}

/// The result of a field's last submission, if any: whether it succeeded, and the text to show below the field.
pub(crate) type Feedback = Option<(bool, String)>;

/// The label or the hint of a field.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Caption {
    /// A text that is translated when the field is shown, so that the field can be a constant.
    Fixed(Text),
    /// A text that the view model has translated.
    Translated(&'static str),
}

impl Caption {
    fn text(self) -> &'static str {
        match self {
            Self::Fixed(text) => text.tr(),
            Self::Translated(text) => text,
        }
    }
}

/// The description of a text field. Its text is stored only in the DOM, so a password is gone once its field is
/// removed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Field {
    /// The element's id, which must be unique in the document.
    pub(crate) id: &'static str,
    /// The field's label. For a search field it is hidden, and only screen readers read it.
    pub(crate) label: Caption,
    pub(crate) hint: Caption,
    pub(crate) kind: Kind,
}

impl Field {
    pub(crate) const fn new(id: &'static str, label: Text, kind: Kind) -> Self {
        Self { id, label: Caption::Fixed(label), hint: Caption::Translated(""), kind }
    }

    pub(crate) const fn with_hint(self, hint: Text) -> Self {
        Self { hint: Caption::Fixed(hint), ..self }
    }

    fn element(self) -> Option<HtmlInputElement> {
        document().get_element_by_id(self.id)?.dyn_into().ok()
    }

    /// Text in the field; empty if the field is not shown.
    pub(crate) fn value(self) -> String {
        self.element().map(|input| input.value()).unwrap_or_default()
    }

    /// Replaces the field's text. Nothing is done if the text is unchanged, because setting it would end an input
    /// method's composition.
    pub(crate) fn set(self, text: &str) {
        self.element().into_iter().filter(|input| input.value() != text).for_each(|input| input.set_value(text));
    }

    pub(crate) fn focus(self) {
        self.element().into_iter().for_each(|input| _ = input.focus());
    }

    /// Field whose text the view model owns: it shows `value`, and reports each edit.
    pub(crate) fn bound(
        self,
        value: Memo<String>,
        feedback: Memo<Feedback>,
        typed: impl Fn(String) + 'static,
    ) -> AnyView {
        super::effect(move || self.set(&value.read()));
        // Also set the initial text here. The effect runs only after this turn's commands, which may already focus the
        // field and select its text.
        let field = self.view_with_text(value.get_untracked(), feedback);
        html::div().on(ev::input, move |_| typed(self.value())).child(field).into_any()
    }

    /// Field that is read with [`Field::value`] when its form is submitted.
    pub(crate) fn view(self, feedback: Memo<Feedback>) -> AnyView {
        self.view_with_text(String::new(), feedback)
    }

    /// Like [`Field::view`], with an initial text.
    pub(crate) fn view_with_text(self, text: String, feedback: Memo<Feedback>) -> AnyView {
        let (kind, autocomplete) = match self.kind {
            Kind::Text | Kind::Number => ("text", "off"),
            Kind::Code => ("text", "one-time-code"),
            Kind::Date => ("date", "off"),
            Kind::Search => ("search", "off"),
            Kind::Username => ("text", "username"),
            Kind::Password => ("password", "current-password"),
            Kind::NewPassword => ("password", "new-password"),
        };
        let is_search = self.kind == Kind::Search;
        let is_prose = self.kind == Kind::Text;
        let is_revealed = RwSignal::new(false);
        let feedback_id = format!("{}-feedback", self.id);
        let input = html::input()
            .attr("id", self.id)
            .attr("type", move || if is_revealed.get() { "text" } else { kind })
            .attr("placeholder", self.hint.text())
            .prop("value", text)
            .attr("dir", "auto")
            .attr("autocomplete", autocomplete)
            .attr("autocapitalize", if is_prose { "sentences" } else { "none" })
            .attr("autocorrect", if is_prose || is_search { "on" } else { "off" })
            .attr("spellcheck", if is_prose { "true" } else { "false" })
            .attr("inputmode", if self.kind == Kind::Number { "numeric" } else { "text" })
            .attr("aria-describedby", feedback_id.clone())
            .attr("aria-invalid", move || super::aria(matches!(*feedback.read(), Some((false, _)))));
        let reveal = || {
            let toggle = move |_| is_revealed.update(|is_revealed| *is_revealed = !*is_revealed);
            show(move || match is_revealed.get() {
                true => icon_button(Icon::EyeOff, strings::HIDE_PASSWORD.tr(), toggle),
                false => icon_button(Icon::Eye, strings::SHOW_PASSWORD.tr(), toggle),
            })
        };
        let control = html::div().class("control").child(is_search.then(|| icon(Icon::Search))).child(input);
        html::div()
            .class(if is_search { "field search" } else { "field" })
            .child(
                html::label()
                    .attr("for", self.id)
                    .class(if is_search { "sr-only" } else { "" })
                    .child(self.label.text()),
            )
            .child(control.child((kind == "password").then(reveal)))
            .child(result(feedback_id, feedback))
            .into_any()
    }
}

/// A live region for the result of an action. It exists even while it is empty, or screen readers would miss the
/// change.
pub(crate) fn result(id: String, feedback: Memo<Feedback>) -> AnyView {
    html::p()
        .attr("id", id)
        .attr("role", "status")
        .class(move || if matches!(*feedback.read(), Some((false, _))) { "feedback error" } else { "feedback" })
        .child(show(move || feedback.get().map(|(_, text)| text)))
        .into_any()
}

/// Form that calls `submitted` for Enter in a field and for its [`submit`] button.
pub(crate) fn form(class: &'static str, submitted: impl Fn() + 'static, content: Vec<AnyView>) -> AnyView {
    let submit = move |event: ev::SubmitEvent| {
        event.prevent_default();
        submitted();
    };
    html::form().class(class).on(ev::submit, submit).child(content).into_any()
}

/// Button that submits its form. `state` is its label, and whether it can be pressed.
pub(crate) fn submit(style: super::Style, state: Memo<(&'static str, bool)>) -> AnyView {
    // Use `aria-disabled`, because a button with the `disabled` attribute would lose the focus.
    let button = html::button().class(style.class()).attr("aria-disabled", move || super::aria(!state.get().1));
    let guard = move |event: ev::MouseEvent| {
        if !state.get_untracked().1 {
            event.prevent_default();
        }
    };
    button.on(ev::click, guard).child(show(move || state.get().0)).into_any()
}
