//! The answers of the driver, by the [`Purpose`] of their commands.

use wire::v2::Code;

use super::navigation::{jump, open};
use super::panel::state::{Input, Screen};
use super::panel::update::{self as panel, Outcome};
use super::push;
use super::{App, Cmd, Purpose, Setting, completion, files, login, messages, route, sending, settings, strings};
use crate::command::{Answer, Command, Failure};
use crate::model::is_orphaned;

pub(super) fn answered(app: &mut App, purpose: Purpose, outcome: Result<Answer, Failure>) -> Vec<Cmd> {
    match (purpose, outcome) {
        (Purpose::Draft(conversation), outcome) => app.drafts.answered(conversation, outcome.is_ok(), app.now_ms),
        (Purpose::Fetch(serial), outcome) => return files::fetched(app, serial, outcome),
        // In these cases the driver has not taken the message.
        (
            Purpose::Sending { conversation, text, files },
            Err(Failure::Busy(why) | Failure::LogInNeeded(why) | Failure::NotNow(why)),
        ) => {
            files::put_back(app, conversation, files);
            return sending::put_back(app, conversation, &text, &why);
        }
        // The room shows the reason for as long as the refused message is there.
        (Purpose::Sending { conversation, .. }, Err(Failure::Refused(_))) if app.model.room(conversation).is_some() => {
        }
        (Purpose::Sending { .. }, Err(Failure::Cancelled)) => {}
        (Purpose::Detaching { conversation, caption }, Ok(Answer::Count(0))) if !caption.is_empty() => {
            return sending::append_to_draft(app, conversation, &caption);
        }
        (Purpose::Sending { .. } | Purpose::Detaching { .. } | Purpose::ReportFailure, Ok(_))
        | (Purpose::Nothing, _) => {}
        (Purpose::Editing { conversation, text }, Err(failure)) => {
            return sending::put_edit_back(app, conversation, &text, &strings::failure(&failure));
        }
        (Purpose::Quote { conversation, number }, outcome) => {
            messages::quote_fetched(app, conversation, number, &outcome)
        }
        (Purpose::Completion { conversation, typed }, Ok(Answer::Members { members, .. })) => {
            completion::listed(app, conversation, &typed, &members);
        }
        (Purpose::Completion { typed, .. }, Ok(Answer::People { people, .. })) => {
            return completion::meet(app, &typed, &people);
        }
        (Purpose::Locating(id), Ok(Answer::Messages { messages, .. })) if app.panel.screen() == Some(&Screen::Date) => {
            let last = app.model.conversations.get(&id).map_or(0, |found| found.last_number);
            app.panel.close();
            return jump(app, id, messages.first().map_or(last, |first| first.number));
        }
        (Purpose::Locating(_), Err(failure)) => panel::search::fail(app, strings::failure(&failure)),
        (Purpose::Editing { .. } | Purpose::Completion { .. } | Purpose::Locating(_), _) => {}
        (Purpose::Login, ref outcome) if let Some(next) = login::steps::advance(app, outcome) => return vec![next],
        (purpose @ (Purpose::Challenge | Purpose::LoginLink | Purpose::Security), outcome) => {
            return Vec::from_iter(login::steps::answered(app, &purpose, outcome));
        }
        (Purpose::Login, Ok(_)) => {
            let is_new = app.login.is_signup && app.login.reset_of().is_none();
            login::entered(app);
            // The node's default is that of the original, whose clients expect it.
            return Vec::from_iter(is_new.then(|| Cmd::Ask(settings::no_view_limit(), Purpose::Nothing)));
        }
        (Purpose::Login, Err(failure)) => app.login.refused(&failure),
        (Purpose::Invitation, outcome) => return login::looked_up(app, outcome),
        (Purpose::Push(step), outcome) => return Vec::from_iter(push::answered(app, step, outcome)),
        (Purpose::About, outcome) => return login::described(app, outcome),
        (Purpose::Policy, Ok(Answer::Policy(policy))) => app.policy = Some(policy),
        (Purpose::ReportCount, Ok(Answer::Reports(page))) => app.report_count.set(&page),
        (Purpose::Alerts, Ok(Answer::Health(health))) => panel::admin::polled(app, health),
        (Purpose::Policy | Purpose::ReportCount | Purpose::Alerts, _) => {}
        (Purpose::Reauthenticate { page, action }, outcome) => {
            return panel::admin::reauthenticated(app, page, action, outcome.err().as_ref().map(refusal));
        }
        (Purpose::Admin { page, action, secret }, outcome) => {
            return panel::admin::applied(app, page, &action, secret.as_ref(), outcome);
        }
        // A late answer must not replace what the user has chosen since.
        (ref purpose @ (Purpose::Opening(_) | Purpose::Linked { .. }), _) if app.opening.as_ref() != Some(purpose) => {}
        (Purpose::Opening(_), Ok(Answer::Opened(id))) => return open(app, id),
        (Purpose::Linked { place, skip }, Ok(Answer::Rooms(rooms))) => {
            return route::found_rooms(app, place, skip, &rooms);
        }
        (Purpose::History { conversation, before }, outcome) => history(app, conversation, before, outcome),
        (Purpose::People { serial }, outcome) if serial == app.search.serial => {
            app.search.awaits_people = false;
            match outcome {
                Ok(Answer::People { people, total, .. }) => {
                    app.search.people.extend(people);
                    app.search.total = total;
                }
                Ok(_) => {}
                Err(Failure::Offline(_)) => app.search.failure = Some(strings::SEARCH_OFFLINE.to_owned()),
                Err(failure) => app.search.failure = Some(strings::failure(&failure)),
            }
        }
        (Purpose::Rooms(serial), outcome) if serial == app.search.serial => {
            app.search.awaits_rooms = false;
            if let Ok(Answer::Rooms(rooms)) = outcome {
                app.search.rooms = rooms.items;
            }
        }
        (Purpose::People { .. } | Purpose::Rooms(_), _) => {}
        (Purpose::Membership { conversation, user }, outcome) => {
            completion::found_members(app, conversation, user, outcome)
        }
        (Purpose::Listing { serial, is_next }, outcome) => return panel::listed(app, serial, is_next, outcome),
        (Purpose::Room { page, change }, outcome) => match panel::applied(app, page, change, outcome) {
            Outcome::Cmds(cmds) => return cmds,
            Outcome::Open(id, screen) => {
                let mut cmds = open(app, id);
                cmds.extend(screen.into_iter().flat_map(|screen| panel::input(app, Input::Show(screen))));
                return cmds;
            }
        },
        (Purpose::Setting(Setting::Password), Ok(_)) => {
            app.settings.show_result(Setting::Password, true, strings::PASSWORD_CHANGED);
            return vec![Cmd::ClearSettings, Cmd::Ask(Command::devices(), Purpose::Devices)];
        }
        (Purpose::Setting(setting), Ok(_)) => app.settings.show_result(setting, true, strings::SAVED),
        (Purpose::Setting(setting), Err(failure)) => app.settings.show_result(setting, false, refusal(&failure)),
        (Purpose::Devices, Ok(Answer::Devices(devices))) => app.settings.devices = devices,
        (Purpose::Devices, Ok(_)) => return vec![Cmd::Ask(Command::devices(), Purpose::Devices)],
        // An empty list shows that the devices are not known.
        (Purpose::Devices, Err(_)) => {}
        (Purpose::CountUnread, Ok(Answer::Lost(loss))) => {
            app.settings.waiting = None;
            app.settings.result = None;
            app.settings.loss = Some(loss);
            app.prompted_ms = app.now_ms;
        }
        (Purpose::CountUnread | Purpose::DeleteAccount, Err(failure)) => {
            app.settings.show_result(Setting::Account, false, refusal(&failure))
        }
        (Purpose::CountUnread | Purpose::DeleteAccount, Ok(_)) => app.settings.waiting = None,
        (
            Purpose::ReportFailure
            | Purpose::Opening(_)
            | Purpose::Linked { .. }
            | Purpose::Sending { .. }
            | Purpose::Detaching { .. },
            Err(failure),
        ) => app.notice = notice(&failure),
        (Purpose::Opening(_) | Purpose::Linked { .. }, Ok(_)) => {}
    }
    Vec::new()
}

/// Text of a failure under its field.
fn refusal(failure: &Failure) -> String {
    match failure {
        Failure::Refused(refusal) if refusal.code == Code::WrongPassword => strings::INCORRECT_PASSWORD.to_owned(),
        failure => strings::failure(failure),
    }
}

/// Text of a failure that belongs to no field.
fn notice(failure: &Failure) -> Option<String> {
    match failure {
        Failure::Refused(refusal) if refusal.code == Code::PeerGone => Some(strings::PEER_GONE.to_owned()),
        failure => Some(strings::failure(failure)),
    }
}

fn history(app: &mut App, conversation: u64, before: u64, outcome: Result<Answer, Failure>) {
    let Some(chat) = app.chat.as_mut().filter(|chat| chat.id == conversation) else { return };
    chat.fetching_before = None;
    let Some(found) = app.model.conversations.get(&conversation) else { return };
    match outcome {
        Ok(Answer::Messages { messages, more, stale, .. }) => {
            let numbers: Vec<_> = messages.iter().map(|message| message.number).collect();
            let last = before.saturating_sub(1);
            // An empty page from disk is the beginning only if no node will ever have more.
            let if_empty = if found.is_left() || is_orphaned(conversation) { before } else { last };
            if stale && !found.spans.covers(numbers.iter().copied().min().unwrap_or(if_empty), last) {
                // The messages are from disk, and others may be missing between them.
                chat.history_unavailable = true;
                numbers.iter().for_each(|&number| chat.loaded.add(number, number));
            } else {
                chat.arrived(found, before, &numbers, more);
            }
        }
        Ok(_) => {}
        Err(_) => chat.history_unavailable = true,
    }
}
