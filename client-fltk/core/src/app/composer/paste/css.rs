//! The properties of CSS that carry meaning. Google Docs has no tags for bold or superscript text, and Excel puts its
//! styles in classes.

use std::collections::BTreeMap;

use super::inline::{ListStyle, Script};

/// The lightest numeric `font-weight` that counts as bold.
const BOLD_WEIGHT_MIN: u32 = 600;

/// Parts of the names of common fonts for code.
const MONOSPACE_NAMES: [&str; 8] =
    ["mono", "courier", "console", "consolas", "inconsolata", "menlo", "monaco", " code"];

/// How an element is laid out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Display {
    Hidden,
    Inline,
    Block,
    /// A block whose children stand apart, even without a space between them.
    Flex,
}

/// What becomes of the spaces and line feeds in a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum WhiteSpace {
    #[default]
    Collapsed,
    /// They are kept, and long lines wrap, as in a word processor.
    Wrapped,
    /// They are kept, and lines do not wrap, as in a code editor.
    Preformatted,
}

/// The declarations for one element. `None` means that a property is not declared.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Css {
    pub(super) display: Option<Display>,
    pub(super) white_space: Option<WhiteSpace>,
    pub(super) is_bold: Option<bool>,
    pub(super) is_italic: Option<bool>,
    pub(super) is_struck: Option<bool>,
    pub(super) is_monospace: Option<bool>,
    pub(super) has_bottom_margin: Option<bool>,
    pub(super) script: Option<Script>,
    pub(super) list_style: Option<ListStyle>,
    pub(super) word_list: Option<WordList>,
}

/// A part of a list from Microsoft Word, which writes paragraphs in place of `<li>`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum WordList {
    /// An item at this depth, counted from 1.
    Item(u8),
    /// The bullet or number of an item.
    Marker,
}

impl Css {
    /// Parses declarations such as `font-weight: 700; color: red`.
    pub(super) fn parse(declarations: &str) -> Self {
        let mut css = Self::default();
        for declaration in declarations.to_ascii_lowercase().split(';') {
            if let Some((property, value)) = declaration.split_once(':') {
                css.declare(property.trim(), value.trim_end().trim_end_matches("!important").trim());
            }
        }
        css
    }

    fn declare(&mut self, property: &str, value: &str) {
        match (property, value) {
            (_, "inherit" | "unset") => {}
            ("display", "none") | ("visibility", "hidden") => self.display = Some(Display::Hidden),
            ("display", _) if self.display == Some(Display::Hidden) => {}
            ("display", "block" | "list-item") => self.display = Some(Display::Block),
            ("display", "flex" | "grid") => self.display = Some(Display::Flex),
            ("display", "inline") => self.display = Some(Display::Inline),
            ("white-space", "pre") => self.white_space = Some(WhiteSpace::Preformatted),
            ("white-space", "pre-wrap" | "pre-line" | "break-spaces")
            | ("white-space-collapse", "preserve" | "preserve-breaks" | "break-spaces") => {
                self.white_space = Some(WhiteSpace::Wrapped);
            }
            ("white-space", _) => self.white_space = Some(WhiteSpace::Collapsed),
            ("font-weight", _) => {
                let is_heavy = value.parse().is_ok_and(|weight: u32| weight >= BOLD_WEIGHT_MIN);
                self.is_bold = Some(is_heavy || value.starts_with("bold"));
            }
            ("font-style", _) => self.is_italic = Some(value == "italic" || value.starts_with("oblique")),
            ("text-decoration" | "text-decoration-line", _) => self.is_struck = Some(value.contains("line-through")),
            // Only the first family counts, because Excel names `monospace` as the fallback of proportional fonts.
            ("font-family", _) => self.is_monospace = value.split(',').next().map(is_monospace),
            ("margin-bottom", _) => self.has_bottom_margin = Some(!is_zero(value)),
            ("margin", _) => {
                let mut sides = value.split_whitespace();
                let top = sides.next();
                self.has_bottom_margin = sides.nth(1).or(top).map(|bottom| !is_zero(bottom));
            }
            ("vertical-align", "super") => self.script = Some(Script::Super),
            ("vertical-align", "sub") => self.script = Some(Script::Sub),
            ("list-style" | "list-style-type", _) => self.list_style = value.split(' ').find_map(ListStyle::named),
            ("mso-list", "ignore") => self.word_list = Some(WordList::Marker),
            ("mso-list", _) => {
                let level = value.split_whitespace().find_map(|word| word.strip_prefix("level")?.parse().ok());
                self.word_list = level.map(WordList::Item);
            }
            _ => {}
        }
    }

    /// Fills in the properties that are not declared from a rule of lower priority.
    pub(super) fn or(self, weaker: Self) -> Self {
        Self {
            display: self.display.or(weaker.display),
            white_space: self.white_space.or(weaker.white_space),
            is_bold: self.is_bold.or(weaker.is_bold),
            is_italic: self.is_italic.or(weaker.is_italic),
            is_struck: self.is_struck.or(weaker.is_struck),
            is_monospace: self.is_monospace.or(weaker.is_monospace),
            has_bottom_margin: self.has_bottom_margin.or(weaker.has_bottom_margin),
            script: self.script.or(weaker.script),
            list_style: self.list_style.or(weaker.list_style),
            word_list: self.word_list.or(weaker.word_list),
        }
    }

    /// The style that a browser gives to an element with this name.
    fn of_tag(name: &str) -> Self {
        let mut css = Self::default();
        match name {
            "head" | "title" | "style" | "script" | "template" | "noscript" | "iframe" | "xml" | "rp"
            | "annotation" | "annotation-xml" | "desc" | "datalist" => css.display = Some(Display::Hidden),
            "p" | "h1" | "h2" | "h3" | "h4" | "h5" | "h6" | "blockquote" | "pre" | "ul" | "ol" | "dl" | "table"
            | "figure" | "hr" => {
                css.display = Some(Display::Block);
                css.has_bottom_margin = Some(true);
            }
            "div" | "li" | "dt" | "dd" | "tr" | "td" | "th" | "caption" | "figcaption" | "address" | "article"
            | "aside" | "center" | "details" | "summary" | "fieldset" | "legend" | "footer" | "header" | "form"
            | "main" | "nav" | "section" | "option" => css.display = Some(Display::Block),
            "b" | "strong" => css.is_bold = Some(true),
            "i" | "em" | "cite" | "dfn" | "var" => css.is_italic = Some(true),
            "s" | "strike" | "del" => css.is_struck = Some(true),
            "code" | "kbd" | "samp" | "tt" => css.is_monospace = Some(true),
            "sup" => css.script = Some(Script::Super),
            "sub" => css.script = Some(Script::Sub),
            _ => {}
        }
        css
    }
}

/// Whether a lowercase font name is that of a font for code.
pub(super) fn is_monospace(family: &str) -> bool {
    MONOSPACE_NAMES.iter().any(|name| family.contains(name)) && !family.contains("monotype")
}

fn is_zero(length: &str) -> bool {
    length.trim_end_matches(char::is_alphabetic).chars().all(|digit| matches!(digit, '0' | '.'))
}

/// The rules of the `<style>` elements, by selector. Only `tag`, `.class` and `tag.class` ever match.
#[derive(Default)]
pub(super) struct StyleSheet(BTreeMap<String, Css>);

impl StyleSheet {
    /// Adds the rules in the text of a `<style>` element.
    pub(super) fn add(&mut self, source: &str) {
        // Office programs wrap their rules in an HTML comment.
        for rule in source.replace("<!--", "").split('}') {
            let Some((selectors, declarations)) = rule.split_once('{') else { continue };
            let css = Css::parse(declarations);
            let after_comments = selectors.rsplit("*/").next().unwrap_or_default();
            for selector in after_comments.split(',') {
                let known = self.0.entry(selector.trim().to_owned()).or_default();
                *known = css.or(*known);
            }
        }
    }

    /// Returns the style of an element from its name and its attributes `class` and `style`.
    pub(super) fn style_of(&self, name: &str, classes: &str, style: &str) -> Css {
        let rule = |selector: &str| self.0.get(selector).copied().unwrap_or_default();
        let mut css = rule(name).or(Css::of_tag(name));
        for class in classes.split_whitespace() {
            css = rule(&format!("{name}.{class}")).or(rule(&format!(".{class}"))).or(css);
        }
        Css::parse(style).or(css)
    }
}
