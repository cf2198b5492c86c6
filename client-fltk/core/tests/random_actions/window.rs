//! A window without pixels. It is the only part of the test that knows the view model, and treats it as both views do.

use std::collections::BTreeMap;

use client_core::app::alarms::BannerId;
use client_core::app::chat::{self, OpenChat, RowId};
use client_core::app::panel::{self, Form, RowKind};
use client_core::app::sidebar::{self, Listed};
use client_core::app::{
    self, App, Cmd, Destination, EmojiTarget, FileAction, MenuItem, Msg, RequestId, Scope, Screen, Tab, Task, Top,
    composer, emoji_picker, files, login, settings, strings,
};
use client_core::command::{Event, Ticket};
use client_core::model::{Attachment, Blob, Composing, Prepared};
use client_core::secret::Secret;

use crate::screen::{
    Action, Area, Content, Field, FieldId, Focus, Item, Kind, Layout, Mode, Output, Page, Place, Recipient, Shortcut,
    SourceFile,
};

/// Rows above the last one that fit into the timeline.
const ROWS: usize = 4;

/// Cells of the emoji picker that the typist considers.
const EMOJI_CELLS: usize = 4;

/// Distance between the keys of a photo's original, its picture and its preview. It is more than any source.
const KEY_DISTANCE: u64 = 1 << 48;

/// Time that the user needs to notice a banner.
const REACTION_MS: u64 = 300;

/// An item with the input that a click posts.
struct Control {
    item: Item,
    msg: Option<Msg>,
}

impl Control {
    fn new(kind: Kind, label: impl Into<String>, msg: Option<impl Into<Msg>>) -> Self {
        Self { item: Item { kind, label: label.into(), detail: String::new() }, msg: msg.map(Into::into) }
    }

    fn text(label: impl Into<String>) -> Self {
        Self::new(Kind::Text, label, None::<Msg>)
    }

    fn button((label, msg): (impl Into<String>, impl Into<Msg>)) -> Self {
        Self::new(Kind::Button, label, Some(msg))
    }

    fn of_menu(item: MenuItem<impl Into<Msg>>) -> Self {
        Self::button((item.label, item.input))
    }

    fn with_detail(mut self, detail: impl Into<String>) -> Self {
        self.item.detail = detail.into();
        self
    }
}

pub(crate) struct Window {
    pub(crate) now_ms: u64,
    app: App,
    layout: Layout,
    form: Option<Form>,
    /// True if the next key replaces the text of the focused field.
    is_selected: bool,
    /// Text in the composer.
    composer: String,
    /// The conversation to which the composer is bound.
    recipient: u64,
    /// When each alarm has appeared, by the id of its room and its number.
    alarms_shown_ms: BTreeMap<(u64, u64), u64>,
    requests: BTreeMap<Ticket, RequestId>,
    /// The last ticket or source of a file.
    last_serial: u64,
    outputs: Vec<Output>,
}

impl Window {
    pub(crate) fn open(now_ms: u64, is_wide: bool) -> Self {
        let mut app = App::new(|| Ok(Secret::from_random([7; 16])));
        app.device.is_wide = is_wide;
        app.device.has_focus = true;
        Self {
            now_ms,
            app,
            layout: Layout::default(),
            form: None,
            is_selected: false,
            composer: String::new(),
            recipient: 0,
            alarms_shown_ms: BTreeMap::new(),
            requests: BTreeMap::new(),
            // The numbers of an earlier window are still in the outbox and the drafts.
            last_serial: now_ms,
            outputs: Vec::new(),
        }
    }

    pub(crate) fn layout(&self) -> &Layout {
        &self.layout
    }

    pub(crate) fn items(&self, area: Area) -> Vec<Item> {
        self.controls(area).into_iter().map(|control| control.item).collect()
    }

    pub(crate) fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }

    pub(crate) fn handle_event(&mut self, event: Event) {
        match event {
            Event::Model(model) => self.post(Msg::Started(model)),
            Event::Changed(deltas) => self.post(Msg::Changed(deltas)),
            Event::Answer { ticket, outcome } => {
                let request = self.requests.remove(&ticket).expect("each command has one answer");
                self.post(Msg::Answered(request, outcome));
            }
            Event::Queued { .. } => {}
            Event::Broken(why) => self.post(Msg::Broken(why)),
        }
    }

    pub(crate) fn handle_file(&mut self, file: SourceFile, is_readable: bool) {
        let content = Blob { key: file.source, size: 1, ..Blob::default() };
        let attachment = Attachment { name: file.name, content, ..Attachment::default() };
        let version = |index| Blob { key: file.source + index * KEY_DISTANCE, size: 1, ..Blob::default() };
        let picture = attachment.name.ends_with(".jpg").then(|| Attachment {
            content: version(1),
            preview: Some(version(2)),
            width: 4,
            height: 3,
            ..attachment.clone()
        });
        let outcome = match is_readable {
            true => Ok(Box::new(Prepared { file: attachment, cleaned: picture })),
            false => Err(files::PrepareError::NotAFile),
        };
        self.post(files::Input::Prepared(file.source, outcome));
    }

    /// Lets timers fire, asks for the messages that are missing in view, and reports those that were seen.
    pub(crate) fn tick(&mut self) {
        self.post(Msg::Tick);
        let rows = self.rows();
        for row in &rows {
            if let &RowId::Gap { before, .. } = row {
                self.post(chat::Input::Need { before });
            }
        }
        if let Some(number) = rows.iter().rev().find_map(|row| row.number()) {
            self.post(chat::Input::Seen(number));
        }
    }

    pub(crate) fn perform(&mut self, action: &Action) {
        // A question that is not about the conversation is a modal dialog.
        let is_modal = self.app.question().is_some_and(|question| !question.is_of_chat());
        match *action {
            Action::Enter => self.enter(),
            Action::Escape => {
                if self.app.on_top() == Some(Top::Chat) {
                    self.focus_field(FieldId::Composer);
                }
                self.post(Msg::Escape);
            }
            Action::Click(area, index) => self.click(area, index),
            Action::Quit => self.post(Msg::Quit),
            _ if is_modal => {}
            Action::Key(key) => self.key(key),
            Action::ClearField => self.set_text(String::new()),
            Action::Shortcut(shortcut) => self.shortcut(shortcut),
            Action::ClickField(id) => self.focus_field(id),
            Action::Attach(ref name) => {
                self.last_serial += 1;
                self.post(files::Input::Add { source: self.last_serial, name: name.clone(), size: 1 });
            }
            Action::FollowLink(id) => self.post(Destination::Link(app::Place::of_conversation(id))),
            Action::LogIn(ref username) => self.post(login::Input::Submit {
                username: username.clone(),
                nickname: String::new(),
                password: "a long password".into(),
            }),
        }
    }

    // Inputs, and the commands that follow from them.

    fn post(&mut self, msg: impl Into<Msg>) {
        let cmds = self.app.update(msg, self.now_ms);
        let was_typing = self.layout.focus == Focus::Field(FieldId::Composer);
        self.sync();
        let has_hidden_composer = was_typing && self.layout.focus == Focus::Nothing;
        for cmd in cmds {
            self.run(cmd);
        }
        if has_hidden_composer {
            self.post(composer::Input::Left);
        }
    }

    fn run(&mut self, cmd: Cmd) {
        match cmd {
            Cmd::Ask(command, request) => {
                self.last_serial += 1;
                self.requests.insert(Ticket(self.last_serial), request);
                self.outputs.push(Output::Command(Ticket(self.last_serial), command));
            }
            Cmd::Files(Task::Prepare(source, name)) => self.outputs.push(Output::Read(SourceFile { source, name })),
            Cmd::Quit => self.outputs.push(Output::Exit),
            Cmd::Write { conversation, text } => {
                self.recipient = conversation;
                self.set_composer(text);
            }
            Cmd::Insert(text) => {
                self.set_composer(self.composer.clone() + &text);
                self.report_composer();
            }
            Cmd::FocusComposer if self.app.question().is_none() && self.layout.field(FieldId::Composer).is_some() => {
                self.focus_field(FieldId::Composer);
            }
            Cmd::FocusTop | Cmd::FocusComposer => self.focus_top(),
            Cmd::FocusEmoji => self.focus_field(FieldId::Emoji),
            Cmd::FocusSearch | Cmd::OfferSearch => self.focus_field(FieldId::Search),
            // The rest is about scrolling, the caret, downloads and the system.
            _ => {}
        }
    }

    fn set_composer(&mut self, text: String) {
        if let Some(field) = self.layout.fields.iter_mut().find(|field| field.id == FieldId::Composer) {
            field.text.clone_from(&text);
        }
        self.composer = text;
    }

    fn report_composer(&mut self) {
        let text = self.composer.clone();
        self.post(composer::Input::Typed { conversation: self.recipient, caret: text.len(), text });
    }

    fn set_focus(&mut self, focus: Focus) {
        let previous = std::mem::replace(&mut self.layout.focus, focus);
        self.is_selected = false;
        if previous == Focus::Field(FieldId::Composer) && focus != previous {
            self.post(composer::Input::Left);
        }
    }

    fn focus_field(&mut self, id: FieldId) {
        self.set_focus(if self.layout.field(id).is_some() { Focus::Field(id) } else { Focus::Nothing });
    }

    fn focus_top(&mut self) {
        let place = &self.layout.place;
        match self.layout.field(FieldId::Panel(0)) {
            _ if place.question.is_some() => self.set_focus(Focus::Question),
            Some(_) => {
                self.focus_field(FieldId::Panel(0));
                // Typing replaces the previous search.
                self.is_selected = matches!(self.app.panel().screen(), Some(Screen::Search(_)));
            }
            None if place.panel.is_some() => self.set_focus(Focus::PanelRows),
            None if place.has_settings => self.set_focus(Focus::Nothing),
            None if place.conversation.is_some() => self.focus_field(FieldId::Composer),
            None => self.focus_field(FieldId::Search),
        }
    }

    fn key(&mut self, key: char) {
        // A key that no widget wants is more likely a message than anything else, unless the panel is open.
        if self.layout.focus == Focus::Nothing && self.form.is_none() {
            self.focus_field(FieldId::Composer);
        }
        let Some(field) = self.layout.focused() else { return };
        let kept = if self.is_selected { "" } else { &field.text };
        self.set_text(format!("{kept}{key}"));
    }

    fn set_text(&mut self, text: String) {
        let Focus::Field(id) = self.layout.focus else { return };
        self.is_selected = false;
        match id {
            FieldId::Search => self.post(sidebar::Input::Search(text)),
            FieldId::Emoji => self.post(emoji_picker::Input::Search(text.into())),
            FieldId::Composer => {
                self.set_composer(text);
                self.report_composer();
            }
            FieldId::Panel(index) => {
                let form = self.form.as_ref().unwrap();
                self.post(panel::Input::Type { page: form.id, field: form.fields[index].field, text: text.into() });
            }
            FieldId::Nickname => self.post(settings::Input::TypeNickname(text)),
            FieldId::ViewLimit => self.post(settings::Input::TypeViewLimit(text)),
        }
    }

    fn enter(&mut self) {
        match self.layout.focus {
            Focus::Nothing => {}
            Focus::Field(FieldId::Search) => self.post(sidebar::Input::Submit),
            Focus::Field(FieldId::Emoji) => self.post(emoji_picker::Input::Submit),
            Focus::Field(FieldId::Composer) if self.layout.is_completing => self.post(composer::Input::Complete(None)),
            Focus::Field(FieldId::Composer) => {
                let is_blank = self.composer.trim().is_empty();
                let text = if is_blank { String::new() } else { std::mem::take(&mut self.composer) };
                self.post(composer::Input::Send { conversation: self.recipient, text });
            }
            Focus::Field(FieldId::Panel(index)) => match self.form.as_ref().filter(|form| form.submits) {
                Some(form) => self.post(panel::Input::Submit { page: form.id, field: form.fields[index].field }),
                None => self.set_focus(Focus::PanelRows),
            },
            Focus::Field(FieldId::Nickname) => self.post(settings::Input::SaveNickname),
            Focus::Field(FieldId::ViewLimit) => self.post(settings::Input::SaveViewLimit),
            Focus::PanelRows => self.press_first(Area::Panel),
            Focus::Question => self.press_first(Area::Question),
        }
    }

    fn press_first(&mut self, area: Area) {
        if let Some(msg) = self.controls(area).into_iter().find_map(|control| control.msg) {
            self.post(msg);
        }
    }

    fn click(&mut self, area: Area, index: usize) {
        let Some(msg) = self.controls(area).swap_remove(index).msg else { return };
        if area == Area::Panel {
            self.set_focus(Focus::PanelRows);
        }
        self.post(msg);
    }

    fn shortcut(&mut self, shortcut: Shortcut) {
        match shortcut {
            _ if self.layout.place.page != Page::Main => {}
            Shortcut::Find => self.post(Destination::Search),
            Shortcut::SearchMessages => self.post(Screen::Search(Scope::Everywhere)),
            Shortcut::NewRoom => self.post(Screen::Create),
            Shortcut::Step(by) => self.post(Msg::Step(by)),
            Shortcut::Help => self.post(Screen::Help),
        }
    }

    // What is on the screen.

    /// Updates the layout from the state. A widget that is hidden loses the focus.
    fn sync(&mut self) {
        let is_main = self.app.page() == app::Page::Main;
        self.form = self.app.form().filter(|_| is_main);
        for (room, alarm) in self.app.model.open_alarms() {
            self.alarms_shown_ms.entry((room, alarm.number)).or_insert(self.now_ms);
        }
        let mut layout = Layout {
            place: self.place(),
            conversation_id: self.app.conversation(),
            thread: self.app.chat().and_then(|open| open.chat.thread()),
            panel_depth: self.app.panel().depth(),
            is_covered: !matches!(self.app.on_top(), None | Some(Top::Chat | Top::Composing)),
            is_stand_in: self.form.as_ref().is_some_and(is_stand_in),
            ..Layout::default()
        };
        if is_main {
            layout.fields.push(Field::new(FieldId::Search, Content::Filter, self.app.sidebar().search_text()));
        }
        self.add_composer(&mut layout);
        if let Some(picker) = self.app.emoji_picker().filter(|_| self.visible_chat().is_some()) {
            layout.fields.push(Field::new(FieldId::Emoji, Content::Filter, picker.filter()));
        }
        for (index, field) in self.form.iter().flat_map(|form| &form.fields).enumerate() {
            let content = match field.field {
                panel::Field::Filter => Content::Filter,
                panel::Field::Message => Content::Message,
                _ => Content::Other,
            };
            layout.fields.push(Field::new(FieldId::Panel(index), content, &field.value));
        }
        if let Some(settings) = self.app.settings().filter(|_| layout.place.has_settings) {
            layout.fields.push(Field::new(FieldId::Nickname, Content::Other, &settings.nickname(&self.app.model)));
            layout.fields.push(Field::new(FieldId::ViewLimit, Content::Other, &settings.view_limit(&self.app.model)));
        }
        layout.focus = match self.layout.focus {
            Focus::Field(id) if layout.field(id).is_none() => Focus::Nothing,
            Focus::PanelRows if layout.place.panel.is_none() => Focus::Nothing,
            Focus::Question if layout.place.question.is_none() => Focus::Nothing,
            focus => focus,
        };
        self.layout = layout;
    }

    fn place(&self) -> Place {
        let page = match self.app.page() {
            app::Page::Main => Page::Main,
            app::Page::Login => Page::Login,
            app::Page::Server | app::Page::Broken => Page::Server,
        };
        Place {
            page,
            has_settings: page == Page::Main && self.app.settings().is_some() && self.form.is_none(),
            conversation: self.app.conversation().map(|id| self.recipient_of(id)),
            panel: self.form.as_ref().map(|form| form.id),
            question: self.app.question().map(|question| question.wording().text),
        }
    }

    /// Whether the window knows that the user has blocked this account.
    pub(crate) fn is_blocked(&self, user: u64) -> bool {
        self.app.model.is_blocked(user)
    }

    /// Whom the header of a conversation names.
    fn recipient_of(&self, id: u64) -> Recipient {
        let model = &self.app.model;
        if model.room(id).is_some() {
            return Recipient::Room(id);
        }
        let peer = model.peer(id).map(|person| &*person.username);
        let own = model.account.as_ref().map(|account| &*account.username);
        Recipient::Person(model.unconfirmed_name(id).or(peer).or(own).unwrap_or_default().to_owned())
    }

    fn add_composer(&self, layout: &mut Layout) {
        let Some(chat) = self.visible_chat() else { return };
        let is_replaced = self.app.question().is_some_and(|question| question.is_of_chat());
        if is_replaced || chat.why_read_only().is_some() || chat.why_disabled().is_some() {
            return;
        }
        layout.fields.push(Field::new(FieldId::Composer, Content::Message, &self.composer));
        layout.mode = Some(match *chat.composer.mode() {
            Composing::New => layout.thread.map_or(Mode::New, Mode::Reply),
            Composing::Reply(number) => Mode::Reply(number),
            Composing::Edit(number, _) => Mode::Edit(number),
            Composing::EditUnsent(..) => Mode::Edit(0),
        });
        let staged = chat.composer.staged(&self.app.model).into_iter();
        layout.files =
            staged.filter(|file| !file.detail.starts_with(strings::SENDING_FILE.tr())).map(|it| it.name).collect();
        layout.has_completion = chat.composer.completion().is_some();
        layout.is_completing = chat.composer.completion().is_some_and(|list| list.selected.is_some());
    }

    fn visible_chat(&self) -> Option<OpenChat<'_>> {
        let panel = self.app.panel();
        let has_space = !panel.is_open() || self.app.device.is_wide;
        self.app.chat().filter(|_| self.app.page() == app::Page::Main && has_space && !self.app.is_chat_covered())
    }

    /// Whether the place of the conversation is visible, and holds none.
    fn shows_placeholder(&self) -> bool {
        self.app.device.is_wide && self.layout.place == Place { page: Page::Main, ..Place::default() }
    }

    fn rows(&self) -> Vec<RowId> {
        let Some(OpenChat { chat, .. }) = self.visible_chat() else { return Vec::new() };
        chat.last(&self.app.model).map_or_else(Vec::new, |last| chat.around(&self.app.model, last, ROWS, 0))
    }

    fn controls(&self, area: Area) -> Vec<Control> {
        let page = self.layout.place.page;
        let mut controls = match (area, self.visible_chat()) {
            (Area::Question, _) => return self.question(),
            (Area::Alarms, _) => return self.alarms(),
            (Area::Login, _) if page == Page::Login => self.login(),
            (Area::Frame, _) if page == Page::Main => self.frame(),
            (Area::Sidebar, _) if page == Page::Main => self.sidebar(),
            (Area::Panel, _) if page == Page::Main => self.panel(),
            (Area::Settings, _) if self.layout.place.has_settings => self.settings(),
            (Area::Header, Some(chat)) => header(chat),
            (Area::Welcome, Some(_)) => self.welcome(),
            (Area::Welcome, None) if self.shows_placeholder() => self.welcome(),
            (Area::Timeline, Some(chat)) => self.rows().into_iter().map(|row| timeline_row(chat, row)).collect(),
            (Area::MessageMenu(index), Some(chat)) => row_menu(chat, self.rows()[index]),
            (Area::Emoji, Some(_)) => self.emoji_picker(),
            (Area::Completion, Some(chat)) => completion(chat),
            (Area::AboveComposer, Some(chat)) => above_composer(chat),
            _ => Vec::new(),
        };
        if self.app.question().is_some_and(|question| !question.is_of_chat()) {
            controls.iter_mut().for_each(|control| control.msg = None);
        }
        controls
    }

    /// The buttons of the question, with the focused one first.
    fn question(&self) -> Vec<Control> {
        let Some(question) = self.app.question() else { return Vec::new() };
        let wording = question.wording();
        let mut controls = vec![
            Control::new(Kind::Cancel, wording.cancel, Some(Msg::Back)),
            Control::new(Kind::Confirm, wording.confirm, Some(Msg::Confirm)),
        ];
        if question.is_of_chat() {
            controls.reverse();
        }
        controls.extend(wording.save.map(|label| Control::button((label, Msg::Save))));
        controls
    }

    /// The banners. A disabled answer has its input too, which the view model must ignore.
    fn alarms(&self) -> Vec<Control> {
        let mut controls = Vec::new();
        for banner in self.app.alarm_banners() {
            controls.push(Control::text(banner.heading).with_detail(banner.text.0));
            controls.push(Control::text(banner.status).with_detail(banner.detail));
            for answer in banner.answers {
                let BannerId::Open(room, number) = banner.id else { panic!("{:?} has answers", banner.id) };
                let is_noticed = self.now_ms - self.alarms_shown_ms[&(room, number)] >= REACTION_MS;
                let kind =
                    Kind::Answer { room, number, is_noticed, is_offered: answer.is_enabled && !answer.is_chosen };
                controls.push(Control::new(kind, answer.label, Some(answer.input)));
            }
            controls.extend(banner.links.into_iter().map(|link| Control::button((link.label(), link))));
        }
        controls
    }

    fn welcome(&self) -> Vec<Control> {
        let Some(welcome) = self.app.welcome() else { return Vec::new() };
        let mut controls = vec![Control::text(welcome.title).with_detail(welcome.text)];
        controls.extend(welcome.buttons.into_iter().map(|button| Control::button((button.label, button.action))));
        controls.push(Control::button(("Dismiss", Msg::DismissWelcome)));
        controls
    }

    fn emoji_picker(&self) -> Vec<Control> {
        let Some(picker) = self.app.emoji_picker() else { return Vec::new() };
        let cells = picker.sections(self.app.device.skin_tone).swap_remove(0).cells.into_iter().take(EMOJI_CELLS);
        let choices = cells.map(|cell| Control::button((cell.name, emoji_picker::Input::Choose(cell.emoji))));
        let mut controls = Vec::from_iter(choices);
        let (darkest, hand) = emoji_picker::skin_tones().last().unwrap();
        controls.push(Control::button((hand.name, app::Action::SetSkinTone(darkest))));
        controls.push(Control::button(("Close", app::Action::CloseEmoji)));
        controls
    }

    fn login(&self) -> Vec<Control> {
        let mut controls = vec![Control::text(self.app.window_title()), Control::text(self.app.login_view().head)];
        controls.extend(self.app.notice().map(Control::text));
        if self.app.model.account.is_some() {
            controls.push(Control::button((strings::LOG_OUT.tr(), Msg::LogOut)));
        }
        controls
    }

    fn frame(&self) -> Vec<Control> {
        let mut controls = vec![
            Control::text(self.app.window_title()),
            Control::button(("Chats", Destination::Tab(Tab::Chats))),
            Control::button(("Settings", Destination::Tab(Tab::Settings))),
        ];
        if self.app.model.is_admin() {
            controls.push(Control::button((strings::ADMIN.tr(), Screen::Admin)));
        }
        controls.extend(sidebar::start_menu(self.app.cx()).into_items().map(Control::of_menu));
        controls.extend(sidebar::main_menu(self.app.cx()).into_items().map(Control::of_menu));
        if let Some(banner) = self.app.banner() {
            controls.push(Control::text(banner.text));
            controls.extend(banner.button.map(Control::button));
        }
        controls.extend(self.app.notice().map(Control::text));
        controls.extend(self.app.toast().map(Control::text));
        controls
    }

    fn sidebar(&self) -> Vec<Control> {
        let sidebar = self.app.sidebar();
        let mut controls = Vec::new();
        for row in sidebar.listed() {
            let entry = |label: String| Control::new(Kind::Entry, label, row.chosen());
            match row {
                Listed::Conversation(id) => {
                    let shown = sidebar.entry(id).expect("a listed conversation exists");
                    let username = self.app.model.peer(id).map_or("", |peer| &peer.username);
                    controls.extend([entry(shown.title).with_detail(username), Control::text(shown.preview)]);
                }
                Listed::Person(person) => controls.push(entry(person.shown()).with_detail(&person.username)),
                Listed::Room(room) => controls.push(entry(room.settings.name.clone())),
                Listed::Heading(text) => controls.push(Control::text(text)),
                Listed::Section(_) | Listed::More(_) | Listed::Messages(_) => {
                    controls.push(Control::new(Kind::Button, sidebar.accessible_label(row), row.chosen()));
                }
            }
        }
        if controls.is_empty() {
            controls.push(Control::text(sidebar.why_empty()));
        }
        controls
    }

    fn panel(&self) -> Vec<Control> {
        let Some(form) = self.app.form() else { return Vec::new() };
        let mut controls = vec![Control::text(form.title)];
        controls.extend(form.status.map(|status| Control::text(status.text)));
        for row in form.rows {
            let (kind, detail) = match row.kind {
                RowKind::Hit { text, .. } => (Kind::Entry, text.0),
                RowKind::Quote(text) => (Kind::Text, text.0),
                _ if row.press.is_none() => (Kind::Text, row.detail),
                RowKind::Entry { .. } => (Kind::Entry, row.detail),
                _ => (Kind::Button, row.detail),
            };
            controls.push(Control::new(kind, row.label, row.press).with_detail(detail));
        }
        controls.push(Control::button(("Close", panel::Input::Close)));
        controls
    }

    fn settings(&self) -> Vec<Control> {
        let Some(settings) = self.app.settings() else { return Vec::new() };
        let screens = [
            (strings::PICTURE_AND_STATUS.tr(), Screen::Profile),
            (strings::NOTIFICATIONS.tr(), Screen::NotificationSettings),
            (strings::TWO_FACTOR.tr(), Screen::TwoFactor),
            (strings::LINK_A_DEVICE.tr(), Screen::LinkDevice),
            ("Blocked people", Screen::Blocked),
        ];
        let mut controls = Vec::from_iter(screens.map(Control::button));
        controls.push(Control::button((strings::LOG_OUT.tr(), Msg::LogOut)));
        let change_password = settings::Input::Toggle(settings::PasswordForm::Change);
        controls.push(Control::button((strings::CHANGE_PASSWORD_ITEM.tr(), change_password)));
        match settings.devices() {
            Ok(devices) => {
                for listed in devices.iter().filter(|listed| !listed.own) {
                    let revoke = settings::Input::Revoke(listed.device);
                    controls.push(Control::new(Kind::Device(listed.device), &listed.device_name, Some(revoke)));
                }
            }
            Err(placeholder) => controls.push(Control::text(placeholder)),
        }
        controls
    }
}

/// Whether a page waits for a room that is being created or joined. Only its title tells.
fn is_stand_in(form: &Form) -> bool {
    let first_word = |title: &str| title.split(' ').next().unwrap_or_default().to_owned();
    [first_word(&strings::creating(&"")), first_word(strings::JOINING.tr())].contains(&first_word(&form.title))
}

fn header(chat: OpenChat<'_>) -> Vec<Control> {
    let mut controls = Vec::from_iter(chat.menu().into_items().map(Control::of_menu));
    controls.push(Control::button((strings::EMOJI.tr(), app::Action::PickEmoji(EmojiTarget::Composer))));
    controls.push(Control::text(chat.subtitle()));
    controls.extend(chat.about().map(|screen| Control::button((chat.title(), screen))));
    controls.extend(chat.pin_bar().map(|bar| Control::new(Kind::Entry, bar.text, Some(bar.jump))));
    controls.extend(chat.read_only_action().map(Control::button));
    if chat.chat.selecting {
        controls.push(Control::button((strings::FORWARD_ITEM.tr(), chat::Input::ForwardSelected)));
        controls.push(Control::button((strings::COPY_TEXT.tr(), chat::Input::CopySelected)));
        controls.push(Control::button((strings::DELETE_FOR_EVERYBODY_ITEM.tr(), chat::Input::DeleteSelected)));
    }
    controls
}

fn row_menu(chat: OpenChat<'_>, row: RowId) -> Vec<Control> {
    let mut menu = chat.row_menu(row);
    let reaction = menu.reactions.pop().map(Control::button);
    menu.into_items().map(Control::of_menu).chain(reaction).collect()
}

fn timeline_row(chat: OpenChat<'_>, row: RowId) -> Control {
    if let RowId::Backlog(index) = row {
        return Control::button((chat.backlog_label(row), chat::Input::ShowBacklog(index)));
    }
    let text = chat.shown(row).and_then(|content| content.text()).unwrap_or_default();
    Control::new(row.number().map_or(Kind::Text, Kind::Message), text, None::<Msg>)
        .with_detail(chat.label(row).unwrap_or_default())
}

fn completion(chat: OpenChat<'_>) -> Vec<Control> {
    let candidates = chat.composer.completion().into_iter().flat_map(|list| &list.candidates);
    let control = |(index, candidate): (usize, &composer::Candidate)| {
        let choose = composer::Input::Complete(Some(index));
        Control::new(Kind::Entry, &candidate.mention, Some(choose)).with_detail(&candidate.detail)
    };
    candidates.enumerate().map(control).collect()
}

fn above_composer(chat: OpenChat<'_>) -> Vec<Control> {
    let mut controls = Vec::from_iter(chat.warning().map(Control::text));
    controls.extend(chat.composer_context().map(|(title, text)| Control::text(title).with_detail(text)));
    if let Some(offer) = chat.composer.offer(chat.cx) {
        controls.push(Control::text(offer.text));
        controls.extend(offer.button.map(Control::button));
    }
    for file in chat.composer.staged(chat.cx.model) {
        controls.extend(
            file.describe.map(|screen| Control::button((strings::DESCRIBE.tr(), screen)).with_detail(&file.name)),
        );
        controls.push(Control::new(Kind::File, file.name, Some(FileAction::Remove(file.source))));
    }
    controls
}
