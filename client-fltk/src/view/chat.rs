//! The conversation view: header, timeline and composer. A question about it replaces the composer, and so
//! does the reason why the user cannot post in a room.

use std::cell::Cell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::chat::{Input, MenuItem, OpenChat};
use client_core::app::describe::{Avatar, conversations};
use client_core::app::{App, Destination, FileAction, List, Msg, Question, Scope, Screen, composer, strings};
use client_core::icon::Icon;
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::composer::Composer;
use super::keys::{self, InComposer};
use super::offer::OfferBar;
use super::timeline::Timeline;
use super::ui::Item;
use super::{Ui, above_composer, canvas, head_left, show};
use crate::frames::Frames;
use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL};
use crate::look::sizes;

/// Height of the bar at the bottom, with a composer of one line.
const FOOT: i32 = 72;

/// Lines up to which the composer grows.
const LINES_MAX: usize = 7;

/// Width for a name beside the buttons of the head, in normal and in very narrow windows.
const NAME: i32 = 180;
const NAME_MIN: i32 = 48;

/// Distance from the left edge of an avatar to that of the name.
const BESIDE_AVATAR: i32 = sizes::AVATAR + 12;

/// Height of the line above the composer, which shows who types.
const TYPING: i32 = 24;

/// Width of the button beside the reason why the user cannot post.
const INSTEAD: i32 = 104;

pub(super) struct Chat {
    pub(super) group: Group,
    head: Widget,
    /// Left edge of the buttons in the head.
    head_right: Rc<Cell<i32>>,
    back: Button,
    search: Button,
    pinned: Button,
    members: Button,
    copy: Button,
    delete: Button,
    cancel_selection: Button,
    more: Button,
    pub(super) timeline: Timeline,
    to_new: Button,
    to_newest: Button,
    to_mention: Button,
    typing: Widget,
    offer: OfferBar,
    above_composer: Widget,
    foot: Widget,
    pub(super) composer: Composer,
    /// Conversation that the text in the composer is for.
    recipient: Rc<Cell<u64>>,
    attach: Button,
    emoji: Button,
    send: Button,
    /// Button beside the reason why the user cannot post.
    instead: Button,
    confirm: Button,
    cancel: Button,
}

impl Chat {
    pub(super) fn new(ui: &Ui, frames: Frames) -> Self {
        let group = super::begin_group(FrameType::NoBox);
        let head_right = Rc::new(Cell::new(0));
        let right = Rc::clone(&head_right);
        let mut head = canvas(ui, move |head, ui| draw_head(head, right.get(), ui));
        let state = ui.clone();
        head.handle(move |_, event| {
            if event == Event::Push
                && let app = state.app()
                && let Some(chat) = app.chat().filter(|open| !open.chat.selecting)
            {
                state.post(toggle(
                    &app,
                    app.model.peer(chat.id()).map_or(Screen::Members, |peer| Screen::Person(peer.user)),
                ));
            }
            state.flush_after(event, event == Event::Push)
        });
        let heading = |app: &App| {
            let id = app.conversation()?;
            Some(format!("{}, {}", app.model.title(id), conversations::presence(&app.model, id)))
        };
        AccessibleText::add(ui, &head, Role::Heading, false, heading);
        AccessibleText::add(ui, &head, Role::Status, true, |app| app.chat()?.newest_message());
        let panel = |icon, label, screen: Screen| {
            Button::with_state(ui, Style::Icon(icon), label, move |app| Some(toggle(app, screen.clone())))
        };
        let back = Button::new(ui, Style::Icon(Icon::Back), "Back", || Msg::Back);
        let search = panel(Icon::Search, strings::SEARCH_HERE_TITLE, Screen::Search(Scope::Here));
        let pinned = panel(Icon::Pin, strings::PINNED_MESSAGES, Screen::Messages(List::Pinned));
        let members = panel(Icon::People, strings::MEMBERS, Screen::Members);
        let copy = Button::new(ui, Style::Icon(Icon::Copy), "Copy", || Input::CopySelected);
        let delete = Button::new(ui, Style::Icon(Icon::Trash), "Delete…", || Input::DeleteSelected);
        let cancel_selection = Button::new(ui, Style::Icon(Icon::Close), "Cancel", || Msg::Back);
        let more = Button::with_menu(ui, Icon::More, "More", menu);
        let timeline = Timeline::new(ui, frames);
        let to_new = Button::new(ui, Style::Plain, "↑ First new", || Input::FirstNew);
        let to_newest = Button::new(ui, Style::Plain, "↓ Newest", || Input::Newest);
        let to_mention =
            Button::with_state(ui, Style::Danger, "", |app| app.chat()?.first_mention().map(|(_, action)| action));
        let typing = canvas(ui, draw_typing);
        AccessibleText::add(ui, &typing, Role::Status, true, notice);
        let offer = OfferBar::new(ui);
        let above_composer = above_composer::new(ui);
        let foot = canvas(ui, draw_foot);
        AccessibleText::add(ui, &foot, Role::Alert, true, |app| question(app).map(|question| question.wording().text));
        AccessibleText::add(ui, &foot, Role::Status, true, |app| app.chat()?.why_read_only().map(str::to_owned));
        let mut composer = Composer::new(ui);
        let recipient = Rc::new(Cell::new(0));
        {
            let ui = ui.clone();
            let recipient = Rc::clone(&recipient);
            composer.on_change(move |text, caret| {
                ui.post(composer::Input::Typed { conversation: recipient.get(), text, caret })
            });
        }
        let sent = {
            let composer = composer.clone();
            let recipient = Rc::clone(&recipient);
            move || match composer.take() {
                Some(text) => composer::Input::Send { conversation: recipient.get(), text },
                None => composer::Input::SendLong(recipient.get()),
            }
        };
        {
            let posted = ui.clone();
            let sent = sent.clone();
            let timeline = timeline.clone();
            composer.on_event(ui, move |field, event| {
                let ui = &posted;
                if event == Event::Unfocus {
                    ui.post(composer::Input::Left);
                }
                if event != Event::KeyDown {
                    return false;
                }
                // What the key does depends on the text before it, whose `:name:` may have to be replaced first.
                ui.flush();
                if keys::is_text() {
                    return false;
                }
                let app = ui.app();
                let Some(chat) = app.chat() else { return false };
                match keys::in_composer(field.value().is_empty(), chat.composer.completion()) {
                    Some(InComposer::Send) => ui.post(sent()),
                    Some(InComposer::Up) => {
                        chat.edit_last().map_or_else(|| timeline.clone().focus(), |edit| ui.post(edit))
                    }
                    Some(InComposer::Leave) => timeline.clone().focus_message(chat),
                    Some(InComposer::Complete) => ui.post(composer::Input::Complete(None)),
                    Some(InComposer::Select(rows)) => ui.post(composer::Input::StepCompletion(rows)),
                    Some(InComposer::Page(pages)) => timeline.clone().scroll_pages(pages),
                    None => return false,
                }
                ui.post(Msg::Tick);
                true
            });
        }
        let send = {
            let composer = composer.clone();
            Button::new(ui, Style::Round(Icon::Send), "Send", move || {
                composer.focus();
                sent()
            })
        };
        let attach = Button::new(ui, Style::Icon(Icon::Paperclip), strings::ATTACH, || FileAction::Choose);
        let emoji = panel(Icon::Smile, strings::EMOJI, Screen::Emoji(None, None));
        let action = |app: &App| app.chat()?.read_only_action().map(|(_, action)| action);
        let instead = Button::with_state(ui, Style::Plain, "", action);
        let confirm = Button::new(ui, Style::Danger, "", || Msg::Confirm);
        let cancel = Button::new(ui, Style::Plain, strings::CANCEL, || Msg::Back);
        super::end_group(&group);
        Self {
            group,
            head,
            head_right,
            back,
            search,
            pinned,
            members,
            copy,
            delete,
            cancel_selection,
            more,
            timeline,
            to_new,
            to_newest,
            to_mention,
            typing,
            offer,
            above_composer,
            foot,
            composer,
            recipient,
            attach,
            emoji,
            send,
            instead,
            confirm,
            cancel,
        }
    }

    pub(super) fn place(&mut self, x: i32, y: i32, w: i32, h: i32, is_narrow: bool) {
        self.group.widget_resize(x, y, w, h);
        show(&mut *self.back, is_narrow);
    }

    pub(super) fn sync(&mut self, ui: &Ui) -> Vec<Msg> {
        let app = ui.app();
        let Some(chat) = app.chat() else { return Vec::new() };
        self.arrange(&app, chat);
        let msgs = self.timeline.sync(ui, chat);
        self.back.set_badge(app.unread_badge());
        let newest = !self.timeline.is_at_newest();
        let id = chat.id();
        self.to_newest.set_text(&match app.model.unread(id) {
            0 => "↓ Newest".to_owned(),
            _ => format!("↓ {} new", app.model.unread_label(id)),
        });
        show(&mut *self.to_newest, newest);
        let mention = chat.first_mention().filter(|_| newest);
        mention.iter().for_each(|(badge, _)| self.to_mention.set_text(&format!("↓ {badge}")));
        show(&mut *self.to_mention, mention.is_some());
        let above = self.timeline.new_is_above(chat);
        // Only one of the two is shown where they would overlap.
        let overlap = self.to_newest.y() < self.to_new.y() + self.to_new.h();
        show(&mut *self.to_new, above && !(newest && overlap));
        msgs
    }

    /// Places all parts as the state requires.
    fn arrange(&mut self, app: &App, chat: OpenChat<'_>) {
        let Rect { x, y, w, h } = Rect::of(&self.group);
        let is_selecting = chat.chat.selecting;
        self.head.resize(x, y, w, sizes::HEADER);
        // Buttons that do not fit beside the name are hidden. Their actions are also in the menu, or on a key.
        let name = head_left(&self.head);
        let least = name + if is_selecting { 0 } else { NAME };
        self.back.place_in_header(x + 10, y);
        let mut right = x + w - 12;
        let mut bar = |button: &mut Button, shown: bool| {
            let fits = shown && right - sizes::ICON_BUTTON >= least;
            if fits {
                right -= sizes::ICON_BUTTON + 4;
                button.place_in_header(right, y);
            }
            show(&mut **button, fits);
        };
        bar(&mut self.more, !is_selecting);
        bar(&mut self.members, !is_selecting && chat.room().is_some());
        let is_on_cluster = conversations::is_on_cluster(chat.id());
        [&mut self.pinned, &mut self.search].into_iter().for_each(|button| bar(button, !is_selecting && is_on_cluster));
        [&mut self.cancel_selection, &mut self.delete, &mut self.copy]
            .into_iter()
            .for_each(|button| bar(button, is_selecting));
        self.head_right.set(right);
        let top = y + sizes::HEADER;
        let question = question(app);
        let has_question = question.is_some();
        if let Some(question) = question {
            self.confirm.set_style(if question.is_destructive() { Style::Danger } else { Style::Primary });
            self.confirm.set_text(question.wording().confirm);
        }
        // Each button has the width it needs, but at most half of the window.
        let half = (w - 50) / 2;
        let confirm = self.confirm.text_width().max(90).min(half);
        let cancel = 90.min(half);
        let field = w - 120;
        let height = self.composer.widget.h();
        // Its height follows from its width.
        self.composer.place(x, y, field, height);
        let is_read_only = chat.why_read_only().is_some();
        let lines = if is_read_only || has_question { 1 } else { self.composer.line_count().min(LINES_MAX) as i32 };
        // The question gets a line of its own if it does not fit beside the buttons.
        let above = match question.map(|question| question.wording().text) {
            Some(text) if PLAIN.width(&text) > f64::from(w - 60 - confirm - cancel) => {
                paint::height_of_lines(&text, w - 40, PLAIN) + 8
            }
            _ => 0,
        };
        let foot = FOOT + (lines - 1) * sizes::LINE + above;
        self.foot.resize(x, y + h - foot, w, foot);
        // An error takes as many lines as it needs.
        let notice = notice(app).map_or(0, |notice| paint::height_of_lines(&notice, w - 40, SMALL) + 4);
        let typing = notice.max(TYPING);
        let strip = if has_question || is_read_only { 0 } else { above_composer::height(chat, w) };
        let bottom = y + h - foot - strip;
        self.above_composer.resize(x, bottom, w, strip);
        show(&mut self.above_composer, strip > 0);
        let offer = chat.composer.offer(chat.cx).filter(|_| !has_question);
        let had_offer_focus = self.offer.has_focus();
        let bottom = bottom - self.offer.place(offer.as_ref(), x, bottom, w);
        self.typing.resize(x, bottom - typing, w, typing);
        self.timeline.place(x, top, w, (bottom - typing - top).max(0));
        let pill = 110;
        // In the middle they cover the fewest messages, which are at both sides.
        let middle = x + (w - pill) / 2;
        self.to_newest.resize(middle, bottom - typing.max(TYPING) - 40, pill, 32);
        self.to_mention.resize(middle, self.to_newest.y() - 40, pill, 32);
        self.to_new.resize(middle, top + 10, pill, 32);
        let middle = y + h - FOOT / 2;
        self.attach.resize(x + 12, middle - 18, 36, 36);
        self.composer.place(x + 54, y + h - foot + 13, field, foot - 26);
        self.emoji.resize(x + 13 + field, middle - 18, 36, 36);
        self.send.resize(x + w - 56, middle - 20, 40, 40);
        self.send.set_chosen(strip > 0 || !self.composer.value().trim().is_empty());
        let gone = chat.why_disabled().is_some();
        self.composer.hint(&chat.composer.placeholder(&app.model));
        let action = chat.read_only_action().filter(|_| !has_question);
        // FLTK would give focus to the first button of the window, which the next typed space would press.
        if is_read_only && self.composer.has_focus() {
            self.timeline.focus();
        }
        let can_write = !has_question && !is_read_only;
        self.composer.shown(can_write);
        if let Some((label, _)) = &action {
            self.instead.set_text(label);
            self.instead.resize(x + w - 20 - INSTEAD, y + h - 56, INSTEAD, sizes::FIELD);
        } else if self.instead.has_focus() {
            self.focus();
        }
        show(&mut *self.instead, action.is_some());
        if offer.is_none_or(|offer| offer.button.is_none()) && had_offer_focus {
            self.focus();
        }
        super::enable(&mut self.composer.widget, !gone);
        self.send.enable(!gone);
        show(&mut *self.send, can_write);
        show(&mut *self.attach, can_write);
        show(&mut *self.emoji, can_write && !gone);
        self.attach.enable(chat.composer.may_attach(&app.model));
        self.confirm.resize(x + w - 20 - confirm, y + h - 13 - 46, confirm, 46);
        self.cancel.resize(x + w - 30 - confirm - cancel, y + h - 13 - 46, cancel, 46);
        let had_question = self.confirm.visible();
        show(&mut *self.confirm, has_question);
        show(&mut *self.cancel, has_question);
        if has_question != had_question {
            self.focus();
        }
    }

    /// Fills the composer, and binds it to a conversation.
    pub(super) fn write(&mut self, conversation: u64, text: &str) {
        self.recipient.set(conversation);
        self.composer.set_value(text);
    }

    /// Focuses the question or the composer, or else the messages if the user cannot write.
    pub(super) fn focus(&mut self) {
        if self.confirm.visible() {
            if !self.cancel.has_focus() {
                _ = self.confirm.take_focus();
            }
            return;
        }
        self.composer.focus();
        if !self.composer.has_focus() {
            self.timeline.focus();
        }
    }
}

/// The question that is shown in place of the composer.
fn question(app: &App) -> Option<&Question> {
    app.question().filter(|question| question.is_of_chat())
}

/// The error or warning above the composer.
fn notice(app: &App) -> Option<String> {
    app.notice().map(str::to_owned).or_else(|| app.chat()?.warning())
}

/// The menu of the conversation.
fn menu(app: &App) -> Vec<Vec<Item>> {
    let item = |MenuItem { label, shortcut, input }| Item { shortcut, ..Item::new(label, |ui| ui.post(input)) };
    app.chat().into_iter().flat_map(OpenChat::menu).map(|group| group.into_iter().map(item).collect()).collect()
}

/// The destination that shows a screen of the panel, or closes it if it is shown.
fn toggle(app: &App, screen: Screen) -> Destination {
    if app.panel().screen() == Some(&screen) { Destination::Panel(0) } else { Destination::Screen(screen) }
}

fn draw_head(head: &Widget, right: i32, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(head);
    paint::fill(rect, palette.surface);
    paint::horizontal(rect.x, rect.y + rect.h - 1, rect.w, palette.line);
    let Some(chat) = app.chat() else { return };
    let left = head_left(head);
    if chat.chat.selecting {
        let words = chat.selection_title();
        if right - 8 - left >= NAME_MIN {
            paint::line(&words, Rect::new(left, rect.y, right - 8 - left, rect.h), BOLD, palette.text);
        }
        return;
    }
    let title = app.model.title(chat.id());
    let has_avatar = right - left >= BESIDE_AVATAR + NAME_MIN;
    let avatar = Avatar::of_conversation(&app.model, chat.id());
    if has_avatar {
        paint::picture(&avatar, (left, rect.y + 12), None, palette);
    }
    let beside = left + if has_avatar { BESIDE_AVATAR } else { 0 };
    let text = Rect::new(beside, rect.y + 10, right - 8 - beside, 20);
    paint::name(&title, avatar.is_bot(), text, BOLD, palette.text);
    paint::line(&chat.subtitle(), Rect { y: text.y + 20, ..text }, SMALL, palette.text_dim);
}

fn draw_typing(line: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(line);
    paint::fill(rect, palette.surface);
    let Some(chat) = app.chat() else { return };
    if let Some(notice) = notice(&app) {
        paint::lines(&notice, (rect.x + 20, rect.y + 2), rect.w - 40, SMALL, palette.danger_text);
    } else if let Some(typing) = chat.typing() {
        let text = Rect::new(rect.x + 20, rect.y, rect.w - 40, rect.h);
        paint::line(&typing, text, SMALL, palette.text_dim);
    } else if !chat.composer.draft_text().is_empty() {
        const HINT: &str = "**bold**  *italic*  `code`  ·  F1 for more";
        let w = SMALL.width(HINT).ceil() as i32;
        paint::line(HINT, Rect { x: rect.x + rect.w - 20 - w, w, ..rect }, SMALL, palette.text_dim);
    }
}

fn draw_foot(foot: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(foot);
    paint::fill(rect, palette.surface);
    let Some(chat) = app.chat() else { return };
    if let Some(question) = question(&app) {
        let text = question.wording().text;
        if rect.h > FOOT {
            paint::lines(&text, (rect.x + 20, rect.y + 8), rect.w - 40, PLAIN, palette.text);
        } else {
            paint::line(&text, Rect { x: rect.x + 20, w: rect.w - 40, ..rect }, PLAIN, palette.text);
        }
    } else if let Some(why) = chat.why_read_only() {
        let button = chat.read_only_action().map_or(0, |_| INSTEAD + 12);
        paint::paragraph(why, Rect::new(rect.x + 20, rect.y, rect.w - 40 - button, rect.h), PLAIN, palette.text_dim);
    }
}
