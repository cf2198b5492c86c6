//! Translates texts with gettext catalogues, and writes numbers as a region does (docs/adr/0081-translations.md).
//!
//! The English text is the key, and stays in the source. A program calls [`install`] once at its start. One that does not,
//! such as `chat`, speaks English. A missing or damaged translation gives English too.
//!
//! ```
//! use i18n::{Text, text, tr, tr_plural};
//!
//! const CANCEL: Text = text!("Cancel");
//! assert_eq!(CANCEL.tr(), "Cancel");
//!
//! let name = "Ann";
//! assert_eq!(tr!("{name} was banned.", name), "Ann was banned.");
//! assert_eq!(tr_plural!(3, "{count} member", "{count} members"), "3 members");
//! ```
//!
//! `cargo xtask po` finds these three macros in the source, and writes their texts to `client-fltk/po`.
//!
//! Reading order:
//!
//! * `text`: the macros.
//! * `locale`: the installed catalogue and region, and the lookups in them.
//! * `catalogue`: the translations of one language. [`po`] reads its file, and `plural` evaluates its plural rule.
//! * [`template`] fills in placeholders.
//! * `language`: the choice of a language.
//! * `region`: the clock, the order of a date, and numbers.
//! * [`pseudo`]: generated languages for tests.
#![forbid(unsafe_code)]

mod catalogue;
mod language;
mod locale;
mod plural;
pub mod po;
pub mod pseudo;
mod region;
pub mod template;
mod text;

pub use catalogue::{Catalogue, CatalogueError, ERROR_CONTEXT, Translation};
pub use language::{ENGLISH_TAG, Language, best_match};
pub use locale::{
    Locale, catalogue, install, is_rtl, number, original, region, scoped, translate, translate_error, translate_plural,
};
pub use region::Region;
pub use text::{Key, Text};
