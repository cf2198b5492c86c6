//! Writes CSV (RFC 4180) that spreadsheets open as the same text.

/// Marks a file as UTF-8, without which Excel garbles names.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// Characters with which a formula begins. Japanese editions also accept the fullwidth ones.
const FORMULA_SIGNS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];

/// Characters after which a cell begins in some spreadsheet. One that splits at semicolons, as in most of Europe, ignores
/// our quotes, because they do not begin its cells.
const SEPARATORS: [char; 4] = [';', '\t', '\r', '\n'];

/// The first line of a file.
#[must_use]
pub fn header(columns: &[&str]) -> String {
    format!("{BYTE_ORDER_MARK}{}", line(columns))
}

/// Any further line of a file.
#[must_use]
pub fn line(cells: &[&str]) -> String {
    Vec::from_iter(cells.iter().copied().map(cell)).join(",") + "\r\n"
}

fn cell(text: &str) -> String {
    let text: String = text.split_inclusive(SEPARATORS).flat_map(|part| [formula_guard(part), part]).collect();
    if text.contains([',', '"']) || text.contains(SEPARATORS) {
        format!("\"{}\"", text.replace('"', "\"\""))
    } else {
        text
    }
}

/// People choose their own names, so a text that a spreadsheet would run gets a leading apostrophe (CWE-1236).
fn formula_guard(text: &str) -> &'static str {
    let visible = text.trim_start_matches(|c: char| c.is_whitespace() || c == '"');
    if visible.starts_with(FORMULA_SIGNS) { "'" } else { "" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_where_necessary() {
        assert_eq!(header(&["name", "note"]), "\u{feff}name,note\r\n");
        assert_eq!(line(&["Ann-Marie", "Lee, \"Al\"", ""]), "Ann-Marie,\"Lee, \"\"Al\"\"\",\r\n");
    }

    #[test]
    fn no_cell_is_a_formula_wherever_a_spreadsheet_splits() {
        for (name, expected) in [
            ("=1+1", "'=1+1"),
            (" ＋1", "' ＋1"),
            ("Bob;=1+1;", "\"Bob;'=1+1;\""),
            ("-a\t@b", "\"'-a\t'@b\""),
            ("Bob;\"=1", "\"Bob;'\"\"=1\""),
        ] {
            assert_eq!(cell(name), expected);
        }
    }
}
