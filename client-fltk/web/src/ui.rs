//! The handle through which views read the view model and post inputs to it.
//!
//! Inputs are queued and handled in a microtask, called a turn. After each turn every [`Ui::memo`] is recomputed, Leptos
//! updates the DOM where a value has changed, and then the [`Ui::on_command`] listeners run.
//!
//! All of that happens in microtasks, so it is finished before the browser delivers the next key. Nothing that moves focus
//! or fills a field may wait for a timer or an animation frame, or a fast typist would lose keys.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::rc::{Rc, Weak};

use client_core::app::chat::OpenChat;
use client_core::app::{App, Cmd, Destination, Msg};
use wasm_bindgen_futures::spawn_local;

use crate::leptos::prelude::*;
use crate::media::is_wide;

/// A function that carries out a command that needs no view, and returns any other command unchanged.
type Perform = Box<dyn Fn(Ui, Cmd) -> Option<Cmd>>;

type Listener = dyn Fn(&Cmd);

struct State {
    app: RefCell<App>,
    posted: RefCell<VecDeque<Msg>>,
    is_scheduled: Cell<bool>,
    perform: Perform,
    /// The listeners for commands to the views, in the order of their registration.
    listeners: RefCell<Vec<Weak<Listener>>>,
}

/// Handle to the view model of this tab.
#[derive(Clone, Copy)]
pub(crate) struct Ui {
    state: StoredValue<Rc<State>, LocalStorage>,
    turn: Trigger,
}

impl Ui {
    /// Wraps a view model. `perform` gets each command first, and returns those that are meant for the views.
    pub(crate) fn new(app: App, perform: impl Fn(Self, Cmd) -> Option<Cmd> + 'static) -> Self {
        let state = State {
            app: RefCell::new(app),
            posted: RefCell::default(),
            is_scheduled: Cell::new(false),
            perform: Box::new(perform),
            listeners: RefCell::default(),
        };
        Self { state: StoredValue::new_local(Rc::new(state)), turn: Trigger::new() }
    }

    /// Queues an input for the next turn. It may be called from anywhere, even inside [`Ui::with`].
    pub(crate) fn post(self, msg: impl Into<Msg>) {
        self.enqueue(msg.into());
    }

    fn enqueue(self, msg: Msg) {
        let state = self.state.get_value();
        state.posted.borrow_mut().push_back(msg);
        if !state.is_scheduled.replace(true) {
            spawn_local(async move { self.run_turn() });
        }
    }

    /// Posts the input that `read` derives from the view model, if there is one.
    pub(crate) fn post_from<M: Into<Msg>>(self, read: impl FnOnce(&App) -> Option<M>) {
        if let Some(msg) = self.with(read) {
            self.post(msg);
        }
    }

    /// Navigates to a destination in the sidebar. In a narrow window, first closes whatever covers the sidebar.
    pub(crate) fn go_to_sidebar(self, destination: Destination) {
        if is_wide() {
            return self.post(destination);
        }
        self.post(Destination::List);
        // This runs after the turn that closes the pane. If that turn has raised a question about unsaved input, stop
        // here, because navigating would dismiss the question.
        spawn_local(async move { self.post_from(|app| app.question().is_none().then_some(destination)) });
    }

    /// Reads the open conversation without subscribing to it; `None` if there is none.
    pub(crate) fn with_chat<T>(self, read: impl FnOnce(OpenChat<'_>) -> Option<T>) -> Option<T> {
        self.with(|app| read(app.chat()?))
    }

    /// Reads the view model without subscribing to it.
    pub(crate) fn with<T>(self, read: impl FnOnce(&App) -> T) -> T {
        read(&self.state.get_value().app.borrow())
    }

    /// Makes the current effect or memo run again after each turn.
    pub(crate) fn track(self) {
        self.turn.track();
    }

    /// Creates a memo that is recomputed from the view model after each turn. Its subscribers run only if the value has
    /// changed.
    pub(crate) fn memo<T>(self, read: impl Fn(&App) -> T + Send + Sync + 'static) -> Memo<T>
    where
        T: PartialEq + Send + Sync + 'static,
    {
        // Behind a box, the memo's code is compiled once for each type instead of once for each caller.
        self.boxed_memo(Box::new(read))
    }

    fn boxed_memo<T: PartialEq + Send + Sync + 'static>(self, read: Box<dyn Fn(&App) -> T + Send + Sync>) -> Memo<T> {
        Memo::new(move |_| {
            self.track();
            self.with(&read)
        })
    }

    /// Calls `listener` for each command to the views, after the DOM has been updated for the turn that produced the
    /// command. A view therefore also receives the commands of the turn that created it. The listener is removed when
    /// the current reactive owner is disposed.
    pub(crate) fn on_command(self, listener: impl Fn(&Cmd) + 'static) {
        let listener: Rc<Listener> = Rc::new(listener);
        self.state.get_value().listeners.borrow_mut().push(Rc::downgrade(&listener));
        // Store the only strong reference in the current reactive owner, which drops it when the view is removed.
        StoredValue::new_local(listener);
    }

    fn run_turn(self) {
        let state = self.state.get_value();
        let mut for_views = Vec::new();
        let next = || state.posted.borrow_mut().pop_front();
        while let Some(msg) = next() {
            let cmds = state.app.borrow_mut().update(msg, js_sys::Date::now() as u64);
            for_views.extend(cmds.into_iter().filter_map(|cmd| (state.perform)(self, cmd)));
        }
        state.is_scheduled.set(false);
        self.turn.notify();
        // Tasks run in order, so this one follows the render effects that were just woken.
        spawn_local(async move {
            for cmd in &for_views {
                state.listeners.borrow_mut().retain(|listener| listener.strong_count() > 0);
                let listeners: Vec<_> = state.listeners.borrow().iter().filter_map(Weak::upgrade).collect();
                listeners.iter().for_each(|listener| listener(cmd));
            }
        });
    }
}
