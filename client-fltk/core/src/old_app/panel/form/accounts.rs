//! Describes the screens about accounts, bots and webhooks.

use super::{FormField, Question, Row, RowKind, with_state};
use crate::admin::AccountInfo;
use crate::model::{self, Person};
use crate::old_app::panel::admin::{AccountAction, Action, AdminScreen};
use crate::old_app::panel::state::{Field, Input, Page, Screen};
use crate::old_app::{App, Msg, Tab, strings};

fn entry(app: &App, account: &AccountInfo) -> Row {
    let tag = match () {
        () if account.suspended => strings::SUSPENDED,
        () if account.admin => strings::ADMINISTRATOR,
        () => "",
    };
    Row::person(&app.model, &account.person, tag, false)
}

pub(super) fn list(app: &App, page: &Page) -> Vec<Row> {
    let accounts = page.listing.admin.accounts.iter();
    let open = |account: &AccountInfo| Input::Push(AdminScreen::Account(Box::new(account.clone())).into());
    let entries = accounts.map(|account| entry(app, account).on(open(account))).collect();
    let mut rows = Vec::new();
    if page.filter.is_empty() {
        rows.push(Row::link(strings::INVITE_PEOPLE, Input::Push(AdminScreen::NewInvitation.into())));
        rows.push(Row::link(strings::ADD_A_BOT, Input::Push(AdminScreen::NewBot.into())));
        rows.push(Row::new(RowKind::Heading, strings::ACCOUNTS));
    }
    rows.extend(with_state(entries, &page.listing, strings::NO_SUCH_PERSON));
    rows
}

pub(super) fn one(app: &App, account: &AccountInfo) -> Vec<Row> {
    let person = &account.person;
    let devices = match account.devices {
        0 => strings::NO_DEVICES.to_owned(),
        devices => {
            let (devices, seen) =
                (strings::count(devices, strings::DEVICE_NOUN), strings::calendar_day(account.seen_ms));
            strings::logged_in_on(&devices, &seen)
        }
    };
    let facts = strings::account_facts(&strings::calendar_day(account.created_ms), &devices);
    let mut rows = vec![entry(app, account), Row::text(facts)];
    rows.extend(super::people::moderation(&app.model, person));
    let link = |label, action| Row::confirm_link(&app.model, label, Action::Account(action, person.clone()));
    let rename = Row::link(strings::RENAME_ITEM, Input::Push(AdminScreen::Rename(Some(person.clone())).into()));
    if person.user == app.model.me() {
        rows.push(link(strings::STEP_DOWN_AS_ADMINISTRATOR_ITEM, AccountAction::StepDown));
        rows.push(rename);
        return rows;
    }
    if account.admin {
        rows.push(Row::text(strings::OTHER_ADMINISTRATOR));
        rows.push(link(strings::DEMOTE_ITEM, AccountAction::Demote));
        rows.push(match account.suspended {
            true => link(strings::END_SUSPENSION_ITEM, AccountAction::Unsuspend),
            false => link(strings::SUSPEND_ITEM, AccountAction::Suspend),
        });
        rows.push(rename);
        return rows;
    }
    if account.suspended {
        rows.push(link(strings::END_SUSPENSION_ITEM, AccountAction::Unsuspend));
    } else if person.bot {
        rows.push(link(strings::REPLACE_TOKEN_ITEM, AccountAction::ReplaceToken));
        rows.push(link(strings::REVOKE_TOKEN_ITEM, AccountAction::RevokeToken));
    } else {
        rows.push(link(strings::RESET_PASSWORD_ITEM, AccountAction::ResetLink));
        rows.push(link(strings::MAKE_ADMINISTRATOR_ITEM, AccountAction::Promote));
    }
    rows.push(rename);
    rows.extend((!account.suspended).then(|| link(strings::SUSPEND_ITEM, AccountAction::Suspend)));
    rows.push(link(strings::DELETE_ACCOUNT_ITEM, AccountAction::Delete));
    rows.push(link(strings::DELETE_ACCOUNT_AND_MESSAGES_ITEM, AccountAction::Erase));
    rows
}

pub(super) fn rename(app: &App, page: &Page, person: Option<&Person>) -> (Vec<FormField>, Vec<Row>) {
    let field = |field, label, typed: &Option<String>, old: &str| FormField {
        field,
        label,
        hint: "",
        value: typed.as_deref().unwrap_or(old).to_owned(),
    };
    let fields = match person {
        Some(old) => vec![
            field(Field::Name, strings::DISPLAY_NAME, &page.edits.name, &old.nickname),
            field(Field::Username, strings::USERNAME, &page.edits.username, &old.username),
        ],
        None => vec![field(Field::Name, strings::NAME, &page.edits.name, app.organisation())],
    };
    (fields, vec![Row::button(strings::SAVE, Input::Submit)])
}

pub(super) fn new_bot(page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let value = page.edits.name.clone().unwrap_or_default();
    let about = strings::BOT_ABOUT;
    let field = FormField { field: Field::Name, label: strings::USERNAME, hint: "", value };
    (vec![field], vec![Row::text(about), Row::button(strings::ADD_BOT, Input::Submit)])
}

pub(super) fn new_webhook(page: &Page) -> (Vec<FormField>, Vec<Row>) {
    let value = page.edits.name.clone().unwrap_or_default();
    let field = FormField { field: Field::Name, label: strings::NAME, hint: strings::WEBHOOK_NAME_HINT, value };
    (vec![field], vec![Row::text(strings::WEBHOOK_ABOUT), Row::button(strings::ADD_WEBHOOK, Input::Submit)])
}

pub(super) fn question(action: AccountAction, person: &Person) -> Question {
    // The user name is unique, which a nickname is not.
    let (name, user) = (&person.nickname, format!("@{}", person.username));
    let (title, button, is_danger, text) = match action {
        AccountAction::Promote => {
            (strings::promote_title(&name), strings::MAKE_ADMINISTRATOR, false, strings::promote_question(&user))
        }
        AccountAction::Rename => {
            (format!("{}?", strings::RENAME), strings::RENAME, false, strings::rename_question(&name, &user))
        }
        AccountAction::Demote => {
            (format!("{}?", strings::DEMOTE), strings::DEMOTE, true, strings::demote_question(&user))
        }
        AccountAction::StepDown => (
            strings::STEP_DOWN_TITLE.to_owned(),
            strings::STEP_DOWN,
            true,
            strings::ADMIN_STEP_DOWN_QUESTION.to_owned(),
        ),
        AccountAction::Suspend => {
            (strings::suspend_title(&name), strings::SUSPEND, true, strings::suspend_question(&user))
        }
        AccountAction::Unsuspend => (
            strings::END_SUSPENSION_TITLE.to_owned(),
            strings::END_SUSPENSION,
            false,
            strings::unsuspend_question(&user),
        ),
        AccountAction::ResetLink => (
            strings::RESET_PASSWORD_TITLE.to_owned(),
            strings::CREATE_RESET_LINK,
            false,
            strings::reset_password_question(&user),
        ),
        AccountAction::ReplaceToken => (
            strings::REPLACE_TOKEN_TITLE.to_owned(),
            strings::REPLACE_TOKEN,
            false,
            strings::replace_token_question(&user),
        ),
        AccountAction::RevokeToken => {
            (strings::REVOKE_TOKEN_TITLE.to_owned(), strings::REVOKE_TOKEN, true, strings::revoke_token_question(&user))
        }
        AccountAction::Delete => (
            strings::delete_account_title(&name),
            strings::DELETE_ACCOUNT,
            true,
            strings::delete_account_question(&user),
        ),
        AccountAction::Erase => (
            strings::delete_account_title(&name),
            strings::DELETE_ACCOUNT_AND_MESSAGES,
            true,
            strings::erase_account_question(&user),
        ),
    };
    Question { title, text, button, is_danger }
}

pub(super) fn reset_warning(time_ms: u64) -> Vec<Row> {
    vec![
        Row::new(RowKind::Warning, model::reset_warning(&strings::day_and_time(time_ms))),
        Row::text(strings::RESET_WARNING_ABOUT),
        Row::msg_link(strings::CHANGE_PASSWORD_IN_SETTINGS, Msg::Tab(Tab::Settings)),
        Row::new(RowKind::Cancel, strings::THAT_WAS_ME).on(Input::Close),
    ]
}

/// Names the webhooks that end with an account whose deletion is being confirmed.
pub(super) fn lost_webhooks(app: &App, action: &Action) -> Option<Row> {
    let Action::Account(AccountAction::Delete | AccountAction::Erase, _) = action else { return None };
    let Screen::Admin(AdminScreen::Account(account)) = &app.panel.pages.iter().nth_back(1)?.screen else { return None };
    (!account.webhooks.is_empty())
        .then(|| Row::new(RowKind::Warning, strings::webhooks_stop(&account.webhooks.join(", "))))
}
