//! The form for the meeting URL.

use wire::v2::meeting::check_url;

use crate::admin::Policy;
use crate::app::base::Output;
use crate::app::context::Context;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::strings::{self, purpose};
use crate::command::Command;

/// Row that shows the host of the meeting URL, and opens its form.
pub(super) fn meeting_url_item(policy: &Policy) -> Row {
    let host = check_url(&policy.meeting_url).unwrap_or(strings::NONE.tr());
    let form = MeetingUrlForm { saved: policy.meeting_url.clone(), typed: policy.meeting_url.clone() };
    Row::item(strings::MEETING_URL.tr(), strings::MEETING_URL_DETAIL.tr(), Press::push(form)).tagged(host, false)
}

struct MeetingUrlForm {
    /// The URL when the form was opened; empty for none.
    saved: String,
    typed: String,
}

impl MeetingUrlForm {
    fn is_changed(&self) -> bool {
        self.typed.trim() != self.saved
    }
}

impl Page for MeetingUrlForm {
    fn title(&self, _: Context<'_>) -> String {
        strings::MEETING_URL.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let field =
            FormField::new(Field::Url, strings::MEETING_URL.tr(), &self.typed).with_hint(strings::MEETING_URL_HINT);
        let rows = vec![
            Row::text(strings::MEETING_URL_ABOUT.tr()),
            Row::text(strings::MEETING_ID_ABOUT.tr()),
            Row::button(strings::SAVE.tr(), Press::Submit),
        ];
        Content::form(vec![field], rows)
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.typed = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if !self.is_changed() {
            return Some(Event::Finish(None));
        }
        let url = self.typed.trim();
        let host = match check_url(url) {
            Ok(host) => host,
            Err(_) if url.is_empty() => strings::NONE.tr(),
            Err(error) => return Some(Status::error_in(Field::Url, strings::meeting_url_error(error)).into()),
        };
        let write = Write::admin(Command::set_meeting_url(url), purpose::set(strings::MEETING_URL.tr(), host));
        Some(write.closing(1).reporting(strings::SAVED.tr()).into())
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        self.is_changed().then_some(Unsaved::Changes)
    }
}
