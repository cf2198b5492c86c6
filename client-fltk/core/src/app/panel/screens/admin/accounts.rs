//! The pages about accounts and bots.

use std::fmt::Display;

use wire::v2::request::Method;
use wire::v2::{Request, request};

use super::super::people::remove_profile_link;
use crate::admin::{AccountInfo, AdminAct};
use crate::app::base::{Output, Screen};
use crate::app::context::Context;
use crate::app::panel::common::{Confirm, Grant, Listing, PAGE};
use crate::app::panel::form::{Field, FormField, Status};
use crate::app::panel::page::{Content, Event, List, Page, Press, Row, Unsaved, Write};
use crate::app::strings::{self, Bilingual, purpose};
use crate::board::BoardKey;
use crate::command::Command;
use crate::icon::Icon;
use crate::model::{Model, Person};

/// Number of pages to close after a change to an account: the confirmation, and the account's page, which is then
/// outdated.
const CONFIRMATION_AND_ACCOUNT: usize = 2;

fn entry(account: &AccountInfo, model: &Model) -> Row {
    let tag = if account.suspended {
        strings::SUSPENDED.tr()
    } else if account.paused {
        strings::LOGINS_PAUSED.tr()
    } else if account.admin {
        strings::ADMINISTRATOR.tr()
    } else {
        ""
    };
    Row::person(model, &account.person, tag)
}

/// The entry of an account in the list, which also says how it logs in unless that is with a local password alone.
fn list_entry(account: &AccountInfo, model: &Model) -> Row {
    let source = match (Method::from_number(account.method), account.has_other_name_at_source()) {
        (Some(Method::Directory), true) => strings::name_in_directory(&account.source_name),
        (Some(Method::Directory), false) => strings::DIRECTORY_TAG.to_string(),
        (Some(Method::Provider), true) => strings::name_at_provider(&account.source_name),
        (Some(Method::Provider), false) => strings::PROVIDER_TAG.to_string(),
        (Some(Method::Password | Method::Link) | None, _) => String::new(),
    };
    let second_factor = if account.second_factor { strings::TWO_FACTOR_TAG.tr() } else { "" };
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
        strings::PEOPLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let mut rows = Vec::new();
        if self.accounts.filter().is_empty() {
            rows.push(Row::link(strings::INVITE_PEOPLE.tr(), Screen::NewInvitation).with_icon(Icon::AddPerson));
            rows.push(
                Row::link(strings::ADD_A_BOT.tr(), Press::push(NewBot::new(Credential::Token))).with_icon(Icon::Plus),
            );
            rows.push(Row::heading(strings::ACCOUNTS.tr()));
        }
        let entries =
            self.accounts.items().iter().map(|it| list_entry(it, cx.model).on(Press::push(Account(it.clone()))));
        rows.extend(self.accounts.rows(entries, strings::NO_SUCH_PERSON.tr()));
        Content::searchable(self.accounts.search_field(strings::SEARCH_ACCOUNTS.tr()), rows)
    }

    fn list(&mut self) -> Option<&mut dyn List> {
        Some(&mut self.accounts)
    }
}

/// When the account's board was last heard.
pub(super) fn last_heard(account: &AccountInfo) -> String {
    match account.heard_ms {
        0 => strings::NEVER_HEARD.to_string(),
        heard_ms => strings::last_heard(&strings::day_and_time(heard_ms)),
    }
}

/// One account, with its actions.
pub(super) struct Account(pub(super) AccountInfo);

impl Account {
    fn facts(&self) -> String {
        let account = &self.0;
        let mut lines = vec![strings::created_on(&strings::calendar_day(account.created_ms))];
        // A key counts as a device that is logged in, even if no board has ever used it.
        if !(account.board && account.person.bot) {
            lines.push(match account.devices {
                0 => strings::NO_DEVICES.to_string(),
                count => strings::logged_in_on(count, &strings::calendar_day(account.seen_ms)),
            });
        }
        if account.board {
            lines.push(match account.heard_ms {
                0 => strings::BOARD_NEVER_HEARD.to_string(),
                heard_ms => strings::board_last_heard(&strings::day_and_time(heard_ms)),
            });
        }
        lines.join("\n")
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
            rows.push(Row::warning(strings::LOGINS_PAUSED_ABOUT.tr()));
            rows.push(Row::link(
                strings::RESUME_LOGINS.tr(),
                Write::admin(resume, purpose::administer(AdminAct::ResumeLogins, &account.person.username))
                    .closing(1)
                    .reporting(strings::LOGINS_RESUMED.tr()),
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
            administer(AdminAct::ResetSecondFactor, person, strings::two_factor_reset, CONFIRMATION_AND_ACCOUNT);
        let question = Bilingual::of(|| strings::reset_two_factor_question(&handle(person)));
        Confirm::new(strings::RESET_TWO_FACTOR_TITLE.tr(), question, strings::RESET_TWO_FACTOR.tr(), change)
            .dangerous()
            .link(Icon::Smartphone, strings::RESET_TWO_FACTOR_ITEM.tr())
    }

    fn suspension_link(&self) -> Row {
        let person = &self.0.person;
        if !self.0.suspended {
            return suspend(person, CONFIRMATION_AND_ACCOUNT).link(Icon::Block, strings::SUSPEND_ITEM.tr());
        }
        let question = Bilingual::of(|| strings::unsuspend_question(&handle(person)));
        let change = administer(AdminAct::Unsuspend, person, strings::account_unsuspended, CONFIRMATION_AND_ACCOUNT);
        Confirm::new(strings::END_SUSPENSION_TITLE.tr(), question, strings::END_SUSPENSION.tr(), change)
            .link(Icon::Check, strings::END_SUSPENSION_ITEM.tr())
    }

    fn step_down_link(&self) -> Row {
        let change = administer(AdminAct::Demote, &self.0.person, strings::account_demoted, CONFIRMATION_AND_ACCOUNT);
        let confirm = Confirm::new(
            strings::STEP_DOWN_TITLE.tr(),
            strings::ADMIN_STEP_DOWN_QUESTION,
            strings::STEP_DOWN.tr(),
            change,
        );
        confirm.dangerous().link(Icon::Shield, strings::STEP_DOWN_AS_ADMINISTRATOR_ITEM.tr())
    }

    fn demote_link(&self) -> Row {
        let person = &self.0.person;
        let change = administer(AdminAct::Demote, person, strings::account_demoted, CONFIRMATION_AND_ACCOUNT);
        let question = Bilingual::of(|| strings::demote_question(&handle(person)));
        Confirm::new(strings::DEMOTE_TITLE.tr(), question, strings::DEMOTE.tr(), change)
            .dangerous()
            .link(Icon::Shield, strings::DEMOTE_ITEM.tr())
    }

    fn promote_link(&self) -> Row {
        let person = &self.0.person;
        let change = administer(AdminAct::Promote, person, strings::account_promoted, CONFIRMATION_AND_ACCOUNT);
        let question = Bilingual::of(|| strings::promote_question(&handle(person)));
        let confirm =
            Confirm::new(strings::promote_title(&person.nickname), question, strings::MAKE_ADMINISTRATOR.tr(), change);
        confirm.link(Icon::Shield, strings::MAKE_ADMINISTRATOR_ITEM.tr())
    }

    fn reset_link(&self) -> Row {
        let person = self.0.person.clone();
        let question = Bilingual::of(|| strings::reset_password_question(&handle(&person)));
        let confirm = Confirm::new(
            strings::RESET_PASSWORD_TITLE.tr(),
            question,
            strings::CREATE_RESET_LINK.tr(),
            move |cx, out| {
                let grant = Grant::reset(&person.username, cx.now_ms);
                Some(grant.create(
                    |code| Command::reset_link(code, person.user),
                    purpose::reset_password(&person.username),
                    CONFIRMATION_AND_ACCOUNT,
                    cx,
                    out,
                ))
            },
        );
        confirm.link(Icon::Key, strings::RESET_PASSWORD_ITEM.tr())
    }

    fn replace_token_link(&self) -> Row {
        let bot = self.0.person.clone();
        let question = Bilingual::of(|| strings::replace_token_question(&handle(&bot)));
        let confirm =
            Confirm::new(strings::REPLACE_TOKEN_TITLE.tr(), question, strings::REPLACE_TOKEN.tr(), move |cx, out| {
                let grant = Grant::Token { username: bot.username.clone() };
                Some(grant.create(
                    |token| Command::set_bot_token(bot.user, Some(token)),
                    purpose::replace_token(&bot.username),
                    CONFIRMATION_AND_ACCOUNT,
                    cx,
                    out,
                ))
            });
        confirm.link(Icon::Retry, strings::REPLACE_TOKEN_ITEM.tr())
    }

    fn revoke_token_link(&self) -> Row {
        let bot = &self.0.person;
        let change = change(
            Command::set_bot_token(bot.user, None),
            purpose::revoke_token(&bot.username),
            bot,
            strings::token_revoked,
            CONFIRMATION_AND_ACCOUNT,
        );
        let question = Bilingual::of(|| strings::revoke_token_question(&handle(bot)));
        Confirm::new(strings::REVOKE_TOKEN_TITLE.tr(), question, strings::REVOKE_TOKEN.tr(), change)
            .dangerous()
            .link(Icon::Key, strings::REVOKE_TOKEN_ITEM.tr())
    }

    fn replace_key_link(&self) -> Row {
        let bot = self.0.person.clone();
        let question = Bilingual::of(|| strings::replace_key_question(&handle(&bot)));
        let confirm =
            Confirm::new(strings::REPLACE_KEY_TITLE.tr(), question, strings::REPLACE_KEY.tr(), move |cx, out| {
                let grant = Grant::Board { username: bot.username.clone() };
                let replace = |secret: &_| Command::replace_board_key(bot.user, &BoardKey::from_secret(secret));
                Some(grant.create(replace, purpose::replace_key(&bot.username), CONFIRMATION_AND_ACCOUNT, cx, out))
            });
        confirm.link(Icon::Retry, strings::REPLACE_KEY_ITEM.tr())
    }

    fn revoke_key_link(&self) -> Row {
        let bot = &self.0.person;
        let revoke = Command::set_bot_token(bot.user, None);
        let purpose = purpose::revoke_key(&bot.username);
        let change = change(revoke, purpose, bot, strings::key_revoked, CONFIRMATION_AND_ACCOUNT);
        Confirm::new(
            strings::REVOKE_KEY_TITLE.tr(),
            Bilingual::of(|| strings::revoke_key_question(&handle(bot))),
            strings::REVOKE_KEY.tr(),
            change,
        )
        .dangerous()
        .link(Icon::Key, strings::REVOKE_KEY_ITEM.tr())
    }

    fn deletion_links(&self) -> [Row; 2] {
        let person = &self.0.person;
        let AccountInfo { webhooks, alarm_rooms, .. } = &self.0;
        let lost_rooms = (!alarm_rooms.is_empty()).then(|| strings::alarm_rooms_lose_owner(&alarm_rooms.join(", ")));
        let lost_webhooks = (!webhooks.is_empty()).then(|| strings::webhooks_stop(&webhooks.join(", ")));
        let warning = [lost_rooms, lost_webhooks].into_iter().flatten().reduce(|first, next| format!("{first} {next}"));
        let confirm = |act, question: Bilingual, button, done: SuccessText| {
            let change = administer(act, person, done, CONFIRMATION_AND_ACCOUNT);
            Confirm::new(strings::delete_account_title(&person.nickname), question, button, change)
                .dangerous()
                .with_warning(warning.clone())
        };
        let keeping_messages = Bilingual::of(|| strings::delete_account_question(&handle(person)));
        let with_messages = Bilingual::of(|| strings::erase_account_question(&handle(person)));
        [
            confirm(AdminAct::DeleteAccount, keeping_messages, strings::DELETE_ACCOUNT.tr(), strings::account_deleted)
                .link(Icon::Trash, strings::DELETE_ACCOUNT_ITEM.tr()),
            confirm(
                AdminAct::EraseAccount,
                with_messages,
                strings::DELETE_ACCOUNT_AND_MESSAGES.tr(),
                strings::account_erased,
            )
            .link(Icon::Trash, strings::DELETE_ACCOUNT_AND_MESSAGES_ITEM.tr()),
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
        let rename =
            Row::link(strings::RENAME_ITEM.tr(), Press::push(Rename::of(&account.person))).with_icon(Icon::Edit);
        if account.person.user == cx.model.me() {
            rows.extend([self.step_down_link(), rename]);
        } else if account.admin {
            rows.extend([
                Row::text(strings::OTHER_ADMINISTRATOR.tr()),
                self.demote_link(),
                self.suspension_link(),
                rename,
            ]);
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

/// Words the success of a change, given the name of the account.
type SuccessText = fn(&dyn Display) -> String;

/// Returns the callback of a [`Confirm`] that sends a command about an account.
fn change(
    command: Command,
    purpose: String,
    person: &Person,
    done: SuccessText,
    closes: usize,
) -> impl Fn(Context<'_>, &mut Output) -> Option<Event> + use<> {
    let success = done(&person.nickname);
    move |_, _| Some(Write::admin(command.clone(), &purpose).closing(closes).reporting(&success).into())
}

fn administer(
    act: AdminAct,
    person: &Person,
    done: SuccessText,
    closes: usize,
) -> impl Fn(Context<'_>, &mut Output) -> Option<Event> + use<> {
    change(Command::administer(act, person.user), purpose::administer(act, &person.username), person, done, closes)
}

/// Asks whether to suspend an account. Suspending it closes `closes` pages.
pub(super) fn suspend(person: &Person, closes: usize) -> Confirm {
    let change = administer(AdminAct::Suspend, person, strings::account_suspended, closes);
    let question = Bilingual::of(|| strings::suspend_question(&handle(person)));
    Confirm::new(strings::suspend_title(&person.nickname), question, strings::SUSPEND.tr(), change).dangerous()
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
        strings::RENAME.to_string()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let fields = vec![
            FormField::new(Field::Name, strings::DISPLAY_NAME.tr(), &self.nickname),
            FormField::new(Field::Username, strings::USERNAME.tr(), &self.username),
        ];
        Content::form(fields, vec![Row::button(strings::SAVE.tr(), Press::Submit)])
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
        let change = change(command, purpose, &renamed, strings::account_renamed, CONFIRMATION_AND_ACCOUNT + 1);
        let question = Bilingual::of(|| strings::rename_question(&renamed.nickname, &handle(&renamed)));
        Some(Event::push(Confirm::new(strings::RENAME_TITLE.tr(), question, strings::RENAME.tr(), change)))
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
            Credential::Token => strings::NEW_BOT.tr(),
            Credential::BoardKey => strings::NEW_BOARD.tr(),
        };
        title.to_owned()
    }

    fn describe(&self, _: Context<'_>) -> Content {
        let (about, add) = match self.credential {
            Credential::Token => (strings::BOT_ABOUT.tr(), strings::ADD_BOT.tr()),
            Credential::BoardKey => (strings::BOARD_ABOUT.tr(), strings::ADD_BOARD.tr()),
        };
        let rows = vec![Row::text(about), Row::button(add, Press::Submit)];
        Content::form(vec![FormField::new(Field::Name, strings::USERNAME.tr(), &self.username)], rows)
    }

    fn type_text(&mut self, _: Field, text: String, _: Context<'_>, _: &mut Output) -> Option<Event> {
        self.username = text;
        None
    }

    fn submit(&mut self, _: Option<Field>, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let username = self.username.trim();
        if username.is_empty() {
            return Some(Status::error_in(Field::Name, strings::ENTER_A_USERNAME.tr()).into());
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
