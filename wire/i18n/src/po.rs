//! Reads and writes gettext's PO format (GNU gettext manual, chapter 3), in UTF-8.
//!
//! Programs read this format and not the compiled one, because only it has the flag `fuzzy`, and because a user can then try
//! the very file that they have edited.

use std::fmt;

use crate::template;
use crate::text::Key;

/// One text and its translation.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Entry {
    /// `msgctxt`, or empty.
    pub context: String,
    /// `msgid`. It is empty in the header.
    pub english: String,
    /// `msgid_plural`.
    pub plural: Option<String>,
    /// `msgstr`, or each `msgstr[N]`.
    pub forms: Vec<String>,
    /// Whether it has the flag `fuzzy`, which means that no fluent speaker has reviewed it.
    pub is_fuzzy: bool,
}

/// A line that is not valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SyntaxError {
    /// Its number, from 1.
    pub line: usize,
}

impl Entry {
    /// What it is looked up by.
    #[must_use]
    pub fn key(&self) -> Key<'_> {
        Key { context: &self.context, english: &self.english }
    }

    /// The field that a string on a line of its own continues.
    fn last_field(&mut self, has_english: bool) -> &mut String {
        match (self.forms.last_mut(), &mut self.plural) {
            (Some(form), _) => form,
            (None, Some(plural)) => plural,
            (None, None) if has_english => &mut self.english,
            (None, None) => &mut self.context,
        }
    }
}

/// Writes the entry with its flags, each field on one line.
impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_fuzzy {
            writeln!(f, "#, fuzzy")?;
        }
        // With this flag, gettext's tools and the editors check the placeholders.
        if template::placeholders(self.plural.as_ref().unwrap_or(&self.english)).next().is_some() {
            writeln!(f, "#, python-brace-format")?;
        }
        if !self.context.is_empty() {
            writeln!(f, "msgctxt {}", quoted(&self.context))?;
        }
        writeln!(f, "msgid {}", quoted(&self.english))?;
        let Some(plural) = &self.plural else {
            return writeln!(f, "msgstr {}", quoted(self.forms.first().map_or("", String::as_str)));
        };
        writeln!(f, "msgid_plural {}", quoted(plural))?;
        self.forms.iter().enumerate().try_for_each(|(index, form)| writeln!(f, "msgstr[{index}] {}", quoted(form)))
    }
}

/// Reads all entries, the header included. Comments and obsolete entries are skipped.
///
/// # Errors
/// [`SyntaxError`] names the first line that is not valid.
pub fn parse(source: &str) -> Result<Vec<Entry>, SyntaxError> {
    let mut parser = Parser::default();
    // Editors on Windows may add a byte order mark.
    for (index, line) in source.trim_start_matches('\u{feff}').lines().enumerate() {
        parser.handle_line(line.trim()).ok_or(SyntaxError { line: index + 1 })?;
    }
    parser.finish_entry();
    Ok(parser.entries)
}

/// The value of a field in the header, such as `Language`.
#[must_use]
pub fn header_field<'a>(entries: &'a [Entry], name: &str) -> Option<&'a str> {
    let header = entries.first().filter(|entry| entry.english.is_empty())?.forms.first()?;
    header.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
}

/// Removes the comments for translators, which are a third of a file. The flags stay.
#[must_use]
pub fn without_comments(source: &str) -> String {
    let is_needed = |line: &&str| !line.starts_with('#') || line.starts_with("#,") || line.starts_with("#~");
    source.split_inclusive('\n').filter(is_needed).collect()
}

#[derive(Default)]
struct Parser {
    entries: Vec<Entry>,
    entry: Entry,
    /// Whether `entry` has had its `msgid`.
    has_english: bool,
}

impl Parser {
    /// Returns `None` if the line is not valid here.
    fn handle_line(&mut self, line: &str) -> Option<()> {
        if line.is_empty() {
            return Some(());
        }
        if line.starts_with('"') {
            self.entry.last_field(self.has_english).push_str(&unquoted(line)?);
            return Some(());
        }
        // Whatever else follows a translation belongs to the next entry.
        if !self.entry.forms.is_empty() && !line.starts_with("msgstr[") {
            self.finish_entry();
        }
        if let Some(comment) = line.strip_prefix('#') {
            self.handle_comment(comment);
            return Some(());
        }

        let (keyword, text) = line.split_once([' ', '\t'])?;
        let text = unquoted(text.trim_start())?;
        let entry = &mut self.entry;
        match (keyword, self.has_english, entry.plural.is_some()) {
            ("msgctxt", false, _) => entry.context = text,
            ("msgid", false, _) => {
                entry.english = text;
                self.has_english = true;
            }
            ("msgid_plural", true, false) => entry.plural = Some(text),
            ("msgstr", true, false) => entry.forms.push(text),
            (_, true, true) if keyword == format!("msgstr[{}]", entry.forms.len()) => entry.forms.push(text),
            _ => return None,
        }
        Some(())
    }

    fn handle_comment(&mut self, comment: &str) {
        if let Some(flags) = comment.strip_prefix(',') {
            self.entry.is_fuzzy |= flags.split(',').any(|flag| flag.trim() == "fuzzy");
        } else if comment.starts_with('~') {
            // The flags so far were those of an obsolete entry.
            self.entry.is_fuzzy = false;
        }
    }

    fn finish_entry(&mut self) {
        let entry = std::mem::take(&mut self.entry);
        if std::mem::take(&mut self.has_english) {
            self.entries.push(entry);
        }
    }
}

fn unquoted(literal: &str) -> Option<String> {
    let mut chars = literal.strip_circumfix('"', '"')?.chars();
    let mut text = String::with_capacity(literal.len());
    while let Some(c) = chars.next() {
        text.push(match c {
            '"' => return None,
            '\\' => match chars.next()? {
                'n' => '\n',
                't' => '\t',
                escaped @ ('"' | '\\') => escaped,
                _ => return None,
            },
            c => c,
        });
    }
    Some(text)
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAMPLE: &str = r#"# A comment
#, fuzzy
#~ msgid "Obsolete"
#~ msgstr "Veraltet"

msgctxt "verb"
msgid ""
"Say \"hi\""
msgstr "Sag\n"
  "\\hallo"
#. For translators
#, fuzzy, python-brace-format
#| msgid "Earlier"
msgid "{count} day"
msgid_plural "{count} "
"days"
msgstr[0] "{count} Tag"
msgstr[1] "{count} "
"Tage"
"#;

    fn expected() -> [Entry; 2] {
        let greeting = Entry {
            context: "verb".into(),
            english: "Say \"hi\"".into(),
            forms: vec!["Sag\n\\hallo".into()],
            ..Entry::default()
        };
        let days = Entry {
            english: "{count} day".into(),
            plural: Some("{count} days".into()),
            forms: vec!["{count} Tag".into(), "{count} Tage".into()],
            is_fuzzy: true,
            ..Entry::default()
        };
        [greeting, days]
    }

    #[test]
    fn reads_what_editors_write() {
        let from_windows = format!("\u{feff}{}", SAMPLE.replace('\n', "\r\n"));
        let written = expected().map(|entry| entry.to_string()).concat();
        for source in [SAMPLE, &from_windows, &written, &without_comments(SAMPLE)] {
            assert_eq!(parse(source).unwrap(), expected());
        }
    }

    #[test]
    fn names_the_line_of_an_error() {
        for bad in ["msgstr", "msgstr \"", "msgstr \"a\"b\"", "msgstr \"\\\"", "msgstr[0] \"a\"", "msgid \"b\"", "\""] {
            assert_eq!(parse(&format!("msgid \"a\"\n{bad}")), Err(SyntaxError { line: 2 }), "{bad}");
        }
    }

    #[test]
    fn truncated_file_never_gives_another_key() {
        for end in 0..SAMPLE.len() {
            let translated = parse(&SAMPLE[..end]).unwrap_or_default().into_iter().filter(|it| !it.forms.is_empty());
            assert!(translated.zip(expected()).all(|(found, expected)| found.key() == expected.key()), "{end}");
        }
    }
}
