//! The top-level window, which switches between the pages.

mod shortcuts;

use accesskit::Role;
use client_core::app::chat::Pane;
use client_core::app::emoji_picker::EmojiPicker;
use client_core::app::{App, Cmd, EmojiTarget, Msg, Page, Tab, Theme, Top, composer};
use fltk::app;
use fltk::enums::{Event, FrameType};
use fltk::prelude::*;
use fltk::widget::Widget;
use fltk::window::Window;

use self::shortcuts::{key_on_any_page, key_on_main_page};
use super::accessibility::{Accessibility, AccessibleText};
use super::alarms::{Alarms, CallBanner};
use super::banner::Banner;
use super::beside::Beside;
use super::chat::Chat;
use super::dialog::Dialog;
use super::emoji::Picker;
use super::keys::{self, InWindow};
use super::language::LanguageBar;
use super::login::LoginPage;
use super::menu::Menu;
use super::notice::Notice;
use super::panel::Panel;
use super::server::Server;
use super::settings::Settings;
use super::sidebar::Sidebar;
use super::toast::Toast;
use super::viewer::Viewer;
use super::welcome::WelcomeCard;
use super::window::Placement;
use super::{Ui, canvas, is_narrow, show};
use crate::frames::Frames;
use crate::look::logo::logo;
use crate::look::paint::Rect;
use crate::look::{Rgb, paint, sizes, toolkit};
use crate::platform;
use crate::signal::{self, Signal};
use crate::strings;

/// Pixels around the text that is shown while no conversation is open.
const BLANK_MARGIN: i32 = 20;

/// Window with all its parts.
pub(crate) struct Shell {
    pub(crate) ui: Ui,
    window: Window,
    alarms: Alarms,
    /// True while the window asks for attention because of an alarm or a call.
    wants_attention: bool,
    server: Server,
    login: LoginPage,
    sidebar: Sidebar,
    divider: Widget,
    beside: Beside,
    chat: Chat,
    settings: Settings,
    blank: Widget,
    welcome: WelcomeCard,
    banner: Banner,
    language_bar: LanguageBar,
    viewer: Viewer,
    panel: Panel,
    /// Line at the left edge of the panel.
    panel_edge: Widget,
    emoji: Picker,
    notice: Notice,
    toast: Toast,
    dialog: Dialog,
    menu: Menu,
    placement: Placement,
    page: Option<Page>,
    theme: Option<Theme>,
    /// `None` while the window is closed.
    accessibility: Option<Accessibility>,
}

impl Shell {
    /// Creates the window, which appears with [`Shell::raise`].
    pub(crate) fn new(ui: &Ui, title: &str, frames: Frames) -> Self {
        let mut window = Window::new(0, 0, 1, 1, None);
        let mut placement = Placement::new(&window);
        placement.restore(&ui.preferences.borrow());
        toolkit::label(&mut window, title);
        window.set_xclass("samira");
        window.set_icon(Some(logo(false)));
        window.set_frame(FrameType::FlatBox);
        // Screen readers read the parts in the order of their creation.
        let alarms = Alarms::new(ui);
        let server = Server::new(ui);
        let login = LoginPage::new(ui);
        let sidebar = Sidebar::new(ui);
        let panel_edge = divider(ui);
        let divider = divider(ui);
        let beside = Beside::new(ui);
        let chat = Chat::new(ui, frames);
        let settings = Settings::new(ui);
        let blank = canvas(ui, |blank, ui| {
            let rect = Rect::of(blank);
            let palette = ui.palette();
            paint::fill(rect, palette.surface);
            let problem = problem(&ui.app());
            let words = problem.as_deref().unwrap_or(strings::SELECT_CONVERSATION.tr());
            paint::paragraph(words, rect.inset(BLANK_MARGIN), paint::PLAIN, palette.text_dim);
        });
        AccessibleText::add(ui, &blank, Role::Status, true, problem);
        let welcome = WelcomeCard::new(ui);
        let banner = Banner::new(ui);
        let language_bar = LanguageBar::new(ui);
        let viewer = Viewer::new(ui);
        let panel = Panel::new(ui);
        let emoji = Picker::new(ui, &chat.composer);
        let notice = Notice::new(ui);
        let toast = Toast::new(ui);
        let dialog = Dialog::new(ui);
        let menu = Menu::new(ui);
        window.end();
        // As the last child, the alarms are drawn over a page that does not fit below them.
        window.add(&alarms.widget);
        window.make_resizable(true);
        window.resizable(&Widget::default());
        {
            let ui = ui.clone();
            window.resize_callback(move |_, _, _, _, _| {
                ui.post(Msg::Tick);
                // Windows does not return to the event loop until the drag ends.
                if cfg!(windows) {
                    ui.flush();
                }
            });
        }
        window.set_callback(|_| {
            // FLTK also calls this for Escape, which must not close the window.
            if app::event() == Event::Close {
                signal::send(Signal::Close);
            }
        });
        {
            let ui = ui.clone();
            let composer = chat.composer.clone();
            let conversation = chat.group.clone();
            let timeline = chat.timeline.clone();
            let list = sidebar.list.clone();
            let modal = dialog.group.clone();
            let alarms = alarms.clone();
            window.super_handle_first(false);
            window.handle(move |window, event| match event {
                // Focus may also move between two widgets. So the next turn checks whether the window still has it.
                Event::Focus | Event::Unfocus => {
                    ui.post(Msg::Tick);
                    false
                }
                // An input method then commits what is being composed, before the release sends it or leaves it.
                Event::Push => {
                    app::compose_reset();
                    false
                }
                Event::KeyDown | Event::Shortcut if keys::in_window() == Some(InWindow::Alarms) => {
                    ui.post(Msg::Tick);
                    alarms.focus()
                }
                Event::KeyDown | Event::Shortcut if modal.visible() => key_on_any_page(&ui),
                // No widget wants this text. In the list or the panel it is more likely a name than a message.
                Event::KeyDown if keys::is_text() => {
                    let is_inside = app::focus().is_some_and(|focused| focused.inside(&conversation));
                    let is_message = is_inside || (!list.has_focus() && !ui.app().panel().is_open());
                    is_message && composer.take_key()
                }
                Event::KeyDown | Event::Shortcut => {
                    // With nothing else to leave, Escape returns from the list or the messages to the composer.
                    if keys::in_window() == Some(InWindow::Leave) && ui.app().on_top() == Some(Top::Chat) {
                        composer.focus();
                        if !composer.has_focus() {
                            timeline.clone().focus();
                        }
                    }
                    key_on_main_page(&ui, is_narrow(window.w())) || key_on_any_page(&ui)
                }
                _ => false,
            });
        }
        Self {
            ui: ui.clone(),
            window,
            alarms,
            wants_attention: false,
            server,
            login,
            sidebar,
            divider,
            beside,
            chat,
            settings,
            blank,
            welcome,
            banner,
            language_bar,
            viewer,
            panel,
            panel_edge,
            emoji,
            notice,
            toast,
            dialog,
            menu,
            placement,
            page: None,
            theme: None,
            accessibility: None,
        }
    }

    /// Updates everything from the state. Returns what views need, and what the user has seen.
    pub(crate) fn sync(&mut self) -> Vec<Msg> {
        let page = self.ui.app().page();
        self.ui.images().in_view.clear();
        let was_typing = self.is_typing();
        self.placement.sync(&self.ui.preferences);
        self.paint();
        let banners = self.ui.app().alarm_banners();
        let call = CallBanner::of(&self.ui.app());
        let area = self.alarms.sync(banners, call, Rect::new(0, 0, self.window.w(), self.window.h()));
        let was_in_language_bar = self.language_bar.has_focus();
        let below_language_bar = self.language_bar.sync(&self.ui.app(), area);
        self.arrange(page, below_language_bar);
        let mut msgs = Vec::new();
        match page {
            Page::Server | Page::Broken => self.server.sync(&self.ui),
            Page::Login => self.login.sync(&self.ui),
            Page::Main => {
                if self.sidebar.group.visible() {
                    self.sidebar.sync(&self.ui);
                }
                if self.chat.group.visible() {
                    msgs = self.chat.sync(&self.ui);
                }
                msgs.extend(self.beside.sync(&self.ui));
                if self.settings.group.visible() {
                    self.settings.sync(&self.ui);
                }
                self.panel.sync(&self.ui);
            }
        }
        self.sync_emoji_picker(area);
        // The room was deleted, or the user may no longer write there. FLTK has passed the focus on, and in the search
        // field the rest of the message would open another conversation and be sent there.
        if was_typing && !self.is_typing() {
            if self.blank.visible() && self.ui.app().notice().is_some() {
                app::set_focus(&self.blank);
            } else if self.chat.group.visible() && app::focus().is_some_and(|it| it.inside(&self.sidebar.group)) {
                self.chat.timeline.focus();
            }
        }
        self.sync_dialog(area);
        if was_in_language_bar && !self.language_bar.has_focus() {
            self.focus();
        }
        if self.alarms.poll_leave() {
            self.leave_alarms();
        }
        if self.wants_attention && self.ui.app().device.has_focus {
            self.wants_attention = false;
            platform::request_attention(&self.window, false);
        }
        let is_wide = self.window.w() >= sizes::WIDE_WITH_PANEL;
        if self.ui.app().device.is_wide != is_wide {
            msgs.push(Msg::Wide(is_wide));
        }
        let title = self.ui.app().window_title();
        if self.window.label() != title {
            toolkit::label(&mut self.window, &title);
        }
        if page != Page::Login && self.page == Some(Page::Login) {
            self.login.forget();
        }
        if page != Page::Server && self.page == Some(Page::Server) {
            self.server.forget();
        }
        self.page = Some(page);
        self.menu.sync(area);
        self.window.redraw();
        msgs
    }

    /// Whether keys go into a message, directly or through the emoji picker.
    fn is_typing(&self) -> bool {
        self.chat.composer.has_focus() || self.emoji.has_focus()
    }

    /// Shows the emoji picker at its target, which must have been laid out.
    fn sync_emoji_picker(&mut self, area: Rect) {
        let target = self.ui.app().emoji_picker().map(EmojiPicker::target).filter(|_| self.chat.group.visible());
        let is_outside_thread = |number| self.ui.app().chat().is_some_and(|open| !open.chat.is_in_thread(number));
        let anchor = target.and_then(|target| match target {
            EmojiTarget::Message(number) if self.beside.group.visible() && is_outside_thread(number) => {
                Some(self.beside.timeline.place_of(number))
            }
            _ => self.chat.place_of(target),
        });
        self.emoji.sync(&self.ui, anchor, area);
    }

    /// Shows the open question as a dialog, unless the conversation shows it.
    fn sync_dialog(&mut self, area: Rect) {
        let app = self.ui.app();
        let question = app.question().filter(|question| !(question.is_of_chat() && self.chat.group.visible()));
        self.dialog.sync(question, area, self.alarms.has_focus());
    }

    /// Shows the window, or brings it to the front.
    pub(crate) fn raise(&mut self) {
        if self.is_open() {
            self.window.show();
            return platform::activate(&self.window);
        }
        let preferences = self.ui.preferences.borrow().clone();
        self.placement.restore(&preferences);
        self.window.show();
        self.accessibility = Some(Accessibility::new(&self.window));
        self.theme = None;
        if preferences.is_maximized {
            self.window.wait_for_expose();
            self.window.maximize();
        }
        self.sync();
        self.focus();
    }

    /// Brings the window to the front because an alarm has begun to ring, unless the user is already in it.
    pub(crate) fn raise_for_alarm(&mut self) {
        if self.ui.app().device.has_focus {
            return;
        }
        self.raise();
        // The user may be typing a password in another program, and the rest of it must not be sent as a message.
        self.alarms.absorb_typing();
        self.request_attention();
    }

    /// Highlights the window in the task bar until it gets the focus.
    pub(crate) fn request_attention(&mut self) {
        if self.is_open() && !self.ui.app().device.has_focus {
            self.wants_attention = true;
            platform::request_attention(&self.window, true);
        }
    }

    /// Takes the window off the screen and the task bar.
    pub(crate) fn close(&mut self) {
        self.accessibility = None;
        self.window.hide();
        self.ui.post(composer::Input::Left);
    }

    pub(crate) fn is_open(&self) -> bool {
        self.window.shown()
    }

    /// Carries out a command that needs the widgets.
    pub(crate) fn run(&mut self, cmd: &Cmd) {
        match cmd {
            Cmd::Write { conversation, text } => self.chat.write(*conversation, text),
            Cmd::FocusComposer if self.chat.group.visible() && !self.dialog.group.visible() => self.chat.focus(),
            Cmd::FocusEmoji if self.emoji.is_shown() => self.emoji.focus(),
            Cmd::FocusTop | Cmd::FocusComposer | Cmd::FocusEmoji => self.focus(),
            Cmd::FocusSearch | Cmd::OfferSearch if self.sidebar.group.visible() && !self.dialog.group.visible() => {
                self.sidebar.search.focus();
                // What is typed next replaces an earlier search.
                self.sidebar.search.select_all();
            }
            Cmd::FocusSearch | Cmd::OfferSearch => self.focus(),
            Cmd::ClearPasswords => self.settings.clear_passwords(),
            Cmd::Attention(wanted) => platform::request_attention(&self.window, *wanted),
            Cmd::ShowNew | Cmd::ShowNewest | Cmd::ShowMessage(_) | Cmd::Reveal(_) | Cmd::ShowAt(_) => {
                self.chat.timeline.run(cmd, self.ui.app().chat());
            }
            Cmd::Beside(cmd) => self.beside.timeline.run(cmd, self.ui.app().chat_in(Pane::Beside)),
            Cmd::Insert(text) => self.chat.composer.insert(text),
            Cmd::Caret(at) => self.chat.composer.move_to(*at, false),
            Cmd::Ask(..)
            | Cmd::Files(_)
            | Cmd::Connect(_)
            | Cmd::TrustPin(_)
            | Cmd::Quit
            | Cmd::Copy(_)
            | Cmd::Redirect(..)
            | Cmd::OpenUrl(_)
            | Cmd::SaveTheme(_)
            | Cmd::SaveSkinTone(_)
            | Cmd::SaveLanguage(_)
            | Cmd::SaveTranslation(_)
            | Cmd::PickTranslation
            | Cmd::SaveNotifications(_)
            | Cmd::Notify(_)
            | Cmd::NotifyAlarm(_)
            | Cmd::WithdrawAlarm(_)
            | Cmd::NotifyCall(_)
            | Cmd::WithdrawCall(_)
            | Cmd::Media(_)
            | Cmd::SaveText { .. }
            | Cmd::Withdraw(_) => {}
        }
    }

    /// Carries out the requests of screen readers, and describes the window to them.
    pub(crate) fn update_accessibility(&mut self) {
        let modal = Some(&self.dialog.group).filter(|dialog| dialog.visible());
        self.accessibility.iter_mut().for_each(|it| it.turn(&self.ui, &self.window, modal));
    }

    /// Returns the window itself.
    pub(crate) fn window(&mut self) -> &mut Window {
        &mut self.window
    }

    /// Returns the focus from the alarms to the page.
    fn leave_alarms(&mut self) {
        if self.viewer.group.visible() && !self.dialog.group.visible() {
            _ = self.viewer.group.take_focus();
        } else {
            self.focus();
        }
    }

    /// Gives focus to what is on top.
    fn focus(&mut self) {
        let page = self.ui.app().page();
        let has_question = self.ui.app().question().is_some();
        match page {
            _ if self.dialog.group.visible() => self.dialog.focus(),
            Page::Server | Page::Broken => self.server.focus(),
            Page::Login => self.login.focus(&self.ui),
            Page::Main if has_question => self.chat.focus(),
            Page::Main if self.emoji.is_shown() => self.emoji.focus(),
            Page::Main if self.panel.group.visible() => self.panel.focus(&self.ui),
            Page::Main if self.settings.group.visible() => self.settings.focus(),
            Page::Main if self.chat.group.visible() => self.chat.focus(),
            Page::Main => self.sidebar.search.focus(),
        }
    }

    /// Sets the colours of everything that FLTK draws itself, such as tooltips and its file dialog.
    fn paint(&mut self) {
        let theme = self.ui.app().device.shown_theme();
        if self.theme.replace(theme) == Some(theme) {
            return;
        }
        let palette = self.ui.palette();
        let Rgb(red, green, blue) = palette.raised;
        app::background(red, green, blue);
        let Rgb(red, green, blue) = palette.surface;
        app::background2(red, green, blue);
        let Rgb(red, green, blue) = palette.text;
        app::foreground(red, green, blue);
        let Rgb(red, green, blue) = palette.accent_fill;
        app::set_selection_color(red, green, blue);
        app::set_visible_focus(true);
        fltk::misc::Tooltip::set_color(palette.raised.into());
        fltk::misc::Tooltip::set_text_color(palette.text.into());
        fltk::misc::Tooltip::set_font_size(sizes::SMALL);
        self.window.set_color(palette.surface.into());
        for frame in [FrameType::UpBox, FrameType::DownBox, FrameType::ThinUpBox, FrameType::ThinDownBox] {
            app::set_frame_type2(frame, FrameType::BorderBox);
        }
        platform::set_dark_frame(&self.window, theme != Theme::Light);
    }

    /// Places the parts of a page in `area`, which is what the alarms and the language bar leave of the window.
    fn arrange(&mut self, page: Page, area: Rect) {
        let w = area.w;
        let is_open = self.ui.app().conversation().is_some();
        let tab = self.ui.app().tab();
        let is_narrow = is_narrow(w);
        let viewed = self.ui.app().gallery().viewed().filter(|_| page == Page::Main);
        let has_closed = viewed.is_none() && self.viewer.group.visible();
        self.viewer.sync(&self.ui.app(), viewed.as_ref(), area);
        let is_main = page == Page::Main && viewed.is_none();
        let is_of_chat = self.ui.app().panel().is_of_chat();
        let has_panel = is_main && self.ui.app().panel().is_open();
        let settings = is_main && tab == Tab::Settings && !has_panel;
        let is_beside = is_of_chat && w >= sizes::WIDE_WITH_PANEL;
        let is_covered = settings || (has_panel && !is_beside);
        let sidebar = is_main && (!is_narrow || !(is_open || is_covered));
        let chat = is_main && is_open && !is_covered;
        // A narrow window has no blank area, so a notice appears above the sidebar.
        let notice_height = match self.ui.app().notice() {
            Some(notice) if is_narrow => {
                paint::height_of_lines(notice, w - 2 * BLANK_MARGIN, paint::PLAIN) + 2 * BLANK_MARGIN
            }
            Some(_) | None => 0,
        };
        let blank = is_main && (!is_narrow || notice_height > 0) && !is_open && !is_covered;
        show(&mut self.panel.group, has_panel);
        show(&mut self.panel_edge, has_panel && is_beside);
        show(&mut self.server.group, matches!(page, Page::Server | Page::Broken));
        show(&mut self.login.group, page == Page::Login);
        show(&mut self.sidebar.group, sidebar);
        show(&mut self.divider, sidebar && !is_narrow);
        show(&mut self.chat.group, chat);
        show(&mut self.settings.group, settings);
        show(&mut self.blank, blank);
        let y = area.y + self.banner.sync(&self.ui.app(), area, is_main);
        let has_thread_beside = chat && w >= sizes::WIDE_WITH_PANEL && self.ui.app().chat_in(Pane::Beside).is_some();
        let left_of_thread =
            Rect::new(sizes::SIDEBAR + 1, y, w - sizes::SIDEBAR - 1 - sizes::THREAD, area.y + area.h - y);
        self.beside.place(&self.ui.app(), has_thread_beside.then_some(left_of_thread));
        match page {
            Page::Server | Page::Broken => self.server.place(&self.ui, 0, area.y, w, area.h),
            Page::Login => self.login.place(&self.ui, area),
            Page::Main => {
                let h = area.y + area.h - y;
                let left = if is_narrow { w } else { sizes::SIDEBAR };
                self.sidebar.place(0, y + notice_height, left, h - notice_height, &self.ui.app());
                self.divider.resize(left, y, 1, h);
                let x = if is_narrow { 0 } else { left + 1 };
                let right = if is_beside { w - sizes::PANEL - 1 } else { w };
                let chat_x = if has_thread_beside { w - sizes::THREAD } else { x };
                self.chat.place(chat_x, y, right - chat_x, h, is_narrow);
                let from = if is_beside { right + 1 } else { x };
                self.panel_edge.resize(right, y, 1, h);
                self.panel.group.widget_resize(from, y, w - from, h);
                self.settings.place(x, y, w - x, h, is_narrow);
                self.blank.resize(x, y, w - x, if is_narrow { notice_height } else { h });
            }
        }
        let welcome = self.ui.app().welcome().filter(|_| blank && problem(&self.ui.app()).is_none());
        self.welcome.place_alone(welcome, Rect::of(&self.blank));
        // The conversation and the blank area have their own place for a notice.
        let has_notice = page == Page::Main && !chat && !blank;
        let left = if sidebar && !is_narrow { sizes::SIDEBAR } else { 0 };
        let beside_sidebar = Rect { x: left, w: w - left, ..area };
        self.notice.sync(&self.ui.app(), has_notice, beside_sidebar);
        self.toast.sync(&self.ui.app(), if chat { Rect::of(&self.chat.group) } else { beside_sidebar });
        if has_closed {
            self.ui.images().viewed = None;
            self.focus();
        }
    }
}

/// Creates a vertical line between two parts of the window.
fn divider(ui: &Ui) -> Widget {
    canvas(ui, |line, ui| paint::vertical(line.x(), line.y(), line.h(), ui.palette().line))
}

/// The notice, or else why the user was logged out.
fn problem(app: &App) -> Option<String> {
    app.notice().map(str::to_owned).or_else(|| strings::why_logged_out(&app.model))
}
