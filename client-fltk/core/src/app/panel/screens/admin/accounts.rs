//! The pages about accounts and bots.

use wire::v2::request::Method;
use wire::v2::{Request, request};

use super::super::people::remove_profile_link;
use crate::admin::{AccountInfo, AdminAct};
use crate::app::base::{Output, Screen};
use crate::app::context::Context;
use crate::app::panel::common::{Confirm, Grant, Listing, PAGE};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Unsaved, Write};
use crate::app::strings::{self, purpose};
use crate::board::BoardKey;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Model, Person};

/// Number of pages to close after a change to an account: the confirmation, and the account's page, which is then
/// outdated.
const CONFIRMATION_AND_ACCOUNT: usize = 2;

fn entry(account: &AccountInfo, model: &Model) -> Row {
    let tag = if account.suspended {
        strings::SUSPENDED
    } else if account.paused {
        strings::LOGINS_PAUSED
    } else if account.admin {
        strings::ADMINISTRATOR
    } else {
        ""
    };
    Row::person(model, &account.person, tag)
}

/// The entry of an account in the list, which also says how it logs in unless that is with a local password alone.
fn list_entry(account: &AccountInfo, model: &Model) -> Row {
    let source = match (Method::from_number(account.method), account.has_other_name_at_source()) {
        (Some(Method::Directory), true) => strings::name_in_directory_lower(&account.source_name),
        (Some(Method::Directory), false) => strings::DIRECTORY_LOWER.to_owned(),
        (Some(Method::Provider), true) => strings::name_at_provider_lower(&account.source_name),
        (Some(Method::Provider), false) => strings::PROVIDER_LOWER.to_owned(),
        (Some(Method::Password | Method::Link) | None, _) => String::new(),
    };
    let second_factor = if account.second_factor { strings::TWO_FACTOR_LOWER } else { "" };
    let row = entry(account, model);
    let detail = strings::dotted([&*row.detail, &source, second_factor]);
    row.with_detail(detail)
}

/// The search for accounts.
pub(super) struct Accounts {
    accounts: Listing<AccountInfo>,
}

impl Accounts {
    pub(super) fn new() -> Self {
        let accounts = Listing::new(|pattern, held| {
            Command::read(Request::Accounts(request::Users { pattern, skip: held.len() as u64, limit: PAGE }))
        });
        Self { accounts }
    }
}

impl Page for Accounts {
    fn title(&self, _: Context<'_>) -> String {
        strings::PEOPLE.to_owned()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::new();
        if self.accounts.filter().is_empty() {
            rows.push(Row::link(strings::INVITE_PEOPLE, Screen::NewInvitation).with_icon(Icon::AddPerson));
            rows.push(Row::link(strings::ADD_A_BOT, Press::push(NewBot::new(Credential::Token))).with_icon(Icon::Plus));
            rows.push(Row::heading(strings::ACCOUNTS));
        }
        let entries =
            self.accounts.items().iter().map(|it| list_entry(it, cx.model).on(Press::push(Account(it.clone()))));
        rows.extend(self.accounts.rows(entries, strings::NO_SUCH_PERSON));
        Content::searchable(self.accounts.search_field(strings::SEARCH_ACCOUNTS), rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.accounts)
    }
}

/// When the account's board was last heard.
pub(super) fn last_heard(account: &AccountInfo) -> String {
    match account.heard_ms {
        0 => strings::NEVER_HEARD.to_owned(),
        heard_ms => strings::last_heard(&strings::day_and_time(heard_ms)),
    }
}

/// One account, with its actions.
pub(super) struct Account(pub(super) AccountInfo);

impl Account {
    fn facts(&self) -> String {
        let devices = match self.0.devices {
            0 => strings::NO_DEVICES.to_owned(),
            count => strings::logged_in_on(
                &strings::count(count, strings::DEVICE_NOUN),
                &strings::calendar_day(self.0.seen_ms),
            ),
        };
        let activity = match (self.0.board, self.0.person.bot) {
            (false, _) => devices,
            // A key counts as a device that is logged in, even if no board has ever used it.
            (true, true) => last_heard(&self.0) + ".",
            (true, false) => strings::devices_and_board(&devices, &last_heard(&self.0)),
        };
        strings::account_facts(&strings::calendar_day(self.0.created_ms), &activity)
    }

    /// How the account logs in, and what an administrator can do about that.
    fn login_rows(&self) -> Vec<Row> {
        let account = &self.0;
        if account.person.bot {
            return Vec::new();
        }
        let method = Method::from_number(account.method).unwrap_or_default();
        let mut rows = vec![Row::text(strings::account_login(method, &account.source_name, account.second_factor))];
        if account.has_other_name_at_source() {
            rows.push(Row::warning(strings::other_name_at_source(&account.person.username, &account.source_name)));
        }
        if account.paused {
            let resume = Command::administer(AdminAct::ResumeLogins, account.person.user);
            rows.push(Row::warning(strings::LOGINS_PAUSED_ABOUT));
            rows.push(Row::link(
                strings::RESUME_LOGINS,
                Write::admin(resume, purpose::administer(AdminAct::ResumeLogins, &account.person.username))
                    .closing(1)
                    .reporting(strings::LOGINS_RESUMED),
            ));
        }
        // An administrator who could reset the factor of another one would only need that one's password.
        if account.second_factor && !account.admin {
            rows.push(self.reset_two_factor_link());
        }
        rows
    }

    fn reset_two_factor_link(&self) -> Row {
        let person = &self.0.person;
        let change =
            administer(AdminAct::ResetSecondFactor, person, strings::DONE_TWO_FACTOR_RESET, CONFIRMATION_AND_ACCOUNT);
        let question = strings::reset_two_factor_question(&handle(person));
        Confirm::new(strings::RESET_TWO_FACTOR_TITLE, question, strings::RESET_TWO_FACTOR, change)
            .dangerous()
            .link(Icon::Smartphone, strings::RESET_TWO_FACTOR_ITEM)
    }

    fn suspension_link(&self) -> Row {
        let person = &self.0.person;
        if !self.0.suspended {
            return suspend(person, CONFIRMATION_AND_ACCOUNT).link(Icon::Block, strings::SUSPEND_ITEM);
        }
        let question = strings::unsuspend_question(&handle(person));
        let change = administer(AdminAct::Unsuspend, person, strings::DONE_UNSUSPENDED, CONFIRMATION_AND_ACCOUNT);
        Confirm::new(strings::END_SUSPENSION_TITLE, question, strings::END_SUSPENSION, change)
            .link(Icon::Check, strings::END_SUSPENSION_ITEM)
    }

    fn step_down_link(&self) -> Row {
        let change = administer(AdminAct::Demote, &self.0.person, strings::DONE_STEPPED_DOWN, CONFIRMATION_AND_ACCOUNT);
        let confirm =
            Confirm::new(strings::STEP_DOWN_TITLE, strings::ADMIN_STEP_DOWN_QUESTION, strings::STEP_DOWN, change);
        confirm.dangerous().link(Icon::Shield, strings::STEP_DOWN_AS_ADMINISTRATOR_ITEM)
    }

    fn demote_link(&self) -> Row {
        let person = &self.0.person;
        let change = administer(AdminAct::Demote, person, strings::DONE_STEPPED_DOWN, CONFIRMATION_AND_ACCOUNT);
        let question = strings::demote_question(&handle(person));
        Confirm::new(format!("{}?", strings::DEMOTE), question, strings::DEMOTE, change)
            .dangerous()
            .link(Icon::Shield, strings::DEMOTE_ITEM)
    }

    fn promote_link(&self) -> Row {
        let person = &self.0.person;
        let change = administer(AdminAct::Promote, person, strings::DONE_PROMOTED, CONFIRMATION_AND_ACCOUNT);
        let question = strings::promote_question(&handle(person));
        let confirm =
            Confirm::new(strings::promote_title(&person.nickname), question, strings::MAKE_ADMINISTRATOR, change);
        confirm.link(Icon::Shield, strings::MAKE_ADMINISTRATOR_ITEM)
    }

    fn reset_link(&self) -> Row {
        let person = self.0.person.clone();
        let question = strings::reset_password_question(&handle(&person));
        let confirm =
            Confirm::new(strings::RESET_PASSWORD_TITLE, question, strings::CREATE_RESET_LINK, move |cx, out| {
                let grant = Grant::reset(&person.username, cx.now_ms);
                Some(grant.create(
                    |code| Command::reset_link(code, person.user),
                    purpose::reset_password(&person.username),
                    CONFIRMATION_AND_ACCOUNT,
                    cx,
                    out,
                ))
            });
        confirm.link(Icon::Key, strings::RESET_PASSWORD_ITEM)
    }

    fn replace_token_link(&self) -> Row {
        let bot = self.0.person.clone();
        let question = strings::replace_token_question(&handle(&bot));
        let confirm = Confirm::new(strings::REPLACE_TOKEN_TITLE, question, strings::REPLACE_TOKEN, move |cx, out| {
            let grant = Grant::Token { username: bot.username.clone() };
            Some(grant.create(
                |token| Command::set_bot_token(bot.user, Some(token)),
                purpose::replace_token(&bot.username),
                CONFIRMATION_AND_ACCOUNT,
                cx,
                out,
            ))
        });
        confirm.link(Icon::Retry, strings::REPLACE_TOKEN_ITEM)
    }

    fn revoke_token_link(&self) -> Row {
        let bot = &self.0.person;
        let change = change(
            Command::set_bot_token(bot.user, None),
            purpose::revoke_token(&bot.username),
            bot,
            strings::DONE_NO_TOKEN,
            CONFIRMATION_AND_ACCOUNT,
        );
        let question = strings::revoke_token_question(&handle(bot));
        Confirm::new(strings::REVOKE_TOKEN_TITLE, question, strings::REVOKE_TOKEN, change)
            .dangerous()
            .link(Icon::Key, strings::REVOKE_TOKEN_ITEM)
    }

    fn replace_key_link(&self) -> Row {
        let bot = self.0.person.clone();
        let question = strings::replace_key_question(&handle(&bot));
        let confirm = Confirm::new(strings::REPLACE_KEY_TITLE, question, strings::REPLACE_KEY, move |cx, out| {
            let grant = Grant::Board { username: bot.username.clone() };
            let replace = |secret: &_| Command::replace_board_key(bot.user, &BoardKey::from_secret(secret));
            Some(grant.create(replace, purpose::replace_key(&bot.username), CONFIRMATION_AND_ACCOUNT, cx, out))
        });
        confirm.link(Icon::Retry, strings::REPLACE_KEY_ITEM)
    }

    fn revoke_key_link(&self) -> Row {
        let bot = &self.0.person;
        let revoke = Command::set_bot_token(bot.user, None);
        let purpose = purpose::revoke_key(&bot.username);
        let change = change(revoke, purpose, bot, strings::DONE_NO_KEY, CONFIRMATION_AND_ACCOUNT);
        Confirm::new(strings::REVOKE_KEY_TITLE, strings::revoke_key_question(&handle(bot)), strings::REVOKE_KEY, change)
            .dangerous()
            .link(Icon::Key, strings::REVOKE_KEY_ITEM)
    }

    fn deletion_links(&self) -> [Row; 2] {
        let person = &self.0.person;
        let webhooks = &self.0.webhooks;
        let confirm = |act, question, button, done| {
            let change = administer(act, person, done, CONFIRMATION_AND_ACCOUNT);
            let lost_webhooks = (!webhooks.is_empty()).then(|| strings::webhooks_stop(&webhooks.join(", ")));
            Confirm::new(strings::delete_account_title(&person.nickname), question, button, change)
                .dangerous()
                .with_warning(lost_webhooks)
        };
        let keeping_messages = strings::delete_account_question(&handle(person));
        let with_messages = strings::erase_account_question(&handle(person));
        [
            confirm(AdminAct::DeleteAccount, keeping_messages, strings::DELETE_ACCOUNT, strings::DONE_DELETED)
                .link(Icon::Trash, strings::DELETE_ACCOUNT_ITEM),
            confirm(AdminAct::EraseAccount, with_messages, strings::DELETE_ACCOUNT_AND_MESSAGES, strings::DONE_ERASED)
                .link(Icon::Trash, strings::DELETE_ACCOUNT_AND_MESSAGES_ITEM),
        ]
    }
}

impl Page for Account {
    fn title(&self, _: Context<'_>) -> String {
        self.0.person.nickname.clone()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let account = &self.0;
        let mut rows = vec![entry(account, cx.model), Row::text(self.facts())];
        rows.extend(self.login_rows());
        rows.extend(remove_profile_link(&account.person, cx.model));
        let rename = Row::link(strings::RENAME_ITEM, Press::push(Rename::of(&account.person))).with_icon(Icon::Edit);
        if account.person.user == cx.model.me() {
            rows.extend([self.step_down_link(), rename]);
        } else if account.admin {
            rows.extend([Row::text(strings::OTHER_ADMINISTRATOR), self.demote_link(), self.suspension_link(), rename]);
        } else {
            if account.suspended {
                rows.extend([self.suspension_link(), rename]);
            } else if account.person.bot && account.board {
                rows.extend([self.replace_key_link(), self.revoke_key_link(), rename, self.suspension_link()]);
            } else if account.person.bot {
                rows.extend([self.replace_token_link(), self.revoke_token_link(), rename, self.suspension_link()]);
            } else {
                // The password of any other account is kept by the directory or the provider.
                if !matches!(Method::from_number(account.method), Some(Method::Directory | Method::Provider)) {
                    rows.push(self.reset_link());
                }
                rows.extend([self.promote_link(), rename, self.suspension_link()]);
            }
            rows.extend(self.deletion_links());
        }
        Content::rows(rows)
    }
}

/// How a question names an account. The user name is unique, which a display name is not.
fn handle(person: &Person) -> String {
    format!("@{}", person.username)
}

/// Returns the callback of a [`Confirm`] that sends a command about an account. The success message is the person's
/// name followed by `done`.
fn change(
    command: Command,
    purpose: String,
    person: &Person,
    done: &str,
    closes: usize,
) -> impl Fn(Context<'_>, &mut Output) -> Option<Event> + use<> {
    let success = format!("{} {done}.", person.nickname);
    move |_, _| Some(Write::admin(command.clone(), &purpose).closing(closes).reporting(&success).into())
}

fn administer(
    act: AdminAct,
    person: &Person,
    done: &str,
    closes: usize,
) -> impl Fn(Context<'_>, &mut Output) -> Option<Event> + use<> {
    change(Command::administer(act, person.user), purpose::administer(act, &person.username), person, done, closes)
}

/// Asks whether to suspend an account. Suspending it closes `closes` pages.
pub(super) fn suspend(person: &Person, closes: usize) -> Confirm {
    let change = administer(AdminAct::Suspend, person, strings::DONE_SUSPENDED, closes);
    let question = strings::suspend_question(&handle(person));
    Confirm::new(strings::suspend_title(&person.nickname), question, strings::SUSPEND, change).dangerous()
}

/// The form for the names of an account.
struct Rename {
    old: Person,
    username: String,
    nickname: String,
}

impl Rename {
    fn of(person: &Person) -> Self {
        Self { old: person.clone(), username: person.username.clone(), nickname: person.nickname.clone() }
    }
}

impl Page for Rename {
    fn title(&self, _: Context<'_>) -> String {
        strings::RENAME.to_owned()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let fields = vec![
            FormField::new(Field::Name, strings::DISPLAY_NAME, &self.nickname),
            FormField::new(Field::Username, strings::USERNAME, &self.username),
        ];
        Content::form(fields, vec![Row::button(strings::SAVE, Press::Submit)])
    }

    fn type_text(&mut self, field: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        if field == Field::Username {
            self.username = text;
        } else {
            self.nickname = text;
        }
        None
    }

    fn submit(&mut self, _: Option<Field>, _: Context<'_>, _: &mut Output) -> Option<Event> {
        let username = self.username.trim().to_owned();
        // An account without a display name of its own goes on showing its user name.
        let nickname = if self.nickname.trim() == self.old.username { &username } else { self.nickname.trim() };
        let renamed = Person { nickname: nickname.to_owned(), username, ..self.old.clone() };
        let command = Command::rename(renamed.user, &renamed.username, &renamed.nickname);
        let purpose = purpose::rename(&self.old.username, &renamed.username, &renamed.nickname);
        let change = change(command, purpose, &renamed, strings::DONE_RENAMED, CONFIRMATION_AND_ACCOUNT + 1);
        let question = strings::rename_question(&renamed.nickname, &handle(&renamed));
        Some(Event::push(Confirm::new(format!("{}?", strings::RENAME), question, strings::RENAME, change)))
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (self.username != self.old.username || self.nickname != self.old.nickname).then_some(Unsaved::Entry)
    }
}

/// What a new bot logs in with.
#[derive(Clone, Copy)]
pub(super) enum Credential {
    Token,
    BoardKey,
}

/// The form that creates a bot account, for a program or for a board.
pub(super) struct NewBot {
    credential: Credential,
    username: String,
}

impl NewBot {
    pub(super) fn new(credential: Credential) -> Self {
        Self { credential, username: String::new() }
    }
}

impl Page for NewBot {
    fn title(&self, _: Context<'_>) -> String {
        let title = match self.credential {
            Credential::Token => strings::NEW_BOT,
            Credential::BoardKey => strings::NEW_BOARD,
        };
        title.to_owned()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let (about, add) = match self.credential {
            Credential::Token => (strings::BOT_ABOUT, strings::ADD_BOT),
            Credential::BoardKey => (strings::BOARD_ABOUT, strings::ADD_BOARD),
        };
        let rows = vec![Row::text(about), Row::button(add, Press::Submit)];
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
        let (grant, purpose) = match self.credential {
            Credential::Token => (Grant::Token { username: username.to_owned() }, purpose::add_bot(username)),
            Credential::BoardKey => (Grant::Board { username: username.to_owned() }, purpose::add_board(username)),
        };
        let add = |secret: &_| match self.credential {
            Credential::Token => Command::add_bot(username, "", secret),
            Credential::BoardKey => Command::add_board(username, &BoardKey::from_secret(secret)),
        };
        Some(grant.create(add, purpose, 1, cx, out))
    }

    fn unsaved(&self, _: Context<'_>) -> Option<Unsaved> {
        (!self.username.trim().is_empty()).then_some(Unsaved::Entry)
    }
}
