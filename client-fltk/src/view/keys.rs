//! Key bindings. [`in_window`] has the global ones; the others depend on which widget has focus. Keys that are not
//! listed here are left to FLTK.

use client_core::app::chat::{self, OpenChat};
use client_core::app::composer::{Composer, Format};
use client_core::app::{Scope, Screen, Tab};
use fltk::app;
use fltk::enums::Key;

use crate::platform;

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
const T: Key = Key::from_char('t');
const V: Key = Key::from_char('v');
const W: Key = Key::from_char('w');
const X: Key = Key::from_char('x');
const Y: Key = Key::from_char('y');
const Z: Key = Key::from_char('z');
const ONE: Key = Key::from_char('1');
const TWO: Key = Key::from_char('2');
const THREE: Key = Key::from_char('3');
const FOUR: Key = Key::from_char('4');

/// Action of a key in the whole window.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum InWindow {
    /// Cancel a question, selection or search, and return to the composer.
    Leave,
    Quit,
    /// Close the window.
    Close,
    /// Change the text size by so many steps; 0 resets it.
    Zoom(i32),
    /// Search conversations and people.
    Find,
    Open(Tab),
    /// Open the panel.
    Show(Screen),
    /// Open the conversation so many places below the present one.
    Step(i32),
    /// Turn do not disturb on or off.
    DoNotDisturb,
    /// Go to the buttons of the alarms and of an incoming call, or back.
    Alarms,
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
    /// Insert the selected or first row of the list of people or emoji.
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
    /// Show a collapsed message or the backlog, or who has read a message.
    Open,
    Select,
    Copy,
    Delete,
    Reply,
    Edit,
    React,
    Thread,
    /// Show further actions.
    Menu,
}

/// Action of a key in any field for text. With Shift, a movement selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum InField {
    Step {
        is_right: bool,
        by_word: bool,
    },
    /// Move down by so many lines.
    Line(i32),
    LineStart,
    LineEnd,
    Start,
    End,
    Delete {
        is_forward: bool,
        by_word: bool,
    },
    LineFeed,
    SelectAll,
    Copy,
    Cut,
    Paste,
    /// Turn a style on or off, in the composer only.
    Format(Format),
    Undo,
    Redo,
    Menu,
}

/// The key that was pressed. In a shortcut, a letter of another script counts as the Latin one in its place.
fn key() -> Key {
    let key = app::event_key();
    if is_command() { platform::latin_letter(key.bits()).map_or(key, Key::from_char) } else { key }
}

/// Whether Ctrl is held, or Cmd on macOS.
pub(super) fn is_command() -> bool {
    app::is_event_command() && !app::is_event_alt() && !platform::is_alt_graph()
}

/// Whether the key has or types this sign, which may need Shift.
fn is_sign(sign: char) -> bool {
    key() == Key::from_char(sign) || app::event_text().starts_with(sign)
}

pub(super) fn in_field() -> Option<InField> {
    let command = is_command();
    let shift = app::is_event_shift();
    let by_word = app::event_state().contains(platform::WORD_MODIFIER);
    Some(match key() {
        Key::Left if command && !by_word => InField::LineStart,
        Key::Right if command && !by_word => InField::LineEnd,
        key @ (Key::Left | Key::Right) => InField::Step { is_right: key == Key::Right, by_word },
        key @ (Key::Up | Key::Down) if !app::is_event_alt() => InField::Line(if key == Key::Up { -1 } else { 1 }),
        Key::Home if command => InField::Start,
        Key::End if command => InField::End,
        Key::Home => InField::LineStart,
        Key::End => InField::LineEnd,
        Key::Delete if shift => InField::Cut,
        key @ (Key::BackSpace | Key::Delete) => InField::Delete { is_forward: key == Key::Delete, by_word },
        Key::Enter | Key::KPEnter => InField::LineFeed,
        Key::Insert if shift => InField::Paste,
        Key::Menu => InField::Menu,
        _ if !command => return None,
        key if let Some(format) = format_of(key, shift) => InField::Format(format),
        A => InField::SelectAll,
        C | Key::Insert => InField::Copy,
        X => InField::Cut,
        V => InField::Paste,
        Z if !shift => InField::Undo,
        Y | Z => InField::Redo,
        _ => return None,
    })
}

fn format_of(key: Key, has_shift: bool) -> Option<Format> {
    Format::of_key(u8::try_from(key.bits()).ok()?.into(), has_shift)
}

/// Whether the key is Ctrl+Shift+V, which pastes without formatting.
pub(super) fn is_plain_paste() -> bool {
    is_command() && app::is_event_shift() && key() == V
}

pub(super) fn in_window() -> Option<InWindow> {
    let ctrl = is_command();
    let alt = app::is_event_alt();
    Some(match key() {
        Key::Escape => InWindow::Leave,
        Key::Up if alt => InWindow::Step(-1),
        Key::Down if alt => InWindow::Step(1),
        Key::Tab if app::is_event_ctrl() => InWindow::Step(if app::is_event_shift() { -1 } else { 1 }),
        Key::F6 => InWindow::Alarms,
        Key::F1 => InWindow::Show(Screen::Help),
        _ if ctrl && (is_sign('+') || is_sign('=')) => InWindow::Zoom(1),
        _ if ctrl && is_sign('-') => InWindow::Zoom(-1),
        _ if ctrl && is_sign('0') => InWindow::Zoom(0),
        W if ctrl => InWindow::Close,
        Q if ctrl => InWindow::Quit,
        _ if ctrl && is_sign('/') => InWindow::Show(Screen::Help),
        K if ctrl => InWindow::Find,
        D if ctrl && app::is_event_shift() => InWindow::DoNotDisturb,
        F if ctrl => InWindow::Show(Screen::Search(Scope::Everywhere)),
        N if ctrl => InWindow::Show(Screen::Create),
        R if ctrl => InWindow::Show(Screen::Directory),
        ONE if ctrl => InWindow::Open(Tab::Chats),
        TWO if ctrl => InWindow::Open(Tab::People),
        THREE if ctrl => InWindow::Open(Tab::Settings),
        FOUR if ctrl => InWindow::Show(Screen::Admin),
        _ => return None,
    })
}

/// Input of the action on the open conversation whose shortcut was pressed.
pub(super) fn in_conversation(chat: OpenChat<'_>) -> Option<chat::Input> {
    let is_pressed = |letter| is_command() && !app::is_event_shift() && key() == Key::from_char(letter);
    chat.shortcuts().into_iter().find(|item| item.shortcut.is_some_and(is_pressed)).map(|item| item.input)
}

pub(super) fn in_search() -> Option<InSearch> {
    match key() {
        _ if is_enter() => Some(InSearch::First),
        Key::Down if !app::is_event_alt() => Some(InSearch::List),
        _ => None,
    }
}

pub(super) fn in_list() -> Option<InList> {
    match key() {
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
    match key() {
        Key::Tab if app::is_event_shift() => Some(InList::Up),
        Key::Tab => Some(InList::Down),
        SPACE => Some(InList::Open),
        _ => in_list(),
    }
}

/// `is_empty` tells whether the field has no text, in which the arrow could move.
pub(super) fn in_composer(is_empty: bool, composer: &Composer) -> Option<InComposer> {
    let has_list = composer.completion().is_some();
    let has_selection = composer.completion().is_some_and(|list| list.selected.is_some());
    match key() {
        Key::Tab if composer.is_completing() && !app::is_event_shift() => Some(InComposer::Complete),
        _ if has_selection && is_enter() && !app::is_event_shift() => Some(InComposer::Complete),
        Key::Up if has_list => Some(InComposer::Select(-1)),
        Key::Down if has_list => Some(InComposer::Select(1)),
        _ if is_enter() && !app::is_event_shift() => Some(InComposer::Send),
        Key::Up if is_empty && !app::is_event_alt() => Some(InComposer::Up),
        Key::Tab if app::is_event_shift() && !app::is_event_ctrl() => Some(InComposer::Leave),
        Key::PageUp => Some(InComposer::Page(-1)),
        Key::PageDown => Some(InComposer::Page(1)),
        _ => None,
    }
}

pub(super) fn in_messages() -> Option<InMessages> {
    Some(match key() {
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
        C if is_command() => InMessages::Copy,
        _ if is_command() => return None,
        R => InMessages::Reply,
        E => InMessages::Edit,
        A => InMessages::React,
        T => InMessages::Thread,
        _ => return None,
    })
}

/// Whether the key is Enter, which also presses the button that has focus.
pub(super) fn is_enter() -> bool {
    matches!(key(), Key::Enter | Key::KPEnter)
}

/// Whether the key would change the text of a field.
pub(super) fn is_text() -> bool {
    let is_printable = app::event_text().chars().next().is_some_and(|first| !first.is_control());
    in_field() == Some(InField::Paste)
        || ((is_printable || key() == Key::BackSpace) && !is_command() && !app::is_event_alt())
}

/// Whether a key was pressed since the last click. Only then is the focus of a row shown, as in a browser.
pub(super) fn was_used_last() -> bool {
    !(Key::Button.bits()..Key::Button.bits() + 8).contains(&app::event_key().bits())
}
