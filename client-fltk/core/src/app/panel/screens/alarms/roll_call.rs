//! The list of who has answered an alarm, and the questions before the alarm is ended or its list is erased.

use super::answer_for::AnswerFor;
use crate::app::base::{Cmd, Output, Reply, Request};
use crate::app::context::Context;
use crate::app::describe::{Avatar, messages, rooms};
use crate::app::panel::common::Confirm;
use crate::app::panel::page::{Content, Event, Page, Press, Row, Update, Write};
use crate::app::strings;
use crate::command::{Answer, Command};
use crate::icon::Icon;
use crate::model::alarm::{self, Alarm, AlarmAnswer, RollCallEntry};
use crate::model::{Delta, Message, Model, Role};
use crate::roll_call::{self, Pages, Progress};

/// Milliseconds from a complete list to the next request. Answers are not pushed, because a large room has thousands.
const POLL_MS: u64 = 2_000;

/// Milliseconds after which a list that was not renewed is shown as stale.
const STALE_MS: u64 = 8_000;

/// People of one section that are shown at first, and that "Show more" adds.
const SECTION_STEP: usize = 100;

/// A section of the list: the answer of its people, and its heading.
type Section = (Option<AlarmAnswer>, i18n::Text);

/// The sections of those who have to be looked after, which come first.
const OPEN_SECTIONS: [Section; 2] = [(Some(AlarmAnswer::NeedsHelp), strings::NEEDS_HELP), (None, strings::NO_ANSWER)];

const SETTLED_SECTIONS: [Section; 2] =
    [(Some(AlarmAnswer::Safe), strings::SAFE), (Some(AlarmAnswer::OnIt), strings::ON_IT)];

pub(in crate::app::panel) struct RollCall {
    room: u64,
    /// The alarm that the page was opened for; `None` if it follows the room's latest.
    chosen: Option<Alarm>,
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
    /// Whether it was read after it had stopped taking answers, so that it no longer changes.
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
            chosen: None,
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

    /// The roll call of an alarm from the list of past ones.
    pub(super) fn of(room: u64, alarm: Alarm) -> Self {
        Self { chosen: Some(alarm), ..Self::new(room) }
    }

    /// The alarm of the page, if the user may see its roll call.
    fn alarm(&self, model: &Model) -> Option<Alarm> {
        let latest = model.alarm(self.room).filter(|_| model.may_manage_alarm(self.room));
        match self.chosen {
            Some(chosen) if latest.is_none_or(|latest| latest.number != chosen.number) => {
                model.may_list_roll_calls(self.room).then_some(chosen)
            }
            Some(_) | None => latest,
        }
    }

    /// Whether the roll call of `alarm` takes answers. A later alert has a roll call of its own.
    fn is_live(&self, alarm: &Alarm, model: &Model) -> bool {
        model.alarm(self.room).is_some_and(|latest| latest.is_open() && latest.number == alarm.number)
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
        if let Some(alarm) = self.asked_for {
            self.request.ask(Command::roll_call(self.room, alarm.number, 0), out);
        }
    }

    fn handle_page(&mut self, page: alarm::RollCall, cx: Context<'_>, out: &mut Output) {
        let number = page.number;
        match self.pages.add(page) {
            Progress::After(user) => self.request.ask(Command::roll_call(self.room, number, user), out),
            Progress::Complete(content) => self.handle_list(content, cx),
            Progress::Replaced => self.next_poll_ms = Some(cx.now_ms),
        }
    }

    fn handle_list(&mut self, content: alarm::RollCall, cx: Context<'_>) {
        let now_ms = cx.now_ms;
        let is_closed = |alarm: Alarm| alarm.number == content.number && !self.is_live(&alarm, cx.model);
        let is_final = !content.stale && self.asked_for.is_some_and(is_closed);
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
        out.push(Cmd::SaveText { name: roll_call::file_name(&alarm), text: csv.into() });
        if text.is_none() {
            out.notice(strings::CSV_WITHOUT_TEXT.tr());
        }
    }

    fn section_rows(&self, sections: [Section; 2], alarm: &Alarm, list: &List, model: &Model) -> Vec<Row> {
        let mut rows = Vec::new();
        for (answer, heading) in sections {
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
            None if entry.unreachable => {
                Row::entry(avatar, crate::model::shown_name(person), strings::UNREACHABLE.tr())
            }
            Some(AlarmAnswer::Safe | AlarmAnswer::OnIt) | None => {
                Row::entry(avatar, crate::model::shown_name(person), "")
            }
        };
        let helped = if entry.helped { strings::HAD_CALLED_FOR_HELP.tr() } else { "" };
        let row = row.with_detail(strings::dotted([&format!("@{}", person.username), &*delay, &moderator, helped]));

        let is_moderator = rooms::joined(model, self.room).is_some_and(|room| room.role >= Role::Moderator);
        if is_moderator && self.is_live(alarm, model) && alarm.mode == alarm::AlarmMode::RollCall.number() {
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
        Some(strings::roll_call_figures(content.count, content.total, content.needs_help))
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
        let open = self.section_rows(OPEN_SECTIONS, &alarm, list, cx.model);
        let settled = self.section_rows(SETTLED_SECTIONS, &alarm, list, cx.model);
        if self.is_live(&alarm, cx.model) {
            // The banner takes a part of a phone's screen, and the people who are missing need the rest. Whoever ends the
            // alarm has to pass them first.
            rows.extend(open);
            rows.push(end_link(self.room, &alarm, &list.content));
            rows.extend(settled);
            rows.extend([Row::text(raised), save]);
        } else {
            let ending = if alarm.is_open() {
                strings::CONTINUED_LATER.to_string()
            } else {
                strings::ended_at(&strings::day_and_time(alarm.ended_ms))
            };
            rows.extend([Row::text(format!("{raised} {ending}")), save]);
            if !alarm.is_open() && rooms::joined(cx.model, self.room).is_some_and(|room| room.role == Role::Owner) {
                rows.push(erase(self.room, alarm.number).link(Icon::Trash, strings::ERASE_ROLL_CALL_ITEM.tr()));
            }
            rows.extend(open);
            rows.extend(settled);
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
            Ok(Answer::RollCall(page)) => self.handle_page(*page, cx, out),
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

/// The link to the question of [`end`], which then says how many are not safe.
fn end_link(room: u64, alarm: &Alarm, list: &alarm::RollCall) -> Row {
    let unanswered = list.total.saturating_sub(list.count);
    let is_incomplete = unanswered > 0 || list.needs_help > 0;
    let warning = is_incomplete.then(|| strings::end_alarm_warning(unanswered, list.needs_help));
    let label = if alarm.drill { strings::END_DRILL_ITEM.tr() } else { strings::END_ALARM_ITEM.tr() };
    end(room, alarm).with_warning(warning).link(Icon::Check, label)
}

/// The question before a roll call is erased.
fn erase(room: u64, number: u64) -> Confirm {
    let label = strings::ERASE_ROLL_CALL.tr();
    let change = move |_: Context<'_>, _: &mut Output| {
        let write =
            Write::new(Command::erase_roll_call(room, number)).with_purpose(strings::ERASE_ROLL_CALL_PURPOSE.tr());
        Some(write.closing(2).reporting(strings::ROLL_CALL_ERASED.tr()).into())
    };
    Confirm::new(label, strings::ERASE_ROLL_CALL_QUESTION, label, change).dangerous()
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
