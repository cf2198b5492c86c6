//! The header of a conversation or a thread, and the bars for a room's call and the newest pinned message below it.

use accesskit::Role;
use client_core::app::chat::{Input, OpenChat};
use client_core::app::describe::{Avatar, conversations};
use client_core::app::{App, Destination, List, Msg, Scope, Screen};
use client_core::icon::Icon;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::call_bar::CallBar;
use crate::look::paint::{self, BOLD, Rect, SMALL};
use crate::look::sizes;
use crate::strings;
use crate::view::accessibility::AccessibleText;
use crate::view::button::{Button, Style};
use crate::view::{Ui, show};

/// Width for the title beside the buttons, in normal and in very narrow windows.
const TITLE: i32 = 180;
const TITLE_MIN: i32 = 48;

/// Width that the title needs for the avatar to be shown too.
const TITLE_BESIDE_AVATAR_MIN: i32 = 96;

/// Distance from the left edge to the title, without and with a back button.
const INDENT: i32 = 20;
const INDENT_AFTER_BACK: i32 = 56;

/// Distance from the left edge of an avatar to that of the title.
const BESIDE_AVATAR: i32 = sizes::AVATAR + 12;

/// Space between the edge of the title's button and what is drawn in it.
const TITLE_PADDING: i32 = 6;

/// Height of the button that raises an alarm.
const ALARM_BUTTON: i32 = 32;

/// Height of the bar for a pinned message.
const PIN_BAR: i32 = 46;

pub(super) struct Header {
    ground: Widget,
    back: Button,
    close_thread: Button,
    /// Lies over the avatar and the title. Its place says where those are drawn, even while it is hidden.
    about: Button,
    raise_alarm: Button,
    call: Button,
    search: Button,
    pinned: Button,
    members: Button,
    copy: Button,
    forward: Button,
    delete: Button,
    cancel_selection: Button,
    more: Button,
    call_bar: CallBar,
    pin_bar: Button,
}

impl Header {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut ground = Widget::new(0, 0, 0, 0, None);
        AccessibleText::add(ui, &ground, Role::Heading, false, |app| app.chat().map(heading));
        AccessibleText::add(ui, &ground, Role::Status, true, |app| app.chat()?.newest_message());
        let panel = |icon, label, screen: Screen| {
            Button::with_state(ui, Style::Icon(icon), label, move |app| Some(app.toggle_panel(screen.clone())))
        };
        let back = Button::new(ui, Style::Icon(Icon::Back), strings::BACK.tr(), || Msg::Back);
        let close_thread = Button::with_state(ui, Style::Icon(Icon::Back), strings::CLOSE_THREAD.tr(), |app| {
            app.conversation().map(Destination::Conversation)
        });
        let about = Button::with_state(ui, Style::Area, "", |app| Some(app.toggle_panel(app.chat()?.about()?)));
        {
            let ui = ui.clone();
            let about = about.clone();
            ground.draw(move |ground| draw(Rect::of(ground), Rect::of(&*about).inset(TITLE_PADDING), &ui));
        }
        Self {
            ground,
            back,
            close_thread,
            about,
            raise_alarm: Button::new(ui, Style::Danger, strings::RAISE_ALARM.tr(), || Screen::RaiseAlarm),
            call: Button::with_state(ui, Style::Icon(Icon::Phone), strings::CALL_IN_BROWSER.tr(), |app| {
                Some(Msg::Calls(app.call_buttons()?.voice))
            }),
            pinned: panel(Icon::Pin, strings::PINNED_MESSAGES.tr(), Screen::Messages(List::Pinned)),
            members: panel(Icon::People, strings::MEMBERS.tr(), Screen::Members),
            search: panel(Icon::Search, strings::SEARCH_HERE_TITLE.tr(), Screen::Search(Scope::Here)),
            copy: Button::new(ui, Style::Icon(Icon::Copy), strings::COPY_TEXT.tr(), || Input::CopySelected),
            forward: Button::new(ui, Style::Icon(Icon::Share), strings::FORWARD_ITEM.tr(), || Input::ForwardSelected),
            delete: Button::new(ui, Style::Icon(Icon::Trash), strings::DELETE_SELECTED_ITEM.tr(), || {
                Input::DeleteSelected
            }),
            cancel_selection: Button::new(ui, Style::Icon(Icon::Close), strings::CANCEL.tr(), || Msg::Back),
            more: Button::with_menu(ui, Icon::More, strings::MORE_ITEMS.tr(), |app| Some(app.chat()?.menu().convert())),
            call_bar: CallBar::new(ui),
            pin_bar: Button::with_state(ui, Style::Bar(Icon::Pin, strings::PINNED_MESSAGE.tr()), "", |app| {
                Some(app.chat()?.pin_bar()?.jump)
            }),
        }
    }

    /// Places the header at the top of `area`, and returns its bottom edge.
    pub(super) fn sync(&mut self, app: &App, chat: OpenChat<'_>, area: Rect, is_narrow: bool) -> i32 {
        let Rect { x, y, w, .. } = area;
        let is_thread = chat.chat.thread().is_some();
        self.ground.resize(x, y, w, sizes::HEADER);
        self.back.place_in_header(x + 10, y);
        self.back.set_badge(app.unread_badge());
        self.close_thread.place_in_header(x + 10, y);
        // A selection has a button of its own that ends it, and needs the space.
        let has_back = (is_narrow || is_thread) && !chat.chat.selecting;
        show(&mut *self.back, has_back && !is_thread);
        show(&mut *self.close_thread, has_back && is_thread);

        let left = x + if has_back { INDENT_AFTER_BACK } else { INDENT };
        let right = self.place_buttons(app, chat, left, x + w - 12, y);
        let title = Rect::new(left, y + 10, right - 8 - left, 2 * sizes::LINE).inset(-TITLE_PADDING);
        let about = chat.about().filter(|_| !chat.chat.selecting);
        self.about.resize(title.x, title.y, title.w, title.h);
        self.about.set_text(about.as_ref().map_or("", label_of));
        show(&mut *self.about, about.is_some());

        let bottom = self.call_bar.sync(app, x, y + sizes::HEADER, w);
        let pin = chat.pin_bar();
        show(&mut *self.pin_bar, pin.is_some());
        let Some(pin) = pin else { return bottom };
        self.pin_bar.set_text(&pin.text);
        self.pin_bar.resize(x, bottom, w, PIN_BAR);
        bottom + PIN_BAR
    }

    /// Places the buttons from `right` to `left`, and returns the left edge of the last. Those that do not fit beside the
    /// title are hidden; their actions are also in the menu, or on a key.
    fn place_buttons(&mut self, app: &App, chat: OpenChat<'_>, left: i32, mut right: i32, top: i32) -> i32 {
        let is_selecting = chat.chat.selecting;
        let is_plain = !is_selecting && chat.chat.thread().is_none();
        let is_on_cluster = conversations::is_on_cluster(chat.id());
        let has_alarm_button = !is_selecting && chat.may_raise_alarm();
        // In a narrow window a long label wraps, so that the title keeps its space.
        let alarm_width = (self.raise_alarm.text_width() - sizes::GAP).min((right - left) * 2 / 5);
        let alarm_width = if has_alarm_button { alarm_width } else { 0 };
        let has_call_button = is_plain && app.call_buttons().is_some();
        let call_width = if has_call_button { sizes::ICON_BUTTON + sizes::GAP } else { 0 };
        let title_end = left + alarm_width + call_width + if is_selecting { 0 } else { TITLE };
        show(&mut *self.more, !is_selecting);
        if !is_selecting {
            right -= sizes::ICON_BUTTON + sizes::GAP;
            self.more.place_in_header(right, top);
        }
        for (button, is_wanted) in [
            (&mut self.search, is_plain && is_on_cluster),
            (&mut self.members, is_plain && chat.room().is_some()),
            (&mut self.pinned, is_plain && is_on_cluster),
            (&mut self.cancel_selection, is_selecting),
            (&mut self.delete, is_selecting),
            (&mut self.forward, is_selecting && chat.is_live()),
            (&mut self.copy, is_selecting),
        ] {
            let is_shown = is_wanted && right - sizes::ICON_BUTTON >= title_end;
            if is_shown {
                right -= sizes::ICON_BUTTON + sizes::GAP;
                button.place_in_header(right, top);
            }
            show(&mut **button, is_shown);
        }
        // These two are never hidden for lack of space.
        show(&mut *self.call, has_call_button);
        right -= call_width;
        self.call.place_in_header(right, top);
        show(&mut *self.raise_alarm, has_alarm_button);
        if has_alarm_button {
            right -= alarm_width + sizes::GAP;
            let is_wrapped = BOLD.width(strings::RAISE_ALARM.tr()) > f64::from(alarm_width - 2 * sizes::GAP);
            let height = if is_wrapped { sizes::FIELD } else { ALARM_BUTTON };
            self.raise_alarm.resize(right, top + (sizes::HEADER - height) / 2, alarm_width, height);
        }
        right
    }
}

/// The header as screen readers say it.
fn heading(chat: OpenChat<'_>) -> String {
    let detail = match chat.chat.thread() {
        Some(_) => chat.subtitle(),
        None => conversations::presence(chat.cx.model, chat.id()),
    };
    format!("{}, {detail}", chat.title())
}

/// Label of the button that opens the screen of [`OpenChat::about`].
fn label_of(about: &Screen) -> &'static str {
    match about {
        Screen::Topic => strings::SHOW_TOPIC.tr(),
        Screen::Members => strings::MEMBERS.tr(),
        _ => strings::VIEW_PROFILE.tr(),
    }
}

/// Draws the header's background, and the avatar, the title and the subtitle in `title`.
fn draw(header: Rect, mut title: Rect, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    paint::fill(header, palette.surface);
    paint::horizontal(header.x, header.y + header.h - 1, header.w, palette.line);
    let Some(chat) = app.chat() else { return };
    if chat.chat.selecting {
        if title.w >= TITLE_MIN {
            paint::label(&chat.selection_title(), title, BOLD, palette.text);
        }
        return;
    }

    let avatar = chat.chat.thread().is_none().then(|| Avatar::of_conversation(&app.model, chat.id()));
    if let Some(avatar) = avatar.as_ref().filter(|_| title.w >= BESIDE_AVATAR + TITLE_BESIDE_AVATAR_MIN) {
        paint::picture(avatar, (title.x, title.y + 2), None, palette);
        title = Rect { x: title.x + BESIDE_AVATAR, w: title.w - BESIDE_AVATAR, ..title };
    }
    let line = Rect { h: sizes::LINE, ..title };
    paint::name(&chat.title(), avatar.is_some_and(|avatar| avatar.is_bot()), line, BOLD, palette.text);
    paint::line(&chat.subtitle(), line.moved(0, line.h), SMALL, palette.text_dim);
}
