//! Reads the files that are attached to imported messages.
//!
//! Each file is read twice, so that the files need not stay in memory. The first pass computes the SHA-256 that the
//! message stores. The second pass copies the bytes into the data directory.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::PathBuf;

use chat_state::file::{Attachment, Blob};
use node_storage::no_follow;
use pictures::{Picture, has_picture_signature};
use sha2::{Digest as _, Sha256};
use wire::v2::file::{PICTURE_BYTES_MAX, PICTURE_PIXELS_MAX};

use super::archive::Archive;
use crate::backup::files::FileSource;

/// Where the bytes of an attached file come from.
#[derive(Clone)]
pub(super) enum Source {
    /// Name of a file of the archive.
    Entry(String),
    /// Path of a file that was downloaded from Slack.
    Download(PathBuf),
    /// The preview of a picture. It is not stored, because making it again gives the same bytes.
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

/// A file that is not empty, as an attachment without a name, with the SHA-256 of each of its blobs.
#[derive(Clone)]
struct Measured {
    file: Attachment,
    hashes: Vec<[u8; 32]>,
}

pub(super) struct Attachments {
    archive: Archive,
    /// The source of each attached file and preview, by the SHA-256 of its bytes.
    sources: BTreeMap<[u8; 32], Source>,
    /// What the first pass has found in each source, by its name. Any number of messages may refer to one large file.
    measured: BTreeMap<String, Option<Measured>>,
    /// Names of the files of the archive that have been read.
    pub(super) used: BTreeSet<String>,
}

impl Attachments {
    pub(super) fn new(archive: Archive) -> Attachments {
        Attachments { archive, sources: BTreeMap::new(), measured: BTreeMap::new(), used: BTreeSet::new() }
    }

    /// Reads a file and describes it as an attachment. Appends the file's SHA-256 to `hashes`, followed by the SHA-256
    /// of the preview if the file is a picture. Returns `None` for an empty file, which cannot be attached.
    pub(super) fn add(
        &mut self,
        source: Source,
        name: &str,
        media_type: &str,
        hashes: &mut Vec<[u8; 32]>,
    ) -> io::Result<Option<Attachment>> {
        if let Source::Entry(name) = &source {
            self.used.insert(name.clone());
        }
        let source_name = source.name();
        if !self.measured.contains_key(&source_name) {
            let measured = self.measure(source)?;
            self.measured.insert(source_name.clone(), measured);
        }
        let Some(Measured { mut file, hashes: of_file }) = self.measured[&source_name].clone() else { return Ok(None) };
        name.clone_into(&mut file.name);
        if file.preview.is_none() {
            media_type.clone_into(&mut file.media_type);
        }
        hashes.extend(of_file);
        Ok(Some(file))
    }

    fn measure(&mut self, source: Source) -> io::Result<Option<Measured>> {
        let (sha256, size @ 1..) = hash(BufReader::new(self.open(&source)?))? else { return Ok(None) };
        let mut file = Attachment {
            name: String::new(),
            media_type: String::new(),
            content: Blob { file: 0, size },
            preview: None,
            width: 0,
            height: 0,
            description: String::new(),
            playback: None,
        };
        let mut hashes = vec![sha256];
        if size <= PICTURE_BYTES_MAX
            && let Some(preview) = self.preview(&source)
        {
            let (sha256, size) = hash(&preview.jpeg[..])?;
            file.preview = Some(Blob { file: 0, size });
            file.media_type = preview.media_type.to_owned();
            file.width = preview.width.into();
            file.height = preview.height.into();
            hashes.push(sha256);
            self.sources.insert(sha256, Source::Preview(source.clone().into()));
        }
        self.sources.insert(sha256, source);
        Ok(Some(Measured { file, hashes }))
    }

    fn open(&mut self, source: &Source) -> io::Result<Box<dyn Read + '_>> {
        Ok(match source {
            Source::Entry(name) => self.archive.read(name)?,
            Source::Download(path) => Box::new(no_follow::open(path)?),
            Source::Preview(of) => Box::new(Cursor::new(self.preview(of).ok_or(io::ErrorKind::InvalidData)?.jpeg)),
        })
    }

    /// Makes a profile picture exactly as the clients do. Returns `None` if the file is unreadable or not a picture, or
    /// exceeds the decoder limits.
    pub(super) fn avatar(&mut self, source: &Source) -> Option<Vec<u8>> {
        if let Source::Entry(name) = source {
            self.used.insert(name.clone());
        }
        self.picture(source)?.avatar()
    }

    /// Makes a preview exactly as the clients do. Returns `None` if the file is not a picture, or exceeds the decoder limits.
    fn preview(&mut self, source: &Source) -> Option<Preview> {
        let picture = self.picture(source)?;
        let (jpeg, (width, height)) = picture.preview()?;
        Some(Preview { jpeg, media_type: picture.media_type(), width, height })
    }

    fn picture(&mut self, source: &Source) -> Option<Picture> {
        let mut input = BufReader::new(self.open(source).ok()?);
        if !has_picture_signature(input.fill_buf().ok()?) {
            return None;
        }
        let mut bytes = Vec::new();
        input.take(PICTURE_BYTES_MAX).read_to_end(&mut bytes).ok()?;
        Picture::parse(&bytes, PICTURE_PIXELS_MAX)
    }
}

impl FileSource for Attachments {
    fn read(&mut self, sha256: &[u8; 32]) -> Option<(String, io::Result<Box<dyn Read + '_>>)> {
        let source = self.sources.get(sha256)?.clone();
        Some((source.name(), self.open(&source)))
    }
}

/// Pairs each of the `files` of an item with its part of the item's `hashes`: that of its content, and of its preview.
pub(super) fn with_hashes<'a>(
    files: impl IntoIterator<Item = &'a Attachment>,
    mut hashes: &'a [[u8; 32]],
) -> impl Iterator<Item = (&'a Attachment, &'a [[u8; 32]])> {
    files.into_iter().map_while(move |file| Some((file, hashes.split_off(..file.blobs().count())?)))
}

/// Reads `input` to its end, and returns the SHA-256 and the number of the bytes.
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

/// The preview of a picture, with the media type of the original and its size in pixels after rotation.
struct Preview {
    jpeg: Vec<u8>,
    media_type: &'static str,
    width: u32,
    height: u32,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Imports a valid GIF of 35 bytes whose square canvas has `side` pixels on each side.
    fn import_gif(side: u16) -> (Attachments, Attachment, Vec<[u8; 32]>, tempfile::TempDir) {
        let side = side.to_le_bytes();
        let one_pixel = b"\x80\0\0\0\0\0\xff\xff\xff,\0\0\0\0\x01\0\x01\0\0\x02\x02D\x01\0;";
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("a.gif"), [&b"GIF89a"[..], &side, &side, one_pixel].concat()).unwrap();

        let mut attachments = Attachments::new(Archive::open(directory.path(), &["a.gif"]).unwrap());
        let mut hashes = Vec::new();
        let file = attachments.add(Source::Entry("a.gif".into()), "a.gif", "", &mut hashes).unwrap().unwrap();
        (attachments, file, hashes, directory)
    }

    #[test]
    fn preview_has_the_same_bytes_in_the_second_pass() {
        let (mut attachments, file, hashes, _directory) = import_gif(3);
        assert_eq!((&*file.media_type, file.width, file.height), ("image/gif", 3, 3));
        let (_, jpeg) = attachments.read(&hashes[1]).unwrap();
        assert_eq!(hash(BufReader::new(jpeg.unwrap())).unwrap(), (hashes[1], file.preview.unwrap().size));
    }

    #[test]
    fn decompression_bomb_is_attached_without_a_preview() {
        // These 64 million pixels would decode to 256 MB, which the default limit of the `image` crate allows.
        let (_, file, hashes, _directory) = import_gif(8000);
        assert!(file.preview.is_none());
        assert_eq!((file.content.size, file.width, hashes.len()), (35, 0, 1));
    }
}
