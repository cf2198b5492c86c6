//! Texts with placeholders, such as `{name} was banned.`
//!
//! The name of a placeholder has ASCII letters, digits and underscores. Any other brace is an ordinary character.

use std::fmt::Display;

use unicode_bidi::{BidiClass, bidi_class};

/// The placeholder for the count of a text with plural forms.
pub const COUNT: &str = "count";

/// The text between these two has a direction of its own, and does not reorder its neighbours (UAX 9, 2.4).
const FIRST_STRONG_ISOLATE: char = '\u{2068}';
const POP_DIRECTIONAL_ISOLATE: char = '\u{2069}';

/// The name of a placeholder, and what replaces it.
pub type Value<'a> = (&'a str, &'a dyn Display);

/// A piece of a template.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Piece<'a> {
    /// Text that is shown as it is.
    Fixed(&'a str),
    /// The name of a placeholder, without its braces.
    Placeholder(&'a str),
}

/// Splits a template into its pieces.
pub fn pieces(template: &str) -> impl Iterator<Item = Piece<'_>> {
    let mut rest = template;
    std::iter::from_fn(move || {
        if let Some((name, after)) = leading_placeholder(rest) {
            rest = after;
            return Some(Piece::Placeholder(name));
        }
        let next_placeholder =
            rest.match_indices('{').find(|&(start, _)| leading_placeholder(&rest[start..]).is_some());
        let (fixed, after) = rest.split_at(next_placeholder.map_or(rest.len(), |(start, _)| start));
        rest = after;
        (!fixed.is_empty()).then_some(Piece::Fixed(fixed))
    })
}

/// The name of the placeholder with which `text` begins, and the text after it.
fn leading_placeholder(text: &str) -> Option<(&str, &str)> {
    let inside = text.strip_prefix('{')?;
    let name_bytes = inside.bytes().take_while(|&byte| byte.is_ascii_alphanumeric() || byte == b'_').count();
    let (name, after) = inside.split_at(name_bytes);
    (!name.is_empty()).then_some((name, after.strip_prefix('}')?))
}

/// The names of the placeholders in a template.
pub fn placeholders(template: &str) -> impl Iterator<Item = &str> {
    pieces(template).filter_map(|piece| match piece {
        Piece::Placeholder(name) => Some(name),
        Piece::Fixed(_) => None,
    })
}

/// Which values are isolated, so that their direction does not reorder the sentence around them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Isolation {
    /// None. A program without a locale writes to a terminal or to a script, which would show or keep the controls.
    Never,
    /// Those with a letter that is written from right to left.
    RightToLeftValues,
    /// All, because the sentence is written from right to left.
    Always,
}

/// Replaces each placeholder with its value. The values themselves are not searched for placeholders.
pub(crate) fn fill(template: &str, values: &[Value<'_>], isolation: Isolation) -> String {
    let mut filled = String::with_capacity(template.len());
    for piece in pieces(template) {
        match piece {
            Piece::Fixed(text) => filled.push_str(text),
            Piece::Placeholder(name) => match values.iter().find(|(known, _)| *known == name) {
                Some((_, value)) => push_value(&mut filled, &value.to_string(), isolation),
                None => filled.extend(["{", name, "}"]),
            },
        }
    }
    filled
}

fn push_value(filled: &mut String, value: &str, isolation: Isolation) {
    let is_isolated = value.starts_with(FIRST_STRONG_ISOLATE) && value.ends_with(POP_DIRECTIONAL_ISOLATE);
    let needs_isolation = match isolation {
        Isolation::Never => return filled.push_str(value),
        Isolation::RightToLeftValues => value.contains(|c| matches!(bidi_class(c), BidiClass::R | BidiClass::AL)),
        Isolation::Always => true,
    };
    if needs_isolation && !is_isolated {
        filled.push(FIRST_STRONG_ISOLATE);
        push_balanced(filled, value);
        filled.push(POP_DIRECTIONAL_ISOLATE);
    } else {
        push_balanced(filled, value);
    }
}

/// Appends a value without the controls that could affect the text after it. Its own isolates stay, and are all closed.
fn push_balanced(filled: &mut String, value: &str) {
    use BidiClass::{FSI, LRE, LRI, LRO, PDF, PDI, RLE, RLI, RLO};
    let mut open_isolates = 0;
    for c in value.chars() {
        match bidi_class(c) {
            FSI => open_isolates += 1,
            PDI if open_isolates > 0 => open_isolates -= 1,
            PDI | LRI | RLI | LRE | RLE | LRO | RLO | PDF => continue,
            _ => {}
        }
        filled.push(c);
    }
    filled.extend(std::iter::repeat_n(POP_DIRECTIONAL_ISOLATE, open_isolates));
}

/// The inverse of filling: returns the name and value of each placeholder, if `text` is an instance of `template`.
///
/// Each value but the last is as short as possible.
pub(crate) fn capture<'n, 't>(template: &'n str, text: &'t str) -> Option<Vec<(&'n str, &'t str)>> {
    let mut values = Vec::new();
    let mut rest = text;
    let mut pieces = pieces(template).peekable();
    while let Some(piece) = pieces.next() {
        let name = match piece {
            Piece::Fixed(fixed) => {
                rest = rest.strip_prefix(fixed)?;
                continue;
            }
            Piece::Placeholder(name) => name,
        };
        let (value, after) = match (pieces.next(), pieces.peek()) {
            (None, _) => (rest, ""),
            (Some(Piece::Fixed(last)), None) => (rest.strip_suffix(last)?, ""),
            (Some(Piece::Fixed(separator)), Some(_)) => rest.split_once(separator)?,
            (Some(Piece::Placeholder(_)), _) => return None,
        };
        values.push((name, value));
        rest = after;
    }
    rest.is_empty().then_some(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_is_never_parsed() {
        let values: [Value<'_>; 2] = [("name", &"{room}"), ("room", &"{name} %s {")];
        assert_eq!(fill("{name} left {room} {} {x} {", &values, Isolation::Never), "{room} left {name} %s { {} {x} {");
    }

    #[test]
    fn value_cannot_reorder_its_sentence() {
        let filled = |name: &str, isolation| fill("{name}!", &[("name", &name)], isolation);
        assert_eq!(filled("שם", Isolation::RightToLeftValues), "\u{2068}שם\u{2069}!");
        assert_eq!(filled("\u{2068}שם\u{2069}", Isolation::RightToLeftValues), "\u{2068}שם\u{2069}!");
        assert_eq!(filled("Ann", Isolation::Always), "\u{2068}Ann\u{2069}!");
        assert_eq!(filled("A\u{2069}\u{202e}nn", Isolation::RightToLeftValues), "Ann!");
        assert_eq!(filled("A\u{2068}nn", Isolation::RightToLeftValues), "A\u{2068}nn\u{2069}!");
        assert_eq!(filled("שם", Isolation::Never), "שם!");
    }

    #[test]
    fn captures_only_an_instance_of_the_whole_template() {
        let template = "{name} is in {max} rooms";
        assert_eq!(capture(template, "Ann is in 5 rooms").unwrap(), [("name", "Ann"), ("max", "5")]);
        assert_eq!(capture(template, "Ann is in 5 rooms now"), None);
        assert_eq!(capture("wrong password", "wrong password").unwrap(), []);
        assert_eq!(capture("wrong password", "wrong passwords"), None);
    }
}
