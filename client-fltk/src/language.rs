//! Loads the language of this device at the start, and keeps the translation file that the user is trying.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;

use client_core::app::{LanguageChoice, Languages};
use i18n::{Catalogue, CatalogueError, Locale};

use crate::region;

/// Name of the copy of the user's translation file in the profile directory.
const FILE: &str = "translation.po";

/// Most bytes that are read from a translation file. It is above the limit of [`Catalogue::parse`], so that a file which
/// was cut off here is refused as too large.
const READ_BYTES_MAX: u64 = 8 << 20;

/// Why a translation file cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FileError {
    #[error(transparent)]
    Unreadable(io::Error),
    #[error(transparent)]
    Invalid(CatalogueError),
    #[error(transparent)]
    NotSaved(io::Error),
}

/// Installs the language and the region of this process. `saved` is the stored [`LanguageChoice::name`].
///
/// It must run before any view is created, because a widget looks up its label only once.
pub(crate) fn install(profile: &Path, saved: Option<&str>) -> Languages {
    let wanted = Vec::from_iter(sys_locale::get_locales());
    let mut languages = Languages::new(catalogues::LANGUAGES, &wanted, saved);
    let catalogue = match languages.shown() {
        LanguageChoice::English => None,
        LanguageChoice::Bundled(tag) => catalogues::load(tag),
        LanguageChoice::File => read(&profile.join(FILE)).ok().and_then(|source| Catalogue::parse(&source).ok()),
    };
    // The list of languages must not claim that a missing or damaged file is in use.
    if catalogue.is_none() && languages.shown() != LanguageChoice::English {
        languages = Languages::new(catalogues::LANGUAGES, &wanted, Some(LanguageChoice::English.name()));
    }
    i18n::install(Locale { catalogue, region: region::of_system() });
    languages
}

/// Copies the translation file at `path` into the profile, if it is valid.
pub(crate) fn keep_file(profile: &Path, path: &Path) -> Result<(), FileError> {
    let source = read(path).map_err(FileError::Unreadable)?;
    Catalogue::parse(&source).map_err(FileError::Invalid)?;
    fs::write(profile.join(FILE), source).map_err(FileError::NotSaved)
}

fn read(path: &Path) -> io::Result<String> {
    // Opening a pipe or a device might never end.
    if !fs::metadata(path)?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let mut source = String::new();
    File::open(path)?.take(READ_BYTES_MAX).read_to_string(&mut source)?;
    Ok(source)
}
