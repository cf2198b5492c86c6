//! Accessibility nodes of the timeline.

use std::cell::RefCell;
use std::rc::Rc;

use accesskit::{Action, Node, NodeId, Role};
use client_core::app::chat::{Input, OpenChat, RowContent, RowId};
use client_core::app::{App, Msg};
use fltk::prelude::*;
use fltk::widget::Widget;

use super::super::Ui;
use super::super::ui::{Accessible, NodeIds};
use super::{TimelineState, cards};
use crate::strings;
use crate::view::accessibility::{node_at, node_of};

/// The visible rows and the focused one.
pub(super) struct AccessibleTimeline {
    pub(super) widget: Widget,
    pub(super) state: Rc<RefCell<TimelineState>>,
}

/// Number for the node of a row, which stays the same while other rows come and go.
fn number(row_id: RowId) -> u64 {
    match row_id {
        RowId::Message(number) => number << 2,
        RowId::Outgoing(key) => key << 2 | 1,
        RowId::Gap { after, .. } => after << 2 | 2,
        RowId::Backlog(index) => (index as u64) << 2 | 3,
    }
}

/// Text of a row for screen readers.
fn accessible_label(chat: OpenChat<'_>, row_id: RowId, shown: &str) -> Option<String> {
    let found = chat.shown(row_id)?;
    let Some(body) = found.body() else {
        return Some(match found {
            RowContent::Notice(_, text) => return (!text.is_empty()).then_some(text),
            RowContent::Backlog => chat.backlog_label(row_id),
            _ => strings::MESSAGES_NOT_LOADED.to_string(),
        });
    };

    let who =
        body.by.map_or_else(|| strings::OWN_SENDER.to_string(), |user| chat.cx.model.sender_name(chat.id(), user));
    let how_far = match body.delivery {
        _ if found.is_refused() => &format!(", {}", strings::NOT_SENT_TAG),
        Some(delivery) => &format!(", {}", strings::delivery(delivery)),
        None => "",
    };
    let edited = chat.edit_label(row_id).map(|word| format!(", {word}")).unwrap_or_default();
    let mut label = format!("{who}, {}{how_far}{edited}: {shown}", strings::clock(body.time_ms));
    label.extend(
        chat.cards(row_id).iter().map(|card| format!(". {}", strings::file_in_message(&cards::accessible_label(card)))),
    );
    label.extend(chat.quote(row_id).map(|quote| format!(". {}", strings::in_reply_to_text(&quote.text))));
    label.extend(chat.reactions(row_id).iter().map(|one| format!(". {} {}", one.emoji, one.count)));
    label.extend(chat.replies(row_id).map(|replies| format!(". {}", replies.label)));
    Some(label)
}

impl Accessible for AccessibleTimeline {
    fn nodes(&self, app: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let Some(chat) = app.chat_in(self.state.borrow().pane) else { return };
        let state = self.state.borrow();
        let x = self.widget.x();
        let y = self.widget.y();
        let own = nodes.len();
        nodes.push((ids.whole(), node_of(&self.widget, Role::List, strings::MESSAGES.tr())));
        let mut children = Vec::new();
        let in_sight = |top: i32, h: i32| top + h > 0 && top < self.widget.h();
        for row in state.rows.iter().filter(|row| in_sight(row.top, row.h) || state.cursor == Some(row.id)) {
            let shown = state.cache.laid_out(row.id).map_or("", |text| &text.shown);
            let Some(words) = accessible_label(chat, row.id, shown) else { continue };
            let role = if matches!(row.id, RowId::Backlog(_)) { Role::Button } else { Role::ListItem };
            let mut node = node_at(role, &words, (x, y + row.top, row.w, row.h));
            if let RowId::Message(number) = row.id {
                node.set_selected(chat.chat.selected.contains(&number));
            }
            node.add_action(Action::Focus);
            node.add_action(Action::Click);
            children.push(ids.line(number(row.id)));
            nodes.push((ids.line(number(row.id)), node));
        }
        nodes[own].1.set_children(children);
        nodes[own].1.add_action(Action::Focus);
    }

    fn cursor(&self, _: &App) -> Option<u64> {
        self.state.borrow().cursor.map(number)
    }

    fn act(&self, ui: &Ui, row_id: Option<u64>, action: Action, _: Option<&str>) {
        let found = self.state.borrow().rows.iter().map(|row| row.id).find(|&row| Some(number(row)) == row_id);
        let app = ui.app();
        let Some(chat) = app.chat_in(self.state.borrow().pane) else { return };
        match (action, found) {
            (Action::Focus, found) => {
                let _ = self.widget.clone().take_focus();
                self.state.borrow_mut().cursor = found;
                ui.post(Msg::Tick);
            }
            (Action::Click, Some(RowId::Message(number))) if chat.chat.selecting => ui.post(Input::Toggle(number)),
            (Action::Click, Some(row_id)) if let Some(msg) = chat.expand(row_id) => ui.post(msg),
            _ => {}
        }
    }
}
