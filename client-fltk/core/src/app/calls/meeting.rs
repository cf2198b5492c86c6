//! Meetings at the service whose URL an administrator has set. They need nothing of the state machine of calls.

use wire::v2::meeting::ID_PLACEHOLDER;

use crate::app::base::{Cmd, Output};
use crate::app::context::Context;
use crate::app::describe::calls::meeting_url;
use crate::app::strings;
use crate::command::Command;
use crate::model::Write;

/// Milliseconds in which another start in the same conversation counts as part of a double click. It is longer than for
/// other buttons, because nothing seems to happen while a browser is starting.
const REPEAT_MS: u64 = 2_000;

/// Starts meetings, and remembers the latest in order to ignore a double click.
#[derive(Debug, Default)]
pub(in crate::app) struct Meetings {
    latest: Option<Started>,
}

#[derive(Debug, Clone, Copy)]
struct Started {
    conversation: u64,
    time_ms: u64,
}

impl Meetings {
    /// Posts the link to a new meeting in a conversation, and opens it. The composer is not involved, so its draft stays.
    pub(in crate::app) fn start(&mut self, conversation: u64, cx: Context<'_>, out: &mut Output) {
        let Some(template) = meeting_url(cx.model, cx.policy(), conversation) else { return };
        let is_repeated =
            |latest: Started| latest.conversation == conversation && cx.now_ms.abs_diff(latest.time_ms) < REPEAT_MS;
        if self.latest.is_some_and(is_repeated) {
            return;
        }

        // At Jitsi, the name is all that keeps strangers out of a meeting.
        let Ok(name) = out.new_secret() else { return out.notice(strings::MEETING_NOT_STARTED.tr()) };
        let url = template.replace(ID_PLACEHOLDER, name.as_str());

        self.latest = Some(Started { conversation, time_ms: cx.now_ms });
        let text = strings::join_the_meeting(&url);
        out.send(Command::Write(Write::send(cx.model.target(conversation), text.into())));
        out.push(Cmd::ShowNewest);
        out.push(Cmd::OpenUrl(url));
    }
}
