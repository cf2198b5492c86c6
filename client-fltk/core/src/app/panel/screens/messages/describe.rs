//! The form for the description of a picture that waits in the composer.

use wire::limits::FILE_DESCRIPTION_BYTES_MAX;

use crate::app::base::{FileAction, Output};
use crate::app::context::Context;
use crate::app::panel::form::{Field, FormField, RowKind, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved};
use crate::app::strings;
use crate::model::{Attachment, Model};

pub(in crate::app::panel) struct Describe {
    source: u64,
    picture: Attachment,
    text: String,
}

impl Describe {
    pub(in crate::app::panel) fn new(source: u64, picture: Attachment) -> Self {
        Self { source, text: picture.description.clone(), picture }
    }
}

impl Page for Describe {
    fn title(&self, _: Context<'_>) -> String {
        strings::DESCRIBE_TITLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let field = FormField::new(Field::Description, strings::DESCRIPTION.tr(), &self.text);
        let picture = Row::new(RowKind::File(Box::new(cx.cards().listed(&self.picture))), &*self.picture.name);
        let rows =
            vec![Row::text(strings::DESCRIPTION_ABOUT.tr()), picture, Row::button(strings::SAVE.tr(), Press::Submit)];
        Content::form(vec![field], rows)
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.text = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        // A server would refuse the whole message for a control character that was pasted here.
        let cleaned = self.text.replace(wire::text::is_control, " ");
        let description = cleaned.trim();
        if description.len() > FILE_DESCRIPTION_BYTES_MAX {
            return Some(Status::error_in(Field::Description, strings::DESCRIPTION_TOO_LONG.tr()).into());
        }
        Some(Event::Leave(vec![FileAction::Describe(self.source, description.into()).into()]))
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (self.text.trim() != self.picture.description).then_some(Unsaved::Changes)
    }

    fn attachments<'a>(&'a self, _: &'a Model) -> Vec<&'a Attachment> {
        vec![&self.picture]
    }
}
