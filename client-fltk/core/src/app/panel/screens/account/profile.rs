//! The user's own picture and status.

use wire::limits::STATUS_BYTES_MAX;

use super::super::people::picture_rows;
use crate::app::base::{AvatarOwner, Output};
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, Page, Press, Row, Unsaved, Write};
use crate::app::strings;
use crate::command::Command;
use crate::emoji;
use crate::model::Model;

#[derive(Default)]
pub(in crate::app::panel) struct Profile {
    /// The status, once the user has changed it.
    status: Option<String>,
}

fn saved_status(model: &Model) -> &str {
    model.people.get(&model.me()).map_or("", |own| &own.status)
}

impl Page for Profile {
    fn title(&self, _: Context<'_>) -> String {
        strings::PICTURE_AND_STATUS.to_string()
    }

    fn portrait(&self, cx: Context<'_>) -> Option<Avatar> {
        Some(Avatar::of_user(cx.model, cx.model.me()))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let me = cx.model.me();
        let status = self.status.as_deref().unwrap_or(saved_status(cx.model));
        let mut rows = vec![Row::button(strings::SAVE.tr(), Press::Submit)];
        rows.extend(picture_rows(&Avatar::of_user(cx.model, me), AvatarOwner::User(me)));
        Content::form(
            vec![FormField::new(Field::Status, strings::STATUS.tr(), status).with_hint(strings::STATUS_HINT.tr())],
            rows,
        )
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.status = Some(text);
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        Some(match emoji::replace_short_names(self.status.as_ref()?).trim() {
            status if status.len() > STATUS_BYTES_MAX => {
                Status::error_in(Field::Status, strings::STATUS_TOO_LONG.tr()).into()
            }
            status => Write::new(Command::set_status(status)).reporting(strings::SAVED.tr()).into(),
        })
    }

    fn unsaved(&self, cx: Context<'_>) -> Option<Unsaved> {
        (self.status.as_ref()?.trim() != saved_status(cx.model)).then_some(Unsaved::Changes)
    }
}
