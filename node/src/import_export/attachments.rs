//! The bytes of the files that imported messages have. They are read twice, and never kept in memory: first for their
//! hashes, which the messages hold, and then into the node.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::PathBuf;

use chat_state::file::{Attachment, Blob};
use image::codecs::jpeg::JpegEncoder;
use image::{DynamicImage, ImageDecoder as _, ImageReader, Rgba, RgbaImage, imageops};
use sha2::{Digest as _, Sha256};
use wire::limits::FILE_PREVIEW_BYTES_MAX;

use super::archive::Archive;
use crate::backup::files::FileSource;

/// Largest picture that gets a preview. Clients show no larger one.
const PICTURE_BYTES_MAX: u64 = 64 << 20;

/// Pixels on the longer side of a preview, as clients make them.
const PREVIEW_SIDE: u32 = 640;

#[derive(Clone)]
pub(super) enum Source {
    /// Name of a file of the archive.
    Entry(String),
    Download(PathBuf),
    /// A small JPEG of a picture. Encoding it again gives the same bytes.
    Preview(Box<Source>),
}

impl Source {
    fn name(&self) -> String {
        match self {
            Source::Entry(name) => name.clone(),
            Source::Download(path) => path.display().to_string(),
            Source::Preview(of) => of.name(),
        }
    }
}

pub(super) struct Attachments {
    archive: Archive,
    /// By SHA-256.
    sources: BTreeMap<[u8; 32], Source>,
    /// Names of the files of the archive that have been read.
    pub(super) used: BTreeSet<String>,
}

impl Attachments {
    pub(super) fn new(archive: Archive) -> Attachments {
        Attachments { archive, sources: BTreeMap::new(), used: BTreeSet::new() }
    }

    /// Reads a file, and appends the SHA-256 of its blobs to `hashes`. `None` if it is empty, which no attachment may be.
    pub(super) fn add(
        &mut self,
        source: Source,
        (name, media_type): (&str, &str),
        hashes: &mut Vec<[u8; 32]>,
    ) -> io::Result<Option<Attachment>> {
        if let Source::Entry(name) = &source {
            self.used.insert(name.clone());
        }
        let (sha256, size @ 1..) = hash(BufReader::new(self.open(&source)?))? else { return Ok(None) };
        let name = name.to_owned();
        let media_type = media_type.to_owned();
        let content = Blob { file: 0, size };
        let mut file = Attachment { name, media_type, content, preview: None, width: 0, height: 0 };
        hashes.push(sha256);
        if let Some(preview) = (size <= PICTURE_BYTES_MAX).then(|| self.preview(&source)).flatten() {
            let (sha256, size) = hash(&preview.jpeg[..])?;
            file.preview = Some(Blob { file: 0, size });
            file.media_type = preview.media_type.to_owned();
            file.width = preview.width.into();
            file.height = preview.height.into();
            hashes.push(sha256);
            self.sources.insert(sha256, Source::Preview(source.clone().into()));
        }
        self.sources.insert(sha256, source);
        Ok(Some(file))
    }

    fn open(&mut self, source: &Source) -> io::Result<Box<dyn Read + '_>> {
        Ok(match source {
            Source::Entry(name) => self.archive.read(name)?,
            Source::Download(path) => Box::new(File::open(path)?),
            Source::Preview(of) => Box::new(Cursor::new(self.preview(of).ok_or(io::ErrorKind::InvalidData)?.jpeg)),
        })
    }

    fn preview(&mut self, source: &Source) -> Option<Preview> {
        let mut input = BufReader::new(self.open(source).ok()?);
        let mut bytes = Vec::new();
        image::guess_format(input.fill_buf().ok()?).ok()?;
        input.take(PICTURE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
        // A bug in a decoder costs only the preview.
        std::panic::catch_unwind(|| Preview::of(&bytes)).ok()?
    }
}

impl FileSource for Attachments {
    fn read(&mut self, sha256: &[u8; 32]) -> Option<(String, io::Result<Box<dyn Read + '_>>)> {
        let source = self.sources.get(sha256)?.clone();
        Some((source.name(), self.open(&source)))
    }
}

/// SHA-256 and length of all that is left to read.
pub(super) fn hash(mut input: impl BufRead) -> io::Result<([u8; 32], u64)> {
    let mut hasher = Sha256::new();
    let mut size = 0;
    while let bytes @ [_, ..] = input.fill_buf()? {
        hasher.update(bytes);
        let length = bytes.len();
        input.consume(length);
        size += length as u64;
    }
    Ok((hasher.finalize().into(), size))
}

/// A small JPEG, with the type and the upright size of the whole picture.
struct Preview {
    jpeg: Vec<u8>,
    media_type: &'static str,
    width: u32,
    height: u32,
}

impl Preview {
    fn of(bytes: &[u8]) -> Option<Preview> {
        let reader = ImageReader::new(Cursor::new(bytes)).with_guessed_format().ok()?;
        let media_type = reader.format()?.to_mime_type();
        let mut decoder = reader.into_decoder().ok()?;
        image::Limits::default().reserve(decoder.total_bytes()).ok()?;
        let orientation = decoder.orientation().ok()?;
        let mut picture = DynamicImage::from_decoder(decoder).ok()?;
        picture.apply_orientation(orientation);
        let width = picture.width();
        let height = picture.height();
        let small = picture.thumbnail(width.min(PREVIEW_SIDE), height.min(PREVIEW_SIDE)).into_rgba8();
        let mut opaque = RgbaImage::from_pixel(small.width(), small.height(), Rgba([255; 4]));
        imageops::overlay(&mut opaque, &small, 0, 0);
        [80, 50, 10].into_iter().find_map(|quality| {
            let mut jpeg = Vec::new();
            JpegEncoder::new_with_quality(&mut jpeg, quality).encode_image(&opaque).ok()?;
            (jpeg.len() as u64 <= FILE_PREVIEW_BYTES_MAX).then_some(Preview { jpeg, media_type, width, height })
        })
    }
}
