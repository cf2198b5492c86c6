//! Builds `samira.pot`, the list of all texts that can be translated.

use std::collections::HashMap;
use std::path::Path;
use std::{fmt, fs};

use anyhow::{Result, ensure};
use i18n::ERROR_CONTEXT;
use i18n::po::Entry;
use i18n::template::{self, Piece};

use crate::scan::{self, Marked};

/// The code in which texts are marked with `text!`, `tr!` or `tr_plural!`.
const MARKED_SOURCES: [&str; 7] = [
    "wire/i18n/src",
    "client-fltk/core/src",
    "client-fltk/src",
    "client-fltk/web/src",
    "client-fltk/web/worker/src",
    "wire/src/v2/audit.rs",
    "node/src/push",
];

/// The code whose errors reach a user as English text, which the client then looks up. Every sentence in it is extracted, so
/// a new error needs no mark. Its values must have names.
pub(crate) const ERROR_SOURCES: [&str; 21] = [
    "node/src/service/v2",
    "node/src/service/downloads.rs",
    "node/chat/src/features",
    "wire/src/v2/meeting.rs",
    "client-fltk/core/src/command.rs",
    "client-fltk/core/src/dial",
    "client-fltk/core/src/engine",
    "client-fltk/core/src/link.rs",
    "client-fltk/core/src/model/room.rs",
    "client-fltk/core/src/secret.rs",
    "client-fltk/core/src/app/base/output.rs",
    "client-fltk/core/src/app/files/staging.rs",
    "client-fltk/native/src/net/backup.rs",
    "client-fltk/native/src/net/driver.rs",
    "client-fltk/native/src/net/files.rs",
    "client-fltk/native/src/net/socket.rs",
    "client-fltk/native/src/net/tls.rs",
    "client-fltk/native/src/profile.rs",
    "client-fltk/native/src/store/mod.rs",
    "client-fltk/web/worker/src/driver.rs",
    "client-fltk/web/worker/src/page.rs",
];

/// Its literals are the reasons why a name is invalid. A server puts a subject such as "this user name" before them.
const NAME_ERRORS: &str = "wire/src/names/mod.rs";

/// `translated.rs` beside this page describes how its texts are marked.
const TRUST_PAGE: &str = "node/src/http/trust/index.html";

const HEADER: &str = "Project-Id-Version: Samira
MIME-Version: 1.0
Content-Type: text/plain; charset=UTF-8
Content-Transfer-Encoding: 8bit
";

/// The texts in the order of the source, which keeps those of one screen together.
#[derive(Default)]
pub(crate) struct Template {
    texts: Vec<Marked>,
    /// The index in `texts` of each context and English text.
    indexes: HashMap<(String, String), usize>,
}

impl Template {
    pub(crate) fn extract() -> Result<Self> {
        let mut template = Self::default();
        for source in MARKED_SOURCES {
            for path in scan::files_in(source, "rs")? {
                scan::file(&path)?.marked.into_iter().try_for_each(|text| template.add(text))?;
            }
        }
        for marked in fs::read_to_string(TRUST_PAGE)?.split("{{tr").skip(1) {
            let marked = marked.split("}}").next().unwrap_or_default();
            let english = marked.split_once(' ').unwrap_or_default().1.to_owned();
            template.add(Marked { context: "trust page".to_owned(), english, ..Marked::default() })?;
        }
        for english in errors()? {
            template.add(Marked { context: ERROR_CONTEXT.to_owned(), english, ..Marked::default() })?;
        }
        Ok(template)
    }

    fn add(&mut self, text: Marked) -> Result<()> {
        // A key such as "R" is the same in every language.
        if text.context.is_empty() && text.english.chars().count() == 1 {
            return Ok(());
        }
        let key = (text.context.clone(), text.english.clone());
        let Some(&index) = self.indexes.get(&key) else {
            self.indexes.insert(key, self.texts.len());
            self.texts.push(text);
            return Ok(());
        };
        let known = &mut self.texts[index];
        ensure!(known.plural == text.plural, "{:?} has two different plurals", text.english);
        let new_notes = Vec::from_iter(text.notes.into_iter().filter(|note| !known.notes.contains(note)));
        known.notes.extend(new_notes);
        Ok(())
    }

    pub(crate) fn len(&self) -> usize {
        self.texts.len()
    }

    pub(crate) fn entries(&self) -> Vec<Entry> {
        self.texts.iter().map(untranslated).collect()
    }
}

impl fmt::Display for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "# The texts of Samira. `cargo xtask po` writes this file; see docs/translating.md.")?;
        write!(f, "{}", Entry { forms: vec![HEADER.to_owned()], ..Entry::default() })?;
        for text in &self.texts {
            writeln!(f)?;
            text.notes.iter().try_for_each(|note| writeln!(f, "#. {note}"))?;
            write!(f, "{}", untranslated(text))?;
        }
        Ok(())
    }
}

fn untranslated(text: &Marked) -> Entry {
    Entry {
        context: text.context.clone(),
        english: text.english.clone(),
        plural: text.plural.clone(),
        forms: vec![String::new(); if text.plural.is_some() { 2 } else { 1 }],
        is_fuzzy: false,
    }
}

/// The errors in [`ERROR_SOURCES`]. One about a name is listed once with each reason, so that every key is a whole sentence.
fn errors() -> Result<Vec<String>> {
    let mut name_errors = scan::file(Path::new(NAME_ERRORS))?.literals;
    name_errors.retain(|literal| is_sentence(literal));
    let mut errors = Vec::new();
    for source in ERROR_SOURCES {
        for path in scan::files_in(source, "rs")? {
            for literal in scan::file(&path)?.literals.into_iter().filter(|literal| is_sentence(literal)) {
                let subject = literal.strip_suffix(" {why}").or(literal.strip_suffix(" {reason}"));
                match subject.filter(|subject| subject.starts_with("this ") && !subject.contains(':')) {
                    Some(subject) => errors.extend(name_errors.iter().map(|reason| format!("{subject} {reason}"))),
                    None => errors.push(literal),
                }
            }
        }
    }
    Ok(errors)
}

/// Whether a literal is a sentence for users. One that names a field of the protocol is for the authors of clients, and one
/// with an unnamed value could not be translated.
fn is_sentence(literal: &str) -> bool {
    let fixed: String =
        template::pieces(literal).map(|piece| if let Piece::Fixed(text) = piece { text } else { "" }).collect();
    let is_word = |word: &&str| word.len() > 1 && word.starts_with(|c: char| c.is_ascii_alphabetic());
    let is_sql = ["BEGIN", "CREATE", "DELETE", "INSERT", "SELECT"].iter().any(|verb| fixed.starts_with(verb));
    fixed.split(' ').filter(is_word).count() >= 2
        && !is_sql
        && !literal.starts_with(' ')
        && !fixed.contains(['_', '{', '\n'])
}
