//! Writes our formatting.
//!
//! It has no escape character, and its marks count only in some positions. So a style is applied on trial, and is kept
//! only if the parser of the clients then shows the same characters as without it.

use std::collections::BTreeSet;
use std::ops::Range;

use markup::format::{BlockKind, Formatted, MENTION_SIGNS, SpanKind};
use percent_encoding::{AsciiSet, CONTROLS, percent_encode_byte, utf8_percent_encode};

/// Characters at which clients would take a URL to end.
const ENDS_URL: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'\'').add(b'<').add(b'>').add(b'`').add(b'|').add(b'\\').add(b'^');

/// Characters that end a URL if they have no partner, or that clients could take as marks.
const MAY_END_URL: &AsciiSet = &ENDS_URL.add(b'(').add(b')').add(b'[').add(b']').add(b'{').add(b'}').add(b'*');

/// A formatting mark to be put into a line.
pub(super) struct Mark {
    /// The bytes that it replaces: the mark of another dialect, or none.
    pub(super) range: Range<usize>,
    pub(super) text: &'static str,
}

/// Puts `marks` into a line. They must be in ascending order, and must not overlap. Returns `None` if clients would show
/// one of them, or if they would hide another character.
pub(super) fn with_marks(line: &str, marks: &[Mark]) -> Option<String> {
    let mut styled = String::new();
    let mut unstyled = String::new();
    let mut from = 0;
    for mark in marks {
        let between = &line[from..mark.range.start];
        styled.extend([between, mark.text]);
        unstyled.push_str(between);
        from = mark.range.end;
    }
    styled.push_str(&line[from..]);
    unstyled.push_str(&line[from..]);

    (marks.is_empty() || Formatted::parse(&styled).text == Formatted::parse(&unstyled).text).then_some(styled)
}

/// Makes a text one bold line. If that would change its characters, the text is returned as it is.
pub(super) fn bold(text: &str) -> String {
    let text = text.trim();
    let styled = format!("**{}**", text.replace('\n', " "));
    let is_faithful = Formatted::parse(&styled).text == Formatted::parse(text).text.replace('\n', " ");
    if is_faithful { styled } else { text.to_owned() }
}

/// Percent-encodes as much of a URL as is needed for clients to find all of it.
pub(super) fn encoded_url(url: &str) -> String {
    let is_found_whole = |url: &str| {
        let first = Formatted::parse(url).parts(0..url.len()).next();
        first.is_some_and(|(range, style, _)| style.kind == SpanKind::Link && range.len() == url.len())
    };
    let usual = utf8_percent_encode(url, ENDS_URL).to_string();
    if is_found_whole(&usual) {
        return usual;
    }

    let mut strict = utf8_percent_encode(url, MAY_END_URL).to_string();
    // Clients leave out the punctuation of a sentence that ends with a URL.
    if let Some(last) = strict.bytes().last().filter(|last| b".,:;!".contains(last)) {
        strict.replace_range(strict.len() - 1.., percent_encode_byte(last));
    }
    if is_found_whole(&strict) { strict } else { usual }
}

/// Whether clients hide `word` after an opening fence, because it names a language.
pub(super) fn is_language(word: &str) -> bool {
    !word.is_empty() && Formatted::parse(&format!("```{word}\ncode\n```")).text == "code"
}

/// A code block, without a final line feed. It is empty if `code` is blank. A `language` that clients do not know is left
/// out, because they would show it as code.
pub(super) fn code_block(language: &str, code: &str) -> String {
    if code.trim().is_empty() {
        return String::new();
    }
    let fence = unused_backticks(code, 3);
    let language = if is_language(language) { language } else { "" };
    format!("{fence}{language}\n{}\n{fence}", code.trim_matches('\n'))
}

/// Marks a part of one line as code. If it has backticks of its own, it may need to be a code block on separate lines.
pub(super) fn inline_code(code: &str) -> String {
    let delimiter = unused_backticks(code, 1);
    // Three backticks could open a block, even inside inline code.
    if delimiter.len() > 2 || code.contains("```") {
        return format!("\n{}\n", code_block("", code));
    }
    let padding = if code.starts_with('`') || code.ends_with('`') { " " } else { "" };
    format!("{delimiter}{padding}{code}{padding}{delimiter}")
}

/// The shortest run of at least `length_min` backticks that `code` does not have.
fn unused_backticks(code: &str, length_min: usize) -> String {
    let used: BTreeSet<usize> = code.split(|c| c != '`').map(str::len).collect();
    let mut length = length_min;
    while used.contains(&length) {
        length += 1;
    }
    "`".repeat(length)
}

/// The white space between a prefix and `text`. A quotation, list, table or code block must go on beginning a line.
pub(super) fn gap_before(text: &str) -> &'static str {
    let first_kind = Formatted::parse(text).blocks.first().map(|block| block.kind);
    if text.is_empty() || first_kind != Some(BlockKind::Text) { "\n" } else { " " }
}

/// Joins the pieces of a text.
///
/// Slack delimits mentions, links and code explicitly, while our clients find them at word boundaries. So a space is added
/// where such a piece would merge with its neighbour, as in `<!channel>Down`.
#[derive(Default)]
pub(super) struct Joiner {
    pub(super) text: String,
    end: End,
}

/// What a [`Joiner`]'s text ends with.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum End {
    #[default]
    Prose,
    Mention,
    /// A URL, and possibly punctuation after it.
    Url,
    Code,
}

impl Joiner {
    /// Appends ordinary text.
    pub(super) fn push(&mut self, piece: &str) {
        if piece.is_empty() {
            return;
        }
        let first_word = piece.split(char::is_whitespace).next().unwrap_or_default();
        let would_merge = match self.end {
            End::Prose => false,
            End::Mention => piece.trim_prefix(['.', '-', '_']).starts_with(char::is_alphanumeric),
            End::Url => first_word.contains(char::is_alphanumeric),
            End::Code => piece.starts_with(|c: char| c.is_alphanumeric() || c == '`'),
        };
        if would_merge {
            self.text.push(' ');
        }
        self.text.push_str(piece);

        let continues_url = self.end == End::Url && !would_merge && first_word == piece;
        if !continues_url {
            self.end = End::Prose;
        }
    }

    /// Appends what a tag or an element of rich text has become, which may be a mention or a URL.
    pub(super) fn push_reference(&mut self, piece: &str) {
        if piece.starts_with(MENTION_SIGNS) {
            self.push_apart(piece, "/.=@＠", End::Mention);
        } else if piece.contains("://") && !piece.contains(' ') {
            self.push_apart(piece, "", End::Url);
        } else {
            self.push(piece);
        }
    }

    /// Appends `code` with backticks around it.
    pub(super) fn push_code(&mut self, code: &str) {
        self.push_apart(&inline_code(code), "=\\`", End::Code);
    }

    /// Appends a piece that clients do not recognise after a letter, a digit or one of `punctuation`.
    fn push_apart(&mut self, piece: &str, punctuation: &str, end: End) {
        if self.text.ends_with(|c: char| c.is_alphanumeric() || punctuation.contains(c)) {
            self.text.push(' ');
            self.end = End::Prose;
        }
        self.push(piece);
        self.end = end;
    }
}
