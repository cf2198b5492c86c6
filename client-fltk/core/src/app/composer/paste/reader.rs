//! Reads HTML into lines of styled letters. It keeps a stack of the open elements, and builds no tree.

use std::mem::take;

use html5gum::{DefaultEmitter, StartTag, Token, Tokenizer};
use wire::limits::MESSAGE_TEXT_BYTES_MAX;

use super::TooLarge;
use super::css::{self, Css, Display, StyleSheet, WhiteSpace, WordList};
use super::inline::{self, ListStyle, Script};
use crate::app::composer::styled::{Letter, Mark, Marks, letters_of, set_mark, text_of};

/// Most elements that may be open at once. Each end tag searches them.
const DEPTH_MAX: usize = 128;

/// Most tags and texts of a document.
const TOKENS_MAX: usize = 100_000;

/// Most bytes of text in a document.
const TEXT_BYTES_MAX: usize = 4 * MESSAGE_TEXT_BYTES_MAX;

/// Most lines of a document. Each gets prefixes for the quotes and lists around it.
const LINES_MAX: usize = 10_000;

/// Most columns of a table. The writer pads each row to the widest one.
const COLUMNS_MAX: usize = 256;

/// Most bytes in the name of an element, which is joined with each of its classes to look up their rules.
const NAME_BYTES_MAX: usize = 64;

/// Elements that have no end tag.
const VOID_ELEMENTS: [&str; 13] =
    ["area", "base", "br", "col", "embed", "hr", "img", "input", "link", "meta", "source", "track", "wbr"];

/// What was copied.
#[derive(Default)]
pub(super) struct Document {
    pub(super) lines: Vec<Line>,
    /// All text of the HTML as it was written, also the hidden text.
    pub(super) raw_text: String,
    /// Whether there is a link, list, quote, picture or superscript.
    has_structure: bool,
    /// Whether any text is in a proportional font.
    has_prose: bool,
}

impl Document {
    /// Whether markup would say more than the plain text. If all of it is code, its styles are only syntax highlighting.
    pub(super) fn adds_to_plain_text(&self) -> bool {
        let is_styled = |line: &Line| {
            line.is_code || line.letters.iter().any(|letter| letter.marks != Marks::default() && !letter.is_space())
        };
        let has_table = self.lines.iter().any(|line| line.cell.is_some_and(|cell| cell.column > 0));
        self.has_structure || (self.has_prose && (has_table || self.lines.iter().any(is_styled)))
    }
}

/// A line of the document. Only a line of code can be empty.
pub(super) struct Line {
    pub(super) letters: Vec<Letter>,
    /// The bullet or number, if the line begins an item of a list.
    pub(super) marker: Option<String>,
    pub(super) list_depth: usize,
    pub(super) quote_depth: usize,
    /// Whether the line belongs to a code block.
    pub(super) is_code: bool,
    /// Whether there is vertical space between this line and the one before.
    pub(super) follows_gap: bool,
    pub(super) cell: Option<Cell>,
}

/// The place of a line in the innermost table around it. Rows and columns count from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Cell {
    /// Index of the table in the document.
    pub(super) table: usize,
    pub(super) row: usize,
    pub(super) column: usize,
}

/// What an element passes on to its content.
#[derive(Clone, Copy, Default)]
struct Inherited {
    marks: Marks,
    white_space: WhiteSpace,
    is_hidden: bool,
    is_heading: bool,
    is_code_block: bool,
    list_depth: usize,
    quote_depth: usize,
    /// Index of the innermost table. Rows outside any `<table>`, as Excel copies them on Windows, go to table 0.
    table: usize,
    cell: Option<Cell>,
}

/// An open element.
struct Element {
    name: String,
    css: Css,
    inherited: Inherited,
    /// Where its content begins.
    start: Position,
    /// Number of child elements so far.
    children: usize,
    /// The address, if it is a link.
    address: Option<String>,
    /// The counter, if it is a list.
    list: Option<List>,
    /// Text that follows the content, such as a closing quotation mark.
    suffix: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct Position {
    line: usize,
    letter: usize,
}

struct List {
    style: ListStyle,
    next_number: i32,
    /// What each item adds to the number: 1, or -1 in a reversed list.
    step: i32,
}

#[derive(Default)]
struct Table {
    row: usize,
    next_column: usize,
    /// For each column, the first row that no earlier cell spans.
    free_from_row: Vec<usize>,
}

impl Table {
    /// Finds the column of the next cell, and reserves the columns and rows that it spans.
    fn place(&mut self, columns: usize, rows: usize) -> Result<usize, TooLarge> {
        let taken = self.free_from_row.iter().skip(self.next_column).take_while(|&&free| free > self.row).count();
        let column = self.next_column + taken;
        self.next_column = column.saturating_add(columns);
        if self.next_column > COLUMNS_MAX {
            return Err(TooLarge);
        }
        self.free_from_row.resize(self.free_from_row.len().max(self.next_column), 0);
        self.free_from_row[column..self.next_column].fill(self.row.saturating_add(rows));
        Ok(column)
    }
}

/// A start tag.
struct Tag {
    name: String,
    token: StartTag<()>,
}

impl Tag {
    fn attribute(&self, name: &str) -> Option<&str> {
        str::from_utf8(self.token.attributes.get(name.as_bytes())?).ok()
    }

    fn number<T: std::str::FromStr>(&self, name: &str) -> Option<T> {
        self.attribute(name)?.trim().parse().ok()
    }
}

#[derive(Default)]
struct Reader {
    document: Document,
    sheet: StyleSheet,
    open: Vec<Element>,
    tables: Vec<Table>,
    /// The letters of the line that is being read.
    letters: Vec<Letter>,
    /// The list marker that the next line begins with.
    marker: Option<String>,
    /// Whether a gap precedes the next line.
    has_gap: bool,
    /// Bytes of the addresses of all links so far, which become text too.
    address_bytes: usize,
}

/// Reads a document or a fragment, in time linear in its length.
pub(super) fn read(html: &str) -> Result<Document, TooLarge> {
    let mut reader = Reader { tables: vec![Table::default()], ..Reader::default() };
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    for (index, Ok(token)) in Tokenizer::new_with_emitter(html, emitter).enumerate() {
        match token {
            Token::StartTag(token) => {
                reader.start(&Tag { name: String::from_utf8_lossy(&token.name).into(), token })?
            }
            Token::EndTag(token) => reader.close(&[&String::from_utf8_lossy(&token.name)], &[]),
            Token::String(text) => reader.text(&String::from_utf8_lossy(&text)),
            Token::Comment(_) | Token::Doctype(_) | Token::ProcessingInstruction(_) | Token::Error(_) => {}
        }
        let Document { raw_text, lines, .. } = &reader.document;
        if index >= TOKENS_MAX || raw_text.len() > TEXT_BYTES_MAX || lines.len() > LINES_MAX {
            return Err(TooLarge);
        }
    }
    reader.close_from(0);
    reader.end_line();
    let mut document = reader.document;
    // If a whole page is in a monospace font, that font does not mean code.
    if !document.has_prose {
        for line in &mut document.lines {
            set_mark(&mut line.letters, Mark::Code, false);
        }
    }
    Ok(document)
}

impl Reader {
    fn inherited(&self) -> Inherited {
        self.open.last().map(|element| element.inherited).unwrap_or_default()
    }

    fn position(&self) -> Position {
        Position { line: self.document.lines.len(), letter: self.letters.len() }
    }

    fn start(&mut self, tag: &Tag) -> Result<(), TooLarge> {
        let name = tag.name.as_str();
        if self.open.len() >= DEPTH_MAX || name.len() > NAME_BYTES_MAX {
            return Err(TooLarge);
        }
        self.close_implied(name);
        let css = self.style_of(tag);
        let inherited = inherit(self.inherited(), name, css);
        let is_block = matches!(css.display, Some(Display::Block | Display::Flex));
        if !inherited.is_hidden {
            if self.open.last().is_some_and(|parent| parent.css.display == Some(Display::Flex)) {
                self.separate();
            }
            if is_block {
                self.end_line();
            }
        }
        let start = self.position();
        let mut element = Element {
            name: name.to_owned(),
            css,
            inherited,
            start,
            children: 0,
            address: None,
            list: None,
            suffix: "",
        };
        if !inherited.is_hidden {
            self.begin_formula_part(&mut element);
            self.begin_structure(tag, &mut element)?;
            self.begin_content(tag, &mut element);
        }
        self.open.push(element);
        if tag.token.self_closing || VOID_ELEMENTS.contains(&name) {
            self.close_from(self.open.len() - 1);
        }
        Ok(())
    }

    /// Closes the elements whose end tag may be left out before an element with this name.
    fn close_implied(&mut self, name: &str) {
        match name {
            "body" => self.close(&["head"], &[]),
            "a" => self.close(&["a"], &[]),
            "p" => self.close(&["p"], &["table", "blockquote", "li"]),
            "li" => self.close(&["li"], &["ul", "ol"]),
            "dt" | "dd" => self.close(&["dt", "dd"], &["dl"]),
            "td" | "th" => self.close(&["td", "th"], &["table"]),
            "tr" => self.close(&["tr"], &["table"]),
            "option" => self.close(&["option"], &[]),
            _ => {}
        }
    }

    fn style_of(&self, tag: &Tag) -> Css {
        let classes = tag.attribute("class").unwrap_or_default();
        let mut css = self.sheet.style_of(&tag.name, classes, tag.attribute("style").unwrap_or_default());
        if let Some(face) = tag.attribute("face") {
            css.is_monospace = face.to_ascii_lowercase().split(',').next().map(css::is_monospace);
        }
        // KaTeX writes each formula twice, and only its MathML says which part is an exponent.
        if tag.attribute("hidden").is_some() || classes == "katex-html" {
            css.display = Some(Display::Hidden);
        }
        // Google Docs draws the box of a checklist as a picture, and the item's marker already has that box.
        if tag.name == "img" && tag.attribute("aria-roledescription") == Some("checkbox") {
            css.display = Some(Display::Hidden);
        }
        // In a cell, this property aligns the content and does not raise it.
        if matches!(tag.name.as_str(), "td" | "th") {
            css.script = None;
        }
        css
    }

    /// In MathML, the place of an element in its parent says whether it is an exponent, an index or a denominator.
    fn begin_formula_part(&mut self, element: &mut Element) {
        let Some(parent) = self.open.last_mut() else { return };
        parent.children += 1;
        match (parent.name.as_str(), parent.children) {
            ("msup", 2) | ("msubsup", 3) => element.css.script = Some(Script::Super),
            ("msub" | "msubsup", 2) => element.css.script = Some(Script::Sub),
            ("mfrac", 2) => self.push(")/(", element.inherited.marks),
            _ => {}
        }
    }

    /// Handles the start of a list, a table, a quote or a link, or of one of their parts.
    fn begin_structure(&mut self, tag: &Tag, element: &mut Element) -> Result<(), TooLarge> {
        let inherited = &mut element.inherited;
        match tag.name.as_str() {
            "ul" | "ol" => {
                let usual = if tag.name == "ol" { ListStyle::Decimal } else { ListStyle::Bullet };
                let style = element.css.list_style.or(tag.attribute("type").and_then(ListStyle::named));
                let start = tag.number("start");
                let step = if start.is_some() && tag.attribute("reversed").is_some() { -1 } else { 1 };
                element.list = Some(List { style: style.unwrap_or(usual), next_number: start.unwrap_or(1), step });
                inherited.list_depth += 1;
            }
            "li" if element.css.display != Some(Display::Inline) => {
                inherited.list_depth = inherited.list_depth.max(1);
                self.marker = self.next_marker(tag, element.css);
            }
            "blockquote" => inherited.quote_depth += 1,
            "table" => {
                inherited.table = self.tables.len();
                inherited.cell = None;
                self.tables.push(Table::default());
            }
            "td" | "th" => {
                let span = |name| tag.number(name).unwrap_or(1).max(1);
                let table = &mut self.tables[inherited.table];
                let column = table.place(span("colspan"), span("rowspan"))?;
                inherited.cell = Some(Cell { table: inherited.table, row: table.row, column });
            }
            "a" if !inherited.is_code_block => element.address = tag.attribute("href").and_then(inline::address),
            _ => {}
        }
        self.address_bytes += element.address.as_ref().map_or(0, String::len);
        if self.address_bytes > TEXT_BYTES_MAX { Err(TooLarge) } else { Ok(()) }
    }

    fn next_marker(&mut self, item: &Tag, css: Css) -> Option<String> {
        if let Some(state) = item.attribute("aria-checked") {
            return Some(format!("- {}", check_box(state == "true")));
        }
        let Some(list) = self.open.iter_mut().rev().find_map(|element| element.list.as_mut()) else {
            return css.list_style.unwrap_or(ListStyle::Bullet).marker(1);
        };
        let number = item.number("value").unwrap_or(list.next_number);
        list.next_number = number.saturating_add(list.step);
        css.list_style.unwrap_or(list.style).marker(number)
    }

    /// Adds what an element shows apart from the text in it.
    fn begin_content(&mut self, tag: &Tag, element: &mut Element) {
        let marks = element.inherited.marks;
        match (tag.name.as_str(), tag.attribute("type")) {
            ("br", _) => self.break_line(),
            ("hr", _) => self.push("---", Marks::default()),
            ("img", _) => self.describe(tag.attribute("alt").unwrap_or_default(), marks),
            ("input", Some("checkbox" | "radio")) => {
                self.describe(check_box(tag.attribute("checked").is_some()), marks);
                self.separate();
            }
            ("input", Some("hidden" | "password")) => {}
            ("input", _) => self.describe(tag.attribute("value").unwrap_or_default(), marks),
            ("q", _) => self.enclose(element, "“", "”"),
            ("rt" | "mfrac", _) => self.enclose(element, "(", ")"),
            ("msqrt", _) => self.enclose(element, "√(", ")"),
            _ => {}
        }
    }

    fn enclose(&mut self, element: &mut Element, prefix: &str, suffix: &'static str) {
        self.document.has_structure = true;
        self.push(prefix, element.inherited.marks);
        element.suffix = suffix;
    }

    /// Adds the text that stands for a picture or a control. Words get spaces around them, but emoji do not.
    fn describe(&mut self, description: &str, marks: Marks) {
        let description = Vec::from_iter(description.split_whitespace()).join(" ");
        let has_words = description.contains(char::is_alphabetic);
        self.document.has_structure |= !description.is_empty();
        self.document.raw_text.push_str(&description);
        if has_words {
            self.separate();
        }
        self.push(&description, marks);
        if has_words {
            self.separate();
        }
    }

    /// Closes the innermost element with one of `names`, unless one of `barriers` was opened after it.
    fn close(&mut self, names: &[&str], barriers: &[&str]) {
        let is_in = |element: &Element, names: &[&str]| names.contains(&element.name.as_str());
        let found = self.open.iter().rposition(|element| is_in(element, names) || is_in(element, barriers));
        if let Some(depth) = found.filter(|&depth| is_in(&self.open[depth], names)) {
            self.close_from(depth);
        }
    }

    /// Closes elements until `depth` of them are open.
    fn close_from(&mut self, depth: usize) {
        while self.open.len() > depth {
            // The element stays on the stack meanwhile, because a line takes its place from the innermost one.
            if !self.inherited().is_hidden {
                self.end_content();
                self.end_block();
            }
            self.open.pop();
        }
    }

    /// Finishes the letters of the innermost element.
    fn end_content(&mut self) {
        let position = self.position();
        let Some(element) = self.open.last() else { return };
        if position == element.start {
            return;
        }
        let start = if position.line == element.start.line { element.start.letter.min(position.letter) } else { 0 };
        let mut marks = element.inherited.marks;
        self.letters.extend(letters_of(element.suffix, marks));
        if element.css.word_list == Some(WordList::Marker) {
            self.marker = Some(inline::word_marker(text_of(&self.letters.split_off(start)).trim()));
        }
        if let Some(script) = element.css.script {
            script.apply(&mut self.letters, start);
            self.document.has_structure = true;
        }
        if let Some(address) = &element.address {
            marks.set(Mark::Code, false);
            // If the label has ended with a line break, the address belongs to the line before.
            let (letters, start) = match self.document.lines.last_mut() {
                Some(last) if self.letters.is_empty() && position.line > element.start.line => {
                    let is_first_line = position.line == element.start.line + 1;
                    let start = if is_first_line { element.start.letter.min(last.letters.len()) } else { 0 };
                    (&mut last.letters, start)
                }
                Some(_) | None => (&mut self.letters, start),
            };
            self.document.has_structure |= inline::add_address(letters, start, address, marks);
        }
    }

    /// Ends the line and the row that the innermost element has begun.
    fn end_block(&mut self) {
        let Some(Element { name, css, inherited, .. }) = self.open.last() else { return };
        let is_item = name == "li";
        // The items of a list stand close together, whatever their paragraphs say.
        let is_outermost_list = matches!(name.as_str(), "ul" | "ol") && inherited.list_depth == 1;
        let has_gap = css.has_bottom_margin == Some(true) && (inherited.list_depth == 0 || is_outermost_list);
        if name == "tr" {
            let table = &mut self.tables[inherited.table];
            table.row += 1;
            table.next_column = 0;
        }
        if matches!(css.display, Some(Display::Block | Display::Flex)) {
            self.end_line();
            self.has_gap |= has_gap;
        }
        if is_item {
            self.marker = None;
        }
    }

    fn text(&mut self, text: &str) {
        if self.open.last().is_some_and(|element| element.name == "style") {
            return self.sheet.add(text);
        }
        self.document.raw_text.push_str(text);
        let Inherited { marks, white_space, is_hidden, is_code_block, .. } = self.inherited();
        if is_hidden {
            return;
        }
        self.document.has_prose |= !is_code_block && !marks.has(Mark::Code) && !text.trim().is_empty();
        for character in text.chars() {
            if self.document.lines.len() > LINES_MAX {
                return;
            }
            match character {
                _ if white_space == WhiteSpace::Collapsed && character.is_ascii_whitespace() => {
                    self.separate_with(marks);
                }
                '\n' => self.break_line(),
                // Programs write a no-break space wherever HTML would drop an ordinary one.
                '\u{a0}' => self.letters.push(Letter { character: ' ', marks }),
                // Soft hyphens and byte order marks are invisible, but keep a search from finding the word.
                '\u{ad}' | '\u{feff}' => {}
                _ if character.is_control() && character != '\t' => {}
                _ => self.letters.push(Letter { character, marks }),
            }
        }
    }

    fn push(&mut self, text: &str, marks: Marks) {
        self.letters.extend(letters_of(text, marks));
    }

    fn separate(&mut self) {
        self.separate_with(self.inherited().marks);
    }

    /// Adds a space, unless the line is empty or ends with one.
    fn separate_with(&mut self, marks: Marks) {
        if self.letters.last().is_some_and(|last| !last.is_space()) {
            self.push(" ", marks);
        }
    }

    /// Ends the line even if it is empty.
    fn break_line(&mut self) {
        if self.inherited().is_code_block {
            self.add_line();
        } else {
            self.has_gap |= self.letters.is_empty();
            self.end_line();
        }
    }

    /// Ends the line if anything is in it. A line of spaces is a gap.
    fn end_line(&mut self) {
        if self.letters.iter().any(|letter| !letter.is_space()) {
            self.add_line();
        } else if !self.letters.is_empty() {
            self.letters.clear();
            self.has_gap = true;
        }
    }

    fn add_line(&mut self) {
        let Inherited { list_depth, quote_depth, is_code_block, cell, .. } = self.inherited();
        let mut letters = take(&mut self.letters);
        letters.truncate(letters.iter().rposition(|letter| !letter.is_space()).map_or(0, |last| last + 1));
        let marker = self.marker.take();
        self.document.has_structure |= marker.is_some() || quote_depth > 0;
        // Some programs put the markers in the plain text, too.
        self.document.raw_text.push_str(marker.as_deref().unwrap_or_default());
        let follows_gap = take(&mut self.has_gap);
        let line = Line { letters, marker, list_depth, quote_depth, is_code: is_code_block, follows_gap, cell };
        self.document.lines.push(line);
    }
}

fn check_box(is_checked: bool) -> &'static str {
    if is_checked { "☑" } else { "☐" }
}

/// Returns what the content of an element inherits, given what the element itself inherits.
fn inherit(mut inherited: Inherited, name: &str, css: Css) -> Inherited {
    inherited.is_hidden |= css.display == Some(Display::Hidden);
    inherited.is_heading |= matches!(name, "h1" | "h2" | "h3" | "h4" | "h5" | "h6");
    // VS Code copies a `<div>` in place of a `<pre>`, in whichever font the user has chosen.
    inherited.is_code_block |= name == "pre" || (name == "div" && css.white_space == Some(WhiteSpace::Preformatted));
    inherited.white_space = css.white_space.unwrap_or(inherited.white_space);
    if inherited.is_code_block {
        inherited.white_space = WhiteSpace::Preformatted;
    }
    if let Some(WordList::Item(level)) = css.word_list {
        inherited.list_depth = usize::from(level);
    }
    let declared = [
        (Mark::Bold, if inherited.is_heading { Some(true) } else { css.is_bold }),
        (Mark::Italic, css.is_italic),
        // The line through a text also crosses the children that declare none.
        (Mark::Struck, css.is_struck.filter(|&is_struck| is_struck)),
        (Mark::Code, if name == "code" { Some(true) } else { css.is_monospace }),
    ];
    for (mark, is_on) in declared {
        inherited.marks.set(mark, is_on.unwrap_or(inherited.marks.has(mark)));
    }
    inherited
}
