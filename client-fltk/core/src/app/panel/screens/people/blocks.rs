//! Blocking somebody, and the list of blocked people.

use wire::limits::PEOPLE_PER_REPLY_MAX;
use wire::v2::{Request, request};

use crate::app::base::Output;
use crate::app::context::Context;
use crate::app::describe::Avatar;
use crate::app::panel::common::Confirm;
use crate::app::panel::page::{Content, Event, Page, Press, Row, Write};
use crate::app::strings::{self, Bilingual};
use crate::command::Command;
use crate::model::Model;

/// The question whether to block a user.
pub(in crate::app::panel) fn block(user: u64, model: &Model) -> Confirm {
    let name = model.name(user);
    let confirm = Confirm::new(
        strings::BLOCK_TITLE.tr(),
        Bilingual::of(|| strings::block_question(&name)),
        strings::BLOCK.tr(),
        move |_, _| {
            Some(Write::new(Command::block(user, true)).closing(1).reporting(strings::you_have_blocked(&name)).into())
        },
    );
    confirm.dangerous()
}

fn unblock(user: u64, model: &Model) -> Confirm {
    Confirm::new(
        strings::UNBLOCK_TITLE.tr(),
        Bilingual::of(|| strings::unblock_question(&model.name(user))),
        strings::UNBLOCK.tr(),
        move |cx, _| {
            let success = strings::unblocked(&cx.model.name(user));
            Some(Write::new(Command::block(user, false)).closing(1).reporting(success).into())
        },
    )
}

pub(in crate::app::panel) struct Blocked;

impl Page for Blocked {
    fn title(&self, _: Context<'_>) -> String {
        strings::BLOCKED_PEOPLE.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let model = cx.model;
        let mut rows = vec![Row::text(strings::BLOCKING_ABOUT.tr())];
        for user in model.blocked() {
            let username = model.people.get(&user).map(|person| format!("@{}", person.username)).unwrap_or_default();
            let entry = Row::entry(Avatar::of_user(model, user), model.name(user), strings::UNBLOCK.tr());
            rows.push(entry.tag_as_action(true).with_detail(username).on(Press::push(unblock(user, model))));
        }
        if rows.len() == 1 {
            rows.push(Row::text(strings::NOBODY_BLOCKED.tr()));
        }
        Content::rows(rows)
    }

    /// Requests the names of the blocked users that this device does not know. The engine adds them to the model.
    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        let mut unknown = Vec::from_iter(cx.model.blocked());
        unknown.retain(|user| !cx.model.people.contains_key(user));
        for users in unknown.chunks(PEOPLE_PER_REPLY_MAX) {
            out.send_quietly(Command::read(Request::People(request::People { users: users.to_vec() })));
        }
        None
    }
}
