//! The pages about boards: microcontrollers that chat (docs/embedded.md).

use wire::v2::{Request, request};

use super::accounts::{Account, last_heard};
use crate::admin::AccountInfo;
use crate::app::base::Output;
use crate::app::context::Context;
use crate::app::panel::common::{Grant, Listing};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Unsaved};
use crate::app::strings::{self, purpose};
use crate::board::BoardKey;
use crate::command::Command;
use crate::model::Model;

fn entry(account: &AccountInfo, model: &Model) -> Row {
    let tag = if account.suspended {
        strings::SUSPENDED
    } else if account.devices == 0 {
        strings::NO_KEY
    } else {
        ""
    };
    let row = Row::person(model, &account.person, tag).with_detail(last_heard(account));
    row.on(Press::push(Account(account.clone())))
}

/// The accounts that have a board.
pub(super) struct Boards {
    accounts: Listing<AccountInfo>,
}

impl Boards {
    pub(super) fn new() -> Self {
        let query =
            |_: &str, held: &[AccountInfo]| Command::read(Request::Boards(request::Skip { skip: held.len() as u64 }));
        Self { accounts: Listing::new(query) }
    }
}

impl Page for Boards {
    fn title(&self, _: Context<'_>) -> String {
        strings::BOARDS.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = vec![Row::button(strings::ADD_A_BOARD, Press::push(NewBoard { username: String::new() }))];
        let entries = self.accounts.items().iter().map(|account| entry(account, cx.model));
        rows.extend(self.accounts.rows(entries, strings::NO_BOARDS));
        if !self.accounts.items().is_empty() {
            rows.push(Row::text(strings::LAST_HEARD_ABOUT));
        }
        Content::rows(rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.accounts)
    }
}

struct NewBoard {
    username: String,
}

impl Page for NewBoard {
    fn title(&self, _: Context<'_>) -> String {
        strings::NEW_BOARD.to_owned()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let rows = vec![Row::text(strings::BOARD_ABOUT), Row::button(strings::ADD_BOARD, Press::Submit)];
        Content::form(vec![FormField::new(Field::Name, strings::USERNAME, &self.username)], rows)
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.username = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let username = self.username.trim();
        if username.is_empty() {
            return Some(Status::error_in(Field::Name, strings::ENTER_A_USERNAME).into());
        }
        let grant = Grant::Board { username: username.to_owned() };
        let add = |secret: &_| Command::add_board(username, &BoardKey::from_secret(secret));
        Some(grant.create(add, purpose::add_board(username), 1, cx, out))
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (!self.username.trim().is_empty()).then_some(Unsaved::Entry)
    }
}
