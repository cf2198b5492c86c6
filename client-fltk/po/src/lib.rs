//! The translations that come with Samira: the PO files in this folder (docs/translating.md).
//!
//! A program contains them only if it calls [`source`] or [`load`]. The browser client does not, and downloads one instead.
#![forbid(unsafe_code)]

use i18n::{Catalogue, Language};

/// The languages beside English, in the order of their tags.
pub const LANGUAGES: &[Language<'static>] = include!(concat!(env!("OUT_DIR"), "/languages.rs"));

/// The PO file of each of the [`LANGUAGES`], without its comments.
static SOURCES: &[&str] = include!(concat!(env!("OUT_DIR"), "/sources.rs"));

/// The PO file of the language with this tag.
#[must_use]
pub fn source(tag: &str) -> Option<&'static str> {
    Some(SOURCES[LANGUAGES.iter().position(|language| language.tag == tag)?])
}

/// Reads the catalogue of the language with this tag.
#[must_use]
pub fn load(tag: &str) -> Option<Catalogue> {
    Catalogue::parse(source(tag)?).ok()
}

/// Generates the PO file of a language for tests.
#[must_use]
pub fn pseudo(language: i18n::pseudo::Pseudo) -> String {
    language.catalogue(&i18n::po::parse(include_str!("../samira.pot")).unwrap_or_default())
}
