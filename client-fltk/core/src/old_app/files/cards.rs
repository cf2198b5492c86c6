//! What a message shows of its attachments.

use std::collections::BTreeSet;

use wire::v2::file::Size;

use super::downloads::{self, Download, State, Use};
use super::{Input, attachments, id_of, preview_of};
use crate::files::media_type;
use crate::model::{Attachment, WriteState};
use crate::old_app::chat::RowId;
use crate::old_app::{App, Msg, strings};

/// Largest and smallest box of a picture in the timeline, in pixels.
const BOX_MAX: (u64, u64) = (320, 240);
const BOX_MIN: (u64, u64) = (160, 64);

/// Height of a line of pictures in a grid, in pixels.
const GRID_LINE: u32 = 108;

/// Characters of the stem of a name in a menu, and of its extension.
const MENU_NAME_CHARS_MAX: usize = 24;

/// One attachment in the timeline or in the viewer.
#[derive(Debug, Clone, PartialEq)]
pub struct Card {
    /// Name of the file.
    pub name: String,
    /// Its size, or how far its transfer is, or why that has failed.
    pub detail: String,
    /// Whether the detail says more than the size. Only then does a picture show it.
    pub has_status: bool,
    /// Progress of a transfer, from 0 to 100.
    pub percent: Option<u8>,
    /// Label of its button, if it has one. [`Card::press`] gives the input.
    pub button: Option<&'static str>,
    /// The picture, which [`Input::View`] opens.
    pub picture: Option<Picture>,
    /// Id of the file, if it is audio or video.
    pub media: Option<u64>,
    press: Input,
}

/// A picture, whose box is known before its bytes are, so that nothing moves when they arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Picture {
    /// Number under which the program caches the preview.
    pub preview: u64,
    /// The same for the picture itself.
    pub content: u64,
    /// Width and height of its box, in pixels.
    pub size: (u32, u32),
    /// Number of pictures on its line of a grid; 1 for one that stands alone.
    pub per_line: u32,
}

impl Card {
    /// Input for its button.
    pub fn press(self) -> Msg {
        self.press.into()
    }

    /// Input that opens its picture, if it has one.
    pub fn view(&self) -> Option<Msg> {
        self.picture.map(|picture| Input::View(picture.content).into())
    }

    /// Whether the detail ends with the name under which the file was saved.
    pub fn is_saved(&self) -> bool {
        matches!(self.press, Input::ShowFolder(_))
    }

    fn with_status(self, detail: String, button: &'static str, press: Input) -> Card {
        Card { detail, has_status: true, button: Some(button), press, ..self }
    }

    fn with_progress(self, done: u64, total: u64, press: Input) -> Card {
        let percent = Some((done.saturating_mul(100) / total.max(1)).min(100) as u8);
        Card { percent, ..self.with_status(strings::part_of(&Size(done), &Size(total)), strings::CANCEL, press) }
    }

    fn with_download(self, Download { job, bytes, state, .. }: &Download) -> Card {
        let (cancel, again) = (Input::Cancel(job.serial), self.press.clone());
        match state {
            State::Running => self.with_progress(*bytes, job.size, cancel),
            State::Offline => self.with_status(strings::FILE_OFFLINE.to_owned(), strings::CANCEL, cancel),
            State::Failed(why) => self.with_status(why.clone(), strings::SAVE, again),
            State::Saved(path) => {
                let (name, show) = (path.rsplit('/').next().unwrap_or(path), Input::ShowFolder(path.clone()));
                self.with_status(strings::saved_as(&name), strings::SHOW_FOLDER, show)
            }
        }
    }
}

/// Scales a picture down into [`BOX_MAX`]. Views crop it if the box is then too narrow or too low.
fn box_of(width: u64, height: u64) -> (u32, u32) {
    let w = width.min(BOX_MAX.0).min(width * BOX_MAX.1 / height).max(BOX_MIN.0);
    (w as u32, (height * w / width).clamp(BOX_MIN.1, BOX_MAX.1) as u32)
}

/// The card of an attachment, which is in a row of the timeline or else on the panel.
pub(in crate::old_app) fn card(app: &App, row_id: Option<RowId>, attachment: &Attachment) -> Card {
    let picture = preview_of(attachment).map(|preview| Picture {
        preview: id_of(preview),
        content: id_of(&attachment.content),
        size: box_of(attachment.width, attachment.height),
        per_line: 1,
    });
    // The type decides what a browser does with the file, and the name what a desktop does.
    let kind = media_type(&attachment.name).filter(|&kind| kind == attachment.media_type && picture.is_none());
    let is_media = kind.is_some_and(|kind| kind != "application/pdf");
    let (button, press) = match kind {
        Some(_) if is_media && row_id.is_some() => (strings::PLAY, Input::Open(attachment.clone())),
        Some(_) if !is_media => (strings::OPEN_FILE, Input::Open(attachment.clone())),
        Some(_) | None => (strings::SAVE, Input::Save(attachment.clone())),
    };
    let duration = strings::voice_duration(&attachment.name).filter(|_| is_media);
    let card = Card {
        name: if duration.is_some() { strings::VOICE_MESSAGE } else { &attachment.name }.to_owned(),
        detail: duration.unwrap_or_else(|| Size(attachment.content.size).to_string()),
        has_status: false,
        percent: None,
        button: Some(button),
        picture,
        media: is_media.then_some(attachment.content.file),
        press,
    };
    if let Some(RowId::Outgoing(key)) = row_id {
        let is_queued = app.model.outbox.get(&key).is_some_and(|outgoing| outgoing.state == WriteState::Queued);
        let cancel = Input::Detach { key, content: attachment.content.key };
        return match app.model.upload.filter(|upload| upload.key == key) {
            _ if !is_queued => Card { button: None, ..card },
            Some(upload) if upload.sent < upload.total => card.with_progress(upload.sent, upload.total, cancel),
            Some(_) => card.with_status(strings::FILE_REPLICATING.to_owned(), strings::CANCEL, cancel),
            None => card.with_status(strings::FILE_WAITING.to_owned(), strings::CANCEL, cancel),
        };
    }
    let preview = picture.and_then(|picture| downloads::find(app, Use::Preview, picture.preview));
    let find = |purpose| downloads::find(app, purpose, attachment.content.file);
    match (find(Use::Save).or(find(Use::Open)), preview) {
        (Some(saved @ Download { state: State::Saved(_), .. }), _) if kind.is_some() => {
            Card { button: card.button, press: card.press.clone(), ..card.with_download(saved) }
        }
        (Some(download), _) => Card { press: Input::Save(attachment.clone()), ..card }.with_download(download),
        (None, Some(preview)) if preview.state != State::Running => {
            Card { detail: strings::dotted([&*card.detail, strings::NO_PREVIEW]), has_status: true, ..card }
        }
        (None, _) => card,
    }
}

/// The attachments of a row. Pictures come first, and several form a grid: lines of three, after one or two lines of two.
pub fn cards(app: &App, row_id: RowId) -> Vec<Card> {
    let mut cards =
        Vec::from_iter(attachments(app, row_id).iter().map(|attachment| card(app, Some(row_id), attachment)));
    cards.sort_by_key(|card| card.picture.is_none());
    let count = cards.iter().filter(|card| card.picture.is_some()).count();
    for (at, picture) in cards.iter_mut().filter_map(|card| card.picture.as_mut()).enumerate().filter(|_| count > 1) {
        picture.per_line = if at < [0, 4, 2][count % 3] { 2 } else { 3 };
        picture.size = (BOX_MAX.0 as u32 / picture.per_line, GRID_LINE);
    }
    cards
}

/// Input that shows the next picture in the viewer, or else the previous one; `None` if there is none.
pub fn neighbour(app: &App, is_next: bool) -> Option<Msg> {
    let (viewed, (row_id, _)) = (app.files.viewed?, viewed_attachment(app)?);
    let mut seen = BTreeSet::new();
    let beside = gallery(app).filter(|(other, _)| other.is_some() == row_id.is_some());
    let ids = Vec::from_iter(beside.map(|(_, one)| id_of(&one.content)).filter(|&id| seen.insert(id)));
    let at = ids.iter().position(|&id| id == viewed)?.checked_add_signed(if is_next { 1 } else { -1 })?;
    Some(Input::View(*ids.get(at)?).into())
}

/// The pictures that the viewer can show: those of the open conversation that are in memory, and those on the panel.
fn gallery(app: &App) -> impl Iterator<Item = (Option<RowId>, &Attachment)> {
    let rows = app.chat.iter().filter_map(|chat| app.model.conversations.get(&chat.id)).flat_map(|found| {
        let outgoing = app.model.outgoing(found.id).map(|outgoing| RowId::Outgoing(outgoing.key));
        found.messages.keys().copied().map(RowId::Message).chain(outgoing)
    });
    let in_rows = rows.flat_map(|row_id| attachments(app, row_id).iter().map(move |one| (Some(row_id), one)));
    app.panel
        .attachments()
        .into_iter()
        .map(|one| (None, one))
        .chain(in_rows)
        .filter(|(_, one)| preview_of(one).is_some())
}

pub(super) fn viewed_attachment(app: &App) -> Option<(Option<RowId>, &Attachment)> {
    let id = app.files.viewed?;
    gallery(app).find(|(_, attachment)| id_of(&attachment.content) == id)
}

/// The picture in the viewer, if that is open. It closes by itself when its message is deleted.
pub fn viewed(app: &App) -> Option<Card> {
    let (row_id, attachment) = viewed_attachment(app)?;
    let mut card = card(app, row_id, attachment);
    let group = Vec::from_iter(
        row_id.into_iter().flat_map(|row_id| attachments(app, row_id)).filter(|one| preview_of(one).is_some()),
    );
    if let Some(at) = group.iter().position(|&one| one == attachment).filter(|_| group.len() > 1) {
        card.detail = strings::dotted([&*strings::part_of(&(at + 1), &group.len()), &card.detail]);
    }
    Some(match downloads::find(app, Use::View, id_of(&attachment.content)).filter(|_| !card.has_status) {
        Some(download) => Card { button: card.button, press: card.press.clone(), ..card.with_download(download) },
        None => card,
    })
}

/// A name for a menu, which would otherwise grow beyond the edge of the screen.
fn short_name(name: &str) -> String {
    let (stem, extension) = crate::files::split_extension(name);
    let cut = |part: &str| match part.char_indices().nth(MENU_NAME_CHARS_MAX) {
        Some((end, _)) => format!("{}…", part[..end].trim_end()),
        None => part.to_owned(),
    };
    cut(stem) + &cut(extension)
}

/// Items for the menu of a row, so that the keyboard reaches every attachment.
pub(in crate::old_app) fn actions(app: &App, row_id: RowId) -> Vec<(String, Msg)> {
    let mut items = Vec::new();
    let cards = cards(app, row_id);
    // The viewer reaches the other pictures of a grid.
    let is_listed = |&(at, card): &(usize, &Card)| at == 0 || card.picture.is_none() || card.has_status;
    for (_, card) in cards.iter().enumerate().filter(is_listed) {
        let name = short_name(&card.name);
        items.extend(row_id.number().and(card.view()).map(|view| (strings::view_file(&name), view)));
        items.extend(card.button.map(|verb| (format!("{verb} {name}"), card.clone().press())));
        if let Input::Open(attachment) = &card.press {
            items.push((format!("{} {name}", strings::SAVE), Input::Save(attachment.clone()).into()));
        }
    }
    items
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_picture_gets_a_usable_box() {
        let sizes = [(4000, 3000), (3000, 4000), (200, 100), (1, 1), (50_000_000, 1), (1, 50_000_000)];
        let boxes = [(320, 240), (180, 240), (200, 100), (160, 160), (320, 64), (160, 240)];
        assert_eq!(sizes.map(|(width, height)| box_of(width, height)), boxes);
    }
}
