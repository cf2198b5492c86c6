//! The content of one message of a Slack export.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::import_export::readers::workspace::first_text;
use crate::slack::markup::{Directory, link};
use crate::slack::payload::{Message, items, text_of};

/// A message whose `subtype` begins with one of these prefixes is a system event, such as a join, and is not imported. A
/// message with an unknown subtype is imported, because a person may have written it.
const EVENT_PREFIXES: &[&str] = &[
    "channel_",
    "group_",
    "mpdm_",
    "app_conversation_",
    "bot_add",
    "bot_remove",
    "bot_enable",
    "bot_disable",
    "pinned_",
    "unpinned_",
    "message_",
    "tombstone",
    "joiner_",
    "reminder_",
    "huddle_",
    "sh_room_",
    "tabbed_canvas_",
    "retention_",
];

/// The text of a message in Samira's formatting.
pub(super) struct ConvertedText {
    pub(super) text: String,
    /// Numbers of the people whom the text mentions.
    pub(super) mentions: BTreeSet<u64>,
    /// Whether all of `text` is another message, which the sender has shared without a comment.
    pub(super) is_forwarded: bool,
    /// Whether the message had previews of links that are not in `text`.
    pub(super) omits_link_previews: bool,
}

/// Whether an element of a day's file is a system event, such as a join.
pub(super) fn is_event(post: &Value) -> bool {
    let subtype = text_of(&post["subtype"]);
    EVENT_PREFIXES.iter().any(|prefix| subtype.starts_with(prefix))
}

/// The uploaded files of a message, and of the messages that it shares.
pub(super) fn uploads(post: &Value) -> impl Iterator<Item = &Value> {
    files(post).filter(|file| !is_external(file))
}

fn files(post: &Value) -> impl Iterator<Item = &Value> {
    let shares = items(&post["attachments"]).iter().filter(|attachment| is_share(attachment));
    let shared_files = shares.flat_map(|share| items(&share["files"]));
    items(&post["files"]).iter().chain(legacy_file(post)).chain(shared_files)
}

/// Whether a file is only a link to a document in another service.
fn is_external(file: &Value) -> bool {
    file["is_external"] == true
}

/// Builds the text of a message from its body, its `attachments`, links to its external files, and its code snippets.
/// `is_available` says whether the content of an uploaded file will be imported.
pub(super) fn convert_text(
    directory: &dyn Directory,
    post: &Value,
    is_available: impl Fn(&Value) -> bool,
) -> ConvertedText {
    let mut message = Message::new(directory);
    append_body(&mut message, post);

    let (link_previews, attachments): (Vec<_>, Vec<_>) =
        items(&post["attachments"]).iter().partition(|attachment| is_link_preview(attachment));
    let has_own_content = !message.text.is_empty() || !items(&post["files"]).is_empty();
    let is_forwarded = !has_own_content && !attachments.is_empty() && attachments.iter().all(|it| is_share(it));
    for attachment in attachments {
        if is_share(attachment) {
            message.line(&shared_text(directory, attachment, !is_forwarded));
        } else {
            message.attachment(attachment);
        }
    }
    for file in files(post).filter(|file| is_external(file)) {
        let title = first_text(file, &["/title", "/name"]);
        let url = first_text(file, &["/external_url", "/url_private"]);
        message.line(&link(title, url));
    }

    // If the file of a code snippet will not be imported, the first lines that the export quotes are kept as text.
    for file in uploads(post) {
        if file["mode"] == "snippet" && !is_available(file) {
            let code_block = file["preview"].as_str().map(|start| format!("```\n{start}\n```"));
            message.line(&code_block.unwrap_or_default());
        }
    }

    // Previews of links are imported only if the message would otherwise be empty.
    let is_empty = message.text.is_empty();
    if is_empty {
        for preview in &link_previews {
            message.attachment(preview);
        }
    }
    let omits_link_previews = !is_empty && !link_previews.is_empty();
    ConvertedText { text: message.text, mentions: message.converter.mentions, is_forwarded, omits_link_previews }
}

/// Converts a shared message, and names its author. Beside the sender's own words it `is_quoted`. It mentions nobody,
/// like a message that is forwarded in Samira.
fn shared_text(directory: &dyn Directory, share: &Value, is_quoted: bool) -> String {
    let mut shared = Message::new(directory);
    let author = shared.converter.plain(first_text(share, &["/author_name", "/author_subname"]));
    shared.line(&format!("{} wrote:", if author.is_empty() { "Somebody" } else { &author }));
    let has_text = !text_of(&share["text"]).is_empty();
    shared.markup(&share[if has_text { "text" } else { "fallback" }]);
    shared.line(text_of(&share["image_url"]));
    if !is_quoted {
        return shared.text;
    }

    // A code block cannot stand inside a quotation, so it interrupts the quotation.
    let mut quotation = String::new();
    let mut is_in_code = false;
    for line in shared.text.lines() {
        let is_fence = line.starts_with("```");
        let mark = if is_in_code || is_fence { "" } else { "> " };
        is_in_code ^= is_fence;
        quotation.extend([mark, line, "\n"]);
    }
    quotation
}

/// Whether an element of a message's `attachments` is another message that the sender has shared.
fn is_share(attachment: &Value) -> bool {
    attachment["is_share"] == true
}

/// Whether an element of a message's `attachments` is a preview that Slack generated for a link. A message that somebody
/// has shared has a URL too, but counts as content.
fn is_link_preview(attachment: &Value) -> bool {
    let has_url = !first_text(attachment, &["/from_url", "/original_url"]).is_empty();
    has_url && !is_share(attachment)
}

/// The file of a message in the format that Slack used before 2018, which allowed only one file per message.
pub(super) fn legacy_file(post: &Value) -> Option<&Value> {
    post.get("file").filter(|file| text_of(&post["subtype"]) == "file_share" && file.is_object())
}

/// Converts the main text of a Slack message, and appends it to `message`.
fn append_body(message: &mut Message<'_>, post: &Value) {
    let text = text_of(&post["text"]);

    // Before 2018, Slack generated the text of a file upload. Only the uploader's comment at its end is imported.
    if legacy_file(post).is_some()
        && let Some((_, rest)) = text.split_once("> uploaded a file: ")
    {
        let (_, comment) = rest.split_once("> and commented: ").unwrap_or_default();
        message.markup(&comment.into());
        return;
    }

    // Slack stores what a person types twice: in `text`, and in blocks of the type `rich_text`. `text` is preferred,
    // because it is closer to what was typed.
    let is_typed = items(&post["blocks"]).iter().all(|block| block["type"] == "rich_text");
    if is_typed && !text.is_empty() {
        message.markup(&post["text"]);
    } else {
        message.content(post);
    }
}
