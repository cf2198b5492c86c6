//! The live list of who has answered an alarm, and the question before it is ended.

use crate::app::base::{Cmd, Output, Reply, Request};
use crate::app::context::Context;
use crate::app::describe::{Avatar, messages, rooms};
use crate::app::panel::common::Confirm;
use crate::app::panel::form::RowKind;
use crate::app::panel::page::{Content, Event, Page, Press, Row, Update, Write};
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::icon::Icon;
use crate::model::alarm::{self, Alarm, AlarmAnswer, RollCallEntry};
use crate::model::{Delta, Message, Model, Person, Role};
use crate::roll_call::{self, Pages, Progress};

/// Milliseconds from a complete list to the next request. Answers are not pushed, because a large room has thousands.
const POLL_MS: u64 = 2_000;

/// Milliseconds after which a list that was not renewed is shown as stale.
const STALE_MS: u64 = 8_000;

/// People of one section that are shown at first, and that "Show more" adds.
const SECTION_STEP: usize = 100;

/// The sections of the list, from top to bottom.
const SECTIONS: [(Option<AlarmAnswer>, i18n::Text); 4] = [
    (Some(AlarmAnswer::NeedsHelp), strings::NEEDS_HELP),
    (None, strings::NO_ANSWER),
    (Some(AlarmAnswer::Safe), strings::SAFE),
    (Some(AlarmAnswer::OnIt), strings::ON_IT),
];

/// Marks a text file as UTF-8, without which Excel garbles names.
const BYTE_ORDER_MARK: char = '\u{feff}';

pub(in crate::app::panel) struct RollCall {
    room: u64,
    /// The last complete list.
    list: Option<List>,
    /// The pages of the next list that have arrived.
    pages: Pages,
    request: Request,
    /// The room's alarm when the current request began. A change causes another request.
    asked_for: Option<Alarm>,
    /// Time of the next request, in Unix milliseconds; `None` while one is in flight, and once the list is final.
    next_poll_ms: Option<u64>,
    /// When the list becomes stale if no reply arrives, in Unix milliseconds.
    stale_at_ms: Option<u64>,
    /// Why the last request has failed.
    failure: Option<String>,
    section_rows_max: usize,
    /// Fetches the alarm's message for the CSV file, which is saved when the reply arrives.
    message_request: Request,
}

struct List {
    content: alarm::RollCall,
    /// When a majority has last confirmed the list, in Unix milliseconds; for one that none has, when it arrived.
    time_ms: u64,
    /// Whether it was read after the end of the alarm, so that it no longer changes.
    is_final: bool,
}

pub(in crate::app::panel) enum Input {
    ShowMore,
    SaveCsv,
}

impl List {
    fn is_stale(&self, cx: Context<'_>) -> bool {
        let is_old = cx.now_ms.abs_diff(self.time_ms) >= STALE_MS;
        !self.is_final && (self.content.stale || is_old || !cx.model.link.has_majority())
    }
}

impl RollCall {
    pub(in crate::app::panel) fn new(room: u64) -> Self {
        Self {
            room,
            list: None,
            pages: Pages::default(),
            request: Request::default(),
            asked_for: None,
            next_poll_ms: None,
            stale_at_ms: None,
            failure: None,
            section_rows_max: SECTION_STEP,
            message_request: Request::default(),
        }
    }

    /// The room's latest alarm, if the user may see its roll call.
    fn alarm(&self, model: &Model) -> Option<Alarm> {
        model.alarm(self.room).filter(|_| model.may_manage_alarm(self.room))
    }

    /// The alarm with its list. A list of an earlier alarm is never shown for a newer one.
    fn shown(&self, model: &Model) -> Option<(Alarm, &List)> {
        let alarm = self.alarm(model)?;
        Some((alarm, self.list.as_ref().filter(|list| list.content.number == alarm.number)?))
    }

    fn ask_for_first_page(&mut self, model: &Model, out: &mut Output) {
        self.pages = Pages::default();
        self.next_poll_ms = None;
        self.asked_for = self.alarm(model);
        if self.asked_for.is_some() {
            self.request.ask(Command::roll_call(self.room, 0), out);
        }
    }

    fn handle_page(&mut self, page: alarm::RollCall, now_ms: u64, out: &mut Output) {
        match self.pages.add(page) {
            Progress::After(user) => self.request.ask(Command::roll_call(self.room, user), out),
            Progress::Complete(content) => self.handle_list(content, now_ms),
            Progress::Replaced => self.next_poll_ms = Some(now_ms),
        }
    }

    fn handle_list(&mut self, content: alarm::RollCall, now_ms: u64) {
        let is_final =
            !content.stale && self.asked_for.is_some_and(|alarm| alarm.number == content.number && !alarm.is_open());
        self.next_poll_ms = (!is_final).then_some(now_ms + POLL_MS);
        self.failure = None;
        // A server without a majority may know less than the list that is shown.
        let keeps_list = content.stale && self.list.as_ref().is_some_and(|list| list.content.number == content.number);
        if !keeps_list {
            self.list = Some(List { content, time_ms: now_ms, is_final });
        }
    }

    /// Saves the list as a file. Without the alarm's `message`, the column for its text stays empty, and a notice says so.
    fn save_csv(&self, message: Option<&Message>, model: &Model, out: &mut Output) {
        let Some((alarm, list)) = self.shown(model) else { return };
        let text = message.and_then(|message| roll_call::alarm_text(&alarm, message));
        let csv = roll_call::to_csv(model, self.room, &alarm, text.unwrap_or_default(), &list.content.people);
        out.push(Cmd::SaveText { name: roll_call::file_name(&alarm), text: format!("{BYTE_ORDER_MARK}{csv}").into() });
        if text.is_none() {
            out.notice(strings::CSV_WITHOUT_TEXT.tr());
        }
    }

    fn section_rows(&self, alarm: &Alarm, list: &List, model: &Model) -> Vec<Row> {
        let mut rows = Vec::new();
        for (answer, heading) in SECTIONS {
            let has_answer = |entry: &&RollCallEntry| AlarmAnswer::from_number(entry.answer) == answer;
            let people = Vec::from_iter(list.content.people.iter().filter(has_answer));
            if people.is_empty() {
                continue;
            }
            rows.push(Row::heading(strings::with_count(heading.tr(), people.len())));
            rows.extend(people.iter().take(self.section_rows_max).map(|entry| self.person_row(alarm, entry, model)));
            if people.len() > self.section_rows_max {
                rows.push(Row::link(strings::SHOW_MORE.tr(), Self::press(Input::ShowMore)));
            }
        }
        rows
    }

    fn person_row(&self, alarm: &Alarm, entry: &RollCallEntry, model: &Model) -> Row {
        let person = &entry.person;
        let delay = if entry.answer == 0 { String::new() } else { strings::answered_after(entry.delay_s) };
        let moderator = if entry.by == 0 { String::new() } else { strings::marked_by(&model.name(entry.by)) };
        let avatar = Avatar::of_person(model, person);
        let row = match AlarmAnswer::from_number(entry.answer) {
            Some(AlarmAnswer::NeedsHelp) => {
                Row::alert_entry(avatar, crate::model::shown_name(person), strings::NEEDS_HELP.tr())
            }
            None if entry.unreachable && alarm.is_open() => {
                Row::entry(avatar, crate::model::shown_name(person), strings::UNREACHABLE.tr())
            }
            Some(AlarmAnswer::Safe | AlarmAnswer::OnIt) | None => {
                Row::entry(avatar, crate::model::shown_name(person), "")
            }
        };
        let row = row.with_detail(strings::dotted([&format!("@{}", person.username), &*delay, &moderator]));

        let is_moderator = rooms::joined(model, self.room).is_some_and(|room| room.role >= Role::Moderator);
        if is_moderator && alarm.is_open() && alarm.mode == alarm::AlarmMode::RollCall.number() {
            let needs_help = entry.answer == AlarmAnswer::NeedsHelp.number();
            let page = AnswerFor { room: self.room, number: alarm.number, person: person.clone(), needs_help };
            return row.on(Press::push(page));
        }
        row
    }
}

impl Page for RollCall {
    fn title(&self, cx: Context<'_>) -> String {
        let is_drill = self.alarm(cx.model).is_some_and(|alarm| alarm.drill);
        (if is_drill { strings::DRILL_ROLL_CALL.tr() } else { strings::ROLL_CALL.tr() }).to_owned()
    }

    fn lead(&self, cx: Context<'_>) -> Option<String> {
        let (_, List { content, .. }) = self.shown(cx.model)?;
        let answered = strings::answered_count(content.count, content.total);
        if content.needs_help == 0 {
            return Some(answered);
        }
        Some(strings::dotted([&*answered, &strings::needs_help_count(content.needs_help)]))
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        if self.alarm(cx.model).is_none() {
            return Content::rows(vec![Row::text(strings::NO_ROLL_CALL.tr())]);
        }
        let Some((alarm, list)) = self.shown(cx.model) else {
            return Content::rows(vec![
                self.failure.as_ref().map_or_else(|| Row::text(strings::LOADING.tr()), Row::warning),
            ]);
        };

        let mut rows = Vec::new();
        if list.is_stale(cx) {
            rows.push(Row::warning(strings::roll_call_is_stale(&strings::clock(list.time_ms))));
        }
        let raised = strings::raised_by(&cx.model.name(alarm.sender), &strings::day_and_time(alarm.time_ms));
        let save = Row::link(strings::SAVE_CSV.tr(), Self::press(Input::SaveCsv)).with_icon(Icon::Download);
        let people = self.section_rows(&alarm, list, cx.model);
        if alarm.is_open() {
            let content = &list.content;
            let unanswered = content.total.saturating_sub(content.count);
            let is_incomplete = unanswered > 0 || content.needs_help > 0;
            let warning = is_incomplete.then(|| strings::end_alarm_warning(unanswered, content.needs_help));
            let label = if alarm.drill { strings::END_DRILL_ITEM.tr() } else { strings::END_ALARM_ITEM.tr() };
            rows.push(end(self.room, &alarm).with_warning(warning).link(Icon::Check, label));
            // The banner takes a part of a phone's screen, and the people who are missing need the rest.
            rows.extend(people);
            rows.push(Row::text(raised));
            rows.push(save);
        } else {
            let ended = strings::ended_at(&strings::day_and_time(alarm.ended_ms));
            rows.push(Row::text(format!("{raised} {ended}")));
            rows.push(save);
            rows.extend(people);
        }
        Content::rows(rows)
    }

    fn load(&mut self, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        self.ask_for_first_page(cx.model, out);
        None
    }

    fn handle_reply(&mut self, reply: &mut Reply, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match self.message_request.claim(reply) {
            Some(Ok(Answer::Messages { messages, .. })) => self.save_csv(messages.first(), cx.model, out),
            // The list is worth more than the text, so it is saved in any case.
            Some(_) => self.save_csv(None, cx.model, out),
            None => {}
        }
        match self.request.claim(reply)? {
            Ok(Answer::RollCall(page)) => self.handle_page(*page, cx.now_ms, out),
            outcome => {
                self.failure = outcome.err().map(|failure| strings::failure(&failure));
                self.next_poll_ms = Some(cx.now_ms + POLL_MS);
            }
        }
        None
    }

    fn handle_changes(&mut self, _: &[Delta], cx: Context<'_>, out: &mut Output) -> Option<Event> {
        if self.alarm(cx.model) != self.asked_for {
            self.ask_for_first_page(cx.model, out);
        }
        None
    }

    fn poll(&mut self, cx: Context<'_>, out: &mut Output) {
        // A time that is too far ahead is from before the clock was set back.
        if self.next_poll_ms.is_some_and(|time_ms| time_ms <= cx.now_ms || time_ms > cx.now_ms + POLL_MS) {
            self.ask_for_first_page(cx.model, out);
        }
        self.stale_at_ms =
            self.list.as_ref().filter(|list| !list.is_final && !list.is_stale(cx)).map(|list| list.time_ms + STALE_MS);
    }

    fn poll_timeout(&self) -> Option<u64> {
        self.next_poll_ms.or(self.stale_at_ms)
    }
}

impl Update for RollCall {
    type Input = Input;

    fn update(&mut self, input: Input, cx: Context<'_>, out: &mut Output) -> Option<Event> {
        match input {
            Input::ShowMore => self.section_rows_max += SECTION_STEP,
            Input::SaveCsv => {
                let number = self.alarm(cx.model)?.number;
                match messages::find(cx.model, self.room, number).filter(|message| !message.is_cut()) {
                    Some(message) => self.save_csv(Some(message), cx.model, out),
                    None => self.message_request.ask(Command::message(self.room, number), out),
                }
            }
        }
        None
    }
}

/// The page on which a moderator answers for a member. It holds the person, so the list may change below it.
struct AnswerFor {
    room: u64,
    number: u64,
    person: Person,
    /// Whether the person needed help when the page was opened.
    needs_help: bool,
}

impl Page for AnswerFor {
    fn title(&self, _: Context<'_>) -> String {
        strings::ROLL_CALL.to_string()
    }

    fn describe(&self, cx: Context<'_>) -> Content {
        let person = &self.person;
        let portrait =
            Row::new(RowKind::Portrait(Avatar::of_person(cx.model, person)), crate::model::shown_name(person));
        let mut rows = vec![portrait.with_detail(format!("@{}", person.username))];
        if self.needs_help {
            let helped = Write::new(Command::mark_as_helped(self.room, self.number, person.user)).closing(1);
            rows.extend([Row::warning(strings::HAS_ASKED_FOR_HELP.tr()), Row::button(strings::MARK_SAFE.tr(), helped)]);
        } else {
            let answer =
                |answer| Write::new(Command::answer_alarm_for(self.room, self.number, person.user, answer)).closing(1);
            let needs_help = Row::new(RowKind::Button { is_danger: true }, strings::MARK_NEEDS_HELP.tr());
            rows.push(Row::button(strings::MARK_SAFE.tr(), answer(AlarmAnswer::Safe)));
            rows.push(needs_help.on(answer(AlarmAnswer::NeedsHelp)));
        }
        rows.push(Row::text(strings::MARK_ABOUT.tr()));
        Content::rows(rows)
    }
}

/// The question before an alarm is ended.
pub(in crate::app::panel) fn end(room: u64, alarm: &Alarm) -> Confirm {
    let (label, question) = if alarm.drill {
        (strings::END_DRILL.tr(), strings::END_DRILL_QUESTION)
    } else {
        (strings::END_ALARM.tr(), strings::END_ALARM_QUESTION)
    };
    let number = alarm.number;
    Confirm::new(label, question, label, move |_, _| {
        Some(Write::new(Command::end_alarm(room, number)).closing(1).into())
    })
}
