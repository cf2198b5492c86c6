//! Accessibility tree for screen readers: named widgets, focus, and live regions.
//!
//! AccessKit passes the tree to AT-SPI or UI Automation. Each readable or interactive part of the window registers
//! itself on creation, which sets the reading order. The list and the timeline draw their own rows, so they add nodes
//! for the visible ones. No tree is built unless a screen reader is connected.
//!
//! The `fltk-accesskit` crate would need less code, but it treats a node id as a widget's address. Rows are not
//! widgets, so they could not have nodes (docs/adr/0025).

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use accesskit::{
    ActionData, ActionHandler, ActionRequest, ActivationHandler, DeactivationHandler, Live, Node, NodeId, Rect, Role,
    TreeId, TreeInfo, TreeUpdate,
};
use client_core::app::App;
use fltk::app;
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::window::Window;

use super::ui::{Accessible, NodeIds, Ui};
use crate::platform::ScreenReaders;

/// Capacity of the queue of screen reader actions. Nobody presses more buttons at once, so further ones are dropped.
const REQUESTS_MAX: usize = 64;

/// Seconds until the window is described again to a new screen reader. AccessKit reports one a moment before it is
/// ready.
const RETRY_S: f64 = 0.05;

/// Node of the window itself.
const WINDOW: NodeId = NodeId(1);

/// Creates a node for a widget, at the widget's place in the window.
pub(super) fn node_of<W: WidgetExt>(widget: &W, role: Role, label: &str) -> Node {
    node_at(role, label, (widget.x(), widget.y(), widget.w(), widget.h()))
}

/// Creates a node at a place in the window, which is given as left, top, width and height.
pub(super) fn node_at(role: Role, label: &str, (x, y, w, h): (i32, i32, i32, i32)) -> Node {
    let mut node = Node::new(role);
    node.set_label(client_core::sanitize::plain(label).as_ref());
    let x = f64::from(x);
    let y = f64::from(y);
    let w = f64::from(w);
    let h = f64::from(h);
    node.set_bounds(Rect { x0: x, y0: y, x1: x + w, y1: y + h });
    node
}

/// Accessible text for a part of the window that is only painted.
pub(super) struct AccessibleText<F> {
    widget: Widget,
    role: Role,
    /// True if the text is announced when it changes.
    is_live_region: bool,
    words: F,
}

impl<F: Fn(&App) -> Option<String> + 'static> AccessibleText<F> {
    /// Adds a text for screen readers, at the place of `widget`.
    pub(super) fn add(ui: &Ui, widget: &Widget, role: Role, is_live_region: bool, words: F) {
        ui.add_accessible(widget, Self { widget: widget.clone(), role, is_live_region, words });
    }
}

impl<F: Fn(&App) -> Option<String>> Accessible for AccessibleText<F> {
    fn nodes(&self, app: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>) {
        let words = (self.words)(app).filter(|words| !words.is_empty());
        // A live region needs a node even while it is empty, so that the change is announced.
        if words.is_some() || self.is_live_region {
            let mut node = node_of(&self.widget, self.role, &words.unwrap_or_default());
            if self.is_live_region {
                node.set_live(Live::Polite);
            }
            nodes.push((ids.whole(), node));
        }
    }
}

/// Connection to the screen readers.
pub(super) struct Accessibility {
    adapter: ScreenReaders,
    requests: Receiver<ActionRequest>,
    /// True if a screen reader has started and has received no description yet.
    is_wanted: Arc<AtomicBool>,
}

impl Accessibility {
    pub(super) fn new(window: &Window) -> Self {
        let (sender, requests) = sync_channel(REQUESTS_MAX);
        let is_wanted = Arc::new(AtomicBool::new(false));
        let adapter = ScreenReaders::new(window, Listeners { is_wanted: Arc::clone(&is_wanted), requests: sender });
        Self { adapter, requests, is_wanted }
    }

    /// Carries out what screen readers have requested. If there are any, the present state of the window is described
    /// to them. While there is a `modal` widget, they get only what is inside it, and the alarms.
    pub(super) fn turn(&mut self, ui: &Ui, window: &Window, modal: Option<&Group>) {
        while let Ok(request) = self.requests.try_recv() {
            act(ui, &request);
            // What the action has posted is handled in the next turn, which nothing else may cause.
            app::awake();
        }
        let is_wanted = self.is_wanted.load(Relaxed);
        let mut is_described = false;
        self.adapter.update(ui.app().device.has_focus, || {
            is_described = true;
            describe(ui, window, modal)
        });
        if is_described {
            self.is_wanted.store(false, Relaxed);
        } else if is_wanted {
            app::add_timeout3(RETRY_S, |_| app::awake());
        }
    }
}

/// Builds the accessibility tree of the window.
fn describe(ui: &Ui, window: &Window, modal: Option<&Group>) -> TreeUpdate {
    let app = ui.app();
    let parts = ui.parts();
    let mut root = node_at(Role::Window, &window.label(), (0, 0, window.w(), window.h()));
    let mut nodes = Vec::new();
    let mut children = Vec::new();
    let mut focus = WINDOW;
    for (at, (widget, part)) in parts.iter().enumerate() {
        let is_blocked = modal.is_some_and(|modal| !widget.inside(modal)) && !part.is_above_dialogs();
        if is_blocked || !widget.visible_r() {
            continue;
        }
        let ids = NodeIds::nth(at);
        let before = nodes.len();
        part.nodes(&app, ids, &mut nodes);
        if nodes.len() == before {
            continue;
        }
        children.push(ids.whole());
        let cursor = part.cursor(&app).map_or(ids.whole(), |line| ids.line(line));
        if widget.has_focus() && nodes[before..].iter().any(|&(id, _)| id == cursor) {
            focus = cursor;
        }
    }
    root.set_children(children);
    nodes.push((WINDOW, root));
    let mut tree = TreeInfo::new(WINDOW);
    tree.toolkit_name = Some("FLTK".to_owned());
    TreeUpdate { nodes, tree: Some(tree), tree_id: TreeId::ROOT, focus }
}

fn act(ui: &Ui, request: &ActionRequest) {
    let node = request.target_node;
    let Some(at) = usize::try_from(node.0 >> NodeIds::BITS).ok().and_then(|at| at.checked_sub(1)) else { return };
    let parts = ui.parts();
    if let Some((_, part)) = parts.get(at) {
        let text = match &request.data {
            Some(ActionData::Value(text)) => Some(&**text),
            _ => None,
        };
        part.act(ui, NodeIds::nth(at).line_of(node), request.action, text);
    }
}

#[derive(Clone)]
struct Listeners {
    requests: SyncSender<ActionRequest>,
    is_wanted: Arc<AtomicBool>,
}

impl ActivationHandler for Listeners {
    fn request_initial_tree(&mut self) -> Option<TreeUpdate> {
        // The window belongs to another thread, which describes it in its next turn.
        self.is_wanted.store(true, Relaxed);
        app::awake();
        None
    }
}

impl DeactivationHandler for Listeners {
    fn deactivate_accessibility(&mut self) {
        self.is_wanted.store(false, Relaxed);
    }
}

impl ActionHandler for Listeners {
    fn do_action(&mut self, request: ActionRequest) {
        // A request that does not fit is dropped. Its user notices that nothing happens, and repeats it.
        let _ = self.requests.try_send(request);
        app::awake();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accessibility_node_ids_are_unique() {
        let (first, second) = (NodeIds::nth(0), NodeIds::nth(1));
        let nodes = [first.whole(), first.line(0), first.line(7), second.whole(), second.line(0), second.line(7)];
        let mut distinct = nodes.map(|node| node.0).to_vec();
        distinct.sort_unstable();
        distinct.dedup();
        assert_eq!(distinct.len(), nodes.len());
        assert!(!distinct.contains(&WINDOW.0));
        assert_eq!(
            nodes.map(|node| first.line_of(node)).map(|line| line.filter(|&line| line < 100))[..3],
            [None, Some(0), Some(7)]
        );
        assert_eq!((second.line_of(second.whole()), second.line_of(second.line(7))), (None, Some(7)));
    }
}
