//! The conversation view: header, timeline and composer. A question about it replaces the composer, and so
//! does the reason why the user cannot post in a room.

mod above_composer;
mod call_bar;
mod header;
mod offer;

use std::cell::Cell;
use std::rc::Rc;

use accesskit::Role;
use client_core::app::chat::{Input, OpenChat, Pane};
use client_core::app::{Action, App, EmojiTarget, FileAction, Msg, Question, composer};
use client_core::icon::Icon;
use fltk::enums::{Event, FrameType};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;

use self::header::Header;
use self::offer::OfferBar;
use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::composer::Composer;
use super::formatting_bar::FormattingBar;
use super::keys::{self, InComposer};
use super::timeline::Timeline;
use super::welcome::WelcomeCard;
use super::{Ui, canvas, question, shared_widths, show};
use crate::frames::Frames;
use crate::look::paint::{self, PLAIN, Rect, SMALL};
use crate::look::sizes;
use crate::strings;

/// Height of the bar at the bottom, with a composer of one line.
const FOOT: i32 = 72;

/// Lines up to which the composer grows.
const LINES_MAX: usize = 7;

/// Height of the line above the composer, which shows who types.
const TYPING: i32 = 24;

/// Smallest width of the button beside the reason why the user cannot post.
const INSTEAD_WIDTH_MIN: i32 = 104;

/// Smallest width of the buttons of a question.
const ANSWER_WIDTH_MIN: i32 = 90;

/// Smallest width of the buttons that float above the messages.
const PILL_WIDTH_MIN: i32 = 110;

pub(super) struct Chat {
    pub(super) group: Group,
    header: Header,
    is_narrow: bool,
    welcome: WelcomeCard,
    pub(super) timeline: Timeline,
    timeline_top: i32,
    to_new: Button,
    to_newest: Button,
    to_mention: Button,
    typing: Widget,
    /// The line at which the messages are cut off while the newest is not visible.
    edge: Widget,
    offer: OfferBar,
    above_composer: Widget,
    foot: Widget,
    pub(super) composer: Composer,
    formatting_bar: FormattingBar,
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
        let header = Header::new(ui);
        let welcome = WelcomeCard::new(ui);
        let timeline = Timeline::new(ui, Pane::Top, frames);
        let to_new = Button::new(ui, Style::Floating, &format!("↑ {}", strings::TO_FIRST_NEW), || Input::FirstNew);
        let to_newest = Button::new(ui, Style::Floating, "", || Input::Newest);
        let to_mention =
            Button::with_state(ui, Style::Danger, "", |app| app.chat()?.first_mention().map(|(_, action)| action));
        let typing = canvas(ui, draw_typing);
        AccessibleText::add(ui, &typing, Role::Status, true, notice);
        let edge = canvas(ui, |edge, ui| paint::fill(Rect::of(edge), ui.palette().line));
        let offer = OfferBar::new(ui);
        let above_composer = above_composer::new(ui);
        let foot = canvas(ui, draw_foot);
        AccessibleText::add(ui, &foot, Role::Alert, true, |app| {
            question(app).map(|asked| question::spoken(asked.wording()))
        });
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
                match keys::in_composer(field.value().is_empty(), chat.composer) {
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
            Button::new(ui, Style::Round(Icon::Send), strings::SEND.tr(), move || {
                composer.focus();
                sent()
            })
        };
        let attach = Button::new(ui, Style::Icon(Icon::Paperclip), strings::ATTACH.tr(), || FileAction::Choose);
        let emoji =
            Button::new(ui, Style::Icon(Icon::Smile), strings::EMOJI.tr(), || Action::PickEmoji(EmojiTarget::Composer));
        let action = |app: &App| app.chat()?.read_only_action().map(|(_, action)| action);
        let instead = Button::with_state(ui, Style::Plain, "", action);
        let confirm = Button::new(ui, Style::Danger, "", || Msg::Confirm);
        let cancel = Button::new(ui, Style::Plain, strings::CANCEL.tr(), || Msg::Back);
        let formatting_bar = FormattingBar::new(ui, &composer);
        super::end_group(&group);
        Self {
            group,
            header,
            is_narrow: false,
            welcome,
            timeline,
            timeline_top: 0,
            to_new,
            to_newest,
            to_mention,
            typing,
            edge,
            offer,
            above_composer,
            foot,
            composer,
            formatting_bar,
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
        self.is_narrow = is_narrow;
    }

    /// The place in the window of what an emoji is chosen for; `None` if that is the composer, and it is hidden.
    pub(super) fn place_of(&self, target: EmojiTarget) -> Option<Rect> {
        match target {
            EmojiTarget::Composer => self.emoji.visible().then(|| Rect::of(&self.composer.widget)),
            EmojiTarget::Message(number) => Some(self.timeline.place_of(number)),
        }
    }

    pub(super) fn sync(&mut self, ui: &Ui) -> Vec<Msg> {
        let app = ui.app();
        let Some(chat) = app.chat() else { return Vec::new() };
        self.arrange(&app, chat);
        let msgs = self.timeline.sync(ui, chat);
        let newest = !self.timeline.is_at_newest();
        let id = chat.id();
        let is_thread = chat.chat.thread().is_some();
        // The unread messages of the conversation need not be in the thread.
        let unread = if is_thread { 0 } else { app.model.unread(id) };
        self.to_newest.set_text(&match unread {
            0 => format!("↓ {}", strings::TO_NEWEST),
            _ => format!("↓ {}", strings::to_unread(&app.model.unread_label(id))),
        });
        show(&mut *self.to_newest, newest);
        show(&mut self.edge, newest);
        let mention = chat.first_mention().filter(|_| newest && !is_thread);
        mention.iter().for_each(|(badge, _)| self.to_mention.set_text(&format!("↓ {badge}")));
        show(&mut *self.to_mention, mention.is_some());
        self.place_pills();
        let above = !is_thread && self.timeline.new_is_above(chat);
        // Only one of the two is shown where they would overlap.
        let overlap = self.to_newest.y() < self.to_new.y() + self.to_new.h();
        show(&mut *self.to_new, above && !(newest && overlap));
        msgs
    }

    /// Places the buttons that float above the messages, which must have their labels.
    fn place_pills(&mut self) {
        let Rect { x, w, .. } = Rect::of(&self.group);
        let lowest = self.typing.y() - 40;
        let highest = self.timeline_top + 10;
        for (pill, y) in
            [(&mut self.to_newest, lowest), (&mut self.to_mention, lowest - 40), (&mut self.to_new, highest)]
        {
            let width = (pill.text_width() - sizes::PAD).max(PILL_WIDTH_MIN).min(w);
            // In the middle they cover the fewest messages, which are at both sides.
            pill.resize(x + (w - width) / 2, y, width, 32);
        }
    }

    /// Places all parts as the state requires.
    fn arrange(&mut self, app: &App, chat: OpenChat<'_>) {
        let Rect { x, y, w, h } = Rect::of(&self.group);
        let top = self.header.sync(app, chat, Rect::of(&self.group), self.is_narrow);
        let question = question(app);
        let has_question = question.is_some();
        if let Some(question) = question {
            self.confirm.set_style(if question.is_destructive() { Style::Danger } else { Style::Primary });
            self.confirm.set_text(question.wording().confirm);
        }
        // Each button has the width it needs, as long as both fit.
        let needed = [&self.confirm, &self.cancel].map(|button| button.text_width().max(ANSWER_WIDTH_MIN));
        let widths = if needed[0] + needed[1] <= w - 50 { needed.to_vec() } else { shared_widths(&needed, w - 50) };
        let confirm = widths[0];
        let cancel = widths[1];
        let field = w - 120;
        let height = self.composer.widget.h();
        // Its height follows from its width.
        self.composer.place(x, y, field, height);
        let is_read_only = chat.why_read_only().is_some();
        let lines = if is_read_only || has_question { 1 } else { self.composer.line_count().min(LINES_MAX) as i32 };
        // The question gets a line of its own if it does not fit beside the buttons.
        let beside_buttons = f64::from(w - 60 - confirm - cancel);
        let above = match (question.map(Question::wording), chat.why_read_only()) {
            (Some(wording), _) if wording.english.is_some() || PLAIN.width(&wording.text) > beside_buttons => {
                question::height(&wording, w - 40) + 8
            }
            (None, Some(why)) => (paint::height_of_lines(why, reason_width(chat, w), PLAIN) + 12 - FOOT).max(0),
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
        self.edge.resize(x, bottom - typing, w, 1);
        let top = top + self.welcome.place_above(app.welcome(), Rect::new(x, top, w, bottom - typing - top));
        self.timeline_top = top;
        self.timeline.place(x, top, w, (bottom - typing - top).max(0));
        let middle = y + h - FOOT / 2;
        self.attach.resize(x + 12, middle - 18, 36, 36);
        self.composer.place(x + 54, y + h - foot + 13, field, foot - 26);
        self.emoji.resize(x + 13 + field, middle - 18, 36, 36);
        self.emoji.set_chosen(app.emoji_picker().is_some_and(|picker| picker.target() == EmojiTarget::Composer));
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
        self.formatting_bar.sync();
        if let Some((label, _)) = &action {
            self.instead.set_text(label);
            let width = instead_width(label, w);
            self.instead.resize(x + w - 20 - width, y + h - (foot + sizes::FIELD) / 2, width, sizes::FIELD);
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

/// Width of the button beside the reason why the user cannot post, in a conversation of this width.
fn instead_width(label: &str, width: i32) -> i32 {
    (PLAIN.width(label).ceil() as i32 + 24).min(width * 2 / 5).max(INSTEAD_WIDTH_MIN)
}

/// Width of that reason.
fn reason_width(chat: OpenChat<'_>, width: i32) -> i32 {
    width - 40 - chat.read_only_action().map_or(0, |(label, _)| instead_width(label, width) + 12)
}

/// The error or warning above the composer.
fn notice(app: &App) -> Option<String> {
    app.notice().map(str::to_owned).or_else(|| app.chat()?.warning())
}

fn draw_typing(line: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(line);
    paint::fill(rect, palette.surface);
    let Some(chat) = app.chat() else { return };
    if let Some(notice) = notice(&app) {
        // Nothing has failed yet while the text is only being typed.
        let is_remark = app.notice().is_none() && chat.composer.warning(&app.model).is_some();
        let rgb = if is_remark { palette.warning_text } else { palette.danger_text };
        paint::lines(&notice, (rect.x + 20, rect.y + 2), rect.w - 40, SMALL, rgb);
    } else if let Some(typing) = chat.typing() {
        let text = Rect::new(rect.x + 20, rect.y, rect.w - 40, rect.h);
        paint::line(&typing, text, SMALL, palette.text_dim);
    }
}

fn draw_foot(foot: &Widget, ui: &Ui) {
    let app = ui.app();
    let palette = ui.palette();
    let rect = Rect::of(foot);
    paint::fill(rect, palette.surface);
    let Some(chat) = app.chat() else { return };
    if let Some(question) = question(&app) {
        let wording = question.wording();
        if rect.h > FOOT {
            question::draw(&wording, (rect.x + 20, rect.y + 8), rect.w - 40, palette);
        } else {
            paint::line(&wording.text, Rect { x: rect.x + 20, w: rect.w - 40, ..rect }, PLAIN, palette.text);
        }
    } else if let Some(why) = chat.why_read_only() {
        paint::paragraph(
            why,
            Rect::new(rect.x + 20, rect.y, reason_width(chat, rect.w), rect.h),
            PLAIN,
            palette.text_dim,
        );
    }
}
