//! Finds the string literals and the calls of `text!`, `tr!` and `tr_plural!` in Rust source.
//!
//! It reads tokens and not a syntax tree, because most texts are inside macros.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

/// Functions and macros whose arguments only programmers and operators read.
const NOT_FOR_USERS: [&str; 18] = [
    "assert",
    "assert_eq",
    "debug_assert",
    "expect",
    "panic",
    "unreachable",
    "eprintln",
    "println",
    "trace",
    "debug",
    "info",
    "warn",
    "set_warning",
    "debug_struct",
    "debug_tuple",
    "include_str",
    "execute",
    "execute_batch",
];

/// The server's function whose argument completes this sentence.
const UNCONFIRMED: (&str, &str) = ("unconfirmed", "without a majority this server cannot tell whether");

/// A text that is marked for translation.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Marked {
    pub(crate) context: String,
    pub(crate) english: String,
    pub(crate) plural: Option<String>,
    /// The name of the constant or function that has it, and its doc comment.
    pub(crate) notes: Vec<String>,
}

/// What a file has outside of its tests.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Found {
    pub(crate) marked: Vec<Marked>,
    /// The other string literals that a user might see.
    pub(crate) literals: Vec<String>,
}

/// The files with this extension at or below a path, in a fixed order and without tests.
pub(crate) fn files_in(path: impl AsRef<Path>, extension: &str) -> Result<Vec<PathBuf>> {
    let path = path.as_ref();
    if path.file_stem().is_some_and(|stem| stem == "tests") {
        return Ok(Vec::new());
    }
    if path.is_file() {
        return Ok(Vec::from_iter(path.extension().filter(|found| *found == extension).map(|_| path.to_owned())));
    }
    let mut files = Vec::new();
    for entry in fs::read_dir(path).with_context(|| format!("cannot read {}", path.display()))? {
        files.extend(files_in(entry?.path(), extension)?);
    }
    files.sort();
    Ok(files)
}

pub(crate) fn file(path: &Path) -> Result<Found> {
    source(&fs::read_to_string(path)?).with_context(|| path.display().to_string())
}

fn source(text: &str) -> Result<Found> {
    let mut found = Found::default();
    found.scan(text.parse().map_err(|error| anyhow!("{error}"))?, &[]);
    Ok(found)
}

impl Found {
    /// Scans the tokens of one group. `outer_notes` are those of the item around it.
    fn scan(&mut self, tokens: TokenStream, outer_notes: &[String]) {
        let tokens = Vec::from_iter(tokens);
        let mut notes = outer_notes.to_vec();
        let mut doc_lines: Vec<String> = Vec::new();
        let mut is_skipping_item = false;
        for (index, token) in tokens.iter().enumerate() {
            let before = &tokens[..index];
            match token {
                _ if is_skipping_item => is_skipping_item = !ends_item(token),
                TokenTree::Ident(word) if word == "impl" => is_skipping_item = is_debug_impl(&tokens[index..]),
                TokenTree::Ident(name) if matches!(last_word(before).as_deref(), Some("const" | "fn")) => {
                    let doc = std::mem::take(&mut doc_lines).concat();
                    notes = vec![name.to_string(), doc.trim().to_owned()];
                    notes.retain(|note| !note.is_empty());
                }
                TokenTree::Group(group) if is_attribute(group, before) => match attribute_name(group).as_str() {
                    "doc" if is_punct(before.last(), '#') => doc_lines.extend(strings_in(group)),
                    "cfg" => is_skipping_item = group.to_string().replace(' ', "") == "[cfg(test)]",
                    "error" => self.scan(group.stream(), &notes),
                    _ => {}
                },
                TokenTree::Group(group) => {
                    self.scan_group(group, before, &notes);
                    if ends_item(token) {
                        doc_lines.clear();
                    }
                }
                TokenTree::Literal(_) => self.literals.extend(string(token)),
                TokenTree::Punct(_) if ends_item(token) => doc_lines.clear(),
                TokenTree::Ident(_) | TokenTree::Punct(_) => {}
            }
        }
    }

    fn scan_group(&mut self, group: &Group, before: &[TokenTree], notes: &[String]) {
        let is_macro = is_punct(before.last(), '!');
        let callee = last_word(&before[..before.len() - usize::from(is_macro)]).unwrap_or_default();
        if group.delimiter() == Delimiter::Parenthesis && NOT_FOR_USERS.contains(&callee.as_str()) {
            return;
        }
        if callee == UNCONFIRMED.0 {
            let first_new = self.literals.len();
            self.scan(group.stream(), notes);
            self.literals[first_new..].iter_mut().for_each(|clause| *clause = format!("{} {clause}", UNCONFIRMED.1));
            return;
        }
        if !is_macro || !["text", "tr", "tr_plural"].contains(&callee.as_str()) {
            return self.scan(group.stream(), notes);
        }

        let mut strings = strings_in(group).into_iter();
        let has_context = group.stream().into_iter().next().is_some_and(|first| first.to_string() == "context");
        let context = if has_context { strings.next() } else { None };
        if let Some(english) = strings.next() {
            let plural = strings.next().filter(|_| callee == "tr_plural");
            self.marked.push(Marked { context: context.unwrap_or_default(), english, plural, notes: notes.to_vec() });
        }
        // A value may be another text.
        self.scan(group.stream().into_iter().filter(|token| string(token).is_none()).collect(), notes);
    }
}

fn string(token: &TokenTree) -> Option<String> {
    let TokenTree::Literal(literal) = token else { return None };
    let syn::Lit::Str(string) = syn::Lit::new(literal.clone()) else { return None };
    Some(string.value())
}

/// The string literals in a group, without those of inner groups.
fn strings_in(group: &Group) -> Vec<String> {
    group.stream().into_iter().filter_map(|token| string(&token)).collect()
}

fn last_word(tokens: &[TokenTree]) -> Option<String> {
    let TokenTree::Ident(word) = tokens.last()? else { return None };
    Some(word.to_string())
}

fn is_punct(token: Option<&TokenTree>, wanted: char) -> bool {
    matches!(token, Some(TokenTree::Punct(punct)) if punct.as_char() == wanted)
}

fn ends_item(token: &TokenTree) -> bool {
    is_punct(Some(token), ';') || matches!(token, TokenTree::Group(group) if group.delimiter() == Delimiter::Brace)
}

fn is_attribute(group: &Group, before: &[TokenTree]) -> bool {
    let mut backwards = before.iter().rev().skip_while(|token| is_punct(Some(token), '!'));
    group.delimiter() == Delimiter::Bracket && is_punct(backwards.next(), '#')
}

fn attribute_name(attribute: &Group) -> String {
    attribute.stream().into_iter().next().map(|name| name.to_string()).unwrap_or_default()
}

/// Whether the tokens begin with `impl … Debug for`.
fn is_debug_impl(tokens: &[TokenTree]) -> bool {
    let head = Vec::from_iter(tokens.iter().take_while(|token| !ends_item(token)).map(TokenTree::to_string));
    head.windows(2).any(|pair| pair == ["Debug", "for"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_texts_with_their_notes_and_skips_what_users_never_see() {
        let found = source(
            r#"
            //! About the module.
            /// A button.
            pub const OPEN: Text = text!(context: "verb", "Open \
                it");
            fn members(count: u64) -> String {
                let _ = x.expect("never shown");
                tr_plural!(count, "One", "{count} in {room}", room = name("Plain"))
            }
            enum Error { #[error("an error")] #[serde(rename = "key")] One }
            impl fmt::Debug for Error { fn fmt() { write!(f, "Hidden") } }
            #[cfg(test)]
            mod tests { const T: Text = text!("Test"); }
            "#,
        );
        let strings = |texts: &[&str]| Vec::from_iter(texts.iter().map(|text| text.to_string()));
        let open = Marked {
            context: "verb".into(),
            english: "Open it".into(),
            plural: None,
            notes: strings(&["OPEN", "A button."]),
        };
        let members = Marked {
            english: "One".into(),
            plural: Some("{count} in {room}".into()),
            notes: strings(&["members"]),
            ..Marked::default()
        };
        assert_eq!(found.unwrap(), Found { marked: vec![open, members], literals: strings(&["Plain", "an error"]) });
    }
}
