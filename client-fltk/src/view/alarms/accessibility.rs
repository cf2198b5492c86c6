//! The banners as screen readers get them.

use std::hash::{DefaultHasher, Hash, Hasher as _};

use accesskit::{Action, Live, Node, NodeId, Role};
use client_core::app::{App, Msg};
use fltk::prelude::*;

use super::Alarms;
use super::layout::{Button, Target};
use crate::look::paint::Rect;
use crate::strings;
use crate::view::accessibility::{node_at, node_of};
use crate::view::ui::{Accessible, NodeIds, Ui};

/// Number for a node. It stays the same while other banners come and go, so that nothing is announced twice.
fn number_of(key: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    key.hash(&mut hasher);
    hasher.finish() >> (u64::BITS - NodeIds::BITS + 1)
}

fn node_in(rect: Rect, role: Role, label: &str) -> Node {
    node_at(role, label, (rect.x, rect.y, rect.w, rect.h))
}

fn button_node(button: &Button) -> (u64, Node) {
    let mut node = node_in(button.rect, Role::Button, &button.label);
    if let Target::Answer(..) = button.target {
        node.set_toggled(button.is_chosen.into());
    }
    if !button.is_enabled {
        node.set_disabled();
    }
    node.add_action(Action::Click);
    node.add_action(Action::Focus);
    (number_of(button.target), node)
}

impl Accessible for Alarms {
    fn nodes(&self, _: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let state = self.state.borrow();
        let mut children = Vec::new();
        // A banner that does not fit is announced all the same.
        for banner in &state.banners {
            let placed = state.layout.banners.iter().find(|placed| placed.id == banner.id);
            let rect = placed.map(|placed| placed.rect).unwrap_or_default();
            let hint = if banner.answers.is_empty() { "" } else { strings::HOW_TO_ANSWER.tr() };
            let parts = [&*banner.heading, &banner.text, hint].into_iter().filter(|part| !part.is_empty());
            let mut alert = node_in(rect, Role::Alert, &Vec::from_iter(parts).join("\n"));
            alert.set_live(Live::Assertive);
            children.push((number_of((banner.id, "alert")), alert));
            if !banner.help.is_empty() {
                let mut help = node_in(rect, Role::Alert, &banner.help);
                help.set_live(Live::Assertive);
                children.push((number_of((banner.id, "help")), help));
            }
            if !banner.detail.is_empty() {
                children.push((number_of((banner.id, "detail")), node_in(rect, Role::Paragraph, &banner.detail)));
            }
            if !banner.status.is_empty() {
                let mut status = node_in(rect, Role::Status, &banner.status);
                status.set_live(Live::Polite);
                children.push((number_of((banner.id, "status")), status));
            }
            let is_own = |button: &&Button| match button.target {
                Target::Answer(id, _) | Target::Link(id, _) => id == banner.id,
                Target::More | Target::Call(..) => false,
            };
            children.extend(state.layout.buttons.iter().filter(is_own).map(button_node));
        }
        children.extend(state.layout.button(Target::More).map(button_node));
        if let Some((call, placed)) = state.call.as_ref().zip(state.layout.call.as_ref()) {
            let hint =
                if call.id().is_some() { strings::HOW_TO_ANSWER.tr() } else { strings::HOW_TO_REACH_BUTTONS.tr() };
            let mut alert = node_in(placed.rect, Role::Alert, &[call.title(), call.text(), hint].join("\n"));
            alert.set_live(Live::Assertive);
            children.push((number_of((call.id(), "call")), alert));
            let is_own = |button: &&Button| matches!(button.target, Target::Call(..));
            children.extend(state.layout.buttons.iter().filter(is_own).map(button_node));
        }

        let name = if state.banners.is_empty() { strings::CALL_GROUP.tr() } else { strings::HOW_TO_LEAVE_ALARMS.tr() };
        let mut group = node_of(&self.widget, Role::Group, name);
        group.set_children(Vec::from_iter(children.iter().map(|&(number, _)| ids.line(number))));
        nodes.push((ids.whole(), group));
        nodes.extend(children.into_iter().map(|(number, node)| (ids.line(number), node)));
    }

    fn cursor(&self, _: &App) -> Option<u64> {
        self.state.borrow().cursor.map(number_of)
    }

    fn is_above_dialogs(&self) -> bool {
        true
    }

    fn act(&self, ui: &Ui, line: Option<u64>, action: Action, _: Option<&str>) {
        let is_meant = |target: &Target| line == Some(number_of(target));
        let target = self.state.borrow().layout.buttons.iter().map(|button| button.target).find(is_meant);
        let Some(target) = target.filter(|_| self.widget.visible()) else { return };
        match action {
            Action::Click => self.state.borrow_mut().press(target, &self.widget, ui),
            Action::Focus => _ = self.move_focus_to(Some(target)),
            _ => {}
        }
        ui.post(Msg::Tick);
    }
}
