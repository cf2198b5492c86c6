//! The views' handle to the application state, and the registry of accessible widgets.

use std::cell::{OnceCell, Ref, RefCell, RefMut};
use std::collections::VecDeque;
use std::rc::Rc;

use accesskit::{Action, Node, NodeId};
use client_core::app::{App, Menu, Msg, Theme};
use fltk::enums::Event;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::pop_up::{Choice, PopUp};
use crate::discovery::Cluster;
use crate::look::Palette;
use crate::look::images::Images;
use crate::look::palette::{CONTRAST, DARK, LIGHT};
use crate::preferences::Preferences;
use crate::transfers::Reporter;

/// Runs a turn of the event loop.
type Turn = Box<dyn Fn()>;

/// Handle that every view has. It reads the state, and reports what the user has done.
#[derive(Clone)]
pub(crate) struct Ui {
    app: Rc<RefCell<App>>,
    posted: Rc<RefCell<VecDeque<Msg>>>,
    turn: Rc<OnceCell<Turn>>,
    accessible_parts: Parts,
    images: Rc<RefCell<Images>>,
    /// Takes the files that are dropped or pasted.
    pub(super) files: Reporter,
    /// The menu that is open.
    pub(super) menu: Rc<RefCell<Option<PopUp>>>,
    pub(crate) preferences: Rc<RefCell<Preferences>>,
    /// Clusters that were found on the local network.
    pub(crate) clusters: Rc<RefCell<Vec<Cluster>>>,
}

impl Ui {
    pub(crate) fn new(
        app: Rc<RefCell<App>>,
        posted: Rc<RefCell<VecDeque<Msg>>>,
        files: Reporter,
        preferences: Preferences,
    ) -> Self {
        let (turn, accessible_parts, images, menu, clusters) = Default::default();
        Self {
            app,
            posted,
            turn,
            accessible_parts,
            images,
            files,
            menu,
            preferences: Rc::new(preferences.into()),
            clusters,
        }
    }

    /// Opens a menu in the next turn, unless it is empty. `at` is its top left corner, if it fits there.
    pub(super) fn pop_up(&self, at: (i32, i32), menu: Menu<Choice>) {
        self.menu.replace((!menu.is_empty()).then(|| PopUp::new(at, menu)));
        self.post(Msg::Tick);
    }

    pub(super) fn has_menu(&self) -> bool {
        self.menu.borrow().is_some()
    }

    pub(crate) fn images(&self) -> RefMut<'_, Images> {
        self.images.borrow_mut()
    }

    /// Adds a part of the window for screen readers. They read it while `widget` is visible.
    pub(super) fn add_accessible<W: WidgetExt>(&self, widget: &W, part: impl Accessible + 'static) {
        self.accessible_parts.borrow_mut().push((widget.as_base_widget(), Box::new(part)));
    }

    /// Returns the parts of the window for screen readers.
    pub(super) fn parts(&self) -> Ref<'_, Vec<(Widget, Box<dyn Accessible>)>> {
        self.accessible_parts.borrow()
    }

    /// Returns the state, which changes only between events and in [`Ui::flush`].
    pub(super) fn app(&self) -> Ref<'_, App> {
        self.app.borrow()
    }

    /// Reports what the user has done.
    pub(crate) fn post(&self, msg: impl Into<Msg>) {
        self.posted.borrow_mut().push_back(msg.into());
    }

    /// Handles what was posted, and updates the window. Nothing may be borrowed.
    ///
    /// FLTK delivers all waiting events before the loop gets its turn. Without this, the keys after one that moves focus
    /// or fills the composer would go to the old place.
    pub(super) fn flush(&self) {
        self.turn.get().inspect(|turn| turn());
    }

    /// Flushes after a key or a click that a widget has handled. Returns `is_handled`.
    pub(super) fn flush_after(&self, event: Event, is_handled: bool) -> bool {
        if is_handled && matches!(event, Event::KeyDown | Event::Push | Event::Released) {
            self.flush();
        }
        is_handled
    }

    /// Sets what [`Ui::flush`] does.
    pub(crate) fn on_flush(&self, turn: impl Fn() + 'static) {
        self.turn.get_or_init(|| Box::new(turn));
    }

    pub(super) fn palette(&self) -> &'static Palette {
        match self.app().device.shown_theme() {
            Theme::Dark | Theme::System => &DARK,
            Theme::Light => &LIGHT,
            Theme::Contrast => &CONTRAST,
        }
    }
}

/// Numbers for the nodes of one part: its own, and those of its rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct NodeIds(u64);

impl NodeIds {
    /// Bits for the number of a row. An id has at most 53, even an orphaned one, and the kind of row has two.
    pub(super) const BITS: u32 = 56;

    pub(super) fn nth(at: usize) -> Self {
        Self((at as u64 + 1) << Self::BITS)
    }

    /// Node of the part itself.
    pub(super) fn whole(self) -> NodeId {
        NodeId(self.0)
    }

    /// Node of a row. `number` has to stay the same while other rows come and go.
    pub(super) fn line(self, number: u64) -> NodeId {
        NodeId(self.0 | ((number + 1) & ((1 << Self::BITS) - 1)))
    }

    /// Number of the row that a node belongs to; `None` if it is the part itself.
    pub(super) fn line_of(self, node: NodeId) -> Option<u64> {
        (node.0 ^ self.0).checked_sub(1)
    }
}

/// Part of the window that screen readers can read.
pub(super) trait Accessible {
    /// Adds the nodes of the part, its own first.
    fn nodes(&self, app: &App, ids: NodeIds, nodes: &mut Vec<(NodeId, Node)>);

    /// Row that has focus, while the part has it; `None` if that is the part itself.
    fn cursor(&self, _app: &App) -> Option<u64> {
        None
    }

    /// Whether the part can be used while a modal dialog is open.
    fn is_above_dialogs(&self) -> bool {
        false
    }

    /// Carries out an action that a screen reader asks for. `line` is one of the part's rows, or `None` for the part
    /// itself.
    fn act(&self, _ui: &Ui, _line: Option<u64>, _action: Action, _text: Option<&str>) {}
}

/// Parts of the window with their widgets, in the order in which they are read.
pub(super) type Parts = Rc<RefCell<Vec<(Widget, Box<dyn Accessible>)>>>;
