//! The places of the banners' texts and buttons.
//!
//! Banners take at most half of the window. A button below them leads to those that do not fit. The first may take more,
//! because its text says what to do, and is shortened only if the window is too small even for that.

use client_core::app::alarms::{AlarmBanner, BannerId, BannerLink, Input, Tone};
use client_core::app::{Action, calls, strings};
use client_core::icon::Icon;
use client_core::layout::lay_out;

use crate::look::paint::{BOLD, Face, PLAIN, Rect};
use crate::look::sizes;
use crate::view::shared_widths;

/// Font of the main text, and the distance between the tops of two of its lines.
const TEXT: Face = Face { bold: true, size: 18 };
const TEXT_LINE: i32 = 26;

/// Font of the answers.
pub(super) const ANSWER: Face = Face { bold: true, size: 16 };

/// Lines of the main text at most. The room has all of it.
const TEXT_LINES_MAX: usize = 16;

/// Height that the first banner leaves for the page below it.
const PAGE_HEIGHT_MIN: i32 = 56;

const STATUS_LINES_MAX: usize = 2;

/// Width that the texts need for the buttons to stand beside them, and not below.
const TEXT_WIDTH_MIN: i32 = 340;

/// Space above and below the content of a banner, and between its buttons.
pub(super) const SPACING: i32 = 10;

/// Side of the icon, and the width that it takes together with its distance to the texts.
pub(super) const ICON: i32 = 28;
const ICON_INDENT: i32 = 44;

const ANSWER_WIDTH_MIN: i32 = 156;
const ANSWER_HEIGHT: i32 = 48;
const LINK_HEIGHT: i32 = 32;

/// Identifies a button while its banner moves.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Target {
    Answer(BannerId, &'static str),
    Link(BannerId, &'static str),
    More,
    /// A button of the call with this id, or of the instructions for the browser.
    Call(Option<u64>, &'static str),
}

pub(super) enum Effect {
    Answer(Input),
    Follow(BannerLink),
    /// Shows the banners from this one on.
    ShowFrom(BannerId),
    Call(calls::Input),
    Act(Action),
}

/// The colours of a button.
#[derive(Clone, Copy)]
pub(super) enum Style {
    /// Those of an alarm's banner.
    Alarm(Tone),
    /// Amber on the ground of an alarm's banner.
    CallForHelp(Tone),
    Accept,
    Decline,
    Plain,
}

pub(super) struct Button {
    pub(super) target: Target,
    pub(super) label: String,
    pub(super) rect: Rect,
    pub(super) style: Style,
    /// Icon before the label.
    pub(super) icon: Option<Icon>,
    /// False for an answer that the user has decided against, and for a link.
    pub(super) is_filled: bool,
    pub(super) is_chosen: bool,
    pub(super) is_enabled: bool,
    pub(super) effect: Effect,
}

/// One line of text, which is shortened to its rectangle when it is drawn.
pub(super) struct Line {
    pub(super) text: String,
    pub(super) face: Face,
    pub(super) rect: Rect,
}

/// A banner that is shown.
pub(super) struct Placed {
    pub(super) id: BannerId,
    pub(super) tone: Tone,
    pub(super) rect: Rect,
    /// `None` in a narrow window.
    pub(super) icon: Option<Rect>,
    pub(super) lines: Vec<Line>,
    /// The strip that says who needs help.
    pub(super) help: Option<Line>,
}

/// The banner of a call.
pub(super) struct PlacedCall {
    pub(super) rect: Rect,
    pub(super) avatar: Rect,
    pub(super) title: Rect,
    pub(super) text: Rect,
}

#[derive(Default)]
pub(super) struct Layout {
    pub(super) banners: Vec<Placed>,
    pub(super) call: Option<PlacedCall>,
    /// In the order in which Tab reaches them.
    pub(super) buttons: Vec<Button>,
    pub(super) height: i32,
}

impl Layout {
    /// Lays out as many banners as fit, beginning with the one at the index `first`.
    pub(super) fn new(banners: &[AlarmBanner], first: usize, window: Rect) -> Self {
        let rest = &banners[first..];
        let more_height = if banners.len() > 1 { LINK_HEIGHT } else { 0 };
        // What is left of the window must still show that there is a page.
        let first_height_max = window.h - more_height - PAGE_HEIGHT_MIN;
        let fits = |&lines_max: &usize| {
            rest.first().is_none_or(|top| place(top, lines_max, 0, window.w).0.rect.h <= first_height_max)
        };
        let text_lines_max = (2..=TEXT_LINES_MAX).rev().find(fits).unwrap_or(1);

        let whole = Self::fill(banners, text_lines_max, window.w, window.h / 2);
        if whole.banners.len() == banners.len() {
            return whole;
        }
        let mut layout = Self::fill(rest, text_lines_max, window.w, window.h / 2 - LINK_HEIGHT);
        let shown = layout.banners.len();
        if shown < banners.len() {
            let next = &banners[(first + shown) % banners.len()];
            layout.buttons.push(Button {
                target: Target::More,
                label: strings::show_more((banners.len() - shown) as u64),
                rect: Rect::new(0, layout.height, window.w, LINK_HEIGHT),
                style: Style::Alarm(next.tone),
                icon: None,
                is_filled: false,
                is_chosen: false,
                is_enabled: true,
                effect: Effect::ShowFrom(next.id),
            });
            layout.height += LINK_HEIGHT;
        }
        layout
    }

    pub(super) fn button(&self, target: Target) -> Option<&Button> {
        self.buttons.iter().find(|button| button.target == target)
    }

    /// Adds the first banner, and further ones while they fit.
    fn fill(banners: &[AlarmBanner], text_lines_max: usize, width: i32, height_max: i32) -> Self {
        let mut layout = Self::default();
        for banner in banners {
            let (placed, buttons) = place(banner, text_lines_max, layout.height, width);
            if layout.height > 0 && layout.height + placed.rect.h > height_max {
                break;
            }
            layout.height += placed.rect.h;
            layout.banners.push(placed);
            layout.buttons.extend(buttons);
        }
        layout
    }
}

fn place(banner: &AlarmBanner, text_lines_max: usize, top: i32, width: i32) -> (Placed, Vec<Button>) {
    let indent = if width < sizes::WIDE { 0 } else { ICON_INDENT };
    let content = Rect::new(sizes::PAD + indent, top + SPACING, width - 2 * sizes::PAD - indent, 0);
    let mut answers = answer_buttons(banner);
    let mut links = link_buttons(banner);
    let buttons_width = width_of(&answers) + width_of(&links);
    let is_beside = content.w - buttons_width >= TEXT_WIDTH_MIN;

    let column = Rect { w: if is_beside { content.w - buttons_width } else { content.w }, ..content };
    let lines = place_texts(banner, text_lines_max, column);
    let mut bottom = lines.last().map_or(content.y, |line| line.rect.y + line.rect.h);
    // The buttons and the icon are centred on the first lines, so that a longer status does not move them.
    let middle = content.y + (bottom - content.y).min(2 * sizes::LINE + TEXT_LINE) / 2;
    let help = (!banner.help.is_empty()).then(|| {
        let rect = Rect { y: bottom + SPACING / 2, h: sizes::LINE + SPACING / 2, ..column };
        bottom = rect.y + rect.h;
        Line { text: banner.help.clone(), face: BOLD, rect }
    });
    if is_beside {
        place_row(links.iter_mut().chain(&mut answers), column.x + column.w + SPACING, middle);
    } else {
        let is_one_row = buttons_width - SPACING <= content.w;
        if !is_one_row {
            let share = (content.w + SPACING) / answers.len().max(1) as i32;
            for answer in &mut answers {
                answer.rect.w = share - SPACING;
            }
            shrink_to(&mut links, content.w);
        }
        let mut buttons = Vec::from_iter(answers.iter_mut().chain(&mut links));
        let first_row = if is_one_row { buttons.len() } else { banner.answers.len() };
        let second_row = buttons.split_off(first_row);
        for row in [buttons, second_row] {
            let Some(height) = row.iter().map(|button| button.rect.h).max() else { continue };
            place_row(row, content.x, bottom + SPACING + height / 2);
            bottom += SPACING + height;
        }
    }

    let icon = (indent > 0).then(|| Rect::new(sizes::PAD, middle - ICON / 2, ICON, ICON));
    let rect = Rect::new(0, top, width, bottom + SPACING - top);
    answers.append(&mut links);
    (Placed { id: banner.id, tone: banner.tone, rect, icon, lines, help }, answers)
}

/// Places the heading, the main text, and a last line in which the detail follows the status.
fn place_texts(banner: &AlarmBanner, text_lines_max: usize, column: Rect) -> Vec<Line> {
    let mut texts = vec![(banner.heading.clone(), BOLD, sizes::LINE)];
    texts.extend(wrap(&banner.text, TEXT, column.w, text_lines_max).into_iter().map(|text| (text, TEXT, TEXT_LINE)));
    let status = wrap(&banner.status, BOLD, column.w, STATUS_LINES_MAX);
    let status_width = status.last().map(|text| BOLD.width(text).ceil() as i32 + SPACING);
    texts.extend(status.into_iter().map(|text| (text, BOLD, sizes::LINE)));

    let mut lines = Vec::new();
    let mut bottom = column.y;
    for (text, face, height) in texts {
        lines.push(Line { text, face, rect: Rect { y: bottom, h: height, ..column } });
        bottom += height;
    }
    let rect = match status_width {
        Some(used) => Rect::new(column.x + used, bottom - sizes::LINE, column.w - used, sizes::LINE),
        None => Rect { y: bottom, h: sizes::LINE, ..column },
    };
    if !banner.detail.is_empty() && rect.w >= ICON_INDENT {
        lines.push(Line { text: banner.detail.clone(), face: PLAIN, rect });
    }
    lines
}

/// Breaks a text into at most `lines_max` lines, the last of which has all that is left. Blank lines are dropped, so that
/// they cannot push the words out of sight.
fn wrap(text: &str, face: Face, width: i32, lines_max: usize) -> Vec<String> {
    let block = lay_out(text, f64::from(width.max(1)), |text| face.width(text));
    let mut filled = block.lines.iter().filter(|line| !text[line.bytes.clone()].trim().is_empty());
    let mut lines = Vec::from_iter(filled.by_ref().take(lines_max - 1).map(|line| text[line.bytes.clone()].to_owned()));
    if let Some(last) = filled.next() {
        lines.push(Vec::from_iter(text[last.bytes.start..].split_whitespace()).join(" "));
    }
    lines
}

fn answer_buttons(banner: &AlarmBanner) -> Vec<Button> {
    let has_answered = banner.answers.iter().any(|answer| answer.is_chosen);
    // All answers have the same width, which leaves space for the icon of the chosen one.
    let widths = banner.answers.iter().map(|answer| ANSWER.width(answer.label).ceil() as i32 + sizes::ICON + SPACING);
    let width = widths.fold(ANSWER_WIDTH_MIN, i32::max);
    let buttons = banner.answers.iter().map(|answer| Button {
        target: Target::Answer(banner.id, answer.label),
        label: answer.label.to_owned(),
        rect: Rect::new(0, 0, width, ANSWER_HEIGHT),
        style: if answer.is_call_for_help { Style::CallForHelp(banner.tone) } else { Style::Alarm(banner.tone) },
        icon: answer.icon,
        is_filled: answer.is_chosen || (answer.is_enabled && !has_answered),
        is_chosen: answer.is_chosen,
        is_enabled: answer.is_enabled,
        effect: Effect::Answer(answer.input),
    });
    buttons.collect()
}

fn link_buttons(banner: &AlarmBanner) -> Vec<Button> {
    let buttons = banner.links.iter().map(|link| Button {
        target: Target::Link(banner.id, link.label()),
        label: link.label().to_owned(),
        rect: Rect::new(0, 0, PLAIN.width(link.label()).ceil() as i32 + 2 * sizes::PAD, LINK_HEIGHT),
        style: Style::Alarm(banner.tone),
        icon: None,
        is_filled: false,
        is_chosen: false,
        is_enabled: true,
        effect: Effect::Follow(link.clone()),
    });
    buttons.collect()
}

/// Width of a row of buttons, with a space for each.
pub(super) fn width_of(buttons: &[Button]) -> i32 {
    buttons.iter().map(|button| button.rect.w + SPACING).sum()
}

/// Narrows a row of buttons that is wider than `width`.
pub(super) fn shrink_to(buttons: &mut [Button], width: i32) {
    if width_of(buttons) - SPACING <= width {
        return;
    }
    let needed = Vec::from_iter(buttons.iter().map(|button| button.rect.w));
    let widths = shared_widths(&needed, width - SPACING * (buttons.len() as i32 - 1));
    for (button, width) in buttons.iter_mut().zip(widths) {
        button.rect.w = width;
    }
}

/// Puts buttons side by side from `left` on, centred vertically on `middle`.
pub(super) fn place_row<'b>(buttons: impl IntoIterator<Item = &'b mut Button>, mut left: i32, middle: i32) {
    for button in buttons {
        button.rect = Rect { x: left, y: middle - button.rect.h / 2, ..button.rect };
        left += button.rect.w + SPACING;
    }
}
