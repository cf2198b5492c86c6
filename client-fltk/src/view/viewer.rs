//! The picture viewer, which fills the window. The wheel and the + and - keys zoom, dragging pans, and the arrow keys
//! go to the previous or next picture.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use accesskit::Role;
use client_core::app::files::Card;
use client_core::app::{App, Msg};
use client_core::icon::Icon;
use fltk::enums::{Event, FrameType, Key};
use fltk::group::Group;
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::{app, draw};

use super::accessibility::AccessibleText;
use super::button::{Button, Style};
use super::keys::{self, InField};
use super::timeline::cards;
use super::{Ui, canvas, show};
use crate::look::paint::{self, BOLD, PLAIN, Rect, SMALL};
use crate::look::{Palette, images, sizes};
use crate::strings;

/// Width of a button.
const BUTTON_WIDTH_MIN: i32 = 76;

/// Width of the lines of a description at most.
const CAPTION_WIDTH_MAX: i32 = 720;

/// The factor by which one step changes the zoom.
const ZOOM_STEP: f64 = 1.3;
/// The largest zoom factor.
const ZOOM_MAX: f64 = 8.0;

pub(super) struct Viewer {
    pub(super) group: Group,
    picture: Widget,
    /// The Close, Save and Copy buttons, which are placed from right to left.
    buttons: [Button; 3],
    show_in_conversation: Button,
    /// The buttons that go to the previous and to the next picture.
    steps: [Button; 2],
    zoom: Rc<Cell<Zoom>>,
    /// Id of the picture that is shown. The zoom is reset when it changes.
    shown: Option<u64>,
}

#[derive(Clone, Copy)]
struct Zoom {
    factor: f64,
    /// The offset of the picture's centre from the window's centre, in pixels.
    offset: (i32, i32),
}

impl Zoom {
    const NONE: Self = Self { factor: 1.0, offset: (0, 0) };

    /// Zooms in by `steps`, or out if that is negative, keeping the point `(x, y)` fixed. The point is relative to the
    /// window's centre.
    fn by(self, steps: i32, (x, y): (i32, i32)) -> Self {
        let factor = (self.factor * ZOOM_STEP.powi(steps)).clamp(1.0, ZOOM_MAX);
        let moved = |offset: i32, fixed: i32| fixed + (f64::from(offset - fixed) * factor / self.factor) as i32;
        Self { factor, offset: (moved(self.offset.0, x), moved(self.offset.1, y)) }
    }
}

impl Viewer {
    pub(super) fn new(ui: &Ui) -> Self {
        let mut group = super::begin_group(FrameType::NoBox);
        let zoom = Rc::new(Cell::new(Zoom::NONE));
        let drawn = Rc::clone(&zoom);
        let mut picture = canvas(ui, move |widget, ui| draw(widget, ui, &drawn));
        let posted = ui.clone();
        let moved = Rc::clone(&zoom);
        let mut grip = (0, 0);
        picture.handle(move |widget, event| {
            let zoom = moved.get();
            let x = app::event_x() - widget.w() / 2;
            let y = app::event_y() - widget.y() - (widget.h() + sizes::HEADER) / 2;
            match event {
                Event::MouseWheel => moved.set(zoom.by(-super::wheel().unwrap_or(0), (x, y))),
                Event::Push if zoom.factor > 1.0 => grip = (x - zoom.offset.0, y - zoom.offset.1),
                Event::Push if app::event_y() > widget.y() + sizes::HEADER => posted.post(Msg::Back),
                Event::Drag => moved.set(Zoom { offset: (x - grip.0, y - grip.1), ..zoom }),
                _ => return false,
            }
            posted.post(Msg::Tick);
            true
        });
        let describe = |app: &App| app.gallery().viewed().map(|card| cards::accessible_label(&card));
        AccessibleText::add(ui, &picture, Role::Image, false, describe);
        let steps = [
            (strings::PREVIOUS_IN_VIEWER.tr(), Icon::Back, false),
            (strings::NEXT_IN_VIEWER.tr(), Icon::Forward, true),
        ]
        .map(|(label, icon, is_next)| {
            Button::with_state(ui, Style::Round(icon), label, move |app| app.gallery().neighbour(is_next))
        });
        let clipboard = RefCell::new(None);
        let mut copy = Button::with_action(ui, Style::Plain, strings::COPY_TEXT.tr(), move |button, ui| {
            // Keep the clipboard handle alive. On X11, the copied picture is lost when its owner is dropped.
            if let Some(owner) = copy_picture(ui) {
                clipboard.replace(Some(owner));
                button.set_text(strings::COPIED.tr());
            }
        });
        let save = Button::with_state(ui, Style::Plain, "", |app| app.gallery().viewed().map(Card::press));
        let buttons = [Button::new(ui, Style::Plain, strings::CLOSE_PICTURE.tr(), || Msg::Back), save, copy.clone()];
        let show_in_conversation =
            Button::with_state(ui, Style::Icon(Icon::Chat), strings::SHOW_IN_CONVERSATION.tr(), |app| {
                app.gallery().show_in_conversation()
            });
        super::end_group(&group);
        let ui = ui.clone();
        let zoomed = Rc::clone(&zoom);
        group.super_handle_first(false);
        group.handle(move |_, event| {
            if event != Event::KeyDown {
                return false;
            }
            match (app::event_key(), &*app::event_text()) {
                (key @ (Key::Left | Key::Right), _) => {
                    ui.app().gallery().neighbour(key == Key::Right).into_iter().for_each(|msg| ui.post(msg))
                }
                (_, sign @ ("+" | "-")) => zoomed.set(zoomed.get().by(if sign == "+" { 1 } else { -1 }, (0, 0))),
                _ if keys::in_field() == Some(InField::Copy) => copy.do_callback(),
                _ => return false,
            }
            ui.post(Msg::Tick);
            ui.flush_after(event, true)
        });
        Self { group, picture, buttons, show_in_conversation, steps, zoom, shown: None }
    }

    /// Shows the viewer over an area of the window, or hides it if `card` is `None`.
    pub(super) fn sync(&mut self, app: &App, card: Option<&Card>, Rect { y, w, h, .. }: Rect) {
        let id = card.and_then(|card| Some(card.picture?.content));
        let is_new = std::mem::replace(&mut self.shown, id) != id;
        show(&mut self.group, card.is_some());
        let Some(card) = card else { return };
        self.group.widget_resize(0, y, w, h);
        self.picture.resize(0, y, w, h);
        let width = button_width(card.button, w);
        for (button, at) in self.buttons.iter_mut().zip(1..) {
            button.resize(w - 8 - at * (width + 8), y + 14, width, 32);
        }
        self.show_in_conversation.place_in_header(w - 16 - 3 * (width + 8) - sizes::ICON_BUTTON, y);
        show(&mut *self.show_in_conversation, app.gallery().show_in_conversation().is_some());
        for (button, (x, is_next)) in self.steps.iter_mut().zip([(sizes::PAD, false), (w - sizes::PAD - 40, true)]) {
            button.resize(x, y + h / 2, 40, 40);
            show(&mut **button, app.gallery().neighbour(is_next).is_some());
        }
        let [close, save, copy] = &mut self.buttons;
        save.set_text(card.button.unwrap_or_default());
        show(&mut **save, card.button.is_some());
        self.group.redraw();
        if is_new {
            self.zoom.set(Zoom::NONE);
            copy.set_text(strings::COPY_TEXT.tr());
            let _ = close.take_focus();
        }
    }
}

/// Width of each button at the top, in a window of this width. `save` is the label of the one that saves the picture.
fn button_width(save: Option<&str>, window_width: i32) -> i32 {
    let labels = [strings::CLOSE_PICTURE.tr(), strings::COPY_TEXT.tr(), strings::COPIED.tr(), save.unwrap_or_default()];
    let widest = labels.map(|label| paint::PLAIN.width(label).ceil() as i32).into_iter().max().unwrap_or(0);
    (widest + sizes::PAD).min(window_width / 5).max(BUTTON_WIDTH_MIN)
}

/// Copies the viewed picture to the clipboard, and returns the handle that owns it. Returns `None` if the picture has
/// not been downloaded yet.
fn copy_picture(ui: &Ui) -> Option<arboard::Clipboard> {
    let shown = ui.app().gallery().viewed()?.picture?.content;
    let (_, image) = ui.images().viewed.clone().filter(|(id, _)| *id == shown)?;
    let bytes = image.to_rgb_data().as_chunks().0.iter().flat_map(|&[r, g, b]| [r, g, b, u8::MAX]).collect();
    let mut clipboard = arboard::Clipboard::new().ok()?;
    clipboard
        .set_image(arboard::ImageData { width: image.data_w() as usize, height: image.data_h() as usize, bytes })
        .ok()?;
    Some(clipboard)
}

/// Draws a picture's description at the bottom of the window, and returns the height that it takes. A description that
/// would take more than a third of the window is cut off.
fn draw_caption(description: &str, window: Rect, palette: &Palette) -> i32 {
    let w = (window.w - 2 * sizes::PAD).min(CAPTION_WIDTH_MAX);
    let whole = paint::height_of_lines(description, w, PLAIN);
    if whole == 0 {
        return 0;
    }
    let shown = whole.min(window.h / 3 / sizes::LINE * sizes::LINE);
    let place = Rect::new((window.w - w) / 2, window.y + window.h - sizes::PAD - shown, w, whole);
    draw::push_clip(place.x, place.y, w, shown);
    paint::paragraph(description, place, PLAIN, palette.text);
    draw::pop_clip();
    shown + sizes::PAD
}

fn draw(widget: &Widget, ui: &Ui, zoom: &Cell<Zoom>) {
    let rect = Rect::of(widget);
    let palette = ui.palette();
    paint::fill(rect, palette.surface);
    let Some((picture, card)) = ui.app().gallery().viewed().and_then(|card| Some((card.picture?, card))) else {
        return;
    };
    let icon_button = ui.app().gallery().show_in_conversation().map_or(0, |_| sizes::ICON_BUTTON);
    let line = Rect::new(20, rect.y + 10, rect.w - 3 * button_width(card.button, rect.w) - icon_button - 60, 20);
    paint::file_name(&card.name, line, BOLD, palette.text);
    paint::line(&card.detail, line.moved(0, line.h), SMALL, palette.text_dim);
    let caption = draw_caption(&card.description, rect, palette);
    let area = Rect { y: rect.y + sizes::HEADER, h: rect.h - sizes::HEADER - caption, ..rect }.inset(8);
    let mut all = ui.images();
    // Show the preview, enlarged, until the full picture has been downloaded.
    let whole = all.viewed.clone().filter(|(id, _)| *id == picture.content).map(|(_, image)| (image, 1.0));
    // Drawing scales an image, and the timeline shares the preview, so only a copy of that may be drawn here.
    if let Some((mut image, scale_max)) = whole.or_else(|| Some((all.preview(picture.preview)?.copy(), 4.0))) {
        let (wide, high) = images::scales(&image, area);
        let Zoom { factor, offset: (x, y) } = zoom.get();
        let scale = wide.min(high).min(scale_max) * factor;
        let within = |offset: i32, pixels: i32, space: i32| {
            let slack = ((f64::from(pixels) * scale) as i32 - space).max(0) / 2;
            offset.clamp(-slack, slack)
        };
        let offset = (within(x, image.data_w(), area.w), within(y, image.data_h(), area.h));
        zoom.set(Zoom { factor, offset });
        images::draw(&mut image, area, scale, offset);
    }
}
