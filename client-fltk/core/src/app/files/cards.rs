//! What a message shows of its attachments.

use wire::limits::{FILE_PREVIEW_BYTES_MAX, WAVEFORM_LEVELS_MAX};
use wire::v2::file::{PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX};

use super::downloads::{Download, Downloads, State, id_of};
use crate::app::base::{Action, Compose, FileAction, MenuItem, Use};
use crate::app::strings;
use crate::files::{icon_of, media_type};
use crate::icon::Icon;
use crate::model::{Attachment, Blob, Model, WriteState};

/// Largest and smallest box of a picture in the timeline, in pixels.
const BOX_MAX: (u64, u64) = (320, 240);
const BOX_MIN: (u64, u64) = (160, 64);

/// Height of a line of pictures in a grid, in pixels.
const GRID_LINE: u32 = 108;

/// Size that is assumed for a video whose sender has not stated one.
const VIDEO_SIZE_DEFAULT: (u64, u64) = (640, 360);

/// Largest width or height that a sender may state for a video, in pixels. Larger ones could overflow [`box_of`].
const VIDEO_SIDE_MAX: u64 = 1 << 16;

/// Characters of the stem of a name in a menu, and of its extension.
const MENU_NAME_CHARS_MAX: usize = 24;

/// One attachment in the timeline or in the viewer.
#[derive(Debug, Clone, PartialEq)]
pub struct Card {
    /// Name of the file.
    pub name: String,
    /// Symbol for its type.
    pub icon: Icon,
    /// What it shows, in the words of its sender; often empty.
    pub description: String,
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
    /// The player, if the file is audio or video.
    pub media: Option<Media>,
    press: Action,
    is_opening: bool,
}

/// An audio or video file in a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Media {
    /// Id of the file; 0 while it is in the outbox.
    pub id: u64,
    /// Length in milliseconds, as the sender claims it.
    pub duration_ms: Option<u64>,
    /// How it is drawn before it plays.
    pub shape: Shape,
}

/// How a [`Media`] file is drawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Shape {
    /// A box with a poster.
    Video {
        /// Number under which the program caches the poster, if there is one.
        poster: Option<u64>,
        /// Width and height of the box, in pixels.
        size: (u32, u32),
    },
    /// A waveform.
    Audio {
        /// Loudness from start to end, each from 0 to [`Shape::LEVEL_MAX`]. There is at least one level.
        levels: Vec<u8>,
        /// True for a voice message, whose file name is not shown.
        is_voice: bool,
    },
}

impl Shape {
    /// The level of the loudest part of a waveform.
    pub const LEVEL_MAX: u8 = 15;

    /// Parses a waveform, which has one hexadecimal digit for each level. An empty one gives a flat line.
    #[must_use]
    pub fn levels(waveform: &str) -> Vec<u8> {
        let digits = waveform.chars().filter_map(|digit| digit.to_digit(16));
        let levels = Vec::from_iter(digits.take(WAVEFORM_LEVELS_MAX).map(|level| level as u8));
        if levels.is_empty() { vec![0; WAVEFORM_LEVELS_MAX] } else { levels }
    }

    /// Resamples a waveform to `count` bars. Each has the loudest of the `levels` that it covers.
    pub fn bars(levels: &[u8], count: usize) -> impl Iterator<Item = u8> {
        (0..count).map(move |bar| {
            let start = bar * levels.len() / count;
            let end = ((bar + 1) * levels.len() / count).max(start + 1);
            levels.iter().take(end).skip(start).copied().max().unwrap_or(0)
        })
    }
}

impl Media {
    fn of(attachment: &Attachment) -> Option<Self> {
        let playback = attachment.playback.clone().unwrap_or_default();
        let voice_ms = strings::voice_duration_ms(&attachment.name);
        let shape = if openable_type(attachment)?.starts_with("audio/") {
            Shape::Audio { levels: Shape::levels(&playback.waveform), is_voice: voice_ms.is_some() }
        } else if is_video(attachment) {
            let is_credible = [playback.width, playback.height].iter().all(|side| (1..=VIDEO_SIDE_MAX).contains(side));
            let (width, height) = if is_credible { (playback.width, playback.height) } else { VIDEO_SIZE_DEFAULT };
            Shape::Video { poster: thumbnail_of(attachment).map(id_of), size: box_of(width, height) }
        } else {
            return None;
        };
        let duration_ms = Some(playback.duration_ms).filter(|&duration_ms| duration_ms > 0).or(voice_ms);
        Some(Self { id: attachment.content.file, duration_ms, shape })
    }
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

    /// Number under which the program caches the preview of its picture or the poster of its video.
    pub fn thumbnail(&self) -> Option<u64> {
        match &self.media {
            Some(Media { shape: Shape::Video { poster, .. }, .. }) => *poster,
            Some(_) | None => self.picture.map(|picture| picture.preview),
        }
    }

    /// Whether its button plays it. While the file is transferred, the button cancels that instead.
    pub fn is_playable(&self) -> bool {
        self.media.is_some() && matches!(self.press, Action::File(FileAction::Open(_))) && self.button.is_some()
    }

    /// Whether its running download is the one that opens it. In a browser, that lasts as long as the file plays.
    pub fn is_opening(&self) -> bool {
        self.is_opening
    }

    /// Symbol for what its button does.
    pub fn button_icon(&self) -> Icon {
        match self.press {
            Action::File(FileAction::Save(_)) => Icon::Download,
            Action::File(FileAction::Open(_)) if self.media.is_some() => Icon::Play,
            Action::File(FileAction::Open(_) | FileAction::ShowFolder(_)) => Icon::Open,
            _ => Icon::Close,
        }
    }

    /// What its button does, for a menu, in which the file has this name.
    fn menu_label(&self, name: &str) -> String {
        match self.press {
            Action::File(FileAction::Save(_)) => strings::save_file(&name),
            Action::File(FileAction::Open(_)) if self.media.is_some() => strings::play_file(&name),
            Action::File(FileAction::Open(_)) => strings::open_file(&name),
            Action::File(FileAction::ShowFolder(_)) => strings::show_file(&name),
            _ => strings::cancel_file(&name),
        }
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
        let media = Media::of(attachment);
        let file = Box::new(attachment.clone());
        let (button, press) = match (&media, openable_type(attachment)) {
            (Some(_), _) if may_play => (strings::PLAY.tr(), FileAction::Open(file)),
            (None, Some(_)) => (strings::OPEN_FILE.tr(), FileAction::Open(file)),
            (Some(_), _) | (None, None) => (strings::SAVE.tr(), FileAction::Save(file)),
        };
        let size = strings::size(attachment.content.size);
        let duration = media.as_ref().and_then(|media| media.duration_ms).map(strings::duration).unwrap_or_default();
        let is_voice = matches!(media, Some(Media { shape: Shape::Audio { is_voice: true, .. }, .. }));
        Self {
            name: if is_voice { strings::VOICE_MESSAGE.tr() } else { &attachment.name }.to_owned(),
            icon: if is_voice { Icon::Microphone } else { icon_of(&attachment.name) },
            description: shown_description(&attachment.description),
            detail: if is_voice { duration } else { strings::dotted([&*duration, &size]) },
            has_status: false,
            percent: None,
            button: Some(button),
            picture,
            media: media.filter(|_| may_play),
            press: Action::File(press),
            is_opening: false,
        }
    }

    fn with_status(self, detail: String, button: &'static str, press: Action) -> Self {
        Self { detail, has_status: true, button: Some(button), press, ..self }
    }

    fn with_progress(self, done: u64, total: u64, cancel: Action) -> Self {
        let percent = Some((done.saturating_mul(100) / total.max(1)).min(100) as u8);
        Self {
            percent,
            ..self.with_status(
                strings::part_of(&strings::size(done), &strings::size(total)),
                strings::CANCEL.tr(),
                cancel,
            )
        }
    }

    fn with_download(self, download: &Download, attachment: &Attachment) -> Self {
        let cancel = Action::File(FileAction::Cancel(download.job.serial));
        match &download.state {
            State::Running => {
                let is_opening = download.job.purpose == Use::Open;
                Self { is_opening, ..self.with_progress(download.bytes, download.job.size, cancel) }
            }
            State::Offline => self.with_status(strings::FILE_OFFLINE.to_string(), strings::CANCEL.tr(), cancel),
            State::Failed(why) => self.with_status(
                why.clone(),
                strings::SAVE.tr(),
                Action::File(FileAction::Save(Box::new(attachment.clone()))),
            ),
            State::Saved(path) => {
                let name = path.rsplit('/').next().unwrap_or(path);
                let show = Action::File(FileAction::ShowFolder(path.clone()));
                self.with_status(strings::saved_as(&name), strings::SHOW_FOLDER.tr(), show)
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
        if let Some(key) = outbox_key.filter(|_| count > 1 && count == cards.len()) {
            share_progress(&mut cards, key);
        }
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
            Some(_) => card.with_status(strings::FILE_REPLICATING.to_string(), strings::CANCEL.tr(), cancel),
            None => card.with_status(strings::FILE_WAITING.to_string(), strings::CANCEL.tr(), cancel),
        }
    }

    fn with_downloads(self, card: Card, attachment: &Attachment) -> Card {
        let find = |purpose| self.downloads.find(purpose, attachment.content.file);
        // A list only saves audio and video, and says nothing about a file that plays in its message.
        let opens = matches!(card.press, Action::File(FileAction::Open(_)));
        if let Some(download) = find(Use::Save).or(find(Use::Open).filter(|_| opens)) {
            let can_be_opened_again = matches!(download.state, State::Saved(_)) && openable_type(attachment).is_some();
            return match can_be_opened_again {
                true => card.with_download_status(download, attachment),
                false => card.with_download(download, attachment),
            };
        }
        let preview = card.picture.and_then(|picture| self.downloads.find(Use::Preview, picture.preview));
        match preview {
            Some(preview) if preview.state != State::Running => {
                Card { detail: strings::dotted([&*card.detail, strings::NO_PREVIEW.tr()]), has_status: true, ..card }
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

/// The preview of a picture, or the poster of a video.
pub(in crate::app) fn thumbnail_of(attachment: &Attachment) -> Option<&Blob> {
    let poster = attachment.preview.as_ref().filter(|poster| poster.size <= FILE_PREVIEW_BYTES_MAX);
    preview_of(attachment).or(poster.filter(|_| is_video(attachment)))
}

fn is_video(attachment: &Attachment) -> bool {
    openable_type(attachment).is_some_and(|kind| kind.starts_with("video/"))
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

/// All of a description on one line. Servers check only its length, so it may have any characters.
fn shown_description(description: &str) -> String {
    let line = Vec::from_iter(description.split_whitespace()).join(" ");
    crate::sanitize::legible(&crate::sanitize::plain(&line)).into_owned()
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

/// The items for the files in the menu of a message.
#[derive(Default)]
pub(in crate::app) struct FileItems {
    /// Those for the first page of the menu.
    pub(in crate::app) common: Vec<MenuItem<Action>>,
    /// Those for each of several files, so that the keyboard reaches every one.
    pub(in crate::app) rare: Vec<MenuItem<Action>>,
}

/// Items for the menu of a message with these `attachments`, which has these `cards`.
pub(in crate::app) fn menu_items(cards: Vec<Card>, attachments: &[Attachment], is_stored: bool) -> FileItems {
    let mut items = Vec::new();
    for (index, card) in cards.into_iter().enumerate() {
        let name = short_name(&card.name);
        // The viewer reaches the other pictures of a grid.
        if let Some(view) = card.view().filter(|_| is_stored && index == 0) {
            items.push(MenuItem::new(Icon::Image, strings::view_file(&name), view));
        }
        if card.button.is_some() {
            items.push(MenuItem::new(card.button_icon(), card.menu_label(&name), card.press.clone()));
        }
        // The button of these files does not save them.
        let opened = match (&card.press, &card.media) {
            (Action::File(FileAction::Open(attachment)), _) => Some(&**attachment),
            (_, Some(media)) if card.is_opening => attachments.iter().find(|one| one.content.file == media.id),
            _ => None,
        };
        if let Some(attachment) = opened.filter(|_| is_stored) {
            let save = FileAction::Save(Box::new(attachment.clone()));
            items.push(MenuItem::new(Icon::Download, strings::save_file(&name), save));
        }
    }
    if attachments.len() < 2 || !is_stored {
        return FileItems { common: items, rare: Vec::new() };
    }
    let save_all = FileAction::SaveAll(attachments.to_vec());
    FileItems {
        common: vec![MenuItem::new(Icon::Download, strings::save_all(attachments.len() as u64), save_all)],
        rare: items,
    }
}

/// Leaves the progress of the queued album with the outbox key `key` to its first card, because it is that of all files.
/// Its button then cancels all of them.
fn share_progress(cards: &mut [Card], key: u64) {
    let [first, others @ ..] = cards else { return };
    if first.has_status {
        first.press = Action::Compose(Compose::DetachAll(key));
    }
    for card in others.iter_mut().filter(|card| card.has_status) {
        card.has_status = false;
        card.percent = None;
        card.detail = strings::FILE_WAITING.to_string();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn description_is_shown_whole_and_without_controls() {
        let longest = "a".repeat(wire::limits::FILE_DESCRIPTION_BYTES_MAX);
        assert_eq!(shown_description(&longest), longest);
        assert_eq!(shown_description("a\n b\0c\u{202e}d"), "a b\u{fffd}cd");
    }

    #[test]
    fn every_picture_gets_a_usable_box() {
        let sizes = [(4000, 3000), (3000, 4000), (200, 100), (1, 1), (50_000_000, 1), (1, 50_000_000)];
        let boxes = [(320, 240), (180, 240), (200, 100), (160, 160), (320, 64), (160, 240)];
        assert_eq!(sizes.map(|(width, height)| box_of(width, height)), boxes);
    }
}
