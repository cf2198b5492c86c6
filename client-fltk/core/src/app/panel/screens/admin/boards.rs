//! The pages about boards: microcontrollers that chat (docs/embedded.md).

use wire::v2::{Request, request};

use super::accounts::{Account, Credential, NewBot, last_heard};
use crate::admin::AccountInfo;
use crate::app::context::Context;
use crate::app::panel::common::Listing;
use crate::app::panel::page::{Content, List, Page, Press, Row};
use crate::app::strings;
use crate::command::Command;
use crate::model::Model;

fn entry(account: &AccountInfo, model: &Model) -> Row {
    let tag = if account.suspended {
        strings::SUSPENDED.tr()
    } else if account.devices == 0 {
        strings::NO_KEY.tr()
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
        strings::BOARDS.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = vec![Row::button(strings::ADD_A_BOARD.tr(), Press::push(NewBot::new(Credential::BoardKey)))];
        let entries = self.accounts.items().iter().map(|account| entry(account, cx.model));
        rows.extend(self.accounts.rows(entries, strings::NO_BOARDS.tr()));
        if !self.accounts.items().is_empty() {
            rows.push(Row::text(strings::LAST_HEARD_ABOUT.tr()));
        }
        Content::rows(rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.accounts)
    }
}
