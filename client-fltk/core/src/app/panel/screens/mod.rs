//! The pages of the panel, by subject.

mod account;
mod admin;
mod alarms;
mod links;
mod messages;
mod people;
mod rooms;

use super::page::Page;
use crate::app::base::Screen;
use crate::app::context::Context;

/// Creates the page for `screen`. Returns `None` if the page needs a conversation and none is `open`, or if its subject
/// no longer exists.
pub(super) fn page_of(screen: &Screen, open: Option<u64>, cx: Context<'_>) -> Option<Box<dyn Page>> {
    Some(match screen.clone() {
        Screen::Directory => Box::new(rooms::Directory::new()),
        Screen::Create => Box::new(rooms::NewRoom::default()),
        Screen::Group => Box::new(people::NewGroup::new()),
        Screen::Members => Box::new(rooms::Members::new(open?, cx.model)),
        Screen::Topic => Box::new(rooms::Topic(open?)),
        Screen::Add => Box::new(rooms::AddPeople::new(open?)),
        Screen::Banned => Box::new(rooms::MemberSubset::banned(open?)),
        Screen::Readers(number) => Box::new(rooms::MemberSubset::readers(open?, number)),
        Screen::RoomSettings => Box::new(rooms::Settings::new(open?)),
        Screen::Leave => Box::new(rooms::leave(open?, cx.model)?),

        Screen::RaiseAlarm => Box::new(alarms::Raise::alarm(open?, cx)),
        Screen::StartDrill => Box::new(alarms::Raise::drill(open?, cx)),
        Screen::RollCall(room) => Box::new(alarms::RollCall::new(room)),
        Screen::PastAlarms(room) => Box::new(alarms::PastAlarms::new(room)),
        Screen::EndAlarm { room, number } => {
            Box::new(alarms::end(room, &cx.model.alarm(room).filter(|alarm| alarm.number == number)?))
        }

        Screen::Search(scope) => Box::new(messages::Search::new(scope, open, &cx.cache.searched)),
        Screen::Messages(list) => Box::new(messages::MessageList::new(list, open)),
        Screen::Files => Box::new(messages::Files::new(open?)),
        Screen::Date => Box::new(messages::JumpToDate::new(open?)),
        Screen::Describe(source, picture) => Box::new(messages::Describe::new(source, *picture)),
        Screen::Reactors(number, emoji) => Box::new(messages::Reactors::new(open?, number, emoji, cx.model)),
        Screen::Forward(numbers) => Box::new(messages::Forward::new(open?, numbers)),
        Screen::Notify => Box::new(messages::Notify::new(open?)),

        Screen::Person(user) => Box::new(people::Card::new(user, open)),
        Screen::Block(user) => Box::new(people::block(user, cx.model)),
        Screen::Report(what) => Box::new(people::NewReport::new(what, open)?),
        Screen::Blocked => Box::new(people::Blocked),

        Screen::Profile => Box::new(account::Profile::default()),
        Screen::NotificationSettings => Box::new(account::Notifications),
        Screen::Push => Box::new(account::LockedPhone),
        Screen::QuietHours => Box::new(account::QuietHours::default()),
        Screen::TwoFactor => Box::new(account::TwoFactor),
        Screen::RecoveryCodes(codes) => Box::new(account::RecoveryCodes(codes)),
        Screen::LinkDevice => Box::new(account::LinkDevice::default()),
        Screen::PasswordReset(time_ms) => Box::new(account::ResetWarning { time_ms }),
        Screen::ConfirmIdentity => Box::new(account::ConfirmIdentity::default()),
        Screen::Language => Box::new(account::Language),
        Screen::Help => Box::new(account::Help),

        Screen::Admin => Box::new(admin::Home),
        Screen::Health => Box::new(admin::Health::default()),
        Screen::Reports => Box::new(admin::Reports::new()),
        Screen::NewInvitation => Box::new(admin::NewInvitation::default()),
        Screen::Organisation => Box::new(admin::Organisation::default()),
        Screen::FirstRun => Box::new(admin::Organisation::of_first_run()),
        Screen::Checklist => Box::new(admin::ChecklistPage),
        Screen::AddServers => Box::new(admin::AddServers),
        Screen::Passphrase => Box::new(admin::Passphrase),

        Screen::Link(place) => Box::new(links::ConversationLink::new(place)),
        Screen::Code(code) => Box::new(links::CodeLink::new(code)),
    })
}
