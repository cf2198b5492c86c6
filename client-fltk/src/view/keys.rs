//! Key bindings. [`in_window`] has the global ones; the others depend on which widget has focus. Keys that are not
//! listed here are left to FLTK.

use client_core::app::panel::{AdminScreen, Scope, Screen};
use client_core::app::{App, Msg, Tab, conversations};
use fltk::app;
use fltk::enums::Key;

const SPACE: Key = Key::from_char(' ');
const C: Key = Key::from_char('c');
const D: Key = Key::from_char('d');
const K: Key = Key::from_char('k');
const E: Key = Key::from_char('e');
const F: Key = Key::from_char('f');
const A: Key = Key::from_char('a');
const N: Key = Key::from_char('n');
const Q: Key = Key::from_char('q');
const R: Key = Key::from_char('r');
const V: Key = Key::from_char('v');
const ONE: Key = Key::from_char('1');
const TWO: Key = Key::from_char('2');
const THREE: Key = Key::from_char('3');
const FOUR: Key = Key::from_char('4');

/// Action of a key in the whole window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum InWindow {
    /// Cancel a prompt, selection or search, and return to the composer.
    Leave,
    Quit,
    /// Search conversations and people.
    Find,
    Open(Tab),
    /// Open the panel.
    Show(Screen),
    /// Open the conversation so many places below the present one.
    Step(i32),
    /// Turn do not disturb on or off.
    DoNotDisturb,
}

/// Action of a key in the field for searching.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InSearch {
    /// Open the first result.
    First,
    /// Go into the list.
    List,
}

/// Action of a key in the list of conversations and people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InList {
    Up,
    Down,
    First,
    Last,
    Open,
}

/// Action of a key in the composer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InComposer {
    Send,
    /// Edit the last message, or else go into the messages.
    Up,
    /// Go to the lowest message in view.
    Leave,
    /// Insert the selected person from the list for `@`.
    Complete,
    /// Move the selection in that list by so many rows.
    Select(i32),
    /// Scroll the messages by so many windows.
    Page(i32),
}

/// Action of a key in the messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InMessages {
    Up,
    Down,
    /// Scroll by so many short steps.
    Scroll(i32),
    /// The same for the code in a message.
    Sideways(i32),
    /// Scroll by so many windows.
    Page(i32),
    First,
    Newest,
    /// Show a collapsed message, or who has read a message.
    Open,
    Select,
    Copy,
    Delete,
    Reply,
    Edit,
    React,
    /// Show further actions.
    Menu,
}

pub(super) fn in_window() -> Option<InWindow> {
    let (ctrl, alt) = (app::is_event_ctrl(), app::is_event_alt());
    Some(match app::event_key() {
        Key::Escape => InWindow::Leave,
        Key::Up if alt => InWindow::Step(-1),
        Key::Down if alt => InWindow::Step(1),
        Q if ctrl => InWindow::Quit,
        _ if ctrl && app::event_key() == Key::from_char('/') => InWindow::Show(Screen::Help),
        K if ctrl => InWindow::Find,
        D if ctrl && app::is_event_shift() => InWindow::DoNotDisturb,
        F if ctrl => InWindow::Show(Screen::Search(Scope::Everywhere)),
        N if ctrl => InWindow::Show(Screen::Create),
        R if ctrl => InWindow::Show(Screen::Directory),
        ONE if ctrl => InWindow::Open(Tab::Chats),
        TWO if ctrl => InWindow::Open(Tab::People),
        THREE if ctrl => InWindow::Open(Tab::Settings),
        FOUR if ctrl => InWindow::Show(AdminScreen::Home.into()),
        _ => return None,
    })
}

/// Message of the action on the open conversation whose shortcut was pressed.
pub(super) fn in_conversation(state: &App) -> Option<Msg> {
    let is_pressed =
        |letter| app::is_event_ctrl() && !app::is_event_shift() && app::event_key() == Key::from_char(letter);
    let mut actions = conversations::actions(state).into_iter();
    actions.find(|action| action.shortcut.is_some_and(is_pressed)).map(|action| action.msg)
}

pub(super) fn in_search() -> Option<InSearch> {
    match app::event_key() {
        _ if is_enter() => Some(InSearch::First),
        Key::Down if !app::is_event_alt() => Some(InSearch::List),
        _ => None,
    }
}

pub(super) fn in_list() -> Option<InList> {
    match app::event_key() {
        // Alt with an arrow works in the whole window.
        _ if app::is_event_alt() => None,
        _ if is_enter() => Some(InList::Open),
        Key::Up => Some(InList::Up),
        Key::Down => Some(InList::Down),
        Key::Home => Some(InList::First),
        Key::End => Some(InList::Last),
        _ => None,
    }
}

/// Action of a key in the rows of the panel, where Tab and Space work as they do between widgets.
pub(super) fn in_form() -> Option<InList> {
    match app::event_key() {
        Key::Tab if app::is_event_shift() => Some(InList::Up),
        Key::Tab => Some(InList::Down),
        SPACE => Some(InList::Open),
        _ => in_list(),
    }
}

/// `is_empty` tells whether the field has no text, in which the arrow could move.
pub(super) fn in_composer(is_empty: bool, is_completing: bool) -> Option<InComposer> {
    match app::event_key() {
        key if is_completing && (is_enter() || key == Key::Tab) && !app::is_event_shift() => Some(InComposer::Complete),
        Key::Up if is_completing => Some(InComposer::Select(-1)),
        Key::Down if is_completing => Some(InComposer::Select(1)),
        _ if is_enter() && !app::is_event_shift() => Some(InComposer::Send),
        Key::Up if is_empty && !app::is_event_alt() => Some(InComposer::Up),
        Key::Tab if app::is_event_shift() => Some(InComposer::Leave),
        Key::PageUp => Some(InComposer::Page(-1)),
        Key::PageDown => Some(InComposer::Page(1)),
        _ => None,
    }
}

pub(super) fn in_messages() -> Option<InMessages> {
    Some(match app::event_key() {
        // Alt with an arrow works in the whole window.
        _ if app::is_event_alt() => return None,
        _ if is_enter() => InMessages::Open,
        Key::Up if app::is_event_shift() => InMessages::Scroll(-1),
        Key::Down if app::is_event_shift() => InMessages::Scroll(1),
        Key::Left => InMessages::Sideways(-1),
        Key::Right => InMessages::Sideways(1),
        Key::Up => InMessages::Up,
        Key::Down => InMessages::Down,
        Key::PageUp => InMessages::Page(-1),
        Key::PageDown => InMessages::Page(1),
        Key::Home => InMessages::First,
        Key::End => InMessages::Newest,
        Key::Delete => InMessages::Delete,
        Key::Menu => InMessages::Menu,
        Key::F10 if app::is_event_shift() => InMessages::Menu,
        SPACE => InMessages::Select,
        C if app::is_event_ctrl() => InMessages::Copy,
        _ if app::is_event_ctrl() => return None,
        R => InMessages::Reply,
        E => InMessages::Edit,
        A => InMessages::React,
        _ => return None,
    })
}

/// Whether the key is Enter, which also presses the button that has focus.
pub(super) fn is_enter() -> bool {
    matches!(app::event_key(), Key::Enter | Key::KPEnter)
}

/// Whether the key would change the text of a field.
pub(super) fn is_text() -> bool {
    let is_printable = app::event_text().chars().next().is_some_and(|first| !first.is_control());
    is_paste()
        || ((is_printable || app::event_key() == Key::BackSpace) && !app::is_event_ctrl() && !app::is_event_alt())
}

/// Whether the key pastes the clipboard.
pub(super) fn is_paste() -> bool {
    (app::event_key() == V && app::is_event_ctrl()) || (app::event_key() == Key::Insert && app::is_event_shift())
}
