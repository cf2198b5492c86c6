//! Sending the composer's text.
//!
//! Text is never lost: it stays a draft until the driver has the message, and returns to the composer if the driver's
//! queue is full. Enter fixes the content of a message, even if that has to wait until its files are read.

use std::mem::take;

use wire::limits::MESSAGE_TEXT_BYTES_MAX;
use wire::v2::Request;

use super::chat::Composing;
use super::{App, Cmd, Confirmation, Purpose, composer, files, messages, strings};
use crate::admin::Setting;
use crate::command::Command;
use crate::mentions;
use crate::model::{Delta, Outgoing, References, Target, Text, Write, WriteState};
use crate::sanitize::isolated;

/// Bytes in the composer, which is enough for 16 messages. A longer text belongs into a file.
pub const FIELD_BYTES_MAX: usize = 16 * MESSAGE_TEXT_BYTES_MAX;

/// Bytes of a caption. The rest of a message is enough for the lines that stand for its attachments.
const CAPTION_BYTES_MAX: usize = 60 << 10;

/// What stood in the composer at Enter.
#[derive(Debug)]
pub(super) struct Submitted {
    conversation: u64,
    pub(super) text: Text,
    reply_to: u64,
    /// People who were chosen from the completion list.
    chosen: Vec<u64>,
    /// Sources of its files.
    pub(super) sources: Vec<u64>,
}

/// Whether the composer can be sent without a text, because it has files or edits their caption.
pub fn may_be_empty(app: &App) -> bool {
    match app.chat.as_ref().map(|chat| &chat.composing) {
        Some(&Composing::Edit(number, _)) => messages::message(app, number).is_some_and(|it| !it.files().is_empty()),
        _ => files::is_any_staged(app),
    }
}

/// The part of a text that is sent. The first line keeps its indentation, like the others.
pub fn trimmed(text: &str) -> &str {
    let blank = &text[..text.len() - text.trim_start().len()];
    text[blank.rfind('\n').map_or(0, |at| at + 1)..].trim_end()
}

/// Sends a text that was taken out of the composer, in as many messages as it needs.
pub(super) fn send(app: &mut App, conversation: u64, text: &str) -> Vec<Cmd> {
    let wanted = trimmed(text);
    if wanted.is_empty() && !may_be_empty(app) {
        return Vec::new();
    }
    let Some(chat) = app.chat.as_mut().filter(|chat| chat.id == conversation && !app.panel.is_report_form()) else {
        // The user has just left the conversation. The text stays a draft in the one where it was typed.
        app.drafts.write(conversation, text, app.now_ms);
        return Vec::new();
    };
    (chat.completion, chat.target, app.notice) = (None, None, None);
    if let Composing::Edit(number, _) = chat.composing {
        let mentions = mentions::find(&app.model, conversation, wanted, &take(&mut chat.chosen));
        let purpose = Purpose::Editing { conversation, text: wanted.to_owned() };
        let mut cmds = composer::switch(app, Composing::New);
        let text = messages::message(app, number).map_or_else(|| wanted.to_owned(), |it| it.with_caption(wanted));
        cmds.push(Cmd::Ask(Command::edit(conversation, number, &text, mentions), purpose));
        return cmds;
    }
    let reply_to = if let Composing::Reply(number) = take(&mut chat.composing) { number } else { 0 };
    let chosen = take(&mut chat.chosen);
    chat.new_from = None;
    let mut cmds = stop_typing(app);
    let sources = files::in_composer_sources(app);
    app.submitted.push(Submitted { conversation, text: wanted.into(), reply_to, chosen, sources });
    app.drafts.write(conversation, "", app.now_ms);
    cmds.extend(send_ready(app, conversation));
    cmds.push(Cmd::ShowNewest);
    cmds
}

/// Hands the submitted messages of a conversation to the driver, unless a file of theirs is still being read.
pub(super) fn send_ready(app: &mut App, conversation: u64) -> Vec<Cmd> {
    let is_ready = |one: &mut Submitted| one.conversation == conversation && app.files.are_read(&one.sources);
    let ready: Vec<_> = app.submitted.extract_if(.., is_ready).collect();
    let mut cmds: Vec<_> = ready.into_iter().flat_map(|one| queue(app, one)).collect();
    // The draft is deleted after the message was queued. So the text may be on disk twice, but is never missing.
    keep_captions(app, conversation);
    composer::record(app);
    cmds.extend(app.drafts.save());
    cmds
}

fn keep_captions(app: &mut App, conversation: u64) {
    let waiting = app.submitted.iter().filter(|one| one.conversation == conversation && !one.text.is_empty());
    app.drafts.keep_captions(conversation, waiting.map(|one| &*one.text).collect::<Vec<_>>().join("\n"), app.now_ms);
}

/// Takes a file out of the submitted message that has it. The rest is sent if the user `is_cancelling` one of several
/// files, and otherwise returns to the composer.
pub(super) fn drop_file(app: &mut App, source: u64, is_cancelling: bool) -> Vec<Cmd> {
    let Some(at) = app.submitted.iter().position(|one| one.sources.contains(&source)) else { return Vec::new() };
    let Submitted { conversation, ref mut sources, .. } = app.submitted[at];
    sources.retain(|&other| other != source);
    if is_cancelling && !sources.is_empty() {
        return send_ready(app, conversation);
    }
    let Submitted { text, reply_to, .. } = app.submitted.remove(at);
    if let Some(chat) = app.chat.as_mut().filter(|chat| chat.id == conversation && !chat.is_editing() && reply_to != 0)
    {
        chat.composing = Composing::Reply(reply_to);
    }
    keep_captions(app, conversation);
    append_to_draft(app, conversation, &text)
}

fn queue(app: &mut App, Submitted { conversation, text, mut reply_to, chosen, sources }: Submitted) -> Vec<Cmd> {
    let mut cmds = Vec::new();
    let (mut files, mut parts) = (files::take(app, &sources, &mut cmds), parts(&text));
    if !files.is_empty() && parts.first().is_none_or(|first| first.len() > CAPTION_BYTES_MAX) {
        parts.insert(0, "");
    }
    for part in parts {
        let mentions = mentions::find(&app.model, conversation, part, &chosen);
        cmds.push(ask(
            conversation,
            part,
            References { reply_to: take(&mut reply_to), mentions, files: take(&mut files), forwarded: false },
        ));
    }
    cmds
}

fn ask(conversation: u64, text: &str, references: References) -> Cmd {
    let files = references.files.clone();
    let write = Write::Send { to: Target::Conversation(conversation), text: text.into(), references };
    Cmd::Ask(Command::Write(write), Purpose::Sending { conversation, text: text.to_owned(), files })
}

/// Replaces a refused message with a new one of the same text.
pub(super) fn resend(app: &App, conversation: u64, key: u64) -> Vec<Cmd> {
    match app.model.outbox.get(&key) {
        Some(Outgoing { write: Write::Send { text, references, .. }, state: WriteState::Refused(_), .. }) => {
            let write = Write::Send {
                to: Target::Conversation(conversation),
                text: text.clone(),
                references: references.clone(),
            };
            // After a failure nothing returns to the composer, because the refused message is still there.
            let purpose = Purpose::Sending { conversation, text: String::new(), files: Vec::new() };
            vec![Cmd::Ask(Command::Resend { key, write }, purpose), Cmd::ShowNewest]
        }
        _ => Vec::new(),
    }
}

/// Returns a message that the driver did not accept to the composer, after any text typed since.
pub(super) fn put_back(app: &mut App, conversation: u64, text: &str, why: &str) -> Vec<Cmd> {
    app.notice = Some(strings::sentence(why));
    append_to_draft(app, conversation, text)
}

pub(super) fn append_to_draft(app: &mut App, conversation: u64, text: &str) -> Vec<Cmd> {
    let text = trimmed(&[app.drafts.of(conversation), text].map(str::trim_end).join("\n")).to_owned();
    app.drafts.write(conversation, &text, app.now_ms);
    let mut cmds = app.drafts.save();
    if app.chat.as_ref().is_some_and(|chat| chat.id == conversation && !chat.is_editing()) {
        cmds.push(Cmd::Write { conversation, text });
    }
    cmds
}

/// Like [`put_back`] for an edit, whose refusal is reported both by its answer and by [`refused_edits`].
pub(super) fn put_edit_back(app: &mut App, conversation: u64, text: &str, why: &str) -> Vec<Cmd> {
    let is_back = app.drafts.of(conversation).ends_with(text);
    put_back(app, conversation, if is_back { "" } else { text }, why)
}

/// Keeps the texts of the edits that these changes refuse. One that was queued before a restart has no answer.
pub(super) fn refused_edits(app: &mut App, deltas: &[Delta]) -> Vec<Cmd> {
    let mut cmds = Vec::new();
    for delta in deltas {
        if let Delta::WriteState { key, state: WriteState::Refused(refusal), .. } = delta
            && let Some(write) = app.model.outbox.get(key).map(|outgoing| outgoing.write.clone())
            && let Some(Request::Edit(edit)) = write.request(0)
        {
            cmds.extend(put_edit_back(app, edit.conversation, edit.text, &refusal.text));
        }
    }
    cmds
}

/// Asks whether a text that is too long for one message is to be sent as a file, or in parts where files are
/// turned off. It stays in the field until then.
pub(super) fn ask_about_long_text(app: &mut App, conversation: u64) {
    match app.chat.as_ref().filter(|chat| chat.id == conversation) {
        Some(chat) if chat.is_editing() => app.notice = Some(strings::EDIT_TOO_LONG.to_owned()),
        Some(_) if app.policy.as_ref().is_some_and(|policy| policy.value(Setting::FileMaxMb) > 0) => {
            app.open_prompt(Confirmation::AsFile)
        }
        Some(_) => app.open_prompt(Confirmation::Parts(parts(app.drafts.of(conversation)).len())),
        None => {}
    }
}

/// Sends the long text that is still in the field.
pub(super) fn send_parts(app: &mut App, conversation: u64) -> Vec<Cmd> {
    let text = app.drafts.of(conversation).to_owned();
    let mut cmds = send(app, conversation, &text);
    cmds.push(Cmd::Write { conversation, text: String::new() });
    cmds
}

/// Error of the last action, or else a hint about the text in the composer, or why a message was refused.
pub fn notice(app: &App) -> Option<String> {
    let draft = || long_draft(app.drafts.of(app.chat.as_ref().filter(|_| app.prompt.is_none())?.id));
    // A refused message may stay for days, and must not hide who is typing.
    let refusal = || app.refusal().filter(|_| app.chat.as_ref().and_then(|chat| app.typing(chat.id)).is_none());
    let absent = || Some(strings::not_in_room(&isolated(&app.model.name(app.chat.as_ref()?.absent?))));
    app.notice.clone().or_else(absent).or_else(draft).or_else(refusal)
}

/// Hint about a text in the field that is too long for one message.
pub fn long_draft(text: &str) -> Option<String> {
    (trimmed(text).len() > MESSAGE_TEXT_BYTES_MAX).then(|| strings::EDIT_TOO_LONG.to_owned())
}

/// Splits a text into messages at line breaks, or else between words, and never within a character.
fn parts(text: &str) -> Vec<&str> {
    let (mut rest, mut parts) = (trimmed(text), Vec::new());
    while rest.len() > MESSAGE_TEXT_BYTES_MAX {
        let most = &rest[..rest.floor_char_boundary(MESSAGE_TEXT_BYTES_MAX)];
        // An end in the first half would make more parts than necessary.
        let half = MESSAGE_TEXT_BYTES_MAX / 2;
        let end = [most.rfind('\n'), most.rfind(char::is_whitespace)].into_iter().flatten().find(|&end| end > half);
        let (part, after) = rest.split_at(end.unwrap_or(most.len()));
        parts.push(trimmed(part));
        rest = trimmed(after.strip_prefix(char::is_whitespace).unwrap_or(after));
    }
    parts.push(rest);
    parts.retain(|part| !part.is_empty());
    parts
}

/// Reports to the other members that the user has stopped typing.
pub(super) fn stop_typing(app: &mut App) -> Vec<Cmd> {
    match &app.chat {
        Some(chat) if app.typing_until_ms > 0 => {
            app.typing_until_ms = 0;
            vec![Cmd::Ask(Command::Typing { conversation: chat.id, on: false }, Purpose::Nothing)]
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{NOW, opened, typed};
    use super::super::{Msg, update};
    use super::*;
    use crate::command::Failure;
    use crate::model::tests::CHAT;

    fn sent(cmds: &[Cmd]) -> Vec<(Purpose, String)> {
        let sent = cmds.iter().filter_map(|cmd| match cmd {
            Cmd::Ask(Command::Write(Write::Send { text, .. }), of) => Some((of.clone(), text.0.clone())),
            _ => None,
        });
        sent.collect()
    }

    #[test]
    fn message_returns_to_the_composer_if_the_queue_is_full() {
        let mut app = opened(1);
        let cmds = update(&mut app, Msg::Send { conversation: CHAT, text: "important".into() }, NOW);
        let (of, _) = sent(&cmds).remove(0);
        assert_eq!(app.drafts.of(CHAT), "");
        update(&mut app, typed("the next"), NOW);
        let cmds = update(&mut app, Msg::Answered(of.clone(), Err(Failure::Busy("too much waits".into()))), NOW);
        let text = "the next\nimportant".to_owned();
        assert!(cmds.contains(&Cmd::Write { conversation: CHAT, text: text.clone() }), "{cmds:?}");
        assert_eq!((app.drafts.of(CHAT), app.notice.as_deref()), (&*text, Some("Too much waits.")));
        // The text also comes back if the user looks at another conversation by then.
        app.chat = None;
        let cmds = update(&mut app, Msg::Answered(of, Err(Failure::Busy("too much waits".into()))), NOW);
        assert!(!cmds.iter().any(|cmd| matches!(cmd, Cmd::Write { .. })), "{cmds:?}");
        assert_eq!(app.drafts.of(CHAT), "the next\nimportant\nimportant");
    }

    #[test]
    fn oversized_text_is_sent_in_parts_after_confirmation() {
        let mut app = opened(1);
        let line = format!("{}\n", "é".repeat(500));
        let text = line.repeat(200);
        update(&mut app, typed(&text), NOW);
        assert!(long_draft(app.drafts.of(CHAT)).unwrap().contains("too long"));
        let cmds = update(&mut app, Msg::SendLong(CHAT), NOW);
        assert_eq!((sent(&cmds), &app.prompt), (Vec::new(), &Some(Confirmation::Parts(4))));
        // The text is still there if the user decides against it.
        update(&mut app, Msg::Back, NOW);
        assert_eq!((app.drafts.of(CHAT), &app.prompt), (&*text, &None));
        update(&mut app, Msg::SendLong(CHAT), NOW);
        let cmds = update(&mut app, Msg::Confirm, NOW);
        let parts: Vec<_> = sent(&cmds).into_iter().map(|(_, text)| text).collect();
        assert!(parts.iter().all(|part| part.len() <= MESSAGE_TEXT_BYTES_MAX && part.ends_with('é')));
        assert_eq!(parts.join("\n"), text.trim());
        assert_eq!(app.drafts.of(CHAT), "");
        assert!(cmds.contains(&Cmd::Write { conversation: CHAT, text: String::new() }));
    }

    #[test]
    fn splits_at_lines_then_words_then_characters() {
        let max = MESSAGE_TEXT_BYTES_MAX;
        assert_eq!(parts(&"x".repeat(max)).len(), 1);
        let solid = "x".repeat(max - 1) + "é";
        assert_eq!(parts(&solid), [&solid[..max - 1], "é"]);
        let words = "word ".repeat(max / 4);
        assert!(parts(&words).iter().all(|part| part.starts_with("word") && part.ends_with("word")));
        let late = format!("{}\n{}", "x".repeat(10), "y".repeat(max));
        assert_eq!(parts(&late).len(), 2, "the end of a line far before the bound is none");
        assert_eq!(parts(&format!("{}{}", " ".repeat(max), "x")), ["x"]);
        assert_eq!(parts(" \n  a: 1\n  b: 2\n"), ["  a: 1\n  b: 2"]);
        assert_eq!(long_draft("x"), None);
    }
}
