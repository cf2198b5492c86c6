//! What a message shows of its attachments.

use wire::limits::FILE_PREVIEW_BYTES_MAX;
use wire::v2::file::{PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX, Size};

use super::downloads::{Download, Downloads, State, id_of};
use crate::app::base::{Action, Compose, FileAction, Use};
use crate::app::strings;
use crate::files::media_type;
use crate::model::{Attachment, Blob, Model, WriteState};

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
    /// Label of its button, if it has one. [`Card::press`] gives the action.
    pub button: Option<&'static str>,
    /// The picture, which [`Card::view`] opens.
    pub picture: Option<Picture>,
    /// Id of the file, if it is audio or video.
    pub media: Option<u64>,
    press: Action,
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
    /// What its button does.
    pub fn press(self) -> Action {
        self.press
    }

    /// The action that opens its picture, if it has one.
    pub fn view(&self) -> Option<Action> {
        self.picture.map(|picture| Action::File(FileAction::View(picture.content)))
    }

    /// Whether the detail ends with the name under which the file was saved.
    pub fn is_saved(&self) -> bool {
        matches!(self.press, Action::File(FileAction::ShowFolder(_)))
    }

    /// The card of a file that is not being transferred. Only a message `may_play` audio and video in place.
    fn at_rest(attachment: &Attachment, may_play: bool) -> Self {
        let picture = preview_of(attachment).map(|preview| Picture {
            preview: id_of(preview),
            content: id_of(&attachment.content),
            size: box_of(attachment.width, attachment.height),
            per_line: 1,
        });
        let kind = openable_type(attachment);
        let is_media = kind.is_some_and(|kind| kind != "application/pdf");
        let (button, press) = match kind {
            Some(_) if is_media && may_play => (strings::PLAY, FileAction::Open(attachment.clone())),
            Some(_) if !is_media => (strings::OPEN_FILE, FileAction::Open(attachment.clone())),
            Some(_) | None => (strings::SAVE, FileAction::Save(attachment.clone())),
        };
        let duration = strings::voice_duration(&attachment.name).filter(|_| is_media);
        Self {
            name: if duration.is_some() { strings::VOICE_MESSAGE } else { &attachment.name }.to_owned(),
            detail: duration.unwrap_or_else(|| Size(attachment.content.size).to_string()),
            has_status: false,
            percent: None,
            button: Some(button),
            picture,
            media: is_media.then_some(attachment.content.file),
            press: Action::File(press),
        }
    }

    fn with_status(self, detail: String, button: &'static str, press: Action) -> Self {
        Self { detail, has_status: true, button: Some(button), press, ..self }
    }

    fn with_progress(self, done: u64, total: u64, cancel: Action) -> Self {
        let percent = Some((done.saturating_mul(100) / total.max(1)).min(100) as u8);
        Self { percent, ..self.with_status(strings::part_of(&Size(done), &Size(total)), strings::CANCEL, cancel) }
    }

    fn with_download(self, download: &Download, attachment: &Attachment) -> Self {
        let cancel = Action::File(FileAction::Cancel(download.job.serial));
        match &download.state {
            State::Running => self.with_progress(download.bytes, download.job.size, cancel),
            State::Offline => self.with_status(strings::FILE_OFFLINE.to_owned(), strings::CANCEL, cancel),
            State::Failed(why) => {
                self.with_status(why.clone(), strings::SAVE, Action::File(FileAction::Save(attachment.clone())))
            }
            State::Saved(path) => {
                let name = path.rsplit('/').next().unwrap_or(path);
                let show = Action::File(FileAction::ShowFolder(path.clone()));
                self.with_status(strings::saved_as(&name), strings::SHOW_FOLDER, show)
            }
        }
    }

    /// Like [`Card::with_download`], but the button stays as it is.
    fn with_download_status(self, download: &Download, attachment: &Attachment) -> Self {
        Self { button: self.button, press: self.press.clone(), ..self.with_download(download, attachment) }
    }
}

/// Makes cards, with the state of their uploads and downloads.
#[derive(Debug, Clone, Copy)]
pub(in crate::app) struct Cards<'a> {
    pub(in crate::app) model: &'a Model,
    pub(in crate::app) downloads: &'a Downloads,
}

impl Cards<'_> {
    /// The cards of a message, which is still in the outbox if it has an `outbox_key`. Pictures come first, and several
    /// form a grid: lines of three, after one or two lines of two.
    pub(in crate::app) fn of_message(self, attachments: &[Attachment], outbox_key: Option<u64>) -> Vec<Card> {
        let mut cards = Vec::from_iter(attachments.iter().map(|attachment| self.in_message(attachment, outbox_key)));
        cards.sort_by_key(|card| card.picture.is_none());
        let count = cards.iter().filter(|card| card.picture.is_some()).count();
        if count > 1 {
            let in_lines_of_two = [0, 4, 2][count % 3];
            for (index, picture) in cards.iter_mut().filter_map(|card| card.picture.as_mut()).enumerate() {
                picture.per_line = if index < in_lines_of_two { 2 } else { 3 };
                picture.size = (BOX_MAX.0 as u32 / picture.per_line, GRID_LINE);
            }
        }
        cards
    }

    /// The card of a file in a list of the panel.
    pub(in crate::app) fn listed(self, attachment: &Attachment) -> Card {
        self.with_downloads(Card::at_rest(attachment, false), attachment)
    }

    /// The card of the picture in the viewer, which is one of the `group` that a message has.
    pub(in crate::app) fn viewed(self, attachment: &Attachment, group: &[Attachment], outbox_key: Option<u64>) -> Card {
        let mut card = self.in_message(attachment, outbox_key);
        let pictures = Vec::from_iter(group.iter().filter(|one| preview_of(one).is_some()));
        if let Some(index) = pictures.iter().position(|&one| one == attachment).filter(|_| pictures.len() > 1) {
            card.detail = strings::dotted([&*strings::part_of(&(index + 1), &pictures.len()), &card.detail]);
        }
        match self.downloads.find(Use::View, id_of(&attachment.content)) {
            Some(download) if !card.has_status => card.with_download_status(download, attachment),
            Some(_) | None => card,
        }
    }

    fn in_message(self, attachment: &Attachment, outbox_key: Option<u64>) -> Card {
        let card = Card::at_rest(attachment, true);
        let Some(key) = outbox_key else { return self.with_downloads(card, attachment) };
        let is_queued = self.model.outbox.get(&key).is_some_and(|outgoing| outgoing.state == WriteState::Queued);
        let cancel = Action::Compose(Compose::Detach { key, content: attachment.content.key });
        match self.model.upload.filter(|upload| upload.key == key) {
            _ if !is_queued => Card { button: None, ..card },
            Some(upload) if upload.sent < upload.total => card.with_progress(upload.sent, upload.total, cancel),
            Some(_) => card.with_status(strings::FILE_REPLICATING.to_owned(), strings::CANCEL, cancel),
            None => card.with_status(strings::FILE_WAITING.to_owned(), strings::CANCEL, cancel),
        }
    }

    fn with_downloads(self, card: Card, attachment: &Attachment) -> Card {
        let find = |purpose| self.downloads.find(purpose, attachment.content.file);
        if let Some(download) = find(Use::Save).or(find(Use::Open)) {
            let can_be_opened_again = matches!(download.state, State::Saved(_)) && openable_type(attachment).is_some();
            return match can_be_opened_again {
                true => card.with_download_status(download, attachment),
                false => card.with_download(download, attachment),
            };
        }
        let preview = card.picture.and_then(|picture| self.downloads.find(Use::Preview, picture.preview));
        match preview {
            Some(preview) if preview.state != State::Running => {
                Card { detail: strings::dotted([&*card.detail, strings::NO_PREVIEW]), has_status: true, ..card }
            }
            Some(_) | None => card,
        }
    }
}

/// The preview of an attachment that is shown as a picture. All these numbers are the sender's claim, so programs check
/// the header again before they decode.
pub(in crate::app) fn preview_of(attachment: &Attachment) -> Option<&Blob> {
    let is_picture = (1..=PICTURE_PIXELS_MAX).contains(&attachment.width.saturating_mul(attachment.height))
        && attachment.content.size <= PICTURE_BYTES_MAX;
    attachment.preview.as_ref().filter(|preview| is_picture && preview.size <= FILE_PREVIEW_BYTES_MAX)
}

/// The media type of a file that may be opened, and is not shown as a picture. The type decides what a browser does with
/// the file, and the name what a desktop does, so both have to agree.
fn openable_type(attachment: &Attachment) -> Option<&'static str> {
    media_type(&attachment.name).filter(|&kind| kind == attachment.media_type && preview_of(attachment).is_none())
}

/// Scales a picture down into [`BOX_MAX`]. Views crop it if the box is then too narrow or too low.
fn box_of(width: u64, height: u64) -> (u32, u32) {
    let w = width.min(BOX_MAX.0).min(width * BOX_MAX.1 / height).max(BOX_MIN.0);
    (w as u32, (height * w / width).clamp(BOX_MIN.1, BOX_MAX.1) as u32)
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

/// Items for the menu of a message with these cards, so that the keyboard reaches every attachment.
pub(in crate::app) fn menu_items(cards: Vec<Card>, is_stored: bool) -> Vec<(String, Action)> {
    let mut items = Vec::new();
    for (index, card) in cards.into_iter().enumerate() {
        // The viewer reaches the other pictures of a grid.
        if index > 0 && card.picture.is_some() && !card.has_status {
            continue;
        }
        let name = short_name(&card.name);
        if let Some(view) = card.view().filter(|_| is_stored) {
            items.push((strings::view_file(&name), view));
        }
        if let Some(verb) = card.button {
            items.push((format!("{verb} {name}"), card.press.clone()));
        }
        if let Action::File(FileAction::Open(attachment)) = card.press {
            items.push((format!("{} {name}", strings::SAVE), Action::File(FileAction::Save(attachment))));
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
